//! Global tags: the leader computes their values, and each shard stores those of its people.

use std::sync::Arc;

use tagma_core::job::GivenTag;
use tagma_sql::tables::EnginePeople;
use tagma_sql::tag_run::section_of_rows;
use tagma_sql::{ShardAt, TagSpec, from_ipc};
use tagma_store::{ObjectKind, Store, decode_single};

use super::error::Result;
use super::run_tags::{Computed, Error, JobOf};
use super::snapshot::Snapshot;

/// Builds a global tag's section from the values that the leader has stored for this shard.
///
/// # Errors
/// See [`super::Error`]. The values are validated like those that the shard computes itself.
pub(super) async fn by_given(
    store: &Store,
    snapshot: &Snapshot,
    job: &JobOf,
    spec: &TagSpec,
    given: &GivenTag,
) -> Result<Computed> {
    let mut rows = Vec::new();
    for (shard, key) in &given.rows {
        if *shard != snapshot.shard {
            continue;
        }
        let object = store.read(key).await.map_err(Error::Store)?;
        let (_, bytes) = decode_single(ObjectKind::TagRows, object, key).map_err(Error::Store)?;
        let batch = from_ipc(bytes).map_err(|source| Error::Given {
            tag: spec.name.clone(),
            source,
        })?;
        rows.push(batch);
    }
    let people = EnginePeople::new(snapshot.state.people.at(snapshot.index)?, Vec::new());
    let shard = ShardAt {
        shard: snapshot.shard,
        as_of: job.as_of,
        tables: Vec::new(),
        people: Arc::new(people),
    };
    let section = section_of_rows(spec, &shard, &rows, job.target(snapshot));
    let section = section.map_err(|error| Error::of_sql(&spec.name, error))?;
    Ok(Computed::from(section))
}
