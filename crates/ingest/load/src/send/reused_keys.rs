//! Keeps a detected key from hiding rows.
//!
//! A first file shows only that its key has not repeated yet. An order can get a second line, and
//! another store or another day can count from 1 again. So in a table with `next_file: changes`
//! and no version, a file is held if it uses a key for what looks like another row.

use std::collections::HashMap;

use arrow::{
    array::{Array, ArrayRef, AsArray, RecordBatch},
    compute::cast,
    datatypes::{DataType, Int64Type},
};
use tagma_client::{Failure, thousands};
use tagma_core::{
    ErrorKind, Message,
    catalog::SAFE_DEFAULTS_LEVEL,
    message,
    schema::{DELETED_COLUMN, Name, NextFile, TableSchema},
};
use tagma_proto::pb::ingest::v1::{ListRangeKeysRequest, ParentValues};

use super::{
    load_files::{Run, Scanned},
    next_file::TableHistory,
};
use crate::{
    LoadMode,
    read::computed_key::value_text,
    table::{
        key_scope::supports_level,
        plan::FilePlan,
        row_key::{has_shared_column, hash_rows, names_a_version},
    },
};

/// Of longer files, a sample of about this many keys is checked, which takes 150 MiB.
const CHECKED_KEYS: u64 = 2_000_000;
/// Likewise, for the keys of a file that are compared with the stored rows.
const COMPARED_KEYS: u64 = 10_000;
/// The server's query has a limit on its tokens, of which a value can take twelve.
const VALUES_PER_REQUEST: usize = 800;

/// The last row with a key.
struct SeenRow {
    file: usize,
    hash: u64,
    time: Option<i64>,
}

/// How one file uses its keys.
#[derive(Default)]
pub(super) struct KeyUse {
    /// Rows without a complete key.
    pub(super) keyless: u64,
    /// Rows that replace a different row of the same file.
    repeated: u64,
    /// Rows that are compared with earlier files or with the table.
    compared: u64,
    /// Those of them that replace one of an earlier file or of the table.
    replacing: u64,
    /// Those of them with another time.
    retimed: u64,
    /// A sample of the keys that no earlier file has, as text.
    sampled: Vec<Vec<String>>,
}

impl KeyUse {
    fn replace(&mut self, earlier: Option<i64>, later: Option<i64>) {
        self.replacing += 1;
        self.retimed += u64::from(earlier.zip(later).is_some_and(|(a, b)| a != b));
    }

    /// Why the file would hide rows. A few changed times are corrections or new appointments.
    pub(super) fn conflict(&self) -> Option<Message> {
        if self.repeated > 0 {
            return Some(message!(
                "key_repeats_in_file",
                "at least {rows} of its rows would replace a different row of the same file",
                rows = thousands(self.repeated)
            ));
        }
        (2 * self.retimed > self.replacing && 10 * self.retimed > self.compared).then(|| {
            message!(
                "key_has_other_time",
                "at least {rows} of its rows would replace an earlier row with another time",
                rows = thousands(self.retimed)
            )
        })
    }
}

/// The keys of the files of one command.
pub(super) struct FileKeyUses {
    key: Vec<Name>,
    /// `None` also if it changes with the row, as `updated_at` does.
    time: Option<Name>,
    checked_one_in: u64,
    compared_one_in: u64,
    /// By the hash of the key.
    seen: HashMap<u64, SeenRow>,
    file: usize,
    current: KeyUse,
}

impl FileKeyUses {
    /// `rows` is the length of all files.
    pub(super) fn new(key: &[Name], time: Option<&Name>, rows: u64) -> Self {
        Self {
            key: key.to_vec(),
            time: time.filter(|name| !names_a_version(name)).cloned(),
            checked_one_in: rows.div_ceil(CHECKED_KEYS).max(1),
            compared_one_in: 1,
            seen: HashMap::new(),
            file: 0,
            current: KeyUse::default(),
        }
    }

    fn add(&mut self, batch: &RecordBatch) {
        let column = |name: &Name| batch.column_by_name(name.as_str()).cloned();
        let Some(key) = self
            .key
            .iter()
            .map(column)
            .collect::<Option<Vec<ArrayRef>>>()
        else {
            self.current.keyless += batch.num_rows() as u64;
            return;
        };
        let times = times_of(self.time.as_ref().and_then(column), batch.num_rows());
        let deleted = batch.column_by_name(DELETED_COLUMN);
        let deleted = deleted.and_then(|flags| flags.as_boolean_opt());
        let hashes = hash_rows(&key).into_iter().zip(hash_rows(batch.columns()));
        for (row, (key_hash, hash)) in hashes.enumerate() {
            if key.iter().any(|values| values.is_null(row)) {
                self.current.keyless += 1;
                continue;
            }
            let is_deletion = deleted.is_some_and(|flags| flags.is_valid(row) && flags.value(row));
            if is_deletion || !key_hash.is_multiple_of(self.checked_one_in) {
                continue;
            }
            let seen = SeenRow {
                file: self.file,
                hash,
                time: times[row],
            };
            match self.seen.insert(key_hash, seen) {
                Some(earlier) if earlier.file == self.file => {
                    self.current.repeated += u64::from(earlier.hash != hash);
                }
                Some(earlier) => {
                    self.current.compared += 1;
                    self.current.replace(earlier.time, times[row]);
                }
                None if (key_hash >> 32).is_multiple_of(self.compared_one_in) => {
                    let texts = key.iter().filter_map(|one| value_text(one.as_ref(), row));
                    self.current.sampled.push(texts.collect());
                    self.current.compared += 1;
                }
                None => {}
            }
        }
    }

    /// Adds stored `rows`, which have the key columns and then the time.
    fn compare(&self, rows: &RecordBatch, found: &mut KeyUse) {
        let Some((time, key)) = rows.columns().split_last() else {
            return;
        };
        let times = times_of(Some(time.clone()), rows.num_rows());
        for (key_hash, stored) in hash_rows(key).into_iter().zip(times) {
            // The server also lists other combinations of the values of several columns.
            if let Some(seen) = self
                .seen
                .get(&key_hash)
                .filter(|seen| seen.file == self.file)
            {
                found.replace(stored, seen.time);
            }
        }
    }
}

/// Days or microseconds.
fn times_of(column: Option<ArrayRef>, rows: usize) -> Vec<Option<i64>> {
    match column.and_then(|times| cast(&times, &DataType::Int64).ok()) {
        Some(times) => times.as_primitive::<Int64Type>().iter().collect(),
        None => vec![None; rows],
    }
}

impl Run<'_> {
    /// Reads the next file of a command.
    ///
    /// # Errors
    /// An unreadable file; [`Failure::Interrupted`].
    pub(super) async fn key_use(
        &self,
        file: &Scanned,
        plan: &FilePlan,
        mut uses: FileKeyUses,
    ) -> Result<(FileKeyUses, KeyUse), Failure> {
        uses.file += 1;
        uses.compared_one_in = (file.scan.rows / uses.checked_one_in)
            .div_ceil(COMPARED_KEYS)
            .max(1);
        let (mut uses, _) = self.read_rows(file, plan, uses, FileKeyUses::add).await?;
        let found = std::mem::take(&mut uses.current);
        Ok((uses, found))
    }

    /// Checks the files before any is sent.
    ///
    /// # Errors
    /// As for every call; Conflict for a file whose keys would hide other rows.
    pub(super) async fn hold_reused_keys(
        &self,
        planned: &[(&Scanned, FilePlan)],
        table: &TableSchema,
    ) -> Result<(), Failure> {
        let options = self.options;
        let is_checked = table.next_file == Some(NextFile::Changes)
            && table.has_table_keys()
            && table.version.is_none()
            && table.parent.is_none()
            && !table.has_computed_key()
            && !has_shared_column(&table.key);
        let is_confirmed = options.appends || options.allow_deletions;
        let is_new = self.done.has_detected_key;
        if !is_checked || is_confirmed || is_new || options.mode != LoadMode::Add {
            return Ok(());
        }
        if !supports_level(self.session.connection, SAFE_DEFAULTS_LEVEL).await? {
            return Ok(());
        }
        let history = TableHistory::read(self.session.connection, &table.name).await?;
        let rows = planned.iter().map(|(file, _)| file.scan.rows).sum();
        let mut uses = FileKeyUses::new(&table.key, table.time.as_ref(), rows);
        for (file, plan) in planned {
            if history.completed(&file.scan).is_some() || history.is_resumed(&file.scan) {
                continue;
            }
            let mut found;
            (uses, found) = self.key_use(file, plan, uses).await?;
            if uses.time.is_some() {
                self.compare_stored(table, &uses, &mut found).await?;
            }
            if let Some(reason) = found.conflict() {
                let message = message!(
                    "key_reused",
                    "`{file}` was not loaded: table `{table}` keeps one row for each `{key}`, and \
                     {reason}. If these are separate rows, first extend the key or choose `--kind \
                     events` with `tagma table convert`; if they are newer versions, load the file \
                     with --append",
                    file = file.scan.file.display(),
                    table = &table.name,
                    key = Vec::from_iter(table.key.iter().map(Name::as_str)).join(", "),
                    reason
                );
                return Err(Failure::local(ErrorKind::Conflict, message));
            }
        }
        Ok(())
    }

    async fn compare_stored(
        &self,
        table: &TableSchema,
        uses: &FileKeyUses,
        found: &mut KeyUse,
    ) -> Result<(), Failure> {
        let keys_per_request = VALUES_PER_REQUEST / table.key.len().max(1);
        for keys in std::mem::take(&mut found.sampled).chunks(keys_per_request) {
            let lists = (0..table.key.len()).map(|position| ParentValues {
                values: keys
                    .iter()
                    .filter_map(|key| key.get(position))
                    .cloned()
                    .collect(),
            });
            let request = ListRangeKeysRequest {
                table: table.name.to_string(),
                keys: lists.collect(),
                ..ListRangeKeysRequest::default()
            };
            let page = match self.session.connection.list_range_keys(request).await {
                Ok(page) => page,
                // The caller may not see all rows.
                Err(error)
                    if matches!(
                        error.kind,
                        ErrorKind::PermissionDenied | ErrorKind::NotFound
                    ) =>
                {
                    return Ok(());
                }
                Err(error) => return Err(error.into()),
            };
            if !page.rows_ipc.is_empty() {
                let rows = tagma_cells::from_ipc(page.rows_ipc);
                let rows = rows.map_err(|error| Failure::internal("ListRangeKeys", error))?;
                uses.compare(&rows, found);
            }
        }
        Ok(())
    }
}
