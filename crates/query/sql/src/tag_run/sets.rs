//! Writes the rows of a set tag a column at a time. A person's strings may be in many rows.

use arrow::array::{Array, AsArray, RecordBatch, StringArray};
use arrow::datatypes::{Int32Type, Int64Type};
use tagma_core::limits::{CATEGORY_BYTES_MAX, SET_TEXTS_MAX};
use tagma_engine::section::{self, SectionBuilder};

use crate::analyse::VALUE;
use crate::arrow_types::ONEID;

/// The strings of some people, of which none breaks a limit.
pub(super) struct SetRows<'b> {
    strings: &'b StringArray,
    /// The ordinal of each person, and where their `positions` end.
    people: Vec<(u32, usize)>,
    /// In `strings`.
    positions: Vec<u32>,
}

impl<'b> SetRows<'b> {
    /// The rows of `batch`, which ascend by person. `ordinal_of` returns a person's ordinal and
    /// whether they live, if they are of the shard. `None` if a row has any problem.
    pub(super) fn of(
        batch: &'b RecordBatch,
        ordinal_of: impl Fn(i64) -> Option<(u32, bool)>,
    ) -> Option<Self> {
        let oneids = batch[ONEID].as_primitive_opt::<Int64Type>()?;
        (oneids.null_count() == 0).then_some(())?;
        let values = &batch[VALUE];
        let lists = values.as_list_opt::<i32>();
        let texts = lists.map_or(values, |lists| lists.values());
        let coded = texts.as_dictionary_opt::<Int32Type>();
        let strings = coded
            .map_or(texts, |own| own.values())
            .as_string_opt::<i32>()?;
        let nulls = texts.logical_nulls();
        let mut rows = Self {
            strings,
            people: Vec::new(),
            positions: Vec::with_capacity(batch.num_rows()),
        };
        let mut row = 0;
        for own in oneids.values().chunk_by(|a, b| a == b) {
            let (ordinal, is_alive) = ordinal_of(own[0])?;
            let first = rows.positions.len();
            for row in (row..row + own.len()).filter(|_| is_alive) {
                let elements = match lists {
                    Some(lists) if lists.is_null(row) => 0..0,
                    Some(lists) => {
                        lists.value_offsets()[row] as usize..lists.value_offsets()[row + 1] as usize
                    }
                    None => row..row + 1,
                };
                let valid =
                    elements.filter(|at| nulls.as_ref().is_none_or(|own| own.is_valid(*at)));
                let position =
                    |at: usize| coded.map_or(at as u32, |own| own.keys().value(at) as u32);
                rows.positions.extend(valid.map(position));
            }
            (rows.positions.len() - first <= SET_TEXTS_MAX).then_some(())?;
            rows.people.push((ordinal, rows.positions.len()));
            row += own.len();
        }
        let fits = |at: &u32| strings.value_length(*at as usize) as usize <= CATEGORY_BYTES_MAX;
        rows.positions.iter().all(fits).then_some(rows)
    }

    pub(super) fn write(&self, builder: &mut SectionBuilder) -> Result<(), section::Error> {
        let mut known: Vec<Option<u32>> = vec![None; self.strings.len()];
        let mut unknown = Vec::new();
        let mut codes = Vec::new();
        let mut start = 0;
        for (ordinal, end) in &self.people {
            let positions = self.positions[start..*end].iter().map(|own| *own as usize);
            // The section's bytes must not depend on the order of a person's rows.
            unknown.extend(positions.clone().filter(|own| known[*own].is_none()));
            unknown.sort_unstable_by_key(|position| self.strings.value(*position));
            for position in unknown.drain(..) {
                known[position] = Some(builder.string_code(self.strings.value(position))?);
            }
            codes.clear();
            codes.extend(positions.filter_map(|position| known[position]));
            codes.sort_unstable();
            codes.dedup();
            builder.push_codes(*ordinal, &codes)?;
            start = *end;
        }
        Ok(())
    }
}
