//! The checks that every change of definitions passes, whether it is planned, applied or approved.

use std::sync::Arc;

use futures::{FutureExt, future::BoxFuture};
use tagma_core::{
    ErrorKind, LogIndex, Message,
    catalog::{ApplyDocuments, Change, ChangeKind, Outcome, RequestId},
};

use super::{
    add_columns::{inherit, keep_added_columns},
    added_identifiers::stage_added_identifiers,
    campaign_checks::adopt_edits,
    definitions::CatalogService,
    drafts::Drafts,
    hashed_forms::check_new_forms,
    inherited_labels::inherited_label_warnings,
    likely_mistakes::sum_warnings,
    open_columns::open_column_warnings,
    order_matching::orders_matched,
};
use crate::{
    error::Result,
    service::{
        approval::rules::Approvals,
        authz::View,
        read::guest_grouping::{GROUPING_TIMEOUT, ungrouped_after},
    },
};

/// The maximum number of attempts to apply a change while other clients change definitions.
const ATTEMPTS: u32 = 8;

/// A valid change that the caller has the permissions for.
pub(super) struct CheckedChange {
    pub(super) view: Arc<View>,
    pub(super) documents: ApplyDocuments,
    pub(super) warnings: Vec<Message>,
    pub(super) approvals: Approvals,
}

/// What a change is checked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Plan,
    Apply,
}

impl CatalogService {
    /// Applies definitions, all or none. Returns the index, the changes and any warnings.
    ///
    /// # Errors
    /// Invalid with everything that is wrong; PermissionDenied, also if the change needs approval;
    /// and the catalog's refusals.
    pub(crate) async fn apply(
        &self,
        drafts: Drafts,
        request: Option<RequestId>,
    ) -> Result<(LogIndex, Vec<Change>, Vec<Message>)> {
        let request = request.unwrap_or_else(random_request);
        let may_retry = drafts.planned.is_none() && !drafts.prunes;
        let mut attempt = 1;
        loop {
            let defined = self.context.catalog().defined;
            let error = match self.apply_once(drafts.clone(), request.clone()).await {
                Ok(applied) => return Ok(applied),
                Err(error) => error,
            };
            let catalog = self.context.catalog();
            // A retried request may fail because its first attempt succeeded: return that result.
            if let Some((_, Outcome::Applied(changes))) = catalog.requests.get(&request) {
                return Ok((catalog.applied, changes.clone(), Vec::new()));
            }
            let raced = error.kind() == ErrorKind::Conflict && catalog.defined != defined;
            if !may_retry || !raced || attempt == ATTEMPTS {
                return Err(error);
            }
            attempt += 1;
        }
    }

    /// Whether the definitions that were applied at `index` started the latest re-resolution.
    pub(crate) fn started_reresolution(&self, index: LogIndex) -> bool {
        let latest = self.context.catalog().reresolution;
        latest.is_some_and(|latest| latest.begun == index)
    }

    /// The identifier types that `changes`, committed at `index`, changed without re-resolving the
    /// existing people. Hashed forms are omitted, since they have no rules of their own.
    pub(crate) fn unapplied_rules<'c>(
        &self,
        index: LogIndex,
        changes: &'c [Change],
    ) -> Vec<&'c str> {
        let catalog = self.context.catalog();
        let changed = changes.iter().filter(|one| {
            let known = catalog.identifiers.get(&one.name);
            one.document == "identifier"
                && one.change == ChangeKind::Changed
                && known.is_some_and(|known| known.hash_of.is_none())
                && !self.started_reresolution(index)
        });
        changed.map(|one| one.name.as_str()).collect()
    }

    async fn apply_once(
        &self,
        drafts: Drafts,
        request: RequestId,
    ) -> Result<(LogIndex, Vec<Change>, Vec<Message>)> {
        self.context.store_outcome_labels().await?;
        let checked = self.check_change(drafts, Purpose::Apply).await?;
        checked.approvals.require_none()?;
        self.context.reaches(checked.documents.level()).await;
        let (index, changes) = self.define_and_wait(checked.documents, request).await?;
        if changes.iter().any(is_campaign_edit) {
            adopt_edits(&self.context).boxed().await;
        }
        Ok((index, changes, checked.warnings))
    }

    /// Commits checked definitions, and waits briefly until their orders count once.
    pub(super) async fn define_and_wait(
        &self,
        documents: ApplyDocuments,
        request: RequestId,
    ) -> Result<(LogIndex, Vec<Change>)> {
        let changes_events = !(documents.business_events.is_empty() && documents.tables.is_empty());
        let (index, changes) = self.context.sequencer.define(documents, request).await?;
        if changes_events {
            let catalog = self.context.catalog();
            let tables = Vec::from_iter(catalog.tables.keys());
            ungrouped_after(&self.context, &tables, GROUPING_TIMEOUT)
                .boxed()
                .await;
            orders_matched(&self.context, self.context.catalog().applied).await;
        }
        Ok((index, changes))
    }

    /// Parses, authorizes and validates a change. The future is boxed, because it contains the SQL
    /// planner's.
    pub(super) fn check_change(
        &self,
        drafts: Drafts,
        purpose: Purpose,
    ) -> BoxFuture<'_, Result<CheckedChange>> {
        self.run_checks(drafts, purpose).boxed()
    }

    async fn run_checks(&self, mut drafts: Drafts, purpose: Purpose) -> Result<CheckedChange> {
        let (context, prunes) = (&self.context, drafts.prunes);
        let operations = drafts.take_operations(context)?;
        let deleted = drafts.deleted.take();
        let (mut documents, deliveries) = drafts.read(context).await?;
        match purpose {
            Purpose::Plan => context.in_touch()?,
            Purpose::Apply => context.room.check()?,
        }
        let view = context.view().await;
        context.authorize_documents(&view, &documents, prunes)?;
        context.protect_hidden_parts(&view, &documents).await?;
        if prunes {
            view.whole().prune(&mut documents);
        }
        keep_added_columns(view.whole(), &mut documents);
        documents.checked = Some(view.whole().applied);
        let is_unplanned = purpose == Purpose::Apply && documents.planned.is_none();
        inherit(view.whole(), &mut documents);
        let mut warnings = self
            .stage_life_cycle(&view, &mut documents, operations)
            .await?;
        warnings.extend(stage_added_identifiers(view.whole(), &mut documents));
        warnings.extend(self.stage_events(&view, &mut documents, deleted).await?);
        warnings.extend(self.expand_tags(&view, &mut documents).boxed().await?);
        if purpose == Purpose::Apply {
            context.protect_readers_from(&view, &documents).await?;
            if context.caller.row_scope().is_some() {
                // Otherwise, a new definition could replace one that was created concurrently.
                documents.planned = documents.planned.or(Some(view.whole().defined));
            }
        }
        self.stage_policy(view.whole(), &deliveries.policies, &mut documents)?;
        let staged = deliveries.stage(context, view.visible(), &mut documents, prunes);
        warnings.extend(staged.await?);
        if prunes || !documents.views.is_empty() {
            let tiles = context.tile_access(&view).await?;
            warnings.extend(tiles.stage(&mut documents, &deliveries.campaigns)?);
        }
        let converted = self.check_table_changes(&view, &documents, purpose);
        warnings.extend(converted.await?);
        warnings.extend(self.check(&view, &documents).await?);
        warnings.extend(
            self.check_max_ages(&view, &documents, is_unplanned)
                .boxed()
                .await?,
        );
        warnings.extend(self.capture_warning(view.visible(), &documents).await);
        warnings.extend(check_new_forms(context, &view, &mut documents)?);
        warnings.extend(sum_warnings(view.visible(), &documents));
        // Without authentication, a sensitivity hides nothing.
        if context.caller.principal().is_some() {
            warnings.extend(open_column_warnings(view.visible(), &documents));
            let inherited = inherited_label_warnings(context, &view, &documents);
            warnings.extend(inherited.boxed().await);
        }
        warnings.extend(self.event_warnings(&view, &documents).boxed().await);
        warnings.extend(context.outcome_warnings(&view, &documents).await);
        let approvals = self
            .enforce_policy(&view, &mut documents, &mut warnings)
            .await?;
        Ok(CheckedChange {
            view,
            documents,
            warnings,
            approvals,
        })
    }
}

fn is_campaign_edit(change: &Change) -> bool {
    change.document == "campaign" && change.change == ChangeKind::Changed
}

pub(super) fn random_request() -> RequestId {
    RequestId(format!("apply-{}", tagma_store::Nonce::random()))
}
