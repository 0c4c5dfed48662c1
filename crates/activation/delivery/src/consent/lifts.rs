//! Lifts: a user declares that refusals were recorded by mistake.

use std::collections::BTreeSet;

use tagma_core::{OneId, RowSeq, message, schema::Name};

use super::{
    Choice, ConsentColumn, ConsentRules, Contact, LoadRows, Source, Statement, Subject,
    changes::usable_addresses,
    check_request_size,
    rule::{Said, Standing},
};
use crate::{ConsentCounts, Engine, Error, Result, storage::AddressHash};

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

    /// The accounts with a selected refusal in effect, each with its standing.
    fn refusing_accounts(
        &self,
        selection: RowSelection<'_>,
    ) -> impl Iterator<Item = (AddressHash, Standing)> {
        let mut keys = self.record.keys(|one| selection.has_place_of(one));
        keys.retain(|key| self.record.get(*key).iter().any(|it| selection.has(it)));
        let accounts = keys
            .into_iter()
            .map(|key| (key, self.standing_of_account(key)));
        accounts.filter(move |(key, standing)| {
            let mut own = standing.all.iter().filter(|one| one.key == *key);
            own.any(|one| selection.has(&one.statement) && standing.holds(one, None))
        })
    }
}

/// Some statements of rows.
#[derive(Clone, Copy)]
pub enum RowSelection<'a> {
    /// Those of `TABLE.COLUMN`.
    Column(&'a str),
    /// Those that came with a load into a table.
    Load(&'a Name, &'a LoadRows),
}

impl RowSelection<'_> {
    fn has_place_of(self, statement: &Statement) -> bool {
        let has_place = match self {
            Self::Column(scope) => *statement.place == *scope,
            Self::Load(table, _) => statement.place.split('.').next() == Some(table.as_str()),
        };
        has_place && statement.is_row()
    }

    fn has(self, statement: &Statement) -> bool {
        let is_of_other_load = matches!(self, Self::Load(_, load) if !load.contains(statement));
        self.has_place_of(statement) && !is_of_other_load
    }
}

impl Engine {
    /// The number of accounts that have a selected refusal in effect.
    #[tagma_macros::boxed]
    pub async fn refusing_accounts(&self, selection: RowSelection<'_>) -> Result<u64> {
        let rules = self.consent_rules(Contact::anywhere(true)).await?;
        Ok(rules.refusing_accounts(selection).count() as u64)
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
        checked_reason(lift.reason)?;
        check_request_size(&[], people)?;
        let rules = self.consent_rules(Contact::anywhere(true)).await?;
        let people = self.existing_people(lift.author, people).await?;
        let mut subjects = self.subjects(&rules, &people).await?;
        let standings = rules.standings(&mut subjects).await?;
        let statement = self.lift_statement(&rules, lift);
        let mut lifted = BTreeSet::new();
        for standing in &standings {
            lifted.extend(rules.lift(&statement, standing, |one| one.statement.is_row()));
        }
        self.finish_lift(&rules, lifted.len(), &people).await
    }

    /// Lifts the refusals of a load, or all those of a column that was bound by mistake, and is no
    /// longer.
    #[tagma_macros::boxed]
    pub async fn lift_rows(
        &self,
        lift: Lift<'_>,
        selection: RowSelection<'_>,
    ) -> Result<ConsentCounts> {
        checked_reason(lift.reason)?;
        let former = ConsentColumn::former(&self.host.node().catalog())?;
        match selection {
            RowSelection::Load(table, _) => self.record_column_refusals(Some(table)).await?,
            RowSelection::Column(scope) if former.iter().any(|one| one.scope() == scope) => {}
            RowSelection::Column(column) => {
                return Err(Error::invalid(message!(
                    "lift_needs_unbound_column",
                    "`{column}` is still bound, or never was: all refusals of a column can be \
                     lifted only after `tagma consent unbind`",
                    column
                )));
            }
        }
        let rules = self.consent_rules(Contact::anywhere(true)).await?;
        let statement = self.lift_statement(&rules, lift);
        let mut accounts = 0;
        let mut people = Vec::new();
        for (key, standing) in rules.refusing_accounts(selection) {
            let is_selected = |one: &Said| one.key == key && selection.has(&one.statement);
            accounts += rules.lift(&statement, &standing, is_selected).len();
            let own = standing.all.iter().filter(|one| one.key == key);
            people.extend(own.filter_map(|one| one.statement.person));
        }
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
        let people = self.existing_people("", people).await?;
        let refusing = self.refusing_at(Contact::anywhere(true), &people, &[]);
        let without_consent = refusing.await?.len() as u64;
        Ok(ConsentCounts {
            recorded: accounts as u64,
            without_consent,
            ..ConsentCounts::default()
        })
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
        checked_reason(lift.reason)?;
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
