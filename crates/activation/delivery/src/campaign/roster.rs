//! `Roster`: the members of one campaign, indexed by due time and by person.

use std::collections::{BTreeMap, BTreeSet, HashSet, VecDeque};

use tagma_core::{OneId, catalog::Record};

use super::{
    items::Items,
    journal::Journal,
    person_index::PersonIndex,
    state::{Member, Phase, Run},
    waves::hour_of,
};
use crate::{Host, Result};

/// For each merged person and each key of their entries, the members in ascending order.
pub(super) type MergedGroups = BTreeSet<Vec<usize>>;

#[derive(Debug, Default)]
pub(super) struct Roster {
    pub(super) journal: Journal<Member>,
    /// The members who are ready or waiting, by time. A member who has moved on is dropped only
    /// when that time is the earliest.
    due: BTreeMap<i64, VecDeque<u32>>,
    /// (step, ledger position, member) of those who may need a fallback.
    sending: BTreeSet<(u16, u32, u32)>,
    /// By the OneID at entry.
    pub(super) by_oneid: PersonIndex,
    /// (low half of its row's hash, member) of those who had a row at entry.
    by_row: BTreeSet<(u32, u32)>,
    /// The layers of all members.
    pub(super) layers: HashSet<String>,
    /// The number of members by the clock hour of their entry.
    pub(super) entries_by_hour: BTreeMap<i64, u64>,
}

fn due_time(member: &Member) -> Option<i64> {
    match member.phase {
        Phase::Ready => Some(member.entered_at),
        Phase::Waiting(until) => Some(until),
        _ => None,
    }
}

impl Roster {
    pub(super) fn members(&self) -> &Items<Member> {
        self.journal.items()
    }

    /// Catches up with the campaign's state record.
    pub(super) async fn load(&mut self, host: &dyn Host, record: &Record) -> Result<()> {
        let Self {
            journal,
            due,
            sending,
            by_oneid,
            by_row,
            layers,
            entries_by_hour,
        } = self;
        let reindex = |index: usize, old: Option<&Member>, new: &Member| {
            let index = index as u32;
            if old.is_none() && new.row_hash != 0 {
                by_row.insert((new.row_hash as u32, index));
            }
            if !layers.contains(&*new.layer) {
                layers.insert(new.layer.to_string());
            }
            match old.map(|old| (old.step, old.phase)) {
                None => *entries_by_hour.entry(hour_of(new.entered_at)).or_default() += 1,
                Some((step, Phase::Sending(position))) => {
                    sending.remove(&(step, position as u32, index));
                }
                Some(_) => {}
            }
            if let Some(time) = due_time(new).filter(|&time| old.and_then(due_time) != Some(time)) {
                due.entry(time).or_default().push_back(index);
            } else if let Phase::Sending(position) = new.phase {
                sending.insert((new.step, position as u32, index));
            }
        };
        journal.load_with(host, Some(record), reindex).await?;
        let members = journal.items();
        by_oneid.catch_up(members.len(), |index| members[index].oneid);
        self.drop_moved();
        Ok(())
    }

    /// Makes the first member in `due` one who is still due at that time.
    fn drop_moved(&mut self) {
        let members = self.journal.items();
        while let Some(mut first) = self.due.first_entry() {
            let time = Some(*first.key());
            let is_due = |&index: &u32| due_time(&members[index as usize]) == time;
            if let Some(moved) = first.get().iter().position(is_due) {
                first.get_mut().drain(..moved);
                return;
            }
            first.remove();
        }
    }

    /// Up to `limit` members who can advance at `now`.
    pub(super) fn due(&self, now: i64, limit: usize) -> Vec<usize> {
        let (members, mut seen) = (self.members(), HashSet::new());
        let listed = self.due.range(..=now).flat_map(|(&time, indexes)| {
            let indexes = indexes.iter().map(|&index| index as usize);
            indexes.filter(move |&index| due_time(&members[index]) == Some(time))
        });
        let distinct = listed.filter(|&index| seen.insert(index));
        distinct.take(limit).collect()
    }

    pub(super) fn next_due(&self) -> Option<i64> {
        self.due.keys().next().copied()
    }

    /// Whether any member awaits the outcome of a message.
    pub(super) fn is_sending(&self) -> bool {
        !self.sending.is_empty()
    }

    /// (ledger position, member) of the first `limit` members who await a step's outcome.
    pub(super) fn sending(&self, step: usize, limit: usize) -> Vec<(usize, usize)> {
        let step = step as u16;
        let members = self.sending.range((step, 0, 0)..(step + 1, 0, 0));
        members
            .take(limit)
            .map(|&(_, position, index)| (position as usize, index as usize))
            .collect()
    }

    /// The members of one person, oldest first.
    pub(super) fn members_of(&self, oneid: OneId, aliases: &[OneId]) -> Vec<usize> {
        let oneid_at = |index: usize| self.members()[index].oneid;
        self.by_oneid.positions(oneid, aliases, oneid_at)
    }

    /// The members whose row has this hash, oldest first.
    pub(super) fn members_of_row(&self, hash: u64) -> Vec<usize> {
        let half = hash as u32;
        let listed = self.by_row.range((half, 0)..=(half, u32::MAX));
        let listed = listed.map(|one| one.1 as usize);
        listed
            .filter(|&index| hash != 0 && self.members()[index].row_hash == hash)
            .collect()
    }

    /// The merged people among the members at `indexes`. The cost does not depend on the size of
    /// the campaign, so every advance can look.
    pub(super) async fn merged_groups(
        &self,
        host: &dyn Host,
        indexes: &[usize],
    ) -> Result<MergedGroups> {
        let oneids = Vec::from_iter(indexes.iter().map(|&index| self.members()[index].oneid));
        let aliases = host.aliases(&oneids).await?;
        let (mut groups, key) = (MergedGroups::new(), |one: usize| {
            self.members()[one].event.key()
        });
        for ((&index, &oneid), aliases) in indexes.iter().zip(&oneids).zip(&aliases) {
            if !aliases.is_empty() {
                let mut group = self.members_of(oneid, aliases);
                group.retain(|&other| key(other) == key(index));
                groups.extend((group.len() > 1).then_some(group));
            }
        }
        Ok(groups)
    }

    /// The members of one person who must leave, so that at most one is active.
    pub(super) fn redundant(&self, run: &Run, group: &[usize]) -> Vec<usize> {
        let members = self.members();
        let choose = |one: usize, other: usize| {
            let (earlier, later) = (one.min(other), one.max(other));
            if replaces(run, &members[later], &members[earlier]) {
                later
            } else {
                earlier
            }
        };
        let [treated, held_out] = [false, true].map(|held_out| {
            let own = group
                .iter()
                .filter(|&&one| members[one].held_out == held_out);
            own.copied().reduce(choose)
        });
        // A report counts the person as treated, so the treatment must be completed.
        let kept = treated.filter(|&one| members[one].is_active());
        let kept = kept.or_else(|| treated.into_iter().chain(held_out).reduce(choose));
        if tagma_core::known_bug("bug.keeps_merged_entries") {
            return Vec::new();
        }
        let is_redundant = |&one: &usize| Some(one) != kept && members[one].is_active();
        group.iter().copied().filter(is_redundant).collect()
    }

    /// For each active member of a merged person: the other entries whose steps it must not repeat.
    pub(super) fn twins(&self, run: &Run, groups: &MergedGroups) -> BTreeMap<usize, Vec<Member>> {
        let (members, mut twins) = (self.members(), BTreeMap::new());
        for group in groups {
            for &index in group.iter().filter(|&&one| members[one].is_active()) {
                let others = group.iter().filter(|&&other| other != index);
                let others = others.map(|&other| &members[other]).filter(|other| {
                    let apart = (other.entered_at - members[index].entered_at).abs();
                    !run.spec.allows_reentry(apart)
                });
                twins.insert(index, others.cloned().collect());
            }
        }
        twins
    }
}

/// Whether `later`, rather than `earlier`, stands for a person who has both entries.
fn replaces(run: &Run, later: &Member, earlier: &Member) -> bool {
    if later.phase == Phase::Merged || earlier.phase == Phase::Merged {
        return earlier.phase == Phase::Merged;
    }
    let is_reentry = run
        .spec
        .allows_reentry(later.entered_at - earlier.entered_at);
    let place = |one: &Member| (run.rank(one.version, one.step()), one.phase);
    match (later.is_active(), earlier.is_active()) {
        // The one who is behind would repeat the other's steps. Versions cannot be compared.
        (true, true) if later.version == earlier.version => place(later) > place(earlier),
        (true, true) => later.version < earlier.version,
        (true, false) => is_reentry,
        (false, true) => !is_reentry,
        (false, false) => true,
    }
}
