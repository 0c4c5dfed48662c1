//! DeliveryPolicyService.

use tagma_core::{ErrorKind, message};
use tagma_delivery::DeliveryPolicy;
use tagma_proto::pb::delivery::v1::{
    self as pb, delivery_policy_service_server::DeliveryPolicyService,
};

use super::super::leader_calls::served_by_leader;
use crate::{
    error::{Error, Result},
    service::{Context, delivery::LeaderEngine},
};

served_by_leader! { DeliveryPolicyService;
    get_delivery_policy(pb::GetDeliveryPolicyRequest) => get;
    set_delivery_policy(pb::SetDeliveryPolicyRequest) => set;
}

async fn get(
    context: &Context,
    _: pb::GetDeliveryPolicyRequest,
) -> Result<pb::GetDeliveryPolicyResponse> {
    let engine = LeaderEngine::get(context).await?;
    let policy = Some(to_wire(engine.versioned_delivery_policy()?));
    Ok(pb::GetDeliveryPolicyResponse { policy })
}

async fn set(
    context: &Context,
    request: pb::SetDeliveryPolicyRequest,
) -> Result<pb::SetDeliveryPolicyResponse> {
    let engine = LeaderEngine::get(context).await?;
    let policy = DeliveryPolicy::from_json(&request.json)?;
    context.caller.note("policy", policy.to_json());
    if policy.approve_above.is_some() && context.access.is_none() {
        let message = message!(
            "approval_needs_auth",
            "`approve_above` requires a second user: start the server with --auth"
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    engine.set_delivery_policy(policy, request.revision).await?;
    let policy = Some(to_wire(engine.versioned_delivery_policy()?));
    Ok(pb::SetDeliveryPolicyResponse { policy })
}

fn to_wire((policy, revision): (DeliveryPolicy, u64)) -> pb::DeliveryPolicy {
    let json = policy.to_json();
    pb::DeliveryPolicy { json, revision }
}
