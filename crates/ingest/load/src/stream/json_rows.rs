//! JSON objects as one write, for a source that is not a log. They are read as messages are.

use tagma_core::{schema::TableSchema, time::Zone};
use tagma_proto::pb::ingest::v1::WriteRequest;

use super::{StreamOptions, entry::Entry, rows::RowsBuilder};

/// The write of `objects` without its producer. They are numbered from `first_row`, and invalid
/// ones become dead letters.
pub(crate) fn json_write(
    table: &TableSchema,
    zone: Zone,
    first_row: u64,
    objects: Vec<String>,
) -> WriteRequest {
    let mut builder = RowsBuilder::new(&StreamOptions {
        ignores_unknown: true,
        ..StreamOptions::new(String::new(), table.clone(), zone)
    });
    for (offset, object) in (first_row as i64..).zip(objects) {
        builder.push(&Entry {
            offset,
            rows: vec![object.into_bytes()],
            ..Entry::default()
        });
    }
    let rows = builder.finish();
    WriteRequest {
        table: table.name.to_string(),
        rows_ipc: rows.rows_ipc.into(),
        source_rows: rows.source_rows,
        rejected: rows.rejected,
        ..WriteRequest::default()
    }
}
