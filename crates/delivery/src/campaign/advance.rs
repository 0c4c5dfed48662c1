//! One advance of a campaign: members who are due take steps until they must wait, or leave.

use std::collections::{BTreeMap, HashMap};

use tagma_core::{OneId, Value, time::MICROS_PER_SECOND};

use super::{
    Step,
    runner::{Changes, Event, Runner},
    state::{Member, Phase, Run},
    step_rules::have_reached_goal,
};
use crate::{
    Field, Host, LedgerEntry, Outcome, Person, READ_PEOPLE_MAX, Result, reason, spec::Span,
    task::TaskTemplate,
};

/// Maximum number of members who are due, and of members who await an outcome, in one advance.
const WINDOW: usize = 20_000;
/// For this long after entering, a step does not look for the goal. Saves a query on the path from
/// an event to its first message, which is checked when it leaves.
const GOAL_GRACE: i64 = 10 * MICROS_PER_SECOND;

/// A member's index and state.
type Numbered = (usize, Member);

impl Runner {
    /// Advances one window of members in one commit. Returns whether more may be due already.
    pub(super) async fn advance(&mut self) -> Result<bool> {
        let now = self.now();
        let mut indexes = self.roster.due(now, WINDOW);
        let mut is_full = indexes.len() == WINDOW;
        let decided = self.decided_messages().await?;
        is_full |= decided.len() == WINDOW;
        indexes.extend(decided.iter().map(|decided| decided.0));
        if indexes.is_empty() {
            return Ok(false);
        }
        let host = self.engine.host.clone();
        let merged = self.roster.merged_groups(&*host, &indexes).await?;
        if self.remove_merged(&merged).await? {
            return Ok(true);
        }
        let members = indexes
            .iter()
            .map(|&index| (index, self.roster.members()[index].clone()));
        let members = members.collect();
        let mut advance = Advance {
            host: &*host,
            now,
            ready: vec![Vec::new(); self.run.spec.steps.len()],
            run: self.run.clone(),
            changes: Changes::at(now),
            alerted: self.roster.steps_taken_in_holdout(&self.run.spec, &merged),
        };
        let decided: HashMap<usize, bool> = decided.into_iter().collect();
        for (index, member) in advance.exit_converted(members).await? {
            // A member who needs the fallback stays at the step, in the phase `Sending`.
            if member.phase == Phase::Ready || decided.get(&index) == Some(&true) {
                advance.ready[member.step].push((index, member));
            } else {
                advance.next_step((index, member));
            }
        }
        for step in 0..advance.ready.len() {
            advance.take_step(step).await?;
        }
        // People who were merged during the reads would take their steps twice.
        let merged = self.roster.merged_groups(&*host, &indexes).await?;
        if self.remove_merged(&merged).await? {
            return Ok(true);
        }
        self.commit(advance.run, advance.changes).await?;
        Ok(is_full)
    }

    /// The members whose message now has an outcome, and whether each needs the fallback.
    async fn decided_messages(&self) -> Result<Vec<(usize, bool)>> {
        let mut decided = Vec::new();
        for step in 0..self.run.spec.steps.len() {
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
                    decided.push((index, entry.is_some_and(needs_fallback)));
                }
            }
        }
        Ok(decided)
    }
}

/// Whether a message certainly did not reach a person who may be contacted. After an opt-out or a
/// frequency cap, another channel would defeat the rule.
fn needs_fallback(entry: &LedgerEntry) -> bool {
    use reason::{MISSING_VALUE, NO_ADDRESS, NO_OPT_IN, TEMPLATE_ERROR, TOO_LONG};
    match entry.outcome {
        Outcome::Failed => true,
        Outcome::Skipped => [
            NO_ADDRESS,
            reason::BOUNCED,
            reason::HELD_OUT_ADDRESS,
            reason::PERSONALIZATION_REFUSED,
            reason::SHARING_REFUSED,
            NO_OPT_IN,
            MISSING_VALUE,
            TOO_LONG,
            TEMPLATE_ERROR,
        ]
        .contains(&entry.reason.as_str()),
        _ => false,
    }
}

/// A long wait ends on a whole minute, so that people who entered one by one advance together: each
/// advance reads the goal's rows.
fn end_of_wait(now: i64, span: Span) -> i64 {
    const MINUTE: i64 = 60 * MICROS_PER_SECOND;
    let end = now + span.micros();
    if span.micros() < 60 * MINUTE {
        end
    } else {
        end + (-end).rem_euclid(MINUTE)
    }
}

struct Advance<'a> {
    host: &'a dyn Host,
    now: i64,
    /// For each step, the members who are about to take it.
    ready: Vec<Vec<Numbered>>,
    run: Run,
    changes: Changes,
    /// By member: staff have had the alerts before this step, for a merged person's other entry.
    alerted: BTreeMap<usize, usize>,
}

impl Advance<'_> {
    fn next_step(&mut self, (index, mut member): Numbered) {
        member.step += 1;
        if let Some(ready) = self.ready.get_mut(member.step) {
            ready.push((
                index,
                Member {
                    phase: Phase::Ready,
                    ..member
                },
            ));
        } else {
            self.changes.members.push((
                index,
                Member {
                    phase: Phase::Left,
                    ..member
                },
            ));
        }
    }

    /// Makes the members leave who have reached the goal since they entered. Returns the others.
    async fn exit_converted(&mut self, members: Vec<Numbered>) -> Result<Vec<Numbered>> {
        let is_new = |member: &Member| {
            member.phase == Phase::Ready && self.now - member.entered_at < GOAL_GRACE
        };
        if self.run.spec.goal.is_none() || members.iter().all(|member| is_new(&member.1)) {
            return Ok(members);
        }
        let oneids = Vec::from_iter(members.iter().map(|(_, member)| member.oneid));
        let people = self.host.survivors(&oneids).await?.into_iter();
        let people = people.zip(&members);
        let people = Vec::from_iter(people.map(|(now, member)| Some((now?, member.1.entered_at))));
        let converted = have_reached_goal(self.host, &self.run, &people).await?;
        let mut others = Vec::new();
        for (member, has_converted) in members.into_iter().zip(converted) {
            if has_converted {
                self.changes.exit(member, reason::GOAL);
            } else {
                others.push(member);
            }
        }
        Ok(others)
    }

    async fn take_step(&mut self, number: usize) -> Result<()> {
        let members = std::mem::take(&mut self.ready[number]);
        if members.is_empty() {
            return Ok(());
        }
        let step = self.run.spec.steps[number].clone();
        let compile = |task| TaskTemplate::compile(task, self.host.zone());
        let template = step.task.as_ref().map(compile).transpose()?;
        let conditions = [&self.run.spec.exit, &step.only_if, &step.condition];
        let is_present = conditions.map(Option::is_some);
        let mut fields: Vec<_> = conditions
            .into_iter()
            .flatten()
            .cloned()
            .map(Field::Condition)
            .collect();
        fields.extend(template.iter().flat_map(TaskTemplate::tags).map(Field::Tag));
        let oneids = Vec::from_iter(members.iter().map(|(_, member)| member.oneid));
        let mut people = self.host.read(&self.run.author, &oneids, &fields).await?;
        if let Some(template) = &template {
            template.apply_purposes(self.host, &mut people).await?;
        }
        for (member, person) in members.into_iter().zip(people) {
            let Some(Person { oneid, values }) = person else {
                self.changes.exit(member, reason::GONE);
                continue;
            };
            let mut values = values.iter();
            let [exits, applies, passes] = is_present
                .map(|present| present.then(|| values.next() == Some(&Value::Bool(true))));
            let is_withheld = if step.alert.is_some() {
                self.alerted.get(&member.0).is_some_and(|&end| number < end)
            } else {
                member.1.held_out && (step.send.is_some() || step.task.is_some())
            };
            if exits == Some(true) {
                self.changes.exit(member, reason::EXIT);
            } else if matches!(member.1.phase, Phase::Sending(_)) {
                let id = self.run.delivery_id(number, true);
                self.changes.messages.entry(id).or_default().push(oneid);
                self.next_step(member);
            } else if applies == Some(false) || is_withheld {
                self.next_step(member);
            } else if passes == Some(false) {
                self.changes.exit(member, "condition");
            } else if let Some(template) = &template {
                self.assign(template, oneid, number, values.as_slice());
                self.next_step(member);
            } else {
                self.wait_or_send(&step, oneid, member);
            }
        }
        Ok(())
    }

    fn assign(&mut self, template: &TaskTemplate, oneid: OneId, number: usize, tags: &[Value]) {
        let task = template.render(&self.run, number, oneid, self.now, tags);
        self.changes.tasks.push(task);
        let event = Event {
            name: "task_assigned",
            step: Some(number),
            ..Event::default()
        };
        self.changes.add_row(oneid, event);
    }

    fn wait_or_send(&mut self, step: &Step, oneid: OneId, (index, member): Numbered) {
        let mut phase = step
            .wait
            .map(|span| Phase::Waiting(end_of_wait(self.now, span)));
        if let Some(message) = step.messages().next() {
            let id = self.run.delivery_id(member.step, false);
            self.changes.messages.entry(id).or_default().push(oneid);
            let appended = &mut self.run.appended[member.step];
            phase = message
                .fallback
                .is_some()
                .then_some(Phase::Sending(*appended));
            *appended += 1;
        }
        match phase {
            Some(phase) => self
                .changes
                .members
                .push((index, Member { phase, ..member })),
            None => self.next_step((index, member)),
        }
    }
}
