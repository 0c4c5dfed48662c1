//! A prepared write without rows, for tests.

use std::sync::Arc;

use arrow::{array::RecordBatch, datatypes::Schema};
use tagma_core::{
    catalog::ProducerId,
    schema::{Name, TableKind, TableSchema},
    time::Zone,
};
use tagma_identity::{HashKey, RecordIdentifier};

use super::request::{PreparedWrite, RawWrite, RowIdentifier};

/// An identifier whose priority is its type's number, and whose value is empty.
pub(crate) fn identifier(type_number: u16, number: u32) -> RowIdentifier {
    let key = HashKey::from_bytes(&[1; 32]).expect("a key");
    let identifier = RecordIdentifier {
        type_number,
        priority: type_number,
        hash: key.hash(type_number, &number.to_le_bytes()),
    };
    RowIdentifier {
        identifier,
        value: (0, 0),
    }
}

/// A write under epoch 1 that counts as `bytes`.
pub(crate) fn write(producer: u64, sequence: u64, bytes: usize) -> PreparedWrite {
    let table = TableSchema {
        ..TableSchema::new(Name::new("t").expect("a name"), TableKind::Events)
    };
    let raw = RawWrite::new(ProducerId(producer), 1, sequence, "t".to_owned());
    PreparedWrite {
        account_type: None,
        level: 0,
        producer: ProducerId(producer),
        epoch: 1,
        sequence,
        source: String::new(),
        table: Arc::new(table),
        relations: Default::default(),
        columns: RecordBatch::new_empty(Arc::new(Schema::empty())),
        source_rows: Vec::new(),
        request_rows: Vec::new(),
        identifiers: Vec::new(),
        values: String::new(),
        ends: Vec::new(),
        deleted: Vec::new(),
        dead: Vec::new(),
        suppressed: 0,
        suppressed_letters: Vec::new(),
        counts: None,
        covers: None,
        bytes,
        copies: 1,
        raw: Arc::new(raw),
        types: imbl::OrdMap::new(),
        key: HashKey::from_bytes(&[1; 32]).expect("a key"),
        zone: Zone::UTC,
    }
}
