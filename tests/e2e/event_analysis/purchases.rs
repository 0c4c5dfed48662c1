//! Every feature that reads a business event, compared with DuckDB on random orders.
//!
//! `fixtures/purchases` has the definitions, the same meaning in DuckDB's SQL, and the queries.

use std::{collections::BTreeMap, fmt::Write, fs, ops::Range};

use anyhow::{Context, Result, ensure};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use tagma_core::time::{MICROS_PER_DAY, print_timestamp};
use tagma_tests::{
    findings::{Named, command, test_seed},
    harness::{Peer, Server, wait_until},
};

use super::load;
use super::result_rows::{compare, extract, normalized};

const FIXTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures/purchases");
const PEOPLE: u32 = 150;

/// 1 January to 31 March 2025.
const HISTORY: Range<i64> = 20_089 * MICROS_PER_DAY..20_179 * MICROS_PER_DAY;

/// The last two are not classified.
const STATUSES: [&str; 10] = [
    "paid", "paid", "paid", "shipped", "shipped", "unpaid", "closed", "refunded", "picked", "",
];

/// Each source's table, and the table of its refund rows.
const SOURCES: [(&str, Option<&str>); 3] = [
    ("till", None),
    ("web", Some("web")),
    ("app", Some("app_refunds")),
];

const HEADER: &str = "card,login,line,number,happened,state,sku,paid,returned\n";

/// Both systems, with the same rows.
struct Comparison<'a> {
    server: Server,
    peer: &'a mut Peer,
    seed: u64,
    /// The ID of the latest send.
    delivery: String,
    differences: Vec<String>,
}

fn money(cents: u32) -> String {
    format!("{}.{:02}", cents / 100, cents % 100)
}

/// Adds an order. Its lines depend only on `fixed`, and its status and refunds on `changing`.
fn add_order(
    files: &mut BTreeMap<&'static str, String>,
    order: u32,
    times: &Range<i64>,
    fixed: &mut StdRng,
    changing: &mut StdRng,
) -> Result<()> {
    let (table, refund_table) = SOURCES[order as usize % SOURCES.len()];
    let person = fixed.random_range(0..PEOPLE);
    let time = fixed.random_range(times.clone());
    let has_key = fixed.random_bool(0.9);
    // The sources use the same numbers.
    let number = if has_key {
        (order / 3).to_string()
    } else {
        String::new()
    };
    let state = STATUSES[changing.random_range(0..STATUSES.len())];
    let lines = if has_key { fixed.random_range(1..5) } else { 1 };
    for line in 0..lines {
        // Until a merge, some orders are divided between two people.
        let has_card = (table == "till") == fixed.random_bool(0.9);
        let owner = if has_card {
            format!("c{person},")
        } else {
            format!(",l{person}")
        };
        let sku = fixed.random_range(0..12);
        let cents = fixed.random_range(100..30_000);
        let refund = changing
            .random_bool(0.2)
            .then(|| money(changing.random_range(1..=cents)));
        let mut add = |table, id: &str, time: i64, amounts: String| {
            let file = files.entry(table).or_insert_with(|| HEADER.to_owned());
            let time = print_timestamp(time);
            writeln!(
                file,
                "{owner},{id}{order}-{line},{number},{time},{state},k{sku},{amounts}"
            )
        };
        let returned = refund.as_deref().filter(|_| refund_table.is_none());
        add(
            table,
            "s",
            time,
            format!("{},{}", money(cents), returned.unwrap_or("")),
        )?;
        if let Some((refunds, amount)) = refund_table.zip(refund) {
            let sign = if refunds == table { "-" } else { "" };
            let delay = changing.random_range(MICROS_PER_DAY..20 * MICROS_PER_DAY);
            add(refunds, "r", time + delay, format!("{sign}{amount},"))?;
        }
    }
    Ok(())
}

impl Comparison<'_> {
    fn load(&mut self, table: &str, text: &str) -> Result<()> {
        load(&self.server, table, text)?;
        let file = self.server.file("peer.csv", text)?;
        let rows = format!("read_csv('{file}', header = true, all_varchar = true)");
        self.peer.ask(&format!(
            "INSERT OR REPLACE INTO {table} SELECT * FROM {rows}"
        ))?;
        Ok(())
    }

    fn load_orders(&mut self, orders: Range<u32>, times: &Range<i64>) -> Result<()> {
        let mut files = BTreeMap::new();
        let changing = &mut StdRng::seed_from_u64(!self.seed ^ u64::from(orders.start));
        for order in orders {
            let fixed = &mut StdRng::seed_from_u64(self.seed ^ u64::from(order));
            add_order(&mut files, order, times, fixed, changing)?;
        }
        files
            .iter()
            .try_for_each(|(table, text)| self.load(table, text))
    }

    /// Runs a command, and compares its result if the block has an expected one.
    fn run_block(&mut self, block: &str) -> Result<()> {
        let (command, check) = block.split_once("\n= ").unwrap_or((block, ""));
        let command = command.replace("DELIVERY", &self.delivery);
        let arguments = Vec::from_iter(command.split('|').map(str::trim));
        let response = self.server.client().ask(&arguments)?;
        if arguments[0] == "deliver" {
            response["id"]
                .as_str()
                .context("an ID")?
                .clone_into(&mut self.delivery);
        }
        let Some((shape, sql)) = check.split_once('\n') else {
            return Ok(());
        };
        let found = extract(&response, shape)?;
        let expected = self.peer.ask(sql)?;
        let cells = |line: &str| Vec::from_iter(line.split('\t').map(str::to_owned));
        let expected = normalized(expected.lines().map(cells).collect());
        ensure!(!expected.is_empty(), "DuckDB has no rows to compare");
        compare(found, expected)
    }

    /// Runs all blocks of a file, and collects their differences.
    fn run_file(&mut self, name: &str, stage: &str) -> Result<()> {
        let text = fs::read_to_string(format!("{FIXTURES}/{name}.txt"))?;
        for block in text.split("\n\n").filter(|block| !block.starts_with('#')) {
            let result = match block.strip_prefix("eventually ") {
                Some(block) => wait_until("the results agree", || {
                    Ok(self.run_block(block).map_err(|error| format!("{error:#}")))
                }),
                None => self.run_block(block),
            };
            if let Err(error) = result {
                self.differences
                    .push(format!("{stage}: {error:#}\n{block}"));
            }
        }
        Ok(())
    }

    fn run(&mut self) -> Result<()> {
        self.server
            .client()
            .ask(&["apply", "-f", &format!("{FIXTURES}/definitions.yaml")])?;
        self.peer
            .ask(&fs::read_to_string(format!("{FIXTURES}/duckdb.sql"))?)?;
        // Two products are not in the catalogue.
        let products = Vec::from_iter((0..10).map(|n| format!("k{n},g{}\n", n % 4)));
        self.load("products", &format!("sku,category\n{}", products.concat()))?;
        self.load_orders(0..900, &HISTORY)?;
        self.run_file("queries", "first load")?;

        self.load_orders(600..1_200, &HISTORY)?;
        let links = Vec::from_iter((0..PEOPLE).step_by(2).map(|n| format!("c{n},l{n},{n}\n")));
        self.load("members", &format!("card,login,n\n{}", links.concat()))?;
        self.run_file("changes", "live")?;
        self.run_file("queries", "after changes and merges")?;

        self.run_file("sends", "sends")?;
        self.peer
            .ask("CREATE OR REPLACE TABLE recipients AS FROM people")?;
        let now = i64::try_from(std::time::UNIX_EPOCH.elapsed()?.as_micros())?;
        self.load_orders(1_200..1_500, &(now..now + 1))?;
        self.run_file("reports", "reports")
    }
}

#[test]
fn every_feature_over_random_orders_equals_duckdb() -> Result<()> {
    let mut peer = or_skip!(Peer::duckdb()?, Peer::NEEDS);
    let seed = test_seed();
    let _named = Named::new(command(
        "e2e",
        "every_feature_over_random_orders_equals_duckdb",
        seed,
    ));
    let mut report = String::new();
    for shards in ["--shards=1", "--shards=8"] {
        let flags = [shards, "--timezone=Asia/Shanghai", "--flush-rows=200"];
        let mut comparison = Comparison {
            server: Server::start_with(&flags)?,
            peer: &mut peer,
            seed,
            delivery: String::new(),
            differences: Vec::new(),
        };
        let failure = comparison.run().err().map(|error| format!("{error:#}"));
        for difference in comparison.differences.iter().chain(&failure) {
            writeln!(report, "{shards}, {difference}\n")?;
        }
    }
    ensure!(report.is_empty(), "{report}");
    Ok(())
}
