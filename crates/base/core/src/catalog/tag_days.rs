//! The days of tag versions: which version a day reads, and the backfills of earlier days.
//!
//! A *backfill* is a version for a day before that of the tag's current version. It never becomes
//! current. Backfills come first in [`TagState::versions`], newest first, so that garbage
//! collection, erasure and backups treat them like all other versions.

use std::{collections::BTreeSet, sync::Arc};

use serde::{Deserialize, Serialize};

use super::{
    level::SAFE_DEFAULTS_LEVEL,
    state::{Catalog, Job, Published, TagState},
};
use crate::{
    error::{ErrorKind, ServiceError},
    id::{AsOf, LogIndex, TagVersion},
    message,
    schema::{Name, TagDefinition},
    segment::VersionChoice,
    time::{MICROS_PER_DAY, local_date, local_midnight, print_date, zone},
};

/// A day that has ended, in the cluster's time zone. The log has its bounds, so that replaying it
/// needs no time zone rules.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PastDay {
    /// Days since 1970-01-01.
    pub date: i32,
    /// Its first instant.
    pub start: AsOf,
    /// The first instant of the next day.
    pub end: AsOf,
}

/// What a reader's copy of the catalog reads in place of a tag's newest version.
#[derive(Debug, Clone, PartialEq)]
pub enum DayVersion {
    /// Another version.
    Kept(Arc<Published>),
    /// No values: a tag that reads itself starts from nothing.
    Empty,
    /// No retained version has the values of this date. Reading the tag is an error.
    Missing(i32),
}

/// The number of the backfill for a date: its digits, such as 20260131.
pub(super) fn backfill_number(date: i32) -> TagVersion {
    let digits = print_date(date).replace('-', "");
    TagVersion(digits.parse().unwrap_or_default())
}

impl Published {
    /// Whether it was computed for a day before that of the version which was current then.
    pub fn is_backfill(&self) -> bool {
        self.past_day.is_some_and(|past| past.is_backfill)
    }
}

/// The past day for which a version was computed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionDay {
    /// The day.
    pub day: PastDay,
    /// Whether the version is a backfill.
    pub is_backfill: bool,
}

impl TagState {
    /// The retained backfills, up to `index`, of the tag that has the name at `index`. The last
    /// published comes first.
    pub fn backfills_at(&self, index: LogIndex) -> impl Iterator<Item = &Published> {
        let begun = self.deleted_by(index);
        let backfills = self.versions.iter().take_while(|one| one.is_backfill());
        backfills.filter(move |one| begun < one.index && one.index <= index)
    }

    /// The version or backfill with this number at `index`.
    pub fn numbered(&self, number: TagVersion, index: LogIndex) -> Option<&Published> {
        let mut all = self.versions_at(index).chain(self.backfills_at(index));
        all.find(|one| one.version == number)
    }

    /// The number of the last version or backfill of the day that is `days` before `day`.
    pub fn number_before(&self, day: PastDay, days: u64, index: LogIndex) -> TagVersion {
        let date = day.date - days as i32;
        let start = day.start.0 - days as i64 * MICROS_PER_DAY;
        let is_of_day = |one: &&Published| match one.past_day {
            Some(past) => past.day.date == date,
            None => (start..start + MICROS_PER_DAY).contains(&one.as_of.0),
        };
        let all = self.versions_at(index).chain(self.backfills_at(index));
        let last = all.filter(is_of_day).max_by_key(|one| one.index);
        last.map_or_else(|| backfill_number(date), |one| one.version)
    }

    /// The version that queries read at `index`: the newest one, unless a day was selected.
    pub fn read_at(&self, index: LogIndex) -> Option<&Published> {
        match &self.day_version {
            None => self.versions_at(index).next_back(),
            Some(DayVersion::Kept(version)) => Some(version),
            Some(DayVersion::Empty | DayVersion::Missing(_)) => None,
        }
    }

    /// Among the versions whose `as_of` is early enough, the last published one of the latest day.
    /// A rollback has the `as_of` of its values, and so replaces the days that it has undone.
    fn latest(&self, index: LogIndex, is_early: &dyn Fn(AsOf) -> bool) -> Option<&Published> {
        let regular = self.versions_at(index).rfind(|one| is_early(one.as_of));
        let backfills = self.backfills_at(index).filter(|one| is_early(one.as_of));
        let dated = backfills.filter_map(|one| Some((one.past_day?.day, one)));
        let Some((day, backfill)) = dated.max_by_key(|(day, one)| (day.date, one.index)) else {
            return regular;
        };
        let is_later = |one: &&Published| {
            one.as_of >= day.end || (one.as_of >= day.start && one.index > backfill.index)
        };
        regular.filter(is_later).or(Some(backfill))
    }

    /// What `day` reads at `index`; `None` if that is the newest version, or there is none at all.
    fn version_on(&self, index: LogIndex, day: PastDay) -> Option<DayVersion> {
        let newest = self.versions_at(index).next_back();
        // The values of a live tag change without a run, so a version holds only for its own day.
        let holds = |one: &&Published| !one.definition.live || one.as_of >= day.start;
        let Some(version) = self.latest(index, &|as_of| as_of < day.end).filter(holds) else {
            return newest.map(|_| DayVersion::Missing(day.date));
        };
        let mut number = version.version;
        if newest.is_some_and(|newest| newest.index == version.index) {
            if !version.definition.live {
                return None;
            }
            // Under another number it has the values of its run, and does not follow later rows.
            number = backfill_number(day.date);
        }
        Some(DayVersion::Kept(Arc::new(Published {
            version: number,
            ..version.clone()
        })))
    }

    /// Drops the backfills up to `floor` that were run again, or that are older than `keep` others.
    pub(super) fn forget_backfills(
        &mut self,
        floor: LogIndex,
        keep: usize,
        in_use: &[VersionChoice],
    ) {
        let mut numbers = BTreeSet::new();
        let mut kept = Vec::new();
        let mut dropped = BTreeSet::new();
        for one in self.backfills_at(floor) {
            if !numbers.insert(one.version) {
                dropped.insert(one.index);
            } else if !in_use.contains(&VersionChoice::Number(one.version.0)) {
                kept.push((one.version, one.index));
            }
        }
        kept.sort_unstable();
        dropped.extend(kept.iter().rev().skip(keep).map(|(_, index)| *index));
        if !dropped.is_empty() {
            self.versions.retain(|one| !dropped.contains(&one.index));
        }
    }
}

impl Catalog {
    /// The day of `as_of`, if it has ended at `now` and the feature level has backfills.
    pub fn past_day(&self, as_of: AsOf, now: AsOf) -> Option<PastDay> {
        if as_of >= now || self.level < SAFE_DEFAULTS_LEVEL {
            return None;
        }
        let zone = zone(self.zone_at(self.applied)).ok()?;
        let date = local_date(as_of.0, zone).ok()?;
        let end = AsOf(local_midnight(date + 1, zone).ok()?);
        let start = AsOf(local_midnight(date, zone).unwrap_or(as_of.0));
        (end <= now).then_some(PastDay { date, start, end })
    }

    /// Whether what an open run publishes for `tag` is a backfill. A live tag always follows today.
    pub fn is_backfill(&self, job: &Job, tag: &TagDefinition) -> bool {
        job.past_day.is_some_and(|day| {
            let newest = self.newest_version(tag.name.as_str(), self.applied);
            tag.live || newest.is_some_and(|newest| newest.as_of >= day.end)
        })
    }

    /// The tags whose current values an open run is about to replace.
    pub fn running_tags(&self) -> impl Iterator<Item = &TagDefinition> {
        let jobs = self.jobs.values();
        jobs.flat_map(move |job| {
            job.tags
                .iter()
                .filter(move |tag| !self.is_backfill(job, tag))
        })
    }

    /// The tags of which `day` does not read the newest version at `index`, with what it reads.
    pub fn versions_on(&self, index: LogIndex, day: PastDay) -> Vec<(Name, DayVersion)> {
        let tags = self.tags.iter();
        let found = tags.filter_map(|(name, tag)| Some((tag.version_on(index, day)?, name)));
        Vec::from_iter(found.map(|(version, name)| (name.clone(), version)))
    }

    /// What a run at `index` and `as_of` reads as the own values of `tag`: those from before its
    /// period, so that running the period again gives the same result.
    pub fn version_before(&self, tag: &TagDefinition, index: LogIndex, as_of: AsOf) -> DayVersion {
        let Some(state) = self.tags.get(&tag.name) else {
            return DayVersion::Empty;
        };
        let zone_name = self.zone_at(index);
        let is_earlier = |time| {
            tag.period_end(time, zone_name)
                .is_ok_and(|end| end <= as_of)
        };
        if let Some(version) = state.latest(index, &is_earlier) {
            return DayVersion::Kept(Arc::new(version.clone()));
        }
        // Starting again would replace the current total by that of one period.
        let oldest = state.versions_at(index).next();
        let period_end = |time| tag.period_end(time, zone_name).ok();
        let has_expired =
            |one: &Published| one.version.0 > 1 && period_end(one.as_of) == period_end(as_of);
        let date = zone(zone_name).and_then(|zone| local_date(as_of.0, zone));
        match date {
            Ok(date) if oldest.is_some_and(has_expired) => DayVersion::Missing(date - 1),
            _ => DayVersion::Empty,
        }
    }

    /// Makes this copy of the catalog read `versions` in place of the newest ones.
    pub fn select_versions(&mut self, versions: &[(Name, DayVersion)]) {
        for (name, version) in versions {
            if let Some(tag) = self.tags.get_mut(name) {
                tag.day_version = Some(version.clone());
            }
        }
    }

    /// Whether this copy of the catalog does not read the newest version of a tag.
    pub fn has_selected_version(&self, name: &str) -> bool {
        let tag = self.tags.get(name);
        tag.is_some_and(|tag| tag.day_version.is_some())
    }

    /// Makes every query of this copy of the catalog omit the rows with a time after `until`.
    /// `None` removes that limit.
    pub fn limit_rows(&mut self, until: Option<AsOf>) {
        for (name, history) in self.tables.clone() {
            let limited = history.map(|table| {
                let mut table = table.clone();
                table.change_stored(&|stored| stored.rows_until = stored.time.as_ref().and(until));
                table
            });
            self.tables.insert(name, limited);
        }
    }

    /// Checks that each of `tags` has values for the selected day.
    ///
    /// # Errors
    /// NotFound, with the command that computes all that lack them.
    pub fn require_day<'a>(
        &self,
        tags: impl IntoIterator<Item = &'a Name>,
    ) -> Result<(), ServiceError> {
        let missing = |tag: &'a Name| match self.tags.get(tag)?.day_version {
            Some(DayVersion::Missing(date)) => Some((date, tag.as_str())),
            _ => None,
        };
        let missing: BTreeSet<(i32, &str)> = tags.into_iter().filter_map(missing).collect();
        let Some(&(date, tag)) = missing.first() else {
            return Ok(());
        };
        let of_day = missing.iter().filter(|(own, _)| *own == date);
        let message = message!(
            "no_version_of_day",
            "tag `{tag}` has no stored values for {day}: compute them with `tagma tag run {tags} \
             --as-of {day}`",
            tag,
            tags = Vec::from_iter(of_day.map(|(_, name)| *name)).join(" "),
            day = print_date(date)
        );
        Err(ServiceError::new(ErrorKind::NotFound, message))
    }
}
