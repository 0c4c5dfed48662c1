//! Consent during a rolling upgrade from 0.5.0, which can still go back.
//!
//! Below feature level 9, the record is stored only in the form of [`super::migration`], and an
//! agreement counts only in its own column or channel.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    sync::Arc,
};

use parking_lot::Mutex;
use serde::{Serialize, de::DeserializeOwned};
use tagma_core::{OneId, catalog::SAFE_DEFAULTS_LEVEL};

use super::{
    Choice, ConsentRules, Contact, Medium, Record, Statement, Subject,
    changes::{StatementWriter, Target},
    migration::{ACCOUNTS_KEY, HISTORIES_PREFIX, PlaceHistory, STATES_PREFIX, State, holding},
    rule::{Said, Standing},
    sweep::{Recorder, all_oneids},
};
use crate::{
    Consent, Engine, Host, READ_PEOPLE_MAX, Result,
    channel::hash_key,
    storage::{AddressHash, KeyLog},
};

/// Writes the changes of the record in the form of 0.5.0.
#[derive(Default)]
pub(super) struct Mirror {
    /// The keys that have changed since the last write.
    pub(super) changed: Mutex<BTreeSet<AddressHash>>,
    logs: tokio::sync::Mutex<Logs>,
}

/// By the names of their records.
#[derive(Default)]
struct Logs {
    histories: BTreeMap<String, KeyLog<PlaceHistory>>,
    states: BTreeMap<String, KeyLog<State>>,
    accounts: BTreeMap<String, KeyLog<i64>>,
}

/// Sets or removes the values of `keys` in a record, and saves it. Returns whether it compacted.
async fn write_log<V: Serialize + DeserializeOwned>(
    host: &dyn Host,
    log: Entry<'_, String, KeyLog<V>>,
    keys: &BTreeSet<AddressHash>,
    value: impl Fn(AddressHash) -> Option<V>,
    compacts: bool,
) -> Result<bool> {
    let log = match log {
        Entry::Occupied(log) => log.into_mut(),
        Entry::Vacant(slot) => {
            let log = KeyLog::load(host, slot.key().clone()).await?;
            slot.insert(log)
        }
    };
    for key in keys {
        let value = value(*key);
        if value.is_some() || log.values().contains_key(key) {
            log.set(*key, value);
        }
    }
    log.save(host).await?;
    Ok(compacts && log.compact(host).await?)
}

fn state_of(statements: &[Statement]) -> Option<State> {
    if let Some(index) = holding(statements).last() {
        return Some(State(Consent::OptedOut, statements[index].person));
    }
    let has_agreed = statements.iter().any(|one| one.choice == Choice::Agreed);
    has_agreed.then_some(State(Consent::OptedIn, None))
}

fn history_of(statements: Vec<Statement>, now: i64) -> Option<PlaceHistory> {
    let is_kept = |one: &Statement| one.is_in_column() || one.choice == Choice::Refused;
    statements.iter().find(|one| is_kept(one))?;
    let person = statements.iter().rev().find_map(|one| one.person);
    let statements = statements.into_iter().map(|one| Statement {
        place: Arc::default(),
        position: 0,
        // 0.5.0 ignores the field.
        medium: one.medium.filter(|medium| *medium == Medium::All),
        person: None,
        is_inferred: false,
        recorded: one.arrival().unwrap_or_default(),
        occurred: 0,
        is_dated: false,
        ..one
    });
    Some(PlaceHistory {
        person,
        changed: now,
        statements: statements.collect(),
    })
}

impl Mirror {
    pub(super) fn note(&self, host: &dyn Host, key: AddressHash) {
        if host.feature_level() < SAFE_DEFAULTS_LEVEL {
            self.changed.lock().insert(key);
        }
    }

    /// Frees its memory, and returns the names of the records that it may have written.
    pub(super) async fn stop(&self) -> Vec<String> {
        self.changed.lock().clear();
        let logs = std::mem::take(&mut *self.logs.lock().await);
        let names = logs.histories.into_keys().chain(logs.states.into_keys());
        names.chain(logs.accounts.into_keys()).collect()
    }

    pub(super) async fn write(&self, record: &Record, compacts: bool) -> Result<bool> {
        let host = &*record.host;
        let logs = &mut *self.logs.lock().await;
        let count = record.changes.lock().count;
        let keys = self.changed.lock().clone();
        if keys.is_empty() && !compacts {
            return Ok(false);
        }
        let places = BTreeSet::from_iter(record.log.values().kinds().map(|it| it.place.clone()));
        let mut has_compacted = false;
        for place in places {
            let own =
                |key| Vec::from_iter(record.get(key).into_iter().filter(|it| it.place == place));
            if place.is_empty() {
                let log = logs.accounts.entry(ACCOUNTS_KEY.to_owned());
                let time = |key| own(key).last().map(|one| one.recorded);
                write_log(host, log, &keys, time, false).await?;
                continue;
            }
            // In this order, a crash cannot leave a STOP with the source of an earlier opt-out.
            let log = logs.histories.entry(format!("{HISTORIES_PREFIX}{place}"));
            let history = |key| history_of(own(key), host.now());
            has_compacted |= write_log(host, log, &keys, history, compacts).await?;
            if !place.contains('.') {
                let log = logs.states.entry(format!("{STATES_PREFIX}{place}"));
                let state = |key| state_of(&own(key));
                has_compacted |= write_log(host, log, &keys, state, compacts).await?;
            }
        }
        // A key that has changed again meanwhile is written by the next call.
        let changes = record.changes.lock();
        if changes.count == count {
            self.changed.lock().clear();
        }
        Ok(has_compacted)
    }
}

impl StatementWriter<'_> {
    /// Copies an opt-out to the other channels that it covers, because 0.5.0 reads only each
    /// channel's own.
    pub(super) fn copy_for_previous_release(&self, target: Target<'_>, statement: &Statement) {
        let host = &*self.engine.host;
        let Some(medium) = statement.medium.filter(|_| statement.is_opt_out()) else {
            return;
        };
        if host.feature_level() >= SAFE_DEFAULTS_LEVEL {
            return;
        }
        let target = match target {
            Target::Hash(_) => Target::Person,
            other => other,
        };
        for view in self.engine.list_channels().unwrap_or_default() {
            let name = view.document.name.as_str();
            let kind = view.document.kind_info();
            let is_staff = kind.is_ok_and(|it| it.addresses_staff());
            let is_covered = [Medium::All, view.document.medium()].contains(&medium) && !is_staff;
            let key = target.key(&hash_key(host, name), statement.person);
            if let Some(key) = key.filter(|_| is_covered && *name != *statement.place) {
                let copy = Statement {
                    place: name.into(),
                    ..statement.clone()
                };
                self.record.change(key, |history| history.push(&copy));
            }
        }
    }
}

impl ConsentRules {
    /// Those of `people` whom only the rules of 0.5.0 keep from the contact.
    async fn newly_reachable(
        &self,
        mut people: Vec<Subject>,
        needs_opt_in: bool,
    ) -> Result<Vec<OneId>> {
        let is_forbidden = |standing: &Standing| {
            standing.decide(&self.contact, &self.columns).is_some()
                || (needs_opt_in && !standing.has_opted_in(&self.contact))
        };
        let mut standings = self.standings(&mut people).await?.into_iter();
        let mut refusers = BTreeSet::new();
        people.retain(|person| {
            let standing = standings.next().unwrap_or_default();
            if standing.all.iter().any(Said::refuses) {
                refusers.extend(&person.oneids);
            }
            is_forbidden(&standing)
        });
        for column in self.columns.iter().filter(|one| !one.is_ignored) {
            Recorder::new(&self.record, column)
                .complete(&refusers)
                .await?;
        }
        let mut next = self.clone();
        next.is_separate = false;
        let mut standings = next.standings(&mut people).await?.into_iter();
        people.retain(|_| standings.next().is_some_and(|one| !is_forbidden(&one)));
        Ok(people.iter().map(|person| person.oneids[0]).collect())
    }
}

impl Engine {
    /// For each channel with any, the people whom its marketing can reach only from feature level 9
    /// on. The empty name stands for the calls of staff.
    #[tagma_macros::boxed]
    pub async fn newly_reachable(&self) -> Result<BTreeMap<String, Vec<OneId>>> {
        let host = &*self.host;
        let calls = self.consent_rules(Contact::call(true)).await?;
        let mut found: BTreeMap<String, Vec<OneId>> = BTreeMap::new();
        if calls.is_empty() {
            return Ok(found);
        }
        let channels = self.list_channels()?.into_iter();
        let mut names = Vec::from_iter(channels.map(|view| view.document.name.to_string()));
        names.push(String::new());
        for oneids in all_oneids(host, &BTreeMap::new(), READ_PEOPLE_MAX) {
            let mut people = self.existing_people("", &oneids).await?;
            people.retain(|one| oneids.binary_search(one).is_ok());
            people.sort_unstable();
            people.dedup();
            for name in &names {
                match self.newly_reachable_on(name, &calls, &people).await {
                    // A channel whose address column is gone, for example, reaches no person.
                    Err(error) if error.is_permanent() => {}
                    people => found.entry(name.clone()).or_default().extend(people?),
                }
            }
        }
        found.retain(|_, people| !people.is_empty());
        Ok(found)
    }

    async fn newly_reachable_on(
        &self,
        channel: &str,
        calls: &ConsentRules,
        people: &[OneId],
    ) -> Result<Vec<OneId>> {
        if channel.is_empty() {
            let subjects = self.subjects(calls, people).await?;
            return calls.newly_reachable(subjects, false).await;
        }
        let channel = self.open_channel(channel)?;
        let mut subjects = self.subjects_on("", &channel, people).await?;
        subjects.retain(|one| one.current_address().is_some());
        let rules = self.marketing_rules(&channel).await?;
        let needs_opt_in = channel.document.require_opt_in;
        rules.newly_reachable(subjects, needs_opt_in).await
    }
}
