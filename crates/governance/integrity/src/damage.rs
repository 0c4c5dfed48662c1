//! A corrupt or missing object, and the data that depends on it.

use tagma_core::{
    LogIndex, ShardId,
    catalog::{Catalog, NamedObject, Names, Published},
};

use crate::inventory::Reference;

/// What an object is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Kind {
    /// The rows and identity changes of a log entry.
    Journal(LogIndex),
    /// The people of a shard, and the list of its runs.
    ShardManifest(ShardId),
    /// Rows of a shard.
    Run(ShardId),
    /// An identity checkpoint, or one of its files.
    Identity,
    /// The manifest of a tag run, or one of its packs.
    Tags,
    /// The entries of a static list.
    List,
    /// Per-person state of a record, such as a delivery.
    Record,
    /// An entry of the erasure log.
    ErasureLog,
    /// The archive of the catalog and the log, as a whole.
    Archive,
    /// The marker that names the cluster of the store.
    Marker,
}

impl Kind {
    /// Its name in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// A referenced object that is corrupt or missing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Damage {
    /// Its key.
    pub key: String,
    /// What it is.
    pub kind: Kind,
    /// What is wrong with it.
    pub problem: String,
    /// A description of the data in it.
    pub content: String,
    /// The object in the catalog: this one, or the one that references it.
    pub root: NamedObject,
}

impl Damage {
    pub(crate) fn new(catalog: &Catalog, key: &str, reference: Reference, problem: String) -> Self {
        let (kind, content) = describe(catalog, key, &reference.root);
        Self {
            key: key.to_owned(),
            kind,
            problem,
            content: reference.content.unwrap_or(content),
            root: reference.root,
        }
    }

    /// The retained tag versions that depend on the object.
    pub fn versions<'a>(&self, catalog: &'a Catalog) -> Vec<&'a Published> {
        versions(catalog, &self.root)
    }

    /// The tags whose current version depends on the object.
    pub fn current_tags(&self, catalog: &Catalog) -> Vec<String> {
        let names = catalog.tags.keys();
        let current = names.filter_map(|name| catalog.version_at(name.as_str(), catalog.applied));
        let affected = current.filter(|version| version.manifest == self.root.object);
        affected
            .map(|one| one.definition.name.to_string())
            .collect()
    }

    /// The first index whose queries do not read this object of tags or of a list. `None` if
    /// current queries read it.
    pub fn replaced_at(&self, catalog: &Catalog) -> Option<LogIndex> {
        let object = &self.root.object;
        let mut last = LogIndex::ZERO;
        for version in self.versions(catalog) {
            let tag = catalog.tags.get(&version.definition.name)?;
            if version.is_backfill() {
                last = last.max(version.index);
                continue;
            }
            let is_next = |one: &&Published| one.index > version.index && !one.is_backfill();
            let next = tag.versions.iter().find(is_next);
            let deleted = tag
                .definitions
                .current()
                .is_none()
                .then_some(catalog.applied);
            last = last.max(next.map(|one| one.index).or(deleted)?);
        }
        for history in catalog.lists.values() {
            let mut next = None;
            for (index, list) in history.iter().rev() {
                if list.is_some_and(|list| list.entries == *object) {
                    last = last.max(next?);
                }
                next = Some(index);
            }
        }
        Some(last)
    }
}

fn versions<'a>(catalog: &'a Catalog, root: &NamedObject) -> Vec<&'a Published> {
    let all = catalog.tags.values().flat_map(|tag| &tag.versions);
    all.filter(|one| one.manifest == root.object).collect()
}

fn describe(catalog: &Catalog, key: &str, root: &NamedObject) -> (Kind, String) {
    match root.names {
        Names::Runs(shard) if root.object.key == key => {
            let content = format!("the people of shard {shard}, and the list of its runs");
            (Kind::ShardManifest(shard), content)
        }
        Names::Runs(shard) => (Kind::Run(shard), format!("rows of shard {shard}")),
        Names::MapFiles(_) => (Kind::Identity, "a part of the identity map".to_owned()),
        Names::Packs => {
            let name =
                |one: &Published| format!("`{}` version {}", one.definition.name, one.version.0);
            let names = Vec::from_iter(versions(catalog, root).into_iter().map(name));
            (Kind::Tags, format!("values of {}", names.join(", ")))
        }
        Names::Nothing => describe_leaf(catalog, key),
    }
}

fn describe_leaf(catalog: &Catalog, key: &str) -> (Kind, String) {
    for (index, entry) in &catalog.journal {
        if entry.object.key == key {
            return (
                Kind::Journal(*index),
                format!("the rows of log entry {index}"),
            );
        }
    }
    for (name, record) in &catalog.records {
        if record.objects.iter().any(|object| object.key == key) {
            return (Kind::Record, format!("a part of the state of `{name}`"));
        }
    }
    for (name, history) in &catalog.lists {
        if history.values().any(|list| list.entries.key == key) {
            return (Kind::List, format!("the entries of list `{name}`"));
        }
    }
    let content = "an entry of the log that is replayed after a restore";
    (Kind::ErasureLog, content.to_owned())
}
