//! A shop's orders and items, and the lines of the purchase that they mean.

use std::collections::BTreeMap;

use crate::row_changes::purchases::sales::{Sale, local_day};

/// The `oneid` of a guest's [`Sale`].
pub(super) const GUEST: i64 = 0;

/// The last product is not in `products`, and the last category is not in `categories`.
pub(super) const PRODUCTS: i64 = 9;
pub(super) const CATEGORIES: i64 = 4;

/// An order's store is its number modulo this.
pub(super) const STORES: i64 = 3;

/// Amounts are in cents.
#[derive(Debug, Clone, Copy)]
pub(super) struct Order {
    /// `None` for a guest.
    pub(super) person: Option<usize>,
    pub(super) time_us: i64,
    pub(super) state: &'static str,
    pub(super) total: i64,
    /// A refund that names no item.
    pub(super) refunded: Option<i64>,
}

/// Amounts are in cents.
#[derive(Debug, Clone, Copy)]
pub(super) struct Item {
    pub(super) number: i64,
    pub(super) sku: i64,
    /// An item with 0 is no line.
    pub(super) quantity: i64,
    pub(super) price: i64,
    pub(super) returned: Option<i64>,
}

/// What is in effect after a change.
#[derive(Debug, Clone, Default)]
pub(super) struct State {
    /// By their numbers.
    pub(super) orders: BTreeMap<i64, Order>,
    /// By their IDs, including those whose order is missing.
    pub(super) items: BTreeMap<i64, Item>,
    /// For each person, the person who represents all those merged with them.
    pub(super) representatives: Vec<usize>,
}

impl Order {
    pub(super) fn is_counted(&self) -> bool {
        ["paid", "shipped"].contains(&self.state)
    }

    /// `oneids` has the OneID of each person.
    pub(super) fn oneid(&self, oneids: &[i64]) -> i64 {
        self.person.map_or(GUEST, |person| oneids[person])
    }
}

impl State {
    /// An order's items, and an adjustment line for what they leave of its total and its refund.
    pub(super) fn lines(&self, number: i64, oneids: &[i64]) -> Vec<Sale> {
        let order = self.orders[&number];
        let mut adjustment = Sale {
            oneid: order.oneid(oneids),
            key: 0,
            number: Some(number),
            time_us: order.time_us,
            day: local_day(order.time_us),
            sku: None,
            category: None,
            paid: order.total,
            net: 0,
        };
        let mut lines = Vec::new();
        for (id, item) in &self.items {
            if item.number != number || item.quantity == 0 {
                continue;
            }
            let paid = item.price * item.quantity;
            adjustment.paid -= paid;
            lines.push(Sale {
                key: *id,
                sku: Some(item.sku),
                category: category(item.sku),
                paid,
                net: paid - item.returned.unwrap_or(0),
                ..adjustment
            });
        }
        adjustment.net = adjustment.paid - order.refunded.unwrap_or(0);
        if lines.is_empty() || adjustment.paid != 0 || order.refunded.is_some() {
            lines.push(adjustment);
        }
        lines
    }

    /// The lines of all orders that count, including those of guests.
    pub(super) fn sales(&self, oneids: &[i64]) -> Vec<Sale> {
        let counted = self.orders.iter().filter(|(_, order)| order.is_counted());
        Vec::from_iter(counted.flat_map(|(number, _)| self.lines(*number, oneids)))
    }
}

/// The category that both lookups find.
fn category(sku: i64) -> Option<i64> {
    let id = sku % CATEGORIES;
    (sku < PRODUCTS - 1 && id < CATEGORIES - 1).then_some(id)
}
