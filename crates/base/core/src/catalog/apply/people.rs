//! Applies identity changes, and tracks merges and unmerges from their decision until their rows
//! move.
//!
//! A move is rejected unless its merge or unmerge is pending. So after a crash between the decision
//! and the move, the move can be retried and is applied only once.

use imbl::OrdMap;

use super::super::{
    change_people::{ChangePeople, PeopleOperation},
    level::RELATED_TABLES_LEVEL,
    outcome::{Outcome, PeopleChanged, Refusal},
    state::{Catalog, JournalRef, PendingUnmerge},
};
use crate::{
    error::ErrorKind,
    id::{LogIndex, OneId, PeopleList},
    known_bug,
};

type Merges = OrdMap<OneId, LogIndex>;
type Unmerges = OrdMap<OneId, PendingUnmerge>;

impl Catalog {
    pub(super) fn change_people(&mut self, index: LogIndex, change: &ChangePeople) -> Outcome {
        let operation = change.operation.as_ref();
        let staged = self.next_link(change.chain).and_then(|()| {
            self.check_undo(operation)?;
            self.check_reresolution(operation)?;
            let people = self.people.with_created(&change.created)?;
            let (merges, portions) = self.with_landed(index, change)?;
            let unmerges = self.with_returned(change)?;
            let unmerges = with_operation(&merges, unmerges, index, operation)?;
            Ok((merges, portions, unmerges, people))
        });
        if staged.is_ok() {
            self.record_finished_unmerges(index, change);
        }
        (
            self.pending_merges,
            self.moved_portions,
            self.pending_unmerges,
            self.people,
        ) = match staged {
            Ok(staged) => staged,
            Err(refusal) => return Outcome::Refused(refusal),
        };
        self.undo(index, change);
        self.count_reresolved(operation);
        self.record_erasure(index, operation);
        let rewrites_origins = matches!(
            operation,
            Some(PeopleOperation::Settle { .. } | PeopleOperation::Reresolve { .. })
        );
        if rewrites_origins && self.level >= RELATED_TABLES_LEVEL {
            self.origins_changed = index;
        }
        if change.moves_rows() {
            self.rows_moved = index;
        }
        if change.returns_rows() {
            self.rows_returned = index;
        }
        if !known_bug("bug.changes_people_outside_the_chain") {
            self.chain = change.chain;
        }
        self.journal.insert(
            index,
            JournalRef {
                object: change.object.clone(),
                nonce: change.nonce,
                sections: change.sections.clone(),
                identity: change.identity,
                stamp: self.stamp,
                brings_rows_only: false,
            },
        );
        operation.map_or(Outcome::Done, |operation| told(index, operation))
    }

    /// The index of a pending merge's decision or of its latest partial move. Since then, the loser
    /// has only gained newly written rows.
    pub fn pending_since(&self, loser: OneId) -> Option<LogIndex> {
        let decided = self.pending_merges.get(&loser)?;
        Some(*self.moved_portions.get(&loser).unwrap_or(decided))
    }

    /// Rejects a move unless the merge is pending, and its rows were read after the decision, after
    /// any partial move and after the last return of unmerged rows.
    fn refuse_outdated(&self, loser: OneId, read_at: LogIndex) -> Result<(), Refusal> {
        let since = self.pending_since(loser);
        match since.map(|since| since.max(self.rows_returned)) {
            Some(since) if since <= read_at => Ok(()),
            Some(since) => Err(refusal(format!(
                "the rows of person {loser} are stale: they were read at index {read_at}, and rows \
                 were moved at index {since}"
            ))),
            None => Err(refusal(format!("no merge of person {loser} is pending"))),
        }
    }

    /// The pending merges, plus those that an entry decides.
    pub(super) fn with_decided(
        &self,
        index: LogIndex,
        decided: &PeopleList,
    ) -> Result<Merges, Refusal> {
        with_decided(self.pending_merges.clone(), index, decided)
    }

    /// The new `pending_merges` and `moved_portions`, after applying `change`.
    fn with_landed(
        &self,
        index: LogIndex,
        change: &ChangePeople,
    ) -> Result<(Merges, Merges), Refusal> {
        let mut pending = self.pending_merges.clone();
        let mut portions = self.moved_portions.clone();
        for loser in change.landed.iter().chain(change.portions.iter()) {
            self.refuse_outdated(loser, change.read_at)?;
        }
        for loser in change.landed.iter() {
            pending.remove(&loser);
            portions.remove(&loser);
        }
        for loser in change.portions.iter() {
            if pending.contains_key(&loser) {
                portions.insert(loser, index);
            }
        }
        Ok((with_decided(pending, index, &change.decided)?, portions))
    }

    /// The pending unmerges, without those that `change` completes. Rows read before a later move
    /// are rejected, because that move may have given the survivor more rows that must move back.
    fn with_returned(&self, change: &ChangePeople) -> Result<Unmerges, Refusal> {
        let mut pending = self.pending_unmerges.clone();
        let back = change.returned.iter().map(|person| (person, true));
        let in_part = change.returned_in_part.iter().map(|person| (person, false));
        for (person, is_all) in back.chain(in_part) {
            let unmerge = pending.get(&person);
            let unmerge = unmerge
                .ok_or_else(|| refusal(format!("no unmerge of person {person} is pending")))?;
            let since = unmerge.decided.max(self.rows_moved);
            if change.read_at < since {
                let read_at = change.read_at;
                let message = format!(
                    "the rows of person {person} are stale: they were read at index {read_at}, \
                     before the change at index {since}"
                );
                return Err(refusal(message));
            }
            if is_all {
                pending.remove(&person);
            }
        }
        Ok(pending)
    }
}

fn with_decided(
    mut pending: Merges,
    index: LogIndex,
    decided: &PeopleList,
) -> Result<Merges, Refusal> {
    for loser in decided.iter() {
        if pending.insert(loser, index).is_some() {
            return Err(refusal(format!(
                "a merge of person {loser} is already pending"
            )));
        }
    }
    Ok(pending)
}

/// The pending unmerges, plus `operation` if it is an unmerge.
fn with_operation(
    merges: &Merges,
    mut unmerges: Unmerges,
    decided: LogIndex,
    operation: Option<&PeopleOperation>,
) -> Result<Unmerges, Refusal> {
    if let Some(PeopleOperation::Unmerge {
        loser,
        holder,
        origins,
    }) = operation
    {
        if merges.contains_key(loser) || unmerges.contains_key(loser) {
            return Err(refusal(format!(
                "the rows of person {loser} are still being moved by a merge or an unmerge"
            )));
        }
        let unmerge = PendingUnmerge {
            holder: *holder,
            decided,
            origins: origins.clone(),
        };
        unmerges.insert(*loser, unmerge);
    }
    Ok(unmerges)
}

fn told(index: LogIndex, operation: &PeopleOperation) -> Outcome {
    let (person, other) = match *operation {
        PeopleOperation::Merge { loser, survivor } => (Some(survivor), Some(loser)),
        PeopleOperation::Unmerge { loser, holder, .. } => (Some(loser), Some(holder)),
        PeopleOperation::Lift { first, second } => (Some(first), Some(second)),
        PeopleOperation::Unbind { person } => (Some(person), None),
        PeopleOperation::Release | PeopleOperation::Retract { .. } => (None, None),
        PeopleOperation::DeleteTable(_) | PeopleOperation::DropTable(_) => (None, None),
        PeopleOperation::TrashTable(_) | PeopleOperation::RestoreTable(_) => (None, None),
        PeopleOperation::Replace(_) | PeopleOperation::Cover { .. } => (None, None),
        PeopleOperation::Erase(_) | PeopleOperation::LiftSuppression => (None, None),
        PeopleOperation::Settle { .. } | PeopleOperation::Reresolve { .. } => return Outcome::Done,
    };
    Outcome::People(PeopleChanged {
        index,
        person,
        other,
    })
}

fn refusal(message: String) -> Refusal {
    Refusal::new(ErrorKind::Conflict, message)
}
