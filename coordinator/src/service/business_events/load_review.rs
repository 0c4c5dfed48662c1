//! What a finished load means for business events and tags.

use std::{collections::BTreeSet, time::Duration};

use futures::future::join_all;
use tagma_core::{
    LogIndex, Message, ToMessage,
    access::Permission,
    catalog::{Catalog, ProducerId},
    message,
    schema::{CLEAR_COLUMN, DELETED_COLUMN, Name, TableKind, TableSchema},
    sql_text::{count_in, quoted},
};
use tagma_delivery::consent::Medium;
use tagma_mapping::events::{ConceptRequest, TableRole, may_have_concepts, table_role};
use tokio::time::timeout;

use super::{
    listing::visible_catalog,
    proposals::{SavedDefinitions, derive_concepts},
};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        delivery::{column_warnings, held_entry_warnings},
        host::NodeSnapshot,
        ingest::{
            load_effect::QueryBudget,
            table_check::{check_loads, list_problems},
        },
        read::{
            event_checks::{check_after_load, stored_rows},
            event_notices::event_notices,
            internal_sql::select,
            point::{ReadPoint, ReadRequest},
        },
    },
};

/// The time that each check may add to a load.
const CHECK_TIMEOUT: Duration = Duration::from_secs(8);

pub(crate) struct LoadReview {
    pub(crate) warnings: Vec<Message>,
    /// The business events that read the table.
    pub(crate) events: BTreeSet<Name>,
    pub(crate) role: Option<TableRole>,
    /// The business concepts that could be newly derived from the table.
    pub(crate) concepts: Vec<&'static str>,
}

/// Reviews the finished `loads` of a table. It reads rows only for the checks that apply to the
/// table. A check that fails is no error, because the load has succeeded.
///
/// # Errors
/// NotFound for an unknown table; Unavailable without a leader.
pub(crate) async fn review_load(
    context: &Context,
    name: &Name,
    loads: &[ProducerId],
    removes_values: bool,
    at_least: Option<LogIndex>,
) -> Result<LoadReview> {
    let catalog = visible_catalog(context, at_least).await?;
    let table = catalog.table_at(name.as_str(), catalog.applied);
    let table = table.ok_or_else(|| Error::unknown("table", name.as_str(), None))?;
    let mut events = catalog.business_events_at(catalog.applied);
    events.retain(|event| event.tables().contains(name));
    let events = BTreeSet::from_iter(events.iter().map(|event| event.name.clone()));
    let read = ReadRequest::at_least(at_least);
    let table_check = timeout(CHECK_TIMEOUT, check_loads(context, table, loads));
    let whole = context.catalog();
    let loaded = loads.iter().filter_map(|id| whole.producers.get(id));
    let rows: u64 = loaded.map(|load| load.rows).sum();
    let statuses = Box::pin(status_warnings(context, &events, &read, rows));
    let statuses = timeout(CHECK_TIMEOUT, statuses);
    let held = Box::pin(held_entry_warnings(context, name, &events, rows));
    let (statuses, table_check, held) = tokio::join!(statuses, table_check, held);
    if !matches!(table_check, Ok(Ok(()))) {
        tracing::info!(table = %name, "the check of a load is left to the periodic check");
    }
    let mut warnings = held.unwrap_or_default();
    let mut checks = vec![statuses];
    if !removes_values && table.kind == TableKind::Attributes && context.caller.sees_statistics() {
        let kept = Box::pin(kept_value_warnings(context, &catalog, table, loads, &read));
        checks.push(timeout(CHECK_TIMEOUT, kept).await);
    }
    for checked in checks {
        match checked {
            Ok(Ok(found)) => warnings.extend(found),
            _ => warnings.push(message!(
                "load_not_reviewed",
                "table `{name}` could not be checked for new statuses and values",
                name
            )),
        }
    }
    for problem in list_problems(context, name.as_str()).await {
        if problem
            .load
            .is_none_or(|id| loads.contains(&ProducerId(id)))
        {
            warnings.push(problem.message);
        }
    }
    let is_own = |table: &Name, _: Medium| table == name;
    warnings.extend(column_warnings(context, &is_own).await);
    warnings.dedup();
    let role = table_role(&SavedDefinitions::of(&catalog).scope(), table);
    let role = role.filter(|_| context.caller.allows(Permission::Count));
    let mut concepts = Vec::new();
    if events.is_empty() && may_have_concepts(table) && context.caller.allows(Permission::Count) {
        let found = timeout(CHECK_TIMEOUT, Box::pin(new_concepts(context, name, &read))).await;
        // Failures are ignored: this is only a suggestion, which a proposal can still make.
        if let Ok(Ok(found)) = found {
            concepts = found;
        }
    }
    Ok(LoadReview {
        warnings,
        events,
        role,
        concepts,
    })
}

async fn new_concepts(
    context: &Context,
    table: &Name,
    read: &ReadRequest,
) -> Result<Vec<&'static str>> {
    let snapshot = NodeSnapshot::open(context, read).await?;
    let request = ConceptRequest {
        tables: vec![table.clone()],
        ..ConceptRequest::default()
    };
    let found = derive_concepts(&snapshot, &request).await?.concepts;
    Ok(found.iter().map(|one| one.definition.concept()).collect())
}

/// Checks the business `events` after a load, and returns warnings, such as of unclassified
/// statuses. An event whose tables are far larger than the load is only marked as unchecked.
async fn status_warnings(
    context: &Context,
    events: &BTreeSet<Name>,
    read: &ReadRequest,
    loaded_rows: u64,
) -> Result<Vec<Message>> {
    let mut warnings = Vec::new();
    if events.is_empty() {
        return Ok(warnings);
    }
    let point = ReadPoint::resolve(context, read).await?;
    let catalog = context.catalog();
    let budget = QueryBudget { loaded_rows };
    let mut checked = events.clone();
    checked.retain(|name| {
        let event = catalog.business_event_at(name.as_str(), point.index);
        event.is_some_and(|event| budget.allows_grouping(stored_rows(&catalog, event)))
    });
    let mut checks = Vec::new();
    for name in events {
        let waits = checked.contains(name);
        checks.push(check_after_load(context, &point, name, waits));
    }
    join_all(checks).await;
    for mut notice in event_notices(context, &point, &checked).await {
        notice.table_problems.clear();
        if context.caller.allows(Permission::Count) {
            warnings.extend(notice.warnings().iter().map(ToMessage::to_message));
            continue;
        }
        if !notice.unclassified.is_empty() {
            warnings.push(message!(
                "load_has_unclassified",
                "event `{event}` excludes rows with an unclassified status: ask an analyst to \
                 classify it",
                event = notice.event
            ));
        }
    }
    Ok(warnings)
}

/// Warns of empty fields in the last file that may leave earlier attribute values in place. These
/// are in the columns that have more values in the table than in the file.
async fn kept_value_warnings(
    context: &Context,
    catalog: &Catalog,
    table: &TableSchema,
    loads: &[ProducerId],
    read: &ReadRequest,
) -> Result<Vec<Message>> {
    let last = catalog
        .load_quality
        .get(&table.name)
        .and_then(|all| all.last());
    let Some(last) = last.filter(|last| {
        let removes = [CLEAR_COLUMN, DELETED_COLUMN]
            .iter()
            .any(|name| last.profile.column(name).is_some());
        let may_update = last.created < last.rows && last.rows < catalog.rows_of(&table.name).rows;
        loads.contains(&last.load) && may_update && !removes
    }) else {
        return Ok(Vec::new());
    };
    let mut sparse = Vec::from_iter(&last.profile.columns);
    sparse.retain(|one| one.nulls > 0 && table.column(one.name.as_str()).is_some());
    if sparse.is_empty() {
        return Ok(Vec::new());
    }
    let counts = Vec::from_iter(
        sparse
            .iter()
            .map(|one| format!("count({})", quoted(&one.name))),
    );
    let sql = format!("SELECT {} FROM {}", counts.join(", "), quoted(&table.name));
    let point = ReadPoint::resolve(context, read).await?;
    let row = select(context, &point, &sql)
        .await?
        .pop()
        .unwrap_or_default();
    let kept = sparse.into_iter().enumerate().filter(|(position, column)| {
        let given = last.profile.rows.saturating_sub(column.nulls);
        count_in(&row, *position) > given
    });
    let columns = Vec::from_iter(kept.map(|(_, column)| format!("`{}`", column.name))).join(", ");
    let warning = message!(
        "empty_fields_keep_values",
        "empty fields in {columns} leave any earlier values in place: to remove those, declare a \
         `_clear` column and load with --null-clears",
        columns
    );
    Ok(Vec::from_iter((!columns.is_empty()).then_some(warning)))
}
