//! Finds the column, or the pair of columns, that identifies the rows of a file.
//!
//! A key must be unique and complete, and plausible by its name and type: amounts and timestamps
//! are often unique by chance, and so is any column of a short file.

use std::collections::{HashMap, HashSet};

use arrow::{
    array::{Array, ArrayRef, AsArray, RecordBatch},
    row::{RowConverter, SortField},
};
use tagma_core::schema::{ColumnType, Name, TableSchema, proposal::KeyRole as Role};
use xxhash_rust::xxh3::xxh3_64;

use super::{key_scope::SCOPE_ROWS_MAX, plan::FilePlan};

/// Rows at the start of a file in which a key must be unique.
pub(crate) const KEY_ROWS_MAX: usize = 250_000;
/// Columns of each role that are considered.
const CANDIDATES_MAX: usize = 4;

const VERSIONS: &str = "updatedat modifiedat updatetime lastmodified 更新时间 修改时间";

/// Whether `key` can identify a record, unlike a product, a month or a customer.
pub(crate) fn names_a_record(table: &TableSchema, key: &[Name]) -> bool {
    use ColumnType::{Bool, Date, Timestamp};
    let columns = key.iter().filter_map(|name| table.column(name.as_str()));
    let mut columns = columns.filter(|c| !matches!(c.column_type, Bool | Date | Timestamp));
    columns.any(|column| Role::of(&column.name).rows_min().is_some())
}

/// Whether `key` includes a product or a store, which one record can name twice.
pub(crate) fn has_shared_column(key: &[Name]) -> bool {
    key.iter().any(|name| Role::of(name) == Role::Shared)
}

/// Whether a name is that of the time at which a row was last changed.
pub fn names_a_version(name: &Name) -> bool {
    let flat = name.as_str().replace('_', "");
    VERSIONS.split(' ').any(|word| word == flat)
}

/// The command that makes `key` the key of an `events` table.
pub(crate) fn convert_command(table: &TableSchema, key: &[Name]) -> String {
    let mut command = format!("tagma table convert {} --kind keyed", table.name);
    command.extend(key.iter().map(|column| format!(" --key {column}")));
    let mut columns = table.columns.iter();
    let version =
        columns.find(|c| c.column_type == ColumnType::Timestamp && names_a_version(&c.name));
    command.extend(version.map(|column| format!(" --version {}", column.name)));
    command
}

/// One hash per row of `columns`, of which there is at least one.
pub(crate) fn hash_rows(columns: &[ArrayRef]) -> Vec<u64> {
    let why = "the columns of a table have flat types";
    let fields = columns
        .iter()
        .map(|c| SortField::new(c.data_type().clone()));
    let converter = RowConverter::new(fields.collect()).expect(why);
    let rows = converter.convert_columns(columns).expect(why);
    rows.iter().map(|row| xxh3_64(row.as_ref())).collect()
}

/// A column that has had a value in every row so far.
struct Candidate {
    position: usize,
    name: Name,
    role: Role,
    hashes: Vec<u64>,
}

/// Looks for a key in the first [`KEY_ROWS_MAX`] rows of a file.
pub(crate) struct KeyFinder {
    candidates: Vec<Candidate>,
    rows: usize,
}

impl KeyFinder {
    /// `columns` has the name and type of each column of the batches, or `None` to ignore one.
    pub(crate) fn new(columns: Vec<Option<(Name, ColumnType)>>) -> Self {
        let mut candidates: Vec<Candidate> = Vec::new();
        for (position, column) in columns.into_iter().enumerate() {
            let Some((name, column_type)) = column else {
                continue;
            };
            let role = Role::of(&name);
            let fits = match column_type {
                ColumnType::Text => role != Role::Unfit,
                ColumnType::Int | ColumnType::Decimal { scale: 0, .. } => {
                    !matches!(role, Role::Unfit | Role::Unknown)
                }
                _ => false,
            };
            if fits && candidates.iter().filter(|c| c.role == role).count() < CANDIDATES_MAX {
                candidates.push(Candidate {
                    position,
                    name,
                    role,
                    hashes: Vec::new(),
                });
            }
        }
        Self {
            candidates,
            rows: 0,
        }
    }

    /// For the columns of a file that `table` stores, except identifiers and event names.
    pub(crate) fn for_table(plan: &FilePlan, table: &TableSchema) -> Self {
        let columns = plan.columns.iter().map(|column| {
            let stored = table.column(column.name.as_str())?;
            let is_event = table.event.as_ref() == Some(&column.name);
            (!column.rules.is_identifier && !is_event)
                .then(|| (column.name.clone(), stored.column_type))
        });
        Self::new(columns.collect())
    }

    /// Whether further rows can change the result.
    pub(crate) fn wants_rows(&self) -> bool {
        self.rows < KEY_ROWS_MAX && !self.candidates.is_empty()
    }

    pub(crate) fn add(&mut self, batch: &RecordBatch) {
        let rows = batch.num_rows().min(KEY_ROWS_MAX - self.rows);
        self.rows += rows;
        self.candidates.retain_mut(|candidate| {
            let values = batch.column(candidate.position).slice(0, rows);
            let fits =
                values.null_count() == 0 && (candidate.role != Role::Unknown || are_codes(&values));
            if fits && rows > 0 {
                candidate.hashes.extend(hash_rows(&[values]));
            }
            fits
        });
    }

    /// The most plausible key; empty if there is none.
    pub(crate) fn finish(&self) -> Vec<Name> {
        // An order whose lines are numbered can have several, even if none in this file has.
        let line = |record: &Candidate| {
            let is_row_number = |line: &&Candidate| is_unique(&[line]) && is_unique(&[record]);
            let mut lines = self
                .with_role(Role::Line)
                .filter(|line| !is_row_number(line));
            let line = lines.find(|line| is_unique(&[record, line]))?;
            Some(vec![record.name.clone(), line.name.clone()])
        };
        let found = self.leading(Role::Record).find_map(line);
        found
            .or_else(|| self.single(Role::Record))
            .or_else(|| self.single(Role::Id))
            .or_else(|| self.pair(Role::Record, Role::Shared))
            .or_else(|| self.pair(Role::Id, Role::Line))
            .or_else(|| self.single(Role::Unknown))
            .unwrap_or_default()
    }

    /// The most plausible key of a child table; empty if there is none. `parents` has a hash of
    /// each row's values in `link`. The link is no key, alone or with a product: a later parent can
    /// have several rows, and the same product twice.
    pub(crate) fn finish_child(&self, link: &[Name], mut parents: Vec<u64>) -> Vec<Name> {
        let Some(name) = link.first() else {
            return Vec::new();
        };
        parents.truncate(self.rows);
        let parent = Candidate {
            position: 0,
            name: name.clone(),
            role: Role::Record,
            hashes: parents,
        };
        let own = Vec::from_iter(self.candidates.iter().filter(|c| !link.contains(&c.name)));
        let alone = |fits: &dyn Fn(&Candidate) -> bool| {
            let found = own.iter().find(|one| fits(one) && is_unique(&[**one]))?;
            Some(vec![found.name.clone()])
        };
        let with_link = |role: Role| {
            let mut columns = own.iter().filter(|one| one.role == role);
            let found = columns.find(|one| is_unique(&[&parent, **one]))?;
            Some(Vec::from_iter(link.iter().chain([&found.name]).cloned()))
        };
        // With one row for each parent, another ID may be the parent's, such as its invoice.
        let has_siblings = !is_unique(&[&parent]);
        let is_row_id = |one: &Candidate| {
            let is_long = one.role.rows_min().is_some_and(|min| self.rows >= min);
            has_siblings && is_long && matches!(one.role, Role::Record | Role::Id)
        };
        alone(&|one| one.name.as_str() == "id")
            .or_else(|| with_link(Role::Line))
            .or_else(|| alone(&is_row_id))
            .unwrap_or_default()
    }

    fn with_role(&self, role: Role) -> impl Iterator<Item = &Candidate> {
        self.candidates.iter().filter(move |c| c.role == role)
    }

    /// The columns of a role, if the file is long enough for them to start a key.
    fn leading(&self, role: Role) -> impl Iterator<Item = &Candidate> {
        let is_long = role.rows_min().is_some_and(|min| self.rows >= min);
        self.with_role(role).filter(move |_| is_long)
    }

    fn single(&self, role: Role) -> Option<Vec<Name>> {
        let found = self.leading(role).find(|column| is_unique(&[column]))?;
        Some(vec![found.name.clone()])
    }

    fn pair(&self, first: Role, second: Role) -> Option<Vec<Name>> {
        self.leading(first).find_map(|first| {
            let mut seconds = self.with_role(second);
            let second = seconds.find(|second| is_unique(&[first, second]))?;
            Some(vec![first.name.clone(), second.name.clone()])
        })
    }
}

/// Counts the rows of a file that a later, different row with the same key replaces.
#[derive(Default)]
pub(crate) struct ReplacedRows {
    /// The hash of the last row of each key.
    rows: HashMap<u64, u64>,
    pub(crate) count: u64,
}

impl ReplacedRows {
    /// Whether further rows can change the result. Rows with versions are meant to be replaced.
    pub(crate) fn wants_rows(&self, table: &TableSchema) -> bool {
        let compared = self.rows.len() as u64;
        !table.key.is_empty() && table.version.is_none() && compared < SCOPE_ROWS_MAX
    }

    pub(crate) fn add(&mut self, table: &TableSchema, batch: &RecordBatch) {
        let column = |name: &Name| batch.column_by_name(name.as_str()).cloned();
        let key: Option<Vec<ArrayRef>> = table.key.iter().map(column).collect();
        let Some(key) = key else {
            return;
        };
        let owners = table.identifiers.iter().filter(|_| !table.has_table_keys());
        let mut scoped = key.clone();
        scoped.extend(owners.filter_map(|(_, name)| column(name)));
        let rows = hash_rows(&scoped)
            .into_iter()
            .zip(hash_rows(batch.columns()));
        for (position, (hash, row)) in rows.enumerate() {
            if key.iter().all(|values| values.is_valid(position)) {
                let earlier = self.rows.insert(hash, row);
                self.count += u64::from(earlier.is_some_and(|earlier| earlier != row));
            }
        }
    }
}

fn is_unique(columns: &[&Candidate]) -> bool {
    let rows = columns.first().map_or(0, |column| column.hashes.len());
    let mut seen = HashSet::new();
    (0..rows).all(|row| {
        let hashes = columns.iter().map(|column| column.hashes[row]);
        seen.insert(hashes.fold(0_u64, |all, hash| all.rotate_left(21) ^ hash))
    })
}

/// Whether all values look like `SO-10023` or a UUID, and not like prose, an amount or a time.
fn are_codes(values: &ArrayRef) -> bool {
    let is_code = |text: &str| {
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_#".contains(&byte);
        (4..=64).contains(&text.len())
            && text.bytes().all(is_allowed)
            && text.bytes().any(|byte| byte.is_ascii_digit())
    };
    let texts = values.as_string_opt::<i32>();
    texts.is_some_and(|texts| texts.iter().flatten().all(is_code))
}

#[cfg(test)]
#[path = "row_key_tests.rs"]
mod tests;
