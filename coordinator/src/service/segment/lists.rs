//! Static lists: creating, changing, listing and deleting them, and freezing a segment into one.

use std::{sync::Arc, time::Duration};

use futures::StreamExt;
use tagma_core::{
    Diagnostic, ErrorKind, LogIndex, OneId,
    catalog::{Catalog, Command, DataObject, Frozen, KeepList, KeptList, Outcome, RequestId},
    known_bug,
    schema::Name,
    segment::{Bound, Expr, ExpressionInput, nearest, print},
};
use tagma_identity::Entries;

use super::list_draft::ListDraft;
use crate::{
    error::{Error, Result},
    proposal::{propose, propose_accepted},
    query::people_of,
    service::{
        Context,
        read::{
            point::{ReadPoint, ReadRequest},
            selections,
        },
    },
};

/// Manages static lists.
#[derive(Clone)]
pub(crate) struct ListService {
    pub(crate) context: Context,
}

/// How uploaded entries change a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ListChange {
    /// The entries form a new list.
    Create,
    /// The entries are added to the list.
    Add,
    /// The entries are removed from the list.
    Remove,
    /// The entries replace the list's entries.
    Replace,
}

/// A list with its name.
pub(crate) type NamedList = (Name, KeptList);

impl ListService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// Adds values of one identifier type to `draft`.
    ///
    /// # Errors
    /// NotFound for an unknown type; Invalid if the list would have too many identifiers.
    pub(crate) fn take(
        &self,
        draft: &mut ListDraft,
        type_name: &str,
        values: &[String],
    ) -> Result<()> {
        let catalog = self.context.catalog();
        draft.take((&catalog, self.context.directory.key()), type_name, values)
    }

    /// Creates or changes a list, and returns the log index of the change and the list.
    ///
    /// # Errors
    /// NotFound or AlreadyExists for the name; Conflict for a frozen segment or a concurrent
    /// change; any error of the store or of the Raft proposal.
    pub(crate) async fn write(
        &self,
        (name, change): (&str, ListChange),
        draft: ListDraft,
        request: Option<RequestId>,
    ) -> Result<(LogIndex, NamedList)> {
        self.context.leads().await;
        let name = list_name(name)?;
        let view = self.context.view().await;
        let known = match change {
            ListChange::Create => None,
            _ => Some(current(view.visible(), &name)?),
        };
        if known.is_some() {
            self.context
                .authorize_change(DataObject::List(name.clone()))
                .await?;
        }
        let before = match (change, known) {
            (ListChange::Add | ListChange::Remove, Some(known)) => {
                self.context.lists.entries(known).await?
            }
            _ => Arc::default(),
        };
        let merged = tokio::task::spawn_blocking(move || {
            let entries = draft.into_entries();
            match change {
                ListChange::Create | ListChange::Replace => entries,
                ListChange::Add => before.with(&entries),
                ListChange::Remove => before.without(&entries),
            }
        });
        let entries = merged.await;
        let entries = entries.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
        let replaces = known.map(|known| known.entries.key.clone());
        self.keep(name, replaces, (&entries, None), request).await
    }

    /// Saves the members of a segment as a new static list.
    ///
    /// # Errors
    /// AlreadyExists; any error of [`SegmentService::members`], of the store or of the Raft
    /// proposal.
    pub(crate) async fn freeze(
        &self,
        written: ExpressionInput,
        read: &ReadRequest,
        name: &str,
        request: Option<RequestId>,
    ) -> Result<(LogIndex, NamedList)> {
        self.context.leads().await;
        let name = list_name(name)?;
        let point = ReadPoint::resolve(&self.context, read).await?;
        let expr = written.read()?;
        let bound = point.bind(&[&expr])?;
        let _place = self.context.gates.exports.enter().await?;
        let people = members_of(&self.context, &point, &bound).await?;
        let label = match self.context.access {
            Some(_) => Some(self.context.result_label(&expr).await),
            None => None,
        };
        let frozen = Frozen {
            label,
            index: point.index,
            as_of: point.as_of,
            expr: print(&expr),
            partner: None,
        };
        let entries = Entries::new(Vec::new(), people);
        self.keep(name, None, (&entries, Some(frozen)), request)
            .await
    }

    /// The static lists at `index` (`None`: the latest), sorted by name.
    ///
    /// # Errors
    /// Expired; Unavailable without recent contact with a leader.
    pub(crate) async fn lists(&self, index: Option<LogIndex>) -> Result<Vec<NamedList>> {
        let (catalog, index) = self.context.defined_at(index).await?;
        let mut lists = Vec::new();
        for (name, list) in &catalog.lists {
            if let Some(list) = list.at(index) {
                lists.push(
                    self.sized_for_caller((name.clone(), list.clone()), index)
                        .await?,
                );
            }
        }
        Ok(lists)
    }

    /// For a caller with a row scope, replaces the list's size by its number of people in that
    /// scope.
    async fn sized_for_caller(
        &self,
        (name, list): NamedList,
        index: LogIndex,
    ) -> Result<NamedList> {
        if self.context.caller.row_scope().is_none() {
            return Ok((name, list));
        }
        let read = ReadRequest {
            at_least: Some(index),
            ..ReadRequest::at_index(index)
        };
        let point = ReadPoint::resolve(&self.context, &read).await?;
        let bound = point.bind_saved(&[&Expr::List(name.clone())])?;
        let counted = selections::count(&self.context, &point, &bound).await?;
        let list = KeptList {
            identifiers: 0,
            people: counted.counts.first().copied().unwrap_or(0),
            ..list
        };
        Ok((name, list))
    }

    /// Removes a list.
    ///
    /// # Errors
    /// NotFound with the nearest name; PermissionDenied; Conflict if the list is in use; any error
    /// of the Raft proposal.
    pub(crate) async fn delete(&self, name: &str, request: Option<RequestId>) -> Result<LogIndex> {
        self.context.leads().await;
        let name = list_name(name)?;
        if request.is_none() {
            current(self.context.view().await.visible(), &name)?;
        }
        let view = self
            .context
            .authorize_change(DataObject::List(name.clone()))
            .await?;
        self.context.refuse_delivered("list", &name).await?;
        let command = Command::DeleteList { name };
        let deleted = propose_accepted(&self.context.raft, command, request).await;
        Ok(deleted.map_err(|error| view.redacted(error))?.index)
    }

    /// As [`ListService::store`], and returns the list as the caller sees it.
    pub(in crate::service) async fn keep(
        &self,
        name: Name,
        replaces: Option<String>,
        content: (&Entries, Option<Frozen>),
        request: Option<RequestId>,
    ) -> Result<(LogIndex, NamedList)> {
        let index = self.store(name.clone(), replaces, content, request).await?;
        let kept = current(&self.context.catalog(), &name)?.clone();
        Ok((index, self.sized_for_caller((name, kept), index).await?))
    }

    /// Stores the entries as an object, then commits a reference to it. Both are bound to this
    /// term, so a later leader can safely delete an object that is still unreferenced.
    pub(in crate::service) async fn store(
        &self,
        name: Name,
        mut replaces: Option<String>,
        (entries, frozen): (&Entries, Option<Frozen>),
        request: Option<RequestId>,
    ) -> Result<LogIndex> {
        self.context.room.check()?;
        let view = self.context.view().await;
        let whole = view.whole();
        if whole.list_at(name.as_str(), whole.applied).is_none() {
            let list = DataObject::List(name.clone());
            self.context.protect_readers(&view, list).await?;
        }
        let term = self.context.raft.leadership().borrow().term;
        let list = KeptList {
            entries: self.context.lists.put(entries, term).await?,
            identifiers: entries.identifiers().len() as u64,
            people: entries.people().len() as u64,
            changed: 0,
            frozen,
            creator: self.context.creator(),
        };
        if known_bug("bug.overwrites_lists") && replaces.is_some() {
            tokio::time::sleep(Duration::from_millis(50)).await;
            replaces = Some(current(&self.context.catalog(), &name)?.entries.key.clone());
        }
        let key = list.entries.key.clone();
        let keep = KeepList {
            name: name.clone(),
            replaces,
            list,
        };
        let command = Command::KeepList(Box::new(keep));
        let applied = propose(&self.context.raft, command, request, Some(term)).await?;
        if let Outcome::Refused(refusal) = applied.outcome {
            // If this deletion fails, garbage collection deletes the object after the Raft term
            // ends.
            let _ = self.context.store.delete(&key).await;
            return Err(refusal.into());
        }
        Ok(applied.index)
    }
}

/// All members of the only set of `bound`, ascending.
///
/// # Errors
/// Those of querying the shards.
pub(in crate::service) async fn members_of(
    context: &Context,
    point: &ReadPoint,
    bound: &Bound,
) -> Result<Vec<OneId>> {
    let question = selections::question(context, point, bound).await?;
    let mut parts = context
        .router
        .members(question, Vec::new(), Vec::new(), None);
    let mut people = Vec::new();
    while let Some(part) = parts.next().await {
        people.extend(people_of(&part?)?);
    }
    Ok(people)
}

fn list_name(text: &str) -> Result<Name> {
    Name::new(text).map_err(|error| {
        let diagnostic =
            Diagnostic::new("invalid_name").with("limit", tagma_core::limits::NAME_BYTES_MAX);
        Error::wrap(ErrorKind::Invalid, &error).with_diagnostic(diagnostic)
    })
}

/// A list as it is now.
///
/// # Errors
/// NotFound with the nearest name.
fn current<'c>(catalog: &'c Catalog, name: &Name) -> Result<&'c KeptList> {
    let found = catalog.list_at(name.as_str(), catalog.applied);
    found.ok_or_else(|| {
        let known = catalog.list_names_at(catalog.applied);
        let near = nearest(name.as_str(), known.into_iter().map(Name::as_str));
        Error::unknown("list", name.as_str(), near)
    })
}
