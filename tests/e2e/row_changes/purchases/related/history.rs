//! Generates a shop's history. It depends only on the seed, so every server gets the same one.

use std::collections::{BTreeMap, BTreeSet};

use rand::{RngExt, SeedableRng, rngs::StdRng, seq::SliceRandom};

use super::model::{Item, Order, PRODUCTS, State};
use crate::row_changes::purchases::{
    history::STATES,
    random::Check,
    sales::{MONTH_STARTS, midnight_us},
};

pub(super) const FIRST_PEOPLE: usize = 24;

/// Only new people go to added shards.
const ADDED_PEOPLE: usize = 6;

const FIRST_ORDERS: usize = 80;
const NEW_ORDERS: usize = 12;

/// The first load of each table is never undone, so that every query has a result.
const PERMANENT_LOADS: usize = 2;

/// The cents by which a total exceeds its items. A discount is negative.
const SHIPPING: [i64; 4] = [0, 0, 650, -80];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    OrdersThenItems,
    ItemsThenOrders,
    EditOrders,
    EditItems,
    DeleteOrders,
    DeleteItems,
    UndoOrders,
    UndoItems,
    UndoLatest,
    /// Edits orders, and kills the server while the undo of that load moves their items back.
    KillDuringUndo,
    Merge,
    Unmerge,
    AddShards,
    Kill,
}

/// Rows by their keys. `None` deletes a key.
#[derive(Debug, Clone)]
pub(super) enum Load {
    Orders(BTreeMap<i64, Option<Order>>),
    Items(BTreeMap<i64, Option<Item>>),
}

#[derive(Debug, Clone)]
pub(super) enum Change {
    Load(Load),
    /// `load` is a position among all loads so far.
    Undo {
        load: usize,
        is_killed: bool,
    },
    Merge([usize; 2]),
    /// Undoes the latest merge that is in effect.
    Unmerge,
    /// Adds shards, and then the people who are new in the state.
    AddShards,
    Kill,
}

/// One change of a step, and its result.
#[derive(Debug)]
pub(super) struct Entry {
    pub(super) step: Step,
    pub(super) change: Change,
    pub(super) state: State,
    pub(super) check: Check,
}

pub(super) struct History {
    pub(super) entries: Vec<Entry>,
    pub(super) random: StdRng,
    step: Step,
    state: State,
    /// `None` once it is undone.
    loads: Vec<Option<Load>>,
    /// The first version of every order, even if it was never loaded.
    created: BTreeMap<i64, Order>,
    last_item: i64,
    /// The representatives before each merge that is in effect.
    merges: Vec<Vec<usize>>,
}

impl History {
    /// A history with the first load of both tables.
    pub(super) fn new(seed: u64) -> Self {
        let mut history = Self {
            entries: Vec::new(),
            random: StdRng::seed_from_u64(seed),
            step: Step::ItemsThenOrders,
            state: State {
                representatives: Vec::from_iter(0..FIRST_PEOPLE),
                ..State::default()
            },
            loads: Vec::new(),
            created: BTreeMap::new(),
            last_item: 0,
            merges: Vec::new(),
        };
        history.add_orders(FIRST_ORDERS);
        history
    }

    /// `check` follows the step's last change. A step that is not possible adds nothing.
    pub(super) fn add(&mut self, step: Step, check: Check) {
        self.step = step;
        match step {
            Step::OrdersThenItems | Step::ItemsThenOrders => self.add_orders(NEW_ORDERS),
            Step::EditOrders => self.edit_orders(),
            Step::EditItems => self.edit_items(),
            Step::DeleteOrders => {
                let numbers = shuffled(&self.state.orders, &mut self.random);
                self.load(Load::Orders(deletions(&numbers[..4])));
            }
            Step::DeleteItems => {
                let ids = shuffled(&self.state.items, &mut self.random);
                self.load(Load::Items(deletions(&ids[..8])));
            }
            Step::UndoOrders | Step::UndoItems | Step::UndoLatest => self.undo(),
            Step::KillDuringUndo => {
                self.edit_orders();
                self.undo();
            }
            Step::Merge => self.merge(),
            Step::Unmerge => self.unmerge(),
            Step::AddShards => {
                let people = self.state.representatives.len();
                let added = people..people + ADDED_PEOPLE;
                self.state.representatives.extend(added);
                self.record(Change::AddShards);
            }
            Step::Kill => self.record(Change::Kill),
        }
        if let Some(last) = self.entries.last_mut()
            && check == Check::Everything
        {
            last.check = check;
        }
    }

    fn record(&mut self, change: Change) {
        self.state.orders.clear();
        self.state.items.clear();
        for load in self.loads.iter().flatten() {
            match load {
                Load::Orders(rows) => apply(&mut self.state.orders, rows),
                Load::Items(rows) => apply(&mut self.state.items, rows),
            }
        }
        self.entries.push(Entry {
            step: self.step,
            change,
            state: self.state.clone(),
            check: Check::Lines,
        });
    }

    fn load(&mut self, load: Load) {
        self.loads.push(Some(load.clone()));
        self.record(Change::Load(load));
    }

    /// A fifth of the orders are of guests, and a quarter have no items. The last one is withheld.
    fn add_orders(&mut self, count: usize) {
        let mut orders = BTreeMap::new();
        let mut items = BTreeMap::new();
        for _ in 0..count {
            let number = self.created.len() as i64 + 1;
            let mut total = SHIPPING[self.random.random_range(0..SHIPPING.len())];
            for _ in 0..self.random.random_range(0..4_u32) {
                let item = self.random_item(number);
                total += item.price * item.quantity;
                self.last_item += 1;
                items.insert(self.last_item, Some(item));
            }
            let person = self.random_person();
            let order = Order {
                person: self.random.random_bool(0.8).then_some(person),
                time_us: self.random_time_us(),
                state: self.random_state(),
                total: total.max(100),
                refunded: self.random.random_bool(0.1).then_some(30),
            };
            self.created.insert(number, order);
            orders.insert(number, Some(order));
        }
        orders.pop_last();
        let mut loads = [Load::Orders(orders), Load::Items(items)];
        if self.step == Step::ItemsThenOrders {
            loads.reverse();
        }
        for load in loads {
            self.load(load);
        }
    }

    /// Two guests sign in, two missing orders arrive, and others change or are repeated.
    fn edit_orders(&mut self) {
        let mut rows = BTreeMap::new();
        let numbers = shuffled(&self.state.orders, &mut self.random);
        for (position, number) in numbers.iter().take(16).enumerate() {
            let mut order = self.state.orders[number];
            match position {
                0..4 => order.person = Some(self.random_person()),
                4 => order.person = None,
                5..8 => order.time_us = self.random_time_us(),
                8..11 => order.state = self.random_state(),
                11 => order.refunded = Some(self.random.random_range(1..100_i64)),
                12 => order.total += 1_000,
                _ => {}
            }
            rows.insert(*number, Some(order));
        }
        let mut guests = numbers;
        guests.retain(|number| self.state.orders[number].person.is_none());
        for number in guests.iter().rev().take(2) {
            let mut order = self.state.orders[number];
            order.person = Some(self.random_person());
            rows.insert(*number, Some(order));
        }
        let mut missing = shuffled(&self.created, &mut self.random);
        missing.retain(|number| !self.state.orders.contains_key(number));
        for number in missing.iter().take(2) {
            rows.insert(*number, Some(self.created[number]));
        }
        self.load(Load::Orders(rows));
    }

    /// Items move to other orders, change, are repeated, or are added to old orders.
    fn edit_items(&mut self) {
        let mut rows = BTreeMap::new();
        let ids = shuffled(&self.state.items, &mut self.random);
        let numbers = shuffled(&self.created, &mut self.random);
        for (position, id) in ids.iter().take(16).enumerate() {
            let mut item = self.state.items[id];
            match position {
                0..4 => item.number = numbers[position],
                4..8 => item = self.random_item(item.number),
                8..10 => item.returned = Some(self.random.random_range(1..item.price)),
                _ => {}
            }
            rows.insert(*id, Some(item));
        }
        for number in &numbers[4..7] {
            let item = self.random_item(*number);
            self.last_item += 1;
            rows.insert(self.last_item, Some(item));
        }
        self.load(Load::Items(rows));
    }

    /// Undoes a random load of the step's table, or else the latest load.
    fn undo(&mut self) {
        let mut positions = Vec::from_iter(PERMANENT_LOADS..self.loads.len());
        positions.retain(|position| match self.loads[*position] {
            Some(Load::Orders(_)) => self.step != Step::UndoItems,
            Some(Load::Items(_)) => self.step != Step::UndoOrders,
            None => false,
        });
        if matches!(self.step, Step::UndoOrders | Step::UndoItems) {
            positions.shuffle(&mut self.random);
        }
        if let Some(load) = positions.pop() {
            self.loads[load] = None;
            let is_killed = self.step == Step::KillDuringUndo;
            self.record(Change::Undo { load, is_killed });
        }
    }

    fn merge(&mut self) {
        let before = self.state.representatives.clone();
        let mut people = Vec::from_iter(BTreeSet::from_iter(before.iter().copied()));
        people.shuffle(&mut self.random);
        for representative in &mut self.state.representatives {
            if *representative == people[1] {
                *representative = people[0];
            }
        }
        self.merges.push(before);
        self.record(Change::Merge([people[0], people[1]]));
    }

    fn unmerge(&mut self) {
        if let Some(before) = self.merges.pop() {
            self.state.representatives[..before.len()].copy_from_slice(&before);
            self.record(Change::Unmerge);
        }
    }

    fn random_person(&mut self) -> usize {
        let people = self.state.representatives.len();
        self.random.random_range(0..people)
    }

    fn random_state(&mut self) -> &'static str {
        STATES[self.random.random_range(0..STATES.len())]
    }

    fn random_time_us(&mut self) -> i64 {
        let starts = MONTH_STARTS.map(midnight_us);
        self.random.random_range(starts[0]..starts[6])
    }

    fn random_item(&mut self, number: i64) -> Item {
        Item {
            number,
            sku: self.random.random_range(0..PRODUCTS),
            quantity: [0, 1, 1, 1, 1, 1, 2, 3][self.random.random_range(0..8_usize)],
            price: self.random.random_range(100..15_000),
            returned: self.random.random_bool(0.1).then_some(50),
        }
    }
}

fn apply<T: Copy>(table: &mut BTreeMap<i64, T>, rows: &BTreeMap<i64, Option<T>>) {
    for (key, row) in rows {
        match row {
            Some(row) => table.insert(*key, *row),
            None => table.remove(key),
        };
    }
}

fn shuffled<T>(table: &BTreeMap<i64, T>, random: &mut StdRng) -> Vec<i64> {
    let mut keys = Vec::from_iter(table.keys().copied());
    keys.shuffle(random);
    keys
}

fn deletions<T>(keys: &[i64]) -> BTreeMap<i64, Option<T>> {
    keys.iter().map(|key| (*key, None)).collect()
}
