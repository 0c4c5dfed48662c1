//! LaunchService.

use tagma_core::{ErrorKind, access::Permission};
use tagma_delivery::{campaign::CampaignSpec, spec::DeliverySpec};
use tagma_proto::pb::delivery::v1::{
    self as pb, check_launch_request::Subject, launch_service_server::LaunchService,
};

use super::{super::leader_calls::served_by_leader, leader::person};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        delivery::LeaderEngine,
        launch::{ExportUse, Launch, check_launch},
    },
};

served_by_leader! { LaunchService;
    check_launch(pb::CheckLaunchRequest) => check;
    explain_campaign(pb::ExplainCampaignRequest) => explain;
}

async fn check(
    context: &Context,
    request: pb::CheckLaunchRequest,
) -> Result<pb::CheckLaunchResponse> {
    let checklist = match request.subject {
        Some(Subject::Audience(expr)) => check_launch(context, Launch::Audience(&expr)).await?,
        Some(Subject::Export(export)) => {
            let usage = ExportUse::requested(context, &export.purpose, export.third_party)?;
            check_launch(context, Launch::Export(&export.audience, usage)).await?
        }
        Some(Subject::DeliveryJson(json)) => {
            context.caller.require(Permission::Deliver)?;
            let spec = DeliverySpec::from_json(&json)?;
            context.delivery_access().await.check_delivery(&spec)?;
            check_launch(context, Launch::Delivery(&spec)).await?
        }
        Some(Subject::Campaign(name)) => {
            context.caller.require(Permission::Deliver)?;
            let engine = LeaderEngine::get(context).await?;
            let campaign = context.delivery_access().await.campaign(&engine, &name)?;
            let spec = CampaignSpec::parse_stored(&campaign.json)?;
            check_launch(context, Launch::Campaign(&spec)).await?
        }
        Some(Subject::ControlGroupPercent(_)) | None => {
            return Err(Error::new(ErrorKind::Invalid, "`subject` is required"));
        }
    };
    let checks = checklist.topics.into_iter().map(|(topic, found)| {
        let (warnings, warning_details) = tagma_proto::messages_to_wire(&found);
        pb::LaunchCheck {
            topic: topic.to_owned(),
            warnings,
            warning_details,
            unset: false,
        }
    });
    Ok(pb::CheckLaunchResponse {
        checks: checks.collect(),
        strict: checklist.is_strict,
        ..pb::CheckLaunchResponse::default()
    })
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
