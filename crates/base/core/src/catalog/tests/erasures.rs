//! The state of erasures, from their log entry until their purge.

use super::*;

fn change(log: &mut Log, fill: impl FnOnce(&mut ChangePeople)) -> LogIndex {
    let mut entry = ChangePeople::new(log.catalog.chain + 1, object("journal/2"), [8; 16]);
    fill(&mut entry);
    let outcome = log.apply(Command::ChangePeople(Box::new(entry)));
    assert!(!outcome.is_refusal(), "{outcome:?}");
    LogIndex(log.index)
}

fn erase(log: &mut Log, erase: Erase) -> LogIndex {
    change(log, |entry| {
        entry.operation = Some(PeopleOperation::Erase(erase));
    })
}

fn purge(log: &mut Log, through: LogIndex) {
    log.apply(Command::AdvanceFloor { to: through });
    assert_eq!(log.apply(Command::FinishPurge { through }), Outcome::Done);
}

#[test]
fn an_erasure_ends_its_merges_and_the_indexes_below_its_floor() {
    let mut log = Log::new();
    let [erased, other] = [1, 2].map(|ordinal| OneId::new(shard(1), ordinal));
    let decided = change(&mut log, |entry| {
        entry.decided = PeopleList::new([erased, other]);
    });
    for index in [LogIndex(1), decided] {
        let (owner, expires_at) = (String::new(), i64::MAX);
        log.apply(Command::Pin {
            index,
            owner,
            expires_at,
        });
    }
    let entry = Erase {
        people: 1,
        ended_merges: PeopleList::new([erased]),
        floor: decided,
        is_expiry: false,
    };
    let index = erase(&mut log, entry);
    let catalog = &log.catalog;
    assert!(catalog.pending_merges.keys().eq([&other]));
    assert!(!catalog.is_readable(LogIndex(1)) && catalog.is_readable(decided));
    assert_eq!(catalog.pins.len(), 1);
    assert_eq!((catalog.erasures.last, catalog.erasures.people), (index, 1));
}

#[test]
fn the_oldest_unpurged_erasure_is_never_reported_too_late() {
    let mut log = Log::new();
    let indexes = Vec::from_iter((0..300).map(|_| erase(&mut log, Erase::default())));
    let oldest = |log: &Log| log.catalog.erasures.oldest_unpurged_stamp();
    let stamp = |index: LogIndex| Some(1_000 * index.0.cast_signed());
    assert_eq!(oldest(&log), stamp(indexes[0]));
    assert_eq!(log.catalog.erasures.unpurged.len(), 256);
    let through = indexes[9];
    let early = log.apply(Command::FinishPurge { through });
    assert_eq!(refusal(early), ErrorKind::Conflict);
    purge(&mut log, through);
    assert_eq!(oldest(&log), stamp(indexes[10]));
    purge(&mut log, indexes[280]);
    assert_eq!(oldest(&log), stamp(indexes[255]));
    assert!(log.catalog.erasures.has_unpurged());
    purge(&mut log, indexes[299]);
    purge(&mut log, through);
    assert_eq!(oldest(&log), None);
    assert!(!log.catalog.erasures.has_unpurged());
}

#[test]
fn requests_and_lifts_are_listed_while_they_are_in_the_journal() {
    let mut log = Log::new();
    let first = erase(&mut log, Erase::default());
    let expiry = Erase {
        is_expiry: true,
        ..Erase::default()
    };
    let expired = erase(&mut log, expiry);
    let listed = |log: &Log| Vec::from_iter(log.catalog.erasures.journal_entries.clone());
    assert_eq!(listed(&log), [first]);
    log.catalog.trimmed = first;
    let lifted = change(&mut log, |entry| {
        entry.operation = Some(PeopleOperation::LiftSuppression);
    });
    assert_eq!(listed(&log), [lifted]);
    assert_eq!(log.catalog.erasures.last, expired);
}

#[test]
fn the_end_of_an_unmerge_is_remembered_from_the_privacy_level() {
    for level in [PRIVACY_LEVEL - 1, PRIVACY_LEVEL] {
        let mut log = Log::new();
        log.catalog.level = level;
        let [holder, loser] = [0, 1].map(|ordinal| OneId::new(shard(1), ordinal));
        let cut = change(&mut log, |entry| {
            entry.operation = Some(PeopleOperation::Unmerge {
                loser,
                holder,
                origins: PeopleList::new([loser]),
            });
        });
        let returned = change(&mut log, |entry| {
            (entry.returned, entry.read_at) = (PeopleList::new([loser]), cut);
        });
        let expected = if level < PRIVACY_LEVEL { cut } else { returned };
        assert_eq!(log.catalog.erasures.rows_separated_at(cut), expected);
    }
}
