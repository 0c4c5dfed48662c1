//! Trains the model of a tag within a run: scans of the shards, and then the fit.
//!
//! 1. The histories of the event and of its table give the cutoffs.
//! 2. A survey finds the common categories, and the sizes of the classes.
//! 3. The shards return a sample of examples at every cutoff.

use std::collections::BTreeSet;

use tagma_core::{
    ErrorKind, Message,
    business_event::{BusinessEvent, columns},
    catalog::codec,
    error::ServiceError as Error,
    id::PeopleList,
    job::SqlRowScope,
    message,
    schema::{
        ExperimentForm, ModelForm, ModelMethod, Name, RowSelection, TableSchema, TagDefinition,
        TagSource,
    },
    time::{local_date, print_date, zone},
};
use tagma_ml::{
    features::{FeaturePlan, Periods, PredictionSpec, Sampling, SourceKind},
    model::Examples,
    propensity::{self, TrainingData},
    scan::{Labels, Scan, ScanResult, Scorer, Task, TreeModel, TreeScorer},
    uplift::{self, Experiment},
};

use crate::{
    definition::spec,
    host::{Host, Result},
    leakage::{check_plausible, visitor_window},
    lifetime,
    stored::{Report, StoredModel, UpliftReport},
};

/// An experiment is sampled down to about this many people in each group.
const GROUP_PEOPLE_MAX: u64 = 100_000;

/// The features of an experiment have windows of at least this many days.
const EXPERIMENT_HISTORY_DAYS_MIN: u32 = 7;

/// The number of people over whom the importance of features is measured.
const IMPORTANCE_PEOPLE: usize = 200;

/// What a run knows about a predicted tag.
#[derive(Debug, Clone)]
pub struct TrainingRun<'a> {
    /// The tag.
    pub tag: &'a TagDefinition,
    /// Its form.
    pub form: &'a ModelForm,
    /// The people who refuse personalization. They are neither examples nor scored.
    pub refusing: PeopleList,
    /// For [`ExperimentForm::Groups`]: the treated people, and then the control group.
    pub groups: Vec<SqlRowScope>,
}

/// A model that may be published.
#[derive(Debug, Clone)]
pub struct TrainedModel {
    /// The encoded [`StoredModel`].
    pub stored: Vec<u8>,
    /// The encoded [`Scan`] by which shards compute the tag's values.
    pub scoring: Vec<u8>,
    /// The columns that it reads, whose sensitivity the tag inherits.
    pub inputs: Vec<TagSource>,
}

/// One training in progress.
pub(crate) struct Trainer<'a> {
    pub(crate) host: &'a dyn Host,
    pub(crate) run: TrainingRun<'a>,
    pub(crate) zone: String,
    pub(crate) today: i32,
    pub(crate) tables: Vec<TableSchema>,
    events: Vec<BusinessEvent>,
}

/// Trains and validates the model of a tag, as of the host's `now()`.
///
/// # Errors
/// Invalid, with the ID `model_not_published`, if the data gives no model; those of the host.
#[tagma_macros::boxed]
pub async fn train(host: &dyn Host, run: TrainingRun<'_>) -> Result<TrainedModel> {
    let zone = run.tag.timezone.as_deref().unwrap_or(host.cluster_zone());
    let trainer = Trainer {
        host,
        today: day_of(host.as_of().0, zone)?,
        zone: zone.to_owned(),
        tables: readable_tables(host, run.form),
        events: host.business_events(),
        run,
    };
    let model = match &trainer.run.form.method {
        ModelMethod::Predict { .. } => trainer.predict().await,
        ModelMethod::Uplift(experiment) => trainer.uplift(experiment).await,
        ModelMethod::LifetimeValue {
            value, is_modified, ..
        } => lifetime::train(&trainer, *value, *is_modified).await,
    };
    let model = model.map_err(not_published)?;
    let mut scoring = trainer.request(Task::Scores {
        scorer: model.scorer.clone(),
        today: model.cutoff,
        kind: trainer.run.tag.kind,
    });
    scoring.groups.clear();
    Ok(TrainedModel {
        stored: codec::encode(&model),
        scoring: codec::encode(&scoring),
        inputs: inputs(&model.scorer, &trainer.tables),
    })
}

/// Marks the errors that are about the data, whose IDs have the prefix `model_`. Other errors, such
/// as those of a condition, need a correction and stay as they are.
fn not_published(reason: Error) -> Error {
    let id = reason.diagnostic().map_or("", |diagnostic| &diagnostic.id);
    if !id.starts_with("model_") {
        return reason;
    }
    invalid(message!(
        "model_not_published",
        "no model was published: {reason}",
        reason
    ))
}

/// The local day of an instant.
pub(crate) fn day_of(micros: i64, zone_name: &str) -> Result<i32> {
    let day = zone(zone_name).and_then(|zone| local_date(micros, zone));
    day.map_err(|error| Error::wrap(ErrorKind::Invalid, &error))
}

/// Business events, and the tables that Tagma writes itself, are read only if the form names them.
fn readable_tables(host: &dyn Host, form: &ModelForm) -> Vec<TableSchema> {
    let named = form.conditions.iter().flat_map(|expr| expr.tables());
    let events = host.business_events();
    let mut named: BTreeSet<&Name> = named.collect();
    for event in &events {
        if named.contains(&event.name) {
            named.extend(event.tables());
        }
    }
    let mut tables = host.tables();
    tables.retain(|one| {
        let is_table = events.iter().all(|event| event.name != one.name);
        named.contains(&one.name)
            || (is_table && host.catalog().check_user_table(&one.name).is_ok())
    });
    tables
}

/// The columns of the used features, and one of each table that can make a person eligible.
fn inputs(scorer: &Scorer, tables: &[TableSchema]) -> Vec<TagSource> {
    let Scorer::Trees(scorer) = scorer else {
        return Vec::new();
    };
    let (plan, used) = (&scorer.plan, scorer.model.trees().used_features());
    let mut columns = BTreeSet::new();
    for (position, feature) in plan.features.iter().enumerate() {
        let source = &plan.sources[feature.source];
        let table = tables.iter().find(|one| one.name == source.rows.table);
        let time = table.and_then(|table| table.time.as_ref());
        let time = time.filter(|_| source.kind == SourceKind::Activity);
        let column = feature
            .measure
            .column()
            .filter(|_| used.contains(&position));
        columns.extend(column.or(time).map(|column| (&source.rows.table, column)));
    }
    if plan.spec.needs_no_activity && plan.spec.eligible.is_none() {
        for feature in &plan.features {
            let table = &plan.sources[feature.source].rows.table;
            if !columns.iter().any(|(known, _)| *known == table) {
                columns.extend(feature.measure.column().map(|column| (table, column)));
            }
        }
    }
    let sources = columns.into_iter().map(|(table, column)| TagSource {
        table: table.clone(),
        column: column.clone(),
    });
    sources.collect()
}

impl Trainer<'_> {
    fn request(&self, task: Task) -> Scan {
        Scan {
            tag: self.run.tag.name.clone(),
            zone: self.zone.clone(),
            tables: self.tables.clone(),
            events: self.events.clone(),
            without: self.run.refusing.clone(),
            person: None,
            groups: self.run.groups.clone(),
            task,
        }
    }

    pub(crate) async fn scan(&self, task: Task) -> Result<ScanResult> {
        self.host.scan(self.request(task)).await
    }

    pub(crate) async fn history(&self, rows: &RowSelection) -> Result<ScanResult> {
        let (rows, today) = (rows.clone(), self.today);
        self.scan(Task::History { rows, today }).await
    }

    /// The features, and the numbers of people in the false and the true class over all periods.
    async fn plan(
        &self,
        mut spec: PredictionSpec,
        labels: &Labels,
        values_before: i32,
        history_days: u32,
    ) -> Result<(FeaturePlan, [u64; 2])> {
        let mut tables = self.tables.clone();
        // A refund can be recorded on its order long after the cutoff.
        for event in &self.events {
            let refunds = [columns::REFUND, columns::NET_AMOUNT];
            spec.excluded
                .extend(refunds.map(|column| (event.name.clone(), Name::new(column).ok())));
        }
        if let Labels::Campaign { entries, .. } = labels
            && entries.table != spec.outcome.table
        {
            tables.retain(|table| table.name != entries.table);
        }
        loop {
            // With any value, each category has a feature, and so its table is surveyed.
            let columns = spec.category_columns(&tables);
            let any = columns.iter().map(|one| (one.clone(), vec![String::new()]));
            let survey = self.scan(Task::Survey {
                plan: FeaturePlan::derive(&spec, &tables, &any.collect(), history_days)?,
                labels: labels.clone(),
                columns,
                values_before,
                today: self.today,
            });
            let survey = survey.await?;
            let late = tables
                .iter()
                .filter(|table| survey.lacks_history(&table.name));
            let late = Vec::from_iter(late.map(|table| table.name.clone()));
            if late.is_empty() {
                let values = survey.common_values();
                let plan = FeaturePlan::derive(&spec, &tables, &values, history_days)?;
                return Ok((plan, survey.classes));
            }
            // These tables are now read as they are, which can change who is eligible.
            spec.without_history.extend(late);
        }
    }

    /// The day after the last row of the event's table. Later days may only be missing rows.
    pub(crate) async fn end_of_table(&self, end_of_event: i32) -> Result<i32> {
        let event = &self.run.form.rows;
        let defined = self.events.iter().filter(|one| one.name == event.table);
        let sources = defined.flat_map(|one| &one.sources);
        let sources = sources
            .filter(|one| one.time.is_none())
            .map(|one| &one.table);
        let tables = BTreeSet::from_iter(sources.chain([&event.table]));
        let mut end = end_of_event;
        for table in tables {
            let all = RowSelection {
                table: table.clone(),
                events: Vec::new(),
                filter: None,
                ..event.clone()
            };
            if end < self.today && all != *event {
                let days = self.history(&all).await?.days;
                end = days.map_or(end, |(_, last)| end.max(last + 1));
            }
        }
        Ok(end)
    }

    async fn predict(&self) -> Result<StoredModel> {
        let (form, today) = (self.run.form, self.today);
        let history = self.history(&form.rows).await?;
        let days = history.days;
        let ages = days.map(|(first, last)| (today.abs_diff(first), today.abs_diff(last)));
        let mut periods = Periods::choose(ages, form.horizon_days)?;
        let end_of_event = days.map_or(today, |(_, last)| last + 1);
        let mut spec = spec(form);
        spec.lag_days = self
            .end_of_table(end_of_event)
            .await?
            .abs_diff(end_of_event);
        if spec.eligible.is_none() {
            spec.visitors = visitor_window(self.host, &spec, &mut periods.training);
        }
        let cutoff = end_of_event.saturating_add_unsigned(spec.lag_days);
        let ages = [periods.validation].into_iter().chain(periods.training);
        let cutoffs = Vec::from_iter(ages.map(|age| today.saturating_sub_unsigned(age)));
        let labels = Labels::Periods(cutoffs.clone());
        let (plan, classes) = self
            .plan(spec, &labels, cutoffs[1], periods.history_days)
            .await?;
        let [negative, positive] = classes.map(|people| people.div_ceil(cutoffs.len() as u64));
        let sampling = Sampling::for_counts(positive, negative);
        let found = self.examples(&plan, labels, sampling).await?;
        let zone = self.zone.clone();
        let tables = self.tables.clone();
        let fitting = move || {
            let examples = |period| found.examples_of(period, plan.features.len());
            let training: tagma_ml::Result<_> = (1..cutoffs.len()).map(examples).collect();
            let data = TrainingData {
                validation: examples(0)?,
                training: training?,
                sampling,
                is_negated: plan.spec.is_negated,
            };
            drop(found);
            let trained = propensity::train(&data)?;
            let model = trained
                .model
                .ok_or_else(|| not_above_chance(&trained.report))?;
            let auc = trained.report.model.auc.value;
            let validation = Box::new(trained.report);
            let report = Report::Predict {
                cutoffs,
                validation,
            };
            let model = TreeModel::Probability(model);
            let scorer = TreeScorer { plan, model };
            let model = stored(zone, cutoff, scorer, report, &data.validation)?;
            check_plausible(&model, auc, data, &tables)?;
            Ok(model)
        };
        self.host.fit(Box::new(fitting)).await
    }

    async fn uplift(&self, experiment: &ExperimentForm) -> Result<StoredModel> {
        let (form, today) = (self.run.form, self.today);
        let (labels, start) = self.experiment(experiment).await?;
        let end = start.saturating_add_unsigned(form.horizon_days);
        if end > today {
            return Err(invalid(message!(
                "model_experiment_running",
                "the horizon of the experiment has not passed: run the tag on {day} or later",
                day = print_date(end)
            )));
        }
        let first = self.history(&form.rows).await?.days.map(|days| days.0);
        let history_days = first.map_or(0, |first| start.abs_diff(first.min(start)));
        let history_days = history_days.max(EXPERIMENT_HISTORY_DAYS_MIN);
        let (plan, [control, treated]) =
            self.plan(spec(form), &labels, start, history_days).await?;
        let sampling = Sampling {
            positive_step: Sampling::step_for(treated, GROUP_PEOPLE_MAX),
            negative_step: Sampling::step_for(control, GROUP_PEOPLE_MAX),
        };
        let found = self.examples(&plan, labels, sampling).await?;
        let zone = self.zone.clone();
        let fitting = move || {
            let experiment = Experiment {
                control: found.examples_of(0, plan.features.len())?,
                treated: found.examples_of(1, plan.features.len())?,
            };
            drop(found);
            let trained = uplift::train(&experiment)?;
            let report = UpliftReport {
                start,
                treated,
                control,
                average_effect: trained.average_effect,
                qini: trained.qini,
            };
            let model = TreeModel::Effect(trained.model.ok_or_else(|| no_uplift(&report))?);
            let (scorer, report) = (TreeScorer { plan, model }, Report::Uplift(report));
            stored(zone, today, scorer, report, &experiment.treated)
        };
        self.host.fit(Box::new(fitting)).await
    }

    /// Who takes part, and the first day.
    async fn experiment(&self, form: &ExperimentForm) -> Result<(Labels, i32)> {
        let (name, entries) = match form {
            ExperimentForm::Groups { start, .. } => {
                let start = self.first_unexpired(*start, *start)?;
                return Ok((Labels::Groups(start), start));
            }
            ExperimentForm::Campaign { name, entries } => (name, entries.clone()),
        };
        let mut days = None;
        if self.tables.iter().any(|table| table.name == entries.table) {
            // A campaign that has started today is running, not unknown.
            let (rows, today) = (entries.clone(), self.today + 1);
            days = self.scan(Task::History { rows, today }).await?.days;
        }
        let Some((first, last)) = days else {
            return Err(invalid(message!(
                "model_no_entries",
                "no person has entered campaign `{campaign}`: start it, with a hold-out group",
                campaign = name
            )));
        };
        let start = self.first_unexpired(first, last)?;
        let labels = Labels::Campaign {
            entries,
            start,
            today: self.today,
        };
        Ok((labels, start))
    }

    /// The first of the days of assignment from which no conversion has expired. People who were
    /// assigned earlier would wrongly count as not converted.
    fn first_unexpired(&self, first: i32, last: i32) -> Result<i32> {
        let form = self.run.form;
        let cutoff = self.host.catalog().row_cutoffs.get(&form.rows.table);
        let Some(cutoff) = cutoff.filter(|cutoff| cutoff.max_age.is_some()) else {
            return Ok(first);
        };
        let kept = day_of(cutoff.before_us, &self.zone)? + 1;
        let has_horizon = kept.saturating_add_unsigned(form.horizon_days) <= self.today;
        if kept <= first || (kept <= last && has_horizon) {
            return Ok(first.max(kept));
        }
        Err(invalid(message!(
            "model_experiment_expired",
            "the conversions of the experiment are older than the maximum age of table `{table}`: \
             use a newer experiment, or raise the limit and load them again",
            table = form.rows.table
        )))
    }

    async fn examples(
        &self,
        plan: &FeaturePlan,
        labels: Labels,
        sampling: Sampling,
    ) -> Result<ScanResult> {
        let task = Task::Examples {
            plan: plan.clone(),
            labels,
            sampling,
        };
        self.scan(task).await
    }
}

/// Adds the importance of the features, measured over the first of `people`.
fn stored(
    zone: String,
    cutoff: i32,
    scorer: TreeScorer,
    report: Report,
    people: &Examples,
) -> Result<StoredModel> {
    let (features, used) = (people.features(), scorer.model.trees().used_features());
    let mut importance = Vec::from_iter(used.into_iter().map(|position| (position, 0.0_f64)));
    for person in 0..features.people().min(IMPORTANCE_PEOPLE) {
        let terms = scorer.model.contributions(&features.row(person))?;
        for (position, sum) in &mut importance {
            *sum += terms[*position].abs();
        }
    }
    let total: f64 = importance.iter().map(|one| one.1).sum();
    for (_, sum) in &mut importance {
        *sum /= total.max(f64::MIN_POSITIVE);
    }
    importance.sort_by(|a, b| b.1.total_cmp(&a.1));
    Ok(StoredModel {
        zone,
        cutoff,
        scorer: Scorer::Trees(Box::new(scorer)),
        report,
        importance,
    })
}

fn invalid(message: Message) -> Error {
    Error::new(ErrorKind::Invalid, message)
}

fn not_above_chance(report: &propensity::ValidationReport) -> Error {
    let auc = report.model.auc;
    let [auc, low, high] = [auc.value, auc.low, auc.high].map(|one| format!("{one:.3}"));
    invalid(message!(
        "model_not_above_chance",
        "on the latest period, its AUC of {auc} (99% interval {low} to {high}) is not reliably \
         above the 0.5 of chance: add tables or history that bear on the event",
        auc,
        low,
        high
    ))
}

fn no_uplift(report: &UpliftReport) -> Error {
    let effect = report.average_effect;
    let points = |share: f64| format!("{:.2}", share * 100.0);
    let [effect, low, high] = [effect.value, effect.low, effect.high].map(points);
    invalid(message!(
        "model_no_uplift",
        "the experiment with {people} people is too small to tell people apart, or the message \
         affects them alike; on average, it changes the conversion rate by {effect} points (99% \
         interval {low} to {high})",
        people = report.treated + report.control,
        effect,
        low,
        high
    ))
}
