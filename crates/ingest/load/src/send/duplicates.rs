//! Finds the rows of a load that its `events` table already had, as overlapping exports cause.
//!
//! The table's rows in the file's time range are read before and after the load, with the caller's
//! permissions, and compared here. Only the server knows which person a row belongs to, and reading
//! both sides from it makes their values comparable. A large range is sampled.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use arrow::{
    array::{Array, AsArray, RecordBatch},
    compute::{cast, max, min},
    datatypes::{DataType, Int64Type},
};
use tagma_client::{Connection, Failure};
use tagma_core::schema::{ColumnType, KeyScope, Name, TableSchema};
use tagma_proto::pb::{access::v1::WhoAmIRequest, catalog::v1::ListTablesRequest};
use tokio::time::{Instant, timeout_at};

use crate::{
    DuplicateRows, LoadReport,
    query::{QueryOptions, numbers, query, quoted},
    read::scan::Scan,
    table::{
        plan::FilePlan,
        row_key::{KeyFinder, hash_rows, names_a_version},
    },
};

/// Files of one command that are compared with the table.
const FILES_MAX: usize = 20;
/// Rows and values that are read on each side of the comparison, over all files.
const ROWS_MAX: u64 = 200_000;
const VALUES_MAX: u64 = 4_000_000;
const QUERY_TIME_MAX_MS: u64 = 10_000;
/// For all files, including the time in the queue of ad hoc SQL.
const CHECK_SECONDS_MAX: u64 = 40;
/// Rows from which a file alone shows that its key identifies rows.
const CONVINCING_ROWS: u64 = 100;

/// What the comparison needs to know of a file.
#[derive(Debug, Clone)]
pub(super) struct FileOutline {
    /// The stored columns that it has itself. A directory such as `dt=…` differs between exports.
    columns: Vec<Name>,
    key: Vec<Name>,
    /// Its first and last time, in days or microseconds. `None`: not every row has a time.
    times: Option<(i64, i64)>,
}

/// Builds a [`FileOutline`] while the file is sent.
pub(super) struct OutlineBuilder {
    outline: FileOutline,
    finder: KeyFinder,
    time: Option<usize>,
}

impl OutlineBuilder {
    pub(super) fn new(scan: &Scan, plan: &FilePlan, table: &TableSchema) -> Self {
        let names = || plan.columns.iter().map(|column| &column.name);
        let time = names().position(|name| table.time.as_ref() == Some(name));
        let columns = names().filter(|name| {
            table.column(name.as_str()).is_some() && !scan.partition_values.contains_key(*name)
        });
        Self {
            outline: FileOutline {
                columns: columns.cloned().collect(),
                key: Vec::new(),
                times: time.map(|_| (i64::MAX, i64::MIN)),
            },
            finder: KeyFinder::for_table(plan, table),
            time,
        }
    }

    pub(super) fn add(&mut self, batch: &RecordBatch) {
        self.finder.add(batch);
        let (Some(position), Some((first, last))) = (self.time, self.outline.times) else {
            return;
        };
        let times = cast(batch.column(position), &DataType::Int64).ok();
        self.outline.times = times.filter(|t| t.null_count() == 0).map(|times| {
            let times = times.as_primitive::<Int64Type>();
            let (low, high) = (min(times).unwrap_or(first), max(times).unwrap_or(last));
            (first.min(low), last.max(high))
        });
    }

    pub(super) fn finish(self) -> FileOutline {
        FileOutline {
            key: self.finder.finish(),
            ..self.outline
        }
    }
}

/// A load whose rows were sent by this command.
#[derive(Debug, Clone)]
pub(super) struct SentFile {
    pub(super) producer: u64,
    pub(super) first_index: u64,
    pub(super) outline: FileOutline,
}

impl SentFile {
    fn overlaps(&self, other: &Self) -> bool {
        let both = self.outline.times.zip(other.outline.times);
        both.is_none_or(|(a, b)| a.0 <= b.1 && b.0 <= a.1)
    }
}

/// Adds to each report of a `sent` file the rows that the table already had, or why that is not
/// known. It never fails.
pub(super) async fn find_duplicates(
    connection: &Connection,
    table: &TableSchema,
    sent: &[SentFile],
    reports: &mut [LoadReport],
) {
    let is_of = |report: &LoadReport, file: &SentFile| report.producer == file.producer;
    let new = reports.iter().filter(|report| !report.already_loaded);
    let sent_rows: u64 = new.map(|report| report.rows).sum();
    let (table_rows, readable, mut problem) = match readable(connection, table).await {
        Ok((rows, readable)) => (rows, readable, None),
        Err(failure) => (u64::MAX, BTreeSet::new(), Some(failure.to_string())),
    };
    let may_overlap = |(position, file): &(usize, &SentFile)| {
        let overlaps = sent[..*position].iter().any(|other| file.overlaps(other));
        (table_rows > sent_rows || overlaps) && !file.outline.columns.is_empty()
    };
    let suspects = sent.iter().enumerate().filter(may_overlap);
    let suspects: Vec<&SentFile> = suspects.map(|(_, file)| file).collect();
    if problem.is_none() && !suspects.is_empty() && !may_query(connection).await {
        problem = Some("the check needs the `sql` permission".to_owned());
    }
    let comparison = Comparison {
        connection,
        table,
        readable,
        files: suspects.len().clamp(1, FILES_MAX) as u64,
    };
    let deadline = Instant::now() + Duration::from_secs(CHECK_SECONDS_MAX);
    for (position, file) in suspects.into_iter().enumerate() {
        if position == FILES_MAX {
            problem.get_or_insert(format!("a command checks at most {FILES_MAX} files"));
        }
        let Some(report) = reports.iter_mut().find(|report| is_of(report, file)) else {
            continue;
        };
        if problem.is_none() {
            let compared = timeout_at(deadline, comparison.compare(file, report)).await;
            match compared {
                Ok(Ok(found)) => report.duplicates = found,
                Ok(Err(failure)) => problem = Some(failure.to_string()),
                Err(_) => problem = Some(format!("the check took over {CHECK_SECONDS_MAX} s")),
            }
        }
        report.duplicates_unchecked.clone_from(&problem);
    }
}

/// The number of rows that a table has received, and the columns that the caller may read.
async fn readable(
    connection: &Connection,
    table: &TableSchema,
) -> Result<(u64, BTreeSet<String>), Failure> {
    let listed = connection.list_tables(ListTablesRequest::default()).await?;
    let mut tables = listed.tables.into_iter();
    let found = tables.find(|listed| listed.name == table.name.as_str());
    let found = found.ok_or_else(above_clearance)?;
    let columns = found.columns.into_iter().map(|column| column.name);
    Ok((found.rows, columns.collect()))
}

fn above_clearance() -> Failure {
    Failure::invalid("the check needs the clearance for the table's columns")
}

/// Asking first keeps a denied query out of the audit log.
async fn may_query(connection: &Connection) -> bool {
    let caller = connection.who_am_i(WhoAmIRequest {}).await.ok();
    caller.is_none_or(|caller| caller.permissions.iter().any(|name| name == "sql"))
}

struct Comparison<'a> {
    connection: &'a Connection,
    table: &'a TableSchema,
    readable: BTreeSet<String>,
    /// The number of files that share the limits.
    files: u64,
}

impl Comparison<'_> {
    async fn compare(
        &self,
        file: &SentFile,
        report: &LoadReport,
    ) -> Result<Option<DuplicateRows>, Failure> {
        let outline = &file.outline;
        let is_readable = |name: &Name| self.readable.contains(name.as_str());
        let has_key = !outline.key.is_empty() && outline.key.iter().all(is_readable);
        if !has_key && !outline.columns.iter().all(is_readable) {
            return Err(above_clearance());
        }
        let key = if has_key { &outline.key[..] } else { &[] };
        let others = outline.columns.iter();
        let others = others.filter(|name| is_readable(name) && !key.contains(name));
        let columns: Vec<Name> = key.iter().chain(others).cloned().collect();
        let rows_max = (ROWS_MAX.min(VALUES_MAX / columns.len() as u64) / self.files).max(1);
        let at = |log_index| QueryOptions {
            log_index,
            rows_max: 4 * rows_max,
            time_max_ms: QUERY_TIME_MAX_MS,
        };
        let (before, after) = (at(file.first_index - 1), at(report.index));
        // A time such as `updated_at` changes with the row.
        let time_changes = has_key && self.table.time.as_ref().is_some_and(names_a_version);
        let times = outline.times.filter(|_| !time_changes);
        let Some(rows) = self.overlap(times, before).await? else {
            return Ok(None);
        };
        let [count] = numbers(self.connection, format!("SELECT count(*) {rows}"), after).await?;
        let one_in = count.unsigned_abs().div_ceil(rows_max).max(1);
        let columns = quoted(&columns);
        let sampled = sample_condition(self.table, one_in);
        let sql = format!("SELECT oneid, {columns} {rows} AND {sampled}");
        let old = RowCounts::of(
            &query(self.connection, sql.clone(), before).await?,
            key.len(),
        );
        let new = RowCounts::of(&query(self.connection, sql, after).await?, key.len());
        let (found, scope) = old.repeated_in(&new, has_key, report.rows);
        let key = scope.map(|scope| (key, scope));
        Ok((found > 0).then(|| DuplicateRows::new(self.table, report, key, found, one_in)))
    }

    /// `FROM … WHERE …` for the period in which both the file and the table have rows, if any.
    async fn overlap(
        &self,
        times: Option<(i64, i64)>,
        before: QueryOptions,
    ) -> Result<Option<String>, Failure> {
        let table = &self.table.name;
        let time = self.table.time.as_ref();
        let time = time.and_then(|name| self.table.column(name.as_str()));
        let Some((time, (first, last))) = time.zip(times) else {
            return Ok(Some(format!("FROM \"{table}\" WHERE TRUE")));
        };
        let is_date = time.column_type == ColumnType::Date;
        let (time, kind) = (&time.name, if is_date { "DATE" } else { "TIMESTAMP" });
        let between = |first: i64, last: i64| {
            format!(
                "FROM \"{table}\" WHERE \"{time}\" >= CAST({first} AS {kind}) \
                 AND \"{time}\" <= CAST({last} AS {kind})"
            )
        };
        let rows = between(first, last);
        let sql = format!("SELECT count(*), min(\"{time}\"), max(\"{time}\") {rows}");
        let [count, first, last] = numbers(self.connection, sql, before).await?;
        Ok((count > 0).then(|| between(first, last)))
    }
}

/// The SQL condition for the rows of one in `one_in` people, and of as many orders of guests.
pub fn sample_condition(table: &TableSchema, one_in: u64) -> String {
    let owner = match &table.guests {
        Some(guests) => format!("coalesce(oneid, xxhash64({}))", quoted(&guests.by)),
        None => "oneid".to_owned(),
    };
    if one_in > 1 {
        format!("{owner} % {one_in} = 0")
    } else {
        "TRUE".to_owned()
    }
}

/// How often each hash occurs.
type Counts = HashMap<u64, u64>;

/// The rows on one side of the comparison.
#[derive(Default)]
struct RowCounts {
    whole: Counts,
    by_key: Counts,
    by_person_and_key: Counts,
}

impl RowCounts {
    /// The columns of `batches` are `oneid`, `key_columns` columns of the key, and the others.
    fn of(batches: &[RecordBatch], key_columns: usize) -> Self {
        let count = |counts: &mut Counts, hashes: Vec<u64>| {
            for hash in hashes {
                *counts.entry(hash).or_default() += 1;
            }
        };
        let mut all = Self::default();
        for columns in batches.iter().map(RecordBatch::columns) {
            count(&mut all.whole, hash_rows(columns));
            if key_columns > 0 {
                count(&mut all.by_key, hash_rows(&columns[1..=key_columns]));
                count(
                    &mut all.by_person_and_key,
                    hash_rows(&columns[..=key_columns]),
                );
            }
        }
        all
    }

    /// The number of rows that `after` has once more, and the scope of the key by which they were
    /// found; without one, they are identical.
    fn repeated_in(&self, after: &Self, has_key: bool, file_rows: u64) -> (u64, Option<KeyScope>) {
        let repeated = |old: &Counts, new: &Counts| -> u64 {
            let added = |hash| new.get(hash).map_or(0, |count| *count);
            let each = old
                .iter()
                .map(|(hash, n)| added(hash).saturating_sub(*n).min(*n));
            each.sum()
        };
        // In a short file of order lines, the order number can be unique by chance.
        let fits_table = self.by_person_and_key.len() >= self.whole.len();
        if !has_key || !(fits_table || file_rows >= CONVINCING_ROWS) {
            return (repeated(&self.whole, &after.whole), None);
        }
        let of_table = repeated(&self.by_key, &after.by_key);
        let of_person = repeated(&self.by_person_and_key, &after.by_person_and_key);
        // Each store or each export may count from 1. Few orders move to another customer.
        if 2 * of_person >= of_table {
            (of_table, Some(KeyScope::Table))
        } else {
            (of_person, Some(KeyScope::Person))
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{ArrayRef, Int64Array};
    use tagma_core::document::declared_tables;

    use super::*;

    /// Compares rows of a person, a key and an amount.
    fn repeated(old: &[[i64; 3]], file: &[[i64; 3]], has_key: bool) -> (u64, Option<KeyScope>) {
        let counts = |rows: &[[i64; 3]]| {
            let columns = (0..3).map(|at| {
                let values: Int64Array = rows.iter().map(|row| row[at]).collect();
                (at.to_string(), Arc::new(values) as ArrayRef)
            });
            let batch = RecordBatch::try_from_iter(columns).expect("equal lengths");
            RowCounts::of(&[batch], usize::from(has_key))
        };
        let after = counts(&[old, file].concat());
        counts(old).repeated_in(&after, has_key, file.len() as u64)
    }

    #[test]
    fn guests_are_sampled_by_their_order() {
        let till = "table: till\nkind: events\ntime: at\nidentifiers: {member: member}\n\
                    guests: {by: [store, receipt]}\n\
                    columns: {at: date, store: text, receipt: int}\n";
        let mut table = declared_tables(till).remove(0);
        let by_order = r#"coalesce(oneid, xxhash64("store", "receipt")) % 3 = 0"#;
        assert_eq!(sample_condition(&table, 3), by_order);
        table.guests = None;
        assert_eq!(sample_condition(&table, 3), "oneid % 3 = 0");
    }

    #[test]
    fn a_key_finds_rows_that_changed_or_moved() {
        let old = [[1, 1, 10], [2, 2, 20], [3, 3, 30], [3, 4, 40]];
        let file = [[1, 1, 10], [2, 2, 25], [9, 3, 30], [3, 5, 40]];
        assert_eq!(repeated(&old, &file, true), (3, Some(KeyScope::Table)));
        assert_eq!(repeated(&old, &file, false), (1, None));
    }

    #[test]
    fn numbers_that_other_people_use_again_are_no_duplicates() {
        let old = [[1, 1, 10], [2, 2, 20], [3, 3, 30]];
        let file = [[4, 1, 10], [5, 2, 20], [6, 3, 30]];
        assert_eq!(repeated(&old, &file, true).0, 0);
    }

    #[test]
    fn a_key_that_the_table_contradicts_is_ignored() {
        let lines = [[1, 1, 10], [1, 1, 20], [2, 2, 5]];
        assert_eq!(repeated(&lines, &[[1, 1, 30], [2, 2, 5]], true), (1, None));
    }

    #[test]
    fn identical_rows_within_the_file_are_not_counted() {
        let file = [[1, 1, 10], [1, 1, 10], [2, 2, 20], [2, 2, 20]];
        assert_eq!(repeated(&[[1, 1, 10]], &file, false), (1, None));
    }
}
