//! `@as_of`: its type for the planner, and its value as a constant for the optimizer.

use arrow::datatypes::DataType;
use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::common::{DataFusionError, Result, ScalarValue};
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::var_provider::VarProvider;
use datafusion::logical_expr::{Expr, LogicalPlan, lit};
use datafusion::optimizer::AnalyzerRule;
use tagma_core::AsOf;
use tagma_core::time::Zone;

use crate::arrow_types::timestamp_type;

/// The one variable.
pub(crate) const AS_OF: &str = "@as_of";

/// Provides `@as_of` and nothing else.
#[derive(Debug)]
pub(super) struct Variables {
    pub(super) as_of: AsOf,
    pub(super) zone: Zone,
}

impl VarProvider for Variables {
    fn get_value(&self, names: Vec<String>) -> Result<ScalarValue> {
        if self.get_type(&names).is_none() {
            return Err(DataFusionError::Plan(format!(
                "unknown variable `{}`",
                names.join(".")
            )));
        }
        let zone = Some(self.zone.name().into());
        Ok(ScalarValue::TimestampMicrosecond(Some(self.as_of.0), zone))
    }

    fn get_type(&self, names: &[String]) -> Option<DataType> {
        let known = matches!(names, [name] if name.eq_ignore_ascii_case(AS_OF));
        known.then(|| timestamp_type(self.zone.name()))
    }
}

/// DataFusion evaluates a variable only when it runs, so no scan could skip rows by it. The plan as
/// written keeps the variable, which shows that it depends on the instant.
impl AnalyzerRule for Variables {
    fn name(&self) -> &str {
        "variables"
    }

    fn analyze(&self, plan: LogicalPlan, _config: &ConfigOptions) -> Result<LogicalPlan> {
        let rewritten = plan.transform_up_with_subqueries(|node| {
            let names = NamePreserver::new(&node);
            node.map_expressions(|expr| match expr {
                // A grouping set cannot have an alias, but each of its keys can.
                Expr::GroupingSet(_) => expr.map_children(|key| self.fold(key, &names)),
                _ => self.fold(expr, &names),
            })
        });
        Ok(rewritten?.data)
    }
}

impl Variables {
    fn fold(&self, expr: Expr, names: &NamePreserver) -> Result<Transformed<Expr>> {
        if !expr.exists(|part| Ok(matches!(part, Expr::ScalarVariable(..))))? {
            return Ok(Transformed::no(expr));
        }
        let name = names.save(&expr);
        let folded = expr.transform_up(|part| match part {
            Expr::ScalarVariable(_, path) => Ok(Transformed::yes(lit(self.get_value(path)?))),
            other => Ok(Transformed::no(other)),
        })?;
        Ok(folded.update_data(|expr| name.restore(expr)))
    }
}
