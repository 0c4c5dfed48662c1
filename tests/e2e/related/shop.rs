//! A server with a small shop, and its results as short texts.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Client, Server, wait_until, write_file};
use tempfile::TempDir;

const FLAGS: [&str; 2] = ["--shards=3", "--timezone=UTC"];
const ADMIN_TOKEN: &str = "an-admin-token-of-more-than-32-characters";

pub(super) const TABLES: &str = "
identifier: member
priority: 1
---
table: orders
kind: keyed
key: [order_id]
key_scope: table
time: at
identifiers: {member: member}
columns: {order_id: int, at: date, state: text, store: text, total: int}
---
table: items
key: [item_id]
parent: {table: orders, on: {order_id: order_id}}
columns: {item_id: int, order_id: int, sku: text, price: int}
";

/// Further keys of its source, and further sources, can be appended.
pub(super) const EVENT: &str = "
business_event: purchase
kind: purchase
sources:
  - table: orders
    status: {value: state, counted: [paid], pending: [unpaid], cancelled: [closed]}
    total: total
    properties: {store: store}
    lines: {table: items, amount: price, properties: {sku: sku}}
";

pub(super) const ORDER_HEADER: &str = "member,order_id,at,state,store,total\n";

/// Sales of 175 in three orders.
pub(super) const ORDERS: &str = "\
ann,1,2025-01-10,paid,north,35
ann,2,2025-02-10,paid,north,40
bob,3,2025-02-11,paid,south,100
cat,4,2025-03-01,unpaid,south,7
";

/// They add up to the totals, except for 5 of shipping in order 1.
pub(super) const ITEMS: &str = "1,1,tea,10\n2,1,cup,20\n3,2,tea,40\n4,3,pot,100\n5,4,tea,7\n";

/// The sales of [`ORDERS`] and [`ITEMS`] by `sku`.
pub(super) const SALES_BY_SKU: &str = "all=175 pot=100 tea=50 cup=20 adjustment=5";

/// [`TABLES`] with one more key of `orders`.
pub(super) fn tables_with(key: &str) -> String {
    TABLES.replace("time: at\n", &format!("time: at\n{key}\n"))
}

pub(super) struct Shop {
    pub(super) server: Server,
    pub(super) client: Client,
    files: TempDir,
}

impl Shop {
    /// A server without definitions.
    pub(super) fn empty() -> Result<Self> {
        Self::with_flags(&FLAGS)
    }

    /// As [`Shop::empty`], with these flags of the server.
    pub(super) fn with_flags(flags: &[&str]) -> Result<Self> {
        let server = Server::start_with(flags)?;
        Ok(Self {
            client: server.client().clone(),
            server,
            files: tempfile::tempdir()?,
        })
    }

    /// A server with these documents, and no rows.
    pub(super) fn start(documents: &[&str]) -> Result<Self> {
        let shop = Self::empty()?;
        shop.apply(documents)?;
        Ok(shop)
    }

    /// A server with [`TABLES`], [`EVENT`], [`ORDERS`] and [`ITEMS`].
    pub(super) fn filled() -> Result<Self> {
        let shop = Self::start(&[TABLES, EVENT])?;
        shop.load_orders(ORDERS)?;
        shop.load_items(ITEMS)?;
        Ok(shop)
    }

    /// As [`Shop::start`], with authentication. The client is an administrator.
    pub(super) fn start_with_auth(documents: &[&str]) -> Result<Self> {
        let files = tempfile::tempdir()?;
        let token_file = write_file(files.path(), "admin-token", ADMIN_TOKEN)?;
        let token_flag = format!("--admin-token-file={token_file}");
        let flags = [&FLAGS[..], &["--auth", token_flag.as_str()]].concat();
        let mut server = Server::launch_with(&flags, None)?;
        let client = server.client().with_token(Some(ADMIN_TOKEN));
        wait_until("the server responds", || {
            server.process().check_running()?;
            Ok(client.count("TRUE").map_err(|error| error.to_string()))
        })?;
        let shop = Self {
            server,
            client,
            files,
        };
        shop.apply(documents)?;
        Ok(shop)
    }

    /// Continues as an engineer whose new token has these further flags.
    pub(super) fn sign_in_as_engineer(&mut self, flags: &[&str]) -> Result<()> {
        let create = ["token", "create", "engineer", "--role=engineer"];
        let created = self.client.ask(&[&create[..], flags].concat())?;
        let secret = created["secret"].as_str().context("no secret")?;
        self.client = self.client.with_token(Some(secret));
        Ok(())
    }

    /// Runs a command whose arguments are separated by spaces.
    pub(super) fn run(&self, command: &str) -> Result<Value> {
        self.client.run(command)
    }

    /// Writes a file and returns its path.
    pub(super) fn file(&self, name: &str, text: &str) -> Result<String> {
        write_file(self.files.path(), name, text)
    }

    pub(super) fn apply(&self, documents: &[&str]) -> Result<Value> {
        let file = self.file("shop.yaml", &documents.join("\n---\n"))?;
        self.client.ask(&["apply", "-f", &file])
    }

    /// Returns the file's report.
    pub(super) fn load(&self, table: &str, csv: &str) -> Result<Value> {
        let file = self.file(&format!("{table}.csv"), csv)?;
        let mut loaded = self.client.ask(&["load", &file, "--table", table])?;
        Ok(loaded["loads"][0].take())
    }

    pub(super) fn load_orders(&self, rows: &str) -> Result<Value> {
        self.load("orders", &format!("{ORDER_HEADER}{rows}"))
    }

    pub(super) fn load_items(&self, rows: &str) -> Result<Value> {
        self.load("items", &format!("item_id,order_id,sku,price\n{rows}"))
    }

    /// The ID of the newest load.
    pub(super) fn last_load(&self) -> Result<String> {
        Ok(text(&self.run("load list")?["loads"][0]["id"]))
    }

    pub(super) fn undo(&self, load: &str) -> Result<()> {
        self.client.ask(&["load", "undo", load]).map(drop)
    }

    /// The rows of a query, separated by commas. Values are in the order of their columns' names.
    pub(super) fn sql(&self, sql: &str) -> Result<String> {
        let result = self.client.ask(&["sql", sql])?;
        let mut rows = Vec::new();
        for row in list(&result["rows"])? {
            let by_name = BTreeMap::from_iter(row.as_object().context("not a row")?);
            rows.push(Vec::from_iter(by_name.into_values().map(text)).join(" "));
        }
        Ok(rows.join(", "))
    }

    /// The IDs of all items that queries see.
    pub(super) fn items(&self) -> Result<String> {
        self.sql("SELECT item_id FROM items ORDER BY item_id")
    }

    /// The IDs of a member's items.
    pub(super) fn items_of(&self, member: &str) -> Result<String> {
        let profile = self.run(&format!("profile member:{member}"))?;
        let oneid = profile["oneid"].to_string().replace('"', "");
        self.sql(&format!(
            "SELECT item_id FROM items WHERE oneid = {oneid} ORDER BY item_id"
        ))
    }

    /// Built-in metrics of `purchase`, separated by spaces, in each month of January to March 2025.
    pub(super) fn chart(&self, metrics: &str, flags: &[&str]) -> Result<Value> {
        let metric = |name: &str| format!("--metric=purchase.{name}");
        let metrics = Vec::from_iter(metrics.split(' ').map(metric));
        let mut command = vec![
            "events",
            "--by=month",
            "--from=2025-01-01",
            "--to=2025-03-31",
        ];
        command.extend(metrics.iter().map(String::as_str));
        command.extend_from_slice(flags);
        self.client.ask(&command)
    }

    /// The total of each metric of [`Shop::chart`].
    pub(super) fn totals(&self, metrics: &str) -> Result<String> {
        metric_totals(&self.chart(metrics, &[])?, "all")
    }

    /// The sales in all, and of each series that `flags` split them into.
    pub(super) fn sales(&self, flags: &[&str]) -> Result<String> {
        let chart = self.chart("sales", flags)?;
        let mut found = vec![format!("all={}", total(&chart["all"]))];
        for series in list(&chart["groups"])? {
            let name = series["value"].as_str().or(series["kind"].as_str());
            found.push(format!("{}={}", name.context("no name")?, total(series)));
        }
        Ok(found.join(" "))
    }

    /// Waits until the warnings of a chart are exactly those that contain these texts. The checks
    /// of an event's orders run in the background.
    pub(super) fn expect_warnings(&self, parts: &[&str]) -> Result<()> {
        wait_until(&format!("the warnings are {parts:?}"), || {
            let chart = self.chart("sales", &[])?;
            let warnings = chart["warnings"].to_string();
            let is_expected = list(&chart["warnings"])?.len() == parts.len()
                && parts.iter().all(|part| warnings.contains(*part));
            Ok(is_expected.then_some(()).ok_or(warnings))
        })
    }
}

pub(super) fn list(value: &Value) -> Result<&[Value]> {
    Ok(value.as_array().context("not a list")?)
}

/// A value without quotes, and a decimal without trailing zeros.
pub(super) fn text(value: &Value) -> String {
    plain(
        &value
            .as_str()
            .map_or_else(|| value.to_string(), str::to_owned),
    )
}

/// A decimal without trailing zeros, or any other text as it is.
pub(super) fn plain(text: &str) -> String {
    text.parse::<f64>()
        .map_or_else(|_| text.to_owned(), |number| number.to_string())
}

fn total(series: &Value) -> String {
    text(&series["current"]["total"]["value"])
}

/// The total of the series `all` or `guests` of each metric.
pub(super) fn metric_totals(chart: &Value, series: &str) -> Result<String> {
    let metrics = list(&chart["metrics"])?.iter();
    Ok(Vec::from_iter(metrics.map(|metric| total(&metric[series]))).join(" "))
}

/// The value of a series in each period.
pub(super) fn points(series: &Value) -> Result<String> {
    let points = list(&series["current"]["points"])?.iter();
    Ok(Vec::from_iter(points.map(|point| text(&point["value"]))).join(" "))
}

/// Checks that a command's result has this text.
pub(super) fn expect_text(result: &Value, part: &str) -> Result<()> {
    ensure!(result.to_string().contains(part), "no `{part}` in {result}");
    Ok(())
}

/// Checks that a command's result does not have this text.
pub(super) fn expect_no_text(result: &Value, part: &str) -> Result<()> {
    ensure!(!result.to_string().contains(part), "`{part}` in {result}");
    Ok(())
}
