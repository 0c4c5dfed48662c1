//! `KeyPublisher`: the leader copies checkpoints of key maps to the store, and builds them again
//! once shards have removed keys.

use std::sync::Arc;

use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::{
    ErrorKind,
    catalog::{
        Catalog, Command, Expected, KEYS_PREFIX, KEYS_REVISION_KEY, KeyHeader, ObjectChange,
        ObjectRef, RecordAction, RecordChange,
    },
    schema::Name,
};
use tagma_identity::file::{MapDirectory, MapFile};
use tagma_journal::{KeyCheckpoint, KeyRebuild};
use tagma_store::Store;

use super::files::{CONCURRENT_FILES, KeyFiles, blocking, empty_key_map, encode, file_id, nonce};
use crate::{error::Result, proposal::propose_accepted, query::Router, raft::RaftNode};

/// Publishes key checkpoints. Its methods return the errors of the shards, the disk, the store and
/// Raft.
#[derive(Clone, Copy)]
pub(crate) struct KeyPublisher<'a> {
    pub(crate) files: &'a KeyFiles,
    pub(crate) raft: &'a RaftNode,
    pub(crate) store: &'a Store,
    pub(crate) router: &'a Router,
}

impl KeyPublisher<'_> {
    /// Publishes the sequencer's new checkpoints, withdraws outdated ones, and drops expired keys.
    pub(crate) async fn advance(self) -> Result<()> {
        let _publishing = self.files.publishing.lock().await;
        let mut outcome = Ok(());
        let latest = self.files.latest.lock().clone();
        for (table, checkpoint) in &latest {
            if let Some(checkpoint) = checkpoint.upgrade() {
                outcome = outcome.and(self.publish(table, &checkpoint).await);
            }
        }
        let catalog = self.raft.catalog();
        for published in catalog.published_keys() {
            let table = &published.table;
            let header = &published.header;
            // Makes the sequencer switch to a checkpoint that was rebuilt from the shards.
            self.files.discard_before(table, header.scanned);
            let cutoff = catalog.row_cutoffs.get(table);
            // Stays published while the sequencer has a key map, whose next checkpoint can reuse
            // the objects.
            let has_map = latest.get(table).is_some_and(|one| one.strong_count() > 0);
            if cutoff.is_some_and(|cutoff| cutoff.removable().removal_us > header.scanned_us) {
                outcome = outcome.and(self.rebuild(table).await);
            } else if !has_map && !self.files.is_usable(&catalog, table, header) {
                self.withdraw(table).await?;
            }
        }
        outcome
    }

    /// Removes the keys that the shards have purged from all key maps and their checkpoints.
    pub(crate) async fn purge(self) -> Result<()> {
        let _publishing = self.files.publishing.lock().await;
        let barrier = propose_accepted(self.raft, Command::Barrier, None).await?;
        for published in self.raft.catalog().published_keys() {
            match self.rebuild(&published.table).await {
                Err(error) if error.kind() != ErrorKind::Exhausted => return Err(error),
                // A full disk must not delay an erasure: the old checkpoint is withdrawn below.
                _ => {}
            }
        }
        let catalog = self.raft.catalog();
        for table in catalog.tables.keys() {
            self.files.discard_before(table, barrier.index);
        }
        for published in catalog.published_keys() {
            if published.header.scanned < barrier.index {
                self.withdraw(&published.table).await?;
            }
        }
        if !self.store.list("keys").await?.is_empty() {
            // A new revision lets garbage collection delete abandoned uploads.
            self.commit(&self.raft.catalog(), None).await?;
        }
        Ok(())
    }

    /// Publishes the checkpoint with the corrupt object `key` again, or else withdraws it.
    pub(crate) async fn repair(self, key: &str) -> Result<()> {
        let _publishing = self.files.publishing.lock().await;
        for published in self.raft.catalog().published_keys() {
            if published.objects.iter().any(|object| object.key == key) {
                let local = self.files.fetch(self.store, published.clone()).await;
                self.withdraw(&published.table).await?;
                let Ok(local) = local else { continue };
                match self.publish(&published.table, &local).await {
                    // The local file is corrupt too, as a hard link would be. The keys will be
                    // scanned again.
                    Err(error) if error.kind() == ErrorKind::Corrupt => {}
                    outcome => outcome?,
                }
            }
        }
        Ok(())
    }

    /// Publishes a checkpoint from a scan of the shards. Writes continue meanwhile.
    async fn rebuild(self, table: &Name) -> Result<()> {
        let catalog = self.raft.catalog();
        let schema = catalog.table_at(table.as_str(), catalog.applied);
        let Some(schema) = schema.filter(|schema| schema.has_table_keys()) else {
            return self.withdraw(table).await;
        };
        let space = self.files.space.clone();
        let map = empty_key_map(&catalog, schema, catalog.replaced_before(table, None));
        let reader = KeyRebuild::of_map(map, &space);
        let reader = self
            .router
            .with_covers(&catalog, schema, None, reader, &space)
            .await?;
        let shards = Vec::from_iter(catalog.shards.keys().copied());
        let reader = self.router.read_keys(&catalog, &shards, reader).await?;
        let flush = reader.finish().0.freeze(catalog.applied);
        let checkpoint = blocking(move || flush.write(&space)).await?;
        self.publish(table, &checkpoint).await
    }

    /// Uploads a key checkpoint and records it in the catalog. Does nothing if the checkpoint is
    /// outdated, or not newer than the published one.
    async fn publish(self, table: &Name, checkpoint: &KeyCheckpoint) -> Result<()> {
        let catalog = self.raft.catalog();
        let header = &checkpoint.header;
        let mut all = catalog.published_keys().into_iter();
        let old = all.find(|one| one.table == *table);
        let position = |one: &KeyHeader| (one.scanned, one.index);
        if old.as_ref().map(|old| position(&old.header)) >= Some(position(header))
            || !self.files.is_usable(&catalog, table, header)
        {
            return Ok(());
        }
        let stored = old.map(|old| old.objects).unwrap_or_default();
        let revision = catalog.keys_revision().unwrap_or_default().0;
        let mut uploads = Vec::new();
        for file in &checkpoint.files {
            let known = stored.iter().find(|one| file_id(&one.key) == file.id());
            let directory = &*self.files.space.directory;
            let known = known.cloned();
            uploads.push(upload(self.store, directory, file.clone(), known, revision));
        }
        let uploads = stream::iter(uploads).buffered(CONCURRENT_FILES);
        let objects: Result<Vec<ObjectRef>> = uploads.try_collect().await;
        if matches!(&objects, Err(error) if error.kind() == ErrorKind::Corrupt) {
            self.files.discard_before(table, header.scanned.next());
        }
        let action = RecordAction::Put {
            body: Some(serde_json::to_string(header).expect("it has only numbers")),
            objects: ObjectChange::Replace(objects?),
        };
        self.commit(&catalog, Some((table, action))).await?;
        let files = checkpoint.files.iter().map(|one| (one.id(), one.clone()));
        self.files.open.lock().extend(files);
        Ok(())
    }

    async fn withdraw(self, table: &Name) -> Result<()> {
        let change = Some((table, RecordAction::Delete));
        self.commit(&self.raft.catalog(), change).await
    }

    /// Commits a new revision of the key files, with an optional change of one table's record.
    /// Fails if any table's record has changed since `catalog`.
    async fn commit(self, catalog: &Catalog, change: Option<(&Name, RecordAction)>) -> Result<()> {
        let expected = catalog
            .keys_revision()
            .map_or(Expected::Absent, Expected::Revision);
        let revision = RecordChange::put(KEYS_REVISION_KEY, expected, "{}".to_owned());
        let mut changes = vec![revision];
        changes.extend(change.map(|(table, action)| RecordChange {
            key: format!("{KEYS_PREFIX}{table}"),
            expected: Expected::Any,
            action,
        }));
        propose_accepted(self.raft, Command::ChangeRecords(changes), None).await?;
        Ok(())
    }
}

/// Stores a file, unless the published checkpoint has it as the object `known`.
async fn upload(
    store: &Store,
    directory: &MapDirectory,
    file: Arc<MapFile>,
    known: Option<ObjectRef>,
    revision: u64,
) -> Result<ObjectRef> {
    if let Some(known) = known {
        return Ok(known);
    }
    let nonce = nonce(&file);
    let key = format!("{KEYS_PREFIX}{revision:020}-{nonce}");
    let path = directory.path_of(file.id());
    let object = blocking(move || encode(&file)).await?;
    let bytes = object.len() as u64;
    if directory.has_framing() {
        store.create_linked(&key, object, nonce, &path).await?;
    } else {
        store.create(&key, object, nonce).await?;
    }
    Ok(ObjectRef { key, bytes })
}
