//! Which rows satisfy a question's conditions: columns at a time where that is possible.

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray};
use arrow::buffer::{BooleanBuffer, Buffer};
use arrow::compute::{and_kleene, is_not_null, is_null, not, or_kleene};
use tagma_core::segment::scalar::EvalError;
use tagma_core::segment::{CompareOp, LikePattern, Node, NodeKind};
use tagma_core::{Value, ValueType};

use super::arithmetic;
use super::batch::{PreparedNode, RowBatch};
use super::cells::Cells;
use super::error::Error;
use super::span::Span;
use super::uniform::{repeated, tested_column};

/// Keeps the rows for which all `checks` are TRUE. A row whose check has no value is reported to
/// `fail`.
pub(super) fn uncertain(
    batch: &RowBatch,
    checks: &[Node],
    rows: &mut Vec<u32>,
    fail: &mut dyn FnMut(usize, EvalError),
) {
    if checks.is_empty() {
        return;
    }
    if arithmetic::is_worthwhile(batch, rows) {
        let truths = checks
            .iter()
            .map(|check| arithmetic::condition(batch, check));
        if let Some(truths) = truths.collect::<Option<Vec<_>>>() {
            rows.retain(|row| truths.iter().all(|truth| truth.value(*row as usize)));
            return;
        }
    }
    let checks = Vec::from_iter(checks.iter().map(PreparedNode::new));
    rows.retain(|row| {
        // All are asked, so that an error depends on no order.
        let mut holds = true;
        for check in &checks {
            match batch.eval(check, *row as usize) {
                Ok(value) => holds &= value == Value::Bool(true),
                Err(error) => {
                    fail(*row as usize, error);
                    holds = false;
                }
            }
        }
        holds
    });
}

/// The three-valued truth of a condition that has no error for any row.
pub(super) fn truth(batch: &RowBatch, node: &Node) -> Result<BooleanArray, Error> {
    if tested_column(node).is_some_and(|place| batch.is_uniform(place)) {
        return Ok(repeated(&truth(&batch.first(), node)?, batch.rows()));
    }
    let fast = match &node.kind {
        NodeKind::Column(place) => {
            let truth = column(batch, *place)?.as_boolean_opt();
            Some(
                truth
                    .ok_or(Error::Shape("a condition is not boolean"))?
                    .clone(),
            )
        }
        NodeKind::Literal(Value::Bool(truth)) => Some(vec![*truth; batch.rows()].into()),
        NodeKind::Literal(Value::Null) => Some(BooleanArray::new_null(batch.rows())),
        NodeKind::And(parts) => Some(joined(batch, parts, and_kleene)?),
        NodeKind::Or(parts) => Some(joined(batch, parts, or_kleene)?),
        NodeKind::Not(inner) => Some(not(&truth(batch, inner)?)?),
        NodeKind::IsNull { value, negated } => match (&value.kind, negated) {
            (NodeKind::Column(place), false) => Some(is_null(column(batch, *place)?)?),
            (NodeKind::Column(place), true) => Some(is_not_null(column(batch, *place)?)?),
            _ => None,
        },
        NodeKind::Compare { op, left, right } => match (&left.kind, &right.kind) {
            (NodeKind::Column(place), NodeKind::Literal(value)) => {
                compared(column(batch, *place)?, *op, value, left.value_type)?
            }
            (NodeKind::Literal(value), NodeKind::Column(place)) => {
                let array = column(batch, *place)?;
                compared(array, op.mirrored(), value, right.value_type)?
            }
            _ => None,
        },
        NodeKind::Between {
            value,
            low,
            high,
            negated,
        } => match (&value.kind, &low.kind, &high.kind) {
            (NodeKind::Column(place), NodeKind::Literal(low), NodeKind::Literal(high)) => {
                let array = column(batch, *place)?;
                let above = compared(array, CompareOp::GtEq, low, value.value_type)?;
                let below = compared(array, CompareOp::LtEq, high, value.value_type)?;
                let inside = above.zip(below);
                let inside = inside.map(|(above, below)| and_kleene(&above, &below));
                negated_if(*negated, inside.transpose()?)?
            }
            _ => None,
        },
        NodeKind::In {
            value,
            list,
            negated,
        } => match &value.kind {
            NodeKind::Column(place) => {
                let found = listed(column(batch, *place)?, list, value.value_type)?;
                negated_if(*negated, found)?
            }
            _ => None,
        },
        _ => matched(batch, node)?,
    };
    match fast {
        Some(truth) => Ok(truth),
        None => by_row(batch, node),
    }
}

fn column(batch: &RowBatch, place: usize) -> Result<&ArrayRef, Error> {
    let column = batch.columns.get(place);
    column.ok_or(Error::Shape("a column was not read"))
}

type Join = fn(&BooleanArray, &BooleanArray) -> Result<BooleanArray, arrow::error::ArrowError>;

fn joined(batch: &RowBatch, parts: &[Node], join: Join) -> Result<BooleanArray, Error> {
    let mut parts = parts.iter();
    let first = parts
        .next()
        .ok_or(Error::Shape("AND or OR has no operands"))?;
    let mut all = truth(batch, first)?;
    for part in parts {
        all = join(&all, &truth(batch, part)?)?;
    }
    Ok(all)
}

fn negated_if(negated: bool, truth: Option<BooleanArray>) -> Result<Option<BooleanArray>, Error> {
    match truth {
        Some(truth) if negated => Ok(Some(not(&truth)?)),
        truth => Ok(truth),
    }
}

/// `column op constant`; `None` where it must be computed row by row.
fn compared(
    array: &ArrayRef,
    op: CompareOp,
    constant: &Value,
    value_type: ValueType,
) -> Result<Option<BooleanArray>, Error> {
    if constant.is_null() {
        return Ok(Some(BooleanArray::new_null(array.len())));
    }
    if let (Cells::Text(texts), Value::Text(constant)) = (Cells::of(array)?, constant) {
        let constant = constant.as_str();
        let truth = texts.test(|text| match op {
            CompareOp::Eq => text == constant,
            CompareOp::NotEq => text != constant,
            CompareOp::Lt => text < constant,
            CompareOp::LtEq => text <= constant,
            CompareOp::Gt => text > constant,
            CompareOp::GtEq => text >= constant,
        });
        return Ok(Some(truth));
    }
    let Some(span) = Span::of(op, constant, value_type) else {
        return Ok(None);
    };
    let cells = Cells::of(array)?;
    let Some(numbers) = cells.narrow() else {
        return numbers_where(array, |number| span.holds(number));
    };
    let truths = mask_where(numbers, span.narrow());
    Ok(Some(BooleanArray::new(truths, cells.nulls().cloned())))
}

/// Whether each value satisfies `holds`.
#[inline]
pub(crate) fn mask_where<T: Copy>(values: &[T], holds: impl Fn(T) -> bool) -> BooleanBuffer {
    let (groups, rest) = values.as_chunks::<8>();
    let byte = |group: &[T]| {
        let reversed = group.iter().rev();
        reversed.fold(0_u8, |bits, value| bits * 2 + u8::from(holds(*value)))
    };
    let mut bytes = Vec::with_capacity(groups.len() + 1);
    bytes.extend(groups.iter().map(|group| byte(group.as_slice())));
    bytes.push(byte(rest));
    BooleanBuffer::new(Buffer::from_vec(bytes), 0, values.len())
}

/// Whether each number satisfies `holds`; `None` for columns without exact numbers.
fn numbers_where(
    array: &ArrayRef,
    holds: impl Fn(i128) -> bool,
) -> Result<Option<BooleanArray>, Error> {
    Ok(match Cells::of(array)? {
        Cells::Bool(array) => Some(BooleanArray::from_unary(array, |value| holds(value.into()))),
        Cells::Int(array) => Some(BooleanArray::from_unary(array, |value| holds(value.into()))),
        Cells::Timestamp(array) => {
            Some(BooleanArray::from_unary(array, |value| holds(value.into())))
        }
        Cells::Date(array) => Some(BooleanArray::from_unary(array, |value| holds(value.into()))),
        Cells::Decimal(array) => Some(BooleanArray::from_unary(array, holds)),
        Cells::Narrow(array) => Some(BooleanArray::from_unary(&array, |own| holds(own.into()))),
        Cells::Float(_) | Cells::Text(_) | Cells::Computed(_) | Cells::Numbers(_) => None,
    })
}

/// `column IN (list)`; a NULL in the list makes what is not found NULL.
fn listed(
    array: &ArrayRef,
    list: &[Value],
    value_type: ValueType,
) -> Result<Option<BooleanArray>, Error> {
    let found = if let Cells::Text(texts) = Cells::of(array)? {
        let constants: Vec<&str> = list
            .iter()
            .filter_map(|value| match value {
                Value::Text(text) => Some(text.as_str()),
                _ => None,
            })
            .collect();
        // The list is sorted, its texts by their bytes.
        let inside = |text: &str| constants.binary_search(&text).is_ok();
        Some(texts.test(inside))
    } else {
        let mut constants = Vec::with_capacity(list.len());
        for value in list.iter().filter(|value| !value.is_null()) {
            let Some(span) = Span::of(CompareOp::Eq, value, value_type) else {
                return Ok(None);
            };
            // One that no number of the column is equal to has an empty span.
            constants.extend((span.low == span.high).then_some(span.low));
        }
        constants.sort_unstable();
        numbers_where(array, |number| constants.binary_search(&number).is_ok())?
    };
    let Some(found) = found else {
        return Ok(None);
    };
    Ok(Some(match list.iter().any(Value::is_null) {
        true => or_kleene(&found, &BooleanArray::new_null(array.len()))?,
        false => found,
    }))
}

/// LIKE, prefix() and contains() of a text column: a pattern is compiled once, not for each row.
fn matched(batch: &RowBatch, node: &Node) -> Result<Option<BooleanArray>, Error> {
    let texts = |value: &Node, test: &dyn Fn(&str) -> bool| -> Result<_, Error> {
        let NodeKind::Column(place) = value.kind else {
            return Ok(None);
        };
        Ok(match Cells::of(column(batch, place)?)? {
            Cells::Text(texts) => Some(texts.test(test)),
            _ => None,
        })
    };
    match &node.kind {
        NodeKind::Like {
            value,
            pattern,
            negated,
        } => {
            let pattern = LikePattern::new(pattern);
            let found = texts(value, &|text| pattern.matches(text))?;
            negated_if(*negated, found)
        }
        NodeKind::Prefix { value, start } => texts(value, &|text| text.starts_with(start.as_str())),
        NodeKind::Contains { value, part } => texts(value, &|text| text.contains(part.as_str())),
        _ => Ok(None),
    }
}

fn by_row(batch: &RowBatch, node: &Node) -> Result<BooleanArray, Error> {
    let node = PreparedNode::new(node);
    let truths = (0..batch.rows()).map(|row| match batch.eval(&node, row) {
        Ok(Value::Bool(truth)) => Ok(Some(truth)),
        Ok(Value::Null) => Ok(None),
        _ => Err(Error::Shape(
            "an infallible condition did not produce a boolean",
        )),
    });
    truths.collect()
}
