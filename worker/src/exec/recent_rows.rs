//! The rows of one person: the newest of each table, or the lines of a business event.

use std::ops::Range;
use std::panic::resume_unwind;
use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array, RecordBatch, StringArray};
use futures::{StreamExt, TryStreamExt, stream};
use parquet::arrow::{ParquetRecordBatchStreamBuilder, ProjectionMask};
use tagma_core::id::RowSeq;
use tagma_core::row_changes::RowChange;
use tagma_core::schema::{HIDDEN_COLUMNS, TableSchema};
use tagma_core::segment::LinePlan;
use tagma_core::time::Zone;
use tagma_core::{OneId, Value};
use tagma_sql::person_rows::{self, RecentRow, RowPosition};
use tagma_sql::run::{BlockReader, SectionFile, SectionMeta};
use tagma_sql::{SqlThreads, TableAt};
use tokio_util::task::AbortOnDropHandle;

use super::error::Result;
use super::rows::shard_rows;
use super::section_cursor::groups_with;
use super::snapshot::Snapshot;

/// A person with more rows than this in one section is scanned instead of read into memory.
const SECTION_ROWS_MAX: usize = 2_048;

/// The maximum number of tasks that read a table's sections, and the number of sections that each
/// task reads concurrently.
const TASKS: usize = 4;
const CONCURRENT_SECTIONS: usize = 4;

/// Which rows are wanted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recent {
    /// The person whose rows are read.
    pub person: OneId,
    /// The tables, as they are declared at the index, with their time zones.
    pub tables: Vec<TableSchema>,
    /// The maximum number of rows per table.
    pub limit: usize,
    /// Only rows that are older than this.
    pub before: Option<RowPosition>,
    /// Whether to include expired rows that can still be restored from the trash.
    pub includes_trash: bool,
}

/// The newest rows at the snapshot's index, per table.
///
/// # Errors
/// See [`super::Error`].
pub async fn recent_rows(
    threads: &SqlThreads,
    snapshot: &Snapshot,
    recent: Recent,
) -> Result<Vec<Vec<RecentRow>>> {
    let Recent {
        person,
        tables,
        limit,
        before,
        includes_trash,
    } = recent;
    let mut found = Vec::with_capacity(tables.len());
    for schema in tables {
        let mut table = snapshot.table(Arc::new(schema), Zone::UTC)?;
        if includes_trash {
            show_restorable_rows(&mut table);
        }
        let sql = threads.sql().clone();
        let rows = async move {
            let table = in_memory(sql.reader(), &table, person)
                .await
                .unwrap_or(table);
            person_rows::recent_rows(&sql, &table, person, limit, before).await
        };
        found.push(threads.run(rows).await??);
    }
    Ok(found)
}

/// Makes `table` omit only the expired rows that can no longer be restored.
fn show_restorable_rows(table: &mut TableAt) {
    let cutoff = table.hidden.cutoff();
    let change = RowChange {
        cutoff: cutoff.map(|cutoff| cutoff.removable().clone()),
        ..RowChange::new(table.schema.name.clone())
    };
    table.hidden.apply(table.index, &change);
}

/// See [`person_rows::person_lines`].
///
/// # Errors
/// See [`super::Error`].
pub async fn person_lines(
    threads: &SqlThreads,
    snapshot: &Snapshot,
    plan: Arc<LinePlan>,
    person: OneId,
) -> Result<Option<Vec<Vec<Value>>>> {
    let tables = shard_rows(snapshot, &plan.rows)?.tables;
    let sql = threads.sql().clone();
    let lines = async move { person_rows::person_lines(&sql, &tables, &plan, person).await };
    Ok(threads.run(lines).await??)
}

/// The table with the person's stored rows in place of its runs. `None` if the table needs the
/// rows' identifiers, there are too many rows, a page index is missing or a read fails: the scan of
/// the runs then handles the rows or reports the error.
async fn in_memory(blocks: &BlockReader, table: &TableAt, person: OneId) -> Option<TableAt> {
    if table.needs_identifiers() {
        return None;
    }
    let (oneid, end) = (person.get(), RowSeq::end_of(table.index).0);
    let mut files = Vec::new();
    for run in table.runs_to_read() {
        for number in blocks.sections_with_person(run, oneid) {
            if run.sections[number].seq.min < end {
                files.push(SectionFile::new(blocks.clone(), Arc::clone(run), number));
            }
        }
    }
    let shared = Arc::new(TableAt {
        runs: Vec::new(),
        ..table.clone()
    });
    // Waking a thread takes as long as reading a few sections.
    let share = files.len().div_ceil(TASKS).max(CONCURRENT_SECTIONS);
    let mut tasks = Vec::new();
    // This task reads the remaining sections itself.
    while files.len() > share {
        let own = files.drain(..share).collect();
        let read = stored_rows(own, Arc::clone(&shared), oneid);
        tasks.push(AbortOnDropHandle::new(tokio::spawn(read)));
    }
    let mut hot = table.hot.clone();
    hot.extend(stored_rows(files, Arc::clone(&shared), oneid).await?);
    for task in tasks {
        match task.await {
            Err(error) if error.is_panic() => resume_unwind(error.into_panic()),
            rows => hot.extend(rows.ok()??),
        }
    }
    Some(TableAt {
        hot,
        ..Arc::unwrap_or_clone(shared)
    })
}

async fn stored_rows(
    files: Vec<SectionFile>,
    table: Arc<TableAt>,
    oneid: i64,
) -> Option<Vec<RecordBatch>> {
    let mut reads = Vec::with_capacity(files.len());
    for file in files {
        reads.push(section_rows(file, &table, oneid));
    }
    let mut reads = stream::iter(reads).buffer_unordered(CONCURRENT_SECTIONS);
    let mut batches = Vec::new();
    while let Some(rows) = reads.next().await {
        batches.extend(rows?);
    }
    Some(batches)
}

async fn section_rows(
    mut file: SectionFile,
    table: &TableAt,
    oneid: i64,
) -> Option<Vec<RecordBatch>> {
    let rows = file.person_rows(oneid).await.ok()??;
    if rows.is_empty() {
        return Some(Vec::new());
    }
    if rows.len() > SECTION_ROWS_MAX {
        return None;
    }
    let known = known_columns(file.meta(), table, oneid, rows.len());
    let [hidden @ .., _identifiers] = HIDDEN_COLUMNS;
    let mut names = hidden.to_vec();
    names.extend(
        table
            .schema
            .columns
            .iter()
            .map(|column| column.name.as_str()),
    );
    names.retain(|name| known.iter().all(|(known, _)| known != name));
    let few = file.few_rows(rows.clone(), Some(names.as_slice())).await;
    let batches = match few.ok()? {
        Some(batch) => vec![batch],
        None => many_rows(file, rows, &names).await?,
    };
    let complete = batches.iter().map(|batch| {
        let names = batch
            .schema_ref()
            .fields()
            .iter()
            .map(|own| own.name().as_str());
        let read = names.zip(batch.columns().iter().cloned());
        let known = known
            .iter()
            .map(|(name, all)| (*name, all.slice(0, batch.num_rows())));
        RecordBatch::try_from_iter(read.chain(known)).ok()
    });
    complete.collect()
}

/// Reads rows with Parquet's general reader.
async fn many_rows(
    mut file: SectionFile,
    rows: Range<usize>,
    names: &[&str],
) -> Option<Vec<RecordBatch>> {
    let footer = file.metadata().await.ok()?;
    let mask = ProjectionMask::columns(footer.parquet_schema(), names.iter().copied());
    let (groups, selection) = groups_with(footer.metadata(), &rows);
    let reader = ParquetRecordBatchStreamBuilder::new_with_metadata(file, footer)
        .with_projection(mask)
        .with_row_groups(groups)
        .with_row_selection(selection?)
        .with_batch_size(rows.len());
    Box::new(reader.build().ok()?).try_collect().await.ok()
}

/// The columns of a person's rows that are constant or not needed, built without reading them. That
/// saves decompressing a page of each.
fn known_columns<'t>(
    section: &SectionMeta,
    table: &'t TableAt,
    person: i64,
    rows: usize,
) -> Vec<(&'t str, ArrayRef)> {
    let [oneid, _seq, from, origin, _identifiers] = HIDDEN_COLUMNS;
    let mut known: Vec<(&str, ArrayRef)> =
        vec![(oneid, Arc::new(Int64Array::from_value(person, rows)))];
    // `_origin` is only needed to decide which rows have moved to another person.
    for (name, is_null) in [
        (from, section.from.is_none()),
        (origin, table.departed.is_empty()),
    ] {
        if is_null {
            known.push((name, Arc::new(Int64Array::new_null(rows))));
        }
    }
    if let (Some(name), Some(event)) = (&table.schema.event, &section.event) {
        known.push((
            name.as_str(),
            Arc::new(StringArray::new_repeated(event, rows)),
        ));
    }
    known
}

#[cfg(test)]
mod tests {
    use tagma_core::LogIndex;
    use tagma_sql::run::{RunOptions, encode_run};
    use tagma_sql::tables::{Departed, Left};
    use tagma_store::Store;

    use super::*;
    use crate::testing::{orders, shard_id};

    #[tokio::test]
    async fn rows_that_moved_keep_the_columns_that_decide_their_visibility() {
        let [person, merged] = [1, 2].map(|ordinal| OneId::new(shard_id(1), ordinal));
        let columns = [
            ("oneid", [Some(person.get()); 2]),
            ("_seq", [Some(1), Some(2)]),
            ("_from", [None, Some(5)]),
            ("_origin", [None, Some(merged.get())]),
        ];
        let columns = columns
            .map(|(name, values)| (name, Arc::new(Int64Array::from_iter(values)) as ArrayRef));
        let rows = RecordBatch::try_from_iter(columns.clone()).expect("rows");
        let options = RunOptions {
            key: "run".to_owned(),
            level: 0,
            partition: None,
            section_rows: usize::MAX,
        };
        let run = encode_run(&orders(), &[rows], &options).expect("a run");
        let folder = tempfile::tempdir().expect("a folder");
        let store = Store::open_local(folder.path()).expect("a store");
        std::fs::write(folder.path().join("run"), run.bytes).expect("stored");
        let mut departed = Departed::default();
        let unmerge = Left {
            at: LogIndex(7),
            origins: Some(vec![merged]),
            below: None,
        };
        departed.leave(person, unmerge);
        let table = TableAt {
            runs: vec![Arc::new(run.meta)],
            departed: Arc::new(departed),
            ..TableAt::new(Arc::new(orders()), Zone::UTC, LogIndex(9))
        };
        let blocks = BlockReader::new(store.object_store(), 16);
        let read = in_memory(&blocks, &table, person).await.expect("two rows");
        for (name, expected) in columns {
            assert_eq!(&read.hot[0][name], &expected, "{name}");
        }
    }
}
