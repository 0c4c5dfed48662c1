//! The limits on Arrow data from clients. Every call that accepts such data applies them.
//!
//! The size of a request does not bound its memory: nulls take no bytes, and compression,
//! dictionaries and overlapping buffers repeat bytes. So the headers are checked before decoding.

use std::panic::{AssertUnwindSafe, catch_unwind};

use arrow::{
    array::RecordBatch,
    datatypes::{DataType, Schema},
    ipc::{MessageHeader, root_as_message},
};
use bytes::Bytes;
use tagma_core::{
    ErrorKind, ErrorReason,
    error::{ServiceError as Error, ServiceResult as Result},
    limits::ROWS_PER_ENTRY_MAX,
};

use crate::ipc::{ipc_batches, one_batch};

/// The most values of a request, including the nulls of the table's columns that it omits.
const VALUES_MAX: usize = 1 << 26;

/// The most rows that one request may have.
#[derive(Debug, Clone, Copy)]
pub struct RowLimit(usize);

impl RowLimit {
    /// For a write to a table with so many columns. It must fit into a log entry beside the rows
    /// that its batch already has.
    pub fn of_write(columns: usize) -> Self {
        Self((VALUES_MAX / columns.max(1)).min(ROWS_PER_ENTRY_MAX as usize / 2))
    }

    /// For the estimate of a write's effect, which needs more memory for each row.
    pub fn of_estimate(columns: usize) -> Self {
        Self(Self::of_write(columns).0.min(1 << 20))
    }

    /// # Errors
    /// Invalid, with the reason `TooLarge`, if `rows` exceeds the limit.
    pub fn check(self, rows: usize) -> Result<()> {
        let Self(most) = self;
        if rows <= most {
            return Ok(());
        }
        let message =
            format!("the request has {rows} rows, the limit is {most}: send smaller requests");
        Err(Error::new(ErrorKind::Invalid, message).because(ErrorReason::TooLarge))
    }

    /// The rows of a client's Arrow IPC stream.
    ///
    /// # Errors
    /// As [`RowLimit::check`] and [`check_ipc_message`]; Invalid for a column that is not flat.
    pub fn read(self, stream: Bytes) -> Result<RecordBatch> {
        let rows = declared_rows(&stream)?;
        self.check(rows)?;
        if rows > stream.len() {
            return Err(invalid("it has rows without data"));
        }
        // Arrow panics on some malformed messages.
        let decoded = catch_unwind(AssertUnwindSafe(|| ipc_batches(stream)));
        let decoded = decoded.map_err(|_| invalid("a message is malformed"))?;
        let (schema, batches) = decoded.map_err(invalid)?;
        check_flat(&schema)?;
        one_batch(&schema, &batches).map_err(invalid)
    }
}

/// What the header of an IPC message declares.
#[derive(Debug, Clone, Copy)]
pub struct IpcMessageSize {
    rows: usize,
    body_bytes: usize,
}

/// Checks that an IPC message with this header takes no more memory than its body when decoded.
///
/// # Errors
/// Invalid.
pub fn check_ipc_message(header: &[u8]) -> Result<IpcMessageSize> {
    let message = root_as_message(header).map_err(invalid)?;
    let size = |number: i64| usize::try_from(number).map_err(|_| invalid("a length is negative"));
    let body_bytes = size(message.bodyLength())?;
    if message.header_type() == MessageHeader::DictionaryBatch {
        return Err(invalid("dictionaries are not supported, send plain values"));
    }
    let mut rows = 0;
    if let Some(batch) = message.header_as_record_batch() {
        if batch.compression().is_some() {
            return Err(invalid("compression is not supported, turn it off"));
        }
        let mut left = body_bytes;
        for buffer in batch.buffers().into_iter().flatten() {
            let rest = left.checked_sub(size(buffer.length())?);
            left = rest.ok_or_else(|| invalid("its buffers exceed its body"))?;
        }
        rows = size(batch.length())?;
    }
    Ok(IpcMessageSize { rows, body_bytes })
}

fn declared_rows(mut stream: &[u8]) -> Result<usize> {
    let truncated = || invalid("it is truncated");
    let mut rows: usize = 0;
    loop {
        stream = stream.strip_prefix(&[0xff; 4]).unwrap_or(stream);
        let next = stream.split_first_chunk::<4>();
        let Some((length, rest)) = next.filter(|(length, _)| **length != [0; 4]) else {
            return Ok(rows);
        };
        let length = u32::from_le_bytes(*length) as usize;
        let (header, rest) = rest.split_at_checked(length).ok_or_else(truncated)?;
        let size = check_ipc_message(header)?;
        rows = rows.saturating_add(size.rows);
        stream = rest.get(size.body_bytes..).ok_or_else(truncated)?;
    }
}

/// The values of other types can share their bytes. No table has a column of such a type.
fn check_flat(schema: &Schema) -> Result<()> {
    use DataType::{Binary, Boolean, LargeUtf8, Null, Utf8};
    for field in schema.fields() {
        let found = field.data_type();
        if !found.is_primitive() && !matches!(found, Null | Boolean | Utf8 | LargeUtf8 | Binary) {
            let message = format!(
                "column `{}` has type {found}: send it with the type of the table's column",
                field.name()
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
    }
    Ok(())
}

fn invalid(problem: impl std::fmt::Display) -> Error {
    let message = format!("the rows are not a valid Arrow IPC stream: {problem}");
    Error::new(ErrorKind::Invalid, message)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::{
        array::{ArrayRef, DictionaryArray, Int64Array, NullArray, StringViewArray},
        datatypes::Int8Type,
    };

    use super::*;
    use crate::to_ipc;

    fn stream(column: impl arrow::array::Array + 'static) -> Bytes {
        let rows = RecordBatch::try_from_iter([("c", Arc::new(column) as ArrayRef)]);
        to_ipc(&rows.expect("a batch")).expect("written")
    }

    #[test]
    fn a_limit_depends_on_the_width_of_the_table() {
        for (limit, most) in [
            (RowLimit::of_write(0), 4_194_304),
            (RowLimit::of_write(1_024), 65_536),
            (RowLimit::of_estimate(3), 1_048_576),
        ] {
            assert!(limit.check(most).is_ok());
            let error = limit.check(most + 1).expect_err("too many");
            assert_eq!(error.kind(), ErrorKind::Invalid);
            assert_eq!(error.reason(), Some(ErrorReason::TooLarge));
        }
    }

    #[test]
    fn a_small_stream_cannot_stand_for_many_values() {
        let codes = DictionaryArray::<Int8Type>::from_iter(["a", "a"]);
        for (stream, problem) in [
            (stream(NullArray::new(20_000_000)), "has 20000000 rows"),
            (stream(NullArray::new(1_000_000)), "rows without data"),
            (stream(codes), "dictionaries"),
            (
                stream(StringViewArray::from(vec!["a"])),
                "has type Utf8View",
            ),
        ] {
            let error = RowLimit::of_write(1).read(stream).expect_err(problem);
            assert!(error.to_string().contains(problem), "{error}");
        }
    }

    #[test]
    fn a_stream_is_read_whole_or_not_at_all() {
        let whole = stream(Int64Array::from(vec![Some(1), None, Some(3)]));
        let read = |end| RowLimit::of_write(1).read(whole.slice(..end));
        assert_eq!(read(whole.len()).expect("valid").num_rows(), 3);
        for end in 0..whole.len() {
            let rows = read(end).map_or(0, |rows| rows.num_rows());
            assert!(rows == 0 || rows == 3, "cut at {end}");
        }
    }
}
