//! People with rows and tags, spread over shards as Tagma spreads them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use arrow::array::{Array, RecordBatch};
use arrow::util::display::{ArrayFormatter, FormatOptions};
use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::schema::{TableKind, TagKind};
use tagma_core::time::Zone;
use tagma_core::{AsOf, LogIndex, OneId, ShardId, Value};

use crate::global::{
    ChildRows, Error, Gather, GatherError, GatheredRows, PartRef, Question, answer_columns,
    answer_part, ask,
};
use crate::session::SqlRuntime;
use crate::tables::TableAt;
use crate::tag_run::ShardAt;
use crate::test_world::{
    DAY, FakePeople, MARCH, Row, World, batch_of, block_on, chain, name, row, table,
};
use crate::{from_ipc, to_ipc};

/// People whom every test knows, numbered in the order of their creation.
pub(super) const PEOPLE: u32 = 60;

/// One person.
#[derive(Debug, Clone)]
pub(super) struct Person {
    pub(super) spent: Option<i64>,
    pub(super) city: Option<&'static str>,
    pub(super) rows: Vec<Row>,
}

/// A number that looks like chance and is always the same.
pub(super) fn chance(seed: u32, below: u32) -> u32 {
    let mixed = u64::from(seed + 1).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    ((mixed ^ (mixed >> 29)).wrapping_mul(0xBF58_476D_1CE4_E5B9) >> 40) as u32 % below
}

/// Many equal values, some missing ones.
pub(super) fn people() -> Vec<Person> {
    let cities = ["上海", "杭州", "北京", "成都"];
    let person = |number: u32| {
        let rows = (0..chance(number, 5)).map(|event| {
            let seed = number * 100 + event;
            let mut one = row(
                0,
                u64::from(seed) + 1,
                ["pay", "view"][chance(seed, 2) as usize],
            );
            one.at = Some(MARCH - i64::from(chance(seed + 7, 20)) * DAY);
            one.qty = (chance(seed + 11, 9) > 0).then(|| i64::from(chance(seed + 13, 6)));
            one.amount = Some(i128::from(chance(seed + 17, 5_000)));
            one.price = Some(f64::from(chance(seed + 19, 1_000)) / 7.0);
            one
        });
        Person {
            spent: (chance(number + 500, 8) > 0).then(|| i64::from(chance(number + 900, 7)) * 10),
            city: cities.get(chance(number + 300, 5) as usize).copied(),
            rows: rows.collect(),
        }
    };
    (0..PEOPLE).map(person).collect()
}

/// The OneID of a person in a cluster of `shards`.
pub(super) fn oneid(number: u32, shards: u16) -> OneId {
    let shard = ShardId::new((number % u32::from(shards)) as u16 + 1).expect("a shard");
    OneId::new(shard, number / u32::from(shards))
}

/// Shards that answer.
#[derive(Debug, Clone)]
pub(super) struct Cluster {
    runtime: SqlRuntime,
    pub(super) question: Question,
    shards: Vec<ShardAt>,
    pub(super) children: ChildRows,
    /// Rows that they have sent.
    pub(super) sent: Arc<AtomicUsize>,
}

impl Cluster {
    /// The same with one of its shards.
    pub(super) fn only(&self, shard: ShardId) -> Self {
        let mut one = self.clone();
        one.shards.retain(|own| own.shard == shard);
        one
    }

    /// The same, after `change` of each shard.
    pub(super) fn with(mut self, change: impl FnMut(&mut ShardAt)) -> Self {
        self.shards.iter_mut().for_each(change);
        self
    }
}

impl Gather for Cluster {
    fn rows(&self, part: PartRef) -> GatheredRows {
        let asked = if part.of_people { self.shards.len() } else { 1 };
        let shards = self.shards[..asked].to_vec();
        let (runtime, question) = (self.runtime.clone(), self.question.clone());
        let rows = stream::iter(shards).then(move |shard| {
            let (runtime, question, part) = (runtime.clone(), question.clone(), part.clone());
            async move {
                let stop = runtime.stop_after(Duration::MAX);
                let rows = answer_part(&runtime, &question, part, &shard, stop).await;
                match rows {
                    Ok(rows) => rows.map_err(|error| gone(&error)).boxed(),
                    Err(error) => stream::iter([Err(gone(&error))]).boxed(),
                }
            }
        });
        // As they go over the wire.
        let count = Arc::clone(&self.sent);
        let sent = rows.flatten().map(move |batch| {
            let batch = batch?;
            count.fetch_add(batch.num_rows(), Ordering::Relaxed);
            let bytes = to_ipc(&batch).expect("written");
            Ok(from_ipc(bytes).expect("read"))
        });
        sent.boxed()
    }

    fn child_rows(&self) -> ChildRows {
        self.children
    }
}

fn gone(error: &Error) -> GatherError {
    GatherError {
        kind: error.kind(),
        message: chain(error),
    }
}

/// Asks `sql` of `people`, spread over `shards`; `tag`: as that of a tag.
pub(super) fn asked(
    people: &[Person],
    shards: u16,
    (sql, tag): (&str, Option<TagKind>),
) -> Result<Vec<RecordBatch>, Error> {
    let world = World::new();
    asked_within(
        &world.runtime,
        people,
        shards,
        (sql, tag),
        Duration::from_secs(60),
    )
}

/// The same with the memory, spill folder and time that are given.
pub(super) fn asked_within(
    runtime: &SqlRuntime,
    people: &[Person],
    shards: u16,
    question: (&str, Option<TagKind>),
    limit: Duration,
) -> Result<Vec<RecordBatch>, Error> {
    let cluster = Arc::new(cluster(runtime, people, shards, question));
    block_on(async {
        let question = cluster.question.clone();
        let answer = ask(runtime, &question, cluster, runtime.stop_after(limit)).await?;
        let told = answer_columns(runtime, &question).await?;
        assert_eq!(told, answer.schema, "{}", question.sql);
        let rows: Vec<RecordBatch> = answer.rows.try_collect().await?;
        for batch in &rows {
            assert_eq!(batch.schema(), told, "{}", question.sql);
        }
        Ok(rows)
    })
}

/// Asks `question` of the given shards.
pub(super) fn asked_of(
    runtime: &SqlRuntime,
    question: Question,
    shards: Vec<ShardAt>,
) -> Result<Vec<RecordBatch>, Error> {
    let cluster = Cluster {
        runtime: runtime.clone(),
        question: question.clone(),
        shards,
        children: ChildRows::WithParents,
        sent: Arc::default(),
    };
    // Several threads, so that a shard's aggregation is split into tasks.
    let threads = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(3)
        .thread_stack_size(16 << 20)
        .enable_all()
        .build();
    threads.expect("a runtime").block_on(async {
        let stop = runtime.stop_after(Duration::from_secs(60));
        let answer = ask(runtime, &question, Arc::new(cluster), stop).await?;
        answer.rows.try_collect().await
    })
}

/// How many rows leave the shards for the answer to `sql`.
pub(super) fn rows_sent(people: &[Person], shards: u16, sql: &str) -> usize {
    let world = World::new();
    let cluster = cluster(&world.runtime, people, shards, (sql, None));
    let (question, sent) = (cluster.question.clone(), Arc::clone(&cluster.sent));
    let rows: Result<Vec<RecordBatch>, Error> = block_on(async {
        let stop = world.runtime.stop_after(Duration::from_secs(60));
        let answer = ask(&world.runtime, &question, Arc::new(cluster), stop).await?;
        answer.rows.try_collect().await
    });
    rows.unwrap_or_else(|error| panic!("{sql}: {}", chain(&error)));
    sent.load(Ordering::Relaxed)
}

pub(super) fn cluster(
    runtime: &SqlRuntime,
    people: &[Person],
    shards: u16,
    (sql, tag): (&str, Option<TagKind>),
) -> Cluster {
    let tables = [
        table("events", TableKind::Events),
        table("cities", TableKind::Reference),
    ];
    let kinds = [("city", TagKind::Category), ("spent", TagKind::Int)];
    let question = Question {
        sql: sql.to_owned(),
        zone: Zone::UTC,
        as_of: AsOf(MARCH + DAY / 2),
        tables: tables.to_vec(),
        tags: kinds.map(|(tag, kind)| (name(tag), kind)).to_vec(),
        tag,
        comments: Default::default(),
    };
    let all = ShardId::all(shards).map(|shard| shard_at(shard, people, shards, &question));
    Cluster {
        runtime: runtime.clone(),
        shards: all.collect(),
        question,
        children: ChildRows::WithParents,
        sent: Arc::default(),
    }
}

fn shard_at(shard: ShardId, people: &[Person], shards: u16, question: &Question) -> ShardAt {
    let own = (0..).zip(people);
    let own = own.map(|(number, person)| (oneid(number, shards), person));
    let own: Vec<(OneId, &Person)> = own.filter(|(oneid, _)| oneid.shard() == shard).collect();
    let rows = own.iter().flat_map(|(oneid, person)| {
        let ordinal = oneid.ordinal();
        person.rows.iter().map(move |row| Row {
            ordinal,
            ..row.clone()
        })
    });
    let rows: Vec<Row> = rows.collect();
    let events = &question.tables[0];
    let hot = [vec![batch_of(shard, events, &rows)], vec![]];
    let tables = question
        .tables
        .iter()
        .zip(hot)
        .map(|(schema, hot)| TableAt {
            hot,
            ..TableAt::new(Arc::new(schema.clone()), Zone::UTC, LogIndex(1 << 30))
        });
    let values = |value: &dyn Fn(&Person) -> Option<Value>| -> BTreeMap<u32, Value> {
        let there = own
            .iter()
            .filter_map(|(oneid, p)| Some((oneid.ordinal(), value(p)?)));
        there.collect()
    };
    let cities = values(&|p| p.city.map(|city| Value::Text(city.into())));
    let spent = values(&|p| p.spent.map(|spent| Value::Int(spent.into())));
    let tags = [
        (name("city"), (TagKind::Category, Some(cities))),
        (name("spent"), (TagKind::Int, Some(spent))),
    ];
    ShardAt {
        shard,
        as_of: question.as_of,
        tables: tables.collect(),
        people: Arc::new(FakePeople {
            alive: own.iter().map(|(oneid, _)| oneid.ordinal()).collect(),
            tags: tags.into(),
            scope: None,
        }),
    }
}

/// The rows as text, in their order.
pub(super) fn texts(batches: &[RecordBatch]) -> Vec<Vec<String>> {
    let options = FormatOptions::default().with_null("NULL");
    let mut rows = Vec::new();
    for batch in batches {
        let columns = batch.columns().iter();
        let columns: Vec<ArrayFormatter> = columns
            .map(|column: &Arc<dyn Array>| {
                ArrayFormatter::try_new(column.as_ref(), &options).expect("shown")
            })
            .collect();
        for row in 0..batch.num_rows() {
            rows.push(
                columns
                    .iter()
                    .map(|column| column.value(row).to_string())
                    .collect(),
            );
        }
    }
    rows
}
