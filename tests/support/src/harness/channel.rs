//! gRPC channels for tests that call the API directly.

use anyhow::Result;
use tagma_proto::channel::{GrpcChannel, boxed};
use tonic::transport::Channel;

/// Connects to a URL now, without keep-alive probes, as a client in another language would.
///
/// # Errors
/// The URL is invalid, or no server listens there.
pub async fn open_channel(url: String) -> Result<GrpcChannel> {
    Ok(boxed(Channel::from_shared(url)?.connect().await?))
}
