//! Tests of membership changes, of entries that need a higher feature level, and of the choice of a
//! leader's successor.

use std::collections::BTreeSet;

use tagma_core::ErrorKind;
use tagma_core::catalog::{Command, Expected, Member, Membership, RecordChange};
use tokio::time::timeout;

use super::harness::{
    Cluster, LONG, create, entry, fill, names, open_producer, producers, propose,
};
use crate::raft::node::{ProposeError, RaftNode};

/// Waits until the leader's view of the membership satisfies `is`.
async fn seen(leader: &RaftNode, is: impl Fn(&Membership) -> bool) {
    let wanted = async {
        while !is(&leader.membership()) {
            tokio::task::yield_now().await;
        }
    };
    timeout(LONG, wanted).await.expect("in time");
}

fn is_ready(member: &Member) -> bool {
    member.alive && member.caught_up
}

/// Sets the voters, retrying while an earlier membership change is still in progress.
async fn set_voters(leader: &RaftNode, voters: &[u64]) {
    let voters: BTreeSet<u64> = voters.iter().copied().collect();
    let changed = async {
        while leader.set_voters(voters.clone()).await.is_err() {
            tokio::task::yield_now().await;
        }
    };
    timeout(LONG, changed).await.expect("in time");
    seen(leader, |now| !now.is_joint && now.voters() == voters).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_joins_as_a_learner_and_takes_the_place_of_a_dead_one() {
    let mut cluster = Cluster::started().await;
    let (first, _) = cluster.leader().await;
    let leader = cluster.nodes[&first].clone();
    fill(&leader, names("before", 20)).await;
    cluster.start(4).await;
    let added = leader.add_learner(4, "node-4".to_owned()).await;
    added.expect("a learner");
    seen(&leader, |now| {
        now.members
            .iter()
            .any(|m| m.node == 4 && !m.votes && is_ready(m))
    })
    .await;
    let dead = if first == 3 { 2 } else { 3 };
    cluster.kill(dead).await;
    let left: Vec<u64> = (1..=4).filter(|node| *node != dead).collect();
    set_voters(&leader, &left).await;
    for name in names("after", 20) {
        propose(&leader, &open_producer(name), None).await;
    }
    cluster.agree_at(leader.catalog().applied).await;
    let expected = [names("before", 20), names("after", 20)].concat();
    assert_eq!(producers(&cluster.nodes[&4].catalog()), expected);
    assert!(!leader.members().iter().any(|member| member.node == dead));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_learner_goes_without_a_vote() {
    let mut cluster = Cluster::started().await;
    let (first, _) = cluster.leader().await;
    let leader = cluster.nodes[&first].clone();
    cluster.start(4).await;
    let added = leader.add_learner(4, "node-4".to_owned()).await;
    added.expect("a learner");
    seen(&leader, |now| now.members.iter().any(|m| m.node == 4)).await;
    let forgotten = async {
        while leader.forget_learners(BTreeSet::from([4])).await.is_err() {
            tokio::task::yield_now().await;
        }
    };
    timeout(LONG, forgotten).await.expect("in time");
    seen(&leader, |now| now.members.iter().all(|m| m.node != 4)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn entries_that_somebody_may_not_know_are_refused_and_say_who() {
    let mut cluster = Cluster::new();
    for (id, level) in [(1, 9), (2, 9), (3, 8)] {
        cluster.start_at_level(id, level).await;
    }
    cluster.bootstrap([1, 2, 3]).await;
    let (first, _) = cluster.leader().await;
    let leader = &cluster.nodes[&first];
    propose(leader, &create(), None).await;
    seen(leader, |now| now.members.iter().all(|member| member.alive)).await;
    let reply = RecordChange::put("reply/1", Expected::Any, "{}".to_owned());
    let newer = entry(Command::ChangeRecords(vec![reply]));
    let error = leader.propose(&newer, None).await.expect_err("refused");
    let behind = vec![(3, Some(8))];
    assert_eq!(error, ProposeError::Level { needed: 9, behind });
    assert_eq!(error.kind(), ErrorKind::Incompatible);
    assert!(
        error.to_string().contains("upgrade coordinator 3"),
        "{error}"
    );
    propose(leader, &entry(Command::RaiseLevel { level: 9 }), None).await;
    propose(leader, &newer, None).await;
    assert!(leader.catalog().records.contains_key("reply/1"));
}

#[tokio::test(flavor = "multi_thread")]
async fn leadership_goes_to_a_node_that_answers() {
    let cluster = Cluster::started().await;
    let (first, term) = cluster.leader().await;
    let leader = &cluster.nodes[&first];
    let silent = first % 3 + 1;
    cluster.switch.cut(silent);
    // A newly elected leader has no responses yet, so wait for them.
    let is_as_wanted = |member: &Member| {
        let answers = member.node != silent;
        member.node == first || member.alive == answers
    };
    seen(leader, |now| now.members.iter().all(is_as_wanted)).await;
    leader.hand_over().await;
    let next = leader.leadership().borrow().clone();
    let (second, _) = next.leader.expect("somebody leads");
    assert!(second != first && second != silent && next.term > term);
}
