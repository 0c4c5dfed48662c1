//! Warnings about columns that more users can read than their owner probably intends.

use std::collections::BTreeMap;

use tagma_core::{
    Message,
    catalog::{ApplyDocuments, Catalog},
    message,
    schema::{Name, Sensitivity, TableSchema, TagDefinition},
};
use tagma_sql::analyse::summarize;

/// Warns about the new or changed tags whose columns are less protected than the tag. `catalog` is
/// the part that the caller may see.
pub(super) fn open_column_warnings(catalog: &Catalog, documents: &ApplyDocuments) -> Vec<Message> {
    let tables = catalog.tables.values().filter_map(|table| table.current());
    let mut tables = BTreeMap::from_iter(tables.map(|table| (&table.name, table)));
    let mut warnings = Vec::new();
    tables.extend(documents.tables.iter().map(|table| (&table.name, table)));
    for tag in &documents.tags {
        let old = catalog.tags.get(&tag.name);
        if old.and_then(|old| old.definitions.current()) != Some(tag) {
            warnings.extend(open_inputs(tag, &tables));
        }
    }
    warnings
}

/// A warning that names the columns from which a user without clearance could compute a
/// `restricted` tag. Other tags are not checked: a `sensitive` one is often a total of ordinary
/// rows, and one with a `source` raises its column's sensitivity.
fn open_inputs(tag: &TagDefinition, tables: &BTreeMap<&Name, &TableSchema>) -> Option<Message> {
    if tag.source.is_some() || tag.sensitivity != Sensitivity::Restricted {
        return None;
    }
    let summary = summarize(tag.computing_sql()?);
    let mut open = Vec::new();
    for table in summary.tables.iter().filter_map(|name| tables.get(name)) {
        for name in table.columns.iter().map(|column| &column.name) {
            let is_structural = table.structural_columns().any(|column| column == name);
            let is_read = summary.columns.contains(name);
            let is_closed = table.declared_sensitivity(name) >= Some(tag.sensitivity);
            if is_closed && (is_read || is_structural) {
                return None;
            }
            if is_read && !is_structural {
                open.push(format!("{}.{name}", table.name));
            }
        }
    }
    (!open.is_empty()).then(|| {
        message!(
            "tag_over_open_columns",
            "tag `{tag}` is {level}, but users with a lower clearance can read its columns: \
             {columns}; declare the same `sensitivity` in their table",
            tag = tag.name,
            level = tag.sensitivity.name(),
            columns = open.join(", ")
        )
    })
}

#[cfg(test)]
mod tests {
    use tagma_core::document::{Document, parse_documents};

    use super::*;

    #[test]
    fn a_column_is_reported_until_it_is_as_closed_as_its_tag() {
        for (levels, is_below_tag) in [
            ("city: public", true),
            ("diagnosis: sensitive", true),
            ("diagnosis: restricted", false),
        ] {
            let text = format!(
                "table: health\nkind: attributes\nidentifiers: {{phone: mobile}}\n\
                 columns: {{diagnosis: text, city: text}}\nsensitivity: {{{levels}}}\n---\n\
                 tag: illness\nkind: text\nsensitivity: restricted\n\
                 sql: SELECT oneid, diagnosis AS value FROM health"
            );
            let documents = parse_documents(&text, "a.yaml").unwrap();
            let [Document::Table(table), Document::Tag(tag)] = documents.as_slice() else {
                panic!("{documents:?}");
            };
            let warning = open_inputs(tag, &BTreeMap::from([(&table.name, table)]));
            let named = warning.map(|one| one.to_string().contains(": health.diagnosis;"));
            assert_eq!(named, is_below_tag.then_some(true), "{levels}");
        }
    }
}
