//! Plans a change: which definitions it would alter, and who would enter and leave each segment.

use std::{collections::BTreeMap, time::Duration};

use futures::{StreamExt, TryStreamExt, stream};
use tagma_core::{
    AsOf, ErrorKind, LogIndex, Message, OneId, ToMessage,
    access::Permission,
    catalog::{ApplyDocuments, Awaited, Catalog, ChangeKind, PlannedChange, Preview, SqlReads},
    schema::{Name, TagDefinition},
    segment::{Bound, Expr, Predicate},
};
use tagma_insight::{DistinctiveValues, distinctive_values};

use super::{
    apply::{CheckedChange, Purpose},
    definitions::CatalogService,
    delivery_documents::add_key_changes,
    drafts::Drafts,
    metric_effects::{MetricEffect, metric_effects},
    policy::add_policy_keys,
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    query::CatalogScope,
    service::{
        Context,
        authz::{View, delivery_readers::DeliveryReader},
        host::NodeSnapshot,
        identity::reresolve::{ReresolvePreview, foretell},
        read::{point::ReadPoint, selections},
        segment::changes::Difference,
        staging::{sql_dependencies::sql_reads, staged::StagedCatalog},
        tag_health::repeated_values,
    },
};

/// How long to wait until the newest index is served.
const SERVED_TIMEOUT: Duration = Duration::from_secs(30);

/// The number of segments that are counted concurrently.
const CONCURRENT_SEGMENTS: usize = 4;

/// How much detail a plan gives about the people who would enter or leave each segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PlanExtent {
    /// The maximum number of example people.
    pub(crate) people: usize,
    /// The maximum number of tag values that distinguish them.
    pub(crate) values: usize,
}

/// What applying definitions would do.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Planned {
    /// The version of the definitions that the plan was made against.
    pub(crate) definitions: LogIndex,
    /// The change of each submitted definition, in order, followed by the deletions.
    pub(crate) changes: Vec<PlannedChange>,
    /// The effect of re-resolving existing people under the new identifier rules; `None` if no rule
    /// changes.
    pub(crate) people: Option<ReresolvePreview>,
    /// The segments whose members could change or that would be deleted, by name.
    pub(crate) segments: Vec<SegmentEffect>,
    /// The totals of the metrics that would be new or computed differently.
    pub(crate) metrics: Vec<MetricEffect>,
    /// The log index at which the people were counted.
    pub(crate) index: LogIndex,
    /// The value of `now()` in the counts.
    pub(crate) as_of: AsOf,
    /// The total number of people.
    pub(crate) population: u64,
    /// Warnings about the documents, such as likely mistakes in the SQL of tags.
    pub(crate) warnings: Vec<Message>,
    /// Active deliveries and campaigns that read what would change.
    pub(crate) deliveries: Vec<DeliveryReader>,
}

/// How a change would affect the members of a segment.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct SegmentEffect {
    pub(crate) name: String,
    /// Its current size. `None`: the segment is new, or there is a `problem`.
    pub(crate) before: Option<u64>,
    pub(crate) after: u64,
    pub(crate) entered: u64,
    pub(crate) left: u64,
    /// Examples of people who would enter, ascending.
    pub(crate) entered_sample: Vec<OneId>,
    /// Examples of people who would leave, ascending.
    pub(crate) left_sample: Vec<OneId>,
    /// Why the segment cannot be counted, if it cannot.
    pub(crate) problem: Option<Message>,
    /// The tags whose next run changes its members. The counts use their next values if those are
    /// known.
    pub(crate) awaited: Awaited,
    /// The tag values that are more frequent among the entering people than in the population.
    pub(crate) entered_values: DistinctiveValues,
    /// The tag values that are more frequent among the leaving people than in the population.
    pub(crate) left_values: DistinctiveValues,
}

impl CatalogService {
    /// What `drafts` would change, with the sizes of every affected segment and, up to `extent`,
    /// who would enter and who would leave.
    ///
    /// # Errors
    /// Those of applying `drafts`; Unavailable if the newest index is not served in time.
    pub(crate) async fn plan(&self, drafts: Drafts, mut extent: PlanExtent) -> Result<Planned> {
        let mut checked = self.check_change(drafts, Purpose::Plan).await?;
        let repeated = self.repeated_tags(&checked).await?;
        checked.warnings.extend(repeated);
        checked.warnings.extend(checked.approvals.notice());
        if !self.context.caller.allows(Permission::ListMembers) {
            extent.people = 0;
        }
        let planned =
            self.plan_checked(&checked.view, &checked.documents, checked.warnings, extent);
        let mut planned = planned.await?;
        let mut examples = Vec::new();
        for effect in &planned.segments {
            examples.extend(effect.entered_sample.iter().chain(&effect.left_sample));
        }
        if let Some(warning) = self.context.spend_examples(&examples).await? {
            planned.warnings.push(warning);
            for effect in &mut planned.segments {
                (effect.entered_sample, effect.left_sample) = Default::default();
            }
        }
        Ok(planned)
    }

    /// Warnings about new tags whose values duplicate those of a tag that the caller may see.
    pub(super) async fn repeated_tags(&self, checked: &CheckedChange) -> Result<Vec<Message>> {
        let (context, index) = (&self.context, checked.view.whole().applied);
        context.served_at(index, SERVED_TIMEOUT).await?;
        let (at, zone) = ((index, AsOf(now_micros())), context.cluster()?.zone);
        let point = ReadPoint::at(context, &checked.view, at, &zone);
        Ok(repeated_values(context, point, &checked.documents.tags).await)
    }

    /// The plan of documents that have passed their checks.
    pub(super) async fn plan_checked(
        &self,
        view: &View,
        documents: &ApplyDocuments,
        warnings: Vec<Message>,
        extent: PlanExtent,
    ) -> Result<Planned> {
        let catalog = view.visible();
        let zone = self.context.cluster()?.zone;
        let rest = catalog.without(&documents.removed);
        let sql = self.sql_reads(&rest, documents, &zone).await;
        let mut preview = catalog.preview(documents, &sql).map_err(Error::from)?;
        add_key_changes(catalog, &mut preview)?;
        add_policy_keys(catalog, &mut preview)?;
        if !documents.views.is_empty() {
            let tiles = self.context.tile_access(view).await?;
            tiles.redact_plan(&mut preview);
        }
        let affected = self.context.affected_deliveries(catalog, &preview.changes);
        let deliveries = affected.await?;
        let index = catalog.applied;
        self.context.served_at(index, SERVED_TIMEOUT).await?;
        let comparison = Comparison {
            context: &self.context,
            preview: &preview,
            point: ReadPoint::at(&self.context, view, (index, AsOf(now_micros())), &zone),
            extent,
        };
        let effects = preview.segments.iter().map(|name| comparison.effect(name));
        let effects: Vec<_> = effects.collect();
        let segments = stream::iter(effects).buffered(CONCURRENT_SEGMENTS);
        let segments = segments.try_collect().await?;
        let starts_reresolution = preview.after.reresolution != catalog.reresolution;
        let people = match starts_reresolution || changes_rules(catalog, &preview) {
            true => Some(foretell(&self.context, &preview.after, extent.people).await?),
            false => None,
        };
        Ok(Planned {
            definitions: catalog.defined,
            people,
            metrics: metric_effects(&self.context, &comparison.point, &preview.after).await?,
            segments,
            index,
            as_of: comparison.point.as_of,
            population: comparison.population().await?,
            changes: preview.changes,
            warnings,
            deliveries,
        })
    }

    /// What the SQL of tags reads once the documents are applied.
    async fn sql_reads(
        &self,
        catalog: &Catalog,
        documents: &ApplyDocuments,
        zone: &str,
    ) -> BTreeMap<Name, SqlReads> {
        let staged = StagedCatalog::new(catalog, documents, zone);
        let stays = |tag: &&TagDefinition| !documents.tags.iter().any(|new| new.name == tag.name);
        let tags = catalog.tags.values();
        let tags = tags.filter_map(|tag| tag.definitions.current());
        let tags = tags.filter(stays).chain(&documents.tags);
        let tags: Vec<&TagDefinition> = tags.collect();
        sql_reads(self.context.sql.sql(), &staged, &tags).await
    }
}

/// Whether identity resolution would change: an identifier type changes, or a table gains one.
fn changes_rules(catalog: &Catalog, preview: &Preview) -> bool {
    let mut tables = catalog.tables.keys();
    if tables.any(|table| {
        preview.after.added_identifiers(table).len() > catalog.added_identifiers(table).len()
    }) {
        return true;
    }
    let mut changes = preview.changes.iter();
    changes.any(|planned| {
        let change = &planned.change;
        change.document == "identifier" && change.change == ChangeKind::Changed
    })
}

fn is_defined(catalog: &Catalog, segment: &Name) -> bool {
    let defined = catalog.segment_at(segment.as_str(), catalog.applied);
    defined.is_some()
}

/// Compares segments before and after a change, over the same people at the same snapshot.
struct Comparison<'a> {
    context: &'a Context,
    preview: &'a Preview,
    point: ReadPoint,
    extent: PlanExtent,
}

impl Comparison<'_> {
    /// The effect on one segment. If its expression cannot be evaluated, that is reported as its
    /// `problem`, because the definitions can still be applied.
    async fn effect(&self, name: &Name) -> Result<SegmentEffect> {
        match self.sized(name).await {
            Err(error) if error.kind() == ErrorKind::Invalid => Ok(SegmentEffect {
                name: name.to_string(),
                problem: Some(error.to_message()),
                awaited: self.preview.awaited(name),
                ..SegmentEffect::default()
            }),
            other => other,
        }
    }

    async fn sized(&self, name: &Name) -> Result<SegmentEffect> {
        let is_new = !is_defined(&self.point.catalog, name);
        let is_gone = !is_defined(&self.preview.after, name);
        let bound = self.bind(name)?;
        let sizes = Difference::of(self.context, &self.point, (&bound, &[])).await?;
        let (entered, left) = (sizes.entered(), sizes.left());
        // The people who are in the set at position `one`, but not in the set at `other`.
        let alone = |one: usize, other: usize| {
            let other = Predicate::Not(Box::new(bound.predicates[other].clone()));
            Predicate::And(vec![bound.predicates[one].clone(), other])
        };
        Ok(SegmentEffect {
            name: name.to_string(),
            before: (!is_new).then_some(sizes.before),
            after: sizes.after,
            entered,
            left,
            entered_sample: self.some(&bound, alone(1, 0), entered).await?,
            left_sample: match is_gone {
                true => Vec::new(),
                false => self.some(&bound, alone(0, 1), left).await?,
            },
            // All members of a new segment enter it, so leave their description to `tagma tgi`.
            entered_values: match is_new {
                true => DistinctiveValues::default(),
                false => self.telling(&bound, alone(1, 0), entered).await?,
            },
            left_values: match is_gone {
                true => DistinctiveValues::default(),
                false => self.telling(&bound, alone(0, 1), left).await?,
            },
            problem: None,
            awaited: self.preview.awaited(name),
        })
    }

    /// Binds two sets: the segment as it is, and as it would be after the change and the next run
    /// of its tags. Where the segment does not exist, the set is empty.
    fn bind(&self, name: &Name) -> Result<Bound> {
        let ReadPoint {
            catalog,
            index,
            zone,
            ..
        } = &self.point;
        let planned = &self.preview.after;
        let before = CatalogScope::new(catalog, *index, zone);
        let applied = CatalogScope::new(planned, planned.applied, zone);
        let after = self.preview.next_run.over(&applied);
        let in_it = |catalog: &Catalog| match is_defined(catalog, name) {
            true => Expr::Segment(name.clone()),
            false => Expr::Nothing,
        };
        let (old, new) = (in_it(catalog), in_it(planned));
        self.point.bind_each(&[(&old, &before), (&new, &after)])
    }

    async fn population(&self) -> Result<u64> {
        let everybody = self.point.bind_saved(&[&Expr::All])?;
        let counted = selections::count(self.context, &self.point, &everybody).await?;
        Ok(counted.population)
    }

    /// The tag values that distinguish a set of `size` people from the population.
    async fn telling(&self, bound: &Bound, set: Predicate, size: u64) -> Result<DistinctiveValues> {
        match (self.extent.values, size) {
            (0, _) | (_, 0) => Ok(DistinctiveValues::default()),
            (values, _) => {
                let point = NodeSnapshot::new(self.context.clone(), self.point.clone());
                Ok(distinctive_values(&point, bound, set, values).await?)
            }
        }
    }

    /// The first people of a set of `size` people, as examples.
    async fn some(&self, bound: &Bound, set: Predicate, size: u64) -> Result<Vec<OneId>> {
        if self.extent.people == 0 || size == 0 {
            return Ok(Vec::new());
        }
        let set = bound.asking(vec![set]);
        selections::first_people(self.context, &self.point, &set, self.extent.people).await
    }
}
