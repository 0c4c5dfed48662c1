//! A table with table-wide keys is stored by month, and no result depends on that.

use arrow::array::{ArrayRef, Int64Array, StringArray, TimestampMicrosecondArray};
use tagma_core::journal::Departure;
use tagma_core::row_changes::{RowChange, RowSet};
use tagma_core::schema::{KeyScope, TableKind, TableSchema};
use tagma_core::time::{MICROS_PER_DAY, Zone};
use tagma_sql::run::RunMeta;

use super::keyed::Sql;
use super::moved_rows::{collected, moved_to};
use super::undone::{retraction, seq};
use super::*;
use crate::testing::{ids, order_stream, stream};

/// The distance between entries, which leaves indexes for the commits of manifests.
const STEP: u64 = 50;

/// A value of `partition_rows` at which the tables of these tests are partitioned.
const SMALL: u64 = 16;

const ALL: &str = "SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid";
const SINCE_MARCH: &str = "SELECT oneid, sum(amount) AS value FROM orders \
    WHERE paid_at >= '1970-03-01' GROUP BY oneid";

/// `orders`, in which the amount is also the key.
fn table(scope: KeyScope) -> TableSchema {
    TableSchema {
        kind: TableKind::Keyed,
        key: vec![name("amount")],
        key_scope: Some(scope),
        event: None,
        ..orders()
    }
}

/// Order `number` in the first days of a month of 1970. Its amount is `1 << number`, so a sum shows
/// which orders it includes.
fn placed(month: i64, number: i64) -> Order {
    let day = (month - 1) * 31 + number % 3;
    (0, day * MICROS_PER_DAY, "pay", 1 << number)
}

/// Eight orders in each of January, February and March.
fn quarter() -> Vec<Order> {
    (0..24).map(|row| placed(row / 8 + 1, row)).collect()
}

struct Shop {
    world: World,
    upkeep: Maintenance,
    splits: SplitProgress,
    repartitions: RepartitionProgress,
    index: u64,
}

impl Shop {
    async fn new(partition_rows: u64) -> Self {
        let world = World::new();
        world.home.declare(table(KeyScope::Table));
        let mut shop = Self {
            upkeep: world.open(1).await,
            splits: SplitProgress::default(),
            repartitions: RepartitionProgress::default(),
            index: 0,
            world,
        };
        shop.restart(partition_rows).await;
        let people = entry(shard_id(1), STEP, (0, 2), &[], &[]);
        shop.append(people).await;
        shop
    }

    async fn restart(&mut self, partition_rows: u64) {
        self.upkeep = self.world.open(1).await;
        self.upkeep.limits = UpkeepLimits {
            rows: 1,
            runs_per_level: 2,
            age: Duration::ZERO,
            partition_rows,
            ..UpkeepLimits::default()
        };
        self.splits = SplitProgress::default();
        self.repartitions = RepartitionProgress::default();
        self.world.catch_up(&self.upkeep.shard, self.index).await;
    }

    async fn append(&mut self, entry: TailEntry) {
        self.index = entry.index.0;
        self.world.home.append(shard_id(1), entry);
        self.world.catch_up(&self.upkeep.shard, self.index).await;
    }

    /// Adds `rows`, and marks exactly the rows `outranked` as outranked. Returns the entry's index.
    async fn load(&mut self, rows: &[Order], outranked: &[i64]) -> u64 {
        let change = RowChange {
            outranked: RowSet::of(outranked),
            is_complete: true,
            ..RowChange::new(name("orders"))
        };
        let mut tables = Vec::new();
        if !rows.is_empty() {
            tables.push((name("orders"), order_stream(shard_id(1), 0, rows)));
        }
        let parts = SectionParts {
            tables,
            row_changes: vec![change],
            ..SectionParts::default()
        };
        self.append(tail_entry(self.index + STEP, &parts)).await;
        self.index
    }

    /// Adds orders without a time, of the amounts -1, -2 and so on. Returns the entry's index.
    async fn load_undated(&mut self, count: usize) -> u64 {
        let times = TimestampMicrosecondArray::new_null(count).with_timezone("UTC");
        let amounts = Int64Array::from_iter_values((1..=count as i64).map(|number| -number));
        let columns: Vec<(&str, ArrayRef)> = vec![
            ("oneid", ids(shard_id(1), std::iter::repeat_n(0, count))),
            ("paid_at", Arc::new(times)),
            ("what", Arc::new(StringArray::from(vec!["pay"; count]))),
            ("amount", Arc::new(amounts)),
        ];
        let parts = SectionParts {
            tables: vec![(name("orders"), stream(0, columns))],
            ..SectionParts::default()
        };
        self.append(tail_entry(self.index + STEP, &parts)).await;
        self.index
    }

    async fn maintain(&mut self) {
        let upkeep = &mut self.upkeep;
        flush(upkeep).await.expect("flushes");
        adopt_conversions(upkeep).await;
        loop {
            let has_worked = compact(upkeep).await.expect("merges")
                || repartition(upkeep, &mut self.repartitions)
                    .await
                    .expect("repartitions")
                || split_superseded(upkeep, &mut self.splits, WriteLoad::Light)
                    .await
                    .expect("splits");
            if !has_worked {
                break;
            }
        }
    }

    fn current_runs(&self) -> Vec<RunMeta> {
        let mut runs = self.upkeep.checkpoint.manifest.tables[0].runs.clone();
        runs.retain(|run| run.superseded_at.is_none());
        runs
    }

    /// The number of current rows by month of the year; month 0 stands for the runs without a
    /// month.
    fn months(&self) -> Vec<(u8, u64)> {
        let mut months = BTreeMap::<u8, u64>::new();
        for run in self.current_runs() {
            *months.entry(month_of(&run)).or_default() += run.rows;
        }
        months.into_iter().collect()
    }

    fn keys_of(&self, month: u8) -> Vec<String> {
        let runs = self.current_runs().into_iter();
        let own = runs.filter(|run| month_of(run) == month);
        own.map(|run| run.key).collect()
    }

    /// The sum that `query` returns at `index`, read without any cache.
    async fn sum(&self, query: &str, index: u64) -> i128 {
        let sql = Sql::new(&self.world);
        let schema = table(KeyScope::Table);
        let found = sql.ask(&self.upkeep.shard, &schema, index, query).await;
        found.iter().map(|(_, hundredths)| hundredths / 100).sum()
    }
}

fn month_of(run: &RunMeta) -> u8 {
    run.partition.map_or(0, |partition| partition.month)
}

#[tokio::test]
async fn a_query_for_recent_orders_reads_no_older_month() {
    let mut shop = Shop::new(SMALL).await;
    let index = shop.load(&quarter(), &[]).await;
    shop.maintain().await;
    assert_eq!(shop.months(), [(1, 8), (2, 8), (3, 8)]);
    assert_eq!(shop.sum(ALL, index).await, 0xff_ffff);
    for key in [shop.keys_of(1), shop.keys_of(2)].concat() {
        shop.world.store.delete(&key).await.expect("deleted");
    }
    assert_eq!(shop.sum(SINCE_MARCH, index).await, 0xff_0000);
}

#[tokio::test]
async fn a_repeated_export_rewrites_only_its_month() {
    let mut shop = Shop::new(SMALL).await;
    let first = shop.load(&quarter(), &[]).await;
    shop.maintain().await;
    let older = [shop.keys_of(1), shop.keys_of(2)];
    let outranked = Vec::from_iter((16..24).map(|row| seq(first, row)));
    let second = shop.load(&quarter()[16..], &outranked).await;
    shop.maintain().await;
    assert_eq!(shop.months(), [(1, 8), (2, 8), (3, 8)]);
    assert_eq!([shop.keys_of(1), shop.keys_of(2)], older);
    for index in [first, second] {
        assert_eq!(shop.sum(ALL, index).await, 0xff_ffff, "index {index}");
    }
}

#[tokio::test]
async fn an_order_whose_date_moves_counts_once_in_its_new_month_until_that_is_undone() {
    let mut shop = Shop::new(SMALL).await;
    let first = shop.load(&quarter(), &[]).await;
    shop.maintain().await;
    let rows = [0, 1, 2].map(|number| placed(3, number));
    let outranked = [0, 1, 2].map(|row| seq(first, row));
    let moved = shop.load(&rows, &outranked).await;
    assert_eq!(shop.sum(SINCE_MARCH, moved).await, 0xff_0007);
    shop.maintain().await;
    assert_eq!(shop.months(), [(1, 5), (2, 8), (3, 11)]);
    assert_eq!(shop.sum(ALL, moved).await, 0xff_ffff);

    let undo = retraction(moved + STEP, vec![(seq(moved, 0), seq(moved, 3))]);
    shop.append(undo).await;
    let undone = shop.load(&[], &[]).await;
    assert_eq!(shop.sum(ALL, undone).await, 0xff_ffff);
    shop.maintain().await;
    assert_eq!(shop.months(), [(1, 8), (2, 8), (3, 8)]);
    shop.restart(SMALL).await;
    for (index, recent) in [(first, 0xff_0000), (moved, 0xff_0007), (undone, 0xff_0000)] {
        assert_eq!(shop.sum(SINCE_MARCH, index).await, recent, "index {index}");
        assert_eq!(shop.sum(ALL, index).await, 0xff_ffff, "index {index}");
    }
}

#[tokio::test]
async fn orders_that_are_deleted_elsewhere_leave_a_month_that_has_not_grown() {
    let mut shop = Shop::new(SMALL).await;
    let first = shop.load(&quarter(), &[]).await;
    shop.maintain().await;
    let outranked = Vec::from_iter((0..8).map(|row| seq(first, row)));
    let deleted = shop.load(&[], &outranked).await;
    shop.maintain().await;
    assert_eq!(shop.months(), [(2, 8), (3, 8)]);
    assert_eq!(shop.sum(ALL, deleted).await, 0xff_ff00);
    assert_eq!(shop.sum(ALL, first).await, 0xff_ffff);
}

#[tokio::test]
async fn unpartitioned_runs_of_an_older_version_are_repartitioned_once() {
    let mut shop = Shop::new(u64::MAX).await;
    let first = shop.load(&quarter(), &[]).await;
    shop.maintain().await;
    let outranked = [0, 1, 2].map(|row| seq(first, row));
    let rows = [0, 1, 2].map(|number| placed(3, number));
    let moved = shop.load(&rows, &outranked).await;
    shop.maintain().await;
    assert_eq!(shop.months(), [(0, 24)]);

    shop.restart(SMALL).await;
    shop.maintain().await;
    assert_eq!(shop.months(), [(1, 5), (2, 8), (3, 11)]);
    for (index, recent) in [(first, 0xff_0000), (moved, 0xff_0007)] {
        assert_eq!(shop.sum(SINCE_MARCH, index).await, recent, "index {index}");
        assert_eq!(shop.sum(ALL, index).await, 0xff_ffff, "index {index}");
    }
    let runs = shop.current_runs();
    shop.restart(SMALL).await;
    shop.maintain().await;
    assert_eq!(shop.current_runs(), runs);
}

#[tokio::test]
async fn scattered_times_share_one_run_that_is_not_rewritten() {
    // With this threshold, a month needs 2 rows for its own run, and the table 512 to be
    // partitioned.
    let mut shop = Shop::new(2_048).await;
    let yearly = |number: i64| -> Order { (0, number * 366 * MICROS_PER_DAY, "pay", -number) };
    let mut rows = quarter();
    rows.extend((1..=600).map(yearly));
    let index = shop.load(&rows, &[]).await;
    flush(&mut shop.upkeep).await.expect("flushes");
    let runs = shop.current_runs();
    assert_eq!(runs.len(), 4);
    assert_eq!(shop.months(), [(0, 600), (1, 8), (2, 8), (3, 8)]);
    shop.maintain().await;
    assert_eq!(shop.current_runs(), runs);
    assert_eq!(shop.sum(ALL, index).await, 0xff_ffff - 600 * 601 / 2);
}

#[tokio::test]
async fn orders_without_a_time_count_only_in_queries_without_a_window() {
    let mut shop = Shop::new(SMALL).await;
    shop.load(&quarter(), &[]).await;
    let index = shop.load_undated(3).await;
    shop.maintain().await;
    assert_eq!(shop.months(), [(0, 3), (1, 8), (2, 8), (3, 8)]);
    assert_eq!(shop.sum(ALL, index).await, 0xff_ffff - 6);
    assert_eq!(shop.sum(SINCE_MARCH, index).await, 0xff_0000);
}

#[tokio::test]
async fn a_run_without_times_is_not_rewritten_even_if_it_does_not_fit_into_memory() {
    let mut shop = Shop::new(SMALL).await;
    // More rows than a `RunMerger` returns at a time.
    shop.load_undated(9_000).await;
    flush(&mut shop.upkeep).await.expect("flushes");
    let runs = shop.current_runs();
    shop.upkeep.limits.run_bytes = 2;
    for is_due in [true, false] {
        let step = repartition(&mut shop.upkeep, &mut shop.repartitions).await;
        assert_eq!(step.expect("repartitions"), is_due);
        assert_eq!(shop.current_runs(), runs);
    }
}

#[tokio::test]
async fn orders_of_all_months_follow_a_merge_and_vanish_with_an_erasure() {
    let mut shop = Shop::new(SMALL).await;
    let mut rows = quarter();
    for row in rows.iter_mut().step_by(2) {
        row.0 = 1;
    }
    let first = shop.load(&rows, &[]).await;
    shop.maintain().await;
    let moving = collected(&shop.world, &shop.upkeep.shard, first, &[1]).await;
    let people = PeopleMoves {
        left: vec![Departure::of_all(1)],
        ..PeopleMoves::default()
    };
    let merged = first + STEP;
    shop.append(moved_to(merged, &moving, 0, people)).await;
    shop.maintain().await;
    assert_eq!(shop.months(), [(1, 8), (2, 8), (3, 8)]);
    let of_survivor = format!("{SINCE_MARCH} HAVING count(*) = 8");
    for (index, recent) in [(first, 0), (merged, 0xff_0000)] {
        assert_eq!(shop.sum(&of_survivor, index).await, recent, "index {index}");
        assert_eq!(shop.sum(ALL, index).await, 0xff_ffff, "index {index}");
    }

    shop.append(erasure(merged + STEP, &[0], &[])).await;
    shop.restart(SMALL).await;
    shop.maintain().await;
    assert!(shop.current_runs().is_empty());
    assert_eq!(shop.sum(ALL, shop.index).await, 0);
}

#[tokio::test]
async fn months_are_merged_under_keys_per_person_and_come_back_with_table_wide_keys() {
    let mut shop = Shop::new(SMALL).await;
    shop.load(&quarter(), &[]).await;
    shop.maintain().await;
    shop.world.home.declare(table(KeyScope::Person));
    shop.load(&[], &[]).await;
    shop.maintain().await;
    assert_eq!(shop.months(), [(0, 24)]);
    shop.world.home.declare(table(KeyScope::Table));
    let index = shop.load(&[], &[]).await;
    shop.maintain().await;
    assert_eq!(shop.months(), [(1, 8), (2, 8), (3, 8)]);
    assert_eq!(shop.sum(ALL, index).await, 0xff_ffff);
}

#[tokio::test]
async fn counting_superseded_rows_reads_only_runs_that_may_have_outranked_ones() {
    let mut shop = Shop::new(SMALL).await;
    let first = shop.load(&quarter(), &[]).await;
    let index = shop.load(&[], &[seq(first, 17), seq(first, 20)]).await;
    flush(&mut shop.upkeep).await.expect("flushes");
    for key in [shop.keys_of(1), shop.keys_of(2)].concat() {
        shop.world.store.delete(&key).await.expect("deleted");
    }
    let snapshot = snapshot(&shop.upkeep.shard, index);
    let at = snapshot.table(Arc::new(table(KeyScope::Table)), Zone::UTC);
    let at = at.expect("a table");
    let blocks = shop.world.blocks();
    assert_eq!(at.count_superseded(&blocks).await.expect("counts"), 2);
}
