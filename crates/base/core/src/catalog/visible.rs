//! The catalog as one caller sees it.
//!
//! Queries resolve names against such a copy, so that whatever is hidden from the caller is absent
//! from results, errors and suggestions alike.

use std::{collections::BTreeSet, sync::Arc};

use imbl::{OrdMap, Vector};

use super::{
    lineage::DataObject,
    state::{Catalog, EndedRun, FailureReason, Job, JobId, Producer, ProducerId, RunEnd, TagState},
};
use crate::{
    access::mask_identifier,
    message,
    schema::{Name, OutcomeFilter, TableSchema, TemplateDefinition},
};

/// The text that replaces a tag run's error, which could quote a name or value of any of its tags.
fn run_error() -> String {
    message!(
        "run_error_hidden",
        "the run failed: ask an admin for the error message"
    )
    .to_stored(super::FEATURE_LEVEL)
}

impl Catalog {
    /// A copy without the `hidden` objects, in which no table, template or tag run mentions them.
    #[must_use]
    pub fn hiding(&self, hidden: &BTreeSet<DataObject>) -> Self {
        let mut visible = self.clone();
        if hidden.is_empty() {
            return visible;
        }
        // Never add `..`: a new field must not compile until it is assigned to one of these groups.
        #[rustfmt::skip]
        let Self {
            // Filtered below.
            tags, segments, lists, templates, tables, load_quality, jobs, ended_runs, failed_jobs,
            table_rows, producers, business_events, metrics,
            // Not filtered, although they can name hidden objects. Code that shows them to a caller
            // must filter them, or require a permission.
            producer_names: _, load_counts: _, table_deletions: _, last_writes: _, trash: _,
            views: _, last_changes: _, records: _, outcomes_table: _, input_changes: _,
            requests: _, accounts: _, skipped: _, pins: _, reranked: _, old_load_rows: _,
            // Identifier types and the state of people, which cannot be hidden.
            identifiers: _, implicit_identifiers: _, deleted_identifiers: _, people: _, rules: _,
            pending_merges: _, moved_portions: _, pending_unmerges: _, rows_moved: _,
            rows_returned: _, pending_undos: _, reresolution: _, erasures: _, origins_changed: _,
            // The state of the log, the storage and the cluster, which names no definition.
            applied: _, term: _, stamp: _, stamps: _, old_stamps: _, floor: _, chain: _, level: _,
            defined: _, expired_letters: _, journal: _, trimmed: _, checkpoint: _, rows_end: _,
            unnamed_producers: _, forgotten_producers: _, backups: _, dropped_objects: _,
            earlier_zones: _, declared_shards: _,
            cluster: _, size: _, coordinators: _, workers: _, replication: _, shards: _,
            arrival_times: _, replacements: _, tables_with_deletions: _, row_cutoffs: _,
            coverages: _,
        } = &mut visible;
        for object in hidden {
            match object {
                DataObject::Tag(name) => drop(tags.remove(name)),
                DataObject::Segment(name) => drop(segments.remove(name)),
                DataObject::List(name) => drop(lists.remove(name)),
                DataObject::Template(name) => drop(templates.remove(name)),
                DataObject::Table(name) => {
                    tables.remove(name);
                    business_events.remove(name);
                    load_quality.remove(name);
                    table_rows.remove(name);
                }
                DataObject::Column(table, column) => {
                    if let Some(history) = tables.get_mut(table) {
                        *history = history.map(|schema| without_column(schema, column));
                    }
                    let loads = load_quality.get_mut(table).into_iter();
                    for load in loads.flat_map(Vector::iter_mut) {
                        load.profile.columns.retain(|other| other.name != *column);
                    }
                }
                DataObject::Metric(one) if one.event.is_none() => drop(metrics.remove(&one.name)),
                // A built-in metric is hidden with its business event, or that event's amounts.
                DataObject::Metric(_) | DataObject::Rows(_) => {}
            }
        }
        *templates = changed(templates, |history| {
            *history = history.map(|template| template_hiding(template, hidden));
        });
        *business_events = changed(business_events, |history| {
            *history = history.map(|event| event.hiding(hidden));
        });
        hide_loads(producers, hidden);
        hide_runs(jobs, ended_runs, tags, hidden);
        failed_jobs.clear();
        visible
    }

    /// Makes every query of the outcomes table omit the rows that `filter` hides. The table's
    /// number of rows, which includes them, is removed.
    pub fn filter_outcomes(&mut self, filter: &Arc<OutcomeFilter>) {
        let Some(name) = &self.outcomes_table else {
            return;
        };
        self.table_rows.remove(name);
        if let Some(history) = self.tables.get_mut(name) {
            *history = history.map(|schema| TableSchema {
                outcome_filter: Some(Arc::clone(filter)),
                ..schema.clone()
            });
        }
    }

    /// Removes counts, load statistics and run errors, for a caller who may not count all people.
    pub fn clear_statistics(&mut self) {
        self.tags = changed(&self.tags, |tag| {
            tag.versions.iter_mut().for_each(|version| version.rows = 0);
            tag.failures.clear();
        });
        self.table_rows.clear();
        self.producers.clear();
        self.load_quality.clear();
        self.ended_runs.iter_mut().for_each(|run| {
            if matches!(run.end, RunEnd::Failed(_)) {
                run.end = RunEnd::Failed(run_error());
            }
        });
    }

    /// Masks the values in the `blocked` list of each identifier type.
    pub fn mask_blocked_values(&mut self) {
        self.identifiers = changed(&self.identifiers, |declared| {
            for value in &mut declared.blocked {
                *value = mask_identifier(value, declared.normalize);
            }
        });
    }
}

fn hide_loads(producers: &mut OrdMap<ProducerId, Producer>, hidden: &BTreeSet<DataObject>) {
    if !hidden.iter().any(|one| matches!(one, DataObject::Table(_))) {
        return;
    }
    for (id, producer) in &producers.clone() {
        let table = producer.load.as_ref().map(|load| load.table.clone());
        if table.is_some_and(|table| hidden.contains(&DataObject::Table(table))) {
            producers.remove(id);
        }
    }
}

fn hide_runs(
    jobs: &mut OrdMap<JobId, Job>,
    ended_runs: &mut Vector<EndedRun>,
    tags: &mut OrdMap<Name, TagState>,
    hidden: &BTreeSet<DataObject>,
) {
    let is_visible = |name: &Name| !hidden.contains(&DataObject::Tag(name.clone()));
    let open = changed(jobs, |job| job.tags.retain(|tag| is_visible(&tag.name)));
    let open = open.into_iter().filter(|(_, job)| !job.tags.is_empty());
    *jobs = open.collect();
    // The runs that included a hidden tag, or may have: a run records only its first tag names.
    let mut shared = BTreeSet::new();
    for run in ended_runs.iter_mut() {
        run.tags
            .retain(|name| is_visible(name) && tags.contains_key(name));
        if run.tags.len() != run.tag_count as usize {
            run.tag_count = run.tags.len() as u32;
            shared.insert(run.job);
            if matches!(run.end, RunEnd::Failed(_)) {
                run.end = RunEnd::Failed(run_error());
            }
        }
    }
    ended_runs.retain(|run| !run.tags.is_empty());
    let runs = ended_runs.iter().map(|run| run.job);
    let visible_runs: BTreeSet<_> = runs.filter(|job| !shared.contains(job)).collect();
    let before = tags.clone();
    for (name, tag) in before.iter().filter(|(_, tag)| !tag.failures.is_empty()) {
        let mut tag = tag.clone();
        for failure in tag.failures.iter_mut() {
            let is_error = matches!(failure.reason, FailureReason::Error(_));
            if is_error && !visible_runs.contains(&failure.job) {
                failure.reason = FailureReason::Error(run_error());
            }
        }
        tags.insert(name.clone(), tag);
    }
}

fn changed<K: Ord + Clone, V: Clone>(map: &OrdMap<K, V>, change: impl Fn(&mut V)) -> OrdMap<K, V> {
    let entries = map.iter().map(|(key, value)| {
        let mut value = value.clone();
        change(&mut value);
        (key.clone(), value)
    });
    entries.collect()
}

fn without_column(table: &TableSchema, column: &Name) -> TableSchema {
    let mut table = table.clone();
    table.columns.retain(|other| other.name != *column);
    table.identifiers.retain(|(_, source)| source != column);
    table.patterns.retain(|(name, _)| name != column);
    table.sensitivity.retain(|(name, _)| name != column);
    table.display_names.remove(column);
    table.widen.remove(column);
    table.nested_types.remove(column);
    table.required.retain(|name| name != column);
    table.row_key_omits.retain(|name| name != column);
    if let Some(guests) = &mut table.guests {
        guests.by.retain(|name| name != column);
        // Use the key instead, so that `_arrival` stays internal.
        if guests.regrouped_by.contains(column) {
            guests.regrouped_by.clone_from(&table.key);
        }
    }
    table.labels.columns.remove(column);
    table
}

fn template_hiding(
    template: &TemplateDefinition,
    hidden: &BTreeSet<DataObject>,
) -> TemplateDefinition {
    let mut template = template.clone();
    template.sections.retain_mut(|section| {
        let hide = |names: &mut Vec<Name>, object: fn(Name) -> DataObject| {
            names.retain(|name| !hidden.contains(&object(name.clone())));
            names.len()
        };
        let left = hide(&mut section.tags, DataObject::Tag)
            + hide(&mut section.tables, DataObject::Table)
            + hide(&mut section.segments, DataObject::Segment);
        left > 0
    });
    template
}
