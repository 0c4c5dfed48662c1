//! The rows that tags aggregate in a shared scan: a table, or a view with lookups or several
//! branches, such as that of a business event.
//!
//! Each tag's view has only the columns that the tag reads. Views whose branches have the same
//! `FROM` and `WHERE` have the same rows, so one view with all their columns serves every tag.

use std::collections::BTreeMap;
use std::sync::Arc;

use datafusion::common::{Result, internal_err};
use datafusion::logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, Projection, Union};

use super::shape::{filtered_scan, unqualified};

/// Where the rows of a tag come from.
#[derive(Clone)]
pub(super) enum RowSource {
    /// A table's name and its scan.
    Table(String, Arc<LogicalPlan>),
    /// The branches of a `UNION ALL`, or the only one.
    View(Vec<ViewBranch>),
}

/// One `SELECT` of a view.
#[derive(Clone)]
pub(super) struct ViewBranch {
    /// Its `FROM` and `WHERE`.
    rows: Arc<LogicalPlan>,
    /// Expressions over `rows` by the view's column names.
    columns: BTreeMap<String, Expr>,
}

impl RowSource {
    /// The view that `plan` filters. Adds those filters to `conditions`.
    pub(super) fn of_view(plan: &LogicalPlan, conditions: &mut Vec<Expr>) -> Option<Self> {
        match plan {
            LogicalPlan::SubqueryAlias(alias) if has_same_names(plan, &alias.input) => {
                Self::of_view(&alias.input, conditions)
            }
            LogicalPlan::Filter(filter) => {
                let view = Self::of_view(&filter.input, conditions)?;
                conditions.push(unqualified(&filter.predicate)?);
                Some(view)
            }
            _ => branches(plan).map(Self::View),
        }
    }

    /// A text that is equal for sources with the same rows.
    pub(super) fn key(&self) -> String {
        match self {
            Self::Table(name, _) => name.clone(),
            Self::View(branches) => {
                let rows = branches.iter().map(|one| one.rows.display_indent());
                Vec::from_iter(rows.map(|text| text.to_string())).join("\nUNION ALL\n")
            }
        }
    }

    /// Adds the columns of `other`. Fails if its rows differ, or a column of the same name does.
    pub(super) fn add_columns(&mut self, other: &Self) -> Result<()> {
        let is_compatible = match (self, other) {
            (Self::Table(own, _), Self::Table(other, _)) => own.as_str() == other.as_str(),
            (Self::View(own), Self::View(other)) if own.len() == other.len() => {
                let mut pairs = own.iter_mut().zip(other);
                pairs.all(|(own, other)| own.add_columns(other))
            }
            _ => false,
        };
        if !is_compatible {
            return internal_err!("the tags of a shared scan must read the same rows");
        }
        Ok(())
    }

    /// The plan of all rows and columns.
    pub(super) fn into_plan(self) -> Result<LogicalPlan> {
        let branches = match self {
            Self::Table(_, scan) => return Ok(Arc::unwrap_or_clone(scan)),
            Self::View(branches) => branches,
        };
        let mut inputs = Vec::with_capacity(branches.len());
        for branch in branches {
            let columns = branch.columns.into_iter();
            let columns = columns.map(|(name, expr)| expr.alias(name));
            let rows = LogicalPlanBuilder::from(Arc::unwrap_or_clone(branch.rows));
            inputs.push(Arc::new(rows.project(columns)?.build()?));
        }
        if let [only] = inputs.as_slice() {
            return Ok(LogicalPlan::clone(only));
        }
        Ok(LogicalPlan::Union(Union::try_new(inputs)?))
    }
}

impl ViewBranch {
    /// Adds the columns of `other`, and returns whether the branches are compatible.
    fn add_columns(&mut self, other: &Self) -> bool {
        self.rows == other.rows
            && other.columns.iter().all(|(name, expr)| {
                let own = self.columns.entry(name.clone());
                *own.or_insert_with(|| expr.clone()) == *expr
            })
    }
}

fn column_names(plan: &LogicalPlan) -> impl Iterator<Item = &String> {
    plan.schema().fields().iter().map(|field| field.name())
}

fn has_same_names(left: &LogicalPlan, right: &LogicalPlan) -> bool {
    column_names(left).eq(column_names(right))
}

/// The branches of `plan`, with its column names; `None`: it is not such a view.
fn branches(plan: &LogicalPlan) -> Option<Vec<ViewBranch>> {
    let mut found = Vec::new();
    match plan {
        LogicalPlan::Projection(view) if is_joined_scans(&view.input) => {
            let is_rowwise = view.expr.iter().all(|expr| unqualified(expr).is_some());
            let exprs = view.expr.iter();
            let exprs = exprs.map(|expr| expr.clone().unalias_nested().data);
            let exprs = is_rowwise.then(|| exprs.collect())?;
            found.push(named(plan, Arc::clone(&view.input), exprs)?);
        }
        LogicalPlan::Projection(outer) => {
            for branch in branches(&outer.input)? {
                let exprs = selected(outer, &branch)?;
                found.push(named(plan, branch.rows, exprs)?);
            }
        }
        LogicalPlan::Union(_) | LogicalPlan::SubqueryAlias(_) => {
            for input in plan.inputs() {
                for mut branch in branches(input)? {
                    let exprs = column_names(input).map(|name| branch.columns.remove(name));
                    let exprs = exprs.collect::<Option<Vec<Expr>>>()?;
                    found.push(named(plan, branch.rows, exprs)?);
                }
            }
        }
        _ => return None,
    }
    Some(found)
}

/// A branch whose `exprs` are the columns of `view` in order; `None` if two have the same name.
fn named(view: &LogicalPlan, rows: Arc<LogicalPlan>, exprs: Vec<Expr>) -> Option<ViewBranch> {
    let count = exprs.len();
    let columns: BTreeMap<String, Expr> = column_names(view).cloned().zip(exprs).collect();
    (columns.len() == count).then_some(ViewBranch { rows, columns })
}

/// The expressions of `outer` over the rows of `branch`, if it only selects and casts columns, as
/// type coercion does between nested unions.
fn selected(outer: &Projection, branch: &ViewBranch) -> Option<Vec<Expr>> {
    let source = |expr: &Expr| branch.columns.get(&expr.try_as_col()?.name).cloned();
    let mut exprs = Vec::with_capacity(outer.expr.len());
    for expr in &outer.expr {
        exprs.push(match expr.clone().unalias_nested().data {
            Expr::Cast(mut cast) => {
                *cast.expr = source(&cast.expr)?;
                Expr::Cast(cast)
            }
            other => source(&other)?,
        });
    }
    Some(exprs)
}

/// Whether `plan` only filters and joins table scans.
fn is_joined_scans(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::Filter(filter) => {
            unqualified(&filter.predicate).is_some() && is_joined_scans(&filter.input)
        }
        LogicalPlan::Join(join) => {
            join.filter.iter().all(|on| unqualified(on).is_some())
                && is_joined_scans(&join.left)
                && is_joined_scans(&join.right)
        }
        _ => filtered_scan(plan).is_some(),
    }
}
