//! The live tags of a run: their clocks, their population-wide parameters, and what is recorded so
//! that workers can update them.

use std::{collections::BTreeMap, time::Duration};

use arrow::array::{Array, RecordBatch};
use arrow::util::display::array_value_to_string;
use futures::TryStreamExt;
use tagma_core::{
    AsOf, ErrorKind, LogIndex,
    catalog::{Catalog, LiveClock, LiveDependencies},
    job::TagJobSpec,
    live::LiveRecipe,
    schema::{Name, TagDefinition},
    time::TimeError,
};
use tagma_sql::analyse::summarize_tag;

use super::inputs::{RunReads, TagReads};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{
        Context,
        read::global_sql::{SqlSnapshot, failed},
        staging::{derived_tables::is_named_in, live_tags::not_per_person},
    },
};

/// The time after which an RFM tag that found no buyers looks for its thresholds again.
const NO_BUYERS_RETRY_MICROS: i64 = 60 * 60 * 1_000_000;

/// The live tags of one run.
#[derive(Debug, Default)]
pub(super) struct LiveRun {
    clocks: BTreeMap<Name, LiveClock>,
    pub(super) recipes: BTreeMap<Name, LiveRecipe>,
    pub(super) dependencies: BTreeMap<Name, LiveDependencies>,
}

impl LiveRun {
    /// Sets the clock of each live tag from the log's time of the run's first entry. A `requested`
    /// time replaces that until the next tick. The log's time stays ahead after a wrong clock is
    /// corrected, so the wall clock replaces it then.
    ///
    /// # Errors
    /// Invalid for an unknown time zone or a time that is out of range.
    pub(super) fn new(
        catalog: &Catalog,
        index: LogIndex,
        tags: &[TagDefinition],
        requested: Option<AsOf>,
        is_manual: bool,
    ) -> Result<Self> {
        let logged = catalog.commit_time(index).unwrap_or(AsOf(catalog.stamp));
        let wall_us = now_micros();
        let (zone, mut run) = (catalog.zone_at(index), Self::default());
        let invalid = |error: TimeError| Error::wrap(ErrorKind::Invalid, &error);
        for tag in tags.iter().filter(|tag| tag.live) {
            let version = catalog.version_at(tag.name.as_str(), index);
            let last = version.and_then(|version| Some(version.live.as_ref()?.clock?.now));
            let reference = if is_manual { requested } else { last };
            let logged_tick = tag.next_tick(logged, zone).map_err(invalid)?;
            let is_wrong = catalog.is_from_wrong_clock(logged_tick.0, wall_us);
            let opened = if !is_wrong && reference.is_some_and(|time| time.0 > wall_us) {
                logged
            } else {
                AsOf(logged.0.min(wall_us))
            };
            let now = tag.live_now(requested.unwrap_or(opened), zone);
            let clock = LiveClock {
                now: now.map_err(invalid)?,
                next_tick: tag.next_tick(opened, zone).map_err(invalid)?,
            };
            run.clocks.insert(tag.name.clone(), clock);
        }
        Ok(run)
    }

    /// The `now()` of each live tag.
    pub(super) fn times(&self) -> BTreeMap<Name, AsOf> {
        let clocks = self.clocks.iter();
        let times = clocks.map(|(name, clock)| (name.clone(), clock.now));
        times.collect()
    }

    /// Replaces the thresholds of live RFM tags by their values over all buyers at `index`.
    ///
    /// # Errors
    /// Those of the SQL and of the workers.
    pub(super) async fn fix_thresholds(
        &mut self,
        context: &Context,
        catalog: &Catalog,
        index: LogIndex,
        tags: &mut [TagDefinition],
    ) -> Result<()> {
        let invalid = |problem: String| Error::new(ErrorKind::Invalid, problem);
        let cluster_zone = catalog.zone_at(index);
        for tag in tags {
            let clock = self.clocks.get_mut(&tag.name);
            let Some(((form, rows), clock)) = tag.relative_rfm().zip(clock) else {
                continue;
            };
            let sql = form.thresholds_sql(rows).map_err(invalid)?;
            let snapshot = SqlSnapshot::at(catalog, (index, clock.now), cluster_zone);
            let zone = tag.timezone.as_deref().unwrap_or(cluster_zone);
            let answer = snapshot.ask(context, (&sql, zone, None), Duration::MAX);
            let answer = answer
                .await
                .map_err(|error| error.about("tag", &tag.name))?;
            let batches: Vec<RecordBatch> = answer.rows.map_err(failed).try_collect().await?;
            let row = batches.iter().find(|batch| batch.num_rows() > 0);
            let thresholds = [0, 1, 2].map(|column| number(row?.columns().get(column)?));
            if thresholds.contains(&None) {
                let retry = catalog.stamp + NO_BUYERS_RETRY_MICROS;
                clock.next_tick = AsOf(clock.next_tick.0.min(retry));
            }
            *tag = tag.with_thresholds(thresholds).map_err(invalid)?;
        }
        Ok(())
    }

    /// Records what each live tag of the job reads. Workers then compute it like any other tag.
    ///
    /// # Errors
    /// Invalid for SQL that is not per-person.
    pub(super) fn record(
        &mut self,
        catalog: &Catalog,
        index: LogIndex,
        job: &mut TagJobSpec,
        reads: &RunReads,
    ) -> Result<()> {
        job.live_as_of = self.times();
        for tag in &mut job.tags {
            tag.live &= !self.clocks.contains_key(&tag.name);
        }
        for tag in &job.tags {
            let Some(clock) = self.clocks.get(&tag.name).copied() else {
                continue;
            };
            // The shards report what is wrong with SQL that cannot be planned.
            let Some(reads) = reads.get(&tag.name) else {
                continue;
            };
            if reads.is_global {
                return Err(not_per_person().about("tag", &tag.name));
            }
            let conditions = catalog.all_conditions(tag, index);
            let reads_clock =
                reads.reads_clock || conditions.iter().any(|expr| expr.time_use().reads_clock());
            let mut inputs = job.people_columns(&tag.name);
            inputs.retain(|(name, _)| reads.tags.contains(name));
            let dependencies = LiveDependencies {
                tags: inputs.into_iter().collect(),
                tables: reads.tables.clone(),
                clock: reads_clock.then_some(clock),
            };
            self.dependencies.insert(tag.name.clone(), dependencies);
            let recipe = recipe(job, tag, reads, index, clock.now);
            self.recipes.insert(tag.name.clone(), recipe);
        }
        Ok(())
    }
}

/// The first value of a column as a SQL literal; `None` unless it is a finite number.
fn number(column: &dyn Array) -> Option<String> {
    let text = array_value_to_string(column, 0).ok()?;
    text.parse().is_ok_and(f64::is_finite).then_some(text)
}

fn recipe(
    job: &TagJobSpec,
    tag: &TagDefinition,
    reads: &TagReads,
    index: LogIndex,
    as_of: AsOf,
) -> LiveRecipe {
    // The reads of SQL over `people` omit what the optimizer removes, but planning needs it.
    let sql = summarize_tag(tag);
    let tables = job.tables.iter();
    let tables = tables.filter(|table| {
        let is_derived_input = table.derivation.is_some() && is_named_in(table, tag.executed_sql());
        is_derived_input || reads.tables.contains(&table.name) || sql.tables.contains(&table.name)
    });
    let mut columns = job.people_columns(&tag.name);
    columns.retain(|(name, _)| reads.tags.contains(name) || sql.names_tag(name));
    LiveRecipe {
        index,
        as_of,
        zone: job.zone.clone(),
        tag: tag.clone(),
        rules: job.rules.iter().find(|plan| plan.tag == tag.name).cloned(),
        tables: tables.cloned().collect(),
        columns,
        inputs: reads.tags.clone(),
    }
}
