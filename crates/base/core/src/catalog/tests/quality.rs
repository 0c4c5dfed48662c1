//! The quality statistics that are kept for finished loads.

use super::{arrival_times::entry_at, batches::load_state, *};
use crate::{
    limits::QUALITY_LOADS_MAX,
    quality::{ColumnProfile, FileProfile, IdentifierCounts, LoadCounts, Reason},
    schema::ColumnType,
};

fn open(log: &mut Log, file: &str) -> LoadState {
    let open = OpenLoad {
        table: name("t"),
        mapping: "m".into(),
        content: file.into(),
        file: file.into(),
        bytes: 9,
    };
    load_state(log.apply(Command::OpenLoad(open)))
}

fn close(load: &LoadState, sequences: u64, rows: Option<u64>) -> Command {
    let profile = rows.map(|rows| FileProfile {
        rows,
        refused: [(Reason::Fields, 1)].into(),
        ..FileProfile::default()
    });
    Command::CloseLoad {
        producer: load.producer,
        epoch: load.epoch,
        sequences,
        profile: profile.map(Box::new),
    }
}

fn counts(usable: u64) -> LoadCounts {
    let phone = IdentifierCounts {
        usable,
        blocked: 1,
        invalid: 0,
    };
    LoadCounts {
        unversioned: 0,
        suppressed: 0,
        rows: usable + 1,
        bytes: 0,
        identifiers: [(name("phone"), phone)].into(),
        refused: [(Reason::UnusableIdentifier, 1)].into(),
    }
}

/// Applies a batch with one request of `load`, and these quality counts.
fn taken(log: &mut Log, chain: u64, load: &LoadState, counts: LoadCounts) {
    let request = BatchRequest {
        producer: load.producer,
        epoch: load.epoch,
        sequence: chain,
        rows: 4,
        rejected: 1,
        created: 2,
    };
    let Command::Batch(mut one) = batch(chain, (chain as u32 - 1) * 3, vec![request]) else {
        panic!("no batch");
    };
    one.counts = vec![(load.producer, counts)];
    assert!(!log.apply(Command::Batch(one)).is_refusal());
}

#[test]
fn a_finished_load_keeps_its_profile_and_what_was_found_in_its_rows() {
    let mut log = Log::new();
    let load = open(&mut log, "a.csv");
    taken(&mut log, 1, &load, counts(4));
    taken(&mut log, 2, &load, counts(6));
    assert!(log.catalog.load_quality.is_empty());
    assert_eq!(
        refusal(log.apply(close(&load, 1, Some(9)))),
        ErrorKind::Conflict
    );
    assert!(log.catalog.load_quality.is_empty(), "it is not finished");
    assert!(load_state(log.apply(close(&load, 2, Some(9)))).finished);

    let kept = log.catalog.load_quality.get("t").expect("kept").clone();
    assert_eq!(kept.len(), 1);
    let quality = kept[0].clone();
    assert_eq!(
        (quality.load, quality.file.as_str(), quality.at),
        (load.producer, "a.csv", log.catalog.stamp)
    );
    assert_eq!((quality.rows, quality.rejected, quality.created), (8, 2, 4));
    assert_eq!(quality.profile.rows, 9);
    assert_eq!(quality.counts.rows, 12);
    let phone = IdentifierCounts {
        usable: 10,
        blocked: 2,
        invalid: 0,
    };
    assert_eq!(quality.counts.identifiers, [(name("phone"), phone)].into());
    assert_eq!(
        quality.refused(),
        [(Reason::Fields, 1), (Reason::UnusableIdentifier, 2)].into()
    );
    assert!(log.catalog.load_counts.is_empty());

    // Closing the load again changes nothing.
    assert!(load_state(log.apply(close(&load, 2, Some(7)))).finished);
    assert_eq!(log.catalog.load_quality.get("t"), Some(&kept));
    let bytes = codec::encode_catalog(&log.catalog);
    let read = codec::decode_catalog(&bytes).expect("just written");
    assert_eq!(read, log.catalog);
}

#[test]
fn a_client_that_tells_nothing_finishes_its_load_all_the_same() {
    let mut log = Log::new();
    let load = open(&mut log, "a.csv");
    taken(&mut log, 1, &load, counts(4));
    assert!(load_state(log.apply(close(&load, 1, None))).finished);
    assert!(log.catalog.load_quality.is_empty());
    assert!(log.catalog.load_counts.is_empty());
}

#[test]
fn the_last_ten_loads_of_a_table_are_kept() {
    let mut log = Log::new();
    let mut loads = Vec::new();
    for number in 0..QUALITY_LOADS_MAX + 3 {
        let load = open(&mut log, &format!("{number}.csv"));
        log.apply(close(&load, 0, Some(number as u64)));
        loads.push(load.producer);
    }
    let kept = log.catalog.load_quality.get("t").expect("kept");
    let kept: Vec<_> = kept.iter().map(|quality| quality.load).collect();
    assert_eq!(kept, loads[3..]);
}

#[test]
fn golden_bytes_of_a_load_that_is_closed_without_and_with_a_profile() {
    let entry = |profile: Option<FileProfile>| {
        let command = Command::CloseLoad {
            producer: ProducerId(1),
            epoch: 2,
            sequences: 3,
            profile: profile.map(Box::new),
        };
        entry_at(7, command)
    };
    let start = b"\x01\x83\xa5stamp\x07\xa7request\xc0\xa7command\x81\xa9CloseLoad";
    let plain = b"\xa8producer\x01\xa5epoch\x02\xa9sequences\x03";
    let older = [&start[..], b"\x83", plain].concat();
    assert_eq!(codec::encode_entry(&entry(None)), older);
    assert_eq!(codec::decode_entry(&older).expect("for ever"), entry(None));

    let column = ColumnProfile {
        nulls: 1,
        distinct: 2,
        min: Some("a".into()),
        top: vec![("b".into(), 3)],
        ..ColumnProfile::empty(name("c"), ColumnType::Text)
    };
    let told = entry(Some(FileProfile {
        rows: 5,
        refused: [(Reason::Value, 6)].into(),
        columns: vec![column],
        columns_left_out: 0,
    }));
    let profile = b"\xa7profile\x84\xa4rows\x05\xa7refused\x81\xa5value\x06\xa7columns\x91\x89\
        \xa4name\xa1c\xa4type\xa4text\xadis_identifier\xc2\xa5nulls\x01\xa7refused\x00\
        \xa8distinct\x02\xa8is_exact\xc3\xa3min\xa1a\xa3top\x91\x92\xa1b\x03\
        \xb0columns_left_out\x00";
    let newer = [&start[..], b"\x84", plain, profile].concat();
    let shown = |bytes: &[u8]| bytes.escape_ascii().to_string();
    assert_eq!(shown(&codec::encode_entry(&told)), shown(&newer));
    assert_eq!(codec::decode_entry(&newer).expect("for ever"), told);
}

#[test]
fn golden_bytes_of_what_was_found_in_rows() {
    let golden = b"\x01\x83\xa4rows\x05\xabidentifiers\x81\xa5phone\x83\xa6usable\x04\
        \xa7blocked\x01\xa7invalid\x00\xa7refused\x81\xb3unusable_identifier\x01";
    assert_eq!(
        codec::encode(&counts(4)).escape_ascii().to_string(),
        golden.escape_ascii().to_string()
    );
}
