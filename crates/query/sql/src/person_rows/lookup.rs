//! JOIN and lookups: the newest rows of a reference table, found by their key.

use std::collections::HashMap;

use arrow::array::{Array, ArrayRef, RecordBatch, UInt32Array, new_empty_array, new_null_array};
use arrow::compute::{cast, concat_batches, filter_record_batch, is_not_null, take};
use arrow::datatypes::DataType;
use arrow::row::{RowConverter, SortField};
use datafusion::execution::TaskContext;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use futures::TryStreamExt;
use tagma_core::schema::Name;
use tagma_core::segment::{JoinedTable, RowColumn, RowSource};
use tagma_core::time::Zone;

use super::batch::{RowBatch, declared};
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
    converter: RowConverter,
    /// Key → row.
    rows: HashMap<Box<[u8]>, u32>,
    /// By place in `RowSource::columns`; `None` for columns of other tables.
    columns: Vec<Option<ArrayRef>>,
    /// Held as long as the rows are.
    _memory: MemoryReservation,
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
            let mut partners = self.partners(number, &keys.collect::<Result<Vec<_>, _>>()?)?;
            if number == 0 && source.join.is_some() && partners.null_count() > 0 {
                stored = filter_record_batch(&stored, &is_not_null(&partners)?)?;
                partners = UInt32Array::from_iter_values(partners.iter().flatten());
            }
            matches.push(partners);
        }
        let mut batch = RowBatch::of(source, &stored)?;
        let joins = usize::from(source.join.is_some());
        for (place, column) in source.columns.iter().enumerate() {
            let Some(values) = self.column(place) else {
                continue;
            };
            let partners = &matches[column.lookup.map_or(0, |number| joins + number)];
            let values = if values.is_empty() {
                new_null_array(values.data_type(), partners.len())
            } else {
                take(values, partners, None)?
            };
            batch.columns.insert(place, values);
        }
        Ok(batch)
    }

    /// For each key, the matching row of reference table `number`, or NULL.
    pub(super) fn partners(&self, number: usize, keys: &[ArrayRef]) -> Result<UInt32Array, Error> {
        let lookup = &self.0[number];
        let keys = keys.iter().zip(&lookup.types);
        // A value that the reference table's type cannot hold is null, and has no partner.
        let keys = keys.map(|(key, data_type)| cast(key, data_type));
        let keys = keys.collect::<Result<Vec<ArrayRef>, _>>()?;
        let converted = lookup.converter.convert_columns(&keys)?;
        let partners = converted.iter().enumerate().map(|(row, key)| {
            let has_key = keys.iter().all(|key| key.is_valid(row));
            lookup.rows.get(key.data()).copied().filter(|_| has_key)
        });
        Ok(partners.collect())
    }

    /// The values of a column of the source in its reference table, if it belongs to one.
    pub(super) fn column(&self, place: usize) -> Option<&ArrayRef> {
        self.0
            .iter()
            .find_map(|lookup| lookup.columns.get(place)?.as_ref())
    }
}

impl Lookup {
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
        let types = key.clone().map(|name| data_type(join, name));
        let types = types.collect::<Result<Vec<_>, _>>()?;
        let fields = types.iter().cloned().map(SortField::new).collect();
        let converter = RowConverter::new(fields)?;
        let keys = converter.convert_columns(&key.map(read).collect::<Result<Vec<_>, _>>()?)?;
        let columns = source.columns.iter().map(|column| {
            let joined = is_read(column).then(|| read(&column.name));
            joined.transpose()
        });
        Ok(Self {
            own: join.on.iter().map(|(own, _)| own.clone()).collect(),
            types,
            rows: keys
                .iter()
                .map(|key| Box::<[u8]>::from(key.data()))
                .zip(0..)
                .collect(),
            converter,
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
