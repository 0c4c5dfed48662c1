//! What a SQL text refers to, as the analyzer in `tagma-sql` reports it.
//!
//! A summary depends only on the text, so it is derived when it is needed and never stored.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use crate::{
    business_event::MetricRef,
    catalog::{Catalog, TagState},
    meanings::MeaningChange,
    schema::{Name, TagDefinition, ViewDefinition},
    sql_text::PEOPLE,
};

/// How SQL or a segment expression depends on `as_of`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TimeUse {
    /// Whether it reads the local date, as `today()` does.
    pub reads_date: bool,
    /// Whether it reads the instant, as `now()` does.
    pub reads_instant: bool,
    /// Whether it has an interval in hours or a smaller unit.
    pub has_short_interval: bool,
}

impl TimeUse {
    /// Whether the result may depend on `as_of`.
    pub fn reads_clock(self) -> bool {
        self.reads_date || self.reads_instant
    }

    /// Whether it may have a moving window of hours or minutes.
    pub fn has_short_window(self) -> bool {
        self.reads_instant && self.has_short_interval
    }

    /// The combined dependence on `as_of` of a definition that has both parts.
    #[must_use]
    pub fn join(self, other: Self) -> Self {
        Self {
            reads_date: self.reads_date || other.reads_date,
            reads_instant: self.reads_instant || other.reads_instant,
            has_short_interval: self.has_short_interval || other.has_short_interval,
        }
    }
}

/// What a query refers to once its dialect and its function aliases are translated. The default
/// refers to nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SqlSummary {
    /// Whether the text could not be analyzed. The sets are then empty, but it may read anything.
    pub is_unknown: bool,
    /// The tables that it reads, including `people`, but not its own `WITH` queries.
    pub tables: BTreeSet<Name>,
    /// The columns that it names, of any table or subquery. `*` names none.
    pub columns: BTreeSet<Name>,
    /// Those of `columns` that the query uses for more than filtering, joining, grouping or
    /// sorting.
    pub selected_columns: BTreeSet<Name>,
    /// Those of `columns` whose values it sums or averages.
    pub summed_columns: BTreeSet<Name>,
    /// The columns by which the query separates amounts of money, as a currency must: those that a
    /// condition fixes to one value, and those that every aggregate of an amount groups by. Without
    /// an aggregate, the columns that it selects.
    pub key_columns: BTreeSet<Name>,
    /// Whether it may read columns that it does not name, as `*` and `NATURAL JOIN` do.
    pub reads_unnamed_columns: bool,
    /// Those of `tables` that it reads somewhere without `WHERE NOT is_refund`.
    pub tables_with_refunds: BTreeSet<Name>,
    /// Whether it sums or averages `order_amount`, and no part of it reduces lines to orders.
    pub sums_order_amount: bool,
    /// The metrics that it names in `metric(…)`.
    pub metrics: BTreeSet<MetricRef>,
    /// Its string literals.
    pub strings: BTreeSet<String>,
    /// How it depends on `as_of`.
    pub time: TimeUse,
    /// Whether it may train a recommendation model.
    pub trains_model: bool,
    /// The changes of semantics that the default dialect causes in the query; empty if it declares
    /// another dialect.
    pub meaning_changes: BTreeSet<MeaningChange>,
    /// The columns that the default dialect compares as whole days if they are dates.
    pub day_columns: BTreeSet<Name>,
}

impl SqlSummary {
    /// The summary of SQL that cannot be analyzed, which assumes the worst.
    pub fn unknown() -> Self {
        Self {
            is_unknown: true,
            time: TimeUse {
                reads_instant: true,
                ..TimeUse::default()
            },
            trains_model: true,
            ..Self::default()
        }
    }

    /// Whether it reads this table, or cannot be analyzed.
    pub fn may_read(&self, table: &str) -> bool {
        self.is_unknown || self.tables.contains(table)
    }

    /// Whether it reads `people`, and names a column that is called like this tag.
    pub fn names_tag(&self, tag: &Name) -> bool {
        self.tables.contains(PEOPLE) && self.columns.contains(tag)
    }
}

impl TagDefinition {
    /// The SQL that computes its values; `None` if segment expressions define them.
    pub fn computing_sql(&self) -> Option<&str> {
        (!self.has_conditions()).then_some(self.executed_sql())
    }
}

/// An SQL analyzer, with its cached summaries of the SQL in a catalog. The default reports every
/// text as unknown.
#[derive(Debug, Clone)]
pub struct SqlSummaries {
    analyze: fn(&str) -> SqlSummary,
    by_text: Arc<BTreeMap<String, Arc<SqlSummary>>>,
}

impl Default for SqlSummaries {
    fn default() -> Self {
        Self::new(|_| SqlSummary::unknown())
    }
}

impl SqlSummaries {
    /// An analyzer without any results yet.
    pub fn new(analyze: fn(&str) -> SqlSummary) -> Self {
        Self {
            analyze,
            by_text: Arc::default(),
        }
    }

    /// The summaries of a catalog's retained tag definitions and saved views. Only new texts are
    /// analyzed.
    pub(crate) fn updated(&self, catalog: &Catalog) -> Self {
        let tags = catalog.tags.values();
        let tags = tags.flat_map(TagState::retained_definitions);
        let views = catalog.views.values().filter_map(ViewDefinition::sql);
        let mut by_text: BTreeMap<String, Arc<SqlSummary>> = BTreeMap::new();
        for sql in tags.filter_map(TagDefinition::computing_sql).chain(views) {
            if !by_text.contains_key(sql) {
                by_text.insert(sql.to_owned(), self.of(sql));
            }
        }
        Self {
            analyze: self.analyze,
            by_text: Arc::new(by_text),
        }
    }

    /// The summary of a text. One that the catalog does not have is analyzed on each call.
    pub fn of(&self, sql: &str) -> Arc<SqlSummary> {
        let known = self.by_text.get(sql).cloned();
        known.unwrap_or_else(|| Arc::new((self.analyze)(sql)))
    }

    /// The summary of [`TagDefinition::computing_sql`].
    pub fn of_tag(&self, tag: &TagDefinition) -> Arc<SqlSummary> {
        let sql = tag.computing_sql();
        sql.map(|sql| self.of(sql)).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        LogIndex,
        access::Label,
        catalog::{DataObject, Lineage},
        document::{Document, parse_documents},
    };

    const TAGS: &str = "{tag: good, kind: int, sql: SELECT 1}\n---\n\
                        {tag: bad, kind: int, sql: SELECT FROM}\n---\n\
                        {tag: of_good, kind: int, rules: [{when: good > 0, value: 1}]}\n---\n\
                        {tag: of_bad, kind: int, rules: [{when: bad > 0, value: 1}]}";

    fn catalog() -> Catalog {
        let mut catalog = Catalog::default();
        for document in parse_documents(TAGS, "t").unwrap() {
            let Document::Tag(tag) = document else {
                panic!("not a tag");
            };
            let state = catalog.tags.entry(tag.name.clone()).or_default();
            state.definitions.set(LogIndex(1), Some(tag));
        }
        catalog
    }

    fn analyzer() -> SqlSummaries {
        SqlSummaries::new(|sql| match sql {
            "SELECT 1" => SqlSummary::default(),
            _ => SqlSummary::unknown(),
        })
    }

    #[test]
    fn a_text_is_analyzed_once_for_as_long_as_the_catalog_has_it() {
        let first = analyzer().updated(&catalog());
        let second = first.updated(&catalog());
        for sql in ["SELECT 1", "SELECT FROM"] {
            assert!(Arc::ptr_eq(&first.of(sql), &second.of(sql)), "{sql}");
        }
        assert!(second.updated(&Catalog::default()).by_text.is_empty());
    }

    #[test]
    fn a_tag_that_cannot_be_analyzed_is_hidden_and_counts_as_model_output() {
        let catalog = catalog();
        let lineage = Lineage::of(&catalog, &BTreeMap::new());
        let lineage = lineage.with_summaries(&catalog, &analyzer());
        for (name, is_hidden, is_model_output) in [
            ("good", false, false),
            ("of_good", false, false),
            ("bad", true, true),
            ("of_bad", true, false),
        ] {
            let tag = catalog.tag_at(name, LogIndex(1)).unwrap();
            let label = lineage.label(&DataObject::Tag(tag.name.clone()));
            assert_eq!(label == Label::HIGHEST, is_hidden, "{name}");
            let summary = lineage.summaries().of_tag(tag);
            assert_eq!(tag.is_model_output(&summary), is_model_output, "{name}");
        }
    }
}
