//! Units of work: chunk ranges of shards, spread over the pool.
//!
//! Owns their size, and compiles a shard's program once, in the first unit that needs it.

use std::ops::Range;
use std::sync::{Arc, OnceLock};

use tagma_core::job::ShardPlan;
use tagma_engine::OrdinalSet;
use tagma_engine::chunk::chunk_count;
use tagma_engine::eval::{Evaluator, Program, RowLeaves, Sections, ShardView};
use tagma_sql::BrokenOff;

use super::error::{Error, Result};
use super::pool::Pool;
use super::snapshot::Snapshot;
use super::trace::shard_span;

/// The minimum number of chunks in a unit. Smaller ones are not worth dispatching to a thread.
const CHUNKS_MIN: u32 = 4;
/// The number of units per thread, so that one expensive unit delays the result little.
const UNITS_PER_THREAD: u32 = 4;

/// A shard to evaluate a plan over.
pub struct Target {
    snapshot: Snapshot,
    plan: Arc<ShardPlan>,
    sections: Sections,
    rows: Arc<RowLeaves>,
    /// The only people who are evaluated; `None`: all living people.
    row_scope: Option<Arc<OrdinalSet>>,
    view: OnceLock<Option<ShardView>>,
    person_view: OnceLock<ShardView>,
}

impl Target {
    /// Combines a shard, a plan and the sections of its tags. Row subqueries match no people until
    /// [`Self::with_rows`] supplies their results.
    pub fn new(snapshot: Snapshot, plan: Arc<ShardPlan>, sections: Sections) -> Self {
        let rows = Arc::new(RowLeaves::of(&plan.predicates));
        Self {
            snapshot,
            plan,
            sections,
            rows,
            row_scope: None,
            view: OnceLock::new(),
            person_view: OnceLock::new(),
        }
    }

    /// Sets the people who match the leaf conditions that have row subqueries.
    pub fn with_rows(self, rows: RowLeaves) -> Self {
        let rows = Arc::new(rows);
        Self { rows, ..self }
    }

    /// The target that finds the people in the plan's row scope, if it has one.
    pub(crate) fn of_row_scope(&self) -> Option<Self> {
        let plan = ShardPlan {
            predicates: vec![self.plan.within.clone()?],
            within: None,
            ..ShardPlan::clone(&self.plan)
        };
        let (snapshot, sections) = (self.snapshot.clone(), self.sections.clone());
        Some(Self::new(snapshot, Arc::new(plan), sections))
    }

    /// Restricts the target to `people`.
    pub(crate) fn within(self, people: OrdinalSet) -> Self {
        let row_scope = Some(Arc::new(people));
        Self { row_scope, ..self }
    }

    pub(super) fn row_scope(&self) -> Option<Arc<OrdinalSet>> {
        self.row_scope.clone()
    }

    /// The leaf conditions that have row subqueries, and the people who match them.
    pub fn rows(&self) -> &Arc<RowLeaves> {
        &self.rows
    }

    /// The shard at its index.
    pub fn snapshot(&self) -> &Snapshot {
        &self.snapshot
    }

    /// The sections of the plan's tags, by slot.
    pub fn sections(&self) -> &Sections {
        &self.sections
    }

    /// The plan.
    pub fn plan(&self) -> &ShardPlan {
        &self.plan
    }

    /// The view of the shard that the people of a lookup share. A single person is evaluated
    /// directly from the predicates, so none of them is compiled.
    pub(super) fn person_view(&self) -> Result<&ShardView> {
        if let Some(view) = self.person_view.get() {
            return Ok(view);
        }
        let program = Program::compile_steps(&[], &self.plan.tags, &self.sections)?;
        let view = ShardView {
            shard: self.snapshot.shard,
            alive: self.snapshot.state.people.at(self.snapshot.index)?,
            population: self.snapshot.state.ordinals,
            program: Arc::new(program),
        };
        Ok(self.person_view.get_or_init(|| view))
    }

    /// The compiled plan over the shard.
    ///
    /// # Errors
    /// See [`Snapshot::view`].
    pub fn view(&self) -> Result<&ShardView> {
        let compile = || -> Result<ShardView> {
            let view = self.snapshot.view(&self.plan, &self.sections, &self.rows)?;
            let alive = view.alive.within(self.row_scope());
            Ok(ShardView { alive, ..view })
        };
        let mut failed = None;
        let view = self
            .view
            .get_or_init(|| compile().map_err(|error| failed = Some(error)).ok());
        match (view, failed) {
            (Some(view), _) => Ok(view),
            (None, Some(error)) => Err(error),
            // Another unit failed to compile. Errors are not shared, so compile again to get the
            // error.
            (None, None) => match compile() {
                Ok(_) => Err(Error::BrokenOff(BrokenOff)),
                Err(error) => Err(error),
            },
        }
    }
}

/// Evaluates every target in units of work on the pool. The results are ordered by target, then by
/// chunk.
///
/// # Errors
/// The error of the first unit that fails.
pub async fn spread<T, F>(pool: &Pool, targets: &[Arc<Target>], evaluate: F) -> Result<Vec<T>>
where
    T: Send + 'static,
    F: Fn(&mut Evaluator<'_>, Range<u32>) -> Result<T, tagma_engine::eval::Error>,
    F: Clone + Send + 'static,
{
    let apart = spread_apart(pool, targets, evaluate).await?;
    Ok(apart.into_iter().flatten().collect())
}

/// As [`spread`], with the results grouped by target. A shard without people has none.
///
/// # Errors
/// The error of the first unit that fails.
pub(super) async fn spread_apart<T, F>(
    pool: &Pool,
    targets: &[Arc<Target>],
    evaluate: F,
) -> Result<Vec<Vec<T>>>
where
    T: Send + 'static,
    F: Fn(&mut Evaluator<'_>, Range<u32>) -> Result<T, tagma_engine::eval::Error>,
    F: Clone + Send + 'static,
{
    let chunks = |target: &Target| chunk_count(target.snapshot.state.ordinals);
    let total: u32 = targets.iter().map(|target| chunks(target)).sum();
    let size = (total / (pool.threads() as u32 * UNITS_PER_THREAD)).max(CHUNKS_MIN);
    let (mut units, mut owners) = (Vec::new(), Vec::new());
    for (owner, target) in targets.iter().enumerate() {
        let end = chunks(target);
        // The span ends with the shard's last unit of work.
        let span = Arc::new(shard_span("shard.evaluate", target.snapshot.shard));
        for start in (0..end).step_by(size as usize) {
            let (target, evaluate) = (Arc::clone(target), evaluate.clone());
            owners.push(owner);
            let span = Arc::clone(&span);
            units.push(move || -> Result<T> {
                let _span = span;
                let view = target.view()?;
                Ok(evaluate(
                    &mut Evaluator::new(view),
                    start..(start + size).min(end),
                )?)
            });
        }
    }
    let mut results: Vec<Vec<T>> = targets.iter().map(|_| Vec::new()).collect();
    for (owner, result) in owners.into_iter().zip(pool.run(units).await?) {
        results[owner].push(result?);
    }
    Ok(results)
}
