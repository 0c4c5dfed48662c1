//! When due tags are refreshed: not during a load, and at a bounded rate under a stream.
//!
//! What is due follows from the catalog. [`RefreshPlanner`] keeps only timers, which a new leader
//! starts again.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use tagma_core::{
    LogIndex,
    backoff::Backoff,
    catalog::{Catalog, FailureReason, JobId, RunEnd},
    schema::Name,
};

use crate::{
    freshness::{Freshness, TagStatus, last_edit},
    refresh_graph::{RefreshGraph, RefreshRole},
};

const SECOND: i64 = 1_000_000;
const MINUTE: i64 = 60 * SECOND;
const HOUR: i64 = 60 * MINUTE;

/// A refresh starts when its inputs have not changed for this long…
const QUIET: i64 = 3 * SECOND / 2;
/// …or this long without `refresh: on_load`, so that a pipeline can start its own run…
const IMPLICIT_QUIET: i64 = 10 * SECOND;
/// …or when it has waited this long for that.
const QUIET_WAIT_MAX: i64 = 30 * SECOND;

/// An unfinished load without a write for this long counts as abandoned.
const LOAD_IDLE: i64 = 2 * MINUTE;
/// The longest wait for loads, which can overlap without end.
const LOAD_WAIT_MAX: i64 = HOUR;

/// After this many runs within an hour, a stream refreshes a tag once per [`STREAM_INTERVAL`].
const STREAM_BURST: usize = 6;
const STREAM_INTERVAL: i64 = 5 * MINUTE;
/// After a refresh, those that a stream or frequent loads cause pause for this many times its
/// duration. They therefore run for at most a fifth of the time.
const STREAM_REST: i64 = 4;

/// The pauses after runs that ended without a result.
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(10), Duration::from_secs(600));

/// Which changes a reader waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Coverage {
    /// All rows that were there when it began, as a send or an export needs.
    AllRows,
    /// All but those of a steady stream, under which each message of a journey would start a run.
    LoadedRows,
    /// Only changes that have ended: not an unfinished load, or a steady stream.
    EndedChanges,
}

/// Decides which tags the leader refreshes next. Times are Unix microseconds.
#[derive(Debug, Default)]
pub struct RefreshPlanner {
    waits: BTreeMap<Name, Wait>,
    retries: BTreeMap<Name, Retry>,
    /// When each open refresh started, by its first tag.
    started: BTreeMap<Name, i64>,
    rest_until: i64,
    /// The time of the last call.
    last_call: i64,
}

#[derive(Debug, Clone, Copy)]
struct Wait {
    /// Since when the tag is due.
    since: i64,
    /// Since when no load delays it.
    unblocked: i64,
}

/// A tag whose last refresh ended without a version or a recorded failure.
#[derive(Debug, Clone, Copy)]
struct Retry {
    not_before: i64,
    failures: u32,
    /// Whether it runs alone, so that a broken tag does not block the others.
    is_alone: bool,
    /// An edit after this index ends the pause.
    index: LogIndex,
}

/// The state of file loads.
struct Loads<'a> {
    /// The tables that are being loaded.
    active: BTreeSet<&'a Name>,
    /// The last entry of a finished or undone load.
    last_change: LogIndex,
    /// Whether the merges of a load, an undo or a re-resolution are still being applied.
    is_repairing: bool,
}

impl Freshness<'_> {
    /// The evaluated tags to refresh for a reader that began at `since`; none if it need not wait.
    /// Under a stream of rows a tag is never current, so one attempt after `since` is enough.
    pub fn awaited(&self, since: i64, coverage: Coverage) -> Vec<Name> {
        let is_strict = coverage == Coverage::AllRows;
        let mut behind = Vec::from_iter(&self.tags);
        behind.retain(|(_, one)| one.is_due || (is_strict && (one.is_running || one.is_deferred)));
        if behind.is_empty() {
            return Vec::new();
        }
        let loads = Loads::new(self.catalog, self.now);
        let mut waits = false;
        for &(&tag, status) in &behind {
            let is_loading = loads.is_loading(&self.graph.nodes[tag].tables);
            if is_loading && coverage == Coverage::EndedChanges {
                return Vec::new();
            }
            let is_covered =
                (status.attempt).is_some_and(|run| (since..=self.now).contains(&run.as_of.0));
            let is_steady = !is_loading
                && loads.is_only_stream(status)
                && is_rate_limited(self.catalog, tag, self.now);
            waits |= !is_covered && (is_strict || !is_steady);
        }
        let names = behind.into_iter().filter(|_| waits);
        names.map(|(tag, _)| Name::clone(tag)).collect()
    }

    /// The due tags, and the deferred ones that are awaited or read by a due one, inputs first.
    fn wanted(&self, awaited: &BTreeSet<Name>) -> Vec<&Name> {
        let mut needed = BTreeSet::from_iter(awaited);
        let mut wanted = Vec::new();
        for &tag in self.order.iter().rev() {
            let status = &self.tags[tag];
            if status.is_due || (status.is_deferred && needed.contains(tag)) {
                needed.extend(&self.graph.nodes[tag].tags);
                wanted.push(tag);
            }
        }
        wanted.reverse();
        wanted
    }
}

impl RefreshPlanner {
    /// The tags to run together now; none if nothing is ready. The `awaited` tags have no delay and
    /// no rate limit, because a reader is waiting for them, but they rest like the others.
    pub fn next(
        &mut self,
        graph: &RefreshGraph,
        catalog: &Catalog,
        now: i64,
        awaited: &BTreeSet<Name>,
    ) -> Vec<Name> {
        self.follow_clock(now);
        let freshness = Freshness::new(graph, catalog, now, &mut graph.automatic());
        let due = freshness.wanted(awaited);
        let names: BTreeSet<&Name> = due.iter().copied().collect();
        let is_due = |tag: &Name| names.contains(tag);
        self.waits.retain(|tag, _| is_due(tag));
        self.retries
            .retain(|tag, retry| is_due(tag) && last_edit(catalog, tag) <= retry.index);
        if due.is_empty() {
            return Vec::new();
        }
        let loads = Loads::new(catalog, now);
        let (mut ready, mut delayed) = (BTreeSet::new(), BTreeSet::new());
        for tag in due {
            let (node, status) = (&graph.nodes[tag], &freshness.tags[tag]);
            let follows = node.tags.iter().any(|input| ready.contains(input));
            let is_urgent = follows || awaited.contains(tag);
            let quiet = match node.role {
                _ if is_urgent => 0,
                RefreshRole::Implicit => IMPLICIT_QUIET,
                _ => QUIET,
            };
            let is_loading = loads.is_loading(&node.tables) || loads.is_repairing;
            let quiet = (!is_loading).then_some(quiet);
            let is_settled = self.is_settled(catalog, tag, status, quiet, now);
            let is_stream = !is_urgent && loads.is_only_stream(status);
            let is_blocked = node.tags.iter().any(|input| {
                delayed.contains(input)
                    || freshness.tags.get(input).is_some_and(|one| one.is_running)
            });
            let retry = self.retries.get(tag);
            let is_alone = retry.is_some_and(|retry| retry.is_alone) || has_error(catalog, tag);
            if !is_settled
                || is_blocked
                || status.is_running
                || retry.is_some_and(|retry| now < retry.not_before)
                || (!follows && self.is_paced(catalog, tag, status, is_stream, now))
                || (is_alone && !ready.is_empty())
            {
                delayed.insert(tag);
                continue;
            }
            ready.insert(tag);
            if is_alone {
                break;
            }
        }
        if let Some(&first) = ready.first() {
            self.started.insert(Name::clone(first), now);
        }
        ready.into_iter().cloned().collect()
    }

    /// Records the end of the run of `tags`. `job` is `None` if the run could not be opened.
    pub fn ended(&mut self, catalog: &Catalog, tags: &[Name], job: Option<JobId>, now: i64) {
        self.follow_clock(now);
        let run = catalog.ended_runs.iter().find(|run| Some(run.job) == job);
        let end = run.map(|run| &run.end);
        let started = tags.first().and_then(|first| self.started.remove(first));
        // The hours of a cancelled runaway must not delay other tags.
        if let Some(started) = started.filter(|_| !matches!(end, Some(RunEnd::Cancelled))) {
            let rest = (now - started) * STREAM_REST;
            let longest = now + rest.max(STREAM_INTERVAL);
            self.rest_until = longest
                .min(self.rest_until.max(now) + rest)
                .max(self.rest_until);
        }
        for tag in tags {
            self.waits.remove(tag);
            let before = self.retries.remove(tag);
            let failure = catalog.failing_at(tag.as_str(), catalog.applied);
            let is_recorded = failure.is_some_and(|failure| Some(failure.job) == job);
            let failures = before.map_or(1, |retry| retry.failures.saturating_add(1));
            let (failures, is_alone) = match end {
                Some(RunEnd::Published { .. }) => continue,
                _ if is_recorded => continue,
                // One of them may be broken or a runaway, for which the others must not wait.
                Some(RunEnd::Failed(_) | RunEnd::Cancelled) if tags.len() > 1 => (0, true),
                Some(RunEnd::Cancelled) => (u32::MAX, true),
                _ => (failures, tags.len() == 1),
            };
            let pause = match failures {
                0 => 0,
                _ => BACKOFF.delay_micros(failures),
            };
            let retry = Retry {
                not_before: now + pause,
                failures,
                is_alone,
                index: catalog.applied,
            };
            self.retries.insert(tag.clone(), retry);
        }
    }

    /// The tags that pause after a refresh that was interrupted or cancelled.
    pub fn paused(&self, now: i64) -> BTreeSet<Name> {
        let paused = self.retries.iter().filter(|(_, one)| now < one.not_before);
        paused.map(|(tag, _)| tag.clone()).collect()
    }

    /// Drops the timers when the clock is set back, because they would last that much longer.
    fn follow_clock(&mut self, now: i64) {
        if now < self.last_call - MINUTE {
            *self = Self::default();
        }
        self.last_call = now;
    }

    /// Whether a tag must pause because a stream or frequent loads keep making it due.
    fn is_paced(
        &self,
        catalog: &Catalog,
        tag: &Name,
        status: &TagStatus,
        is_stream: bool,
        now: i64,
    ) -> bool {
        let is_resting = now < self.rest_until;
        if is_stream {
            return is_resting || is_rate_limited(catalog, tag, now);
        }
        is_resting
            && status.pending.definition.is_none()
            && recent_run_ages(catalog, tag, now).len() >= STREAM_BURST
    }

    /// Whether the tag's inputs have not changed for the time `quiet`, or it has waited long enough
    /// for that. `quiet` is `None` while a load delays it.
    fn is_settled(
        &mut self,
        catalog: &Catalog,
        tag: &Name,
        status: &TagStatus,
        quiet: Option<i64>,
        now: i64,
    ) -> bool {
        let wait = self.waits.entry(tag.clone()).or_insert(Wait {
            since: now,
            unblocked: now,
        });
        let Some(quiet) = quiet else {
            wait.unblocked = now;
            return now - wait.since >= LOAD_WAIT_MAX;
        };
        // A run for a past day is often followed by one for the next.
        let dated = status.attempt.filter(|_| status.pending.date);
        let last = status.pending.data.max(status.pending.definition);
        let last = last.or(dated.map(|run| run.index));
        let changed = last.and_then(|index| catalog.commit_time(index));
        let is_quiet = (quiet == 0 || changed.is_none_or(|time| now - time.0 >= quiet))
            && catalog.pending_merges.is_empty()
            && catalog.pending_unmerges.is_empty();
        is_quiet || now - wait.unblocked >= QUIET_WAIT_MAX
    }
}

impl<'a> Loads<'a> {
    fn new(catalog: &'a Catalog, now: i64) -> Self {
        let (mut active, mut last_change) = (BTreeSet::new(), LogIndex::ZERO);
        for producer in catalog.producers.values() {
            let Some(load) = &producer.load else {
                continue;
            };
            if let Some(undone) = load.undone {
                last_change = last_change.max(undone.settled.unwrap_or(undone.index));
            } else if load.finished {
                last_change = last_change.max(producer.last_index);
            } else if (catalog.commit_time(producer.last_index))
                .is_some_and(|time| now - time.0 < LOAD_IDLE)
            {
                active.insert(&load.table);
            }
        }
        let mut merges = catalog.pending_merges.values();
        let is_repairing = merges.any(|decided| *decided <= last_change)
            || !catalog.pending_undos.is_empty()
            || (catalog.reresolution).is_some_and(|one| one.finished.is_none());
        Self {
            active,
            last_change,
            is_repairing,
        }
    }

    fn is_loading(&self, tables: &BTreeSet<Name>) -> bool {
        tables.iter().any(|table| self.active.contains(table))
    }

    /// Whether a tag is due only for rows and merges that no finished load explains.
    fn is_only_stream(&self, status: &TagStatus) -> bool {
        let pending = &status.pending;
        let is_after_loads = status
            .attempt
            .is_some_and(|run| run.index >= self.last_change);
        is_after_loads && pending.definition.is_none() && !pending.input && !pending.date
    }
}

fn has_error(catalog: &Catalog, tag: &Name) -> bool {
    let failure = catalog.failing_at(tag.as_str(), catalog.applied);
    failure.is_some_and(|failure| matches!(failure.reason, FailureReason::Error(_)))
}

/// The ages of a tag's runs of the last hour.
fn recent_run_ages(catalog: &Catalog, tag: &Name, now: i64) -> Vec<i64> {
    let Some(state) = catalog.tags.get(tag) else {
        return Vec::new();
    };
    let versions = state.versions.iter().map(|version| version.as_of);
    let runs = versions.chain(state.failures.iter().map(|failure| failure.as_of));
    let ages = runs.map(|as_of| now - as_of.0);
    ages.filter(|age| (0..HOUR).contains(age)).collect()
}

fn is_rate_limited(catalog: &Catalog, tag: &Name, now: i64) -> bool {
    let ages = recent_run_ages(catalog, tag, now);
    ages.len() >= STREAM_BURST && ages.iter().any(|age| *age < STREAM_INTERVAL)
}
