//! LinkService, for tracked links. Its callers are anonymous: the link's token authorizes them.

use tagma_proto::pb::delivery::v1::{self as pb, link_service_server::LinkService};
use tonic::{Request, Response, Status};

use super::super::{convert::status, rpc_table::Handlers};
use crate::error::for_public;
use crate::service::delivery::{LeaderEngine, resolve_link};

#[tagma_macros::async_impl]
impl LinkService for Handlers {
    async fn resolve_link(
        &self,
        request: Request<pb::ResolveLinkRequest>,
    ) -> Result<Response<pb::ResolveLinkResponse>, Status> {
        let context = &self.service.of(&request)?;
        if let Ok(Some(url)) = resolve_link(context, &request.get_ref().token) {
            return Ok(Response::new(pb::ResolveLinkResponse { url }));
        }
        // Only the leader can confirm that a link does not exist, and knows the parameters of a
        // short link.
        let here = |request: pb::ResolveLinkRequest| async move {
            context.in_touch().map_err(status)?;
            let engine = LeaderEngine::get(context)
                .await
                .map_err(for_public)
                .map_err(status)?;
            let url = engine.resolve_link(&request.token).await;
            let url = url.map_err(|error| status(for_public(error.into())))?;
            Ok(pb::ResolveLinkResponse { url })
        };
        self.forwarder.led(request, here).await
    }

    async fn record_click(
        &self,
        request: Request<pb::RecordClickRequest>,
    ) -> Result<Response<pb::RecordClickResponse>, Status> {
        let context = &self.service.of(&request)?;
        let here = |request: pb::RecordClickRequest| async move {
            context.in_touch().map_err(status)?;
            let engine = LeaderEngine::get(context)
                .await
                .map_err(for_public)
                .map_err(status)?;
            let recorded = engine.record_click(&request.token).await;
            recorded.map_err(|error| status(for_public(error.into())))?;
            Ok(pb::RecordClickResponse {})
        };
        self.forwarder.led(request, here).await
    }
}
