//! Retention analysis: calendar periods, and the people who were active in each.

use crate::{
    id::AsOf,
    schema::Name,
    segment::{ColumnRef, CompareOp, DateUnit, Expr, Interval, Literal, Rows, Scalar},
    time::{TimeError, WeekStart, Zone, local_date, local_midnight, shift},
};

use super::overlap::Cell;

/// Maximum number of periods in one query, enough for a month of days.
pub const PERIODS_MAX: usize = 31;

/// Consecutive days, weeks or months of a local calendar. The last one is the current period, up to
/// `as_of`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Periods {
    /// The start of each period in UTC microseconds, followed by the microsecond after `as_of`.
    bounds: Vec<i64>,
}

impl Periods {
    /// The last `count` periods, up to and including the one that contains `as_of`.
    ///
    /// # Errors
    /// [`TimeError`] if they extend outside years 1 to 9999.
    pub fn until(
        as_of: AsOf,
        (unit, count): (DateUnit, usize),
        week_start: WeekStart,
        zone: Zone,
    ) -> Result<Self, TimeError> {
        let first_day = week_start.truncate(unit, local_date(as_of.0, zone)?)?;
        let running = local_midnight(first_day, zone)?;
        let mut bounds = Vec::with_capacity(count + 1);
        for back in (0..count as i32).rev() {
            let by = match unit {
                DateUnit::Month => Interval {
                    months: -back,
                    ..Interval::default()
                },
                DateUnit::Week => Interval {
                    days: -7 * back,
                    ..Interval::default()
                },
                _ => Interval {
                    days: -back,
                    ..Interval::default()
                },
            };
            bounds.push(shift(running, by, zone)?);
        }
        bounds.push(as_of.0 + 1);
        Ok(Self { bounds })
    }

    /// Each period as `[from, to)` in UTC microseconds.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (i64, i64)> + '_ {
        self.bounds.windows(2).map(|ends| (ends[0], ends[1]))
    }
}

/// The people who have one of these rows, in a time `[from, to)`.
pub fn within(rows: &Rows, (from, to): (i64, i64)) -> Expr {
    let ts = |op, micros| Scalar::Compare {
        op,
        left: Box::new(Scalar::Column(ColumnRef {
            table: Some(rows.table.clone()),
            name: Name::new("ts").expect("letters"),
        })),
        right: Box::new(Scalar::Literal(Literal::Timestamp(micros))),
    };
    let mut conditions: Vec<Scalar> = rows.filter.iter().cloned().collect();
    conditions.extend([ts(CompareOp::GtEq, from), ts(CompareOp::Lt, to)]);
    let rows = Rows {
        filter: Some(Scalar::And(conditions)),
        ..rows.clone()
    };
    Expr::Leaf(Scalar::Exists(Box::new(rows))).normalize()
}

/// The number of people in both set `a` and set `b`, from the counts of the overlap cells.
pub fn shared(cells: &[Cell], counts: &[u64], (a, b): (usize, usize)) -> u64 {
    let counted = cells.iter().zip(counts);
    let both = counted.filter(|(cell, _)| cell.sets.contains(&a) && cell.sets.contains(&b));
    both.map(|(_, count)| count).sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        insight::cells,
        segment::parse,
        time::{print_timestamp, zone},
    };

    /// 2026-03-31 12:00 in Berlin, two days after its clocks went forward.
    const NOON: AsOf = AsOf(1_774_951_200_000_000);

    fn begins(unit: DateUnit, count: usize) -> Vec<String> {
        let berlin = zone("Europe/Berlin").expect("a zone");
        let periods =
            Periods::until(NOON, (unit, count), WeekStart::Monday, berlin).expect("in range");
        assert_eq!(periods.iter().last().map(|(_, to)| to), Some(NOON.0 + 1));
        periods
            .iter()
            .map(|(from, _)| print_timestamp(from))
            .collect()
    }

    #[test]
    fn periods_are_those_of_the_local_calendar() {
        let days = [
            "2026-03-28T23:00:00Z",
            "2026-03-29T22:00:00Z",
            "2026-03-30T22:00:00Z",
        ];
        assert_eq!(begins(DateUnit::Day, 3), days);
        let weeks = ["2026-03-22T23:00:00Z", "2026-03-29T22:00:00Z"];
        assert_eq!(begins(DateUnit::Week, 2), weeks);
        let months = ["2026-01-31T23:00:00Z", "2026-02-28T23:00:00Z"];
        assert_eq!(begins(DateUnit::Month, 2), months);
    }

    #[test]
    fn weeks_can_start_on_sunday() {
        let berlin = zone("Europe/Berlin").expect("a zone");
        let periods = Periods::until(NOON, (DateUnit::Week, 2), WeekStart::Sunday, berlin);
        let periods = periods.expect("in range");
        let starts = Vec::from_iter(periods.iter().map(|(from, _)| print_timestamp(from)));
        assert_eq!(starts, ["2026-03-21T23:00:00Z", "2026-03-28T23:00:00Z"]);
    }

    #[test]
    fn a_period_is_part_of_the_condition() {
        let Ok(Expr::Leaf(Scalar::Exists(rows))) = parse("EXISTS (SELECT 1 FROM t WHERE a OR b)")
        else {
            panic!("rows");
        };
        assert_eq!(
            within(&rows, (0, 1_000_000)).to_string(),
            "EXISTS (SELECT 1 FROM t WHERE (a OR b) AND t.ts >= TIMESTAMP '1970-01-01T00:00:00Z' \
             AND t.ts < TIMESTAMP '1970-01-01T00:00:01Z')"
        );
    }

    #[test]
    fn pairs_are_found_in_both_forms_of_overlaps() {
        let combined = cells(3);
        let counts: Vec<u64> = (0..8).map(|cell| 10_u64.pow(cell)).collect();
        // The cell of only sets 0 and 2, plus the cell of all three sets.
        assert_eq!(shared(&combined, &counts, (0, 2)), 10_100_000);
        let pairs = cells(7);
        let counts: Vec<u64> = (0..pairs.len() as u64).collect();
        assert_eq!(shared(&pairs, &counts, (0, 1)), 0);
        assert_eq!(shared(&pairs, &counts, (5, 6)), pairs.len() as u64 - 1);
    }
}
