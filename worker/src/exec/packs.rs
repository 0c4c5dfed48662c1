//! Writes the sections of a job and shard into pack objects, as they are computed.
//!
//! Owns the keys and the layout of packs. A section's ID is its tag's position in the job. The
//! sections with the row times (`moments`) of live tags of first or last values follow after the
//! last position.

use std::collections::BTreeMap;

use tagma_core::catalog::SectionRef;
use tagma_core::job::{ShardJobResult, TagSectionResult, TagStats};
use tagma_store::{self as store, Nonce, ObjectBuilder, ObjectKind, Store, crash_point};

use super::error::Result;
use super::run_tags::{Computed, Error, JobOf, Pack};
use super::snapshot::Snapshot;

/// Collects sections, and stores a pack whenever it is full.
pub(super) struct PackWriter<'a> {
    store: &'a Store,
    snapshot: &'a Snapshot,
    job: &'a JobOf,
    pack_bytes: usize,
    tag_bytes_max: usize,
    open: Option<OpenPack>,
    /// The location and statistics of each added tag, by its position in the job.
    results: BTreeMap<usize, TagSectionResult>,
    /// The key of the first stored pack; empty: there is none yet.
    first_key: String,
    stored_bytes: u64,
}

/// A pack that is not stored yet.
struct OpenPack {
    key: String,
    nonce: Nonce,
    object: ObjectBuilder,
    section_bytes: usize,
}

impl<'a> PackWriter<'a> {
    /// A pack has at most `pack_bytes` of sections, or a single tag of at most `tag_bytes_max`.
    pub(super) fn new(
        store: &'a Store,
        snapshot: &'a Snapshot,
        job: &'a JobOf,
        pack_bytes: usize,
        tag_bytes_max: usize,
    ) -> Self {
        Self {
            store,
            snapshot,
            job,
            pack_bytes,
            tag_bytes_max,
            open: None,
            results: BTreeMap::new(),
            first_key: String::new(),
            stored_bytes: 0,
        }
    }

    /// Adds the tag at `position` of the job.
    ///
    /// # Errors
    /// `Full` if the tag is too large; otherwise errors from the object store.
    pub(super) async fn add(&mut self, position: usize, computed: Computed) -> Result<()> {
        let (name, bytes) = (self.job.spec.tags[position].name.clone(), size(&computed));
        if bytes > self.tag_bytes_max {
            return Err(Error::Full { tag: name }.into());
        }
        let used = self.open.as_ref().map_or(0, |pack| pack.section_bytes);
        if used + bytes > self.pack_bytes {
            self.flush().await?;
        }
        let mut pack = self.open.take().unwrap_or_else(|| self.new_pack());
        let section = reference(
            pack.object
                .section(position as u64, &computed.section.bytes),
        );
        let id = (self.job.spec.tags.len() + position) as u64;
        let moments = computed.moments.as_ref();
        let moments = moments.map(|moments| reference(pack.object.section(id, &moments.bytes)));
        let stats = computed.section.stats;
        let result = TagSectionResult {
            name,
            pack: pack.key.clone(),
            section,
            live: computed.live,
            moments,
            stats: TagStats {
                rows: stats.rows,
                min: stats.min,
                max: stats.max,
                top: stats.top,
                deciles: computed.deciles,
                rules: computed.rules,
                unfit: (stats.unfit > 0).then_some(stats.unfit),
            },
        };
        self.results.insert(position, result);
        pack.section_bytes += bytes;
        self.open = Some(pack);
        Ok(())
    }

    /// The locations in the store of the added tags at `positions`. It first stores the open pack,
    /// so that they can be read.
    ///
    /// # Errors
    /// If the object store fails.
    pub(super) async fn locate(&mut self, positions: &[usize]) -> Result<Vec<TagSectionResult>> {
        if !positions.is_empty() {
            self.flush().await?;
        }
        let results = positions.iter().filter_map(|at| self.results.get(at));
        Ok(results.cloned().collect())
    }

    /// Stores the last pack, after every tag of the job was added.
    ///
    /// # Errors
    /// If the object store fails.
    pub(super) async fn finish(mut self) -> Result<Pack> {
        self.flush().await?;
        crash_point("publish.after_pack");
        Ok(Pack {
            key: self.first_key,
            bytes: self.stored_bytes,
            result: ShardJobResult {
                population: self.snapshot.population()?,
                tags: self.results.into_values().collect(),
            },
        })
    }

    fn new_pack(&self) -> OpenPack {
        let nonce = Nonce::random();
        let (shard, epoch, number) = (self.snapshot.shard.get(), self.job.epoch, self.job.job.0);
        OpenPack {
            key: format!("tag/{number:020}/{shard:05}-{epoch}-{nonce}"),
            nonce,
            object: ObjectBuilder::new(ObjectKind::Pack, nonce),
            section_bytes: 0,
        }
    }

    async fn flush(&mut self) -> Result<()> {
        let Some(pack) = self.open.take() else {
            return Ok(());
        };
        if self.first_key.is_empty() {
            crash_point("publish.before_pack");
            self.first_key.clone_from(&pack.key);
        }
        let object = pack.object.finish();
        self.stored_bytes += object.len() as u64;
        let created = self.store.create(&pack.key, object, pack.nonce).await;
        created.map_err(Error::Store)?;
        Ok(())
    }
}

fn size(computed: &Computed) -> usize {
    let moments = computed.moments.as_ref();
    computed.section.bytes.len() + moments.map_or(0, |moments| moments.bytes.len())
}

fn reference(place: store::SectionRef) -> SectionRef {
    SectionRef {
        offset: place.offset,
        length: place.length,
        crc32c: place.crc,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::sync::Arc;

    use tagma_core::catalog::JobId;
    use tagma_core::job::TagJobSpec;
    use tagma_core::schema::{TagDefinition, TagKind};
    use tagma_core::{AsOf, ErrorKind, LogIndex, ShardEpoch, Value};
    use tagma_engine::section::SectionBuilder;

    use super::*;
    use crate::shard::ShardState;
    use crate::testing::{name, shard_id};

    const TAGS: usize = 5;

    fn job() -> JobOf {
        let tags = (0..TAGS).map(|tag| name(&format!("t{tag}")));
        let tags = tags.map(|tag| TagDefinition::new(tag, TagKind::Int, ""));
        JobOf {
            job: JobId(7),
            epoch: ShardEpoch(1),
            as_of: AsOf(0),
            spec: TagJobSpec {
                tags: tags.collect(),
                zone: "UTC".to_owned(),
                ..TagJobSpec::default()
            },
            manifests: Vec::new(),
            format: tagma_engine::section::SectionFormat::Compact,
            local_shards: 1,
        }
    }

    /// A section that has the same size for every tag, but different values.
    fn computed(tag: usize) -> Computed {
        let mut section = SectionBuilder::new(TagKind::Int, 1_000);
        for ordinal in 0..1_000_u32 {
            let value = Value::Int(i128::from(ordinal) + tag as i128);
            section.push(ordinal, value).expect("it fits");
        }
        Computed::from(section.finish())
    }

    #[tokio::test]
    async fn full_packs_are_stored_as_tags_arrive_in_any_order() {
        let directory = tempfile::tempdir().expect("a directory");
        let store = Store::open_local(directory.path()).expect("a store");
        let snapshot = Snapshot {
            shard: shard_id(1),
            state: Arc::new(ShardState::default()),
            index: LogIndex(0),
        };
        let (job, all) = (job(), (0..TAGS).map(computed).collect::<Vec<_>>());
        let most = 2 * size(&all[0]);
        let mut writer = PackWriter::new(&store, &snapshot, &job, most, most);
        for tag in (0..TAGS).rev() {
            writer.add(tag, computed(tag)).await.expect("it fits");
        }
        let early = store
            .list("tag/00000000000000000007")
            .await
            .expect("a listing");
        assert_eq!(early.len(), TAGS / 2);
        let stored = writer.finish().await.expect("it is stored");
        let packs = stored.result.tags.iter().map(|tag| tag.pack.as_str());
        assert_eq!(packs.collect::<BTreeSet<_>>().len(), TAGS.div_ceil(2));
        assert_eq!(stored.result.tags[TAGS - 1].pack, stored.key);
        for (tag, computed) in stored.result.tags.iter().zip(&all) {
            let place = store::SectionRef {
                offset: tag.section.offset,
                length: tag.section.length,
                crc: tag.section.crc32c,
            };
            let found = store.read_section(&tag.pack, &place).await;
            assert_eq!(found.expect("it is there"), computed.section.bytes);
        }
        let mut writer = PackWriter::new(&store, &snapshot, &job, most / 4, most / 4);
        let refused = writer.add(0, computed(0)).await.expect_err("no tag fits");
        assert_eq!(refused.kind(), ErrorKind::Exhausted);
    }
}
