//! The stored form of a change request, under the key `change/ID`, and its retention.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use tagma_core::{
    ErrorKind, LogIndex, Message,
    catalog::{Catalog, Expected, RecordChange},
    message,
};

use super::plan::StoredPlan;
use crate::{
    error::{Error, Result},
    service::catalog::{drafts::Drafts, policy::TagOperation},
};

const PREFIX: &str = "change/";

/// Limits on all stored requests, because every snapshot of the catalog contains them.
const STORED_MAX: usize = 500;
const STORED_BYTES_MAX: usize = 8 << 20;

const REQUEST_BYTES_MAX: usize = 2 << 20;

/// The maximum number of [`ChangeEvent`]s that a request keeps: its first one and the newest.
const EVENTS_MAX: usize = 50;

#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum ChangeState {
    #[default]
    Draft,
    InReview,
    Published,
    Rejected,
    Withdrawn,
}

impl ChangeState {
    pub(crate) fn name(self) -> &'static str {
        self.into()
    }

    pub(super) fn is_open(self) -> bool {
        matches!(self, Self::Draft | Self::InReview)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum ChangeAction {
    Draft,
    Submit,
    Approve,
    Publish,
    Reject,
    Withdraw,
    Replan,
}

impl ChangeAction {
    /// The actions that leave the proposal as it is.
    pub(crate) const CONTROLS: [Self; 6] = [
        Self::Submit,
        Self::Approve,
        Self::Publish,
        Self::Reject,
        Self::Withdraw,
        Self::Replan,
    ];

    pub(crate) fn name(self) -> &'static str {
        self.into()
    }
}

/// The change as it was submitted; see [`Drafts`]. It is checked again when it is published.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Proposal {
    pub(crate) files: Vec<(String, String)>,
    pub(crate) prunes: bool,
    pub(crate) edits: Vec<(String, LogIndex)>,
    pub(crate) tag_operation: Option<TagOperation>,
}

impl Proposal {
    pub(super) fn drafts(&self) -> Drafts {
        let Self {
            files,
            prunes,
            edits,
            tag_operation,
        } = self.clone();
        Drafts {
            files,
            prunes,
            edits,
            tag_operation,
            ..Drafts::default()
        }
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct ChangeEvent {
    pub(crate) action: ChangeAction,
    pub(crate) actor: String,
    pub(crate) at_us: i64,
    pub(crate) comment: String,
    /// The idempotency key of the call; empty if it had none.
    pub(super) request_id: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct ChangeRequest {
    pub(crate) id: u64,
    /// The revision of its record; zero before it is stored.
    #[serde(skip)]
    pub(crate) revision: LogIndex,
    pub(crate) title: String,
    pub(crate) state: ChangeState,
    pub(crate) author: String,
    /// The author as `Context::author` names them, which is used to look up their current grant.
    pub(super) grantee: String,
    /// Who created the author's standalone token. It is stored because tokens are replaced and
    /// deleted. Empty for other authors, and in older records.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) token_creators: BTreeSet<String>,
    pub(crate) proposal: Proposal,
    pub(crate) plan: StoredPlan,
    pub(crate) events: Vec<ChangeEvent>,
}

fn key(id: u64) -> String {
    format!("{PREFIX}{id:010}")
}

impl ChangeRequest {
    /// All stored requests, oldest first.
    pub(super) fn all(catalog: &Catalog) -> Result<Vec<Self>> {
        let ids = catalog
            .records_under(PREFIX)
            .filter_map(|(id, _)| id.parse().ok());
        ids.map(|id| Self::read(catalog, id)).collect()
    }

    pub(super) fn read(catalog: &Catalog, id: u64) -> Result<Self> {
        let record = catalog.records.get(&key(id)).ok_or_else(|| not_found(id))?;
        let read = serde_json::from_str(&record.body);
        let read: Self = read.map_err(|error| Error::wrap(ErrorKind::Corrupt, &error))?;
        Ok(Self {
            revision: record.revision,
            ..read
        })
    }

    /// Whether `event` is already recorded, which means that its call is a retry of a successful
    /// one.
    pub(super) fn has_event(&self, event: &ChangeEvent) -> bool {
        let is_same = |one: &ChangeEvent| {
            one.request_id == event.request_id
                && one.actor == event.actor
                && one.action == event.action
        };
        !event.request_id.is_empty() && self.events.iter().any(is_same)
    }

    /// Records an action and moves to the state that follows it.
    pub(super) fn advance(&mut self, event: ChangeEvent) {
        self.state = match event.action {
            ChangeAction::Draft | ChangeAction::Replan => self.state,
            ChangeAction::Submit => ChangeState::InReview,
            ChangeAction::Approve | ChangeAction::Publish => ChangeState::Published,
            ChangeAction::Reject => ChangeState::Rejected,
            ChangeAction::Withdraw => ChangeState::Withdrawn,
        };
        if !self.state.is_open() {
            self.proposal.files.clear();
        }
        if self.events.len() == EVENTS_MAX {
            self.events.remove(1);
        }
        self.events.push(event);
    }

    fn body(&self) -> String {
        serde_json::to_string(self).expect("all keys are strings")
    }

    /// The record change that stores the request. It fails if the record has changed since it was
    /// read.
    pub(super) fn put(&self) -> RecordChange {
        let expected = if self.revision == LogIndex::ZERO {
            Expected::Absent
        } else {
            Expected::Revision(self.revision)
        };
        RecordChange::put(key(self.id), expected, self.body())
    }

    /// As [`Self::put`], plus deletions of the oldest closed requests until the limits are met. The
    /// request with the highest ID always stays, so that no ID is used twice.
    pub(super) fn put_within_limits(&self, stored: &[Self]) -> Result<Vec<RecordChange>> {
        let invalid = |message: Message| Err(Error::new(ErrorKind::Invalid, message));
        let mut bytes = self.body().len();
        if bytes > REQUEST_BYTES_MAX {
            return invalid(message!(
                "change_too_large",
                "a change request with its plan is limited to 2 MiB: split the change"
            ));
        }
        let others = stored.iter().filter(|one| one.id != self.id);
        bytes += others.clone().map(|one| one.body().len()).sum::<usize>();
        let mut count = others.count() + 1;
        let newest = stored.last().map_or(0, |one| one.id).max(self.id);
        let mut closed = stored
            .iter()
            .filter(|one| !one.state.is_open() && one.id != newest);
        let mut changes = vec![self.put()];
        while count > STORED_MAX || bytes > STORED_BYTES_MAX {
            let Some(oldest) = closed.next() else {
                return invalid(message!(
                    "too_many_changes",
                    "too many change requests are open: review or withdraw some"
                ));
            };
            changes.push(RecordChange::delete(key(oldest.id), Expected::Any));
            count -= 1;
            bytes -= oldest.body().len();
        }
        Ok(changes)
    }
}

pub(super) fn not_found(id: u64) -> Error {
    Error::new(
        ErrorKind::NotFound,
        message!(
            "unknown_name",
            "change request {name} does not exist",
            name = id,
            kind = "change"
        ),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A record of feature level 5, which every later version must read.
    const STORED: &str = r#"{"id":1,"title":"t","state":"in_review","author":"a","grantee":"a",
        "proposal":{"files":[],"prunes":false,"edits":[],"tag_operation":{"rollback":["vip",2]}},
        "events":[{"action":"submit","actor":"a","at_us":1,"comment":"","request_id":"r"}],
        "plan":{"definitions":7,"index":9,"at_us":1,"population":3,"changes":[],"segments":[],
        "deliveries":[],"approval_rules":["r"],"warnings":[],
        "label":{"sensitivity":"internal","identifying":false},
        "warnings_label":{"sensitivity":"internal","identifying":false}}}"#;

    #[test]
    fn only_the_oldest_closed_requests_are_deleted_at_the_limit() {
        let first: ChangeRequest = serde_json::from_str(STORED).expect("readable");
        let numbered = |id| ChangeRequest {
            id,
            ..first.clone()
        };
        let (mut stored, new) = (Vec::from_iter((1..=500).map(numbered)), numbered(501));
        assert!(new.put_within_limits(&stored).is_err());
        stored[6].state = ChangeState::Rejected;
        stored[8].state = ChangeState::Published;
        let deletion = RecordChange::delete(key(7), Expected::Any);
        assert_eq!(
            new.put_within_limits(&stored),
            Ok(vec![new.put(), deletion])
        );
    }

    #[test]
    fn a_plan_is_stale_after_a_day_or_a_change_of_definitions() {
        let request: ChangeRequest = serde_json::from_str(STORED).expect("readable");
        for (defined, hours, expected) in [(7, 23, false), (7, 25, true), (10, 0, true)] {
            let catalog = Catalog {
                defined: LogIndex(defined),
                ..Catalog::default()
            };
            assert_eq!(request.is_stale(&catalog, hours * 3_600_000_000), expected);
        }
    }
}
