//! What the tags of a run read: the lineage of each version, and the basis for ordering and
//! skipping tags.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{Catalog, SAFE_DEFAULTS_LEVEL},
    job::{RulePlan, TagJobSpec},
    schema::{Name, TableSchema, TagDefinition},
    segment::Scope,
};
use tagma_delivery::visibility::OutcomeLabels;
use tagma_sql::{
    SqlThreads, TagPart, TagSpec,
    analyse::Reach,
    tag_run::{TagOutline, outline_tags},
};

use crate::{
    error::{Error, Result},
    query::CatalogScope,
    service::staging::derived_tables::{is_named_in, may_name_derived},
};

/// What the SQL or the rules of a tag read.
#[derive(Debug, Clone, Default)]
pub(super) struct TagReads {
    /// The tables of the catalog that it reads. A derived table is replaced by its own inputs.
    pub(super) tables: BTreeSet<Name>,
    pub(super) tags: BTreeSet<Name>,
    /// Whether its SQL needs the data of all shards.
    pub(super) is_global: bool,
    /// Whether its SQL may depend on `as_of`. Bound rules contain the time as a constant instead.
    pub(super) reads_clock: bool,
}

/// The reads of a run's tags by name. A tag that cannot be planned has none: the shards report
/// what is wrong with it.
pub(super) type RunReads = BTreeMap<Name, TagReads>;

/// Resolves the defaults in the forms of a run's tags, for workers and for the fingerprints.
pub(super) fn resolve_forms(catalog: &Catalog, index: LogIndex, tags: &mut [TagDefinition]) {
    if catalog.level < SAFE_DEFAULTS_LEVEL {
        return;
    }
    let scope = catalog.event_scope(index);
    for tag in tags {
        tag.resolve_form(&scope);
        tag.defer_zeros();
    }
}

/// The job that computes `tags` at `index`, without the values of global tags.
pub(super) fn job_spec(
    catalog: &Catalog,
    index: LogIndex,
    zone: &str,
    tags: Vec<TagDefinition>,
    rules: Vec<RulePlan>,
) -> TagJobSpec {
    let scope = CatalogScope::new(catalog, index, zone);
    let names = catalog.tag_names_at(index).into_iter();
    let tables = catalog.tables.values().filter_map(|table| table.at(index));
    let mut tables = Vec::from_iter(tables.cloned());
    let mut texts = Vec::from_iter(tags.iter().map(TagDefinition::executed_sql));
    texts.retain(|sql| may_name_derived(sql));
    if !texts.is_empty() {
        let derived = catalog.derived_tables_at(index).into_iter();
        tables.extend(derived.filter(|table| texts.iter().any(|sql| is_named_in(table, sql))));
    }
    TagJobSpec {
        tags,
        tables,
        published: names.filter_map(|name| scope.tag(name.as_str())).collect(),
        zone: zone.to_owned(),
        rules,
        ..TagJobSpec::default()
    }
}

/// Keeps each tag of a job from reading the outcome rows that are above its sensitivity.
pub(super) fn filter_outcomes(job: &mut TagJobSpec, catalog: &Catalog, labels: &OutcomeLabels) {
    let is_outcomes = |table: &TableSchema| catalog.outcomes_table.as_ref() == Some(&table.name);
    let Some(table) = job.tables.iter().find(|table| is_outcomes(table)) else {
        return;
    };
    for tag in &job.tags {
        let Some(filter) = labels.tag_filter(catalog, tag).map(Arc::new) else {
            continue;
        };
        let plans = job.rules.iter_mut().filter(|plan| plan.tag == tag.name);
        let sources = plans.flat_map(|plan| &mut plan.conditions.rows.sources);
        let set_filter = |table: &mut TableSchema| {
            if is_outcomes(table) {
                table.outcome_filter = Some(Arc::clone(&filter));
            }
        };
        for source in sources {
            source.table.change_stored(&set_filter);
        }
        let filtered = TableSchema {
            outcome_filter: Some(filter),
            ..table.clone()
        };
        job.filtered_tables.insert(tag.name.clone(), filtered);
    }
}

/// Finds what each tag of a job reads.
///
/// # Errors
/// Internal if the planner panicked.
pub(super) async fn run_reads(threads: &SqlThreads, job: &TagJobSpec) -> Result<RunReads> {
    let mut reads: RunReads = job.rules.iter().map(of_rules).collect();
    let sql_tags = job.tags.iter().filter(|tag| !tag.has_conditions());
    let specs = sql_tags.filter_map(|tag| TagSpec::of(tag, &job.zone).ok());
    let part = TagPart::Values;
    let specs: Vec<TagSpec> = specs.map(|spec| TagSpec { part, ..spec }).collect();
    let names: Vec<Name> = specs.iter().map(|spec| spec.name.clone()).collect();
    let sql = threads.sql().clone();
    let planned = job.clone();
    let outlines = threads.run(async move {
        let columns = |reader: &Name| planned.people_columns(reader);
        outline_tags(&sql, &specs, &planned.tables, &columns).await
    });
    let outlines = outlines.await;
    let outlines = outlines.map_err(|broken| Error::wrap(ErrorKind::Internal, &broken))?;
    for (name, outline) in names.into_iter().zip(outlines) {
        reads.extend(outline.ok().map(|outline| (name, of_sql(outline, job))));
    }
    Ok(reads)
}

/// The catalog's tables whose rows or definitions determine the rows of `table`.
fn input_names(table: &TableSchema) -> Vec<Name> {
    let mut tables = table.stored_tables();
    tables.extend(table.parent_array().map(|_| table));
    tables.into_iter().map(|one| one.name.clone()).collect()
}

fn of_sql(outline: TagOutline, job: &TagJobSpec) -> TagReads {
    let mut tables = names(outline.reads_tables);
    for table in job.tables.iter().filter(|one| one.derivation.is_some()) {
        if tables.remove(&table.name) {
            tables.extend(input_names(table));
        }
    }
    TagReads {
        tables,
        tags: names(outline.reads_tags.unwrap_or_default()),
        is_global: outline.reach == Reach::Everybody,
        reads_clock: outline.reads_clock,
    }
}

fn of_rules(plan: &RulePlan) -> (Name, TagReads) {
    let sources = plan.conditions.rows.sources.iter();
    let tables = sources.flat_map(|source| source.tables().flat_map(input_names));
    let tags = plan.conditions.tags.iter().map(|slot| slot.name.clone());
    let reads = TagReads {
        tables: tables.collect(),
        tags: tags.collect(),
        ..TagReads::default()
    };
    (plan.tag.clone(), reads)
}

fn names(texts: BTreeSet<String>) -> BTreeSet<Name> {
    let names = texts.into_iter().filter_map(|text| Name::new(&text).ok());
    names.collect()
}
