//! Nodes of another cluster, as after an address was given anew: whatever they ask is refused.

use anyhow::{Context, Result, ensure};
use tagma_proto::channel::{connect, within_cluster};
use tagma_proto::pb::catalog::v1::{
    ListTablesRequest, catalog_service_client::CatalogServiceClient,
};
use tagma_proto::pb::cluster::v1::{
    CommitManifestRequest, HeartbeatRequest, JoinRequest,
    registry_service_client::RegistryServiceClient,
};
use tagma_proto::pb::ingest::v1::{
    OpenProducerRequest, ingest_service_client::IngestServiceClient,
};
use tagma_proto::pb::journal::v1::{TailRequest, journal_service_client::JournalServiceClient};
use tagma_tests::harness::Cluster;
use tokio::runtime::Runtime;
use tonic::Code;

const OTHER: &str = "another";

#[test]
fn a_coordinator_refuses_every_call_of_a_node_of_another_cluster() -> Result<()> {
    let cluster = Cluster::start(1, 1)?;
    let outcome = Runtime::new()?.block_on(ask_as_stranger(&cluster.url_of(1)?));
    outcome.map_err(|error| cluster.failure(&error))
}

async fn ask_as_stranger(url: &str) -> Result<()> {
    let channel = connect(url)?;
    let mut registry = RegistryServiceClient::new(channel.clone());
    let mut journal = JournalServiceClient::new(channel.clone());
    // Calls that clients make, too, name the cluster in a header.
    let mut catalog = CatalogServiceClient::new(within_cluster(channel.clone(), OTHER));
    let mut ingest = IngestServiceClient::new(within_cluster(channel, OTHER));
    let beat = HeartbeatRequest {
        cluster_id: OTHER.to_owned(),
        node: 1,
        ..HeartbeatRequest::default()
    };
    let commit = CommitManifestRequest {
        cluster_id: OTHER.to_owned(),
        shard: 1,
        ..CommitManifestRequest::default()
    };
    let join = JoinRequest {
        cluster_id: OTHER.to_owned(),
        incarnation: 1,
        ..JoinRequest::default()
    };
    let tail = TailRequest {
        cluster_id: OTHER.to_owned(),
        shard: 1,
        ..TailRequest::default()
    };
    let open = OpenProducerRequest {
        name: "passed on".to_owned(),
    };
    for (call, refusal) in [
        ("heartbeat", registry.heartbeat(beat).await.err()),
        ("manifest", registry.commit_manifest(commit).await.err()),
        ("join", registry.join(join).await.err()),
        ("tail", journal.tail(tail).await.err()),
        (
            "tables",
            catalog
                .list_tables(ListTablesRequest::default())
                .await
                .err(),
        ),
        ("producer", ingest.open_producer(open).await.err()),
    ] {
        let refusal = refusal.with_context(|| format!("{call} was answered"))?;
        let names_it = refusal.message().contains("cluster");
        ensure!(
            refusal.code() == Code::InvalidArgument && names_it,
            "{call}: {refusal}"
        );
    }
    Ok(())
}
