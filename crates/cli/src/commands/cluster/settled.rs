//! Waiting until coordinators are as they were asked to be.
//!
//! The cluster goes on by itself: this only watches.

use std::time::Duration;

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::cluster::v1::{Node, StatusRequest};

use crate::console::Console;

/// Pause between two looks.
const PAUSE: Duration = Duration::from_millis(500);

/// What there is to wait for.
#[derive(Debug, Clone, Copy)]
pub(super) struct Awaited {
    /// Has to take part: to vote, unless it is to stay a learner.
    pub(super) present: Option<u64>,
    /// Must not take part any more.
    pub(super) gone: Option<u64>,
    /// Whether the one that takes part may be without a vote.
    pub(super) learner: bool,
}

/// A coordinator that takes part.
#[derive(Debug, Serialize)]
pub(super) struct Coordinator {
    id: u64,
    address: String,
    membership: String,
}

/// Looks until all is as awaited, and tells what it waits for; the one that takes part.
///
/// # Errors
/// Where nobody tells the status.
pub(super) async fn settled(
    awaited: Awaited,
    connection: &Connection,
    console: &mut Console,
) -> Result<Option<Coordinator>, Failure> {
    let mut told = String::new();
    loop {
        let status = connection.status(StatusRequest {}).await?;
        let coordinators = status.nodes.into_iter();
        let coordinators = coordinators.filter(|node| node.role == "coordinator");
        let coordinators: Vec<Node> = coordinators.collect();
        let Some(missing) = missing(awaited, &coordinators) else {
            let present = coordinators.into_iter();
            let mut present = present.filter(|node| Some(node.id) == awaited.present);
            return Ok(present.next().map(|node| Coordinator {
                id: node.id,
                address: node.address,
                membership: node.membership,
            }));
        };
        if missing != told {
            console.note(&missing);
            told = missing;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// What is not yet as awaited, for people.
fn missing(awaited: Awaited, coordinators: &[Node]) -> Option<String> {
    let find = |id: u64| coordinators.iter().find(|node| node.id == id);
    if let Some(id) = awaited.present {
        let Some(node) = find(id) else {
            return Some(format!("coordinator {id} is being added"));
        };
        let votes = node.membership == "voter";
        if !node.alive && !votes {
            return Some(format!(
                "waiting for coordinator {id} at {}: start it with `tagma coordinator --join`",
                node.address
            ));
        }
        if !votes && !awaited.learner {
            return Some(format!("coordinator {id} is catching up"));
        }
    }
    let gone = awaited.gone.and_then(find)?;
    Some(format!("coordinator {} is being removed", gone.id))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(id: u64, membership: &str, alive: bool) -> Node {
        Node {
            id,
            role: "coordinator".to_owned(),
            membership: membership.to_owned(),
            alive,
            ..Node::default()
        }
    }

    #[test]
    fn what_is_waited_for_is_told_until_it_has_come() {
        let replaced = Awaited {
            present: Some(4),
            gone: Some(2),
            learner: false,
        };
        let says = |awaited, nodes: &[Node]| missing(awaited, nodes).unwrap_or_default();
        let old = node(2, "voter", false);
        assert!(says(replaced, std::slice::from_ref(&old)).contains("being added"));
        let silent = [old.clone(), node(4, "learner", false)];
        assert!(says(replaced, &silent).contains("--join"));
        let behind = [old.clone(), node(4, "learner", true)];
        assert!(says(replaced, &behind).contains("catching up"));
        assert!(says(replaced, &[old, node(4, "voter", true)]).contains("removed"));
        assert_eq!(says(replaced, &[node(4, "voter", true)]), "");
    }

    #[test]
    fn a_learner_is_there_once_it_answers() {
        let learner = Awaited {
            present: Some(4),
            gone: None,
            learner: true,
        };
        assert!(missing(learner, &[node(4, "learner", false)]).is_some());
        assert_eq!(missing(learner, &[node(4, "learner", true)]), None);
    }
}
