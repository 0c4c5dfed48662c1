//! Saved messages in `plan` and `apply`. Only a document that changes something needs `deliver`.

use tagma_core::{
    ErrorKind, Message, ToMessage,
    access::Permission,
    catalog::{ApplyDocuments, Catalog, Origin},
    document::{KeyChange, OpaqueDocument},
    segment::Scope,
};
use tagma_delivery::library::{self, MessageDocument};

use super::delivery_documents::unchanged;
use crate::{
    error::{Error, Result},
    service::{
        Context,
        staging::{staged::StagedCatalog, takeover::takeover_warning},
    },
};

/// Adds the changes of saved messages to `documents`. `catalog` is the part that the caller may
/// see. Returns warnings.
///
/// # Errors
/// PermissionDenied; Invalid for a wrong document or an unknown tag.
pub(super) async fn stage(
    context: &Context,
    catalog: &Catalog,
    messages: &[OpaqueDocument],
    documents: &mut ApplyDocuments,
    prunes: bool,
) -> Result<Vec<Message>> {
    let library = library::list(catalog.records.iter())?;
    let (mut changed, mut warnings) = (Vec::new(), Vec::new());
    for OpaqueDocument { name, json } in messages {
        let invalid = |problem: Message| {
            let problem = problem.about("message", name);
            Error::new(ErrorKind::Invalid, problem)
        };
        let new = MessageDocument::from_json(json);
        let new = new.map_err(|error| invalid(error.to_message()))?;
        let old = library.iter().find(|one| one.document.name == *name);
        if old.is_some_and(|old| old.from_repository && old.document == new) {
            documents.records.push(unchanged(format!("message/{name}")));
            continue;
        }
        context.caller.require(Permission::Deliver)?;
        if let Some(old) = old {
            context.authorize_message_change(old).await?;
            if !old.from_repository {
                warnings.push(takeover_warning("message", name.as_str()));
            }
        }
        if let Some(tag) = unknown_tag(&new, catalog, documents) {
            return Err(invalid(Message::unknown("tag", &tag)));
        }
        changed.push(new);
    }
    let mut kept = Vec::new();
    for old in library {
        let is_listed = messages.iter().any(|new| new.name == old.document.name);
        let is_pruned = prunes && old.from_repository && !is_listed;
        if is_pruned && context.delivery_access().await.sees_message(&old) {
            context.authorize_message_change(&old).await?;
            documents.records.push(old.stage_delete());
            documents.planned = documents.planned.or(Some(catalog.defined));
        } else {
            kept.push(old);
        }
    }
    if !changed.is_empty() {
        let creator = context.creator();
        let changes = library::stage(&kept, &changed, Origin::Repository, creator.as_ref())?;
        documents.records.extend(changes);
    }
    Ok(warnings)
}

/// A tag that the message reads and that will not exist.
fn unknown_tag(
    message: &MessageDocument,
    catalog: &Catalog,
    documents: &ApplyDocuments,
) -> Option<String> {
    let rest = catalog.without(&documents.removed);
    let staged = StagedCatalog::new(&rest, documents, "UTC");
    let mut tags = message.to_delivery().tags().into_iter();
    tags.find(|tag| staged.tag(tag).is_none())
}

/// The keys in which a saved message differs between two catalogs.
///
/// # Errors
/// Corrupt if a record cannot be read.
pub(super) fn key_changes(before: &Catalog, after: &Catalog, name: &str) -> Result<Vec<KeyChange>> {
    let values = |catalog: &Catalog| -> Result<[Option<String>; 4]> {
        let mut library = library::list(catalog.records.iter())?.into_iter();
        let Some(saved) = library.find(|one| one.document.name.as_str() == name) else {
            return Ok(Default::default());
        };
        let (origin, document) = (saved.origin().name().to_owned(), saved.document);
        let content = serde_json::Value::Object(document.content).to_string();
        let values = [document.title, document.kind, content, origin];
        Ok(values.map(|value| Some(value).filter(|value| !value.is_empty())))
    };
    let pairs = values(before)?.into_iter().zip(values(after)?);
    let keys = ["title", "kind", "content", "origin"].into_iter();
    let changes = keys.zip(pairs).filter(|(_, (old, new))| old != new);
    let changes = changes.map(|(key, (before, after))| KeyChange { key, before, after });
    Ok(changes.collect())
}
