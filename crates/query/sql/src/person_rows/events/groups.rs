//! Assigns rows to series by the value of a column or of a tag.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, DictionaryArray, StringArray};
use arrow::datatypes::Int32Type;
use datafusion::common::HashMap;
use tagma_core::insight::SeriesKind;
use tagma_core::schema::ColumnType;
use tagma_core::segment::{Node, NodeKind};
use tagma_core::{Value, ValueType};
use tagma_engine::chunk::{ChunkSet, join};
use tagma_engine::eval;
use tagma_engine::section::{DecodedChunk, TagSection};

use super::totals::evaluate;
use crate::person_rows::batch::RowBatch;
use crate::person_rows::cells::{Cell, Cells};
use crate::person_rows::dictionary_cache::{DictionaryCache, strings};
use crate::person_rows::error::Error;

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

/// Approximate bytes of the entries for one value, without its text.
const VALUE_BYTES: usize = 160;

/// The series of the values that rows have had so far.
pub(super) struct Groups<'p> {
    pub(super) by_value: BTreeMap<Value, u32>,
    pub(super) has_too_many: bool,
    pub(super) bytes: usize,
    named: Option<&'p [Value]>,
    values_max: usize,
    by_text: HashMap<Box<str>, u32>,
    /// By the number of a column, or the raw value of a tag.
    by_number: HashMap<i128, u32>,
}

/// The series of the codes in the dictionary that a section has had last.
pub(super) type CodeCache = DictionaryCache<Vec<u32>>;

/// The values of a tag for the people of one chunk.
pub(super) struct TagChunk {
    section: Arc<TagSection>,
    chunk: u32,
    decoded: DecodedChunk,
    /// By position.
    series: Vec<u32>,
}

impl<'p> Groups<'p> {
    pub(super) fn new(named: Option<&'p [Value]>, values_max: usize) -> Self {
        Self {
            by_value: BTreeMap::new(),
            has_too_many: false,
            bytes: 0,
            named,
            values_max,
            by_text: HashMap::default(),
            by_number: HashMap::default(),
        }
    }

    /// The number of series.
    pub(super) fn series(&self) -> usize {
        FIRST_VALUE as usize + self.by_value.len()
    }

    /// The rows of each series, by its number.
    pub(super) fn kinds(&self) -> Vec<SeriesKind> {
        let mut kinds = vec![SeriesKind::NoValue; self.series()];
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
        self.bytes += VALUE_BYTES;
        if self.named.is_some_and(|named| !named.contains(&value)) {
            return OTHER;
        }
        if self.by_value.len() >= self.values_max && !self.by_value.contains_key(&value) {
            self.has_too_many = true;
            return OTHER;
        }
        let next = self.series() as u32;
        *self.by_value.entry(value).or_insert(next)
    }

    fn of_text(&mut self, text: &str) -> u32 {
        if let Some(series) = self.by_text.get(text) {
            return *series;
        }
        let series = self.of_value(Value::Text(text.to_owned()));
        self.bytes += 2 * text.len();
        self.by_text.insert(text.into(), series);
        series
    }

    fn of_number(
        &mut self,
        number: i128,
        value: impl FnOnce() -> Result<Value, Error>,
    ) -> Result<u32, Error> {
        if let Some(series) = self.by_number.get(&number) {
            return Ok(*series);
        }
        let series = self.of_value(value()?);
        self.by_number.insert(number, series);
        Ok(series)
    }

    /// For each of `rows`, adds its series times `width` to its cell.
    pub(super) fn add_column(
        &mut self,
        (column, column_type): (&ArrayRef, ColumnType),
        cache: &mut CodeCache,
        rows: &[u32],
        cells: &mut [u32],
        width: u32,
    ) -> Result<(), Error> {
        if let Some(coded) = column.as_dictionary_opt::<Int32Type>() {
            return self.add_codes(coded, cache, rows, cells, width);
        }
        let value_type = match column_type {
            ColumnType::Bool => ValueType::Bool,
            ColumnType::Date => ValueType::Date,
            ColumnType::Int => ValueType::Int,
            ColumnType::Text => ValueType::Text,
            _ => return Err(Error::Shape("rows cannot be split by this type")),
        };
        self.add_values(&Cells::of(column)?, value_type, rows, cells, width)
    }

    /// [`Self::add_column`] for an expression.
    pub(super) fn add_computed(
        &mut self,
        batch: &RowBatch,
        node: &Node,
        rows: &[u32],
        cells: &mut [u32],
        width: u32,
    ) -> Result<(), Error> {
        if let NodeKind::Literal(Value::Text(text)) = &node.kind {
            cells
                .iter_mut()
                .for_each(|cell| *cell += self.of_text(text) * width);
            return Ok(());
        }
        self.add_values(
            &evaluate(batch, node, rows)?,
            node.value_type,
            rows,
            cells,
            width,
        )
    }

    fn add_values(
        &mut self,
        values: &Cells<'_>,
        value_type: ValueType,
        rows: &[u32],
        cells: &mut [u32],
        width: u32,
    ) -> Result<(), Error> {
        for (row, cell) in rows.iter().zip(cells) {
            let series = match values.cell(*row as usize).map_err(Error::Row)? {
                Cell::Null => NO_VALUE,
                Cell::Text(text) => self.of_text(text),
                own @ Cell::Number(number) => {
                    self.of_number(number, || Ok(own.value(value_type)))?
                }
            };
            *cell += series * width;
        }
        Ok(())
    }

    fn add_codes(
        &mut self,
        column: &DictionaryArray<Int32Type>,
        cache: &mut CodeCache,
        rows: &[u32],
        cells: &mut [u32],
        width: u32,
    ) -> Result<(), Error> {
        let dictionary = strings(column)?;
        let by_code = cache
            .get(column, &|| Ok(vec![UNKNOWN; dictionary.len() + 1]))?
            .as_mut_slice();
        let mut codes: &[i32] = column.keys().values();
        // NULL gets the code after the last string, so that no row has to test its validity.
        let mut with_nulls = Vec::new();
        if let Some(nulls) = column.nulls().filter(|nulls| nulls.null_count() > 0) {
            with_nulls.extend_from_slice(codes);
            let is_null = !nulls.inner();
            for row in is_null.set_indices() {
                with_nulls[row] = dictionary.len() as i32;
            }
            codes = with_nulls.as_slice();
        }
        for (row, cell) in rows.iter().zip(cells) {
            let code = codes[*row as usize] as usize;
            let mut series = by_code[code];
            if series == UNKNOWN {
                series = self.of_code(dictionary, code);
                by_code[code] = series;
            }
            *cell += series * width;
        }
        Ok(())
    }

    #[cold]
    fn of_code(&mut self, dictionary: &StringArray, code: usize) -> u32 {
        if code == dictionary.len() || dictionary.is_null(code) {
            return NO_VALUE;
        }
        self.of_text(dictionary.value(code))
    }

    /// The series of the person at a position of the tag's chunk.
    #[inline]
    pub(super) fn of_person(&mut self, tag: &mut TagChunk, position: u16) -> Result<u32, Error> {
        let at = usize::from(position);
        if tag.series[at] == UNKNOWN {
            tag.series[at] = if (tag.decoded.validity[at / 64] >> (at % 64)) & 1 == 0 {
                NO_VALUE
            } else {
                self.of_number(tag.decoded.raws[at].into(), || {
                    let value = tag.section.value(join(tag.chunk, position));
                    Ok(value.map_err(eval::Error::from)?)
                })?
            };
        }
        Ok(tag.series[at])
    }
}

impl TagChunk {
    pub(super) fn new(section: Arc<TagSection>) -> Self {
        Self {
            section,
            chunk: 0,
            decoded: DecodedChunk::default(),
            series: Vec::new(),
        }
    }

    /// Reads the values of the first `people` people of a chunk.
    pub(super) fn load(&mut self, chunk: u32, people: u32) -> Result<(), Error> {
        let mut mask = ChunkSet::default();
        mask.fill(people);
        let decoded = self.section.decode(chunk, &mask, &mut self.decoded);
        decoded.map_err(eval::Error::from)?;
        self.chunk = chunk;
        self.series.clear();
        self.series.resize(people as usize, UNKNOWN);
        Ok(())
    }
}
