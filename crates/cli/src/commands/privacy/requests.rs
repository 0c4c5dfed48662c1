//! `tagma privacy requests`: the erasures that apps have asked for.

use serde_json::{Value, json};
use tagma_client::{Connection, Failure};
use tagma_proto::pb::privacy::v1::ListDeletionRequestsRequest;

use crate::{
    console::Console,
    output::{Grid, Instant},
};

/// List the people whose erasure an app has requested with `profile_delete`
///
/// Write keys are public, so verify a request before you confirm it with `tagma privacy erase`.
#[derive(Debug, clap::Args)]
pub(crate) struct RequestsArgs {}

pub(super) async fn run(connection: &Connection, console: &mut Console) -> Result<(), Failure> {
    let listed = connection
        .list_deletion_requests(ListDeletionRequestsRequest {})
        .await?;
    let requests = Value::from_iter(listed.requests.iter().map(|one| {
        let received = one.received_unix_us.map(Instant::new);
        json!({"oneid": one.oneid, "table": one.table, "received": received})
    }));
    if console.json(&json!({"requests": requests, "more": listed.has_more}))? {
        return Ok(());
    }
    let mut grid = Grid::new(&["person", "table", "received"]);
    for one in listed.requests {
        let received = one.received_unix_us.map(|time| Instant::new(time).0);
        grid.row([
            format!("oneid:{}", one.oneid),
            one.table,
            received.unwrap_or_default(),
        ]);
    }
    if listed.has_more {
        console.note("there are more requests; they are listed once these are erased or expire");
    }
    console.grid(&grid)
}
