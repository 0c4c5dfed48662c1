//! Casts of decimals to fewer digits of the same scale, as in `CAST(sum(x) AS DECIMAL(18, 2))`.
//!
//! If all values fit, the array only gets another type. Arrow would multiply each value by one
//! with an overflow check, which takes longer than computing the sum.

use std::fmt;
use std::sync::Arc;

use arrow::array::{Array, AsArray, RecordBatch};
use arrow::datatypes::{DataType, Decimal128Type, FieldRef, Schema};
use datafusion::common::Result;
use datafusion::logical_expr::ColumnarValue;
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::expressions::{CastExpr, Column};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::projection::ProjectionExec;

use super::expressions::Expression;

/// A cast of a column. It is added last, so no rule moves it to another schema.
#[derive(Debug, PartialEq, Eq, Hash)]
struct NarrowingCast {
    /// Computes the batches with a value that does not fit.
    cast: CastExpr,
    column: usize,
    digits: u8,
}

/// `projection` with such casts; `None` if it has none.
pub(super) fn with_narrowing_casts(projection: &ProjectionExec) -> Result<Option<ProjectionExec>> {
    let (input, mut columns) = (projection.input(), projection.expr().to_vec());
    let mut is_changed = false;
    for column in &mut columns {
        if let Some(cast) = NarrowingCast::new(&column.expr, &input.schema()) {
            column.expr = Arc::new(cast);
            is_changed = true;
        }
    }
    if !is_changed {
        return Ok(None);
    }
    let changed = ProjectionExec::try_new(columns, Arc::clone(input))?;
    Ok(Some(changed).filter(|changed| changed.schema() == projection.schema()))
}

impl NarrowingCast {
    fn new(expression: &Expression, input: &Schema) -> Option<Self> {
        let cast = expression.downcast_ref::<CastExpr>()?;
        let column = cast.expr().downcast_ref::<Column>()?.index();
        match (input.field(column).data_type(), cast.cast_type()) {
            (DataType::Decimal128(wide, from), DataType::Decimal128(digits, to))
                if from == to && digits < wide =>
            {
                Some(Self {
                    cast: cast.clone(),
                    column,
                    digits: *digits,
                })
            }
            _ => None,
        }
    }
}

impl fmt::Display for NarrowingCast {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "narrowing {}", self.cast)
    }
}

impl PhysicalExpr for NarrowingCast {
    fn return_field(&self, input: &Schema) -> Result<FieldRef> {
        self.cast.return_field(input)
    }

    fn evaluate(&self, batch: &RecordBatch) -> Result<ColumnarValue> {
        let wide = batch.column(self.column).as_primitive::<Decimal128Type>();
        let bound = 10_u128.pow(self.digits.into());
        let fits = |row: usize, value: &i128| value.unsigned_abs() < bound || wide.is_null(row);
        let mut values = wide.values().iter().enumerate();
        // An upper bound of all magnitudes, without a branch per value.
        let add = |all: i128, value: &i128| all | (value ^ (value >> 127));
        let bits = wide.values().iter().fold(0, add);
        if bits.unsigned_abs() + 1 >= bound && !values.all(|(row, value)| fits(row, value)) {
            return self.cast.evaluate(batch);
        }
        let narrow = wide.clone().with_data_type(self.cast.cast_type().clone());
        Ok(ColumnarValue::Array(Arc::new(narrow)))
    }

    fn children(&self) -> Vec<&Expression> {
        Vec::new()
    }

    fn with_new_children(self: Arc<Self>, _children: Vec<Expression>) -> Result<Expression> {
        Ok(self)
    }

    fn fmt_sql(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.cast.fmt_sql(f)
    }
}
