//! Random entries and maintenance of one shard, with a table of every kind.

use arrow::array::{ArrayRef, Int64Array, StringArray, TimestampMicrosecondArray};
use rand::RngExt;
use rand::rngs::StdRng;
use tagma_core::catalog::{CreatedPeople, ProducerId};
use tagma_core::id::RowSeq;
use tagma_core::journal::{Departure, Retraction};
use tagma_core::row_changes::{CutoffMove, RowChange, RowCutoff, RowSet};
use tagma_core::schema::{TableKind, TableSchema};
use tagma_core::time::Zone;

use super::super::moved_rows::{moved_to, person, rows_of};
use super::super::undone::seq;
use super::super::*;
use crate::exec::{Collect, Moving};
use crate::testing::{order_stream, stream};

/// The distance between the log indexes of entries, which leaves indexes for the commits of
/// manifests.
pub(super) const APART: u64 = 200;
pub(super) const DAY: i64 = 86_400_000_000;
const EVENTS: [&str; 3] = ["pay", "refund", "gift"];

/// A table of every kind, each with the columns of `orders`. Rows of `claims` are outranked and
/// replaced.
pub(super) fn tables() -> Vec<TableSchema> {
    let kinds = [
        ("orders", TableKind::Events),
        ("cards", TableKind::Attributes),
        ("tickets", TableKind::Keyed),
        ("claims", TableKind::Keyed),
        ("prices", TableKind::Reference),
    ];
    let table = |(table_name, kind): (&str, TableKind)| {
        let mut table = orders();
        (table.name, table.kind) = (name(table_name), kind);
        table.timezone = Some("UTC".to_owned());
        table.event = table.event.filter(|_| kind == TableKind::Events);
        if kind.has_key() {
            (table.key, table.version) = (vec![name("what")], table.time.take());
        }
        table
    };
    kinds.map(table).into()
}

pub(super) struct History {
    pub(super) world: World,
    pub(super) upkeep: Maintenance,
    pub(super) random: StdRng,
    /// The index of the newest entry.
    pub(super) index: u64,
    /// The last microsecond of the current day.
    pub(super) now: i64,
    /// Results below this index have changed since they were recorded, or cannot be read.
    pub(super) stable_from: u64,
    /// By ordinal, whether the person is alive.
    pub(super) people: Vec<bool>,
    pub(super) erased: BTreeSet<u32>,
    /// The merged people, as (alias, survivor).
    merged: Vec<(u32, u32)>,
    /// The `_seq` of the rows of `claims`.
    claims: Vec<i64>,
    /// The rows of the last export of `claims`, and their `_seq`.
    exported: Vec<Order>,
    exported_seqs: Vec<i64>,
    cutoff: RowCutoff,
}

impl History {
    pub(super) async fn new(random: StdRng) -> Self {
        let (world, mut tables) = (World::new(), tables());
        world.home.declare(tables.remove(0));
        for table in tables {
            world.home.add_table(table);
        }
        Self {
            upkeep: world.open(1).await,
            world,
            random,
            index: 0,
            now: 20_000 * DAY - 1,
            stable_from: 0,
            people: Vec::new(),
            erased: BTreeSet::new(),
            merged: Vec::new(),
            claims: Vec::new(),
            exported: Vec::new(),
            exported_seqs: Vec::new(),
            cutoff: RowCutoff::default(),
        }
    }

    pub(super) fn snapshot(&self, index: u64) -> Snapshot {
        snapshot(&self.upkeep.shard, index)
    }

    /// Appends one or two entries of a random kind.
    pub(super) async fn change(&mut self) {
        match self.random.random_range(0..20) {
            0..9 => self.rows().await,
            9..12 => self.merge().await,
            12..14 => self.unmerge().await,
            14..16 => self.undo().await,
            16 | 17 => self.erase().await,
            18 => self.expire().await,
            _ => self.replace().await,
        }
    }

    pub(super) async fn append(&mut self, parts: &SectionParts) {
        self.entry(tail_entry(self.index + APART, parts)).await;
    }

    async fn entry(&mut self, entry: TailEntry) {
        self.index = entry.index.0;
        self.world.home.append(shard_id(1), entry);
        self.world.catch_up(&self.upkeep.shard, self.index).await;
    }

    fn any_person(&mut self) -> Option<u32> {
        let alive = (0..).zip(&self.people).filter(|(_, alive)| **alive);
        let alive: Vec<u32> = alive.map(|(ordinal, _)| ordinal).collect();
        (!alive.is_empty()).then(|| alive[self.random.random_range(0..alive.len())])
    }

    /// Appends new people and rows of some tables, with deletions and outranked rows.
    pub(super) async fn rows(&mut self) {
        let first = self.people.len() as u32;
        let count = self.random.random_range(1..if first == 0 { 12 } else { 4 });
        self.people.resize((first + count) as usize, true);
        let shard = shard_id(1);
        let mut parts = SectionParts {
            created: Some(CreatedPeople {
                shard,
                first,
                count,
            }),
            ..SectionParts::default()
        };
        let mut next_row = 0;
        for table in tables() {
            let share = if table.kind.is_of_people() { 0.6 } else { 0.2 };
            if first > 0 && !self.random.random_bool(share) {
                continue;
            }
            let rows = self.random.random_range(1..if first == 0 { 16 } else { 6 });
            let mut change = RowChange::new(table.name.clone());
            if table.kind != TableKind::Events && self.random.random_bool(0.4) {
                change.deletions = RowSet::of(&[next_row]);
            }
            if table.name.as_str() == "claims" {
                let index = self.index + APART;
                let new = (next_row..next_row + rows).map(|row| seq(index, row as u32));
                self.claims.extend(new);
                let loser = self.claims[self.random.random_range(0..self.claims.len())];
                change.outranked = RowSet::of(&[loser]);
                change.is_complete = self.random.random_bool(0.2);
            }
            let columns = self.columns(table.kind, rows);
            parts.tables.push((table.name, stream(next_row, columns)));
            parts.row_changes.push(change);
            next_row += rows;
        }
        self.append(&parts).await;
    }

    /// Loads the rows of the last export of `claims` again, with a new row and a few changes.
    pub(super) async fn export(&mut self) {
        let Some(buyer) = self.any_person() else {
            return;
        };
        let mut rows = self.exported.clone();
        for row in &mut rows {
            if !self.people[row.0 as usize] || self.random.random_bool(0.1) {
                row.0 = buyer;
            }
            row.3 += i64::from(self.random.random_bool(0.1));
        }
        let what = EVENTS[self.random.random_range(0..EVENTS.len())];
        rows.push((buyer, self.now + DAY, what, self.random.random_range(1..10)));
        if self.random.random_bool(0.2) {
            rows.reverse();
        }
        let outranked = self.exported_seqs.clone();
        self.exported_seqs = self.outrank_claims(&rows, &outranked).await;
        self.exported = rows;
    }

    /// Appends rows to `claims` that outrank others, and returns their `_seq`.
    pub(super) async fn outrank_claims(&mut self, rows: &[Order], outranked: &[i64]) -> Vec<i64> {
        let parts = SectionParts {
            tables: vec![(name("claims"), order_stream(shard_id(1), 0, rows))],
            row_changes: vec![RowChange {
                outranked: RowSet::of(outranked),
                ..RowChange::new(name("claims"))
            }],
            ..SectionParts::default()
        };
        self.append(&parts).await;
        let seqs = Vec::from_iter((0..rows.len() as u32).map(|row| seq(self.index, row)));
        self.claims.extend(&seqs);
        seqs
    }

    /// The columns of `rows` random rows. Many have the same time; some are late, and some are from
    /// tomorrow.
    fn columns(&mut self, kind: TableKind, rows: i64) -> Vec<(&'static str, ArrayRef)> {
        let (mut oneids, mut times) = (Vec::new(), Vec::new());
        let (mut events, mut amounts) = (Vec::new(), Vec::new());
        for _ in 0..rows {
            let owner = self.any_person().filter(|_| kind.is_of_people());
            oneids.push(owner.map_or(0, |ordinal| person(ordinal).get()));
            times.push(self.now - DAY / 2 - self.random.random_range(-1..5) * DAY);
            events.push(EVENTS[self.random.random_range(0..EVENTS.len())]);
            amounts.push(Some(self.random.random_range(0..10)).filter(|amount| *amount > 0));
        }
        let times = TimestampMicrosecondArray::from(times).with_timezone("UTC");
        vec![
            ("oneid", Arc::new(Int64Array::from(oneids))),
            ("paid_at", Arc::new(times)),
            ("what", Arc::new(StringArray::from(events))),
            ("amount", Arc::new(Int64Array::from(amounts))),
        ]
    }

    async fn collect(&self, whose: u32, origins: &[u32], bytes_max: usize) -> Moving {
        let wanted = Collect {
            bytes_max,
            ..rows_of(&[whose], origins)
        };
        self.world
            .collect(&self.upkeep.shard, self.index, &wanted)
            .await
    }

    /// Merges a random person into another, moving all their rows or only the earliest.
    async fn merge(&mut self) {
        let (Some(loser), Some(survivor)) = (self.any_person(), self.any_person()) else {
            return;
        };
        if loser == survivor {
            return;
        }
        let bytes = usize::from(self.random.random_bool(0.3));
        let moving = self.collect(loser, &[], bytes).await;
        let departure = Departure {
            below: moving.below,
            ..Departure::of_all(loser)
        };
        if departure.is_whole() {
            self.people[loser as usize] = false;
            self.merged.push((loser, survivor));
        }
        let people = PeopleMoves {
            left: vec![departure],
            ..PeopleMoves::default()
        };
        let entry = moved_to(self.index + APART, &moving, survivor, people);
        self.entry(entry).await;
    }

    /// Revives the person who was last merged away, and then moves their rows back.
    async fn unmerge(&mut self) {
        let Some((loser, survivor)) = self.merged.pop() else {
            return;
        };
        self.people[loser as usize] = true;
        let people = PeopleMoves {
            revived: vec![loser],
            ..PeopleMoves::default()
        };
        let entry = moved_to(self.index + APART, &Moving::default(), loser, people);
        self.entry(entry).await;
        if !self.people[survivor as usize] {
            return;
        }
        let moving = self.collect(survivor, &[loser], 0).await;
        let departure = Departure {
            ordinal: survivor,
            origins: Some(vec![person(loser)]),
            below: Some(RowSeq::end_of(LogIndex(self.index)).0),
        };
        let people = PeopleMoves {
            left: vec![departure],
            ..PeopleMoves::default()
        };
        let entry = moved_to(self.index + APART, &moving, loser, people);
        self.entry(entry).await;
    }

    /// Undoes the first rows of a random earlier entry.
    async fn undo(&mut self) {
        let of = self.random.random_range(1..=self.index / APART) * APART;
        let retraction = Retraction {
            load: ProducerId(self.index),
            rows: vec![(seq(of, 0), seq(of, self.random.random_range(1..20)))],
        };
        let parts = SectionParts {
            retracted: Some(retraction),
            ..SectionParts::default()
        };
        self.append(&parts).await;
    }

    async fn erase(&mut self) {
        let Some(ordinal) = self.any_person() else {
            return;
        };
        self.people[ordinal as usize] = false;
        self.erased.insert(ordinal);
        self.entry(erasure(self.index + APART, &[ordinal], &[]))
            .await;
    }

    /// Expires the orders that are older than three days, at every index.
    async fn expire(&mut self) {
        let at = CutoffMove {
            now_us: self.now,
            zone: Zone::UTC,
            arrived_before: 0,
            end_seq: seq(self.index + APART, 0),
        };
        let max_age = "3d".parse().expect("an age");
        self.cutoff = self.cutoff.moved(&orders(), Some(max_age), at);
        self.change_rows(RowChange {
            cutoff: Some(self.cutoff.clone()),
            ..RowChange::new(name("orders"))
        })
        .await;
        self.stable_from = self.index;
    }

    /// Replaces the older half of `claims`.
    async fn replace(&mut self) {
        self.change_rows(RowChange {
            replaced_before: Some(self.claims[self.claims.len() / 2]),
            ..RowChange::new(name("claims"))
        })
        .await;
    }

    async fn change_rows(&mut self, change: RowChange) {
        let parts = SectionParts {
            row_changes: vec![change],
            ..SectionParts::default()
        };
        self.append(&parts).await;
    }

    /// Randomly performs maintenance and restarts, which change no value. Returns whether the
    /// worker has restarted.
    pub(super) async fn maintain(&mut self) -> bool {
        if self.random.random_bool(0.05) {
            self.upkeep.shard.raise_floor(LogIndex(self.index));
            self.stable_from = self.index;
        }
        if self.random.random_bool(0.4) {
            flush(&mut self.upkeep).await.expect("flushes");
            drop_undone(&mut self.upkeep).await.expect("rewrites");
        }
        if self.random.random_bool(0.3) {
            self.upkeep.limits.runs_per_level = 1;
            while compact(&mut self.upkeep).await.expect("compacts") {}
        }
        let restarts = self.random.random_bool(0.15);
        if restarts {
            let epoch = self.upkeep.epoch.0 + 1;
            self.world.home.give(shard_id(1), epoch);
            self.upkeep = self.world.open(epoch).await;
            self.world.catch_up(&self.upkeep.shard, self.index).await;
        }
        restarts
    }
}
