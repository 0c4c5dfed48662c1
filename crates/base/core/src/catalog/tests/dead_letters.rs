//! Dead letters are replayed once, and expire by the log's commit times.

use super::{
    arrival_times::entry_at,
    batches::{close_load, load_state},
    *,
};

const HOUR: i64 = 3_600_000_000;

/// Opens a replay of dead letters, and returns its producer ID and epoch.
fn open(log: &mut Log) -> (ProducerId, u64) {
    match log.apply(Command::OpenLetterReplay) {
        Outcome::Producer { id, epoch, .. } => (id, epoch),
        other => panic!("{other:?} is no producer"),
    }
}

fn load(log: &mut Log) -> LoadState {
    let open = OpenLoad {
        table: name("orders"),
        mapping: "m".into(),
        content: "a".into(),
        file: "a.csv".into(),
        bytes: 1,
    };
    load_state(log.apply(Command::OpenLoad(open)))
}

fn request(producer: ProducerId, epoch: u64, (rows, rejected): (u64, u64)) -> BatchRequest {
    BatchRequest {
        producer,
        epoch,
        sequence: 1,
        rows,
        rejected,
        created: rows.min(1),
    }
}

/// Applies a batch of one request. With `of`, its rows replay that producer's dead letters.
fn take(log: &mut Log, chain: u64, request: BatchRequest, of: Option<ProducerId>) -> Outcome {
    let Command::Batch(mut one) = batch(chain, 0, vec![request]) else {
        panic!("no batch");
    };
    one.created.clear();
    one.replays = Vec::from_iter(of.map(|of| LetterReplay {
        request: 0,
        of: Some(of),
        bytes: 7,
    }));
    log.apply(Command::Batch(one))
}

#[test]
fn letters_that_are_read_again_are_their_loads_rows() {
    let mut log = Log::new();
    let load = load(&mut log);
    take(&mut log, 1, request(load.producer, 1, (5, 3)), None);
    let first = log.index;
    let (replay, epoch) = open(&mut log);
    let taken = take(
        &mut log,
        2,
        request(replay, epoch, (2, 1)),
        Some(load.producer),
    );
    assert!(matches!(taken, Outcome::Batch(_)), "{taken:?}");
    let known = &log.catalog.producers[&load.producer];
    assert_eq!((known.rows, known.rejected, known.created), (7, 1, 2));
    assert_eq!(known.last_index, LogIndex(log.index));
    let info = known.load.as_ref().expect("a load");
    assert_eq!(info.stored_bytes, 7);
    let seq = |index: u64, row: i64| (index << crate::limits::ROW_BITS).cast_signed() + row;
    let at: Vec<(i64, i64)> = info.rows_at.iter().flatten().copied().collect();
    assert_eq!(
        at,
        [(seq(first, 0), seq(log.index, 3))],
        "what it told of people, too"
    );
}

#[test]
fn what_was_read_before_another_replay_or_an_undoing_is_not_taken() {
    let mut log = Log::new();
    let load = load(&mut log);
    take(&mut log, 1, request(load.producer, 1, (5, 3)), None);
    let (replay, first) = open(&mut log);
    let (same, second) = open(&mut log);
    assert_eq!((same, second), (replay, first + 1));
    let late = request(replay, first, (1, 0));
    assert_eq!(
        refusal(take(&mut log, 2, late, Some(load.producer))),
        ErrorKind::Conflict
    );
    log.apply(close_load(&load, 1));
    let mut entry = ChangePeople::new(2, object("journal/5"), [5; 16]);
    entry.operation = Some(PeopleOperation::Retract {
        load: load.producer,
    });
    let undone = log.apply(Command::ChangePeople(Box::new(entry)));
    assert!(matches!(undone, Outcome::People(_)), "{undone:?}");
    let late = request(replay, second, (1, 0));
    assert_eq!(
        refusal(take(&mut log, 3, late, Some(load.producer))),
        ErrorKind::Conflict
    );
}

#[test]
fn letters_expire_by_the_times_of_entries() {
    let mut catalog = Log::new().catalog;
    let mut at = |index: u64, hour: i64, command: Command| {
        let entry = entry_at(hour * HOUR, command);
        catalog.apply(LogIndex(index), Term(1), &entry);
        catalog.clone()
    };
    for index in 2..=50 {
        at(index, index.cast_signed(), Command::Barrier);
    }
    // Entries below the floor keep their commit times, to the hour.
    at(51, 50, Command::AdvanceFloor { to: LogIndex(40) });
    let expire = Command::ExpireLetters {
        kept_us: 30 * HOUR,
        expired: None,
    };
    let after = at(52, 50, expire.clone());
    assert_eq!(after.letters_expired(LogIndex(51)), LogIndex::ZERO);
    assert_eq!(after.letters_expired(LogIndex(52)), LogIndex(20));
    assert_eq!(
        after.old_stamps.get_min().map(|(index, _)| index.0),
        Some(21)
    );
    // The cutoff would advance by less than a thirtieth of the period, so nothing more expires.
    assert_eq!(after.due_letters(30 * HOUR, 50 * HOUR + HOUR / 2), None);
    let again = at(53, 72, expire);
    assert_eq!(again.letters_expired(LogIndex(52)), LogIndex(20));
    assert_eq!(again.letters_expired(LogIndex(99)), LogIndex(42));
    let later = at(54, 90, Command::AdvanceFloor { to: LogIndex(53) });
    assert_eq!(later.letters_expired(later.oldest_kept()), LogIndex(42));
}

#[test]
fn which_letters_expire_is_the_entrys_word() {
    let mut log = Log::new();
    for _ in 0..8 {
        log.apply(Command::Barrier);
    }
    let expire = |through, stamp| Command::ExpireLetters {
        kept_us: 0,
        expired: Some(Expired {
            through: LogIndex(through),
            stamp,
        }),
    };
    // The entry's range applies, although `kept_us` alone would expire everything.
    assert_eq!(log.apply(expire(3, i64::MIN)), Outcome::Done);
    let after = LogIndex(log.index);
    assert_eq!(log.catalog.letters_expired(after), LogIndex(3));
    // A smaller range from another leader does not undo the earlier expiry.
    assert_eq!(log.apply(expire(2, i64::MAX)), Outcome::Done);
    assert_eq!(
        log.catalog.letters_expired(LogIndex(log.index)),
        LogIndex(3)
    );
    let early = expire(log.index + 1, 0);
    assert_eq!(refusal(log.apply(early)), ErrorKind::Invalid);
}
