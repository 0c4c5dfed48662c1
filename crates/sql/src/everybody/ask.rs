//! The side of whoever asks: subqueries that stand for a value first, then the rest of the
//! question over the rows of its parts.

use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, RecordBatchOptions, new_null_array};
use arrow::compute::concat_batches;
use arrow::datatypes::SchemaRef;
use datafusion::execution::SendableRecordBatchStream;
use datafusion::logical_expr::LogicalPlan;
use datafusion::physical_plan::execute_stream;
use datafusion::prelude::SessionContext;
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};

use super::columns::columns_of;
use super::error::Error;
use super::gather::Gather;
use super::plan::{physical, with_warnings};
use super::question::Question;
use super::scalars::{answered, row_of, subqueries};
use super::split::Splitter;
use crate::analyse::{Reach, describe};
use crate::session::{BrokenOff, SqlRuntime, Stop, build_session, on_deep_stack};

/// The answer to a question.
pub struct Answer {
    /// Its columns, as [`super::answer_columns`] tells them.
    pub schema: SchemaRef,
    /// Its rows.
    pub rows: BoxStream<'static, Result<RecordBatch, Error>>,
    /// What is valid in the SQL but probably not what was meant.
    pub warnings: Vec<String>,
    /// Ends it from outside.
    pub stop: Stop,
}

/// One run of a question.
struct Asking {
    context: SessionContext,
    gather: Arc<dyn Gather>,
    stop: Stop,
}

/// Answers `question` over the rows that `gather` brings, until `stop`. Stack as for
/// [`crate::run_tag`].
///
/// # Errors
/// [`Error`], also in the place of later rows: those before it are no answer then.
pub async fn ask(
    runtime: &SqlRuntime,
    question: &Question,
    gather: Arc<dyn Gather>,
    stop: Stop,
) -> Result<Answer, Error> {
    let context = build_session(runtime, &question.of_nobody(), &stop);
    let context = context.map_err(Error::planning)?;
    let asking = Asking {
        context,
        gather,
        stop: stop.clone(),
    };
    let (plan, warnings) = stop.within(asking.plan(question)).await??;
    let (schema, rows) = stop.within(asking.rows(plan)).await??;
    let told = Arc::clone(&schema);
    let rows = in_time(rows, stop.clone()).map(move |rows| as_told(&told, rows?));
    let rows = rows.boxed();
    Ok(Answer {
        schema,
        rows,
        warnings,
        stop,
    })
}

impl Asking {
    async fn rows(
        &self,
        plan: LogicalPlan,
    ) -> Result<(SchemaRef, SendableRecordBatchStream), Error> {
        let schema = columns_of(&plan);
        let mut answers = Vec::new();
        let asked = subqueries(&plan).map_err(Error::planning)?;
        for (query, subquery) in (1..).zip(asked) {
            let subplan = Arc::unwrap_or_clone(subquery.subquery);
            answers.push(value_of(self.run(subplan, query, None).await?).await?);
        }
        let scalars = row_of(answers).map_err(Error::planning)?;
        let plan = answered(plan, scalars.as_ref()).map_err(Error::planning)?;
        Ok((schema, self.run(plan, 0, scalars).await?))
    }

    async fn plan(&self, question: &Question) -> Result<(LogicalPlan, Vec<String>), Error> {
        let (context, question) = (self.context.clone(), question.clone());
        let planning = on_deep_stack(async move {
            let (plan, warnings) = with_warnings(&context, &question).await?;
            if let Some(kind) = question.tag {
                describe(&plan, kind, Reach::Everybody)?;
            }
            Ok::<_, Error>((plan, warnings))
        });
        planning.await.map_err(|_| BrokenOff)?
    }

    /// Starts a plan, number `query`, over the rows of its parts.
    async fn run(
        &self,
        plan: LogicalPlan,
        query: u32,
        scalars: Option<RecordBatch>,
    ) -> Result<SendableRecordBatchStream, Error> {
        let mut splitter = Splitter {
            query,
            scalars,
            gather: Some(Arc::clone(&self.gather)),
            parts: Vec::new(),
        };
        let (context, stop) = (self.context.clone(), self.stop.clone());
        let planning = on_deep_stack(async move {
            let rest = splitter.rest(plan)?;
            physical(&context, rest, &stop).await
        });
        let rest = planning.await.map_err(|_| BrokenOff)?;
        let rows = execute_stream(rest.map_err(Error::planning)?, self.context.task_ctx());
        rows.map_err(Error::running)
    }
}

/// The one value of a subquery; null where it has no row.
async fn value_of(rows: SendableRecordBatchStream) -> Result<ArrayRef, Error> {
    let schema = rows.schema();
    let mut batches = Vec::new();
    let mut count = 0;
    let mut rows = rows;
    while let Some(batch) = rows.try_next().await.map_err(Error::running)? {
        count += batch.num_rows();
        if count > 1 {
            return Err(Error::SeveralRows);
        }
        batches.push(batch);
    }
    if count == 0 {
        return Ok(new_null_array(schema.field(0).data_type(), 1));
    }
    let row = concat_batches(&schema, &batches).map_err(|e| Error::running(e.into()))?;
    Ok(Arc::clone(row.column(0)))
}

/// Rows under the schema that was announced.
fn as_told(schema: &SchemaRef, rows: RecordBatch) -> Result<RecordBatch, Error> {
    let (_, columns, count) = rows.into_parts();
    let options = RecordBatchOptions::new().with_row_count(Some(count));
    let rows = RecordBatch::try_new_with_options(Arc::clone(schema), columns, &options);
    rows.map_err(|error| Error::running(error.into()))
}

/// The rows until the time is over.
fn in_time(
    rows: SendableRecordBatchStream,
    stop: Stop,
) -> BoxStream<'static, Result<RecordBatch, Error>> {
    let timed = stream::try_unfold((rows, stop), move |(mut rows, stop)| async move {
        let next = stop.within(rows.try_next()).await?;
        let next = next.map_err(Error::running)?;
        Ok(next.map(|batch| (batch, (rows, stop))))
    });
    timed.boxed()
}
