//! Finds the tables, columns and tags that the SQL of tags reads. The catalog cannot parse SQL.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    catalog::SqlReads,
    schema::{Name, TagDefinition},
    segment::Scope,
};
use tagma_sql::{SqlRuntime, analyse::summarize, tables::PEOPLE};

use super::{derived_tables::resolve_reads, staged::StagedCatalog};

/// What each SQL tag among `tags` reads, under the definitions in `staged`.
pub(in crate::service) async fn sql_reads(
    sql: &SqlRuntime,
    staged: &StagedCatalog<'_>,
    tags: &[&TagDefinition],
) -> BTreeMap<Name, SqlReads> {
    let simple = staged.simple_reads(sql, tags).await;
    let mut found = BTreeMap::new();
    for tag in tags {
        if tag.has_conditions() || tag.source.is_some() {
            continue;
        }
        let reads = match simple.get(tag.executed_sql()) {
            Some(reads) => Some(reads.clone()),
            None => planned_reads(sql, staged, tag).await,
        };
        let reads = reads.unwrap_or_else(|| presumed_reads(staged, tag));
        found.insert(tag.name.clone(), reads);
    }
    found
}

/// What a tag's SQL reads; `None` if it cannot be planned.
pub(in crate::service) async fn planned_reads(
    sql: &SqlRuntime,
    staged: &StagedCatalog<'_>,
    tag: &TagDefinition,
) -> Option<SqlReads> {
    // Declare the tags only for SQL that reads `people`: doing it for every tag takes quadratic
    // time.
    let declared = if summarize(tag.executed_sql()).may_read(PEOPLE) {
        staged.tag_names()
    } else {
        Vec::new()
    };
    let query = staged.query_over(sql, tag, declared).await.ok()?;
    let columns = query.reads_columns.iter();
    let columns =
        columns.filter_map(|(table, name)| Name::new(table).ok().zip(Name::new(name).ok()));
    let mut reads = SqlReads {
        columns: columns.collect(),
        tables: names(query.reads_tables),
        tags: names(query.reads_tags),
    };
    resolve_reads(&mut reads, &staged.derived_tables(&[tag.executed_sql()]));
    Some(reads)
}

/// What SQL that cannot be planned may read: the tags and the whole tables that it refers to.
/// SQL that cannot even be analyzed depends on nothing, and the lineage hides its tag.
pub(in crate::service) fn presumed_reads(
    staged: &StagedCatalog<'_>,
    tag: &TagDefinition,
) -> SqlReads {
    let summary = summarize(tag.executed_sql());
    let mut tables = &names(staged.table_names()) & &summary.tables;
    for derived in staged.derived_tables(&[tag.executed_sql()]) {
        let stored = derived.stored_tables().into_iter();
        tables.extend(stored.map(|table| table.name.clone()));
    }
    let mut tags = names(staged.retained_tag_names());
    tags.retain(|name| summary.names_tag(name));
    let mut columns = BTreeSet::new();
    for table in tables.iter().filter_map(|name| staged.table(name.as_str())) {
        let names = table.columns.into_iter().map(|column| column.name);
        columns.extend(names.map(|name| (table.name.clone(), name)));
    }
    SqlReads {
        tables,
        tags,
        columns,
    }
}

fn names(texts: impl IntoIterator<Item = String>) -> BTreeSet<Name> {
    let names = texts.into_iter().filter_map(|text| Name::new(&text).ok());
    names.collect()
}

#[cfg(test)]
mod tests {
    use tagma_core::{
        catalog::{ApplyDocuments, Catalog},
        schema::TagKind,
    };

    use super::*;

    #[test]
    fn sql_that_cannot_be_planned_reads_the_tags_that_it_names() {
        let sql = "SELECT oneid, Spent + gone AS value FROM people WHERE spent_before > 1 -- other";
        let tag = |name| TagDefinition::new(Name::new(name).unwrap(), TagKind::Int, sql);
        let documents = ApplyDocuments {
            tags: ["spent", "spent_before", "before", "other"].map(tag).into(),
            ..ApplyDocuments::default()
        };
        let catalog = Catalog::default();
        let staged = StagedCatalog::new(&catalog, &documents, "UTC");
        let found = presumed_reads(&staged, &tag("reader")).tags;
        let found: Vec<&str> = found.iter().map(Name::as_str).collect();
        assert_eq!(found, ["spent", "spent_before"]);
    }
}
