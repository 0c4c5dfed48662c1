//! The purposes that a person can refuse, and the record that stores each one's refusals.
//!
//! The objects of the record `privacy/purpose/NAME` have the format of a static list's entries.
//! While the store is down, `privacy/purpose/NAME/ID` has the OneIDs of one request as JSON.

use serde::{Deserialize, Serialize};

use super::{
    records::{Expected, ObjectChange, RecordAction, RecordChange},
    state::Catalog,
    static_list::KeptList,
};
use crate::{
    id::{LogIndex, OneId},
    schema::{Name, TagDefinition},
    sql_summary::SqlSummary,
};

/// A use of a person's data that the person can refuse.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Purpose {
    /// Model training, scores, recommendations and personalized messages.
    Personalization,
    /// Partner matches, and audiences that are synced to ad platforms or partners.
    Sharing,
}

/// The people who refuse one purpose.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StoredRefusals {
    /// The entry that last changed their record; `None`: nothing was ever stored.
    pub revision: Option<LogIndex>,
    /// The identifiers and OneIDs of the people, in parts that may overlap.
    pub parts: Vec<KeptList>,
    /// A saved segment whose members refuse too.
    pub segment: Option<Name>,
}

/// The JSON body of the record `privacy/purpose/NAME`.
#[derive(Default, Serialize, Deserialize)]
struct RefusalsBody {
    /// The numbers of identifiers and OneIDs in each object.
    sizes: Vec<(u64, u64)>,
    segment: Option<Name>,
}

impl Purpose {
    /// All purposes.
    pub const ALL: [Self; 2] = [Self::Personalization, Self::Sharing];

    /// The stable name in the API and on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Personalization => "personalization",
            Self::Sharing => "sharing",
        }
    }

    /// The purpose with this name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|known| known.name() == name)
    }

    /// A record change that enforces the refusals of `people` until they are stored in an object.
    pub fn stage_refusals(self, id: &str, people: &[OneId]) -> RecordChange {
        let body = serde_json::to_string(people).expect("numbers serialize");
        RecordChange::put(format!("{}/{id}", self.record_key()), Expected::Any, body)
    }

    fn record_key(self) -> String {
        format!("privacy/purpose/{}", self.name())
    }
}

impl StoredRefusals {
    /// The record change that stores these refusals. It fails if the record's revision has changed.
    pub fn to_change(&self, purpose: Purpose) -> RecordChange {
        let sizes = self.parts.iter();
        let body = RefusalsBody {
            sizes: sizes.map(|part| (part.identifiers, part.people)).collect(),
            segment: self.segment.clone(),
        };
        let objects = self.parts.iter().map(|part| part.entries.clone());
        RecordChange {
            key: purpose.record_key(),
            expected: self.revision.map_or(Expected::Absent, Expected::Revision),
            action: RecordAction::Put {
                body: Some(serde_json::to_string(&body).expect("numbers and a name serialize")),
                objects: ObjectChange::Replace(objects.collect()),
            },
        }
    }
}

impl Catalog {
    /// The current refusals of a purpose.
    pub fn refusals(&self, purpose: Purpose) -> StoredRefusals {
        let Some(record) = self.records.get(&purpose.record_key()) else {
            return StoredRefusals::default();
        };
        let body: RefusalsBody = serde_json::from_str(&record.body).unwrap_or_default();
        let parts = record.objects.iter().enumerate().map(|(at, object)| {
            let (identifiers, people) = body.sizes.get(at).copied().unwrap_or_default();
            KeptList::new(object.clone(), identifiers, people)
        });
        StoredRefusals {
            revision: Some(record.revision),
            parts: parts.collect(),
            segment: body.segment,
        }
    }

    /// The key and the people of each record that [`Purpose::stage_refusals`] has created.
    pub fn staged_refusals(&self, purpose: Purpose) -> Vec<(String, Vec<OneId>)> {
        let prefix = format!("{}/", purpose.record_key());
        let staged = self.records_under(&prefix).map(|(id, record)| {
            let people = serde_json::from_str(&record.body).unwrap_or_default();
            (format!("{prefix}{id}"), people)
        });
        staged.collect()
    }

    /// Whether anything records refusals of the purpose: an object, a segment or a staged record.
    pub fn has_refusals(&self, purpose: Purpose) -> bool {
        let refusals = self.refusals(purpose);
        !refusals.parts.is_empty()
            || refusals.segment.is_some()
            || !self.staged_refusals(purpose).is_empty()
    }

    /// The last entry that wrote one of the purpose's records, including the staged ones.
    pub fn refusals_revision(&self, purpose: Purpose) -> Option<LogIndex> {
        let key = purpose.record_key();
        self.records_under(&key)
            .map(|(_, record)| record.revision)
            .max()
    }

    /// The purposes whose refusals are derived from a segment, as `purpose NAME`.
    pub fn purposes_reading(&self, segment: &Name) -> Vec<String> {
        let reads = |purpose: &Purpose| self.refusals(*purpose).segment.as_ref() == Some(segment);
        let purposes = Purpose::ALL.into_iter().filter(reads);
        purposes
            .map(|purpose| format!("purpose {}", purpose.name()))
            .collect()
    }
}

impl TagDefinition {
    /// Whether its values are a model's lookalike scores, predictions or recommendations.
    /// `sql` is the summary of its own SQL.
    pub fn is_model_output(&self, sql: &SqlSummary) -> bool {
        self.lookalike().is_some() || self.model().is_some() || sql.trains_model
    }
}
