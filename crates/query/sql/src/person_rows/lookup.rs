//! JOIN and lookups: the newest rows of a reference table, found by their key.
//!
//! A dictionary-coded key is looked up once per code. A text column of the reference table is not
//! copied for each row: it becomes a dictionary for the key's codes, or for the matching rows.
//!
//! A lookup through another is joined to that one's rows when it is loaded, and then has its key.

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::array::{
    Array, ArrayRef, AsArray, DictionaryArray, Int32Array, RecordBatch, new_empty_array,
    new_null_array,
};
use arrow::compute::{cast, concat_batches, filter_record_batch, is_not_null, take};
use arrow::datatypes::{DataType, Int32Type};
use arrow::row::{RowConverter, SortField};
use datafusion::common::HashMap;
use datafusion::execution::TaskContext;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use futures::TryStreamExt;
use tagma_core::schema::Name;
use tagma_core::segment::{JoinedTable, RowColumn, RowSource};
use tagma_core::time::Zone;

use super::batch::{RowBatch, declared};
use super::cells::{Cells, InlineKey};
use super::dictionary_cache::CodeResults;
use super::error::Error;
use super::reader::table;
use crate::arrow_types::column_data_type;
use crate::tables::{ShardTable, TableAt};

/// Bytes of a key and its place in the map, about.
const ENTRY_BYTES: usize = 96;

/// The reference tables of a source, in the order of [`RowSource::references`].
#[derive(Default)]
pub(super) struct Lookups(Vec<Lookup>);

/// A reference table in memory.
struct Lookup {
    /// Columns of the table of people by which rows are looked up.
    own: Vec<Name>,
    types: Vec<DataType>,
    rows: Arc<RowsByKey>,
    /// By place in `RowSource::columns`; `None` for columns of other tables.
    columns: Vec<Option<ArrayRef>>,
    /// The columns by which other lookups go through this one.
    onward_keys: BTreeMap<Name, ArrayRef>,
    /// The number of rows.
    length: usize,
    /// Held as long as the rows are.
    memory: MemoryReservation,
}

/// The number of each key's row in a reference table.
enum RowsByKey {
    /// The key is one column of integers or of short strings.
    Inline(HashMap<InlineKey, i32>),
    Encoded(RowConverter, HashMap<Box<[u8]>, i32>),
}

impl Lookups {
    pub(super) async fn load(
        context: &TaskContext,
        source: &RowSource,
        tables: &[TableAt],
    ) -> Result<Self, Error> {
        let mut loaded: Vec<Lookup> = Vec::new();
        if let Some(join) = &source.join {
            let at = table(tables, &join.table)?;
            loaded.push(Lookup::load(context, source, join, None, &at).await?);
        }
        for (number, join) in source.lookups.iter().enumerate() {
            let at = table(tables, &join.table)?;
            let mut lookup = Lookup::load(context, source, join, Some(number), &at).await?;
            if let Some(through) = join.through {
                let earlier = loaded.get(usize::from(source.join.is_some()) + through);
                lookup.join_to(earlier.ok_or(Error::Shape("a lookup follows a later one"))?)?;
            }
            loaded.push(lookup);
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
        // By reference table, the matching rows. They are found only if a column needs them.
        let mut matches: Vec<Option<Int32Array>> = vec![None; self.0.len()];
        if source.join.is_some() {
            let mut partners = self.partners(0, &self.0[0].keys(source, &stored)?, codes)?;
            if partners.null_count() > 0 {
                stored = filter_record_batch(&stored, &is_not_null(&partners)?)?;
                partners = Int32Array::from_iter_values(partners.iter().flatten());
            }
            matches[0] = Some(partners);
        }
        let mut batch = RowBatch::of(source, &stored)?;
        let joins = usize::from(source.join.is_some());
        let columns = source.columns.iter().enumerate();
        for (place, column) in columns.filter(|(_, column)| column.joined) {
            let number = column.lookup.map_or(0, |number| joins + number);
            let lookup = self.0.get(number);
            let lookup = lookup.ok_or(Error::Shape("a column has no reference table"))?;
            if let Some(partners) = &matches[number] {
                batch.columns.insert(place, self.values(place, partners)?);
                continue;
            }
            let keys = lookup.keys(source, &stored)?;
            if let [key] = keys.as_slice()
                && let Some(values) = self.by_code(number, place, key, codes)?
            {
                batch.columns.insert(place, values);
                continue;
            }
            let partners = self.partners(number, &keys, codes)?;
            batch.columns.insert(place, self.values(place, &partners)?);
            matches[number] = Some(partners);
        }
        Ok(batch)
    }

    /// The source's column at `place`, which is of reference table `number`, for rows with `key`.
    /// A text column shares the key's codes. `None` unless the key is dictionary-coded and has had
    /// enough rows.
    pub(super) fn by_code(
        &self,
        number: usize,
        place: usize,
        key: &ArrayRef,
        codes: &mut CodeResults<'_>,
    ) -> Result<Option<ArrayRef>, Error> {
        let lookup = &self.0[number];
        let values = lookup.columns.get(place).and_then(Option::as_ref);
        let values = values.filter(|values| !values.is_empty());
        let Some((coded, values)) = key.as_dictionary_opt::<Int32Type>().zip(values) else {
            return Ok(None);
        };
        let compute = || -> Result<ArrayRef, Error> {
            let partners = lookup.find(std::slice::from_ref(coded.values()))?;
            Ok(take(values, &partners, None)?)
        };
        let cache = codes.columns.entry(place).or_default();
        let Some(by_code) = cache.get_if_worthwhile(coded, &compute)? else {
            return Ok(None);
        };
        if *by_code.data_type() != DataType::Utf8 {
            return Ok(Some(take(by_code, coded.keys(), None)?));
        }
        let column: ArrayRef = Arc::new(coded.with_values(Arc::clone(by_code)));
        Ok(Some(column))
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
            && matches!(key.data_type(), DataType::Int64 | DataType::Utf8)
        {
            let keys = inline_keys(key)?;
            if !keys.contains(&InlineKey::LONG) {
                let mut rows: HashMap<InlineKey, i32> = HashMap::with_capacity(keys.len());
                rows.extend(keys.into_iter().zip(0_i32..));
                rows.remove(&InlineKey::NULL);
                return Ok(Self::Inline(rows));
            }
        }
        let types = keys.iter().map(|key| key.data_type().clone());
        let converter = RowConverter::new(types.map(SortField::new).collect())?;
        let encoded = converter.convert_columns(keys)?;
        let encoded = encoded.iter().map(|key| Box::<[u8]>::from(key.data()));
        let rows = encoded.zip(0_i32..).collect();
        Ok(Self::Encoded(converter, rows))
    }
}

fn inline_keys(column: &ArrayRef) -> Result<Vec<InlineKey>, Error> {
    let cells = Cells::of(column)?;
    let key = |row: usize| cells.cell(row).map_or(InlineKey::LONG, InlineKey::of);
    Ok((0..column.len()).map(key).collect())
}

impl Lookup {
    /// The columns of `stored` by which its rows are looked up.
    fn keys(&self, source: &RowSource, stored: &RecordBatch) -> Result<Vec<ArrayRef>, Error> {
        let names = self.own.iter();
        names
            .map(|name| declared(&source.table, stored, name))
            .collect()
    }

    /// For each key, its row or NULL.
    fn find(&self, keys: &[ArrayRef]) -> Result<Int32Array, Error> {
        let keys = keys.iter().zip(&self.types);
        // A value that the reference table's type cannot hold is null, and has no partner.
        let keys = keys.map(|(key, data_type)| cast(key, data_type));
        let keys = keys.collect::<Result<Vec<ArrayRef>, _>>()?;
        match self.rows.as_ref() {
            RowsByKey::Inline(rows) => {
                let keys = inline_keys(&keys[0])?;
                Ok(keys.iter().map(|key| rows.get(key).copied()).collect())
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

    /// Replaces its rows by the match of each row of `earlier`, and its key by that of `earlier`.
    fn join_to(&mut self, earlier: &Self) -> Result<(), Error> {
        let mut keys = Vec::with_capacity(self.own.len());
        for name in &self.own {
            let key = earlier.onward_keys.get(name).cloned();
            keys.push(key.ok_or(Error::Shape("a column was not read"))?);
        }
        let partners = self.find(&keys)?;
        let columns = self.columns.iter_mut().flatten();
        for column in columns.chain(self.onward_keys.values_mut()) {
            *column = if self.length == 0 {
                new_null_array(column.data_type(), earlier.length)
            } else {
                take(column.as_ref(), &partners, None)?
            };
            self.memory.try_grow(column.get_array_memory_size())?;
        }
        self.own.clone_from(&earlier.own);
        self.types.clone_from(&earlier.types);
        self.rows = Arc::clone(&earlier.rows);
        self.length = earlier.length;
        Ok(())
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
        let mut onward: Vec<&Name> = Vec::new();
        for later in &source.lookups {
            if number.is_some() && later.through == number {
                onward.extend(later.on.iter().map(|(own, _)| own));
            }
        }
        let mut names: Vec<&str> = key.clone().map(Name::as_str).chain(read).collect();
        names.extend(onward.iter().map(|name| name.as_str()));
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
        let mut onward_keys = BTreeMap::new();
        for name in onward {
            onward_keys.insert(name.clone(), read(name)?);
        }
        Ok(Self {
            own: join.on.iter().map(|(own, _)| own.clone()).collect(),
            types: keys.iter().map(|key| key.data_type().clone()).collect(),
            rows: Arc::new(RowsByKey::new(&keys)?),
            columns: columns.collect::<Result<_, _>>()?,
            onward_keys,
            length: count,
            memory,
        })
    }
}

fn data_type(join: &JoinedTable, name: &Name) -> Result<DataType, Error> {
    let column = join.table.column(name.as_str());
    let column = column.ok_or(Error::Shape("a JOIN column is not declared"))?;
    Ok(column_data_type(column.column_type))
}
