//! The objects that a backup must copy, and the initial catalog of a restored cluster.
//!
//! This module lists only the objects that the catalog references directly. Some of them reference
//! further objects, but reading them is left to the modules that own their formats.

use std::collections::BTreeMap;

use imbl::OrdMap;

use super::{
    history::History,
    objects::{CheckpointRef, ObjectRef},
    scaling::ClusterSize,
    state::Catalog,
    worker::Assignment,
};
use crate::id::ShardId;

/// An object that the catalog references.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NamedObject {
    /// The object.
    pub object: ObjectRef,
    /// The other objects that it references.
    pub names: Names,
}

/// The kind of objects that an object references.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Names {
    /// It references no other object.
    Nothing,
    /// The runs of a shard: the object is that shard's manifest.
    Runs(ShardId),
    /// The map files of an identity checkpoint.
    MapFiles(CheckpointRef),
    /// The packs of a tag run: the object is a [`crate::job::TagManifest`].
    Packs,
}

impl Catalog {
    /// Every object that the catalog references, without duplicates and sorted by key. Together
    /// with the objects that they reference, they hold all data readable at [`Catalog::applied`].
    pub fn named_objects(&self) -> Vec<NamedObject> {
        let journal = self.journal.values();
        let journal = journal.map(|entry| (&entry.object, Names::Nothing));
        let lists = self.lists.values().flat_map(History::iter);
        let lists = lists.filter_map(|(_, list)| Some((&list?.entries, Names::Nothing)));
        let shards = self.shards.iter().filter_map(|(shard, assignment)| {
            let manifest = assignment.manifest.as_ref()?;
            Some((&manifest.object, Names::Runs(*shard)))
        });
        let identity = self.checkpoint.iter();
        let identity = identity.map(|stands| (&stands.object, Names::MapFiles(stands.clone())));
        let versions = self.tags.values().flat_map(|tag| &tag.versions);
        let versions = versions.map(|published| (&published.manifest, Names::Packs));
        let records = self.records.values().flat_map(|record| &record.objects);
        let records = records.map(|object| (object, Names::Nothing));
        let all = journal.chain(lists).chain(shards).chain(identity);
        let mut by_key: BTreeMap<&str, NamedObject> = BTreeMap::new();
        for (object, names) in all.chain(versions).chain(records) {
            let named = NamedObject {
                object: object.clone(),
                names,
            };
            by_key.insert(&object.key, named);
        }
        by_key.into_values().collect()
    }

    /// This state as the initial catalog of a new cluster, without the old cluster's nodes, shard
    /// placement and open backups. Indexes, terms and epochs continue, so no object key is reused.
    /// Coordinator IDs restart, which is safe because the old nodes have another cluster ID.
    #[must_use]
    pub fn restored(&self, cluster_id: &str) -> Self {
        let mut restored = self.clone();
        if let Some(cluster) = &mut restored.cluster {
            cluster_id.clone_into(&mut cluster.cluster_id);
        }
        restored.workers = OrdMap::new();
        restored.backups = OrdMap::new();
        restored.coordinators = OrdMap::new();
        restored.size = ClusterSize::default();
        let shards = self.shards.iter().map(|(shard, assignment)| {
            let homeless = Assignment {
                owner: None,
                replicas: Vec::new(),
                ..assignment.clone()
            };
            (*shard, homeless)
        });
        restored.shards = shards.collect();
        restored
    }
}
