//! From a cluster to a place: every object that a catalog names, and those that these name.
//!
//! Owns what is copied and what is there already. The cluster deletes nothing meanwhile; where this
//! process ends, it goes on deleting some minutes later, and the next attempt finds the copies.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use bytes::{Bytes, BytesMut};
use futures::{StreamExt, TryStreamExt, stream};
use tagma_client::{Connection, Failure};
use tagma_core::{
    ErrorKind,
    catalog::{Catalog, NamedObject, Names, codec},
};
use tagma_proto::pb::cluster::v1::{
    BeginBackupRequest, BeginBackupResponse, EndBackupRequest, ExtendBackupRequest,
    ReadObjectRequest,
};
use tagma_store::{ObjectKind, crash_point, decode_single, verify_object};
use tokio::time::sleep;

use super::{
    busy::Busy,
    named::named_by,
    place::{BackupPlace, failed},
    record::{Backup, StoredObject},
};
use crate::output::Bar;

/// Objects that are copied at the same time: each is held in memory.
const AT_ONCE: usize = 4;

/// A backup that was made.
pub(crate) struct Copied {
    pub(crate) backup: Backup,
    /// Objects that were not in the place before.
    pub(crate) new_objects: u64,
    /// Their size.
    pub(crate) new_bytes: u64,
}

/// Copies a cluster as it is now.
///
/// # Errors
/// What the coordinator says; Corrupt for damaged objects on either side; where the place cannot be
/// written. What was copied until then stays, and need not be copied again.
pub(crate) async fn copy(
    connection: &Connection,
    place: &BackupPlace,
    busy: &mut Busy<'_>,
    progress: &Bar,
) -> Result<Copied, Failure> {
    let (earlier, present) = (place.backups().await?, place.copies().await?);
    let begun = connection.begin_backup(BeginBackupRequest {}).await?;
    let copying = Copying {
        connection,
        place,
        progress,
        backup: begun.backup,
        present,
        known: known(&earlier),
    };
    let copied = tokio::select! {
        copied = copying.everything(&begun, &earlier) => copied,
        ended = stay(connection, busy, &begun) => Err(ended),
    };
    // Where this is not heard, the backup expires.
    let backup = begun.backup;
    let _ended = connection.end_backup(EndBackupRequest { backup }).await;
    copied
}

/// Every copy of earlier backups, by key.
fn known(earlier: &[Backup]) -> BTreeMap<String, StoredObject> {
    let objects = earlier.iter().flat_map(|backup| &backup.objects);
    let by_key = objects.map(|object| (object.key.clone(), object.clone()));
    by_key.collect()
}

/// Says for as long as it runs that the backup goes on; why it does not.
async fn stay(
    connection: &Connection,
    busy: &mut Busy<'_>,
    begun: &BeginBackupResponse,
) -> Failure {
    let pause = Duration::from_millis(begun.expires_after_ms / 5);
    let backup = begun.backup;
    loop {
        sleep(pause).await;
        match connection
            .extend_backup(ExtendBackupRequest { backup })
            .await
        {
            Err(error) if error.kind == ErrorKind::NotFound => {
                let message = "the backup expired because the cluster received no heartbeat \
                               for it: run the command again; objects already copied are kept";
                return Failure::local(ErrorKind::Expired, message);
            }
            // There is time for more attempts.
            Ok(_) | Err(_) => {}
        }
        if let Err(failure) = busy.renew().await {
            return failure;
        }
    }
}

struct Copying<'a> {
    connection: &'a Connection,
    place: &'a BackupPlace,
    progress: &'a Bar,
    backup: u64,
    /// Sizes of the copies that were there at the beginning.
    present: BTreeMap<String, u64>,
    /// What earlier backups say of them.
    known: BTreeMap<String, StoredObject>,
}

/// An object that is in the place.
struct Taken {
    object: StoredObject,
    /// Where it was read.
    content: Option<Bytes>,
    is_new: bool,
}

impl Copying<'_> {
    async fn everything(
        &self,
        begun: &BeginBackupResponse,
        earlier: &[Backup],
    ) -> Result<Copied, Failure> {
        let catalog = self.catalog(&begun.catalog_key).await?;
        self.check_cluster(&catalog, earlier)?;
        // First: a restore of an earlier backup benefits even if this one fails.
        self.copy_erasure_log(&begun.erasure_list_key).await?;
        let named = stream::iter(catalog.named_objects());
        let named = named.map(|named| self.take_named(named));
        let named: Vec<_> = named.buffer_unordered(AT_ONCE).try_collect().await?;
        let (mut taken, mut further) = (Vec::new(), BTreeSet::new());
        for (object, names) in named {
            taken.push(object);
            further.extend(names);
        }
        let others = stream::iter(further).map(|key| self.take_other(key));
        let others: Vec<_> = others.buffer_unordered(AT_ONCE).try_collect().await?;
        taken.extend(others);

        let new = taken.iter().filter(|taken| taken.is_new);
        let new: Vec<u64> = new.map(|taken| taken.object.bytes).collect();
        let objects = taken.into_iter().map(|taken| taken.object).collect();
        let backup = Backup::new(&catalog, begun.as_of_unix_us, objects);
        crash_point("backup.before_keep");
        self.place.keep(&backup, &catalog).await?;
        Ok(Copied {
            backup,
            new_objects: new.len() as u64,
            new_bytes: new.iter().sum(),
        })
    }

    /// Copies the entries of the erasure log that the object `list_key` names and the place lacks.
    async fn copy_erasure_log(&self, list_key: &str) -> Result<(), Failure> {
        if list_key.is_empty() {
            return Ok(());
        }
        let list = self.fetch(list_key).await?;
        let (_, list) = decode_single(ObjectKind::ErasureLog, list, list_key)
            .map_err(|error| failed("cannot read the cluster's erasure log", &error))?;
        let present = self.place.erasure_keys().await?;
        let list = String::from_utf8_lossy(&list);
        let missing = list.lines().filter(|key| !present.contains(*key));
        let missing: Vec<String> = missing.map(str::to_owned).collect();
        let copies = stream::iter(missing).map(|key| self.copy_erasure(key));
        copies.buffered(AT_ONCE).try_collect().await
    }

    async fn copy_erasure(&self, key: String) -> Result<(), Failure> {
        let content = self.fetch(&key).await?;
        let whole = verify_object(&content, &key)
            .map_err(|error| failed("an object in the cluster is corrupt", &error))?;
        match self.place.create(&key, content, whole.nonce).await {
            // The place is also the log's mirror, and the leader was faster.
            Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
            created => created,
        }
    }

    /// Keys of different clusters would be mistaken for each other.
    fn check_cluster(&self, catalog: &Catalog, earlier: &[Backup]) -> Result<(), Failure> {
        if earlier.iter().all(|backup| backup.is_of(catalog)) {
            return Ok(());
        }
        let place = self.place.shown();
        let message =
            format!("`{place}` contains backups of a different cluster: choose another location");
        Err(Failure::local(ErrorKind::Conflict, message))
    }

    async fn catalog(&self, key: &str) -> Result<Catalog, Failure> {
        let unreadable = "cannot read the cluster's catalog";
        let object = self.fetch(key).await?;
        let (_, bytes) = decode_single(ObjectKind::CatalogSnapshot, object, key)
            .map_err(|error| failed(unreadable, &error))?;
        codec::decode_catalog(&bytes).map_err(|error| {
            let message =
                format!("{unreadable}: {error}; use the same Tagma version as the cluster");
            Failure::local(ErrorKind::Incompatible, message)
        })
    }

    /// An object of the catalog, and the keys of those that it names.
    async fn take_named(&self, named: NamedObject) -> Result<(Taken, BTreeSet<String>), Failure> {
        let mut taken = self.take(named.object.key.clone()).await?;
        let content = match (&named.names, taken.content.take()) {
            (Names::Nothing, _) => Bytes::new(),
            (_, Some(content)) => content,
            (_, None) => self.place.read(&taken.object).await?.0,
        };
        let names = named_by(&named, content)?;
        Ok((taken, names))
    }

    /// An object that names no others.
    async fn take_other(&self, key: String) -> Result<Taken, Failure> {
        let taken = self.take(key).await?;
        Ok(Taken {
            content: None,
            ..taken
        })
    }

    /// Makes sure that an object is in the place.
    async fn take(&self, key: String) -> Result<Taken, Failure> {
        if let Some(taken) = self.find(&key).await? {
            return Ok(taken);
        }
        let content = self.fetch(&key).await?;
        let whole = verify_object(&content, &key)
            .map_err(|error| failed("an object in the cluster is corrupt", &error))?;
        self.place.put(&key, content.clone(), whole.nonce).await?;
        crash_point("backup.after_copy");
        let object = StoredObject {
            key,
            bytes: whole.bytes,
            crc32c: whole.crc32c,
        };
        Ok(Taken {
            object,
            content: Some(content),
            is_new: true,
        })
    }

    /// The copy of an earlier backup, or of one that was broken off; one that cannot be right is
    /// removed.
    async fn find(&self, key: &str) -> Result<Option<Taken>, Failure> {
        let Some(bytes) = self.present.get(key) else {
            return Ok(None);
        };
        let is_new = false;
        if let Some(known) = self.known.get(key).filter(|known| known.bytes == *bytes) {
            return Ok(Some(Taken {
                object: known.clone(),
                content: None,
                is_new,
            }));
        }
        match self.place.read_any(key).await {
            Ok((content, whole)) if !self.known.contains_key(key) => {
                let object = StoredObject {
                    key: key.to_owned(),
                    bytes: whole.bytes,
                    crc32c: whole.crc32c,
                };
                Ok(Some(Taken {
                    object,
                    content: Some(content),
                    is_new,
                }))
            }
            Err(error) if error.kind() != ErrorKind::Corrupt => Err(error),
            _ => {
                self.place.remove(key).await?;
                Ok(None)
            }
        }
    }

    /// Reads an object of the cluster, piece by piece.
    async fn fetch(&self, key: &str) -> Result<Bytes, Failure> {
        let mut content = BytesMut::new();
        loop {
            let request = ReadObjectRequest {
                backup: self.backup,
                key: key.to_owned(),
                offset: content.len() as u64,
            };
            let piece = self.connection.read_object(request).await?;
            self.progress.advance(piece.content.len() as u64);
            let is_last = piece.content.is_empty()
                || (content.len() + piece.content.len()) as u64 >= piece.object_bytes;
            if content.is_empty() && is_last {
                return Ok(piece.content);
            }
            if content.is_empty() {
                content.reserve(usize::try_from(piece.object_bytes).unwrap_or(0));
            }
            content.extend_from_slice(&piece.content);
            if is_last {
                return Ok(content.freeze());
            }
        }
    }
}
