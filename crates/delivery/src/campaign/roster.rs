//! `Roster`: the members of one campaign, indexed by due time and by person.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use tagma_core::{OneId, catalog::Record};

use super::{
    CampaignSpec,
    entry_index::{positions_of, reindex_person},
    journal::Journal,
    state::{Member, Phase},
    waves::hour_of,
};
use crate::{Host, Result};

/// For each merged person, their members in ascending order.
pub(super) type MergedGroups = BTreeSet<Vec<usize>>;

#[derive(Debug, Default)]
pub(super) struct Roster {
    pub(super) journal: Journal<Member>,
    /// (time, member) of those who are ready or waiting.
    due: BTreeSet<(i64, usize)>,
    /// (step, ledger position, member) of those who may need a fallback.
    sending: BTreeSet<(usize, usize, usize)>,
    /// (OneID at entry, member).
    by_oneid: BTreeSet<(OneId, usize)>,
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
    pub(super) fn members(&self) -> &[Member] {
        self.journal.items()
    }

    /// Catches up with the campaign's state record.
    pub(super) async fn load(&mut self, host: &dyn Host, record: &Record) -> Result<()> {
        let Self {
            journal,
            due,
            sending,
            by_oneid,
            layers,
            entries_by_hour,
        } = self;
        let reindex = |index: usize, old: Option<&Member>, new: &Member| {
            if let Some(old) = old {
                reindex_person(by_oneid, index, old.oneid, new.oneid);
                if let Some(time) = due_time(old) {
                    due.remove(&(time, index));
                } else if let Phase::Sending(position) = old.phase {
                    sending.remove(&(old.step, position, index));
                }
            } else {
                by_oneid.insert((new.oneid, index));
                *entries_by_hour.entry(hour_of(new.entered_at)).or_default() += 1;
                if !layers.contains(&new.layer) {
                    layers.insert(new.layer.clone());
                }
            }
            due.extend(due_time(new).map(|time| (time, index)));
            if let Phase::Sending(position) = new.phase {
                sending.insert((new.step, position, index));
            }
        };
        journal.load_with(host, Some(record), reindex).await
    }

    /// Up to `limit` members who can advance at `now`.
    pub(super) fn due(&self, now: i64, limit: usize) -> Vec<usize> {
        self.due
            .range(..=(now, usize::MAX))
            .take(limit)
            .map(|due| due.1)
            .collect()
    }

    pub(super) fn next_due(&self) -> Option<i64> {
        self.due.first().map(|due| due.0)
    }

    /// (ledger position, member) of the first `limit` members who await a step's outcome.
    pub(super) fn sending(&self, step: usize, limit: usize) -> Vec<(usize, usize)> {
        let members = self.sending.range((step, 0, 0)..(step + 1, 0, 0));
        members
            .take(limit)
            .map(|&(_, position, index)| (position, index))
            .collect()
    }

    /// The members of one person, oldest first.
    pub(super) fn members_of(&self, oneid: OneId, aliases: &[OneId]) -> Vec<usize> {
        positions_of(&self.by_oneid, oneid, aliases)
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
        let merged = oneids.iter().zip(&aliases).filter(|one| !one.1.is_empty());
        let groups = merged.map(|(&oneid, aliases)| self.members_of(oneid, aliases));
        Ok(groups.filter(|group| group.len() > 1).collect())
    }

    /// The members of one person who must leave, so that at most one is active.
    pub(super) fn redundant(&self, spec: &CampaignSpec, group: &[usize]) -> Vec<usize> {
        let members = self.members();
        let choose = |one: usize, other: usize| {
            let (earlier, later) = (one.min(other), one.max(other));
            if replaces(spec, &members[later], &members[earlier]) {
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
        let is_redundant = |&one: &usize| Some(one) != kept && members[one].is_active();
        group.iter().copied().filter(is_redundant).collect()
    }

    /// For treated members who were merged with held-out ones: the number of steps that those have
    /// taken, including their alerts.
    pub(super) fn steps_taken_in_holdout(
        &self,
        spec: &CampaignSpec,
        groups: &MergedGroups,
    ) -> BTreeMap<usize, usize> {
        let (members, mut taken) = (self.members(), BTreeMap::new());
        for group in groups {
            for &index in group.iter().filter(|&&one| members[one].is_active()) {
                let others = group.iter().map(|&other| &members[other]).filter(|other| {
                    let apart = (other.entered_at - members[index].entered_at).abs();
                    other.held_out && !members[index].held_out && !spec.allows_reentry(apart)
                });
                taken.extend(
                    others
                        .map(|other| other.step)
                        .max()
                        .map(|most| (index, most)),
                );
            }
        }
        taken
    }
}

/// Whether `later`, rather than `earlier`, stands for a person who has both entries.
fn replaces(spec: &CampaignSpec, later: &Member, earlier: &Member) -> bool {
    if later.phase == Phase::Merged || earlier.phase == Phase::Merged {
        return earlier.phase == Phase::Merged;
    }
    let is_reentry = spec.allows_reentry(later.entered_at - earlier.entered_at);
    match (later.is_active(), earlier.is_active()) {
        // The one who is behind would repeat the other's steps.
        (true, true) => (later.step, later.phase) > (earlier.step, earlier.phase),
        (true, false) => is_reentry,
        (false, true) => !is_reentry,
        (false, false) => true,
    }
}
