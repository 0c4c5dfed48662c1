//! Plans subscripts, and the special syntax of functions that need Tagma's wrappers.

use arrow::datatypes::DataType;
use datafusion::common::{DFSchema, DataFusionError, Result};
use datafusion::logical_expr::planner::{
    ExprPlanner, PlannerResult, RawBinaryExpr, RawFieldAccessExpr, RawWindowExpr,
};
use datafusion::logical_expr::{Expr, ExprSchemable, GetFieldAccess, cast, lit};
use sqlparser::ast::BinaryOperator;
use tagma_core::time::Zone;

use super::allowance::Allowance;
use super::functions::{call, order_window_input};
use super::operators::{Family, family};

/// How Spark SQL uses a value that may be JSON without a type. It is marked as `value <use> NULL`.
#[derive(Debug, Clone, Copy)]
pub(crate) enum JsonUse {
    /// The value is the key of a subscript.
    Key,
    /// Its elements are read.
    Elements,
    /// Its elements are only counted.
    Size,
}

impl JsonUse {
    /// The operator that marks it.
    pub(crate) fn operator(self) -> BinaryOperator {
        BinaryOperator::Custom(format!("Json{self:?}"))
    }
}

#[derive(Debug)]
pub(super) struct AccessPlanner {
    pub(super) zone: Zone,
    pub(super) allowance: Allowance,
}

impl AccessPlanner {
    fn call(&self, name: &'static str, args: Vec<Expr>) -> Result<Expr> {
        call(name, args, self.zone, &self.allowance)
    }
}

impl ExprPlanner for AccessPlanner {
    fn plan_binary_op(
        &self,
        expr: RawBinaryExpr,
        schema: &DFSchema,
    ) -> Result<PlannerResult<RawBinaryExpr>> {
        let mut uses = [JsonUse::Key, JsonUse::Elements, JsonUse::Size].into_iter();
        let planned = match uses.find(|own| own.operator() == expr.op) {
            None => return Ok(PlannerResult::Original(expr)),
            // SQL cannot give a key an alias, so that carries the mark to its subscript.
            Some(JsonUse::Key) => expr.left.alias("key"),
            Some(_) if family(&expr.left.get_type(schema)?) != Family::Text => expr.left,
            Some(JsonUse::Elements) => self.call("json_strings", vec![expr.left])?,
            Some(JsonUse::Size) => {
                let length = self.call("json_length", vec![expr.left])?;
                self.call("range", vec![cast(length, DataType::Int64)])?
            }
        };
        Ok(PlannerResult::Planned(planned))
    }

    fn plan_field_access(
        &self,
        access: RawFieldAccessExpr,
        schema: &DFSchema,
    ) -> Result<PlannerResult<RawFieldAccessExpr>> {
        let RawFieldAccessExpr { expr, field_access } = access;
        let key = match field_access {
            GetFieldAccess::NamedStructField { name } => lit(name),
            GetFieldAccess::ListIndex { key } => *key,
            GetFieldAccess::ListRange { .. } => {
                let reason = "a[i:j] is not supported: use slice(a, first, length)";
                return Err(DataFusionError::Plan(reason.into()));
            }
        };
        let rejects_numbers = matches!(key, Expr::Alias(_));
        let key = key.unalias();
        let planned = match expr.get_type(schema)? {
            json if rejects_numbers && family(&json) == Family::Text => {
                let value = self.call("json_get_json", vec![expr, key])?;
                self.call("json_string", vec![value])
            }
            json if family(&json) == Family::Text => self.call("json_as_text", vec![expr, key]),
            DataType::Map(..) => {
                let values = self.call("map_extract", vec![expr, key])?;
                self.call("array_element", vec![values, lit(1_i64)])
            }
            DataType::Struct(_) => self.call("get_field", vec![expr, key]),
            _ => {
                // Subscripts start at 0, as in Spark. Position 0 of `array_element` is NULL.
                let position = cast(key, DataType::Int64) + lit(1_i64);
                let position = self.call("greatest", vec![position, lit(0_i64)])?;
                self.call("array_element", vec![expr, position])
            }
        };
        planned.map(PlannerResult::Planned)
    }

    fn plan_substring(&self, args: Vec<Expr>) -> Result<PlannerResult<Vec<Expr>>> {
        self.call("substr", args).map(PlannerResult::Planned)
    }

    fn plan_overlay(&self, args: Vec<Expr>) -> Result<PlannerResult<Vec<Expr>>> {
        self.call("overlay", args).map(PlannerResult::Planned)
    }

    fn plan_window(&self, mut window: RawWindowExpr) -> Result<PlannerResult<RawWindowExpr>> {
        order_window_input(&mut window.func_def, &mut window.args, &window.order_by);
        Ok(PlannerResult::Original(window))
    }
}
