//! `ConsentRules`: collects what the record and the bound columns say about people, for the rule.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    hash::{BuildHasher, BuildHasherDefault, DefaultHasher},
    sync::Arc,
};

use tagma_core::{ErrorKind, OneId, catalog::SAFE_DEFAULTS_LEVEL};

use super::{
    Choice, ConsentColumn, Contact, Medium, Record, Statement, Subject,
    rule::{Said, Standing},
    statement::Rank,
    sweep::Recorder,
};
use crate::{
    Engine, Error, READ_PEOPLE_MAX, Result, channel::hash_text, delivery::LatestRestore,
    storage::AddressHash,
};

/// The record and the bindings, for one kind of contact.
#[derive(Clone)]
pub(crate) struct ConsentRules {
    pub(super) record: Arc<Record>,
    pub(crate) contact: Contact,
    /// The bound and the former columns.
    pub(super) columns: Vec<ConsentColumn>,
    scopes: Vec<String>,
    /// For each, whether its table declares a time or a version. 0.5.0 knows no other.
    is_dated: Vec<bool>,
    /// The vendors' accounts whose opt-outs apply, if the record has any.
    vendor_accounts: Vec<String>,
    /// As [`Standing::is_separate`].
    pub(super) is_separate: bool,
    restore: Option<LatestRestore>,
}

impl Engine {
    pub(crate) async fn consent_rules(&self, contact: Contact) -> Result<ConsentRules> {
        let record = self.consent_record().await?;
        let catalog = self.host.node().catalog();
        let columns = ConsentColumn::enforced(&catalog)?;
        let is_dated = |column: &ConsentColumn| {
            let table = catalog.table_at(column.table.as_str(), catalog.applied);
            table.is_none_or(|one| one.version.is_some() || one.time.is_some())
        };
        let mut vendor_accounts = Vec::new();
        if record.channels().iter().any(|one| one.name.is_empty()) {
            for view in self.list_channels()? {
                let name = view.document.name.as_str();
                if contact.channel.is_empty() || contact.channel == name {
                    let channel = self.open_channel(name).ok();
                    vendor_accounts.extend(channel.and_then(|one| one.client.account()));
                }
            }
        }
        Ok(ConsentRules {
            record,
            contact,
            is_dated: columns.iter().map(is_dated).collect(),
            scopes: columns.iter().map(ConsentColumn::scope).collect(),
            columns,
            vendor_accounts,
            is_separate: self.host.feature_level() < SAFE_DEFAULTS_LEVEL,
            restore: LatestRestore::of(&catalog)?,
        })
    }
}

impl ConsentRules {
    /// Whether there is neither a binding nor a statement.
    pub(super) fn is_empty(&self) -> bool {
        self.columns.is_empty() && self.record.log.values().kinds().next().is_none()
    }

    /// The keys under which the channels have stored a subject's addresses, each with its address.
    fn address_keys(&self, subject: &Subject) -> Vec<(AddressHash, Option<usize>)> {
        let own = &self.contact;
        let mut keys = Vec::new();
        let channels = self.record.channels();
        for (index, address) in subject.addresses.iter().enumerate() {
            for channel in channels.iter() {
                let key = |text: &str| (hash_text(&channel.hash_key, text), Some(index));
                if channel.name.is_empty() {
                    let accounts = self.vendor_accounts.iter();
                    keys.extend(accounts.map(|one| key(&format!("{one}\n{}", address.text))));
                } else if channel.medium.is_none_or(|it| it.covers(own.medium))
                    || own.medium == Medium::Call
                    || *channel.name == own.channel
                {
                    keys.extend(address.spellings().map(key));
                }
            }
        }
        keys
    }

    /// Judges a statement of a row by the current binding of its column.
    fn apply_binding(&self, said: &mut Said) {
        let one = &mut said.statement;
        let Some(index) = self.scopes.iter().position(|scope| **scope == *one.place) else {
            one.is_lifted |= one.is_row();
            return;
        };
        let column = &self.columns[index];
        if one.is_row() {
            one.choice = column.choice(&one.value);
        }
        if self.is_separate && !self.is_dated[index] {
            one.rank = Rank::Unknown;
        }
        // A column that is no longer bound may never have meant consent.
        let is_doubted = column.is_ignored && one.choice == Choice::Agreed;
        one.medium = (!is_doubted).then_some(column.medium);
        if !column.topic.is_empty() {
            one.topic = column.topic.as_str().into();
        }
        said.latest_row = column.latest_row;
    }

    /// What the record has now, and the subject's values that it lacks.
    pub(super) fn standing(&self, subject: &Subject) -> Standing {
        let mut keys = self.address_keys(subject);
        keys.extend(subject.accounts.iter().map(|key| (*key, None)));
        let matched = keys.len();
        let histories = self.record.log.values();
        let own = subject
            .oneids
            .iter()
            .flat_map(|one| histories.keys_of(*one));
        keys.extend(own.map(|key| (key, None)));
        let mut all: Vec<Said> = Vec::new();
        let said = |key, statement: Statement, address: Option<usize>| {
            let mut channels = subject.phone_channels.iter();
            let mut said = Said {
                key,
                stops_calls: statement.is_opt_out()
                    && channels.any(|one| **one == *statement.place),
                is_own: statement
                    .person
                    .is_some_and(|one| subject.oneids.contains(&one)),
                statement,
                latest_row: false,
                address,
                is_current: address.is_some_and(|index| subject.addresses[index].is_current),
            };
            self.apply_binding(&mut said);
            said
        };
        for (index, &(key, address)) in keys.iter().enumerate() {
            if keys[..index].iter().all(|earlier| earlier.0 != key) {
                let statements = histories.get(key).unwrap_or_default().statements;
                let found = statements.into_iter().map(|one| said(key, one, address));
                all.extend(found.filter(|one| index < matched || one.is_own));
            }
        }
        for value in &subject.values {
            let is_recorded = |one: &Said| {
                let one = &one.statement;
                (&one.place, one.choice) == (&value.place, value.choice)
                    && (one.choice == Choice::Refused || !one.is_undone)
            };
            if !all.iter().any(is_recorded) {
                all.push(said(AddressHash::default(), value.clone(), None));
            }
        }
        Standing {
            all,
            has_person: !subject.oneids.is_empty(),
            is_separate: self.is_separate,
            restore: self.restore,
        }
    }

    /// The standing of an account's people, without what their other OneIDs have said.
    pub(super) fn standing_of_account(&self, key: AddressHash) -> Standing {
        let people = self
            .record
            .get(key)
            .into_iter()
            .filter_map(|one| one.person);
        self.standing(&Subject {
            oneids: Vec::from_iter(BTreeSet::from_iter(people)),
            accounts: vec![key],
            ..Subject::default()
        })
    }

    /// The people whom consent forbids to contact, each with the reason. It fails if a bound column
    /// cannot be read.
    pub(crate) async fn refusing(
        &self,
        mut people: Vec<Subject>,
    ) -> Result<HashMap<OneId, &'static str>> {
        let standings = self.standings(&mut people).await?;
        let reasons = standings
            .iter()
            .map(|one| one.decide(&self.contact, &self.columns));
        let found = people.iter().zip(reasons);
        let found = found.filter_map(|(person, reason)| Some((person.oneids[0], reason?)));
        Ok(found.collect())
    }

    /// The complete standing of each person, for which the record is made current.
    pub(super) async fn standings(&self, people: &mut [Subject]) -> Result<Vec<Standing>> {
        let host = &*self.record.host;
        let mut columns = Vec::from_iter(&self.columns);
        columns.retain(|one| !one.is_ignored && self.contact.obeys(one) && !people.is_empty());
        let catalog = host.node().catalog();
        columns.retain(|one| host.consent().version(one).is_some() || one.is_missed(&catalog));
        for column in &columns {
            self.read_column(column, people).await?;
        }
        let mut standings = self.assign(people).await?;
        let mut outdated = BTreeSet::new();
        for column in columns {
            let mut oneids = BTreeSet::new();
            for (index, (person, standing)) in people.iter().zip(&standings).enumerate() {
                if self.may_lack_agreement(person, standing, column) {
                    oneids.extend(&person.oneids);
                    outdated.insert(index);
                }
            }
            Recorder::new(&self.record, column)
                .complete(&oneids)
                .await?;
        }
        for index in outdated {
            let person = &people[index];
            standings[index] = self.standing(person);
            if person.oneids.len() > 1 {
                let mut changes = self.record.changes.lock();
                changes.completed.insert(self.completion(person));
            }
        }
        Ok(standings)
    }

    /// Identifies a merged person's OneIDs, and the columns that are read for them.
    fn completion(&self, person: &Subject) -> u64 {
        let columns = self.columns.iter().zip(&self.scopes);
        let read = columns.filter(|one| !one.0.is_ignored && self.contact.obeys(one.0));
        let key = (&person.oneids, Vec::from_iter(read.map(|one| one.1)));
        BuildHasherDefault::<DefaultHasher>::default().hash_one(key)
    }

    /// Whether a column can have an agreement that ends a refusal, and that the sweep passed before
    /// the refusal arrived, or before a merge made them one person's.
    fn may_lack_agreement(
        &self,
        person: &Subject,
        standing: &Standing,
        column: &ConsentColumn,
    ) -> bool {
        let can_end = |one: &&Said| !one.statement.source.needs_opt_in() && one.refuses();
        let mut refusals = standing.all.iter().filter(can_end).peekable();
        if refusals.peek().is_none() {
            return false;
        }
        let is_unrecorded = |one: &Said| {
            one.key == AddressHash::default()
                && one.agrees()
                && *one.statement.place == column.scope()
        };
        let changes = &self.record.changes;
        let is_completed = || changes.lock().completed.contains(&self.completion(person));
        (person.oneids.len() > 1 && !is_completed())
            || (refusals.any(|one| one.statement.is_row())
                && standing.all.iter().any(is_unrecorded))
    }

    async fn read_column(&self, column: &ConsentColumn, people: &mut [Subject]) -> Result<()> {
        let host = &*self.record.host;
        let oneids = Vec::from_iter(people.iter().map(|one| one.oneids[0]));
        // The values are read first, so that the record is at least as new as they are.
        let values = host.consent().current_values(column, &oneids).await;
        let values = values.map_err(|error| match error.kind() {
            ErrorKind::NotFound => Error::invalid(column.missing()),
            _ => error,
        })?;
        let blank = Statement {
            place: column.scope().into(),
            recorded: host.now(),
            ..Statement::default()
        };
        let all = BTreeSet::from_iter(people.iter().flat_map(|one| &one.oneids).copied());
        let recorder = Recorder::new(&self.record, column);
        recorder.update(&all).await?;
        let values = Vec::from_iter(values.iter().map(ConsentColumn::normalize));
        // A blank or a missing row does not take back the agreement that a column requires.
        let mut past = BTreeMap::new();
        if !column.blank_agrees && !self.is_separate {
            let without_value = people.iter().zip(&values).filter(|one| one.1.is_none());
            let without_value = Vec::from_iter(without_value.map(|one| one.0));
            past = recorder.past_agreements(&without_value).await?;
        }
        for (person, value) in people.iter_mut().zip(values) {
            let earlier = || person.oneids.iter().find_map(|one| past.get(one)).cloned();
            let value = value.map(Arc::<str>::from).or_else(earlier);
            person.values.extend(value.map(|value| Statement {
                choice: column.choice(&value),
                person: Some(person.oneids[0]),
                value,
                ..blank.clone()
            }));
        }
        Ok(())
    }

    /// Gives people the statements of their accounts and addresses that have no living person, and
    /// returns their standings. An address can refuse before its person is loaded, and an account
    /// can return under another OneID.
    pub(super) async fn assign(&self, people: &mut [Subject]) -> Result<Vec<Standing>> {
        let host = &*self.record.host;
        if self.contact.obeys_columns() && self.record.log.values().kinds().any(Statement::is_row) {
            let oneids = Vec::from_iter(people.iter().map(|one| one.oneids[0]));
            let accounts = host.consent().accounts(&oneids).await?;
            for (person, accounts) in people.iter_mut().zip(accounts) {
                person.accounts = accounts.into_iter().map(AddressHash::from).collect();
            }
        }
        let mut standings = Vec::from_iter(people.iter().map(|one| self.standing(one)));
        let foreign = standings.iter().flat_map(|one| &one.all);
        let foreign = foreign.filter(|one| !one.is_own);
        let foreign = BTreeSet::from_iter(foreign.filter_map(|one| one.statement.person));
        let mut removed = BTreeSet::new();
        for chunk in Vec::from_iter(foreign).chunks(READ_PEOPLE_MAX) {
            let survivors = chunk.iter().zip(host.survivors(chunk).await?);
            removed.extend(survivors.filter(|one| one.1.is_none()).map(|one| *one.0));
        }
        let is_orphan = |one: &Statement| one.person.is_none_or(|it| removed.contains(&it));
        for (person, standing) in people.iter().zip(&mut standings) {
            let orphans = standing.all.iter().filter(|one| is_orphan(&one.statement));
            let mut has_changed = false;
            for said in orphans {
                has_changed |= self.give(said, standing, person.oneids[0], is_orphan);
            }
            if has_changed {
                *standing = self.standing(person);
            }
        }
        Ok(standings)
    }

    /// Gives a person a statement that has no living one, if it matters, and the others of its key.
    fn give(
        &self,
        said: &Said,
        standing: &Standing,
        person: OneId,
        is_orphan: impl Fn(&Statement) -> bool,
    ) -> bool {
        let is_row = said.statement.is_row();
        let is_removed = said.statement.person.is_some();
        let is_opt_in = said.is_current && said.statement.is_explicit_opt_in();
        if !(is_row || is_removed || is_opt_in || standing.holds(said, None)) {
            return false;
        }
        // An opt-in of a former address is its next user's. So is one that follows the person's own
        // refusal there, and was not recorded as theirs.
        let takes_opt_ins =
            is_row || ((is_removed || said.is_current) && !standing.has_own_opt_out_at(said));
        self.record.change_each(said.key, |one| {
            if is_orphan(one) && (takes_opt_ins || one.choice != Choice::Agreed) {
                one.person = Some(person);
                one.is_inferred = !one.is_in_column();
            }
        })
    }
}
