//! What the SQL of tags reads: the catalog, which cannot understand it, is told.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    catalog::SqlReads,
    schema::{Name, TagDefinition},
    segment::Scope,
};
use tagma_sql::SqlRuntime;

use super::staged::StagedCatalog;

/// What each of the tags that are computed by SQL of their own reads, by the definitions in
/// `staged`.
pub(in crate::service) async fn sql_reads(
    sql: &SqlRuntime,
    staged: &StagedCatalog<'_>,
    tags: &[&TagDefinition],
) -> BTreeMap<Name, SqlReads> {
    let mut found = BTreeMap::new();
    for tag in tags {
        if tag.has_conditions() || tag.source.is_some() {
            continue;
        }
        let reads = planned_reads(sql, staged, tag).await;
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
    let query = staged.query(sql, tag).await.ok()?;
    let columns = query.reads_columns.iter();
    let columns =
        columns.filter_map(|(table, name)| Name::new(table).ok().zip(Name::new(name).ok()));
    Some(SqlReads {
        columns: columns.collect(),
        tables: names(query.reads_tables),
        tags: names(query.reads_tags),
    })
}

/// What SQL that cannot be planned may read: the tags and the whole tables that it mentions.
pub(in crate::service) fn presumed_reads(
    staged: &StagedCatalog<'_>,
    tag: &TagDefinition,
) -> SqlReads {
    let tables = named(&tag.sql, staged.table_names());
    let mut columns = BTreeSet::new();
    for table in tables.iter().filter_map(|name| staged.table(name.as_str())) {
        let names = table.columns.into_iter().map(|column| column.name);
        columns.extend(names.map(|name| (table.name.clone(), name)));
    }
    SqlReads {
        tables,
        tags: named(&tag.sql, staged.retained_tag_names()),
        columns,
    }
}

fn names(texts: impl IntoIterator<Item = String>) -> BTreeSet<Name> {
    let names = texts.into_iter().filter_map(|text| Name::new(&text).ok());
    names.collect()
}

/// Those of `known` that are words of the SQL.
fn named(sql: &str, known: Vec<String>) -> BTreeSet<Name> {
    let sql = sql.to_lowercase();
    let words = sql.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    let words: BTreeSet<&str> = words.collect();
    names(
        known
            .into_iter()
            .filter(|name| words.contains(name.as_str())),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sql_that_cannot_be_planned_reads_what_it_has_as_a_word() {
        let sql = "SELECT oneid, Spent + gone AS value FROM people WHERE spent_before > 1";
        let known = ["spent", "spent_before", "before", "pent", "other"];
        let found = named(sql, known.map(str::to_owned).to_vec());
        let found: Vec<&str> = found.iter().map(Name::as_str).collect();
        assert_eq!(found, ["spent", "spent_before"]);
    }
}
