//! Who may approve a send or a campaign: the same parties as may review a change request.

use std::collections::BTreeSet;

use tagma_core::access::{Permission, Role};
use tagma_delivery::{Approval, own_request};

use super::token_creators::creators_of_actor;
use crate::{error::Result, service::Context};

/// Checks that the caller may approve or reject a send or a campaign.
///
/// # Errors
/// PermissionDenied without `approve`, and for a caller who counts as the requester.
pub(crate) fn authorize_review(context: &Context, approval: &Approval) -> Result<()> {
    if !approval.needs_second_user && context.author() == approval.requester {
        return Ok(());
    }
    context.caller.require(Permission::Approve)?;
    let [requester, reviewer] = [&approval.requester, &context.author()].map(|author| {
        // An OIDC user's author name ends with their role, which can change, so ignore the role.
        let mut roles = Role::ALL.iter().map(|role| format!(" ({})", role.name()));
        let actor = roles.find_map(|role| author.strip_suffix(&role));
        let actor = actor.unwrap_or(author);
        let mut party: BTreeSet<String> = creators_of_actor(&context.catalog().accounts, actor);
        party.insert(actor.to_owned());
        party
    });
    if approval.needs_second_user && !requester.is_disjoint(&reviewer) {
        return Err(own_request().into());
    }
    Ok(())
}
