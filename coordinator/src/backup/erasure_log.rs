//! The erasure log: what each requested erasure and lifted suppression did, kept outside the
//! catalog so that a restored backup can repeat it. Garbage collection never deletes it.
//!
//! | key | content |
//! | --- | --- |
//! | `erasures/{key fingerprint}/{cluster}/{index}` | a [`LoggedErasure`] |
//! | `erasures/{key fingerprint}/mirror` | nothing: a cluster mirrors its log to this location |
//!
//! Entries are derived from the journal, so the erasure log has only committed erasures. An
//! identity checkpoint waits for [`append`], and the journal is never trimmed beyond the
//! checkpoint.

use std::collections::BTreeSet;

use futures::{StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize};
use tagma_core::{
    ErrorKind, LogIndex, OneId,
    catalog::{Catalog, JournalRef, codec},
};
use tagma_identity::{Layer, Suppression};
use tagma_store::{Nonce, ObjectKind, Store, crash_point, decode_single, encode_single};

use super::replay::{RestoredLog, is_replay_pending};
use crate::{
    error::{Error, Result},
    journal::JournalCache,
};

const MIRROR_MARKER: &str = "mirror";

/// The number of erasure log entries that are read or copied concurrently.
pub(super) const CONCURRENCY: usize = 16;

/// One entry of the erasure log. It has only keyed hashes, and no plaintext identifiers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LoggedErasure {
    /// Commit time, UTC microseconds.
    pub(crate) stamp: i64,
    /// The erased OneIDs, aliases included.
    pub(crate) people: Vec<OneId>,
    /// The hashes of the erased people's identifiers, and of identifiers that the erasure blocked.
    pub(crate) identifiers: Vec<[u8; 16]>,
    /// How the erased `identifiers` are suppressed; `None` if they are not.
    pub(crate) suppression: Option<Suppression>,
    /// The identifier hashes whose suppression ends.
    pub(crate) lifted: Vec<[u8; 16]>,
}

/// The erasure log of one identifier key, in a cluster's store, a mirror or a backup location. It
/// includes the entries of the clusters that this one was restored from.
#[derive(Debug, Clone)]
pub struct ErasureLog {
    store: Store,
    prefix: String,
}

impl ErasureLog {
    /// The erasure log in `store` for the identifier key of `catalog`.
    pub fn new(store: &Store, catalog: &Catalog) -> Self {
        let cluster = catalog.cluster.as_ref();
        let fingerprint = cluster.map_or("none", |cluster| &cluster.key_fingerprint);
        Self {
            store: store.clone(),
            prefix: format!("erasures/{fingerprint}"),
        }
    }

    /// The object keys of all entries of the erasure log, ascending.
    ///
    /// # Errors
    /// Those of the store.
    pub async fn keys(&self) -> Result<BTreeSet<String>> {
        let listed = self.store.list(&self.prefix).await?.into_iter();
        let keys = listed.map(|(key, _)| key);
        Ok(keys.filter(|key| position(key).is_some()).collect())
    }

    /// Whether a cluster has used this location as the mirror (second copy) of its erasure log.
    ///
    /// # Errors
    /// Those of the store.
    pub async fn is_mirror(&self) -> Result<bool> {
        self.has(&format!("{}/{MIRROR_MARKER}", self.prefix)).await
    }

    /// Copies the entries that `target` lacks.
    ///
    /// # Errors
    /// Corrupt for a corrupt entry; those of the stores.
    #[tagma_macros::boxed]
    pub async fn copy_to(&self, target: &Self) -> Result<()> {
        let (own, present) = (self.keys().await?, target.keys().await?);
        let missing: Vec<String> = own.difference(&present).cloned().collect();
        let copies = stream::iter(missing).map(|key| self.copy_entry(key, target));
        copies.buffered(CONCURRENCY).try_collect().await
    }

    pub(crate) async fn copy_entry(&self, key: String, target: &Self) -> Result<()> {
        let object = self.store.read(&key).await?;
        let (_, content) = decode_single(ObjectKind::ErasureLog, object, &key)?;
        target.create(&key, &content).await
    }

    pub(crate) async fn mark_as_mirror(&self) -> Result<()> {
        let key = format!("{}/{MIRROR_MARKER}", self.prefix);
        self.create(&key, b"").await
    }

    pub(crate) async fn read(&self, key: &str) -> Result<LoggedErasure> {
        let object = self.store.read(key).await?;
        let (_, content) = decode_single(ObjectKind::ErasureLog, object, key)?;
        codec::decode(&content, "erasure").map_err(|error| Error::wrap(error.kind(), &error))
    }

    /// The object key for the erasure at log index `index` of the cluster of `catalog`.
    pub(crate) fn key(&self, catalog: &Catalog, index: LogIndex) -> String {
        format!("{}/{}/{:020}", self.prefix, origin(catalog), index.0)
    }

    /// Stores an object unless it exists. All writers of one key agree on its content, so an
    /// existing object is correct.
    pub(super) async fn create(&self, key: &str, content: &[u8]) -> Result<()> {
        let nonce = Nonce::random();
        let object = encode_single(ObjectKind::ErasureLog, nonce, content);
        match self.store.create(key, object, nonce).await {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(error.into()),
            _ => Ok(()),
        }
    }

    /// Writes a corrupt entry again, if the journal still has it.
    pub(crate) async fn rebuild(&self, catalog: &Catalog, key: &str) -> Result<()> {
        if let Some((_, index)) = position(key)
            && self.key(catalog, index) == key
            && let Some(entry) = catalog.journal.get(&index)
            && let Ok(erasure) = read_from_journal(&self.store, entry).await
        {
            self.replace(key, &erasure).await?;
        }
        Ok(())
    }

    /// Overwrites a corrupt entry.
    pub(crate) async fn replace(&self, key: &str, erasure: &LoggedErasure) -> Result<()> {
        let content = codec::encode(erasure);
        let object = encode_single(ObjectKind::ErasureLog, Nonce::random(), &content);
        Ok(self.store.write_file(key, object).await?)
    }

    async fn has(&self, key: &str) -> Result<bool> {
        match self.store.head(key).await {
            Ok(_) => Ok(true),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
            Err(error) => Err(error.into()),
        }
    }
}

/// The cluster's name, escaped for use in an object key.
pub(super) fn origin(catalog: &Catalog) -> String {
    tagma_archive::key_part(catalog.cluster_id())
}

/// The cluster name ([`origin`]) and the log index in the object key of an erasure log entry.
pub(super) fn position(key: &str) -> Option<(&str, LogIndex)> {
    let mut parts = key.split('/').skip(2);
    let origin = parts.next()?;
    Some((origin, LogIndex(parts.next()?.parse().ok()?)))
}

/// The log indexes of the recent erasures and lifted suppressions of `catalog` that belong in the
/// erasure log, ascending. A restored cluster omits those that it inherited or replayed: they are
/// logged under the cluster that first made them.
pub(crate) fn recent_entries(catalog: &Catalog) -> Result<Vec<LogIndex>> {
    if is_replay_pending(catalog) {
        return Ok(Vec::new());
    }
    let after = RestoredLog::of(catalog)?.own_entries_after;
    let entries = catalog.erasures.journal_entries.iter().copied();
    Ok(entries.filter(|index| *index > after).collect())
}

/// Writes each of the [`recent_entries`] of `catalog` that the erasure log in `store` lacks. Safe
/// to run concurrently.
///
/// # Errors
/// Those of the store; Corrupt for a corrupt journal entry.
#[tagma_macros::boxed]
pub(crate) async fn append(store: &Store, catalog: &Catalog) -> Result<()> {
    let log = ErasureLog::new(store, catalog);
    let mut missing = Vec::new();
    // Entries are written in order, so everything before a present one is present.
    for index in recent_entries(catalog)?.into_iter().rev() {
        let key = log.key(catalog, index);
        match catalog.journal.get(&index) {
            Some(entry) if !log.has(&key).await? => missing.push((key, entry)),
            _ => break,
        }
    }
    for (key, entry) in missing.into_iter().rev() {
        crash_point("erasure_log.before_append");
        let erasure = read_from_journal(store, entry).await?;
        log.create(&key, &codec::encode(&erasure)).await?;
    }
    Ok(())
}

async fn read_from_journal(store: &Store, entry: &JournalRef) -> Result<LoggedErasure> {
    let mut erasure = LoggedErasure {
        stamp: entry.stamp,
        ..LoggedErasure::default()
    };
    let Some(section) = &entry.identity else {
        return Ok(erasure);
    };
    let journal = JournalCache::with_capacity(store.clone(), 0);
    let bytes = journal.section(entry, section).await?;
    let layer = Layer::decode(&bytes).map_err(|error| Error::wrap(error.kind(), &error))?;
    erasure.people.extend(layer.erased());
    erasure.identifiers = layer.erased_identifiers().map(|hash| hash.0).collect();
    erasure.suppression = layer.suppressed().map(|(_, how)| how).max();
    erasure.lifted = layer.lifted_suppressions().map(|hash| hash.0).collect();
    Ok(erasure)
}
