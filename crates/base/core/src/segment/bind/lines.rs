//! Binds the columns of one branch of a business event, for reading a person's lines without SQL.

use serde::{Deserialize, Serialize};

use super::{error::BindError, fold::folded, scope::Scope, set::Binder};
use crate::{
    business_event::Branch,
    id::AsOf,
    schema::Column,
    segment::{
        plan::{Node, NodeKind},
        row_plan::RowPlan,
        tree::Scalar,
    },
    value::ValueType,
};

/// The lines of one source or refund table, and the values to return for each.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinePlan {
    /// One source, and one `EXISTS` query that selects the lines.
    pub rows: RowPlan,
    /// One for each column. Numbers and times have the column's type, but a status is not
    /// converted to text.
    pub values: Vec<Node>,
}

/// The row plan that corresponds to [`Branch::sql`].
///
/// # Errors
/// [`BindError`], also for a column that the branch has no expression for.
pub fn bind_lines(
    branch: &Branch,
    columns: &[Column],
    scope: &dyn Scope,
    as_of: AsOf,
    zone: &str,
) -> Result<LinePlan, BindError> {
    let call = Scalar::Exists(Box::new(branch.rows.clone()));
    let mut binder = Binder::new(scope, as_of, zone)?;
    let source = binder.branch_source(branch, &call)?;
    let table_zone = source.table.timezone.clone().unwrap_or_default();
    let source = binder.rows.source_number(source);
    let query = binder.query(source, &branch.rows, &call)?;
    binder.rows.open = Some(source);
    let mut values = Vec::with_capacity(columns.len());
    for column in columns {
        let Some(scalar) = branch.columns.get(&column.name) else {
            let problem = format!("only SQL can read column `{}`", column.name);
            return Err(Binder::misfit(&call, problem, ""));
        };
        let node = binder.value(scalar, None)?;
        values.push(converted(
            node,
            column.column_type.value_type(),
            &table_zone,
        ));
    }
    let (_, mut rows) = binder.into_inputs();
    rows.queries.push(query);
    Ok(LinePlan { rows, values })
}

fn converted(node: Node, wanted: ValueType, zone: &str) -> Node {
    match (node.value_type, wanted) {
        (ValueType::Date, ValueType::Timestamp) => {
            let kind = NodeKind::LocalMidnight {
                value: Box::new(node),
                zone: zone.to_owned(),
            };
            folded(wanted, kind)
        }
        // COALESCE rescales a number to its own type.
        (found, ValueType::Decimal(_)) if found != wanted => {
            folded(wanted, NodeKind::Coalesce(vec![node]))
        }
        _ => node,
    }
}
