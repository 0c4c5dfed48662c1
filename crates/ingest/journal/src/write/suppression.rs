//! Keeps the rows of erased people out of a batch (ADR 101).
//!
//! | A row names a blocked identifier, and | It is |
//! | --- | --- |
//! | a stronger one of a living person | kept without the blocked identifier |
//! | no such identifier, or the blocked one is in its key | dropped |
//! | is rejected | dropped |
//!
//! A permanently suppressed identifier is blocked in every row. Any other is blocked in rows that
//! are older than its cutoff or were stored at the erasure, in undated rows that are no new
//! sign-up, and in those that arrived before their date until a newer row has brought it back.
//! A row that has only a date of change must be a new sign-up too.
//! A plain value and its digests count as one identifier.

use std::collections::HashMap;

use arrow::array::RecordBatch;
use tagma_cells::{CellRules, ColumnBuilder};
use tagma_core::{
    catalog::Catalog,
    schema::TableSchema,
    time::{MICROS_PER_SECOND, Zone},
};
use tagma_identity::{HashKey, IdentifierHash, IdentityMap, RecordIdentifier, Suppression};

use super::{
    identifier_columns::IdentifierColumns,
    identifier_scanner::{IdentifierScanner, letter_cells},
    parent_suppression::unsuppressed_key,
    planned_rows::{DatedRow, instant},
    prepare::table_zone,
    request::{PreparedWrite, Relations},
    sign_up::{SignUpEvidence, creation_time, is_dated_by_changes, stores_messages},
    stored_columns::with_nulls,
};
use crate::{Error, Result};

/// How far a source's clock may be ahead.
const CLOCK_SKEW_US: i64 = 300 * MICROS_PER_SECOND;

/// Marks the hash of a row that arrived after an erasure, and before its own date. The hash of a
/// row that was stored at the erasure has the erasure's suppression, which is stronger.
pub(super) const ARRIVED_EARLY: Suppression = Suppression::Before(0);

/// Decides which rows an identity map's suppressions keep out.
pub struct SuppressionFilter<'a> {
    map: &'a IdentityMap,
    /// A later time is a plan or a mistake, and does not show that a row is new.
    horizon_us: i64,
    /// For the identifiers of rows that name a suppressed one: whether a kept row has named it.
    named_in_batch: HashMap<[u8; 16], bool>,
    /// The hashes of the rows that have arrived before their date for the first time, and of the
    /// keys of dropped parents.
    early_rows: Vec<IdentifierHash>,
}

/// What a row says about when it was made.
#[derive(Clone, Copy)]
struct RowAge<'r> {
    /// The earliest of its dates.
    time_us: Option<i64>,
    /// Its time of creation, which counts only if it has no date.
    created_us: Option<i64>,
    /// Whether its only date is that of its last change, which an old account can have too.
    has_only_change_date: bool,
    /// How it is remembered, with the key of that hash. `None` for a rejected row.
    dated: Option<(DatedRow<'r>, &'r HashKey)>,
    /// False for a deletion or a rejected row, which never brings a person back.
    can_return: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Verdict {
    Keep,
    /// It is kept without its identifiers of these types.
    Strip(Vec<u16>),
    Drop,
}

impl<'a> SuppressionFilter<'a> {
    /// `now_us` is in UTC microseconds.
    pub fn new(map: &'a IdentityMap, now_us: i64) -> Self {
        Self {
            map,
            horizon_us: now_us.saturating_add(CLOCK_SKEW_US),
            named_in_batch: HashMap::new(),
            early_rows: Vec::new(),
        }
    }

    /// Filters the writes of a batch. Returns the hashes to mark with [`ARRIVED_EARLY`], ascending.
    ///
    /// # Errors
    /// Corrupt if the identity map is.
    pub(super) fn apply(mut self, writes: &mut [PreparedWrite]) -> Result<Vec<IdentifierHash>> {
        if !self.map.has_erased() && !self.map.has_suppressions() {
            return Ok(Vec::new());
        }
        for write in writes.iter() {
            self.watch(write);
        }
        for write in writes {
            if write.people().is_some() {
                self.filter_addressed(write)?;
            } else if self.map.has_suppressions() {
                self.filter_rows(write)?;
                self.filter_rejected(write)?;
            }
        }
        self.early_rows.sort_unstable();
        self.early_rows.dedup();
        Ok(self.early_rows)
    }

    /// Rows of a source as a write would store them, and whether each need not be sent. A dropped
    /// parent, or row with a date in the future, must be sent once, so that it is remembered.
    ///
    /// # Errors
    /// Corrupt if the identity map is.
    pub fn preview(
        &self,
        catalog: &Catalog,
        key: &HashKey,
        table: &TableSchema,
        rows: &RecordBatch,
    ) -> Result<(RecordBatch, Vec<bool>)> {
        if !self.map.has_suppressions() {
            return Ok((rows.clone(), vec![false; rows.num_rows()]));
        }
        let scanner = IdentifierScanner::new(&catalog.identifiers, key);
        let columns = IdentifierColumns::of(table, &catalog.identifiers);
        let zone = table_zone(catalog, table)?;
        let has_children = Relations::of(catalog, table).has_children;
        let (mut verdicts, mut dropped) = (Vec::with_capacity(rows.num_rows()), Vec::new());
        for row in 0..rows.num_rows() {
            let named = scanner.in_row(table, rows, row);
            let age = RowAge::of_row(table, zone, key, rows, row);
            let verdict = self.verdict(&named, age, &columns)?;
            let is_known = verdict == Verdict::Drop
                && self.new_early_rows(&named, age)?.is_empty()
                && (!has_children || unsuppressed_key(table, key, rows, row, self.map)?.is_none());
            dropped.push(is_known);
            verdicts.push(verdict);
        }
        Ok((columns.strip(rows, &verdicts)?, dropped))
    }

    /// Whether a stored dead letter of `table` would be dropped if it arrived now.
    ///
    /// # Errors
    /// Corrupt if the identity map is.
    pub fn blocks_dead_letter(
        &self,
        catalog: &Catalog,
        scanner: &IdentifierScanner,
        table: &str,
        original: &str,
    ) -> Result<bool> {
        let table = catalog.table_at(table, catalog.applied);
        let zone = table.map_or(Ok(Zone::UTC), |table| table_zone(catalog, table))?;
        self.blocks_text(scanner, table, zone, original)
    }

    /// Starts to track the identifiers whose owner decides about a row of `write`.
    fn watch(&mut self, write: &PreparedWrite) {
        let map = self.map;
        for row in 0..write.ends.len() {
            let hashes = write.identifiers_of(row).iter();
            let hashes = hashes.map(|one| one.identifier.hash);
            if hashes.clone().any(|hash| map.suppression(hash).is_some()) {
                let unnamed = hashes.map(|hash| (hash.0, false));
                self.named_in_batch.extend(unnamed);
            }
        }
    }

    fn filter_addressed(&self, write: &mut PreparedWrite) -> Result<()> {
        let raw = write.raw.clone();
        let people = raw.people.as_deref().unwrap_or_default();
        let is_erased = |number: u64| {
            let person = people.get(number as usize);
            person.is_some_and(|person| self.map.is_erased(*person))
        };
        let verdicts = write.source_rows.iter().map(|number| {
            if is_erased(*number) {
                Verdict::Drop
            } else {
                Verdict::Keep
            }
        });
        let verdicts = Vec::from_iter(verdicts);
        let rejected = write.dead.len();
        write.dead.retain(|dead| !is_erased(dead.source_row));
        write.suppressed += (rejected - write.dead.len()) as u64;
        carry_out(write, &verdicts)
    }

    fn filter_rows(&mut self, write: &mut PreparedWrite) -> Result<()> {
        let table = write.table.as_ref();
        // These deletions name no person, but their key can be an identifier.
        let has_markers = table.has_table_keys() && write.has_deletions();
        if self.named_in_batch.is_empty() && !has_markers {
            return Ok(());
        }
        // Its first child is often declared after the dump of the parent is loaded.
        let can_be_parent = table.has_table_keys();
        let scanner = has_markers.then(|| IdentifierScanner::new(&write.types, &write.key));
        let columns = IdentifierColumns::of(table, &write.types);
        let (mut verdicts, mut named) = (Vec::with_capacity(write.ends.len()), Vec::new());
        for row in 0..write.ends.len() {
            named.clear();
            named.extend(write.identifiers_of(row).iter().map(|one| one.identifier));
            let is_deletion = write.is_deletion(row);
            if let Some(scanner) = scanner.as_ref().filter(|_| is_deletion) {
                named = scanner.in_row(table, &write.columns, row);
            }
            let is_suppressed = |one: &RecordIdentifier| self.map.suppression(one.hash).is_some();
            let verdict = if named.iter().any(is_suppressed) {
                let mut age = RowAge::of_row(table, write.zone, &write.key, &write.columns, row);
                age.can_return = !is_deletion;
                let early_rows = self.new_early_rows(&named, age)?;
                self.early_rows.extend(early_rows);
                self.verdict(&named, age, &columns)?
            } else {
                Verdict::Keep
            };
            if verdict == Verdict::Drop && can_be_parent && !is_deletion {
                let key = unsuppressed_key(table, &write.key, &write.columns, row, self.map)?;
                self.early_rows.extend(key);
            }
            let kept = named.iter().filter(|one| verdict.keeps(one.type_number));
            for one in kept.filter(|_| !is_deletion) {
                if let Some(is_named) = self.named_in_batch.get_mut(&one.hash.0) {
                    *is_named = true;
                }
            }
            verdicts.push(verdict);
        }
        write.columns = columns.strip(&write.columns, &verdicts)?;
        carry_out(write, &verdicts)
    }

    fn filter_rejected(&self, write: &mut PreparedWrite) -> Result<()> {
        if write.dead.is_empty() {
            return Ok(());
        }
        let scanner = IdentifierScanner::new(&write.types, &write.key);
        for dead in std::mem::take(&mut write.dead) {
            if self.blocks_text(&scanner, Some(&write.table), write.zone, &dead.original)? {
                write.count_dropped(dead.source_row);
            } else {
                write.dead.push(dead);
            }
        }
        Ok(())
    }

    fn blocks_text(
        &self,
        scanner: &IdentifierScanner,
        table: Option<&TableSchema>,
        zone: Zone,
        original: &str,
    ) -> Result<bool> {
        let mut named = scanner.in_text(table, original);
        named.retain(|hash| self.map.suppression(*hash).is_some());
        for hash in named {
            let age = RowAge {
                time_us: table.and_then(|table| letter_time(table, zone, original)),
                created_us: None,
                has_only_change_date: false,
                dated: None,
                can_return: false,
            };
            let is_undated = table.is_some_and(|table| table.dating_column().is_none());
            if is_undated || self.is_blocked(hash, age, &[])? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn verdict(
        &self,
        named: &[RecordIdentifier],
        age: RowAge<'_>,
        columns: &IdentifierColumns<'_>,
    ) -> Result<Verdict> {
        let (mut blocked, mut others) = (Vec::new(), Vec::new());
        let values = columns.values(named);
        let strongest_new = self.strongest_new(&values);
        for forms in values {
            for one in forms {
                let mut is_blocked = self.is_blocked(one.hash, age, forms)?;
                if let Some(Suppression::Before(cutoff)) = self.map.suppression(one.hash)
                    && (age.time_us.is_none() || age.has_only_change_date)
                    && age.can_return
                {
                    let since_erasure = cutoff..=self.horizon_us;
                    let evidence = SignUpEvidence {
                        has_returned: !is_blocked,
                        has_new_identifier: strongest_new
                            .is_some_and(|new| new.priority <= one.priority),
                        is_created_later: age.created_us.map(|time| since_erasure.contains(&time)),
                    };
                    is_blocked = !evidence.is_sufficient();
                }
                if is_blocked {
                    blocked.push(one);
                } else {
                    others.push(one);
                }
            }
        }
        // The order of strength in which the resolver considers identifiers.
        let rank = |one: &RecordIdentifier| (one.priority, columns.plain_type(one.type_number));
        let Some(strongest) = blocked.iter().map(|one| rank(one)).min() else {
            return Ok(Verdict::Keep);
        };
        if blocked.iter().any(|one| columns.is_key(one.type_number)) {
            return Ok(Verdict::Drop);
        }
        for one in others.into_iter().filter(|one| rank(one) < strongest) {
            if !self.map.forest().is_quarantined(one.hash) && self.has_owner(one.hash)? {
                let types = blocked.iter();
                let types = types.flat_map(|one| columns.with_forms(one.type_number));
                return Ok(Verdict::Strip(types.collect()));
            }
        }
        Ok(Verdict::Drop)
    }

    /// The strongest of a row's values that no erased person had. A shared one is never suppressed.
    fn strongest_new(&self, values: &[&[RecordIdentifier]]) -> Option<RecordIdentifier> {
        let forest = self.map.forest();
        let is_new = |one: &RecordIdentifier| {
            self.map.suppression(one.hash).is_none()
                && !forest.is_quarantined(one.hash)
                && !forest.sharing().is_shared(one.hash)
        };
        let new = values.iter().filter(|forms| forms.iter().all(is_new));
        new.filter_map(|forms| forms.first().copied())
            .min_by_key(|one| one.priority)
    }

    /// `forms` are those of the identifier's value. Any of them can have brought the person back.
    fn is_blocked(
        &self,
        hash: IdentifierHash,
        age: RowAge<'_>,
        forms: &[RecordIdentifier],
    ) -> Result<bool> {
        match self.map.suppression(hash) {
            None => return Ok(false),
            Some(Suppression::Permanent) => return Ok(true),
            Some(Suppression::Before(cutoff)) if age.is_before(cutoff) => return Ok(true),
            Some(Suppression::Before(_)) => {}
        }
        let is_new = match age.hash(hash).and_then(|row| self.map.suppression(row)) {
            Some(ARRIVED_EARLY) => false,
            Some(_) => return Ok(true),
            None => age.can_return && age.time_us.is_some() && !self.is_early(age),
        };
        if is_new || self.has_owner(hash)? {
            return Ok(false);
        }
        for form in forms.iter().filter(|form| form.hash != hash) {
            if self.map.suppression(form.hash).is_some() && self.has_owner(form.hash)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn is_early(&self, age: RowAge<'_>) -> bool {
        let time_us = age.dated.map(|(row, _)| row.time_us).or(age.time_us);
        time_us > Some(self.horizon_us)
    }

    /// The hashes that must be remembered, so that a row is still blocked after its date.
    fn new_early_rows(
        &self,
        named: &[RecordIdentifier],
        age: RowAge<'_>,
    ) -> Result<Vec<IdentifierHash>> {
        let mut hashes = Vec::new();
        for one in named.iter().filter(|_| self.is_early(age)) {
            let can_return = matches!(self.map.suppression(one.hash), Some(Suppression::Before(_)));
            if can_return && !self.has_owner(one.hash)? {
                let hash = age.hash(one.hash);
                hashes.extend(hash.filter(|hash| self.map.suppression(*hash).is_none()));
            }
        }
        Ok(hashes)
    }

    /// Whether a living person has the identifier, or gets it from an earlier row of the batch.
    fn has_owner(&self, hash: IdentifierHash) -> Result<bool> {
        if self.named_in_batch.get(&hash.0) == Some(&true) {
            return Ok(true);
        }
        let origin = self.map.lookup(hash);
        Ok(origin.map_err(|e| Error::wrap(e.kind(), &e))?.is_some())
    }
}

impl Verdict {
    fn keeps(&self, type_number: u16) -> bool {
        match self {
            Self::Keep => true,
            Self::Strip(types) => !types.contains(&type_number),
            Self::Drop => false,
        }
    }
}

impl<'r> RowAge<'r> {
    fn of_row(
        table: &'r TableSchema,
        zone: Zone,
        key: &'r HashKey,
        rows: &'r RecordBatch,
        row: usize,
    ) -> Self {
        let columns = table.time.iter().chain(&table.version);
        let columns = columns.filter_map(|name| rows.column_by_name(name.as_str()));
        let time_us = columns.filter_map(|one| instant(one, row, zone)).min();
        let created_us = creation_time(rows, row, zone);
        let began_us = created_us.filter(|_| is_dated_by_changes(table));
        Self {
            time_us: time_us.map(|time| time.min(began_us.unwrap_or(time))),
            created_us,
            has_only_change_date: created_us.is_none()
                && is_dated_by_changes(table)
                && !stores_messages(table),
            dated: DatedRow::of(table, zone, rows, row).map(|dated| (dated, key)),
            can_return: true,
        }
    }

    fn is_before(&self, cutoff_us: i64) -> bool {
        self.time_us.is_some_and(|time| time < cutoff_us)
    }

    fn hash(&self, identifier: IdentifierHash) -> Option<IdentifierHash> {
        self.dated.map(|(row, key)| row.hash(key, identifier))
    }
}

impl IdentifierColumns<'_> {
    /// `rows` with nulls in place of the identifiers that `verdicts` strip.
    fn strip(&self, rows: &RecordBatch, verdicts: &[Verdict]) -> Result<RecordBatch> {
        let mut rows = rows.clone();
        for (number, column) in &self.columns {
            let strips = |one: &Verdict| matches!(one, Verdict::Strip(_)) && !one.keeps(*number);
            if verdicts.iter().any(strips) {
                rows = with_nulls(&rows, column, verdicts.iter().map(strips).collect())?;
            }
        }
        Ok(rows)
    }
}

/// Removes the dropped rows and the stripped identifiers from `write`.
fn carry_out(write: &mut PreparedWrite, verdicts: &[Verdict]) -> Result<()> {
    if verdicts.iter().all(|verdict| *verdict == Verdict::Keep) {
        return Ok(());
    }
    let (mut identifiers, mut ends) = (Vec::with_capacity(write.identifiers.len()), Vec::new());
    for (row, verdict) in verdicts.iter().enumerate() {
        if *verdict == Verdict::Drop {
            let source_row = write.source_rows[row];
            write.count_dropped(source_row);
        } else if !write.ends.is_empty() {
            let named = write.identifiers_of(row).iter().copied();
            identifiers.extend(named.filter(|one| verdict.keeps(one.identifier.type_number)));
            ends.push(identifiers.len());
        }
    }
    (write.identifiers, write.ends) = (identifiers, ends);
    let kept = verdicts.iter().map(|verdict| *verdict != Verdict::Drop);
    write.retain_rows(kept.collect())
}

/// The earliest date of a rejected row that can be read.
fn letter_time(table: &TableSchema, zone: Zone, original: &str) -> Option<i64> {
    let times = letter_cells(original)?.into_iter().filter_map(|cell| {
        let (name, text) = cell;
        let is_time = name == table.time;
        let name = name.filter(|name| is_time || Some(name) == table.version.as_ref())?;
        let mut builder = ColumnBuilder::new(CellRules {
            has_compact_dates: is_time,
            ..CellRules::new(table.column(name.as_str())?.column_type, zone)
        });
        builder.append(&text).ok()?;
        instant(&builder.finish(), 0, zone)
    });
    times.min()
}

#[cfg(test)]
#[path = "suppression_tests.rs"]
mod tests;
