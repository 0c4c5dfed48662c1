//! A table, stored or derived, as a function from a window of the stored inputs to its rows.

use std::collections::HashMap;
use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::common::{Column, DataFusionError, Result, ScalarValue, internal_datafusion_err};
use datafusion::execution::TaskContext;
use datafusion::logical_expr::Expr;
use futures::FutureExt;
use futures::future::BoxFuture;
use tagma_core::schema::{ColumnType, Derivation, Name, TableSchema};
use tagma_core::segment::LinePlan;
use tagma_core::time::Zone;

use super::elements::Elements;
use super::facts::FactJoin;
use super::join::OrderJoin;
use super::plan_reader::{PlanReader, PlanReaders};
use super::window::{Window, Windows};
use crate::arrow_types::{ONEID, UTC};
use crate::run::Bounds;
use crate::runtime::SqlRuntime;
use crate::tables::TableAt;

pub(super) enum Operator {
    /// The position of the input in a [`Window`].
    Stored(usize),
    Elements(Box<Operator>, Elements),
    Lines(Box<OrderJoin>),
    Facts(Box<FactJoin>),
}

/// What is needed from a table.
pub(super) struct TableRequest {
    /// Stored columns besides `oneid`. Names may repeat.
    pub(super) names: Vec<String>,
    /// Rows whose declared time is outside these may be skipped.
    pub(super) times: Option<Bounds>,
    /// Rows of a stored table for which one of these is not true may be skipped, also if they get
    /// facts. A condition on a column that the stored table lacks skips nothing.
    pub(super) filters: Vec<Expr>,
}

/// Opens operators, and collects the inputs that they read.
pub(super) struct OperatorBuilder {
    context: Arc<TaskContext>,
    tables: Vec<TableAt>,
    /// Of times without an offset.
    pub(super) zone: Zone,
    pub(super) windows: Windows,
}

impl OperatorBuilder {
    /// For the table `at`, stored or derived.
    pub(super) fn new(context: &TaskContext, at: &TableAt, windows: Windows) -> Self {
        // Reference tables are loaded once the scan is polled, which outlives `context`.
        let context = TaskContext::new(
            None,
            String::new(),
            context.session_config().clone(),
            HashMap::new(),
            HashMap::new(),
            HashMap::new(),
            HashMap::new(),
            context.runtime_env(),
        );
        Self {
            context: Arc::new(context),
            tables: at.stored_tables().to_vec(),
            zone: at.zone,
            windows,
        }
    }

    /// It takes `&mut self` because the streams of `windows` are not `Sync`.
    pub(super) async fn reader(&mut self, plan: &LinePlan) -> Result<Box<dyn PlanReader>> {
        let runtime = self.context.session_config().get_extension::<SqlRuntime>();
        let runtime = runtime.ok_or_else(|| internal_datafusion_err!("a scan has no runtime"))?;
        let open = runtime.extension::<PlanReaders>().open;
        open(&self.context, plan, &self.tables).await
    }

    pub(super) fn open<'a>(
        &'a mut self,
        table: &'a TableSchema,
        mut request: TableRequest,
    ) -> BoxFuture<'a, Result<Operator>> {
        request.names.push(ONEID.to_owned());
        request.names.sort_unstable();
        request.names.dedup();
        self.open_distinct(table, request).boxed()
    }

    async fn open_distinct(
        &mut self,
        table: &TableSchema,
        request: TableRequest,
    ) -> Result<Operator> {
        match table.derivation.as_deref() {
            None => self.stored(table, request),
            Some(Derivation::Elements { parent, array }) => {
                let elements = Elements::new(table, parent, array, &request.names, self.zone);
                let request = TableRequest {
                    names: elements.parent_columns(),
                    times: request.times.filter(|_| table.time == parent.time),
                    filters: Vec::new(),
                };
                let parent = self.open(parent, request).await?;
                Ok(Operator::Elements(Box::new(parent), elements))
            }
            Some(Derivation::Lines(join)) => {
                let join = OrderJoin::open(self, table, join, request).await?;
                Ok(Operator::Lines(Box::new(join)))
            }
            Some(Derivation::Facts { rows, facts }) => {
                let join = FactJoin::open(self, table, rows, facts, request).await?;
                Ok(Operator::Facts(Box::new(join)))
            }
            Some(Derivation::Unowned { .. }) => Err(misfit(table, "cannot be an input")),
        }
    }

    fn stored(&mut self, table: &TableSchema, mut request: TableRequest) -> Result<Operator> {
        let found = self.tables.iter().find(|at| at.schema.name == table.name);
        let at = TableAt {
            schema: Arc::new(table.clone()),
            ..found
                .ok_or_else(|| misfit(table, "was not provided"))?
                .clone()
        };
        if let Some((time, bounds)) = table.time.as_ref().zip(request.times) {
            request.filters.push(time_filter(table, time, bounds));
        }
        let input = self
            .windows
            .add(&self.context, at, &request.names, request.filters);
        Ok(Operator::Stored(input?))
    }
}

impl Operator {
    /// The table's rows in `window`, with at least the requested columns. No batch is empty, and
    /// each ascends by `oneid`.
    pub(super) fn rows(&self, window: &Window) -> Result<Vec<RecordBatch>> {
        match self {
            Self::Stored(input) => Ok(window.inputs[*input].clone()),
            Self::Elements(parent, elements) => {
                let mut batches = Vec::new();
                for rows in parent.rows(window)? {
                    let found = elements.of(&rows, &|_| true)?;
                    batches.extend(found.map(|found| found.batch));
                }
                Ok(batches)
            }
            Self::Lines(join) => join.rows(window),
            Self::Facts(join) => join.rows(window),
        }
    }
}

/// Selects the rows whose date or timestamp column `time` is within `bounds`.
pub(crate) fn time_filter(table: &TableSchema, time: &Name, bounds: Bounds) -> Expr {
    let column_type = table.column(time.as_str()).map(|own| own.column_type);
    let constant = |value: i64| {
        let value = if column_type == Some(ColumnType::Date) {
            ScalarValue::Date32(Some(value.clamp(i32::MIN.into(), i32::MAX.into()) as i32))
        } else {
            ScalarValue::TimestampMicrosecond(Some(value), Some(UTC.into()))
        };
        Expr::Literal(value, None)
    };
    let column = || Expr::Column(Column::new_unqualified(time.as_str()));
    let from = column().gt_eq(constant(bounds.min));
    from.and(column().lt_eq(constant(bounds.max)))
}

/// The error for a derivation that does not fit its tables.
pub(super) fn misfit(table: &TableSchema, problem: &str) -> DataFusionError {
    DataFusionError::Internal(format!("table `{}` {problem}", table.name))
}
