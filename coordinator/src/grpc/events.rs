//! EventService.

use tagma_load::events::EventFormat;
use tagma_proto::pb::ingest::v1::{
    CollectRequest, CollectResponse,
    event_service_server::{EventService, EventServiceServer},
};
use tonic::{Request, Response, Status, service::Routes};

use super::{
    convert::{invalid, status},
    forward::Forwarder,
    guard::{FirstRequests, caller},
};
use crate::service::{
    Context,
    events::{Collector, EventBatch, EventSource, REQUEST_BYTES_MAX, source_of},
};

/// Size of a request's fields other than the JSON.
const ENVELOPE_BYTES_MAX: usize = 1024;

pub(super) fn add_service(routes: Routes, context: &Context) -> Routes {
    let server = EventServiceServer::new(Events {
        context: context.clone(),
        forwarder: Forwarder::new(context),
        senders: FirstRequests::default(),
    });
    routes.add_service(server.max_decoding_message_size(REQUEST_BYTES_MAX + ENVELOPE_BYTES_MAX))
}

struct Events {
    context: Context,
    forwarder: Forwarder,
    senders: FirstRequests,
}

impl Events {
    async fn collect_here(
        &self,
        source: &EventSource,
        request: CollectRequest,
    ) -> Result<CollectResponse, Status> {
        let batch = EventBatch {
            format: match request.format.as_str() {
                "segment" => EventFormat::Segment,
                "sensors" => EventFormat::Sensors,
                _ => return Err(invalid("`format` must be `segment` or `sensors`")),
            },
            json: request.json,
            default_type: request.default_type,
            project: request.project,
        };
        let collector = Collector::shared(&self.context);
        let collected = collector.collect(&self.context, source, batch);
        let collected = collected.await.map_err(status)?;
        Ok(CollectResponse {
            accepted: collected.accepted,
            duplicates: collected.duplicates,
            log_index: collected.index.0,
            unparsed_values: collected.unparsed,
            rejected_merges: collected.rejected_merges,
        })
    }
}

#[tagma_macros::async_impl]
impl EventService for Events {
    async fn collect(
        &self,
        request: Request<CollectRequest>,
    ) -> Result<Response<CollectResponse>, Status> {
        let caller = caller(&request)?;
        let source =
            source_of(&self.context, &caller, &request.get_ref().source).map_err(status)?;
        let subject = [("source", &source.name as _)];
        self.senders
            .record(&caller, &subject)
            .await
            .map_err(status)?;
        let here = |request| self.collect_here(&source, request);
        self.forwarder.on_leader(request, here).await
    }
}
