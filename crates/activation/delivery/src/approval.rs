//! What the approvals of sends and of campaigns share: their state, and the checks of a decision.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tagma_core::{ErrorKind, Message, message};

use crate::{Error, Host, Result, channel, codec::to_json, inputs::DeliveryInputs};

const NOTE_BYTES_MAX: usize = 1_000;

/// Why approval is requested.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum ApprovalCause {
    /// There are more people than the policy allows.
    Size,
    /// There are more people than were approved.
    Growth,
    /// A large campaign has been edited.
    Edit,
    /// Something that the document uses has another definition than when it was approved.
    Redefinition,
}

impl ApprovalCause {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// A request for approval, or the decision on it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Approval {
    /// `None`: it is approved.
    pub cause: Option<ApprovalCause>,
    /// Number of people for whom it is requested, or the maximum that was approved.
    pub people: u64,
    /// The author of the send, or of the campaign's start or last edit.
    pub requester: String,
    /// Identifies the content under review.
    pub content_id: String,
    /// `None`: it is pending.
    pub decision: Option<Decision>,
    /// Whether it can be approved now.
    pub is_open: bool,
    /// False if the policy has been relaxed since the request, so that the requester may decide.
    pub needs_second_user: bool,
}

/// A stored approval or rejection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    /// The reviewer, named as an author is.
    pub reviewer: String,
    /// When it was made.
    pub time: i64,
    /// The maximum number of people. 0: a rejection.
    pub people: u64,
    /// The content that was reviewed.
    pub content_id: String,
    /// The reviewer's note, or empty.
    pub note: String,
}

/// A reviewer's request to approve or reject.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Review {
    /// The caller, named as an author is.
    pub reviewer: String,
    /// `false`: rejects.
    pub approves: bool,
    /// The maximum number of people to approve.
    pub people: u64,
    /// The [`Approval::content_id`] that was reviewed. Empty: it is not checked.
    pub content_id: String,
    /// A note for the requester, or empty.
    pub note: String,
}

impl Decision {
    /// Whether it was made on this content. One from before [`inputs_id`] lacks that part.
    pub(crate) fn is_on(&self, content: &str) -> bool {
        let rest = content.strip_prefix(&self.content_id);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    }

    pub(crate) fn approves(&self) -> bool {
        self.people > 0
    }
}

impl Approval {
    /// `pending`, `approved` or `rejected`.
    pub fn state(&self) -> &'static str {
        match &self.decision {
            None => "pending",
            Some(decision) if decision.approves() => "approved",
            Some(_) => "rejected",
        }
    }

    /// The view of a decision that leaves nothing to review.
    pub(crate) fn decided(decision: &Decision, requester: &str) -> Self {
        Self {
            cause: None,
            people: decision.people,
            requester: requester.to_owned(),
            content_id: decision.content_id.clone(),
            decision: Some(decision.clone()),
            is_open: false,
            needs_second_user: true,
        }
    }

    /// What is held back, and what to do; or empty.
    pub(crate) fn problem(&self) -> Message {
        let people = self.people;
        match (self.cause, &self.decision) {
            (None, _) => Message::default(),
            (Some(_), Some(rejection)) => message!(
                "approval_rejected",
                "`{reviewer}` has rejected the request for approval",
                reviewer = rejection.reviewer
            ),
            (Some(ApprovalCause::Edit), None) => message!(
                "edit_awaits_approval",
                "the last edit concerns {people} people, and takes effect once a second user has \
                 approved it",
                people
            ),
            (Some(ApprovalCause::Redefinition), None) => message!(
                "redefinition_awaits_approval",
                "a segment, tag, list or channel has been redefined since the approval: waiting \
                 for a second user's approval for {people} people",
                people
            ),
            (Some(_), None) => message!(
                "awaiting_approval",
                "waiting for a second user's approval for {people} people",
                people
            ),
        }
    }
}

impl Review {
    /// The decision on `approval`. `None`: this review has been recorded already.
    pub(crate) fn decide(&self, approval: Option<Approval>, now: i64) -> Result<Option<Decision>> {
        self.validate()?;
        let people = if self.approves { self.people } else { 0 };
        let is_reviewed = |content_id: &str| [content_id, ""].contains(&self.content_id.as_str());
        let last = approval.as_ref().and_then(|one| one.decision.as_ref());
        if last.is_some_and(|last| {
            (&last.reviewer, last.people) == (&self.reviewer, people)
                && is_reviewed(&last.content_id)
        }) {
            return Ok(None);
        }
        let approval = approval.filter(|approval| approval.is_open);
        let approval = approval.ok_or_else(nothing_to_review)?;
        if approval.needs_second_user && self.reviewer == approval.requester {
            return Err(own_request());
        } else if !is_reviewed(&approval.content_id) {
            return Err(Error::conflict(message!(
                "review_outdated",
                "the content has changed since it was read: review it again"
            )));
        } else if self.approves && people < approval.people {
            return Err(Error::conflict(message!(
                "approval_too_small",
                "the request is for {requested} people, not {people}: review it again",
                requested = approval.people,
                people
            )));
        }
        // Without a second user, only what the policy allows anyway is approved.
        let people = if approval.needs_second_user {
            people
        } else {
            people.min(approval.people.max(1))
        };
        Ok(Some(Decision {
            reviewer: self.reviewer.clone(),
            time: now,
            people,
            content_id: approval.content_id,
            note: self.note.trim().to_owned(),
        }))
    }

    fn validate(&self) -> Result<()> {
        let problem = if self.approves && self.people == 0 {
            message!(
                "approval_needs_people",
                "an approval needs the maximum number of people"
            )
        } else if self.note.len() > NOTE_BYTES_MAX {
            message!(
                "review_note_too_long",
                "a note can have at most {limit} bytes",
                limit = NOTE_BYTES_MAX
            )
        } else {
            return Ok(());
        };
        Err(Error::invalid(problem))
    }
}

/// The error for a review without an open request.
pub fn nothing_to_review() -> Error {
    let problem = message!("nothing_to_review", "no request for approval is open");
    Error::conflict(problem)
}

/// The error for a reviewer who counts as the requester.
pub fn own_request() -> Error {
    let problem = message!(
        "own_request",
        "a second user must review this, and a standalone token counts as its creator: ask \
         another user with `approve` and `deliver`"
    );
    Error::new(ErrorKind::PermissionDenied, problem)
}

/// A short hash of a document.
pub(crate) fn content_id(json: &str) -> String {
    hex::encode(&blake3::hash(json.as_bytes()).as_bytes()[..12])
}

/// The end of a content ID: a hash of the tags, lists, events and channels that a document uses.
pub(crate) fn inputs_id(host: &dyn Host, inputs: &DeliveryInputs, channels: &[&str]) -> String {
    let read = inputs
        .0
        .iter()
        .map(|expr| to_json(&host.input_definitions(expr)));
    let channels = channels
        .iter()
        .filter_map(|name| channel::destination(host, name));
    format!(".{}", content_id(&read.chain(channels).collect::<String>()))
}

/// The middle of a content ID: a hash of the saved segments that `exprs` name. Empty without any.
pub(crate) fn segments_id<'a>(host: &dyn Host, exprs: impl IntoIterator<Item = &'a str>) -> String {
    let definitions = exprs.into_iter().map(|one| host.segment_definitions(one));
    let definitions = BTreeMap::from_iter(definitions.flatten());
    if definitions.is_empty() {
        return String::new();
    }
    content_id(&to_json(&definitions))
}
