//! The stored labels, which outlive campaigns and the definitions that they read.
//!
//! | Key | Body |
//! | --- | --- |
//! | `outcomes/campaign/NAME`, `outcomes/delivery/ID` | [`SourceLabel`] |
//! | `outcomes/state` | [`State`], written after the first labels |

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tagma_core::{
    LogIndex,
    access::Label,
    catalog::{Catalog, DataObject, Lineage},
    schema::Sensitivity,
    time::MICROS_PER_SECOND,
};

use super::sources::run_of_step;
use crate::{Host, codec::from_record};

const PREFIX: &str = "outcomes/";
pub(super) const STATE_KEY: &str = "outcomes/state";
pub(super) const DELIVERY_PREFIX: &str = "delivery/";

/// What writes outcome rows.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Source {
    /// All campaigns that have had this name, with their steps.
    Campaign(String),
    /// A delivery that is not a step of a campaign.
    Delivery(String),
}

impl Source {
    pub(super) fn key(&self) -> String {
        match self {
            Self::Campaign(name) => format!("{PREFIX}campaign/{name}"),
            Self::Delivery(id) => format!("{PREFIX}delivery/{id}"),
        }
    }
}

/// What is known about the table as a whole.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct State {
    /// Whether it had rows before labels were stored. Their campaigns may have been deleted.
    pub(super) has_unlabelled_rows: bool,
}

/// What the label of a source follows from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SourceLabel {
    /// The source has no rows at this index.
    pub(super) empty_at: LogIndex,
    /// When the first and the last campaign of the name were started, in UTC microseconds.
    pub(super) first_started_at: i64,
    pub(super) last_started_at: i64,
    /// Whether it still reads people, so that a changed definition can give it further inputs.
    pub(super) is_active: bool,
    /// The part that cannot be lowered any more, such as the labels of deleted inputs.
    pub(super) fixed: Label,
    /// Everything that it has read and that still exists, with the last known label.
    pub(super) inputs: Vec<(DataObject, Label)>,
    /// The campaigns and deliveries whose outcome rows it has read by name.
    pub(super) named: BTreeSet<String>,
    /// For each level whose tags may not read its rows, the index since which that is so.
    pub(super) excluded_since: BTreeMap<Sensitivity, LogIndex>,
}

impl SourceLabel {
    pub(super) fn new(empty_at: LogIndex, started_at: i64) -> Self {
        Self {
            empty_at,
            first_started_at: started_at,
            last_started_at: started_at,
            is_active: true,
            fixed: Label::LOWEST,
            inputs: Vec::new(),
            named: BTreeSet::new(),
            excluded_since: BTreeMap::new(),
        }
    }

    /// Keeps the labels of deleted inputs for good, because their names can be used again.
    pub(super) fn fix_deleted_inputs(&mut self, catalog: &Catalog, lineage: &Lineage) {
        self.inputs.retain(|(input, last_known)| {
            let is_kept = exists(catalog, input);
            if !is_kept {
                self.fixed = self.fixed.join(*last_known).join(lineage.label(input));
            }
            is_kept
        });
    }

    /// Whether a reader at this level, who read the table at `index`, may have seen its rows.
    pub(super) fn was_read(&self, level: Sensitivity, index: LogIndex) -> bool {
        let since = self.excluded_since.get(&level);
        index > self.empty_at && since.is_none_or(|since| index <= *since)
    }

    /// Notes the current labels of the source and its inputs.
    pub(super) fn note_labels(&mut self, label: Label, lineage: &Lineage, index: LogIndex) {
        for (input, last_known) in &mut self.inputs {
            *last_known = lineage.label(input);
        }
        for level in [Sensitivity::Internal, Sensitivity::Sensitive] {
            if label.is_within(Label::of(level)) {
                self.excluded_since.remove(&level);
            } else {
                self.excluded_since.entry(level).or_insert(index);
            }
        }
    }
}

/// Whether an object exists that can declare a label. Segments only pass on those of others.
pub(super) fn exists(catalog: &Catalog, object: &DataObject) -> bool {
    let now = catalog.applied;
    match object {
        DataObject::Tag(name) => catalog.tag_at(name.as_str(), now).is_some(),
        DataObject::List(name) => catalog.list_at(name.as_str(), now).is_some(),
        DataObject::Rows(table) => catalog.table_at(table.as_str(), now).is_some(),
        DataObject::Column(table, name) => {
            let table = catalog.table_at(table.as_str(), now);
            table.is_some_and(|table| table.column(name.as_str()).is_some())
        }
        DataObject::Table(_)
        | DataObject::Segment(_)
        | DataObject::Metric(_)
        | DataObject::Template(_) => false,
    }
}

/// The stored labels. One that cannot be decoded is the highest.
pub(super) fn stored(catalog: &Catalog) -> BTreeMap<Source, SourceLabel> {
    let labels = catalog.records_under(PREFIX).filter_map(|(key, record)| {
        let source = match key.split_once('/')? {
            ("campaign", name) => Source::Campaign(name.to_owned()),
            ("delivery", id) => Source::Delivery(id.to_owned()),
            _ => return None,
        };
        let label = from_record(record).unwrap_or_else(|_| SourceLabel {
            fixed: Label::HIGHEST,
            ..SourceLabel::new(LogIndex::ZERO, 0)
        });
        Some((source, label))
    });
    labels.collect()
}

/// Whether the label of a delivery's rows no longer depends on the delivery's own records.
pub(crate) fn has_stored_label(host: &dyn Host, id: &str) -> bool {
    let label = |source: Source| from_record::<SourceLabel>(&host.record(&source.key())?).ok();
    host.record(STATE_KEY).is_none()
        || match run_of_step(id) {
            Some((campaign, second)) => label(Source::Campaign(campaign.to_owned()))
                .is_some_and(|label| second >= label.first_started_at / MICROS_PER_SECOND),
            None => label(Source::Delivery(id.to_owned())).is_some(),
        }
}

pub(super) fn has_rows(catalog: &Catalog) -> bool {
    let table = catalog.outcomes_table.as_ref();
    table.is_some_and(|table| catalog.rows_of(table).rows > 0)
}

/// Changes with everything that outcome labels follow from, except definitions. Starting a campaign
/// counts as a change of definitions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Revision {
    labels: LogIndex,
    /// The last change of a header. A count would miss a new delivery when another one expires.
    deliveries: LogIndex,
    has_rows: bool,
    level: u32,
}

impl Revision {
    /// The revision of a catalog. Takes time in proportion to its number of deliveries.
    pub fn of(catalog: &Catalog) -> Self {
        let last_change = |prefix| {
            let records = catalog.records_under(prefix);
            records.fold(LogIndex::ZERO, |last, (_, one)| last.max(one.revision))
        };
        Self {
            labels: last_change(PREFIX),
            deliveries: last_change(DELIVERY_PREFIX),
            has_rows: has_rows(catalog),
            level: catalog.level,
        }
    }
}
