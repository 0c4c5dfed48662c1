//! Binds IN. The list's items are converted to the type of the tested value.

use super::{
    error::BindError,
    family::{Family, common, family},
    fold::folded,
    set::Binder,
};
use crate::{
    number::Decimal,
    segment::{
        plan::{Node, NodeKind},
        tree::{CompareOp, Literal, Scalar},
    },
    value::{Value, ValueType},
};

impl Binder<'_> {
    /// Binds `value [NOT] IN (list)`. `part` is the whole expression, for errors.
    pub(super) fn in_list(
        &mut self,
        value: &Scalar,
        list: &[Literal],
        negated: bool,
        part: &Scalar,
    ) -> Result<Node, BindError> {
        let node = self.value(value, None)?;
        let wanted = self.list_type(node.value_type, list, part)?;
        let value = self.operand(value, node, wanted);
        let mut operands = Vec::with_capacity(list.len());
        for item in list {
            let node = self.literal(item, Some(wanted), part)?;
            operands.push(self.operand(&Scalar::Literal(item.clone()), node, wanted));
        }
        if let Some(test) = self.in_days(&value, &operands, negated, part)? {
            return Ok(test);
        }
        let value = value.node;
        let mut items = Vec::with_capacity(list.len());
        for item in operands {
            if let NodeKind::Literal(constant) = item.node.kind {
                items.push(constant);
                continue;
            }
            // The date starts outside years 1 to 9999. As with `=`, that is an error only where
            // the condition is evaluated.
            let kind = NodeKind::Compare {
                op: CompareOp::Eq,
                left: Box::new(value),
                right: Box::new(item.node),
            };
            return Ok(folded(ValueType::Bool, kind));
        }
        if family(value.value_type) == Family::Number {
            items = numbers(items, value.value_type);
        }
        items.sort();
        items.dedup();
        let kind = NodeKind::In {
            value: Box::new(value),
            list: items,
            negated,
        };
        Ok(folded(ValueType::Bool, kind))
    }

    /// The common type of the value and the list's items, ignoring string literals.
    fn list_type(
        &self,
        value_type: ValueType,
        list: &[Literal],
        part: &Scalar,
    ) -> Result<ValueType, BindError> {
        let mut wanted = value_type;
        for item in list.iter().filter(|item| !matches!(item, Literal::Text(_))) {
            let next = self.literal(item, None, part)?.value_type;
            wanted = common(wanted, next).ok_or_else(|| {
                let problem = format!("cannot compare {wanted} with {next}");
                Self::misfit(
                    part,
                    problem,
                    "the items of an IN list must match the type of the value being tested",
                )
            })?;
        }
        Ok(wanted)
    }
}

/// Converts the numbers to `value_type`. A number that the type cannot represent can never match,
/// so it is dropped, unless that would empty the list.
fn numbers(items: Vec<Value>, value_type: ValueType) -> Vec<Value> {
    let typed: Vec<Value> = items
        .iter()
        .filter_map(|item| number(item, value_type))
        .collect();
    if typed.is_empty() { items } else { typed }
}

fn number(item: &Value, value_type: ValueType) -> Option<Value> {
    let number = match item {
        Value::Int(unscaled) => Decimal::new(*unscaled, 0).ok()?,
        Value::Decimal { unscaled, scale } => Decimal::new(*unscaled, *scale).ok()?,
        other => return Some(other.clone()),
    };
    match value_type {
        ValueType::Decimal(scale) => {
            let unscaled = number.rescale_exact(scale)?.unscaled();
            Some(Value::Decimal { unscaled, scale })
        }
        _ => Some(Value::Int(number.rescale_exact(0)?.unscaled())),
    }
}
