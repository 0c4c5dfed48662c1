//! Rows keep their arrival time when their index is no longer readable.

use super::*;

const SECOND: i64 = 1_000_000;
const DAY: i64 = 86_400 * SECOND;

/// An entry that is no client's request.
pub(super) fn entry_at(stamp: i64, command: Command) -> Entry {
    Entry {
        stamp,
        request: None,
        command,
    }
}

fn apply_at(log: &mut Log, stamp: i64, command: Command) -> LogIndex {
    log.index += 1;
    let entry = entry_at(stamp, command);
    let outcome = log.catalog.apply(LogIndex(log.index), Term(1), &entry);
    assert!(!outcome.is_refusal(), "{outcome:?}");
    LogIndex(log.index)
}

fn write_at(log: &mut Log, stamp: i64) -> LogIndex {
    let first = log.catalog.chain * 3;
    let first = u32::try_from(first).expect("few people");
    let command = batch(log.catalog.chain + 1, first, Vec::new());
    apply_at(log, stamp, command)
}

/// Makes all entries so far unreadable, and expires their dead letters if `expires`.
fn discard_history(log: &mut Log, stamp: i64, expires: bool) {
    let to = apply_at(log, stamp, Command::Barrier);
    apply_at(log, stamp, Command::AdvanceFloor { to });
    if expires {
        let expire = Command::ExpireLetters {
            kept_us: 30 * DAY,
            expired: None,
        };
        apply_at(log, stamp, expire);
    }
}

fn raise_level(log: &mut Log, stamp: i64, level: u32) {
    apply_at(log, stamp, Command::RaiseLevel { level });
}

fn time_of(catalog: &Catalog, index: LogIndex) -> Option<i64> {
    catalog.arrival_time(index).map(|at| at.0)
}

#[test]
fn times_outlive_history_snapshots_and_restores() {
    let mut log = Log::new();
    raise_level(&mut log, SECOND, ROW_CHANGES_LEVEL);
    apply_at(&mut log, DAY, Command::Barrier);
    let stamps = [5, 20, 70].map(|seconds| DAY + seconds * SECOND);
    let indexes = stamps.map(|stamp| write_at(&mut log, stamp));
    assert_eq!(
        indexes.map(|index| time_of(&log.catalog, index)),
        stamps.map(Some)
    );

    discard_history(&mut log, 400 * DAY, true);
    assert_eq!(log.catalog.commit_time(indexes[2]), None);
    let bytes = codec::encode_catalog(&log.catalog.restored("other"));
    let restored = codec::decode_catalog(&bytes).expect("a catalog");
    assert_eq!(
        indexes.map(|index| time_of(&restored, index)),
        [stamps[0], stamps[0], stamps[2]].map(Some)
    );
}

#[test]
fn an_upgraded_catalog_keeps_the_times_that_it_still_has() {
    let mut log = Log::new();
    raise_level(&mut log, SECOND, ROW_CHANGES_LEVEL - 1);
    let lost = write_at(&mut log, DAY);
    discard_history(&mut log, 40 * DAY, true);
    let old = write_at(&mut log, 41 * DAY);
    discard_history(&mut log, 43 * DAY, false);
    let recent = write_at(&mut log, 44 * DAY);
    let indexes = [lost, old, recent];
    let expected = [None, Some(41 * DAY), Some(44 * DAY)];
    assert_eq!(indexes.map(|index| time_of(&log.catalog, index)), expected);
    // A coordinator of the previous version has the same state.
    assert!(log.catalog.arrival_times.is_empty());

    raise_level(&mut log, 45 * DAY, ROW_CHANGES_LEVEL);
    discard_history(&mut log, 400 * DAY, true);
    raise_level(&mut log, 401 * DAY, ROW_CHANGES_LEVEL);
    assert!(log.catalog.old_stamps.is_empty());
    assert_eq!(indexes.map(|index| time_of(&log.catalog, index)), expected);
}
