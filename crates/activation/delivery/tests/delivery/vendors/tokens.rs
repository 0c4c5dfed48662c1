//! The engine keeps a channel's refresh token alive, and stores it through faults.

use std::time::Duration;

use tagma_fake_channels::{Server, ads::OceanEngine};

use super::doubles::{document, real_cluster};
use crate::host::{Cluster, until};

const WEEK: Duration = Duration::from_secs(7 * 86_400);
/// Longer than the interval of the engine's checks.
const CHECKED: Duration = Duration::from_secs(150);

fn token_keys(cluster: &Cluster) -> usize {
    let records = cluster.records();
    records
        .keys()
        .filter(|key| key.starts_with("oauth/"))
        .count()
}

#[tokio::test(start_paused = true)]
async fn an_unused_channel_keeps_its_token_unless_the_cluster_is_a_restored_copy() {
    let (cluster, ocean) = (real_cluster(), Server::start(OceanEngine::default()));
    for name in ["first", "second"] {
        cluster
            .channel(name, document("ocean_engine", &ocean))
            .await;
    }
    let refreshes = || ocean.state().app.access_tokens.issued();
    let pass_a_week = || cluster.jump(WEEK, || ocean.state().quotas.advance(WEEK.as_secs()));
    tokio::time::sleep(CHECKED).await;
    assert_eq!((refreshes(), token_keys(&cluster)), (1, 2));
    cluster.delete_channel("first").await.unwrap();
    assert_eq!(token_keys(&cluster), 1);
    for week in 1..=6 {
        pass_a_week().await;
        until(|| refreshes() == 1 + week).await;
        tokio::time::sleep(CHECKED).await;
    }

    cluster.state().cluster_id += 1;
    cluster.restart();
    pass_a_week().await;
    tokio::time::sleep(CHECKED).await;
    assert_eq!(refreshes(), 7);
    assert_eq!(cluster.engine().test_channel("second").await, Ok(None));
    pass_a_week().await;
    until(|| refreshes() == 9).await;

    let mut fixed = document("ocean_engine", &ocean);
    fixed["settings"] = serde_json::json!({
        "advertiser_id": 1, "id_type": "phone", "access_token": "env:TOKEN",
        "endpoint": ocean.url(),
    });
    cluster.channel("second", fixed).await;
    until(|| token_keys(&cluster) == 0).await;
}

#[tokio::test(start_paused = true)]
async fn no_failed_commit_loses_a_token() {
    let (cluster, ocean) = (real_cluster(), Server::start(OceanEngine::default()));
    cluster
        .channel("ads", document("ocean_engine", &ocean))
        .await;
    let mut failures = 0;
    for _ in 0..10 {
        cluster.state().faults.host_errors = 0.3;
        while let Some(problem) = cluster.engine().test_channel("ads").await.unwrap() {
            assert!(problem.text.contains("cannot store the token"), "{problem}");
            failures += 1;
        }
        // Commits that have timed out are applied now, after the later ones.
        tokio::time::sleep(Duration::from_secs(1)).await;
        cluster.restart();
    }
    assert!(failures > 0);
    assert_eq!(ocean.state().app.access_tokens.issued(), 10);
}
