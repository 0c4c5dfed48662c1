//! IngestService.

use std::{pin::Pin, sync::Arc};

use futures::{Stream, StreamExt, TryStreamExt, future, stream};
use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{OpenLoad, ProducerId, Recorded},
    schema::Name,
};
use tagma_load::stream::listed_position;
use tagma_proto::{
    MESSAGE_BYTES_MAX,
    channel::GrpcChannel,
    pb::ingest::v1::{
        Ack, AwaitMergesRequest, AwaitMergesResponse, CloseLoadRequest, CloseLoadResponse,
        CoverLoadsRequest, CoverLoadsResponse, ListLoadsRequest, ListLoadsResponse,
        ListProducersRequest, ListProducersResponse, Load, OpenLoadRequest, OpenLoadResponse,
        OpenProducerRequest, OpenProducerResponse, Producer, QuarantineReport, QuarantinedValue,
        ReplaceTableRequest, ReplaceTableResponse, Row, StreamRequest, StreamResponse,
        UndoLoadRequest, UndoLoadResponse, WaitingRows, WriteRequest, WriteResponse,
        ingest_service_client::IngestServiceClient, ingest_service_server::IngestService,
        stream_request::Message as Sent, stream_response::Message as Answer, value::Kind,
    },
};
use tokio::sync::watch;
use tonic::{Request, Response, Status, Streaming};

use super::{
    convert::{error, invalid, status},
    forward::{Forwarder, forwarded, relayed},
    guard::{FirstRequests, PerCaller, WriteAdmission, caller},
    quality,
    replace_table::{cover_loads, replace_table},
};
use crate::{
    error::Error,
    sequencer::{DeadRow, RawWrite, RowValue, SingleRow},
    service::{self, Caller, MergeProgress, MergeWait, delivery::record_rejected_refusals},
    write_memory::WriteMemory,
};

/// The durability that every acknowledgment reports.
const LOCAL_FSYNC: &str = "local_fsync";

pub(super) struct Ingest {
    service: service::IngestService,
    definitions: PerCaller<service::CatalogService>,
    quality: PerCaller<service::QualityService>,
    identity: PerCaller<service::IdentityService>,
    forwarder: Forwarder,
    writers: FirstRequests,
    memory: WriteMemory,
}

impl Ingest {
    pub(super) fn new(context: &service::Context) -> Self {
        Self {
            service: service::IngestService::new(context.clone()),
            definitions: PerCaller::new(context, service::CatalogService::new),
            quality: PerCaller::new(context, service::QualityService::new),
            identity: PerCaller::new(context, service::IdentityService::new),
            forwarder: Forwarder::new(context),
            writers: FirstRequests::default(),
            memory: context.gates.write_memory.clone(),
        }
    }
}

/// The handlers that run on the leader.
impl Ingest {
    async fn take_load(&self, request: OpenLoadRequest) -> Result<OpenLoadResponse, Status> {
        let open = OpenLoad {
            table: Name::new(&request.table).map_err(|e| invalid(e.to_string()))?,
            mapping: request.mapping,
            content: request.content,
            file: request.file,
            bytes: request.file_bytes,
        };
        let opened = self.service.open_load(open).await.map_err(status)?;
        let note = service::LoadNote {
            awaits_cover: request.covers && !opened.state.finished,
            export_digest: request.export_digest,
            ..service::LoadNote::default()
        };
        let loads = [opened.state.producer];
        self.service
            .note_loads(&opened.table, &loads, note)
            .await
            .map_err(status)?;
        let mut load = load(opened);
        if !load.finished {
            // Clients of every version resume after `rows + rejected` rows.
            load.rejected += load.suppressed;
        }
        Ok(OpenLoadResponse { load: Some(load) })
    }

    async fn take_producer(
        &self,
        request: OpenProducerRequest,
    ) -> Result<OpenProducerResponse, Status> {
        let opened = self.service.open_producer(request.name).await;
        Ok(opened_response(opened.map_err(status)?))
    }

    async fn take_write(
        service: &service::IngestService,
        definitions: &service::CatalogService,
        request: WriteRequest,
        admission: WriteAdmission,
    ) -> Result<WriteResponse, Status> {
        let mut write = raw_write(request);
        write.reservation = Some(admission);
        definitions.widen_for(&write).await.map_err(status)?;
        definitions.classify_statuses(&write).await;
        let recorded = service.write(write, record_rejected_refusals).await;
        Ok(write_response(recorded.map_err(status)?))
    }

    async fn finish_load(
        service: &service::IngestService,
        reports: &service::QualityService,
        request: CloseLoadRequest,
    ) -> Result<CloseLoadResponse, Status> {
        let producer = ProducerId(request.producer);
        let profile = request.profile.map(quality::told).transpose()?;
        let merges = match request.leaves_merges {
            true => MergeWait::AreLeft,
            false => MergeWait::AreAwaited,
        };
        let sent = (request.epoch, request.sequences);
        let closed = service
            .close_load(producer, sent, profile, merges)
            .await
            .map_err(status)?;
        let note = service::LoadNote {
            modified_us: request.modified_unix_us,
            confirms_deletions: request.confirms_deletions,
            ..service::LoadNote::default()
        };
        let loads = [producer];
        let noting = service.note_loads(&closed.table, &loads, note);
        noting.await.map_err(status)?;
        service.record_loaded_refusals(&closed.table).await;
        let kept = reports.of_load(&closed.table, producer).await;
        let waiting = service.visible(closed.waiting.clone()).await;
        Ok(CloseLoadResponse {
            quality: kept.map(quality::judged),
            load: Some(load(closed)),
            waiting: waiting.into_iter().map(waiting_rows).collect(),
        })
    }

    async fn await_merges_here(
        service: &service::IngestService,
        identity: &service::IdentityService,
        request: AwaitMergesRequest,
    ) -> Result<AwaitMergesResponse, Status> {
        let through = LogIndex(request.log_index);
        let table = request.table.to_lowercase();
        let settling = service.await_merges(&table, through).await;
        let mut settling = settling.map_err(status)?;
        if let MergeProgress::Done(index, _) = &mut settling {
            if service::orders_matched(service.context(), through).await {
                *index = service.context().catalog().applied;
            } else {
                settling = MergeProgress::Pending(1);
            }
        }
        let (settled_log_index, pending, waiting) = match settling {
            MergeProgress::Done(index, waiting) => (index.0, 0, service.visible(waiting).await),
            MergeProgress::Pending(pending) => (0, pending, Vec::new()),
        };
        let producers = if pending == 0 {
            request.report_producers.as_slice()
        } else {
            &[]
        };
        let report = identity.quarantined_by(producers).await.map_err(status)?;
        let values = report.examples.into_iter().map(|one| QuarantinedValue {
            identifier_type: one.identifier_type,
            value: one.value,
            stronger_type: one.stronger_type,
        });
        Ok(AwaitMergesResponse {
            settled_log_index,
            pending,
            waiting: waiting.into_iter().map(waiting_rows).collect(),
            quarantined: (report.count > 0).then(|| QuarantineReport {
                count: report.count,
                unsplit: report.unsplit,
                values: values.collect(),
            }),
        })
    }

    async fn undo_load_here(
        service: &service::IngestService,
        request: UndoLoadRequest,
    ) -> Result<UndoLoadResponse, Status> {
        let producer = ProducerId(request.producer);
        let undone = service.undo_keeping_refusals(producer).await;
        let (mut undone, refusals_kept) = undone.map_err(status)?;
        if let Some(settled) = undone.undone.settled
            && !service::orders_matched(service.context(), settled).await
        {
            undone.undone.settled = None;
            undone.people_left = 1;
        }
        let people = undone.undone.people;
        Ok(UndoLoadResponse {
            load: Some(load(undone.load)),
            was_undone: undone.was_undone,
            settled_log_index: undone.undone.settled.map_or(0, |index| index.0),
            people_left: undone.people_left,
            people_gone: people.gone,
            people_parted: people.parted,
            identifiers: people.identifiers,
            people_kept: people.kept,
            refusals_kept,
        })
    }
}

fn client(channel: GrpcChannel) -> IngestServiceClient {
    IngestServiceClient::new(channel)
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX)
}

/// The requests of a write stream.
type Messages = Pin<Box<dyn Stream<Item = Result<StreamRequest, Status>> + Send>>;

/// The responses of a write stream.
type Answers = Pin<Box<dyn Stream<Item = Result<StreamResponse, Status>> + Send>>;

#[tagma_macros::async_impl]
impl IngestService for Ingest {
    async fn stream(
        &self,
        request: Request<Streaming<StreamRequest>>,
    ) -> Result<Response<Answers>, Status> {
        let caller = caller(&request)?;
        caller.skip_outcome();
        let service = self.service.acting_for(caller.clone());
        let definitions = self.definitions.of(&request)?;
        let request = request.map(|messages| audited(messages, caller));
        let answers: Answers = match self.forwarder.target(&request)? {
            Some(leader) => {
                // An error in the client's stream ends the forwarded stream.
                let sent =
                    forwarded(request).map(|sent| sent.scan((), |(), m| future::ready(m.ok())));
                forward_stream(leader, sent)
            }
            None => {
                // The response starts before the first message arrives, because some clients wait
                // for it.
                let opening = open_stream(
                    service,
                    definitions,
                    self.memory.clone(),
                    request.into_inner(),
                );
                Box::pin(stream::once(opening).try_flatten())
            }
        };
        Ok(Response::new(answers))
    }

    async fn list_producers(
        &self,
        _request: Request<ListProducersRequest>,
    ) -> Result<Response<ListProducersResponse>, Status> {
        let producers = self.service.list_producers().map_err(status)?;
        let producers = producers.into_iter().map(|(id, producer)| Producer {
            name: producer.stream_name().unwrap_or_default().to_owned(),
            unparsed_values: service::events::unparsed_values(
                producer.stream_name().unwrap_or_default(),
                &producer.position,
            ),
            producer: id.0,
            epoch: producer.epoch,
            last_sequence: producer.last_sequence,
            position: listed_position(
                producer.stream_name().unwrap_or_default(),
                &producer.position,
            ),
            last_log_index: producer.last_index.0,
            rows: producer.rows,
            rejected: producer.rejected,
            created: producer.created,
            suppressed: producer.suppressed,
        });
        let producers = producers.collect();
        Ok(Response::new(ListProducersResponse { producers }))
    }

    async fn open_load(
        &self,
        request: Request<OpenLoadRequest>,
    ) -> Result<Response<OpenLoadResponse>, Status> {
        let open = request.get_ref();
        if !open.has_valid_row_keys {
            let service = self.service.acting_for(caller(&request)?);
            service.require_key_secret(&open.table).map_err(status)?;
        }
        let here = |request| self.take_load(request);
        self.forwarder.led(request, here).await
    }

    async fn open_producer(
        &self,
        request: Request<OpenProducerRequest>,
    ) -> Result<Response<OpenProducerResponse>, Status> {
        let here = |request| self.take_producer(request);
        self.forwarder.led(request, here).await
    }

    async fn write(
        &self,
        request: Request<WriteRequest>,
    ) -> Result<Response<WriteResponse>, Status> {
        let service = self.service.acting_for(caller(&request)?);
        let definitions = self.definitions.of(&request)?;
        let admission: WriteAdmission = request.extensions().get().cloned().unwrap_or_default();
        let here = |request| Self::take_write(&service, &definitions, request, admission.clone());
        let (caller, write) = (caller(&request)?, request.get_ref());
        let subject = [
            ("producer", &write.producer as _),
            ("table", &write.table as _),
        ];
        let recorded = self.writers.record(&caller, &subject).await;
        recorded.map_err(status)?;
        self.forwarder.on_leader(request, here).await
    }

    async fn close_load(
        &self,
        request: Request<CloseLoadRequest>,
    ) -> Result<Response<CloseLoadResponse>, Status> {
        let reports = self.quality.of(&request)?;
        let service = self.service.acting_for(caller(&request)?);
        let here = |request| Self::finish_load(&service, &reports, request);
        self.forwarder.led(request, here).await
    }

    async fn await_merges(
        &self,
        request: Request<AwaitMergesRequest>,
    ) -> Result<Response<AwaitMergesResponse>, Status> {
        let identity = self.identity.of(&request)?;
        let service = self.service.acting_for(caller(&request)?);
        let here = |request| Self::await_merges_here(&service, &identity, request);
        self.forwarder.led(request, here).await
    }

    async fn list_loads(
        &self,
        request: Request<ListLoadsRequest>,
    ) -> Result<Response<ListLoadsResponse>, Status> {
        let request = request.into_inner();
        let table = (!request.table.is_empty()).then(|| Name::new(&request.table));
        let filter = service::LoadFilter {
            contents: request.contents.into_iter().collect(),
            table: table.transpose().map_err(|e| invalid(e.to_string()))?,
            before: (request.before > 0).then_some(ProducerId(request.before)),
            limit: (request.page_size > 0).then_some(request.page_size as usize),
        };
        let page = self.service.list_loads(&filter).map_err(status)?;
        let mut loads = Vec::from_iter(page.loads.into_iter().map(load));
        for one in &mut loads {
            let note = page.notes.get(&one.producer);
            one.modified_unix_us = note.and_then(|note| note.modified_us);
            one.awaits_cover = note.is_some_and(|note| note.awaits_cover);
            one.export_digest = note.map_or(0, |note| note.export_digest);
        }
        Ok(Response::new(ListLoadsResponse {
            loads,
            next_before: page.next_before.map_or(0, |id| id.0),
            last_write_unix_us: page.last_write_us,
        }))
    }

    async fn replace_table(
        &self,
        request: Request<ReplaceTableRequest>,
    ) -> Result<Response<ReplaceTableResponse>, Status> {
        let service = self.service.acting_for(caller(&request)?);
        let here = |request| replace_table(&service, request);
        self.forwarder.led(request, here).await
    }

    async fn cover_loads(
        &self,
        request: Request<CoverLoadsRequest>,
    ) -> Result<Response<CoverLoadsResponse>, Status> {
        let service = self.service.acting_for(caller(&request)?);
        let here = |request| cover_loads(&service, request);
        self.forwarder.led(request, here).await
    }

    async fn undo_load(
        &self,
        request: Request<UndoLoadRequest>,
    ) -> Result<Response<UndoLoadResponse>, Status> {
        let service = self.service.acting_for(caller(&request)?);
        let here = |request| Self::undo_load_here(&service, request);
        self.forwarder.led(request, here).await
    }
}

fn load(load: service::Load) -> Load {
    Load {
        producer: load.state.producer.0,
        epoch: load.state.epoch,
        last_sequence: load.state.last_sequence,
        finished: load.state.finished,
        first_log_index: load.state.first_index.0,
        last_log_index: load.state.last_index.0,
        rows: load.state.rows,
        rejected: load.state.rejected,
        created: load.state.created,
        suppressed: load.state.suppressed,
        table: load.table.to_string(),
        file: load.file,
        file_bytes: load.bytes,
        settled_log_index: load.settled.0,
        undone_log_index: load.undone.0,
        content: load.content,
        mapping: load.mapping,
        guests: load.guests,
        modified_unix_us: None,
        awaits_cover: false,
        export_digest: 0,
    }
}

fn waiting_rows(rows: service::WaitingRows) -> WaitingRows {
    WaitingRows {
        table: rows.table.to_string(),
        parent: rows.parent.to_string(),
        rows: rows.waiting,
        of_deleted_parents: rows.detached,
    }
}

fn forward_stream<S>(leader: GrpcChannel, sent: Request<S>) -> Answers
where
    S: Stream<Item = StreamRequest> + Send + 'static,
{
    let passed = async move { client(leader).stream(sent).await };
    let answers = stream::once(passed).map_ok(Response::into_inner);
    Box::pin(answers.try_flatten().map_err(relayed))
}

/// Yields each message only after the audit log has recorded the producer that it opens or the
/// table that it writes to.
fn audited(messages: Streaming<StreamRequest>, caller: Arc<Caller>) -> Messages {
    let first_requests = Arc::new(FirstRequests::default());
    let record = move |message: StreamRequest| {
        let (first_requests, caller) = (Arc::clone(&first_requests), Arc::clone(&caller));
        async move {
            let subject = match &message.message {
                Some(Sent::Open(open)) => vec![("name", &open.name as _)],
                Some(Sent::Write(write)) => vec![("table", &write.table as _)],
                None => Vec::new(),
            };
            let recorded = first_requests.record(&caller, &subject).await;
            recorded.map_err(status)?;
            Ok(message)
        }
    };
    Box::pin(messages.and_then(record))
}

/// Opens the producer that the first message names, and returns the stream of responses to that
/// message and to the writes that follow.
async fn open_stream(
    service: service::IngestService,
    definitions: service::CatalogService,
    memory: WriteMemory,
    mut messages: Messages,
) -> Result<Answers, Status> {
    let first = messages.try_next().await?.and_then(|first| first.message);
    let Some(Sent::Open(open)) = first else {
        return Err(invalid("the first message of a stream must be `open`"));
    };
    let opened = service.open_producer(open.name).await.map_err(status)?;
    let (producer, epoch) = (opened.producer.0, opened.epoch);
    let writes = messages.map(move |message| {
        let message = message.map_err(|broken| error(&broken))?;
        let Some(Sent::Write(write)) = message.message else {
            let message = "every message of a stream after the first must be `write`";
            return Err(Error::new(ErrorKind::Invalid, message));
        };
        Ok(WriteRequest {
            producer,
            epoch,
            ..write
        })
    });
    let definitions = Arc::new(definitions);
    let in_progress = watch::Sender::new(());
    let writes = writes.and_then(move |request: WriteRequest| {
        let definitions = Arc::clone(&definitions);
        let memory = memory.clone();
        let in_progress = in_progress.clone();
        async move {
            let bytes = prost::Message::encoded_len(&request);
            let reservation = memory.admit_next(bytes, &in_progress).await;
            let mut write = raw_write(request);
            write.reservation = Some(Arc::new(reservation));
            definitions.widen_for(&write).await?;
            definitions.classify_statuses(&write).await;
            Ok(write)
        }
    });
    let acks = service
        .write_all(writes, record_rejected_refusals)
        .map(|taken| {
            let (sequence, recorded) = taken.map_err(status)?;
            let outcome = Some(write_response(recorded));
            Ok(response(Answer::Ack(Ack { sequence, outcome })))
        });
    let opened = response(Answer::Opened(opened_response(opened)));
    Ok(Box::pin(
        stream::once(future::ready(Ok(opened))).chain(acks),
    ))
}

fn response(message: Answer) -> StreamResponse {
    let message = Some(message);
    StreamResponse { message }
}

fn opened_response(opened: service::OpenedProducer) -> OpenProducerResponse {
    OpenProducerResponse {
        producer: opened.producer.0,
        epoch: opened.epoch,
        last_sequence: opened.last_sequence,
        position: opened.position,
        feature_level: opened.level,
        name: opened.name,
    }
}

fn raw_write(request: WriteRequest) -> RawWrite {
    let rejected = request.rejected.into_iter().map(|dead| DeadRow {
        source_row: dead.source_row,
        reason: tagma_core::Message::new(
            dead.reason,
            tagma_proto::diagnostic_from_wire(dead.reason_detail.unwrap_or_default()),
        ),
        original: dead.original,
    });
    RawWrite {
        rows_ipc: request.rows_ipc,
        first_row: request.first_row,
        source_rows: request.source_rows,
        rejected: rejected.collect(),
        rows: request.rows.into_iter().map(single_row).collect(),
        position: request.position,
        ..RawWrite::new(
            ProducerId(request.producer),
            request.epoch,
            request.sequence,
            request.table,
        )
    }
}

/// Converts a row. A value without a kind is treated as absent.
fn single_row(row: Row) -> SingleRow {
    let given = |kind| match kind {
        Kind::BoolValue(value) => RowValue::Bool(value),
        Kind::IntValue(value) => RowValue::Int(value),
        Kind::FloatValue(value) => RowValue::Float(value),
        Kind::TextValue(value) => RowValue::Text(value),
        Kind::TimestampUnixUs(micros) => RowValue::Timestamp(micros),
    };
    let values = row.values.into_iter();
    let values = values.filter_map(|(name, value)| Some((name, given(value.kind?))));
    SingleRow(values.collect())
}

fn write_response(recorded: Recorded) -> WriteResponse {
    WriteResponse {
        log_index: recorded.index.0,
        rows: recorded.rows,
        rejected: recorded.rejected,
        created: recorded.created,
        suppressed: recorded.suppressed,
        durability: LOCAL_FSYNC.to_owned(),
    }
}
