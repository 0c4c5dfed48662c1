//! Creates, changes and deletes static lists.

use super::super::{
    history::History,
    outcome::{Outcome, Refusal},
    state::Catalog,
    static_list::{KeepList, KeptList},
};
use crate::{
    Message, diagnostic::Diagnostic, error::ErrorKind, id::LogIndex, message, schema::Name,
    segment::lists,
};

/// The feature level from which the objects of expired list versions are listed as dropped. Below
/// it, the state must stay equal to that of older coordinators.
const DROPPED_LISTS_LEVEL: u32 = 4;

impl Catalog {
    pub(super) fn keep_list(&mut self, index: LogIndex, keep: &KeepList) -> Outcome {
        let KeepList {
            name,
            replaces,
            list,
        } = keep;
        let known = self.lists.get(name).and_then(History::current);
        match (replaces, known) {
            (None, None) => {}
            (None, Some(_)) => {
                let message = format!("list `{name}` already exists");
                let refusal = Refusal::new(ErrorKind::AlreadyExists, message);
                let diagnostic = Diagnostic::about("name_in_use", "list", name);
                return Outcome::Refused(refusal.with_diagnostic(diagnostic));
            }
            (Some(_), None) => {
                let message = Message::unknown("list", &name);
                return Outcome::refused(ErrorKind::NotFound, message);
            }
            (Some(_), Some(known)) if known.frozen.is_some() => {
                let message = message!(
                    "frozen_list",
                    "list `{name}` is a frozen segment and cannot be modified",
                    name
                );
                return Outcome::refused(ErrorKind::Conflict, message);
            }
            (Some(before), Some(known)) if *before != known.entries.key => {
                let message = message!(
                    "changed_meanwhile",
                    "list `{name}` was modified concurrently: try again",
                    name,
                    kind = "list"
                );
                return Outcome::refused(ErrorKind::Conflict, message);
            }
            (Some(_), Some(_)) => {}
        }
        let list = KeptList {
            changed: self.stamp,
            creator: known.unwrap_or(list).creator.clone(),
            ..list.clone()
        };
        let history = self.lists.entry(name.clone()).or_default();
        history.set(index, Some(list));
        Outcome::Done
    }

    pub(super) fn delete_list(&mut self, index: LogIndex, name: &Name) -> Outcome {
        if self.lists.get(name).and_then(History::current).is_none() {
            return Outcome::refused(ErrorKind::NotFound, Message::unknown("list", &name));
        }
        let users = self.users(|expr| lists(expr).contains(&name));
        if !users.is_empty() {
            return Outcome::in_use("list", name, &users);
        }
        if let Some(history) = self.lists.get_mut(name) {
            history.set(index, None);
        }
        Outcome::Done
    }

    /// Drops the list versions superseded by index `kept`, so that their objects can be deleted.
    pub(super) fn forget_lists(&mut self, kept: LogIndex) {
        let names: Vec<Name> = self.lists.keys().cloned().collect();
        let mut dropped = Vec::new();
        for name in names {
            if let Some(history) = self.lists.get_mut(&name) {
                let before = history.clone();
                history.forget_below(kept);
                let expired = before.values().count() - history.values().count();
                let expired = before.values().take(expired);
                dropped.extend(expired.map(|list| list.entries.key.clone()));
                if history.iter().all(|(_, list)| list.is_none()) {
                    self.lists.remove(&name);
                }
            }
        }
        if self.level >= DROPPED_LISTS_LEVEL {
            self.drop_objects(dropped);
        }
    }
}
