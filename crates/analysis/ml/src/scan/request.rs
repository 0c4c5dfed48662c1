//! What the leader asks of a shard. Days are local, and count from 1970-01-01.

use std::num::NonZeroU64;

use serde::{Deserialize, Serialize};
use tagma_core::{
    OneId,
    business_event::BusinessEvent,
    id::PeopleList,
    job::SqlRowScope,
    schema::{Name, RowSelection, TableSchema, TagKind},
};

use super::scorer::{Scorer, TreeScorer};
use crate::features::{ColumnRef, FeaturePlan, Purchases, Sampling};

/// One pass over the rows of a shard.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Scan {
    /// The tag that it is for.
    pub tag: Name,
    /// The time zone of its days.
    pub zone: String,
    /// The tables that it may read, each with its time zone.
    pub tables: Vec<TableSchema>,
    /// The business events among them; see [`super::event_table`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<BusinessEvent>,
    /// The people whom it ignores.
    pub without: PeopleList,
    /// If set, only this person's rows are read.
    pub person: Option<OneId>,
    /// For [`Labels::Groups`]: the treated people, and then the control group.
    pub groups: Vec<SqlRowScope>,
    /// What it computes.
    pub task: Task,
}

/// What a scan computes. Each task fills its own fields of [`super::ScanResult`].
#[derive(Debug, Clone, Serialize, Deserialize)]
#[allow(missing_docs, reason = "each variant describes its fields")]
pub enum Task {
    /// The first and last day of some rows before `today`, and the number of people with one.
    History { rows: RowSelection, today: i32 },
    /// The sizes of the classes over all periods, the values of `columns` before the day
    /// `values_before`, and which tables lack earlier versions.
    Survey {
        plan: FeaturePlan,
        labels: Labels,
        columns: Vec<ColumnRef>,
        values_before: i32,
        today: i32,
    },
    /// The sampled examples of every period.
    Examples {
        plan: FeaturePlan,
        labels: Labels,
        sampling: Sampling,
    },
    /// One in `step` of the people with a purchase before `today`, and also as they were at the
    /// cutoff `earlier`.
    Customers {
        purchases: Purchases,
        today: i32,
        earlier: Option<i32>,
        step: NonZeroU64,
    },
    /// The features that a model uses, as an unlabelled example for each eligible person.
    Features { scorer: TreeScorer, today: i32 },
    /// Each eligible person's value of a tag of this `kind`.
    Scores {
        scorer: Scorer,
        today: i32,
        kind: TagKind,
    },
}

/// Who is an example, and at which cutoff. The label is the outcome within the horizon after it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Labels {
    /// Every eligible person, at each of these cutoffs. The class is the label.
    Periods(Vec<i32>),
    /// The people of [`Scan::groups`], at this cutoff. The class is true for the treated.
    Groups(i32),
    /// The people of a campaign, each on the day of their first entry. The class is as in `Groups`.
    Campaign {
        /// The rows of the entries.
        entries: RowSelection,
        /// The day at which tables whose rows change are read. Earlier entrants are left out.
        start: i32,
        /// People whose horizon has not ended before this day are left out.
        today: i32,
    },
}

/// What the caller knows about a person who has rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Membership {
    /// The person does not exist at the index.
    Absent,
    /// In the first of [`Scan::groups`] only.
    Treated,
    /// In the second one only.
    Control,
    /// Any other person.
    Other,
}
