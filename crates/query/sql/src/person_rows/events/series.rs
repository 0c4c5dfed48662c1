//! Assigns rows to series by the value of a column, an expression or a tag.

use std::sync::Arc;

use arrow::buffer::{BooleanBuffer, Buffer, NullBuffer};
use datafusion::common::{HashMap, HashSet};
use tagma_blocks::{Column, Dictionary, Numbers, Values, set_rows};
use tagma_core::insight::SeriesKind;
use tagma_core::{Value, ValueType};
use tagma_engine::chunk::{ChunkSet, join};
use tagma_engine::eval;
use tagma_engine::section::{DecodedChunk, TagSection};

use crate::person_rows::cells::cell_of;
use crate::tables::Error;

/// The series of rows without a value, which are all rows if there is no split.
pub(super) const NO_VALUE: u32 = 0;
/// The series of values that are not named.
pub(super) const OTHER: u32 = 1;
/// The series of all rows. No row is assigned to it directly.
pub(super) const ALL: u32 = 2;
/// The series of rows without a match in the reference table.
pub(super) const NO_MATCH: u32 = 3;
/// The series of adjustment lines without a value.
pub(super) const ADJUSTMENT: u32 = 4;
/// The series of the first value.
const FIRST_VALUE: u32 = 5;

/// In a cache of series: not looked up yet.
const UNKNOWN: u32 = u32::MAX;

/// Numbers index an array if their range has at most so many values for each row.
const VALUES_PER_ROW: u64 = 16;

/// Approximate bytes of the entries for one value, without its text.
const VALUE_BYTES: usize = 160;

/// The series of the values that rows have had so far.
pub(super) struct SeriesNumbers<'p> {
    pub(super) by_value: HashMap<Value, u32>,
    pub(super) has_too_many: bool,
    pub(super) bytes: usize,
    named: Option<HashSet<&'p Value>>,
    values_max: usize,
}

/// The series of the codes in the dictionary that a column has had last.
#[derive(Clone, Default)]
pub(super) struct CodeSeries {
    dictionary: Option<Arc<Dictionary>>,
    by_code: Vec<u32>,
}

/// The values of a tag for the people of one chunk.
pub(super) struct TagChunk {
    section: Arc<TagSection>,
    chunk: u32,
    /// The raw values, by position.
    raws: Column,
}

impl<'p> SeriesNumbers<'p> {
    pub(super) fn new(named: Option<&'p [Value]>, values_max: usize) -> Self {
        Self {
            by_value: HashMap::default(),
            has_too_many: false,
            bytes: 0,
            named: named.map(HashSet::from_iter),
            values_max,
        }
    }

    /// The number of series.
    pub(super) fn count(&self) -> usize {
        FIRST_VALUE as usize + self.by_value.len()
    }

    /// The rows of each series, by its number.
    pub(super) fn kinds(&self) -> Vec<SeriesKind> {
        let mut kinds = vec![SeriesKind::NoValue; self.count()];
        kinds[OTHER as usize] = SeriesKind::Other;
        kinds[ALL as usize] = SeriesKind::All;
        kinds[NO_MATCH as usize] = SeriesKind::NoMatch;
        kinds[ADJUSTMENT as usize] = SeriesKind::Adjustment;
        for (value, series) in &self.by_value {
            kinds[*series as usize] = SeriesKind::Value(value.clone());
        }
        kinds
    }

    fn of_value(&mut self, value: Value) -> u32 {
        if let Some(series) = self.by_value.get(&value) {
            return *series;
        }
        if self.named.as_ref().is_some_and(|all| !all.contains(&value)) {
            return OTHER;
        }
        if self.by_value.len() >= self.values_max {
            self.has_too_many = true;
            return OTHER;
        }
        self.bytes += VALUE_BYTES;
        if let Value::Text(text) = &value {
            self.bytes += text.len();
        }
        let series = self.count() as u32;
        self.by_value.insert(value, series);
        series
    }

    /// The series of each row of `column`.
    pub(super) fn of_column(
        &mut self,
        column: &Column,
        value_type: ValueType,
        cache: &mut CodeSeries,
    ) -> Result<Vec<u32>, Error> {
        let value = |row| Ok(cell_of(column, row).map_err(Error::Row)?.value(value_type));
        self.of_rows(column, cache, &value)
    }

    /// The series of the people at `positions` of the tag's chunk.
    pub(super) fn of_people(
        &mut self,
        tag: &TagChunk,
        positions: &[u32],
    ) -> Result<Vec<u32>, Error> {
        let value = |row: usize| {
            let value = tag.section.value(join(tag.chunk, positions[row] as u16));
            Ok(value.map_err(eval::Error::from)?)
        };
        let raws = tag.raws.take(positions)?;
        self.of_rows(&raws, &mut CodeSeries::default(), &value)
    }

    /// The series of rows whose `value` is equal where their `keys` are.
    fn of_rows(
        &mut self,
        keys: &Column,
        cache: &mut CodeSeries,
        value: &dyn Fn(usize) -> Result<Value, Error>,
    ) -> Result<Vec<u32>, Error> {
        let rows = keys.rows();
        let codes = match &keys.values {
            Values::Texts(codes, dictionary) => {
                let known = cache.dictionary.as_ref();
                if !known.is_some_and(|known| Arc::ptr_eq(known, dictionary)) {
                    cache.reset(Some(dictionary), dictionary.size());
                }
                codes.clone()
            }
            Values::Numbers(numbers) => {
                let (codes, count) = codes_of(numbers);
                cache.reset(None, count);
                codes
            }
            Values::Bools(bools) => {
                cache.reset(None, 2);
                Numbers::of_codes(bools.iter().map(u32::from).collect(), 2)
            }
            Values::Other(_) => {
                cache.reset(None, rows);
                Numbers::of_codes((0..rows as u32).collect(), rows)
            }
        };
        let by_code = cache.by_code.as_mut_slice();
        let mut series = codes.map(|code| by_code[code as usize]);
        if let Some(nulls) = &keys.nulls {
            for row in set_rows(&!nulls.inner()) {
                series[row as usize] = NO_VALUE;
            }
        }
        if !series.contains(&UNKNOWN) {
            return Ok(series);
        }
        let unknown = series.iter_mut().enumerate();
        for (row, own) in unknown.filter(|(_, own)| **own == UNKNOWN) {
            let known = &mut by_code[codes.value(row) as usize];
            if *known == UNKNOWN {
                *known = self.of_value(value(row)?);
            }
            *own = *known;
        }
        Ok(series)
    }
}

impl CodeSeries {
    fn reset(&mut self, dictionary: Option<&Arc<Dictionary>>, codes: usize) {
        self.dictionary = dictionary.cloned();
        self.by_code.clear();
        self.by_code.resize(codes, UNKNOWN);
    }
}

/// Codes that are equal where `numbers` are, and the number of possible codes.
fn codes_of(numbers: &Numbers) -> (Numbers, usize) {
    let (min, max) = numbers.bounds();
    let range = max.abs_diff(min);
    if range / VALUES_PER_ROW < numbers.rows() as u64 {
        let count = range as usize + 1;
        let codes = numbers.map(|number| number.wrapping_sub(min) as u32);
        return (Numbers::of_codes(codes, count), count);
    }
    let mut known: HashMap<i64, u32> = HashMap::default();
    let values = numbers.values();
    let codes = Vec::from_iter(values.iter().map(|number| {
        let next = known.len() as u32;
        *known.entry(*number).or_insert(next)
    }));
    (Numbers::of_codes(codes, known.len()), known.len())
}

impl TagChunk {
    /// Reads the values of the first `people` people of a chunk.
    pub(super) fn load(section: &Arc<TagSection>, chunk: u32, people: u32) -> Result<Self, Error> {
        let mut mask = ChunkSet::default();
        mask.fill(people);
        let mut decoded = DecodedChunk::default();
        let outcome = section.decode(chunk, &mask, &mut decoded);
        outcome.map_err(eval::Error::from)?;
        let valid = BooleanBuffer::new(Buffer::from_vec(decoded.validity), 0, people as usize);
        Ok(Self {
            section: Arc::clone(section),
            chunk,
            raws: Column {
                nulls: Some(NullBuffer::new(valid)).filter(|nulls| nulls.null_count() > 0),
                ..Column::of_integers(Numbers::new(decoded.raws))
            },
        })
    }
}
