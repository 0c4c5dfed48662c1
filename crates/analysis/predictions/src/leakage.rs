//! Guards against data that has changed since a cutoff, and so reveals the outcome to training.

use std::collections::BTreeSet;

use tagma_core::{
    ErrorKind, Message,
    error::ServiceError as Error,
    message,
    schema::{RowSelection, TableKind, TableSchema},
    time::MICROS_PER_DAY,
};
use tagma_ml::{
    features::{ColumnRef, Feature, FeaturePlan, PredictionSpec, SourceKind, VisitorWindow},
    model::{Examples, FeatureMatrix},
    propensity::{self, TrainingData},
    scan::{Scorer, TreeModel},
};

use crate::{
    host::{Host, Result},
    stored::StoredModel,
};

/// From this AUC on, a model is trained again without the columns that may have changed.
const SUSPICIOUS_AUC: f64 = 0.95;

/// Such a model is implausible if those columns add more than this to its AUC.
const COLUMN_GAIN_MAX: f64 = 0.15;

/// Earlier training cutoffs are given up to learn from the visits of at least this many days.
const VISITOR_DAYS_MIN: u32 = 14;

/// Rejects a nearly perfect model that owes its `auc` to columns. A schema cannot tell that the
/// source of an `events` table has updated its rows before the export.
pub(crate) fn check_plausible(
    model: &StoredModel,
    auc: f64,
    mut data: TrainingData,
    tables: &[TableSchema],
) -> Result<()> {
    let plan = match &model.scorer {
        Scorer::Trees(scorer) if auc >= SUSPICIOUS_AUC => &scorer.plan,
        _ => return Ok(()),
    };
    let suspects = Vec::from_iter(plan.features.iter().map(|one| suspect(plan, one, tables)));
    let mut used = model.importance.iter();
    let Some(main) = used.find_map(|one| suspects[one.0].as_ref()) else {
        return Ok(());
    };
    for examples in data.training.iter_mut().chain([&mut data.validation]) {
        let columns = examples.features().columns().iter().zip(&suspects);
        let trusted = columns
            .filter(|one| one.1.is_none())
            .map(|one| one.0.clone());
        let features = FeatureMatrix::new(trusted.collect())?;
        *examples = Examples::new(
            examples.keys().to_vec(),
            features,
            examples.labels().to_vec(),
        )?;
    }
    let without = propensity::train(&data)?.report.model.auc.value;
    if auc - without <= COLUMN_GAIN_MAX {
        return Ok(());
    }
    let column = format!("{}.{}", main.table, main.column);
    let [auc, without] = [auc, without].map(|one| format!("{one:.3}"));
    let message = message!(
        "model_implausible",
        "its AUC of {auc} is implausible, and falls to {without} without the columns that may have \
         changed after the outcome, mainly `{column}`: add that column to `exclude`, or to \
         `include` if its values never change",
        auc,
        without,
        column
    );
    Err(Error::new(ErrorKind::Invalid, message))
}

/// The column of a feature, unless the user vouches for it or it names the events of a log.
fn suspect(plan: &FeaturePlan, feature: &Feature, tables: &[TableSchema]) -> Option<ColumnRef> {
    let table = table_of(&plan.sources[feature.source].rows, tables)?;
    let column = feature.measure.column()?;
    let is_event = table.kind == TableKind::Events && table.event.as_ref() == Some(column);
    let column = ColumnRef {
        table: table.name.clone(),
        column: column.clone(),
    };
    (!is_event && !plan.spec.included.contains(&column)).then_some(column)
}

/// The days before every training cutoff in which no visitor can have expired yet. `ages` are those
/// of the cutoffs, the latest first; those that leave no usable window are removed. If all would
/// be, there is no limit, and the report warns.
pub(crate) fn visitor_window(
    host: &dyn Host,
    spec: &PredictionSpec,
    ages: &mut Vec<u32>,
) -> VisitorWindow {
    let mut window = unexpired_visitors(host);
    let events = host.business_events();
    window.tables.retain(|table| {
        let is_read = events.iter().all(|event| event.name != *table)
            || spec.included.iter().any(|one| one.table == *table);
        is_read && !spec.excludes(table, None)
    });
    let usable = ages.partition_point(|age| age + VISITOR_DAYS_MIN <= window.days);
    if usable == 0 || window.tables.is_empty() {
        return VisitorWindow::default();
    }
    ages.truncate(usable);
    window.days -= ages[usable - 1];
    window
}

/// The same before today.
fn unexpired_visitors(host: &dyn Host) -> VisitorWindow {
    let Some(expiry) = host.catalog().retention().anonymous else {
        return VisitorWindow::default();
    };
    let tables = host.tables().into_iter().filter(|table| {
        let mut identifiers = table.identifiers.iter();
        let is_activity = table.kind != TableKind::Attributes && table.time.is_some();
        is_activity && identifiers.any(|(kind, _)| expiry.identifier_types.contains(kind))
    });
    let kept_days = u32::try_from(expiry.max_age.micros() / MICROS_PER_DAY).unwrap_or(u32::MAX);
    let mut tables = Vec::from_iter(tables.map(|table| table.name));
    // A child's rows expire with the people of its parent.
    for child in host.tables() {
        if child.parent.is_some_and(|one| tables.contains(&one.table)) {
            tables.push(child.name);
        }
    }
    for event in host.business_events() {
        if event.sources.iter().any(|one| tables.contains(&one.table)) {
            tables.push(event.name);
        }
    }
    VisitorWindow {
        tables,
        // A part of today has passed too.
        days: kept_days.saturating_sub(1),
    }
}

/// What training cannot rule out, by the tables and settings as they are now.
pub(crate) fn warnings(host: &dyn Host, scorer: &Scorer) -> Vec<Message> {
    match scorer {
        Scorer::Trees(scorer) if matches!(scorer.model, TreeModel::Probability(_)) => {
            let mut found = warnings_of_changes(host, &scorer.plan);
            found.extend(warning_of_churn(&scorer.plan));
            found.extend(warnings_of_expiry(host, &scorer.plan));
            found
        }
        Scorer::Lifetime(scorer)
            if scorer.purchases.amount.is_none()
                && is_whole_table(host, &scorer.purchases.rows) =>
        {
            vec![message!(
                "model_counts_all_rows",
                "every row of table `{table}` counts as a purchase: if it has refunds or cancelled \
                 orders, exclude them with `where`",
                table = scorer.purchases.rows.table
            )]
        }
        _ => Vec::new(),
    }
}

/// People who never had the event are trivial to predict.
fn warning_of_churn(plan: &FeaturePlan) -> Option<Message> {
    let spec = &plan.spec;
    let mut sources = plan.sources.iter();
    let has_others =
        sources.any(|one| one.kind == SourceKind::Activity && one.rows != spec.outcome);
    (spec.is_negated && spec.eligible.is_none() && has_others).then(|| {
        message!(
            "model_churn_of_visitors",
            "people who have never had the event are scored too, which raises the rate and the \
             AUC: to predict churn, set `eligible` to the event"
        )
    })
}

fn warnings_of_changes(host: &dyn Host, plan: &FeaturePlan) -> Vec<Message> {
    let tables = &host.tables();
    let mut found = Vec::new();
    let sources = plan.sources.iter().map(|source| &source.rows);
    let filtered = sources
        .chain(&plan.spec.eligible)
        .filter(|rows| !is_whole_table(host, rows));
    let undated = filtered
        .filter_map(|rows| table_of(rows, tables))
        .filter(|table| table.kind == TableKind::Keyed && !plan.spec.rewinds(table));
    for table in BTreeSet::from_iter(undated.map(|table| &table.name)) {
        found.push(message!(
            "model_reads_current_rows",
            "the condition on table `{table}` reads its rows as they are today: if it tests a \
             value that changes, such as a status, the reported AUC can be too high",
            table
        ));
    }
    let outcome = &plan.spec.outcome.table;
    let event = host
        .catalog()
        .business_event_at(outcome.as_str(), host.index());
    let stored = event.map_or_else(|| BTreeSet::from([outcome]), |event| event.tables());
    let can_merge =
        |table: &&TableSchema| stored.contains(&table.name) && table.identifiers.len() > 1;
    for table in tables.iter().filter(can_merge) {
        found.push(message!(
            "model_reads_current_people",
            "rows of table `{table}` can merge people, and training sees people as they are today: \
             if the event often causes a merge, the reported AUC can be too high",
            table = table.name
        ));
    }
    found
}

fn warnings_of_expiry(host: &dyn Host, plan: &FeaturePlan) -> Vec<Message> {
    let spec = &plan.spec;
    let mut found = Vec::new();
    let mut unlimited = BTreeSet::from([&spec.eligible.as_ref().unwrap_or(&spec.outcome).table]);
    for source in plan.sources.iter().skip(1) {
        let table = &source.rows.table;
        if spec.visitors.tables.contains(table) {
            found.push(message!(
                "model_visitor_window",
                "anonymous people expire, so the model has learned from the visitors in table \
                 `{table}` of only {days} days: the values of earlier visitors are less reliable",
                table,
                days = spec.visitors.days
            ));
        } else if spec.eligible.is_none() {
            unlimited.insert(table);
        }
    }
    let expiring = unexpired_visitors(host).tables;
    for table in expiring.iter().filter(|table| unlimited.contains(table)) {
        found.push(message!(
            "model_lacks_expired_people",
            "training lacks the anonymous people who have expired: if rows of table `{table}` made \
             them eligible, the model overestimates how many people return",
            table
        ));
    }
    found
}

fn is_whole_table(host: &dyn Host, rows: &RowSelection) -> bool {
    let event = host
        .catalog()
        .business_event_at(rows.table.as_str(), host.index());
    event.is_none() && rows.filter.is_none() && rows.events.is_empty()
}

fn table_of<'t>(rows: &RowSelection, tables: &'t [TableSchema]) -> Option<&'t TableSchema> {
    tables.iter().find(|table| table.name == rows.table)
}
