//! `QualityService.SettleProblem` on the wire.

use tagma_proto::pb::ingest::v1::{SettleProblemRequest, SettleProblemResponse};
use tonic::Status;

use crate::{
    grpc::{catalog::parse_name, convert::status},
    service::{Context, settle_problems},
};

pub(super) async fn settle_problem(
    context: &Context,
    request: SettleProblemRequest,
) -> Result<SettleProblemResponse, Status> {
    let table = parse_name(&request.table)?;
    let settled = settle_problems(context, &table, &request.id).await;
    let (index, settled) = settled.map_err(status)?;
    Ok(SettleProblemResponse {
        log_index: index.0,
        settled: u32::try_from(settled).unwrap_or(u32::MAX),
    })
}
