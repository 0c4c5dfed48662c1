//! The quality statistics of loads: accumulated per batch, and stored when the load finishes.

use super::super::{
    command::Batch,
    level::SAFE_DEFAULTS_LEVEL,
    outcome::{LoadState, Outcome},
    state::{Catalog, ProducerId},
};
use crate::{
    id::LogIndex,
    limits::QUALITY_LOADS_MAX,
    quality::{FileProfile, LoadQuality},
    schema::Name,
    time::{MICROS_PER_DAY, print_timestamp},
};

impl Catalog {
    /// Closes a load. The first close also stores its quality statistics, if the client sent a
    /// profile of the file.
    pub(super) fn finish_load(
        &mut self,
        id: ProducerId,
        (epoch, sequences): (u64, u64),
        profile: Option<&FileProfile>,
    ) -> Outcome {
        let was_finished = self.is_finished(id);
        let outcome = self.close_load(id, epoch, sequences);
        if let (Outcome::Load(state), false) = (&outcome, was_finished) {
            self.keep_quality(state, profile);
        }
        outcome
    }

    /// Adds a batch's quality counts to those of its loads.
    pub(super) fn count_judged(&mut self, batch: &Batch) {
        for (load, counts) in &batch.counts {
            let mut known = self.load_counts.get(load).cloned().unwrap_or_default();
            known.add(counts);
            self.load_counts.insert(*load, known);
        }
    }

    /// Removes values from the profile of a load's file if they could be those of an expired row or
    /// an erased person: the file had such rows, or an erasure has followed the load's first batch.
    pub fn clear_removed_values(&self, load: ProducerId, profile: &mut FileProfile) {
        let Some(load) = self.producers.get(&load) else {
            return;
        };
        if let Some(info) = &load.load {
            self.clear_expired_values(&info.table, self.stamp, profile);
        }
        let has_begun = load.first_index > LogIndex::ZERO;
        if load.suppressed > 0 || (has_begun && load.first_index < self.erasures.last) {
            profile.clear_personal_values();
        }
    }

    fn clear_expired_values(&self, table: &Name, loaded_us: i64, profile: &mut FileProfile) {
        let has_expired = self.has_expired(table, loaded_us, profile);
        if self.level < SAFE_DEFAULTS_LEVEL {
            if has_expired {
                profile.clear_personal_values();
            }
        } else if let Some(cutoff) = self.row_cutoffs.get(table)
            && cutoff.max_age.is_some()
            && (has_expired || profile.has_cleared_dates() || self.has_expired_parents(table))
        {
            profile.clear_values(&print_timestamp(cutoff.before_us));
        }
    }

    /// Whether a load in the quality statistics of a child table's parent had rows that have
    /// expired. The child's rows expire with those, and its own files do not show when.
    fn has_expired_parents(&self, child: &Name) -> bool {
        let child = self.table_at(child.as_str(), self.applied);
        let parent = child.and_then(|child| child.parent.as_ref());
        let Some(parent) = parent.and_then(|one| self.table_at(one.table.as_str(), self.applied))
        else {
            return false;
        };
        let mut loads = self.load_quality.get(&parent.name).into_iter().flatten();
        loads.any(|load| {
            load.profile.has_cleared_dates()
                || self.has_expired(&parent.name, load.at, &load.profile)
        })
    }

    /// Whether a file that was loaded at `loaded_us` may have rows that have expired.
    fn has_expired(&self, table: &Name, loaded_us: i64, profile: &FileProfile) -> bool {
        let cutoff = self.row_cutoffs.get(table);
        let Some(cutoff) = cutoff.filter(|cutoff| cutoff.max_age.is_some()) else {
            return false;
        };
        let time = cutoff.column.as_ref();
        let time = time.and_then(|name| profile.column(name.as_str()));
        // Printed dates and timestamps sort like their values. The extra day allows for time zones.
        let limit = print_timestamp(cutoff.before_us.saturating_add(MICROS_PER_DAY));
        let earliest = time.and_then(|column| column.min.as_ref());
        loaded_us < cutoff.before_us || earliest.is_some_and(|earliest| *earliest < limit)
    }

    /// Removes the values that could be an expired row's from the statistics of a table's loads.
    pub(in crate::catalog) fn clear_expired_load_values(&mut self, table: &Name) {
        let Some(mut loads) = self.load_quality.get(table).cloned() else {
            return;
        };
        for load in loads.iter_mut() {
            self.clear_expired_values(table, load.at, &mut load.profile);
        }
        self.load_quality.insert(table.clone(), loads);
    }

    /// Removes the values that could be an erased person's from the statistics of all loads. The
    /// statistics do not record whose they are.
    pub(super) fn clear_load_values(&mut self) {
        for (table, mut loads) in self.load_quality.clone() {
            let schema = self.table_at(table.as_str(), self.applied);
            if schema.is_none_or(|schema| schema.kind.is_of_people()) {
                for load in loads.iter_mut() {
                    load.profile.clear_personal_values();
                }
                self.load_quality.insert(table, loads);
            }
        }
    }

    fn is_finished(&self, id: ProducerId) -> bool {
        let load = self.producers.get(&id).and_then(|p| p.load.as_ref());
        load.is_some_and(|load| load.finished)
    }

    fn keep_quality(&mut self, state: &LoadState, profile: Option<&FileProfile>) {
        let mut counts = self.load_counts.remove(&state.producer).unwrap_or_default();
        counts.suppressed = state.suppressed;
        let info = self.producers.get(&state.producer);
        let info = info.and_then(|producer| producer.load.clone());
        let (Some(info), Some(profile)) = (info, profile) else {
            return;
        };
        let mut quality = LoadQuality {
            load: state.producer,
            file: info.file,
            index: state.last_index,
            at: self.stamp,
            rows: state.rows,
            rejected: state.rejected,
            created: state.created,
            profile: profile.clone(),
            counts,
        };
        self.clear_removed_values(state.producer, &mut quality.profile);
        let mut kept = self
            .load_quality
            .get(&info.table)
            .cloned()
            .unwrap_or_default();
        kept.push_back(quality);
        if kept.len() > QUALITY_LOADS_MAX {
            kept.pop_front();
        }
        self.load_quality.insert(info.table, kept);
    }
}
