//! The connection to a cluster, with one method per RPC.
//!
//! Owns channels, the choice of endpoint, following the leader, and retries until the request
//! timeout. Must not know what a request is for.

mod endpoints;
mod pending_response;
mod setup;
mod transport_errors;

use std::{
    future::Future,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use tagma_core::ErrorKind;
use tagma_proto::{
    MESSAGE_BYTES_MAX, RemoteError,
    channel::{GrpcChannel, was_refused},
    from_status,
    pb::{
        ingest::v1::{
            CompareFilesRequest, CompareFilesResponse, WriteRequest, WriteResponse,
            quality_service_client::QualityServiceClient,
        },
        segment::v1::{
            self as segment, list_service_client::ListServiceClient,
            segment_service_client::SegmentServiceClient,
        },
        sql::v1::{self as sql, sql_service_client::SqlServiceClient},
    },
    rpc::{Retry, Rule},
};
use tokio::time::{Instant, sleep_until, timeout, timeout_at};
use tonic::{Request, Response, Status, Streaming, metadata::AsciiMetadataValue};

pub use self::pending_response::PendingResponse;
use self::{
    endpoints::Endpoints,
    transport_errors::{
        is_deadline, is_transport_trouble, plain_error, root_cause, silence, tls_error,
    },
};
use crate::{
    Pauses,
    retries::{Reaction, Repeat, reaction},
};

/// How long one call may take, retries included, unless told otherwise.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a tag run may take, unless told otherwise.
const RUN_TIMEOUT: Duration = Duration::from_secs(24 * 60 * 60);
/// How long nobody may answer before the first answer: a server that is not there will not come.
const FIRST_CONTACT: Duration = Duration::from_secs(3);
/// Silence of a watched segment, of which something comes each minute.
const WATCH_PATIENCE: Duration = Duration::from_secs(180);

/// A lazily opened connection to one or more coordinators of one cluster.
pub struct Connection {
    endpoints: Endpoints,
    /// The value of the `authorization` header.
    authorization: Option<AsciiMetadataValue>,
    request_timeout: Option<Duration>,
    answered: AtomicBool,
}

/// Messages of a long answer as they come in.
pub struct Messages<T> {
    /// As errors name it.
    what: &'static str,
    messages: Streaming<T>,
    patience: Duration,
}

impl From<Rule> for Repeat {
    fn from(rule: Rule) -> Self {
        match rule.retry {
            Retry::Safe | Retry::RequestId | Retry::Sequence => Self::Freely,
            Retry::Never | Retry::Unspecified => Self::Never,
        }
    }
}

impl Connection {
    /// How many people, asked once: whoever measures has to see what fails. A question that nobody
    /// has taken goes to the next coordinator.
    ///
    /// # Errors
    /// What the coordinator says; `Timeout` where it says nothing.
    pub async fn count_once(
        &self,
        request: segment::CountRequest,
    ) -> Result<segment::CountResponse, RemoteError> {
        let asked = self.unary(request, Repeat::Never);
        let limit = self.limit(Repeat::Freely);
        let answer = timeout(limit, asked).await;
        answer.unwrap_or_else(|_| Err(silence("the cluster", limit)))
    }

    /// Writes rows, but returns `queue_full` without a retry, so that the caller can slow down.
    ///
    /// # Errors
    /// As for every call.
    pub async fn try_write(&self, request: WriteRequest) -> Result<WriteResponse, RemoteError> {
        self.unary(request, Repeat::UnlessFull).await
    }

    /// Makes or changes a kept list by all of the messages; repeated under the `request_id` of the
    /// first.
    ///
    /// # Errors
    /// As for every call.
    #[tagma_macros::boxed]
    pub async fn write_list(
        &self,
        messages: Vec<segment::WriteListRequest>,
    ) -> Result<segment::WriteListResponse, RemoteError> {
        let repeat = Repeat::from(segment::WriteListRequest::RULE);
        self.call(messages, repeat, |channel, request| async move {
            let (metadata, extensions, messages) = request.into_parts();
            let stream = futures::stream::iter(messages);
            let request = Request::from_parts(metadata, extensions, stream);
            ListServiceClient::new(channel).write_list(request).await
        })
        .await
    }

    /// Compares files with their table. It takes as long as the cluster needs.
    ///
    /// # Errors
    /// As for every call.
    #[tagma_macros::boxed]
    pub async fn compare_files(
        &self,
        messages: Vec<CompareFilesRequest>,
    ) -> Result<CompareFilesResponse, RemoteError> {
        self.call(
            messages,
            Repeat::IfUnavailable,
            |channel, request| async move {
                let request = request.map(futures::stream::iter);
                let client = QualityServiceClient::new(channel);
                client
                    .max_decoding_message_size(MESSAGE_BYTES_MAX)
                    .compare_files(request)
                    .await
            },
        )
        .await
    }

    /// Opens a stream of members. It is as slow as its reader: only silence times out.
    ///
    /// # Errors
    /// As for every call.
    #[tagma_macros::boxed]
    pub async fn members(
        &self,
        request: segment::MembersRequest,
    ) -> Result<Messages<segment::MembersResponse>, RemoteError> {
        let repeat = Repeat::from(segment::MembersRequest::RULE);
        let messages = self
            .call(request, repeat, |channel, mut request| async move {
                // The stream itself may take longer than its beginning.
                request.metadata_mut().remove("grpc-timeout");
                let client = SegmentServiceClient::new(channel);
                let mut client = client.max_decoding_message_size(MESSAGE_BYTES_MAX);
                client.members(request).await
            })
            .await?;
        Ok(self.messages("the member stream", messages))
    }

    /// Asks a question in SQL. Dropping the stream ends the work in the cluster.
    ///
    /// # Errors
    /// As for every call.
    #[tagma_macros::boxed]
    pub async fn sql(
        &self,
        request: sql::QueryRequest,
    ) -> Result<Messages<sql::QueryResponse>, RemoteError> {
        let repeat = Repeat::IfUnavailable;
        let patience = self.limit(repeat);
        let messages = self
            .call(request, repeat, |channel, mut request| async move {
                // The server knows how long it may run.
                request.metadata_mut().remove("grpc-timeout");
                let client = SqlServiceClient::new(channel);
                let mut client = client.max_decoding_message_size(MESSAGE_BYTES_MAX);
                client.query(request).await
            })
            .await?;
        let what = "the SQL result stream";
        Ok(Messages {
            what,
            messages,
            patience,
        })
    }

    /// Opens a stream of the changes of a standing segment, which has no end.
    ///
    /// # Errors
    /// As for every call.
    #[tagma_macros::boxed]
    pub async fn watch(
        &self,
        request: segment::WatchRequest,
    ) -> Result<Messages<segment::WatchResponse>, RemoteError> {
        let repeat = Repeat::from(segment::WatchRequest::RULE);
        let messages = self
            .call(request, repeat, |channel, mut request| async move {
                request.metadata_mut().remove("grpc-timeout");
                let client = SegmentServiceClient::new(channel);
                let mut client = client.max_decoding_message_size(MESSAGE_BYTES_MAX);
                client.watch(request).await
            })
            .await?;
        let (what, patience) = ("the change stream", WATCH_PATIENCE);
        Ok(Messages {
            what,
            messages,
            patience,
        })
    }

    /// Returns once plain reads run at `log_index` or later, or at once if the caller may not
    /// count: the change that it waits for has been made, and must not be reported as failed.
    ///
    /// # Errors
    /// As for every call.
    pub async fn wait_served(&self, log_index: u64) -> Result<(), RemoteError> {
        let at = segment::ReadAt {
            at_least: Some(log_index),
            ..segment::ReadAt::default()
        };
        let request = segment::CountRequest {
            expression: Some("TRUE".to_owned().into()),
            at: Some(at),
            waterfall: false,
        };
        match self.count(request).await {
            Err(error) if error.kind != ErrorKind::PermissionDenied => Err(error),
            _ => Ok(()),
        }
    }

    /// One call, repeated where that helps.
    ///
    /// # Errors
    /// What the coordinator says, `Unavailable` where none answers.
    pub(crate) async fn call<Q, R, F>(
        &self,
        request: Q,
        repeat: Repeat,
        rpc: impl Fn(GrpcChannel, Request<Q>) -> F,
    ) -> Result<R, RemoteError>
    where
        Q: Clone,
        F: Future<Output = Result<Response<R>, Status>>,
    {
        let limit = self.limit(repeat);
        let (start, deadline) = (Instant::now(), Instant::now() + limit);
        let mut pauses = Pauses::default();
        let mut tls_failures = 0;
        let mut unavailable: Option<(String, RemoteError)> = None;
        loop {
            let (target, channel) = self.endpoints.current()?;
            let mut message = Request::new(request.clone());
            message.set_timeout(deadline - Instant::now());
            if let Some(value) = &self.authorization {
                message
                    .metadata_mut()
                    .insert("authorization", value.clone());
            }
            let answer = timeout_at(deadline, rpc(channel, message)).await;
            if let Ok(Err(status)) = &answer
                && let Some(error) = tls_error(&target, status)
            {
                // A retry cannot help, but another endpoint may have a valid certificate.
                tls_failures += 1;
                if tls_failures >= self.endpoints().len() {
                    return Err(error);
                }
                self.endpoints.turn_to_next(&target);
                continue;
            }
            let mut repeat = repeat;
            // A retry that the deadline cuts short has the cause that the node last gave.
            let earlier = unavailable.take().filter(|(node, _)| *node == target);
            let timed_out = || earlier.map_or_else(|| silence(&target, limit), |(_, error)| error);
            let error = match answer {
                Ok(Ok(response)) => {
                    self.answered.store(true, Ordering::Relaxed);
                    return Ok(response.into_inner());
                }
                Ok(Err(status)) if is_deadline(&status) => timed_out(),
                Ok(Err(status)) => {
                    if was_refused(&status) {
                        repeat = Repeat::Freely;
                    }
                    self.understood(&target, &status)
                }
                Err(_) => timed_out(),
            };
            let pause = match reaction(&error, repeat) {
                Reaction::GiveUp => return Err(error),
                Reaction::Redirect(address) => {
                    let has_token = self.authorization.is_some();
                    self.endpoints.follow(&target, &address, has_token);
                    pauses.after_hint()
                }
                Reaction::Again(hint) => {
                    self.endpoints.turn_to_next(&target);
                    pauses.next(hint)
                }
            };
            let again = Instant::now() + pause;
            // A read may run for hours, but waits for a node only as long as other requests do.
            let is_outage = repeat == Repeat::IfUnavailable
                && error.kind == ErrorKind::Unavailable
                && again >= start + self.limit(Repeat::Freely);
            if is_outage
                || again >= deadline
                || (!self.has_answered() && again >= start + FIRST_CONTACT)
            {
                return Err(error);
            }
            if error.kind == ErrorKind::Unavailable && self.has_answered() {
                unavailable = Some((target, error));
            }
            sleep_until(again).await;
        }
    }

    fn limit(&self, repeat: Repeat) -> Duration {
        let usual = match repeat {
            Repeat::Freely | Repeat::UnlessFull => REQUEST_TIMEOUT,
            Repeat::IfUnavailable | Repeat::Never => RUN_TIMEOUT,
        };
        self.request_timeout.unwrap_or(usual)
    }

    fn has_answered(&self) -> bool {
        self.answered.load(Ordering::Relaxed)
    }

    /// Wraps a response stream that may be silent for as long as a request may take.
    fn messages<T>(&self, what: &'static str, messages: Streaming<T>) -> Messages<T> {
        Messages {
            what,
            messages,
            patience: self.limit(Repeat::Freely),
        }
    }

    /// The error behind a status, with trouble on the way told apart from answers.
    fn understood(&self, target: &str, status: &Status) -> RemoteError {
        if !is_transport_trouble(status) {
            self.answered.store(true, Ordering::Relaxed);
            return from_status(status);
        }
        let hint = if self.has_answered() {
            ""
        } else {
            "; is Tagma running there? Start it with `tagma up`, or set its address with --endpoint"
        };
        let reason = root_cause(status);
        plain_error(
            ErrorKind::Unavailable,
            format!("cannot reach {target}: {reason}{hint}"),
        )
    }
}

impl<T> Messages<T> {
    /// The next message; `None` after the last one.
    ///
    /// # Errors
    /// `Unavailable` where the line broke.
    pub async fn next(&mut self) -> Result<Option<T>, RemoteError> {
        match timeout(self.patience, self.messages.message()).await {
            Ok(Ok(message)) => Ok(message),
            Ok(Err(status)) if is_transport_trouble(&status) => Err(plain_error(
                ErrorKind::Unavailable,
                format!("{} was interrupted: {}", self.what, root_cause(&status)),
            )),
            Ok(Err(status)) => Err(from_status(&status)),
            Err(_) => Err(silence(self.what, self.patience)),
        }
    }
}

#[cfg(test)]
#[path = "connection_tests.rs"]
mod tests;
