//! The approval of a large campaign: of its entries, and of its edits.
//!
//! An approval covers one document with its segments, and a number of entries in any 24 hours. A
//! batch that exceeds it does not enter, and an edit is not adopted, until a second user has
//! decided. The people who are already in the campaign continue meanwhile.

use serde::{Deserialize, Serialize};
use tagma_core::{
    Message,
    catalog::{Record, RecordChange},
    message,
};

use super::{
    CampaignInfo, CampaignSpec, Start,
    documents::{CampaignRecords, Document},
    journal::unchanged,
    runner::{Changes, Runner},
    state::{Run, run_key},
    waves::hour_of,
};
use crate::{
    Approval, ApprovalCause, DELIVERY_POLICY_KEY, Decision, DeliveryPolicy, Engine, Error, Host,
    Outcome, Result, Review,
    approval::{content_id, inputs_id, segments_id},
    codec::{from_record, put_record, to_json},
    delivery::{Delivery, active},
    inputs::DeliveryInputs,
};

/// The number of clock hours whose entries count together.
const WINDOW_HOURS: i64 = 24;

/// The part of a campaign's state that concerns approval. It is empty without a delivery policy.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Approvals {
    /// The entries that wait. An edit voids it, because it can change who enters.
    request: Option<Request>,
    granted: Option<Decision>,
    rejected: Option<Decision>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Request {
    /// Including those who entered in the 24 hours before.
    people: u64,
    content_id: String,
}

impl Approvals {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// Identifies a document, apart from the keys that change no message.
fn content_of(spec: &CampaignSpec) -> String {
    content_id(&to_json(&CampaignSpec {
        title: String::new(),
        confirm_above: None,
        ..spec.clone()
    }))
}

/// Identifies what a reviewer sees: [`content_of`], followed by the current state of its inputs.
fn reviewed_content(host: &dyn Host, spec: &CampaignSpec) -> String {
    let trigger = match &spec.start {
        Start::Enters(segment) => Some(format!("segment('{segment}')")),
        _ => None,
    };
    let exprs = spec.expressions().into_iter().chain(trigger.as_deref());
    let inputs = inputs_id(host, &DeliveryInputs::of_campaign(spec), &spec.channels());
    content_of(spec) + &segments_id(host, exprs) + &inputs
}

/// The decision, if it is on the document `content`, whatever its segments were.
fn decision_on<'a>(decision: Option<&'a Decision>, content: &str) -> Option<&'a Decision> {
    decision.filter(|decision| decision.content_id.starts_with(content))
}

impl Run {
    /// The number of people for whom approval of the entries is requested, if it is.
    fn requested_entries(&self) -> Option<u64> {
        let request = self.approvals.request.as_ref()?;
        (request.content_id == content_of(&self.spec)).then_some(request.people)
    }

    /// Whether no one enters until a reviewer has approved.
    pub(super) fn entries_await_approval(&self) -> bool {
        self.requested_entries().is_some()
    }

    /// The number of entries in 24 hours that need no further approval.
    fn allowed_entries(&self, host: &dyn Host, limit: u64) -> u64 {
        let granted = self.approvals.granted.as_ref();
        let granted = granted.filter(|one| one.is_on(&reviewed_content(host, &self.spec)));
        granted.map_or(limit, |granted| granted.people.max(limit))
    }

    /// The number of people whom `spec` concerns, if it is an edit that must wait for approval.
    /// `deliveries` reads those of this campaign.
    fn held_edit(
        &self,
        spec: &CampaignSpec,
        limit: Option<u64>,
        deliveries: &dyn Fn() -> Result<Vec<Delivery>>,
    ) -> Result<Option<u64>> {
        let approvals = &self.approvals;
        if (limit.is_none() && approvals.rejected.is_none()) || !spec.is_edit_of(&self.spec) {
            return Ok(None);
        }
        let content = content_of(spec);
        if decision_on(approvals.granted.as_ref(), &content).is_some() {
            return Ok(None);
        }
        let approved = approvals.granted.as_ref().map_or(0, |one| one.people);
        let mut people = approved.max(self.waiting.iter().sum());
        for delivery in deliveries()? {
            people = people.max(delivery.queued + delivery.count(Outcome::Pending));
        }
        let is_rejected = decision_on(approvals.rejected.as_ref(), &content).is_some();
        Ok((is_rejected || limit.is_some_and(|limit| people > limit)).then_some(people))
    }
}

/// A warning if saving `spec` would be an edit that waits for approval.
pub fn approval_warning<'a>(
    records: impl Iterator<Item = (&'a String, &'a Record)>,
    spec: &CampaignSpec,
) -> Result<Option<Message>> {
    let records = Vec::from_iter(records);
    let record = |key: &str| Some(records.iter().find(|one| one.0 == key)?.1);
    let run: Option<Run> = record(&run_key(&spec.name)).map(from_record).transpose()?;
    let Some(run) = run.filter(|run| !run.has_ended()) else {
        return Ok(None);
    };
    let limit = DeliveryPolicy::of(record(DELIVERY_POLICY_KEY))?.approve_above;
    let deliveries = || {
        let (mut all, own) = (active(records.iter().copied())?, run.deliveries());
        all.retain(|delivery| own.contains(&delivery.id));
        Ok(all)
    };
    Ok(run.held_edit(spec, limit, &deliveries)?.map(|people| {
        message!(
            "edit_needs_approval",
            "campaign `{name}` concerns {people} people, so this edit takes effect only once a \
             second user has approved it; until then the campaign continues as it is",
            name = spec.name,
            people
        )
    }))
}

impl Engine {
    /// The number of people whom `spec` concerns, if it is an edit that must wait for approval.
    pub(super) fn held_edit(&self, run: &Run, spec: &CampaignSpec) -> Result<Option<u64>> {
        let load = |id: &String| self.load_delivery(id);
        let deliveries = || run.deliveries().iter().map(load).collect();
        run.held_edit(spec, self.delivery_policy()?.approve_above, &deliveries)
    }

    /// The approval of a campaign, if it has or needs one.
    pub(super) fn campaign_approval(
        &self,
        records: &CampaignRecords,
        run: &Run,
    ) -> Result<Option<Approval>> {
        let limit = self.delivery_policy()?.approve_above;
        let has_rules = limit.is_some() || !run.approvals.is_empty();
        let Some(document) = records.document.as_ref().filter(|_| has_rules) else {
            return Ok(None);
        };
        let Document { spec, editor, .. } = from_record(document)?;
        let requester = if editor.is_empty() {
            &run.author
        } else {
            &editor
        };
        let (approvals, content) = (&run.approvals, content_of(&spec));
        let (edit, entries) = if run.has_ended() {
            (None, None)
        } else {
            (self.held_edit(run, &spec)?, run.requested_entries())
        };
        let granted = decision_on(approvals.granted.as_ref(), &content);
        let Some(people) = edit.max(entries) else {
            return Ok(granted.map(|decision| Approval::decided(decision, requester)));
        };
        let content_id = reviewed_content(&*self.host, &spec);
        Ok(Some(Approval {
            cause: Some(match (edit, granted) {
                (Some(_), _) => ApprovalCause::Edit,
                (None, Some(granted)) if people > granted.people => ApprovalCause::Growth,
                (None, Some(_)) => ApprovalCause::Redefinition,
                (None, None) => ApprovalCause::Size,
            }),
            people,
            requester: requester.clone(),
            decision: decision_on(approvals.rejected.as_ref(), &content).cloned(),
            content_id,
            is_open: true,
            needs_second_user: limit.is_some_and(|limit| people > limit),
        }))
    }

    /// Approves or rejects a campaign's waiting entries and edit. What was rejected can still be
    /// approved. Repeating a review changes nothing.
    ///
    /// # Errors
    /// `PermissionDenied` for the requester; `Conflict` if no request is open, or it has changed.
    #[tagma_macros::boxed]
    pub async fn review_campaign(&self, name: &str, review: &Review) -> Result<CampaignInfo> {
        if review.approves && review.content_id.is_empty() {
            return Err(Error::invalid(message!(
                "approval_needs_content",
                "a campaign can be edited, so its approval needs the ID of the reviewed content"
            )));
        }
        for attempt in 1.. {
            let changes = self.stage_review(name, review)?;
            if self.attempt_control(name, changes, attempt).await? {
                break;
            }
        }
        self.adopt_edit(name).await?;
        self.campaign(name)
    }

    fn stage_review(&self, name: &str, review: &Review) -> Result<Vec<RecordChange>> {
        let records = CampaignRecords::read(&*self.host, name);
        let (Some(mut run), Some(record)) = (records.decode_run()?, &records.run) else {
            return Err(crate::nothing_to_review());
        };
        let approval = self.campaign_approval(&records, &run)?;
        let Some(decision) = review.decide(approval, self.host.now())? else {
            return Ok(Vec::new());
        };
        if decision.approves() {
            run.approvals = Approvals {
                granted: Some(decision),
                ..Approvals::default()
            };
        } else {
            run.approvals.rejected = Some(decision);
        }
        let (expected, objects) = (unchanged(Some(record)), record.objects.iter().cloned());
        let change = put_record(run_key(name), expected, &run, objects.collect());
        Ok(vec![change])
    }
}

impl Runner {
    /// Stores a request for approval and fails with `Conflict`, if `changes` have too many entries.
    pub(super) async fn check_entries(&self, changes: &Changes) -> Result<()> {
        let known = self.roster.members().len();
        let new = changes.members.iter().filter(|member| member.0 >= known);
        match new.count() as u64 {
            0 => Ok(()),
            people => self.request_approval(people).await,
        }
    }

    /// Counts the first audience of `at` or `schedule` once, so that it can be approved ahead of
    /// its time. Fails as [`Self::check_entries`] does.
    pub(super) async fn check_first_audience(&mut self) -> Result<()> {
        let Run { spec, author, .. } = &self.run;
        let is_ahead = self.run.entered == 0 && self.run.next_start > Some(self.now());
        let Some(audience) = spec.audience.as_ref().filter(|_| is_ahead) else {
            return Ok(());
        };
        let limit = self.engine.delivery_policy()?.approve_above;
        let counted = limit.map(|limit| (reviewed_content(&*self.engine.host, spec), limit));
        if counted.is_some() && counted != self.counted_audience {
            let people = self.engine.count_people(author, audience).await?;
            self.request_approval(people).await?;
            self.counted_audience = counted;
        }
        Ok(())
    }

    async fn request_approval(&self, entering: u64) -> Result<()> {
        let Some(limit) = self.engine.delivery_policy()?.approve_above else {
            return Ok(());
        };
        let first_hour = hour_of(self.now()) - WINDOW_HOURS + 1;
        let recent = self.roster.entries_by_hour.range(first_hour..);
        let people = entering + recent.map(|hour| hour.1).sum::<u64>();
        if people <= self.run.allowed_entries(&*self.engine.host, limit) {
            return Ok(());
        }
        let (mut run, content_id) = (self.run.clone(), content_of(&self.run.spec));
        run.approvals.request = Some(Request { people, content_id });
        let (key, expected) = (run_key(&run.spec.name), unchanged(Some(&self.record)));
        let objects = self.record.objects.iter().cloned().collect();
        let change = put_record(key, expected, &run, objects);
        self.engine.host.commit(vec![change]).await?;
        Err(Error::conflict("the entries wait for approval"))
    }
}
