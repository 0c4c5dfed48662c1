//! What a single send waits for before its first message: its time, and an approval.
//!
//! The size of the audience is checked when the send is created, so that it can be approved ahead
//! of its time, and again when the audience is frozen. Only that second check protects anyone.

use futures::TryStreamExt;
use serde::{Deserialize, Serialize};
use tagma_core::{
    Message, message,
    time::{MICROS_PER_DAY, MICROS_PER_SECOND, print_timestamp},
};

use super::{Delivery, Header, control::replace_header};
use crate::{
    DeliveryView, Engine, Error, Result,
    approval::{Approval, ApprovalCause, Decision, Review, content_id, inputs_id, segments_id},
    inputs::DeliveryInputs,
    job::Next,
    spec::DeliverySpec,
};

/// How far `send_at` may be in the past. An earlier time is more likely a mistake than a delay.
const LATENESS_MAX: i64 = 300 * MICROS_PER_SECOND;

/// The part of a header that delays the first message.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct StartRules {
    /// The time that `send_at` denoted when the send was created.
    pub(crate) send_at: Option<i64>,
    /// The largest audience that the author has confirmed.
    max_audience: Option<u64>,
    /// The size of the audience, while it is not approved.
    requested: Option<u64>,
    /// The last decision.
    decision: Option<Decision>,
    /// When it was frozen without an approval although the policy had a limit, and its size.
    #[serde(skip_serializing_if = "Option::is_none")]
    unapproved: Option<(i64, u64)>,
    /// Whether it exceeds the limit only together with its author's other sends.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    exceeds_in_sum: bool,
    /// Whether it has paused for a tag whose run failed, which it does only once.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    reported_failed_tag: bool,
    /// Whether the content ID of the request has an [`inputs_id`].
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    covers_inputs: bool,
}

impl StartRules {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(crate) fn awaits_approval(&self) -> bool {
        self.requested.is_some()
    }

    /// Requests approval if the audience of `content` needs it, or updates the request.
    fn check_size(&mut self, people: u64, limit: Option<u64>, content: &str) {
        let decision = self.decision.as_ref();
        let decision = decision.filter(|decision| decision.is_on(content));
        let approved = decision.map_or(0, |decision| decision.people);
        if self.awaits_approval() || limit.is_some_and(|limit| people > limit.max(approved)) {
            self.requested = Some(people);
            self.covers_inputs = content.contains('.');
        }
    }
}

/// The ID of [`Engine::failed_tag_problem`].
pub(crate) const FAILED_TAG: &str = "audience_tag_failed";

impl Engine {
    /// Why the user must decide whether to take this audience, if the user must.
    pub(crate) fn failed_tag_problem(&self, audience: &str) -> Option<Message> {
        let tag = self.host.failed_tag(audience)?;
        Some(message!(
            "audience_tag_failed",
            "the last run of tag `{tag}` failed: correct it and resume, or resume now to use its \
             older values",
            tag
        ))
    }

    /// The largest audience that needs no approval: the policy's limit, less the unapproved sends
    /// of `author` in the last 24 hours, apart from `own`.
    pub(crate) fn unapproved_limit(&self, author: &str, own: &str) -> Result<Option<u64>> {
        let Some(limit) = self.delivery_policy()?.approve_above else {
            return Ok(None);
        };
        let since = self.host.now() - MICROS_PER_DAY;
        let sends = self.deliveries(|header| {
            header.author == author
                && header
                    .start
                    .unapproved
                    .is_some_and(|(time, _)| time > since)
        })?;
        let others = sends.iter().filter(|send| send.id != own);
        let sizes = others.filter_map(|send| Some(send.header.start.unapproved?.1));
        Ok(Some(limit.saturating_sub(sizes.sum())))
    }

    /// The time that `send_at` denotes, if it is set.
    pub(crate) fn send_time(&self, spec: &DeliverySpec) -> Result<Option<i64>> {
        let Some(time) = spec.send_time(self.host.zone())? else {
            return Ok(None);
        };

        if time >= self.host.now() - LATENESS_MAX {
            return Ok(Some(time));
        }
        Err(Error::invalid(message!(
            "send_time_passed",
            "`send_at` is in the past ({time}): choose a later time, or remove it to send now",
            time = print_timestamp(time)
        )))
    }

    /// The number of people in an expression, for `author`.
    pub(crate) async fn count_people(&self, author: &str, expr: &str) -> Result<u64> {
        let (mut pages, mut people) = (self.host.scan(author, expr, &[]).await?, 0);
        while let Some(page) = pages.try_next().await? {
            people += page.len() as u64;
        }
        Ok(people)
    }

    /// Identifies a send, and the current definitions of what it uses.
    fn send_content(&self, Header { spec, start, .. }: &Header) -> String {
        let id = content_id(&spec.to_json()) + &segments_id(&*self.host, [spec.audience.as_str()]);
        // A request that was open during the upgrade keeps its ID.
        if start.awaits_approval() && !start.covers_inputs {
            return id;
        }
        id + &inputs_id(
            &*self.host,
            &DeliveryInputs::of_delivery(spec),
            &[spec.channel.as_str()],
        )
    }

    /// The rules of a new delivery.
    pub(super) async fn start_rules(
        &self,
        header: &Header,
        max_audience: Option<u64>,
    ) -> Result<StartRules> {
        let mut rules = StartRules::default();
        if header.is_sync {
            let problem = message!(
                "sync_has_no_max_audience",
                "a sync follows its audience, so it cannot have a maximum audience"
            );
            return max_audience.map_or(Ok(rules), |_| Err(Error::invalid(problem)));
        }
        rules.send_at = self.send_time(&header.spec)?;
        let limit = self.delivery_policy()?.approve_above;
        if limit.or(max_audience).is_none() {
            return Ok(rules);
        }
        let audience = &header.spec.audience;
        let people = self.count_people(&header.author, audience).await?;
        if let Some(limit) = max_audience.filter(|&limit| people > limit) {
            return Err(Error::conflict(message!(
                "audience_above_confirmed",
                "the audience has {people} people, and at most {limit} were confirmed: check it \
                 again",
                people,
                limit
            )));
        }
        rules.max_audience = max_audience;
        rules.check_size(people, limit, &self.send_content(header));
        Ok(rules)
    }

    /// The wait of a send or sync that was due at `due`, until its tags cover the rows of then.
    pub(crate) async fn wait_for_tags(&self, header: &Header, due: i64) -> Result<Option<Next>> {
        let inputs = DeliveryInputs::of_delivery(&header.spec);
        let waits = self.host.awaits_refresh(&inputs.0, due).await?;
        let reason = message!(
            "waiting_for_tags",
            "waiting for the tags of the audience to be refreshed"
        );
        Ok(waits.then(|| Next::Wait(self.host.now() + MICROS_PER_SECOND / 2, reason)))
    }

    /// Fixes the audience, once the tags that were being refreshed at `due` are current.
    pub(crate) async fn freeze(&self, id: &str, header: &Header, due: i64) -> Result<Next> {
        let (host, audience) = (&self.host, &header.spec.audience);
        if let Some(wait) = self.wait_for_tags(header, due).await? {
            return Ok(wait);
        }
        if !header.start.reported_failed_tag
            && let Some(problem) = self.failed_tag_problem(audience)
        {
            let _serial = self.changing.lock().await;
            let delivery = self.load_delivery(id)?;
            let mut paused = delivery.header.clone();
            paused.start.reported_failed_tag = true;
            paused.paused = Some(problem.to_stored(host.feature_level()));
            host.commit(vec![replace_header(&delivery, &paused)])
                .await?;
            return Ok(Next::Continue);
        }
        let content = self.send_content(header);
        let mut pages = host.scan(&header.author, audience, &[]).await?;
        let mut people = Vec::new();
        while let Some(page) = pages.try_next().await? {
            people.extend(page.iter().map(|person| person.oneid));
        }
        if content != self.send_content(header) {
            // It is unknown which definition the scan has read.
            return Ok(Next::Continue);
        }
        people.sort_unstable();
        people.dedup();
        // First, so that no crash leaves an audience frozen and unchecked.
        let size = people.len() as u64;
        self.hold_if_too_large(id, size, &content).await?;
        let mut ledger = self.lock_ledger(id).await?;
        // A purge that has passed this ledger must not miss the people of an earlier scan.
        let erased = host.erased().await?;
        people.retain(|oneid| !erased.contains(*oneid));
        ledger.append(&people);
        ledger.progress.is_frozen = true;
        ledger.progress.advanced_at = host.now();
        ledger.save(self).await?;
        Ok(Next::Continue)
    }

    /// Pauses a send whose audience is larger than was confirmed, and requests approval if needed.
    async fn hold_if_too_large(&self, id: &str, people: u64, content: &str) -> Result<()> {
        let _serial = self.changing.lock().await;
        let delivery = self.load_delivery(id)?;
        let mut header = delivery.header.clone();
        if header.cancelled_at.is_some() {
            return Ok(());
        }
        let rules = &mut header.start;
        let limit = self.delivery_policy()?.approve_above;
        rules.check_size(people, limit, content);
        if limit.is_some() && !rules.awaits_approval() {
            rules.check_size(people, self.unapproved_limit(&header.author, id)?, content);
            rules.exceeds_in_sum = rules.awaits_approval();
            let is_unapproved = !rules.exceeds_in_sum && rules.decision.is_none();
            rules.unapproved = is_unapproved.then(|| (self.host.now(), people));
        }
        if let Some(limit) = rules.max_audience.filter(|&limit| people > limit) {
            let problem = message!(
                "audience_has_grown",
                "the audience has grown to {people} people, and at most {limit} were confirmed: \
                 resume to send to all of them, or cancel",
                people,
                limit
            );
            rules.max_audience = Some(people);
            header.paused = Some(problem.to_stored(self.host.feature_level()));
        }
        if header != delivery.header {
            let change = replace_header(&delivery, &header);
            self.host.commit(vec![change]).await?;
        }
        Ok(())
    }

    /// The approval of a send, if it has or needs one.
    pub(super) fn send_approval(&self, delivery: &Delivery) -> Option<Approval> {
        let Header { start, author, .. } = &delivery.header;
        let decision = start.decision.as_ref();
        let Some(people) = start.requested else {
            return Some(Approval::decided(decision?, author));
        };
        let rejection = decision.filter(|decision| !decision.approves());
        let is_open = delivery.state().is_active();
        // A policy that cannot be read relaxes nothing.
        let limit = self.delivery_policy().map(|policy| policy.approve_above);
        let content_id = self.send_content(&delivery.header);
        (is_open || rejection.is_some()).then(|| Approval {
            cause: Some(match decision.filter(|decision| decision.approves()) {
                Some(granted) if people > granted.people => ApprovalCause::Growth,
                Some(_) => ApprovalCause::Redefinition,
                None => ApprovalCause::Size,
            }),
            people,
            requester: author.clone(),
            content_id,
            decision: rejection.cloned(),
            is_open,
            needs_second_user: limit.unwrap_or(Some(0)).is_some_and(|limit| {
                // An audience that is not frozen yet can still grow.
                people > limit || start.exceeds_in_sum || !delivery.progress.is_frozen
            }),
        })
    }

    /// Approves a send, or rejects and thereby cancels it. Repeating a review changes nothing.
    ///
    /// # Errors
    /// `PermissionDenied` for its author; `Conflict` if no request is open, or it is for more
    /// people.
    #[tagma_macros::boxed]
    pub async fn review_delivery(&self, id: &str, review: &Review) -> Result<DeliveryView> {
        let _serial = self.changing.lock().await;
        let (delivery, now) = (self.load_delivery(id)?, self.host.now());
        if let Some(decision) = review.decide(self.send_approval(&delivery), now)? {
            let mut header = delivery.header.clone();
            if decision.approves() {
                header.start.requested = None;
            } else {
                header.cancelled_at = Some(now);
            }
            header.start.decision = Some(decision);
            let change = replace_header(&delivery, &header);
            self.host.commit(vec![change]).await?;
            self.wake(id);
        }
        self.delivery(id)
    }
}

impl Header {
    /// The wait for `send_at`, unless that time has come.
    pub(crate) fn wait_for_time(&self, now: i64) -> Option<Next> {
        let time = self.start.send_at.filter(|&time| time > now)?;
        Some(Next::Wait(time, Message::default()))
    }
}
