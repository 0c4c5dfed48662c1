//! The core of evaluation: narrows a set of people of one chunk to those who match a step.
//!
//! A set only shrinks, so a condition is evaluated only for people who passed the earlier ones, and
//! NOT is a set difference. All sets come from the arena, so nothing is allocated per chunk.

use tagma_core::ShardId;

use super::{
    Error,
    computed::Memo,
    program::{BoolSet, Program, Step},
};
use crate::{
    chunk::{Arena, ChunkSet, Container},
    section::{Column, ColumnData, Patch, TagSection},
};

/// Working memory that is kept from chunk to chunk.
#[derive(Debug, Default)]
pub(super) struct Scratch {
    pub(super) arena: Arena,
    /// For each computed leaf that may fail: the people of the chunk for whom it is TRUE.
    pub(super) settled: Vec<Option<ChunkSet>>,
    /// For each computed leaf: its cached results by tag value.
    pub(super) memos: Vec<Memo>,
}

/// One chunk under evaluation.
pub(super) struct Narrower<'a> {
    pub(super) program: &'a Program,
    pub(super) shard: ShardId,
    pub(super) chunk: u32,
    pub(super) scratch: &'a mut Scratch,
}

impl Narrower<'_> {
    /// Evaluates the leaves that may fail, for all of `alive`, so that no error depends on the
    /// order of conditions. Call it before narrowing the chunk.
    pub(super) fn settle(&mut self, alive: &ChunkSet) -> Result<(), Error> {
        self.scratch
            .settled
            .resize_with(self.program.computed.len(), || None);
        self.scratch
            .memos
            .resize_with(self.program.computed.len(), Memo::default);
        for (index, leaf) in self.program.computed.iter().enumerate() {
            if leaf.may_fail {
                let mut set = match self.scratch.settled[index].take() {
                    Some(set) => set,
                    None => self.scratch.arena.lend(),
                };
                set.assign(alive);
                self.keep_computed(index, &mut set)?;
                self.scratch.settled[index] = Some(set);
            }
        }
        Ok(())
    }

    /// Keeps in `set` only the people who match `step`.
    pub(super) fn narrow(&mut self, step: &Step, set: &mut ChunkSet) -> Result<(), Error> {
        match step {
            Step::All => Ok(()),
            Step::Nothing => {
                set.clear();
                Ok(())
            }
            Step::And(steps) => self.narrow_all(steps.iter(), set),
            Step::Or(steps) => self.narrow_any(steps, set),
            Step::Not(inner) => {
                let mut inside = self.scratch.arena.lend_copy(set);
                self.narrow(inner, &mut inside)?;
                set.and_not(&inside);
                self.scratch.arena.give_back(inside);
                Ok(())
            }
            Step::Values {
                slot,
                set: values,
                rest,
            } => match self.program.section(*slot) {
                Some(section) => self.keep_values(section, (values, rest), set),
                None => {
                    keep_absent(values.null, set);
                    Ok(())
                }
            },
            Step::Bool { slot, set: values } => match self.program.section(*slot) {
                Some(section) => self.keep_bool(section, *values, set),
                None => {
                    keep_absent(values.null, set);
                    Ok(())
                }
            },
            Step::Rows { leaf } => {
                let people = self.program.rows.people(*leaf, self.chunk);
                set.and(people.ok_or(Error::Rows)?);
                Ok(())
            }
            Step::Has { slot, codes, all } => match self.program.section(*slot) {
                Some(section) => self.keep_having(section, (codes, *all), set),
                None => {
                    set.clear();
                    Ok(())
                }
            },
            Step::Below { end } => {
                self.keep_below(*end, set);
                Ok(())
            }
            Step::People { people } => {
                self.keep_listed(people, set);
                Ok(())
            }
            Step::Lots { seed, lots } => {
                self.keep_lots(*seed, *lots, set);
                Ok(())
            }
            Step::Computed { leaf } => {
                if let Some(Some(settled)) = self.scratch.settled.get(*leaf) {
                    set.and(settled);
                    return Ok(());
                }
                self.keep_computed(*leaf, set)
            }
        }
    }

    /// Keeps the people who match every step.
    pub(super) fn narrow_all<'s>(
        &mut self,
        steps: impl Iterator<Item = &'s Step> + Clone,
        set: &mut ChunkSet,
    ) -> Result<(), Error> {
        if steps.clone().any(|step| self.excludes(step)) {
            set.clear();
        }
        for step in steps {
            if set.is_empty() {
                set.clear();
                return Ok(());
            }
            self.narrow(step, set)?;
        }
        Ok(())
    }

    fn narrow_any(&mut self, steps: &[Step], set: &mut ChunkSet) -> Result<(), Error> {
        let mut found = self.scratch.arena.lend();
        for step in steps {
            if set.is_empty() {
                break;
            }
            if self.excludes(step) {
                continue;
            }
            let mut inside = self.scratch.arena.lend_copy(set);
            self.narrow(step, &mut inside)?;
            set.and_not(&inside);
            found.or(&inside);
            self.scratch.arena.give_back(inside);
        }
        std::mem::swap(set, &mut found);
        self.scratch.arena.give_back(found);
        Ok(())
    }

    /// Whether the chunk's value bounds alone prove that no person in it matches `step`.
    fn excludes(&self, step: &Step) -> bool {
        match step {
            Step::Nothing => true,
            Step::Values { slot, set, .. } if !set.null => {
                let section = self.program.section(*slot);
                let bounds = section.and_then(|section| section.bounds(self.chunk));
                bounds.is_none_or(|bounds| set.raws.meeting(bounds.min, bounds.max).is_empty())
            }
            _ => false,
        }
    }

    fn keep_bool(
        &mut self,
        section: &TagSection,
        values: BoolSet,
        set: &mut ChunkSet,
    ) -> Result<(), Error> {
        let column = section.stored(self.chunk).column()?;
        let holds = |own: &[Patch]| {
            let state = own[0].raw().map_or(2, |raw| usize::from(raw != 0));
            [values.no, values.yes, values.null][state]
        };
        section.patches(self.chunk).filter(set, holds, |set| {
            self.keep_stored_bool(&column, values, set);
            Ok(())
        })
    }

    fn keep_stored_bool(&mut self, column: &Column<'_>, values: BoolSet, set: &mut ChunkSet) {
        let truth = match &column.data {
            ColumnData::Bool(truth) => *truth,
            _ => Container::EMPTY,
        };
        match (values.yes, values.no, values.null) {
            (false, false, false) => set.clear(),
            (true, true, true) => {}
            (true, false, false) => set.and_container(&truth),
            (false, true, false) => {
                set.and_container(&column.presence);
                set.and_not_container(&truth);
            }
            (true, true, false) => set.and_container(&column.presence),
            (false, false, true) => set.and_not_container(&column.presence),
            (false, true, true) => set.and_not_container(&truth),
            (true, false, true) => {
                let mut no = self.scratch.arena.lend();
                no.assign_container(&column.presence);
                no.and_not_container(&truth);
                set.and_not(&no);
                self.scratch.arena.give_back(no);
            }
        }
    }
}

/// Narrows by a tag that no person has: keeps everyone if the condition matches NULL, else no one.
pub(super) fn keep_absent(null: bool, set: &mut ChunkSet) {
    if !null {
        set.clear();
    }
}
