//! The declared table that rows go to.

use std::collections::BTreeMap;

use tagma_client::{Connection, Failure};
use tagma_core::{
    message,
    schema::{
        CLEAR_COLUMN, Column, ColumnType, DecimalMark, Guests, KeyScope, Name, NestedType,
        NextFile, Parent, ParentLink, Sensitivity, TableKind, TableSchema,
    },
    time::{self, Zone},
};
use tagma_proto::pb::{
    catalog::v1::{ListTablesRequest, Table},
    cluster::v1::StatusRequest,
};

use super::{related, schema};
use crate::{LoadError, LoadOptions, read::computed_key::RowKeySecret};

/// A table as the catalog lists it. A child lacks the columns that the server fills.
///
/// # Errors
/// What this version does not know.
pub(crate) fn from_wire(table: &Table) -> Result<TableSchema, Failure> {
    let unknown = |what: String| {
        let message = format!(
            "table `{}` has {what}, which this version of Tagma does not support",
            table.name
        );
        Failure::local(tagma_core::ErrorKind::Incompatible, message)
    };
    let name = |text: &str| Name::new(text).map_err(|error| unknown(error.to_string()));
    let optional = |text: &str| (!text.is_empty()).then(|| name(text)).transpose();
    let kind =
        TableKind::named(&table.kind).ok_or_else(|| unknown(format!("kind `{}`", table.kind)))?;
    let (mut columns, mut patterns) = (Vec::new(), Vec::new());
    let mut sensitivity = Vec::new();
    let mut nested_types = BTreeMap::new();
    for column in &table.columns {
        if let Some(nested) = NestedType::named(&column.nested_type) {
            nested_types.insert(name(&column.name)?, nested);
        }
        if !column.sensitivity.is_empty() {
            let level = Sensitivity::from_name(&column.sensitivity);
            let what = || unknown(format!("sensitivity `{}`", column.sensitivity));
            sensitivity.push((name(&column.name)?, level.ok_or_else(what)?));
        }
        if !column.pattern.is_empty() {
            patterns.push((name(&column.name)?, column.pattern.clone()));
        }
        let column_type = ColumnType::named(&column.r#type);
        columns.push(Column {
            name: name(&column.name)?,
            column_type: column_type
                .ok_or_else(|| unknown(format!("a column of type `{}`", column.r#type)))?,
        });
    }
    let mut identifiers = Vec::new();
    for identifier in &table.identifiers {
        identifiers.push((name(&identifier.r#type)?, name(&identifier.column)?));
    }
    let names = |texts: &[String]| -> Result<Vec<Name>, Failure> {
        texts.iter().map(|text| name(text)).collect()
    };
    let key = names(&table.key)?;
    let mut parent = None;
    if let Some(own) = &table.parent {
        let link = match optional(&own.array)? {
            Some(array) => ParentLink::Array(array),
            None => ParentLink::Key(names(&own.columns)?),
        };
        let table = name(&own.table)?;
        parent = Some(Parent { table, link });
    }
    let by = names(&table.guests_by)?;
    let stored = table.columns.iter().map(|c| (&c.name, &c.display_name));
    let sources = table.identifiers.iter();
    let sources = sources.map(|id| (&id.column, &id.display_name));
    let mut display_names = BTreeMap::new();
    for (column, text) in stored.chain(sources).filter(|(_, text)| !text.is_empty()) {
        display_names.insert(name(column)?, text.clone());
    }
    let is_kept = |(_, source): &(Name, Name)| columns.iter().any(|c| c.name == *source);
    Ok(TableSchema {
        name: name(&table.name)?,
        kind,
        keep_ids: identifiers.iter().any(is_kept),
        patterns,
        sensitivity,
        display_names,
        labels: Default::default(),
        add_columns: table.add_columns,
        key_scope: KeyScope::named(&table.key_scope),
        decimal_mark: DecimalMark::named(&table.decimal_mark),
        date_order: tagma_cells::DateOrder::named(&table.date_order),
        max_age: table.max_age.parse().ok(),
        widen: table
            .widen
            .iter()
            .map(|column| name(column))
            .collect::<Result<_, _>>()?,
        nested_types,
        outcome_filter: None,
        rows_until: None,
        columns,
        time: optional(&table.time)?,
        event: optional(&table.event)?,
        timezone: Some(table.timezone.clone()).filter(|zone| !zone.is_empty()),
        identifiers,
        key,
        version: optional(&table.version)?,
        parent,
        guests: (!by.is_empty()).then(|| Guests::new(by)),
        derivation: None,
        required: names(&table.required)?,
        row_key_omits: names(&table.row_key_omits)?,
        next_file: NextFile::named(&table.next_file, names(&table.range_scope)?),
    })
}

/// The types by which loads are known: a file is the same load after a column became wider.
pub(crate) type FirstTypes = BTreeMap<String, String>;

/// The types that columns were first declared with, where they were made wider since.
pub(crate) fn first_types(table: &Table) -> FirstTypes {
    let widened = table.columns.iter().filter(|c| !c.first_type.is_empty());
    widened
        .map(|column| (column.name.clone(), column.first_type.clone()))
        .collect()
}

/// The types and columns of the identifiers that the table gained after it was created.
pub(crate) fn added_identifiers(table: &Table) -> Vec<(String, String)> {
    let added = table.identifiers.iter().filter(|id| id.added);
    added
        .map(|id| (id.r#type.clone(), id.column.clone()))
        .collect()
}

/// A table that rows go to, and the types by which its loads are known.
#[derive(Debug, Clone)]
pub(crate) struct Target {
    pub(crate) table: TableSchema,
    pub(crate) first_types: FirstTypes,
    pub(crate) added_identifiers: Vec<(String, String)>,
}

/// Checks that the flags agree with a table that exists.
///
/// # Errors
/// The first flag that does not.
pub(crate) fn check(options: &LoadOptions, table: &TableSchema) -> Result<(), LoadError> {
    let name = &table.name;
    let differs = |what: String| Err(difference(name, &what));
    if let Some((parent, array)) = table.parent.as_ref().zip(table.parent_array()) {
        let parent = &parent.table;
        let text = format!(
            "table `{name}` stores no rows: it reads the arrays in column `{array}` of `{parent}`, \
             so load that table"
        );
        return Err(LoadError::Options(text.into()));
    }
    if let Some(what) = related::difference(options, table) {
        return differs(what);
    }
    if options.kind.is_some_and(|kind| kind != table.kind) {
        return differs(format!("its --kind is {}", table.kind.name()));
    }
    if !options.key.is_empty() && options.key != table.key {
        let has = table.key.iter().map(|column| format!("--key {column}"));
        let has: Vec<String> = has.collect();
        return differs(match has.as_slice() {
            [] => "has no --key".to_owned(),
            has => format!("its key is {}", has.join(" ")),
        });
    }
    for (flag, asked, has) in [
        ("--time", &options.time, &table.time),
        ("--event", &options.event, &table.event),
        ("--version", &options.version, &table.version),
    ] {
        if asked.is_some() && asked != has {
            let has = has
                .as_ref()
                .map_or("none".to_owned(), |has| format!("`{has}`"));
            return differs(format!("its {flag} is {has}"));
        }
    }
    if options.next_file.is_some() && options.next_file != table.next_file {
        let mode = table.next_file.as_ref().map_or("none", NextFile::name);
        let scope = table.range_scope().iter();
        let scope = String::from_iter(scope.map(|column| format!(" --range-scope {column}")));
        return differs(format!("its --next-file is {mode}{scope}"));
    }
    if options.null_clears && table.column(CLEAR_COLUMN).is_none() {
        return Err(LoadError::Options(message!(
            "clears_need_attributes",
            "--null-clears requires a table of kind attributes with a text column `{column}`: add \
             the column to the definition of `{name}` and run `tagma apply`",
            column = CLEAR_COLUMN,
            name
        )));
    }
    if options.add_columns && !table.allows_new_columns() {
        return Err(LoadError::Options(message!(
            "table_adds_no_columns",
            "table `{name}` does not add columns: set `add_columns: true` in its definition and \
             run `tagma apply`",
            name
        )));
    }
    if options.timezone.is_some() && options.timezone != table.timezone {
        let zone = table.timezone.as_deref().unwrap_or("the cluster default");
        return differs(format!("its --timezone is {zone}"));
    }
    for typed in &options.types {
        let has = table.column(typed.column.as_str());
        if has.is_none_or(|column| column.column_type != typed.column_type) {
            let has = has.map_or("missing".to_owned(), |c| c.column_type.to_string());
            return differs(format!("its column `{}` is {has} (--type)", typed.column));
        }
    }
    for (identifier, column) in schema::identifiers(options) {
        let Some((_, has)) = table
            .identifiers
            .iter()
            .find(|(known, _)| *known == identifier)
        else {
            return differs(format!("has no identifier of type `{identifier}` (--id)"));
        };
        if *has != column {
            return differs(format!("reads `{identifier}` from column `{has}` (--id)"));
        }
    }
    Ok(())
}

fn difference(name: &Name, difference: &str) -> LoadError {
    LoadError::Options(message!(
        "table_differs",
        "table `{name}` already exists and {difference}: omit the flag, or load into another table",
        name,
        difference
    ))
}

/// The zone of the table's timestamps without offset: its own, else the cluster's.
///
/// # Errors
/// As for every call.
#[tagma_macros::boxed]
pub async fn zone(connection: &Connection, table: &TableSchema) -> Result<Zone, Failure> {
    let name = match &table.timezone {
        Some(name) => name.clone(),
        None => connection.status(StatusRequest {}).await?.timezone,
    };
    let name = if name.is_empty() { "UTC" } else { &name };
    time::zone(name).map_err(|error| Failure::invalid(error.to_string()))
}

/// The secret with which the table's `_row_key` is computed. Empty if it has another key.
///
/// # Errors
/// As for every call.
pub(crate) async fn row_key_secret(
    connection: &Connection,
    table: &TableSchema,
) -> Result<RowKeySecret, Failure> {
    if !table.has_computed_key() {
        return Ok(RowKeySecret::default());
    }
    let request = ListTablesRequest { for_writing: true };
    let secret = connection.list_tables(request).await?.row_key_secret;
    Ok(RowKeySecret::new(secret, connection))
}

#[cfg(test)]
#[path = "target_tests.rs"]
mod tests;
