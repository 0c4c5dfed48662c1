//! Splits the conditions of queries into what the timeline index decides and what needs columns.

use std::collections::{BTreeSet, HashMap};

use tagma_core::schema::Name;
use tagma_core::segment::scalar::matches;
use tagma_core::segment::{Aggregate, CompareOp, Node, NodeKind, RowFigure, RowQuery, RowSource};
use tagma_core::{Value, ValueType};
use tagma_engine::timeline::{RowFilter, TimeRange};

use super::in_order::ordered_conditions;
use super::span::Span;
use crate::run::{Bounds, EventCode, has_timeline};
use crate::tables::Error;

/// More queries are scanned: each has a filter for each section.
const QUERIES_MAX: usize = 64;

/// Tests that must all be TRUE, by what they read.
pub(super) struct SplitTests {
    /// They read the event column at most.
    events: Vec<Node>,
    /// The comparisons of the time with constants.
    times: TimeRange,
    pub(super) rest: Vec<Node>,
}

pub(super) struct QueryPlan {
    pub(super) tests: SplitTests,
    /// For a sequence or funnel: whether rows matter that satisfy none of its conditions.
    sees_others: Option<bool>,
    /// Those conditions, each with its bit.
    conditions: Vec<(u64, SplitTests)>,
}

/// How the queries over one source use the index.
pub(super) struct IndexPlan<'p> {
    pub(super) source: &'p RowSource,
    pub(super) queries: Vec<QueryPlan>,
    /// Places of the columns that must be read from Parquet.
    pub(super) columns: BTreeSet<usize>,
    /// Whether an aggregate also needs the time and the arrival of rows.
    pub(super) needs_order: bool,
    /// By event and query: its entry of [`RowFilter::by_code`].
    by_event: HashMap<Option<String>, Vec<u64>>,
}

impl<'p> IndexPlan<'p> {
    /// `None` if the source must be scanned.
    pub(super) fn of(source: &'p RowSource, queries: &[&RowQuery]) -> Option<Self> {
        let is_plain = source.time.is_none() && source.references().next().is_none();
        if !has_timeline(&source.table) || !is_plain || queries.len() > QUERIES_MAX {
            return None;
        }
        let plans = queries.iter().map(|query| QueryPlan::of(source, query));
        let mut plan = Self {
            source,
            queries: plans.collect::<Option<_>>()?,
            columns: BTreeSet::new(),
            needs_order: false,
            by_event: HashMap::new(),
        };
        for (query, own) in queries.iter().zip(&plan.queries) {
            let mut read: Vec<&Node> = own.tests.rest.iter().chain(&query.checks).collect();
            if let RowFigure::Aggregate(aggregate, argument) = &query.figure {
                plan.needs_order |= matches!(aggregate, Aggregate::First | Aggregate::Last);
                read.extend(argument);
            }
            plan.columns
                .extend(query.occurrence.iter().flat_map(|key| &key.columns));
            plan.columns.extend(read.into_iter().flat_map(columns_of));
        }
        Some(plan)
    }

    /// By query, what it selects from a section with these codes and bounds of time; `None` if
    /// that is nothing.
    pub(super) fn filters(
        &mut self,
        codes: &[EventCode],
        times: Option<Bounds>,
    ) -> Result<Vec<Option<RowFilter>>, Error> {
        for code in codes {
            if !self.by_event.contains_key(&code.event) {
                let event = code.event.clone().map_or(Value::Null, Value::Text);
                let bits = self.queries.iter().map(|query| query.bits(&event));
                let bits = bits.collect::<Result<_, _>>()?;
                self.by_event.insert(code.event.clone(), bits);
            }
        }
        let filter = |(number, query): (usize, &QueryPlan)| {
            let needs_time = query.sees_others.is_some() || query.tests.times != TimeRange::ALL;
            let bits = |code: &EventCode| match code.has_time || !needs_time {
                true => self.by_event[&code.event][number],
                false => 0,
            };
            query.filter(codes.iter().map(bits).collect(), times)
        };
        Ok(self.queries.iter().enumerate().map(filter).collect())
    }
}

impl QueryPlan {
    /// `None` for a sequence or funnel that reads other columns than the event and the time, or
    /// other tables.
    fn of(source: &RowSource, query: &RowQuery) -> Option<Self> {
        if matches!(query.figure, RowFigure::FunnelPart(_)) {
            return None;
        }
        let mut plan = Self {
            tests: SplitTests::of(source, &query.tests),
            sees_others: None,
            conditions: Vec::new(),
        };
        let Some((conditions, sees_others)) = ordered_conditions(&query.figure) else {
            return Some(plan);
        };
        plan.sees_others = Some(sees_others);
        for (bit, condition) in conditions {
            let tests = SplitTests::of(source, &condition.tests);
            if !tests.rest.is_empty() || !condition.checks.is_empty() {
                return None;
            }
            plan.conditions.push((bit, tests));
        }
        (plan.tests.rest.is_empty() && query.checks.is_empty()).then_some(plan)
    }

    /// The entry of [`RowFilter::by_code`] for `event`.
    fn bits(&self, event: &Value) -> Result<u64, Error> {
        let passes = |tests: &SplitTests| {
            let mut each = tests.events.iter();
            let all = each.try_fold(true, |all, test| {
                Ok(all & matches(test, &mut |_| event.clone())?)
            });
            all.map_err(Error::Row)
        };
        let mut bits = 0;
        for (bit, tests) in &self.conditions {
            if passes(tests)? {
                bits |= bit;
            }
        }
        let is_unseen = bits == 0 && self.sees_others == Some(false);
        if is_unseen || !passes(&self.tests)? {
            return Ok(0);
        }
        Ok(bits | RowFilter::SELECTED)
    }

    fn filter(&self, by_code: Vec<u64>, bounds: Option<Bounds>) -> Option<RowFilter> {
        let stored = bounds.map_or(TimeRange::ALL, |bounds| TimeRange {
            first: bounds.min,
            last: bounds.max,
        });
        let wanted = self.tests.times.intersection(stored);
        let times = if wanted == stored {
            TimeRange::ALL
        } else {
            wanted
        };
        let timed = self.conditions.iter().map(|(bit, own)| (*bit, own.times));
        let timed = timed.filter(|(_, times)| *times != TimeRange::ALL);
        let selects = !wanted.is_empty() && by_code.iter().any(|bits| *bits != 0);
        selects.then(|| RowFilter {
            by_code,
            times,
            timed_conditions: timed.collect(),
        })
    }
}

impl SplitTests {
    fn of(source: &RowSource, tests: &[Node]) -> Self {
        let event = place_of(source, source.table.event.as_ref());
        let time = place_of(source, source.table.time.as_ref());
        let mut split = Self {
            events: Vec::new(),
            times: TimeRange::ALL,
            rest: Vec::new(),
        };
        for test in tests {
            if columns_of(test).iter().all(|place| Some(*place) == event) {
                split.events.push(test.clone());
            } else if let Some(times) = time.and_then(|time| time_range(test, time)) {
                split.times = split.times.intersection(times);
            } else {
                split.rest.push(test.clone());
            }
        }
        split
    }
}

/// The times for which a test is TRUE, if it compares the column at `place` with constants.
fn time_range(test: &Node, place: usize) -> Option<TimeRange> {
    let compared = |column: &Node, op: CompareOp, constant: &Node| {
        let (NodeKind::Column(own), NodeKind::Literal(value)) = (&column.kind, &constant.kind)
        else {
            return None;
        };
        let span = Span::of(op, value, ValueType::Timestamp)?;
        let clamped = |bound: i128| bound.clamp(i64::MIN.into(), i64::MAX.into()) as i64;
        let times = TimeRange {
            first: clamped(span.low),
            last: clamped(span.high),
        };
        (*own == place && !span.outside && times != TimeRange::ALL).then_some(times)
    };
    match &test.kind {
        NodeKind::Compare { op, left, right } => {
            compared(left, *op, right).or_else(|| compared(right, op.mirrored(), left))
        }
        NodeKind::Between {
            value,
            low,
            high,
            negated: false,
        } => {
            let from = compared(value, CompareOp::GtEq, low)?;
            Some(from.intersection(compared(value, CompareOp::LtEq, high)?))
        }
        // Any range but `ALL` excludes the rows without a time.
        NodeKind::IsNull {
            value,
            negated: true,
        } if value.kind == NodeKind::Column(place) => Some(TimeRange {
            first: i64::MIN + 1,
            last: i64::MAX,
        }),
        _ => None,
    }
}

fn place_of(source: &RowSource, name: Option<&Name>) -> Option<usize> {
    let mut columns = source.columns.iter();
    columns.position(|column| Some(&column.name) == name)
}

/// The places of the columns that a node reads.
pub(super) fn columns_of(node: &Node) -> Vec<usize> {
    let (mut places, mut open) = (Vec::new(), vec![node]);
    while let Some(node) = open.pop() {
        if let NodeKind::Column(place) = node.kind {
            places.push(place);
        }
        open.extend(node.operands());
    }
    places
}
