//! The records of an export in the catalog.
//!
//! | Key | Body |
//! | --- | --- |
//! | `export/NAME` | [`StoredDocument`] |
//! | `export-state/NAME` | [`ExportState`], which stays until the last snapshot is deleted |
//! | `export-purge/through` | The index before which no snapshot may remain |

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tagma_core::{
    AsOf, ErrorKind, LogIndex, Message, ToMessage,
    catalog::{Catalog, Creator, Expected, RecordChange},
    document::{ExportDefinition, ExportDestination},
    schema::Name,
};

use crate::{Error, Host, Result, manifest::Manifest};

pub(crate) const DOCUMENT: &str = "export/";
pub(crate) const STATE: &str = "export-state/";
pub(crate) const PURGE: &str = "export-purge/through";

/// How often a change of the state is repeated because the job and a call changed it concurrently.
pub(crate) const UPDATE_ATTEMPTS: u32 = 8;

/// The account with whose current grant an export reads.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Author {
    /// The name by which its grant is found. Empty: the server had no authentication.
    pub name: String,
    /// Distinguishes it from a later account of the same name.
    pub account: Option<Creator>,
}

/// What an export is to write, and for whom.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredDocument {
    /// Its document.
    pub definition: ExportDefinition,
    /// The account that last changed the document, or took the export over.
    pub author: Author,
}

/// The progress and the snapshots of an export.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ExportState {
    /// Random. It ends the names of the export's directories, and only those and the ones in
    /// `snapshots` are ever deleted.
    pub(crate) token: String,
    /// The cluster that owns the files. A copy that is restored from a backup has another ID.
    pub(crate) cluster: String,
    pub(crate) is_paused: bool,
    /// The scheduled times up to this one are served. UTC microseconds.
    pub(crate) served_until: i64,
    /// The number of the last request for a run.
    pub(crate) requested: u64,
    /// The number of the last request whose run has ended.
    pub finished_request: u64,
    /// Why the last run failed.
    pub failure: Option<Failure>,
    /// The number of runs that have failed in a row.
    pub(crate) failures: u32,
    /// When a failed run is repeated. UTC microseconds.
    pub(crate) retry_at: Option<i64>,
    /// Why files cannot be deleted.
    pub expiry_failure: Option<Failure>,
    /// No snapshot from before this index remains.
    pub(crate) purged_through: LogIndex,
    /// Oldest first.
    pub(crate) snapshots: Vec<Snapshot>,
}

/// An error of a job.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    /// UTC microseconds.
    pub time: i64,
    message: String,
}

/// A snapshot of which files may exist.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    /// The name of its directory.
    pub id: String,
    /// Where it was written, which the document may no longer name.
    pub destination: ExportDestination,
    /// The log index of its data.
    pub index: LogIndex,
    /// When it was started.
    pub as_of: AsOf,
    pub(crate) phase: Phase,
    /// The last request for a run that preceded it.
    pub(crate) request: u64,
    /// Set from the last Parquet file until `manifest.json` is stored. Such a snapshot is completed
    /// by a new leader and not deleted, because the old one may still store the manifest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) manifest: Option<Box<Manifest>>,
    /// Its number of people, once it is complete.
    pub people: u64,
    /// The number of people whom it omits, once it is complete.
    #[serde(default)]
    pub omitted_people: u64,
    /// The size of its Parquet files, once it is complete.
    pub bytes: u64,
    /// The segments that could not be evaluated.
    pub skipped_segments: Vec<Name>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Phase {
    Writing,
    Complete,
    Deleting,
}

/// An export as the catalog has it.
#[derive(Debug, Clone)]
pub struct Export {
    /// Its name.
    pub name: Name,
    /// `None`: it is deleted, and its snapshots are still to be.
    pub document: Option<StoredDocument>,
    /// Its state.
    pub state: ExportState,
    /// Whether its records come from a backup of another cluster, which may still use the files.
    pub is_restored: bool,
    pub(crate) document_revision: LogIndex,
    pub(crate) state_revision: LogIndex,
}

impl Failure {
    pub(crate) fn new(host: &dyn Host, error: &Error) -> Self {
        Self {
            time: host.now(),
            message: error.to_message().to_stored(host.catalog().level),
        }
    }

    /// What went wrong.
    pub fn message(&self) -> Message {
        Message::from_stored(&self.message)
    }
}

impl ExportState {
    /// The complete snapshots, newest first.
    pub fn complete(&self) -> impl Iterator<Item = &Snapshot> {
        let newest_first = self.snapshots.iter().rev();
        newest_first.filter(|snapshot| snapshot.phase == Phase::Complete)
    }

    pub(crate) fn writing(&self) -> Option<&Snapshot> {
        let mut snapshots = self.snapshots.iter();
        snapshots.find(|snapshot| snapshot.phase == Phase::Writing)
    }

    pub(crate) fn writing_mut(&mut self) -> Option<&mut Snapshot> {
        let mut snapshots = self.snapshots.iter_mut();
        snapshots.find(|snapshot| snapshot.phase == Phase::Writing)
    }

    pub(crate) fn has_snapshot_before(&self, index: LogIndex) -> bool {
        self.snapshots.iter().any(|snapshot| snapshot.index < index)
    }

    /// Makes a run due, unless the export is paused or one is requested already.
    pub(crate) fn run_again(&mut self) {
        if !self.is_paused {
            self.requested = self.requested.max(self.finished_request + 1);
        }
    }
}

impl Export {
    /// All exports, by name.
    ///
    /// # Errors
    /// Corrupt if a record cannot be read.
    pub fn all(catalog: &Catalog) -> Result<Vec<Self>> {
        let states = catalog.records_under(STATE);
        let found = states.filter_map(|(name, _)| Self::find(catalog, name).transpose());
        found.collect()
    }

    /// The export of this name, if there is one.
    ///
    /// # Errors
    /// Corrupt if a record cannot be read.
    pub fn find(catalog: &Catalog, name: &str) -> Result<Option<Self>> {
        let record = |prefix: &str| catalog.records.get(&format!("{prefix}{name}"));
        let (Some(stored), Ok(valid)) = (record(STATE), Name::new(name)) else {
            return Ok(None);
        };
        let state: ExportState = decode(name, &stored.body)?;
        let document = record(DOCUMENT);
        Ok(Some(Self {
            name: valid,
            document: document.map(|one| decode(name, &one.body)).transpose()?,
            is_restored: state.cluster != cluster_id(catalog),
            state,
            document_revision: document.map_or(LogIndex::ZERO, |one| one.revision),
            state_revision: stored.revision,
        }))
    }

    /// Its document, unless it is deleted.
    pub fn definition(&self) -> Option<&ExportDefinition> {
        self.document.as_ref().map(|stored| &stored.definition)
    }

    /// Its state in the API.
    pub fn state_name(&self) -> &'static str {
        match &self.state {
            _ if self.is_restored => "restored",
            _ if self.document.is_none() => "deleting",
            state if state.is_paused => "paused",
            state if state.writing().is_some() || state.requested > state.finished_request => {
                "running"
            }
            state if state.failure.is_some() => "failing",
            _ => "waiting",
        }
    }

    /// Whether it lacks a snapshot that it should have written, or has one that it should not.
    pub fn is_failing(&self) -> bool {
        let state = &self.state;
        let should_write = !state.is_paused && self.document.is_some();
        state.expiry_failure.is_some()
            || (should_write && (state.failure.is_some() || self.is_restored))
    }

    /// Stores `state`, if the catalog still has this export's.
    pub(crate) fn put_state(&self, state: &ExportState) -> RecordChange {
        let expected = Expected::Revision(self.state_revision);
        RecordChange::put(format!("{STATE}{}", self.name), expected, encode(state))
    }

    /// Changes the current state of this export, and returns the export as it is then.
    ///
    /// # Errors
    /// NotFound if it is gone, even if there is a new one of its name; those of committing.
    pub(crate) async fn update(
        &self,
        host: &dyn Host,
        change: &(dyn Fn(&mut ExportState) + Sync),
    ) -> Result<Self> {
        let mut attempts = 1;
        loop {
            let current = self.reload(&host.catalog())?;
            let mut state = current.state.clone();
            change(&mut state);
            if state == current.state {
                return Ok(current);
            }
            match host.change_records(vec![current.put_state(&state)]).await {
                Ok(_) => return self.reload(&host.catalog()),
                Err(error) if error.kind() == ErrorKind::Conflict && attempts < UPDATE_ATTEMPTS => {
                    attempts += 1;
                }
                Err(error) => return Err(error),
            }
        }
    }

    /// This export in another catalog.
    pub(crate) fn reload(&self, catalog: &Catalog) -> Result<Self> {
        let found = Self::find(catalog, self.name.as_str())?;
        let same = found.filter(|found| found.state.token == self.state.token);
        same.ok_or_else(|| Error::unknown("export", self.name.as_str(), None))
    }
}

pub(crate) fn cluster_id(catalog: &Catalog) -> &str {
    let cluster = catalog.cluster.as_ref();
    cluster.map_or("", |cluster| &cluster.cluster_id)
}

/// The index before which a purge has ended all snapshots.
pub(crate) fn purge_index(catalog: &Catalog) -> LogIndex {
    let record = catalog.records.get(PURGE);
    let through = record.and_then(|record| record.body.parse().ok());
    LogIndex(through.unwrap_or(0))
}

pub(crate) fn encode(body: &impl Serialize) -> String {
    serde_json::to_string(body).expect("all keys are strings")
}

fn decode<T: DeserializeOwned>(name: &str, body: &str) -> Result<T> {
    serde_json::from_str(body).map_err(|error| {
        let message = format!("cannot read a record of export `{name}`: {error}");
        Error::new(ErrorKind::Corrupt, message)
    })
}
