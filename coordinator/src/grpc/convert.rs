//! Conversions that several services need.

use tagma_client::Failure;
use tagma_core::{
    AsOf, ErrorKind, LogIndex, ShardId, TagVersion, Value,
    catalog::{RequestId, codec},
    event_notice::{EventNotice, ExcludedLines, OrderProblem, TableProblem},
    schema::Name,
    segment::Warning,
};
use tagma_proto::{RemoteError, diagnostic_to_wire, pb, to_status};
use tonic::Status;

use crate::{
    error::Error,
    service::{PublishedVersion, ReadRequest},
};

/// The gRPC status of a use-case's error.
pub(super) fn status(error: Error) -> Status {
    if matches!(error.kind(), ErrorKind::Internal | ErrorKind::Corrupt) {
        tracing::error!(%error, kind = error.kind().name(), "request failed");
    }
    let remote = RemoteError {
        kind: error.kind(),
        message: error.to_string(),
        leader_address: error.leader().map(str::to_owned),
        retry_after_ms: error.retry_after(),
        reason: error.reason(),
        diagnostic: error.diagnostic().cloned().map(Box::new),
    };
    to_status(&remote)
}

/// The `warnings` of a response.
pub(super) fn warning_texts(warnings: &[Warning]) -> Vec<String> {
    warnings.iter().map(ToString::to_string).collect()
}

/// The `warning_details` of a response.
pub(super) fn warning_details(warnings: &[Warning]) -> Vec<pb::common::v1::Diagnostic> {
    let detail = |warning: &Warning| diagnostic_to_wire(&warning.diagnostic());
    warnings.iter().map(detail).collect()
}

/// Converts a business event's notice, with its warnings.
pub(super) fn event_notice_to_wire(notice: &EventNotice) -> pb::common::v1::EventNotice {
    let lines = |lines: &ExcludedLines| pb::common::v1::ExcludedLines {
        source: lines.source.to_string(),
        status: lines.status.clone(),
        rows: lines.rows,
        amount: lines.amount.clone(),
    };
    let problem = |problem: &OrderProblem| pb::common::v1::OrderProblem {
        kind: problem.kind.name().to_owned(),
        source: problem.source.to_string(),
        other: problem.other.clone().map(String::from).unwrap_or_default(),
        rows: problem.rows,
        amount: problem.amount.clone(),
    };
    let warnings = notice.warnings();
    pb::common::v1::EventNotice {
        event: notice.event.to_string(),
        version: notice.version.0,
        confirmed: notice.confirmed,
        unclassified: notice.unclassified.iter().map(lines).collect(),
        without_time: notice.without_time.iter().map(lines).collect(),
        warnings: warning_texts(&warnings),
        warning_details: warning_details(&warnings),
        order_problems: notice.order_problems.iter().map(problem).collect(),
        table_problems: Vec::from_iter(notice.table_problems.iter().map(table_problem_to_wire)),
    }
}

/// Converts a table's problem, with its message.
pub(super) fn table_problem_to_wire(problem: &TableProblem) -> pb::common::v1::TableProblem {
    pb::common::v1::TableProblem {
        table: problem.table.to_string(),
        id: problem.id.clone(),
        kind: problem.kind.clone(),
        load: problem.load.unwrap_or(0),
        message: problem.message.text.clone(),
        detail: Some(tagma_proto::diagnostic_to_wire(&problem.message.diagnostic)),
    }
}

/// Decodes a worker's warnings. Only their texts are known if the worker is of another version.
pub(super) fn worker_warnings(texts: Vec<String>, details: &[u8]) -> Vec<Warning> {
    let decoded = codec::decode(details, "warnings");
    decoded.unwrap_or_else(|_| texts.into_iter().map(Warning::Text).collect())
}

/// The gRPC status of an error of the loader or of an export writer.
pub(super) fn failure_status(failure: Failure) -> Status {
    match failure {
        Failure::Remote(error) => to_status(&error),
        other => {
            let diagnostic = other.diagnostic().cloned().unwrap_or_default();
            status(Error::new(other.kind(), other.to_string()).with_diagnostic(diagnostic))
        }
    }
}

/// A use-case's error from a gRPC status.
pub(super) fn error(status: &Status) -> Error {
    let remote = tagma_proto::from_status(status);
    if remote.kind == ErrorKind::NotLeader {
        return Error::not_leader(remote.leader_address);
    }
    let diagnostic = *remote.diagnostic.unwrap_or_default();
    let mut error = Error::new(remote.kind, remote.message).with_diagnostic(diagnostic);
    if let Some(ms) = remote.retry_after_ms {
        error = error.retry_after_ms(ms);
    }
    match remote.reason {
        Some(reason) => error.because(reason),
        None => error,
    }
}

/// The status for an invalid or incomplete request.
pub(super) fn invalid(message: impl Into<String>) -> Status {
    status(Error::new(ErrorKind::Invalid, message))
}

/// An optional text field, which is empty on the wire when it is unset.
pub(super) fn non_empty(text: String) -> Option<String> {
    (!text.is_empty()).then_some(text)
}

/// Converts a request ID; `None` if it is empty.
pub(super) fn request_id(text: String) -> Option<RequestId> {
    non_empty(text).map(RequestId)
}

/// Validates a shard number.
pub(super) fn shard_id(number: u32) -> Result<ShardId, Status> {
    let shard = u16::try_from(number).ok().and_then(ShardId::new);
    shard.ok_or_else(|| invalid(format!("{number} is not a valid shard number")))
}

/// Converts the snapshot that a request reads. If it is absent, the current state is read.
pub(super) fn read_request(at: Option<pb::segment::v1::ReadAt>) -> ReadRequest {
    let at = at.unwrap_or_default();
    ReadRequest {
        index: at.log_index.map(LogIndex),
        as_of: at.as_of_unix_us.map(AsOf),
        at_least: at.at_least.map(LogIndex),
        zone: non_empty(at.timezone),
        linearizable: at.linearizable,
    }
}

/// Converts a published tag version to its wire form.
pub(super) fn version(version: PublishedVersion) -> pb::tag::v1::Version {
    let shown = |value: Option<&Value>| value.map(Value::to_text).unwrap_or_default();
    let top = version
        .stats
        .top
        .iter()
        .map(|(value, count)| pb::tag::v1::ValueCount {
            value: shown(Some(value)),
            count: *count,
        });
    pb::tag::v1::Version {
        population: version.population,
        min: shown(version.stats.min.as_ref()),
        max: shown(version.stats.max.as_ref()),
        top: top.collect(),
        duration_ms: version.duration_ms,
        deciles: version.stats.deciles.iter().map(Value::to_text).collect(),
        input_tables: version
            .inputs
            .tables
            .iter()
            .map(ToString::to_string)
            .collect(),
        input_tags: version.inputs.tags.iter().map(input_tag).collect(),
        unfit_values: version.stats.unfit.unwrap_or(0),
        rules: version.stats.rules.map(|rules| pb::tag::v1::RuleCounts {
            unmatched: rules.unmatched,
            overlapping: rules.overlapping,
        }),
        ..published(&version.published)
    }
}

fn input_tag((tag, version): (&Name, &Option<TagVersion>)) -> pb::tag::v1::InputTag {
    pb::tag::v1::InputTag {
        tag: tag.to_string(),
        version: version.map_or(0, |version| version.0),
    }
}

/// Converts the fields of a tag version that are in the catalog, without reading its manifest.
pub(super) fn published(published: &tagma_core::catalog::Published) -> pb::tag::v1::Version {
    pb::tag::v1::Version {
        tag: published.definition.name.to_string(),
        version: published.version.0,
        log_index: published.index.0,
        source_log_index: published.source_index.0,
        as_of_unix_us: published.as_of.0,
        rows: published.rows,
        rolled_back_to: published.rolled_back_to.map_or(0, |version| version.0),
        reused_from: published.reused.map_or(0, |reused| reused.version.0),
        sql: published.definition.sql.clone(),
        ..Default::default()
    }
}
