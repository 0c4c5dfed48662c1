//! Lowers joins: of one owner's rows with each other, and of rows with a table of nobody.

use datafusion::common::{DFSchema, JoinType, NullEquality};
use datafusion::datasource::source_as_provider;
use datafusion::logical_expr::utils::conjunction;
use datafusion::logical_expr::{Expr, ExprSchemable, Join, LogicalPlan, Projection};
use tagma_blocks::{self as blocks, JoinKind, Plan};
use tagma_core::schema::TableKind;

use super::exprs::Exprs;
use super::program::{Lookup, Lowered, Lowering};
use crate::owners::{OwnerKey, owner_pair, owners_of};
use crate::tables::{PeopleTable, ShardTable};

/// One input of a join.
struct Side<'a> {
    plan: &'a LogicalPlan,
    keys: Vec<&'a Expr>,
    people: bool,
}

impl Lowering<'_> {
    pub(super) fn join(&mut self, join: &Join, needs_order: bool) -> Option<Lowered> {
        let owners = [owners_of(&join.left)?, owners_of(&join.right)?];
        let matches_null = join.null_equality == NullEquality::NullEqualsNull;
        let mut pairs = Vec::from_iter(&join.on);
        let mut conditions = Vec::from_iter(join.filter.clone());
        if owners.iter().all(|own| own.people) {
            let position = owner_pair(join, &owners[0], &owners[1])?;
            let key = owners[0].column(&join.on[position].0, join.left.schema())?;
            // Few rows share a table's key, so its codes find them, and the rest is compared.
            if !matches_null && key.key != OwnerKey::Person {
                let only = pairs.remove(position);
                let others = std::mem::replace(&mut pairs, vec![only]).into_iter();
                conditions.extend(others.map(|(l, r)| l.clone().eq(r.clone())));
            }
        }
        let mut left = Side {
            plan: &join.left,
            keys: pairs.iter().map(|(key, _)| key).collect(),
            people: owners[0].people,
        };
        let mut right = Side {
            plan: &join.right,
            keys: pairs.iter().map(|(_, key)| key).collect(),
            people: owners[1].people,
        };
        let looks_up_left = !left.people || (is_people(left.plan) && !is_people(right.plan));
        let (kind, is_swapped) = kind_of(join, looks_up_left && right.people)?;
        if is_swapped {
            std::mem::swap(&mut left, &mut right);
        }
        if right.people && !left.people {
            return None;
        }
        let both: DFSchema = left.plan.schema().join(right.plan.schema()).ok()?;
        let mut lowered = blocks::Join {
            kind,
            keys: self.keys(&left)?,
            matches_null,
            filter: None,
            ignores_order: !needs_order,
        };
        if let Some(condition) = conjunction(conditions) {
            lowered.filter = Some(Exprs::new(self.state, &both).lower(&condition)?);
        }
        let mut joined = self.joined(lowered, &left, &right, needs_order)?;
        if is_swapped && matches!(kind, JoinKind::Inner | JoinKind::Left) {
            let width = left.plan.schema().fields().len();
            let columns = (width..both.fields().len()).chain(0..width);
            let columns = columns.map(blocks::Expr::input).collect();
            joined = Lowered::of(Plan::Project(Box::new(joined.plan), columns));
        }
        Some(joined)
    }

    fn keys(&self, side: &Side<'_>) -> Option<Vec<blocks::Expr>> {
        let mut exprs = Exprs::new(self.state, side.plan.schema());
        side.keys.iter().map(|key| exprs.key(key)).collect()
    }

    fn joined(
        &mut self,
        join: blocks::Join,
        left: &Side<'_>,
        right: &Side<'_>,
        needs_order: bool,
    ) -> Option<Lowered> {
        for (l, r) in left.keys.iter().zip(&right.keys) {
            let data_type = l.get_type(left.plan.schema()).ok()?;
            (data_type == r.get_type(right.plan.schema()).ok()?).then_some(())?;
        }
        let keys = self.keys(right)?;
        let Lowered { plan, time } = self.rows(left.plan, needs_order)?;
        let input = Box::new(plan);
        self.is_worthwhile = true;
        let plan = if left.people && !right.people {
            let mut table = Lowering::new(self.state);
            let plan = table.rows(right.plan, true)?.plan;
            let program = table.finish(plan);
            self.lookups.push(Lookup { program, keys });
            Plan::Lookup(input, join, self.lookups.len() - 1)
        } else {
            let was_joined = std::mem::replace(&mut self.is_joined, true);
            let other = self.rows(right.plan, needs_order);
            self.is_joined = was_joined;
            Plan::Join(input, join, Box::new(other?.plan), keys)
        };
        Some(Lowered { plan, time })
    }
}

/// Whether `plan` has at most one row for each person, from the table `people`.
fn is_people(plan: &LogicalPlan) -> bool {
    match plan {
        LogicalPlan::TableScan(scan) => {
            source_as_provider(&scan.source).is_ok_and(|own| own.is::<PeopleTable>())
        }
        LogicalPlan::SubqueryAlias(_) | LogicalPlan::Filter(_) | LogicalPlan::Projection(_) => {
            plan.inputs().into_iter().all(is_people)
        }
        _ => false,
    }
}

/// The kind of `join`, and whether its sides change places.
fn kind_of(join: &Join, swaps_inner: bool) -> Option<(JoinKind, bool)> {
    Some(match join.join_type {
        _ if join.null_aware => return None,
        JoinType::Inner => (JoinKind::Inner, swaps_inner),
        JoinType::Left => (JoinKind::Left, false),
        JoinType::Right => (JoinKind::Left, true),
        JoinType::LeftSemi => (JoinKind::Semi, false),
        JoinType::RightSemi => (JoinKind::Semi, true),
        JoinType::LeftAnti => (JoinKind::Anti, false),
        JoinType::RightAnti => (JoinKind::Anti, true),
        JoinType::LeftMark => (JoinKind::Mark, false),
        JoinType::RightMark => (JoinKind::Mark, true),
        JoinType::Full => return None,
    })
}

/// The input of `projection`, without a lookup of which it reads nothing. The view of a business
/// event has all its lookups, and each finds at most one row.
pub(super) fn without_unread_lookup(projection: &Projection) -> &LogicalPlan {
    let LogicalPlan::Join(join) = projection.input.as_ref() else {
        return &projection.input;
    };
    let mut columns = projection.expr.iter().flat_map(Expr::column_refs);
    let is_read = columns.any(|column| !join.left.schema().has_column(column));
    if join.join_type != JoinType::Left || is_read || !is_by_reference_key(join) {
        return &projection.input;
    }
    &join.left
}

fn is_by_reference_key(join: &Join) -> bool {
    let LogicalPlan::TableScan(scan) = join.right.as_ref() else {
        return false;
    };
    let provider = source_as_provider(&scan.source).ok();
    let table = provider
        .as_ref()
        .and_then(|own| own.downcast_ref::<ShardTable>());
    let joined = || join.on.iter().filter_map(|(_, key)| key.try_as_col());
    table.map(ShardTable::definition).is_some_and(|table| {
        let mut key = table.key.iter();
        table.kind == TableKind::Reference
            && !table.key.is_empty()
            && key.all(|name| joined().any(|column| column.name == name.as_str()))
    })
}
