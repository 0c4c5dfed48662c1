//! Splitting off superseded runs and removing expired rows change no result at any index, and
//! queries do not read the superseded rows.

use arrow::array::{ArrayRef, Int64Array, StringArray, TimestampMicrosecondArray};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_core::row_changes::{CutoffMove, RowChange, RowCutoff, RowSet};
use tagma_core::schema::{CLEAR_COLUMN, Column, ColumnType, TableKind, TableSchema};
use tagma_core::time::Zone;
use tagma_sql::run::RunMeta;

use super::expiry_model::{StoredRow, remainder};
use super::keyed::Sql;
use super::undone::{retraction, seq};
use super::*;
use crate::shard::{RemovalProgress, remove_expired};
use crate::testing::{ids, stream};

/// The distance between entries, which leaves indexes for the commits of manifests.
const STEP: u64 = 50;
const PEOPLE: u32 = 4;

/// A query whose result differs for almost any two sets of rows.
const FINGERPRINT: &str = "SELECT oneid, coalesce(sum(amount), 0) * 10000 + \
    coalesce(sum(length(what)), 0) * 100 + count(*) AS value FROM orders GROUP BY oneid";

/// `orders` as a table of `kind`, keyed by `what` with the version `paid_at`.
fn table(kind: TableKind) -> TableSchema {
    let mut table = TableSchema { kind, ..orders() };
    if kind == TableKind::Keyed {
        (table.key, table.version) = (vec![name("what")], Some(name("paid_at")));
    }
    if kind == TableKind::Attributes {
        table
            .columns
            .push(Column::new(name(CLEAR_COLUMN), ColumnType::Text));
    }
    table
}

/// Two copies of a shard: one is flushed, compacted and split, and the other keeps the same entries
/// in memory.
struct Twins {
    world: World,
    upkeep: Maintenance,
    progress: SplitProgress,
    unsplit: Arc<Shard>,
    index: u64,
}

impl Twins {
    async fn new(people: u32) -> Self {
        let world = World::new();
        let mut twins = Self {
            upkeep: world.open(1).await,
            progress: SplitProgress::default(),
            unsplit: world.open(1).await.shard,
            index: 0,
            world,
        };
        twins.restart().await;
        let created = entry(shard_id(1), STEP, (0, people), &[], &[]);
        twins.append(created).await;
        twins
    }

    async fn restart(&mut self) {
        (self.upkeep, self.progress) = (self.world.open(1).await, SplitProgress::default());
        let limits = &mut self.upkeep.limits;
        (limits.rows, limits.runs_per_level, limits.age) = (1, 2, Duration::ZERO);
        self.world.catch_up(&self.upkeep.shard, self.index).await;
    }

    async fn append(&mut self, entry: TailEntry) {
        self.index = entry.index.0;
        self.world.home.append(shard_id(1), entry);
        for shard in [&self.upkeep.shard, &self.unsplit] {
            self.world.catch_up(shard, self.index).await;
        }
    }

    /// Flushes, compacts and splits, and returns the number of splits.
    async fn maintain(&mut self) -> u32 {
        let (upkeep, mut splits) = (&mut self.upkeep, 0);
        flush(upkeep).await.expect("flushes");
        adopt_conversions(upkeep).await;
        while compact(upkeep).await.expect("merges") {}
        let (progress, load) = (&mut self.progress, WriteLoad::Light);
        while split_superseded(upkeep, progress, load)
            .await
            .expect("splits")
        {
            splits += 1;
        }
        splits
    }

    /// The rows in the runs that a query at the newest index reads.
    fn rows_read(&self, kind: TableKind) -> u64 {
        let shard = &self.upkeep.shard;
        let snapshot = snapshot(shard, shard.state().applied.0);
        let at = snapshot.table(Arc::new(table(kind)), Zone::UTC);
        at.expect("a table")
            .runs_to_read()
            .map(|run| run.rows)
            .sum()
    }

    /// Merges `other` into person 0, or gives its rows back.
    async fn merge_or_unmerge(&mut self, other: u32, is_merged: bool) {
        let (from, to) = if is_merged { (0, other) } else { (other, 0) };
        let shard = &self.upkeep.shard;
        let next = self.index + STEP;
        let entry = self
            .world
            .merge_or_unmerge(shard, self.index, next, from, to, is_merged)
            .await;
        self.append(entry).await;
    }
}

/// An entry of random rows, and the same rows for the model.
fn random_rows(
    random: &mut StdRng,
    index: u64,
    kind: TableKind,
    alive: &[u32],
) -> (TailEntry, Vec<StoredRow>) {
    let rows = || 0..random_len(index);
    let people = Vec::from_iter(rows().map(|_| alive[random.random_range(0..alive.len())]));
    let mut maybe = |share: f64, values: std::ops::Range<i64>| -> Vec<Option<i64>> {
        let value = |_| {
            let is_present = random.random_bool(share);
            is_present.then(|| random.random_range(values.clone()))
        };
        rows().map(value).collect()
    };
    let texts = |picks: Vec<Option<i64>>, of: [&str; 2]| -> ArrayRef {
        let texts = picks.into_iter().map(|pick| Some(of[pick? as usize]));
        Arc::new(StringArray::from_iter(texts))
    };
    let day = (index / STEP).cast_signed();
    let times = maybe(0.8, day / 3..day / 3 + 3);
    let keys = maybe(if kind == TableKind::Keyed { 1.0 } else { 0.8 }, 0..2);
    let amounts = maybe(0.6, 1..100_000);
    let paid_at = TimestampMicrosecondArray::from(times.clone()).with_timezone("UTC");
    let mut columns: Vec<(&str, ArrayRef)> = vec![
        ("oneid", ids(shard_id(1), people.iter().copied())),
        ("paid_at", Arc::new(paid_at)),
        ("what", texts(keys.clone(), ["pay", "refund"])),
        ("amount", Arc::new(Int64Array::from(amounts.clone()))),
    ];
    if kind == TableKind::Attributes {
        columns.push((CLEAR_COLUMN, texts(maybe(0.2, 0..2), ["amount", "what"])));
    }
    let flags = (0..).zip(maybe(0.12, 0..1));
    let deletions = flags.filter(|(_, flag)| flag.is_some() && kind != TableKind::Events);
    let deletions = RowSet::of(&Vec::from_iter(deletions.map(|(row, _)| row)));
    let stored = Vec::from_iter(
        rows()
            .zip(0..)
            .map(|(number, row): (u32, usize)| StoredRow {
                seq: seq(index, number),
                person: people[row],
                has_moved: false,
                time: times[row],
                key: keys[row],
                version: amounts[row],
                is_deletion: deletions.contains(number.into()),
            }),
    );
    let change = RowChange {
        deletions,
        ..RowChange::new(name("orders"))
    };
    let parts = SectionParts {
        tables: vec![(name("orders"), stream(0, columns))],
        row_changes: vec![change],
        ..SectionParts::default()
    };
    (tail_entry(index, &parts), stored)
}

/// An entry that hides exactly the rows of the entries before `end`, as replaced or as outranked.
fn hiding(random: &mut StdRng, index: u64, end: u64) -> TailEntry {
    let (replaced, outranked) = if random.random_bool(0.5) {
        (end, 0)
    } else {
        (0, end)
    };
    let entries = (0..outranked).step_by(STEP as usize);
    let rows = entries.flat_map(|entry| (0..random_len(entry)).map(move |row| seq(entry, row)));
    let change = RowChange {
        outranked: RowSet::of(&Vec::from_iter(rows.filter(|row| *row >= seq(STEP, 0)))),
        is_complete: true,
        replaced_before: Some(seq(replaced, 0)),
        ..RowChange::new(name("orders"))
    };
    change_entry(index, change)
}

fn change_entry(index: u64, change: RowChange) -> TailEntry {
    let parts = SectionParts {
        row_changes: vec![change],
        ..SectionParts::default()
    };
    tail_entry(index, &parts)
}

/// The number of rows of the entry at `index`.
fn random_len(index: u64) -> u32 {
    4 + (index / STEP % 3) as u32 * 6
}

#[tokio::test]
async fn a_split_table_equals_an_unsplit_one_through_conversion_undo_unmerge_and_restart() {
    for seed in 0..6 {
        let converted = [TableKind::Keyed, TableKind::Attributes][seed as usize % 2];
        let (mut twins, mut random) = (Twins::new(PEOPLE).await, StdRng::seed_from_u64(seed));
        let sql = Sql::new(&twins.world);
        let (mut alive, mut loads) = (Vec::from_iter(0..PEOPLE), Vec::new());
        let (mut expected, mut splits) = (Vec::new(), 0);
        for step in 0..28 {
            let kind = if step < 4 {
                TableKind::Events
            } else {
                converted
            };
            twins.world.home.declare(table(kind));
            let index = twins.index + STEP;
            match random.random_range(0..12) {
                0 | 1 if !loads.is_empty() => {
                    let load = loads.remove(loads.len() - 1 - step % loads.len().min(3));
                    let rows = vec![(seq(load, 0), seq(load, random_len(load)))];
                    twins.append(retraction(index, rows)).await;
                }
                2..=4 => {
                    let other = random.random_range(1..3);
                    let is_merged = !alive.contains(&other);
                    twins.merge_or_unmerge(other, is_merged).await;
                    alive.retain(|ordinal| *ordinal != other);
                    alive.extend(is_merged.then_some(other));
                }
                5 | 6 if kind != TableKind::Events => {
                    let end = random.random_range(0..index / STEP) * STEP;
                    twins.append(hiding(&mut random, index, end)).await;
                }
                _ => {
                    let (entry, _) = random_rows(&mut random, index, kind, &alive);
                    twins.append(entry).await;
                    loads.push(index);
                }
            }
            let schema = table(kind);
            let unsplit = sql.ask(&twins.unsplit, &schema, index, FINGERPRINT).await;
            // Before maintenance, runs whose rows an undo has brought back are still marked as
            // superseded.
            let found = sql.ask(&twins.upkeep.shard, &schema, index, FINGERPRINT);
            assert_eq!(found.await, unsplit, "seed {seed}, step {step}");
            expected.push((index, schema, unsplit));
            if random.random_bool(0.7) {
                splits += twins.maintain().await;
            }
            if random.random_bool(0.15) {
                twins.restart().await;
            }
        }
        assert!(splits >= 3, "seed {seed}: only {splits} splits");
        for (index, schema, unsplit) in expected {
            let found = sql.ask(&twins.upkeep.shard, &schema, index, FINGERPRINT);
            assert_eq!(found.await, unsplit, "seed {seed}, index {index}");
        }
    }
}

#[tokio::test]
async fn after_daily_dumps_a_query_reads_one_dump_and_history_is_rarely_rewritten() {
    const MEMBERS: u32 = 100;
    const DAYS: u64 = 30;
    for kind in [TableKind::Keyed, TableKind::Attributes] {
        let mut twins = Twins::new(MEMBERS).await;
        twins.world.home.declare(table(kind));
        let (members, mut written) = (u64::from(MEMBERS), BTreeMap::new());
        for day in 1..=DAYS {
            let dump = Vec::from_iter((0..MEMBERS).map(|member| (member, 1, "gold", day as i64)));
            let entry = entry(shard_id(1), twins.index + STEP, (0, 0), &dump, &[]);
            twins.append(entry).await;
            twins.maintain().await;
            assert_eq!(twins.rows_read(kind), members, "{kind:?}, day {day}");
            let runs = &twins.upkeep.checkpoint.manifest.tables[0].runs;
            written.extend(runs.iter().map(|run| (run.key.clone(), run.rows)));
        }
        let stored = twins.upkeep.shard.state().tables["orders"].clone();
        assert_eq!(stored.rows(), DAYS * members, "no row is dropped");
        assert!(stored.runs.len() <= 9, "{} runs", stored.runs.len());
        assert!(written.values().sum::<u64>() <= 5 * DAYS * members);
        assert_eq!(twins.rows_read(TableKind::Events), DAYS * members);

        let last = twins.index;
        let rows = vec![(seq(last, 0), seq(last, MEMBERS))];
        twins.append(retraction(last + STEP, rows)).await;
        assert_eq!(twins.rows_read(kind), 2 * members, "one more dump");
        assert_eq!(twins.maintain().await, 1);
        twins.restart().await;
        assert_eq!(twins.maintain().await, 0);
        assert_eq!(twins.rows_read(kind), members);
    }
}

/// A load that is not undone, in the model of repeated dumps.
struct Dump {
    index: u64,
    replaces: bool,
    points: BTreeMap<u32, i64>,
}

impl Twins {
    /// Loads each member's loyalty points as an amount, and returns the index of the entry.
    async fn load_points(&mut self, points: &BTreeMap<u32, i64>) -> u64 {
        let rows = points
            .iter()
            .map(|(member, points)| (*member, 1, "gold", *points));
        let dump = entry(
            shard_id(1),
            self.index + STEP,
            (0, 0),
            &Vec::from_iter(rows),
            &[],
        );
        self.append(dump).await;
        self.index
    }

    /// Replaces exactly the rows of the entries before `index`.
    async fn replace_before(&mut self, index: u64) {
        let change = RowChange {
            replaced_before: Some(seq(index, 0)),
            ..RowChange::new(name("orders"))
        };
        self.append(change_entry(self.index + STEP, change)).await;
    }

    async fn points_at(&self, sql: &Sql, kind: TableKind, index: u64) -> BTreeMap<u32, i64> {
        let query = "SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid";
        let found = sql
            .ask(&self.upkeep.shard, &table(kind), index, query)
            .await;
        found
            .into_iter()
            .map(|(member, hundredths)| (member, (hundredths / 100) as i64))
            .collect()
    }

    fn history(&self) -> Vec<&RunMeta> {
        let runs = self.upkeep.checkpoint.manifest.tables[0].runs.iter();
        runs.filter(|run| run.superseded_at.is_some()).collect()
    }
}

#[tokio::test]
async fn an_unchanged_row_survives_replacements_and_the_undo_of_the_load_that_first_stored_it() {
    const MEMBERS: u32 = 20;
    for seed in 0..4 {
        let kind = [TableKind::Keyed, TableKind::Attributes][seed as usize % 2];
        let mut random = StdRng::seed_from_u64(seed);
        let mut twins = Twins::new(MEMBERS).await;
        twins.world.home.declare(table(kind));
        let sql = Sql::new(&twins.world);
        let mut source = BTreeMap::from_iter((0..MEMBERS).map(|member| (member, 1_i64)));
        let mut dumps: Vec<Dump> = Vec::new();
        let mut states = Vec::new();
        for day in 0..36 {
            if day % 4 == 3 {
                let choices = [0, dumps.len() - 1, random.random_range(0..dumps.len())];
                let undone = dumps.remove(choices[day / 4 % 3]).index;
                let rows = vec![(seq(undone, 0), seq(undone, MEMBERS))];
                twins.append(retraction(twins.index + STEP, rows)).await;
            } else {
                // Member 0 never changes.
                source.insert(random.random_range(1..MEMBERS), random.random_range(2..999));
                let mut points = source.clone();
                points.remove(&random.random_range(1..MEMBERS));
                let index = twins.load_points(&points).await;
                dumps.push(Dump {
                    index,
                    replaces: random.random_bool(0.5),
                    points,
                });
            }
            let replacing = dumps.iter().rfind(|dump| dump.replaces);
            let start = replacing.map_or(0, |dump| dump.index);
            twins.replace_before(start).await;
            let mut expected = BTreeMap::<u32, i64>::new();
            for dump in dumps.iter().filter(|dump| dump.index >= start) {
                expected.extend(&dump.points);
            }
            twins.maintain().await;
            if random.random_bool(0.15) {
                twins.restart().await;
            }
            let found = twins.points_at(&sql, kind, twins.index).await;
            assert_eq!(found, expected, "seed {seed}, day {day}");
            states.push((twins.index, expected));
        }
        let is_merged = twins
            .history()
            .iter()
            .any(|run| run.rows > u64::from(4 * MEMBERS));
        assert!(is_merged, "seed {seed}");
        for (index, expected) in states {
            let found = twins.points_at(&sql, kind, index).await;
            assert_eq!(found, expected, "seed {seed}, index {index}");
        }
    }
}

#[tokio::test]
async fn an_unchanged_row_of_a_dump_takes_less_than_a_byte() {
    const MEMBERS: u32 = 1_000;
    let mut random = StdRng::seed_from_u64(1);
    let mut twins = Twins::new(MEMBERS).await;
    twins.world.home.declare(table(TableKind::Attributes));
    let mut points = BTreeMap::new();
    for day in 0..70 {
        for member in (0..MEMBERS).filter(|member| day == 0 || member % 100 == day) {
            points.insert(member, random.random_range(0..1_i64 << 40));
        }
        twins.load_points(&points).await;
        twins.maintain().await;
    }
    let rows: u64 = twins.history().iter().map(|run| run.rows).sum();
    let bytes: u64 = twins.history().iter().map(|run| run.bytes).sum();
    assert_eq!(rows, u64::from(69 * MEMBERS));
    assert!(bytes < rows, "{bytes} bytes for {rows} rows");
}

#[tokio::test]
async fn the_history_of_a_large_table_is_stored_and_merged_by_chunk() {
    let kind = TableKind::Attributes;
    let mut twins = Twins::new(80_000).await;
    twins.world.home.declare(table(kind));
    let dump = |day: i64| BTreeMap::from_iter((60_000..80_000_u32).map(|member| (member, day)));
    let mut indexes = Vec::new();
    for day in 0..4 {
        indexes.push(twins.load_points(&dump(day)).await);
        twins.maintain().await;
    }
    let mut runs = Vec::from_iter(twins.history().iter().map(|run| (run.chunks(), run.rows)));
    runs.sort_unstable();
    let expected = [(0, 5_536), (0, 2 * 5_536), (1, 14_464), (1, 2 * 14_464)];
    assert_eq!(
        runs,
        expected.map(|(chunk, rows)| (Some((chunk, chunk)), rows))
    );
    let sql = Sql::new(&twins.world);
    for (day, index) in (0..).zip(indexes) {
        assert_eq!(twins.points_at(&sql, kind, index).await, dump(day));
    }
}

/// Expires the rows of `schema` before a time, and those without one that arrived before an entry.
fn expiry(index: u64, schema: &TableSchema, before_us: i64, before_entry: u64) -> TailEntry {
    let at = CutoffMove {
        now_us: before_us + 1_000_000,
        zone: Zone::UTC,
        arrived_before: seq(before_entry, 0),
        end_seq: seq(index, 0),
    };
    let change = RowChange {
        cutoff: Some(RowCutoff::default().moved(schema, "1s".parse().ok(), at)),
        ..RowChange::new(name("orders"))
    };
    change_entry(index, change)
}

#[tokio::test]
async fn removing_expired_rows_changes_no_result_at_any_index() {
    for seed in 0..9 {
        let kind = [TableKind::Events, TableKind::Keyed, TableKind::Attributes][seed as usize % 3];
        let mut schema = table(kind);
        // With the amount as the version, an expired row often outranks an unexpired one.
        schema.version = schema.version.map(|_| name("amount"));
        let (mut twins, mut random) = (Twins::new(PEOPLE).await, StdRng::seed_from_u64(seed));
        twins.world.home.declare(schema.clone());
        let (sql, mut alive) = (Sql::new(&twins.world), Vec::from_iter(0..PEOPLE));
        let mut model = Vec::new();
        for step in 0..14 {
            let (entry, rows) = random_rows(&mut random, twins.index + STEP, kind, &alive);
            twins.append(entry).await;
            model.extend(rows);
            if step == 5 {
                // Older indexes still read the rows where they were.
                let moved = model.iter().filter(|row| row.person == 1);
                model.extend(Vec::from_iter(moved.map(|row| row.moved_to(0))));
                twins.merge_or_unmerge(1, false).await;
                alive.retain(|ordinal| *ordinal != 1);
            }
            twins.maintain().await;
        }
        let stored = twins.upkeep.shard.state().tables["orders"].rows();
        assert_eq!(stored, model.len() as u64, "seed {seed}");
        let early = sql
            .ask(&twins.unsplit, &schema, 4 * STEP, FINGERPRINT)
            .await;
        let entry = expiry(twins.index + STEP, &schema, 4, 10 * STEP);
        twins.append(entry).await;
        flush(&mut twins.upkeep).await.expect("flushes");
        let removal = remove_expired(&mut twins.upkeep, &mut RemovalProgress::default()).await;
        assert!(removal.expect("removes"), "seed {seed}");
        twins.restart().await;
        let again = remove_expired(&mut twins.upkeep, &mut RemovalProgress::default()).await;
        assert!(!again.expect("has nothing to do"), "seed {seed}");
        let runs = twins.upkeep.shard.state().tables["orders"].clone();
        let links = runs.runs.iter().filter(|run| run.links_removal.is_some());
        let links: u64 = links.map(|run| run.rows).sum();
        let left = remainder(&model, kind, 4, seq(10 * STEP, 0));
        let expected = (left.rows + left.tombstones, left.links);
        assert_eq!((runs.rows() - links, links), expected, "seed {seed}");
        assert_eq!(left.tombstones > 0, kind != TableKind::Events, "{left:?}");
        assert!(left.links > 0 && runs.rows() < stored, "{left:?}");
        if kind == TableKind::Events {
            // The identity links of expired rows move with their person, and stay expired there.
            twins.merge_or_unmerge(1, true).await;
            twins.merge_or_unmerge(2, false).await;
            twins.maintain().await;
        }
        for index in (STEP..=twins.index).step_by(STEP as usize) {
            let hidden = sql.ask(&twins.unsplit, &schema, index, FINGERPRINT).await;
            let removed = sql.ask(&twins.upkeep.shard, &schema, index, FINGERPRINT);
            assert_eq!(removed.await, hidden, "seed {seed}, index {index}");
            assert!(index != 4 * STEP || hidden != early, "seed {seed}");
        }
    }
}
