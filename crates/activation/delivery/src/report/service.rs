//! The report of a single send, and the measuring that all reports share.

use std::collections::BTreeMap;

use tagma_core::{
    OneId, message,
    time::{local_date, print_date},
};

use super::{
    DayResult, Report, ReportOptions,
    conversions::{CONVERSION_EVENTS, Conversion},
    experiment::Experiment,
    results::Results,
    sends::Spending,
    set::{PeopleSet, Rows},
};
use crate::{Engine, Error, GoalRow, OutcomeRow, READ_PEOPLE_MAX, Result, spec::Goal};

/// The delivery or campaign that a report is about.
pub(super) struct Measured<'a> {
    /// The ID of the delivery, or of the campaign's run.
    pub(super) id: &'a str,
    pub(super) goal: Option<&'a Goal>,
    pub(super) options: &'a ReportOptions,
    pub(super) has_ended: bool,
    /// Each person whom a campaign has contacted, with the time of each contact. Sorted. `None`:
    /// the experiment's own windows get the credit.
    pub(super) contacts: Option<Vec<(OneId, i64)>>,
    /// Makes one of its outcome rows.
    pub(super) row: &'a (dyn Fn(OneId, i64, &str) -> OutcomeRow + Send + Sync),
}

impl Engine {
    /// The report of a send, over the people in the row scope of `viewer`.
    #[tagma_macros::boxed]
    pub async fn delivery_report(&self, viewer: &str, id: &str) -> Result<Report> {
        self.delivery_report_with(viewer, id, &ReportOptions::default())
            .await
    }

    /// As [`Self::delivery_report`], with options.
    #[tagma_macros::boxed]
    pub async fn delivery_report_with(
        &self,
        viewer: &str,
        id: &str,
        options: &ReportOptions,
    ) -> Result<Report> {
        let delivery = self.delivery(id)?;
        if delivery.sync.is_some() {
            let message = message!(
                "sync_has_no_report",
                "delivery `{id}` is a sync, and only sends have a report",
                id
            );
            return Err(Error::invalid(message));
        }
        let _one_at_a_time = self.campaigns.report.lock().await;
        let (mut spending, simulated) = (Spending::default(), delivery.simulated);
        let send = self.read_send(viewer, id, &mut spending).await?;
        let measured = Measured {
            id,
            goal: delivery.spec.goal.as_ref(),
            options,
            has_ended: !delivery.state.is_active(),
            contacts: None,
            row: &|oneid, time, event| OutcomeRow {
                delivery: id.to_owned(),
                simulated,
                ..OutcomeRow::new(oneid, time, event)
            },
        };
        let results = self.measure(viewer, measured, &send.experiment, spending);
        let results = results.await?;
        let (variants, comparisons) = results.variants_of_send(&send);
        Ok(Report {
            variants,
            comparisons,
            simulated,
            ..results.report(&send.messages)
        })
    }

    /// The current OneIDs of `people`. `None`: deleted, or outside the row scope of `viewer`.
    pub(crate) async fn visible_people(
        &self,
        viewer: &str,
        people: &[OneId],
    ) -> Result<Vec<Option<OneId>>> {
        let mut visible = Vec::with_capacity(people.len());
        for chunk in people.chunks(READ_PEOPLE_MAX) {
            let people = self.host.read(viewer, chunk, &[]).await?;
            visible.extend(people.into_iter().map(|person| Some(person?.oneid)));
        }
        Ok(visible)
    }

    pub(super) fn rows_of(&self, filter: String) -> Rows {
        Rows {
            table: self.host.outcomes_table(),
            filter,
        }
    }

    /// The conversions of `rows`, which are sorted by person and time, and the revenue of
    /// `credited`.
    fn days(
        &self,
        rows: &[(GoalRow, usize)],
        credited: &[(GoalRow, usize)],
        people: &PeopleSet,
    ) -> Vec<DayResult> {
        let zone = self.host.zone();
        let mut days = BTreeMap::new();
        let mut add = |row: &GoalRow, converted: u64, revenue: f64| {
            if !people.contains(row.oneid) {
                return;
            }
            let day = local_date(row.time, zone).unwrap_or_default();
            let own = days.entry(day).or_insert_with(|| DayResult {
                day: print_date(day),
                ..DayResult::default()
            });
            own.converted += converted;
            own.revenue += revenue;
        };
        for own in rows.chunk_by(|one, other| one.0.oneid == other.0.oneid) {
            add(&own[0].0, 1, 0.0);
        }
        for (row, _) in credited {
            add(row, 0, row.value);
        }
        days.into_values().collect()
    }

    pub(super) async fn measure<'a>(
        &self,
        viewer: &str,
        measured: Measured<'a>,
        experiment: &'a Experiment,
        mut spending: Spending,
    ) -> Result<Results<'a>> {
        let goal = measured.options.goal.as_ref().or(measured.goal);
        let now = self.host.now();
        let mut has_amounts = false;
        let mut rows = Vec::new();
        let mut credited = None;
        if let Some(goal) = goal {
            has_amounts = self.host.goal_has_amounts(viewer, goal).await?;
            rows = self.counted_rows(viewer, goal, &experiment.starts).await?;
            if let Some(contacts) = &measured.contacts {
                credited = Some(self.counted_rows(viewer, goal, contacts).await?);
            }
        }
        let conversions = Conversion::by_person(&rows);
        let mut expr = format!(
            "{} = 'converted'",
            experiment.rows.last_event(CONVERSION_EVENTS)
        );
        if goal != measured.goal {
            expr.clear();
        } else if goal.is_some() {
            self.record_conversions(viewer, measured.id, &conversions, measured.row)
                .await?;
        }
        let coupons = self
            .coupon_results(
                viewer,
                &spending.deliveries,
                i64::MIN,
                &mut spending.by_person,
            )
            .await?;
        let contacts = measured.contacts.iter().flatten();
        let last_start = contacts.chain(&experiment.starts).map(|one| one.1).max();
        let is_closed = |(goal, last): (&Goal, i64)| last + goal.within.micros() <= now;
        spending.by_person.sort_unstable();
        Ok(Results {
            experiment,
            goal,
            has_amounts,
            days: self.days(
                &rows,
                credited.as_ref().unwrap_or(&rows),
                &experiment.treated,
            ),
            credited: credited.as_deref().map(Conversion::by_person),
            coupons,
            converted: PeopleSet::new(conversions.keys().copied().collect(), expr),
            conversions,
            spending,
            now,
            is_final: measured.has_ended && goal.zip(last_start).is_none_or(is_closed),
        })
    }
}
