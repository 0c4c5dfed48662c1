//! What a plan says, as scripts read it. Field names are a promise to them.

use serde::Serialize;
use tagma_proto::pb::{
    catalog::v1::{
        AffectedDelivery, MetricEffect, PeopleEffect, PlannedChange, Reader, SegmentEffect,
    },
    insight::v1::ValueTgi,
};

use crate::{
    commands::insight::GroupAnswer,
    output::{Instant, text},
};

#[derive(Debug, Serialize)]
pub(super) struct Answer {
    pub(super) changes: Vec<ChangeAnswer>,
    pub(super) segments: Vec<SegmentAnswer>,
    /// The totals of the metrics whose definitions change.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) metrics: Vec<MetricTotals>,
    /// What re-resolving would do; none: no rule of identifiers would be another one.
    pub(super) people: Option<PeopleAnswer>,
    /// Active deliveries, campaigns and slots that read a changed definition.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) deliveries: Vec<DeliveryAnswer>,
    /// Those of the warnings by which somebody would miss what there is now.
    pub(super) breaking: Vec<String>,
    pub(super) warnings: Vec<String>,
    pub(super) population: u64,
    pub(super) definitions_index: u64,
    pub(super) index: u64,
    pub(super) as_of: Instant,
}

#[derive(Debug, Serialize)]
pub(super) struct DeliveryAnswer {
    kind: String,
    name: String,
    title: Option<String>,
    reads: Vec<String>,
}

impl From<AffectedDelivery> for DeliveryAnswer {
    fn from(affected: AffectedDelivery) -> Self {
        Self {
            title: text(&affected.title),
            kind: affected.kind,
            name: affected.name,
            reads: affected.reads,
        }
    }
}

impl DeliveryAnswer {
    pub(super) fn line(&self) -> String {
        let title = self.title.as_ref().map(|title| format!(" ({title})"));
        let (title, reads) = (title.unwrap_or_default(), self.reads.join(", "));
        format!("! active {} {}{title} reads {reads}", self.kind, self.name)
    }
}

/// Values are exact decimals.
#[derive(Debug, Serialize)]
pub(super) struct MetricTotals {
    pub(super) name: String,
    pub(super) before: Option<String>,
    pub(super) after: Option<String>,
}

impl From<MetricEffect> for MetricTotals {
    fn from(effect: MetricEffect) -> Self {
        Self {
            name: effect.name,
            before: effect.before,
            after: effect.after,
        }
    }
}

#[derive(Debug, Serialize)]
pub(super) struct ChangeAnswer {
    pub(super) document: String,
    pub(super) name: String,
    pub(super) change: String,
    pub(super) keys: Vec<KeyAnswer>,
    pub(super) used_by: Vec<String>,
    pub(super) readers: Vec<ReaderAnswer>,
}

#[derive(Debug, Serialize)]
pub(super) struct ReaderAnswer {
    pub(super) document: String,
    pub(super) name: String,
}

#[derive(Debug, Serialize)]
pub(super) struct PeopleAnswer {
    pub(super) merged: u64,
    pub(super) split: u64,
    pub(super) created: u64,
    pub(super) changed: u64,
    pub(super) unchanged: u64,
    pub(super) kept: u64,
    pub(super) merged_sample: Vec<MergedAnswer>,
    pub(super) split_sample: Vec<SplitAnswer>,
}

#[derive(Debug, Serialize)]
pub(super) struct MergedAnswer {
    pub(super) oneid: i64,
    pub(super) survivor: i64,
}

#[derive(Debug, Serialize)]
pub(super) struct SplitAnswer {
    pub(super) oneid: i64,
    pub(super) people: u64,
}

#[derive(Debug, Serialize)]
pub(super) struct KeyAnswer {
    pub(super) key: String,
    pub(super) before: Option<String>,
    pub(super) after: Option<String>,
}

#[derive(Debug, Serialize)]
pub(super) struct SegmentAnswer {
    pub(super) name: String,
    pub(super) before: Option<u64>,
    pub(super) after: u64,
    pub(super) entered: u64,
    pub(super) left: u64,
    pub(super) entered_sample: Vec<i64>,
    pub(super) left_sample: Vec<i64>,
    pub(super) problem: Option<String>,
    /// Tags that have to run first, whose next values are known.
    pub(super) awaited_tags: Vec<String>,
    /// Tags that have to run first, whose next values are not.
    pub(super) unknown_tags: Vec<String>,
    /// Values that those who enter have more often than everybody, the most telling first.
    pub(super) entered_values: Vec<ValueAnswer>,
    /// The same of those who leave.
    pub(super) left_values: Vec<ValueAnswer>,
}

#[derive(Debug, Serialize)]
pub(super) struct ValueAnswer {
    pub(super) tag: String,
    #[serde(flatten)]
    pub(super) group: GroupAnswer,
    /// People who have it, of those who enter or leave.
    pub(super) people: u64,
    pub(super) tgi: Option<f64>,
}

pub(super) fn change(planned: PlannedChange) -> ChangeAnswer {
    let keys = planned.keys.into_iter().map(|key| KeyAnswer {
        key: key.key,
        before: key.before,
        after: key.after,
    });
    ChangeAnswer {
        document: planned.document,
        name: planned.name,
        change: planned.change,
        keys: keys.collect(),
        used_by: planned.used_by,
        readers: planned.readers.into_iter().map(reader).collect(),
    }
}

fn reader(reader: Reader) -> ReaderAnswer {
    ReaderAnswer {
        document: reader.document,
        name: reader.name,
    }
}

pub(super) fn segment(effect: SegmentEffect) -> SegmentAnswer {
    SegmentAnswer {
        problem: text(&effect.problem),
        name: effect.name,
        before: effect.before,
        after: effect.after,
        entered: effect.entered,
        left: effect.left,
        entered_sample: effect.entered_sample,
        left_sample: effect.left_sample,
        awaited_tags: effect.awaited_tags,
        unknown_tags: effect.unknown_tags,
        entered_values: effect.entered_values.into_iter().map(value).collect(),
        left_values: effect.left_values.into_iter().map(value).collect(),
    }
}

pub(super) fn people(effect: PeopleEffect, population: u64) -> PeopleAnswer {
    let merged = effect.merged_sample.into_iter().map(|one| MergedAnswer {
        oneid: one.oneid,
        survivor: one.survivor_oneid,
    });
    let split = effect.split_sample.into_iter().map(|one| SplitAnswer {
        oneid: one.oneid,
        people: one.people,
    });
    PeopleAnswer {
        merged: effect.merged,
        split: effect.split,
        created: effect.created,
        changed: effect.changed,
        unchanged: population.saturating_sub(effect.changed),
        kept: effect.kept,
        merged_sample: merged.collect(),
        split_sample: split.collect(),
    }
}

fn value(value: ValueTgi) -> ValueAnswer {
    ValueAnswer {
        group: GroupAnswer::new(value.group.as_ref()),
        tag: value.tag,
        people: value.target,
        tgi: value.tgi,
    }
}
