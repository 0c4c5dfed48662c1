//! What a hashed form of an identifier type requires before people and rows get its digests.

use tagma_core::{
    ErrorKind, Message,
    access::Permission,
    catalog::{ApplyDocuments, Catalog, Purpose, SAFE_DEFAULTS_LEVEL},
    message,
    schema::{IdentifierType, Name, TableSchema},
};

use crate::{
    error::{Error, Result},
    service::{Context, authz::View},
};

/// Checks the hashed forms that the documents add or begin to use. Returns a notice if they start a
/// re-resolution.
///
/// # Errors
/// PermissionDenied if a new form would re-resolve people, and the caller may not do that. Conflict
/// if a table could bring digests that earlier erasures, consent refusals or static lists do not
/// cover.
pub(super) fn check_new_forms(
    context: &Context,
    view: &View,
    documents: &mut ApplyDocuments,
) -> Result<Option<Message>> {
    let catalog = view.whole();
    complete_confirmations(context, catalog, documents);
    let forms = catalog.new_hashed_forms(documents);
    let reresolves = !forms.is_empty() && catalog.people.created > 0;
    if reresolves {
        context.caller.require(Permission::EditIdentity)?;
    }
    if let Some(name) = unconfirmed_form(catalog, documents)
        && has_requests(context, catalog)
    {
        let message = message!(
            "hashed_form_unconfirmed",
            "no table can use identifier type `{name}` yet, because erasures, refusals and static \
             lists from before its declaration do not cover its digests: declare it without a \
             table, repeat them with the plain values, and then add `confirmed: true` to it",
            name
        );
        return Err(Error::new(ErrorKind::Conflict, message));
    }
    let names = Vec::from_iter(forms.iter().map(|form| form.name.as_str())).join("`, `");
    Ok(reresolves.then(|| {
        message!(
            "hashed_form_reresolves",
            "declaring `{names}` starts a re-resolution, which gives existing people their digests \
             and applies all current identifier rules to them",
            names
        )
    }))
}

/// Marks new hashed forms as confirmed if no erasure, consent refusal or static list precedes them,
/// and keeps the confirmations of existing ones.
fn complete_confirmations(context: &Context, catalog: &Catalog, documents: &mut ApplyDocuments) {
    for form in &mut documents.identifiers {
        let Some(hash_of) = &mut form.hash_of else {
            continue;
        };
        let known = catalog.identifiers.get(&form.name);
        hash_of.confirmed |= match known.and_then(|known| known.hash_of.as_ref()) {
            Some(known) => known.confirmed,
            None => catalog.level >= SAFE_DEFAULTS_LEVEL && !has_requests(context, catalog),
        };
    }
}

/// An unconfirmed hashed form that a table would use for the first time. If an identifier type that
/// tables already use becomes a hashed form, that counts as its first use.
fn unconfirmed_form<'a>(catalog: &'a Catalog, documents: &'a ApplyDocuments) -> Option<&'a Name> {
    let added = catalog.new_hashed_forms(documents);
    let declared = |known: &'a IdentifierType| {
        let new = documents
            .identifiers
            .iter()
            .find(|new| new.name == known.name);
        new.filter(|_| !documents.keep_identifiers).unwrap_or(known)
    };
    let known = catalog.identifiers.values().map(declared);
    let mut types = added.iter().copied().chain(known);
    let found = types.find(|form| {
        if form
            .hash_of
            .as_ref()
            .is_none_or(|hash_of| hash_of.confirmed)
        {
            return false;
        }
        let uses = |table: &TableSchema| table.identifiers.iter().any(|one| one.0 == form.name);
        let tables = catalog.tables.values();
        if tables.filter_map(|table| table.current()).any(uses) {
            added.iter().any(|new| new.name == form.name)
        } else {
            documents.tables.iter().any(uses)
        }
    });
    found.map(|form| &form.name)
}

/// Whether any suppression, consent refusal or static list is stored. These hold keyed hashes of
/// plain values, from which no digest can be computed.
fn has_requests(context: &Context, catalog: &Catalog) -> bool {
    let has_refusals = |purpose| !catalog.refusals(purpose).parts.is_empty();
    // Frozen segments and lookalike lists have OneIDs, which need no digests.
    let mut lists = catalog.lists.values().filter_map(|list| list.current());
    context.directory.snapshot().has_suppressions()
        || Purpose::ALL.into_iter().any(has_refusals)
        || lists.any(|list| list.identifiers > 0)
}
