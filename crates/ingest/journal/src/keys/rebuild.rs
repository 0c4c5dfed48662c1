//! `KeyRebuild`: a table's key map and outranked rows, from the keys that shards scan.

use bytes::Bytes;
use tagma_core::{
    LogIndex, RowSeq,
    row_changes::{KeyScan, RowSet, RowSetBuilder, ScannedRows},
};

use super::{
    checkpoint::KeySpace,
    coverage::{covers::Covers, scanned::range_with},
    key_map::KeyMap,
    places::PlacementHints,
    scans::{KeyReader, scan, visit_rows},
};
use crate::Result;

/// Rebuilds a table's key map, and computes all of its outranked rows.
#[derive(Debug)]
pub struct KeyRebuild {
    map: KeyMap,
    outranked: RowSetBuilder,
    /// The rows of [`Step::Rows`].
    rows: ScannedRows,
    /// Half-open ranges of `_seq` to ignore, ascending.
    undone: Vec<(i64, i64)>,
    /// Set if keys are per person now: the first `_seq` after they stopped being table-wide.
    /// Table-wide deletions still outrank the rows before it, and nothing else does.
    table_keys_end: Option<i64>,
    covers: Option<Covers>,
    /// Set for a table with expired rows.
    ranked: Option<RankedKeys>,
    /// The index of the checkpoint that it continues from.
    resumes: Option<LogIndex>,
    space: KeySpace,
    step: Option<Step>,
}

/// The keys that have a winner, a deletion or a covered row before the change.
#[derive(Debug)]
struct RankedKeys {
    /// By their hashes in the rebuilt map.
    keys: KeyMap,
    covers: Covers,
}

/// The scans, in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    /// Collects the ranked keys that have a winner or a deletion.
    Winners,
    /// Collects the ranked keys that have a covered row.
    CoveredWinners,
    /// Restarts the keys that an undo can change, in a map that has all rows.
    Restarts,
    /// The deletions without a version.
    Resets,
    /// The other deletions.
    Deletions,
    Rows,
    /// Adds the keys whose winner is covered, so that their children count as those of a deleted
    /// parent and not of an unknown one.
    CoveredParents,
}

impl Step {
    const ALL: [Self; 7] = [
        Self::Winners,
        Self::CoveredWinners,
        Self::Restarts,
        Self::Resets,
        Self::Deletions,
        Self::Rows,
        Self::CoveredParents,
    ];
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
            covers: None,
            ranked: None,
            resumes: (index > LogIndex::ZERO).then_some(index),
            space: space.clone(),
            step: None,
        }
    }

    /// Updates `map`, which has all rows, for the undo of the ranges `undone`, and computes
    /// the outranked rows. It reads no other row that is in effect.
    pub fn of_undo(mut map: KeyMap, undone: Vec<(i64, i64)>, space: &KeySpace) -> Self {
        map.hints = PlacementHints::overflowed();
        Self {
            rows: ScannedRows::Reranked(undone.clone()),
            undone,
            resumes: None,
            ..Self::of_map(map, space)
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

    /// Whether the result depends on the table's coverages.
    pub fn needs_covers(&self) -> bool {
        self.rows != ScannedRows::NotOutranked
            || (self.map.places.is_some() && self.resumes.is_none())
    }

    /// Hides the rows that `covers` hide. They must have read their orders.
    #[must_use]
    pub fn with_covers(self, covers: Covers) -> Self {
        let covers = (!covers.is_empty()).then_some(covers);
        Self { covers, ..self }
    }

    /// Keeps the rows outranked whose winner has expired and was removed. Before the change, rows
    /// with a `_seq` below `from` are replaced, and `covers` are the table's.
    #[must_use]
    pub fn after_expiry(self, from: i64, covers: Covers) -> Self {
        let keys = KeyMap::new(self.map.table(), from);
        let ranked = Some(RankedKeys { keys, covers });
        Self { ranked, ..self }
    }

    /// The map, which is of use only if keys are table-wide, and the outranked rows.
    pub fn finish(self) -> (KeyMap, RowSet) {
        (self.map, self.outranked.finish())
    }

    /// The scan of a step; `None` if the step is not needed.
    fn scan_of(&self, step: Step) -> Option<KeyScan> {
        let mut covers = self.covers.as_ref();
        let mut from = self.map.first_seq();
        let rows = match step {
            Step::Winners | Step::CoveredWinners => {
                let ranked = self.ranked.as_ref()?;
                from = ranked.keys.first_seq();
                covers = Some(&ranked.covers).filter(|own| !own.is_empty());
                if step == Step::Winners {
                    ScannedRows::NotOutranked
                } else {
                    covers.map(|_| ScannedRows::All)?
                }
            }
            Step::Restarts if matches!(self.rows, ScannedRows::Reranked(_)) => self.rows.clone(),
            Step::Resets | Step::Deletions => ScannedRows::Deletions,
            Step::Rows
                if self.table_keys_end.is_none()
                    || self.map.key_count() > 0
                    || covers.is_some() =>
            {
                self.rows.clone()
            }
            Step::CoveredParents if covers.is_some() && self.rows == ScannedRows::NotOutranked => {
                ScannedRows::All
            }
            Step::Restarts | Step::Rows | Step::CoveredParents => return None,
        };
        let resumed = self.resumes.map_or(0, |index| RowSeq::end_of(index).0);
        Some(KeyScan {
            from: from.max(resumed),
            columns: covers.map(Covers::columns).unwrap_or_default(),
            ..scan(&self.map, rows)
        })
    }

    /// Ranks the rows of one of the steps from `Resets` to `Rows`.
    fn rank(&mut self, step: Step, rows: Bytes) -> Result<()> {
        let undone = &self.undone;
        let outranked = &mut self.outranked;
        let end = self.table_keys_end;
        let ranked = self.ranked.as_ref().map(|ranked| &ranked.keys);
        visit_rows(
            &mut self.map,
            rows,
            self.covers.as_ref(),
            &mut |map, scanned| {
                let row = &scanned.candidate;
                let is_undone = range_with(undone, row.seq).is_some();
                let competes = end.is_none() || !scanned.has_person;
                let is_marker = competes && row.is_deletion;
                let is_due = match step {
                    Step::Resets => is_marker && map.is_reset(row),
                    Step::Deletions => is_marker && !map.is_reset(row),
                    _ => !is_marker,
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
                } else if competes && scanned.is_covered {
                    map.offer_covered(row)
                } else if competes {
                    map.offer(row)
                } else {
                    (is_early && !row.is_deletion && map.outranks(row)).then_some(row.seq)
                };
                let own = (is_marker || scanned.is_covered).then_some(row.seq);
                for seq in loser.into_iter().chain(own) {
                    outranked.insert(seq);
                }
            },
        )?;
        Ok(())
    }
}

impl KeyReader for KeyRebuild {
    fn next_scan(&mut self) -> Option<KeyScan> {
        let mut later = Step::ALL.into_iter().filter(|step| Some(*step) > self.step);
        let (step, scan) = later.find_map(|step| Some((step, self.scan_of(step)?)))?;
        self.step = Some(step);
        Some(scan)
    }

    fn add(&mut self, rows: Bytes) -> Result<()> {
        match (self.step, &mut self.ranked) {
            (
                Some(step @ (Step::Winners | Step::CoveredWinners)),
                Some(RankedKeys { keys, covers }),
            ) => {
                visit_rows(&mut self.map, rows, Some(covers), &mut |_, scanned| {
                    if step == Step::Winners || scanned.is_covered {
                        keys.offer(&scanned.candidate);
                    }
                })?;
                return keys.spill(&self.space, true);
            }
            (Some(Step::Restarts), _) => {
                let is_undone = |seq| range_with(&self.undone, seq).is_some();
                visit_rows(&mut self.map, rows, None, &mut |map, scanned| {
                    map.restart(scanned.candidate.key, &is_undone);
                })?;
            }
            (Some(Step::CoveredParents), _) => {
                visit_rows(
                    &mut self.map,
                    rows,
                    self.covers.as_ref(),
                    &mut |map, scanned| {
                        if scanned.is_covered && map.version_of(scanned.candidate.key).is_none() {
                            map.offer_covered(&scanned.candidate);
                        }
                    },
                )?;
            }
            (step, _) => self.rank(step.unwrap_or(Step::Rows), rows)?,
        }
        // A new leader must not wait for a merge.
        self.map.spill(&self.space, self.resumes.is_none())
    }
}
