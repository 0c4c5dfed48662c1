//! `QualityService` over gRPC, and profiles of files on the wire.

mod compare_files;
mod load_effect;
mod row_check;
mod table_problems;

use tagma_core::{
    quality::{self, Reason},
    schema::{ColumnType, Name},
};
use tagma_proto::pb::ingest::v1::{
    self as pb, ColumnProfile, Drift, FileProfile, FrequentValue, IdentifierCoverage,
    ListQualityRequest, ListQualityResponse, LoadQuality, RefusedRows,
    quality_service_server::QualityService,
};
use tonic::{Request, Response, Status, Streaming};

use super::{
    convert::{invalid, status, table_problem_to_wire},
    forward::Forwarder,
    guard::{PerCaller, caller},
};
use crate::service::{self, Context, EvaluatedLoad};

/// The gRPC handlers of `QualityService`.
pub(super) struct Quality {
    service: PerCaller<service::QualityService>,
    context: Context,
    forwarder: Forwarder,
}

impl Quality {
    pub(super) fn new(context: &Context) -> Self {
        Self {
            service: PerCaller::new(context, service::QualityService::new),
            context: context.clone(),
            forwarder: Forwarder::new(context),
        }
    }
}

#[tagma_macros::async_impl]
impl QualityService for Quality {
    async fn list_quality(
        &self,
        request: Request<ListQualityRequest>,
    ) -> Result<Response<ListQualityResponse>, Status> {
        let service = self.service.of(&request)?;
        let context = self.context.acting_for(caller(&request)?);
        let table = request.into_inner().table;
        let loads = service.list(&table).await.map_err(status)?;
        let loads = loads.into_iter().map(judged).collect();
        let warnings = service.warnings(&table).await;
        let (warnings, warning_details) = tagma_proto::messages_to_wire(&warnings);
        let proposed_sensitive = service.proposed_sensitive(&table).await;
        let problems = service::list_problems(&context, &table).await;
        Ok(Response::new(ListQualityResponse {
            loads,
            warnings,
            proposed_sensitive,
            warning_details,
            problems: problems.iter().map(table_problem_to_wire).collect(),
        }))
    }

    async fn settle_problem(
        &self,
        request: Request<pb::SettleProblemRequest>,
    ) -> Result<Response<pb::SettleProblemResponse>, Status> {
        let context = self.context.acting_for(caller(&request)?);
        let here = |request| table_problems::settle_problem(&context, request);
        self.forwarder.led(request, here).await
    }

    async fn compare_files(
        &self,
        request: Request<Streaming<pb::CompareFilesRequest>>,
    ) -> Result<Response<pb::CompareFilesResponse>, Status> {
        let context = self.context.acting_for(caller(&request)?);
        let response = compare_files::compare_files(&context, request.into_inner()).await;
        response.map(Response::new)
    }

    async fn compute_row_keys(
        &self,
        request: Request<pb::ComputeRowKeysRequest>,
    ) -> Result<Response<pb::ComputeRowKeysResponse>, Status> {
        let service = self.service.of(&request)?;
        let keys = service.row_keys(&request.get_ref().rows).map_err(status)?;
        Ok(Response::new(pb::ComputeRowKeysResponse { keys }))
    }

    async fn check_rows(
        &self,
        request: Request<pb::CheckRowsRequest>,
    ) -> Result<Response<pb::CheckRowsResponse>, Status> {
        let context = self.context.acting_for(caller(&request)?);
        let response = row_check::check_rows(&context, request.into_inner()).await;
        response.map(Response::new)
    }

    async fn get_load_effect(
        &self,
        request: Request<pb::GetLoadEffectRequest>,
    ) -> Result<Response<pb::GetLoadEffectResponse>, Status> {
        let service = self.service.of(&request)?;
        let response = load_effect::get_load_effect(&service, request.into_inner()).await;
        response.map(Response::new)
    }
}

/// Converts an evaluated load to its wire form.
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

/// Converts a file profile that a client has sent.
pub(super) fn told(profile: FileProfile) -> Result<quality::FileProfile, Status> {
    let mut columns = Vec::with_capacity(profile.columns.len());
    for column in profile.columns {
        let name = Name::new(&column.name).map_err(|error| invalid(error.to_string()))?;
        let top = column.top.into_iter();
        columns.push(quality::ColumnProfile {
            name,
            // A placeholder: the column's real type comes from the catalog.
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
