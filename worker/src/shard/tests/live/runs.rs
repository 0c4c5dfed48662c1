//! Tags of every kind, and the coordinator's part: their jobs, recipes and version keys.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::catalog::JobId;
use tagma_core::document::{Document, parse_documents_with};
use tagma_core::job::{EARLIER_VERSION_PREFIX, RulePlan, ShardPlan, TagJobSpec, TagManifestEntry};
use tagma_core::live::{InputVersion, LiveRecipe, VersionKey};
use tagma_core::schema::{Name, TableSchema, TagDefinition};
use tagma_core::segment::{Scope, TagSlot, bind_many};
use tagma_core::{AsOf, LogIndex, ShardEpoch, TagVersion};
use tagma_engine::section::SectionFormat;
use tagma_store::Store;

use super::history::tables;
use crate::exec::{JobOf, Pack};
use crate::testing::{manifest_entry, name, store_tag_manifest};

/// The only tag that is not live.
pub(super) const STORED: &str = "stored";

/// The tag that is published in the format used below feature level 6.
const OLD_FORMAT: &str = "old_format";

const TAGS: &str = "
{tag: stored, aggregate: {table: orders, function: count}}
---
tag: old_format
kind: int
sql: SELECT oneid, last_value(amount ORDER BY ts) AS value FROM orders GROUP BY oneid
---
{tag: card_level, kind: category, source: cards.what}
---
{tag: card_note, kind: text, source: cards.what}
---
{tag: spend, aggregate: {table: orders, days: 3, function: sum, column: amount}}
---
tag: tier
aggregate:
  table: orders
  function: count
  include_zero: true
  bins: [{below: 1, value: never}, {below: 3, value: seldom}, {value: often}]
---
{tag: days_idle, last: {table: orders, value: days_since}}
---
{tag: first_amount, first: {table: orders, column: amount}}
---
{tag: favorites, preference: {table: orders, column: what, top: 2}}
---
{tag: rfm_class, rfm: {table: orders, amount: amount, recency: 1, frequency: 2, monetary: 8}}
---
{tag: ticket_total, aggregate: {table: tickets, function: sum, column: amount}}
---
tag: top_claim
kind: int
on_missing: keep_last
sql: SELECT oneid, max(amount) AS value FROM claims WHERE what <> 'gift' GROUP BY oneid
---
{tag: claim_total, aggregate: {table: claims, function: sum, column: amount}}
---
tag: list_price
kind: int
sql: >
  SELECT o.oneid, sum(p.amount) AS value FROM orders o JOIN prices p ON p.what = o.what
  WHERE p.amount >= (SELECT min(amount) FROM prices) GROUP BY o.oneid
---
tag: stage
kind: category
rules:
  - {when: days_idle <= 1 AND spend >= 5, value: active}
  - {when: \"EXISTS (SELECT 1 FROM tickets WHERE amount > 5)\", value: waiting}
  - {when: stored >= 2, value: lapsed}
  - {when: days_idle IS NULL, value: prospect}
---
tag: label
kind: category
sql: SELECT oneid, stage || '/' || coalesce(card_level, '-') AS value FROM people
";

/// The tags that `tag` reads directly.
fn inputs(tag: &Name) -> BTreeSet<Name> {
    let names: &[&str] = match tag.as_str() {
        "stage" => &["days_idle", "spend", STORED],
        "label" => &["stage", "card_level"],
        _ => &[],
    };
    names.iter().copied().map(name).collect()
}

#[derive(Clone)]
struct Version {
    manifest: String,
    since: u64,
    as_of: AsOf,
}

/// The definitions, and all published versions.
pub(super) struct Catalog {
    pub(super) tags: Vec<TagDefinition>,
    versions: BTreeMap<Name, Vec<Version>>,
}

impl Scope for Catalog {
    fn tag(&self, tag: &str) -> Option<TagSlot> {
        self.tags
            .iter()
            .find(|one| one.name.as_str() == tag)
            .map(slot)
    }

    fn table(&self, table: &str) -> Option<TableSchema> {
        tables().into_iter().find(|one| one.name.as_str() == table)
    }

    fn table_names(&self) -> Vec<String> {
        Vec::new()
    }
}

pub(super) fn slot(tag: &TagDefinition) -> TagSlot {
    TagSlot {
        name: tag.name.clone(),
        kind: tag.kind,
        version: Some(TagVersion(1)),
    }
}

impl Catalog {
    pub(super) fn new() -> Self {
        let documents = parse_documents_with(TAGS, "tags.yaml", &tables()).expect("valid tags");
        let tags = documents.into_iter().map(|document| match document {
            Document::Tag(tag) => tag,
            other => panic!("{other:?} is no tag"),
        });
        Self {
            tags: tags.collect(),
            versions: BTreeMap::new(),
        }
    }

    fn version(&self, tag: &Name, index: u64) -> Option<&Version> {
        let mut versions = self.versions.get(tag)?.iter();
        versions.rfind(|version| version.since <= index)
    }

    /// The version key that a request at `index` sends for a tag.
    pub(super) fn key(&self, tag: &Name, index: u64) -> String {
        let Some(own) = self.version(tag, index) else {
            return String::new();
        };
        let mut key = VersionKey {
            manifest: own.manifest.clone(),
            inputs: BTreeMap::new(),
        };
        let mut open = Vec::from_iter(inputs(tag));
        while let Some(input) = open.pop() {
            open.extend(inputs(&input));
            let version = self.version(&input, index).expect("it was run first");
            let (manifest, since) = (version.manifest.clone(), LogIndex(version.since));
            key.inputs.insert(input, InputVersion { manifest, since });
        }
        key.to_string()
    }

    /// A run of some tags at `index`, each with its `now()`.
    pub(super) fn job(&self, tags: Vec<(TagDefinition, AsOf)>, index: u64) -> JobOf {
        let mut spec = TagJobSpec {
            tables: tables(),
            published: self.tags.iter().map(slot).collect(),
            zone: "UTC".to_owned(),
            ..TagJobSpec::default()
        };
        for (mut tag, as_of) in tags {
            tag.live = tag.name.as_str() == OLD_FORMAT;
            if tag.has_conditions() {
                spec.rules.push(self.bound(&tag, as_of));
            }
            spec.live_as_of.insert(tag.name.clone(), as_of);
            spec.tags.push(tag);
        }
        JobOf {
            job: JobId(index),
            epoch: ShardEpoch(1),
            as_of: AsOf(0),
            manifests: Vec::from_iter(self.tags.iter().map(|tag| self.key(&tag.name, index))),
            spec,
            format: SectionFormat::Compact,
            local_shards: 1,
        }
    }

    /// A run of all live tags at `index` with the `now()` of their versions, which gives the
    /// expected values. It reads other versions only as they were published.
    pub(super) fn reference_job(&self, index: u64) -> JobOf {
        let live = self.tags.iter().filter(|tag| tag.name.as_str() != STORED);
        let version = |tag: &TagDefinition| self.version(&tag.name, index).expect("published");
        let tags = live.map(|tag| (tag.clone(), version(tag).as_of));
        let mut job = self.job(tags.collect(), index);
        job.spec.tags.iter_mut().for_each(|tag| tag.live = false);
        let as_published = |tag| format!("{EARLIER_VERSION_PREFIX}{}", version(tag).manifest);
        job.manifests = self.tags.iter().map(as_published).collect();
        job
    }

    fn bound(&self, tag: &TagDefinition, as_of: AsOf) -> RulePlan {
        let conditions = Vec::from_iter(tag.conditions());
        let bound = bind_many(&conditions, self, as_of, "UTC").expect("valid rules");
        RulePlan {
            tag: tag.name.clone(),
            conditions: ShardPlan {
                predicates: bound.predicates,
                tags: bound.tags,
                rows: bound.rows,
                as_of,
                within: None,
            },
            model: None,
            scoring: Vec::new(),
        }
    }

    /// Makes the results of `job` the newest versions from `since` on.
    pub(super) fn publish(&mut self, job: &JobOf, manifest: &str, since: u64) {
        for (tag, as_of) in &job.spec.live_as_of {
            self.versions.entry(tag.clone()).or_default().push(Version {
                manifest: manifest.to_owned(),
                since,
                as_of: *as_of,
            });
        }
    }
}

fn recipe(job: &JobOf, tag: &TagDefinition) -> Option<LiveRecipe> {
    let (spec, is_named) = (&job.spec, |other: &Name| tag.sql.contains(other.as_str()));
    let (mut tables, mut columns) = (spec.tables.clone(), spec.people_columns(&tag.name));
    tables.retain(|table| is_named(&table.name));
    columns.retain(|(column, _)| is_named(column));
    let recipe = LiveRecipe {
        index: LogIndex(job.job.0),
        as_of: spec.live_as_of[&tag.name],
        zone: spec.zone.clone(),
        tag: tag.clone(),
        rules: spec.rules.iter().find(|one| one.tag == tag.name).cloned(),
        tables,
        columns,
        inputs: inputs(&tag.name),
    };
    (![STORED, OLD_FORMAT].contains(&tag.name.as_str())).then_some(recipe)
}

/// Stores the manifest of a run, and returns its key. `spoil` may put a bug into each recipe.
pub(super) async fn store_manifest(
    store: &Store,
    job: &JobOf,
    pack: &Pack,
    spoil: fn(&mut LiveRecipe),
) -> String {
    let results = job.spec.tags.iter().zip(&pack.result.tags);
    let entries = results.map(|(tag, result)| {
        let mut recipe = recipe(job, tag);
        recipe.iter_mut().for_each(spoil);
        TagManifestEntry {
            recipe: recipe.map(Box::new),
            ..manifest_entry(pack, result, tag.kind)
        }
    });
    store_tag_manifest(store, entries.collect()).await
}
