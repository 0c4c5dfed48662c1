//! Tags of a run with global SQL (ranks, thresholds by an average), and those that train a model.
//!
//! Each is computed after the tags of the run that it reads. Their new values are first computed in
//! a **step**: a run over some tags that publishes nothing. The shards then compute the whole run,
//! with the global tags' values as precomputed input. The temporary objects are deleted when the
//! run ends.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use tagma_core::{
    ErrorKind, TagVersion, ToMessage,
    catalog::{Catalog, FailureReason, JobId, ObjectRef, Published, Purpose, codec},
    insight::lookalike::Model,
    job::{GivenTag, RulePlan, ShardJobResult, ShardPlan, SqlRowScope, TagJobSpec, TagManifest},
    message,
    schema::{ExperimentForm, LookalikeForm, ModelForm, ModelMethod, Name, TagDefinition},
    segment::Predicate,
};
use tagma_lookalike::scoring_plan;
use tagma_predictions::{TrainedModel, TrainingRun};
use tagma_store::{Nonce, ObjectKind, encode_single};

use super::{
    super::Context, active_runs::ActiveRuns, global_rows::RowWriter, inputs::RunReads,
    values::empty_entry,
};
use crate::{
    error::{Error, Result},
    query::RunTagsCall,
    service::{
        authz::View,
        host::NodeSnapshot,
        read::{global_sql::SqlSnapshot, point::ReadPoint, refusals::refusing},
    },
};

/// The maximum number of attempts to compute a tag if a worker becomes unavailable.
const ATTEMPTS: u32 = 3;

/// The values and models that are computed before the shards start the run.
#[derive(Debug, Default)]
pub(super) struct GlobalTags {
    pub(super) tags: Vec<GivenTag>,
    /// The job's rule plans, with the trained models.
    pub(super) rules: Vec<RulePlan>,
    /// The models of predicted tags.
    pub(super) models: BTreeMap<Name, TrainedModel>,
    /// Tags whose model could not be trained. They get no values and must not be published.
    pub(super) failed: BTreeMap<Name, FailureReason>,
    objects: Vec<String>,
}

impl GlobalTags {
    /// Deletes the temporary objects. Any that remain are garbage-collected with the run's objects.
    pub(super) async fn forget(&self, context: &Context) {
        for key in &self.objects {
            if let Err(error) = context.store.delete(key).await {
                tracing::debug!(%error, key, "failed to delete the temporary rows of a tag run");
            }
        }
    }
}

/// Computes the run's global tags and trains its models, if it has any.
///
/// # Errors
/// Those of their SQL; Invalid for a circular dependency between tags.
pub(super) async fn given_tags(
    context: &Context,
    catalog: &Catalog,
    job: JobId,
    seen: SqlSnapshot,
    spec: &TagJobSpec,
    reads: &RunReads,
) -> Result<GlobalTags> {
    let found = reads_within(spec, reads);
    let mut open: Vec<&TagDefinition> = spec.tags.iter().collect();
    open.retain(|tag| {
        let is_global = reads.get(&tag.name).is_some_and(|reads| reads.is_global);
        is_global || tag.lookalike().is_some() || tag.model().is_some()
    });
    let mut run = Run {
        context,
        job,
        base: seen.manifests.clone(),
        seen,
        spec,
        catalog: catalog.clone(),
        given: GlobalTags {
            rules: spec.rules.clone(),
            ..GlobalTags::default()
        },
    };
    while !open.is_empty() {
        let names: BTreeSet<&Name> = open.iter().map(|tag| &tag.name).collect();
        let is_ready = |tag: &&TagDefinition| behind(&found, &tag.name).is_disjoint(&names);
        let (ready, later): (Vec<_>, Vec<_>) = open.iter().copied().partition(is_ready);
        if ready.is_empty() {
            let names: Vec<&str> = names.into_iter().map(Name::as_str).collect();
            let names = names.join(", ");
            let message =
                format!("tags have a circular dependency, {names}: run one of them separately");
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        let needed = ready.iter().flat_map(|tag| behind(&found, &tag.name));
        run.step(&needed.collect()).await?;
        for tag in ready {
            run.tell(Some(&tag.name));
            match (tag.lookalike(), tag.model()) {
                (Some(form), _) => run.train(tag, form).await?,
                (_, Some(form)) => run.train_model(tag, form).await?,
                _ => run.compute(tag).await?,
            }
            run.tell(None);
        }
        open = later;
    }
    Ok(run.given)
}

/// The other tags of the run that each of its tags reads.
fn reads_within(spec: &TagJobSpec, reads: &RunReads) -> BTreeMap<Name, BTreeSet<Name>> {
    let names: BTreeSet<&Name> = spec.tags.iter().map(|tag| &tag.name).collect();
    let known = reads.iter().filter(|(name, _)| names.contains(name));
    let within = known.map(|(name, reads)| {
        let others = reads.tags.iter();
        let others = others.filter(|other| *other != name && names.contains(other));
        (name.clone(), others.cloned().collect())
    });
    within.collect()
}

/// The tags of the run that must be computed before `tag`; includes `tag` if it is in a cycle.
fn behind<'a>(found: &'a BTreeMap<Name, BTreeSet<Name>>, tag: &Name) -> BTreeSet<&'a Name> {
    let reads = |name: &Name| found.get(name).into_iter().flatten();
    let mut behind = BTreeSet::new();
    let mut open: Vec<&Name> = reads(tag).collect();
    while let Some(name) = open.pop() {
        if behind.insert(name) {
            open.extend(reads(name));
        }
    }
    behind
}

/// A run whose global tags are being computed.
struct Run<'a> {
    context: &'a Context,
    job: JobId,
    /// The SQL snapshot, with the new values of the tags that a step has computed.
    seen: SqlSnapshot,
    /// A copy of the catalog in which those new values appear as published.
    catalog: Catalog,
    /// Manifests as they were published before the run.
    base: Vec<String>,
    spec: &'a TagJobSpec,
    given: GlobalTags,
}

impl Run<'_> {
    /// Reports which global tag is being computed in the run's progress.
    fn tell(&self, tag: Option<&Name>) {
        if let Some(progress) = ActiveRuns::shared(self.context).progress(self.job) {
            progress.is_over_everybody(tag.cloned());
        }
    }

    /// Computes the tags `needed` on every shard, so that global tags can read their new values.
    async fn step(&mut self, needed: &BTreeSet<&Name>) -> Result<()> {
        if needed.is_empty() {
            return Ok(());
        }
        let (spec, is_needed) = (self.spec, |name: &Name| needed.contains(name));
        let tags = spec.tags.iter().filter(|tag| is_needed(&tag.name));
        let tags: Vec<TagDefinition> = tags.cloned().collect();
        let rules = self.given.rules.iter().filter(|plan| is_needed(&plan.tag));
        let given = self.given.tags.iter().filter(|given| is_needed(&given.tag));
        let step = TagJobSpec {
            tags: tags.clone(),
            rules: rules.cloned().collect(),
            given: given.cloned().collect(),
            ..spec.clone()
        };
        let step = bytes::Bytes::from(codec::encode(&step));
        let call = |shard, epoch| RunTagsCall {
            cluster_id: self.seen.cluster_id.clone(),
            job: self.job.0,
            index: self.seen.index,
            as_of: self.seen.as_of,
            shard: (shard, epoch),
            spec: step.clone(),
            tag_manifests: self.base.clone(),
            feature_level: self.context.catalog().level,
        };
        let shards = self.context.router.shards(self.seen.index);
        let results = self.context.router.run_tags(shards, &call, &|| {}).await?;
        let mut manifest = TagManifest {
            tags: tags.iter().map(empty_entry).collect(),
        };
        for (shard, pack, result) in results {
            let result: ShardJobResult = codec::decode(&result, "tag run result")
                .map_err(|error| Error::wrap(error.kind(), &error))?;
            for (entry, tag) in manifest.tags.iter_mut().zip(result.tags) {
                let section = tag.placed(shard, &pack);
                if !self.given.objects.contains(&section.pack) {
                    self.given.objects.push(section.pack.clone());
                }
                entry.shards.push(section);
            }
        }
        let nonce = Nonce::random();
        let key = format!("tag/{:020}/step-{nonce}", self.job.0);
        let object = encode_single(ObjectKind::TagManifest, nonce, &codec::encode(&manifest));
        self.given.objects.push(key.clone());
        self.context.store.create(&key, object, nonce).await?;
        for tag in &tags {
            self.stage(tag, &key);
            let slots = self.seen.published.iter_mut().zip(&mut self.seen.manifests);
            for (slot, manifest) in slots.filter(|(slot, _)| slot.name == tag.name) {
                slot.kind = tag.kind;
                manifest.clone_from(&key);
            }
        }
        Ok(())
    }

    /// Makes a step's values the tag's newest version in this run's own copy of the catalog.
    fn stage(&mut self, tag: &TagDefinition, manifest: &str) {
        let Some(state) = self.catalog.tags.get_mut(&tag.name) else {
            return;
        };
        state.day_version = None;
        let last = state.versions.last().map_or(0, |last| last.version.0);
        state.versions.push_back(Published {
            version: TagVersion(last + 1),
            index: self.seen.index,
            source_index: self.seen.index,
            as_of: self.seen.as_of,
            manifest: ObjectRef {
                key: manifest.to_owned(),
                bytes: 0,
            },
            definition: tag.clone(),
            rows: 0,
            rolled_back_to: None,
            reused: None,
            live: None,
            model_inputs: Vec::new(),
            past_day: None,
        });
    }

    /// The snapshot on which the model of `tag` is trained: the run's index, with the values of its
    /// steps and without the outcome rows that the tag may not read.
    fn snapshot_for(&self, tag: &TagDefinition) -> NodeSnapshot {
        let (context, seen) = (self.context.acting_for(Arc::default()), &self.seen);
        let mut catalog = self.catalog.clone();
        // A model selects the rows before its day by itself, and stores the tables that it reads.
        if tag.model().is_some() {
            catalog.limit_rows(None);
        }
        let filtered = self.spec.filtered_tables.get(&tag.name);
        if let Some(filter) = filtered.and_then(|table| table.outcome_filter.as_ref()) {
            catalog.filter_outcomes(filter);
        }
        let view = View::hiding(Arc::new(catalog), Arc::default());
        let point = ReadPoint::at(
            &context,
            &view,
            (seen.index, seen.as_of),
            &seen.cluster_zone,
        );
        let point = point.in_zone(tag.timezone.as_ref().unwrap_or(&seen.cluster_zone).clone());
        NodeSnapshot::new(context, point)
    }

    /// Trains a predicted tag. Data that gives no model fails only that tag.
    #[tagma_macros::boxed]
    async fn train_model(&mut self, tag: &TagDefinition, form: &ModelForm) -> Result<()> {
        let mut host = self.snapshot_for(tag);
        host.is_run = true;
        let mut plans = self.given.rules.iter_mut();
        let plan = plans.find(|plan| plan.tag == tag.name);
        let plan = plan.expect("each tag with conditions has a plan");
        let mut groups = Vec::new();
        if let ModelMethod::Uplift(ExperimentForm::Groups { .. }) = form.method {
            let slots = plan.conditions.tags.iter();
            let manifests =
                slots.map(|slot| self.catalog.newest_key(slot.name.as_str(), self.seen.index));
            let manifests: Vec<String> = manifests.collect();
            for group in plan.conditions.predicates.iter().take(2) {
                let plan = ShardPlan {
                    predicates: vec![group.clone()],
                    ..plan.conditions.clone()
                };
                let tag_manifests = manifests.clone();
                groups.push(SqlRowScope {
                    plan,
                    tag_manifests,
                });
            }
        }
        let run = TrainingRun {
            tag,
            form,
            refusing: refusing(self.context, Purpose::Personalization, None).await?,
            groups,
        };
        match tagma_predictions::train(&host, run).await {
            Ok(mut model) => {
                plan.scoring = std::mem::take(&mut model.scoring);
                self.given.models.insert(tag.name.clone(), model);
            }
            Err(error) if matches!(error.kind(), ErrorKind::Invalid | ErrorKind::Exhausted) => {
                let stored = error.to_message().to_stored(self.context.catalog().level);
                let reason = FailureReason::Error(stored);
                self.given.failed.insert(tag.name.clone(), reason);
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Trains a lookalike tag. A source that has become too small fails only that tag.
    async fn train(&mut self, tag: &TagDefinition, form: &LookalikeForm) -> Result<()> {
        let (point, level) = (self.snapshot_for(tag), self.context.catalog().level);
        let trained = scoring_plan(&point, &tag.name, form).await;
        let plan = self
            .given
            .rules
            .iter_mut()
            .find(|plan| plan.tag == tag.name);
        let plan = plan.expect("each tag with conditions has a plan");
        match trained {
            Ok(trained) => *plan = trained,
            Err(error) if error.kind() == ErrorKind::Invalid => {
                plan.conditions.predicates = vec![Predicate::Nothing, Predicate::All];
                plan.model = Some(Model::default());
                let reason = FailureReason::Error(error.to_message().to_stored(level));
                self.given.failed.insert(tag.name.clone(), reason);
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Computes a global tag, and retries if a worker becomes unavailable.
    async fn compute(&mut self, tag: &TagDefinition) -> Result<()> {
        let own_zone = tag.timezone.clone();
        let own_zone = own_zone.unwrap_or_else(|| self.seen.cluster_zone.clone());
        let named = |error: Error| {
            let message = message!(
                "tag_not_computable",
                "tag `{tag}` cannot be computed: {error}",
                tag = tag.name,
                error
            );
            // Timeout would suggest an unknown outcome, but nothing was published.
            let kind = match error.kind() {
                ErrorKind::Timeout => ErrorKind::Exhausted,
                kind => kind,
            };
            Error::new(kind, message)
        };
        let mut seen = self.seen.clone();
        seen.interleaves_shards = true;
        if let Some(filtered) = self.spec.filtered_tables.get(&tag.name) {
            let tables = seen.tables.iter_mut();
            for table in tables.filter(|table| table.name == filtered.name) {
                table.clone_from(filtered);
            }
        }
        for attempt in 1.. {
            let mut rows = Vec::new();
            let asked = (tag.query_sql(), own_zone.as_str(), Some(tag.kind));
            let computed = async {
                let answer = seen.ask(self.context, asked, Duration::MAX).await?;
                let writer = RowWriter::new(&self.context.store, self.job, tag.kind, &mut rows);
                writer.write(answer).await
            };
            let computed = computed.await;
            let keys = rows.iter().map(|(_, key)| key.clone());
            self.given.objects.extend(keys);
            match computed {
                Ok(()) => {
                    let tag = tag.name.clone();
                    self.given.tags.push(GivenTag { tag, rows });
                    return Ok(());
                }
                Err(error) if error.kind() == ErrorKind::Unavailable && attempt < ATTEMPTS => {
                    tracing::warn!(
                        %error,
                        tag = %tag.name,
                        attempt,
                        "retrying the computation of a global tag"
                    );
                }
                Err(error) => return Err(named(error)),
            }
        }
        Ok(())
    }
}
