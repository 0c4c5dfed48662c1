//! Kept lists while people are merged, parted and get new identifiers: at every index whoever the
//! entries mean there.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use anyhow::{Context, Result, ensure};
use rand::rngs::StdRng;
use rand::seq::IteratorRandom;
use rand::{RngExt, SeedableRng};
use tagma_tests::findings::{command, test_seed};
use tagma_tests::harness::Server;

use super::oracle::{Act, Id, Oracle};
use super::random::{TYPES, arguments, named, value};
use crate::known_orders::tables;

const STEPS: u32 = 90;
const SHARDS: u16 = 3;
const LISTS: [&str; 3] = ["staff", "blocked", "名单"];

/// What stands in a list.
#[derive(Debug, Clone, Default)]
struct Entries {
    identifiers: BTreeSet<Id>,
    people: BTreeSet<i64>,
}

/// A server, what it should know, and what lists should have held.
struct Life {
    server: Server,
    random: StdRng,
    oracle: Oracle,
    lists: BTreeMap<&'static str, Entries>,
    /// (index, list, who was in it).
    seen: Vec<(u64, &'static str, BTreeSet<i64>)>,
    next_row: i64,
}

#[test]
fn lists_hold_whoever_their_entries_mean() -> Result<()> {
    let seed = test_seed();
    let command = command("e2e", "lists_hold_whoever_their_entries_mean", seed);
    println!("repeat with: {command}");
    let shards = SHARDS.to_string();
    let mut life = Life {
        server: Server::start_with(&["--shards", &shards])?,
        random: StdRng::seed_from_u64(seed),
        oracle: Oracle::new(SHARDS),
        lists: BTreeMap::new(),
        seen: Vec::new(),
        next_row: 0,
    };
    life.run()
        .with_context(|| format!("repeat with: {command}"))
}

impl Life {
    fn run(&mut self) -> Result<()> {
        self.server.apply(&tables(&TYPES.map(|name| (name, ""))))?;
        self.load()?;
        for step in 0..STEPS {
            self.step().with_context(|| format!("step {step}"))?;
        }
        for (index, list, expected) in &self.seen {
            let found = self.members(list, *index)?;
            ensure!(
                found == *expected,
                "{list} at {index}: {found:?}, not {expected:?}"
            );
        }
        Ok(())
    }

    fn step(&mut self) -> Result<()> {
        match self.random.random_range(0..20) {
            0..7 => self.load()?,
            7..13 => self.act()?,
            13..19 => self.change()?,
            _ => {
                self.server.process().kill()?;
                self.server.restart()?;
            }
        }
        let index = self.server.client().ask(&["count", "TRUE"])?["index"].clone();
        let index = index.as_u64().context("no index")?;
        for (list, entries) in &self.lists {
            let owners = entries.identifiers.iter();
            let owners = owners.filter_map(|id| self.oracle.owner.get(id));
            let meant = owners.chain(&entries.people);
            let expected = meant.map(|person| self.oracle.root(*person)).collect();
            let found = self.members(list, index)?;
            ensure!(
                found == expected,
                "{list}: {found:?}, not {expected:?} by {entries:?}"
            );
            self.seen.push((index, list, expected));
        }
        Ok(())
    }

    fn id(&mut self) -> Id {
        (
            self.random.random_range(0..3),
            self.random.random_range(0..14),
        )
    }

    fn load(&mut self) -> Result<()> {
        self.oracle.step += 1;
        let mut text = "phone,card,mail,amount\n".to_owned();
        for _ in 0..self.random.random_range(1..5) {
            let mut ids = vec![self.id(), self.id()];
            ids.sort_unstable();
            ids.dedup_by_key(|id| id.0);
            let cell = |kind: u8| {
                let id = ids.iter().find(|id| id.0 == kind);
                id.map_or(String::new(), |id| value(*id))
            };
            let cells = [0, 1, 2].map(cell).join(",");
            text.push_str(&format!("{cells},{}\n", self.next_row));
            self.oracle.record(self.next_row, &ids);
            self.next_row += 1;
        }
        self.server
            .load("orders", &format!("{}.csv", self.next_row), &text)?;
        Ok(())
    }

    fn act(&mut self) -> Result<()> {
        let (a, b) = (self.id(), self.id());
        let merged = self.oracle.into.keys().copied().choose(&mut self.random);
        let act = match (self.random.random_range(0..4), merged) {
            (0, Some(loser)) => Act::Unmerge(loser),
            (1, _) => Act::Unbind(a),
            _ => Act::Merge(a, b),
        };
        let arguments = arguments(act);
        let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
        match self.oracle.act(act) {
            Ok(()) => self.server.client().ask(&arguments).map(|_| ()),
            Err(_) => self.server.client().refused(&arguments).map(|_| ()),
        }
    }

    /// Makes or changes a list, partly by identifiers that nobody has yet.
    fn change(&mut self) -> Result<()> {
        let list = *LISTS.iter().choose(&mut self.random).context("a list")?;
        let mut given = Entries::default();
        for _ in 0..self.random.random_range(1..5) {
            given.identifiers.insert(self.id());
        }
        let people = self.oracle.people.iter().copied();
        given.people.extend(
            people
                .choose(&mut self.random)
                .filter(|_| self.next_row % 2 == 0),
        );
        let known = self.lists.entry(list).or_default();
        let is_new = known.identifiers.is_empty() && known.people.is_empty();
        let verb = match self.random.random_range(0..3) {
            _ if is_new => "create",
            0 => "add",
            1 => "remove",
            _ => "replace",
        };
        let identifiers = given.identifiers.iter().map(|id| named(*id));
        let people = given.people.iter().map(|person| format!("oneid:{person}"));
        let names: Vec<String> = identifiers.chain(people).collect();
        let mut arguments = vec!["list", verb, list];
        arguments.extend(names.iter().map(String::as_str));
        match verb {
            "add" => {
                known.identifiers.extend(&given.identifiers);
                known.people.extend(&given.people);
            }
            "remove" => {
                known
                    .identifiers
                    .retain(|id| !given.identifiers.contains(id));
                known.people.retain(|person| !given.people.contains(person));
                // One that is empty stays a list: the next change is none that makes it.
                if known.identifiers.is_empty() && known.people.is_empty() {
                    self.server.client().ask(&arguments)?;
                    self.lists.remove(list);
                    self.server.client().ask(&["list", "delete", list])?;
                    return Ok(());
                }
            }
            _ => *known = given,
        }
        let changed = self.server.client().ask(&arguments)?;
        ensure!(changed["rejected"] == 0, "{changed}");
        Ok(())
    }

    fn members(&self, list: &str, index: u64) -> Result<BTreeSet<i64>> {
        let path = self.server.folder().join("members.csv");
        let _gone = fs::remove_file(&path);
        let (expr, at) = (format!("list('{list}')"), index.to_string());
        let out = path.to_string_lossy();
        let client = self.server.client();
        client.ask(&["members", &expr, "--out", &out, "--at", &at])?;
        let text = fs::read_to_string(&path)?;
        let oneids = text.lines().skip(1).map(str::parse);
        Ok(oneids.collect::<Result<_, _>>()?)
    }
}
