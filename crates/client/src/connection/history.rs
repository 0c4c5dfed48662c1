//! Trends, transitions and paths.

use tagma_proto::pb::insight::v1::{self as pb, history_service_client::HistoryServiceClient};

calls! {
    /// Returns the daily figures of a segment, a tag or the population.
    trend: HistoryServiceClient.trend(pb::TrendRequest) -> pb::TrendResponse;
    /// Records the figures of one day.
    record_trends: HistoryServiceClient.record_trends(pb::RecordTrendsRequest)
        -> pb::RecordTrendsResponse;
    /// Counts people by their values in two versions of a tag.
    transitions: HistoryServiceClient.transitions(pb::TransitionsRequest)
        -> pb::TransitionsResponse;
    /// Counts people by what they did after or before an event.
    paths: HistoryServiceClient.paths(pb::PathsRequest) -> pb::PathsResponse;
}
