//! Decides which columns identify an order.

use std::{collections::BTreeSet, slice::from_ref};

use tagma_core::{error::ServiceResult as Result, message, schema::Name};

use super::{
    questions::{none_option, plain_option},
    source::{SourceDraft, order_columns},
    words::{self, data_columns, is_code},
};

/// With fewer values, any column can have one buyer and one time for each.
const ORDERS_MIN: usize = 10;

impl<'a> SourceDraft<'a, '_> {
    /// `known` has the order numbers of another table.
    pub(super) fn choose_order(&mut self, time: &Name, known: Option<&Name>) -> Result<()> {
        if self.child.is_some_and(|child| child.parent_key().is_some()) {
            self.source.occurrence.clone_from(&self.table.key);
            return Ok(());
        }
        if let Some(link) = self.table.parent_key() {
            self.source.occurrence = link.to_vec();
            return Ok(());
        }
        let (mut keys, mut is_doubtful) = self.likely_keys(time);
        if let Some(known) = known.filter(|_| keys.is_empty()) {
            keys.push(vec![known.clone()]);
            is_doubtful = false;
        }
        keys.push(Vec::new());
        let answer = self.answer("order");
        let is_unnamed = self.has_unnamed_money();
        for other in data_columns(self.table).filter(|one| is_code(one.column_type)) {
            let name = &other.name;
            let is_answer = answer == Some(name.as_str());
            // Receipt numbers that start again are shared by people, like a category.
            let values = || self.sample.distinct(name, &self.sample.rows).len();
            let is_offered =
                is_answer || self.resembles_order_number(name) || (is_unnamed && values() > 2);
            let key = if is_offered && is_unnamed && !is_answer {
                self.key_of_number(name, time)
            } else {
                vec![name.clone()]
            };
            if is_offered && !keys.contains(&key) && !words::PERSONAL.fits(self.table, name) {
                keys.push(key);
            }
        }
        let options = keys.iter().map(|key| {
            if key.is_empty() {
                return none_option();
            }
            plain_option(&Vec::from_iter(key.iter().map(Name::as_str)).join(", "))
        });
        let text = message!("proposal_order", "What identifies an order?");
        let chosen = self.decide("order", text, options.collect(), is_doubtful || is_unnamed)?;
        if is_unnamed {
            self.require("order");
        }
        self.source.occurrence = keys.swap_remove(chosen);
        self.sample.orders = self.sample.groups(&self.source.occurrence);
        if self.source.occurrence.is_empty() {
            self.child = None;
        }
        Ok(())
    }

    /// Whether a column is named like an order number, or has no other role and values that few
    /// people share.
    fn resembles_order_number(&self, name: &Name) -> bool {
        let values = self.sample.distinct(name, &self.sample.rows).len();
        let is_shared = 2 * values < self.sample.groups(from_ref(name)).len();
        order_columns(self.table).contains(&name) || !(self.has_role(name) || is_shared)
    }

    /// The table's key, unless a load computes it.
    fn own_key(&self) -> &'a [Name] {
        if self.table.has_computed_key() {
            &[]
        } else {
            &self.table.key
        }
    }

    /// Whether enough rows have a value. WooCommerce writes 0 for none, and has the number of a
    /// transaction only for some orders, which their key identifies better.
    fn can_number_orders(&self, name: &Name) -> bool {
        let sample = &self.sample;
        let rows = sample.rows.len();
        let filled = sample.filled(name, &sample.rows) - sample.rows_with(name, "0").len();
        let is_optional = matches!(self.own_key(), [only] if only != name)
            && filled < rows
            && sample.distinct(name, &sample.rows).len() == filled
            && !self.is_refund_table;
        2 * filled >= rows && !is_optional
    }

    /// An order determines its buyer. A till starts its numbers again each day, or also in each
    /// store, so `number` needs the time, and possibly another column.
    fn key_of_number(&self, number: &Name, time: &Name) -> Vec<Name> {
        let sample = &self.sample;
        // The groups are by person, so a value that several people have makes several groups.
        let surplus = |key: &[Name]| {
            let groups = sample.groups(key);
            let values =
                |rows: &Vec<usize>| Vec::from_iter(key.iter().map(|one| sample.text(one, rows[0])));
            groups.len() - BTreeSet::from_iter(groups.iter().map(values)).len()
        };
        let mut key = vec![number.clone()];
        if self.is_refund_table || 20 * surplus(&key) <= sample.groups(&key).len() {
            return key;
        }
        key.push(time.clone());
        let orders = sample.groups(&key).len();
        let shared = surplus(&key);
        // A store divides few of a person's receipts, unlike a product.
        let codes = data_columns(self.table).filter(|one| is_code(one.column_type));
        let stores = codes
            .map(|one| [&key[..], from_ref(&one.name)].concat())
            .filter(|wider| {
                let is_filled = sample.filled(&wider[2], &sample.rows) == sample.rows.len();
                is_filled
                    && shared > 0
                    && surplus(wider) < shared
                    && 10 * sample.groups(wider).len() <= 11 * orders
            });
        let store = stores.min_by_key(|wider| {
            let values = sample.distinct(&wider[2], &sample.rows).len();
            (
                !words::OUTLET.fits(self.table, &wider[2]),
                surplus(wider),
                values,
            )
        });
        store.unwrap_or(key)
    }

    /// A column that groups rows as an order number does: each value has one buyer and one time,
    /// and its rows are all that this buyer has at that time, apart from a few further orders.
    fn unnamed_number(&self, time: &Name) -> Option<&'a Name> {
        let sample = &self.sample;
        let visits = sample.groups(from_ref(time)).len();
        let codes = data_columns(self.table).filter(|one| is_code(one.column_type));
        codes.map(|one| &one.name).find(|name| {
            let orders = sample.distinct(name, &sample.rows).len();
            (ORDERS_MIN..sample.rows.len()).contains(&orders)
                && sample.filled(name, &sample.rows) == sample.rows.len()
                && sample.groups(&[(*name).clone(), time.clone()]).len() == orders
                && 4 * orders <= 5 * visits
                && !self.has_role(name)
        })
    }

    /// The keys that may identify an order, and whether the first is only a guess.
    fn likely_keys(&self, time: &Name) -> (Vec<Vec<Name>>, bool) {
        let sample = &self.sample;
        let mut numbers = order_columns(self.table).into_iter();
        if let Some(number) = numbers.find(|name| self.can_number_orders(name)) {
            let mut keys = vec![self.key_of_number(number, time), vec![number.clone()]];
            keys.dedup();
            let is_reused = keys.len() > 1;
            return (keys, is_reused);
        }
        if let Some(number) = self.unnamed_number(time).filter(|_| !self.is_refund_table) {
            return (vec![vec![number.clone()]], false);
        }
        let is_shared = |name: &Name| {
            let groups = sample.groups(from_ref(name));
            groups.iter().any(|rows| rows.len() > 1)
        };
        let has_products = [words::ITEM, words::PRODUCT_KEY]
            .iter()
            .any(|role| !role.columns(self.table, is_code).is_empty());
        let has_lines = has_products && is_shared(time);
        match self.own_key() {
            _ if self.is_refund_table => (Vec::new(), true),
            [only] => (vec![vec![only.clone()]], has_lines),
            [first, ..] => (vec![vec![first.clone()]], true),
            [] if has_lines => (vec![vec![time.clone()]], true),
            [] => (Vec::new(), false),
        }
    }
}
