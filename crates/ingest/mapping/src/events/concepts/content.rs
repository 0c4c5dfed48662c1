//! [`Content`]: what a table holds if it is not a table of orders.

use tagma_core::{
    business_event::{Definitions, EventKind},
    error::ServiceResult as Result,
    schema::{ColumnType, TableSchema},
};

use super::words::{
    ARRIVAL_TIME, BALANCE, BOOKING_TABLE, CARD_NUMBER, CARD_TABLE, CONSUMED, CONSUMPTION, EXPIRY,
    LEDGER_TABLE, NO_SHOW, ONLINE, OTHER_TIME, OUTCOME, REMAINING, REMAINING_VALUE, SERVICE_TABLE,
    TOP_UP_TABLE, TOTAL_SESSIONS, UNRELATED_TABLE, USED_SESSIONS, VISIT_TABLE,
};
use crate::events::{
    host::Host,
    lookups::MATCH_PERCENT_MIN,
    sample::Sample,
    source::texts,
    words::{
        AMOUNT, EVENT, ORDER_TABLE, PAID, PAYMENT_METHOD, PRICE, Role, data_columns, is_code,
        is_number, is_text, is_time,
    },
};

/// What the rows of a table are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Content {
    /// Consumptions, visits or bookings.
    Event(EventKind),
    /// Cards with what is left on them. Each export replaces the last one.
    Cards,
    /// Money that is put on cards.
    TopUps,
}

/// The names of a table or a file, and its columns without identifiers.
pub(crate) struct Headers<'a> {
    pub(crate) table: Vec<&'a str>,
    pub(crate) columns: Vec<(&'a str, ColumnType)>,
}

impl<'a> Headers<'a> {
    pub(crate) fn of(table: &'a TableSchema) -> Self {
        let mut names = vec![table.name.as_str()];
        names.extend(table.labels.display.values().map(String::as_str));
        let columns = data_columns(table).map(|one| (one.name.as_str(), one.column_type));
        Self {
            table: names,
            columns: columns.collect(),
        }
    }

    /// Whether a date is not that of the service in a row, such as the day its card was bought.
    pub(crate) fn is_other_time(column: &str) -> bool {
        OTHER_TIME.rank(&[column]).is_some()
    }

    fn is(&self, role: &Role) -> bool {
        role.rank(&self.table).is_some()
    }

    fn has(&self, role: &Role, suits: fn(ColumnType) -> bool) -> bool {
        let mut columns = self.columns.iter();
        columns.any(|(name, found)| suits(*found) && role.rank(&[*name]).is_some())
    }

    fn has_money(&self) -> bool {
        let roles = [PAID, AMOUNT, PRICE];
        roles.iter().any(|role| self.has(role, is_number))
    }

    fn has_payments(&self) -> bool {
        self.has(&PAYMENT_METHOD, is_text) || self.has(&PAID, is_number)
    }

    /// A ledger has a balance too, but on every row of a card.
    fn lists_cards(&self) -> bool {
        let ledgers = [
            LEDGER_TABLE,
            CONSUMPTION,
            TOP_UP_TABLE,
            VISIT_TABLE,
            BOOKING_TABLE,
        ];
        let has_terms = self.has(&TOTAL_SESSIONS, is_number) || self.has(&EXPIRY, is_time);
        let has_movements = self.has(&CONSUMED, is_number) && !has_terms;
        if has_movements || ledgers.iter().any(|role| self.is(role)) {
            return false;
        }
        let has_sessions = self.has(&REMAINING, is_number)
            || (self.has(&TOTAL_SESSIONS, is_number) && self.has(&USED_SESSIONS, is_number));
        let has_value = self.has(&BALANCE, is_number) || self.has(&REMAINING_VALUE, is_number);
        let is_sales = self.is(&ORDER_TABLE) || self.has(&PAYMENT_METHOD, is_text);
        if has_sessions {
            return self.has(&EXPIRY, is_time) || !(is_sales || self.is(&SERVICE_TABLE));
        }
        has_value && !is_sales && (self.is(&CARD_TABLE) || self.has(&CARD_NUMBER, is_code))
    }

    /// What the names suggest.
    pub(crate) fn content(&self) -> Option<Content> {
        let is_sales = self.is(&ORDER_TABLE) && self.has_money();
        let is_visit = self.is(&VISIT_TABLE) || self.has(&ARRIVAL_TIME, is_time);
        let has_cards = self.has(&CARD_NUMBER, is_code) || self.has(&REMAINING, is_number);
        let uses_cards = self.has(&CONSUMED, is_number) && (has_cards || !is_sales);
        let kind = if self.is(&UNRELATED_TABLE) {
            return None;
        } else if self.lists_cards() {
            return Some(Content::Cards);
        } else if self.is(&TOP_UP_TABLE) {
            return self.has_money().then_some(Content::TopUps);
        } else if self.is(&CONSUMPTION) && !(is_sales && self.has_payments()) {
            EventKind::Consumption
        } else if self.is(&BOOKING_TABLE) || self.has(&NO_SHOW, |_| true) {
            EventKind::Booking
        } else if self.has_payments() || self.has(&ONLINE, |_| true) {
            return None;
        } else if uses_cards || (self.is(&SERVICE_TABLE) && !is_sales) {
            EventKind::Consumption
        } else if is_visit && !self.has_money() {
            EventKind::Visit
        } else {
            return None;
        };
        Some(Content::Event(kind))
    }

    /// Whether its amounts are the sales if no other table has any, as the prices of appointments
    /// are. What is taken from a card never is: it was paid earlier.
    pub(crate) fn may_have_sales(&self) -> bool {
        match self.content() {
            None | Some(Content::TopUps) => true,
            Some(Content::Cards) => self.is(&ORDER_TABLE) && self.has_money(),
            Some(Content::Event(_)) => {
                let is_prepaid = self.is(&CONSUMPTION) || self.has(&CONSUMED, is_number);
                self.has_money() && (!is_prepaid || self.has(&PAYMENT_METHOD, is_text))
            }
        }
    }
}

/// The kind of event in a table with a customer and a time. Beyond its names, missed appointments
/// show a booking, and the numbers of prepaid cards a consumption.
pub(super) async fn event_kind(
    host: &dyn Host,
    saved: &Definitions<'_>,
    table: &TableSchema,
) -> Result<Option<EventKind>> {
    let headers = Headers::of(table);
    // A log has many kinds of events.
    if table.event.is_some() || table.parent.is_some() || headers.is(&UNRELATED_TABLE) {
        return Ok(None);
    }
    let named = match headers.content() {
        Some(Content::Cards | Content::TopUps) => return Ok(None),
        Some(Content::Event(EventKind::Visit)) => Some(EventKind::Visit),
        Some(Content::Event(kind)) => return Ok(Some(kind)),
        None => None,
    };
    for column in OUTCOME.columns(table, is_text) {
        let values = host.values(&table.name, column).await?;
        if texts(&values).any(|value| NO_SHOW.matches(value)) {
            return Ok(Some(EventKind::Booking));
        }
    }
    let may_use_cards = named.is_none()
        && !headers.has_payments()
        && !headers.is(&ORDER_TABLE)
        && !headers.has(&EVENT, is_text);
    if may_use_cards && refers_to_sessions(host, saved, table).await? {
        return Ok(Some(EventKind::Consumption));
    }
    Ok(named)
}

/// Whether a column of the table has the keys of cards with sessions.
async fn refers_to_sessions(
    host: &dyn Host,
    saved: &Definitions<'_>,
    table: &TableSchema,
) -> Result<bool> {
    for cards in saved.tables {
        let headers = Headers::of(cards);
        let has_sessions =
            headers.has(&REMAINING, is_number) || headers.has(&USED_SESSIONS, is_number);
        let [key] = cards.key.as_slice() else {
            continue;
        };
        if !has_sessions || headers.content() != Some(Content::Cards) {
            continue;
        }
        for column in CARD_NUMBER.columns(table, is_code) {
            let sample = Sample::of_columns(host, table, vec![column]).await?;
            let percent = sample.match_percent(host, column, &cards.name, key);
            // The cards that are used up are no longer listed.
            if 2 * percent.await? >= MATCH_PERCENT_MIN {
                return Ok(true);
            }
        }
    }
    Ok(false)
}
