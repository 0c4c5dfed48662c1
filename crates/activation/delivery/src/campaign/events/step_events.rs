//! `StepEvents`: the events of the messages that wait in one delivery of a campaign.
//!
//! It follows the campaign's journal, but keeps only the members whose message is open, so its size
//! does not depend on how many people wait elsewhere. When it is far behind, as for a step's first
//! message, it starts from the members that the campaign has in memory.

use std::collections::{BTreeMap, HashMap};

use tagma_core::{
    OneId, Value,
    catalog::{Catalog, ObjectRef},
};

use super::{
    messages::step_of_delivery,
    queries::goal_since,
    tie::{Verdict, verdicts},
};
use crate::{
    CampaignStep, Engine, READ_PEOPLE_MAX, Result,
    campaign::{
        entry_event::is_usable,
        journal::{Journal, read_object},
        state::{Member, Run},
    },
};

/// The state that one delivery's sender keeps about events.
#[derive(Default)]
pub(crate) struct StepEvents {
    /// Whether entries have keys, so that a person or an address can get several messages.
    pub(crate) is_keyed: bool,
    /// The objects of the journal that have been read.
    objects: Vec<ObjectRef>,
    /// By ledger position.
    open: BTreeMap<u32, OpenMessage>,
    /// By ledger position: a part of the hash of the entry's key.
    keys: Vec<u32>,
}

struct OpenMessage {
    goal_since: i64,
    member: Member,
}

/// What the entry of one message says about it.
#[derive(Debug, Clone, Default)]
pub(crate) struct MessageEvent {
    pub(crate) properties: Vec<(String, Value)>,
    /// The time from which a row of the goal forbids the message. `None`: no event started it.
    pub(crate) goal_since: Option<i64>,
    /// Whether the person has this message for the same key already, under a merged OneID.
    pub(crate) is_duplicate: bool,
    /// Why the present state of the entry's row forbids the message, if it does.
    pub(crate) row_veto: Option<&'static str>,
}

impl StepEvents {
    /// The events of the messages at `positions`, whose people have the other OneIDs `aliases`.
    pub(crate) async fn read(
        &mut self,
        engine: &Engine,
        id: &str,
        positions: &[u32],
        aliases: &[Vec<OneId>],
    ) -> Result<Vec<MessageEvent>> {
        let mut events = vec![MessageEvent::default(); positions.len()];
        let header = engine.load_delivery(id)?.header;
        let Some(step) = header.step else {
            return Ok(events);
        };
        let run = Run::read(&*engine.host, &step.campaign)?;
        let Some((earlier, _)) = run.filter(|(run, _)| run.spec.event_start().is_some()) else {
            return Ok(events);
        };
        // The record is read again, because it must not be older than these members.
        let in_memory = engine.members_in_memory(&earlier).await;
        let Some((run, record)) = Run::read(&*engine.host, &step.campaign)? else {
            return Ok(events);
        };
        self.is_keyed = run.spec.event_start().is_some_and(|one| one.key.is_some());
        let delivery = step_of_delivery(&run, id)?;
        let objects = Vec::from_iter(record.objects.iter().cloned());
        let pairs = self.objects.iter().zip(&objects);
        let common = pairs.take_while(|(read, now)| read == now).count();
        // A compacted object has the newest members of those that it replaces.
        self.objects.truncate(common);
        let catalog = engine.host.node().catalog();
        self.skip_ahead(&catalog, &run, delivery, in_memory, &objects)
            .await;
        for object in objects.into_iter().skip(self.objects.len()) {
            for (_, member) in read_object::<Member>(&*engine.host, &object).await? {
                self.add(&catalog, &run, delivery, &member);
            }
            self.objects.push(object);
        }
        let mut members = Vec::new();
        let mut tied = Vec::new();
        for (event, position) in events.iter_mut().zip(positions) {
            if let Some(open) = self.open.get(position) {
                let member = &open.member;
                event.properties = member.event.properties(run.properties_of(member.version));
                event.goal_since = Some(open.goal_since);
                members.push(member);
                tied.push(event);
            }
        }
        // The row can have changed while the message was queued.
        let columns = Vec::from_iter(header.spec.inputs().event);
        let found = verdicts(&*engine.host, &run, &members, &columns, &[]).await?;
        for (event, verdict) in tied.into_iter().zip(found) {
            event.row_veto = verdict.veto();
            if let Verdict::Continue(Some(row)) = verdict {
                let values = columns.iter().cloned().zip(row.properties);
                event.properties.retain(|one| !columns.contains(&one.0));
                event
                    .properties
                    .extend(values.filter(|one| is_usable(&one.1)));
            }
        }
        if self.is_keyed && !step.is_alert && aliases.iter().any(|others| !others.is_empty()) {
            let duplicates = self.duplicates(engine, id, &step, positions, aliases);
            for (event, is_duplicate) in events.iter_mut().zip(duplicates.await?) {
                event.is_duplicate = is_duplicate;
            }
        }
        Ok(events)
    }

    /// Uses `members` instead of decoding the leading `objects`, if that is cheaper. It consumes
    /// them, because the campaign copies the members that it changes while they are shared.
    async fn skip_ahead(
        &mut self,
        catalog: &Catalog,
        run: &Run,
        delivery: (u16, bool),
        members: Journal<Member>,
        objects: &[ObjectRef],
    ) {
        let Some(replaced) = members.replaceable_objects(objects, self.objects.len()) else {
            return;
        };
        self.objects.clear();
        self.open.clear();
        let items = members.items();
        for first in (0..items.len()).step_by(READ_PEOPLE_MAX) {
            if first > 0 {
                tokio::task::yield_now().await;
            }
            for member in items.iter_from(first).take(READ_PEOPLE_MAX) {
                self.add(catalog, run, delivery, member);
            }
        }
        self.objects.extend_from_slice(&objects[..replaced]);
    }

    fn add(&mut self, catalog: &Catalog, run: &Run, delivery: (u16, bool), member: &Member) {
        let mut messages = member.event.messages();
        let Some(message) = messages.find(|one| (one.step, one.is_fallback) == delivery) else {
            return;
        };
        if let Some(&key) = member.event.key().first_chunk() {
            let position = message.position as usize;
            self.keys.resize(self.keys.len().max(position + 1), 0);
            self.keys[position] = u32::from_le_bytes(key);
        }
        if message.is_open {
            let open = OpenMessage {
                goal_since: goal_since(catalog, &run.spec, member),
                member: member.clone(),
            };
            self.open.insert(message.position, open);
        } else {
            self.open.remove(&message.position);
        }
    }

    /// Two people can each have queued a message for the same key before they were merged.
    async fn duplicates(
        &self,
        engine: &Engine,
        id: &str,
        step: &CampaignStep,
        positions: &[u32],
        aliases: &[Vec<OneId>],
    ) -> Result<Vec<bool>> {
        let ledger = engine.lock_ledger(id).await?;
        let mut wanted: HashMap<(u32, OneId), Vec<usize>> = HashMap::new();
        for (slot, (&position, others)) in positions.iter().zip(aliases).enumerate() {
            let key = self.keys.get(position as usize).copied().unwrap_or(0);
            for &other in others {
                wanted.entry((key, other)).or_default().push(slot);
            }
        }
        // A filter that keeps the pass over all keys cheap.
        let mut is_wanted = vec![false; 1 << 16];
        for &(key, _) in wanted.keys() {
            is_wanted[key as usize >> 16] = true;
        }
        let (now, mut duplicates) = (engine.host.now(), vec![false; positions.len()]);
        let repeat_after = step.repeat_after.map(|span| span.micros());
        let all = (0..).zip(self.keys.iter().zip(ledger.entries()));
        for (other, (&key, entry)) in all.filter(|one| is_wanted[*one.1.0 as usize >> 16]) {
            let is_recent = repeat_after.is_none_or(|span| now - entry.time < span);
            for &slot in wanted.get(&(key, entry.oneid)).into_iter().flatten() {
                duplicates[slot] |= (entry.may_arrive() && is_recent)
                    || (entry.is_waiting() && other < positions[slot]);
            }
        }
        Ok(duplicates)
    }
}

impl Run {
    /// The names of the properties that the members of a version store.
    pub(super) fn properties_of(&self, version: u16) -> &[String] {
        let found = self.versions.iter().rfind(|one| one.number == version);
        found.map_or(&[], |version| &version.properties)
    }
}
