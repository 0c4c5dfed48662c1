//! The values of a live tag at an index.
//!
//! Owns which state is gone on from, and that whoever asks for the same one waits for one
//! computation.

use std::sync::Arc;

use tagma_core::live::LiveBase;
use tagma_core::schema::TagKind;
use tagma_core::segment::TagSlot;
use tagma_engine::section::{SectionBuilder, TagSection};

use super::changes::Changes;
use super::follow::Follower;
use crate::exec::snapshot::Snapshot;
use crate::exec::{BrokenOff, Error, Result, run_tags};
use crate::shard::Shard;
use crate::tags::{Followed, LiveKey, LiveState, Tags};

/// The values of a live tag at the snapshot's index, from the version that `manifest` names.
///
/// # Errors
/// See [`Error`].
pub(in crate::exec) async fn live_section(
    snapshot: &Snapshot,
    tags: &Tags,
    (slot, manifest): (&TagSlot, &str),
    base: LiveBase,
) -> Result<Arc<TagSection>> {
    let key = LiveKey {
        manifest: manifest.to_owned(),
        tag: slot.name.clone(),
        shard: snapshot.shard,
    };
    let followed = tags.live().asked(key, slot.kind, base);
    state_at(snapshot, tags, &followed).await
}

/// Brings the live tags of a shard that were asked for lately to its newest index: after a flush,
/// so that the rows since the last state are never more than memory and small runs hold.
pub async fn keep_up_live(tags: &Tags, shard: &Shard) {
    let state = shard.state();
    let snapshot = Snapshot {
        shard: shard.id(),
        index: state.applied,
        state,
    };
    for followed in tags.live().of_shard(shard.id()) {
        if let Err(error) = state_at(&snapshot, tags, &followed).await {
            // Whoever asks next is told.
            let (tag, shard) = (&followed.key.tag, shard.id());
            tracing::debug!(%shard, %tag, %error, "failed to update a live tag");
        }
    }
}

async fn state_at(
    snapshot: &Snapshot,
    tags: &Tags,
    followed: &Arc<Followed>,
) -> Result<Arc<TagSection>> {
    if let Some(known) = unchanged(snapshot, followed)? {
        return Ok(known);
    }
    let turn = Arc::clone(&followed.turn).lock_owned().await;
    if let Some(known) = unchanged(snapshot, followed)? {
        return Ok(known);
    }
    let start = match followed.up_to(snapshot.index) {
        Some(start) => start,
        None => published(tags, followed).await?,
    };
    let follower = Follower {
        threads: Arc::clone(&tags.live().threads),
        snapshot: snapshot.clone(),
        followed: Arc::clone(followed),
    };
    // Whoever asked may go away; the next one finds what was computed.
    let computing = tokio::spawn(async move {
        let next = follower.follow(&start).await?;
        follower.followed.keep(next.clone());
        drop(turn);
        Ok::<_, Error>(next.values)
    });
    let values = computing.await.map_err(|_| BrokenOff)??;
    tags.live().weigh(followed);
    Ok(values)
}

/// The values of the newest state that is held, if nothing has changed them up to the index.
fn unchanged(snapshot: &Snapshot, followed: &Followed) -> Result<Option<Arc<TagSection>>> {
    let Some(known) = followed.up_to(snapshot.index) else {
        return Ok(None);
    };
    let is_same = known.index == snapshot.index
        || Changes::since(snapshot, &followed.base, known.index)?.is_empty();
    Ok(is_same.then_some(known.values))
}

/// The version as it was published.
async fn published(tags: &Tags, followed: &Followed) -> Result<LiveState> {
    let LiveKey {
        manifest,
        tag,
        shard,
    } = &followed.key;
    let values = tags.section(manifest, tag, *shard).await?;
    let moments = match followed.base.joining.is_by_moment() {
        true => {
            let moments = tags.moments(manifest, tag, *shard).await?;
            Some(moments.map_or_else(|| nobodys(followed, TagKind::Timestamp), Ok)?)
        }
        false => None,
    };
    Ok(LiveState {
        index: followed.base.index,
        values: values.map_or_else(|| nobodys(followed, followed.kind), Ok)?,
        moments,
    })
}

/// The section of a shard in which nobody lived.
fn nobodys(followed: &Followed, kind: TagKind) -> Result<Arc<TagSection>, run_tags::Error> {
    let tag = &followed.key.tag;
    let section = SectionBuilder::new(kind, 0).finish();
    let parsed = TagSection::parse(section.bytes, tag.as_str());
    parsed
        .map(Arc::new)
        .map_err(|source| run_tags::Error::Values {
            tag: tag.clone(),
            source,
        })
}
