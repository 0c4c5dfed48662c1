//! Verifies stored objects: implements the host of `tagma-integrity`, and records the corruption
//! that the leader has found.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Debug,
    sync::{Arc, OnceLock},
    time::Duration,
};

use bytes::Bytes;
use parking_lot::Mutex;
use tagma_core::{
    ErrorKind, LogIndex, ShardEpoch, ShardId,
    catalog::{Catalog, NamedObject, Names, ObjectRef},
    schema::Name,
};
use tagma_integrity::{Children, Damage, Kind, Page};
use tagma_store::{Nonce, Store};

use crate::{
    backup::{map_files, packs},
    error::{Error, Result},
    identity::Checkpoints,
    node_identity::founded,
    service::{Context, archive},
};

/// The key under which corruption anywhere in the archive is reported.
const ARCHIVE: &str = "archive";

/// The key under which a corrupt or missing marker is reported: `cluster/founded`, or the fence of
/// a cluster that this one replaced.
const MARKER: &str = "cluster";

/// The format of shard manifests, which belongs to the worker.
pub trait ShardManifests: Debug + Sync {
    /// The runs that the manifest `key` lists.
    ///
    /// # Errors
    /// Corrupt if `content` is not a manifest of `shard`.
    fn runs(&self, shard: ShardId, key: &str, content: Bytes) -> Result<Vec<StoredRun>>;

    /// The key and the content of a successor of that manifest without the object `lost`.
    ///
    /// # Errors
    /// As [`Self::runs`].
    fn without(
        &self,
        shard: ShardId,
        key: &str,
        content: Bytes,
        lost: &str,
        epoch: ShardEpoch,
        nonce: Nonce,
    ) -> Result<(String, Bytes)>;

    /// Builds the first manifest of an added shard from the first shard's manifest, which has `key`
    /// and `content`.
    ///
    /// # Errors
    /// As [`Self::runs`].
    fn for_new_shard(
        &self,
        key: &str,
        content: Bytes,
        shard: ShardId,
        epoch: ShardEpoch,
        nonce: Nonce,
    ) -> Result<ManifestCopy>;
}

/// The objects to store for an added shard.
#[derive(Debug)]
pub struct ManifestCopy {
    /// The key of its manifest.
    pub key: String,
    /// The encoded manifest.
    pub content: Bytes,
    /// The key of each run to copy, and the key of its copy.
    pub runs: BTreeMap<String, String>,
}

/// Rows of one table in an object.
#[derive(Debug)]
pub struct StoredRun {
    /// The object's key.
    pub key: String,
    /// The table.
    pub table: Name,
    /// The number of rows.
    pub rows: u64,
    /// The first log entry that wrote one of the rows.
    pub first: LogIndex,
    /// The last log entry that wrote one of the rows.
    pub last: LogIndex,
}

/// The state of verification and repair on this coordinator.
#[derive(Default)]
pub(crate) struct Integrity {
    pub(crate) manifests: OnceLock<&'static dyn ShardManifests>,
    pub(crate) checkpoints: OnceLock<Checkpoints>,
    /// The objects known to be corrupt or missing, by key.
    pub(crate) damaged: Mutex<BTreeMap<String, Damage>>,
    /// The index through which the shards should flush and the identity map should be checkpointed.
    /// A repair or the addition of shards sets it.
    pub(crate) flush_through: Mutex<LogIndex>,
    /// The object key, and the bytes received so far, of the replacement that is being uploaded.
    pub(super) upload: Mutex<(String, Vec<u8>)>,
}

impl Integrity {
    /// The instance of this coordinator.
    pub(crate) fn shared(context: &Context) -> Arc<Self> {
        context.state()
    }

    pub(super) fn shard_manifests(&self) -> Result<&'static dyn ShardManifests> {
        let missing = || {
            Error::new(
                ErrorKind::Internal,
                "this server cannot read shard manifests",
            )
        };
        self.manifests.get().copied().ok_or_else(missing)
    }

    fn record(&self, found: &[Damage]) {
        let found = found.iter().map(|one| (one.key.clone(), one.clone()));
        self.damaged.lock().extend(found);
    }
}

/// Gives `tagma-integrity` access to the cluster's catalog and stored objects.
pub(super) struct Objects<'a>(pub(super) &'a Context);

impl tagma_integrity::Host for Objects<'_> {
    fn catalog(&self) -> Arc<Catalog> {
        self.0.catalog()
    }

    fn store(&self) -> &Store {
        &self.0.store
    }

    fn logged_erasures(&self) -> Result<Vec<String>> {
        super::erasure_log::written_keys(self.0)
    }

    fn children(&self, parent: &NamedObject, content: Bytes) -> Result<Children> {
        let key = &parent.object.key;
        let keys = match &parent.names {
            Names::Nothing => BTreeSet::new(),
            Names::MapFiles(published) => map_files(published, content)?,
            Names::Packs => packs(content, key)?,
            Names::Runs(shard) => {
                let manifests = Integrity::shared(self.0).shard_manifests()?;
                let runs = manifests.runs(*shard, key, content)?;
                return Ok(describe_runs(&self.0.catalog(), *shard, runs));
            }
        };
        Ok(keys.into_iter().map(|key| (key, None)).collect())
    }
}

fn describe_runs(catalog: &Catalog, shard: ShardId, runs: Vec<StoredRun>) -> Children {
    let mut objects: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for run in runs {
        let loads = catalog.producers.iter().filter(|(_, producer)| {
            let is_of_table = producer
                .load
                .as_ref()
                .is_some_and(|load| load.table == run.table);
            is_of_table && producer.first_index <= run.last && run.first <= producer.last_index
        });
        let loads = Vec::from_iter(loads.map(|(id, _)| id.0.to_string()));
        let mut text = format!(
            "{} rows of table `{}` in shard {shard}, from log entries {} to {}",
            run.rows, run.table, run.first, run.last
        );
        if !loads.is_empty() {
            text = format!("{text} (loads {})", loads.join(", "));
        }
        objects.entry(run.key).or_default().push(text);
    }
    let objects = objects.into_iter();
    objects
        .map(|(key, runs)| (key, Some(runs.join("; "))))
        .collect()
}

/// Checks the objects after the cursor `after` for about `time`.
pub(crate) async fn verify(context: &Context, after: &str, time: Duration) -> Result<Page> {
    context.leads().await;
    let mut page = tagma_integrity::verify_page(&Objects(context), after, time).await?;
    if page.next.is_empty() {
        for key in [ARCHIVE, MARKER] {
            page.damaged
                .extend(examine_unreferenced(context, key).await?);
        }
    }
    Integrity::shared(context).record(&page.damaged);
    Ok(page)
}

/// Checks one object, and updates the list of corrupt and missing objects.
pub(crate) async fn examine(context: &Context, key: &str) -> Result<Option<Damage>> {
    let found = match key {
        ARCHIVE | MARKER => examine_unreferenced(context, key).await?,
        _ => tagma_integrity::examine(&Objects(context), key).await?,
    };
    let state = Integrity::shared(context);
    match &found {
        Some(_) => state.record(found.as_slice()),
        None => drop(state.damaged.lock().remove(key)),
    }
    Ok(found)
}

async fn check_markers(context: &Context) -> Result<()> {
    let fences = tagma_archive::damaged_fences(&context.store, &context.catalog()).await?;
    let problem = if !fences.is_empty() {
        format!("corrupt or missing: fenced/{}", fences.join(", fenced/"))
    } else if founded(&context.store).await?.is_none() {
        "this cluster's `cluster/founded` marker is missing".to_owned()
    } else {
        return Ok(());
    };
    Err(Error::new(ErrorKind::Corrupt, problem))
}

async fn examine_unreferenced(context: &Context, key: &str) -> Result<Option<Damage>> {
    let (checked, kind, content) = if key == ARCHIVE {
        let content = "the copy of the log that `tagma cluster recover` reads";
        (archive::check(context).await, Kind::Archive, content)
    } else {
        let content = "the cluster's name, which a starting node reads";
        (check_markers(context).await, Kind::Marker, content)
    };
    let error = match checked {
        Err(error) if error.kind() == ErrorKind::Corrupt => error,
        other => return other.map(|()| None),
    };
    let key = key.to_owned();
    Ok(Some(Damage {
        key: key.clone(),
        kind,
        problem: error.to_string(),
        content: content.to_owned(),
        root: NamedObject {
            object: ObjectRef { key, bytes: 0 },
            names: Names::Nothing,
        },
    }))
}

/// Looks for corrupt or missing objects that keep a shard or the identity map from opening.
pub(crate) async fn check_unopened(context: &Context) -> Result<()> {
    let catalog = context.catalog();
    for root in catalog.named_objects() {
        let is_open = match &root.names {
            Names::Runs(shard) => catalog.shards.get(shard).is_none_or(|assignment| {
                let mut holders = assignment.holders();
                holders.all(|holder| context.served.progress(*shard, holder).is_some())
            }),
            Names::MapFiles(published) => context.directory.base_index() >= published.index,
            Names::Packs | Names::Nothing => true,
        };
        if !is_open {
            let found = tagma_integrity::check_references(&Objects(context), root).await?;
            Integrity::shared(context).record(&found);
        }
    }
    Ok(())
}
