//! Evaluates expressions that have row subqueries, for the people of one chunk.

use std::sync::Arc;

use tagma_core::{
    Value,
    segment::{
        Node,
        scalar::{self, EvalError, Input, ValueOf},
    },
};

use super::{Error, computed::Columns, rows::RowAnswers};
use crate::{chunk::ChunkSet, section::TagSection};

/// One chunk's living people, their tags and their row subquery results.
#[derive(Clone, Copy)]
pub(super) struct RowChunk<'a> {
    pub(super) number: u32,
    /// The living people.
    pub(super) alive: &'a ChunkSet,
    /// The sections of the plan's tags, by slot.
    pub(super) sections: &'a [Option<Arc<TagSection>>],
    pub(super) rows: &'a dyn RowAnswers,
}

impl<'a> RowChunk<'a> {
    /// Loads the inputs for an expression that reads the tags in `slots`.
    pub(super) fn values(self, slots: &[usize]) -> Result<RowValues<'a>, Error> {
        Ok(RowValues {
            columns: Columns::load(self.sections, slots, self.number)?,
            rows: self.rows,
        })
    }

    /// Splits the living people into those to evaluate one by one, and those who share one result.
    /// The second set is the people without rows, and is empty if the expression reads a tag.
    pub(super) fn apart(self, slots: &[usize]) -> (ChunkSet, ChunkSet) {
        let (mut asked, mut alike) = (self.alive.clone(), ChunkSet::default());
        if slots.is_empty() {
            alike.assign(self.alive);
            alike.and_not(self.rows.met());
            asked.and(self.rows.met());
        }
        (asked, alike)
    }
}

impl RowChunk<'_> {
    /// The living people for whom `holds` is true, where it depends only on their entry in
    /// `answers`. It is called once per distinct entry.
    pub(super) fn by_answer(
        self,
        answers: &[u8],
        holds: impl Fn(Option<u16>) -> Result<bool, Error>,
    ) -> Result<ChunkSet, Error> {
        let (asked, mut inside) = self.apart(&[]);
        if !inside.is_empty() && !holds(None)? {
            inside.clear();
        }
        let (mut known, words) = ([None; 1 << u8::BITS], inside.words_mut());
        for position in asked.iter() {
            let place = usize::from(position);
            let truth = match &mut known[usize::from(answers[place])] {
                Some(truth) => *truth,
                unknown => *unknown.insert(holds(Some(position))?),
            };
            words[place / 64] |= u64::from(truth) << (place % 64);
        }
        Ok(inside)
    }

    /// The living people for whom `holds` is true, where it depends only on membership in `found`.
    pub(super) fn by_existence(
        self,
        found: &ChunkSet,
        holds: impl Fn(Option<u16>) -> Result<bool, Error>,
    ) -> Result<ChunkSet, Error> {
        let mut inside = found.clone();
        inside.and(self.alive);
        // `holds` may fail, so it is evaluated only for a result that a living person has.
        let is_any_absent = inside != *self.alive;
        let holds_if_absent = is_any_absent && holds(None)?;
        let first = inside.iter().next();
        let holds_if_found = first.is_some() && holds(first)?;
        if holds_if_absent {
            inside.assign(self.alive);
        }
        if !holds_if_found {
            inside.and_not(found);
        }
        Ok(inside)
    }
}

/// The tag values and row subquery results of a chunk's people, as inputs of an expression.
pub(super) struct RowValues<'a> {
    columns: Columns<'a>,
    rows: &'a dyn RowAnswers,
}

impl RowValues<'_> {
    /// Whether the node is TRUE for the person at a position; `None` means any person without rows.
    pub(super) fn holds(&self, node: &Node, position: Option<u16>) -> Result<bool, Error> {
        self.compute(position, |value_of| scalar::matches(node, value_of))
    }

    /// The node's value for the person at a position; `None` means any person without rows.
    pub(super) fn eval(&self, node: &Node, position: Option<u16>) -> Result<Value, Error> {
        self.compute(position, |value_of| scalar::eval(node, value_of))
    }

    fn compute<T>(
        &self,
        position: Option<u16>,
        compute: impl FnOnce(ValueOf<'_>) -> Result<T, EvalError>,
    ) -> Result<T, Error> {
        let mut failed: Option<Error> = None;
        let result = compute(&mut |input| {
            let value = match (input, position) {
                (Input::Tag(slot), Some(position)) => {
                    self.columns.value(slot, position).map_err(Error::from)
                }
                (Input::Rows(query), _) => self.rows.answer(query, position).map_err(Error::from),
                _ => Ok(Value::Null),
            };
            value.unwrap_or_else(|error| {
                failed.get_or_insert(error);
                Value::Null
            })
        });
        match failed {
            Some(error) => Err(error),
            None => Ok(result?),
        }
    }
}
