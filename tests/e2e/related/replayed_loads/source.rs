//! A business with a web shop and two tills, whose orders change between its exports.

use rand::{RngExt, rngs::StdRng};

use super::model::{Mode, Row, Table};

/// Orders are on days from 0 to this, exclusive.
pub(super) const DAYS: u32 = 6;

struct Order {
    number: u32,
    day: u32,
    store: u32,
    /// Its customer in the web shop and at the till.
    members: [Option<u32>; 2],
    is_in_web: bool,
    is_in_till: bool,
    amounts: Vec<u32>,
}

#[derive(Default)]
pub(super) struct Source {
    orders: Vec<Order>,
    last_number: u32,
}

fn customer(rng: &mut StdRng) -> Option<u32> {
    rng.random_bool(0.7).then(|| rng.random_range(0..6))
}

impl Order {
    fn rows(&self, table: Table) -> Vec<Row> {
        let line = |amount: &u32| Row {
            number: self.number,
            amount: *amount,
            ..Row::default()
        };
        let dated = |member, amount| Row {
            member,
            day: self.day,
            store: self.store,
            ..line(&amount)
        };
        let amounts = self.amounts.iter();
        match table {
            Table::Web if self.is_in_web => vec![dated(self.members[0], amounts.sum())],
            Table::Items if self.is_in_web => amounts.map(line).collect(),
            Table::Till if self.is_in_till => amounts
                .map(|amount| dated(self.members[1], *amount))
                .collect(),
            _ => Vec::new(),
        }
    }
}

impl Source {
    /// Adds orders, and changes an earlier one.
    pub(super) fn trade(&mut self, rng: &mut StdRng) {
        while self.orders.len() < 12 || rng.random_bool(0.3) {
            self.last_number += 1;
            let sources = rng.random_range(0..4);
            self.orders.push(Order {
                number: self.last_number,
                day: rng.random_range(0..DAYS),
                store: rng.random_range(0..2),
                members: [customer(rng), customer(rng)],
                is_in_web: sources != 0,
                is_in_till: sources != 1,
                // The same product often occurs twice.
                amounts: (0..rng.random_range(1..=3))
                    .map(|_| 10 * rng.random_range(1..4))
                    .collect(),
            });
        }
        let position = rng.random_range(0..self.orders.len());
        let order = &mut self.orders[position];
        match rng.random_range(0..5) {
            0 => order.members = [customer(rng), customer(rng)],
            1 => order.day = rng.random_range(0..DAYS),
            2 if order.amounts.len() > 1 => order.amounts.truncate(1),
            2 | 3 => order.amounts[0] += 1,
            _ => drop(self.orders.swap_remove(position)),
        }
    }

    /// The files of the next export, if it has rows. No order is in two of them.
    pub(super) fn export(&self, rng: &mut StdRng) -> (Table, Mode, Vec<Vec<Row>>) {
        let table = Table::ALL[rng.random_range(0..3_usize)];
        let mode = match rng.random_range(0..8) {
            0 => Mode::Complete,
            1 => Mode::Append,
            _ => Mode::Range,
        };
        let first = rng.random_range(0..DAYS - 1);
        let days = first..=rng.random_range(first + 1..DAYS);
        let store = rng.random_bool(0.3).then(|| rng.random_range(0..2));
        let parts = if mode == Mode::Range {
            rng.random_range(1..=2_usize)
        } else {
            1
        };
        let mut files = vec![Vec::new(); parts];
        for order in &self.orders {
            let is_in_scope = table != Table::Till || store.is_none_or(|own| own == order.store);
            if mode == Mode::Complete || (days.contains(&order.day) && is_in_scope) {
                files[rng.random_range(0..parts)].extend(order.rows(table));
            }
        }
        files.retain(|rows| !rows.is_empty());
        (table, mode, files)
    }
}
