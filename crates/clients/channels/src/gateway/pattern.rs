//! A text with `{{ name }}` placeholders, whose values are encoded for their place.
//!
//! It has no filters or logic, so nothing in a template can turn the encoding off.

use percent_encoding::utf8_percent_encode;
use serde_json::Value;
use tagma_core::message;

use crate::{ChannelError, signature::RESERVED};

/// What a pattern is the text of.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    Url,
    Form,
    /// Within quotes, a value is escaped text. Elsewhere it is a JSON value.
    Json,
    Header,
    /// The input of a signature, which is not sent.
    Signed,
}

pub(super) struct Pattern {
    place: Place,
    /// The text before the first placeholder.
    pub(super) start: String,
    /// Each placeholder's name, and the text after it.
    parts: Vec<(String, String)>,
}

impl Pattern {
    /// A placeholder that is not closed gets the name `{{`, which no variable has.
    pub(super) fn new(place: Place, source: &str) -> Self {
        let mut pieces = source.split("{{");
        let start = pieces.next().unwrap_or_default().to_owned();
        let parts = pieces.map(|piece| {
            let (name, text) = piece.split_once("}}").unwrap_or(("{{", ""));
            (name.trim().to_owned(), text.to_owned())
        });
        Self {
            place,
            start,
            parts: parts.collect(),
        }
    }

    pub(super) fn place(&self) -> Place {
        self.place
    }

    pub(super) fn names(&self) -> Vec<&str> {
        self.parts.iter().map(|part| part.0.as_str()).collect()
    }

    /// The text with `x` for every value. That letter continues no escape sequence.
    pub(super) fn sample(&self) -> Result<String, ChannelError> {
        self.fill(&|_| Some("x".into()))
    }

    /// `variables` is an object. A missing entry of one of its maps is an error, because a
    /// misspelled name would otherwise clear a field at the receiver.
    pub(super) fn render(&self, variables: &Value) -> Result<String, ChannelError> {
        self.fill(&|name| match name.split_once('.') {
            Some((map, key)) => variables[map].get(key).cloned(),
            None => Some(variables[name].clone()),
        })
    }

    fn fill(&self, value_of: &dyn Fn(&str) -> Option<Value>) -> Result<String, ChannelError> {
        let mut output = self.start.clone();
        let mut is_quoted = has_odd_quotes(&self.start);
        for (name, after) in &self.parts {
            let value = value_of(name).ok_or_else(|| {
                ChannelError::Invalid(message!(
                    "request_value_missing",
                    "the channel's request needs `{name}`, which the delivery does not have",
                    name
                ))
            })?;
            let text = text_of(&value);
            let is_unfit = match self.place {
                // No encoding keeps these from naming another resource.
                Place::Url => !output.contains('?') && ["", ".", ".."].contains(&text.as_str()),
                Place::Header => text.contains(char::is_control),
                Place::Form | Place::Json | Place::Signed => false,
            };
            if is_unfit {
                let problem = format!("the value of `{name}` cannot be put in the request");
                return Err(ChannelError::rejected("bad_value", &problem));
            }
            match self.place {
                Place::Url | Place::Form => output.extend(utf8_percent_encode(&text, RESERVED)),
                Place::Json if is_quoted => {
                    let quoted = Value::String(text).to_string();
                    output.push_str(&quoted[1..quoted.len() - 1]);
                }
                Place::Json => output.push_str(&value.to_string()),
                Place::Header | Place::Signed => output.push_str(&text),
            }
            output.push_str(after);
            is_quoted ^= has_odd_quotes(after);
        }
        if self.place == Place::Form {
            // The template's own text can need encoding too.
            let pairs = form_urlencoded::parse(output.trim().as_bytes());
            return Ok(form_urlencoded::Serializer::new(String::new())
                .extend_pairs(pairs)
                .finish());
        }
        Ok(output)
    }
}

/// Null is empty, and a list or a map is its JSON.
pub(super) fn text_of(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

fn has_odd_quotes(json: &str) -> bool {
    let unescaped = json.replace("\\\\", "").replace("\\\"", "");
    unescaped.matches('"').count() % 2 == 1
}
