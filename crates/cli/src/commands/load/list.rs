//! `tagma load list`.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_core::schema::Name;
use tagma_proto::pb::ingest::v1::{ListLoadsRequest, Load};

use crate::{console::Console, output::Grid};

/// List loaded files, newest first
#[derive(Debug, clap::Args)]
pub(crate) struct ListArgs {
    /// Only loads into this table
    #[arg(long, value_name = "TABLE", value_parser = Name::new)]
    table: Option<Name>,
}

#[derive(Debug, Serialize)]
struct Answer {
    loads: Vec<LoadAnswer>,
}

#[derive(Debug, Serialize)]
struct LoadAnswer {
    id: u64,
    file: String,
    file_bytes: u64,
    table: String,
    finished: bool,
    rows: u64,
    rejected: u64,
    /// Rows of erased people that were dropped; absent: none.
    #[serde(skip_serializing_if = "tagma_load::is_zero")]
    suppressed: u64,
    created: u64,
    first_index: u64,
    last_index: u64,
    /// Index from which it is as if it had never been; absent: it was not undone.
    #[serde(skip_serializing_if = "Option::is_none")]
    undone_index: Option<u64>,
}

impl From<Load> for LoadAnswer {
    fn from(load: Load) -> Self {
        Self {
            id: load.producer,
            file: load.file,
            file_bytes: load.file_bytes,
            table: load.table,
            finished: load.finished,
            rows: load.rows,
            rejected: load.rejected,
            suppressed: load.suppressed,
            created: load.created,
            first_index: load.first_log_index,
            last_index: load.last_log_index,
            undone_index: (load.undone_log_index > 0).then_some(load.undone_log_index),
        }
    }
}

pub(crate) async fn run(
    args: &ListArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let listed = connection.list_loads(ListLoadsRequest::default()).await?;
    let is_wanted = |load: &Load| {
        let table = args.table.as_ref();
        table.is_none_or(|table| table.as_str() == load.table)
    };
    let loads = listed.loads.into_iter().filter(is_wanted);
    let answer = Answer {
        loads: loads.map(LoadAnswer::from).collect(),
    };
    if console.json(&answer)? {
        return Ok(());
    }
    let mut grid = Grid::new(&[
        "id", "file", "table", "state", "rows", "rejected", "people", "indexes",
    ]);
    for load in answer.loads {
        let state = match load.undone_index {
            Some(index) => format!("undone at {index}"),
            None if load.finished => "complete".to_owned(),
            None => "not complete".to_owned(),
        };
        grid.row([
            load.id.to_string(),
            load.file,
            load.table,
            state,
            load.rows.to_string(),
            load.rejected.to_string(),
            load.created.to_string(),
            format!("{} to {}", load.first_index, load.last_index),
        ]);
    }
    console.grid(&grid)
}
