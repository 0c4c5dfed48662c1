//! Kept blocks against the same reads from storage, over random histories of a shop.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use arrow::array::{ArrayRef, AsArray};
use arrow::datatypes::TimestampMicrosecondType;
use datafusion::common::ScalarValue;
use datafusion::execution::memory_pool::MemoryConsumer;
use datafusion::logical_expr::{Expr, ident, lit};
use futures::TryStreamExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use tagma_blocks::Block;
use tagma_core::catalog::ProducerId;
use tagma_core::id::{Owners, RowSeq, guest_slot};
use tagma_core::journal::{ErasedData, Retraction};
use tagma_core::row_changes::{RowChange, RowCutoff, RowSet};
use tagma_core::schema::{Column, ColumnType, TableKind, TableSchema};
use tagma_core::{LogIndex, OneId};

use super::BlockCache;
use super::{ALL_ONEIDS, BlockRead, table_blocks};
use crate::arrow_types::{FROM, ONEID, SEQ};
use crate::run::encode_run;
use crate::runtime::Extension;
use crate::tables::orders::tests::{Shop, StoredRow, batch};
use crate::tables::{Left, TableAt, TableHistory, scan_context};
use crate::test_world::{DAY, MARCH, block_on, name, options, person, shard, table};

/// The stored tables, each with its table-wide key.
const TABLES: [(&str, Option<&str>); 4] = [
    ("orders", Some("id")),
    ("items", Some("item")),
    ("flat", None),
    ("products", None),
];

/// The sources of the derived tables.
const SOURCES: [&str; 4] = [
    "table: orders, total: total, lines: {table: items, where: qty > 0, amount: price * qty}",
    "table: flat, occurrence: id, total: total, lines: {amount: price}, where: state <> 'void'",
    "table: flat, occurrence: id, total: total, lines: {table: elements, amount: price}",
    "table: flat, occurrence: id, amount: price",
];

/// There are so many owners. A chunk has three.
const OWNERS: u32 = 18;
const PEOPLE_STEP: u32 = 22_000;

/// A shard whose log entries a test applies.
struct History {
    shop: Shop,
    random: StdRng,
    /// The last entry.
    index: u64,
    history: TableHistory,
    /// By table, the rows that are not undone, at their current owners.
    rows: [Vec<StoredRow>; 4],
}

fn owner(number: u32) -> i64 {
    match number % OWNERS {
        guest @ 0..2 => guest_slot(u64::from(guest) << 17),
        other => person(other * PEOPLE_STEP).get(),
    }
}

fn number(row: &StoredRow, column: &str) -> i64 {
    row.get(column).unwrap().parse().unwrap()
}

fn end_of(index: u64) -> i64 {
    RowSeq::end_of(LogIndex(index)).0
}

impl History {
    fn new(seed: u64) -> Self {
        let mut shop = Shop::new();
        shop.tables.push(TableSchema {
            key: vec![name("qty")],
            ..table("products", TableKind::Reference)
        });
        for (name, _) in TABLES {
            shop.store(name, Vec::new(), 0);
        }
        let mut history = Self {
            shop,
            random: StdRng::seed_from_u64(seed),
            index: 1,
            history: TableHistory {
                shard: shard(),
                floor: LogIndex(1),
                deleted: LogIndex::ZERO,
            },
            rows: Default::default(),
        };
        (0..TABLES.len()).for_each(|table| history.load(table, 60));
        history
    }

    fn tables(&mut self) -> &mut [TableAt] {
        &mut self.shop.world.tables[1..]
    }

    /// Rows with the columns of any table. Times and `_seq`s often tie.
    fn load(&mut self, table: usize, count: u32) {
        let mut rows = Vec::new();
        for position in 0..count {
            let mut below = |end: u32| self.random.random_range(0..end);
            let id = below(50);
            let at = MARCH + i64::from(id % 2 + u32::from(below(8) == 0)) * DAY;
            let oneid = owner(id + u32::from(below(8) == 0));
            let seq = RowSeq::new(LogIndex(self.index), position).unwrap().0;
            let row = StoredRow::default().with(ONEID, if table == 3 { 0 } else { oneid });
            let row = row.with(SEQ, seq).with("id", id).with("item", below(150));
            let row = row.with("at", at).with("_parent_time", at);
            let row = row.with("qty", below(4)).with("price", below(9));
            let state = ["paid".into(), "void".into(), format!("new-{}", self.index)];
            let row = row.with("state", &state[below(3) as usize]);
            let lines = format!(r#"[{{"price":{}}},{{"price":{}}}]"#, below(9), below(9));
            let row = row.with("products", lines);
            rows.push(row.with(["total", "other"][below(2) as usize], below(30)));
        }
        self.arrive(table, &rows);
    }

    fn arrive(&mut self, table: usize, rows: &[StoredRow]) {
        self.rows[table].extend_from_slice(rows);
        let at = &mut self.tables()[table];
        at.hot.push(batch(&at.schema, rows));
    }

    fn change(&mut self, table: usize, set: impl FnOnce(&mut RowChange)) {
        let mut change = RowChange::new(name(TABLES[table].0));
        set(&mut change);
        let index = LogIndex(self.index);
        self.tables()[table].hidden.apply(index, &change);
    }

    /// Outranks all rows of a table-wide key but the last, and that too if it is a deletion.
    fn rank(&mut self, table: usize, key: &str) {
        let rows = self.rows[table].iter();
        let rows = BTreeMap::from_iter(rows.map(|row| (number(row, SEQ), number(row, key))));
        let mut outranked = Vec::from_iter(self.tables()[table].hidden.deletions().iter());
        let mut seen = BTreeSet::new();
        let older = rows.iter().rev().filter(|(_, key)| !seen.insert(**key));
        outranked.extend(older.map(|(seq, _)| *seq));
        outranked.sort_unstable();
        outranked.dedup();
        self.change(table, |change| {
            change.outranked = RowSet::of(&outranked);
            change.is_complete = true;
        });
    }

    fn merge(&mut self, loser: OneId, winner: OneId) {
        let left = Left {
            at: LogIndex(self.index),
            origins: None,
            below: None,
        };
        for table in 0..TABLES.len() {
            Arc::make_mut(&mut self.tables()[table].departed).leave(loser, left.clone());
            let own = self.rows[table].extract_if(.., |row| number(row, ONEID) == loser.get());
            let moved = own.map(|row| row.with(ONEID, winner.get()).with(FROM, self.index));
            let moved = Vec::from_iter(moved);
            self.arrive(table, &moved);
        }
    }

    fn undo(&mut self, entry: u64) {
        let seqs = end_of(entry - 1)..end_of(entry);
        let retraction = Retraction {
            load: ProducerId(entry),
            rows: vec![(seqs.start, seqs.end)],
        };
        let index = LogIndex(self.index);
        for table in 0..TABLES.len() {
            self.rows[table].retain(|row| !seqs.contains(&number(row, SEQ)));
            Arc::make_mut(&mut self.tables()[table].retracted).retract(index, retraction.clone());
        }
    }

    fn erase(&mut self, person: OneId) {
        let data = ErasedData {
            people: RowSet::of(&[person.get()]),
            rows: RowSet::default(),
        };
        let index = LogIndex(self.index);
        for table in self.tables() {
            Arc::make_mut(&mut table.erased).add(shard(), index, data.clone());
        }
    }

    fn flush(&mut self, table: usize) {
        let key = format!("{table}-{}", self.index);
        let at = &mut self.tables()[table];
        let hot = std::mem::take(&mut at.hot);
        if hot.iter().any(|batch| batch.num_rows() > 0) {
            let run = encode_run(&at.schema, &hot, &options(&key, 4)).unwrap();
            let run = Arc::new(self.shop.world.put(run));
            self.tables()[table].runs.push(run);
        }
    }

    /// Applies a random entry, or some maintenance.
    fn step(&mut self) {
        self.index += 1;
        let random = &mut self.random;
        let table = random.random_range(0..TABLES.len());
        let earlier = random.random_range(2..=self.index);
        let people = random.random_range(2..OWNERS);
        let people = [people, people + 1].map(|own| person(own * PEOPLE_STEP));
        let first_rows = end_of(0) + random.random_range(0..20);
        let latest = self.rows[table].last().map_or(0, |row| number(row, SEQ));
        match random.random_range(0..40) {
            0..3 => self.merge(people[0], people[1]),
            3..5 => self.merge(people[1], people[0]),
            5..8 => self.undo(earlier),
            8..13 => self.flush(table),
            13 => self.erase(people[0]),
            14 => {
                let mut cutoff = RowCutoff::default();
                cutoff.arrived_before = first_rows;
                self.change(table, |change| change.cutoff = Some(cutoff));
            }
            15..18 => {
                // A replacement, and its undo.
                self.change(table, |change| change.replaced_before = Some(latest));
                self.index += 1;
                self.change(table, |change| change.replaced_before = Some(0));
            }
            18..20 => {
                self.load(table, 1);
                let marker = RowSet::of(&[end_of(self.index - 1)]);
                self.change(table, |change| change.deletions = marker);
            }
            20 => {
                let floor = self.history.floor.max(LogIndex(earlier - 1));
                self.history.floor = floor;
                self.tables()
                    .iter_mut()
                    .for_each(|at| at.hidden.fold(floor));
            }
            21..23 => {
                let later = Instant::now() + Duration::from_secs(600);
                self.shop
                    .world
                    .runtime
                    .extension::<BlockCache>()
                    .trim(later);
            }
            _ => self.load(table, 3),
        }
        self.rank_all();
    }

    fn rank_all(&mut self) {
        for (table, (_, key)) in TABLES.into_iter().enumerate() {
            key.into_iter().for_each(|key| self.rank(table, key));
        }
    }

    /// The stored tables, the flat one as each other kind, the derived ones, and some for guests.
    fn views(&self) -> Vec<TableAt> {
        let mut views = self.shop.world.tables[1..].to_vec();
        for (kind, key) in [
            (TableKind::Attributes, None),
            (TableKind::Keyed, Some("id")),
        ] {
            let mut converted = views[2].clone();
            let schema = Arc::make_mut(&mut converted.schema);
            schema.kind = kind;
            schema.key.extend(key.map(name));
            views.push(converted);
        }
        views.extend(SOURCES.map(|source| self.shop.derived(source)));
        views.extend([0, 6].map(|view| views[view].clone().with_owners(Owners::Guests)));
        views
    }

    /// The OneIDs and the columns of `read`, at `index`.
    fn read(&self, mut read: BlockRead, index: u64, is_kept: bool) -> (Vec<i64>, Vec<ArrayRef>) {
        let history = is_kept.then_some(self.history);
        read.at.history = history;
        read.at.index = LogIndex(index);
        for input in &mut read.at.inputs {
            input.history = history;
            input.index = LogIndex(index);
        }
        read.at = read.at.resolved();
        let context = scan_context(&self.shop.world.runtime);
        let config = context.session_config().clone().with_batch_size(3);
        let source = table_blocks(read, &Arc::new(context.with_session_config(config))).unwrap();
        let mut blocks: Vec<Block> = block_on(source.blocks.try_collect()).unwrap();
        blocks.push(source.empty);
        let all = Block::concat(&blocks).unwrap();
        let columns = all.columns.iter().map(|column| column.to_arrow().unwrap());
        (all.people.values().to_vec(), columns.collect())
    }

    /// Reads some columns and people of `at`, with and without the cache. Returns the rows read.
    fn check(&mut self, at: TableAt, context: &str) -> usize {
        let random = &mut self.random;
        let columns = at.schema.columns.sample(random, 2);
        let mut read = whole(&at, &Vec::from_iter(columns.map(|own| own.name.as_str())));
        if random.random_ratio(1, 4) {
            let start = owner(random.random_range(0..OWNERS));
            read.oneids = start..start + i64::from(5 * PEOPLE_STEP);
        }
        if random.random_ratio(1, 8) {
            let people = (0..OWNERS).step_by(2).map(|own| own * PEOPLE_STEP);
            read.row_scope = Some(Arc::new(people.collect()));
        }
        let lag = [0, 0, 0, 1, 2, 5].choose(random).unwrap();
        let index = self.index.saturating_sub(*lag).max(self.history.floor.0);
        let runtime = &self.shop.world.runtime;
        let others = MemoryConsumer::new("other queries").register(runtime.memory_pool());
        if random.random_ratio(1, 6) {
            let room = random.random_range(0..runtime.extension::<BlockCache>().bytes() + 20_000);
            others.grow(runtime.memory_bytes() / 4 * 3 - room);
            runtime.extension::<BlockCache>().trim(Instant::now());
        }
        let mut expected = self.read(read.clone(), index, false);
        let found = self.read(read.clone(), index, true);
        let context = format!("{context}, {:?} at {index}", read.names);
        assert_eq!(found, expected, "{context}");
        if let Some(scope) = read.row_scope.take() {
            expected = self.read(read, index, false);
            let is_visible = |own: OneId| scope.contains(own.ordinal());
            let visible = |oneid: &i64| OneId::from_i64(*oneid).is_some_and(is_visible);
            expected.0.retain(visible);
            assert_eq!(found.0, expected.0, "{context}");
        }
        found.0.len()
    }
}

fn whole(at: &TableAt, names: &[&str]) -> BlockRead {
    BlockRead {
        at: at.clone(),
        names: names.iter().map(ToString::to_string).collect(),
        filters: Vec::new(),
        oneids: ALL_ONEIDS,
        row_scope: None,
        needs_order: true,
    }
}

#[test]
fn kept_blocks_equal_the_stored_rows_after_any_history() {
    for seed in 0..12 {
        let mut history = History::new(seed);
        history.rank_all();
        let mut rows = 0;
        for _ in 0..60 {
            history.step();
            if history.random.random_ratio(2, 3) {
                let mut views = history.views();
                let at = views.swap_remove(seed as usize % views.len());
                rows += history.check(at, &format!("seed {seed}"));
            }
        }
        assert!(rows > 20, "seed {seed}: {rows}");
    }
}

#[test]
fn the_newest_rows_of_kept_blocks_are_those_that_a_time_filter_leaves() {
    let mut skipped = 0;
    for seed in 0..6 {
        let mut history = History::new(seed);
        history.rank_all();
        for step in 0..60 {
            if step % 3 == 0 {
                history.step();
            }
            let at = history.views().swap_remove(6 * (seed as usize % 2));
            let all = whole(&at, &["at", ["state", "id"][step % 2]]);
            let stored = history.read(all.clone(), history.index, false);
            let Some(first) = times(&stored.1[0]).choose(&mut history.random).copied() else {
                continue;
            };
            let literal = ScalarValue::TimestampMicrosecond(first, Some("UTC".into()));
            let filters = vec![ident("at").gt_eq(lit(literal))];
            let kept = history.read(BlockRead { filters, ..all }, history.index, true);
            skipped += stored.0.len() - kept.0.len();
            let passing = |(people, columns): &(Vec<i64>, Vec<ArrayRef>)| {
                let rows = times(&columns[0]).into_iter().zip(people.clone());
                let texts = columns[1]
                    .as_string::<i32>()
                    .iter()
                    .map(|own| own.map(String::from));
                let rows = rows.zip(texts);
                Vec::from_iter(rows.filter(|((time, _), _)| first.is_some() && *time >= first))
            };
            assert_eq!(passing(&kept), passing(&stored), "seed {seed}, step {step}");
        }
    }
    assert!(skipped > 100, "{skipped}");
}

fn times(column: &ArrayRef) -> Vec<Option<i64>> {
    column
        .as_primitive::<TimestampMicrosecondType>()
        .iter()
        .collect()
}

#[test]
fn kept_rows_are_not_read_again_until_a_purge_an_erasure_or_a_deletion() {
    let removals: [fn(&mut History); 3] = [
        |history| history.shop.world.runtime.clear_caches(),
        |history| history.erase(person(2 * PEOPLE_STEP)),
        |history| history.history.deleted = LogIndex(history.index),
    ];
    for remove in removals {
        let mut history = History::new(0);
        let read = |history: &History, is_kept| {
            let orders = &history.shop.world.tables[1];
            history.read(whole(orders, &["state"]), history.index, is_kept)
        };
        let kept = read(&history, true);
        // No shard loses rows like this, so only the cache still has them.
        let hot = history.tables()[0].hot.last_mut().unwrap();
        *hot = hot.slice(0, 9);
        history.index += 1;
        assert_eq!(read(&history, true), kept);
        remove(&mut history);
        let stored = read(&history, false);
        assert!(stored != kept && read(&history, true) == stored);
        history.shop.world.runtime.clear_caches();
        assert_eq!(
            history.shop.world.runtime.extension::<BlockCache>().bytes(),
            0
        );
    }
}

#[test]
fn a_read_of_the_newest_arrivals_keeps_no_blocks() {
    let history = History::new(0);
    let mut with_arrivals = history.shop.world.tables[1].clone();
    Arc::make_mut(&mut with_arrivals.schema)
        .columns
        .push(Column::new(name(SEQ), ColumnType::Int));
    let kept_bytes = |filters: &[Expr]| {
        let mut read = whole(&with_arrivals, &["state"]);
        read.filters = filters.to_vec();
        for _ in 0..3 {
            history.read(read.clone(), history.index, true);
        }
        history.shop.world.runtime.extension::<BlockCache>().bytes()
    };
    assert_eq!(kept_bytes(&[ident(SEQ).gt_eq(lit(1_i64))]), 0);
    assert!(kept_bytes(&[]) > 0);
}
