//! Computations over the keys that shards scan: the keys that a replacement would delete, and the
//! keys that several people have.

use arrow::array::AsArray;
use bytes::Bytes;
use tagma_cells::columns::{Ids, numbers};
use tagma_core::{
    ErrorKind,
    row_changes::{IS_DELETION, KeyScan, ScannedRows},
    schema::{HIDDEN_COLUMNS, TableSchema},
};

use super::{
    accounts::RemainingAccounts,
    checkpoint::KeySpace,
    coverage::covers::Covers,
    dump::DumpComparison,
    key_map::{Candidate, KeyMap},
    places::StoredPlaces,
    row_keys::{ByKey, NumberColumn},
};
use crate::{Error, Result};

/// A computation over scans of one table, all at the same index.
pub trait KeyReader: Send + 'static {
    /// The next scan to run on every shard; `None` at the end.
    fn next_scan(&mut self) -> Option<KeyScan>;

    /// Adds an Arrow IPC stream of the current scan's result. They may come in any order.
    ///
    /// # Errors
    /// Corrupt for an unreadable stream; those of writing key files.
    fn add(&mut self, rows: Bytes) -> Result<()>;

    /// Ends the current scan.
    ///
    /// # Errors
    /// As [`KeyReader::add`].
    fn end_scan(&mut self) -> Result<()> {
        Ok(())
    }
}

/// A scanned row.
pub(super) struct Scanned<'a> {
    pub(super) candidate: Candidate<'a>,
    pub(super) has_person: bool,
    /// Whether a coverage hides it.
    pub(super) is_covered: bool,
    /// Its `_ids`, which only an `attributes` table with deletions sends.
    ids: Option<&'a [u8]>,
}

/// Calls `visit` for each row with a key, and returns the `_seq` of the others, which only a
/// converted table has. `keys` provides the hashes.
pub(super) fn visit_rows(
    keys: &mut KeyMap,
    rows: Bytes,
    covers: Option<&Covers>,
    visit: &mut dyn FnMut(&mut KeyMap, &Scanned<'_>),
) -> Result<Vec<i64>> {
    let corrupt = |error: arrow::error::ArrowError| Error::wrap(ErrorKind::Corrupt, &error);
    let rows = tagma_cells::from_ipc(rows).map_err(corrupt)?;
    let [oneid, seq, .., ids] = HIDDEN_COLUMNS;
    let ids = rows.column_by_name(ids).map(|_| Ids::of(&rows));
    let oneids = numbers(&rows, oneid).map_err(corrupt)?.values();
    let seqs = numbers(&rows, seq).map_err(corrupt)?.values();
    let deletions = rows.column_by_name(IS_DELETION);
    let Some(deletions) = deletions.and_then(|column| column.as_boolean_opt()) else {
        let message = "the scanned keys do not say which rows are deletions";
        return Err(Error::new(ErrorKind::Corrupt, message));
    };
    let mut row_keys = keys.keys_of(&rows)?;
    let arrivals = NumberColumn::arrivals(&rows, keys.table())?;
    let time = keys.table().time.as_ref();
    let places = keys.places.map(|_| StoredPlaces::new(&rows, time));
    let places = places.transpose()?;
    let arrived = || {
        Vec::from_iter(
            seqs.iter()
                .enumerate()
                .map(|(row, seq)| arrivals.get(row).unwrap_or(*seq)),
        )
    };
    let covered = covers
        .filter(|covers| !covers.is_empty())
        .map(|covers| covers.hides(&rows, &arrived()));
    let covered = covered.transpose()?.unwrap_or_default();
    let mut keyless = Vec::new();
    for row in 0..rows.num_rows() {
        let Some(key) = row_keys.hash(row) else {
            keyless.push(seqs[row]);
            continue;
        };
        let candidate = Candidate {
            key,
            version: row_keys.version(row),
            seq: seqs[row],
            arrival: arrivals.get(row),
            place: places.as_ref().map(|places| places.get(row)),
            is_deletion: deletions.value(row),
        };
        let has_person = oneids[row] != 0;
        let scanned = Scanned {
            candidate,
            has_person,
            is_covered: covered.get(row) == Some(&true) && !candidate.is_deletion,
            ids: ids.as_ref().map(|ids| ids.row(row).unwrap_or_default()),
        };
        visit(keys, &scanned);
    }
    Ok(keyless)
}

pub(super) fn scan(map: &KeyMap, rows: ScannedRows) -> KeyScan {
    KeyScan {
        places: map.places.is_some(),
        ..KeyScan::new(map.table().clone(), map.first_seq(), rows)
    }
}

/// Counts the keys, or the people of an `attributes` table, that a replacement would delete.
#[derive(Debug)]
pub struct ReplacedKeys {
    old: KeyMap,
    new: KeyMap,
    /// The replaced rows with a null in the key. Each counts as a missing key.
    keyless: Vec<i64>,
    accounts: RemainingAccounts,
    before: i64,
    space: KeySpace,
    scans: usize,
}

impl ReplacedKeys {
    /// The rows from the `_seq` `from` on are in the table, and those from `before` on would stay.
    pub fn new(table: &TableSchema, from: i64, before: i64, space: &KeySpace) -> Self {
        let [old, new] = KeyMap::scoped_pair(table, from);
        Self {
            old,
            new,
            keyless: Vec::new(),
            accounts: RemainingAccounts::default(),
            before,
            space: space.clone(),
            scans: 0,
        }
    }

    /// Adds the keys that were read.
    pub fn add_to(&self, comparison: &mut DumpComparison) {
        comparison.add(&self.old, &self.new, &self.keyless);
        comparison.add_remaining(&self.accounts.deleted_in(&self.old), &self.new);
    }
}

impl KeyReader for ReplacedKeys {
    fn next_scan(&mut self) -> Option<KeyScan> {
        self.scans += 1;
        let rows = [ScannedRows::Deletions, ScannedRows::Unexpired];
        Some(scan(&self.old, rows.get(self.scans - 1)?.clone()))
    }

    fn add(&mut self, rows: Bytes) -> Result<()> {
        let (new, before, resets_only) = (&mut self.new, self.before, self.scans == 1);
        let accounts = &mut self.accounts;
        let keyless = visit_rows(&mut self.old, rows, None, &mut |old, scanned| {
            let row = &scanned.candidate;
            match scanned.ids.filter(|_| row.seq < before) {
                Some(ids) if resets_only => accounts.add_deletion(row, ids),
                Some(ids) if !row.is_deletion => accounts.add_row(row, ids),
                _ => {}
            }
            if old.is_reset(row) == resets_only {
                if row.arrived() < before {
                    old.offer(row);
                } else {
                    new.offer(row);
                }
            }
        })?;
        self.keyless
            .extend(keyless.into_iter().filter(|seq| *seq < before));
        self.old.spill(&self.space, true)?;
        self.new.spill(&self.space, true)
    }
}

/// Finds the rows that are erased together with a person's table-wide keys: the other versions and
/// the deletion markers of each key that an erased person had, unless it has a row in effect.
#[derive(Debug)]
pub struct ErasedKeys {
    /// Only its hashes are used.
    keys: KeyMap,
    /// Rows with a lower `_seq` are replaced.
    replaced_before: i64,
    gone: ByKey<()>,
    /// The erased people's own rows.
    own: std::collections::HashSet<i64>,
    others: Vec<i64>,
    scans: usize,
}

impl ErasedKeys {
    /// For a table with table-wide keys, whose rows below `replaced_before` are replaced.
    pub fn new(table: &TableSchema, replaced_before: i64) -> Self {
        Self {
            keys: KeyMap::new(table, 0),
            replaced_before,
            gone: ByKey::default(),
            own: Default::default(),
            others: Vec::new(),
            scans: 0,
        }
    }

    /// The `_seq` of the rows.
    pub fn finish(self) -> Vec<i64> {
        self.others
    }
}

impl KeyReader for ErasedKeys {
    fn next_scan(&mut self) -> Option<KeyScan> {
        self.scans += 1;
        let (rows, from) = match self.scans {
            1 => (ScannedRows::Erased, 0),
            _ if self.gone.is_empty() => return None,
            2 => (ScannedRows::NotOutranked, self.replaced_before),
            3 => (ScannedRows::All, 0),
            _ => return None,
        };
        Some(KeyScan::new(self.keys.table().clone(), from, rows))
    }

    fn add(&mut self, rows: Bytes) -> Result<()> {
        let (number, gone) = (self.scans, &mut self.gone);
        let (own, others) = (&mut self.own, &mut self.others);
        visit_rows(&mut self.keys, rows, None, &mut |_, scanned| {
            let row = &scanned.candidate;
            if number == 1 {
                gone.insert(row.key, ());
                own.insert(row.seq);
            } else if number == 2 && !row.is_deletion && !own.contains(&row.seq) {
                gone.remove(&row.key);
            } else if number == 3 && gone.contains_key(&row.key) && !own.contains(&row.seq) {
                others.push(row.seq);
            }
        })?;
        Ok(())
    }
}
