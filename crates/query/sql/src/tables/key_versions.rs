//! Reduces a reference table to the versions of a few keys, so that only those are ranked.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BooleanArray, RecordBatch, StringArray};
use arrow::compute::filter_record_batch;
use arrow::datatypes::{Int32Type, Int64Type};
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
use crate::run::widened;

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
        let stored = StoredRows::new(self, &exposure, &[]).with_dictionaries();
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
        let schema = Arc::new(stored.schema.project(&read)?);
        let mut hot = Vec::new();
        let mut bytes = 0;
        for mut part in stored.parts(&read, context)? {
            while let Some(batch) = part.try_next().await? {
                let batch = rows_among(batch, wanted)?;
                if batch.num_rows() > 0 {
                    let columns: Result<Vec<_>, ArrowError> =
                        batch.columns().iter().map(plain).collect();
                    let batch = RecordBatch::try_new(Arc::clone(&schema), columns?)?;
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
            history: None,
            ..self.clone()
        })
    }
}

/// A column with its stored type.
fn plain(column: &ArrayRef) -> Result<ArrayRef, ArrowError> {
    Ok(widened(column.as_ref())?.unwrap_or_else(|| Arc::clone(column)))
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
    if let Some(wanted) = wanted.as_string_opt::<i32>() {
        let wanted: HashSet<&str> = wanted.iter().flatten().collect();
        if let Some(coded) = keys.as_dictionary_opt::<Int32Type>() {
            let keys = coded.downcast_dict::<StringArray>()?;
            return Some(BooleanArray::from_unary(keys, |key| wanted.contains(key)));
        }
        let keys = keys.as_string_opt::<i32>()?;
        return Some(BooleanArray::from_unary(keys, |key| wanted.contains(key)));
    }
    let keys = keys.as_primitive_opt::<Int64Type>()?;
    let wanted = wanted.as_primitive_opt::<Int64Type>()?;
    let wanted: HashSet<i64> = wanted.iter().flatten().collect();
    Some(BooleanArray::from_unary(keys, |key| wanted.contains(&key)))
}

#[cfg(test)]
mod tests {
    use arrow::datatypes::Decimal128Type;
    use tagma_core::schema::TableKind;

    use super::*;
    use crate::tables::scan_context;
    use crate::test_world::{Row, World, block_on, name, row, table};

    #[test]
    fn only_the_versions_of_wanted_text_keys_stay_with_their_stored_types() {
        let version = |index: u64, key| Row {
            amount: Some(index.into()),
            ..row(0, index, key)
        };
        let stored = [version(1, "tea"), version(2, "rice"), version(3, "tea")];
        let hot = [version(4, "salt"), version(5, "oil")];
        let mut schema = table("products", TableKind::Reference);
        schema.key = vec![name("kind")];
        schema.time = None;
        let mut world = World::new();
        world.add(schema, 9, &hot, &[&stored[..]]);
        let keys: ArrayRef = Arc::new(StringArray::from(vec![Some("tea"), None, Some("oil")]));
        let [kind, amount] = ["kind", "amount"].map(name);
        let wanted = [(&kind, keys)];
        let columns = [&amount];
        let context = scan_context(&world.runtime);
        let reduced = block_on(world.tables[0].with_keys(&context, &wanted, &columns));
        let mut found = Vec::new();
        for batch in reduced.expect("reads").hot {
            let keys = batch["kind"].as_string::<i32>().iter().flatten();
            let amounts = batch["amount"].as_primitive::<Decimal128Type>().values();
            found.extend(keys.zip(amounts).map(|(key, n)| format!("{key} {n}")));
        }
        assert_eq!(found, ["tea 1", "tea 3", "oil 5"]);
    }
}
