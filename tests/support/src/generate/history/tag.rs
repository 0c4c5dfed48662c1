//! The tags of a history, and what each is computed from.

use tagma_core::{
    schema::{Name, TagKind},
    segment::Expr,
};

use super::{aggregate::Aggregate, global::Everybody, table::Table};

/// The definition of a generated tag, which a later step may replace.
#[derive(Debug, Clone)]
pub(super) struct TagPlan {
    pub(super) name: Name,
    pub(super) kind: TagKind,
    pub(super) from: From,
    /// Whether it is a live tag, updated as rows arrive.
    pub(super) is_live: bool,
}

/// The source of a tag's values.
#[derive(Debug, Clone)]
pub(super) enum From {
    /// Rows of a table.
    Rows {
        /// The table's position in the history's tables.
        table: usize,
        /// The column's position in the table's `columns`.
        column: usize,
        /// How the column's values are aggregated.
        aggregate: Aggregate,
    },
    /// The last published value of another tag.
    Tag(Name),
    /// Global SQL over the ages of all people.
    Everybody(Everybody),
    /// Conditions in order, each with the value that it gives.
    Rules(Vec<(Expr, String)>),
}

impl TagPlan {
    /// A tag that is not live, so it changes only when it is run.
    pub(super) fn new(name: Name, kind: TagKind, from: From) -> Self {
        Self {
            name,
            kind,
            from,
            is_live: false,
        }
    }

    /// The tag's dependency level. A tag reads only tags of lower levels.
    pub(super) fn level(&self) -> u8 {
        match self.from {
            From::Rows { .. } => 0,
            From::Tag(_) | From::Everybody(_) => 1,
            From::Rules(_) => 2,
        }
    }

    pub(super) fn sql(&self, tables: &[Table]) -> String {
        match &self.from {
            From::Rows {
                table,
                column,
                aggregate,
            } => {
                let table = &tables[*table];
                aggregate.sql(table.name, &table.columns[*column].name)
            }
            From::Tag(name) => format!("SELECT oneid, \"{name}\" AS value FROM people"),
            From::Everybody(how) => how.sql().to_owned(),
            From::Rules(_) => String::new(),
        }
    }
}
