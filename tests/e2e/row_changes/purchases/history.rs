//! Random changes to a shop, each made both on the server and in the model.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::SliceRandom};
use tagma_core::time::MICROS_PER_DAY;

use super::sales::{Catalogue, KEYS_PER_ORDER, Line, MONTH_STARTS, Snapshot, midnight_us};
use crate::row_changes::{
    api::Api,
    model::{Load, Model, Row},
};

const PEOPLE: usize = 30;
const PRODUCTS: i64 = 8;
const CATEGORIES: i64 = 3;

/// An export adds orders until the table has this many, and at least `NEW_ORDERS_MIN`.
const ORDERS_MIN: usize = 100;
const NEW_ORDERS_MIN: usize = 5;

/// An export repeats the orders from March on.
const EXPORT_START_DAY: i64 = MONTH_STARTS[2];

/// `lost` is not classified.
pub(super) const STATES: [&str; 10] = [
    "paid", "paid", "paid", "paid", "shipped", "shipped", "shipped", "unpaid", "closed", "lost",
];

const COMMON_FLAGS: &[&str] = &["--shards=2", "--timezone=Asia/Shanghai"];

/// Makes even this small table be stored by month.
pub(super) const BY_MONTH: &[&str] = &["--partition-rows=1"];

/// Every entry is flushed and compacted, and keys are mostly in files.
pub(super) const FILES: &[&str] = &[
    "--flush-rows=1",
    "--flush-interval=50ms",
    "--compact-runs=1",
    "--checkpoint-keys=4",
    "--checkpoint-interval=50ms",
];

/// New rows stay in memory.
pub(super) const MEMORY: &[&str] = &["--flush-interval=1h"];

/// `known` keeps every person alive, whatever is undone. `version` can be appended to `orders`.
const TABLES: &str = "identifier: crm
---
{table: known, kind: events, identifiers: {crm: who}, columns: {id: int}}
---
{table: products, kind: reference, key: [sku], columns: {sku: text, category: text}}
---
table: orders
kind: keyed
key: [k]
key_scope: table
time: paid_at
identifiers: {crm: who}
columns:
  k: int
  v: int
  number: text
  paid_at: timestamp
  state: text
  sku: text
  paid: decimal(12,2)
  returned: decimal(12,2)
";

const EVENT: &str = "business_event: purchase
kind: purchase
sources:
  - table: orders
    occurrence: number
    amount: paid
    status: {value: state, counted: [paid, shipped], pending: [unpaid], cancelled: [closed]}
    refunds: {column: returned}
    lookups: [{table: products, on: {sku: sku}}]
    properties: {sku: sku, category: products.category}
";

/// What an export changes in one order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Edit {
    OtherMonth,
    /// The order then has lines in two months, unless it has only one.
    OtherMonthForOneLine,
    NoTime,
    OtherCustomer,
    OtherState,
    Refund,
    /// Another month with a lower version, which has no effect if the table has versions.
    Outdated,
}

/// Every export makes all of these, each in another order.
const EDITS: [Edit; 10] = [
    Edit::OtherMonth,
    Edit::OtherMonth,
    Edit::OtherMonthForOneLine,
    Edit::NoTime,
    Edit::OtherCustomer,
    Edit::OtherCustomer,
    Edit::OtherState,
    Edit::OtherState,
    Edit::Refund,
    Edit::Outdated,
];

/// A merge that is not undone.
struct Merge {
    survivor: i64,
    loser: i64,
    /// The people who had the loser's OneID.
    moved: Vec<usize>,
}

pub(super) struct Shop {
    pub(super) api: Api,
    pub(super) random: StdRng,
    /// Earlier states that can be read again.
    pub(super) past: Vec<Snapshot>,
    has_versions: bool,
    is_flushing: bool,
    /// [`BY_MONTH`], or no flags.
    layout: &'static [&'static str],
    /// Its row IDs are the keys of `lines`. An erased row is a deletion, because it continues to
    /// outrank older versions.
    model: Model,
    lines: BTreeMap<i64, Line>,
    last_order: i64,
    erased: BTreeSet<usize>,
    /// Oldest first, without those of erased people.
    merges: Vec<Merge>,
    /// The index by which the last unmerge had returned its rows.
    unmerged_index: u64,
    /// The person to whom an order last moved.
    last_recipient: usize,
    /// Loads with an erased version of a key that another person has had. What their undo brings
    /// back depends on whether the purge has run.
    final_loads: BTreeSet<u64>,
    catalogue: Catalogue,
    /// Each change of the catalogue: its load, and the catalogue before it.
    catalogue_loads: Vec<(u64, Catalogue)>,
}

impl Shop {
    /// A shop with people, a catalogue and a first export, on a server that flushes every entry.
    pub(super) fn open(
        seed: u64,
        has_versions: bool,
        layout: &'static [&'static str],
    ) -> Result<Self> {
        let mut api = Api::start_with(&[COMMON_FLAGS, layout, FILES].concat())?;
        api.request_rows = 100;
        let version = if has_versions { "version: v\n" } else { "" };
        api.apply(&format!("{TABLES}{version}---\n{EVENT}"))?;
        let people = (0..PEOPLE).map(|person| format!("who=p{person} id={person}"));
        api.load("known", &Vec::from_iter(people))?;
        let people = api.pairs("SELECT id AS a, oneid AS b FROM known", api.index()?)?;
        // The last product is not in the catalogue.
        let catalogue = Catalogue::from_iter((0..PRODUCTS - 1).map(|sku| (sku, sku % CATEGORIES)));
        let products = catalogue.keys().map(|sku| product_row(&catalogue, *sku));
        api.load("products", &Vec::from_iter(products))?;
        let mut shop = Self {
            api,
            random: StdRng::seed_from_u64(seed),
            past: Vec::new(),
            has_versions,
            is_flushing: true,
            layout,
            model: Model {
                oneids: people.into_iter().map(|(_, oneid)| oneid).collect(),
                has_table_keys: true,
                ..Model::default()
            },
            lines: BTreeMap::new(),
            last_order: 0,
            erased: BTreeSet::new(),
            merges: Vec::new(),
            unmerged_index: 0,
            last_recipient: 0,
            final_loads: BTreeSet::new(),
            catalogue,
            catalogue_loads: Vec::new(),
        };
        shop.export(false)?;
        Ok(shop)
    }

    /// The model's present state, at an index that includes every change so far.
    pub(super) fn snapshot(&self) -> Result<Snapshot> {
        let counted = self.api.ask(&["count", "TRUE", "--linearizable"])?;
        let people = self.living().into_iter();
        Ok(Snapshot {
            index: counted["index"].as_u64().context("no index")?,
            oneids: people.map(|one| (one, self.model.oneids[one])).collect(),
            lines: self.orders().concat(),
            catalogue: self.catalogue.clone(),
        })
    }

    /// Loads new orders, edited ones, and unchanged copies of the recent ones. A dump has the older
    /// ones too, except for two, and replaces the table.
    pub(super) fn export(&mut self, is_dump: bool) -> Result<()> {
        let mut orders = self.orders();
        let new_orders = ORDERS_MIN.saturating_sub(orders.len()).max(NEW_ORDERS_MIN);
        orders.shuffle(&mut self.random);
        if is_dump {
            orders.truncate(orders.len().saturating_sub(2));
        }
        let mut lines = Vec::new();
        for (position, mut order) in orders.into_iter().enumerate() {
            let time_us = order[0].time_us;
            // An undated order gets a date in the next export.
            let edit = time_us.map_or(Some(Edit::OtherMonth), |_| EDITS.get(position).copied());
            if let Some(edit) = edit {
                self.edit(&mut order, edit);
            }
            if is_dump || edit.is_some() || time_us >= Some(midnight_us(EXPORT_START_DAY)) {
                lines.extend(order);
            }
        }
        for _ in 0..new_orders {
            lines.extend(self.new_order());
        }
        self.load(&lines, false, is_dump)
    }

    /// Deletes two orders, one of them without a version, and one line of a third.
    pub(super) fn delete(&mut self) -> Result<()> {
        let mut orders = self.orders();
        orders.shuffle(&mut self.random);
        orders[0].iter_mut().for_each(|line| line.version = None);
        orders[1].truncate(1);
        self.load(&orders[..3].concat(), true, false)
    }

    /// Undoes the latest load of orders, or a random one before it, if there is such a load.
    pub(super) fn undo(&mut self, is_latest: bool) -> Result<()> {
        let loads = &self.model.loads;
        let latest = loads.len() - 1;
        let mut positions = Vec::from_iter(0..loads.len());
        positions.retain(|position| {
            (*position == latest) == is_latest
                && !self.final_loads.contains(&loads[*position].producer)
        });
        positions.shuffle(&mut self.random);
        if let Some(position) = positions.pop() {
            self.api.undo(self.model.loads.remove(position).producer)?;
        }
        if self.orders().len() < 2 * EDITS.len() {
            self.export(false)?;
        }
        Ok(())
    }

    /// Moves a product to another category, removes one, and adds those that are missing.
    pub(super) fn change_catalogue(&mut self) -> Result<()> {
        let before = self.catalogue.clone();
        let mut changed = Vec::from_iter(before.keys().copied());
        changed.shuffle(&mut self.random);
        changed.truncate(2);
        let next_category = (before[&changed[0]] + 1) % CATEGORIES;
        self.catalogue.insert(changed[0], next_category);
        self.catalogue.remove(&changed[1]);
        for sku in (0..PRODUCTS).filter(|sku| !before.contains_key(sku)) {
            self.catalogue.insert(sku, 1);
            changed.push(sku);
        }
        let rows = Vec::from_iter(changed.iter().map(|sku| product_row(&self.catalogue, *sku)));
        let load = self.api.load("products", &rows)?;
        self.catalogue_loads.push((load.producer, before));
        Ok(())
    }

    /// Undoes the latest change of the catalogue, if there is one.
    pub(super) fn undo_catalogue(&mut self) -> Result<()> {
        if let Some((load, before)) = self.catalogue_loads.pop() {
            self.api.undo(load)?;
            self.catalogue = before;
        }
        Ok(())
    }

    pub(super) fn merge(&mut self) -> Result<()> {
        let oneids = self.living().into_iter().map(|one| self.model.oneids[one]);
        let mut oneids = Vec::from_iter(BTreeSet::from_iter(oneids));
        oneids.shuffle(&mut self.random);
        oneids.truncate(2);
        let names = Vec::from_iter(oneids.iter().map(|oneid| format!("oneid:{oneid}")));
        let merged = self.api.ask(&["identity", "merge", &names[0], &names[1]])?;
        let survivor = merged["survivor"].as_i64().context("no survivor")?;
        let loser = oneids[usize::from(oneids[0] == survivor)];
        let mut moved = self.living();
        moved.retain(|person| self.model.oneids[*person] == loser);
        for person in &moved {
            self.model.oneids[*person] = survivor;
        }
        self.merges.push(Merge {
            survivor,
            loser,
            moved,
        });
        Ok(())
    }

    /// Undoes the latest merge, if there is one, and allows the two people to be merged again.
    pub(super) fn unmerge(&mut self) -> Result<()> {
        let Some(merge) = self.merges.pop() else {
            return Ok(());
        };
        let survivor = format!("oneid:{}", merge.survivor);
        let loser = format!("oneid:{}", merge.loser);
        let unmerged = self.api.ask(&["identity", "unmerge", &loser])?;
        ensure!(unmerged["holder"] == merge.survivor, "{unmerged}");
        self.unmerged_index = unmerged["landed_index"].as_u64().context("no index")?;
        self.api.ask(&["identity", "lift", &survivor, &loser])?;
        for person in merge.moved {
            self.model.oneids[person] = merge.loser;
        }
        Ok(())
    }

    /// Erases the person to whom an order last moved, whose row hides another person's.
    pub(super) fn erase(&mut self) -> Result<()> {
        if self.erased.contains(&self.last_recipient) {
            self.last_recipient = self.random_person();
        }
        let oneid = self.model.oneids[self.last_recipient];
        let name = format!("oneid:{oneid}");
        self.api.ask(&["privacy", "erase", &name, "--yes"])?;
        let profiles = (0..PEOPLE).filter(|person| self.model.oneids[*person] == oneid);
        self.erased.extend(profiles);

        let erased = &self.erased;
        self.merges
            .retain(|merge| !erased.contains(&merge.moved[0]));
        // Erasing an unmerged person makes the indexes before the unmerge unreadable.
        self.past.retain(|state| state.index >= self.unmerged_index);
        let keys = |is_erased: bool| {
            let mut lines = Vec::from_iter(self.lines.values());
            lines.retain(|line| erased.contains(&line.person) == is_erased);
            BTreeSet::from_iter(lines.into_iter().map(|line| line.key))
        };
        let shared = &keys(true) & &keys(false);
        for load in &mut self.model.loads {
            let mut rows = Vec::from_iter(&mut load.rows);
            rows.retain(|row| !row.is_deletion && erased.contains(&row.person));
            if rows.iter().any(|row| shared.contains(&row.key)) {
                self.final_loads.insert(load.producer);
            }
            rows.into_iter().for_each(|row| row.is_deletion = true);
        }
        for snapshot in &mut self.past {
            snapshot.oneids.retain(|person, _| !erased.contains(person));
            snapshot.lines.retain(|line| !erased.contains(&line.person));
        }
        // When another person's version of an erased key leaves earlier indexes is not specified.
        let is_shared = |line: &Line| shared.contains(&line.key);
        self.past.retain(|state| !state.lines.iter().any(is_shared));
        Ok(())
    }

    /// Kills the server. If it flushed every entry, it now keeps rows in memory, and vice versa.
    pub(super) fn restart(&mut self) -> Result<()> {
        self.configure(self.layout, !self.is_flushing);
        self.api.server.restart()
    }

    /// Sets the flags of the server's next start.
    pub(super) fn configure(&mut self, layout: &'static [&'static str], is_flushing: bool) {
        self.layout = layout;
        self.is_flushing = is_flushing;
        let storage = if is_flushing { FILES } else { MEMORY };
        let flags = [COMMON_FLAGS, layout, storage].concat();
        self.api.server.set_flags(&flags);
    }

    fn living(&self) -> Vec<usize> {
        Vec::from_iter((0..PEOPLE).filter(|person| !self.erased.contains(person)))
    }

    /// The lines in effect, by order.
    fn orders(&self) -> Vec<Vec<Line>> {
        let mut orders: BTreeMap<i64, Vec<Line>> = BTreeMap::new();
        let mut ids = Vec::from_iter(self.model.rows_in_effect().into_iter().map(|(_, id)| id));
        // The order must not depend on OneIDs, which the seed does not determine.
        ids.sort_unstable();
        for id in ids {
            let line = self.lines[&id];
            orders.entry(line.order()).or_default().push(line);
        }
        orders.into_values().collect()
    }

    fn random_person(&mut self) -> usize {
        let living = self.living();
        living[self.random.random_range(0..living.len())]
    }

    fn random_state(&mut self) -> &'static str {
        STATES[self.random.random_range(0..STATES.len())]
    }

    /// A third of the times are near the start of a month. Microseconds make ties negligible.
    fn random_time_us(&mut self) -> i64 {
        let starts = MONTH_STARTS.map(midnight_us);
        if self.random.random_ratio(1, 3) {
            let start = starts[self.random.random_range(1..6_usize)];
            return start - MICROS_PER_DAY / 2 + self.random.random_range(0..MICROS_PER_DAY);
        }
        self.random.random_range(starts[0]..starts[6])
    }

    fn new_order(&mut self) -> Vec<Line> {
        self.last_order += 1;
        let person = self.random_person();
        let time_us = Some(self.random_time_us());
        let state = self.random_state();
        let positions = 0..self.random.random_range(1..KEYS_PER_ORDER);
        let mut lines = Vec::from_iter(positions.map(|position| Line {
            person,
            key: self.last_order * KEYS_PER_ORDER + position,
            version: self.has_versions.then_some(100),
            time_us,
            state,
            sku: self.random.random_range(0..PRODUCTS),
            paid: self.random.random_range(100..20_000),
            returned: self.random.random_bool(0.1).then_some(50),
        }));
        // Several such lines would be orders with the same time, whose sequence is not specified.
        if lines[0].number().is_none() {
            lines.truncate(1);
        }
        lines
    }

    /// Half of the edits keep their version, and win because they arrive later.
    fn edit(&mut self, order: &mut [Line], edit: Edit) {
        let mut time_us = self.random_time_us();
        let is_near = |time_us: i64| {
            let distance = order[0].time_us.map(|old| (old - time_us).abs());
            distance.is_some_and(|distance| distance < 32 * MICROS_PER_DAY)
        };
        while is_near(time_us) {
            time_us = self.random_time_us();
        }
        let mut person = self.random_person();
        while person == order[0].person {
            person = self.random_person();
        }
        if edit == Edit::OtherCustomer {
            self.last_recipient = person;
        }
        let state = self.random_state();
        let version_step = match edit {
            Edit::Outdated => -1,
            _ => self.random.random_range(0..2_i64),
        };
        let count = match edit {
            Edit::OtherMonthForOneLine => 1,
            _ => order.len(),
        };
        for line in &mut order[..count] {
            line.version = line.version.map(|version| version + version_step);
            match edit {
                Edit::OtherMonth | Edit::OtherMonthForOneLine | Edit::Outdated => {
                    line.time_us = Some(time_us);
                }
                Edit::NoTime => line.time_us = None,
                Edit::OtherCustomer => line.person = person,
                Edit::OtherState => line.state = state,
                Edit::Refund => line.returned = Some(self.random.random_range(1..line.paid)),
            }
        }
    }

    fn load(&mut self, lines: &[Line], is_deletion: bool, replaces: bool) -> Result<()> {
        let mut rows = Vec::new();
        let mut texts = Vec::new();
        for line in lines {
            self.model.last_id += 1;
            rows.push(Row {
                id: self.model.last_id,
                person: line.person,
                key: line.key,
                version: line.version,
                is_deletion,
                is_table_wide: true,
            });
            if is_deletion {
                let version = line.version.map(|version| format!(" v={version}"));
                let version = version.unwrap_or_default();
                texts.push(format!("k={}{version} _deleted=true", line.key));
            } else {
                self.lines.insert(self.model.last_id, *line);
                texts.push(line.text());
            }
        }
        let load = self.api.load("orders", &texts)?;
        ensure!(
            load.rows == rows.len() as u64 && load.created == 0,
            "{load:?}"
        );
        if replaces {
            self.api.replace("orders", &[load.producer], true)?;
        }
        self.model.loads.push(Load {
            producer: load.producer,
            table: "orders",
            rows,
            replaces,
        });
        Ok(())
    }
}

/// The row that gives a product its category, or deletes it if it has none.
fn product_row(catalogue: &Catalogue, sku: i64) -> String {
    match catalogue.get(&sku) {
        Some(category) => format!("sku=s{sku} category=g{category}"),
        None => format!("sku=s{sku} _deleted=true"),
    }
}
