//! This coordinator's writers of the archive and of its mirror, and functions that wait for them.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use futures::future::BoxFuture;
use parking_lot::Mutex;
use tagma_archive::{Archiver, LogEntry, refusals::Mirror};
use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Catalog, Command, Needed, RECOVERY_LEVEL},
    message,
};
use tagma_macros::boxed;
use tagma_store::Store;
use tokio::time::{Instant, timeout};

use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
    service::Context,
};

/// How long a request waits for the archive, and for the mirror.
const SYNC_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Default)]
struct ArchiveState {
    archiver: OnceLock<Arc<Archiver>>,
    mirror: OnceLock<Arc<Mirror>>,
    /// When the first pass of the archive job since the last successful one started; `None` after a
    /// success.
    behind_since: Mutex<Option<Instant>>,
}

struct ArchiveHost<'a>(&'a Context);

#[async_trait::async_trait]
impl tagma_archive::Host for ArchiveHost<'_> {
    fn store(&self) -> &Store {
        &self.0.store
    }

    fn catalog(&self) -> Arc<Catalog> {
        self.0.catalog()
    }

    async fn entries(&self, after: LogIndex, through: LogIndex) -> Result<Vec<LogEntry>> {
        let entries = self.0.raft.entries(after, through).await;
        entries.map_err(|error| Error::wrap(error.kind(), &error))
    }
}

/// Enables the archive if `archives`, and sets the mirror's store. Call it before serving requests.
pub(crate) fn configure(context: &Context, archives: bool, mirror: Option<Store>) {
    let state = context.state::<ArchiveState>();
    if archives {
        state.archiver.get_or_init(Arc::default);
    }
    if let Some(store) = mirror {
        state.mirror.get_or_init(|| Arc::new(Mirror::new(store)));
    }
}

/// The second location of the erasure log and the consent refusals. `None` in a cluster that is a
/// copy of another, because a restore of the original would mistake the copy's refusals for the
/// latest.
pub(crate) fn mirror(context: &Context) -> Option<Arc<Mirror>> {
    configured_mirror(context).filter(|_| !context.catalog().provenance().is_copy)
}

/// As [`mirror`], but also on a cluster that is a copy, which must only read it.
pub(in crate::service) fn configured_mirror(context: &Context) -> Option<Arc<Mirror>> {
    context.state::<ArchiveState>().mirror.get().cloned()
}

/// The writer of the archive; `None` while the cluster keeps no archive.
fn archiver(context: &Context) -> Option<Arc<Archiver>> {
    let archiver = context.state::<ArchiveState>().archiver.get().cloned();
    archiver.filter(|_| context.catalog().level >= RECOVERY_LEVEL)
}

/// Waits until the archive has everything that this node has applied.
///
/// # Errors
/// Unavailable.
#[boxed]
pub(crate) async fn sync(context: &Context) -> Result<()> {
    let Some(archiver) = archiver(context) else {
        return Ok(());
    };
    in_time(archiver.sync(&ArchiveHost(context))).await
}

/// As [`sync`], and then waits until the mirror has the refusals that must outlive a restore.
#[boxed]
pub(crate) async fn sync_refusals(context: &Context) -> Result<()> {
    sync(context).await?;
    in_time(sync_mirror(context)).await
}

/// Copies the refusals that must outlive a restore to the mirror, if they have changed.
#[boxed]
pub(crate) async fn sync_mirror(context: &Context) -> Result<()> {
    match mirror(context).filter(|_| context.catalog().level >= RECOVERY_LEVEL) {
        Some(mirror) => mirror.sync(&ArchiveHost(context)).await,
        None => Ok(()),
    }
}

/// Waits for `write` for up to [`SYNC_TIMEOUT`]. The cause of a failure is dropped here: the
/// leader's jobs retry the write and report it to the operator.
async fn in_time(write: BoxFuture<'_, Result<()>>) -> Result<()> {
    if matches!(timeout(SYNC_TIMEOUT, write).await, Ok(Ok(()))) {
        return Ok(());
    }
    let message = message!(
        "not_archived",
        "the change is in effect, but the object store or its mirror cannot record it yet: try \
         again, or see `tagma cluster status`"
    );
    Err(Error::new(ErrorKind::Unavailable, message))
}

/// Filters the unreferenced objects `keys` down to those that the archive does not need either.
#[boxed]
pub(crate) async fn deletable(context: &Context, mut keys: Vec<String>) -> Result<Vec<String>> {
    if !keys.is_empty()
        && let Err(error) = sync(context).await
    {
        // A full store accepts no write until something is deleted, so fall back on the state that
        // was last archived.
        let archived = archiver(context)
            .and_then(|archiver| archiver.archived())
            .ok_or(error)?;
        let needed = Needed::new(&archived, archived.term);
        keys.retain(|key| !needed.is_needed(key));
    }
    Ok(keys)
}

/// Archives new log entries; one pass of the leader's archive job.
#[boxed]
pub(crate) async fn advance(context: &Context) -> Result<()> {
    if let Some(archiver) = archiver(context) {
        let state = context.state::<ArchiveState>();
        state.behind_since.lock().get_or_insert_with(Instant::now);
        archiver.sync_changes(&ArchiveHost(context)).await?;
        *state.behind_since.lock() = None;
    }
    Ok(())
}

/// For how long this node has been trying to archive an entry; zero on a follower.
pub(crate) fn lag(context: &Context) -> Duration {
    let state = context.state::<ArchiveState>();
    let mut since = state.behind_since.lock();
    if !context.raft.leadership().borrow().is_leader {
        *since = None;
    }
    since.map_or(Duration::ZERO, |since| since.elapsed())
}

/// Deletes the archive objects that the latest archived catalog supersedes, unless that was already
/// done up to `pruned`. Returns the index of that catalog, or the maximum if archiving is off.
#[boxed]
pub(crate) async fn prune(context: &Context, pruned: LogIndex) -> Result<LogIndex> {
    let state = context.state::<ArchiveState>();
    // An archive that is turned off is deleted, because it would soon name missing objects.
    let base = state
        .archiver
        .get()
        .map_or(LogIndex(u64::MAX), |archiver| archiver.base());
    if base > pruned {
        tagma_archive::prune(&ArchiveHost(context), base).await?;
    }
    Ok(base)
}

/// Checks the archive by reading all of it.
///
/// # Errors
/// Corrupt if a recovery would not reach what this node has archived; those of the store.
#[boxed]
pub(crate) async fn check(context: &Context) -> Result<()> {
    let Some(written) = archiver(context).and_then(|archiver| archiver.archived()) else {
        return Ok(());
    };
    let found = tagma_archive::read(&context.store, written.cluster_id()).await?;
    if found.is_none_or(|found| found.applied < written.applied) {
        let message = format!("`archive/` ends before index {}", written.applied);
        return Err(Error::new(ErrorKind::Corrupt, message));
    }
    Ok(())
}

/// On the leader, replaces the whole archive by the current catalog.
#[boxed]
pub(crate) async fn rewrite(context: &Context) -> Result<()> {
    let Some(archiver) = archiver(context) else {
        return Ok(());
    };
    // Advance the log index, so that the new catalog gets an object key of its own.
    propose_accepted(&context.raft, Command::Barrier, None).await?;
    archiver.rewrite(&ArchiveHost(context)).await
}
