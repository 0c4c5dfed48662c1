//! Deletes one document of any kind but a tag or table.
//!
//! Each kind checks that the caller may see and change the document before it compares the
//! revision, so that a conflict does not reveal a hidden document.

use tagma_core::{
    ErrorKind, LogIndex, Message,
    access::Permission,
    catalog::{ApplyDocuments, Command, DataObject, DefinitionKind, DefinitionRef, RequestId},
    message,
    schema::Name,
};
use tagma_delivery::campaign;
use tagma_host::Node;

use super::{apply::random_request, definitions::CatalogService, drafts::Drafts};
use crate::{
    error::{Error, Result},
    service::{
        Context, authz::View, connector::StoredConnector, delivery::LeaderEngine, host::NodeHost,
        slots, snapshots,
    },
};

/// A request to delete a document.
#[derive(Debug)]
pub(crate) struct DocumentDeletion {
    /// The key that the document begins with.
    pub(crate) kind: String,
    pub(crate) name: String,
    /// The revision that the caller has read; 0: any.
    pub(crate) revision: u64,
    /// Whether the snapshots of an export stay.
    pub(crate) keeps_files: bool,
    pub(crate) request: Option<RequestId>,
}

impl CatalogService {
    /// Checks that the caller may delete documents of this kind.
    ///
    /// # Errors
    /// Invalid for an unknown kind; PermissionDenied.
    pub(crate) fn authorize_deletion(&self, kind: &str) -> Result<()> {
        let permission = match kind {
            "segment" | "view" => Permission::DefineSegments,
            "template" | "business_event" | "metric" => Permission::Define,
            "campaign" | "message" | "slot" => Permission::Deliver,
            "channel" | "export" => Permission::ManageChannels,
            "connector" => Permission::ManageConnectors,
            _ => return Err(unknown_kind()),
        };
        self.context.caller.note("kind", kind);
        self.context.caller.require(permission)
    }

    /// Deletes a document, and returns an index that includes the deletion. The caller must have
    /// passed [`Self::authorize_deletion`].
    ///
    /// # Errors
    /// NotFound; PermissionDenied; Conflict if the document has changed or is in use; those of
    /// committing.
    pub(crate) async fn delete_document(&self, deletion: &DocumentDeletion) -> Result<LogIndex> {
        let deleted = match DefinitionKind::of_document(&deletion.kind) {
            Some(kind) => self.delete_definition(kind, deletion).await,
            None => delete_record(&self.context, deletion).await,
        };
        // After a successful first attempt, a retry finds no document, or a newer one.
        let catalog = self.context.catalog();
        if let (Err(error), Some(id)) = (&deleted, &deletion.request)
            && matches!(error.kind(), ErrorKind::NotFound | ErrorKind::Conflict)
            && catalog.requests.get(id).is_some()
        {
            return Ok(catalog.applied);
        }
        deleted
    }

    #[tagma_macros::boxed]
    async fn delete_definition(
        &self,
        kind: DefinitionKind,
        deletion: &DocumentDeletion,
    ) -> Result<LogIndex> {
        let context = &self.context;
        let name = Name::new(&deletion.name);
        let name = name.map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
        let definition = DefinitionRef::new(kind, &name);
        match kind {
            DefinitionKind::Segment => {
                let object = DataObject::Segment(name.clone());
                let view = context.authorize_change(object).await?;
                deletion.check_definition(&view, &definition)?;
                context.refuse_delivered("segment", &name).await?;
                let host = deletion.host(context);
                let deleted = host.commit(Command::DeleteSegment { name }).await;
                deleted.map_err(|error| view.redacted(error))
            }
            DefinitionKind::Template => {
                let object = DataObject::Template(name.clone());
                let view = context.authorize_change(object).await?;
                deletion.check_definition(&view, &definition)?;
                let host = deletion.host(context);
                host.commit(Command::DeleteTemplate { name }).await
            }
            DefinitionKind::BusinessEvent | DefinitionKind::Metric => {
                let view = context.view().await;
                deletion.check_definition(&view, &definition)?;
                let drafts = Drafts {
                    deleted: Some(definition),
                    ..Drafts::default()
                };
                Ok(self.apply(drafts, deletion.request.clone()).await?.0)
            }
            DefinitionKind::View => delete_view(context, definition, deletion).await,
            DefinitionKind::Table | DefinitionKind::Tag => Err(unknown_kind()),
        }
    }
}

async fn delete_view(
    context: &Context,
    definition: DefinitionRef,
    deletion: &DocumentDeletion,
) -> Result<LogIndex> {
    let name = definition.name.clone();
    let view = context.view().await;
    if !view.whole().views.contains_key(&name) || context.hides_saved_view(&view, &definition) {
        let message = Message::unknown("view", &name);
        return Err(Error::new(ErrorKind::NotFound, message));
    }
    context.require_own(view.whole(), &definition)?;
    context.tile_access(&view).await?.authorize_removal(&name)?;
    deletion.check_definition(&view, &definition)?;
    let documents = ApplyDocuments {
        removed: vec![definition],
        ..ApplyDocuments::default()
    };
    context.reaches(documents.level()).await;
    let request = deletion.request.clone().unwrap_or_else(random_request);
    Ok(context.sequencer.define(documents, request).await?.0)
}

/// Deletes a document that is stored as a catalog record.
#[tagma_macros::boxed]
async fn delete_record(context: &Context, deletion: &DocumentDeletion) -> Result<LogIndex> {
    context.in_touch()?;
    let name = deletion.name.as_str();
    let host = deletion.host(context);
    let changes = match deletion.kind.as_str() {
        "campaign" => {
            let engine = LeaderEngine::get(context).await?;
            let access = context.delivery_access().await;
            deletion.check_revision(access.controlled_campaign(&engine, name)?.revision)?;
            let changes = campaign::stage_delete(context.catalog().records.iter(), name)?;
            context.store_outcome_labels().await?;
            changes
        }
        "channel" => {
            let engine = LeaderEngine::get(context).await?;
            deletion.check_revision(engine.channel_view(name)?.revision.0)?;
            return Ok(engine.delete_channel(name, &host).await?);
        }
        "connector" => {
            let stored = StoredConnector::named(&context.catalog(), name)?;
            deletion.check_revision(stored.revision.0)?;
            stored.delete()
        }
        "export" => {
            let export = snapshots::named(context, name).await?;
            return tagma_exports::delete(&host, &export, deletion.keeps_files).await;
        }
        "message" => {
            let saved = LeaderEngine::get(context).await?.saved_message(name)?;
            context.authorize_message_deletion(&saved).await?;
            deletion.check_revision(saved.revision.0)?;
            vec![saved.stage_delete()]
        }
        "slot" => {
            let saved = slots::find(context, name).await?;
            slots::authorize_change(context, Some(&saved)).await?;
            deletion.check_revision(saved.revision.0)?;
            context.store_outcome_labels().await?;
            vec![saved.stage_delete()]
        }
        _ => return Err(unknown_kind()),
    };
    host.change_records(changes).await
}

impl DocumentDeletion {
    /// A host whose commit the catalog remembers under this request's ID.
    fn host(&self, context: &Context) -> NodeHost {
        NodeHost::new(context.clone()).for_request(self.request.clone())
    }

    /// Compares the revision of a definition. The deletion itself reports one that does not exist.
    fn check_definition(&self, view: &View, definition: &DefinitionRef) -> Result<()> {
        let last = view.visible().last_change(definition);
        last.map_or(Ok(()), |last| self.check_revision(last.index.0))
    }

    fn check_revision(&self, current: u64) -> Result<()> {
        if self.revision == 0 || self.revision == current {
            return Ok(());
        }
        let message = message!(
            "changed_meanwhile",
            "{kind} `{name}` has changed: reload it",
            name = self.name,
            kind = self.kind
        );
        Err(Error::new(ErrorKind::Conflict, message))
    }
}

fn unknown_kind() -> Error {
    let message = "`kind` must be segment, view, template, business_event, metric, campaign, \
                   message, slot, channel, export or connector";
    Error::new(ErrorKind::Invalid, message)
}
