//! Counting people of several sets by the values of tags.

use std::sync::Arc;

use tagma_core::insight::{Tally, TallySpec};
use tagma_core::segment::Warning;
use tagma_engine::aggregate::Tallier;
use tagma_engine::eval;

use super::error::{Error, Result};
use super::pool::Pool;
use super::units::{Target, spread_apart};
use super::unknown::unknown_values;

/// People counted over some shards.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Tallied {
    /// The counts.
    pub tally: Tally,
    /// Values that the plan names and no shard knows, as warnings.
    pub warnings: Vec<Warning>,
}

/// Counts over all targets, which share one plan. Its predicates are sets of their own, of which
/// the last is everybody.
///
/// # Errors
/// See [`Error`]; the first in order of shards and chunks.
pub async fn tally(pool: &Pool, targets: &[Arc<Target>], spec: &TallySpec) -> Result<Tallied> {
    // One predicate alone would be taken apart.
    if targets
        .iter()
        .any(|target| target.plan().predicates.len() < 2)
    {
        return Err(Error::Request("a tally requires at least two sets"));
    }
    let tallier = Arc::new(Tallier::new(spec));
    let counted = spread_apart(pool, targets, move |evaluator, chunks| {
        evaluator.tally(&tallier, chunks)
    });
    let mut answer = Tallied::default();
    for (target, units) in targets.iter().zip(counted.await?) {
        let mut units = units.into_iter();
        let Some(mut counts) = units.next() else {
            continue;
        };
        units.for_each(|unit| counts.add(&unit));
        let tally = counts.named(spec, target.sections());
        answer.tally.add(tally.map_err(eval::Error::from)?);
    }
    answer.warnings = unknown_values(targets)?;
    Ok(answer)
}
