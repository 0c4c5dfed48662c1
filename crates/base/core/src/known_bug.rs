//! Deliberate bugs that tests inject one at a time, to prove that the tests can detect them.
//!
//! Owns their names. A process enables one like a crash point, with
//! `TAGMA_FAILPOINTS=bug.skips_fsync=return`, and a component test uses `is_found`. Without the
//! feature `failpoints`, which only test builds enable, [`known_bug`] is `false` and the code that
//! it guards is compiled out.

#[cfg(feature = "failpoints")]
use std::{
    cell::Cell,
    panic::{UnwindSafe, catch_unwind},
};

/// Bugs that show in a whole cluster. `cargo xtask test known-bugs` must detect each.
pub const CLUSTER_BUGS: &[&str] = &[
    // An fsync does nothing, so a power failure loses acknowledged writes.
    "bug.skips_fsync",
    // A write is acknowledged once its object is stored, before the log references it.
    "bug.acknowledges_before_commit",
    // A shard's manifest claims rows that arrived while its runs were being written.
    "bug.claims_unflushed_rows",
    // Flushed rows stay in memory, so they are read from both memory and their runs.
    "bug.keeps_flushed_rows",
    // A linearizable read does not check with a quorum whether there is a newer index.
    "bug.reads_without_quorum",
    // A query at an earlier index reads the newest versions of tags.
    "bug.reads_newest_versions",
    // A list is replaced even if it was changed concurrently.
    "bug.overwrites_lists",
];

/// Bugs that show in one component. A test of that component must detect each.
pub const COMPONENT_BUGS: &[&str] = &[
    // A batch is accepted despite a gap in its producer's sequence numbers.
    "bug.takes_gaps",
    // A retried write is acknowledged while the first attempt may still fail.
    "bug.answers_staged_writes",
    // An identity change gets no number in the sequencer's chain, so batches that were resolved
    // before it are still accepted.
    "bug.changes_people_outside_the_chain",
    // A new leader resolves people before its identity map has earlier leaders' commits.
    "bug.resolves_by_an_old_map",
    // A merged person is removed immediately, instead of after their rows have moved.
    "bug.buries_before_rows_move",
    // A merge moves rows to its original survivor, who may have been merged away since.
    "bug.moves_rows_to_the_dead",
    // A tag run's tags are published again when the request is repeated.
    "bug.publishes_twice",
    // The journal is truncated once applied, even if a reader still needs the entries.
    "bug.trims_unread_journal",
    // Data below the floor is deleted although a pinned index or an open tag run still needs it.
    "bug.forgets_what_is_pinned",
    // An unreferenced object is deleted although an in-flight entry may reference it.
    "bug.deletes_what_is_under_way",
    // A manifest from a shard's former owner is accepted.
    "bug.takes_old_epochs",
    // A coordinator that has lost its log rejoins under its old node ID.
    "bug.seats_lost_logs",
    // A snapshot omits the state of producers.
    "bug.snapshots_without_producers",
    // A Raft vote is kept only in memory.
    "bug.forgets_votes",
    // A write to the object store that gets no response is assumed not to have happened.
    "bug.takes_silence_for_failure",
    // A new leader sends the messages again that were in flight when the last one stopped.
    "bug.resends_messages_in_flight",
    // A batch of messages leaves before the intent to send it is committed.
    "bug.sends_before_commit",
    // When two people in a campaign are merged, both of their campaign entries continue.
    "bug.keeps_merged_entries",
    // A wait for an event ignores the rows from before the person entered the campaign.
    "bug.waits_only_for_later_rows",
    // A campaign entry continues after the row that triggered it is cancelled or deleted.
    "bug.entries_ignore_their_rows",
    // The coupon code of a message with an unknown outcome is given to another person.
    "bug.reuses_unknown_coupons",
    // An opt-out covers only the channel on which it was made.
    "bug.opt_outs_stay_on_their_channel",
    // An erasure leaves the person's dead letters in the shards' runs.
    "bug.keeps_erased_dead_letters",
    // A child row is copied to its parent although another row with its key has superseded it.
    "bug.copies_outranked_children",
];

#[cfg(feature = "failpoints")]
thread_local! {
    /// The bug that the test on this thread has injected.
    static IN_THIS_THREAD: Cell<Option<&'static str>> = const { Cell::new(None) };
}

/// Whether there is a bug of this name.
pub fn is_declared(name: &str) -> bool {
    CLUSTER_BUGS.contains(&name) || COMPONENT_BUGS.contains(&name)
}

/// Whether the bug `name`, which must be declared, is currently injected.
#[inline]
pub fn known_bug(name: &'static str) -> bool {
    debug_assert!(is_declared(name), "known bug {name} is not declared");
    #[cfg(feature = "failpoints")]
    {
        if IN_THIS_THREAD.get() == Some(name) {
            return true;
        }
        fail::fail_point!(name, |_| true);
    }
    false
}

/// Runs a test with the bug `name` injected on this thread only, and expects it to fail.
///
/// # Panics
/// If the test passes, which means that it does not detect the bug.
#[cfg(feature = "failpoints")]
pub fn is_found<T>(name: &'static str, test: impl FnOnce() -> T + UnwindSafe) {
    assert!(is_declared(name), "known bug {name} is not declared");
    IN_THIS_THREAD.set(Some(name));
    let outcome = catch_unwind(test);
    IN_THIS_THREAD.set(None);
    assert!(outcome.is_err(), "{name} was not found");
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn no_bug_is_there_unless_it_is_put_back() {
        let all = || CLUSTER_BUGS.iter().chain(COMPONENT_BUGS);
        let names: BTreeSet<_> = all().collect();
        assert_eq!(names.len(), all().count());
        for name in all() {
            assert!(name.starts_with("bug."), "{name}");
            assert!(!known_bug(name), "{name}");
        }
    }

    #[cfg(feature = "failpoints")]
    #[test]
    fn a_bug_is_there_for_one_test_which_has_to_find_it() {
        let [name, other] = ["bug.takes_gaps", "bug.publishes_twice"];
        is_found(name, || assert!(known_bug(other) || !known_bug(name)));
        assert!(!known_bug(name));
        let blind = catch_unwind(|| is_found(name, || ()));
        assert!(blind.is_err());
    }
}
