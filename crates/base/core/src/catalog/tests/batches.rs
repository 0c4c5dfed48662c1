//! Batches, loads and requests are each applied exactly once.

use super::{arrival_times::entry_at, *};

pub(super) fn load_state(outcome: Outcome) -> LoadState {
    match outcome {
        Outcome::Load(state) => state,
        other => panic!("{other:?} is no load"),
    }
}

/// The command that finishes a load after `sequences` requests, without a profile.
pub(super) fn close_load(load: &LoadState, sequences: u64) -> Command {
    Command::CloseLoad {
        producer: load.producer,
        epoch: load.epoch,
        sequences,
        profile: None,
    }
}

#[test]
fn a_batch_is_taken_in_chain_order_with_dense_people_and_consecutive_sequences() {
    let mut log = Log::new();
    let opened = log.apply(Command::OpenProducer { name: "p".into() });
    let Outcome::Producer {
        id,
        epoch,
        last_sequence: 0,
        ..
    } = opened
    else {
        panic!("{opened:?}")
    };
    let request = |sequence| BatchRequest {
        producer: id,
        epoch,
        sequence,
        rows: 5,
        rejected: 1,
        created: 3,
    };
    assert_eq!(refusal(log.apply(batch(2, 0, vec![]))), ErrorKind::Conflict);
    assert_eq!(refusal(log.apply(batch(1, 1, vec![]))), ErrorKind::Conflict);
    assert_eq!(
        refusal(log.apply(batch(1, 0, vec![request(2)]))),
        ErrorKind::Conflict
    );
    assert_eq!(log.catalog.people.created, 0);
    let taken = log.apply(batch(1, 0, vec![request(1), request(2)]));
    std::assert_matches!(taken, Outcome::Batch(recorded) if recorded.len() == 2);
    assert_eq!(refusal(log.apply(batch(1, 3, vec![]))), ErrorKind::Conflict);
    assert_eq!(
        refusal(log.apply(batch(2, 3, vec![request(2)]))),
        ErrorKind::Conflict
    );
    let producer = &log.catalog.producers[&id];
    assert_eq!((producer.rows, producer.last_sequence), (10, 2));
    assert_eq!(log.catalog.people.next_ordinal[0], 3);
    std::assert_matches!(
        log.apply(Command::OpenProducer { name: "p".into() }),
        Outcome::Producer {
            epoch: 2,
            last_sequence: 2,
            ..
        }
    );
    assert_eq!(
        refusal(log.apply(batch(2, 3, vec![request(3)]))),
        ErrorKind::Conflict
    );
}

#[cfg(feature = "failpoints")]
#[test]
fn known_bug_a_gap_taken_is_found() {
    let test = a_batch_is_taken_in_chain_order_with_dense_people_and_consecutive_sequences;
    crate::known_bug::is_found("bug.takes_gaps", test);
}

#[test]
fn a_load_is_the_same_load_again_and_fences_its_older_self() {
    let mut log = Log::new();
    let open = || {
        Command::OpenLoad(OpenLoad {
            table: name("t"),
            mapping: "m".into(),
            content: "c".into(),
            file: "f".into(),
            bytes: 9,
        })
    };
    let first = load_state(log.apply(open()));
    let second = load_state(log.apply(open()));
    assert_eq!(
        (first.producer, first.epoch + 1),
        (second.producer, second.epoch)
    );
    assert_eq!(
        refusal(log.apply(close_load(&first, 0))),
        ErrorKind::Conflict
    );
    assert!(load_state(log.apply(close_load(&second, 0))).finished);
    let third = load_state(log.apply(open()));
    assert!(third.finished && third.epoch == second.epoch);
}

#[test]
fn a_repeated_request_is_answered_with_its_first_outcome() {
    let mut log = Log::new();
    let command = Command::OpenProducer { name: "p".into() };
    let entry = Entry {
        stamp: 5,
        request: Some(RequestId("r".into())),
        command,
    };
    let first = log.catalog.apply(LogIndex(2), Term(1), &entry);
    let again = log.catalog.apply(LogIndex(3), Term(2), &entry);
    assert_eq!(first, again);
    assert_eq!(log.catalog.stamp, 1_000, "stamps never go back");
}

#[test]
fn rows_of_loads_from_before_tables_were_counted_are_not_forgotten() {
    let mut log = Log::new();
    let load = OpenLoad {
        table: name("t"),
        mapping: "m".into(),
        content: "c".into(),
        file: "f.csv".into(),
        bytes: 40,
    };
    let load = load_state(log.apply(Command::OpenLoad(load)));
    let request = |sequence| BatchRequest {
        producer: load.producer,
        epoch: load.epoch,
        sequence,
        rows: 5,
        rejected: 0,
        created: 3,
    };
    log.apply(batch(1, 0, vec![request(1)]));
    assert_eq!(
        log.catalog.rows_of(&name("t")),
        RowCount { rows: 5, bytes: 40 }
    );
    let mut counted = batch(2, 3, vec![request(2)]);
    if let Command::Batch(batch) = &mut counted {
        batch.tables = vec![TableRows {
            table: name("t"),
            rows: 5,
            bytes: 7,
            has_deletions: false,
        }];
    }
    log.apply(counted);
    assert_eq!(
        log.catalog.rows_of(&name("t")),
        RowCount {
            rows: 10,
            bytes: 47
        }
    );
    assert_eq!(log.catalog.rows_of(&name("u")), RowCount::default());
}

/// A source position is committed atomically with its rows.
#[test]
fn a_position_is_taken_with_its_batch_and_told_to_who_opens_next() {
    let mut log = Log::new();
    let open = |log: &mut Log| match log.apply(Command::OpenProducer { name: "p".into() }) {
        Outcome::Producer {
            id,
            epoch,
            last_sequence,
            position,
        } => (id, epoch, last_sequence, position),
        other => panic!("{other:?}"),
    };
    let (id, epoch, ..) = open(&mut log);
    let told = |chain, first, sequence, position: Option<&str>| {
        let request = BatchRequest {
            producer: id,
            epoch,
            sequence,
            rows: 1,
            rejected: 0,
            created: 3,
        };
        let Command::Batch(mut batch) = batch(chain, first, vec![request]) else {
            panic!("no batch");
        };
        batch.positions = position
            .map(|text| (id, text.to_owned()))
            .into_iter()
            .collect();
        Command::Batch(batch)
    };
    let taken = |outcome| assert!(matches!(outcome, Outcome::Batch(_)), "{outcome:?}");
    taken(log.apply(told(1, 0, 1, Some("10"))));
    // A gap in the sequence is rejected, together with its position.
    assert_eq!(
        refusal(log.apply(told(2, 3, 3, Some("30")))),
        ErrorKind::Conflict
    );
    assert_eq!(log.catalog.producers[&id].position, "10");
    // A batch without a position leaves the previous one.
    taken(log.apply(told(2, 3, 2, None)));
    assert_eq!(open(&mut log), (id, epoch + 1, 2, "10".to_owned()));
    // The old epoch is fenced, its positions too.
    assert_eq!(
        refusal(log.apply(told(3, 6, 3, Some("40")))),
        ErrorKind::Conflict
    );
    assert_eq!(open(&mut log).3, "10");
    let bytes = codec::encode_catalog(&log.catalog);
    assert_eq!(
        codec::decode_catalog(&bytes).expect("just written"),
        log.catalog
    );
}

#[test]
fn producers_without_a_name_are_forgotten_once_nobody_uses_them() {
    const HOUR: i64 = 3_600_000_000;
    let mut log = Log::new();
    let mut at = |hour: i64, command: Command| {
        log.index += 1;
        let entry = entry_at(hour * HOUR, command);
        let outcome = log.catalog.apply(LogIndex(log.index), Term(1), &entry);
        let known = log.catalog.producers.keys().map(|id| id.0);
        (outcome, known.collect::<Vec<u64>>())
    };
    let open = |name: &str| Command::OpenProducer { name: name.into() };
    let number = |outcome: Outcome| match outcome {
        Outcome::Producer { id, epoch: 1, .. } => id.0,
        other => panic!("{other:?} is no new producer"),
    };
    // Builds batch number `chain`, with one request of `producer`.
    let write = |chain: u64, producer: u64, sequence: u64| {
        let request = BatchRequest {
            producer: ProducerId(producer),
            epoch: 1,
            sequence,
            rows: 1,
            rejected: 0,
            created: 3,
        };
        batch(chain, 3 * (chain as u32 - 1), vec![request])
    };
    for expected in 1..=2 {
        assert_eq!(number(at(0, open("")).0), expected, "each is another one");
    }
    assert_eq!(number(at(0, open("kept")).0), 3);
    assert!(!at(20, write(1, 1, 1)).0.is_refusal());
    let (opened, known) = at(25, open(""));
    assert_eq!((number(opened), known), (4, vec![1, 3, 4]));
    assert_eq!(refusal(at(25, write(2, 2, 1)).0), ErrorKind::NotFound);
    assert_eq!(refusal(at(25, write(2, 1, 1)).0), ErrorKind::Conflict);
    assert!(!at(25, write(2, 1, 2)).0.is_refusal(), "it goes on");
    let (opened, known) = at(50, open(""));
    assert_eq!((number(opened), known), (5, vec![3, 5]));
    let catalog = codec::decode_catalog(&codec::encode_catalog(&log.catalog));
    assert_eq!(catalog.expect("just written"), log.catalog);
    assert_eq!(log.catalog.stream("unnamed:5"), Some(ProducerId(5)));
    let name = log.catalog.producers[&ProducerId(5)].stream_name();
    assert_eq!(name, Some("unnamed:5"));
}
