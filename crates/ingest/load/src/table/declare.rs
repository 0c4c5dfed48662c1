//! Making a table that does not exist, with the identifier types that it needs.

use tagma_client::{Connection, Failure};
use tagma_core::{
    catalog::{BUSINESS_EVENTS_LEVEL, ROW_CHANGES_LEVEL},
    schema::{KeyScope, Name, TableKind, TableSchema},
};
use tagma_proto::pb::catalog::v1::{ApplyRequest, ListIdentifierTypesRequest, SourceFile};

use super::{
    document, member_number, normalization,
    related::{listed_tables, unknown_table},
    schema, sensitivity,
    target::{self, FirstTypes, Target},
};
use crate::{
    LoadOptions,
    read::{notation::common_notation, scan::Scan},
};

/// The schema of the table that `options` name, if it exists.
///
/// # Errors
/// As for every call; options that contradict the table.
#[tagma_macros::boxed]
pub async fn declared_table(
    connection: &Connection,
    options: &LoadOptions,
) -> Result<Option<TableSchema>, Failure> {
    Ok(declared(connection, options)
        .await?
        .map(|target| target.table))
}

/// The declared table, if there is one.
///
/// # Errors
/// As for every call; flags that contradict the table.
async fn declared(
    connection: &Connection,
    options: &LoadOptions,
) -> Result<Option<Target>, Failure> {
    let tables = listed_tables(connection).await?;
    let table = tables
        .iter()
        .find(|table| table.name == options.table.as_str());
    let Some(table) = table else {
        return Ok(None);
    };
    if !options.comparisons.is_empty() {
        let known = connection.list_identifier_types(ListIdentifierTypesRequest {});
        normalization::check(options, &known.await?.types)?;
    }
    let first_types = target::first_types(table);
    let added_identifiers = target::added_identifiers(table);
    let mut table = target::from_wire(table)?;
    target::check(options, &table)?;
    table.add_columns |= options.add_columns;
    check_key_scope(options, &table)?;
    Ok(Some(Target {
        table,
        first_types,
        added_identifiers,
    }))
}

fn check_key_scope(options: &LoadOptions, table: &TableSchema) -> Result<(), Failure> {
    let (name, own) = (&table.name, table.key_scope.unwrap_or(KeyScope::Person));
    match options.key_scope {
        Some(_) if table.kind != TableKind::Keyed => Err(Failure::invalid(format!(
            "--key-scope requires a keyed table, but `{name}` is of kind {}",
            table.kind.name()
        ))),
        Some(given) if given != own => Err(Failure::invalid(format!(
            "table `{name}` already exists and its --key-scope is {}: omit the flag, or run `tagma \
             table convert {name} --key-scope {}`",
            own.name(),
            given.name()
        ))),
        _ => Ok(()),
    }
}

/// The declared table; `None` where there is none and it is to be made.
///
/// # Errors
/// As for every call; flags that contradict the table; no table and no `--create`.
pub(crate) async fn find(
    connection: &Connection,
    options: &LoadOptions,
) -> Result<Option<Target>, Failure> {
    let declared = declared(connection, options).await?;
    if declared.is_some() || options.create {
        return Ok(declared);
    }
    let tables = listed_tables(connection).await?;
    let remedy =
        "add --create to create it from the file, or declare it in YAML and run `tagma apply`";
    Err(unknown_table(&options.table, &tables, remedy))
}

/// A table that can be made.
pub(crate) struct Draft {
    pub(crate) table: TableSchema,
    /// Its document, after those of identifier types that do not exist yet.
    pub(crate) text: String,
    /// What people should know about these.
    pub(crate) notes: Vec<String>,
}

/// The table that holds the rows of `scans`; nothing is made.
///
/// # Errors
/// As for every call; what [`schema::infer`] finds.
pub(crate) async fn draft(
    connection: &Connection,
    options: &LoadOptions,
    scans: &[Scan],
    key_scope: Option<KeyScope>,
) -> Result<Draft, Failure> {
    let mut table = schema::infer(options, scans)?;
    table.key_scope = key_scope.or(table.key_scope);
    let notation = common_notation(scans);
    let (mark, order) = (notation.decimal_mark(), notation.date_order());
    if (mark.is_some() || order.is_some())
        && super::key_scope::supports_level(connection, ROW_CHANGES_LEVEL).await?
    {
        (table.decimal_mark, table.date_order) = (mark, order);
    }
    let known = connection.list_identifier_types(ListIdentifierTypesRequest {});
    let known = known.await?.types;
    normalization::check(options, &known)?;
    let is_new = |name: &Name| !known.iter().any(|known| known.name == name.as_str());
    let notes = Vec::from_iter(sensitivity::protect(&mut table, scans));
    let ranked = member_number::ranking(options, &known).priorities;
    let position = |name: &Name| ranked.iter().position(|(own, _)| own == name);
    table.identifiers.sort_by_key(|(name, _)| position(name));
    let priorities = Vec::from_iter(ranked.iter().map(|(_, priority)| u32::from(*priority)));
    let text = document::render(&table, &priorities, |identifier| {
        is_new(identifier).then(|| normalization::keys(options, identifier))
    });
    Ok(Draft { table, text, notes })
}

/// Makes a table; identifier types that exist keep their rules.
///
/// # Errors
/// As for every call.
pub(crate) async fn make(
    connection: &Connection,
    options: &LoadOptions,
    mut draft: Draft,
) -> Result<Target, Failure> {
    // A printed draft lacks this key: in a user's file, the types are declared.
    let inferred = super::widen::inferred_numbers(options, &draft.table);
    if !inferred.is_empty()
        && super::key_scope::supports_level(connection, BUSINESS_EVENTS_LEVEL).await?
    {
        draft.text += &format!("widen: {}\n", serde_json::json!(inferred));
        draft.table.widen = inferred;
    }
    let file = SourceFile {
        name: format!("--create {}", draft.table.name),
        text: draft.text,
    };
    let request = ApplyRequest {
        files: vec![file],
        request_id: tagma_client::request_id(),
        // One that somebody else declares in the meantime keeps its rules, too.
        keep_identifier_types: true,
        ..ApplyRequest::default()
    };
    let log_index = connection.apply(request).await?.log_index;
    connection.wait_served(log_index).await?;
    Ok(Target {
        table: draft.table,
        first_types: FirstTypes::new(),
        added_identifiers: Vec::new(),
    })
}
