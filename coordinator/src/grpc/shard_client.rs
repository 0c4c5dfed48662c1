//! The coordinator's client of the workers' ShardService.

mod trace;

use std::{collections::HashMap, sync::Arc};

use bytes::Bytes;
use futures::{Stream, StreamExt, stream::BoxStream};
use parking_lot::Mutex;
use prost::Message;
use tagma_core::{
    ErrorKind, LogIndex, OneId, ShardEpoch, ShardId, Value,
    catalog::{PurgeProgress, codec},
    insight::TallySpec,
    segment::LinePlan,
};
use tagma_proto::{
    MESSAGE_BYTES_MAX,
    channel::{GrpcChannel, errors_as_status},
    pb::shard::v1::{self as pb, shard_service_client::ShardServiceClient},
};
use tonic::{Response, Status};

use self::trace::with_call_context;
use super::convert;
use crate::{
    error::{Error, Result},
    lists::HeldPeople,
    query::{
        CollectedRows, CountAnswer, EncodedScan, ExchangeTransport, LastRemoval, Leavers, Letters,
        MemberParts, MembersCall, Peers, PersonAnswer, PersonSets, PurgeCall, Recent, RecentRow,
        RunTagsCall, ShardCalls, ShardRead, SqlPartCall, SqlRows, TallyAnswer, UndoneLoad,
        Unsettled, tally_time,
    },
    service::to_ipc,
};

/// Opens a channel to the worker at an address.
pub type WorkerConnector =
    Arc<dyn Fn(&str) -> std::result::Result<GrpcChannel, String> + Send + Sync>;

/// Converts a call's status. A lost connection becomes Unavailable, so that another holder is
/// tried.
fn error(status: &Status) -> Error {
    let broke = status.details().is_empty() && std::error::Error::source(status).is_some();
    if broke {
        let message = format!("the connection to a worker was lost: {}", status.message());
        return Error::new(ErrorKind::Unavailable, message);
    }
    convert::error(status)
}

/// The message of a worker's response.
fn received<T>(response: Result<Response<T>, Status>) -> Result<T> {
    Ok(response.map_err(|status| error(&status))?.into_inner())
}

/// The `payload` of each message of a worker's stream.
fn payloads<M: 'static>(
    messages: impl Stream<Item = Result<M, Status>> + Send + 'static,
    payload: fn(M) -> Bytes,
) -> BoxStream<'static, Result<Bytes>> {
    let payloads = messages.map(move |message| message.map(payload).map_err(|s| error(&s)));
    payloads.boxed()
}

/// The request for one shard's part of a global SQL query, with the shard still unset.
fn part_request(call: SqlPartCall) -> Result<pb::SqlPartRequest> {
    let answers = call.part.scalars.as_ref().map(to_ipc).transpose();
    let answers = answers.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
    Ok(pb::SqlPartRequest {
        cluster_id: call.cluster_id,
        log_index: call.index.0,
        removed_log_index: call.removed.0,
        shard: None,
        question: call.question,
        tag_manifests: call.tag_manifests,
        query: call.part.query,
        part: call.part.number,
        checksum: call.part.checksum,
        answers_ipc: answers.unwrap_or_default(),
        people_aggregate: call.part.people_aggregate,
    })
}

/// The gRPC clients of the workers, by address.
pub(crate) struct ShardClients {
    connector: WorkerConnector,
    last_removal: LastRemoval,
    peers: Peers,
    clients: Mutex<HashMap<String, ShardServiceClient>>,
}

impl ShardClients {
    pub(crate) fn new(connector: WorkerConnector, last_removal: impl Into<LastRemoval>) -> Self {
        let connect = Arc::clone(&connector);
        Self {
            peers: Peers::new(move |address| connect(address).map(errors_as_status)),
            connector,
            last_removal: last_removal.into(),
            clients: Mutex::default(),
        }
    }

    /// The log index of the last removal of data, such as an erasure, which a worker must have
    /// applied whichever index it reads.
    fn removed(&self) -> u64 {
        self.last_removal.index().0
    }

    fn to_read(&self, read: ShardRead) -> pb::ShardRead {
        pb::ShardRead {
            cluster_id: read.cluster_id,
            log_index: read.index.0,
            removed_log_index: self.removed(),
            shards: read.shards.into_iter().map(to_epoch).collect(),
            plan: read.plan,
            tag_manifests: read.tag_manifests,
        }
    }

    fn client(&self, address: &str) -> Result<ShardServiceClient> {
        let mut clients = self.clients.lock();
        if let Some(client) = clients.get(address) {
            return Ok(client.clone());
        }
        let channel = (self.connector)(address).map_err(|reason| {
            Error::new(
                ErrorKind::Unavailable,
                format!("worker {address}: {reason}"),
            )
        })?;
        let client = ShardServiceClient::new(with_call_context(channel, address))
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX);
        clients.insert(address.to_owned(), client.clone());
        Ok(client)
    }
}

#[tagma_macros::async_impl]
impl ShardCalls for ShardClients {
    fn exchange(&self) -> Option<ExchangeTransport> {
        Some(ExchangeTransport {
            peers: self.peers.clone(),
            encode: |call| Ok(part_request(call)?.encode_to_vec().into()),
        })
    }

    async fn count(&self, address: &str, read: ShardRead) -> Result<CountAnswer> {
        let request = pb::CountRequest {
            read: Some(self.to_read(read)),
        };
        let answer = received(self.client(address)?.count(request).await)?;
        Ok(CountAnswer {
            population: answer.population,
            counts: answer.counts,
            warnings: convert::worker_warnings(answer.warnings, &answer.warning_details),
        })
    }

    async fn tally(&self, address: &str, read: ShardRead, spec: &TallySpec) -> Result<TallyAnswer> {
        let mut request = tonic::Request::new(pb::TallyRequest {
            read: Some(self.to_read(read)),
            spec: codec::encode(spec).into(),
        });
        // Without a timeout, the worker would give up after 30 s, which may be before the router.
        request.set_timeout(2 * tally_time(spec));
        let answer = received(self.client(address)?.tally(request).await)?;
        let tally = codec::decode(&answer.tally, "tally");
        Ok(TallyAnswer {
            tally: tally.map_err(|error| Error::wrap(error.kind(), &error))?,
            warnings: convert::worker_warnings(answer.warnings, &answer.warning_details),
        })
    }

    async fn members(&self, address: &str, call: MembersCall) -> Result<MemberParts> {
        let request = pb::MembersRequest {
            read: Some(self.to_read(call.read)),
            with_slots: call.with_slots,
            identifiers: call.identifiers,
            member_lists: call.member_lists.into_iter().collect(),
            identifier_suffix: call.identifier_suffix,
            packed: call.packed,
            after_oneid: call.after.map_or(0, OneId::get),
        };
        let parts = received(self.client(address)?.members(request).await)?;
        Ok(payloads(parts, |message| message.members_ipc))
    }

    async fn person(&self, address: &str, read: ShardRead, oneid: OneId) -> Result<PersonAnswer> {
        let request = pb::PersonRequest {
            read: Some(self.to_read(read)),
            oneid: oneid.get(),
        };
        let answer = received(self.client(address)?.person(request).await)?;
        Ok(PersonAnswer {
            alive: answer.alive,
            holds: answer.holds,
            values: answer.values,
            row_values: answer.row_values,
        })
    }

    async fn people(
        &self,
        address: &str,
        read: ShardRead,
        people: &[OneId],
        with_values: bool,
    ) -> Result<Vec<PersonSets>> {
        let request = pb::PeopleRequest {
            read: Some(self.to_read(read)),
            oneids: people.iter().map(|person| person.get()).collect(),
            with_values,
        };
        let found = received(self.client(address)?.people(request).await)?.people;
        if found.len() != people.len() {
            let message = "a worker did not return one result per requested person";
            return Err(Error::new(ErrorKind::Internal, message));
        }
        Ok(found.into_iter().map(person_sets).collect())
    }

    async fn recent_rows(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        recent: &Recent,
    ) -> Result<Vec<Vec<RecentRow>>> {
        let request = pb::RecentRowsRequest {
            cluster_id: cluster_id.to_owned(),
            log_index: index.0,
            removed_log_index: self.removed(),
            shard: Some(to_epoch(shard)),
            oneid: recent.person.get(),
            tables: codec::encode(&recent.tables).into(),
            limit: recent.limit,
            includes_trash: recent.includes_trash,
            before: recent.before.map(|before| pb::RowPosition {
                at_unix_us: before.at,
                sequence: before.sequence,
            }),
        };
        let tables = received(self.client(address)?.recent_rows(request).await)?.tables;
        let row = |row: pb::RecentRow| RecentRow {
            at: row.at_unix_us,
            sequence: row.sequence.unwrap_or_default(),
            values: row
                .values
                .into_iter()
                .map(|value| (value.column, value.value))
                .collect(),
        };
        let tables = tables.into_iter();
        let tables = tables.map(|table| table.rows.into_iter().map(row).collect());
        Ok(tables.collect())
    }

    async fn person_lines(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        plan: &LinePlan,
        person: OneId,
    ) -> Result<Option<Vec<Vec<Value>>>> {
        let request = pb::PersonLinesRequest {
            cluster_id: cluster_id.to_owned(),
            log_index: index.0,
            removed_log_index: self.removed(),
            shard: Some(to_epoch(shard)),
            oneid: person.get(),
            plan: codec::encode(plan).into(),
        };
        let lines = received(self.client(address)?.person_lines(request).await)?.lines;
        let lines = lines.map(|lines| codec::decode(&lines, "lines of a person"));
        let lines = lines.transpose();
        lines.map_err(|error| Error::wrap(error.kind(), &error))
    }

    async fn hold_people(&self, address: &str, cluster_id: &str, held: &HeldPeople) -> Result<()> {
        let request = pb::HoldPeopleRequest {
            cluster_id: cluster_id.to_owned(),
            name: held.name.clone(),
            people: held.people.encode().into(),
        };
        let told = self.client(address)?.hold_people(request).await;
        told.map(|_| ()).map_err(|s| error(&s))
    }

    async fn identifiers(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        oneid: OneId,
    ) -> Result<Option<Vec<(String, String)>>> {
        let request = pb::IdentifiersRequest {
            cluster_id: cluster_id.to_owned(),
            log_index: index.0,
            removed_log_index: self.removed(),
            shard: Some(to_epoch(shard)),
            oneid: oneid.get(),
        };
        let answer = received(self.client(address)?.identifiers(request).await)?;
        let told = answer
            .identifiers
            .into_iter()
            .map(|known| (known.r#type, known.value));
        Ok(answer.alive.then(|| told.collect()))
    }

    async fn collect_rows(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        epoch: ShardEpoch,
        leavers: &Leavers,
    ) -> Result<CollectedRows> {
        let origins: Vec<i64> = leavers.origins.iter().map(|origin| origin.get()).collect();
        let people = leavers.people.iter().map(|person| pb::Leaver {
            oneid: person.get(),
            origins: origins.clone(),
        });
        let request = pb::CollectRowsRequest {
            cluster_id: cluster_id.to_owned(),
            log_index: index.0,
            removed_log_index: self.removed(),
            shard: Some(to_epoch((leavers.shard, epoch))),
            leavers: people.collect(),
            bytes_max: leavers.bytes_max as u64,
            tables: leavers.tables.clone(),
            hidden_only: leavers.hidden_only,
            distinct_only: leavers.distinct_only,
            known_log_index: leavers.known_at.map_or(0, |index| index.0),
        };
        let answer = received(self.client(address)?.collect_rows(request).await)?;
        let tables = answer.tables.into_iter();
        Ok(CollectedRows {
            people: answer.people as usize,
            below: answer.below_seq,
            only_added: answer.only_added,
            tables: tables.map(|rows| (rows.table, rows.rows_ipc)).collect(),
        })
    }

    async fn find_unsettled(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        undone: &UndoneLoad,
    ) -> Result<Unsettled> {
        let request = pb::FindUnsettledRequest {
            cluster_id: cluster_id.to_owned(),
            log_index: index.0,
            removed_log_index: self.removed(),
            shard: Some(to_epoch(shard)),
            producer: undone.load.0,
            table: undone.table.to_string(),
            after_oneid: undone.after.map_or(0, OneId::get),
        };
        let answer = received(self.client(address)?.find_unsettled(request).await)?;
        let people = |raw: Vec<i64>| raw.into_iter().filter_map(OneId::from_i64).collect();
        Ok(Unsettled {
            people: people(answer.people),
            merged: people(answer.merged),
            through: OneId::from_i64(answer.through_oneid),
        })
    }

    async fn dead_letters(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        letters: &Letters,
    ) -> Result<(Bytes, bool)> {
        let request = pb::DeadLettersRequest {
            cluster_id: cluster_id.to_owned(),
            log_index: index.0,
            removed_log_index: self.removed(),
            shard: Some(to_epoch(shard)),
            table: letters.table.clone(),
            source: letters.source.clone(),
            reason: letters.reason.clone(),
            after_seq: letters.after,
            limit: u32::try_from(letters.limit).unwrap_or(u32::MAX),
        };
        let answer = received(self.client(address)?.dead_letters(request).await)?;
        Ok((answer.rows_ipc, answer.more))
    }

    async fn sql_part(
        &self,
        address: &str,
        shard: (ShardId, ShardEpoch),
        call: SqlPartCall,
    ) -> Result<SqlRows> {
        let request = pb::SqlPartRequest {
            shard: Some(to_epoch(shard)),
            ..part_request(call)?
        };
        let rows = received(self.client(address)?.sql_part(request).await)?;
        Ok(payloads(rows, |message| message.rows_ipc))
    }

    async fn scan_keys(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        scan: EncodedScan,
    ) -> Result<SqlRows> {
        let (scan, related_scan) = match scan {
            EncodedScan::Keys(scan) => (scan, Bytes::new()),
            EncodedScan::Related(scan) => (Bytes::new(), scan),
        };
        let request = pb::ScanKeysRequest {
            cluster_id: cluster_id.to_owned(),
            log_index: index.0,
            removed_log_index: self.removed(),
            shard: Some(to_epoch(shard)),
            scan,
            related_scan,
        };
        let rows = received(self.client(address)?.scan_keys(request).await)?;
        Ok(payloads(rows, |message| message.rows_ipc))
    }

    async fn scan_for_model(
        &self,
        address: &str,
        cluster_id: &str,
        index: LogIndex,
        shard: (ShardId, ShardEpoch),
        scan: Bytes,
    ) -> Result<SqlRows> {
        let request = pb::ScanForModelRequest {
            cluster_id: cluster_id.to_owned(),
            log_index: index.0,
            removed_log_index: self.removed(),
            shard: Some(to_epoch(shard)),
            scan,
        };
        let parts = received(self.client(address)?.scan_for_model(request).await)?;
        Ok(payloads(parts, |message| message.part))
    }

    async fn purge_shard(
        &self,
        address: &str,
        shard: (ShardId, ShardEpoch),
        call: &PurgeCall,
    ) -> Result<PurgeProgress> {
        let request = pb::PurgeShardRequest {
            cluster_id: call.cluster_id.clone(),
            shard: Some(to_epoch(shard)),
            through_log_index: call.through.0,
            rows_through_log_index: call.rows_through.0,
            delete_objects: call.delete_objects,
        };
        let response = received(self.client(address)?.purge_shard(request).await)?;
        Ok(PurgeProgress {
            done: response.done,
            bytes_rewritten: response.bytes_rewritten,
        })
    }

    async fn run_tags(&self, address: &str, call: RunTagsCall) -> Result<(String, Bytes)> {
        let request = pb::RunTagsRequest {
            cluster_id: call.cluster_id,
            job: call.job,
            log_index: call.index.0,
            removed_log_index: self.removed(),
            as_of_unix_us: call.as_of.0,
            shard: Some(to_epoch(call.shard)),
            job_spec: call.spec,
            tag_manifests: call.tag_manifests,
            feature_level: call.feature_level,
        };
        let answer = received(self.client(address)?.run_tags(request).await)?;
        Ok((answer.pack_key, answer.result))
    }
}

fn person_sets(found: pb::PersonSets) -> PersonSets {
    let mut holds: Vec<Result<bool, String>> = found.holds.into_iter().map(Ok).collect();
    for problem in found.problems {
        if let Some(place) = holds.get_mut(problem.predicate as usize) {
            *place = Err(problem.problem);
        }
    }
    let ambiguous = found
        .ambiguous_sets
        .into_iter()
        .map(|(slot, set)| (slot as usize, set.strings));
    PersonSets {
        ambiguous_sets: ambiguous.collect(),
        alive: found.alive,
        holds,
        values: found.values.into_iter().map(|value| value.text).collect(),
    }
}

fn to_epoch((shard, epoch): (ShardId, ShardEpoch)) -> pb::ShardEpoch {
    pb::ShardEpoch {
        shard: shard.get().into(),
        epoch: epoch.0,
    }
}
