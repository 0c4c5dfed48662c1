//! Processes are restarted one after the other, as an upgrade does it: no write and no question
//! fails, and nobody sends one again.

use anyhow::Result;
use tagma_tests::harness::{Cluster, wait_for_ok};

use super::{
    moves::owns_something,
    steady::Steady,
    writer::{finish_writer, start_writer},
};
use crate::shop::{Expected, check, define};

#[test]
fn a_rolling_restart_fails_no_write() -> Result<()> {
    let mut cluster = Cluster::start(3, 1)?;
    let outcome = live_through(&mut cluster);
    outcome.map_err(|error| cluster.failure(&error))
}

fn live_through(cluster: &mut Cluster) -> Result<()> {
    let writer = start_writer(cluster, cluster.url_of(2)?)?;
    // Whoever leads is among them, and may be so more than once.
    for id in 1..=3 {
        writer.connect_to(cluster.url_of(id % 3 + 1)?)?;
        cluster.stop_coordinator(id)?;
        writer.continues()?;
        restart_coordinator(cluster, id)?;
    }
    finish_writer(writer, cluster.client())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rolling_restart_of_every_process_fails_no_question() -> Result<()> {
    let mut cluster = Cluster::start(3, 2)?;
    let outcome = ask_through(&mut cluster).await;
    outcome.map_err(|error| cluster.failure(&error))
}

async fn ask_through(cluster: &mut Cluster) -> Result<()> {
    let (client, folder) = (cluster.client().clone(), cluster.folder().to_owned());
    define(&client, &folder)?;
    for id in 1..=3 {
        let others = (1..=3).filter(|other| *other != id);
        let asking = Steady::at(cluster, others)?;
        cluster.stop_coordinator(id)?;
        restart_coordinator(cluster, id)?;
        asking.end().await?;
    }
    let asking = Steady::begin(cluster, 3)?;
    for id in 1..=2 {
        cluster.stop_worker(id)?;
        cluster.restart_worker(id)?;
        owns_something(&client, &format!("w{id}"))?;
    }
    asking.end().await?;
    check(&client, &folder, &Expected::after(0))
}

/// Starts a stopped coordinator, and waits until it answers.
pub(crate) fn restart_coordinator(cluster: &mut Cluster, id: u64) -> Result<()> {
    cluster.restart_coordinator(id)?;
    let back = cluster.client_of(id)?.with_timeout("5s");
    let answers = wait_for_ok("the restarted coordinator answers", || {
        back.ask(&["count", "TRUE", "--linearizable"])
    });
    answers.map(drop)
}
