//! Leaves that no kernel can evaluate, which are computed person by person.
//!
//! If a leaf reads one tag with a small range of values, its result is memoized per value. If it
//! reads only one calendar field of the tag, its result is memoized per field value.

use std::sync::Arc;

use tagma_core::{
    Value,
    schema::TagKind,
    segment::{
        CalendarField, Node,
        scalar::{self, EvalError, Input, ValueOf},
    },
};

use super::{
    Error,
    calendar::TagField,
    leaf::slots_of,
    narrow::Narrower,
    program::{ComputedLeaf, Program},
};
use crate::{
    chunk::ChunkSet,
    section::{self, ChunkValues, DecodedChunk, TagSection},
};

/// Cached results of a leaf that reads one tag, indexed by offset from the section's smallest raw
/// value, or by calendar field. The last entry is for "no value".
#[derive(Debug, Default)]
pub(super) struct Memo(Vec<Option<bool>>);

/// The raw values that a memo covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct MemoRange {
    min: i64,
    values: usize,
    /// If set, the memo is indexed by this field of the raw value instead.
    field: Option<TagField>,
}

/// Maximum size of a memo, which needs a byte for each raw value from the minimum to the maximum.
const MEMO_VALUES_MAX: u64 = 1 << 20;

impl MemoRange {
    /// The memo range for a leaf that reads only the tag of `section`. `None` if the memo would be
    /// too large, if the section has no values, or for a set tag, which has no single raw value.
    pub(super) fn of(leaf: &Node, section: &TagSection) -> Option<Self> {
        if let Some(field) = TagField::of_leaf(leaf) {
            return Some(Self {
                min: 0,
                values: CalendarField::MAX as usize + 1,
                field: Some(field),
            });
        }
        if section.kind() == TagKind::Set {
            return None;
        }
        let bounds = section.all_bounds()?;
        let span = bounds.max.wrapping_sub(bounds.min).cast_unsigned();
        (span < MEMO_VALUES_MAX).then(|| Self {
            min: bounds.min,
            values: span as usize + 1,
            field: None,
        })
    }

    fn key(self, raw: Option<i64>) -> usize {
        raw.map_or(self.values, |raw| match self.field {
            // An invalid value gets a key outside the memo, so its result is never cached.
            Some(field) => field.of_raw(raw).unwrap_or(usize::MAX),
            None => raw.wrapping_sub(self.min).cast_unsigned() as usize,
        })
    }
}

impl Memo {
    /// The cached result for `key`. On a miss, calls `compute` and caches its result.
    #[inline]
    fn get_or(
        &mut self,
        range: MemoRange,
        key: usize,
        compute: impl FnOnce() -> Result<bool, Error>,
    ) -> Result<bool, Error> {
        if self.0.is_empty() {
            self.0.resize(range.values + 1, None);
        }
        match self.0.get_mut(key) {
            Some(Some(known)) => Ok(*known),
            Some(unknown) => Ok(*unknown.insert(compute()?)),
            None => compute(),
        }
    }
}

impl Narrower<'_> {
    /// Keeps in `set` only the people for whom the leaf is TRUE.
    pub(super) fn keep_computed(&mut self, leaf: usize, set: &mut ChunkSet) -> Result<(), Error> {
        let program = self.program;
        let ComputedLeaf {
            node,
            slots,
            memo: range,
            ..
        } = &program.computed[leaf];
        let columns = Columns::load(&program.sections, slots, self.chunk)?;
        let holds =
            |position| columns.compute(position, |value_of| scalar::matches(node, value_of));
        let mut decoded = DecodedChunk::default();
        let mut memo = None;
        if let (Some(range), [(slot, _)]) = (range, columns.columns.as_slice())
            && let Some(section) = &program.sections[*slot]
        {
            section.decode(self.chunk, set, &mut decoded)?;
            memo = Some((*range, &mut self.scratch.memos[leaf]));
        }
        let mut kept = self.scratch.arena.lend();
        let words = kept.words_mut();
        for (row, position) in set.list().into_iter().enumerate() {
            let is_kept = match &mut memo {
                Some((range, memo)) => {
                    let has_value = decoded.validity[row / 64] >> (row % 64) & 1 == 1;
                    let key = range.key(has_value.then_some(decoded.raws[row]));
                    memo.get_or(*range, key, || holds(position))?
                }
                None => holds(position)?,
            };
            words[usize::from(position) / 64] |= u64::from(is_kept) << (position % 64);
        }
        std::mem::swap(set, &mut kept);
        self.scratch.arena.give_back(kept);
        Ok(())
    }
}

impl Program {
    /// Loads, for one chunk, the values of the tags that `node` reads.
    pub(crate) fn columns(&self, node: &Node, chunk: u32) -> Result<Columns<'_>, Error> {
        Columns::load(&self.sections, &slots_of(node), chunk)
    }
}

/// The tag values of one chunk that an expression reads, by slot.
pub(crate) struct Columns<'a> {
    columns: Vec<(usize, ChunkValues<'a>)>,
}

impl<'a> Columns<'a> {
    pub(super) fn load(
        sections: &'a [Option<Arc<TagSection>>],
        slots: &[usize],
        chunk: u32,
    ) -> Result<Self, Error> {
        let mut columns = Vec::with_capacity(slots.len());
        for slot in slots {
            if let Some(Some(section)) = sections.get(*slot) {
                columns.push((*slot, section.chunk_values(chunk)?));
            }
        }
        Ok(Self { columns })
    }

    /// The value of a node for one person.
    pub(crate) fn eval(&self, node: &Node, position: u16) -> Result<Value, Error> {
        self.compute(position, |value_of| scalar::eval(node, value_of))
    }

    fn compute<T>(
        &self,
        position: u16,
        compute: impl FnOnce(ValueOf<'_>) -> Result<T, EvalError>,
    ) -> Result<T, Error> {
        let mut damage = None;
        let result = compute(&mut |input| {
            let Input::Tag(slot) = input else {
                return Value::Null;
            };
            self.value(slot, position).unwrap_or_else(|error| {
                damage.get_or_insert(error);
                Value::Null
            })
        });
        match damage {
            Some(error) => Err(error.into()),
            None => Ok(result?),
        }
    }

    pub(super) fn value(&self, slot: usize, position: u16) -> Result<Value, section::Error> {
        match self.columns.iter().find(|(own, ..)| *own == slot) {
            Some((_, column)) => column.value(position),
            None => Ok(Value::Null),
        }
    }
}
