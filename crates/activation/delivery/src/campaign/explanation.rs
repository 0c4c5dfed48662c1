//! Says in sentences what a campaign has done for one person, or why the person has not entered.

use futures::TryStreamExt;
use tagma_core::{
    Message, OneId, Value, message,
    segment::{conjuncts, parse, print},
};

use super::{
    CampaignInfo, CampaignSpec, CampaignState, Start,
    events::start_query,
    journal::Journal,
    state::{Member, Run},
};
use crate::{Engine, Error, Field, Outcome, OutcomeRow, Result, erasure::is_placeholder, reason};

/// The number of past facts that an explanation has at most.
const HISTORY_MAX: usize = 200;

impl Engine {
    /// What has happened, with its time and oldest first, and then what holds now.
    ///
    /// # Errors
    /// `NotFound` for a person who is unknown or outside the row scope of `author`.
    #[tagma_macros::boxed]
    pub async fn explain_campaign(
        &self,
        author: &str,
        campaign: &CampaignInfo,
        oneid: OneId,
    ) -> Result<Vec<(Option<i64>, Message)>> {
        let spec = &CampaignSpec::parse_stored(&campaign.json)?;
        let conditions = entry_conditions(spec);
        let fields = conditions.iter().chain(&spec.exit).cloned();
        let fields = Vec::from_iter(fields.map(Field::Condition));
        let person = self
            .host
            .read(author, &[oneid], &fields)
            .await?
            .pop()
            .flatten();
        let person = person.ok_or_else(|| Error::not_found(Message::unknown("person", &oneid)))?;
        let mut rows = self.host.outcome_rows(&[person.oneid]).await?;
        // A deleted campaign may have had the same name.
        let started = campaign.started.unwrap_or(i64::MAX);
        rows.retain(|row| row.campaign == campaign.name && row.time >= started);
        let earlier = self
            .messages_before_undo(&campaign.name, person.oneid)
            .await?;
        let is_reloaded = rows.iter().any(|row| row.reason == reason::RELOADED);
        let needs_note = !earlier.is_empty() && !is_reloaded;
        rows.extend(earlier);
        rows.sort_by_key(|row| (row.time, row.event != "entered"));
        let mut facts = Vec::from_iter(
            rows.iter()
                .filter_map(|row| Some((Some(row.time), happened(row)?))),
        );
        facts.drain(..facts.len().saturating_sub(HISTORY_MAX));
        let mut present = Vec::new();
        if facts.is_empty() {
            let mut holds = person
                .values
                .iter()
                .map(|value| *value == Value::Bool(true));
            for (condition, _) in conditions
                .iter()
                .zip(&mut holds)
                .filter(|(_, holds)| !holds)
            {
                present.push(message!(
                    "why_not_in_audience",
                    "has not entered, and does not match `{condition}` now",
                    condition
                ));
            }
            if holds.next() == Some(true) {
                present.push(message!(
                    "why_matches_exit",
                    "matches the exit condition now"
                ));
            }
            let matches = present.is_empty();
            if self.has_lost_members(&campaign.name).await? {
                present.insert(0, message!(
                    "why_maybe_reloaded",
                    "may have entered under an earlier OneID: an undo has removed people of this \
                     campaign with their history, and the following covers only the current OneID"
                ));
            }
            if matches && campaign.started.is_some() {
                present.push(self.missing_start(author, spec, person.oneid).await?);
            }
        } else {
            present = self.waits(author, campaign, person.oneid).await?;
        }
        present.extend(needs_note.then(reloaded));
        present.extend(match campaign.state {
            CampaignState::Draft => {
                Some(message!("why_draft", "the campaign has not been started"))
            }
            CampaignState::Paused => Some(message!("why_paused", "the campaign is paused")),
            CampaignState::Ended => Some(message!("why_ended", "the campaign has ended")),
            CampaignState::Running => None,
        });
        present.push(campaign.problem.clone());
        present.retain(|fact| !fact.is_empty());
        facts.extend(present.into_iter().map(|fact| (None, fact)));
        Ok(facts)
    }

    /// The messages that have left for the OneIDs that a person had before an undo. The undo has
    /// removed their outcome rows, so these come from the ledgers.
    async fn messages_before_undo(&self, campaign: &str, oneid: OneId) -> Result<Vec<OutcomeRow>> {
        let mut rows = Vec::new();
        let Some((run, _)) = Run::read(&*self.host, campaign)? else {
            return Ok(rows);
        };
        let mut removed = self.host.removed_oneids(&[oneid], run.started_at).await?;
        let Some(former) = removed.remove(&oneid) else {
            return Ok(rows);
        };
        for id in run.deliveries() {
            let channel = self.load_delivery(&id)?.header.spec.channel;
            let ledger = self.lock_ledger(&id).await?;
            for entry in ledger.entries() {
                // The time of an entry is that of sending.
                let outcome = match entry.outcome {
                    Outcome::Delivered => Outcome::Accepted,
                    other => other,
                };
                if outcome.may_arrive() && former.contains(&entry.oneid) {
                    let mut row = run.row(oneid, entry.time, outcome.name());
                    row.channel.clone_from(&channel);
                    rows.push(row);
                }
            }
            ledger.release_if_idle();
        }
        Ok(rows)
    }

    /// Whether an undo has removed people whose entries no other person has taken over.
    async fn has_lost_members(&self, campaign: &str) -> Result<bool> {
        let run = Run::read(&*self.host, campaign)?;
        let Some((_, record)) = run.filter(|_| self.host.last_undo().is_some()) else {
            return Ok(false);
        };
        let _one_at_a_time = self.campaigns.report.lock().await;
        let mut members = Journal::<Member>::default();
        members.load(&*self.host, Some(&record)).await?;
        let oneids = Vec::from_iter(
            members
                .items()
                .iter()
                .filter(|one| !one.has_moved() && !is_placeholder(one.oneid))
                .map(|one| one.oneid),
        );
        for chunk in oneids.chunks(crate::READ_PEOPLE_MAX) {
            if self.host.survivors(chunk).await?.contains(&None) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Why a person who matches the audience has not entered.
    async fn missing_start(
        &self,
        author: &str,
        spec: &CampaignSpec,
        oneid: OneId,
    ) -> Result<Message> {
        let Some(query) = start_query(spec) else {
            return Ok(match &spec.start {
                Start::Enters(segment) => message!(
                    "why_already_in_segment",
                    "has not entered: only joining segment `{segment}` while the campaign runs \
                     counts, and not being in it",
                    segment
                ),
                _ => message!(
                    "why_matches_later",
                    "matches the audience now, but was not in it when the campaign took its \
                     audience, or that time has not come"
                ),
            });
        };
        let pages = self.host.events(author, &query, Some(&[oneid])).await?;
        let table = &query.table;
        Ok(if pages.try_concat().await?.is_empty() {
            message!(
                "why_no_event",
                "has not entered, and has no matching row in `{table}`",
                table
            )
        } else {
            message!(
                "why_event_too_early",
                "has a matching row in `{table}`, but it came before the campaign's start, after \
                 its end, later than `max_age` allows, or while the person was not in the audience",
                table
            )
        })
    }

    /// The steps at which the person is now, each with what holds it up.
    async fn waits(
        &self,
        author: &str,
        campaign: &CampaignInfo,
        oneid: OneId,
    ) -> Result<Vec<Message>> {
        let steps = Vec::from_iter(
            campaign
                .steps
                .iter()
                .filter(|step| !step.waiting_expr.is_empty()),
        );
        let fields = Vec::from_iter(
            steps
                .iter()
                .map(|step| Field::Condition(step.waiting_expr.clone())),
        );
        let person = self
            .host
            .read(author, &[oneid], &fields)
            .await?
            .pop()
            .flatten();
        let mut facts = Vec::new();
        for (step, value) in steps
            .iter()
            .zip(person.into_iter().flat_map(|one| one.values))
        {
            if value == Value::Bool(true) {
                let name = if step.title.is_empty() {
                    &step.id
                } else {
                    &step.title
                };
                facts.push(message!("why_waiting", "is waiting at step `{name}`", name));
                facts.push(step.problem.clone());
            }
        }
        Ok(facts)
    }
}

/// The parts of the audience, each of which must hold.
fn entry_conditions(spec: &CampaignSpec) -> Vec<String> {
    let audience = spec.audience.as_deref().and_then(|text| parse(text).ok());
    let mut conditions = Vec::from_iter(audience.iter().flat_map(conjuncts).map(print));
    if let Start::Enters(segment) = &spec.start {
        conditions.push(format!("segment('{segment}')"));
    }
    conditions
}

fn reloaded() -> Message {
    message!(
        "why_reloaded",
        "was loaded again after an undo, and had entered before: messages that were sent then are \
         not repeated"
    )
}

/// An outcome row as a sentence; `None` if it explains nothing.
fn happened(row: &OutcomeRow) -> Option<Message> {
    let channel = &row.channel;
    let cause = cause(&row.reason);
    Some(match row.event.as_str() {
        "entered" if row.reason == reason::RELOADED => reloaded(),
        "pending" if row.reason == reason::RECALLED => message!(
            "why_recalled",
            "had a task on `{channel}` taken back from staff: if they sent it at that moment, a \
             new task repeats the message",
            channel
        ),
        "entered" => message!(
            "why_entered",
            "met the campaign's start and audience, and entered"
        ),
        "held_out" => message!(
            "why_held_out",
            "was drawn for a control group, which gets no messages"
        ),
        "entry_held" => message!(
            "why_entry_held",
            "was held for review, in an unusual wave of entries"
        ),
        "advanced" if row.reason != "next" => {
            message!("why_branch", "took the path `{name}`", name = row.reason)
        }
        super::moves::MOVED_IN => {
            message!("why_moved", "was moved to a newer version of the steps")
        }
        "exited" => message!("why_exited", "left the campaign: {cause}", cause),
        "accepted" => message!("why_sent", "was sent a message on `{channel}`", channel),
        "delivered" => message!(
            "why_delivered",
            "received a message on `{channel}`",
            channel
        ),
        "awaiting_staff" | "task_assigned" => {
            message!("why_staff", "was assigned to a staff member")
        }
        "task_skipped" => message!("why_no_task", "got no staff task: {cause}", cause),
        "tag_skipped" => message!("why_no_tag", "was not given a step's tag: {cause}", cause),
        "skipped" | "failed" => message!(
            "why_unsent",
            "got no message on `{channel}`: {cause}",
            channel,
            cause
        ),
        "unknown" => message!(
            "why_unknown",
            "may have got a message on `{channel}`, which is not sent again",
            channel
        ),
        _ => return None,
    })
}

/// A reason code in words. A service's own code stays as it is.
fn cause(code: &str) -> Message {
    match code {
        reason::OPTED_OUT => message!("because_opted_out", "the person has opted out"),
        reason::NO_OPT_IN | reason::NO_CONSENT => {
            message!("because_no_consent", "the person has not consented")
        }
        reason::PERSONALIZATION_REFUSED | reason::SHARING_REFUSED => message!(
            "because_purpose",
            "the person refuses this use of their data"
        ),
        reason::NO_ADDRESS | reason::BOUNCED => message!(
            "because_no_address",
            "the address is missing, invalid or has bounced"
        ),
        reason::UNREACHABLE => message!(
            "because_unreachable",
            "the person has unfollowed the account or removed the staff member"
        ),
        reason::DUPLICATE_ADDRESS | reason::HELD_OUT_ADDRESS => message!(
            "because_shared_address",
            "another person in the campaign has the same address"
        ),
        reason::MERGED => message!(
            "because_merged",
            "the person was merged with another in the campaign"
        ),
        reason::GONE => message!(
            "because_gone",
            "the person was outside the sender's row scope"
        ),
        reason::NO_VARIANT | reason::MISSING_VALUE | reason::TEMPLATE_ERROR | reason::TOO_LONG => {
            message!(
                "because_content",
                "the message cannot be written from the person's tags ({code})",
                code
            )
        }
        reason::FREQUENCY_CAP => message!("because_cap", "the person had reached a frequency cap"),
        reason::GOAL => message!("because_goal", "the person had reached the goal"),
        reason::EXIT => message!("because_exit", "the person matched the exit condition"),
        reason::CANCELLED => message!("because_cancelled", "it was cancelled"),
        reason::STEP_REMOVED => message!("because_step_removed", "the step had been removed"),
        "condition" => message!(
            "because_condition",
            "the person did not match a step's condition"
        ),
        reason::COUPON_EXPIRED | "expired" => {
            message!("because_expired", "the message or its coupon had expired")
        }
        "control_group" => message!(
            "because_control_group",
            "the person is in the global control group"
        ),
        "row_cancelled" => message!(
            "because_row_cancelled",
            "the order or other starting event was cancelled"
        ),
        "row_deleted" | "row_undone" => message!(
            "because_row_gone",
            "the starting row was deleted, or its load was undone"
        ),
        "row_moved" => message!(
            "because_row_moved",
            "the starting row now belongs to another person"
        ),
        other => other.into(),
    }
}
