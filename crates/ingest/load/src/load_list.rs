//! Reads the list of loads page by page, so that no response grows with the cluster's age.

use tagma_client::{Connection, Failure};
use tagma_core::schema::Name;
use tagma_proto::pb::ingest::v1::{ListLoadsRequest, ListLoadsResponse};

const PAGE_LOADS: usize = 2_000;

/// The newest `limit` loads into `table`, or into any table, with a number below `before`.
///
/// # Errors
/// As for every call.
#[tagma_macros::boxed]
pub async fn list_loads(
    connection: &Connection,
    table: Option<&Name>,
    before: Option<u64>,
    limit: usize,
) -> Result<ListLoadsResponse, Failure> {
    let mut all = ListLoadsResponse {
        next_before: before.unwrap_or(0),
        ..ListLoadsResponse::default()
    };
    while all.loads.len() < limit {
        let request = ListLoadsRequest {
            contents: Vec::new(),
            table: table.map(Name::to_string).unwrap_or_default(),
            page_size: PAGE_LOADS.min(limit - all.loads.len()) as u32,
            before: all.next_before,
        };
        let mut page = connection.list_loads(request).await?;
        all.loads.append(&mut page.loads);
        all.next_before = page.next_before;
        all.last_write_unix_us = page.last_write_unix_us;
        if all.next_before == 0 {
            break;
        }
    }
    if all.loads.len() > limit {
        all.loads.truncate(limit);
        all.next_before = all.loads.last().map_or(0, |load| load.producer);
    }
    Ok(all)
}

/// All loads into `table`, newest first.
///
/// # Errors
/// As for every call.
pub async fn table_loads(
    connection: &Connection,
    table: &Name,
) -> Result<ListLoadsResponse, Failure> {
    list_loads(connection, Some(table), None, usize::MAX).await
}
