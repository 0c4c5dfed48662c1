//! Writes without rows, for tests of the sequencer.

use tagma_core::{
    LogIndex,
    catalog::{Catalog, ProducerId},
};
use tagma_identity::HashKey;
use tagma_journal::{PreparedWrite, Preparer, RawWrite, ReplayedLetters};

use crate::testing::documents;

const TABLE: &str = "table: t\nkind: reference\nkey: [id]\ncolumns: {id: text}\n";

/// A request without rows.
pub(super) fn empty_write(
    (producer, epoch): (ProducerId, u64),
    sequence: u64,
    table: &str,
) -> RawWrite {
    RawWrite::new(producer, epoch, sequence, table.to_owned())
}

/// A prepared write without rows, under epoch 1, whose size is set to `bytes`.
pub(super) fn write(producer: u64, sequence: u64, bytes: usize) -> PreparedWrite {
    let mut catalog = Catalog::default();
    for table in documents(TABLE).tables {
        let history = catalog.tables.entry(table.name.clone()).or_default();
        history.set(LogIndex::ZERO, Some(table));
    }
    let raw = RawWrite {
        // A dead-letter replay names its source itself, so the catalog needs no producer.
        letters: Some(ReplayedLetters {
            of: None,
            source: String::new(),
            letters: Default::default(),
        }),
        ..empty_write((ProducerId(producer), 1), sequence, "t")
    };
    let key = HashKey::from_bytes(&[5; 32]).expect("a key");
    let prepared = Preparer::new(&catalog, &key).prepare(raw);
    let mut write = prepared.expect("prepared");
    write.bytes = bytes;
    write
}
