//! Rewrites the stored values of published versions without some people.
//!
//! A job without tags owns the new objects: it keeps them from garbage collection, and the next
//! leader closes it if this one stops. One entry then swaps the manifest and closes the job.

use std::collections::BTreeMap;

use bytes::Bytes;
use tagma_core::{
    AsOf, ErrorKind, LogIndex, OneId, ShardId,
    catalog::{
        Catalog, Command, JobEnd, JobId, ObjectRef, ObjectReplacement, Published, PublishedTag,
        codec, rewritten_manifest_key,
    },
    id::PeopleList,
    job::{SectionRewrite, ShardJobResult, TagJobSpec, TagManifest, TagManifestEntry, TagStats},
    schema::OnMissing,
};
use tagma_store::{Nonce, ObjectKind, crash_point, encode_single};

use super::{active_runs::ActiveRuns, manifests::ManifestReader, recount::Recount};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    proposal::{propose, propose_accepted},
    query::RunTagsCall,
    service::Context,
};

/// One tag of the manifest that is rewritten.
struct RewrittenTag<'a> {
    version: &'a Published,
    entry: TagManifestEntry,
    /// The people whose values are dropped besides the erased ones, by shard.
    without: BTreeMap<ShardId, PeopleList>,
}

/// Rewrites `versions`, which are of different tags and share one manifest, without the erased
/// people and `others`. Returns the bytes that it has written.
///
/// # Errors
/// Those of the workers, of the store and of proposing. Nothing has changed then.
#[tagma_macros::boxed]
pub(super) async fn rewrite_versions(
    context: &Context,
    versions: &[Published],
    others: &PeopleList,
) -> Result<u64> {
    let opening = ActiveRuns::shared(context).opening();
    let (tags, as_of) = (Vec::new(), now_micros());
    let opened = propose_accepted(&context.raft, Command::OpenJob { tags, as_of }, None).await?;
    let job = JobId(opened.index.0);
    let _running = opening.opened(job);
    let rewritten = rewrite(context, job, versions, others).await;
    if rewritten.is_err() {
        let close = Command::FailJob {
            job,
            reason: String::new(),
            end: JobEnd::Lost,
        };
        // If this fails too, the job is closed as an orphan.
        let _ = propose(&context.raft, close, None, None).await;
    }
    rewritten
}

async fn rewrite(
    context: &Context,
    job: JobId,
    versions: &[Published],
    others: &PeopleList,
) -> Result<u64> {
    let index = LogIndex(job.0);
    context.directory.reached_soon(index).await?;
    let (mut manifests, mut tags) = (ManifestReader::new(&context.store), Vec::new());
    for version in versions {
        let holders = former_holders(context, version);
        tags.push(RewrittenTag {
            version,
            entry: manifests.entry(version).await?.clone(),
            without: by_shard(others.iter().chain(holders.iter())),
        });
    }
    let (cluster, as_of) = (context.cluster()?, AsOf(now_micros()));
    let call = |shard, epoch| RunTagsCall {
        cluster_id: cluster.cluster_id.clone(),
        job: job.0,
        index,
        as_of,
        shard: (shard, epoch),
        spec: codec::encode(&shard_spec(&tags, shard, &cluster.zone)).into(),
        tag_manifests: Vec::new(),
        feature_level: context.catalog().level,
    };
    // Shards that were added after the run have no values.
    let sections = tags.iter().flat_map(|tag| &tag.entry.shards);
    let last = sections.map(|at| at.shard.get()).max().unwrap_or(0);
    let shards = ShardId::all(last).collect();
    let results = context.router.run_tags(shards, &call, &|| {}).await?;
    let mut manifest = new_manifest(&tags, results)?;
    let mut new = put_manifest(context, job, &manifest).await?;
    let recount = Recount::new(context, index, &new.key);
    let mut has_deciles = false;
    for (entry, tag) in manifest.tags.iter_mut().zip(&tags) {
        if !tag.entry.stats.deciles.is_empty() {
            entry.stats.deciles = recount.stats(entry, PeopleList::default()).await?.deciles;
            has_deciles = true;
        }
    }
    if has_deciles {
        new = put_manifest(context, job, &manifest).await?;
    }
    let sections = manifest.tags.iter().flat_map(|entry| &entry.shards);
    let sections = sections.flat_map(|at| [Some(at.section), at.moments]);
    let bytes = new.bytes + sections.flatten().map(|at| at.length).sum::<u64>();
    let tags = manifest.tags.into_iter().map(|entry| PublishedTag {
        name: entry.name,
        rows: entry.stats.rows,
    });
    let old = versions.first().map(|first| first.manifest.key.clone());
    let replacement = ObjectReplacement::TagManifest {
        job,
        old: old.unwrap_or_default(),
        new,
        tags: tags.collect(),
    };
    let command = Command::ReplaceObjects(Box::new(replacement));
    crash_point("rewrite.before_propose");
    propose_accepted(&context.raft, command, None).await?;
    crash_point("rewrite.after_propose");
    Ok(bytes)
}

/// The people whose values in a version were computed from the rows of a person who was later
/// split from them and erased. Empty once the version is rewritten.
pub(super) fn former_holders(context: &Context, version: &Published) -> PeopleList {
    let map = context.directory.snapshot();
    let since = oldest_value(&context.catalog(), version);
    let holders = map.forest().erased().former_holders();
    let holders =
        holders.filter(|holder| since < holder.until && version.stored_by().0 < holder.erased_at.0);
    PeopleList::new(holders.map(|holder| holder.person))
}

/// An index no later than the runs that computed a version's values. With `keep_last`, they can
/// come from the tag's first run.
fn oldest_value(catalog: &Catalog, version: &Published) -> LogIndex {
    if version.definition.on_missing != OnMissing::KeepLast {
        return LogIndex(version.computed_by().0);
    }
    let tag = catalog.tags.get(&version.definition.name);
    let first = tag.and_then(|tag| tag.versions_at(version.index).next());
    let first = first.filter(|first| first.version.0 == 1);
    LogIndex(first.map_or(0, |first| first.computed_by().0))
}

fn by_shard(people: impl Iterator<Item = OneId>) -> BTreeMap<ShardId, PeopleList> {
    let mut shards: BTreeMap<ShardId, Vec<OneId>> = BTreeMap::new();
    for person in people {
        shards.entry(person.shard()).or_default().push(person);
    }
    let shards = shards.into_iter();
    shards
        .map(|(shard, people)| (shard, PeopleList::new(people)))
        .collect()
}

/// The job of one shard: the tags that have a section there.
fn shard_spec(tags: &[RewrittenTag<'_>], shard: ShardId, zone: &str) -> TagJobSpec {
    let rewrites = tags.iter().filter_map(|tag| {
        let source = tag.entry.shards.iter().find(|at| at.shard == shard)?;
        let rewrite = SectionRewrite {
            tag: tag.entry.name.clone(),
            source: source.clone(),
            without: tag.without.get(&shard).cloned().unwrap_or_default(),
        };
        Some((tag.version.definition.clone(), rewrite))
    });
    let (tags, rewrites) = rewrites.unzip();
    TagJobSpec {
        tags,
        zone: zone.to_owned(),
        rewrites,
        ..TagJobSpec::default()
    }
}

/// The entries with their new sections and statistics, but without deciles.
fn new_manifest(
    tags: &[RewrittenTag<'_>],
    results: Vec<(ShardId, String, Bytes)>,
) -> Result<TagManifest> {
    let mut sections = BTreeMap::<_, (Vec<_>, Vec<TagStats>)>::new();
    for (shard, pack, result) in results {
        let result: ShardJobResult = codec::decode(&result, "tag run result")
            .map_err(|error| Error::wrap(error.kind(), &error))?;
        for tag in result.tags {
            let (places, stats) = sections.entry(tag.name.clone()).or_default();
            places.push(tag.placed(shard, &pack));
            stats.push(tag.stats);
        }
    }
    let mut entries = Vec::with_capacity(tags.len());
    for RewrittenTag { entry: old, .. } in tags {
        let (shards, stats) = sections.remove(&old.name).unwrap_or_default();
        if shards.len() != old.shards.len() {
            let message = format!("a shard did not rewrite the values of tag `{}`", old.name);
            return Err(Error::new(ErrorKind::Internal, message));
        }
        let stats = TagStats {
            rules: old.stats.rules,
            unfit: old.stats.unfit,
            ..TagStats::of_shards(&stats)
        };
        let removed = old.stats.rows.saturating_sub(stats.rows);
        entries.push(TagManifestEntry {
            population: old.population.saturating_sub(removed),
            stats,
            shards,
            ..old.clone()
        });
    }
    Ok(TagManifest { tags: entries })
}

async fn put_manifest(context: &Context, job: JobId, manifest: &TagManifest) -> Result<ObjectRef> {
    let nonce = Nonce::random();
    let key = rewritten_manifest_key(job, &nonce.to_string());
    let object = encode_single(ObjectKind::TagManifest, nonce, &codec::encode(manifest));
    let bytes = object.len() as u64;
    context.store.create(&key, object, nonce).await?;
    Ok(ObjectRef { key, bytes })
}
