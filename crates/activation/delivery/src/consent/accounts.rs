//! Who refuses in a bound column, and lifting the refusals that were loaded by mistake.

use std::{
    collections::{BTreeMap, HashSet},
    sync::Arc,
};

use tagma_core::{
    ErrorKind, OneId, RowSeq, ShardId, Value, catalog::CONSENT_LEVEL, message, schema::Name,
};

use super::{
    Choice, ConsentColumn, History, LoadRows, Medium, Record, Scope, Source, Statement,
    StatementView, sweep::Recorder,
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

/// A person's consent in one column.
pub(super) struct Standing {
    agrees: bool,
    /// The person's keys in the column's record.
    keys: Vec<AddressHash>,
}

impl ConsentColumn {
    /// Whether a person with this newest value and these histories may get marketing.
    /// `expires`: whether the table has had a maximum age.
    fn allows(&self, current: Option<&str>, histories: &[History], expires: bool) -> bool {
        let any = |holds: &dyn Fn(&History) -> bool| histories.iter().any(holds);
        let is_refused = any(&|one| one.refusals(Some(self)).next().is_some());
        if self.is_ignored {
            return !is_refused;
        }
        // A list of opt-outs whose newest version counts no longer has the person, unless Tagma
        // itself may have removed the row.
        if current.is_none() && self.latest_row && self.blank_agrees && !expires {
            return !any(&|one| one.has_kept_refusal(self));
        }
        if is_refused {
            return false;
        }
        match current.map(|value| self.choice(value)) {
            None => self.blank_agrees,
            Some(Choice::Agreed) => true,
            // After a lift, what was true before the mistake counts.
            Some(_) => {
                any(&History::is_lifted)
                    && (self.blank_agrees || any(&|one| one.has_agreed(Some(self))))
            }
        }
    }
}

impl Engine {
    /// Those of `people` who must get no marketing on a channel of this medium, by the bound
    /// columns. It fails if one of them cannot be read.
    #[tagma_macros::boxed]
    pub async fn refusing(&self, medium: Medium, people: &[OneId]) -> Result<HashSet<OneId>> {
        let mut columns = ConsentColumn::enforced(&self.host.node().catalog())?;
        columns.retain(|column| column.medium.covers(medium));
        self.refusing_in(&columns, people).await
    }

    async fn refusing_in(
        &self,
        columns: &[ConsentColumn],
        people: &[OneId],
    ) -> Result<HashSet<OneId>> {
        let mut found = HashSet::new();
        for column in columns {
            for chunk in people.chunks(READ_PEOPLE_MAX) {
                let (_, standings) = self.standings(column, chunk).await?;
                let refusing = chunk.iter().zip(standings).filter(|one| !one.1.agrees);
                found.extend(refusing.map(|(person, _)| *person));
            }
        }
        Ok(found)
    }

    /// Those of `people` whom a send would skip as refusing, in any medium. Unlike the table of
    /// consent, it also finds refusals that have not been assigned to their people.
    #[tagma_macros::boxed]
    pub async fn refusing_anywhere(
        &self,
        people: &[OneId],
        is_marketing: bool,
    ) -> Result<Vec<OneId>> {
        let mut found = self.opted_out_anywhere(people, is_marketing).await?;
        if is_marketing {
            let columns = ConsentColumn::enforced(&self.host.node().catalog())?;
            found.extend(self.refusing_in(&columns, people).await?);
        }
        Ok(found)
    }

    pub(super) async fn standings(
        &self,
        column: &ConsentColumn,
        people: &[OneId],
    ) -> Result<(Arc<Record>, Vec<Standing>)> {
        let host = &*self.host;
        let record = self.consent_record(&column.scope()).await?;
        // The values are read first, so that the record is at least as new as they are.
        let current = if column.is_ignored {
            Ok(vec![Value::Null; people.len()])
        } else {
            host.consent().current_values(column, people).await
        };
        let current = current.map_err(|error| match error.kind() {
            ErrorKind::NotFound => Error::invalid(column.missing()),
            _ => error,
        })?;
        let aliases = host.aliases(people).await?;
        let recorder = Recorder {
            host,
            column,
            record: &record,
        };
        let oneids = Vec::from_iter(people.iter().chain(aliases.iter().flatten()).copied());
        if !column.is_ignored {
            recorder.update(oneids).await?;
        }
        let keys = self.keys_in(&record, people, &aliases).await?;
        let expires = host
            .node()
            .catalog()
            .row_cutoffs
            .contains_key(&column.table);
        let standings = keys.into_iter().zip(&current).map(|(keys, current)| {
            let histories = keys
                .iter()
                .filter_map(|key| record.read(*key, History::clone));
            let current = ConsentColumn::normalize(current);
            Standing {
                agrees: column.allows(current.as_deref(), &Vec::from_iter(histories), expires),
                keys,
            }
        });
        let standings = Vec::from_iter(standings);
        Ok((record, standings))
    }

    /// Each person's keys: their identifiers, and the accounts that they had before an undo.
    async fn keys_in(
        &self,
        record: &Record,
        people: &[OneId],
        aliases: &[Vec<OneId>],
    ) -> Result<Vec<Vec<AddressHash>>> {
        if record.log.values().is_empty() {
            return Ok(vec![Vec::new(); people.len()]);
        }
        let accounts = self.host.consent().accounts(people).await?;
        let mut all = Vec::new();
        for ((person, aliases), accounts) in people.iter().zip(aliases).zip(accounts) {
            let oneids = aliases.iter().chain([person]);
            let mut keys = Vec::from_iter(oneids.flat_map(|oneid| record.keys_of(*oneid)));
            for key in accounts.into_iter().map(AddressHash::from) {
                if !keys.contains(&key) && record.read(key, |_| ()).is_some() {
                    // The account has returned under another OneID.
                    record.change(key, Some(*person), self.host.now(), |_| ());
                    keys.push(key);
                }
            }
            all.push(keys);
        }
        Ok(all)
    }

    /// Gives the refusals that an undo or a restore has kept to the people who were created since,
    /// for the table of consent. `checked` is the number of OneIDs of each shard that are done.
    pub(super) async fn assign_kept_refusals(
        &self,
        checked: &mut BTreeMap<ShardId, u32>,
    ) -> Result<()> {
        let sizes = BTreeMap::from_iter(self.host.consent().shard_sizes());
        if sizes == *checked {
            return Ok(());
        }
        for column in &ConsentColumn::enforced(&self.host.node().catalog())? {
            let record = self.consent_record(&column.scope()).await?;
            if record.keys(|one| one.has_kept_refusal(column)).is_empty() {
                continue;
            }
            for (&shard, &size) in &sizes {
                let first = checked.get(&shard).copied().unwrap_or_default();
                let new = Vec::from_iter((first..size).map(|one| OneId::new(shard, one)));
                for chunk in new.chunks(READ_PEOPLE_MAX) {
                    let people = self.existing_people("", chunk).await?;
                    let aliases = self.host.aliases(&people).await?;
                    self.keys_in(&record, &people, &aliases).await?;
                }
            }
        }
        *checked = sizes;
        Ok(())
    }

    /// For each bound column, whether the person agrees; `None` if it cannot be read. A column that
    /// is no longer bound is listed only if the person refuses.
    #[tagma_macros::boxed]
    pub async fn marketing_consent(&self, person: OneId) -> Result<Vec<(Medium, Option<bool>)>> {
        let mut found = Vec::new();
        for column in ConsentColumn::enforced(&self.host.node().catalog())? {
            let standing = self.standings(&column, &[person]).await.ok();
            let agrees = standing.map(|(_, standings)| standings.iter().all(|one| one.agrees));
            if !column.is_ignored || agrees != Some(true) {
                found.push((column.medium, agrees));
            }
        }
        Ok(found)
    }

    pub(super) async fn column_history(
        &self,
        scope: &Scope,
        person: OneId,
    ) -> Result<Vec<StatementView>> {
        let record = self.consent_record(&scope.name).await?;
        let aliases = self.host.aliases(&[person]).await?;
        let keys = self.keys_in(&record, &[person], &aliases).await?;
        Ok(scope.history(&record, keys.concat()))
    }

    /// For each bound column with any, the number of accounts whose refusal holds although an
    /// agreement has arrived after it, because their order is unknown.
    #[tagma_macros::boxed]
    pub async fn unordered_agreements(&self) -> Result<Vec<(ConsentColumn, usize)>> {
        let mut found = Vec::new();
        for column in ConsentColumn::bound(&self.host.node().catalog())? {
            let record = self.consent_record(&column.scope()).await?;
            let is_unordered = |history: &History| {
                let last = history.statements.len().saturating_sub(1);
                history.is_unordered(last, Some(&column))
            };
            let count = record.keys(is_unordered).len();
            found.extend((count > 0).then_some((column, count)));
        }
        Ok(found)
    }

    /// The number of accounts that have a refusal in effect in a column.
    #[tagma_macros::boxed]
    pub async fn refusing_accounts(&self, column: &ConsentColumn) -> Result<usize> {
        let record = self.consent_record(&column.scope()).await?;
        let refuses = |one: &History| one.refusals(Some(column)).next().is_some();
        Ok(record.keys(refuses).len())
    }

    /// The number of accounts that have a refusal in effect which came with a load into `table`.
    #[tagma_macros::boxed]
    pub async fn refusals_of_load(&self, table: &Name, load: &LoadRows) -> Result<u64> {
        let mut accounts = HashSet::new();
        for column in ConsentColumn::enforced(&self.host.node().catalog())? {
            if column.table == *table {
                let record = self.consent_record(&column.scope()).await?;
                let has_any =
                    |one: &History| one.refusals(Some(&column)).any(|it| load.contains(it));
                accounts.extend(record.keys(has_any));
            }
        }
        Ok(accounts.len() as u64)
    }

    /// The statement that records a lift.
    pub(crate) fn lift_statement(&self, lift: Lift<'_>) -> Result<Statement> {
        Error::require_level("lift_refusal", CONSENT_LEVEL, self.host.feature_level())?;
        let reason = lift.reason.trim();
        if reason.is_empty() || reason.len() > REASON_BYTES_MAX {
            return Err(Error::invalid(message!(
                "lift_needs_reason",
                "say why the refusal is a mistake, in at most 500 bytes"
            )));
        }
        // It follows every stored row, even if this node's clock is behind the log's.
        let catalog = self.host.node().catalog();
        let now = self.host.now().max(catalog.stamp);
        Ok(Statement {
            seq: RowSeq::end_of(catalog.applied).0 - 1,
            reason: reason.into(),
            ..Statement::new(Choice::Lifted, Source::Staff, now, lift.author)
        })
    }

    /// Lifts the refusals that people have in columns. `recorded` is the number of accounts.
    #[tagma_macros::boxed]
    pub async fn lift_column_refusals(
        &self,
        lift: Lift<'_>,
        people: &[OneId],
    ) -> Result<ConsentCounts> {
        let statement = self.lift_statement(lift)?;
        crate::channel::check_request_size(&[], people)?;
        let people = self.existing_people(lift.author, people).await?;
        let columns = ConsentColumn::enforced(&self.host.node().catalog())?;
        let mut lifted = HashSet::new();
        for column in &columns {
            let (record, standings) = self.standings(column, &people).await?;
            for key in standings.into_iter().flat_map(|one| one.keys) {
                let edit = |history: &mut History| history.lift(&statement, Some(column), |_| true);
                let is_lifted = record.change(key, None, statement.recorded, edit);
                lifted.extend(is_lifted.then_some(key));
            }
            record.save(&*self.host).await?;
        }
        self.finish_lift(lifted.len(), &columns, &people).await
    }

    /// Lifts the refusals that came with a load into `table`.
    #[tagma_macros::boxed]
    pub async fn lift_load_refusals(
        &self,
        lift: Lift<'_>,
        table: &Name,
        load: &LoadRows,
    ) -> Result<ConsentCounts> {
        let statement = self.lift_statement(lift)?;
        self.record_column_refusals(Some(table)).await?;
        let mut columns = ConsentColumn::enforced(&self.host.node().catalog())?;
        columns.retain(|column| column.table == *table);
        self.lift_in(&statement, &columns, Some(load)).await
    }

    /// Lifts all refusals of a column that was bound by mistake, and is no longer.
    #[tagma_macros::boxed]
    pub async fn lift_former_refusals(&self, lift: Lift<'_>, scope: &str) -> Result<ConsentCounts> {
        let statement = self.lift_statement(lift)?;
        let mut columns = ConsentColumn::former(&self.host.node().catalog())?;
        columns.retain(|column| column.scope() == scope);
        if columns.is_empty() {
            return Err(Error::invalid(message!(
                "lift_needs_unbound_column",
                "`{column}` is still bound, or never was: all refusals of a column can be lifted \
                 only after `tagma consent unbind`",
                column = scope
            )));
        }
        self.lift_in(&statement, &columns, None).await
    }

    /// Lifts the refusals in `columns` that came with a load, or else all of them.
    async fn lift_in(
        &self,
        statement: &Statement,
        columns: &[ConsentColumn],
        load: Option<&LoadRows>,
    ) -> Result<ConsentCounts> {
        let is_selected = |one: &Statement| load.is_none_or(|load| load.contains(one));
        let mut lifted = HashSet::new();
        let mut people = Vec::new();
        for column in columns {
            let record = self.consent_record(&column.scope()).await?;
            for key in record.keys(|history| history.statements.iter().any(is_selected)) {
                let edit =
                    |history: &mut History| history.lift(statement, Some(column), is_selected);
                if record.change(key, None, statement.recorded, edit) {
                    lifted.insert(key);
                    people.extend(record.read(key, |history| history.person).flatten());
                }
            }
            record.save(&*self.host).await?;
        }
        let people = self.existing_people("", &people).await?;
        self.finish_lift(lifted.len(), columns, &people).await
    }

    /// Mirrors a lift, and counts those of `people` whom `columns` still keep from marketing.
    async fn finish_lift(
        &self,
        accounts: usize,
        columns: &[ConsentColumn],
        people: &[OneId],
    ) -> Result<ConsentCounts> {
        self.host.archive_consent().await?;
        Ok(ConsentCounts {
            recorded: accounts as u64,
            without_consent: self.refusing_in(columns, people).await?.len() as u64,
            ..ConsentCounts::default()
        })
    }

    /// The people whom `oneids` mean now, if they exist and `author` may see them.
    async fn existing_people(&self, author: &str, oneids: &[OneId]) -> Result<Vec<OneId>> {
        let people = self.visible_people(author, oneids).await?;
        Ok(people.into_iter().flatten().collect())
    }
}
