//! A shop with numbered customers, and a webhook double as the only host that it may call.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::fs;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tagma_fake_channels::webhook::{SECRET, Webhook};
use tagma_tests::harness::{Client, Cluster, Flags, Server, free_address, wait_until, write_file};
use tempfile::TempDir;

const DOCUMENTS: &str = "
identifier: member_no
normalize: none
priority: 1
---
table: customers
kind: attributes
identifiers: {member_no: member_no}
columns: {n: int, phone: text, tier: text}
---
table: orders
kind: events
time: at
identifiers: {member_no: member_no}
columns: {amount: int, at: timestamp}
---
tag: n
kind: int
source: customers.n
---
tag: mobile
kind: text
source: customers.phone
---
tag: tier
kind: category
source: customers.tier
";

pub(crate) const TIERS: [&str; 2] = ["gold", "silver"];

/// Customer `n` is `member_no:Mn`, has the phone number [`phone`], and is gold if `n` is even.
pub(crate) struct Shop {
    pub(crate) client: Client,
    pub(crate) hook: tagma_fake_channels::Server<Webhook>,
    files: TempDir,
}

pub(crate) fn phone(n: usize) -> String {
    format!("138{n:08}")
}

impl Shop {
    /// Starts `tagma up` with customers 0 to `people - 1`.
    pub(crate) fn on_server(people: usize) -> Result<(Server, Self)> {
        let mut shop = Self::new()?;
        let http = free_address()?;
        let http = [
            format!("--http={http}"),
            format!("--http-url=http://{http}"),
        ];
        let flags = [shop.flags(), http].concat();
        let server = Server::start_with(&flags.iter().map(String::as_str).collect::<Vec<_>>())?;
        shop.fill(server.client(), people)?;
        Ok((server, shop))
    }

    /// The same with three coordinators and a worker.
    pub(crate) fn on_cluster(people: usize) -> Result<(Cluster, Self)> {
        let mut shop = Self::new()?;
        let [hosts, secrets] = shop.flags();
        let flags = [hosts.as_str(), &secrets, "--http=off"];
        let cluster = Cluster::start_with(3, 1, Flags::of_coordinators(&flags))?;
        shop.fill(cluster.client(), people)?;
        Ok((cluster, shop))
    }

    pub(crate) fn new() -> Result<Self> {
        Ok(Self {
            client: Client::new(""),
            hook: tagma_fake_channels::Server::start(Webhook::default()),
            files: tempfile::tempdir()?,
        })
    }

    pub(crate) fn flags(&self) -> [String; 2] {
        let secrets = format!("--channel-secret-dirs={}", self.files.path().display());
        ["--channel-hosts=127.0.0.1".to_owned(), secrets]
    }

    pub(crate) fn fill(&mut self, client: &Client, people: usize) -> Result<()> {
        self.client = client.clone();
        self.apply(DOCUMENTS)?;
        let mut rows = "member_no,n,phone,tier\n".to_owned();
        for n in 0..people {
            writeln!(rows, "M{n},{n},{},{}", phone(n), TIERS[n % 2])?;
        }
        self.load("customers", &rows)?;
        self.run("tag run", &[]).map(drop)
    }

    /// Runs a command: `words` split at spaces, then `rest` as it is.
    pub(crate) fn run(&self, words: &str, rest: &[&str]) -> Result<Value> {
        let arguments: Vec<&str> = words.split(' ').chain(rest.iter().copied()).collect();
        self.client.until_done(&arguments)
    }

    /// Checks that a command fails with a message that contains `expected`.
    pub(crate) fn fails(&self, words: &str, rest: &[&str], expected: &str) -> Result<()> {
        let arguments: Vec<&str> = words.split(' ').chain(rest.iter().copied()).collect();
        let refused = self.client.refused(&arguments)?;
        ensure!(refused.message.contains(expected), "{words}: {refused:?}");
        Ok(())
    }

    /// Writes a file, which channels may also use as a secret, and returns its path.
    pub(crate) fn file(&self, name: &str, text: &str) -> Result<String> {
        write_file(self.files.path(), name, text)
    }

    pub(crate) fn apply(&self, documents: &str) -> Result<Value> {
        self.run("apply -f", &[&self.file("documents.yaml", documents)?])
    }

    pub(crate) fn load(&self, table: &str, csv: &str) -> Result<Value> {
        self.run("load --table", &[table, &self.file("rows.csv", csv)?])
    }

    /// Loads an order, timed now, for each of the customers.
    pub(crate) fn order(&self, customers: &[usize], amount: u32) -> Result<()> {
        let now = i64::try_from(std::time::UNIX_EPOCH.elapsed()?.as_micros())?;
        let now = tagma_core::time::print_timestamp(now);
        let mut rows = "member_no,amount,at\n".to_owned();
        for n in customers {
            writeln!(rows, "M{n},{amount},{now}")?;
        }
        self.load("orders", &rows).map(drop)
    }

    /// Defines a channel to the double, with phone numbers as addresses. `keys` are further lines
    /// of the document, and continue its `settings` if they are indented by two spaces.
    pub(crate) fn channel(&self, name: &str, kind: &str, keys: &str) -> Result<()> {
        let (url, secret) = (self.hook.url(), self.file("secret", SECRET)?);
        let document = format!(
            "channel: {name}\nkind: {kind}\naddress: customers.phone\n\
             settings:\n  url: {url}\n  secret: file:{secret}\n{keys}"
        );
        self.apply(&document).map(drop)
    }

    /// The addresses of the double's messages since the last call, sorted.
    pub(crate) fn take_addresses(&self) -> Vec<String> {
        let received = std::mem::take(&mut self.hook.state().received);
        let mut addresses: Vec<String> = received.into_iter().map(|one| one.address).collect();
        addresses.sort();
        addresses
    }

    /// Waits until the double has received at least this many messages in total.
    pub(crate) fn wait_for_messages(&self, count: u64) -> Result<()> {
        wait_until("the messages arrive", || {
            let found = self.hook.state().message_count;
            Ok((found >= count)
                .then_some(())
                .ok_or(format!("{found} of {count}")))
        })
    }

    /// The phone numbers of an expression's people, as of the last tag run.
    pub(crate) fn phones(&self, expr: &str) -> Result<BTreeSet<String>> {
        let out = self.file("members.csv", "")?;
        let export = "members --overwrite --with mobile --purpose operations --out";
        self.run(export, &[&out, expr])?;
        let text = fs::read_to_string(out)?;
        let rows = text.lines().skip(1).filter_map(|row| row.split_once(','));
        Ok(rows.map(|(_, phone)| phone.to_owned()).collect())
    }

    /// The people behind a number of a delivery or a report, once their outcome rows are written.
    pub(crate) fn open(&self, number: &Value) -> Result<BTreeSet<String>> {
        let count = number["people"].as_u64().or(number["count"].as_u64());
        wait_until("the expression selects the counted people", || {
            let phones = self.phones(text(&number["expr"])?)?;
            let found = phones.len() as u64;
            Ok((Some(found) == count)
                .then_some(phones)
                .ok_or(format!("{found} for {number}")))
        })
    }
}

pub(crate) fn text(value: &Value) -> Result<&str> {
    value
        .as_str()
        .with_context(|| format!("{value} is no string"))
}

/// The elements of an array; none for any other value.
pub(crate) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// The number of people in a list of outcomes who have a reason or an outcome of this name.
pub(crate) fn people(outcomes: &Value, name: &str) -> u64 {
    let found = items(outcomes).iter();
    let found = found.filter(|count| count["outcome"] == name || count["reason"] == name);
    found.filter_map(|count| count["people"].as_u64()).sum()
}
