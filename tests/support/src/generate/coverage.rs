//! Counts which features of the segment language a run's random queries have exercised.
//!
//! The generator reads these counts to favour the features that are rare so far.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    schema::{Name, TableKind, TagKind},
    segment::{
        Aggregate, ArithmeticOp, CompareOp, DateUnit, Expr, FunnelMode, Interval, Literal,
        PatternItem, Rows, Scalar,
    },
};

use crate::oracle::{World, scalar_parts};

/// Every feature that a run must cover: operators, types, depths and result sizes.
pub const FEATURES: [&str; 113] = [
    "all",
    "nothing",
    "and",
    "or",
    "not",
    "segment",
    "list",
    "tag bool",
    "tag category",
    "tag int",
    "tag decimal",
    "tag date",
    "tag timestamp",
    "tag set",
    "tag text",
    "literal null",
    "literal bool",
    "literal int",
    "literal decimal",
    "literal text",
    "literal date",
    "literal timestamp",
    "literal local timestamp",
    "now",
    "today",
    "=",
    "<>",
    "<",
    "<=",
    ">",
    ">=",
    "compare bool",
    "compare number",
    "compare text",
    "compare date",
    "compare timestamp",
    "in",
    "not in",
    "not in with null",
    "between",
    "not between",
    "like",
    "not like",
    "is null",
    "is not null",
    "leaf and",
    "leaf or",
    "leaf not",
    "+",
    "-",
    "*",
    "/",
    "shift months",
    "shift days",
    "shift micros",
    "shift back",
    "trunc year",
    "trunc quarter",
    "trunc month",
    "trunc week",
    "trunc day",
    "trunc hour",
    "trunc minute",
    "days_between",
    "date_part",
    "days_until_anniversary",
    "lower",
    "prefix",
    "contains",
    "has_any",
    "has_all",
    "order of text",
    "case",
    "case else",
    "coalesce",
    "count rows",
    "count",
    "count distinct",
    "sum",
    "min",
    "max",
    "avg",
    "first",
    "last",
    "exists",
    "where",
    "join",
    "rows of events",
    "rows of keyed",
    "rows of attributes",
    "growth",
    "growth infinite",
    "two subqueries",
    "sequence",
    "sequence any",
    "sequence run",
    "sequence time",
    "funnel_step",
    "funnel gap",
    "funnel exclude",
    "funnel strict_order",
    "funnel reentry",
    "funnel strict_increase",
    "funnel once",
    "order where",
    "depth 1",
    "depth 2",
    "depth 3",
    "depth 4",
    "depth 5",
    "depth 6",
    "few",
    "many",
];

/// The number of queries that used each feature.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Coverage {
    /// The total number of queries.
    pub asked: u64,
    /// The number of queries that matched no person or every person.
    pub degenerate: u64,
    counts: BTreeMap<&'static str, u64>,
}

impl Coverage {
    /// The number of queries that used the feature.
    pub fn count(&self, feature: &str) -> u64 {
        self.counts.get(feature).copied().unwrap_or(0)
    }

    /// Records a query that matched `answer` of `population` people.
    pub fn record(&mut self, world: &World, expr: &Expr, answer: usize, population: usize) {
        self.asked += 1;
        if answer == 0 || answer == population {
            self.degenerate += 1;
        }
        let size = if answer * 2 < population {
            "few"
        } else {
            "many"
        };
        let depth = format!("depth {}", depth(expr));
        let depth = FEATURES.into_iter().filter(|feature| *feature == depth);
        for feature in features(world, expr).into_iter().chain([size]).chain(depth) {
            *self.counts.entry(feature).or_default() += 1;
        }
    }

    /// Adds another run's counts.
    pub fn add(&mut self, other: &Self) {
        self.asked += other.asked;
        self.degenerate += other.degenerate;
        for (feature, count) in &other.counts {
            *self.counts.entry(feature).or_default() += count;
        }
    }

    /// Features seen less often than `times`, with their counts.
    pub fn below(&self, times: u64) -> Vec<(&'static str, u64)> {
        let counted = FEATURES
            .into_iter()
            .map(|feature| (feature, self.count(feature)));
        counted.filter(|(_, count)| *count < times).collect()
    }
}

/// The nesting depth of operators. A bare tag or literal counts as 1, as does one operator on them.
pub fn depth(expr: &Expr) -> usize {
    let below = |parts: &[Expr]| parts.iter().map(depth).max().unwrap_or(0);
    match expr {
        Expr::All | Expr::Nothing | Expr::Segment(_) | Expr::List(_) | Expr::Bucket { .. } => 1,
        Expr::And(parts) | Expr::Or(parts) => 1 + below(parts),
        Expr::Not(part) | Expr::Top { within: part, .. } | Expr::Sample { within: part, .. } => {
            1 + depth(part)
        }
        Expr::Leaf(scalar) => operators(scalar).max(1),
    }
}

fn operators(scalar: &Scalar) -> usize {
    let below = scalar_parts(scalar).into_iter().map(operators).max();
    match scalar {
        Scalar::Tag(_) | Scalar::Literal(_) | Scalar::Now | Scalar::Today | Scalar::Column(_) => 0,
        _ => 1 + below.unwrap_or(0),
    }
}

/// The features that an expression uses, except its depth and result size.
pub fn features(world: &World, expr: &Expr) -> BTreeSet<&'static str> {
    let mut found = BTreeSet::new();
    of_expr(world, expr, &mut found);
    found
}

fn of_expr(world: &World, expr: &Expr, found: &mut BTreeSet<&'static str>) {
    let (name, parts): (_, &[Expr]) = match expr {
        Expr::All => ("all", &[]),
        Expr::Nothing => ("nothing", &[]),
        Expr::And(parts) => ("and", parts),
        Expr::Or(parts) => ("or", parts),
        Expr::Not(part) => ("not", std::slice::from_ref(part)),
        Expr::Segment(_) => ("segment", &[]),
        Expr::List(_) => ("list", &[]),
        // These have their own test, since tie-breaking and sampling depend on OneIDs.
        Expr::Top { within: part, .. } | Expr::Sample { within: part, .. } => {
            return of_expr(world, part, found);
        }
        Expr::Bucket { .. } => return,
        Expr::Leaf(scalar) => return of_scalar(world, scalar, found),
    };
    found.insert(name);
    parts.iter().for_each(|part| of_expr(world, part, found));
}

fn of_scalar(world: &World, scalar: &Scalar, found: &mut BTreeSet<&'static str>) {
    match scalar {
        Scalar::Shift { by, .. } => of_interval(*by, found),
        Scalar::Subquery(query) => {
            found.insert(name_of(world, scalar));
            of_rows(world, &query.rows, found);
        }
        Scalar::Exists(rows) => {
            found.insert("exists");
            of_rows(world, rows, found);
        }
        Scalar::Sequence(sequence) => {
            found.insert("sequence");
            found.extend(sequence.pattern.items().iter().filter_map(item_name));
            found.extend(sequence.filter.as_ref().map(|_| "order where"));
            of_table(world, &sequence.table, found);
        }
        Scalar::FunnelStep(funnel) => {
            found.insert("funnel_step");
            found.extend(funnel.rule.gap.map(|_| "funnel gap"));
            found.extend(funnel.rule.modes.iter().copied().map(mode_name));
            found.extend(funnel.exclusion.as_ref().map(|_| "funnel exclude"));
            found.extend(funnel.filter.as_ref().map(|_| "order where"));
            of_table(world, &funnel.table, found);
        }
        Scalar::Growth { infinite: true, .. } => {
            found.insert("growth infinite");
        }
        Scalar::Case {
            otherwise: Some(_), ..
        } => {
            found.extend(["case", "case else"]);
        }
        Scalar::In { list, negated, .. } => {
            found.extend(list.iter().map(literal_name));
            found.insert(name_of(world, scalar));
            if *negated && list.contains(&Literal::Null) {
                found.insert("not in with null");
            }
        }
        _ => {
            found.insert(name_of(world, scalar));
        }
    }
    if let Scalar::Compare { left, .. } = scalar {
        found.extend(family(world, left));
    }
    if is_text_order(world, scalar) {
        found.insert("order of text");
    }
    for part in scalar_parts(scalar) {
        of_scalar(world, part, found);
    }
}

fn of_rows(world: &World, rows: &Rows, found: &mut BTreeSet<&'static str>) {
    of_table(world, &rows.table, found);
    found.extend(rows.filter.as_ref().map(|_| "where"));
    found.extend(rows.join.as_ref().map(|_| "join"));
}

fn of_table(world: &World, name: &Name, found: &mut BTreeSet<&'static str>) {
    // An earlier subquery of this expression has already recorded a table.
    if found.iter().any(|feature| feature.starts_with("rows of")) {
        found.insert("two subqueries");
    }
    let table = world.tables.get(name);
    found.extend(table.map(|table| match table.kind {
        TableKind::Events => "rows of events",
        TableKind::Keyed => "rows of keyed",
        TableKind::Attributes => "rows of attributes",
        TableKind::Reference => "rows of nobody",
    }));
}

/// Whether the scalar compares a text tag by order (`<`, `>`, BETWEEN and so on).
fn is_text_order(world: &World, scalar: &Scalar) -> bool {
    let value = match scalar {
        Scalar::Compare { op, left, .. } if !matches!(op, CompareOp::Eq | CompareOp::NotEq) => left,
        Scalar::Between { value, .. } => value,
        _ => return false,
    };
    let Scalar::Tag(name) = &**value else {
        return false;
    };
    let tag = world.tags.get(name);
    tag.is_some_and(|tag| tag.kind == TagKind::Text)
}

fn of_interval(by: Interval, found: &mut BTreeSet<&'static str>) {
    let parts = [
        (by.months != 0, "shift months"),
        (by.days != 0, "shift days"),
        (by.micros != 0, "shift micros"),
        (by.months < 0 || by.days < 0 || by.micros < 0, "shift back"),
    ];
    found.extend(
        parts
            .into_iter()
            .filter(|(has, _)| *has)
            .map(|(_, name)| name),
    );
}

/// The "compare TYPE" feature of a comparison whose left side is a tag.
fn family(world: &World, left: &Scalar) -> Option<&'static str> {
    match left {
        Scalar::Tag(name) => Some(match world.tags.get(name)?.kind {
            TagKind::Bool => "compare bool",
            TagKind::Category | TagKind::Text => "compare text",
            // Sets cannot be compared.
            TagKind::Set => return None,
            TagKind::Int | TagKind::Decimal { .. } => "compare number",
            TagKind::Date => "compare date",
            TagKind::Timestamp => "compare timestamp",
        }),
        _ => None,
    }
}

fn name_of(world: &World, scalar: &Scalar) -> &'static str {
    let not = |negated: bool, plain, other| if negated { other } else { plain };
    match scalar {
        Scalar::Tag(name) => world
            .tags
            .get(name)
            .map_or("tag", |tag| kind_name(tag.kind)),
        Scalar::Subquery(query) => aggregate_name(query.aggregate, query.argument.is_some()),
        Scalar::Exists(_) => "exists",
        Scalar::Sequence(_) => "sequence",
        Scalar::FunnelStep(_) => "funnel_step",
        Scalar::PathStep(_) => "path_step",
        Scalar::VersionedTag(..) => "tag version",
        Scalar::Column(_) => "column",
        Scalar::Growth { .. } => "growth",
        Scalar::Literal(literal) => literal_name(literal),
        Scalar::Now => "now",
        Scalar::Today => "today",
        Scalar::Compare { op, .. } => compare_name(*op),
        Scalar::In { negated, .. } => not(*negated, "in", "not in"),
        Scalar::Between { negated, .. } => not(*negated, "between", "not between"),
        Scalar::Like { negated, .. } => not(*negated, "like", "not like"),
        Scalar::IsNull { negated, .. } => not(*negated, "is null", "is not null"),
        Scalar::And(_) => "leaf and",
        Scalar::Or(_) => "leaf or",
        Scalar::Not(_) => "leaf not",
        Scalar::Arithmetic { op, .. } => arithmetic_name(*op),
        Scalar::Shift { .. } => "shift",
        Scalar::DateTrunc { unit, .. } => unit_name(*unit),
        Scalar::DaysBetween { .. } => "days_between",
        Scalar::DatePart { .. } => "date_part",
        Scalar::DaysUntilAnniversary(_) => "days_until_anniversary",
        Scalar::Lower(_) => "lower",
        Scalar::Prefix { .. } => "prefix",
        Scalar::Contains { .. } => "contains",
        Scalar::Has { all, .. } => not(*all, "has_any", "has_all"),
        Scalar::Case { .. } => "case",
        Scalar::Coalesce(_) => "coalesce",
    }
}

/// The feature of a pattern item between two conditions; `None` for a condition.
fn item_name(item: &PatternItem) -> Option<&'static str> {
    match item {
        PatternItem::Row(_) => None,
        PatternItem::Any => Some("sequence any"),
        PatternItem::Run => Some("sequence run"),
        PatternItem::After(..) => Some("sequence time"),
    }
}

pub(super) fn mode_name(mode: FunnelMode) -> &'static str {
    match mode {
        FunnelMode::StrictOrder => "funnel strict_order",
        FunnelMode::Reentry => "funnel reentry",
        FunnelMode::StrictIncrease => "funnel strict_increase",
        FunnelMode::Once => "funnel once",
    }
}

pub(super) fn aggregate_name(aggregate: Aggregate, has_argument: bool) -> &'static str {
    match aggregate {
        Aggregate::Count if !has_argument => "count rows",
        Aggregate::Count => "count",
        Aggregate::CountDistinct => "count distinct",
        Aggregate::Sum => "sum",
        Aggregate::Min => "min",
        Aggregate::Max => "max",
        Aggregate::Avg => "avg",
        Aggregate::First => "first",
        Aggregate::Last => "last",
        Aggregate::Metric => "metric",
    }
}

pub(super) fn kind_name(kind: TagKind) -> &'static str {
    match kind {
        TagKind::Bool => "tag bool",
        TagKind::Category => "tag category",
        TagKind::Int => "tag int",
        TagKind::Decimal { .. } => "tag decimal",
        TagKind::Date => "tag date",
        TagKind::Timestamp => "tag timestamp",
        TagKind::Set => "tag set",
        TagKind::Text => "tag text",
    }
}

fn literal_name(literal: &Literal) -> &'static str {
    match literal {
        Literal::Null => "literal null",
        Literal::Bool(_) => "literal bool",
        Literal::Int(_) => "literal int",
        Literal::Decimal { .. } => "literal decimal",
        Literal::Text(_) => "literal text",
        Literal::Date(_) => "literal date",
        Literal::Timestamp(_) => "literal timestamp",
        Literal::LocalTimestamp(_) => "literal local timestamp",
    }
}

pub(super) fn compare_name(op: CompareOp) -> &'static str {
    match op {
        CompareOp::Eq => "=",
        CompareOp::NotEq => "<>",
        CompareOp::Lt => "<",
        CompareOp::LtEq => "<=",
        CompareOp::Gt => ">",
        CompareOp::GtEq => ">=",
    }
}

pub(super) fn arithmetic_name(op: ArithmeticOp) -> &'static str {
    match op {
        ArithmeticOp::Add => "+",
        ArithmeticOp::Sub => "-",
        ArithmeticOp::Mul => "*",
        ArithmeticOp::Div => "/",
    }
}

pub(super) fn unit_name(unit: DateUnit) -> &'static str {
    match unit {
        DateUnit::Year => "trunc year",
        DateUnit::Quarter => "trunc quarter",
        DateUnit::Month => "trunc month",
        DateUnit::Week => "trunc week",
        DateUnit::Day => "trunc day",
        DateUnit::Hour => "trunc hour",
        DateUnit::Minute => "trunc minute",
    }
}
