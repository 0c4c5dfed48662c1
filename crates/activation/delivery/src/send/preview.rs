//! Single messages outside the ledger's rules: previews, test sends and the sandbox's inbox.

use std::{cmp::Reverse, collections::BTreeMap, sync::Arc, time::Duration};

use futures::TryStreamExt;
use tagma_channels::{Batch, ChannelError, Content, Message, Mode, Status};
use tagma_core::{Diagnostic, OneId, ToMessage, Value, message};

use super::{Composer, PerMessage, gate::Gate, ids};
use crate::{
    Engine, Error, InboxMessage, Outcome, Person, Preview, Result, TestSend,
    channel::{AddressGate, OpenChannel, Usage},
    delivery::Delivery,
    erasure::is_placeholder,
    job::rate_limited,
    ledger::outcome_of,
    link::LinkParameters,
    reason,
    spec::DeliverySpec,
    storage::AddressHash,
};

const INBOX_DEFAULT: usize = 100;
const INBOX_MAX: usize = 1_000;

/// How long a test send takes if its result is concealed, and the reason that it always has.
const CONCEALED_TEST_DELAY: Duration = Duration::from_secs(2);
const UNCONFIRMED: &str = "unconfirmed";

/// One person, and the variant to render for them.
struct Sample {
    composer: Composer,
    person: Person,
    variant: u8,
    /// Set if the channel must not get the person.
    veto: Option<&'static str>,
}

fn fields_of(content: &Content) -> BTreeMap<String, String> {
    content
        .iter()
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

/// Renders for display. The link is a dummy, which unsubscribes nobody.
pub(super) fn display(
    composer: &Composer,
    variant: u8,
    person: &Person,
    message: &PerMessage<'_>,
) -> Result<Content, &'static str> {
    let link = composer.link(AddressHash::default(), None);
    let rendered = composer.render(variant, person, link.as_deref(), message)?;
    Ok(rendered.content)
}

async fn send_one(channel: Arc<OpenChannel>, batch: Batch) -> (Outcome, tagma_core::Message) {
    match channel.measure(channel.client.send(&batch)).await {
        Ok(sent) => {
            let (outcome, reason) = outcome_of(sent.statuses.first().unwrap_or(&Status::Unknown));
            (outcome, reason.into())
        }
        Err(error @ ChannelError::Unknown(_)) => (Outcome::Unknown, error.to_message()),
        // Without a specific code, the service's error helps more.
        Err(ChannelError::Rejected(problem)) => match ChannelError::rejection_code(&problem) {
            "rejected" => (
                Outcome::Failed,
                ChannelError::Rejected(problem).to_message(),
            ),
            code => (Outcome::Failed, code.into()),
        },
        Err(error) => (Outcome::Failed, error.to_message()),
    }
}

impl Engine {
    /// Loads a channel's caps, and returns its consent.
    pub(super) async fn current_rules(&self, composer: &Composer) -> Result<AddressGate> {
        let channel = &composer.channel;
        let _reserving = channel.state.reserving.lock().await;
        self.load_caps(channel).await?;
        self.reachability.load(&*self.host, channel).await?;
        drop(self.lock_shared_limits(channel, false).await?);
        self.address_gate(composer.contact()).await
    }

    async fn sample(
        &self,
        author: &str,
        spec: &DeliverySpec,
        oneid: Option<OneId>,
        variant: Option<&str>,
    ) -> Result<Sample> {
        let channel = self.check_spec(spec)?;
        if channel.kind.mode == Mode::Sync {
            return Err(Error::invalid(message!(
                "sync_has_no_message",
                "a sync has no message"
            )));
        }
        let composer = Composer::new(&*self.host, "", spec, channel)?;
        let oneid = match oneid {
            Some(oneid) => oneid,
            None => self.first_member(author, &spec.audience, &composer).await?,
        };
        let (mut people, refusals) = composer.read(self, author, &[oneid]).await?;
        let person = people.pop().flatten().ok_or_else(|| {
            Error::not_found(tagma_core::Message::new(
                format!("no person has OneID {oneid}"),
                Diagnostic::new("unknown_person"),
            ))
        })?;
        let variant = match variant {
            Some(name) => {
                let index = spec
                    .variants
                    .iter()
                    .position(|variant| variant.name == name);
                index.ok_or_else(|| {
                    Error::invalid(message!(
                        "unknown_variant",
                        "there is no variant `{name}`",
                        name
                    ))
                })? as u8
                    + 1
            }
            None => composer.variant(person.oneid, &composer.layer(&person)),
        };
        Ok(Sample {
            veto: refusals.get(&person.oneid).copied(),
            composer,
            person,
            variant,
        })
    }

    /// One of the first members, preferably one whose message can be rendered.
    async fn first_member(
        &self,
        author: &str,
        audience: &str,
        composer: &Composer,
    ) -> Result<OneId> {
        let audience = if audience.trim().is_empty() {
            "true"
        } else {
            audience
        };
        let renders = |person: &&Person| {
            let variant = composer.variant(person.oneid, &composer.layer(person));
            display(composer, variant, person, &PerMessage::default()).is_ok()
        };
        let mut pages = self.host.scan(author, audience, &composer.fields).await?;
        while let Some(mut people) = pages.try_next().await? {
            let page = Vec::from_iter(&mut people);
            let refusals = composer.apply_purposes(self, page).await?;
            let mut shared = people
                .iter()
                .filter(|one| !refusals.contains_key(&one.oneid));
            if let Some(person) = shared.find(renders).or(people.first()) {
                return Ok(person.oneid);
            }
        }
        Err(Error::not_found(message!(
            "empty_audience",
            "the audience is empty: choose a person by OneID"
        )))
    }

    /// Renders the message for a person, or for a member of the audience.
    #[tagma_macros::boxed]
    pub async fn preview(
        &self,
        author: &str,
        spec: &DeliverySpec,
        oneid: Option<OneId>,
        variant: Option<&str>,
    ) -> Result<Preview> {
        let channel = self.channel_view(&spec.channel)?;
        let has_request = channel.is_sync && channel.document.kind_info()?.has_request_template();
        if has_request || !spec.synced_tags.is_empty() {
            return self.preview_member(author, spec, oneid).await;
        }
        self.preview_with(author, spec, oneid, variant, &[]).await
    }

    /// As [`Self::preview`], with the properties of an `event`. If it is empty: placeholders.
    pub(crate) async fn preview_with(
        &self,
        author: &str,
        spec: &DeliverySpec,
        oneid: Option<OneId>,
        variant: Option<&str>,
        event: &[(String, Value)],
    ) -> Result<Preview> {
        let message = PerMessage {
            event: (!event.is_empty()).then_some(event),
            ..PerMessage::default()
        };
        let Sample {
            composer,
            person,
            variant,
            veto,
        } = self.sample(author, spec, oneid, variant).await?;
        let consent = self.current_rules(&composer).await?;
        let aliases = self
            .host
            .aliases(&[person.oneid])
            .await?
            .pop()
            .unwrap_or_default();
        let gate = Gate {
            composer: &composer,
            consent: &consent,
            reachability: &self.reachability,
            shared_caps: &self.shared_caps,
            id: "",
            holdout: 0.0,
            is_alert: composer.channel.kind.addresses_staff(),
            now: self.host.now(),
        };
        let skipped = gate
            .decide(person.oneid, Some(&person), &aliases, &(), &message)
            .unless(veto)
            .verdict
            .err();
        let content = display(&composer, variant, &person, &message);
        let skip_reason = content
            .as_ref()
            .err()
            .copied()
            .or(skipped.map(|(_, reason)| reason));
        let mut request = String::new();
        if let Ok(content) = &content {
            let source = composer.channel.document.address.as_ref();
            request = composer.channel.client.preview(&Message {
                id: "ID".to_owned(),
                oneid: person.oneid,
                // An author never sees an address.
                address: source.map_or_else(|| person.oneid.to_string(), |_| "ADDRESS".to_owned()),
                staff: None,
                content: content.clone(),
                unsubscribe_url: None,
            })?;
        }
        Ok(Preview {
            request,
            oneid: person.oneid,
            variant: spec.variant_name(variant).to_owned(),
            content: content.as_ref().map(fields_of).unwrap_or_default(),
            skip_reason: skip_reason.unwrap_or_default().to_owned(),
            sms: content.ok().and_then(|content| composer.sms(&content)),
        })
    }

    /// Sends one message to a given address, unless that is opted out. Returns the outcome and its
    /// reason, and records neither.
    #[tagma_macros::boxed]
    pub async fn send_test(
        &self,
        author: &str,
        spec: &DeliverySpec,
        test: &TestSend,
    ) -> Result<(Outcome, tagma_core::Message)> {
        let sample = self
            .sample(author, spec, test.oneid, test.variant.as_deref())
            .await?;
        let channel = &sample.composer.channel;
        let skipped = |reason: &str| Ok((Outcome::Skipped, reason.into()));
        let Some(address) = channel.client.normalize(&test.address) else {
            return skipped(reason::NO_ADDRESS);
        };
        // The opt-outs that matter are those of the address that gets the message.
        if let Some(veto) = sample.veto.filter(|veto| *veto != reason::OPTED_OUT) {
            return skipped(veto);
        }
        let hash = channel.hash(&address);
        let consent = self.address_gate(sample.composer.contact()).await?;
        let forbidden = consent.forbids_address(channel, &address);
        if forbidden && !test.conceals_result {
            return skipped(reason::OPTED_OUT);
        }
        let link = sample.composer.link(hash, None);
        let composer = &sample.composer;
        let links = LinkParameters::default();
        let values = PerMessage {
            links: Some(&links),
            ..PerMessage::default()
        };
        let content =
            match composer.render(sample.variant, &sample.person, link.as_deref(), &values) {
                Ok(rendered) => rendered.content,
                Err(reason) => return skipped(reason),
            };
        composer.store_links(&*self.host).await?;
        self.remember_test_links(&links);
        let now = self.tick();
        if channel.allowance(now, 1).is_err() {
            return Ok((
                Outcome::Failed,
                message!(
                    "test_rate_limited",
                    "deliveries are {waiting}: try again later",
                    waiting = rate_limited()
                ),
            ));
        }
        channel.spend(&mut Usage::default(), now, 1, 1);
        let key = ids::batch_key("test", now);
        let message = Message {
            id: key.clone(),
            oneid: sample.person.oneid,
            address,
            staff: test.staff.clone(),
            content,
            unsubscribe_url: link,
        };
        let batch = Batch {
            key,
            time_us: now,
            messages: vec![message],
        };
        let sending = send_one(Arc::clone(channel), batch);
        if !test.conceals_result {
            return Ok(sending.await);
        }
        // The service's result and its delay would both show that the address has not opted out.
        if !forbidden {
            tokio::spawn(async move {
                let (outcome, reason) = sending.await;
                tracing::info!(outcome = outcome.name(), %reason, "sent a test message");
            });
        }
        tokio::time::sleep(CONCEALED_TEST_DELAY).await;
        Ok((Outcome::Accepted, UNCONFIRMED.into()))
    }

    /// The newest messages of a sandbox channel that `viewer` may see. A `limit` of 0 means 100.
    #[tagma_macros::boxed]
    pub async fn inbox(&self, viewer: &str, name: &str, limit: usize) -> Result<Vec<InboxMessage>> {
        self.filtered_inbox(viewer, name, limit, |_| true).await
    }

    /// As [`Engine::inbox`], for only the deliveries whose ID `is_included` accepts.
    pub async fn filtered_inbox(
        &self,
        viewer: &str,
        name: &str,
        limit: usize,
        is_included: impl Fn(&str) -> bool,
    ) -> Result<Vec<InboxMessage>> {
        let channel = self.open_channel(name)?;
        if !channel.kind.is_simulated() {
            return Err(Error::invalid(message!(
                "no_inbox",
                "channel `{name}` is no sandbox, and has no inbox",
                name
            )));
        }
        let limit = if limit == 0 {
            INBOX_DEFAULT
        } else {
            limit.min(INBOX_MAX)
        };
        let mut deliveries = self.deliveries_on(channel.name())?;
        deliveries.retain(|delivery| is_included(&delivery.id));
        deliveries.sort_by_key(|delivery| Reverse(delivery.progress.last_sent_at));
        let mut inbox: Vec<InboxMessage> = Vec::new();
        for delivery in &deliveries {
            let oldest = inbox.get(limit - 1).map_or(0, |message| message.sent_at);
            if delivery.progress.last_sent_at <= oldest {
                break;
            }
            match self
                .newest_messages(viewer, delivery, &channel, limit)
                .await
            {
                Ok(messages) => inbox.extend(messages),
                // The content reads a tag that is deleted, or that the viewer may not see.
                Err(error) if error.is_permanent() => continue,
                Err(error) => return Err(error),
            }
            inbox.sort_by_key(|message| Reverse(message.sent_at));
            inbox.truncate(limit);
        }
        Ok(inbox)
    }

    async fn newest_messages(
        &self,
        viewer: &str,
        delivery: &Delivery,
        channel: &Arc<OpenChannel>,
        limit: usize,
    ) -> Result<Vec<InboxMessage>> {
        let (id, spec) = (&delivery.id, &delivery.header.spec);
        let mut composer = Composer::new(&*self.host, id, spec, channel.clone())?;
        composer.is_alert |= delivery.header.is_alert();
        let erased = self.host.erased().await?;
        let is_gone = |oneid| is_placeholder(oneid) || erased.contains(oneid);
        let (positions, entries): (Vec<u32>, Vec<_>) = {
            let ledger = self.lock_ledger(id).await?;
            let all = (0..ledger.entries().len() as u32).rev();
            let all = all.map(|position| (position, ledger.entry(position)));
            let sent = all.filter(|(_, entry)| entry.outcome.may_arrive() && !is_gone(entry.oneid));
            sent.take(limit).unzip()
        };
        let links = {
            let ledger = self.lock_ledger(id).await?;
            let short = |&at: &u32| {
                ledger
                    .links_at(at)
                    .next()
                    .map(|_| LinkParameters::default())
            };
            Vec::from_iter(positions.iter().map(short))
        };
        let codes = self.sent_codes(id, &positions).await?;
        let clicks = self.click_states(id, &positions).await?;
        let oneids = Vec::from_iter(entries.iter().map(|entry| entry.oneid));
        let (people, _) = composer.read(self, viewer, &oneids).await?;
        let messages = people
            .into_iter()
            .enumerate()
            .filter_map(|(index, person)| {
                let (entry, person) = (&entries[index], person?);
                let message = PerMessage {
                    position: Some(positions[index]),
                    event: None,
                    codes: &codes[index],
                    links: links[index].as_ref(),
                };
                let content = display(&composer, entry.variant, &person, &message);
                Some(InboxMessage {
                    delivery: id.clone(),
                    oneid: person.oneid,
                    variant: spec.variant_name(entry.variant).to_owned(),
                    sms: content.as_ref().ok().and_then(|one| composer.sms(one)),
                    content: fields_of(&content.unwrap_or_default()),
                    link_token: clicks[index].0.clone(),
                    is_clicked: clicks[index].1,
                    sent_at: entry.time,
                })
            });
        Ok(messages.collect())
    }
}
