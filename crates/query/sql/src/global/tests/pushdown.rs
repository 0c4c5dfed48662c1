//! Queries over the engine's people return the same as over people in maps, which DataFusion
//! filters and aggregates by itself.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use arrow::datatypes::SchemaRef;
use datafusion::execution::memory_pool::MemoryConsumer;
use futures::TryStreamExt;
use tagma_core::catalog::codec;
use tagma_core::schema::{Name, TagKind};
use tagma_core::{AsOf, ErrorKind, LogIndex, OneId, Ordinal, ShardId, Value};
use tagma_engine::alive::LiveBitmap;
use tagma_engine::section::{SectionBuilder, SectionFormat, TagSection};

use super::cluster::{asked_of, chance, texts};
use crate::global::Question;
use crate::global::pushdown::TagAggregate;
use crate::session::Stop;
use crate::tables::{EnginePeople, EngineTag, PeopleError, PeopleSource, TagReader};
use crate::tag_run::ShardAt;
use crate::test_world::{DAY, FakePeople, MARCH, World, block_on, chain, name, zone};

const WORDS: [&str; 8] = ["a", "ab", "A", "", "上海", "a\nb", "a%", "b_"];
const DECIMAL: TagKind = TagKind::Decimal {
    precision: 12,
    scale: 2,
};
const TAGS: [(&str, TagKind); 11] = [
    ("vip", TagKind::Bool),
    ("city", TagKind::Category),
    ("gender", TagKind::Category),
    ("nick", TagKind::Text),
    ("age", TagKind::Int),
    ("huge", TagKind::Int),
    ("ltv", DECIMAL),
    ("born", TagKind::Date),
    ("seen", TagKind::Timestamp),
    ("likes", TagKind::Set),
    ("unpublished", TagKind::Int),
];

/// The people of the last chunk are newer than the tags.
const TAGGED: u32 = 5 * 65_536;

fn value(tag: &str, seed: u32) -> Value {
    let word = |seed| WORDS[chance(seed, 8) as usize].to_owned();
    let number = |below| i64::from(chance(seed, below));
    match tag {
        "vip" => Value::Bool(number(2) == 0),
        "city" | "nick" => Value::Text(word(seed)),
        "gender" => Value::Text(["F", "M"][chance(seed, 2) as usize].into()),
        "age" => Value::Int((number(9) * 5 - 5).into()),
        "huge" => Value::Int([i64::MIN, 0, i64::MAX, i64::MAX][chance(seed, 4) as usize].into()),
        "ltv" => Value::Decimal {
            unscaled: (number(12) * 25 - 50).into(),
            scale: 2,
        },
        "born" => Value::Date(20_511 + number(5) as i32),
        "seen" => Value::Timestamp(MARCH + (number(12) - 6) * DAY / 6),
        _ => Value::Set(Vec::from_iter(BTreeSet::from([word(seed), word(seed + 1)]))),
    }
}

/// The engine's people, and whether DataFusion has scanned all of them.
#[derive(Debug)]
struct Watched(EnginePeople, Arc<AtomicBool>);

impl PeopleSource for Watched {
    fn alive(&self, from: Ordinal, limit: usize, out: &mut Vec<u32>) -> Result<(), PeopleError> {
        self.1.store(true, Ordering::Relaxed);
        self.0.alive(from, limit, out)
    }

    fn is_alive(&self, ordinal: Ordinal) -> Result<bool, PeopleError> {
        self.0.is_alive(ordinal)
    }

    fn engine(&self) -> Option<&EnginePeople> {
        Some(&self.0)
    }

    fn tags(&self) -> Vec<(Name, TagKind)> {
        self.0.tags()
    }

    fn tag(&self, name: &str) -> Result<Option<Arc<dyn TagReader>>, PeopleError> {
        self.0.tag(name)
    }
}

/// The same people twice. Shard 2 has the compact format and a row scope.
fn people(shard: u32, middle: Range<u32>) -> (FakePeople, EnginePeople) {
    let ranges = [0..150, middle, 250_000..250_050, TAGGED..TAGGED + 9];
    let all = || ranges.clone().into_iter().flatten();
    let may_die = |ordinal: u32| ordinal > 150 && ordinal / 65_536 != 1;
    let is_dead = |ordinal: &u32| may_die(*ordinal) && chance(ordinal + shard, 9) == 0;
    let mut live = LiveBitmap::new();
    let applied = live.apply(LogIndex(1), ranges.clone(), all().filter(is_dead));
    applied.expect("in order");
    let is_seen = |ordinal: &u32| !is_dead(ordinal) && (shard == 1 || chance(*ordinal, 3) > 0);
    let mut fake = FakePeople {
        alive: all().filter(is_seen).collect(),
        ..FakePeople::default()
    };
    let format = [SectionFormat::Original, SectionFormat::Compact][shard as usize - 1];
    let mut tags = Vec::new();
    for (number, (tag, kind)) in (0..).zip(TAGS) {
        let seed = |ordinal: u32| (ordinal * 32 + number * 2 + shard) * 3;
        let tagged = all().filter(|own| *own < TAGGED && chance(seed(*own) + 2, 5) > 0);
        let values: BTreeMap<u32, Value> = tagged.map(|o| (o, value(tag, seed(o)))).collect();
        let values = (tag != "unpublished").then_some(values);
        let section = values.as_ref().map(|values| {
            let mut builder = SectionBuilder::new(kind, TAGGED).with_format(format);
            for (ordinal, value) in values {
                builder.push(*ordinal, value.clone()).expect("fits");
            }
            Arc::new(TagSection::parse(builder.finish().bytes, tag).expect("own bytes"))
        });
        fake.tags.insert(name(tag), (kind, values));
        let name = name(tag);
        tags.push(EngineTag {
            name,
            kind,
            section,
        });
    }
    tags.sort_by(|a, b| a.name.cmp(&b.name));
    let scope = (shard == 2).then(|| fake.alive.iter().copied().collect());
    let engine = EnginePeople::new(live.at(LogIndex(1)).expect("readable"), tags);
    (fake, engine.within(scope))
}

type Outcome = Result<(Option<SchemaRef>, Vec<Vec<String>>), ErrorKind>;

struct Comparison {
    world: World,
    reference: Vec<ShardAt>,
    engine: Vec<ShardAt>,
    scanned: Arc<AtomicBool>,
}

impl Comparison {
    fn new() -> Self {
        Self::with_people(65_500..65_600)
    }

    /// A few people in several chunks, and those of `middle`.
    fn with_people(middle: Range<u32>) -> Self {
        let scanned = Arc::new(AtomicBool::new(false));
        let shards = ShardId::all(2).zip(1..).map(|(shard, number)| {
            let at = |people: Arc<dyn PeopleSource>| ShardAt {
                shard,
                as_of: AsOf(MARCH),
                tables: Vec::new(),
                people,
            };
            let (fake, engine) = people(number, middle.clone());
            let engine = Watched(engine, Arc::clone(&scanned));
            (at(Arc::new(fake)), at(Arc::new(engine)))
        });
        let (reference, engine) = shards.unzip();
        Self {
            world: World::new(),
            reference,
            engine,
            scanned,
        }
    }

    fn outcome(&self, sql: &str, shards: &[ShardAt]) -> Outcome {
        let question = Question {
            tags: shards[0].people.tags(),
            ..Question::new(sql, zone("Asia/Shanghai"), AsOf(MARCH))
        };
        let batches = asked_of(&self.world.runtime, question, shards.to_vec());
        let batches = batches.map_err(|error| {
            println!("{sql}: {}", chain(&error));
            error.kind()
        })?;
        let mut rows = texts(&batches);
        if sql.contains("GROUP BY") {
            rows.sort();
        }
        let first = batches.iter().find(|batch| batch.num_rows() > 0);
        Ok((first.map(|batch| batch.schema()), rows))
    }

    /// Compares the outcomes. Returns whether the query was pushed down, or `None` if it fails.
    fn check(&self, sql: &str) -> Option<bool> {
        self.scanned.store(false, Ordering::Relaxed);
        let found = self.outcome(sql, &self.engine);
        assert_eq!(found, self.outcome(sql, &self.reference), "{sql}");
        found.ok().map(|_| !self.scanned.load(Ordering::Relaxed))
    }
}

#[test]
fn common_queries_are_pushed_down() {
    let comparison = Comparison::new();
    for sql in [
        "SELECT count(*) FROM people",
        "SELECT sum(ltv) FROM people WHERE vip AND city = 'a' AND age BETWEEN 5 AND 20",
        "SELECT city, gender, count(*), avg(ltv) FROM people GROUP BY city, gender",
        "SELECT sum(huge), avg(huge), min(seen), max(born), max(nick), count(likes) FROM people",
        "SELECT bool_and(vip), bool_or(vip), count(oneid), sum(unpublished) FROM people",
        "SELECT count(*), sum(ltv), min(age) FROM people WHERE age > 1000",
        "SELECT count(DISTINCT city) FROM people p WHERE p.ltv > 1 AND p.age < 24.5",
        "SELECT c, max(a) FROM (SELECT city AS c, age AS a FROM people WHERE NOT vip) GROUP BY c",
        "SELECT unpublished, nick, born, vip, count(age) FROM people GROUP BY 1, 2, 3, 4",
        "SELECT count(*) FROM people WHERE ltv > (SELECT avg(ltv) FROM people)",
        "SELECT count(*) FROM people WHERE seen >= '2026-03-01 08:00:00' AND born < '2026-03-02'",
        "SELECT * FROM people WHERE has_any(likes, 'a', 'b_') AND nick LIKE 'a%'",
        "SELECT huge, count(*) FROM people WHERE vip GROUP BY huge",
        "SELECT oneid FROM people WHERE vip AND city = nick",
        "SELECT count(*) FROM people a JOIN people b ON a.age = b.age WHERE a.vip AND NOT b.vip",
    ] {
        assert_eq!(comparison.check(sql), Some(true), "{sql}");
    }
}

#[test]
fn other_queries_and_errors_are_left_to_datafusion() {
    let comparison = Comparison::new();
    for sql in [
        "SELECT * FROM people",
        "SELECT min(city), max(city) FROM people",
        "SELECT seen, count(*) FROM people GROUP BY seen",
        "SELECT sum(age) FILTER (WHERE vip) FROM people",
        "SELECT count(*) FROM people WHERE CAST(ltv AS DECIMAL(12, 0)) < 999999999999",
        "SELECT count(*) FROM people WHERE city ILIKE 'a%'",
    ] {
        assert_eq!(comparison.check(sql), Some(false), "{sql}");
    }
    // The cast fails only for people whom the other condition excludes.
    let failing =
        "SELECT count(*) FROM people WHERE CAST(huge AS DECIMAL(5, 0)) < age AND huge = 0";
    comparison.check(failing);
    let failing = "SELECT count(*) FROM people WHERE CAST(huge AS DECIMAL(5, 0)) < age AND vip";
    assert_eq!(comparison.check(failing), None);
}

#[test]
fn a_full_chunk_is_scanned_and_grouped_completely() {
    let comparison = Comparison::with_people(65_500..131_100);
    for sql in [
        "SELECT count(*), sum(oneid % 7 * age), min(city) FROM people",
        "SELECT count(*), sum(oneid % 7 * ltv) FROM people WHERE oneid > 0",
        "SELECT count(*), sum(oneid % 7 * age), max(city) FROM people WHERE vip",
        "SELECT city, gender, count(*), sum(ltv) FROM people GROUP BY city, gender",
        "SELECT vip, age, max(seen) FROM people WHERE ltv > 0 GROUP BY vip, age",
    ] {
        assert!(comparison.check(sql).is_some(), "{sql}");
    }
}

/// Draws parts of a query from a seed.
struct Draw(u32);

impl Draw {
    fn below(&mut self, end: usize) -> usize {
        self.0 += 1;
        chance(self.0, end as u32) as usize
    }

    /// One of the alternatives that `|` separates.
    fn pick<'a>(&mut self, alternatives: &'a str) -> &'a str {
        let all: Vec<&str> = alternatives.split('|').collect();
        all[self.below(all.len())]
    }

    fn comparison(&mut self) -> String {
        let oneids = [
            (1, 0),
            (1, 77),
            (1, 65_536),
            (2, 5),
            (2, 65_535),
            (2, 9_999_999),
        ]
        .map(|(shard, at)| OneId::new(ShardId::new(shard).expect("a shard"), at).get());
        let oneids = oneids.map(|oneid| oneid.to_string()).join("|") + "|-1|NULL";
        let words = "'a'|'ab'|'A'|''|'上海'|'a%'|'aa'|'z'|NULL";
        let columns = [
            ("vip", "TRUE|FALSE|NULL"),
            ("city", words),
            ("nick", words),
            ("age", "-5|0|10|11|10.0|12.5|35|1000|NULL"),
            ("unpublished", "0|1|NULL"),
            (
                "huge",
                "0|9223372036854775807|-9223372036854775807|9223372036854775808|0.5",
            ),
            ("ltv", "-0.5|0|0.25|0.251|1|1.2499999|2.25|99999999999|NULL"),
            (
                "born",
                "DATE '2026-02-28'|DATE '2026-03-01'|DATE '2026-03-03'|today()|NULL",
            ),
            (
                "seen",
                "now()|TIMESTAMP '2026-03-01 00:00:00'|now() + INTERVAL '4 hours'|NULL",
            ),
            ("oneid", oneids.as_str()),
        ];
        let (column, literals) = columns[self.below(columns.len())];
        let [a, b, c, d] = [0; 4].map(|_| self.pick(literals));
        let (op, not) = (self.pick("=|<>|<|<=|>|>="), self.pick("|NOT"));
        match self.below(7) {
            0 => format!("{a} {op} {column}"),
            1 => format!("{column} {not} BETWEEN {a} AND {b}"),
            2 => format!("{column} {not} IN ({a}, {b})"),
            3 => format!("{column} {not} IN ({a}, {b}, {c}, {d})"),
            4 => format!("{column} IS {not} NULL"),
            _ => format!("{column} {op} {a}"),
        }
    }

    fn condition(&mut self, depth: u32) -> String {
        match self.below(if depth == 0 { 8 } else { 24 }) {
            0 => self
                .pick(
                    "vip|likes IS NULL|has_any(likes, 'a', 'x')|has_all(likes, 'a', 'ab', 'a')|\
                     has_all(likes, 'a', 'x')|has_any(likes, 'A', NULL)|city = nick|age % 2 = 0|\
                     seen >= born|age > 1e1",
                )
                .to_owned(),
            1 => {
                let (column, not) = (self.pick("city|nick"), self.pick("|NOT"));
                let pattern = self.pick(r"a%|%b|a_b|_|__|%|上%|%a%b%|a\%|b_%");
                format!("{column} {not} LIKE '{pattern}'")
            }
            2..8 => self.comparison(),
            8..11 => format!("NOT ({})", self.condition(depth - 1)),
            11..14 => {
                let test = self.pick("TRUE|FALSE|NOT TRUE|NOT FALSE");
                format!("({}) IS {test}", self.condition(depth - 1))
            }
            _ => {
                let (left, right) = (self.condition(depth - 1), self.condition(depth - 1));
                format!("({left}) {} ({right})", self.pick("AND|OR"))
            }
        }
    }

    fn query(&mut self) -> String {
        let condition = self.condition(3);
        let aggregates = "count(*)|count(city)|count(likes)|sum(ltv)|sum(huge)|avg(age)|min(ltv)|\
                          max(seen)|min(nick)|max(vip)|min(unpublished)|count(DISTINCT oneid)";
        let [a, b] = [0; 2].map(|_| self.pick(aggregates));
        let keys = self.pick("city|city, gender|vip, age|born, nick|ltv, unpublished");
        let from = format!("FROM people WHERE {condition}");
        match self.below(3) {
            0 => format!("SELECT * {from}"),
            1 => format!("SELECT {a} AS a, {b} AS b {from}"),
            _ => format!("SELECT {keys}, {a} AS a, {b} AS b {from} GROUP BY {keys}"),
        }
    }
}

/// `TAGMA_SQL_SEEDS` sets the number of queries.
#[test]
fn random_queries_have_the_same_result_when_pushed_down() {
    let seeds = std::env::var("TAGMA_SQL_SEEDS").map_or(150, |own| own.parse().expect("a number"));
    let comparison = Comparison::new();
    let queries = (0..seeds).map(|seed: u32| Draw(seed * 1_000).query());
    let pushed = queries.filter(|sql| comparison.check(sql) == Some(true));
    let pushed = pushed.count();
    assert!(
        pushed * 2 > seeds as usize,
        "only {pushed} were pushed down"
    );
}

/// `SELECT vip, count(*), sum(age) FROM people GROUP BY vip`, as a coordinator sends it.
fn sent_aggregate() -> serde_json::Value {
    let slot = |tag, kind: TagKind| serde_json::json!({"name": tag, "kind": kind, "version": null});
    serde_json::json!({
        "tags": [slot("vip", TagKind::Bool), slot("age", TagKind::Int)],
        "filter": "All",
        "keys": [0],
        "outputs": ["People", {"Tag": ["Sum", 1]}],
    })
}

#[test]
fn an_aggregate_that_is_not_understood_is_ignored() {
    let decode = |sent: &serde_json::Value| TagAggregate::decode(&codec::encode(sent));
    assert!(decode(&sent_aggregate()).is_some());
    for (field, value) in [("having", 1.into()), ("keys", serde_json::json!([2]))] {
        let mut sent = sent_aggregate();
        sent[field] = value;
        assert!(decode(&sent).is_none(), "{field}");
    }
    assert!(TagAggregate::decode(&[]).is_none());
}

#[test]
fn an_aggregate_obeys_the_memory_limit_and_cancellation() {
    let comparison = Comparison::new();
    let (runtime, shard) = (&comparison.world.runtime, &comparison.engine[0]);
    let start = |stop: &Stop| {
        let aggregate = TagAggregate::decode(&codec::encode(&sent_aggregate())).expect("valid");
        aggregate
            .rows(runtime, shard, zone("UTC"), stop)
            .expect("readable")
    };
    block_on(async {
        let stop = Stop::after(Duration::MAX);
        let other = MemoryConsumer::new("other").register(runtime.memory_pool());
        other.grow(64 << 20);
        assert!(start(&stop).is_none());
        drop(other);
        let rows = start(&stop).expect("memory is free");
        assert!(runtime.held_bytes().0 > 0);
        stop.end();
        let error = rows.try_collect::<Vec<_>>().await.expect_err("cancelled");
        assert_eq!(error.kind(), ErrorKind::Timeout);
    });
    assert_eq!(runtime.held_bytes().0, 0);
}
