//! Adds decimal places and nested types to columns when a file needs them.

use std::collections::{BTreeMap, BTreeSet};

use tagma_client::{Connection, Failure};
use tagma_core::{
    ErrorKind,
    catalog::SAFE_DEFAULTS_LEVEL,
    schema::{Name, TableSchema},
};
use tagma_proto::pb::catalog::v1::WidenColumnRequest;

use super::{
    key_scope::supports_level,
    plan::column_types,
    target::{self, Target},
};
use crate::{
    LoadMode, LoadOptions,
    read::{header_words::Meaning, scan::Scan},
};

/// The columns of a new table that hold quantities, and whose type the user has not given.
pub(super) fn inferred_numbers(options: &LoadOptions, table: &TableSchema) -> BTreeSet<Name> {
    let names = table.columns.iter().map(|column| &column.name);
    let inferred = names.filter(|name| {
        table.can_widen(name)
            && !is_typed(options, name)
            && Meaning::of(name.as_str()) != Meaning::Code
    });
    inferred.cloned().collect()
}

fn is_typed(options: &LoadOptions, name: &Name) -> bool {
    options.types.iter().any(|typed| typed.column == *name)
}

/// The decimal places for each column of `widen` that has too few for the files.
pub(crate) fn missing_scales(
    options: &LoadOptions,
    scans: &[&Scan],
    table: &TableSchema,
) -> BTreeMap<Name, u8> {
    let types = column_types(table);
    // A file with other columns will be rejected, so it must not change the table.
    let loadable = scans.iter().filter(|scan| {
        let mut names = scan.columns.iter().map(|column| &column.name);
        options.mode != LoadMode::Delete
            && names
                .all(|name| types.contains_key(name) || scan.partition_values.contains_key(name))
    });
    let mut scales = BTreeMap::new();
    for scan in loadable {
        let knows_point = table
            .decimal_mark
            .or(scan.notation.decimal_mark())
            .is_some();
        for column in scan
            .columns
            .iter()
            .filter(|one| table.widen.contains(&one.name))
        {
            let places = column.decimal_places(knows_point);
            let own = types[&column.name];
            let is_too_narrow = own
                .with_scale(places.needed)
                .is_some_and(|wider| wider != own);
            if is_too_narrow && !is_typed(options, &column.name) {
                let scale = scales.entry(column.name.clone()).or_insert(0);
                *scale = places.needed.max(places.written).max(*scale);
            }
        }
    }
    scales
}

/// A warning for each column outside `widen` that has too few decimal places for the scanned rows.
pub(crate) fn fixed_column_warnings(
    options: &LoadOptions,
    scans: &[&Scan],
    table: &TableSchema,
) -> Vec<String> {
    let mut others = table.clone();
    others.widen = &inferred_numbers(options, table) - &table.widen;
    let warning = |(column, scale)| {
        format!(
            "rows with {scale} decimal places in `{column}` are dead letters: add `{column}` to \
             `widen` with `tagma table widen {} {column}`, undo this load and repeat it",
            table.name
        )
    };
    missing_scales(options, scans, &others)
        .into_iter()
        .map(warning)
        .collect()
}

/// Widens a column of `target`, and returns the server's warnings.
///
/// # Errors
/// As for every call; Invalid if the change would break a definition.
pub(crate) async fn widen_column(
    connection: &Connection,
    target: &mut Target,
    column: &Name,
    scale: u8,
) -> Result<Vec<String>, Failure> {
    let request = WidenColumnRequest {
        table: target.table.name.to_string(),
        column: column.to_string(),
        scale: scale.into(),
        ..WidenColumnRequest::default()
    };
    let response = connection.widen_column(request).await?;
    let table = response.table.unwrap_or_default();
    target.table = target::from_wire(&table)?;
    target.first_types = target::first_types(&table);
    Ok(response.warnings)
}

/// Records the types of the files' lists and maps in `table`. Returns a warning for each type that
/// the server rejects: such rows are still stored, as JSON.
///
/// # Errors
/// As for every call.
pub(crate) async fn record_nested_types(
    connection: &Connection,
    scans: &[&Scan],
    table: &TableSchema,
) -> Result<Vec<String>, Failure> {
    let mut missing = BTreeSet::new();
    for column in scans.iter().flat_map(|scan| &scan.columns) {
        let known = table.nested_types.get(&column.name);
        if let Some(found) = &column.nested_type
            && table.column(column.name.as_str()).is_some()
            && known.is_none_or(|known| known.merged(found).as_ref() != Some(known))
        {
            missing.insert((column.name.to_string(), found.to_string()));
        }
    }
    let mut warnings = Vec::new();
    if missing.is_empty() || !supports_level(connection, SAFE_DEFAULTS_LEVEL).await? {
        return Ok(warnings);
    }
    for (column, nested_type) in missing {
        let problem = format!("Spark SQL will not read `{column}` with its type in the file");
        let request = WidenColumnRequest {
            table: table.name.to_string(),
            column,
            nested_type,
            scale: 0,
        };
        if let Err(error) = connection.widen_column(request).await {
            if !matches!(error.kind, ErrorKind::Invalid | ErrorKind::PermissionDenied) {
                return Err(error.into());
            }
            warnings.push(format!("{problem}: {}", Failure::from(error)));
        }
    }
    Ok(warnings)
}
