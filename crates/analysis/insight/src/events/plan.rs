//! The plan of an analysis: the requests to the shards, and how results are read from their cells.

use tagma_core::{
    ErrorKind, Message,
    business_event::{BuyerType, ResolvedMetric},
    insight::{BuyerFilter, EventSpec},
    message,
    schema::Name,
    segment::{BindError, ColumnRef, CompareOp, Literal, Rows, Scalar, print_scalar},
    time::{Zone, local_midnight},
};

use super::calendar::{Range, out_of_range};
use crate::{Error, Result};

/// An analysis whose names are resolved. The first operand of the first output is in the first
/// pass.
pub(super) struct Plan {
    pub(super) passes: Vec<Pass>,
    pub(super) outputs: Vec<Output>,
}

/// One request to the shards.
pub(super) struct Pass {
    pub(super) spec: EventSpec,
    /// Its rows at any time.
    pub(super) rows: Rows,
    /// Whether it keeps the rows that the JOIN of `rows` would drop.
    pub(super) keeps_unmatched: bool,
    /// The column or tag of the split, as an expression names it.
    pub(super) split: Option<Scalar>,
    /// For a split by buyers, the [`BuyerFilter::first`] of its event; otherwise empty.
    pub(super) first: Vec<EventSpec>,
}

impl Pass {
    /// Its request for one type of buyers, in a split by buyers.
    pub(super) fn of_buyers(&self, wanted: BuyerType) -> EventSpec {
        let mut spec = self.spec.clone();
        omit_guests(&mut spec);
        spec.buyers = Some(BuyerFilter {
            wanted,
            first: self.first.clone(),
        });
        spec
    }
}

/// Returns whether any branch would have counted guests.
pub(super) fn omit_guests(spec: &mut EventSpec) -> bool {
    let had_guests = spec.branches().any(|branch| branch.counts_guests);
    spec.counts_guests = false;
    for other in &mut spec.others {
        other.counts_guests = false;
    }
    had_guests
}

/// One result. Without a metric, it is its only operand, or the average from a sum and a count.
pub(super) struct Output {
    pub(super) metric: Option<ResolvedMetric>,
    /// Whether only the series of one value of the split has a single currency.
    pub(super) mixes_currencies: bool,
    /// Each with the number of its pass.
    pub(super) operands: Vec<(usize, Operand)>,
}

/// A number in the cells of a period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operand {
    Rows,
    RowsWithValue,
    People,
    Count { layer: usize },
    Sum { layer: usize, scale: u8 },
}

/// The column that places rows in periods.
pub(super) struct Clock {
    pub(super) column: ColumnRef,
    /// `None` for dates, which are the same in every time zone.
    pub(super) zone: Option<Zone>,
}

/// The ranges in the unit of a [`Clock`].
pub(super) struct Window {
    /// See [`EventSpec::ranges`].
    pub(super) bounds: Vec<Vec<i64>>,
    /// The conditions for a row between the first bound and the last.
    within: [Scalar; 2],
}

impl Clock {
    /// The start of a day in the column's unit.
    pub(super) fn start(&self, day: i32) -> Result<i64> {
        match self.zone {
            Some(zone) => local_midnight(day, zone).map_err(out_of_range),
            None => Ok(day.into()),
        }
    }

    /// Computes the bounds of the periods, and gives each its expression.
    pub(super) fn window(&self, ranges: &mut [Range]) -> Result<Window> {
        let mut bounds = Vec::new();
        let mut end = 0;
        for range in ranges.iter_mut() {
            end = range.end.unwrap_or(self.start(range.whole.to + 1)?);
            let start = |day: i32| self.start(day).map(|start| start.min(end));
            for period in range.periods.iter_mut().chain([&mut range.whole]) {
                let within = self.within(start(period.from)?, start(period.to + 1)?);
                period.segment_end = print_scalar(&Scalar::And(within.into())) + ")";
            }
            let starts = range.periods.iter().map(|period| start(period.from));
            bounds.push(starts.chain([Ok(end)]).collect::<Result<Vec<_>>>()?);
        }
        Ok(Window {
            within: self.within(bounds[0][0], end),
            bounds,
        })
    }

    fn within(&self, start: i64, end: i64) -> [Scalar; 2] {
        let compared = |op: CompareOp, bound: i64| Scalar::Compare {
            op,
            left: Box::new(Scalar::Column(self.column.clone())),
            right: Box::new(Scalar::Literal(match self.zone {
                Some(_) => Literal::Timestamp(bound),
                None => Literal::Date(bound as i32),
            })),
        };
        [
            compared(CompareOp::GtEq, start),
            compared(CompareOp::Lt, end),
        ]
    }
}

impl Window {
    /// The condition for a row before the end of the window.
    pub(super) fn before_end(&self) -> Scalar {
        self.within[1].clone()
    }

    /// The part of `rows` that is in the window.
    pub(super) fn restrict(&self, rows: &Rows) -> Rows {
        Rows {
            filter: conjunction(rows.filter.iter().chain(&self.within)),
            ..rows.clone()
        }
    }
}

/// The condition that all of `conditions` are true; `None` if there are none.
pub(super) fn conjunction<'a>(conditions: impl Iterator<Item = &'a Scalar>) -> Option<Scalar> {
    let parts = conditions.flat_map(|condition| match condition {
        Scalar::And(parts) => parts.as_slice(),
        other => std::slice::from_ref(other),
    });
    let mut parts = Vec::from_iter(parts.cloned());
    if parts.len() > 1 {
        Some(Scalar::And(parts))
    } else {
        parts.pop()
    }
}

pub(super) fn not_numeric(column: &Name) -> Error {
    invalid(message!(
        "events_number_type",
        "the column `{column}` must be numeric for a sum or an average",
        column,
    ))
}

pub(super) fn bind_error(error: BindError) -> Error {
    Error::wrap(error.kind(), &error).with_diagnostic(error.diagnostic())
}

pub(super) fn invalid(problem: Message) -> Error {
    Error::new(ErrorKind::Invalid, problem)
}
