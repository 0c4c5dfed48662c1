//! What clients report about a table's recent loads, in the record `load-notes/TABLE`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tagma_core::{
    ErrorKind,
    catalog::{Catalog, Command, Expected, ProducerId, RecordChange},
    schema::Name,
};
use tokio::sync::Mutex;

use super::loads::IngestService;
use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
};

pub(super) const NOTES_PREFIX: &str = "load-notes/";

/// The maximum number of loads in a record. The oldest are dropped.
const NOTES_MAX: usize = 100;
/// The loads that await their cover stay beyond that, up to the parts of the largest export.
const AWAITING_NOTES_MAX: usize = 1_000;

/// What is known about a load apart from its rows.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LoadNote {
    /// When its file was last modified, in UTC microseconds.
    pub(crate) modified_us: Option<i64>,
    /// Whether the user has confirmed its deletions.
    pub(crate) confirms_deletions: bool,
    /// Whether it is to replace a part of its table, and has not done so yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) awaits_cover: bool,
    /// Identifies the files of its export, which was not held. 0: unknown.
    #[serde(default)]
    pub(crate) export_digest: u64,
}

/// A lock that lets the leader change only one record of load notes at a time.
#[derive(Default)]
struct NotesLock(Mutex<()>);

/// The notes of a table's loads, by producer number.
pub(super) fn load_notes(catalog: &Catalog, table: &Name) -> BTreeMap<u64, LoadNote> {
    let record = catalog.records.get(&format!("{NOTES_PREFIX}{table}"));
    let notes = record.and_then(|record| serde_json::from_str(&record.body).ok());
    notes.unwrap_or_default()
}

fn drop_oldest(notes: &mut BTreeMap<u64, LoadNote>) {
    let mut settled = notes.values().filter(|note| !note.awaits_cover).count();
    notes.retain(|_, note| {
        let is_dropped = !note.awaits_cover && settled > NOTES_MAX;
        settled -= usize::from(is_dropped);
        !is_dropped
    });
    while notes.len() > NOTES_MAX + AWAITING_NOTES_MAX {
        notes.pop_first();
    }
}

impl IngestService {
    /// Adds what `note` says to the notes of `loads`. Does nothing below feature level 8.
    ///
    /// # Errors
    /// Any error of the Raft proposal.
    #[tagma_macros::boxed]
    pub(crate) async fn note_loads(
        &self,
        table: &Name,
        loads: &[ProducerId],
        note: LoadNote,
    ) -> Result<()> {
        if note == LoadNote::default() {
            return Ok(());
        }
        let add = |own: &mut LoadNote| {
            own.modified_us = own.modified_us.or(note.modified_us);
            own.confirms_deletions |= note.confirms_deletions;
            own.awaits_cover |= note.awaits_cover;
            if note.awaits_cover {
                own.export_digest = note.export_digest;
            }
        };
        self.change_notes(table, loads, &add).await
    }

    /// Changes the notes of `loads`. Does nothing below feature level 8.
    ///
    /// # Errors
    /// Any error of the Raft proposal.
    pub(super) async fn change_notes(
        &self,
        table: &Name,
        loads: &[ProducerId],
        change: &(dyn Fn(&mut LoadNote) + Sync),
    ) -> Result<()> {
        let context = self.context();
        let lock = context.state::<NotesLock>();
        let _guard = lock.0.lock().await;
        let mut notes = load_notes(&context.catalog(), table);
        for load in loads {
            change(notes.entry(load.0).or_default());
        }
        drop_oldest(&mut notes);
        let body = serde_json::to_string(&notes);
        let body = body.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
        let change = RecordChange::put(format!("{NOTES_PREFIX}{table}"), Expected::Any, body);
        propose_accepted(&context.raft, Command::ChangeRecords(vec![change]), None).await?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_of_the_largest_export_keep_their_notes() {
        let note = |load| LoadNote {
            awaits_cover: (500..1_500).contains(&load),
            ..LoadNote::default()
        };
        let mut notes = BTreeMap::from_iter((0..1_550).map(|load| (load, note(load))));
        drop_oldest(&mut notes);
        assert!(notes.into_keys().eq(450..1_550));
    }
}
