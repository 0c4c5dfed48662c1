//! The scan of a derived table: its rows as one stream, in the requested order.

use std::sync::Arc;

use arrow::array::{ArrayRef, MutableArrayData, RecordBatch, make_array};
use arrow::compute::concat_batches;
use arrow::datatypes::SchemaRef;
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::logical_expr::Expr;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use futures::{FutureExt, StreamExt, TryStreamExt, stream};
use tagma_core::schema::TableSchema;

use super::columns::{batch_bytes, converted, named, plain};
use super::operator::{Operator, OperatorBuilder, TableRequest};
use super::window::{ALL_ONEIDS, Windows};
use crate::run::{Bounds, Error, sorted};
use crate::tables::{BATCH_ROWS, Counting, TableAt};

/// What a scan of a derived table returns.
pub(crate) struct DerivedRead<'a> {
    pub(crate) at: &'a TableAt,
    /// The stored columns to return, including `oneid`.
    pub(crate) schema: SchemaRef,
    /// Exactly the rows within these are returned.
    pub(crate) oneids: Option<Bounds>,
    /// Rows whose declared time is outside these may be skipped.
    pub(crate) times: Option<Bounds>,
    /// Rows for which one of these is not true may be skipped.
    pub(crate) filters: Vec<Expr>,
    pub(crate) order: DerivedOrder,
}

/// In both orders, each batch ascends by `oneid` and is within one chunk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DerivedOrder {
    /// Only by chunk.
    Chunks,
    /// By the table's sort columns, which must be among the returned ones.
    Table,
}

/// The form of a scan's batches.
struct Output {
    table: Arc<TableSchema>,
    schema: SchemaRef,
    is_sorted: bool,
}

struct DerivedScan {
    windows: Windows,
    operator: Operator,
    output: Output,
    /// The rest of the current window's result.
    ready: std::vec::IntoIter<RecordBatch>,
}

/// The rows of a derived table. Nothing is read before the stream is polled.
pub(crate) fn derived_rows(
    read: DerivedRead<'_>,
    context: &TaskContext,
) -> Result<SendableRecordBatchStream> {
    let windows = Windows::new(context, read.oneids.unwrap_or(ALL_ONEIDS));
    let builder = OperatorBuilder::new(context, read.at, windows);
    let output = Output {
        table: Arc::clone(&read.at.schema),
        schema: Arc::clone(&read.schema),
        is_sorted: read.order == DerivedOrder::Table,
    };
    let request = TableRequest {
        names: output.names(),
        times: read.times,
        filters: read.filters,
    };
    let opening = DerivedScan::open(builder, output, request).boxed();
    let rows = stream::once(opening).try_flatten();
    Ok(Box::pin(RecordBatchStreamAdapter::new(read.schema, rows)))
}

impl DerivedScan {
    async fn open(
        mut builder: OperatorBuilder,
        output: Output,
        request: TableRequest,
    ) -> Result<Counting> {
        let operator = builder.open(&output.table, request).await?;
        let scan = Self {
            windows: builder.windows,
            operator,
            output,
            ready: Vec::new().into_iter(),
        };
        Ok(stream::try_unfold(scan, Self::next_batch).boxed())
    }

    async fn next_batch(mut self) -> Result<Option<(RecordBatch, Self)>> {
        loop {
            if let Some(batch) = self.ready.next() {
                return Ok(Some((batch, self)));
            }
            let Some(window) = self.windows.next_window().await? else {
                return Ok(None);
            };
            let rows = self.operator.rows(&window)?;
            self.ready = self.output.batches(rows, &self.windows)?.into_iter();
        }
    }
}

impl Output {
    fn names(&self) -> Vec<String> {
        let fields = self.schema.fields().iter();
        fields.map(|field| field.name().clone()).collect()
    }

    /// The result for the `rows` of the current window of `windows`.
    fn batches(&self, rows: Vec<RecordBatch>, windows: &Windows) -> Result<Vec<RecordBatch>> {
        // Sorting holds two copies at a time.
        let copies = if self.is_sorted { 2 } else { 1 };
        let mut whole = Vec::with_capacity(rows.len());
        let mut bytes = 0;
        for batch in rows {
            let batch = self.converted(&batch)?;
            bytes += copies * batch_bytes(&batch);
            windows.reserve_result(bytes)?;
            whole.push(batch);
        }
        if self.is_sorted && !whole.is_empty() {
            let all = concat_batches(&self.schema, &std::mem::take(&mut whole))?;
            whole.push(sorted(&self.table, &all).map_err(sort_error)?);
        }
        let mut batches = Vec::with_capacity(whole.len());
        for batch in whole {
            for start in (0..batch.num_rows()).step_by(BATCH_ROWS) {
                let part = batch.slice(start, BATCH_ROWS.min(batch.num_rows() - start));
                batches.push(self.detached(part)?);
            }
        }
        Ok(batches)
    }

    fn converted(&self, batch: &RecordBatch) -> Result<RecordBatch> {
        let mut columns = Vec::with_capacity(self.schema.fields().len());
        for field in self.schema.fields() {
            let column = converted(named(batch, field.name())?, field.data_type())?;
            columns.push(plain(&column)?);
        }
        Ok(RecordBatch::try_new(Arc::clone(&self.schema), columns)?)
    }

    /// DataFusion's operators would account for a whole column with each slice of it.
    fn detached(&self, batch: RecordBatch) -> Result<RecordBatch> {
        let mut columns = Vec::with_capacity(batch.num_columns());
        for column in batch.columns() {
            columns.push(copied(column)?);
        }
        Ok(RecordBatch::try_new(Arc::clone(&self.schema), columns)?)
    }
}

/// A slice that has most of its buffers is not copied.
fn copied(slice: &ArrayRef) -> Result<ArrayRef> {
    let data = slice.to_data();
    if data.get_buffer_memory_size() <= 2 * data.get_slice_memory_size()? {
        return Ok(Arc::clone(slice));
    }
    let mut copy = MutableArrayData::new(vec![&data], false, data.len());
    copy.try_extend(0, 0, data.len())?;
    Ok(make_array(copy.freeze()))
}

fn sort_error(error: Error) -> DataFusionError {
    DataFusionError::External(Box::new(error))
}
