//! `tagma list list`.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::segment::v1::ListListsRequest;

use super::ListAnswer;
use crate::{console::Console, output::Grid};

/// List all static lists
#[derive(Debug, clap::Args)]
pub(crate) struct AllArgs {}

#[derive(Debug, Serialize)]
struct Answer {
    lists: Vec<ListAnswer>,
}

pub(crate) async fn run(connection: &Connection, console: &mut Console) -> Result<(), Failure> {
    let listed = connection.list_lists(ListListsRequest::default()).await?;
    let answer = Answer {
        lists: listed.lists.iter().map(ListAnswer::from).collect(),
    };
    if console.json(&answer)? {
        return Ok(());
    }
    let heading = [
        "list",
        "identifiers",
        "oneids",
        "changed",
        "frozen from",
        "at index",
        "as of",
    ];
    let mut grid = Grid::new(&heading);
    for list in answer.lists {
        let (expr, index, as_of) = match list.frozen {
            Some(frozen) => (frozen.expr, frozen.index.to_string(), frozen.as_of.0),
            None => Default::default(),
        };
        grid.row([
            list.name,
            list.identifiers.to_string(),
            list.oneids.to_string(),
            list.changed.0,
            expr,
            index,
            as_of,
        ]);
    }
    console.grid(&grid)
}
