//! Tests of clusters that start from a restored catalog.

use std::sync::Arc;

use tagma_core::catalog::Catalog;
use tagma_core::{LogIndex, Term};

use super::harness::{Cluster, create, open_producer, producers, propose, until};

/// The catalog after the entries 40 and 41 of term 7.
fn state() -> Arc<Catalog> {
    let mut catalog = Catalog::default();
    catalog.apply(LogIndex(40), Term(7), &create());
    catalog.apply(LogIndex(41), Term(7), &open_producer("old"));
    Arc::new(catalog)
}

#[tokio::test]
async fn voters_that_begin_with_a_state_go_on_behind_it_in_a_later_term() {
    let mut cluster = Cluster::new();
    cluster.beginning = Some(state());
    for id in 1..=3 {
        cluster.start(id).await;
        assert!(cluster.nodes[&id].catalog().applied >= LogIndex(41));
    }
    cluster.bootstrap([1, 2, 3]).await;
    let (leader, term) = cluster.leader().await;
    assert!(term > Term(7), "{term:?}");
    let applied = propose(&cluster.nodes[&leader], &open_producer("new"), None).await;
    assert!(applied.index > LogIndex(41));
    cluster.agree_at(applied.index).await;

    // A restart must not reset the node to the restored catalog.
    cluster.kill(leader).await;
    cluster.leader().await;
    cluster.start(leader).await;
    let node = &cluster.nodes[&leader];
    until(&mut node.applied(), |at| *at >= applied.index).await;
    assert_eq!(producers(&node.catalog()), ["old", "new"]);
}

#[tokio::test]
async fn a_voter_that_comes_later_gets_the_state_from_the_others() {
    let mut cluster = Cluster::new();
    cluster.beginning = Some(state());
    for id in [1, 2] {
        cluster.start(id).await;
    }
    cluster.bootstrap([1, 2]).await;
    let (leader, _) = cluster.leader().await;
    let applied = propose(&cluster.nodes[&leader], &open_producer("new"), None).await;

    cluster.beginning = None;
    cluster.start(3).await;
    cluster.agree_at(applied.index).await;
    assert_eq!(producers(&cluster.nodes[&3].catalog()), ["old", "new"]);
}
