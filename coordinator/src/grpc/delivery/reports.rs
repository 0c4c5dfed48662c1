//! `DeliveryService.GetReport`.

use tagma_core::ErrorKind;
use tagma_delivery::report::{
    ChannelResult, Comparison, ComparisonArm, Estimate, PeopleNumber, ReportRow, Verdict,
};
use tagma_proto::pb::delivery::v1 as pb;

use super::deliveries::outcome_count;
use crate::{
    error::{Error, Result},
    service::{Context, delivery::LeaderEngine},
};

pub(super) async fn get_report(
    context: &Context,
    request: pb::GetReportRequest,
) -> Result<pb::GetReportResponse> {
    let engine = LeaderEngine::get(context).await?;
    let (access, viewer) = (context.delivery_access().await, context.author());
    if request.delivery.is_empty() == request.campaign.is_empty() {
        let message = "set exactly one of `delivery` and `campaign`";
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    let report = if request.campaign.is_empty() {
        access.delivery(&engine, &request.delivery)?;
        engine.delivery_report(&viewer, &request.delivery).await?
    } else {
        access.campaign(&engine, &request.campaign)?;
        engine.campaign_report(&viewer, &request.campaign).await?
    };
    Ok(pb::GetReportResponse {
        total: Some(row(report.total)),
        holdout: report.holdout.map(row),
        variants: report.variants.into_iter().map(row).collect(),
        layers: report.layers.into_iter().map(row).collect(),
        outcomes: report.outcomes.into_iter().map(outcome_count).collect(),
        channels: report.channels.into_iter().map(channel).collect(),
        comparisons: report.comparisons.into_iter().map(comparison).collect(),
        has_goal: report.has_goal,
        has_revenue: report.has_revenue,
        has_links: report.has_links,
        is_final: report.is_final,
        simulated: report.simulated,
        merged_people: report.merged_people,
        removed_from_holdout: report.removed_from_holdout,
    })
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
