//! Which tags of a run are unchanged, so that their new versions can share the stored values.
//!
//! A tag's values depend on rows and people, whose changes the catalog records, and on everything
//! in its fingerprint. If anything is unknown, the tag is computed.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    LogIndex,
    catalog::{Catalog, JobId, Purpose, codec},
    job::{TagInputs, TagJobSpec},
    schema::{Name, TagDefinition},
    time::{local_date, zone},
};
use tagma_sql::analyse::summarize_tag;

use super::{
    inputs::{RunReads, TagReads},
    manifests::ManifestReader,
};
use crate::service::staging::derived_tables::is_named_in;

/// Compares the inputs of a run's tags with those of their current versions.
pub(super) struct ChangeDetector<'a> {
    pub(super) catalog: &'a Catalog,
    /// The log index of the run, which is also its job ID.
    pub(super) index: LogIndex,
    pub(super) job: &'a TagJobSpec,
    pub(super) reads: &'a RunReads,
}

impl ChangeDetector<'_> {
    /// The tags that need not be computed.
    pub(super) async fn unchanged(&self, manifests: &mut ManifestReader<'_>) -> BTreeSet<Name> {
        let (mut unchanged, none) = (BTreeSet::new(), BTreeSet::new());
        for tag in &self.job.tags {
            let version = self.catalog.version_at(tag.name.as_str(), self.index);
            let (Some(version), Some(reads)) = (version, self.reads.get(&tag.name)) else {
                continue;
            };
            let changes = &self.catalog.input_changes;
            if changes.any_after(version.source_index, &self.tables(tag, reads))
                || self.catalog.has_selected_version(tag.name.as_str())
                || self.is_failing(&tag.name)
                || reads.tags.iter().any(|input| self.is_failing(input))
            {
                continue;
            }
            // Computing the tag replaces a manifest that cannot be read.
            if let Some(fingerprint) = self.fingerprint(tag, reads, &none)
                && let Ok(entry) = manifests.entry(version).await
                && entry.inputs.fingerprint == fingerprint
            {
                unchanged.insert(tag.name.clone());
            }
        }
        self.without_dependents(unchanged)
    }

    /// Removes the tags that read, directly or not, a tag that the run computes.
    fn without_dependents(&self, mut unchanged: BTreeSet<Name>) -> BTreeSet<Name> {
        loop {
            let computed = self.computed(&unchanged);
            let before = unchanged.len();
            unchanged.retain(|tag| !self.reads[tag].tags.iter().any(|t| computed.contains(t)));
            if unchanged.len() == before {
                return unchanged;
            }
        }
    }

    fn computed(&self, skipped: &BTreeSet<Name>) -> BTreeSet<&Name> {
        let names = self.job.tags.iter().map(|tag| &tag.name);
        names.filter(|name| !skipped.contains(*name)).collect()
    }

    /// The lineage and the fingerprint of each tag that is not skipped, in the job's order.
    pub(super) fn inputs(&self, skipped: &BTreeSet<Name>) -> Vec<TagInputs> {
        let computed = self.computed(skipped);
        let tags = self.job.tags.iter();
        let tags = tags.filter(|tag| computed.contains(&tag.name));
        let inputs = tags.map(|tag| {
            let Some(reads) = self.reads.get(&tag.name) else {
                return TagInputs::default();
            };
            let versions = reads.tags.iter().map(|input| {
                let is_new = *input != tag.name && computed.contains(input);
                let published = self.catalog.version_at(input.as_str(), self.index);
                let version = published.filter(|_| !is_new).map(|one| one.version);
                (input.clone(), version)
            });
            TagInputs {
                tables: reads.tables.clone(),
                tags: versions.collect(),
                fingerprint: self.fingerprint(tag, reads, &computed).unwrap_or_default(),
            }
        });
        inputs.collect()
    }

    /// The tables whose rows can change a tag's values. A model chooses among all of them.
    fn tables(&self, tag: &TagDefinition, reads: &TagReads) -> BTreeSet<Name> {
        let stored = self
            .job
            .tables
            .iter()
            .filter(|one| one.derivation.is_none());
        let all = stored.map(|table| &table.name);
        let chosen =
            all.filter(|name| tag.model().is_some() && self.catalog.check_user_table(name).is_ok());
        chosen.chain(&reads.tables).cloned().collect()
    }

    fn is_failing(&self, tag: &Name) -> bool {
        self.catalog.failing_at(tag.as_str(), self.index).is_some()
    }

    /// Whether the values of a tag, as this run reads them, may change without a run.
    fn is_live(&self, tag: &Name) -> bool {
        let version = self.catalog.version_at(tag.as_str(), self.index);
        let defined = self.catalog.tag_at(tag.as_str(), self.index);
        version.is_some_and(|one| one.definition.live) || defined.is_some_and(|one| one.live)
    }

    /// A digest of the release, the time zone, the definition, the bound rules, the tables'
    /// schemas, the runs that computed the upstream tags and, for a model, the day. `None`: the
    /// values cannot be reused.
    fn fingerprint(
        &self,
        tag: &TagDefinition,
        reads: &TagReads,
        computed: &BTreeSet<&Name>,
    ) -> Option<String> {
        // The people who refuse personalization can change without a change of the tag's inputs.
        let refusals = self.catalog.refusals_revision(Purpose::Personalization);
        let has_refusals = refusals.is_some();
        if tag.live
            || reads.reads_clock
            || (has_refusals && tag.is_model_output(&summarize_tag(tag)))
            || reads.tags.iter().any(|input| self.is_live(input))
        {
            return None;
        }
        let upstream = reads.tags.iter().map(|input| {
            let published = self.catalog.version_at(input.as_str(), self.index);
            let is_new = *input != tag.name && computed.contains(input);
            let new = is_new.then_some(JobId(self.index.0));
            (input, new.or(published.map(|one| one.computed_by())))
        });
        let upstream: BTreeMap<&Name, Option<JobId>> = upstream.collect();
        let tables = self.tables(tag, reads).into_iter();
        let filtered = self.job.filtered_tables.get(&tag.name);
        let tables = tables.map(|name| {
            let filtered = filtered.filter(|table| table.name == name);
            filtered.or(self.catalog.table_at(name.as_str(), self.index))
        });
        let mut tables: Vec<_> = tables.collect::<Option<_>>()?;
        // The same SQL has another result if a business event derives a table differently.
        let derived = self
            .job
            .tables
            .iter()
            .filter(|one| one.derivation.is_some());
        tables.extend(derived.filter(|table| is_named_in(table, tag.executed_sql())));
        // The rules are hashed without `as_of` and their input tags' versions, which differ in
        // every run.
        let rules = self.job.rules.iter().find(|plan| plan.tag == tag.name);
        // A model reads the rows before the day of the run.
        let calendar = zone(tag.timezone.as_ref().unwrap_or(&self.job.zone)).ok()?;
        let day = tag.model().and(rules).map(|plan| plan.conditions.as_of.0);
        let day = day.map(|now| local_date(now, calendar)).transpose().ok()?;
        let rules = rules.map(|plan| {
            let conditions = &plan.conditions;
            let slots = Vec::from_iter(conditions.tags.iter().map(|slot| &slot.name));
            (&conditions.predicates, &conditions.rows, slots)
        });
        let release = env!("CARGO_PKG_VERSION");
        // These keys do not affect the values.
        let tag = TagDefinition {
            refresh: None,
            text: None,
            values: Vec::new(),
            ..tag.clone()
        };
        let parts = (release, &self.job.zone, tag, rules, tables, upstream, day);
        Some(blake3::hash(&codec::encode(&parts)).to_hex()[..32].to_owned())
    }
}
