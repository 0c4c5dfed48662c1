//! The wire forms of the approval of a send or a campaign.

use tagma_delivery::{Approval, Review, nothing_to_review};
use tagma_proto::pb::delivery::v1 as pb;

use crate::{
    error::Result,
    service::{Context, changes::authorize_review},
};

/// The caller's review of `approval`. `action` is `approve` or `reject`.
pub(super) fn review(
    context: &Context,
    action: &str,
    review: Option<pb::Review>,
    approval: Option<&Approval>,
) -> Result<Review> {
    let approval = approval.ok_or_else(nothing_to_review)?;
    let review = review.unwrap_or_default();
    context.caller.note("people", review.people);
    context.caller.note("requester", &approval.requester);
    context.caller.note("content_id", &approval.content_id);
    authorize_review(context, approval)?;
    Ok(Review {
        reviewer: context.author(),
        approves: action == "approve",
        people: review.people,
        content_id: review.content_id,
        note: review.note,
    })
}

pub(super) fn approval(context: &Context, approval: Approval) -> pb::Approval {
    let decision = approval.decision.as_ref();
    pb::Approval {
        state: approval.state().to_owned(),
        cause: approval.cause.map_or("", |cause| cause.name()).to_owned(),
        people: approval.people,
        reviewer: decision.map(|one| one.reviewer.clone()).unwrap_or_default(),
        reviewed_unix_us: decision.map(|one| one.time),
        note: decision.map(|one| one.note.clone()).unwrap_or_default(),
        can_review: approval.is_open && authorize_review(context, &approval).is_ok(),
        requester: approval.requester,
        content_id: approval.content_id,
    }
}
