//! A server and the oracle, given the same random events, merges and tag runs.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write,
    fs,
};

use anyhow::{Context, Result};
use chrono_tz::UTC;
use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::Value as Json;
use tagma_core::{
    AsOf, LogIndex, OneId, Value,
    schema::{Name, TableKind, TagKind},
    segment::parse,
    time::print_timestamp,
};
use tagma_tests::{
    harness::Server,
    oracle::{Table, TableRow, World},
};

/// Event names, which are also the values of the tag `stage`.
pub(super) const EVENTS: [&str; 4] = ["view", "cart", "it's", "支付"];

const DEFINITIONS: &str = "
tag: stage
refresh: manual
kind: category
sql: |
  SELECT oneid, max(name) AS value FROM events WHERE ts > now() - INTERVAL '1 hour' GROUP BY oneid
---
tag: visits
kind: int
live: true
sql: SELECT oneid, count(*) AS value FROM events GROUP BY oneid
---
segment: moved
expr: previous(stage) <> stage
";

const MINUTE_US: i64 = 60_000_000;

pub(super) struct Site {
    pub(super) server: Server,
    world: World,
    /// The oracle's own log index.
    index: LogIndex,
    people: BTreeMap<u32, OneId>,
    /// The start of the last load's events.
    since_us: i64,
    rng: StdRng,
}

fn name(text: &str) -> Name {
    Name::new(text).expect("a name")
}

fn oneid(number: &Json) -> Result<OneId> {
    number.as_i64().and_then(OneId::from_i64).context("a OneID")
}

impl Site {
    /// Starts with the events of up to 40 people.
    pub(super) fn open(shards: u64) -> Result<Self> {
        let mut world = World::new(UTC);
        world.add_tag(name("stage"), TagKind::Category);
        let events = Table {
            kind: TableKind::Events,
            columns: vec![
                (name("at"), TagKind::Timestamp),
                (name("name"), TagKind::Category),
                (name("page"), TagKind::Category),
            ],
            time: Some(name("at")),
            event: Some(name("name")),
            key: Vec::new(),
            version: None,
            rows: Vec::new(),
        };
        world.tables.insert(name("events"), events);
        let mut site = Self {
            server: Server::start_with(&["--shards", &shards.to_string()])?,
            world,
            index: LogIndex(1),
            people: BTreeMap::new(),
            since_us: 1_700_000_000_000_000,
            rng: StdRng::seed_from_u64(shards),
        };
        site.load(40, 80)?;
        site.server.apply(DEFINITIONS)?;
        Ok(site)
    }

    pub(super) fn ask(&self, arguments: &[&str]) -> Result<Json> {
        self.server.client().ask(arguments)
    }

    pub(super) fn rejects(&self, arguments: &[&str], expected: &str) -> Result<()> {
        self.server.client().fails_with(arguments, expected)
    }

    /// Loads events of the next hour. They are out of order, and many have equal times.
    pub(super) fn load(&mut self, members: u32, rows: usize) -> Result<()> {
        self.index.0 += 1;
        self.since_us += 60 * MINUTE_US;
        let (mut csv, mut loaded) = ("member,at,name,page\n".to_owned(), Vec::new());
        for _ in 0..rows {
            let member = self.rng.random_range(0..members);
            let at = self.since_us + self.rng.random_range(0..12_i64) * MINUTE_US;
            let event = EVENTS[self.rng.random_range(0..EVENTS.len())];
            let page = ["Home", "home", "offer", ""][self.rng.random_range(0..4_usize)];
            writeln!(csv, "m{member},{},{event},{page}", print_timestamp(at))?;
            let text = |text: &str| match text {
                "" => Value::Null,
                _ => Value::Text(text.to_owned()),
            };
            loaded.push((member, vec![Value::Timestamp(at), text(event), text(page)]));
        }
        let file = self.server.file("events.csv", &csv)?;
        let mut arguments = vec!["load", &file];
        arguments.extend("--table events --id member --time at --event name --create".split(' '));
        self.ask(&arguments)?;
        for (member, values) in loaded {
            let row = TableRow {
                person: Some(self.person(member)?),
                index: self.index,
                until: None,
                values,
            };
            self.world
                .tables
                .get_mut("events")
                .context("the table")?
                .rows
                .push(row);
        }
        Ok(())
    }

    fn person(&mut self, member: u32) -> Result<OneId> {
        if let Some(known) = self.people.get(&member) {
            return Ok(*known);
        }
        let resolved = self.ask(&["identity", "resolve", &format!("member:m{member}")])?;
        let person = oneid(&resolved["oneid"])?;
        self.people.insert(member, person);
        self.world.add_person(person, self.index);
        Ok(person)
    }

    /// Merges two random people, and returns the one who is merged away.
    pub(super) fn merge(&mut self) -> Result<OneId> {
        let mut alive = Vec::from_iter(self.world.population(self.index));
        let [first, second] = [(); 2].map(|()| {
            let position = self.rng.random_range(0..alive.len());
            format!("oneid:{}", alive.swap_remove(position).get())
        });
        let merged = self.ask(&["identity", "merge", &first, &second])?;
        let (loser, survivor) = (oneid(&merged["loser"])?, oneid(&merged["survivor"])?);
        self.index.0 += 1;
        for person in self.people.values() {
            if self.world.meaning(*person, self.index) == loser {
                self.world.mean(*person, self.index, survivor);
            }
        }
        Ok(loser)
    }

    /// Reverts the last merge. No other identity change may have happened since.
    pub(super) fn unmerge(&mut self, loser: OneId) -> Result<()> {
        self.ask(&["identity", "unmerge", &format!("oneid:{}", loser.get())])?;
        let merged_at = *self.world.meanings[&loser]
            .keys()
            .next_back()
            .context("a merge")?;
        self.index.0 += 1;
        for person in self.people.values() {
            let before = self.world.meaning(*person, LogIndex(merged_at.0 - 1));
            self.world.mean(*person, self.index, before);
        }
        Ok(())
    }

    /// Publishes `stage` from the last load's events. The oracle computes its own values.
    pub(super) fn run_stage(&mut self) -> Result<()> {
        self.ask(&[
            "tag",
            "run",
            "stage",
            "--as-of",
            &print_timestamp(self.since_us + 59 * MINUTE_US),
        ])?;
        let mut values = Vec::new();
        for event in EVENTS {
            let quoted = event.replace('\'', "''");
            let expr = format!("(SELECT max(name) FROM events WHERE ts >= now()) = '{quoted}'");
            let people = self.expected(&expr)?.into_iter();
            values.extend(people.map(|person| (person, Value::Text(event.to_owned()))));
        }
        self.index.0 += 1;
        Ok(self.world.publish(&name("stage"), self.index, values)?)
    }

    /// The oracle's people for an expression.
    pub(super) fn expected(&self, expr: &str) -> Result<BTreeSet<OneId>> {
        Ok(self
            .world
            .evaluate(&parse(expr)?, self.index, AsOf(self.since_us), UTC)?)
    }

    /// The server's people for an expression.
    pub(super) fn members(&self, expr: &str) -> Result<BTreeSet<OneId>> {
        let out = self.server.file("members.csv", "")?;
        self.ask(&["members", expr, "--out", &out, "--overwrite"])?;
        let text = fs::read_to_string(out)?;
        text.lines()
            .skip(1)
            .map(|line| OneId::from_i64(line.parse()?).context("a OneID"))
            .collect()
    }
}
