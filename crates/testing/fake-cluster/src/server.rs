//! A cluster that answers from a script: what commands send and show is tested against it.
//!
//! Ingestion is no script: it takes sequences in order and refuses others, as the catalog does.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
};

use tagma_core::ErrorKind;
use tagma_proto::{
    RemoteError,
    pb::{catalog::v1 as catalog, ingest::v1 as ingest, segment::v1 as segment},
    to_status,
};
use tokio::{net::TcpListener, sync::watch};
use tokio_stream::wrappers::TcpListenerStream;
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status};

/// Implements a unary RPC that no test calls. `async_trait` does not look inside macros, so this
/// spells out the signature that it gives an `async fn`.
macro_rules! not_scripted {
    ($method:ident, $request:ty) => {
        fn $method<'fake: 'call, 'call>(
            &'fake self,
            _: tonic::Request<$request>,
        ) -> futures::future::BoxFuture<'call, $crate::server::UnaryReply<$request>> {
            Box::pin(async { Err(tonic::Status::unimplemented("not scripted")) })
        }
    };
}

type UnaryReply<R> = Result<Response<<R as tagma_proto::rpc::UnaryRequest>::Response>, Status>;

mod cluster;
mod identity;
mod insights;
mod producers;
mod profiles;
mod scripted;

/// What the fake cluster has seen and holds.
#[derive(Default)]
pub struct Fake {
    /// Answers of this many calls: "not now".
    pub refusals: AtomicU64,
    /// Where the leader is, if not here.
    pub leader: Mutex<Option<String>>,
    /// Calls that came in, in order, by method.
    pub calls: Mutex<Vec<&'static str>>,
    pub applied: Mutex<Vec<String>>,
    /// Segments that were saved without a file.
    pub saved: Mutex<Vec<catalog::SegmentDocument>>,
    /// The segment that is listed, where it is not the scripted one.
    pub listed: Mutex<Option<catalog::Segment>>,
    /// What others make of that segment, each just before something is applied.
    pub rivals: Mutex<Vec<catalog::Segment>>,
    pub tables: Mutex<Vec<catalog::Table>>,
    pub identifiers: Mutex<BTreeSet<String>>,
    pub loads: Mutex<BTreeMap<String, FakeLoad>>,
    /// What closing a load answers of its quality.
    pub closed: Mutex<Option<ingest::LoadQuality>>,
    /// Quality of loads that is listed.
    pub quality: Mutex<Vec<ingest::LoadQuality>>,
    /// Producers of streams.
    pub producers: Mutex<producers::Producers>,
    /// Sequences of all requests with rows, taken or not.
    pub sent: Mutex<Vec<u64>>,
    /// The load of each of these requests.
    pub senders: watch::Sender<Vec<u64>>,
    /// Loads up to this number are closed only once rows of a later one have come.
    pub closes_behind: AtomicU64,
    /// Closing the load of this number is refused.
    pub never_closes: AtomicU64,
    /// Cancelled as soon as so many requests with rows were taken.
    pub stop: Mutex<Option<(usize, CancellationToken)>>,
    /// Messages of the member stream, each ended by an error or not.
    pub members: Mutex<Vec<scripted::MemberScript>>,
    pub member_requests: Mutex<Vec<segment::MembersRequest>>,
    /// Messages of each stream of changes; it ends after them.
    pub changes: Mutex<Vec<Vec<segment::WatchResponse>>>,
    pub watch_requests: Mutex<Vec<segment::WatchRequest>>,
}

pub use scripted::{AS_OF, MemberScript};

/// A load, and the requests that were taken.
#[derive(Default, Clone)]
pub struct FakeLoad {
    pub load: ingest::Load,
    pub taken: Vec<ingest::WriteRequest>,
    /// What closing it said of its file.
    pub profile: Option<ingest::FileProfile>,
}

impl FakeLoad {
    /// Makes it one that broke once so many requests were taken.
    pub fn break_after(&mut self, requests: usize) {
        self.taken.truncate(requests);
        let letters = self.taken.iter().map(|request| &request.rejected);
        self.load.rejected = letters.map(|letters| letters.len() as u64).sum();
        self.load.rows = self.taken.iter().map(scripted::rows).sum();
        self.load.last_sequence = requests as u64;
        self.load.finished = false;
    }
}

/// A running fake cluster.
pub struct Server {
    pub fake: Arc<Fake>,
    pub endpoint: String,
}

impl Server {
    pub async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("bound");
        let fake = Arc::new(Fake::default());
        let router = scripted::router(fake.clone());
        tokio::spawn(router.serve_with_incoming(TcpListenerStream::new(listener)));
        Self {
            fake,
            endpoint: format!("http://{address}"),
        }
    }
}

pub(crate) fn refused(kind: ErrorKind, message: &str, leader: Option<String>) -> Status {
    to_status(&RemoteError {
        leader_address: leader,
        ..RemoteError::new(kind, message.to_owned())
    })
}

impl Fake {
    fn enter(&self, method: &'static str) -> Result<(), Status> {
        self.calls.lock().expect("not poisoned").push(method);
        if let Some(leader) = self.leader.lock().expect("not poisoned").clone() {
            return Err(refused(
                ErrorKind::NotLeader,
                "another node leads",
                Some(leader),
            ));
        }
        let left = self.refusals.load(Ordering::SeqCst);
        if left > 0 {
            self.refusals.store(left - 1, Ordering::SeqCst);
            return Err(refused(ErrorKind::Unavailable, "not now", None));
        }
        Ok(())
    }

    pub fn called(&self, method: &str) -> usize {
        let calls = self.calls.lock().expect("not poisoned");
        calls.iter().filter(|call| **call == method).count()
    }
}

#[tonic::async_trait]
impl ingest::ingest_service_server::IngestService for Fake {
    async fn open_load(
        &self,
        request: Request<ingest::OpenLoadRequest>,
    ) -> Result<Response<ingest::OpenLoadResponse>, Status> {
        self.enter("open_load")?;
        let request = request.into_inner();
        let mut loads = self.loads.lock().expect("not poisoned");
        let number = loads.len() as u64 + 1;
        let key = format!("{}:{}:{}", request.table, request.mapping, request.content);
        let known = loads.entry(key).or_insert_with(|| FakeLoad {
            load: ingest::Load {
                producer: number,
                table: request.table,
                file: request.file,
                file_bytes: request.file_bytes,
                content: request.content,
                mapping: request.mapping,
                ..ingest::Load::default()
            },
            taken: Vec::new(),
            profile: None,
        });
        known.load.epoch += 1;
        let load = Some(known.load.clone());
        Ok(Response::new(ingest::OpenLoadResponse { load }))
    }

    async fn open_producer(
        &self,
        request: Request<ingest::OpenProducerRequest>,
    ) -> Result<Response<ingest::OpenProducerResponse>, Status> {
        self.enter("open_producer")?;
        let mut producers = self.producers.lock().expect("not poisoned");
        Ok(Response::new(producers.open(&request.into_inner().name)))
    }

    async fn stream(
        &self,
        _: Request<tonic::Streaming<ingest::StreamRequest>>,
    ) -> Result<Response<tagma_proto::rpc::ResponseStream<ingest::StreamResponse>>, Status> {
        Err(Status::unimplemented("not scripted"))
    }

    async fn list_producers(
        &self,
        _: Request<ingest::ListProducersRequest>,
    ) -> Result<Response<ingest::ListProducersResponse>, Status> {
        self.enter("list_producers")?;
        let producers = self.producers.lock().expect("not poisoned").list();
        Ok(Response::new(ingest::ListProducersResponse { producers }))
    }

    async fn write(
        &self,
        request: Request<ingest::WriteRequest>,
    ) -> Result<Response<ingest::WriteResponse>, Status> {
        self.enter("write")?;
        let request = request.into_inner();
        let of_producer = self.producers.lock().expect("not poisoned").write(&request);
        if let Some(answer) = of_producer {
            return answer.map(Response::new);
        }
        let mut sent = self.sent.lock().expect("not poisoned");
        sent.push(request.sequence);
        drop(sent);
        self.senders.send_modify(|all| all.push(request.producer));
        let mut loads = self.loads.lock().expect("not poisoned");
        let known = loads
            .values_mut()
            .find(|known| known.load.producer == request.producer);
        let known = known.ok_or_else(|| refused(ErrorKind::NotFound, "no such load", None))?;
        if request.epoch != known.load.epoch || request.sequence > known.load.last_sequence + 1 {
            return Err(refused(ErrorKind::Conflict, "out of sequence", None));
        }
        if request.sequence == known.load.last_sequence + 1 {
            let good = scripted::rows(&request);
            known.load.last_sequence = request.sequence;
            known.load.last_log_index = 10 + request.sequence;
            known.load.first_log_index = 11;
            known.load.rows += good;
            known.load.created += good;
            known.load.rejected += request.rejected.len() as u64;
            known.taken.push(request);
            let stop = self.stop.lock().expect("not poisoned");
            if let Some((after, token)) = stop.as_ref()
                && known.taken.len() >= *after
            {
                token.cancel();
            }
        }
        Ok(Response::new(ingest::WriteResponse::default()))
    }

    async fn close_load(
        &self,
        request: Request<ingest::CloseLoadRequest>,
    ) -> Result<Response<ingest::CloseLoadResponse>, Status> {
        self.enter("close_load")?;
        let request = request.into_inner();
        let number = request.producer;
        if number == self.never_closes.load(Ordering::SeqCst) {
            return Err(refused(ErrorKind::Conflict, "it is not to be closed", None));
        }
        if number <= self.closes_behind.load(Ordering::SeqCst) {
            let mut senders = self.senders.subscribe();
            let has_later = |all: &Vec<u64>| all.iter().any(|sender| *sender > number);
            let _come = senders.wait_for(has_later).await.is_ok();
        }
        let mut loads = self.loads.lock().expect("not poisoned");
        let known = loads
            .values_mut()
            .find(|known| known.load.producer == request.producer);
        let known = known.ok_or_else(|| refused(ErrorKind::NotFound, "no such load", None))?;
        let sent = (request.epoch, request.sequences);
        if (known.load.epoch, known.load.last_sequence) != sent {
            return Err(refused(ErrorKind::Conflict, "not all were taken", None));
        }
        known.load.finished = true;
        known.profile = request.profile;
        let load = Some(known.load.clone());
        let quality = self.closed.lock().expect("not poisoned").clone();
        Ok(Response::new(ingest::CloseLoadResponse {
            load,
            quality,
            waiting: Vec::new(),
        }))
    }

    async fn await_merges(
        &self,
        request: Request<ingest::AwaitMergesRequest>,
    ) -> Result<Response<ingest::AwaitMergesResponse>, Status> {
        self.enter("await_merges")?;
        let settled_log_index = request.into_inner().log_index;
        Ok(Response::new(ingest::AwaitMergesResponse {
            settled_log_index,
            pending: 0,
            quarantined: None,
            waiting: Vec::new(),
        }))
    }

    not_scripted!(undo_load, ingest::UndoLoadRequest);
    not_scripted!(replace_table, ingest::ReplaceTableRequest);
    not_scripted!(cover_loads, ingest::CoverLoadsRequest);

    async fn list_loads(
        &self,
        _: Request<ingest::ListLoadsRequest>,
    ) -> Result<Response<ingest::ListLoadsResponse>, Status> {
        self.enter("list_loads")?;
        let loads = self.loads.lock().expect("not poisoned");
        let loads = loads.values().map(|known| known.load.clone()).collect();
        Ok(Response::new(ingest::ListLoadsResponse {
            loads,
            ..Default::default()
        }))
    }
}

#[tonic::async_trait]
impl ingest::quality_service_server::QualityService for Fake {
    async fn list_quality(
        &self,
        request: Request<ingest::ListQualityRequest>,
    ) -> Result<Response<ingest::ListQualityResponse>, Status> {
        self.enter("list_quality")?;
        let table = request.into_inner().table;
        let mut loads = self.quality.lock().expect("not poisoned").clone();
        match table.is_empty() {
            true => loads.truncate(1),
            false => loads.retain(|load| load.table == table),
        }
        Ok(Response::new(ingest::ListQualityResponse {
            loads,
            warnings: Vec::new(),
            proposed_sensitive: Vec::new(),
            warning_details: Vec::new(),
            problems: Vec::new(),
        }))
    }

    async fn settle_problem(
        &self,
        _: Request<ingest::SettleProblemRequest>,
    ) -> Result<Response<ingest::SettleProblemResponse>, Status> {
        Ok(Response::new(ingest::SettleProblemResponse::default()))
    }

    async fn compare_files(
        &self,
        _: Request<tonic::Streaming<ingest::CompareFilesRequest>>,
    ) -> Result<Response<ingest::CompareFilesResponse>, Status> {
        Ok(Response::new(ingest::CompareFilesResponse::default()))
    }

    async fn compute_row_keys(
        &self,
        request: Request<ingest::ComputeRowKeysRequest>,
    ) -> Result<Response<ingest::ComputeRowKeysResponse>, Status> {
        let rows = request.get_ref().rows.chunks(24);
        let keys = rows.map(|row| format!("{row:02x?}")).collect();
        Ok(Response::new(ingest::ComputeRowKeysResponse {
            keys,
            ..ingest::ComputeRowKeysResponse::default()
        }))
    }

    async fn check_rows(
        &self,
        _: Request<ingest::CheckRowsRequest>,
    ) -> Result<Response<ingest::CheckRowsResponse>, Status> {
        Ok(Response::new(ingest::CheckRowsResponse::default()))
    }

    async fn get_load_effect(
        &self,
        _: Request<ingest::GetLoadEffectRequest>,
    ) -> Result<Response<ingest::GetLoadEffectResponse>, Status> {
        Ok(Response::new(ingest::GetLoadEffectResponse::default()))
    }
}

#[tonic::async_trait]
impl catalog::catalog_service_server::CatalogService for Fake {
    async fn plan(
        &self,
        _: Request<catalog::PlanRequest>,
    ) -> Result<Response<catalog::PlanResponse>, Status> {
        self.enter("plan")?;
        Ok(Response::new(scripted::plan()))
    }

    async fn apply(
        &self,
        request: Request<catalog::ApplyRequest>,
    ) -> Result<Response<catalog::ApplyResponse>, Status> {
        self.enter("apply")?;
        let request = request.into_inner();
        assert_eq!(request.request_id.len(), 32);
        let rival = self.rivals.lock().expect("not poisoned").pop();
        if let Some(changed) = rival {
            *self.listed.lock().expect("not poisoned") = Some(changed);
            if request.planned_definitions_index.is_some() {
                let message = "definitions have changed since this was planned";
                return Err(refused(ErrorKind::Conflict, message, None));
            }
        }
        let mut changes = Vec::new();
        for file in request.files {
            changes.append(&mut scripted::declare(self, &file.text)?);
            self.applied.lock().expect("not poisoned").push(file.text);
        }
        for segment in request.segments {
            changes.push(catalog::Change {
                document: "segment".to_owned(),
                name: segment.name.clone(),
                change: "added".to_owned(),
            });
            self.saved.lock().expect("not poisoned").push(segment);
        }
        Ok(Response::new(catalog::ApplyResponse {
            log_index: 7,
            changes,
            ..catalog::ApplyResponse::default()
        }))
    }

    /// One row of each table has been replaced.
    async fn count_rows(
        &self,
        _: Request<catalog::CountRowsRequest>,
    ) -> Result<Response<catalog::CountRowsResponse>, Status> {
        let tables = self.tables.lock().expect("not poisoned").clone();
        let rows = tables
            .into_iter()
            .map(|table| (table.name, table.rows.saturating_sub(1)));
        Ok(Response::new(catalog::CountRowsResponse {
            rows: rows.collect(),
            log_index: 0,
        }))
    }

    not_scripted!(describe_table, catalog::DescribeTableRequest);

    async fn list_tables(
        &self,
        _: Request<catalog::ListTablesRequest>,
    ) -> Result<Response<catalog::ListTablesResponse>, Status> {
        self.enter("list_tables")?;
        let tables = self.tables.lock().expect("not poisoned").clone();
        Ok(Response::new(catalog::ListTablesResponse {
            tables,
            ..catalog::ListTablesResponse::default()
        }))
    }

    async fn add_columns(
        &self,
        request: Request<catalog::AddColumnsRequest>,
    ) -> Result<Response<catalog::AddColumnsResponse>, Status> {
        self.enter("add_columns")?;
        let request = request.into_inner();
        let mut tables = self.tables.lock().expect("not poisoned");
        let mut open = tables.iter_mut().filter(|table| table.add_columns);
        let Some(table) = open.find(|table| table.name == request.table) else {
            let message = "the table does not add columns automatically";
            return Err(refused(ErrorKind::Invalid, message, None));
        };
        for column in request.columns {
            if table.columns.iter().all(|known| known.name != column.name) {
                table.columns.push(column);
            }
        }
        Ok(Response::new(catalog::AddColumnsResponse {
            table: Some(table.clone()),
            log_index: 7,
        }))
    }

    async fn widen_column(
        &self,
        _request: Request<catalog::WidenColumnRequest>,
    ) -> Result<Response<catalog::WidenColumnResponse>, Status> {
        Err(refused(
            ErrorKind::Invalid,
            "the table widens no column",
            None,
        ))
    }

    async fn delete_table(
        &self,
        request: Request<catalog::DeleteTableRequest>,
    ) -> Result<Response<catalog::DeleteTableResponse>, Status> {
        self.enter("delete_table")?;
        let is_waiting = request.into_inner().log_index == 8;
        Ok(Response::new(catalog::DeleteTableResponse {
            log_index: 8,
            finished_log_index: if is_waiting { 11 } else { 0 },
            rows: 1_203,
            people_removed: 40,
            identifier_types: vec!["phone".to_owned()],
            ..catalog::DeleteTableResponse::default()
        }))
    }

    async fn list_identifier_types(
        &self,
        _: Request<catalog::ListIdentifierTypesRequest>,
    ) -> Result<Response<catalog::ListIdentifierTypesResponse>, Status> {
        self.enter("list_identifier_types")?;
        let types = self.identifiers.lock().expect("not poisoned").clone();
        let types = (1..)
            .zip(types)
            .map(|(priority, name)| catalog::IdentifierType {
                name,
                normalize: "phone".to_owned(),
                region: "CN".to_owned(),
                priority,
                blocked: vec!["0".to_owned()],
                ..catalog::IdentifierType::default()
            });
        Ok(Response::new(catalog::ListIdentifierTypesResponse {
            types: types.collect(),
        }))
    }

    async fn list_segments(
        &self,
        _: Request<catalog::ListSegmentsRequest>,
    ) -> Result<Response<catalog::ListSegmentsResponse>, Status> {
        self.enter("list_segments")?;
        let listed = self.listed.lock().expect("not poisoned").clone();
        Ok(Response::new(catalog::ListSegmentsResponse {
            segments: vec![listed.unwrap_or_else(scripted::segment)],
            definitions_index: Some(7),
        }))
    }
}
