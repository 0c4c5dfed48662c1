//! The answers about the people of one range.

use std::collections::BTreeMap;

use datafusion::execution::TaskContext;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use tagma_blocks::{Block, Frame};
use tagma_core::Value;
use tagma_core::segment::scalar::EvalError;
use tagma_core::segment::{RowPlan, RowQuery};
use tagma_engine::chunk::ChunkSet;
use tagma_engine::eval::RowAnswers;

use super::aggregation::Aggregation;
use super::occurrences::occurrences;
use super::tally::Tally;
use crate::tables::Error;

/// Repeated keys are not dropped while all have fewer bytes.
const UNCOUNTED_BYTES: usize = 4 << 20;

/// A question's tally, and the people whose rows have no answer.
#[derive(Debug)]
pub(super) struct Answer {
    pub(super) tally: Tally,
    /// By place, the first error.
    failed: BTreeMap<usize, EvalError>,
    /// The keys that count once for each person, until all of that person's are known. They are
    /// listed by the source of their event, and their people are places.
    pub(super) uncounted: BTreeMap<usize, Vec<Block>>,
    /// Their bytes when the repeated ones were last dropped.
    distinct_bytes: usize,
}

impl Answer {
    /// Notes that a row of the person at `place` has no value.
    pub(super) fn fail(&mut self, place: u32, error: EvalError) {
        self.failed.entry(place as usize).or_insert(error);
    }

    /// See [`ChunkAnswers::count_keys`].
    fn count_keys(&mut self, is_complete: bool) -> Result<(), Error> {
        if !is_complete && self.key_bytes() <= 2 * self.distinct_bytes + UNCOUNTED_BYTES {
            return Ok(());
        }
        for (source, blocks) in std::mem::take(&mut self.uncounted) {
            let keys = match <[Block; 1]>::try_from(blocks) {
                Ok([only]) => only,
                Err(blocks) => Block::merged(&blocks)?,
            };
            let firsts = occurrences(&keys.people, keys.columns.clone())?.firsts;
            if is_complete {
                self.tally
                    .add_rows(&keys.people.take(&firsts).distances(0))?;
            } else {
                self.uncounted
                    .insert(source, vec![keys.take(&firsts)?.packed()?]);
            }
        }
        self.distinct_bytes = self.key_bytes();
        Ok(())
    }

    fn key_bytes(&self) -> usize {
        let blocks = self.uncounted.values().flatten();
        blocks.map(Block::bytes).sum()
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
    memory: MemoryReservation,
}

impl<'p> ChunkAnswers<'p> {
    /// Nothing is known yet. The memory of the tallies is reserved one after the other: a plan may
    /// have thousands.
    pub(super) fn new(
        plan: &'p RowPlan,
        people: u32,
        context: &TaskContext,
    ) -> Result<Self, Error> {
        let memory = MemoryConsumer::new("subqueries").register(context.memory_pool());
        let mut answers = Vec::with_capacity(plan.queries.len());
        for query in &plan.queries {
            let tally = Tally::new(&query.figure, people as usize);
            memory.try_grow(tally.bytes())?;
            answers.push(Answer {
                tally,
                failed: BTreeMap::new(),
                uncounted: BTreeMap::new(),
                distinct_bytes: 0,
            });
        }
        Ok(Self {
            plan,
            answers,
            met: ChunkSet::default(),
            memory,
        })
    }

    /// Starts again for a range of no more people than the first had. The same memory is used,
    /// because the page faults of new memory cost more than the rows of many queries.
    pub(super) fn reset(&mut self, people: u32) -> Result<(), Error> {
        for answer in &mut self.answers {
            answer.tally.reset(people as usize);
            answer.failed.clear();
        }
        self.met.clear();
        self.reserve()
    }

    /// Adds `rows`, whose people have these `places`, to the result of each of `aggregations`.
    pub(super) fn aggregate(
        &mut self,
        aggregations: &[Aggregation],
        rows: &Frame,
        places: &[u32],
    ) -> Result<(), Error> {
        let mut needs_met = false;
        for aggregation in aggregations {
            let answer = &mut self.answers[aggregation.number];
            let before = answer.tally.bytes();
            aggregation.add(rows, places, answer)?;
            // One after the other: one row may widen thousands of tallies.
            if answer.tally.bytes() > before {
                self.memory.try_grow(answer.tally.bytes() - before)?;
            }
            // `finish` adds the people of an EXISTS.
            needs_met |= !matches!(answer.tally, Tally::Exists(_));
        }
        if needs_met {
            self.met
                .insert_ascending(places.iter().map(|own| *own as u16));
        }
        Ok(())
    }

    /// Notes the errors of some people, by place, in result `number`.
    pub(super) fn fail(&mut self, number: usize, failed: &BTreeMap<u32, EvalError>) {
        for (place, error) in failed {
            self.answers[number].fail(*place, error.clone());
        }
    }

    /// Counts the distinct values and occurrences so far, if no more of their people's can follow.
    /// Otherwise it only drops the repeated ones, where there are many.
    pub(super) fn count_keys(&mut self, is_complete: bool) -> Result<(), Error> {
        for answer in &mut self.answers {
            answer.count_keys(is_complete)?;
        }
        self.reserve()
    }

    /// Sets its reservation to what it holds.
    pub(super) fn reserve(&self) -> Result<(), Error> {
        let bytes = self
            .answers
            .iter()
            .map(|own| own.tally.bytes() + own.key_bytes());
        Ok(self.memory.try_resize(bytes.sum())?)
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
}

impl RowAnswers for ChunkAnswers<'_> {
    fn met(&self) -> &ChunkSet {
        self.only_exists().unwrap_or(&self.met)
    }

    fn few(&self, query: usize) -> Option<&[u8]> {
        let answer = self.answers.get(query)?;
        match &answer.tally {
            Tally::Steps(steps) if answer.failed.is_empty() => Some(steps),
            Tally::Edge(edges) if answer.failed.is_empty() => edges.few(),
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
