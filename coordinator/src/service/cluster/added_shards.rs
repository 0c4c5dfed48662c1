//! Adds shards: stores their first manifests while writes continue, then commits one entry.
//!
//! A failed attempt leaves objects that no manifest names. The shard's first owner deletes them.

use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::{
    ShardEpoch, ShardId,
    catalog::{Command, ManifestRef, NewShard, ObjectRef, ScalingChange},
};
use tagma_store::{Nonce, verify_object};
use tracing::info;

use super::{
    integrity::Integrity,
    jobs::{JobState, JobStatuses},
    status::ClusterService,
};
use crate::{error::Result, service::Context};

/// The number of shards that are prepared concurrently. Each holds one run in memory.
const CONCURRENT_SHARDS: usize = 4;

/// The name of the leader job that calls [`grow`].
pub(crate) const JOB: &str = "added_shards";

/// Describes the progress of adding shards. It omits the job's error, because reading that needs
/// further permissions.
pub(super) fn progress(context: &Context, current: u16) -> String {
    let state = JobStatuses::read(context).get(JOB).map(|job| job.state);
    if state != Some(JobState::Failing) {
        return "adding shards".to_owned();
    }
    format!(
        "adding shards has failed and is being retried; meanwhile the journal grows and purges \
         wait. See the error with `tagma cluster status`, or cancel with \
         `tagma cluster scale --shards {current}`"
    )
}

/// Declares the desired number of shards, unless it is already declared.
///
/// # Errors
/// Invalid for a number that is out of range; any error of the Raft proposal.
pub(crate) async fn declare(context: &Context, count: u32) -> Result<()> {
    let catalog = context.catalog();
    let count = catalog.check_shard_count(count)?;
    if count != catalog.shard_count() + catalog.pending_shards() {
        let command = Command::Scale(ScalingChange::DeclareShards(count));
        ClusterService::new(context.clone()).take(command).await?;
    }
    Ok(())
}

/// Adds shards until there are at least `count`. Leader only.
///
/// # Errors
/// Those of [`declare`], of the store and of the sequencer. It can be repeated after any of them.
#[tagma_macros::boxed]
pub(crate) async fn grow(context: &Context, count: u16) -> Result<()> {
    if count <= context.catalog().shard_count() {
        return Ok(());
    }
    if count > context.catalog().declared_shards {
        declare(context, count.into()).await?;
    }
    let catalog = context.catalog();
    let first = catalog.shards.get(&ShardId::FIRST);
    let source = first.and_then(|first| first.manifest.as_ref());
    let mut preparations = Vec::new();
    for shard in ShardId::all(count).skip(catalog.shards.len()) {
        preparations.push(prepare(context, shard, source));
    }
    let prepared = stream::iter(preparations).buffered(CONCURRENT_SHARDS);
    let shards: Vec<NewShard> = prepared.try_collect().await?;
    let index = context.sequencer.add_shards(shards).await?;
    // The new shards have no people, so without this request they would not flush, and would
    // prevent truncation of the journal that they inherit.
    *Integrity::shared(context).flush_through.lock() = index;
    info!(shards = count, log_index = index.0, "shards added");
    Ok(())
}

/// Stores a new shard's first manifest, with copies of the runs that are common to all shards.
/// `source` is a manifest of the first shard.
async fn prepare(
    context: &Context,
    shard: ShardId,
    source: Option<&ManifestRef>,
) -> Result<NewShard> {
    let store = &context.store;
    // A cluster that this one has replaced may have left objects under the shard's prefix.
    let epochs = store.list_children(&shard.object_prefix()).await?;
    let epoch = epochs
        .iter()
        .filter_map(|name| name.parse::<u64>().ok())
        .max();
    let mut new = NewShard {
        shard,
        epoch: ShardEpoch(epoch.unwrap_or(0)),
        manifest: None,
    };
    let Some(source) = source else {
        return Ok(new);
    };
    let content = store.read(&source.object.key).await?;
    let manifests = Integrity::shared(context).shard_manifests()?;
    let nonce = Nonce::random();
    let copy = manifests.for_new_shard(&source.object.key, content, shard, new.epoch, nonce)?;
    for (from, to) in copy.runs {
        let run = store.read(&from).await?;
        let nonce = verify_object(&run, &from)?.nonce;
        store.create(&to, run, nonce).await?;
    }
    let object = ObjectRef {
        key: copy.key,
        bytes: copy.content.len() as u64,
    };
    store.create(&object.key, copy.content, nonce).await?;
    new.manifest = Some(ManifestRef {
        object,
        flushed: source.flushed,
    });
    Ok(new)
}
