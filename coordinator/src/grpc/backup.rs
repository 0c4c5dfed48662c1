//! BackupService.

use std::time::Duration;

use tagma_core::LogIndex;
use tagma_proto::pb::cluster::v1::{
    AcceptRestoreRiskRequest, AcceptRestoreRiskResponse, BeginBackupRequest, BeginBackupResponse,
    EndBackupRequest, EndBackupResponse, ExtendBackupRequest, ExtendBackupResponse,
    PromoteClusterRequest, PromoteClusterResponse, ReadObjectRequest, ReadObjectResponse,
    backup_service_server::BackupService,
};
use tonic::{Request, Response, Status};

use super::{
    convert::status,
    forward::Forwarder,
    guard::{FirstRequests, caller},
    rpc_table::rpc_table,
};
use crate::service;

pub(super) struct Backups {
    service: service::BackupService,
    forwarder: Forwarder,
    readers: FirstRequests,
}

impl Backups {
    pub(super) fn new(context: &service::Context) -> Self {
        Self {
            service: service::BackupService::new(context.clone()),
            forwarder: Forwarder::new(context),
            readers: FirstRequests::default(),
        }
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// The handlers that run on the leader.
impl Backups {
    async fn begin_here(
        &self,
        _request: BeginBackupRequest,
    ) -> Result<BeginBackupResponse, Status> {
        let (begun, open_for) = self.service.begin().await.map_err(status)?;
        Ok(BeginBackupResponse {
            backup: begun.backup.0,
            log_index: begun.index.0,
            as_of_unix_us: begun.as_of.0,
            catalog_key: begun.catalog_key,
            erasure_list_key: begun.erasure_list_key.unwrap_or_default(),
            expires_after_ms: millis(open_for),
        })
    }

    async fn extend_here(
        &self,
        request: ExtendBackupRequest,
    ) -> Result<ExtendBackupResponse, Status> {
        let backup = LogIndex(request.backup);
        let open_for = self.service.extend(backup).await.map_err(status)?;
        Ok(ExtendBackupResponse {
            expires_after_ms: millis(open_for),
        })
    }

    async fn accept_risk_here(
        &self,
        _request: AcceptRestoreRiskRequest,
    ) -> Result<AcceptRestoreRiskResponse, Status> {
        let was_held = self.service.accept_risk().await.map_err(status)?;
        Ok(AcceptRestoreRiskResponse { was_held })
    }

    async fn promote_here(
        &self,
        _request: PromoteClusterRequest,
    ) -> Result<PromoteClusterResponse, Status> {
        let was_copy = self.service.promote().await.map_err(status)?;
        Ok(PromoteClusterResponse { was_copy })
    }

    async fn end_here(&self, request: EndBackupRequest) -> Result<EndBackupResponse, Status> {
        let backup = LogIndex(request.backup);
        self.service.end(backup).await.map_err(status)?;
        Ok(EndBackupResponse {})
    }
}

rpc_table! { BackupService on Backups;
    method begin_backup(BeginBackupRequest) => Backups::begin_here;
    method extend_backup(ExtendBackupRequest) => Backups::extend_here;
    custom read_object(ReadObjectRequest) => read_object;
    method accept_restore_risk(AcceptRestoreRiskRequest) => Backups::accept_risk_here;
    method promote_cluster(PromoteClusterRequest) => Backups::promote_here;
    method end_backup(EndBackupRequest) => Backups::end_here;
}

async fn read_object(
    backups: &Backups,
    request: Request<ReadObjectRequest>,
) -> Result<Response<ReadObjectResponse>, Status> {
    let caller = caller(&request)?;
    let wanted = request.into_inner();
    let subject = [("backup", &wanted.backup as _)];
    let recorded = backups.readers.record(&caller, &subject).await;
    recorded.map_err(status)?;
    let backup = LogIndex(wanted.backup);
    let read = backups
        .service
        .read(backup, &wanted.key, wanted.offset)
        .await;
    let (content, object_bytes) = read.map_err(status)?;
    Ok(Response::new(ReadObjectResponse {
        content,
        object_bytes,
    }))
}
