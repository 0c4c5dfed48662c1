//! How the job that places child rows reads and updates the sequencer's key maps (ADR 135).

use std::{fmt, sync::Arc};

use tagma_core::{catalog::Catalog, schema::Name};
use tagma_journal::KeyMaps;

use crate::error::Result;

/// Work on the maps. It receives them, or the error that prevents it, and sends its own result.
pub(super) type MapWork = Box<dyn FnOnce(Result<ParentMaps<'_>>) + Send>;

/// Whether a request is the first of a round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RoundStep {
    /// It takes the hints, after every accepted write is committed.
    First,
    /// It fails if the parent's map has been replaced since the first step.
    Later,
}

/// The key maps, which include that of the requested parent.
pub(crate) struct ParentMaps<'a> {
    pub(crate) maps: &'a mut KeyMaps,
    /// In a first step, the maps have exactly the rows up to its index.
    pub(crate) catalog: Arc<Catalog>,
}

/// A request that needs the key map of a parent table.
pub(super) struct ParentRequest {
    pub(super) parent: Name,
    pub(super) step: RoundStep,
    pub(super) work: MapWork,
}

impl fmt::Debug for ParentRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ParentRequest({}, {:?})", self.parent, self.step)
    }
}
