//! The runner with scripted jobs. Raft has its own runtime, so pausing the clock affects only jobs.

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::AtomicU64},
};

use futures::future::{pending, ready};
use tagma_core::catalog::{Command, Expected, FEATURE_LEVEL, RecordChange};
use tokio::{
    sync::mpsc,
    task::{JoinSet, yield_now},
    time::{pause, resume, timeout},
};

use super::*;
use crate::{
    backup::replay::PENDING_REPLAY,
    disk_space::DiskSpace,
    proposal::propose_accepted,
    raft::TestCluster,
    service::{LeaderService, jobs::JobStatus},
    simulation::Furniture,
    testing::{Alone, new_cluster},
};

const SECOND: Duration = Duration::from_secs(1);

/// A leader whose jobs run on a paused clock.
struct Leader {
    context: Context,
    stop: CancellationToken,
    tasks: JoinSet<()>,
    node: Alone,
}

impl Leader {
    async fn start() -> Self {
        Self::start_at(FEATURE_LEVEL).await
    }

    async fn start_at(level: u32) -> Self {
        let node = Alone::start().await;
        node.propose(Command::RaiseLevel { level }).await;
        pause();
        Self {
            context: Furniture::new().context(node.raft.clone()),
            stop: CancellationToken::new(),
            tasks: JoinSet::new(),
            node,
        }
    }

    fn spawn(&mut self, job: LeaderJob) {
        self.tasks
            .spawn(job.run(self.context.clone(), self.stop.clone()));
    }

    fn status(&self, name: &str) -> JobStatus {
        JobStatuses::read(&self.context)[name].clone()
    }

    async fn commit(&self, command: Command) {
        resume();
        self.node.propose(command).await;
        pause();
    }
}

/// A job that is due every second, and a counter of its passes. `script` gets the number of the
/// pass, from 1.
fn scripted(name: &'static str, script: fn(u64) -> Result<()>) -> (LeaderJob, Arc<AtomicU64>) {
    let passes = Arc::new(AtomicU64::new(0));
    let counter = passes.clone();
    let job = LeaderJob::periodic(name, SECOND, move |_| {
        ready(script(counter.fetch_add(1, Relaxed) + 1)).boxed()
    });
    (job, passes)
}

#[tokio::test]
async fn a_failing_job_backs_off_recovers_and_delays_no_other() {
    let mut leader = Leader::start().await;
    let (failing, attempts) = scripted("failing", |pass| match pass {
        1..=4 | 6 => Err(Error::new(ErrorKind::Unavailable, "no store")),
        _ => Ok(()),
    });
    let (healthy, passes) = scripted("healthy", |_| Ok(()));
    leader.spawn(failing.with_backoff(2 * SECOND, 5 * SECOND));
    leader.spawn(healthy);
    sleep(SECOND / 2).await;
    let mut attempted_at = Vec::new();
    for second in 1..=20 {
        let before = attempts.load(Relaxed);
        sleep(SECOND).await;
        if attempts.load(Relaxed) > before {
            attempted_at.push(second);
        }
        let status = leader.status("failing");
        assert_eq!(status.state == JobState::Ok, [17, 20].contains(&second));
        assert_eq!(status.last_success.is_some(), second >= 17);
        assert_eq!(status.last_error.expect("kept").message, "no store");
    }
    assert_eq!(attempted_at, [1, 3, 7, 12, 17, 18, 20]);
    assert_eq!(passes.load(Relaxed), 20);
    assert_eq!(leader.status("healthy").last_error, None);
}

#[tokio::test]
async fn an_hourly_job_shows_its_fault_within_a_minute() {
    let mut leader = Leader::start().await;
    let hourly = |name| {
        LeaderJob::periodic(name, 3600 * SECOND, |_| {
            ready(Err(Error::new(ErrorKind::Unavailable, "no store"))).boxed()
        })
    };
    leader.spawn(hourly("early"));
    leader.spawn(hourly("late").starting_late());
    sleep(59 * SECOND).await;
    assert_eq!(leader.status("early").state, JobState::Failing);
    assert_eq!(leader.status("late").last_error, None);
}

#[tokio::test]
async fn a_job_that_panics_is_reported_and_restarted() {
    let mut leader = Leader::start().await;
    let created = AtomicU64::new(0);
    leader.spawn(LeaderJob::new("buggy", move |job| {
        let is_first = created.fetch_add(1, Relaxed) == 0;
        let work: Work = Box::new(move |_| {
            assert!(!is_first, "a bug");
            ready(Ok(())).boxed()
        });
        job.repeat(SECOND, work)
    }));
    sleep(PANIC_DELAY).await;
    let status = leader.status("buggy");
    assert_eq!(status.state, JobState::Failing);
    assert_eq!(
        status.last_error.expect("failed").message,
        "panicked: a bug"
    );
    sleep(2 * SECOND).await;
    assert_eq!(leader.status("buggy").state, JobState::Ok);
}

#[tokio::test]
async fn jobs_wait_for_the_replay_and_for_disk_space_unless_exempt() {
    let mut leader = Leader::start().await;
    let free = Arc::new(AtomicU64::new(0));
    let measured = free.clone();
    let disks = DiskSpace::new(vec!["data".into()], 1, move |_| Ok(measured.load(Relaxed)));
    leader.context.components_mut().room = Arc::new(disks);
    let restored = RecordChange::put(PENDING_REPLAY, Expected::Any, "{}".to_owned());
    leader.commit(Command::ChangeRecords(vec![restored])).await;
    let (plain, plain_passes) = scripted("plain", |_| Ok(()));
    let (cleanup, cleanups) = scripted("cleanup", |_| Ok(()));
    let (replay, replays) = scripted("replay", |_| Ok(()));
    leader.spawn(plain);
    leader.spawn(cleanup.despite_low_disk());
    leader.spawn(replay.essential());
    let have_run = || [&plain_passes, &cleanups, &replays].map(|n| n.swap(0, Relaxed) > 0);

    sleep(3 * SECOND).await;
    assert_eq!(have_run(), [false, false, true]);
    assert_eq!(leader.status("plain").state, JobState::AwaitingReplay);
    let replayed = RecordChange::delete(PENDING_REPLAY, Expected::Any);
    leader.commit(Command::ChangeRecords(vec![replayed])).await;
    for bytes in [0, 1, 0] {
        free.store(bytes, Relaxed);
        leader.context.room.look();
        sleep(3 * SECOND).await;
        assert_eq!(have_run(), [bytes > 0, true, true]);
        let state = leader.status("plain").state;
        assert_eq!(state == JobState::AwaitingDiskSpace, bytes == 0);
    }
}

#[tokio::test]
async fn jobs_wait_for_the_serving_level_unless_exempt() {
    let mut leader = Leader::start_at(MIN_SERVING_LEVEL - 1).await;
    let (plain, plain_passes) = scripted("plain", |_| Ok(()));
    let (exempt, exempt_passes) = scripted("exempt", |_| Ok(()));
    leader.spawn(plain.essential());
    leader.spawn(exempt.at_any_level());
    let have_run = || [&plain_passes, &exempt_passes].map(|passes| passes.load(Relaxed) > 0);
    sleep(3 * SECOND).await;
    assert_eq!(have_run(), [false, true]);

    let level = MIN_SERVING_LEVEL;
    leader.commit(Command::RaiseLevel { level }).await;
    sleep(3 * SECOND).await;
    assert_eq!(have_run(), [true, true]);
}

#[tokio::test]
async fn requests_are_rejected_below_the_serving_level() {
    let leader = Leader::start_at(MIN_SERVING_LEVEL - 1).await;
    let rejected = leader.context.await_serving_level().await;
    let kind = rejected.expect_err("too low").kind();
    assert_eq!(kind, ErrorKind::Unavailable);

    let level = MIN_SERVING_LEVEL;
    leader.commit(Command::RaiseLevel { level }).await;
    assert_eq!(leader.context.await_serving_level().await, Ok(()));
}

#[tokio::test]
async fn a_shutdown_cancels_passes_except_uninterrupted_ones() {
    let mut leader = Leader::start().await;
    leader.spawn(LeaderJob::periodic("hung", SECOND, |_| pending().boxed()));
    let slow = LeaderJob::periodic("slow", SECOND, |_| sleep(10 * SECOND).map(Ok).boxed());
    leader.spawn(slow.uninterrupted());
    sleep(2 * SECOND).await;
    leader.stop.cancel();
    sleep(8 * SECOND).await;
    let running = Vec::from_iter(JobStatuses::read(&leader.context).into_keys());
    assert_eq!(running, ["slow"]);
    let stopped = timeout(2 * SECOND, leader.tasks.join_all()).await;
    assert!(stopped.is_ok());
}

#[tokio::test]
async fn a_former_leaders_job_cannot_commit_even_if_its_node_leads_again() {
    let cluster = TestCluster::started().await;
    let create = Command::CreateCluster(new_cluster("test", 1));
    let (first, _) = cluster.leader().await;
    let created = propose_accepted(&cluster.nodes[&first], create, None).await;
    created.expect("committed");
    let level = FEATURE_LEVEL;
    let raise = Command::RaiseLevel { level };
    let raised = propose_accepted(&cluster.nodes[&first], raise, None).await;
    raised.expect("committed");

    // Each job leaks its context, as a detached task would, and then hangs.
    let (leak, mut leaked) = mpsc::unbounded_channel::<Context>();
    let furniture = Furniture::new();
    let mut tasks = JoinSet::new();
    for raft in cluster.nodes.values() {
        let leak = leak.clone();
        let job = LeaderJob::periodic("leaky", Duration::ZERO, move |context| {
            assert!(leak.send(context.clone()).is_ok());
            pending().boxed()
        });
        tasks.spawn(job.run(furniture.context(raft.clone()), CancellationToken::new()));
    }
    let mut by_node = BTreeMap::new();
    loop {
        let next = timeout(60 * SECOND, leaked.recv()).await;
        let current = next.expect("in time").expect("a new leader");
        let committed = propose_accepted(&current.raft, Command::Barrier, None).await;
        committed.expect("the current job commits");
        for former in by_node.values() {
            assert_is_fenced(former).await;
        }
        assert!(current.catalog().producers.is_empty());
        // With three nodes, one of them leads a second time in the fourth term at the latest.
        if by_node.insert(current.node, current.clone()).is_some() {
            return;
        }
        while !current.raft.is_fenced() {
            current.raft.hand_over().await;
            yield_now().await;
        }
    }
}

async fn assert_is_fenced(former: &Context) {
    let name = "late".to_owned();
    let proposed = propose_accepted(&former.raft, Command::OpenProducer { name }, None).await;
    assert_eq!(proposed.expect_err("fenced").kind(), ErrorKind::NotLeader);
    let added = former.raft.add_learner(9, "node-9".to_owned()).await;
    assert!(added.is_err(), "it changed the membership");
    let target = LeaderService::new(former.raft.clone()).leader();
    assert_eq!(target.expect_err("fenced").kind(), ErrorKind::NotLeader);
}
