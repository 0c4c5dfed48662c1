//! Writes stored sections into new packs, without the values of erased people.
//!
//! One section is in memory at a time. It bypasses the section cache, which serves queries.

use std::sync::Arc;

use tagma_core::OneId;
use tagma_core::catalog::SectionRef;
use tagma_core::job::SectionRewrite;
use tagma_core::limits::PACK_BYTES_MAX;
use tagma_engine::section::EncodedSection;
use tagma_sql::SqlThreads;
use tagma_store::Store;

use super::error::Error;
use super::inputs::parse;
use super::job::{Computed, JobOf, Pack};
use super::run::PACK_BYTES;
use crate::exec::error::{self, Result};
use crate::exec::packs::PackWriter;
use crate::exec::snapshot::Snapshot;

/// Copies the stored section of each of the job's tags without the erased people and those that its
/// `SectionRewrite` lists.
///
/// # Errors
/// Errors from the object store; Corrupt for a section that cannot be read.
pub(super) async fn rewrite_sections(
    threads: &SqlThreads,
    store: &Store,
    snapshot: &Snapshot,
    job: &JobOf,
) -> Result<Pack> {
    if job.spec.rewrites.len() != job.spec.tags.len() {
        return Err(error::Error::Request("each tag must have one rewrite"));
    }
    let erased = snapshot.state.erased.people().iter();
    let erased: Vec<OneId> = erased.filter_map(OneId::from_i64).collect();
    let mut packs = PackWriter::new(store, snapshot, job, PACK_BYTES, PACK_BYTES_MAX);
    for (position, rewrite) in job.spec.rewrites.iter().enumerate() {
        let people = erased.iter().copied().chain(rewrite.without.iter());
        let people = people.filter(|person| person.shard() == snapshot.shard);
        let mut removed: Vec<u32> = people.map(OneId::ordinal).collect();
        removed.sort_unstable();
        let removed: Arc<[u32]> = removed.into();
        let copy = |at| copy_without(threads, store, rewrite, at, Arc::clone(&removed));
        let mut computed = Computed::from(copy(rewrite.source.section).await?);
        if let Some(moments) = rewrite.source.moments {
            computed.moments = Some(copy(moments).await?);
        }
        packs.add(position, computed).await?;
    }
    packs.finish().await
}

async fn copy_without(
    threads: &SqlThreads,
    store: &Store,
    rewrite: &SectionRewrite,
    at: SectionRef,
    removed: Arc<[u32]>,
) -> Result<EncodedSection> {
    let place = tagma_store::SectionRef {
        offset: at.offset,
        length: at.length,
        crc: at.crc32c,
    };
    let bytes = store.read_section(&rewrite.source.pack, &place).await;
    let section = parse(&rewrite.tag, bytes.map_err(Error::Store)?)?;
    let copy = threads
        .run(async move { section.without(&removed) })
        .await?;
    let tag = rewrite.tag.clone();
    Ok(copy.map_err(|source| Error::Values { tag, source })?)
}
