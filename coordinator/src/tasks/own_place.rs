//! Notices that this coordinator was removed, or is looked for at another address.
//!
//! Nobody tells a coordinator that takes no part any more: the others just stop talking to it. One
//! that hears of no leader asks them.

use std::{sync::Arc, time::Duration};

use tokio::time::{MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::service::{Admission, AdmissionClient, Context, JoinApplication, removal_notice};

/// How often it is looked at.
const TICK: Duration = Duration::from_secs(2);

/// Silence of leaders after which the others are asked: longer than an election takes.
const SILENCE: Duration = Duration::from_secs(4);

/// Runs until `stop`, or until this coordinator knows that it was removed: from then on it answers
/// nothing but that.
pub(crate) async fn watch_own_place(
    context: Context,
    own: JoinApplication,
    others: Arc<dyn AdmissionClient>,
    stop: CancellationToken,
) {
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
        let members = context.raft.members();
        let known = members.iter().find(|member| member.node == context.node);
        let known = known.filter(|known| members.len() > 1 && known.address != own.address);
        if let Some(known) = known.filter(|_| !has_moved) {
            has_moved = true;
            warn!(
                known = known.address,
                advertised = own.address,
                "the cluster has a different address for this coordinator: restore the previous \
                 --advertise value, or replace the coordinator"
            );
        }
    }
}

/// Why this coordinator takes no part any more; `None`: it does, or nobody can tell.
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
