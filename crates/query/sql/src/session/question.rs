//! `Question`: a query, and the tables and tags that it is planned against.

use std::collections::{BTreeMap, HashMap};
use std::iter::once;
use std::sync::Arc;

use arrow::datatypes::{Fields, Schema, SchemaRef};
use datafusion::catalog::TableProvider;
use tagma_core::schema::{Name, TableSchema, TagKind};
use tagma_core::time::Zone;
use tagma_core::{AsOf, LogIndex, ShardId};

use super::build::SessionSpec;
use super::empty_population::Nobody;
use crate::tables::{PEOPLE, PeopleTable, ShardTable, TableAt};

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
    /// A query that is no tag, and knows no tables and no tags.
    pub(crate) fn new(sql: &str, zone: Zone, as_of: AsOf) -> Self {
        Self {
            sql: sql.to_owned(),
            zone,
            as_of,
            tables: Vec::new(),
            tags: Vec::new(),
            tag: None,
            comments: BTreeMap::new(),
        }
    }

    /// A session that knows the tables and tags and nobody's rows.
    pub(crate) fn of_nobody(&self) -> SessionSpec {
        let empty = |schema: &TableSchema| {
            TableAt::new(Arc::new(schema.clone()), self.zone, LogIndex::ZERO)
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

/// Every table that `question` may read, with its columns. Their comments are in the metadata.
pub fn table_columns(question: &Question) -> Vec<(String, SchemaRef)> {
    let session = question.of_nobody();
    let zone = session.zone;
    let people = PeopleTable::new(session.shard, session.people, zone);
    let tables = session.tables.into_iter().map(|table| {
        let name = table.schema.name.to_string();
        (name, ShardTable::new(table, zone).schema())
    });
    once((PEOPLE.to_owned(), people.schema()))
        .chain(tables)
        .map(|(name, columns)| {
            let columns = commented(question, &name, columns);
            (name, columns)
        })
        .collect()
}

fn commented(question: &Question, table: &str, columns: SchemaRef) -> SchemaRef {
    if question.comments.is_empty() {
        return columns;
    }
    let metadata = |name: &str| -> HashMap<String, String> {
        let comment = question.comments.get(name);
        let keys = ["comment", "ARROW:FLIGHT:SQL:REMARKS"].into_iter();
        keys.filter_map(|key| Some((key.to_owned(), comment?.clone())))
            .collect()
    };
    let fields = columns.fields().iter().map(|field| {
        let mut field = field.as_ref().clone();
        let own = metadata(&format!("{table}.{}", field.name()));
        field.metadata_mut().extend(own);
        field
    });
    Arc::new(Schema::new_with_metadata(
        fields.collect::<Fields>(),
        metadata(table),
    ))
}
