//! Derives the SQL of tags that read business events, for the log entry that changes the tag or the
//! event.

use tagma_core::{
    ErrorKind, Message, ToMessage,
    catalog::{ApplyDocuments, DataObject},
    message,
    schema::TagDefinition,
};

use super::definitions::{CatalogService, rejection};
use crate::{
    error::{Error, Result},
    service::{
        authz::View,
        staging::{order_sums::rejected_sum, staged::StagedCatalog},
    },
};

impl CatalogService {
    /// Expands the business events in the documents' tags into SQL over tables, and adds the stored
    /// tags whose expansion the documents change. Returns warnings about those stored tags.
    ///
    /// # Errors
    /// Invalid if a tag cannot be expanded, or if a stored tag would break.
    pub(super) async fn expand_tags(
        &self,
        view: &View,
        documents: &mut ApplyDocuments,
    ) -> Result<Vec<Message>> {
        let zone = self.context.cluster()?.zone;
        let visible = view.visible().without(&documents.removed);
        let mut tags = documents.tags.clone();
        let wrong = StagedCatalog::new(&visible, documents, &zone).expand_tags(&mut tags);
        if !wrong.is_empty() {
            return Err(rejection(&wrong));
        }
        documents.tags = tags;
        let whole = view.whole();
        let changes_events = !documents.business_events.is_empty()
            || whole.business_events_at(whole.applied).iter().any(|event| {
                let read = event.tables();
                documents.tables.iter().any(|new| read.contains(&new.name))
            });
        let mut warnings = Vec::new();
        if changes_events {
            documents.rederived_tags = self.rederived_tags(view, documents, &zone).await?;
            let staged = StagedCatalog::new(&visible, documents, &zone);
            for tag in &documents.rederived_tags {
                if !view.hides(&DataObject::Tag(tag.name.clone())) {
                    warnings.extend(staged.zone_warning(tag));
                }
            }
        }
        if changes_events || documents.tags.iter().any(|tag| !tag.events.is_empty()) {
            // A concurrent change could otherwise leave a tag with an outdated expansion.
            documents.planned.get_or_insert(whole.defined);
        }
        Ok(warnings)
    }

    async fn rederived_tags(
        &self,
        view: &View,
        documents: &ApplyDocuments,
        zone: &str,
    ) -> Result<Vec<TagDefinition>> {
        let catalog = view.whole().without(&documents.removed);
        let staged = StagedCatalog::new(&catalog, documents, zone);
        let mut stored = Vec::from_iter(
            catalog
                .tags
                .values()
                .filter_map(|tag| tag.definitions.current()),
        );
        stored.retain(|tag| {
            !tag.events.is_empty() && documents.tags.iter().all(|new| new.name != tag.name)
        });
        let mut rederived = Vec::new();
        for old in stored {
            let mut tag = old.clone();
            let mut problem = staged.expand_tags(std::slice::from_mut(&mut tag)).pop();
            if problem.is_some() && rejected_sum(view.whole(), view.whole().applied, old).is_some()
            {
                // The tag is already invalid without these documents, so it must not block them.
                continue;
            }
            if problem.is_none() && tag != *old {
                let checked = staged.check_tag(self.context.sql.sql(), &tag).await;
                problem = checked.err().map(|error| error.to_message());
                rederived.push(tag);
            }
            if let Some(problem) = problem {
                let is_hidden = view.hides(&DataObject::Tag(old.name.clone()));
                let message = if is_hidden {
                    conflict_with_hidden()
                } else {
                    broken_tag(old, problem)
                };
                return Err(Error::new(ErrorKind::Invalid, message));
            }
        }
        Ok(rederived)
    }
}

/// The message for documents that break a definition which the caller may not see.
pub(super) fn conflict_with_hidden() -> Message {
    message!(
        "conflicts_with_hidden",
        "these documents conflict with other definitions: ask an admin to apply them"
    )
}

/// The message for documents that would make a stored tag fail with `error`.
pub(super) fn broken_tag(tag: &TagDefinition, error: Message) -> Message {
    message!(
        "breaks_tag",
        "these documents would break tag `{tag}`, so include an updated definition of it: {error}",
        tag = tag.name,
        error
    )
}
