//! Which columns of an optimized plan determine the owner of their row: a person or a guest.
//!
//! Rows with equal values there are in one block of one shard. So a join on such a column, groups
//! by it and a count of its values need no other shard. Unlike `analyse`, which judges the SQL
//! of tags as it was written, this knows that an order's number has one owner, and that the `oneid`
//! of a guest is NULL.

use std::collections::BTreeMap;

use arrow::datatypes::DataType;
use datafusion::common::tree_node::{TreeNode, TreeNodeRecursion};
use datafusion::common::{DFSchema, JoinType, NullEquality};
use datafusion::datasource::source_as_provider;
use datafusion::logical_expr::expr::AggregateFunction;
use datafusion::logical_expr::utils::split_conjunction;
use datafusion::logical_expr::{Expr, Join, LogicalPlan, TableScan};
use tagma_core::id::Owners;
use tagma_core::schema::{Derivation, Name, TableSchema};

use crate::arrow_types::ONEID;
use crate::tables::ShardTable;

/// What the values of a column are.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum OwnerKey {
    /// The `oneid` of the row.
    Person,
    /// The table-wide key of this table, also in its children: see [`reads_parent_key`].
    Key(Name),
    /// Always NULL.
    Null,
}

/// A column whose values, other than NULL, determine the owner.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OwnerColumn {
    pub(crate) key: OwnerKey,
    pub(crate) is_nullable: bool,
}

/// What is known about rows that each have one owner, or that every shard has in full.
#[derive(Debug, Clone, Default)]
pub(crate) struct Owned {
    /// Whether they have owners.
    pub(crate) people: bool,
    /// By position.
    columns: BTreeMap<usize, OwnerColumn>,
}

impl OwnerColumn {
    /// Whether it is the `oneid` of every row.
    pub(crate) fn is_person(&self) -> bool {
        self.key == OwnerKey::Person && !self.is_nullable
    }
}

impl Owned {
    /// What `expr` is, over rows with `schema`.
    pub(crate) fn column(&self, expr: &Expr, schema: &DFSchema) -> Option<OwnerColumn> {
        match unaliased(expr) {
            Expr::Column(column) => {
                let position = schema.maybe_index_of_column(column)?;
                self.columns.get(&position).cloned()
            }
            Expr::Literal(value, _) if value.is_null() => Some(OwnerColumn {
                key: OwnerKey::Null,
                is_nullable: true,
            }),
            // Different integers have different texts.
            Expr::Cast(cast) if *cast.field.data_type() == DataType::Utf8 => {
                let own = self.column(&cast.expr, schema)?;
                let Expr::Column(column) = cast.expr.as_ref() else {
                    return None;
                };
                let (_, field) = schema.qualified_field_from_column(column).ok()?;
                let is_integer = field.data_type().is_integer();
                (is_integer && matches!(own.key, OwnerKey::Key(_))).then_some(own)
            }
            _ => None,
        }
    }

    /// Whether rows with equal `keys` have one owner.
    pub(crate) fn are_separate(&self, keys: &[Expr], schema: &DFSchema) -> bool {
        let mut columns = keys.iter().filter_map(|key| self.column(key, schema));
        !self.people || columns.any(|column| !column.is_nullable)
    }

    /// Whether `call` counts the different values of such a column, so that shards' counts add up.
    pub(crate) fn counts_owners(&self, call: &AggregateFunction, schema: &DFSchema) -> bool {
        let is_owner = |argument| self.column(argument, schema).is_some();
        self.people
            && call.params.distinct
            && call.func.name() == "count"
            && matches!(call.params.args.as_slice(), [only] if is_owner(only))
    }

    /// The positions of the columns that are the `oneid` of every row.
    pub(crate) fn oneids(&self) -> impl Iterator<Item = usize> {
        let columns = self.columns.iter().filter(|(_, own)| own.is_person());
        columns.map(|(position, _)| *position)
    }

    fn projected(&self, exprs: &[Expr], schema: &DFSchema) -> Self {
        let columns = exprs.iter().map(|expr| self.column(expr, schema));
        let columns = columns.enumerate().filter_map(|(at, own)| Some((at, own?)));
        Self {
            people: self.people,
            columns: columns.collect(),
        }
    }

    fn set_not_null(&mut self, expr: &Expr, schema: &DFSchema) {
        if let Expr::Column(column) = expr
            && let Some(position) = schema.maybe_index_of_column(column)
            && let Some(own) = self.columns.get_mut(&position)
        {
            own.is_nullable &= own.key == OwnerKey::Null;
        }
    }
}

/// What is known about the rows of `plan`; `None` if one may depend on several owners.
pub(crate) fn owners_of(plan: &LogicalPlan) -> Option<Owned> {
    let mut has_subquery = false;
    let walked = plan.apply_subqueries(|_| {
        has_subquery = true;
        Ok(TreeNodeRecursion::Stop)
    });
    walked.ok().filter(|_| !has_subquery)?;
    match plan {
        LogicalPlan::TableScan(scan) => scan.fetch.is_none().then(|| of_scan(scan)),
        LogicalPlan::Values(_) | LogicalPlan::EmptyRelation(_) => Some(Owned::default()),
        LogicalPlan::SubqueryAlias(alias) => owners_of(&alias.input),
        LogicalPlan::Sort(sort) if sort.fetch.is_none() => owners_of(&sort.input),
        LogicalPlan::Projection(projection) => {
            let input = &projection.input;
            Some(owners_of(input)?.projected(&projection.expr, input.schema()))
        }
        LogicalPlan::Filter(filter) => {
            let mut rows = owners_of(&filter.input)?;
            for condition in split_conjunction(&filter.predicate) {
                if let Expr::IsNotNull(expr) = condition {
                    rows.set_not_null(expr, filter.input.schema());
                }
            }
            Some(rows)
        }
        LogicalPlan::Aggregate(aggregate) => {
            let rows = owners_of(&aggregate.input)?;
            let keys = &aggregate.group_expr;
            let schema = aggregate.input.schema();
            let has_sets = keys.iter().any(|key| matches!(key, Expr::GroupingSet(_)));
            (!has_sets && rows.are_separate(keys, schema)).then(|| rows.projected(keys, schema))
        }
        LogicalPlan::Window(window) => {
            let rows = owners_of(&window.input)?;
            let is_separate = |expr: &Expr| {
                matches!(unaliased(expr), Expr::WindowFunction(call)
                    if rows.are_separate(&call.params.partition_by, window.input.schema()))
            };
            window.window_expr.iter().all(is_separate).then_some(rows)
        }
        LogicalPlan::Join(join) => of_join(join),
        LogicalPlan::Union(union) => {
            let mut inputs = union.inputs.iter().map(|input| owners_of(input));
            let first = inputs.next()??;
            inputs.try_fold(first, |all, own| united(all, &own?))
        }
        _ => None,
    }
}

/// Whether `plan` reads a child table's column with the key of its parent. While the child follows
/// its parent to another owner (ADR 135), equal values there can have two owners.
pub(crate) fn reads_parent_key(plan: &LogicalPlan) -> bool {
    let found = plan.exists(|node| {
        let LogicalPlan::TableScan(scan) = node else {
            return Ok(false);
        };
        let provider = source_as_provider(&scan.source)?;
        let table = provider.downcast_ref::<ShardTable>();
        let key = table.and_then(|table| keyed_table(table.definition())?.parent_key());
        let is_read = |name: &Name| {
            let columns = &scan.projected_schema;
            columns.has_column_with_unqualified_name(name.as_str())
        };
        Ok(key.is_some_and(|key| key.iter().any(is_read)))
    });
    found.unwrap_or(true)
}

fn of_scan(scan: &TableScan) -> Owned {
    let mut owned = Owned {
        people: scan.source.schema().index_of(ONEID).is_ok(),
        columns: BTreeMap::new(),
    };
    let provider = source_as_provider(&scan.source).ok();
    let table = provider
        .as_ref()
        .and_then(|own| own.downcast_ref::<ShardTable>());
    let keys = table.and_then(|table| keyed_table(table.definition()));
    let keys = keys.map_or_else(Vec::new, table_keys);
    for (position, field) in scan.projected_schema.fields().iter().enumerate() {
        let key = keys.iter().find(|(name, _)| name.as_str() == field.name());
        let person = (field.name() == ONEID).then_some(OwnerColumn {
            key: OwnerKey::Person,
            is_nullable: false,
        });
        let column = key.map(|(_, column)| column.clone()).or(person);
        let column = column.filter(|_| owned.people);
        owned.columns.extend(column.map(|own| (position, own)));
    }
    owned
}

/// The stored table whose keys determine the owners of the rows of `table`.
fn keyed_table(table: &TableSchema) -> Option<&TableSchema> {
    match table.derivation.as_deref() {
        // The children of a missing parent wait on any shard.
        Some(Derivation::Unowned { owners, .. }) if *owners != Owners::Guests => None,
        Some(Derivation::Unowned { table, .. } | Derivation::Facts { rows: table, .. }) => {
            keyed_table(table)
        }
        Some(Derivation::Lines(join)) => keyed_table(&join.orders.rows.sources.first()?.table),
        Some(Derivation::Elements { .. }) => None,
        None => Some(table),
    }
}

/// The columns of a stored `table` that have a table-wide key.
fn table_keys(table: &TableSchema) -> Vec<(&Name, OwnerColumn)> {
    let key_of = |table: &Name, is_nullable| OwnerColumn {
        key: OwnerKey::Key(table.clone()),
        is_nullable,
    };
    let mut keys = Vec::new();
    if let (Some([column]), Some(parent)) = (table.parent_key(), &table.parent) {
        keys.push((column, key_of(&parent.table, false)));
    }
    // A converted table keeps its rows without a key. A child is never converted.
    if let ([column], true) = (table.key.as_slice(), table.has_table_keys()) {
        keys.push((column, key_of(&table.name, table.parent.is_none())));
    }
    keys
}

/// The position of a pair of keys of `join` that only rows of one owner can share. A table's key
/// comes before `oneid`, because it has fewer rows.
pub(crate) fn owner_pair(join: &Join, left: &Owned, right: &Owned) -> Option<usize> {
    let pairs = join.on.iter().enumerate().filter_map(|(position, (l, r))| {
        let l = left.column(l, join.left.schema())?;
        let r = right.column(r, join.right.schema())?;
        let pairs_nulls =
            join.null_equality == NullEquality::NullEqualsNull && l.is_nullable && r.is_nullable;
        (l.key == r.key && !pairs_nulls).then_some((l.key == OwnerKey::Person, position))
    });
    pairs.min().map(|(_, position)| position)
}

fn of_join(join: &Join) -> Option<Owned> {
    let mut left = owners_of(&join.left)?;
    let mut right = owners_of(&join.right)?;
    let people = left.people || right.people;
    if join.null_aware && right.people {
        return None;
    }
    if left.people && right.people {
        owner_pair(join, &left, &right)?;
    }
    if join.null_equality == NullEquality::NullEqualsNothing {
        use JoinType::{Inner, LeftSemi, RightSemi};
        for (l, r) in &join.on {
            if matches!(join.join_type, Inner | LeftSemi | RightSemi) {
                left.set_not_null(l, join.left.schema());
                right.set_not_null(r, join.right.schema());
            }
        }
    }
    let set_nullable = |side: &mut Owned| {
        let columns = side.columns.values_mut();
        columns.for_each(|column| column.is_nullable = true);
    };
    // Each shard would return the unmatched rows of a table of nobody once more.
    let keeps = |side: &Owned| (side.people == people).then_some(());
    match join.join_type {
        JoinType::Inner => {}
        JoinType::Left => keeps(&left).map(|()| set_nullable(&mut right))?,
        JoinType::Right => keeps(&right).map(|()| set_nullable(&mut left))?,
        JoinType::LeftSemi | JoinType::LeftAnti | JoinType::LeftMark => {
            return keeps(&left).map(|()| left);
        }
        JoinType::RightSemi | JoinType::RightAnti | JoinType::RightMark => {
            return keeps(&right).map(|()| right);
        }
        JoinType::Full => return None,
    }
    let offset = join.left.schema().fields().len();
    let shifted = right
        .columns
        .into_iter()
        .map(|(at, own)| (offset + at, own));
    left.columns.extend(shifted);
    Some(Owned { people, ..left })
}

fn united(mut all: Owned, other: &Owned) -> Option<Owned> {
    all.columns.retain(|position, own| {
        let Some(other) = other.columns.get(position) else {
            return false;
        };
        if own.key == OwnerKey::Null {
            own.key = other.key.clone();
        }
        own.is_nullable |= other.is_nullable;
        own.key == other.key || other.key == OwnerKey::Null
    });
    (all.people == other.people).then_some(all)
}

/// `expr` without aliases.
pub(crate) fn unaliased(expr: &Expr) -> &Expr {
    match expr {
        Expr::Alias(alias) => unaliased(&alias.expr),
        other => other,
    }
}
