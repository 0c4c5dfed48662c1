//! Detects that this coordinator was removed, or that the cluster has another address for it.
//!
//! A removed coordinator is not notified: the others just stop contacting it. So a coordinator that
//! has no contact with a leader asks the others whether it is still a member.
//!
//! A pod that runs with `--auto-join` also reports its ordinal. After a removal, it exits as soon
//! as its ordinal is vacant again, so that it is restarted and joins as a new member.

use std::{sync::Arc, time::Duration};

use tokio::time::{MissedTickBehavior, interval, sleep};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::{
    node_identity::ask_any,
    service::{
        Admission, AdmissionClient, Context, CoordinatorService, JoinApplication, removal_notice,
    },
};

/// Interval between checks of the membership.
const TICK: Duration = Duration::from_secs(2);

/// Interval between a pod's checks of its membership. It must report its ordinal, and stop being
/// ready after a removal, without delay.
const POD_TICK: Duration = Duration::from_millis(100);

/// Time for a removed pod to finish the requests that it has accepted. It relays new ones.
const DRAIN_TIME: Duration = Duration::from_millis(500);

/// Pause between a pod's requests to the other coordinators.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Time without contact to a leader after which the other coordinators are asked whether this one
/// was removed. It is longer than an election takes.
const SILENCE: Duration = Duration::from_secs(4);

/// Runs until `stop`, or until this coordinator learns that it was removed, after which it rejects
/// all requests with that reason. A pod keeps running after its removal; see the module's
/// description.
pub(crate) async fn watch_own_place(
    context: Context,
    own: JoinApplication,
    others: Arc<dyn AdmissionClient>,
    stop: CancellationToken,
) {
    if own.ordinal.is_some() {
        let own = JoinApplication {
            assigned_node: Some(context.node),
            ..own
        };
        let watching = watch_pod(&context, &own, others.as_ref());
        stop.run_until_cancelled(watching).await;
        return;
    }
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut has_moved = false;
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = ticks.tick() => {}
        }
        let removed = tokio::select! {
            () = stop.cancelled() => return,
            removed = removed(&context, &own, others.as_ref()) => removed,
        };
        if let Some(reason) = removed {
            warn!(
                reason,
                "this coordinator was removed and no longer serves requests"
            );
            context.raft.retire(reason);
            return;
        }
        has_moved = has_moved || warn_if_moved(&context, &own);
    }
}

/// Warns if the cluster knows this coordinator under another address, and returns whether it does.
fn warn_if_moved(context: &Context, own: &JoinApplication) -> bool {
    let members = context.raft.members();
    let known = members.iter().find(|member| member.node == context.node);
    // The scheme changes when a cluster turns on mutual TLS, which nodes then use for every URL.
    let plain = own.address.replacen("https://", "http://", 1);
    let is_own = |address: &String| *address == own.address || *address == plain;
    let known = known.filter(|known| members.len() > 1 && !is_own(&known.address));
    if let Some(known) = known {
        warn!(
            known = known.address,
            advertised = own.address,
            "the cluster has a different address for this coordinator: restore the previous \
             --advertise value, or replace the coordinator"
        );
    }
    known.is_some()
}

/// Retires a pod once it is removed, and ends the process once it can join as a new member.
async fn watch_pod(context: &Context, own: &JoinApplication, others: &dyn AdmissionClient) {
    let reason = await_pod_removal(context, own, others).await;
    warn!(
        reason,
        "this coordinator was removed and relays its requests"
    );
    sleep(DRAIN_TIME).await;
    context.raft.retire(reason);
    // Ends the streams, whose clients then resume on a member.
    context.leaving.cancel();
    loop {
        if let Some(Admission::MayRejoin(_)) = ask_cluster(context, own, others).await {
            warn!("this pod is needed again: exiting, to be restarted as a new coordinator");
            std::process::exit(1);
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Keeps the pod's ordinal recorded until the coordinator is removed, and returns the reason.
async fn await_pod_removal(
    context: &Context,
    own: &JoinApplication,
    others: &dyn AdmissionClient,
) -> String {
    let mut has_moved = false;
    loop {
        sleep(POD_TICK).await;
        let catalog = context.catalog();
        let known = catalog.coordinators.get(&context.node);
        let is_leader = context.raft.leadership().borrow().is_leader;
        if !is_leader && known.is_some_and(|known| known.removed) {
            return removal_notice(context.node);
        }
        has_moved = has_moved || warn_if_moved(context, own);
        let is_unreported = known.is_some_and(|known| known.ordinal != own.ordinal);
        let silence = context.raft.leader_silence();
        if !is_unreported && silence.is_some_and(|silence| silence < SILENCE) {
            continue;
        }
        match ask_cluster(context, own, others).await {
            Some(Admission::Removed(reason) | Admission::MayRejoin(reason)) => return reason,
            _ => sleep(POLL_INTERVAL).await,
        }
    }
}

/// The leader's decision about this pod's membership; `None`: no leader can be reached.
async fn ask_cluster(
    context: &Context,
    own: &JoinApplication,
    others: &dyn AdmissionClient,
) -> Option<Admission> {
    let is_leader = context.raft.leadership().borrow().is_leader;
    if is_leader {
        let service = CoordinatorService::new(context.clone());
        return service.admit(own.clone()).await.ok();
    }
    let members = context.raft.members().into_iter();
    let configured = context.raft.settings().members.values().cloned();
    let peers = members.map(|member| member.address).chain(configured);
    ask_any(peers.collect(), own, others).await
}

/// The notice of this coordinator's removal; `None` if it is a member or that is unknown.
async fn removed(
    context: &Context,
    own: &JoinApplication,
    others: &dyn AdmissionClient,
) -> Option<String> {
    if context.raft.leadership().borrow().is_leader {
        return None;
    }
    let catalog = context.catalog();
    let known = catalog.coordinators.get(&context.node);
    if known.is_some_and(|known| known.removed) {
        return Some(removal_notice(context.node));
    }
    let silence = context.raft.leader_silence();
    if silence.is_some_and(|silence| silence < SILENCE) {
        return None;
    }
    let members = context.raft.members().into_iter();
    for member in members.filter(|member| member.node != context.node) {
        if let Ok(Admission::Removed(reason)) = others.ask(&member.address, own).await {
            return Some(reason);
        }
    }
    None
}
