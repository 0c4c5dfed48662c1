//! Computations over the keys that shards scan: a table's key map and outranked rows, the keys that
//! a replacement would delete, and the keys that several people have.

use arrow::array::AsArray;
use bytes::Bytes;
use tagma_cells::columns::{Ids, numbers};
use tagma_core::{
    ErrorKind, LogIndex, RowSeq,
    row_changes::{IS_DELETION, KeyScan, RowSet, RowSetBuilder, ScannedRows},
    schema::{HIDDEN_COLUMNS, TableSchema},
};

use super::{
    accounts::RemainingAccounts,
    checkpoint::KeySpace,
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
}

/// A scanned row.
struct Scanned<'a> {
    candidate: Candidate<'a>,
    has_person: bool,
    /// Its `_ids`, which only an `attributes` table with deletions sends.
    ids: Option<&'a [u8]>,
}

/// Calls `visit` for each row with a key, and returns the `_seq` of the others, which only a
/// converted table has. `keys` provides the hashes.
fn visit_rows(
    keys: &mut KeyMap,
    rows: Bytes,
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
            ids: ids.as_ref().map(|ids| ids.row(row).unwrap_or_default()),
        };
        visit(keys, &scanned);
    }
    Ok(keyless)
}

fn scan(map: &KeyMap, rows: ScannedRows) -> KeyScan {
    KeyScan {
        table: map.table().clone(),
        from: map.first_seq(),
        rows,
        places: map.places.is_some(),
    }
}

/// Rebuilds a table's key map, and computes all of its outranked rows.
#[derive(Debug)]
pub struct KeyRebuild {
    map: KeyMap,
    outranked: RowSetBuilder,
    /// The rows of the last scan.
    rows: ScannedRows,
    /// Half-open ranges of `_seq` to ignore, ascending.
    undone: Vec<(i64, i64)>,
    /// Set if keys are per person now: the first `_seq` after they stopped being table-wide.
    /// Table-wide deletions still outrank the rows before it, and nothing else does.
    table_keys_end: Option<i64>,
    /// Set for a table with expired rows: the keys that have a winner or a deletion now, by their
    /// hashes in `map`.
    ranked: Option<KeyMap>,
    /// Whether the current scan collects those keys.
    is_collecting: bool,
    /// The index of the checkpoint that it continues from.
    resumes: Option<LogIndex>,
    space: KeySpace,
    scans: usize,
}

impl KeyRebuild {
    /// Only completes `map`, which is empty or has just been opened from a checkpoint. The table's
    /// outranked rows stay as they are.
    pub fn of_map(map: KeyMap, space: &KeySpace) -> Self {
        let index = map.header().index;
        Self {
            map,
            outranked: RowSetBuilder::default(),
            rows: ScannedRows::NotOutranked,
            undone: Vec::new(),
            table_keys_end: None,
            ranked: None,
            is_collecting: false,
            resumes: (index > LogIndex::ZERO).then_some(index),
            space: space.clone(),
            scans: 0,
        }
    }

    /// Computes the outranked rows too, as if the rows in the ranges `undone` were gone. If the
    /// table's keys are per person, `table_keys_end` is the first `_seq` since they have been.
    #[must_use]
    pub fn with_outranked(self, undone: Vec<(i64, i64)>, table_keys_end: i64) -> Self {
        Self {
            rows: ScannedRows::All,
            undone,
            table_keys_end: (!self.map.table().has_table_keys()).then_some(table_keys_end),
            ..self
        }
    }

    /// Keeps the rows outranked whose winner has expired and was removed. Rows with a `_seq` below
    /// `from` are replaced before the change.
    #[must_use]
    pub fn after_expiry(self, from: i64) -> Self {
        let ranked = Some(KeyMap::new(self.map.table(), from));
        Self { ranked, ..self }
    }

    /// The map, which is of use only if keys are table-wide, and the outranked rows.
    pub fn finish(self) -> (KeyMap, RowSet) {
        (self.map, self.outranked.finish())
    }
}

impl KeyReader for KeyRebuild {
    /// Resets come first, then the other deletions, then the rows.
    fn next_scan(&mut self) -> Option<KeyScan> {
        self.is_collecting = self.ranked.is_some() && self.scans == 0 && !self.is_collecting;
        if let Some(ranked) = self.ranked.as_ref().filter(|_| self.is_collecting) {
            // `map` reads this scan too.
            return Some(KeyScan {
                from: ranked.first_seq(),
                ..scan(&self.map, ScannedRows::NotOutranked)
            });
        }
        self.scans += 1;
        let rows = match self.scans {
            1 | 2 => ScannedRows::Deletions,
            3 if self.table_keys_end.is_none() || self.map.key_count() > 0 => self.rows.clone(),
            _ => return None,
        };
        let mut scan = scan(&self.map, rows);
        if let Some(index) = self.resumes {
            scan.from = scan.from.max(RowSeq::end_of(index).0);
        }
        Some(scan)
    }

    fn add(&mut self, rows: Bytes) -> Result<()> {
        if let Some(keys) = self.ranked.as_mut().filter(|_| self.is_collecting) {
            visit_rows(&mut self.map, rows, &mut |_, scanned| {
                keys.offer(&scanned.candidate);
            })?;
            return keys.spill(&self.space, true);
        }
        let (undone, outranked) = (&self.undone, &mut self.outranked);
        let (number, end, ranked) = (self.scans, self.table_keys_end, self.ranked.as_ref());
        visit_rows(&mut self.map, rows, &mut |map, scanned| {
            let row = &scanned.candidate;
            let next = undone.partition_point(|(_, end)| *end <= row.seq);
            let is_undone = undone.get(next).is_some_and(|(start, _)| *start <= row.seq);
            let competes = end.is_none() || !scanned.has_person;
            let is_due = match (number, competes && row.is_deletion) {
                (1, true) => map.is_reset(row),
                (2, true) => !map.is_reset(row),
                (number, is_competing_deletion) => number == 3 && !is_competing_deletion,
            };
            if is_undone || !is_due {
                return;
            }
            let is_early = end.is_some_and(|end| row.seq < end);
            let has_lost_winner = ranked.is_some_and(|keys| {
                row.arrived() >= keys.first_seq() && keys.version_of(row.key).is_none()
            });
            let loser = if has_lost_winner {
                Some(row.seq)
            } else if competes {
                map.offer(row)
            } else {
                (is_early && !row.is_deletion && map.outranks(row)).then_some(row.seq)
            };
            let marker = (competes && row.is_deletion).then_some(row.seq);
            for seq in loser.into_iter().chain(marker) {
                outranked.insert(seq);
            }
        })?;
        // A new leader must not wait for a merge.
        self.map.spill(&self.space, self.resumes.is_none())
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
        let keyless = visit_rows(&mut self.old, rows, &mut |old, scanned| {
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
        let table = self.keys.table().clone();
        Some(KeyScan {
            table,
            from,
            rows,
            places: false,
        })
    }

    fn add(&mut self, rows: Bytes) -> Result<()> {
        let (number, gone) = (self.scans, &mut self.gone);
        let (own, others) = (&mut self.own, &mut self.others);
        visit_rows(&mut self.keys, rows, &mut |_, scanned| {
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
