//! A CSV or Excel file as a stream of bytes, for a server to send.

use std::{
    collections::HashMap,
    fs::File,
    io::{self, BufWriter, Write},
    sync::Arc,
};

use arrow::{
    array::RecordBatch,
    compute::cast,
    datatypes::{DataType, Field, Schema, SchemaRef},
};
use bytes::Bytes;
use futures::{
    StreamExt,
    future::ready,
    stream::{self, BoxStream},
};
use tagma_client::Failure;
use tagma_core::{ErrorKind, time::Zone};
use tagma_proto::pb::segment::v1::MembersRequest;
use tokio::{runtime::Handle, sync::mpsc, task::spawn_blocking};

use super::{CsvMembers, CsvOptions, ExcelMembers, Existing, MemberWriter, NewFile};
use crate::scratch::ScratchDirectory;

const PART_BYTES: usize = 256 << 10;

type Batches = BoxStream<'static, Result<RecordBatch, Failure>>;

/// The formats that open in a spreadsheet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DownloadFormat {
    /// CSV with a byte order mark and neutralized formulas.
    Csv,
    /// An Excel workbook.
    Excel,
}

impl DownloadFormat {
    /// The file extension, without the dot.
    pub fn extension(self) -> &'static str {
        match self {
            Self::Csv => "csv",
            Self::Excel => "xlsx",
        }
    }

    /// The media type.
    pub fn content_type(self) -> &'static str {
        match self {
            Self::Csv => "text/csv; charset=utf-8",
            Self::Excel => "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
        }
    }
}

/// A file to be written from batches of rows.
pub struct Download {
    /// Its format.
    pub format: DownloadFormat,
    /// The zone of the timestamps in a workbook.
    pub zone: Zone,
    /// Texts for the header row, by column name.
    pub headers: HashMap<String, String>,
    /// The columns if there is no batch.
    pub empty_schema: SchemaRef,
    /// The number of rows, if it is known, so that a file that is too large fails early.
    pub rows: Option<u64>,
}

impl Download {
    /// The bytes of the file. An incomplete file ends with an error. Dropping the stream stops the
    /// work.
    pub fn bytes(self, batches: Batches) -> BoxStream<'static, Result<Bytes, Failure>> {
        let (sender, mut receiver) = mpsc::channel(2);
        let mut input = Input {
            batches,
            runtime: Handle::current(),
            output: sender.clone(),
        };
        let writing = spawn_blocking(move || {
            let mut output = BufWriter::with_capacity(PART_BYTES, Parts(sender));
            let written = self
                .write(&mut input, &mut output)
                .and_then(|()| output.flush().map_err(|error| Failure::output(&error)));
            // After an error, what is buffered is not sent.
            drop(output.into_parts());
            written
        });
        let parts = stream::poll_fn(move |context| receiver.poll_recv(context));
        let end = stream::once(writing).filter_map(|written| {
            let written = written.map_err(|bug| Failure::internal("cannot write the file", bug));
            ready(written.and_then(|written| written).err().map(Err))
        });
        parts.map(Ok).chain(end).boxed()
    }

    fn write(&self, input: &mut Input, output: &mut dyn Write) -> Result<(), Failure> {
        let first = input.next()?;
        let empty = || RecordBatch::new_empty(Arc::clone(&self.empty_schema));
        let first = self.prepared(&first.unwrap_or_else(empty))?;
        if self.format == DownloadFormat::Csv {
            let options = CsvOptions {
                raw: false,
                bom: true,
            };
            let writer = CsvMembers::new(output, &first.schema(), options)?;
            return self.write_rows(Box::new(writer), &first, input);
        }
        let directory = ScratchDirectory::new().map_err(no_temporary_file)?;
        let path = directory.path().join("export.xlsx");
        let file = NewFile::create(&path, Existing::REPLACED)?;
        let writer = ExcelMembers::new(file, &first.schema(), self.zone)?;
        self.write_rows(Box::new(writer), &first, input)?;
        let mut file = File::open(&path).map_err(no_temporary_file)?;
        let copied = io::copy(&mut file, output);
        copied.map(drop).map_err(|error| Failure::output(&error))
    }

    fn write_rows(
        &self,
        mut writer: Box<dyn MemberWriter + '_>,
        first: &RecordBatch,
        input: &mut Input,
    ) -> Result<(), Failure> {
        writer.check_room(self.rows.unwrap_or(0))?;
        writer.write(first)?;
        while let Some(batch) = input.next()? {
            writer.write(&self.prepared(&batch)?)?;
        }
        writer.finish()
    }

    /// The batch under its headers, with small integers widened so that Excel gets numbers.
    fn prepared(&self, batch: &RecordBatch) -> Result<RecordBatch, Failure> {
        let bug = |error| Failure::internal("cannot convert a result column", error);
        let mut columns = Vec::new();
        for (field, column) in batch.schema_ref().fields().iter().zip(batch.columns()) {
            let data_type = column.data_type();
            let column = if data_type.is_integer() && *data_type != DataType::UInt64 {
                cast(column, &DataType::Int64).map_err(bug)?
            } else {
                Arc::clone(column)
            };
            let header = self.headers.get(field.name()).unwrap_or(field.name());
            columns.push((header, column));
        }
        RecordBatch::try_from_iter(columns).map_err(bug)
    }
}

/// The columns of an audience without members, for which the server sends no batch.
pub fn members_schema(request: &MembersRequest) -> SchemaRef {
    let names = request.with.iter().chain(&request.identifiers);
    let texts = names.map(|name| Field::new(name, DataType::Utf8, true));
    let oneid = std::iter::once(Field::new("oneid", DataType::Int64, false));
    Arc::new(Schema::new(oneid.chain(texts).collect::<Vec<_>>()))
}

/// The batches, read from a thread that may block.
struct Input {
    batches: Batches,
    runtime: Handle,
    output: mpsc::Sender<Bytes>,
}

impl Input {
    fn next(&mut self) -> Result<Option<RecordBatch>, Failure> {
        let (batches, output) = (&mut self.batches, &self.output);
        self.runtime.block_on(async {
            tokio::select! {
                biased;
                () = output.closed() => Err(Failure::OutputClosed),
                batch = batches.next() => batch.transpose(),
            }
        })
    }
}

/// Sends what is written, and blocks while the client is behind.
struct Parts(mpsc::Sender<Bytes>);

impl Write for Parts {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let part = &bytes[..bytes.len().min(PART_BYTES)];
        let sent = self.0.blocking_send(Bytes::copy_from_slice(part));
        sent.map_err(|_| io::Error::from(io::ErrorKind::BrokenPipe))?;
        Ok(part.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn no_temporary_file(error: io::Error) -> Failure {
    let message = format!("cannot use a temporary file for the workbook: {error}");
    Failure::local(ErrorKind::Exhausted, message)
}
