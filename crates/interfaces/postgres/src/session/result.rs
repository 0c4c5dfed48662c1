//! The rows of a running query, which are read ahead by a bounded amount.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, RecordBatch, StringArray},
    datatypes::SchemaRef,
};
use futures::{FutureExt, TryStreamExt};
use tagma_cells::from_ipc;
use tagma_core::time::Zone;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio_util::task::AbortOnDropHandle;

use super::link::Link;
use crate::{
    error::{Error, Result, code},
    grpc::Responses,
    types::{Column, Columns, CopyOptions, CopyWriter, Formats, write_rows},
};

/// A result of up to this size is received at once, so that its open cursor does not count as a
/// running or suspended query. A larger one advances as fast as the client reads.
const READ_AHEAD_BYTES: usize = 1024 * 1024;

/// Rows that are encoded between two writes.
const STEP_ROWS: u64 = 1024;

/// A batch with its share of the read-ahead; `None` after the last one.
type Part = Result<Option<(RecordBatch, OwnedSemaphorePermit)>>;

pub(super) struct ResultSet {
    pub(super) columns: Columns,
    /// That of its query; `None` if the rows are settings.
    pub(super) access_revision: Option<String>,
    schema: SchemaRef,
    /// The rest of the batch that is being sent.
    batch: RecordBatch,
    /// `None` once the query has ended.
    source: Option<Source>,
}

struct Source {
    parts: mpsc::UnboundedReceiver<Part>,
    /// Aborting it cancels the query.
    _reader: AbortOnDropHandle<()>,
}

impl ResultSet {
    /// The result whose first batch is `head`, and whose other batches `rest` will return.
    pub(super) fn streamed(head: RecordBatch, rest: Responses) -> Result<Self> {
        let mut result = Self::complete(head)?;
        let (sender, parts) = mpsc::unbounded_channel();
        result.source = Some(Source {
            parts,
            _reader: AbortOnDropHandle::new(tokio::spawn(read_ahead(rest, sender))),
        });
        Ok(result)
    }

    /// A result with these columns of text.
    pub(super) fn of_text(columns: Vec<(&str, Vec<String>)>) -> Result<Self> {
        let columns = columns.into_iter().map(|(name, values)| {
            let values: ArrayRef = Arc::new(StringArray::from(values));
            (name, values)
        });
        Self::complete(RecordBatch::try_from_iter(columns)?)
    }

    fn complete(batch: RecordBatch) -> Result<Self> {
        Ok(Self {
            columns: Column::all_of(batch.schema_ref())?,
            schema: batch.schema(),
            batch,
            source: None,
            access_revision: None,
        })
    }

    /// Sends the rows as the columns that the client was told of before the query ran.
    pub(super) fn conform(&mut self, announced: Columns, checks_names: bool) -> Result<()> {
        let mut columns = announced
            .iter()
            .zip(&*self.columns)
            .zip(self.schema.fields());
        let is_compatible = announced.len() == self.columns.len()
            && columns.all(|((old, new), field)| {
                old.pg_type.can_hold(field.data_type()) && (!checks_names || old.name == new.name)
            });
        if !is_compatible {
            return Err(Error::changed_result());
        }
        self.columns = announced;
        Ok(())
    }

    /// Sends up to `rows_max` rows, or skips them without `formats`, and returns their number.
    pub(super) async fn send(
        &mut self,
        link: &mut Link<'_>,
        formats: Option<&Formats>,
        zone: Zone,
        rows_max: u64,
    ) -> Result<u64> {
        formats.map_or(Ok(()), |formats| formats.check(self.columns.len()))?;
        let mut sent = 0;
        while sent < rows_max {
            let step = (rows_max - sent).min(STEP_ROWS) as usize;
            let Some(rows) = link.wait(self.take(step).boxed()).await? else {
                break;
            };
            sent += rows.num_rows() as u64;
            if let Some(formats) = formats {
                write_rows(&mut link.wire.output, &rows, &self.columns, formats, zone)?;
                link.wire.write_if_full().await?;
            }
        }
        Ok(sent)
    }

    /// Sends all rows as the output of `COPY`, and returns their number.
    pub(super) async fn copy(
        &mut self,
        link: &mut Link<'_>,
        options: &CopyOptions,
        zone: Zone,
    ) -> Result<usize> {
        let columns = Arc::clone(&self.columns);
        let mut writer = CopyWriter::start(&mut link.wire.output, options, columns, zone)?;
        let mut sent = 0;
        while link.wait(self.has_rows().boxed()).await? {
            let count = self.batch.num_rows().min(STEP_ROWS as usize);
            let written = writer.write(&mut link.wire.output, &self.batch.slice(0, count))?;
            self.skip(written);
            sent += written;
            link.wire.write_if_full().await?;
        }
        writer.finish(&mut link.wire.output);
        Ok(sent)
    }

    /// The next rows; `None` at the end. Dropping the future loses nothing.
    async fn take(&mut self, rows_max: usize) -> Result<Option<RecordBatch>> {
        if !self.has_rows().await? {
            return Ok(None);
        }
        let rows = self.batch.slice(0, rows_max.min(self.batch.num_rows()));
        self.skip(rows.num_rows());
        Ok(Some(rows))
    }

    fn skip(&mut self, rows: usize) {
        self.batch = self.batch.slice(rows, self.batch.num_rows() - rows);
    }

    /// Waits until the current batch has rows, or the query has ended.
    async fn has_rows(&mut self) -> Result<bool> {
        while self.batch.num_rows() == 0 {
            let Some(source) = &mut self.source else {
                return Ok(false);
            };
            let failed = || Error::new(code::INTERNAL_ERROR, "the query has already failed");
            match source.parts.recv().await.ok_or_else(failed)?? {
                Some((batch, _share)) => self.batch = batch,
                None => self.source = None,
            }
        }
        Ok(true)
    }
}

async fn read_ahead(mut stream: Responses, sender: mpsc::UnboundedSender<Part>) {
    let budget = Arc::new(Semaphore::new(READ_AHEAD_BYTES));
    loop {
        let part = next_part(&mut stream, Arc::clone(&budget)).await;
        let is_last = !matches!(part, Ok(Some(_)));
        if sender.send(part).is_err() || is_last {
            return;
        }
    }
}

async fn next_part(stream: &mut Responses, budget: Arc<Semaphore>) -> Part {
    let Some(message) = stream.try_next().await? else {
        return Ok(None);
    };
    let share = budget.acquire_many_owned(message.rows_ipc.len().min(READ_AHEAD_BYTES) as u32);
    let share = share.await.expect("the semaphore is never closed");
    Ok(Some((from_ipc(message.rows_ipc)?, share)))
}
