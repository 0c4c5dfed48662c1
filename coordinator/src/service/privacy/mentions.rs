//! Searches the rows that remain, also in deleted tables, for the identifiers of erased people.
//!
//! No failure here may prevent an erasure: the receipt lists what was not searched. Errors are not
//! logged, because they can quote the identifiers.

use std::time::Duration;

use tagma_core::{catalog::Catalog, schema::TableSchema};
use tagma_privacy::{CopyKind, MentionSearch, Person, RemainingCopy, mention_list, mention_sql};
use tokio::time::{Instant, timeout, timeout_at};

use super::{lookup::identifier_values, trash::shown_name};
use crate::{
    error::Result,
    service::{
        Context,
        read::{
            global_sql::SqlSnapshot,
            internal_sql::select_in,
            point::{ReadPoint, ReadRequest},
        },
    },
};

/// The maximum number of people to search for: the identifiers of more do not fit one query.
const PEOPLE_MAX: usize = 200;

/// How long reading the identifiers may delay an erasure.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// How long the search may delay the response.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);

/// Prepares the search before the people are hidden. `context` must be unrestricted.
pub(super) async fn mention_search(context: Context, people: &[&Person]) -> MentionSearch {
    let catalog = context.catalog();
    let mut tables = Vec::from_iter(catalog.tables_with_trash().cloned());
    tables.retain(|table| !people.is_empty() && mention_sql(table, "").is_some());
    tables.sort_by_key(|table| catalog.rows_of(&table.name).rows);
    let mut list = None;
    if !tables.is_empty()
        && people.len() <= PEOPLE_MAX
        && let Ok(Ok(named)) = timeout(READ_TIMEOUT, identifier_values(&context, people)).await
    {
        let named = named.iter().flatten().filter_map(|one| one.split_once(':'));
        list = mention_list(&Vec::from_iter(named.map(|(_, value)| value)));
        if list.is_none() {
            tables.clear();
        }
    }
    let unsearched = tables
        .iter()
        .map(|table| copy_in(&catalog, CopyKind::UnsearchedTable, table));
    let unsearched = unsearched.collect();
    MentionSearch {
        unsearched,
        found: Box::pin(search(context, tables, list)),
    }
}

async fn search(
    context: Context,
    tables: Vec<TableSchema>,
    list: Option<String>,
) -> Vec<RemainingCopy> {
    let deadline = Instant::now() + SEARCH_TIMEOUT;
    let mut copies = Vec::new();
    for table in tables {
        let sql = list.as_ref().and_then(|list| mention_sql(&table, list));
        let found = match sql {
            Some(sql) => timeout_at(deadline, has_row(&context, &table, &sql))
                .await
                .ok(),
            None => None,
        };
        let kind = match found {
            Some(Ok(false)) => continue,
            Some(Ok(true)) => CopyKind::Mention,
            _ => CopyKind::UnsearchedTable,
        };
        copies.push(copy_in(&context.catalog(), kind, &table));
    }
    copies
}

fn copy_in(catalog: &Catalog, kind: CopyKind, table: &TableSchema) -> RemainingCopy {
    RemainingCopy::new(kind, shown_name(catalog, &table.name).to_string())
}

async fn has_row(context: &Context, table: &TableSchema, sql: &str) -> Result<bool> {
    let read = ReadRequest::linearizable();
    let point = ReadPoint::resolve(context, &read).await?;
    let at = (point.index, point.as_of);
    let mut snapshot = SqlSnapshot::at(&point.catalog, at, &point.cluster_zone);
    if point.catalog.trashed_table(&table.name).is_some() {
        snapshot.tables.push(table.clone());
    } else {
        snapshot.reads_guests = true;
    }
    Ok(!select_in(context, &point, snapshot, sql).await?.is_empty())
}
