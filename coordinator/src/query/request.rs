//! A query as it is sent to workers: bound, encoded once, and fixed to one index.

use bytes::Bytes;
use tagma_core::{
    LogIndex, ShardEpoch, ShardId,
    catalog::{Catalog, codec},
    job::ShardPlan,
    known_bug,
};

use super::calls::ShardRead;
use crate::lists::HeldPeople;

/// The maximum number of tags in a plan that counts as cheap. Loading more can take seconds.
pub(super) const CHEAP_TAGS_MAX: usize = 64;

/// A bound query at an index.
#[derive(Debug, Clone)]
pub(crate) struct Question {
    /// The cluster's name.
    pub(crate) cluster_id: String,
    /// The index to read at.
    pub(crate) index: LogIndex,
    plan: Bytes,
    tag_manifests: Vec<String>,
    /// Sets of people that the plan refers to by name, which a worker may not have cached yet.
    pub(super) held: Vec<HeldPeople>,
    /// Whether it reads rows or many tags, which can take a healthy worker seconds.
    pub(super) is_expensive: bool,
    /// Whether it reads a live tag, which a worker may first have to update for a large load.
    pub(super) has_live_tags: bool,
}

impl Question {
    /// A query for `plan`, with the tag versions that `catalog` has at `index`.
    pub(crate) fn new(catalog: &Catalog, index: LogIndex, plan: &ShardPlan) -> Self {
        let manifests = plan.tags.iter().map(|slot| {
            if known_bug("bug.reads_newest_versions") {
                let newest = catalog.version_at(slot.name.as_str(), catalog.applied);
                return newest.map_or_else(String::new, |newest| newest.manifest.key.clone());
            }
            catalog.manifest_of(slot, index)
        });
        let has_live_tags = plan.tags.iter().any(|slot| {
            let version = catalog.version_at(slot.name.as_str(), index);
            version.is_some_and(|version| version.live.is_some())
        });
        Self {
            has_live_tags,
            ..Self::over(catalog.cluster_id(), index, plan, manifests.collect())
        }
    }

    /// Attaches the sets of people that the plan refers to by name.
    #[must_use]
    pub(crate) fn naming(self, held: &[HeldPeople]) -> Self {
        let held = held.to_vec();
        Self { held, ..self }
    }

    /// A query for `plan` over tag versions that need not be published. `tag_manifests` has one
    /// manifest key for each tag of the plan.
    pub(crate) fn over(
        cluster_id: &str,
        index: LogIndex,
        plan: &ShardPlan,
        tag_manifests: Vec<String>,
    ) -> Self {
        Self {
            cluster_id: cluster_id.to_owned(),
            index,
            plan: codec::encode(plan).into(),
            tag_manifests,
            held: Vec::new(),
            is_expensive: !plan.rows.sources.is_empty() || plan.tags.len() > CHEAP_TAGS_MAX,
            has_live_tags: false,
        }
    }

    /// The request to one worker, for the given shards.
    pub(super) fn to(&self, shards: Vec<(ShardId, ShardEpoch)>) -> ShardRead {
        ShardRead {
            cluster_id: self.cluster_id.clone(),
            index: self.index,
            shards,
            plan: self.plan.clone(),
            tag_manifests: self.tag_manifests.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use tagma_core::{
        AsOf, TagVersion,
        catalog::{LiveDependencies, ObjectRef, Published, TagState},
        schema::{Name, TagDefinition, TagKind},
        segment::{Predicate, RowPlan, TagSlot},
    };

    use super::*;

    #[test]
    fn tags_are_read_in_the_version_of_the_index() {
        let name = Name::new("vip").expect("a name");
        let published = |version: u64, index: u64| Published {
            version: TagVersion(version),
            index: LogIndex(index),
            source_index: LogIndex(index - 1),
            as_of: AsOf(0),
            manifest: ObjectRef {
                key: format!("version-{version}"),
                bytes: 1,
            },
            definition: TagDefinition::new(name.clone(), TagKind::Bool, ""),
            rows: 1,
            rolled_back_to: None,
            reused: None,
            live: (version == 2).then(LiveDependencies::default),
            model_inputs: Vec::new(),
            past_day: None,
        };
        let tag = TagState {
            versions: [published(1, 5), published(2, 8)].into_iter().collect(),
            ..TagState::default()
        };
        let mut catalog = Catalog {
            applied: LogIndex(9),
            ..Catalog::default()
        };
        catalog.tags.insert(name.clone(), tag);
        let plan = ShardPlan {
            predicates: vec![Predicate::All],
            tags: vec![TagSlot {
                name,
                kind: TagKind::Bool,
                version: None,
            }],
            rows: RowPlan::default(),
            as_of: AsOf(0),
            within: None,
        };
        for (index, manifest) in [
            (4, ""),
            (5, "version-1"),
            (7, "version-1"),
            (8, "version-2"),
        ] {
            let question = Question::new(&catalog, LogIndex(index), &plan);
            assert_eq!(question.tag_manifests, [manifest], "at {index}");
            assert_eq!(question.has_live_tags, index == 8, "at {index}");
        }
    }

    #[cfg(feature = "failpoints")]
    #[test]
    fn known_bug_newest_versions_read_is_found() {
        let test = tags_are_read_in_the_version_of_the_index;
        known_bug::is_found("bug.reads_newest_versions", test);
    }
}
