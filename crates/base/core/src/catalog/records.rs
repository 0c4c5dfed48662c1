//! Records: a replicated key-value section whose bodies the catalog does not interpret.
//!
//! Features such as channels, deliveries and campaigns keep their state here. Per-person state
//! belongs in the objects that a record references, because every snapshot contains all records.

use std::{collections::BTreeSet, sync::Arc};

use imbl::{OrdMap, Vector};
use serde::{Deserialize, Serialize};

use super::{objects::ObjectRef, outcome::Refusal, state::Catalog};
use crate::{Diagnostic, error::ErrorKind, id::LogIndex, schema::Name};

/// The start of the key of the tag policy. At most one record has it.
pub const POLICY_PREFIX: &str = "policy/";

/// The key of a record whose first change creates the built-in table of consent history.
pub const CONSENT_TABLE_KEY: &str = "consent-table/all";

/// The value of a channel's or connector's setting whose secret is stored in a record.
pub const STORED_SECRET: &str = "stored";

/// The value under one key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// The index of the entry that last changed the record.
    pub revision: LogIndex,
    /// The record's value, as JSON.
    pub body: Arc<str>,
    /// The objects that it references, which backups include and garbage collection keeps.
    pub objects: Vector<ObjectRef>,
}

/// A conditional change of one record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordChange {
    /// The record's key, such as `channel/sms`.
    pub key: String,
    /// The state that the record must have before the entry.
    pub expected: Expected,
    /// What happens to the record.
    pub action: RecordAction,
}

/// The precondition of a [`RecordChange`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Expected {
    /// No precondition.
    Any,
    /// The record does not exist.
    Absent,
    /// The record exists and has this revision.
    Revision(LogIndex),
}

/// What happens to a record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RecordAction {
    /// Creates or changes it.
    Put {
        /// The new body. `None` keeps the body, and requires that the record exists.
        body: Option<String>,
        /// The change of its objects.
        objects: ObjectChange,
    },
    /// Removes it, if it exists.
    Delete,
}

/// A change of the objects that a record references. An object that no record references any more
/// is garbage, and a later entry must not reference it again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ObjectChange {
    /// Adds these objects at the end of the record's list.
    Append(Vec<ObjectRef>),
    /// Replaces the record's list with these objects.
    Replace(Vec<ObjectRef>),
}

impl RecordChange {
    /// Sets the body of a record and keeps its objects.
    pub fn put(key: impl Into<String>, expected: Expected, body: String) -> Self {
        Self {
            key: key.into(),
            expected,
            action: RecordAction::Put {
                body: Some(body),
                objects: ObjectChange::Append(Vec::new()),
            },
        }
    }

    /// Removes a record.
    pub fn delete(key: impl Into<String>, expected: Expected) -> Self {
        Self {
            key: key.into(),
            expected,
            action: RecordAction::Delete,
        }
    }

    /// The document's kind and name, if the record holds a document, as `channel/NAME` does.
    pub fn document(&self) -> Option<(&str, Name)> {
        match self.key.split_once('/')? {
            (
                kind @ ("channel" | "campaign" | "policy" | "connector" | "message" | "export"
                | "slot"),
                name,
            ) => Some((kind, Name::new(name).ok()?)),
            _ => None,
        }
    }

    /// Whether the record is a channel, campaign or slot. The first one creates the outcomes table.
    pub fn is_delivery_document(&self) -> bool {
        matches!(self.document(), Some(("channel" | "campaign" | "slot", _)))
    }

    /// The feature level from which it may be proposed; 0 if the last release can read it.
    pub(super) fn level(&self) -> u32 {
        match self.key.split_once('/') {
            // Older versions neither read these records nor remove erased people from them.
            Some(("consent-statements" | "reply", _)) => super::SAFE_DEFAULTS_LEVEL,
            _ => 0,
        }
    }

    fn conflict(&self, problem: &str) -> Refusal {
        let subject = match self.document() {
            Some((kind, name)) => format!("{kind} `{name}`"),
            None => format!("record `{}`", self.key),
        };
        Refusal::new(ErrorKind::Conflict, format!("{subject} {problem}"))
            .with_diagnostic(Diagnostic::new("concurrent_change"))
    }

    fn check(&self, current: Option<&Record>) -> Result<(), Refusal> {
        match (self.expected, current) {
            (Expected::Absent, Some(_)) => Err(self.conflict("already exists")),
            (Expected::Revision(_), None) => Err(self.conflict("was deleted concurrently")),
            (Expected::Revision(expected), Some(record)) if expected != record.revision => {
                Err(self.conflict("was changed concurrently: read it again and retry"))
            }
            _ => Ok(()),
        }
    }
}

impl Catalog {
    /// The records whose keys start with `prefix`, in order, each with the rest of its key.
    pub fn records_under<'c>(
        &'c self,
        prefix: &'c str,
    ) -> impl Iterator<Item = (&'c str, &'c Record)> {
        let records = self.records.range::<_, String>(prefix.to_owned()..);
        records.map_while(move |(key, record)| Some((key.strip_prefix(prefix)?, record)))
    }
}

/// Applies all changes in order, or none. Expectations refer to the records before the first
/// change. Returns the keys of the objects that were removed from a record.
///
/// # Errors
/// Conflict if an expectation fails, or if a change keeps the body of a missing record.
pub fn apply_record_changes(
    records: &mut OrdMap<String, Record>,
    index: LogIndex,
    changes: &[RecordChange],
) -> Result<Vec<String>, Refusal> {
    let (mut staged, mut dropped) = (records.clone(), Vec::new());
    for change in changes {
        change.check(records.get(&change.key))?;
        let (old_body, mut objects) = match staged.remove(&change.key) {
            Some(record) => (Some(record.body), record.objects),
            None => (None, Vector::new()),
        };
        let RecordAction::Put { body, objects: new } = &change.action else {
            dropped.extend(objects.into_iter().map(|object| object.key));
            continue;
        };
        let body = body.as_deref().map(Arc::from).or(old_body);
        let body = body.ok_or_else(|| change.conflict("does not exist"))?;
        match new {
            ObjectChange::Append(new) => objects.extend(new.iter().cloned()),
            ObjectChange::Replace(new) => {
                let kept: BTreeSet<&String> = new.iter().map(|object| &object.key).collect();
                let old = std::mem::replace(&mut objects, new.iter().cloned().collect());
                let old = old.into_iter().map(|object| object.key);
                dropped.extend(old.filter(|key| !kept.contains(key)));
            }
        }
        let record = Record {
            revision: index,
            body,
            objects,
        };
        staged.insert(change.key.clone(), record);
    }
    *records = staged;
    Ok(dropped)
}
