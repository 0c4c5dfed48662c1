//! Writes a query's result to a file, with the driver that its address needs.

use std::{
    fs::File,
    io::{self, BufWriter, Write},
};

use tagma_client::{Failure, Progress};
use tagma_core::{ErrorKind, schema::ColumnType};

use super::{Address, Query, address::Driver, mysql, postgres};

/// NULL in the file, as distinct from the empty string.
pub(crate) const NULL: &str = "\u{1}N";

/// The maximum number of digits of a decimal.
pub(super) const PRECISION_MAX: u8 = 38;

/// The columns of an exported result, and where it ends.
#[derive(Debug)]
pub(crate) struct Fetched {
    /// `None`: inferred from the values.
    pub(crate) types: Vec<Option<ColumnType>>,
    /// The cursor position after these rows; `None` without a cursor or without rows.
    pub(crate) last: Option<String>,
}

/// The file that receives the rows.
pub(super) struct Output<'a> {
    file: BufWriter<&'a mut File>,
    progress: &'a Progress,
}

impl Output<'_> {
    pub(super) fn write(&mut self, bytes: &[u8]) -> Result<(), Failure> {
        self.progress.advance(bytes.len() as u64);
        self.file.write_all(bytes).map_err(unwritable)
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
    let mut output = Output { file, progress };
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
    output.file.flush().map_err(unwritable)?;
    Ok(fetched)
}
