//! `tagma delivery totals` and `tagma delivery control-group`.

use serde_json::{Value, json};
use tagma_client::{Connection, Failure};
use tagma_proto::pb::delivery::v1::{
    AttributedResult, ControlMeasure, GetProgramReportRequest, SetControlGroupRequest,
};

use super::{goal::GoalArgs, report::object_grid};
use crate::{
    commands::launch::{LaunchArgs, Subject},
    console::Console,
    output::{Instant, text},
};

/// Show totals over all sends and campaigns, and the comparison with the control group
///
/// Each order counts once, for the last message before it. The goal defaults to the purchase.
#[derive(Debug, clap::Args)]
pub(crate) struct TotalsArgs {
    /// Number of calendar days whose messages count
    #[arg(long, value_name = "N", default_value_t = 30)]
    days: u32,
    #[command(flatten)]
    goal: GoalArgs,
}

/// Leave a random share of all people out of all marketing, to measure its effect
#[derive(Debug, clap::Args)]
pub(crate) struct ControlGroupArgs {
    /// Share in percent, up to 50. Another share draws a new group, and 0 ends it
    percent: f64,
    #[command(flatten)]
    launch: LaunchArgs,
}

fn result(one: &AttributedResult) -> Value {
    json!({
        "delivery": text(&one.delivery),
        "campaign": text(&one.campaign),
        "title": text(&one.title),
        "reached": one.reached,
        "converted": one.converted,
        "revenue": one.revenue,
        "cost": one.cost,
    })
}

fn measure(one: &ControlMeasure) -> Value {
    json!({
        "measure": one.name,
        "people": one.people,
        "value": one.value,
        "control_people": one.control_people,
        "control_value": one.control_value,
        "difference": one.difference.map(|own| own.value),
        "low": one.difference.map(|own| own.low),
        "high": one.difference.map(|own| own.high),
    })
}

pub(super) async fn totals(
    args: &TotalsArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = GetProgramReportRequest {
        goal: args.goal.to_json(),
        days: args.days,
    };
    let report = connection.get_program_report(request).await?;
    let mut rows = Vec::from_iter(report.sources.iter().map(result));
    let mut total = result(&report.total.unwrap_or_default());
    let mut measures = Vec::from_iter(
        report
            .control
            .iter()
            .flat_map(|one| &one.measures)
            .map(measure),
    );
    let control = report.control.as_ref().map(|one| {
        let started = Instant::new(one.started_unix_us);
        json!({"percent": one.percent, "started": started, "measures": measures})
    });
    let warnings = Vec::from_iter(report.event_notices.iter().flat_map(|one| &one.warnings));
    let answer = json!({
        "sources": rows,
        "total": total,
        "has_revenue": !report.omits_revenue,
        "simulated": report.simulated,
        "control": control,
        "warnings": warnings,
    });
    if console.json(&answer)? {
        return Ok(());
    }
    total["title"] = json!("total");
    rows.push(total);
    let mut keys = vec![
        "title",
        "campaign",
        "delivery",
        "reached",
        "converted",
        "revenue",
        "cost",
    ];
    if report.omits_revenue {
        keys.retain(|key| *key != "revenue");
        measures.retain(|one| one["measure"] != "revenue");
    }
    console.grid(&object_grid(&rows, &keys, 2))?;
    if let Some(control) = &report.control {
        let keys = [
            "measure",
            "people",
            "value",
            "control_people",
            "control_value",
            "difference",
            "low",
            "high",
        ];
        console.summary(&object_grid(&measures, &keys, 3));
        console.note(&format!(
            "the control group has {}% of all people; low and high bound the 95% interval",
            control.percent
        ));
    }
    if report.simulated {
        console.note("all messages were simulated");
    }
    for warning in warnings {
        console.note(&format!("warning: {warning}"));
    }
    Ok(())
}

pub(super) async fn set_control_group(
    args: &ControlGroupArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let percent = args.percent;
    let subject = Subject::ControlGroupPercent(percent);
    args.launch.confirm(subject, connection, console).await?;
    connection
        .set_control_group(SetControlGroupRequest { percent })
        .await?;
    console.note(&format!(
        "{percent}% of all people get no marketing; see `tagma delivery totals`"
    ));
    console.json(&json!({"percent": percent})).map(drop)
}
