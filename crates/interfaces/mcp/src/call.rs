//! One call of a tool: its arguments, its access to the API, and the remarks on its result.

use parking_lot::Mutex;
use serde_json::{Value, json};
use tagma_core::ErrorKind;
use tagma_proto::{
    RemoteError,
    pb::insight::v1::Audience,
    rpc::{UnaryRequest, downcast, erase},
};

use crate::{Api, parameters::Arguments};

pub(crate) type Result<T, E = RemoteError> = std::result::Result<T, E>;

/// What a tool works with.
pub(crate) struct ToolCall<'a> {
    api: &'a dyn Api,
    pub(crate) console_url: &'a str,
    pub(crate) arguments: Arguments,
    remarks: Mutex<Remarks>,
}

/// The keys that any result can have.
#[derive(Default)]
struct Remarks {
    warnings: Vec<String>,
    unknown_values: Vec<Value>,
    truncated: Vec<String>,
    has_withheld: bool,
}

impl<'a> ToolCall<'a> {
    pub(crate) fn new(api: &'a dyn Api, console_url: &'a str, arguments: Arguments) -> Self {
        Self {
            api,
            console_url,
            arguments,
            remarks: Mutex::default(),
        }
    }

    /// Calls the RPC that a request belongs to.
    pub(crate) async fn rpc<Q: UnaryRequest>(&self, request: Q) -> Result<Q::Response> {
        let response = self.api.call(Q::method(), erase(request)).await;
        response.map(downcast)
    }

    /// An argument that is an expression; `None` if it is absent.
    pub(crate) fn audience(&self, name: &str) -> Option<Audience> {
        present(self.arguments.text(name)).map(audience)
    }

    pub(crate) fn warn(&self, warnings: impl IntoIterator<Item = String>) {
        self.remarks.lock().warnings.extend(warnings);
    }

    pub(crate) fn note_unknown_value(&self, entry: Value) {
        self.remarks.lock().unknown_values.push(entry);
    }

    pub(crate) fn note_truncated(&self, note: String) {
        self.remarks.lock().truncated.push(note);
    }

    pub(crate) fn note_withheld(&self) {
        self.remarks.lock().has_withheld = true;
    }

    /// The first `limit` items. If there are more, the result says so.
    pub(crate) fn first(&self, limit: usize, what: &str, mut items: Vec<Value>) -> Vec<Value> {
        if items.len() > limit {
            self.note_truncated(format!("only {limit} of {} {what} are shown", items.len()));
            items.truncate(limit);
        }
        items
    }

    /// The items that the arguments `offset` and `limit` select.
    pub(crate) fn page(&self, what: &str, items: Vec<Value>) -> Vec<Value> {
        let offset = self.arguments.number("offset") as usize;
        let end = offset + self.arguments.number("limit") as usize;
        if items.len() > end {
            let total = items.len();
            self.note_truncated(format!(
                "there are {total} {what}: continue at offset {end}"
            ));
        }
        items.into_iter().take(end).skip(offset).collect()
    }

    /// Adds the remarks to a result, which is an object.
    pub(crate) fn with_remarks(&self, mut result: Value) -> Value {
        let remarks = std::mem::take(&mut *self.remarks.lock());
        if !remarks.warnings.is_empty() {
            result["warnings"] = json!(remarks.warnings);
        }
        if !remarks.unknown_values.is_empty() {
            result["unknown_values"] = Value::Array(remarks.unknown_values);
        }
        if !remarks.truncated.is_empty() {
            result["truncated"] = json!(remarks.truncated);
        }
        if remarks.has_withheld {
            result["withheld"] = json!(
                "some values are omitted because they could identify a person: names, codes, \
                 free text, contact details, and values that too few people have"
            );
        }
        result
    }
}

pub(crate) fn audience(expression: &str) -> Audience {
    let expression = Some(expression.to_owned().into());
    Audience { expression }
}

/// `None` for the empty string, which results omit.
pub(crate) fn present(text: &str) -> Option<&str> {
    (!text.is_empty()).then_some(text)
}

/// A statistic with four decimal places.
pub(crate) fn rounded(number: f64) -> f64 {
    (number * 1e4).round() / 1e4
}

pub(crate) fn invalid(message: String) -> RemoteError {
    error(ErrorKind::Invalid, message)
}

pub(crate) fn error(kind: ErrorKind, message: String) -> RemoteError {
    RemoteError::new(kind, tagma_proto::bounded_message(message))
}
