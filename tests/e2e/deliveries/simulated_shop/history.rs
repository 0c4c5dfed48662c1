//! What really happens in the shop, round by round, and how each feed reports it.

use std::collections::{BTreeMap, BTreeSet};

use rand::{RngExt, rngs::StdRng};
use tagma_core::time::{MICROS_PER_DAY, print_timestamp};

pub(super) const PEOPLE: usize = 60;
const ORDERS_PER_ROUND: usize = 6;
/// The number of earlier rounds that an export repeats.
const OVERLAP: usize = 3;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Status {
    Placed,
    Paid,
    Cancelled,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Feed {
    /// Each change as a Debezium message, with earlier changes delivered again.
    Changes,
    /// The current state of the recently changed orders.
    Exports,
    /// The current state of all orders, which replaces the table.
    Dumps,
}

/// One state of an order.
#[derive(Debug, Clone, Copy)]
pub(super) struct Order {
    pub(super) id: usize,
    pub(super) person: usize,
    pub(super) status: Status,
    /// The round of this change.
    pub(super) version: usize,
    /// Whether it is from a backfill of last year.
    pub(super) is_old: bool,
    pub(super) previous: Option<Status>,
    pub(super) placed_at: i64,
}

#[derive(Default)]
pub(super) struct History {
    orders: BTreeMap<usize, Order>,
    changes: Vec<Order>,
    pub(super) refusing: BTreeSet<usize>,
}

impl History {
    /// Pays and cancels some orders, places new ones, and lets one customer refuse messages.
    pub(super) fn advance(&mut self, round: usize, now: i64, random: &mut StdRng) {
        for order in self.orders.values_mut() {
            let status = match (order.status, random.random_range(0..10)) {
                // An edit of another field is no event, also for an old order.
                (status, 8..) => status,
                _ if order.is_old => continue,
                (Status::Placed, 0..=2) => Status::Paid,
                (Status::Placed, 3..=4) | (Status::Paid, 0) => Status::Cancelled,
                _ => continue,
            };
            order.previous = Some(std::mem::replace(&mut order.status, status));
            order.version = round;
            self.changes.push(*order);
        }
        for _ in 0..ORDERS_PER_ROUND {
            let is_old = random.random_bool(0.2);
            let order = Order {
                id: self.orders.len(),
                person: random.random_range(0..PEOPLE),
                status: if random.random_bool(0.2) {
                    Status::Paid
                } else {
                    Status::Placed
                },
                version: round,
                previous: None,
                is_old,
                placed_at: now - i64::from(is_old) * 365 * MICROS_PER_DAY,
            };
            self.orders.insert(order.id, order);
            self.changes.push(order);
        }
        self.refusing.insert(random.random_range(0..PEOPLE));
    }

    /// The rows of a feed that has reported everything before the round `from`.
    pub(super) fn report(&self, feed: Feed, from: usize, random: &mut StdRng) -> Vec<Order> {
        let current = self.orders.values().copied();
        match feed {
            Feed::Changes => {
                let changes = self.changes.iter().copied();
                changes
                    .filter(|one| one.version >= from || random.random_bool(0.1))
                    .collect()
            }
            Feed::Exports => current
                .filter(|one| one.version + OVERLAP >= from)
                .collect(),
            Feed::Dumps => current.collect(),
        }
    }
}

pub(super) fn csv(orders: &[Order]) -> String {
    let line = |order: &Order| {
        let Order {
            id,
            person,
            status,
            version,
            ..
        } = order;
        let at = print_timestamp(order.placed_at);
        format!("M{person},{id},{at},{status:?},{version}\n")
    };
    format!(
        "member_no,id,at,status,version\n{}",
        String::from_iter(orders.iter().map(line))
    )
}
