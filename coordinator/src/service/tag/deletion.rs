//! Deleting a tag that nothing reads.
//!
//! The catalog cannot parse SQL, so this module searches for the SQL tags that read it. The catalog
//! accepts the deletion only if no definition has changed since that search.

use tagma_core::{
    Diagnostic, ErrorKind, LogIndex,
    catalog::{ApplyDocuments, Catalog, Command, DataObject, RequestId},
    schema::{Name, TagDefinition},
};

use super::TagService;
use crate::{
    error::{Error, Result},
    proposal::propose_accepted,
    service::{
        approval::rules::refuse_unapproved,
        staging::{sql_dependencies::sql_reads, staged::StagedCatalog},
    },
};

/// The maximum number of attempts if definitions change during the search for readers.
const ATTEMPTS: u32 = 5;

impl TagService {
    /// Deletes a tag. Its versions stay readable at earlier indexes, as long as those are retained.
    ///
    /// # Errors
    /// NotFound, Conflict if something reads it, and those of proposing.
    pub(crate) async fn delete(&self, name: &str, request: Option<RequestId>) -> Result<LogIndex> {
        let name = Name::new(name).map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
        self.context.leads().await;
        let view = self
            .context
            .authorize_change(DataObject::Tag(name.clone()))
            .await?;
        self.context.refuse_delivered("tag", &name).await?;
        let deleted = self.delete_unused(name, request).await;
        deleted.map_err(|error| view.redacted(error))
    }

    async fn delete_unused(&self, name: Name, request: Option<RequestId>) -> Result<LogIndex> {
        let mut attempt = 1;
        loop {
            let catalog = self.context.catalog();
            // For a missing tag, the catalog returns NotFound, or the result of this request's
            // earlier attempt.
            if catalog.tag_at(name.as_str(), catalog.applied).is_some() {
                self.refuse_used(&catalog, &name).await?;
                refuse_unapproved(&self.context, &catalog, &name).await?;
            }
            let command = Command::DeleteTag {
                name: name.clone(),
                checked: catalog.defined,
            };
            let deleted = propose_accepted(&self.context.raft, command, request.clone()).await;
            let has_moved = self.context.catalog().defined != catalog.defined;
            match deleted {
                Err(error) if is_overtaken(&error, has_moved) && attempt < ATTEMPTS => attempt += 1,
                deleted => return Ok(deleted?.index),
            }
        }
    }

    /// Rejects the deletion of a tag that anything reads.
    ///
    /// # Errors
    /// Conflict, naming everything that reads the tag.
    async fn refuse_used(&self, catalog: &Catalog, name: &Name) -> Result<()> {
        let zone = self.context.cluster()?.zone;
        let nothing = ApplyDocuments::default();
        let staged = StagedCatalog::new(catalog, &nothing, &zone);
        let mut users = catalog.tag_users(name);
        let tags = catalog.tags.values();
        let tags = tags.filter_map(|tag| tag.definitions.current());
        let tags: Vec<&TagDefinition> = tags.filter(|tag| tag.name != *name).collect();
        let reads = sql_reads(self.context.sql.sql(), &staged, &tags).await;
        let readers = reads.iter().filter(|(_, reads)| reads.tags.contains(name));
        users.extend(readers.map(|(reader, _)| format!("tag {reader}")));
        if users.is_empty() {
            return Ok(());
        }
        let message = format!("tag `{name}` is used by {}", users.join(", "));
        let diagnostic = Diagnostic::in_use("tag", name, &users);
        Err(Error::new(ErrorKind::Conflict, message).with_diagnostic(diagnostic))
    }
}

/// Whether the catalog has rejected a deletion because definitions changed concurrently.
fn is_overtaken(error: &Error, has_moved: bool) -> bool {
    has_moved && error.kind() == ErrorKind::Conflict
}
