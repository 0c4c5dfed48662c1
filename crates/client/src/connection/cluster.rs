//! Calls of the cluster services.

use tagma_proto::pb::cluster::v1::{self as cluster, cluster_service_client::ClusterServiceClient};

calls! {
    /// Declares the number of coordinators and workers, and returns what is still pending.
    scale: ClusterServiceClient.scale(cluster::ScaleRequest) -> cluster::ScaleResponse;
}
