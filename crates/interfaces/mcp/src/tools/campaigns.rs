//! The tools that read campaigns, deliveries and their reports.

use serde_json::{Value, json};
use tagma_core::time::print_timestamp;
use tagma_proto::pb::delivery::v1::{
    Comparison, Estimate, GetCampaignRequest, GetDeliveryRequest, GetReportRequest,
    GetReportResponse, ListCampaignsRequest, ListDeliveriesRequest, PeopleNumber, ReportRow,
};

use super::tags::{LIMIT, OFFSET};
use crate::{
    call::{Result, ToolCall, invalid, present, rounded},
    disclosure::{Disclosure, shows},
    parameters::{Kind, ToolSpec, parameter},
};

pub(super) const LIST_CAMPAIGNS: ToolSpec = ToolSpec {
    name: "list_campaigns",
    description: "Lists campaigns, and deliveries (single sends) that belong to no campaign, \
        newest first, with the names and IDs that campaign_report needs.",
    parameters: &[LIMIT, OFFSET],
    is_read_only: true,
    run: |call| Box::pin(list_campaigns(call)),
};

pub(super) const CAMPAIGN_REPORT: ToolSpec = ToolSpec {
    name: "campaign_report",
    description: "Returns the results of a campaign or delivery: messages, clicks, conversions, \
        revenue, cost, the uplift over its hold-out group, and its A/B tests. `low` and `high` \
        bound a 95% interval: an effect whose interval includes 0 is not shown to exist. Results \
        can change until `is_final`. A campaign's `revenue` follows its messages and tasks; \
        compare groups by `compared_revenue`.",
    parameters: &[
        parameter("campaign", Kind::Text, "Name of a campaign."),
        parameter("delivery", Kind::Text, "ID of a delivery instead."),
    ],
    is_read_only: true,
    run: |call| Box::pin(campaign_report(call)),
};

async fn list_campaigns(call: &ToolCall<'_>) -> Result<Value> {
    let mut campaigns = call.rpc(ListCampaignsRequest::default()).await?.campaigns;
    campaigns.sort_by_key(|campaign| std::cmp::Reverse(campaign.started_unix_us));
    let deliveries = call.rpc(ListDeliveriesRequest::default()).await?.deliveries;
    let campaigns = campaigns.iter().map(|campaign| {
        json!({
            "campaign": campaign.name,
            "title": present(&campaign.title),
            "state": campaign.state,
            "started": campaign.started_unix_us.map(print_timestamp),
            "entered": campaign.entered,
        })
    });
    // A sync has no report.
    let sends = deliveries.iter().filter(|delivery| delivery.mode == "send");
    let sends = sends.map(|delivery| {
        json!({
            "delivery": delivery.id,
            "title": present(&delivery.title),
            "state": delivery.state,
            "channel": delivery.channel,
            "created": print_timestamp(delivery.created_unix_us),
            "people": delivery.audience,
        })
    });
    Ok(json!({
        "campaigns": call.page("campaigns", campaigns.collect()),
        "deliveries": call.page("deliveries", sends.collect()),
    }))
}

async fn campaign_report(call: &ToolCall<'_>) -> Result<Value> {
    let request = GetReportRequest {
        campaign: call.arguments.text("campaign").to_owned(),
        delivery: call.arguments.text("delivery").to_owned(),
        ..GetReportRequest::default()
    };
    if request.campaign.is_empty() == request.delivery.is_empty() {
        let rule = "give either `campaign` or `delivery`, as list_campaigns returns them";
        return Err(invalid(rule.to_owned()));
    }
    let mut report = call.rpc(request).await?;
    withhold_personal_layers(call, &mut report).await?;
    let row = |row: &ReportRow| results(&report, row);
    // The name of a layer is a stored value of a tag.
    let is_shown = |layer: &&ReportRow| shows(call, &layer.name, Some(count(&layer.people)));
    let layers: Vec<Value> = report.layers.iter().filter(is_shown).map(row).collect();
    let variants: Vec<Value> = report.variants.iter().map(row).collect();
    let outcomes = report.outcomes.iter().map(
        |one| json!({"outcome": one.outcome, "reason": present(&one.reason), "people": one.people}),
    );
    let channels = report.channels.iter().map(|one| {
        json!({
            "channel": one.channel,
            "messages": one.messages,
            "messages_without_price": one.unpriced_messages,
            "cost": rounded(one.cost),
        })
    });
    let tests = report.comparisons.iter();
    let tests = tests.map(|comparison| test(call, &report, comparison));
    for notice in &report.event_notices {
        call.warn(notice.warnings.iter().cloned());
    }
    Ok(json!({
        "is_final": report.is_final,
        "simulated": report.simulated,
        "has_goal": report.has_goal,
        "total": report.total.as_ref().map(row),
        "expressions": report.total.as_ref().map(|total| expressions(&report, total)),
        "holdout": report.holdout.as_ref().map(row),
        "variants": variants,
        "layers": layers,
        "outcomes": outcomes.collect::<Vec<Value>>(),
        "channels": channels.collect::<Vec<Value>>(),
        "tests": tests.collect::<Vec<Value>>(),
    }))
}

/// Removes the layers of a report if they are the values of a tag that holds names or codes.
async fn withhold_personal_layers(
    call: &ToolCall<'_>,
    report: &mut GetReportResponse,
) -> Result<()> {
    if report.layers.is_empty() {
        return Ok(());
    }
    let [name, id] = ["campaign", "delivery"].map(|key| call.arguments.text(key).to_owned());
    let document = if name.is_empty() {
        let response = call.rpc(GetDeliveryRequest { id }).await?;
        response.delivery.unwrap_or_default().json
    } else {
        let response = call.rpc(GetCampaignRequest { name }).await?;
        response.campaign.unwrap_or_default().json
    };
    let document: Value = serde_json::from_str(&document).unwrap_or_default();
    let disclosure = Disclosure::load(call).await?;
    if disclosure.has_personal_values(document["layer"].as_str().unwrap_or_default()) {
        call.note_withheld();
        report.layers.clear();
        for comparison in &mut report.comparisons {
            comparison.layer.clear();
        }
    }
    Ok(())
}

/// The numbers of a row, without those that the delivery does not measure.
fn results(report: &GetReportResponse, row: &ReportRow) -> Value {
    let uplift = row.uplift.as_ref().map(|uplift| {
        json!({
            "value": rounded(uplift.difference),
            "low": rounded(uplift.low),
            "high": rounded(uplift.high),
            "holdout_rate": rounded(uplift.holdout_rate),
        })
    });
    json!({
        "name": present(&row.name),
        "people": count(&row.people),
        "sent": count(&row.sent),
        "delivered": count(&row.delivered),
        "clicked": report.has_links.then_some(count(&row.clicked)),
        "converted": report.has_goal.then_some(count(&row.converted)),
        "conversion_rate": report.has_goal.then_some(rounded(row.conversion_rate)),
        "uplift": uplift,
        "revenue": report.has_revenue.then_some(rounded(row.revenue)),
        "compared_revenue": report.has_revenue.then_some(rounded(row.compared_revenue)),
        "paid_revenue": report.has_amounts.then_some(rounded(row.paid_revenue)),
        "net_revenue": report.has_amounts.then_some(rounded(row.net_revenue)),
        "incremental_revenue": row.incremental_revenue.as_ref().map(interval),
        "cost": rounded(row.cost),
        "return_on_cost": row.return_on_cost.as_ref().map(interval),
    })
}

/// The expressions for the people behind the totals, from which a follow-up audience starts.
fn expressions(report: &GetReportResponse, total: &ReportRow) -> Value {
    let text = |people: &Option<PeopleNumber>, is_measured: bool| {
        let people = people.as_ref().filter(|_| is_measured);
        json!(people.and_then(|people| present(&people.expr)))
    };
    json!({
        "sent": text(&total.sent, true),
        "clicked": text(&total.clicked, report.has_links),
        "converted": text(&total.converted, report.has_goal),
    })
}

fn test(call: &ToolCall<'_>, report: &GetReportResponse, comparison: &Comparison) -> Value {
    let rows = comparison.arms.iter().filter_map(|arm| arm.row.as_ref());
    let people = rows.map(|row| count(&row.people)).sum();
    let arms = comparison.arms.iter().filter_map(|arm| {
        let mut row = results(report, arm.row.as_ref()?);
        row["conversion_difference"] = json!(arm.conversion_difference.as_ref().map(interval));
        row["revenue_difference"] = json!(arm.revenue_difference.as_ref().map(interval));
        row["click_difference"] = json!(arm.click_difference.as_ref().map(interval));
        Some(row)
    });
    json!({
        "step": present(&comparison.step),
        "layer": present(&comparison.layer).filter(|layer| shows(call, layer, Some(people))),
        "verdict": comparison.verdict,
        "winner": present(&comparison.winner),
        "metric": present(&comparison.metric),
        "arms": arms.collect::<Vec<Value>>(),
    })
}

fn interval(estimate: &Estimate) -> Value {
    let [value, low, high] = [estimate.value, estimate.low, estimate.high].map(rounded);
    json!({"value": value, "low": low, "high": high})
}

fn count(people: &Option<PeopleNumber>) -> u64 {
    people.as_ref().map_or(0, |people| people.count)
}
