//! The YAML definitions of a history, as a user would keep them in a repository.

use serde_json::Value as Json;
use tagma_core::{schema::Name, segment::print};

use super::{
    aggregate::Aggregate,
    table::{Table, kind_text},
    tag::{From, TagPlan},
};
use crate::oracle::SegmentDefinition;

/// The YAML documents that define the identifier types and tables.
pub(super) fn of_tables(tables: &[Table]) -> String {
    let identifiers = [
        "identifier: crm\nnormalize: none\npriority: 1\n".to_owned(),
        "identifier: email\nnormalize: lower\npriority: 2\n".to_owned(),
    ];
    let documents: Vec<String> = identifiers
        .into_iter()
        .chain(tables.iter().map(of_table))
        .collect();
    documents.join("---\n")
}

fn of_table(table: &Table) -> String {
    let name = table.name;
    let kind = table.kind.name();
    let columns = table.columns.iter();
    let columns = columns.map(|column| format!("  {}: '{}'\n", column.name, column.declared()));
    let columns: String = columns.collect();
    let of_people = match table.kind.is_of_people() {
        true => "time: at\nidentifiers: {crm: crm, email: email}\n",
        false => "",
    };
    let key = match (table.kind.has_key(), table.columns.as_slice()) {
        (true, [key, version, ..]) => format!("key: [{}]\nversion: {}\n", key.name, version.name),
        _ => String::new(),
    };
    // The oracle's keys are per person, which is not the default for a key named `id`.
    let is_keyed = table.kind.has_key() && table.kind.is_of_people();
    let scope = if is_keyed { "key_scope: person\n" } else { "" };
    format!(
        "table: {name}\nkind: {kind}\n{of_people}{key}{scope}columns:\n  at: timestamp\n{columns}"
    )
}

/// The YAML documents that define the tags.
pub(super) fn of_tags(plans: &[TagPlan], tables: &[Table]) -> String {
    let document = |plan: &TagPlan| {
        let (name, kind) = (&plan.name, kind_text(plan.kind));
        let timing = if plan.is_live {
            "live: true\n"
        } else {
            "refresh: manual\n"
        };
        let origin = origin(plan, tables);
        format!("tag: '{name}'\nkind: {kind}\n{timing}{origin}")
    };
    let documents: Vec<String> = plans.iter().map(document).collect();
    documents.join("---\n")
}

/// The YAML that defines a tag's values: `rules:`, `sql:`, or `source:` for half of the tags that
/// copy an attribute column.
fn origin(plan: &TagPlan, tables: &[Table]) -> String {
    match &plan.from {
        From::Rules(rules) => {
            let rules = rules.iter().map(|(condition, value)| {
                let (condition, value) = (quoted(&print(condition)), quoted(value));
                format!("- {{when: {condition}, value: {value}}}\n")
            });
            format!("rules:\n{}", rules.collect::<String>())
        }
        From::Rows {
            table,
            column,
            aggregate: Aggregate::Latest,
        } if column % 2 == 0 => {
            let table = &tables[*table];
            format!("source: {}.{}\n", table.name, table.columns[*column].name)
        }
        _ => format!("sql: {}\n", quoted(&plan.sql(tables))),
    }
}

/// The YAML document that defines a saved segment.
pub(super) fn of_segment(name: &Name, definition: &SegmentDefinition) -> String {
    let expr = quoted(&print(&definition.expr.normalized()));
    let zone = definition.zone.map(|zone| format!("timezone: {zone}\n"));
    let zone = zone.unwrap_or_default();
    format!("segment: '{name}'\nexpr: {expr}\n{zone}")
}

/// Quotes a string for YAML.
fn quoted(text: &str) -> String {
    Json::from(text).to_string()
}
