//! Lists a definition as its document's keys and values, so that two versions can be compared.
//!
//! Destructuring catches a new field at compile time; lists for `said_by_keys` are updated by hand.

use std::collections::BTreeMap;

use super::{
    node::Node,
    write::{ToDocument, displays},
};
use crate::{
    schema::{
        IdentifierType, Name, TableSchema, TagDefinition, TemplateDefinition, TemplateSection,
        ViewDefinition,
    },
    segment::SegmentDefinition,
    sql_text::SqlDialect,
};

/// The keys of a document with their values. Keys that are not set are omitted.
pub type Said = Vec<(&'static str, String)>;

/// A key whose value differs between two versions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyChange {
    /// The key.
    pub key: &'static str,
    /// The old value; `None` if the key was not set.
    pub before: Option<String>,
    /// The new value; `None` if the key is not set.
    pub after: Option<String>,
}

/// A definition that can be compared key by key.
pub trait Definition {
    /// Its keys and values in document order, without its name.
    fn said(&self) -> Said;
}

/// The keys that differ, in the order of `after`, followed by those that only `before` has.
pub fn key_changes(before: &Said, after: &Said) -> Vec<KeyChange> {
    let value = |said: &Said, key: &str| {
        let found = said.iter().find(|(known, _)| *known == key);
        found.map(|(_, value)| value.clone())
    };
    let only_before = before.iter().filter(|(key, _)| value(after, key).is_none());
    let keys = after.iter().chain(only_before).map(|(key, _)| *key);
    keys.map(|key| KeyChange {
        key,
        before: value(before, key),
        after: value(after, key),
    })
    .filter(|change| change.before != change.after)
    .collect()
}

impl Definition for IdentifierType {
    fn said(&self) -> Said {
        let Self {
            number: _,
            name: _,
            normalize,
            normalize_version,
            region,
            priority,
            blocked,
            blocked_patterns,
            limit,
            unique,
            quarantine,
            sharing_limit,
            allowed,
            hash_of,
        } = self;
        let mut said = vec![("normalize", normalize.name().to_owned())];
        said.push(("normalize_version", normalize_version.to_string()));
        said.extend(optional("region", region.clone()));
        if let Some(hash_of) = hash_of {
            said.push(("hash_of", hash_of.identifier.to_string()));
            said.extend(
                hash_of
                    .spelling
                    .map(|one| ("spelling", one.name().to_owned())),
            );
            said.extend(hash_of.confirmed.then(|| ("confirmed", "true".to_owned())));
        }
        said.push(("priority", priority.to_string()));
        said.extend(optional("limit", limit.map(|limit| limit.to_string())));
        said.extend(unique.then(|| ("unique", "true".to_owned())));
        said.push(("quarantine", quarantine.to_string()));
        let sharing_limit = sharing_limit.map_or("off".to_owned(), |limit| limit.to_string());
        said.push(("sharing_limit", sharing_limit));
        said.extend(list("allowed", allowed));
        said.extend(list("blocked", blocked));
        said.extend(list("blocked_patterns", blocked_patterns));
        said
    }
}

impl Definition for TableSchema {
    fn said(&self) -> Said {
        let Self {
            name: _,
            kind,
            columns: _,
            time,
            event,
            timezone,
            identifiers,
            keep_ids,
            key,
            version,
            patterns,
            sensitivity,
            display_names,
            labels,
            add_columns,
            key_scope,
            decimal_mark,
            date_order,
            max_age,
            widen,
            outcome_filter: _,
            rows_until: _,
            parent,
            guests,
            derivation: _,
            next_file,
            required,
            row_key_omits: _,
            nested_types: _,
        } = self;
        let columns = self
            .declared_columns()
            .map(|column| format!("{}: {}", column.name, self.type_name(column)));
        let identifiers = identifiers
            .iter()
            .map(|(name, column)| format!("{name}: {column}"));
        let mut said = vec![("kind", kind.name().to_owned())];
        said.extend(optional(
            "parent",
            parent.as_ref().map(super::related::parent_text),
        ));
        said.extend(
            guests
                .as_ref()
                .and_then(|guests| list("guests", &guests.by)),
        );
        said.extend(list("key", key));
        said.extend(key_scope.map(|scope| ("key_scope", scope.name().to_owned())));
        said.extend(decimal_mark.map(|mark| ("decimal_mark", mark.name().to_owned())));
        said.extend(date_order.map(|order| ("date_order", order.name().to_owned())));
        let next_file = next_file.as_ref().map(|next| next.name().to_owned());
        said.extend(optional("next_file", next_file));
        said.extend(list("range_scope", self.range_scope()));
        said.extend(max_age.map(|age| ("max_age", age.to_string())));
        said.extend(optional("version", version.as_ref().map(Name::to_string)));
        let time = time.as_ref().filter(|_| parent.is_none());
        said.extend(optional("time", time.map(Name::to_string)));
        said.extend(optional("event", event.as_ref().map(Name::to_string)));
        said.extend(optional("timezone", timezone.clone()));
        said.extend(list("identifiers", &identifiers.collect::<Vec<_>>()));
        said.extend(keep_ids.then(|| ("keep_ids", "true".to_owned())));
        said.extend(lines("columns", &columns.collect::<Vec<_>>()));
        let patterns = patterns
            .iter()
            .map(|(column, pattern)| format!("{column}: {pattern}"));
        said.extend(lines("patterns", &patterns.collect::<Vec<_>>()));
        let levels = sensitivity
            .iter()
            .map(|(column, level)| format!("{column}: {}", level.name()));
        said.extend(lines("sensitivity", &levels.collect::<Vec<_>>()));
        let displayed = display_names
            .iter()
            .map(|(column, text)| format!("{column}: {text}"));
        said.extend(lines("display_names", &displayed.collect::<Vec<_>>()));
        said.extend(names(&labels.display));
        said.extend(entries("column_display", &displays(&labels.columns)));
        said.extend(entries("event_display", &displays(&labels.events)));
        said.extend(list("required", required));
        said.extend(list("widen", &Vec::from_iter(widen)));
        said.extend(add_columns.then(|| ("add_columns", "true".to_owned())));
        said
    }
}

impl Definition for TagDefinition {
    fn said(&self) -> Said {
        let Self {
            name: _,
            kind,
            sql,
            level,
            category,
            owner,
            display,
            description,
            timezone,
            on_missing,
            history,
            sensitivity,
            source,
            rules,
            form,
            tests,
            live,
            schedule,
            status,
            replaced_by,
            refresh,
            text,
            values,
            concept,
            expanded_sql: _,
            events: _,
        } = self;
        let mut said = vec![
            ("kind", kind.to_string()),
            ("level", level.name().to_owned()),
        ];
        said.extend(optional("category", category.clone()));
        said.extend(optional("owner", owner.clone()));
        said.extend(names(display));
        said.extend(optional("description", description.clone()));
        said.push(("sensitivity", sensitivity.name().to_owned()));
        let rules = rules
            .iter()
            .map(|rule| format!("{} when {}", rule.value.to_text(), rule.when));
        let rules = lines("rules", &rules.collect::<Vec<_>>());
        let source = optional("source", source.as_ref().map(ToString::to_string));
        let form = form.as_ref();
        let form = form.and_then(|form| entries(form.key(), &form.to_document()));
        let manual = self.manual().map(|_| ("manual", "true".to_owned()));
        let origin = source.or(rules).or(form).or(manual);
        let (dialect, sql) = SqlDialect::split(sql);
        said.extend(dialect.map(|dialect| ("dialect", dialect.name().to_owned())));
        said.push(origin.unwrap_or_else(|| ("sql", sql.to_owned())));
        said.extend(concept.map(|concept| ("concept", concept.name().to_owned())));
        said.extend(text.map(|text| ("text", text.name().to_owned())));
        let values = values.iter().map(|one| match names(&one.display) {
            Some((_, labels)) => format!("{} ({labels})", one.value),
            None => one.value.clone(),
        });
        said.extend(lines("values", &values.collect::<Vec<_>>()));
        said.extend(live.then(|| ("live", "true".to_owned())));
        said.extend(refresh.map(|refresh| ("refresh", refresh.name().to_owned())));
        said.extend(optional("timezone", timezone.clone()));
        said.extend(optional("schedule", schedule.clone()));
        said.push(("on_missing", on_missing.name().to_owned()));
        said.push(("history", history.to_string()));
        let tests: Vec<String> = tests.iter().map(ToString::to_string).collect();
        said.extend(lines("tests", &tests));
        said.push(("status", status.name().to_owned()));
        said.extend(optional(
            "replaced_by",
            replaced_by.as_ref().map(Name::to_string),
        ));
        said
    }
}

impl Definition for SegmentDefinition {
    fn said(&self) -> Said {
        let Self {
            name: _,
            text,
            expr: _,
            display,
            owner,
            description,
            timezone,
            standing,
        } = self;
        let mut said: Said = names(display).into_iter().collect();
        said.extend(optional("owner", owner.clone()));
        said.extend(optional("description", description.clone()));
        said.extend(optional("timezone", timezone.clone()));
        said.extend(standing.then(|| ("standing", "true".to_owned())));
        said.push(("expr", text.clone()));
        said
    }
}

impl Definition for TemplateDefinition {
    fn said(&self) -> Said {
        let Self {
            name: _,
            priority,
            when,
            expr: _,
            display,
            owner,
            description,
            sections,
        } = self;
        let sections = sections.iter().map(|section| {
            let TemplateSection {
                heading,
                tags,
                tables,
                segments,
            } = section;
            let shown = [("tags", tags), ("tables", tables), ("segments", segments)];
            let shown = shown
                .into_iter()
                .filter_map(|(key, names)| list(key, names));
            let shown: Vec<String> = shown.map(|(key, names)| format!("{key} {names}")).collect();
            format!("{heading}: {}", shown.join("; "))
        });
        let mut said = vec![("priority", priority.to_string())];
        said.extend(optional("when", when.clone()));
        said.extend(names(display));
        said.extend(optional("owner", owner.clone()));
        said.extend(optional("description", description.clone()));
        said.extend(lines("sections", &sections.collect::<Vec<_>>()));
        said
    }
}

impl Definition for ViewDefinition {
    fn said(&self) -> Said {
        const KEYS: [&str; 12] = [
            "display",
            "owner",
            "description",
            "funnel",
            "retention",
            "events",
            "paths",
            "tiles",
            "sql",
            "audience",
            "breakdown",
            "options",
        ];
        said_by_keys(self, &KEYS)
    }
}

/// The values of the top-level `keys` in a definition's document.
pub(super) fn said_by_keys(definition: &dyn ToDocument, keys: &[&'static str]) -> Said {
    let Node::Map(written) = definition.to_document() else {
        return Said::new();
    };
    let said = written.into_iter().filter_map(|(key, node)| {
        let key = keys.iter().copied().find(|known| *known == key)?;
        match node {
            Node::Text(text) => Some((key, text)),
            Node::Map(_) => entries(key, &node),
            Node::List(tiles) if key == "tiles" => {
                lines(key, &Vec::from_iter(tiles.iter().map(Node::inline)))
            }
            Node::List(_) if key == "sources" => Some((key, node.to_yaml().trim_end().to_owned())),
            _ => Some((key, node.inline())),
        }
    });
    said.collect()
}

/// The entries of a map, one per line.
fn entries(key: &'static str, map: &Node) -> Option<(&'static str, String)> {
    let Node::Map(entries) = map else {
        return None;
    };
    let entries = entries.iter();
    let entries = entries.map(|(key, node)| format!("{key}: {}", node.inline()));
    lines(key, &entries.collect::<Vec<_>>())
}

fn optional(key: &'static str, value: Option<String>) -> Option<(&'static str, String)> {
    value.map(|value| (key, value))
}

fn list(key: &'static str, items: &[impl ToString]) -> Option<(&'static str, String)> {
    let items: Vec<String> = items.iter().map(ToString::to_string).collect();
    (!items.is_empty()).then(|| (key, items.join(", ")))
}

/// One item per line, so that a diff shows only the items that differ.
fn lines(key: &'static str, items: &[String]) -> Option<(&'static str, String)> {
    (!items.is_empty()).then(|| (key, items.join("\n")))
}

fn names(display: &BTreeMap<String, String>) -> Option<(&'static str, String)> {
    let names: Vec<String> = display
        .iter()
        .map(|(language, text)| format!("{language}: {text}"))
        .collect();
    list("display", &names)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::{Document, parse_documents};

    fn said(text: &str) -> Said {
        match parse_documents(text, "a.yaml").expect("right").remove(0) {
            Document::Identifier(spec) => spec.into_type(1, 1).said(),
            Document::Table(table) => table.said(),
            Document::Tag(tag) => tag.said(),
            Document::Segment(segment) => segment.said(),
            Document::Template(template) => template.said(),
            Document::BusinessEvent(event) => event.said(),
            Document::Metric(metric) => metric.said(),
            Document::View(view) => view.said(),
            Document::Export(export) => export.said(),
            Document::Channel(_)
            | Document::Campaign(_)
            | Document::Policy(_)
            | Document::Slot(_)
            | Document::Message(_)
            | Document::Connector(_) => Said::new(),
        }
    }

    #[test]
    fn only_keys_that_differ_are_told() {
        let before = "segment: s\nexpr: age > 3\nowner: growth\ndisplay: {zh: 大}\n";
        let after = "segment: s\nexpr: age > 4\ndisplay: {zh: 大}\ntimezone: Asia/Shanghai\n";
        let changes = key_changes(&said(before), &said(after));
        let told: Vec<_> = changes
            .iter()
            .map(|c| (c.key, c.before.as_deref(), c.after.as_deref()))
            .collect();
        assert_eq!(
            told,
            [
                ("timezone", None, Some("Asia/Shanghai")),
                ("expr", Some("age > 3"), Some("age > 4")),
                ("owner", Some("growth"), None),
            ]
        );
        assert_eq!(key_changes(&said(before), &said(before)), []);
    }

    #[test]
    fn tables_and_identifier_types_speak_as_their_documents_do() {
        let table = "table: orders\nkind: keyed\nkey: [id]\nidentifiers: {phone: mobile}\n\
                     columns: {id: text, amount: 'decimal(12,2)'}\n";
        let spoken = said(table);
        assert!(spoken.contains(&("key", "id".to_owned())), "{spoken:?}");
        assert!(spoken.contains(&("columns", "id: text\namount: decimal(12,2)".to_owned())));
        let tag = "tag: stage\nkind: category\nrules:\n  - when: spent >= 300\n    value: loyal\n  \
                   - when: spent > 0\n    value: active\n";
        let template =
            "template: vip\nsections: [{heading: Basics, tags: [age, city], tables: [t]}]\n";
        let sections = "Basics: tags age, city; tables t".to_owned();
        assert!(said(template).contains(&("sections", sections)));
        let rules = "loyal when spent >= 300\nactive when spent > 0";
        assert!(said(tag).contains(&("rules", rules.to_owned())));
        let phone = "identifier: phone\nnormalize: phone\nlimit: {per_person: 3, window: weekly}\n";
        let spoken = said(phone);
        assert!(spoken.contains(&("normalize", "phone".to_owned())));
        assert!(spoken.contains(&("limit", "{per_person: 3, window: weekly}".to_owned())));
    }
}
