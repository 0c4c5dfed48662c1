//! The part of a shared scan that belongs to one tag: the steps after its scan or grouping.
//!
//! They run outside DataFusion's plan, whose planning time is quadratic in the number of columns.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, BooleanArray, RecordBatch};
use arrow::compute::filter_record_batch;
use arrow::datatypes::{DataType, Field, Schema, SchemaRef, TimeUnit};
use datafusion::common::tree_node::TreeNode;
use datafusion::common::{DFSchema, DFSchemaRef, Result, internal_err, plan_err};
use datafusion::execution::SessionState;
use datafusion::logical_expr::Expr;
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::optimizer::simplify_expressions::{ExprSimplifier, SimplifyContext};
use datafusion::physical_expr::{PhysicalExpr, create_physical_expr};

use super::shape::LogicalStep;
use crate::session::{safe_to_simplify, with_column_casts};

/// What a tag reads of a shared scan.
pub(super) struct TagColumns {
    /// The positions of its columns in the shared batch, by the names that its steps use.
    pub(super) columns: Vec<(String, usize)>,
    /// As in [`RowSteps`].
    pub(super) presence: Option<usize>,
}

/// Turns batches of a shared scan into the `oneid` and `value` of one tag.
pub(super) struct RowSteps {
    /// The columns of the shared batch that the tag reads.
    columns: Vec<usize>,
    input: SchemaRef,
    /// A column that is NULL for the groups that have no row that matches the tag's `WHERE`.
    presence: Option<usize>,
    steps: Vec<Step>,
    output: SchemaRef,
}

enum Step {
    Filter(Arc<dyn PhysicalExpr>),
    Project(Vec<Arc<dyn PhysicalExpr>>, SchemaRef),
}

impl RowSteps {
    /// Compiles `steps` over the tag's columns of batches with the schema `shared`.
    pub(super) fn new(
        state: &SessionState,
        shared: &Schema,
        own: TagColumns,
        steps: Vec<LogicalStep>,
    ) -> Result<Self> {
        let TagColumns { columns, presence } = own;
        let field = |(name, column): &(String, usize)| {
            Field::new(name, shared.field(*column).data_type().clone(), true)
        };
        let input = Arc::new(Schema::new(columns.iter().map(field).collect::<Vec<_>>()));
        let mut output = Arc::clone(&input);
        let mut compiled = Vec::with_capacity(steps.len());
        for step in steps {
            let step = compile(state, step, &output)?;
            if let Step::Project(_, schema) = &step {
                output = Arc::clone(schema);
            }
            compiled.push(step);
        }
        Ok(Self {
            columns: columns.into_iter().map(|(_, column)| column).collect(),
            input,
            presence,
            steps: compiled,
            output,
        })
    }

    /// The columns of the result.
    pub(super) fn output(&self) -> &Schema {
        &self.output
    }

    /// The tag's rows; `None`: the batch has none.
    pub(super) fn evaluate(&self, shared: &RecordBatch) -> Result<Option<RecordBatch>> {
        let present = self.presence.and_then(|at| shared.column(at).nulls());
        if present.is_some_and(|present| present.null_count() == present.len()) {
            return Ok(None);
        }
        let columns = self.columns.iter().map(|at| Arc::clone(shared.column(*at)));
        let mut batch = RecordBatch::try_new(Arc::clone(&self.input), columns.collect())?;
        if let Some(present) = present {
            let mask = BooleanArray::new(present.inner().clone(), None);
            batch = filter_record_batch(&batch, &mask)?;
        }
        for step in &self.steps {
            // Some functions fail on constant arguments, even without rows.
            if batch.num_rows() == 0 {
                return Ok(None);
            }
            batch = step.evaluate(&batch)?;
        }
        Ok(Some(batch))
    }
}

impl Step {
    fn evaluate(&self, batch: &RecordBatch) -> Result<RecordBatch> {
        let column = |expr: &Arc<dyn PhysicalExpr>| -> Result<ArrayRef> {
            expr.evaluate(batch)?.into_array(batch.num_rows())
        };
        match self {
            Self::Filter(condition) => match column(condition)?.as_boolean_opt() {
                Some(mask) => Ok(filter_record_batch(batch, mask)?),
                None => internal_err!("a condition is not boolean"),
            },
            Self::Project(exprs, schema) => {
                let columns = exprs.iter().map(column).collect::<Result<_>>()?;
                Ok(RecordBatch::try_new(Arc::clone(schema), columns)?)
            }
        }
    }
}

fn compile(state: &SessionState, step: LogicalStep, input: &SchemaRef) -> Result<Step> {
    let schema = Arc::new(DFSchema::try_from(Arc::clone(input))?);
    let simplifier = simplifier(state, Arc::clone(&schema));
    let physical = |expr: Expr| -> Result<Arc<dyn PhysicalExpr>> {
        let expr = simplified(&simplifier, &schema, expr)?;
        with_column_casts(physical_expr(state, &expr, &schema)?)
    };
    match step {
        LogicalStep::Filter(condition) => physical(condition).map(Step::Filter),
        LogicalStep::Project(columns) => {
            let mut exprs = Vec::new();
            let mut fields = Vec::new();
            for (name, expr) in columns {
                let expr = physical(expr)?;
                fields.push(Field::new(name, expr.data_type(input)?, true));
                exprs.push(expr);
            }
            Ok(Step::Project(exprs, Arc::new(Schema::new(fields))))
        }
    }
}

/// Compiles an expression that is already simplified.
fn physical_expr(
    state: &SessionState,
    expr: &Expr,
    schema: &DFSchema,
) -> Result<Arc<dyn PhysicalExpr>> {
    let context = PhysicalPlanningContext::default();
    create_physical_expr(expr, schema, state.execution_props(), &context)
}

/// The simplifier that the optimizer would use for expressions over `schema`.
pub(super) fn simplifier(state: &SessionState, schema: DFSchemaRef) -> ExprSimplifier {
    let context = SimplifyContext::builder()
        .with_schema(schema)
        .with_config_options(Arc::clone(state.config_options()))
        .with_query_execution_start_time(state.execution_props().query_execution_start_time);
    ExprSimplifier::new(context.build())
}

/// Simplifies a coerced expression, and rejects what the analysis of a single tag rejects.
pub(super) fn simplified(
    simplifier: &ExprSimplifier,
    schema: &DFSchema,
    expr: Expr,
) -> Result<Expr> {
    if matches!(expr, Expr::Column(_) | Expr::Literal(..)) {
        return Ok(expr);
    }
    let expr = simplifier.simplify(safe_to_simplify(expr, schema)?.data)?;
    let is_nanoseconds = |to: &DataType| matches!(to, DataType::Timestamp(TimeUnit::Nanosecond, _));
    let mixes_times = expr.exists(|part| {
        Ok(matches!(part, Expr::Cast(cast) if is_nanoseconds(cast.field.data_type())))
    })?;
    if mixes_times {
        return plan_err!("an expression mixes dates and timestamps");
    }
    Ok(expr)
}
