//! Identifiers of people, from the built-in table `identities`.
//!
//! Reads that table in OneID order. Every section is sorted by OneID, so one pass over each serves
//! people in ascending order. Segments cannot query this table.

use std::sync::Arc;

use arrow::array::{Array, RecordBatch, UInt32Array};
use arrow::compute::take_record_batch;
use tagma_core::groups::{Mark, marks_of};
use tagma_core::id::RowSeq;
use tagma_core::journal::IDENTITIES;
use tagma_core::{LogIndex, OneId};
use tagma_engine::OrdinalSet;
use tagma_sql::columns::{Ids, numbers, texts};
use tagma_sql::run::{BlockReader, SectionFile};
use tagma_sql::tables::Departed;
use tokio::task::yield_now;

use super::section_cursor::{Cursor, Wanted};
use super::snapshot::Snapshot;
use super::stored_rows::Error;

/// The columns that are read.
const COLUMNS: [&str; 8] = [
    "oneid",
    "_seq",
    "_from",
    "_origin",
    "_ids",
    "type",
    "value",
    "source_row",
];

/// A row of the table `identities`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Identifier {
    pub(super) oneid: i64,
    pub(super) kind: String,
    pub(super) value: String,
    /// What stands for it in the rows that name it. `None`: it was stored before rows had marks.
    pub(super) mark: Option<Mark>,
    seq: i64,
    /// Whether this row records that an operator unbound the identifier from the person.
    is_unbound: bool,
}

/// Reads identifiers of people in ascending order.
pub(super) struct IdentityReader {
    index: LogIndex,
    departed: Arc<Departed>,
    /// The unflushed rows that have not been returned yet, ascending by OneID.
    hot: std::iter::Peekable<std::vec::IntoIter<Identifier>>,
    sections: Vec<Cursor>,
}

/// One person's identifiers as (type, value), by type and then newest first.
///
/// # Errors
/// Corrupt, naming the corrupt object; Unavailable if the object store is unavailable.
pub async fn identifiers(
    snapshot: &Snapshot,
    blocks: &BlockReader,
    oneid: i64,
) -> Result<Vec<(String, String)>, Error> {
    let person = oneid..oneid + 1;
    let mut reader = IdentityReader::open(snapshot, blocks, Wanted::Range(&person)).await?;
    let found = reader.read(&[oneid]).await?.into_iter();
    Ok(found.map(|row| (row.kind, row.value)).collect())
}

/// The people of a shard who have, or once had, an identifier that ends with `suffix`. It reads
/// only two columns and does not check which rows are in effect; [`IdentityReader`] does that.
///
/// # Errors
/// As [`identifiers`].
pub(super) async fn people_with_suffix(
    snapshot: &Snapshot,
    blocks: &BlockReader,
    suffix: &str,
) -> Result<OrdinalSet, Error> {
    let base = OneId::new(snapshot.shard, 0).get();
    let mut found: Vec<u32> = Vec::new();
    let mut add = |batch: &RecordBatch| -> Result<(), Error> {
        let oneids = numbers(batch, "oneid")?.values().iter();
        for (oneid, value) in oneids.zip(texts(batch, "value")?.iter()) {
            if value.is_some_and(|value| value.ends_with(suffix)) {
                found.extend(u32::try_from(oneid - base).ok());
            }
        }
        Ok(())
    };
    let table = snapshot.state.tables.get(IDENTITIES).cloned();
    let table = table.unwrap_or_default();
    for rows in &table.hot {
        rows.batches.iter().try_for_each(&mut add)?;
    }
    let everybody = base..i64::MAX;
    for run in &table.runs {
        for number in 0..run.sections.len() {
            let section = SectionFile::new(blocks.clone(), Arc::clone(run), number);
            let columns = Some(["oneid", "value"].as_slice());
            let mut rows =
                Cursor::open_columns(section, Wanted::Range(&everybody), columns).await?;
            while let Some(batch) = rows.next().await? {
                add(&batch)?;
                yield_now().await;
            }
        }
    }
    Ok(found.into_iter().collect())
}

impl IdentityReader {
    /// Opens the table at the snapshot's index.
    ///
    /// # Errors
    /// Corrupt, naming the corrupt object; Unavailable if the object store is unavailable.
    pub(super) async fn open(
        snapshot: &Snapshot,
        blocks: &BlockReader,
        wanted: Wanted<'_>,
    ) -> Result<Self, Error> {
        let (index, departed) = (snapshot.index, &snapshot.state.departed);
        let table = snapshot.state.tables.get(IDENTITIES).cloned();
        let table = table.unwrap_or_default();
        let mut hot = Vec::new();
        for rows in table.hot.iter().filter(|hot| hot.index <= index) {
            for batch in &rows.batches {
                let is_wanted = |oneid| wanted.any_within(oneid, oneid);
                add_rows(batch, is_wanted, index, departed, &mut hot)?;
            }
        }
        hot.sort_unstable_by_key(|row| (row.oneid, row.seq));
        let mut sections = Vec::new();
        for run in &table.runs {
            for (number, section) in run.sections.iter().enumerate() {
                if section.seq.min < RowSeq::end_of(index).0
                    && wanted.any_within(section.oneid.min, section.oneid.max)
                {
                    let section = SectionFile::new(blocks.clone(), Arc::clone(run), number);
                    let columns = Some(COLUMNS.as_slice());
                    sections.push(Cursor::open_columns(section, wanted, columns).await?);
                }
            }
        }
        Ok(Self {
            index,
            departed: Arc::clone(departed),
            hot: hot.into_iter().peekable(),
            sections,
        })
    }

    /// The identifiers of `people`, by person, then by type, then newest first. `people` ascend and
    /// follow those of the previous call.
    ///
    /// # Errors
    /// As [`IdentityReader::open`].
    pub(super) async fn read(&mut self, people: &[i64]) -> Result<Vec<Identifier>, Error> {
        let mut rows = Vec::with_capacity(people.len());
        let Some(&last) = people.last() else {
            return Ok(rows);
        };
        while let Some(row) = self.hot.next_if(|row| row.oneid <= last) {
            if people.binary_search(&row.oneid).is_ok() {
                rows.push(row);
            }
        }
        for section in &mut self.sections {
            let mut rest = people;
            while let Some(batch) = section.next_through(last).await? {
                let is_wanted = |oneid| advance_to(&mut rest, oneid);
                add_rows(&batch, is_wanted, self.index, &self.departed, &mut rows)?;
                // Reading cached blocks never waits, and other requests need this thread too.
                yield_now().await;
            }
        }
        rows.sort_by(|a, b| (a.oneid, &a.kind, b.seq).cmp(&(b.oneid, &b.kind, a.seq)));
        Ok(current(rows))
    }
}

/// Drops the people before `oneid` from an ascending slice, and returns whether `oneid` is next.
#[inline]
fn advance_to(people: &mut &[i64], oneid: i64) -> bool {
    while let [first, rest @ ..] = *people {
        if *first >= oneid {
            return *first == oneid;
        }
        *people = rest;
    }
    false
}

/// The identifiers that are still bound, as the newest row of each one says. `rows` must be ordered
/// by person, then by type, then newest first.
fn current(rows: Vec<Identifier>) -> Vec<Identifier> {
    let mut newest: Vec<Identifier> = Vec::with_capacity(rows.len());
    for row in rows {
        let earlier = newest.iter().rev();
        let mut earlier = earlier.take_while(|one| one.oneid == row.oneid && one.kind == row.kind);
        if !earlier.any(|one| one.value == row.value) {
            newest.push(row);
        }
    }
    newest.retain(|row| !row.is_unbound);
    newest
}

/// Adds the rows of wanted people that are visible at `index`.
fn add_rows(
    batch: &RecordBatch,
    mut is_wanted: impl FnMut(i64) -> bool,
    index: LogIndex,
    departed: &Departed,
    rows: &mut Vec<Identifier>,
) -> Result<(), Error> {
    let oneids = (0_u32..).zip(numbers(batch, "oneid")?.values().iter());
    let wanted = oneids.filter(|(_, oneid)| is_wanted(**oneid));
    let wanted: Vec<u32> = wanted.map(|(row, _)| row).collect();
    if wanted.is_empty() {
        return Ok(());
    }
    let batch = take_record_batch(batch, &UInt32Array::from(wanted))?;
    let batch = &departed.staying(batch, index)?;
    let (oneid, seq) = (numbers(batch, "oneid")?, numbers(batch, "_seq")?);
    let from = numbers(batch, "_from")?;
    let (kind, value) = (texts(batch, "type")?, texts(batch, "value")?);
    let source_row = batch.column_by_name("source_row");
    let ids = Ids::of(batch);
    let end = RowSeq::end_of(index).0;
    let visible = |row: &usize| {
        let from_later = from.is_valid(*row) && from.value(*row) > index.0.cast_signed();
        seq.value(*row) < end && !from_later
    };
    rows.extend((0..batch.num_rows()).filter(visible).map(|row| Identifier {
        oneid: oneid.value(row),
        kind: kind.value(row).to_owned(),
        value: value.value(row).to_owned(),
        mark: ids.row(row).and_then(|ids| marks_of(ids).next()),
        seq: seq.value(row),
        is_unbound: source_row.is_some_and(|source_row| source_row.is_null(row)),
    }));
    Ok(())
}
