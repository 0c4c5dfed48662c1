//! Writes the archive, and deletes what a newer catalog has replaced.
//!
//! Only committed entries are written, so the objects of an old and a new leader may overlap.

use std::sync::Arc;

use async_trait::async_trait;
use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::{
    LogIndex,
    catalog::{Catalog, Command, codec},
};
use tagma_store::Store;
use tokio::sync::{Mutex, watch};

use crate::{
    Head, LogEntry, Result,
    fence::check_fence,
    log::{PREFIX, Span, encode},
    objects::{CONCURRENCY, create, create_catalog, delete},
};

/// The number of log objects after which a new catalog is written. It bounds a recovery's reads.
const LOG_OBJECTS_MAX: usize = 900;

/// The same happens once the log is this much larger than its catalog.
const LOG_EXCESS_BYTES_MAX: usize = 8 << 20;

/// What the archive needs from a coordinator.
#[async_trait]
pub trait Host: Send + Sync {
    /// The cluster's object store.
    fn store(&self) -> &Store;

    /// The catalog as of the last applied entry.
    fn catalog(&self) -> Arc<Catalog>;

    /// The entries that follow `after`, up to `through`. Some may be missing.
    async fn entries(&self, after: LogIndex, through: LogIndex) -> Result<Vec<LogEntry>>;
}

/// One coordinator's writer. Its futures may be dropped at any point.
#[derive(Default)]
pub struct Archiver {
    /// Locked during a write, so that waiting callers share the next one.
    tail: Mutex<Tail>,
    archived: watch::Sender<Option<Arc<Catalog>>>,
    base: watch::Sender<LogIndex>,
}

/// What may still follow the last catalog.
#[derive(Default)]
struct Tail {
    objects_left: usize,
    bytes_left: usize,
    /// No entry up to this index is a reason to write.
    examined: LogIndex,
}

impl Archiver {
    /// The last state that this writer has archived.
    pub fn archived(&self) -> Option<Arc<Catalog>> {
        self.archived.borrow().clone()
    }

    /// The index of the last catalog that it has written, or 0.
    pub fn base(&self) -> LogIndex {
        *self.base.borrow()
    }

    /// Archives every entry that was applied before the call.
    ///
    /// # Errors
    /// Conflict if the cluster is fenced, or its log is behind the archive; those of the store.
    #[tagma_macros::boxed]
    pub async fn sync(&self, host: &dyn Host) -> Result<()> {
        let wanted = host.catalog().applied;
        let mut tail = self.tail.lock().await;
        if self.archived().is_some_and(|last| last.applied >= wanted) {
            return Ok(());
        }
        self.write(host, &mut tail).await
    }

    /// As [`Self::sync`], unless the new entries only expire history, as an idle cluster's do.
    ///
    /// # Errors
    /// As [`Self::sync`].
    #[tagma_macros::boxed]
    pub async fn sync_changes(&self, host: &dyn Host) -> Result<()> {
        let mut tail = self.tail.lock().await;
        let applied = host.catalog().applied;
        if applied <= tail.examined {
            return Ok(());
        }
        if self.archived().is_some() {
            let entries = all_entries(host, tail.examined, applied).await?;
            if entries.is_some_and(|entries| entries.iter().all(expires_history)) {
                tail.examined = applied;
                return Ok(());
            }
        }
        self.write(host, &mut tail).await
    }

    /// Writes the current catalog, and deletes all older objects.
    ///
    /// # Errors
    /// As [`Self::sync`].
    #[tagma_macros::boxed]
    pub async fn rewrite(&self, host: &dyn Host) -> Result<()> {
        let mut tail = self.tail.lock().await;
        tail.objects_left = 0;
        self.write(host, &mut tail).await?;
        drop(tail);
        prune(host, self.base()).await
    }

    async fn write(&self, host: &dyn Host, tail: &mut Tail) -> Result<()> {
        let mut catalog = host.catalog();
        if self.archived().is_none_or(|last| last.term != catalog.term) {
            let head = Head::read(host.store(), catalog.cluster_id()).await?;
            catalog = host.catalog();
            head.check(&catalog)?;
        }
        let cluster = catalog.cluster_id();
        let mut span = Span {
            after: None,
            through: catalog.applied,
        };
        let has_capacity = tail.objects_left > 0 && tail.bytes_left > 0;
        let last = self.archived().filter(|last| {
            has_capacity && last.term == catalog.term && !has_removed_rows(last, &catalog)
        });
        if let Some(last) = last
            && let Some(entries) = all_entries(host, last.applied, span.through).await?
        {
            span.after = Some(last.applied);
            let bytes = encode(&entries);
            create(host.store(), &span.key(cluster), &bytes).await?;
            tail.objects_left -= 1;
            tail.bytes_left = tail.bytes_left.saturating_sub(bytes.len());
        } else {
            let bytes = create_catalog(host.store(), &span.key(cluster), catalog.clone()).await?;
            tail.objects_left = LOG_OBJECTS_MAX;
            tail.bytes_left = bytes + LOG_EXCESS_BYTES_MAX;
            self.base.send_replace(span.through);
        }
        check_fence(host.store(), cluster).await?;
        tail.examined = span.through;
        self.archived.send_replace(Some(catalog));
        Ok(())
    }
}

/// Whether rows have expired or been deleted with their table. The statistics of loads in the older
/// objects can quote them.
fn has_removed_rows(before: &Catalog, after: &Catalog) -> bool {
    before.row_cutoffs != after.row_cutoffs
        || before.table_deletions.len() != after.table_deletions.len()
}

/// `None` if some are missing.
async fn all_entries(
    host: &dyn Host,
    after: LogIndex,
    through: LogIndex,
) -> Result<Option<Vec<LogEntry>>> {
    let entries = host.entries(after, through).await?;
    Ok((entries.len() as u64 == through.0 - after.0).then_some(entries))
}

fn expires_history(entry: &LogEntry) -> bool {
    codec::decode_entry(&entry.command)
        .is_ok_and(|entry| matches!(entry.command, Command::AdvanceFloor { .. }))
}

/// Deletes what the catalog at `base` replaces, including the archives of earlier clusters.
///
/// # Errors
/// Conflict if the cluster is fenced; those of the store.
#[tagma_macros::boxed]
pub async fn prune(host: &dyn Host, base: LogIndex) -> Result<()> {
    let store = host.store();
    let catalog = host.catalog();
    let listed = store.list(PREFIX).await?;
    // After the listing, which therefore has no object of a successor.
    check_fence(store, catalog.cluster_id()).await?;
    let mut keys = Vec::from_iter(listed.into_iter().map(|(key, _)| key));
    keys.retain(|key| {
        Span::parse(key, catalog.cluster_id()).is_none_or(|span| {
            span.through < base || (span.through == base && span.after.is_some())
        })
    });
    let deletions = stream::iter(keys).map(|key| delete(store, key));
    deletions.buffer_unordered(CONCURRENCY).try_collect().await
}
