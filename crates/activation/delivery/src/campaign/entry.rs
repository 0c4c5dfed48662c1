//! How people enter a campaign: its audience at a due time, or the arrivals in a standing segment.
//!
//! Entries that rows start are found in `events`, and follow the same rules from there on.

use std::{
    collections::{HashMap, HashSet},
    time::Duration,
};

use futures::TryStreamExt;
use tagma_core::{ErrorKind, OneId, Value, catalog::Expected, message};
use tokio::time::Instant;

use super::{
    Start,
    entry_event::{EntryEvent, EntryKey},
    events::Tie,
    runner::{Changes, Runner},
    state::{Member, Run},
    usual_days::NewRows,
    waves::{Batch, HeldEntry, SMALL_BATCH_MAX, held_key},
};
use crate::{
    EventQuery, Field, Person, READ_PEOPLE_MAX, Result, WaveCause, codec::delete_record,
    inputs::DeliveryInputs,
};

/// How often the position is stored while no one enters, so that it stays readable.
pub(super) const POSITION_INTERVAL: Duration = Duration::from_secs(60);
/// Further values of the layer tag are recorded as `other`, which bounds the size of a report.
const LAYERS_MAX: usize = 1_000;

/// A person who may enter.
pub(super) struct Newcomer {
    pub(super) oneid: OneId,
    /// The value of the layer tag, or empty.
    pub(super) layer: String,
    pub(super) event: EntryEvent,
    pub(super) tie: Tie,
    /// The member whose entry they take over, together with its row.
    pub(super) continues: Option<usize>,
}

impl Newcomer {
    pub(super) fn of(oneid: OneId) -> Self {
        Self {
            oneid,
            layer: String::new(),
            event: EntryEvent::default(),
            tie: Tie::default(),
            continues: None,
        }
    }
}

pub(super) fn oneids(people: &[Newcomer]) -> Vec<OneId> {
    people.iter().map(|person| person.oneid).collect()
}

/// The pause between checks of whether the audience's tags have been refreshed.
const REFRESH_POLL: Duration = Duration::from_millis(500);

pub(super) fn members_of(segment: &str) -> String {
    format!("segment('{segment}')")
}

impl Runner {
    /// Lets in the people who are due to enter.
    pub(super) async fn enter(&mut self) -> Result<()> {
        if let Some(wave) = self.run.waves.held.as_ref().filter(|wave| wave.is_admitted) {
            self.enter_held(wave.since).await?;
        }
        let started = Instant::now();
        if let Start::Enters(segment) = self.run.spec.start.clone() {
            self.enter_from_segment(&segment).await?;
        } else if self.run.spec.event_start().is_some() {
            if self.events.next_start_poll.is_some_and(|at| started < at) {
                return Ok(());
            }
            self.enter_from_events().await?;
        } else if self.run.next_start.is_some_and(|time| time <= self.now()) {
            self.enter_audience().await?;
        }
        if !self.audience_wait.is_waiting() {
            let mut read_at = self.engine.campaigns.entries_read_at.lock();
            read_at.insert(self.run.spec.name.clone(), started);
        }
        Ok(())
    }

    async fn enter_audience(&mut self) -> Result<()> {
        let (host, run, now) = (self.engine.host.clone(), self.run.clone(), self.now());
        let is_scheduled = matches!(run.spec.start, Start::Schedule(_));
        let audience = run.spec.audience.as_deref().unwrap_or("FALSE");
        let due = run.next_start.unwrap_or(now);
        let inputs = DeliveryInputs::of_campaign(&run.spec);
        if host.awaits_refresh(&inputs.0, due).await? {
            // The start stays due, so the next turn follows without a delay of its own.
            tokio::time::sleep(REFRESH_POLL).await;
            return Ok(());
        }
        if run.waves.accepted_start != Some(due)
            && let Some(problem) = self.engine.failed_tag_problem(audience)
        {
            return Err(crate::Error::invalid(problem));
        }
        let mut change = None;
        let after = run.waves.audience_position.as_deref();
        let mut position = after.map(str::to_owned);
        if is_scheduled {
            let (found, current) = host.input_change(audience, after).await?;
            change = found;
            position = Some(current);
        }
        let fields = Vec::from_iter(run.spec.layer.clone().map(Field::Tag));
        let mut pages = host.scan(&run.author, audience, &fields).await?;
        let (mut people, mut population) = (Vec::new(), 0);
        while let Some(page) = pages.try_next().await? {
            population += page.len() as u64;
            let page = page.iter().map(|person| self.newcomer(person));
            people.extend(self.may_enter(page.collect(), i64::MAX).await?);
        }
        let mut people = self.omit_restored(people).await?;
        // Continued entries have changed the counts.
        let mut run = self.run.clone();
        run.waves.audience_position = position;
        // The people of a held wave are still in the audience, and wait for its decision.
        if run.waves.held.is_some() {
            let held = self.held_people().await?;
            let held: HashSet<OneId> = held.items().iter().map(HeldEntry::oneid).collect();
            people.retain(|person| !held.contains(&person.oneid));
        }
        // Times that were missed while the campaign could not run count as one.
        run.next_start = if is_scheduled {
            run.spec.start.first_time(now, host.zone())?
        } else {
            None
        };
        let batch = Batch {
            people: people.len() as u64,
            change,
            population: Some(population),
        };
        let cause = self.judge_members(audience, after, &batch, &people).await?;
        if let Some(cause) = cause.filter(|_| !people.is_empty()) {
            return self.hold(run, &people, cause).await;
        }
        if self.is_first_audience() && run.waves.audience_position.is_some() {
            run.waves.accepted = people.len();
        }
        let changes = self.add_members(people).await?;
        self.commit(run, changes).await
    }

    async fn enter_from_segment(&mut self, segment: &str) -> Result<()> {
        let host = self.engine.host.clone();
        let after = self.idle_position.clone().or(self.run.position.clone());
        let after = after.as_deref();
        let (entered, position) = match host.entered(&self.run.author, segment, after).await {
            Err(error) if error.kind() == ErrorKind::Expired => {
                return self.skip_gap(segment).await;
            }
            other => other?,
        };
        let is_stored = self.run.position.as_ref() == Some(&position);
        if entered.is_empty() && (is_stored || self.committed_at.elapsed() < POSITION_INTERVAL) {
            self.idle_position = Some(position);
            return Ok(());
        }
        if !entered.is_empty() && self.awaits_audience().await {
            return Ok(());
        }
        self.end_waits_of(&entered).await?;
        let entered = entered.into_iter().map(Newcomer::of).collect();
        let people = self.read_newcomers(entered, None, i64::MAX).await?;
        let people = self.omit_restored(people).await?;
        let people = self.omit_former_members(segment, after, people).await?;
        let cause = self.judge_arrivals(segment, after, &people).await?;
        let run = Run {
            position: Some(position),
            ..self.run.clone()
        };
        if let Some(cause) = cause {
            return self.hold(run, &people, cause).await;
        }
        let changes = self.add_members(people).await?;
        self.commit(run, changes).await
    }

    /// Whether a tag of the audience may still lack the rows that have just been read. If those can
    /// end the waits of earlier entries, the conditions of the steps count too.
    pub(super) async fn awaits_audience(&mut self) -> bool {
        let spec = &self.run.spec;
        let mut conditions = Vec::from_iter(spec.audience.clone());
        if spec.reentry_span().is_some() && self.is_watching() {
            conditions = spec.expressions().into_iter().map(str::to_owned).collect();
        }
        self.audience_wait
            .check(&*self.engine.host, &conditions)
            .await
    }

    /// Why the people who entered a segment after a position must be held, if they must.
    async fn judge_arrivals(
        &mut self,
        segment: &str,
        after: Option<&str>,
        people: &[Newcomer],
    ) -> Result<Option<WaveCause>> {
        let (host, members) = (self.engine.host.clone(), members_of(segment));
        let mut batch = Batch {
            people: people.len() as u64,
            change: None,
            population: None,
        };
        if batch.people == 0 {
            return Ok(None);
        } else if batch.people > SMALL_BATCH_MAX {
            batch.change = host.input_change(&members, after).await?.0;
        }
        if self.judge(&batch)? == Some(WaveCause::Volume) {
            // The size of the segment can raise the limit. It is read only when that matters.
            let pages = host.scan(&self.run.author, &members, &[]).await?;
            let count =
                |sum: u64, page: Vec<Person>| std::future::ready(Ok(sum + page.len() as u64));
            batch.population = Some(pages.try_fold(0, count).await?);
        }
        self.judge_members(&members, after, &batch, people).await
    }

    /// Judges a batch that has come to match `expr` after a position, with the load that can have
    /// caused that.
    async fn judge_members(
        &mut self,
        expr: &str,
        after: Option<&str>,
        batch: &Batch,
        people: &[Newcomer],
    ) -> Result<Option<WaveCause>> {
        let mut share = None;
        if let Some(after) = after.filter(|_| batch.people > SMALL_BATCH_MAX) {
            let host = &self.engine.host;
            share = host.load_of_members(expr, after, batch.people).await?;
        }
        let rows = share.as_ref().map(|share| NewRows {
            query: EventQuery {
                table: share.table.clone(),
                ..EventQuery::default()
            },
            first_arrival: share.first_arrival,
            people: people.iter().map(|one| one.oneid).collect(),
        });
        self.judge_with_load(batch, share.as_ref(), rows).await
    }

    /// Lets in the people of an admitted wave who still qualify, and have not entered `since`.
    async fn enter_held(&mut self, since: i64) -> Result<()> {
        let segment = match &self.run.spec.start {
            Start::Enters(segment) => Some(members_of(segment)),
            _ => None,
        };
        let held = self.held_people().await?;
        let arrivals = if self.run.spec.event_start().is_some() {
            self.held_events(held.items()).await?
        } else {
            let people = held.items().iter().map(HeldEntry::oneid);
            people.map(Newcomer::of).collect()
        };
        let people = self.read_newcomers(arrivals, segment, since).await?;
        let (mut run, mut changes) = (self.run.clone(), self.add_members(people).await?);
        let members = self.roster.members().len() + changes.members.len();
        run.waves.finish_admission(changes.time, members);
        let deletion = delete_record(held_key(&run), Expected::Any);
        changes.records.push(deletion);
        self.commit(run, changes).await
    }

    /// Continues at the present, after the segment's changes have expired.
    async fn skip_gap(&mut self, segment: &str) -> Result<()> {
        let mut run = self.run.clone();
        run.position = Some(
            self.engine
                .host
                .entered(&run.author, segment, None)
                .await?
                .1,
        );
        run.problem = message!(
            "entries_missed",
            "the changes of segment `{segment}` expired while the campaign was not running: people \
             who entered the segment then did not enter the campaign",
            segment
        )
        .to_stored(self.engine.host.feature_level());
        self.commit(run, Changes::default()).await
    }

    /// As [`Self::may_enter`], for those of `arrivals` who are in the audience and match
    /// `condition`. Of several with the same person and key, the first enters.
    pub(super) async fn read_newcomers(
        &self,
        arrivals: Vec<Newcomer>,
        condition: Option<String>,
        since: i64,
    ) -> Result<Vec<Newcomer>> {
        let (host, Run { spec, author, .. }) = (&self.engine.host, &self.run);
        let mut fields = Vec::from_iter(spec.layer.clone().map(Field::Tag));
        let first_condition = fields.len();
        let conditions = spec.audience.clone().into_iter().chain(condition);
        fields.extend(conditions.map(Field::Condition));
        let (mut newcomers, mut seen) = (Vec::new(), HashSet::new());
        let mut arrivals = arrivals.into_iter();
        while arrivals.len() > 0 {
            let chunk = Vec::from_iter(arrivals.by_ref().take(READ_PEOPLE_MAX));
            let people = host.read(author, &oneids(&chunk), &fields).await?;
            let people = people
                .into_iter()
                .zip(chunk)
                .filter_map(|(person, arrival)| {
                    let person = person?;
                    let mut conditions = person.values.iter().skip(first_condition);
                    let qualifies = conditions.all(|value| *value == Value::Bool(true));
                    qualifies.then(|| Newcomer {
                        event: arrival.event,
                        tie: arrival.tie,
                        continues: arrival.continues,
                        ..self.newcomer(&person)
                    })
                });
            let people = self.may_enter(people.collect(), since).await?.into_iter();
            newcomers.extend(people.filter(|one| seen.insert((one.oneid, one.event.entry_key()))));
        }
        Ok(newcomers)
    }

    /// The first value of `person` is the layer, if there is one.
    fn newcomer(&self, person: &Person) -> Newcomer {
        let layer = person.values.first();
        let layer = layer.filter(|value| self.run.spec.layer.is_some() && !value.is_null());
        Newcomer {
            layer: layer.map(Value::to_text).unwrap_or_default(),
            ..Newcomer::of(person.oneid)
        }
    }

    /// Those of `people` whom the re-entry rule admits, and who have not entered `since`. Only the
    /// entries with the same key count, and an event must be later than theirs.
    async fn may_enter(&self, mut people: Vec<Newcomer>, since: i64) -> Result<Vec<Newcomer>> {
        let (spec, now) = (&self.run.spec, self.now());
        if self.roster.members().is_empty() {
            return Ok(people);
        }
        let mut distinct = oneids(&people);
        distinct.sort_unstable();
        distinct.dedup();
        // By person and key: the time that the event of a further entry must exceed.
        let mut limits: HashMap<(OneId, EntryKey), i64> = HashMap::new();
        for chunk in distinct.chunks(READ_PEOPLE_MAX) {
            for (&oneid, aliases) in chunk.iter().zip(self.engine.host.aliases(chunk).await?) {
                for index in self.roster.members_of(oneid, &aliases) {
                    let member = &self.roster.members()[index];
                    let is_over = !member.is_active()
                        && member.entered_at < since
                        && spec.allows_reentry(now - member.entered_at);
                    let time = match spec.event_start() {
                        _ if member.has_moved() => continue,
                        _ if !is_over => i64::MAX,
                        Some(_) => member.event.time(),
                        None => continue,
                    };
                    let limit = limits.entry((oneid, member.event.entry_key()));
                    limit
                        .and_modify(|old| *old = time.max(*old))
                        .or_insert(time);
                }
            }
        }
        people.retain(|one| {
            let limit = limits.get(&(one.oneid, one.event.entry_key()));
            limit.is_none_or(|&limit| one.event.time() > limit)
        });
        Ok(people)
    }

    /// The changes that make `people` members.
    pub(super) async fn add_members(&self, people: Vec<Newcomer>) -> Result<Changes> {
        let mut changes = Changes::at(self.now());
        let assignments = self.assign_groups(&oneids(&people)).await?;
        let layers = &self.roster.layers;
        let mut new_layers = HashSet::new();
        let mut states = HashSet::new();
        for (newcomer, assignment) in people.into_iter().zip(assignments) {
            let mut layer = newcomer.layer;
            if !layers.contains(&layer) && !new_layers.contains(&layer) {
                if layers.len() + new_layers.len() < LAYERS_MAX {
                    new_layers.insert(layer.clone());
                } else if !layer.is_empty() {
                    layer = "other".to_owned();
                }
            }
            let mut member = Member::new(&self.run, newcomer.oneid, changes.time);
            (member.held_out, member.layer) = (assignment.held_out, layer.into());
            member.event = newcomer.event;
            member.set_tie(newcomer.tie);
            if let Some(index) = newcomer.continues {
                member.continue_from(&self.roster.members()[index]);
            }
            member.draws = assignment.draws;
            member.share_state(&mut states);
            let index = self.roster.members().len() + changes.members.len();
            changes.enter(index, member);
        }
        Ok(changes)
    }
}
