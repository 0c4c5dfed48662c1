//! The answers about the people of one range.

use std::collections::BTreeMap;

use datafusion::execution::memory_pool::MemoryReservation;
use tagma_core::Value;
use tagma_core::segment::scalar::EvalError;
use tagma_core::segment::{RowFigure, RowPlan, RowQuery};
use tagma_engine::chunk::ChunkSet;
use tagma_engine::eval::RowAnswers;

use super::batch::RowBatch;
use super::conditions::uncertain;
use super::error::Error;
use super::occurrences::Occurrences;
use super::tally::Tally;

/// A question's tally, and the people whose rows have no answer.
#[derive(Debug)]
pub(super) struct Answer {
    pub(super) tally: Tally,
    /// By place, the first error.
    pub(super) failed: BTreeMap<usize, EvalError>,
    /// Those that have been counted.
    occurrences: Occurrences,
}

impl Answer {
    pub(super) fn new(query: &RowQuery, people: usize) -> Self {
        Self {
            tally: Tally::new(&query.figure, people),
            failed: BTreeMap::new(),
            occurrences: Occurrences::default(),
        }
    }

    /// Adds those of `rows` that pass the query's checks, and leaves only them in `rows`. They have
    /// passed its tests. `places` are those of the batch's people; `memory` holds the tally.
    pub(super) fn add(
        &mut self,
        query: &RowQuery,
        batch: &RowBatch,
        rows: &mut Vec<u32>,
        places: &[u32],
        memory: &MemoryReservation,
    ) -> Result<(), Error> {
        let before = self.bytes();
        let Self {
            tally,
            failed,
            occurrences,
        } = self;
        let mut fail = |row: usize, error| {
            failed.entry(places[row] as usize).or_insert(error);
        };
        uncertain(batch, &query.checks, rows, &mut fail);
        let argument = match &query.figure {
            RowFigure::Aggregate(_, argument) => argument.as_ref(),
            _ => None,
        };
        if let Some(key) = &query.occurrence {
            occurrences.retain_new(key, batch, rows, places)?;
        }
        tally.add(batch, argument, (rows.as_slice(), places), &mut fail)?;
        // One after the other: one row may widen thousands of tallies.
        if self.bytes() > before {
            memory.try_grow(self.bytes() - before)?;
        }
        Ok(())
    }

    fn bytes(&self) -> usize {
        self.tally.bytes() + self.occurrences.bytes()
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
    /// People of whom a row counted, or failed to. Read it through [`RowAnswers::met`].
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

    /// Starts again for a range of no more people than the first had. The same memory is used,
    /// because the page faults of new memory cost more than the rows of many queries.
    pub(super) fn reset(&mut self, people: u32, memory: &MemoryReservation) -> Result<(), Error> {
        for answer in &mut self.answers {
            answer.tally.reset(people as usize);
            answer.failed.clear();
            answer.occurrences.clear();
        }
        self.met.clear();
        Ok(memory.try_resize(self.bytes())?)
    }

    /// Adds the people of `rows`, which have been added to result `number`, to `met`.
    pub(super) fn add_met(&mut self, number: usize, rows: &[u32], places: &[u32]) {
        // `finish` adds the people of an EXISTS.
        if !matches!(self.answers[number].tally, Tally::Exists(_)) {
            let people = rows.iter().map(|row| places[*row as usize] as u16);
            self.met.insert_ascending(people);
        }
    }

    /// Adds the people to `met` whom the answers record themselves.
    pub(super) fn finish(&mut self) {
        if self.only_exists().is_some() {
            return;
        }
        for answer in &self.answers {
            if let Tally::Exists(found) = &answer.tally {
                self.met.or(found);
            }
            for place in answer.failed.keys() {
                self.met.insert(*place as u16);
            }
        }
    }

    /// The result of a plan that is one `EXISTS`, which replaces `met` without a copy.
    fn only_exists(&self) -> Option<&ChunkSet> {
        self.exists(0).filter(|_| self.answers.len() == 1)
    }

    /// If the queries are the steps of a path: the labels after its start, or `None` without one.
    pub(super) fn path(&self, place: usize) -> Result<Option<Vec<String>>, EvalError> {
        let mut labels: Option<Vec<String>> = None;
        for (query, answer) in self.plan.queries.iter().zip(&self.answers) {
            if query.into.is_some() {
                continue;
            }
            let Value::Text(label) = answer.of(query, place)? else {
                break;
            };
            match &mut labels {
                Some(labels) => labels.push(label),
                None => labels = Some(Vec::new()),
            }
        }
        Ok(labels)
    }

    pub(super) fn bytes(&self) -> usize {
        self.answers.iter().map(Answer::bytes).sum()
    }
}

impl RowAnswers for ChunkAnswers<'_> {
    fn met(&self) -> &ChunkSet {
        self.only_exists().unwrap_or(&self.met)
    }

    fn few(&self, query: usize) -> Option<&[u8]> {
        let answer = self.answers.get(query)?;
        match &answer.tally {
            Tally::Steps(steps) if answer.failed.is_empty() => Some(steps),
            _ => None,
        }
    }

    fn exists(&self, query: usize) -> Option<&ChunkSet> {
        let answer = self.answers.get(query)?;
        match &answer.tally {
            Tally::Exists(found) if answer.failed.is_empty() => Some(found),
            _ => None,
        }
    }

    fn numbers(&self, query: usize, positions: &[u16]) -> Option<Vec<Option<i64>>> {
        let answer = self.answers.get(query)?;
        let has_no_errors = answer.failed.is_empty();
        has_no_errors.then(|| answer.tally.numbers(positions))?
    }

    fn totals(&self, query: usize, positions: &[u16]) -> Option<Vec<i64>> {
        let answer = self.answers.get(query)?;
        let has_no_errors = answer.failed.is_empty();
        has_no_errors.then(|| answer.tally.totals(positions))?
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
