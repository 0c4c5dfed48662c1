//! What a new hashed form of an identifier type requires, and what its author must know.

use tagma_core::{
    Message,
    access::Permission,
    catalog::{ApplyDocuments, Purpose},
    message,
};

use crate::{
    error::Result,
    service::{Context, authz::View},
};

/// Returns warnings about the hashed forms that the documents add.
///
/// # Errors
/// PermissionDenied if the caller may not re-resolve people, as such a form does if any exist.
pub(super) fn check_new_forms(
    context: &Context,
    view: &View,
    documents: &ApplyDocuments,
) -> Result<Vec<Message>> {
    let catalog = view.whole();
    let forms = catalog.new_hashed_forms(documents);
    let mut warnings = Vec::new();
    if forms.is_empty() {
        return Ok(warnings);
    }
    let names = Vec::from_iter(forms.iter().map(|form| form.name.as_str())).join("`, `");
    if catalog.people.created > 0 {
        context.caller.require(Permission::EditIdentity)?;
        warnings.push(message!(
            "hashed_form_reresolves",
            "declaring `{names}` starts a re-resolution, which gives existing people their digests \
             and applies all current identifier rules to them",
            names
        ));
    }
    if context.directory.snapshot().has_suppressions() {
        warnings.push(message!(
            "hashed_form_misses_erased",
            "earlier erasures do not suppress the digests of `{names}`, because the erased values \
             are gone: repeat `tagma privacy erase` with the plain values and the same --suppress \
             before you load digests",
            names
        ));
        let mut known = forms.iter();
        if known.any(|form| catalog.identifiers.contains_key(&form.name)) {
            warnings.push(message!(
                "hashed_form_has_erased_digests",
                "a person who has the plain value of an erased digest of `{names}` is not erased, \
                 but their rows with that value are suppressed: erase them by the plain value",
                names
            ));
        }
    }
    // Frozen segments and lookalike lists have OneIDs, which need no digests.
    let lists = view.visible().lists.iter();
    let lists = lists.filter(|(_, list)| list.current().is_some_and(|own| own.identifiers > 0));
    let lists = Vec::from_iter(lists.map(|(name, _)| name.as_str())).join("`, `");
    if !lists.is_empty() {
        warnings.push(message!(
            "hashed_form_misses_lists",
            "the static lists `{lists}` do not match people who have only a digest of `{names}`: \
             write them again, especially those that exclude people",
            lists,
            names
        ));
    }
    let has_refusals = |purpose| !catalog.refusals(purpose).parts.is_empty();
    if Purpose::ALL.into_iter().any(has_refusals) {
        warnings.push(message!(
            "hashed_form_misses_refusals",
            "earlier refusals of identifiers that no person has now do not cover the digests of \
             `{names}`: repeat `tagma privacy refuse` with the plain values",
            names
        ));
    }
    Ok(warnings)
}
