//! Uploads behind a load balancer: each call may reach another coordinator.

use anyhow::{Context, Result};
use tagma_tests::harness::Cluster;
use tonic::Code;

use super::api::{Files, new_table, rejection};

const ROWS: &[u8] = b"phone,n\n13700000001,1\n13700000002,2\n";

#[tokio::test(flavor = "multi_thread")]
async fn any_coordinator_serves_an_upload_and_the_leader_may_change() -> Result<()> {
    let mut cluster = Cluster::start(3, 1)?;
    let leader = cluster.client().status()?["leader"].as_u64();
    let leader = leader.context("no leader")?;
    let (holder, other) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    let connect = |node| Files::new(&cluster.url_of(node)?, None);
    let (at_leader, at_holder, at_other) = (connect(leader)?, connect(holder)?, connect(other)?);

    let id = at_holder.create("a.csv", ROWS.len()).await?;
    let lost = at_leader.stage("b.csv", ROWS).await?;
    at_leader.put(&id, 0, &ROWS[..9]).await?;
    at_other.put(&id, 9, &ROWS[9..]).await?;
    assert_eq!(at_leader.preview(&id, None, None).await?.row_count, 2);

    cluster.kill_coordinator(leader)?;
    let client = cluster.client_of(holder)?.with_timeout("10s");
    client.until_done(&["count", "TRUE", "--linearizable"])?;
    assert_eq!(at_other.load(&id, new_table("t", "phone")).await?.rows, 2);
    assert_eq!(client.count("TRUE")?, 2);

    cluster.restart_coordinator(leader)?;
    let restarted = cluster.client_of(leader)?.with_timeout("10s");
    restarted.until_done(&["count", "TRUE"])?;
    assert_eq!(rejection(at_other.get(&lost, 0).await).0, Code::NotFound);
    Ok(())
}
