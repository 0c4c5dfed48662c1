//! The goal that a request for a report names, and the report of all sends and campaigns.

use serde_json::{Map, Value as Json};
use tagma_core::{
    ErrorKind,
    business_event::EventKind,
    message,
    time::{last_days, zone},
};
use tagma_delivery::{report::ProgramReport, spec::Goal};

use super::{
    LeaderEngine,
    goals::{invalid, time_error},
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::Context,
};

const DEFAULT_DAYS: u32 = 30;
const DAYS_MAX: u32 = 3_660;

/// Reads a goal from JSON, which may be empty. Its table defaults to the purchase event.
///
/// # Errors
/// Invalid, also if it needs a purchase and the caller sees none.
pub(crate) async fn requested_goal(context: &Context, json: &str) -> Result<Goal> {
    let unreadable = |error: serde_json::Error| invalid(error.to_string());
    let json = if json.is_empty() { "{}" } else { json };
    let mut keys: Map<String, Json> = serde_json::from_str(json).map_err(unreadable)?;
    if !keys.contains_key("table") {
        let catalog = context.listed_catalog().await;
        let Some(purchase) = catalog.event_of_kind(EventKind::Purchase) else {
            return Err(invalid(message!(
                "goal_needs_purchase",
                "no purchase is defined: define one, or name the goal's table"
            )));
        };
        keys.insert("table".to_owned(), purchase.name.as_str().into());
    }
    serde_json::from_value(Json::Object(keys)).map_err(unreadable)
}

/// The default goal of a send or a campaign: the purchase event, if the caller sees one.
pub(crate) async fn purchase_goal(context: &Context) -> Option<Goal> {
    requested_goal(context, "").await.ok()
}

/// The report over the last `days` days of the deliveries that the caller sees, and its goal.
///
/// # Errors
/// Invalid for too many days; those of reading the goal.
pub(crate) async fn report(
    context: &Context,
    json: &str,
    days: u32,
) -> Result<(Goal, ProgramReport)> {
    let mut goal = requested_goal(context, json).await?;
    if days > DAYS_MAX {
        let message = message!(
            "program_days",
            "`days` can be at most {max}",
            max = DAYS_MAX
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    let catalog = context.catalog();
    let days = if days == 0 { DEFAULT_DAYS } else { days };
    let period =
        zone(catalog.zone_at(catalog.applied)).and_then(|zone| last_days(days, now_micros(), zone));
    let since = period.map_err(time_error)?.start;
    let engine = LeaderEngine::get(context).await?;
    let access = context.delivery_access().await;
    let mut visible = engine.marketing_deliveries(since)?;
    visible.retain(|id| access.delivery(&engine, id).is_ok());
    let mut by_own_goals = false;
    if matches!(json, "" | "{}")
        && let Some(own) = engine.simulated_goal(&visible)?
    {
        let purchase = catalog.business_event_at(&goal.table, catalog.applied);
        let mut tables = purchase.into_iter().flat_map(|event| event.tables());
        if own.table != goal.table && tables.all(|table| table.as_str() != own.table) {
            goal = own;
            by_own_goals = true;
        }
    }
    let report = engine
        .program_report(&context.author(), &visible, &goal, since, by_own_goals)
        .await?;
    Ok((goal, report))
}
