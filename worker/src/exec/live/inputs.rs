//! The live tags of a request and those that they read, in dependency order, with every stored
//! section that their updates need.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::FutureExt;
use futures::future::BoxFuture;
use tagma_core::live::{InputVersion, VersionKey};
use tagma_core::schema::{Name, OnMissing, TableSchema};
use tagma_core::{LogIndex, Ordinal};
use tagma_engine::section::{SectionBuilder, TagSection};

use super::changes::last_expiry;
use crate::exec::run_tags::parse;
use crate::exec::snapshot::Snapshot;
use crate::exec::{Error, Result};
use crate::tags::{LastRead, LiveKey, LiveState, LiveTag, Tags};

/// Where the values of a tag come from.
#[derive(Clone)]
pub(super) enum Input {
    /// The result of the [`Step`] at this position in the schedule.
    Live(usize),
    /// A section as it was published; `None`: there is none.
    Stored(Option<Arc<TagSection>>),
}

impl Input {
    /// The section, given the results of the steps.
    pub(super) fn section(&self, values: &[Option<Arc<TagSection>>]) -> Option<Arc<TagSection>> {
        match self {
            Self::Live(step) => values[*step].clone(),
            Self::Stored(section) => section.clone(),
        }
    }
}

/// The update of one live tag.
pub(super) struct Step {
    pub(super) tag: Arc<LiveTag>,
    pub(super) inputs: BTreeMap<Name, Input>,
    /// The stored tables that it reads: itself, through derived tables or through live inputs.
    pub(super) tables: Vec<Arc<TableSchema>>,
    /// Whether the tag or one of its live inputs may have a value for a person without rows.
    pub(super) reads_people: bool,
    /// Whether it or a live input may order the rows of different tables by their arrival.
    pub(super) interleaves_tables: bool,
    /// Whether its published values were computed from the input versions that it has now.
    is_base_valid: bool,
    /// Its values, if they are already known at the index.
    pub(super) current: Option<Arc<TagSection>>,
    /// The state to update from; `None` if none is in memory and the published values cannot be
    /// used, so that the tag is computed from scratch.
    pub(super) start: Option<LiveState>,
    /// Whether the update brings the tag into memory, where it has no state yet.
    pub(super) is_loaded: bool,
    /// With `on_missing: keep_last`, the published values, which people without a new value keep.
    pub(super) fallback: Option<Arc<TagSection>>,
}

impl Step {
    /// Whether both are updated from the same index, and have a table of people in common.
    fn shares_changes(&self, other: &Self) -> bool {
        let (Some(start), Some(other_start)) = (&self.start, &other.start) else {
            return false;
        };
        let mut own = self.tables.iter().filter(|table| table.kind.is_of_people());
        start.index == other_start.index
            && own.any(|table| other.tables.iter().any(|one| one.name == table.name))
    }
}

type Versions = BTreeMap<Name, InputVersion>;

/// Collects the updates of live tags ([`Step`]s) for one snapshot, in dependency order.
pub(super) struct Schedule<'a> {
    tags: &'a Tags,
    snapshot: &'a Snapshot,
    /// If set, the only people to compute, ascending. The tags are then neither loaded into memory
    /// nor kept there.
    pub(super) only: Option<Vec<Ordinal>>,
    /// The updates. Each comes after those of the tags that it reads.
    pub(super) steps: Vec<Step>,
}

/// The search through the inputs of one requested tag.
struct Search {
    versions: Versions,
    read: LastRead,
    /// Each input with its own transitive inputs; `None` while it is being resolved.
    found: BTreeMap<Name, Option<(Input, Versions)>>,
}

impl<'a> Schedule<'a> {
    pub(super) fn new(tags: &'a Tags, snapshot: &'a Snapshot) -> Self {
        Self {
            tags,
            snapshot,
            only: None,
            steps: Vec::new(),
        }
    }

    /// The size of the published sections that the steps bring into memory.
    pub(super) fn loaded_bytes(&self) -> usize {
        let loaded = self.steps.iter().filter(|step| step.is_loaded);
        let starts = loaded.filter_map(|step| step.start.as_ref());
        starts.map(|start| start.values.stored_bytes()).sum()
    }

    /// Adds a tag by the text of its [`VersionKey`], and records `read` on it and its live inputs.
    pub(super) async fn add(&mut self, tag: &Name, version: &str, read: LastRead) -> Result<Input> {
        let VersionKey { manifest, inputs } = VersionKey::parse(version);
        let mut search = Search {
            versions: inputs,
            read,
            found: BTreeMap::new(),
        };
        Ok(self.resolve(tag, &manifest, &mut search).await?.0)
    }

    /// Adds the tags that other requests need at the same index, if they share changes with a
    /// step that is already there. Their people are then found and read only once.
    pub(super) async fn add_requested(&mut self) {
        let snapshot = self.snapshot;
        let own_steps = self.steps.len();
        for live in self.tags.live().in_use(snapshot.shard) {
            let read = live.last_read();
            if !read.is_scan_at(snapshot.index)
                || live.at(snapshot.index, last_expiry(snapshot)).is_some()
            {
                continue;
            }
            let before = self.steps.len();
            // An error is ignored here, because the request for that tag reports it.
            let added = self.add(&live.key.tag, &live.key.version, read).await;
            let own = &self.steps[..own_steps];
            let fits = |new: &Step| {
                new.current.is_some() || own.iter().any(|step| step.shares_changes(new))
            };
            if added.is_err() || !self.steps[before..].iter().all(fits) {
                self.steps.truncate(before);
            }
        }
    }

    /// Finds the source of a tag version's values, adding steps if it is live. Also returns the
    /// versions of its transitive inputs.
    fn resolve<'s>(
        &'s mut self,
        tag: &'s Name,
        manifest: &'s str,
        search: &'s mut Search,
    ) -> BoxFuture<'s, Result<(Input, Versions)>> {
        async move {
            match search.found.get(tag) {
                Some(Some(found)) => return Ok(found.clone()),
                Some(None) => return Err(Error::Request("live tags must not form a cycle")),
                None => search.found.insert(tag.clone(), None),
            };
            let found = self.resolve_new(tag, manifest, search).await?;
            search.found.insert(tag.clone(), Some(found.clone()));
            Ok(found)
        }
        .boxed()
    }

    async fn resolve_new(
        &mut self,
        tag: &Name,
        manifest: &str,
        search: &mut Search,
    ) -> Result<(Input, Versions)> {
        let (tags, shard) = (self.tags, self.snapshot.shard);
        if manifest.is_empty() {
            return Ok((Input::Stored(None), Versions::new()));
        }
        let names = tags.live_inputs(manifest, tag, self.snapshot.index).await?;
        let version = |name: Name| Some((name.clone(), search.versions.get(&name)?.clone()));
        let direct: Option<Versions> = names.and_then(|all| all.into_iter().map(version).collect());
        let Some(direct) = direct else {
            let section = tags.section(manifest, tag, shard).await?;
            return Ok((Input::Stored(section), Versions::new()));
        };
        let mut inputs = BTreeMap::new();
        let mut version = VersionKey {
            manifest: manifest.to_owned(),
            inputs: direct.clone(),
        };
        // `newest` is the latest publication among the inputs that this tag's run did not compute.
        // It includes their transitive inputs, even those of this run, because the run read a live
        // input from another run with the earlier versions of that one's inputs.
        let (mut newest, mut are_bases_valid) = (LogIndex::ZERO, true);
        for (name, own) in &direct {
            let (input, transitive) = self.resolve(name, &own.manifest, search).await?;
            if own.manifest != manifest {
                let read = transitive.values().map(|one| one.since);
                newest = read.fold(newest.max(own.since), LogIndex::max);
            } else if let Input::Live(step) = &input {
                are_bases_valid &= self.steps[*step].is_base_valid;
            }
            inputs.insert(name.clone(), input);
            version.inputs.extend(transitive);
        }
        let key = LiveKey {
            version: version.to_string(),
            tag: tag.clone(),
            shard,
        };
        let live = match tags.live().get(&key, search.read) {
            Some(live) => live,
            None => {
                let recipe = tags.recipe(manifest, tag).await?;
                tags.live().insert(key, recipe, search.read)
            }
        };
        let is_same = |step: &Step| Arc::ptr_eq(&step.tag, &live);
        if let Some(known) = self.steps.iter().position(is_same) {
            return Ok((Input::Live(known), version.inputs));
        }
        let is_base_valid = are_bases_valid && newest <= live.recipe.index;
        let step = self.step(live, inputs, &version, is_base_valid).await?;
        self.steps.push(step);
        Ok((Input::Live(self.steps.len() - 1), version.inputs))
    }

    async fn step(
        &self,
        tag: Arc<LiveTag>,
        inputs: BTreeMap<Name, Input>,
        version: &VersionKey,
        is_base_valid: bool,
    ) -> Result<Step> {
        let mut tables = stored_tables(&tag.tables);
        let mut reads_people = tag.reads_people;
        // SQL cannot read the arrival, but a funnel breaks ties by it.
        let of_people = tables.iter().filter(|table| table.kind.is_of_people());
        let mut interleaves_tables = tag.recipe.rules.is_some() && of_people.count() > 1;
        for input in inputs.values() {
            if let Input::Live(step) = input {
                reads_people |= self.steps[*step].reads_people;
                interleaves_tables |= self.steps[*step].interleaves_tables;
                tables.extend(self.steps[*step].tables.iter().cloned());
            }
        }
        tables.sort_by(|a, b| a.name.cmp(&b.name));
        tables.dedup_by(|a, b| a.name == b.name);
        let names = || tables.iter().map(|table| table.name.clone()).collect();
        tag.all_tables.get_or_init(names);
        let (index, run) = (self.snapshot.index, tag.recipe.index);
        let mut step = Step {
            current: tag.at(index, last_expiry(self.snapshot)),
            start: tag.nearest(index, self.snapshot.state.applied),
            is_loaded: false,
            fallback: None,
            tag,
            inputs,
            tables,
            reads_people,
            interleaves_tables,
            is_base_valid,
        };
        if step.current.is_some() {
            return Ok(step);
        }
        if step.tag.recipe.tag.on_missing == OnMissing::KeepLast {
            step.fallback = Some(self.published(&step.tag, version).await?);
        }
        if self.only.is_some() {
            return Ok(step);
        }
        step.is_loaded = step.start.is_none();
        let is_farther = |one: &LiveState| one.index.0.abs_diff(index.0) > run.0.abs_diff(index.0);
        if is_base_valid && step.start.as_ref().is_none_or(is_farther) {
            let values = self.published(&step.tag, version).await?;
            step.start = Some(LiveState {
                index: run,
                applied: run,
                ordinals: values.population(),
                values,
            });
        }
        Ok(step)
    }

    /// The values that the tag's run published; empty for a shard that had no people then.
    async fn published(&self, tag: &LiveTag, version: &VersionKey) -> Result<Arc<TagSection>> {
        let LiveKey { tag: name, .. } = &tag.key;
        let stored = self.tags.section(&version.manifest, name, tag.key.shard);
        stored.await?.map_or_else(|| empty_section(tag), Ok)
    }
}

/// The stored tables among `tables` and those that the derived ones read, each once.
fn stored_tables(tables: &[Arc<TableSchema>]) -> Vec<Arc<TableSchema>> {
    let mut stored = tables.to_vec();
    stored.retain(|table| table.derivation.is_none());
    for input in tables.iter().flat_map(|table| table.stored_tables()) {
        if stored.iter().all(|known| known.name != input.name) {
            stored.push(Arc::new(input.clone()));
        }
    }
    stored
}

/// A section of the tag in which no person has a value.
pub(super) fn empty_section(tag: &LiveTag) -> Result<Arc<TagSection>> {
    let empty = SectionBuilder::new(tag.recipe.tag.kind, 0).finish();
    Ok(Arc::new(parse(&tag.key.tag, empty.bytes)?))
}
