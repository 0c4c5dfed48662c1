//! A shard at an index, with the tag sections that a plan reads.

use std::sync::Arc;

use futures::future::join_all;
use tagma_core::job::{EARLIER_VERSION_PREFIX, ShardPlan};
use tagma_core::schema::{Name, TableSchema};
use tagma_core::segment::{Plan, TagSlot};
use tagma_core::time::{self, TimeError, Zone};
use tagma_core::{ErrorKind, LogIndex, ShardId};
use tagma_engine::eval::{Program, RowLeaves, Sections, ShardView};
use tagma_engine::section::TagSection;
use tagma_sql::TableAt;

use super::error::{Error, Result};
use super::live::live_section;
use crate::shard::ShardState;
use crate::tags::{Access, Tags};

/// Why a table cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum TableError {
    /// Its zone is not known here.
    #[error("unknown time zone")]
    Zone(#[from] TimeError),
    /// It was deleted after the index that is read.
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
    /// What the caller should do.
    pub fn kind(&self) -> ErrorKind {
        ErrorKind::Invalid
    }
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
    /// `Request` where the two do not match, `Tag` where a version cannot be read.
    pub async fn sections(
        &self,
        tags: &Tags,
        slots: &[TagSlot],
        manifests: &[String],
    ) -> Result<Sections> {
        self.sections_for(tags, slots, manifests, Access::Loaded)
            .await
    }

    /// The same for a given kind of access.
    ///
    /// # Errors
    /// As [`Self::sections`].
    pub(crate) async fn sections_for(
        &self,
        tags: &Tags,
        slots: &[TagSlot],
        manifests: &[String],
        access: Access,
    ) -> Result<Sections> {
        if slots.len() != manifests.len() {
            return Err(Error::Request("each tag must have exactly one manifest"));
        }
        let names = slots.iter().map(|slot| &slot.name);
        let mut sections = tags.cached(manifests.iter().zip(names), self.shard, access);
        let missing = (0..slots.len()).filter(|slot| sections[*slot].is_none());
        let missing: Vec<usize> = missing.collect();
        let load = |slot: &usize| self.section_for(tags, &slots[*slot], &manifests[*slot], access);
        let loading: Vec<_> = missing.iter().map(load).collect();
        for (slot, section) in missing.into_iter().zip(join_all(loading).await) {
            sections[slot] = section?;
        }
        Ok(sections)
    }

    /// The section of one tag; `manifest` is empty for one that was never published. That of a live
    /// tag holds the rows up to the index.
    ///
    /// # Errors
    /// `Tag` where the version cannot be read, `RunTags` where a live tag cannot follow its rows.
    pub async fn section(
        &self,
        tags: &Tags,
        slot: &TagSlot,
        manifest: &str,
    ) -> Result<Option<Arc<TagSection>>> {
        self.section_for(tags, slot, manifest, Access::Loaded).await
    }

    async fn section_for(
        &self,
        tags: &Tags,
        slot: &TagSlot,
        manifest: &str,
        access: Access,
    ) -> Result<Option<Arc<TagSection>>> {
        if manifest.is_empty() {
            return Ok(None);
        }
        if let Some(key) = manifest.strip_prefix(EARLIER_VERSION_PREFIX) {
            let section = tags.section_for(key, &slot.name, self.shard, access);
            return Ok(section.await?);
        }
        match tags.live_base(manifest, &slot.name).await? {
            Some(base) => live_section(self, tags, (slot, manifest), base)
                .await
                .map(Some),
            None => Ok(tags
                .section_for(manifest, &slot.name, self.shard, access)
                .await?),
        }
    }

    /// A table as the snapshot has it; `default` is the zone of one that names none.
    ///
    /// # Errors
    /// The zone is unknown, or the table was deleted after the index of the snapshot.
    pub fn table(&self, schema: Arc<TableSchema>, default: Zone) -> Result<TableAt, TableError> {
        self.table_since(schema, default, LogIndex::ZERO)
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

    /// The same, with those rows alone that have come, or moved in, after `since`.
    pub(super) fn table_since(
        &self,
        schema: Arc<TableSchema>,
        default: Zone,
        since: LogIndex,
    ) -> Result<TableAt, TableError> {
        self.check_not_deleted(&schema.name, self.index)?;
        let zone = schema.timezone.as_deref().map_or(Ok(default), time::zone)?;
        let state = self.state.tables.get(&schema.name);
        let state = state.cloned().unwrap_or_default();
        let hidden = self.state.hidden.get(&schema.name).cloned();
        let hot = state.hot.iter();
        let hot = hot.filter(|hot| since < hot.index && hot.index <= self.index);
        Ok(TableAt {
            schema,
            zone,
            index: self.index,
            since,
            hot: hot.flat_map(|hot| hot.batches.iter().cloned()).collect(),
            runs: state.runs.clone(),
            departed: Arc::clone(&self.state.departed),
            retracted: Arc::clone(&self.state.retracted),
            erased: Arc::clone(&self.state.erased),
            hidden: hidden.unwrap_or_default(),
        })
    }

    /// Living people of the shard.
    ///
    /// # Errors
    /// `Alive` below the floor.
    pub fn population(&self) -> Result<u64> {
        Ok(self.state.people.len_at(self.index)?)
    }

    /// The plan's predicates as one intersection, whose parts are counted one by one; a single
    /// predicate is taken apart, so that its parts go in the cheapest order. `rows` says who is in
    /// the leaves that ask about rows.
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
