//! What a cluster costs while nothing happens: a bucket bills every request.

use std::time::Duration;

use anyhow::{Result, ensure};

use super::site::{Setup, Site};
use crate::shop::define;

/// By then, each of the leader's jobs has made its first pass.
const STARTUP: Duration = Duration::from_secs(50);

const MINUTE: Duration = Duration::from_secs(60);

#[test]
fn an_idle_cluster_makes_fewer_than_100_store_requests_a_minute() -> Result<()> {
    Site::run(Setup::default(), |site| {
        define(site.cluster.client(), site.cluster.folder())?;
        let before = requests_after(site, STARTUP)?;
        let requests = requests_after(site, MINUTE)? - before;
        ensure!(requests < 100.0, "{requests} requests");
        // The leader alone looks for its fence every two seconds.
        ensure!(requests > 25.0, "only {requests} requests");
        Ok(())
    })
}

/// The requests of all nodes since their start, after a further `idle` time.
fn requests_after(site: &Site, idle: Duration) -> Result<f64> {
    let runtime = &site.s3.runtime;
    runtime.block_on(async { tokio::time::sleep(idle).await });
    let mut requests = 0.0;
    for node in site.cluster.names() {
        requests += site.metric(&node, "tagma_store_requests_total")?;
    }
    Ok(requests)
}
