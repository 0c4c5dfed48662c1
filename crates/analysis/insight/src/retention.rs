//! How many of those who did something come back.

use tagma_core::{
    ErrorKind,
    insight::{PERIODS_MAX, Periods, cells, shared, within},
    message,
    segment::{DateUnit, Expr, ExpressionInput, Predicate, Rows, Scalar, print},
    time::{TimeError, WeekStart, local_date, print_date, zone},
};

use crate::{
    Error, Host, Insight, Result, Snapshot,
    distributions::{InsightQuery, count, of_audience},
};

/// Who is asked about, and what they do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RetentionQuery {
    /// The event that starts a cohort.
    pub first: ExpressionInput,
    /// The same where absent.
    pub again: Option<ExpressionInput>,
    /// Only these people; `None`: all.
    pub audience: Option<ExpressionInput>,
    /// A day, a week or a month.
    pub unit: DateUnit,
    /// The number of periods, up to and including the current one.
    pub periods: usize,
    /// The first day of a week.
    pub week_start: WeekStart,
}

/// The people who did something in one period.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cohort {
    /// The first local day of the period.
    pub day: String,
    /// The number of people.
    pub people: u64,
    /// How many of them came back in that period, in the next, …
    pub returned: Vec<u64>,
    /// These people as an expression.
    pub segment: String,
    /// The people who came back in this period, as an expression.
    pub again: String,
}

/// Cohorts by the period in which people did something, and who of them came back when.
///
/// # Errors
/// Those of counting; Invalid for questions that are not about rows with a time, and for too
/// few or too many periods.
#[tagma_macros::boxed]
pub async fn retention(host: &dyn Host, query: RetentionQuery) -> Result<Insight<Vec<Cohort>>> {
    if !(2..=PERIODS_MAX).contains(&query.periods) {
        let message = message!(
            "period_count",
            "the number of periods must be from 2 to {limit}, not {count}",
            limit = PERIODS_MAX,
            count = query.periods
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    let point = &*host.snapshot().await?;
    let first = rows_of(query.first, point)?;
    let again = query.again.map(|again| rows_of(again, point)).transpose()?;
    let again = again.unwrap_or_else(|| first.clone());
    let audience = query
        .audience
        .map_or(Ok(Expr::All), ExpressionInput::read)?;
    let wrong_time = |error: TimeError| Error::wrap(ErrorKind::Invalid, &error);
    let zone = zone(point.zone()).map_err(wrong_time)?;
    let length = (query.unit, query.periods);
    let periods = Periods::until(point.as_of(), length, query.week_start, zone);
    let periods: Vec<(i64, i64)> = periods.map_err(wrong_time)?.iter().collect();
    let begun = periods.iter();
    let begun = begun.map(|period| of_audience(&audience, within(&first, *period)));
    let came = periods.iter().map(|period| within(&again, *period));
    let sets: Vec<Expr> = begun.chain(came).collect();
    // Without an audience or a second event, each period's set occurs twice.
    let mut distinct: Vec<&Expr> = Vec::new();
    let mut positions = Vec::with_capacity(sets.len());
    for set in &sets {
        let known = distinct.iter().position(|known| *known == set);
        positions.push(known.unwrap_or(distinct.len()));
        distinct.extend(known.is_none().then_some(set));
    }
    let mut bound = point.bind(&distinct)?;
    // The first set holds all others.
    bound.predicates.insert(0, Predicate::All);
    let question = InsightQuery {
        point,
        bound,
        tags: &[],
        overlaps: true,
    };
    let counted = count(question).await?;
    counted.try_map(|counted| {
        let cells = cells(distinct.len());
        let size = |position: usize| counted.sizes.get(position + 1).copied().unwrap_or(0);
        let cohort = |(number, (from, _)): (usize, &(i64, i64))| {
            let own = positions[number];
            let later = positions[periods.len() + number..].iter();
            let both = |other: &usize| {
                if *other == own {
                    size(own)
                } else {
                    shared(&cells, &counted.overlaps, (own, *other))
                }
            };
            let day = local_date(*from, zone).map_err(wrong_time)?;
            Ok(Cohort {
                day: print_date(day),
                people: size(own),
                returned: later.map(both).collect(),
                segment: print(&sets[number]),
                again: print(&sets[periods.len() + number]),
            })
        };
        periods.iter().enumerate().map(cohort).collect()
    })
}

/// The rows that `EXISTS (SELECT 1 FROM …)` asks about; their table has a time.
fn rows_of(question: ExpressionInput, point: &dyn Snapshot) -> Result<Rows> {
    let Expr::Leaf(Scalar::Exists(rows)) = question.read()? else {
        let message = "a retention event must be a single expression of the form EXISTS (SELECT 1 \
                       FROM table WHERE …)";
        return Err(Error::new(ErrorKind::Invalid, message));
    };
    let table = point.names().table(rows.table.as_str());
    if table.is_some_and(|table| table.time.is_none()) {
        let message = message!(
            "no_time_column",
            "table `{table}` has no time column, which retention requires: set one with \
             `tagma table convert {table} --time COLUMN`",
            table = rows.table
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    Ok(*rows)
}
