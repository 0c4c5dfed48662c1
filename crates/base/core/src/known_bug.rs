//! Faults that Tagma does not have, and that tests put back one at a time: tests that find none of
//! them have shown nothing.
//!
//! Owns their names. A process gets one as it gets crash points,
//! `TAGMA_FAILPOINTS=bug.skips_fsync=return`; a test of one component gets one by `is_found`.
//! Without the feature `failpoints`, which only test builds turn on, [`known_bug`] is `false`, and
//! what stands behind it is compiled away.

#[cfg(feature = "failpoints")]
use std::{
    cell::Cell,
    panic::{UnwindSafe, catch_unwind},
};

/// Bugs that a whole cluster shows: `cargo xtask test known-bugs` has to find each.
pub const CLUSTER_BUGS: &[&str] = &[
    // An fsync does nothing: what was acknowledged is lost with the power.
    "bug.skips_fsync",
    // Writers are answered when their object is there, before the log has its reference.
    "bug.acknowledges_before_commit",
    // A shard's manifest says that it holds what came while its runs were written.
    "bug.claims_unflushed_rows",
    // Rows stay in memory although their runs are read, too.
    "bug.keeps_flushed_rows",
    // A linearizable read asks nobody whether there is a newer index.
    "bug.reads_without_quorum",
    // A question about an earlier index reads the newest versions of tags.
    "bug.reads_newest_versions",
    // A list is replaced whoever has changed it meanwhile.
    "bug.overwrites_lists",
];

/// Bugs that one component shows: a test beside it has to find each.
pub const COMPONENT_BUGS: &[&str] = &[
    // A batch is taken although a sequence of its producer is missing.
    "bug.takes_gaps",
    // A write that is sent again is acknowledged while the first attempt may still fail.
    "bug.answers_staged_writes",
    // A change of people takes no number of the chain: batches that were resolved before it count.
    "bug.changes_people_outside_the_chain",
    // A new leader resolves people before its identity map has what earlier ones have committed.
    "bug.resolves_by_an_old_map",
    // Whoever is merged away is dead at once, not when the rows have moved.
    "bug.buries_before_rows_move",
    // Rows of a merge go to whom it was decided for, who may have been merged away since.
    "bug.moves_rows_to_the_dead",
    // Tags of one run are published as often as it is asked for.
    "bug.publishes_twice",
    // The journal forgets what is applied, whoever has still to read it.
    "bug.trims_unread_journal",
    // What only a pin or an open run reads is forgotten with the floor.
    "bug.forgets_what_is_pinned",
    // An object that nothing names is deleted, although an entry on its way may name it.
    "bug.deletes_what_is_under_way",
    // A manifest of an owner that has been replaced is taken.
    "bug.takes_old_epochs",
    // A coordinator that has lost its log goes on under its number.
    "bug.seats_lost_logs",
    // A snapshot does not say what producers have sent.
    "bug.snapshots_without_producers",
    // A vote is remembered in memory alone.
    "bug.forgets_votes",
    // A put without an answer is taken for one that did not happen.
    "bug.takes_silence_for_failure",
    // A new leader sends the messages again that were in flight when the last one stopped.
    "bug.resends_messages_in_flight",
    // A batch of messages leaves before the intent to send it is committed.
    "bug.sends_before_commit",
    // Both entries of two merged people continue in a campaign.
    "bug.keeps_merged_entries",
    // A wait for an event ignores the rows from before the person entered the campaign.
    "bug.waits_only_for_later_rows",
    // An entry into a campaign continues after its row is cancelled or deleted.
    "bug.entries_ignore_their_rows",
    // The coupon code of a message with an unknown outcome is given to another person.
    "bug.reuses_unknown_coupons",
    // An opt-out covers only the channel on which it was made.
    "bug.opt_outs_stay_on_their_channel",
    // An erasure leaves the person's dead letters in the shards' runs.
    "bug.keeps_erased_dead_letters",
    // A child row is copied to its parent although another row has outranked it.
    "bug.copies_outranked_children",
];

#[cfg(feature = "failpoints")]
thread_local! {
    /// The bug that a test has put back for itself.
    static IN_THIS_THREAD: Cell<Option<&'static str>> = const { Cell::new(None) };
}

/// Whether there is a bug of this name.
pub fn is_declared(name: &str) -> bool {
    CLUSTER_BUGS.contains(&name) || COMPONENT_BUGS.contains(&name)
}

/// Whether the bug `name`, which has to be declared, is put back.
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

/// Runs a test with the bug `name` put back, in this thread and nowhere else: it has to fail.
///
/// # Panics
/// Where the test passes: it does not show what it says.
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
