//! The binder's entry points: bind one expression, or several that share one list of tags.

use std::collections::BTreeSet;

use super::{error::BindError, scope::Scope, set::Binder};
use crate::{
    id::AsOf,
    meanings::MeaningChange,
    segment::{
        plan::{Plan, Predicate, TagSlot},
        row_plan::RowPlan,
        tree::Expr,
        warning::Warning,
    },
    time,
};

/// Several bound sets that share one list of tags, such as the steps of a waterfall.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bound {
    /// One set for each expression, in order.
    pub predicates: Vec<Predicate>,
    /// Tags that the sets read; `NodeKind::Tag` indexes into it.
    pub tags: Vec<TagSlot>,
    /// The sets' row subqueries; `NodeKind::Rows` indexes into its queries.
    pub rows: RowPlan,
    /// The value of `now()`.
    pub as_of: AsOf,
    /// Warnings about likely mistakes in the expressions.
    pub warnings: Vec<Warning>,
    /// The caller's row scope. It is not yet intersected with `predicates`.
    pub within: Option<Predicate>,
}

/// A caller's row scope, with a time and a time zone that the caller cannot choose.
pub struct RowScope<'a> {
    /// The people whom the caller may see.
    pub expr: &'a Expr,
    /// Resolves its names, which the caller need not be able to see.
    pub names: &'a dyn Scope,
    /// What `now()` means in it.
    pub as_of: AsOf,
    /// IANA name of its calendar's zone.
    pub zone: &'a str,
}

impl Bound {
    /// A copy with other predicates and no warnings, over the same tags and rows.
    #[must_use]
    pub fn asking(&self, predicates: Vec<Predicate>) -> Self {
        Self {
            predicates,
            tags: self.tags.clone(),
            rows: self.rows.clone(),
            as_of: self.as_of,
            warnings: Vec::new(),
            within: self.within.clone(),
        }
    }

    /// The plan of the set at `index`; `None` if the index is out of range.
    pub fn plan(&self, index: usize) -> Option<Plan> {
        Some(Plan {
            root: self.predicates.get(index)?.clone(),
            tags: self.tags.clone(),
            rows: self.rows.clone(),
            as_of: self.as_of,
        })
    }
}

/// Binds one expression. `zone` is the IANA name of the zone of literals without offset, of
/// `today()` and of calendar steps; a nested segment has its own.
///
/// # Errors
/// [`BindError`].
pub fn bind(
    expr: &Expr,
    scope: &dyn Scope,
    as_of: AsOf,
    zone: &str,
) -> Result<(Plan, Vec<Warning>), BindError> {
    let mut bound = bind_many(&[expr], scope, as_of, zone)?;
    let plan = Plan {
        root: bound.predicates.pop().unwrap_or(Predicate::Nothing),
        tags: bound.tags,
        rows: bound.rows,
        as_of,
    };
    Ok((plan, bound.warnings))
}

/// The changes of semantics between feature levels that affect an expression, excluding its nested
/// segments.
pub(crate) fn meaning_changes(
    expr: &Expr,
    scope: &dyn Scope,
    as_of: AsOf,
    zone: &str,
) -> Result<BTreeSet<MeaningChange>, BindError> {
    let mut binder = Binder::new(scope, as_of, zone)?;
    binder.root(expr)?;
    Ok(binder.changes)
}

/// Binds several expressions against one list of tags. The limits apply to each separately.
///
/// # Errors
/// [`BindError`].
pub fn bind_many(
    exprs: &[&Expr],
    scope: &dyn Scope,
    as_of: AsOf,
    zone: &str,
) -> Result<Bound, BindError> {
    let exprs: Vec<_> = exprs.iter().map(|expr| (*expr, scope)).collect();
    bind_each(&exprs, as_of, zone)
}

/// Binds several expressions against one list of tags, each with its own scope, such as a segment
/// before and after a change. A tag must be the same in all scopes that have it; a table may
/// differ.
///
/// # Errors
/// [`BindError`].
pub fn bind_each(
    exprs: &[(&Expr, &dyn Scope)],
    as_of: AsOf,
    zone: &str,
) -> Result<Bound, BindError> {
    bind_within(exprs, None, as_of, zone)
}

/// As [`bind_each`], with a row scope bound against the same list of tags.
///
/// # Errors
/// [`BindError`]. An error in the row scope has no details, which could disclose its definition.
pub fn bind_within(
    exprs: &[(&Expr, &dyn Scope)],
    row_scope: Option<&RowScope<'_>>,
    as_of: AsOf,
    zone: &str,
) -> Result<Bound, BindError> {
    let first = exprs.first().map(|(_, names)| *names);
    let Some(first) = first.or(row_scope.map(|row_scope| row_scope.names)) else {
        return Ok(Bound {
            predicates: Vec::new(),
            tags: Vec::new(),
            rows: RowPlan::default(),
            as_of,
            warnings: Vec::new(),
            within: None,
        });
    };
    let mut binder = Binder::new(first, as_of, zone)?;
    let mut predicates = Vec::with_capacity(exprs.len());
    for (expr, scope) in exprs {
        if scope.level() != binder.scope.level() {
            binder.rows.stop_sharing();
        }
        binder.scope = *scope;
        predicates.push(binder.root(expr)?);
    }
    // Warnings about the row scope would disclose its definition.
    let warnings = std::mem::take(&mut binder.warnings);
    let events = std::mem::take(&mut binder.rows.plan.events);
    let amounts = std::mem::take(&mut binder.rows.plan.amounts);
    let mut within = None;
    if let Some(row_scope) = row_scope {
        binder.scope = row_scope.names;
        binder.as_of = row_scope.as_of;
        binder.rows.stop_sharing();
        binder.zone = time::zone(row_scope.zone).map_err(BindError::Zone)?;
        binder.outermost = binder.zone;
        within = Some(
            binder
                .root(row_scope.expr)
                .map_err(|_| BindError::RowScope)?,
        );
    }
    binder.rows.plan.events = events;
    binder.rows.plan.amounts = amounts;
    let (tags, rows) = binder.into_inputs();
    Ok(Bound {
        predicates,
        tags,
        rows,
        as_of,
        warnings,
        within,
    })
}
