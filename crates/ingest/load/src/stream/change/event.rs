//! A change event, whichever envelope it came in. Values stay as they are written, so that numbers
//! keep every digit.

use std::borrow::Cow;

use tagma_cells::Members;

/// A message about one source table.
pub(super) struct Event<'a> {
    /// The database, the schema if there is one, and the table.
    pub(super) table: Vec<String>,
    /// The name of the source server; empty if the envelope has none.
    pub(super) server: String,
    /// An error matters only if the table is one that is read.
    pub(super) action: Result<Action<'a>, String>,
}

/// What has happened to a table.
pub(super) enum Action<'a> {
    /// Rows were removed without being listed.
    Truncate,
    Change(Changes<'a>),
}

/// The rows that one message changes.
pub(super) struct Changes<'a> {
    pub(super) rows: Vec<RowChange<'a>>,
    /// The source time, in milliseconds since the Unix epoch.
    pub(super) time_ms: u64,
    /// The position in the source's log, most significant number first. Empty for a snapshot.
    pub(super) position: Vec<u128>,
    /// The JSON that describes the columns, if there is any.
    pub(super) schema: Option<&'a str>,
    /// Canal's JDBC type codes.
    pub(super) sql_types: Option<&'a str>,
    /// Whether an old row can have `0` or an empty string for a value that was not logged.
    pub(super) has_fillers: bool,
    /// For a row of a snapshot: Debezium's mark of its place, such as `first`, `true` or `last`.
    pub(super) snapshot: Option<Cow<'a, str>>,
}

/// One row before and after a change.
pub(super) enum RowChange<'a> {
    /// Also a row of a snapshot.
    Insert(Object<'a>),
    Update {
        before: Option<Object<'a>>,
        after: Object<'a>,
    },
    Delete(Object<'a>),
}

/// The keys of a JSON object, each with its value as JSON.
#[derive(Debug, Clone, Default)]
pub(super) struct Object<'a>(pub(super) Vec<(Cow<'a, str>, &'a str)>);

impl<'a> Object<'a> {
    /// `None` if the valid JSON `json` is not an object.
    pub(super) fn parse(json: &'a str) -> Option<Self> {
        let json = Some(json).filter(|json| json.trim_start().starts_with('{'))?;
        let members = Members::of(json).map(|(key, value)| Some((text(key)?, value)));
        members.collect::<Option<_>>().map(Self)
    }

    /// `None` if the key is missing or null.
    pub(super) fn get(&self, key: &str) -> Option<&'a str> {
        let found = self.0.iter().find(|(name, _)| name == key);
        found
            .map(|(_, value)| *value)
            .filter(|value| *value != "null")
    }

    pub(super) fn has(&self, key: &str) -> bool {
        self.0.iter().any(|(name, _)| name == key)
    }

    pub(super) fn object(&self, key: &str) -> Option<Self> {
        Self::parse(self.get(key)?)
    }

    pub(super) fn text(&self, key: &str) -> Option<Cow<'a, str>> {
        text(self.get(key)?)
    }

    /// A whole number, with or without quotes.
    pub(super) fn number(&self, key: &str) -> Option<u128> {
        self.get(key)?.trim_matches('"').parse().ok()
    }

    /// A time in milliseconds since the Unix epoch, unless it is 0 or not plausible as one.
    pub(super) fn time_ms(&self, key: &str) -> Option<u64> {
        let time = u64::try_from(self.number(key)?).ok();
        time.filter(|time| (1..10_u64.pow(13)).contains(time))
    }

    /// The non-empty strings under `keys`.
    pub(super) fn names(&self, keys: &[&str]) -> Vec<String> {
        let names = keys.iter().filter_map(|key| self.text(key));
        names
            .filter(|name| !name.is_empty())
            .map(Cow::into_owned)
            .collect()
    }
}

/// The contents of a JSON string; `None` for any other value.
pub(super) fn text(json: &str) -> Option<Cow<'_, str>> {
    let inside = json.strip_prefix('"')?.strip_suffix('"')?;
    if !inside.contains('\\') {
        return Some(Cow::Borrowed(inside));
    }
    serde_json::from_str(json).ok().map(Cow::Owned)
}

/// A string as JSON.
pub(super) fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}
