//! The report of a campaign, from its members and the ledgers of its steps.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use futures::TryStreamExt;
use tagma_core::{
    OneId, catalog::Record, message, sql_text::string_literal, time::print_timestamp,
};

use super::{
    ComparedStep, Comparison, Report, ReportOptions, ReportRow,
    comparison::by_layer,
    experiment::{Experiment, Participation, Participations},
    results::Results,
    sends::{Messages, SendResults, Spending},
    service::Measured,
    set::PeopleSet,
    variants::{ArmColumn, VariantEntries},
};
use crate::{
    Engine, Error, READ_PEOPLE_MAX, Result,
    campaign::{
        CampaignState, Step,
        journal::Journal,
        state::{Member, Run, TASKS_PREFIX},
    },
};

/// A step with arms or variants, and who has passed it.
struct Test<'r> {
    step: &'r Step,
    id: String,
    /// From 1, among the tests with this ID.
    generation: u32,
    /// Of a split: the entries of both groups.
    arms: VariantEntries,
    /// Each held-out entry that has passed it, with its layer if the variants depend on that.
    held_out: Vec<(OneId, String)>,
    /// The versions of all entries that have passed it.
    versions: BTreeSet<u16>,
    /// Whether an entry has reached it after the steps of another version.
    has_moved_entries: bool,
}

/// The messages and tasks of a campaign, each of which opens a window for its revenue.
#[derive(Default)]
struct Contacts {
    /// The current OneID and the time.
    times: Vec<(OneId, i64)>,
    /// By step, whether it is the fallback, and ledger position: the times of the messages to
    /// people who are gone. After an undo, another person can have their entry.
    orphans: HashMap<(u16, bool, u32), i64>,
}

impl Contacts {
    fn add_send(&mut self, number: usize, is_fallback: bool, send: &SendResults) {
        self.times.extend(&send.experiment.starts);
        for &(position, time) in &send.omitted {
            self.orphans
                .insert((number as u16, is_fallback, position), time);
        }
    }

    fn add_inherited(&mut self, member: &Member, person: OneId) {
        for message in member.event.messages() {
            let key = (message.step, message.is_fallback, message.position);
            let time = self.orphans.get(&key);
            self.times.extend(time.map(|&time| (person, time)));
        }
    }
}

/// The tests of a campaign, by the number of their step.
fn tests_of(run: &Run) -> BTreeMap<usize, Test<'_>> {
    let mut tests: BTreeMap<usize, Test> = BTreeMap::new();
    for (number, (id, step)) in run.numbered_steps() {
        let has_variants = step.messages().any(|message| !message.variants.is_empty());
        if !step.split.is_empty() || (step.send.is_some() && has_variants) {
            let test = Test {
                step,
                generation: 1 + tests.values().filter(|test| test.id == id).count() as u32,
                id,
                arms: VariantEntries::default(),
                held_out: Vec::new(),
                versions: BTreeSet::new(),
                has_moved_entries: false,
            };
            tests.insert(number, test);
        }
    }
    tests
}

impl Test<'_> {
    fn has_layers(&self) -> bool {
        let mut variants = self.step.send.iter().flat_map(|send| &send.variants);
        variants.any(|variant| variant.layer.is_some())
    }

    fn add(&mut self, run: &Run, number: usize, member: &Member, person: OneId) {
        let Some(version) = run.passed_in(member, number) else {
            return;
        };
        self.versions.insert(version);
        let entered = member.earlier_paths.first();
        self.has_moved_entries |= entered.is_some_and(|path| path.0 != version);
        if let Some(arm) = run.arm_of(member, number) {
            self.arms.add(&self.step.split[arm].name, person, false);
        }
        if member.held_out {
            let layer: &str = if self.has_layers() { &member.layer } else { "" };
            self.held_out.push((person, layer.to_owned()));
        }
    }

    /// Whether the held-out people who pass the step are like the treated people in its arms.
    fn has_fair_holdout(&self, run: &Run, number: usize) -> Result<bool> {
        // Held-out people still pass a removed message, and no one joins its arms.
        if self.has_moved_entries || (self.step.send.is_some() && run.is_removed(number)) {
            return Ok(false);
        }
        // The messages of an earlier entry can decide whether a later one reaches the step.
        let is_keyed = run.spec.event_start().is_some_and(|one| one.key.is_some());
        let repeats = is_keyed || run.spec.reentry_span().is_some();
        for &version in &self.versions {
            let journey = run.journey(version)?;
            let rank = journey.rank(number)?;
            let mut follows_treatment = vec![false; journey.nodes.len()];
            for (own, node) in journey.nodes.iter().enumerate().take(rank) {
                let step = node.step;
                let treats = step.send.is_some() || step.task.is_some() || step.set_tag.is_some();
                let is_treated = treats || follows_treatment[own];
                for next in node.edges.iter().filter_map(|edge| edge.to) {
                    follows_treatment[next] |= is_treated;
                }
            }
            let selects = journey.nodes[rank].step.only_if.is_some();
            if follows_treatment[rank] || selects || (rank > 0 && (repeats || self.has_layers())) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The people of the hold-out group who have passed the step with one of these layers.
    fn baseline(&self, experiment: &Experiment, has_layer: &dyn Fn(&str) -> bool) -> PeopleSet {
        let entries = self.held_out.iter().filter(|entry| has_layer(&entry.1));
        let people = entries.map(|entry| entry.0);
        let people = people.filter(|&person| experiment.held_out.contains(person));
        PeopleSet::new(people.collect(), String::new())
    }

    fn compared_step(&self, is_fallback: bool) -> Option<ComparedStep> {
        Some(ComparedStep {
            id: self.id.clone(),
            generation: self.generation,
            is_split: !self.step.split.is_empty(),
            is_fallback,
        })
    }

    /// Adds the rows and comparisons of the variants of the step's message, or of its fallback.
    fn report_variants(
        &self,
        results: &Results,
        send: &SendResults,
        is_fallback: bool,
        is_fair: bool,
        report: &mut Report,
    ) {
        let generation = (self.generation > 1).then(|| format!(".{}", self.generation));
        let part = if is_fallback { "fallback/" } else { "" };
        let prefix = format!("{}{}/{part}", self.id, generation.unwrap_or_default());
        // These rows omit skipped people, of whom the hold-out has some too: they have no uplift.
        report.variants.extend(send.variants.iter().map(|variant| {
            let name = format!("{prefix}{}", variant.name);
            results.row(&name, &variant.treated, &send.messages, &[])
        }));
        for (layer, arms) in by_layer(&send.variant_specs, &send.assigned) {
            let has_layer = |own: &str| {
                let mut layers = send.variant_specs.iter().map(|spec| spec.layer.as_deref());
                layer == layers.any(|one| one == Some(own)).then_some(own)
            };
            let baseline = self.baseline(results.experiment, &has_layer);
            let held_out = (is_fair && !is_fallback).then_some(baseline.people());
            let comparison = results.compare_step(&arms, &send.messages, held_out);
            report.comparisons.extend(comparison.map(|one| Comparison {
                step: self.compared_step(is_fallback),
                layer: layer.map(str::to_owned),
                ..one
            }));
        }
    }

    fn compare_split(
        mut self,
        results: &Results,
        number: usize,
        messages: &Messages,
        is_fair: bool,
    ) -> Option<Comparison> {
        let experiment = results.experiment;
        let column = ArmColumn {
            rows: &experiment.rows,
            condition: &format!("event = 'advanced' AND step = {}", number + 1),
            name: "reason",
        };
        let mut people = std::mem::take(&mut self.arms).finish(&PeopleSet::default(), &column);
        for arm in &mut people {
            arm.treated = arm.treated.within(&experiment.treated);
        }
        people.retain(|arm| !arm.treated.people().is_empty());
        let names = self.step.split.iter().map(|arm| &arm.name);
        let arms = names.filter_map(|name| people.iter().find(|arm| arm.name == *name));
        let baseline = self.baseline(experiment, &|_| true);
        let held_out = is_fair.then_some(baseline.people());
        let comparison = results.compare_step(&Vec::from_iter(arms), messages, held_out)?;
        Some(Comparison {
            step: self.compared_step(false),
            ..comparison
        })
    }
}

impl Engine {
    /// The report of a campaign, over the people in the row scope of `viewer`.
    ///
    /// It compares everyone who entered with the hold-out group, whether or not a message reached
    /// them, because only that split is random. Its revenue is credited as that of a send is.
    #[tagma_macros::boxed]
    pub async fn campaign_report(&self, viewer: &str, name: &str) -> Result<Report> {
        self.campaign_report_with(viewer, name, &ReportOptions::default())
            .await
    }

    /// As [`Self::campaign_report`], with options.
    #[tagma_macros::boxed]
    pub async fn campaign_report_with(
        &self,
        viewer: &str,
        name: &str,
        options: &ReportOptions,
    ) -> Result<Report> {
        let _one_at_a_time = self.campaigns.report.lock().await;
        let (run, members) = self.reported_members(name).await?;
        let mut tests = tests_of(&run);
        let mut contacts = Contacts::default();
        let (mut messages, mut spending) = (Messages::default(), Spending::default());
        let mut tested_sends: BTreeMap<usize, Vec<SendResults>> = BTreeMap::new();
        for (number, (_, step)) in run.numbered_steps() {
            if step.send.is_none() {
                continue;
            }
            for (index, id) in run.step_deliveries(number).into_iter().enumerate() {
                let send = self.read_send(viewer, &id, &mut spending).await?;
                contacts.add_send(number, index > 0, &send);
                messages.unite(&send.messages);
                if tests.contains_key(&number) {
                    tested_sends.entry(number).or_default().push(send);
                }
            }
        }
        let experiment = self.read_members(viewer, &run, members, &mut tests, &mut contacts);
        let experiment = experiment.await?;
        let measured = Measured {
            contacts: self.contact_times(viewer, &run, contacts.times).await?,
            id: &run.id,
            goal: run.spec.goal.as_ref(),
            options,
            has_ended: run.state == CampaignState::Ended,
            row: &|oneid, time, event| run.row(oneid, time, event),
        };
        let results = self.measure(viewer, measured, &experiment, spending);
        let results = results.await?;
        let mut report = results.report(&messages);
        report.simulated = run.simulated;
        for (number, test) in tests {
            let is_fair = test.has_fair_holdout(&run, number)?;
            for (index, send) in tested_sends.get(&number).into_iter().flatten().enumerate() {
                test.report_variants(&results, send, index > 0, is_fair, &mut report);
            }
            let split = test.compare_split(&results, number, &messages, is_fair);
            report.comparisons.extend(split);
        }
        if options.with_branches {
            report.branches = self.branches(viewer, name, &results, &messages).await?;
        }
        Ok(report)
    }

    /// The `times` of a campaign's messages together with those of its tasks, sorted. `None`: it
    /// has neither kind of step, so it acts through its tags or alerts, from entry.
    async fn contact_times(
        &self,
        viewer: &str,
        run: &Run,
        mut times: Vec<(OneId, i64)>,
    ) -> Result<Option<Vec<(OneId, i64)>>> {
        let steps = run.numbered_steps();
        let contacts = |step: &Step| step.send.is_some() || step.task.is_some();
        if !steps.values().any(|(_, step)| contacts(step)) {
            return Ok(None);
        }
        let key = format!("{TASKS_PREFIX}{}", run.id);
        let (assigned, created): (Vec<OneId>, Vec<i64>) = {
            let mut journals = self.campaigns.tasks.lock().await;
            let record = self.host.record(&key);
            let journal = journals.entry(key).or_default();
            journal.load(&*self.host, record.as_ref()).await?;
            let tasks = journal.items().iter();
            tasks.map(|task| (task.oneid, task.created)).unzip()
        };
        let people = self.visible_people(viewer, &assigned).await?;
        let tasks = people.into_iter().zip(created);
        times.extend(tasks.filter_map(|(person, time)| Some((person?, time))));
        times.sort_unstable();
        Ok(Some(times))
    }

    /// Only outcome rows say which way an entry took. Branches are not random, so have no uplift.
    async fn branches(
        &self,
        viewer: &str,
        name: &str,
        results: &Results<'_>,
        messages: &Messages,
    ) -> Result<Vec<ReportRow>> {
        let mut rows = Vec::new();
        for step in self.campaign(name)?.steps {
            for edge in &step.edges {
                if step.edges.len() < 2 || edge.expr.is_empty() {
                    continue;
                }
                let mut pages = self.host.scan(viewer, &edge.expr, &[]).await?;
                let mut people = Vec::new();
                while let Some(page) = pages.try_next().await? {
                    people.extend(page.iter().map(|person| person.oneid));
                }
                let people = PeopleSet::new(people, format!("({})", edge.expr))
                    .within(&results.experiment.treated);
                rows.push(results.row(
                    &format!("{}/{}", step.id, edge.name),
                    &people,
                    messages,
                    &[],
                ));
            }
        }
        Ok(rows)
    }

    /// A campaign and its members. While it runs, they are not copied.
    async fn reported_members(&self, name: &str) -> Result<(Run, Journal<Member>)> {
        let (earlier, _) = self.reported_run(name)?;
        let mut members = self.members_in_memory(&earlier).await;
        let (run, record) = self.reported_run(name)?;
        if run.id != earlier.id {
            members = Journal::default();
        }
        members.load(&*self.host, Some(&record)).await?;
        Ok((run, members))
    }

    async fn read_members(
        &self,
        viewer: &str,
        run: &Run,
        members: Journal<Member>,
        tests: &mut BTreeMap<usize, Test<'_>>,
        contacts: &mut Contacts,
    ) -> Result<Experiment> {
        let items = members.items();
        let mut entries = Participations::with_capacity(items.len());
        for first in (0..items.len()).step_by(READ_PEOPLE_MAX) {
            let chunk = items.iter_from(first).take(READ_PEOPLE_MAX);
            let oneids = Vec::from_iter(chunk.map(|member| member.oneid));
            let people = self.visible_people(viewer, &oneids).await?;
            for (member, person) in items.iter_from(first).zip(people) {
                let Some(person) = person else { continue };
                entries.add(&Participation {
                    person,
                    listed: member.oneid,
                    time: member.entered_at,
                    layer: &member.layer,
                    held_out: member.held_out,
                    draws: &member.draws,
                });
                contacts.add_inherited(member, person);
                for (&number, test) in tests.iter_mut() {
                    test.add(run, number, member, person);
                }
            }
        }
        drop(members);
        let name = &run.spec.name;
        let started = string_literal(&print_timestamp(run.started_at));
        let filter = format!(
            "campaign = {} AND ts >= TIMESTAMP {started}",
            string_literal(name)
        );
        Ok(entries.finish(self.rows_of(filter), "event = 'entered'".to_owned()))
    }

    pub(super) fn reported_run(&self, name: &str) -> Result<(Run, Record)> {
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
}
