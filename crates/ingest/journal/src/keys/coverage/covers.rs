//! `Covers`: decides which rows the coverages of a table hide.

use std::collections::{BTreeMap, HashMap};

use arrow::array::RecordBatch;
use bytes::Bytes;
use tagma_core::{
    catalog::{Coverage, Extent},
    row_changes::{KeyScan, ScannedRows},
    schema::{Name, TableSchema},
};

use super::{
    super::{
        checkpoint::KeySpace,
        key_map::{Candidate, KeyMap},
        row_keys::{Cell, KeyHash, NumberColumn, RowKeys},
        scans::KeyReader,
    },
    scanned::{StoredRows, range_with},
};
use crate::Result;

/// The coverages of one table. As a [`KeyReader`], it reads the orders that their loads name, which
/// it must do before it is asked about rows.
#[derive(Debug)]
pub struct Covers {
    table: TableSchema,
    /// Ascending by `before`.
    coverages: Vec<Coverage>,
    dates: Vec<CoveredDates>,
    orders: Vec<NamedValues>,
    /// In a table with versions, the keys of the coverages' loads. A stored row with such a key
    /// stays if it has the higher version.
    keys: Option<NamedValues>,
    space: KeySpace,
    is_scanned: bool,
}

/// Consecutive coverages of dates that have the same columns.
#[derive(Debug)]
struct CoveredDates {
    time: Name,
    scope: Vec<Name>,
    /// For each scope, maps the start of a period to the first `_seq` of its newest coverage, or
    /// to 0 if it has none. A period ends where the next one starts.
    latest: HashMap<u64, BTreeMap<i64, i64>>,
}

/// The values that the loads of some coverages have in some columns.
#[derive(Debug)]
struct NamedValues {
    columns: Vec<Name>,
    /// The half-open ranges of `_seq` of those loads, ascending.
    ranges: Vec<(i64, i64)>,
    /// The first `_seq` of each range's coverage.
    befores: Vec<i64>,
    /// Maps a value to the first `_seq` of the newest coverage that has it. Unlike a hash
    /// map, a key map spills to disk.
    latest: KeyMap,
}

impl CoveredDates {
    /// Later coverages must be added later.
    fn add(&mut self, scope: u64, start: i64, end: i64, before: i64) {
        let times = self.latest.entry(scope).or_default();
        let after = value_at(times, end);
        times.extract_if(start..end, |_, _| true).for_each(drop);
        times.extend([(start, before), (end, after)]);
    }
}

fn value_at(times: &BTreeMap<i64, i64>, time: i64) -> i64 {
    times
        .range(..=time)
        .next_back()
        .map_or(0, |(_, before)| *before)
}

impl NamedValues {
    fn new(table: &TableSchema, columns: &[Name], coverages: &[&Coverage]) -> Self {
        let mut ranges = Vec::new();
        for coverage in coverages {
            ranges.extend(
                coverage
                    .rows
                    .iter()
                    .map(|range| (*range, coverage.before())),
            );
        }
        ranges.sort_unstable();
        let (ranges, befores) = ranges.into_iter().unzip();
        Self {
            columns: columns.to_vec(),
            ranges,
            befores,
            latest: KeyMap::new(table, 0),
        }
    }

    fn hashes<'a>(&self, rows: &'a RecordBatch) -> Result<RowKeys<'a>> {
        RowKeys::of_columns(rows, &self.columns, self.latest.header().seed)
    }

    fn add(&mut self, stored: &StoredRows, space: &KeySpace) -> Result<()> {
        let mut hashes = self.hashes(&stored.rows)?;
        for (row, arrival) in stored.arrivals.iter().enumerate() {
            if let Some(range) = range_with(&self.ranges, *arrival)
                && let Some(key) = hashes.hash(row)
            {
                self.latest.offer(&Candidate {
                    key,
                    version: Cell::Null,
                    seq: self.befores[range],
                    arrival: None,
                    place: None,
                    is_deletion: false,
                });
            }
        }
        self.latest.spill(space, true)
    }

    /// The first `_seq` of the newest coverage that has a value; 0 if none does.
    fn latest(&self, value: Option<KeyHash>) -> i64 {
        value
            .and_then(|value| self.latest.winner_seq(value))
            .unwrap_or(0)
    }
}

impl Covers {
    /// For some `coverages` of `table`.
    pub fn new(table: &TableSchema, mut coverages: Vec<Coverage>, space: &KeySpace) -> Self {
        coverages.sort_by_key(Coverage::before);
        let mut orders: BTreeMap<&[Name], Vec<&Coverage>> = BTreeMap::new();
        for coverage in &coverages {
            if let Extent::Orders { columns } = &coverage.extent {
                orders.entry(columns).or_default().push(coverage);
            }
        }
        let all = Vec::from_iter(&coverages);
        let orders = orders
            .iter()
            .map(|(columns, own)| NamedValues::new(table, columns, own));
        let keys = table.rank_column().filter(|_| !all.is_empty());
        let mut covers = Self {
            table: table.clone(),
            coverages: Vec::new(),
            dates: Vec::new(),
            orders: orders.collect(),
            keys: keys.map(|_| NamedValues::new(table, &table.key, &all)),
            space: space.clone(),
            is_scanned: false,
        };
        coverages
            .iter()
            .for_each(|coverage| covers.add_dates(coverage));
        Self {
            coverages,
            ..covers
        }
    }

    /// Whether it has no coverage, and so hides nothing.
    pub fn is_empty(&self) -> bool {
        self.coverages.is_empty()
    }

    /// Adds the dates of a coverage that is not older than any other.
    pub(super) fn add_dates(&mut self, coverage: &Coverage) {
        let Extent::Dates { time, scope, spans } = &coverage.extent else {
            return;
        };
        if self
            .dates
            .last()
            .is_none_or(|last| last.time != *time || last.scope != *scope)
        {
            self.dates.push(CoveredDates {
                time: time.clone(),
                scope: scope.clone(),
                latest: HashMap::new(),
            });
        }
        let dates = self.dates.last_mut().expect("it was just added");
        for span in spans {
            for hash in &span.scopes {
                dates.add(*hash, span.start, span.end, coverage.before());
            }
        }
    }

    /// Adds rows of the coverages' loads. Other rows are ignored.
    pub(super) fn add_stored(&mut self, stored: &StoredRows) -> Result<()> {
        let mut named = self.orders.iter_mut().chain(&mut self.keys);
        named.try_for_each(|one| one.add(stored, &self.space))
    }

    /// The columns that it reads, besides the table's key.
    pub(in super::super) fn columns(&self) -> Vec<Name> {
        let dates = self
            .dates
            .iter()
            .flat_map(|one| one.scope.iter().chain([&one.time]));
        let orders = self.orders.iter().flat_map(|one| &one.columns);
        dates.chain(orders).cloned().collect()
    }

    /// Whether each of `rows` is hidden, given the `_seq` at which it arrived.
    ///
    /// # Errors
    /// Internal if a column is missing.
    pub(crate) fn hides(&self, rows: &RecordBatch, arrivals: &[i64]) -> Result<Vec<bool>> {
        let mut latest = vec![0; arrivals.len()];
        for dates in &self.dates {
            let times = NumberColumn::new(rows, Some(dates.time.as_str()))?;
            let scopes = RowKeys::of_columns(rows, &dates.scope, 0)?;
            for (row, latest) in latest.iter_mut().enumerate() {
                if let Some((own, time)) = dates.latest.get(&scopes.scope(row)).zip(times.get(row))
                {
                    *latest = value_at(own, time).max(*latest);
                }
            }
        }
        for orders in &self.orders {
            let mut hashes = orders.hashes(rows)?;
            for (row, latest) in latest.iter_mut().enumerate() {
                *latest = orders.latest(hashes.hash(row)).max(*latest);
            }
        }
        if let Some(keys) = &self.keys {
            let mut hashes = keys.hashes(rows)?;
            for (row, latest) in latest.iter_mut().enumerate() {
                if keys.latest(hashes.hash(row)) >= *latest {
                    *latest = 0;
                }
            }
        }
        let is_hidden = |(before, arrival): (i64, &i64)| {
            *arrival < before && {
                let position = self.coverages.partition_point(|one| one.before() < before);
                range_with(&self.coverages[position].kept, *arrival).is_none()
            }
        };
        Ok(latest.into_iter().zip(arrivals).map(is_hidden).collect())
    }
}

impl KeyReader for Covers {
    fn next_scan(&mut self) -> Option<KeyScan> {
        let named = self.orders.iter().chain(&self.keys);
        let from = named.filter_map(|one| Some(one.ranges.first()?.0)).min()?;
        let is_first = !std::mem::replace(&mut self.is_scanned, true);
        is_first.then(|| KeyScan {
            columns: self.columns(),
            ..KeyScan::new(self.table.clone(), from, ScannedRows::All)
        })
    }

    fn add(&mut self, rows: Bytes) -> Result<()> {
        self.add_stored(&StoredRows::decode(rows, &self.table)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_coverage_of_a_time_decides() {
        let mut dates = CoveredDates {
            time: Name::new("sold").unwrap(),
            scope: Vec::new(),
            latest: HashMap::new(),
        };
        for (start, end, before) in [(1, 8, 100), (3, 5, 200), (4, 6, 300), (9, 10, 400)] {
            dates.add(0, start, end, before);
        }
        let found = Vec::from_iter((0..11).map(|time| value_at(&dates.latest[&0], time)));
        assert_eq!(found, [0, 100, 100, 200, 300, 300, 100, 100, 0, 400, 0]);
    }
}
