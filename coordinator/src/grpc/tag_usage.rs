//! Sends a follower's counts of queries per tag to the leader (`RegistryService.ReportTagUsage`).

use std::time::Duration;

use tagma_proto::pb::cluster::v1::{
    ReportTagUsageRequest, registry_service_client::RegistryServiceClient,
};
use tagma_tag_health::TagHealthState;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tonic::Request;

use super::forward::Forwarder;
use crate::service::Context;

const INTERVAL: Duration = Duration::from_secs(5);
const TIMEOUT: Duration = Duration::from_secs(1);

/// Runs until `stop`, and reports once more then. Counts that are not acknowledged are sent again.
pub(crate) async fn report_tag_usage(context: Context, stop: CancellationToken) {
    let forwarder = Forwarder::new(&context);
    let usage = &context.state::<TagHealthState>().usage;
    while !stop.is_cancelled() {
        stop.run_until_cancelled(sleep(INTERVAL)).await;
        let pending = usage.pending();
        if pending.is_empty() {
            continue;
        }
        let requests = pending
            .iter()
            .map(|(tag, count)| (tag.to_string(), *count))
            .collect();
        let request = Request::new(ReportTagUsageRequest { requests });
        let Ok(Some(leader)) = forwarder.target(&request) else {
            continue;
        };
        let mut client = RegistryServiceClient::new(leader);
        if let Ok(Ok(_)) = timeout(TIMEOUT, client.report_tag_usage(request)).await {
            usage.subtract(&pending);
        }
    }
}
