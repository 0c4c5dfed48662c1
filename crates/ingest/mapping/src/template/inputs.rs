//! [`Inputs`]: what the parts of a template can read, and since when.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tagma_core::{LogIndex, schema::Name};

use super::{MissingInput, MissingKind, parts::concept_display};

/// The keys of a document whose strings name no definition.
const PROSE: [&str; 4] = ["display", "description", "heading", "category"];

/// The value of a placeholder.
#[derive(Clone)]
pub(super) enum Input {
    /// A definition with its last change; `None` if it is about to be added.
    Definition(Name, Option<LogIndex>),
    /// A table or column.
    Name(Name),
    /// A value or a condition.
    Text(String),
}

#[derive(Default)]
pub(super) struct Inputs {
    /// The alternatives for each key. The first applies.
    known: BTreeMap<String, Vec<Input>>,
    /// The root cause for each key of a part that is left out.
    causes: BTreeMap<String, MissingInput>,
}

impl Inputs {
    pub(super) fn add(&mut self, key: impl Into<String>, input: Input) {
        self.known.entry(key.into()).or_default().push(input);
    }

    pub(super) fn get(&self, key: &str) -> Option<&Input> {
        self.known.get(key)?.first()
    }

    pub(super) fn set_cause(&mut self, key: &str, cause: MissingInput) {
        self.causes.insert(key.to_owned(), cause);
    }

    /// What the user must add for `key` to have a value.
    pub(super) fn cause(&self, key: &str) -> MissingInput {
        let (kind, key) = match key.split_once('.') {
            Some(("members", concept)) => (MissingKind::Concept, concept),
            Some((owner, _)) if self.get(owner).is_none() => return self.cause(owner),
            Some(_) => (MissingKind::Property, key),
            // Receipts are the least that gives visits.
            None if key == "visit" => (MissingKind::Concept, "purchase"),
            None => (MissingKind::Concept, key),
        };
        self.causes
            .get(key)
            .cloned()
            .unwrap_or_else(|| MissingInput {
                kind,
                key: key.to_owned(),
                display: concept_display(key),
            })
    }

    /// The inputs that existed when `document` was saved at `index`: the definitions that it names,
    /// and those that have not changed since.
    pub(super) fn at(&self, index: LogIndex, document: &Value) -> Self {
        let mut words = BTreeSet::new();
        collect_words(document, &mut words);
        let mut known = self.known.clone();
        for inputs in known.values_mut() {
            inputs.retain(|input| match input {
                Input::Definition(name, changed) => {
                    changed.is_some_and(|at| at <= index || words.contains(name.as_str()))
                }
                Input::Name(_) | Input::Text(_) => true,
            });
        }
        Self {
            known,
            causes: BTreeMap::new(),
        }
    }
}

fn collect_words<'j>(json: &'j Value, words: &mut BTreeSet<&'j str>) {
    match json {
        Value::String(text) => words.extend(text.split(|c: char| !c.is_alphanumeric() && c != '_')),
        Value::Array(items) => items.iter().for_each(|item| collect_words(item, words)),
        Value::Object(keys) => {
            let named = keys
                .iter()
                .filter(|(key, _)| !PROSE.contains(&key.as_str()));
            named.for_each(|(_, value)| collect_words(value, words));
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}
