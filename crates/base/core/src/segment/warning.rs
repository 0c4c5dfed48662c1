//! Warnings about queries that are valid, but whose result may not be what the user expects.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{
    Message, ToMessage, diagnostic::Diagnostic, event_notice::EventWarning, id::LogIndex,
    schema::Name,
};

/// A warning that is returned with a query's result.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Warning {
    /// A category tag's version has no such value, so no person matches it. This is detected where
    /// the tag's dictionary is available, not by the binder.
    UnknownValue {
        /// The tag.
        tag: Name,
        /// The value that no person has.
        value: String,
    },
    /// Shards continued without the rows of a corrupt log entry.
    MissingRows {
        /// The entry.
        entry: LogIndex,
        /// Number of shards that lack its rows.
        shards: usize,
    },
    /// The query reads a deprecated tag.
    DeprecatedTag {
        /// The tag.
        tag: Name,
        /// The tag to use instead.
        replacement: Option<Name>,
    },
    /// The query reads a tag whose inputs have changed since its last run.
    StaleTag {
        /// The tag.
        tag: Name,
        /// Whether a refresh is running or due.
        refreshing: bool,
    },
    /// The query reads a business event whose figures may be wrong.
    Event(EventWarning),
    /// The query reads a column, and so omits the values of incoming events that did not fit its
    /// type.
    UnparsedValues {
        /// The table.
        table: Name,
        /// The column.
        column: Name,
    },
    /// A condition tests `amount` of a business event whose orders can have several lines.
    TestsLineAmount {
        /// The business event.
        event: Name,
    },
    /// An audience or a row scope excludes the rows of guests.
    GuestsOmitted {
        /// The table or business event that keeps guests.
        table: Name,
    },
    /// The query sums a table's rows, some of which a confirmed business event over it does not
    /// count.
    SumBesideEvent {
        /// The table.
        table: Name,
        /// The business event.
        event: Name,
    },
    /// The query reads the consent table, which is still being updated after a large change.
    ConsentBehind(Name),
    /// The warning of a worker that is too old to send more than its text.
    Text(String),
}

impl Warning {
    /// The warning for translation.
    pub fn diagnostic(&self) -> Diagnostic {
        match self {
            Self::UnknownValue { tag, value } => Diagnostic::new("unknown_value")
                .with("tag", tag)
                .with("value", value),
            Self::MissingRows { entry, shards } => Diagnostic::new("missing_rows")
                .with("entry", entry)
                .with("shards", shards),
            Self::DeprecatedTag { tag, replacement } => Diagnostic::new("deprecated_tag")
                .with("tag", tag)
                .with_optional("replacement", replacement.as_ref()),
            Self::StaleTag { tag, refreshing } if *refreshing => {
                Diagnostic::new("refreshing_tag").with("tag", tag)
            }
            Self::StaleTag { tag, .. } => Diagnostic::new("stale_tag").with("tag", tag),
            Self::Event(warning) => *warning.to_message().diagnostic,
            Self::UnparsedValues { table, column } => Diagnostic::new("unparsed_values_omitted")
                .with("table", table)
                .with("column", column),
            Self::TestsLineAmount { event } => {
                Diagnostic::new("tests_line_amount").with("event", event)
            }
            Self::GuestsOmitted { table } => Diagnostic::new("guests_omitted").with("table", table),
            Self::SumBesideEvent { table, event } => Diagnostic::new("sum_beside_event")
                .with("table", table)
                .with("event", event),
            Self::ConsentBehind(table) => Diagnostic::new("consent_behind").with("table", table),
            Self::Text(_) => Diagnostic::default(),
        }
    }
}

impl ToMessage for Warning {
    fn to_message(&self) -> Message {
        Message::new(self, self.diagnostic())
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UnknownValue { tag, value } => {
                write!(f, "no person has the value '{value}' for tag `{tag}`")
            }
            Self::ConsentBehind(table) => write!(
                f,
                "`{table}` is still being updated after a large change, and lacks refusals: run \
                 this again later. Sends and exports for marketing already omit these people"
            ),
            Self::MissingRows { entry, shards } => write!(
                f,
                "rows of log entry {entry} are missing in {shards} shards because its object was \
                 corrupt: see `tagma cluster skip --help`"
            ),
            Self::DeprecatedTag { tag, replacement } => match replacement {
                Some(other) => write!(f, "tag `{tag}` is deprecated: use `{other}` instead"),
                None => write!(f, "tag `{tag}` is deprecated"),
            },
            Self::StaleTag { tag, refreshing } if *refreshing => write!(
                f,
                "tag `{tag}` is being refreshed: the result uses its previous values"
            ),
            Self::StaleTag { tag, .. } => write!(
                f,
                "tag `{tag}` is out of date and is not being refreshed: see `tagma tag show {tag}`"
            ),
            Self::Event(warning) => write!(f, "{}", warning.to_message()),
            Self::UnparsedValues { table, column } => write!(
                f,
                "the result omits values that did not fit the type of `{table}.{column}`: they are \
                 in `{column}__unparsed`"
            ),
            Self::TestsLineAmount { event } => write!(
                f,
                "`amount` is the amount of one line of `{event}`, and an order can have several; \
                 to test the whole order, use `order_amount`"
            ),
            Self::GuestsOmitted { table } => write!(
                f,
                "the result omits the guests of `{table}`, because an audience or a row scope \
                 contains only people"
            ),
            Self::SumBesideEvent { table, event } => write!(
                f,
                "a sum over `{table}` includes rows that the event `{event}` does not count, such \
                 as cancelled orders; to omit them, read `{event}`"
            ),
            Self::Text(text) => f.write_str(text),
        }
    }
}
