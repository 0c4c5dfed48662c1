//! The messages that coordinators and workers exchange about plans and tag runs, encoded with
//! [`crate::catalog::codec`].

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::{
    catalog::SectionRef,
    id::{AsOf, PeopleList, ShardId, TagVersion},
    insight::lookalike::Model,
    limits::{TOP_VALUES_MAX, TOP_VALUES_PER_SHARD},
    live::{LiveBase, LiveRecipe},
    schema::{Name, TableSchema, TagDefinition, TagKind},
    segment::{Predicate, RowPlan, TagSlot},
    value::Value,
};

/// Bound predicates that share one list of tags.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardPlan {
    /// At least one.
    pub predicates: Vec<Predicate>,
    /// Tags that they read.
    pub tags: Vec<TagSlot>,
    /// Their row subqueries.
    #[serde(default)]
    pub rows: RowPlan,
    /// The value of `now()`.
    pub as_of: AsOf,
    /// The caller's row scope. Other people are not evaluated, so they cannot cause an error.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub within: Option<Predicate>,
}

impl ShardPlan {
    /// A plan that reads no rows and has no row scope.
    pub fn new(predicates: Vec<Predicate>, tags: Vec<TagSlot>, as_of: AsOf) -> Self {
        Self {
            predicates,
            tags,
            rows: RowPlan::default(),
            as_of,
            within: None,
        }
    }
}

/// What a worker needs in order to compute tags of one shard.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TagJobSpec {
    /// The tags to compute, as defined at the job's index.
    pub tags: Vec<TagDefinition>,
    /// Every table at the job's index.
    pub tables: Vec<TableSchema>,
    /// Every tag defined at the job's index, as a column of `people`.
    pub published: Vec<TagSlot>,
    /// The cluster's default zone.
    pub zone: String,
    /// The conditions of each rule tag, bound at the job's index.
    #[serde(default)]
    pub rules: Vec<RulePlan>,
    /// Global tags whose values are already computed.
    #[serde(default)]
    pub given: Vec<GivenTag>,
    /// For each tag that may not read all delivery outcomes, the filtered schema of the outcomes
    /// table.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub filtered_tables: BTreeMap<Name, TableSchema>,
    /// Stored sections of this shard to rewrite. A job that has any computes no tags.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rewrites: Vec<SectionRewrite>,
    /// The `now()` of each live tag, in place of the job's.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub live_as_of: BTreeMap<Name, AsOf>,
}

/// A stored tag section to write again, without the values of erased people.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SectionRewrite {
    /// The tag.
    pub tag: Name,
    /// Where the section is stored.
    pub source: PackSection,
    /// Other people of the shard whose values are dropped.
    pub without: PeopleList,
}

impl TagJobSpec {
    /// The columns of `people` for the SQL of `reader`. Other tags of the run have their new kinds;
    /// the reader itself and all other tags have their published kinds.
    pub fn people_columns(&self, reader: &Name) -> Vec<(Name, TagKind)> {
        let others = self.tags.iter().filter(|tag| tag.name != *reader);
        let new: BTreeMap<&Name, TagKind> = others.map(|tag| (&tag.name, tag.kind)).collect();
        let kind = |slot: &TagSlot| new.get(&slot.name).copied().unwrap_or(slot.kind);
        let columns = self.published.iter();
        columns
            .map(|slot| (slot.name.clone(), kind(slot)))
            .collect()
    }
}

/// The precomputed values of a global tag, whose SQL needs data from all shards.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GivenTag {
    /// The tag.
    pub tag: Name,
    /// The keys of the objects that hold the values, each with its shard, in the order of OneIDs. A
    /// shard may have several objects or none.
    pub rows: Vec<(ShardId, String)>,
}

/// A global SQL query with everything needed to plan it, so that every shard derives the same plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SqlQuestion {
    /// One SELECT.
    pub sql: String,
    /// The time zone of the SQL.
    pub zone: String,
    /// The cluster's zone, for tables that name none.
    pub cluster_zone: String,
    /// The value of `now()`.
    pub as_of: AsOf,
    /// Every table at the index.
    pub tables: Vec<TableSchema>,
    /// Every tag defined at the index, as a column of `people`.
    pub published: Vec<TagSlot>,
    /// The kind of the tag, if the query computes one.
    pub tag: Option<TagKind>,
    /// The caller's row scope, which limits the rows that the query sees; `None`: all people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub within: Option<SqlRowScope>,
    /// Always true. Without it, a worker of version 0.5.0 would plan table-wide keys per person.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_scan_fallback: bool,
    /// Those of `tables` whose rows are the members of a saved segment.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub segments: Vec<(Name, SqlRowScope)>,
    /// The descriptions that SQL clients see as table and column comments, by `table` or
    /// `table.column`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub comments: BTreeMap<String, String>,
    /// The class whose threads and memory the query uses. Version 0.3.0 neither sends nor reads
    /// this.
    #[serde(default)]
    pub workload: Workload,
}

/// A class of SQL work that has its own threads and its own share of memory.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Workload {
    /// Reads of single people, and updates of live tags.
    Serving,
    /// Tag runs, sends, and the other scans that Tagma plans itself.
    #[default]
    Batch,
    /// Statements from clients. They use the resources that the other two classes leave free.
    AdHoc,
}

/// A caller's row scope, which each shard evaluates before it runs SQL.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SqlRowScope {
    /// A plan with one predicate, in which static lists are replaced by their people.
    pub plan: ShardPlan,
    /// The manifest key of each of the plan's tags; empty for a tag that was never published.
    pub tag_manifests: Vec<String>,
}

/// Marks the manifest key of a version that is not the newest. Workers read its values as they
/// were published, even if the tag is live.
pub const EARLIER_VERSION_PREFIX: &str = "earlier:";

/// The bound conditions of a rule tag, a lookalike tag or a predicted tag.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RulePlan {
    /// The tag.
    pub tag: Name,
    /// A predicate per rule.
    pub conditions: ShardPlan,
    /// The trained model of a lookalike tag. The first predicate then has the people to score.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub model: Option<Model>,
    /// The encoded scan that scores a predicted tag. Empty: it has no model, and gets no values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub scoring: Vec<u8>,
}

/// A worker's result of a job for one shard: one result per tag, in the spec's order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardJobResult {
    /// People alive in the shard at the job's index.
    pub population: u64,
    /// One result per tag.
    pub tags: Vec<TagSectionResult>,
}

/// A tag's section of one shard.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TagSectionResult {
    /// The tag.
    pub name: Name,
    /// Key of the pack that contains the section. Empty in responses of early versions, which write
    /// only one pack.
    #[serde(default)]
    pub pack: String,
    /// The section's location in the pack.
    pub section: SectionRef,
    /// Statistics of the section's values.
    pub stats: TagStats,
    /// For a live tag, the base from which its values are updated incrementally.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live: Option<LiveBase>,
    /// For a live tag of first or last values, the location of their row times in the pack.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moments: Option<SectionRef>,
}

/// Statistics of a tag's values.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TagStats {
    /// People with a value.
    pub rows: u64,
    /// The minimum value.
    pub min: Option<Value>,
    /// The maximum value.
    pub max: Option<Value>,
    /// The most frequent values of a bool, category or set, by count and then value. At most
    /// [`TOP_VALUES_MAX`] overall, or [`TOP_VALUES_PER_SHARD`] for one shard.
    pub top: Vec<(Value, u64)>,
    /// The nine deciles of numbers, dates and timestamps: the k-th is the smallest value that k
    /// tenths of the people do not exceed. A shard reports its own, which bound those of all
    /// people; older workers report none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deciles: Vec<Value>,
    /// For a rule tag, how many people matched no rule or several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rules: Option<RuleStats>,
    /// For a live tag, the number of people left without a value because it does not fit the tag's
    /// kind, if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unfit: Option<u64>,
}

/// How many people a tag's rules left unmatched, or matched more than once.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuleStats {
    /// People for whom no rule holds.
    pub unmatched: u64,
    /// People for whom several rules hold.
    pub overlapping: u64,
}

/// The object that a publish entry refers to, which lists every shard's sections.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TagManifest {
    /// One per tag of the run.
    pub tags: Vec<TagManifestEntry>,
}

/// A tag's sections over all shards.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TagManifestEntry {
    /// The tag.
    pub name: Name,
    /// Its kind.
    pub kind: TagKind,
    /// Statistics over all shards.
    pub stats: TagStats,
    /// People alive at the source index.
    pub population: u64,
    /// Milliseconds from the start of the tag run to its publication.
    pub duration_ms: u64,
    /// The tag's section in each shard, in ascending order of shards.
    pub shards: Vec<PackSection>,
    /// For a live tag, the base from which its values are updated incrementally.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live: Option<LiveBase>,
    /// How workers update the values of a live tag. It replaces `live`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recipe: Option<Box<LiveRecipe>>,
    /// What the values were computed from.
    #[serde(default)]
    pub inputs: TagInputs,
    /// The encoded model of a predicted tag, with its report.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub model: Vec<u8>,
}

/// What a tag's SQL or rules read, by name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TagInputs {
    /// Tables, as they were at the run's index.
    pub tables: BTreeSet<Name>,
    /// Tags with the version read; `None`: the one of the same run, or none at all.
    pub tags: BTreeMap<Name, Option<TagVersion>>,
    /// Hex digest of everything except rows and people that determines the values. Empty: a later
    /// run cannot reuse them.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub fingerprint: String,
}

/// The location of one shard's section of a tag, in a pack object.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackSection {
    /// The shard.
    pub shard: ShardId,
    /// The pack's key.
    pub pack: String,
    /// The section's location in the pack.
    pub section: SectionRef,
    /// For a live tag of first or last values, the location of their row times in the pack.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moments: Option<SectionRef>,
}

impl TagSectionResult {
    /// The section's manifest entry. `only` is the pack to use if this result names none.
    pub fn placed(&self, shard: ShardId, only: &str) -> PackSection {
        let pack = match self.pack.as_str() {
            "" => only,
            own => own,
        };
        PackSection {
            shard,
            pack: pack.to_owned(),
            section: self.section,
            moments: self.moments,
        }
    }
}

impl TagStats {
    /// Statistics over all shards, which are disjoint.
    pub fn of_shards(shards: &[Self]) -> Self {
        let least = shards.iter().filter_map(|shard| shard.min.as_ref()).min();
        let greatest = shards.iter().filter_map(|shard| shard.max.as_ref()).max();
        let rules = shards.iter().filter_map(|shard| shard.rules);
        Self {
            rows: shards.iter().map(|shard| shard.rows).sum(),
            min: least.cloned(),
            max: greatest.cloned(),
            top: most_frequent(shards),
            deciles: Vec::new(),
            unfit: shards
                .iter()
                .filter_map(|shard| shard.unfit)
                .reduce(u64::saturating_add),
            rules: rules.reduce(|a, b| RuleStats {
                unmatched: a.unmatched + b.unmatched,
                overlapping: a.overlapping + b.overlapping,
            }),
        }
    }
}

/// The most frequent values whose total count is known exactly. A shard whose list is full may have
/// omitted values, so a value that is missing from such a list has an unknown total.
fn most_frequent(shards: &[TagStats]) -> Vec<(Value, u64)> {
    let has_others = |shard: &TagStats| shard.top.len() >= TOP_VALUES_PER_SHARD;
    let with_others = shards.iter().filter(|shard| has_others(shard)).count();
    // Per value: its people, and the number of shards with a full list that report it.
    let mut told: BTreeMap<&Value, (u64, usize)> = BTreeMap::new();
    for shard in shards {
        for (value, people) in &shard.top {
            let (sum, by) = told.entry(value).or_default();
            *sum += people;
            *by += usize::from(has_others(shard));
        }
    }
    let known = told.into_iter().filter(|(_, (_, by))| *by == with_others);
    let mut top: Vec<(Value, u64)> = known
        .map(|(value, (people, _))| (value.clone(), people))
        .collect();
    top.sort_by(|a, b| b.1.cmp(&a.1).then_with(|| a.0.cmp(&b.0)));
    top.truncate(TOP_VALUES_MAX);
    top
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::codec;

    #[test]
    fn the_most_frequent_values_have_their_exact_numbers() {
        let value = |number: u64| Value::Int(number.into());
        let stats = |top| TagStats {
            rows: 7,
            top,
            ..TagStats::default()
        };
        let told = 0..TOP_VALUES_PER_SHARD as u64;
        let first: Vec<_> = told.map(|n| (value(n), 5_000 - n)).collect();
        // The second shard omits value 1 instead of 3,000; the third reports all its values.
        let mut second = first.clone();
        second[1].0 = value(3_000);
        let third = vec![(value(4_000), 9_999), (value(2), 3)];
        let all = TagStats::of_shards(&[stats(first), stats(second), stats(third)]);
        assert_eq!((all.rows, all.top.len()), (21, TOP_VALUES_MAX));
        let expected = [(value(0), 10_000), (value(2), 9_999), (value(3), 9_994)];
        assert_eq!(all.top[..3], expected);
    }

    #[test]
    fn wide_numbers_survive_the_codec() {
        let stats = TagStats {
            rows: 3,
            min: Some(Value::Int(i128::MIN)),
            max: Some(Value::Decimal {
                unscaled: i128::MAX,
                scale: 38,
            }),
            top: vec![(Value::Text("上海".into()), 2)],
            deciles: vec![Value::Int(7)],
            rules: None,
            unfit: None,
        };
        let bytes = codec::encode(&stats);
        assert_eq!(
            codec::decode::<TagStats>(&bytes, "stats").expect("round trip"),
            stats
        );
    }
}
