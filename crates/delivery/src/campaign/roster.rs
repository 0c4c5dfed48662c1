//! `Roster`: the members of one campaign, indexed by due time and by person.

use std::collections::{BTreeSet, HashMap, HashSet};

use tagma_core::{OneId, catalog::Record, time::MICROS_PER_SECOND};

use super::{
    CampaignSpec,
    journal::Journal,
    state::{Member, Phase},
};
use crate::{Host, READ_PEOPLE_MAX, Result};

/// Finding merges reads every member, so a large campaign waits one second between two searches
/// for each this many members.
const MEMBERS_PER_SECOND: usize = 100_000;

#[derive(Debug, Default)]
pub(super) struct Roster {
    pub(super) journal: Journal<Member>,
    /// (time, member) of those who are ready or waiting.
    due: BTreeSet<(i64, usize)>,
    /// (step, ledger position, member) of those who may need a fallback.
    sending: BTreeSet<(usize, usize, usize)>,
    /// By current OneID: the person's active member, or else the newest.
    by_person: HashMap<OneId, usize>,
    /// The layers of all members.
    pub(super) layers: HashSet<String>,
    /// When `by_person` should next be rebuilt.
    stale_at: i64,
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
            by_person,
            layers,
            ..
        } = self;
        let reindex = |index: usize, old: Option<&Member>, new: &Member| {
            if let Some(old) = old {
                if let Some(time) = due_time(old) {
                    due.remove(&(time, index));
                } else if let Phase::Sending(position) = old.phase {
                    sending.remove(&(old.step, position, index));
                }
            } else {
                by_person.insert(new.oneid, index);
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

    /// Whether a person is not in the campaign now, and the re-entry rule admits them.
    pub(super) fn may_enter(&self, spec: &CampaignSpec, oneid: OneId, now: i64) -> bool {
        self.by_person.get(&oneid).is_none_or(|&index| {
            let member = &self.members()[index];
            !member.is_active() && spec.allows_reentry(now - member.entered_at)
        })
    }

    /// Looks up who each member is now, and returns those who must leave because of a merge.
    pub(super) async fn find_merged(
        &mut self,
        host: &dyn Host,
        spec: &CampaignSpec,
    ) -> Result<Vec<usize>> {
        if host.now() < self.stale_at {
            return Ok(Vec::new());
        }
        let members = self.journal.items();
        let mut people = Vec::with_capacity(members.len());
        for chunk in members.chunks(READ_PEOPLE_MAX) {
            let oneids = Vec::from_iter(chunk.iter().map(|member| member.oneid));
            people.extend(host.survivors(&oneids).await?);
        }
        let mut merged = Vec::new();
        self.by_person.clear();
        for (index, person) in people.into_iter().enumerate() {
            let Some(person) = person else { continue };
            let kept = self.by_person.entry(person).or_insert(index);
            if *kept == index {
                continue;
            }
            let mut dropped = index;
            if replaces(spec, &members[index], &members[*kept]) {
                std::mem::swap(kept, &mut dropped);
            }
            merged.extend(members[dropped].is_active().then_some(dropped));
        }
        if merged.is_empty() {
            let seconds = (members.len() / MEMBERS_PER_SECOND) as i64;
            self.stale_at = if seconds > 0 {
                host.now() + seconds * MICROS_PER_SECOND
            } else {
                0
            };
        }
        Ok(merged)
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
