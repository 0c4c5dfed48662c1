//! Runs a program over chunk ranges of one shard.

use std::{ops::Range, sync::Arc};

use tagma_core::{ShardId, Value, segment::scalar::EvalError};

use super::{
    Error, Program,
    narrow::{Narrower, Scratch},
};
use crate::{
    alive::AliveView,
    chunk::{Arena, ChunkSet, chunk_count, chunk_len},
    set::OrdinalSet,
};

/// One shard at one log index, with the segment to evaluate.
#[derive(Debug, Clone)]
pub struct ShardView {
    /// The shard's ID, which forms a OneID together with an ordinal.
    pub shard: ShardId,
    /// The people who are alive at that index.
    pub alive: AliveView,
    /// The number of ordinals assigned so far. Every person's ordinal is below it.
    pub population: u32,
    /// The segment, compiled for this shard.
    pub program: Arc<Program>,
}

impl ShardView {
    /// Number of chunks; a range of chunks is a unit of work.
    pub fn chunks(&self) -> u32 {
        chunk_count(self.population)
    }
}

/// Evaluates the program of a [`ShardView`]. Each thread needs its own.
#[derive(Debug)]
pub struct Evaluator<'a> {
    pub(crate) view: &'a ShardView,
    /// The results of the plan's row subqueries for one person, used in single-person evaluation.
    pub(super) rows: &'a [Result<Value, EvalError>],
    scratch: Scratch,
}

impl<'a> Evaluator<'a> {
    /// Creates an evaluator with its own scratch memory, which is reused between calls.
    pub fn new(view: &'a ShardView) -> Self {
        Self {
            view,
            rows: &[],
            scratch: Scratch::default(),
        }
    }

    /// Prepares for single-person evaluation. `rows` holds that person's result of each row
    /// subquery of the plan, by subquery number.
    pub fn with_rows(self, rows: &'a [Result<Value, EvalError>]) -> Self {
        Self { rows, ..self }
    }

    /// Number of people of the chunks who are in the segment.
    ///
    /// # Errors
    /// [`Error::Section`], [`Error::Condition`].
    pub fn count(&mut self, chunks: Range<u32>) -> Result<u64, Error> {
        let mut count = 0;
        self.each_member_set(chunks, |_, set| count += u64::from(set.count()))?;
        Ok(count)
    }

    /// The people of the chunks who are in the segment.
    ///
    /// # Errors
    /// [`Error::Section`], [`Error::Condition`].
    pub fn members(&mut self, chunks: Range<u32>) -> Result<OrdinalSet, Error> {
        let mut members = OrdinalSet::new();
        self.each_member_set(chunks, |chunk, set| members.insert_chunk(chunk, set))?;
        Ok(members)
    }

    /// The members as a list: each chunk that has some, with their ascending positions.
    ///
    /// # Errors
    /// [`Error::Section`], [`Error::Condition`].
    pub fn member_positions(&mut self, chunks: Range<u32>) -> Result<Vec<(u32, Vec<u16>)>, Error> {
        let mut members = Vec::new();
        self.each_member_set(chunks, |chunk, set| {
            if !set.is_empty() {
                members.push((chunk, set.list()));
            }
        })?;
        Ok(members)
    }

    /// The waterfall counts of `chunks`: the number of living people, then the number left after
    /// each conjunct in written order.
    ///
    /// # Errors
    /// [`Error::Section`], [`Error::Condition`].
    pub fn steps(&mut self, chunks: Range<u32>) -> Result<Vec<u64>, Error> {
        let program: &Program = &self.view.program;
        let mut counts = vec![0; program.conjuncts.len() + 1];
        self.each_chunk(chunks, |narrower, set| {
            counts[0] += u64::from(set.count());
            for (step, count) in program.conjuncts.iter().zip(&mut counts[1..]) {
                narrower.narrow(step, set)?;
                *count += u64::from(set.count());
            }
            Ok(())
        })?;
        Ok(counts)
    }

    /// Calls `visit` for each chunk that has living people, with the members of each conjunct as a
    /// separate set.
    pub(crate) fn each_part(
        &mut self,
        chunks: Range<u32>,
        mut visit: impl FnMut(u32, &[ChunkSet], &mut Arena) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let program: &Program = &self.view.program;
        let mut sets = Vec::with_capacity(program.conjuncts.len());
        self.each_chunk(chunks, |narrower, alive| {
            for step in &program.conjuncts {
                let mut set = narrower.scratch.arena.lend_copy(alive);
                narrower.narrow(step, &mut set)?;
                sets.push(set);
            }
            let arena = &mut narrower.scratch.arena;
            visit(narrower.chunk, &sets, arena)?;
            sets.drain(..).for_each(|set| arena.give_back(set));
            Ok(())
        })
    }

    /// Calls `visit` with each of `chunks` that has living people, and with its members.
    ///
    /// # Errors
    /// As [`Self::members`].
    pub fn each_member_set(
        &mut self,
        chunks: Range<u32>,
        mut visit: impl FnMut(u32, &ChunkSet),
    ) -> Result<(), Error> {
        let program: &Program = &self.view.program;
        self.each_chunk(chunks, |narrower, set| {
            narrower.narrow_all(program.ordered.iter(), set)?;
            visit(narrower.chunk, set);
            Ok(())
        })
    }

    /// Calls `visit` with the living people of each chunk that has some.
    fn each_chunk(
        &mut self,
        chunks: Range<u32>,
        mut visit: impl FnMut(&mut Narrower<'_>, &mut ChunkSet) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut set = self.scratch.arena.lend();
        for chunk in chunks.start..chunks.end.min(self.view.chunks()) {
            self.view.alive.chunk(chunk, &mut set);
            set.truncate(chunk_len(self.view.population, chunk));
            if set.is_empty() {
                continue;
            }
            let mut narrower = Narrower {
                program: &self.view.program,
                shard: self.view.shard,
                chunk,
                scratch: &mut self.scratch,
            };
            narrower.settle(&set)?;
            visit(&mut narrower, &mut set)?;
        }
        self.scratch.arena.give_back(set);
        Ok(())
    }
}
