//! Brings live tags to the index of a snapshot, one after the other.
//!
//! Each tag is locked only during its own update, so requests and background updates can
//! interleave.

use std::sync::Arc;

use tagma_core::schema::Name;
use tagma_core::{Ordinal, Value};
use tagma_engine::section::{self, SectionUpdate, TagSection};
use tagma_sql::tables::RowCache;
use tagma_sql::tag_run::PreparedTag;

use super::changes::{ChangeFinder, last_expiry, last_removal};
use super::compute::Computation;
use super::inputs::{Input, Step, empty_section};
use super::rows::RowReader;
use crate::exec::snapshot::Snapshot;
use crate::exec::{Error, Result, SqlThreads, run_tags};
use crate::tags::LiveState;

/// The result of an update.
pub(super) struct Updated {
    /// The values of each step; `None` if it or one of its inputs has failed.
    pub(super) values: Vec<Option<Arc<TagSection>>>,
    pub(super) errors: Vec<(Name, Error)>,
}

/// Computes each step's values and keeps them in memory. If `only` is set, it computes just those
/// people and keeps nothing. To be run on `threads`.
pub(super) async fn update(
    threads: Arc<SqlThreads>,
    cache: Arc<RowCache>,
    snapshot: Snapshot,
    steps: Vec<Step>,
    only: Option<Vec<Ordinal>>,
) -> Updated {
    let mut updater = Updater {
        snapshot: &snapshot,
        only: only.as_deref(),
        changes: ChangeFinder::new(&snapshot, &cache, &steps),
        rows: RowReader::new(&snapshot, threads.sql(), &cache, &steps),
    };
    let (mut values, mut errors) = (Vec::with_capacity(steps.len()), Vec::new());
    for step in &steps {
        let has_failed =
            |input: &Input| matches!(input, Input::Live(_)) && input.section(&values).is_none();
        if step.current.is_some() || step.inputs.values().any(has_failed) {
            values.push(step.current.clone());
            continue;
        }
        let computation = Computation {
            threads: &threads,
            snapshot: &snapshot,
            step,
            values: &values,
        };
        match updater.update(&computation).await {
            Ok(section) => values.push(Some(section)),
            Err(error) => {
                errors.push((step.tag.key.tag.clone(), error));
                values.push(None);
            }
        }
        tokio::task::consume_budget().await;
    }
    Updated { values, errors }
}

struct Updater<'a> {
    snapshot: &'a Snapshot,
    only: Option<&'a [Ordinal]>,
    changes: ChangeFinder<'a>,
    rows: RowReader<'a>,
}

impl Updater<'_> {
    async fn update(&mut self, computation: &Computation<'_>) -> Result<Arc<TagSection>> {
        let (snapshot, step) = (self.snapshot, computation.step);
        let (tag, index, state) = (&step.tag, snapshot.index, &snapshot.state);
        for table in tag.tables.iter().flat_map(|table| table.stored_tables()) {
            snapshot.check_not_deleted(&table.name, tag.recipe.index)?;
        }
        let mut plan = tag.plan.lock().await;
        if let Some(known) = tag.at(index, last_expiry(snapshot)) {
            return Ok(known);
        }
        let mut values = None;
        if let Some((base, people)) = self.starting_point(step).await? {
            values = self.patched(computation, &base, &people, &mut plan).await?;
        }
        let values = match values {
            Some(values) => values,
            None => Box::pin(computation.all_people()).await?,
        };
        if self.only.is_some() {
            return Ok(values);
        }
        let next = LiveState {
            index,
            applied: state.applied,
            ordinals: state.ordinals,
            values: Arc::clone(&values),
        };
        tag.keep(next, last_removal(snapshot));
        Ok(values)
    }

    /// The section to update, and the people whose values in it must be computed; `None` if the tag
    /// must be computed for all people.
    async fn starting_point(
        &mut self,
        step: &Step,
    ) -> Result<Option<(Arc<TagSection>, Vec<Ordinal>)>> {
        if let Some(people) = self.only {
            return Ok(Some((empty_section(&step.tag)?, people.to_vec())));
        }
        let (index, applied) = (self.snapshot.index, self.snapshot.state.applied);
        // Another update may have stored a closer state in the meantime.
        let starts = step.tag.nearest(index, applied).into_iter();
        let starts = starts.chain(step.start.clone());
        let Some(start) = starts.min_by_key(|start| start.index.0.abs_diff(index.0)) else {
            return Ok(None);
        };
        let people = self.changes.people(step, &start).await?;
        Ok(people.map(|people| (start.values, people)))
    }

    /// `base` with new values for `people`; `None`: they have too many rows.
    async fn patched(
        &mut self,
        computation: &Computation<'_>,
        base: &Arc<TagSection>,
        people: &[Ordinal],
        plan: &mut Option<PreparedTag>,
    ) -> Result<Option<Arc<TagSection>>> {
        let (snapshot, step) = (self.snapshot, computation.step);
        if people.is_empty() {
            return Ok(Some(Arc::clone(base)));
        }
        let alive = snapshot.state.people.at(snapshot.index)?;
        let living = people.iter().copied().filter(|one| alive.contains(*one));
        let living: Vec<Ordinal> = living.collect();
        let mut values = Vec::new();
        if !living.is_empty() {
            match computation.of_people(&living, &mut self.rows, plan).await? {
                Some(found) => values = found,
                None => return Ok(None),
            }
        }
        let mut values = values.into_iter().peekable();
        let mut patch = || -> Result<Arc<TagSection>, section::Error> {
            let mut update = SectionUpdate::new(base, snapshot.state.ordinals)?;
            for person in people.iter().copied() {
                let new = values.next_if(|(ordinal, _)| *ordinal == person);
                let new = new.map(|(_, value)| value).filter(is_present);
                let value = match (new, &step.fallback) {
                    (Some(value), _) => value,
                    (None, Some(last)) if alive.contains(person) => last.value(person)?,
                    (None, _) => Value::Null,
                };
                update.set(person, value)?;
            }
            update.finish()
        };
        let patched = patch().map_err(|source| run_tags::Error::Values {
            tag: step.tag.key.tag.clone(),
            source,
        });
        Ok(Some(patched?))
    }
}

/// Whether `value` counts as a value. A section stores an empty set as no value.
fn is_present(value: &Value) -> bool {
    !matches!(value, Value::Set(strings) if strings.is_empty())
}
