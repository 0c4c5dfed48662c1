//! Deleting a table that nothing reads or writes.
//!
//! Owns the checks and the first log entry. `tasks::undo` repairs identities and finishes the
//! deletion, whether or not a client waits for it.

use std::time::Duration;

use tagma_core::{
    ErrorKind, LogIndex, Message,
    access::Permission,
    catalog::{
        ApplyDocuments, Catalog, DataObject, DefinitionRef, DeleteTable, Outcome, Producer,
        ProducerId, RequestId, TableDeletion, TrashedTable,
    },
    message,
    schema::{Name, TagDefinition},
    segment::parse,
};

use super::{apply::Purpose, definitions::CatalogService, drafts::Drafts};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    sequencer::PeopleChange,
    service::{
        identity::merge_waiters::MergeWaiters,
        ingest::undo::UndoProgress,
        staging::{sql_dependencies::sql_reads, staged::StagedCatalog},
    },
};

/// Longest time for which one call waits for the identity repair.
const WAIT: Duration = Duration::from_secs(2);

/// A stream counts as writing until it has sent no rows for this long.
const STREAM_IDLE: Duration = Duration::from_secs(5);

/// The state of a table's deletion, which is running or has finished.
#[derive(Debug, Clone)]
pub(crate) struct DeletionProgress {
    pub(crate) deletion: TableDeletion,
    /// Whether another request started it.
    pub(crate) was_deleted: bool,
    /// Whether the table has only moved to the trash.
    pub(crate) is_in_trash: bool,
    /// The number of people that the identity repair has yet to process.
    pub(crate) people_left: u64,
}

impl CatalogService {
    /// Deletes a table and `tags`, and waits a short time for that to finish. With `started`, only
    /// waits for the deletion that started at that index. Without `purge`, the table moves to the
    /// trash if there is a grace period.
    ///
    /// # Errors
    /// NotFound; PermissionDenied; Conflict if the table is in use; those of the sequencer.
    pub(crate) async fn delete_table(
        &self,
        name: &Name,
        tags: Vec<Name>,
        request: Option<RequestId>,
        started: Option<LogIndex>,
        purge: bool,
    ) -> Result<DeletionProgress> {
        self.context.leads().await;
        self.context.in_touch()?;
        // Pending merges are applied immediately while a client waits.
        let _waiting = MergeWaiters::shared(&self.context).wait();
        let catalog = self.context.catalog();
        let outcome = request.as_ref().and_then(|id| catalog.requests.get(id));
        let mut own = match outcome {
            Some((_, Outcome::People(changed))) => Some(changed.index),
            _ => None,
        };
        let exists = catalog.table_at(name.as_str(), catalog.applied).is_some();
        if exists && own.is_none() && started.is_none() {
            crate::service::delivery::record_refusals(&self.context, name).await?;
            own = Some(self.start_deletion(name, tags, request, purge).await?);
        }
        let catalog = self.context.catalog();
        let at = started.or(own);
        if let Some(table) = find_trashed(&catalog, name, at) {
            if purge {
                catalog.check_not_trashed(&table.schema.name)?;
            }
            return Ok(DeletionProgress {
                deletion: table.as_deletion(),
                was_deleted: own.is_none(),
                is_in_trash: table.is_restorable(),
                people_left: 0,
            });
        }
        let id = find(&catalog, name, at)?;
        let mut applied = self.context.raft.applied();
        let is_finished = || !self.context.catalog().pending_undos.contains_key(&id);
        let _ = tokio::time::timeout(WAIT, applied.wait_for(|_| is_finished())).await;
        let catalog = self.context.catalog();
        let deletion = catalog.table_deletions.get(&id).cloned();
        let deletion = deletion.ok_or_else(|| not_found(name))?;
        let left = UndoProgress::shared(&self.context).of(id);
        Ok(DeletionProgress {
            people_left: match deletion.undone.settled {
                Some(_) => 0,
                None => left.unwrap_or(catalog.people.created),
            },
            was_deleted: own.is_none(),
            is_in_trash: false,
            deletion,
        })
    }

    async fn start_deletion(
        &self,
        name: &Name,
        tags: Vec<Name>,
        request: Option<RequestId>,
        purge: bool,
    ) -> Result<LogIndex> {
        let context = &self.context;
        let table = DataObject::Table(name.clone());
        let view = context.authorize_change(table).await?;
        if view.partly_hidden_tables().contains(name) {
            let message = message!(
                "admin_only",
                "you may not delete table `{name}`: ask an admin to delete it",
                name,
                kind = "table"
            );
            return Err(Error::new(ErrorKind::PermissionDenied, message));
        }
        let catalog = view.whole();
        catalog.check_removable_table(name)?;
        let rest = catalog.without(&self.check_tag_deletions(&tags).await?);
        let unread = self.check_unread(&rest, name).await;
        unread.map_err(|error| view.redacted(error))?;
        context.refuse_delivered("table", name).await?;
        context.store_outcome_labels().await?;
        let delete = DeleteTable {
            table: name.clone(),
            checked: catalog.defined,
            tag_labels: context.lineage_of(catalog).await.tags_reading(name),
            tags,
        };
        catalog.check_deletable(&delete)?;
        self.check_no_stream(catalog, name).await?;
        let random = || RequestId(format!("delete-table-{}", tagma_store::Nonce::random()));
        let change = if purge || context.catalog().grace_period().length_us == 0 {
            PeopleChange::DeleteTable(delete)
        } else {
            PeopleChange::TrashTable(delete)
        };
        let request = request.unwrap_or_else(random);
        Ok(context.sequencer.change(change, request).await?.index)
    }

    /// Checks that the caller may delete `tags`, and that nothing else reads them.
    async fn check_tag_deletions(&self, tags: &[Name]) -> Result<Vec<DefinitionRef>> {
        if tags.is_empty() {
            return Ok(Vec::new());
        }
        let names = Vec::from_iter(tags.iter().map(Name::as_str));
        self.context.caller.note("deleted_tags", names.join(", "));
        let drafts = Drafts {
            deleted_tags: tags.to_vec(),
            ..Drafts::default()
        };
        let checked = self.check_change(drafts, Purpose::Apply).await?;
        checked.approvals.require_none()?;
        Ok(checked.documents.removed)
    }

    /// Rejects a table that definitions or row scopes read, and names them.
    async fn check_unread(&self, catalog: &Catalog, name: &Name) -> Result<()> {
        let zone = self.context.cluster()?.zone;
        let nothing = ApplyDocuments::default();
        let staged = StagedCatalog::new(catalog, &nothing, &zone);
        let tags = catalog.tags.values();
        let tags: Vec<&TagDefinition> = tags.filter_map(|tag| tag.definitions.current()).collect();
        let sql = sql_reads(self.context.sql.sql(), &staged, &tags).await;
        let readers = catalog.table_readers(name, &sql).into_iter();
        let readers = readers.map(|reader| format!("{} {}", reader.kind.document(), reader.name));
        let mut readers: Vec<String> = readers.collect();
        for scope in catalog.accounts.scopes() {
            let reader = if self.context.caller.allows(Permission::ManageAccess) {
                format!("the row scope `{scope}`")
            } else {
                "a row scope".to_owned()
            };
            let reads = parse(scope).is_ok_and(|expr| expr.tables().contains(&name));
            if reads && !readers.contains(&reader) {
                readers.push(reader);
            }
        }
        if readers.is_empty() {
            return Ok(());
        }
        let message = message!(
            "in_use",
            "table `{name}` is used by {readers}: delete or change them first",
            name,
            readers = readers.join(", "),
            kind = "table"
        );
        Err(Error::new(ErrorKind::Conflict, message))
    }

    /// Rejects a table that still receives rows. The catalog does not record the table of a stream,
    /// so if any stream has written recently, this watches the table until that stream is idle.
    async fn check_no_stream(&self, before: &Catalog, name: &Name) -> Result<()> {
        let last_write = streams(before).map(|(_, stream)| stream.last_index).max();
        let Some(written) = last_write.and_then(|index| before.commit_time(index)) else {
            return Ok(());
        };
        let idle = now_micros().saturating_sub(written.0).max(0);
        let wait = STREAM_IDLE.saturating_sub(Duration::from_micros(idle.cast_unsigned()));
        let rows = before.rows_of(name).rows;
        let has_grown = || self.context.catalog().rows_of(name).rows > rows;
        let mut applied = self.context.raft.applied();
        let _ = tokio::time::timeout(wait, applied.wait_for(|_| has_grown())).await;
        if !has_grown() {
            return Ok(());
        }
        let now = self.context.catalog();
        let active = streams(&now).filter(|(_, stream)| stream.last_index > before.applied);
        let active: Vec<String> = active.map(|(name, _)| format!("`{name}`")).collect();
        let message = message!(
            "table_has_streams",
            "table `{name}` is still receiving rows (active streams: {streams}): stop the load or \
             stream that writes to it first",
            name,
            streams = active.join(", ")
        );
        Err(Error::new(ErrorKind::Conflict, message))
    }
}

/// The producers that are streams, with their names.
fn streams(catalog: &Catalog) -> impl Iterator<Item = (&str, &Producer)> {
    let producers = catalog.producers.values();
    producers.filter_map(|producer| Some((producer.stream_name()?, producer)))
}

/// The trashed table called `name` that moved to the trash at `started`. Without `started`, the
/// latest one, unless a table of that name was purged after it.
fn find_trashed<'a>(
    catalog: &'a Catalog,
    name: &Name,
    started: Option<LogIndex>,
) -> Option<&'a TrashedTable> {
    let last_purged = catalog
        .deletions_of(name)
        .map(|(_, one)| one.undone.index)
        .max();
    let is_wanted = |index| started.map_or(Some(index) > last_purged, |at| at == index);
    let named = catalog.trash.values().filter(|table| table.name == *name);
    let found = named.filter(|table| is_wanted(table.index));
    found.max_by_key(|table| table.index)
}

/// The ID of the table's deletion that started at `started`, or else of its last deletion.
fn find(catalog: &Catalog, name: &Name, started: Option<LogIndex>) -> Result<ProducerId> {
    let deletions = catalog.deletions_of(name);
    let found = deletions.filter(|(_, one)| started.is_none_or(|at| at == one.undone.index));
    found.map(|(id, _)| id).max().ok_or_else(|| not_found(name))
}

fn not_found(name: &Name) -> Error {
    let message = Message::unknown("table", &name);
    Error::new(ErrorKind::NotFound, message)
}
