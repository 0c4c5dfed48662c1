//! Wire types → domain types of the service, and errors → statuses.

use std::collections::BTreeSet;
use std::time::Instant;

use tagma_core::catalog::codec;
use tagma_core::error::chain;
use tagma_core::{ErrorKind, LogIndex, OneId, ShardEpoch, ShardId};
use tagma_proto::pb::shard::v1 as pb;
use tagma_proto::{RemoteError, to_status};
use tonic::Status;

use crate::exec::{Leaver, PartOf, PersonSets, RecentRow};
use crate::service::{self, Address, PartRef, Read, from_ipc};

/// Converts an error to a gRPC status, with its chain of causes in one line.
pub(super) fn status(error: &service::Error) -> Status {
    to_status(&RemoteError {
        kind: error.kind(),
        message: chain(error),
        leader_address: None,
        retry_after_ms: error.retry_after_ms(),
        reason: error.reason(),
        diagnostic: error.diagnostic().map(Box::new),
    })
}

pub(super) fn invalid(message: impl Into<String>) -> Status {
    to_status(&RemoteError::new(ErrorKind::Invalid, message.into()))
}

/// Builds the fields that reads share: the cluster, the index, the index of the last erasure or
/// expiry, and the deadline.
pub(super) fn address(
    (cluster_id, log_index): (String, u64),
    removed_log_index: u64,
    deadline: Instant,
) -> Address {
    Address {
        cluster_id,
        index: LogIndex(log_index),
        removed: LogIndex(removed_log_index),
        deadline,
    }
}

pub(super) fn read(read: Option<pb::ShardRead>, deadline: Instant) -> Result<Read, Status> {
    let read = read.ok_or_else(|| invalid("`read` is missing"))?;
    let shards = read
        .shards
        .into_iter()
        .map(|shard| shard_epoch(Some(shard)));
    Ok(Read {
        address: address(
            (read.cluster_id, read.log_index),
            read.removed_log_index,
            deadline,
        ),
        shards: shards.collect::<Result<_, _>>()?,
        plan: read.plan,
        tag_manifests: read.tag_manifests,
    })
}

pub(super) fn shard_epoch(shard: Option<pb::ShardEpoch>) -> Result<(ShardId, ShardEpoch), Status> {
    let shard = shard.ok_or_else(|| invalid("`shard` is missing"))?;
    Ok((
        shard_id(shard.shard).map_err(invalid)?,
        ShardEpoch(shard.epoch),
    ))
}

pub(super) fn shard_id(number: u32) -> Result<ShardId, String> {
    let shard = u16::try_from(number).ok().and_then(ShardId::new);
    shard.ok_or_else(|| format!("shard number {number} must be from 1 to 32767"))
}

pub(super) fn one_id(raw: i64) -> Result<OneId, Status> {
    OneId::from_i64(raw).ok_or_else(|| invalid(format!("{raw} is not a OneID")))
}

pub(super) fn leaver(leaver: pb::Leaver) -> Result<Leaver, Status> {
    Ok(Leaver {
        person: one_id(leaver.oneid)?,
        origins: leaver
            .origins
            .into_iter()
            .map(one_id)
            .collect::<Result<_, _>>()?,
    })
}

/// Converts a person's set memberships to the wire type.
pub(super) fn sets(person: PersonSets) -> pb::PersonSets {
    let mut problems = Vec::new();
    let holds = (0..).zip(person.holds).map(|(predicate, holds)| {
        holds.unwrap_or_else(|problem| {
            problems.push(pb::SetProblem { predicate, problem });
            false
        })
    });
    let holds = holds.collect();
    let values = person.values.into_iter();
    let ambiguous = person
        .ambiguous_sets
        .into_iter()
        .map(|(slot, strings)| (slot as u32, pb::SetStrings { strings }));
    pb::PersonSets {
        ambiguous_sets: ambiguous.collect(),
        alive: person.alive,
        holds,
        problems,
        values: values.map(|text| pb::TagText { text }).collect(),
    }
}

/// Converts a person's newest rows of one table to the wire type.
pub(super) fn recent_rows(rows: Vec<RecentRow>) -> pb::RecentRows {
    let rows = rows.into_iter().map(|row| {
        let values = row
            .values
            .into_iter()
            .map(|(column, value)| pb::RecentValue {
                column: column.to_string(),
                value,
            });
        pb::RecentRow {
            at_unix_us: row.at,
            sequence: Some(row.sequence),
            values: values.collect(),
        }
    });
    pb::RecentRows {
        rows: rows.collect(),
    }
}

/// Decodes a request for one part of a global SQL query.
pub(super) fn part_of(request: pb::SqlPartRequest) -> Result<PartOf, Status> {
    let question = codec::decode(&request.question, "SQL query");
    let answers = match request.answers_ipc.is_empty() {
        true => None,
        false => Some(from_ipc(&request.answers_ipc[..]).map_err(|e| invalid(e.to_string()))?),
    };
    Ok(PartOf {
        question: question.map_err(|error| invalid(error.to_string()))?,
        manifests: request.tag_manifests,
        part: PartRef {
            query: request.query,
            number: request.part,
            checksum: request.checksum,
            // Only the coordinator uses the next three fields; a single shard ignores them.
            of_people: true,
            is_full_scan: false,
            reads_tags: BTreeSet::new(),
            scalars: answers,
            people_aggregate: request.people_aggregate,
        },
    })
}
