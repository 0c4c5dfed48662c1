//! Any sequence of loads, undos, expiry and kills equals a replay of the loads that remain.

mod model;
mod source;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};
use tagma_core::time::print_date;
use tagma_tests::{
    findings::{Named, command, test_seed},
    harness::{has_crash_points, wait_within},
};

use self::{
    model::{Export, Mode, Part, Row, State, Table},
    source::{DAYS, Source},
};
use super::shop::{Shop, list, text};

const DEFINITIONS: &str = "
identifier: member
priority: 1
---
table: web
kind: keyed
key: [number]
key_scope: table
time: day
identifiers: {member: member}
guests: {by: number}
columns: {day: date, store: int, number: int, amount: int}
next_file: range
---
table: items
key: [_row_key]
parent: {table: web, on: {number: number}}
columns: {_row_key: text, number: int, amount: int}
next_file: changes
---
table: till
kind: keyed
key: [_row_key]
key_scope: table
time: day
identifiers: {member: member}
guests: {by: number}
columns: {day: date, store: int, number: int, amount: int}
next_file: range
range_scope: [store]
---
business_event: purchase
kind: purchase
sources:
  - {table: web, total: amount, lines: {table: items, amount: amount}}
  - {table: till, occurrence: number, amount: amount}
";

const STEPS: usize = 40;
const SETTLING: Duration = Duration::from_secs(60);
/// The days of the source are this far apart, so that no test is near a limit of `max_age`.
const DAYS_APART: i32 = 4;

struct Run {
    shop: Shop,
    rng: StdRng,
    source: Source,
    exports: Vec<Export>,
    /// The date of the source's day 0.
    first_date: i32,
    /// Orders of the web shop before this day have expired.
    first_day: u32,
    files: usize,
    /// The commands so far.
    log: Vec<String>,
}

impl Run {
    fn start(shards: u32, seed: u64) -> Result<Self> {
        let shards = format!("--shards={shards}");
        let shop = Shop::with_flags(&[&shards, "--timezone=UTC", "--flush-rows=20"])?;
        shop.apply(&[DEFINITIONS])?;
        let today = std::time::UNIX_EPOCH.elapsed()?.as_secs() / 86_400;
        Ok(Self {
            shop,
            rng: StdRng::seed_from_u64(seed),
            source: Source::default(),
            exports: Vec::new(),
            first_date: i32::try_from(today)? - DAYS_APART * i32::try_from(DAYS)?,
            first_day: 0,
            files: 0,
            log: Vec::new(),
        })
    }

    fn step(&mut self) -> Result<()> {
        self.source.trade(&mut self.rng);
        match self.rng.random_range(0..10) {
            0..7 => self.load()?,
            7..9 => self.undo()?,
            _ => self.limit_age()?,
        }
        self.check()
    }

    /// Runs a command. Sometimes the server is killed during it, and it is repeated.
    fn command(&mut self, arguments: &[&str]) -> Result<()> {
        self.log.push(arguments.join(" "));
        let is_killed = self.rng.random_bool(0.2);
        let commits = self.rng.random_range(0..4);
        if is_killed && has_crash_points()? {
            let point = format!("commit.after_propose={commits}*off->1*return");
            self.shop.server.relaunch(Some(&point))?;
            if self.shop.server.ready_or_ended()? {
                let process = self.shop.server.process();
                self.shop
                    .client
                    .try_ask(arguments, || Ok(process.ended()?.is_some()))?;
            }
            self.log.push(point);
        }
        if is_killed {
            self.shop.server.restart()?;
        }
        self.shop.client.until_done(arguments).map(drop)
    }

    fn csv(&self, table: Table, rows: &[Row]) -> String {
        let is_line = table == Table::Items;
        let mut csv = if is_line {
            "number,amount\n"
        } else {
            "member,day,store,number,amount\n"
        }
        .to_owned();
        for row in rows {
            if !is_line {
                let member = row.member.map_or_else(String::new, |id| format!("m{id}"));
                let date = print_date(self.first_date + DAYS_APART * row.day.cast_signed());
                csv += &format!("{member},{date},{},", row.store);
            }
            csv += &format!("{},{}\n", row.number, row.amount);
        }
        // A file that was loaded before would be skipped.
        csv + &"\n".repeat(self.files)
    }

    fn load(&mut self) -> Result<()> {
        let (table, mode, files) = self.source.export(&mut self.rng);
        if files.is_empty() {
            return Ok(());
        }
        let mut paths = Vec::new();
        for rows in &files {
            self.files += 1;
            let name = format!("export-{}.csv", self.files);
            paths.push(self.shop.file(&name, &self.csv(table, rows))?);
            self.log.push(format!("{name}: {rows:?}"));
        }
        let mut arguments = vec!["load", "--table", table.name()];
        arguments.extend(paths.iter().map(String::as_str));
        arguments.extend(match mode {
            Mode::Complete => &["--replace", "--allow-deletions"][..],
            Mode::Range => &["--allow-deletions"],
            Mode::Append => &["--append"],
        });
        self.command(&arguments)?;
        let listed = self.shop.run("load list")?;
        let mut parts = Vec::new();
        for (path, rows) in paths.iter().zip(files) {
            let mut loads = list(&listed["loads"])?.iter();
            let load = loads.find(|load| path.ends_with(&text(&load["file"])));
            let load = text(&load.context("the load is not listed")?["id"]);
            parts.push(Part {
                load,
                rows,
                is_undone: false,
            });
        }
        self.exports.push(Export { table, mode, parts });
        Ok(())
    }

    fn undo(&mut self) -> Result<()> {
        let parts = self.exports.iter_mut().flat_map(|export| &mut export.parts);
        let mut standing = Vec::from_iter(parts.filter(|part| !part.is_undone));
        if standing.is_empty() {
            return Ok(());
        }
        let part = standing.swap_remove(self.rng.random_range(0..standing.len()));
        part.is_undone = true;
        let load = part.load.clone();
        self.command(&["load", "undo", &load])
    }

    /// Hides the oldest orders of the web shop, or restores them.
    fn limit_age(&mut self) -> Result<()> {
        self.first_day = *[0, 0, 0, 2, 3].choose(&mut self.rng).context("no day")?;
        let days = DAYS_APART * (DAYS - self.first_day).cast_signed() + DAYS_APART / 2;
        self.command(&["max-age", "table", "web", &format!("{days}d"), "--yes"])
    }

    /// The column `n` of a query, ascending.
    fn numbers(&self, sql: &str) -> Result<Vec<u32>> {
        let result = self.shop.client.until_done(&["sql", sql])?;
        let mut numbers = Vec::new();
        for row in list(&result["rows"])? {
            numbers.push(text(&row["n"]).parse()?);
        }
        numbers.sort_unstable();
        Ok(numbers)
    }

    fn check(&self) -> Result<()> {
        let state = State::replay(&self.exports, self.first_day);
        // Lines expire with their order. They stay hidden if it is sent again with a later day.
        let web = self
            .exports
            .iter()
            .filter(|export| export.table == Table::Web);
        let versions = web
            .flat_map(|export| &export.parts)
            .flat_map(|part| &part.rows);
        let expired = Vec::from_iter(
            versions
                .filter(|order| order.day < self.first_day)
                .map(|order| order.number),
        );
        for table in Table::ALL {
            let mut sql = format!(
                "SELECT number * 1000 + amount AS n FROM {} WHERE TRUE",
                table.name()
            );
            let mut expected = state.rows(table);
            for number in expired
                .iter()
                .filter(|number| table == Table::Items && state.has_order(**number))
            {
                sql += &format!(" AND number <> {number}");
                expected.retain(|row| row / 1000 != *number);
            }
            self.expect(&sql, &expected)?;
        }
        let sales = "SELECT coalesce(metric(purchase.sales), 0) AS n FROM purchase";
        self.expect(sales, &[state.sales()])?;
        let by_person =
            "SELECT sum(amount) AS n FROM purchase WHERE oneid IS NOT NULL GROUP BY oneid";
        self.expect(by_person, &state.sales_of_people())?;
        let spenders = state
            .sales_of_people()
            .into_iter()
            .filter(|sum| *sum > 100)
            .count();
        let counted = self
            .shop
            .client
            .count("(SELECT sum(amount) FROM purchase) > 100")?;
        ensure!(
            counted == spenders as u64,
            "{counted} people instead of {spenders}"
        );
        Ok(())
    }

    /// After a restart or a longer `max_age`, jobs move the lines and match the orders.
    fn expect(&self, sql: &str, expected: &[u32]) -> Result<()> {
        wait_within(SETTLING, &format!("`{sql}` gives {expected:?}"), || {
            let found = self.numbers(sql)?;
            Ok((found == expected)
                .then_some(())
                .ok_or(format!("{found:?}")))
        })
    }
}

fn check_random_steps(test: &str, shards: u32) -> Result<()> {
    let seed = test_seed();
    let _named = Named::new(command("e2e", test, seed));
    let mut run = Run::start(shards, seed.wrapping_add(shards.into()))?;
    for _ in 0..STEPS {
        run.step()
            .with_context(|| format!("seed {seed}, after:\n{}", run.log.join("\n")))?;
    }
    Ok(())
}

#[test]
fn loads_equal_their_replay_on_one_shard() -> Result<()> {
    check_random_steps("loads_equal_their_replay_on_one_shard", 1)
}

#[test]
fn loads_equal_their_replay_on_eight_shards() -> Result<()> {
    check_random_steps("loads_equal_their_replay_on_eight_shards", 8)
}
