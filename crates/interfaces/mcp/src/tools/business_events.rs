//! Business events and their metrics, as `describe_tables` returns them.

use serde_json::{Value, json};
use tagma_proto::pb::catalog::v1::{
    BusinessEvent, BusinessMetric, ListBusinessEventsRequest, ListBusinessEventsResponse,
};

use super::tables::described_column;
use crate::call::{Result, ToolCall};

/// The events and metrics that the caller can see.
pub(crate) async fn list_events(call: &ToolCall<'_>) -> Result<ListBusinessEventsResponse> {
    call.rpc(ListBusinessEventsRequest::default()).await
}

/// An event with the names of its columns and metrics or, if `is_detailed`, their descriptions.
pub(super) fn described(
    event: &BusinessEvent,
    metrics: &[BusinessMetric],
    is_detailed: bool,
) -> Value {
    let columns = event.columns.iter().map(described_column);
    let metrics = metrics
        .iter()
        .filter(|one| one.events.contains(&event.name));
    let metrics = metrics
        .map(|one| json!({"name": one.name, "display": one.display, "definition": one.sentence}));
    let shown = |mut item: Value| {
        if is_detailed {
            item
        } else {
            item["name"].take()
        }
    };
    json!({
        "name": event.name,
        "kind": event.kind,
        "display": (!event.display.is_empty()).then_some(&event.display),
        "confirmed": event.confirmed,
        "definition": event.sentence,
        "columns": Value::from_iter(columns.map(shown)),
        "metrics": Value::from_iter(metrics.map(shown)),
    })
}
