//! The warnings of a campaign or a delivery after its launch: its tags can become stale later.

use tagma_core::segment::{Warning, parse};
use tagma_delivery::{
    DeliveryState, DeliveryView,
    campaign::{CampaignInfo, CampaignState},
    inputs::DeliveryInputs,
};

use crate::service::{Context, read::freshness::stale_inputs};

/// A warning for each stale tag of a campaign that has not ended.
pub(crate) async fn campaign_warnings(context: &Context, campaign: &CampaignInfo) -> Vec<Warning> {
    if campaign.state == CampaignState::Ended {
        return Vec::new();
    }
    warnings(context, DeliveryInputs::of_campaign(&campaign.live_spec)).await
}

/// A warning for each stale tag of a delivery that may still read it. A completed sync can run
/// again.
pub(crate) async fn delivery_warnings(context: &Context, delivery: &DeliveryView) -> Vec<Warning> {
    match delivery.state {
        DeliveryState::Cancelled => Vec::new(),
        DeliveryState::Completed if delivery.sync.is_none() => Vec::new(),
        _ => warnings(context, DeliveryInputs::of_delivery(&delivery.spec)).await,
    }
}

async fn warnings(context: &Context, inputs: DeliveryInputs) -> Vec<Warning> {
    let exprs = Vec::from_iter(inputs.0.iter().filter_map(|text| parse(text).ok()));
    stale_inputs(context, &exprs, &[]).await
}
