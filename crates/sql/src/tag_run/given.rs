//! Values that were computed over everybody, for the people of one shard.

use std::collections::BTreeSet;

use arrow::array::RecordBatch;
use arrow::datatypes::DataType;

use super::error::Error;
use super::job::{RunReport, ShardAt, Sink, TagSpec};
use super::rows::Rows;
use crate::analyse::{Reach, TagQuery};

/// Rows of `oneid` and `value`, in the order of OneIDs.
pub type GivenRows = Vec<RecordBatch>;

/// Hands the values in `rows` to the sink, as [`super::run_tag`] does those that it computes.
///
/// # Errors
/// Those of [`super::run_tag`] about values.
pub fn take_tag(
    spec: &TagSpec,
    shard: &ShardAt,
    rows: &GivenRows,
    sink: &mut Sink<'_>,
) -> Result<RunReport, Error> {
    let query = TagQuery {
        reach: Reach::Everybody,
        reads_tables: BTreeSet::new(),
        reads_tags: BTreeSet::new(),
        reads_columns: BTreeSet::new(),
        value_type: rows.first().map_or(DataType::Null, |batch| {
            let value = batch.schema_ref().field_with_name("value");
            value.map_or(DataType::Null, |field| field.data_type().clone())
        }),
        live: None,
        warnings: Vec::new(),
    };
    let mut taken = Rows::new(spec, shard, query);
    for batch in rows {
        taken.take(batch, sink)?;
    }
    taken.finish(sink)
}
