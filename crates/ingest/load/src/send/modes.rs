//! What `--delete` and `--replace` require of a table, and the last step of a replacement.

use std::collections::BTreeSet;

use tagma_client::{Connection, Failure};
use tagma_core::{
    message,
    schema::{DELETED_COLUMN, TableKind, TableSchema},
};
use tagma_proto::pb::ingest::v1::ReplaceTableRequest;

use crate::{LoadMode, LoadOptions, LoadReport, Replacement};

/// Checks that the table, which may be new, supports the mode of the load.
///
/// # Errors
/// The first requirement that is not met.
pub(super) fn check(options: &LoadOptions, table: Option<&TableSchema>) -> Result<(), Failure> {
    let (name, deletes) = (&options.table, options.mode == LoadMode::Delete);
    let flag = match options.mode {
        LoadMode::Add => return Ok(()),
        LoadMode::Delete => "--delete",
        LoadMode::Replace { .. } => "--replace",
    };
    let problem = match table {
        None if deletes => {
            format!("--delete requires an existing table, and `{name}` is none").into()
        }
        None if options.parent.is_none()
            && options.kind.is_none_or(|kind| kind == TableKind::Events) =>
        {
            "--create --replace requires --kind keyed, attributes or reference".into()
        }
        Some(table) if table.kind == TableKind::Events => message!(
            "events_not_replaceable",
            "{flag} requires a keyed, attributes or reference table, but `{table}` is an events \
             table: change it with `tagma table convert`, or use `tagma load undo`",
            flag,
            table = name
        ),
        Some(table) if deletes && table.column(DELETED_COLUMN).is_some() => format!(
            "table `{name}` stores a column named `{DELETED_COLUMN}`, so its rows cannot be \
             deleted by key: use --replace"
        )
        .into(),
        _ => return Ok(()),
    };
    Err(Failure::invalid(problem))
}

/// Makes `loads` the contents of the table, unless the server holds that. `None` if the load does
/// not replace the table.
///
/// # Errors
/// As for every call; a dump without rows.
pub(super) async fn replace(
    connection: &Connection,
    options: &LoadOptions,
    loads: &[LoadReport],
) -> Result<Option<Replacement>, Failure> {
    let LoadMode::Replace { allow_deletions } = options.mode else {
        return Ok(None);
    };
    let loads = loads.iter().map(|load| load.producer);
    let loads: BTreeSet<u64> = loads.filter(|load| *load > 0).collect();
    if loads.is_empty() {
        return Err(Failure::invalid(message!(
            "nothing_to_replace",
            "the source has no rows, so table `{table}` was not replaced",
            table = options.table
        )));
    }
    let request = ReplaceTableRequest {
        table: options.table.to_string(),
        loads: loads.iter().copied().collect(),
        allow_deletions,
        keep_newer: true,
    };
    let response = connection.replace_table(request).await?;
    if response.log_index > 0 {
        connection.wait_served(response.log_index).await?;
    }
    Ok(Some(Replacement {
        table: options.table.to_string(),
        loads: loads.into_iter().collect(),
        index: response.log_index,
        held: Some(response.held).filter(|reason| !reason.is_empty()),
        deleted: response.deleted,
        total: response.total,
        rejected: response.rejected,
        already_replaced: response.was_replaced,
        kept: response.kept,
        last_change_unix_us: response.last_change_unix_us,
    }))
}
