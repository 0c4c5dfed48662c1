//! DeliveryPolicyService.

use tagma_core::{ErrorKind, message, schema::Name};
use tagma_delivery::{
    DeliveryPolicy,
    consent::{ConsentColumn, Medium},
};
use tagma_proto::pb::delivery::v1::{
    self as pb, delivery_policy_service_server::DeliveryPolicyService,
};

use super::super::rpc_table::rpc_table;
use crate::{
    error::{Error, Result},
    service::{
        Context,
        delivery::{
            LeaderEngine, list_consent_columns, record_unstored_refusals, set_consent_column,
        },
    },
};

rpc_table! { DeliveryPolicyService for Context;
    quorum get_delivery_policy(pb::GetDeliveryPolicyRequest) => get;
    quorum set_delivery_policy(pb::SetDeliveryPolicyRequest) => set;
    quorum list_consent_columns(pb::ListConsentColumnsRequest) => list_columns;
    quorum set_consent_column(pb::SetConsentColumnRequest) => set_column;
    quorum record_held_refusals(pb::RecordHeldRefusalsRequest) => record_held;
}

async fn get(
    context: &Context,
    _: pb::GetDeliveryPolicyRequest,
) -> Result<pb::GetDeliveryPolicyResponse> {
    let engine = LeaderEngine::get(context).await?;
    let policy = Some(to_wire(engine.versioned_delivery_policy()?));
    Ok(pb::GetDeliveryPolicyResponse { policy })
}

async fn set(
    context: &Context,
    request: pb::SetDeliveryPolicyRequest,
) -> Result<pb::SetDeliveryPolicyResponse> {
    let engine = LeaderEngine::get(context).await?;
    let policy = DeliveryPolicy::from_json(&request.json)?;
    context.caller.note("policy", policy.to_json());
    if policy.approve_above.is_some() && context.access.is_none() {
        let message = message!(
            "approval_needs_auth",
            "`approve_above` requires a second user: start the server with --auth"
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    engine.set_delivery_policy(policy, request.revision).await?;
    let policy = Some(to_wire(engine.versioned_delivery_policy()?));
    Ok(pb::SetDeliveryPolicyResponse { policy })
}

fn to_wire((policy, revision): (DeliveryPolicy, u64)) -> pb::DeliveryPolicy {
    let json = policy.to_json();
    pb::DeliveryPolicy { json, revision }
}

fn name(text: &str) -> Result<Name> {
    Name::new(text).map_err(|error| Error::wrap(ErrorKind::Invalid, &error))
}

async fn list_columns(
    context: &Context,
    request: pb::ListConsentColumnsRequest,
) -> Result<pb::ListConsentColumnsResponse> {
    let optional = |text: &str| (!text.is_empty()).then(|| name(text)).transpose();
    let table = optional(&request.table)?;
    let extra = optional(&request.column)?;
    let mut columns = Vec::new();
    for listed in list_consent_columns(context, table, extra, request.unbound_only).await? {
        let column = listed.column;
        let state = match (listed.is_proposal, column.is_ignored) {
            (true, _) => "unbound",
            (_, true) => "ignored",
            _ => "bound",
        };
        let values = listed
            .values
            .into_iter()
            .map(|(value, rows)| pb::ConsentValue { value, rows });
        columns.push(pb::ConsentColumn {
            table: column.table.into(),
            column: column.column.into(),
            state: state.to_owned(),
            medium: column.medium.name().to_owned(),
            topic: column.topic,
            agrees: column.agrees.into_iter().collect(),
            blank_agrees: column.blank_agrees,
            latest_row: column.latest_row,
            values: values.collect(),
        });
    }
    Ok(pb::ListConsentColumnsResponse { columns })
}

async fn set_column(
    context: &Context,
    request: pb::SetConsentColumnRequest,
) -> Result<pb::SetConsentColumnResponse> {
    let given = request.column.unwrap_or_default();
    let is_state = ["bound", "ignored", "unbound"].contains(&given.state.as_str());
    let medium = Medium::ALL
        .into_iter()
        .find(|one| given.medium.is_empty() || one.name() == given.medium);
    let Some(medium) = medium.filter(|_| is_state) else {
        let message = "`state` must be bound, ignored or unbound, and `medium` all, email, sms, \
                       call, wechat or push";
        return Err(Error::new(ErrorKind::Invalid, message));
    };
    let column = ConsentColumn {
        table: name(&given.table)?,
        column: name(&given.column)?,
        is_ignored: given.state == "ignored",
        medium,
        topic: given.topic,
        agrees: given
            .agrees
            .iter()
            .map(|one| one.trim().to_lowercase())
            .collect(),
        blank_agrees: given.blank_agrees,
        latest_row: given.latest_row,
    };
    let warnings = set_consent_column(context, column, given.state == "unbound").await?;
    crate::service::archive::sync_refusals(context).await?;
    let (warnings, warning_details) = tagma_proto::messages_to_wire(&warnings);
    Ok(pb::SetConsentColumnResponse {
        warnings,
        warning_details,
    })
}

async fn record_held(
    context: &Context,
    request: pb::RecordHeldRefusalsRequest,
) -> Result<pb::RecordHeldRefusalsResponse> {
    let table = name(&request.table)?;
    context.caller.note("table", table.to_string());
    record_unstored_refusals(context, &table, request.rows, false).await?;
    Ok(pb::RecordHeldRefusalsResponse {})
}
