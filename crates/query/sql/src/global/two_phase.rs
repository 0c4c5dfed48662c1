//! Aggregates over everybody in two steps: each shard over its own people, then over the shards.
//!
//! Only those whose results add up exactly. Of DISTINCT each shard sends the different values that
//! it has, or a number alone where people or their orders are counted: none is on two shards. What
//! needs all values at once (`quantile`, `first_value`) gets the rows.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::common::{Column, DFSchema, Result, ScalarValue};
use datafusion::functions_aggregate::count::count_udaf;
use datafusion::logical_expr::expr::AggregateFunction;
use datafusion::logical_expr::{
    Aggregate, AggregateUDF, Expr, LogicalPlan, LogicalPlanBuilder, Projection, Union, cast, lit,
    when,
};

use crate::analyse::Rows;
use crate::owners::Owned;
use crate::session::{exact_sum, mean};

/// The steps of each shard, and how the second one is made of their columns.
pub(super) struct TwoSteps {
    /// Each has the groups, then the values of some DISTINCTs, then one or two columns for each
    /// other aggregate. If there are two, the first has only the values, and the second the rest:
    /// counts of people would not add up across the groups of a value.
    pub(super) firsts: Vec<LogicalPlan>,
    groups: usize,
    seconds: Vec<Second>,
}

/// How the values of the shards become one; numbers are columns of the first steps, joined.
enum Second {
    /// By the function itself: `min` of `min`.
    Same(Arc<AggregateUDF>, usize),
    /// Added up.
    Count(usize),
    /// Sum and count.
    Mean(usize, usize),
    /// By the function itself, over different values.
    Distinct(Arc<AggregateUDF>, usize),
}

impl TwoSteps {
    /// `None` where `aggregate` cannot be taken in two steps. `rows` and `owners` are what is known
    /// of its input.
    pub(super) fn of(aggregate: &Aggregate, rows: &Rows, owners: &Owned) -> Result<Option<Self>> {
        let has_sets = matches!(aggregate.group_expr.as_slice(), [Expr::GroupingSet(_)]);
        let functions = aggregate.aggr_expr.iter().map(unordered);
        let Some(functions) = functions.collect::<Option<Vec<_>>>().filter(|_| !has_sets) else {
            return Ok(None);
        };
        let schema = aggregate.input.schema();
        let counts_owners = |function: &AggregateFunction| {
            let is_oneid = matches!(&*function.params.args, [only] if rows.is_oneid(only, schema));
            owners.counts_owners(function, schema) || (function.func.name() == "count" && is_oneid)
        };
        let sends_values = |own: &&&AggregateFunction| own.params.distinct && !counts_owners(own);
        let values = functions.iter().filter(sends_values);
        let Some(values) = values
            .map(|own| distinct_value(own))
            .collect::<Option<Vec<_>>>()
        else {
            return Ok(None);
        };
        let groups = aggregate.group_expr.len();
        let mut value = groups;
        let (mut firsts, mut seconds) = (Vec::new(), Vec::new());
        for function in &functions {
            if sends_values(&function) {
                seconds.push(Second::Distinct(Arc::clone(&function.func), value));
                value += 1;
                continue;
            }
            let column = groups + values.len() + firsts.len();
            let Some(second) = second(function, column) else {
                return Ok(None);
            };
            if matches!(second, Second::Mean(..)) {
                firsts.push(with_function(function, exact_sum()));
                firsts.push(with_function(function, count_udaf()));
            } else {
                firsts.push(Expr::AggregateFunction(AggregateFunction::clone(function)));
            }
            seconds.push(second);
        }
        let step = |values: Vec<Expr>, firsts: Vec<Expr>| {
            let keys = aggregate.group_expr.iter().cloned();
            let keys = keys.chain(numbered("value", values)).collect();
            let firsts = numbered("first", firsts).collect();
            Aggregate::try_new(Arc::clone(&aggregate.input), keys, firsts)
                .map(LogicalPlan::Aggregate)
        };
        let distinct = functions.iter().filter(|own| own.params.distinct).count();
        let firsts = if (1..distinct).contains(&values.len()) {
            // The other step's rows have NULL as each value, which this function would keep.
            if functions.iter().any(|own| own.func.name() == "array_agg") {
                return Ok(None);
            }
            vec![step(values, Vec::new())?, step(Vec::new(), firsts)?]
        } else {
            vec![step(values, firsts)?]
        };
        Ok(Some(Self {
            firsts,
            groups,
            seconds,
        }))
    }

    /// The second step over `tables`, the rows of the first ones; it gives the columns of `whole`.
    pub(super) fn second(self, tables: Vec<LogicalPlan>, whole: &Aggregate) -> Result<LogicalPlan> {
        let is_united = tables.len() > 1;
        let rows = united(tables, self.groups)?;
        let columns = Vec::from_iter(rows.schema().columns().into_iter().map(Expr::Column));
        let (mut sums, mut results) = (Vec::new(), Vec::new());
        let mut sum = |function: Arc<AggregateUDF>, column: usize, distinct: bool| {
            let name = format!("second_{}", sums.len());
            let values = vec![columns[column].clone()];
            let sum = AggregateFunction::new_udf(function, values, distinct, None, vec![], None);
            sums.push(Expr::AggregateFunction(sum).alias(name.clone()));
            Expr::Column(Column::new_unqualified(name))
        };
        for second in self.seconds {
            results.push(match second {
                Second::Same(function, column) => sum(function, column, false),
                Second::Distinct(function, column) => sum(function, column, true),
                Second::Count(column) => {
                    let count = as_count(sum(exact_sum(), column, false));
                    // Shards that have no value to send count nothing, which is 0.
                    when(count.clone().is_null(), lit(0_i64)).otherwise(count)?
                }
                Second::Mean(total, count) => {
                    let total = sum(exact_sum(), total, false);
                    mean().call(vec![total, as_count(sum(exact_sum(), count, false))])
                }
            });
        }
        let groups = columns[..self.groups].to_vec();
        let results: Vec<Expr> = groups.iter().cloned().chain(results).collect();
        let order = Vec::from_iter(groups.iter().map(|key| key.clone().sort(true, false)));
        let second = Aggregate::try_new(Arc::new(rows), groups, sums)?;
        let mut second = LogicalPlanBuilder::from(LogicalPlan::Aggregate(second));
        // The rows of a union come as they are ready.
        if is_united && !order.is_empty() {
            second = second.sort(order)?;
        }
        renamed(second.build()?, results, &whole.schema)
    }
}

/// The rows of all `tables`, with their first `groups` columns and then the others of each in turn.
fn united(mut tables: Vec<LogicalPlan>, groups: usize) -> Result<LogicalPlan> {
    if tables.len() == 1 {
        return Ok(tables.remove(0));
    }
    let mut inputs = Vec::with_capacity(tables.len());
    for (number, table) in tables.iter().enumerate() {
        let own = Vec::from_iter(table.schema().columns().into_iter().map(Expr::Column));
        let mut columns = own[..groups].to_vec();
        for (other, fields) in tables.iter().map(|own| own.schema().fields()).enumerate() {
            for (field, column) in fields.iter().zip(0..).skip(groups) {
                let null = lit(ScalarValue::try_new_null(field.data_type())?);
                columns.push(if other == number {
                    own[column].clone()
                } else {
                    null
                });
            }
        }
        let columns = numbered("column", columns).collect();
        let padded = Projection::try_new(columns, Arc::new(table.clone()))?;
        inputs.push(Arc::new(LogicalPlan::Projection(padded)));
    }
    Union::try_new_with_loose_types(inputs).map(LogicalPlan::Union)
}

/// Counts are added with the exact `sum`, since a distributed plan finds functions by name.
fn as_count(sum: Expr) -> Expr {
    cast(sum, DataType::Int64)
}

/// `exprs` over `input` by the names of `schema`.
pub(super) fn renamed(
    input: LogicalPlan,
    exprs: Vec<Expr>,
    schema: &DFSchema,
) -> Result<LogicalPlan> {
    let named = exprs.into_iter().zip(schema.iter());
    let named =
        named.map(|(expr, (table, field))| expr.alias_qualified(table.cloned(), field.name()));
    Projection::try_new(named.collect(), Arc::new(input)).map(LogicalPlan::Projection)
}

fn numbered(name: &str, exprs: Vec<Expr>) -> impl Iterator<Item = Expr> {
    let exprs = exprs.into_iter().enumerate();
    exprs.map(move |(number, expr)| expr.alias(format!("{name}_{number}")))
}

/// The aggregate, where it does not depend on an order.
pub(super) fn unordered(expr: &Expr) -> Option<&AggregateFunction> {
    match expr {
        Expr::Alias(alias) => unordered(&alias.expr),
        Expr::AggregateFunction(function) => {
            function.params.order_by.is_empty().then_some(function)
        }
        _ => None,
    }
}

/// The value of a DISTINCT that the second step has to see; `None` where that alone does not tell.
fn distinct_value(function: &AggregateFunction) -> Option<Expr> {
    let params = &function.params;
    match (
        params.args.as_slice(),
        &params.filter,
        params.null_treatment,
    ) {
        ([only], None, None) => Some(only.clone()),
        _ => None,
    }
}

fn second(function: &AggregateFunction, column: usize) -> Option<Second> {
    Some(match function.func.name() {
        "count" => Second::Count(column),
        "sum" | "min" | "max" | "bool_and" | "bool_or" => {
            Second::Same(Arc::clone(&function.func), column)
        }
        "avg" => Second::Mean(column, column + 1),
        _ => return None,
    })
}

fn with_function(of: &AggregateFunction, func: Arc<AggregateUDF>) -> Expr {
    Expr::AggregateFunction(AggregateFunction {
        func,
        params: of.params.clone(),
    })
}
