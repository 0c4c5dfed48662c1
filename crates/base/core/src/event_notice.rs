//! Why the figures of a business event may be wrong, and the warnings that say so.

use serde::{Deserialize, Serialize};

use crate::{
    Diagnostic, LogIndex, Message, ToMessage, schema::Name, segment::Warning,
    sql_text::string_literal,
};

/// What the reader of a business event should know.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EventNotice {
    /// The event.
    pub event: Name,
    /// The entry that last changed its definition.
    pub version: LogIndex,
    /// Whether a user has confirmed the definition.
    pub confirmed: bool,
    /// The lines whose status is in no class, most frequent first.
    pub unclassified: Vec<ExcludedLines>,
    /// The lines that would count but have no time.
    pub without_time: Vec<ExcludedLines>,
    /// Whether the counted lines have several currencies.
    pub mixes_currencies: bool,
}

/// Lines of one source that an event does not count.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ExcludedLines {
    /// The source.
    pub source: Name,
    /// Their status; `None` for NULL, and for lines without a time.
    pub status: Option<String>,
    /// Their number.
    pub rows: u64,
    /// Their total amount as decimal text, if they have one.
    pub amount: Option<String>,
}

/// One fact about the named event.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum EventWarning {
    /// Its definition is only a proposal.
    Unconfirmed(Name),
    /// These lines have a status that is in no class.
    Unclassified(Name, ExcludedLines),
    /// These lines have no time.
    WithoutTime(Name, ExcludedLines),
    /// The search for excluded lines failed.
    Unchecked(Name),
    /// Its amounts have several currencies.
    MixedCurrencies(Name),
}

impl EventNotice {
    /// Whether there is nothing to report.
    pub fn is_empty(&self) -> bool {
        self.warnings().is_empty()
    }

    /// A warning for each of its facts.
    pub fn warnings(&self) -> Vec<Warning> {
        let event = || self.event.clone();
        let mut found = Vec::new();
        if self.mixes_currencies {
            found.push(EventWarning::MixedCurrencies(event()));
        }
        if !self.confirmed {
            found.push(EventWarning::Unconfirmed(event()));
        }
        for lines in &self.unclassified {
            found.push(EventWarning::Unclassified(event(), lines.clone()));
        }
        for lines in &self.without_time {
            found.push(EventWarning::WithoutTime(event(), lines.clone()));
        }
        found.into_iter().map(Warning::Event).collect()
    }
}

impl ExcludedLines {
    fn described(&self) -> String {
        let noun = if self.rows == 1 { "row" } else { "rows" };
        let rows = format!("{} {noun} of `{}`", self.rows, self.source);
        match &self.amount {
            Some(amount) => format!("{rows} (amount {amount})"),
            None => rows,
        }
    }
}

impl ToMessage for EventWarning {
    fn to_message(&self) -> Message {
        match self {
            Self::Unconfirmed(event) => Message::new(
                format!("event `{event}` is unconfirmed: check its definition and confirm it"),
                Diagnostic::new("event_unconfirmed").with("event", event),
            ),
            Self::Unclassified(event, lines) => {
                let status = lines.status.as_deref();
                let text = format!(
                    "event `{event}` excludes {} with the unclassified status {}: classify it as \
                     counted, pending, cancelled or refunded",
                    lines.described(),
                    status.map_or_else(|| "NULL".to_owned(), string_literal)
                );
                let diagnostic = Diagnostic::new("unclassified_status")
                    .with("event", event)
                    .with("source", &lines.source)
                    .with_optional("status", status)
                    .with("rows", lines.rows)
                    .with_optional("amount", lines.amount.as_ref());
                Message::new(text, diagnostic)
            }
            Self::WithoutTime(event, lines) => Message::new(
                format!(
                    "event `{event}` excludes {} without a time",
                    lines.described()
                ),
                Diagnostic::new("event_lines_without_time")
                    .with("event", event)
                    .with("source", &lines.source)
                    .with("rows", lines.rows)
                    .with_optional("amount", lines.amount.as_ref()),
            ),
            Self::MixedCurrencies(event) => Message::new(
                format!(
                    "event `{event}` adds up amounts in different currencies: select one currency \
                     in its `where`, or convert its `amount`"
                ),
                Diagnostic::new("event_mixes_currencies").with("event", event),
            ),
            Self::Unchecked(event) => Message::new(
                format!("event `{event}` could not be checked for unclassified statuses"),
                Diagnostic::new("event_not_checked").with("event", event),
            ),
        }
    }
}
