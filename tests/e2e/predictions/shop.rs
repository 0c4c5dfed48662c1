//! A server with one of the public data sets, and the commands that a user gives it.

use std::{collections::BTreeMap, fs};

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Peer, Server};

/// A tag's values as text, by customer number.
pub(super) type Scores = BTreeMap<String, String>;

pub(super) struct Shop {
    server: Server,
    pub(super) client: Client,
}

/// The number at a JSON pointer.
pub(super) fn number(json: &Value, pointer: &str) -> Result<f64> {
    let found = json.pointer(pointer).and_then(Value::as_f64);
    found.with_context(|| format!("no number at {pointer} in {json}"))
}

impl Shop {
    /// A server with the identifier type `customer`.
    pub(super) fn start(shards: u32) -> Result<Self> {
        let server = Server::start_with(&["--shards", &shards.to_string(), "--timezone", "UTC"])?;
        let client = server.client().with_timeout("10m");
        let shop = Self { server, client };
        shop.apply("identifier: customer\n")?;
        Ok(shop)
    }

    /// Loads a data set into `purchases`. `later_rows` says whether the rows from `today` on are
    /// `kept`, `dropped` or `changed`.
    pub(super) fn load_purchases(
        &self,
        peer: &mut Peer,
        data: &str,
        today: &str,
        later_rows: &str,
    ) -> Result<()> {
        let columns = match data {
            "journey" => "department: text, brand: text",
            _ => "at: date, items: int",
        };
        self.apply(&format!(
            "table: purchases\nkind: events\ntime: at\nidentifiers: {{customer: customer}}\n\
             columns: {{amount: 'decimal(12,2)', {columns}}}\n"
        ))?;
        let file = self.file("purchases");
        peer.call(&json!(["write_purchases", data, today, later_rows, file]))?;
        self.load("purchases")
    }

    /// The path of a table's CSV file.
    pub(super) fn file(&self, table: &str) -> String {
        let path = self.server.folder().join(format!("{table}.csv"));
        path.display().to_string()
    }

    pub(super) fn load(&self, table: &str) -> Result<()> {
        let arguments = ["load", &self.file(table), "--table", table];
        self.client.ask(&arguments).map(drop)
    }

    pub(super) fn apply(&self, documents: &str) -> Result<()> {
        let file = self.server.file("documents.yaml", documents)?;
        let arguments = ["apply", "-f", &file];
        self.client.ask(&arguments).map(drop)
    }

    /// Runs all tags on the morning of a past day. Returns why each of them was not published.
    pub(super) fn run(&self, day: &str) -> Result<BTreeMap<String, String>> {
        let as_of = format!("{day}T05:00:00Z");
        let run = self.client.ask(&["tag", "run", "--as-of", &as_of])?;
        let failures = run["failures"].as_array().context("failures")?.iter();
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let reasons = failures.map(|one| (text(&one["tag"]), text(&one["error"])));
        Ok(reasons.collect())
    }

    /// As [`Shop::run`], where every tag must be published.
    pub(super) fn publish(&self, day: &str) -> Result<()> {
        assert_eq!(self.run(day)?, BTreeMap::new());
        Ok(())
    }

    pub(super) fn model(&self, tag: &str) -> Result<Value> {
        self.client.ask(&["tag", "model", tag])
    }

    /// Exports the people who have a value.
    pub(super) fn scores(&self, tag: &str) -> Result<Scores> {
        let (audience, file) = (format!("{tag} IS NOT NULL"), self.file("scores"));
        let columns = ["--with", tag, "--identifiers", "customer"];
        let arguments = [&["members", &audience, "--out", &file][..], &columns].concat();
        self.client.ask(&arguments)?;
        let text = fs::read_to_string(&file)?;
        fs::remove_file(file)?;
        let rows = text.lines().skip(1).map(|line| {
            let mut cells = line.split(',').skip(1).map(str::to_owned);
            let (score, customer) = cells.next().zip(cells.next()).context("three cells")?;
            Ok((customer, score))
        });
        rows.collect()
    }
}
