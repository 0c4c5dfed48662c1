//! The connection to a cluster, with one method per RPC.
//!
//! Owns channels, the choice of endpoint, following the leader, and retries until the request
//! timeout. Must not know what a request is for.

mod backup;
mod transport_errors;

use std::{
    collections::BTreeMap,
    future::Future,
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use tagma_core::ErrorKind;
use tagma_proto::{
    MESSAGE_BYTES_MAX, RemoteError,
    channel::was_refused,
    from_status,
    pb::{
        catalog::v1::{self as catalog, catalog_service_client::CatalogServiceClient},
        cluster::v1::{self as cluster, cluster_service_client::ClusterServiceClient},
        identity::v1::{self as identity, identity_service_client::IdentityServiceClient},
        ingest::v1::{
            self as ingest, dead_letter_service_client::DeadLetterServiceClient,
            ingest_service_client::IngestServiceClient,
            quality_service_client::QualityServiceClient,
        },
        insight::v1::{self as insight, insight_service_client::InsightServiceClient},
        profile::v1::{self as profile, profile_service_client::ProfileServiceClient},
        segment::v1::{
            self as segment, list_service_client::ListServiceClient,
            segment_service_client::SegmentServiceClient,
        },
        sql::v1::{self as sql, sql_service_client::SqlServiceClient},
        tag::v1::{self as tag, tag_service_client::TagServiceClient},
    },
};
use tokio::time::{Instant, sleep_until, timeout, timeout_at};
use tonic::{
    Request, Response, Status, Streaming,
    transport::{Channel, Endpoint},
};

use self::transport_errors::{is_transport_trouble, plain_error, root_cause, silence};
use crate::{
    Failure, Pauses,
    retries::{Reaction, Repeat, reaction},
    with_scheme,
};

/// How long one call may take, retries included, unless told otherwise.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a tag run may take, unless told otherwise.
const RUN_TIMEOUT: Duration = Duration::from_secs(24 * 60 * 60);
/// How long nobody may answer before the first answer: a server that is not there will not come.
const FIRST_CONTACT: Duration = Duration::from_secs(3);
/// Silence of a watched segment, of which something comes each minute.
const WATCH_PATIENCE: Duration = Duration::from_secs(180);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const KEEP_ALIVE: Duration = Duration::from_secs(10);
const STREAM_WINDOW_BYTES: u32 = 4 * 1024 * 1024;
const CONNECTION_WINDOW_BYTES: u32 = 16 * 1024 * 1024;

/// A lazily opened line to one or more coordinators of one cluster.
pub struct Connection {
    endpoints: Vec<String>,
    request_timeout: Option<Duration>,
    line: Mutex<Line>,
    answered: AtomicBool,
}

struct Line {
    channels: BTreeMap<String, Channel>,
    current: String,
}

/// Messages of a long answer as they come in.
pub struct Messages<T> {
    /// As errors name it.
    what: &'static str,
    messages: Streaming<T>,
    patience: Duration,
}

/// One call: takes the request to the client's method, on whichever channel is right.
macro_rules! call {
    ($self:ident, $repeat:ident, $client:ident.$method:ident($request:ident)) => {
        $self
            .call($request, Repeat::$repeat, |channel, request| async move {
                let client = $client::new(channel)
                    .max_decoding_message_size(MESSAGE_BYTES_MAX)
                    .max_encoding_message_size(MESSAGE_BYTES_MAX);
                { client }.$method(request).await
            })
            .await
    };
}

/// A public method per call that is answered by one message and may be repeated.
macro_rules! calls {
    ($(
        $(#[$doc:meta])*
        $name:ident: $client:ident.$method:ident($request:ty) -> $response:ty;
    )*) => {
        impl Connection {
            $(
                $(#[$doc])*
                ///
                /// # Errors
                /// What the coordinator says, `Unavailable` where none answers.
                pub async fn $name(&self, request: $request) -> Result<$response, RemoteError> {
                    call!(self, Freely, $client.$method(request))
                }
            )*
        }
    };
}

calls! {
    /// What documents would change, without changing anything.
    plan: CatalogServiceClient.plan(catalog::PlanRequest) -> catalog::PlanResponse;
    /// Takes YAML documents, all or none; repeated under its `request_id`.
    apply: CatalogServiceClient.apply(catalog::ApplyRequest) -> catalog::ApplyResponse;
    /// Lists tables.
    list_tables: CatalogServiceClient.list_tables(catalog::ListTablesRequest)
        -> catalog::ListTablesResponse;
    /// Lists identifier types.
    list_identifier_types:
        CatalogServiceClient.list_identifier_types(catalog::ListIdentifierTypesRequest)
        -> catalog::ListIdentifierTypesResponse;
    /// Lists saved segments.
    list_segments: CatalogServiceClient.list_segments(catalog::ListSegmentsRequest)
        -> catalog::ListSegmentsResponse;
    /// Removes a saved segment; repeated under its `request_id`.
    delete_segment: CatalogServiceClient.delete_segment(catalog::DeleteSegmentRequest)
        -> catalog::DeleteSegmentResponse;
    /// Opens a producer of a stream; one that was open is fenced.
    open_producer: IngestServiceClient.open_producer(ingest::OpenProducerRequest)
        -> ingest::OpenProducerResponse;
    /// Lists producers of streams.
    list_producers: IngestServiceClient.list_producers(ingest::ListProducersRequest)
        -> ingest::ListProducersResponse;
    /// The state of nodes and shards.
    status: ClusterServiceClient.status(cluster::StatusRequest) -> cluster::StatusResponse;
    /// Lets a coordinator take part; the same one again gets the same number.
    add_coordinator: ClusterServiceClient.add_coordinator(cluster::AddCoordinatorRequest)
        -> cluster::AddCoordinatorResponse;
    /// Lets a coordinator take no part any more.
    remove_coordinator: ClusterServiceClient.remove_coordinator(cluster::RemoveCoordinatorRequest)
        -> cluster::RemoveCoordinatorResponse;
    /// Moves the shards of a worker to others; how many are left.
    drain_worker: ClusterServiceClient.drain_worker(cluster::DrainWorkerRequest)
        -> cluster::DrainWorkerResponse;
    /// Forgets a worker for ever.
    remove_worker: ClusterServiceClient.remove_worker(cluster::RemoveWorkerRequest)
        -> cluster::RemoveWorkerResponse;
    /// Says how many workers hold each shard.
    set_replication: ClusterServiceClient.set_replication(cluster::SetReplicationRequest)
        -> cluster::SetReplicationResponse;
    /// Lets shards go on without the rows of a damaged entry.
    skip_entry: ClusterServiceClient.skip_entry(cluster::SkipEntryRequest)
        -> cluster::SkipEntryResponse;
    /// The person behind an identifier.
    resolve: IdentityServiceClient.resolve(identity::ResolveRequest) -> identity::ResolveResponse;
    /// Why somebody is one person.
    explain_person: IdentityServiceClient.explain(identity::ExplainRequest)
        -> identity::ExplainResponse;
    /// Makes two people one; repeated under its `request_id`.
    merge_people: IdentityServiceClient.merge(identity::MergeRequest) -> identity::MergeResponse;
    /// Undoes a merge; repeated under its `request_id`.
    unmerge_person: IdentityServiceClient.unmerge(identity::UnmergeRequest)
        -> identity::UnmergeResponse;
    /// Lifts a separation; repeated under its `request_id`.
    lift_separation: IdentityServiceClient.lift(identity::LiftRequest) -> identity::LiftResponse;
    /// Takes an identifier from its person; repeated under its `request_id`.
    unbind_identifier: IdentityServiceClient.unbind(identity::UnbindRequest)
        -> identity::UnbindResponse;
    /// Lets an identifier out of quarantine; repeated under its `request_id`.
    release_identifier: IdentityServiceClient.release(identity::ReleaseRequest)
        -> identity::ReleaseResponse;
    /// Resolves people anew by the rules of now, and waits some seconds for that.
    reresolve: IdentityServiceClient.reresolve(identity::ReresolveRequest)
        -> identity::ReresolveResponse;
    /// Announces a file.
    open_load: IngestServiceClient.open_load(ingest::OpenLoadRequest) -> ingest::OpenLoadResponse;
    /// Sends rows; repeated under their sequence.
    write: IngestServiceClient.write(ingest::WriteRequest) -> ingest::WriteResponse;
    /// Marks a load as complete.
    close_load: IngestServiceClient.close_load(ingest::CloseLoadRequest)
        -> ingest::CloseLoadResponse;
    /// Waits some seconds for merges to land.
    await_merges: IngestServiceClient.await_merges(ingest::AwaitMergesRequest)
        -> ingest::AwaitMergesResponse;
    /// Lists loads, newest first.
    list_loads: IngestServiceClient.list_loads(ingest::ListLoadsRequest)
        -> ingest::ListLoadsResponse;
    /// Undoes a load, and waits some seconds for people to be settled.
    undo_load: IngestServiceClient.undo_load(ingest::UndoLoadRequest)
        -> ingest::UndoLoadResponse;
    /// Quality of finished loads.
    list_quality: QualityServiceClient.list_quality(ingest::ListQualityRequest)
        -> ingest::ListQualityResponse;
    /// A page of rows that went to no table.
    list_dead_letters: DeadLetterServiceClient.list_dead_letters(ingest::ListDeadLettersRequest)
        -> ingest::ListDeadLettersResponse;
    /// Reads a page of them again.
    replay_dead_letters:
        DeadLetterServiceClient.replay_dead_letters(ingest::ReplayDeadLettersRequest)
        -> ingest::ReplayDeadLettersResponse;
    /// How many people.
    count: SegmentServiceClient.count(segment::CountRequest) -> segment::CountResponse;
    /// Whether one person is in.
    contains: SegmentServiceClient.contains(segment::ContainsRequest) -> segment::ContainsResponse;
    /// Which people are in which segments.
    contains_many: SegmentServiceClient.contains_many(segment::ContainsManyRequest)
        -> segment::ContainsManyResponse;
    /// Who enters, leaves and stays.
    diff: SegmentServiceClient.diff(segment::DiffRequest) -> segment::DiffResponse;
    /// Every leaf for one person.
    explain: SegmentServiceClient.explain(segment::ExplainRequest) -> segment::ExplainResponse;
    /// What is known of one person.
    profile: ProfileServiceClient.profile(profile::ProfileRequest) -> profile::ProfileResponse;
    /// Lists templates of profiles.
    list_templates: ProfileServiceClient.list_templates(profile::ListTemplatesRequest)
        -> profile::ListTemplatesResponse;
    /// Removes a template; repeated under its `request_id`.
    delete_template: ProfileServiceClient.delete_template(profile::DeleteTemplateRequest)
        -> profile::DeleteTemplateResponse;
    /// Lists kept lists.
    list_lists: ListServiceClient.list_lists(segment::ListListsRequest)
        -> segment::ListListsResponse;
    /// Removes a kept list; repeated under its `request_id`.
    delete_list: ListServiceClient.delete_list(segment::DeleteListRequest)
        -> segment::DeleteListResponse;
    /// Keeps the people of a segment; repeated under its `request_id`.
    freeze_segment: ListServiceClient.freeze_segment(segment::FreezeSegmentRequest)
        -> segment::FreezeSegmentResponse;
    /// People of an audience by the values of tags.
    distribution: InsightServiceClient.distribution(insight::DistributionRequest)
        -> insight::DistributionResponse;
    /// What sets an audience apart.
    tgi: InsightServiceClient.tgi(insight::TgiRequest) -> insight::TgiResponse;
    /// Audiences beside each other.
    compare: InsightServiceClient.compare(insight::CompareRequest) -> insight::CompareResponse;
    /// How far people come.
    funnel: InsightServiceClient.funnel(insight::FunnelRequest) -> insight::FunnelResponse;
    /// Who comes back.
    retention: InsightServiceClient.retention(insight::RetentionRequest)
        -> insight::RetentionResponse;
    /// Lists tags with their newest version.
    list_tags: TagServiceClient.list(tag::ListRequest) -> tag::ListResponse;
    /// One tag with its versions.
    show_tag: TagServiceClient.show(tag::ShowRequest) -> tag::ShowResponse;
    /// Lists runs of tags.
    list_tag_runs: TagServiceClient.list_runs(tag::ListRunsRequest) -> tag::ListRunsResponse;
    /// Brings an older version back; repeated under its `request_id`.
    rollback_tag: TagServiceClient.rollback(tag::RollbackRequest) -> tag::RollbackResponse;
    /// Removes a tag; repeated under its `request_id`.
    delete_tag: TagServiceClient.delete(tag::DeleteRequest) -> tag::DeleteResponse;
}

impl Connection {
    /// A line to one of `endpoints`, comma-separated URLs; nothing is opened yet. Each call may
    /// take `request_timeout`, retries included ([`REQUEST_TIMEOUT`] where it is absent).
    ///
    /// # Errors
    /// [`Failure::Usage`] for what is no address.
    pub fn new(endpoints: &str, request_timeout: Option<Duration>) -> Result<Self, Failure> {
        let trimmed = endpoints
            .split(',')
            .map(str::trim)
            .filter(|e| !e.is_empty());
        let endpoints: Vec<String> = trimmed.map(with_scheme).collect();
        let Some(first) = endpoints.first().cloned() else {
            return Err(Failure::Usage("--endpoint is empty".to_owned()));
        };
        for endpoint in &endpoints {
            endpoint_of(endpoint).map_err(|error| Failure::Usage(error.message))?;
        }
        let line = Line {
            channels: BTreeMap::new(),
            current: first,
        };
        Ok(Self {
            endpoints,
            request_timeout,
            line: Mutex::new(line),
            answered: AtomicBool::new(false),
        })
    }

    /// Computes and publishes tags. Never repeated by itself: a second call is a second run.
    ///
    /// # Errors
    /// What the coordinator says; `Timeout` and `Unavailable` mean that the run may go on.
    pub async fn run_tags(
        &self,
        request: tag::RunRequest,
    ) -> Result<tag::RunResponse, RemoteError> {
        call!(self, Never, TagServiceClient.run(request))
    }

    /// How many people, asked once: whoever measures has to see what fails. A question that nobody
    /// has taken goes to the next coordinator.
    ///
    /// # Errors
    /// What the coordinator says; `Timeout` where it says nothing.
    pub async fn count_once(
        &self,
        request: segment::CountRequest,
    ) -> Result<segment::CountResponse, RemoteError> {
        let asked = async { call!(self, Never, SegmentServiceClient.count(request)) };
        let limit = self.limit(Repeat::Freely);
        let answer = timeout(limit, asked).await;
        answer.unwrap_or_else(|_| Err(silence("the cluster", limit)))
    }

    /// Makes or changes a kept list by all of the messages; repeated under the `request_id` of the
    /// first.
    ///
    /// # Errors
    /// As for every call.
    pub async fn write_list(
        &self,
        messages: Vec<segment::WriteListRequest>,
    ) -> Result<segment::WriteListResponse, RemoteError> {
        self.call(messages, Repeat::Freely, |channel, request| async move {
            let (metadata, extensions, messages) = request.into_parts();
            let stream = futures::stream::iter(messages);
            let request = Request::from_parts(metadata, extensions, stream);
            ListServiceClient::new(channel).write_list(request).await
        })
        .await
    }

    /// Cancels a run of tags. Not repeated by itself: the second time it would not be found.
    ///
    /// # Errors
    /// What the coordinator says.
    pub async fn cancel_tag_run(
        &self,
        request: tag::CancelRunRequest,
    ) -> Result<tag::CancelRunResponse, RemoteError> {
        call!(self, Never, TagServiceClient.cancel_run(request))
    }

    /// Opens a stream of members. It is as slow as its reader: only silence times out.
    ///
    /// # Errors
    /// As for every call.
    pub async fn members(
        &self,
        request: segment::MembersRequest,
    ) -> Result<Messages<segment::MembersResponse>, RemoteError> {
        let patience = self.request_timeout.unwrap_or(REQUEST_TIMEOUT);
        let messages = self
            .call(request, Repeat::Freely, |channel, mut request| async move {
                // The stream itself may take longer than its beginning.
                request.metadata_mut().remove("grpc-timeout");
                let client = SegmentServiceClient::new(channel);
                let mut client = client.max_decoding_message_size(MESSAGE_BYTES_MAX);
                client.members(request).await
            })
            .await?;
        let what = "the member stream";
        Ok(Messages {
            what,
            messages,
            patience,
        })
    }

    /// Asks a question in SQL. Dropping the stream ends the work in the cluster.
    ///
    /// # Errors
    /// As for every call.
    pub async fn sql(
        &self,
        request: sql::QueryRequest,
    ) -> Result<Messages<sql::QueryResponse>, RemoteError> {
        let patience = self.limit(Repeat::Never);
        let messages = self
            .call(request, Repeat::Never, |channel, mut request| async move {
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
    pub async fn watch(
        &self,
        request: segment::WatchRequest,
    ) -> Result<Messages<segment::WatchResponse>, RemoteError> {
        let messages = self
            .call(request, Repeat::Freely, |channel, mut request| async move {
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

    /// Returns once plain reads run at `log_index` or later.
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
        self.count(request).await.map(|_| ())
    }

    /// One call, repeated where that helps.
    ///
    /// # Errors
    /// What the coordinator says, `Unavailable` where none answers.
    pub(crate) async fn call<Q, R, F>(
        &self,
        request: Q,
        repeat: Repeat,
        rpc: impl Fn(Channel, Request<Q>) -> F,
    ) -> Result<R, RemoteError>
    where
        Q: Clone,
        F: Future<Output = Result<Response<R>, Status>>,
    {
        let limit = self.limit(repeat);
        let (start, deadline) = (Instant::now(), Instant::now() + limit);
        let mut pauses = Pauses::default();
        loop {
            let target = self.target();
            let mut message = Request::new(request.clone());
            message.set_timeout(deadline - Instant::now());
            let answer = timeout_at(deadline, rpc(self.channel(&target)?, message)).await;
            let mut repeat = repeat;
            let error = match answer {
                Ok(Ok(response)) => {
                    self.answered.store(true, Ordering::Relaxed);
                    return Ok(response.into_inner());
                }
                Ok(Err(status)) => {
                    if was_refused(&status) {
                        repeat = Repeat::Freely;
                    }
                    self.understood(&target, &status)
                }
                Err(_) => silence(&target, limit),
            };
            let pause = match reaction(&error, repeat) {
                Reaction::GiveUp => return Err(error),
                Reaction::Redirect(address) => {
                    self.turn_to(with_scheme(&address));
                    pauses.after_hint()
                }
                Reaction::Again(hint) => {
                    self.turn_to(self.after(&target));
                    pauses.next(hint)
                }
            };
            let again = Instant::now() + pause;
            if again >= deadline || (!self.has_answered() && again >= start + FIRST_CONTACT) {
                return Err(error);
            }
            sleep_until(again).await;
        }
    }

    fn limit(&self, repeat: Repeat) -> Duration {
        let usual = match repeat {
            Repeat::Freely => REQUEST_TIMEOUT,
            Repeat::Never => RUN_TIMEOUT,
        };
        self.request_timeout.unwrap_or(usual)
    }

    fn has_answered(&self) -> bool {
        self.answered.load(Ordering::Relaxed)
    }

    fn target(&self) -> String {
        self.line().current.clone()
    }

    fn turn_to(&self, target: String) {
        self.line().current = target;
    }

    /// The configured endpoint after `target`; the first one after a followed hint.
    fn after(&self, target: &str) -> String {
        let position = self.endpoints.iter().position(|known| known == target);
        let next = position.map_or(0, |position| (position + 1) % self.endpoints.len());
        self.endpoints[next].clone()
    }

    fn channel(&self, target: &str) -> Result<Channel, RemoteError> {
        let mut line = self.line();
        if let Some(channel) = line.channels.get(target) {
            return Ok(channel.clone());
        }
        let channel = endpoint_of(target)?.connect_lazy();
        line.channels.insert(target.to_owned(), channel.clone());
        Ok(channel)
    }

    fn line(&self) -> std::sync::MutexGuard<'_, Line> {
        self.line.lock().unwrap_or_else(PoisonError::into_inner)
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

fn endpoint_of(target: &str) -> Result<Endpoint, RemoteError> {
    let wrong = |why: String| {
        plain_error(
            ErrorKind::Invalid,
            format!("`{target}` is not a valid endpoint: {why}; use http://HOST:PORT"),
        )
    };
    if !target.starts_with("http://") {
        return Err(wrong("only http is supported".to_owned()));
    }
    let endpoint = Endpoint::from_shared(target.to_owned()).map_err(|e| wrong(e.to_string()))?;
    if endpoint.uri().host().is_none_or(str::is_empty) {
        return Err(wrong("the host is missing".to_owned()));
    }
    Ok(endpoint
        .connect_timeout(CONNECT_TIMEOUT)
        .http2_keep_alive_interval(KEEP_ALIVE)
        .keep_alive_timeout(KEEP_ALIVE)
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES))
}

#[cfg(test)]
#[path = "connection_tests.rs"]
mod tests;
