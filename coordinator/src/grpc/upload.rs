//! UploadService: forwards each call to the coordinator that holds the upload, which acts with the
//! rights of the user who uploaded it.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use tagma_client::Connection;
use tagma_core::access::Permission;
use tagma_load::upload::{PART_BYTES_MAX, StagedUpload, Uploads};
use tagma_mapping::{
    events::{FileColumn, catalogue_key},
    import::looks_like_data,
};
use tagma_proto::{
    MESSAGE_BYTES_MAX,
    channel::{GrpcChannel, Routes, in_process_routes},
    pb::ingest::v1::{
        CancelUploadRequest, CancelUploadResponse, CreateUploadRequest, CreateUploadResponse,
        DeleteUploadRequest, DeleteUploadResponse, GetUploadRequest, GetUploadResponse,
        LoadUploadRequest, LoadUploadResponse, PreviewUploadRequest, PreviewUploadResponse,
        ProposeImportRequest, ProposeImportResponse, PutUploadPartRequest, PutUploadPartResponse,
        UploadTarget, WriteListFromUploadRequest, WriteListFromUploadResponse,
        upload_service_client::UploadServiceClient,
        upload_service_server::{UploadService, UploadServiceServer},
    },
};
use tonic::{Request, Response, Status};

use super::{
    convert::{failure_status, status},
    forward::{Forwarder, forwarded, relayed},
    guard::{caller, for_upload_job, note_subject},
    import::propose_import,
    public_routes,
};
use crate::service::{Caller, Context};

const WAIT_MAX: Duration = Duration::from_secs(10);

/// Returns the response of the coordinator that holds the request's upload, if that is another one.
macro_rules! forward_to_holder {
    ($self:ident.$method:ident($request:ident)) => {
        if let Some(node) = Uploads::holder(&$request.get_ref().id)
            && let Some(channel) = $self.forwarder.node(&$request, node)?
        {
            let client = UploadServiceClient::new(channel);
            let mut client = client.max_decoding_message_size(MESSAGE_BYTES_MAX);
            return client.$method(forwarded($request)).await.map_err(relayed);
        }
    };
}

pub(super) fn add_service(routes: Routes, context: &Context) -> Routes {
    routes.add_service(UploadServiceServer::new(UploadCalls {
        context: context.clone(),
        forwarder: Forwarder::new(context),
        public: OnceLock::new(),
    }))
}

struct UploadCalls {
    context: Context,
    forwarder: Forwarder,
    /// The guarded services of this coordinator. Built on first use, since they include this one.
    public: OnceLock<GrpcChannel>,
}

#[allow(clippy::result_large_err, reason = "tonic's own error type")]
impl UploadCalls {
    fn upload<T>(&self, request: &Request<T>, id: &str) -> Result<Arc<StagedUpload>, Status> {
        let found = self.context.uploads.get(caller(request)?.actor(), id);
        found.map_err(failure_status)
    }

    /// A connection whose calls are authorized and audited as the caller's own.
    fn connection<T>(&self, request: &Request<T>) -> Connection {
        let authorization = request.metadata().get("authorization").cloned();
        Connection::in_process(self.channel(), authorization)
    }

    /// The connection for a request that has passed [`Self::authorize_target`].
    fn load_connection<T>(&self, request: &Request<T>, caller: &Caller) -> Connection {
        if caller.allows(Permission::Load) {
            return self.connection(request);
        }
        let authorization = request.metadata().get("authorization").cloned();
        Connection::in_process(for_upload_job(self.channel()), authorization)
    }

    fn channel(&self) -> GrpcChannel {
        let routes = || {
            let mut context = self.context.clone();
            context.components_mut().serves_job = true;
            in_process_routes(public_routes(&context, None))
        };
        self.public.get_or_init(routes).clone()
    }

    /// Checks that the caller may load into `target`. The permission `load` allows any target, and
    /// `upload` only adds rows to an existing table.
    async fn authorize_target(
        &self,
        caller: &Arc<Caller>,
        target: &mut UploadTarget,
    ) -> Result<(), Status> {
        let only_adds = !(target.create || target.delete || target.replace);
        if only_adds && caller.allows(Permission::Upload) && !caller.allows(Permission::Load) {
            target.reject_deletions = true;
            let context = self.context.acting_for(Arc::clone(caller));
            return context
                .authorize_upload(&target.table)
                .await
                .map_err(status);
        }
        caller.require(Permission::Load).map_err(status)
    }
}

#[tagma_macros::async_impl]
impl UploadService for UploadCalls {
    async fn create_upload(
        &self,
        request: Request<CreateUploadRequest>,
    ) -> Result<Response<CreateUploadResponse>, Status> {
        let (caller, request) = (caller(&request)?, request.into_inner());
        note_subject(&caller, &request);
        if !caller.allows(Permission::Load) && !caller.allows(Permission::Upload) {
            caller.require(Permission::DefineSegments).map_err(status)?;
        }
        self.context.room.check().map_err(status)?;
        let uploads = &self.context.uploads;
        let created = uploads.create(
            caller.actor(),
            &request.file,
            request.size_bytes,
            request.modified_unix_ms,
        );
        let upload = created.map_err(failure_status)?.state();
        caller.note("upload", &upload.id);
        Ok(Response::new(CreateUploadResponse {
            upload: Some(upload),
            part_bytes_max: PART_BYTES_MAX as u64,
        }))
    }

    async fn put_upload_part(
        &self,
        request: Request<PutUploadPartRequest>,
    ) -> Result<Response<PutUploadPartResponse>, Status> {
        forward_to_holder!(self.put_upload_part(request));
        let upload = self.upload(&request, &request.get_ref().id)?;
        self.context.room.check().map_err(status)?;
        let part = request.into_inner();
        let upload = upload.put(part.offset, part.data).await;
        let upload = Some(upload.map_err(failure_status)?);
        Ok(Response::new(PutUploadPartResponse { upload }))
    }

    async fn preview_upload(
        &self,
        mut request: Request<PreviewUploadRequest>,
    ) -> Result<Response<PreviewUploadResponse>, Status> {
        let caller = caller(&request)?;
        if let Some(target) = &mut request.get_mut().target {
            self.authorize_target(&caller, target).await?;
        }
        forward_to_holder!(self.preview_upload(request));
        let upload = self.upload(&request, &request.get_ref().id)?;
        let may_load = caller.allows(Permission::Load) || request.get_ref().target.is_some();
        let connection = may_load.then(|| self.load_connection(&request, &caller));
        let preview = upload.preview(request.into_inner(), connection).await;
        let mut preview = preview.map_err(failure_status)?;
        let columns = Vec::from_iter(preview.columns.iter().map(|column| FileColumn {
            name: &column.name,
            is_unique: column.value_count > 0 && column.distinct_count == column.value_count,
        }));
        preview.catalogue_key = catalogue_key(&columns).unwrap_or_default().to_owned();
        let mut headers = preview.columns.iter().map(|column| column.header.as_str());
        preview.header_looks_like_data = headers.any(looks_like_data);
        Ok(Response::new(preview))
    }

    async fn propose_import(
        &self,
        request: Request<ProposeImportRequest>,
    ) -> Result<Response<ProposeImportResponse>, Status> {
        let context = self.context.acting_for(caller(&request)?);
        let proposal = propose_import(&context, request.into_inner()).await;
        Ok(Response::new(proposal.map_err(status)?))
    }

    async fn load_upload(
        &self,
        mut request: Request<LoadUploadRequest>,
    ) -> Result<Response<LoadUploadResponse>, Status> {
        let caller = caller(&request)?;
        caller.note("upload", &request.get_ref().id);
        if let Some(target) = &mut request.get_mut().target {
            caller.note("table", &target.table);
            self.authorize_target(&caller, target).await?;
        } else if !caller.allows(Permission::Upload) {
            caller.require(Permission::Load).map_err(status)?;
        }
        caller.record_start().await.map_err(status)?;
        forward_to_holder!(self.load_upload(request));
        let upload = self.upload(&request, &request.get_ref().id)?;
        let connection = self.load_connection(&request, &caller);
        let upload = upload.load(request.into_inner(), connection);
        let upload = Some(upload.map_err(failure_status)?);
        Ok(Response::new(LoadUploadResponse { upload }))
    }

    async fn write_list_from_upload(
        &self,
        request: Request<WriteListFromUploadRequest>,
    ) -> Result<Response<WriteListFromUploadResponse>, Status> {
        caller(&request)?.note("upload", &request.get_ref().id);
        forward_to_holder!(self.write_list_from_upload(request));
        let upload = self.upload(&request, &request.get_ref().id)?;
        let connection = self.connection(&request);
        let outcome = upload.write_list(request.into_inner(), connection).await;
        let outcome = Some(outcome.map_err(failure_status)?);
        Ok(Response::new(WriteListFromUploadResponse { outcome }))
    }

    async fn get_upload(
        &self,
        request: Request<GetUploadRequest>,
    ) -> Result<Response<GetUploadResponse>, Status> {
        forward_to_holder!(self.get_upload(request));
        let upload = self.upload(&request, &request.get_ref().id)?;
        let wait = Duration::from_millis(request.get_ref().wait_ms.into());
        let upload = Some(upload.wait(wait.min(WAIT_MAX)).await);
        Ok(Response::new(GetUploadResponse { upload }))
    }

    async fn cancel_upload(
        &self,
        request: Request<CancelUploadRequest>,
    ) -> Result<Response<CancelUploadResponse>, Status> {
        let caller = caller(&request)?;
        caller.note("upload", &request.get_ref().id);
        if !caller.allows(Permission::Upload) {
            caller.require(Permission::Load).map_err(status)?;
        }
        forward_to_holder!(self.cancel_upload(request));
        let upload = self.upload(&request, &request.get_ref().id)?;
        upload.cancel();
        let upload = Some(upload.state());
        Ok(Response::new(CancelUploadResponse { upload }))
    }

    async fn delete_upload(
        &self,
        request: Request<DeleteUploadRequest>,
    ) -> Result<Response<DeleteUploadResponse>, Status> {
        forward_to_holder!(self.delete_upload(request));
        let (caller, uploads) = (caller(&request)?, &self.context.uploads);
        let deleted = uploads.delete(caller.actor(), &request.get_ref().id);
        deleted.map_err(failure_status)?;
        Ok(Response::new(DeleteUploadResponse {}))
    }
}
