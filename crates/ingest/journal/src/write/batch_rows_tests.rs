//! Compares the layout of plain writes with that of the general path.

use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array, RecordBatch};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use tagma_core::{
    LogIndex,
    document::{Document, parse_documents},
    journal::section_pieces,
};
use tagma_identity::{IdentityMap, Records, Resolver, Rules};

use super::*;
use crate::write::{build::created_people, fixture};

const SHARDS: u16 = 3;
/// A person has one member number, so that some rows lose an identifier.
const TYPES: &str = "identifier: member\npriority: 1\nunique: true\n---\n\
                     identifier: device\npriority: 2\n";

/// A row has a member number, a device, or both.
fn random_write(random: &mut StdRng) -> PreparedWrite {
    let mut write = fixture::write(1, 1, 0);
    let rows = random.random_range(1..30);
    let values: ArrayRef = Arc::new(Int64Array::from_iter_values(0..rows));
    write.columns = RecordBatch::try_from_iter([("value", values)]).expect("one column");
    write.source_rows = (0..rows.cast_unsigned()).collect();
    for _ in 0..rows {
        let first = random.random_range(1..=2);
        let last = if random.random_bool(0.2) { 2 } else { first };
        for kind in first..=last {
            let identifier = fixture::identifier(kind, random.random_range(0..150));
            write.identifiers.push(identifier);
        }
        write.ends.push(write.identifiers.len());
    }
    write
}

/// The requests and the bytes of each section, and the number of plain writes.
fn lay_out(
    writes: &[PreparedWrite],
    resolved: &Resolved,
    is_row_by_row: bool,
) -> ((Vec<BatchRequest>, Vec<Vec<u8>>), usize) {
    let names = [(1, "member"), (2, "device")];
    let names = BTreeMap::from(names.map(|(n, name)| (n, Name::new(name).expect("a name"))));
    let mut batch = BatchRows::new(SHARDS, 1, resolved, &names);
    let (mut rest, mut requests, mut plain) = (&resolved.resolutions[..], Vec::new(), 0);
    for write in writes {
        let own = rest.split_off(..write.ends.len()).expect("one per row");
        plain += usize::from(batch.is_plain(write, own));
        let added = if is_row_by_row {
            batch.add_row_by_row(write, own)
        } else {
            batch.add(write, own)
        };
        requests.push(added.expect("added"));
    }
    let drafts = batch.finish(&created_people(resolved.layer.people()), &[]);
    let sections = drafts.and_then(SectionDrafts::encode).expect("encoded");
    let bytes = sections
        .values()
        .map(|parts| section_pieces(parts).concat());
    ((requests, bytes.collect()), plain)
}

/// Each identifier of the layer after the first record that names it and does not lose it.
fn first_mentions(records: &Records, resolved: &Resolved) -> Vec<(u32, IdentifierHash)> {
    let hash_at = |position: usize| records.identifiers()[position].hash;
    let mention = |hash| {
        let keeps = |record: &usize| {
            let mut lost = resolved
                .dropped
                .iter()
                .filter(|one| one.record as usize == *record);
            records.range(*record).any(|at| hash_at(at) == hash)
                && !lost.any(|one| hash_at(one.identifier as usize) == hash)
        };
        ((0..records.len()).find(keeps).expect("named") as u32, hash)
    };
    let mut mentions = Vec::from_iter(resolved.layer.identifiers().map(|new| mention(new.hash)));
    mentions.sort_unstable();
    mentions
}

#[test]
fn plain_writes_give_the_bytes_of_the_general_path() {
    let documents = parse_documents(TYPES, "test.yaml").expect("valid");
    let types = Vec::from_iter((1..).zip(documents).map(|(number, one)| match one {
        Document::Identifier(spec) => spec.into_type(number, 2),
        _ => panic!("an identifier type"),
    }));
    let (mut plain, mut dropped, mut merges) = (0, 0, 0);
    for seed in 0..8 {
        let mut random = StdRng::seed_from_u64(seed);
        let mut map = IdentityMap::empty(fixture::write(1, 1, 0).key.fingerprint());
        for index in 1..=6 {
            let writes = Vec::from_iter((0..4).map(|_| random_write(&mut random)));
            let mut records = Records::new();
            for write in &writes {
                for row in 0..write.ends.len() {
                    records.push(write.identifiers_of(row).iter().map(|one| one.identifier));
                }
            }
            let (mut placement, rules) =
                (map.placement(SHARDS).expect("valid"), Rules::new(&types));
            let resolved = Resolver::new().resolve(&map, &mut placement, &rules, 0, &records);
            let resolved = resolved.expect("resolved");
            let (found, count) = lay_out(&writes, &resolved, false);
            let (expected, _) = lay_out(&writes, &resolved, true);
            assert!(found == expected, "seed {seed}, batch {index}");
            let mut attached = resolved.attached.clone();
            attached.sort_unstable();
            assert_eq!(attached, first_mentions(&records, &resolved), "seed {seed}");
            plain += count;
            dropped += resolved.dropped.len();
            merges += resolved.merges.len();
            let layer = Arc::new(resolved.layer);
            map.push(LogIndex(index), layer, 0).expect("pushed");
        }
    }
    assert!(plain > 20 && dropped > 20 && merges > 20);
}
