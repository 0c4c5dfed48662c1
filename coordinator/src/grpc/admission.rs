//! Sends this coordinator's join requests to other coordinators.

use std::time::Duration;

use async_trait::async_trait;
use tagma_core::ErrorKind;
use tagma_proto::{
    channel::Connector,
    pb::cluster::v1::{JoinRequest, registry_service_client::RegistryServiceClient},
};
use tonic::Request;

use super::convert::error;
use crate::{
    error::{Error, Result},
    service::{Admission, AdmissionClient, JoinApplication},
};

/// Timeout of a join request to one coordinator, including its forwarding to the leader.
const JOIN_TIMEOUT: Duration = Duration::from_secs(5);

/// Sends join requests over gRPC. They are rare, so each opens a new connection.
pub(crate) struct OverNetwork {
    pub(crate) connector: Connector,
    /// The fingerprint of this coordinator's identifier key.
    pub(crate) key_fingerprint: String,
}

#[async_trait]
impl AdmissionClient for OverNetwork {
    async fn ask(&self, address: &str, application: &JoinApplication) -> Result<Admission> {
        let channel = self.connector.connect(address).map_err(|wrong| {
            let message = format!("invalid coordinator address {address}: {wrong}");
            Error::new(ErrorKind::Invalid, message)
        })?;
        let mut request = Request::new(JoinRequest {
            cluster_id: application.cluster_id.clone(),
            node: application.node,
            address: application.address.clone(),
            incarnation: application.incarnation,
            feature_level: application.feature_level,
            ordinal: application.ordinal,
            assigned_node: application.assigned_node.unwrap_or(0),
            key_fingerprint: self.key_fingerprint.clone(),
        });
        request.set_timeout(JOIN_TIMEOUT);
        let mut client = RegistryServiceClient::new(channel);
        let answer = tokio::time::timeout(JOIN_TIMEOUT, client.join(request)).await;
        let answer = answer.map_err(|_| {
            let message = format!("coordinator {address} is not responding");
            Error::new(ErrorKind::Unavailable, message)
        })?;
        let answer = answer.map_err(|refusal| error(&refusal))?.into_inner();
        Ok(match (answer.node, answer.removed) {
            (0, true) if answer.may_rejoin => Admission::MayRejoin(answer.reason),
            (0, true) => Admission::Removed(answer.reason),
            (0, false) => Admission::Wait(answer.reason),
            (node, _) => Admission::Admitted(node),
        })
    }
}
