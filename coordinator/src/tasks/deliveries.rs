//! Runs one delivery engine for each term in which this coordinator leads.
//!
//! An engine keeps nothing that is not in the catalog's records, so it is simply dropped when its
//! term ends. The next leader builds a new one.

use std::{sync::Arc, time::Duration};

use tagma_core::Term;
use tagma_delivery::Engine;
use tokio_util::sync::CancellationToken;

use crate::{
    backup::replay::wait_for_replay,
    raft::Leadership,
    service::{
        Context,
        delivery::{ClusterHost, LeaderEngine},
    },
    settings::DeliverySettings,
};

/// How often the labels of outcome rows are compared with the stored ones.
const LABEL_INTERVAL: Duration = Duration::from_secs(1);

/// Runs until `stop`.
pub(crate) async fn run_deliveries(
    context: Context,
    settings: DeliverySettings,
    stop: CancellationToken,
) {
    stop.run_until_cancelled(run_terms(&context, &settings))
        .await;
    LeaderEngine::shared(&context).set(None);
}

/// Returns if the consensus stops.
async fn run_terms(context: &Context, settings: &DeliverySettings) -> Option<()> {
    // The engine reads the cluster's ID and time zone.
    let mut applied = context.raft.applied();
    let created = applied.wait_for(|_| context.catalog().cluster.is_some());
    drop(created.await.ok()?);
    // A restored backup can have pending messages to people who were erased since.
    wait_for_replay(&context.raft).await;
    let mut leadership = context.raft.leadership();
    loop {
        let leading = leadership.wait_for(|now| led_term(now).is_some());
        let term = leading.await.ok()?.term;
        let host = ClusterHost::new(context.clone(), settings.clone(), term).for_engine();
        let engine = Engine::new(Arc::new(host));
        LeaderEngine::shared(context).set(Some(Arc::clone(&engine)));
        let ended = async {
            let ended = leadership.wait_for(|now| led_term(now) != Some(term));
            ended.await.ok().map(drop)
        };
        tokio::select! {
            _ = engine.run() => {}
            () = store_labels(context) => {}
            ended = ended => ended?,
        }
        LeaderEngine::shared(context).set(None);
    }
}

/// Stores changed labels, so that they outlive their definitions. Never returns.
async fn store_labels(context: &Context) {
    loop {
        if let Err(error) = context.store_outcome_labels().await {
            tracing::warn!(%error, "cannot store the labels of outcome rows; retrying");
        }
        tokio::time::sleep(LABEL_INTERVAL).await;
    }
}

/// The term in which this node leads, once its catalog has all entries of earlier terms.
fn led_term(now: &Leadership) -> Option<Term> {
    (now.is_leader && now.first_index_of_term.is_some()).then_some(now.term)
}
