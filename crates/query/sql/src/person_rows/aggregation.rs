//! `Aggregation`: adds the rows that an `EXISTS` or an aggregate selects to its result.

use arrow::buffer::NullBuffer;
use tagma_blocks::{Block, Expr, Frame, Numbers, set_rows};
use tagma_core::segment::{Aggregate, RowFigure, RowPlan};
use tagma_engine::chunk::CHUNK_ORDINALS;

use super::formula::{Formula, encoded};
use super::occurrences::is_row_key;
use super::results::Answer;
use super::rewrite::with_type;
use super::row_exprs::RowExprs;
use crate::arrow_types::SEQ;
use crate::tables::Error;

/// One query. Several add to one result if a business event has several branches.
pub(super) struct Aggregation {
    /// That of its result.
    pub(super) number: usize,
    argument: Option<Formula>,
    reading: Reading,
}

/// What is read of a row besides the argument.
enum Reading {
    Nothing,
    /// Rows with the same argument count once.
    Distinct,
    /// Rows with the same key count once. The number is that of the event's source.
    Occurrence(usize, Vec<Expr>),
    /// Its time and arrival.
    Moment(Box<Formula>, Expr),
}

impl Aggregation {
    /// For query number `own` of the plan.
    pub(super) fn new(plan: &RowPlan, own: usize, exprs: &mut RowExprs) -> Result<Self, Error> {
        let query = &plan.queries[own];
        let mut argument = None;
        let mut reading = Reading::Nothing;
        match (&query.figure, &query.occurrence) {
            (RowFigure::Aggregate(Aggregate::CountDistinct, Some(value)), _) => {
                // The branches may store it with different precisions.
                argument = Some(exprs.formula(&with_type(value, value.value_type))?);
                reading = Reading::Distinct;
            }
            (RowFigure::Aggregate(aggregate, Some(value)), _) => {
                argument = Some(exprs.formula(value)?);
                if aggregate.needs_time() {
                    // Dates are compared with the times of other sources.
                    let time = if plan.parts(own).len() > 1 {
                        exprs.instants()?
                    } else {
                        exprs.time_node().and_then(|time| exprs.formula(&time))?
                    };
                    reading = Reading::Moment(Box::new(time), exprs.stored(SEQ));
                }
            }
            (RowFigure::Aggregate(_, None), Some(key)) => {
                let keys = plan.parts(own).iter().flat_map(|part| &part.occurrence);
                let is_alone = keys.filter(|other| other.source == key.source).count() == 1;
                if !(is_alone && is_row_key(&plan.sources[query.source], key)) {
                    reading = Reading::Occurrence(key.source, exprs.key(Some(key))?);
                }
            }
            _ => {}
        }
        Ok(Self {
            number: plan.target(own),
            argument,
            reading,
        })
    }

    /// Adds `rows`, whose people have these `places`.
    pub(super) fn add(
        &self,
        rows: &Frame,
        places: &[u32],
        answer: &mut Answer,
    ) -> Result<(), Error> {
        let block = |places: &[u32], columns| Block {
            people: Numbers::of_codes(places.to_vec(), CHUNK_ORDINALS as usize),
            columns,
        };
        if let Reading::Occurrence(source, key) = &self.reading {
            let key = key.iter().map(|column| encoded(column.evaluate(rows)?));
            let keys = block(places, key.collect::<Result<_, _>>()?);
            answer.uncounted.entry(*source).or_default().push(keys);
            return Ok(());
        }
        let Some(argument) = &self.argument else {
            return answer.tally.add_rows(places);
        };
        let mut fail = |row: usize, error| answer.fail(places[row], error);
        let mut columns = vec![argument.evaluate(rows, &mut fail)?];
        if let Reading::Moment(time, arrival) = &self.reading {
            columns.extend([time.evaluate(rows, &mut fail)?, arrival.evaluate(rows)?]);
        }
        let mut values = block(places, columns);
        // A row without a time is neither earlier nor later.
        let nulls = values.columns.iter().map(|column| column.nulls.as_ref());
        if let Some(nulls) = NullBuffer::union_many(nulls) {
            values = values.take(&set_rows(nulls.inner()))?;
        }
        if matches!(self.reading, Reading::Distinct) {
            answer.uncounted.entry(0).or_default().push(values);
            return Ok(());
        }
        answer
            .tally
            .add_values(&values.people.distances(0), &values.columns)
    }
}
