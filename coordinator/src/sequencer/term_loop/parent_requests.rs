//! How the leader's loop serves the job that places child rows.

use tagma_core::ErrorKind;

use super::{TermLoop, key_scans::TableRequest, not_committed};
use crate::{
    error::{Error, Result},
    sequencer::parent_maps::{ParentMaps, ParentRequest, RoundStep},
};

impl TermLoop<'_> {
    /// Does a request's work, or starts the scan of its parent's keys.
    ///
    /// # Errors
    /// Any error ends the loop.
    pub(super) async fn serve_parent(&mut self, request: ParentRequest) -> Result<()> {
        let catalog = self.sequencer.raft.catalog();
        let parent = catalog.table_at(request.parent.as_str(), catalog.applied);
        let children = catalog.children_of(&request.parent, catalog.applied);
        let Some(parent) = parent.filter(|_| !children.is_empty()) else {
            (request.work)(Err(interrupted()));
            return Ok(());
        };
        let request = self.keys.park(TableRequest::Parent(request), &catalog);
        let request = request.and_then(|request| self.with_maps(request, &[parent], &catalog));
        let Some(TableRequest::Parent(ParentRequest { parent, step, work })) = request else {
            return Ok(());
        };
        if step == RoundStep::Later && !self.keys.hinted.contains(&parent) {
            work(Err(interrupted()));
            return Ok(());
        }
        if step == RoundStep::First
            && let Err(error) = self.drain().await
        {
            work(Err(not_committed(&error)));
            return Err(error);
        }
        self.keys.hinted.insert(parent);
        let catalog = self.sequencer.raft.catalog();
        let mut maps = std::mem::take(&mut self.keys.maps);
        let committed = std::mem::take(&mut self.keys.committed);
        let run = move || {
            maps.commit(&committed);
            work(Ok(ParentMaps {
                maps: &mut maps,
                catalog,
            }));
            maps
        };
        self.keys.maps = self.beside(run).await?;
        Ok(())
    }
}

fn interrupted() -> Error {
    let message = "a parent table or its key map changed while its child rows were being placed";
    Error::new(ErrorKind::Unavailable, message)
}
