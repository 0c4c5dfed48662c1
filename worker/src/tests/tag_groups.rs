//! A tag run gives the same sections and errors whether or not its tags share scans.

use tagma_core::error::chain;
use tagma_engine::section::SectionFormat;

use super::*;
use crate::agent::Slot;
use crate::exec::{self, JobOf, Snapshot};

/// A shard count so large that every tag runs alone and is read back from its pack.
const CROWDED: usize = 1 << 40;

/// The statistics and the checksum of each tag's section, or the error.
async fn sections(
    worker: &WorkerHandle,
    spec: &TagJobSpec,
    local_shards: usize,
) -> Result<Vec<(tagma_core::job::TagStats, u32)>, String> {
    let service = worker.service();
    let Some(Slot::Open(shard)) = service.owned.slot(shard_id(1)) else {
        panic!("the shard is open");
    };
    let snapshot = Snapshot {
        shard: shard_id(1),
        state: shard.state(),
        index: LogIndex(20),
    };
    let job = JobOf {
        job: JobId(20),
        epoch: ShardEpoch(1),
        as_of: AsOf(1_000),
        spec: spec.clone(),
        manifests: vec![String::new(); spec.published.len()],
        format: SectionFormat::Compact,
        local_shards,
    };
    let (threads, store) = (&service.threads, &service.store);
    let pack = exec::run_tags(threads, store, &service.tags, &snapshot, job).await;
    let tags = pack.map_err(|error| chain(&error))?.result.tags.into_iter();
    Ok(tags.map(|tag| (tag.stats, tag.section.crc32c)).collect())
}

#[tokio::test]
async fn shared_scans_give_the_sections_and_errors_of_separate_runs() {
    let world = World::new();
    let worker = world.started().await;
    let grouped = |tag_name, value, condition| {
        let sql = format!("SELECT oneid, {value} AS value FROM orders {condition} GROUP BY oneid");
        tag(tag_name, TagKind::Int, &sql)
    };
    let tags = vec![
        tag(
            "big",
            TagKind::Bool,
            "SELECT oneid, total > 6 AS value FROM people",
        ),
        grouped("paid", "count(*)", "WHERE what = 'pay'"),
        grouped("positive", "count(*)", "WHERE amount > 0"),
        grouped("gifts", "count(*)", "WHERE what = 'gift'"),
        tag("total", TagKind::Int, TOTAL),
    ];
    let mut job = spec(tags, vec![slot("total", TagKind::Int)]);
    let together = sections(&worker, &job, 1).await.expect("runs");
    let rows = together.iter().map(|(stats, _)| stats.rows);
    assert_eq!(Vec::from_iter(rows), [4, 3, 4, 1, 4]);
    let totals = [3, 3, 8, 8, 8, 9, 9, 100, 100].map(Value::Int);
    assert_eq!(together[4].0.deciles, totals);
    assert_eq!(Ok(together), sections(&worker, &job, CROWDED).await);

    job.tags[3] = grouped("broken", "max(CAST(what AS BIGINT))", "WHERE amount < 0");
    let error = sections(&worker, &job, 1).await.expect_err("not a number");
    assert!(error.contains("tag `broken`"), "{error}");
    assert_eq!(Err(error), sections(&worker, &job, CROWDED).await);
    worker.shutdown().await;
}
