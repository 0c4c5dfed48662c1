//! Finds the tags whose scheduled runs are due.

use std::collections::{BTreeMap, BTreeSet};

use super::Schedule;
use crate::{
    catalog::{Catalog, Due, DueTag, TagState},
    id::AsOf,
    schema::{Name, TagDefinition},
    time::zone,
};

/// The count of a tag's missed instants stops at this number.
const MISSED_MAX: u32 = 1_000;

/// Tags that are due at one instant, and run together.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DueRun {
    /// The scheduled instant, which is the run's `now()`.
    pub as_of: AsOf,
    /// The tags, by name.
    pub tags: Vec<DueTag>,
}

/// The runs to start at `now`, earliest instant first. If a tag missed several instants, only the
/// newest is due. A running tag is not due, and an interrupted one is due again after a delay. Tags
/// whose joint run failed are retried separately.
pub fn agenda(catalog: &Catalog, now: i64) -> Vec<DueRun> {
    let mut runs: BTreeMap<(i64, Option<&Name>), Vec<DueTag>> = BTreeMap::new();
    for (name, tag) in &catalog.tags {
        let Some((schedule, due)) = scheduled(catalog, tag) else {
            continue;
        };
        let Some((as_of, missed)) = due_instant(catalog, &schedule, due, now) else {
            continue;
        };
        let is_apart = as_of == due.last && due.owed.is_some_and(|owed| owed.apart);
        let key = (as_of, is_apart.then_some(name));
        let name = name.clone();
        runs.entry(key).or_default().push(DueTag { name, missed });
    }
    let runs = runs.into_iter().map(|((as_of, _), tags)| DueRun {
        as_of: AsOf(as_of),
        tags,
    });
    runs.collect()
}

/// The tags with a pending scheduled run, other than those in `due`: the run is in progress, or was
/// interrupted and is not due again yet. Tags that read them must wait.
pub fn awaited(catalog: &Catalog, due: &[DueRun]) -> BTreeSet<Name> {
    let jobs = catalog.jobs.values().filter(|job| job.is_due);
    let running = jobs.flat_map(|job| job.tags.iter().map(|tag| tag.name.clone()));
    let listed = due.iter().flat_map(|run| &run.tags);
    let listed: BTreeSet<&Name> = listed.map(|tag| &tag.name).collect();
    let owed = catalog.tags.iter().filter(|(name, tag)| {
        let is_owed = tag.due.as_ref().is_some_and(|due| due.owed.is_some());
        is_owed && !listed.contains(name)
    });
    running.chain(owed.map(|(name, _)| name.clone())).collect()
}

/// The tag's next scheduled instant after `now`; `None` if it has no schedule.
pub fn next_due(catalog: &Catalog, name: &str, now: i64) -> Option<AsOf> {
    let (schedule, due) = scheduled(catalog, catalog.tags.get(name)?)?;
    schedule.next_after(now.max(due.last)).map(AsOf)
}

fn scheduled<'a>(catalog: &Catalog, tag: &'a TagState) -> Option<(Schedule, &'a Due)> {
    let definition: &TagDefinition = tag.definitions.current()?;
    let (text, due) = (definition.schedule.as_ref()?, tag.due.as_ref()?);
    let cluster = catalog
        .cluster
        .as_ref()
        .map(|cluster| cluster.zone.as_str());
    let zone = zone(definition.timezone.as_deref().or(cluster)?).ok()?;
    Some((Schedule::new(text, zone).ok()?, due))
}

/// The instant that a tag is due for, if any, and the number of earlier instants it missed.
fn due_instant(catalog: &Catalog, schedule: &Schedule, due: &Due, now: i64) -> Option<(i64, u32)> {
    let is_running = |job| catalog.jobs.contains_key(&job);
    if due.owed.is_some_and(|owed| is_running(owed.job)) {
        return None;
    }
    let is_wrong = |time| catalog.is_from_wrong_clock(time, now);
    // The catalog accepts a run for an earlier instant only if the second check passes.
    let is_corrected = |newest| is_wrong(due.last) && catalog.is_from_wrong_clock(due.last, newest);
    let newest = schedule.last_until(now);
    let Some(newest) = newest.filter(|&newest| newest > due.last || is_corrected(newest)) else {
        due.owed
            .filter(|owed| owed.not_before <= now || is_wrong(owed.not_before))?;
        return Some((due.last, due.missed));
    };
    let (mut missed, mut at) = (u32::from(due.owed.is_some()), due.last);
    while let Some(next) = schedule.next_after(at).filter(|next| *next < newest)
        && missed < MISSED_MAX
    {
        (missed, at) = (missed + 1, next);
    }
    Some((newest, missed))
}
