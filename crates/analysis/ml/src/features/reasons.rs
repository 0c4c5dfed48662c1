//! The main reasons for one person's score.

use std::collections::BTreeMap;

use tagma_core::{
    business_event::{BusinessEvent, column, columns},
    schema::Name,
};

use super::{
    measure::Measure,
    plan::{FeaturePlan, SourceKind},
};
use crate::{Error, Result};

const REASONS_MAX: usize = 3;

/// A group of related features, represented by its strongest one.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Reason {
    /// The position of that feature in the plan.
    pub feature: usize,
    /// The person's value of it; `None` if that is missing.
    pub value: Option<f32>,
    /// What the whole group adds to the score. Negative if it lowers the score.
    pub contribution: f64,
}

/// Features of one table that a user would see as the same reason.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Topic<'a> {
    Recency,
    Tenure,
    Frequency,
    Trend,
    Column(&'a str),
    Value(&'a str, &'a str),
    /// The person has no such activity, or has not repeated it.
    Absence,
}

impl<'a> Topic<'a> {
    fn of(measure: &'a Measure, rename: &dyn Fn(&'a Name) -> &'a str) -> Self {
        match measure {
            Measure::DaysSinceLast | Measure::GapsSinceLast => Self::Recency,
            Measure::DaysSinceFirst => Self::Tenure,
            Measure::ActivityTrend { .. } | Measure::AmountTrend { .. } => Self::Trend,
            Measure::ValueShare { column, value }
            | Measure::ValueRows { column, value, .. }
            | Measure::DaysSinceValue { column, value } => Self::Value(rename(column), value),
            other => other
                .column()
                .map(rename)
                .map_or(Self::Frequency, Self::Column),
        }
    }
}

/// The table and topic of a feature. One over a source of `events` counts as one over the event.
fn subject<'a>(
    table: &'a Name,
    measure: &'a Measure,
    events: &[&'a BusinessEvent],
) -> (&'a Name, Topic<'a>) {
    for &event in events {
        let mut sources = event.sources.iter();
        let source = sources.find(|one| one.table == *table || one.lines_table() == Some(table));
        let Some(source) = source else {
            continue;
        };
        let rename = |name: &'a Name| -> &'a str {
            let value = column(name);
            let of_lines = source.lines.iter().flat_map(|lines| &lines.amount);
            let mut amounts = source.amount.iter().chain(&source.total).chain(of_lines);
            if amounts.any(|amount| *amount == value) {
                return columns::AMOUNT;
            }
            let property = source.all_properties().find(|(_, own)| *own == value);
            property.map_or(name, |(name, _)| name).as_str()
        };
        return (&event.name, Topic::of(measure, &rename));
    }
    (table, Topic::of(measure, &Name::as_str))
}

impl FeaturePlan {
    /// Up to three reasons, the strongest first, from a person's values and their contributions.
    /// Related features count together, so that the reasons are not three windows of one count.
    ///
    /// # Errors
    /// [`Error::Input`] unless each feature has one value and one contribution.
    pub fn reasons(
        &self,
        values: &[f32],
        contributions: &[f64],
        events: &[BusinessEvent],
    ) -> Result<Vec<Reason>> {
        if values.len() != self.features.len() || contributions.len() != values.len() {
            return Err(Error::Input(
                "each feature needs one value and one contribution",
            ));
        }
        let mut events = Vec::from_iter(events);
        events.retain(|event| self.sources.iter().any(|one| one.rows.table == event.name));
        let single = (0..values.len()).map(|feature| Reason {
            feature,
            value: Some(values[feature]).filter(|value| !value.is_nan()),
            contribution: contributions[feature],
        });
        let subject_of = |reason: &Reason| {
            let feature = &self.features[reason.feature];
            let source = self.sources.get(feature.source)?;
            Some(subject(&source.rows.table, &feature.measure, &events))
        };
        let related = merge(single.collect(), subject_of);
        // Only now is it known which feature, and so which words, each topic has.
        let mut reasons = merge(related, |reason| {
            let (table, topic) = subject_of(reason)?;
            Some((table, self.worded_as(reason).unwrap_or(topic)))
        });
        reasons.sort_by(|a, b| b.contribution.abs().total_cmp(&a.contribution.abs()));
        reasons.truncate(REASONS_MAX);
        Ok(reasons)
    }

    /// The topic that a reason reads like, if that is not its own.
    fn worded_as(&self, reason: &Reason) -> Option<Topic<'static>> {
        let feature = &self.features[reason.feature];
        let source = self.sources.get(feature.source)?;
        let event = &self.sources.first()?.rows;
        let is_event = |value: &str| event.table == source.rows.table && event.events == [value];
        if source.kind != SourceKind::Activity || !feature.measure.value().is_none_or(is_event) {
            return None;
        }
        match feature.measure {
            _ if reason.value.is_none() => Some(Topic::Absence),
            Measure::DaysSinceValue { .. } => Some(Topic::Recency),
            Measure::ValueRows { .. } => Some(Topic::Frequency),
            _ => None,
        }
    }
}

/// Sums the reasons of each key, which the strongest one then represents. Drops sums of zero.
fn merge<K: Ord>(reasons: Vec<Reason>, key: impl Fn(&Reason) -> K) -> Vec<Reason> {
    let mut groups: BTreeMap<K, Vec<Reason>> = BTreeMap::new();
    for reason in reasons {
        groups.entry(key(&reason)).or_default().push(reason);
    }
    let merged = groups.into_values().filter_map(|group| {
        let contribution: f64 = group.iter().map(|one| one.contribution).sum();
        let agreement = |one: &Reason| one.contribution * contribution;
        let strongest = group
            .into_iter()
            .max_by(|a, b| agreement(a).total_cmp(&agreement(b)))?;
        (contribution != 0.0).then_some(Reason {
            contribution,
            ..strongest
        })
    });
    merged.collect()
}
