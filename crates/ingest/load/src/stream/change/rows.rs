//! The plain rows that apply one row change to a table: a deletion, a new row, or both.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
};

use tagma_cells::key_column;
use tagma_core::schema::{ColumnType, DELETED_COLUMN, Name, TableKind, TableSchema};

use super::{
    debezium::is_unavailable,
    encoding::{Fields, rounded, variable_decimal},
    event::{Object, RowChange, quoted},
    options::{VERSION_COLUMN, takes_source_versions},
    schemaless::ColumnHistory,
    unchanged::UNCHANGED,
};

/// How to get old rows from the source.
const OLD_ROWS: &str = "in PostgreSQL set REPLICA IDENTITY FULL, in MySQL binlog_row_image=FULL";

/// Converts the changes of one message.
pub(super) struct RowEncoder<'a> {
    pub(super) table: &'a TableSchema,
    pub(super) ignores_unknown: bool,
    /// The source's columns; empty for a message without a schema.
    pub(super) fields: &'a Fields,
    /// Present if encodings are inferred for values without a schema.
    pub(super) histories: Option<&'a mut BTreeMap<Name, ColumnHistory>>,
    /// The source's primary key, if the message key gives it.
    pub(super) primary_key: Vec<Name>,
    /// Whether an old row can have `0` or an empty string for a value that was not logged.
    pub(super) has_fillers: bool,
    /// The message's version, for a table that takes versions from the source.
    pub(super) version: String,
    pub(super) warnings: &'a mut BTreeSet<String>,
}

/// A value of a source row.
struct Value<'v> {
    key: &'v str,
    column: Option<Name>,
    json: &'v str,
}

/// A source row.
struct Image<'v>(Vec<Value<'v>>);

impl<'v> Image<'v> {
    fn new(row: &'v Object<'_>) -> Self {
        let value = |(key, json): &'v (Cow<'_, str>, &str)| Value {
            key,
            column: key_column(key),
            json,
        };
        Self(row.0.iter().map(value).collect())
    }

    /// `None` if the value is missing, null or unavailable.
    fn get(&self, column: &Name) -> Option<&Value<'v>> {
        let found = self
            .0
            .iter()
            .find(|one| one.column.as_ref() == Some(column));
        found.filter(|value| value.json != "null" && !is_unavailable(value.json))
    }

    /// The value of an identifier column, unless it is empty.
    fn identifier(&self, column: &Name) -> Option<&'v str> {
        let json = self.get(column).map(|value| value.json);
        json.filter(|json| *json != "\"\"")
    }
}

impl<'a> RowEncoder<'a> {
    /// Appends the rows for a change.
    ///
    /// # Errors
    /// Why the change cannot be applied, and what to configure.
    pub(super) fn encode(
        &mut self,
        change: &RowChange<'_>,
        rows: &mut Vec<Vec<u8>>,
    ) -> Result<(), String> {
        match change {
            RowChange::Insert(after) => rows.push(self.upsert(&Image::new(after), None)?),
            RowChange::Delete(before) => {
                let before = self.old_image(before);
                self.check_deletable(&before)?;
                rows.push(self.deletion(&before, None)?);
            }
            RowChange::Update { before, after } => {
                let before = before.as_ref().map(|before| self.old_image(before));
                let after = Image::new(after);
                if let Some(old) = self.displaced(before.as_ref(), &after)? {
                    rows.push(self.deletion(old, Some(&after))?);
                }
                rows.push(self.upsert(&after, before.as_ref())?);
            }
        }
        Ok(())
    }

    fn identifiers(&self) -> impl Iterator<Item = &'a Name> + use<'a> {
        self.table.identifiers.iter().map(|(_, column)| column)
    }

    /// Whether a row is found through its person.
    fn needs_owner(&self) -> bool {
        self.table.kind.is_of_people() && !self.table.has_table_keys()
    }

    /// Whether the source logs the column's old value in any configuration.
    fn is_primary(&self, column: &Name) -> bool {
        match self.primary_key.as_slice() {
            [] => self.table.key.contains(column),
            known => known.contains(column),
        }
    }

    /// An old row without the values that may be fillers.
    fn old_image<'v>(&self, row: &'v Object<'_>) -> Image<'v> {
        let mut image = Image::new(row);
        image.0.retain(|value| {
            let is_primary = || {
                value
                    .column
                    .as_ref()
                    .is_some_and(|name| self.is_primary(name))
            };
            !self.has_fillers || !matches!(value.json, "0" | "\"\"") || is_primary()
        });
        image
    }

    fn check_deletable(&self, before: &Image<'_>) -> Result<(), String> {
        if let Some(column) = self.table.key.iter().find(|key| before.get(key).is_none()) {
            return Err(format!(
                "the deleted row has no value for the key column `{column}`: use the source's \
                 primary key as the table's key, or {OLD_ROWS}"
            ));
        }
        let mut identifiers = self.identifiers();
        if self.needs_owner() && identifiers.all(|column| before.identifier(column).is_none()) {
            return Err(self.unknown_owner("the deleted row has no identifier"));
        }
        Ok(())
    }

    fn unknown_owner(&self, problem: &str) -> String {
        let scope = match self.table.kind {
            TableKind::Keyed => "give the table `key_scope: table`, or ",
            _ => "",
        };
        format!("{problem}, so its earlier person is unknown: {scope}{OLD_ROWS}")
    }

    /// The row to delete before an update, because the new row would not replace it.
    fn displaced<'i, 'v>(
        &self,
        before: Option<&'i Image<'v>>,
        after: &'i Image<'v>,
    ) -> Result<Option<&'i Image<'v>>, String> {
        let Some(before) = before else {
            if self.needs_owner() && !self.identifiers().any(|column| self.is_primary(column)) {
                return Err(self.unknown_owner("the update has no old row"));
            }
            return Ok((self.table.has_table_keys() && self.is_orphan(after)).then_some(after));
        };
        let is_same = |column: &Name| before.identifier(column) == after.identifier(column);
        let has_moved = if self.table.kind == TableKind::Attributes {
            let mut identifiers = self.identifiers();
            !identifiers.any(|column| is_same(column) && after.identifier(column).is_some())
        } else {
            !self.identifiers().chain(&self.table.key).all(is_same)
                || self.table.parent.is_some() && self.is_orphan(after)
        };
        // A row without a key or a person was never stored.
        Ok((has_moved && self.check_deletable(before).is_ok()).then_some(before))
    }

    /// Whether a row has lost its person or its parent. It becomes a dead letter, so the old row
    /// must not stay with them.
    fn is_orphan(&self, row: &Image<'_>) -> bool {
        if let Some(link) = self.table.parent_key() {
            return link.iter().any(|column| row.get(column).is_none());
        }
        let mut identifiers = self.identifiers();
        self.table.guests.is_none() && identifiers.all(|column| row.identifier(column).is_none())
    }

    /// A deletion takes the table's own version from the row that replaces the old one. Without
    /// such a row it has none, because a key that is inserted again can start with a lower version.
    fn deletion(&mut self, old: &Image<'_>, new: Option<&Image<'_>>) -> Result<Vec<u8>, String> {
        let table = self.table;
        let owner = self
            .identifiers()
            .filter(|column| !table.key.contains(column));
        let owner = self.needs_owner().then_some(owner).into_iter().flatten();
        let values = table
            .key
            .iter()
            .chain(owner)
            .filter_map(|column| old.get(column));
        let own = table
            .version
            .as_ref()
            .filter(|column| !table.key.contains(column));
        let version = own.and_then(|column| new?.get(column));
        let mut members = Vec::new();
        for value in values {
            members.push((value.key, self.decode(value)?));
        }
        if let Some(value) = version {
            members.push((value.key, self.decode(value)?));
        }
        members.push((DELETED_COLUMN, Cow::Borrowed("true")));
        Ok(self.object(&members))
    }

    fn upsert<'v>(
        &mut self,
        after: &Image<'v>,
        before: Option<&Image<'v>>,
    ) -> Result<Vec<u8>, String> {
        let is_attributes = self.table.kind == TableKind::Attributes;
        let mut members = Vec::with_capacity(after.0.len());
        for value in &after.0 {
            let column = value
                .column
                .as_ref()
                .filter(|name| self.table.accepts(name));
            // The keys of an object can be columns.
            if column.is_none() && self.ignores_unknown && !value.json.starts_with('{') {
                continue;
            }
            let json = if !is_unavailable(value.json) {
                self.decode(value)?
            } else if let Some(old) = value.column.as_ref().and_then(|name| before?.get(name)) {
                self.decode(old)?
            } else if is_attributes || column.is_none() && self.ignores_unknown {
                continue;
            } else if self.can_keep(column) {
                Cow::Borrowed(UNCHANGED)
            } else {
                return Err(format!(
                    "column `{}` has a large value that the update did not change, and the source \
                     did not send it: set REPLICA IDENTITY FULL, use Debezium's reselect-columns \
                     post processor, or exclude the column",
                    value.key
                ));
            };
            let clears =
                is_attributes && json == "null" && column.is_some_and(|c| self.can_clear(c));
            members.push((
                value.key,
                if clears {
                    r#"{"$clear":true}"#.into()
                } else {
                    json
                },
            ));
        }
        Ok(self.object(&members))
    }

    /// Whether the key finds the stored value of a column, which is `None` if it is not added yet.
    fn can_keep(&self, column: Option<&Name>) -> bool {
        let is_text = |name: &Name| self.table.queried_type(name) == Some(ColumnType::Text);
        !self.needs_owner() && column.is_none_or(|name| is_text(name) && self.can_clear(name))
    }

    fn can_clear(&self, column: &Name) -> bool {
        let mut fixed = self.table.structural_columns().chain(self.identifiers());
        !fixed.any(|fixed| fixed == column)
    }

    fn decode<'v>(&mut self, value: &Value<'v>) -> Result<Cow<'v, str>, String> {
        if value.json == "null" {
            return Ok(Cow::Borrowed("null"));
        }
        let stored = value
            .column
            .as_ref()
            .and_then(|name| self.table.column(name.as_str()));
        let target = stored.map(|column| column.column_type);
        let decoded = match (self.fields.get(value.key), &mut self.histories) {
            (Some(field), _) => field.encoding.decode(value.json, target),
            (None, Some(histories)) => {
                let mut unknown = ColumnHistory::default();
                let known = stored.map(|column| histories.entry(column.name.clone()).or_default());
                let encoding = known.unwrap_or(&mut unknown).encoding(value.json, target);
                encoding.and_then(|encoding| encoding.decode(value.json, target))
            }
            (None, None) => Ok(Cow::Borrowed(value.json)),
        };
        let decoded = decoded.map_err(|problem| format!("column `{}` {problem}", value.key))?;
        // No scale fits every value of a column that declares none.
        if variable_decimal(value.json).is_some()
            && let Some(column_type) =
                target.or(self.fields.get(value.key).map(|one| one.column_type))
            && let Some(number) = rounded(decoded.trim_matches('"'), column_type)
        {
            let key = value.key;
            self.warnings.insert(format!(
                "values of column `{key}` were rounded to {column_type}"
            ));
            return Ok(Cow::Owned(quoted(&number)));
        }
        // MySQL's BOOLEAN is an integer.
        Ok(match (target, decoded.trim_matches('"')) {
            (Some(ColumnType::Bool), "0") => Cow::Borrowed("false"),
            (Some(ColumnType::Bool), "1") => Cow::Borrowed("true"),
            _ => decoded,
        })
    }

    fn object(&self, members: &[(&str, Cow<'_, str>)]) -> Vec<u8> {
        let members = members
            .iter()
            .map(|(key, json)| format!("{}:{json}", quoted(key)));
        let version = takes_source_versions(self.table);
        let version = version.then(|| format!(r#""{VERSION_COLUMN}":"{}""#, self.version));
        format!("{{{}}}", Vec::from_iter(members.chain(version)).join(",")).into_bytes()
    }
}
