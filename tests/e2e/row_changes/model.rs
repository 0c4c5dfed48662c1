//! The rows in effect, evaluated directly from the list of loads.

use std::{cmp::Reverse, collections::BTreeMap};

pub(super) const TABLES: [&str; 3] = ["orders", "members", "stores"];

#[derive(Debug, Clone, Copy)]
pub(super) struct Row {
    /// Unique, and ascending in the order of arrival.
    pub(super) id: i64,
    pub(super) person: usize,
    pub(super) key: i64,
    pub(super) version: Option<i64>,
    pub(super) is_deletion: bool,
    /// Whether the keys of `orders` were table-wide when it arrived.
    pub(super) is_table_wide: bool,
}

#[derive(Debug)]
pub(super) struct Load {
    pub(super) producer: u64,
    pub(super) table: &'static str,
    pub(super) rows: Vec<Row>,
    pub(super) replaces: bool,
}

#[derive(Debug, Default)]
pub(super) struct Model {
    /// The loads that are not undone.
    pub(super) loads: Vec<Load>,
    /// The current OneID of each person.
    pub(super) oneids: Vec<i64>,
    /// The ID of the last row.
    pub(super) last_id: i64,
    pub(super) has_table_keys: bool,
    /// The ID of the last row before the keys of `orders` were last switched to `person`.
    pub(super) switched_after: i64,
}

/// The row in effect among those of one key, which are in the order of arrival.
fn winner(rows: &[Row]) -> Option<Row> {
    let mut best: Option<Row> = None;
    for row in rows {
        if row.is_deletion && row.version.is_none() {
            best = None;
        } else if best.is_none_or(|best| row.version >= best.version) {
            best = Some(*row);
        }
    }
    best.filter(|row| !row.is_deletion)
}

impl Model {
    /// (OneID, row ID) of every row in effect, sorted. Rows of `stores` have OneID 0.
    pub(super) fn rows_in_effect(&self) -> Vec<(i64, i64)> {
        let mut found = Vec::new();
        for table in TABLES {
            let mut groups: BTreeMap<(i64, i64), Vec<Row>> = BTreeMap::new();
            for row in self.rows(table) {
                let oneid = self.oneids[row.person];
                let group = match table {
                    "members" => (oneid, row.person as i64),
                    "orders" if !self.has_table_keys => (oneid, row.key),
                    _ => (0, row.key),
                };
                groups.entry(group).or_default().push(row);
            }
            let mut winners = Vec::from_iter(groups.values().filter_map(|rows| winner(rows)));
            if table == "members" {
                // Each account is deleted separately, and the latest of the others counts.
                winners
                    .sort_by_key(|row| (self.oneids[row.person], Reverse((row.version, row.id))));
                winners.dedup_by_key(|row| self.oneids[row.person]);
            }
            for row in winners {
                let oneid = self.oneids[row.person];
                found.push((if table == "stores" { 0 } else { oneid }, row.id));
            }
        }
        found.sort_unstable();
        found
    }

    /// The rows of a table that compete.
    fn rows(&self, table: &str) -> Vec<Row> {
        let mut rows = Vec::new();
        for load in self.loads.iter().filter(|load| load.table == table) {
            if load.replaces {
                rows.clear();
            }
            rows.extend_from_slice(&load.rows);
        }
        if table != "orders" || self.has_table_keys {
            return rows;
        }
        let is_table_wide = |row: &Row| row.is_deletion && row.is_table_wide;
        let stays = |row: &&Row| {
            let mut rivals = rows.clone();
            rivals.retain(|one| one.key == row.key && (is_table_wide(one) || one.id == row.id));
            let is_exempt = row.is_deletion || row.id > self.switched_after;
            !is_table_wide(row) && (is_exempt || winner(&rivals).is_some())
        };
        rows.iter().filter(stays).copied().collect()
    }
}
