//! PurposeService.

use tagma_proto::{
    MESSAGE_BYTES_MAX, message_detail,
    pb::privacy::v1::{
        self as pb,
        purpose_service_server::{PurposeService, PurposeServiceServer},
    },
};
use tonic::service::Routes;

use super::rpc_table::{Handlers, rpc_table};
use crate::{
    error::Result,
    service::{self, Context, RefusalChange},
};

pub(super) fn add_service(routes: Routes, context: &Context) -> Routes {
    let server = PurposeServiceServer::new(Handlers::with(context, service::PurposeService::new));
    routes.add_service(server.max_decoding_message_size(MESSAGE_BYTES_MAX))
}

rpc_table! { PurposeService for service::PurposeService;
    local list_purposes(pb::ListPurposesRequest) => list_purposes;
    local get_refusals(pb::GetRefusalsRequest) => get_refusals;
    leader set_refusals(pb::SetRefusalsRequest) => set_refusals;
    leader set_purpose_segment(pb::SetPurposeSegmentRequest) => set_segment;
}

async fn list_purposes(
    service: &service::PurposeService,
    _: pb::ListPurposesRequest,
) -> Result<pb::ListPurposesResponse> {
    let summaries = service.list().await?;
    let purposes = summaries.into_iter().map(|one| pb::PurposeSummary {
        purpose: one.purpose.name().to_owned(),
        people: one.people,
        segment: one.segment.map(|name| name.to_string()).unwrap_or_default(),
        problem_detail: one.problem.as_ref().and_then(message_detail),
        problem: one.problem.map(|text| text.to_string()).unwrap_or_default(),
    });
    let purposes = purposes.collect();
    Ok(pb::ListPurposesResponse { purposes })
}

async fn get_refusals(
    service: &service::PurposeService,
    request: pb::GetRefusalsRequest,
) -> Result<pb::GetRefusalsResponse> {
    let (person, purposes) = service.of_person(&request.person).await?;
    let purposes = purposes.into_iter().map(|one| pb::PersonPurpose {
        purpose: one.purpose.name().to_owned(),
        refused: one.recorded || one.by_segment,
        recorded: one.recorded,
        by_segment: one.by_segment,
    });
    Ok(pb::GetRefusalsResponse {
        oneid: person.get(),
        purposes: purposes.collect(),
    })
}

async fn set_refusals(
    service: &service::PurposeService,
    request: pb::SetRefusalsRequest,
) -> Result<pb::SetRefusalsResponse> {
    let change = RefusalChange {
        purpose: request.purpose,
        withdraw: request.withdraw,
        people: request.people,
        list: request.list,
    };
    let changed = service.change(change).await?;
    Ok(pb::SetRefusalsResponse {
        log_index: changed.index.0,
        people: changed.people,
        unknown: changed.unknown,
    })
}

async fn set_segment(
    service: &service::PurposeService,
    request: pb::SetPurposeSegmentRequest,
) -> Result<pb::SetPurposeSegmentResponse> {
    let changed = service.set_segment(&request.purpose, &request.segment);
    let log_index = changed.await?.0;
    Ok(pb::SetPurposeSegmentResponse { log_index })
}
