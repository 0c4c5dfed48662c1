//! Finds the row conditions that can never fail with an evaluation error.
//!
//! These are evaluated first, on every row and in any order, so storage can use them to skip rows
//! without hiding an error.

use crate::{
    schema::ColumnType,
    segment::{
        plan::{Node, NodeKind},
        row_plan::RowColumn,
    },
};

impl crate::segment::RowSource {
    /// Whether `node`, an expression over this source, evaluates without error on every row.
    pub fn is_certain(&self, node: &Node) -> bool {
        is_certain(node, &self.columns)
    }
}

/// Whether `node` cannot fail on any row: it consists of columns, constants, comparisons and tests.
/// Arithmetic can fail, and so can reading a float as a decimal.
pub(super) fn is_certain(node: &Node, columns: &[RowColumn]) -> bool {
    let is_plain = match &node.kind {
        NodeKind::Column(place) => {
            let column = columns.get(*place);
            column.is_some_and(|column| column.column_type != ColumnType::Float)
        }
        NodeKind::Literal(_)
        | NodeKind::Compare { .. }
        | NodeKind::In { .. }
        | NodeKind::Between { .. }
        | NodeKind::Like { .. }
        | NodeKind::IsNull { .. }
        | NodeKind::And(_)
        | NodeKind::Or(_)
        | NodeKind::Not(_)
        | NodeKind::Lower(_)
        | NodeKind::Prefix { .. }
        | NodeKind::Contains { .. } => true,
        _ => false,
    };
    let operands = node.operands();
    is_plain && operands.iter().all(|operand| is_certain(operand, columns))
}
