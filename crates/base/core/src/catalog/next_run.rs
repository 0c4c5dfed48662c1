//! Predicts what segments will contain after the next run of the tags that a change affects.
//!
//! The new values of rule tags, and of tags that copy a column, can usually be written as
//! expressions, so they are known before the run. Those of other tags are not.

use std::collections::{BTreeMap, BTreeSet};

use super::state::Catalog;
use crate::{
    business_event::{BusinessEvent, Metric},
    schema::{ColumnType, Name, OnMissing, TableSchema, TagDefinition, TagKind, TagSource},
    segment::{
        Aggregate, ColumnRef, CompareOp, Expr, Literal, Rows, SavedSegment, Scalar, Scope, StandIn,
        Subquery, TagSlot, VersionChoice, VersionLookup, references,
    },
};

/// The tags whose values will change, with a stand-in expression for those that are predictable.
#[derive(Debug, Clone, Default)]
pub struct NextRun {
    known: BTreeMap<Name, StandIn>,
    /// Each rule's condition as a synthetic segment under an unused name, with its tag. A segment
    /// is used so that the condition keeps its tag's time zone.
    conditions: BTreeMap<Name, (Name, SavedSegment)>,
    unknown: BTreeSet<Name>,
}

/// The tags that must run before a segment reflects its new definition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Awaited {
    /// The tags whose new values can be predicted.
    pub known: BTreeSet<Name>,
    /// The tags whose new values are known only after the run.
    pub unknown: BTreeSet<Name>,
}

impl NextRun {
    /// Predicts the values of `tags` from their definitions in `after`.
    pub(super) fn new(after: &Catalog, tags: &BTreeSet<Name>) -> Self {
        let mut next = Self::default();
        let defined = tags.iter();
        let defined = defined.filter_map(|name| after.tag_at(name.as_str(), after.applied));
        for tag in defined {
            let known = match &tag.source {
                Some(source) => value_of(after, tag, source).map(StandIn::Value),
                None if tag.rules.is_empty() || reads_itself(after, (tags, tag)) => None,
                None => Some(next.first_of(after, tag)),
            };
            match known {
                Some(known) => {
                    next.known.insert(tag.name.clone(), known);
                }
                None => {
                    next.unknown.insert(tag.name.clone());
                }
            }
        }
        next
    }

    fn first_of(&mut self, after: &Catalog, tag: &TagDefinition) -> StandIn {
        let mut sets = Vec::with_capacity(tag.rules.len());
        for (number, rule) in (1_usize..).zip(&tag.rules) {
            let Some(name) = self.free_name(after, (&tag.name, number)) else {
                continue;
            };
            let condition = SavedSegment {
                expr: rule.expr.clone(),
                zone: tag.timezone.clone(),
            };
            sets.push((Expr::Segment(name.clone()), rule.value.clone()));
            self.conditions.insert(name, (tag.name.clone(), condition));
        }
        StandIn::FirstOf {
            sets,
            keeps: tag.on_missing == OnMissing::KeepLast,
        }
    }

    /// An unused segment name for a rule. It appears in errors about segments that grow too large.
    fn free_name(&self, after: &Catalog, (tag, number): (&Name, usize)) -> Option<Name> {
        // Shorten the tag's name, because a name may have at most 128 bytes.
        let tag: String = tag.as_str().chars().take(25).collect();
        let names = (0_u32..).map(|more| match more {
            0 => Name::new(&format!("{tag}_rule_{number}")),
            _ => Name::new(&format!("{tag}_rule_{number}_{more}")),
        });
        let is_free =
            |name: &Name| !self.conditions.contains_key(name) && !after.segments.contains_key(name);
        let mut names = names.map_while(Result::ok);
        names.find(is_free)
    }

    /// The changed tags that a segment reads, directly or indirectly.
    pub(super) fn awaited(&self, after: &Catalog, segment: &Name) -> Awaited {
        let mut found = Awaited::default();
        let mut seen = BTreeSet::from([segment]);
        let defined = |name: &Name| after.segment_at(name.as_str(), after.applied);
        let mut open: Vec<&Expr> = defined(segment).map(|s| &s.expr).into_iter().collect();
        while let Some(expr) = open.pop() {
            let ranking = expr.ranking_tags();
            let stands = |written: &Name| {
                let tag = after.tag_called(written.as_str(), after.applied)?;
                self.known.get(&tag.name).cloned()
            };
            let sets_stay = expr.is_too_large_with(&stands);
            for written in expr.tags() {
                let Some(tag) = after.tag_called(written.as_str(), after.applied) else {
                    continue;
                };
                let known = self.known.get(&tag.name);
                let has_no_value = matches!(known, Some(StandIn::FirstOf { .. }));
                let stays = has_no_value && (sets_stay || ranking.contains(written));
                if stays || self.unknown.contains(&tag.name) {
                    found.unknown.insert(tag.name.clone());
                } else if known.is_some() && found.known.insert(tag.name.clone()) {
                    open.extend(tag.rules.iter().map(|rule| &rule.expr));
                }
            }
            for name in references(expr) {
                if seen.insert(name) {
                    open.extend(defined(name).map(|segment| &segment.expr));
                }
            }
        }
        found
    }

    /// Wraps `scope` so that its segments read the predicted values of tags.
    pub fn over<'a>(&'a self, scope: &'a dyn Scope) -> AfterRun<'a> {
        AfterRun { next: self, scope }
    }
}

/// A [`Scope`] whose segments read the predicted values of tags.
pub struct AfterRun<'a> {
    next: &'a NextRun,
    scope: &'a dyn Scope,
}

impl AfterRun<'_> {
    /// Substitutes the predicted tag values in `segment`, except those of the tag `reader`: a rule
    /// sees the old value of its own tag.
    fn after_run(&self, segment: SavedSegment, reader: Option<&Name>) -> SavedSegment {
        let stands = |written: &Name| {
            let tag = self.scope.tag(written.as_str())?;
            let known = self.next.known.get(&tag.name);
            known.filter(|_| reader != Some(&tag.name)).cloned()
        };
        SavedSegment {
            expr: segment.expr.with_stand_ins(&stands),
            ..segment
        }
    }
}

impl Scope for AfterRun<'_> {
    fn tag(&self, name: &str) -> Option<TagSlot> {
        self.scope.tag(name)
    }

    fn tag_version(&self, newest: &TagSlot, choice: VersionChoice) -> VersionLookup {
        self.scope.tag_version(newest, choice)
    }

    fn level(&self) -> u32 {
        self.scope.level()
    }

    fn tag_names(&self) -> Vec<String> {
        self.scope.tag_names()
    }

    fn segment(&self, name: &str) -> Option<SavedSegment> {
        match self.next.conditions.get(name) {
            Some((tag, condition)) => Some(self.after_run(condition.clone(), Some(tag))),
            None => Some(self.after_run(self.scope.segment(name)?, None)),
        }
    }

    fn segment_names(&self) -> Vec<String> {
        self.scope.segment_names()
    }

    fn list_names(&self) -> Vec<String> {
        self.scope.list_names()
    }

    fn business_event(&self, name: &str) -> Option<BusinessEvent> {
        self.scope.business_event(name)
    }

    fn business_event_names(&self) -> Vec<String> {
        self.scope.business_event_names()
    }

    fn metric(&self, name: &str) -> Option<Metric> {
        self.scope.metric(name)
    }

    fn metric_names(&self) -> Vec<String> {
        self.scope.metric_names()
    }

    fn table(&self, name: &str) -> Option<TableSchema> {
        self.scope.table(name)
    }

    fn table_names(&self) -> Vec<String> {
        self.scope.table_names()
    }
}

/// Whether the rules of `tag` read `tag` itself indirectly, through segments or other `tags`. A run
/// then reads its last version, so the result depends on the order of the runs.
fn reads_itself(after: &Catalog, (tags, tag): (&BTreeSet<Name>, &TagDefinition)) -> bool {
    let mut seen = BTreeSet::new();
    let own = tag.rules.iter().map(|rule| (&rule.expr, true));
    let mut open: Vec<(&Expr, bool)> = own.collect();
    while let Some((expr, is_own)) = open.pop() {
        let read = expr.tags().into_iter();
        let read = read.filter_map(|name| after.tag_called(name.as_str(), after.applied));
        for read in read.filter(|read| tags.contains(&read.name)) {
            if read.name == tag.name && !is_own {
                return true;
            }
            if read.name != tag.name && seen.insert(("tag", &read.name)) {
                open.extend(read.rules.iter().map(|rule| (&rule.expr, false)));
            }
        }
        for name in references(expr) {
            if seen.insert(("segment", name)) {
                let segment = after.segment_at(name.as_str(), after.applied);
                open.extend(segment.map(|segment| (&segment.expr, false)));
            }
        }
    }
    false
}

/// An expression for the values of a tag that copies a column; `None` if the column is unknown, or
/// if a run would convert its type.
fn value_of(after: &Catalog, tag: &TagDefinition, source: &TagSource) -> Option<Scalar> {
    let table = after.table_at(source.table.as_str(), after.applied)?;
    let column = table.column(source.column.as_str())?;
    let is_same = match (column.column_type, tag.kind) {
        (ColumnType::Decimal { scale, .. }, TagKind::Decimal { scale: own, .. }) => scale == own,
        (ColumnType::Bool, TagKind::Bool)
        | (ColumnType::Int, TagKind::Int)
        | (ColumnType::Text, TagKind::Category | TagKind::Text)
        | (ColumnType::Date, TagKind::Date)
        | (ColumnType::Timestamp, TagKind::Timestamp) => true,
        _ => false,
    };
    if !is_same {
        return None;
    }
    let column = Scalar::Column(ColumnRef {
        table: None,
        name: source.column.clone(),
    });
    let value = match tag.kind {
        // `MAX` is not defined for booleans.
        TagKind::Bool => Scalar::Compare {
            op: CompareOp::Eq,
            left: Box::new(greatest(source, as_number(column))),
            right: Box::new(Scalar::Literal(Literal::Int(1))),
        },
        _ => greatest(source, column),
    };
    Some(match tag.on_missing {
        OnMissing::Empty => value,
        OnMissing::KeepLast => Scalar::Coalesce(vec![value, Scalar::Tag(tag.name.clone())]),
    })
}

/// `MAX(argument)` over a person's rows, which is their only value in an attributes table.
fn greatest(source: &TagSource, argument: Scalar) -> Scalar {
    Scalar::Subquery(Box::new(Subquery {
        aggregate: Aggregate::Max,
        argument: Some(argument),
        rows: Rows {
            table: source.table.clone(),
            join: None,
            filter: None,
        },
    }))
}

/// An expression that is 1 if `value` is TRUE, 0 if it is FALSE, and otherwise NULL.
fn as_number(value: Scalar) -> Scalar {
    let number = |number| Scalar::Literal(Literal::Int(number));
    let not = Scalar::Not(Box::new(value.clone()));
    Scalar::Case {
        branches: vec![(value, number(1)), (not, number(0))],
        otherwise: None,
    }
}
