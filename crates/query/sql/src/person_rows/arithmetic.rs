//! Exact `+`, `-`, `*`, `COALESCE` and `CASE` over whole columns, as in an event's amounts.
//!
//! These functions return `None` for any other operation, and if any row might overflow. The caller
//! then evaluates the selected rows one by one, which also reports their errors.

use arrow::array::{Array, Decimal128Array};
use arrow::buffer::{BooleanBuffer, NullBuffer};
use tagma_core::number::from_f64;
use tagma_core::segment::{ArithmeticOp, Node, NodeKind};
use tagma_core::{Value, ValueType};

use super::batch::RowBatch;
use super::cells::Cells;
use super::conditions::truth;

/// Evaluating one row alone costs about as much as so many rows of a column.
const ROW_COST: usize = 32;

/// Whether computing all rows of a batch is faster than evaluating `rows` one by one.
pub(super) fn is_worthwhile(batch: &RowBatch, rows: &[u32]) -> bool {
    rows.len() * ROW_COST >= batch.rows()
}

/// The unscaled values of a numeric node.
pub(super) fn numbers(batch: &RowBatch, node: &Node) -> Option<Decimal128Array> {
    if node.value_type != ValueType::Null && !is_number(node) {
        return None;
    }
    let scale = node.value_type.scale();
    match &node.kind {
        NodeKind::Column(place) => match Cells::of(batch.columns.get(*place)?).ok()? {
            Cells::Decimal(array) => Some(array.clone()),
            Cells::Int(array) => Some(array.unary(i128::from)),
            Cells::Float(array) => array
                .try_unary(|value| from_f64(value).map(|exact| exact.unscaled()))
                .ok(),
            _ => None,
        },
        NodeKind::Literal(Value::Null) => Some(Decimal128Array::new_null(batch.rows())),
        NodeKind::Literal(Value::Int(unscaled) | Value::Decimal { unscaled, .. }) => {
            Some(Decimal128Array::from_value(*unscaled, batch.rows()))
        }
        NodeKind::Arithmetic { op, left, right } => {
            let operand = |side: &Node| match op {
                ArithmeticOp::Add | ArithmeticOp::Sub => at_scale(batch, side, scale),
                ArithmeticOp::Mul => numbers(batch, side),
                ArithmeticOp::Div => None,
            };
            let left = operand(left).filter(is_narrow)?;
            let right = operand(right).filter(is_narrow)?;
            let pairs = left.values().iter().zip(right.values().iter());
            let values: Vec<i128> = match op {
                ArithmeticOp::Add => pairs.map(|(a, b)| a + b).collect(),
                ArithmeticOp::Sub => pairs.map(|(a, b)| a - b).collect(),
                _ => pairs.map(|(a, b)| a * b).collect(),
            };
            Some(Decimal128Array::new(
                values.into(),
                NullBuffer::union(left.nulls(), right.nulls()),
            ))
        }
        NodeKind::Coalesce(items) => {
            let (first, others) = items.split_first()?;
            let mut result = at_scale(batch, first, scale)?;
            for item in others {
                if result.null_count() > 0 {
                    result = choose(&validity(&result), &result, &at_scale(batch, item, scale)?);
                }
            }
            Some(result)
        }
        NodeKind::Case {
            branches,
            otherwise,
        } => {
            let mut result = match otherwise {
                Some(value) => at_scale(batch, value, scale)?,
                None => Decimal128Array::new_null(batch.rows()),
            };
            for (test, value) in branches.iter().rev() {
                let mask = condition(batch, test)?;
                if mask.count_set_bits() > 0 {
                    result = choose(&mask, &at_scale(batch, value, scale)?, &result);
                }
            }
            Some(result)
        }
        _ => None,
    }
}

/// The rows for which a condition is TRUE.
pub(super) fn condition(batch: &RowBatch, node: &Node) -> Option<BooleanBuffer> {
    let is_plain = |own: &Node| matches!(own.kind, NodeKind::Column(_) | NodeKind::Literal(_));
    match &node.kind {
        NodeKind::Compare { left, .. } if is_number(left) => compared(batch, node, true),
        NodeKind::Not(inner) if !is_plain(inner) => compared(batch, inner, false),
        NodeKind::IsNull { value, negated } if is_number(value) => {
            let valid = validity(&numbers(batch, value)?);
            Some(if *negated { valid } else { !&valid })
        }
        NodeKind::And(parts) => parts
            .iter()
            .try_fold(BooleanBuffer::new_set(batch.rows()), |all, part| {
                Some(&all & &condition(batch, part)?)
            }),
        NodeKind::Or(parts) => parts
            .iter()
            .try_fold(BooleanBuffer::new_unset(batch.rows()), |any, part| {
                Some(&any | &condition(batch, part)?)
            }),
        _ if node
            .operands()
            .into_iter()
            .all(|own| is_plain(own) && !is_number(own)) =>
        {
            let truth = truth(batch, node).ok()?;
            Some(truth.values() & &validity(&truth))
        }
        _ => None,
    }
}

/// The rows for which a comparison of numbers has the `wanted` result.
fn compared(batch: &RowBatch, node: &Node, wanted: bool) -> Option<BooleanBuffer> {
    let NodeKind::Compare { op, left, right } = &node.kind else {
        return None;
    };
    let scale = left.value_type.scale().max(right.value_type.scale());
    let left = at_scale(batch, left, scale)?;
    let right = at_scale(batch, right, scale)?;
    let holds = |row: usize| op.holds(left.value(row).cmp(&right.value(row))) == wanted;
    let valid = &validity(&left) & &validity(&right);
    Some(&BooleanBuffer::collect_bool(batch.rows(), holds) & &valid)
}

fn is_number(node: &Node) -> bool {
    matches!(node.value_type, ValueType::Int | ValueType::Decimal(_))
}

/// Whether all values fit into 64 bits, so that their sums and products have at most 38 digits.
fn is_narrow(numbers: &Decimal128Array) -> bool {
    numbers
        .values()
        .iter()
        .all(|value| i64::try_from(*value).is_ok())
}

fn at_scale(batch: &RowBatch, node: &Node, scale: u8) -> Option<Decimal128Array> {
    let numbers = numbers(batch, node)?;
    let digits = scale.checked_sub(node.value_type.scale())?;
    if digits == 0 {
        return Some(numbers);
    }
    let factor = i128::from(10_i64.checked_pow(digits.into())?);
    is_narrow(&numbers).then(|| numbers.unary(|value| value * factor))
}

fn validity(array: &dyn Array) -> BooleanBuffer {
    match array.nulls() {
        Some(nulls) => nulls.inner().clone(),
        None => BooleanBuffer::new_set(array.len()),
    }
}

/// The values of `chosen` where `mask` is set, and elsewhere those of `others`.
fn choose(
    mask: &BooleanBuffer,
    chosen: &Decimal128Array,
    others: &Decimal128Array,
) -> Decimal128Array {
    let mut values = others.values().to_vec();
    for row in mask.set_indices() {
        values[row] = chosen.value(row);
    }
    let of_chosen = mask & &validity(chosen);
    let of_others = &!mask & &validity(others);
    Decimal128Array::new(
        values.into(),
        Some(NullBuffer::new(&of_chosen | &of_others)),
    )
}

#[cfg(test)]
mod tests {
    use tagma_core::schema::TableKind;
    use tagma_core::segment::RowFigure;

    use super::*;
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
            ("amount / qty", false),
            ("qty * 9223372036854775807 * 2", false),
        ] {
            let plan = plan(&world, &format!("(SELECT sum({text}) FROM lines) > 0")).rows;
            let RowFigure::Aggregate(_, Some(node)) = &plan.queries[0].figure else {
                panic!("a sum");
            };
            let batch = RowBatch::of(&plan.sources[0], &stored).expect("columns");
            let found = numbers(&batch, node).map(Cells::Numbers);
            assert_eq!(found.is_some(), is_supported, "{text}");
            let Some(found) = found else { continue };
            for row in 0..batch.rows() {
                let value = found.cell(row).map(|cell| cell.value(node.value_type));
                assert_eq!(value, batch.eval(node, row), "{text}, row {row}");
            }
        }
    }
}
