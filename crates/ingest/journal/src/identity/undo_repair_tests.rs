//! A repair from the hidden columns alone, compared with one from whole rows.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, BinaryArray, Int64Array, RecordBatch, StringArray},
    ipc::writer::StreamWriter,
};
use tagma_cells::columns::numbers;
use tagma_core::{groups::ADDRESSED_BY_ONEID, id::WAITING, journal::decode_section};
use tagma_identity::{ForestChange, HashKey, RecordIdentifier, Records, Resolver, Rules};

use super::*;

fn key() -> HashKey {
    HashKey::from_bytes(&[5; 32]).expect("a key")
}

fn person(ordinal: u32) -> OneId {
    OneId::new(ShardId::new(1).expect("a shard"), ordinal)
}

/// The map after these records, with all merges applied. Each letter is an identifier.
fn resolve(records: &[&str]) -> IdentityMap {
    let mut map = IdentityMap::empty(key().fingerprint());
    for letters in records {
        let mut record = Records::new();
        record.push(letters.bytes().map(|letter| RecordIdentifier {
            type_number: 1,
            priority: 1,
            hash: key().hash(1, &[letter]),
        }));
        let mut placement = map.placement(1).expect("one shard");
        let resolved = Resolver::new()
            .resolve(&map, &mut placement, &Rules::default(), 7, &record)
            .expect("resolved");
        let mut applied = LayerBuilder::default();
        for merge in &resolved.merges {
            applied.change(ForestChange::Landed { loser: merge.loser });
        }
        for layer in [resolved.layer, applied.finish().expect("a layer")] {
            let index = map.index().next();
            map.push(index, Arc::new(layer), 7).expect("follows");
        }
    }
    map
}

/// A stream of (person, origin, identifier) rows; an empty identifier addresses a row by OneID.
fn table(name: &str, rows: &[(u32, u32, &str)], hidden_only: bool) -> (Name, Bytes) {
    let numbers = |values: Vec<i64>| -> ArrayRef { Arc::new(Int64Array::from(values)) };
    let ids = rows.iter().map(|(_, _, letter)| match *letter {
        "" => ADDRESSED_BY_ONEID.to_vec(),
        letter => key().hash(1, letter.as_bytes()).start().to_vec(),
    });
    let people = rows.iter().map(|row| person(row.0).get());
    let origins = rows.iter().map(|row| person(row.1).get());
    let mut columns = vec![
        ("oneid", numbers(people.collect())),
        ("_seq", numbers((1..).take(rows.len()).collect())),
        ("_origin", numbers(origins.collect())),
        ("_ids", Arc::new(BinaryArray::from_iter_values(ids))),
    ];
    if !hidden_only {
        let values = StringArray::from_iter_values(rows.iter().map(|row| row.2));
        let types = StringArray::from(vec!["letter"; rows.len()]);
        columns.push(("type", Arc::new(types)));
        columns.push(("value", Arc::new(values)));
    }
    let batch = RecordBatch::try_from_iter(columns).expect("rows");
    let mut stream = StreamWriter::try_new(Vec::new(), &batch.schema()).expect("a stream");
    stream.write(&batch).expect("written");
    let stream = stream.into_inner().expect("finished");
    (Name::new(name).expect("a name"), stream.into())
}

#[test]
fn hidden_columns_repair_all_people_whose_rows_do_not_move() {
    // The load is the last four records. It merges 2 into 1, creates 3, and creates 4 in order to
    // merge it into 0.
    let map = resolve(&["a", "b", "c", "bc", "d", "e", "aex"]);
    let orders = [(0, 0, "a"), (1, 1, "b"), (1, 2, "c")];
    let outcomes = [(0, 0, ""), (0, 4, ""), (1, 2, ""), (3, 3, "")];
    let identities = [&orders[..], &[(0, 0, "x"), (3, 3, "d"), (0, 4, "e")]].concat();
    let context = PeopleContext {
        shard_count: 1,
        types: [("letter".to_owned(), 1)].into(),
        forms: BTreeMap::new(),
        key: key(),
        children: BTreeSet::new(),
    };
    let repair = |people: &[u32], hidden_only| {
        let affected = AffectedPeople {
            load: ProducerId(1),
            people: people.iter().copied().map(person).collect(),
            read_at: map.index(),
            tables: vec![
                table(IDENTITIES, &identities, false),
                table("orders", &orders, hidden_only),
                table("outcomes", &outcomes, hidden_only),
            ],
            hidden_only,
        };
        let (built, skipped) = build_settling(&affected, &context, &map, (Term(1), 1)).unwrap();
        // The references to the sections have their checksums.
        let entry = built.map(|built| built.entry);
        let content = entry.map(|entry| (entry.operation, entry.sections, entry.identity));
        (content, skipped)
    };
    let operation = |gone, parted, identifiers| {
        let people = SettledPeople {
            gone,
            parted,
            identifiers,
            kept: 0,
        };
        let load = ProducerId(1);
        Some(PeopleOperation::Settle { load, people })
    };

    let (in_place, skipped) = repair(&[0, 1, 3], true);
    assert_eq!(skipped, [person(1)]);
    assert_eq!(repair(&[0, 3], false), (in_place.clone(), Vec::new()));
    assert_eq!(in_place.unwrap().0, operation(1, 0, 3));

    assert_eq!(repair(&[1], true), (None, vec![person(1)]));
    let (moved, skipped) = repair(&[1], false);
    assert_eq!(moved.unwrap().0, operation(0, 1, 0));
    assert!(skipped.is_empty());
}

#[test]
fn children_of_a_removed_person_wait() {
    // The load is the last three records. It creates 1, and creates 2 in order to merge it into 0.
    let map = resolve(&["a", "b", "c", "ac"]);
    let orders = [(0, 0, "a")];
    let lines = [(0, 0, ""), (0, 2, ""), (1, 1, "")];
    let identities = [(0, 0, "a"), (1, 1, "b"), (0, 2, "c")];
    let context = PeopleContext {
        shard_count: 1,
        types: [("letter".to_owned(), 1)].into(),
        forms: BTreeMap::new(),
        key: key(),
        children: [Name::new("lines").expect("a name")].into(),
    };
    let repair = |hidden_only| {
        let affected = AffectedPeople {
            load: ProducerId(1),
            people: vec![person(0), person(1)],
            read_at: map.index(),
            tables: vec![
                table(IDENTITIES, &identities, false),
                table("orders", &orders, hidden_only),
                table("lines", &lines, hidden_only),
            ],
            hidden_only,
        };
        build_settling(&affected, &context, &map, (Term(1), 1)).unwrap()
    };
    let (built, skipped) = repair(true);
    assert!(built.is_none(), "their lines must be read whole");
    assert_eq!(skipped, [person(0), person(1)]);

    let object = repair(false).0.expect("an entry").object;
    let (_, part) = &object.layout.sections[0];
    let bytes = &object.bytes[part.offset as usize..][..part.length as usize];
    let mut moved = decode_section(bytes).expect("a section").moved.into_iter();
    let lines = moved.find(|(table, _)| table.as_str() == "lines");
    let lines = tagma_cells::from_ipc(Bytes::copy_from_slice(lines.unwrap().1)).unwrap();
    let values = |name: &str| numbers(&lines, name).unwrap().values().to_vec();
    assert_eq!(values("oneid"), [WAITING; 2]);
    assert_eq!(values("_seq"), [2, 3]);
}
