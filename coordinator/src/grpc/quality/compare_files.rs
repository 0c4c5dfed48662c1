//! `QualityService.CompareFiles` on the wire.

use tagma_core::{catalog::ProducerId, time::print_date};
use tagma_journal::ExportFacts;
use tagma_proto::pb::ingest::v1::{
    CompareFilesRequest, CompareFilesResponse, DateRange, RangeChange,
};
use tonic::{Status, Streaming};

use crate::{
    grpc::{
        catalog::parse_name,
        convert::{invalid, status},
    },
    service::{ComparedExport, Context, ExportComparison},
};

pub(super) async fn compare_files(
    context: &Context,
    mut messages: Streaming<CompareFilesRequest>,
) -> Result<CompareFilesResponse, Status> {
    let first = messages.message().await?;
    let first = first.ok_or_else(|| invalid("the first message must name a table"))?;
    let facts = ExportFacts {
        rejected: first.rejected,
        is_older: first.is_older,
        is_newer: first.is_newer,
        awaits_cover: first.awaits_cover,
        kept: first.kept_loads.iter().copied().map(ProducerId).collect(),
    };
    let table = parse_name(&first.table)?;
    let only_adds = first.only_adds;
    let mut comparison = ExportComparison::open(context, &table, facts)
        .await
        .map_err(status)?;
    let mut next = Some(first);
    while let Some(message) = next {
        if !message.rows_ipc.is_empty() {
            comparison
                .add(message.file, message.rows_ipc)
                .await
                .map_err(status)?;
        }
        next = messages.message().await?;
    }
    Ok(response(
        comparison.finish(only_adds).await.map_err(status)?,
    ))
}

fn response(
    ComparedExport {
        columns,
        orders,
        files,
    }: ComparedExport,
) -> CompareFilesResponse {
    let reason = files.reason();
    let ranges = files.days.into_iter().map(|days| DateRange {
        first_day: print_date(days.first),
        last_day: print_date(days.last),
        scope: days.values,
    });

    let change = RangeChange {
        ranges: ranges.collect(),
        total: files.total,
        deleted: files.deleted,
        added: files.added,
        held: files.hold.map_or("", |hold| hold.name()).to_owned(),
        detail: reason.as_ref().and_then(tagma_proto::message_detail),
        message: reason.map(|reason| reason.text).unwrap_or_default(),
        parent: orders
            .filter(|_| files.covers)
            .map(|name| name.to_string())
            .unwrap_or_default(),
    };
    CompareFilesResponse {
        columns: columns.iter().map(ToString::to_string).collect(),
        covers: files.covers,
        change: Some(change),
    }
}
