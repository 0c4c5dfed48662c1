//! Rejects a launch whose messages would depend on a guess: the time zone of quiet hours, what
//! cancels the row that a journey follows, or who handles the replies to an SMS.

use tagma_core::{
    ErrorKind,
    business_event::cancellation,
    catalog::{Catalog, SAFE_DEFAULTS_LEVEL},
    message,
    schema::TableKind,
};
use tagma_delivery::{
    campaign::{CampaignSpec, Step},
    spec::ChannelDocument,
};

use super::Launch;
use crate::{
    error::{Error, Result},
    service::{Context, delivery::LeaderEngine},
};

/// Checks a send, or a campaign that is about to start.
///
/// # Errors
/// Invalid, with the setting that is missing.
#[tagma_macros::boxed]
pub(crate) async fn reject_ambiguous(context: &Context, launch: Launch<'_>) -> Result<()> {
    let (channels, messages) = match launch {
        Launch::Delivery(spec) => (vec![spec.channel.as_str()], vec![spec.clone()]),
        Launch::Campaign(spec) => {
            check_cancel(context.view().await.visible(), spec)?;
            let messages = spec.steps.iter().flat_map(Step::messages);
            let messages = Vec::from_iter(messages.map(|message| spec.delivery(message)));
            (spec.channels(), messages)
        }
        _ => return Ok(()),
    };
    let engine = LeaderEngine::get(context).await?;
    // The launch itself reports an unknown channel.
    for channel in channels.iter().flat_map(|name| engine.channel_view(name)) {
        check_quiet_hours(&context.catalog(), &channel.document)?;
    }
    for message in &messages {
        engine.check_replies_arrive(message)?;
    }
    Ok(())
}

/// Checks that a user has chosen the zone of a channel's quiet hours. UTC is what a cluster has
/// without a choice, so it counts only if it was named by a flag or set later.
///
/// # Errors
/// Invalid.
pub(crate) fn check_quiet_hours(catalog: &Catalog, channel: &ChannelDocument) -> Result<()> {
    let hours = channel.quiet_hours.as_ref();
    let is_guess = hours.is_some_and(|hours| hours.timezone.is_none())
        && catalog.zone_at(catalog.applied) == "UTC"
        && catalog.earlier_zones.is_empty();
    if !is_guess || catalog.level < SAFE_DEFAULTS_LEVEL {
        return Ok(());
    }
    let message = message!(
        "quiet_hours_need_zone",
        "the quiet hours of channel `{channel}` need a time zone, because the cluster has only the \
         default, UTC: add the recipients' zone to them, such as `timezone: Asia/Shanghai`",
        channel = channel.name
    );
    Err(Error::new(ErrorKind::Invalid, message))
}

/// Rejects a campaign that starts on a `keyed` table and waits, if nothing says which rows are
/// cancelled: a row can change while its entry waits. `catalog` is the caller's view.
fn check_cancel(catalog: &Catalog, spec: &CampaignSpec) -> Result<()> {
    let start = spec.event_start().filter(|start| start.cancel.is_none());
    let table = start.and_then(|one| catalog.table_at(&one.table.to_lowercase(), catalog.applied));
    let Some(table) = table.filter(|table| table.kind == TableKind::Keyed) else {
        return Ok(());
    };
    let mut steps = spec.steps.iter();
    if catalog.level < SAFE_DEFAULTS_LEVEL
        || !steps.any(|step| step.is_wait())
        || cancellation(catalog, catalog.applied, &table.name, &[]).is_some()
    {
        return Ok(());
    }
    let message = message!(
        "campaign_needs_cancel",
        "campaign `{name}` waits, and no business event says which rows of `{table}` are \
         cancelled: set `start.event.cancel` to that condition, or to FALSE if none can be",
        name = spec.name,
        table = table.name
    );
    Err(Error::new(ErrorKind::Invalid, message))
}
