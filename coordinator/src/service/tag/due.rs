//! Chooses the next scheduled tag run, so that a tag runs after the due tags that it reads.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    catalog::Catalog,
    schedule::{DueRun, agenda, awaited, first_free},
    schema::{Name, TagDefinition},
};

use super::{
    super::Context,
    inputs::{job_spec, run_reads},
};
use crate::{
    clock::now_micros, error::Result, query::CatalogScope, service::staging::tag_rules::rule_plans,
};

/// Finds the scheduled tag runs that are due.
pub(crate) struct DueTags {
    context: Context,
}

impl DueTags {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// The next run to start; `None` if nothing is due, or all due runs wait for a run in progress.
    ///
    /// # Errors
    /// Unavailable before there is a cluster.
    pub(crate) async fn next(&self) -> Result<Option<DueRun>> {
        let catalog = self.context.catalog();
        let mut due = agenda(&catalog, now_micros());
        let awaited = awaited(&catalog, &due);
        let reads = match due.len() + awaited.len() {
            // A single run has nothing to wait for, so its inputs need not be planned.
            0 | 1 => BTreeMap::new(),
            _ => self.reads(&catalog, &due).await?,
        };
        let next = first_free(&due, &awaited, &reads);
        Ok(next.map(|next| due.swap_remove(next)))
    }

    /// The tags that each due tag reads.
    async fn reads(
        &self,
        catalog: &Catalog,
        due: &[DueRun],
    ) -> Result<BTreeMap<Name, BTreeSet<Name>>> {
        let zone = self.context.cluster()?.zone;
        let names = due.iter().flat_map(|run| &run.tags);
        let tags = names.filter_map(|tag| catalog.tag_at(tag.name.as_str(), catalog.applied));
        let tags: Vec<TagDefinition> = tags.cloned().collect();
        let scope = CatalogScope::new(catalog, catalog.applied, &zone);
        let as_of = tagma_core::AsOf(catalog.stamp);
        // A rule that cannot be bound any more reads nothing: its run reports the error.
        let plan = |tag| rule_plans(tag, &scope, as_of, &BTreeMap::new(), &zone);
        let rules = tags.chunks(1).flat_map(|tag| plan(tag).unwrap_or_default());
        let rules = rules.collect();
        let job = job_spec(catalog, catalog.applied, &zone, tags, rules);
        let reads = run_reads(&self.context.sql, &job).await?.into_iter();
        Ok(reads.map(|(name, reads)| (name, reads.tags)).collect())
    }
}
