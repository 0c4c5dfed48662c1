//! Unusual waves of entries: recognizing one, holding its people, and a user's decision on them.
//!
//! Each batch of entries is judged alone, so ordinary entries continue while a wave is held. What
//! is usual follows from the members' entry times, and from the rows' own times (`usual_days`).

use std::collections::{BTreeSet, HashSet};

use serde::{Deserialize, Serialize};
use tagma_core::{
    Message, OneId,
    catalog::{Expected, RecordChange},
    message,
    time::{MICROS_PER_DAY, MICROS_PER_SECOND},
};

use super::{
    CampaignInfo, CampaignState, Start,
    documents::CampaignRecords,
    entry::Newcomer,
    journal::{Journal, JournalItem, unchanged},
    runner::{Changes, Event, Runner},
    state::{Run, run_key},
};
use crate::{
    Engine, Error, InputChange, Result, WaveCause,
    codec::{delete_record, put_record},
    spec::Span,
};

pub(super) const HOUR: i64 = 3_600 * MICROS_PER_SECOND;
/// How far back the usual traffic is taken from, so that it includes a monthly peak.
pub(super) const HISTORY: i64 = 35 * MICROS_PER_DAY;
/// An hour may have this many times the entries of the busiest usual hour.
pub(super) const USUAL_FACTOR: u64 = 3;
/// The lowest limit per hour, and that of a campaign with less than `LEARNING_TIME` of history.
pub(super) const LIMIT_MIN: u64 = 200;
const LEARNING_LIMIT_MIN: u64 = 1_000;
const LEARNING_TIME: i64 = 7 * MICROS_PER_DAY;
/// A batch up to this size is not a wave, unless there are very many of them.
pub(super) const SMALL_BATCH_MAX: u64 = 10;
/// The lowest limit for a batch that has both ordinary entries and those of an input change.
const MIXED_LIMIT_MIN: u64 = 100;

/// The part of a campaign's state that concerns waves.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Waves {
    /// The start for which a user has accepted the older values of a tag whose run failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) accepted_start: Option<i64>,
    pub(super) held: Option<HeldWave>,
    /// The hours whose entries say nothing about usual traffic.
    unusual_hours: BTreeSet<i64>,
    /// The members before this index do not count towards the limit, because a user accepted them.
    pub(super) accepted: usize,
    /// The position at which the audience of a schedule was last read.
    pub(super) audience_position: Option<String>,
}

/// The people in the record [`held_key`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct HeldWave {
    pub(super) people: u64,
    pub(super) since: i64,
    pub(super) cause: WaveCause,
    /// Whether a user has admitted them. They enter in the runner's next turn.
    pub(super) is_admitted: bool,
}

/// An item of the record [`held_key`].
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum HeldEntry {
    Person(OneId),
    /// The person, the hash of the key, and the time of an event.
    Event(OneId, u64, i64),
}

impl JournalItem for HeldEntry {}

/// A batch of people who are about to enter.
pub(super) struct Batch {
    pub(super) people: u64,
    pub(super) change: Option<InputChange>,
    /// The number of people in the segment or audience, if it is known.
    pub(super) population: Option<u64>,
}

/// Numbers of entries in clock hours.
#[derive(Debug, Default)]
struct Traffic {
    /// In the current hour, without those that a user accepted.
    current: u64,
    /// In the busiest usual hour, and in the last one unless that took in a backlog.
    busiest: u64,
    latest: u64,
}

pub(super) fn held_key(run: &Run) -> String {
    format!("held-entries/{}", run.id)
}

/// The number of the clock hour of a time.
pub(super) fn hour_of(time: i64) -> i64 {
    time.div_euclid(HOUR)
}

impl Waves {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The wave that waits for a decision.
    pub(super) fn undecided(&self) -> Option<&HeldWave> {
        self.held.as_ref().filter(|wave| !wave.is_admitted)
    }

    /// Records that the held people have entered, which makes `members` in all.
    pub(super) fn finish_admission(&mut self, now: i64, members: usize) {
        self.accepted = members;
        if self.held.take().is_some_and(|wave| wave.is_only_large()) {
            self.unusual_hours.remove(&hour_of(now));
        } else {
            self.unusual_hours.insert(hour_of(now));
        }
    }
}

impl HeldEntry {
    fn of(newcomer: &Newcomer) -> Self {
        let Newcomer { oneid, event, .. } = newcomer;
        if event.is_empty() {
            Self::Person(*oneid)
        } else {
            Self::Event(*oneid, u64::from_le_bytes(event.entry_key()), event.time())
        }
    }

    pub(super) fn oneid(&self) -> OneId {
        self.identity().0
    }

    /// A wave holds one entry for each person and key.
    fn identity(&self) -> (OneId, u64) {
        match *self {
            Self::Person(oneid) => (oneid, 0),
            Self::Event(oneid, key, _) => (oneid, key),
        }
    }
}

impl HeldWave {
    /// Whether only its size is unusual, so that it can be an ordinary peak.
    fn is_only_large(&self) -> bool {
        matches!(self.cause, WaveCause::Volume | WaveCause::Bulk)
    }

    /// What happened and what to do.
    pub(super) fn problem(&self) -> Message {
        let cause = match self.cause {
            WaveCause::Redefinition => "a tag or segment was redefined",
            WaveCause::Rollback => "a tag was rolled back",
            WaveCause::Undo => "a load was undone",
            WaveCause::Volume => "far more people than usual would enter",
            WaveCause::Bulk => "one load would make an unusual share of all people enter",
        };
        message!(
            "entries_held",
            "the entries of {people} people are held, because {cause}: check them, then admit or \
             discard them",
            people = self.people,
            cause
        )
    }
}

impl Runner {
    /// Why a batch must be held, if it must.
    pub(super) fn judge(&self, batch: &Batch) -> Result<Option<WaveCause>> {
        let (traffic, spec) = (self.traffic(), &self.run.spec);
        let is_scheduled = matches!(spec.start, Start::Schedule(_));
        if let Some(change) = batch.change {
            let usual = if is_scheduled {
                traffic.latest
            } else {
                traffic.busiest
            };
            let limit = if change.is_mixed || is_scheduled {
                MIXED_LIMIT_MIN.max(usual + usual / 4)
            } else {
                SMALL_BATCH_MAX
            };
            if batch.people > limit {
                return Ok(Some(change.cause));
            }
        }
        let limit = match self.confirm_above()? {
            Some(limit) => limit,
            None if self.is_first_audience() => u64::MAX,
            None => {
                let minimum = if self.now() - self.run.started_at < LEARNING_TIME {
                    let others = batch.population.unwrap_or(0).saturating_sub(batch.people);
                    LEARNING_LIMIT_MIN.max(others / 10)
                } else {
                    LIMIT_MIN
                };
                // A wave that arrives in parts fills the limit, which must not stop single entries.
                let factor = 1 + u64::from(batch.people <= SMALL_BATCH_MAX);
                factor * minimum.max(USUAL_FACTOR * traffic.busiest)
            }
        };
        Ok((traffic.current + batch.people > limit).then_some(WaveCause::Volume))
    }

    /// The document's limit, which can change after the start.
    pub(super) fn confirm_above(&self) -> Result<Option<u64>> {
        let name = &self.run.spec.name;
        let records = CampaignRecords::read(&*self.engine.host, name);
        Ok(records.stored(name)?.spec.confirm_above)
    }

    /// The number of entries in the busiest usual hour.
    pub(super) fn busiest_hour(&self) -> u64 {
        self.traffic().busiest
    }

    /// Whether the audience that the user started the campaign for has yet to enter.
    pub(super) fn is_first_audience(&self) -> bool {
        self.run.position.is_none()
            && self.run.waves.audience_position.is_none()
            && self.roster.members().is_empty()
    }

    fn traffic(&self) -> Traffic {
        let (waves, spec, now) = (&self.run.waves, &self.run.spec, self.now());
        let (hours, this_hour) = (&self.roster.entries_by_hour, hour_of(now));
        let accepted = waves.accepted.max(self.ordinary_members);
        let unaccepted = self.roster.members().len().saturating_sub(accepted) as u64;
        let current = hours.get(&this_hour).map_or(0, |&all| all.min(unaccepted));
        let usual = hours.iter().filter_map(|(&hour, &all)| {
            let entries = if hour == this_hour {
                all - current
            } else {
                all
            };
            (entries > 0 && !waves.unusual_hours.contains(&hour)).then_some((hour, entries))
        });
        let mut usual = Vec::from_iter(usual);
        let last = usual.last().copied();
        // The first run of a schedule takes in a backlog, which returns only with re-entry.
        let has_backlog = matches!(spec.start, Start::Schedule(_)) && spec.reentry_span().is_none();
        let first = hours.keys().next().filter(|_| has_backlog);
        let oldest = hour_of(now - HISTORY - spec.reentry_span().map_or(0, Span::micros));
        usual.retain(|(hour, _)| *hour >= oldest && Some(hour) != first);
        let busiest = usual.iter().chain(&last).map(|hour| hour.1).max();
        let latest = last.filter(|(hour, _)| Some(hour) != first);
        Traffic {
            current,
            busiest: busiest.unwrap_or(0),
            latest: latest.map_or(0, |hour| hour.1),
        }
    }

    /// The people who are held.
    pub(super) async fn held_people(&self) -> Result<Journal<HeldEntry>> {
        let (host, mut held) = (&*self.engine.host, Journal::default());
        let record = host.record(&held_key(&self.run));
        held.load(host, record.as_ref()).await?;
        Ok(held)
    }

    /// Commits `run`, and adds `people` to the held wave.
    pub(super) async fn hold(
        &mut self,
        mut run: Run,
        people: &[Newcomer],
        cause: WaveCause,
    ) -> Result<()> {
        let (host, now) = (self.engine.host.clone(), self.now());
        let held = self.held_people().await?;
        let known: HashSet<_> = held.items().iter().map(HeldEntry::identity).collect();
        let mut people = Vec::from_iter(people.iter().map(HeldEntry::of));
        people.retain(|entry| !known.contains(&entry.identity()));
        let wave = run.waves.held.get_or_insert(HeldWave {
            people: 0,
            since: now,
            cause,
            is_admitted: false,
        });
        wave.people += people.len() as u64;
        // The user must see a known cause, and admitting its people must not raise the limit.
        if wave.is_only_large() {
            wave.cause = cause;
        }
        tracing::warn!(
            campaign = run.spec.name,
            problem = %wave.problem(),
            "holding entries"
        );
        let oldest = hour_of(now - HISTORY - run.spec.reentry_span().map_or(0, Span::micros));
        run.waves.unusual_hours.retain(|&hour| hour >= oldest);
        run.waves.unusual_hours.insert(hour_of(now));
        let mut changes = Changes::at(now);
        for entry in &people {
            let event = Event {
                name: "entry_held",
                reason: cause.name(),
                ..Event::default()
            };
            changes.add_row(entry.oneid(), event);
        }
        let people = Vec::from_iter((held.items().len()..).zip(people));
        let objects = held.stage(&*host, &people).await?;
        // The revision of the campaign's state protects this record too.
        let body = serde_json::Map::new();
        let change = put_record(held_key(&run), Expected::Any, &body, objects);
        changes.records.push(change);
        self.commit(run, changes).await
    }
}

impl Engine {
    /// Admits or discards the held entries of a campaign. Without any, it changes nothing.
    ///
    /// # Errors
    /// `Conflict` if more than `people_max` people are held, or on admitting to a paused campaign.
    #[tagma_macros::boxed]
    pub async fn decide_held_entries(
        &self,
        name: &str,
        admit: bool,
        people_max: Option<u64>,
    ) -> Result<CampaignInfo> {
        for attempt in 1.. {
            let changes = self.stage_decision(name, admit, people_max)?;
            if self.attempt_control(name, changes, attempt).await? {
                break;
            }
        }
        self.campaign(name)
    }

    fn stage_decision(
        &self,
        name: &str,
        admit: bool,
        people_max: Option<u64>,
    ) -> Result<Vec<RecordChange>> {
        let Some((mut run, record)) = Run::read(&*self.host, name)? else {
            return Ok(Vec::new());
        };
        let Some(wave) = run.waves.held.as_mut().filter(|wave| !wave.is_admitted) else {
            return Ok(Vec::new());
        };
        if let Some(checked) = people_max.filter(|&checked| wave.people > checked) {
            return Err(Error::conflict(message!(
                "held_count_changed",
                "campaign `{name}` holds {people} people, not {checked}: check them again",
                name,
                people = wave.people,
                checked
            )));
        }
        let mut changes = Vec::new();
        if !admit {
            run.waves.held = None;
            changes.push(delete_record(held_key(&run), Expected::Any));
        } else if run.state == CampaignState::Running {
            wave.is_admitted = true;
        } else {
            return Err(Error::conflict(message!(
                "admit_while_paused",
                "campaign `{name}` is paused: resume it, then admit the held entries",
                name
            )));
        }
        let (expected, objects) = (unchanged(Some(&record)), record.objects.into_iter());
        changes.push(put_record(run_key(name), expected, &run, objects.collect()));
        Ok(changes)
    }
}
