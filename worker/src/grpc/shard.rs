//! `ShardService` over gRPC: converts each request, calls the service, and converts the result.

use std::sync::Arc;
use std::time::Instant;

use fastrace::future::FutureExt as _;
use futures::stream::StreamExt;
use tagma_core::catalog::{JobId, ProducerId, codec};
use tagma_core::{AsOf, LogIndex, OneId};
use tagma_proto::MESSAGE_BYTES_MAX;
use tagma_proto::pb::shard::v1 as pb;
use tagma_proto::pb::shard::v1::shard_service_server::ShardServiceServer;
use tagma_proto::rpc::ResponseStream;
use tonic::{Request, Response, Status};

use super::convert::{
    address, invalid, leaver, one_id, part_of, read, recent_rows, sets, shard_epoch, status,
};
use super::deadline::deadline;
use crate::exec::{Collect, Letters, MembersOf, Recent, UndoneLoad, shard_span};
use crate::metrics;
use crate::server::WorkerHandle;
use crate::service::{self, PurgeRequest, PurgeTarget, RunTags, Service};

/// The gRPC adapter of the worker's service.
pub struct ShardGrpc {
    service: Arc<Service>,
}

impl ShardGrpc {
    /// Wraps `service` for gRPC.
    pub fn new(service: Arc<Service>) -> Self {
        Self { service }
    }
}

/// The worker's gRPC service, to mount on a listener or an in-process channel.
pub fn shard_service(worker: &WorkerHandle) -> ShardServiceServer {
    ShardServiceServer::new(ShardGrpc::new(Arc::clone(worker.service())))
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX)
}

/// The message of a request, the time of its arrival, and the deadline of its response.
fn accept<T>(request: Request<T>) -> (T, Instant, Instant) {
    let start = Instant::now();
    let deadline = deadline(request.metadata(), start);
    (request.into_inner(), start, deadline)
}

/// Builds the address from the three fields that the requests for one shard share.
macro_rules! address_of {
    ($request:ident, $deadline:ident) => {{
        let position = ($request.cluster_id, $request.log_index);
        address(position, $request.removed_log_index, $deadline)
    }};
}

/// Records the request's metrics, and converts an error to a gRPC status.
fn answer<T>(
    method: &'static str,
    start: Instant,
    outcome: service::Result<T>,
) -> Result<T, Status> {
    let kind = outcome.as_ref().err().map(service::Error::kind);
    metrics::answered(method, kind, start.elapsed());
    outcome.map_err(|error| status(&error))
}

#[tagma_macros::async_impl]
impl pb::shard_service_server::ShardService for ShardGrpc {
    async fn count(
        &self,
        request: Request<pb::CountRequest>,
    ) -> Result<Response<pb::CountResponse>, Status> {
        let (request, start, deadline) = accept(request);
        let read = read(request.read, deadline)?;
        let counts = answer("count", start, self.service.count(read).await)?;
        Ok(Response::new(pb::CountResponse {
            population: counts.population,
            counts: counts.counts,
            warnings: counts.warnings.iter().map(ToString::to_string).collect(),
            warning_details: codec::encode(&counts.warnings).into(),
        }))
    }

    async fn tally(
        &self,
        request: Request<pb::TallyRequest>,
    ) -> Result<Response<pb::TallyResponse>, Status> {
        let (request, start, deadline) = accept(request);
        let read = read(request.read, deadline)?;
        let tallied = self.service.tally(read, &request.spec).await;
        let tallied = answer("tally", start, tallied)?;
        Ok(Response::new(pb::TallyResponse {
            tally: codec::encode(&tallied.tally).into(),
            warnings: tallied.warnings.iter().map(ToString::to_string).collect(),
            warning_details: codec::encode(&tallied.warnings).into(),
        }))
    }

    async fn members(
        &self,
        request: Request<pb::MembersRequest>,
    ) -> Result<Response<ResponseStream<pb::MembersResponse>>, Status> {
        let (request, start, deadline) = accept(request);
        let of = MembersOf {
            slots: request
                .with_slots
                .into_iter()
                .map(|slot| slot as usize)
                .collect(),
            identifiers: request.identifiers,
            member_lists: request.member_lists.into_iter().collect(),
            identifier_suffix: request.identifier_suffix,
            packed: request.packed,
            after: match request.after_oneid {
                0 => None,
                raw => Some(one_id(raw)?),
            },
        };
        let read = read(request.read, deadline)?;
        let members = answer("members", start, self.service.members(read, of).await)?;
        let messages = members.map(|batch| match batch {
            Ok(members_ipc) => Ok(pb::MembersResponse { members_ipc }),
            Err(error) => Err(status(&service::Error::from(error))),
        });
        Ok(Response::new(messages.boxed()))
    }

    async fn person(
        &self,
        request: Request<pb::PersonRequest>,
    ) -> Result<Response<pb::PersonResponse>, Status> {
        let (request, start, deadline) = accept(request);
        let (read, person) = (read(request.read, deadline)?, one_id(request.oneid)?);
        let person = answer("person", start, self.service.person(read, person).await)?;
        Ok(Response::new(pb::PersonResponse {
            alive: person.alive,
            holds: person.holds,
            values: person.values,
            row_values: person.row_values,
        }))
    }

    async fn people(
        &self,
        request: Request<pb::PeopleRequest>,
    ) -> Result<Response<pb::PeopleResponse>, Status> {
        let (request, start, deadline) = accept(request);
        let read = read(request.read, deadline)?;
        let people = request.oneids.into_iter().map(one_id);
        let people = people.collect::<Result<Vec<_>, _>>()?;
        let found = self.service.people(read, &people, request.with_values);
        let found = answer("people", start, found.await)?;
        Ok(Response::new(pb::PeopleResponse {
            people: found.into_iter().map(sets).collect(),
        }))
    }

    async fn recent_rows(
        &self,
        request: Request<pb::RecentRowsRequest>,
    ) -> Result<Response<pb::RecentRowsResponse>, Status> {
        let (request, start, deadline) = accept(request);
        let address = address_of!(request, deadline);
        let shard = shard_epoch(request.shard)?;
        let tables = codec::decode(&request.tables, "list of tables");
        let recent = Recent {
            person: one_id(request.oneid)?,
            tables: tables.map_err(|error| invalid(error.to_string()))?,
            limit: request.limit as usize,
            before: request.before.map(|before| crate::exec::RowPosition {
                at: before.at_unix_us,
                sequence: before.sequence,
            }),
            includes_trash: request.includes_trash,
        };
        let found = self.service.recent_rows(address, shard, recent).await;
        let found = answer("recent_rows", start, found)?;
        Ok(Response::new(pb::RecentRowsResponse {
            tables: found.into_iter().map(recent_rows).collect(),
        }))
    }

    async fn person_lines(
        &self,
        request: Request<pb::PersonLinesRequest>,
    ) -> Result<Response<pb::PersonLinesResponse>, Status> {
        let (request, start, deadline) = accept(request);
        let address = address_of!(request, deadline);
        let shard = shard_epoch(request.shard)?;
        let person = one_id(request.oneid)?;
        let plan = self.service.plans.decode_lines(&request.plan);
        let plan = plan.map_err(|error| invalid(error.to_string()))?;
        let lines = self.service.person_lines(address, shard, plan, person);
        let lines = answer("person_lines", start, lines.await)?;
        Ok(Response::new(pb::PersonLinesResponse {
            lines: lines.map(|lines| codec::encode(&lines).into()),
        }))
    }

    async fn hold_people(
        &self,
        request: Request<pb::HoldPeopleRequest>,
    ) -> Result<Response<pb::HoldPeopleResponse>, Status> {
        let start = Instant::now();
        let request = request.into_inner();
        let held = self
            .service
            .hold_people(&request.cluster_id, request.name, &request.people);
        answer("hold_people", start, held)?;
        Ok(Response::new(pb::HoldPeopleResponse {}))
    }

    async fn identifiers(
        &self,
        request: Request<pb::IdentifiersRequest>,
    ) -> Result<Response<pb::IdentifiersResponse>, Status> {
        let (request, start, deadline) = accept(request);
        let address = address_of!(request, deadline);
        let (shard, person) = (shard_epoch(request.shard)?, one_id(request.oneid)?);
        let found = self.service.identifiers(address, shard, person).await;
        let found = answer("identifiers", start, found)?;
        let identifiers = found.identifiers.into_iter();
        let identifiers = identifiers.map(|(r#type, value)| pb::PersonIdentifier { r#type, value });
        Ok(Response::new(pb::IdentifiersResponse {
            alive: found.alive,
            identifiers: identifiers.collect(),
        }))
    }

    async fn collect_rows(
        &self,
        request: Request<pb::CollectRowsRequest>,
    ) -> Result<Response<pb::CollectRowsResponse>, Status> {
        let (request, start, deadline) = accept(request);
        let address = address_of!(request, deadline);
        let shard = shard_epoch(request.shard)?;
        let leavers = request.leavers.into_iter().map(leaver);
        let leavers = leavers.collect::<Result<Vec<_>, _>>()?;
        let collect = Collect {
            leavers,
            tables: request.tables,
            bytes_max: usize::try_from(request.bytes_max).unwrap_or(usize::MAX),
            hidden_only: request.hidden_only,
            distinct_only: request.distinct_only,
            known_at: Some(LogIndex(request.known_log_index)).filter(|index| index.0 > 0),
        };
        let moving = self.service.collect_rows(address, shard, collect);
        let moving = answer("collect_rows", start, moving.await)?;
        let tables = moving
            .tables
            .into_iter()
            .map(|(table, rows)| pb::MovingRows {
                table: table.to_string(),
                rows_ipc: rows.into(),
            });
        Ok(Response::new(pb::CollectRowsResponse {
            people: u32::try_from(moving.people).unwrap_or(u32::MAX),
            below_seq: moving.below.unwrap_or(0),
            only_added: moving.only_added,
            tables: tables.collect(),
        }))
    }

    async fn dead_letters(
        &self,
        request: Request<pb::DeadLettersRequest>,
    ) -> Result<Response<pb::DeadLettersResponse>, Status> {
        let (request, start, deadline) = accept(request);
        let address = address_of!(request, deadline);
        let letters = Letters {
            table: request.table,
            source: request.source,
            reason: request.reason,
            after: request.after_seq,
            limit: request.limit as usize,
        };
        let shard = shard_epoch(request.shard)?;
        let found = self.service.dead_letters(address, shard, letters).await;
        let found = answer("dead_letters", start, found)?;
        Ok(Response::new(pb::DeadLettersResponse {
            rows_ipc: found.rows.into(),
            more: found.more,
        }))
    }

    async fn find_unsettled(
        &self,
        request: Request<pb::FindUnsettledRequest>,
    ) -> Result<Response<pb::FindUnsettledResponse>, Status> {
        let (request, start, deadline) = accept(request);
        let address = address_of!(request, deadline);
        let undone = UndoneLoad {
            load: ProducerId(request.producer),
            table: request.table,
            after: request.after_oneid,
        };
        let shard = shard_epoch(request.shard)?;
        let found = self.service.unsettled(address, shard, undone).await;
        let found = answer("find_unsettled", start, found)?;
        let raw = |people: Vec<OneId>| people.into_iter().map(OneId::get).collect();
        Ok(Response::new(pb::FindUnsettledResponse {
            people: raw(found.people),
            merged: raw(found.merged),
            through_oneid: found.through.map_or(0, OneId::get),
        }))
    }

    async fn sql_part(
        &self,
        request: Request<pb::SqlPartRequest>,
    ) -> Result<Response<ResponseStream<pb::SqlPartResponse>>, Status> {
        let (request, start, deadline) = accept(request);
        let address = address(
            (request.cluster_id.clone(), request.log_index),
            request.removed_log_index,
            deadline,
        );
        let shard = shard_epoch(request.shard)?;
        let rows = self.service.sql_part(address, shard, part_of(request)?);
        let span = shard_span("shard.sql", shard.0);
        let rows = answer("sql_part", start, rows.await)?;
        let messages = rows.map(move |batch| {
            // The span ends with the stream.
            let _span = &span;
            match batch {
                Ok(rows_ipc) => Ok(pb::SqlPartResponse { rows_ipc }),
                Err(error) => Err(status(&service::Error::from(error))),
            }
        });
        Ok(Response::new(messages.boxed()))
    }

    async fn scan_keys(
        &self,
        request: Request<pb::ScanKeysRequest>,
    ) -> Result<Response<ResponseStream<pb::ScanKeysResponse>>, Status> {
        let (request, start, deadline) = accept(request);
        let address = address_of!(request, deadline);
        let shard = shard_epoch(request.shard)?;
        let rows = if request.related_scan.is_empty() {
            self.service.scan_keys(address, shard, &request.scan).await
        } else {
            let scan = &request.related_scan;
            self.service.scan_related(address, shard, scan).await
        };
        let messages = answer("scan_keys", start, rows)?.map(|batch| match batch {
            Ok(rows_ipc) => Ok(pb::ScanKeysResponse { rows_ipc }),
            Err(error) => Err(status(&service::Error::from(error))),
        });
        Ok(Response::new(messages.boxed()))
    }

    async fn scan_for_model(
        &self,
        request: Request<pb::ScanForModelRequest>,
    ) -> Result<Response<ResponseStream<pb::ScanForModelResponse>>, Status> {
        let (request, start, deadline) = accept(request);
        let address = address_of!(request, deadline);
        let shard = shard_epoch(request.shard)?;
        let parts = self.service.scan_for_model(address, shard, &request.scan);
        let messages = answer("scan_for_model", start, parts.await)?.map(|part| match part {
            Ok(part) => Ok(pb::ScanForModelResponse { part }),
            Err(error) => Err(status(&service::Error::from(error))),
        });
        Ok(Response::new(messages.boxed()))
    }

    async fn purge_shard(
        &self,
        request: Request<pb::PurgeShardRequest>,
    ) -> Result<Response<pb::PurgeShardResponse>, Status> {
        let (start, request) = (Instant::now(), request.into_inner());
        let through = LogIndex(request.through_log_index);
        let step = PurgeRequest {
            target: PurgeTarget {
                through,
                rows_through: through.max(LogIndex(request.rows_through_log_index)),
            },
            delete_objects: request.delete_objects,
        };
        let shard = shard_epoch(request.shard)?;
        let progress = self.service.purge_shard(&request.cluster_id, shard, step);
        let progress = answer("purge_shard", start, progress)?;
        Ok(Response::new(pb::PurgeShardResponse {
            done: progress.done,
            bytes_rewritten: progress.bytes_rewritten,
        }))
    }

    async fn run_tags(
        &self,
        request: Request<pb::RunTagsRequest>,
    ) -> Result<Response<pb::RunTagsResponse>, Status> {
        let (request, start, deadline) = accept(request);
        if request.job == 0 {
            return Err(invalid("`job` is missing"));
        }
        let run = RunTags {
            address: address_of!(request, deadline),
            shard: shard_epoch(request.shard)?,
            job: JobId(request.job),
            as_of: AsOf(request.as_of_unix_us),
            spec: request.job_spec,
            tag_manifests: request.tag_manifests,
            feature_level: request.feature_level,
        };
        let span = shard_span("shard.run_tags", run.shard.0);
        let pack = self.service.run_tags(run).in_span(span).await;
        let pack = answer("run_tags", start, pack)?;
        Ok(Response::new(pb::RunTagsResponse {
            pack_key: pack.key,
            pack_bytes: pack.bytes,
            result: codec::encode(&pack.result).into(),
        }))
    }
}
