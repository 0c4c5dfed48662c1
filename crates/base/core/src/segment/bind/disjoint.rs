//! Proves that no row satisfies two conditions.
//!
//! The proof is sound but incomplete: where it fails, the conditions may still be disjoint.

use std::{cmp::Ordering, slice};

use super::{bound::bind_many, error::BindError, scope::Scope};
use crate::{
    id::AsOf,
    segment::{
        plan::{Node, NodeKind},
        row_plan::{RowCondition, RowQuery},
        rows::Rows,
        scalar::{Input, compare_values, eval},
        tree::{CompareOp, Expr, Scalar},
    },
    value::{Value, ValueType},
};

/// Whether two selections of one table or business event provably have no row in common.
///
/// # Errors
/// If either selection cannot be bound.
pub fn rows_are_disjoint(
    selections: [Rows; 2],
    scope: &dyn Scope,
    as_of: AsOf,
    zone: &str,
) -> Result<bool, BindError> {
    let [first, second] = selections.map(|rows| Expr::Leaf(Scalar::Exists(Box::new(rows))));
    let bound = bind_many(&[&first, &second], scope, as_of, zone)?;
    let plan = &bound.rows;
    let (first, second) = plan.queries.split_at(plan.parts(0).len());
    let condition = |query: &RowQuery| RowCondition {
        tests: query.tests.clone(),
        checks: query.checks.clone(),
    };
    let table = |query: &RowQuery| &plan.sources[query.source].table.name;
    let excludes = |a: &RowQuery, b: &RowQuery| {
        table(a) != table(b) || (a.source == b.source && are_disjoint(&condition(a), &condition(b)))
    };
    // `second` is empty if the selections are equal, because they then share their queries.
    Ok(!second.is_empty() && first.iter().all(|a| second.iter().all(|b| excludes(a, b))))
}

/// Whether the two conditions, on the same source, are provably never TRUE for the same row.
pub(super) fn are_disjoint(first: &RowCondition, second: &RowCondition) -> bool {
    disjoint(&conjunction(first), &conjunction(second))
}

fn conjunction(condition: &RowCondition) -> Node {
    let parts = condition.tests.iter().chain(&condition.checks);
    Node {
        value_type: ValueType::Bool,
        kind: NodeKind::And(parts.cloned().collect()),
    }
}

/// Whether `a` and `b` are provably never both TRUE. Visits each pair of nodes at most once.
fn disjoint(a: &Node, b: &Node) -> bool {
    match (&a.kind, &b.kind) {
        (NodeKind::And(parts), _) if parts.len() == 1 => disjoint(&parts[0], b),
        (_, NodeKind::And(parts)) if parts.len() == 1 => disjoint(a, &parts[0]),
        (NodeKind::Or(parts), _) => parts.iter().all(|part| disjoint(part, b)),
        (_, NodeKind::Or(parts)) => parts.iter().all(|part| disjoint(a, part)),
        (NodeKind::And(parts), _) => parts.iter().any(|part| disjoint(part, b)),
        (_, NodeKind::And(parts)) => parts.iter().any(|part| disjoint(a, part)),
        _ => excludes(a, b) || excludes(b, a),
    }
}

fn excludes(a: &Node, b: &Node) -> bool {
    is_negation(a, b) || rejects_values(a, b) || is_below(a, b) || has_other_prefix(a, b)
}

fn is_negation(a: &Node, b: &Node) -> bool {
    matches!(&a.kind, NodeKind::Not(inner) if **inner == *b)
}

/// Whether `a` limits an expression to a list of values, for none of which `b` is TRUE.
fn rejects_values(a: &Node, b: &Node) -> bool {
    let (subject, values): (&Node, &[Value]) = match (&a.kind, comparison(a)) {
        (_, Some((subject, CompareOp::Eq, value))) => (subject, slice::from_ref(value)),
        (
            NodeKind::In {
                value,
                list,
                negated: false,
            },
            _,
        ) => (value, list),
        (
            NodeKind::IsNull {
                value,
                negated: false,
            },
            _,
        ) => (value, &[Value::Null]),
        (NodeKind::Column(_), _) => (a, &[Value::Bool(true)]),
        _ => return false,
    };
    let Some(test) = with_placeholder(b, subject) else {
        return false;
    };
    values.iter().all(|value| {
        let mut reads_others = false;
        let result = eval(&test, &mut |input| {
            reads_others |= input != Input::Tag(0);
            value.clone()
        });
        !reads_others && matches!(result, Ok(Value::Bool(false) | Value::Null))
    })
}

/// `test` with its operand `subject` replaced by tag slot 0, which no row condition uses. `None`
/// if `subject` is not a direct operand.
fn with_placeholder(test: &Node, subject: &Node) -> Option<Node> {
    if let NodeKind::Not(inner) = &test.kind {
        let kind = NodeKind::Not(Box::new(with_placeholder(inner, subject)?));
        return Some(Node { kind, ..*test });
    }
    if test != subject && !test.operands().contains(&subject) {
        return None;
    }
    let mut test = test.clone();
    let operand: &mut Node = match &mut test.kind {
        NodeKind::Compare { right, .. } if **right == *subject => right,
        NodeKind::Compare { left: value, .. }
        | NodeKind::In { value, .. }
        | NodeKind::Between { value, .. }
        | NodeKind::Like { value, .. }
        | NodeKind::IsNull { value, .. }
        | NodeKind::Prefix { value, .. }
        | NodeKind::Contains { value, .. }
            if **value == *subject =>
        {
            value
        }
        NodeKind::Column(_) => {
            let kind = NodeKind::Tag(0);
            return Some(Node { kind, ..*subject });
        }
        _ => return None,
    };
    operand.kind = NodeKind::Tag(0);
    Some(test)
}

/// A comparison with a constant, as `subject op constant`.
fn comparison(node: &Node) -> Option<(&Node, CompareOp, &Value)> {
    let NodeKind::Compare { op, left, right } = &node.kind else {
        return None;
    };
    match (&left.kind, &right.kind) {
        (_, NodeKind::Literal(value)) => Some((left, *op, value)),
        (NodeKind::Literal(value), _) => Some((right, op.mirrored(), value)),
        _ => None,
    }
}

/// A comparison with a constant that `node` implies. Of BETWEEN, it is the one with operator `end`.
fn implied(node: &Node, end: CompareOp) -> Option<(&Node, CompareOp, &Value)> {
    let NodeKind::Between {
        value,
        low,
        high,
        negated: false,
    } = &node.kind
    else {
        return comparison(node);
    };
    let bound = if end == CompareOp::GtEq { low } else { high };
    match &bound.kind {
        NodeKind::Literal(constant) => Some((value, end, constant)),
        _ => None,
    }
}

/// Whether the upper bound that `a` sets for an expression is below the lower bound that `b` sets.
fn is_below(a: &Node, b: &Node) -> bool {
    use CompareOp::{Gt, GtEq, Lt, LtEq};
    let Some((subject, upper @ (Lt | LtEq), high)) = implied(a, LtEq) else {
        return false;
    };
    let Some((other, lower @ (Gt | GtEq), low)) = implied(b, GtEq) else {
        return false;
    };
    subject == other
        && match compare_values(high, low) {
            Ok(Some(Ordering::Less)) => true,
            Ok(Some(Ordering::Equal)) => upper == Lt || lower == Gt,
            _ => false,
        }
}

/// Whether the two conditions require incompatible prefixes of the same string.
fn has_other_prefix(a: &Node, b: &Node) -> bool {
    let (Some((subject, first)), Some((other, second))) = (prefix(a), prefix(b)) else {
        return false;
    };
    subject == other && !first.starts_with(second) && !second.starts_with(first)
}

fn prefix(node: &Node) -> Option<(&Node, &str)> {
    match &node.kind {
        NodeKind::Prefix { value, start } => Some((value, start)),
        NodeKind::Like {
            value,
            pattern,
            negated: false,
        } => Some((value, pattern.split(['%', '_', '\\']).next()?)),
        _ => None,
    }
}
