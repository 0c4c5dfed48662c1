//! Saving, reviewing and publishing change requests, on the leader.
//!
//! A change is published with its author's current grant, by the log entry that closes its request.
//! That entry is rejected if the request or any definition has changed since it was checked.

use tagma_core::{
    Diagnostic, ErrorKind, LogIndex, Message, ToMessage,
    catalog::{Command, RecordChange},
    message,
};

use super::{
    access::VisibleChange,
    record::{ChangeAction, ChangeEvent, ChangeRequest, ChangeState, Proposal},
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    proposal::propose_accepted,
    service::catalog::{
        apply::{Purpose, random_request},
        definitions::CatalogService,
        policy::TagOperation,
    },
};

const TITLE_CHARS_MAX: usize = 200;
const COMMENT_CHARS_MAX: usize = 2_000;
const REQUEST_ID_BYTES_MAX: usize = 200;

/// The maximum number of attempts to store a request; concurrent requests compete for the next ID.
const ATTEMPTS: u32 = 16;

/// A change request to store.
pub(crate) struct NewChange {
    /// The ID of the draft that it replaces, if any.
    pub(crate) id: Option<u64>,
    pub(crate) title: String,
    pub(crate) proposal: Proposal,
    pub(crate) is_draft: bool,
    pub(crate) request_id: String,
}

/// An action on a stored request.
pub(crate) struct ChangeControl {
    pub(crate) id: u64,
    pub(crate) action: ChangeAction,
    /// The revision of the request that the caller has read. An approval requires it.
    pub(crate) revision: Option<LogIndex>,
    pub(crate) comment: String,
    pub(crate) request_id: String,
}

fn require(holds: bool, message: impl Into<Message>) -> Result<()> {
    holds
        .then_some(())
        .ok_or_else(|| Error::new(ErrorKind::Invalid, message))
}

fn plan_changed(id: u64) -> Error {
    let message = format!("change request {id} has a new plan: review it again");
    Error::new(ErrorKind::Conflict, message)
        .with_diagnostic(Diagnostic::new("plan_changed").with("id", id))
}

impl CatalogService {
    /// Checks and plans a change, and stores it as a draft or for review.
    ///
    /// # Errors
    /// Those of applying the change, except that it may need approval.
    pub(crate) async fn save_change(&self, new: NewChange) -> Result<VisibleChange> {
        let (context, title) = (&self.context, new.title.trim().to_owned());
        let has_title = (1..=TITLE_CHARS_MAX).contains(&title.chars().count());
        require(
            has_title,
            message!(
                "invalid_change_title",
                "`title` must have 1 to 200 characters"
            ),
        )?;
        let action = if new.is_draft {
            ChangeAction::Draft
        } else {
            ChangeAction::Submit
        };
        let event = self.change_event(action, "", new.request_id)?;
        let mut proposal = new.proposal;
        let checked = self.check_change(proposal.drafts(), Purpose::Apply).await?;
        if let Some((name, version)) = &checked.documents.rollback {
            proposal.tag_operation = Some(TagOperation::Rollback(name.clone(), Some(*version)));
        }
        let plan = self.plan_for_review(&checked).await?;
        let is_cleared = plan.label.is_within(context.caller.label_limit());
        require(
            is_cleared,
            message!(
                "change_above_clearance",
                "the change would be above your clearance: ask an admin to request it"
            ),
        )?;
        let unsaved = ChangeRequest {
            id: 0,
            revision: LogIndex::ZERO,
            title,
            state: ChangeState::Draft,
            author: event.actor.clone(),
            grantee: context.author(),
            token_creators: self.token_creators(),
            proposal,
            plan,
            events: Vec::new(),
        };
        self.authorize_action(&unsaved, action)?;
        let mut attempt = 1;
        loop {
            match self.store_change(unsaved.clone(), new.id, &event).await {
                Err(error) if error.kind() == ErrorKind::Conflict && attempt < ATTEMPTS => {
                    attempt += 1
                }
                stored => return self.updated_change(stored?).await,
            }
        }
    }

    async fn store_change(
        &self,
        mut request: ChangeRequest,
        replaced: Option<u64>,
        event: &ChangeEvent,
    ) -> Result<u64> {
        let view = self.context.view().await;
        let stored = ChangeRequest::all(view.whole())?;
        if let Some(known) = stored.iter().find(|one| one.has_event(event)) {
            return Ok(known.id);
        }
        request.id = stored.last().map_or(1, |last| last.id + 1);
        if let Some(id) = replaced {
            let draft = self.find_change(&view, id)?;
            self.authorize_action(&draft, event.action)?;
            (request.id, request.revision, request.events) = (id, draft.revision, draft.events);
        }
        request.advance(event.clone());
        self.commit_changes(request.put_within_limits(&stored)?)
            .await?;
        Ok(request.id)
    }

    /// Takes an action on a request.
    ///
    /// # Errors
    /// NotFound; PermissionDenied; Conflict for the wrong state, and for a plan that the caller has
    /// not read; and those of applying the change as its author.
    pub(crate) async fn control_change(&self, control: ChangeControl) -> Result<VisibleChange> {
        let ChangeControl {
            id,
            action,
            revision,
            ..
        } = control;
        let event = self.change_event(action, &control.comment, control.request_id)?;
        self.context.leads().await;
        self.context.room.check()?;
        let view = self.context.view().await;
        let mut request = self.find_change(&view, id)?;
        if request.has_event(&event) {
            return self.updated_change(id).await;
        }
        self.authorize_action(&request, action)?;
        require(
            action != ChangeAction::Approve || revision.is_some(),
            "an approval requires the `revision` that was reviewed",
        )?;
        require(
            action != ChangeAction::Reject || !event.comment.is_empty(),
            message!(
                "rejection_needs_comment",
                "a rejection requires a `comment` with the reason"
            ),
        )?;
        if revision.is_some_and(|read| read != request.revision) {
            return Err(plan_changed(id));
        }
        if matches!(action, ChangeAction::Reject | ChangeAction::Withdraw) {
            request.advance(event);
            self.commit_changes(vec![request.put()]).await?;
        } else {
            self.check_and_advance(request, event).await?;
        }
        self.updated_change(id).await
    }

    /// Submits, replans, approves or publishes a request, after checking its change again with the
    /// author's current grant.
    async fn check_and_advance(
        &self,
        mut request: ChangeRequest,
        mut event: ChangeEvent,
    ) -> Result<()> {
        let author = self
            .context
            .with_grant_of(&request.grantee)
            .map_err(|problem| {
                let message = message!(
                    "change_author_without_access",
                    "the author `{author}` {problem}: another user must request this change",
                    author = request.author,
                    problem
                );
                Error::new(ErrorKind::PermissionDenied, message)
            })?;
        let author = Self::new(author);
        let checked = author
            .check_change(request.proposal.drafts(), Purpose::Apply)
            .await;
        let checked = checked.map_err(|error| self.error_of_author(&author, error))?;
        if event.action == ChangeAction::Publish {
            checked.approvals.require_none()?;
        }
        let catalog = checked.view.whole();
        let publishes = matches!(event.action, ChangeAction::Approve | ChangeAction::Publish);
        let mut is_reviewed = true;
        if !publishes || request.is_stale(catalog, now_micros()) {
            let plan = author.plan_for_review(&checked).await?;
            is_reviewed = plan.has_same_effect(&request.plan);
            request.plan = plan;
        }
        if publishes && is_reviewed {
            request.advance(event);
            let mut documents = checked.documents;
            documents.planned = Some(catalog.defined);
            documents.records.push(request.put());
            return self
                .define_and_wait(documents, random_request())
                .await
                .map(drop);
        }
        if publishes {
            (event.action, event.comment) = (ChangeAction::Replan, String::new());
        }
        request.advance(event);
        self.commit_changes(vec![request.put()]).await?;
        if publishes {
            Err(plan_changed(request.id))
        } else {
            Ok(())
        }
    }

    /// Redacts an error about the author's documents for a reviewer with a lower clearance, since
    /// it can name anything that the author may see.
    fn error_of_author(&self, author: &Self, error: Error) -> Error {
        let is_about_documents = matches!(
            error.kind(),
            ErrorKind::Invalid | ErrorKind::Conflict | ErrorKind::PermissionDenied
        );
        if !is_about_documents || author.actor() == self.actor() {
            return error;
        }
        let limit = self.context.caller.label_limit();
        let reason = if author.context.caller.label_limit().is_within(limit) {
            error.to_message()
        } else {
            message!(
                "change_reason_hidden",
                "its author can replan it to see why"
            )
        };
        Error::new(
            error.kind(),
            message!(
                "change_not_applicable",
                "the change can no longer be applied: {reason}",
                reason
            ),
        )
    }

    fn change_event(
        &self,
        action: ChangeAction,
        comment: &str,
        request_id: String,
    ) -> Result<ChangeEvent> {
        require(
            comment.chars().count() <= COMMENT_CHARS_MAX,
            message!(
                "note_too_long",
                "`comment` must have at most 2,000 characters",
                limit = COMMENT_CHARS_MAX
            ),
        )?;
        require(
            request_id.len() <= REQUEST_ID_BYTES_MAX,
            "`request_id` must have at most 200 bytes",
        )?;
        Ok(ChangeEvent {
            action,
            actor: self.actor().to_owned(),
            at_us: now_micros(),
            comment: comment.trim().to_owned(),
            request_id,
        })
    }

    async fn commit_changes(&self, changes: Vec<RecordChange>) -> Result<()> {
        propose_accepted(&self.context.raft, Command::ChangeRecords(changes), None)
            .await
            .map(drop)
    }
}
