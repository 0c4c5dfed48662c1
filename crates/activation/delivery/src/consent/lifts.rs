//! Lifts: a user declares that refusals were recorded by mistake.

use std::collections::BTreeSet;

use tagma_core::{OneId, RowSeq, catalog::CONSENT_LEVEL, message, schema::Name};

use super::{
    Choice, ConsentColumn, ConsentRules, Contact, LoadRows, Source, Statement, Subject,
    changes::usable_addresses,
    check_request_size,
    rule::{Said, Standing},
};
use crate::{ConsentCounts, Engine, Error, READ_PEOPLE_MAX, Result, storage::AddressHash};

const REASON_BYTES_MAX: usize = 500;

/// A user's declaration that refusals were recorded by mistake.
#[derive(Debug, Clone, Copy)]
pub struct Lift<'a> {
    /// The user.
    pub author: &'a str,
    /// Why, for the history.
    pub reason: &'a str,
}

pub(super) fn checked_reason(reason: &str) -> Result<&str> {
    let reason = reason.trim();
    if reason.is_empty() || reason.len() > REASON_BYTES_MAX {
        return Err(Error::invalid(message!(
            "lift_needs_reason",
            "give a reason for lifting or overriding a refusal, in at most 500 bytes"
        )));
    }
    Ok(reason)
}

impl ConsentRules {
    /// Lifts the selected refusals that are in effect, except those that the customer has made in
    /// person. Returns their keys.
    fn lift(
        &self,
        lift: &Statement,
        standing: &Standing,
        is_selected: impl Fn(&Said) -> bool,
    ) -> BTreeSet<AddressHash> {
        let mut lifted = BTreeSet::new();
        for said in standing.shown().filter(|one| is_selected(one)) {
            let refusal = &said.statement;
            if refusal.source.is_first_hand() || !standing.holds(said, None) {
                continue;
            }
            let is_first = lifted.insert((said.key, &refusal.place));
            self.record.change(said.key, |history| {
                for one in &mut history.statements {
                    one.is_lifted |=
                        (&one.place, one.position) == (&refusal.place, refusal.position);
                }
                if is_first {
                    history.push(&Statement {
                        place: refusal.place.clone(),
                        medium: refusal.medium,
                        person: refusal.person,
                        is_inferred: refusal.is_inferred,
                        ..lift.clone()
                    });
                }
            });
        }
        lifted.into_iter().map(|one| one.0).collect()
    }

    /// The accounts with a refusal in effect in a selected column, which came with `load` if that
    /// is given. Each has its standing.
    fn refusing_accounts<'a>(
        &'a self,
        selection: &'a RowSelection<'_>,
    ) -> impl Iterator<Item = (AddressHash, Standing)> {
        let keys = self.record.keys(|one| selection.has_place_of(one));
        let has_row = |key: &AddressHash| self.record.get(*key).iter().any(|it| selection.has(it));
        let keys = keys.into_iter().filter(has_row);
        let accounts = keys.map(|key| (key, self.standing_of_account(key)));
        accounts.filter(|(key, standing)| {
            let mut own = standing.all.iter().filter(|one| one.key == *key);
            own.any(|one| selection.has(&one.statement) && standing.holds(one, None))
        })
    }
}

/// The rows of some columns, or only those of one load.
struct RowSelection<'a> {
    /// `TABLE.COLUMN`, or `TABLE.` for all of its columns.
    prefix: String,
    load: Option<&'a LoadRows>,
}

impl<'a> RowSelection<'a> {
    fn of_load(table: &Name, load: &'a LoadRows) -> Self {
        Self {
            prefix: format!("{table}."),
            load: Some(load),
        }
    }

    fn of_column(scope: String) -> Self {
        Self {
            prefix: scope,
            load: None,
        }
    }

    fn has_place_of(&self, statement: &Statement) -> bool {
        let column = statement.place.strip_prefix(&self.prefix);
        statement.is_row() && column.is_some_and(|rest| rest.is_empty() || self.load.is_some())
    }

    fn has(&self, statement: &Statement) -> bool {
        self.has_place_of(statement) && self.load.is_none_or(|load| load.contains(statement))
    }
}

impl Engine {
    /// The number of accounts that have a refusal in effect in a column.
    #[tagma_macros::boxed]
    pub async fn refusing_accounts(&self, column: &ConsentColumn) -> Result<usize> {
        let rules = self.consent_rules(Contact::anywhere(true)).await?;
        let selection = RowSelection::of_column(column.scope());
        Ok(rules.refusing_accounts(&selection).count())
    }

    /// The number of accounts that have a refusal in effect which came with a load into `table`.
    #[tagma_macros::boxed]
    pub async fn refusals_of_load(&self, table: &Name, load: &LoadRows) -> Result<u64> {
        let rules = self.consent_rules(Contact::anywhere(true)).await?;
        let selection = RowSelection::of_load(table, load);
        Ok(rules.refusing_accounts(&selection).count() as u64)
    }

    fn check_lift(&self, lift: Lift<'_>) -> Result<()> {
        Error::require_level("lift_refusal", CONSENT_LEVEL, self.host.feature_level())?;
        checked_reason(lift.reason).map(drop)
    }

    /// The statement that records a lift. It follows every stored row.
    fn lift_statement(&self, rules: &ConsentRules, lift: Lift<'_>) -> Statement {
        Statement {
            choice: Choice::Lifted,
            source: Source::Staff,
            recorded: rules.record.next_time(),
            seq: RowSeq::end_of(self.host.node().catalog().applied).0 - 1,
            author: lift.author.into(),
            reason: lift.reason.trim().into(),
            ..Statement::default()
        }
    }

    /// Lifts the refusals that people have in columns. `recorded` is the number of accounts.
    #[tagma_macros::boxed]
    pub async fn lift_column_refusals(
        &self,
        lift: Lift<'_>,
        people: &[OneId],
    ) -> Result<ConsentCounts> {
        self.check_lift(lift)?;
        check_request_size(&[], people)?;
        let rules = self.consent_rules(Contact::anywhere(true)).await?;
        let people = self.existing_people(lift.author, people).await?;
        let mut subjects = self.subjects(&rules, &people).await?;
        let standings = rules.standings(&*self.host, &mut subjects).await?;
        let statement = self.lift_statement(&rules, lift);
        let mut lifted = BTreeSet::new();
        for standing in &standings {
            lifted.extend(rules.lift(&statement, standing, |one| one.statement.is_row()));
        }
        self.finish_lift(&rules, lifted.len(), &people).await
    }

    /// Lifts the refusals that came with a load into `table`.
    #[tagma_macros::boxed]
    pub async fn lift_load_refusals(
        &self,
        lift: Lift<'_>,
        table: &Name,
        load: &LoadRows,
    ) -> Result<ConsentCounts> {
        self.check_lift(lift)?;
        self.record_column_refusals(Some(table)).await?;
        self.lift_rows(lift, &RowSelection::of_load(table, load))
            .await
    }

    /// Lifts all refusals of a column that was bound by mistake, and is no longer.
    #[tagma_macros::boxed]
    pub async fn lift_former_refusals(&self, lift: Lift<'_>, scope: &str) -> Result<ConsentCounts> {
        self.check_lift(lift)?;
        let columns = ConsentColumn::former(&self.host.node().catalog())?;
        if columns.iter().all(|column| column.scope() != scope) {
            return Err(Error::invalid(message!(
                "lift_needs_unbound_column",
                "`{column}` is still bound, or never was: all refusals of a column can be lifted \
                 only after `tagma consent unbind`",
                column = scope
            )));
        }
        self.lift_rows(lift, &RowSelection::of_column(scope.to_owned()))
            .await
    }

    async fn lift_rows(
        &self,
        lift: Lift<'_>,
        selection: &RowSelection<'_>,
    ) -> Result<ConsentCounts> {
        let rules = self.consent_rules(Contact::anywhere(true)).await?;
        let statement = self.lift_statement(&rules, lift);
        let mut accounts = 0;
        let mut people = BTreeSet::new();
        for (key, standing) in rules.refusing_accounts(selection) {
            let is_selected = |one: &Said| one.key == key && selection.has(&one.statement);
            accounts += rules.lift(&statement, &standing, is_selected).len();
            let own = standing.all.iter().filter(|one| one.key == key);
            people.extend(own.filter_map(|one| one.statement.person));
        }
        let people = self.existing_people("", &Vec::from_iter(people)).await?;
        self.finish_lift(&rules, accounts, &people).await
    }

    /// Saves a lift, and counts those of `people` who still get no marketing.
    async fn finish_lift(
        &self,
        rules: &ConsentRules,
        accounts: usize,
        people: &[OneId],
    ) -> Result<ConsentCounts> {
        rules.record.archive().await?;
        let mut counts = ConsentCounts {
            recorded: accounts as u64,
            ..ConsentCounts::default()
        };
        let people = Vec::from_iter(BTreeSet::from_iter(people.iter().copied()));
        for chunk in people.chunks(READ_PEOPLE_MAX) {
            let subjects = self.subjects(rules, chunk).await?;
            counts.without_consent += rules.refusing(&*self.host, subjects).await?.len() as u64;
        }
        Ok(counts)
    }

    /// Lifts the opt-outs that keep addresses and people from a channel, except those from a link,
    /// a reply or a complaint, which count as `skipped`.
    #[tagma_macros::boxed]
    pub async fn lift_opt_outs(
        &self,
        lift: Lift<'_>,
        channel: &str,
        addresses: &[String],
        people: &[OneId],
    ) -> Result<ConsentCounts> {
        self.check_lift(lift)?;
        check_request_size(addresses, people)?;
        let channel = self.open_channel(channel)?;
        let rules = self.marketing_rules(&channel).await?;
        let mut subjects: Vec<Subject> = self.subjects_on(lift.author, &channel, people).await?;
        let mut counts = ConsentCounts::default();
        let usable = usable_addresses(&channel, addresses, &mut counts);
        subjects.extend(usable.iter().map(|one| channel.subject_at(one)));
        counts.unusable = (addresses.len() + people.len() - subjects.len()) as u64;
        let statement = self.lift_statement(&rules, lift);
        let is_selected =
            |one: &Said| one.statement.is_opt_out() && rules.contact.is_subject_of(one);
        for subject in &subjects {
            let lifted = rules.lift(&statement, &rules.standing(subject), is_selected);
            if rules.has_opted_out(subject, 0) {
                counts.skipped += 1;
            } else {
                counts.recorded += u64::from(!lifted.is_empty());
                let lacks_opt_in = channel.document.require_opt_in && !rules.has_opted_in(subject);
                counts.without_consent += u64::from(lacks_opt_in);
            }
        }
        rules.record.archive().await?;
        Ok(counts)
    }

    /// Ends the pause that unclear replies of an address have caused. If they were a refusal, an
    /// opt-out takes its place.
    #[tagma_macros::boxed]
    pub async fn decide_unclear_reply(
        &self,
        author: &str,
        channel: &str,
        address: &str,
        refuses: bool,
    ) -> Result<()> {
        let channel = self.open_channel(channel)?;
        let addresses = [channel.usable_address(address)?];
        if refuses {
            let writer = self.statement_writer(channel.name(), Choice::Refused, Source::Reply);
            let mut writer = writer.await?;
            writer.statement.author = author.into();
            writer.write_addresses(&channel, &addresses).await?;
        }
        let rules = self.marketing_rules(&channel).await?;
        let standing = rules.standing(&channel.subject_at(&addresses[0]));
        let statement = self.lift_statement(&rules, Lift { author, reason: "" });
        let is_pause = |one: &Said| one.statement.source == Source::UnclearReply;
        rules.lift(&statement, &standing, is_pause);
        rules.record.archive().await
    }
}
