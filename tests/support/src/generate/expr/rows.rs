//! Generates subqueries, EXISTS and growth, with conditions and arguments over columns.

use rand::RngExt;
use tagma_core::{
    schema::{Name, TableKind},
    segment::{Aggregate, ColumnRef, CompareOp, Join, Literal, Rows, Scalar, Subquery},
};

use super::{
    super::coverage::{aggregate_name, compare_name},
    Generator,
    value::Sort,
};

/// The coverage features of the aggregates that always return a number.
pub(super) const NUMBERS: [&str; 5] = ["count rows", "count", "count distinct", "sum", "avg"];

impl Generator<'_> {
    /// The one of `features` that the queries so far have used least.
    pub(super) fn rarest(&self, features: &[&'static str]) -> &'static str {
        let found = features.iter().min_by_key(|one| self.coverage.count(one));
        found.copied().unwrap_or("")
    }

    /// A random subquery of type `sort`, nested at most `depth` levels deep, which must be at least
    /// 1.
    pub(super) fn subquery(&mut self, sort: Sort, depth: usize) -> Scalar {
        use Aggregate::{Avg, Count, CountDistinct, First, Last, Max, Min, Sum};
        let numbers = [
            (Count, false),
            (Count, true),
            (CountDistinct, true),
            (Sum, true),
            (Avg, true),
        ];
        let any = [(Min, true), (Max, true), (First, true), (Last, true)];
        let mut aggregates = any.to_vec();
        if sort == Sort::Number {
            aggregates.extend(numbers);
        }
        let named: Vec<_> = aggregates
            .into_iter()
            .map(|(aggregate, has)| (aggregate_name(aggregate, has), (aggregate, has)))
            .collect();
        let (aggregate, has_argument) = self.choose(&named);
        let rows = self.source(aggregate.needs_time());
        self.rows = Some(rows);
        let argument = has_argument.then(|| {
            let sort = match aggregate {
                Count | CountDistinct => self.any_sort(),
                _ => sort,
            };
            let below = usize::from(depth > 2 && self.rng.random_bool(0.3));
            self.value(sort, below)
        });
        let filter = self.filter(depth);
        let mut rows = self.rows.take().expect("put there above");
        rows.filter = filter;
        Scalar::Subquery(Box::new(Subquery {
            aggregate,
            argument,
            rows,
        }))
    }

    /// A random EXISTS, nested at most `depth` levels deep, which must be at least 1.
    pub(super) fn exists(&mut self, depth: usize) -> Scalar {
        let rows = self.source(false);
        self.rows = Some(rows);
        let filter = self.filter(depth);
        let mut rows = self.rows.take().expect("put there above");
        rows.filter = filter;
        Scalar::Exists(Box::new(rows))
    }

    fn filter(&mut self, depth: usize) -> Option<Scalar> {
        let has_one = depth > 1 && self.rng.random_bool(0.8);
        has_one.then(|| self.condition(depth - 1, true))
    }

    /// A random table of people, sometimes joined to a reference table.
    pub(super) fn source(&mut self, needs_time: bool) -> Rows {
        let tables = self.world.tables.iter();
        let fitting = tables.filter(|(_, table)| {
            table.kind.is_of_people() && (table.time.is_some() || !needs_time)
        });
        let feature = |kind| match kind {
            TableKind::Keyed => "rows of keyed",
            TableKind::Attributes => "rows of attributes",
            TableKind::Events | TableKind::Reference => "rows of events",
        };
        let named: Vec<(&str, &Name)> = fitting
            .map(|(name, table)| (feature(table.kind), name))
            .collect();
        let table = self.choose(&named).clone();
        let wanted = if self.lags("join") { 0.6 } else { 0.2 };
        let join = self
            .partner(&table)
            .filter(|_| self.rng.random_bool(wanted));
        Rows {
            table,
            join,
            filter: None,
        }
    }

    /// A join to a reference table whose key columns `table` also has, under the same names.
    fn partner(&self, table: &Name) -> Option<Join> {
        let own = self.world.tables.get(table)?;
        let mut references = self.world.tables.iter().filter(|(_, reference)| {
            let has = |key: &Name| own.place(key).is_some();
            reference.kind == TableKind::Reference && reference.key.iter().all(has)
        });
        let (name, reference) = references.next()?;
        let pairs = reference.key.iter().map(|key| (key.clone(), key.clone()));
        Some(Join {
            table: name.clone(),
            on: pairs.collect(),
            through: None,
        })
    }

    /// Whether a subquery may be generated here: the world has tables, and this is not inside one.
    pub(super) fn has_rows(&self) -> bool {
        self.rows.is_none() && !self.world.tables.is_empty()
    }

    fn any_sort(&mut self) -> Sort {
        self.pick(&[
            Sort::Bool,
            Sort::Number,
            Sort::Text,
            Sort::Date,
            Sort::Timestamp,
        ])
    }

    /// A random column of type `sort` from the current subquery's tables.
    pub(super) fn column(&mut self, sort: Sort) -> Scalar {
        let rows = self.rows.clone().expect("asked in a subquery only");
        let mut found = Vec::new();
        for table in [
            Some(&rows.table),
            rows.join.as_ref().map(|join| &join.table),
        ] {
            let Some((name, table)) = table.and_then(|name| self.world.tables.get_key_value(name))
            else {
                continue;
            };
            let own = table.columns.iter();
            let own = own.filter(|(_, kind)| Sort::of(*kind) == sort);
            found.extend(own.map(|(column, _)| (name.clone(), column.clone())));
            // The aliases `ts` and `event` of the declared time and event columns.
            let aliases = [
                ("ts", &table.time, Sort::Timestamp),
                ("event", &table.event, Sort::Text),
            ];
            for (alias, declared, alias_sort) in aliases {
                if declared.is_some() && alias_sort == sort {
                    found.push((name.clone(), Name::new(alias).expect("a name")));
                }
            }
        }
        let (table, name) = self.pick(&found);
        let is_named = rows.join.is_some() || self.rng.random_bool(0.1);
        Scalar::Column(ColumnRef {
            table: is_named.then_some(table),
            name,
        })
    }

    /// A random comparison of a growth ratio, usually of two subqueries, with a number.
    pub(super) fn compare_growth(&mut self, depth: usize) -> Scalar {
        let side = |generator: &mut Self| match depth > 1 && generator.rng.random_bool(0.7) {
            true => generator.subquery(Sort::Number, depth - 1),
            false => generator.number(depth.saturating_sub(2)),
        };
        let current = Box::new(side(self));
        let base = Box::new(side(self));
        let growth = Scalar::Growth {
            current,
            base,
            infinite: self.choose(&[("growth", false), ("growth infinite", true)]),
        };
        let factor = Literal::Decimal {
            unscaled: self.rng.random_range(-5..=40),
            scale: 1,
        };
        if self.rng.random_bool(0.1) {
            return Scalar::In {
                value: Box::new(growth),
                list: vec![factor, Literal::Int(1), Literal::Int(0)],
                negated: self.rng.random_bool(0.5),
            };
        }
        let operators = [
            CompareOp::Lt,
            CompareOp::LtEq,
            CompareOp::Gt,
            CompareOp::GtEq,
            CompareOp::NotEq,
        ];
        let operators = operators.map(|op| (compare_name(op), op));
        Scalar::Compare {
            op: self.choose(&operators),
            left: Box::new(growth),
            right: Box::new(Scalar::Literal(factor)),
        }
    }
}
