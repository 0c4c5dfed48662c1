//! `KeyFiles`: this coordinator's checkpoint files of table-wide keys, and the state that its
//! sequencer and its [`super::KeyPublisher`] share.

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
};

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;
use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Catalog, KeyHeader, PublishedKeys},
    schema::{Name, TableSchema},
};
use tagma_identity::file::MapFile;
use tagma_journal::{KeyCheckpoint, KeyMap, KeySpace};
use tagma_store::{Nonce, ObjectKind, Store, decode_single, encode_single};
use tokio::sync::watch;
use tracing::warn;

use crate::error::{Error, Result};

/// The number of key files that are uploaded or downloaded concurrently. Each has up to about 18
/// MB.
pub(super) const CONCURRENT_FILES: usize = 4;

#[derive(Debug, Default)]
pub(crate) struct KeyFiles {
    pub(crate) space: KeySpace,
    /// By table, the lowest [`KeyHeader::scanned`] that a key map must have to be usable.
    pub(crate) oldest: watch::Sender<BTreeMap<Name, LogIndex>>,
    /// By table, the last checkpoint of the sequencer's key map, for as long as that map exists.
    pub(crate) latest: Mutex<BTreeMap<Name, Weak<KeyCheckpoint>>>,
    /// The published files that are open, by ID.
    pub(super) open: Mutex<BTreeMap<u128, Arc<MapFile>>>,
    pub(super) publishing: tokio::sync::Mutex<()>,
    fetching: tokio::sync::Mutex<()>,
}

impl KeyFiles {
    pub(crate) fn new(space: KeySpace) -> Self {
        Self {
            space,
            ..Self::default()
        }
    }

    /// Makes a table's key maps and checkpoints unusable if they were built from the shards before
    /// `index`.
    pub(crate) fn discard_before(&self, table: &Name, index: LogIndex) {
        self.oldest.send_if_modified(|oldest| {
            let old = oldest.entry(table.clone()).or_default();
            let is_raised = index > *old;
            *old = index.max(*old);
            is_raised
        });
    }

    pub(super) fn is_usable(&self, catalog: &Catalog, table: &Name, header: &KeyHeader) -> bool {
        catalog.keys_continue_from(table, header.index)
            && self.oldest.borrow().get(table) <= Some(&header.scanned)
            && (header.places.is_some() || !is_parent(catalog, table))
    }

    /// The published key checkpoint of a table, unless it is outdated or corrupt.
    ///
    /// # Errors
    /// Those of the store and of the disk.
    pub(crate) async fn checkpoint(
        &self,
        store: &Store,
        catalog: &Catalog,
        table: &Name,
    ) -> Result<Option<Arc<KeyCheckpoint>>> {
        let mut all = catalog.published_keys();
        all.retain(|one| one.table == *table && self.is_usable(catalog, table, &one.header));
        // A checkpoint from before the last rewrite of rows' `_origin` would give child rows
        // outdated parent locations, and no job would move those rows afterwards.
        all.retain(|one| {
            one.header
                .places
                .is_none_or(|places| places >= catalog.origins_changed)
        });
        let Some(published) = all.pop() else {
            return Ok(None);
        };
        match self.fetch(store, published).await {
            Err(error) if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::NotFound) => {
                warn!(%table, %error, "a key file is damaged; reading the keys from the shards");
                Ok(None)
            }
            other => other.map(Some),
        }
    }

    /// Opens a checkpoint, and downloads the files of which this node has no intact copy.
    ///
    /// # Errors
    /// Those of the store and of the disk.
    #[tagma_macros::boxed]
    pub(crate) async fn fetch(
        &self,
        store: &Store,
        published: PublishedKeys,
    ) -> Result<Arc<KeyCheckpoint>> {
        let _fetching = self.fetching.lock().await;
        let mut fetches = Vec::new();
        for object in published.objects {
            fetches.push(self.fetch_file(store, object.key));
        }
        let files = stream::iter(fetches).buffered(CONCURRENT_FILES);
        let files = files.try_collect().await?;
        let header = published.header;
        Ok(Arc::new(KeyCheckpoint { header, files }))
    }

    async fn fetch_file(&self, store: &Store, key: String) -> Result<Arc<MapFile>> {
        let id = file_id(&key);
        let known = self.open.lock().get(&id).cloned();
        if let Some(file) = known {
            return Ok(file);
        }
        let directory = self.space.directory.clone();
        let root = store.folder().filter(|_| directory.has_framing());
        let stored = root.map(|root| root.join(&key));
        let open = move || {
            let linked = stored.and_then(|object| directory.link(id, &object).ok());
            linked.map_or_else(|| directory.open(id).map_err(disk_error), Ok)
        };
        let mut file = blocking(open).await;
        if file.is_err() {
            let object = store.read(&key).await?;
            let directory = self.space.directory.clone();
            let receive = move || {
                let (_, contents) = decode_single(ObjectKind::IdentityMap, object, &key)?;
                directory.receive(id, &contents).map_err(disk_error)
            };
            file = blocking(receive).await;
        }
        let file = file?;
        self.open.lock().insert(id, file.clone());
        Ok(file)
    }

    /// Deletes the local key files that are neither published in `catalog` nor used by a key map.
    ///
    /// # Errors
    /// Those of the disk.
    pub(crate) async fn remove_unused(&self, catalog: &Catalog) -> Result<()> {
        let _fetching = self.fetching.lock().await;
        let mut kept = Vec::new();
        for published in catalog.published_keys() {
            kept.extend(published.objects.iter().map(|one| file_id(&one.key)));
        }
        self.open.lock().retain(|id, _| kept.contains(id));
        let directory = self.space.directory.clone();
        blocking(move || directory.remove_unused(&kept).map_err(disk_error)).await
    }
}

fn is_parent(catalog: &Catalog, table: &Name) -> bool {
    !catalog.children_of(table, catalog.applied).is_empty()
}

/// An empty key map, to be filled with the keys that `table` has at the index of `catalog`, in rows
/// whose `_seq` is at least `from`. If the table has children, the map also records the location of
/// each row.
pub(crate) fn empty_key_map(catalog: &Catalog, table: &TableSchema, from: i64) -> KeyMap {
    let map = KeyMap::new(table, from).scanned_at(catalog);
    if is_parent(catalog, &table.name) {
        map.with_places(catalog.applied)
    } else {
        map
    }
}

/// The file ID at the end of a key file's object key. It is also the object's nonce.
pub(super) fn file_id(key: &str) -> u128 {
    let id = key.rsplit('-').next().unwrap_or_default();
    u128::from_str_radix(id, 16).unwrap_or_default()
}

pub(super) fn nonce(file: &MapFile) -> Nonce {
    Nonce(file.id().to_be_bytes())
}

pub(super) fn encode(file: &MapFile) -> Result<Bytes> {
    let contents = file.contents().map_err(disk_error)?;
    let object = encode_single(ObjectKind::IdentityMap, nonce(file), contents);
    Ok(object)
}

/// What [`encode`] returns for the file with this ID and contents.
pub(crate) fn stored_object(id: u128, contents: &[u8]) -> Vec<u8> {
    encode_single(ObjectKind::IdentityMap, Nonce(id.to_be_bytes()), contents).into()
}

fn disk_error(error: tagma_identity::file::Error) -> Error {
    Error::wrap(error.kind(), &error)
}

/// Runs `work` off the async threads.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::MetadataExt};

    use tagma_identity::file::MapDirectory;

    use super::*;
    use crate::testing::documents;

    #[test]
    fn a_checkpoint_without_places_is_not_used_for_a_parent() {
        const TABLES: &str = "table: orders
kind: keyed
key: [order_id]
key_scope: table
identifiers: {phone: phone}
columns: {order_id: int}
---
table: items
key: [item_id]
parent: {table: orders, on: {order_id: order_id}}
columns: {item_id: int, order_id: int}
";
        let orders = Name::new("orders").expect("a name");
        let mut tables = documents(TABLES).tables;
        tables.sort_by_key(|table| table.parent.is_some());
        let mut catalog = Catalog::default();
        let mut usable = Vec::new();
        for table in tables {
            catalog.applied = catalog.applied.next();
            let history = catalog.tables.entry(table.name.clone()).or_default();
            history.set(catalog.applied, Some(table));
            usable.push([None, Some(LogIndex(1))].map(|places| {
                let header = KeyHeader {
                    index: LogIndex(1),
                    places,
                    ..KeyHeader::default()
                };
                KeyFiles::default().is_usable(&catalog, &orders, &header)
            }));
        }
        assert_eq!(usable, [[true, true], [false, true]]);
    }

    #[tokio::test]
    async fn a_key_file_and_its_object_are_one_file_until_both_are_removed() {
        let root = tempfile::tempdir().expect("a directory");
        let store = Store::open_local(&root.path().join("store")).expect("a store");
        let directory = |name: &str| MapDirectory::new(root.path().join(name));
        let own = directory("own").with_framing(stored_object);
        let body = vec![7; 40_001];
        let file = own.write(&body, 1).expect("written");
        let id = file.id();
        let key = format!("keys/0-{id:032x}");
        let path = own.path_of(id);
        let object = encode(&file).expect("intact");
        let created = store.create_linked(&key, object, nonce(&file), &path).await;
        created.expect("created");
        let names = || {
            let object = fs::metadata(root.path().join("store").join(&key));
            object.expect("stored").nlink()
        };
        assert_eq!(names(), 2);

        // The second node has a copy of the file. When it restarts with hard links enabled, a link
        // replaces the copy.
        let nodes = [
            (directory("other"), 2),
            (directory("other").with_framing(stored_object), 3),
        ];
        for (node, expected) in nodes {
            let files = KeyFiles::new(KeySpace::new(node, 1, 1));
            let fetched = files.fetch_file(&store, key.clone()).await;
            assert_eq!(fetched.expect("fetched").body(), &body[..]);
            assert_eq!(names(), expected);
        }
        drop(file);
        own.remove_unused(&[]).expect("removed");
        directory("other").remove_unused(&[]).expect("removed");
        assert_eq!(names(), 1);
    }
}
