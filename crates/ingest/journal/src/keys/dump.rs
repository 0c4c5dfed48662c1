//! What a full dump deletes, and which changes are newer than it.
//!
//! A replacement removes all rows below one `_seq`. A row that is newer than the dump shows that
//! the dump was taken before that row arrived, so the replacement stops there.

use tagma_core::{row_changes::RowSetBuilder, schema::ColumnType};

use super::{
    key_map::KeyMap,
    row_keys::{ByKey, Cell},
};

/// The rows before a dump, compared with those from its start on.
#[derive(Debug, Default)]
pub struct DumpComparison {
    /// The half-open ranges of `_seq` of the dump's own rows, ascending.
    dump_rows: Vec<(i64, i64)>,
    /// The keys in effect before the dump.
    total: u64,
    changed_from: i64,
    added_from: i64,
    /// The rows whose key the dump lacks.
    missing: RowSetBuilder,
    /// The `_seq` and time of those that may be the first one that is newer than the whole dump.
    added: Vec<(i64, Option<i64>)>,
    /// The rows and deletions that stay because they have a higher version than the dump's row.
    changed: RowSetBuilder,
    /// The highest version in the dump, if versions are times.
    latest: Option<i64>,
    /// The highest `_seq` of a row or deletion before the dump, among those for which versions
    /// cannot tell whether the dump is older.
    pub last_change: Option<i64>,
}

/// The effect of a replacement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DumpEffect {
    /// Rows with a lower `_seq` are replaced.
    pub before: i64,
    /// The keys in effect before the dump.
    pub total: u64,
    /// Those of them that are deleted.
    pub deleted: u64,
    /// The keys that stay as they are, although the dump lacks them or has an older version.
    pub kept: u64,
}

impl DumpComparison {
    /// For a dump whose rows have these half-open ranges of `_seq`. Newer versions of its keys are
    /// kept from the `_seq` `changed_from` on, and keys newer than all of it from `added_from` on.
    pub fn new(mut dump_rows: Vec<(i64, i64)>, changed_from: i64, added_from: i64) -> Self {
        dump_rows.sort_unstable();
        Self {
            dump_rows,
            changed_from,
            added_from,
            ..Self::default()
        }
    }

    /// Adds the keys of some shards, and the `_seq` of their earlier rows without a key.
    pub(super) fn add(&mut self, old: &KeyMap, new: &KeyMap, keyless: &[i64]) {
        let table = old.table();
        let column = table
            .version
            .as_ref()
            .and_then(|name| table.column(name.as_str()));
        // Other versions may count the changes of each key, and say nothing about another key.
        let has_times = column
            .is_some_and(|one| matches!(one.column_type, ColumnType::Date | ColumnType::Timestamp));
        let time = |version: Cell<'_>| match version {
            Cell::Number(number) if has_times => i64::try_from(number).ok(),
            _ => None,
        };
        for row in new.winners() {
            let next = self
                .dump_rows
                .partition_point(|(_, end)| *end <= row.arrived());
            if self
                .dump_rows
                .get(next)
                .is_some_and(|(start, _)| *start <= row.arrived())
            {
                self.latest = self.latest.max(time(row.version));
            }
        }
        for row in old.winners() {
            let dumped = new.version_of(row.key);
            let is_ordered = match dumped {
                Some(version) => column.is_some() && version != Cell::Null,
                None => has_times || row.is_deletion,
            };
            if !is_ordered {
                self.last_change = self.last_change.max(Some(row.arrived()));
            }
            self.total += u64::from(!row.is_deletion);
            match dumped {
                None if !row.is_deletion => {
                    self.add_missing(row.arrived(), time(row.version), table.has_table_keys())
                }
                Some(Cell::Null) => {}
                Some(version) if version < row.version && row.arrived() >= self.changed_from => {
                    self.changed.insert(row.arrived());
                }
                _ => {}
            }
        }
        self.total += keyless.len() as u64;
        keyless.iter().for_each(|seq| self.missing.insert(*seq));
    }

    /// `is_latest_final` says that no other shard's part of the dump follows.
    fn add_missing(&mut self, mut seq: i64, time: Option<i64>, is_latest_final: bool) {
        self.missing.insert(seq);
        if seq < self.added_from || time <= self.latest {
            return;
        }
        if is_latest_final && let Some((first, _)) = self.added.pop() {
            seq = seq.min(first);
        }
        self.added.push((seq, time));
    }

    /// Adds people who are in the table although their last row is a deletion.
    pub(super) fn add_remaining(&mut self, people: &ByKey<i64>, new: &KeyMap) {
        self.total += people.len() as u64;
        let missing = people
            .iter()
            .filter(|(key, _)| new.version_of(**key).is_none());
        missing.for_each(|(_, seq)| self.missing.insert(*seq));
    }

    /// The effect of a dump that starts at the `_seq` `start`.
    pub fn effect(self, start: i64) -> DumpEffect {
        let changed = self.changed.finish();
        let missing = self.missing.finish();
        let added = self.added.iter();
        let added = added.filter(|(_, time)| self.latest.is_some() && *time > self.latest);
        let newer = changed.iter().chain(added.map(|(seq, _)| *seq));
        let before = newer.min().unwrap_or(start);
        let deleted = missing.iter().take_while(|seq| *seq < before).count();
        let kept = changed.iter().count() + missing.iter().count() - deleted;
        DumpEffect {
            before,
            total: self.total,
            deleted: deleted as u64,
            kept: kept as u64,
        }
    }
}
