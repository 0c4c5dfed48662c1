//! Simulated workers. They open their assigned shards after a delay, and periodically commit a
//! manifest for a shard that they believe they own.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use parking_lot::Mutex;
use rand::{RngExt, rngs::StdRng};
use tagma_core::{
    ErrorKind, LogIndex, NodeId, ShardId,
    catalog::{CommitManifest, FEATURE_LEVEL, ManifestRef, ObjectRef},
};
use tokio::time::{Instant, sleep, timeout};

use super::{
    client::{Client, PATIENCE},
    numbers::{CLUSTER, COORDINATORS},
    violation::Bug,
};
use crate::service::{
    AssignedShard, Context, RegistryService, WorkerHeartbeat, WorkerRegistration,
};
use crate::testing::progress;

/// Interval of heartbeats to each coordinator.
const HEARTBEAT: Duration = Duration::from_millis(150);

/// A registered worker.
struct Worker {
    client: Client,
    node: NodeId,
    hands: Mutex<Hands>,
}

/// A worker's assigned shards.
#[derive(Default)]
struct Hands {
    given: Given,
    /// The time at which each shard finishes opening.
    open: BTreeMap<ShardId, Instant>,
}

/// The newest heartbeat response.
#[derive(Default)]
struct Given {
    applied: LogIndex,
    owned: Vec<AssignedShard>,
    replicas: Vec<AssignedShard>,
}

/// Registers the worker, then sends heartbeats and manifests until the process ends.
pub(super) async fn work(client: Client) {
    let zone = match client.number.is_multiple_of(2) {
        true => "a",
        false => "b",
    };
    let announced = WorkerRegistration {
        name: format!("worker-{}", client.number),
        address: format!("http://worker-{}", client.number),
        zone: zone.to_owned(),
        capacity: 1,
        auto_join: false,
        feature_level: FEATURE_LEVEL,
    };
    let register = move |context| register(context, announced.clone());
    let node = client.ask(register).await;
    let worker = Arc::new(Worker {
        node,
        client,
        hands: Mutex::default(),
    });
    for coordinator in COORDINATORS {
        tokio::spawn(tell(worker.clone(), coordinator));
    }
    flush(worker).await;
}

async fn register(context: Context, worker: WorkerRegistration) -> Option<NodeId> {
    // Without workers, the feature level rises in one step.
    if context.catalog().level == 0 {
        return None;
    }
    let registered = RegistryService::new(context).register(worker).await;
    registered.ok().map(|(node, _)| node)
}

/// Sends heartbeats to one coordinator, and applies the assignments that it returns.
async fn tell(worker: Arc<Worker>, coordinator: u64) {
    loop {
        let beat = worker.beat();
        let ask = move |context| async move { heartbeat(context, beat) };
        let call = worker
            .client
            .net
            .call(worker.client.number, coordinator, ask);
        if let Ok(Some(Some(given))) = timeout(PATIENCE, call).await {
            worker.follow(given);
        }
        sleep(HEARTBEAT).await;
    }
}

fn heartbeat(context: Context, beat: WorkerHeartbeat) -> Option<Given> {
    let answer = RegistryService::new(context).heartbeat(CLUSTER, beat);
    let answer = answer.ok()?;
    Some(Given {
        applied: answer.applied,
        owned: answer.owned,
        replicas: answer.replicas,
    })
}

/// Commits manifests in a loop. Each is retried until it is accepted or rejected.
async fn flush(worker: Arc<Worker>) {
    let mut dice = worker.client.dice();
    loop {
        sleep(Duration::from_millis(dice.random_range(50..400))).await;
        if worker.client.history.is_over() {
            continue;
        }
        let (commit, bug) = (worker.next_manifest(&mut dice), worker.client.bug);
        if let Some(commit) = commit {
            let ask = move |context| put(context, commit.clone(), bug);
            worker.client.ask(ask).await;
        }
    }
}

async fn put(context: Context, mut commit: CommitManifest, bug: Option<Bug>) -> Option<()> {
    if bug == Some(Bug::IgnoresEpochs) {
        let catalog = context.catalog();
        let now = catalog.shards.get(&commit.shard)?;
        commit.epoch = now.epoch;
        commit.base = now
            .manifest
            .as_ref()
            .map(|manifest| manifest.object.key.clone());
    }
    let registry = RegistryService::new(context);
    match registry.commit_manifest(CLUSTER, commit).await {
        Ok(_) => Some(()),
        Err(error) => {
            let is_refused = matches!(error.kind(), ErrorKind::Conflict | ErrorKind::Invalid);
            is_refused.then_some(())
        }
    }
}

impl Worker {
    fn beat(&self) -> WorkerHeartbeat {
        let hands = self.hands.lock();
        let held = hands.given.owned.iter().chain(&hands.given.replicas);
        let open = held.filter(|(shard, ..)| hands.has_opened(*shard));
        let shards = open.map(|(shard, epoch, ..)| {
            let progress = progress(*epoch, hands.given.applied);
            (*shard, progress)
        });
        WorkerHeartbeat {
            node: self.node,
            is_leaving: false,
            cache_purged: None,
            health: tagma_store::NodeHealth::default(),
            auto_join: false,
            feature_level: FEATURE_LEVEL,
            shards: shards.collect(),
        }
    }

    /// Applies a heartbeat response, unless a newer one was already applied.
    fn follow(&self, given: Given) {
        let mut hands = self.hands.lock();
        if given.applied < hands.given.applied {
            return;
        }
        let held = given.owned.iter().chain(&given.replicas);
        let held: BTreeSet<ShardId> = held.map(|(shard, ..)| *shard).collect();
        hands.open.retain(|shard, _| held.contains(shard));
        for shard in held {
            let takes = Duration::from_millis(60 * u64::from(shard.get()));
            hands.open.entry(shard).or_insert(Instant::now() + takes);
        }
        hands.given = given;
    }

    /// A manifest for a random open shard that this worker owns; `None` if there is nothing to
    /// flush.
    fn next_manifest(&self, dice: &mut StdRng) -> Option<CommitManifest> {
        let hands = self.hands.lock();
        let owned = hands.given.owned.iter();
        let open: Vec<&AssignedShard> = owned
            .filter(|(shard, ..)| hands.has_opened(*shard))
            .collect();
        let chosen = dice.random_range(0..open.len().max(1));
        let (shard, epoch, base, _) = *open.get(chosen)?;
        let flushed = hands.given.applied;
        let key = format!("{}/{shard}/{epoch}/{flushed}", self.node);
        (base.as_ref() != Some(&key)).then(|| CommitManifest {
            shard: *shard,
            epoch: *epoch,
            base: base.clone(),
            manifest: ManifestRef {
                object: ObjectRef { key, bytes: 1 },
                flushed,
            },
        })
    }
}

impl Hands {
    fn has_opened(&self, shard: ShardId) -> bool {
        let opened = self.open.get(&shard);
        opened.is_some_and(|opened| *opened <= Instant::now())
    }
}
