//! Who last changed each definition, when, and whether in the console.
//!
//! Owns the rules for edits: an edit replaces only the revision that it is based on, and only if
//! that revision was made in the console. Business events are exempt from the second rule.

use serde::{Deserialize, Serialize};

use super::{
    command::ApplyDocuments,
    creator::Creator,
    history::History,
    outcome::{Change, ChangeKind, Refusal},
    readers::{DefinitionKind, DefinitionRef},
    state::Catalog,
};
use crate::{diagnostic::Diagnostic, error::ErrorKind, id::LogIndex, schema::Name};

/// Where a definition is maintained.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Origin {
    /// In files, or by commands. `prune` may delete it, and the console can edit it only if it is a
    /// business event.
    #[default]
    Repository,
    /// In the console.
    Console,
}

impl Origin {
    /// Its name in the API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Repository => "repository",
            Self::Console => "console",
        }
    }
}

/// Who submits documents, and from where.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Author {
    /// The origin that the definitions get.
    pub origin: Origin,
    /// The name of the user or token; `None` without authentication.
    pub name: Option<String>,
}

/// The last change of a definition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastChange {
    /// Who made it.
    pub author: Author,
    /// The log index of the change, which is the definition's revision.
    pub index: LogIndex,
    /// The time of the change in UTC microseconds; `None` if it was not recorded.
    pub stamp: Option<i64>,
    /// Who created the definition; `None`: it was not recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creator: Option<Creator>,
}

/// The key of a definition in [`Catalog::last_changes`].
fn key(definition: &DefinitionRef) -> String {
    format!("{} {}", definition.kind.document(), definition.name)
}

/// The index of a definition's current value.
fn since<T: Clone>(history: Option<&History<T>>) -> Option<LogIndex> {
    let (index, value) = history?.iter().next_back()?;
    value.map(|_| index)
}

impl Catalog {
    /// The last change of a definition; `None` if it does not exist.
    pub fn last_change(&self, definition: &DefinitionRef) -> Option<LastChange> {
        let name = &definition.name;
        let index = match definition.kind {
            DefinitionKind::Table => since(self.tables.get(name)),
            DefinitionKind::Tag => since(self.tags.get(name).map(|tag| &tag.definitions)),
            DefinitionKind::Segment => since(self.segments.get(name)),
            DefinitionKind::Template => since(self.templates.get(name)),
            DefinitionKind::BusinessEvent => since(self.business_events.get(name)),
            DefinitionKind::Metric => since(self.metrics.get(name)),
            DefinitionKind::View => self.views.get(name).map(|_| LogIndex::ZERO),
        }?;
        let recorded = self.last_changes.get(&key(definition)).cloned();
        recorded.or_else(|| {
            Some(LastChange {
                author: Author::default(),
                index,
                stamp: None,
                creator: None,
            })
        })
    }

    /// The origin of a definition; `None` if it does not exist.
    pub fn origin(&self, definition: &DefinitionRef) -> Option<Origin> {
        self.last_change(definition).map(|last| last.author.origin)
    }

    /// Rejects edits that are not based on the current revision, or that change a definition from a
    /// repository other than a business event.
    pub(super) fn check_revisions(&self, documents: &ApplyDocuments) -> Result<(), Refusal> {
        for (definition, based_on) in &documents.revisions {
            let is_new = *based_on == LogIndex::ZERO;
            // Business events are exempt, so that the console can classify a new status value.
            let is_event = definition.kind == DefinitionKind::BusinessEvent;
            let (id, problem) = match self.last_change(definition) {
                None if is_new => continue,
                None => (
                    "deleted_meanwhile",
                    "was deleted after you opened it: save it as a new definition",
                ),
                Some(_) if is_new => ("name_in_use", "already exists: choose another name"),
                Some(last) if last.author.origin == Origin::Repository && !is_event => (
                    "maintained_in_repository",
                    "is maintained in a repository: change its file, or save a copy under another \
                     name",
                ),
                Some(last) if last.index == *based_on => continue,
                Some(_) => (
                    "changed_meanwhile",
                    "was changed after you opened it: reload it and repeat your change",
                ),
            };
            let (kind, name) = (definition.kind.document(), &definition.name);
            let refusal = Refusal::new(ErrorKind::Conflict, format!("{kind} `{name}` {problem}"));
            return Err(refusal.with_diagnostic(Diagnostic::about(id, kind, name)));
        }
        Ok(())
    }

    /// Records the author of `changes`. A new origin alone makes a definition changed.
    pub(super) fn record_author(
        &mut self,
        index: LogIndex,
        documents: &ApplyDocuments,
        changes: &mut [Change],
    ) {
        for change in changes {
            let Some(definition) = DefinitionRef::of_document(&change.document, &change.name)
            else {
                continue;
            };
            let known = self.last_changes.get(&key(&definition));
            // An entry without an author may predate `last_changes`, so it must add no record.
            let author = documents.author.clone();
            let Some(author) = author.or(known.map(|_| Author::default())) else {
                continue;
            };
            let origin = known.map(|last| last.author.origin).unwrap_or_default();
            if change.change == ChangeKind::Unchanged {
                if origin == author.origin {
                    continue;
                }
                change.change = ChangeKind::Changed;
            }
            let creator = match change.change {
                ChangeKind::Added => documents.creator.clone(),
                _ => known.and_then(|last| last.creator.clone()),
            };
            let last = LastChange {
                author,
                creator,
                index,
                stamp: Some(self.stamp),
            };
            self.last_changes.insert(key(&definition), last);
        }
    }

    /// Removes a deleted definition from `last_changes`.
    pub(super) fn drop_last_change(&mut self, kind: DefinitionKind, name: &Name) {
        self.last_changes
            .remove(&key(&DefinitionRef::new(kind, name)));
    }
}
