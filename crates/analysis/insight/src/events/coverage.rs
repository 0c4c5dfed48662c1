//! Finds where the data ends, and shortens the previous range to the same span.

use tagma_core::{
    Value,
    business_event::{
        Branch, EventRead, Grain, Lines,
        columns::{IS_REFUND, TS},
        expand,
    },
    schema::Name,
    sql_text::quoted,
    time::{MICROS_PER_DAY, local_date, local_to_utc, print_date, print_timestamp, utc_to_local},
};

use super::{
    calendar::{Range, out_of_range},
    plan::Clock,
    split::is_event,
};
use crate::{Result, Snapshot};

const HOUR: i64 = MICROS_PER_DAY / 24;

/// The time that the rows of a table or business event cover. Days count from 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Coverage {
    /// The day of the first row.
    pub from: i32,
    /// The day of the last row.
    pub to: i32,
    /// The time of the last row; `None` for a date or a midnight, which stand for their whole day.
    pub last: Option<i64>,
    /// Whether the previous range was shortened.
    pub is_shortened: bool,
    /// Whether the data reaches from the start of the previous range into the requested one, and
    /// all events end about together.
    pub is_comparable: bool,
}

/// Finds the span from the latest start of `tables` to their latest end, and shortens `previous` if
/// it ends within `current`. Rows after both today and `current` are ignored.
pub(super) async fn align(
    point: &dyn Snapshot,
    tables: &[Name],
    clock: &Clock,
    today: i32,
    previous: &mut Range,
    current: &Range,
) -> Result<Option<Coverage>> {
    let limit = today.max(current.whole.to) + 1;
    let limit = match clock.zone {
        Some(_) => print_timestamp(clock.start(limit)?),
        None => print_date(limit),
    };
    let time = quoted(&clock.column.name);
    let mut spans = Vec::new();
    for table in tables {
        let rows = timed_rows(point, table);
        let sql = format!("SELECT min({time}), max({time}) FROM {rows} WHERE {time} < '{limit}'");
        let rows = point.select_with_guests(&sql).await?;
        match rows.first().map(Vec::as_slice) {
            Some([Value::Timestamp(first), Value::Timestamp(last)]) => spans.push((*first, *last)),
            Some([Value::Date(first), Value::Date(last)]) => {
                spans.push((i64::from(*first), i64::from(*last)))
            }
            _ => {}
        }
    }
    let earliest_end = spans.iter().map(|span| span.1).min();
    let shared = spans
        .into_iter()
        .reduce(|a, b| (a.0.max(b.0), a.1.max(b.1)));
    let Some((first, last)) = shared else {
        return Ok(None);
    };
    let day = |time: i64| match clock.zone {
        Some(zone) => local_date(time, zone).map_err(out_of_range),
        None => Ok(time as i32),
    };
    let from = day(first)?;
    let to = day(last)?;
    // One cut cannot suit events that end far apart. The last day may have just begun.
    let ends_alike = day(earliest_end.unwrap_or(last))? >= (to - 1).min(current.whole.to);
    let last = (last != clock.start(to)?).then_some(last);
    shorten(previous, current, clock, to, last)?;
    Ok(Some(Coverage {
        from,
        to,
        last,
        is_shortened: previous.end.is_some(),
        is_comparable: ends_alike && from <= previous.whole.from && to >= current.whole.from,
    }))
}

/// A relation with the times of a table, or with those of an event's occurrences. It reads no lines
/// if the orders are enough.
fn timed_rows(point: &dyn Snapshot, table: &Name) -> String {
    if !is_event(point, table) {
        return quoted(table);
    }
    let names = point.names();
    let mut read = EventRead::new(&[TS], Lines::Counted);
    read.grain = Grain::Orders;
    let event = names.business_event(table.as_str());
    let orders = event.and_then(|event| expand(&event, &*names, &read).ok());
    let is_stored = |branch: &Branch| {
        branch.table.derivation.is_none() && names.table(branch.table.name.as_str()).is_some()
    };
    let query = match orders.filter(|orders| orders.branches.iter().all(is_stored)) {
        Some(orders) => orders.sql(),
        None => format!("SELECT {TS} FROM {} WHERE NOT {IS_REFUND}", quoted(table)),
    };
    format!("({query}) AS timed_rows")
}

/// Ends `previous` on the day that corresponds to `last_day`, after the local hour of `last`.
fn shorten(
    previous: &mut Range,
    current: &Range,
    clock: &Clock,
    last_day: i32,
    last: Option<i64>,
) -> Result<()> {
    let mut pairs = current.periods.iter().zip(&previous.periods);
    let Some((own, earlier)) = pairs.find(|(own, _)| (own.from..=own.to).contains(&last_day))
    else {
        return Ok(());
    };
    let mut hours = 24;
    if let Some((last, zone)) = last.zip(clock.zone) {
        let local = utc_to_local(last, zone).map_err(out_of_range)?;
        hours = local.rem_euclid(MICROS_PER_DAY) / HOUR + 1;
    }
    let mut day = earlier.from + (last_day - own.from);
    // Months differ in length. A period whose data is complete is compared with a complete one.
    if day > earlier.to || (last_day == own.to && !own.is_partial && day < earlier.to) {
        day = earlier.to;
        hours = 24;
    }
    let end = match clock.zone.filter(|_| hours < 24) {
        Some(zone) => {
            let local = i64::from(day) * MICROS_PER_DAY + hours * HOUR;
            local_to_utc(local, zone).map_err(out_of_range)?
        }
        None => clock.start(day + 1)?,
    };
    if end >= clock.start(previous.whole.to + 1)? {
        return Ok(());
    }
    previous.end = Some(end);
    for period in previous.periods.iter_mut().chain([&mut previous.whole]) {
        period.is_partial |= clock.start(period.to + 1)? > end;
        if period.from <= day {
            period.to = period.to.min(day);
        }
    }
    Ok(())
}
