//! The stored encoding of entries and catalogs.

use super::{arrival_times::entry_at, *};

#[test]
fn catalogs_and_entries_survive_their_bytes() {
    let mut log = Log::new();
    log.apply(Command::OpenProducer { name: "p".into() });
    log.apply(batch(1, 0, vec![]));
    let bytes = codec::encode_catalog(&log.catalog);
    assert_eq!(
        codec::decode_catalog(&bytes).expect("just written"),
        log.catalog
    );
    for cut in 0..bytes.len() {
        assert!(
            codec::decode_catalog(&bytes[..cut]).is_err(),
            "cut at {cut}"
        );
    }
}

#[cfg(feature = "failpoints")]
#[test]
fn known_bug_a_snapshot_without_producers_is_found() {
    let test = catalogs_and_entries_survive_their_bytes;
    crate::known_bug::is_found("bug.snapshots_without_producers", test);
}

#[test]
fn golden_bytes_of_an_entry() {
    let command = Command::OpenProducer { name: "p".into() };
    let entry = entry_at(7, command);
    let golden: &[u8] = b"\x01\x83\xa5stamp\x07\xa7request\xc0\xa7command\
        \x81\xacOpenProducer\x81\xa4name\xa1p";
    assert_eq!(codec::encode_entry(&entry), golden);
    assert_eq!(codec::decode_entry(golden).expect("for ever"), entry);
}

#[test]
fn golden_bytes_of_a_batch_without_and_with_positions() {
    let Command::Batch(mut plain) = batch(1, 0, vec![]) else {
        panic!("no batch");
    };
    let entry = |command| entry_at(7, command);
    let golden: &[u8] = b"\x01\x83\xa5stamp\x07\xa7request\xc0\xa7command\x81\xa5Batch\x89\
        \xa5chain\x01\xa6object\x82\xa3key\xa9journal/1\xa5bytes\x01\xa5nonce\xdc\x00\x10\
        \x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\x07\xa8sections\x91\x92\x01\
        \x83\xa6offset\x40\xa6length\x08\xa6crc32c\x09\xa8identity\xc0\xa7created\x91\
        \x83\xa5shard\x01\xa5first\x00\xa5count\x03\xa7decided\xc4\x00\xa5rules\x86\
        \xa6merged\x00\xa5limit\x00\xa6unique\x00\xa5guard\x00\xabquarantined\x00\xa6barred\x00\
        \xa8requests\x90";
    let before = entry(Command::Batch(plain.clone()));
    let bytes = codec::encode_entry(&before);
    assert_eq!(
        bytes.escape_ascii().to_string(),
        golden.escape_ascii().to_string()
    );
    assert_eq!(codec::decode_entry(golden).expect("for ever"), before);

    plain.positions = vec![(ProducerId(1), "42".to_owned())];
    let told = entry(Command::Batch(plain));
    let mut golden = golden.to_vec();
    let fields = golden.iter().position(|byte| *byte == 0x89).expect("a map");
    golden[fields] += 1;
    golden.extend(b"\xa9positions\x91\x92\x01\xa242");
    assert_eq!(codec::encode_entry(&told), golden);
    assert_eq!(codec::decode_entry(&golden).expect("for ever"), told);
}

#[test]
fn golden_bytes_of_letters_that_expire_without_and_with_a_decision() {
    let entry = |expired| {
        let command = Command::ExpireLetters {
            kept_us: 9,
            expired,
        };
        entry_at(7, command)
    };
    let early: &[u8] = b"\x01\x83\xa5stamp\x07\xa7request\xc0\xa7command\
        \x81\xadExpireLetters\x81\xa7kept_us\x09";
    assert_eq!(codec::encode_entry(&entry(None)), early);
    assert_eq!(codec::decode_entry(early).expect("for ever"), entry(None));

    let decided = entry(Some(Expired {
        through: LogIndex(5),
        stamp: 6,
    }));
    let golden: &[u8] = b"\x01\x83\xa5stamp\x07\xa7request\xc0\xa7command\
        \x81\xadExpireLetters\x82\xa7kept_us\x09\xa7expired\x82\xa7through\x05\xa5stamp\x06";
    assert_eq!(codec::encode_entry(&decided), golden);
    assert_eq!(codec::decode_entry(golden).expect("for ever"), decided);
}

/// Re-resolution is serialized under the name "replay", which must never change.
#[test]
fn golden_bytes_of_people_resolved_anew() {
    let mut log = Log::new();
    let encoded = |command: &Command| {
        let entry = entry_at(7, command.clone());
        let bytes = codec::encode_entry(&entry);
        assert_eq!(codec::decode_entry(&bytes).expect("just written"), entry);
        bytes
    };
    let holds = |bytes: &[u8], part: &[u8]| bytes.windows(part.len()).any(|here| here == part);

    let begin = Command::BeginReresolve;
    assert!(holds(&encoded(&begin), b"\xa7command\xabBeginReplay"));
    log.apply(begin);
    let begun = LogIndex(log.index);
    let mut change = ChangePeople::new(1, object("journal/5"), [5; 16]);
    change.operation = Some(PeopleOperation::Reresolve {
        begun,
        people: ReresolvedPeople::default(),
    });
    let change = Command::ChangePeople(Box::new(change));
    let golden = b"\xa9operation\x81\xa6Replay\x82\xa5begun\x02\xa6people\x85";
    assert!(holds(&encoded(&change), golden));
    let finish = Command::FinishReresolve {
        begun,
        kept: 1,
        population: 3,
    };
    let golden = b"\x81\xacFinishReplay\x83\xa5begun\x02\xa4kept\x01\xaapopulation\x03";
    assert!(holds(&encoded(&finish), golden));
    log.apply(finish);
    let catalog = codec::encode_catalog(&log.catalog);
    assert!(holds(
        &catalog,
        b"\xa6replay\x84\xa5begun\x02\xa8finished\x03"
    ));
}

#[test]
fn golden_bytes_of_coordinators() {
    let add = AddCoordinator {
        address: "a".into(),
        learner: false,
        replaces: Some(2),
        above: 3,
    };
    let seat = Command::SeatCoordinator {
        node: 4,
        address: "a".into(),
        incarnation: 300,
    };
    let golden: [(Command, &[u8]); 2] = [
        (
            Command::AddCoordinator(add),
            b"\xaeAddCoordinator\x84\xa7address\xa1a\xa7learner\xc2\xa8replaces\x02\xa5above\x03",
        ),
        (
            seat,
            b"\xafSeatCoordinator\x83\xa4node\x04\xa7address\xa1a\xabincarnation\xcd\x01\x2c",
        ),
    ];
    for (command, golden) in golden {
        let entry = entry_at(7, command);
        let head = b"\x01\x83\xa5stamp\x07\xa7request\xc0\xa7command\x81";
        let golden = [&head[..], golden].concat();
        assert_eq!(codec::encode_entry(&entry), golden);
        assert_eq!(codec::decode_entry(&golden).expect("for ever"), entry);
    }
}

#[test]
fn golden_bytes_of_a_tag_that_is_deleted() {
    let command = Command::DeleteTag {
        name: name("t"),
        checked: LogIndex(5),
    };
    let entry = entry_at(7, command);
    let golden: &[u8] = b"\x01\x83\xa5stamp\x07\xa7request\xc0\xa7command\
        \x81\xa9DeleteTag\x82\xa4name\xa1t\xa7checked\x05";
    assert_eq!(codec::encode_entry(&entry), golden);
    assert_eq!(codec::decode_entry(golden).expect("for ever"), entry);
}
