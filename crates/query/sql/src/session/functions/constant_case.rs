//! A `CASE` that chooses among constants by simple conditions, such as RFM classes or bins.
//!
//! DataFusion copies the remaining rows after each `WHEN`. Conditions that cannot fail are instead
//! evaluated on all rows, and the results are copied once.

use std::fmt;
use std::sync::Arc;

use arrow::array::{Array, AsArray, RecordBatch, UInt8Array};
use arrow::compute::take;
use arrow::datatypes::{DataType, FieldRef, Schema};
use datafusion::common::tree_node::TreeNode;
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::{ColumnarValue, Operator};
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::expressions::{
    BinaryExpr, CaseExpr, Column, InListExpr, IsNotNullExpr, IsNullExpr, Literal, NotExpr,
};

use super::column_cast::replaced;

type Expression = Arc<dyn PhysicalExpr>;

/// With more branches, skipping the rows that have matched saves more than its copies cost.
const BRANCHES_MAX: usize = 32;

#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) struct ConstantCase {
    case: CaseExpr,
    /// The result of each branch, and then that of `ELSE`.
    results: Vec<ScalarValue>,
}

impl ConstantCase {
    /// `None` for any other expression. DataFusion has a kernel for a single branch.
    pub(super) fn of(node: &Expression) -> Option<Self> {
        let case = node.downcast_ref::<CaseExpr>()?;
        let branches = case.when_then_expr();
        if case.expr().is_some() || !(2..=BRANCHES_MAX).contains(&branches.len()) {
            return None;
        }
        let constant = |own: &Expression| Some(own.downcast_ref::<Literal>()?.value().clone());
        let mut results: Vec<ScalarValue> = Vec::with_capacity(branches.len() + 1);
        for (condition, result) in branches {
            if condition.exists(|part| Ok(!is_infallible(part))).ok()? {
                return None;
            }
            results.push(constant(result)?);
        }
        let data_type = results[0].data_type();
        results.push(match case.else_expr() {
            Some(otherwise) => constant(otherwise)?,
            None => ScalarValue::try_new_null(&data_type).ok()?,
        });
        let is_plain = matches!(data_type, DataType::Utf8 | DataType::Int64);
        if !is_plain || results.iter().any(|own| own.data_type() != data_type) {
            return None;
        }
        let case = copied(case).ok()?;
        Some(Self { case, results })
    }
}

/// Whether `part` has no error for any row, if its operands have none.
fn is_infallible(part: &Expression) -> bool {
    use Operator::{And, Eq, Gt, GtEq, IsDistinctFrom, IsNotDistinctFrom, Lt, LtEq, NotEq, Or};
    if let Some(binary) = part.downcast_ref::<BinaryExpr>() {
        return matches!(
            binary.op(),
            And | Or | Eq | NotEq | Lt | LtEq | Gt | GtEq | IsDistinctFrom | IsNotDistinctFrom
        );
    }
    part.is::<Column>()
        || part.is::<Literal>()
        || part.is::<InListExpr>()
        || part.is::<IsNullExpr>()
        || part.is::<IsNotNullExpr>()
        || part.is::<NotExpr>()
}

fn copied(case: &CaseExpr) -> Result<CaseExpr> {
    let branches = case.when_then_expr().to_vec();
    CaseExpr::try_new(None, branches, case.else_expr().cloned())
}

impl fmt::Display for ConstantCase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.case, f)
    }
}

impl PhysicalExpr for ConstantCase {
    fn data_type(&self, input: &Schema) -> Result<DataType> {
        self.case.data_type(input)
    }

    fn nullable(&self, input: &Schema) -> Result<bool> {
        self.case.nullable(input)
    }

    fn return_field(&self, input: &Schema) -> Result<FieldRef> {
        self.case.return_field(input)
    }

    fn evaluate(&self, batch: &RecordBatch) -> Result<ColumnarValue> {
        let branches = self.case.when_then_expr();
        let mut chosen = vec![branches.len() as u8; batch.num_rows()];
        // The first branch that matches is written last.
        for (number, (condition, _)) in branches.iter().enumerate().rev() {
            let passes = condition.evaluate(batch)?.into_array(batch.num_rows())?;
            let Some(passes) = passes.as_boolean_opt() else {
                return self.case.evaluate(batch);
            };
            let rows = match passes.nulls() {
                Some(nulls) => passes.values() & nulls.inner(),
                None => passes.values().clone(),
            };
            for row in rows.set_indices() {
                chosen[row] = number as u8;
            }
        }
        let results = ScalarValue::iter_to_array(self.results.iter().cloned())?;
        let values = take(results.as_ref(), &UInt8Array::from(chosen), None)?;
        Ok(ColumnarValue::Array(values))
    }

    fn children(&self) -> Vec<&Expression> {
        self.case.children()
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Expression>) -> Result<Expression> {
        let case = Arc::new(copied(&self.case)?).with_new_children(children)?;
        Ok(replaced(case).data)
    }

    fn fmt_sql(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.case.fmt_sql(f)
    }
}

#[cfg(test)]
mod tests {
    use arrow::array::{ArrayRef, BooleanArray, StringArray};
    use datafusion::physical_expr::expressions::lit;

    use super::*;

    fn column(name: &str, position: usize) -> Expression {
        Arc::new(Column::new(name, position))
    }

    fn case(second: Expression, otherwise: Option<Expression>) -> Expression {
        let branches = vec![(column("a", 0), lit("first")), (second, lit("second"))];
        Arc::new(CaseExpr::try_new(None, branches, otherwise).expect("a CASE"))
    }

    #[test]
    fn the_first_true_condition_chooses_the_result() {
        let flags = |values: [Option<bool>; 5]| -> ArrayRef {
            Arc::new(BooleanArray::from(values.to_vec()))
        };
        let a = flags([Some(true), Some(true), None, Some(false), Some(false)]);
        let b = flags([None, Some(true), Some(true), None, Some(false)]);
        let batch = RecordBatch::try_from_iter([("a", a), ("b", b)]).expect("a batch");
        for otherwise in [None, Some("other")] {
            let general = case(column("b", 1), otherwise.map(lit));
            let own = ConstantCase::of(&general).expect("has constants");
            let found = own.evaluate(&batch.slice(1, 4)).expect("evaluates");
            let found = found.into_array(4).expect("an array");
            let expected = vec![Some("first"), Some("second"), otherwise, otherwise];
            assert_eq!(found.as_string::<i32>(), &StringArray::from(expected));
        }
    }

    #[test]
    fn a_condition_that_can_fail_is_left_to_datafusion() {
        let quotient = BinaryExpr::new(lit(1_i64), Operator::Divide, column("n", 1));
        let condition = BinaryExpr::new(Arc::new(quotient), Operator::Gt, lit(0_i64));
        assert!(ConstantCase::of(&case(Arc::new(condition), None)).is_none());
    }
}
