//! CampaignService.

use tagma_delivery::campaign::{CampaignInfo, CampaignSpec, approval_warning};
use tagma_proto::pb::delivery::v1 as pb;

use super::{approvals, campaign_progress};
use crate::{
    error::Result,
    grpc::convert::{warning_details, warning_texts},
    service::{
        Context, authorize_running_edit,
        delivery::LeaderEngine,
        launch::{Launch, campaign_warnings, enforce_launch_check},
        policy::refuse_deprecated_in_campaign,
    },
};

pub(super) async fn list_campaigns(
    context: &Context,
    _: pb::ListCampaignsRequest,
) -> Result<pb::ListCampaignsResponse> {
    let engine = LeaderEngine::get(context).await?;
    let access = context.delivery_access().await;
    let all = engine.list_campaigns()?.into_iter();
    let visible = all.filter(|one| access.sees_campaign(one));
    let campaigns = visible.map(|mut one| {
        one.versions.clear();
        campaign(context, one)
    });
    let campaigns = campaigns.collect();
    Ok(pb::ListCampaignsResponse { campaigns })
}

pub(super) async fn get_campaign(
    context: &Context,
    request: pb::GetCampaignRequest,
) -> Result<pb::GetCampaignResponse> {
    let engine = LeaderEngine::get(context).await?;
    let access = context.delivery_access().await;
    let info = access.campaign(&engine, &request.name)?;
    let warnings = campaign_warnings(context, &info).await;
    let caps = engine.campaign_caps_warnings(&info);
    let (mut texts, mut details) = tagma_proto::messages_to_wire(&caps);
    texts.extend(warning_texts(&warnings));
    details.extend(warning_details(&warnings));
    let campaign = Some(pb::Campaign {
        warnings: texts,
        warning_details: details,
        ..campaign(context, info)
    });
    Ok(pb::GetCampaignResponse { campaign })
}

pub(super) async fn save_campaign(
    context: &Context,
    request: pb::SaveCampaignRequest,
) -> Result<pb::SaveCampaignResponse> {
    let engine = LeaderEngine::get(context).await?;
    let access = context.delivery_access().await;
    let spec = CampaignSpec::parse(&request.json)?;
    access.authorize_campaign_edit(&engine, &spec.name)?;
    access.check_campaign(&spec)?;
    refuse_deprecated_in_campaign(context, &spec).await?;
    authorize_running_edit(context, &spec).await?;
    let (author, json) = (context.author(), &request.json);
    let (saved, edit) = if request.dry_run {
        (None, engine.plan_campaign(&author, json).await?)
    } else {
        // Stores the sensitivity label first: the campaign's outcome rows must keep the sensitivity
        // of inputs that this edit removes.
        context.store_outcome_labels().await?;
        let saved = engine.save_campaign_as(&author, context.creator(), json, request.revision);
        let (saved, edit) = saved.await?;
        (Some(saved), edit)
    };
    let mut warnings = Vec::from_iter(access.task_warning(&spec));
    warnings.extend(approval_warning(context.catalog().records.iter(), &spec)?);
    let (warnings, warning_details) = tagma_proto::messages_to_wire(&warnings);
    Ok(pb::SaveCampaignResponse {
        campaign: saved.map(|saved| campaign(context, saved)),
        edit: Some(campaign_progress::edit(edit)),
        warnings,
        warning_details,
    })
}

pub(super) async fn control_campaign(
    context: &Context,
    request: pb::ControlCampaignRequest,
) -> Result<pb::ControlCampaignResponse> {
    let engine = LeaderEngine::get(context).await?;
    let access = context.delivery_access().await;
    let known = access.controlled_campaign(&engine, &request.name)?;
    if request.action == "start" {
        access.check_campaign(&CampaignSpec::parse(&known.json)?)?;
    }
    let mut warnings = Vec::new();
    if request.action == "start" && known.started.is_none() {
        let spec = CampaignSpec::parse(&known.json)?;
        warnings = enforce_launch_check(context, Launch::Campaign(&spec)).await?;
    } else if ["start", "resume"].contains(&request.action.as_str()) {
        warnings = engine.campaign_caps_warnings(&known);
    }
    let (warnings, warning_details) = tagma_proto::messages_to_wire(&warnings);
    let (author, name) = (context.author(), &request.name);
    let changed = match request.action.as_str() {
        action @ ("admit" | "discard") => {
            let people_max = Some(request.held_people).filter(|&people| people > 0);
            let admit = action == "admit";
            engine.decide_held_entries(name, admit, people_max).await?
        }
        action @ ("approve" | "reject") => {
            let approval = known.approval.as_ref();
            let review = approvals::review(context, action, request.review, approval)?;
            engine.review_campaign(name, &review).await?
        }
        "move" => engine.move_to_current_version(name).await?,
        action => engine.control_campaign(&author, name, action).await?,
    };
    let campaign = Some(campaign(context, changed));
    Ok(pb::ControlCampaignResponse {
        campaign,
        warnings,
        warning_details,
    })
}

fn campaign(context: &Context, info: CampaignInfo) -> pb::Campaign {
    let steps = info.steps.into_iter().map(campaign_progress::step);
    let versions = info.versions.into_iter().map(campaign_progress::version);
    pb::Campaign {
        name: info.name,
        title: info.title,
        json: info.json,
        revision: info.revision,
        origin: info.origin,
        state: info.state.name().to_owned(),
        problem_detail: tagma_proto::message_detail(&info.problem),
        problem: info.problem.text,
        author: info.author,
        creator: info.creator.map(|one| one.actor).unwrap_or_default(),
        started_unix_us: info.started,
        next_start_unix_us: info.next_start,
        entered: info.entered,
        active: info.active,
        entered_expr: info.entered_expr,
        too_old: info.too_old,
        warnings: Vec::new(),
        warning_details: Vec::new(),
        steps: steps.collect(),
        version: info.version.into(),
        versions: versions.collect(),
        movable_people: info.movable_people,
        is_moving: info.is_moving,
        approval: info.approval.map(|one| approvals::approval(context, one)),
        simulated: info.simulated,
        held_entries: info.held_entries.map(|held| pb::HeldEntries {
            people: held.people,
            expr: held.expr,
            since_unix_us: held.since,
            cause: held.cause.name().to_owned(),
        }),
    }
}
