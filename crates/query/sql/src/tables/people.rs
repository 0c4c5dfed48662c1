//! `people`: one row a living person, published tags as columns.
//!
//! Owns the traits by which a worker lends its engine.

use std::fmt;
use std::sync::Arc;

use arrow::array::ArrayRef;
use arrow::datatypes::{DataType, Field, Schema, SchemaRef};
use async_trait::async_trait;
use datafusion::catalog::{Session, TableProvider};
use datafusion::common::Result;
use datafusion::logical_expr::{Expr, TableType};
use datafusion::physical_plan::ExecutionPlan;
use tagma_core::schema::{Name, TagKind};
use tagma_core::time::Zone;
use tagma_core::{Ordinal, ShardId};
use tagma_engine::OrdinalSet;
use tagma_engine::chunk::{ChunkSet, join};

use super::engine_people::EnginePeople;
use super::people_exec::PeopleExec;
use crate::arrow_types::{ONEID, tag_data_type};
use crate::errors::PeopleError;

/// Name of the table.
pub const PEOPLE: &str = tagma_core::sql_text::PEOPLE;

/// So many people are listed at a time in search of those of a chunk.
const LISTED_PEOPLE: usize = 4_096;

/// The people of a shard at an index.
pub trait PeopleSource: fmt::Debug + Send + Sync {
    /// Appends to `out` the first `limit` living ordinals that are ≥ `from`, ascending; fewer
    /// only where there are no more.
    ///
    /// # Errors
    /// Where the list of the living cannot be read.
    fn alive(&self, from: Ordinal, limit: usize, out: &mut Vec<Ordinal>)
    -> Result<(), PeopleError>;

    /// Whether `ordinal` lives.
    ///
    /// # Errors
    /// Where the list of the living cannot be read.
    fn is_alive(&self, ordinal: Ordinal) -> Result<bool, PeopleError>;

    /// The only people whose rows tables show; `None`: all people.
    fn row_scope(&self) -> Option<Arc<OrdinalSet>> {
        None
    }

    /// The same people in the engine's form, to which filters and aggregates can be pushed down.
    fn engine(&self) -> Option<&EnginePeople> {
        None
    }

    /// The declared tags, in the order of their columns.
    fn tags(&self) -> Vec<(Name, TagKind)>;

    /// The newest version of tag `name` published at or before the index; `None`: there is none,
    /// so every value is null.
    ///
    /// # Errors
    /// Where the version cannot be read.
    fn tag(&self, name: &str) -> Result<Option<Arc<dyn TagReader>>, PeopleError>;
}

/// Values of one tag version.
pub trait TagReader: fmt::Debug + Send + Sync {
    /// The values of `ordinals` (ascending), null where one has none: see [`super::tag_array()`].
    ///
    /// # Errors
    /// Where the version is damaged.
    fn read(&self, ordinals: &[Ordinal]) -> Result<ArrayRef, PeopleError>;

    /// The same values, but categories may be a dictionary, and decimals may have 64 bits.
    ///
    /// # Errors
    /// The same.
    fn read_compact(&self, ordinals: &[Ordinal]) -> Result<ArrayRef, PeopleError> {
        self.read(ordinals)
    }
}

/// The table `people` of a shard.
#[derive(Debug, Clone)]
pub struct PeopleTable {
    pub(crate) shard: ShardId,
    pub(crate) source: Arc<dyn PeopleSource>,
    /// The columns after `oneid`.
    tags: Arc<[(Name, TagKind)]>,
    schema: SchemaRef,
    zone: Zone,
}

impl PeopleTable {
    /// The people of `shard` as `source` has them; timestamps are labelled `zone`.
    pub fn new(shard: ShardId, source: Arc<dyn PeopleSource>, zone: Zone) -> Self {
        let mut fields = vec![Field::new(ONEID, DataType::Int64, false)];
        let tags = source.tags();
        for (name, kind) in &tags {
            fields.push(Field::new(
                name.as_str(),
                tag_data_type(*kind, zone.name()),
                true,
            ));
        }
        Self {
            shard,
            source,
            tags: tags.into(),
            schema: Arc::new(Schema::new(fields)),
            zone,
        }
    }

    /// The tag of a column; `None` for `oneid`.
    pub(crate) fn tag_at(&self, column: usize) -> Option<&(Name, TagKind)> {
        self.tags.get(column.checked_sub(1)?)
    }

    /// Makes `people` those of `chunk` who are in the table.
    pub(crate) fn alive_in(&self, chunk: u32, people: &mut ChunkSet) -> Result<(), PeopleError> {
        if let Some(engine) = self.source.engine() {
            engine.in_scope().chunk(chunk, people);
            return Ok(());
        }
        let mut ordinals = Vec::new();
        let first = join(chunk, 0);
        let last = join(chunk, u16::MAX);
        let mut next = Some(first);
        while let Some(from) = next.filter(|from| *from <= last) {
            let before = ordinals.len();
            self.source.alive(from, LISTED_PEOPLE, &mut ordinals)?;
            next = ordinals[before..]
                .last()
                .and_then(|own: &Ordinal| own.checked_add(1));
        }
        ordinals.truncate(ordinals.partition_point(|own| *own <= last));
        people.clear();
        people.insert_ascending(ordinals.iter().map(|own| *own as u16));
        Ok(())
    }

    /// The same table over another source with the same tags.
    pub(crate) fn with_source(self, source: Arc<dyn PeopleSource>) -> Self {
        Self { source, ..self }
    }
}

#[async_trait]
impl TableProvider for PeopleTable {
    fn schema(&self) -> SchemaRef {
        Arc::clone(&self.schema)
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    async fn scan(
        &self,
        _state: &dyn Session,
        projection: Option<&Vec<usize>>,
        _filters: &[Expr],
        _limit: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let schema = match projection {
            Some(columns) => Arc::new(self.schema.project(columns)?),
            None => Arc::clone(&self.schema),
        };
        let exec = PeopleExec::new(self.shard, Arc::clone(&self.source), schema, self.zone);
        Ok(Arc::new(exec))
    }
}
