//! Turns the Parquet columns of indexed rows into batches, and applies lookups and tests to them.
//!
//! Strings stay dictionary codes unless an expression needs them. A text column of a reference
//! table is itself the dictionary of the rows that match it.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use arrow::array::{
    Array, ArrayRef, AsArray, DictionaryArray, Int64Array, NullArray, RecordBatch, new_null_array,
};
use arrow::compute::{cast, take};
use arrow::datatypes::{DataType, Int32Type};
use tagma_core::insight::{EventFigure, EventSplit};
use tagma_core::schema::ColumnType;
use tagma_core::segment::{Node, NodeKind, OccurrenceKey, RowColumn, RowSource};

use super::aggregator::{Branch, retain};
use super::dictionary_cache::DictionaryCache;
use super::groups::CodeCache;
use crate::arrow_types::column_data_type;
use crate::person_rows::batch::{RowBatch, declared};
use crate::person_rows::conditions::certain;
use crate::person_rows::error::Error;
use crate::person_rows::index_plan::columns_of;
use crate::person_rows::indexed::intersect;
use crate::person_rows::lookup::Lookups;
use crate::run::CURSOR_BATCH_ROWS;

/// A source as the timeline index reads it: without its lookups, but with their keys as columns.
pub(super) struct IndexedSource {
    pub(super) source: RowSource,
    /// By lookup, the places of its keys.
    keys: Vec<Vec<usize>>,
}

/// Which columns a branch reads, and in which form.
pub(super) struct SliceDecoder<'p> {
    indexed: &'p IndexedSource,
    lookups: &'p Lookups,
    /// The places of all columns that are read.
    places: BTreeSet<usize>,
    /// Those that cannot be read in a compact form.
    plain: BTreeSet<usize>,
    /// The tests of a single text column, with its place.
    coded_tests: Vec<(usize, Node)>,
    /// The other tests that the index does not decide.
    tests: Vec<Node>,
    zeros: Int64Array,
}

/// What has been computed from the current dictionaries of a section.
pub(super) struct SectionCodes {
    pub(super) series: CodeCache,
    /// By coded test, whether each code passes it, and then whether NULL does.
    passes: Vec<DictionaryCache<Vec<bool>>>,
    /// By lookup, the matching row of each code.
    partners: Vec<DictionaryCache<ArrayRef>>,
}

impl IndexedSource {
    /// `None` if the index does not have the branch's time.
    pub(super) fn of(branch: &Branch<'_>) -> Option<Self> {
        let mut source = branch.source.clone();
        let declared = [source.table.time.as_ref(), source.table.event.as_ref()];
        // The index finds its two columns by their names.
        let is_ambiguous = |own: &RowColumn| own.joined && declared.contains(&Some(&own.name));
        if declared[0] != Some(&source.columns[branch.spec.time].name)
            || source.columns.iter().any(is_ambiguous)
        {
            return None;
        }
        let mut keys = Vec::new();
        for lookup in std::mem::take(&mut source.lookups) {
            let mut places = Vec::new();
            for (name, _) in lookup.on {
                let column_type = source.table.column(name.as_str())?.column_type;
                places.push(source.place(RowColumn {
                    joined: false,
                    lookup: None,
                    name,
                    column_type,
                }));
            }
            keys.push(places);
        }
        Some(Self { source, keys })
    }
}

impl<'p> SliceDecoder<'p> {
    /// `tests` are those that the index does not decide.
    pub(super) fn new(
        indexed: &'p IndexedSource,
        lookups: &'p Lookups,
        branch: &Branch<'_>,
        tests: &[Node],
        key: Option<&OccurrenceKey>,
    ) -> Self {
        let mut decoder = Self {
            indexed,
            lookups,
            places: branch.places().collect(),
            plain: key.iter().flat_map(|key| &key.columns).copied().collect(),
            coded_tests: Vec::new(),
            tests: Vec::new(),
            zeros: Int64Array::from(vec![0; CURSOR_BATCH_ROWS]),
        };
        for keys in &indexed.keys {
            decoder.read_coded(keys);
        }
        for test in tests {
            let places = columns_of(test);
            // Patterns are mostly applied to strings that rarely repeat, and have no dictionary.
            if matches!(
                test.kind,
                NodeKind::Like { .. } | NodeKind::Prefix { .. } | NodeKind::Contains { .. }
            ) {
                decoder.plain.extend(&places);
            }
            match decoder.read_coded(&places) {
                Some(place) => decoder.coded_tests.push((place, test.clone())),
                None => decoder.tests.push(test.clone()),
            }
        }
        let mut computed = Vec::from_iter(&branch.query.checks);
        if let Some(EventSplit::Computed(node)) = &branch.spec.split {
            computed.push(node);
        }
        for figure in &branch.spec.figures {
            match figure {
                EventFigure::Sum(Node {
                    kind: NodeKind::Column(place),
                    ..
                }) => {
                    decoder.places.insert(*place);
                }
                EventFigure::Sum(node) | EventFigure::Distinct(node) => computed.push(node),
                EventFigure::Occurrences | EventFigure::Repeaters(_) => {}
            }
        }
        decoder
            .plain
            .extend(computed.into_iter().flat_map(columns_of));
        decoder.places.extend(&decoder.plain);
        decoder
    }

    /// Reads columns that are used together. Returns their place if they are a single text column,
    /// which can stay coded.
    fn read_coded(&mut self, places: &[usize]) -> Option<usize> {
        let first = *places.first()?;
        let is_text = self.indexed.source.columns[first].column_type == ColumnType::Text;
        if is_text && places.iter().all(|place| *place == first) {
            self.places.insert(first);
            return Some(first);
        }
        self.plain.extend(places);
        None
    }

    /// The places of the columns that are read from Parquet.
    pub(super) fn stored(&self) -> impl Iterator<Item = usize> {
        let places = self.places.iter().copied();
        places.filter(|place| !self.indexed.source.columns[*place].joined)
    }

    /// The names and types of those that can be read in a compact form.
    pub(super) fn compact(&self) -> Vec<(String, DataType)> {
        let places = self.stored().filter(|place| !self.plain.contains(place));
        let columns = places.map(|place| &self.indexed.source.columns[place]);
        columns
            .map(|own| (own.name.to_string(), column_data_type(own.column_type)))
            .collect()
    }

    pub(super) fn new_codes(&self) -> SectionCodes {
        SectionCodes {
            series: DictionaryCache::new(),
            passes: self
                .coded_tests
                .iter()
                .map(|_| DictionaryCache::new())
                .collect(),
            partners: self
                .indexed
                .keys
                .iter()
                .map(|_| DictionaryCache::new())
                .collect(),
        }
    }

    /// Rows whose columns, OneIDs and arrival numbers are all placeholders.
    fn placeholders(&self, length: usize) -> RowBatch {
        let zeros = if length <= self.zeros.len() {
            self.zeros.slice(0, length)
        } else {
            Int64Array::from(vec![0; length])
        };
        let unread: ArrayRef = Arc::new(NullArray::new(length));
        RowBatch {
            oneids: zeros.clone(),
            seqs: zeros,
            time: None,
            columns: vec![unread; self.indexed.source.columns.len()],
            uniform: OnceLock::new(),
        }
    }

    /// A batch of `length` rows with the columns that are read.
    pub(super) fn batch(
        &self,
        stored: Option<&RecordBatch>,
        length: usize,
        codes: &mut SectionCodes,
    ) -> Result<RowBatch, Error> {
        let source = &self.indexed.source;
        let mut batch = self.placeholders(length);
        for place in self.stored() {
            let column = &source.columns[place];
            let name = column.name.as_str();
            let found = stored.and_then(|stored| Some((stored, stored.column_by_name(name)?)));
            batch.columns[place] = match found {
                Some((stored, array)) => match array.data_type() {
                    DataType::Dictionary(..) | DataType::Decimal64(..) => Arc::clone(array),
                    _ => declared(&source.table, stored, &column.name)?,
                },
                None => new_null_array(&column_data_type(column.column_type), length),
            };
        }
        for (lookup, cache) in codes.partners.iter_mut().enumerate() {
            let partners = self.partners(lookup, &batch, cache)?;
            let places = self.places.iter().copied();
            for place in places.filter(|place| source.columns[*place].lookup == Some(lookup)) {
                batch.columns[place] = self.looked_up(place, &partners)?;
            }
        }
        Ok(batch)
    }

    /// For each row, the number of its matching row in a lookup, as an `Int32`.
    fn partners(
        &self,
        lookup: usize,
        batch: &RowBatch,
        cache: &mut DictionaryCache<ArrayRef>,
    ) -> Result<ArrayRef, Error> {
        let find = |keys: &[ArrayRef]| -> Result<ArrayRef, Error> {
            Ok(cast(
                &self.lookups.partners(lookup, keys)?,
                &DataType::Int32,
            )?)
        };
        let keys = self.indexed.keys[lookup].iter();
        let keys = Vec::from_iter(keys.map(|place| Arc::clone(&batch.columns[*place])));
        let Some(coded) = keys
            .first()
            .and_then(|key| key.as_dictionary_opt::<Int32Type>())
        else {
            return find(&keys);
        };
        let by_code: &ArrayRef =
            cache.get(coded, &|| find(std::slice::from_ref(coded.values())))?;
        Ok(take(by_code, coded.keys(), None)?)
    }

    fn looked_up(&self, place: usize, partners: &ArrayRef) -> Result<ArrayRef, Error> {
        let values = self.lookups.column(place);
        let values = values.ok_or(Error::Shape("a column was not read"))?;
        if self.plain.contains(&place) || *values.data_type() != DataType::Utf8 {
            return Ok(take(values, partners, None)?);
        }
        let codes = partners.as_primitive::<Int32Type>().clone();
        Ok(Arc::new(DictionaryArray::try_new(
            codes,
            Arc::clone(values),
        )?))
    }

    /// Keeps the `rows` that pass all tests.
    pub(super) fn filter(
        &self,
        batch: &RowBatch,
        codes: &mut SectionCodes,
        rows: &mut Vec<u32>,
    ) -> Result<(), Error> {
        for ((place, test), cache) in self.coded_tests.iter().zip(&mut codes.passes) {
            let Some(column) = batch.columns[*place].as_dictionary_opt::<Int32Type>() else {
                intersect(rows, certain(batch, std::slice::from_ref(test))?);
                continue;
            };
            let passes = cache.get(column, &|| self.passing(test, *place, column.values()))?;
            let keys = column.keys();
            let null = passes.len() - 1;
            retain(rows, |row| {
                passes[if keys.is_valid(row) {
                    keys.value(row) as usize
                } else {
                    null
                }]
            });
        }
        if !self.tests.is_empty() {
            intersect(rows, certain(batch, &self.tests)?);
        }
        Ok(())
    }

    /// Whether each of `values`, and then NULL, passes a test of the column at `place`.
    fn passing(&self, test: &Node, place: usize, values: &ArrayRef) -> Result<Vec<bool>, Error> {
        let mut passes = vec![false; values.len() + 1];
        let null = new_null_array(&DataType::Utf8, 1);
        for (first, column) in [(0, Arc::clone(values)), (values.len(), null)] {
            let mut batch = self.placeholders(column.len());
            batch.columns[place] = column;
            for row in certain(&batch, std::slice::from_ref(test))? {
                passes[first + row as usize] = true;
            }
        }
        Ok(passes)
    }
}
