//! Counts the statistics of a stored version again, over the people who exist now.

use tagma_core::{
    AsOf, LogIndex, TagVersion,
    id::PeopleList,
    insight::{GroupTally, Grouping, TallySpec, Tenths},
    job::{EARLIER_VERSION_PREFIX, ShardPlan, TagManifestEntry, TagStats},
    limits::TOP_VALUES_MAX,
    schema::{Name, TagKind},
    segment::{Node, NodeKind, Predicate, TagSlot},
};

use crate::{error::Result, lists::ListPeople, query::Question, service::Context};

/// Queries the values in one manifest as they are stored, even if a tag is live.
pub(super) struct Recount<'a> {
    context: &'a Context,
    index: LogIndex,
    manifest: String,
}

impl<'a> Recount<'a> {
    /// `index` selects the people, and must be readable.
    pub(super) fn new(context: &'a Context, index: LogIndex, manifest: &str) -> Self {
        Self {
            context,
            index,
            manifest: format!("{EARLIER_VERSION_PREFIX}{manifest}"),
        }
    }

    /// The statistics of an entry of the manifest, without the `omitted` people. The entry's stored
    /// minimum and maximum bound the search for the deciles.
    ///
    /// # Errors
    /// Those of counting.
    pub(super) async fn stats(
        &self,
        entry: &TagManifestEntry,
        omitted: PeopleList,
    ) -> Result<TagStats> {
        let (router, kind) = (&self.context.router, entry.kind);
        let mut people = Predicate::All;
        if !omitted.is_empty() {
            people = Predicate::Not(Box::new(Predicate::People(omitted)));
        }
        let question = self.question(&entry.name, kind, people);
        let has_top = !entry.stats.top.is_empty();
        let spec = TallySpec {
            tags: Vec::from_iter(has_top.then_some((0, Grouping::Values))),
            ..TallySpec::default()
        };
        let mut tally = router.tally(&question, &spec).await?.tally;
        let mut stats = TagStats {
            rows: tally.sizes.first().copied().unwrap_or(0),
            rules: entry.stats.rules,
            unfit: entry.stats.unfit,
            ..TagStats::default()
        };
        if let Some(GroupTally::Values(values)) = tally.tags.pop().map(|tag| tag.groups) {
            let values = values.into_iter();
            let values = values.filter_map(|(value, sets)| Some((value, *sets.first()?)));
            stats.top = values.filter(|(_, people)| *people > 0).collect();
            stats.top.sort_by_key(|(_, people)| u64::MAX - people);
            stats.top.truncate(TOP_VALUES_MAX);
        }
        let (Some(min), Some(max), 1..) = (&entry.stats.min, &entry.stats.max, stats.rows) else {
            return Ok(stats);
        };
        let mut tenths = Tenths::default();
        tenths.add_with_extremes((0, kind), (min, max), stats.rows);
        while let Some(spec) = tenths.ask() {
            tenths.take(&router.tally(&question, &spec).await?.tally);
        }
        let values = tenths.finish().pop().unwrap_or_default().1;
        if let [min, deciles @ .., max] = values.as_slice() {
            (stats.min, stats.max) = (Some(min.clone()), Some(max.clone()));
            stats.deciles = deciles.to_vec();
        }
        Ok(stats)
    }

    /// Whether one of `people` has a value.
    ///
    /// # Errors
    /// Those of counting.
    pub(super) async fn has_value(
        &self,
        tag: &Name,
        kind: TagKind,
        people: &ListPeople,
    ) -> Result<bool> {
        let question = self.question(tag, kind, people.predicate());
        let question = question.naming(&people.held);
        let (router, sizes) = (&self.context.router, TallySpec::default());
        let sizes = router.tally(&question, &sizes).await?.tally.sizes;
        Ok(sizes.first().is_some_and(|size| *size > 0))
    }

    /// A tally of those of `people` who have a value.
    fn question(&self, tag: &Name, kind: TagKind, people: Predicate) -> Question {
        let value = Box::new(Node::tag(0, kind.value_type()));
        let negated = true;
        let mut set = Predicate::condition(NodeKind::IsNull { value, negated });
        if people != Predicate::All {
            set = Predicate::And(vec![people, set]);
        }
        let slot = TagSlot {
            name: tag.clone(),
            kind,
            version: Some(TagVersion(0)),
        };
        let plan = ShardPlan::new(vec![set, Predicate::All], vec![slot], AsOf(0));
        let (catalog, manifests) = (self.context.catalog(), vec![self.manifest.clone()]);
        Question::over(catalog.cluster_id(), self.index, &plan, manifests)
    }
}
