//! Runs one delivery engine for each term in which this coordinator leads.
//!
//! An engine keeps nothing that is not in the catalog's records, so it is simply dropped when its
//! term ends. The next leader builds a new one.

use std::{sync::Arc, time::Duration};

use tagma_delivery::Engine;

use super::runner::{Job, catch_panic};
use crate::{
    service::delivery::{ClusterHost, LeaderEngine},
    settings::DeliverySettings,
};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Makes the delivery engine unavailable to requests when it is dropped, at the end of the job.
struct PublishedEngine(Arc<LeaderEngine>);

impl Drop for PublishedEngine {
    fn drop(&mut self) {
        self.0.set(None);
    }
}

#[tagma_macros::boxed]
pub(super) async fn run(job: &Job, settings: DeliverySettings) {
    let host = ClusterHost::new(job.context.clone(), settings, job.term).for_engine();
    let engine = Engine::new(Arc::new(host));
    let published = PublishedEngine(LeaderEngine::shared(&job.context));
    published.0.set(Some(engine.clone()));
    // A term must have only one engine, so the same one runs again after a panic.
    loop {
        tokio::select! {
            ended = catch_panic(engine.clone().run()) => {
                job.pass(CHECK_INTERVAL, Box::pin(async { ended })).await;
            }
            () = report(job, &engine) => {}
        }
    }
}

async fn report(job: &Job, engine: &Engine) {
    loop {
        let check = async {
            let maintained = engine.maintain_consent().await;
            engine.check_tasks().and(maintained).map_err(Into::into)
        };
        job.pass(CHECK_INTERVAL, Box::pin(check)).await;
    }
}
