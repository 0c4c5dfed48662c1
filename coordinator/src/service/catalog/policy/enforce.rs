//! Rejects the policy violations that a change introduces, and reports those that exist.

use tagma_core::{
    ErrorKind, LogIndex, Message,
    catalog::{ApplyDocuments, Catalog, DataObject, DefinitionKind, DefinitionRef, POLICY_PREFIX},
    document::{TagPolicy, Violation},
    message,
};

use super::life_cycle::check_deprecations;
use crate::{
    error::{Error, Result},
    service::{
        approval::{
            graph::{DefinitionGraph, Transition, current_tags},
            rules::{Approvals, stored_policy},
        },
        authz::View,
        catalog::definitions::CatalogService,
    },
};

/// The policy with the visible tags that break it.
pub(crate) struct PolicyReport {
    pub(crate) policy: Option<TagPolicy>,
    pub(crate) violations: Vec<Violation>,
    pub(crate) definitions: LogIndex,
}

impl CatalogService {
    /// The current policy and its violations.
    ///
    /// # Errors
    /// Unavailable without a leader.
    pub(crate) async fn policy_report(&self) -> Result<PolicyReport> {
        self.context.read_index().await?;
        let view = self.context.view().await;
        let graph = DefinitionGraph::of(&self.context, view.whole()).await;
        let policy = stored_policy(view.whole())?;
        let violations = policy.iter().flat_map(|policy| graph.violations(policy));
        let violations = violations.filter(|one| is_visible(&view, one)).collect();
        Ok(PolicyReport {
            policy,
            violations,
            definitions: view.whole().defined,
        })
    }

    /// Checks documents against the tag policy and the deprecated tags, and ties them to the
    /// version of the definitions that was checked. Returns what needs approval under the old or
    /// the new policy.
    pub(in crate::service::catalog) async fn enforce_policy(
        &self,
        view: &View,
        documents: &mut ApplyDocuments,
        warnings: &mut Vec<Message>,
    ) -> Result<Approvals> {
        let (catalog, mut approvals) = (view.whole(), Approvals::default());
        if !is_governed(catalog, documents) {
            return Ok(approvals);
        }
        if *documents.planned.get_or_insert(catalog.defined) != catalog.defined {
            let message = message!(
                "definitions_changed",
                "definitions have changed since the plan was made: run the plan again"
            );
            return Err(Error::new(ErrorKind::Conflict, message));
        }
        let transition = Transition::of(&self.context, catalog, documents).await?;
        warnings.extend(check_deprecations(view, &transition, documents)?);
        let (old, new) = (
            stored_policy(catalog)?,
            stored_policy(&transition.after.catalog)?,
        );
        if let Some(policy) = &new {
            for kept in kept_violations(view, policy, &transition)? {
                let tag = DefinitionRef::new(DefinitionKind::Tag, &kept.tag);
                if old != new || transition.changes.contains_key(&tag) {
                    warnings.push(message!("existing_violation", "existing {kept}", kept));
                }
            }
        }
        for policy in old.iter().filter(|_| old != new).chain(&new) {
            approvals.add_changes(policy, &transition);
        }
        Ok(approvals)
    }
}

/// Whether there is or will be a policy or a deprecated tag.
fn is_governed(catalog: &Catalog, documents: &ApplyDocuments) -> bool {
    let mut tags = current_tags(catalog).chain(&documents.tags);
    catalog.records_under(POLICY_PREFIX).next().is_some()
        || documents
            .records
            .iter()
            .any(|one| one.key.starts_with(POLICY_PREFIX))
        || tags.any(|tag| !tag.status.is_published())
}

/// The visible violations that exist both before and after the change.
///
/// # Errors
/// Invalid, listing the violations that exist only after the change.
fn kept_violations(
    view: &View,
    policy: &TagPolicy,
    transition: &Transition,
) -> Result<Vec<Violation>> {
    let before = transition.before.violations(policy);
    let after = transition.after.violations(policy).into_iter();
    let (mut kept, mut new): (Vec<_>, Vec<_>) = after.partition(|one| before.contains(one));
    if new.is_empty() {
        kept.retain(|one| is_visible(view, one));
        return Ok(kept);
    }
    new.retain(|one| is_visible(view, one));
    let Some(first) = new.first() else {
        let message = message!(
            "breaks_hidden_policy",
            "this change would make another tag break the policy: ask an admin"
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    };
    let lines = Vec::from_iter(new.iter().map(Violation::to_string));
    Err(Error::new(ErrorKind::Invalid, lines.join("\n")).with_diagnostic(first.diagnostic()))
}

fn is_visible(view: &View, violation: &Violation) -> bool {
    !view.hides(&DataObject::Tag(violation.tag.clone()))
}
