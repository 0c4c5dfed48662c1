//! DeliveryService, except for reports.

use tagma_core::{OneId, access::Permission};
use tagma_delivery::{
    Action, DeliveryPlan, DeliveryView, OutcomeCount, TestSend, spec::DeliverySpec,
};
use tagma_proto::pb::delivery::v1 as pb;

use super::{approvals, channels::mode, leader::person};
use crate::{
    error::Result,
    grpc::convert::non_empty,
    service::{
        Context,
        delivery::LeaderEngine,
        launch::{Launch, delivery_warnings, enforce_launch_check, reject_ambiguous},
        policy::refuse_deprecated_in_delivery,
    },
};

pub(super) async fn plan_delivery(
    context: &Context,
    request: pb::PlanDeliveryRequest,
) -> Result<pb::PlanDeliveryResponse> {
    let engine = LeaderEngine::get(context).await?;
    let spec = DeliverySpec::from_json(&request.json)?;
    context.delivery_access().await.check_delivery(&spec)?;
    refuse_deprecated_in_delivery(context, &spec).await?;
    reject_ambiguous(context, Launch::Delivery(&spec)).await?;
    let plan = engine.plan_delivery(&context.author(), &spec).await?;
    plan_with_suggestions(context, &spec, plan).await
}

/// The dry run of a send or a sync, with the settings that are worth adding.
pub(super) async fn plan_with_suggestions(
    context: &Context,
    spec: &DeliverySpec,
    plan: DeliveryPlan,
) -> Result<pb::PlanDeliveryResponse> {
    let engine = LeaderEngine::get(context).await?;
    let author = context.author();
    let mut suggestions = engine.delay_suggestions(&author, spec).await?;
    let limits = engine.limit_suggestions(&author, spec, plan.audience);
    suggestions.extend(limits.await?);
    let (suggestions, suggestion_details) = tagma_proto::messages_to_wire(&suggestions);
    Ok(pb::PlanDeliveryResponse {
        suggestions,
        suggestion_details,
        ..plan_to_wire(plan)
    })
}

pub(super) fn plan_to_wire(plan: DeliveryPlan) -> pb::PlanDeliveryResponse {
    let coupons = plan.coupons.into_iter().map(|need| pb::CouponNeed {
        pool: need.pool,
        needed: need.needed,
        available: need.available,
    });
    pb::PlanDeliveryResponse {
        coupons: coupons.collect(),
        audience: plan.audience,
        removed: plan.removed.into_iter().map(outcome_count).collect(),
        recipients: plan.recipients,
        ends_unix_us: plan.ends_at,
        cost: plan.cost,
        send_unix_us: plan.send_at,
        needs_approval: plan.needs_approval,
        simulated: plan.simulated,
        ..pb::PlanDeliveryResponse::default()
    }
}

pub(super) async fn preview_message(
    context: &Context,
    request: pb::PreviewMessageRequest,
) -> Result<pb::PreviewMessageResponse> {
    let engine = LeaderEngine::get(context).await?;
    let spec = DeliverySpec::from_json(&request.json)?;
    let (author, oneid) = (context.author(), optional_person(request.oneid)?);
    let variant = non_empty(request.variant);
    let preview = engine
        .preview(&author, &spec, oneid, variant.as_deref())
        .await?;
    context.spend_people(&[preview.oneid]).await?;
    Ok(pb::PreviewMessageResponse {
        oneid: preview.oneid.get(),
        variant: preview.variant,
        content: preview.content.into_iter().collect(),
        request: if context.caller.allows(Permission::ManageChannels) {
            preview.request
        } else {
            String::new()
        },
        skip_reason: preview.skip_reason,
        sms: preview.sms.map(super::messages::sms),
    })
}

pub(super) async fn send_test(
    context: &Context,
    request: pb::SendTestRequest,
) -> Result<pb::SendTestResponse> {
    let engine = LeaderEngine::get(context).await?;
    let spec = DeliverySpec::from_json(&request.json)?;
    let mut oneid = optional_person(request.oneid)?;
    if context.has_people_budget() {
        let preview = engine
            .preview(&context.author(), &spec, oneid, None)
            .await?;
        context.spend_people(&[preview.oneid]).await?;
        oneid = Some(preview.oneid);
    }
    let test = TestSend {
        address: request.address,
        staff: non_empty(request.staff),
        oneid,
        variant: non_empty(request.variant),
        conceals_result: context.authorize_addresses().is_err(),
    };
    let (outcome, reason) = engine.send_test(&context.author(), &spec, &test).await?;
    let outcome = outcome.name().to_owned();
    Ok(pb::SendTestResponse {
        outcome,
        reason_detail: tagma_proto::message_detail(&reason),
        reason: reason.text,
    })
}

pub(super) async fn create_delivery(
    context: &Context,
    request: pb::CreateDeliveryRequest,
) -> Result<pb::CreateDeliveryResponse> {
    let engine = LeaderEngine::get(context).await?;
    let (author, spec) = (context.author(), DeliverySpec::from_json(&request.json)?);
    context.delivery_access().await.check_delivery(&spec)?;
    refuse_deprecated_in_delivery(context, &spec).await?;
    context.authorize_set(&engine, &spec)?;
    let mut warnings = Vec::new();
    // A retry skips the checks: it must return the delivery that it created, whatever has changed
    // since.
    if !engine.has_request(&author, &request.request_id) {
        warnings = enforce_launch_check(context, Launch::Delivery(&spec)).await?;
        // Errors are ignored here, because creating the delivery reports them.
        let suggestions = engine.delay_suggestions(&author, &spec).await;
        warnings.extend(suggestions.unwrap_or_default());
    }
    let (warnings, warning_details) = tagma_proto::messages_to_wire(&warnings);
    let max_audience = Some(request.max_audience).filter(|&people| people > 0);
    let created = engine
        .create_confirmed_delivery(&author, spec, &request.request_id, max_audience)
        .await?;
    let delivery = Some(delivery(context, created));
    Ok(pb::CreateDeliveryResponse {
        delivery,
        warnings,
        warning_details,
    })
}

pub(super) async fn list_deliveries(
    context: &Context,
    request: pb::ListDeliveriesRequest,
) -> Result<pb::ListDeliveriesResponse> {
    let engine = LeaderEngine::get(context).await?;
    let access = context.delivery_access().await;
    let limit = match request.limit {
        0 => usize::MAX,
        limit => limit as usize,
    };
    let all = engine.list_deliveries(&request.campaign, 0)?.into_iter();
    let visible = all.filter(|one| access.sees_delivery(&engine, one));
    let deliveries = visible.take(limit).map(|one| delivery(context, one));
    let deliveries = deliveries.collect();
    Ok(pb::ListDeliveriesResponse { deliveries })
}

pub(super) async fn get_delivery(
    context: &Context,
    request: pb::GetDeliveryRequest,
) -> Result<pb::GetDeliveryResponse> {
    let engine = LeaderEngine::get(context).await?;
    let access = context.delivery_access().await;
    let view = access.delivery(&engine, &request.id)?;
    let mut found = delivery_warnings(context, &view).await;
    found.extend(engine.delivery_caps_warning(&view));
    let (warnings, warning_details) = tagma_proto::messages_to_wire(&found);
    let delivery = Some(pb::Delivery {
        warnings,
        warning_details,
        ..delivery(context, view)
    });
    Ok(pb::GetDeliveryResponse { delivery })
}

pub(super) async fn control_delivery(
    context: &Context,
    request: pb::ControlDeliveryRequest,
) -> Result<pb::ControlDeliveryResponse> {
    let engine = LeaderEngine::get(context).await?;
    let action: Option<Action> = match request.action.as_str() {
        "approve" | "reject" => None,
        action => Some(action.parse()?),
    };
    let access = context.delivery_access().await;
    let known = access.delivery(&engine, &request.id)?;
    let changed = match action {
        Some(action) => {
            if !matches!(action, Action::Pause | Action::Cancel) {
                context.authorize_set(&engine, &known.spec)?;
            }
            engine.control_delivery(&request.id, action).await?
        }
        None => {
            let approval = known.approval.as_ref();
            let review = approvals::review(context, &request.action, request.review, approval)?;
            engine.review_delivery(&request.id, &review).await?
        }
    };
    let found = Vec::from_iter(engine.delivery_caps_warning(&changed));
    let (warnings, warning_details) = tagma_proto::messages_to_wire(&found);
    let delivery = Some(pb::Delivery {
        warnings,
        warning_details,
        ..delivery(context, changed)
    });
    Ok(pb::ControlDeliveryResponse { delivery })
}

pub(super) fn outcome_count(count: OutcomeCount) -> pb::OutcomeCount {
    pb::OutcomeCount {
        outcome: count.outcome.name().to_owned(),
        reason: count.reason,
        people: count.people,
        expr: count.expr,
    }
}

fn delivery(context: &Context, view: DeliveryView) -> pb::Delivery {
    let skipped = |(reason, people)| pb::OutcomeCount {
        outcome: tagma_delivery::Outcome::Skipped.name().to_owned(),
        reason,
        people,
        expr: String::new(),
    };
    let omitted = view.omitted.into_iter().map(skipped).collect();
    let sync = view.sync.map(|progress| pb::SyncProgress {
        members: progress.members,
        added: progress.added,
        removed: progress.removed,
        held_removals: progress.held_removals,
        synced_unix_us: progress.synced_at,
        omitted,
    });
    pb::Delivery {
        id: view.id,
        json: view.spec.to_json(),
        title: view.spec.title,
        channel: view.spec.channel,
        mode: mode(sync.is_some()),
        state: view.state.name().to_owned(),
        problem_detail: tagma_proto::message_detail(&view.problem),
        problem: view.problem.text,
        author: view.author,
        campaign: view.campaign,
        created_unix_us: view.created_at,
        finished_unix_us: view.finished_at,
        send_unix_us: view.send_at,
        approval: view.approval.map(|one| approvals::approval(context, one)),
        audience: view.audience,
        outcomes: view.outcomes.into_iter().map(outcome_count).collect(),
        sync,
        simulated: view.simulated,
        warnings: Vec::new(),
        warning_details: Vec::new(),
    }
}

fn optional_person(raw: i64) -> Result<Option<OneId>> {
    (raw != 0).then(|| person(raw)).transpose()
}
