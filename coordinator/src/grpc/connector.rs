//! ConnectorService. The leader serves every call, because it runs the connectors.

use serde_json::Value as Json;
use tagma_channels::Secret;
use tagma_core::LogIndex;
use tagma_load::connector::{
    ConnectorKind, KINDS, ResetRequest, SettingInfo, SettingType, Trigger,
};
use tagma_proto::pb::ingest::v1::{
    self as pb,
    connector_service_server::{ConnectorService, ConnectorServiceServer},
};
use tonic::service::Routes;

use super::{
    import::sample_database,
    rpc_table::{Handlers, rpc_table},
};
use crate::{
    clock::now_micros,
    error::Result,
    service::{
        Context,
        connector::{self, StoredConnector},
    },
};

pub(super) fn add_service(routes: Routes, context: &Context) -> Routes {
    routes.add_service(ConnectorServiceServer::new(Handlers::new(context)))
}

rpc_table! { ConnectorService for Context;
    quorum list_connectors(pb::ListConnectorsRequest) => list_connectors;
    quorum save_connector(pb::SaveConnectorRequest) => save_connector;
    quorum test_connector(pb::TestConnectorRequest) => test_connector;
    quorum sample_database(pb::SampleDatabaseRequest) => sample_database;
    quorum list_connector_requests(pb::ListConnectorRequestsRequest) => list_connector_requests;
    quorum propose_connector_mapping(pb::ProposeConnectorMappingRequest) => propose_mapping;
    quorum control_connector(pb::ControlConnectorRequest) => control_connector;
}

async fn list_connectors(
    context: &Context,
    _request: pb::ListConnectorsRequest,
) -> Result<pb::ListConnectorsResponse> {
    let stored = StoredConnector::all(&context.catalog())?.into_iter();
    let connectors = stored.map(|one| message(context, one)).collect();
    let kinds = KINDS.iter().copied().map(kind_message).collect();
    Ok(pb::ListConnectorsResponse { connectors, kinds })
}

async fn list_connector_requests(
    context: &Context,
    request: pb::ListConnectorRequestsRequest,
) -> Result<pb::ListConnectorRequestsResponse> {
    context.caller.note("name", &request.name);
    let recent = connector::inbound::recent_requests(context, &request.name)?;
    let requests = recent.into_iter().map(|one| pb::ConnectorRequest {
        time_unix_us: one.time,
        outcome: one.outcome.name().to_owned(),
        error_detail: one.error.as_ref().and_then(tagma_proto::message_detail),
        error: one.error.unwrap_or_default().text,
        body: String::from_utf8_lossy(&one.body).into_owned(),
    });
    Ok(pb::ListConnectorRequestsResponse {
        requests: requests.collect(),
    })
}

async fn propose_mapping(
    context: &Context,
    request: pb::ProposeConnectorMappingRequest,
) -> Result<pb::ProposeConnectorMappingResponse> {
    let proposed = connector::inbound::propose_mapping(context, &request.name, &request.sample);
    let (tables_yaml, document) = proposed.await?;
    Ok(pb::ProposeConnectorMappingResponse {
        tables_yaml,
        json: document.to_string(),
    })
}

async fn save_connector(
    context: &Context,
    request: pb::SaveConnectorRequest,
) -> Result<pb::SaveConnectorResponse> {
    let entered = request.secrets.into_iter();
    let entered = entered.map(|(name, value)| (name, Secret::new(value)));
    let (entered, revision) = (entered.collect(), LogIndex(request.revision));
    let index = connector::save(context, &request.json, revision, &entered).await?;
    Ok(pb::SaveConnectorResponse { log_index: index.0 })
}

async fn test_connector(
    context: &Context,
    request: pb::TestConnectorRequest,
) -> Result<pb::TestConnectorResponse> {
    let entered = request.secrets.into_iter();
    let entered = entered
        .map(|(name, value)| (name, Secret::new(value)))
        .collect();
    connector::contacts::test(context, &request.json, entered).await?;
    Ok(pb::TestConnectorResponse {})
}

async fn control_connector(
    context: &Context,
    request: pb::ControlConnectorRequest,
) -> Result<pb::ControlConnectorResponse> {
    let (name, action) = (&request.name, request.action.as_str());
    if action == "reset" {
        let reset = ResetRequest {
            position: Some(request.position).filter(|text| !text.trim().is_empty()),
            allows_duplicates: request.allow_duplicates,
        };
        connector::reset(context, name, reset).await?;
    } else {
        connector::control(context, name, action, request.allow_deletions).await?;
    }
    Ok(pb::ControlConnectorResponse {})
}

fn message(context: &Context, stored: StoredConnector) -> pb::Connector {
    let mut now = connector::status(context, &stored);
    let refusals = connector::inbound::Inboxes::shared(context).refusals(&stored);
    now.warnings.extend(refusals.warning(now_micros()));
    let document = stored.document;
    let totals = document.totals(&context.catalog());
    let (last_error_unix_us, last_error) = now.last_error.unzip();
    let lag_ms = |synced: i64| u64::try_from((now_micros() - synced) / 1_000).unwrap_or(0);
    let (warnings, warning_details) =
        tagma_proto::messages_to_wire(&[totals.warnings, now.warnings].concat());
    pb::Connector {
        name: document.name.to_string(),
        kind: document.kind().to_owned(),
        table: document.table.to_string(),
        source: document.location().to_owned(),
        json: Json::Object(document.keys).to_string(),
        revision: stored.revision.0,
        from_repository: stored.from_repository,
        state: now.state.name().to_owned(),
        rows: totals.rows,
        rejected: totals.rejected,
        suppressed: totals.suppressed,
        refused_requests: refusals.count,
        position: totals.position,
        backlog: now.backlog,
        lag_ms: now.synced.map(lag_ms),
        next_run_unix_us: now.next_run,
        last_error_detail: last_error.as_ref().and_then(tagma_proto::message_detail),
        last_error: last_error.unwrap_or_default().text,
        last_error_unix_us,
        warnings,
        warning_details,
        compared_unix_us: totals.compared,
        held_deletions: totals.held_deletions + now.held_deletions,
    }
}

fn kind_message(kind: &ConnectorKind) -> pb::ConnectorKind {
    let (trigger, schedule) = match kind.trigger {
        Trigger::Schedule(schedule) => ("schedule", schedule),
        Trigger::Stream => ("stream", ""),
        Trigger::Requests => ("requests", ""),
    };
    pb::ConnectorKind {
        name: kind.name.to_owned(),
        trigger: trigger.to_owned(),
        schedule: schedule.to_owned(),
        created_table: kind.created_table.unwrap_or_default().to_owned(),
        settings: kind.settings.iter().map(setting_message).collect(),
    }
}

fn setting_message(setting: &SettingInfo) -> pb::ConnectorSetting {
    let (value_type, choices): (&str, &[&str]) = match setting.value {
        SettingType::Text => ("text", &[]),
        SettingType::Lines => ("lines", &[]),
        SettingType::Secret => ("secret", &[]),
        SettingType::Flag => ("flag", &[]),
        SettingType::List => ("list", &[]),
        SettingType::Map => ("map", &[]),
        SettingType::Choice(choices) => ("choice", choices),
    };
    pb::ConnectorSetting {
        name: setting.name.to_owned(),
        r#type: value_type.to_owned(),
        choices: choices.iter().map(|word| (*word).to_owned()).collect(),
        required: setting.is_required,
        advanced: setting.is_advanced,
        example: setting.example.to_owned(),
    }
}
