//! Counting people of several sets by the values of tags.

use std::collections::BTreeMap;
use std::sync::Arc;

use tagma_core::ShardId;
use tagma_core::insight::lookalike::{ScoreSpec, Scores};
use tagma_core::insight::{Grouping, Tally, TallySpec};
use tagma_core::segment::{Predicate, Warning};
use tagma_engine::aggregate::{Baseline, Counts, Tallier};
use tagma_engine::eval;
use tagma_engine::section::TagSection;

use super::error::{Error, Result};
use super::pool::Pool;
use super::units::{Target, spread, spread_apart};
use super::unknown::unknown_values;
use crate::tags::{HashedGrouping, Tags};

/// The result of a tally over one or more shards.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Tallied {
    /// The counts.
    pub tally: Tally,
    /// Warnings about values in the plan that none of the shards has.
    pub warnings: Vec<Warning>,
}

/// One request, as its units of work share it.
struct Query {
    spec: TallySpec,
    tallier: Tallier,
    /// For each tag of the spec, the grouping under which its [`Baseline`] is cached. Empty unless
    /// the first set is all living people.
    groupings: Vec<Option<Arc<HashedGrouping>>>,
    /// The cached baseline counts, by shard and then by position in `groupings`.
    baselines: BTreeMap<ShardId, Vec<Option<Arc<Baseline>>>>,
}

/// Counts over all targets, which share one plan. Each predicate is a separate set, and the last is
/// the whole population. `manifests` are those of the plan's tags.
///
/// # Errors
/// See [`Error`]. Of several errors, that of the first shard and chunk is returned.
pub async fn tally(
    pool: &Pool,
    tags: &Arc<Tags>,
    targets: &[Arc<Target>],
    manifests: &[String],
    spec: TallySpec,
) -> Result<Tallied> {
    // A single predicate would be compiled into its parts instead of one set.
    if targets
        .iter()
        .any(|target| target.plan().predicates.len() < 2)
    {
        return Err(Error::Request("a tally requires at least two sets"));
    }
    if let Some(spec) = spec.scores {
        return score(pool, targets, spec).await;
    }
    let query = Arc::new(Query::new(spec, tags, targets));
    let shared = Arc::clone(&query);
    let counted = spread_apart(pool, targets, move |evaluator, chunks| {
        let baselines = shared.baselines_of(evaluator.shard());
        evaluator.tally_with_baselines(&shared.tallier, baselines, chunks)
    });
    let shards = targets.iter().zip(counted.await?).map(|(target, units)| {
        let (query, tags, target) = (Arc::clone(&query), Arc::clone(tags), Arc::clone(target));
        move || query.finish(&tags, &target, units)
    });
    let shards: Vec<_> = shards.collect();
    let mut answer = Tallied::default();
    for tally in pool.run(shards).await? {
        answer.tally.add(tally?);
    }
    if let Some(target) = targets.first().filter(|_| !query.groupings.is_empty()) {
        answer.tally.deciles = query.deciles(tags, target, manifests);
    }
    answer.warnings = unknown_values(targets)?;
    Ok(answer)
}

async fn score(pool: &Pool, targets: &[Arc<Target>], spec: ScoreSpec) -> Result<Tallied> {
    let spec = Arc::new(spec);
    let units = spread(pool, targets, move |sets, chunks| {
        sets.scores(&spec, chunks)
    });
    let mut scores = Scores::default();
    for unit in units.await? {
        scores.merge(unit);
    }
    let mut tallied = Tallied::default();
    tallied.tally.scores = Some(scores);
    Ok(tallied)
}

impl Query {
    fn new(spec: TallySpec, tags: &Tags, targets: &[Arc<Target>]) -> Self {
        let is_everybody = |target: &Arc<Target>| {
            let first = target.plan().predicates.first();
            first == Some(&Predicate::All) && target.row_scope().is_none()
        };
        let mut groupings = Vec::new();
        if targets.iter().all(is_everybody) {
            groupings.extend(spec.tags.iter().map(|(_, by)| HashedGrouping::new(by)));
        }
        let baselines = targets.iter().map(|target| {
            let asked = spec.tags.iter().zip(&groupings);
            let known = asked.map(|((slot, _), grouping)| {
                tags.baselines()
                    .get(section(target, *slot)?, grouping.as_ref()?)
            });
            (target.snapshot().shard, known.collect())
        });
        let baselines = baselines.collect();
        Self {
            tallier: Tallier::new(&spec),
            spec,
            groupings,
            baselines,
        }
    }

    fn baselines_of(&self, shard: ShardId) -> &[Option<Arc<Baseline>>] {
        self.baselines.get(&shard).map_or(&[], Vec::as_slice)
    }

    /// Adds up the counts of one shard's units of work, and caches the newly counted baselines.
    fn finish(&self, tags: &Tags, target: &Target, units: Vec<Counts>) -> Result<Tally> {
        let mut units = units.into_iter();
        let Some(mut counts) = units.next() else {
            return Ok(Tally::default());
        };
        units.for_each(|unit| counts.add(&unit));
        let known = self.baselines_of(target.snapshot().shard);
        let mut baselines = known.to_vec();
        counts.apply_baselines(&mut baselines);
        for (number, baseline) in baselines.into_iter().enumerate() {
            let section = section(target, self.spec.tags[number].0);
            if let (None, Some(section), Some(grouping), Some(baseline)) =
                (&known[number], section, &self.groupings[number], baseline)
            {
                tags.baselines().insert(section, grouping, baseline);
            }
        }
        let tally = counts.named(&self.spec, target.sections());
        Ok(tally.map_err(eval::Error::from)?)
    }

    /// See [`Tally::deciles`].
    fn deciles(&self, tags: &Tags, target: &Target, manifests: &[String]) -> Vec<Vec<i64>> {
        let deciles = self.spec.tags.iter().map(|(slot, grouping)| {
            let tag = target.plan().tags.get(*slot);
            let tag = tag.filter(|_| *grouping == Grouping::Bounds)?;
            tags.deciles(manifests.get(*slot)?, &tag.name)
        });
        deciles.map(Option::unwrap_or_default).collect()
    }
}

fn section(target: &Target, slot: usize) -> Option<&Arc<TagSection>> {
    target.sections().get(slot)?.as_ref()
}
