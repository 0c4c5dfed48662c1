//! The reports of `DeliveryService`, and its control group.

use tagma_core::ErrorKind;
use tagma_delivery::report::{
    AttributedResult, ChannelResult, Comparison, ComparisonArm, ControlMeasure, Estimate,
    PeopleNumber, ReportOptions, ReportRow, Verdict,
};
use tagma_delivery::{Engine, campaign::CampaignSpec};
use tagma_proto::pb::delivery::v1 as pb;

use super::deliveries::outcome_count;
use crate::{
    error::{Error, Result},
    grpc::convert::event_notice_to_wire,
    service::{
        Context,
        delivery::{LeaderEngine, goal_has_revenue, goal_notices, program},
    },
};

pub(super) async fn get_report(
    context: &Context,
    request: pb::GetReportRequest,
) -> Result<pb::GetReportResponse> {
    let engine = LeaderEngine::get(context).await?;
    let viewer = context.author();
    let id = report_id(context, &engine, &request.delivery, &request.campaign).await?;
    let mut options = ReportOptions {
        goal: match request.goal.as_str() {
            "" => engine.report_goal(&viewer, &id).await?,
            json => Some(program::requested_goal(context, json).await?),
        },
        with_branches: request.with_branches,
    };
    let own_goal = if request.campaign.is_empty() {
        engine.delivery(&id)?.spec.goal
    } else {
        CampaignSpec::parse_stored(&engine.campaign(&request.campaign)?.json)?.goal
    };
    if own_goal.is_none() && options.goal.is_none() {
        options.goal = program::purchase_goal(context).await;
    }
    let goal = options
        .goal
        .as_ref()
        .and_then(|goal| serde_json::to_string(goal).ok());
    let report = if request.campaign.is_empty() {
        engine
            .delivery_report_with(&viewer, &request.delivery, &options)
            .await?
    } else {
        engine
            .campaign_report_with(&viewer, &request.campaign, &options)
            .await?
    };
    let notices = goal_notices(context, report.goal_table.as_deref()).await?;
    let days = report.days.into_iter().map(|one| pb::DayResult {
        day: one.day,
        converted: one.converted,
        revenue: one.revenue,
    });
    let coupons = report.coupons.into_iter().map(|one| pb::CouponResult {
        pool: one.pool,
        issued: one.issued,
        redeemed: one.redeemed,
        cost: one.cost,
    });
    Ok(pb::GetReportResponse {
        branches: report.branches.into_iter().map(row).collect(),
        days: days.collect(),
        goal: goal.unwrap_or_default(),
        coupons: coupons.collect(),
        total: Some(row(report.total)),
        holdout: report.holdout.map(row),
        variants: report.variants.into_iter().map(row).collect(),
        layers: report.layers.into_iter().map(row).collect(),
        outcomes: report.outcomes.into_iter().map(outcome_count).collect(),
        channels: report.channels.into_iter().map(channel).collect(),
        comparisons: report.comparisons.into_iter().map(comparison).collect(),
        has_goal: report.has_goal,
        has_revenue: report.has_revenue,
        has_amounts: report.has_amounts,
        event_notices: notices.iter().map(event_notice_to_wire).collect(),
        has_links: report.has_links,
        is_final: report.is_final,
        simulated: report.simulated,
        omitted_messages: if context.caller.row_scope().is_none() {
            report.omitted_messages
        } else {
            0
        },
        merged_people: report.merged_people,
        removed_from_holdout: report.removed_from_holdout,
    })
}

/// The ID under which a delivery or a campaign's run is reported. Fails unless the caller may see
/// it.
async fn report_id(
    context: &Context,
    engine: &Engine,
    delivery: &str,
    campaign: &str,
) -> Result<String> {
    if delivery.is_empty() == campaign.is_empty() {
        let message = "set exactly one of `delivery` and `campaign`";
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    let access = context.delivery_access().await;
    if campaign.is_empty() {
        return Ok(access.delivery(engine, delivery)?.id);
    }
    access.campaign(engine, campaign)?;
    Ok(engine.report_id(campaign)?)
}

pub(super) async fn set_report_goal(
    context: &Context,
    request: pb::SetReportGoalRequest,
) -> Result<pb::SetReportGoalResponse> {
    let engine = LeaderEngine::get(context).await?;
    let id = report_id(context, &engine, &request.delivery, &request.campaign).await?;
    if !request.campaign.is_empty() {
        context
            .delivery_access()
            .await
            .controlled_campaign(&engine, &request.campaign)?;
    }
    let goal = match request.goal.as_str() {
        "" => None,
        json => Some(program::requested_goal(context, json).await?),
    };
    engine.set_report_goal(&context.author(), &id, goal).await?;
    Ok(pb::SetReportGoalResponse {})
}

pub(super) async fn get_program_report(
    context: &Context,
    request: pb::GetProgramReportRequest,
) -> Result<pb::GetProgramReportResponse> {
    let (goal, report) = program::report(context, &request.goal, request.days).await?;
    let notices = goal_notices(context, Some(&goal.table)).await?;
    let omits_revenue = !goal_has_revenue(context, &goal).await?;
    let result = |one: AttributedResult| pb::AttributedResult {
        delivery: one.delivery,
        campaign: one.campaign,
        title: one.title,
        reached: one.reached,
        converted: one.converted,
        revenue: one.revenue,
        cost: one.cost,
    };
    let measure = |one: ControlMeasure| pb::ControlMeasure {
        name: one.name.to_owned(),
        people: one.people[0],
        value: one.values[0],
        control_people: one.people[1],
        control_value: one.values[1],
        difference: one.difference.map(estimate),
    };
    Ok(pb::GetProgramReportResponse {
        sources: report.sources.into_iter().map(result).collect(),
        total: Some(result(report.total)),
        simulated: report.simulated,
        omits_revenue,
        control: report.control.map(|(group, measures)| pb::ControlResult {
            percent: group.percent,
            started_unix_us: group.started_at,
            measures: measures.into_iter().map(measure).collect(),
        }),
        event_notices: notices.iter().map(event_notice_to_wire).collect(),
    })
}

pub(super) async fn set_control_group(
    context: &Context,
    request: pb::SetControlGroupRequest,
) -> Result<pb::SetControlGroupResponse> {
    context.caller.note("percent", request.percent);
    let engine = LeaderEngine::get(context).await?;
    engine.set_control_group(request.percent).await?;
    Ok(pb::SetControlGroupResponse {})
}

fn number(PeopleNumber { count, expr }: PeopleNumber) -> Option<pb::PeopleNumber> {
    Some(pb::PeopleNumber { count, expr })
}

fn estimate(Estimate { value, low, high }: Estimate) -> pb::Estimate {
    pb::Estimate { value, low, high }
}

fn channel(result: ChannelResult) -> pb::ChannelResult {
    pb::ChannelResult {
        channel: result.channel,
        messages: result.messages,
        unpriced_messages: result.unpriced_messages,
        cost: result.cost,
        clicked: number(result.clicked),
    }
}

fn comparison(comparison: Comparison) -> pb::Comparison {
    let (winner, metric) = match comparison.verdict {
        Verdict::Winner { arm, metric } => (comparison.arms[arm].row.name.clone(), metric.name()),
        _ => (String::new(), ""),
    };
    let arm = |arm: ComparisonArm| pb::ComparisonArm {
        row: Some(row(arm.row)),
        conversion_difference: arm.conversion_difference.map(estimate),
        revenue_difference: arm.revenue_difference.map(estimate),
        click_difference: arm.click_difference.map(estimate),
    };
    let step = comparison.step.as_ref();
    let is_split = step.is_some_and(|step| step.is_split);
    pb::Comparison {
        kind: if is_split { "split" } else { "variants" }.to_owned(),
        step: step.map(|step| step.id.clone()).unwrap_or_default(),
        generation: step.map_or(1, |step| step.generation),
        is_fallback: step.is_some_and(|step| step.is_fallback),
        layer: comparison.layer.unwrap_or_default(),
        arms: comparison.arms.into_iter().map(arm).collect(),
        verdict: comparison.verdict.name().to_owned(),
        winner,
        metric: metric.to_owned(),
        holdout_not_comparable: comparison.holdout_not_comparable,
    }
}

fn row(row: ReportRow) -> pb::ReportRow {
    pb::ReportRow {
        name: row.name,
        people: number(row.people),
        sent: number(row.sent),
        delivered: number(row.delivered),
        converted: number(row.converted),
        clicked: number(row.clicked),
        revenue: row.revenue,
        paid_revenue: row.paid_revenue,
        net_revenue: row.net_revenue,
        credited_people: row.credited_people,
        compared_revenue: row.compared_revenue,
        cost: row.cost,
        incremental_revenue: row.incremental_revenue.map(estimate),
        return_on_cost: row.return_on_cost.map(estimate),
        conversion_rate: row.conversion_rate,
        uplift: row.uplift.map(|uplift| pb::Uplift {
            difference: uplift.difference,
            low: uplift.low,
            high: uplift.high,
            holdout_rate: uplift.holdout_rate,
        }),
    }
}
