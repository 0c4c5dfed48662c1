//! Scalar subqueries over the same groups are computed together, with the same results.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::ErrorKind;
use tagma_core::document::{Document, parse_documents};
use tagma_core::schema::TagKind;

use super::cluster::{Cluster, Person, cluster, people, texts};
use crate::global::combined::FIRST_COMBINED_QUERY;
use crate::global::split::WHOLE_TAG_QUERY;
use crate::global::{Gather, GatherError, GatheredRows, PartRef, ask};
use crate::test_world::{World, block_on};

/// Shards that record the queries whose parts they compute.
#[derive(Debug)]
struct RecordingShards {
    shards: Cluster,
    /// Whether they reject combined queries and whole tags, as workers of version 0.4.0 do.
    is_older: bool,
    queries: Mutex<Vec<u32>>,
}

impl Gather for RecordingShards {
    fn rows(&self, part: PartRef) -> GatheredRows {
        if self.is_older && part.query >= FIRST_COMBINED_QUERY {
            let error = GatherError {
                kind: ErrorKind::Incompatible,
                message: "another version".to_owned(),
            };
            return stream::iter([Err(error)]).boxed();
        }
        self.queries.lock().expect("no panic").push(part.query);
        self.shards.rows(part)
    }

    fn tag_rows(&self, part: PartRef) -> Option<GatheredRows> {
        (!self.is_older).then(|| self.rows(part))
    }
}

/// The queries that current shards compute. Older shards must return the same rows.
fn queries(people: &[Person], sql: &str, tag: Option<TagKind>) -> Vec<u32> {
    let world = World::new();
    let run = |is_older: bool| {
        let gather = Arc::new(RecordingShards {
            shards: cluster(&world.runtime, people, 2, (sql, tag)),
            is_older,
            queries: Mutex::default(),
        });
        let rows: Vec<_> = block_on(async {
            let stop = world.runtime.stop_after(Duration::MAX);
            let shards = Arc::clone(&gather) as Arc<dyn Gather>;
            let answer = ask(&world.runtime, &gather.shards.question, shards, stop).await;
            answer.expect(sql).rows.try_collect().await.expect(sql)
        });
        let queries = gather.queries.lock().expect("no panic").clone();
        (texts(&rows), queries)
    };
    let (rows, queries) = run(false);
    let (expected, _) = run(true);
    assert_eq!(rows, expected, "{sql}");
    assert_eq!(rows.is_empty(), people.is_empty(), "{sql}");
    queries
}

fn rfm_queries(people: &[Person], keys: &str) -> Vec<u32> {
    let text = format!("tag: t\nrfm: {{table: events, amount: amount, order: qty{keys}}}");
    let Some(Document::Tag(tag)) = parse_documents(&text, "f").expect("valid").pop() else {
        panic!("not a tag");
    };
    queries(people, &tag.sql, Some(tag.kind))
}

#[test]
fn the_means_of_rfm_need_one_pass() {
    for people in [people(), Vec::new()] {
        let found = rfm_queries(&people, "");
        assert_eq!(found, [FIRST_COMBINED_QUERY, WHOLE_TAG_QUERY]);
    }
}

#[test]
fn a_percentile_shares_the_pass_of_the_means() {
    let keys = ", monetary: median, refunds: qty = 0";
    let found = rfm_queries(&people(), keys);
    assert_eq!(found, [FIRST_COMBINED_QUERY, WHOLE_TAG_QUERY]);
}

#[test]
fn shards_order_a_tag_unless_it_needs_the_rows_of_others() {
    let asked = |sql: &str| queries(&people(), sql, Some(TagKind::Int));
    let unordered = "SELECT oneid, (SELECT count(*) FROM people) AS value FROM \
        (SELECT oneid FROM events UNION ALL SELECT oneid FROM people)";
    assert_eq!(asked(unordered), [1, WHOLE_TAG_QUERY]);
    let ranked = "SELECT oneid, rank() OVER (ORDER BY spent) AS value FROM people";
    assert_eq!(asked(ranked), [0]);
}

#[test]
fn subqueries_with_equal_names_or_other_inputs_stay_separate() {
    let sql = "WITH b AS (SELECT oneid, count(*) AS n FROM events GROUP BY oneid) \
        SELECT (SELECT max(n) FROM b) AS x, (SELECT max(n) FROM b WHERE n < 3) AS y, \
        (SELECT sum(n) FROM b) AS s, (SELECT min(n) FROM b) AS m";
    assert_eq!(queries(&people(), sql, None), [FIRST_COMBINED_QUERY, 1, 2]);
}
