//! JOIN and lookups: the newest rows of a reference table, found by their key.
//!
//! A dictionary-coded key is looked up once per code. A text column of the reference table is not
//! copied: it is the dictionary of the rows that match it.

use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, DictionaryArray, Int32Array, RecordBatch, new_empty_array,
    new_null_array,
};
use arrow::compute::{cast, concat_batches, filter_record_batch, is_not_null, take};
use arrow::datatypes::{DataType, Int32Type, Int64Type};
use arrow::row::{RowConverter, SortField};
use datafusion::common::HashMap;
use datafusion::execution::TaskContext;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use futures::TryStreamExt;
use tagma_core::schema::Name;
use tagma_core::segment::{JoinedTable, RowColumn, RowSource};
use tagma_core::time::Zone;

use super::batch::{RowBatch, declared};
use super::dictionary_cache::CodeResults;
use super::error::Error;
use super::reader::table;
use crate::arrow_types::column_data_type;
use crate::tables::{ShardTable, TableAt};

/// Bytes of a key and its place in the map, about.
const ENTRY_BYTES: usize = 96;

/// The reference tables of a source, in the order of [`RowSource::references`].
pub(super) struct Lookups(Vec<Lookup>);

/// A reference table in memory.
struct Lookup {
    /// Columns of the table of people by which rows are looked up.
    own: Vec<Name>,
    types: Vec<DataType>,
    rows: RowsByKey,
    /// By place in `RowSource::columns`; `None` for columns of other tables.
    columns: Vec<Option<ArrayRef>>,
    /// Held as long as the rows are.
    _memory: MemoryReservation,
}

/// The number of each key's row in a reference table.
enum RowsByKey {
    /// The key is one column of integers.
    Integer(HashMap<i64, i32>),
    Encoded(RowConverter, HashMap<Box<[u8]>, i32>),
}

impl Lookups {
    pub(super) async fn load(
        context: &TaskContext,
        source: &RowSource,
        tables: &[TableAt],
    ) -> Result<Self, Error> {
        let mut loaded = Vec::new();
        if let Some(join) = &source.join {
            let at = table(tables, &join.table)?;
            loaded.push(Lookup::load(context, source, join, None, &at).await?);
        }
        for (number, join) in source.lookups.iter().enumerate() {
            let at = table(tables, &join.table)?;
            loaded.push(Lookup::load(context, source, join, Some(number), &at).await?);
        }
        Ok(Self(loaded))
    }

    /// Stored rows with all columns of the source. Only a JOIN drops rows that have no match.
    pub(super) fn batch(
        &self,
        source: &RowSource,
        stored: &RecordBatch,
        codes: &mut CodeResults<'_>,
    ) -> Result<RowBatch, Error> {
        if self.0.is_empty() {
            return RowBatch::of(source, stored);
        }
        let mut stored = stored.clone();
        let mut matches = Vec::new();
        for (number, lookup) in self.0.iter().enumerate() {
            let keys = lookup
                .own
                .iter()
                .map(|name| declared(&source.table, &stored, name));
            let keys = keys.collect::<Result<Vec<_>, _>>()?;
            let mut partners = self.partners(number, &keys, codes)?;
            if number == 0 && source.join.is_some() && partners.null_count() > 0 {
                stored = filter_record_batch(&stored, &is_not_null(&partners)?)?;
                partners = Int32Array::from_iter_values(partners.iter().flatten());
            }
            matches.push(partners);
        }
        let mut batch = RowBatch::of(source, &stored)?;
        let joins = usize::from(source.join.is_some());
        let columns = source.columns.iter().enumerate();
        for (place, column) in columns.filter(|(_, column)| column.joined) {
            let partners = matches.get(column.lookup.map_or(0, |number| joins + number));
            let partners = partners.ok_or(Error::Shape("a column has no reference table"))?;
            batch.columns.insert(place, self.values(place, partners)?);
        }
        Ok(batch)
    }

    /// For each key, the matching row of reference table `number`, or NULL.
    pub(super) fn partners(
        &self,
        number: usize,
        keys: &[ArrayRef],
        codes: &mut CodeResults<'_>,
    ) -> Result<Int32Array, Error> {
        let lookup = &self.0[number];
        if let [key] = keys
            && let Some(coded) = key.as_dictionary_opt::<Int32Type>()
        {
            let cache = codes.partners.entry(number).or_default();
            let compute = || lookup.find(std::slice::from_ref(coded.values()));
            if let Some(by_code) = cache.get_if_worthwhile(coded, &compute)? {
                let partners = take(by_code, coded.keys(), None)?;
                return Ok(partners.as_primitive::<Int32Type>().clone());
            }
        }
        lookup.find(keys)
    }

    /// The source's column at `place`, which is of a reference table, for rows with `partners`.
    pub(super) fn values(&self, place: usize, partners: &Int32Array) -> Result<ArrayRef, Error> {
        let mut lookups = self.0.iter();
        let values = lookups.find_map(|lookup| lookup.columns.get(place)?.as_ref());
        let values = values.ok_or(Error::Shape("a column was not read"))?;
        if values.is_empty() {
            return Ok(new_null_array(values.data_type(), partners.len()));
        }
        if *values.data_type() != DataType::Utf8 {
            return Ok(take(values, partners, None)?);
        }
        let coded = DictionaryArray::try_new(partners.clone(), Arc::clone(values))?;
        Ok(Arc::new(coded))
    }
}

impl RowsByKey {
    fn new(keys: &[ArrayRef]) -> Result<Self, Error> {
        if let [key] = keys
            && let Some(integers) = key.as_primitive_opt::<Int64Type>()
        {
            let rows = integers.iter().zip(0_i32..);
            let rows = rows.filter_map(|(key, row)| Some((key?, row)));
            return Ok(Self::Integer(rows.collect()));
        }
        let types = keys.iter().map(|key| key.data_type().clone());
        let converter = RowConverter::new(types.map(SortField::new).collect())?;
        let encoded = converter.convert_columns(keys)?;
        let encoded = encoded.iter().map(|key| Box::<[u8]>::from(key.data()));
        let rows = encoded.zip(0_i32..).collect();
        Ok(Self::Encoded(converter, rows))
    }
}

impl Lookup {
    /// For each key, its row or NULL.
    fn find(&self, keys: &[ArrayRef]) -> Result<Int32Array, Error> {
        let keys = keys.iter().zip(&self.types);
        // A value that the reference table's type cannot hold is null, and has no partner.
        let keys = keys.map(|(key, data_type)| cast(key, data_type));
        let keys = keys.collect::<Result<Vec<ArrayRef>, _>>()?;
        match &self.rows {
            RowsByKey::Integer(rows) => {
                let integers = keys[0].as_primitive::<Int64Type>().iter();
                Ok(integers.map(|key| rows.get(&key?).copied()).collect())
            }
            RowsByKey::Encoded(converter, rows) => {
                let encoded = converter.convert_columns(&keys)?;
                let partners = encoded.iter().enumerate().map(|(row, key)| {
                    let has_key = keys.iter().all(|key| key.is_valid(row));
                    rows.get(key.data()).copied().filter(|_| has_key)
                });
                Ok(partners.collect())
            }
        }
    }

    /// `number` is the position among the source's lookups, or `None` for its JOIN.
    async fn load(
        context: &TaskContext,
        source: &RowSource,
        join: &JoinedTable,
        number: Option<usize>,
        at: &TableAt,
    ) -> Result<Self, Error> {
        let is_read = |column: &RowColumn| column.joined && column.lookup == number;
        let read = source.columns.iter().filter(|column| is_read(column));
        let read = read.map(|column| column.name.as_str());
        let key = join.on.iter().map(|(_, of_reference)| of_reference);
        let names: Vec<&str> = key.clone().map(Name::as_str).chain(read).collect();
        let mut batches: Vec<RecordBatch> = Vec::new();
        for stream in ShardTable::new(at.clone(), Zone::UTC).streams(context, &names, &[])? {
            batches.extend(stream.try_collect::<Vec<_>>().await?);
        }
        let memory = MemoryConsumer::new("a reference table in a subquery");
        let memory = memory.register(context.memory_pool());
        let bytes: usize = batches.iter().map(RecordBatch::get_array_memory_size).sum();
        let count: usize = batches.iter().map(RecordBatch::num_rows).sum();
        memory.try_resize(2 * bytes + count * ENTRY_BYTES)?;
        let all = batches
            .first()
            .map(|first| concat_batches(&first.schema(), &batches));
        let all = all.transpose()?;
        let read = |name: &Name| match &all {
            Some(all) => declared(&join.table, all, name),
            None => data_type(join, name).map(|data_type| new_empty_array(&data_type)),
        };
        let keys = key.map(read).collect::<Result<Vec<_>, _>>()?;
        let columns = source.columns.iter().map(|column| {
            let joined = is_read(column).then(|| read(&column.name));
            joined.transpose()
        });
        Ok(Self {
            own: join.on.iter().map(|(own, _)| own.clone()).collect(),
            types: keys.iter().map(|key| key.data_type().clone()).collect(),
            rows: RowsByKey::new(&keys)?,
            columns: columns.collect::<Result<_, _>>()?,
            _memory: memory,
        })
    }
}

fn data_type(join: &JoinedTable, name: &Name) -> Result<DataType, Error> {
    let column = join.table.column(name.as_str());
    let column = column.ok_or(Error::Shape("a JOIN column is not declared"))?;
    Ok(column_data_type(column.column_type))
}
