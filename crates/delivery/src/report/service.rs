//! Builds the report of a delivery from its ledger, and that of a campaign from its members.

use std::collections::BTreeMap;

use tagma_core::{OneId, time::print_timestamp};

use super::{
    Report, ReportRow, Uplift,
    conversions::{CONVERSION_EVENTS, Conversion},
    set::{PeopleSet, Rows, quoted},
};
use crate::{
    Engine, Error, Outcome, OutcomeCount, OutcomeRow, READ_PEOPLE_MAX, Result,
    campaign::{
        CampaignState,
        journal::Journal,
        state::{Member, Run},
    },
    spec::Goal,
};

/// The outcomes of people who passed every rule and are not held out.
const TREATED: &str = "'accepted', 'delivered', 'awaiting_staff', 'failed', 'unknown'";
const HELD_OUT: &str = "event = 'held_out'";

/// The people of one arm of the experiment, by the value of a column; empty stands for null.
type Groups = BTreeMap<String, Vec<OneId>>;

fn add(groups: &mut Groups, name: &str, oneid: OneId) {
    match groups.get_mut(name) {
        Some(people) => people.push(oneid),
        None => drop(groups.insert(name.to_owned(), vec![oneid])),
    }
}

/// The people who are compared: those who were treated, and those who were held out.
struct Experiment {
    rows: Rows,
    /// The condition on `rows` that selects the treated.
    treated_rows: String,
    /// By layer.
    treated: Groups,
    held_out: Groups,
    /// Each person, and a time at which a window of the goal opens.
    starts: Vec<(OneId, i64)>,
}

impl Experiment {
    fn new(rows: Rows, treated_rows: String) -> Self {
        Self {
            rows,
            treated_rows,
            treated: Groups::new(),
            held_out: Groups::new(),
            starts: vec![],
        }
    }

    fn add(&mut self, oneid: OneId, time: i64, layer: &str, held_out: bool) {
        add(
            if held_out {
                &mut self.held_out
            } else {
                &mut self.treated
            },
            layer,
            oneid,
        );
        self.starts.push((oneid, time));
    }

    /// One arm, or its people of one layer.
    fn arm(&self, held_out: bool, layer: Option<&str>) -> PeopleSet {
        let groups = if held_out {
            &self.held_out
        } else {
            &self.treated
        };
        let rows = if held_out {
            HELD_OUT
        } else {
            &self.treated_rows
        };
        let Some(layer) = layer else {
            return PeopleSet::new(
                groups.values().flatten().copied().collect(),
                self.rows.any(rows),
            );
        };
        let expr = self
            .rows
            .any(&format!("{rows} AND layer = {}", quoted(layer)));
        PeopleSet::new(groups.get(layer).cloned().unwrap_or_default(), expr)
    }
}

/// What became of the messages of one or more deliveries.
#[derive(Default)]
struct Messages {
    sent: PeopleSet,
    delivered: PeopleSet,
    outcomes: BTreeMap<(Outcome, String), PeopleSet>,
}

impl Messages {
    fn unite(&mut self, other: &Self) {
        self.sent.unite(&other.sent);
        self.delivered.unite(&other.delivered);
        for (key, people) in &other.outcomes {
            self.outcomes.entry(key.clone()).or_default().unite(people);
        }
    }
}

/// One delivery's ledger, as sets of current people.
struct Ledger {
    experiment: Experiment,
    messages: Messages,
    /// The treated people of each variant, and the held-out people who would have had it.
    variants: Vec<(String, PeopleSet, PeopleSet)>,
}

/// The conversions of an experiment.
struct Results {
    has_goal: bool,
    conversions: BTreeMap<OneId, Conversion>,
    converted: PeopleSet,
}

impl Results {
    fn row(
        &self,
        name: &str,
        people: &PeopleSet,
        messages: &Messages,
        held_out: Option<&PeopleSet>,
    ) -> ReportRow {
        let counts = |set: &PeopleSet| (set.number_in(&self.converted).count, set.number().count);
        let (converted, count) = counts(people);
        let conversions = people
            .people()
            .iter()
            .filter_map(|oneid| self.conversions.get(oneid));
        ReportRow {
            name: name.to_owned(),
            people: people.number(),
            sent: people.number_in(&messages.sent),
            delivered: people.number_in(&messages.delivered),
            converted: people.number_in(&self.converted),
            revenue: conversions.fold(0.0, |sum, conversion| sum + conversion.revenue),
            conversion_rate: converted as f64 / count.max(1) as f64,
            uplift: held_out
                .filter(|_| self.has_goal)
                .and_then(|held_out| Uplift::between((converted, count), counts(held_out))),
        }
    }

    /// A report without variants, which is neither final nor simulated.
    fn report(&self, experiment: &Experiment, messages: &Messages) -> Report {
        let row = |layer: Option<&str>| {
            let (people, held_out) = (experiment.arm(false, layer), experiment.arm(true, layer));
            self.row(
                layer.unwrap_or_default(),
                &people,
                messages,
                Some(&held_out),
            )
        };
        let layers = experiment.treated.keys().filter(|layer| !layer.is_empty());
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
            total: row(None),
            holdout: (!experiment.held_out.is_empty())
                .then(|| self.row("", &experiment.arm(true, None), messages, None)),
            variants: Vec::new(),
            layers: layers.map(|layer| row(Some(layer))).collect(),
            outcomes: outcomes.collect(),
            has_goal: self.has_goal,
            is_final: false,
            simulated: false,
        }
    }
}

impl Engine {
    /// The report of a send, over the people in the row scope of `viewer`.
    #[tagma_macros::boxed]
    pub async fn delivery_report(&self, viewer: &str, id: &str) -> Result<Report> {
        let delivery = self.delivery(id)?;
        if delivery.sync.is_some() {
            let message = format!("delivery `{id}` is a sync, and only sends have a report");
            return Err(Error::invalid(message));
        }
        let _one_at_a_time = self.campaigns.report.lock().await;
        let Ledger {
            mut experiment,
            messages,
            variants,
        } = self.read_ledger(viewer, id).await?;
        let (goal, simulated) = (delivery.spec.goal.as_ref(), delivery.simulated);
        let row = |oneid: OneId, time: i64, event: &str| OutcomeRow {
            delivery: id.to_owned(),
            simulated,
            ..OutcomeRow::new(oneid, time, event)
        };
        let results = self
            .measure(viewer, id, goal, &mut experiment, &row)
            .await?;
        let variants = variants
            .iter()
            .map(|(name, people, held_out)| results.row(name, people, &messages, Some(held_out)));
        Ok(Report {
            variants: variants.collect(),
            is_final: !delivery.state.is_active() && self.windows_are_closed(goal, &experiment),
            simulated,
            ..results.report(&experiment, &messages)
        })
    }

    /// The report of a campaign, over the people in the row scope of `viewer`.
    ///
    /// It compares everyone who entered with the hold-out group, whether or not a message reached
    /// them, because only that split is random.
    #[tagma_macros::boxed]
    pub async fn campaign_report(&self, viewer: &str, name: &str) -> Result<Report> {
        let _one_at_a_time = self.campaigns.report.lock().await;
        let Some((run, record)) = Run::read(&*self.host, name)? else {
            self.campaign(name)?;
            let message = format!("campaign `{name}` is a draft: start it to get a report");
            return Err(Error::conflict(message));
        };
        let mut members = Journal::<Member>::default();
        members.load(&*self.host, Some(&record)).await?;
        let started = quoted(&print_timestamp(run.started_at));
        let filter = format!("campaign = {} AND ts >= TIMESTAMP {started}", quoted(name));
        let mut experiment = Experiment::new(self.rows_of(filter), "event = 'entered'".to_owned());
        let oneids = Vec::from_iter(members.items().iter().map(|member| member.oneid));
        let people = self.visible_people(viewer, &oneids).await?;
        for (member, oneid) in members.items().iter().zip(people) {
            let Some(oneid) = oneid else { continue };
            experiment.add(oneid, member.entered_at, &member.layer, member.held_out);
        }
        drop(members);
        let goal = run.spec.goal.as_ref();
        let row = |oneid: OneId, time: i64, event: &str| run.row(oneid, time, event);
        let results = self
            .measure(viewer, &run.id, goal, &mut experiment, &row)
            .await?;
        let (mut messages, mut variants) = (Messages::default(), Vec::new());
        for (step, spec) in run.spec.steps.iter().enumerate() {
            let ids = if spec.send.is_some() {
                run.step_deliveries(step)
            } else {
                Vec::new()
            };
            for (id, part) in ids.iter().zip(["", "fallback/"]) {
                let ledger = self.read_ledger(viewer, id).await?;
                messages.unite(&ledger.messages);
                // People who reach a step are no random sample, so a variant has no uplift.
                variants.extend(ledger.variants.iter().map(|(variant, people, _)| {
                    let name = format!("{}/{part}{variant}", step + 1);
                    results.row(&name, people, &ledger.messages, None)
                }));
            }
        }
        Ok(Report {
            variants,
            is_final: run.state == CampaignState::Ended
                && self.windows_are_closed(goal, &experiment),
            simulated: run.simulated,
            ..results.report(&experiment, &messages)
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

    fn rows_of(&self, filter: String) -> Rows {
        Rows {
            table: self.host.outcomes_table(),
            filter,
        }
    }

    fn windows_are_closed(&self, goal: Option<&Goal>, experiment: &Experiment) -> bool {
        let last = experiment.starts.iter().map(|start| start.1).max();
        goal.zip(last)
            .is_none_or(|(goal, last)| last + goal.within.micros() <= self.host.now())
    }

    async fn measure(
        &self,
        viewer: &str,
        id: &str,
        goal: Option<&Goal>,
        experiment: &mut Experiment,
        row: &(dyn Fn(OneId, i64, &str) -> OutcomeRow + Send + Sync),
    ) -> Result<Results> {
        let mut conversions = BTreeMap::new();
        if let Some(goal) = goal {
            experiment.starts.sort_unstable();
            conversions = self
                .find_conversions(viewer, goal, &experiment.starts)
                .await?;
            self.record_conversions(viewer, id, &conversions, row)
                .await?;
        }
        let expr = format!(
            "{} = 'converted'",
            experiment.rows.last_event(CONVERSION_EVENTS)
        );
        let converted = PeopleSet::new(conversions.keys().copied().collect(), expr);
        Ok(Results {
            has_goal: goal.is_some(),
            conversions,
            converted,
        })
    }

    async fn read_ledger(&self, viewer: &str, id: &str) -> Result<Ledger> {
        let rows = self.rows_of(format!("delivery = {}", quoted(id)));
        let mut experiment = Experiment::new(rows.clone(), format!("event IN ({TREATED})"));
        let mut by_variant = [Groups::new(), Groups::new()];
        let mut outcomes: BTreeMap<(Outcome, String), Vec<OneId>> = BTreeMap::new();
        let mut attempts = Vec::new();
        for from in (0..).step_by(READ_PEOPLE_MAX) {
            let entries = self.ledger(id, from, READ_PEOPLE_MAX).await?;
            let is_last = entries.len() < READ_PEOPLE_MAX;
            let oneids = Vec::from_iter(entries.iter().map(|entry| entry.oneid));
            let people = self.visible_people(viewer, &oneids).await?;
            for (entry, oneid) in entries.into_iter().zip(people) {
                let Some(oneid) = oneid else { continue };
                outcomes
                    .entry((entry.outcome, entry.reason))
                    .or_default()
                    .push(oneid);
                if matches!(entry.outcome, Outcome::Pending | Outcome::Skipped) {
                    continue;
                }
                let held_out = entry.outcome == Outcome::HeldOut;
                experiment.add(oneid, entry.time, &entry.layer, held_out);
                add(
                    &mut by_variant[usize::from(held_out)],
                    &entry.variant,
                    oneid,
                );
                attempts.extend((!held_out).then_some((oneid, entry.time, entry.outcome)));
            }
            if is_last {
                break;
            }
        }
        let mut messages = latest_messages(&rows, attempts);
        for ((outcome, reason), people) in outcomes {
            let people = PeopleSet::new(people, self.outcome_expr(id, outcome, &reason));
            messages.outcomes.insert((outcome, reason), people);
        }
        let [mut treated, mut held_out] = by_variant;
        treated.remove("");
        let variants = treated.into_iter().map(|(name, people)| {
            let of = |arm: &str| rows.any(&format!("{arm} AND variant = {}", quoted(&name)));
            let people = PeopleSet::new(people, of(&experiment.treated_rows));
            let held_out = PeopleSet::new(held_out.remove(&name).unwrap_or_default(), of(HELD_OUT));
            (name, people, held_out)
        });
        let variants = variants.collect();
        Ok(Ledger {
            experiment,
            messages,
            variants,
        })
    }
}

/// Who was sent a message and who received it, going by each person's latest attempt.
fn latest_messages(rows: &Rows, mut attempts: Vec<(OneId, i64, Outcome)>) -> Messages {
    attempts.sort_by_key(|&(oneid, time, _)| (oneid, time));
    let with = |outcomes: &[Outcome]| {
        let latest = attempts.chunk_by(|a, b| a.0 == b.0).filter_map(<[_]>::last);
        let people = latest.filter(|attempt| outcomes.contains(&attempt.2));
        let names = Vec::from_iter(outcomes.iter().map(|outcome| quoted(outcome.name())));
        let expr = format!("{} IN ({})", rows.last_event(TREATED), names.join(", "));
        PeopleSet::new(people.map(|attempt| attempt.0).collect(), expr)
    };
    Messages {
        sent: with(&[Outcome::Accepted, Outcome::Delivered]),
        delivered: with(&[Outcome::Delivered]),
        outcomes: BTreeMap::new(),
    }
}
