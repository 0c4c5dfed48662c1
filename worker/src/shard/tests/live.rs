//! Live tags through random lives of a shard: at every index their values are what their SQL gives
//! from scratch, whatever rows have come, moved, come back or were undone, and wherever they lie.

use std::collections::BTreeMap;

use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use tagma_core::catalog::{JobId, ProducerId};
use tagma_core::id::RowSeq;
use tagma_core::job::TagJobSpec;
use tagma_core::journal::{Departure, Retraction};
use tagma_core::schema::{TagDefinition, TagKind};
use tagma_core::segment::TagSlot;
use tagma_core::time::Zone;
use tagma_core::{AsOf, OneId, TagVersion, Value};
use tagma_sql::tables::EnginePeople;
use tagma_sql::{ShardAt, TagPart, TagSpec, run_tag};

use super::keyed::Sql;
use super::moved_rows::{moved_to, person};
use super::*;
use crate::exec::{
    Collect, JobOf, Leaver, Moving, Pack, Snapshot, collect_rows, keep_up_live, run_tags, tables,
};
use crate::tags::Tags;
use crate::testing::publish;

const LIVES: u64 = 4;
const STEPS: usize = 20;
/// Between entries: flushes and merges commit entries, too.
const APART: u64 = 40;
/// After so many steps tags are run.
const RUN_AFTER: usize = 5;

const TAGS: [(&str, TagKind, &str); 6] = [
    (
        "payments",
        TagKind::Int,
        "SELECT oneid, count(*) AS value FROM orders WHERE what = 'pay' GROUP BY oneid",
    ),
    (
        "spent",
        TagKind::Decimal {
            precision: 18,
            scale: 2,
        },
        "SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid",
    ),
    (
        "least",
        TagKind::Int,
        "SELECT oneid, min(amount) AS value FROM orders GROUP BY oneid",
    ),
    (
        "latest",
        TagKind::Timestamp,
        "SELECT oneid, max(ts) AS value FROM orders GROUP BY oneid",
    ),
    (
        "first_amount",
        TagKind::Int,
        "SELECT oneid, first_value(amount ORDER BY ts) AS value FROM orders GROUP BY oneid",
    ),
    (
        "last_event",
        TagKind::Category,
        "SELECT oneid, last_value(what ORDER BY ts) AS value FROM orders WHERE amount > 3 \
         GROUP BY oneid",
    ),
];

/// A published version of all tags.
struct Run {
    index: u64,
    manifest: String,
}

struct Life {
    world: World,
    upkeep: Maintenance,
    epoch: u64,
    sql: Sql,
    tags: Tags,
    random: StdRng,
    /// The newest entry.
    index: u64,
    /// Ordinals by whether they are alive.
    people: Vec<bool>,
    /// Who was merged away, into whom.
    merged: Vec<(u32, u32)>,
    runs: Vec<Run>,
    /// Spoils what was computed, before it is published.
    spoil: fn(&mut Pack),
}

impl Life {
    async fn new(seed: u64, spoil: fn(&mut Pack)) -> Self {
        let world = World::new();
        let upkeep = world.open(1).await;
        let sql = Sql::new(&world);
        let tags = Tags::new(world.store.clone(), 1 << 20, Arc::clone(&sql.threads));
        Self {
            world,
            upkeep,
            epoch: 1,
            sql,
            tags,
            random: StdRng::seed_from_u64(seed),
            index: 0,
            people: Vec::new(),
            merged: Vec::new(),
            runs: Vec::new(),
            spoil,
        }
    }

    async fn entry(&mut self, entry: TailEntry) {
        self.index = entry.index.0;
        self.world.home.append(shard_id(1), entry);
        self.world.catch_up(&self.upkeep.shard, self.index).await;
    }

    fn snapshot(&self, index: u64) -> Snapshot {
        Snapshot {
            shard: shard_id(1),
            state: self.upkeep.shard.state(),
            index: LogIndex(index),
        }
    }

    fn somebody(&mut self) -> Option<u32> {
        let alive = (0..).zip(&self.people).filter(|(_, alive)| **alive);
        let alive: Vec<u32> = alive.map(|(ordinal, _)| ordinal).collect();
        (!alive.is_empty()).then(|| alive[self.random.random_range(0..alive.len())])
    }

    /// People, and rows of which some are late and many of one moment.
    async fn rows(&mut self) {
        let first = self.people.len() as u32;
        let created = self.random.random_range(u32::from(first == 0)..5);
        self.people.resize((first + created) as usize, true);
        let mut rows = Vec::new();
        for _ in 0..self.random.random_range(0..12) {
            let ordinal = self.somebody().expect("there is somebody");
            let at = self.random.random_range(0..6);
            rows.push(order(ordinal, at, self.random.random_range(0..9)));
        }
        let index = self.index + APART;
        let entry = entry(shard_id(1), index, (first, created), &rows, &[]);
        self.entry(entry).await;
    }

    async fn collect(&self, whose: u32, origins: &[u32], bytes_max: usize) -> Moving {
        let leaver = Leaver {
            person: person(whose),
            origins: origins.iter().map(|origin| person(*origin)).collect(),
        };
        let collect = Collect {
            leavers: vec![leaver],
            tables: Vec::new(),
            bytes_max,
            hidden_only: false,
        };
        let snapshot = self.snapshot(self.index);
        let moving = collect_rows(&snapshot, &self.world.blocks(), &collect).await;
        moving.expect("collected")
    }

    /// Somebody's rows go to somebody else, all or a first portion.
    async fn merge(&mut self) {
        let (Some(loser), Some(survivor)) = (self.somebody(), self.somebody()) else {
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

    /// Who was merged away is alive again, and then has the rows that came in under it.
    async fn part(&mut self) {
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

    /// Some rows of some earlier entry are nobody's any more.
    async fn undo(&mut self) {
        let of = self.random.random_range(1..=self.index / APART) * APART;
        let seq = |row| RowSeq::new(LogIndex(of), row).expect("in range").0;
        let retraction = Retraction {
            load: ProducerId(self.index),
            rows: vec![(seq(0), seq(self.random.random_range(1..6)))],
        };
        let section = bytes::Bytes::from(encode_section(&SectionParts {
            retracted: Some(retraction),
            ..SectionParts::default()
        }));
        self.entry(TailEntry {
            index: LogIndex(self.index + APART),
            crc32c: crc32c::crc32c(&section),
            section,
        })
        .await;
    }

    /// What happens to a shard beside entries; no value may change by it.
    async fn upkeep(&mut self) {
        if self.random.random_bool(0.4) {
            flush(&mut self.upkeep).await.expect("flushes");
            if self.random.random_bool(0.5) {
                keep_up_live(&self.tags, &self.upkeep.shard).await;
            }
        }
        if self.random.random_bool(0.3) {
            self.upkeep.limits.runs_per_level = 1;
            while compact(&mut self.upkeep).await.expect("merges") {}
        }
        if self.random.random_bool(0.2) {
            // The next owner knows nothing but what is stored.
            self.epoch += 1;
            self.world.home.give(shard_id(1), self.epoch);
            self.upkeep = self.world.open(self.epoch).await;
            self.world.catch_up(&self.upkeep.shard, self.index).await;
            let threads = Arc::clone(&self.sql.threads);
            self.tags = Tags::new(self.world.store.clone(), 1 << 20, threads);
        }
    }

    async fn run(&mut self) {
        let definitions = TAGS.map(|(tag, kind, sql)| TagDefinition {
            live: true,
            ..TagDefinition::new(name(tag), kind, sql)
        });
        let job = JobOf {
            job: JobId(self.index),
            epoch: ShardEpoch(self.epoch),
            as_of: AsOf(0),
            spec: TagJobSpec {
                tags: definitions.to_vec(),
                ..self.job()
            },
            manifests: Vec::new(),
            format: tagma_engine::section::SectionFormat::Compact,
            local_shards: 1,
        };
        let snapshot = self.snapshot(self.index);
        let (threads, store) = (&self.sql.threads, &self.world.store);
        let pack = run_tags(threads, store, &self.tags, &snapshot, job).await;
        let mut pack = pack.expect("runs");
        (self.spoil)(&mut pack);
        self.runs.push(Run {
            index: self.index,
            manifest: publish(store, &pack, &TAGS.map(|(_, kind, _)| kind)).await,
        });
    }

    fn job(&self) -> TagJobSpec {
        TagJobSpec {
            tags: Vec::new(),
            tables: vec![orders()],
            published: Vec::new(),
            zone: "UTC".to_owned(),
            rules: Vec::new(),
            given: Vec::new(),
            filtered_tables: Default::default(),
            rewrites: Vec::new(),
        }
    }

    /// The values of a tag at an index by its SQL alone.
    async fn by_sql_alone(&self, index: u64, kind: TagKind, sql: &str) -> BTreeMap<u32, Value> {
        let snapshot = self.snapshot(index);
        let alive = snapshot.state.people.at(snapshot.index).expect("readable");
        let shard = ShardAt {
            shard: snapshot.shard,
            as_of: AsOf(0),
            tables: tables(&snapshot, &self.job(), Zone::UTC).expect("a zone"),
            people: Arc::new(EnginePeople::new(alive, Vec::new())),
        };
        let spec = TagSpec {
            name: name("scratch"),
            kind,
            sql: sql.to_owned(),
            zone: Zone::UTC,
            timeout: None,
            part: TagPart::Values,
            only: None,
        };
        let runtime = self.sql.threads.sql().clone();
        let run = self.sql.threads.run(async move {
            let mut values = BTreeMap::new();
            let mut sink = |person: OneId, value: Value| {
                values.insert(person.ordinal(), value);
                Ok(())
            };
            let run = run_tag(&runtime, &spec, &shard, &mut sink).await;
            run.map(|_| values)
        });
        run.await.expect("no panic").expect("runs")
    }

    /// The first tag whose live values are others than those of its SQL; of the tags every other
    /// one, so that they go on from different indexes.
    async fn difference(&self, run: &Run, index: u64, step: usize) -> Option<String> {
        for (tag, kind, sql) in TAGS.into_iter().skip(step % 2).step_by(2) {
            let slot = TagSlot {
                name: name(tag),
                kind,
                version: Some(TagVersion(1)),
            };
            let snapshot = self.snapshot(index);
            let section = snapshot.section(&self.tags, &slot, &run.manifest).await;
            let section = section.expect("follows").expect("was published");
            let everybody = 0..self.people.len() as u32;
            let value = |ordinal| (ordinal, section.value(ordinal).expect("readable"));
            let values = everybody.map(value).filter(|(_, value)| !value.is_null());
            let values: BTreeMap<u32, Value> = values.collect();
            let expected = self.by_sql_alone(index, kind, sql).await;
            if values != expected {
                let from = run.index;
                return Some(format!(
                    "`{tag}` from {from} at {index}: {values:?}, not {expected:?}"
                ));
            }
        }
        None
    }

    /// Lives, and compares as it goes: the newest index, and any that was there since the run.
    async fn go(&mut self) -> Option<String> {
        for step in 0..STEPS {
            match self.random.random_range(0..10) {
                _ if step < 2 => self.rows().await,
                0..6 => self.rows().await,
                6 | 7 => self.merge().await,
                8 => self.part().await,
                _ => self.undo().await,
            }
            self.upkeep().await;
            if step == RUN_AFTER || step == STEPS / 2 {
                self.run().await;
            }
            let found = self.any_difference(step).await;
            if found.is_some() {
                return found;
            }
        }
        None
    }

    async fn any_difference(&self, step: usize) -> Option<String> {
        for run in &self.runs {
            let any = run.index + (self.index - run.index) * (step as u64 % 4) / 4;
            for index in [self.index, any] {
                let found = self.difference(run, index, step).await;
                if found.is_some() {
                    return found;
                }
            }
        }
        None
    }
}

#[tokio::test]
async fn live_values_are_those_of_the_sql_at_every_index() {
    for seed in 0..LIVES {
        let mut life = Life::new(seed, |_| ()).await;
        let difference = life.go().await;
        assert_eq!(difference, None, "seed {seed}");
    }
}

/// Bugs that are put back on purpose are found.
async fn is_found(spoil: fn(&mut Pack)) {
    for seed in 0..LIVES {
        if Life::new(seed, spoil).await.go().await.is_some() {
            return;
        }
    }
    panic!("the bug was not found in {LIVES} lives");
}

#[tokio::test]
async fn known_bug_rows_of_the_run_taken_in_twice_is_found() {
    is_found(|pack| {
        for tag in &mut pack.result.tags {
            let base = tag.live.as_mut().expect("is live");
            base.index = LogIndex(base.index.0 - 1);
        }
    })
    .await;
}

#[tokio::test]
async fn known_bug_late_rows_taken_for_the_last_is_found() {
    is_found(|pack| {
        for tag in &mut pack.result.tags {
            tag.moments = None;
        }
    })
    .await;
}
