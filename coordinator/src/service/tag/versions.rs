//! Lists tags, shows their version history, and rolls them back.

use std::{cmp::Reverse, collections::BTreeSet, sync::Arc};

use tagma_core::{
    AsOf, Diagnostic, ErrorKind, LogIndex, Message, TagVersion,
    access::Label,
    catalog::{
        Catalog, Command, DataObject, DefinitionKind, DefinitionRef, Due, Published, RequestId,
        TagFailure,
    },
    job::{TagInputs, TagStats},
    schedule::next_due,
    schema::{Name, TagDefinition, TagRefresh},
    sql_summary::SqlSummary,
};
use tagma_tag_health::{Freshness, Staleness};

use super::{super::Context, manifests::ManifestReader};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    proposal::propose_accepted,
    service::{approval::rules::refuse_unapproved, read::freshness::tag_graph},
};

/// Runs, lists, rolls back and deletes tags.
#[derive(Clone)]
pub(crate) struct TagService {
    pub(super) context: Context,
}

/// A published version with the statistics and inputs from its manifest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PublishedVersion {
    pub(crate) published: Published,
    pub(crate) stats: TagStats,
    pub(crate) population: u64,
    pub(crate) duration_ms: u64,
    pub(crate) inputs: TagInputs,
}

/// A tag in a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ListedTag {
    pub(crate) definition: TagDefinition,
    pub(crate) newest: Option<Published>,
    /// The failure of its last run, if that run's values were not published.
    pub(crate) failing: Option<TagFailure>,
    /// The state of its schedule; `None`: it has no schedule.
    pub(crate) due: Option<Due>,
    /// When it is due next.
    pub(crate) next_due: Option<AsOf>,
    /// The name of its creator, if that was recorded.
    pub(crate) creator: Option<String>,
    /// Why its newest values are not current now.
    pub(crate) stale: Option<Staleness>,
    /// Its `refresh` setting, or else the default that applies to it.
    pub(crate) refresh: Option<TagRefresh>,
    /// What its SQL refers to.
    pub(crate) sql: Arc<SqlSummary>,
    /// The label that a caller needs to see the tag now, including what it inherits.
    pub(crate) label: Label,
}

/// A tag with its retained versions and failures, newest first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ShownTag {
    pub(crate) tag: ListedTag,
    pub(crate) versions: Vec<PublishedVersion>,
    pub(crate) failures: Vec<TagFailure>,
}

impl TagService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// The service for tag runs, acting for the same caller.
    pub(crate) fn runs(&self) -> super::TagRunService {
        super::TagRunService::new(self.context.clone())
    }

    /// The tags at `index` (`None`: the latest), sorted by name, each with its newest version. If
    /// `only` is not empty, only those tags are listed.
    ///
    /// # Errors
    /// Expired; Unavailable without recent contact with a leader.
    pub(crate) async fn list(
        &self,
        index: Option<LogIndex>,
        only: &[String],
    ) -> Result<Vec<ListedTag>> {
        let (catalog, index) = self.context.defined_at(index).await?;
        let only: BTreeSet<String> = only.iter().map(|name| name.to_lowercase()).collect();
        let names = catalog.tags.keys();
        let names = names.filter(|name| only.is_empty() || only.contains(name.as_str()));
        let tags = names.filter_map(|name| listed(&catalog, name.as_str(), index));
        let mut tags: Vec<ListedTag> = tags.collect();
        self.add_derived(&mut tags).await;
        Ok(tags)
    }

    /// Adds the staleness and label of each tag, and the summary of its SQL.
    async fn add_derived(&self, tags: &mut [ListedTag]) {
        let catalog = self.context.catalog();
        let graph = tag_graph(&self.context, &catalog).await;
        let lineage = self.context.lineage_of(&catalog).await;
        let mut names = tags.iter().map(|tag| &tag.definition.name);
        let freshness = Freshness::new(&graph, &catalog, now_micros(), &mut names);
        for tag in tags {
            tag.sql = lineage.summaries().of_tag(&tag.definition);
            tag.label = lineage.label(&DataObject::Tag(tag.definition.name.clone()));
            tag.stale = freshness.staleness(&tag.definition.name);
            tag.refresh = graph.refresh_of(&tag.definition);
        }
    }

    /// The served index. Live tags include every row up to it.
    pub(crate) fn served(&self) -> LogIndex {
        *self.context.served.watch().borrow()
    }

    /// A tag and its retained versions, newest first, followed by its backfills.
    ///
    /// # Errors
    /// NotFound for an unknown tag, Corrupt if a manifest is, Unavailable without recent contact
    /// with a leader.
    pub(crate) async fn show(&self, name: &str) -> Result<ShownTag> {
        self.context.in_touch()?;
        let catalog = self.context.listed_catalog().await;
        let name = name.to_lowercase();
        let mut tag = listed(&catalog, &name, catalog.applied)
            .ok_or_else(|| Error::new(ErrorKind::NotFound, Message::unknown("tag", &name)))?;
        self.add_derived(std::slice::from_mut(&mut tag)).await;
        let state = catalog.tags.get(name.as_str()).cloned().unwrap_or_default();
        let mut backfills = Vec::from_iter(state.backfills_at(catalog.applied));
        backfills.sort_by_key(|one| Reverse(one.version));
        backfills.dedup_by_key(|one| one.version);
        let kept = Vec::from_iter(state.versions_at(catalog.applied).rev().chain(backfills));
        let mut versions = Vec::with_capacity(kept.len());
        for published in kept {
            // A reader per version: each manifest lists all tags of its run.
            let mut manifests = ManifestReader::new(&self.context.store);
            let mut version = manifests.version(&self.context, published).await?;
            if !self.context.caller.sees_statistics() {
                (version.stats, version.population) = Default::default();
            }
            versions.push(version);
        }
        let failures = state.failures_at(catalog.applied).rev();
        Ok(ShownTag {
            tag,
            versions,
            failures: failures.cloned().collect(),
        })
    }

    /// Republishes the values of an older `version` as the newest; `None`: the previous version.
    ///
    /// # Errors
    /// NotFound if there is no such version.
    pub(crate) async fn rollback(
        &self,
        name: &str,
        version: Option<TagVersion>,
        request: Option<RequestId>,
    ) -> Result<(LogIndex, PublishedVersion)> {
        let none = |what: &str| {
            let message = format!("tag `{name}` has no version{what}");
            Error::new(ErrorKind::NotFound, message)
                .with_diagnostic(Diagnostic::new("no_earlier_version").with("name", name))
        };
        let catalog = self.context.listed_catalog().await;
        let tag = catalog.tags.get(name.to_lowercase().as_str());
        let kept = tag.into_iter();
        let kept = kept.flat_map(|tag| tag.versions_at(catalog.applied));
        let kept: Vec<&Published> = kept.collect();
        let newest = kept.last().ok_or_else(|| none(""))?;
        let before = kept.iter().rev().nth(1).map(|published| published.version);
        let version = version.or(before);
        let version = version.ok_or_else(|| none(" before the current one"))?;
        let name = newest.definition.name.clone();
        self.context
            .authorize_change(DataObject::Tag(name.clone()))
            .await?;
        self.context.leads().await;
        let whole = self.context.catalog();
        refuse_unapproved(&self.context, &whole, &name).await?;
        let command = Command::RollbackTag {
            name: name.clone(),
            version,
        };
        let applied = propose_accepted(&self.context.raft, command, request).await?;
        let newest = self.newest(&name)?;
        let mut manifests = ManifestReader::new(&self.context.store);
        let version = manifests.version(&self.context, &newest).await?;
        Ok((applied.index, version))
    }

    fn newest(&self, name: &Name) -> Result<Published> {
        let catalog = self.context.catalog();
        let newest = catalog.version_at(name.as_str(), catalog.applied);
        newest.cloned().ok_or_else(|| {
            Error::new(
                ErrorKind::Internal,
                "a published tag version is missing from the catalog",
            )
        })
    }
}

fn listed(catalog: &Catalog, name: &str, index: LogIndex) -> Option<ListedTag> {
    let definition = catalog.tag_at(name, index)?.clone();
    let reference = DefinitionRef::new(DefinitionKind::Tag, &definition.name);
    Some(ListedTag {
        definition,
        creator: catalog.creator_at(&reference, index).map(|one| one.actor),
        newest: catalog.version_at(name, index).cloned(),
        failing: catalog.failing_at(name, index).cloned(),
        due: catalog.tags.get(name)?.due.clone(),
        next_due: next_due(catalog, name, now_micros()),
        stale: None,
        refresh: None,
        sql: Arc::default(),
        label: Label::LOWEST,
    })
}
