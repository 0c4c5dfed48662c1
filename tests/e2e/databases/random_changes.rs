//! Random changes of a real database, with merges, undone loads and kills in between. Tables that
//! follow it through comparisons and through change envelopes must then equal it.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use tagma_tests::findings::{command, test_seed};

use super::shop::Shop;
use crate::streams::{
    envelopes::{RowChange, SourceRow, SourceTable, SourceType, canal, debezium},
    kafka_double::KafkaDouble,
};

const ROUNDS: u32 = 8;
const STEPS_PER_ROUND: u32 = 30;
const CUSTOMERS: u32 = 12;
const ORDERS: u32 = 40;

const SOURCE: &str = "CREATE TABLE orders (id BIGINT PRIMARY KEY, customer VARCHAR(9),
        amount DECIMAL(18, 2), note VARCHAR(9), changed DATETIME);
    CREATE TABLE members (customer VARCHAR(9) PRIMARY KEY, city VARCHAR(9), changed DATETIME)";

const COLUMNS: [(&str, SourceType); 5] = [
    ("id", SourceType::Int),
    ("customer", SourceType::Text),
    ("amount", SourceType::Decimal(2)),
    ("note", SourceType::Text),
    ("changed", SourceType::DateTime),
];

/// `customers` shows the person of each customer, and rows of `links` merge customers.
const TABLES: &str = "
identifier: customer
unique: false
---
identifier: device
priority: 2
---
table: customers
kind: events
identifiers: {customer: customer}
columns: {name: text}
---
table: links
kind: events
identifiers: {customer: customer, device: device}
columns: {n: int}
---
table: members
kind: attributes
identifiers: {customer: customer}
columns: {city: text, changed: timestamp, _clear: text}
";

/// The tables that database connectors fill, and those that topics fill.
const COMPARED: [&str; 3] = ["by_table", "by_person", "members"];
const STREAMED: [&str; 2] = ["debezium", "canal"];

struct Scenario<'a, 'b> {
    shop: &'a mut Shop<'b>,
    random: StdRng,
    /// In the order of [`STREAMED`].
    brokers: [KafkaDouble; 2],
    /// All changes of `orders`, with the rows as the database has returned them.
    changes: Vec<RowChange>,
    /// Loads that are not undone, and whether a topic fills their table.
    loads: Vec<(String, bool)>,
    /// Makes times and files differ.
    step: u32,
}

#[test]
fn tables_equal_a_randomly_changing_source() -> Result<()> {
    let seed = test_seed();
    let test = "tables_equal_a_randomly_changing_source";
    println!("repeat with: {}", command("e2e", test, seed));
    Shop::with_each_database(&|shop| {
        let mut scenario = Scenario {
            random: StdRng::seed_from_u64(seed ^ u64::from(shop.is_postgres)),
            shop,
            brokers: [
                KafkaDouble::start("orders", 3)?,
                KafkaDouble::start("orders", 3)?,
            ],
            changes: Vec::new(),
            loads: Vec::new(),
            step: 0,
        };
        scenario.define()?;
        for round in 1..=ROUNDS {
            let played = scenario.play().and_then(|()| scenario.check());
            played.with_context(|| format!("seed {seed}, round {round}"))?;
        }
        println!("{} changes of orders", scenario.changes.len());
        Ok(())
    })
}

impl Scenario<'_, '_> {
    fn define(&self) -> Result<()> {
        let table = |name: &str, keys: &str, column: &str| {
            format!(
                "---\ntable: {name}\nkind: keyed\nkey: [id]\n{keys}\n\
                 identifiers: {{customer: customer}}\ncolumns: {{id: int, \
                 amount: 'decimal(18,2)', note: text, changed: timestamp{column}}}\n"
            )
        };
        let mut documents = TABLES.to_owned();
        documents += &table("by_table", "key_scope: table\nversion: changed", "");
        documents += &table("by_person", "key_scope: person", "");
        for (name, query) in COMPARED.iter().zip(["orders", "orders", "members"]) {
            let clears = query == "members";
            let settings = format!("query: {query}, cursor: changed, null_clears: {clears}");
            documents += &self.shop.connector(name, &settings);
        }
        for (name, broker) in STREAMED.iter().zip(&self.brokers) {
            documents += &table(
                name,
                "key_scope: table\nversion: _version",
                ", _version: text",
            );
            documents += &format!(
                "---\nconnector: {name}\ntable: {name}\nkafka: {{brokers: ['{}'], topic: orders, \
                 cluster: {name}, envelope: {name}}}\n",
                broker.address()
            );
        }
        self.shop.execute(SOURCE)?;
        self.shop.apply(&documents)?;
        let rows = String::from_iter((0..CUSTOMERS).map(|n| format!("c{n},c{n}\n")));
        self.load("customers", &format!("customer,name\n{rows}"))
            .map(drop)
    }

    /// One round. It ends with a kill, during which the source keeps changing.
    fn play(&mut self) -> Result<()> {
        for _ in 0..STEPS_PER_ROUND {
            match self.random.random_range(0..20) {
                0 => self.merge()?,
                1 => self.load_foreign_row()?,
                2 if !self.loads.is_empty() => {
                    let place = self.random.random_range(0..self.loads.len());
                    let (load, _) = self.loads.swap_remove(place);
                    self.shop.client.until_done(&["load", "undo", &load])?;
                }
                3 => drop(self.shop.run(&[COMPARED[self.random.random_range(0..3)]])?),
                4..=7 => self.change_member()?,
                _ => self.change_order()?,
            }
        }
        let table = COMPARED[self.random.random_range(0..3)];
        let compare = ["connector", "run", table, "--compare", "--allow-deletions"];
        let (client, mut left) = (self.shop.client.clone(), self.random.random_range(1..12));
        client.try_ask(&compare, || {
            left -= 1;
            self.change_order().map(|()| left == 0)
        })?;
        self.shop.server.relaunch(None)?;
        self.change_order()?;
        // The producers of envelopes have restarted too, and repeat their last changes.
        let repeated = self.random.random_range(0..6);
        for change in &self.changes[self.changes.len().saturating_sub(repeated)..] {
            self.publish(change)?;
        }
        self.shop.server.wait_ready()
    }

    fn customer(&mut self) -> String {
        format!("c{}", self.random.random_range(0..CUSTOMERS))
    }

    /// A new cursor value, one that is late by minutes or by a year, NULL, or `unchanged`.
    fn cursor(&mut self, unchanged: &str) -> String {
        self.step += 1;
        let (year, minute) = match self.random.random_range(0..10) {
            0 => return "NULL".to_owned(),
            1 | 2 => return unchanged.to_owned(),
            3 => (2025, self.step.saturating_sub(20)),
            4 => (2024, self.step),
            _ => (2025, self.step),
        };
        format!("'{year}-01-01 {:02}:{:02}:00'", minute / 60, minute % 60)
    }

    fn text(&mut self) -> &'static str {
        ["NULL", "'a'", "'b,c'", "'上海'"][self.random.random_range(0..4)]
    }

    fn change_order(&mut self) -> Result<()> {
        let id = self.random.random_range(0..ORDERS).to_string();
        let has_id = |row: &SourceRow| row[0].as_ref() == Some(&id);
        let mut own = self.changes.iter().rev();
        let last = own.find(|change| change.before.iter().chain(&change.after).any(has_id));
        let before = last.and_then(|change| change.after.clone());
        let (customer, note) = (self.customer(), self.text());
        let amount = format!(
            "{:.2}",
            f64::from(self.random.random_range(-500..50_000)) / 100.0
        );
        let changed = self.cursor(if before.is_some() { "changed" } else { "NULL" });
        let update = |values: String| format!("UPDATE orders SET {values}, changed = {changed}");
        let statement = match self.random.random_range(0..4) {
            _ if before.is_none() => String::new(),
            0 => "DELETE FROM orders".to_owned(),
            1 => update(format!("customer = '{customer}'")),
            _ => update(format!("amount = {amount}, note = {note}")),
        };
        let statement = match statement.as_str() {
            "" => format!(
                "INSERT INTO orders VALUES ({id}, '{customer}', {amount}, {note}, {changed})"
            ),
            start => format!("{start} WHERE id = {id}"),
        };
        self.shop.execute(&statement)?;
        let change = RowChange {
            number: self.changes.len() as u64 + 1,
            before,
            after: self
                .select(&format!("SELECT * FROM orders WHERE id = {id}"))?
                .pop(),
        };
        self.publish(&change)?;
        self.changes.push(change);
        Ok(())
    }

    fn publish(&self, change: &RowChange) -> Result<()> {
        let table = SourceTable {
            is_postgres: self.shop.is_postgres,
            name: "orders",
            columns: &COLUMNS,
        };
        for record in debezium(&table, change)? {
            self.brokers[0].publish(record);
        }
        self.brokers[1].publish(canal(&table, std::slice::from_ref(change))?);
        Ok(())
    }

    fn change_member(&mut self) -> Result<()> {
        let (customer, city, changed) = (self.customer(), self.text(), self.cursor("NULL"));
        let mut statements = format!("DELETE FROM members WHERE customer = '{customer}'");
        if self.random.random_ratio(3, 4) {
            statements +=
                &format!("; INSERT INTO members VALUES ('{customer}', {city}, {changed})");
        }
        self.shop.execute(&statements).map(drop)
    }

    fn merge(&mut self) -> Result<()> {
        self.step += 1;
        let (one, other, n) = (self.customer(), self.customer(), self.step);
        let rows = format!("customer,device,n\n{one},d{n},{n}\n{other},d{n},{n}\n");
        self.loads.push((self.load("links", &rows)?, false));
        Ok(())
    }

    /// Loads a row that the source does not have, which may hide one that it has.
    fn load_foreign_row(&mut self) -> Result<()> {
        self.step += 1;
        let (id, customer, n) = (
            self.random.random_range(0..ORDERS),
            self.customer(),
            self.step,
        );
        let table = [&COMPARED[..], &STREAMED].concat()[self.random.random_range(0..5)];
        let is_streamed = STREAMED.contains(&table);
        let rows = match table {
            "members" => format!("customer,city\n{customer},x{n}\n"),
            _ if is_streamed => format!("id,customer,note,_version\n{id},{customer},x{n},9\n"),
            _ => format!("id,customer,note,changed\n{id},{customer},x{n},2025-06-01\n"),
        };
        self.loads.push((self.load(table, &rows)?, is_streamed));
        Ok(())
    }

    /// Returns the number of the load.
    fn load(&self, table: &str, rows: &str) -> Result<String> {
        let file = self.shop.file("rows.csv", rows)?;
        let client = &self.shop.client;
        // A foreign row lacks columns, and is meant to replace a complete one.
        client.until_done(&["load", &file, "--table", table, "--no-duplicate-check"])?;
        Ok(client.until_done(&["load", "list"])?["loads"][0]["id"].to_string())
    }

    fn select(&self, sql: &str) -> Result<Vec<SourceRow>> {
        let value = |text: &str| (!["", "NULL"].contains(&text)).then(|| text.to_owned());
        let rows = self.shop.execute(sql)?;
        let rows = rows
            .lines()
            .map(|line| line.split('\t').map(value).collect());
        Ok(rows.collect())
    }

    fn check(&mut self) -> Result<()> {
        // Envelopes cannot remove what another writer has added.
        for (load, _) in self.loads.extract_if(.., |(_, is_streamed)| *is_streamed) {
            self.shop.client.until_done(&["load", "undo", &load])?;
        }
        for table in COMPARED {
            let compare = [table, "--compare", "--allow-deletions"];
            let (first, second) = (self.shop.run(&compare)?, self.shop.run(&compare)?);
            ensure!(first["rows"] == second["rows"], "{first}, then {second}");
            ensure!(second["warnings"][0].is_null(), "{second}");
        }
        for table in STREAMED {
            let status = self.shop.run(&[table])?;
            ensure!(status["rejected"] == 0, "{status}");
        }
        let people = "SELECT concat(name, ' ', oneid) AS line FROM customers";
        let people = self.shop.lines(people)?;
        let people = BTreeMap::from_iter(people.iter().filter_map(|line| line.split_once(' ')));
        // A row as a line, with its customer's OneID.
        let line = |row: &SourceRow| {
            let values = row.iter().map(|value| value.as_deref().unwrap_or_default());
            let values = values.map(|value| people.get(value).copied().unwrap_or(value));
            Vec::from_iter(values).join("|")
        };
        let orders = BTreeSet::from_iter(self.select("SELECT * FROM orders")?.iter().map(line));
        for table in [&COMPARED[..2], &STREAMED].concat() {
            let found = self.shop.lines(&format!(
                "SELECT concat(id, '|', oneid, '|', amount, '|', note, '|', \
                 date_format(changed, 'yyyy-MM-dd HH:mm:ss')) AS line FROM {table}"
            ))?;
            ensure!(
                found.iter().eq(&orders),
                "{table}: {found:#?}, not {orders:#?}"
            );
        }
        // A person has the row of one of the members who were merged into that person.
        let members = self.select("SELECT customer, city FROM members")?;
        let members = Vec::from_iter(members.iter().map(line));
        let found = "SELECT concat(oneid, '|', city) AS line FROM members";
        let found = self.shop.lines(found)?;
        let owners = BTreeSet::from_iter(members.iter().map(|line| line.split('|').next()));
        let is_equal = found.len() == owners.len() && found.iter().all(|own| members.contains(own));
        ensure!(is_equal, "members: {found:#?}, not of {members:#?}");
        Ok(())
    }
}
