//! Keeps a detected key from hiding rows.
//!
//! A first file shows only that its key has not repeated yet. An order can get a second line, and
//! another store or another day can count from 1 again. So in a table with `next_file: changes`
//! and no version, a file is held if it uses a key for what looks like another row. A key with a
//! product or a store is also checked within each file, however the table was made.

use arrow::{
    array::{Array, ArrayRef, RecordBatch},
    compute::{concat_batches, sort_to_indices, take_record_batch},
};
use tagma_client::{Failure, thousands};
use tagma_core::{
    ErrorKind, Message, message,
    schema::{Name, NextFile, TableKind, TableSchema},
};
use tagma_proto::pb::ingest::v1::CheckRowsRequest;

use super::{
    load_files::{Run, Scanned},
    next_file::TableHistory,
    row_check::wanted_checks,
    row_sample::{
        CHECKED_ROWS_MAX, COMPARED_KEYS_MAX, SAMPLE_BYTES_MAX, encode, select, without_deletions,
    },
};
use crate::{
    LoadMode, RecordColumns, RecordDifference, Replacements,
    table::{
        next_file::names_a_store,
        plan::FilePlan,
        row_key::{has_shared_column, hash_rows},
    },
};

/// Longer files are read several times, so that their keys take about 256 MiB.
const ROWS_PER_PASS: u64 = 10_000_000;
/// Of a longer file, this many evenly spaced rows are compared with the table, because every 2,000
/// new keys cost the server one scan.
const COMPARED_ROWS_MAX: u64 = 200_000;

/// The hashes of one row. Those of its [`RecordColumns`] and its customer are 0 without a value.
struct SeenRow {
    key: u64,
    file: u32,
    row: u32,
    customer: u16,
    time: u16,
    store: u16,
    amount: u16,
}

impl SeenRow {
    fn difference(&self, other: &Self) -> RecordDifference {
        let differs = |a: u16, b: u16| (a != 0 && b != 0).then_some(a != b);
        RecordDifference {
            customer: differs(self.customer, other.customer),
            time: differs(self.time, other.time) == Some(true),
            store: differs(self.store, other.store) == Some(true),
            amount: differs(self.amount, other.amount) == Some(true),
        }
    }
}

/// How one file uses its keys.
#[derive(Debug, Clone, Default)]
pub(super) struct KeyUse {
    rows: u64,
    /// Rows without a complete key.
    pub(super) keyless: u64,
    /// Rows that have the key of another row of the same file.
    pub(super) repeated: u64,
    /// Those of them that are no mere copy.
    hidden: u64,
    /// The rows that replace one of an earlier file.
    replaced: Replacements,
}

impl KeyUse {
    /// Why the file would hide rows.
    pub(super) fn conflict(&self) -> Option<Message> {
        self.conflict_in_file()
            .or_else(|| self.replaced.conflict(self.rows))
    }

    /// Why it would hide rows of its own.
    fn conflict_in_file(&self) -> Option<Message> {
        (self.hidden > 0).then(|| {
            message!(
                "key_repeats_in_file",
                "at least {rows} of its rows would replace a different row of the same file",
                rows = thousands(self.hidden)
            )
        })
    }
}

/// One pass over the files of a command, for the keys whose hash is `part` modulo `parts`.
struct KeyPass {
    table: TableSchema,
    part: u64,
    parts: u64,
    seen: Vec<SeenRow>,
    /// The position in `uses` of the file that is being read.
    file: u32,
    uses: Vec<KeyUse>,
}

impl KeyPass {
    fn add(&mut self, batch: &RecordBatch) {
        let batch = without_deletions(batch.clone(), &self.table);
        let found = &mut self.uses[self.file as usize];
        let key = columns_named(&batch, &self.table.key);
        if key.len() < self.table.key.len() {
            found.keyless += batch.num_rows() as u64;
            return;
        }
        let compared = RecordColumns::of(&self.table);
        let member = self.table.identifiers.iter().take(1);
        let customers = short_hashes(&batch, member.map(|(_, column)| column));
        let times = short_hashes(&batch, &compared.time);
        let stores = short_hashes(&batch, &compared.stores);
        let amounts = short_hashes(&batch, &compared.amounts);
        let hashes = hash_rows(&key).into_iter().zip(hash_rows(batch.columns()));
        for (row, (key_hash, hash)) in hashes.enumerate() {
            if key_hash % self.parts != self.part {
                continue;
            }
            if key.iter().any(|values| values.is_null(row)) {
                found.keyless += 1;
                continue;
            }
            found.rows += 1;
            self.seen.push(SeenRow {
                key: key_hash,
                file: self.file,
                row: (hash >> 32) as u32,
                customer: customers[row],
                time: times[row],
                store: stores[row],
                amount: amounts[row],
            });
        }
    }

    /// Counts the keys of this part, and starts the next one.
    fn finish_part(&mut self) {
        // An order can have two equal lines of one product.
        let mut others = self.table.key.iter().filter(|name| !names_a_store(name));
        let has_product = others.any(|name| has_shared_column(std::slice::from_ref(name)));
        self.seen
            .sort_unstable_by_key(|one| (one.key, one.file, one.row));
        for (earlier, later) in self.seen.iter().zip(self.seen.iter().skip(1)) {
            if earlier.key != later.key {
                continue;
            }
            let found = &mut self.uses[later.file as usize];
            if earlier.file == later.file {
                found.repeated += 1;
                found.hidden += u64::from(has_product || earlier.row != later.row);
            } else {
                found.replaced.add(earlier.difference(later));
            }
        }
        self.seen.clear();
        self.part += 1;
    }
}

/// Those of the columns `names` that `batch` has.
fn columns_named<'n>(
    batch: &RecordBatch,
    names: impl IntoIterator<Item = &'n Name>,
) -> Vec<ArrayRef> {
    let column = |name: &Name| batch.column_by_name(name.as_str()).cloned();
    names.into_iter().filter_map(column).collect()
}

/// For each row, a hash of the columns `names`, or 0 if none of them has a value.
fn short_hashes<'n>(batch: &RecordBatch, names: impl IntoIterator<Item = &'n Name>) -> Vec<u16> {
    let columns = columns_named(batch, names);
    if columns.is_empty() {
        return vec![0; batch.num_rows()];
    }
    let hashes = hash_rows(&columns).into_iter().enumerate();
    Vec::from_iter(hashes.map(|(row, hash)| {
        let has_value = columns.iter().any(|values| values.is_valid(row));
        ((hash >> 48) as u16).max(1) * u16::from(has_value)
    }))
}

/// The rows of a file that the server compares, with only the columns that it needs.
struct ComparedRows {
    table: TableSchema,
    step: u64,
    seen: u64,
    batches: Vec<RecordBatch>,
}

impl ComparedRows {
    fn add(&mut self, batch: &RecordBatch) {
        let batch = without_deletions(batch.clone(), &self.table);
        let compared = RecordColumns::of(&self.table);
        let identifiers = self.table.identifiers.iter().map(|(_, column)| column);
        let names = compared.all().chain(&self.table.key).chain(identifiers);
        let position = |name: &Name| batch.schema_ref().index_of(name.as_str()).ok();
        let mut positions = Vec::from_iter(names.filter_map(position));
        positions.sort_unstable();
        positions.dedup();
        let rows = batch.project(&positions).expect("its own columns");
        let numbers = self.seen..self.seen + rows.num_rows() as u64;
        self.seen = numbers.end;
        let kept = select(&rows, numbers.map(|row| row.is_multiple_of(self.step)));
        self.batches.push(kept);
    }

    /// The rows of each request. They are in the order of their times, because the server first
    /// searches the period of a request.
    fn into_requests(self) -> Vec<RecordBatch> {
        let Some(first) = self.batches.first() else {
            return Vec::new();
        };
        let mut all = concat_batches(first.schema_ref(), &self.batches).expect("one schema");
        if let Some(times) = columns_named(&all, &self.table.time).pop() {
            let order = sort_to_indices(&times, None, None).expect("times have an order");
            all = take_record_batch(&all, &order).expect("its own rows");
        }
        let rows = all.num_rows();
        // Rows differ in size, so a quarter of a request is left free.
        let fitting = rows * (SAMPLE_BYTES_MAX / 4 * 3) / all.get_array_memory_size().max(1);
        let length = fitting.clamp(CHECKED_ROWS_MAX, COMPARED_KEYS_MAX);
        // The server may judge each request by itself, so none is much shorter.
        let length = rows.div_ceil(rows.div_ceil(length).max(1)).max(1);
        let starts = (0..rows).step_by(length);
        Vec::from_iter(starts.map(|start| all.slice(start, length.min(rows - start))))
    }
}

impl Run<'_> {
    /// How each of the files of a command uses the key of `table`, which must have one.
    ///
    /// # Errors
    /// An unreadable file; [`Failure::Interrupted`].
    pub(super) async fn key_uses(
        &self,
        files: &[(&Scanned, FilePlan)],
        table: &TableSchema,
    ) -> Result<Vec<KeyUse>, Failure> {
        let rows: u64 = files.iter().map(|(file, _)| file.scan.rows).sum();
        let mut pass = KeyPass {
            table: table.clone(),
            part: 0,
            parts: rows.div_ceil(ROWS_PER_PASS),
            seen: Vec::new(),
            file: 0,
            uses: vec![KeyUse::default(); files.len()],
        };
        while pass.part < pass.parts {
            for (position, (file, plan)) in (0..).zip(files) {
                pass.file = position;
                pass = self.read_rows(file, plan, pass, KeyPass::add).await?.0;
            }
            pass.finish_part();
        }
        Ok(pass.uses)
    }

    /// Checks the files before any is sent.
    ///
    /// # Errors
    /// As for every call; Conflict for a file whose keys would hide other rows.
    pub(super) async fn hold_reused_keys(
        &mut self,
        planned: &[(&Scanned, FilePlan)],
        table: &TableSchema,
    ) -> Result<(), Failure> {
        let options = self.options;
        let connection = self.session.connection;
        // No detected key starts with a product or a store.
        let first = table.key.get(..1);
        let is_compared = table.next_file == Some(NextFile::Changes)
            && table.kind == TableKind::Keyed
            && (table.has_table_keys() || table.parent.is_some())
            && table.version.is_none()
            && !table.has_computed_key()
            && first.is_some_and(|first| !has_shared_column(first));
        // Rows with versions are meant to be replaced.
        let has_weak_key = table.has_table_keys()
            && table.version.is_none()
            && table.key.len() > 1
            && has_shared_column(&table.key)
            && options.finds_duplicates
            && options.mode != LoadMode::Delete;
        if !(is_compared || has_weak_key) || self.done.has_detected_key {
            return Ok(());
        }
        let wanted = wanted_checks(connection, &table.name).await?;
        if !wanted.enabled || options.appends || options.mode != LoadMode::Add {
            if has_weak_key {
                self.report_repeated_keys(planned, table).await?;
            }
            return Ok(());
        }
        let history = TableHistory::read(connection, &table.name).await?;
        let mut files = planned.to_vec();
        files.retain(|(file, _)| {
            history.completed(&file.scan).is_none() && !history.is_resumed(&file.scan)
        });
        let uses = self.key_uses(&files, table).await?;
        for ((file, plan), found) in files.iter().zip(uses) {
            let mut conflict = if is_compared {
                found.conflict()
            } else {
                found.conflict_in_file()
            };
            if is_compared && conflict.is_none() && wanted.has_rows && table.parent.is_none() {
                conflict = self.compare_stored(file, plan, table).await?;
            }
            if let Some(reason) = conflict {
                for (file, _) in &files {
                    self.record_refusals(file, table).await?;
                }
                let message = message!(
                    "key_reused",
                    "`{file}` was not loaded: table `{table}` keeps one row for each `{key}`, and \
                     {reason}. If these are separate rows, first extend the key or choose `--kind \
                     events` with `tagma table convert`; if they are newer versions, use `tagma \
                     load --append`",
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

    /// Warns of the rows that replace another row of their file, where the file cannot be held.
    async fn report_repeated_keys(
        &mut self,
        files: &[(&Scanned, FilePlan)],
        table: &TableSchema,
    ) -> Result<(), Failure> {
        let uses = self.key_uses(files, table).await?;
        let key = Vec::from_iter(table.key.iter().map(Name::as_str)).join(", ");
        for ((file, _), found) in files.iter().zip(uses) {
            if found.hidden > 0 {
                self.done.warnings.push(format!(
                    "`{}` keeps one row for each key ({key}), and `{}` repeats a key in at least \
                     {} of its rows: if these are separate rows, extend the key with `tagma table \
                     convert`",
                    table.name,
                    file.scan.file.display(),
                    thousands(found.hidden)
                ));
            }
        }
        Ok(())
    }

    /// Why the file would hide stored rows.
    async fn compare_stored(
        &mut self,
        file: &Scanned,
        plan: &FilePlan,
        table: &TableSchema,
    ) -> Result<Option<Message>, Failure> {
        let rows = ComparedRows {
            table: table.clone(),
            step: file.scan.rows.div_ceil(COMPARED_ROWS_MAX).max(1),
            seen: 0,
            batches: Vec::new(),
        };
        let (rows, _) = self.read_rows(file, plan, rows, ComparedRows::add).await?;
        let mut found = Replacements::default();
        let mut compared = 0;
        for batch in rows.into_requests() {
            let (rows_ipc, count) = encode(&[batch], COMPARED_KEYS_MAX);
            let request = CheckRowsRequest {
                table: table.name.to_string(),
                rows_ipc: rows_ipc.into(),
                key: table.key.iter().map(Name::to_string).collect(),
                ..CheckRowsRequest::default()
            };
            let response = self.session.connection.check_rows(request).await?;
            if !response.uncompared.is_empty() {
                self.done.warnings.push(format!(
                    "the keys of `{}` were not compared with the stored rows: {}",
                    file.scan.file.display(),
                    response.uncompared
                ));
                break;
            }
            compared += count;
            found.replacing += response.replacing_rows;
            found.retimed += response.retimed_rows;
            found.separate += response.separate_rows;
        }
        Ok(found.conflict(compared))
    }
}
