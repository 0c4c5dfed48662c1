//! A server that stores a history, in one flat table or in orders and their items.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use tagma_core::time::print_timestamp;
use tagma_tests::harness::has_crash_points;

use super::history::{Change, Entry, FIRST_PEOPLE, Load};
use super::model::{CATEGORIES, Item, Order, PRODUCTS, STORES, State};
use crate::row_changes::{
    api::Api,
    purchases::{
        history::{BY_MONTH, FILES, MEMORY},
        random::apply_tags,
        sales::money,
    },
};

/// `known` keeps every person alive, whatever is undone.
const COMMON_TABLES: &str = "identifier: crm
---
{table: known, kind: events, identifiers: {crm: who}, columns: {id: int}}
---
{table: products, kind: reference, key: [sku], columns: {sku: text, category_id: int}}
---
{table: categories, kind: reference, key: [id], columns: {id: int, name: text}}
";

/// The key and further columns are appended.
const ORDERS: &str = "table: orders
kind: keyed
key_scope: table
time: paid_at
identifiers: {crm: who}
guests: {by: number}
columns:
  number: text
  paid_at: timestamp
  state: text
  store: text
  total: decimal(12,2)
  refunded: decimal(12,2)
";

const FLAT: &str = "  k: int
key: [k]
";

const RELATED: &str = "key: [number]
---
table: items
key: [item_id]
parent: {table: orders, on: {number: number}}
columns:
  number: text
";

const ITEM_COLUMNS: &str = "  item_id: int
  sku: text
  quantity: int
  price: decimal(12,2)
  returned: decimal(12,2)
";

/// The lines' table and the total are appended.
const EVENT: &str = "business_event: purchase
kind: purchase
sources:
  - table: orders
    status: {value: state, counted: [paid, shipped], pending: [unpaid], cancelled: [closed]}
    refunds: {column: refunded}
    properties: {store: store}
    lines:
      where: quantity > 0
      amount: price * quantity
      refund: returned
      lookups:
        - {table: products, on: {sku: sku}}
        - {table: categories, on: {products.category_id: id}}
      properties: {sku: sku, category: categories.name}
";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    /// A row for each item, which repeats its order, or one row for an order without items.
    Flat,
    Related,
}

/// What both forms have in common in one run.
#[derive(Debug, Clone, Copy)]
pub(super) struct Setup {
    pub(super) shards: u16,
    /// The event's `total`. If it cannot be NULL, sums read the orders without their items.
    pub(super) total: &'static str,
}

/// The rows of the flat table by their keys, in the notation of `Api::load`.
type FlatRows = BTreeMap<i64, String>;

struct FlatLoad {
    producer: u64,
    before: FlatRows,
}

struct Merge {
    survivor: i64,
    loser: i64,
}

pub(super) struct Store {
    pub(super) api: Api,
    pub(super) form: Form,
    shards: u16,
    people: usize,
    is_flushing: bool,
    /// Of each load of the history, in the related form.
    producers: Vec<u64>,
    flat_rows: FlatRows,
    /// Those that are not undone, oldest first.
    flat_loads: Vec<FlatLoad>,
    merges: Vec<Merge>,
}

impl Store {
    /// A server with the definitions, the people and the catalogue. It flushes every entry.
    pub(super) fn open(form: Form, setup: Setup) -> Result<Self> {
        let shards = format!("--shards={}", setup.shards);
        let mut api = Api::start_with(&[&[shards.as_str()][..], &flags(true)].concat())?;
        api.request_rows = 50;
        let tables = match form {
            Form::Flat => format!("{ORDERS}{ITEM_COLUMNS}{FLAT}"),
            Form::Related => format!("{ORDERS}{RELATED}{ITEM_COLUMNS}"),
        };
        let link = match form {
            Form::Flat => "    occurrence: number",
            Form::Related => "      table: items",
        };
        let event = format!("{EVENT}{link}\n    total: {}\n", setup.total);
        api.apply(&format!("{COMMON_TABLES}---\n{tables}---\n{event}"))?;
        let mut store = Self {
            api,
            form,
            shards: setup.shards,
            people: 0,
            is_flushing: true,
            producers: Vec::new(),
            flat_rows: FlatRows::new(),
            flat_loads: Vec::new(),
            merges: Vec::new(),
        };
        store.add_people(FIRST_PEOPLE)?;
        let product = |sku: i64| format!("sku=s{sku} category_id={}", sku % CATEGORIES);
        store.load("products", &Vec::from_iter((0..PRODUCTS - 1).map(product)))?;
        let categories = (0..CATEGORIES - 1).map(|id| format!("id={id} name=g{id}"));
        store.load("categories", &Vec::from_iter(categories))?;
        apply_tags(&store.api)?;
        Ok(store)
    }

    /// An index that includes every change so far.
    pub(super) fn index(&self) -> Result<u64> {
        let counted = self.api.ask(&["count", "TRUE", "--linearizable"])?;
        counted["index"].as_u64().context("no index")
    }

    /// The OneID of each person.
    pub(super) fn oneids(&self, index: u64) -> Result<Vec<i64>> {
        let sql = "SELECT id AS a, oneid AS b FROM known";
        let people = self.api.pairs(sql, index)?;
        ensure!(people.len() == self.people, "the people are {people:?}");
        Ok(people.into_iter().map(|(_, oneid)| oneid).collect())
    }

    pub(super) fn perform(&mut self, entry: &Entry) -> Result<()> {
        let is_flat = self.form == Form::Flat;
        match &entry.change {
            Change::Load(_) if is_flat => self.write_flat(flat_rows(&entry.state)),
            Change::Load(load) => self.write_related(load),
            Change::Undo { is_killed, .. } if is_flat => self.undo_flat(&entry.state, *is_killed),
            Change::Undo { load, is_killed } => self.undo(self.producers[*load], *is_killed),
            Change::Merge(people) => self.merge(*people),
            Change::Unmerge => self.unmerge(),
            Change::AddShards => {
                self.shards += 2;
                let shards = format!("--shards={}", self.shards);
                self.api.ask(&["cluster", "scale", &shards, "--wait"])?;
                self.add_people(entry.state.representatives.len())
            }
            Change::Kill => {
                self.is_flushing = !self.is_flushing;
                self.api.server.set_flags(&flags(self.is_flushing));
                self.api.server.restart()
            }
        }
    }

    /// Returns the load's producer.
    fn load(&mut self, table: &str, rows: &[String]) -> Result<u64> {
        let load = self.api.load(table, rows)?;
        ensure!(load.rows == rows.len() as u64, "{load:?}");
        Ok(load.producer)
    }

    fn add_people(&mut self, total: usize) -> Result<()> {
        let rows = (self.people..total).map(|person| format!("who=p{person} id={person}"));
        self.people = total;
        self.load("known", &Vec::from_iter(rows)).map(drop)
    }

    fn write_related(&mut self, load: &Load) -> Result<()> {
        let producer = match load {
            Load::Orders(orders) => {
                let rows = orders.iter().map(|(number, order)| match order {
                    Some(order) => order_text(*number, order),
                    None => format!("number=n{number} _deleted=true"),
                });
                self.load("orders", &Vec::from_iter(rows))?
            }
            Load::Items(items) => {
                let rows = items.iter().map(|(id, item)| match item {
                    Some(item) => format!("number=n{} {}", item.number, item_text(*id, item)),
                    None => format!("item_id={id} _deleted=true"),
                });
                self.load("items", &Vec::from_iter(rows))?
            }
        };
        self.producers.push(producer);
        Ok(())
    }

    /// Loads the difference to `wanted`.
    fn write_flat(&mut self, wanted: FlatRows) -> Result<()> {
        let before = std::mem::replace(&mut self.flat_rows, wanted);
        let mut rows = Vec::new();
        for (key, text) in &self.flat_rows {
            if before.get(key) != Some(text) {
                rows.push(format!("k={key} {text}"));
            }
        }
        let gone = before
            .keys()
            .filter(|key| !self.flat_rows.contains_key(*key));
        rows.extend(gone.map(|key| format!("k={key} _deleted=true")));
        if !rows.is_empty() {
            let producer = self.load("orders", &rows)?;
            self.flat_loads.push(FlatLoad { producer, before });
        }
        Ok(())
    }

    /// A flat load has values of both tables, so only the latest one can be undone as it is.
    fn undo_flat(&mut self, state: &State, is_killed: bool) -> Result<()> {
        let wanted = flat_rows(state);
        let Some(latest) = self.flat_loads.pop_if(|load| load.before == wanted) else {
            return self.write_flat(wanted);
        };
        self.flat_rows = wanted;
        self.undo(latest.producer, is_killed)
    }

    /// The kill follows the first request of moved items, or else the whole undo.
    fn undo(&mut self, producer: u64, is_killed: bool) -> Result<()> {
        if !is_killed {
            return self.api.undo(producer);
        }
        let server = &mut self.api.server;
        server.relaunch(has_crash_points()?.then_some("children.after_copy=1*return"))?;
        server.wait_ready()?;
        let client = server.client().clone();
        let process = server.process();
        let load = producer.to_string();
        let undone = client.try_ask(&["load", "undo", &load], || Ok(process.ended()?.is_some()))?;
        server.restart()?;
        if undone.is_none() {
            self.api.undo(producer)?;
        }
        Ok(())
    }

    fn merge(&mut self, people: [usize; 2]) -> Result<()> {
        let oneids = self.oneids(self.index()?)?;
        let pair = people.map(|person| oneids[person]);
        let names = pair.map(|oneid| format!("oneid:{oneid}"));
        let merged = self.api.ask(&["identity", "merge", &names[0], &names[1]])?;
        let survivor = merged["survivor"].as_i64().context("no survivor")?;
        let loser = pair[usize::from(pair[0] == survivor)];
        self.merges.push(Merge { survivor, loser });
        Ok(())
    }

    /// Also allows the two people to be merged again.
    fn unmerge(&mut self) -> Result<()> {
        let merge = self.merges.pop().context("no merge")?;
        let survivor = format!("oneid:{}", merge.survivor);
        let loser = format!("oneid:{}", merge.loser);
        self.api.ask(&["identity", "unmerge", &loser])?;
        self.api.ask(&["identity", "lift", &survivor, &loser])?;
        Ok(())
    }
}

fn flags(is_flushing: bool) -> Vec<&'static str> {
    let storage = if is_flushing { FILES } else { MEMORY };
    [&["--timezone=Asia/Shanghai"][..], BY_MONTH, storage].concat()
}

/// An order without items has its negated number as its key. Items without an order have no row.
fn flat_rows(state: &State) -> FlatRows {
    let mut rows = FlatRows::new();
    for (number, order) in &state.orders {
        rows.insert(-number, order_text(*number, order));
    }
    for (id, item) in &state.items {
        if let Some(order) = state.orders.get(&item.number) {
            rows.remove(&-item.number);
            let parts = [order_text(item.number, order), item_text(*id, item)];
            rows.insert(*id, parts.join(" "));
        }
    }
    rows
}

fn order_text(number: i64, order: &Order) -> String {
    let mut parts = vec![
        format!("number=n{number} store=t{}", number % STORES),
        format!("paid_at={}", print_timestamp(order.time_us)),
        format!("state={} total={}", order.state, money(order.total)),
    ];
    parts.extend(order.person.map(|person| format!("who=p{person}")));
    parts.extend(
        order
            .refunded
            .map(|cents| format!("refunded={}", money(cents))),
    );
    parts.join(" ")
}

fn item_text(id: i64, item: &Item) -> String {
    let mut parts = vec![
        format!("item_id={id} sku=s{}", item.sku),
        format!("quantity={} price={}", item.quantity, money(item.price)),
    ];
    parts.extend(
        item.returned
            .map(|cents| format!("returned={}", money(cents))),
    );
    parts.join(" ")
}
