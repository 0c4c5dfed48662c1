//! ScheduledExportService. The leader serves every call, because it runs the exports.

use tagma_core::{Message, document::ToDocument};
use tagma_exports::{Export, Failure, Snapshot};
use tagma_proto::pb::export::v1::{
    self as pb,
    scheduled_export_service_server::{ScheduledExportService, ScheduledExportServiceServer},
};
use tonic::service::Routes;

use super::rpc_table::{Handlers, rpc_table};
use crate::{
    clock::now_micros,
    error::Result,
    service::{
        Context,
        snapshots::{self, VisibleExports},
    },
};

pub(super) fn add_service(routes: Routes, context: &Context) -> Routes {
    routes.add_service(ScheduledExportServiceServer::new(Handlers::new(context)))
}

rpc_table! { ScheduledExportService for Context;
    quorum list_scheduled_exports(pb::ListScheduledExportsRequest) => list_exports;
    quorum control_scheduled_export(pb::ControlScheduledExportRequest) => control_export;
}

async fn list_exports(
    context: &Context,
    _request: pb::ListScheduledExportsRequest,
) -> Result<pb::ListScheduledExportsResponse> {
    let visible = snapshots::list(context).await?;
    let mut exports = Vec::new();
    for export in &visible.exports {
        let warnings = visible.warnings(context, export).await;
        exports.push(message(context, &visible, export, &warnings));
    }
    Ok(pb::ListScheduledExportsResponse { exports })
}

async fn control_export(
    context: &Context,
    request: pb::ControlScheduledExportRequest,
) -> Result<pb::ControlScheduledExportResponse> {
    let request = snapshots::control(context, &request.name, &request.action).await?;
    Ok(pb::ControlScheduledExportResponse { request })
}

fn message(
    context: &Context,
    visible: &VisibleExports,
    export: &Export,
    warnings: &[Message],
) -> pb::ScheduledExport {
    let (state, definition) = (&export.state, export.definition());
    let document = definition.map(ToDocument::to_document);
    let max_age = definition.map_or(0, |definition| definition.max_age.micros());
    let error = |failure: &Failure| {
        let message = visible.message(failure);
        pb::ExportError {
            detail: tagma_proto::message_detail(&message),
            message: message.text,
            time_unix_us: failure.time,
        }
    };
    let snapshot = |one: &Snapshot| {
        let skipped = one.skipped_segments.iter();
        let skipped = skipped.filter(|name| visible.shows_segment(name));
        pb::ExportSnapshot {
            location: format!("{}/{}/{}", one.destination.location, export.name, one.id),
            log_index: one.index.0,
            as_of_unix_us: one.as_of.0,
            expires_unix_us: one.as_of.0 + max_age,
            people: one.people,
            omitted_people: one.omitted_people,
            size_bytes: one.bytes,
            skipped_segments: skipped.map(ToString::to_string).collect(),
        }
    };
    let author = export.document.as_ref().map(|one| one.author.name.clone());
    let (warnings, warning_details) = tagma_proto::messages_to_wire(warnings);
    pb::ScheduledExport {
        name: export.name.to_string(),
        state: export.state_name().to_owned(),
        json: document
            .as_ref()
            .map(|one| one.to_json())
            .unwrap_or_default(),
        yaml: document
            .as_ref()
            .map(|one| one.to_yaml())
            .unwrap_or_default(),
        author: author.unwrap_or_default(),
        next_run_unix_us: export.next_run(&context.catalog(), now_micros()),
        snapshots: state.complete().map(snapshot).collect(),
        last_error: state.failure.as_ref().map(error),
        expiry_error: state.expiry_failure.as_ref().map(error),
        finished_request: state.finished_request,
        warnings,
        warning_details,
    }
}
