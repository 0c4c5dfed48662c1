//! The model's rules for a message that is about to leave.

use super::{
    journey::{Kind, Message},
    rules::{Fact, Model, Queued},
    world::has_phone,
};

impl Model {
    /// Why a message must not leave now.
    pub(super) fn skip_reason(&self, message: &Queued) -> Option<&'static str> {
        let entry = &self.entries[message.entry];
        let is_repeated = self.sent.iter().any(|(other, time)| {
            let is_own = self.settings.has_reentry && other.person == message.person;
            (other.number, other.is_fallback) == (message.number, message.is_fallback)
                && self.entries[other.entry].key == entry.key
                && self.world.is_same(other.person, message.person)
                && !(is_own || self.are_apart(self.now, *time))
        });
        let needs_phone = message.kind == Kind::Send(Message::Phone) && !message.is_fallback;
        let lacks_phone = !has_phone(self.world.current(entry.person));
        let reasons = [
            (self.is_removed(message.id), "step_removed"),
            (self.has_reached_goal(entry), "goal"),
            (self.world.has(entry.person, "done"), "exit"),
            (is_repeated && message.kind != Kind::Alert, "merged"),
            (needs_phone && lacks_phone, "no_address"),
        ];
        reasons.iter().find(|one| one.0).map(|one| one.1)
    }

    pub(super) fn message_fact(&self, message: &Queued) -> Fact {
        let suffix = if message.is_fallback { " fallback" } else { "" };
        Fact {
            person: self.world.current(message.person),
            step: message.number,
            what: match self.skip_reason(message) {
                Some(reason) => format!("skipped {reason}"),
                None => format!("message {}{suffix}", self.text(message.entry, message.id)),
            },
        }
    }

    pub(super) fn send(&mut self, message: Queued) {
        let reason = self.skip_reason(&message);
        let fact = self.message_fact(&message);
        self.facts.push((fact, reason.is_none().then_some(message)));
        match reason {
            None => self.sent.push((message, self.now)),
            Some("no_address") => self.send(Queued {
                is_fallback: true,
                ..message
            }),
            Some(_) => {}
        }
    }
}
