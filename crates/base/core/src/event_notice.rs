//! Why the figures of a business event may be wrong, and the warnings that say so.

use serde::{Deserialize, Serialize};

use crate::{
    Diagnostic, LogIndex, Message, ToMessage, message, schema::Name, segment::Warning,
    sql_text::string_literal,
};

/// What the reader of a business event should know.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EventNotice {
    /// The business event.
    pub event: Name,
    /// The log entry that last changed the event's definition.
    pub version: LogIndex,
    /// Whether a user has confirmed the definition.
    pub confirmed: bool,
    /// The lines whose status is in no class, most frequent first.
    pub unclassified: Vec<ExcludedLines>,
    /// The lines that would count but have no time.
    pub without_time: Vec<ExcludedLines>,
    /// The lines and refunds that do not fit their orders.
    pub order_problems: Vec<OrderProblem>,
    /// Why `unclassified`, `without_time` and `order_problems` may be incomplete or outdated.
    pub incomplete: Option<EventWarning>,
    /// The unresolved problems of its tables.
    pub table_problems: Vec<TableProblem>,
}

/// A change of a table's data that may make figures wrong, until a user resolves it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TableProblem {
    /// The table.
    pub table: Name,
    /// Identifies it among the table's problems.
    pub id: String,
    /// `repeated_rows`, `respelled_value` or `total_changed`.
    pub kind: String,
    /// The load that caused it, if one did.
    pub load: Option<u64>,
    /// What is wrong and what to do.
    pub message: Message,
}

/// How some rows of a business event's source are inconsistent with their orders.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[derive(strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum OrderProblemKind {
    /// Lines whose order has not arrived. They do not count.
    WaitingLines,
    /// Refunds whose order is missing. They are subtracted.
    RefundWithoutOrder,
    /// Refunds that are subtracted although their order does not count.
    RefundOfUncountedOrder,
    /// Refunds of which some are positive and some negative. All are subtracted.
    MixedRefundSigns,
    /// Orders that another source has too. They count twice.
    SharedOrders,
    /// Refunds in the own table of a source with a `total` that repeat the order and amount of
    /// another refund. All are subtracted.
    RepeatedRefunds,
}

/// Rows of one source that do not fit their orders.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct OrderProblem {
    /// What is wrong.
    pub kind: OrderProblemKind,
    /// The source.
    pub source: Name,
    /// For [`OrderProblemKind::SharedOrders`], the other source that has the orders.
    pub other: Option<Name>,
    /// The number of lines, refunds or orders.
    pub rows: u64,
    /// Their total amount as decimal text, if it is known.
    pub amount: Option<String>,
}

/// Lines of one source that a business event does not count.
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

/// One warning about the business event that it names, or about a table.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum EventWarning {
    /// Its definition is only a proposal.
    Unconfirmed(Name),
    /// These lines have a status that is in no class.
    Unclassified(Name, ExcludedLines),
    /// These lines have no time.
    WithoutTime(Name, ExcludedLines),
    /// The check of the event's rows could not be completed.
    Unchecked(Name),
    /// These rows do not fit their orders.
    Order(Name, OrderProblem),
    /// The check of the event's newest rows has not finished yet.
    OrdersUnchecked(Name),
    /// Its sources or refunds share more orders across owners than can be matched.
    PartlyMatched(Name),
    /// The check has found problems, whose figures the caller may not see.
    Withheld(Name),
    /// A table that is read, through an event or directly, has this problem.
    Table(Box<TableProblem>),
}

impl EventNotice {
    /// Whether there is nothing to report.
    pub fn is_empty(&self) -> bool {
        self.warnings().is_empty()
    }

    /// The warnings that report everything in the notice.
    pub fn warnings(&self) -> Vec<Warning> {
        let event = || self.event.clone();
        let mut found = Vec::new();
        if !self.confirmed {
            found.push(EventWarning::Unconfirmed(event()));
        }
        for lines in &self.unclassified {
            found.push(EventWarning::Unclassified(event(), lines.clone()));
        }
        for lines in &self.without_time {
            found.push(EventWarning::WithoutTime(event(), lines.clone()));
        }
        for problem in &self.order_problems {
            found.push(EventWarning::Order(event(), problem.clone()));
        }
        found.extend(self.incomplete.clone());
        for problem in &self.table_problems {
            found.push(EventWarning::Table(Box::new(problem.clone())));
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

impl OrderProblemKind {
    /// The name in responses.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

impl OrderProblem {
    fn message(&self, event: &Name) -> Message {
        let Self { source, rows, .. } = self;
        let mut message = match self.kind {
            OrderProblemKind::WaitingLines => message!(
                "event_waiting_lines",
                "event `{event}` excludes lines of `{source}` whose order has not arrived \
                 ({rows}): load their orders",
                event,
                source,
                rows
            ),
            OrderProblemKind::RefundWithoutOrder => message!(
                "event_refund_without_order",
                "event `{event}` subtracts refunds of `{source}` whose order is missing ({rows}): \
                 load their orders",
                event,
                source,
                rows
            ),
            OrderProblemKind::RefundOfUncountedOrder => message!(
                "event_refund_of_uncounted_order",
                "event `{event}` subtracts refunds of `{source}` whose order is not counted \
                 ({rows}): check its statuses and refunds, and apply it again",
                event,
                source,
                rows
            ),
            OrderProblemKind::MixedRefundSigns => message!(
                "event_mixed_refund_signs",
                "event `{event}` subtracts both positive and negative refunds of `{source}` \
                 ({rows}): check whether some of them reverse a refund",
                event,
                source,
                rows
            ),
            OrderProblemKind::RepeatedRefunds => message!(
                "event_repeated_refunds",
                "event `{event}` subtracts refunds of `{source}` that repeat the order and amount \
                 of another ({rows}): if they were sent twice, exclude them in the refunds' \
                 `where`",
                event,
                source,
                rows
            ),
            OrderProblemKind::SharedOrders => message!(
                "event_shared_orders",
                "event `{event}` counts orders twice that are in both `{source}` and `{other}` \
                 ({rows}): set `yields_to` in the source that must not count them",
                event,
                source,
                other = self.other.as_ref().unwrap_or(source),
                rows
            ),
        };
        if let Some(amount) = &self.amount {
            message.text = message
                .text
                .replacen("): ", &format!(", amount {amount}): "), 1);
        }
        message.with_optional("amount", self.amount.as_ref())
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
            Self::Order(event, problem) => problem.message(event),
            Self::Table(problem) => problem.message.clone(),
            Self::OrdersUnchecked(event) => message!(
                "event_orders_not_checked",
                "the newest rows of event `{event}` have not been checked for unclassified \
                 statuses, or for rows that do not fit their orders: repeat the request later",
                event
            ),
            Self::PartlyMatched(event) => message!(
                "event_partly_matched",
                "event `{event}` may count older orders or their refunds wrongly, because too many \
                 have another customer in another table: give them the same identifiers there",
                event
            ),
            Self::Withheld(event) => message!(
                "event_problems_withheld",
                "event `{event}` excludes some rows or may count them wrongly, possibly only rows \
                 that you cannot see: ask a user who sees all rows for the details",
                event
            ),
            Self::Unchecked(event) => Message::new(
                format!("event `{event}` could not be checked for unclassified statuses"),
                Diagnostic::new("event_not_checked").with("event", event),
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shared_orders_name_both_sources_and_their_amount() {
        let name = |text: &str| Name::new(text).expect("a name");
        let problem = OrderProblem {
            kind: OrderProblemKind::SharedOrders,
            source: name("erp"),
            other: Some(name("web")),
            rows: 2,
            amount: Some("600.00".to_owned()),
        };
        let message = EventWarning::Order(name("purchase"), problem).to_message();
        let expected = "in both `erp` and `web` (2, amount 600.00): set `yields_to`";
        assert!(message.text.contains(expected), "{}", message.text);
    }
}
