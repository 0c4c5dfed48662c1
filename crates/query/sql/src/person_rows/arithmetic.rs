//! Exact `+`, `-`, `*`, `COALESCE` and `CASE` over whole columns, as in an event's amounts.
//!
//! Numbers are computed with 64 bits, and again with 128 if one of them overflows. These functions
//! return `None` for any other operation, and if any row might overflow even so. The caller then
//! evaluates the selected rows one by one, which also reports their errors.

use arrow::array::{Array, Decimal128Array, Int64Array};
use arrow::buffer::{BooleanBuffer, NullBuffer, ScalarBuffer};
use arrow::datatypes::ArrowNativeType;
use tagma_core::number::from_f64;
use tagma_core::segment::{ArithmeticOp, CompareOp, Node, NodeKind};
use tagma_core::{Value, ValueType};

use super::batch::RowBatch;
use super::cells::Cells;
use super::conditions::{mask_where, truth};

/// Evaluating one row alone costs about as much as so many rows of a column.
const ROW_COST: usize = 32;

/// Whether computing all rows of a batch is faster than evaluating `rows` one by one.
pub(super) fn is_worthwhile(batch: &RowBatch, rows: &[u32]) -> bool {
    rows.len() * ROW_COST >= batch.rows()
}

/// An unscaled number. Each operation also returns whether its result may be wrong.
trait Unscaled: ArrowNativeType + Ord + From<i64> + TryFrom<i128> {
    fn plus(self, other: Self) -> (Self, bool);
    fn minus(self, other: Self) -> (Self, bool);
    fn times(self, other: Self) -> (Self, bool);
    fn of_narrow(values: &ScalarBuffer<i64>) -> ScalarBuffer<Self>;
    fn of_wide(values: &ScalarBuffer<i128>) -> Option<ScalarBuffer<Self>>;
}

impl Unscaled for i64 {
    fn plus(self, other: Self) -> (Self, bool) {
        self.overflowing_add(other)
    }

    fn minus(self, other: Self) -> (Self, bool) {
        self.overflowing_sub(other)
    }

    fn times(self, other: Self) -> (Self, bool) {
        self.overflowing_mul(other)
    }

    fn of_narrow(values: &ScalarBuffer<i64>) -> ScalarBuffer<Self> {
        values.clone()
    }

    fn of_wide(values: &ScalarBuffer<i128>) -> Option<ScalarBuffer<Self>> {
        let fits = values.iter().all(|value| Self::try_from(*value).is_ok());
        fits.then(|| values.iter().map(|value| *value as i64).collect())
    }
}

impl Unscaled for i128 {
    fn plus(self, other: Self) -> (Self, bool) {
        (self.wrapping_add(other), is_either_wide(self, other))
    }

    fn minus(self, other: Self) -> (Self, bool) {
        (self.wrapping_sub(other), is_either_wide(self, other))
    }

    fn times(self, other: Self) -> (Self, bool) {
        (self.wrapping_mul(other), is_either_wide(self, other))
    }

    fn of_narrow(values: &ScalarBuffer<i64>) -> ScalarBuffer<Self> {
        values.iter().map(|value| Self::from(*value)).collect()
    }

    fn of_wide(values: &ScalarBuffer<i128>) -> Option<ScalarBuffer<Self>> {
        Some(values.clone())
    }
}

/// Sums and products of numbers of 64 bits have at most 38 digits.
fn is_either_wide(left: i128, right: i128) -> bool {
    i64::try_from(left).is_err() || i64::try_from(right).is_err()
}

/// The values of a node for the rows of a batch.
struct Operand<T: Unscaled> {
    values: Values<T>,
    nulls: Option<NullBuffer>,
}

enum Values<T: Unscaled> {
    Constant(T),
    Each(ScalarBuffer<T>),
}

impl<T: Unscaled> Values<T> {
    fn get(&self, row: usize) -> T {
        match self {
            Self::Constant(value) => *value,
            Self::Each(values) => values[row],
        }
    }

    fn expanded(&self, rows: usize) -> Vec<T> {
        match self {
            Self::Constant(value) => vec![*value; rows],
            Self::Each(values) => values.to_vec(),
        }
    }

    fn into_buffer(self, rows: usize) -> ScalarBuffer<T> {
        match self {
            Self::Constant(value) => vec![value; rows].into(),
            Self::Each(values) => values,
        }
    }
}

impl<T: Unscaled> Operand<T> {
    fn constant(value: T) -> Self {
        Self {
            values: Values::Constant(value),
            nulls: None,
        }
    }

    fn null(rows: usize) -> Self {
        Self {
            values: Values::Constant(T::default()),
            nulls: Some(NullBuffer::new_null(rows)),
        }
    }

    fn validity(&self, rows: usize) -> BooleanBuffer {
        validity(self.nulls.as_ref(), rows)
    }

    /// `None` if the result of a row may be wrong.
    fn combined(&self, other: &Self, operation: impl Fn(T, T) -> (T, bool)) -> Option<Self> {
        let mut has_overflow = false;
        let mut apply = |left: T, right: T| {
            let (value, overflows) = operation(left, right);
            has_overflow |= overflows;
            value
        };
        let each = |values: Vec<T>| Values::Each(values.into());
        let values = match (&self.values, &other.values) {
            (Values::Constant(a), Values::Constant(b)) => Values::Constant(apply(*a, *b)),
            (Values::Constant(a), Values::Each(b)) => {
                each(b.iter().map(|b| apply(*a, *b)).collect())
            }
            (Values::Each(a), Values::Constant(b)) => {
                each(a.iter().map(|a| apply(*a, *b)).collect())
            }
            (Values::Each(a), Values::Each(b)) => {
                each(a.iter().zip(b.iter()).map(|(a, b)| apply(*a, *b)).collect())
            }
        };
        let nulls = NullBuffer::union(self.nulls.as_ref(), other.nulls.as_ref());
        (!has_overflow).then_some(Self { values, nulls })
    }

    /// These values where `mask` is set, and elsewhere those of `others`.
    fn chosen(self, mask: &BooleanBuffer, others: Self) -> Self {
        let rows = mask.len();
        let count = mask.count_set_bits();
        if count == rows {
            return self;
        }
        let inverse = !mask;
        let valid = &(mask & &self.validity(rows)) | &(&inverse & &others.validity(rows));
        // The side with more rows is copied as a whole.
        let (many, few, of_few) = if 2 * count > rows {
            (self, others, &inverse)
        } else {
            (others, self, mask)
        };
        let mut values = many.values.expanded(rows);
        for row in of_few.set_indices() {
            values[row] = few.values.get(row);
        }
        Self {
            values: Values::Each(values.into()),
            nulls: Some(NullBuffer::new(valid)).filter(|nulls| nulls.null_count() > 0),
        }
    }
}

/// The unscaled values of a numeric node.
pub(super) fn numbers(batch: &RowBatch, node: &Node) -> Option<Cells<'static>> {
    let rows = batch.rows();
    if let Some(Operand { values, nulls }) = operand::<i64>(batch, node) {
        let values = values.into_buffer(rows);
        return Some(Cells::Narrow(Int64Array::new(values, nulls)));
    }
    let Operand { values, nulls } = operand::<i128>(batch, node)?;
    let values = values.into_buffer(rows);
    Some(Cells::Numbers(Decimal128Array::new(values, nulls)))
}

fn operand<T: Unscaled>(batch: &RowBatch, node: &Node) -> Option<Operand<T>> {
    if node.value_type != ValueType::Null && !is_number(node) {
        return None;
    }
    let scale = node.value_type.scale();
    let scaled = |own: &Node| at_scale::<T>(batch, own, scale);
    match &node.kind {
        NodeKind::Column(place) => {
            let column = batch.columns.get(*place)?;
            let values = match Cells::of(column).ok()? {
                Cells::Decimal(array) => T::of_wide(array.values())?,
                Cells::Int(array) => T::of_narrow(array.values()),
                Cells::Narrow(array) => T::of_narrow(array.values()),
                Cells::Float(array) => {
                    let exact = |value: f64| from_f64(value).map(|exact| exact.unscaled());
                    let decimals: Decimal128Array = array.try_unary(exact).ok()?;
                    T::of_wide(decimals.values())?
                }
                _ => return None,
            };
            Some(Operand {
                values: Values::Each(values),
                nulls: column.nulls().cloned(),
            })
        }
        NodeKind::Literal(Value::Null) => Some(Operand::null(batch.rows())),
        NodeKind::Literal(Value::Int(unscaled) | Value::Decimal { unscaled, .. }) => {
            let value = <T as TryFrom<i128>>::try_from(*unscaled);
            value.ok().map(Operand::constant)
        }
        NodeKind::Arithmetic { op, left, right } => match op {
            ArithmeticOp::Add => scaled(left)?.combined(&scaled(right)?, T::plus),
            ArithmeticOp::Sub => scaled(left)?.combined(&scaled(right)?, T::minus),
            ArithmeticOp::Mul => {
                operand::<T>(batch, left)?.combined(&operand(batch, right)?, T::times)
            }
            ArithmeticOp::Div => None,
        },
        NodeKind::Coalesce(items) => {
            let (first, others) = items.split_first()?;
            let mut result = scaled(first)?;
            for item in others {
                if let Some(nulls) = result.nulls.clone().filter(|own| own.null_count() > 0) {
                    result = result.chosen(nulls.inner(), scaled(item)?);
                }
            }
            Some(result)
        }
        NodeKind::Case {
            branches,
            otherwise,
        } => {
            let mut result = match otherwise {
                Some(value) => scaled(value)?,
                None => Operand::null(batch.rows()),
            };
            for (test, value) in branches.iter().rev() {
                let holds = mask::<T>(batch, test)?;
                if holds.has_true() {
                    result = scaled(value)?.chosen(&holds, result);
                }
            }
            Some(result)
        }
        _ => None,
    }
}

/// The rows for which a condition is TRUE.
pub(super) fn condition(batch: &RowBatch, node: &Node) -> Option<BooleanBuffer> {
    mask::<i64>(batch, node).or_else(|| mask::<i128>(batch, node))
}

fn mask<T: Unscaled>(batch: &RowBatch, node: &Node) -> Option<BooleanBuffer> {
    let is_plain = |own: &Node| matches!(own.kind, NodeKind::Column(_) | NodeKind::Literal(_));
    match &node.kind {
        NodeKind::Compare { left, .. } if is_number(left) => compared::<T>(batch, node, true),
        NodeKind::Not(inner) if !is_plain(inner) => compared::<T>(batch, inner, false),
        NodeKind::IsNull { value, negated } if is_number(value) => {
            let valid = operand::<T>(batch, value)?.validity(batch.rows());
            Some(if *negated { valid } else { !&valid })
        }
        NodeKind::And(parts) => parts
            .iter()
            .try_fold(BooleanBuffer::new_set(batch.rows()), |all, part| {
                Some(&all & &mask::<T>(batch, part)?)
            }),
        NodeKind::Or(parts) => parts
            .iter()
            .try_fold(BooleanBuffer::new_unset(batch.rows()), |any, part| {
                Some(&any | &mask::<T>(batch, part)?)
            }),
        _ if node
            .operands()
            .into_iter()
            .all(|own| is_plain(own) && !is_number(own)) =>
        {
            let truth = truth(batch, node).ok()?;
            Some(truth.values() & &validity(truth.nulls(), truth.len()))
        }
        _ => None,
    }
}

/// The rows for which a comparison of numbers has the `wanted` result.
fn compared<T: Unscaled>(batch: &RowBatch, node: &Node, wanted: bool) -> Option<BooleanBuffer> {
    let NodeKind::Compare { op, left, right } = &node.kind else {
        return None;
    };
    let scale = left.value_type.scale().max(right.value_type.scale());
    let left = at_scale::<T>(batch, left, scale)?;
    let right = at_scale::<T>(batch, right, scale)?;
    let holds = match (&left.values, &right.values) {
        (Values::Each(values), &Values::Constant(constant)) => match op {
            CompareOp::Lt => mask_where(values, |value: T| value < constant),
            CompareOp::LtEq => mask_where(values, |value: T| value <= constant),
            CompareOp::Gt => mask_where(values, |value: T| value > constant),
            CompareOp::GtEq => mask_where(values, |value: T| value >= constant),
            CompareOp::Eq => mask_where(values, |value: T| value == constant),
            CompareOp::NotEq => mask_where(values, |value: T| value != constant),
        },
        (left, right) => BooleanBuffer::collect_bool(batch.rows(), |row| {
            op.holds(Ord::cmp(&left.get(row), &right.get(row)))
        }),
    };
    let found = if wanted { holds } else { !&holds };
    let nulls = NullBuffer::union(left.nulls.as_ref(), right.nulls.as_ref());
    Some(match nulls {
        Some(valid) => &found & valid.inner(),
        None => found,
    })
}

fn is_number(node: &Node) -> bool {
    matches!(node.value_type, ValueType::Int | ValueType::Decimal(_))
}

fn at_scale<T: Unscaled>(batch: &RowBatch, node: &Node, scale: u8) -> Option<Operand<T>> {
    let numbers = operand::<T>(batch, node)?;
    let digits = scale.checked_sub(node.value_type.scale())?;
    if digits == 0 {
        return Some(numbers);
    }
    let factor = 10_i64.checked_pow(digits.into())?;
    numbers.combined(&Operand::constant(T::from(factor)), T::times)
}

fn validity(nulls: Option<&NullBuffer>, rows: usize) -> BooleanBuffer {
    match nulls {
        Some(nulls) => nulls.inner().clone(),
        None => BooleanBuffer::new_set(rows),
    }
}

#[cfg(test)]
mod tests {
    use arrow::compute::cast;
    use arrow::datatypes::DataType;
    use tagma_core::schema::TableKind;
    use tagma_core::segment::RowFigure;

    use super::*;
    use crate::person_rows::batch::PreparedNode;
    use crate::person_rows::tests::plan;
    use crate::test_world::{Row, World, batch, row, table};

    #[test]
    fn columns_have_the_values_of_single_rows() {
        let schema = table("lines", TableKind::Events);
        let mut rows = Vec::new();
        for amount in [None, Some(-250), Some(0), Some(1_999)] {
            for qty in [None, Some(-3), Some(2)] {
                rows.push(Row {
                    amount,
                    qty,
                    price: Some(0.1),
                    ..row(0, rows.len() as u64 + 1, "pay")
                });
            }
        }
        let stored = batch(&schema, &rows);
        let mut world = World::new();
        world.add(schema, 1_000, &rows, &[]);
        for (text, is_supported) in [
            ("amount * qty + price", true),
            ("coalesce(amount, 0) - coalesce(qty, amount, NULL)", true),
            (
                "CASE WHEN amount < qty THEN 0 - amount WHEN event = 'pay' THEN qty END",
                true,
            ),
            (
                "CASE WHEN qty IS NULL OR amount > 0 AND qty > 0 THEN 1.5 ELSE amount END",
                true,
            ),
            ("CASE WHEN amount < 0 THEN 0 - amount ELSE 7 END", true),
            (
                "CASE WHEN amount <> 0 THEN qty WHEN qty >= 2 THEN 1 END",
                true,
            ),
            ("qty * 9223372036854775807", true),
            ("qty + 9223372036854775807", true),
            ("qty - 9223372036854775807", true),
            ("amount / qty", false),
            ("qty * 9223372036854775807 * 2", false),
        ] {
            let plan = plan(&world, &format!("(SELECT sum({text}) FROM lines) > 0")).rows;
            let RowFigure::Aggregate(_, Some(node)) = &plan.queries[0].figure else {
                panic!("a sum");
            };
            let wide = RowBatch::of(&plan.sources[0], &stored).expect("columns");
            let mut narrow = wide.clone();
            for column in &mut narrow.columns {
                if let DataType::Decimal128(_, scale) = *column.data_type() {
                    *column = cast(&*column, &DataType::Decimal64(18, scale)).expect("it fits");
                }
            }
            for batch in [&wide, &narrow] {
                let found = numbers(batch, node);
                assert_eq!(found.is_some(), is_supported, "{text}");
                let Some(found) = found else { continue };
                for row in 0..batch.rows() {
                    let value = found.cell(row).map(|cell| cell.value(node.value_type));
                    let expected = wide.eval(&PreparedNode::new(node), row);
                    assert_eq!(value, expected, "{text}, row {row}");
                }
            }
        }
    }
}
