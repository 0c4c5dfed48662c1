//! Binds each branch of a business event as a plan of its own, for analyses that scan the lines.

use super::{
    error::BindError,
    events::{event_read, grain, is_empty},
    scope::Scope,
    set::Binder,
};
use crate::{
    business_event::{EventRead, Lines},
    id::AsOf,
    segment::{
        plan::Node,
        row_plan::{RowPlan, RowQuery},
        rows::Rows,
        tree::{Expr, Scalar},
    },
};

/// The selected lines of one source or refund table of a business event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BoundBranch {
    /// One source and one `EXISTS` query, with the key of occurrences if that was requested.
    pub rows: RowPlan,
    /// The position of the date or timestamp among the source's columns.
    pub time: usize,
    /// The requested values. Each has the same type in all branches.
    pub values: Vec<Node>,
    /// Whether these are refund lines, which are not occurrences.
    pub is_refund: bool,
    /// Whether its table also has the rows of guests.
    pub has_guests: bool,
}

/// Binds `rows` of a business event, and `values` over its columns. Branches that the filter
/// excludes are omitted, but at least one is returned. The keys of occurrences are read only if
/// `by_occurrence` is set.
///
/// # Errors
/// [`BindError`], also if `rows` does not name a business event.
pub fn bind_branches(
    rows: &Rows,
    values: &[Scalar],
    lines: Lines,
    by_occurrence: bool,
    scope: &dyn Scope,
    as_of: AsOf,
    zone: &str,
) -> Result<Vec<BoundBranch>, BindError> {
    let mut read = event_read(&Vec::from_iter(values.iter().chain(&rows.filter)));
    read.lines = lines;
    let binder = Binder::new(scope, as_of, zone)?;
    bind_read(binder, rows, values, &read, by_occurrence)
}

/// As [`bind_branches`], for a reader that only counts occurrences or people, or sums amounts. A
/// row can then stand for a whole order, unless the filter names an amount.
///
/// # Errors
/// As [`bind_branches`].
pub fn bind_order_branches(
    rows: &Rows,
    values: &[Scalar],
    lines: Lines,
    by_occurrence: bool,
    scope: &dyn Scope,
    as_of: AsOf,
    zone: &str,
) -> Result<Vec<BoundBranch>, BindError> {
    let mut read = event_read(&Vec::from_iter(values.iter().chain(&rows.filter)));
    read.lines = lines;
    read.grain = grain(&Scalar::Exists(Box::new(rows.clone())), by_occurrence);
    let binder = Binder::new(scope, as_of, zone)?;
    bind_read(binder, rows, values, &read, by_occurrence)
}

fn bind_read(
    mut binder: Binder<'_>,
    rows: &Rows,
    values: &[Scalar],
    read: &EventRead,
    by_occurrence: bool,
) -> Result<Vec<BoundBranch>, BindError> {
    let call = Scalar::Exists(Box::new(rows.clone()));
    Expr::Leaf(call.clone()).check().map_err(BindError::Tree)?;
    let Some(event) = binder.scope.business_event(rows.table.as_str()) else {
        let problem = format!("`{}` is not a business event", rows.table);
        return Err(Binder::misfit(&call, problem, ""));
    };
    let mut bound = Vec::new();
    for branch in binder.branches(&event, rows, read, &call)? {
        binder.open_branch(&branch);
        let values = values.iter().map(|value| binder.value(value, None));
        let values = values.collect::<Result<_, _>>()?;
        let query = binder.query(branch.source, rows, &call)?;
        let query = binder.close_branch(&branch, query, by_occurrence)?;
        let time = binder
            .rows
            .own_column(branch.source, &branch.expanded.time)?;
        let plan = &mut binder.rows.plan;
        bound.push(BoundBranch {
            rows: RowPlan {
                sources: vec![plan.sources[branch.source].clone()],
                queries: vec![RowQuery { source: 0, ..query }],
                events: plan.events.clone(),
                amounts: Vec::new(),
            },
            time,
            values,
            is_refund: branch.expanded.is_refund,
            has_guests: branch.expanded.has_guests,
        });
        // Reset the columns, so that another branch of the same table reads only its own.
        plan.sources[branch.source].columns.clear();
    }
    for (position, value) in values.iter().enumerate() {
        let nodes = bound.iter_mut().map(|branch| &mut branch.values[position]);
        binder.widen(nodes.collect(), value)?;
    }
    let has_lines = |branch: &BoundBranch| !is_empty(&branch.rows.queries[0]);
    if bound.iter().any(has_lines) {
        bound.retain(has_lines);
    } else {
        bound.truncate(1);
    }
    Ok(bound)
}
