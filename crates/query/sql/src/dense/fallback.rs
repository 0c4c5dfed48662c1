//! Continues an aggregation with merged scans if it fails on unmerged ones.
//!
//! The keys of a whole window may not fit into memory, a key may fail on a row that its filter
//! rejects, or a lookup may match several rows. The merged plan has none of these limits, so its
//! results and errors are those of the query.

use std::sync::Arc;

use arrow::array::{AsArray, RecordBatch};
use arrow::datatypes::Int64Type;
use datafusion::common::Result;
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_plan::execution_plan::reset_plan_states;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use futures::{TryStreamExt, stream};
use tagma_core::ErrorKind;

use super::person_order::Plan;
use crate::session::kind_of;

/// `batches`, and after an error the remaining rows of `fallback`. The first column of both is
/// `oneid`, ascending and unique.
pub(super) fn with_fallback(
    batches: SendableRecordBatchStream,
    fallback: Plan,
    context: Arc<TaskContext>,
) -> SendableRecordBatchStream {
    let schema = fallback.schema();
    let results = Results {
        batches,
        fallback: Some(fallback),
        context,
        last: None,
    };
    let batches = stream::try_unfold(results, |mut results| async move {
        let batch = results.next_batch().await?;
        Ok(batch.map(|batch| (batch, results)))
    });
    Box::pin(RecordBatchStreamAdapter::new(schema, batches))
}

struct Results {
    batches: SendableRecordBatchStream,
    /// `None` once it has started.
    fallback: Option<Plan>,
    context: Arc<TaskContext>,
    /// The last OneID that was returned.
    last: Option<i64>,
}

impl Results {
    async fn next_batch(&mut self) -> Result<Option<RecordBatch>> {
        loop {
            let batch = match self.batches.try_next().await {
                Ok(Some(batch)) => batch,
                Ok(None) => return Ok(None),
                Err(error) => {
                    let may_succeed =
                        matches!(kind_of(&error), ErrorKind::Exhausted | ErrorKind::Invalid);
                    let fallback = self.fallback.take().filter(|_| may_succeed);
                    let fallback = reset_plan_states(fallback.ok_or(error)?)?;
                    self.batches = fallback.execute(0, Arc::clone(&self.context))?;
                    continue;
                }
            };
            let oneids = batch.column(0).as_primitive::<Int64Type>().values();
            let returned = oneids.partition_point(|oneid| Some(*oneid) <= self.last);
            if returned < oneids.len() {
                self.last = oneids.last().copied();
                return Ok(Some(batch.slice(returned, oneids.len() - returned)));
            }
        }
    }
}
