//! A server with generated orders, which are also the input of the expected values.

use std::fmt::Write;

use anyhow::Result;
use chrono::{DateTime, NaiveDate, TimeDelta, Utc};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::Value;
use tagma_tests::harness::Server;

use super::editor::Editor;

pub(super) const PEOPLE: usize = 90;

/// 03:00 on 2 March in the time zone of the tags.
pub(super) const AS_OF: &str = "2026-03-01T19:00:00Z";

/// Includes the characters that SQL, LIKE and YAML treat specially.
const ITEMS: [&str; 5] = ["水光针", "l'oreal", "50%_off", "a\\b", "soap: #1"];

pub(super) const DEFINITIONS: &str = "
identifier: customer
---
table: orders
kind: events
time: at
event: action
identifiers: {customer: customer}
columns:
  {at: timestamp, action: text, value: text, amount: 'decimal(12,2)', order: int, weight: float}
display: {zh: 订单, en: Orders}
column_display: {amount: {zh: 金额, en: Amount}}
event_display: {pay: {zh: 支付}}
---
table: profile
kind: attributes
identifiers: {customer: customer}
columns: {number: int}
---
tag: number
source: profile.number
";

/// One row. The columns `value` and `order` are named to collide with SQL.
#[derive(Debug, Clone)]
pub(super) struct Order {
    pub(super) at: DateTime<Utc>,
    pub(super) action: &'static str,
    pub(super) item: Option<&'static str>,
    pub(super) cents: Option<i64>,
    pub(super) quantity: i64,
}

pub(super) fn now() -> DateTime<Utc> {
    AS_OF.parse().expect("a timestamp")
}

/// The date in Shanghai.
pub(super) fn local_day(at: DateTime<Utc>) -> NaiveDate {
    (at + TimeDelta::hours(8)).date_naive()
}

pub(super) fn money(cents: i64) -> String {
    format!("{}.{:02}", cents / 100, cents % 100)
}

pub(super) struct Orders {
    pub(super) server: Server,
    pub(super) editor: Editor,
    /// By the person's `number`.
    pub(super) people: Vec<Vec<Order>>,
}

/// Times lie on a grid of 12 hours around `now()`, so that ties and window boundaries occur.
fn generate(random: &mut StdRng) -> Vec<Order> {
    let count = random.random_range(0..12_u32).saturating_sub(2);
    let orders = (0..count).map(|_| Order {
        at: now() - TimeDelta::hours(12 * random.random_range(-2..30_i64)),
        action: ["pay", "pay", "view", "refund"][random.random_range(0..4)],
        item: ITEMS.get(random.random_range(0..6_usize)).copied(),
        cents: Some(random.random_range(0..9_i64) * 2_525).filter(|cents| *cents > 0),
        quantity: random.random_range(1..5),
    });
    orders.collect()
}

impl Orders {
    pub(super) fn start() -> Result<Self> {
        let mut random = StdRng::seed_from_u64(7);
        let people: Vec<Vec<Order>> = (0..PEOPLE).map(|_| generate(&mut random)).collect();
        let mut orders = "customer,at,action,value,amount,order,weight\n".to_owned();
        let mut profile = "customer,number\n".to_owned();
        for (number, rows) in people.iter().enumerate() {
            writeln!(profile, "c{number},{number}")?;
            for row in rows {
                let (at, item) = (row.at.to_rfc3339(), row.item.unwrap_or_default());
                let (action, quantity) = (row.action, row.quantity);
                let amount = row.cents.map(money).unwrap_or_default();
                writeln!(
                    orders,
                    "c{number},{at},{action},{item},{amount},{quantity},{quantity}.25"
                )?;
            }
        }
        let server = Server::start_at("2026-03-01T00:00:00Z", &["--shards", "3"])?;
        let mut editor = Editor::new(server.client().endpoint(), None)?;
        editor.as_of_us = Some(now().timestamp_micros());
        let started = Self {
            server,
            editor,
            people,
        };
        started.server.apply(DEFINITIONS)?;
        for (table, rows) in [("profile", profile), ("orders", orders)] {
            started.server.load(table, &format!("{table}.csv"), &rows)?;
        }
        started.ask(&["tag", "run"])?;
        Ok(started)
    }

    pub(super) fn ask(&self, arguments: &[&str]) -> Result<Value> {
        self.server.client().ask(arguments)
    }
}
