//! Can a tag be live: does what new rows say of a person join the value that is there?
//!
//! Works on the plan as it was written, like the rest of the analysis. Proves, never guesses: one
//! table of events, a condition that no clock moves, one aggregate that goes on from its value.

use arrow::datatypes::DataType;
use datafusion::common::tree_node::{TreeNode, TreeNodeRecursion};
use datafusion::common::{Result as PlanResult, ScalarValue};
use datafusion::functions_aggregate::expr_fn::{max, min};
use datafusion::logical_expr::expr::{AggregateFunction, Cast, NullTreatment};
use datafusion::logical_expr::{
    Aggregate, Expr, ExprSchemable, LogicalPlan, LogicalPlanBuilder, Projection, lit, when,
};
use tagma_core::live::Joining;
use tagma_core::schema::{TableKind, TagKind};
use tagma_core::time::TIMESTAMP_MAX;

use super::error::Error;
use super::query::VALUE;
use crate::owners::unaliased;
use crate::tables::{PEOPLE, TableAt};

/// The moment of rows without one, which are the last in their order.
pub const NO_MOMENT: i64 = TIMESTAMP_MAX;

/// The name by which every table's declared time can be read.
const TS: &str = "ts";

/// How a tag follows its rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LiveForm {
    /// The table.
    pub table: String,
    /// How new rows join in.
    pub joining: Joining,
}

/// SQL that has the form, taken apart.
pub(crate) struct LiveQuery<'a> {
    pub(crate) form: LiveForm,
    aggregate: &'a Aggregate,
    function: &'a AggregateFunction,
}

/// Takes a checked plan apart.
///
/// # Errors
/// `NotLive`, naming the part that stands against it.
pub(crate) fn live_query<'a>(
    plan: &'a LogicalPlan,
    kind: TagKind,
    tables: &[TableAt],
) -> Result<LiveQuery<'a>, Error> {
    check_stillness(plan)?;
    let LogicalPlan::Projection(projection) = plan else {
        return Err(against(part_of(plan)));
    };
    let LogicalPlan::Aggregate(aggregate) = projection.input.as_ref() else {
        return Err(against(match projection.input.as_ref() {
            LogicalPlan::Filter(filter) if is_grouped(&filter.input) => "HAVING",
            LogicalPlan::Filter(_) | LogicalPlan::TableScan(_) => "a query without GROUP BY",
            other => part_of(other),
        }));
    };
    if aggregate.group_expr.len() != 1 {
        return Err(against("GROUP BY with keys other than oneid"));
    }
    let table = table_of(&aggregate.input, tables)?;
    let function = function_of(projection, aggregate)?;
    let joining = joining_of(function, &aggregate.input)?;
    if joining == Joining::Sum {
        check_digits(projection, aggregate, function)?;
    }
    if joining.is_by_moment() {
        check_moment(function, &table, tables)?;
    }
    check_kind(kind, joining)?;
    Ok(LiveQuery {
        form: LiveForm { table, joining },
        aggregate,
        function,
    })
}

impl LiveQuery<'_> {
    /// The plan of the moments that first or last values are of: `oneid, value`.
    pub(crate) fn moments(&self) -> PlanResult<LogicalPlan> {
        let params = &self.function.params;
        let input = self.aggregate.input.as_ref();
        let mut rows = LogicalPlanBuilder::from(input.clone());
        if let Some(filter) = &params.filter {
            rows = rows.filter(filter.as_ref().clone())?;
        }
        if let (Some(NullTreatment::IgnoreNulls), Some(value)) =
            (params.null_treatment, params.args.first())
        {
            rows = rows.filter(value.clone().is_not_null())?;
        }
        let Some(key) = params.order_by.first().map(|key| key.expr.clone()) else {
            return rows.build();
        };
        let zone = match key.get_type(input.schema())? {
            DataType::Timestamp(_, zone) => zone,
            _ => None,
        };
        let none = lit(ScalarValue::TimestampMicrosecond(Some(NO_MOMENT), zone));
        let moment = when(key.clone().is_null(), none).otherwise(key)?;
        let decisive = match self.form.joining {
            Joining::First => min(moment),
            _ => max(moment),
        };
        let groups = self.aggregate.group_expr.clone();
        rows.aggregate(groups, [decisive.alias(VALUE)])?.build()
    }
}

fn against(part: impl Into<String>) -> Error {
    Error::NotLive { part: part.into() }
}

/// What a node is called in SQL.
fn part_of(plan: &LogicalPlan) -> &'static str {
    match plan {
        LogicalPlan::Join(_) => "a join",
        LogicalPlan::Window(_) => "OVER",
        LogicalPlan::Union(_) => "UNION",
        LogicalPlan::Distinct(_) => "DISTINCT",
        LogicalPlan::Sort(_) => "ORDER BY",
        LogicalPlan::Limit(_) => "LIMIT",
        LogicalPlan::Values(_) => "VALUES",
        _ => "a nested query",
    }
}

fn is_grouped(plan: &LogicalPlan) -> bool {
    matches!(plan, LogicalPlan::Aggregate(_))
}

/// Refuses what changes without a row, and what reads more than the row at hand.
fn check_stillness(plan: &LogicalPlan) -> Result<(), Error> {
    let mut found: Option<String> = None;
    let walked = plan.apply(|node| {
        for expr in node.expressions() {
            expr.apply(|part| {
                let moves = match part {
                    Expr::ScalarFunction(call) if ["now", "today"].contains(&call.name()) => {
                        format!(
                            "`{}()`, which changes even when no rows arrive",
                            call.name()
                        )
                    }
                    Expr::ScalarVariable(_, names) => format!("`{}`", names.join(".")),
                    Expr::Exists(_) | Expr::InSubquery(_) | Expr::ScalarSubquery(_) => {
                        "a subquery".to_owned()
                    }
                    _ => return Ok(TreeNodeRecursion::Continue),
                };
                found.get_or_insert(moves);
                Ok(TreeNodeRecursion::Stop)
            })?;
        }
        Ok(TreeNodeRecursion::Continue)
    });
    match (found, walked) {
        (Some(part), _) => Err(against(part)),
        (None, Err(error)) => Err(against(error.to_string())),
        (None, Ok(_)) => Ok(()),
    }
}

/// The one table of events under conditions.
fn table_of(plan: &LogicalPlan, tables: &[TableAt]) -> Result<String, Error> {
    match plan {
        LogicalPlan::Filter(filter) => table_of(&filter.input, tables),
        LogicalPlan::SubqueryAlias(alias) => match alias.input.as_ref() {
            scan @ LogicalPlan::TableScan(_) => table_of(scan, tables),
            _ => Err(against("a nested query")),
        },
        LogicalPlan::TableScan(scan) => {
            let name = scan.table_name.table();
            let table = tables.iter().find(|at| at.schema.name.as_str() == name);
            match table.map(|at| at.schema.kind) {
                Some(TableKind::Events) => Ok(name.to_owned()),
                Some(kind) => {
                    let kind = kind.name();
                    Err(against(format!("`{name}`, a table of kind {kind}")))
                }
                None => Err(against(format!("`{PEOPLE}`"))),
            }
        }
        other => Err(against(part_of(other))),
    }
}

/// The aggregate that is the value, and nothing but the value.
fn function_of<'a>(
    projection: &Projection,
    aggregate: &'a Aggregate,
) -> Result<&'a AggregateFunction, Error> {
    let place = value_place(projection, aggregate)?;
    let function = place
        .checked_sub(aggregate.group_expr.len())
        .and_then(|number| aggregate.aggr_expr.get(number));
    match function.map(unaliased) {
        Some(Expr::AggregateFunction(function)) => Ok(function),
        _ => Err(against("a value that is not an aggregate")),
    }
}

/// The column of the groups that becomes the value; casts do not count.
fn value_place(projection: &Projection, aggregate: &Aggregate) -> Result<usize, Error> {
    let fields = projection.schema.fields();
    let number = fields.iter().position(|field| field.name() == VALUE);
    let mut value = number.and_then(|number| projection.expr.get(number));
    while let Some(expr) = value {
        value = match unaliased(expr) {
            Expr::Cast(Cast { expr, .. }) => Some(expr.as_ref()),
            Expr::Column(column) => {
                let place = aggregate.schema.maybe_index_of_column(column);
                return place.ok_or_else(|| against("a value that is not an aggregate"));
            }
            _ => None,
        };
    }
    Err(against("a value that is calculated from aggregates"))
}

/// Texts have another order than the values that a cast makes of them.
fn is_text(function: &AggregateFunction, input: &LogicalPlan) -> bool {
    let value = function.params.args.first();
    let found = value.and_then(|value| value.get_type(input.schema()).ok());
    found.is_some_and(|found| found.is_string())
}

fn joining_of(function: &AggregateFunction, input: &LogicalPlan) -> Result<Joining, Error> {
    let (name, params) = (function.func.name(), &function.params);
    let joining = match name {
        "count" | "sum" if params.distinct => {
            return Err(against(format!("{name}(DISTINCT …)")));
        }
        "count" | "sum" => Joining::Sum,
        "min" | "max" if is_text(function, input) => {
            return Err(against("min or max of strings"));
        }
        "min" => Joining::Least,
        "max" => Joining::Greatest,
        "first_value" => Joining::First,
        "last_value" => Joining::Last,
        _ => return Err(against(format!("`{name}`"))),
    };
    if joining.is_by_moment() {
        let by_moment = match params.order_by.as_slice() {
            [key] if key.asc && !key.nulls_first => {
                let is_column = matches!(key.expr, Expr::Column(_));
                let found = key.expr.get_type(input.schema());
                is_column && matches!(found, Ok(DataType::Timestamp(..)))
            }
            _ => false,
        };
        if !by_moment {
            let part = format!("`{name}` with an ordering other than ORDER BY ts");
            return Err(against(part));
        }
    }
    Ok(joining)
}

/// Rows of one moment follow each other in order of arrival, which is theirs by the table's own
/// time only.
fn check_moment(
    function: &AggregateFunction,
    table: &str,
    tables: &[TableAt],
) -> Result<(), Error> {
    let table = tables.iter().find(|at| at.schema.name.as_str() == table);
    let is_time = |name: &str| {
        let schema = table.map(|at| &at.schema);
        let declared = schema.and_then(|schema| schema.time.as_ref());
        let is_free = schema.is_some_and(|schema| schema.column(TS).is_none());
        declared.is_some_and(|time| time.as_str() == name || (name == TS && is_free))
    };
    match function.params.order_by.first().map(|key| &key.expr) {
        Some(Expr::Column(column)) if is_time(&column.name) => Ok(()),
        _ => {
            let name = function.func.name();
            Err(against(format!(
                "`{name}` with an ordering other than ORDER BY ts"
            )))
        }
    }
}

/// Refuses a cast around a sum that rounds: the parts of a sum would each be rounded.
fn check_digits(
    projection: &Projection,
    aggregate: &Aggregate,
    function: &AggregateFunction,
) -> Result<(), Error> {
    let digits = |data_type: &DataType| match data_type {
        DataType::Decimal128(_, scale) => Some(i16::from(*scale)),
        DataType::Int64 => Some(0),
        _ => None,
    };
    let place = value_place(projection, aggregate)?;
    let summed = aggregate.schema.field(place).data_type();
    let fields = projection.schema.fields().iter();
    let mut value = fields.filter(|field| field.name() == VALUE);
    let shown = value.next().and_then(|field| digits(field.data_type()));
    match (digits(summed), shown) {
        (Some(summed), Some(shown)) if summed <= shown => Ok(()),
        _ => {
            let name = function.func.name();
            Err(against(format!("a CAST of `{name}` that drops digits")))
        }
    }
}

fn check_kind(kind: TagKind, joining: Joining) -> Result<(), Error> {
    let fits = match kind {
        TagKind::Set | TagKind::Text => false,
        TagKind::Category => joining.is_by_moment(),
        _ => true,
    };
    match fits {
        true => Ok(()),
        false if kind == TagKind::Category => Err(against("min or max of strings")),
        false => Err(against(format!("a tag of kind {kind}"))),
    }
}
