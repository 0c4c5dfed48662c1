//! A tag with thresholds reads its table once, and again whenever it lacks the kept groups.

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::TryStreamExt;
use object_store::memory::InMemory;
use tagma_core::LogIndex;
use tagma_core::document::{Document, parse_documents};
use tagma_core::job::Workload;
use tagma_core::schema::TagKind;

use super::cluster::{Cluster, Person, cluster, people, texts};
use super::coded::first_hundred;
use crate::global::GroupStore;
use crate::global::{Gather, GatheredRows, PartRef, ask};
use crate::runtime::Extension;
use crate::session::{SqlRuntime, SqlRuntimeOptions};
use crate::tag_run::ShardAt;
use crate::test_world::{MARCH, Row, World, block_on, row};

/// Runs between the thresholds and the values.
type Check = fn(&SqlRuntime);

/// Shards that have other rows for the values of a tag than they had for its thresholds, which
/// shows whether they read their table again.
struct ChangingShards {
    for_thresholds: Cluster,
    for_values: Cluster,
    between: Box<dyn Fn() + Send + Sync>,
}

impl fmt::Debug for ChangingShards {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ChangingShards")
    }
}

impl Gather for ChangingShards {
    fn rows(&self, part: PartRef) -> GatheredRows {
        self.for_thresholds.rows(part)
    }

    fn tag_rows(&self, part: PartRef) -> Option<GatheredRows> {
        (self.between)();
        Some(self.for_values.rows(part))
    }
}

fn rfm_shards(runtime: &SqlRuntime, people: &[Person], keys: &str) -> Cluster {
    let text =
        format!("tag: t\nrfm: {{table: events, amount: amount, order: qty, days: 365{keys}}}");
    let Some(Document::Tag(tag)) = parse_documents(&text, "f").expect("valid").pop() else {
        panic!("not a tag");
    };
    cluster(runtime, people, 2, (&tag.sql, Some(tag.kind)))
}

/// The rows of the tag. Nothing may stay in memory afterwards.
fn values(
    runtime: &SqlRuntime,
    for_thresholds: Cluster,
    for_values: Cluster,
    between: Check,
) -> Vec<Vec<String>> {
    let question = for_thresholds.question.clone();
    let own = runtime.clone();
    let shards = Arc::new(ChangingShards {
        for_thresholds,
        for_values,
        between: Box::new(move || between(&own)),
    });
    let rows: Vec<_> = block_on(async {
        let answer = ask(
            runtime,
            &question,
            shards,
            runtime.stop_after(Duration::MAX),
        )
        .await;
        answer
            .expect("plans")
            .rows
            .try_collect()
            .await
            .expect("runs")
    });
    runtime.clear_caches();
    assert_free(runtime);
    texts(&rows)
}

fn assert_reserved(runtime: &SqlRuntime) {
    assert!(runtime.held_bytes().0 > 0);
}

fn assert_free(runtime: &SqlRuntime) {
    assert_eq!(runtime.held_bytes().0, 0);
}

#[test]
fn the_values_of_rfm_come_from_the_groups_of_its_thresholds() {
    let world = World::new();
    let runtime = &world.runtime;
    let buyers = people().iter().filter(|one| !one.rows.is_empty()).count();
    for (keys, count) in [
        ("", buyers),
        (", monetary: median", buyers),
        (", non_buyers: none", people().len()),
    ] {
        let all = rfm_shards(runtime, &people(), keys);
        let expected = values(runtime, all.clone(), all.clone(), SqlRuntime::clear_caches);
        assert_eq!(expected.len(), count, "{keys}");

        let without_rows = all.clone().with(|shard| shard.tables[0].hot.clear());
        let found = values(runtime, all, without_rows, assert_reserved);
        assert_eq!(found, expected, "{keys}");
    }
}

#[test]
fn groups_are_not_used_at_another_index_after_an_erasure_or_in_a_row_scope() {
    let world = World::new();
    let runtime = &world.runtime;
    let changes: [fn(&mut ShardAt); 3] = [
        |shard| shard.tables[0].index = LogIndex(1 << 29),
        |shard| {
            let erased = Arc::make_mut(&mut shard.tables[0].erased);
            erased.add(shard.shard, LogIndex(7), Default::default());
        },
        |shard| shard.people = first_hundred(),
    ];
    for change in changes {
        let all = rfm_shards(runtime, &people(), "");
        let nobody = rfm_shards(runtime, &[], "").with(change);
        assert!(values(runtime, all, nobody, assert_reserved).is_empty());
    }
}

#[test]
fn groups_are_dropped_after_a_minute_and_not_kept_for_a_preview() {
    let world = World::new();
    let wait = |runtime: &SqlRuntime| {
        assert_reserved(runtime);
        let later = Instant::now() + Duration::from_secs(61);
        runtime.extension::<GroupStore>().trim(later);
        assert_free(runtime);
    };
    let cases: [(Workload, Check); 2] = [(Workload::Batch, wait), (Workload::AdHoc, assert_free)];
    for (workload, between) in cases {
        let runtime = &world.runtime.for_workload(workload);
        let all = rfm_shards(runtime, &people(), "");
        let nobody = rfm_shards(runtime, &[], "");
        assert!(values(runtime, all, nobody, between).is_empty());
    }
}

#[test]
fn groups_that_exceed_their_memory_are_computed_again() {
    let spill = tempfile::tempdir().expect("a directory");
    let options = SqlRuntimeOptions {
        memory_bytes: 8 << 20,
        spill_dir: spill.path().to_path_buf(),
        spill_bytes: 64 << 20,
        cached_blocks: 4,
        time_limit: Duration::from_secs(600),
    };
    let runtime = SqlRuntime::new(&options, Arc::new(InMemory::new())).expect("a runtime");
    let person = |number: u32| Person {
        spent: None,
        city: None,
        rows: vec![Row {
            at: Some(MARCH),
            amount: Some(i128::from(number % 4)),
            ..row(0, u64::from(number) + 1, "pay")
        }],
    };
    let people = Vec::from_iter((0..120_000).map(person));
    let sql = "WITH b AS \
        (SELECT oneid, count(*) AS n, sum(amount) AS m FROM events GROUP BY oneid) \
        SELECT oneid, n >= (SELECT avg(n) FROM b) AND m >= (SELECT avg(m) FROM b) AS value FROM b";
    let cases: [(usize, Check); 2] = [(100, assert_reserved), (120_000, assert_free)];
    for (count, between) in cases {
        let shards = cluster(&runtime, &people[..count], 2, (sql, Some(TagKind::Bool)));
        let found = values(&runtime, shards.clone(), shards, between);
        // Half of the amounts are above their mean.
        assert_eq!(found.len(), count);
        assert_eq!(
            found.iter().filter(|row| row[1] == "true").count(),
            count / 2
        );
    }
}
