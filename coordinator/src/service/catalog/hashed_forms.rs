//! What a new hashed form of an identifier type requires, and what its author must know.

use tagma_core::{
    Message,
    access::Permission,
    catalog::{ApplyDocuments, Catalog},
    message,
};

use crate::{error::Result, service::Context};

/// Returns warnings about the hashed forms that the documents add to a cluster with people.
///
/// # Errors
/// PermissionDenied if the caller may not re-resolve people, which such a form does.
pub(super) fn check_new_forms(
    context: &Context,
    catalog: &Catalog,
    documents: &ApplyDocuments,
) -> Result<Vec<Message>> {
    let forms = catalog.new_hashed_forms(documents);
    if forms.is_empty() || catalog.people.created == 0 {
        return Ok(Vec::new());
    }
    context.caller.require(Permission::EditIdentity)?;
    let names = Vec::from_iter(forms.iter().map(|form| form.name.as_str())).join("`, `");
    let mut warnings = vec![message!(
        "hashed_form_reresolves",
        "declaring `{names}` starts a re-resolution, which gives existing people their digests and \
         applies all current identifier rules to them",
        names
    )];
    if context.directory.snapshot().has_suppressions() {
        warnings.push(message!(
            "hashed_form_misses_erased",
            "earlier erasures do not suppress the digests of `{names}`, because the erased values \
             are gone: repeat `tagma privacy erase` with the plain values before you load digests",
            names
        ));
    }
    Ok(warnings)
}
