//! What definitions would change, and whom they would move: told before anything does.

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

/// Time that the newest index is waited for.
const PATIENCE: Duration = Duration::from_secs(30);

/// Segments whose sizes are asked for at the same time.
const AT_ONCE: usize = 4;

/// How much a plan tells of those who would enter each segment, and of those who would leave it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PlanExtent {
    /// People named.
    pub(crate) people: usize,
    /// Values that set them apart.
    pub(crate) values: usize,
}

/// What applying definitions would do.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Planned {
    /// The definitions that were compared.
    pub(crate) definitions: LogIndex,
    /// One for each definition, in their order, then what would be gone.
    pub(crate) changes: Vec<PlannedChange>,
    /// What the rules of identifiers would make of people who are known, once they are resolved
    /// anew; `None`: no rule changes.
    pub(crate) people: Option<ReresolvePreview>,
    /// Segments that would be other sets, or gone, by name.
    pub(crate) segments: Vec<SegmentEffect>,
    /// Metrics that would have other definitions.
    pub(crate) metrics: Vec<MetricEffect>,
    /// Index of the sizes.
    pub(crate) index: LogIndex,
    /// What `now()` meant.
    pub(crate) as_of: AsOf,
    /// People in all.
    pub(crate) population: u64,
    /// Warnings about the SQL of the tags in the documents.
    pub(crate) warnings: Vec<Message>,
    /// Active deliveries and campaigns that read what would change.
    pub(crate) deliveries: Vec<DeliveryReader>,
}

/// Whom a segment would gain and lose.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct SegmentEffect {
    pub(crate) name: String,
    /// `None`: there is no such segment yet, or there is a problem.
    pub(crate) before: Option<u64>,
    pub(crate) after: u64,
    pub(crate) entered: u64,
    pub(crate) left: u64,
    /// Some who would come in, ascending.
    pub(crate) entered_sample: Vec<OneId>,
    /// Some who would go, ascending.
    pub(crate) left_sample: Vec<OneId>,
    /// Why there are no sizes.
    pub(crate) problem: Option<Message>,
    /// Tags whose next run changes who is in it: it counts by their next values where these are
    /// known.
    pub(crate) awaited: Awaited,
    /// What those who would come in have more often than everybody.
    pub(crate) entered_values: DistinctiveValues,
    /// The same of those who would go.
    pub(crate) left_values: DistinctiveValues,
}

impl CatalogService {
    /// What `drafts` would change, with the sizes of every segment that they concern and, up to
    /// `extent`, who would enter and who would leave.
    ///
    /// # Errors
    /// Those of applying the same; Unavailable where the newest index is not served in time.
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

    /// Warnings about new tags whose values repeat those of a tag that the caller may see.
    pub(super) async fn repeated_tags(&self, checked: &CheckedChange) -> Result<Vec<Message>> {
        let (context, index) = (&self.context, checked.view.whole().applied);
        context.served_at(index, PATIENCE).await?;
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
        self.context.served_at(index, PATIENCE).await?;
        let comparison = Comparison {
            context: &self.context,
            preview: &preview,
            point: ReadPoint::at(&self.context, view, (index, AsOf(now_micros())), &zone),
            extent,
        };
        let effects = preview.segments.iter().map(|name| comparison.effect(name));
        let effects: Vec<_> = effects.collect();
        let segments = stream::iter(effects).buffered(AT_ONCE);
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

/// Whether a rule by which people are told apart would be another one.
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

/// Segments as they are and as they would be, over the same people at the same moment.
struct Comparison<'a> {
    context: &'a Context,
    preview: &'a Preview,
    point: ReadPoint,
    extent: PlanExtent,
}

impl Comparison<'_> {
    /// What a segment gains and loses. Where its expression fails for somebody, that is told as its
    /// problem: the definitions can be applied all the same.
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
        // Of the two sets, by their places, those in one and not in the other.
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
            // Into a new one everybody comes: `tagma tgi` tells who they are.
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

    /// The segment as it is, and as it would be once tags have run; nobody where there is none.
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

    /// What sets the `size` people of a set apart.
    async fn telling(&self, bound: &Bound, set: Predicate, size: u64) -> Result<DistinctiveValues> {
        match (self.extent.values, size) {
            (0, _) | (_, 0) => Ok(DistinctiveValues::default()),
            (values, _) => {
                let point = NodeSnapshot::new(self.context.clone(), self.point.clone());
                Ok(distinctive_values(&point, bound, set, values).await?)
            }
        }
    }

    /// The first of the `size` people in a set.
    async fn some(&self, bound: &Bound, set: Predicate, size: u64) -> Result<Vec<OneId>> {
        if self.extent.people == 0 || size == 0 {
            return Ok(Vec::new());
        }
        let set = bound.asking(vec![set]);
        selections::first_people(self.context, &self.point, &set, self.extent.people).await
    }
}
