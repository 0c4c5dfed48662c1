//! The plan that a change request carries. It covers all people and definitions, whatever its
//! author may see, and is redacted for each reader.

use std::{collections::BTreeSet, sync::Arc};

use futures::FutureExt;
use serde::{Deserialize, Serialize};
use tagma_core::{
    ErrorKind, LogIndex, OneId, TagVersion, ToMessage,
    access::Label,
    catalog::{
        ApplyDocuments, Catalog, Change, ChangeKind, DataObject, DefinitionKind, DefinitionRef,
        PlannedChange,
    },
    document::{Definition, KeyChange, key_changes},
    message,
    schema::{Name, Sensitivity},
    segment::Expr,
};

use super::record::ChangeRequest;
use crate::{
    error::{Error, Result},
    service::{
        approval::graph::Transition,
        authz::{View, delivery_readers::DeliveryReader},
        catalog::{
            apply::CheckedChange,
            definitions::CatalogService,
            metric_effects::MetricEffect,
            plan::{PlanExtent, Planned, SegmentEffect},
            policy::TagOperation,
        },
        read::point::ReadPoint,
        segment::lists::members_of,
    },
};

/// Age at which a plan is stale, because the data has changed even if the definitions have not.
const FRESH_MICROS: i64 = 24 * 60 * 60 * 1_000_000;

const EXTENT: PlanExtent = PlanExtent {
    people: 5,
    values: 0,
};

/// The parts of [`Planned`] that a reviewer needs.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct StoredPlan {
    pub(crate) definitions: LogIndex,
    pub(crate) index: LogIndex,
    pub(crate) at_us: i64,
    pub(crate) population: u64,
    pub(crate) changes: Vec<StoredChange>,
    pub(crate) segments: Vec<StoredEffect>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) metrics: Vec<MetricEffect>,
    pub(crate) deliveries: Vec<StoredDelivery>,
    pub(crate) approval_rules: Vec<String>,
    pub(crate) warnings: Vec<String>,
    /// The label that a caller must be cleared for to see the request.
    pub(super) label: Label,
    /// The label that a caller must be cleared for to see `warnings`. It is the author's limit,
    /// because warnings can name anything that the author may see.
    pub(super) warnings_label: Label,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredChange {
    pub(crate) change: Change,
    /// The document's keys that change, as (key, value before, value after).
    pub(crate) keys: Vec<(String, Option<String>, Option<String>)>,
    pub(crate) readers: Vec<DefinitionRef>,
}

/// The stored form of a [`SegmentEffect`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct StoredEffect {
    pub(crate) name: String,
    pub(crate) before: Option<u64>,
    pub(crate) after: u64,
    pub(crate) entered: u64,
    pub(crate) left: u64,
    pub(crate) entered_sample: Vec<i64>,
    pub(crate) left_sample: Vec<i64>,
    pub(crate) problem: Option<String>,
    pub(crate) awaited_tags: Vec<String>,
    pub(crate) unknown_tags: Vec<String>,
}

/// The stored form of a [`DeliveryReader`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredDelivery {
    pub(crate) kind: String,
    pub(crate) name: String,
    pub(crate) title: String,
    pub(crate) reads: Vec<String>,
}

impl StoredPlan {
    /// Whether both plans have the same changes, deliveries and label, and the same numbers of
    /// people enter and leave the same segments.
    pub(super) fn has_same_effect(&self, other: &Self) -> bool {
        let moves = |one: &StoredEffect| {
            (
                one.name.clone(),
                one.entered,
                one.left,
                one.problem.is_some(),
            )
        };
        self.changes == other.changes
            && self.deliveries == other.deliveries
            && self.label == other.label
            && self
                .segments
                .iter()
                .map(moves)
                .eq(other.segments.iter().map(moves))
    }
}

impl ChangeRequest {
    /// Whether the request is open and its plan may be out of date.
    pub(super) fn is_stale(&self, catalog: &Catalog, now_us: i64) -> bool {
        let replaced = match &self.proposal.tag_operation {
            Some(TagOperation::Rollback(name, _)) => {
                catalog.version_at(name.as_str(), catalog.applied)
            }
            _ => None,
        };
        self.state.is_open()
            && (self.plan.definitions != catalog.defined
                || now_us - self.plan.at_us > FRESH_MICROS
                || replaced.is_some_and(|version| version.index > self.plan.index))
    }
}

impl CatalogService {
    /// Plans a change that was checked for this caller, its author.
    pub(super) async fn plan_for_review(&self, checked: &CheckedChange) -> Result<StoredPlan> {
        let (catalog, documents) = (checked.view.whole(), &checked.documents);
        let unrestricted = Self::new(self.context.acting_for(Arc::default()));
        let label = Transition::of(&self.context, catalog, documents)
            .await?
            .label()
            .join(self.context.named_sources(catalog, documents).await);
        // Every reader of the request sees the plan's counts and samples, so they exclude the
        // delivery outcomes that are above the request's label.
        let mut counted = Arc::clone(catalog);
        let outcomes = self.context.outcome_labels(catalog).await;
        if let Some(filter) = outcomes.filter(label.join(Label::of(Sensitivity::Internal))) {
            Arc::make_mut(&mut counted).filter_outcomes(&Arc::new(filter));
        }
        let view = View::hiding(counted, Arc::default());
        let planning = unrestricted.plan_checked(&view, documents, Vec::new(), EXTENT);
        let mut planned = planning.boxed().await?;
        planned
            .changes
            .retain(|one| one.change.change != ChangeKind::Unchanged);
        if planned.changes.is_empty() {
            let message = message!(
                "empty_change",
                "the request changes nothing: the definitions are already as proposed"
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        if let Some((tag, version)) = &documents.rollback {
            unrestricted
                .add_rollback(&view, tag, *version, &mut planned)
                .boxed()
                .await?;
        }
        let repeated = self.repeated_tags(checked).boxed().await?;
        let changes = planned.changes.into_iter();
        let warnings = checked.warnings.iter().chain(&repeated);
        let level = self.context.catalog().level;
        let segments = planned.segments.into_iter();
        Ok(StoredPlan {
            definitions: planned.definitions,
            index: planned.index,
            at_us: planned.as_of.0,
            population: planned.population,
            metrics: planned.metrics,
            changes: changes.map(|one| stored_change(one, documents)).collect(),
            segments: segments.map(|one| stored_effect(one, level)).collect(),
            deliveries: planned
                .deliveries
                .into_iter()
                .map(stored_delivery)
                .collect(),
            approval_rules: checked.approvals.rules(),
            warnings: warnings.map(|one| one.to_stored(level)).collect(),
            label,
            warnings_label: self.context.caller.label_limit(),
        })
    }

    /// Adds who would enter and leave each segment if a tag had the values of an older version.
    async fn add_rollback(
        &self,
        view: &View,
        tag: &Name,
        version: TagVersion,
        planned: &mut Planned,
    ) -> Result<()> {
        let (context, mut older) = (&self.context, Catalog::clone(view.whole()));
        let (Some(change), Some(state)) = (planned.changes.first_mut(), older.tags.get_mut(tag))
        else {
            return Ok(());
        };
        change.keys.push(KeyChange {
            key: "version",
            before: state.versions.back().map(|one| one.version.to_string()),
            after: Some(version.to_string()),
        });
        let restored = state
            .versions_at(planned.index)
            .find(|one| one.version == version)
            .cloned();
        if let (Some(mut restored), Some(newest)) = (restored, state.versions.back()) {
            (restored.version, restored.index) = (TagVersion(newest.version.0 + 1), planned.index);
            state.versions.push_back(restored);
        }
        let older = View::hiding(Arc::new(older), Arc::default());
        let (at, zone) = ((planned.index, planned.as_of), context.cluster()?.zone);
        let points = [view, &older].map(|view| ReadPoint::at(context, view, at, &zone));
        let lineage = context.lineage_of(&context.catalog()).await;
        for segment in &change.readers {
            if segment.kind != DefinitionKind::Segment {
                continue;
            }
            let expr = Expr::Segment(segment.name.clone());
            let mut effect = match self.compare_members(&points, &expr).await {
                Err(error) if error.kind() == ErrorKind::Invalid => SegmentEffect {
                    problem: Some(error.to_message()),
                    ..SegmentEffect::default()
                },
                other => other?,
            };
            effect.name = segment.name.to_string();
            let upstream = lineage.upstream(&expr);
            let between = change.readers.iter().filter(|one| {
                one.kind == DefinitionKind::Tag
                    && upstream.contains(&DataObject::Tag(one.name.clone()))
            });
            effect.awaited.unknown = between.map(|one| one.name.clone()).collect();
            planned.segments.push(effect);
        }
        Ok(())
    }

    /// Compares the members of `expr` at two snapshots. This is done in memory, because one query
    /// can read only one catalog.
    async fn compare_members(&self, points: &[ReadPoint; 2], expr: &Expr) -> Result<SegmentEffect> {
        let _permit = self.context.gates.exports.enter().await?;
        let mut members = [Vec::new(), Vec::new()];
        for (people, point) in members.iter_mut().zip(points) {
            let bound = point.bind_saved(&[expr])?;
            *people = members_of(&self.context, point, &bound).await?;
        }
        let [before, after] = members;
        let (entered, entered_sample) = only_in(&after, &before);
        let (left, left_sample) = only_in(&before, &after);
        Ok(SegmentEffect {
            before: Some(before.len() as u64),
            after: after.len() as u64,
            entered,
            left,
            entered_sample,
            left_sample,
            ..SegmentEffect::default()
        })
    }
}

/// The number of `people` who are not in the sorted `others`, and the first few as examples.
fn only_in(people: &[OneId], others: &[OneId]) -> (u64, Vec<OneId>) {
    let only = people
        .iter()
        .filter(|one| others.binary_search(one).is_err());
    (
        only.clone().count() as u64,
        only.take(EXTENT.people).copied().collect(),
    )
}

/// Converts a planned change for storage. A new definition lists all its keys. Kinds of documents
/// that never need approval list none: they can hold what a reviewer may not see, such as a
/// channel's settings.
fn stored_change(planned: PlannedChange, documents: &ApplyDocuments) -> StoredChange {
    let PlannedChange {
        change,
        keys,
        readers,
    } = planned;
    let tag = documents.tags.iter().find(|one| one.name == change.name);
    let segment = documents
        .segments
        .iter()
        .find(|one| one.name == change.name);
    let all = |new: &dyn Definition| key_changes(&Vec::new(), &new.said());
    let keys = match (change.document.as_str(), change.change) {
        ("tag", ChangeKind::Added) => tag.map(|new| all(new)),
        ("segment", ChangeKind::Added) => segment.map(|new| all(new)),
        ("business_event", ChangeKind::Added) => {
            let mut events = documents.business_events.iter();
            events
                .find(|one| one.name == change.name)
                .map(|new| all(new))
        }
        ("metric", ChangeKind::Added) => {
            let mut metrics = documents.metrics.iter();
            metrics
                .find(|one| one.name == change.name)
                .map(|new| all(new))
        }
        ("tag" | "segment" | "business_event" | "metric" | "policy", _) => Some(keys),
        _ => None,
    };
    let keys = keys.into_iter().flatten();
    let keys = keys
        .map(|one| (one.key.to_owned(), one.before, one.after))
        .collect();
    StoredChange {
        change,
        keys,
        readers,
    }
}

fn stored_effect(effect: SegmentEffect, level: u32) -> StoredEffect {
    let people = |people: Vec<OneId>| people.into_iter().map(OneId::get).collect();
    let names = |names: &BTreeSet<Name>| names.iter().map(Name::to_string).collect();
    StoredEffect {
        name: effect.name,
        before: effect.before,
        after: effect.after,
        entered: effect.entered,
        left: effect.left,
        entered_sample: people(effect.entered_sample),
        left_sample: people(effect.left_sample),
        problem: effect.problem.map(|one| one.to_stored(level)),
        awaited_tags: names(&effect.awaited.known),
        unknown_tags: names(&effect.awaited.unknown),
    }
}

fn stored_delivery(reader: DeliveryReader) -> StoredDelivery {
    StoredDelivery {
        kind: reader.kind.to_owned(),
        name: reader.name,
        title: reader.title,
        reads: reader.reads.into_iter().collect(),
    }
}
