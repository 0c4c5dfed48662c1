//! Fills the inputs into a part, by the notation that `parts.yaml` describes.

use std::collections::BTreeSet;

use serde_json::{Map, Value};
use tagma_core::{business_event::column, segment::print_scalar, sql_text::quoted};

use super::inputs::{Input, Inputs};

/// The keys whose strings are in the segment language.
const EXPRESSIONS: [&str; 4] = ["when", "expr", "audience", "first"];

/// Why a part, or a piece of one, does not apply.
pub(super) enum Skipped {
    /// It lacks the input with this key.
    Lacks(String),
    /// The input of its `unless` exists.
    Unneeded,
}

pub(super) struct Renderer<'a> {
    inputs: &'a Inputs,
    language: &'a str,
    /// The keys that omitted items and alternatives lack.
    pub(super) omitted: BTreeSet<String>,
}

impl<'a> Renderer<'a> {
    pub(super) fn new(inputs: &'a Inputs, language: &'a str) -> Self {
        Self {
            inputs,
            language,
            omitted: BTreeSet::new(),
        }
    }

    /// Renders the value of `key`.
    pub(super) fn render(&mut self, key: &str, json: &Value) -> Result<Value, Skipped> {
        match json {
            Value::String(text) => self.text(key, text).map(Value::String),
            Value::Array(items) => self.items(key, items, usize::MAX).map(Value::Array),
            Value::Object(keys) => self.map(key, keys),
            Value::Null | Value::Bool(_) | Value::Number(_) => Ok(json.clone()),
        }
    }

    fn map(&mut self, key: &str, keys: &Map<String, Value>) -> Result<Value, Skipped> {
        let mut rendered = Map::new();
        if let Some(Value::Array(alternatives)) = keys.get("either") {
            match self.items(key, alternatives, 1)?.pop().unwrap_or_default() {
                Value::Object(chosen) => rendered = chosen,
                other => return Ok(other),
            }
        }
        if let Some(input) = keys.get("unless")
            && self.render(key, input).is_ok()
        {
            return Err(Skipped::Unneeded);
        }
        if let Some(input) = keys.get("needs") {
            self.render(key, input)?;
        }
        if let Some(text) = keys.get(self.language).filter(|_| key != "display") {
            return self.render(key, text);
        }
        for (key, value) in keys {
            if !["either", "needs", "unless"].contains(&key.as_str()) {
                rendered.insert(key.clone(), self.render(key, value)?);
            }
        }
        Ok(Value::Object(rendered))
    }

    /// The first `limit` items that have their inputs. At least one must.
    fn items(&mut self, key: &str, items: &[Value], limit: usize) -> Result<Vec<Value>, Skipped> {
        let mut rendered = Vec::new();
        let mut last = Skipped::Unneeded;
        for item in items {
            if rendered.len() == limit {
                break;
            }
            match self.render(key, item) {
                Ok(item) => rendered.push(item),
                Err(Skipped::Lacks(input)) => {
                    self.omitted.insert(input.clone());
                    last = Skipped::Lacks(input);
                }
                Err(Skipped::Unneeded) => {}
            }
        }
        if rendered.is_empty() {
            return Err(last);
        }
        Ok(rendered)
    }

    fn text(&self, key: &str, text: &str) -> Result<String, Skipped> {
        let mut pieces = text.split("${");
        let mut rendered = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            let (placeholder, rest) = piece.split_once('}').unwrap_or((piece, ""));
            let found = placeholder.split('|').find_map(|one| self.inputs.get(one));
            let first = placeholder.split('|').next().unwrap_or_default();
            rendered += &match found.ok_or_else(|| Skipped::Lacks(first.to_owned()))? {
                Input::Text(text) => text.clone(),
                Input::Definition(name, _) | Input::Name(name) => match key {
                    "sql" => quoted(name),
                    _ if EXPRESSIONS.contains(&key) => print_scalar(&column(name)),
                    _ => name.to_string(),
                },
            };
            rendered += rest;
        }
        Ok(rendered)
    }
}
