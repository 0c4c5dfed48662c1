//! Saved slots, in the records `slot/NAME`.

use serde::{Deserialize, Serialize};
use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Catalog, Expected, Origin, Record, RecordChange},
    document::KeyChange,
    schema::Name,
};
use tagma_delivery::visibility::SLOT_PREFIX;

use crate::{Error, Result, SlotDocument};

/// A slot in the catalog.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SavedSlot {
    /// Its document. `tagma_delivery::visibility` reads its `sensitivity`.
    pub document: SlotDocument,
    /// Whether it was last saved by applying a file.
    pub from_repository: bool,
    /// Log index of its last change; zero if it is new.
    #[serde(skip)]
    pub revision: LogIndex,
}

impl SavedSlot {
    /// The key of a slot's record.
    pub fn key(name: &str) -> String {
        format!("{SLOT_PREFIX}{}", name.to_lowercase())
    }

    /// All slots, sorted by name.
    ///
    /// # Errors
    /// Corrupt if a record cannot be decoded.
    pub fn all(catalog: &Catalog) -> Result<Vec<Self>> {
        let records = catalog.records_under(SLOT_PREFIX);
        records.map(|(_, record)| decode(record)).collect()
    }

    /// The slot with a name, if there is one.
    ///
    /// # Errors
    /// Corrupt if its record cannot be decoded.
    pub fn find(catalog: &Catalog, name: &str) -> Result<Option<Self>> {
        catalog
            .records
            .get(&Self::key(name))
            .map(decode)
            .transpose()
    }

    /// Its name.
    pub fn name(&self) -> &Name {
        &self.document.name
    }

    /// Where it is maintained.
    pub fn origin(&self) -> Origin {
        if self.from_repository {
            Origin::Repository
        } else {
            Origin::Console
        }
    }

    /// The change that stores it, unless the record has changed since `revision`.
    pub fn stage(&self) -> RecordChange {
        let body = serde_json::to_string(self).expect("a document has only text keys");
        RecordChange::put(Self::key(self.name().as_str()), self.expected(), body)
    }

    /// The change that deletes it, unless the record has changed since `revision`.
    pub fn stage_delete(&self) -> RecordChange {
        RecordChange::delete(Self::key(self.name().as_str()), self.expected())
    }

    fn expected(&self) -> Expected {
        if self.revision == LogIndex::ZERO {
            Expected::Absent
        } else {
            Expected::Revision(self.revision)
        }
    }

    /// The keys in which a later version differs.
    pub fn key_changes(&self, after: &Self) -> Vec<KeyChange> {
        let [old, new] = [self, after].map(|slot| {
            let mut json = slot.document.to_json();
            json["origin"] = slot.origin().name().into();
            json
        });
        let text = |value: &serde_json::Value| {
            let text = value.as_str();
            text.map_or_else(|| value.to_string(), str::to_owned)
        };
        let keys = "title offers default holdout goal sensitivity origin".split(' ');
        let changes = keys.map(|key| KeyChange {
            key,
            before: old.get(key).map(text),
            after: new.get(key).map(text),
        });
        changes.filter(|one| one.before != one.after).collect()
    }
}

fn decode(record: &Record) -> Result<SavedSlot> {
    let saved: SavedSlot = serde_json::from_str(&record.body).map_err(|error| {
        Error::new(ErrorKind::Corrupt, format!("cannot decode a slot: {error}"))
    })?;
    Ok(SavedSlot {
        revision: record.revision,
        ..saved
    })
}
