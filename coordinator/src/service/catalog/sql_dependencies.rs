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
        if !tag.rules.is_empty() || tag.source.is_some() {
            continue;
        }
        let reads = match staged.query(sql, tag).await {
            Ok(query) => SqlReads {
                tables: names(query.reads_tables),
                tags: names(query.reads_tags),
            },
            // It cannot run as it is. Whoever mends it may still mean what it names.
            Err(_) => SqlReads {
                tables: named(&tag.sql, staged.table_names()),
                tags: named(&tag.sql, staged.tag_names()),
            },
        };
        found.insert(tag.name.clone(), reads);
    }
    found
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
