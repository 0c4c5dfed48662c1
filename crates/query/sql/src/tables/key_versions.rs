//! Reduces a reference table to the versions of a few keys, so that only those are ranked.

use arrow::array::{ArrayRef, AsArray, BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use arrow::datatypes::Int64Type;
use arrow::error::ArrowError;
use datafusion::common::{HashSet, Result};
use datafusion::execution::TaskContext;
use futures::TryStreamExt;
use tagma_core::schema::Name;
use tagma_core::time::Zone;

use super::exposure::Exposure;
use super::scan::StoredRows;
use super::table_at::TableAt;
use crate::arrow_types::{FROM, ONEID, SEQ};

/// No memory pool accounts for the reduced table, so it must be small.
const REDUCED_BYTES_MAX: usize = 1 << 20;

impl TableAt {
    /// A reference table in which each of the `wanted` keys has the same `columns` as in this one.
    /// Other keys and columns may be missing. `wanted` has the values of each column of the key.
    pub(crate) async fn with_keys(
        &self,
        context: &TaskContext,
        wanted: &[(&Name, ArrayRef)],
        columns: &[&Name],
    ) -> Result<Self> {
        let exposure = Exposure::new(&self.schema, self.zone, Zone::UTC);
        let stored = StoredRows::new(self, &exposure, &[]);
        let ranked_by = self.schema.key.iter().chain(&self.schema.version);
        let declared = ranked_by.chain(columns.iter().copied()).map(Name::as_str);
        let mut read = Vec::new();
        for name in declared.chain([ONEID, SEQ, FROM]) {
            read.push(stored.schema.index_of(name)?);
        }
        if let Some(name) = self.expiry_column() {
            read.push(stored.schema.index_of(name)?);
        }
        read.sort_unstable();
        read.dedup();
        let mut hot = Vec::new();
        let mut bytes = 0;
        for mut part in stored.parts(&read, context)? {
            while let Some(batch) = part.try_next().await? {
                let batch = rows_among(batch, wanted)?;
                if batch.num_rows() > 0 {
                    bytes += batch.get_array_memory_size();
                    hot.push(batch);
                }
                if bytes > REDUCED_BYTES_MAX {
                    return Ok(self.clone());
                }
                tokio::task::yield_now().await;
            }
        }
        Ok(Self {
            hot,
            runs: Vec::new(),
            ..self.clone()
        })
    }
}

/// At least the rows in which each column has one of its `wanted` values.
fn rows_among(
    mut batch: RecordBatch,
    wanted: &[(&Name, ArrayRef)],
) -> Result<RecordBatch, ArrowError> {
    for (name, values) in wanted {
        let keys = batch.column_by_name(name.as_str());
        if let Some(mask) = keys.and_then(|keys| is_among(keys, values)) {
            batch = filter_record_batch(&batch, &mask)?;
        }
    }
    Ok(batch)
}

/// `None` unless both are strings or both are integers.
fn is_among(keys: &ArrayRef, wanted: &ArrayRef) -> Option<BooleanArray> {
    if let Some(keys) = keys.as_string_opt::<i32>() {
        let wanted: HashSet<&str> = wanted.as_string_opt::<i32>()?.iter().flatten().collect();
        return Some(BooleanArray::from_unary(keys, |key| wanted.contains(key)));
    }
    let keys = keys.as_primitive_opt::<Int64Type>()?;
    let wanted = wanted.as_primitive_opt::<Int64Type>()?;
    let wanted: HashSet<i64> = wanted.iter().flatten().collect();
    Some(BooleanArray::from_unary(keys, |key| wanted.contains(&key)))
}
