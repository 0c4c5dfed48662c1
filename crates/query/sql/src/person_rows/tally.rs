//! What a question's rows have become so far, for each person of a range.
//!
//! A person's place is the group, so rows need no grouping, and those of several branches or of
//! the sections of a timeline index can be added in any order.

use std::cmp::Ordering;

use tagma_blocks::Column;
use tagma_core::number::avg_scale;
use tagma_core::segment::scalar::EvalError;
use tagma_core::segment::{Aggregate, RowFigure, RowQuery};
use tagma_core::{Value, ValueType};
use tagma_engine::chunk::{CHUNK_ORDINALS, ChunkSet};

use super::cells::{Cell, cell_of};
use super::edge::Edges;
use super::extremes::Extremes;
use super::sums::Sums;
use super::timeline_part::numbers_of;
use crate::tables::Error;

/// A state a person, by place in the range.
#[derive(Debug)]
pub(super) enum Tally {
    Exists(ChunkSet),
    /// Of questions about the order of rows, which are answered when all rows are in: how many
    /// steps a person came, or whether a pattern was found.
    Steps(Vec<u8>),
    Count(Sums),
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
            Aggregate::Count | Aggregate::CountDistinct | Aggregate::Metric => {
                Self::Count(Sums::new(people))
            }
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
            Self::Average(sums, counts, _) => {
                sums.reset(people);
                counts.clear();
                counts.resize(people, 0);
            }
            Self::Extreme(extremes) => extremes.reset(people),
            Self::Edge(edges) => edges.reset(people),
        }
    }

    /// Adds a row without an argument for each of the ascending `places`.
    pub(super) fn add_rows(&mut self, places: &[u32]) -> Result<(), Error> {
        match self {
            Self::Exists(found) => found.insert_ascending(places.iter().map(|own| *own as u16)),
            Self::Count(counts) => places.iter().for_each(|own| counts.add(*own as usize, 1)),
            _ => return Err(Error::Shape("an aggregate has no argument")),
        }
        Ok(())
    }

    /// Adds a row for each of `places`. `columns` have no NULL: the argument, and for `first` and
    /// `last` the time and the arrival.
    pub(super) fn add_values(&mut self, places: &[u32], columns: &[Column]) -> Result<(), Error> {
        let cell = |row: usize| cell_of(&columns[0], row).map_err(Error::Row);
        let rows = places.iter().map(|own| *own as usize).enumerate();
        if let Self::Average(_, counts, _) = self {
            rows.clone().for_each(|(_, place)| counts[place] += 1);
        }
        match (&mut *self, columns[0].numbers(), &columns[1..]) {
            (Self::Sum(sums) | Self::Average(sums, ..), Some(numbers), _) => {
                sums.add_rows(&numbers.values(), places);
            }
            (Self::Sum(sums) | Self::Average(sums, ..), None, _) => {
                for (row, place) in rows {
                    if let Cell::Number(number) = cell(row)? {
                        sums.add(place, number);
                    }
                }
            }
            (Self::Extreme(extremes), Some(numbers), _) if numbers.bounds().0 > i64::MIN => {
                extremes.add_rows(&numbers.values(), places);
            }
            (Self::Extreme(extremes), ..) => {
                for (row, place) in rows {
                    extremes.add(place, cell(row)?);
                }
            }
            (Self::Edge(edges), _, [times, arrivals]) => {
                let times = numbers_of(times)?.values();
                let arrivals = numbers_of(arrivals)?.values();
                let added = edges.add_rows(places, (&times, &arrivals), &columns[0]);
                added.map_err(Error::Row)?;
            }
            _ => return self.add_rows(places),
        }
        Ok(())
    }

    /// By place, the levels of a sequence or funnel.
    pub(super) fn levels(&mut self) -> Result<&mut [u8], Error> {
        match self {
            Self::Steps(levels) => Ok(levels),
            _ => Err(Error::Shape("a sequence or funnel has no levels")),
        }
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
        let each = places.iter().map(|place| usize::from(*place));
        match self {
            Self::Extreme(extremes) => Some(each.map(extremes.narrow()?).collect()),
            Self::Average(sums, counts, scale) => {
                let factor = 10_i64.pow((avg_scale(*scale) - scale).into());
                let averages = sums
                    .narrow(places)?
                    .into_iter()
                    .zip(each)
                    .map(|(sum, place)| {
                        Some(
                            sum.checked_mul(factor)?
                                .checked_div(counts[place].cast_signed()),
                        )
                    });
                averages.collect()
            }
            _ => None,
        }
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
            Self::Count(sums) | Self::Sum(sums) => sums.bytes(),
            Self::Average(sums, counts, _) => sums.bytes() + counts.len() * size_of::<u64>(),
            Self::Extreme(extremes) => extremes.bytes(),
            Self::Edge(edges) => edges.bytes(),
        }
    }
}
