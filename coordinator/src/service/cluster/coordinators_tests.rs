//! Tests of which node ID a joining coordinator gets.

use std::time::Duration;

use tagma_core::{LogIndex, Term, catalog::Entry};

use super::*;
use crate::raft::Introduction;
use crate::testing::new_cluster;

fn application(node: u64, address: &str, incarnation: u64) -> JoinApplication {
    JoinApplication {
        cluster_id: "c".to_owned(),
        node,
        address: address.to_owned(),
        incarnation,
        feature_level: 1,
        ordinal: None,
        assigned_node: None,
    }
}

/// A voter that has reported this incarnation; 0: it has never responded.
fn member(node: u64, address: &str, incarnation: u64) -> MemberState {
    let told = Introduction {
        feature_level: 1,
        incarnation,
        ..Introduction::default()
    };
    MemberState {
        node,
        address: address.to_owned(),
        votes: true,
        last: None,
        silence: (incarnation > 0).then_some(Duration::ZERO),
        introduction: (incarnation > 0).then_some(told),
    }
}

fn catalog(commands: Vec<Command>) -> Catalog {
    let create = Command::CreateCluster(new_cluster("c", 1));
    let mut catalog = Catalog::default();
    for (index, command) in (1..).zip([create].into_iter().chain(commands)) {
        let entry = Entry {
            stamp: 1,
            request: None,
            command,
        };
        let outcome = catalog.apply(LogIndex(index), Term(1), &entry);
        assert!(!outcome.is_refusal(), "{outcome:?}");
    }
    catalog
}

fn seat(node: u64, address: &str, incarnation: u64) -> Command {
    Command::SeatCoordinator {
        node,
        address: address.to_owned(),
        incarnation,
    }
}

fn add(address: &str, replaces: Option<u64>) -> Command {
    Command::AddCoordinator(AddCoordinator {
        address: address.to_owned(),
        learner: false,
        replaces,
        above: 3,
    })
}

/// The reason in a decision that the applicant must wait.
fn told_to_wait(judged: JoinDecision) -> String {
    match judged {
        JoinDecision::Answer(Admission::Wait(reason)) => reason,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_founder_may_come_late_and_only_once() {
    let members = [member(1, "a", 11), member(2, "b", 0)];
    let fresh = catalog(vec![seat(1, "a", 11)]);
    let late = judge(&application(2, "b", 12), &fresh, &members);
    assert_eq!(late, JoinDecision::Claim(2));
    let seated = catalog(vec![seat(1, "a", 11), seat(2, "b", 12)]);
    let again = judge(&application(2, "b", 12), &seated, &members);
    assert_eq!(again, JoinDecision::Answer(Admission::Admitted(2)));
    let emptied = told_to_wait(judge(&application(2, "b", 99), &seated, &members));
    let remedy = "tagma cluster replace-coordinator 2 b";
    assert!(emptied.contains(remedy), "{emptied}");
}

#[test]
fn a_founder_that_was_there_is_known_before_its_place_is_written_down() {
    let members = [member(1, "a", 11), member(2, "b", 12)];
    let fresh = catalog(vec![seat(1, "a", 11)]);
    told_to_wait(judge(&application(2, "b", 99), &fresh, &members));
}

#[test]
fn who_was_added_takes_the_place_that_waits_for_it() {
    let members = [member(1, "a", 11), member(2, "b", 12)];
    let seats = || vec![seat(1, "a", 11), seat(2, "b", 12)];
    let new = application(0, "d", 14);
    let stranger = told_to_wait(judge(&new, &catalog(seats()), &members));
    assert!(stranger.contains("add-coordinator d"), "{stranger}");
    let added = catalog([seats(), vec![add("d", None)]].concat());
    assert_eq!(judge(&new, &added, &members), JoinDecision::Claim(4));
    // An empty data directory at a known address is admitted once the old node is being replaced.
    let emptied = application(2, "b", 99);
    let replaced = catalog([seats(), vec![add("b", Some(2))]].concat());
    assert_eq!(judge(&emptied, &replaced, &members), JoinDecision::Claim(4));
}

#[test]
fn who_was_removed_is_told_so() {
    let members = [member(1, "a", 11)];
    let gone = catalog(vec![
        seat(1, "a", 11),
        seat(2, "b", 12),
        Command::RemoveCoordinator { node: 2 },
        Command::RemoveCoordinator { node: 3 },
    ]);
    for removed in [application(2, "b", 12), application(3, "c", 13)] {
        let judged = judge(&removed, &gone, &members);
        let is_removed = matches!(judged, JoinDecision::Answer(Admission::Removed(_)));
        assert!(is_removed, "{judged:?}");
    }
    // The same machine with an empty data directory counts as an unknown node.
    let back = told_to_wait(judge(&application(2, "b", 99), &gone, &members));
    assert!(back.contains("add-coordinator b"), "{back}");
}
