//! Records in each member which messages are its own, and drops the properties of its event once it
//! has left and those messages have outcomes.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use crate::{
    Error, Outcome, Result,
    campaign::{
        entry_event::QueuedMessage,
        runner::{Changes, Runner},
        state::{Member, Run},
    },
};

/// Maximum number of members whose messages one turn closes.
const CLOSE_MEMBERS_MAX: usize = 20_000;

/// The members whose open messages may have outcomes by now.
#[derive(Debug, Default)]
pub(super) struct OpenMessages {
    to_check: BTreeSet<u32>,
}

impl OpenMessages {
    pub(super) fn note(&mut self, index: usize, member: &Member) {
        if member.event.has_open_message() {
            self.to_check.insert(index as u32);
        }
    }
}

/// The number of the step that a delivery of a campaign belongs to, and whether it is the fallback.
pub(super) fn step_of_delivery(run: &Run, id: &str) -> Result<(u16, bool)> {
    let mut all = (0..run.waiting.len()).flat_map(|step| [(step, false), (step, true)]);
    let found = all.find(|&(step, is_fallback)| run.delivery_id(step, is_fallback) == id);
    let found = found.map(|(step, is_fallback)| (step as u16, is_fallback));
    found.ok_or_else(|| Error::conflict(format!("delivery `{id}` is not a step of its campaign")))
}

fn drop_unneeded_properties(member: &mut Member) {
    if !member.is_active() && !member.event.has_open_message() {
        member.event.drop_properties();
        member.drop_row();
    }
}

impl Runner {
    /// Adds the messages of `changes` to their members, if a sender or a wait must find them.
    pub(in crate::campaign) async fn record_messages(&self, changes: &mut Changes) -> Result<()> {
        let is_open = self.run.spec.event_start().is_some();
        let waits = self.run.numbered_steps().into_values();
        let mut waits = waits.filter_map(|(_, step)| step.wait_for.as_ref());
        if !is_open && !waits.any(|wait| wait.click.is_some()) {
            return Ok(());
        }
        let mut queued: HashMap<usize, Vec<QueuedMessage>> = HashMap::new();
        for (id, people) in &changes.messages {
            let (step, is_fallback) = step_of_delivery(&self.run, id)?;
            // Only this task appends, and its commit conflicts if an earlier one applies late.
            let first = self.engine.lock_current_ledger(id).await?.entries().len();
            for (position, &(index, _)) in (first as u32..).zip(people) {
                queued.entry(index).or_default().push(QueuedMessage {
                    position,
                    step,
                    is_fallback,
                    is_open,
                });
            }
        }
        for (index, member) in &mut changes.members {
            if let Some(new) = queued.get(index) {
                let all = member.event.messages().chain(new.iter().copied());
                let all = Vec::from_iter(all);
                member.event.set_messages(&all);
            }
            drop_unneeded_properties(member);
        }
        Ok(())
    }

    /// Closes those messages that have outcomes, of some of the members that a review has found.
    pub(super) async fn close_messages(&mut self) -> Result<()> {
        let (now, open) = (self.now(), &mut self.events.open_messages);
        let indexes = std::iter::from_fn(|| open.to_check.pop_first());
        let indexes = Vec::from_iter(indexes.take(CLOSE_MEMBERS_MAX));
        let mut by_delivery: BTreeMap<(u16, bool), Vec<(u32, u32)>> = BTreeMap::new();
        for &index in &indexes {
            let messages = self.roster.members()[index as usize].event.messages();
            for message in messages.filter(|message| message.is_open) {
                let own = by_delivery.entry((message.step, message.is_fallback));
                own.or_default().push((index, message.position));
            }
        }
        let mut closed: BTreeMap<u32, Vec<(u16, bool)>> = BTreeMap::new();
        for (delivery, messages) in by_delivery {
            let id = self.run.delivery_id(delivery.0.into(), delivery.1);
            let mut ledger = self.engine.lock_current_ledger(&id).await?;
            // An outcome that is only in memory could be lost, and the message sent again.
            ledger.save(&self.engine).await?;
            for (index, position) in messages {
                let entry = ledger.entries().get(position as usize);
                if entry.is_none_or(|entry| entry.outcome != Outcome::Pending) {
                    closed.entry(index).or_default().push(delivery);
                }
            }
        }
        let members = self.roster.members();
        let mut changes = Changes::at(now);
        for (index, deliveries) in closed {
            let mut member = members[index as usize].clone();
            let mut messages = Vec::from_iter(member.event.messages());
            for message in &mut messages {
                message.is_open &= !deliveries.contains(&(message.step, message.is_fallback));
            }
            member.event.set_messages(&messages);
            changes.members.push((index as usize, member));
        }
        if !changes.members.is_empty() {
            self.commit(self.run.clone(), changes).await?;
        }
        Ok(())
    }
}
