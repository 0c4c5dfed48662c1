//! Expires the rows of tables, their tag versions and anonymous people while this node leads.

use std::time::Duration;

use tagma_core::{catalog::AnonymousExpiry, row_changes::RowCutoff};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::{
    backup::replay::is_replay_pending,
    clock::now_micros,
    service::{
        Context, drop_expired_versions,
        retention::{anonymous, settings::move_cutoffs},
    },
};

const TICK: Duration = Duration::from_secs(1);

/// The longest delay before a failed search for anonymous people is repeated, in microseconds.
const RETRY_DELAY_US: i64 = 300_000_000;

/// Runs until `stop`. Only the leader acts.
pub(crate) async fn enforce_retention(context: Context, stop: CancellationToken) {
    tokio::select! {
        () = stop.cancelled() => {}
        () = expire_rows(&context) => {}
        () = expire_people(&context) => {}
        () = expire_tag_versions(&context) => {}
    }
}

async fn next_turn(context: &Context) {
    loop {
        sleep(TICK).await;
        let now = context.raft.leadership().borrow().clone();
        let leads = now.is_leader && now.first_index_of_term.is_some();
        if leads && context.room.check().is_ok() && !is_replay_pending(&context.catalog()) {
            return;
        }
    }
}

async fn expire_rows(context: &Context) {
    loop {
        next_turn(context).await;
        if let Err(error) = move_cutoffs(context).await {
            warn!(%error, "failed to expire rows");
        }
    }
}

async fn expire_tag_versions(context: &Context) {
    // A version expires when a cutoff or the floor moves.
    let mut checked = None;
    loop {
        next_turn(context).await;
        let catalog = context.catalog();
        let now = Some((catalog.last_expiry(), catalog.oldest_kept()));
        if catalog.row_cutoffs.is_empty() || checked == now {
            continue;
        }
        checked = now;
        if let Err(error) = drop_expired_versions(context).await {
            warn!(%error, "failed to drop the tag versions of expired rows");
        }
    }
}

async fn expire_people(context: &Context) {
    // The settings of the last search, and when they are due again.
    let mut next: Option<(AnonymousExpiry, i64)> = None;
    loop {
        next_turn(context).await;
        let Some(expiry) = context.catalog().retention().anonymous else {
            continue;
        };
        let is_waiting = |(last, due_us): &(_, i64)| *last == expiry && now_micros() < *due_us;
        if next.as_ref().is_some_and(is_waiting) {
            continue;
        }
        let mut delay_us = RowCutoff::step_us(expiry.max_age);
        match anonymous::expire(context, &expiry).await {
            Ok(0) => {}
            Ok(people) => info!(people, "erased inactive anonymous people"),
            Err(error) => {
                warn!(%error, "failed to expire anonymous people");
                delay_us = delay_us.min(RETRY_DELAY_US);
            }
        }
        next = Some((expiry, now_micros() + delay_us));
    }
}
