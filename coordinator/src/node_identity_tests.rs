//! An empty data directory bootstraps a cluster only if none exists, and otherwise waits to join.

use parking_lot::Mutex;
use tempfile::TempDir;

use super::*;

/// Fake peers with a fixed response for each address. Records the addresses that were called.
struct Others {
    answers: Vec<(&'static str, Admission)>,
    asked: Mutex<Vec<String>>,
}

impl Others {
    fn answering(answers: Vec<(&'static str, Admission)>) -> Self {
        Self {
            answers,
            asked: Mutex::default(),
        }
    }
}

#[async_trait::async_trait]
impl AdmissionClient for Others {
    async fn ask(&self, address: &str, _application: &JoinApplication) -> Result<Admission> {
        self.asked.lock().push(address.to_owned());
        let answer = self.answers.iter().find(|(of, _)| *of == address);
        answer
            .map(|(_, answer)| answer.clone())
            .ok_or_else(|| Error::new(ErrorKind::Unavailable, "nobody is there"))
    }
}

fn store(folder: &TempDir) -> Store {
    Store::open_local(&folder.path().join("objects")).expect("a store")
}

/// The settings of coordinator `node` of three, with its own data directory.
fn settings(folder: &TempDir, node: u64) -> Settings {
    let members = (1..=3).map(|node| (node, format!("http://{node}")));
    Settings {
        node,
        members: members.collect(),
        ..Settings::single(
            folder.path().join(node.to_string()),
            format!("http://{node}"),
        )
    }
}

#[tokio::test]
async fn a_cluster_is_founded_once() {
    let folder = TempDir::new().expect("temporary folder");
    let (store, nobody) = (store(&folder), Others::answering(Vec::new()));
    let seat = take_seat(&settings(&folder, 1), &store, &nobody).await;
    let seat = seat.expect("a founder");
    assert_eq!((seat.node(), seat.founds()), (Some(1), true));
    for _ in 0..2 {
        mark_founded(&store, "tagma").await.expect("marked");
    }
    let again = take_seat(&settings(&folder, 1), &store, &nobody).await;
    assert_eq!(again.expect("the same"), seat);
    assert!(nobody.asked.lock().is_empty());
    // From now on, a coordinator with an empty directory must apply to join.
    let wait = Admission::Wait("not yet".to_owned());
    let others = Others::answering(vec![
        ("http://1", wait),
        ("http://3", Admission::Admitted(7)),
    ]);
    let seat = take_seat(&settings(&folder, 2), &store, &others).await;
    let seat = seat.expect("a place");
    assert_eq!((seat.node(), seat.founds()), (Some(7), false));
    assert_eq!(*others.asked.lock(), ["http://1", "http://3"]);
}

#[tokio::test]
async fn a_lost_log_is_no_new_cluster() {
    let folder = TempDir::new().expect("temporary folder");
    let (store, nobody) = (store(&folder), Others::answering(Vec::new()));
    mark_founded(&store, "tagma").await.expect("marked");
    let alone = Settings::single(folder.path().join("lost"), "http://1".to_owned());
    let error = take_seat(&alone, &store, &nobody).await;
    let error = error.expect_err("its log is gone");
    assert_eq!(error.kind(), ErrorKind::Invalid);
    assert!(
        error
            .to_string()
            .contains("restore the original data directory"),
        "{error}"
    );
    let other = Settings {
        cluster: "other".to_owned(),
        ..settings(&folder, 1)
    };
    let error = take_seat(&other, &store, &nobody).await;
    let error = error.expect_err("another cluster's store");
    assert!(error.to_string().contains("cluster tagma"), "{error}");
}

#[tokio::test]
async fn who_was_removed_does_not_start() {
    let folder = TempDir::new().expect("temporary folder");
    let store = store(&folder);
    mark_founded(&store, "tagma").await.expect("marked");
    let removed = Admission::Removed("it was removed".to_owned());
    let others = Others::answering(vec![("http://1", removed)]);
    let error = take_seat(&settings(&folder, 2), &store, &others).await;
    assert_eq!(error.expect_err("no place").kind(), ErrorKind::Unavailable);
}

/// Reports every directory that has a node ID as removed, and gives an empty one the ID 9.
struct AfterRemoval;

#[async_trait::async_trait]
impl AdmissionClient for AfterRemoval {
    async fn ask(&self, _address: &str, application: &JoinApplication) -> Result<Admission> {
        assert_eq!(application.ordinal, Some(1));
        Ok(match application.assigned_node {
            Some(_) => Admission::MayRejoin("removed".to_owned()),
            None => Admission::Admitted(9),
        })
    }
}

#[tokio::test]
async fn a_pod_sets_its_state_aside_only_when_the_cluster_confirms_the_removal() {
    let folder = TempDir::new().expect("temporary folder");
    let (store, unreachable) = (store(&folder), Others::answering(Vec::new()));
    let pod = Settings {
        auto_join: true,
        ..settings(&folder, 2)
    };
    let first = take_seat(&pod, &store, &unreachable).await.expect("founds");
    let log = raft_folder(&pod).join("log");
    std::fs::create_dir(&log).expect("created");
    let restarted = take_seat(&pod, &store, &unreachable).await;
    assert_eq!(restarted.expect("keeps its ID"), first);
    let manual = take_seat(&settings(&folder, 2), &store, &AfterRemoval).await;
    assert_eq!(manual.expect("keeps its ID"), first);

    // The store has no marker, and the pod still does not bootstrap a cluster.
    let new = take_seat(&pod, &store, &AfterRemoval).await.expect("joins");
    assert_eq!((new.node(), new.founds()), (Some(9), false));
    assert_ne!(new.incarnation(), first.incarnation());
    assert!(!log.exists() && pod.data.join("raft.removed/log").exists());
    let again = take_seat(&pod, &store, &AfterRemoval).await.expect("joins");
    assert_ne!(again.incarnation(), new.incarnation());
}
