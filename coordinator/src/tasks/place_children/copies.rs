//! Writes rows again, so that the sequencer stores them with their parents or their guests' orders.

use std::{collections::BTreeMap, time::Duration};

use arrow::{array::RecordBatch, compute::interleave_record_batch, error::ArrowError};
use bytes::Bytes;
use futures::TryStreamExt;
use tagma_cells::{columns::numbers, from_ipc, to_ipc};
use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Catalog, Command, Outcome, ProducerId},
    limits::BATCH_BYTES,
    row_changes::{RelatedRows, RelatedScan, RowSet},
    schema::{HIDDEN_COLUMNS, TableSchema},
};
use tagma_journal::CopiedRows;
use tagma_store::crash_point;

use crate::{
    backlog::until_stored,
    error::{Error, Result},
    keys::blocking,
    proposal::propose_accepted,
    sequencer::{RawWrite, SequencerHandle},
    service::{COPY_PRODUCER, Context, IngestService},
};

/// The maximum number of rows that are read from the shards, and held in memory, together.
const SCAN_ROWS: usize = 262_144;

/// The limits of one write.
const REQUEST_ROWS: usize = 32_768;
const REQUEST_BYTES: usize = BATCH_BYTES / 2;

/// How long a write waits for the workers to flush earlier rows.
const BACKPRESSURE_TIMEOUT: Duration = Duration::from_secs(30);

/// A half-open range of `_seq` numbers whose rows belong to one load.
#[derive(Clone, Copy)]
struct LoadRange {
    start: i64,
    end: i64,
    load: ProducerId,
}

/// A row of a scan's result.
struct ScannedRow {
    seq: i64,
    batch: usize,
    row: usize,
    /// The average size in bytes of a row in this row's record batch.
    bytes: usize,
}

/// The contents of one write.
struct CopyRequest {
    rows_ipc: Bytes,
    copies: CopiedRows,
}

/// Copies those of the rows `due` of `child` that are still in effect. Returns the index of the
/// last write.
#[tagma_macros::boxed]
pub(super) async fn copy_rows(
    context: &Context,
    parent: &TableSchema,
    child: &TableSchema,
    due: &RowSet,
) -> Result<LogIndex> {
    context.room.check()?;
    // Opening the producer starts a new epoch, which rejects any write of an earlier round that is
    // still in flight.
    let name = COPY_PRODUCER.to_owned();
    let opened = propose_accepted(&context.raft, Command::OpenProducer { name }, None).await?;
    let Outcome::Producer {
        id,
        epoch,
        mut last_sequence,
        ..
    } = opened.outcome
    else {
        let message = "unexpected outcome of opening a producer";
        return Err(Error::new(ErrorKind::Internal, message));
    };
    // Such a write may just have been committed, and its originals must not be copied again.
    context
        .served_at(opened.index, BACKPRESSURE_TIMEOUT)
        .await?;
    let catalog = &context.catalog();
    let ingest = IngestService::new(context.clone());
    let mut written = LogIndex::ZERO;
    for rows in parts(due) {
        let scan = RelatedScan {
            parent: parent.clone(),
            child: Some(child.clone()),
            rows: RelatedRows::Listed { rows },
        };
        let listed = context.router.scan_related(catalog, &scan).await?;
        let listed: Vec<Bytes> = listed.try_collect().await?;
        let loads = load_ranges(catalog, child);
        let split = move || {
            requests(listed, &loads).map_err(|error| Error::wrap(ErrorKind::Corrupt, &error))
        };
        for request in blocking(split).await? {
            last_sequence += 1;
            let write = RawWrite {
                rows_ipc: request.rows_ipc,
                copies: Some(request.copies),
                ..RawWrite::new(id, epoch, last_sequence, child.name.to_string())
            };
            until_stored(&context.served, BACKPRESSURE_TIMEOUT).await?;
            let queued = context
                .sequencer
                .enqueue(ingest.prepare(write).await?)
                .await?;
            written = SequencerHandle::answer(queued).await?.index;
            crash_point("children.after_copy");
        }
    }
    Ok(written)
}

/// `rows` in ascending parts of at most [`SCAN_ROWS`].
fn parts(rows: &RowSet) -> Vec<RowSet> {
    let mut rows = rows.iter();
    let next = || Some(RowSet::of(&Vec::from_iter(rows.by_ref().take(SCAN_ROWS))));
    let parts = std::iter::from_fn(next);
    parts.take_while(|part| !part.is_empty()).collect()
}

/// The ranges of `_seq` numbers of a table's loads, ascending.
fn load_ranges(catalog: &Catalog, table: &TableSchema) -> Vec<LoadRange> {
    let mut ranges = Vec::new();
    for (load, info) in catalog.loads_of(&table.name) {
        let own = info.rows_at.iter().flatten();
        ranges.extend(own.map(|&(start, end)| LoadRange { start, end, load }));
    }
    ranges.sort_unstable_by_key(|range| range.start);
    ranges
}

/// Divides the scanned rows into writes, each with rows of one load in their order of arrival.
fn requests(
    listed: Vec<Bytes>,
    loads: &[LoadRange],
) -> std::result::Result<Vec<CopyRequest>, ArrowError> {
    let mut batches: Vec<RecordBatch> = Vec::with_capacity(listed.len());
    let mut by_load: BTreeMap<Option<ProducerId>, Vec<ScannedRow>> = BTreeMap::new();
    for (batch, stream) in listed.into_iter().enumerate() {
        let stream_bytes = stream.len();
        let rows = from_ipc(stream)?;
        let bytes = stream_bytes / rows.num_rows().max(1);
        for (row, &seq) in numbers(&rows, HIDDEN_COLUMNS[1])?
            .values()
            .iter()
            .enumerate()
        {
            let range = loads.get(loads.partition_point(|range| range.end <= seq));
            let load = range
                .filter(|range| range.start <= seq)
                .map(|range| range.load);
            by_load.entry(load).or_default().push(ScannedRow {
                seq,
                batch,
                row,
                bytes,
            });
        }
        batches.push(rows);
    }
    let batches = Vec::from_iter(&batches);
    let mut requests = Vec::new();
    for (of, mut rows) in by_load {
        rows.sort_unstable_by_key(|row| row.seq);
        let mut rest = rows.as_slice();
        while !rest.is_empty() {
            let (own, later) = rest.split_at(request_rows(rest));
            let positions = Vec::from_iter(own.iter().map(|row| (row.batch, row.row)));
            let seqs = own.iter().map(|row| row.seq).collect();
            requests.push(CopyRequest {
                rows_ipc: to_ipc(&interleave_record_batch(&batches, &positions)?)?,
                copies: CopiedRows { of, seqs },
            });
            rest = later;
        }
    }
    Ok(requests)
}

/// How many of `rows` the next write takes: at least one.
fn request_rows(rows: &[ScannedRow]) -> usize {
    let mut bytes = 0;
    let fitting = rows.iter().take(REQUEST_ROWS).take_while(|row| {
        bytes += row.bytes;
        bytes <= REQUEST_BYTES
    });
    fitting.count().max(1)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{ArrayRef, Int64Array};

    use super::*;

    fn stream(seqs: Vec<i64>) -> Bytes {
        let column: ArrayRef = Arc::new(Int64Array::from(seqs));
        let rows = RecordBatch::try_from_iter([("_seq", column)]).expect("rows");
        to_ipc(&rows).expect("a stream")
    }

    #[test]
    fn copies_are_grouped_by_the_load_of_their_originals_in_order_of_arrival() {
        let range = |start, end, load| LoadRange {
            start,
            end,
            load: ProducerId(load),
        };
        let loads = [range(10, 20, 1), range(20, 30, 2), range(40, 50, 1)];
        let listed = vec![stream(vec![45, 20, 30]), stream(vec![19, 9, 50, 10])];
        let mut found = Vec::new();
        for request in requests(listed, &loads).expect("readable") {
            let rows = from_ipc(request.rows_ipc).expect("readable");
            let sent = numbers(&rows, "_seq").expect("a column").values().to_vec();
            assert_eq!(sent, request.copies.seqs);
            found.push((request.copies.of.map(|load| load.0), sent));
        }
        let expected = [
            (None, vec![9, 30, 50]),
            (Some(1), vec![10, 19, 45]),
            (Some(2), vec![20]),
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn a_write_is_limited_by_rows_and_bytes_but_never_empty() {
        let taken = |count: usize, bytes| {
            let row = |row| ScannedRow {
                seq: 0,
                batch: 0,
                row,
                bytes,
            };
            request_rows(&Vec::from_iter((0..count).map(row)))
        };
        assert_eq!(taken(REQUEST_ROWS + 1, 1), REQUEST_ROWS);
        assert_eq!(taken(9, REQUEST_BYTES / 4), 4);
        assert_eq!(taken(2, REQUEST_BYTES + 1), 1);
    }
}
