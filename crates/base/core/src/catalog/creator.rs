//! Who created an object, and which definitions a change of a segment or list affects.
//!
//! A caller with a row scope may change only their own objects, and only while nothing reads them
//! for all people. The coordinator enforces that, and adds deliveries and campaigns as readers.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{
    accounts::Accounts,
    history::History,
    lineage::DataObject,
    readers::{DefinitionKind, DefinitionRef},
    state::Catalog,
};
use crate::{
    id::LogIndex,
    segment::{Expr, lists, references},
};

/// The account that created an object. Two requests come from one account if these are equal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Creator {
    /// The name in the audit log, such as `ann`, `token:crm` or `oidc:ann`.
    pub actor: String,
    /// For a local user, the creation time, which distinguishes it from a later user of that name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user_created_at: Option<i64>,
    /// For a standalone token, its row scope. A rotated token has the same name and scope.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token_scope: Option<String>,
}

impl Creator {
    /// The account of an authenticated caller who has this row scope.
    pub fn new(accounts: &Accounts, actor: &str, scope: Option<&str>) -> Self {
        let token_scope = scope.filter(|_| actor.starts_with("token:"));
        Self {
            actor: actor.to_owned(),
            user_created_at: accounts.users.get(actor).map(|user| user.created_at),
            token_scope: token_scope.map(str::to_owned),
        }
    }
}

/// Whether the definition was deleted after `index`, even if its name is in use again.
fn is_deleted_after<T: Clone>(history: &History<T>, index: LogIndex) -> bool {
    let mut changes = history.iter();
    changes.any(|(at, value)| at > index && value.is_none())
}

/// The segments and lists that an expression names.
fn named_by(expr: &Expr) -> impl Iterator<Item = DataObject> {
    let segments = references(expr).into_iter().cloned();
    let lists = lists(expr).into_iter().cloned();
    segments
        .map(DataObject::Segment)
        .chain(lists.map(DataObject::List))
}

impl Catalog {
    /// The creator of the definition that had this name at `index`. `None`: it was not recorded,
    /// or the definition has been deleted since.
    pub fn creator_at(&self, definition: &DefinitionRef, index: LogIndex) -> Option<Creator> {
        let name = &definition.name;
        let is_deleted = match definition.kind {
            DefinitionKind::Tag => is_deleted_after(&self.tags.get(name)?.definitions, index),
            DefinitionKind::Segment => is_deleted_after(self.segments.get(name)?, index),
            DefinitionKind::Table
            | DefinitionKind::Template
            | DefinitionKind::BusinessEvent
            | DefinitionKind::Metric
            | DefinitionKind::View => false,
        };
        let last = self.last_change(definition).filter(|_| !is_deleted)?;
        last.creator
    }

    /// The segment or list `changed`, which need not exist, and the current segments that read it,
    /// directly or indirectly. A list that was frozen from a segment is not a reader.
    pub fn affected_by(&self, changed: &DataObject) -> BTreeSet<DataObject> {
        let mut readers: BTreeMap<DataObject, Vec<DataObject>> = BTreeMap::new();
        for segment in self.segments.values().filter_map(History::current) {
            for input in named_by(&segment.expr) {
                let reader = DataObject::Segment(segment.name.clone());
                readers.entry(input).or_default().push(reader);
            }
        }
        let (mut affected, mut open) = (BTreeSet::new(), vec![changed.clone()]);
        while let Some(object) = open.pop() {
            open.extend(readers.remove(&object).unwrap_or_default());
            affected.insert(object);
        }
        affected
    }

    /// A definition that evaluates one of the `affected` objects without the row scope of `caller`:
    /// a tag, a profile template, or another account's standing segment.
    pub fn unscoped_reader(
        &self,
        affected: &BTreeSet<DataObject>,
        caller: &Creator,
    ) -> Option<DataObject> {
        let reads = |expr: &Expr| named_by(expr).any(|input| affected.contains(&input));
        let mut tags = self.tags.values().filter_map(|t| t.definitions.current());
        if let Some(tag) = tags.find(|tag| tag.conditions().any(reads)) {
            return Some(DataObject::Tag(tag.name.clone()));
        }
        for template in self.templates.values().filter_map(History::current) {
            let mut shown = template.segments().into_iter().cloned();
            if reads(&template.expr)
                || shown.any(|name| affected.contains(&DataObject::Segment(name)))
            {
                return Some(DataObject::Template(template.name.clone()));
            }
        }
        let mut segments = self.segments.values().filter_map(History::current);
        let watched = segments.find(|segment| {
            let definition = DefinitionRef::new(DefinitionKind::Segment, &segment.name);
            segment.standing
                && reads(&segment.expr)
                && self.creator_at(&definition, self.applied).as_ref() != Some(caller)
        });
        watched.map(|segment| DataObject::Segment(segment.name.clone()))
    }
}
