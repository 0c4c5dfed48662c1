//! Parses one document from a JSON object, as the console's editors send it.

use serde_json::Value;

use super::{
    error::FAULTS_MAX,
    read::{Document, document},
    yaml::{Content, Entry, Root, VALUES_MAX, Yaml, too_many_values},
};
use crate::{catalog::Refusal, error::ErrorKind, schema::TableSchema};

/// Reads one document. A key whose value is `null` counts as absent. The kind of a tag may be
/// inferred from the columns of `tables`.
///
/// # Errors
/// Everything that is wrong, one problem per line, with the first diagnostic among them.
pub fn parse_json_document(json: Value, tables: &[TableSchema]) -> Result<Document, Refusal> {
    if values(&json) > VALUES_MAX {
        return Err(Refusal {
            kind: ErrorKind::Invalid,
            message: too_many_values(),
            diagnostic: None,
        });
    }
    let (mut faults, tree) = (Vec::new(), tree(json));
    match document(Root { number: 1, tree }, tables, &mut faults) {
        Some(document) if faults.is_empty() => Ok(document),
        _ => {
            let diagnostic = faults.iter().find_map(|fault| fault.diagnostic.clone());
            faults.truncate(FAULTS_MAX);
            let lines = faults.into_iter().map(|fault| match fault.hint {
                Some(hint) => format!("{}; {hint}", fault.problem),
                None => fault.problem,
            });
            Err(Refusal {
                kind: ErrorKind::Invalid,
                message: lines.collect::<Vec<_>>().join("\n"),
                diagnostic: diagnostic.map(Box::new),
            })
        }
    }
}

fn values(json: &Value) -> usize {
    1 + match json {
        Value::Array(items) => items.iter().map(values).sum(),
        Value::Object(members) => members.values().map(values).sum(),
        _ => 0,
    }
}

/// Converts JSON to a YAML tree. JSON values have no line numbers, so all are 0.
fn tree(json: Value) -> Yaml {
    let content = match json {
        Value::String(text) => Content::Scalar(text, false),
        Value::Array(items) => Content::List(items.into_iter().map(tree).collect()),
        Value::Object(members) => {
            let members = members.into_iter().filter(|(_, value)| !value.is_null());
            let entries = members.map(|(key, value)| Entry {
                key,
                line: 0,
                value: tree(value),
            });
            Content::Map(entries.collect())
        }
        other => Content::Scalar(other.to_string(), true),
    };
    Yaml { line: 0, content }
}
