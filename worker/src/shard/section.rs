//! Decodes a shard's section of a journal entry: the people created, and the rows with their hidden
//! columns.
//!
//! Computes `_seq` (from the entry's index and `_row`) and `_from`, and validates the received
//! bytes. Other columns are kept as they arrive, because the catalog, which declares them, is not
//! available here.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, Int64Array, RecordBatch, new_null_array};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Field, Int64Type, Schema};
use arrow::error::ArrowError;
use tagma_core::catalog::CreatedPeople;
use tagma_core::id::{Owners, RowSeq};
use tagma_core::journal::{
    self, DeletionStep, ErasedData, PeopleMoves, Retraction, decode_section,
};
use tagma_core::row_changes::RowChange;
use tagma_core::schema::{HIDDEN_COLUMNS, Name};
use tagma_core::{ErrorKind, LogIndex, OneId, ShardId};
use tagma_sql::columns::null_numbers;
use tagma_sql::{hidden_data_type, ipc_batches, unpack_columns};

use super::state::HotRows;

const ROW: &str = "_row";

/// Bytes per row of `_seq` and `_from`, which are allocated in addition to the Arrow IPC stream.
const ADDED_ROW_BYTES: usize = 16;

/// Estimated bytes of a column's array, buffer handles and field, whatever its length. In a batch
/// of a few rows, these take more memory than the Arrow IPC stream.
const COLUMN_OVERHEAD_BYTES: usize = 320;

/// The changes that one journal entry makes to a shard.
#[derive(Debug, Clone, Default)]
pub struct Section {
    /// People that it creates.
    pub created: Option<CreatedPeople>,
    /// Its other changes to people, from merges and unmerges.
    pub people: PeopleMoves,
    /// Its rows by table. A table may appear twice: for new rows and for rows that move in.
    pub tables: Vec<(Name, HotRows)>,
    /// Earlier rows that this entry undoes.
    pub retracted: Option<Retraction>,
    /// Dead letters that were replayed, as half-open ranges of `_seq`.
    pub reread: Vec<(i64, i64)>,
    /// A step in the deletion of a table.
    pub deletion: Option<DeletionStep>,
    /// Rows that are deleted, replaced or outranked.
    pub row_changes: Vec<RowChange>,
    /// The erased people and rows, which no longer exist at any index.
    pub erased: Option<ErasedData>,
}

/// Why a shard's section of a journal entry is invalid.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The checksum does not match.
    #[error("its checksum is {found:08x}, expected {expected:08x}")]
    Checksum {
        /// The checksum of the received bytes.
        found: u32,
        /// The checksum that was sent with them.
        expected: u32,
    },
    /// The section's metadata is corrupt.
    #[error("its metadata cannot be decoded")]
    Outline(#[from] journal::Error),
    /// A table's Arrow stream is corrupt.
    #[error("its rows of table `{table}` cannot be decoded")]
    Stream {
        /// The table.
        table: Name,
        /// The decoding error.
        #[source]
        source: ArrowError,
    },
    /// A table's rows fail validation.
    #[error("its rows of table `{table}` are invalid: {reason}")]
    Rows {
        /// The table.
        table: Name,
        /// What is wrong.
        reason: String,
    },
    /// The section creates people in another shard.
    #[error("it creates people in a different shard ({found})")]
    Shard {
        /// The shard that the section names.
        found: ShardId,
    },
}

impl Error {
    /// Corrupt, or Incompatible for a newer format.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Outline(error) => error.kind(),
            _ => ErrorKind::Corrupt,
        }
    }
}

/// Verifies and decodes the section of `shard` in entry `index`.
///
/// # Errors
/// See [`Error`]: the bytes are not a valid section of this shard.
pub(super) fn decode(
    shard: ShardId,
    index: LogIndex,
    bytes: &[u8],
    crc: u32,
) -> Result<Section, Error> {
    let found = crc32c::crc32c(bytes);
    if found != crc {
        return Err(Error::Checksum {
            found,
            expected: crc,
        });
    }
    let outline = decode_section(bytes)?;
    if let Some(created) = outline.created.filter(|created| created.shard != shard) {
        return Err(Error::Shard {
            found: created.shard,
        });
    }
    let mut section = Section {
        created: outline.created,
        people: outline.people,
        tables: Vec::with_capacity(outline.tables.len()),
        retracted: outline.retracted,
        reread: outline.reread,
        deletion: outline.deletion,
        row_changes: outline.row_changes,
        erased: outline.erased,
    };
    let new = outline
        .tables
        .into_iter()
        .map(|(name, s)| (name, s, Arrival::New));
    let moved = outline
        .moved
        .into_iter()
        .map(|(name, s)| (name, s, Arrival::Moved));
    for (name, stream, arrival) in new.chain(moved) {
        let rows = decode_rows((shard, index), &name, stream, arrival)?;
        if rows.rows > 0 {
            section.tables.push((name, rows));
        }
    }
    Ok(section)
}

/// How rows come to the shard.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Arrival {
    /// Newly loaded rows, whose `_seq` derives from this entry.
    New,
    /// Rows moved from other people. They keep their `_seq`, and are visible here from this entry
    /// on.
    Moved,
}

fn decode_rows(
    (shard, index): (ShardId, LogIndex),
    table: &Name,
    stream: &[u8],
    arrival: Arrival,
) -> Result<HotRows, Error> {
    let damaged = |source| Error::Stream {
        table: table.clone(),
        source,
    };
    // Decode into a copy, so that the long-lived rows do not keep the whole message in memory.
    let (_, read) = ipc_batches(stream).map_err(damaged)?;
    let (mut batches, mut bytes) = (Vec::with_capacity(read.len()), stream.len());
    for batch in read {
        if batch.num_rows() > 0 {
            let (batch, unpacked_bytes) = unpack_columns(batch).map_err(damaged)?;
            bytes += unpacked_bytes;
            let stored = with_hidden((shard, index), &batch, arrival);
            batches.push(stored.map_err(|reason| Error::Rows {
                table: table.clone(),
                reason,
            })?);
        }
    }
    let rows: usize = batches.iter().map(RecordBatch::num_rows).sum();
    let columns: usize = batches.iter().map(RecordBatch::num_columns).sum();
    Ok(HotRows {
        index,
        rows,
        batches,
        bytes: bytes + rows * ADDED_ROW_BYTES + columns * COLUMN_OVERHEAD_BYTES,
    })
}

/// `batch` with [`HIDDEN_COLUMNS`] first and without `_row`.
fn with_hidden(
    (shard, index): (ShardId, LogIndex),
    batch: &RecordBatch,
    arrival: Arrival,
) -> Result<RecordBatch, String> {
    let [oneid_name, seq_name, from_name, origin_name, ids_name] = HIDDEN_COLUMNS;
    let oneid = whole_numbers(batch, oneid_name)?;
    check_owner(shard, oneid)?;
    let rows = batch.num_rows();
    let (seq, from): (Int64Array, ArrayRef) = match arrival {
        Arrival::New => (
            arrivals(index, whole_numbers(batch, ROW)?)?,
            null_numbers(rows),
        ),
        Arrival::Moved => (
            earlier(index, whole_numbers(batch, seq_name)?)?,
            Arc::new(Int64Array::from_value(index.0.cast_signed(), rows)),
        ),
    };
    let seq: ArrayRef = Arc::new(seq);
    let origin = match batch.column_by_name(origin_name) {
        Some(_) => Arc::new(numbers(batch, origin_name)?.clone()) as ArrayRef,
        None => null_numbers(rows),
    };
    let oneid = Arc::new(oneid.clone()) as ArrayRef;
    let mut columns = vec![oneid, seq, from, origin, identifiers(batch, ids_name)?];
    let mut fields: Vec<Arc<Field>> = [
        (oneid_name, false),
        (seq_name, false),
        (from_name, true),
        (origin_name, true),
        (ids_name, true),
    ]
    .map(|(name, nullable)| Arc::new(Field::new(name, hidden_data_type(name), nullable)))
    .to_vec();
    for (field, column) in batch.schema().fields().iter().zip(batch.columns()) {
        let name = field.name().as_str();
        if name != ROW && !HIDDEN_COLUMNS.contains(&name) {
            let (field, column) = as_stored(field, column)?;
            fields.push(field);
            columns.push(column);
        }
    }
    RecordBatch::try_new(Arc::new(Schema::new(fields)), columns).map_err(|e| e.to_string())
}

/// The column of each row's identifiers; all null if the entry predates it or the rows have no
/// person.
fn identifiers(batch: &RecordBatch, name: &str) -> Result<ArrayRef, String> {
    let wanted = hidden_data_type(name);
    match batch.column_by_name(name) {
        None => Ok(new_null_array(&wanted, batch.num_rows())),
        Some(column) if *column.data_type() == wanted => Ok(Arc::clone(column)),
        Some(column) => {
            let found = column.data_type();
            Err(format!(
                "column `{name}` has type {found}, expected {wanted}"
            ))
        }
    }
}

/// Casts integers of any width to Int64, as they are stored. Other columns are unchanged.
fn as_stored(field: &Arc<Field>, column: &ArrayRef) -> Result<(Arc<Field>, ArrayRef), String> {
    if !field.data_type().is_integer() || *field.data_type() == DataType::Int64 {
        return Ok((Arc::clone(field), Arc::clone(column)));
    }
    let stored = cast(column, &DataType::Int64).map_err(|error| error.to_string())?;
    let nullable = field.is_nullable() || stored.null_count() > 0;
    let field = Field::new(field.name(), DataType::Int64, nullable);
    Ok((Arc::new(field), stored))
}

fn numbers<'a>(batch: &'a RecordBatch, name: &str) -> Result<&'a Int64Array, String> {
    let column = batch.column_by_name(name);
    let column = column.ok_or_else(|| format!("column `{name}` is missing"))?;
    column.as_primitive_opt::<Int64Type>().ok_or_else(|| {
        format!(
            "column `{name}` has type {}, expected Int64",
            column.data_type()
        )
    })
}

fn whole_numbers<'a>(batch: &'a RecordBatch, name: &str) -> Result<&'a Int64Array, String> {
    let column = numbers(batch, name)?;
    match column.null_count() {
        0 => Ok(column),
        nulls => Err(format!("column `{name}` is null in {nulls} rows")),
    }
}

/// Checks that each row belongs to a person of the shard or to a guest, waits for its parent row,
/// or has no person (OneID 0).
fn check_owner(shard: ShardId, oneid: &Int64Array) -> Result<(), String> {
    let of_shard = |raw: i64| OneId::from_i64(raw).is_some_and(|id| id.shard() == shard);
    let has_no_person = |raw: i64| Owners::Waiting.includes(raw) || Owners::Guests.includes(raw);
    let mut oneids = oneid.values().iter();
    match oneids.find(|raw| !of_shard(**raw) && !has_no_person(**raw)) {
        None => Ok(()),
        Some(raw) => Err(format!("oneid {raw} belongs to a different shard")),
    }
}

fn arrivals(index: LogIndex, rows: &Int64Array) -> Result<Int64Array, String> {
    let mut arrivals = Vec::with_capacity(rows.len());
    for row in rows.values() {
        let seq = u32::try_from(*row)
            .ok()
            .and_then(|row| RowSeq::new(index, row));
        let Some(RowSeq(seq)) = seq else {
            return Err(format!("row {row} of the entry is out of range"));
        };
        arrivals.push(seq);
    }
    Ok(Int64Array::from(arrivals))
}

/// Checks that the `_seq` of every moved row precedes the entry.
fn earlier(index: LogIndex, seqs: &Int64Array) -> Result<Int64Array, String> {
    let is_earlier = |seq: &&i64| (0..index.0).contains(&RowSeq(**seq).index().0);
    match seqs.values().iter().find(|seq| !is_earlier(seq)) {
        None => Ok(seqs.clone()),
        Some(seq) => Err(format!(
            "sequence number {seq} of a moved row does not precede the entry"
        )),
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::id::{DETACHED, GUEST_SLOTS, WAITING};

    use super::*;

    #[test]
    fn a_shard_accepts_its_people_guests_and_waiting_rows() {
        let accepts = |raw: i64| check_owner(ShardId::FIRST, &Int64Array::from(vec![raw])).is_ok();
        let own = OneId::new(ShardId::FIRST, 7).get();
        for raw in [0, WAITING, DETACHED, GUEST_SLOTS.start, own] {
            assert!(accepts(raw), "{raw}");
        }
        for raw in [-1, DETACHED + 1, GUEST_SLOTS.end, own + (1 << 32)] {
            assert!(!accepts(raw), "{raw}");
        }
    }
}
