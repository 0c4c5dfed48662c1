//! `StepRules`: the rules of a campaign that are checked again when a message leaves.
//!
//! A message can wait for hours after its step was taken. Skipping it changes no one's group, and a
//! campaign's report counts from entry, so the comparison with the hold-out is not affected.

use std::{collections::HashMap, sync::Arc};

use futures::TryStreamExt;
use tagma_core::{OneId, Value};
use tokio::sync::Mutex;

use super::{
    addresses::{AddressReader, has_customer_addresses},
    entry_index::EntryIndex,
    events::MessageEvent,
    reminder::late_reminders,
    state::Run,
};
use crate::{CampaignStep, Engine, Field, Host, Person, Result, channel::OpenChannel, reason};

/// The reason for which a campaign forbids a message, if it does.
type Veto = Option<&'static str>;

/// The state that one delivery's sender keeps for the checks.
#[derive(Default)]
pub(crate) struct StepRules {
    index: Option<Arc<Mutex<EntryIndex>>>,
}

/// Whether each of `people`, given as (current OneID, time of entry), has a row of the campaign's
/// goal since that time.
pub(super) async fn have_reached_goal(
    host: &dyn Host,
    run: &Run,
    people: &[Option<(OneId, i64)>],
) -> Result<Vec<bool>> {
    let from = people.iter().flatten().map(|person| person.1).min();
    let (Some(goal), Some(from)) = (&run.spec.goal, from) else {
        return Ok(vec![false; people.len()]);
    };
    let no_row = |person: &(OneId, i64)| (person.0, i64::MIN);
    let mut latest: HashMap<OneId, i64> = people.iter().flatten().map(no_row).collect();
    let until = host.now().max(from) + 1;
    let mut pages = host.goal_events(&run.author, goal, from, until).await?;
    while let Some(rows) = pages.try_next().await? {
        for row in rows.iter().filter(|row| !row.is_refund) {
            if let Some(time) = latest.get_mut(&row.oneid) {
                *time = row.time.max(*time);
            }
        }
    }
    let has_row = |(oneid, since): (OneId, i64)| latest[&oneid] >= since;
    Ok(people.iter().map(|one| one.is_some_and(has_row)).collect())
}

impl StepRules {
    /// Whether more people can enter the campaign of `step`: by its trigger, or at a later start.
    pub(crate) fn expects_entries(host: &dyn Host, step: &CampaignStep) -> Result<bool> {
        let run = Run::read(host, &step.campaign)?;
        Ok(run.is_some_and(|(run, _)| run.position.is_some() || run.next_start.is_some()))
    }

    /// Checks the waiting messages of a delivery, oldest first. `people` have the fields of
    /// `channel`, and `events` are their messages'. Nothing is forbidden in a delivery that belongs
    /// to no campaign.
    pub(crate) async fn check(
        &mut self,
        engine: &Engine,
        id: &str,
        channel: &OpenChannel,
        people: &[Option<Person>],
        events: &[MessageEvent],
    ) -> Result<Vec<Veto>> {
        let host = &*engine.host;
        let header = engine.load_delivery(id)?.header;
        let step = header.step;
        let run = match &step {
            Some(step) => Run::read(host, &step.campaign)?,
            None => None,
        };
        let (Some(step), Some((run, _))) = (step, run) else {
            return Ok(vec![None; people.len()]);
        };
        if run.is_removed(step.step as usize - 1) {
            return Ok(vec![Some(reason::STEP_REMOVED); people.len()]);
        }
        let existing = Vec::from_iter(people.iter().flatten());
        let events = people.iter().zip(events).filter(|one| one.0.is_some());
        let events = Vec::from_iter(events.map(|one| one.1));
        let mut vetoes = vec![None; existing.len()];
        let oneids = Vec::from_iter(existing.iter().map(|person| person.oneid));
        if let Some(exit) = run.spec.exit.as_ref().filter(|_| !existing.is_empty()) {
            let fields = [Field::Condition(exit.clone())];
            let found = host.read(&run.author, &oneids, &fields).await?;
            for (veto, person) in vetoes.iter_mut().zip(found) {
                *veto = match person {
                    Some(one) => (one.values == [Value::Bool(true)]).then_some(reason::EXIT),
                    None => Some(reason::GONE),
                };
            }
        }
        if header.spec.expires.is_none() {
            let late = late_reminders(host, &run, step.step as usize - 1, &oneids, &events);
            for (veto, is_late) in vetoes.iter_mut().zip(late.await?) {
                *veto = veto.or(is_late.then_some(reason::EXPIRED));
            }
        }
        let started = existing.iter().zip(&events);
        let started = started.map(|(person, event)| Some((person.oneid, event.goal_since?)));
        let mut entered = Vec::from_iter(started);
        if run.spec.holdout.is_some() || (run.spec.goal.is_some() && entered.contains(&None)) {
            let message = StepMessage {
                run: &run,
                step: &step,
                channel,
            };
            let index = self.index.get_or_insert_with(|| engine.entry_index(&run));
            let found = message.check(engine, index, &existing, &mut vetoes).await?;
            for (entry, found) in entered.iter_mut().zip(found) {
                *entry = entry.or(found);
            }
        }
        let converted = have_reached_goal(host, &run, &entered).await?;
        for ((veto, has_converted), event) in vetoes.iter_mut().zip(converted).zip(events) {
            let duplicate = event.is_duplicate.then_some(reason::MERGED);
            *veto = duplicate
                .or(event.row_veto)
                .or(has_converted.then_some(reason::GOAL))
                .or(*veto);
        }
        let mut vetoes = vetoes.into_iter();
        let veto = |person: &Option<Person>| person.as_ref().and_then(|_| vetoes.next()?);
        Ok(people.iter().map(veto).collect())
    }
}

/// The message of one step, on one channel.
struct StepMessage<'a> {
    run: &'a Run,
    step: &'a CampaignStep,
    channel: &'a OpenChannel,
}

impl StepMessage<'_> {
    /// Forbids the messages to addresses of held-out people. Returns each message's person, and the
    /// time of the entry that it belongs to.
    async fn check(
        &self,
        engine: &Engine,
        index: &Mutex<EntryIndex>,
        people: &[&Person],
        vetoes: &mut [Veto],
    ) -> Result<Vec<Option<(OneId, i64)>>> {
        let host = &*engine.host;
        let protects_addresses = self.run.spec.holdout.is_some_and(|percent| percent > 0.0)
            && !self.step.is_alert
            && has_customer_addresses(self.channel);
        let reader = protects_addresses.then(|| AddressReader::new(engine, &self.run.spec));
        let reader = reader.transpose()?;
        let mut index = index.lock().await;
        index.load(host, self.run).await?;
        if let Some(reader) = &reader {
            index.read_held_out(host, reader).await?;
        }
        let oneids = Vec::from_iter(people.iter().map(|person| person.oneid));
        let aliases = host.aliases(&oneids).await?;
        let destination = |person: &&Person| reader.as_ref()?.destination(self.channel, person);
        let destinations = Vec::from_iter(people.iter().map(destination));
        let distinct = destinations.iter().flatten().copied().collect();
        let protected = index.protected(host, &distinct).await?;
        let mut entered = vec![None; people.len()];
        let mut later_messages: HashMap<OneId, usize> = HashMap::new();
        for (position, person) in people.iter().enumerate().rev() {
            let own = index.entries_of(person.oneid, &aliases[position]);
            match destinations[position] {
                Some(address) if protected.contains(&address) => {
                    vetoes[position].get_or_insert(reason::HELD_OUT_ADDRESS);
                }
                Some(address) => index.record_contact(address, &own),
                None => {}
            }
            let later = later_messages.entry(person.oneid).or_default();
            let time = self.entry_time(&index, &own, *later);
            entered[position] = time.map(|time| (person.oneid, time));
            *later += 1;
        }
        Ok(entered)
    }

    /// When the entry began that queued a person's message, if `later` newer ones are waiting. A
    /// person can enter again while a message waits.
    fn entry_time(&self, index: &EntryIndex, own: &[usize], later: usize) -> Option<i64> {
        let entries = own.iter().map(|&entry| &index.entries()[entry]);
        let mut queued = entries.clone().rev().filter(|entry| {
            let number = self.step.step as usize - 1;
            self.run.has_passed(entry, number) && (self.step.is_alert || !entry.held_out)
        });
        let entry = queued.nth(later).or_else(|| entries.clone().next());
        entry.map(|entry| entry.entered_at)
    }
}
