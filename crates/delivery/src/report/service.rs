//! Builds the report of a delivery from its ledger, and that of a campaign from its members.

use std::collections::BTreeMap;

use tagma_core::{OneId, catalog::Record, message, time::print_timestamp};

use super::{
    Report, ReportRow, Uplift,
    conversions::{CONVERSION_EVENTS, Conversion},
    experiment::{Experiment, Participation, Participations},
    set::{PeopleSet, Rows, quoted},
    uplift::Unit,
    variants::{VariantEntries, VariantPeople},
};
use crate::{
    Engine, Error, Outcome, OutcomeCount, OutcomeRow, READ_PEOPLE_MAX, Result,
    campaign::{
        CampaignState,
        journal::Journal,
        state::{Member, Run},
    },
    reason,
    spec::Goal,
};

/// The outcomes of people who passed every rule and are not held out.
const TREATED: &str = "'accepted', 'delivered', 'awaiting_staff', 'failed', 'unknown'";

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
    variants: Vec<VariantPeople>,
}

/// The conversions of an experiment.
struct Results<'a> {
    experiment: &'a Experiment,
    has_goal: bool,
    conversions: BTreeMap<OneId, Conversion>,
    converted: PeopleSet,
}

impl Results<'_> {
    fn units(&self, people: &[OneId]) -> Vec<Unit> {
        let unit = |&person: &OneId| {
            let (draws, cluster) = self.experiment.draws_of(person);
            Unit {
                draws,
                cluster,
                converted: self.converted.contains(person),
            }
        };
        people.iter().map(unit).collect()
    }

    /// `held_out` are the people with whom `people` are compared.
    fn row(
        &self,
        name: &str,
        people: &PeopleSet,
        messages: &Messages,
        held_out: &[OneId],
    ) -> ReportRow {
        let converted = people.number_in(&self.converted);
        let uplift = (self.has_goal && !held_out.is_empty())
            .then(|| Uplift::between_people(self.units(people.people()), self.units(held_out)));
        let conversions = people
            .people()
            .iter()
            .filter_map(|oneid| self.conversions.get(oneid));
        ReportRow {
            name: name.to_owned(),
            people: people.number(),
            sent: people.number_in(&messages.sent),
            delivered: people.number_in(&messages.delivered),
            revenue: conversions.fold(0.0, |sum, conversion| sum + conversion.revenue),
            conversion_rate: converted.count as f64 / people.people().len().max(1) as f64,
            converted,
            uplift: uplift.flatten(),
        }
    }

    /// A report without variants, which is neither final nor simulated.
    fn report(&self, messages: &Messages) -> Report {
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
            layers: layers.collect(),
            outcomes: outcomes.collect(),
            has_goal: self.has_goal,
            is_final: false,
            simulated: false,
            merged_people: experiment.merged_people,
            removed_from_holdout: experiment.removed_from_holdout,
        }
    }
}

impl Engine {
    /// The report of a send, over the people in the row scope of `viewer`.
    #[tagma_macros::boxed]
    pub async fn delivery_report(&self, viewer: &str, id: &str) -> Result<Report> {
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
        let Ledger {
            experiment,
            messages,
            variants,
        } = self.read_ledger(viewer, id).await?;
        let (goal, simulated) = (delivery.spec.goal.as_ref(), delivery.simulated);
        let row = |oneid: OneId, time: i64, event: &str| OutcomeRow {
            delivery: id.to_owned(),
            simulated,
            ..OutcomeRow::new(oneid, time, event)
        };
        let results = self.measure(viewer, id, goal, &experiment, &row).await?;
        let variants = variants
            .iter()
            .map(|one| results.row(&one.name, &one.treated, &messages, &one.held_out));
        Ok(Report {
            variants: variants.collect(),
            is_final: !delivery.state.is_active() && self.windows_are_closed(goal, &experiment),
            simulated,
            ..results.report(&messages)
        })
    }

    /// The report of a campaign, over the people in the row scope of `viewer`.
    ///
    /// It compares everyone who entered with the hold-out group, whether or not a message reached
    /// them, because only that split is random.
    #[tagma_macros::boxed]
    pub async fn campaign_report(&self, viewer: &str, name: &str) -> Result<Report> {
        let _one_at_a_time = self.campaigns.report.lock().await;
        let (run, record) = self.reported_run(name)?;
        let mut members = Journal::<Member>::default();
        members.load(&*self.host, Some(&record)).await?;
        let started = quoted(&print_timestamp(run.started_at));
        let filter = format!("campaign = {} AND ts >= TIMESTAMP {started}", quoted(name));
        let mut entries = Participations::default();
        let oneids = Vec::from_iter(members.items().iter().map(|member| member.oneid));
        let people = self.visible_people(viewer, &oneids).await?;
        for (member, person) in members.items().iter().zip(people) {
            let Some(person) = person else { continue };
            entries.add(&Participation {
                person,
                listed: member.oneid,
                time: member.entered_at,
                layer: &member.layer,
                held_out: member.held_out,
                draws: &member.draws,
            });
        }
        drop(members);
        let experiment = entries.finish(self.rows_of(filter), "event = 'entered'".to_owned());
        let goal = run.spec.goal.as_ref();
        let row = |oneid: OneId, time: i64, event: &str| run.row(oneid, time, event);
        let results = self
            .measure(viewer, &run.id, goal, &experiment, &row)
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
                variants.extend(ledger.variants.iter().map(|variant| {
                    let name = format!("{}/{part}{}", step + 1, variant.name);
                    results.row(&name, &variant.treated, &ledger.messages, &[])
                }));
            }
        }
        Ok(Report {
            variants,
            is_final: run.state == CampaignState::Ended
                && self.windows_are_closed(goal, &experiment),
            simulated: run.simulated,
            ..results.report(&messages)
        })
    }

    fn reported_run(&self, name: &str) -> Result<(Run, Record)> {
        let message = match Run::read(&*self.host, name)? {
            Some((run, record)) if !run.is_expired => return Ok((run, record)),
            Some(_) => message!(
                "campaign_expired",
                "campaign `{name}` has no report any more: it ended longer ago than deliveries are \
                 retained",
                name
            ),
            None => {
                self.campaign(name)?;
                message!(
                    "draft_has_no_report",
                    "campaign `{name}` is a draft: start it to get a report",
                    name
                )
            }
        };
        Err(Error::conflict(message))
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

    async fn measure<'a>(
        &self,
        viewer: &str,
        id: &str,
        goal: Option<&Goal>,
        experiment: &'a Experiment,
        row: &(dyn Fn(OneId, i64, &str) -> OutcomeRow + Send + Sync),
    ) -> Result<Results<'a>> {
        let mut conversions = BTreeMap::new();
        if let Some(goal) = goal {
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
            experiment,
            has_goal: goal.is_some(),
            conversions,
            converted,
        })
    }

    async fn read_ledger(&self, viewer: &str, id: &str) -> Result<Ledger> {
        let rows = self.rows_of(format!("delivery = {}", quoted(id)));
        let (mut groups, mut variants) = (Participations::default(), VariantEntries::default());
        let mut outcomes: BTreeMap<(Outcome, String), Vec<OneId>> = BTreeMap::new();
        let mut attempts = Vec::new();
        for from in (0..).step_by(READ_PEOPLE_MAX) {
            let entries = self.ledger(id, from, READ_PEOPLE_MAX).await?;
            let is_last = entries.len() < READ_PEOPLE_MAX;
            let oneids = Vec::from_iter(entries.iter().map(|entry| entry.oneid));
            let people = self.visible_people(viewer, &oneids).await?;
            for (entry, oneid) in entries.into_iter().zip(people) {
                let Some(oneid) = oneid else { continue };
                if entry.reason == reason::DUPLICATE_ADDRESS {
                    groups.add_duplicate(oneid, entry.oneid);
                }
                outcomes
                    .entry((entry.outcome, entry.reason))
                    .or_default()
                    .push(oneid);
                if matches!(entry.outcome, Outcome::Pending | Outcome::Skipped) {
                    continue;
                }
                let held_out = entry.outcome == Outcome::HeldOut;
                groups.add(&Participation {
                    person: oneid,
                    listed: entry.oneid,
                    time: entry.time,
                    layer: &entry.layer,
                    held_out,
                    draws: &[],
                });
                variants.add(entry.variant, oneid, held_out);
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
        let experiment = groups.finish(rows, format!("event IN ({TREATED})"));
        if experiment.removed_from_holdout > 0 {
            let key = (Outcome::HeldOut, String::new());
            messages.outcomes.insert(key, experiment.held_out.clone());
        }
        let variants = variants.finish(&experiment);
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
