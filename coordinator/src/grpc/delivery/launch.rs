//! LaunchService.

use tagma_core::{ErrorKind, Message, access::Permission};
use tagma_delivery::{campaign::CampaignSpec, spec::DeliverySpec};
use tagma_proto::pb::delivery::v1::{
    self as pb, check_launch_request::Subject, launch_service_server::LaunchService,
};

use super::{
    super::rpc_table::rpc_table,
    deliveries::{plan_to_wire, plan_with_suggestions},
    leader::person,
};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        delivery::LeaderEngine,
        launch::{Checklist, ExportUse, Launch, check_control_group, check_launch, plan_actions},
        policy::refuse_deprecated_in_delivery,
    },
};

rpc_table! { LaunchService for Context;
    quorum check_launch(pb::CheckLaunchRequest) => check;
    quorum explain_campaign(pb::ExplainCampaignRequest) => explain;
}

async fn check(
    context: &Context,
    request: pb::CheckLaunchRequest,
) -> Result<pb::CheckLaunchResponse> {
    let with_actions = request.with_actions;
    match request.subject {
        Some(Subject::Audience(expr)) => summary(context, Launch::Audience(&expr), false).await,
        Some(Subject::Export(export)) => {
            let usage = ExportUse::requested(
                context,
                &export.purpose,
                export.third_party,
                export.internal,
            )?;
            let usage = usage.with_columns(context, &export.with, &export.identifiers);
            let launch = Launch::Export(&export.audience, usage.await?);
            summary(context, launch, with_actions).await
        }
        Some(Subject::DeliveryJson(json)) => {
            context.caller.require(Permission::Deliver)?;
            let spec = DeliverySpec::from_json(&json)?;
            context.delivery_access().await.check_delivery(&spec)?;
            if with_actions {
                context.caller.note("channel", &spec.channel);
                context.caller.note_query(|| spec.audience.clone());
                refuse_deprecated_in_delivery(context, &spec).await?;
            }
            summary(context, Launch::Delivery(&spec), with_actions).await
        }
        Some(Subject::Campaign(name)) => {
            context.caller.require(Permission::Deliver)?;
            context.caller.note("name", &name);
            let engine = LeaderEngine::get(context).await?;
            let campaign = context.delivery_access().await.campaign(&engine, &name)?;
            let spec = CampaignSpec::parse_stored(&campaign.json)?;
            summary(context, Launch::Campaign(&spec), with_actions).await
        }
        Some(Subject::ControlGroupPercent(percent)) => {
            context.caller.require(Permission::ManagePolicy)?;
            Ok(checks(check_control_group(context, percent).await?))
        }
        None => Err(Error::new(ErrorKind::Invalid, "`subject` is required")),
    }
}

async fn summary(
    context: &Context,
    launch: Launch<'_>,
    with_actions: bool,
) -> Result<pb::CheckLaunchResponse> {
    let mut response = checks(check_launch(context, launch).await?);
    if !with_actions {
        // The command that follows the check has its own audit record.
        context.caller.skip_outcome();
        return Ok(response);
    }
    let planned = plan_actions(context, launch).await?;
    response.facts = planned.facts.iter().map(line).collect();
    response.errors = planned.error.iter().map(line).collect();
    for action in planned.actions {
        let plan = match launch {
            Launch::Delivery(spec) => plan_with_suggestions(context, spec, action.plan).await?,
            _ => plan_to_wire(action.plan),
        };
        response.actions.push(pb::LaunchAction {
            title: Some(line(&action.title)),
            plan: Some(plan),
            facts: action.facts.iter().map(line).collect(),
        });
    }
    Ok(response)
}

fn checks(checklist: Checklist) -> pb::CheckLaunchResponse {
    let checks = checklist.topics.iter().map(|(topic, found)| {
        let (warnings, warning_details) = tagma_proto::messages_to_wire(found);
        pb::LaunchCheck {
            topic: (*topic).to_owned(),
            warnings,
            warning_details,
            unset: checklist.unset.contains(topic),
        }
    });
    pb::CheckLaunchResponse {
        checks: checks.collect(),
        strict: checklist.is_strict,
        ..pb::CheckLaunchResponse::default()
    }
}

fn line(message: &Message) -> pb::LaunchLine {
    pb::LaunchLine {
        text: message.text.clone(),
        detail: tagma_proto::message_detail(message),
    }
}

async fn explain(
    context: &Context,
    request: pb::ExplainCampaignRequest,
) -> Result<pb::ExplainCampaignResponse> {
    let engine = LeaderEngine::get(context).await?;
    let campaign = context
        .delivery_access()
        .await
        .campaign(&engine, &request.name)?;
    let oneid = person(request.oneid)?;
    context.caller.note("oneid", oneid);
    let facts = engine
        .explain_campaign(&context.author(), &campaign, oneid)
        .await?;
    context.spend_people(&[oneid]).await?;
    let facts = facts
        .into_iter()
        .map(|(time_unix_us, fact)| pb::CampaignFact {
            time_unix_us,
            detail: tagma_proto::message_detail(&fact),
            text: fact.text,
        });
    Ok(pb::ExplainCampaignResponse {
        facts: facts.collect(),
    })
}
