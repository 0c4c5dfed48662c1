//! Authorization of what the console defines: tags under `define_tags`, and saved views.

use tagma_core::{
    ErrorKind, Message,
    access::Permission,
    catalog::{ApplyDocuments, Catalog, DefinitionKind, DefinitionRef, Origin},
    message,
    schema::{Name, TagDefinition},
};

use super::view::View;
use crate::{
    error::{Error, Result},
    service::Context,
};

impl Context {
    /// Checks that the caller may change, run or delete these tags. `define_tags` suffices for
    /// those that were made in the console without SQL, and for names that do not exist.
    ///
    /// # Errors
    /// PermissionDenied.
    pub(in crate::service) fn authorize_tags<'n>(
        &self,
        catalog: &Catalog,
        names: impl IntoIterator<Item = &'n Name>,
    ) -> Result<()> {
        let needs_define = |name: &Name| {
            let origin = catalog.origin(&DefinitionRef::new(DefinitionKind::Tag, name));
            let tag = catalog.tag_at(name.as_str(), catalog.applied);
            origin == Some(Origin::Repository) || tag.is_some_and(TagDefinition::is_written_in_sql)
        };
        if names.into_iter().any(needs_define) {
            self.caller.require(Permission::Define)?;
        }
        self.caller.require(Permission::DefineTags)
    }

    /// Whether a definition is a saved view that names something which the caller may not see, or
    /// has SQL that the caller may not run.
    pub(in crate::service) fn hides_saved_view(
        &self,
        view: &View,
        definition: &DefinitionRef,
    ) -> bool {
        let saved = view.whole().views.get(&definition.name);
        let Some(saved) = saved.filter(|_| definition.kind == DefinitionKind::View) else {
            return false;
        };
        !view.visible().views.contains_key(&saved.name)
            || saved.sql().is_some() && !self.caller.allows(Permission::Sql)
    }

    /// Rejects documents that would overwrite something which the caller cannot see: a saved view,
    /// or the hidden sections of an edited template. They must not name a hidden campaign either.
    ///
    /// # Errors
    /// PermissionDenied.
    pub(in crate::service) async fn protect_hidden_parts(
        &self,
        view: &View,
        documents: &ApplyDocuments,
    ) -> Result<()> {
        let denied = |message: Message| Err(Error::new(ErrorKind::PermissionDenied, message));
        for (DefinitionRef { kind, name }, _) in &documents.revisions {
            let [whole, visible] = [view.whole(), view.visible()].map(|c| c.templates.get(name));
            let [whole, visible] = [whole, visible].map(|known| known?.current());
            if *kind == DefinitionKind::Template && whole != visible {
                return denied(message!(
                    "admin_only",
                    "you may not change template `{name}`: ask an admin to change it",
                    name,
                    kind = "template"
                ));
            }
        }
        for saved in &documents.views {
            let definition = DefinitionRef::new(DefinitionKind::View, &saved.name);
            if self.hides_saved_view(view, &definition) {
                let name = &saved.name;
                return denied(message!(
                    "name_not_allowed",
                    "you may not define view `{name}`: use another name",
                    name
                ));
            }
        }
        self.reject_hidden_sources(view.whole(), documents).await
    }
}
