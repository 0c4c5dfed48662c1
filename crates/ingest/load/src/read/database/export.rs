//! Writes a query's result to a file, with the driver that its address needs.

use std::{
    fs::File,
    io::{self, BufWriter, Write},
};

use tagma_client::{Failure, Progress};
use tagma_core::{ErrorKind, schema::ColumnType};

use super::{
    Address, Query,
    address::Driver,
    mysql, postgres,
    sorter::{KeyedLine, LineSorter},
};

/// NULL in the file, as distinct from the empty string.
pub(crate) const NULL: &str = "\u{1}N";

/// The maximum number of digits of a decimal.
pub(super) const PRECISION_MAX: u8 = 38;

/// Sorted rows are written without waiting for anything, so other tasks get a turn after so many.
const ROWS_PER_TURN: u64 = 4_096;

/// The columns of an exported result, and where it ends.
#[derive(Debug)]
pub(crate) struct Fetched {
    /// The names of the columns, as the database has them.
    pub(crate) names: Vec<String>,
    /// `None`: inferred from the values.
    pub(crate) types: Vec<Option<ColumnType>>,
    pub(crate) has_rows: bool,
    pub(crate) survey: Survey,
}

/// What the snapshot says about the cursor column.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    /// For a page: the cursor position after its rows; `None` without rows.
    pub(crate) last: Option<String>,
    /// For a re-read: the number of the source's rows that have no cursor value.
    pub(crate) nulls: u64,
    /// For a re-read: the number of the source's rows whose cursor is a time in the future.
    pub(crate) future: u64,
}

/// The file that receives the rows.
pub(super) struct Output<'a> {
    file: BufWriter<&'a mut File>,
    progress: &'a Progress,
    lines: u64,
    sorter: LineSorter,
}

impl Output<'_> {
    /// Whether more than the header has been written.
    pub(super) fn has_rows(&self) -> bool {
        self.lines > 1
    }

    /// Writes the header or one row.
    pub(super) fn write(&mut self, bytes: &[u8]) -> Result<(), Failure> {
        self.lines += 1;
        self.progress.advance(bytes.len() as u64);
        self.file.write_all(bytes).map_err(unwritable)
    }

    /// Adds a row that is written at the end, in the order of the keys.
    pub(super) fn write_sorted(&mut self, line: KeyedLine) -> Result<(), Failure> {
        self.lines += 1;
        self.progress.advance(line.text.len() as u64);
        self.sorter.push(line).map_err(unwritable)
    }

    async fn finish(&mut self) -> io::Result<()> {
        let mut sorted = self.sorter.finish()?;
        let mut rows = 0_u64;
        while let Some(text) = sorted.next_text()? {
            self.file.write_all(&text)?;
            rows += 1;
            if rows.is_multiple_of(ROWS_PER_TURN) {
                tokio::task::yield_now().await;
            }
        }
        self.file.flush()
    }
}

fn unwritable(error: io::Error) -> Failure {
    let message = format!("cannot write a local copy of the rows: {error}");
    Failure::local(ErrorKind::Exhausted, message)
}

/// Writes the rows of one snapshot to `file`, as CSV with a header row.
///
/// # Errors
/// `Unavailable` if a retry may succeed; otherwise the database's or the disk's error.
pub(crate) async fn fetch(
    address: &Address,
    query: &Query,
    file: &mut File,
    progress: &Progress,
) -> Result<Fetched, Failure> {
    let file = BufWriter::new(file);
    let mut output = Output {
        file,
        progress,
        lines: 0,
        sorter: LineSorter::new(),
    };
    let fetched = match &address.driver {
        Driver::Postgres(server) => Box::pin(postgres::export(server, query, &mut output)).await,
        Driver::MySql(server) => Box::pin(mysql::export(server, query, &mut output)).await,
    };
    let fetched = fetched.map_err(|failure| match failure {
        Failure::Local { kind, message, .. } => {
            Failure::local(kind, format!("{}: {message}", address.shown))
        }
        other => other,
    })?;
    output.finish().await.map_err(unwritable)?;
    Ok(fetched)
}
