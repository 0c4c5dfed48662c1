//! Tests of the gRPC coordinator client against fake coordinators in this process.

use std::sync::Arc;

use bytes::Bytes;
use tagma_core::catalog::{ManifestRef, ObjectRef};
use tagma_core::{ErrorKind, ShardId};
use tagma_proto::channel::{Routes, in_process_routes};
use tagma_proto::pb::catalog::v1::catalog_service_server::{CatalogService, CatalogServiceServer};
use tagma_proto::pb::cluster::v1::registry_service_server::{
    RegistryService, RegistryServiceServer,
};
use tagma_proto::pb::journal::v1::TailEntry as PbEntry;
use tagma_proto::pb::journal::v1::journal_service_server::{JournalService, JournalServiceServer};
use tagma_proto::{RemoteError, rpc::ResponseStream, to_status};

use super::*;

/// A fake coordinator. Unless it leads, it rejects calls that write log entries.
#[derive(Clone)]
struct Fake {
    leads: bool,
}

impl Fake {
    fn channel(leads: bool) -> GrpcChannel {
        let fake = Self { leads };
        let routes = Routes::new(RegistryServiceServer::new(fake.clone()))
            .add_service(JournalServiceServer::new(fake.clone()))
            .add_service(CatalogServiceServer::new(fake));
        in_process_routes(routes)
    }

    fn check(&self) -> Result<(), Status> {
        match self.leads {
            true => Ok(()),
            false => Err(refused(ErrorKind::NotLeader)),
        }
    }
}

fn refused(kind: ErrorKind) -> Status {
    to_status(&RemoteError::new(kind, format!("refused: {kind}")))
}

#[async_trait]
impl RegistryService for Fake {
    async fn report_tag_usage(
        &self,
        _: Request<pb::ReportTagUsageRequest>,
    ) -> Answer<pb::ReportTagUsageResponse> {
        Err(tonic::Status::unimplemented("only coordinators call this"))
    }

    async fn register(
        &self,
        request: Request<pb::RegisterRequest>,
    ) -> Answer<pb::RegisterResponse> {
        self.check()?;
        let worker = request.into_inner();
        assert_eq!((worker.name.as_str(), worker.capacity), ("w", 2));
        Ok(Response::new(pb::RegisterResponse {
            node: 7,
            cluster_id: "c".to_owned(),
            preloaded_tags: vec![pb::PreloadedTag {
                name: "spend".to_owned(),
                manifest_key: "tag/1/manifest".to_owned(),
            }],
        }))
    }

    async fn heartbeat(
        &self,
        request: Request<pb::HeartbeatRequest>,
    ) -> Answer<pb::HeartbeatResponse> {
        let beat = request.into_inner();
        let owned = beat.shards.iter().map(|shard| pb::OwnedShard {
            shard: shard.shard,
            epoch: shard.epoch + 1,
            manifest_key: String::new(),
            flushed_log_index: shard.applied_log_index,
        });
        Ok(Response::new(pb::HeartbeatResponse {
            owned: owned.collect(),
            applied_log_index: 9,
            oldest_kept_log_index: 3,
            expired_letters_log_index: 2,
            leader_silence_ms: Some(250),
            keep_objects: true,
            coordinators: vec!["http://b:7700".to_owned()],
            replicas: Vec::new(),
            takers: u32::from(beat.leaving),
            removed: false,
            flush_through_log_index: 0,
            sole_holder_since_log_index: 0,
            purge_log_index: 0,
        }))
    }

    async fn join(&self, _: Request<pb::JoinRequest>) -> Answer<pb::JoinResponse> {
        Err(refused(ErrorKind::Invalid))
    }

    async fn sync_archive(
        &self,
        _: Request<pb::SyncArchiveRequest>,
    ) -> Answer<pb::SyncArchiveResponse> {
        Err(refused(ErrorKind::Incompatible))
    }

    async fn commit_manifest(
        &self,
        request: Request<pb::CommitManifestRequest>,
    ) -> Answer<pb::CommitManifestResponse> {
        self.check()?;
        let commit = request.into_inner();
        match commit.base_key.is_empty() {
            true => Ok(Response::new(pb::CommitManifestResponse {
                log_index: commit.flushed_log_index + 1,
            })),
            false => Err(refused(ErrorKind::Conflict)),
        }
    }
}

#[async_trait]
impl JournalService for Fake {
    async fn tail(&self, request: Request<TailRequest>) -> Answer<ResponseStream<TailResponse>> {
        let after = request.into_inner().after_log_index;
        let entry = PbEntry {
            log_index: after + 1,
            section: Bytes::from_static(b"abc"),
            crc32c: 5,
        };
        let first = TailResponse {
            entries: vec![entry],
            through_log_index: after + 2,
        };
        let messages = [Ok(first), Err(refused(ErrorKind::Unavailable))];
        Ok(Response::new(futures::stream::iter(messages).boxed()))
    }
}

#[async_trait]
impl CatalogService for Fake {
    async fn plan(&self, _: Request<catalog::PlanRequest>) -> Answer<catalog::PlanResponse> {
        Err(refused(ErrorKind::Invalid))
    }

    async fn apply(&self, _: Request<catalog::ApplyRequest>) -> Answer<catalog::ApplyResponse> {
        Err(refused(ErrorKind::Invalid))
    }

    async fn list_tables(
        &self,
        _: Request<catalog::ListTablesRequest>,
    ) -> Answer<catalog::ListTablesResponse> {
        let table = catalog::Table {
            name: "orders".to_owned(),
            kind: "events".to_owned(),
            ..catalog::Table::default()
        };
        Ok(Response::new(catalog::ListTablesResponse {
            tables: vec![table],
            ..catalog::ListTablesResponse::default()
        }))
    }

    async fn count_rows(
        &self,
        _: Request<catalog::CountRowsRequest>,
    ) -> Answer<catalog::CountRowsResponse> {
        Err(refused(ErrorKind::Invalid))
    }

    async fn describe_table(
        &self,
        _: Request<catalog::DescribeTableRequest>,
    ) -> Answer<catalog::DescribeTableResponse> {
        Err(refused(ErrorKind::Invalid))
    }

    async fn add_columns(
        &self,
        _: Request<catalog::AddColumnsRequest>,
    ) -> Answer<catalog::AddColumnsResponse> {
        Err(refused(ErrorKind::Invalid))
    }

    async fn widen_column(
        &self,
        _: Request<catalog::WidenColumnRequest>,
    ) -> Answer<catalog::WidenColumnResponse> {
        Err(refused(ErrorKind::Invalid))
    }

    async fn delete_table(
        &self,
        _: Request<catalog::DeleteTableRequest>,
    ) -> Answer<catalog::DeleteTableResponse> {
        Err(refused(ErrorKind::Invalid))
    }

    async fn list_identifier_types(
        &self,
        _: Request<catalog::ListIdentifierTypesRequest>,
    ) -> Answer<catalog::ListIdentifierTypesResponse> {
        Err(refused(ErrorKind::Invalid))
    }

    async fn list_segments(
        &self,
        _: Request<catalog::ListSegmentsRequest>,
    ) -> Answer<catalog::ListSegmentsResponse> {
        Err(refused(ErrorKind::Invalid))
    }
}

fn shard() -> ShardId {
    ShardId::new(2).expect("a shard")
}

fn worker() -> Announcement {
    Announcement {
        name: "w".to_owned(),
        address: "http://x".to_owned(),
        zone: "z".to_owned(),
        capacity: 2,
        auto_join: false,
    }
}

fn commit(base: Option<&str>) -> ManifestCommit {
    ManifestCommit {
        cluster_id: "c".to_owned(),
        shard: shard(),
        epoch: ShardEpoch(1),
        base: base.map(str::to_owned),
        manifest: ManifestRef {
            object: ObjectRef {
                key: "new".to_owned(),
                bytes: 1,
            },
            flushed: LogIndex(40),
        },
    }
}

#[tokio::test]
async fn the_next_coordinator_is_asked_where_one_does_not_lead() {
    let home = GrpcCoordinatorClient::new(vec![Fake::channel(false), Fake::channel(true)]);
    let registration = home.register(&worker()).await.expect("registered");
    let spend = (crate::testing::name("spend"), "tag/1/manifest".to_owned());
    assert_eq!(registration.preloaded_tags, [spend]);
    assert_eq!(
        (registration.node, registration.cluster_id.as_str()),
        (NodeId(7), "c")
    );
    assert_eq!(home.commit_manifest(commit(None)).await, Ok(LogIndex(41)));
    let error = home
        .commit_manifest(commit(Some("old")))
        .await
        .expect_err("another base");
    assert_eq!(error.kind, ErrorKind::Conflict);
    let nobody = GrpcCoordinatorClient::new(vec![Fake::channel(false)]);
    let error = nobody.register(&worker()).await.expect_err("nobody leads");
    assert_eq!(error.kind, ErrorKind::NotLeader);
}

#[tokio::test]
async fn heartbeats_tails_and_tables_come_back_in_domain_types() {
    let home: Arc<dyn CoordinatorClient> =
        Arc::new(GrpcCoordinatorClient::new(vec![Fake::channel(true)]));
    let progress = crate::agent::ShardProgress {
        shard: shard(),
        epoch: ShardEpoch(4),
        applied: LogIndex(8),
        hot_bytes: 1,
        hot_bytes_limit: 2,
        stopped: None,
    };
    let beat = Beat {
        auto_join: false,
        cluster_id: "c".to_owned(),
        node: NodeId(7),
        address: "http://x".to_owned(),
        shards: vec![progress],
        is_leaving: true,
        cache_purged: None,
        health: tagma_store::NodeHealth::default(),
    };
    let answer = home.heartbeat(0, beat).await.expect("answered");
    let owned = OwnedShard {
        shard: shard(),
        epoch: ShardEpoch(5),
        manifest: None,
        flushed: LogIndex(8),
    };
    assert_eq!((answer.owned, answer.takers), (vec![owned], 1));
    assert_eq!(
        (answer.applied, answer.oldest_kept),
        (LogIndex(9), LogIndex(3))
    );
    assert_eq!(answer.letters_expired, LogIndex(2));
    assert!(answer.keep_objects);
    assert_eq!(answer.leader_silence, Some(Duration::from_millis(250)));

    let from = TailFrom {
        cluster_id: "c".to_owned(),
        shard: shard(),
        epoch: ShardEpoch(5),
        after: LogIndex(8),
    };
    let mut tail = home.tail(0, from.clone()).await.expect("a tail");
    let first = tail.next().await.expect("a message").expect("news");
    assert_eq!(
        (first.entries[0].index, first.through),
        (LogIndex(9), LogIndex(10))
    );
    assert_eq!(first.entries[0].section, Bytes::from_static(b"abc"));
    let broken = tail
        .next()
        .await
        .expect("a message")
        .expect_err("the line breaks");
    assert_eq!(broken.kind, ErrorKind::Unavailable);
    assert!(
        home.tail(1, from).await.is_err(),
        "there is one coordinator only"
    );

    let tables = home.tables("c").await.expect("tables");
    assert_eq!(tables[0].schema.name.as_str(), "orders");
}

#[test]
fn a_line_that_breaks_leaves_the_outcome_unknown() {
    let broken = coordinator_error(&Status::unknown("transport error"));
    assert_eq!(broken.kind, ErrorKind::Timeout);
    let told = coordinator_error(&refused(ErrorKind::Internal));
    assert_eq!(told.kind, ErrorKind::Internal);
}
