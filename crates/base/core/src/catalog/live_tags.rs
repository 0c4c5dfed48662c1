//! Live tags in the catalog: which tag versions a query reads, and when the leader must run a tag.
//!
//! A live tag's clock advances only by an entry that publishes a version of the tag, so its `now()`
//! at any index is recorded in the log.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::state::{Catalog, Published};
use crate::{
    id::{AsOf, LogIndex},
    job::EARLIER_VERSION_PREFIX,
    live::{InputVersion, VersionKey},
    schedule::agenda,
    schema::{Name, TagDefinition, TagKind},
    segment::{Expr, references},
};

/// What the values of a live tag's version depend on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiveDependencies {
    /// The tags that it reads directly, with the kinds that they had when it was computed.
    pub tags: BTreeMap<Name, TagKind>,
    /// The tables that it reads directly.
    pub tables: BTreeSet<Name>,
    /// Its clock; `None` if the tag does not depend on the current time.
    pub clock: Option<LiveClock>,
}

/// The clock of a live tag's version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LiveClock {
    /// The value of `now()` in that version.
    pub now: AsOf,
    /// When the leader runs the tag again.
    pub next_tick: AsOf,
}

type Inputs = BTreeMap<Name, InputVersion>;

impl Catalog {
    /// The key by which workers read [`Self::version_at`]; empty if there is none.
    pub fn newest_key(&self, tag: &str, index: LogIndex) -> String {
        let version = self.version_at(tag, index);
        version.map_or_else(String::new, |version| self.key_of(version, index))
    }

    /// The text of the [`VersionKey`] by which workers read a version at `index`.
    pub(super) fn key_of(&self, version: &Published, index: LogIndex) -> String {
        let manifest = version.manifest.key.clone();
        let newest = self.newest_version(version.definition.name.as_str(), index);
        if newest.is_none_or(|newest| newest.version != version.version) {
            return format!("{EARLIER_VERSION_PREFIX}{manifest}");
        }
        match self.live_inputs(version, index) {
            Some(inputs) if !inputs.is_empty() => VersionKey { manifest, inputs }.to_string(),
            _ => manifest,
        }
    }

    /// The tag versions that `version` reads at `index`, directly or through live tags. `None` if
    /// it cannot be updated: an input is deleted or has another kind, or the inputs form a cycle.
    fn live_inputs(&self, version: &Published, index: LogIndex) -> Option<Inputs> {
        let mut inputs = Inputs::new();
        self.add_live_inputs(version, index, &mut Vec::new(), &mut inputs)?;
        Some(inputs)
    }

    fn add_live_inputs<'a>(
        &'a self,
        reader: &'a Published,
        index: LogIndex,
        path: &mut Vec<&'a Name>,
        inputs: &mut Inputs,
    ) -> Option<()> {
        for (name, kind) in reader.live.iter().flat_map(|live| &live.tags) {
            if self.kind_at(name, index) != Some(*kind) || path.contains(&name) {
                return None;
            }
            if inputs.contains_key(name) {
                continue;
            }
            inputs.insert(name.clone(), self.input_version(name, index));
            if let Some(version) = self.newest_version(name.as_str(), index) {
                path.push(name);
                self.add_live_inputs(version, index, path, inputs)?;
                path.pop();
            }
        }
        Some(())
    }

    /// The kind of a tag's values at `index`; `None` if there is no such tag.
    fn kind_at(&self, name: &Name, index: LogIndex) -> Option<TagKind> {
        let defined = self.tag_at(name.as_str(), index)?;
        let version = self.newest_version(name.as_str(), index);
        Some(version.map_or(defined, |one| &one.definition).kind)
    }

    /// A tag's newest version at `index`. Consecutive versions with one manifest count as one.
    fn input_version(&self, name: &Name, index: LogIndex) -> InputVersion {
        let tag = self.tags.get(name).into_iter();
        let mut versions = tag.flat_map(|tag| tag.versions_at(index).rev());
        let Some(newest) = versions.next() else {
            return InputVersion::default();
        };
        let same = versions.take_while(|older| older.manifest.key == newest.manifest.key);
        InputVersion {
            manifest: newest.manifest.key.clone(),
            since: same.last().unwrap_or(newest).index,
        }
    }

    /// [`TagDefinition::all_conditions`] with the saved segments at `index`.
    pub fn all_conditions(&self, tag: &TagDefinition, index: LogIndex) -> Vec<Expr> {
        tag.all_conditions(&|name| Some(self.segment_at(name.as_str(), index)?.expr.clone()))
    }

    /// The live tags that need a run at `now`, in UTC microseconds. Tags that are running, or that
    /// their schedule is about to run, are omitted.
    pub fn due_live_tags(&self, now: i64) -> BTreeSet<Name> {
        let mut due: BTreeSet<Name> = (self.live_tags())
            .filter(|tag| self.needs_run(tag, AsOf(now)))
            .map(|tag| tag.name.clone())
            .collect();
        if !due.is_empty() {
            let busy = self.busy_tags(now);
            due.retain(|name| !busy.contains(name));
        }
        due
    }

    /// `tags` and the live tags that read them, directly or not, and so would be due after their
    /// run. Readers that are excluded, running, about to run or rolled back are not added.
    pub fn with_live_readers(
        &self,
        mut tags: BTreeSet<Name>,
        now: i64,
        is_excluded: &dyn Fn(&TagDefinition) -> bool,
    ) -> BTreeSet<Name> {
        let busy = self.busy_tags(now);
        let free = self.live_tags();
        let free = free.filter(|tag| !busy.contains(&tag.name) && !is_excluded(tag));
        let versions = free.filter_map(|tag| self.version_at(tag.name.as_str(), self.applied));
        let versions = Vec::from_iter(versions.filter(|one| !self.is_kept_rollback(one)));
        loop {
            let reads = |version: &&&Published| {
                let mut inputs = version.live.iter().flat_map(|live| live.tags.keys());
                !tags.contains(&version.definition.name) && inputs.any(|name| tags.contains(name))
            };
            let readers = versions.iter().filter(reads);
            let readers = Vec::from_iter(readers.map(|one| one.definition.name.clone()));
            if readers.is_empty() {
                return tags;
            }
            tags.extend(readers);
        }
    }

    fn live_tags(&self) -> impl Iterator<Item = &TagDefinition> {
        let tags = self.tags.values();
        tags.filter_map(|tag| tag.definitions.current().filter(|tag| tag.live))
    }

    fn busy_tags(&self, now: i64) -> BTreeSet<Name> {
        let running = self.running_tags();
        let scheduled = agenda(self, now).into_iter().flat_map(|run| run.tags);
        let running = running.map(|tag| tag.name.clone());
        running.chain(scheduled.map(|tag| tag.name)).collect()
    }

    fn needs_run(&self, tag: &TagDefinition, now: AsOf) -> bool {
        let Some(version) = self.version_at(tag.name.as_str(), self.applied) else {
            return true;
        };
        let mut direct = version.live.iter().flat_map(|live| &live.tags);
        if direct.any(|(name, kind)| self.kind_at(name, self.applied) != Some(*kind)) {
            return true;
        }
        let clock = version.live.as_ref().and_then(|live| live.clock);
        if self.is_kept_rollback(version) {
            // A rollback has its original run's clock, so if it has one, it expires at midnight.
            let zone = self.zone_at(self.applied);
            let rolled_back = self.commit_time(version.index);
            let end = rolled_back.and_then(|at| tag.next_midnight(at, zone).ok());
            return clock.is_some() && end.is_none_or(|end| end.0 <= now.0);
        }
        let (run, start) = (&version.definition, version.source_index);
        let is_same = run.live
            && (run.kind, run.executed_sql(), &run.rules, &run.timezone)
                == (tag.kind, tag.executed_sql(), &tag.rules, &tag.timezone)
            && (clock.is_none() || run.schedule == tag.schedule);
        // If an input cannot be updated, that input is due first.
        let inputs = self.live_inputs(version, self.applied).unwrap_or_default();
        let is_newer =
            |one: &InputVersion| one.since > start && one.manifest != version.manifest.key;
        !is_same
            || start < self.floor
            || clock.is_some_and(|clock| clock.next_tick.0 <= now.0)
            || clock.is_some_and(|clock| self.is_from_wrong_clock(clock.next_tick.0, now.0))
            || inputs.values().any(is_newer)
            || (start < self.last_definition_or_match() && self.reads_redefined(version))
    }

    /// Whether this version is a rollback, and the tag has not been redefined since.
    fn is_kept_rollback(&self, version: &Published) -> bool {
        let tag = self.tags.get(&version.definition.name);
        let declared = tag.and_then(|tag| tag.definitions.iter().next_back());
        version.rolled_back_to.is_some() && declared.is_none_or(|(from, _)| from <= version.index)
    }

    /// The entry that last changed a business event, if its sources were different at `since`.
    pub fn event_redefined_after(&self, name: &Name, since: LogIndex) -> Option<LogIndex> {
        let history = self.business_events.get(name)?;
        let meaning = |index| history.at(index).map(|event| &event.sources);
        let last = history.iter().next_back()?.0;
        (last > since && meaning(since) != meaning(last)).then_some(last)
    }

    /// As [`Self::event_redefined_after`], for a change of a metric's computation.
    pub fn metric_redefined_after(&self, name: &Name, since: LogIndex) -> Option<LogIndex> {
        let history = self.metrics.get(name)?;
        let meaning = |index| history.at(index).map(|metric| &metric.definition);
        let last = history.iter().next_back()?.0;
        (last > since && meaning(since) != meaning(last)).then_some(last)
    }

    /// Whether a business event or metric that `expr` reads was redefined after `since`. Metrics
    /// can read each other, so an expression with any metric depends on all of them.
    fn reads_redefined_event(&self, expr: &Expr, since: LogIndex) -> bool {
        let mut tables = expr.tables().into_iter();
        let mut metrics = self.metrics.keys();
        tables.any(|name| self.event_redefined_after(name, since).is_some())
            || (!expr.metrics().is_empty()
                && metrics.any(|name| self.metric_redefined_after(name, since).is_some()))
    }

    /// Whether a saved segment, business event, metric or column type that a live tag's version
    /// reads has changed since its run.
    fn reads_redefined(&self, version: &Published) -> bool {
        let (then, now) = (version.source_index, self.applied);
        let conditions = self.all_conditions(&version.definition, then);
        if conditions
            .iter()
            .any(|expr| self.reads_redefined_event(expr, then))
        {
            return true;
        }
        let meaning = |name: &Name, index| {
            let saved = self.segment_at(name.as_str(), index)?;
            Some((&saved.expr, &saved.timezone))
        };
        let mut open = Vec::from_iter(version.definition.conditions().flat_map(references));
        let mut seen = BTreeSet::new();
        while let Some(name) = open.pop() {
            let old = meaning(name, then);
            if old != meaning(name, now) {
                return true;
            }
            if seen.insert(name) {
                open.extend(old.into_iter().flat_map(|(expr, _)| references(expr)));
            }
        }
        let mut tables = version.live.iter().flat_map(|live| &live.tables);
        tables.any(|name| {
            let both = [then, now].map(|index| self.table_at(name.as_str(), index));
            let [Some(old), Some(new)] = both else {
                return false;
            };
            old.columns.iter().any(|column| {
                let current = new.column(column.name.as_str());
                current.is_none_or(|current| current.column_type != column.column_type)
            })
        })
    }
}
