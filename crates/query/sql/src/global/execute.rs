//! The side of whoever asks: subqueries that stand for a value first, then the rest of the
//! question over the rows of its parts.

use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, RecordBatchOptions, new_null_array};
use arrow::compute::concat_batches;
use arrow::datatypes::{Field, Schema, SchemaRef};
use datafusion::common::DataFusionError;
use datafusion::execution::SendableRecordBatchStream;
use datafusion::logical_expr::{LogicalPlan, Subquery};
use datafusion::physical_plan::execute_stream;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::prelude::SessionContext;
use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use tagma_core::ErrorKind;

use super::combined::{FIRST_COMBINED_QUERY, position_in};
use super::error::Error;
use super::exchange::{Prefetch, Topology, distribute, needs_exchange};
use super::gather::{Gather, with_schema};
use super::plan::{limit_batch_size, physical};
use super::plan_cache::{SessionPlan, plan_in_session};
use super::scalars::{answered, row_of, subqueries};
use super::split::{Part, Splitter, whole_tag};
use crate::analyse::{Reach, describe};
use crate::errors::{GatherError, kind_of};
use crate::metrics;
use crate::runtime::on_deep_stack;
use crate::session::{BrokenOff, Question, SqlRuntime, Stop, build_session};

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
    runtime: SqlRuntime,
    context: SessionContext,
    /// As [`SessionPlan::is_cached`].
    is_cached: bool,
    question: Arc<Question>,
    gather: Arc<dyn Gather>,
    stop: Stop,
}

/// Answers `question` over the rows that `gather` brings, until `stop`. Stack as for
/// [`crate::run_tag`].
///
/// # Errors
/// [`Error`], also in the place of later rows: those before it are no answer then.
#[tagma_macros::boxed]
pub async fn ask(
    runtime: &SqlRuntime,
    question: &Question,
    gather: Arc<dyn Gather>,
    stop: Stop,
) -> Result<Answer, Error> {
    let question = Arc::new(question.clone());
    let planning = checked_plan(runtime.clone(), Arc::clone(&question), stop.clone());
    let planned = stop.within(on_deep_stack(planning)).await?;
    let planned = planned.map_err(|_| BrokenOff)??;
    let query = planned.query?;
    let asking = Asking {
        runtime: runtime.clone(),
        context: planned.context,
        is_cached: planned.is_cached,
        question,
        gather,
        stop: stop.clone(),
    };
    let (schema, warnings) = (query.columns, query.warnings);
    let rows = stop
        .within(asking.rows(query.plan, query.combined))
        .await??;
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

/// The plan of `question`, which must fit its tag if it has one.
async fn checked_plan(
    runtime: SqlRuntime,
    question: Arc<Question>,
    stop: Stop,
) -> Result<SessionPlan, Error> {
    let planned = plan_in_session(&runtime, &question, &question.of_nobody(), &stop).await?;
    if let (Ok(query), Some(kind)) = (&planned.query, question.tag) {
        describe(&query.plan, kind, Reach::Everybody)?;
    }
    Ok(planned)
}

impl Asking {
    async fn rows(
        &self,
        plan: LogicalPlan,
        combined: Vec<LogicalPlan>,
    ) -> Result<SendableRecordBatchStream, Error> {
        let mut answers = Vec::new();
        let asked = subqueries(&plan).map_err(Error::planning)?;
        let known = self.combined_values(&asked, combined).await?;
        for ((query, subquery), known) in (1..).zip(asked).zip(known) {
            let subplan = Arc::unwrap_or_clone(subquery.subquery);
            answers.push(match known {
                Some(value) => value,
                None => self.single_row(subplan, query).await?.swap_remove(0),
            });
        }
        let scalars = row_of(answers).map_err(Error::planning)?;
        let plan = answered(plan, scalars.as_ref()).map_err(Error::planning)?;
        if self.question.tag.is_some()
            && let Some(rows) = self.tag_rows(plan.clone(), scalars.clone()).await?
        {
            return Ok(rows);
        }
        self.run(plan, 0, scalars).await
    }

    /// The rows of a tag, if the shards can compute and order them alone.
    async fn tag_rows(
        &self,
        plan: LogicalPlan,
        scalars: Option<RecordBatch>,
    ) -> Result<Option<SendableRecordBatchStream>, Error> {
        let children = self.gather.child_rows();
        let planning = on_deep_stack(async move { whole_tag(plan, scalars, children) });
        let part = planning.await.map_err(|_| BrokenOff)?;
        let Some(Part { plan, name }) = part.map_err(Error::planning)? else {
            return Ok(None);
        };
        let fields = plan.schema().fields().iter();
        let fields = fields.map(|own| Field::new(own.name(), own.data_type().clone(), true));
        let schema = Arc::new(Schema::new(Vec::from_iter(fields)));
        let rows = self.gather.tag_rows(name);
        Ok(rows.map(|rows| with_schema(rows, schema)))
    }

    /// The values of those of `asked` that a `combined` query returns. One that fails returns none:
    /// an older worker rejects it, and any other error recurs in the subquery that causes it.
    async fn combined_values(
        &self,
        asked: &[Subquery],
        combined: Vec<LogicalPlan>,
    ) -> Result<Vec<Option<ArrayRef>>, Error> {
        let mut values: Vec<Option<ArrayRef>> = vec![None; asked.len()];
        for (query, plan) in (FIRST_COMBINED_QUERY..).zip(combined) {
            let positions = Vec::from_iter(asked.iter().map(|own| position_in(&plan, own)));
            if positions.iter().flatten().count() < 2 {
                continue;
            }
            let row = match self.single_row(plan, query).await {
                Ok(row) => row,
                Err(error) if self.stop.is_over() => return Err(error),
                Err(error) => {
                    tracing::debug!(%error, "combined subqueries failed; running them separately");
                    continue;
                }
            };
            for (value, position) in values.iter_mut().zip(positions) {
                if let Some(position) = position {
                    *value = Some(Arc::clone(&row[position]));
                }
            }
        }
        Ok(values)
    }

    /// Runs a subquery, number `query`, and returns the columns of its row.
    async fn single_row(&self, plan: LogicalPlan, query: u32) -> Result<Vec<ArrayRef>, Error> {
        only_row(self.run(plan, query, None).await?).await
    }

    /// Starts a plan, number `query`, over the rows of its parts.
    async fn run(
        &self,
        plan: LogicalPlan,
        query: u32,
        scalars: Option<RecordBatch>,
    ) -> Result<SendableRecordBatchStream, Error> {
        let input = Arc::new(Prefetch::new(Arc::clone(&self.gather)));
        let mut splitter = Splitter {
            query,
            scalars,
            children: self.gather.child_rows(),
            gather: Some(Arc::clone(&input) as Arc<dyn Gather>),
            parts: Vec::new(),
        };
        let (context, stop) = (self.context.clone(), self.stop.clone());
        let planning = on_deep_stack(async move {
            let rest = splitter.rest(plan)?;
            let exchange = needs_exchange(&rest)?.then(|| (rest.clone(), splitter.parts));
            Ok::<_, DataFusionError>((physical(&context, rest, &stop).await?, exchange))
        });
        let planned = planning.await.map_err(|_| BrokenOff)?;
        let (local, exchange) = planned.map_err(Error::planning)?;
        if let Some((rest, parts)) = exchange
            && let Some(topology) = self.gather.topology()
        {
            let is_small = input.is_small(&parts, topology.rows_min).await;
            if !is_small.map_err(|error| Error::running(error.into()))?
                && let Some(rows) = self.on_workers(rest, parts, topology).await?
            {
                return Ok(rows);
            }
        }
        execute_stream(local, self.context.task_ctx()).map_err(Error::running)
    }

    /// Runs `rest` on the workers. `None` if it must run here instead, where a shard that moved or
    /// lost its worker is retried.
    async fn on_workers(
        &self,
        rest: LogicalPlan,
        parts: Vec<Part>,
        topology: Topology,
    ) -> Result<Option<SendableRecordBatchStream>, Error> {
        let question = self.question.clone();
        let state = if self.is_cached {
            let context = build_session(&self.runtime, &question.of_nobody(), &self.stop);
            let context = context.map_err(Error::planning)?;
            limit_batch_size(&context, rest.schema().fields().len());
            context.state()
        } else {
            self.context.state()
        };
        let stop = self.stop.clone();
        let starting = on_deep_stack(async move {
            distribute(state, &question, rest, &parts, &topology, &stop).await
        });
        let started = match starting.await.map_err(|_| BrokenOff)? {
            Ok(Some(rows)) => after_first_batch(rows).await,
            Ok(None) => {
                metrics::distributed("unsupported");
                return Ok(None);
            }
            Err(error) => Err(error),
        };
        metrics::distributed(if started.is_ok() { "ok" } else { "failed" });
        match started {
            Ok(rows) => Ok(Some(rows)),
            Err(error) if self.stop.is_over() => Err(Error::running(error)),
            Err(error) => {
                tracing::warn!(%error, "distributed SQL failed; running it on the coordinator");
                Ok(None)
            }
        }
    }
}

/// Waits for the first batch of a distributed query. Until then, the query can be started again.
async fn after_first_batch(
    mut rows: SendableRecordBatchStream,
) -> Result<SendableRecordBatchStream, DataFusionError> {
    let schema = rows.schema();
    let first = rows.try_next().await?;
    let later = first.is_some().then_some(rows);
    // A lost connection arrives as an error without a kind.
    let later = stream::iter(later)
        .flatten()
        .map_err(|error| match kind_of(&error) {
            ErrorKind::Internal => DataFusionError::from(GatherError {
                kind: ErrorKind::Unavailable,
                message: format!("a worker failed during the query; retry it: {error}"),
            }),
            _ => error,
        });
    let rows = stream::iter(first.map(Ok)).chain(later);
    Ok(Box::pin(RecordBatchStreamAdapter::new(schema, rows)))
}

/// The columns of a subquery's one row; NULLs if it has none.
async fn only_row(rows: SendableRecordBatchStream) -> Result<Vec<ArrayRef>, Error> {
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
        let fields = schema.fields().iter();
        return Ok(fields
            .map(|field| new_null_array(field.data_type(), 1))
            .collect());
    }
    let row = concat_batches(&schema, &batches).map_err(|e| Error::running(e.into()))?;
    Ok(row.columns().to_vec())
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
