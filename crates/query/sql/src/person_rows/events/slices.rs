//! Turns the Parquet columns of indexed rows into batches, and applies lookups and tests to them.

use std::collections::BTreeSet;
use std::sync::Arc;

use arrow::array::{Array, Int64Array, RecordBatch, new_null_array};
use arrow::datatypes::DataType;
use tagma_core::insight::{EventFigure, EventSplit};
use tagma_core::schema::ColumnType;
use tagma_core::segment::{Node, NodeKind, OccurrenceKey, RowColumn, RowSource};

use super::aggregator::{Branch, retain};
use super::groups::CodeCache;
use crate::arrow_types::column_data_type;
use crate::person_rows::batch::{RowBatch, declared};
use crate::person_rows::dictionary_cache::CodeResults;
use crate::person_rows::error::Error;
use crate::person_rows::filter::BatchFilter;
use crate::person_rows::index_plan::columns_of;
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
    /// Those that keys and expressions read, whose decimals must have 128 bits.
    wide: BTreeSet<usize>,
    /// The tests that the index does not decide.
    tests: Vec<&'p Node>,
    zeros: Int64Array,
}

/// What has been computed from the current dictionaries of a section.
#[derive(Default)]
pub(super) struct SectionCodes<'p> {
    pub(super) series: CodeCache,
    results: CodeResults<'p>,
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
            || source.table.derivation.is_some()
        {
            return None;
        }
        let mut keys: Vec<Vec<usize>> = Vec::new();
        for lookup in std::mem::take(&mut source.lookups) {
            // It is keyed like the first lookup of its chain.
            if let Some(earlier) = lookup.through {
                let places = keys.get(earlier)?.clone();
                keys.push(places);
                continue;
            }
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
        branch: &Branch<'p>,
        tests: &[Node],
        key: Option<&OccurrenceKey>,
    ) -> Self {
        let all_tests = branch.query.tests.iter();
        let mut decoder = Self {
            indexed,
            lookups,
            places: branch.places().collect(),
            wide: key.iter().flat_map(|key| &key.columns).copied().collect(),
            tests: all_tests.filter(|test| tests.contains(test)).collect(),
            zeros: Int64Array::from(vec![0; CURSOR_BATCH_ROWS]),
        };
        decoder.wide.extend(indexed.keys.iter().flatten());
        let mut computed = Vec::from_iter(tests.iter().chain(&branch.query.checks));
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
            .wide
            .extend(computed.into_iter().flat_map(columns_of));
        decoder.places.extend(&decoder.wide);
        decoder
    }

    /// The places of the columns that are read from Parquet.
    pub(super) fn stored(&self) -> impl Iterator<Item = usize> {
        let places = self.places.iter().copied();
        places.filter(|place| !self.indexed.source.columns[*place].joined)
    }

    /// The names and types of those that can be read in a compact form.
    pub(super) fn compact(&self) -> Vec<(String, DataType)> {
        let columns = &self.indexed.source.columns;
        let is_compact = |place: &usize| {
            columns[*place].column_type == ColumnType::Text || !self.wide.contains(place)
        };
        let compact = self.stored().filter(is_compact);
        compact
            .map(|place| &columns[place])
            .map(|own| (own.name.to_string(), column_data_type(own.column_type)))
            .collect()
    }

    /// A batch of `length` rows with the columns that are read.
    pub(super) fn batch(
        &self,
        stored: Option<&RecordBatch>,
        length: usize,
        codes: &mut SectionCodes<'_>,
    ) -> Result<RowBatch, Error> {
        let source = &self.indexed.source;
        let zeros = if length <= self.zeros.len() {
            self.zeros.slice(0, length)
        } else {
            Int64Array::from(vec![0; length])
        };
        let mut batch = RowBatch::placeholders(source.columns.len(), zeros);
        for place in self.stored() {
            let column = &source.columns[place];
            let name = column.name.as_str();
            let found = stored.and_then(|stored| Some((stored, stored.column_by_name(name)?)));
            batch.columns[place] = match found {
                Some((stored, array)) => match array.data_type() {
                    DataType::Decimal64(..) => Arc::clone(array),
                    _ => declared(&source.table, stored, &column.name)?,
                },
                None => new_null_array(&column_data_type(column.column_type), length),
            };
        }
        for (lookup, keys) in self.indexed.keys.iter().enumerate() {
            let keys = Vec::from_iter(keys.iter().map(|place| Arc::clone(&batch.columns[*place])));
            let partners = self.lookups.partners(lookup, &keys, &mut codes.results)?;
            let places = self.places.iter().copied();
            for place in places.filter(|place| source.columns[*place].lookup == Some(lookup)) {
                batch.columns[place] = self.lookups.values(place, &partners)?;
            }
        }
        Ok(batch)
    }

    /// Keeps the `rows` that pass all tests.
    pub(super) fn filter(
        &self,
        batch: &RowBatch,
        codes: &mut SectionCodes<'p>,
        rows: &mut Vec<u32>,
    ) -> Result<(), Error> {
        if !self.tests.is_empty() {
            let mut filter = BatchFilter::new(batch, &mut codes.results);
            let mask = filter.mask(self.tests.iter().copied())?;
            retain(rows, |row| mask.value(row));
        }
        Ok(())
    }
}
