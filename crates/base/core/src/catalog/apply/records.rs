//! Changes of records, alone or together with definitions.

use super::super::{
    outcome::{Change, ChangeKind, Outcome, Refusal},
    records::{CONSENT_TABLE_KEY, POLICY_PREFIX, RecordAction, RecordChange, apply_record_changes},
    state::Catalog,
};
use crate::{error::ErrorKind, id::LogIndex, message};

/// Microseconds for which an object stays in `dropped_objects`. If garbage collection has not
/// deleted it by then, it does so once the Raft term in the object's key is over.
const DROPPED_MICROS: i64 = 6 * 60 * 60 * 1_000_000;

/// The maximum length of `dropped_objects`.
const DROPPED_MAX: usize = 50_000;

impl Catalog {
    pub(super) fn change_records(&mut self, index: LogIndex, changes: &[RecordChange]) -> Outcome {
        match self.commit_records(index, changes) {
            Ok(()) => Outcome::Done,
            Err(refusal) => Outcome::Refused(refusal),
        }
    }

    /// Changes records as part of `Apply`, and reports those that are documents. A document whose
    /// body is unchanged keeps its revision.
    pub(super) fn define_records(
        &mut self,
        index: LogIndex,
        changes: &[RecordChange],
    ) -> Result<Vec<Change>, Refusal> {
        let (mut reported, mut effective) = (Vec::new(), Vec::new());
        for change in changes {
            let kind = self.change_kind(change);
            let document = change.document();
            if document.is_none() || kind != ChangeKind::Unchanged {
                effective.push(change.clone());
            }
            reported.extend(document.map(|(document, name)| Change {
                document: document.to_owned(),
                name,
                change: kind,
            }));
        }
        self.commit_records(index, &effective)?;
        Ok(reported)
    }

    /// Rejects documents if the tag policy was created or changed after their validation at
    /// `checked`.
    pub(super) fn refuse_policy_changed_since(
        &self,
        checked: Option<LogIndex>,
    ) -> Result<(), Refusal> {
        match (self.records_under(POLICY_PREFIX).next(), checked) {
            (Some((_, policy)), Some(checked)) if policy.revision > checked => Err(Refusal::new(
                ErrorKind::Conflict,
                message!(
                    "definitions_changed",
                    "the policy changed while these documents were being validated: apply them \
                     again"
                ),
            )),
            _ => Ok(()),
        }
    }

    fn change_kind(&self, change: &RecordChange) -> ChangeKind {
        match (&change.action, self.records.get(&change.key)) {
            (RecordAction::Delete, Some(_)) => ChangeKind::Removed,
            (RecordAction::Delete, None) => ChangeKind::Unchanged,
            (RecordAction::Put { .. }, None) => ChangeKind::Added,
            (RecordAction::Put { body, .. }, Some(known)) => match body.as_deref() {
                Some(body) if body != &*known.body => ChangeKind::Changed,
                _ => ChangeKind::Unchanged,
            },
        }
    }

    fn commit_records(&mut self, index: LogIndex, changes: &[RecordChange]) -> Result<(), Refusal> {
        if changes.is_empty() {
            return Ok(());
        }
        let dropped = apply_record_changes(&mut self.records, index, changes)?;
        self.drop_objects(dropped);
        if changes.iter().any(|change| change.document().is_some()) {
            self.defined = index;
        }
        if changes.iter().any(RecordChange::is_delivery_document) {
            self.create_outcomes_table(index);
        }
        if changes.iter().any(|one| one.key == CONSENT_TABLE_KEY) {
            self.create_consent_table(index);
        }
        Ok(())
    }

    /// Lists objects that lost a reference, so that they can be deleted before their Raft term
    /// ends.
    pub(super) fn drop_objects(&mut self, keys: impl IntoIterator<Item = String>) {
        // A purge must find the objects that it has replaced, however long it takes.
        let may_forget = !self.erasures.has_unpurged();
        let (now, listed) = (self.stamp, &mut self.dropped_objects);
        listed.extend(keys.into_iter().map(|key| (now, key)));
        let is_old = |(stamp, _): &(i64, String)| now.saturating_sub(*stamp) > DROPPED_MICROS;
        while listed.len() > DROPPED_MAX || (may_forget && listed.front().is_some_and(is_old)) {
            listed.pop_front();
        }
    }
}
