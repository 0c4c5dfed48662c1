//! Entries follow their rows: they end, move, are suspended and resume, and take new values.
//!
//! A row is read before each step of its entry. A periodic sweep reads those of waiting entries.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};

use tagma_core::{
    OneId,
    time::{MICROS_PER_DAY, MICROS_PER_SECOND},
};

use super::{
    reload::close_messages,
    tie::{MOVED, Tie, Verdict, verdicts},
};
use crate::{
    CurrentRow, EventRow, Result,
    campaign::{
        dates::due_time,
        entry::Newcomer,
        pass_time::PassTime,
        runner::{Changes, Runner},
        state::{Member, Phase},
        version::Journey,
    },
    reason,
};

/// How long an entry waits for its undone row to be loaded again.
pub(super) const SUSPENSION: i64 = 7 * MICROS_PER_DAY;
/// Maximum number of members whose rows one turn of a sweep reads.
const WINDOW: usize = 20_000;
/// The time between sweeps is at least this, and `SWEEP_FACTOR` times as long as one takes.
const SWEEP_INTERVAL: i64 = 15 * MICROS_PER_SECOND;
const SWEEP_FACTOR: i64 = 50;

/// The progress of a pass over the members who have a row.
#[derive(Debug, Default)]
pub(super) struct RowSweep {
    next_member: usize,
    /// The time that the pass has taken so far.
    spent: i64,
    time: PassTime<i64>,
    due_at: i64,
}

fn is_followed(member: &Member) -> bool {
    member.is_active() && member.has_row()
}

impl Runner {
    /// Follows the rows of one window of members, if a sweep is due.
    pub(super) async fn sweep_rows(&mut self) -> Result<()> {
        let started = self.now();
        if started < self.events.row_sweep.due_at || self.run.spec.event_start().is_none() {
            return Ok(());
        }
        let members = self.roster.members();
        let first = self
            .events
            .row_sweep
            .next_member
            .max(self.events.first_unfinished);
        let followed = (first..members.len()).filter(|&index| is_followed(&members[index]));
        let window = Vec::from_iter(followed.take(WINDOW));
        self.follow_rows(&window).await?;
        let now = self.now();
        let sweep = &mut self.events.row_sweep;
        sweep.spent += now - started;
        sweep.next_member = window.get(WINDOW - 1).map_or(0, |last| last + 1);
        if sweep.next_member == 0 {
            let usual = sweep.time.record(sweep.spent);
            sweep.due_at = now + SWEEP_INTERVAL.max(SWEEP_FACTOR * usual);
            sweep.spent = 0;
        }
        Ok(())
    }

    /// Commits what their rows mean for the members at `indexes`. Returns whether any changed.
    pub(in crate::campaign) async fn follow_rows(&mut self, indexes: &[usize]) -> Result<bool> {
        let all = self.roster.members();
        let mut versions: BTreeMap<u16, Vec<usize>> = BTreeMap::new();
        for &index in indexes.iter().filter(|&&index| is_followed(&all[index])) {
            versions.entry(all[index].version).or_default().push(index);
        }
        let mut decided = Vec::new();
        for (version, indexes) in versions {
            let members = Vec::from_iter(indexes.iter().map(|&index| &all[index]));
            let host = &*self.engine.host;
            let journey = self.run.journey(version)?;
            let conditions = &journey.conditions;
            let found = verdicts(host, &self.run, &members, journey.properties, conditions).await?;
            decided.push((version, Vec::from_iter(indexes.into_iter().zip(found))));
        }
        let mut moved = Vec::new();
        for (index, verdict) in decided.iter().flat_map(|version| &version.1) {
            if let Verdict::Move(row) = verdict {
                moved.push((*index, row));
            }
        }
        let mut successors = Vec::new();
        for window in moved.chunks(WINDOW) {
            let former = Vec::from_iter(window.iter().map(|one| all[one.0].oneid));
            for (&(index, row), now) in window
                .iter()
                .zip(self.engine.host.survivors(&former).await?)
            {
                successors.push(successor(index, &all[index], row, now.is_none()));
            }
        }
        let mut changes = Changes::at(self.now());
        if !successors.is_empty() {
            let people = self.read_newcomers(successors, None, i64::MAX).await?;
            changes = self.add_members(people).await?;
            changes.continues_entries = true;
        }
        for (version, found) in decided {
            let journey = self.run.journey(version)?;
            for (index, verdict) in found {
                self.apply_verdict(&journey, index, verdict, &mut changes)?;
            }
        }
        if changes.members.is_empty() {
            return Ok(false);
        }
        changes.members.sort_unstable_by_key(|member| member.0);
        // What a moved or resumed entry waits for can have happened already.
        let changed = Vec::from_iter(changes.members.iter().map(|member| member.0));
        self.commit(self.run.clone(), changes).await?;
        self.wake_members(changed);
        Ok(true)
    }

    /// Makes the next advance decide the waits of the members at `indexes`.
    pub(in crate::campaign) fn wake_members(&mut self, indexes: Vec<usize>) {
        self.events.woken.extend(indexes);
    }

    fn apply_verdict(
        &self,
        journey: &Journey<'_>,
        index: usize,
        verdict: Verdict,
        changes: &mut Changes,
    ) -> Result<()> {
        let old = &self.roster.members()[index];
        let mut member = old.clone();
        match verdict {
            Verdict::End(reason) => changes.exit((index, member), reason),
            Verdict::Move(_) => {
                member.row_hash = MOVED;
                changes.exit((index, member), reason::ROW_MOVED);
            }
            Verdict::Suspend if old.suspension().is_none() => {
                member.set_suspension(Some(old.phase));
                member.phase = Phase::Waiting(changes.time + SUSPENSION);
                changes.members.push((index, member));
            }
            Verdict::Suspend if old.phase <= Phase::Waiting(changes.time) => {
                changes.exit((index, member), reason::ROW_UNDONE);
            }
            Verdict::Suspend | Verdict::Continue(None) => {}
            Verdict::Continue(Some(row)) => {
                self.refresh(journey, &mut member, row)?;
                if member.event != old.event || member.suspension() != old.suspension() {
                    changes.members.push((index, member));
                }
            }
        }
        Ok(())
    }

    /// Gives a member the present values of its row, and resumes it if it is suspended.
    fn refresh(&self, journey: &Journey<'_>, member: &mut Member, row: CurrentRow) -> Result<()> {
        let before = member.event.properties(journey.properties);
        if let Some(phase) = member.suspension() {
            member.phase = phase;
            member.set_suspension(None);
        }
        let own_row = member.followed_row();
        let is_own_event = own_row.is_some_and(|own| own.arrival == row.arrival);
        // A member from another version may never have stored a wait's condition.
        let may_be_own_event = is_own_event || !member.earlier_paths.is_empty();
        let mut results = row.conditions;
        for (bit, holds) in results.iter_mut().enumerate() {
            // A wait's condition describes the event that started the entry, not a later change.
            if !journey.branches_on(bit) {
                *holds = member.event.matches(bit) || (*holds && may_be_own_event);
            }
        }
        member.event.set_conditions(&results);
        member.event.set_properties(&row.properties);
        let step = journey.node(member.step())?.step;
        if let (Some(wait), Phase::Waiting(_)) = (&step.wait_until, member.phase) {
            let date = wait.date_in(&member.event.properties(journey.properties));
            if date != wait.date_in(&before) {
                let now = self.now();
                let due = date.and_then(|date| due_time(wait, &date, now, self.engine.host.zone()));
                member.phase = Phase::Waiting(due.unwrap_or(now).max(now));
            }
        }
        Ok(())
    }

    /// Removes the rows that have had their entry, as those of an undone load that is repeated.
    /// Their entries resume.
    pub(super) async fn omit_known_rows(&mut self, rows: Vec<EventRow>) -> Result<Vec<EventRow>> {
        let hashes = Vec::from_iter(rows.iter().map(|row| Tie::of(&*self.engine.host, row).hash));
        let mut known = self.known_rows(&hashes).await?;
        let mut changes = Changes::at(self.now());
        let mut resumed = BTreeSet::new();
        let mut new = Vec::new();
        let mut reloaded = Vec::new();
        for (row, hash) in rows.into_iter().zip(hashes) {
            let Some(index) = known.entry_of(&row, hash) else {
                new.push(row);
                continue;
            };
            let mut member = self.roster.members()[index].clone();
            let is_change = row.origin.as_ref().is_some_and(|origin| origin.is_change);
            let may_return = self
                .run
                .spec
                .allows_reentry(changes.time - member.entered_at);
            if is_change && may_return && row.earliest > member.event.time() {
                new.push(row);
                continue;
            }
            if is_followed(&member) && resumed.insert(index) {
                // The undo may have gone unnoticed. Resuming reads the corrected values.
                if let Some(mut own) = member.followed_row() {
                    own.arrival = row.arrival;
                    own.suspended.get_or_insert(member.phase);
                    member.set_row(own);
                }
                member.phase = Phase::Waiting(changes.time + SUSPENSION);
                changes.members.push((index, member));
            }
            reloaded.push((row, hash));
        }
        if !resumed.is_empty() {
            self.commit(self.run.clone(), changes).await?;
        }
        for window in Vec::from_iter(resumed).chunks(WINDOW) {
            self.follow_rows(window).await?;
        }
        for window in reloaded.chunks(WINDOW) {
            let entries = self.entries_of_rows(window).await?;
            self.transfer_finished(&entries).await?;
            let entries = self.entries_of_rows(window).await?;
            self.queue_undone_messages(&entries).await?;
        }
        Ok(new)
    }

    /// The member who now has each of these rows, which come with their hashes.
    async fn entries_of_rows<'r>(
        &self,
        rows: &'r [(EventRow, u64)],
    ) -> Result<BTreeMap<usize, &'r EventRow>> {
        let hashes = Vec::from_iter(rows.iter().map(|one| one.1));
        let mut known = self.known_rows(&hashes).await?;
        let entries = rows
            .iter()
            .rev()
            .filter_map(|(row, hash)| Some((known.entry_of(row, *hash)?, row)));
        Ok(entries.collect())
    }

    async fn known_rows(&self, hashes: &[u64]) -> Result<KnownRows> {
        let members = self.roster.members();
        let distinct = HashSet::<u64>::from_iter(hashes.iter().copied()).into_iter();
        let indexes = Vec::from_iter(distinct.flat_map(|hash| self.roster.members_of_row(hash)));
        let mut known = KnownRows::default();
        for window in indexes.chunks(WINDOW) {
            let oneids = Vec::from_iter(window.iter().map(|&index| members[index].oneid));
            for (&index, person) in window
                .iter()
                .zip(self.engine.host.survivors(&oneids).await?)
            {
                let hash = members[index].row_hash;
                known.last.insert(hash, index);
                if let Some(person) = person {
                    known.by_person.insert((hash, person), index);
                } else {
                    known.orphans.entry(hash).or_default().push_back(index);
                }
            }
        }
        Ok(known)
    }
}

/// Members by the hash of their row.
#[derive(Default)]
struct KnownRows {
    last: HashMap<u64, usize>,
    by_person: HashMap<(u64, OneId), usize>,
    /// Those whose person is gone. After an undo, the same load makes a person with a new OneID.
    orphans: HashMap<u64, VecDeque<usize>>,
}

impl KnownRows {
    fn entry_of(&mut self, row: &EventRow, hash: u64) -> Option<usize> {
        if row.origin.as_ref()?.is_table_wide {
            return self.last.get(&hash).copied();
        }
        let own = self.by_person.get(&(hash, row.oneid)).copied();
        let index = own.or_else(|| self.orphans.get_mut(&hash)?.pop_front())?;
        self.by_person.insert((hash, row.oneid), index);
        Some(index)
    }
}

/// The person who has a member's row now. The old values can describe the former person. If
/// that one `is_gone`, this is the same customer, who keeps the messages.
fn successor(index: usize, member: &Member, row: &CurrentRow, is_gone: bool) -> Newcomer {
    let mut event = member.event.clone();
    if is_gone {
        close_messages(&mut event);
    } else {
        event.set_messages(&[]);
    }
    event.set_properties(&row.properties);
    Newcomer {
        event,
        tie: member.tie(),
        continues: Some(index),
        ..Newcomer::of(row.oneid)
    }
}
