//! The results of all marketing: totals in which each order counts once, and the control group.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use futures::TryStreamExt;
use tagma_core::{OneId, time::MICROS_PER_DAY};

use super::{
    Estimate, Metric,
    estimate::{Sample, Unit, Z_95},
};
use crate::{
    ControlGroup, Engine, GoalRow, READ_PEOPLE_MAX, Result,
    delivery::Header,
    spec::{Goal, amount_of},
};

/// A customer was active if they had bought this long before the control group was drawn.
const ACTIVE_MICROS: i64 = 90 * MICROS_PER_DAY;

/// The results of all sends and campaigns under one goal.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ProgramReport {
    /// Each send or campaign, with the orders that it was the last to precede; by falling revenue.
    pub sources: Vec<AttributedResult>,
    /// All of them.
    pub total: AttributedResult,
    /// Whether all messages were simulated. Otherwise simulated ones are ignored.
    pub simulated: bool,
    /// The control group, and how everyone else compares with it.
    pub control: Option<(ControlGroup, Vec<ControlMeasure>)>,
}

/// What is credited to a send, to a campaign, or to all.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct AttributedResult {
    /// ID of the send, or empty.
    pub delivery: String,
    /// Name of the campaign, or empty.
    pub campaign: String,
    /// Its title, or empty.
    pub title: String,
    /// People with a message that has arrived or may have arrived.
    pub reached: u64,
    /// People with a credited order.
    pub converted: u64,
    /// The revenue of those orders.
    pub revenue: f64,
    /// The cost of the messages and of their redeemed codes.
    pub cost: f64,
}

/// One mean outside and inside the control group.
#[derive(Debug, Clone, PartialEq)]
pub struct ControlMeasure {
    /// `retention`, `wake_up` or `revenue`.
    pub name: &'static str,
    /// The sizes of both groups; the control group is second.
    pub people: [u64; 2],
    /// Their means.
    pub values: [f64; 2],
    /// The first minus the second.
    pub difference: Option<Estimate>,
}

/// A message: its person, its time, and the position of its source.
type Touch = (OneId, i64, usize);

/// A person's rows of the goal, around the draw of the control group.
#[derive(Clone, Copy, Default)]
struct History {
    last_before: Option<i64>,
    converted: bool,
    revenue: f64,
}

/// The number of different people by source, and in all.
fn count_people(mut pairs: Vec<(OneId, usize)>, sources: usize) -> (Vec<u64>, u64) {
    pairs.sort_unstable();
    pairs.dedup();
    let mut counts = vec![0; sources];
    for (_, source) in &pairs {
        counts[*source] += 1;
    }
    (counts, pairs.chunk_by(|a, b| a.0 == b.0).count() as u64)
}

impl Engine {
    /// The IDs of the sends and campaign steps that have sent marketing from a time on.
    pub fn marketing_deliveries(&self, since: i64) -> Result<BTreeSet<String>> {
        let mut all = self.deliveries(|header| {
            !header.is_sync
                && header.spec.purpose().is_marketing()
                && header.step.as_ref().is_none_or(|step| !step.is_alert)
        })?;
        all.retain(|one| one.progress.last_sent_at >= since);
        Ok(all.into_iter().map(|one| one.id).collect())
    }

    /// The union of the deliveries' own goals, if all are simulated and measure the same column of
    /// one table. Simulated messages cause no purchases, so their responses are recorded elsewhere.
    pub fn simulated_goal(&self, deliveries: &BTreeSet<String>) -> Result<Option<Goal>> {
        let mut all = self.deliveries(|_| true)?;
        all.retain(|one| deliveries.contains(&one.id));
        if all.iter().any(|one| !one.header.simulated) {
            return Ok(None);
        }
        let goals = Vec::from_iter(all.iter().filter_map(|one| self.own_goal(&one.header)));
        let filters = goals
            .iter()
            .map(|one| Some(format!("({})", one.filter.as_ref()?)));
        let filters: Option<BTreeSet<String>> = filters.collect();
        let shortest = goals.iter().min_by_key(|one| one.within.micros());
        let shared = shortest.filter(|first| {
            goals
                .iter()
                .all(|one| one.table == first.table && one.value == first.value)
        });
        Ok(shared.map(|goal| Goal {
            filter: filters.map(|all| Vec::from_iter(all).join(" OR ")),
            ..goal.clone()
        }))
    }

    fn own_goal(&self, header: &Header) -> Option<Goal> {
        match &header.step {
            Some(step) => self.campaign(&step.campaign).ok()?.live_spec.goal,
            None => header.spec.goal.clone(),
        }
    }

    /// The rows of `goal`, each with the last of the sorted `touches` before it.
    async fn credited_rows(
        &self,
        viewer: &str,
        goal: &Goal,
        touches: &[Touch],
    ) -> Result<Vec<(GoalRow, Touch)>> {
        let starts = Vec::from_iter(touches.iter().map(|touch| (touch.0, touch.1)));
        let rows = self.counted_rows(viewer, goal, &starts).await?.into_iter();
        Ok(rows.map(|(row, window)| (row, touches[window])).collect())
    }

    /// As [`Self::credited_rows`], with a goal for each source. A row that meets several goals is
    /// recognized by its person, time and value.
    async fn rows_of_own_goals(
        &self,
        viewer: &str,
        goals: &[Option<Goal>],
        touches: &[Touch],
    ) -> Result<Vec<(GoalRow, Touch)>> {
        let mut rows = Vec::new();
        for (source, goal) in goals.iter().enumerate() {
            let Some(goal) = goal else { continue };
            let own = Vec::from_iter(touches.iter().copied().filter(|touch| touch.2 == source));
            rows.extend(self.credited_rows(viewer, goal, &own).await?);
        }
        let key = |row: &GoalRow| (row.oneid, row.time, row.value.to_bits());
        let mut latest: HashMap<_, Touch> = HashMap::new();
        for (row, touch) in &rows {
            let last = latest.entry(key(row)).or_insert(*touch);
            *last = (*last).max(*touch);
        }
        rows.retain(|(row, touch)| latest[&key(row)] == *touch);
        Ok(rows)
    }

    /// Credits each row of `goal` to the last message before it, among those of `deliveries` from
    /// the time `since` on. With `by_own_goals`, a message gets only rows that meet its own goal.
    #[tagma_macros::boxed]
    pub async fn program_report(
        &self,
        viewer: &str,
        deliveries: &BTreeSet<String>,
        goal: &Goal,
        since: i64,
        by_own_goals: bool,
    ) -> Result<ProgramReport> {
        let _one_at_a_time = self.campaigns.report.lock().await;
        drop(self.host.goal_events(viewer, goal, since, since).await?);
        let mut all = self.deliveries(|_| true)?;
        all.retain(|one| deliveries.contains(&one.id));
        let simulated = !all.is_empty() && all.iter().all(|one| one.header.simulated);
        all.retain(|one| one.header.simulated == simulated);
        let mut grouped = BTreeMap::new();
        for one in all {
            let own_goal = by_own_goals.then(|| self.own_goal(&one.header)).flatten();
            let key = match one.header.step {
                Some(step) => (String::new(), step.campaign),
                None => (one.id.clone(), String::new()),
            };
            grouped
                .entry(key)
                .or_insert((one.header.spec.title, Vec::new(), own_goal))
                .1
                .push(one.id);
        }
        let mut report = ProgramReport {
            simulated,
            ..ProgramReport::default()
        };
        let mut touches = Vec::new();
        let mut own_goals = Vec::new();
        for ((delivery, campaign), (title, ids, own_goal)) in grouped {
            own_goals.push(own_goal);
            let cost = self
                .read_touches(viewer, &ids, since, report.sources.len(), &mut touches)
                .await?;
            report.sources.push(AttributedResult {
                delivery,
                campaign,
                title,
                cost,
                ..AttributedResult::default()
            });
        }
        touches.sort_unstable();
        let credited = if by_own_goals {
            self.rows_of_own_goals(viewer, &own_goals, &touches).await?
        } else {
            self.credited_rows(viewer, goal, &touches).await?
        };
        let mut buyers = Vec::new();
        for (row, (_, _, source)) in credited {
            report.sources[source].revenue += row.value;
            buyers.extend((!row.is_refund).then_some((row.oneid, source)));
        }
        let recipients = touches.iter().map(|touch| (touch.0, touch.2)).collect();
        let (reached, all_reached) = count_people(recipients, report.sources.len());
        let (converted, all_converted) = count_people(buyers, report.sources.len());
        report.total.reached = all_reached;
        report.total.converted = all_converted;
        for (position, source) in report.sources.iter_mut().enumerate() {
            source.reached = reached[position];
            source.converted = converted[position];
            report.total.revenue += source.revenue;
            report.total.cost += source.cost;
        }
        report.sources.retain(|source| source.reached > 0);
        report
            .sources
            .sort_by(|a, b| b.revenue.total_cmp(&a.revenue));
        if let Some(group) = self.control_group()? {
            let measures = self.control_measures(viewer, goal, &group).await?;
            report.control = Some((group, measures));
        }
        Ok(report)
    }

    /// Adds the messages of one source's deliveries, and returns their cost.
    async fn read_touches(
        &self,
        viewer: &str,
        ids: &[String],
        since: i64,
        source: usize,
        touches: &mut Vec<Touch>,
    ) -> Result<f64> {
        let mut coupons = Vec::new();
        self.coupon_results(viewer, ids, since, &mut coupons)
            .await?;
        let mut cost: u64 = coupons.iter().map(|coupon| coupon.1).sum();
        for id in ids {
            for from in (0..).step_by(READ_PEOPLE_MAX) {
                let mut entries = self.ledger(id, from, READ_PEOPLE_MAX).await?;
                let is_last = entries.len() < READ_PEOPLE_MAX;
                entries.retain(|entry| entry.outcome.may_arrive() && entry.time >= since);
                let oneids = Vec::from_iter(entries.iter().map(|entry| entry.oneid));
                let people = self.visible_people(viewer, &oneids).await?;
                let visible = entries.iter().zip(people);
                for (entry, person) in visible.filter_map(|(one, who)| Some((one, who?))) {
                    touches.push((person, entry.time, source));
                    cost += entry.cost.millionths();
                }
                if is_last {
                    break;
                }
            }
        }
        Ok(amount_of(cost))
    }

    /// People are classified by what they did before the draw, which marketing has not changed.
    async fn control_measures(
        &self,
        viewer: &str,
        goal: &Goal,
        group: &ControlGroup,
    ) -> Result<Vec<ControlMeasure>> {
        let mut histories: HashMap<OneId, History> = HashMap::new();
        let mut pages = self
            .host
            .goal_events(viewer, goal, 0, self.host.now() + 1)
            .await?;
        while let Some(rows) = pages.try_next().await? {
            for row in rows {
                let own = histories.entry(row.oneid).or_default();
                if row.time >= group.started_at {
                    own.converted |= !row.is_refund;
                    own.revenue += Some(row.value).filter(|one| one.is_finite()).unwrap_or(0.0);
                } else if !row.is_refund {
                    own.last_before = own.last_before.max(Some(row.time));
                }
            }
        }
        let [mut active, mut dormant, mut everyone]: [[Vec<Unit>; 2]; 3] = Default::default();
        let mut pages = self.host.scan(viewer, "TRUE", &[]).await?;
        while let Some(people) = pages.try_next().await? {
            for person in people {
                let own = histories.get(&person.oneid).copied().unwrap_or_default();
                let unit = Unit {
                    draws: 1,
                    cluster: person.oneid,
                    converted: own.converted,
                    clicked: false,
                    revenue: own.revenue,
                };
                let side = usize::from(group.contains(person.oneid));
                everyone[side].push(unit);
                match own.last_before {
                    Some(time) if time >= group.started_at - ACTIVE_MICROS => {
                        active[side].push(unit)
                    }
                    Some(_) => dormant[side].push(unit),
                    None => {}
                }
            }
        }
        Ok(vec![
            measure("retention", Metric::Conversion, active),
            measure("wake_up", Metric::Conversion, dormant),
            measure("revenue", Metric::Revenue, everyone),
        ])
    }
}

fn measure(name: &'static str, metric: Metric, groups: [Vec<Unit>; 2]) -> ControlMeasure {
    let people = groups.each_ref().map(|group| group.len() as u64);
    let [others, control] = groups.map(Sample::new);
    ControlMeasure {
        name,
        people,
        values: [others.mean(metric), control.mean(metric)],
        difference: others.minus(&control, metric, Z_95).map(|one| one.estimate),
    }
}
