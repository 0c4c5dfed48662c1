//! One query for several tags that read the same table or view.
//!
//! Tags without `GROUP BY` share a scan of their columns. Per-person aggregates share one
//! aggregation, in which each tag's `WHERE` becomes the `FILTER` of its aggregates. The logical
//! optimizer sees only the scan: over hundreds of aggregates it would take longer than the query.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use datafusion::common::{DFSchema, DataFusionError, Result, ScalarValue, internal_err};
use datafusion::execution::SessionState;
use datafusion::functions_aggregate::bool_and_or::bool_or_udaf;
use datafusion::logical_expr::expr::AggregateFunction;
use datafusion::logical_expr::utils::{conjunction, disjunction, split_conjunction_owned};
use datafusion::logical_expr::var_provider::VarType;
use datafusion::logical_expr::{
    Aggregate, Expr, LogicalPlan, LogicalPlanBuilder, Sort, ident, lit,
};
use datafusion::optimizer::simplify_expressions::ExprSimplifier;
use datafusion::physical_plan::ExecutionPlan;
use tagma_core::AsOf;

use super::job::TagSpec;
use super::row_steps::{RowSteps, TagColumns, simplified, simplifier};
use super::shape::{LogicalStep, TagShape};
use crate::analyse::{VALUE, check_type, check_written};
use crate::arrow_types::ONEID;
use crate::guard::{Today, read_query_on};
use crate::lowering::{Consumer, physical_plan, with_blocks};
use crate::planning::written_plan_in;
use crate::session::{AS_OF, Stop};

/// With up to this many different conditions, the scan skips the rows that match none of them.
const PUSHED_ALTERNATIVES_MAX: usize = 8;

/// The shared query, whose rows are ordered by OneID, and each tag's steps over its batches.
pub(super) struct SharedPlan {
    pub(super) rows: Arc<dyn ExecutionPlan>,
    pub(super) tags: Vec<RowSteps>,
}

/// A shared query before physical planning.
struct SharedQuery {
    plan: LogicalPlan,
    tags: Vec<TagColumns>,
}

/// Plans tags that have the same [`super::ScanKey`]. Needs a deep stack.
pub(super) async fn shared_plan(
    state: &SessionState,
    specs: &[TagSpec],
    stop: &Stop,
) -> Result<SharedPlan> {
    let mut shapes = Vec::with_capacity(specs.len());
    for spec in specs {
        shapes.push(analyzed_shape(state, spec).await?);
    }
    let query = shared_query(state, &mut shapes)?;
    let plan = with_blocks(query.plan, state, stop, Consumer::default())?;
    let rows = physical_plan(&plan, state).await?;
    let mut tags = Vec::with_capacity(specs.len());
    for ((spec, shape), own) in specs.iter().zip(shapes).zip(query.tags) {
        let steps = RowSteps::new(state, &rows.schema(), own, shape.steps)?;
        let value = steps.output().field_with_name(VALUE)?;
        check_type(spec.kind, value.data_type()).map_err(external)?;
        tags.push(steps);
    }
    Ok(SharedPlan { rows, tags })
}

async fn analyzed_shape(state: &SessionState, spec: &TagSpec) -> Result<TagShape> {
    let variables = state
        .execution_props()
        .get_var_provider(VarType::UserDefined);
    let now = variables.map(|own| own.get_value(vec![AS_OF.to_owned()]));
    let Some(Ok(ScalarValue::TimestampMicrosecond(Some(now), _))) = now else {
        return internal_err!("the session has no `as_of`");
    };
    let today = Today::at(AsOf(now), spec.zone);
    let query = read_query_on(&spec.sql, today).map_err(external)?;
    let written = written_plan_in(state, query).await?;
    check_written(&written).map_err(external)?;
    let analyzer = state.analyzer();
    let analyzed = analyzer.execute_and_check(written, state.config_options(), |_, _| {})?;
    match TagShape::of(&analyzed) {
        Some(shape) => Ok(shape),
        None => internal_err!("tag `{}` cannot share a scan", spec.name),
    }
}

fn external(error: impl std::error::Error + Send + Sync + 'static) -> DataFusionError {
    DataFusionError::External(Box::new(error))
}

fn shared_query(state: &SessionState, shapes: &mut [TagShape]) -> Result<SharedQuery> {
    let Some(first) = shapes.first() else {
        return internal_err!("a shared scan needs a tag");
    };
    let mut source = first.source.clone();
    let is_grouped = first.grouping.is_some();
    for shape in shapes.iter() {
        if shape.grouping.is_some() != is_grouped {
            return internal_err!("the tags of a shared scan must have the same scan key");
        }
        source.add_columns(&shape.source)?;
    }
    let scan = source.into_plan()?;
    let schema = DFSchema::try_from(Arc::clone(scan.schema().inner()))?;
    let mut rows = RowExpressions {
        simplifier: simplifier(state, Arc::new(schema.clone())),
        schema,
        known: HashMap::new(),
    };
    for shape in shapes.iter_mut() {
        shape.conditions = rows.conjuncts(std::mem::take(&mut shape.conditions))?;
    }
    let predicate = take_scan_predicate(shapes);
    if !is_grouped {
        return shared_columns(state, scan, predicate, shapes);
    }
    shared_aggregation(state, scan, predicate, shapes, &mut rows)
}

/// Simplifies expressions over the table's rows, each distinct one once.
struct RowExpressions {
    simplifier: ExprSimplifier,
    schema: DFSchema,
    known: HashMap<Expr, Expr>,
}

impl RowExpressions {
    fn simplified(&mut self, expr: Expr) -> Result<Expr> {
        if let Some(known) = self.known.get(&expr) {
            return Ok(known.clone());
        }
        let simple = simplified(&self.simplifier, &self.schema, expr.clone())?;
        self.known.insert(expr, simple.clone());
        Ok(simple)
    }

    fn conjuncts(&mut self, conditions: Vec<Expr>) -> Result<Vec<Expr>> {
        let mut conjuncts = Vec::new();
        for conjunct in conditions.into_iter().flat_map(split_conjunction_owned) {
            conjuncts.extend(split_conjunction_owned(self.simplified(conjunct)?));
        }
        Ok(conjuncts)
    }
}

/// A condition that holds for every row that some tag reads. Conjuncts that all tags have move
/// from the tags into it.
fn take_scan_predicate(shapes: &mut [TagShape]) -> Option<Expr> {
    let mut common = shapes.first()?.conditions.clone();
    common.retain(|conjunct| shapes.iter().all(|tag| tag.conditions.contains(conjunct)));
    let mut alternatives = Vec::new();
    for shape in shapes {
        shape.conditions.retain(|own| !common.contains(own));
        if alternatives.len() <= PUSHED_ALTERNATIVES_MAX {
            let own = conjunction(shape.conditions.clone());
            if !alternatives.contains(&own) {
                alternatives.push(own);
            }
        }
    }
    let alternatives: Option<Vec<Expr>> = alternatives.into_iter().collect();
    let alternatives = alternatives.filter(|all| all.len() <= PUSHED_ALTERNATIVES_MAX);
    common.extend(alternatives.and_then(disjunction));
    conjunction(common)
}

/// The names of the columns that `exprs` read, and `oneid`.
fn column_names<'a>(exprs: impl IntoIterator<Item = &'a Expr>) -> BTreeSet<String> {
    let columns = exprs.into_iter().flat_map(|expr| expr.column_refs());
    let names = columns.map(|column| column.name.clone());
    names.chain([ONEID.to_owned()]).collect()
}

fn scan_of(
    scan: LogicalPlan,
    predicate: Option<Expr>,
    columns: &BTreeSet<String>,
) -> Result<LogicalPlanBuilder> {
    let mut plan = LogicalPlanBuilder::from(scan);
    if let Some(predicate) = predicate {
        plan = plan.filter(predicate)?;
    }
    plan.project(columns.iter().map(ident))
}

fn shared_columns(
    state: &SessionState,
    scan: LogicalPlan,
    predicate: Option<Expr>,
    shapes: &mut [TagShape],
) -> Result<SharedQuery> {
    let mut reads = Vec::with_capacity(shapes.len());
    for shape in shapes {
        let Some(LogicalStep::Project(columns)) = shape.steps.first() else {
            return internal_err!("a tag without GROUP BY must start with a projection");
        };
        let exprs = columns.iter().map(|(_, expr)| expr);
        reads.push(column_names(exprs.chain(&shape.conditions)));
        if let Some(condition) = conjunction(std::mem::take(&mut shape.conditions)) {
            shape.steps.insert(0, LogicalStep::Filter(condition));
        }
    }
    let all: BTreeSet<String> = reads.iter().flatten().cloned().collect();
    let ordered = scan_of(scan, predicate, &all)?.sort([ident(ONEID).sort(true, false)])?;
    let columns = reads.iter().map(|own| {
        let columns = all.iter().zip(0..).filter(|(name, _)| own.contains(*name));
        TagColumns {
            columns: columns.map(|(name, at)| (name.clone(), at)).collect(),
            presence: None,
        }
    });
    Ok(SharedQuery {
        plan: state.optimize(&ordered.build()?)?,
        tags: columns.collect(),
    })
}

/// The distinct aggregates of a shared aggregation. Its columns start with `oneid`.
#[derive(Default)]
struct AggregateColumns {
    calls: Vec<AggregateFunction>,
    columns: HashMap<AggregateFunction, usize>,
}

impl AggregateColumns {
    /// The column of `call` over the rows that match all `conditions`.
    fn column(&mut self, mut call: AggregateFunction, conditions: Vec<Expr>) -> usize {
        call.params.filter = conjunction(conditions).map(Box::new);
        *self.columns.entry(call).or_insert_with_key(|call| {
            self.calls.push(call.clone());
            self.calls.len()
        })
    }

    /// The arguments and filters of the aggregates.
    fn expressions(&self) -> impl Iterator<Item = &Expr> {
        let params = self.calls.iter().map(|call| &call.params);
        params.flat_map(|own| own.args.iter().chain(own.filter.as_deref()))
    }
}

/// The scan of grouped tags, and their aggregation.
fn shared_aggregation(
    state: &SessionState,
    scan: LogicalPlan,
    predicate: Option<Expr>,
    shapes: &mut [TagShape],
    rows: &mut RowExpressions,
) -> Result<SharedQuery> {
    let mut shared = AggregateColumns::default();
    let mut tags = Vec::with_capacity(shapes.len());
    let any_row = AggregateFunction::new_udf(
        bool_or_udaf(),
        vec![lit(true)],
        false,
        None,
        Vec::new(),
        None,
    );
    for shape in shapes {
        let mut columns = vec![(ONEID.to_owned(), 0)];
        let Some(grouping) = shape.grouping.take() else {
            return internal_err!("the tags of a shared aggregation must have GROUP BY");
        };
        for (name, mut call) in grouping.0 {
            let args = std::mem::take(&mut call.params.args).into_iter();
            call.params.args = args
                .map(|arg| rows.simplified(arg))
                .collect::<Result<_>>()?;
            let own = Vec::from_iter(call.params.filter.take().map(|filter| *filter));
            let conditions = [shape.conditions.clone(), rows.conjuncts(own)?].concat();
            columns.push((name, shared.column(call, conditions)));
        }
        // A person without a matching row has no result row, which differs from a count of 0.
        let conditions = Some(shape.conditions.clone()).filter(|all| !all.is_empty());
        let presence = conditions.map(|conditions| shared.column(any_row.clone(), conditions));
        tags.push(TagColumns { columns, presence });
    }
    let read = column_names(shared.expressions());
    let rows = state.optimize(&scan_of(scan, predicate, &read)?.build()?)?;
    let calls = shared.calls.into_iter().zip(1_usize..);
    let named = calls.map(|(call, at)| Expr::AggregateFunction(call).alias(format!("_{at}")));
    let aggregate = Aggregate::try_new(Arc::new(rows), vec![ident(ONEID)], named.collect())?;
    let plan = LogicalPlan::Sort(Sort {
        expr: vec![ident(ONEID).sort(true, false)],
        input: Arc::new(LogicalPlan::Aggregate(aggregate)),
        fetch: None,
    });
    Ok(SharedQuery { plan, tags })
}
