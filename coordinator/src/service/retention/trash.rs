//! Lists, restores and purges what is in its grace period: deleted tables and expired rows.

use std::{collections::BTreeMap, time::Duration};

use tagma_core::{
    ErrorKind, LogIndex,
    access::Label,
    catalog::{ApplyDocuments, Catalog, DeleteTable, RequestId, TrashedTable},
    message,
    row_changes::RowCutoff,
    schema::{MaxAge, Name},
};

use crate::{
    error::{Error, Result},
    sequencer::PeopleChange,
    service::{Context, identity::merge_waiters::MergeWaiters},
};

/// The longest time for which a purge waits for the identity repair, which continues without it.
const REPAIR_WAIT: Duration = Duration::from_secs(10);

/// A deleted table, or the expired rows of a current one.
pub(crate) struct TrashItem {
    pub(crate) table: Name,
    pub(crate) contents: TrashContents,
    /// How much of its grace period remains, in microseconds of the cluster's running time.
    pub(crate) left_us: i64,
}

/// What a [`TrashItem`] holds.
pub(crate) enum TrashContents {
    Table {
        index: LogIndex,
        deleted_us: i64,
        /// The table's number of rows; `None` if the caller may not count all rows.
        rows: Option<u64>,
    },
    ExpiredRows(Option<MaxAge>),
}

/// The items in the trash that the caller may see.
pub(crate) async fn list(context: &Context) -> Vec<TrashItem> {
    let visible = context.listed_catalog().await;
    let catalog = context.catalog();
    let grace = catalog.grace_period();
    let mut items = Vec::new();
    for table in visible_tables(context, &catalog) {
        items.push(TrashItem {
            table: table.name.clone(),
            contents: TrashContents::Table {
                index: table.index,
                deleted_us: table.deleted_us,
                rows: context.caller.sees_statistics().then_some(table.rows),
            },
            left_us: grace.left_us(table.since_us),
        });
    }
    for (table, cutoff) in &catalog.row_cutoffs {
        // A child table is not listed: its rows expire, are restored and are purged with its
        // parent's.
        let schema = visible.table_at(table.as_str(), visible.applied);
        let is_listed = schema.is_some_and(|schema| schema.parent.is_none());
        if let Some(left_us) = cutoff.grace_left_us(grace).filter(|_| is_listed) {
            items.push(TrashItem {
                table: table.clone(),
                contents: TrashContents::ExpiredRows(cutoff.max_age),
                left_us,
            });
        }
    }
    items
}

async fn has_expired_rows(context: &Context, name: &Name) -> bool {
    let items = list(context).await;
    let mut named = items.iter().filter(|item| item.table == *name);
    named.any(|item| matches!(item.contents, TrashContents::ExpiredRows(_)))
}

/// The tables in the trash whose columns the caller may see, oldest first.
fn visible_tables<'a>(context: &Context, catalog: &'a Catalog) -> Vec<&'a TrashedTable> {
    let limit = context.caller.label_limit();
    let mut tables = Vec::from_iter(catalog.trashed_tables());
    tables.retain(|table| {
        let mut levels = table.schema.sensitivity.iter();
        levels.all(|(_, level)| limit.join(Label::of(*level)) == limit)
    });
    tables.sort_by_key(|table| table.index);
    tables
}

/// The internal names of the visible trashed tables that were called `name`, and were deleted at
/// `index` if that is given.
fn stored_names(context: &Context, name: &Name, index: Option<LogIndex>) -> Vec<Name> {
    let catalog = context.catalog();
    let mut tables = visible_tables(context, &catalog);
    tables.retain(|table| table.name == *name && index.is_none_or(|at| at == table.index));
    Vec::from_iter(tables.iter().map(|table| table.schema.name.clone()))
}

/// Restores a deleted table. Returns the index from which it exists again.
///
/// # Errors
/// NotFound; Conflict if several tables have the name and `index` is not given; those of
/// [`Catalog::check_restorable`].
pub(crate) async fn restore(
    context: &Context,
    name: &Name,
    index: Option<LogIndex>,
) -> Result<LogIndex> {
    context.leads().await;
    let mut names = stored_names(context, name, index);
    if names.is_empty() && index.is_none() && has_expired_rows(context, name).await {
        let message = message!(
            "trash_has_only_rows",
            "table `{table}` was not deleted: to restore its expired rows, raise its limit with \
             `tagma max-age table`",
            table = name
        );
        return Err(Error::new(ErrorKind::NotFound, message));
    }
    let stored = names.pop().ok_or_else(|| Catalog::not_in_trash(name))?;
    if !names.is_empty() {
        let message = message!(
            "trash_ambiguous",
            "the trash has several tables named `{table}`: choose one with --index, as `tagma \
             trash list` shows it",
            table = name
        );
        return Err(Error::new(ErrorKind::Conflict, message));
    }
    context.catalog().check_restorable(&stored)?;
    let change = PeopleChange::RestoreTable(stored);
    Ok(context.sequencer.change(change, request_id()).await?.index)
}

/// Ends the grace period of one item called `name`: the table that was deleted at `index`, the
/// current table's rows if `expired_rows` is set, or else the only such item. Waits up to
/// [`REPAIR_WAIT`] for the identity repair, and returns the applied index.
///
/// # Errors
/// NotFound if no item matches, Conflict if several do; those of the sequencer.
pub(crate) async fn purge(
    context: &Context,
    name: &Name,
    index: Option<LogIndex>,
    expired_rows: bool,
) -> Result<LogIndex> {
    context.leads().await;
    let _waiting = MergeWaiters::shared(context).wait();
    let has_rows = index.is_none() && has_expired_rows(context, name).await;
    let mut tables = stored_names(context, name, index);
    tables.retain(|_| !expired_rows);
    let last = match (tables.as_slice(), has_rows) {
        ([], false) => return Err(Catalog::not_in_trash(name).into()),
        ([], true) => purge_rows(context, name).await?,
        ([stored], false) => purge_table(context, stored.clone()).await?,
        _ => {
            let message = message!(
                "trash_purge_ambiguous",
                "the trash has several items named `{table}`: choose a deleted table with \
                 --index, or the expired rows with --expired-rows",
                table = name
            );
            return Err(Error::new(ErrorKind::Conflict, message));
        }
    };
    let is_repaired = || {
        context
            .catalog()
            .pending_undos
            .values()
            .all(|at| *at > last)
    };
    let mut applied = context.raft.applied();
    let _ = tokio::time::timeout(REPAIR_WAIT, applied.wait_for(|_| is_repaired())).await;
    Ok(context.catalog().applied)
}

/// Purges the tables whose grace period has ended.
///
/// # Errors
/// Those of the sequencer.
pub(crate) async fn purge_due(context: &Context) -> Result<()> {
    let catalog = context.catalog();
    let grace = catalog.grace_period();
    let mut due = Vec::from_iter(catalog.trashed_tables());
    due.retain(|table| grace.left_us(table.since_us) == 0);
    for table in due {
        purge_table(context, table.schema.name.clone()).await?;
    }
    Ok(())
}

async fn purge_rows(context: &Context, name: &Name) -> Result<LogIndex> {
    let catalog = context.catalog();
    let mut cutoffs = vec![(name.clone(), RowCutoff::default())];
    for child in catalog.all_children_of(name, catalog.applied) {
        cutoffs.push((child.name.clone(), RowCutoff::default()));
    }
    let documents = ApplyDocuments {
        cutoffs,
        ..ApplyDocuments::default()
    };
    Ok(context.sequencer.define(documents, request_id()).await?.0)
}

async fn purge_table(context: &Context, stored: Name) -> Result<LogIndex> {
    let change = PeopleChange::DeleteTable(DeleteTable {
        table: stored,
        checked: context.catalog().defined,
        tag_labels: BTreeMap::new(),
        tags: Vec::new(),
    });
    Ok(context.sequencer.change(change, request_id()).await?.index)
}

/// Whether anything can be in a grace period, so that the cluster's running time must advance.
pub(crate) fn is_waiting(catalog: &Catalog) -> bool {
    let grace = catalog.grace_period();
    let mut cutoffs = catalog.row_cutoffs.values();
    grace.length_us > 0
        && (catalog.trashed_tables().next().is_some()
            || cutoffs.any(|cutoff| cutoff.grace_left_us(grace).is_some())
            || catalog.retention().anonymous.is_some())
}

fn request_id() -> RequestId {
    RequestId(format!("trash-{}", tagma_store::Nonce::random()))
}
