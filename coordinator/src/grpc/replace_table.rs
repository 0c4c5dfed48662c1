//! `IngestService.ReplaceTable` and `CoverLoads` on the wire. Both run on the leader.

use tagma_core::{catalog::ProducerId, schema::Name};
use tagma_proto::pb::ingest::v1::{
    CoverLoadsRequest, CoverLoadsResponse, ReplaceTableRequest, ReplaceTableResponse,
};
use tonic::Status;

use super::convert::{invalid, status};
use crate::service::{IngestService, PartialReplacement, ReplaceRequest, orders_matched};

fn ids(loads: Vec<u64>) -> Vec<ProducerId> {
    loads.into_iter().map(ProducerId).collect()
}

pub(super) async fn cover_loads(
    service: &IngestService,
    request: CoverLoadsRequest,
) -> Result<CoverLoadsResponse, Status> {
    if request.loads.is_empty() {
        return Err(invalid("`loads` must name at least one load"));
    }
    let covering = service.replace_table(ReplaceRequest {
        table: Name::new(&request.table).map_err(|e| invalid(e.to_string()))?,
        loads: ids(request.loads),
        allow_deletions: request.allow_deletions,
        keep_newer: false,
        partial: Some(PartialReplacement {
            kept: ids(request.kept_loads),
            expected_deletions: request.expected_deletions,
            only_adds: request.only_adds,
        }),
    });
    let outcome = covering.await.map_err(status)?;
    orders_matched(service.context(), outcome.index).await;
    Ok(CoverLoadsResponse {
        log_index: outcome.index.0,
        deleted: outcome.deleted,
        rejected: outcome.rejected,
    })
}

pub(super) async fn replace_table(
    service: &IngestService,
    request: ReplaceTableRequest,
) -> Result<ReplaceTableResponse, Status> {
    let replacing = service.replace_table(ReplaceRequest {
        table: Name::new(&request.table).map_err(|e| invalid(e.to_string()))?,
        loads: ids(request.loads),
        allow_deletions: request.allow_deletions,
        keep_newer: request.keep_newer,
        partial: None,
    });
    let outcome = replacing.await.map_err(status)?;
    orders_matched(service.context(), outcome.index).await;
    Ok(ReplaceTableResponse {
        log_index: outcome.index.0,
        held: outcome.held.unwrap_or_default(),
        deleted: outcome.deleted,
        total: outcome.total,
        kept: outcome.kept,
        last_change_unix_us: outcome.last_change.map(|time| time.0),
        rejected: outcome.rejected,
        was_replaced: outcome.was_replaced,
    })
}
