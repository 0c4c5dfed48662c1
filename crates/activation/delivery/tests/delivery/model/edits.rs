//! The model's rules for the people of earlier versions: removed steps, and moves.

use std::collections::BTreeSet;

use super::{
    journey::{Kind, Start, StepId, Time},
    rules::{Model, State, Version},
};

impl Version {
    /// What it reads of the row that started an entry.
    fn event_inputs(&self) -> BTreeSet<&'static str> {
        let inputs = self.steps.iter().filter_map(|step| match step.kind {
            Kind::Send(_) | Kind::Alert | Kind::Task => Some("id"),
            Kind::Branch(..) => Some("is large"),
            Kind::WaitForRow(rows, _) if rows.table != "carts" => None,
            Kind::WaitForRow(rows, _) if rows.must_be_large => Some("is large"),
            Kind::WaitForRow(..) => Some("is a cart"),
            _ => None,
        });
        inputs.collect()
    }

    fn clicked_steps(&self) -> Vec<StepId> {
        let clicked = self.steps.iter().filter_map(|step| match step.kind {
            Kind::WaitForClick(send, _) => Some(send),
            _ => None,
        });
        clicked.collect()
    }

    fn has_step(&self, id: StepId) -> bool {
        self.steps.iter().any(|step| step.id == id)
    }
}

fn duration(kind: Kind) -> Time {
    match kind {
        Kind::Wait(time) | Kind::WaitForRow(_, time) | Kind::WaitForClick(_, time) => time,
        _ => 0,
    }
}

impl Model {
    pub(super) fn is_removed(&self, id: StepId) -> bool {
        !self.versions.last().unwrap().has_step(id)
    }

    /// Whether an entry has recorded what the current version needs. Its row cannot be read again.
    fn can_move(&self, index: usize) -> bool {
        let entry = &self.entries[index];
        let new = self.versions.last().unwrap();
        if self.settings.start != Start::Segment {
            let stored = self.versions[entry.version].event_inputs();
            return new.event_inputs().is_subset(&stored);
        }
        let own = entry.earlier_versions.iter().chain([&entry.version]);
        own.map(|&version| &self.versions[version]).all(|old| {
            !old.clicked_steps().is_empty()
                || !new.clicked_steps().into_iter().any(|id| old.has_step(id))
        })
    }

    pub(super) fn move_entries(&mut self) {
        let last = self.versions.len() - 1;
        for index in 0..self.entries.len() {
            let (step, number) = self.step(index);
            let new = &self.versions[last];
            let Some(position) = new.numbers.iter().position(|&one| one == number) else {
                continue;
            };
            let entry = &self.entries[index];
            if !entry.is_active() || entry.version == last || !self.can_move(index) {
                continue;
            }
            let longer = duration(new.steps[position].kind) - duration(step.kind);
            let what = format!("moved_in v{}", new.number);
            let entry = &mut self.entries[index];
            entry.earlier_versions.push(entry.version);
            entry.version = last;
            entry.position = position;
            if let State::WaitsUntil(end) = entry.state {
                entry.state = State::WaitsUntil(end + longer);
            }
            let person = entry.person;
            self.note(person, number, what);
        }
    }
}
