//! What loading an undone row again restores: a finished entry whose person the undo removed, and
//! the messages that the undo kept from leaving.

use std::collections::BTreeMap;

use tagma_core::Value;

use super::{
    follow::SUSPENSION,
    tie::{MOVED, Tie},
};
use crate::{
    EventRow, Outcome, Result,
    campaign::{
        entry_event::{EntryEvent, QueuedMessage},
        runner::{Changes, Event, Runner},
        state::{Member, Phase},
    },
    reason,
};

/// The new rows of some members, by the member's index.
type Reloaded<'r> = BTreeMap<usize, &'r EventRow>;

/// Marks messages as inherited: they stay addressed to the person who is gone.
pub(in crate::campaign) fn close_messages(event: &mut EntryEvent) {
    let closed = event.messages().map(|message| QueuedMessage {
        is_open: false,
        ..message
    });
    let closed = Vec::from_iter(closed);
    event.set_messages(&closed);
}

impl Runner {
    /// Gives the finished entries of removed people to the people who have their rows now, so that
    /// reports count them in the same group and from the same time.
    pub(super) async fn transfer_finished(&mut self, entries: &Reloaded<'_>) -> Result<()> {
        let members = self.roster.members();
        let former = Vec::from_iter(entries.keys().map(|&index| members[index].oneid));
        let people = self.engine.host.survivors(&former).await?;
        let mut changes = Changes::at(self.now());
        changes.continues_entries = true;
        let mut successors = Vec::new();
        for ((&index, row), person) in entries.iter().zip(people) {
            if person.is_some() || members[index].phase != Phase::Left {
                continue;
            }
            let mut old = members[index].clone();
            let mut new = old.clone();
            new.oneid = row.oneid;
            close_messages(&mut new.event);
            old.row_hash = MOVED;
            let event = Event {
                step: None,
                reason: reason::RELOADED,
                ..Event::of(&new, if new.held_out { "held_out" } else { "entered" })
            };
            changes.add_row(new.oneid, event);
            changes.members.push((index, old));
            successors.push(new);
        }
        if successors.is_empty() {
            return Ok(());
        }
        changes.members.extend((members.len()..).zip(successors));
        self.commit(self.run.clone(), changes).await
    }

    /// Queues the messages again that certainly did not leave because of an undo.
    pub(super) async fn queue_undone_messages(&mut self, entries: &Reloaded<'_>) -> Result<()> {
        let mut by_step: BTreeMap<(u16, bool), Vec<(usize, QueuedMessage)>> = BTreeMap::new();
        for &index in entries.keys() {
            for message in self.roster.members()[index].event.messages() {
                let own = by_step.entry((message.step, message.is_fallback));
                own.or_default().push((index, message));
            }
        }
        let mut run = self.run.clone();
        let mut changes = Changes::at(self.now());
        let mut changed = BTreeMap::new();
        for ((step, is_fallback), messages) in by_step {
            let id = run.delivery_id(step.into(), is_fallback);
            for index in self.undone_messages(&id, messages).await? {
                let member = changed
                    .entry(index)
                    .or_insert_with(|| self.with_row(index, entries[&index]));
                let mut others = Vec::from_iter(member.event.messages());
                others.retain(|one| (one.step, one.is_fallback) != (step, is_fallback));
                member.event.set_messages(&others);
                let position = &mut run.appended[usize::from(step)];
                if !is_fallback && member.step == step && matches!(member.phase, Phase::Sending(_))
                {
                    member.phase = Phase::Sending(*position);
                }
                *position += usize::from(!is_fallback);
                changes
                    .messages
                    .entry(id.clone())
                    .or_default()
                    .push((index, member.oneid));
            }
        }
        let Some(&first) = changed.keys().next() else {
            return Ok(());
        };
        changes.members.extend(changed);
        self.events.first_unfinished = self.events.first_unfinished.min(first);
        self.commit(run, changes).await
    }

    /// The members whose message in the delivery `id` is durably skipped because of an undo.
    async fn undone_messages(
        &self,
        id: &str,
        messages: Vec<(usize, QueuedMessage)>,
    ) -> Result<Vec<usize>> {
        let header = self.engine.load_delivery(id)?.header;
        if !header.is_open || header.cancelled_at.is_some() {
            return Ok(Vec::new());
        }
        let mut ledger = self.engine.lock_current_ledger(id).await?;
        let now = self.engine.tick();
        let mut undone = Vec::new();
        for (index, message) in messages {
            let member = &self.roster.members()[index];
            let entry = ledger.entry(message.position);
            if entry.is_waiting() && !message.is_open && entry.oneid != member.oneid {
                ledger.finish(message.position, Outcome::Skipped, reason::GONE, now);
            }
            let entry = ledger.entry(message.position);
            let is_undone = entry.outcome == Outcome::Skipped
                && [reason::ROW_UNDONE, reason::GONE].contains(&ledger.text(entry.reason));
            // When it was queued is not stored, so its lifetime counts from the entry.
            let expires = header.spec.expires;
            let has_expired = expires.is_some_and(|span| now - member.entered_at > span.micros());
            if is_undone && !has_expired && now - entry.time < SUSPENSION {
                undone.push(index);
            }
        }
        ledger.save(&self.engine).await?;
        Ok(undone)
    }

    /// A member with the values of its new row. One who has finished has dropped the old ones.
    fn with_row(&self, index: usize, row: &EventRow) -> Member {
        let mut member = self.roster.members()[index].clone();
        if !member.is_active() {
            let read = self.run.properties_of(self.run.version());
            let values = self.run.properties_of(member.version).iter().map(|name| {
                let found = read.iter().zip(&row.properties).find(|one| one.0 == name);
                found.map_or(Value::Null, |one| one.1.clone())
            });
            member.event.set_properties(&Vec::from_iter(values));
            member.set_tie(Tie {
                hash: member.row_hash,
                ..Tie::of(&*self.engine.host, row)
            });
        }
        member
    }
}
