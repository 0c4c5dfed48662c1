//! The records of a delivery, and the state that follows from them.
//!
//! Users change only the header, and the delivery's task only the progress, so that neither
//! conflicts with the other.
//!
//! | Key | Body | Objects |
//! | --- | --- | --- |
//! | `delivery/ID` | [`Header`] | |
//! | `ledger/ID` | [`Progress`] | The ledger of a send |
//! | `queue/ID/NUMBER` | Number of people | OneIDs that a campaign has appended |

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tagma_core::{
    ErrorKind, LogIndex, Message,
    catalog::{Catalog, Record},
    message,
};

use super::start::StartRules;
use crate::{
    CampaignStep, DeliveryState, DeliveryView, Engine, Error, Outcome, OutcomeCount, Result,
    SyncProgress, channel::Usage, codec, ledger::Deadlines, spec::DeliverySpec,
};

const PREFIX: &str = "delivery/";

/// Why a delivery is paused after a restore, in its stored form.
pub(super) fn restored(level: u32) -> String {
    message!(
        "delivery_restored",
        "the cluster was restored from a backup, which lacks later messages: resume \
         only if nothing was sent after the backup, or cancel"
    )
    .to_stored(level)
}

pub(crate) fn header_key(id: &str) -> String {
    format!("{PREFIX}{id}")
}

pub(crate) fn progress_key(id: &str) -> String {
    format!("ledger/{id}")
}

pub(crate) fn queue_prefix(id: &str) -> String {
    format!("queue/{id}/")
}

/// What users have asked for.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Header {
    /// Its `channel` is in lower case.
    pub(crate) spec: DeliverySpec,
    pub(crate) author: String,
    pub(crate) step: Option<CampaignStep>,
    pub(crate) is_sync: bool,
    pub(crate) simulated: bool,
    pub(crate) created_at: i64,
    /// The cluster in which it was last changed.
    pub(crate) cluster: String,
    /// Why it is paused: empty if a user paused it.
    pub(crate) paused: Option<String>,
    pub(crate) cancelled_at: Option<i64>,
    /// Whether a campaign may still append people.
    pub(crate) is_open: bool,
    /// How often a retry of the failed, or a run of a sync, has been requested.
    pub(crate) requests: u32,
    /// How many removals the requested run may make.
    pub(crate) confirmed_removals: u64,
    #[serde(default, skip_serializing_if = "StartRules::is_empty")]
    pub(crate) start: StartRules,
}

impl Header {
    pub(crate) fn is_running(&self) -> bool {
        self.paused.is_none() && self.cancelled_at.is_none()
    }

    pub(crate) fn is_alert(&self) -> bool {
        self.step.as_ref().is_some_and(|step| step.is_alert)
    }
}

/// What the delivery's task has done.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Progress {
    /// The last of [`Header::requests`] that was carried out.
    pub(crate) requests: u32,
    /// Its use of the channel's rate limits.
    pub(crate) usage: Usage,
    /// When a person last stopped being pending, or the last run of a sync ended.
    pub(crate) advanced_at: i64,
    pub(crate) is_frozen: bool,
    /// Number of the ledger's objects that are pages.
    pub(crate) pages: usize,
    /// People by outcome and reason.
    pub(crate) counts: Vec<(Outcome, String, u64)>,
    pub(crate) last_sent_at: i64,
    /// Whether receipts remain to be polled.
    pub(crate) is_polling: bool,
    pub(crate) sync: SyncProgress,
    /// The people of the audience whom the last run of a sync omitted, by reason.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) omitted: Vec<(String, u64)>,
    /// Members that the service rejected in the last run of a sync.
    pub(crate) rejected: u64,
    /// Whether a sync has changes that `finish_sync` has not published.
    pub(crate) is_unpublished: bool,
    #[serde(skip_serializing_if = "Deadlines::is_empty")]
    pub(crate) deadlines: Deadlines,
}

/// The records of one delivery.
pub(crate) struct Delivery {
    pub(crate) id: String,
    pub(crate) header: Header,
    pub(crate) revision: LogIndex,
    pub(crate) progress: Progress,
    /// People who are appended but not yet in the ledger.
    pub(crate) queued: u64,
    /// Whether it was last changed before the cluster was restored from a backup.
    pub(super) is_restored: bool,
}

impl Delivery {
    fn decode(id: &str, header: &Record, progress: Option<&Record>, queued: u64) -> Result<Self> {
        Ok(Self {
            id: id.to_owned(),
            header: codec::from_record(header)?,
            revision: header.revision,
            progress: progress
                .map(codec::from_record)
                .transpose()?
                .unwrap_or_default(),
            queued,
            is_restored: false,
        })
    }

    pub(crate) fn count(&self, outcome: Outcome) -> u64 {
        let counts = self
            .progress
            .counts
            .iter()
            .filter(|count| count.0 == outcome);
        counts.map(|count| count.2).sum()
    }

    pub(crate) fn is_requested(&self) -> bool {
        self.header.requests > self.progress.requests
    }

    fn has_pending(&self) -> bool {
        self.queued + self.count(Outcome::Pending) > 0
    }

    /// Whether staff may still send some of its messages. A call with an unknown outcome may have
    /// created a task, which polling can still find.
    pub(super) fn may_await_staff(&self, creates_tasks: bool) -> bool {
        let may_be_lost = self.progress.is_polling && self.count(Outcome::Unknown) > 0;
        self.count(Outcome::AwaitingStaff) > 0 || (creates_tasks && may_be_lost)
    }

    pub(crate) fn state(&self) -> DeliveryState {
        let Self {
            header, progress, ..
        } = self;
        let is_held = progress.sync.held_removals > 0;
        let is_preparing = !header.is_sync && header.step.is_none() && !progress.is_frozen;
        let continues = header.is_open || header.spec.every.is_some() || progress.is_unpublished;
        if header.cancelled_at.is_some() {
            DeliveryState::Cancelled
        } else if !(is_held
            || is_preparing
            || continues
            || self.is_requested()
            || self.has_pending())
        {
            DeliveryState::Completed
        } else if header.paused.is_some() {
            DeliveryState::Paused
        } else if header.start.awaits_approval() {
            DeliveryState::AwaitingApproval
        } else if is_preparing {
            DeliveryState::Preparing
        } else if is_held && !self.is_requested() {
            DeliveryState::Held
        } else {
            DeliveryState::Running
        }
    }

    /// Whether the delivery needs a task, other than for receipts.
    pub(crate) fn has_work(&self) -> bool {
        let withdraws = self.header.cancelled_at.is_some() && self.may_await_staff(false);
        self.state().is_active() || self.has_pending() || withdraws
    }
}

/// The active deliveries among `records`.
pub(crate) fn active<'a>(
    records: impl Iterator<Item = (&'a String, &'a Record)>,
) -> Result<Vec<Delivery>> {
    let mut deliveries = all(records)?;
    deliveries.retain(|delivery| delivery.state().is_active());
    Ok(deliveries)
}

/// A delivery of no campaign that is active, or a completed sync, which can be run again.
#[derive(Debug, Clone, PartialEq)]
pub struct RunnableDelivery {
    /// Its ID.
    pub id: String,
    /// The author with whose grant it reads.
    pub author: String,
    /// What it delivers.
    pub spec: DeliverySpec,
    /// `false`: it reads again only on request.
    pub is_active: bool,
    /// Whether it is an active sync, or a send whose recipients are not fixed yet.
    pub reads_audience_again: bool,
}

/// The deliveries among `records` that may still read their audience.
pub fn list_runnable<'a>(
    records: impl Iterator<Item = (&'a String, &'a Record)>,
) -> Result<Vec<RunnableDelivery>> {
    let runnable = all(records)?.into_iter().filter_map(|one| {
        let (is_active, header) = (one.state().is_active(), one.header);
        let may_run = is_active || (header.is_sync && header.cancelled_at.is_none());
        (may_run && header.step.is_none()).then_some(RunnableDelivery {
            id: one.id,
            author: header.author,
            spec: header.spec,
            is_active,
            reads_audience_again: is_active && (header.is_sync || !one.progress.is_frozen),
        })
    });
    Ok(runnable.collect())
}

/// The author and description of a delivery; `None` if it does not exist or is a campaign's step.
pub fn find_single_delivery(catalog: &Catalog, id: &str) -> Result<Option<(String, DeliverySpec)>> {
    let Some(record) = catalog.records.get(&header_key(id)) else {
        return Ok(None);
    };
    let header: Header = codec::from_record(record)?;
    let is_single = header.step.is_none();
    Ok(is_single.then_some((header.author, header.spec)))
}

pub(super) fn all<'a>(
    records: impl Iterator<Item = (&'a String, &'a Record)>,
) -> Result<Vec<Delivery>> {
    let records = BTreeMap::from_iter(records);
    let mut deliveries = Vec::new();
    for (key, header) in &records {
        if let Some(id) = key.strip_prefix(PREFIX) {
            let prefix = queue_prefix(id);
            let next = records.range::<&String, _>(&prefix..).next();
            let queued = next.is_some_and(|(key, _)| key.starts_with(&prefix));
            let progress = records.get(&progress_key(id)).copied();
            deliveries.push(Delivery::decode(id, header, progress, queued.into())?);
        }
    }
    Ok(deliveries)
}

/// The ID and description of each active delivery among `records` that belongs to no campaign.
pub fn list_specs<'a>(
    records: impl Iterator<Item = (&'a String, &'a Record)>,
) -> Result<Vec<(String, DeliverySpec)>> {
    let deliveries = active(records)?
        .into_iter()
        .filter(|one| one.header.step.is_none());
    Ok(deliveries.map(|one| (one.id, one.header.spec)).collect())
}

impl Engine {
    pub(crate) fn load_delivery(&self, id: &str) -> Result<Delivery> {
        let header = self.host.record(&header_key(id));
        let header = header.ok_or_else(|| Error::not_found(Message::unknown("delivery", &id)))?;
        // People move from the queue to the ledger in one commit: read both at one revision.
        let mut progress = self.host.record(&progress_key(id));
        let queue = loop {
            let queue = self.host.records(&queue_prefix(id));
            let before = progress.map(|record| record.revision);
            progress = self.host.record(&progress_key(id));
            if before == progress.as_ref().map(|record| record.revision) {
                break queue;
            }
        };
        let queued = queue
            .iter()
            .map(|(_, record)| codec::from_record::<u64>(record));
        let queued = queued.sum::<Result<u64>>()?;
        let mut delivery = Delivery::decode(id, &header, progress.as_ref(), queued)?;
        let cluster = self.host.cluster_id();
        delivery.is_restored = delivery.header.cluster != cluster;
        if delivery.is_restored && delivery.state().is_active() {
            delivery.header.paused = Some(restored(self.host.feature_level()));
        }
        delivery.header.cluster = cluster;
        Ok(delivery)
    }

    /// The IDs of all deliveries, each with the revision of its header.
    pub(crate) fn delivery_ids(&self) -> Vec<(String, LogIndex)> {
        let records = self.host.records(PREFIX).into_iter();
        records
            .map(|(key, record)| (key[PREFIX.len()..].to_owned(), record.revision))
            .collect()
    }

    /// A delivery that expires meanwhile is omitted.
    pub(crate) fn deliveries(&self, keep: impl Fn(&Header) -> bool) -> Result<Vec<Delivery>> {
        let all = self
            .delivery_ids()
            .into_iter()
            .map(|(id, _)| self.load_delivery(&id));
        all.filter(|one| match one {
            Ok(one) => keep(&one.header),
            Err(error) => error.kind() != ErrorKind::NotFound,
        })
        .collect()
    }

    pub(crate) fn deliveries_on(&self, channel: &str) -> Result<Vec<Delivery>> {
        self.deliveries(|header| header.spec.channel == channel)
    }

    /// The steps of `campaign`, or the deliveries of no campaign if it is empty; newest first. A
    /// `limit` of 0 means all.
    pub fn list_deliveries(&self, campaign: &str, limit: usize) -> Result<Vec<DeliveryView>> {
        let mut deliveries = self.deliveries(|header| {
            header
                .step
                .as_ref()
                .map_or("", |step| step.campaign.as_str())
                == campaign
        })?;
        deliveries.sort_by_key(|delivery| std::cmp::Reverse(delivery.header.created_at));
        deliveries.truncate(if limit == 0 { usize::MAX } else { limit });
        Ok(deliveries
            .into_iter()
            .map(|delivery| self.view(delivery))
            .collect())
    }

    /// A delivery and its progress.
    pub fn delivery(&self, id: &str) -> Result<DeliveryView> {
        Ok(self.view(self.load_delivery(id)?))
    }

    /// The segment expression for the people whose latest outcome in a delivery is `outcome`, for
    /// `reason` unless that is empty. Empty for pending people, who have no row.
    pub fn outcome_expr(&self, id: &str, outcome: Outcome, reason: &str) -> String {
        let table = self.host.outcomes_table();
        let last = |column: &str, value: &str| {
            let (id, value) = (id.replace('\'', "''"), value.replace('\'', "''"));
            format!("(SELECT last({column}) FROM {table} WHERE delivery = '{id}') = '{value}'")
        };
        match (outcome, reason) {
            (Outcome::Pending, _) => String::new(),
            (_, "") => last("outcome", outcome.name()),
            _ => format!(
                "{} AND {}",
                last("outcome", outcome.name()),
                last("reason", reason)
            ),
        }
    }

    fn view(&self, delivery: Delivery) -> DeliveryView {
        let (approval, send_at) = (self.send_approval(&delivery), delivery.header.start.send_at);
        let (state, problem) = match (delivery.state(), &approval) {
            (DeliveryState::Preparing, _) if send_at > Some(self.host.now()) => {
                (DeliveryState::Scheduled, Message::default())
            }
            (state @ DeliveryState::AwaitingApproval, Some(one)) => (state, one.problem()),
            (state, _) => (state, self.problem(&delivery)),
        };
        let pending = delivery.queued + delivery.count(Outcome::Pending);
        let Delivery {
            id,
            header,
            progress,
            ..
        } = delivery;
        let decided = progress
            .counts
            .into_iter()
            .filter(|count| count.0 != Outcome::Pending);
        let counts = [(Outcome::Pending, String::new(), pending)]
            .into_iter()
            .chain(decided);
        let counts = counts
            .filter(|count| count.2 > 0)
            .map(|(outcome, reason, people)| {
                let expr = self.outcome_expr(&id, outcome, &reason);
                OutcomeCount {
                    outcome,
                    reason,
                    people,
                    expr,
                }
            });
        let outcomes = Vec::from_iter(counts);
        let completed_at = progress.advanced_at.max(header.created_at);
        DeliveryView {
            state,
            problem,
            author: header.author,
            campaign: header.step.map(|step| step.campaign).unwrap_or_default(),
            created_at: header.created_at,
            finished_at: header
                .cancelled_at
                .or((!state.is_active()).then_some(completed_at)),
            audience: progress.sync.members + outcomes.iter().map(|one| one.people).sum::<u64>(),
            outcomes,
            sync: header.is_sync.then_some(progress.sync),
            omitted: progress.omitted,
            simulated: header.simulated,
            spec: header.spec,
            send_at,
            approval,
            id,
        }
    }

    fn problem(&self, delivery: &Delivery) -> Message {
        let Progress { sync, rejected, .. } = &delivery.progress;
        let waiting = self.waiting_reason(&delivery.id);
        match delivery.state() {
            DeliveryState::Paused => {
                Message::from_stored(delivery.header.paused.as_deref().unwrap_or_default())
            }
            DeliveryState::Held => message!(
                "removals_held",
                "the sync would remove {removals} of {members} members: check the audience, then \
                 confirm the removals or cancel",
                removals = sync.held_removals,
                members = sync.members
            ),
            DeliveryState::Running | DeliveryState::Preparing if !waiting.is_empty() => waiting,
            DeliveryState::Cancelled if delivery.may_await_staff(false) => waiting,
            DeliveryState::Running | DeliveryState::Completed if *rejected > 0 => {
                message!(
                    "changes_rejected",
                    "the service rejected {rejected} of the changes: run the sync to retry them",
                    rejected
                )
            }
            _ => Message::default(),
        }
    }
}
