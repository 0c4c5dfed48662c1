//! One advance of a campaign: members who are due take steps until they must wait, or leave.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use tagma_core::{OneId, time::MICROS_PER_SECOND};

use super::{
    Step,
    dates::due_time,
    events,
    pass_time::PassTime,
    runner::{Changes, Runner},
    state::{Member, Phase},
    step_rules::have_reached_goal,
    take::{Numbered, Walk},
};
use crate::{Field, Outcome, READ_PEOPLE_MAX, Result, reason};

/// Maximum number of members in one advance who are due, await an outcome, or are woken. Together
/// they are at most `READ_PEOPLE_MAX`.
const WINDOW: usize = 20_000;
const WOKEN_MAX: usize = READ_PEOPLE_MAX - 2 * WINDOW;
/// For this long after entering, a step does not look for the goal. Saves a query on the path from
/// an event to its first message, which is checked when it leaves. It does not apply if the goal
/// counts from an earlier event.
const GOAL_GRACE: i64 = 10 * MICROS_PER_SECOND;
/// The dates of waiting members are read again after this time, or after `SWEEP_FACTOR` times as
/// long as reading them took if that is longer.
const SWEEP_INTERVAL: i64 = 60 * MICROS_PER_SECOND;
const SWEEP_FACTOR: i64 = 50;

/// The progress of a pass over the members who wait for a date, which may have moved forward.
#[derive(Debug, Default)]
pub(super) struct DateSweep {
    /// The first member who has not been looked at.
    next_member: usize,
    started_at: i64,
    time: PassTime<i64>,
    due_at: i64,
}

impl Runner {
    /// Advances one window of members in one commit. Returns whether more may be due already.
    pub(super) async fn advance(&mut self) -> Result<bool> {
        let now = self.now();
        let due = self.roster.due(now, WINDOW);
        let decided = self.decided_messages().await?;
        let woken = self.events.woken(WOKEN_MAX);
        let is_idle = due.is_empty() && decided.is_empty() && woken.is_empty();
        let steps = self.run.spec.steps.iter().filter(|_| !is_idle);
        let conditions = Vec::from_iter(steps.flat_map(Step::expressions).map(str::to_owned));
        if self.steps_wait.check(&*self.engine.host, &conditions).await {
            return Ok(false);
        }
        let is_full = due.len().max(decided.len()) == WINDOW || woken.len() == WOKEN_MAX;
        if !self.advance_members(now, due, &decided, &woken).await? {
            return Ok(true);
        }
        self.events.forget(&woken);
        Ok(is_full || self.roster.next_due().is_some_and(|time| time <= now))
    }

    /// Ends those waits of `people` whose event has happened, and takes the steps up to the next
    /// wait. A row that both ends an entry and starts one thus always finds the first one ended.
    pub(super) async fn end_waits_of(&mut self, people: &[OneId]) -> Result<()> {
        if self.run.spec.reentry_span().is_none() || !self.is_watching() {
            return Ok(());
        }
        let (host, mut waiting) = (self.engine.host.clone(), BTreeSet::new());
        for people in people.chunks(READ_PEOPLE_MAX) {
            for (&oneid, aliases) in people.iter().zip(host.aliases(people).await?) {
                waiting.extend(self.roster.members_of(oneid, &aliases));
            }
        }
        let waiting = self.waiting_at(&Vec::from_iter(waiting), |step| step.wait_for.is_some());
        for members in waiting.chunks(WINDOW) {
            while !(self.advance_members(self.now(), Vec::new(), &[], members)).await? {}
            // Setting a tag takes a commit of its own.
            loop {
                let due = self.waiting_at(members, |step| step.set_tag.is_some());
                if due.is_empty() {
                    break;
                }
                self.advance_members(self.now(), due, &[], &[]).await?;
            }
        }
        Ok(())
    }

    /// Those of the members at `indexes` who wait at a step that `is_wanted` accepts.
    fn waiting_at(&self, indexes: &[usize], is_wanted: fn(&Step) -> bool) -> Vec<usize> {
        let steps = self.waiting_by_step(indexes.iter().copied()).into_iter();
        let steps = steps.filter(|((_, number), _)| self.run.step(*number).is_some_and(is_wanted));
        steps.flat_map(|(_, indexes)| indexes).collect()
    }

    /// Advances the members who are due (`indexes`), whose message is `decided`, or who are `woken`
    /// and whose event has happened. Returns false if it only applied merges or changed rows.
    async fn advance_members(
        &mut self,
        now: i64,
        mut indexes: Vec<usize>,
        decided: &[(usize, bool)],
        woken: &[usize],
    ) -> Result<bool> {
        let due: HashSet<usize> = indexes.iter().copied().collect();
        // For each member whose wait is over: whether to send the fallback, or to follow `then`.
        let mut results: HashMap<usize, bool> = decided.iter().copied().collect();
        indexes.extend(decided.iter().map(|decided| decided.0));
        let only_woken = Vec::from_iter(woken.iter().copied().filter(|one| !due.contains(one)));
        let happened = self
            .decided_waits(indexes.iter().chain(&only_woken))
            .await?;
        indexes.extend(only_woken.iter().filter(|one| happened.contains(one)));
        results.extend(happened.into_iter().map(|index| (index, true)));
        if indexes.is_empty() {
            return Ok(true);
        }
        if self.follow_rows(&indexes).await? {
            return Ok(false);
        }
        let host = self.engine.host.clone();
        let merged = self.roster.merged_groups(&*host, &indexes).await?;
        if self.remove_merged(&merged).await? {
            return Ok(false);
        }
        let (mut run, mut changes) = (self.run.clone(), Changes::at(now));
        let twins = self.roster.twins(&self.run, &merged);
        let mut versions: BTreeMap<u16, Vec<Numbered>> = BTreeMap::new();
        for member in self.exit_converted(&indexes, &mut changes).await? {
            versions.entry(member.1.version).or_default().push(member);
        }
        for (version, members) in versions {
            let walk = Walk {
                engine: &self.engine,
                before: &self.run,
                roster: &self.roster,
                journey: &self.run.journey(version)?,
                results: &results,
                twins: &twins,
                run: &mut run,
                changes: &mut changes,
                ready: Vec::new(),
            };
            walk.take_steps(members).await?;
        }
        // People who were merged during the reads would take their steps twice.
        let merged = self.roster.merged_groups(&*host, &indexes).await?;
        if self.remove_merged(&merged).await? {
            return Ok(false);
        }
        self.commit(run, changes).await.map(|()| true)
    }

    /// Those of the members at `indexes` who wait for an event that has happened.
    async fn decided_waits(
        &self,
        indexes: impl Iterator<Item = &usize> + Send,
    ) -> Result<HashSet<usize>> {
        let (members, mut happened) = (self.roster.members(), HashSet::new());
        for ((version, number), indexes) in self.waiting_by_step(indexes.copied()) {
            let journey = self.run.journey(version)?;
            let Some(wait) = &journey.node(number)?.step.wait_for else {
                continue;
            };
            let waiting = Vec::from_iter(indexes.iter().map(|&index| &members[index]));
            let (engine, run, roster) = (&self.engine, &self.run, &self.roster);
            let found = events::have_happened(engine, run, roster, &journey, wait, &waiting);
            let found = indexes.iter().zip(found.await?);
            happened.extend(found.filter_map(|(&index, is_over)| is_over.then_some(index)));
        }
        Ok(happened)
    }

    /// Those of the members at `indexes` who are waiting, by version and step.
    fn waiting_by_step(
        &self,
        indexes: impl Iterator<Item = usize>,
    ) -> BTreeMap<(u16, usize), Vec<usize>> {
        let mut steps: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for index in indexes {
            let member = &self.roster.members()[index];
            if matches!(member.phase, Phase::Waiting(_)) && member.suspension().is_none() {
                let step = (member.version, member.step());
                steps.entry(step).or_default().push(index);
            }
        }
        steps
    }

    /// Makes the members leave who have reached the goal since they entered. Returns the others.
    async fn exit_converted(
        &self,
        indexes: &[usize],
        changes: &mut Changes,
    ) -> Result<Vec<Numbered>> {
        let (host, spec) = (&*self.engine.host, &self.run.spec);
        let catalog = host.node().catalog();
        let numbered = |&index: &usize| (index, self.roster.members()[index].clone());
        let members = Vec::from_iter(indexes.iter().map(numbered));
        let is_new = |member: &Member| {
            member.phase == Phase::Ready
                && changes.time - member.entered_at < GOAL_GRACE
                && events::goal_since(&catalog, spec, member) == member.entered_at
        };
        if spec.goal.is_none() || members.iter().all(|member| is_new(&member.1)) {
            return Ok(members);
        }
        let oneids = Vec::from_iter(members.iter().map(|(_, member)| member.oneid));
        let people = host.survivors(&oneids).await?.into_iter().zip(&members);
        let people =
            people.map(|(now, member)| Some((now?, events::goal_since(&catalog, spec, &member.1))));
        let people = Vec::from_iter(people);
        let converted = have_reached_goal(host, &self.run, &people).await?;
        let mut others = Vec::new();
        for (member, has_converted) in members.into_iter().zip(converted) {
            if has_converted {
                changes.exit(member, reason::GOAL);
            } else {
                others.push(member);
            }
        }
        Ok(others)
    }

    /// Shortens the waits of one window of members whose date is now earlier. A later date is found
    /// when the wait ends. Returns whether the next turn should follow at once.
    pub(super) async fn sweep_dates(&mut self) -> Result<bool> {
        let (host, now, first) = (&*self.engine.host, self.now(), self.date_sweep.next_member);
        let has_date = |number: usize| self.run.step(number).and_then(|step| step.date_tag());
        let steps = self.run.waiting.iter().enumerate();
        let is_swept =
            |(number, &waiting): (usize, &u64)| waiting > 0 && has_date(number).is_some();
        if now < self.date_sweep.due_at {
            return Ok(false);
        }
        let (is_swept, members) = (Vec::from_iter(steps.map(is_swept)), self.roster.members());
        let end = usize::from(is_swept.contains(&true)) * members.len();
        let is_listed = |&one: &usize| members[one].is_active() && is_swept[members[one].step()];
        let window = Vec::from_iter((first..end).filter(is_listed).take(WINDOW));
        let mut changes = Changes::at(now);
        for ((version, number), indexes) in self.waiting_by_step(window.iter().copied()) {
            let step = self.run.journey(version)?.node(number)?.step;
            let (Some(wait), Some(tag)) = (&step.wait_until, step.date_tag()) else {
                continue;
            };
            let oneids = Vec::from_iter(indexes.iter().map(|&index| members[index].oneid));
            let fields = [Field::Tag(tag.clone())];
            let people = host.read(&self.run.author, &oneids, &fields).await?;
            for (index, person) in indexes.into_iter().zip(people) {
                let time = person.and_then(|one| due_time(wait, &one.values[0], now, host.zone()));
                let phase = time.map(|time| Phase::Waiting(time.max(now)));
                if let Some(phase) = phase.filter(|&phase| phase < members[index].phase) {
                    let member = members[index].clone();
                    changes.members.push((index, member.with_phase(phase)));
                }
            }
        }
        let has_changes = !changes.members.is_empty();
        if has_changes {
            self.commit(self.run.clone(), changes).await?;
        }
        let (ended_at, sweep) = (self.now(), &mut self.date_sweep);
        if first == 0 {
            sweep.started_at = now;
        }
        sweep.next_member = window.get(WINDOW - 1).map_or(0, |last| last + 1);
        if sweep.next_member == 0 {
            let usual = sweep.time.record(ended_at - sweep.started_at);
            sweep.due_at = ended_at + SWEEP_INTERVAL.max(SWEEP_FACTOR * usual);
        }
        Ok(has_changes || sweep.next_member > 0)
    }

    /// The members whose message now has an outcome, and whether each needs the fallback.
    async fn decided_messages(&self) -> Result<Vec<(usize, bool)>> {
        let mut decided = Vec::new();
        for step in 0..self.run.waiting.len() {
            let members = self.roster.sending(step, WINDOW - decided.len());
            let (Some(&(first, _)), Some(&(last, _))) = (members.first(), members.last()) else {
                continue;
            };
            let id = self.run.delivery_id(step, false);
            let is_cancelled = !self.engine.delivery(&id)?.state.is_active();
            let limit = (last - first + 1).min(READ_PEOPLE_MAX);
            let entries = self.engine.ledger(&id, first, limit).await?;
            for (position, index) in members {
                let entry = entries.get(position - first);
                if is_cancelled || entry.is_some_and(|entry| entry.outcome != Outcome::Pending) {
                    let failed = entry.is_some_and(|one| needs_fallback(one.outcome, &one.reason));
                    decided.push((index, failed));
                }
            }
        }
        Ok(decided)
    }
}

/// Whether a message certainly did not reach a person who may be contacted. After an opt-out or a
/// frequency cap, another channel would defeat the rule.
pub(super) fn needs_fallback(outcome: Outcome, cause: &str) -> bool {
    use reason::{MISSING_VALUE, NO_ADDRESS, NO_OPT_IN, TEMPLATE_ERROR, TOO_LONG};
    match outcome {
        Outcome::Failed => true,
        Outcome::Skipped => [
            NO_ADDRESS,
            reason::BOUNCED,
            reason::UNREACHABLE,
            reason::HELD_OUT_ADDRESS,
            reason::PERSONALIZATION_REFUSED,
            reason::SHARING_REFUSED,
            NO_OPT_IN,
            MISSING_VALUE,
            TOO_LONG,
            TEMPLATE_ERROR,
        ]
        .contains(&cause),
        _ => false,
    }
}
