//! What deliveries hold about people: for an export, and for the receipt of an erasure.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde_json::{Value as Json, json};
use tagma_core::{OneId, time::print_timestamp};

use crate::{Consent, Engine, Outcome, OutcomeRow, READ_PEOPLE_MAX, Result, reason, sync::SetName};

/// The outcome of a row that is about a message.
fn message_outcome(row: &OutcomeRow) -> Option<Outcome> {
    let mut outcomes = Outcome::ALL.into_iter();
    outcomes.find(|outcome| !row.delivery.is_empty() && outcome.name() == row.event)
}

/// Whether a row shows that an outside service was given the person's address.
fn is_disclosure(row: &OutcomeRow) -> bool {
    let was_sent = |outcome: Outcome| outcome.may_arrive() || outcome == Outcome::Failed;
    !row.simulated && message_outcome(row).is_some_and(was_sent)
}

/// The outcome rows of some people, and the outside sets that they are in.
struct Traces {
    rows: Vec<OutcomeRow>,
    memberships: BTreeSet<(SetName, OneId)>,
}

impl Engine {
    /// In the result, each person has the OneID under which `people` first names them.
    async fn traces(&self, people: &[OneId], sets: Vec<SetName>) -> Result<Traces> {
        let mut named = HashMap::new();
        for chunk in people.chunks(READ_PEOPLE_MAX) {
            for (&person, aliases) in chunk.iter().zip(self.host.aliases(chunk).await?) {
                for oneid in aliases.into_iter().chain([person]) {
                    named.entry(oneid).or_insert(person);
                }
            }
        }
        let mut oneids = Vec::from_iter(named.keys().copied());
        oneids.sort_unstable();
        let mut rows = self.host.outcome_rows(&oneids).await?;
        for row in &mut rows {
            row.oneid = named.get(&row.oneid).copied().unwrap_or(row.oneid);
        }
        rows.sort_by_key(|row| row.time);
        let mut memberships = BTreeSet::new();
        for set in sets {
            let members = self.set_people(&set).await?.into_iter();
            let found = members.filter_map(|oneid| named.get(&oneid));
            memberships.extend(found.map(|person| (set.clone(), *person)));
        }
        Ok(Traces { rows, memberships })
    }

    /// The channels that were given a message to some of `people`, each with the number of those
    /// people. An erasure hides this, so call it first. [`Engine::set_recipients`] covers the sets.
    #[tagma_macros::boxed]
    pub async fn recipients(&self, people: &[OneId]) -> Result<Vec<(String, u64)>> {
        let rows = self.traces(people, Vec::new()).await?.rows;
        let sent = rows.into_iter().filter(is_disclosure);
        let sent = sent.map(|row| (row.channel, row.oneid));
        let mut counts = BTreeMap::new();
        for (channel, _) in BTreeSet::from_iter(sent) {
            *counts.entry(channel).or_default() += 1;
        }
        Ok(counts.into_iter().collect())
    }

    /// A person's `consent`, `messages`, `tasks`, `coupons` and `channels`, each an array of flat
    /// objects. The caller must be allowed to see everything about the person.
    #[tagma_macros::boxed]
    pub async fn person_data(&self, person: OneId) -> Result<Json> {
        let traces = self.traces(&[person], self.set_names()).await?;
        let messages = traces.rows.iter();
        let is_click = |row: &OutcomeRow| row.event == crate::link::CLICKED;
        let messages = messages.filter(|row| message_outcome(row).is_some() || is_click(row));
        let messages = messages.map(|row| {
            let title = self.load_delivery(&row.delivery);
            json!({
                "time": print_timestamp(row.time),
                "channel": row.channel,
                "delivery": row.delivery,
                "title": title.map(|one| one.header.spec.title).unwrap_or_default(),
                "campaign": row.campaign,
                "variant": row.variant,
                "outcome": row.event,
                "reason": row.reason,
                "simulated": row.simulated,
            })
        });
        let messages = Vec::from_iter(messages);
        let tasks = self.tasks_of(person).await?.into_iter().map(|task| {
            json!({
                "campaign": task.campaign,
                "created": print_timestamp(task.created),
                "reason": task.reason,
                "text": task.text,
                "outcome": task.outcome,
                "note": task.note,
                "completed": task.completed.map(print_timestamp),
            })
        });
        let tasks = Vec::from_iter(tasks);
        let consent = self.consent_data(person).await?;
        let statements = self.consent_history(person).await?.into_iter().map(|one| {
            json!({
                "recorded": one.recorded.map(print_timestamp),
                "choice": one.choice.name(),
                "refuses": one.refuses,
                "source": one.source.name(),
                "medium": one.medium.name(),
                "topic": one.topic,
                "purpose": one.purpose(),
                "channel": one.channel,
                "column": one.column,
                "reason": one.reason,
            })
        });
        let statements = Vec::from_iter(statements);
        Ok(json!({
            "consent": consent,
            "consent_history": statements,
            "messages": messages,
            "replies": self.reply_data(person).await?,
            "tasks": tasks,
            "campaign_events": self.event_data(person).await?,
            "coupons": self.coupon_data(person).await?,
            "links": self.link_data(person).await?,
            "channels": self.channel_data(&traces)?,
        }))
    }

    async fn consent_data(&self, person: OneId) -> Result<Vec<Json>> {
        let mut all = Vec::new();
        for channel in self.list_channels()? {
            let name = channel.document.name.as_str();
            let read = async {
                let found = self.person_consent("", name, person).await?;
                let consent = found.status;
                let mut status = consent.map(|one| one.name());
                if consent != Some(Consent::OptedOut) && self.is_unreachable(name, person).await? {
                    status = Some(reason::UNREACHABLE);
                }
                Ok((status, found.suppression))
            };
            let read: Result<_> = read.await;
            let (status, suppression) = match read {
                Ok((None, None)) => continue,
                Ok(found) => found,
                // Its addresses cannot be read, as after the deletion of their table.
                Err(error) if error.is_permanent() => (Some("unknown"), None),
                Err(error) => return Err(error),
            };
            all.push(json!({
                "channel": name,
                "status": status,
                "suppression": suppression.map(|one| one.cause.name()),
                "suppressed": suppression.map(|one| print_timestamp(one.time)),
            }));
        }
        Ok(all)
    }

    /// One object for each channel that was given messages, and one for each outside set.
    fn channel_data(&self, traces: &Traces) -> Result<Vec<Json>> {
        let syncs = self.deliveries(|header| header.is_sync)?;
        let sent = traces.rows.iter().filter(|row| is_disclosure(row));
        let sent = BTreeMap::from_iter(sent.map(|row| (&row.channel, row.time))).into_iter();
        let sent = sent.map(|(channel, time)| (channel, None, Some(time)));
        let synced = traces.memberships.iter();
        let synced = synced.map(|(set, _)| (&set.channel, Some(&set.name), None));
        let objects = sent.chain(synced).map(|(channel, set, time)| {
            let document = self.channel_view(channel).ok().map(|view| view.document);
            let specs = syncs.iter().map(|sync| &sync.header.spec);
            let own = specs.filter(|spec| spec.channel == *channel && spec.set.as_ref() == set);
            let tags = BTreeSet::from_iter(own.flat_map(|spec| spec.synced_tags.clone()));
            let tags = (!tags.is_empty()).then(|| Vec::from_iter(tags).join(", "));
            json!({
                "channel": channel,
                "title": document.as_ref().map(|one| &one.title),
                "kind": document.as_ref().map(|one| &one.kind),
                "third_party": document.as_ref().map(|one| one.is_third_party()),
                "set": set,
                "synced_tags": tags,
                "last_message": time.map(print_timestamp),
            })
        });
        Ok(objects.collect())
    }
}
