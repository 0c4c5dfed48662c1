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

    async fn end_here(&self, request: EndBackupRequest) -> Result<EndBackupResponse, Status> {
        let backup = LogIndex(request.backup);
        self.service.end(backup).await.map_err(status)?;
        Ok(EndBackupResponse {})
    }
}

#[tagma_macros::async_impl]
impl BackupService for Backups {
    async fn begin_backup(
        &self,
        request: Request<BeginBackupRequest>,
    ) -> Result<Response<BeginBackupResponse>, Status> {
        let here = |request| self.begin_here(request);
        self.forwarder.led(request, here).await
    }

    async fn extend_backup(
        &self,
        request: Request<ExtendBackupRequest>,
    ) -> Result<Response<ExtendBackupResponse>, Status> {
        let here = |request| self.extend_here(request);
        self.forwarder.led(request, here).await
    }

    async fn read_object(
        &self,
        request: Request<ReadObjectRequest>,
    ) -> Result<Response<ReadObjectResponse>, Status> {
        let (caller, wanted) = (caller(&request)?, request.into_inner());
        let subject = [("backup", &wanted.backup as _)];
        let recorded = self.readers.record(&caller, &subject).await;
        recorded.map_err(status)?;
        let backup = LogIndex(wanted.backup);
        let read = self.service.read(backup, &wanted.key, wanted.offset).await;
        let (content, object_bytes) = read.map_err(status)?;
        Ok(Response::new(ReadObjectResponse {
            content,
            object_bytes,
        }))
    }

    async fn accept_restore_risk(
        &self,
        request: Request<AcceptRestoreRiskRequest>,
    ) -> Result<Response<AcceptRestoreRiskResponse>, Status> {
        let here = |_| async move {
            let was_held = self.service.accept_risk().await.map_err(status)?;
            Ok(AcceptRestoreRiskResponse { was_held })
        };
        self.forwarder.led(request, here).await
    }

    async fn promote_cluster(
        &self,
        request: Request<PromoteClusterRequest>,
    ) -> Result<Response<PromoteClusterResponse>, Status> {
        let here = |_| async move {
            let was_copy = self.service.promote().await.map_err(status)?;
            Ok(PromoteClusterResponse { was_copy })
        };
        self.forwarder.led(request, here).await
    }

    async fn end_backup(
        &self,
        request: Request<EndBackupRequest>,
    ) -> Result<Response<EndBackupResponse>, Status> {
        let here = |request| self.end_here(request);
        self.forwarder.led(request, here).await
    }
}
