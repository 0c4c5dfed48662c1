//! The drift rules. They are public behaviour: `docs/reference/source-quality.md` documents each
//! with its thresholds.

use std::collections::BTreeSet;

use super::{ColumnProfile, Drift, DriftRule, LoadQuality, Share};
use crate::{
    Message, message,
    schema::{ColumnType, Name},
    time::{TimestampText, parse_date, parse_timestamp},
};

/// Minimum rows in a load for the drift rules to compare its counts, shares and ranges.
const ROWS_MIN: u64 = 100;
/// Percentage points by which the share of nulls must change.
const NULLS_POINTS: i128 = 10;
/// Percentage of nulls that flags a column which had none.
const FIRST_NULLS_POINTS: i128 = 1;
/// Percentage points by which the share of usable identifiers must change.
const COVERAGE_POINTS: i128 = 5;
/// Percentage points by which the share of rejected rows must grow.
const REJECTED_POINTS: i128 = 1;
/// Minimum change in the number of distinct values, besides its being halved or doubled.
const DISTINCT_MIN: u64 = 2;
/// How far a value may be outside the previous range, in multiples of that range's width.
const RANGE_WIDTHS: f64 = 2.0;
/// Additional days by which a date or timestamp may be outside the previous range.
const RANGE_DAYS: f64 = 31.0;

/// The drift of load `now` from the load `before` it. The order is: the load as a whole, columns in
/// the file's order, missing columns, and identifiers by type.
pub fn drift(before: &LoadQuality, now: &LoadQuality) -> Vec<Drift> {
    let pair = Pair { before, now };
    let mut found = Vec::new();
    found.extend(pair.rows());
    found.extend(pair.rejected());
    for column in &now.profile.columns {
        match before.profile.column(column.name.as_str()) {
            None => found.extend(pair.moved(DriftRule::Appeared, column)),
            Some(old) if pair.are_large() => {
                found.extend(pair.nulls(old, column));
                found.extend(pair.distinct(old, column));
                found.extend(range(old, column));
            }
            Some(_) => {}
        }
    }
    for column in &before.profile.columns {
        if now.profile.column(column.name.as_str()).is_none() {
            found.extend(pair.moved(DriftRule::Vanished, column));
        }
    }
    found.extend(pair.coverage());
    found
}

struct Pair<'a> {
    before: &'a LoadQuality,
    now: &'a LoadQuality,
}

impl Pair<'_> {
    fn are_large(&self) -> bool {
        self.before.profile.rows.min(self.now.profile.rows) >= ROWS_MIN
    }

    fn rows(&self) -> Option<Drift> {
        let (before, now) = (self.before.all_rows(), self.now.all_rows());
        let is_flagged =
            before.max(now) >= ROWS_MIN && differs_twofold((before, 1), (now, 1), false);
        is_flagged.then(|| Drift {
            rule: DriftRule::Rows,
            subject: None,
            before: before.to_string().into(),
            now: now.to_string().into(),
        })
    }

    fn rejected(&self) -> Option<Drift> {
        let (before, now) = (self.before.rejected_share(), self.now.rejected_share());
        let is_flagged =
            self.now.all_rows() >= ROWS_MIN && now.points_above(before) >= REJECTED_POINTS;
        is_flagged.then(|| shares(DriftRule::Rejected, None, (before, now)))
    }

    /// Flags a column that only one load has, unless either profile omits some columns.
    fn moved(&self, rule: DriftRule, column: &ColumnProfile) -> Option<Drift> {
        let left_out = |load: &LoadQuality| load.profile.columns_left_out > 0;
        let is_told = !left_out(self.before) && !left_out(self.now);
        let kind = column.column_type.to_string();
        let (before, now) = match rule {
            DriftRule::Vanished => (kind, String::new()),
            _ => (String::new(), kind),
        };
        is_told.then(|| Drift {
            rule,
            subject: Some(column.name.clone()),
            before: before.into(),
            now: now.into(),
        })
    }

    /// Flags a changed share of nulls. Identifier columns are left to [`Pair::coverage`].
    fn nulls(&self, old: &ColumnProfile, new: &ColumnProfile) -> Option<Drift> {
        if new.is_identifier {
            return None;
        }
        let both = (self.before.profile.nulls(old), self.now.profile.nulls(new));
        let points = both.1.points_above(both.0);
        let is_flagged =
            points.abs() >= NULLS_POINTS || (old.nulls == 0 && points >= FIRST_NULLS_POINTS);
        is_flagged.then(|| shares(DriftRule::Nulls, Some(new.name.clone()), both))
    }

    /// Flags a change only if both the distinct count and the distinct count per row changed. The
    /// first is stable for a category, and the second for a column such as an order number.
    fn distinct(&self, old: &ColumnProfile, new: &ColumnProfile) -> Option<Drift> {
        let filled = |load: &LoadQuality, column: &ColumnProfile| {
            load.profile.rows.saturating_sub(column.nulls)
        };
        let (before, now) = (filled(self.before, old), filled(self.now, new));
        let is_flagged = before > 0
            && now > 0
            && old.distinct.abs_diff(new.distinct) >= DISTINCT_MIN
            && differs_twofold((old.distinct, 1), (new.distinct, 1), true)
            && differs_twofold((old.distinct, before), (new.distinct, now), true);
        is_flagged.then(|| Drift {
            rule: DriftRule::Distinct,
            subject: Some(new.name.clone()),
            before: counted(old),
            now: counted(new),
        })
    }

    fn coverage(&self) -> Vec<Drift> {
        let (before, now) = (&self.before.counts, &self.now.counts);
        if before.rows.min(now.rows) < ROWS_MIN {
            return Vec::new();
        }
        let kinds: BTreeSet<&Name> = before
            .identifiers
            .keys()
            .chain(now.identifiers.keys())
            .collect();
        let judged = kinds.into_iter().map(|kind| {
            let of = |load: &LoadQuality| {
                let none = Share::new(0, load.counts.rows);
                load.coverage(kind.as_str()).unwrap_or(none)
            };
            (kind, (of(self.before), of(self.now)))
        });
        let flagged =
            judged.filter(|(_, both)| both.1.points_above(both.0).abs() >= COVERAGE_POINTS);
        flagged
            .map(|(kind, both)| shares(DriftRule::Coverage, Some(kind.clone()), both))
            .collect()
    }
}

/// Flags a column with values far outside its range in the previous load.
fn range(old: &ColumnProfile, new: &ColumnProfile) -> Option<Drift> {
    let ((low, high), (new_low, new_high)) = (bounds(old)?, bounds(new)?);
    let slack = match (family(old.column_type)?, family(new.column_type)?) {
        (Family::Number, Family::Number) => 0.0,
        (Family::Date, Family::Date) => RANGE_DAYS,
        (Family::Timestamp, Family::Timestamp) => RANGE_DAYS * 86_400e6,
        _ => return None,
    };
    let width = high - low;
    let room = width * RANGE_WIDTHS + slack;
    let is_flagged = width > 0.0 && (new_low < low - room || new_high > high + room);
    let shown = |column: &ColumnProfile| {
        let value = |value: &Option<String>| value.clone().unwrap_or_default();
        message!(
            "value_range",
            "{min} to {max}",
            min = value(&column.min),
            max = value(&column.max)
        )
    };
    is_flagged.then(|| Drift {
        rule: DriftRule::Range,
        subject: Some(new.name.clone()),
        before: shown(old),
        now: shown(new),
    })
}

/// Types whose values are compared with each other.
enum Family {
    Number,
    Date,
    Timestamp,
}

fn family(column_type: ColumnType) -> Option<Family> {
    Some(match column_type {
        ColumnType::Int | ColumnType::Float | ColumnType::Decimal { .. } => Family::Number,
        ColumnType::Date => Family::Date,
        ColumnType::Timestamp => Family::Timestamp,
        ColumnType::Bool | ColumnType::Text => return None,
    })
}

fn bounds(column: &ColumnProfile) -> Option<(f64, f64)> {
    let read = |value: &Option<String>| place(value.as_deref()?, column.column_type);
    Some((read(&column.min)?, read(&column.max)?))
}

/// Parses a printed value as a number, days or microseconds.
fn place(text: &str, column_type: ColumnType) -> Option<f64> {
    match family(column_type)? {
        Family::Number => text.parse().ok(),
        Family::Date => parse_date(text).ok().map(f64::from),
        Family::Timestamp => match parse_timestamp(text).ok()? {
            TimestampText::Instant(micros) | TimestampText::Local(micros) => Some(micros as f64),
        },
    }
}

/// Whether one fraction is more than twice the other, or exactly twice if `inclusive`.
fn differs_twofold(before: (u64, u64), now: (u64, u64), inclusive: bool) -> bool {
    let wide = u128::from;
    let (before, now) = (wide(before.0) * wide(now.1), wide(now.0) * wide(before.1));
    let (small, large) = (before.min(now), before.max(now));
    large > small * 2 || (inclusive && large == small * 2 && small > 0)
}

fn counted(column: &ColumnProfile) -> Message {
    match column.is_exact {
        true => column.distinct.to_string().into(),
        false => message!("about_count", "about {count}", count = column.distinct),
    }
}

fn shares(rule: DriftRule, subject: Option<Name>, both: (Share, Share)) -> Drift {
    Drift {
        rule,
        subject,
        before: both.0.to_string().into(),
        now: both.1.to_string().into(),
    }
}
