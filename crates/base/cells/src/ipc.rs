//! Rows between processes: an Arrow IPC stream with its schema in each message.

use arrow::array::RecordBatch;
use arrow::buffer::Buffer;
use arrow::compute::concat_batches;
use arrow::datatypes::SchemaRef;
use arrow::error::ArrowError;
use arrow::ipc::reader::StreamDecoder;
use arrow::ipc::writer::StreamWriter;
use bytes::Bytes;

/// One batch as a stream of its own.
///
/// # Errors
/// Where a type has no form in IPC.
pub fn to_ipc(batch: &RecordBatch) -> Result<Bytes, ArrowError> {
    let mut writer = StreamWriter::try_new(Vec::new(), &batch.schema())?;
    writer.write(batch)?;
    Ok(Bytes::from(writer.into_inner()?))
}

/// The schema and the batches of a stream.
///
/// Given [`Bytes`], columns stay where they lie, as far as they are aligned there; a slice is
/// copied once.
///
/// # Errors
/// Where the bytes are no such stream.
pub fn ipc_batches(stream: impl Into<Buffer>) -> Result<(SchemaRef, Vec<RecordBatch>), ArrowError> {
    let (mut rest, mut decoder) = (stream.into(), StreamDecoder::new());
    let mut batches = Vec::new();
    while let Some(batch) = decoder.decode(&mut rest)? {
        batches.push(batch);
    }
    decoder.finish()?;
    let no_schema = || ArrowError::IpcError("the stream has no schema".to_owned());
    Ok((decoder.schema().ok_or_else(no_schema)?, batches))
}

/// All rows of a stream as one batch; see [`ipc_batches`]. A client's stream needs the checks of
/// [`crate::RowLimit::read`].
///
/// # Errors
/// Where the bytes are no such stream.
pub fn from_ipc(stream: impl Into<Buffer>) -> Result<RecordBatch, ArrowError> {
    let (schema, batches) = ipc_batches(stream)?;
    one_batch(&schema, &batches)
}

pub(crate) fn one_batch(
    schema: &SchemaRef,
    batches: &[RecordBatch],
) -> Result<RecordBatch, ArrowError> {
    match batches {
        [only] => Ok(only.clone()),
        _ => concat_batches(schema, batches),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{ArrayRef, Decimal128Array, StringArray};

    use super::*;

    #[test]
    fn rows_are_read_wherever_they_lie_and_never_of_a_part() {
        let texts: ArrayRef = Arc::new(StringArray::from(vec![Some("上海"), None]));
        let amounts: ArrayRef = Arc::new(Decimal128Array::from(vec![7, -1]));
        let rows = RecordBatch::try_from_iter([("city", texts), ("amount", amounts)]);
        let rows = rows.expect("a batch");
        let stream = to_ipc(&rows).expect("written");
        for offset in 0..16 {
            let message = Bytes::from([&vec![0; offset], &stream[..]].concat());
            assert_eq!(from_ipc(message.slice(offset..)).expect("read"), rows);
        }
        for end in 0..stream.len() {
            let read = from_ipc(&stream[..end]).ok();
            assert!(read.is_none_or(|read| read == rows), "cut at {end}");
        }
    }
}
