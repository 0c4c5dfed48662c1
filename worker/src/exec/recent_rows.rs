//! The newest rows of one person, table by table.

use std::sync::Arc;

use arrow::array::RecordBatch;
use futures::{StreamExt, stream};
use tagma_core::OneId;
use tagma_core::id::RowSeq;
use tagma_core::schema::{HIDDEN_COLUMNS, TableSchema};
use tagma_core::time::Zone;
use tagma_sql::person_rows::{self, RecentRow, RowPosition};
use tagma_sql::run::{BlockReader, SectionFile};
use tagma_sql::{SqlThreads, TableAt};

use super::error::Result;
use super::few_people::FewPeople;
use super::section_cursor::{Cursor, Wanted};
use super::snapshot::Snapshot;

/// A person with more rows than this in one section is scanned instead of read into memory.
const SECTION_ROWS_MAX: usize = 2_048;

/// Sections that are read concurrently.
const CONCURRENT_SECTIONS: usize = 16;

/// Which rows are wanted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recent {
    /// Whose.
    pub person: OneId,
    /// Of these tables, as they are declared at the index, with their zones.
    pub tables: Vec<TableSchema>,
    /// Of each at most.
    pub limit: usize,
    /// Only rows that are older than this.
    pub before: Option<RowPosition>,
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
    } = recent;
    let mut found = Vec::with_capacity(tables.len());
    for schema in tables {
        let table = snapshot.table(Arc::new(schema), Zone::UTC)?;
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

/// The table with the person's stored rows in place of its runs. Most sections have none, and cost
/// only one page of OneIDs. `None` if there are too many rows or a read fails: the scan of the runs
/// then handles the rows or reports the error.
async fn in_memory(blocks: &BlockReader, table: &TableAt, person: OneId) -> Option<TableAt> {
    let (oneid, end) = (person.get(), RowSeq::end_of(table.index).0);
    let people = Arc::new(FewPeople::new(vec![oneid]));
    let [hidden @ .., _identifiers] = HIDDEN_COLUMNS;
    let declared = table
        .schema
        .columns
        .iter()
        .map(|column| column.name.as_str());
    let columns: Vec<&str> = hidden.into_iter().chain(declared).collect();
    let mut reads = Vec::new();
    for run in &table.runs {
        for (number, section) in run.sections.iter().enumerate() {
            if section.seq.min < end && (section.oneid.min..=section.oneid.max).contains(&oneid) {
                let file = SectionFile::new(blocks.clone(), Arc::clone(run), number);
                reads.push(section_rows(file, &people, &columns));
            }
        }
    }
    let mut reads = stream::iter(reads).buffered(CONCURRENT_SECTIONS);
    let mut hot = table.hot.clone();
    while let Some(rows) = reads.next().await {
        hot.extend(rows?);
    }
    Some(TableAt {
        hot,
        runs: Vec::new(),
        ..table.clone()
    })
}

async fn section_rows(
    file: SectionFile,
    people: &Arc<FewPeople>,
    columns: &[&str],
) -> Option<Vec<RecordBatch>> {
    let cursor = Cursor::open_columns(file, Wanted::These(people), Some(columns)).await;
    let (mut cursor, mut batches, mut rows) = (cursor.ok()?, Vec::new(), 0);
    while let Some(batch) = cursor.next().await.ok()? {
        rows += batch.num_rows();
        if rows > SECTION_ROWS_MAX {
            return None;
        }
        batches.push(batch);
    }
    Some(batches)
}
