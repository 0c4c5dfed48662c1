//! Where a channel's addresses come from: a tag, a column, or an identifier type.
//!
//! Only an admin chooses the source, and addresses never reach the author, so they are read without
//! the author's clearance.

use std::mem::replace;

use tagma_core::{
    ErrorKind, OneId, Value, message,
    schema::{Name, TableKind, TableSchema, TagDefinition},
    segment::Expr,
};

use super::{
    people::{MemberQuery, PeopleReader, column_values},
    table_rows::stored_column,
};
use crate::error::{Error, Result};

/// A source of addresses, and whether all values are read or only the newest.
pub(super) struct AddressSource {
    origin: Origin,
    wants_all: bool,
}

enum Origin {
    Tag(MemberQuery),
    /// A query for an identifier column that its table does not store. The values are normalized.
    Identifiers(MemberQuery),
    Column(Box<TableSchema>, Name),
}

impl AddressSource {
    /// A source that reads the value of a tag, or the newest non-null value of `table.column`.
    pub(super) fn newest(reader: &PeopleReader, name: &str) -> Result<Self> {
        reject_digests(reader, name)?;
        let origin = match name.split_once('.') {
            Some((table, column)) => column_origin(reader, table, column)?,
            None => Origin::Tag(reader.query(&Expr::All, &[name.to_owned()], &[])?),
        };
        Ok(Self {
            origin,
            wants_all: false,
        })
    }

    /// A source that reads the set of a column's values in all of a person's rows, including
    /// replaced ones. For a tag, it reads the column that the tag copies, or else the tag's value.
    pub(super) fn all(reader: &PeopleReader, name: &str) -> Result<Self> {
        let point = &reader.point;
        let tag = point.catalog.tag_called(&name.to_lowercase(), point.index);
        let copied = tag.and_then(copied_column);
        let mut origin = Self::newest(reader, copied.as_deref().unwrap_or(name))?.origin;
        if let Origin::Column(table, _) = &mut origin {
            include_replaced_rows(table);
        }
        Ok(Self {
            origin,
            wants_all: true,
        })
    }

    /// One value for each of the ascending `people`, who must all exist at the snapshot.
    pub(super) async fn read(&self, reader: &PeopleReader, people: &[OneId]) -> Result<Vec<Value>> {
        let values = match &self.origin {
            Origin::Column(table, column) if self.wants_all => {
                return all_values(reader, table, column, people).await;
            }
            Origin::Column(table, column) => {
                return newest_values(reader, table, column, people).await;
            }
            Origin::Tag(query) | Origin::Identifiers(query) => {
                column_values(&reader.among(query, people).await?, 1)?
            }
        };
        let is_identifier = matches!(self.origin, Origin::Identifiers(_));
        let values = values.into_iter().map(|value| match value {
            Value::Null => Value::Null,
            Value::Set(all) if self.wants_all => set_of(all),
            Value::Set(newest_first) if is_identifier => {
                let newest = newest_first.into_iter().next();
                newest.map_or(Value::Null, Value::Text)
            }
            value if self.wants_all => Value::Set(vec![value.to_text()]),
            value => value,
        });
        Ok(values.collect())
    }
}

/// Makes a query return replaced rows too, by declaring the table as `events`: shards combine rows
/// by the schema in the query, and never combine events.
fn include_replaced_rows(table: &mut TableSchema) {
    table.kind = TableKind::Events;
    table.key.clear();
    table.version = None;
}

/// Rejects hashed identifiers as addresses: a digest reaches no one, and would disclose the number
/// to the channel.
fn reject_digests(reader: &PeopleReader, name: &str) -> Result<()> {
    let (catalog, index, name) = (
        &reader.point.catalog,
        reader.point.index,
        name.to_lowercase(),
    );
    let copied = catalog.tag_called(&name, index).and_then(copied_column);
    let Some((table, column)) = copied.as_deref().unwrap_or(&name).split_once('.') else {
        return Ok(());
    };
    let table = catalog.table_at(table, index);
    let mapped = table.into_iter().flat_map(|table| &table.identifiers);
    let mapped = mapped.filter(|(_, source)| source.as_str() == column);
    let mut types = mapped.filter_map(|(kind, _)| catalog.identifiers.get(kind));
    let Some(declared) = types.find(|declared| declared.normalize.is_digest()) else {
        return Ok(());
    };
    let message = message!(
        "address_is_digest",
        "`{name}` has digests of the identifier type `{identifier}`, which cannot be used as \
         addresses: set the channel's `address` to a column with plain values",
        name,
        identifier = declared.name
    );
    Err(Error::new(ErrorKind::Invalid, message))
}

fn column_origin(reader: &PeopleReader, table: &str, column: &str) -> Result<Origin> {
    let table = reader.people_table(table)?;
    let unknown = match stored_column(&table, column) {
        Ok(column) => return Ok(Origin::Column(Box::new(table), column)),
        Err(unknown) => unknown,
    };
    let (column, mut identifiers) = (column.to_lowercase(), table.identifiers.iter());
    let mapped = identifiers.find(|(_, source)| source.as_str() == column);
    let (identifier_type, _) = mapped.ok_or(unknown)?;
    let query = reader.query(&Expr::All, &[], &[identifier_type.to_string()])?;
    Ok(Origin::Identifiers(query))
}

/// `table.column`, if the tag's value is a value of that column.
pub(super) fn copied_column(tag: &TagDefinition) -> Option<String> {
    if let Some(source) = &tag.source {
        return Some(format!("{}.{}", source.table, source.column));
    }
    let form = tag.form.as_ref()?.over_rows()?;
    Some(format!("{}.{}", form.rows.table, form.copied_column()?))
}

pub(super) async fn newest_values(
    reader: &PeopleReader,
    table: &TableSchema,
    column: &Name,
    people: &[OneId],
) -> Result<Vec<Value>> {
    // An attributes table returns one row per person, which has the newest values already.
    let order = table.time.as_ref().or(table.version.as_ref());
    let order = order.filter(|_| table.kind != TableKind::Attributes);
    let columns: Vec<Name> = [column].into_iter().chain(order).cloned().collect();
    let mut newest = vec![(Value::Null, Value::Null); people.len()];
    let visit = |position: usize, row: &mut [Value]| {
        let time = row.get(1).cloned().unwrap_or(Value::Null);
        if row[0] != Value::Null && time >= newest[position].1 {
            newest[position] = (replace(&mut row[0], Value::Null), time);
        }
    };
    reader.visit_rows(table, &columns, people, visit).await?;
    Ok(newest.into_iter().map(|(value, _)| value).collect())
}

async fn all_values(
    reader: &PeopleReader,
    table: &TableSchema,
    column: &Name,
    people: &[OneId],
) -> Result<Vec<Value>> {
    let mut all: Vec<Vec<String>> = vec![Vec::new(); people.len()];
    let visit = |position: usize, row: &mut [Value]| {
        let text = match replace(&mut row[0], Value::Null) {
            Value::Null => return,
            Value::Text(text) => text,
            other => other.to_text(),
        };
        if let Err(place) = all[position].binary_search(&text) {
            all[position].insert(place, text);
        }
    };
    let columns = std::slice::from_ref(column);
    reader.visit_rows(table, columns, people, visit).await?;
    Ok(all.into_iter().map(set_of).collect())
}

/// A set value of distinct strings; null if there are none.
fn set_of(mut texts: Vec<String>) -> Value {
    if texts.is_empty() {
        return Value::Null;
    }
    texts.sort_unstable();
    Value::Set(texts)
}
