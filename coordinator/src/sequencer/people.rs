//! Entries about people that bring no batch: landings and what operators say.
//!
//! Owns their way from "built on top of everything staged" to "its object is being put". What is in
//! them is their builders' (`landing`, `operate`).

use std::{collections::BTreeMap, sync::Arc};

use tagma_core::{
    ShardId, Term,
    catalog::{ChangePeople, Command},
    journal::SectionParts,
};
use tagma_identity::{IdentityMap, Layer};

use super::{
    lead::{Lead, not_committed},
    waiting::Waiting,
};
use crate::{error::Result, journal::JournalObject};

/// What building an entry comes to; `None`: there is nothing to do.
type MaybeBuilt = Result<Option<BuiltPeople>>;

/// An entry that is ready to be put.
#[derive(Debug)]
pub(super) struct BuiltPeople {
    /// The object.
    pub(super) object: JournalObject,
    /// What it adds to the identity map; `None`: nothing.
    pub(super) layer: Option<Arc<Layer>>,
    /// The entry; its builder says which people it is about.
    pub(super) entry: ChangePeople,
}

impl BuiltPeople {
    /// Lays out the object of the entry at a place of the chain; the entry names nobody yet.
    pub(super) fn new(
        (term, chain): (Term, u64),
        layer: Layer,
        sections: &BTreeMap<ShardId, SectionParts>,
    ) -> Self {
        let layer = (!layer.is_empty()).then(|| Arc::new(layer));
        let identity = layer.as_ref().map(|layer| layer.encode());
        let object = JournalObject::encode((term, chain), sections, &identity.unwrap_or_default());
        let layout = object.layout.clone();
        let entry = ChangePeople {
            sections: layout.sections,
            identity: layout.identity,
            ..ChangePeople::new(chain, layout.object, layout.nonce.0)
        };
        Self {
            object,
            layer,
            entry,
        }
    }
}

impl Lead<'_> {
    /// Builds an entry on top of everything staged, off the async threads, and starts its put.
    /// Where it cannot be built, or there is none to build, who waits is told: nothing is staged.
    ///
    /// # Errors
    /// What ends this stretch of leading.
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
