//! How the leader's loop stages entries that change people: applied merges, operator changes, and
//! repairs behind a write barrier. `tagma_journal` builds their content.

use std::time::Duration;

use tagma_core::{
    ErrorKind, Term,
    catalog::{Command, Outcome, PeopleChanged, RequestId},
    row_changes::RowChange,
};
use tagma_identity::IdentityMap;
use tagma_journal::{
    BuiltPeople, PeopleChange, PeopleContext, ReresolveContext, build_change, build_reresolution,
    build_settling,
};
use tokio::sync::oneshot;

use super::{TermLoop, not_committed};
use crate::{
    error::{Error, Result},
    sequencer::{
        barrier::{BarrierReply, IdentityRepair, WriteBarrier},
        waiting::{ChangeReply, Waiting},
    },
};

/// Maximum time for which a write barrier blocks writes.
const BARRIER_TIMEOUT: Duration = Duration::from_secs(10);

/// The result of building an entry; `None` if there is nothing to do.
type MaybeBuilt = Result<Option<BuiltPeople>>;

impl TermLoop<'_> {
    /// Applies an operator's change while no entry is in flight. `outranked` has the new outranked
    /// rows of its table, if they change. A rejection is sent to `reply`; an error ends the loop.
    pub(super) async fn change(
        &mut self,
        change: PeopleChange,
        outranked: Vec<RowChange>,
        request: RequestId,
        reply: ChangeReply,
    ) -> Result<()> {
        if let Some(known) = self.known_outcome(&request) {
            let _ = reply.send(known);
            return Ok(());
        }
        self.stage_change(change, outranked, Waiting::Change(request, reply))
            .await
    }

    async fn stage_change(
        &mut self,
        change: PeopleChange,
        mut outranked: Vec<RowChange>,
        waiting: Waiting,
    ) -> Result<()> {
        let catalog = self.sequencer.raft.catalog();
        let erases = matches!(change, PeopleChange::Erase { .. });
        // An erasure compares the indexes of merges, which staged layers do not have yet.
        let directory = self.sequencer.directory.clone();
        if erases && let Err(error) = directory.reached_soon(catalog.applied).await {
            waiting.fail(&error);
            return Ok(());
        }
        let removes_rows = erases || change.table(&catalog).is_some();
        let is_move = matches!(
            change,
            PeopleChange::TrashTable(_) | PeopleChange::RestoreTable(_)
        );
        if let Some(table) = change.table(&catalog).filter(|_| is_move) {
            // Key maps are stored by table name, and this name may now refer to another table.
            self.keys.maps.remove(table);
        }
        let outranked = outranked.pop();
        self.stage_people(
            move |map, place| build_change(&change, outranked, &catalog, map, place).map(Some),
            waiting,
        )
        .await?;
        if removes_rows {
            // Later writes and key scans must see a catalog without the table or its rows.
            self.drain().await?;
        }
        Ok(())
    }

    /// The recorded outcome of a request that was already committed.
    fn known_outcome(&self, request: &RequestId) -> Option<Result<PeopleChanged>> {
        let catalog = self.sequencer.raft.catalog();
        let (_, outcome) = catalog.requests.get(request)?;
        Some(match outcome {
            Outcome::People(changed) => Ok(*changed),
            _ => {
                let message = "this request ID was already used for a different operation";
                Err(Error::new(ErrorKind::Conflict, message))
            }
        })
    }

    /// Grants a write barrier, waits for the caller's repair, and stages it.
    ///
    /// # Errors
    /// Any error ends the loop.
    pub(super) async fn stand_still(&mut self, reply: BarrierReply) -> Result<()> {
        if let Err(error) = self.drain().await {
            let _ = reply.send(Err(not_committed(&error)));
            return Err(error);
        }
        let (answer, looked) = oneshot::channel();
        let index = self.sequencer.raft.catalog().applied;
        if reply.send(Ok(WriteBarrier { index, answer })).is_err() {
            return Ok(());
        }
        let (mut leadership, term) = (self.sequencer.raft.leadership(), self.term);
        let looked = tokio::select! {
            looked = looked => looked,
            // The barrier is only valid in this term.
            _ = leadership.wait_for(|now| !now.is_leader || now.term != term) => return Ok(()),
            () = tokio::time::sleep(BARRIER_TIMEOUT) => return Ok(()),
        };
        let Ok((looked, reply)) = looked else {
            return Ok(());
        };
        let catalog = self.sequencer.raft.catalog();
        let directory = self.sequencer.directory.clone();
        let waiting = Waiting::Landing(reply);
        match *looked {
            IdentityRepair::Undone(touched, skipped_reply) => {
                let build = move |map: &IdentityMap, place| {
                    let people = PeopleContext::new(&catalog, directory.key());
                    let (built, skipped) = build_settling(&touched, &people, map, place)?;
                    let _ = skipped_reply.send(skipped);
                    Ok(built)
                };
                self.stage_people(build, waiting).await
            }
            IdentityRepair::Anew(remembered) => {
                let build = move |map: &IdentityMap, place| {
                    let rules = ReresolveContext::new(&catalog, directory.key())?;
                    build_reresolution(&remembered, &rules, map, place)
                };
                self.stage_people(build, waiting).await
            }
            IdentityRepair::Digests(missing, begun) => {
                let build = move |map: &IdentityMap, place| missing.build(begun, map, place);
                self.stage_people(build, waiting).await
            }
            IdentityRepair::Change(change) => self.stage_change(change, Vec::new(), waiting).await,
        }
    }

    /// Builds an entry on top of everything staged, off the async threads, and starts its put. If
    /// building fails or yields no entry, responds to `waiting` and stages nothing.
    ///
    /// # Errors
    /// Any error ends the loop.
    pub(super) async fn stage_people(
        &mut self,
        build: impl FnOnce(&IdentityMap, (Term, u64)) -> MaybeBuilt + Send + 'static,
        waiting: Waiting,
    ) -> Result<()> {
        let map = self.sequencer.directory.snapshot();
        let place = (self.term, self.chain + 1);
        let built = match self.beside(move || build(&map, place)).await {
            Ok(built) => built,
            Err(error) => {
                waiting.fail(&not_committed(&error));
                return Err(error);
            }
        };
        let built = match built {
            Ok(Some(built)) => built,
            Ok(None) => {
                waiting.spare(self.sequencer.raft.catalog().applied);
                return Ok(());
            }
            Err(error) => {
                waiting.fail(&error);
                return Ok(());
            }
        };
        let command = Command::ChangePeople(Box::new(built.entry));
        if let Err(refusal) = self.sequencer.raft.check_level(&command) {
            waiting.fail(&refusal.into());
            return Ok(());
        }
        let (nonce, day) = (built.object.layout.nonce, self.today());
        self.sequencer.directory.stage(nonce, built.layer, day)?;
        self.chain += 1;
        self.put(built.object, command, waiting);
        Ok(())
    }
}
