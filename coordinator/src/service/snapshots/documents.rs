//! Export documents in `plan` and `apply`. Only a document that changes needs permissions.

use tagma_core::{
    ErrorKind, Message, ToMessage,
    access::Permission,
    catalog::{ApplyDocuments, Catalog},
    document::{Definition, ExportDefinition, KeyChange},
    message,
    schema::Name,
    segment::{Scope, nearest},
};
use tagma_exports::{
    Export, Host, StoredDocument, schedule_warning, stage_definition, stage_deletion,
    stage_unchanged,
};

use super::{
    calls::is_hidden,
    source::{author, authorize_contents},
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    service::{
        Context, authz::delivery_readers::refuse_exported, host::NodeHost,
        staging::staged::StagedCatalog,
    },
};

/// Adds the changes of exports to `documents`, which must already name the definitions that are
/// removed. Returns warnings.
///
/// # Errors
/// PermissionDenied; Invalid for a destination that the operator does not allow; NotFound for an
/// unknown name; Conflict if a definition that an export names would be removed.
pub(in crate::service) async fn stage(
    context: &Context,
    written: &[ExportDefinition],
    documents: &mut ApplyDocuments,
    prunes: bool,
) -> Result<Vec<Message>> {
    let view = context.view().await;
    let (catalog, now) = (view.whole(), now_micros());
    let (known, mut warnings) = (Export::all(catalog)?, Vec::new());
    let mut remaining = Vec::from_iter(written);
    for export in &known {
        let is_written = written.iter().any(|new| new.name == export.name);
        match export.definition().filter(|_| !is_written) {
            Some(_) if prunes => {
                context.caller.require(Permission::ManageChannels)?;
                documents.records.extend(stage_deletion(export, false));
                documents.planned = documents.planned.or(Some(catalog.defined));
                warnings.extend(deletion_warning(export));
            }
            kept => remaining.extend(kept),
        }
    }
    for gone in &documents.removed {
        refuse_exported(&remaining, gone.kind.document(), &gone.name)?;
    }
    for new in written {
        let old = known.iter().find(|one| one.name == new.name);
        if let Some(same) = old.filter(|old| old.definition() == Some(new)) {
            documents.records.push(stage_unchanged(same));
            continue;
        }
        context.caller.require(Permission::ManageChannels)?;
        authorize_contents(context, new)?;
        if old.is_some_and(|old| is_hidden(old, &view)) {
            let message = message!(
                "name_not_allowed",
                "you may not define {object}: use another name",
                object = format!("export `{}`", new.name)
            );
            return Err(Error::new(ErrorKind::PermissionDenied, message));
        }
        let checked = check_names(new, view.visible(), documents);
        let opened = checked.and_then(|()| NodeHost::new(context.clone()).open(&new.destination));
        opened.map_err(|error| about(&new.name, &error))?;
        warnings.extend(schedule_warning(new, catalog, now));
        warnings.extend(masking_warning(context, new));
        let document = StoredDocument {
            definition: new.clone(),
            author: author(context),
        };
        let changes = stage_definition(catalog, old, &document, now);
        documents.records.extend(changes);
    }
    Ok(warnings)
}

fn check_names(new: &ExportDefinition, catalog: &Catalog, staged: &ApplyDocuments) -> Result<()> {
    let scope = StagedCatalog::new(catalog, staged, "UTC");
    let types = catalog.identifiers.keys();
    let types = types.filter(|name| !catalog.deleted_identifiers.contains(*name));
    let types = types.chain(staged.identifiers.iter().map(|one| &one.name));
    for (kind, names, known) in [
        ("tag", new.tags.listed(), scope.tag_names()),
        ("segment", new.segments.listed(), scope.segment_names()),
        (
            "identifier",
            &new.identifiers[..],
            types.map(Name::to_string).collect(),
        ),
    ] {
        let mut names = names.iter().map(Name::as_str);
        if let Some(missing) = names.find(|name| !known.iter().any(|one| one == name)) {
            let near = nearest(missing, known.iter().map(String::as_str));
            return Err(Error::unknown(kind, missing, near));
        }
    }
    Ok(())
}

fn about(name: &Name, error: &Error) -> Error {
    let problem = error.to_message();
    let message = message!(
        "invalid_export",
        "export `{name}`: {problem}",
        name,
        problem
    );
    Error::new(error.kind(), message)
}

fn deletion_warning(export: &Export) -> Option<Message> {
    let count = export.state.complete().count();
    (count > 0 && !export.is_restored).then(|| {
        message!(
            "export_deletes_snapshots",
            "deleting export `{name}` also deletes its snapshots ({count}): to keep them, run \
             `tagma delete export {name} --keep-files` first",
            name = export.name,
            count
        )
    })
}

fn masking_warning(context: &Context, new: &ExportDefinition) -> Option<Message> {
    let is_masked = !new.identifiers.is_empty() && !context.caller.allows(Permission::Reveal);
    is_masked.then(|| {
        message!(
            "export_masked",
            "export `{name}` will have masked identifiers, because you lack `reveal`",
            name = new.name
        )
    })
}

/// The keys of an export that differ between two catalogs.
///
/// # Errors
/// Corrupt if a record cannot be read.
pub(in crate::service) fn key_changes(
    before: &Catalog,
    after: &Catalog,
    name: &str,
) -> Result<Vec<KeyChange>> {
    let (old, new) = (Export::find(before, name)?, Export::find(after, name)?);
    let [old, new] = [old, new].map(|export| {
        let document = export.and_then(|export| export.document);
        document.map_or_else(Vec::new, |StoredDocument { definition, author }| {
            let mut said = definition.said();
            said.push(("author", author.name));
            said
        })
    });
    Ok(tagma_core::document::key_changes(&old, &new))
}
