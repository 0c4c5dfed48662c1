//! Changes and lists the stored problems of tables.

use std::collections::BTreeSet;

use tagma_core::{
    AsOf, ErrorKind, LogIndex,
    catalog::{Catalog, Command, Expected, RecordChange},
    event_notice::TableProblem,
    message,
    schema::Name,
};

use crate::{
    clock::now_micros,
    error::{Error, Result},
    proposal::propose_accepted,
    service::{
        Context,
        ingest::load_notes::NOTES_PREFIX,
        read::{
            point::ReadPoint,
            table_problems::{Finding, RECORD_PREFIX, TableCheck, table_problems},
        },
    },
};

/// The maximum numbers of open problems and accepted IDs in a record. The oldest are dropped.
const OPEN_MAX: usize = 20;
const SETTLED_MAX: usize = 100;

/// The open problems of a table, or of all tables if `table` is empty.
pub(crate) async fn list_problems(context: &Context, table: &str) -> Vec<TableProblem> {
    let view = context.view().await;
    let catalog = view.whole();
    let names = catalog.records_under(RECORD_PREFIX).map(|(name, _)| name);
    let names = names.filter(|name| table.is_empty() || *name == table);
    let tables = BTreeSet::from_iter(names.filter_map(|name| Name::new(name).ok()));
    let at = (catalog.applied, AsOf(now_micros()));
    let point = ReadPoint::at(context, &view, at, catalog.zone_at(catalog.applied));
    table_problems(&point, &tables)
}

/// Accepts the problem `id` of a table, or all its problems if `id` is empty. Returns the index of
/// the change and the number of accepted problems, which are both zero if none was open.
///
/// # Errors
/// NotFound for an unknown table; PermissionDenied with a row scope; any error of the Raft
/// proposal.
pub(crate) async fn settle_problems(
    context: &Context,
    table: &Name,
    id: &str,
) -> Result<(LogIndex, usize)> {
    context.leads().await;
    let view = context.view().await;
    let catalog = view.whole();
    let visible = view.visible().table_at(table.as_str(), catalog.applied);
    let visible = visible.ok_or_else(|| Error::unknown("table", table.as_str(), None))?;
    if context.caller.row_scope().is_some() {
        let message = message!(
            "settle_with_row_scope",
            "a caller with a row scope cannot settle a problem of table `{table}`: ask an admin",
            table
        );
        return Err(Error::new(ErrorKind::PermissionDenied, message));
    }
    let mut check = TableCheck::of(catalog, table);
    check
        .open
        .retain(|one| one.applies(catalog, table, catalog.applied));
    let shown = check.open.iter().filter(|one| one.is_shown_in(visible));
    let mut ids = Vec::from_iter(shown.map(Finding::id));
    ids.retain(|open| id.is_empty() || open == id);
    let settled = ids.len();
    if settled == 0 {
        return Ok((LogIndex::ZERO, 0));
    }
    check.open.retain(|one| !ids.contains(&one.id()));
    check.settled.extend(ids);
    Ok((store(context, catalog, table, check).await?, settled))
}

/// Adds the findings that are neither open nor accepted. An open problem of a stream also covers
/// its later occurrences.
pub(super) fn add_findings(check: &mut TableCheck, found: Vec<Finding>) {
    for new in found {
        let id = new.id();
        let is_known = check.open.iter().any(|old| {
            let is_of_stream = old.loads.is_empty() && new.loads.is_empty();
            old.id() == id || (is_of_stream && old.kind() == new.kind() && old.column == new.column)
        });
        if !is_known && !check.settled.contains(&id) {
            check.open.push(new);
        }
    }
}

/// Writes a table's check record, unless that record has changed since `catalog`.
///
/// # Errors
/// Conflict if the record has changed; any error of the Raft proposal.
pub(super) async fn store(
    context: &Context,
    catalog: &Catalog,
    table: &Name,
    mut check: TableCheck,
) -> Result<LogIndex> {
    keep_last(&mut check.open, OPEN_MAX);
    keep_last(&mut check.settled, SETTLED_MAX);
    let key = format!("{RECORD_PREFIX}{table}");
    let stored = catalog.records.get(&key);
    let expected = stored.map_or(Expected::Absent, |one| Expected::Revision(one.revision));
    let body = serde_json::to_string(&check);
    let body = body.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
    let command = Command::ChangeRecords(vec![RecordChange::put(key, expected, body)]);
    Ok(propose_accepted(&context.raft, command, None).await?.index)
}

fn keep_last<T>(items: &mut Vec<T>, count: usize) {
    let surplus = items.len().saturating_sub(count);
    items.drain(..surplus);
}

/// Deletes the check records and the load notes of deleted tables.
///
/// # Errors
/// Any error of the Raft proposal.
pub(super) async fn delete_obsolete(context: &Context, catalog: &Catalog) -> Result<()> {
    let mut changes = Vec::new();
    for (name, record) in catalog.records_under(RECORD_PREFIX) {
        let table = catalog.table_at(name, catalog.applied);
        if table.is_none_or(|table| TableCheck::of(catalog, &table.name).checked == LogIndex::ZERO)
        {
            let key = format!("{RECORD_PREFIX}{name}");
            changes.push(RecordChange::delete(
                key,
                Expected::Revision(record.revision),
            ));
        }
    }
    for (name, record) in catalog.records_under(NOTES_PREFIX) {
        if catalog.table_at(name, catalog.applied).is_none() {
            let expected = Expected::Revision(record.revision);
            changes.push(RecordChange::delete(
                format!("{NOTES_PREFIX}{name}"),
                expected,
            ));
        }
    }
    if !changes.is_empty() {
        propose_accepted(&context.raft, Command::ChangeRecords(changes), None).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use tagma_core::catalog::ProducerId;

    use super::*;
    use crate::service::read::table_problems::Cause;

    fn repeats(after: u64, loads: &[u64]) -> Finding {
        Finding {
            after: LogIndex(after),
            through: LogIndex(after + 5),
            loads: loads.iter().copied().map(ProducerId).collect(),
            column: None,
            cause: Cause::Repeats { rows: 9 },
        }
    }

    #[test]
    fn a_problem_is_added_once_and_not_after_it_is_settled() {
        let mut check = TableCheck {
            settled: vec!["repeated_rows-11".to_owned()],
            ..TableCheck::default()
        };
        let of_loads = vec![repeats(10, &[1]), repeats(20, &[2]), repeats(20, &[2])];
        add_findings(&mut check, of_loads);
        add_findings(&mut check, vec![repeats(30, &[]), repeats(40, &[])]);
        let ids = Vec::from_iter(check.open.iter().map(Finding::id));
        assert_eq!(ids, ["repeated_rows-21", "repeated_rows-31"]);
    }
}
