//! The rendered content of one message.

use std::sync::Arc;

use serde_json::{Map, Value};

/// Rendered fields by name. The entry `key` of the map field `data` is named `data.key`.
///
/// Clones share their strings.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Content(Arc<[(Arc<str>, String)]>);

impl Content {
    /// The value of a field.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.iter()
            .find(|(key, _)| *key == name)
            .map(|(_, value)| value)
    }

    /// The value of a field, or the empty string.
    pub fn text(&self, name: &str) -> &str {
        self.get(name).unwrap_or_default()
    }

    /// All names and values.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (&**name, value.as_str()))
    }

    /// The keys and values of the map field `name`.
    pub fn entries<'a>(&'a self, name: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.iter().filter_map(move |(key, value)| {
            Some((key.strip_prefix(name)?.strip_prefix('.')?, value))
        })
    }

    /// The map field `name` as a JSON object of strings.
    pub fn object(&self, name: &str) -> Map<String, Value> {
        self.entries(name)
            .map(|(key, value)| (key.to_owned(), value.into()))
            .collect()
    }

    /// All fields as a JSON object, in which map fields are nested.
    pub fn to_json(&self) -> Value {
        let mut json = Value::Object(Map::new());
        for (name, value) in self.iter() {
            match name.split_once('.') {
                Some((field, key)) => json[field][key] = value.into(),
                None => json[name] = value.into(),
            }
        }
        json
    }
}

impl<N: Into<Arc<str>>, V: Into<String>> FromIterator<(N, V)> for Content {
    fn from_iter<I: IntoIterator<Item = (N, V)>>(fields: I) -> Self {
        Self(
            fields
                .into_iter()
                .map(|(name, value)| (name.into(), value.into()))
                .collect(),
        )
    }
}
