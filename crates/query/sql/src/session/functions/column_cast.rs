//! Casts between exact numbers, and of instants to dates, a column at a time.
//!
//! Arrow checks each value with a call of its own. These kernels accept only columns in which no
//! value can fail, and leave all others to Arrow, so results and errors are Arrow's.

use std::fmt;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Decimal128Array, RecordBatch};
use arrow::datatypes::{DataType, Decimal128Type, FieldRef, Schema, TimeUnit};
use datafusion::common::Result;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::logical_expr::ColumnarValue;
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::expressions::CastExpr;
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::projection::ProjectionExec;
use tagma_core::number::power_of_ten;
use tagma_core::time::{ZoneOffsets, zone};

use super::calendar::local_days;
use super::constant_case::ConstantCase;
use super::numbers::decimals;
use super::small_operands::SmallOperand;

/// `expression` with these kernels and [`ConstantCase`]. The result is only for evaluation:
/// DataFusion can neither optimize nor serialize it.
pub(crate) fn with_column_casts(
    expression: Arc<dyn PhysicalExpr>,
) -> Result<Arc<dyn PhysicalExpr>> {
    Ok(expression.transform_up(|node| Ok(replaced(node)))?.data)
}

/// `plan` with these kernels if it is a projection, for a plan that is about to run.
pub(in crate::session) fn projecting_column_casts(
    plan: Arc<dyn ExecutionPlan>,
) -> Result<Arc<dyn ExecutionPlan>> {
    let Some(projection) = plan.downcast_ref::<ProjectionExec>() else {
        return Ok(plan);
    };
    let mut columns = projection.expr().to_vec();
    let mut has_casts = false;
    for column in &mut columns {
        let own = Arc::clone(&column.expr).transform_up(|node| Ok(replaced(node)))?;
        has_casts |= own.transformed;
        column.expr = own.data;
    }
    if !has_casts {
        return Ok(plan);
    }
    let changed = ProjectionExec::try_new(columns, Arc::clone(projection.input()))?;
    // The operators above may rely on an order that DataFusion has derived through a cast.
    let known = |own: &ProjectionExec| own.properties().equivalence_properties().to_string();
    if changed.schema() != projection.schema() || known(&changed) != known(projection) {
        return Ok(plan);
    }
    Ok(Arc::new(changed))
}

pub(super) fn replaced(node: Arc<dyn PhysicalExpr>) -> Transformed<Arc<dyn PhysicalExpr>> {
    if let Some(case) = ConstantCase::of(&node) {
        return Transformed::yes(Arc::new(case) as Arc<dyn PhysicalExpr>);
    }
    match node.downcast_ref::<CastExpr>().cloned() {
        Some(cast) => Transformed::yes(Arc::new(ColumnCast(cast)) as Arc<dyn PhysicalExpr>),
        None => Transformed::no(node),
    }
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct ColumnCast(CastExpr);

impl fmt::Display for ColumnCast {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

impl PhysicalExpr for ColumnCast {
    fn data_type(&self, input: &Schema) -> Result<DataType> {
        self.0.data_type(input)
    }

    fn nullable(&self, input: &Schema) -> Result<bool> {
        self.0.nullable(input)
    }

    fn return_field(&self, input: &Schema) -> Result<FieldRef> {
        self.0.return_field(input)
    }

    fn evaluate(&self, batch: &RecordBatch) -> Result<ColumnarValue> {
        let value = self.0.expr().evaluate(batch)?;
        if let ColumnarValue::Array(array) = &value
            && let Some(cast) = cast_column(array, self.0.cast_type())
        {
            return Ok(ColumnarValue::Array(cast));
        }
        value.cast_to(self.0.cast_type(), Some(self.0.cast_options()))
    }

    fn children(&self) -> Vec<&Arc<dyn PhysicalExpr>> {
        self.0.children()
    }

    fn with_new_children(
        self: Arc<Self>,
        children: Vec<Arc<dyn PhysicalExpr>>,
    ) -> Result<Arc<dyn PhysicalExpr>> {
        let cast = Arc::new(self.0.clone()).with_new_children(children)?;
        Ok(replaced(cast).data)
    }

    fn fmt_sql(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt_sql(f)
    }
}

/// `None` if the cast is left to Arrow.
fn cast_column(array: &ArrayRef, to: &DataType) -> Option<ArrayRef> {
    use DataType::{Date32, Decimal128, Int64, Timestamp};
    match (array.data_type(), to) {
        (Timestamp(TimeUnit::Microsecond, Some(name)), Date32) => {
            let mut offsets = ZoneOffsets::new(zone(name).ok()?);
            Some(Arc::new(local_days(array, &mut offsets).ok()?))
        }
        (Decimal128(_, 0..), Int64) => Some(Arc::new(SmallOperand::new(array)?.truncated()?)),
        (Decimal128(own_digits, own_scale), Decimal128(digits, scale)) if own_scale == scale => {
            // Arrow widens a type without reading its values.
            let values = array.as_primitive::<Decimal128Type>();
            let narrows = own_digits > digits;
            narrows.then(|| within(values.clone(), *digits, *scale))?
        }
        (Int64 | Decimal128(_, 0..), Decimal128(digits, scale)) => {
            let values = SmallOperand::new(array)?.rescaled(u8::try_from(*scale).ok()?)?;
            within(values, *digits, *scale)
        }
        _ => None,
    }
}

/// `values` as DECIMAL(`digits`, `scale`), if none has more digits.
fn within(values: Decimal128Array, digits: u8, scale: i8) -> Option<ArrayRef> {
    let bound = power_of_ten(digits.into())?.unsigned_abs();
    let mut all_fit = true;
    for value in values.values() {
        all_fit &= value.unsigned_abs() < bound;
    }
    let typed = decimals(values, digits, u8::try_from(scale).ok()?).ok();
    typed.filter(|_| all_fit)
}

#[cfg(test)]
mod tests {
    use arrow::array::{Int64Array, TimestampMicrosecondArray};
    use datafusion::physical_expr::expressions::Column;
    use datafusion::physical_plan::empty::EmptyExec;

    use super::*;

    /// Checks the result against Arrow's, and returns whether a kernel has computed it.
    fn is_cast_by_kernel(array: &ArrayRef, to: &DataType) -> bool {
        let batch = RecordBatch::try_from_iter([("x", Arc::clone(array))]).expect("a batch");
        let cast = CastExpr::new(Arc::new(Column::new("x", 0)), to.clone(), None);
        let cast: Arc<dyn PhysicalExpr> = Arc::new(cast);
        let own = with_column_casts(Arc::clone(&cast)).expect("rewrites");
        assert!(own.is::<ColumnCast>());
        let [found, expected] = [own, cast].map(|cast| {
            let values = cast.evaluate(&batch);
            let values = values.and_then(|values| values.into_array(array.len()));
            values
                .map(|values| values.to_data())
                .map_err(|error| error.to_string())
        });
        assert_eq!(found, expected, "{} to {to}", array.data_type());
        cast_column(array, to).is_some()
    }

    fn money(last: i128) -> ArrayRef {
        let values = [7, 0, 149, 150, -149, -150, -5, 99_999, last].map(Some);
        let values = Decimal128Array::from_iter(values.into_iter().chain([None]));
        decimals(values.slice(1, 9), 30, 2).expect("a valid type")
    }

    #[test]
    fn numbers_have_the_results_and_errors_of_arrow() {
        let decimal = DataType::Decimal128;
        for to in [decimal(5, 2), decimal(4, 0), decimal(5, 1), decimal(12, 9)] {
            assert!(is_cast_by_kernel(&money(1), &to), "{to}");
            assert!(!is_cast_by_kernel(&money(-1_000_000), &to), "{to}");
        }
        // 999.99 is rounded to 1000.0.
        assert!(!is_cast_by_kernel(&money(1), &decimal(4, 1)));
        assert!(is_cast_by_kernel(&money(1), &DataType::Int64));
        assert!(!is_cast_by_kernel(&money(1 << 80), &DataType::Int64));
        let integers = Int64Array::from(vec![Some(i64::MIN), None, Some(3)]);
        let integers: ArrayRef = Arc::new(integers);
        assert!(is_cast_by_kernel(&integers, &decimal(38, 18)));
        assert!(!is_cast_by_kernel(&integers, &decimal(18, 0)));
    }

    #[test]
    fn a_projection_gets_the_kernels_and_keeps_its_schema() {
        let batch = RecordBatch::try_from_iter([("x", money(1))]).expect("a batch");
        let to = DataType::Decimal128(5, 2);
        let cast = CastExpr::new(Arc::new(Column::new("x", 0)), to, None);
        let columns = [(Arc::new(cast) as Arc<dyn PhysicalExpr>, "y".to_owned())];
        let input = Arc::new(EmptyExec::new(batch.schema()));
        let projection = ProjectionExec::try_new(columns, input).expect("plans");
        let schema = projection.schema();
        let changed = projecting_column_casts(Arc::new(projection)).expect("rewrites");
        assert_eq!(changed.schema(), schema);
        let changed = changed
            .downcast_ref::<ProjectionExec>()
            .expect("a projection");
        assert!(changed.expr()[0].expr.is::<ColumnCast>());
    }

    #[test]
    fn instants_have_the_dates_of_arrow() {
        let hours = (-30..9_000_i64).map(|hour| (hour != 5).then_some(hour * 3_600_000_000));
        let hours = TimestampMicrosecondArray::from_iter(hours);
        for (name, is_named) in [("America/New_York", true), ("+08:00", false)] {
            let instants: ArrayRef = Arc::new(hours.clone().with_timezone(name));
            assert_eq!(is_cast_by_kernel(&instants, &DataType::Date32), is_named);
        }
    }
}
