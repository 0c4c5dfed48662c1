//! A shard at an index, with the tag sections that a plan reads.

use std::sync::Arc;

use arrow::array::RecordBatch;
use futures::future::join_all;
use tagma_core::job::{EARLIER_VERSION_PREFIX, ShardPlan};
use tagma_core::live::VersionKey;
use tagma_core::schema::{Name, TableSchema};
use tagma_core::segment::{Plan, TagSlot};
use tagma_core::time::{self, TimeError, Zone};
use tagma_core::{ErrorKind, LogIndex, ShardId};
use tagma_engine::eval::{Program, RowLeaves, Sections, ShardView};
use tagma_engine::section::TagSection;
use tagma_sql::{TableAt, TableHistory};

use super::error::{Error, Result};
use super::live::{CachedSections, live_sections};
use crate::shard::ShardState;
use crate::tags::{Access, ReadKind, Tags};

/// The maximum number of tags whose sections a plan loads into the cache. With more, they are
/// memory-mapped: together they may not fit into memory, and they would evict the sections that
/// counts use.
const LOADED_TAGS_MAX: usize = 64;

/// Why a table cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum TableError {
    /// The worker does not know the table's time zone.
    #[error("unknown time zone")]
    Zone(#[from] TimeError),
    /// The table was deleted after the index that is read.
    #[error(
        "table `{table}` was deleted at index {at}: use a later index, and run the tags that read \
         it again"
    )]
    Deleted {
        /// The table.
        table: Name,
        /// The index of the deletion.
        at: LogIndex,
    },
}

impl TableError {
    /// The error's category, which determines how the caller should react.
    pub fn kind(&self) -> ErrorKind {
        ErrorKind::Invalid
    }
}

/// The tag version that a request names: a stored section, or a live tag that must be updated.
enum Version {
    Stored(Option<Arc<TagSection>>),
    Live,
}

/// One shard as of an index.
#[derive(Debug, Clone)]
pub struct Snapshot {
    /// The shard.
    pub shard: ShardId,
    /// A state that has applied the index.
    pub state: Arc<ShardState>,
    /// The index.
    pub index: LogIndex,
}

impl Snapshot {
    /// The sections of `slots`; `manifests[slot]` is empty for a tag that was never published.
    ///
    /// # Errors
    /// `Request` if the two slices differ in length; otherwise as [`Self::section`].
    pub async fn sections(
        &self,
        tags: &Tags,
        slots: &[TagSlot],
        manifests: &[String],
    ) -> Result<Sections> {
        self.sections_for(tags, slots, manifests, Access::Loaded, ReadKind::Scan)
            .await
    }

    /// Like [`Self::sections`]. `access` says how stored sections are opened, and `kind` which
    /// values of live tags are needed.
    ///
    /// # Errors
    /// As [`Self::sections`].
    pub(crate) async fn sections_for(
        &self,
        tags: &Tags,
        slots: &[TagSlot],
        manifests: &[String],
        access: Access,
        kind: ReadKind<'_>,
    ) -> Result<Sections> {
        if slots.len() != manifests.len() {
            return Err(Error::Request("each tag must have exactly one manifest"));
        }
        let read = manifests.iter().filter(|key| !key.is_empty()).count();
        let access = if read > LOADED_TAGS_MAX {
            Access::Mapped
        } else {
            access
        };
        let names = slots.iter().map(|slot| &slot.name);
        let mut sections = tags.cached(manifests.iter().zip(names), self.shard, access);
        let (mut cached, mut missing) = (CachedSections::new(self, tags, kind), Vec::new());
        for (slot, section) in sections.iter_mut().enumerate() {
            if section.is_none() && !manifests[slot].is_empty() {
                *section = cached.get(&slots[slot].name, &manifests[slot]);
                missing.extend(section.is_none().then_some(slot));
            }
        }
        let load = |slot: &usize| self.stored(tags, &slots[*slot].name, &manifests[*slot], access);
        let loading: Vec<_> = missing.iter().map(load).collect();
        let mut live = Vec::new();
        for (slot, version) in missing.into_iter().zip(join_all(loading).await) {
            match version? {
                Version::Stored(section) => sections[slot] = section,
                Version::Live => live.push(slot),
            }
        }
        if !live.is_empty() {
            // Live tags are updated together, so that they share the rows of the changed people.
            let named = |slot: &usize| (&slots[*slot].name, manifests[*slot].as_str());
            let wanted: Vec<_> = live.iter().map(named).collect();
            let updated = live_sections(self, tags, &wanted, kind).await?;
            for (slot, section) in live.into_iter().zip(updated) {
                sections[slot] = section;
            }
        }
        Ok(sections)
    }

    /// The section of one tag; `manifest` is empty for one that was never published. That of a live
    /// tag has its values at the index.
    ///
    /// # Errors
    /// `Tag` if the version cannot be read, `Live` or `RunTags` if a live tag cannot be computed.
    pub async fn section(
        &self,
        tags: &Tags,
        slot: &TagSlot,
        manifest: &str,
    ) -> Result<Option<Arc<TagSection>>> {
        let (slots, manifests) = (std::slice::from_ref(slot), [manifest.to_owned()]);
        let mut sections = self.sections(tags, slots, &manifests).await?;
        Ok(sections.pop().flatten())
    }

    async fn stored(&self, tags: &Tags, tag: &Name, key: &str, access: Access) -> Result<Version> {
        let earlier = key.strip_prefix(EARLIER_VERSION_PREFIX);
        let manifest = VersionKey::parse(earlier.unwrap_or(key)).manifest;
        let inputs = tags.live_inputs(&manifest, tag, self.index).await?;
        if earlier.is_none() && inputs.is_some() {
            return Ok(Version::Live);
        }
        let section = tags.section_for(&manifest, tag, self.shard, access);
        Ok(Version::Stored(section.await?))
    }

    /// A table as the snapshot has it. `default` is the time zone to use if it declares none.
    ///
    /// # Errors
    /// The zone is unknown, or the table was deleted after the index of the snapshot.
    pub fn table(&self, schema: Arc<TableSchema>, default: Zone) -> Result<TableAt, TableError> {
        let mut table = self.table_of_runs(schema, default)?;
        self.add_hot_rows(&mut table);
        Ok(table)
    }

    /// [`Self::table`] for a caller that does not modify the result, so that its blocks may be
    /// cached.
    ///
    /// # Errors
    /// As [`Self::table`].
    pub fn kept_table(&self, schema: TableSchema, default: Zone) -> Result<TableAt, TableError> {
        let mut table = self.table(Arc::new(schema), default)?;
        self.add_history(&mut table);
        Ok(table)
    }

    fn add_history(&self, table: &mut TableAt) {
        table.history = Some(TableHistory {
            shard: self.shard,
            floor: self.state.floor(),
            deleted: self.state.deleted.hidden_at(table.schema.name.as_str()),
        });
        for input in &mut table.inputs {
            self.add_history(input);
        }
    }

    fn add_hot_rows(&self, table: &mut TableAt) {
        if table.schema.derivation.is_none() {
            let hot = self.hot_batches(&table.schema.name, LogIndex::ZERO, self.index);
            table.hot = hot.cloned().collect();
        }
        for input in &mut table.inputs {
            self.add_hot_rows(input);
        }
    }

    /// Checks that the table which had this name at `index` has not been deleted since.
    pub(super) fn check_not_deleted(
        &self,
        table: &Name,
        index: LogIndex,
    ) -> Result<(), TableError> {
        let at = self.state.deleted.hidden_at(table.as_str());
        if at <= index {
            return Ok(());
        }
        let table = table.clone();
        Err(TableError::Deleted { table, at })
    }

    /// [`Self::table`] without the rows in memory.
    pub(super) fn table_of_runs(
        &self,
        schema: Arc<TableSchema>,
        default: Zone,
    ) -> Result<TableAt, TableError> {
        self.check_not_deleted(&schema.name, self.index)?;
        let zone = schema.timezone.as_deref().map_or(Ok(default), time::zone)?;
        let mut state = self.state.tables.get(&schema.name);
        let mut inputs = Vec::new();
        if schema.derivation.is_some() {
            state = None;
            for stored in schema.stored_tables() {
                inputs.push(self.table_of_runs(Arc::new(stored.clone()), default)?);
            }
        }
        let hidden = self.state.hidden.get(&schema.name).cloned();
        Ok(TableAt {
            runs: state.map(|state| state.runs.clone()).unwrap_or_default(),
            departed: Arc::clone(&self.state.departed),
            retracted: Arc::clone(&self.state.retracted),
            erased: Arc::clone(&self.state.erased),
            hidden: hidden.unwrap_or_default(),
            inputs,
            ..TableAt::new(schema, zone, self.index)
        })
    }

    /// A table's unflushed rows from the log entries after `after` and up to `through`.
    pub(super) fn hot_batches<'a>(
        &'a self,
        table: &Name,
        after: LogIndex,
        through: LogIndex,
    ) -> impl Iterator<Item = &'a RecordBatch> + use<'a> {
        let state = self.state.tables.get(table);
        let hot = state.map_or(&[][..], |state| &state.hot[..]);
        let end = hot.partition_point(|entry| entry.index <= through);
        let start = hot[..end].partition_point(|entry| entry.index <= after);
        hot[start..end].iter().flat_map(|entry| &entry.batches)
    }

    /// The number of living people in the shard.
    ///
    /// # Errors
    /// `Alive` if the index is below the oldest readable one.
    pub fn population(&self) -> Result<u64> {
        Ok(self.state.people.len_at(self.index)?)
    }

    /// Compiles the plan. Several predicates form one intersection whose steps are counted in
    /// order. A single predicate is split, so that its parts run in the cheapest order. `rows` has
    /// the people who match the leaves with row subqueries.
    ///
    /// # Errors
    /// See [`Program::compile`] and [`Program::with_rows`].
    pub fn view(
        &self,
        plan: &ShardPlan,
        sections: &Sections,
        rows: &Arc<RowLeaves>,
    ) -> Result<ShardView> {
        let program = match plan.predicates.as_slice() {
            [one] => {
                let plan = Plan {
                    root: one.clone(),
                    tags: plan.tags.clone(),
                    rows: plan.rows.clone(),
                    as_of: plan.as_of,
                };
                Program::compile(&plan, sections)?
            }
            steps => Program::compile_steps(steps, &plan.tags, sections)?,
        };
        Ok(ShardView {
            shard: self.shard,
            alive: self.state.people.at(self.index)?,
            population: self.state.ordinals,
            program: Arc::new(program.with_rows(Arc::clone(rows))?),
        })
    }
}
