//! Fixed responses of the fake cluster's cluster service.

use tagma_core::ErrorKind;
use tagma_proto::pb::cluster::v1 as cluster;
use tonic::{Request, Response, Status};

use super::refused;
use crate::Fake;

#[tonic::async_trait]
impl cluster::cluster_service_server::ClusterService for Fake {
    async fn status(
        &self,
        _: Request<cluster::StatusRequest>,
    ) -> Result<Response<cluster::StatusResponse>, Status> {
        self.enter("status")?;
        let node = |role: &str| cluster::Node {
            id: 1,
            role: role.to_owned(),
            address: "http://127.0.0.1:7700".to_owned(),
            alive: true,
            name: "a".to_owned(),
            ..cluster::Node::default()
        };
        let coordinator = cluster::Node {
            membership: "voter".to_owned(),
            log_index: 42,
            feature_level: Some(1),
            ..node("coordinator")
        };
        let worker = cluster::Node {
            zone: "z1".to_owned(),
            capacity: 2,
            ..node("worker")
        };
        Ok(Response::new(cluster::StatusResponse {
            cluster_id: "c0ffee".to_owned(),
            applied_log_index: 42,
            served_log_index: 41,
            floor_log_index: 1,
            term: 3,
            leader: 1,
            leader_address: "http://127.0.0.1:7700".to_owned(),
            node: 1,
            nodes: vec![coordinator, worker],
            shards: vec![cluster::Shard {
                shard: 1,
                owner: 0,
                epoch: 2,
                applied_log_index: 41,
                flushed_log_index: 30,
                people: 5,
                stopped: String::new(),
                holders: vec![cluster::ShardHolder {
                    worker: 1,
                    applied_log_index: 40,
                }],
            }],
            people_created: 5,
            pending_merges: 2,
            pending_unmerges: 1,
            identity_rules: Some(cluster::IdentityRules {
                merged: 1,
                ..cluster::IdentityRules::default()
            }),
            timezone: "Asia/Shanghai".to_owned(),
            feature_level: 1,
            replication: 2,
            ..cluster::StatusResponse::default()
        }))
    }

    async fn drain_worker(
        &self,
        request: Request<cluster::DrainWorkerRequest>,
    ) -> Result<Response<cluster::DrainWorkerResponse>, Status> {
        self.enter("drain_worker")?;
        let request = request.into_inner();
        // One shard leaves with each look.
        let looks = u32::try_from(self.called("drain_worker")).unwrap_or(u32::MAX);
        let shards_left = match request.undo {
            true => 0,
            false => 3_u32.saturating_sub(looks),
        };
        Ok(Response::new(cluster::DrainWorkerResponse {
            log_index: 9,
            shards_left,
            has_takers: request.worker != "last",
        }))
    }

    async fn remove_worker(
        &self,
        request: Request<cluster::RemoveWorkerRequest>,
    ) -> Result<Response<cluster::RemoveWorkerResponse>, Status> {
        self.enter("remove_worker")?;
        if request.into_inner().worker != "w1" {
            return Err(refused(ErrorKind::NotFound, "no such worker", None));
        }
        Ok(Response::new(cluster::RemoveWorkerResponse {
            log_index: 10,
        }))
    }

    async fn set_replication(
        &self,
        _: Request<cluster::SetReplicationRequest>,
    ) -> Result<Response<cluster::SetReplicationResponse>, Status> {
        self.enter("set_replication")?;
        Ok(Response::new(cluster::SetReplicationResponse {
            log_index: 11,
        }))
    }

    async fn finalize_upgrade(
        &self,
        _: Request<cluster::FinalizeUpgradeRequest>,
    ) -> Result<Response<cluster::FinalizeUpgradeResponse>, Status> {
        self.enter("finalize_upgrade")?;
        Ok(Response::new(cluster::FinalizeUpgradeResponse::default()))
    }

    async fn set_timezone(
        &self,
        _: Request<cluster::SetTimezoneRequest>,
    ) -> Result<Response<cluster::SetTimezoneResponse>, Status> {
        self.enter("set_timezone")?;
        Ok(Response::new(cluster::SetTimezoneResponse::default()))
    }

    async fn scale(
        &self,
        _: Request<cluster::ScaleRequest>,
    ) -> Result<Response<cluster::ScaleResponse>, Status> {
        self.enter("scale")?;
        let until = |call, text: &str| (self.called("scale") <= call).then(|| text.to_owned());
        Ok(Response::new(cluster::ScaleResponse {
            log_index: 13,
            size: Some(cluster::ClusterSize {
                coordinators: Some(3),
                workers: Some(2),
            }),
            pending_removal: until(1, "worker w-2 is draining").unwrap_or_default(),
            pending_growth: until(2, "waiting for worker w-1").unwrap_or_default(),
            shards: 4,
            pending_shards: 0,
        }))
    }

    async fn skip_entry(
        &self,
        request: Request<cluster::SkipEntryRequest>,
    ) -> Result<Response<cluster::SkipEntryResponse>, Status> {
        self.enter("skip_entry")?;
        let shards = match request.into_inner().settled {
            true => Vec::new(),
            false => vec![3, 7],
        };
        Ok(Response::new(cluster::SkipEntryResponse {
            log_index: 12,
            shards,
        }))
    }

    async fn add_coordinator(
        &self,
        request: Request<cluster::AddCoordinatorRequest>,
    ) -> Result<Response<cluster::AddCoordinatorResponse>, Status> {
        self.enter("add_coordinator")?;
        assert!(request.into_inner().address.starts_with("http://"));
        Ok(Response::new(cluster::AddCoordinatorResponse { node: 1 }))
    }

    async fn remove_coordinator(
        &self,
        request: Request<cluster::RemoveCoordinatorRequest>,
    ) -> Result<Response<cluster::RemoveCoordinatorResponse>, Status> {
        self.enter("remove_coordinator")?;
        assert_eq!(request.into_inner().node, 2);
        Ok(Response::new(cluster::RemoveCoordinatorResponse {}))
    }
}
