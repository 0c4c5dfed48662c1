//! Aggregates over everybody in two steps: each shard over its own people, then over the shards.
//!
//! Only those whose results add up exactly. Of DISTINCT each shard sends the different values that
//! it has, or a number alone where people are counted: nobody is on two shards. What needs all
//! values at once (`quantile`, `first_value`) gets the rows.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::common::{Column, DFSchema, Result};
use datafusion::functions_aggregate::count::count_udaf;
use datafusion::logical_expr::expr::{AggregateFunction, AggregateFunctionParams};
use datafusion::logical_expr::{
    Aggregate, AggregateUDF, Expr, LogicalPlan, Projection, cast, lit, when,
};

use crate::analyse::{Rows, owners_of};
use crate::session::{exact_sum, mean};

/// The step of each shard, and how the second one is made of its columns.
pub(super) struct TwoSteps {
    /// Groups, the values of each DISTINCT, then one or two columns an aggregate.
    pub(super) first: LogicalPlan,
    groups: usize,
    seconds: Vec<Second>,
}

/// How the values of the shards become one; numbers are columns of the first step.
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
    /// `None` where `aggregate` cannot be taken in two steps; `rows` is what is known of its input.
    pub(super) fn of(aggregate: &Aggregate, rows: &Rows) -> Result<Option<Self>> {
        let has_sets = matches!(aggregate.group_expr.as_slice(), [Expr::GroupingSet(_)]);
        let functions = aggregate.aggr_expr.iter().map(unordered);
        let Some(functions) = functions.collect::<Option<Vec<_>>>().filter(|_| !has_sets) else {
            return Ok(None);
        };
        let Some(values) = distinct_values(&functions, rows, &aggregate.input) else {
            return Ok(None);
        };
        let groups = aggregate.group_expr.len();
        let mut value = groups;
        let (mut firsts, mut seconds) = (Vec::new(), Vec::new());
        for function in functions {
            if function.params.distinct && !values.is_empty() {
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
                firsts.push(Expr::AggregateFunction(function.clone()));
            }
            seconds.push(second);
        }
        let keys = aggregate.group_expr.iter().cloned();
        let keys = keys.chain(numbered("value", values)).collect();
        let firsts = numbered("first", firsts).collect();
        let first = Aggregate::try_new(Arc::clone(&aggregate.input), keys, firsts)?;
        Ok(Some(Self {
            first: LogicalPlan::Aggregate(first),
            groups,
            seconds,
        }))
    }

    /// The second step over `rows`, the columns of the first; it gives those of `whole`.
    pub(super) fn second(self, rows: LogicalPlan, whole: &Aggregate) -> Result<LogicalPlan> {
        let columns: Vec<Expr> = rows
            .schema()
            .columns()
            .into_iter()
            .map(Expr::Column)
            .collect();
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
        let second = Aggregate::try_new(Arc::new(rows), groups, sums)?;
        renamed(LogicalPlan::Aggregate(second), results, &whole.schema)
    }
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

/// Of each DISTINCT the values that the second step has to see; none where all of them count
/// people or their orders. `None` where these values alone do not tell.
fn distinct_values(
    functions: &[&AggregateFunction],
    rows: &Rows,
    input: &LogicalPlan,
) -> Option<Vec<Expr>> {
    let schema = input.schema();
    let owners = owners_of(input).unwrap_or_default();
    let distinct = || functions.iter().filter(|function| function.params.distinct);
    let counts_people = |function: &&AggregateFunction| {
        let oneids = |args: &[Expr]| matches!(args, [only] if rows.is_oneid(only, schema));
        owners.counts_owners(function, schema)
            || (function.func.name() == "count" && oneids(&function.params.args))
    };
    if distinct().all(counts_people) {
        return Some(Vec::new());
    }
    let values = distinct().map(|function| match &function.params {
        AggregateFunctionParams {
            args, filter: None, ..
        } if args.len() == 1 => args.first().cloned(),
        _ => None,
    });
    values.collect()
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
