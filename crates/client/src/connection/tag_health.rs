//! Calls for the quality, usage and lineage of tags.

use tagma_proto::pb::tag::v1::{self as tag, tag_health_service_client::TagHealthServiceClient};

calls! {
    /// Returns the scores, findings and usage of tags.
    list_health: TagHealthServiceClient.list_health(tag::ListHealthRequest)
        -> tag::ListHealthResponse;
    /// Stores today's scores and query counts, and sends the alerts that are due.
    check_health: TagHealthServiceClient.check_health(tag::CheckHealthRequest)
        -> tag::CheckHealthResponse;
    /// Returns what a node reads and what reads it.
    get_lineage: TagHealthServiceClient.get_lineage(tag::GetLineageRequest)
        -> tag::GetLineageResponse;
    /// Returns the lineage as OpenLineage events.
    export_lineage: TagHealthServiceClient.export_lineage(tag::ExportLineageRequest)
        -> tag::ExportLineageResponse;
}
