//! Constant folding: replaces an operation on literals with its result.

use crate::{
    segment::{
        plan::{Node, NodeKind},
        scalar::eval,
    },
    value::{Value, ValueType},
};

/// Builds a node, folded to a literal if all its operands are literals. An operation that fails
/// stays unfolded, so it is an error only if it is evaluated.
pub(super) fn folded(value_type: ValueType, kind: NodeKind) -> Node {
    let node = Node { value_type, kind };
    if !is_constant(&node) {
        return node;
    }
    match eval(&node, &mut |_| Value::Null) {
        Ok(value) => literal(value_type, value),
        Err(_) => node,
    }
}

/// A literal node. It has `value_type` even if the value is NULL.
pub(super) fn literal(value_type: ValueType, value: Value) -> Node {
    Node {
        value_type,
        kind: NodeKind::Literal(value),
    }
}

/// Whether the node is an operation over literals alone.
fn is_constant(node: &Node) -> bool {
    let is_operation = !matches!(
        node.kind,
        NodeKind::Tag(_) | NodeKind::Rows(_) | NodeKind::Column(_) | NodeKind::Literal(_)
    );
    let operands = node.operands();
    is_operation
        && operands
            .iter()
            .all(|operand| matches!(operand.kind, NodeKind::Literal(_)))
}
