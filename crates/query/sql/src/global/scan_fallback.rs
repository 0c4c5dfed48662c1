//! Computes a shard's part on the coordinator, if the worker plans the SQL differently.
//!
//! The worker is only asked for `SELECT columns FROM table`, which every version plans alike.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use datafusion::catalog::streaming::StreamingTable;
use datafusion::common::Result as DataFusionResult;
use datafusion::common::tree_node::Transformed;
use datafusion::datasource::provider_as_source;
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, TableScan};
use datafusion::physical_plan::execute_stream;
use datafusion::physical_plan::streaming::PartitionStream;
use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::error::chain;

use super::error::Error;
use super::execute::ask;
use super::gather::{Gather, GatheredRows, PartRef, PartTable};
use super::part::{PartRows, find};
use super::plan::{optimised, physical};
use crate::errors::GatherError;
use crate::runtime::on_deep_stack;
use crate::session::{BrokenOff, Question, SqlRuntime, Stop, build_session};

/// Returns the source of one shard's rows for the given SQL.
pub type ShardSource = Arc<dyn Fn(&str) -> Arc<dyn Gather> + Send + Sync>;

/// A running query whose parts can be computed from table scans.
#[derive(Clone)]
pub struct ScanFallback {
    /// The coordinator's runtime.
    pub runtime: SqlRuntime,
    /// The query.
    pub question: Question,
    /// Its deadline.
    pub stop: Stop,
}

impl ScanFallback {
    /// The rows of `part` over one shard. Stack as for [`crate::run_tag`].
    pub fn rows(&self, part: PartRef, shard: ShardSource) -> GatheredRows {
        let planning = on_deep_stack(self.clone().start(part, shard));
        let rows = async move { planning.await.unwrap_or_else(|_| Err(BrokenOff.into())) };
        stream::once(rows).try_flatten().map_err(failed).boxed()
    }

    async fn start(self, part: PartRef, shard: ShardSource) -> Result<PartRows, Error> {
        let context = build_session(&self.runtime, &self.question.of_nobody(), &self.stop);
        let context = context.map_err(Error::planning)?;
        let plan = optimised(&context, &self.question).await?;
        let found = find(plan, &part).map_err(Error::planning)?;
        let plan = found.ok_or(Error::OtherVersion)?.plan;
        let plan = plan.transform_up_with_subqueries(|node| match node {
            LogicalPlan::TableScan(scan) => self.remote(scan, &part, &shard).map(Transformed::yes),
            other => Ok(Transformed::no(other)),
        });
        let plan = physical(&context, plan.map_err(Error::planning)?.data, &self.stop).await;
        let rows = execute_stream(plan.map_err(Error::planning)?, context.task_ctx());
        Ok(rows
            .map_err(Error::running)?
            .map_err(Error::running)
            .boxed())
    }

    /// A plan with the rows of `scan`, which reads its columns from the worker.
    fn remote(
        &self,
        scan: TableScan,
        part: &PartRef,
        shard: &ShardSource,
    ) -> DataFusionResult<LogicalPlan> {
        let table = scan.source.schema();
        let output = scan.projected_schema.columns();
        // The first column gives a scan without columns its number of rows.
        let mut needed = BTreeSet::from([0]);
        for column in output
            .iter()
            .chain(scan.filters.iter().flat_map(Expr::column_refs))
        {
            needed.insert(table.index_of(&column.name)?);
        }
        let schema = Arc::new(table.project(&Vec::from_iter(needed))?);
        let columns = Vec::from_iter(schema.fields().iter().map(|field| quoted(field.name())));
        let mut query = self.clone();
        let name = quoted(scan.table_name.table());
        query.question.sql = format!("SELECT {} FROM {name}", columns.join(", "));
        query.question.tag = None;
        let shard = shard(&query.question.sql);
        let rows: Arc<dyn PartitionStream> = Arc::new(PartTable {
            schema: Arc::clone(&schema),
            part: part.clone(),
            gather: Some(Arc::new(RemoteScan { query, shard })),
        });
        let source = provider_as_source(Arc::new(StreamingTable::try_new(schema, vec![rows])?));
        let mut plan = LogicalPlanBuilder::scan(scan.table_name, source, None)?;
        for filter in scan.filters {
            plan = plan.filter(filter)?;
        }
        plan.project(output.into_iter().map(Expr::Column))?.build()
    }
}

/// The result of a query for the columns of one table on one shard.
struct RemoteScan {
    query: ScanFallback,
    shard: Arc<dyn Gather>,
}

impl fmt::Debug for RemoteScan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.query.question.sql)
    }
}

impl Gather for RemoteScan {
    fn rows(&self, _: PartRef) -> GatheredRows {
        let query = self.query.clone();
        let shard = Arc::clone(&self.shard);
        let rows = async move {
            let answer = ask(&query.runtime, &query.question, shard, query.stop).await;
            answer.map(|answer| answer.rows)
        };
        stream::once(rows).try_flatten().map_err(failed).boxed()
    }
}

fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

fn failed(error: Error) -> GatherError {
    GatherError {
        kind: error.kind(),
        message: chain(&error),
    }
}
