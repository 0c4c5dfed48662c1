//! `tagma load list`.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_core::{ErrorKind, schema::Name};
use tagma_proto::pb::{catalog::v1::ListTablesRequest, ingest::v1::Load};

use crate::{console::Console, output::Grid};

const TERMINAL_LOADS: usize = 100;

/// List loaded files, newest first
#[derive(Debug, clap::Args)]
pub(crate) struct ListArgs {
    /// Only loads into this table
    #[arg(long, value_name = "TABLE", value_parser = Name::new)]
    table: Option<Name>,
    /// Maximum number of loads [default: 100 in a terminal, otherwise all]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    limit: Option<u32>,
    /// Only loads with a lower ID
    #[arg(long, value_name = "ID", value_parser = clap::value_parser!(u64).range(1..))]
    before: Option<u64>,
}

#[derive(Debug, Serialize)]
struct Answer {
    loads: Vec<LoadAnswer>,
    /// The `--before` of the next page; absent: there are no more loads.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_before: Option<u64>,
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

/// Fails if the table neither exists nor was deleted. A caller who cannot list tables passes.
async fn check_table(name: &Name, connection: &Connection) -> Result<(), Failure> {
    let request = ListTablesRequest { for_writing: true };
    let Ok(listed) = connection.list_tables(request).await else {
        return Ok(());
    };
    let mut tables = listed.tables.iter().chain(&listed.deleted_tables);
    if tables.any(|table| table.name == name.as_str()) {
        return Ok(());
    }
    let message = format!("table `{name}` does not exist; see `tagma table list`");
    Err(Failure::local(ErrorKind::NotFound, message))
}

pub(crate) async fn run(
    args: &ListArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let limit = match args.limit {
        Some(limit) => limit as usize,
        None if console.is_terminal() && !console.is_json() => TERMINAL_LOADS,
        None => usize::MAX,
    };
    let listed =
        tagma_load::list_loads(connection, args.table.as_ref(), args.before, limit).await?;
    if let Some(table) = args.table.as_ref().filter(|_| listed.loads.is_empty()) {
        check_table(table, connection).await?;
    }
    let answer = Answer {
        loads: listed.loads.into_iter().map(LoadAnswer::from).collect(),
        next_before: (listed.next_before > 0).then_some(listed.next_before),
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
    console.grid(&grid)?;
    if let Some(before) = answer.next_before {
        console.note(&format!("for older loads, add --before {before}"));
    }
    Ok(())
}
