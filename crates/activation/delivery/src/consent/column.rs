//! A column that is bound as consent, stored under `consent-column/TABLE.COLUMN`.

use std::collections::{BTreeSet, HashSet};

use serde::{Deserialize, Serialize};
use tagma_core::{
    ErrorKind, Message, OneId, Value,
    catalog::{Catalog, Expected, RecordChange},
    message,
    outbound::Medium,
    schema::Name,
};

use crate::{Engine, Error, Host, READ_PEOPLE_MAX, Result};

const PREFIX: &str = "consent-column/";
const VALUES_MAX: usize = 100;
const VALUE_BYTES_MAX: usize = 200;

/// A user's decision about a column.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConsentColumn {
    /// The table.
    pub table: Name,
    /// The column.
    pub column: Name,
    /// Whether the column only looks like consent.
    pub is_ignored: bool,
    /// What it covers.
    pub medium: Medium,
    /// The values that agree, trimmed and in lower case. All others refuse.
    pub agrees: BTreeSet<String>,
    /// Whether a person without a value may get marketing.
    pub blank_agrees: bool,
    /// Whether the current value counts even after a withdrawal that is not older.
    pub latest_row: bool,
}

/// What a person has in a column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ColumnValues {
    /// The newest value in effect.
    pub current: Value,
    /// The version or time and the value of all rows, including replaced ones, oldest first.
    pub history: Vec<(Value, Value)>,
}

impl ConsentColumn {
    /// All decisions, by table and column.
    pub fn all(catalog: &Catalog) -> Result<Vec<Self>> {
        let records = catalog.records_under(PREFIX);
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

    /// `None` for a blank.
    fn is_agreement(&self, value: &Value) -> Option<bool> {
        let text = value.to_text().trim().to_lowercase();
        (!value.is_null() && !text.is_empty()).then(|| self.agrees.contains(&text))
    }

    fn allows(&self, values: &ColumnValues) -> bool {
        let mut has_agreed = false;
        let mut withdrawn_at = None;
        // An old file can lack the row of a refusal, which leaves a blank.
        let mut blank_agrees = self.blank_agrees;
        for (time, value) in values.history.iter().filter(|_| !self.latest_row) {
            let agreement = self.is_agreement(value);
            blank_agrees = self.blank_agrees && agreement.unwrap_or(blank_agrees);
            match agreement {
                Some(false) if has_agreed => withdrawn_at = Some(time),
                Some(true) => {
                    has_agreed = true;
                    withdrawn_at = withdrawn_at.filter(|withdrawn| *withdrawn >= time);
                }
                None => has_agreed |= self.blank_agrees,
                Some(false) => {}
            }
        }
        withdrawn_at.is_none() && self.is_agreement(&values.current).unwrap_or(blank_agrees)
    }

    /// Those of `people` who do not agree. It fails if the column cannot be read.
    async fn refusing(&self, host: &dyn Host, people: &[OneId]) -> Result<Vec<OneId>> {
        let mut found = Vec::new();
        for chunk in people.chunks(READ_PEOPLE_MAX) {
            let read = host.column_values(self.table.as_str(), self.column.as_str(), chunk);
            let values = read.await.map_err(|error| match error.kind() {
                ErrorKind::NotFound => Error::invalid(self.missing()),
                _ => error,
            })?;
            let refusing = chunk
                .iter()
                .zip(&values)
                .filter(|(_, own)| !self.allows(own));
            found.extend(refusing.map(|(person, _)| *person));
        }
        Ok(found)
    }
}

fn bound_columns(host: &dyn Host) -> Result<Vec<ConsentColumn>> {
    let mut columns = ConsentColumn::all(&host.node().catalog())?;
    columns.retain(|column| !column.is_ignored);
    Ok(columns)
}

/// Those of `people` who must get no marketing on a channel of this medium.
pub(crate) async fn refusing(
    host: &dyn Host,
    medium: Medium,
    people: &[OneId],
) -> Result<HashSet<OneId>> {
    let mut found = HashSet::new();
    for column in bound_columns(host)? {
        if column.medium.covers(medium) {
            found.extend(column.refusing(host, people).await?);
        }
    }
    Ok(found)
}

/// Changes when a binding does, or its table gets rows. Empty without bindings.
pub(crate) fn data_version(host: &dyn Host) -> Vec<u64> {
    let catalog = host.node().catalog();
    let mut version = Vec::new();
    for (name, record) in catalog.records_under(PREFIX) {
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
        let key = format!("{PREFIX}{}.{}", column.table, column.column);
        let expected = if replaces {
            Expected::Any
        } else {
            Expected::Absent
        };
        let change = RecordChange::put(key, expected, crate::codec::to_json(column));
        self.host.commit(vec![change]).await.map(drop)
    }

    /// Removes the decision about a column, if there is one.
    #[tagma_macros::boxed]
    pub async fn unbind_consent_column(&self, table: &Name, column: &Name) -> Result<()> {
        let change = RecordChange::delete(format!("{PREFIX}{table}.{column}"), Expected::Any);
        self.host.commit(vec![change]).await.map(drop)
    }

    /// For each bound column, whether the person agrees; `None` if it cannot be read.
    #[tagma_macros::boxed]
    pub async fn marketing_consent(&self, person: OneId) -> Result<Vec<(Medium, Option<bool>)>> {
        let mut found = Vec::new();
        for column in bound_columns(&*self.host)? {
            let refusing = column.refusing(&*self.host, &[person]).await.ok();
            found.push((column.medium, refusing.map(|people| people.is_empty())));
        }
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_later_row_undoes_a_withdrawal() {
        let name = Name::new("consent").expect("a name");
        let mut column = ConsentColumn {
            table: name.clone(),
            column: name,
            is_ignored: false,
            medium: Medium::All,
            agrees: ["yes".to_owned()].into(),
            blank_agrees: false,
            latest_row: false,
        };
        // Each row is a time and a value. The results are without and with `latest_row`.
        for (rows, expected) in [
            ("1YES", [true, true]),
            ("1", [false, false]),
            ("1maybe", [false, false]),
            ("1no 1yes", [true, true]),
            ("1yes 1no", [false, false]),
            ("1yes 1no 1yes", [false, true]),
            ("1yes 2no 3yes", [true, true]),
        ] {
            let text = |text: &str| Value::Text(text.to_owned());
            let history = Vec::from_iter(
                rows.split(' ')
                    .map(|row| (text(&row[..1]), text(&row[1..]))),
            );
            let current = history[history.len() - 1].1.clone();
            let values = ColumnValues { current, history };
            let results = [false, true].map(|latest_row| {
                column.latest_row = latest_row;
                column.allows(&values)
            });
            assert_eq!(results, expected, "{rows}");
        }

        // A list of opt-outs is replaced by an older one, which lacks the person.
        column.blank_agrees = true;
        column.latest_row = false;
        let mut values = ColumnValues {
            current: Value::Null,
            history: Vec::new(),
        };
        assert!(column.allows(&values));
        values
            .history
            .push((Value::Null, Value::Text("no".to_owned())));
        assert!(!column.allows(&values));
        column.latest_row = true;
        assert!(column.allows(&values));
    }
}
