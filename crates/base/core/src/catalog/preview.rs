//! What documents would change, found by applying them to a copy.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    command::ApplyDocuments,
    history::History,
    next_run::{Awaited, NextRun},
    outcome::{Change, ChangeKind, Outcome, Refusal},
    readers::{DefinitionKind, DefinitionRef, Readers, SqlReads},
    state::Catalog,
};
use crate::{
    document::{Definition, KeyChange, Said, key_changes},
    id::LogIndex,
    schema::{Name, TagDefinition},
    segment::references,
};

/// The catalog as it would be after applying some documents, and how it differs from the current
/// one.
#[derive(Debug, Clone)]
pub struct Preview {
    /// One change per document, in their order, followed by the removals.
    pub changes: Vec<PlannedChange>,
    /// The segments whose members could change, sorted by name: those that are added or removed,
    /// and those whose own definition changes, or a definition that they read, directly or not.
    pub segments: Vec<Name>,
    /// The predicted values of the tags that would change in their next run.
    pub next_run: NextRun,
    /// The catalog as it would be, one entry later. No tag has run again in it.
    pub after: Catalog,
}

/// The planned change of one definition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlannedChange {
    /// What happens to it.
    pub change: Change,
    /// The document keys that differ; empty unless the definition is changed.
    pub keys: Vec<KeyChange>,
    /// The definitions that read it, directly or indirectly, once all documents are applied. They
    /// are sorted by kind and name.
    pub readers: Vec<DefinitionRef>,
}

impl Preview {
    /// The tags that must run before a segment reflects its new definition.
    pub fn awaited(&self, segment: &Name) -> Awaited {
        self.next_run.awaited(&self.after, segment)
    }
}

impl Catalog {
    /// What `documents` would change, without changing anything. `sql` has the inputs of each tag's
    /// SQL after they are applied.
    ///
    /// # Errors
    /// The error with which applying them would be rejected.
    pub fn preview(
        &self,
        documents: &ApplyDocuments,
        sql: &BTreeMap<Name, SqlReads>,
    ) -> Result<Preview, Refusal> {
        let next = LogIndex(self.applied.0 + 1);
        let mut documents = ApplyDocuments {
            chain: self.chain + 1,
            planned: None,
            ..documents.clone()
        };
        // `self` may be a catalog filtered for one caller, which must not gain hidden tags.
        documents
            .rederived_tags
            .retain(|tag| self.tags.contains_key(&tag.name));
        let mut after = self.clone();
        let changes = match after.define(next, &documents) {
            Outcome::Applied(changes) => changes,
            Outcome::Refused(refusal) => return Err(refusal),
            // `define` has no other outcome.
            _ => Vec::new(),
        };
        after.applied = next;
        let readers = after.readers(sql);
        let planned = changes.into_iter().map(|change| PlannedChange {
            keys: match change.change {
                ChangeKind::Changed => key_changes(&self.said(&change), &after.said(&change)),
                ChangeKind::Added | ChangeKind::Unchanged | ChangeKind::Removed => Vec::new(),
            },
            readers: readers_of(&change, &readers),
            change,
        });
        let changes = planned.collect();
        let mut segments = self.redefined(&after);
        let moved = self.moved_tags(&after, (&readers, &segments));
        let next_run = NextRun::new(&after, &moved);
        let moved = moved.into_iter().map(DefinitionRef::tag);
        let moved: Vec<DefinitionRef> = moved.chain(self.restated_in(&after)).collect();
        segments.extend(named(readers.of(&moved), DefinitionKind::Segment));
        Ok(Preview {
            changes,
            segments: segments.into_iter().collect(),
            next_run,
            after,
        })
    }

    /// The keys and values of the current definition that `change` refers to.
    fn said(&self, change: &Change) -> Said {
        let name = &change.name;
        let tag = || {
            self.tags
                .get(name)
                .and_then(|tag| tag.definitions.current())
        };
        let said = match change.document.as_str() {
            "identifier" => self.identifiers.get(name).map(Definition::said),
            "table" => current(self.tables.get(name)).map(Definition::said),
            "tag" => tag().map(Definition::said),
            "template" => current(self.templates.get(name)).map(Definition::said),
            "business_event" => current(self.business_events.get(name)).map(Definition::said),
            "metric" => current(self.metrics.get(name)).map(Definition::said),
            "view" => self.views.get(name).map(Definition::said),
            // These documents are stored as records, which the catalog does not interpret.
            "channel" | "campaign" | "policy" | "connector" | "message" | "export" | "slot" => None,
            _ => current(self.segments.get(name)).map(Definition::said),
        };
        let mut said = said.unwrap_or_default();
        let definition = DefinitionRef::of_document(&change.document, name);
        let origin = definition.and_then(|definition| self.origin(&definition));
        said.extend(origin.map(|origin| ("origin", origin.name().to_owned())));
        said
    }

    /// The tags whose next run may give different values under `after`: those with a changed
    /// computation, and those that read such tags, converted tables, changed business events or
    /// metrics, or `segments`.
    fn moved_tags(
        &self,
        after: &Self,
        (readers, segments): (&Readers, &BTreeSet<Name>),
    ) -> BTreeSet<Name> {
        let defined = after.tags.values().filter_map(|t| t.definitions.current());
        let other = defined.filter(|tag| {
            let known = self.tag_at(tag.name.as_str(), self.applied);
            known.is_none_or(|known| !is_computed_alike(known, tag))
        });
        let other = other.map(|tag| DefinitionRef::tag(tag.name.clone()));
        let segments = segments.iter();
        let segments = segments.map(|name| DefinitionRef::new(DefinitionKind::Segment, name));
        let tables = after.tables.iter().filter(|(name, history)| {
            let both = current(self.tables.get(*name)).zip(history.current());
            both.is_some_and(|(old, new)| {
                old.is_reinterpreted_by(new) || old.has_table_keys() != new.has_table_keys()
            })
        });
        let tables = tables.map(|(name, _)| DefinitionRef::new(DefinitionKind::Table, name));
        let mut first = self.restated_in(after);
        first.extend(other.chain(segments).chain(tables));
        let mut moved = readers.of(&first);
        moved.extend(first);
        named(moved, DefinitionKind::Tag).collect()
    }

    /// The segments that exist in only one of the catalogs, or that differ in `after`: in their
    /// expression, their time zone, or a table or segment that they read.
    fn redefined(&self, after: &Self) -> BTreeSet<Name> {
        let names = after.segments.keys();
        names
            .filter(|name| self.differs(after, name, &mut BTreeSet::new()))
            .cloned()
            .collect()
    }

    fn differs<'a>(&self, after: &'a Self, name: &'a Name, seen: &mut BTreeSet<&'a Name>) -> bool {
        if !seen.insert(name) {
            return false;
        }
        let known = current(self.segments.get(name));
        let new = current(after.segments.get(name));
        let (Some(known), Some(new)) = (known, new) else {
            return known.is_some() != new.is_some();
        };
        known.expr != new.expr
            || known.timezone != new.timezone
            || new.expr.tables().into_iter().any(|table| {
                let [known, new] = [self, after].map(|catalog| catalog.tables.get(table));
                current(known) != current(new)
            })
            || references(&new.expr)
                .into_iter()
                .any(|below| self.differs(after, below, seen))
    }
}

fn readers_of(change: &Change, readers: &Readers) -> Vec<DefinitionRef> {
    let read = DefinitionRef::of_document(&change.document, &change.name);
    let mut found = readers.of(&read);
    // Tags can read each other in a cycle, so exclude the definition itself.
    found.retain(|reader| Some(reader) != read.as_ref());
    found.into_iter().collect()
}

/// Whether two definitions of a tag compute its values in the same way.
fn is_computed_alike(one: &TagDefinition, other: &TagDefinition) -> bool {
    one.executed_sql() == other.executed_sql()
        && one.source == other.source
        && one.rules == other.rules
        && one.lookalike() == other.lookalike()
        && one.model() == other.model()
        && one.timezone == other.timezone
        && one.on_missing == other.on_missing
}

/// The names of the `definitions` of one kind.
fn named(definitions: BTreeSet<DefinitionRef>, kind: DefinitionKind) -> impl Iterator<Item = Name> {
    let definitions = definitions.into_iter();
    let wanted = definitions.filter(move |definition| definition.kind == kind);
    wanted.map(|definition| definition.name)
}

fn current<T: Clone>(history: Option<&History<T>>) -> Option<&T> {
    history.and_then(History::current)
}
