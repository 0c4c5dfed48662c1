//! `PreparedTag`: the plan of a tag's SQL, made once and then run over the rows of a few people.
//!
//! Its scans are replaced by leaves that return the batches of the current execution. They promise
//! the same order as the real scans, so ties are broken as in a run over all people.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use arrow::array::{RecordBatch, RecordBatchOptions};
use arrow::datatypes::SchemaRef;
use async_trait::async_trait;
use datafusion::catalog::{Session, TableProvider};
use datafusion::common::{Result, TableReference, internal_datafusion_err};
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::logical_expr::{Expr, TableType};
use datafusion::physical_plan::execution_plan::reset_plan_states;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{
    DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties, execute_stream,
};
use datafusion::prelude::SessionContext;
use futures::{TryStreamExt, stream};
use tagma_core::schema::TableSchema;
use tagma_core::{OneId, Ordinal, Value};

use super::deadline::Deadline;
use super::error::Error;
use super::job::TagSpec;
use super::plan::{physical, unplanned};
use super::rows::Rows;
use crate::analyse::{Reach, check_written, describe};
use crate::guard::{Today, read_query_on};
use crate::planning::written_plan;
use crate::runtime::on_deep_stack;
use crate::session::{SessionSpec, ShardAt, SqlRuntime, Stop, build_session};
use crate::tables::{PEOPLE, people_batch, scan_context};

/// The names of some columns, by the name of their table.
pub type TableColumns = BTreeMap<String, BTreeSet<String>>;

/// Rows as SQL sees them, by the name of their table.
pub type TableRows = BTreeMap<String, Vec<RecordBatch>>;

/// The plan of one tag, for one `now()` and one schema of each table.
#[derive(Debug)]
pub struct PreparedTag {
    spec: TagSpec,
    tables: Vec<Arc<TableSchema>>,
    plan: Arc<dyn ExecutionPlan>,
    stop: Stop,
    leaves: Arc<Leaves>,
    columns: TableColumns,
}

/// What the leaves of a plan share.
#[derive(Debug, Default)]
struct Leaves {
    /// Filled during planning.
    columns: Mutex<TableColumns>,
    /// Those of the execution in progress.
    rows: Mutex<TableRows>,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl PreparedTag {
    /// Plans shard-local SQL. Only the schemas of `shard` and its `as_of` matter. Stack as for
    /// [`super::run_tag`].
    ///
    /// # Errors
    /// Those of [`super::run_tag`] about the SQL.
    #[tagma_macros::boxed]
    pub async fn new(runtime: &SqlRuntime, spec: &TagSpec, shard: &ShardAt) -> Result<Self, Error> {
        let (deadline, stop) = (Deadline::new(spec, runtime), Stop::reusable());
        let _planning = stop.during(deadline.stop());
        let session = shard.session(spec.zone);
        let planning = Self::plan(runtime.clone(), spec.clone(), session, stop.clone());
        let planned = deadline.within(on_deep_stack(planning)).await?;
        planned.map_err(|_| Error::Planner {
            tag: spec.name.clone(),
        })?
    }

    async fn plan(
        runtime: SqlRuntime,
        spec: TagSpec,
        session: SessionSpec,
        stop: Stop,
    ) -> Result<Self, Error> {
        let today = Today::at(session.as_of, session.zone);
        let query = read_query_on(&spec.sql, today).map_err(|source| Error::Refused {
            tag: spec.name.clone(),
            source,
        })?;
        let unfit = |source| Error::Unfit {
            tag: spec.name.clone(),
            source,
        };
        let leaves = Arc::new(Leaves::default());
        let context = reusable_session(&runtime, &session, &stop, &leaves);
        let context = context.map_err(|error| unplanned(&spec, &error))?;
        let written = written_plan(&context, query).await;
        let written = written.map_err(|error| unplanned(&spec, &error))?;
        check_written(&written).map_err(unfit)?;
        let planned = physical(&context, written, &stop).await;
        let (optimised, plan) = planned.map_err(|error| unplanned(&spec, &error))?;
        describe(&optimised, spec.kind, Reach::Person).map_err(unfit)?;
        let columns = std::mem::take(&mut *locked(&leaves.columns));
        Ok(Self {
            tables: session.tables.into_iter().map(|at| at.schema).collect(),
            spec,
            plan,
            stop,
            leaves,
            columns,
        })
    }

    /// The tables as they were when it was planned.
    pub fn tables(&self) -> &[Arc<TableSchema>] {
        &self.tables
    }

    /// The columns that it reads, also of `people`.
    pub fn columns(&self) -> &TableColumns {
        &self.columns
    }

    /// The values of those of `people` who have one, ascending. They must be alive in `shard`,
    /// whose tables are not read. `rows` must have all their rows and no other person's, and whole
    /// reference tables.
    ///
    /// # Errors
    /// Those of [`super::run_tag`] about values.
    #[tagma_macros::boxed]
    pub async fn values(
        &mut self,
        runtime: &SqlRuntime,
        shard: &ShardAt,
        people: &[Ordinal],
        mut rows: TableRows,
    ) -> Result<Vec<(Ordinal, Value)>, Error> {
        let spec = &self.spec;
        if let Some(tags) = self.columns.get(PEOPLE) {
            let columns = people_batch(shard.shard, &*shard.people, people, spec.zone, tags)?;
            let batch = RecordBatch::try_from_iter(columns);
            let batch = batch.map_err(|error| Error::running(&spec.name, error.into()))?;
            rows.insert(PEOPLE.to_owned(), vec![batch]);
        }
        *locked(&self.leaves.rows) = rows;
        let values = self.execute(runtime, shard).await;
        locked(&self.leaves.rows).clear();
        values
    }

    async fn execute(
        &self,
        runtime: &SqlRuntime,
        shard: &ShardAt,
    ) -> Result<Vec<(Ordinal, Value)>, Error> {
        let deadline = Deadline::new(&self.spec, runtime);
        let _execution = self.stop.during(deadline.stop());
        let failed = |source| Error::running(&self.spec.name, source);
        let plan = reset_plan_states(Arc::clone(&self.plan)).map_err(failed)?;
        let mut stream = execute_stream(plan, Arc::new(scan_context(runtime))).map_err(failed)?;
        let (mut rows, mut values) = (Rows::new(&self.spec, shard, None), Vec::new());
        let mut sink = |person: OneId, value: Value| {
            values.push((person.ordinal(), value));
            Ok(())
        };
        while let Some(batch) = deadline.within(stream.try_next()).await?.map_err(failed)? {
            rows.take(&batch, &mut sink)?;
        }
        rows.finish(&mut sink)?;
        Ok(values)
    }
}

/// A session whose tables read from `leaves`.
fn reusable_session(
    runtime: &SqlRuntime,
    session: &SessionSpec,
    stop: &Stop,
    leaves: &Arc<Leaves>,
) -> Result<SessionContext> {
    let context = build_session(runtime, session, stop)?;
    let tables = session.tables.iter().map(|at| at.schema.name.as_str());
    for name in tables.chain([PEOPLE]) {
        let reference = || TableReference::bare(name);
        if let Some(table) = context.deregister_table(reference())? {
            let (name, leaves) = (name.to_owned(), Arc::clone(leaves));
            let supplied = SuppliedTable {
                name,
                table,
                leaves,
            };
            context.register_table(reference(), Arc::new(supplied))?;
        }
    }
    // A dynamic filter would keep what it has learned from earlier rows.
    let state = context.state_ref();
    let mut state = state.write();
    let optimizer = &mut state.config_mut().options_mut().optimizer;
    optimizer.enable_dynamic_filter_pushdown = false;
    optimizer.enable_join_dynamic_filter_pushdown = false;
    optimizer.enable_topk_dynamic_filter_pushdown = false;
    optimizer.enable_aggregate_dynamic_filter_pushdown = false;
    drop(state);
    Ok(context)
}

/// A table with the columns and the order of `table`, whose rows are supplied for each execution.
#[derive(Debug)]
struct SuppliedTable {
    name: String,
    table: Arc<dyn TableProvider>,
    leaves: Arc<Leaves>,
}

#[async_trait]
impl TableProvider for SuppliedTable {
    fn schema(&self) -> SchemaRef {
        self.table.schema()
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    async fn scan(
        &self,
        state: &dyn Session,
        projection: Option<&Vec<usize>>,
        _filters: &[Expr],
        _limit: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let scan = self.table.scan(state, projection, &[], None).await?;
        let schema = scan.schema();
        let names = schema.fields().iter().map(|field| field.name().clone());
        let mut columns = locked(&self.leaves.columns);
        columns.entry(self.name.clone()).or_default().extend(names);
        Ok(Arc::new(SuppliedRowsExec {
            table: self.name.clone(),
            leaves: Arc::clone(&self.leaves),
            properties: Arc::clone(scan.properties()),
        }))
    }
}

#[derive(Debug)]
struct SuppliedRowsExec {
    table: String,
    leaves: Arc<Leaves>,
    properties: Arc<PlanProperties>,
}

impl DisplayAs for SuppliedRowsExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SuppliedRowsExec: table={}", self.table)
    }
}

impl ExecutionPlan for SuppliedRowsExec {
    crate::plan_methods::leaf_methods!("SuppliedRowsExec");

    fn execute(&self, _partition: usize, _: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let missing = |name: &str| internal_datafusion_err!("`{name}` was not supplied");
        let (schema, rows) = (self.schema(), locked(&self.leaves.rows));
        let batches = rows.get(&self.table).ok_or_else(|| missing(&self.table))?;
        let projected = |batch: &RecordBatch| -> Result<RecordBatch> {
            let names = schema.fields().iter().map(|field| field.name());
            let column = |name: &String| {
                let found = batch.column_by_name(name).cloned();
                found.ok_or_else(|| missing(name))
            };
            let columns = names.map(column).collect::<Result<_>>()?;
            let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
            let batch = RecordBatch::try_new_with_options(Arc::clone(&schema), columns, &options);
            Ok(batch?)
        };
        let batches = stream::iter(Vec::from_iter(batches.iter().map(projected)));
        Ok(Box::pin(RecordBatchStreamAdapter::new(schema, batches)))
    }
}
