//! PurposeService.

use tagma_proto::{
    MESSAGE_BYTES_MAX, message_detail,
    pb::privacy::v1::{
        self as pb,
        purpose_service_server::{self as server, PurposeServiceServer},
    },
};
use tonic::{Request, Response, Status, service::Routes};

use super::{convert::status, forward::Forwarder, guard::PerCaller};
use crate::service::{Context, PurposeService, RefusalChange};

pub(super) fn add_service(routes: Routes, context: &Context) -> Routes {
    let server = PurposeServiceServer::new(Purposes {
        service: PerCaller::new(context, PurposeService::new),
        forwarder: Forwarder::new(context),
    });
    routes.add_service(server.max_decoding_message_size(MESSAGE_BYTES_MAX))
}

struct Purposes {
    service: PerCaller<PurposeService>,
    forwarder: Forwarder,
}

#[tagma_macros::async_impl]
impl server::PurposeService for Purposes {
    async fn list_purposes(
        &self,
        request: Request<pb::ListPurposesRequest>,
    ) -> Result<Response<pb::ListPurposesResponse>, Status> {
        let summaries = self.service.of(&request)?.list().await.map_err(status)?;
        let purposes = summaries.into_iter().map(|one| pb::PurposeSummary {
            purpose: one.purpose.name().to_owned(),
            people: one.people,
            segment: one.segment.map(|name| name.to_string()).unwrap_or_default(),
            problem_detail: one.problem.as_ref().and_then(message_detail),
            problem: one.problem.map(|text| text.to_string()).unwrap_or_default(),
        });
        let purposes = purposes.collect();
        Ok(Response::new(pb::ListPurposesResponse { purposes }))
    }

    async fn get_refusals(
        &self,
        request: Request<pb::GetRefusalsRequest>,
    ) -> Result<Response<pb::GetRefusalsResponse>, Status> {
        let service = self.service.of(&request)?;
        let found = service.of_person(&request.get_ref().person).await;
        let (person, purposes) = found.map_err(status)?;
        let purposes = purposes.into_iter().map(|one| pb::PersonPurpose {
            purpose: one.purpose.name().to_owned(),
            refused: one.recorded || one.by_segment,
            recorded: one.recorded,
            by_segment: one.by_segment,
        });
        Ok(Response::new(pb::GetRefusalsResponse {
            oneid: person.get(),
            purposes: purposes.collect(),
        }))
    }

    async fn set_refusals(
        &self,
        request: Request<pb::SetRefusalsRequest>,
    ) -> Result<Response<pb::SetRefusalsResponse>, Status> {
        let service = self.service.of(&request)?;
        let here = |request| set_refusals_here(&service, request);
        self.forwarder.led(request, here).await
    }

    async fn set_purpose_segment(
        &self,
        request: Request<pb::SetPurposeSegmentRequest>,
    ) -> Result<Response<pb::SetPurposeSegmentResponse>, Status> {
        let service = self.service.of(&request)?;
        let here = |request| set_segment_here(&service, request);
        self.forwarder.led(request, here).await
    }
}

async fn set_refusals_here(
    service: &PurposeService,
    request: pb::SetRefusalsRequest,
) -> Result<pb::SetRefusalsResponse, Status> {
    let change = RefusalChange {
        purpose: request.purpose,
        withdraw: request.withdraw,
        people: request.people,
        list: request.list,
    };
    let changed = service.change(change).await.map_err(status)?;
    Ok(pb::SetRefusalsResponse {
        log_index: changed.index.0,
        people: changed.people,
        unknown: changed.unknown,
    })
}

async fn set_segment_here(
    service: &PurposeService,
    request: pb::SetPurposeSegmentRequest,
) -> Result<pb::SetPurposeSegmentResponse, Status> {
    let changed = service.set_segment(&request.purpose, &request.segment);
    let log_index = changed.await.map_err(status)?.0;
    Ok(pb::SetPurposeSegmentResponse { log_index })
}
