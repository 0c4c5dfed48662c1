//! The hidden columns that the journal stores with every row: OneID, row number, origin and
//! identifier marks.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, BinaryArray, Int64Array, RecordBatch},
    buffer::OffsetBuffer,
    datatypes::{DataType, Field, Schema},
    error::ArrowError,
};
use tagma_core::{
    OneId,
    groups::{ADDRESSED_BY_ONEID, MARK_BYTES},
    schema::HIDDEN_COLUMNS,
};
use tagma_identity::IdentifierHash;

/// The hidden columns of rows.
#[derive(Debug, Default)]
pub(super) struct HiddenColumns {
    oneids: Vec<i64>,
    /// `_row` of new rows, `_seq` of those that move.
    rows: Vec<i64>,
    moves: bool,
    origins: Vec<Option<i64>>,
    ids: Ids,
}

/// The column `_ids`: for all rows, or for none.
#[derive(Debug, Default)]
struct Ids {
    bytes: Vec<u8>,
    /// Of each row, in bytes.
    lengths: Vec<usize>,
}

impl HiddenColumns {
    /// Of rows that keep the `_seq` that they have.
    pub(super) fn of_moved() -> Self {
        Self {
            moves: true,
            ..Self::default()
        }
    }

    /// A row that goes to `oneid` and came in under `origin`.
    pub(crate) fn push(&mut self, oneid: OneId, row: i64, origin: OneId) {
        self.oneids.push(oneid.get());
        self.rows.push(row);
        self.origins.push((origin != oneid).then_some(origin.get()));
    }

    /// What the row that was pushed last is known by.
    pub(crate) fn name(&mut self, identifiers: impl IntoIterator<Item = IdentifierHash>) {
        self.ids.push(identifiers);
    }

    /// Marks the row that was pushed last as addressed by OneID.
    pub(super) fn mark_addressed(&mut self) {
        self.ids.bytes.extend_from_slice(ADDRESSED_BY_ONEID);
        self.ids.lengths.push(ADDRESSED_BY_ONEID.len());
    }

    /// A row of nobody.
    pub(super) fn push_nobody(&mut self, row: i64) {
        self.oneids.push(0);
        self.rows.push(row);
        self.origins.push(None);
    }

    /// `oneid`, `_row` or `_seq`, `_origin`, and `_ids` where rows have been named, before the
    /// columns.
    ///
    /// # Errors
    /// Where there are not as many rows.
    pub(crate) fn before(self, columns: &RecordBatch) -> Result<RecordBatch, ArrowError> {
        let [_, seq, ..] = HIDDEN_COLUMNS;
        let number = if self.moves { seq } else { "_row" };
        let mut fields = vec![
            Arc::new(Field::new("oneid", DataType::Int64, false)),
            Arc::new(Field::new(number, DataType::Int64, false)),
            Arc::new(Field::new("_origin", DataType::Int64, true)),
        ];
        fields.extend(columns.schema().fields().iter().cloned());
        let mut arrays: Vec<ArrayRef> = vec![
            Arc::new(Int64Array::from(self.oneids)),
            Arc::new(Int64Array::from(self.rows)),
            Arc::new(Int64Array::from(self.origins)),
        ];
        arrays.extend(columns.columns().iter().cloned());
        if !self.ids.lengths.is_empty() {
            let [.., ids] = HIDDEN_COLUMNS;
            fields.push(Arc::new(Field::new(ids, DataType::Binary, true)));
            arrays.push(Arc::new(self.ids.into_array()));
        }
        RecordBatch::try_new(Arc::new(Schema::new(fields)), arrays)
    }
}

impl Ids {
    fn push(&mut self, identifiers: impl IntoIterator<Item = IdentifierHash>) {
        let start = self.bytes.len();
        for hash in identifiers {
            self.bytes.extend_from_slice(&hash.start());
        }
        let (own, _) = self.bytes[start..].as_chunks_mut::<MARK_BYTES>();
        own.sort_unstable();
        self.lengths.push(self.bytes.len() - start);
    }

    fn into_array(self) -> BinaryArray {
        let offsets = OffsetBuffer::from_lengths(self.lengths);
        BinaryArray::new(offsets, self.bytes.into(), None)
    }
}
