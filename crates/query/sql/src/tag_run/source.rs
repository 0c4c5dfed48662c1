//! The rows that tags aggregate in a shared scan: a table, or a view with lookups or several
//! branches, such as that of a business event.
//!
//! Each tag's view has only the columns that the tag reads. Views whose branches have the same
//! `FROM` and `WHERE` have the same rows, so one view with all their columns serves every tag.
//! A lookup, which is a `LEFT JOIN` on the key of a reference table, does not change the rows.

use std::collections::BTreeMap;
use std::sync::Arc;

use datafusion::common::{Result, internal_err};
use datafusion::datasource::source_as_provider;
use datafusion::logical_expr::utils::split_conjunction;
use datafusion::logical_expr::{
    Expr, Filter, Join, JoinType, LogicalPlan, LogicalPlanBuilder, Operator, Projection, TableScan,
    Union,
};
use tagma_core::schema::{Name, TableKind};

use super::shape::{filtered_scan, unqualified};
use crate::lowering::is_key_type;
use crate::tables::ShardTable;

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
    /// Its `FROM` and `WHERE`, without `lookups`.
    rows: Arc<LogicalPlan>,
    lookups: Vec<Lookup>,
    /// Expressions over `rows` and `lookups` by the view's column names.
    columns: BTreeMap<String, Expr>,
}

/// A `LEFT JOIN` that matches at most one row.
#[derive(Clone, PartialEq)]
struct Lookup {
    table: Arc<LogicalPlan>,
    on: Expr,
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

    /// The plan of all rows and columns. The table of a lookup is the build side of its join.
    pub(super) fn into_plan(self) -> Result<LogicalPlan> {
        let branches = match self {
            Self::Table(_, scan) => return Ok(Arc::unwrap_or_clone(scan)),
            Self::View(branches) => branches,
        };
        let mut inputs = Vec::with_capacity(branches.len());
        for branch in branches {
            let columns = branch.columns.into_iter();
            let columns = columns.map(|(name, expr)| expr.alias(name));
            let mut rows = LogicalPlanBuilder::from(Arc::unwrap_or_clone(branch.rows));
            for Lookup { table, on } in branch.lookups {
                let table = LogicalPlanBuilder::from(Arc::unwrap_or_clone(table));
                rows = table.join_on(rows.build()?, JoinType::Right, [on])?;
            }
            inputs.push(Arc::new(rows.project(columns)?.build()?));
        }
        if let [only] = inputs.as_slice() {
            return Ok(LogicalPlan::clone(only));
        }
        Ok(LogicalPlan::Union(Union::try_new(inputs)?))
    }
}

impl ViewBranch {
    /// A branch without columns over `plan`.
    fn over(plan: &Arc<LogicalPlan>) -> Self {
        Self::with_lookups(plan).unwrap_or_else(|| Self {
            rows: Arc::clone(plan),
            lookups: Vec::new(),
            columns: BTreeMap::new(),
        })
    }

    /// `None` unless `plan` adds a lookup, or filters without reading one.
    fn with_lookups(plan: &LogicalPlan) -> Option<Self> {
        match plan {
            LogicalPlan::Filter(filter) => {
                let mut branch = Self::over(&filter.input);
                let mut read = filter.predicate.column_refs().into_iter();
                if !read.all(|column| branch.rows.schema().has_column(column)) {
                    return None;
                }
                let own = Filter::try_new(filter.predicate.clone(), branch.rows).ok()?;
                branch.rows = Arc::new(LogicalPlan::Filter(own));
                Some(branch)
            }
            LogicalPlan::Join(join) => {
                let lookup = Lookup::of(join)?;
                let mut branch = Self::over(&join.left);
                branch.lookups.push(lookup);
                Some(branch)
            }
            _ => None,
        }
    }

    /// This branch with `exprs` as the columns of `view`; `None` if two have the same name.
    fn named(mut self, view: &LogicalPlan, exprs: Vec<Expr>) -> Option<Self> {
        let count = exprs.len();
        self.columns = column_names(view).cloned().zip(exprs).collect();
        (self.columns.len() == count).then_some(self)
    }

    /// Adds the columns of `other`, and returns whether the branches are compatible.
    fn add_columns(&mut self, other: &Self) -> bool {
        for lookup in &other.lookups {
            if !self.lookups.contains(lookup) {
                self.lookups.push(lookup.clone());
            }
        }
        self.rows == other.rows
            && other.columns.iter().all(|(name, expr)| {
                let own = self.columns.entry(name.clone());
                *own.or_insert_with(|| expr.clone()) == *expr
            })
    }
}

impl Lookup {
    fn of(join: &Join) -> Option<Self> {
        let LogicalPlan::TableScan(scan) = join.right.as_ref() else {
            return None;
        };
        let key = declared_key(scan, TableKind::Reference)?;
        let on = join.filter.as_ref()?;
        let conditions = split_conjunction(on);
        let is_matched = |name: &Name| {
            let mut matched = conditions
                .iter()
                .filter_map(|own| matched_column(join, own));
            matched.any(|column| column == name.as_str())
        };
        let is_lookup = join.join_type == JoinType::Left
            && join.on.is_empty()
            && !key.is_empty()
            && key.iter().all(is_matched);
        is_lookup.then(|| Self {
            table: Arc::clone(&join.right),
            on: on.clone(),
        })
    }
}

/// The name of the right column, if `condition` is `left = right` for columns of the same type.
fn matched_column<'a>(join: &Join, condition: &'a Expr) -> Option<&'a str> {
    let Expr::BinaryExpr(pair) = condition else {
        return None;
    };
    let column = pair.right.try_as_col()?;
    let own = pair.left.try_as_col()?;
    let (_, left) = join.left.schema().qualified_field_from_column(own).ok()?;
    let (_, right) = join
        .right
        .schema()
        .qualified_field_from_column(column)
        .ok()?;
    let is_match = pair.op == Operator::Eq
        && left.data_type() == right.data_type()
        && is_key_type(left.data_type());
    is_match.then_some(column.name.as_str())
}

/// The key of the table that `scan` reads, if the table is of this kind. A derived table stands for
/// the stored table of its orders.
pub(super) fn declared_key(scan: &TableScan, kind: TableKind) -> Option<Vec<Name>> {
    let provider = source_as_provider(&scan.source).ok()?;
    let definition = provider.downcast_ref::<ShardTable>()?.definition();
    let table = *definition.stored_tables().first()?;
    (table.kind == kind).then(|| table.key.clone())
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
            found.push(ViewBranch::over(&view.input).named(plan, exprs)?);
        }
        LogicalPlan::Projection(outer) => {
            for branch in branches(&outer.input)? {
                let exprs = selected(outer, &branch)?;
                found.push(branch.named(plan, exprs)?);
            }
        }
        LogicalPlan::Union(_) | LogicalPlan::SubqueryAlias(_) => {
            for input in plan.inputs() {
                for mut branch in branches(input)? {
                    let exprs = column_names(input).map(|name| branch.columns.remove(name));
                    let exprs = exprs.collect::<Option<Vec<Expr>>>()?;
                    found.push(branch.named(plan, exprs)?);
                }
            }
        }
        _ => return None,
    }
    Some(found)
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
