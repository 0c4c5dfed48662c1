//! The day of a tag run: which rows and which versions of tags it reads.

use std::{collections::BTreeSet, sync::Arc};

use tagma_core::{
    catalog::{Catalog, Job, SAFE_DEFAULTS_LEVEL},
    schema::{Name, TagDefinition},
};

use super::inputs::RunReads;
use crate::{
    error::Result,
    service::{
        Context,
        read::{freshness::tag_graph, point::versions_on},
    },
};

/// The catalog as `job` reads it, and the tags to compute. A run for a past day reads the rows up
/// to its time and the versions of that day. A tag that reads itself reads the period before.
#[tagma_macros::boxed]
pub(super) async fn read_by_job(
    context: &Context,
    mut catalog: Arc<Catalog>,
    job: &Job,
) -> (Arc<Catalog>, Vec<TagDefinition>) {
    let mut tags = job.tags.clone();
    if catalog.level < SAFE_DEFAULTS_LEVEL {
        return (catalog, tags);
    }
    let graph = tag_graph(context, &catalog).await;
    let mut versions = Vec::new();
    if let Some(day) = job.past_day {
        versions = versions_on(context, &catalog, job.index, day).await;
        Arc::make_mut(&mut catalog).limit_rows(Some(job.as_of));
        // The values of a past day do not follow new rows.
        for tag in &mut tags {
            tag.live = false;
        }
    }
    for tag in tags.iter().filter(|tag| graph.reads_itself(&tag.name)) {
        let before = catalog.version_before(tag, job.index, job.as_of);
        versions.push((tag.name.clone(), before));
    }
    if !versions.is_empty() {
        Arc::make_mut(&mut catalog).select_versions(&versions);
    }
    (catalog, tags)
}

/// Checks that the published versions which `tags` read exist for the run's day.
///
/// # Errors
/// NotFound, with the command that computes one.
pub(super) fn require_inputs(
    catalog: &Catalog,
    tags: &[TagDefinition],
    reads: &RunReads,
) -> Result<()> {
    let computed: BTreeSet<&Name> = tags.iter().map(|tag| &tag.name).collect();
    for (reader, reads) in reads {
        let is_published = |input: &&Name| *input == reader || !computed.contains(*input);
        catalog.require_day(reads.tags.iter().filter(is_published))?;
    }
    Ok(())
}
