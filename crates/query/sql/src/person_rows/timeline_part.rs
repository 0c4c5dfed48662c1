//! `TimelinePart`: turns the rows of one query into those of a sequence, a funnel or a path.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::buffer::{BooleanBuffer, ScalarBuffer};
use tagma_blocks::{
    Column, Dictionary, Expr, Frame, Groups, Numbers, Values, mask_where, set_rows,
};
use tagma_core::schema::TableKind;
use tagma_core::segment::scalar::EvalError;
use tagma_core::segment::{RowFigure, RowPlan, RowSource};
use tagma_engine::chunk::ChunkSet;

use super::formula::{Condition, Formula};
use super::in_order::{distinct_conditions, ordered_conditions};
use super::occurrences::{is_row_key, occurrences};
use super::row_exprs::RowExprs;
use crate::arrow_types::SEQ;
use crate::tables::Error;

/// The condition of the rows at which a path can start.
pub(super) const PATH_START: u64 = 1;

/// A required condition selects people first if fewer than one in so many rows satisfy it.
const RARE_CONDITION_RATIO: usize = 4;

/// One of the queries of a result.
pub(super) struct TimelinePart {
    /// Its position among those.
    part: u16,
    /// The bits of the conditions that every row satisfies.
    always: u64,
    /// The other distinct conditions, each with its bits.
    conditions: Vec<(u64, Condition)>,
    /// Whether rows matter that satisfy none of those.
    sees_others: bool,
    instants: Formula,
    /// Whether each person's rows come in the order of time and arrival.
    is_in_order: bool,
    /// Only if that can matter, and the order of rows does not tell it.
    arrival: Option<Expr>,
    /// Of an occurrence; empty if each row is one.
    key: Vec<Expr>,
    /// Of a path.
    label: Option<Formula>,
}

/// The occurrences of a part, ordered by person. Each has the time and arrival of its first line,
/// the conditions of all its lines, and the least of their labels.
pub(super) struct Occurrences {
    pub(super) part: u16,
    pub(super) places: Vec<u32>,
    pub(super) times: ScalarBuffer<i64>,
    pub(super) arrivals: Vec<i64>,
    pub(super) conditions: Vec<u64>,
    /// Their codes, and what those mean.
    pub(super) labels: Option<(Vec<u32>, Arc<Dictionary>)>,
}

/// Whether the scan of `source` orders each person's rows. An event table is often too large to be
/// kept as blocks, and a search orders only the rows that it sees.
pub(super) fn is_read_in_order(source: &RowSource) -> bool {
    let table = &source.table;
    source.time.is_none() && (table.kind != TableKind::Events || table.derivation.is_some())
}

impl TimelinePart {
    /// For query number `own` of the plan.
    pub(super) fn new(plan: &RowPlan, own: usize, exprs: &mut RowExprs) -> Result<Self, Error> {
        let query = &plan.queries[own];
        let (conditions, sees_others, label) = match &query.figure {
            RowFigure::PathStep(_, path) => {
                let label = exprs.formula(&path.label)?;
                (vec![(PATH_START, &path.start)], true, Some(label))
            }
            other => {
                let (conditions, sees_others) = ordered_conditions(other).unwrap_or_default();
                (conditions, sees_others, None)
            }
        };
        let (always, others) = distinct_conditions(conditions);
        let sees_others = sees_others || always != 0;
        let is_in_order = is_read_in_order(&plan.sources[query.source]);
        // Arrival cannot matter if all rows that are seen satisfy the same conditions.
        let needs_arrival = label.is_some() || others.len() > usize::from(!sees_others);
        let mut conditions = Vec::with_capacity(others.len());
        for (bits, condition) in others {
            conditions.push((bits, exprs.condition(&condition.tests, &condition.checks)?));
        }
        let key = query
            .occurrence
            .as_ref()
            .filter(|key| !is_row_key(&plan.sources[query.source], key));
        let part = u16::try_from(own - plan.target(own));
        Ok(Self {
            part: part.map_err(|_| Error::Shape("an event has too many sources"))?,
            always,
            conditions,
            sees_others,
            instants: exprs.instants()?,
            is_in_order,
            arrival: (needs_arrival && !is_in_order).then(|| exprs.stored(SEQ)),
            key: exprs.key(key)?,
            label,
        })
    }

    /// The occurrences among `rows`, whose people have these `places`. Those of a person who lacks
    /// one of the `required` conditions may be omitted. The people of the rows that cannot be
    /// evaluated are added to `failed`.
    pub(super) fn occurrences(
        &self,
        rows: &Frame,
        places: &[u32],
        required: u64,
        failed: &mut BTreeMap<u32, EvalError>,
    ) -> Result<Occurrences, Error> {
        let mut note = |row: usize, error| {
            failed.entry(places[row]).or_insert(error);
        };
        let times = self.instants.evaluate(rows, &mut note)?;
        let mut seen = times.valid_rows();
        let mut fail = |row: usize, error| {
            if seen.value(row) {
                note(row, error);
            }
        };
        let mut masks = Vec::with_capacity(self.conditions.len());
        for (_, condition) in &self.conditions {
            masks.push(condition.mask(rows, &mut fail)?);
        }
        let labels = self.label.as_ref().map(|own| own.evaluate(rows, &mut fail));
        let labels = labels.transpose()?;
        if let Some(labels) = &labels {
            seen = &seen & &labels.valid_rows();
        }
        if !self.sees_others {
            let none = BooleanBuffer::new_unset(rows.rows());
            seen = &seen & &masks.iter().fold(none, |any, mask| &any | mask);
        }
        for ((bits, _), mask) in self.conditions.iter().zip(&masks) {
            if bits & required != 0 && mask.count_set_bits() < rows.rows() / RARE_CONDITION_RATIO {
                let mut people = ChunkSet::default();
                people.insert_ascending(
                    set_rows(mask)
                        .iter()
                        .map(|row| places[*row as usize] as u16),
                );
                seen = &seen & &mask_where(places, |place| people.contains(place as u16));
            }
        }
        let lines = set_rows(&seen);
        let Groups { of_row, firsts } = self.groups(&rows.filtered(&seen))?;
        let mut firsts = Vec::from_iter(firsts.iter().map(|line| lines[*line as usize]));
        let times = numbers_of(&times)?;
        let arrivals = self.arrival.as_ref().map(|own| own.evaluate(rows));
        let arrivals = arrivals.transpose()?;
        let arrivals = arrivals.as_ref().map(numbers_of).transpose()?;
        let arrival = |row: u32| arrivals.map_or(row.into(), |own| own.value(row as usize));
        let grouped = || lines.iter().zip(of_row.iter().map(|own| *own as usize));
        if !self.is_in_order && firsts.len() < lines.len() {
            let moment = |row: u32| (times.value(row as usize), arrival(row));
            for (row, group) in grouped() {
                firsts[group] = std::cmp::min_by_key(firsts[group], *row, |own| moment(*own));
            }
        }
        let mut conditions = vec![self.always; firsts.len()];
        for ((bits, _), mask) in self.conditions.iter().zip(masks) {
            let mut mask = Column::of_bools(mask, None);
            if lines.len() < rows.rows() {
                mask = mask.take(&lines)?;
            }
            for line in set_rows(&mask.true_rows()) {
                conditions[of_row[line as usize] as usize] |= bits;
            }
        }
        let mut least_labels = None;
        if let Some(Values::Texts(codes, dictionary)) = labels.map(|own| own.values) {
            let text = |code: &u32| dictionary.strings().value(*code as usize);
            let mut least = codes.take(&firsts).distances(0).to_vec();
            for (row, group) in grouped().filter(|(row, group)| firsts[*group] != **row) {
                let own = codes.value(*row as usize) as u32;
                least[group] = std::cmp::min_by_key(least[group], own, text);
            }
            least_labels = Some((least, dictionary));
        }
        Ok(Occurrences {
            part: self.part,
            places: firsts.iter().map(|row| places[*row as usize]).collect(),
            times: times.take(&firsts).values(),
            arrivals: firsts.iter().map(|row| arrival(*row)).collect(),
            conditions,
            labels: least_labels,
        })
    }

    fn groups(&self, lines: &Frame) -> Result<Groups, Error> {
        if self.key.is_empty() {
            let firsts = Vec::from_iter(0..lines.rows() as u32);
            let of_row = firsts.clone();
            return Ok(Groups { of_row, firsts });
        }
        let key = self.key.iter().map(|column| column.evaluate(lines));
        occurrences(lines.people()?, key.collect::<Result<_, _>>()?)
    }
}

/// The values of a column of times or arrivals.
pub(super) fn numbers_of(column: &Column) -> Result<&Numbers, Error> {
    column
        .numbers()
        .ok_or(Error::Shape("a time is not a number"))
}
