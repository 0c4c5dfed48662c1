//! A section of a run, read in OneID order as far as wanted.
//!
//! Owns the skipping of row groups without anybody wanted, and of rows between those of a few. Must
//! not judge which rows are visible.

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{AsArray, BooleanArray, RecordBatch};
use arrow::buffer::{BooleanBuffer, ScalarBuffer};
use arrow::datatypes::Int64Type;
use arrow::error::ArrowError;
use futures::StreamExt;
use parquet::arrow::arrow_reader::{ArrowPredicateFn, ArrowReaderOptions, RowFilter};
use parquet::arrow::async_reader::ParquetRecordBatchStream;
use parquet::arrow::{ParquetRecordBatchStreamBuilder, ProjectionMask};
use parquet::errors::ParquetError;
use parquet::file::metadata::{PageIndexPolicy, RowGroupMetaData};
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
    /// The reader's word.
    #[source]
    source: ParquetError,
}

impl Error {
    /// What the caller should do.
    pub fn kind(&self) -> ErrorKind {
        run::find(&self.source).map_or(ErrorKind::Corrupt, run::Error::kind)
    }
}

/// Whose rows are wanted.
#[derive(Debug, Clone, Copy)]
pub(super) enum Wanted<'a> {
    /// Everybody's in a range.
    Range(&'a Range<i64>),
    /// These people's: nobody else's are read.
    These(&'a Arc<FewPeople>),
    /// Nobody's, of a table without a time: those that arrived after this `_seq`, and a few more.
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

    /// Whether somebody from `least` to `greatest` is wanted.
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

/// A place in a section: the rows after it are not given out yet.
pub(super) struct Cursor {
    key: String,
    stream: ParquetRecordBatchStream<SectionFile>,
    batch: Option<(RecordBatch, usize)>,
    end: i64,
}

impl Cursor {
    /// Opens it before the first row of somebody wanted.
    ///
    /// # Errors
    /// Corrupt, naming the object that is damaged; Unavailable where the store is.
    pub(super) async fn open(file: SectionFile, wanted: Wanted<'_>) -> Result<Self, Error> {
        Self::open_columns(file, wanted, None).await
    }

    /// The same with these columns alone, as far as the section has them.
    ///
    /// # Errors
    /// As [`Cursor::open`].
    pub(super) async fn open_columns(
        file: SectionFile,
        wanted: Wanted<'_>,
        columns: Option<&[&str]>,
    ) -> Result<Self, Error> {
        let key = file.key().to_owned();
        let failed = |source| Error {
            key: key.clone(),
            source,
        };
        // Where pages lie: those without a row of a few people are not even fetched.
        let pages = match wanted {
            Wanted::These(_) => PageIndexPolicy::Optional,
            Wanted::Range(_) | Wanted::NobodyAfter(_) => PageIndexPolicy::Skip,
        };
        let options = ArrowReaderOptions::new().with_offset_index_policy(pages);
        let builder = ParquetRecordBatchStreamBuilder::new_with_options(file, options)
            .await
            .map_err(failed)?;
        let groups = builder.metadata().row_groups().iter().enumerate();
        let groups = groups.filter(|(_, group)| may_hold(group, wanted));
        let groups = groups.map(|(number, _)| number).collect();
        let read = match columns {
            Some(names) => ProjectionMask::columns(builder.parquet_schema(), names.iter().copied()),
            None => ProjectionMask::all(),
        };
        let builder = match wanted {
            Wanted::These(people) => {
                let theirs = only(people, builder.parquet_schema());
                builder.with_row_filter(theirs)
            }
            Wanted::Range(_) | Wanted::NobodyAfter(_) => builder,
        };
        let stream = builder
            .with_projection(read)
            .with_row_groups(groups)
            .with_batch_size(ROWS)
            .build();
        let mut cursor = Self {
            stream: stream.map_err(failed)?,
            key: key.clone(),
            batch: None,
            end: wanted.end(),
        };
        cursor.skip_below(wanted.start()).await?;
        Ok(cursor)
    }

    /// Leaves out people before `start`.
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

    /// Rows of people up to `last` that were not given out before.
    ///
    /// # Errors
    /// As [`Cursor::open`].
    pub(super) async fn through(&mut self, last: i64) -> Result<Vec<RecordBatch>, Error> {
        let last = last.min(self.end - 1);
        let mut rows = Vec::new();
        while let Some(oneids) = self.oneids().await? {
            let taken = oneids.partition_point(|oneid| *oneid <= last);
            let done = taken < oneids.len();
            rows.extend(self.take(taken));
            if done {
                break;
            }
        }
        Ok(rows)
    }

    /// The next rows wanted that were not given out before; `None` after the last ones.
    ///
    /// # Errors
    /// As [`Cursor::open`].
    pub(super) async fn next(&mut self) -> Result<Option<RecordBatch>, Error> {
        let Some(oneids) = self.oneids().await? else {
            return Ok(None);
        };
        let wanted = oneids.partition_point(|oneid| *oneid < self.end);
        Ok((wanted > 0).then(|| self.take(wanted)).flatten())
    }

    /// The OneIDs of the rows at hand, ascending; `None` at the end.
    async fn oneids(&mut self) -> Result<Option<ScalarBuffer<i64>>, Error> {
        if self.batch.is_none() {
            let Some(batch) = self.stream.next().await else {
                return Ok(None);
            };
            let batch = batch.map_err(|source| self.failed(source))?;
            self.batch = Some((batch, 0));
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

    /// The next `count` rows at hand.
    fn take(&mut self, count: usize) -> Option<RecordBatch> {
        let (batch, start) = self.batch.take()?;
        let taken = batch.slice(start, count);
        if start + count < batch.num_rows() {
            self.batch = Some((batch, start + count));
        }
        Some(taken)
    }
}

/// Keeps the rows of everybody else from being decoded: only their OneIDs are.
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

/// The least and the greatest value of a column of whole numbers, where they are known.
fn bounds(group: &RowGroupMetaData, name: &str) -> Option<(i64, i64)> {
    let mut columns = group.columns().iter();
    let column = columns.find(|column| column.column_path().string() == name)?;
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
