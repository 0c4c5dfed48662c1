//! Decodes plans and caches the last few, because successive lookups usually send the same one.

use std::sync::Arc;

use tagma_cache::WeightedCache;
use tagma_core::catalog::codec;
use tagma_core::job::ShardPlan;
use tagma_core::segment::LinePlan;

use super::error::{Error, Result};
use super::list_cache::HeldPeople;
use crate::exec;

/// The maximum encoded size of all cached plans of one kind, and their maximum number.
const BYTES_MAX: usize = 512 * 1024;
const PLANS_MAX: usize = 16;

/// Plans by their encoded form.
pub struct PlanCache {
    plans: WeightedCache<Vec<u8>, Arc<ShardPlan>>,
    line_plans: WeightedCache<Vec<u8>, Arc<LinePlan>>,
}

impl PlanCache {
    pub(crate) fn new() -> Self {
        Self {
            plans: WeightedCache::new(BYTES_MAX),
            line_plans: WeightedCache::new(BYTES_MAX),
        }
    }

    /// Decodes a plan, and inserts the people of the lists that it names. A plan that names a list
    /// is not cached, because lists have their own memory limit.
    pub(crate) fn decode(&self, encoded: &[u8], lists: &HeldPeople) -> Result<Arc<ShardPlan>> {
        if let Some(plan) = self.plans.get(encoded) {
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
        if !names_lists {
            insert(&self.plans, encoded, &plan);
        }
        Ok(plan)
    }

    /// Decodes the plan that reads a person's lines of a business event. It is the same for every
    /// person.
    pub(crate) fn decode_lines(&self, encoded: &[u8]) -> Result<Arc<LinePlan>, codec::Error> {
        if let Some(plan) = self.line_plans.get(encoded) {
            return Ok(plan);
        }
        let plan: LinePlan = codec::decode(encoded, "plan of lines")?;
        let plan = Arc::new(plan);
        insert(&self.line_plans, encoded, &plan);
        Ok(plan)
    }

    /// Drops all plans. A purge needs this, because their literals may be an erased person's
    /// values.
    pub(super) fn clear(&self) {
        self.plans.clear();
        self.line_plans.clear();
    }
}

fn insert<P>(cache: &WeightedCache<Vec<u8>, Arc<P>>, encoded: &[u8], plan: &Arc<P>) {
    if encoded.len() <= BYTES_MAX {
        let weight = encoded.len().max(BYTES_MAX / PLANS_MAX);
        cache.insert(encoded.to_vec(), Arc::clone(plan), weight);
    }
}
