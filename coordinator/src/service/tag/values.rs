//! Tag runs: a run is opened, computed on every shard, and published atomically or not at all.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use tagma_core::{
    AsOf, ErrorKind, LogIndex, Message, ShardId,
    catalog::{
        Catalog, Command, FailedTag, FailureReason, JobId, ObjectRef, OpenPastJob, PublishTags,
        PublishedTag, TagFailure, codec,
    },
    job::{
        RulePlan, ShardJobResult, TagInputs, TagJobSpec, TagManifest, TagManifestEntry, TagStats,
    },
    message,
    schedule::DueRun,
    schema::{Name, TagDefinition, TagTest},
    tag_checks::held,
};
use tagma_predictions::TrainedModel;
use tagma_store::{Nonce, ObjectKind, Store, crash_point, encode_single};
use tokio::time::Instant;

use super::{
    PublishedVersion, TagService,
    active_runs::{ActiveRuns, Running},
    checks::{LiveVersion, PublicationChecks, add_agreed_deciles},
    days::{read_by_job, require_inputs},
    finalize::settle,
    global::given_tags,
    inputs::{RunReads, filter_outcomes, job_spec, resolve_forms, run_reads},
    live::LiveRun,
    manifests::ManifestReader,
    skip::ChangeDetector,
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    lists::ListPeople,
    proposal::propose_accepted,
    query::{CatalogScope, RunTagsCall},
    service::{
        authz::View,
        read::{
            currencies::{amounts_in_tag, mixed_amounts},
            global_sql::SqlSnapshot,
            point::ReadPoint,
            selections,
            unmatched_events::require_matched_orders,
        },
        staging::{order_sums::rejected_sum, tag_rules::rule_plans},
    },
};

/// The outcome of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RunAnswer {
    pub(crate) job: JobId,
    /// The index of the entry that concluded the run.
    pub(crate) index: LogIndex,
    pub(crate) versions: Vec<PublishedVersion>,
    /// The tags whose new values were not published. They keep their last version.
    pub(crate) failures: Vec<(Name, TagFailure)>,
}

/// An open run.
pub(crate) struct OpenRun {
    pub(crate) job: JobId,
    index: LogIndex,
    as_of: AsOf,
    /// The time that the caller asked for, if any.
    requested_as_of: Option<AsOf>,
    /// Whether a client requested it.
    pub(crate) is_manual: bool,
    tags: Vec<TagDefinition>,
    catalog: Arc<Catalog>,
    started: Instant,
    /// Whether tags whose definitions and inputs are unchanged are skipped.
    may_skip: bool,
    /// While this guard lives, the job is not closed as an orphan.
    running: Running,
}

/// What a run computes, and what it skips.
struct PreparedRun {
    /// The job, without the skipped tags.
    spec: TagJobSpec,
    reads: RunReads,
    /// The lineage and fingerprint of each tag of `spec`, in the same order.
    inputs: Vec<TagInputs>,
    skipped: BTreeSet<Name>,
    /// The models of predicted tags.
    models: BTreeMap<Name, TrainedModel>,
    /// Tags whose training failed.
    untrained: BTreeMap<Name, FailureReason>,
    live: LiveRun,
}

/// For each shard, in ascending order: the key of its first pack and its encoded result.
type ShardResults = Vec<(ShardId, String, bytes::Bytes)>;

impl TagService {
    /// Opens a run at the current index, for [`Self::carry_out`]. `request` is the client's ID for
    /// it. A run without `names` covers all tags, and skips unchanged ones unless `force` is set.
    ///
    /// # Errors
    /// NotFound for an unknown tag, and those of proposing.
    pub(crate) async fn begin(
        &self,
        names: &[String],
        requested_as_of: Option<AsOf>,
        request: String,
        force: bool,
    ) -> Result<OpenRun> {
        self.context.leads().await;
        let view = self.context.view().await;
        let tags = wanted(view.visible(), names)?;
        self.context.authorize_tags(view.visible(), &tags)?;
        let _opening = if request == Self::REFRESH_REQUEST {
            None
        } else {
            Some(self.follow_refreshes(&tags).await)
        };
        let now = AsOf(now_micros());
        let as_of = requested_as_of.unwrap_or(now);
        let command = match view.whole().past_day(as_of, now) {
            Some(day) => Command::OpenPastJob(OpenPastJob { tags, as_of, day }),
            None => Command::OpenJob {
                tags,
                as_of: as_of.0,
            },
        };
        let may_skip = names.is_empty() && !force;
        let mut run = self.open(command, as_of, may_skip).await?;
        run.requested_as_of = requested_as_of;
        run.running.progress().is_of(request);
        Ok(run)
    }

    /// Opens a scheduled run, for [`Self::carry_out`].
    ///
    /// # Errors
    /// Conflict if it has already been started, and those of proposing.
    pub(crate) async fn fire(&self, due: DueRun) -> Result<OpenRun> {
        let command = Command::FireTags {
            as_of: due.as_of.0,
            tags: due.tags,
        };
        self.open(command, due.as_of, true).await
    }

    async fn open(&self, command: Command, as_of: AsOf, may_skip: bool) -> Result<OpenRun> {
        self.context.room.check()?;
        self.context.store_outcome_labels().await?;
        // The run is planned after this wait.
        let index = self.context.catalog().applied;
        require_matched_orders(&self.context, index, LogIndex(u64::MAX), &|_| true).await?;
        let opening = ActiveRuns::shared(&self.context).opening();
        let opened = propose_accepted(&self.context.raft, command, None).await?;
        let job = JobId(opened.index.0);
        let running = opening.opened(job);
        // Remove erased people's values first, or the run would copy them or compute from them.
        super::purge::drop_values_of_former_holders(&self.context).await?;
        let catalog = self.context.catalog();
        let (catalog, tags) = match catalog.jobs.get(&job) {
            Some(open) => read_by_job(&self.context, Arc::clone(&catalog), open).await,
            None => (catalog, Vec::new()),
        };
        Ok(OpenRun {
            job,
            index: opened.index,
            as_of,
            requested_as_of: None,
            is_manual: false,
            tags,
            catalog,
            started: Instant::now(),
            may_skip,
            running,
        })
    }

    /// Computes the tags of an open run and publishes them in one entry.
    ///
    /// # Errors
    /// Invalid for SQL that cannot run, Conflict if the run was cancelled, and those of proposing.
    /// After an error no version has changed. A failed test is not an error.
    pub(crate) async fn carry_out(&self, run: OpenRun) -> Result<RunAnswer> {
        let worked = tokio::select! {
            worked = self.compute_and_publish(&run) => worked,
            () = run.running.progress().stopped() => {
                discard(&self.context.store, run.job).await;
                let message = message!(
                    "run_cancelled",
                    "run {run} was cancelled: nothing was published",
                    run = run.job.0
                );
                return Err(Error::new(ErrorKind::Conflict, message));
            }
        };
        if let Err(error) = worked {
            settle(&self.context.raft, run.job, error).await?;
        }
        self.concluded(&run).await
    }

    async fn compute_and_publish(&self, run: &OpenRun) -> Result<()> {
        let mut prepared = self.prepare(run).await?;
        let results = self.compute(run, &mut prepared).await?;
        let (mut manifest, shards) = manifest_of(run, &prepared, results)?;
        let open = add_agreed_deciles(&mut manifest.tags, &shards);
        let draft = self.put_manifest(run, &manifest).await?;
        let checks = PublicationChecks {
            router: &self.context.router,
            cluster_id: run.catalog.cluster_id(),
            index: run.index,
            as_of: run.as_of,
            draft: &draft.key,
            level: run.catalog.level,
        };
        checks
            .add_deciles(&mut manifest.tags, &shards, &open)
            .await?;
        let failed = self.judge(run, &prepared, &manifest, &checks).await?;
        let object = match open.is_empty() {
            true => draft,
            false => self.put_manifest(run, &manifest).await?,
        };
        let good = manifest.tags.iter();
        let good = good.filter(|tag| !failed.contains_key(&tag.name));
        let tags = good.map(|tag| PublishedTag {
            name: tag.name.clone(),
            rows: tag.stats.rows,
        });
        let models = prepared.models.into_iter();
        let publish = PublishTags {
            job: run.job,
            manifest: object,
            tags: tags.collect(),
            failed: failed
                .into_iter()
                .map(|(name, reason)| FailedTag { name, reason })
                .collect(),
            reads: reads_in_run(&manifest),
            skipped: prepared.skipped,
            live: prepared.live.dependencies,
            model_inputs: models.map(|(tag, model)| (tag, model.inputs)).collect(),
        };
        crash_point("publish.before_propose");
        let command = Command::PublishTags(publish);
        propose_accepted(&self.context.raft, command, None).await?;
        crash_point("publish.after_propose");
        Ok(())
    }

    /// The computed tags that are not published, with the reasons: those that fail a test or their
    /// training, those with an invalid sum such as one of mixed currencies, and the readers of
    /// failing tags.
    async fn judge(
        &self,
        run: &OpenRun,
        prepared: &PreparedRun,
        manifest: &TagManifest,
        checks: &PublicationChecks<'_>,
    ) -> Result<BTreeMap<Name, FailureReason>> {
        let (computed, mut failed) = (&prepared.spec.tags, prepared.untrained.clone());
        let mut manifests = ManifestReader::new(&self.context.store);
        let system = self.context.acting_for(Arc::default());
        let view = View::hiding(Arc::clone(&run.catalog), Arc::default());
        let point = ReadPoint::at(&system, &view, (run.index, run.as_of), &prepared.spec.zone);
        for (tag, entry) in computed.iter().zip(&manifest.tags) {
            let mut amounts = amounts_in_tag(&point, tag);
            let rules = prepared.spec.rules.iter().find(|plan| plan.tag == tag.name);
            if let Some(plan) = rules {
                amounts.extend_from_slice(&plan.conditions.rows.amounts);
            }
            let mixed = mixed_amounts(&system, &point, &amounts).await?;
            if let Some(problem) = mixed.or_else(|| rejected_sum(&run.catalog, run.index, tag)) {
                let reason = FailureReason::Error(problem.to_stored(run.catalog.level));
                failed.insert(tag.name.clone(), reason);
            }
            let last = drift_baseline(run, tag, &mut manifests).await?;
            let tests = checks.failed_tests(tag, entry, last.as_ref()).await?;
            if !tests.is_empty() {
                failed
                    .entry(tag.name.clone())
                    .or_insert(FailureReason::Tests(tests));
            }
        }
        let names = computed.iter().map(|tag| tag.name.clone());
        let good: BTreeSet<Name> = names.filter(|tag| !failed.contains_key(tag)).collect();
        let reads = manifest.tags.iter().map(|entry| {
            let inputs = entry.inputs.tags.keys().cloned().collect();
            (entry.name.clone(), inputs)
        });
        let waiting = held(&good, &reads.collect(), |input| {
            let before = run.catalog.failing_at(input.as_str(), run.index);
            failed.contains_key(input) || before.is_some()
        });
        let waiting = waiting.into_iter();
        failed.extend(waiting.map(|(tag, input)| (tag, FailureReason::Input(input))));
        Ok(failed)
    }

    /// Reads the outcome of each of a run's tags from the catalog.
    async fn concluded(&self, run: &OpenRun) -> Result<RunAnswer> {
        let catalog = self.context.catalog();
        let found = catalog.published_by(run.job);
        let mut answer = RunAnswer {
            job: run.job,
            index: found.first().map_or(LogIndex::ZERO, |p| p.index),
            versions: Vec::with_capacity(run.tags.len()),
            failures: Vec::new(),
        };
        let mut manifests = ManifestReader::new(&self.context.store);
        for tag in &run.tags {
            if let Some(version) = found.iter().find(|p| p.definition.name == tag.name) {
                let version = manifests.version(&self.context, version).await?;
                answer.versions.push(version);
                continue;
            }
            let state = catalog.tags.get(&tag.name);
            let mut failures = state.into_iter().flat_map(|state| &state.failures);
            let failure = failures.find(|failure| failure.job == run.job);
            let failure = failure.cloned();
            let failure = failure.or_else(|| run.deleted(&catalog, &tag.name));
            let failure = failure.ok_or_else(|| {
                Error::new(
                    ErrorKind::Internal,
                    "a published tag version is missing from the catalog",
                )
            })?;
            answer.index = answer.index.max(failure.index);
            answer.failures.push((tag.name.clone(), failure));
        }
        Ok(answer)
    }

    /// Finds what the tags of a run read, and which of them are skipped.
    async fn prepare(&self, run: &OpenRun) -> Result<PreparedRun> {
        let zone = self.context.cluster()?.zone;
        let mut tags = run.tags.clone();
        resolve_forms(&run.catalog, run.index, &mut tags);
        let requested = run.requested_as_of;
        let mut live = LiveRun::new(&run.catalog, run.index, &tags, requested, run.is_manual)?;
        Box::pin(live.fix_thresholds(&self.context, &run.catalog, run.index, &mut tags)).await?;
        let rules = self.rules(run, &live, &zone).await?;
        let mut spec = job_spec(&run.catalog, run.index, &zone, tags, rules);
        let labels = self.context.outcome_labels(&run.catalog).await;
        filter_outcomes(&mut spec, &run.catalog, &labels);
        let reads = run_reads(&self.context.sql, &spec).await?;
        require_inputs(&run.catalog, &spec.tags, &reads)?;
        let detector = ChangeDetector {
            catalog: &run.catalog,
            index: run.index,
            job: &spec,
            reads: &reads,
        };
        let mut skipped = BTreeSet::new();
        if run.may_skip {
            let mut manifests = ManifestReader::new(&self.context.store);
            skipped = detector.unchanged(&mut manifests).await;
        }
        let inputs = detector.inputs(&skipped);
        spec.tags.retain(|tag| !skipped.contains(&tag.name));
        spec.rules.retain(|plan| !skipped.contains(&plan.tag));
        live.record(&run.catalog, run.index, &mut spec, &reads)?;
        Ok(PreparedRun {
            spec,
            reads,
            inputs,
            skipped,
            models: BTreeMap::new(),
            untrained: BTreeMap::new(),
            live,
        })
    }

    async fn compute(&self, run: &OpenRun, prepared: &mut PreparedRun) -> Result<ShardResults> {
        if prepared.spec.tags.is_empty() {
            return Ok(Vec::new());
        }
        let (cluster, catalog) = (self.context.cluster()?, &run.catalog);
        let mut spec = prepared.spec.clone();
        let seen = SqlSnapshot::at(catalog, (run.index, run.as_of), &cluster.zone);
        let manifests = seen.manifests.clone();
        let (context, reads) = (&self.context, &prepared.reads);
        // The next leader closes the run, and starts it again for a caller who waits for it.
        let mut leadership = self.context.raft.leadership();
        let mut given = tokio::select! {
            given = given_tags(context, catalog, run.job, seen, &spec, reads) => given,
            _ = leadership.wait_for(|now| !now.is_leader) => Err(Error::not_leader(None)),
        }?;
        prepared.untrained = std::mem::take(&mut given.failed);
        prepared.models = std::mem::take(&mut given.models);
        spec.rules = std::mem::take(&mut given.rules);
        spec.given = given.tags.clone();
        let spec = bytes::Bytes::from(codec::encode(&spec));
        let call = |shard, epoch| RunTagsCall {
            cluster_id: cluster.cluster_id.clone(),
            job: run.job.0,
            index: run.index,
            as_of: run.as_of,
            shard: (shard, epoch),
            spec: spec.clone(),
            tag_manifests: manifests.clone(),
            feature_level: self.context.catalog().level,
        };
        let shards = self.context.router.shards(run.index);
        let done = || run.running.progress().shard_done();
        let results = tokio::select! {
            results = self.context.router.run_tags(shards, &call, &done) => results,
            _ = leadership.wait_for(|now| !now.is_leader) => Err(Error::not_leader(None)),
        };
        given.forget(&self.context).await;
        results
    }

    /// Binds the conditions of the run's rule tags, and replaces each list by its members.
    async fn rules(&self, run: &OpenRun, live: &LiveRun, zone: &str) -> Result<Vec<RulePlan>> {
        let scope = CatalogScope::new(&run.catalog, run.index, zone);
        let mut rules = rule_plans(&run.tags, &scope, run.as_of, &live.times(), zone)?;
        let view = View::hiding(Arc::clone(&run.catalog), Arc::default());
        let point = ReadPoint::at(&self.context, &view, (run.index, run.as_of), zone);
        for plan in &mut rules {
            let conditions = &mut plan.conditions.predicates;
            let said = &mut ListPeople::said_predicate;
            selections::name_people(&self.context, &point, conditions, said).await?;
        }
        Ok(rules)
    }

    async fn put_manifest(&self, run: &OpenRun, manifest: &TagManifest) -> Result<ObjectRef> {
        let nonce = Nonce::random();
        let key = format!("tag/{:020}/manifest-{nonce}", run.job.0);
        let object = encode_single(ObjectKind::TagManifest, nonce, &codec::encode(manifest));
        let bytes = object.len() as u64;
        self.context.store.create(&key, object, nonce).await?;
        crash_point("publish.after_manifest");
        Ok(ObjectRef { key, bytes })
    }
}

/// The version that new values are compared with, if the tag has a drift test.
async fn drift_baseline(
    run: &OpenRun,
    tag: &TagDefinition,
    manifests: &mut ManifestReader<'_>,
) -> Result<Option<LiveVersion>> {
    let compares = |test: &TagTest| matches!(test, TagTest::Drift { .. });
    let live = run.catalog.version_at(tag.name.as_str(), run.index);
    let Some(live) = live.filter(|_| tag.tests.iter().any(compares)) else {
        return Ok(None);
    };
    let stats = match manifests.entry(live).await {
        // Skip the comparison: a new run is how a corrupt version gets replaced.
        Err(error) if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::NotFound) => {
            return Ok(None);
        }
        entry => entry?.stats.clone(),
    };
    Ok(Some(LiveVersion {
        manifest: live.manifest.key.clone(),
        stats,
    }))
}

/// The tags that a run names; all of `catalog` if it names none.
fn wanted(catalog: &Catalog, names: &[String]) -> Result<Vec<Name>> {
    if names.is_empty() {
        let all = catalog.tag_names_at(catalog.applied);
        if all.is_empty() {
            let message = message!("no_tags", "no tags are defined: apply a tag document first");
            return Err(Error::new(ErrorKind::NotFound, message));
        }
        return Ok(all.into_iter().cloned().collect());
    }
    let mut wanted = Vec::with_capacity(names.len());
    for name in names {
        let name = Name::new(name).map_err(|e| Error::wrap(ErrorKind::Invalid, &e))?;
        if catalog.tag_at(name.as_str(), catalog.applied).is_none() {
            let message = Message::unknown("tag", &name);
            return Err(Error::new(ErrorKind::NotFound, message));
        }
        if !wanted.contains(&name) {
            wanted.push(name);
        }
    }
    Ok(wanted)
}

impl OpenRun {
    /// The failure to report for a tag that was deleted during the run; `None` if it was not.
    fn deleted(&self, catalog: &Catalog, tag: &Name) -> Option<TagFailure> {
        let is_there = catalog.is_same_tag_since(tag, self.index);
        (!is_there).then(|| TagFailure {
            index: LogIndex::ZERO,
            job: self.job,
            as_of: self.as_of,
            is_backfill: false,
            reason: FailureReason::Error(
                message!("tag_deleted_in_run", "the tag was deleted during the run")
                    .to_stored(catalog.level),
            ),
        })
    }
}

/// For each tag of the run, the other tags of the run that it was computed from.
fn reads_in_run(manifest: &TagManifest) -> BTreeMap<Name, BTreeSet<Name>> {
    let names: BTreeSet<&Name> = manifest.tags.iter().map(|tag| &tag.name).collect();
    let reads = manifest.tags.iter().map(|tag| {
        let others = tag.inputs.tags.keys();
        let others = others.filter(|input| **input != tag.name && names.contains(input));
        (
            tag.name.clone(),
            others.cloned().collect::<BTreeSet<Name>>(),
        )
    });
    reads.filter(|(_, others)| !others.is_empty()).collect()
}

/// Deletes the objects of a cancelled run. Its job is closed, so nothing will reference them.
/// Garbage collection deletes any that a shard is still writing.
async fn discard(store: &Store, job: JobId) {
    // Workers of release 0.5.0 do not pad the number.
    for folder in [format!("tag/{}", job.0), format!("tag/{:020}", job.0)] {
        let listed = store.list(&folder).await.unwrap_or_default();
        for (key, _) in listed {
            if let Err(error) = store.delete(&key).await {
                tracing::debug!(
                    key,
                    %error,
                    "failed to delete an object of a discarded run, cleanup will delete it"
                );
            }
        }
    }
}

/// The manifest of the computed tags, and the statistics of each tag per shard.
fn manifest_of(
    run: &OpenRun,
    prepared: &PreparedRun,
    results: ShardResults,
) -> Result<(TagManifest, Vec<Vec<TagStats>>)> {
    let mut tags: Vec<TagManifestEntry> = prepared.spec.tags.iter().map(empty_entry).collect();
    let mut stats: Vec<Vec<TagStats>> = tags.iter().map(|_| Vec::new()).collect();
    for (shard, pack, result) in results {
        let result: ShardJobResult = codec::decode(&result, "tag run result")
            .map_err(|error| Error::wrap(error.kind(), &error))?;
        let entries = tags.iter_mut().zip(&mut stats);
        for ((entry, stats), tag) in entries.zip(result.tags) {
            entry.population += result.population;
            entry.shards.push(tag.placed(shard, &pack));
            // Every shard returns the same value.
            entry.live = entry.live.take().or(tag.live);
            stats.push(tag.stats);
        }
    }
    let elapsed = u64::try_from(run.started.elapsed().as_millis()).unwrap_or(u64::MAX);
    for ((entry, stats), inputs) in tags.iter_mut().zip(&stats).zip(&prepared.inputs) {
        entry.inputs.clone_from(inputs);
        if let Some(model) = prepared.models.get(&entry.name) {
            let tables = model.inputs.iter().map(|input| input.table.clone());
            entry.inputs.tables.extend(tables);
            entry.model.clone_from(&model.stored);
        }
        let recipe = prepared.live.recipes.get(&entry.name);
        entry.recipe = recipe.cloned().map(Box::new);
        entry.duration_ms = elapsed;
        entry.stats = TagStats::of_shards(stats);
    }
    Ok((TagManifest { tags }, stats))
}

pub(super) fn empty_entry(tag: &TagDefinition) -> TagManifestEntry {
    TagManifestEntry {
        name: tag.name.clone(),
        kind: tag.kind,
        stats: TagStats::default(),
        population: 0,
        duration_ms: 0,
        shards: Vec::new(),
        inputs: TagInputs::default(),
        live: None,
        recipe: None,
        model: Vec::new(),
    }
}
