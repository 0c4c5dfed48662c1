//! How the job that places child rows reads and updates the sequencer's key maps (ADR 135).

use std::{fmt, sync::Arc};

use tagma_core::{catalog::Catalog, schema::Name};
use tagma_journal::KeyMaps;

use crate::error::Result;

/// Work on the key maps. It receives the maps or an error, and sends its own result.
pub(super) type MapWork = Box<dyn FnOnce(Result<ParentMaps<'_>>) + Send>;

/// Whether a request is the first in a round of the job that places child rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RoundStep {
    /// The first request, which collects the placement hints once all accepted writes are
    /// committed.
    First,
    /// A later request, which fails if the parent's key map has been replaced since the first.
    Later,
}

/// The key maps, which include that of the requested parent.
pub(crate) struct ParentMaps<'a> {
    pub(crate) maps: &'a mut KeyMaps,
    /// The current catalog. For [`RoundStep::First`], the maps reflect exactly the rows up to its
    /// applied index.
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
