//! `Store`: the handle by which coordinators and workers reach stored objects.
//!
//! Owns the outcome of creates (which writer's object is stored), key validation and the error
//! kinds. Only `write_file` may replace an existing object. Does not retry reads: the cloud clients
//! already do, and a local read would fail again.

use std::fmt;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use object_store::path::Path as ObjectPath;
use object_store::{ObjectStore, ObjectStoreExt};

use crate::bucket::{self, BucketOptions, BucketUrl};
use crate::disk_cache::DiskCache;
use crate::durable_local::DurableLocal;
use crate::error::{Error, Result};
use crate::object::{Header, Nonce, ObjectKind, SectionRef, verify_section};

mod create;
#[cfg(test)]
mod create_tests;
#[cfg(test)]
mod faulty;
#[cfg(test)]
mod link_tests;
mod probe;
#[cfg(test)]
mod tests;

pub use create::Created;

/// Handle to an object store; clones are cheap and share it.
///
/// Keys are `/`-separated, without empty parts, and belong to the callers; `probe/` is used by
/// [`Store::probe`].
#[derive(Clone)]
pub struct Store {
    inner: Arc<dyn ObjectStore>,
    gather: Duration,
    folder: Option<Arc<PathBuf>>,
    location: Option<Arc<str>>,
    /// The same store as `inner`, if it is a directory.
    local: Option<DurableLocal>,
    probes: Arc<probe::Probes>,
    disk_cache: Option<DiskCache>,
}

/// How long writes to a directory are batched before a put, which costs an fsync.
const GATHER_LOCAL: Duration = Duration::from_millis(50);

/// How long writes to a bucket are batched: a put is a request, which is slower and billed.
const GATHER_BUCKET: Duration = Duration::from_millis(250);

impl Store {
    /// A store in the directory `root`, durable against power cuts. Blocks; call it at start.
    ///
    /// # Errors
    /// `Open` if the directory cannot be created, written or locked.
    pub fn open_local(root: &Path) -> Result<Self> {
        let local = DurableLocal::open(root).map_err(|source| Error::Open {
            root: root.display().to_string(),
            source,
        })?;
        let resolved = root.canonicalize().ok();
        Ok(Self {
            location: resolved.map(|path| path.display().to_string().into()),
            folder: Some(Arc::new(root.to_owned())),
            local: Some(local.clone()),
            ..Self::new(Arc::new(local))
        })
    }

    /// A store in a bucket, with the credentials that `options` select. Sends no request yet.
    ///
    /// # Errors
    /// `Settings` if the options are invalid.
    pub fn open_bucket(url: &BucketUrl, options: &BucketOptions) -> Result<Self> {
        Ok(Self {
            gather: GATHER_BUCKET,
            location: Some(url.to_string().into()),
            probes: Arc::new(probe::Probes::of_bucket(url, options)),
            ..Self::new(bucket::open(url, options)?)
        })
    }

    /// A store over any implementation whose create-only puts work (see [`Store::probe`]).
    pub fn new(inner: Arc<dyn ObjectStore>) -> Self {
        Self {
            inner,
            gather: GATHER_LOCAL,
            folder: None,
            location: None,
            local: None,
            probes: Arc::default(),
            disk_cache: None,
        }
    }

    /// A handle that keeps the runs and packs that it creates, and the sections that it reads, in
    /// `cache`. Only [`Store::read_section`] is served from there.
    pub fn with_disk_cache(self, cache: DiskCache) -> Self {
        Self {
            disk_cache: Some(cache),
            ..self
        }
    }

    /// The disk cache of this handle.
    pub fn disk_cache(&self) -> Option<&DiskCache> {
        self.disk_cache.as_ref()
    }

    /// The URL of the bucket and prefix, or the real path of the directory.
    pub fn location(&self) -> Option<&str> {
        self.location.as_deref()
    }

    /// The store's directory; `None` for a bucket.
    pub fn folder(&self) -> Option<&Path> {
        self.folder.as_deref().map(PathBuf::as_path)
    }

    /// How long small writes should be batched, while another put is in flight, before they are
    /// stored as one object.
    pub fn gather(&self) -> Duration {
        self.gather
    }

    /// The underlying `ObjectStore`, for readers that need that trait (SQL scans).
    pub fn object_store(&self) -> Arc<dyn ObjectStore> {
        Arc::clone(&self.inner)
    }

    /// Creates the framed object `object`, which carries `nonce`, under `key`.
    ///
    /// Idempotent: repeated with the same nonce it succeeds. On success the object is durable.
    ///
    /// # Errors
    /// `Exists` if another writer's object is there, `OutcomeUnknown` if the store could not tell
    /// (repeat it with the same nonce), `WrongNonce` if `object` does not carry `nonce`,
    /// `Access` (kind `Exhausted` on a full disk) if nothing was created.
    #[tagma_macros::boxed]
    pub async fn create(&self, key: &str, object: Bytes, nonce: Nonce) -> Result<Created> {
        let cache = self
            .disk_cache()
            .filter(|_| is_read_in_ranges(&object, key));
        let cache = cache.map(|cache| (cache, cache.generation()));
        self.probes.write_started();
        let created = create::create(self.inner.as_ref(), key, object.clone(), nonce).await;
        self.probes.write_ended(created.as_ref().err());
        if let Some((cache, generation)) = cache
            && created.is_ok()
        {
            cache.insert(key, 0, object, generation).await;
        }
        created
    }

    /// As [`Store::create`], but the object is a hard link to `file` if that has the same bytes and
    /// is on the store's file system. The caller may remove `file`, but must never write to it.
    ///
    /// # Errors
    /// As [`Store::create`].
    #[tagma_macros::boxed]
    pub async fn create_linked(
        &self,
        key: &str,
        object: Bytes,
        nonce: Nonce,
        file: &Path,
    ) -> Result<Created> {
        let location = object_path(key)?;
        let has_nonce = Header::decode(&object, key).is_ok_and(|header| header.nonce == nonce);
        // If the link fails, the copy succeeds or reports why the object cannot be created.
        if let Some(local) = self.local.as_ref().filter(|_| has_nonce)
            && let Ok(true) = local.link(&location, file, object.clone()).await
        {
            return Ok(Created::Now);
        }
        self.create(key, object, nonce).await
    }

    /// Writes plain bytes under `key`, atomically replacing what is there. Only for files that
    /// other programs read, and for the repair of a corrupt object.
    ///
    /// # Errors
    /// `InvalidKey` or `Access`.
    #[tagma_macros::boxed]
    pub async fn write_file(&self, key: &str, bytes: Bytes) -> Result<()> {
        let written = self.inner.put(&object_path(key)?, bytes.into()).await;
        written
            .map(drop)
            .map_err(|source| Error::access("write", key, source))
    }

    /// Reads the whole object under `key`.
    ///
    /// # Errors
    /// `NotFound` if there is none.
    #[tagma_macros::boxed]
    pub async fn read(&self, key: &str) -> Result<Bytes> {
        let location = object_path(key)?;
        self.probes.read_started();
        let failed = |source| Error::access("read", key, source);
        self.inner
            .get(&location)
            .await
            .map_err(failed)?
            .bytes()
            .await
            .map_err(failed)
    }

    /// The whole object as a stream, for objects that are too large to keep in memory.
    ///
    /// # Errors
    /// `NotFound` if there is none; `Access`, in the stream as well.
    #[tagma_macros::boxed]
    pub async fn read_stream(&self, key: &str) -> Result<BoxStream<'static, Result<Bytes>>> {
        let location = object_path(key)?;
        self.probes.read_started();
        let found = self.inner.get(&location).await;
        let found = found.map_err(|source| Error::access("read", key, source))?;
        let key = key.to_owned();
        let failed = move |source| Error::access("read", &key, source);
        Ok(found.into_stream().map_err(failed).boxed())
    }

    /// Reads the bytes `range` of the object under `key`.
    ///
    /// # Errors
    /// `NotFound` if there is none; `Corrupt` if it ends before the range does, since ranges come
    /// from references to immutable objects.
    #[tagma_macros::boxed]
    pub async fn read_range(&self, key: &str, range: Range<u64>) -> Result<Bytes> {
        let location = object_path(key)?;
        if range.is_empty() {
            return Ok(Bytes::new());
        }
        self.probes.read_started();
        let bytes = match self.inner.get_range(&location, range.clone()).await {
            Ok(bytes) => bytes,
            Err(source) => return Err(self.explain_range(key, range, source).await),
        };
        if bytes.len() as u64 != range.end - range.start {
            return Err(cut(key, &range));
        }
        Ok(bytes)
    }

    /// Reads and verifies one section of an object, through the disk cache if there is one.
    ///
    /// # Errors
    /// `NotFound` if there is no such object, `Corrupt` if the section is damaged.
    #[tagma_macros::boxed]
    pub async fn read_section(&self, key: &str, section: &SectionRef) -> Result<Bytes> {
        let download = async {
            let bytes = self.read_range(key, section.range()).await?;
            verify_section(bytes, section, key)
        };
        let Some(cache) = &self.disk_cache else {
            return download.await;
        };
        let is_intact = |bytes: &[u8]| crc32c::crc32c(bytes) == section.crc;
        cache
            .read_through(key, section.range(), is_intact, download)
            .await
    }

    /// Size of the object in bytes.
    ///
    /// # Errors
    /// `NotFound` if there is none.
    #[tagma_macros::boxed]
    pub async fn head(&self, key: &str) -> Result<u64> {
        Ok(self.head_dated(key).await?.0)
    }

    /// As [`Store::head`], with the time of modification in microseconds since the Unix epoch.
    ///
    /// # Errors
    /// `NotFound` if there is none.
    #[tagma_macros::boxed]
    pub async fn head_dated(&self, key: &str) -> Result<(u64, i64)> {
        let location = object_path(key)?;
        self.probes.read_started();
        let meta = self.inner.head(&location).await;
        self.probes.head_ended(meta.as_ref().err());
        let meta = meta.map_err(|source| Error::access("examine", key, source))?;
        Ok((meta.size, meta.last_modified.timestamp_micros()))
    }

    /// All objects under the folder `prefix` (empty: all), as (key, size in bytes), by key.
    ///
    /// A prefix matches whole parts: `a/b` lists `a/b/c`, not `a/bc`.
    ///
    /// # Errors
    /// `InvalidKey` or `Access`.
    #[tagma_macros::boxed]
    pub async fn list(&self, prefix: &str) -> Result<Vec<(String, u64)>> {
        let listed = self.list_dated(prefix).await?.into_iter();
        Ok(listed.map(|(key, bytes, _)| (key, bytes)).collect())
    }

    /// As [`Store::list`], with the times of modification in microseconds since the Unix epoch.
    ///
    /// # Errors
    /// `InvalidKey` or `Access`.
    #[tagma_macros::boxed]
    pub async fn list_dated(&self, prefix: &str) -> Result<Vec<(String, u64, i64)>> {
        let location = match prefix.trim_end_matches('/') {
            "" => None,
            prefix => Some(object_path(prefix)?),
        };
        let objects = self.inner.list(location.as_ref());
        let mut listed: Vec<(String, u64, i64)> = objects
            .map_ok(|meta| {
                let modified = meta.last_modified.timestamp_micros();
                (meta.location.to_string(), meta.size, modified)
            })
            .try_collect()
            .await
            .map_err(|source| Error::access("list", prefix, source))?;
        listed.sort_unstable();
        Ok(listed)
    }

    /// The sorted names of the objects and prefixes directly under `prefix`.
    ///
    /// # Errors
    /// `InvalidKey` or `Access`.
    #[tagma_macros::boxed]
    pub async fn list_children(&self, prefix: &str) -> Result<Vec<String>> {
        let location = object_path(prefix)?;
        let listed = self.inner.list_with_delimiter(Some(&location)).await;
        let listed = listed.map_err(|source| Error::access("list", prefix, source))?;
        let objects = listed.objects.iter().map(|meta| &meta.location);
        let mut names: Vec<String> = objects
            .chain(&listed.common_prefixes)
            .filter_map(|path| path.filename().map(str::to_owned))
            .collect();
        names.sort_unstable();
        names.dedup();
        Ok(names)
    }

    /// Deletes the object durably, and removes it from this handle's disk cache.
    ///
    /// # Errors
    /// `NotFound` if there is none, except on S3, which reports success.
    #[tagma_macros::boxed]
    pub async fn delete(&self, key: &str) -> Result<()> {
        let location = object_path(key)?;
        let outcome = self.inner.delete(&location).await;
        if let Some(cache) = &self.disk_cache {
            cache.remove([key.into()].into()).await;
        }
        outcome.map_err(|source| Error::access("delete", key, source))
    }

    /// Removes the directory `prefix` if it is empty. A bucket has no empty directories. This
    /// handle must not write under `prefix` afterwards.
    pub fn remove_empty_directory(&self, prefix: &str) {
        if let (Some(root), Ok(_)) = (self.folder(), object_path(prefix)) {
            // It fails if the directory is missing or has files, and both are fine.
            let _removed = std::fs::remove_dir(root.join(prefix));
        }
    }

    /// Checks that the store is usable: looks up a missing object, creates it, tries to create it
    /// again, reads it back and deletes it. Call it at start.
    ///
    /// # Errors
    /// `NotCreateOnly` if the second create succeeds: such a store must not be used.
    /// `NotFaithful` if other bytes come back. `Access` if it cannot be written or read.
    #[tagma_macros::boxed]
    pub async fn probe(&self) -> Result<()> {
        self.probes.probe(&self.inner).await
    }

    /// Whether [`Store::probe`] was not allowed to delete its object.
    pub fn denies_deletes(&self) -> bool {
        self.probes.denies_deletes()
    }

    /// Whether [`Store::probe`] found that the bucket has versioning or soft delete.
    pub fn keeps_versions(&self) -> bool {
        self.probes.keeps_versions()
    }

    /// Counts a health check, and returns whether it needs no request.
    pub(crate) fn skips_check(&self) -> bool {
        self.probes.skips_check()
    }

    /// Sends one health check request, and returns whether the store has responded.
    pub(crate) async fn responds(&self) -> bool {
        self.probes.responds(self.inner.as_ref()).await
    }

    /// The error for a failed range read: `Corrupt` if the object is too short for the range.
    async fn explain_range(
        &self,
        key: &str,
        range: Range<u64>,
        source: object_store::Error,
    ) -> Error {
        match self.head(key).await {
            Ok(size) if size < range.end => cut(key, &range),
            _ => Error::access("read", key, source),
        }
    }
}

impl fmt::Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Store({})", self.inner)
    }
}

fn is_read_in_ranges(object: &[u8], key: &str) -> bool {
    let kinds = [ObjectKind::Run, ObjectKind::Pack].map(ObjectKind::number);
    Header::decode(object, key).is_ok_and(|header| kinds.contains(&header.kind))
}

fn cut(key: &str, range: &Range<u64>) -> Error {
    let what = format!("it ends before offset {}", range.end);
    Error::corrupt(key, what)
}

/// Converts a key to an object path. Fails if the key is empty or not normalised.
fn object_path(key: &str) -> Result<ObjectPath> {
    match ObjectPath::parse(key) {
        Ok(path) if path.as_ref() == key && !key.is_empty() => Ok(path),
        _ => Err(Error::InvalidKey {
            key: key.to_owned(),
        }),
    }
}
