//! What is asked.

use std::collections::BTreeMap;
use std::sync::Arc;

use tagma_core::schema::{Name, TableSchema, TagKind};
use tagma_core::time::Zone;
use tagma_core::{AsOf, LogIndex, ShardId};

use super::empty_population::Nobody;
use crate::session::SessionSpec;
use crate::tables::TableAt;

/// A query and all that its plan depends on: the same question is planned the same way everywhere.
#[derive(Debug, Clone)]
pub struct Question {
    /// One SELECT.
    pub sql: String,
    /// The calendar of the SQL.
    pub zone: Zone,
    /// What `now()` means.
    pub as_of: AsOf,
    /// Every table.
    pub tables: Vec<TableSchema>,
    /// Every tag, as a column of `people`.
    pub tags: Vec<(Name, TagKind)>,
    /// Of which kind the values are where it computes a tag: then its rows are (`oneid`, `value`)
    /// in the order of OneIDs.
    pub tag: Option<TagKind>,
    /// The comments of catalogs, by `table` or `table.column`.
    pub comments: BTreeMap<String, String>,
}

impl Question {
    /// A session that knows the tables and tags and nobody's rows.
    pub(crate) fn of_nobody(&self) -> SessionSpec {
        let empty = |schema: &TableSchema| TableAt {
            schema: Arc::new(schema.clone()),
            zone: self.zone,
            index: LogIndex::ZERO,
            hot: Vec::new(),
            runs: Vec::new(),
            departed: Arc::default(),
            retracted: Arc::default(),
            erased: Arc::default(),
            hidden: Default::default(),
            owners: Default::default(),
            inputs: Vec::new(),
            before: None,
            history: None,
        };
        SessionSpec {
            shard: ShardId::new(1).expect("1 is a shard number"),
            as_of: self.as_of,
            zone: self.zone,
            tables: self.tables.iter().map(empty).collect(),
            people: Arc::new(Nobody::new(self.tags.clone())),
        }
    }
}
