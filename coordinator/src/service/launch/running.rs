//! The warnings of a campaign or a delivery after its launch: its tags can become stale, and a new
//! control group changes its sets.

use tagma_core::{
    Message, ToMessage, message,
    segment::{Warning, parse},
};
use tagma_delivery::{
    DeliveryState, DeliveryView,
    campaign::{CampaignInfo, CampaignState},
    inputs::DeliveryInputs,
};

use super::Checklist;
use crate::{
    error::Result,
    service::{Context, delivery::LeaderEngine, read::freshness::stale_inputs},
};

/// A warning for each stale tag of a campaign that has not ended.
pub(crate) async fn campaign_warnings(context: &Context, campaign: &CampaignInfo) -> Vec<Warning> {
    if campaign.state == CampaignState::Ended {
        return Vec::new();
    }
    warnings(context, DeliveryInputs::of_campaign(&campaign.live_spec)).await
}

/// A warning for each stale tag of a delivery that may still read it. A completed sync can run
/// again.
pub(crate) async fn delivery_warnings(context: &Context, delivery: &DeliveryView) -> Vec<Message> {
    let stale = match delivery.state {
        DeliveryState::Cancelled => return Vec::new(),
        DeliveryState::Completed if delivery.sync.is_none() => return Vec::new(),
        _ => warnings(context, DeliveryInputs::of_delivery(&delivery.spec)).await,
    };
    stale.iter().map(ToMessage::to_message).collect()
}

/// What drawing a control group of `percent` would delete from the sets of running syncs.
///
/// # Errors
/// NotLeader; Invalid for a `percent` that is out of range.
pub(crate) async fn check_control_group(context: &Context, percent: f64) -> Result<Checklist> {
    let engine = LeaderEngine::get(context).await?;
    let access = context.delivery_access().await;
    let mut found = Vec::new();
    let mut hidden = 0;
    for (sync, people) in engine.control_group_removals(percent)? {
        if !access.sees_delivery(&engine, &sync) {
            hidden += 1;
            continue;
        }
        found.push(message!(
            "control_group_leaves_set",
            "the control group gets no marketing, so about {people} people will be deleted from \
             set `{set}` on channel `{channel}`",
            people,
            set = sync.spec.set.as_deref().unwrap_or_default(),
            channel = sync.spec.channel
        ));
    }
    if hidden > 0 {
        found.push(message!(
            "control_group_leaves_hidden_sets",
            "the control group will also be deleted from {sets} sets that you may not see",
            sets = hidden
        ));
    }
    Ok(Checklist {
        topics: vec![("syncs", found)],
        ..Checklist::default()
    })
}

async fn warnings(context: &Context, inputs: DeliveryInputs) -> Vec<Warning> {
    let exprs = Vec::from_iter(inputs.0.iter().filter_map(|text| parse(text).ok()));
    stale_inputs(context, &exprs, &[]).await
}
