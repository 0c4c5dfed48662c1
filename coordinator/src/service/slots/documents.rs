//! Slot documents in `plan`, `apply` and editors. Only a change needs `deliver`.

use std::sync::Arc;

use tagma_core::{
    AsOf, ErrorKind, LogIndex, Message,
    access::Permission,
    catalog::{ApplyDocuments, Catalog, Lineage},
    document::KeyChange,
    message,
    segment::{ExpressionInput, bind},
};
use tagma_delivery::inputs::DeliveryInputs;
use tagma_host::Node;
use tagma_slots::{SavedSlot, SlotDocument};

use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{
        Context,
        approval::graph::Transition,
        authz::read_only,
        host::NodeHost,
        segment::person::decide::PreparedSlot,
        staging::{staged::StagedCatalog, takeover::takeover_warning},
    },
};

/// The slots that the caller may see, sorted by name.
///
/// # Errors
/// Unavailable without a leader; Corrupt.
#[tagma_macros::boxed]
pub(crate) async fn list(context: &Context) -> Result<Vec<SavedSlot>> {
    context.in_touch()?;
    let mut visible = Vec::new();
    let all = SavedSlot::all(&context.catalog())?;
    for saved in all {
        if context.sees_slot(&saved.document).await {
            visible.push(saved);
        }
    }
    Ok(visible)
}

pub(in crate::service) async fn find(context: &Context, name: &str) -> Result<SavedSlot> {
    let mut visible = list(context).await?.into_iter();
    let found = visible.find(|one| one.name().as_str() == name.to_lowercase());
    found.ok_or_else(|| Error::unknown("slot", name, None))
}

/// Validates and compiles a document without saving it.
///
/// # Errors
/// Invalid; PermissionDenied without `count`.
#[tagma_macros::boxed]
pub(crate) async fn draft(context: &Context, json: &str) -> Result<Arc<PreparedSlot>> {
    // A draft needs `count`, because its audiences can be any expressions.
    context.caller.require(Permission::Count)?;
    let mut document = SlotDocument::from_json(json)?;
    let catalog = context.catalog();
    if let Some(old) = SavedSlot::find(&catalog, document.name.as_str())? {
        document.keep_draws_of(&old.document);
    }
    check(context, &document, &ApplyDocuments::default(), None).await?;
    PreparedSlot::compile(context, &catalog, document, None).await
}

/// Changes the slot that has `revision`, or creates one if `revision` is 0.
///
/// # Errors
/// Invalid; PermissionDenied; Conflict for another revision, or a slot from a repository.
#[tagma_macros::boxed]
pub(crate) async fn save(context: &Context, json: &str, revision: u64) -> Result<SavedSlot> {
    let mut document = SlotDocument::from_json(json)?;
    let name = document.name.clone();
    context.caller.note("name", name.as_str());
    context.leads().await;
    let catalog = context.catalog();
    let old = SavedSlot::find(&catalog, name.as_str())?;
    authorize_change(context, old.as_ref()).await?;
    if old.as_ref().map_or(0, |old| old.revision.0) != revision {
        let kind = "slot";
        let message = if revision == 0 {
            message!("name_in_use", "{kind} `{name}` already exists", name, kind)
        } else {
            message!(
                "changed_meanwhile",
                "{kind} `{name}` has changed: reload it",
                name,
                kind
            )
        };
        return Err(Error::new(ErrorKind::Conflict, message));
    }
    match old {
        Some(old) if old.from_repository => return Err(read_only("slot", name.as_str())),
        Some(old) => document.keep_draws_of(&old.document),
        None => {}
    }
    check(context, &document, &ApplyDocuments::default(), None).await?;
    let mut saved = SavedSlot {
        document,
        from_repository: false,
        revision: LogIndex(revision),
    };
    let host = NodeHost::new(context.clone());
    saved.revision = host.change_records(vec![saved.stage()]).await?;
    Ok(saved)
}

/// Adds the changes of slots to `documents`, which must already name the definitions that are
/// removed. Returns warnings.
///
/// # Errors
/// PermissionDenied; Invalid; Conflict if a definition that a slot reads would be removed.
#[tagma_macros::boxed]
pub(in crate::service) async fn stage(
    context: &Context,
    written: &[SlotDocument],
    documents: &mut ApplyDocuments,
    prunes: bool,
) -> Result<Vec<Message>> {
    let catalog = context.catalog();
    let known = SavedSlot::all(&catalog)?;
    let mut warnings = Vec::new();
    let mut remaining = Vec::new();
    let mut changed = Vec::new();
    for document in written {
        let old = known.iter().find(|one| *one.name() == document.name);
        let mut new = SavedSlot {
            document: document.clone(),
            from_repository: true,
            revision: old.map_or(LogIndex::ZERO, |old| old.revision),
        };
        if let Some(old) = old {
            new.document.keep_draws_of(&old.document);
        }
        if old != Some(&new) {
            authorize_change(context, old).await?;
            changed.push(document);
        }
        if old.is_some_and(|old| !old.from_repository) {
            warnings.push(takeover_warning("slot", document.name.as_str()));
        }
        documents.records.push(new.stage());
        remaining.push(new);
    }
    for old in known {
        if written.iter().any(|new| new.name == *old.name()) {
            continue;
        }
        if prunes && old.from_repository && context.sees_slot(&old.document).await {
            authorize_change(context, Some(&old)).await?;
            documents.records.push(old.stage_delete());
            documents.planned = documents.planned.or(Some(catalog.defined));
        } else {
            remaining.push(old);
        }
    }
    for gone in &documents.removed {
        context
            .refuse_read_by_slots(&remaining, gone.kind.document(), &gone.name)
            .await?;
    }
    if changed.is_empty() {
        return Ok(warnings);
    }
    // If the catalog rejects the documents, planning or applying them reports why.
    let transition = Transition::of(context, &catalog, documents).await;
    let after = transition.ok().map(|transition| transition.after.lineage);
    for document in changed {
        check(context, document, documents, after.as_deref()).await?;
    }
    Ok(warnings)
}

/// The keys of a slot's document whose values differ between two catalogs.
///
/// # Errors
/// Corrupt if a record cannot be read.
pub(in crate::service) fn key_changes(
    before: &Catalog,
    after: &Catalog,
    name: &str,
) -> Result<Vec<KeyChange>> {
    let both = SavedSlot::find(before, name)?.zip(SavedSlot::find(after, name)?);
    Ok(both.map_or_else(Vec::new, |(old, new)| old.key_changes(&new)))
}

pub(in crate::service) async fn authorize_change(
    context: &Context,
    old: Option<&SavedSlot>,
) -> Result<()> {
    context.caller.require(Permission::Deliver)?;
    let is_hidden = match old {
        Some(old) => !context.sees_slot(&old.document).await,
        None => false,
    };
    if is_hidden || context.caller.row_scope().is_some() {
        return Err(not_allowed());
    }
    Ok(())
}

fn not_allowed() -> Error {
    let message = message!(
        "slot_not_allowed",
        "you may not define this slot: that requires the clearance for its `sensitivity`, and \
         access to all people"
    );
    Error::new(ErrorKind::PermissionDenied, message)
}

/// Checks that what a slot reads exists for the caller once `documents` are applied, and is within
/// the slot's sensitivity. `after` is the lineage with `documents`.
async fn check(
    context: &Context,
    slot: &SlotDocument,
    documents: &ApplyDocuments,
    after: Option<&Lineage>,
) -> Result<()> {
    if !context.is_cleared_for(slot) {
        return Err(not_allowed());
    }
    let view = context.view().await;
    let bound = bind_inputs(slot, view.visible(), documents, &context.cluster()?.zone);
    bound.map_err(|error| error.about("slot", &slot.name))?;
    if context.exceeds_sensitivity(slot, view.whole(), after).await {
        return Err(above_sensitivity(slot));
    }
    Ok(())
}

fn bind_inputs(
    slot: &SlotDocument,
    catalog: &Catalog,
    documents: &ApplyDocuments,
    zone: &str,
) -> Result<()> {
    let rest = catalog.without(&documents.removed);
    let staged = StagedCatalog::new(&rest, documents, zone);
    let bind_all = |DeliveryInputs(texts): DeliveryInputs| -> Result<()> {
        for text in texts {
            let expr = ExpressionInput::Text(text).read()?;
            bind(&expr, &staged, AsOf(now_micros()), zone).map_err(|error| {
                Error::wrap(ErrorKind::Invalid, &error).with_diagnostic(error.diagnostic())
            })?;
        }
        Ok(())
    };
    // Binding each offer again is needed only to name the one that fails.
    bind_all(slot.inputs()).or_else(|slot_error| {
        for offer in &slot.offers {
            bind_all(offer.inputs()).map_err(|error| error.about("offer", &offer.name))?;
        }
        Err(slot_error)
    })
}

pub(super) fn above_sensitivity(slot: &SlotDocument) -> Error {
    let message = message!(
        "slot_above_sensitivity",
        "slot `{name}` reads data above its `sensitivity`, or derived from raw identifiers: \
         remove that data, or raise the slot's `sensitivity`",
        name = slot.name
    );
    Error::new(ErrorKind::Invalid, message)
}
