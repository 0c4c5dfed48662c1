//! Coordinators: node IDs are never reused, and membership changes step by step.

use std::collections::BTreeSet;

use super::*;

fn add(address: &str, replaces: Option<u64>) -> Command {
    Command::AddCoordinator(AddCoordinator {
        address: address.into(),
        learner: false,
        replaces,
        above: 3,
    })
}

fn seat(node: u64, address: &str, incarnation: u64) -> Command {
    Command::SeatCoordinator {
        node,
        address: address.into(),
        incarnation,
    }
}

/// A log with three coordinators that are bound to their data directories.
fn three() -> Log {
    let mut log = Log::new();
    for (node, address) in [(1, "a"), (2, "b"), (3, "c")] {
        assert_eq!(log.apply(seat(node, address, node + 10)), Outcome::Done);
    }
    log
}

/// A Raft membership with these voters and learners. The nodes in `silent` are unreachable.
fn seen(voters: &[u64], learners: &[u64], silent: &[u64]) -> Membership {
    let member = |votes| {
        move |node: &u64| Member {
            node: *node,
            votes,
            alive: !silent.contains(node),
            caught_up: !silent.contains(node),
        }
    };
    let members = voters.iter().map(member(true));
    Membership {
        members: members.chain(learners.iter().map(member(false))).collect(),
        is_joint: false,
    }
}

#[test]
fn a_number_is_given_once_and_stands_for_one_folder() {
    let mut log = three();
    assert_eq!(log.apply(add("d", None)), Outcome::Coordinator(4));
    assert_eq!(log.apply(add("d", None)), Outcome::Coordinator(4));
    assert_eq!(log.apply(seat(4, "d", 14)), Outcome::Done);
    assert_eq!(log.apply(seat(4, "d", 14)), Outcome::Done);
    assert_eq!(refusal(log.apply(seat(4, "d", 99))), ErrorKind::Conflict);
    assert_eq!(refusal(log.apply(seat(5, "e", 0))), ErrorKind::Conflict);
    log.apply(Command::RemoveCoordinator { node: 4 });
    assert_eq!(refusal(log.apply(seat(4, "d", 14))), ErrorKind::Conflict);
    assert_eq!(log.apply(add("d", None)), Outcome::Coordinator(5));
    // Removing an unknown node still uses up its ID.
    log.apply(Command::RemoveCoordinator { node: 9 });
    assert_eq!(log.apply(add("e", None)), Outcome::Coordinator(10));
}

#[cfg(feature = "failpoints")]
#[test]
fn known_bug_a_lost_log_seated_is_found() {
    let test = a_number_is_given_once_and_stands_for_one_folder;
    crate::known_bug::is_found("bug.seats_lost_logs", test);
}

#[test]
fn one_may_take_the_place_of_another_at_its_address() {
    let mut log = three();
    assert_eq!(log.apply(add("b", Some(2))), Outcome::Coordinator(4));
    assert_eq!(log.apply(add("b", Some(2))), Outcome::Coordinator(4));
    log.apply(Command::RemoveCoordinator { node: 2 });
    assert_eq!(log.apply(add("b", Some(2))), Outcome::Coordinator(4));
    log.apply(Command::RemoveCoordinator { node: 3 });
    let again = log.apply(add("c", Some(3)));
    assert_eq!(refusal(again), ErrorKind::Conflict);
}

#[test]
fn a_new_coordinator_votes_once_it_has_caught_up() {
    let mut log = three();
    log.apply(add("d", None));
    let step = |seen: Membership| seen.next_step(&log.catalog.coordinators);
    let first = MemberStep::Add {
        node: 4,
        address: "d".into(),
    };
    assert_eq!(step(seen(&[1, 2, 3], &[], &[])), Some(first));
    assert_eq!(step(seen(&[1, 2, 3], &[4], &[4])), None);
    let all = MemberStep::Vote(BTreeSet::from([1, 2, 3, 4]));
    assert_eq!(step(seen(&[1, 2, 3], &[4], &[])), Some(all.clone()));
    let half_done = Membership {
        is_joint: true,
        ..seen(&[1, 2, 3, 4], &[], &[])
    };
    assert_eq!(step(half_done), Some(all));
    assert_eq!(step(seen(&[1, 2, 3, 4], &[], &[])), None);
}

#[test]
fn a_learner_stays_one() {
    let mut log = three();
    let learner = AddCoordinator {
        address: "d".into(),
        learner: true,
        replaces: None,
        above: 3,
    };
    log.apply(Command::AddCoordinator(learner));
    let caught_up = seen(&[1, 2, 3], &[4], &[]);
    assert_eq!(caught_up.next_step(&log.catalog.coordinators), None);
}

#[test]
fn a_dead_one_leaves_in_the_same_step_that_its_successor_comes() {
    let mut log = three();
    log.apply(add("b", Some(2)));
    let step = |log: &Log, seen: Membership| seen.next_step(&log.catalog.coordinators);
    assert_eq!(step(&log, seen(&[1, 2, 3], &[4], &[2, 4])), None);
    let caught_up = seen(&[1, 2, 3], &[4], &[2]);
    assert_eq!(step(&log, caught_up.clone()), Some(MemberStep::Retire(2)));
    log.apply(Command::RemoveCoordinator { node: 2 });
    let voters = BTreeSet::from([1, 3, 4]);
    assert_eq!(step(&log, caught_up), Some(MemberStep::Vote(voters)));
    let left = seen(&[1, 3, 4], &[2], &[2]);
    let forget = MemberStep::Forget(BTreeSet::from([2]));
    assert_eq!(step(&log, left), Some(forget));
    assert_eq!(step(&log, seen(&[1, 3, 4], &[], &[])), None);
}

#[test]
fn no_step_leaves_the_cluster_without_a_majority() {
    let mut log = three();
    let two_left = seen(&[1, 2, 3], &[], &[3]);
    assert!(two_left.can_lose(3));
    assert!(!two_left.can_lose(2), "3 does not answer");
    assert!(!seen(&[1], &[], &[]).can_lose(1), "nobody would be left");
    log.apply(Command::RemoveCoordinator { node: 2 });
    assert_eq!(two_left.next_step(&log.catalog.coordinators), None);
}

#[test]
fn the_level_of_the_log_only_rises() {
    let mut log = Log::new();
    assert_eq!(log.catalog.level, 0);
    for (level, expected) in [(FEATURE_LEVEL, FEATURE_LEVEL), (0, FEATURE_LEVEL)] {
        log.apply(Command::RaiseLevel { level });
        assert_eq!(log.catalog.level, expected);
    }
    assert_eq!(Command::Barrier.level(), 0);
}
