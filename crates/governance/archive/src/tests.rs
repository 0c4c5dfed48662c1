//! The archive and the mirror of a log in memory.

use std::sync::Arc;

use tagma_core::{
    ErrorKind, LogIndex, Term,
    catalog::{
        Catalog, Command, CreateCluster, Entry, Expected, ObjectChange, ObjectRef, RecordAction,
        RecordChange, codec,
    },
};
use tagma_store::Store;
use tempfile::TempDir;

use crate::{
    Archiver, Fence, Head, Host, Locations, LogEntry, Result, apply, fence, fences, liveness, log,
    objects, prune, read,
    refusals::{Mirror, RefusalCopy, carry_over, mark_replaced},
};

#[derive(Clone)]
struct Node {
    store: Store,
    catalog: Catalog,
    log: Vec<LogEntry>,
    _directory: Arc<TempDir>,
}

#[async_trait::async_trait]
impl Host for Node {
    fn store(&self) -> &Store {
        &self.store
    }

    fn catalog(&self) -> Arc<Catalog> {
        Arc::new(self.catalog.clone())
    }

    async fn entries(&self, after: LogIndex, through: LogIndex) -> Result<Vec<LogEntry>> {
        let mut entries = self.log.clone();
        entries.retain(|entry| after < entry.index && entry.index <= through);
        Ok(entries)
    }
}

impl Node {
    fn new() -> Self {
        let directory = TempDir::new().expect("a directory");
        let mut node = Self {
            store: Store::open_local(directory.path()).expect("a store"),
            catalog: Catalog::default(),
            log: Vec::new(),
            _directory: Arc::new(directory),
        };
        node.commit(Command::CreateCluster(CreateCluster {
            cluster_id: "a".to_owned(),
            shard_count: 1,
            key_fingerprint: "f".to_owned(),
            zone: "UTC".to_owned(),
            is_zone_chosen: false,
        }));
        node
    }

    fn commit(&mut self, command: Command) {
        let entry = Entry {
            stamp: self.catalog.stamp + 1,
            request: None,
            command,
        };
        self.log.push(LogEntry {
            index: LogIndex(self.catalog.applied.0 + 1),
            term: Term(1),
            command: codec::encode_entry(&entry).into(),
        });
        apply(&mut self.catalog, &self.log).expect("applied");
    }

    /// Replaces the object of a channel's consent, and returns its key.
    async fn opt_out(&mut self, name: &str) -> Result<String> {
        let key = format!("delivery/0000000000000001/{name}");
        objects::create(&self.store, &key, b"consent").await?;
        let object = ObjectRef {
            key: key.clone(),
            bytes: 1,
        };
        self.commit(Command::ChangeRecords(vec![RecordChange {
            key: "consent/sms".to_owned(),
            expected: Expected::Any,
            action: RecordAction::Put {
                body: Some(name.to_owned()),
                objects: ObjectChange::Replace(vec![object]),
            },
        }]));
        Ok(key)
    }

    /// Checks that the archive has the current state, in so many objects.
    async fn check(&self, objects: usize) -> Result<()> {
        assert_eq!(read(&self.store, "a").await?.as_ref(), Some(&self.catalog));
        assert_eq!(self.store.list("archive").await?.len(), objects);
        Ok(())
    }
}

#[tokio::test]
async fn overlapping_writers_and_a_truncated_log_leave_a_complete_archive() -> Result<()> {
    let mut node = Node::new();
    assert_eq!(read(&node.store, "a").await?, None);
    let writers = [Archiver::default(), Archiver::default()];
    for round in 0..5 {
        node.opt_out(&round.to_string()).await?;
        writers[round % 2].sync(&node).await?;
        node.check(round + 1).await?;
    }
    prune(&node, writers[1].base()).await?;
    prune(&node, writers[0].base()).await?;
    node.check(4).await?;
    node.commit(Command::Barrier);
    node.log.clear();
    writers[0].sync_changes(&node).await?;
    prune(&node, writers[0].base()).await?;
    node.check(1).await
}

#[tokio::test]
async fn an_idle_cluster_writes_nothing() -> Result<()> {
    let mut node = Node::new();
    let archiver = Archiver::default();
    for _ in 0..3 {
        node.commit(Command::AdvanceFloor {
            to: node.catalog.applied,
        });
        archiver.sync_changes(&node).await?;
    }
    node.commit(Command::Barrier);
    archiver.sync_changes(&node).await?;
    archiver.sync(&node).await?;
    node.check(2).await
}

#[tokio::test]
async fn a_gap_is_reported_and_a_rewrite_closes_it() -> Result<()> {
    let mut node = Node::new();
    let archiver = Archiver::default();
    for _ in 0..3 {
        node.commit(Command::Barrier);
        archiver.sync(&node).await?;
    }
    node.store
        .delete("archive/a/00000000000000000003-log-2")
        .await?;
    let error = read(&node.store, "a").await.expect_err("a gap");
    assert_eq!(
        error.to_string(),
        "`archive/a/` lacks the entry after index 2"
    );
    archiver.rewrite(&node).await?;
    node.check(1).await
}

#[tokio::test]
async fn a_fenced_cluster_confirms_and_deletes_nothing() -> Result<()> {
    let node = Node::new();
    let pair = |cluster: &str, successor: &str| Fence {
        cluster: cluster.to_owned(),
        successor: successor.to_owned(),
    };
    fence(&node.store, &pair("z", "a")).await?;
    for successor in ["b", "c"] {
        assert_eq!(
            fence(&node.store, &pair("a", successor)).await?,
            pair("a", "b")
        );
    }
    assert_eq!(fences(&node.store).await?.pop(), Some(pair("a", "b")));
    let archiver = Archiver::default();
    for result in [
        archiver.sync(&node).await,
        archiver.sync(&node).await,
        prune(&node, LogIndex(9)).await,
    ] {
        assert_eq!(result.expect_err("fenced").kind(), ErrorKind::Conflict);
    }
    Ok(())
}

#[tokio::test]
async fn a_restore_holds_sending_unless_one_copy_has_all_refusals() -> Result<()> {
    let mut node = Node::new();
    let outside = Node::new();
    let target = Node::new();
    let mirror = Mirror::new(outside.store.clone());
    node.opt_out("old").await?;
    let backup = node.catalog.clone();
    let restore = async |consent: &str, is_held: bool| -> Result<Catalog> {
        let mut catalog = backup.clone();
        let copies = RefusalCopy::find(&outside.store, None, &catalog).await?;
        carry_over(&mut catalog, &copies, &target.store).await?;
        assert_eq!(&*catalog.records["consent/sms"].body, consent);
        assert_eq!(catalog.provenance().lacks_refusals, is_held);
        Ok(catalog)
    };
    restore("old", true).await?;
    mirror.sync(&node).await?;
    restore("old", false).await?;
    let key = node.opt_out("new").await?;
    mirror.sync(&node).await?;
    assert_eq!(outside.store.list("").await?.len(), 2);
    let mut second = target.clone();
    second.catalog = restore("new", false).await?.restored("b");
    target.store.head(&key).await?;

    // The restored cluster continues, and later the original one does too.
    second.commit(Command::Barrier);
    second.opt_out("second").await?;
    Mirror::new(outside.store.clone()).sync(&second).await?;
    restore("second", false).await?;
    node.commit(Command::Barrier);
    let key = node.opt_out("diverged").await?;
    mirror.sync(&node).await?;
    restore("diverged", true).await?;
    outside
        .store
        .delete(&format!("refusals/f/a/objects/{key}"))
        .await?;
    restore("second", true).await.map(drop)
}

#[tokio::test]
async fn an_old_log_of_any_length_or_term_does_not_replace_the_archive() -> Result<()> {
    let mut node = Node::new();
    let old = node.clone();
    let archiver = Archiver::default();
    for _ in 0..2 {
        node.commit(Command::Barrier);
        archiver.sync(&node).await?;
    }
    let head = Head::read(&node.store, "a").await?;
    assert_eq!(head, Head::of(&node.catalog));

    let mut elected = old.clone();
    elected.catalog.pass(LogIndex(9), Term(9));
    let mut diverged = old.clone();
    diverged.catalog.stamp += 10;
    diverged.commit(Command::Barrier);
    diverged.commit(Command::Barrier);
    assert_eq!(diverged.catalog.applied, head.index);
    for stale in [old, elected, diverged] {
        let written = Archiver::default().rewrite(&stale).await;
        let error = written.expect_err("behind");
        assert!(error.to_string().contains("tagma cluster recover"));
        node.check(2).await?;
    }
    node.commit(Command::Barrier);
    node.commit(Command::AdvanceFloor { to: LogIndex(4) });
    head.check(&node.catalog)
}

#[tokio::test]
async fn a_log_has_the_head_although_the_clock_went_back() -> Result<()> {
    let mut node = Node::new();
    let archiver = Archiver::default();
    archiver.sync(&node).await?;
    let entry = Entry {
        stamp: -5,
        request: None,
        command: Command::Barrier,
    };
    node.log.push(LogEntry {
        index: LogIndex(2),
        term: Term(1),
        command: codec::encode_entry(&entry).into(),
    });
    apply(&mut node.catalog, &node.log)?;
    archiver.sync(&node).await?;
    Head::read(&node.store, "a").await?.check(&node.catalog)
}

#[tokio::test]
async fn a_cluster_that_responds_to_the_probe_is_alive() -> Result<()> {
    let node = Node::new();
    let store = &node.store;
    let leader = async {
        while !liveness::is_probed(store, "a").await? {
            tokio::task::yield_now().await;
        }
        liveness::respond(store, "a").await
    };
    let (is_alive, responded) = futures::future::join(liveness::is_alive(store, "a"), leader).await;
    assert!(is_alive?);
    responded
}

#[tokio::test]
async fn locations_are_unknown_until_they_are_written() -> Result<()> {
    let node = Node::new();
    assert_eq!(Locations::read(&node.store).await?, Locations::default());
    let locations = Locations {
        store: Some("s3://a/b".to_owned()),
        mirror: None,
    };
    locations.write(&node.store).await?;
    assert_eq!(Locations::read(&node.store).await?, locations);
    Ok(())
}

#[tokio::test]
async fn the_mirror_of_a_replaced_cluster_is_incomplete_without_its_successor() -> Result<()> {
    let node = Node::new();
    let outside = Node::new();
    let is_held = async || -> Result<bool> {
        let mut catalog = node.catalog.clone();
        let copies = RefusalCopy::find(&outside.store, None, &catalog).await?;
        carry_over(&mut catalog, &copies, &node.store).await?;
        Ok(catalog.provenance().lacks_refusals)
    };
    Mirror::new(outside.store.clone()).sync(&node).await?;
    assert!(!is_held().await?);
    mark_replaced(&outside.store, &node.catalog).await?;
    assert!(is_held().await?);
    Ok(())
}

#[test]
fn a_log_object_is_pinned_by_golden_bytes() {
    let entry = LogEntry {
        index: LogIndex(9),
        term: Term(2),
        command: vec![7].into(),
    };
    assert_eq!(
        log::encode(&[entry]),
        [2, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 7]
    );
}
