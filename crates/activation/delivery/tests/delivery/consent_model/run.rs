//! Plays a history on the engine and on the model, and compares who each send reaches.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use serde_json::json;
use tagma_channels::{Callback, CallbackEvent};
use tagma_core::{Value, catalog::Record, schema::Name};
use tagma_delivery::{
    Consent,
    channel::UnsubscribeScope,
    consent::{ConsentChange, ConsentColumn, ConsentRow, Lift, LoadRows, Medium, Source},
};

use super::{
    history::{ACCOUNTS, CHANNELS, Change, History, Step},
    rules::{Kind, MEMBERS, ORDERS, Offer, Row, SIGNUPS, Scope, Statement, Topic, statements_in},
};
use crate::host::{Cluster, ConsentTables, address, oneid};

const LIFT: Lift<'_> = Lift {
    author: "amy",
    reason: "a mistake",
};

/// The start of the keys of the records that a restore rolls back together with the rows.
const PROGRESS: &str = "consent-table/";

/// Each row is an account, its answer, and its time.
type Rows = Vec<(u32, bool, i64)>;

struct Backup {
    tables: ConsentTables,
    progress: Vec<(String, Record)>,
    loads: usize,
}

/// How often the model has expected a message, none, or either.
pub(super) type Expectations = BTreeMap<Option<bool>, usize>;

struct Shop<'a> {
    cluster: Cluster,
    history: &'a History,
    channels: Vec<&'static str>,
    /// By account: the account that it is merged into, or itself; and its phone number.
    survivors: Vec<u32>,
    numbers: Vec<u32>,
    /// When each step began.
    times: Vec<i64>,
    /// The member table now, and each of its exports.
    members: Rows,
    exports: Vec<Rows>,
    /// `None`: it can no longer be undone.
    loads: Vec<Option<LoadRows>>,
    backup: Option<Backup>,
    /// The latest message from each channel to each account, and its unsubscribe token.
    inbox: BTreeMap<(u32, &'static str), (Offer, String)>,
    /// The model's input: the rows and the other statements, less those lifted or undone.
    rows: Vec<Row>,
    direct: Vec<Statement>,
    expectations: Expectations,
}

fn scope_of(channel: &'static str) -> Scope {
    match channel {
        "sms" | "sms2" => Scope::Sms,
        "mail" | "mail2" => Scope::Email,
        _ => Scope::Channel(channel),
    }
}

fn medium_of(scope: Scope) -> Medium {
    match scope {
        Scope::Sms => Medium::Sms,
        Scope::Email => Medium::Email,
        Scope::All | Scope::Channel(_) => Medium::All,
    }
}

fn phone(number: u32) -> String {
    format!("1380013800{number}")
}

/// The statement with which the recipient of an offer answers it.
fn answer(offer: &Offer, kind: Kind, time: i64) -> Statement {
    Statement {
        kind,
        speakers: offer.accounts.clone(),
        address: offer.address.clone(),
        names_person: false,
        scope: offer.scope,
        topic: offer.topic,
        time,
    }
}

impl<'a> Shop<'a> {
    async fn open(history: &'a History) -> Self {
        let mut shop = Self {
            cluster: Cluster::start(0),
            history,
            channels: Vec::new(),
            survivors: Vec::from_iter(0..ACCOUNTS),
            numbers: Vec::from_iter(0..ACCOUNTS),
            times: Vec::new(),
            members: Vec::new(),
            exports: Vec::new(),
            loads: Vec::new(),
            backup: None,
            inbox: BTreeMap::new(),
            rows: Vec::new(),
            direct: Vec::new(),
            expectations: Expectations::new(),
        };
        for account in 0..ACCOUNTS {
            let mut people = shop.cluster.people();
            people.add([account]);
            people.set_text(account, "phone", &phone(account));
            let identifier = u64::from(account) + 10;
            people.consent.accounts.insert(oneid(account), identifier);
        }
        for channel in &CHANNELS[..2] {
            shop.add_channel(channel).await;
        }
        for table in [MEMBERS, ORDERS, SIGNUPS] {
            let column = ConsentColumn {
                table: Name::new(table).unwrap(),
                column: Name::new("marketing").unwrap(),
                is_ignored: false,
                medium: medium_of(shop.scope_of_table(table)),
                topic: String::new(),
                agrees: BTreeSet::from(["yes".to_owned()]),
                blank_agrees: !(table == MEMBERS && history.needs_agreement),
                latest_row: false,
            };
            let engine = shop.cluster.engine();
            engine.set_consent_column(&column, true).await.unwrap();
        }
        shop.back_up();
        shop
    }

    fn scope_of_table(&self, table: &str) -> Scope {
        if table == ORDERS {
            self.history.orders
        } else {
            Scope::All
        }
    }

    fn survivor(&self, account: u32) -> u32 {
        match self.survivors[account as usize] {
            same if same == account => account,
            other => self.survivor(other),
        }
    }

    /// A merged person has the survivor's number, and the newest e-mail address.
    fn offer(&self, account: u32, channel: &'static str, topic: Topic) -> Offer {
        let person = self.survivor(account);
        let accounts =
            BTreeSet::from_iter((0..ACCOUNTS).filter(|&one| self.survivor(one) == person));
        let scope = scope_of(channel);
        Offer {
            address: match scope {
                Scope::Channel("feed") => None,
                Scope::Email => accounts.last().copied().map(address),
                _ => Some(phone(self.numbers[person as usize])),
            },
            accounts,
            scope,
            topic,
            needs_agreement: self.history.needs_agreement,
        }
    }

    /// Whether an offer is sent, by the statements that `counts`. `None`: the rules allow both.
    fn expected(&self, offer: &Offer, counts: impl Fn(&Statement) -> bool) -> Option<bool> {
        let [with_all, with_kept] = [true, false].map(|has_lost_rows| {
            let mut rows = self.rows.clone();
            rows.retain(|row| has_lost_rows || !row.may_be_lost);
            let in_rows = statements_in(&rows).into_iter().map(|one| one.0);
            let said = in_rows.chain(self.direct.iter().cloned());
            offer.is_sent(&Vec::from_iter(said.filter(&counts)))
        });
        with_all.filter(|_| with_all == with_kept)
    }

    async fn play(&mut self, step: Step) {
        let began = self.cluster.now();
        self.times.push(began);
        // Only rows can have equal times.
        tokio::time::sleep(Duration::from_secs(1)).await;
        match step {
            Step::Member { account, agrees } => {
                self.members.retain(|row| row.0 != account);
                self.members.push((account, agrees, began));
                self.export();
            }
            Step::Night { is_touched } => {
                for row in self.members.iter_mut().filter(|_| is_touched) {
                    row.2 = began;
                }
                self.export();
            }
            Step::OldExport { age } => {
                let old = self.exports.iter().nth_back(age + 1).cloned();
                self.load(MEMBERS, &old.unwrap_or_default());
            }
            Step::Order {
                account,
                agrees,
                age,
            } => {
                let time = self.times[self.times.len().saturating_sub(age + 1)];
                self.load(ORDERS, &[(account, agrees, time)]);
            }
            Step::Signup { account, agrees } => {
                self.load(SIGNUPS, &[(account, agrees, self.cluster.now())]);
            }
            Step::Link {
                account,
                channel,
                scope,
            } => self.unsubscribe(account, channel, scope).await,
            Step::Stop { account, channel } => self.reply_stop(account, channel).await,
            Step::Set(change) => self.set(change).await,
            Step::LiftColumns { account } => self.lift_columns(account).await,
            Step::LiftOptOuts { account, channel } => self.lift_opt_outs(account, channel).await,
            Step::AddChannel(channel) => self.add_channel(channel).await,
            Step::Merge { loser, survivor } => {
                self.cluster.people().merge(loser, survivor);
                let loser = self.survivor(loser);
                self.survivors[loser as usize] = self.survivor(survivor);
            }
            Step::Unmerge { account } => {
                let mut accounts = (account..ACCOUNTS).chain(0..account);
                if let Some(loser) = accounts.find(|&one| self.survivor(one) != one) {
                    self.cluster.people().unmerge(loser);
                    self.survivors[loser as usize] = loser;
                }
            }
            Step::NewNumber { account, number } => {
                if !self.numbers.contains(&number) {
                    let person = self.survivor(account);
                    self.numbers[person as usize] = number;
                    self.cluster
                        .people()
                        .set_text(person, "phone", &phone(number));
                }
            }
            Step::Undo { age } => self.undo(age).await,
            Step::Backup => self.back_up(),
            Step::Restore => self.restore(),
            Step::Restart => self.cluster.restart(),
        }
        // The background tasks read the new rows, and find who has an address.
        tokio::time::sleep(Duration::from_secs(5)).await;
    }

    async fn add_channel(&mut self, channel: &'static str) {
        if self.channels.contains(&channel) {
            return;
        }
        let document = match scope_of(channel) {
            Scope::Sms => json!({"medium": "sms", "address": "phone"}),
            Scope::Email => json!({"medium": "email"}),
            Scope::Channel("feed") => json!({"address": null}),
            _ => json!({"address": "phone"}),
        };
        self.cluster.channel(channel, document).await;
        self.channels.push(channel);
    }

    fn export(&mut self) {
        self.exports.push(self.members.clone());
        self.load(MEMBERS, &self.members.clone());
    }

    fn load(&mut self, table: &'static str, rows: &[(u32, bool, i64)]) {
        if rows.is_empty() {
            return;
        }
        let load = self.loads.len();
        let arrived = self.cluster.now();
        let mut stored = Vec::new();
        for &(account, agrees, time) in rows {
            let scope = self.scope_of_table(table);
            self.rows.push(Row {
                table,
                scope,
                account,
                agrees,
                time,
                load,
                may_be_lost: false,
            });
            let time_if = |is_set| {
                if is_set {
                    Value::Timestamp(time)
                } else {
                    Value::Null
                }
            };
            stored.push(ConsentRow {
                holder: Some(oneid(account)),
                origin: Some(oneid(account)),
                accounts: vec![u64::from(account) + 10],
                key: if table == ORDERS { load as u64 + 1 } else { 0 },
                value: Value::Text(if agrees { "yes" } else { "no" }.to_owned()),
                rank: time_if(table != SIGNUPS),
                occurred: time_if(table == ORDERS),
                is_versioned: table == MEMBERS,
                seq: 0,
                arrived,
            });
        }
        let rows = self.cluster.people().consent.append(table, arrived, stored);
        self.loads.push(Some(rows));
    }

    async fn undo(&mut self, age: usize) {
        let Some(load) = self.loads.len().checked_sub(age + 1) else {
            return;
        };
        let Some(rows) = self.loads[load].take() else {
            return;
        };
        let engine = self.cluster.engine();
        engine.record_column_refusals(None).await.unwrap();
        self.cluster.people().consent.undo(&rows);
        self.rows.retain(|row| row.load != load || !row.agrees);
        // The rules do not say whether a restore reverses an undo.
        self.backup = None;
    }

    fn back_up(&mut self) {
        let records = self.cluster.records().into_iter();
        let progress = records.filter(|(key, _)| key.starts_with(PROGRESS));
        let tables = self.cluster.people().consent.clone();
        self.backup = Some(Backup {
            progress: progress.collect(),
            tables,
            loads: self.loads.len(),
        });
    }

    /// The rows return to the backup. Refusals are kept, and the agreements that answer them.
    fn restore(&mut self) {
        let Some(backup) = &self.backup else { return };
        let records = self.cluster.records().into_iter();
        let kept = records.filter(|(key, _)| !key.starts_with(PROGRESS));
        let restored = kept.chain(backup.progress.clone()).collect();
        self.cluster.state().node.catalog.records = restored;
        self.cluster.people().consent = backup.tables.clone();
        self.cluster.state().cluster_id += 1;
        self.cluster.restart();
        self.loads[backup.loads..].fill(None);
        let refusals = self.rows.iter().filter(|row| !row.agrees);
        let refusers = BTreeSet::from_iter(refusals.map(|row| row.account));
        for row in self.rows.iter_mut().filter(|row| row.load >= backup.loads) {
            let answers = |one: &Statement| {
                one.kind == Kind::OptOut
                    && one.time < row.time
                    && one.speakers == BTreeSet::from([row.account])
            };
            let ends_opt_out = row.table == ORDERS && self.direct.iter().any(answers);
            row.may_be_lost |= !refusers.contains(&row.account) && !ends_opt_out;
        }
    }

    async fn unsubscribe(&mut self, account: u32, channel: &'static str, scope: UnsubscribeScope) {
        let Some((offer, token)) = self.inbox.get(&(account, channel)) else {
            return;
        };
        let mut refusal = answer(offer, Kind::OptOut, self.cluster.now());
        if !matches!(scope, UnsubscribeScope::Topic) {
            refusal.topic = None;
        }
        if matches!(scope, UnsubscribeScope::Everything) {
            refusal.scope = Scope::All;
        }
        self.direct.push(refusal);
        self.cluster
            .engine()
            .unsubscribe(token, scope)
            .await
            .unwrap();
    }

    async fn reply_stop(&mut self, account: u32, channel: &'static str) {
        if !self.channels.contains(&channel) {
            return;
        }
        let offer = self.offer(account, channel, None);
        self.direct
            .push(answer(&offer, Kind::Stop, self.cluster.now()));
        let address = offer.address.unwrap();
        self.cluster
            .service()
            .events
            .push(CallbackEvent::OptOut { address });
        let engine = self.cluster.engine();
        engine
            .receive_callback(channel, &Callback::default())
            .await
            .unwrap();
    }

    async fn set(&mut self, change: Change) {
        if !self.channels.contains(&change.channel) {
            return;
        }
        let offer = self.offer(change.account, change.channel, change.topic);
        let (consent, kind) = match (change.agrees, change.source) {
            (true, Source::Import) if !change.overrides => (Consent::OptedIn, Kind::ListedOptIn),
            (true, _) => (Consent::OptedIn, Kind::OptIn),
            (false, Source::Api | Source::Reply) => (Consent::OptedOut, Kind::Stop),
            (false, _) => (Consent::OptedOut, Kind::OptOut),
        };
        let mut statement = answer(&offer, kind, self.cluster.now());
        statement.names_person = change.names_person;
        self.direct.push(statement);
        let request = ConsentChange {
            consent,
            source: change.source,
            topic: change.topic.unwrap_or_default(),
            overrides: change.overrides.then_some("agreed in the store"),
        };
        let person = oneid(self.survivor(change.account));
        let people = Vec::from_iter(change.names_person.then_some(person));
        let addresses = Vec::from_iter(offer.address.filter(|_| !change.names_person));
        let engine = self.cluster.engine();
        let recorded = engine.change_consent("", change.channel, request, &addresses, &people);
        recorded.await.unwrap();
    }

    /// Whether a person's refusal still stops anything. `None`: the rules allow both.
    fn is_in_effect(&self, account: u32, refusal: &Statement) -> Option<bool> {
        let offer = Offer {
            address: refusal.address.clone(),
            scope: refusal.scope,
            needs_agreement: false,
            ..self.offer(account, "feed", refusal.topic)
        };
        let is_sent = self.expected(&offer, |one| !one.refuses() || one == refusal);
        is_sent.map(|is_sent| !is_sent)
    }

    async fn lift_columns(&mut self, account: u32) {
        let person = self.survivor(account);
        let mut lifted = BTreeSet::new();
        for (statement, rows) in statements_in(&self.rows) {
            if statement.refuses() && self.survivor(self.rows[rows[0]].account) == person {
                match self.is_in_effect(account, &statement) {
                    Some(true) => lifted.extend(rows),
                    Some(false) => {}
                    None => return,
                }
            }
        }
        for at in lifted.into_iter().rev() {
            self.rows.remove(at);
        }
        let engine = self.cluster.engine();
        engine
            .lift_column_refusals(LIFT, &[oneid(person)])
            .await
            .unwrap();
    }

    /// Staff lift an opt-out that they have just recorded by mistake, if it is the only one.
    async fn lift_opt_outs(&mut self, account: u32, channel: &'static str) {
        let offer = self.offer(account, channel, None);
        let concerns_her =
            |one: &Statement| offer.is_hers(one, false) || one.address == offer.address;
        let has_others = self
            .direct
            .iter()
            .any(|one| one.refuses() && concerns_her(one));
        if has_others || !self.channels.contains(&channel) {
            return;
        }
        let addresses = Vec::from_iter(offer.address);
        let mistake = ConsentChange {
            consent: Consent::OptedOut,
            source: Source::Staff,
            topic: "",
            overrides: None,
        };
        let engine = self.cluster.engine();
        engine
            .change_consent("", channel, mistake, &addresses, &[])
            .await
            .unwrap();
        tokio::time::sleep(Duration::from_secs(5)).await;
        engine
            .lift_opt_outs(LIFT, channel, &addresses, &[])
            .await
            .unwrap();
    }

    async fn send(&mut self, channel: &'static str, topic: Topic) -> Result<(), String> {
        let content = json!({"text": "{{ unsubscribe_url }}"});
        let spec = json!({"channel": channel, "topic": topic, "content": content});
        self.cluster
            .finished(&self.cluster.deliver(spec).await)
            .await;
        let received = std::mem::take(&mut self.cluster.service().received);
        for person in (0..ACCOUNTS).filter(|&one| self.survivors[one as usize] == one) {
            let offer = self.offer(person, channel, topic);
            let message = received.iter().find(|one| one.1.oneid == oneid(person));
            let expected = self.expected(&offer, |_| true);
            *self.expectations.entry(expected).or_default() += 1;
            if expected == Some(message.is_none()) {
                let fault = if message.is_some() {
                    "must not get"
                } else {
                    "must get"
                };
                return Err(format!(
                    "{person} {fault} a message on {channel}, topic {topic:?}"
                ));
            }
            if let Some((_, message)) = message {
                let token = message.content.text("text").rsplit('/').next().unwrap();
                self.inbox
                    .insert((person, channel), (offer, token.to_owned()));
            }
        }
        Ok(())
    }
}

/// An error has the position of the step after which the engine and the model differ.
#[tokio::main(flavor = "current_thread", start_paused = true)]
pub(super) async fn compare(history: &History) -> Result<Expectations, (usize, String)> {
    let mut shop = Shop::open(history).await;
    for (position, &(step, sends)) in history.steps.iter().enumerate() {
        shop.play(step).await;
        let Some(topic) = sends else { continue };
        for channel in shop.channels.clone() {
            let sent = shop.send(channel, topic).await;
            sent.map_err(|fault| (position, fault))?;
        }
    }
    Ok(shop.expectations)
}
