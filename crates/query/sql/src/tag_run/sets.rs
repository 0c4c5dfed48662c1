//! Writes the rows of a set tag a column at a time. A person's strings may be in many rows.

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, StringArray};
use arrow::buffer::{NullBuffer, ScalarBuffer};
use arrow::datatypes::{Int32Type, Int64Type};
use tagma_blocks::{Column, Values};
use tagma_core::limits::{CATEGORY_BYTES_MAX, SET_TEXTS_MAX};
use tagma_core::{OneId, ShardId};
use tagma_engine::section::{self, SectionBuilder};

use super::section::AlivePeople;
use crate::analyse::VALUE;
use crate::arrow_types::ONEID;

/// The code of a string that the section does not have yet.
const UNKNOWN: u32 = u32::MAX;

/// The strings of some living people, of which none breaks a limit.
pub(super) struct SetRows {
    strings: StringArray,
    /// For each string of a person: the ordinal, and the position in `strings`.
    entries: Vec<(u32, u32)>,
}

impl SetRows {
    /// The rows of `batch`, which ascend by person. `None` if a row has any problem.
    pub(super) fn of(batch: &RecordBatch, shard: ShardId, alive: &AlivePeople) -> Option<Self> {
        let oneids = batch[ONEID].as_primitive_opt::<Int64Type>()?;
        let first = OneId::new(shard, 0).get();
        let known = first..first + i64::from(alive.population);
        let are_known = oneids.values().iter().all(|oneid| known.contains(oneid));
        (are_known && oneids.null_count() == 0).then_some(())?;
        let (texts, rows) = flattened(&batch[VALUE]);
        let (strings, positions) = coded(&texts)?;
        let (row_nulls, text_nulls) = (batch[VALUE].logical_nulls(), texts.logical_nulls());
        let is_valid = |nulls: &Option<NullBuffer>, at: usize| {
            nulls.as_ref().is_none_or(|nulls| nulls.is_valid(at))
        };
        let oneids: &[i64] = oneids.values();
        let mut entries = Vec::with_capacity(rows.len());
        for (text, (row, position)) in rows.into_iter().zip(positions.iter()).enumerate() {
            let ordinal = (oneids[row] - first) as u32;
            if is_valid(&row_nulls, row) && is_valid(&text_nulls, text) && alive.contains(ordinal) {
                entries.push((ordinal, *position));
            }
        }
        let mut spans = entries.windows(SET_TEXTS_MAX + 1);
        let fits = |(_, at): &(u32, u32)| {
            strings.value_length(*at as usize) as usize <= CATEGORY_BYTES_MAX
        };
        (spans.all(|span| span[0].0 != span[SET_TEXTS_MAX].0) && entries.iter().all(fits))
            .then_some(Self { strings, entries })
    }

    pub(super) fn write(mut self, builder: &mut SectionBuilder) -> Result<(), section::Error> {
        let string = |position: u32| self.strings.value(position as usize);
        let mut codes = vec![UNKNOWN; self.strings.len()];
        for own in self.entries.chunk_by_mut(|a, b| a.0 == b.0) {
            if own.iter().any(|(_, at)| codes[*at as usize] == UNKNOWN) {
                // The section's bytes must not depend on the order of a person's rows.
                own.sort_unstable_by_key(|(_, at)| string(*at));
                for (_, at) in own.iter() {
                    codes[*at as usize] = builder.string_code(string(*at))?;
                }
            }
            own.iter_mut().for_each(|(_, at)| *at = codes[*at as usize]);
            own.sort_unstable_by_key(|(_, code)| *code);
        }
        self.entries.dedup();
        let ordinals = Vec::from_iter(self.entries.iter().map(|(ordinal, _)| *ordinal));
        let codes = Vec::from_iter(self.entries.iter().map(|(_, code)| i64::from(*code)));
        builder.push_sets(&ordinals, &codes)
    }
}

/// The strings of a column of strings or of lists, and the row of each.
fn flattened(values: &ArrayRef) -> (ArrayRef, Vec<usize>) {
    let Some(lists) = values.as_list_opt::<i32>() else {
        return (ArrayRef::clone(values), (0..values.len()).collect());
    };
    let offsets = lists.value_offsets();
    let start = offsets[0] as usize;
    let count = offsets[lists.len()] as usize - start;
    // The row of a string is the number of lists that end before it.
    let mut rows = vec![0; count + 1];
    for end in &offsets[1..] {
        rows[*end as usize - start] += 1;
    }
    rows.pop();
    let mut row = 0;
    for ended in &mut rows {
        row += *ended;
        *ended = row;
    }
    (lists.values().slice(start, count), rows)
}

/// A dictionary of `texts`, and the position of each in it.
fn coded(texts: &ArrayRef) -> Option<(StringArray, ScalarBuffer<u32>)> {
    if let Some(coded) = texts.as_dictionary_opt::<Int32Type>() {
        let positions = coded.keys().values().inner().clone().into();
        return Some((coded.values().as_string_opt()?.clone(), positions));
    }
    let Values::Texts(codes, dictionary) = Column::from_arrow(texts).ok()?.values else {
        return None;
    };
    Some((dictionary.strings().clone(), codes.distances(0)))
}
