//! The days of an analysis: its range, its periods, and the previous range.

use tagma_core::{
    ErrorKind,
    insight::{EVENT_PERIODS_MAX, EventQuery},
    message,
    segment::DateUnit,
    time::{TimeError, check_date, shift_date},
};

use crate::{Error, Result};

/// Consecutive local days, in days since 1970.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Period {
    /// The first day.
    pub from: i32,
    /// The last day.
    pub to: i32,
    /// Whether the range cuts off a part of this week or month, or the last day has not ended.
    pub is_partial: bool,
    /// Completes [`super::Series::segment_start`] to the people who have a row in this period.
    pub segment_end: String,
}

/// Consecutive periods.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Range {
    /// The range as one period.
    pub whole: Period,
    /// Its periods, oldest first.
    pub periods: Vec<Period>,
    /// Where it was shortened, in the unit of the time column. Periods after `whole` are empty.
    pub(super) end: Option<i64>,
}

/// The first and last day of a period, and whether the range cuts it.
type Days = (i32, i32, bool);

/// The ranges of a checked query: the previous one if it is compared, and then the requested one.
/// Their periods have no expressions yet.
pub(super) fn ranges(query: &EventQuery, today: i32) -> Result<Vec<Range>> {
    let to = query.to.unwrap_or(today);
    let from = first_day(query, to).map_err(out_of_range)?;
    EventQuery::check_order(from, to).map_err(|problem| Error::new(ErrorKind::Invalid, problem))?;
    let current = divide(query, from, to).map_err(out_of_range)?;
    if current.len() > EVENT_PERIODS_MAX as usize {
        let problem = message!(
            "events_too_many_periods",
            "the range has more than {limit} periods: shorten it, or use longer periods",
            limit = EVENT_PERIODS_MAX,
        );
        return Err(Error::new(ErrorKind::Invalid, problem));
    }
    let mut ranges = Vec::new();
    if query.compare {
        let days = previous(query, &current).map_err(out_of_range)?;
        ranges.push(range(&days, today));
    }
    ranges.push(range(&current, today));
    Ok(ranges)
}

fn first_day(query: &EventQuery, to: i32) -> Result<i32, TimeError> {
    let before_last = |length: u32| i32::try_from(length - 1).map_err(|_| TimeError::OutOfRange);
    if let Some(from) = query.from {
        return Ok(from);
    }
    if let Some(days) = query.days {
        return shift_date(to, 0, -before_last(days)?);
    }
    let default = if query.period == DateUnit::Day {
        30
    } else {
        12
    };
    // One period too many is enough to report the limit.
    let periods = query.periods.unwrap_or(default).min(EVENT_PERIODS_MAX + 1);
    let last = query.week_start.truncate(query.period, to)?;
    shift(query.period, last, -before_last(periods)?)
}

fn shift(unit: DateUnit, day: i32, periods: i32) -> Result<i32, TimeError> {
    match unit {
        DateUnit::Month => shift_date(day, periods, 0),
        DateUnit::Week => shift_date(day, 0, 7 * periods),
        _ => shift_date(day, 0, periods),
    }
}

/// The first and last day of the whole period that contains `day`.
fn around(query: &EventQuery, day: i32) -> Result<(i32, i32), TimeError> {
    let first = query.week_start.truncate(query.period, day)?;
    Ok((first, shift(query.period, first, 1)? - 1))
}

/// The periods of a range, up to one more than is allowed.
fn divide(query: &EventQuery, mut from: i32, to: i32) -> Result<Vec<Days>, TimeError> {
    let mut periods = Vec::new();
    while from <= to && periods.len() <= EVENT_PERIODS_MAX as usize {
        let (first, last) = around(query, from)?;
        periods.push((from, last.min(to), first < from || to < last));
        from = last + 1;
    }
    Ok(periods)
}

/// A range that starts with a whole period moves back by its number of periods, so that a part of
/// a month is compared with the same part of another. Other ranges, and those that are given in
/// days, move back by their number of days.
fn previous(query: &EventQuery, current: &[Days]) -> Result<Vec<Days>, TimeError> {
    let (unit, from) = (query.period, current[0].0);
    let (_, to, is_cut) = current[current.len() - 1];
    if query.days.is_some() || query.week_start.truncate(unit, from)? != from {
        let days = to - from + 1;
        check_date(from - days)?;
        let earlier = |&(from, to, is_cut): &Days| (from - days, to - days, is_cut);
        return Ok(current.iter().map(earlier).collect());
    }
    let back = -(current.len() as i32);
    let last = if is_cut {
        shift(unit, to, back)?
    } else {
        from - 1
    };
    divide(query, shift(unit, from, back)?, last)
}

fn range(days: &[Days], today: i32) -> Range {
    let period = |&(from, to, is_cut): &Days| Period {
        from,
        to,
        is_partial: is_cut || to >= today,
        segment_end: String::new(),
    };
    Range {
        whole: period(&(days[0].0, days[days.len() - 1].1, false)),
        periods: days.iter().map(period).collect(),
        end: None,
    }
}

pub(super) fn out_of_range(_: TimeError) -> Error {
    let problem = message!(
        "events_years",
        "the range and the previous range must be within the years 1 to 9998"
    );
    Error::new(ErrorKind::Invalid, problem)
}
