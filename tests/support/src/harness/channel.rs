//! gRPC channels and requests for tests that call the API directly.

use anyhow::Result;
use tagma_proto::channel::{GrpcChannel, boxed};
use tagma_proto::pb::segment::v1::{CountRequest, ReadAt};
use tonic::Request;
use tonic::transport::Channel;

/// Connects to a URL now, without keep-alive probes, as a client in another language would.
///
/// # Errors
/// The URL is invalid, or no server listens there.
pub async fn open_channel(url: String) -> Result<GrpcChannel> {
    Ok(boxed(Channel::from_shared(url)?.connect().await?))
}

/// A request for the number of people who match `expression`.
pub fn count_of(expression: &str, at: Option<ReadAt>) -> CountRequest {
    CountRequest {
        expression: Some(expression.to_owned().into()),
        at,
        waterfall: false,
    }
}

/// A request that carries the bearer token, if there is one.
///
/// # Errors
/// The token is not a valid header value.
pub fn request_with_token<T>(token: Option<&str>, message: T) -> Result<Request<T>> {
    let mut request = Request::new(message);
    if let Some(token) = token {
        let bearer = format!("Bearer {token}").parse()?;
        request.metadata_mut().insert("authorization", bearer);
    }
    Ok(request)
}
