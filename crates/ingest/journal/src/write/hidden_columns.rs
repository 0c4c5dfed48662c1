//! The hidden columns that the journal stores with every row: OneID, row number, origin and
//! identifier marks.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, BinaryArray, BooleanBufferBuilder, Int64Array, RecordBatch},
    buffer::OffsetBuffer,
    datatypes::{DataType, Field, Schema},
    error::ArrowError,
};
use tagma_cells::columns::null_numbers;
use tagma_core::{
    OneId,
    groups::{ADDRESSED_BY_ONEID, DeletedAccount, MARK_BYTES},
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
    /// The position and origin of each row whose origin is not its OneID.
    origins: Vec<(usize, i64)>,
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

    /// Reserves memory for `rows` more rows with one identifier each.
    pub(super) fn reserve(&mut self, rows: usize) {
        self.oneids.reserve(rows);
        self.rows.reserve(rows);
        self.ids.bytes.reserve(rows * MARK_BYTES);
        self.ids.lengths.reserve(rows);
    }

    /// A row that goes to `oneid` and came in under `origin`.
    #[inline]
    pub(crate) fn push(&mut self, oneid: OneId, row: i64, origin: OneId) {
        if origin != oneid {
            self.origins.push((self.rows.len(), origin.get()));
        }
        self.oneids.push(oneid.get());
        self.rows.push(row);
    }

    /// What the row that was pushed last is known by.
    pub(crate) fn name(&mut self, identifiers: impl IntoIterator<Item = IdentifierHash>) {
        self.ids.push(identifiers);
    }

    /// Limits the deletion that was named last to the rows that name `account`.
    pub(super) fn limit_deletion(&mut self, account: IdentifierHash) {
        let DeletedAccount(suffix) = DeletedAccount::new(account.start());
        if let Some(length) = self.ids.lengths.last_mut() {
            self.ids.bytes.extend(suffix);
            *length += suffix.len();
        }
    }

    /// Marks the row that was pushed last as addressed by OneID.
    pub(super) fn mark_addressed(&mut self) {
        self.ids.bytes.extend_from_slice(ADDRESSED_BY_ONEID);
        self.ids.lengths.push(ADDRESSED_BY_ONEID.len());
    }

    /// A row of nobody.
    pub(super) fn push_nobody(&mut self, row: i64) {
        self.push_unowned(0, row);
    }

    /// A row whose `oneid` is no person's: a guest's row, or a child that waits.
    pub(super) fn push_unowned(&mut self, oneid: i64, row: i64) {
        self.oneids.push(oneid);
        self.rows.push(row);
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
        let origins = sparse(self.rows.len(), &self.origins);
        let mut arrays: Vec<ArrayRef> = vec![
            Arc::new(Int64Array::from(self.oneids)),
            Arc::new(Int64Array::from(self.rows)),
            origins,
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

/// A column of `rows` rows that is null except at the positions of `values`.
fn sparse(rows: usize, values: &[(usize, i64)]) -> ArrayRef {
    if values.is_empty() {
        return null_numbers(rows);
    }
    let (mut dense, mut valid) = (vec![0; rows], BooleanBufferBuilder::new(rows));
    valid.append_n(rows, false);
    for (row, value) in values {
        dense[*row] = *value;
        valid.set_bit(*row, true);
    }
    Arc::new(Int64Array::new(dense.into(), Some(valid.finish().into())))
}

impl Ids {
    #[inline]
    fn push(&mut self, identifiers: impl IntoIterator<Item = IdentifierHash>) {
        let start = self.bytes.len();
        for hash in identifiers {
            self.bytes.extend_from_slice(&hash.start());
        }
        let (own, _) = self.bytes[start..].as_chunks_mut::<MARK_BYTES>();
        if own.len() > 1 {
            own.sort_unstable();
        }
        self.lengths.push(self.bytes.len() - start);
    }

    fn into_array(self) -> BinaryArray {
        let offsets = OffsetBuffer::from_lengths(self.lengths);
        BinaryArray::new(offsets, self.bytes.into(), None)
    }
}
