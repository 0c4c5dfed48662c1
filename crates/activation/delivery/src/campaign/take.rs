//! `Walk`: what each kind of step does to the members of one version, within one advance.

use std::collections::{BTreeMap, HashMap};

use tagma_core::{OneId, Value, outbound::DeliveryPurpose};

use super::{
    CampaignSpec, SetTag, Step, TaskSpec, WaitFor, WaitUntil,
    batches::{Batches, Silence},
    dates::{due_time, end_of_wait},
    events,
    roster::Roster,
    runner::{Changes, Event},
    state::{Member, Phase, Run},
    version::{Journey, Node},
};
use crate::{
    Engine, Field, Person, Result, TagChange, consent::Contact, inputs::DeliveryInputs, reason,
    task::TaskTemplate,
};

/// The index of `then` or `missing` among the edges of a wait.
const FIRST_EDGE: usize = 0;

/// A member's index and state.
pub(super) type Numbered = (usize, Member);

/// A member to whom a step applies. The person has the values that the step's effect needs.
type Subject = (Numbered, Person);

pub(super) struct Walk<'a> {
    pub(super) engine: &'a Engine,
    /// The campaign before the advance.
    pub(super) before: &'a Run,
    pub(super) roster: &'a Roster,
    pub(super) journey: &'a Journey<'a>,
    /// By member: whether its message needs the fallback, or the awaited event has happened.
    pub(super) results: &'a HashMap<usize, bool>,
    /// By member: the other entries of a merged person.
    pub(super) twins: &'a BTreeMap<usize, Vec<Member>>,
    pub(super) run: &'a mut Run,
    pub(super) changes: &'a mut Changes,
    /// By rank: the members who are about to take the step, or to resume it.
    pub(super) ready: Vec<Vec<Numbered>>,
}

impl Step {
    /// Whether the step does something, rather than hold people or choose their way.
    pub(super) fn has_effect(&self) -> bool {
        ["send", "alert", "task", "set_tag"].contains(&self.kind())
    }
}

impl TaskSpec {
    /// Marketing, unless the task states another purpose.
    pub fn purpose(&self) -> DeliveryPurpose {
        self.purpose.unwrap_or(DeliveryPurpose::Marketing)
    }
}

impl CampaignSpec {
    /// Whether the campaign alerts staff, and no message or stated purpose is marketing.
    pub(crate) fn is_alert_only(&self) -> bool {
        let sends = self.steps.iter().filter(|step| step.send.is_some());
        let mut messages = sends.flat_map(Step::messages);
        let markets = messages.any(|one| !one.service && one.purpose.is_none())
            || self.purposes().any(DeliveryPurpose::is_marketing);
        !markets && self.steps.iter().any(|step| step.alert.is_some())
    }

    /// The change that a step makes at `time`. Everything that the campaign reads can decide who
    /// gets the value.
    pub(super) fn tag_change(&self, step: &SetTag, time: i64) -> TagChange {
        let DeliveryInputs(mut reads) = DeliveryInputs::of_campaign(self);
        let DeliveryInputs(own) = DeliveryInputs::of_tag(&step.tag);
        reads.retain(|read| !own.contains(read));
        TagChange {
            tag: step.tag.clone(),
            values: step.text().into_iter().collect(),
            time,
            note: format!("campaign {}", self.name),
            reads,
        }
    }
}

impl<'a> Walk<'a> {
    /// Takes `members`, who are due, along their edges until each must wait or has left.
    pub(super) async fn take_steps(mut self, members: Vec<Numbered>) -> Result<()> {
        self.ready = vec![Vec::new(); self.journey.nodes.len()];
        for member in members {
            self.ready[self.journey.rank(member.1.step())?].push(member);
        }
        for rank in 0..self.ready.len() {
            let (mut arriving, mut resuming) = (Vec::new(), Vec::new());
            for member in std::mem::take(&mut self.ready[rank]) {
                match member.1.phase {
                    Phase::Waiting(_) => resuming.push(member),
                    Phase::Sending(_) if !self.result(member.0) => self.follow_next(rank, member),
                    _ => arriving.push(member),
                }
            }
            if !resuming.is_empty() {
                self.resume(rank, resuming).await?;
            }
            if !arriving.is_empty() {
                self.arrive(rank, arriving).await?;
            }
        }
        Ok(())
    }

    fn node(&self, rank: usize) -> &'a Node<'a> {
        &self.journey.nodes[rank]
    }

    fn result(&self, index: usize) -> bool {
        self.results.get(&index) == Some(&true)
    }

    fn mark_passed(&self, rank: usize, member: &mut Member) {
        if !self.before.versions.is_empty() {
            member.path = member.path() | (1 << rank);
        }
    }

    fn follow(&mut self, rank: usize, edge: usize, (index, mut member): Numbered) {
        let taken = &self.node(rank).edges[edge];
        if self.run.count_edge(member.version, rank, edge) {
            let event = Event {
                edge: taken.name.clone(),
                ..Event::of(&member, "advanced")
            };
            self.changes.add_row(member.oneid, event);
        }
        self.mark_passed(rank, &mut member);
        if let Some(to) = taken.to {
            (member.step, member.phase) = (self.node(to).number as u16, Phase::Ready);
            self.ready[to].push((index, member));
        } else {
            // Without a stored path, a member who has finished is past the last step.
            member.step += u16::from(self.before.versions.is_empty());
            self.stay((index, member), Phase::Left);
        }
    }

    fn follow_next(&mut self, rank: usize, member: Numbered) {
        self.follow(rank, self.node(rank).edges.len() - 1, member);
    }

    fn stay(&mut self, (index, member): Numbered, phase: Phase) {
        self.changes.members.push((index, member.with_phase(phase)));
    }

    /// Reads the values of `fields`. Members who are gone leave.
    async fn read(&mut self, members: Vec<Numbered>, fields: &[Field]) -> Result<Vec<Subject>> {
        let oneids = Vec::from_iter(members.iter().map(|(_, member)| member.oneid));
        let people = self.engine.host.read(&self.before.author, &oneids, fields);
        let mut subjects = Vec::with_capacity(members.len());
        for (member, person) in members.into_iter().zip(people.await?) {
            match person {
                Some(person) => subjects.push((member, person)),
                None => self.changes.exit(member, reason::GONE),
            }
        }
        Ok(subjects)
    }

    /// Continues with members whose wait is over.
    async fn resume(&mut self, rank: usize, members: Vec<Numbered>) -> Result<()> {
        let step = self.node(rank).step;
        if let Some(change) = &step.set_tag {
            let subjects = self.read(members, &[]).await?;
            return self.set_tag(rank, change, subjects).await;
        } else if let Some(wait) = step.wait_until.as_ref().filter(|wait| wait.has_date()) {
            let fields = Vec::from_iter(wait.tag.clone().map(Field::Tag));
            for subject in self.read(members, &fields).await? {
                self.wait_until(rank, wait, subject);
            }
            return Ok(());
        }
        let late = self.late_batches(step).await?;
        let mut silence = None;
        if let Some(wait) = step.wait_for.as_ref().filter(|_| late.is_none()) {
            silence = Silence::of(&*self.engine.host, wait).await?;
        }
        for member in members {
            if self.result(member.0) {
                self.follow(rank, FIRST_EDGE, member);
            } else if let (Some(batches), Phase::Waiting(timeout)) = (&late, member.1.phase)
                && let Some(end) = batches.extended(timeout, self.changes.time)
            {
                self.stay(member, Phase::Waiting(end));
            } else if let (Some(silence), Phase::Waiting(timeout)) = (silence, member.1.phase)
                && let Some(end) = silence.postponed(timeout, self.changes.time)
            {
                self.stay(member, Phase::Waiting(end));
            } else {
                self.follow_next(rank, member);
            }
        }
        Ok(())
    }

    /// The loads of the table that a step awaits, if its newest rows come only with the next one.
    async fn late_batches(&self, step: &Step) -> Result<Option<Batches>> {
        let Some(wait) = &step.wait_for else {
            return Ok(None);
        };
        let host = &*self.engine.host;
        let now = self.changes.time;
        let batches = Batches::of(host, wait);
        let is_late = batches.extended(now, now).is_some()
            && !batches.is_streamed(host, &self.before.author, wait).await?;
        Ok(is_late.then_some(batches))
    }

    /// Takes a step with members who have reached it, or who need its fallback.
    async fn arrive(&mut self, rank: usize, members: Vec<Numbered>) -> Result<()> {
        let (step, zone) = (self.node(rank).step, self.engine.host.zone());
        let compile =
            |task| TaskTemplate::compile(task, zone).map(|one| one.with_labels(&*self.engine.host));
        let template = step.task.as_ref().map(compile).transpose()?;
        let conditions = [&self.before.spec.exit, &step.only_if, &step.condition];
        let is_present = conditions.map(Option::is_some);
        let branches = step.branch.iter().map(|branch| &branch.only_if);
        let conditions = conditions.into_iter().chain(branches).flatten();
        let mut fields = Vec::from_iter(conditions.cloned().map(Field::Condition));
        fields.extend(step.date_tag().cloned().map(Field::Tag));
        fields.extend(template.iter().flat_map(TaskTemplate::tags).map(Field::Tag));
        let arrived = self.read(members, &fields).await?;
        let oneids = Vec::from_iter(arrived.iter().map(|(_, person)| person.oneid));
        let spec = &self.before.spec;
        let omitted = self.engine.omitted_at_step(spec, step, &oneids).await?;
        let mut subjects = Vec::new();
        for (member, mut person) in arrived {
            let mut values = std::mem::take(&mut person.values).into_iter();
            let [exits, applies, passes] =
                is_present.map(|present| present.then(|| values.next() == Some(Value::Bool(true))));
            person.values = values.collect();
            if exits == Some(true) {
                self.changes.exit(member, reason::EXIT);
            } else if matches!(member.1.phase, Phase::Sending(_)) {
                self.queue(rank, true, member.0, person.oneid);
                self.follow_next(rank, member);
            } else if applies == Some(false) || self.is_withheld(rank, &member) {
                self.follow_next(rank, member);
            } else if let Some(&reason) = omitted.get(&person.oneid) {
                let name = if step.task.is_some() {
                    "task_skipped"
                } else {
                    "tag_skipped"
                };
                let event = Event {
                    reason,
                    ..Event::of(&member.1, name)
                };
                self.changes.add_row(person.oneid, event);
                self.follow_next(rank, member);
            } else if passes == Some(false) {
                self.changes.exit(member, "condition");
            } else {
                subjects.push((member, person));
            }
        }
        if subjects.is_empty() {
            return Ok(());
        } else if let Some(template) = &template {
            return self.assign(rank, template, subjects).await;
        } else if let Some(wait) = &step.wait_for {
            return self.wait_for(rank, wait, subjects).await;
        }
        for subject in subjects {
            self.take(rank, subject);
        }
        Ok(())
    }

    /// Whether the step has no effect on a member: an edit has removed it, the member is held out,
    /// or it has had the step in another version or as a merged entry.
    fn is_withheld(&self, rank: usize, (index, member): &Numbered) -> bool {
        let Node { step, number, .. } = self.node(rank);
        if step.has_effect() && (self.before.is_removed(*number) || self.has_had(member, *number)) {
            return true;
        }
        let twins = self.twins.get(index).into_iter().flatten();
        let mut passed = twins.filter(|one| self.before.has_passed(one, *number));
        if step.send.is_some() || step.task.is_some() || step.set_tag.is_some() {
            member.held_out || passed.any(|twin| !twin.held_out)
        } else {
            step.alert.is_some() && passed.next().is_some()
        }
    }

    /// Whether a member passed a step, or one that it replaces, before it was moved.
    fn has_had(&self, member: &Member, number: usize) -> bool {
        let successors = self.before.successors.iter();
        let replaced = successors.filter(|one| *one.1 == Some(number));
        let mut forms = replaced.map(|one| *one.0).chain([number]);
        !member.earlier_paths.is_empty() && forms.any(|form| self.before.has_passed(member, form))
    }

    /// The effect of a step that needs no further reads.
    fn take(&mut self, rank: usize, (mut member, person): Subject) {
        let (now, Node { step, number, .. }) = (self.changes.time, self.node(rank));
        if let Some(span) = step.wait {
            self.stay(member, Phase::Waiting(end_of_wait(now, span)));
        } else if let Some(wait) = &step.wait_until {
            self.wait_until(rank, wait, (member, person));
        } else if step.set_tag.is_some() {
            // Committing the time first makes every attempt to write the tag the same change.
            self.stay(member, Phase::Waiting(now));
        } else if let Some(arm) = self.before.draw_arm(*number, &step.split, member.1.oneid) {
            self.follow(rank, arm, member);
        } else if let Some(branch) = self.first_branch(step, &member.1, &person.values) {
            self.follow(rank, branch, member);
        } else if let Some(message) = step.messages().next() {
            let position = self.run.appended[*number];
            self.run.appended[*number] += 1;
            self.queue(rank, false, member.0, person.oneid);
            if message.fallback.is_some() {
                self.mark_passed(rank, &mut member.1);
                self.stay(member, Phase::Sending(position));
            } else {
                self.follow_next(rank, member);
            }
        } else {
            self.follow_next(rank, member);
        }
    }

    /// `values` are the results of the branches' expressions.
    fn first_branch(&self, step: &Step, member: &Member, values: &[Value]) -> Option<usize> {
        let (mut values, conditions) = (values.iter(), &self.journey.conditions);
        step.branch.iter().position(|branch| {
            let matches = branch.only_if.is_none() || values.next() == Some(&Value::Bool(true));
            let event_matches = branch.event.as_deref().is_none_or(|condition| {
                let bit = conditions.iter().position(|one| *one == condition);
                bit.is_some_and(|bit| member.event.matches(bit))
            });
            matches && event_matches
        })
    }

    fn queue(&mut self, rank: usize, is_fallback: bool, index: usize, oneid: OneId) {
        let id = self.before.delivery_id(self.node(rank).number, is_fallback);
        let queued = self.changes.messages.entry(id).or_default();
        queued.push((index, oneid));
    }

    /// Decides on arrival, and again at the end of the wait, because the date may have changed.
    fn wait_until(&mut self, rank: usize, wait: &WaitUntil, (member, person): Subject) {
        let from = match member.1.phase {
            Phase::Waiting(until) => until,
            _ => self.changes.time,
        };
        let own = wait.date_in(&member.1.event.properties(self.journey.properties));
        let value = own
            .as_ref()
            .or(person.values.first())
            .unwrap_or(&Value::Null);
        match due_time(wait, value, from, self.engine.host.zone()) {
            None => self.follow(rank, FIRST_EDGE, member),
            Some(time) if time <= self.changes.time => self.follow_next(rank, member),
            Some(time) => self.stay(member, Phase::Waiting(time)),
        }
    }

    async fn wait_for(&mut self, rank: usize, wait: &WaitFor, all: Vec<Subject>) -> Result<()> {
        let members = Vec::from_iter(all.iter().map(|((_, member), _)| member));
        let (engine, run, roster) = (self.engine, self.before, self.roster);
        let found = events::have_happened(engine, run, roster, self.journey, wait, &members);
        let found = found.await?;
        let catch_up = wait.catch_up.map_or(0, |limit| limit.micros());
        let timeout = end_of_wait(self.changes.time, wait.timeout) + catch_up;
        for ((member, _), has_happened) in all.into_iter().zip(found) {
            if has_happened {
                self.follow(rank, FIRST_EDGE, member);
            } else {
                self.stay(member, Phase::Waiting(timeout));
            }
        }
        Ok(())
    }

    async fn assign(&mut self, rank: usize, task: &TaskTemplate, all: Vec<Subject>) -> Result<()> {
        let (number, now) = (self.node(rank).number, self.changes.time);
        let each = |(member, person): Subject| (member, Some(person));
        let (members, mut people): (Vec<_>, Vec<_>) = all.into_iter().map(each).unzip();
        let refusing = task.apply_purposes(&*self.engine.host, &mut people).await?;
        for (member, person) in members.into_iter().zip(people.into_iter().flatten()) {
            let event = member.1.event.properties(self.journey.properties);
            let (oneid, refuses) = (person.oneid, refusing.contains(&person.oneid));
            let task = task.render(self.before, number, &person, now, &event, refuses);
            self.changes.tasks.push(task);
            let event = Event {
                name: "task_assigned",
                step: Some(number),
                ..Event::default()
            };
            self.changes.add_row(oneid, event);
            self.follow_next(rank, member);
        }
        Ok(())
    }

    async fn set_tag(&mut self, rank: usize, step: &SetTag, all: Vec<Subject>) -> Result<()> {
        let mut by_time: BTreeMap<i64, Vec<OneId>> = BTreeMap::new();
        for (member, person) in all {
            if let Phase::Waiting(time) = member.1.phase {
                by_time.entry(time).or_default().push(person.oneid);
            }
            self.follow_next(rank, member);
        }
        let Run { spec, author, .. } = self.before;
        for (time, mut people) in by_time {
            people.sort_unstable();
            people.dedup();
            let change = spec.tag_change(step, time);
            self.engine.host.set_tag(author, &change, &people).await?;
        }
        Ok(())
    }
}

impl Engine {
    /// The people for whom a step assigns no task and sets no tag, each with the reason.
    pub(crate) async fn omitted_at_step(
        &self,
        spec: &CampaignSpec,
        step: &Step,
        people: &[OneId],
    ) -> Result<HashMap<OneId, &'static str>> {
        let mut omitted = HashMap::new();
        if let Some(group) = self.control_group_for_step(spec, step)? {
            let members = people.iter().filter(|one| group.contains(**one));
            omitted.extend(members.map(|one| (*one, reason::CONTROL_GROUP)));
        }
        let purpose = step.task.as_ref().map(TaskSpec::purpose);
        if let Some(purpose) = purpose.filter(|one| *one != DeliveryPurpose::Operations) {
            let contact = Contact::call(purpose.is_marketing());
            self.check_contact(&contact).await?;
            omitted.extend(self.refusing_at(contact, people, &[]).await?);
        }
        Ok(omitted)
    }
}
