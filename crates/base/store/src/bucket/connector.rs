//! Keeps a bucket's connections on the runtime that opened it.
//!
//! A connection runs on the runtime that first used it, and all callers share it, so a runtime that
//! is busy with SQL could stall lookups. `object_store`'s own solution buffers response bodies
//! without a limit.

use async_trait::async_trait;
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
    ReqwestConnector,
};
use tokio::runtime::Handle;
use tokio::task::JoinSet;

/// Binds each client to the current runtime, if there is one.
#[derive(Debug)]
pub(super) struct PinningConnector;

impl HttpConnector for PinningConnector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let client = ReqwestConnector::default().connect(options)?;
        Ok(match Handle::try_current() {
            Ok(runtime) => HttpClient::new(PinnedClient { client, runtime }),
            Err(_) => client,
        })
    }
}

#[derive(Debug)]
struct PinnedClient {
    client: HttpClient,
    runtime: Handle,
}

#[async_trait]
impl HttpService for PinnedClient {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let client = self.client.clone();
        // Dropping the set cancels the request.
        let mut task = JoinSet::new();
        task.spawn_on(async move { client.execute(request).await }, &self.runtime);
        let joined = task.join_next().await.expect("one task was spawned");
        joined.map_err(|error| HttpError::new(HttpErrorKind::Unknown, error))?
    }
}
