//! Decodes plans, and keeps the last few: lookups send the same one in every call of a period.

use std::sync::Arc;

use tagma_cache::WeightedCache;
use tagma_core::catalog::codec;
use tagma_core::job::ShardPlan;

use super::error::{Error, Result};
use super::list_cache::HeldPeople;
use crate::exec;

/// The maximum encoded size of all cached plans, and their maximum number.
const BYTES_MAX: usize = 512 * 1024;
const PLANS_MAX: usize = 16;

/// Plans by their encoded form.
pub struct PlanCache(WeightedCache<Vec<u8>, Arc<ShardPlan>>);

impl PlanCache {
    pub(crate) fn new() -> Self {
        Self(WeightedCache::new(BYTES_MAX))
    }

    /// The plan, with the people of the lists that it names. Such a plan is not cached, because
    /// lists have their own memory limit.
    pub(crate) fn decode(&self, encoded: &[u8], lists: &HeldPeople) -> Result<Arc<ShardPlan>> {
        if let Some(plan) = self.0.get(encoded) {
            return Ok(plan);
        }
        let mut plan: ShardPlan =
            codec::decode(encoded, "shard plan").map_err(exec::Error::from)?;
        if plan.predicates.is_empty() {
            return Err(Error::Request("the plan has no predicate"));
        }
        let mut sets = plan.predicates.iter().chain(&plan.within);
        let names_lists = sets.any(|set| set.held().is_some());
        plan.predicates = lists.put_into(plan.predicates)?;
        plan.within = lists.put_into(Vec::from_iter(plan.within))?.pop();
        let plan = Arc::new(plan);
        if !names_lists && encoded.len() <= BYTES_MAX {
            let weight = encoded.len().max(BYTES_MAX / PLANS_MAX);
            self.0.insert(encoded.to_vec(), Arc::clone(&plan), weight);
        }
        Ok(plan)
    }

    /// Drops all plans, whose literals may be a person's values.
    pub(super) fn clear(&self) {
        self.0.clear();
    }
}
