//! `NewCoverage`: finds what some finished loads cover, and the rows in effect that this hides.

use std::collections::{BTreeMap, BTreeSet};

use arrow::array::RecordBatch;
use bytes::Bytes;
use tagma_core::{
    LogIndex,
    catalog::{Catalog, Coverage, DateSpan, Extent, ProducerId},
    row_changes::{KeyScan, RowSet, RowSetBuilder, ScannedRows},
    schema::{Name, TableSchema},
};

use super::{
    super::{
        checkpoint::KeySpace,
        row_keys::{Cell, Column, NumberColumn, RowKeys},
        scans::KeyReader,
    },
    covers::Covers,
    rule::{Calendar, CoverRule, ValueRange},
    scanned::{StoredRows, range_with},
};
use crate::{Result, write::prepare::table_zone};

/// Reads the rows of the loads, and then the rows in effect that may be in their extent.
pub struct NewCoverage {
    table: TableSchema,
    rule: CoverRule,
    calendar: Option<Calendar>,
    coverage: Coverage,
    /// The position of the load of each range in `coverage.rows`.
    range_loads: Vec<usize>,
    /// The first and the last time of each load and scope.
    times: BTreeMap<(usize, u64), (i64, i64)>,
    values: ValueRange,
    covers: Covers,
    /// Rows with a lower `_seq` are replaced by a dump.
    from: i64,
    read_at: LogIndex,
    hidden: RowSetBuilder,
    deletions: Vec<RecordBatch>,
    scans: usize,
}

/// A coverage, with its effect at one index.
#[derive(Debug, Clone, PartialEq)]
pub struct CoveredRows {
    /// The table.
    pub table: Name,
    /// What the loads cover.
    pub coverage: Coverage,
    /// The rows in effect that it hides.
    pub hidden: RowSet,
    /// Their keys, with a `_deleted` column.
    pub deletions: Vec<RecordBatch>,
    /// The index at which they were read.
    pub read_at: LogIndex,
}

// Keys have no floats.
impl Eq for CoveredRows {}

impl NewCoverage {
    /// For the `loads` of `table`, which must ascend. The rows of the earlier loads `kept` stay.
    ///
    /// # Errors
    /// Those of [`Catalog::rows_of_loads`].
    pub fn new(
        catalog: &Catalog,
        table: &TableSchema,
        rule: CoverRule,
        loads: &[ProducerId],
        kept: &[ProducerId],
        space: &KeySpace,
    ) -> Result<Self> {
        let mut ranges = Vec::new();
        for (position, load) in loads.iter().enumerate() {
            let own = catalog.rows_of_loads(&table.name, &[*load])?;
            ranges.extend(own.into_iter().map(|range| (range, position)));
        }
        ranges.sort_unstable();
        let (rows, range_loads) = ranges.into_iter().unzip();
        let columns = rule.columns(table);
        let values = ValueRange::new(table, &columns);
        let extent = match &rule {
            CoverRule::Orders { .. } => Extent::Orders { columns },
            CoverRule::Dates => Extent::Dates {
                time: values.column.clone(),
                scope: table.range_scope().to_vec(),
                spans: Vec::new(),
            },
        };
        let coverage = Coverage {
            loads: loads.to_vec(),
            rows,
            kept: catalog.rows_of_loads(&table.name, kept)?,
            extent,
            deleted: 0,
        };
        let calendar = Calendar::of(table, table_zone(catalog, table)?);
        Ok(Self {
            table: table.clone(),
            calendar: calendar.filter(|_| rule == CoverRule::Dates),
            rule,
            covers: Covers::new(table, vec![coverage.clone()], space),
            coverage,
            range_loads,
            times: BTreeMap::new(),
            values,
            from: catalog.replaced_before(&table.name, None),
            read_at: catalog.applied,
            hidden: RowSetBuilder::default(),
            deletions: Vec::new(),
            scans: 0,
        })
    }

    /// The result of the scans.
    pub fn finish(self) -> CoveredRows {
        CoveredRows {
            table: self.table.name,
            coverage: self.coverage,
            hidden: self.hidden.finish(),
            deletions: self.deletions,
            read_at: self.read_at,
        }
    }

    fn add_own(&mut self, stored: &StoredRows) -> Result<()> {
        self.covers.add_stored(stored)?;
        let rows = &stored.rows;
        let values = Column::named(rows, self.values.column.as_str())?;
        let times = NumberColumn::new(rows, self.calendar.as_ref().map(|one| one.time.as_str()))?;
        let scopes = RowKeys::of_columns(rows, self.table.range_scope(), 0)?;
        for (row, arrival) in stored.arrivals.iter().enumerate() {
            let Some(range) = range_with(&self.coverage.rows, *arrival) else {
                continue;
            };
            self.values.add(values.cell(row));
            if let Some(time) = times.get(row) {
                let key = (self.range_loads[range], scopes.scope(row));
                let (first, last) = self.times.entry(key).or_insert((time, time));
                *first = time.min(*first);
                *last = time.max(*last);
            }
        }
        Ok(())
    }

    /// Extends the times of each load and scope to whole days.
    fn close_dates(&mut self) -> Result<()> {
        let (Some(calendar), Extent::Dates { spans, .. }) =
            (&self.calendar, &mut self.coverage.extent)
        else {
            return Ok(());
        };
        let mut scopes: BTreeMap<(i64, i64), BTreeSet<u64>> = BTreeMap::new();
        for ((_, scope), (first, last)) in std::mem::take(&mut self.times) {
            let start = calendar.start(calendar.day(first)?)?;
            let end = calendar.start(calendar.day(last)? + 1)?;
            scopes.entry((start, end)).or_default().insert(scope);
            self.values.add(Cell::Number(start.into()));
            self.values.add(Cell::Number((end - 1).into()));
        }
        spans.extend(scopes.into_iter().map(|((start, end), scopes)| DateSpan {
            start,
            end,
            scopes: scopes.into_iter().collect(),
        }));
        self.covers.add_dates(&self.coverage);
        Ok(())
    }
}

impl KeyReader for NewCoverage {
    fn next_scan(&mut self) -> Option<KeyScan> {
        self.scans += 1;
        let scan = |from, rows| KeyScan {
            columns: self.rule.columns(&self.table),
            ..KeyScan::new(self.table.clone(), from, rows)
        };
        match self.scans {
            _ if self.coverage.rows.is_empty() => None,
            1 => Some(scan(self.coverage.before(), ScannedRows::All)),
            2 => Some(KeyScan {
                within: self.values.bounds(&self.table),
                ..scan(self.from, ScannedRows::NotOutranked)
            }),
            _ => None,
        }
    }

    fn add(&mut self, rows: Bytes) -> Result<()> {
        let stored = StoredRows::decode(rows, &self.table)?;
        if self.scans == 1 {
            return self.add_own(&stored);
        }
        let is_hidden = self.covers.hides(&stored.rows, &stored.arrivals)?;
        for (seq, _) in stored
            .seqs
            .iter()
            .zip(&is_hidden)
            .filter(|(_, hidden)| **hidden)
        {
            self.hidden.insert(*seq);
            self.coverage.deleted += 1;
        }
        self.deletions
            .extend(stored.deletions(&self.table, is_hidden)?);
        Ok(())
    }

    fn end_scan(&mut self) -> Result<()> {
        if self.scans == 1 {
            self.close_dates()
        } else {
            Ok(())
        }
    }
}
