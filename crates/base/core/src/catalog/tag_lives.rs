//! Distinguishes a deleted tag from a later tag with the same name.
//!
//! This module decides which versions and failed runs belong to the tag that has a name at an
//! index, and how long they are retained. `apply` decides whether a tag may be deleted.

use std::collections::BTreeMap;

use super::{
    history::History,
    state::{Catalog, Published, TagFailure, TagState},
};
use crate::{
    id::{LogIndex, TagVersion},
    schema::{ModelMethod, Name},
    segment::{TagSlot, VersionChoice},
    time::MICROS_PER_DAY,
};

/// By tag, the versions that definitions read with `previous()` and `at_version()`.
pub(super) type VersionsInUse = BTreeMap<Name, Vec<VersionChoice>>;

/// Whether one of `choices` can resolve to `version` at some readable index. `at_floor` is the
/// tag's newest version at the oldest readable index.
fn is_selected(
    version: TagVersion,
    choices: &[VersionChoice],
    at_floor: Option<TagVersion>,
) -> bool {
    choices.iter().any(|choice| match choice {
        VersionChoice::Back(_) => choice.resolve(at_floor) <= Some(version),
        VersionChoice::Number(number) => *number == version.0,
    })
}

impl TagState {
    /// The retained versions, up to `index`, of the tag that has the name at `index`, oldest first.
    /// Backfills are not among them.
    pub fn versions_at(&self, index: LogIndex) -> impl DoubleEndedIterator<Item = &Published> {
        let begun = self.deleted_by(index);
        let is_read =
            move |one: &&Published| begun < one.index && one.index <= index && !one.is_backfill();
        self.versions.iter().filter(is_read)
    }

    /// The retained failed runs, up to `index`, of the tag that has the name at `index`, oldest
    /// first.
    pub fn failures_at(&self, index: LogIndex) -> impl DoubleEndedIterator<Item = &TagFailure> {
        let begun = self.deleted_by(index);
        let is_read = move |failure: &&TagFailure| begun < failure.index && failure.index <= index;
        self.failures.iter().filter(is_read)
    }

    /// The index of the last deletion at or before `index`; 0 if the retained history has none.
    pub(super) fn deleted_by(&self, index: LogIndex) -> LogIndex {
        let mut definitions = self.definitions.iter().rev();
        let deletion = definitions.find(|(from, tag)| tag.is_none() && *from <= index);
        deletion.map_or(LogIndex::ZERO, |(from, _)| from)
    }

    /// Whether the tag was deleted after `index`. This is reliable only while `index` is retained.
    pub(super) fn was_deleted_after(&self, index: LogIndex) -> bool {
        let mut definitions = self.definitions.iter();
        definitions.any(|(from, tag)| tag.is_none() && from > index)
    }

    /// Drops the versions beyond the tag's `history` that no readable index or definition needs.
    /// Once a deletion is at or below `floor`, it also drops everything from before the deletion.
    pub(super) fn forget(&mut self, floor: LogIndex, in_use: &[VersionChoice]) {
        // Do this before the deletion marker is dropped: only it shows which tag owns a version.
        let begun = self.deleted_by(floor);
        if begun > LogIndex::ZERO {
            self.versions.retain(|version| version.index > begun);
        }
        while self.failures.front().is_some_and(|f| f.index <= begun) {
            self.failures.pop_front();
        }
        let keep = self.definitions.current().map_or(1, |d| d.history.max(1)) as usize;
        let at_floor = self.versions_at(floor).next_back().map(|one| one.version);
        self.forget_backfills(floor, keep, in_use);
        let backfills = self.versions.iter().take_while(|one| one.is_backfill());
        let mut oldest = backfills.count();
        while self.versions.len() > oldest + keep
            && self
                .versions
                .get(oldest + 1)
                .is_some_and(|next| next.index <= floor)
        {
            if is_selected(self.versions[oldest].version, in_use, at_floor)
                || self.awaits_review(oldest)
            {
                oldest += 1;
            } else {
                self.versions.remove(oldest);
            }
        }
        History::forget_below(&mut self.definitions, floor);
    }

    /// Whether the version at this position is a `predict` tag's first in one of the last three
    /// periods of `horizon` days. It is kept for comparison with the outcome, whatever `history`
    /// is.
    fn awaits_review(&self, position: usize) -> bool {
        let form = self.versions[position].definition.model();
        let Some(form) = form.filter(|form| matches!(form.method, ModelMethod::Predict { .. }))
        else {
            return false;
        };
        let length = i64::from(form.horizon_days.max(1)) * MICROS_PER_DAY;
        let period = |position: usize| self.versions[position].as_of.0.div_euclid(length);
        let own = period(position);
        (0..3).contains(&(period(self.versions.len() - 1) - own))
            && (0..position)
                .all(|earlier| self.versions[earlier].is_backfill() || period(earlier) != own)
    }

    /// Whether only the tag's deletion marker remains.
    pub(super) fn is_gone(&self) -> bool {
        self.definitions.iter().all(|(_, tag)| tag.is_none()) && self.versions.is_empty()
    }
}

impl Catalog {
    /// The key by which workers read the tag version that `slot` selects at `index`; empty if the
    /// tag has no version.
    pub fn manifest_of(&self, slot: &TagSlot, index: LogIndex) -> String {
        let Some(tag) = self.tags.get(&slot.name) else {
            return String::new();
        };
        let read = tag.read_at(index);
        let is_other = |number: &TagVersion| read.is_none_or(|read| read.version != *number);
        let other = slot.version.filter(is_other);
        let version = other
            .and_then(|number| tag.numbered(number, index))
            .or(read);
        version.map_or_else(String::new, |version| self.key_of(version, index))
    }

    /// The tag versions that saved segments and profile templates select, which do not expire.
    pub(super) fn versions_in_use(&self) -> VersionsInUse {
        let segments = self
            .segments
            .values()
            .filter_map(|one| Some(&one.current()?.expr));
        let templates = self
            .templates
            .values()
            .filter_map(|one| Some(&one.current()?.expr));
        let mut in_use = VersionsInUse::new();
        for (name, choice) in segments
            .chain(templates)
            .flat_map(|expr| expr.tag_versions())
        {
            if let Some(tag) = self.tag_called(name.as_str(), self.applied) {
                in_use.entry(tag.name.clone()).or_default().push(choice);
            }
        }
        in_use
    }

    /// The versions that are retained only for their tag's `history`: they are not the newest one
    /// at any readable index, and no definition selects them.
    pub fn unused_versions(&self) -> Vec<&Published> {
        let (floor, in_use) = (self.oldest_kept(), self.versions_in_use());
        let mut unused = Vec::new();
        for (name, tag) in &self.tags {
            let choices = in_use.get(name).map_or(&[][..], Vec::as_slice);
            let mut versions = tag.versions_at(floor);
            let at_floor = versions.next_back().map(|one| one.version);
            unused.extend(versions.filter(|one| !is_selected(one.version, choices, at_floor)));
            let is_named =
                |one: &Published| choices.contains(&VersionChoice::Number(one.version.0));
            unused.extend(tag.backfills_at(floor).filter(|one| !is_named(one)));
        }
        unused
    }

    /// Drops those of `versions` that [`Self::unused_versions`] lists.
    pub(super) fn drop_unused_versions(&mut self, versions: &[(Name, TagVersion)]) {
        let unused = self.unused_versions().into_iter();
        let unused = unused.map(|one| ((one.definition.name.clone(), one.version), one.index));
        let unused = BTreeMap::from_iter(unused);
        for named in versions {
            if let Some((index, tag)) = unused.get(named).zip(self.tags.get_mut(&named.0)) {
                tag.versions.retain(|one| one.index != *index);
            }
        }
    }

    /// Whether the tag that had `name` at `index` has not been deleted since. `index` must be
    /// readable.
    pub fn is_same_tag_since(&self, name: &Name, index: LogIndex) -> bool {
        let tag = self.tags.get(name);
        tag.is_some_and(|tag| !tag.was_deleted_after(index))
    }
}
