//! The answers about the people of one range.

use std::collections::BTreeMap;

use datafusion::execution::memory_pool::MemoryReservation;
use tagma_core::Value;
use tagma_core::segment::scalar::EvalError;
use tagma_core::segment::{RowPlan, RowQuery};
use tagma_engine::chunk::ChunkSet;
use tagma_engine::eval::RowAnswers;

use super::error::Error;
use super::tally::Tally;

/// A question's tally, and the people whose rows have no answer.
#[derive(Debug)]
pub(super) struct Answer {
    pub(super) tally: Tally,
    /// By place, the first error.
    pub(super) failed: BTreeMap<usize, EvalError>,
}

impl Answer {
    pub(super) fn new(query: &RowQuery, people: usize) -> Self {
        Self {
            tally: Tally::new(&query.figure, people),
            failed: BTreeMap::new(),
        }
    }

    pub(super) fn of(&self, query: &RowQuery, place: usize) -> Result<Value, EvalError> {
        match self.failed.get(&place) {
            Some(error) => Err(error.clone()),
            None => self.tally.answer(query, place),
        }
    }
}

/// The answers to all questions of a plan about the people of one chunk.
pub(super) struct ChunkAnswers<'p> {
    pub(super) plan: &'p RowPlan,
    /// By number of the question.
    pub(super) answers: Vec<Answer>,
    /// People of whom a row counted, or failed to.
    pub(super) met: ChunkSet,
}

impl<'p> ChunkAnswers<'p> {
    /// Nothing is known yet. What the tallies take is asked of `memory`, one after the other: a
    /// plan may have thousands.
    pub(super) fn new(
        plan: &'p RowPlan,
        people: u32,
        memory: &MemoryReservation,
    ) -> Result<Self, Error> {
        memory.free();
        let mut answers = Vec::with_capacity(plan.queries.len());
        for query in &plan.queries {
            let answer = Answer::new(query, people as usize);
            memory.try_grow(answer.tally.bytes())?;
            answers.push(answer);
        }
        Ok(Self {
            plan,
            answers,
            met: ChunkSet::default(),
        })
    }

    pub(super) fn bytes(&self) -> usize {
        let tallies = self.answers.iter().map(|answer| answer.tally.bytes());
        tallies.sum()
    }
}

impl RowAnswers for ChunkAnswers<'_> {
    fn met(&self) -> &ChunkSet {
        &self.met
    }

    fn few(&self, query: usize) -> Option<&[u8]> {
        let answer = self.answers.get(query)?;
        match &answer.tally {
            Tally::Steps(steps) if answer.failed.is_empty() => Some(steps),
            _ => None,
        }
    }

    fn numbers(&self, query: usize, positions: &[u16]) -> Option<Vec<Option<i64>>> {
        let answer = self.answers.get(query)?;
        let has_no_errors = answer.failed.is_empty();
        has_no_errors.then(|| answer.tally.numbers(positions))?
    }

    fn answer(&self, query: usize, position: Option<u16>) -> Result<Value, EvalError> {
        let unknown = || EvalError::Malformed("row query");
        let asked = self.plan.queries.get(query).ok_or_else(unknown)?;
        match position {
            Some(position) => {
                let answer = self.answers.get(query).ok_or_else(unknown)?;
                answer.of(asked, position.into())
            }
            None => Ok(asked.answer_without_rows()),
        }
    }
}
