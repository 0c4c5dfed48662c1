//! A column that is bound as consent, stored under `consent-column/TABLE.COLUMN`.
//!
//! A binding that ends moves to `consent-unbound/TABLE.COLUMN`, where it still judges the recorded
//! refusals.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use tagma_core::{
    Message, Value,
    catalog::{Catalog, Expected, RecordChange, SAFE_DEFAULTS_LEVEL},
    message,
    schema::Name,
    time::{Zone, zone},
};

use super::{
    Choice, Medium, Proposal,
    column_name::{ColumnName, NEGATED, REFUSES},
    unbound_columns,
    wording::Wording,
};
use crate::{Engine, Error, Host, Result, codec};

const PREFIX: &str = "consent-column/";
const FORMER_PREFIX: &str = "consent-unbound/";
const VALUES_MAX: usize = 100;
const VALUE_BYTES_MAX: usize = 200;

/// The decision about a column, by a user or by its clear name and values.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConsentColumn {
    /// The table.
    pub table: Name,
    /// The column.
    pub column: Name,
    /// Whether its rows are not read: it only looks like consent, or it is no longer bound.
    pub is_ignored: bool,
    /// What it covers.
    pub medium: Medium,
    /// The topic that it covers. Empty: all marketing of the medium.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub topic: String,
    /// The values that agree, trimmed and in lower case. So do their usual spellings, and all other
    /// values refuse.
    pub agrees: BTreeSet<String>,
    /// Whether a person without a value may get marketing.
    pub blank_agrees: bool,
    /// Whether an account's newest row counts even after a refusal that is not older.
    pub latest_row: bool,
}

impl ConsentColumn {
    /// All decisions, by table and column.
    pub fn all(catalog: &Catalog) -> Result<Vec<Self>> {
        Self::under(catalog, PREFIX)
    }

    /// The last bindings of the columns that are no longer bound. Each has `is_ignored`.
    pub fn former(catalog: &Catalog) -> Result<Vec<Self>> {
        let bound = Self::bound(catalog)?;
        let mut former = Self::under(catalog, FORMER_PREFIX)?;
        // A restore or an earlier version can leave both records.
        former.retain(|old| bound.iter().all(|one| one.scope() != old.scope()));
        Ok(former)
    }

    /// Whether a column's binding has ended since an earlier table of that name was last deleted.
    pub(super) fn was_unbound(catalog: &Catalog, table: &Name, column: &Name) -> bool {
        let key = format!("{FORMER_PREFIX}{table}.{column}");
        let deleted = catalog.table_generation(table, catalog.applied);
        let former = catalog.records.get(&key);
        former.is_some_and(|record| record.revision > deleted)
    }

    /// The columns whose recorded refusals apply: the bound and the former ones.
    pub fn enforced(catalog: &Catalog) -> Result<Vec<Self>> {
        let mut columns = Self::bound(catalog)?;
        columns.extend(Self::former(catalog)?);
        Ok(columns)
    }

    fn under(catalog: &Catalog, prefix: &'static str) -> Result<Vec<Self>> {
        let records = catalog.records_under(prefix);
        let columns = records.map(|(name, record)| {
            let column = serde_json::from_str(&record.body);
            column.map_err(|_| Error::corrupt(format!("consent column `{name}` is corrupt")))
        });
        columns.collect()
    }

    /// The problem of a binding whose column has been deleted.
    pub fn missing(&self) -> Message {
        message!(
            "consent_column_missing",
            "a consent column of table `{table}` no longer exists, so no marketing is sent: \
             restore it, or remove its binding with `tagma consent unbind`",
            table = self.table
        )
    }

    /// Whether the column has been deleted, and marketing cannot be decided without it. The
    /// recorded refusals of a deleted table are enough, unless an agreement is required.
    pub fn is_missed(&self, catalog: &Catalog) -> bool {
        match catalog.table_at(self.table.as_str(), catalog.applied) {
            Some(table) => table.column(self.column.as_str()).is_none(),
            None => !self.blank_agrees,
        }
    }

    /// Why marketing is held while this is only a proposal.
    pub fn undecided(&self) -> Message {
        message!(
            "consent_undecided",
            "marketing is held because `{table}.{column}` may record consent: run `tagma consent \
             bind {table}.{column} --agrees VALUE --blank refuses|agrees`, or `tagma consent \
             unbind {table}.{column} --ignore` if it does not",
            table = self.table,
            column = self.column
        )
    }

    /// The bound columns of a table, and the proposals for its undecided columns that `is_wanted`
    /// selects by their names.
    pub fn expected_in(
        catalog: &Catalog,
        table: &Name,
        is_wanted: fn(Proposal) -> bool,
    ) -> Result<Vec<Self>> {
        let mut columns = Self::bound(catalog)?;
        let named = unbound_columns(catalog)?.into_iter();
        let named = named.filter(|(_, _, proposal)| is_wanted(*proposal));
        let usual = ["yes", "no"].map(str::to_owned);
        columns.extend(named.map(|(table, column, one)| one.binding(&table, &column, &usual)));
        columns.retain(|column| column.table == *table);
        Ok(columns)
    }

    /// The columns whose rows are read.
    pub fn bound(catalog: &Catalog) -> Result<Vec<Self>> {
        let mut columns = Self::all(catalog)?;
        columns.retain(|column| !column.is_ignored);
        Ok(columns)
    }

    /// The zone of its table's dates.
    pub fn zone(&self, catalog: &Catalog) -> Zone {
        let table = catalog.table_at(self.table.as_str(), catalog.applied);
        let own = table.and_then(|table| table.timezone.as_deref());
        zone(own.unwrap_or(catalog.zone_at(catalog.applied))).unwrap_or(Zone::UTC)
    }

    /// `TABLE.COLUMN`.
    pub fn scope(&self) -> String {
        format!("{}.{}", self.table, self.column)
    }

    /// A value as it is compared and recorded; `None` for a blank.
    pub(super) fn normalize(value: &Value) -> Option<String> {
        let text = value.to_text().trim().to_lowercase();
        // A longer text agrees with nothing, even when it is cut.
        let text = String::from_iter(text.chars().take(VALUE_BYTES_MAX + 1));
        (!value.is_null() && !text.is_empty()).then_some(text)
    }

    /// What a normalized value says.
    pub(super) fn choice(&self, value: &str) -> Choice {
        if self.is_agreement(value) {
            Choice::Agreed
        } else {
            Choice::Refused
        }
    }

    /// Whether this is the decision about a column.
    pub fn is(&self, table: &Name, column: &Name) -> bool {
        self.table == *table && self.column == *column
    }

    /// Whether a value in lower case agrees: it is listed, or is a usual spelling of a listed one.
    pub fn is_agreement(&self, value: &str) -> bool {
        if self.agrees.contains(value) {
            return true;
        }
        let lists = |wording| {
            let mut listed = self.agrees.iter();
            listed.any(|one| Wording::of_usual(one) == Some(wording))
        };
        // Beside `subscribed`, only the name tells what `yes` means.
        let agrees_by_name = || {
            let named = || Proposal::of(self.column.as_str(), false);
            lists(Wording::Agreed) && named().is_some_and(|one| one.agrees(value))
        };
        match Wording::of_usual(value) {
            Some(Wording::Yes) => !lists(Wording::No) && (lists(Wording::Yes) || agrees_by_name()),
            Some(Wording::No) => !lists(Wording::Yes) && (lists(Wording::No) || agrees_by_name()),
            Some(_) => lists(Wording::Agreed) || lists(Wording::Yes) != lists(Wording::No),
            None => false,
        }
    }

    /// Whether a value in lower case clearly refuses once the column has a new name, which can
    /// reverse its meaning.
    pub fn refuses_when_named(&self, name: &Name, value: &str) -> bool {
        let words = ColumnName::read(name.as_str());
        let may_reverse = words.has(REFUSES) || words.has(NEGATED);
        let agrees = match Proposal::of(name.as_str(), false) {
            Some(proposal) if proposal.has_polarity() => proposal.agrees(value),
            None if !may_reverse => self.is_agreement(value),
            // A guess could record the people who agree as refusing.
            _ => return Wording::of(value) == Some(Wording::Refused),
        };
        !agrees && Wording::of(value).is_some()
    }

    /// The listed values that agree, and their usual spellings.
    pub fn agreeing_values(&self) -> BTreeSet<&str> {
        let mut values = BTreeSet::from_iter(self.agrees.iter().map(String::as_str));
        for value in Wording::usual_values() {
            values.extend(self.is_agreement(value).then_some(value));
        }
        values
    }

    /// Whether a value in lower case refuses only because neither this binding nor Tagma knows it.
    pub fn is_unknown(&self, value: &str) -> bool {
        !value.is_empty() && !self.is_agreement(value) && Wording::of(value).is_none()
    }

    /// Whether everyone whom `other` keeps from marketing would be kept from it by this too.
    pub fn is_as_strict_as(&self, other: &Self) -> bool {
        let mut agreeing = self.agreeing_values().into_iter();
        agreeing.all(|value| other.is_agreement(value))
            && (self.medium == other.medium || self.medium == Medium::All)
            && self.topic == other.topic
            && (other.blank_agrees || !self.blank_agrees)
            && self.latest_row == other.latest_row
    }
}

/// Changes when a binding does, or its table gets rows. Empty without bindings.
pub(crate) fn data_version(host: &dyn Host) -> Vec<u64> {
    let catalog = host.node().catalog();
    let mut version = Vec::new();
    let former = catalog.records_under(FORMER_PREFIX);
    for (name, record) in catalog.records_under(PREFIX).chain(former) {
        let table = name.split('.').next().and_then(|name| Name::new(name).ok());
        version.push(record.revision.0);
        version.extend(table.map(|table| catalog.rows_of(&table).rows));
    }
    version
}

impl Engine {
    /// Stores a decision about a column. `replaces`: whether it may replace an earlier one.
    #[tagma_macros::boxed]
    pub async fn set_consent_column(&self, column: &ConsentColumn, replaces: bool) -> Result<()> {
        let agrees = &column.agrees;
        let is_too_large =
            agrees.len() > VALUES_MAX || agrees.iter().any(|one| one.len() > VALUE_BYTES_MAX);
        let refuses_all = agrees.is_empty() && !column.blank_agrees && !column.is_ignored;
        if is_too_large || refuses_all {
            return Err(Error::invalid(message!(
                "consent_values",
                "choose the values that agree to marketing: 1 to 100, each of at most 200 bytes"
            )));
        }
        if !column.topic.is_empty() {
            Error::require_level("topic", SAFE_DEFAULTS_LEVEL, self.host.feature_level())?;
        }
        let key = format!("{PREFIX}{}", column.scope());
        let expected = if replaces {
            Expected::Any
        } else {
            Expected::Absent
        };
        let body = codec::to_json(column);
        let mut changes = vec![RecordChange::put(key, expected, body)];
        if column.is_ignored {
            changes.extend(self.keep_refusals(&column.table, &column.column).await?);
        }
        self.host.commit(changes).await.map(drop)
    }

    /// Removes the decision about a column, if there is one. Its refusals stay in effect.
    #[tagma_macros::boxed]
    pub async fn unbind_consent_column(&self, table: &Name, column: &Name) -> Result<()> {
        let key = format!("{PREFIX}{table}.{column}");
        let mut changes = vec![RecordChange::delete(key, Expected::Any)];
        changes.extend(self.keep_refusals(table, column).await?);
        self.host.commit(changes).await.map(drop)
    }

    /// If a column is bound, records its refusals, and returns the change that keeps its binding.
    async fn keep_refusals(&self, table: &Name, column: &Name) -> Result<Option<RecordChange>> {
        let mut bound = ConsentColumn::bound(&self.host.node().catalog())?;
        bound.retain(|one| one.is(table, column));
        let Some(mut former) = bound.pop() else {
            return Ok(None);
        };
        self.record_column_refusals(Some(table)).await?;
        former.is_ignored = true;
        let key = format!("{FORMER_PREFIX}{}", former.scope());
        let body = codec::to_json(&former);
        Ok(Some(RecordChange::put(key, Expected::Any, body)))
    }
}
