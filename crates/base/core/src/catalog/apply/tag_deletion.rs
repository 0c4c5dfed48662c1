//! Deletes a tag, provided that nothing reads it.

use super::super::{
    command::ApplyDocuments,
    outcome::{Outcome, Refusal},
    readers::DefinitionKind,
    state::Catalog,
};
use crate::{error::ErrorKind, id::LogIndex, message, schema::Name};

impl Catalog {
    /// Deletes a tag. `checked` is the value of `defined` when the proposer found no SQL that reads
    /// it.
    pub(super) fn delete_tag(
        &mut self,
        index: LogIndex,
        (name, checked): (&Name, LogIndex),
    ) -> Outcome {
        if let Err(refusal) = self.current_tag(name) {
            return Outcome::Refused(refusal);
        }
        if checked != self.defined {
            let message = message!(
                "definitions_changed",
                "definitions changed while the dependents of tag `{name}` were being checked: \
                 retry the deletion",
                name
            );
            return Outcome::refused(ErrorKind::Conflict, message);
        }
        let users = self.tag_users(name);
        if !users.is_empty() {
            return Outcome::in_use("tag", name, &users);
        }
        self.end_tag(index, name);
        self.defined = index;
        Outcome::Done
    }

    /// Deletes a tag's definition, and returns whether it existed.
    pub(super) fn end_tag(&mut self, index: LogIndex, name: &Name) -> bool {
        let known = self.tags.get_mut(name);
        let Some(tag) = known.filter(|tag| tag.definitions.current().is_some()) else {
            return false;
        };
        tag.definitions.set(index, None);
        // A later tag of this name must not inherit a pending scheduled run.
        tag.due = None;
        self.drop_last_change(DefinitionKind::Tag, name);
        true
    }

    /// The segments, templates and other tags whose expressions read a tag, and the templates that
    /// display it. Tags that read it in SQL are not included.
    pub fn tag_users(&self, name: &Name) -> Vec<String> {
        let means = |written: &Name| {
            let tag = self.tag_called(written.as_str(), self.applied);
            tag.is_some_and(|tag| tag.name == *name)
        };
        let mut users = self.users(|expr| expr.tags().into_iter().any(means));
        users.retain(|user| *user != format!("tag {name}"));
        for template in self.current_templates() {
            let user = format!("template {}", template.name);
            if template.tags().contains(&name) && !users.contains(&user) {
                users.push(user);
            }
        }
        users
    }

    /// Rejects documents that were validated before a tag was deleted: they may read it.
    pub(super) fn refuse_deleted_since(&self, documents: &ApplyDocuments) -> Result<(), Refusal> {
        let Some(checked) = documents.checked else {
            return Ok(());
        };
        let mut tags = self.tags.iter();
        match tags.find(|(_, tag)| tag.was_deleted_after(checked)) {
            None => Ok(()),
            Some((name, _)) => Err(Refusal::new(
                ErrorKind::Conflict,
                message!(
                    "definitions_changed",
                    "tag `{name}` was deleted while these documents were being validated: apply \
                     them again",
                    name
                ),
            )),
        }
    }
}
