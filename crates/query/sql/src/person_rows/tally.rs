//! What a question's rows have become so far, for each person of a range.

use std::cmp::Ordering;

use tagma_core::segment::scalar::EvalError;
use tagma_core::segment::{Aggregate, Node, RowFigure, RowQuery};
use tagma_core::{Value, ValueType};
use tagma_engine::chunk::{CHUNK_ORDINALS, ChunkSet};

use super::batch::RowBatch;
use super::cells::{Cell, Cells};
use super::distinct::Distinct;
use super::edge::Edges;
use super::error::Error;
use super::extremes::Extremes;
use super::sums::Sums;

/// A state a person, by place in the range.
#[derive(Debug)]
pub(super) enum Tally {
    Exists(ChunkSet),
    /// Of questions about the order of rows, which are answered when all rows are in: how many
    /// steps a person came, or whether a pattern was found.
    Steps(Vec<u8>),
    Count(Sums),
    Distinct(Distinct),
    Sum(Sums),
    /// With how many numbers there were, and their scale.
    Average(Sums, Vec<u64>, u8),
    Extreme(Extremes),
    Edge(Edges),
}

impl Tally {
    pub(super) fn new(figure: &RowFigure, people: usize) -> Self {
        let (aggregate, argument) = match figure {
            RowFigure::Aggregate(aggregate, argument) => (aggregate, argument),
            RowFigure::PathStep(..) => return Self::Edge(Edges::new(Ordering::Less, people)),
            RowFigure::Exists => return Self::Exists(ChunkSet::default()),
            RowFigure::Sequence(..) | RowFigure::FunnelStep { .. } | RowFigure::FunnelPart(_) => {
                return Self::Steps(vec![0; people]);
            }
        };
        let scale = argument.as_ref().map_or(0, |node| node.value_type.scale());
        match aggregate {
            // No plan has a metric: binding replaces it.
            Aggregate::Count | Aggregate::Metric => Self::Count(Sums::new(people)),
            Aggregate::CountDistinct => Self::Distinct(Distinct::new(people)),
            Aggregate::Sum => Self::Sum(Sums::new(people)),
            Aggregate::Avg => Self::Average(Sums::new(people), vec![0; people], scale),
            Aggregate::Min => Self::Extreme(Extremes::new(Ordering::Less, people)),
            Aggregate::Max => Self::Extreme(Extremes::new(Ordering::Greater, people)),
            Aggregate::First => Self::Edge(Edges::new(Ordering::Less, people)),
            Aggregate::Last => Self::Edge(Edges::new(Ordering::Greater, people)),
        }
    }

    /// Starts again for `people`, in the same memory.
    pub(super) fn reset(&mut self, people: usize) {
        match self {
            Self::Exists(found) => found.clear(),
            Self::Steps(steps) => {
                steps.clear();
                steps.resize(people, 0);
            }
            Self::Count(sums) | Self::Sum(sums) => sums.reset(people),
            Self::Distinct(distinct) => distinct.reset(people),
            Self::Average(sums, counts, _) => {
                sums.reset(people);
                counts.clear();
                counts.resize(people, 0);
            }
            Self::Extreme(extremes) => extremes.reset(people),
            Self::Edge(edges) => edges.reset(people),
        }
    }

    /// Adds ascending `rows` of a batch; `places` are those of their people. A row whose argument
    /// has no value is told to `fail`.
    pub(super) fn add(
        &mut self,
        batch: &RowBatch,
        argument: Option<&Node>,
        (rows, places): (&[u32], &[u32]),
        fail: &mut dyn FnMut(usize, EvalError),
    ) -> Result<(), Error> {
        let place = |row: usize| places[row] as usize;
        let Some(argument) = argument else {
            let people = rows.iter().map(|row| place(*row as usize));
            match self {
                Self::Exists(found) => found.insert_ascending(people.map(|place| place as u16)),
                Self::Count(counts) => people.for_each(|place| counts.add(place, 1)),
                _ => return Err(Error::Shape("an aggregate has no argument")),
            }
            return Ok(());
        };
        let cells = batch.cells(argument, rows, fail)?;
        let times = Times::of(batch)?;
        match self {
            Self::Exists(_) | Self::Steps(_) => {
                return Err(Error::Shape(
                    "a query that is not an aggregate has an argument",
                ));
            }
            Self::Count(counts) => cells.for_each(rows, fail, |row, _| counts.add(place(row), 1)),
            Self::Distinct(distinct) => {
                cells.for_each(rows, fail, |row, cell| distinct.add(places[row], cell));
            }
            Self::Sum(sums) => match cells.narrow().filter(|_| cells.nulls().is_none()) {
                Some(numbers) => sums.add_rows(numbers, rows, places),
                None => cells.for_each(rows, fail, |row, cell| {
                    if let Cell::Number(number) = cell {
                        sums.add(place(row), number);
                    }
                }),
            },
            Self::Average(sums, counts, _) => cells.for_each(rows, fail, |row, cell| {
                if let Cell::Number(number) = cell {
                    sums.add(place(row), number);
                    counts[place(row)] += 1;
                }
            }),
            Self::Extreme(extremes) => {
                cells.for_each(rows, fail, |row, cell| extremes.add(place(row), cell));
            }
            // A row without a time is neither earlier nor later.
            Self::Edge(edges) => cells.for_each(rows, fail, |row, cell| {
                if let Some(moment) = times.moment(row) {
                    edges.add(place(row), moment, cell);
                }
            }),
        }
        Ok(())
    }

    /// The answer for the person at a place.
    pub(super) fn answer(&self, query: &RowQuery, place: usize) -> Result<Value, EvalError> {
        let value = |cell: Cell<'_>| Ok(cell.value(query.value_type));
        match self {
            Self::Exists(found) => Ok(Value::Bool(found.contains(place as u16))),
            Self::Steps(steps) if query.value_type == ValueType::Bool => {
                Ok(Value::Bool(steps[place] > 0))
            }
            Self::Steps(steps) => Ok(Value::Int(steps[place].into())),
            Self::Count(counts) => counts.of(place).total(ValueType::Int, &query.text),
            Self::Distinct(distinct) => Ok(Value::Int(distinct.count(place).into())),
            Self::Sum(sums) => sums.of(place).total(query.value_type, &query.text),
            Self::Average(sums, counts, scale) => {
                let numbers = (counts[place], *scale);
                sums.of(place)
                    .average(numbers, query.value_type, &query.text)
            }
            Self::Extreme(extremes) => value(extremes.of(place)),
            Self::Edge(edges) => value(edges.of(place)),
        }
    }

    /// The answers at some places as [`tagma_engine::eval::RowAnswers::numbers`] has them.
    pub(super) fn numbers(&self, places: &[u16]) -> Option<Vec<Option<i64>>> {
        let Self::Extreme(extremes) = self else {
            return None;
        };
        let places = places.iter().map(|place| usize::from(*place));
        Some(places.map(extremes.narrow()?).collect())
    }

    /// The same for [`tagma_engine::eval::RowAnswers::totals`].
    pub(super) fn totals(&self, places: &[u16]) -> Option<Vec<i64>> {
        let each = places.iter().copied();
        Some(match self {
            Self::Exists(found) => each.map(|place| found.contains(place).into()).collect(),
            Self::Count(sums) | Self::Sum(sums) => sums.narrow(places)?,
            _ => return None,
        })
    }

    /// Bytes held.
    pub(super) fn bytes(&self) -> usize {
        match self {
            Self::Exists(_) => CHUNK_ORDINALS as usize / 8,
            Self::Steps(steps) => steps.len(),
            Self::Distinct(distinct) => distinct.bytes(),
            Self::Count(sums) | Self::Sum(sums) => sums.bytes(),
            Self::Average(sums, counts, _) => sums.bytes() + counts.len() * size_of::<u64>(),
            Self::Extreme(extremes) => extremes.bytes(),
            Self::Edge(edges) => edges.bytes(),
        }
    }
}

/// When rows were.
struct Times<'a> {
    times: Option<Cells<'a>>,
    batch: &'a RowBatch,
}

impl<'a> Times<'a> {
    fn of(batch: &'a RowBatch) -> Result<Self, Error> {
        let times = batch.time.as_ref().map(Cells::of).transpose()?;
        Ok(Self { times, batch })
    }

    /// Time and arrival; `None` without a time.
    fn moment(&self, row: usize) -> Option<(i64, i64)> {
        match self.times.as_ref()?.cell(row) {
            Ok(Cell::Number(time)) => Some((time as i64, self.batch.seqs.value(row))),
            _ => None,
        }
    }
}
