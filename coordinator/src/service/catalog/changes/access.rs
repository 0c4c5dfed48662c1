//! Who may see a change request, which parts of its plan, and who may act on it.

use std::collections::BTreeSet;

use tagma_core::{
    ErrorKind, Message,
    access::{Label, Permission},
    catalog::{DataObject, DefinitionKind, DefinitionRef},
    message,
    schema::Name,
};

use super::{
    plan::StoredPlan,
    record::{ChangeAction, ChangeRequest, ChangeState, not_found},
    token_creators::{creators_of_actor, creators_of_token},
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{
        approval::graph::data_object,
        authz::{View, delivery_readers::DeliveryReader},
        catalog::definitions::CatalogService,
    },
};

/// A change request as one caller sees it.
pub(crate) struct VisibleChange {
    pub(crate) request: ChangeRequest,
    pub(crate) is_stale: bool,
    /// What the caller may do with it now.
    pub(crate) actions: Vec<ChangeAction>,
}

fn changed_definitions(plan: &StoredPlan) -> Vec<DefinitionRef> {
    let changes = plan.changes.iter().map(|one| &one.change);
    changes
        .filter_map(|one| DefinitionRef::of_document(&one.document, &one.name))
        .collect()
}

impl CatalogService {
    /// The change request `id`, or without an ID all that the caller may see, newest first.
    ///
    /// # Errors
    /// NotFound, also for a hidden request; Unavailable without a leader.
    pub(crate) async fn change_requests(&self, id: Option<u64>) -> Result<Vec<VisibleChange>> {
        self.context.read_index().await?;
        let view = self.context.view().await;
        let deliveries = self.context.delivery_readers(view.whole()).await?;
        let requests = match id {
            Some(id) => vec![self.find_change(&view, id)?],
            None => ChangeRequest::all(view.whole())?,
        };
        let visible = requests
            .into_iter()
            .rev()
            .filter(|one| self.sees_change(&view, one));
        Ok(visible
            .map(|one| self.redact_change(&view, &deliveries, one))
            .collect())
    }

    /// The request that the caller has just acted on.
    pub(super) async fn updated_change(&self, id: u64) -> Result<VisibleChange> {
        let view = self.context.view().await;
        let deliveries = self.context.delivery_readers(view.whole()).await?;
        Ok(self.redact_change(&view, &deliveries, self.find_change(&view, id)?))
    }

    pub(super) fn find_change(&self, view: &View, id: u64) -> Result<ChangeRequest> {
        let request = ChangeRequest::read(view.whole(), id)?;
        self.sees_change(view, &request)
            .then_some(request)
            .ok_or_else(|| not_found(id))
    }

    /// The caller's name; empty without authentication.
    pub(super) fn actor(&self) -> &str {
        self.context
            .caller
            .principal()
            .map_or("", |known| &known.actor)
    }

    /// Checks that the caller may take an action in the request's current state.
    pub(super) fn authorize_action(
        &self,
        request: &ChangeRequest,
        action: ChangeAction,
    ) -> Result<()> {
        use ChangeAction::{Approve, Draft, Publish, Reject, Replan, Submit, Withdraw};
        let (caller, state) = (&self.context.caller, request.state);
        let fits = match action {
            Draft | Submit => state == ChangeState::Draft,
            Approve | Reject => state == ChangeState::InReview,
            Publish | Withdraw | Replan => state.is_open(),
        };
        if !fits {
            let (verb, id, state) = (action.name(), request.id, state.name());
            let message = message!(
                "change_state",
                "cannot {verb} change request {id}: its state is `{state}`",
                verb,
                id,
                state
            );
            return Err(Error::new(ErrorKind::Conflict, message));
        }
        let denied = |message: Message| Err(Error::new(ErrorKind::PermissionDenied, message));
        let is_author = request.author == self.actor();
        match action {
            Submit | Approve | Reject if caller.principal().is_none() => denied(message!(
                "review_needs_second_user",
                "a review requires a second user: save a draft, or start Tagma with --auth"
            )),
            Approve | Reject if is_author => denied(message!(
                "own_change",
                "a change request must be reviewed by someone other than its author"
            )),
            _ if is_author => Ok(()),
            Approve | Reject if self.is_linked_to_author(request) => {
                caller.require(Permission::Approve)?;
                denied(message!(
                    "own_change",
                    "a change request must be reviewed by someone other than its author, and a \
                     standalone token counts as its creator: ask another user with `approve`"
                ))
            }
            Approve | Reject | Replan => caller.require(Permission::Approve),
            Withdraw => caller.require(Permission::ManagePolicy),
            Draft | Submit | Publish => denied(message!(
                "not_change_author",
                "only the author of a change request may do this"
            )),
        }
    }

    /// The creators of the caller's standalone token; empty if the caller does not use one.
    pub(super) fn token_creators(&self) -> BTreeSet<String> {
        let principal = self.context.caller.principal();
        let Some(id) = principal.and_then(|known| known.token_id.as_deref()) else {
            return BTreeSet::new();
        };
        creators_of_token(&self.context.catalog().accounts, id)
    }

    /// Whether the caller or the author created the other's token, or one actor created both.
    fn is_linked_to_author(&self, request: &ChangeRequest) -> bool {
        let mut authors = request.token_creators.clone();
        if authors.is_empty() {
            authors = creators_of_actor(&self.context.catalog().accounts, &request.author);
        }
        authors.insert(request.author.clone());
        authors.contains(self.actor()) || !authors.is_disjoint(&self.token_creators())
    }

    fn sees_change(&self, view: &View, request: &ChangeRequest) -> bool {
        let caller = &self.context.caller;
        let is_shared = !matches!(request.state, ChangeState::Draft | ChangeState::Withdrawn)
            || request
                .events
                .iter()
                .any(|one| one.action == ChangeAction::Submit);
        let changed = changed_definitions(&request.plan);
        (is_shared || request.author == self.actor() || caller.allows(Permission::ManagePolicy))
            && request.plan.label.is_within(caller.label_limit())
            && !changed
                .iter()
                .filter_map(data_object)
                .any(|one| view.hides(&one))
    }

    fn redact_change(
        &self,
        view: &View,
        deliveries: &[DeliveryReader],
        mut request: ChangeRequest,
    ) -> VisibleChange {
        let (caller, plan) = (&self.context.caller, &mut request.plan);
        if caller.label_limit() != Label::HIGHEST || caller.row_scope().is_some() {
            // A deleted definition has no known label, so it is omitted like a hidden one.
            let changed = changed_definitions(plan);
            let is_visible = |one: &DefinitionRef| {
                changed.contains(one) || view.visible().last_change(one).is_some()
            };
            plan.changes
                .iter_mut()
                .for_each(|one| one.readers.retain(is_visible));
            plan.segments.retain(|one| {
                Name::new(&one.name).is_ok_and(|name| {
                    is_visible(&DefinitionRef::new(DefinitionKind::Segment, &name))
                })
            });
            plan.metrics.retain(|one| {
                is_visible(&DefinitionRef::of_metric(&one.metric))
                    && !view.hides(&DataObject::Metric(one.metric.clone()))
            });
            plan.deliveries.retain(|one| {
                deliveries
                    .iter()
                    .any(|now| now.is_visible && now.kind == one.kind && now.name == one.name)
            });
        }
        if !plan.warnings_label.is_within(caller.label_limit()) || !caller.sees_statistics() {
            plan.warnings.clear();
        }
        if !caller.sees_statistics() {
            (plan.segments, plan.population) = (Vec::new(), 0);
            plan.metrics.clear();
        }
        // Example people count against a caller's daily budget, which listing requests would spend.
        if !caller.allows(Permission::ListMembers) || self.context.has_people_budget() {
            for effect in &mut plan.segments {
                (effect.entered_sample, effect.left_sample) = Default::default();
            }
        }
        if request.author != self.actor() {
            request.proposal.edits.clear();
        }
        let mut actions = ChangeAction::CONTROLS.to_vec();
        actions.retain(|action| {
            let is_blocked =
                *action == ChangeAction::Publish && !request.plan.approval_rules.is_empty();
            !is_blocked && self.authorize_action(&request, *action).is_ok()
        });
        VisibleChange {
            is_stale: request.is_stale(view.whole(), now_micros()),
            actions,
            request,
        }
    }
}
