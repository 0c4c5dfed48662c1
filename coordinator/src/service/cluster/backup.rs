//! Backups: a client copies a catalog snapshot and the objects that it references. No object is
//! deleted while a backup is open.

use std::time::Duration;

use bytes::Bytes;
use tagma_core::{
    AsOf, ErrorKind, LogIndex,
    catalog::{Catalog, Command, codec},
};
use tagma_store::{Nonce, ObjectKind, encode_single};
use tokio::{task::spawn_blocking, time::timeout};

use super::promotion::adopt_refusals;
use crate::{
    backup::{ErasureLog, erasure_log::append},
    clock::now_micros,
    error::{Error, Result},
    proposal::propose_accepted,
    service::{Context, context::INDEX_PATIENCE},
};

/// How long a backup stays open unless the client extends it.
const OPEN_FOR: Duration = Duration::from_secs(10 * 60);

/// The maximum number of bytes of an object in one response.
const PIECE_BYTES: u64 = 8 * 1024 * 1024;

/// Opens, serves and closes backups, and lifts the restrictions of a restored cluster.
#[derive(Clone)]
pub(crate) struct BackupService {
    context: Context,
}

/// An open backup, which the client can now copy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BegunBackup {
    /// The backup's ID: the index of the entry that opened it.
    pub(crate) backup: LogIndex,
    /// The last log index that the backup includes.
    pub(crate) index: LogIndex,
    /// Commit time of that index.
    pub(crate) as_of: AsOf,
    /// The object that holds the catalog at the index.
    pub(crate) catalog_key: String,
    /// The object that lists the erasure log; `None` if the log is empty.
    pub(crate) erasure_list_key: Option<String>,
}

impl BackupService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// Opens a backup. Also returns the time after which it expires unless it is extended.
    ///
    /// # Errors
    /// Any error of the Raft proposal or of the store.
    pub(crate) async fn begin(&self) -> Result<(BegunBackup, Duration)> {
        self.context.leads().await;
        let expires_at = expires_at();
        let opened = Command::OpenBackup { expires_at };
        let opened = propose_accepted(&self.context.raft, opened, None).await?;
        // No object is deleted after that entry, so all that this catalog references exist.
        let catalog = self.context.catalog();
        let (backup, index) = (opened.index, catalog.applied);
        let as_of = catalog.commit_time(index).unwrap_or(AsOf(catalog.stamp));
        let erasure_list_key = self.list_erasures(backup, &catalog).await?;
        let nonce = Nonce::random();
        let encoding = spawn_blocking(move || {
            let bytes = codec::encode_catalog(&catalog);
            encode_single(ObjectKind::CatalogSnapshot, nonce, &bytes)
        });
        let object = encoding.await;
        let object = object.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
        let catalog_key = format!("backup/{:020}/catalog-{nonce}", backup.0);
        self.context
            .store
            .create(&catalog_key, object, nonce)
            .await?;
        let begun = BegunBackup {
            backup,
            index,
            as_of,
            catalog_key,
            erasure_list_key,
        };
        Ok((begun, OPEN_FOR))
    }

    /// Completes the erasure log up to `catalog`, and stores the list of its keys.
    async fn list_erasures(&self, backup: LogIndex, catalog: &Catalog) -> Result<Option<String>> {
        let store = &self.context.store;
        append(store, catalog).await?;
        let keys = Vec::from_iter(ErasureLog::new(store, catalog).keys().await?);
        if keys.is_empty() {
            return Ok(None);
        }
        let nonce = Nonce::random();
        let object = encode_single(ObjectKind::ErasureLog, nonce, keys.join("\n").as_bytes());
        let key = format!("backup/{:020}/erasures-{nonce}", backup.0);
        store.create(&key, object, nonce).await?;
        Ok(Some(key))
    }

    /// Keeps a backup open, and returns the time after which it expires unless extended again.
    ///
    /// # Errors
    /// NotFound if the backup has ended; any error of the Raft proposal.
    pub(crate) async fn extend(&self, backup: LogIndex) -> Result<Duration> {
        let expires_at = expires_at();
        let extended = Command::ExtendBackup { backup, expires_at };
        propose_accepted(&self.context.raft, extended, None).await?;
        Ok(OPEN_FOR)
    }

    /// Returns a piece of an object that starts at `offset`, and the object's total size.
    ///
    /// # Errors
    /// NotFound if the backup has ended, or there is no such object; those of the store.
    pub(crate) async fn read(
        &self,
        backup: LogIndex,
        key: &str,
        offset: u64,
    ) -> Result<(Bytes, u64)> {
        if !self.has_applied(backup).await {
            let message =
                format!("backup {backup} has not been replicated to this node yet: try again");
            return Err(Error::new(ErrorKind::Unavailable, message));
        }
        if !self.context.catalog().backups.contains_key(&backup) {
            let message = format!("backup {backup} is no longer open: start a new backup");
            return Err(Error::new(ErrorKind::NotFound, message));
        }
        if key.trim_start_matches('/').starts_with("audit/") {
            let message = "the audit log is not part of a backup: use `tagma audit list`";
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        let bytes = self.context.store.head(key).await?;
        let piece = offset.min(bytes)..offset.saturating_add(PIECE_BYTES).min(bytes);
        let content = self.context.store.read_range(key, piece).await?;
        Ok((content, bytes))
    }

    /// Waits briefly for this node to apply `index`, since a follower may lag. False on timeout.
    async fn has_applied(&self, index: LogIndex) -> bool {
        let mut applied = self.context.raft.applied();
        let waited = timeout(INDEX_PATIENCE, applied.wait_for(|at| *at >= index)).await;
        waited.is_ok()
    }

    /// Lifts the restrictions on sending after a restore, and returns whether there were any.
    ///
    /// # Errors
    /// Any error of the Raft proposal.
    pub(crate) async fn accept_risk(&self) -> Result<bool> {
        let mut provenance = self.context.catalog().provenance();
        let was_held = provenance.backed_up_at.is_some();
        if was_held {
            provenance.accept_risk();
            let command = Command::ChangeRecords(vec![provenance.to_change()]);
            propose_accepted(&self.context.raft, command, None).await?;
        }
        Ok(was_held)
    }

    /// Promotes a restored copy to a full cluster, which may contact outside services, and returns
    /// whether it was a copy. It first adopts the consent refusals that the original cluster has
    /// written to its mirror since the backup.
    ///
    /// # Errors
    /// Any error of the mirror or of the Raft proposal. The cluster then stays a copy.
    pub(crate) async fn promote(&self) -> Result<bool> {
        self.context.leads().await;
        let mut provenance = self.context.catalog().provenance();
        let was_copy = std::mem::take(&mut provenance.is_copy);
        if was_copy {
            let mut changes = adopt_refusals(&self.context, &mut provenance).await?;
            changes.push(provenance.to_change());
            let command = Command::ChangeRecords(changes);
            self.context.reaches(command.level()).await;
            propose_accepted(&self.context.raft, command, None).await?;
            super::erasure_log::mirror_again(&self.context).await;
        }
        Ok(was_copy)
    }

    /// Closes a backup. The next garbage collection deletes the objects that were stored for it.
    ///
    /// # Errors
    /// NotFound if the backup has already ended; any error of the Raft proposal.
    pub(crate) async fn end(&self, backup: LogIndex) -> Result<()> {
        let closed = Command::CloseBackup { backup };
        propose_accepted(&self.context.raft, closed, None).await?;
        Ok(())
    }
}

fn expires_at() -> i64 {
    now_micros().saturating_add(i64::try_from(OPEN_FOR.as_micros()).unwrap_or(i64::MAX))
}
