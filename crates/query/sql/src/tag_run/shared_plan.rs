//! One query for several tags that read the same table or view.
//!
//! Tags without `GROUP BY` share a scan of their columns. Per-person aggregates share one
//! aggregation, in which each tag's `WHERE` becomes the `FILTER` of its aggregates. The logical
//! optimizer sees only the scan: over hundreds of aggregates it would take longer than the query.
//! If a tag groups by `oneid` and a key, DataFusion plans only the scan, for a [`SubgroupScan`].

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use datafusion::common::{DFSchema, DataFusionError, Result, internal_err};
use datafusion::execution::SessionState;
use datafusion::functions_aggregate::bool_and_or::bool_or_udaf;
use datafusion::logical_expr::expr::AggregateFunction;
use datafusion::logical_expr::utils::{conjunction, disjunction, split_conjunction_owned};
use datafusion::logical_expr::{
    Aggregate, Expr, LogicalPlan, LogicalPlanBuilder, Sort, ident, lit,
};
use datafusion::optimizer::simplify_expressions::ExprSimplifier;
use datafusion::physical_plan::ExecutionPlan;

use super::job::TagSpec;
use super::row_steps::{
    RowSteps, TagColumns, physical_call, physical_expr, simplified, simplifier,
};
use super::shape::{LogicalStep, TagShape};
use super::source::RowSource;
use crate::analyse::{VALUE, check_type, check_written};
use crate::arrow_types::ONEID;
use crate::dense::{Call, KeyColumn, SubgroupScan};
use crate::guard::read_query;
use crate::session::written_plan_in;

/// With up to this many different conditions, the scan skips the rows that match none of them.
const PUSHED_ALTERNATIVES_MAX: usize = 8;

/// The shared query, whose rows are ordered by OneID, and each tag's steps over its batches.
pub(super) struct SharedPlan {
    pub(super) rows: SharedRows,
    pub(super) tags: Vec<RowSteps>,
}

/// What computes the batches of a shared query.
pub(super) enum SharedRows {
    Query(Arc<dyn ExecutionPlan>),
    Subgroups(SubgroupScan),
}

/// A shared query before physical planning.
struct SharedQuery {
    plan: LogicalPlan,
    /// The aggregations of `plan` by person and then by each key. Empty if `plan` is complete.
    groupings: Vec<AggregateColumns>,
    tags: Vec<TagColumns>,
}

/// Plans tags that have the same [`super::ScanKey`]. Needs a deep stack.
pub(super) async fn shared_plan(state: &SessionState, specs: &[TagSpec]) -> Result<SharedPlan> {
    let mut shapes = Vec::with_capacity(specs.len());
    for spec in specs {
        shapes.push(analyzed_shape(state, spec).await?);
    }
    let query = shared_query(state, &mut shapes)?;
    let mut planning = Cow::Borrowed(state);
    // DataFusion would build on a small branch, such as refunds. That branch would lose its order,
    // and the rows of all branches would have to be sorted.
    if shapes.iter().any(|shape| shape.source.joins_only_lookups()) {
        let options = planning.to_mut().config_mut().options_mut();
        options.optimizer.join_reordering = false;
    }
    let planning: &SessionState = &planning;
    let planner = state.query_planner();
    let plan = planner.create_physical_plan(&query.plan, planning).await?;
    let (schemas, rows) = if query.groupings.is_empty() {
        (vec![plan.schema()], SharedRows::Query(plan))
    } else {
        let scan = subgroup_scan(state, plan, query.groupings)?;
        (scan.schemas(), SharedRows::Subgroups(scan))
    };
    let mut tags = Vec::with_capacity(specs.len());
    for ((spec, shape), own) in specs.iter().zip(shapes).zip(query.tags) {
        let steps = RowSteps::new(state, &schemas, own, shape.steps)?;
        let value = steps.output().field_with_name(VALUE)?;
        check_type(spec.kind, value.data_type()).map_err(external)?;
        tags.push(steps);
    }
    Ok(SharedPlan { rows, tags })
}

fn subgroup_scan(
    state: &SessionState,
    input: Arc<dyn ExecutionPlan>,
    groupings: Vec<AggregateColumns>,
) -> Result<SubgroupScan> {
    let schema = input.schema();
    let columns = DFSchema::try_from(Arc::clone(&schema))?;
    let physical = |expr: Expr| physical_expr(state, &expr, &columns);
    let mut by_person = Vec::new();
    let mut keys = Vec::new();
    for grouping in groupings {
        let calls = grouping.calls.into_iter();
        let calls = calls.map(|call| physical_call(call, &schema, &physical));
        let calls = calls.collect::<Result<Vec<Call>>>()?;
        match grouping.key {
            Some(key) => keys.push(KeyColumn {
                key: physical(key)?,
                calls: Some(calls),
            }),
            None => by_person = calls,
        }
    }
    let pool = state.runtime_env().memory_pool.as_ref();
    SubgroupScan::new(input, by_person, keys, pool)
}

async fn analyzed_shape(state: &SessionState, spec: &TagSpec) -> Result<TagShape> {
    let query = read_query(&spec.sql).map_err(external)?;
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
    let is_table = matches!(source, RowSource::Table(..));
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
    let mut query = shared_aggregation(state, scan, predicate, shapes, &mut rows)?;
    if query.groupings.len() > 1 {
        return Ok(query);
    }
    let calls = query.groupings.drain(..).flat_map(|own| own.calls);
    let calls = calls.zip(1_usize..);
    let named = calls.map(|(call, at)| Expr::AggregateFunction(call).alias(format!("_{at}")));
    let named: Vec<Expr> = named.collect();
    let aggregate = Aggregate::try_new(Arc::new(query.plan), vec![ident(ONEID)], named)?;
    query.plan = LogicalPlan::Aggregate(aggregate);
    // Unions and joins need not keep the order of their scans.
    if !is_table {
        query.plan = LogicalPlan::Sort(Sort {
            expr: vec![ident(ONEID).sort(true, false)],
            input: Arc::new(query.plan),
            fetch: None,
        });
    }
    Ok(query)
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
            batch: 0,
            columns: columns.map(|(name, at)| (name.clone(), at)).collect(),
            presence: None,
        }
    });
    Ok(SharedQuery {
        plan: state.optimize(&ordered.build()?)?,
        groupings: Vec::new(),
        tags: columns.collect(),
    })
}

/// The distinct aggregates of a shared aggregation. Its columns start with `oneid` and the key.
#[derive(Default)]
struct AggregateColumns {
    /// The key of subgroups; `None`: it aggregates by person.
    key: Option<Expr>,
    calls: Vec<AggregateFunction>,
    columns: HashMap<AggregateFunction, usize>,
}

impl AggregateColumns {
    /// The column of `call` over the rows that match all `conditions`.
    fn column(&mut self, mut call: AggregateFunction, conditions: Vec<Expr>) -> usize {
        call.params.filter = conjunction(conditions).map(Box::new);
        *self.columns.entry(call).or_insert_with_key(|call| {
            self.calls.push(call.clone());
            self.calls.len() + usize::from(self.key.is_some())
        })
    }

    /// The key, and the arguments and filters of the aggregates.
    fn expressions(&self) -> impl Iterator<Item = &Expr> {
        let params = self.calls.iter().map(|call| &call.params);
        let exprs = params.flat_map(|own| own.args.iter().chain(own.filter.as_deref()));
        exprs.chain(&self.key)
    }
}

/// The scan of grouped tags, and their aggregations.
fn shared_aggregation(
    state: &SessionState,
    scan: LogicalPlan,
    predicate: Option<Expr>,
    shapes: &mut [TagShape],
    rows: &mut RowExpressions,
) -> Result<SharedQuery> {
    let mut groupings = vec![AggregateColumns::default()];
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
        let mut key = None;
        if let Some((name, expr)) = grouping.key {
            columns.push((name, 1));
            key = Some(rows.simplified(expr)?);
        }
        let known = groupings.iter().position(|own| own.key == key);
        let batch = known.unwrap_or(groupings.len());
        if known.is_none() {
            groupings.push(AggregateColumns {
                key,
                ..AggregateColumns::default()
            });
        }
        let shared = &mut groupings[batch];
        for (name, mut call) in grouping.aggregates {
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
        tags.push(TagColumns {
            batch,
            columns,
            presence,
        });
    }
    let read = column_names(groupings.iter().flat_map(AggregateColumns::expressions));
    Ok(SharedQuery {
        plan: state.optimize(&scan_of(scan, predicate, &read)?.build()?)?,
        groupings,
        tags,
    })
}
