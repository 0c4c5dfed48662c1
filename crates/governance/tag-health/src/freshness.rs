//! Which tags are stale, and which of them are due for an automatic refresh.
//!
//! Everything follows from the catalog, so every coordinator and every new leader agrees.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    AsOf, LogIndex,
    catalog::{Catalog, Published},
    schema::{Name, TagDefinition},
    time::{Zone, local_date, zone},
};

use crate::{
    refresh_graph::{RefreshGraph, RefreshRole, TagNode},
    same_computation,
};

/// Why a tag's values are not current.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum StaleCause {
    /// It has never run, or it or a segment, list or event that it reads has changed.
    Definition,
    /// Rows or people have changed.
    Data,
    /// A tag that it reads has newer values or is stale.
    Input,
    /// It depends on the date, and last ran on an earlier day.
    Date,
    /// Nothing has changed, but a run is in progress.
    Run,
}

impl StaleCause {
    /// Its name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The state of a tag whose values are not current.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Staleness {
    /// Why they are not.
    pub cause: StaleCause,
    /// Whether a run is in progress or will start automatically.
    pub is_refreshing: bool,
}

/// What has changed since one run of a tag.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Changes {
    /// The last entry that changed its definition, or a segment, list or event that it reads.
    pub(crate) definition: Option<LogIndex>,
    /// The last entry that changed its rows or people.
    pub(crate) data: Option<LogIndex>,
    /// Whether a tag that it reads has newer values.
    pub(crate) input: bool,
    /// Whether such a tag is refreshed automatically.
    refreshed_input: bool,
    pub(crate) date: bool,
    /// Whether one of its events or metrics has been redefined.
    events: bool,
}

/// A run of a tag, with or without published values.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Attempt {
    /// The index that it read.
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
}

#[derive(Debug, Clone, Default)]
pub(crate) struct TagStatus {
    cause: Option<StaleCause>,
    /// The last run. After a failure or a rollback, only later changes make the tag due.
    pub(crate) attempt: Option<Attempt>,
    /// The changes since `attempt`.
    pub(crate) pending: Changes,
    pub(crate) is_due: bool,
    /// Whether it has been stale since before the upgrade, and runs only when something needs it.
    pub(crate) is_deferred: bool,
    pub(crate) is_running: bool,
}

/// The state of some tags, and of all tags that they read, at one moment.
pub struct Freshness<'a> {
    pub(crate) graph: &'a RefreshGraph,
    pub(crate) catalog: &'a Catalog,
    pub(crate) now: i64,
    running: BTreeSet<&'a Name>,
    pub(crate) tags: BTreeMap<&'a Name, TagStatus>,
    /// Every tag comes after those that it reads.
    pub(crate) order: Vec<&'a Name>,
}

impl<'a> Freshness<'a> {
    /// Evaluates `tags` in a whole catalog at `now`, in Unix microseconds.
    pub fn new(
        graph: &'a RefreshGraph,
        catalog: &'a Catalog,
        now: i64,
        tags: &mut dyn Iterator<Item = &Name>,
    ) -> Self {
        let running = catalog.running_tags();
        let mut freshness = Self {
            graph,
            catalog,
            now,
            running: running.map(|tag| &tag.name).collect(),
            tags: BTreeMap::new(),
            order: Vec::new(),
        };
        for tag in tags {
            freshness.visit(tag);
        }
        freshness
    }

    /// Why an evaluated tag is not current, if it is not.
    pub fn staleness(&self, tag: &Name) -> Option<Staleness> {
        let status = self.tags.get(tag)?;
        let is_refreshing = status.is_due || status.is_running;
        let cause = status.cause.or(is_refreshing.then_some(StaleCause::Run))?;
        Some(Staleness {
            cause,
            is_refreshing,
        })
    }

    fn visit(&mut self, name: &Name) {
        let (graph, catalog) = (self.graph, self.catalog);
        let Some((name, node)) = graph.nodes.get_key_value(name) else {
            return;
        };
        let definition = catalog.tag_at(name.as_str(), catalog.applied);
        let Some(definition) = definition.filter(|_| !self.tags.contains_key(name)) else {
            return;
        };
        // In a cycle, the tag counts as current for the tags that it reads.
        self.tags.insert(name, TagStatus::default());
        for input in &node.tags {
            self.visit(input);
        }
        let status = self.status(definition, node);
        self.tags.insert(name, status);
        self.order.push(name);
    }

    fn status(&self, tag: &TagDefinition, node: &TagNode) -> TagStatus {
        let (catalog, name) = (self.catalog, tag.name.as_str());
        let version = catalog.version_at(name, catalog.applied);
        let inputs = || node.tags.iter().filter_map(|input| self.tags.get(input));
        let (attempt, pending) = self.pending(tag, node, version);
        let has_due_input = inputs().any(|input| input.is_due);
        // Values from a tag that has never run would be wrong, and not merely old.
        let lacks_input = attempt.is_none() && inputs().any(TagStatus::is_idle_without_run);
        let is_due = match node.role {
            _ if node.follows_events && pending.events => true,
            RefreshRole::None => false,
            RefreshRole::Leads => has_due_input || pending.cause().is_some(),
            RefreshRole::Implicit if lacks_input => false,
            RefreshRole::Implicit => has_due_input || self.is_changed(tag, node, attempt, &pending),
            RefreshRole::Follows => version.is_some() && (has_due_input || pending.refreshed_input),
        };
        let is_behind = pending.cause().is_some() || inputs().any(|input| input.is_deferred);
        let is_implicit = node.role == RefreshRole::Implicit;
        let cause = match version {
            None => is_due.then_some(StaleCause::Definition),
            Some(version) => {
                let run = Attempt {
                    index: version.source_index,
                    as_of: version.as_of,
                };
                let is_redefined = !same_computation(&version.definition, tag);
                let own = self.changes(tag, node, run, is_redefined).cause();
                let has_stale_input = inputs().any(|input| input.cause.is_some());
                own.or(has_stale_input.then_some(StaleCause::Input))
            }
        };
        TagStatus {
            cause,
            attempt,
            pending,
            is_due,
            is_deferred: is_implicit && is_behind && !is_due && !lacks_input,
            is_running: self.running.contains(&tag.name),
        }
    }

    /// Whether one of the `pending` changes has come after the upgrade, if there was one.
    fn is_changed(
        &self,
        tag: &TagDefinition,
        node: &TagNode,
        attempt: Option<Attempt>,
        pending: &Changes,
    ) -> bool {
        let upgrade = self.catalog.input_changes.upgrade.as_ref();
        let Some(upgrade) = upgrade.filter(|one| attempt.is_none_or(|run| run.index < one.index))
        else {
            return pending.cause().is_some();
        };
        let start = Attempt {
            index: upgrade.index,
            as_of: upgrade.time,
        };
        let is_redefined = pending.definition > Some(upgrade.index);
        let later = self.changes(tag, node, start, is_redefined);
        pending.cause().is_some() && later.cause().is_some()
    }

    /// The last attempt, and what has changed since.
    fn pending(
        &self,
        tag: &TagDefinition,
        node: &TagNode,
        version: Option<&Published>,
    ) -> (Option<Attempt>, Changes) {
        let (catalog, defined) = (self.catalog, last_edit(self.catalog, &tag.name));
        let failure = catalog.failing_at(tag.name.as_str(), catalog.applied);
        let (index, as_of, is_redefined) = match (failure, version) {
            // Any edit may correct a failure, also one of the tag's tests.
            (Some(failure), _) => (
                LogIndex(failure.job.0),
                failure.as_of,
                defined.0 > failure.job.0,
            ),
            (None, Some(version)) if version.rolled_back_to.is_some() => (
                version.index,
                catalog.commit_time(version.index).unwrap_or(version.as_of),
                defined > version.index && !same_computation(&version.definition, tag),
            ),
            (None, Some(version)) => (
                version.source_index,
                version.as_of,
                !same_computation(&version.definition, tag),
            ),
            (None, None) => {
                let changes = Changes {
                    definition: Some(defined),
                    ..Changes::default()
                };
                return (None, changes);
            }
        };
        let attempt = Attempt { index, as_of };
        let changes = self.changes(tag, node, attempt, is_redefined);
        (Some(attempt), changes)
    }

    fn changes(
        &self,
        tag: &TagDefinition,
        node: &TagNode,
        run: Attempt,
        is_redefined: bool,
    ) -> Changes {
        let (catalog, since) = (self.catalog, run.index);
        let segments = node.segments.iter().filter_map(|name| {
            let history = catalog.segments.get(name)?;
            let meaning = |index| history.at(index).map(|one| (&one.expr, &one.timezone));
            let last = history.iter().next_back()?.0;
            (last > since && meaning(since) != meaning(last)).then_some(last)
        });
        let lists = node.lists.iter().filter_map(|name| {
            let last = catalog.lists.get(name)?.iter().next_back()?.0;
            (last > since).then_some(last)
        });
        let events = self.graph.event_change(catalog, &tag.name, since);
        let own = is_redefined.then(|| last_edit(catalog, &tag.name));
        let mut data = catalog.input_changes.last_of_rows(&node.tables);
        if node.reads_population {
            data = data.max(catalog.input_changes.last_of_people());
        }
        let newer = || node.tags.iter().filter(|tag| self.is_newer(tag, since));
        // A run for a past day has omitted later rows, and later versions of its inputs.
        let version = |tag: &Name| catalog.version_at(tag.as_str(), catalog.applied);
        let past = version(&tag.name).and_then(|one| one.past_day);
        let is_past = past.is_some_and(|past| {
            let mut inputs = node.tags.iter().filter_map(version);
            node.reads_time(catalog) || inputs.any(|input| input.as_of >= past.day.end)
        });
        let day = match node.role {
            RefreshRole::Leads => Some(run.as_of),
            RefreshRole::Implicit if is_past => Some(run.as_of),
            // A version from before the upgrade has no day, and stays for the day of its run.
            RefreshRole::Implicit => catalog.commit_time(since).max(Some(run.as_of)),
            RefreshRole::None | RefreshRole::Follows => None,
        };
        let is_dated = node.reads_clock || is_past;
        Changes {
            definition: segments.chain(lists).chain(own).chain(events).max(),
            events: events.is_some(),
            data: (data > since).then_some(data),
            input: newer().next().is_some(),
            refreshed_input: newer().any(|input| self.graph.is_automatic(input)),
            date: is_dated && day.is_some_and(|day| self.is_earlier_day(tag, day)),
        }
    }

    /// Whether a tag has other values than the run at `since` read.
    fn is_newer(&self, tag: &Name, since: LogIndex) -> bool {
        let version = self.catalog.version_at(tag.as_str(), self.catalog.applied);
        version.is_some_and(|version| {
            let computed = version.computed_by().0;
            let is_skipped = version.reused.is_some() && version.rolled_back_to.is_none();
            version.index > since && computed != since.0 && !(is_skipped && computed < since.0)
        })
    }

    fn is_earlier_day(&self, tag: &TagDefinition, as_of: AsOf) -> bool {
        let cluster = self.catalog.cluster.as_ref().map(|cluster| &cluster.zone);
        let name = tag.timezone.as_ref().or(cluster);
        let zone = name.and_then(|name| zone(name).ok()).unwrap_or(Zone::UTC);
        local_date(as_of.0, zone).ok() < local_date(self.now, zone).ok()
    }
}

/// The last entry that changed a tag's definition.
pub(crate) fn last_edit(catalog: &Catalog, tag: &Name) -> LogIndex {
    let state = catalog.tags.get(tag);
    let last = state.and_then(|state| state.definitions.iter().next_back());
    last.map_or(LogIndex::ZERO, |(index, _)| index)
}

impl TagStatus {
    fn is_idle_without_run(&self) -> bool {
        self.attempt.is_none() && !self.is_due && !self.is_deferred
    }
}

impl Changes {
    fn cause(&self) -> Option<StaleCause> {
        let causes = [
            (self.definition.is_some(), StaleCause::Definition),
            (self.data.is_some(), StaleCause::Data),
            (self.input, StaleCause::Input),
            (self.date, StaleCause::Date),
        ];
        let mut causes = causes.into_iter();
        causes.find_map(|(holds, cause)| holds.then_some(cause))
    }
}
