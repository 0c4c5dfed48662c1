//! `Results`: the conversions and costs of an experiment, and the rows that are made from them.

use std::collections::BTreeMap;

use tagma_core::OneId;

use super::{
    DayResult, Metric, Report, ReportRow, Uplift,
    conversions::Conversion,
    estimate::{Sample, Unit, Z_95},
    experiment::Experiment,
    sends::{Messages, Spending},
    set::PeopleSet,
};
use crate::{
    OutcomeCount,
    coupon::CouponResult,
    spec::{Goal, amount_of},
};

/// What the people of an experiment did, and what their messages cost.
pub(super) struct Results<'a> {
    pub(super) experiment: &'a Experiment,
    pub(super) goal: Option<&'a Goal>,
    /// As [`Report::has_amounts`].
    pub(super) has_amounts: bool,
    pub(super) conversions: BTreeMap<OneId, Conversion>,
    /// The conversions after a campaign's messages and tasks. `None`: `conversions` are those.
    pub(super) credited: Option<BTreeMap<OneId, Conversion>>,
    pub(super) converted: PeopleSet,
    /// Its `by_person` is sorted.
    pub(super) spending: Spending,
    pub(super) days: Vec<DayResult>,
    pub(super) coupons: Vec<CouponResult>,
    pub(super) now: i64,
    /// As [`Report::is_final`].
    pub(super) is_final: bool,
}

impl Results<'_> {
    pub(super) fn has_revenue(&self) -> bool {
        self.has_amounts || self.goal.is_some_and(|goal| goal.value.is_some())
    }

    fn revenue(&self, person: OneId) -> f64 {
        self.conversions.get(&person).map_or(0.0, |one| one.revenue)
    }

    /// The conversion that a person adds to a group's revenue.
    fn credit(&self, person: OneId) -> Option<&Conversion> {
        let credited = self.credited.as_ref();
        let credited = credited.filter(|_| !self.experiment.held_out.contains(person));
        credited.unwrap_or(&self.conversions).get(&person)
    }

    fn cost(&self, person: OneId) -> u64 {
        let all = &self.spending.by_person;
        let rest = all[all.partition_point(|paid| paid.0 < person)..].iter();
        let own = rest.take_while(|paid| paid.0 == person);
        own.map(|paid| paid.1).sum()
    }

    pub(super) fn sample(&self, people: &[OneId], messages: &Messages) -> Sample {
        let unit = |&person: &OneId| {
            let (draws, cluster) = self.experiment.draws_of(person);
            Unit {
                draws: draws as u32,
                cluster,
                converted: self.converted.contains(person),
                clicked: messages.clicked.contains(person),
                revenue: self.revenue(person),
            }
        };
        Sample::new(people.iter().map(unit).collect())
    }

    /// `held_out` are the people with whom `people` are compared.
    pub(super) fn row(
        &self,
        name: &str,
        people: &PeopleSet,
        messages: &Messages,
        held_out: &[OneId],
    ) -> ReportRow {
        let (all, converted) = (people.people(), people.number_in(&self.converted));
        let samples = (self.goal.is_some() && !held_out.is_empty())
            .then(|| [all, held_out].map(|group| self.sample(group, messages)));
        let difference = |metric: Metric| {
            let [treated, held_out] = samples.as_ref()?;
            treated.minus(held_out, metric, Z_95)
        };
        let per_person = difference(Metric::Revenue).filter(|_| self.has_revenue());
        let incremental_revenue = per_person.map(|one| one.estimate.times(all.len() as f64));
        let cost = amount_of(all.iter().map(|&person| self.cost(person)).sum());
        let paid_for = incremental_revenue.filter(|_| cost > 0.0);
        let credits = Vec::from_iter(all.iter().filter_map(|&person| self.credit(person)));
        let total =
            |amount: fn(&Conversion) -> f64| credits.iter().fold(0.0, |sum, one| sum + amount(one));
        ReportRow {
            name: name.to_owned(),
            people: people.number(),
            sent: people.number_in(&messages.sent),
            delivered: people.number_in(&messages.delivered),
            clicked: people.number_in(&messages.clicked),
            revenue: total(|one| one.revenue),
            credited_people: credits.len() as u64,
            compared_revenue: all.iter().fold(0.0, |sum, &one| sum + self.revenue(one)),
            paid_revenue: total(|one| one.paid),
            net_revenue: total(|one| one.net),
            conversion_rate: converted.count as f64 / all.len().max(1) as f64,
            converted,
            uplift: difference(Metric::Conversion).map(Uplift::of),
            cost,
            incremental_revenue,
            return_on_cost: paid_for.map(|revenue| revenue.times(1.0 / cost)),
        }
    }

    /// A report without variants and comparisons, which is not simulated.
    pub(super) fn report(&self, messages: &Messages) -> Report {
        let experiment = self.experiment;
        let held_out = &experiment.held_out;
        let layers = experiment.layers().into_iter();
        let layers =
            layers.map(|(name, people, others)| self.row(name, &people, messages, others.people()));
        let outcomes = messages.outcomes.iter().map(|((outcome, reason), people)| {
            let number = people.number();
            let (outcome, reason) = (*outcome, reason.clone());
            OutcomeCount {
                outcome,
                reason,
                people: number.count,
                expr: number.expr,
            }
        });
        Report {
            total: self.row("", &experiment.treated, messages, held_out.people()),
            holdout: (!held_out.people().is_empty()).then(|| self.row("", held_out, messages, &[])),
            variants: Vec::new(),
            branches: Vec::new(),
            days: self.days.clone(),
            coupons: self.coupons.clone(),
            layers: layers.collect(),
            outcomes: outcomes.collect(),
            channels: self.spending.channels(),
            comparisons: Vec::new(),
            has_goal: self.goal.is_some(),
            has_revenue: self.has_revenue(),
            has_amounts: self.has_amounts,
            goal_table: self.goal.map(|goal| goal.table.clone()),
            has_links: messages.has_links,
            is_final: self.is_final,
            simulated: false,
            merged_people: experiment.merged_people,
            omitted_messages: self.spending.omitted_messages,
            removed_from_holdout: experiment.removed_from_holdout,
        }
    }
}
