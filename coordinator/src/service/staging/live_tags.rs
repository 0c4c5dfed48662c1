//! Whether a tag can be live: it is computed per person, its `now()` advances often enough, and it
//! does not depend on itself.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    AsOf, ErrorKind, Message,
    catalog::{ApplyDocuments, Catalog},
    message,
    schema::{Name, TagDefinition},
    segment::{Expr, Scope, bind},
    sql_summary::TimeUse,
};
use tagma_sql::{SqlRuntime, analyse::summarize_tag, tables::PEOPLE};

use super::{sql_dependencies::sql_reads, staged::StagedCatalog};
use crate::{clock::now_micros, error::Error};

const HOUR_MICROS: i64 = 60 * 60 * 1_000_000;

/// Wednesday, 3 January 2024: a fixed day, so that the check of a schedule is deterministic.
const SAMPLE_DAY: AsOf = AsOf(1_704_240_000_000_000);

/// The error for the SQL of a live tag that needs the data of all people.
pub(in crate::service) fn not_per_person() -> Error {
    let message = message!(
        "live_not_per_person",
        "this SQL compares people with each other, as a rank or an overall average does, so the \
         tag cannot be live: use constants as thresholds, or use `schedule` or `refresh: on_load`"
    );
    Error::new(ErrorKind::Invalid, message)
}

/// The problem of a live tag that has a window of hours or minutes, if its schedule advances
/// `now()` less than hourly.
pub(super) fn missing_ticks(tag: &TagDefinition, scope: &dyn Scope, zone: &str) -> Option<Message> {
    let conditions = tag.all_conditions(&|name| Some(scope.segment(name.as_str())?.expr));
    let uses = conditions.iter().map(Expr::time_use);
    let time = uses.fold(summarize_tag(tag).time, TimeUse::join);
    if !time.has_short_window() {
        return None;
    }
    let last = (0..24).try_fold(SAMPLE_DAY, |at, _| tag.next_tick(at, zone));
    if last.is_ok_and(|last| last.0 - SAMPLE_DAY.0 <= 24 * HOUR_MICROS) {
        return None;
    }
    let message = message!(
        "live_needs_ticks",
        "an interval of hours or minutes needs a clock that ticks at least hourly, but the `now()` \
         of a live tag moves only at midnight and on its schedule: add a `schedule` such as \
         '*/15 * * * *', or use whole days"
    );
    Some(message)
}

/// A problem for each live tag that would read itself under the staged definitions.
pub(in crate::service) async fn live_cycles(
    sql: &SqlRuntime,
    staged: &StagedCatalog<'_>,
    catalog: &Catalog,
    documents: &ApplyDocuments,
) -> Vec<Message> {
    let mut problems = Vec::new();
    if documents.tags.is_empty() && documents.segments.is_empty() {
        return problems;
    }
    let current = catalog.tags.values();
    let current = current.filter_map(|tag| tag.definitions.current());
    let tags = current.chain(&documents.tags).map(|tag| (&tag.name, tag));
    let tags: BTreeMap<&Name, &TagDefinition> = tags.collect();
    let live: Vec<&TagDefinition> = tags.values().copied().filter(|tag| tag.live).collect();
    let mut inputs: BTreeMap<&Name, BTreeSet<Name>> = BTreeMap::new();
    let mut open = live.clone();
    while let Some(tag) = open.pop() {
        if !inputs.contains_key(&tag.name) {
            let found = direct_inputs(sql, staged, tag).await;
            open.extend(found.iter().filter_map(|name| tags.get(name).copied()));
            inputs.insert(&tag.name, found);
        }
    }
    for tag in live.iter().filter(|tag| reads_itself(&inputs, &tag.name)) {
        problems.push(message!(
            "live_reads_itself",
            "live tag `{tag}` would read its own values, directly or through other tags: remove \
             `live`, or break the cycle",
            tag = tag.name
        ));
    }
    problems
}

/// The tags that a definition reads directly or through segments.
async fn direct_inputs(
    sql: &SqlRuntime,
    staged: &StagedCatalog<'_>,
    tag: &TagDefinition,
) -> BTreeSet<Name> {
    if tag.has_conditions() {
        let as_of = AsOf(now_micros());
        let plans = tag.conditions();
        let plans = plans.filter_map(|expr| bind(expr, staged, as_of, "UTC").ok());
        let slots = plans.flat_map(|(plan, _)| plan.tags);
        return slots.map(|slot| slot.name).collect();
    }
    if !summarize_tag(tag).may_read(PEOPLE) {
        return BTreeSet::new();
    }
    let reads = sql_reads(sql, staged, &[tag]).await.into_values();
    reads.flat_map(|reads| reads.tags).collect()
}

fn reads_itself(inputs: &BTreeMap<&Name, BTreeSet<Name>>, tag: &Name) -> bool {
    let (mut open, mut seen) = (vec![tag], BTreeSet::new());
    while let Some(name) = open.pop() {
        let direct = inputs.get(name).into_iter().flatten();
        open.extend(direct.filter(|input| seen.insert(*input)));
    }
    seen.contains(tag)
}
