//! What documents from a repository do to the definitions that were made in the console.

use std::collections::BTreeSet;

use tagma_core::{
    ErrorKind, Message,
    catalog::{ApplyDocuments, Catalog, DefinitionRef, Origin},
};

use super::definitions::CatalogService;
use crate::{
    error::{Error, Result},
    service::staging::takeover::takeover_warning,
};

impl CatalogService {
    /// Rejects pruning a definition that a console definition reads.
    ///
    /// # Errors
    /// Invalid, naming each pair.
    pub(super) async fn check_spared_readers(
        &self,
        catalog: &Catalog,
        documents: &ApplyDocuments,
    ) -> Result<()> {
        if documents.removed.is_empty() {
            return Ok(());
        }
        let lineage = self.context.lineage_of(catalog).await;
        let removed = documents.removed.iter().cloned();
        let replaced: BTreeSet<DefinitionRef> = documents.definitions().chain(removed).collect();
        let is_spared = |reader: &&DefinitionRef| {
            catalog.origin(reader) == Some(Origin::Console) && !replaced.contains(reader)
        };
        let mut wrong = Vec::new();
        for gone in &documents.removed {
            for reader in lineage.readers(gone).filter(is_spared) {
                wrong.push(format!(
                    "pruning would delete {}, which the console's {} reads: keep the document, or \
                     change or delete that definition first",
                    described(gone),
                    described(reader)
                ));
            }
        }
        if wrong.is_empty() {
            return Ok(());
        }
        Err(Error::new(ErrorKind::Invalid, wrong.join("\n")))
    }
}

/// A warning for each console definition that the documents take over.
pub(super) fn takeover_warnings(catalog: &Catalog, documents: &ApplyDocuments) -> Vec<Message> {
    if !documents.revisions.is_empty() {
        return Vec::new();
    }
    let taken = documents.definitions();
    let taken = taken.filter(|one| catalog.origin(one) == Some(Origin::Console));
    let warning = |one: DefinitionRef| takeover_warning(one.kind.document(), one.name.as_str());
    taken.map(warning).collect()
}

fn described(definition: &DefinitionRef) -> String {
    format!("{} `{}`", definition.kind.document(), definition.name)
}
