//! How the leader's loop commits definitions and new shards, after every earlier entry is applied.

use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{AddShards, ApplyDocuments, Command, NewShard, Outcome, RequestId, ScalingChange},
    row_changes::RowChange,
};
use tagma_journal::JournalObject;
use tagma_store::crash_point;
use tokio::sync::oneshot;

use super::TermLoop;
use crate::{
    error::{Error, Result},
    proposal::propose,
    sequencer::{handle::Defined, put::put_object},
};

impl TermLoop<'_> {
    /// Adds shards, and returns the entry's index.
    ///
    /// # Errors
    /// Any error ends the loop.
    pub(super) async fn add_shards(&mut self, shards: Vec<NewShard>) -> Result<LogIndex> {
        self.drain().await?;
        let chain = self.chain + 1;
        let command = Command::Scale(ScalingChange::AddShards(AddShards { chain, shards }));
        crash_point("commit.before_propose");
        let applied = propose(&self.sequencer.raft, command, None, Some(self.term)).await?;
        crash_point("commit.after_propose");
        if let Outcome::Refused(refusal) = applied.outcome {
            return Err(refusal.into());
        }
        self.chain = chain;
        Ok(applied.index)
    }

    /// Commits definitions, together with the outranked rows of tables whose key scope changes.
    ///
    /// # Errors
    /// If the next chain number is unknown after a failure. This ends the loop.
    pub(super) async fn define_and_reply(
        &mut self,
        documents: ApplyDocuments,
        row_changes: Vec<RowChange>,
        request: RequestId,
        reply: oneshot::Sender<Result<Defined>>,
    ) -> Result<()> {
        let outcome = self.define(documents, row_changes, request).await;
        let failed = outcome.as_ref().err();
        let broken = failed.filter(|error| breaks_the_chain(error)).cloned();
        let _ = reply.send(outcome);
        broken.map_or(Ok(()), Err)
    }

    async fn define(
        &mut self,
        mut documents: ApplyDocuments,
        mut row_changes: Vec<RowChange>,
        request: RequestId,
    ) -> Result<Defined> {
        documents.chain = self.chain + 1;
        let catalog = self.sequencer.raft.catalog();
        let purged = Vec::from_iter(documents.cutoffs.iter().map(|(table, _)| table.clone()));
        let now_us = crate::clock::now_micros();
        documents.cutoffs = catalog.due_cutoffs(&documents.tables, &purged, now_us);
        row_changes.extend(documents.cutoffs.iter().map(|(table, cutoff)| RowChange {
            cutoff: Some(cutoff.clone()),
            ..RowChange::new(table.clone())
        }));
        let expires_rows = !documents.cutoffs.is_empty();
        let mut command = Command::Apply(Box::new(documents));
        let sequencer = &*self.sequencer;
        if !row_changes.is_empty() {
            let shards = Vec::from_iter(catalog.shards.keys().copied());
            let place = (self.term, self.chain + 1);
            let object = JournalObject::of_row_changes(place, &shards, row_changes);
            let stored = put_object(&sequencer.store, &sequencer.journal, object);
            stored.await?.assign_to(&mut command);
        }
        let applied = propose(&sequencer.raft, command, Some(request), Some(self.term)).await?;
        if expires_rows {
            crash_point("commit.after_propose");
        }
        match applied.outcome {
            Outcome::Applied(changes) => {
                // A repeated request returns its first outcome, and uses no chain number.
                self.chain = self.sequencer.raft.catalog().chain;
                Ok((applied.index, changes))
            }
            Outcome::Refused(refusal) => Err(refusal.into()),
            _ => Err(Error::new(
                ErrorKind::Internal,
                "unexpected outcome of applying definitions",
            )),
        }
    }
}

/// Whether `error` leaves it unknown if the entry was committed, and so what the next chain number
/// is.
fn breaks_the_chain(error: &Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::Timeout | ErrorKind::NotLeader | ErrorKind::Unavailable | ErrorKind::Internal
    )
}
