//! Submits an operator's identity change to the sequencer, and waits until its rows have moved.

use std::time::Duration;

use tagma_core::{
    ErrorKind, LogIndex, OneId,
    catalog::{Catalog, PeopleChanged, RequestId},
    message,
};
use tokio::time::{Instant, timeout_at};

use super::{
    lookup::{IdentityService, PersonName},
    merge_waiters::MergeWaiters,
    separations::regroup_unmerged,
};
use crate::{
    error::{Error, Result},
    sequencer::{NamedIdentifier, NamedPerson, PeopleChange},
};

/// Timeout for moving rows, including those of an earlier merge. A client may time out sooner.
const MOVE_TIMEOUT: Duration = Duration::from_secs(60);

/// An operator's change, with people as the operator named them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Operation {
    /// Two people become one.
    Merge(PersonName, PersonName),
    /// A merge is undone.
    Unmerge(PersonName),
    /// A separation ends.
    Lift(PersonName, PersonName),
    /// An identifier is unbound from its person.
    Unbind(PersonName),
    /// An identifier leaves quarantine.
    Release(PersonName),
}

/// A change of people whose rows have moved.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct AppliedChange {
    /// The people concerned, and the index of the log entry that decided the change.
    pub(crate) changed: PeopleChanged,
    /// The index from which all rows have moved.
    pub(crate) landed: LogIndex,
}

impl IdentityService {
    /// Applies an operator's change, and returns once the affected rows have moved.
    ///
    /// # Errors
    /// NotFound, Conflict or Invalid if the change is impossible. Unavailable if moving the rows
    /// takes too long; repeating the request resumes the wait.
    pub(crate) async fn operate(
        &self,
        operation: Operation,
        request: Option<RequestId>,
    ) -> Result<AppliedChange> {
        let context = self.context();
        context.leads().await;
        let request = request
            .unwrap_or_else(|| RequestId(format!("people-{}", tagma_store::Nonce::random())));
        let deadline = Instant::now() + MOVE_TIMEOUT;
        let _waiting = MergeWaiters::shared(context).wait();
        let is_unmerge = matches!(operation, Operation::Unmerge(_));
        let change = self.change(&operation).await?;
        if let Operation::Merge(a, b) = &operation {
            self.refuse_gone([a, b]).await?;
        }
        let changed = loop {
            let mut applied = context.raft.applied();
            applied.borrow_and_update();
            let outcome = context
                .sequencer
                .change(change.clone(), request.clone())
                .await;
            match outcome {
                // An earlier merge is still being applied: retry after the next entry.
                Err(error) if is_unmerge && error.kind() == ErrorKind::Unavailable => {
                    let moved = timeout_at(deadline, applied.changed()).await;
                    if !matches!(moved, Ok(Ok(()))) {
                        return Err(error);
                    }
                }
                outcome => break outcome?,
            }
        };
        let mut landed = self.moved(changed, &operation, deadline).await?;
        if let Some(loser) = changed.person.filter(|_| is_unmerge) {
            let regrouped = timeout_at(deadline, regroup_unmerged(context, loser, changed.index));
            if regrouped.await.map_err(|_| not_applied(changed.index))?? {
                landed = context.catalog().applied;
            }
        }
        Ok(AppliedChange { changed, landed })
    }

    /// Rejects OneIDs whose person no longer exists after an undo. The sequencer only knows whether
    /// a OneID was ever assigned.
    async fn refuse_gone(&self, names: [&PersonName; 2]) -> Result<()> {
        let by_number = |name: &&PersonName| matches!(name, PersonName::OneId(_));
        for name in names.into_iter().filter(by_number) {
            self.resolve(name, self.context().catalog().applied).await?;
        }
        Ok(())
    }

    /// Converts the operation for the sequencer, which then resolves its identifiers to people.
    async fn change(&self, operation: &Operation) -> Result<PeopleChange> {
        Ok(match operation {
            Operation::Merge(a, b) => PeopleChange::Merge(self.named(a)?, self.named(b)?),
            Operation::Unmerge(person) => PeopleChange::Unmerge(self.named(person)?),
            Operation::Lift(a, b) => PeopleChange::Lift(self.named(a)?, self.named(b)?),
            Operation::Unbind(name) => PeopleChange::Unbind(self.all_forms(name).await?),
            Operation::Release(name) => PeopleChange::Release(self.all_forms(name).await?),
        })
    }

    fn named(&self, name: &PersonName) -> Result<NamedPerson> {
        if let PersonName::OneId(oneid) = name {
            return Ok(NamedPerson::OneId(*oneid));
        }
        let (mut forms, map) = (self.written(name)?, self.context().directory.snapshot());
        // The sequencer reports an unknown identifier, and an unreadable map.
        let is_known = |form: &NamedIdentifier| matches!(map.lookup(form.hash), Ok(Some(_)));
        let known = forms.iter().position(is_known).unwrap_or_default();
        Ok(NamedPerson::Identifier(forms.swap_remove(known)))
    }

    /// An identifier and its hashed forms. For a digest, the plain value and its other digests are
    /// added only if the digest's person has the plain value.
    async fn all_forms(&self, name: &PersonName) -> Result<Vec<NamedIdentifier>> {
        let (context, mut forms) = (self.context(), self.written(name)?);
        let catalog = context.catalog();
        let declared = catalog.identifiers.get(forms[0].kind.as_str());
        let Some(hash_of) = declared.and_then(|declared| declared.hash_of.as_ref()) else {
            return Ok(forms);
        };
        self.map_reached(catalog.applied).await?;
        let Some(owner) = self.first_owner(&forms, catalog.applied)? else {
            return Ok(forms);
        };
        let stored = context.router.identifiers(&catalog, catalog.applied, owner);
        let stored = stored.await?.into_iter().flatten();
        let plain = stored.filter(|(kind, _)| kind == hash_of.identifier.as_str());
        let mut plain = plain.filter_map(|(kind, value)| self.forms(&kind, &value).ok());
        let mut others = plain
            .find(|own| own.contains(&forms[0]))
            .unwrap_or_default();
        others.retain(|other| *other != forms[0]);
        forms.extend(others);
        Ok(forms)
    }

    /// An identifier, followed by its digests.
    fn written(&self, name: &PersonName) -> Result<Vec<NamedIdentifier>> {
        match name {
            PersonName::Identifier(kind, raw) => self.forms(kind, raw),
            PersonName::OneId(oneid) => {
                let message = message!(
                    "identifier_not_oneid",
                    "oneid:{oneid} refers to a person, but an identifier is required: use \
                     type:value",
                    oneid
                );
                Err(Error::new(ErrorKind::Invalid, message))
            }
        }
    }

    /// Waits until the rows of a merge or an unmerge have moved.
    async fn moved(
        &self,
        changed: PeopleChanged,
        operation: &Operation,
        deadline: Instant,
    ) -> Result<LogIndex> {
        let (person, is_pending): (_, fn(&Catalog, OneId) -> bool) = match operation {
            Operation::Merge(..) => (changed.other, |catalog, loser| {
                catalog.pending_merges.contains_key(&loser)
            }),
            Operation::Unmerge(_) => (changed.person, |catalog, person| {
                catalog.pending_unmerges.contains_key(&person)
            }),
            _ => (None, |_, _| false),
        };
        let Some(person) = person else {
            return Ok(changed.index);
        };
        let context = self.context();
        let mut applied = context.raft.applied();
        let landed = applied.wait_for(|_| !is_pending(&context.catalog(), person));
        match timeout_at(deadline, landed).await {
            Ok(Ok(_)) => Ok(context.catalog().applied),
            _ => Err(not_applied(changed.index)),
        }
    }
}

fn not_applied(index: LogIndex) -> Error {
    let message = message!(
        "change_not_applied",
        "the change was committed at index {index}, but its rows have not been moved yet: see \
         `tagma cluster status`",
        index
    );
    Error::new(ErrorKind::Unavailable, message)
}
