//! Segments as they will be once the tags that a change moves have run.
//!
//! Owns which of these tags can be told before a run: those of rules, which are sets of people, and
//! those of a column. What other SQL gives only a run can tell.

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

/// Tags that will have other values, and what is known of these.
#[derive(Debug, Clone, Default)]
pub struct NextRun {
    known: BTreeMap<Name, StandIn>,
    /// Conditions of rules under names that no segment has, with their tags: each has the calendar
    /// of its tag.
    conditions: BTreeMap<Name, (Name, SavedSegment)>,
    unknown: BTreeSet<Name>,
}

/// Tags that have to run before a segment is what its definition says.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Awaited {
    /// Those whose new values are known.
    pub known: BTreeSet<Name>,
    /// Those whose new values only the run can tell.
    pub unknown: BTreeSet<Name>,
}

impl NextRun {
    /// Of `tags` as `after` defines them.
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

    /// A name for a rule: it stands in errors about segments that grow too large by it.
    fn free_name(&self, after: &Catalog, (tag, number): (&Name, usize)) -> Option<Name> {
        // A name has up to 128 bytes.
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

    /// The tags that a segment waits for, itself or through others.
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

    /// `scope`, in which tags whose new values are known have these.
    pub fn over<'a>(&'a self, scope: &'a dyn Scope) -> AfterRun<'a> {
        AfterRun { next: self, scope }
    }
}

/// Names as they are, with the next values of tags in the segments.
pub struct AfterRun<'a> {
    next: &'a NextRun,
    scope: &'a dyn Scope,
}

impl AfterRun<'_> {
    /// A rule sees the value that its own tag has: `reader`.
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

/// Whether the rules of one of `tags` read it through segments or others of them. There a run reads
/// its last version, and who runs first decides.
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

/// The value of a column, where it is the tag's as it is; `None`: a run converts it.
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
        // A bool has no greatest value.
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

/// A table of attributes has one value a person: the greatest.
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

/// 1 for TRUE, 0 for FALSE.
fn as_number(value: Scalar) -> Scalar {
    let number = |number| Scalar::Literal(Literal::Int(number));
    let not = Scalar::Not(Box::new(value.clone()));
    Scalar::Case {
        branches: vec![(value, number(1)), (not, number(0))],
        otherwise: None,
    }
}
