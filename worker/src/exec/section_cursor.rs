//! A cursor that reads a section of a run in OneID order.
//!
//! Skips the pages that have no wanted person and, for a list of people, the rows of others. Must
//! not decide which rows are visible.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{AsArray, BooleanArray, RecordBatch};
use arrow::buffer::{BooleanBuffer, ScalarBuffer};
use arrow::datatypes::Int64Type;
use arrow::error::ArrowError;
use futures::StreamExt;
use parquet::arrow::arrow_reader::{
    ArrowPredicateFn, ArrowReaderMetadata, RowFilter, RowSelection,
};
use parquet::arrow::async_reader::ParquetRecordBatchStream;
use parquet::arrow::{ParquetRecordBatchStreamBuilder, ProjectionMask};
use parquet::errors::ParquetError;
use parquet::file::metadata::{ParquetMetaData, RowGroupMetaData};
use parquet::file::page_index::column_index::ColumnIndexMetaData;
use parquet::file::statistics::Statistics;
use parquet::schema::types::SchemaDescriptor;
use tagma_core::ErrorKind;
use tagma_sql::columns::numbers;
use tagma_sql::run::{self, SectionFile};

use super::few_people::FewPeople;

const ROWS: usize = 8_192;

/// A run that cannot be read.
#[derive(Debug, thiserror::Error)]
#[error("object {key} cannot be read")]
pub struct Error {
    /// Its key.
    key: String,
    /// The error from the Parquet reader.
    #[source]
    source: ParquetError,
}

impl Error {
    /// The error's category, which determines how the caller should react.
    pub fn kind(&self) -> ErrorKind {
        run::find(&self.source).map_or(ErrorKind::Corrupt, run::Error::kind)
    }
}

/// The rows that a cursor should read.
#[derive(Debug, Clone, Copy)]
pub(super) enum Wanted<'a> {
    /// The rows of all people in a range of OneIDs.
    Range(&'a Range<i64>),
    /// The rows of exactly these people.
    These(&'a Arc<FewPeople>),
    /// Rows without a person (OneID 0) in a table without a time column: those that arrived after
    /// this `_seq`, and possibly some earlier ones.
    NobodyAfter(i64),
}

impl Wanted<'_> {
    fn start(self) -> i64 {
        match self {
            Self::Range(range) => range.start,
            Self::These(people) => people.all().first().copied().unwrap_or(i64::MAX),
            Self::NobodyAfter(_) => 0,
        }
    }

    fn end(self) -> i64 {
        match self {
            Self::Range(range) => range.end,
            Self::These(people) => people.all().last().map_or(i64::MIN, |last| last + 1),
            Self::NobodyAfter(_) => 1,
        }
    }

    /// The person, if exactly one is wanted.
    fn single(self) -> Option<i64> {
        let is_one = self.start().checked_add(1) == Some(self.end());
        (is_one && !matches!(self, Self::NobodyAfter(_))).then(|| self.start())
    }

    /// Whether any wanted OneID is in `least..=greatest`.
    pub(super) fn any_within(self, least: i64, greatest: i64) -> bool {
        match self {
            Self::Range(range) => least < range.end && greatest >= range.start,
            Self::These(people) => {
                let people = people.all();
                let next = people.partition_point(|person| *person < least);
                people.get(next).is_some_and(|person| *person <= greatest)
            }
            Self::NobodyAfter(_) => least <= 0 && greatest >= 0,
        }
    }
}

/// A read position in a section.
pub(super) struct Cursor {
    key: String,
    /// `None` if the section has no wanted row.
    stream: Option<Box<ParquetRecordBatchStream<SectionFile>>>,
    batch: Option<(RecordBatch, usize)>,
    end: i64,
}

impl Cursor {
    /// Opens the section, positioned before the first wanted row.
    ///
    /// # Errors
    /// Corrupt, naming the corrupt object; Unavailable if the object store is unavailable.
    pub(super) async fn open(file: SectionFile, wanted: Wanted<'_>) -> Result<Self, Error> {
        Self::open_columns(file, wanted, None).await
    }

    /// Like [`Cursor::open`], but reads only those of `columns` that the section has; `None` for
    /// all.
    ///
    /// # Errors
    /// As [`Cursor::open`].
    pub(super) async fn open_columns(
        mut file: SectionFile,
        wanted: Wanted<'_>,
        columns: Option<&[&str]>,
    ) -> Result<Self, Error> {
        let key = file.key().to_owned();
        let failed = |source| Error {
            key: key.clone(),
            source,
        };
        let footer = file.metadata().await.map_err(failed)?;
        let mut exact = None;
        if let Some(oneid) = wanted.single() {
            exact = file.person_rows(oneid).await.map_err(failed)?;
        }
        let (groups, rows) = match &exact {
            Some(rows) => groups_with(footer.metadata(), rows),
            None => pages(&footer, wanted),
        };
        let mut cursor = Self {
            stream: None,
            key: key.clone(),
            batch: None,
            end: wanted.end(),
        };
        if groups.is_empty() {
            return Ok(cursor);
        }
        if let Some(rows) = exact.clone()
            && let Some(batch) = file.few_rows(rows, columns).await.map_err(failed)?
        {
            cursor.batch = Some((batch, 0));
            return Ok(cursor);
        }
        let builder = ParquetRecordBatchStreamBuilder::new_with_metadata(file, footer);
        let builder = match rows {
            Some(rows) => builder.with_row_selection(rows),
            None => builder,
        };
        let read = match columns {
            Some(names) => ProjectionMask::columns(builder.parquet_schema(), names.iter().copied()),
            None => ProjectionMask::all(),
        };
        let builder = match wanted {
            Wanted::These(people) if exact.is_none() => {
                let theirs = only(people, builder.parquet_schema());
                builder.with_row_filter(theirs)
            }
            _ => builder,
        };
        let stream = builder
            .with_projection(read)
            .with_row_groups(groups)
            .with_batch_size(exact.map_or(ROWS, |rows| rows.len().min(ROWS)))
            .build();
        cursor.stream = Some(Box::new(stream.map_err(failed)?));
        cursor.skip_below(wanted.start()).await?;
        Ok(cursor)
    }

    /// Skips the rows with a OneID below `start`.
    async fn skip_below(&mut self, start: i64) -> Result<(), Error> {
        while let Some(oneids) = self.oneids().await? {
            let skipped = oneids.partition_point(|oneid| *oneid < start);
            let done = skipped < oneids.len();
            self.take(skipped);
            if done {
                return Ok(());
            }
        }
        Ok(())
    }

    /// Reads all remaining rows with a OneID up to `last`.
    ///
    /// # Errors
    /// As [`Cursor::open`].
    pub(super) async fn through(&mut self, last: i64) -> Result<Vec<RecordBatch>, Error> {
        let mut rows = Vec::new();
        while let Some(batch) = self.next_through(last).await? {
            rows.push(batch);
        }
        Ok(rows)
    }

    /// The next batch of rows with a OneID up to `last`; `None` if there are no more.
    ///
    /// # Errors
    /// As [`Cursor::open`].
    pub(super) async fn next_through(&mut self, last: i64) -> Result<Option<RecordBatch>, Error> {
        let Some(oneids) = self.oneids().await? else {
            return Ok(None);
        };
        let wanted = oneids.partition_point(|oneid| *oneid <= last && *oneid < self.end);
        Ok((wanted > 0).then(|| self.take(wanted)).flatten())
    }

    /// The next batch of wanted rows; `None` at the end.
    ///
    /// # Errors
    /// As [`Cursor::open`].
    pub(super) async fn next(&mut self) -> Result<Option<RecordBatch>, Error> {
        self.next_through(i64::MAX).await
    }

    /// The OneIDs of the unread rows in the current batch, loading one if needed; `None` at the
    /// end.
    async fn oneids(&mut self) -> Result<Option<ScalarBuffer<i64>>, Error> {
        while let (None, Some(stream)) = (&self.batch, &mut self.stream) {
            let Some(batch) = stream.next().await else {
                return Ok(None);
            };
            let batch = batch.map_err(|source| self.failed(source))?;
            self.batch = (batch.num_rows() > 0).then_some((batch, 0));
        }
        let Some((batch, start)) = &self.batch else {
            return Ok(None);
        };
        let oneid = batch.column_by_name("oneid");
        let oneid = oneid.and_then(|oneid| oneid.as_primitive_opt::<Int64Type>());
        let oneid = oneid.ok_or_else(|| {
            self.failed(ParquetError::General("column `oneid` is missing".into()))
        })?;
        Ok(Some(oneid.values().slice(*start, oneid.len() - start)))
    }

    fn failed(&self, source: ParquetError) -> Error {
        let key = self.key.clone();
        Error { key, source }
    }

    /// Consumes the next `count` rows of the current batch.
    fn take(&mut self, count: usize) -> Option<RecordBatch> {
        let (batch, start) = self.batch.take()?;
        let taken = batch.slice(start, count);
        if start + count < batch.num_rows() {
            self.batch = Some((batch, start + count));
        }
        Some(taken)
    }
}

/// A Parquet row filter for `people`, so that only the OneIDs of other rows are decoded.
fn only(people: &Arc<FewPeople>, columns: &SchemaDescriptor) -> RowFilter {
    let people = Arc::clone(people);
    let theirs = move |batch: RecordBatch| -> Result<BooleanArray, ArrowError> {
        let oneids = numbers(&batch, "oneid")?.values();
        let theirs = BooleanBuffer::collect_bool(oneids.len(), |row| people.has(oneids[row]));
        Ok(BooleanArray::new(theirs, None))
    };
    let oneid = ProjectionMask::columns(columns, ["oneid"]);
    RowFilter::new(vec![Box::new(ArrowPredicateFn::new(oneid, theirs))])
}

/// The Parquet row groups that contain `rows` of the section, and the selection of those rows
/// within them.
pub(super) fn groups_with(
    parquet: &ParquetMetaData,
    rows: &Range<usize>,
) -> (Vec<usize>, Option<RowSelection>) {
    let (mut groups, mut start, mut end) = (Vec::new(), 0, 0);
    for (number, group) in parquet.row_groups().iter().enumerate() {
        if rows.is_empty() || end >= rows.end {
            break;
        }
        end += group.num_rows() as usize;
        if end <= rows.start {
            start = end;
        } else {
            groups.push(number);
        }
    }
    let within = std::iter::once(rows.start - start..rows.end - start);
    let selection = || RowSelection::from_consecutive_ranges(within, end - start);
    (groups, (!rows.is_empty()).then(selection))
}

/// The row groups that may hold wanted people, and a selection of the pages in them that may;
/// `None` selects all their rows.
fn pages(footer: &ArrowReaderMetadata, wanted: Wanted<'_>) -> (Vec<usize>, Option<RowSelection>) {
    let (parquet, mut columns) = (footer.metadata(), footer.parquet_schema().columns().iter());
    let column = columns.position(|column| column.name() == "oneid");
    let (mut groups, mut kept, mut total) = (Vec::new(), Vec::new(), 0);
    for (number, group) in parquet.row_groups().iter().enumerate() {
        if !may_hold(group, wanted) {
            continue;
        }
        let rows = group.num_rows() as usize;
        match column.and_then(|column| wanted_pages(parquet, number, column, wanted)) {
            Some(pages) if pages.is_empty() => continue,
            Some(pages) => kept.extend(pages.iter().map(|at| total + at.start..total + at.end)),
            None => kept.push(total..total + rows),
        }
        groups.push(number);
        total += rows;
    }
    let is_partial = kept.iter().map(Range::len).sum::<usize>() < total;
    let rows = is_partial.then(|| RowSelection::from_consecutive_ranges(kept.into_iter(), total));
    (groups, rows)
}

/// The rows of a row group's pages that may hold wanted people; `None` without a page index.
fn wanted_pages(
    parquet: &ParquetMetaData,
    group: usize,
    column: usize,
    wanted: Wanted<'_>,
) -> Option<Vec<Range<usize>>> {
    let ColumnIndexMetaData::INT64(index) = parquet.column_index()?.get(group)?.get(column)? else {
        return None;
    };
    let pages = parquet.offset_index()?.get(group)?.get(column)?;
    let pages = pages.page_locations();
    let start = |page: usize| match pages.get(page) {
        Some(page) => page.first_row_index as usize,
        None => parquet.row_group(group).num_rows() as usize,
    };
    let mut kept = Vec::new();
    for page in 0..pages.len() {
        if wanted.any_within(*index.min_value(page)?, *index.max_value(page)?) {
            kept.push(start(page)..start(page + 1));
        }
    }
    Some(kept)
}

fn may_hold(group: &RowGroupMetaData, wanted: Wanted<'_>) -> bool {
    let people = bounds(group, "oneid");
    let holds_people = people.is_none_or(|(least, most)| wanted.any_within(least, most));
    match wanted {
        Wanted::NobodyAfter(seq) => {
            holds_people && bounds(group, "_seq").is_none_or(|(_, last)| last > seq)
        }
        _ => holds_people,
    }
}

/// The minimum and maximum of an Int64 column, from the row group's statistics.
fn bounds(group: &RowGroupMetaData, name: &str) -> Option<(i64, i64)> {
    let mut columns = group.columns().iter();
    let column = columns.find(|column| column.column_descr().name() == name)?;
    match column.statistics()? {
        Statistics::Int64(values) => Some((
            values.min_opt().copied().unwrap_or(i64::MIN),
            values.max_opt().copied().unwrap_or(i64::MAX),
        )),
        _ => None,
    }
}

#[cfg(test)]
#[path = "section_cursor_tests.rs"]
mod tests;
