//! The warnings of a campaign or a delivery after its launch: its tags can become stale later.

use tagma_core::{
    Message, ToMessage, message,
    segment::{Warning, parse},
};
use tagma_delivery::{
    DeliveryState, DeliveryView,
    campaign::{CampaignInfo, CampaignState},
    inputs::DeliveryInputs,
    reason,
};

use crate::service::{Context, read::freshness::stale_inputs};

/// A warning for each stale tag of a campaign that has not ended.
pub(crate) async fn campaign_warnings(context: &Context, campaign: &CampaignInfo) -> Vec<Warning> {
    if campaign.state == CampaignState::Ended {
        return Vec::new();
    }
    warnings(context, DeliveryInputs::of_campaign(&campaign.live_spec)).await
}

/// A warning for each stale tag of a delivery that may still read it, and for a sync that omits
/// people without having a purpose. A completed sync can run again.
pub(crate) async fn delivery_warnings(context: &Context, delivery: &DeliveryView) -> Vec<Message> {
    let stale = match delivery.state {
        DeliveryState::Cancelled => return Vec::new(),
        DeliveryState::Completed if delivery.sync.is_none() => return Vec::new(),
        _ => warnings(context, DeliveryInputs::of_delivery(&delivery.spec)).await,
    };
    let stale = stale.iter().map(ToMessage::to_message);
    stale.chain(omission_warning(delivery)).collect()
}

fn omission_warning(sync: &DeliveryView) -> Option<Message> {
    let count = |reasons: &[&str]| -> u64 {
        let omitted = sync.omitted.iter();
        let omitted = omitted.filter(|(own, _)| reasons.contains(&own.as_str()));
        omitted.map(|(_, people)| people).sum()
    };
    let refusing = count(&[reason::NO_CONSENT, reason::OPTED_OUT]);
    let control = count(&[reason::CONTROL_GROUP]);
    let warning = message!(
        "sync_without_purpose",
        "this sync has no purpose, so it omits {refusing} people who refuse marketing and \
         {control} in the control group: give it the `purpose` marketing, or operations to \
         include them",
        refusing,
        control
    );
    (sync.spec.purpose.is_none() && refusing + control > 0).then_some(warning)
}

async fn warnings(context: &Context, inputs: DeliveryInputs) -> Vec<Warning> {
    let exprs = Vec::from_iter(inputs.0.iter().filter_map(|text| parse(text).ok()));
    stale_inputs(context, &exprs, &[]).await
}
