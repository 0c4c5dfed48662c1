//! Turns the cells of a tally into series of exact values, each with the expression of its people.

use tagma_core::{
    ErrorKind, Value,
    insight::{EventCell, EventTally, SeriesKind},
    message,
    number::{Decimal, NumberError, avg},
    segment::{CompareOp, Expr, Literal, Rows, Scalar, print},
};

use super::{
    calendar::Range,
    plan::{Operand, Output, Pass, conjunction},
};
use crate::{Error, Result};

/// The results for some of the rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Series {
    /// Which rows.
    pub kind: SeriesKind,
    /// The results in the requested range.
    pub current: Values,
    /// The results in the previous range, if it is compared.
    pub previous: Option<Values>,
    /// The start of an expression, which [`super::Period::segment_end`] completes; empty if no
    /// single subquery selects these rows.
    pub segment_start: String,
}

/// The results of a series in one range.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Values {
    /// The result of the whole range, in which each person counts once.
    pub total: Point,
    /// One result per period.
    pub points: Vec<Point>,
}

/// The result of a series in one period.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Point {
    /// The measure as a decimal number; `None` for an average of no values, a division by zero, a
    /// sum across currencies, or a period after the end of a shortened range.
    pub value: Option<String>,
    /// The number of rows.
    pub rows: u64,
}

/// Builds the series of one analysis.
pub(super) struct SeriesBuilder<'a> {
    pub(super) passes: &'a [Pass],
    /// By pass.
    pub(super) tallies: &'a [EventTally],
    pub(super) ranges: &'a [Range],
    pub(super) audience: &'a Expr,
    /// The values that have a series of their own.
    pub(super) named: &'a [Value],
    /// Whether the split is into new and returning buyers.
    pub(super) splits_buyers: bool,
}

impl Operand {
    /// The unscaled number and the rows of cell `at`, in a series with `width` cells per layer.
    pub(super) fn read(self, series: &[EventCell], width: usize, at: usize) -> (i128, u64) {
        let cell = |layer: usize| series.get(layer * width + at).copied().unwrap_or_default();
        let first = cell(0);
        match self {
            Self::Rows => (first.rows.into(), first.rows),
            Self::RowsWithValue => ((first.rows - first.nulls).into(), first.rows),
            Self::People => (first.people.into(), first.rows),
            Self::Count { layer } => (cell(layer).sum, first.rows),
            // This layer also has the refund lines.
            Self::Sum { layer, .. } => (cell(layer).sum, cell(layer).rows.max(first.rows)),
        }
    }

    fn scale(self) -> u8 {
        match self {
            Self::Sum { scale, .. } => scale,
            _ => 0,
        }
    }
}

impl Output {
    /// The result in cell `at`. `cells` has the series of each operand, with `width` cells a layer.
    fn point(&self, cells: &[&[EventCell]], width: usize, at: usize) -> Result<Point> {
        let read = |number: usize| self.operands[number].1.read(cells[number], width, at);
        let unscaled = (0..cells.len()).map(|number| read(number).0);
        let value = self.value(unscaled).map_err(|_| {
            let problem = message!(
                "events_overflow",
                "the result cannot be computed exactly: it has more than 38 digits"
            );
            Error::new(ErrorKind::Invalid, problem)
        })?;
        Ok(Point {
            value,
            rows: read(0).1,
        })
    }

    /// The result from the unscaled number of each operand.
    fn value(
        &self,
        unscaled: impl Iterator<Item = i128>,
    ) -> std::result::Result<Option<String>, NumberError> {
        let mut numbers = Vec::new();
        for (number, (_, operand)) in unscaled.zip(&self.operands) {
            numbers.push(Decimal::new(number, operand.scale())?);
        }
        let Some(metric) = &self.metric else {
            let result = match numbers[..] {
                [sum, count] => avg(sum, count.unscaled() as u64)?,
                _ => numbers.first().copied(),
            };
            return Ok(result.map(|number| number.to_string()));
        };
        let values = numbers.iter().map(|number| match number.scale() {
            0 => Value::Int(number.unscaled()),
            scale => Value::Decimal {
                unscaled: number.unscaled(),
                scale,
            },
        });
        let value = metric.evaluate(&Vec::from_iter(values))?;
        Ok((!value.is_null()).then(|| value.to_text()))
    }
}

impl SeriesBuilder<'_> {
    /// The series of the split, which are the same for all outputs.
    pub(super) fn groups(&self, output: &Output) -> Result<Vec<Series>> {
        use SeriesKind::{Adjustment, Guests, NewBuyers, NoMatch, NoValue, Other, ReturningBuyers};
        let named = Vec::from_iter(self.named.iter().cloned().map(SeriesKind::Value));
        let (always, rest) = match &self.passes[0].split {
            Some(Scalar::Tag(_)) => (named, vec![Other, NoValue, Guests]),
            Some(_) => (named, vec![Other, NoValue, NoMatch, Adjustment]),
            None if self.splits_buyers => (vec![NewBuyers, ReturningBuyers], vec![Guests]),
            None => return Ok(Vec::new()),
        };
        let rest = rest.into_iter().filter(|kind| self.has_rows(kind));
        let kinds = always.into_iter().chain(rest);
        kinds.map(|kind| self.series(output, kind)).collect()
    }

    /// The guests' part of all rows, if they have any.
    pub(super) fn guests(&self, output: &Output) -> Result<Option<Series>> {
        let has_guests = self.has_rows(&SeriesKind::Guests);
        let series = has_guests.then(|| self.series(output, SeriesKind::Guests));
        series.transpose()
    }

    fn has_rows(&self, kind: &SeriesKind) -> bool {
        let mut cells = self.tallies.iter().flat_map(|tally| tally.series(kind));
        cells.any(|cell| cell.rows > 0)
    }

    pub(super) fn series(&self, output: &Output, kind: SeriesKind) -> Result<Series> {
        let periods: usize = self.ranges.iter().map(|range| range.periods.len()).sum();
        let width = periods + self.ranges.len();
        let operands = output.operands.iter();
        let cells = Vec::from_iter(operands.map(|(pass, _)| self.tallies[*pass].series(&kind)));
        let has_value = !output.mixes_currencies || matches!(kind, SeriesKind::Value(_));
        let point = |at: usize| {
            let Point { value, rows } = output.point(&cells, width, at)?;
            let value = value.filter(|_| has_value);
            Ok::<_, Error>(Point { value, rows })
        };
        let mut ranges = Vec::new();
        let mut start = 0;
        for (number, range) in self.ranges.iter().enumerate() {
            let covered = range
                .periods
                .partition_point(|own| own.from <= range.whole.to);
            let mut points = (start..start + covered)
                .map(point)
                .collect::<Result<Vec<_>>>()?;
            points.resize(range.periods.len(), Point::default());
            start += points.len();
            ranges.push(Values {
                total: point(periods + number)?,
                points,
            });
        }
        let pass = &self.passes[output.operands[0].0];
        Ok(Series {
            segment_start: self.segment_start(pass, &kind),
            kind,
            current: ranges.pop().unwrap_or_default(),
            previous: ranges.pop(),
        })
    }

    /// The expression for the people of a series, up to the last condition of its subquery.
    fn segment_start(&self, pass: &Pass, kind: &SeriesKind) -> String {
        // In a segment, a JOIN drops unmatched rows, and a business event gives them NULL.
        let has_join = pass.rows.join.is_some();
        let shares_null = || {
            let kinds = [
                SeriesKind::NoValue,
                SeriesKind::NoMatch,
                SeriesKind::Adjustment,
            ];
            kinds
                .iter()
                .any(|other| other != kind && self.has_rows(other))
        };
        let is_inexpressible = match kind {
            SeriesKind::NoMatch => has_join || shares_null(),
            SeriesKind::NoValue | SeriesKind::Adjustment => !has_join && shares_null(),
            SeriesKind::Guests | SeriesKind::NewBuyers | SeriesKind::ReturningBuyers => true,
            SeriesKind::All | SeriesKind::Value(_) | SeriesKind::Other => false,
        };
        if is_inexpressible || pass.spec.buyers.is_some() {
            return String::new();
        }
        let mut sets = match self.audience {
            Expr::All => Vec::new(),
            Expr::And(sets) => sets.clone(),
            audience => vec![audience.clone()],
        };
        let mut condition = self.condition(pass, kind);
        if matches!(pass.split, Some(Scalar::Tag(_))) {
            sets.extend(condition.take().map(Expr::Leaf));
        }
        let only_matches =
            !pass.keeps_unmatched || (condition.is_some() && pass.spec.matched.is_some());
        // It holds the place of a period's conditions.
        let placeholder = Scalar::Literal(Literal::Bool(true));
        let conditions = pass.rows.filter.iter().chain(&condition);
        let exists = Expr::Leaf(Scalar::Exists(Box::new(Rows {
            table: pass.rows.table.clone(),
            join: pass.rows.join.clone().filter(|_| only_matches),
            filter: conjunction(conditions.chain([&placeholder])),
        })));
        let mut text = if sets.is_empty() {
            print(&exists)
        } else {
            sets.push(exists);
            print(&Expr::And(sets))
        };
        text.truncate(text.len() - "TRUE)".len());
        text
    }

    fn condition(&self, pass: &Pass, kind: &SeriesKind) -> Option<Scalar> {
        let value = Box::new(pass.split.clone()?);
        Some(match kind {
            SeriesKind::All
            | SeriesKind::Guests
            | SeriesKind::NewBuyers
            | SeriesKind::ReturningBuyers => return None,
            SeriesKind::Value(own) => Scalar::Compare {
                op: CompareOp::Eq,
                left: value,
                right: Box::new(Scalar::Literal(literal(own))),
            },
            SeriesKind::Other if self.named.is_empty() => Scalar::IsNull {
                value,
                negated: true,
            },
            SeriesKind::Other => Scalar::In {
                value,
                list: self.named.iter().map(literal).collect(),
                negated: true,
            },
            SeriesKind::NoValue | SeriesKind::NoMatch | SeriesKind::Adjustment => Scalar::IsNull {
                value,
                negated: false,
            },
        })
    }
}

fn literal(value: &Value) -> Literal {
    match value {
        Value::Bool(flag) => Literal::Bool(*flag),
        Value::Int(number) => Literal::Int(*number),
        Value::Date(days) => Literal::Date(*days),
        text => Literal::Text(text.to_text()),
    }
}
