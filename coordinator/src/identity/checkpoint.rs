//! Identity checkpoints: map files on this node's disk, copies of them in the store.
//!
//! | object | content |
//! | --- | --- |
//! | `identity/{index:020}-{nonce}/{file}` | one map file, frame kind IdentityMap |
//! | `identity/{index:020}-{nonce}/checkpoint` | `CheckpointFiles`, kind IdentityCheckpoint |
//!
//! Most files of a checkpoint are reused from earlier ones. They stay under the prefixes of those
//! checkpoints, which the published reference lists.
//!
//! Each node also keeps the `checkpoint` object on its disk, so it can start and repair the store
//! if the stored objects are damaged. With [`Checkpoints::with_links`], a map file and its object
//! are one file, which only a backup can repair.

use std::{collections::BTreeMap, path::PathBuf, sync::Arc};

use bytes::Bytes;
use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{CheckpointRef, Command, ObjectRef, codec},
};
use tagma_identity::{
    Checkpoint, CheckpointFile, CheckpointFiles, IdentityMap, KeyFingerprint,
    file::{link_file, read_map_file, receive_file, with_map_file},
    remove_others, verify_file, write_checkpoint, write_purged_checkpoint,
};
use tagma_store::{Nonce, ObjectKind, Store, crash_point, decode_single, encode_single};
use tokio::sync::Mutex;
use tracing::{debug, info};

use super::{directory::Directory, prefixes::CheckpointPrefixes};
use crate::{
    error::{Error, Result},
    journal::OverdueEntries,
    proposal::propose_accepted,
    raft::RaftNode,
    settings::CheckpointLimits,
};

/// A checkpoint that is due to growth waits until the new identifiers are at least `1 / PARTS` of
/// the map, because each checkpoint rewrites the state of all merges.
const PARTS: u64 = 32;

/// Makes and opens checkpoints.
#[derive(Clone)]
pub(crate) struct Checkpoints {
    folder: PathBuf,
    store: Store,
    fingerprint: KeyFingerprint,
    uses_links: bool,
    /// The local files that are known to be intact, by name. Locked while files are written or
    /// removed, so that writing and removal never overlap.
    whole: Arc<Mutex<BTreeMap<String, CheckpointFile>>>,
}

impl Checkpoints {
    /// Keeps map files in `folder`.
    pub(crate) fn new(folder: PathBuf, store: Store, fingerprint: KeyFingerprint) -> Self {
        Self {
            folder,
            store,
            fingerprint,
            uses_links: false,
            whole: Arc::default(),
        }
    }

    /// Whether to replace stored map files with hard links to their objects, where that works.
    pub(crate) fn with_links(self, uses_links: bool) -> Self {
        Self { uses_links, ..self }
    }

    /// Opens a published checkpoint from this node's files, and downloads those that are missing or
    /// corrupt. Removes the files of other checkpoints.
    ///
    /// # Errors
    /// Corrupt where the objects are damaged, Invalid for files of another key.
    pub(crate) async fn open(&self, published: &CheckpointRef) -> Result<Arc<Checkpoint>> {
        let key = &published.object.key;
        let stored = self.store.read(key).await.map_err(Error::from);
        let (object, files) = match stored.and_then(|object| decode_list(object, key)) {
            Err(error) if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::NotFound) => {
                self.local_list(published).await.map_err(|_| error)?
            }
            other => other?,
        };
        let mut whole = self.whole.lock().await;
        let folders = CheckpointPrefixes::of(published);
        for file in &files.files {
            if whole.get(&file.name) != Some(file) {
                self.fetch(folders.holding(file), file).await?;
                whole.insert(file.name.clone(), file.clone());
            }
        }
        let opened = self.open_files(files.clone()).await?;
        whole.retain(|_, file| files.files.contains(file));
        let folder = self.folder.clone();
        let list = CheckpointFile {
            name: list_name(published),
            bytes: object.len() as u64,
            crc32c: crc32c::crc32c(&object),
        };
        let mut kept = files;
        kept.files.push(list.clone());
        on_disk(move || {
            remove_others(&folder, &[&kept])?;
            verify_file(&folder, &list).or_else(|_| receive_file(&folder, &list, &object))
        })
        .await?;
        Ok(opened)
    }

    /// The object `key` of a published checkpoint, rebuilt from this node's disk.
    ///
    /// # Errors
    /// If the disk has no intact copy.
    pub(crate) async fn local_copy(&self, published: &CheckpointRef, key: &str) -> Result<Bytes> {
        let (object, list) = self.local_list(published).await?;
        let Some(file) = list
            .files
            .into_iter()
            .find(|file| key.ends_with(&file.name))
        else {
            return Ok(object);
        };
        let folder = self.folder.clone();
        let read =
            move || verify_file(&folder, &file).and_then(|()| read_map_file(&folder, &file.name));
        let bytes = on_disk(read).await?;
        Ok(encode_single(
            ObjectKind::IdentityMap,
            Nonce::random(),
            &bytes,
        ))
    }

    async fn local_list(&self, published: &CheckpointRef) -> Result<(Bytes, CheckpointFiles)> {
        let folder = self.folder.clone();
        let name = list_name(published);
        let object = on_disk(move || read_map_file(&folder, &name)).await?;
        decode_list(object.into(), &published.object.key)
    }

    /// The map that a published checkpoint holds.
    ///
    /// # Errors
    /// As [`Checkpoints::open`].
    pub(crate) async fn map_of(&self, published: &CheckpointRef) -> Result<IdentityMap> {
        let checkpoint = self.open(published).await?;
        on_disk(move || IdentityMap::from_checkpoint(checkpoint)).await
    }

    /// As [`Checkpoints::map_of`], for a starting node. `None` if the checkpoint was deleted for a
    /// newer one that this node has not applied yet; the map later reloads from that one. Also
    /// `None` if it is corrupt, because its repair needs a running coordinator.
    ///
    /// # Errors
    /// As [`Checkpoints::open`].
    pub(crate) async fn map_if_there(
        &self,
        published: &CheckpointRef,
    ) -> Result<Option<IdentityMap>> {
        match self.map_of(published).await {
            Err(error) if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::NotFound) => {
                Ok(None)
            }
            opened => opened.map(Some),
        }
    }

    /// Writes and publishes a checkpoint if one is due, and returns whether it did. Each node
    /// rebases its map on it after applying the log entry: see [`super::stand_on_checkpoints`].
    ///
    /// # Errors
    /// If writing files, storing them or proposing the entry fails.
    pub(crate) async fn advance(
        &self,
        raft: &RaftNode,
        directory: &Directory,
        limits: &CheckpointLimits,
        overdue: OverdueEntries,
    ) -> Result<bool> {
        let map = directory.snapshot();
        let before = raft.catalog().checkpoint.as_ref().map_or(0, |c| c.index.0);
        if map.base_index().0 < before {
            // The map has not been rebased on the last checkpoint yet.
            return Ok(false);
        }
        let part = usize::try_from(map.len() / PARTS).unwrap_or(usize::MAX);
        let grown = map.len_in_memory() >= limits.identifiers.max(part);
        let is_due = grown
            || map.index().0.saturating_sub(before) >= limits.entries
            || overdue.need_checkpoint(&raft.catalog(), map.len());
        if !is_due || map.index().0 <= before {
            return Ok(false);
        }
        self.make(raft, map).await?;
        Ok(true)
    }

    /// Publishes a checkpoint without the people who were erased up to `through`, and returns its
    /// size in bytes. `None` if that is not needed, or must wait until the map has caught up.
    ///
    /// # Errors
    /// As [`Checkpoints::advance`].
    pub(crate) async fn purge(
        &self,
        raft: &RaftNode,
        directory: &Directory,
        through: LogIndex,
    ) -> Result<Option<u64>> {
        let map = directory.snapshot();
        let published = raft.catalog().checkpoint.as_ref().map(|one| one.index);
        let published = published.unwrap_or_default();
        let is_ready = map.base_index() >= published && map.index() > published;
        if map.is_purged(through) || !is_ready || map.index() < through {
            return Ok(None);
        }
        let files = self.commit(raft, map, Some(through)).await?;
        Ok(Some(files.files.iter().map(|file| file.bytes).sum()))
    }

    pub(super) async fn make(&self, raft: &RaftNode, map: IdentityMap) -> Result<()> {
        self.commit(raft, map, None).await.map(drop)
    }

    async fn commit(
        &self,
        raft: &RaftNode,
        map: IdentityMap,
        purge: Option<LogIndex>,
    ) -> Result<CheckpointFiles> {
        let mut whole = self.whole.lock().await;
        let stands = raft.catalog().checkpoint.clone();
        let files = self.write(map, purge).await?;
        // The files of older generations may be gone from the disk although the map still has them
        // open: `open` must check those.
        let is_new = |file: &&CheckpointFile| file.index() == Some(files.index);
        let written = files.files.iter().filter(is_new);
        whole.extend(written.map(|file| (file.name.clone(), file.clone())));
        let checkpoint = self.publish(&files, stands.as_ref()).await?;
        // The erasure log is written from the journal, which this checkpoint allows to be
        // truncated.
        crate::backup::erasure_log::append(&self.store, &raft.catalog()).await?;
        crash_point("checkpoint.before_commit");
        propose_accepted(raft, Command::CommitCheckpoint { checkpoint }, None).await?;
        crash_point("checkpoint.after_commit");
        info!(
            log_index = files.index.0,
            identifiers = files.identifiers,
            "identity checkpoint written"
        );
        Ok(files)
    }

    async fn write(&self, map: IdentityMap, purge: Option<LogIndex>) -> Result<CheckpointFiles> {
        let folder = self.folder.clone();
        crash_point("checkpoint.before_write");
        let write = move || match purge {
            Some(through) => write_purged_checkpoint(&folder, &map, through),
            None => write_checkpoint(&folder, &map),
        };
        let files = on_disk(write).await?;
        crash_point("checkpoint.after_file");
        Ok(files)
    }

    /// Stores the file list, and the files that `stands`, the current published checkpoint, lacks.
    async fn publish(
        &self,
        files: &CheckpointFiles,
        stands: Option<&CheckpointRef>,
    ) -> Result<CheckpointRef> {
        let folder = format!("identity/{:020}-{}", files.index.0, Nonce::random());
        let mut older: Vec<String> = Vec::new();
        for file in &files.files {
            let stored =
                stands.and_then(|stands| CheckpointPrefixes::of(stands).written_with(file));
            match stored {
                Some(stored) if older.iter().any(|known| known == stored) => {}
                Some(stored) => older.push(stored.to_owned()),
                None => self.put(&folder, file).await?,
            }
        }
        let nonce = Nonce::random();
        let encoded = codec::encode(files);
        let object = encode_single(ObjectKind::IdentityCheckpoint, nonce, &encoded);
        let key = format!("{folder}/checkpoint");
        let bytes = object.len() as u64;
        self.store.create(&key, object, nonce).await?;
        crash_point("checkpoint.after_put");
        Ok(CheckpointRef {
            object: ObjectRef { key, bytes },
            index: files.index,
            older,
        })
    }

    async fn put(&self, folder: &str, file: &CheckpointFile) -> Result<()> {
        let (path, name) = (self.folder.clone(), file.name.clone());
        let nonce = Nonce::random();
        let encode = move |bytes: &[u8]| encode_single(ObjectKind::IdentityMap, nonce, bytes);
        let object = on_disk(move || with_map_file(&path, &name, encode)).await?;
        let key = format!("{folder}/{}", file.name);
        self.store.create(&key, object, nonce).await?;
        self.link(&key, file).await;
        Ok(())
    }

    /// Replaces a file with a link to the object `key`. If that fails, this node keeps its copy.
    async fn link(&self, key: &str, file: &CheckpointFile) {
        let Some(root) = self.store.folder().filter(|_| self.uses_links) else {
            return;
        };
        let object = root.join(key);
        let folder = self.folder.clone();
        let file = file.clone();
        if let Err(error) = on_disk(move || link_file(&folder, &file, &object)).await {
            debug!(key, %error, "an identity map file is not linked to its object");
        }
    }

    /// Ensures that this node's disk has an intact copy of a file, downloading it if necessary.
    async fn fetch(&self, stored: &str, file: &CheckpointFile) -> Result<()> {
        let key = format!("{stored}/{}", file.name);
        self.link(&key, file).await;
        let (folder, known) = (self.folder.clone(), file.clone());
        let checked = tokio::task::spawn_blocking(move || verify_file(&folder, &known)).await;
        let checked = checked.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
        if checked.is_ok() {
            return Ok(());
        }
        let object = self.store.read(&key).await?;
        let (_, bytes) = decode_single(ObjectKind::IdentityMap, object, &key)?;
        let (folder, file) = (self.folder.clone(), file.clone());
        on_disk(move || receive_file(&folder, &file, &bytes)).await
    }

    async fn open_files(&self, files: CheckpointFiles) -> Result<Arc<Checkpoint>> {
        let (folder, fingerprint) = (self.folder.clone(), self.fingerprint);
        let opened = on_disk(move || Checkpoint::open(&folder, &files, fingerprint)).await?;
        Ok(Arc::new(opened))
    }
}

fn list_name(published: &CheckpointRef) -> String {
    format!("identity-{:010x}-list.tgm", published.index.0)
}

/// Verifies a `checkpoint` object, and returns it with the files that it lists.
pub(super) fn decode_list(object: Bytes, key: &str) -> Result<(Bytes, CheckpointFiles)> {
    let (_, bytes) = decode_single(ObjectKind::IdentityCheckpoint, object.clone(), key)?;
    let files = codec::decode(&bytes, "identity checkpoint");
    Ok((
        object,
        files.map_err(|error| Error::wrap(error.kind(), &error))?,
    ))
}

pub(super) async fn on_disk<T: Send + 'static>(
    work: impl FnOnce() -> std::result::Result<T, tagma_identity::file::Error> + Send + 'static,
) -> Result<T> {
    let done = tokio::task::spawn_blocking(work).await;
    let done = done.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
    done.map_err(|error| Error::wrap(error.kind(), &error))
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::MetadataExt};

    use tagma_core::OneId;

    use super::*;
    use crate::{
        identity::testing::{follower, hash},
        testing::Alone,
    };

    #[tokio::test]
    async fn map_files_are_linked_to_intact_objects_only() {
        let node = Alone::start().await;
        let root = node.folder.path();
        let store = Store::open_local(&root.join("store")).expect("a store");
        let index = node.raft.catalog().applied;
        let map = follower(index);
        let start = |name: &str, uses_links: bool| {
            Checkpoints::new(root.join(name), store.clone(), map.key().fingerprint())
                .with_links(uses_links)
        };
        let own = start("own", true);
        own.make(&node.raft, map.snapshot()).await.expect("made");
        let published = node.raft.catalog().checkpoint.clone().expect("published");
        let mut stored = store.list("identity").await.expect("listed");
        stored.retain(|(key, _)| key.contains("-forward-"));
        let key = &stored[0].0;
        let object = root.join("store").join(key);
        let names = || fs::metadata(&object).expect("stored").nlink();
        assert_eq!(names(), 2);

        for (name, uses_links, expected) in [
            ("own", true, 2),
            ("other", false, 2),
            ("other", true, 3),
            ("empty", true, 4),
        ] {
            let opened = start(name, uses_links).open(&published).await;
            let restarted = follower(index);
            restarted.rebase(opened.expect("opens")).expect("rebased");
            let found = restarted.person_at(hash(7), index).expect("readable");
            assert_eq!(found.map(OneId::get), Some(1 << 32));
            assert_eq!(names(), expected, "{name}");
        }

        // Replacing the object creates a new file, so the node's link stays intact and can repair
        // it.
        let mut damaged = store.read(key).await.expect("read").to_vec();
        damaged[100] ^= 1;
        let written = store.write_file(key, damaged.into()).await;
        written.expect("written");
        start("own", true).open(&published).await.expect("opens");
        assert_eq!(names(), 1);
        let copy = own.local_copy(&published, key).await.expect("a copy");
        store.write_file(key, copy).await.expect("repaired");
        start("own", true).open(&published).await.expect("opens");
        assert_eq!(names(), 2);
    }
}
