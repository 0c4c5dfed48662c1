//! Which parts are marked as full scans.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use arrow::array::RecordBatch;
use futures::{StreamExt, TryStreamExt, stream};

use super::cluster::{cluster, people};
use crate::global::{Error, Gather, GatheredRows, PartRef, ask};
use crate::test_world::{World, block_on};

/// Shards without rows, which record the mark of the last part.
#[derive(Debug, Default)]
struct LastMark(Mutex<Option<bool>>);

impl Gather for LastMark {
    fn rows(&self, part: PartRef) -> GatheredRows {
        *self.0.lock().expect("a lock") = Some(part.is_full_scan);
        stream::empty().boxed()
    }
}

#[test]
fn only_a_part_without_filters_and_aggregates_is_a_full_scan() {
    let world = World::new();
    for (sql, expected) in [
        ("SELECT * FROM events", true),
        ("SELECT e.amount AS paid FROM events e", true),
        ("SELECT * FROM events WHERE amount > 5", false),
        ("SELECT max(amount) FROM events", false),
    ] {
        let question = cluster(&world.runtime, &people(), 1, (sql, None)).question;
        let mark = Arc::new(LastMark::default());
        let gather: Arc<dyn Gather> = Arc::<LastMark>::clone(&mark);
        let rows: Result<Vec<RecordBatch>, Error> = block_on(async {
            let stop = world.runtime.stop_after(Duration::from_secs(60));
            let answer = ask(&world.runtime, &question, gather, stop).await?;
            answer.rows.try_collect().await
        });
        rows.expect(sql);
        assert_eq!(*mark.0.lock().expect("a lock"), Some(expected), "{sql}");
    }
}
