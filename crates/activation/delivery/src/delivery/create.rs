//! Validates and creates deliveries, and appends people to the steps of campaigns.

use std::sync::Arc;

use tagma_channels::Mode;
use tagma_core::{
    ErrorKind, OneId,
    catalog::{Expected, RecordChange, SAFE_DEFAULTS_LEVEL},
    message,
};

use super::{
    record::{Header, header_key, queue_prefix},
    start::StartRules,
};
use crate::{
    CampaignStep, DeliveryView, Engine, Error, Result,
    channel::OpenChannel,
    codec,
    consent::Contact,
    send::Composer,
    spec::{DeliverySpec, Span},
    sync,
};

/// The default time between the runs of a sync with tags. It always repeats, so that a refusal of
/// personalization reaches the receiver.
const TAG_SYNC_SECONDS: u32 = 300;
const SET_NAME_BYTES_MAX: usize = 128;

/// Random without a `request_id`.
fn delivery_id(author: &str, request_id: &str) -> String {
    let seed = match request_id {
        "" => rand::random(),
        _ => *blake3::hash(&codec::encode(&(author, request_id))).as_bytes(),
    };
    format!("d{}", hex::encode(&seed[..6]))
}

impl Engine {
    /// Checks a delivery against its channel, without reading people.
    pub(crate) fn check_spec(&self, spec: &DeliverySpec) -> Result<Arc<OpenChannel>> {
        spec.validate()?;
        spec.check_templates()?;
        self.check_inputs(spec)?;

        if spec.topic.is_some() {
            Error::require_level("topic", SAFE_DEFAULTS_LEVEL, self.host.feature_level())?;
        }
        let channel = self.open_channel(&spec.channel)?;

        self.check_synced_tags(&channel, spec)?;
        let has_message = !spec.content.is_empty() || !spec.variants.is_empty();
        let has_report = spec.layer.is_some() || spec.holdout.is_some() || spec.goal.is_some();
        let set_bytes = spec.set.as_ref().map_or(0, String::len);
        let problem = match channel.kind.mode {
            Mode::Send if spec.set.is_some() || spec.every.is_some() => {
                "sends messages, so the delivery cannot have `set` or `every`"
            }
            Mode::Sync if has_message || has_report => {
                "syncs a set, so the delivery cannot have `content`, `variants`, `layer`, \
                 `holdout` or `goal`"
            }
            Mode::Sync if spec.expires.is_some() => {
                "syncs a set, so the delivery cannot have `expires`"
            }
            Mode::Sync if spec.send_at.is_some() => {
                "syncs a set, so the delivery cannot have `send_at`"
            }
            Mode::Sync if !(1..=SET_NAME_BYTES_MAX).contains(&set_bytes) => {
                "syncs a set, so the delivery needs `set`: a name of at most 128 bytes"
            }
            _ => return Ok(channel),
        };
        Err(Error::invalid(message!(
            "unfit_for_channel",
            "channel `{channel}` {problem}",
            channel = channel.name(),
            problem
        )))
    }

    /// Checks that `author` can run a delivery that belongs to no campaign.
    pub(crate) async fn check_delivery(
        &self,
        author: &str,
        spec: &DeliverySpec,
    ) -> Result<Arc<OpenChannel>> {
        if spec.audience.trim().is_empty() {
            return Err(Error::invalid(message!(
                "audience_required",
                "a delivery needs an `audience`: a segment expression"
            )));
        }
        spec.check_has_no_event()?;
        let channel = self.check_spec(spec)?;
        let fields = match channel.kind.mode {
            Mode::Send => Composer::new(&*self.host, "", spec, channel.clone())?.fields,
            Mode::Sync => sync::fields(&channel, &spec.synced_tags),
        };
        drop(self.host.scan(author, &spec.audience, &fields).await?);
        if spec.skip_converted == Some(true) && spec.goal.is_none() {
            return Err(Error::invalid(message!(
                "skip_needs_goal",
                "`skip_converted` requires a `goal`"
            )));
        }
        if let Some(goal) = &spec.goal {
            let now = self.host.now();
            drop(self.host.goal_events(author, goal, now, now).await?);
        }
        Ok(channel)
    }

    /// Checks that `author` can send a campaign's message.
    #[tagma_macros::boxed]
    pub async fn check_step(&self, author: &str, spec: &DeliverySpec) -> Result<()> {
        if self.channel_view(&spec.channel)?.is_sync {
            let name = &spec.channel;
            return Err(Error::invalid(message!(
                "channel_cannot_send",
                "channel `{name}` syncs a set, and cannot send",
                name
            )));
        }
        let composer = Composer::new(&*self.host, "", spec, self.check_spec(spec)?)?;
        self.host
            .scan(author, "false", &composer.fields)
            .await
            .map(drop)
    }

    fn new_header(&self, author: &str, mut spec: DeliverySpec) -> Result<Header> {
        self.check_restore(None)?;
        let channel = self.channel_view(&spec.channel)?;
        spec.channel = channel.document.name.to_string();
        if !spec.synced_tags.is_empty() {
            spec.every.get_or_insert(Span::seconds(TAG_SYNC_SECONDS));
        }
        Ok(Header {
            spec,
            author: author.to_owned(),
            step: None,
            is_sync: channel.is_sync,
            simulated: channel.simulated,
            created_at: self.tick(),
            cluster: self.host.cluster_id(),
            paused: None,
            cancelled_at: None,
            is_open: false,
            requests: channel.is_sync.into(),
            confirmed_removals: 0,
            start: StartRules::default(),
        })
    }

    /// Whether this request has already created its delivery.
    pub fn has_request(&self, author: &str, request_id: &str) -> bool {
        self.host
            .record(&header_key(&delivery_id(author, request_id)))
            .is_some()
    }

    /// Starts a delivery. The same author and non-empty `request_id` return the same delivery.
    #[tagma_macros::boxed]
    pub async fn create_delivery(
        &self,
        author: &str,
        spec: DeliverySpec,
        request_id: &str,
    ) -> Result<DeliveryView> {
        self.create_confirmed_delivery(author, spec, request_id, None)
            .await
    }

    /// As [`Self::create_delivery`], for a send whose audience may have at most `max_audience`
    /// people. If it has more only when it is frozen, the send pauses before its first message.
    #[tagma_macros::boxed]
    pub async fn create_confirmed_delivery(
        &self,
        author: &str,
        spec: DeliverySpec,
        request_id: &str,
        max_audience: Option<u64>,
    ) -> Result<DeliveryView> {
        let id = delivery_id(author, request_id);
        let key = header_key(&id);
        let is_new = self.host.record(&key).is_none();
        if is_new {
            self.check_delivery(author, &spec).await?;
            let channel = self.open_channel(&spec.channel)?;
            let contact = Contact::on(&channel, spec.purpose().is_marketing(), "");
            self.check_contact(&contact).await?;
        }
        let mut header = self.new_header(author, spec)?;
        if is_new {
            header.start = self.start_rules(&header, max_audience).await?;
        }
        let _serial = self.changing.lock().await;
        if self.host.record(&key).is_none() {
            self.check_set_is_free(&id, &header)?;
            let change = codec::put_record(key, Expected::Absent, &header, Vec::new());
            match self.host.commit(vec![change]).await {
                Err(error) if error.kind() != ErrorKind::Conflict => return Err(error),
                _ => self.wake(&id),
            }
        }
        let delivery = self.delivery(&id)?;
        if delivery.spec != header.spec {
            let message = message!(
                "request_reused",
                "this request ID was already used for a different delivery"
            );
            return Err(Error::new(ErrorKind::AlreadyExists, message));
        }
        Ok(delivery)
    }

    /// Two syncs of one outside set would undo each other's changes.
    pub(super) fn check_set_is_free(&self, id: &str, header: &Header) -> Result<()> {
        let Some(set) = &header.spec.set else {
            return Ok(());
        };
        let mut others = self.deliveries_on(&header.spec.channel)?;
        others.retain(|other| other.id != id && other.header.spec.set.as_ref() == Some(set));
        match others.iter().find(|other| other.state().is_active()) {
            Some(other) => Err(Error::conflict(message!(
                "set_in_use",
                "delivery `{id}` already syncs the set `{set}`: cancel it first",
                id = other.id,
                set
            ))),
            None => Ok(()),
        }
    }

    /// The change that creates the step of a campaign. `id` must not contain `/`.
    pub fn stage_open(
        &self,
        id: &str,
        author: &str,
        spec: DeliverySpec,
        step: CampaignStep,
    ) -> Result<RecordChange> {
        if step.is_alert {
            self.channel_view(&spec.channel)?.document.check_alerts()?;
        }
        let header = Header {
            step: Some(step),
            is_open: true,
            ..self.new_header(author, spec)?
        };
        Ok(codec::put_record(
            header_key(id),
            Expected::Absent,
            &header,
            Vec::new(),
        ))
    }

    /// The change that appends people to the step of a campaign. It conflicts with nothing, so
    /// the caller must commit it at most once. Call [`Self::wake`] afterwards.
    #[tagma_macros::boxed]
    pub async fn stage_append(&self, id: &str, people: &[OneId]) -> Result<RecordChange> {
        let object = self.host.put(codec::encode(&people)).await?;
        let key = format!("{}{:020}", queue_prefix(id), self.tick());
        Ok(codec::put_record(
            key,
            Expected::Any,
            &people.len(),
            vec![object],
        ))
    }
}
