//! `Resolver`: a batch of records → people, and the layer that the batch adds.

use super::batch::Batch;
use super::created::Created;
use super::{Error, Placement, Records, Resolved, Rules};
use crate::map::{IdentityMap, Origin};

/// Resolves batches in sequence. Its only state is buffers that it reuses.
///
/// The same records in the same order, each on its day, give the same people and OneIDs however
/// they are cut into batches: a record sees what all earlier ones attached and merged.
#[derive(Debug, Default)]
pub struct Resolver {
    /// The map's origin for each identifier of the batch.
    known: Vec<Option<Origin>>,
    /// What the batch has attached so far.
    created: Created,
}

impl Resolver {
    /// A resolver with empty buffers.
    pub fn new() -> Self {
        Self::default()
    }

    /// Resolves `records` against `map`, staged layers included, and advances `placement`.
    ///
    /// `day` is the batch's date in UTC days since 1970. Limits with a window count back from it.
    ///
    /// # Errors
    /// [`Error`]; `placement` is then as before.
    pub fn resolve(
        &mut self,
        map: &IdentityMap,
        placement: &mut Placement,
        rules: &Rules,
        day: i32,
        records: &Records,
    ) -> Result<Resolved, Error> {
        let identifiers = records.identifiers();
        map.lookup_many(identifiers, |identifier| identifier.hash, &mut self.known)?;
        let unknown = self.known.iter().filter(|known| known.is_none()).count();
        self.created.reset(unknown);
        let mut batch = Batch::begin(map, rules, day, placement.clone(), &mut self.created)?;
        batch.foresee(records, &self.known)?;
        let mut resolutions = Vec::with_capacity(records.len());
        for range in records.ranges() {
            let known = &self.known[range.clone()];
            resolutions.push(batch.resolve(&identifiers[range], known)?);
        }
        let (resolved, next) = batch.finish(records, resolutions)?;
        *placement = next;
        Ok(resolved)
    }
}
