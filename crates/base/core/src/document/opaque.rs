//! Documents that are converted to JSON and validated elsewhere, such as channels and campaigns.

use serde_json::{Map, Number, Value};

use super::{
    error::{DocumentError, Fault},
    fields::Fields,
    yaml::{Content, Entry, Yaml, documents, is_null},
};
use crate::schema::Name;

/// A document of which only the name has been validated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpaqueDocument {
    /// The value of its type key, such as `sms` in `channel: sms`.
    pub name: Name,
    /// The whole document as a JSON object.
    pub json: String,
}

/// Reads the document whose type key is `kind`. An invalid name records an error and gives `None`.
pub(super) fn opaque(kind: &'static str, mut fields: Fields<'_>) -> Option<OpaqueDocument> {
    let mut keys = object(fields.remaining());
    let name = fields.required_name(kind)?;
    keys.insert(kind.to_owned(), Value::String(name.to_string()));
    let json = Value::Object(keys).to_string();
    Some(OpaqueDocument { name, json })
}

/// Converts a file with one YAML document to JSON, by the rules for channels and campaigns.
///
/// # Errors
/// [`DocumentError`] if the YAML is malformed, or does not have exactly one document.
pub fn yaml_to_json(text: &str, file_name: &str) -> Result<String, DocumentError> {
    let mut faults = Vec::new();
    let roots = documents(text, &mut faults);
    if faults.is_empty() {
        if let [root] = roots.as_slice() {
            return Ok(value(&root.tree).to_string());
        }
        faults.push(Fault {
            document: 1,
            line: 1,
            problem: format!("the file must have one document, not {}", roots.len()),
            hint: None,
            diagnostic: None,
        });
    }
    let file = file_name.to_owned();
    Err(DocumentError { file, faults })
}

/// Converts the entries of a YAML map to a JSON object. A key whose value is null is omitted.
fn object<'e>(entries: impl Iterator<Item = &'e Entry>) -> Map<String, Value> {
    let entries = entries.map(|entry| (entry.key.clone(), value(&entry.value)));
    entries.filter(|(_, value)| !value.is_null()).collect()
}

fn value(node: &Yaml) -> Value {
    match &node.content {
        Content::Scalar(text, true) => unquoted(text),
        Content::Scalar(text, false) => Value::String(text.clone()),
        Content::List(items) => Value::Array(items.iter().map(value).collect()),
        Content::Map(entries) => Value::Object(object(entries.iter())),
    }
}

/// Converts an unquoted scalar to JSON. It is a number only if that keeps its spelling: `007` and
/// `1.50` stay strings.
fn unquoted(text: &str) -> Value {
    match text {
        "true" => Value::Bool(true),
        "false" => Value::Bool(false),
        _ if is_null(text) => Value::Null,
        _ => {
            let number = text.parse::<Number>().ok();
            let exact = number.filter(|number| number.to_string() == text);
            exact.map_or_else(|| Value::String(text.to_owned()), Value::Number)
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::document::{Document, parse_documents};

    #[test]
    fn scalars_become_json_without_losing_their_spelling() {
        let text = "channel: sms\ntitle:\nbatch_size: 10\nrequire_opt_in: true\n\
                    settings: {id: 007, price: 1.50, share: 0.5, quoted: '10'}\n";
        let documents = parse_documents(text, "a.yaml").expect("valid");
        let [Document::Channel(channel)] = documents.as_slice() else {
            panic!("{documents:?}");
        };
        let settings = json!({"id": "007", "price": "1.50", "share": 0.5, "quoted": "10"});
        let expected = json!({
            "channel": "sms", "batch_size": 10, "require_opt_in": true, "settings": settings
        });
        let found: Value = serde_json::from_str(&channel.json).expect("JSON");
        assert_eq!(found, expected);
    }

    #[test]
    fn a_campaign_may_nest_deeply_and_needs_a_valid_name() {
        let steps = "steps: [{send: {fallback: {variants: [{content: {params: {a: b}}}]}}}]\n";
        assert!(parse_documents(&format!("campaign: a\n{steps}"), "a.yaml").is_ok());
        assert!(parse_documents(&format!("campaign: a/b\n{steps}"), "a.yaml").is_err());
    }
}
