//! `IngestService.ReplaceTable` on the wire.

use tagma_core::{catalog::ProducerId, schema::Name};
use tagma_proto::pb::ingest::v1::{ReplaceTableRequest, ReplaceTableResponse};
use tonic::Status;

use super::convert::{invalid, status};
use crate::service::{IngestService, PartialReplacement, ReplaceRequest, orders_matched};

/// Runs on the leader.
pub(super) async fn replace_table(
    service: &IngestService,
    request: ReplaceTableRequest,
) -> Result<ReplaceTableResponse, Status> {
    let ids = |loads: Vec<u64>| Vec::from_iter(loads.into_iter().map(ProducerId));
    let is_partial = !request.partial_loads.is_empty();
    if is_partial && !request.loads.is_empty() {
        return Err(invalid("set either `loads` or `partial_loads`"));
    }
    let replacing = service.replace_table(ReplaceRequest {
        table: Name::new(&request.table).map_err(|e| invalid(e.to_string()))?,
        loads: ids([request.loads, request.partial_loads].concat()),
        allow_deletions: request.allow_deletions,
        keep_newer: request.keep_newer,
        partial: is_partial.then(|| PartialReplacement {
            kept: ids(request.kept_loads),
            expected_deletions: request.expected_deletions,
        }),
    });
    let outcome = replacing.await.map_err(status)?;
    orders_matched(service.context()).await;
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
