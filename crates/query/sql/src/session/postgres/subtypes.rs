//! Follows the properties that Arrow's types lack through a plan, and rejects the operations
//! whose result would differ from PostgreSQL's because of them.

use arrow::datatypes::DataType;
use datafusion::common::tree_node::{TreeNode, TreeNodeRecursion};
use datafusion::common::{Column, DFSchema, Result, plan_err};
use datafusion::logical_expr::utils::merge_schema;
use datafusion::logical_expr::{Distinct, Expr, ExprSchemable, LogicalPlan};

use super::calls::{alternatives, call_of, is_in};
use super::kinds::{places, with_varying_places};
use crate::session::{Family, family};

/// A choice between values has the maximum of their subtypes. An array has that of its elements.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Subtype {
    /// An interval without months and with less than 24 hours, which Arrow compares correctly.
    Elapsed,
    Plain,
    /// A `numeric` whose values have different numbers of decimal places in PostgreSQL.
    VaryingPlaces,
    Uuid,
    Json,
    Jsonb,
}

use Subtype::{Elapsed, Json, Jsonb, Plain, Uuid, VaryingPlaces};

impl Subtype {
    /// The OID of such a column, if it does not follow from `data_type`.
    pub(crate) fn oid(self, data_type: &DataType) -> Option<u32> {
        let oids = match self {
            Uuid => [2950, 2951],
            Json => [114, 199],
            Jsonb => [3802, 3807],
            _ => return None,
        };
        Some(oids[usize::from(data_type.is_nested())])
    }
}

/// The subtype of each column. Within a UNION, a cast may be the planner's and not the user's.
pub(crate) fn subtypes(plan: &LogicalPlan, is_in_union: bool) -> Result<Vec<Subtype>> {
    let scope = Scope::new(plan, is_in_union)?;
    let mut found = Vec::from_iter(plan.schema().columns().iter().map(|own| scope.column(own)));
    let expressions = match plan {
        LogicalPlan::Distinct(Distinct::On(own)) => own.select_expr.clone(),
        _ => plan.expressions(),
    };
    for (position, expr) in expressions.iter().enumerate() {
        let mut subtype = scope.of(expr)?;
        match plan {
            LogicalPlan::Sort(_) if subtype >= Json => return compared_json(),
            LogicalPlan::Projection(_) | LogicalPlan::Distinct(_) => found[position] = subtype,
            LogicalPlan::Values(_) => {
                if let Expr::Cast(own) = expr {
                    subtype = subtype.max(scope.by_places(&[expr, &*own.expr]));
                }
                let column = position % found.len();
                found[column] = found[column].max(subtype);
            }
            LogicalPlan::Aggregate(_) | LogicalPlan::Window(_) => {
                let (table, name) = expr.qualified_name();
                if let Some(column) = plan.schema().index_of_column_by_name(table.as_ref(), &name) {
                    found[column] = subtype;
                }
            }
            _ => {}
        }
    }
    let at = |column: usize| {
        let inputs = scope.inputs.iter().filter_map(|(_, own)| own.get(column));
        inputs.copied().max().unwrap_or(Plain)
    };
    Ok(match plan {
        LogicalPlan::Union(_) | LogicalPlan::SubqueryAlias(_) => (0..found.len()).map(at).collect(),
        LogicalPlan::Unnest(own) => own.dependency_indices.iter().copied().map(at).collect(),
        _ => found,
    })
}

fn compared_json<T>() -> Result<T> {
    plan_err!("JSON cannot be compared, sorted or concatenated: use ->>, or CAST it to text")
}

/// The columns that the expressions of one node can read.
pub(super) struct Scope<'a> {
    inputs: Vec<(&'a LogicalPlan, Vec<Subtype>)>,
    schema: DFSchema,
    is_in_union: bool,
}

impl<'a> Scope<'a> {
    pub(super) fn new(node: &'a LogicalPlan, is_in_union: bool) -> Result<Self> {
        let is_in_union = is_in_union || matches!(node, LogicalPlan::Union(_));
        let mut inputs = Vec::new();
        for input in node.inputs() {
            inputs.push((input, subtypes(input, is_in_union)?));
        }
        Ok(Self {
            inputs,
            schema: merge_schema(&node.inputs()),
            is_in_union,
        })
    }

    fn column(&self, name: &Column) -> Subtype {
        let mut inputs = self.inputs.iter();
        let found =
            inputs.find_map(|(plan, own)| own.get(plan.schema().maybe_index_of_column(name)?));
        found.copied().unwrap_or(Plain)
    }

    fn by_places(&self, values: &[&Expr]) -> Subtype {
        let places_of = |own: &Expr| places(&own.get_type(&self.schema).ok()?);
        let all = values.iter().copied().filter_map(places_of);
        let is_fixed = all.clone().min() == all.max();
        if is_fixed { Plain } else { VaryingPlaces }
    }

    pub(super) fn of(&self, expr: &Expr) -> Result<Subtype> {
        let chosen = alternatives(expr);
        let mut operands = None;
        expr.apply_children(|child| {
            let subtype = self.of(child)?;
            if chosen.is_empty() || chosen.iter().any(|own| std::ptr::eq(*own, child)) {
                operands = operands.max(Some(subtype));
            }
            Ok(TreeNodeRecursion::Continue)
        })?;
        let operands = operands.unwrap_or(Plain);
        let (name, args) = call_of(expr);
        let compares = matches!(expr, Expr::BinaryExpr(_) | Expr::InList(_))
            || is_in("|| greatest least max min", name);
        let result = || expr.get_type(&self.schema).unwrap_or(DataType::Null);
        let has_decimals = || matches!(result(), DataType::Decimal128(..) | DataType::List(_));
        Ok(match (expr, name) {
            _ if compares && operands >= Json => return compared_json(),
            (_, "postgres_text") if operands == VaryingPlaces => {
                return plan_err!("these decimal places vary: use round(x, 2) to make text");
            }
            (Expr::Column(column), _) => self.column(column),
            (Expr::ScalarSubquery(own), _) => {
                subtypes(&own.subquery, false)?.pop().unwrap_or(Plain)
            }
            (Expr::Exists(own), _) => subtypes(&own.subquery.subquery, false).and(Ok(Plain))?,
            (Expr::InSubquery(own), _) => subtypes(&own.subquery.subquery, false).and(Ok(Plain))?,
            (_, "postgres_elapsed") => Elapsed,
            (_, "postgres_uuid") => Uuid,
            (_, "postgres_json") => Json,
            (_, "postgres_jsonb") => Jsonb,
            (_, "make_array") => operands.max(self.by_places(&Vec::from_iter(args))),
            _ if with_varying_places(expr).is_some() => VaryingPlaces,
            _ if !chosen.is_empty() || matches!(expr, Expr::Alias(_)) => operands,
            (Expr::Cast(_), _) if operands >= Uuid && family(&result()) == Family::Text => operands,
            (Expr::Cast(_), _) if !self.is_in_union => Plain,
            (_, "ceil" | "floor" | "round" | "sign" | "trunc") => Plain,
            _ if operands == VaryingPlaces && has_decimals() => operands,
            _ => Plain,
        })
    }
}
