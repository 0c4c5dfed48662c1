//! The marks of the dialect `postgres`, and the points at which planning resolves them.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use arrow::datatypes::DataType;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{DFSchema, Result, plan_err};
use datafusion::logical_expr::planner::{
    ExprPlanner, PlannedRelation, PlannerResult, RawBinaryExpr, RelationPlanner,
    RelationPlannerContext, RelationPlanning,
};
use datafusion::logical_expr::{Expr, LogicalPlan, Projection, Union, cast};
use datafusion::optimizer::AnalyzerRule;
use datafusion::optimizer::analyzer::type_coercion::TypeCoercion;
use sqlparser::ast::{BinaryOperator as Op, TableFactor};
use tagma_core::time::Zone;

use super::kinds::{Kind, Typer, mark_varying_places, places};
use crate::session::allowance::Allowance;
use crate::session::{Family, family};

/// Marks a subquery that is a UNION.
pub(crate) const UNION_ALIAS: &str = "__postgres_union";

/// An operator that SQL text cannot contain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Mark {
    /// Casts the left operand.
    Cast(Kind),
    /// The left operand is a call, a CASE or an IN list.
    Call,
    /// Divides a sum by a count.
    Mean,
    Operator(Op),
}

static MARKS: LazyLock<BTreeMap<String, Mark>> = LazyLock::new(|| {
    use Op::{Divide, Eq, Gt, GtEq, Lt, LtEq, Minus, Modulo, Multiply, NotEq, Plus, StringConcat};
    let mut marks = vec![Mark::Call, Mark::Mean];
    marks.extend([Plus, Minus, Multiply, Divide, Modulo, StringConcat].map(Mark::Operator));
    marks.extend([Eq, NotEq, Lt, LtEq, Gt, GtEq].map(Mark::Operator));
    marks.extend(Kind::TARGETS.map(Mark::Cast));
    marks
        .into_iter()
        .map(|mark| (format!("{mark:?}"), mark))
        .collect()
});

impl Mark {
    pub(crate) fn operator(&self) -> Op {
        Op::Custom(format!("{self:?}"))
    }

    /// The mark that `op` is.
    pub(crate) fn of(op: &Op) -> Option<&'static Self> {
        match op {
            Op::Custom(name) => MARKS.get(name),
            _ => None,
        }
    }
}

/// It must be the first planner, because it leaves some operators to the others.
#[derive(Debug)]
pub(in crate::session) struct PostgresPlanner {
    pub(in crate::session) zone: Zone,
    pub(in crate::session) allowance: Allowance,
}

impl ExprPlanner for PostgresPlanner {
    fn plan_binary_op(
        &self,
        mut expr: RawBinaryExpr,
        schema: &DFSchema,
    ) -> Result<PlannerResult<RawBinaryExpr>> {
        let typer = Typer {
            zone: self.zone,
            allowance: &self.allowance,
            schema,
        };
        let planned = match Mark::of(&expr.op) {
            None => return Ok(PlannerResult::Original(expr)),
            Some(Mark::Operator(op)) => {
                expr.op = op.clone();
                return typer.operator(expr);
            }
            Some(Mark::Cast(kind)) => typer.convert(expr.left, *kind),
            Some(Mark::Call) => typer.typed(expr.left),
            Some(Mark::Mean) => typer.mean(expr),
        };
        planned.map(PlannerResult::Planned)
    }
}

/// Gives a marked UNION its final types. Until coercion, it would have those of its first operand.
#[derive(Debug)]
pub(in crate::session) struct UnionPlanner;

impl RelationPlanner for UnionPlanner {
    fn plan_relation(
        &self,
        mut relation: TableFactor,
        context: &mut dyn RelationPlannerContext,
    ) -> Result<RelationPlanning> {
        if let TableFactor::Derived { alias, .. } = &mut relation
            && alias.take_if(|own| own.name.value == UNION_ALIAS).is_some()
        {
            let plan = context.plan(relation)?.transform_up(unite_numbers)?.data;
            let plan = TypeCoercion::new().analyze(plan, context.context_provider().options())?;
            return Ok(RelationPlanning::Planned(Box::new(PlannedRelation::new(
                plan, None,
            ))));
        }
        Ok(RelationPlanning::Original(Box::new(relation)))
    }
}

/// DataFusion would unite floats and decimals as decimals, and numbers and strings as strings.
fn unite_numbers(plan: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let LogicalPlan::Union(union) = &plan else {
        return Ok(Transformed::no(plan));
    };
    let mut floats: Vec<Option<DataType>> = Vec::new();
    let mut varying = Vec::new();
    for (position, field) in union.schema.fields().iter().enumerate() {
        let fields = union.inputs.iter().map(|own| own.schema().field(position));
        let types = Vec::from_iter(fields.map(|own| own.data_type().clone()));
        if types.iter().any(DataType::is_numeric)
            && types.iter().any(|own| family(own) == Family::Text)
        {
            return plan_err!(
                "UNION has numbers and strings in `{}`: CAST them to one type",
                field.name()
            );
        }
        let is_mixed = types.iter().any(|own| own != field.data_type())
            && types.iter().all(|own| own.is_numeric() || own.is_null());
        let scales = types.iter().filter_map(places);
        varying.push(scales.clone().min() != scales.max());
        let mut widest = [DataType::Float64, DataType::Float32].into_iter();
        floats.push(widest.find(|own| is_mixed && types.contains(own)));
    }
    if floats.iter().all(Option::is_none) && !varying.contains(&true) {
        return Ok(Transformed::no(plan));
    }
    let mut inputs = Vec::new();
    for input in &union.inputs {
        let columns = input.schema().columns().into_iter().enumerate();
        let columns = columns.map(|(position, column)| {
            let value = Expr::Column(column.clone());
            let has_places = places(input.schema().field(position).data_type()) > Some(0);
            let value = match &floats[position] {
                Some(float) => cast(value, float.clone()),
                None if varying[position] && has_places => mark_varying_places(value),
                None => return value,
            };
            value.alias_qualified(column.relation, column.name)
        });
        let converted = Projection::try_new(columns.collect(), Arc::clone(input))?;
        inputs.push(Arc::new(LogicalPlan::Projection(converted)));
    }
    let union = Union::try_new_with_loose_types(inputs)?;
    Ok(Transformed::yes(LogicalPlan::Union(union)))
}
