//! Counting people over shards.

use std::sync::Arc;

use tagma_core::segment::Warning;

use super::error::Result;
use super::pool::Pool;
use super::units::{Target, spread};
use super::unknown::unknown_values;

/// The result of a count over one or more shards.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Counts {
    /// The number of living people.
    pub population: u64,
    /// For each predicate of the plan, the number of people who match it and all earlier ones.
    pub counts: Vec<u64>,
    /// Warnings about values in the plan that none of the shards has.
    pub warnings: Vec<Warning>,
}

/// Counts over all targets, which share one plan.
///
/// # Errors
/// See [`super::Error`]. Of several errors, that of the first shard and chunk is returned.
pub async fn count(pool: &Pool, targets: &[Arc<Target>]) -> Result<Counts> {
    let mut answer = Counts::default();
    let Some(first) = targets.first() else {
        return Ok(answer);
    };
    answer.counts = vec![0; first.plan().predicates.len()];
    for target in targets {
        answer.population += target.snapshot().population()?;
    }
    if first.plan().predicates.len() == 1 {
        let counts = spread(pool, targets, |evaluator, chunks| evaluator.count(chunks)).await?;
        answer.counts[0] = counts.into_iter().sum();
    } else {
        let steps = spread(pool, targets, |evaluator, chunks| evaluator.steps(chunks)).await?;
        for step in steps {
            // The first count is the population, which was already added.
            for (sum, count) in answer.counts.iter_mut().zip(&step[1..]) {
                *sum += count;
            }
        }
    }
    answer.warnings = unknown_values(targets)?;
    Ok(answer)
}
