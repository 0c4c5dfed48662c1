//! The probe at start, which shows that a second create of one key fails, and the requests of the
//! health check.
//!
//! Owns the objects under `probe/`, which it deletes again.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering::Relaxed};

use bytes::Bytes;
use object_store::path::Path as ObjectPath;
use object_store::{ObjectStore, ObjectStoreExt, PutMode, PutOptions, PutResult};
use tagma_core::ErrorKind;

use super::create::is_taken;
use crate::bucket::{self, BucketOptions, BucketUrl, Provider, advice};
use crate::error::{Error, Result};
use crate::health::IDLE_CHECKS;
use crate::object::Nonce;

/// Maximum retries of a request at start, where the likely cause of a failure is a wrong setting.
const STARTUP_RETRIES: usize = 8;

/// Retries of a denied probe. MinIO can deny a valid put while other nodes create and delete their
/// own probes.
const DENIED_RETRIES: usize = 2;

/// The key that the health check looks for.
const HEALTH_KEY: &str = "probe/health";

/// The number of health checks that a write may stay incomplete before the checks test writes too.
const CHECKS_UNTIL_WRITE: u64 = 2;

/// The state of the probes, which the clones of a store share.
#[derive(Default)]
pub(super) struct Probes {
    /// The URL and options with which the startup probe reaches a bucket; `None` for other stores.
    bucket: Option<(BucketUrl, BucketOptions)>,
    keeps_versions: AtomicBool,
    denies_deletes: AtomicBool,
    /// 0 if the last write has succeeded; otherwise 1 plus the health checks since one started.
    write_age: AtomicU64,
    /// The number of upcoming health checks that may skip their request.
    idle_checks: AtomicU32,
}

impl Probes {
    pub(super) fn of_bucket(url: &BucketUrl, options: &BucketOptions) -> Self {
        let mut options = options.clone();
        options.patience.retries = options.patience.retries.min(STARTUP_RETRIES);
        Self {
            bucket: Some((url.clone(), options)),
            ..Self::default()
        }
    }

    /// See [`super::Store::probe`].
    pub(super) async fn probe(&self, store: &Arc<dyn ObjectStore>) -> Result<()> {
        let Some((url, options)) = &self.bucket else {
            return self.examine_and_delete(store.as_ref()).await.map(drop);
        };
        if let Some(caveat) = caveat(url.provider) {
            tracing::warn!(store = %url, "{caveat}");
        }
        let client = bucket::open(url, options)?;
        let mut retries = DENIED_RETRIES;
        let has_version = loop {
            match self.examine_and_delete(client.as_ref()).await {
                Err(Error::Refused { .. }) if retries > 0 => retries -= 1,
                result => break result?,
            }
        };
        if bucket::keeps_deleted_objects(url, options, has_version).await {
            self.keeps_versions.store(true, Relaxed);
            tracing::warn!(
                store = %url,
                "the bucket has versioning or soft delete, so it keeps the data of erased people: \
                 turn both off, or expire noncurrent versions with a lifecycle rule"
            );
        }
        Ok(())
    }

    /// Runs the probe and deletes its object. Returns whether that object got a version ID.
    async fn examine_and_delete(&self, store: &dyn ObjectStore) -> Result<bool> {
        let key = format!("probe/{}", Nonce::random());
        let location = ObjectPath::from(key.as_str());
        let outcome = examine(store, &location, &key).await;
        let retries = if outcome.is_ok() { DENIED_RETRIES } else { 0 };
        if let Err(error) = delete(store, &location, retries).await
            && outcome.is_ok()
        {
            self.denies_deletes.store(is_denied(&error), Relaxed);
            tracing::warn!(
                key,
                %error,
                "failed to delete the probe object: unless the store allows deletes, erasures \
                 cannot be purged and old objects are never removed"
            );
        }
        outcome
    }

    pub(super) fn denies_deletes(&self) -> bool {
        self.denies_deletes.load(Relaxed)
    }

    pub(super) fn keeps_versions(&self) -> bool {
        self.keeps_versions.load(Relaxed)
    }

    /// Makes the next health check send a request, because the node depends on the store.
    pub(super) fn read_started(&self) {
        self.idle_checks.store(0, Relaxed);
    }

    /// Records the end of a HEAD request, and returns whether the store responded. A response also
    /// counts as a health check, so the next checks may skip their request.
    pub(super) fn head_ended(&self, error: Option<&object_store::Error>) -> bool {
        let has_responded = matches!(error, None | Some(object_store::Error::NotFound { .. }));
        if has_responded {
            self.idle_checks.store(IDLE_CHECKS, Relaxed);
        }
        has_responded
    }

    /// Counts a health check, and returns whether it needs no request.
    pub(super) fn skips_check(&self) -> bool {
        let fewer = |checks: u32| checks.checked_sub(1);
        let is_idle = self.idle_checks.try_update(Relaxed, Relaxed, fewer);
        is_idle.is_ok() && self.write_age.load(Relaxed) == 0
    }

    pub(super) fn write_started(&self) {
        self.write_age.fetch_max(1, Relaxed);
    }

    /// Records the end of a write, and returns whether the store gave a definite response. A full
    /// store counts as responding, because it is no fault of this node.
    pub(super) fn write_ended(&self, error: Option<&Error>) -> bool {
        let kind = error.map(Error::kind);
        let is_handled = !matches!(kind, Some(ErrorKind::Unavailable | ErrorKind::Timeout));
        if is_handled {
            self.write_age.store(0, Relaxed);
        }
        is_handled
    }

    /// Whether the store serves a read or, while the node's writes do not complete, a write.
    pub(super) async fn responds(&self, store: &dyn ObjectStore) -> bool {
        let older = |age: u64| (age > 0).then_some(age + 1);
        let age = self.write_age.try_update(Relaxed, Relaxed, older);
        let location = ObjectPath::from(HEALTH_KEY);
        if age.unwrap_or(0) <= CHECKS_UNTIL_WRITE {
            let found = store.head(&location).await;
            return self.head_ended(found.as_ref().err());
        }
        let error = put(store, &location, Bytes::from_static(b"health"))
            .await
            .err();
        let error = error.filter(|error| !is_taken(error));
        let error = error.map(|error| Error::access("create", HEALTH_KEY, error));
        let is_handled = self.write_ended(error.as_ref());
        // All nodes use this key, so a failure here leaves at most one object.
        let _deleted = store.delete(&location).await;
        is_handled
    }
}

/// A warning about a provider whose documented guarantees are weaker than Tagma needs.
fn caveat(provider: Provider) -> Option<&'static str> {
    match provider {
        Provider::Obs => Some(
            "Huawei does not document create-only puts for OBS, so the startup check may reject \
             the bucket, now or later: prefer another store",
        ),
        Provider::Cos => Some(
            "a listing of COS can omit objects that were just written: after the last node has \
             stopped, wait some minutes before you recover a cluster from this bucket",
        ),
        _ => None,
    }
}

/// Deletes an object if it exists, with `retries` after a denial.
async fn delete(
    store: &dyn ObjectStore,
    location: &ObjectPath,
    mut retries: usize,
) -> object_store::Result<()> {
    loop {
        match store.delete(location).await {
            Err(object_store::Error::NotFound { .. }) => return Ok(()),
            Err(error) if retries > 0 && is_denied(&error) => retries -= 1,
            outcome => return outcome,
        }
    }
}

/// Whether a delete was denied. A bulk delete reports that in the body of a successful response.
fn is_denied(error: &object_store::Error) -> bool {
    advice(error).is_some() || error.to_string().contains("AccessDenied")
}

async fn examine(store: &dyn ObjectStore, location: &ObjectPath, key: &str) -> Result<bool> {
    let failed = |doing, error| refused(store, doing, key, error);
    // Without list permission, a bucket reports a missing object as "forbidden", so the outcome of
    // an ambiguous put could not be resolved. Only a GET's rejection has an error code.
    match store.get(location).await {
        Ok(_) | Err(object_store::Error::NotFound { .. }) => {}
        Err(error) => return Err(failed("look for", error)),
    }
    let first = Bytes::from_static(b"first");
    match put(store, location, first.clone()).await {
        Ok(_) => {}
        // The key is random, so an earlier attempt of this put succeeded and lost its response.
        Err(error) if is_taken(&error) => {}
        Err(error) => return Err(failed("create", error)),
    }
    match put(store, location, Bytes::from_static(b"second")).await {
        Ok(_) => {
            return Err(Error::NotCreateOnly {
                store: store.to_string(),
            });
        }
        Err(error) if is_taken(&error) => {}
        Err(error) => return Err(failed("create again", error)),
    }
    let read = |error| failed("read", error);
    let found = store.get(location).await.map_err(read)?;
    // With suspended versioning, the ID is `null`, and a delete removes the object.
    let has_version = found.meta.version.as_ref().is_some_and(|id| id != "null");
    let found = found.bytes().await.map_err(read)?;
    if found != first {
        return Err(Error::NotFaithful {
            store: store.to_string(),
        });
    }
    Ok(has_version)
}

/// The error of a probe step, with advice if it is a known rejection by a bucket.
fn refused(
    store: &dyn ObjectStore,
    doing: &'static str,
    key: &str,
    source: object_store::Error,
) -> Error {
    match advice(&source) {
        Some(advice) => Error::Refused {
            store: store.to_string(),
            advice,
            source,
        },
        None => Error::access(doing, key, source),
    }
}

async fn put(
    store: &dyn ObjectStore,
    location: &ObjectPath,
    bytes: Bytes,
) -> object_store::Result<PutResult> {
    let options = PutOptions::from(PutMode::Create);
    store.put_opts(location, bytes.into(), options).await
}
