//! A tag run of one shard, and its results.

use tagma_core::catalog::JobId;
use tagma_core::job::{RuleStats, ShardJobResult, TagJobSpec};
use tagma_core::live::LiveBase;
use tagma_core::time::Zone;
use tagma_core::{AsOf, ShardEpoch, Value};
use tagma_engine::section::{EncodedSection, SectionFormat};
use tagma_sql::TableAt;
use tagma_sql::tag_run::SectionTarget;

use super::error::Error;
use crate::exec::snapshot::Snapshot;

/// One shard's part of a tag run.
#[derive(Debug, Clone)]
pub struct JobOf {
    /// The job's ID.
    pub job: JobId,
    /// Epoch of the shard.
    pub epoch: ShardEpoch,
    /// The value of `now()`.
    pub as_of: AsOf,
    /// What to compute.
    pub spec: TagJobSpec,
    /// The manifest key of each published tag in the spec; empty if it was never published.
    pub manifests: Vec<String>,
    /// The format in which sections are written.
    pub format: SectionFormat,
    /// Into how many shares the worker's SQL threads and memory are divided, of which this shard
    /// gets one. It is usually the number of shards that run the job in parallel.
    pub local_shards: usize,
}

impl JobOf {
    /// The `now()` of the tag at `position`.
    pub(super) fn as_of_tag(&self, position: usize) -> AsOf {
        let own = self.spec.live_as_of.get(&self.spec.tags[position].name);
        own.copied().unwrap_or(self.as_of)
    }

    /// The size and format of the sections that the job writes for `snapshot`.
    pub(in crate::exec) fn target(&self, snapshot: &Snapshot) -> SectionTarget {
        SectionTarget {
            population: snapshot.state.ordinals,
            format: self.format,
        }
    }
}

/// The result of a tag run over one shard, which is stored in one or more packs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pack {
    /// The key of the first pack.
    pub key: String,
    /// The total size of the packs.
    pub bytes: u64,
    /// The sections in the packs, with their statistics.
    pub result: ShardJobResult,
}

/// The values of one tag.
#[derive(Debug)]
pub(in crate::exec) struct Computed {
    pub(in crate::exec) section: EncodedSection,
    pub(in crate::exec) rules: Option<RuleStats>,
    /// For a live tag below the feature level of `LiveRecipe`s: how it is updated incrementally.
    pub(in crate::exec) live: Option<LiveBase>,
    /// For a live tag of first or last values: the times of the rows that gave those values.
    pub(in crate::exec) moments: Option<EncodedSection>,
    /// The deciles of the tag's values in this shard; empty until the values are final.
    pub(in crate::exec) deciles: Vec<Value>,
}

impl From<EncodedSection> for Computed {
    fn from(section: EncodedSection) -> Self {
        Self {
            section,
            rules: None,
            live: None,
            moments: None,
            deciles: Vec::new(),
        }
    }
}

/// The tables of a job, as the snapshot has them.
pub(crate) fn tables(
    snapshot: &Snapshot,
    spec: &TagJobSpec,
    default: Zone,
) -> Result<Vec<TableAt>, Error> {
    let tables = spec.tables.iter();
    let tables = tables.map(|schema| snapshot.kept_table(schema.clone(), default));
    Ok(tables.collect::<Result<_, _>>()?)
}
