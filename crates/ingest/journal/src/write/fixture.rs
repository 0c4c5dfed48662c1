//! Catalogs, requests and prepared writes for tests.

use std::sync::Arc;

use arrow::{array::RecordBatch, datatypes::Schema};
use tagma_core::{
    Term,
    catalog::{ApplyDocuments, Catalog, Command, CreateCluster, Entry, ProducerId},
    document::{Document, parse_documents},
    schema::{Name, TableKind, TableSchema},
    time::Zone,
};
use tagma_identity::{HashKey, RecordIdentifier};

use super::request::{PreparedWrite, RawWrite, RowIdentifier};
use crate::{RowValue, SingleRow};

/// The catalog of a new cluster at a feature level.
pub(crate) fn cluster(shard_count: u16, zone: &str, level: u32) -> Catalog {
    let create = CreateCluster {
        cluster_id: "c".to_owned(),
        shard_count,
        key_fingerprint: "f".to_owned(),
        zone: zone.to_owned(),
        is_zone_chosen: false,
    };
    let mut catalog = Catalog::default();
    apply(&mut catalog, Command::CreateCluster(create));
    apply(&mut catalog, Command::RaiseLevel { level });
    catalog
}

/// The identifier types and tables of `yaml`.
pub(crate) fn documents(yaml: &str) -> ApplyDocuments {
    let mut documents = ApplyDocuments {
        chain: 1,
        ..ApplyDocuments::default()
    };
    for document in parse_documents(yaml, "test.yaml").expect("documents") {
        match document {
            Document::Identifier(spec) => documents.identifiers.push(spec.into_type(0, 1)),
            Document::Table(table) => documents.tables.push(table),
            _ => panic!("an identifier type or a table"),
        }
    }
    documents
}

/// Applies `documents`, and opens the producer of [`request`].
pub(crate) fn declare(catalog: &mut Catalog, documents: ApplyDocuments) {
    apply(catalog, Command::Apply(Box::new(documents)));
    apply(catalog, Command::OpenProducer { name: "p".into() });
}

fn apply(catalog: &mut Catalog, command: Command) {
    let entry = Entry {
        stamp: 1,
        request: None,
        command,
    };
    let outcome = catalog.apply(catalog.applied.next(), Term(1), &entry);
    assert!(!outcome.is_refusal(), "{outcome:?}");
}

/// A request with a row for each `column=value column=value …`.
pub(crate) fn request(table: &str, rows: &[&str]) -> RawWrite {
    let cell = |pair: &str| match pair.split_once('=').expect("a pair") {
        ("_deleted", _) => ("_deleted".to_owned(), RowValue::Bool(true)),
        (name, value) => (name.to_owned(), RowValue::Text(value.to_owned())),
    };
    let rows = rows.iter();
    RawWrite {
        rows: Vec::from_iter(rows.map(|row| SingleRow(row.split(' ').map(cell).collect()))),
        ..RawWrite::new(ProducerId(1), 1, 1, table.to_owned())
    }
}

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
