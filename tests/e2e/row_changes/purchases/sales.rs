//! The shop's order lines, and which of them are sales, evaluated one line at a time.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::time::{MICROS_PER_DAY, print_timestamp};

/// The first days of January to July 2025. Orders are dated before the last one.
pub(super) const MONTH_STARTS: [i64; 7] = [20_089, 20_120, 20_148, 20_179, 20_209, 20_240, 20_270];

/// The shop is in Shanghai, so its months are not the UTC months by which rows are stored.
const UTC_OFFSET_US: i64 = MICROS_PER_DAY / 3;

/// The key of a line is its order times this, plus its position.
pub(super) const KEYS_PER_ORDER: i64 = 4;

/// The category of each product that has one.
pub(super) type Catalogue = BTreeMap<i64, i64>;

/// One version of an order line. Amounts are in cents.
#[derive(Debug, Clone, Copy)]
pub(super) struct Line {
    pub(super) person: usize,
    pub(super) key: i64,
    /// `None` in a table without versions.
    pub(super) version: Option<i64>,
    pub(super) time_us: Option<i64>,
    pub(super) state: &'static str,
    pub(super) sku: i64,
    pub(super) paid: i64,
    pub(super) returned: Option<i64>,
}

/// What is in effect at one log index.
#[derive(Debug, Clone)]
pub(super) struct Snapshot {
    pub(super) index: u64,
    /// The OneID of each person who is not erased.
    pub(super) oneids: BTreeMap<usize, i64>,
    pub(super) lines: Vec<Line>,
    pub(super) catalogue: Catalogue,
}

/// A line that counts. Amounts are in cents.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sale {
    pub(super) oneid: i64,
    pub(super) key: i64,
    pub(super) number: Option<i64>,
    pub(super) time_us: i64,
    /// The local date, in days since 1970.
    pub(super) day: i64,
    /// `None` in an adjustment line.
    pub(super) sku: Option<i64>,
    pub(super) category: Option<i64>,
    pub(super) paid: i64,
    pub(super) net: i64,
}

impl Line {
    pub(super) fn order(&self) -> i64 {
        self.key / KEYS_PER_ORDER
    }

    /// Every fifth order has no number.
    pub(super) fn number(&self) -> Option<i64> {
        (self.order() % 5 != 0).then_some(self.order())
    }

    /// The row in the notation of `Api::load`. An unchanged line gives an identical row.
    pub(super) fn text(&self) -> String {
        let optional = [
            ("v", self.version.map(|version| version.to_string())),
            ("number", self.number().map(|number| format!("n{number}"))),
            ("paid_at", self.time_us.map(print_timestamp)),
            ("returned", self.returned.map(money)),
        ];
        let mut parts = vec![
            format!("who=p{} k={}", self.person, self.key),
            format!("state={} sku=s{}", self.state, self.sku),
            format!("paid={}", money(self.paid)),
        ];
        for (column, value) in optional {
            parts.extend(value.map(|value| format!("{column}={value}")));
        }
        parts.join(" ")
    }
}

impl Snapshot {
    pub(super) fn people(&self) -> BTreeSet<i64> {
        self.oneids.values().copied().collect()
    }

    /// The lines that have a time, and are paid or shipped.
    pub(super) fn sales(&self) -> Vec<Sale> {
        let sale = |line: &Line| {
            let is_counted = ["paid", "shipped"].contains(&line.state);
            let time_us = line.time_us.filter(|_| is_counted)?;
            Some(Sale {
                oneid: self.oneids[&line.person],
                key: line.key,
                number: line.number(),
                time_us,
                day: local_day(time_us),
                sku: Some(line.sku),
                category: self.catalogue.get(&line.sku).copied(),
                paid: line.paid,
                net: line.paid - line.returned.unwrap_or(0),
            })
        };
        self.lines.iter().filter_map(sale).collect()
    }
}

impl Sale {
    /// The local month; 0 is January.
    pub(super) fn month(&self) -> usize {
        MONTH_STARTS.partition_point(|start| *start <= self.day) - 1
    }
}

/// The time at which a local day starts.
pub(super) fn midnight_us(day: i64) -> i64 {
    day * MICROS_PER_DAY - UTC_OFFSET_US
}

pub(super) fn local_day(time_us: i64) -> i64 {
    (time_us + UTC_OFFSET_US).div_euclid(MICROS_PER_DAY)
}

pub(super) fn money(cents: i64) -> String {
    let sign = if cents < 0 { "-" } else { "" };
    format!("{sign}{}.{:02}", cents.abs() / 100, cents.abs() % 100)
}

pub(super) fn select(sales: &[Sale], keep: impl Fn(&Sale) -> bool) -> Vec<Sale> {
    sales.iter().copied().filter(keep).collect()
}

pub(super) fn group<K: Ord>(sales: &[Sale], key: impl Fn(&Sale) -> K) -> BTreeMap<K, Vec<Sale>> {
    let mut groups: BTreeMap<K, Vec<Sale>> = BTreeMap::new();
    for sale in sales {
        groups.entry(key(sale)).or_default().push(*sale);
    }
    groups
}

/// The lines of each order: those with one person and number. A line without a number is alone.
pub(super) fn orders(sales: &[Sale]) -> Vec<Vec<Sale>> {
    let groups = group(sales, |sale| (sale.oneid, sale.number.ok_or(sale.key)));
    groups.into_values().collect()
}

/// The number of people whose sales satisfy a condition. People without sales are not tested.
pub(super) fn buyers(sales: &[Sale], holds: impl Fn(&[Sale]) -> bool) -> usize {
    let people = group(sales, |sale| sale.oneid);
    people.values().filter(|own| holds(own)).count()
}

pub(super) fn paid(sales: &[Sale]) -> i64 {
    sales.iter().map(|sale| sale.paid).sum()
}

pub(super) fn net(sales: &[Sale]) -> i64 {
    sales.iter().map(|sale| sale.net).sum()
}

/// The time of an order, which is that of its earliest line.
pub(super) fn start_us(order: &[Sale]) -> i64 {
    let times = order.iter().map(|sale| sale.time_us);
    times.min().unwrap_or_default()
}

/// Whether one person has an order with a line that `is_first`, and another within `days` of it.
pub(super) fn orders_again(own: &[Sale], days: i64, is_first: impl Fn(&Sale) -> bool) -> bool {
    let all = orders(own);
    let window = 1..=days * MICROS_PER_DAY;
    let mut firsts = all.iter().filter(|order| order.iter().any(&is_first));
    firsts.any(|first| {
        let mut delays = all.iter().map(|next| start_us(next) - start_us(first));
        delays.any(|delay| window.contains(&delay))
    })
}
