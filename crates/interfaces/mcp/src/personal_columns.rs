//! Finds the columns that hold names, codes or free text, and the tags that copy them.
//!
//! The coordinator's lineage also follows filters and joins, which do not copy a value. This module
//! compares the names that the tags' SQL selects instead. An ambiguous name counts as a copy.

use std::collections::BTreeSet;

use tagma_core::{
    schema::{looks_like_free_text, looks_sensitive},
    sql_text::PEOPLE,
};
use tagma_proto::pb::{
    catalog::v1::{BusinessEvent, Table},
    tag::v1::Tag,
};

/// Types of columns and tags that cannot hold a name or a code.
const IMPERSONAL_TYPES: [&str; 3] = ["bool", "date", "timestamp"];

/// Pairs of a table and a column, in lowercase. A tag is a column of [`PEOPLE`].
pub(crate) struct PersonalColumns(BTreeSet<(String, String)>);

impl PersonalColumns {
    /// Free text, the tags that declare `text`, what those select, and every copy of one of these.
    pub(crate) fn find(tags: &[Tag], tables: &[Table], events: &[BusinessEvent]) -> Self {
        let tags = tags.iter().filter(|tag| can_be_personal(&tag.kind));
        let tags: Vec<_> = tags.collect();
        let mut candidates: Vec<_> = tags.iter().map(|tag| key(PEOPLE, &tag.name)).collect();
        for table in tables {
            for column in &table.columns {
                if column.name != "oneid" && can_be_personal(&column.r#type) {
                    candidates.push(key(&table.name, &column.name));
                }
            }
        }
        let copies = event_copies(events);
        candidates.extend(copies.iter().map(|[copy, _]| copy.clone()));
        let mut found = free_text(&tags, tables);
        for tag in tags.iter().filter(|tag| !tag.text.is_empty()) {
            found.insert(key(PEOPLE, &tag.name));
            found.extend(candidates.iter().filter(|one| selects(tag, one)).cloned());
        }
        loop {
            let known = found.len();
            for pair in &copies {
                if pair.iter().any(|one| found.contains(one)) {
                    found.extend(pair.clone());
                }
            }
            for tag in &tags {
                if found.iter().any(|one| selects(tag, one)) {
                    found.insert(key(PEOPLE, &tag.name));
                }
            }
            if found.len() == known {
                return Self(found);
            }
        }
    }

    pub(crate) fn has_column(&self, table: &str, column: &str) -> bool {
        self.0.contains(&key(table, column))
    }

    pub(crate) fn has_tag(&self, tag: &str) -> bool {
        self.has_column(PEOPLE, tag)
    }
}

/// The strings that are withheld without a declaration: tags of kind `text`, whatever is named like
/// personal data, and the attributes of people that no tag of another kind selects.
fn free_text(tags: &[&Tag], tables: &[Table]) -> BTreeSet<(String, String)> {
    let is_personal = |name: &String| looks_like_free_text(name) || looks_sensitive(name, "");
    let is_category = |tag: &Tag| matches!(tag.kind.as_str(), "category" | "set");
    let mut found = BTreeSet::new();
    for tag in tags {
        let mut names = tag.display.values().chain([&tag.name]);
        if tag.kind == "text" || (is_category(tag) && names.any(is_personal)) {
            found.insert(key(PEOPLE, &tag.name));
        }
    }
    for table in tables.iter().filter(|table| table.kind != "reference") {
        for column in &table.columns {
            if column.r#type != "text"
                || column.name == table.event
                || column.sensitivity == "public"
            {
                continue;
            }
            let own = key(&table.name, &column.name);
            let is_open_ended = table.kind == "attributes"
                && !tags
                    .iter()
                    .any(|tag| tag.kind != "text" && selects(tag, &own));
            let mut names = column
                .display
                .values()
                .chain([&column.name, &column.display_name]);
            if is_open_ended || names.any(is_personal) {
                found.insert(own);
            }
        }
    }
    found
}

/// Each column of a business event that could be personal, with a stored column that it reads.
fn event_copies(events: &[BusinessEvent]) -> Vec<[(String, String); 2]> {
    let mut copies = Vec::new();
    for event in events {
        for column in event
            .columns
            .iter()
            .filter(|one| can_be_personal(&one.r#type))
        {
            let inputs = event.inputs.iter().filter(|one| one.name == column.name);
            copies.extend(
                inputs.map(|one| [key(&event.name, &one.name), key(&one.table, &one.column)]),
            );
        }
    }
    copies
}

fn key(table: &str, column: &str) -> (String, String) {
    (table.to_lowercase(), column.to_lowercase())
}

fn can_be_personal(type_name: &str) -> bool {
    !IMPERSONAL_TYPES.contains(&type_name)
}

/// SQL whose references the server does not report may select anything.
fn selects(tag: &Tag, (table, column): &(String, String)) -> bool {
    match &tag.sql_references {
        Some(sql) => sql.tables.contains(table) && sql.selected_columns.contains(column),
        None => !tag.sql.is_empty(),
    }
}

#[cfg(test)]
mod tests {
    use tagma_proto::pb::{
        catalog::v1::{Column, EventColumnInput},
        tag::v1::SqlReferences,
    };

    use super::*;

    /// A tag that selects one column, and filters by `name` and `city`.
    fn tag(name: &str, table: &str, column: &str) -> Tag {
        Tag {
            name: name.to_owned(),
            kind: "category".to_owned(),
            sql: format!("SELECT oneid, {column} AS value FROM {table} WHERE name <> city"),
            sql_references: Some(SqlReferences {
                tables: vec![table.to_owned()],
                columns: ["oneid", column, "name", "city"].map(str::to_owned).into(),
                selected_columns: ["oneid", column].map(str::to_owned).into(),
            }),
            ..Tag::default()
        }
    }

    #[test]
    fn free_text_is_personal_without_a_declaration() {
        let columns = ["姓名", "xm", "city"].map(|name| Column {
            name: name.to_owned(),
            r#type: "text".to_owned(),
            ..Column::default()
        });
        let tables = ["attributes", "events", "reference"].map(|kind| Table {
            name: kind.to_owned(),
            kind: kind.to_owned(),
            columns: columns.to_vec(),
            ..Table::default()
        });
        let mut tags = [
            tag("greeting", "attributes", "姓名"),
            tag("home", "attributes", "city"),
            tag("motto", "attributes", "xm"),
        ];
        tags[2].kind = "text".to_owned();
        let expected = [
            key("attributes", "姓名"),
            key("attributes", "xm"),
            key("events", "姓名"),
            key(PEOPLE, "greeting"),
            key(PEOPLE, "motto"),
        ];
        assert_eq!(
            PersonalColumns::find(&tags, &tables, &[]).0,
            BTreeSet::from(expected)
        );
    }

    #[test]
    fn a_tag_is_a_copy_only_if_it_selects_a_name() {
        let columns = ["oneid", "name", "city", "value"].map(|name| Column {
            name: name.to_owned(),
            r#type: "text".to_owned(),
            ..Column::default()
        });
        let tables = [Table {
            name: "members".to_owned(),
            columns: columns.into(),
            ..Table::default()
        }];
        let events = [BusinessEvent {
            name: "signup".to_owned(),
            columns: tables[0].columns.clone(),
            inputs: vec![EventColumnInput {
                name: "value".to_owned(),
                table: "members".to_owned(),
                column: "name".to_owned(),
            }],
            ..BusinessEvent::default()
        }];
        let mut declared = tag("full_name", "members", "name");
        declared.text = "name".to_owned();
        let greeting = tag("greeting", "people", "full_name");
        let unknown = Tag {
            sql_references: None,
            ..tag("other", "pets", "city")
        };
        for (other, is_copy) in [
            (tag("other", "members", "name"), true),
            (tag("other", "people", "greeting"), true),
            (tag("other", "signup", "value"), true),
            (tag("other", "signup", "city"), false),
            (unknown, true),
            (tag("other", "members", "city"), false),
            (tag("other", "pets", "name"), false),
        ] {
            let sql = other.sql.clone();
            let tags = [other, greeting.clone(), declared.clone()];
            let personal = PersonalColumns::find(&tags, &tables, &events);
            assert_eq!(personal.has_tag("other"), is_copy, "{sql}");
        }
    }
}
