//! Which messages are required, given what the server has been told. All others are forbidden.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};

use super::history::{Order, Status};

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Message {
    pub(super) person: usize,
    pub(super) campaign: String,
    pub(super) order: usize,
}

impl Message {
    fn about(order: &Order, campaign: &str) -> Self {
        Self {
            person: order.person,
            campaign: campaign.to_owned(),
            order: order.id,
        }
    }
}

#[derive(Default)]
pub(super) struct Judge {
    pub(super) refusing: BTreeSet<usize>,
    pub(super) received: BTreeSet<Message>,
    orders: BTreeMap<usize, Order>,
    /// The orders whose payment deadline has been announced.
    due: BTreeSet<usize>,
    required: BTreeSet<Message>,
}

impl Judge {
    /// Takes one load. An order that it shows as both paid and cancelled earns no thanks.
    pub(super) fn reveal(&mut self, rows: &[Order]) {
        for row in rows {
            let known = self.orders.entry(row.id).or_insert(*row);
            if known.version < row.version {
                *known = *row;
            }
        }
        for order in Vec::from_iter(self.orders.values().copied()) {
            self.require(&order, Status::Paid, "thanks");
        }
    }

    /// The known orders whose deadline is still to be announced.
    pub(super) fn not_yet_due(&self) -> Vec<Order> {
        self.orders
            .values()
            .filter(|order| !self.due.contains(&order.id))
            .copied()
            .collect()
    }

    pub(super) fn announce_deadline(&mut self, order: &Order) {
        self.due.insert(order.id);
        self.require(order, Status::Placed, "remind");
    }

    fn require(&mut self, order: &Order, status: Status, campaign: &str) {
        if order.status == status && !order.is_old && !self.refusing.contains(&order.person) {
            self.required.insert(Message::about(order, campaign));
        }
    }

    pub(super) fn receive(&mut self, message: &Message) -> Result<()> {
        let order = self.orders.get(&message.order);
        ensure!(
            self.required.contains(message),
            "forbidden: {message:?} for {order:?}"
        );
        ensure!(self.received.insert(message.clone()), "twice: {message:?}");
        Ok(())
    }

    /// The number of required messages that have not arrived, by person and campaign.
    pub(super) fn missing(&self) -> BTreeMap<(usize, &str), usize> {
        let mut counts = BTreeMap::new();
        for message in self.required.difference(&self.received) {
            *counts
                .entry((message.person, message.campaign.as_str()))
                .or_default() += 1;
        }
        counts
    }
}
