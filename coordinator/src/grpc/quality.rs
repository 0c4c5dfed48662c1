//! `QualityService` over gRPC, and profiles of files on the wire.

use tagma_core::{
    quality::{self, Reason},
    schema::{ColumnType, Name},
};
use tagma_proto::pb::ingest::v1::{
    ColumnProfile, Drift, FileProfile, FrequentValue, IdentifierCoverage, ListQualityRequest,
    ListQualityResponse, LoadQuality, RefusedRows, quality_service_server::QualityService,
};
use tonic::{Request, Response, Status};

use super::{
    convert::{invalid, status},
    guard::PerCaller,
};
use crate::service::{self, EvaluatedLoad};

/// The service on the wire.
pub(super) struct Quality {
    service: PerCaller<service::QualityService>,
}

impl Quality {
    pub(super) fn new(service: PerCaller<service::QualityService>) -> Self {
        Self { service }
    }
}

#[tagma_macros::async_impl]
impl QualityService for Quality {
    async fn list_quality(
        &self,
        request: Request<ListQualityRequest>,
    ) -> Result<Response<ListQualityResponse>, Status> {
        let service = self.service.of(&request)?;
        let table = request.into_inner().table;
        let loads = service.list(&table).await.map_err(status)?;
        let loads = loads.into_iter().map(judged).collect();
        let warnings = service.warnings(&table).await;
        let (warnings, warning_details) = tagma_proto::messages_to_wire(&warnings);
        let proposed_sensitive = service.proposed_sensitive(&table).await;
        Ok(Response::new(ListQualityResponse {
            loads,
            warnings,
            proposed_sensitive,
            warning_details,
        }))
    }
}

/// A load on the wire.
pub(super) fn judged(judged: EvaluatedLoad) -> LoadQuality {
    let EvaluatedLoad {
        table,
        quality,
        previous,
        drift,
    } = judged;
    let (previous_producer, previous_file) =
        previous.map_or((0, String::new()), |(id, file)| (id.0, file));
    let counts = &quality.counts;
    let identifiers = counts
        .identifiers
        .iter()
        .map(|(kind, of)| IdentifierCoverage {
            r#type: kind.to_string(),
            rows: counts.rows,
            usable: of.usable,
            blocked: of.blocked,
            invalid: of.invalid,
        });
    LoadQuality {
        producer: quality.load.0,
        table: table.to_string(),
        log_index: quality.index.0,
        finished_unix_us: quality.at,
        rows: quality.rows,
        rejected: quality.rejected,
        created: quality.created,
        suppressed: quality.counts.suppressed,
        identifiers: identifiers.collect(),
        previous_producer,
        previous_file,
        drift: drift.iter().map(flagged).collect(),
        refused: refused(quality.refused()),
        profile: Some(profile(quality.profile)),
        file: quality.file,
    }
}

fn flagged(drift: &quality::Drift) -> Drift {
    Drift {
        rule: drift.rule.name().to_owned(),
        subject: drift
            .subject
            .as_ref()
            .map(Name::to_string)
            .unwrap_or_default(),
        before: drift.before.text.clone(),
        now: drift.now.text.clone(),
        before_detail: tagma_proto::message_detail(&drift.before),
        now_detail: tagma_proto::message_detail(&drift.now),
        message: drift.to_string(),
    }
}

fn refused(reasons: impl IntoIterator<Item = (Reason, u64)>) -> Vec<RefusedRows> {
    let reasons = reasons.into_iter();
    let rows = reasons.map(|(reason, rows)| RefusedRows {
        reason: reason.name().to_owned(),
        rows,
    });
    rows.collect()
}

fn profile(profile: quality::FileProfile) -> FileProfile {
    let columns = profile.columns.into_iter().map(|column| {
        let top = column.top.into_iter();
        let top = top.map(|(value, rows)| FrequentValue { value, rows });
        ColumnProfile {
            name: column.name.to_string(),
            r#type: column.column_type.to_string(),
            is_identifier: column.is_identifier,
            nulls: column.nulls,
            refused: column.refused,
            unlike: column.unlike,
            distinct: column.distinct,
            is_exact: column.is_exact,
            min: column.min,
            max: column.max,
            top: top.collect(),
        }
    });
    FileProfile {
        rows: profile.rows,
        refused: refused(profile.refused),
        columns: columns.collect(),
        columns_left_out: profile.columns_left_out,
    }
}

/// A client's profile.
pub(super) fn told(profile: FileProfile) -> Result<quality::FileProfile, Status> {
    let mut columns = Vec::with_capacity(profile.columns.len());
    for column in profile.columns {
        let name = Name::new(&column.name).map_err(|error| invalid(error.to_string()))?;
        let top = column.top.into_iter();
        columns.push(quality::ColumnProfile {
            name,
            // The catalog knows better.
            column_type: ColumnType::Text,
            is_identifier: column.is_identifier,
            nulls: column.nulls,
            refused: column.refused,
            unlike: column.unlike,
            distinct: column.distinct,
            is_exact: column.is_exact,
            min: column.min,
            max: column.max,
            top: top
                .map(|frequent| (frequent.value, frequent.rows))
                .collect(),
        });
    }
    let refused = profile.refused.into_iter();
    Ok(quality::FileProfile {
        rows: profile.rows,
        refused: refused
            .map(|refused| (Reason::named(&refused.reason), refused.rows))
            .collect(),
        columns,
        columns_left_out: profile.columns_left_out,
    })
}
