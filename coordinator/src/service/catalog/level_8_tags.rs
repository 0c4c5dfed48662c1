//! Derives the stored SQL again for tags that were applied below feature level 9, where some
//! definitions had other meanings.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use tagma_core::{
    ErrorKind,
    catalog::{ApplyDocuments, Catalog, SAFE_DEFAULTS_LEVEL},
    meanings::changes_of_tag,
    schema::TagDefinition,
};
use tagma_sql::analyse::summarize_tag;

use super::apply::random_request;
use crate::{
    error::{Error, Result},
    service::{Context, staging::staged::StagedCatalog},
};

/// Whether this node has found that no tag's SQL remains to be derived again.
#[derive(Default)]
struct TagsRederived(AtomicBool);

/// One pass of the leader's job: commits new SQL for the tags whose stored SQL has an old meaning.
///
/// # Errors
/// The entry was not committed, or a definition has changed meanwhile.
pub(crate) async fn rederive_level_8_tags(context: &Context) -> Result<()> {
    let catalog = context.catalog();
    let done = context.state::<TagsRederived>();
    if catalog.level < SAFE_DEFAULTS_LEVEL || done.0.load(Relaxed) {
        return Ok(());
    }
    let planned = Some(catalog.defined);
    // The SQL parser needs the large stack of the SQL threads.
    let found = context.sql.run(async move { rederived(&catalog) }).await;
    let rederived_tags = found.map_err(|broken| Error::wrap(ErrorKind::Internal, &broken))?;
    if rederived_tags.is_empty() {
        done.0.store(true, Relaxed);
        return Ok(());
    }
    let documents = ApplyDocuments {
        rederived_tags,
        planned,
        ..ApplyDocuments::default()
    };
    context
        .sequencer
        .define(documents, random_request())
        .await?;
    Ok(())
}

/// The tags whose stored SQL has an old meaning, with their new SQL.
fn rederived(catalog: &Catalog) -> Vec<TagDefinition> {
    let zone = catalog.zone_at(catalog.applied);
    let nothing = ApplyDocuments::default();
    let staged = StagedCatalog::new(catalog, &nothing, zone);
    let tags = catalog.tags.values();
    let mut found = Vec::new();
    for stored in tags.filter_map(|tag| tag.definitions.current()) {
        // The expansion of an event also changes, if its dates are in another zone than the tag.
        if stored.events.is_empty()
            && changes_of_tag(stored, &summarize_tag(stored), &staged, zone).is_empty()
        {
            continue;
        }
        let mut tag = stored.clone();
        let problems = staged.expand_tags(std::slice::from_mut(&mut tag));
        if problems.is_empty() && tag != *stored {
            found.push(tag);
        }
    }
    found
}
