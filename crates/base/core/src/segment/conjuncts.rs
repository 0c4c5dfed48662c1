//! Inspects an expression: its conjuncts, its leaves, and the objects and features it uses.

use std::{collections::BTreeSet, sync::LazyLock};

use super::{
    rows::Aggregate,
    tree::{Expr, Scalar},
    version::VersionChoice,
};
use crate::{business_event::MetricRef, schema::Name, sql_summary::TimeUse};

/// The alias of a table's event column, which labels the steps of a path by default.
pub(super) static EVENT: LazyLock<Name> =
    LazyLock::new(|| Name::new("event").expect("a valid name"));

/// The operands of a top-level AND in written order, or else just the expression itself.
pub fn conjuncts(expr: &Expr) -> Vec<&Expr> {
    match expr {
        Expr::And(items) => items.iter().collect(),
        other => vec![other],
    }
}

/// Every leaf, `segment('…')`, `list('…')`, `top(…)`, `sample(…)` and `bucket(…)` in written order.
/// Each is a set that can be printed and bound alone. Their arguments are not searched, and `TRUE`
/// and `FALSE` are omitted.
pub fn leaves(expr: &Expr) -> Vec<&Expr> {
    let mut found = Vec::new();
    let mut open = vec![expr];
    while let Some(expr) = open.pop() {
        match expr {
            Expr::Leaf(_)
            | Expr::Segment(_)
            | Expr::List(_)
            | Expr::Top { .. }
            | Expr::Sample { .. }
            | Expr::Bucket { .. } => found.push(expr),
            Expr::Not(inner) => open.push(inner),
            Expr::And(items) | Expr::Or(items) => open.extend(items.iter().rev()),
            Expr::All | Expr::Nothing => {}
        }
    }
    found
}

/// The saved segments that the expression references directly, in written order.
pub fn references(expr: &Expr) -> Vec<&Name> {
    let segment = |set: &'_ Expr| matches!(set, Expr::Segment(_));
    named(expr, segment)
}

/// The static lists that the expression references directly, in written order.
pub fn lists(expr: &Expr) -> Vec<&Name> {
    let list = |set: &'_ Expr| matches!(set, Expr::List(_));
    named(expr, list)
}

fn named(expr: &Expr, is_wanted: fn(&Expr) -> bool) -> Vec<&Name> {
    let mut found = Vec::new();
    let mut open = vec![expr];
    while let Some(expr) = open.pop() {
        if let Expr::Segment(name) | Expr::List(name) = expr
            && is_wanted(expr)
        {
            found.push(name);
        }
        let start = open.len();
        expr.each_child(&mut |child| open.push(child));
        open[start..].reverse();
    }
    found
}

impl Expr {
    /// The tags that the expression reads directly, not through nested segments.
    pub fn tags(&self) -> BTreeSet<&Name> {
        let mut found = BTreeSet::new();
        self.each_value(&mut |value| {
            if let Scalar::Tag(name) | Scalar::VersionedTag(name, _) = value {
                found.insert(name);
            }
        });
        found
    }

    /// How the expression itself depends on `as_of`, including its subqueries.
    pub fn time_use(&self) -> TimeUse {
        let mut found = TimeUse::default();
        self.each_value(&mut |value| match value {
            Scalar::Now => found.reads_instant = true,
            Scalar::Today | Scalar::DaysUntilAnniversary(_) => found.reads_date = true,
            Scalar::Shift { by, .. } => found.has_short_interval |= by.micros != 0,
            _ => {}
        });
        found
    }

    /// The tag versions that the expression selects with `previous()` and `at_version()`.
    pub fn tag_versions(&self) -> Vec<(&Name, VersionChoice)> {
        let mut found = Vec::new();
        self.each_value(&mut |value| {
            if let Scalar::VersionedTag(name, choice) = value {
                found.push((name, *choice));
            }
        });
        found
    }

    /// The tags by whose values `top()` chooses people.
    pub fn ranking_tags(&self) -> BTreeSet<&Name> {
        let mut found = BTreeSet::new();
        let mut open = vec![self];
        while let Some(expr) = open.pop() {
            if let Self::Top { metric, .. } = expr {
                found.extend(metric.tags());
            }
            expr.each_child(&mut |child| open.push(child));
        }
        found
    }

    /// The tables that the expression's subqueries read, without expanding nested segments.
    pub fn tables(&self) -> BTreeSet<&Name> {
        let mut found = BTreeSet::new();
        self.each_value(&mut |value| {
            let (table, join) = match value {
                Scalar::Subquery(query) => (&query.rows.table, &query.rows.join),
                Scalar::Exists(rows) => (&rows.table, &rows.join),
                Scalar::Sequence(sequence) => (&sequence.table, &None),
                Scalar::FunnelStep(funnel) => (&funnel.table, &None),
                Scalar::PathStep(path) => (&path.table, &None),
                _ => return,
            };
            found.insert(table);
            found.extend(join.as_ref().map(|join| &join.table));
        });
        found
    }

    /// The metrics that the expression references directly, such as `purchase.orders`.
    pub fn metrics(&self) -> BTreeSet<MetricRef> {
        let mut found = BTreeSet::new();
        self.each_value(&mut |value| {
            if let Scalar::Subquery(query) = value
                && query.aggregate == Aggregate::Metric
                && let Some(Scalar::Column(name)) = &query.argument
            {
                found.insert(MetricRef::from(name));
            }
        });
        found
    }

    /// The `WHERE` condition of each of its subqueries, sequences, funnels and paths over a table.
    pub fn row_filters(&self, table: &Name) -> Vec<Option<&Scalar>> {
        let mut found = Vec::new();
        self.each_value(&mut |value| {
            let (read, filter) = match value {
                Scalar::Subquery(query) => (&query.rows.table, &query.rows.filter),
                Scalar::Exists(rows) => (&rows.table, &rows.filter),
                Scalar::Sequence(sequence) => (&sequence.table, &sequence.filter),
                Scalar::FunnelStep(funnel) => (&funnel.table, &funnel.filter),
                Scalar::PathStep(path) => (&path.table, &path.filter),
                _ => return,
            };
            if read == table {
                found.push(filter.as_ref());
            }
        });
        found
    }

    /// Every value in the expression, including those in its subqueries.
    pub fn values(&self) -> Vec<&Scalar> {
        let mut found = Vec::new();
        self.each_value(&mut |value| found.push(value));
        found
    }

    /// Names of the columns that its subqueries read, of whichever table.
    pub fn columns(&self) -> BTreeSet<&Name> {
        let mut found = BTreeSet::new();
        self.each_value(&mut |value| {
            let join = match value {
                Scalar::Column(column) => return found.extend([&column.name]),
                Scalar::Subquery(query) => &query.rows.join,
                Scalar::Exists(rows) => &rows.join,
                Scalar::PathStep(path) if path.label.is_none() => return found.extend([&*EVENT]),
                _ => return,
            };
            let pairs = join.iter().flat_map(|join| &join.on);
            found.extend(pairs.flat_map(|(own, joined)| [own, joined]));
        });
        found
    }
}

impl Scalar {
    /// The tags that the value reads, in written order, each once.
    pub fn tags(&self) -> Vec<&Name> {
        let mut found: Vec<&Name> = Vec::new();
        let mut open = vec![self];
        while let Some(scalar) = open.pop() {
            if let Self::Tag(name) | Self::VersionedTag(name, _) = scalar
                && !found.contains(&name)
            {
                found.push(name);
            }
            let start = open.len();
            scalar.each_child(&mut |child| open.push(child));
            open[start..].reverse();
        }
        found
    }
}
