//! The settings of a stream of change envelopes.

use std::str::FromStr;

use glob::{MatchOptions, Pattern};
use tagma_core::schema::{CLEAR_COLUMN, ColumnType, DELETED_COLUMN, TableKind, TableSchema};

/// The version column that the stream fills from the source's log position.
pub(super) const VERSION_COLUMN: &str = "_version";

/// The format in which a topic holds row changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Envelope {
    /// Debezium's JSON, with or without schemas.
    Debezium,
    /// The flat messages of Canal, and TiCDC's Canal-JSON.
    Canal,
}

impl Envelope {
    /// The name in flags and settings.
    pub fn name(self) -> &'static str {
        match self {
            Self::Debezium => "debezium",
            Self::Canal => "canal",
        }
    }

    /// The envelope that a flattened message is in, given a test for its paths of keys.
    pub(crate) fn detect(has: &dyn Fn(&str) -> bool) -> Option<Self> {
        if has("op") && has("source.ts_ms") || has("payload.op") && has("payload.source.ts_ms") {
            return Some(Self::Debezium);
        }
        let has_rows = has("data") && has("database") && has("table");
        (has("type") && (has("isDdl") || has_rows)).then_some(Self::Canal)
    }
}

impl FromStr for Envelope {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut all = [Self::Debezium, Self::Canal].into_iter();
        all.find(|envelope| envelope.name() == text)
            .ok_or("expected debezium or canal")
    }
}

/// Names of source tables, separated by commas, in which `*` stands for any characters.
#[derive(Debug, Clone)]
pub struct SourceTables(Vec<Pattern>);

impl SourceTables {
    /// Whether it is a single name.
    pub(super) fn is_one(&self) -> bool {
        matches!(self.0.as_slice(), [only] if !only.as_str().contains(['*', '?', '[']))
    }

    /// Whether a pattern matches a table, whose qualified name is `parts`.
    pub(super) fn contains(&self, parts: &[String]) -> bool {
        let options = MatchOptions {
            case_sensitive: false,
            ..MatchOptions::new()
        };
        let mut names: Vec<String> = (0..parts.len()).map(|n| parts[n..].join(".")).collect();
        if let [database, _schema, table] = parts {
            names.push(format!("{database}.{table}"));
        }
        // A `*` must not match across a dot, or `shop*` would select every table of that database.
        let matches = |pattern: &Pattern, name: &String| {
            pattern.as_str().matches('.').count() == name.matches('.').count()
                && pattern.matches_with(name, options)
        };
        let mut patterns = self.0.iter();
        patterns.any(|pattern| names.iter().any(|name| matches(pattern, name)))
    }
}

impl FromStr for SourceTables {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let pattern = |name: &str| {
            Pattern::new(name.trim())
                .ok()
                .filter(|_| !name.trim().is_empty())
        };
        let patterns: Option<Vec<Pattern>> = text.split(',').map(pattern).collect();
        patterns
            .map(Self)
            .ok_or("expected names such as orders, shop.orders or orders_*, separated by commas")
    }
}

/// How a topic's envelopes are read.
#[derive(Debug, Clone)]
pub struct ChangeOptions {
    /// Their format.
    pub envelope: Envelope,
    /// The topic's name.
    pub topic: String,
    /// The tables to read; changes of others are skipped. `None`: the topic must have only one
    /// table, which is named like the destination or like the end of the topic.
    pub source_tables: Option<SourceTables>,
    /// Whether to continue after a source table was truncated or dropped.
    pub skips_truncates: bool,
    /// Whether each partition continues past the first change that has lost a column.
    pub allows_missing_columns: bool,
}

impl ChangeOptions {
    /// Checks that changes can be applied to `table`.
    ///
    /// # Errors
    /// What to change in the table's definition.
    pub(crate) fn check(table: &TableSchema) -> Result<(), String> {
        let problem = match table.kind {
            TableKind::Events => {
                "is an events table, which cannot update or delete rows: convert it to kind keyed, \
                 with the source's primary key as `key` and `key_scope: table`"
            }
            TableKind::Attributes if table.column(CLEAR_COLUMN).is_none() => {
                "would keep a value that the source sets to NULL: add the column `_clear: text`"
            }
            _ if table.column(DELETED_COLUMN).is_some() => {
                "stores a column named `_deleted`, so its rows cannot be deleted: use another table"
            }
            _ if takes_source_versions(table)
                && table.column(VERSION_COLUMN).map(|c| c.column_type)
                    != Some(ColumnType::Text) =>
            {
                "must declare its version column as `_version: text`"
            }
            _ => return Ok(()),
        };
        Err(format!(
            "cannot apply changes: table `{}` {problem}",
            table.name
        ))
    }

    /// The warning for a table that cannot tell a repeated change from a new one.
    pub(crate) fn warning(table: &TableSchema) -> Option<String> {
        (table.kind.has_key() && table.version.is_none()).then(|| {
            format!(
                "table `{}` has no version, so changes apply in the order of arrival, even if the \
                 producer repeats old ones: declare tables with `version: _version` and \
                 `_version: text`",
                table.name
            )
        })
    }

    /// Whether a source table is the one that a stream without `source_tables` expects.
    pub(super) fn is_expected(&self, source: &str, table: &TableSchema) -> bool {
        let (source, topic) = (source.to_lowercase(), self.topic.to_lowercase());
        let prefix = topic.strip_suffix(&source);
        source == table.name.as_str()
            || prefix.is_some_and(|prefix| prefix.is_empty() || prefix.ends_with(['.', '_', '-']))
    }
}

/// Whether the stream fills the table's version column.
pub(super) fn takes_source_versions(table: &TableSchema) -> bool {
    let version = table.version.as_ref();
    version.is_some_and(|name| name.as_str() == VERSION_COLUMN)
}
