//! Compares this coordinator's log with the archive before it stands for election or leads, and
//! responds to the probe with which a recovery checks whether the cluster is still running.

use std::time::Duration;

use tagma_archive::{Head, Locations, liveness};
use tagma_core::{LogIndex, Term};
use tokio::time::{Instant, sleep, timeout};
use tracing::{error, warn};

use crate::{
    raft::RaftNode,
    service::{Context, archive},
};

/// How long a new leader waits for the store, before it relies on the archive's [`Head`] that it
/// read last.
const FIRST_READ_TIMEOUT: Duration = Duration::from_secs(2);
const READ_TIMEOUT: Duration = Duration::from_secs(60);
const RETRY_PAUSE: Duration = Duration::from_millis(50);
const WARNING_INTERVAL: Duration = Duration::from_secs(10);

/// Runs until Raft has stopped. Ends the process with code 1 if this node leads with a log that
/// lacks archived entries.
pub(super) async fn run(context: Context) {
    let mut head = context.raft.settings().archive_head;
    if let Some(head) = head {
        await_archived_entries(&context.raft, head).await;
    }
    let mut leadership = context.raft.leadership();
    while leadership.has_changed().is_ok() {
        let now = leadership.borrow_and_update().clone();
        if !now.is_leader {
            let _stopped = leadership.changed().await;
            continue;
        }
        let lead = async {
            if let Some(head) = &mut head {
                check_term(&context, now.term, head).await;
            }
            show_presence(&context).await;
        };
        let ended = async {
            let ended = leadership.wait_for(|later| !later.is_leader || later.term != now.term);
            let _stopped = ended.await.is_err();
        };
        tokio::select! {
            () = lead => {}
            () = ended => {}
        }
    }
}

/// Leaves elections to the coordinators that have the archived entries, until this one has them.
async fn await_archived_entries(raft: &RaftNode, head: Head) {
    let mut warned = Instant::now();
    // A node that is elected without a timeout, as by a transfer, is checked as the leader.
    let is_leader = || raft.leadership().borrow().is_leader;
    while !raft.campaign_from(head.index) && !is_leader() {
        sleep(RETRY_PAUSE).await;
        if warned.elapsed() > WARNING_INTERVAL
            && raft
                .leader_silence()
                .is_none_or(|time| time > WARNING_INTERVAL)
            && let Err(error) = head.check(&raft.catalog())
        {
            warn!("{error}");
            warned = Instant::now();
        }
    }
    raft.campaign_from(LogIndex::ZERO);
}

/// Approves `term` if the log contains the archive's `head`, and otherwise ends the process.
/// Returns once a head that was read during this term has passed the check.
async fn check_term(context: &Context, term: Term, head: &mut Head) {
    let raft = &context.raft;
    let mut is_approved = false;
    loop {
        let limit = if is_approved {
            READ_TIMEOUT
        } else {
            FIRST_READ_TIMEOUT
        };
        let read = timeout(
            limit,
            Head::read(&context.store, &raft.settings().cluster_id),
        )
        .await;
        let current = read.ok().and_then(Result::ok);
        *head = current.unwrap_or(*head);
        // Confirm the leadership after the read, so that the head is not that of a later leader.
        if raft.confirm_leadership().await.is_err() {
            sleep(RETRY_PAUSE).await;
            continue;
        }
        if let Err(error) = head.check(&raft.catalog()) {
            error!("{error}");
            std::process::exit(1);
        }
        raft.approve(term);
        if current.is_some() {
            return;
        }
        is_approved = true;
        sleep(FIRST_READ_TIMEOUT).await;
    }
}

/// Responds to a recovery's liveness probes, and records the locations of the store and its mirror.
/// Never returns.
async fn show_presence(context: &Context) {
    let mut recorded = None;
    loop {
        // The health check reports a store that fails.
        let _retried = timeout(liveness::INTERVAL, update_presence(context, &mut recorded)).await;
        sleep(liveness::INTERVAL).await;
    }
}

async fn update_presence(
    context: &Context,
    recorded: &mut Option<Locations>,
) -> tagma_archive::Result<()> {
    let store = &context.store;
    let cluster = &context.raft.settings().cluster_id;
    if liveness::is_probed(store, cluster).await? && context.raft.confirm_leadership().await.is_ok()
    {
        liveness::respond(store, cluster).await?;
    }
    let mirror = archive::mirror(context);
    let locations = Locations {
        store: store.location().map(str::to_owned),
        mirror: mirror.and_then(|mirror| mirror.store().location().map(str::to_owned)),
    };
    if recorded.as_ref() != Some(&locations) {
        locations.write(store).await?;
        *recorded = Some(locations);
    }
    Ok(())
}
