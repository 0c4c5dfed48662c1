//! Which conditions on a row can have no error.
//!
//! They are asked first, about every row, in whatever order: so storage may skip rows by them
//! without hiding an error.

use crate::{
    schema::ColumnType,
    segment::{
        plan::{Node, NodeKind},
        row_plan::RowColumn,
    },
};

impl crate::segment::RowSource {
    /// Whether `node`, an expression over this source, has no error for any row.
    pub fn is_certain(&self, node: &Node) -> bool {
        is_certain(node, &self.columns)
    }
}

/// Whether the value exists for every row: columns, constants, and what compares or tests them.
/// What computes may fail, and so may reading a float as a decimal.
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
