//! `tagma load undo`.

use serde::Serialize;
use tagma_client::{Connection, Failure, thousands};
use tagma_load::is_deletion;
use tagma_proto::pb::{
    catalog::v1::{ListTablesRequest, Table},
    ingest::v1::{Load, UndoLoadRequest, UndoLoadResponse},
};

use crate::{
    console::Console,
    output::{Bar, Bars, quantity},
};

/// Undo a load, as if the file had never been loaded
///
///     tagma load list             # show the load IDs
///     tagma load undo 7
///
/// Removes the load's rows and dead letters, restores the rows that it replaced or deleted, removes
/// people known only from it, and splits people linked only by it. Reads at older indexes and
/// published tag versions do not change: run the tags again. The same file can be loaded again.
/// Returns when the identities of all affected people are repaired. If it is interrupted, the work
/// continues in the cluster.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct UndoArgs {
    /// Load ID, as shown by `tagma load list`
    #[arg(value_name = "ID")]
    id: u64,
}

#[derive(Debug, Serialize)]
struct Answer {
    id: u64,
    file: String,
    table: String,
    already_undone: bool,
    /// Index from which the load's rows are gone.
    index: u64,
    /// Index from which people are as without it.
    settled_index: u64,
    rows: u64,
    rejected: u64,
    people_gone: u64,
    people_parted: u64,
    identifiers: u64,
    people_kept: u64,
    /// Accounts whose refusal of marketing came with the load, and still holds.
    refusals_kept: u64,
    /// What the load had replaced or deleted, as a sentence. Omitted: it could only add rows.
    #[serde(skip_serializing_if = "Option::is_none")]
    restored: Option<String>,
}

pub(crate) async fn run(
    args: &UndoArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    // The undo removes the record of a replacement. Listing needs a permission that it does not.
    let listed = connection.list_tables(ListTablesRequest::default()).await;
    let tables = listed.map(|listed| listed.tables).unwrap_or_default();
    let first = ask(args.id, connection).await?;
    let already_undone = first.was_undone;
    let settled = settled(args.id, first, connection, console).await?;
    connection.wait_served(settled.settled_log_index).await?;
    let load = settled.load.unwrap_or_default();
    let table = tables.iter().find(|table| table.name == load.table);
    let answer = Answer {
        restored: table
            .filter(|_| !already_undone)
            .and_then(|table| restored(&load, table)),
        id: args.id,
        file: load.file,
        table: load.table,
        already_undone,
        index: load.undone_log_index,
        settled_index: settled.settled_log_index,
        rows: load.rows,
        rejected: load.rejected,
        people_gone: settled.people_gone,
        people_parted: settled.people_parted,
        identifiers: settled.identifiers,
        people_kept: settled.people_kept,
        refusals_kept: settled.refusals_kept,
    };
    if console.json(&answer)? {
        return Ok(());
    }
    lines(&answer).iter().for_each(|line| console.note(line));
    Ok(())
}

fn restored(load: &Load, table: &Table) -> Option<String> {
    let (name, id) = (&table.name, load.producer);
    let replacement = table.replacement.as_ref();
    let Some(replacement) = replacement.filter(|r| r.loads.contains(&id)) else {
        let did = if is_deletion(load) {
            "deleted"
        } else {
            "replaced or deleted"
        };
        return (table.kind != "events" && load.rows > 0)
            .then(|| format!("restored the rows of `{name}` that only this load {did}"));
    };
    let index = replacement.log_index;
    let mut text =
        format!("restored the rows that `{name}` had before it was replaced at index {index}");
    let others = replacement.loads.iter().filter(|other| **other != id);
    let others: Vec<String> = others.map(u64::to_string).collect();
    if !others.is_empty() {
        let others = others.join(", ");
        text += &format!("; the other loads of that dump remain until you undo them: {others}");
    }
    Some(text)
}

async fn ask(id: u64, connection: &Connection) -> Result<UndoLoadResponse, Failure> {
    let request = UndoLoadRequest { producer: id };
    Ok(connection.undo_load(request).await?)
}

/// Asks again until nobody is left to be settled.
async fn settled(
    id: u64,
    mut answer: UndoLoadResponse,
    connection: &Connection,
    console: &Console,
) -> Result<UndoLoadResponse, Failure> {
    let bars = Bars::new(console.shows_progress());
    let mut bar: Option<(Bar, u64)> = None;
    while answer.settled_log_index == 0 {
        let (bar, left) = bar.get_or_insert_with(|| {
            let all = answer.people_left;
            (bars.people(all, "repairing identities"), all)
        });
        bar.advance(left.saturating_sub(answer.people_left));
        *left = answer.people_left.min(*left);
        answer = ask(id, connection).await?;
    }
    if let Some((bar, _)) = bar {
        bar.done();
    }
    Ok(answer)
}

fn lines(answer: &Answer) -> Vec<String> {
    let Answer { id, file, .. } = answer;
    let index = answer.index;
    let mut lines = vec![match answer.already_undone {
        true => format!("{file} (load {id}) was already undone at index {index}: nothing changed"),
        false => format!(
            "{file} (load {id}) undone at index {index}: removed {} and {} from `{}`",
            quantity(answer.rows, "row", "rows"),
            quantity(answer.rejected, "dead letter", "dead letters"),
            answer.table,
        ),
    }];
    lines.extend(answer.restored.clone());
    lines.push(format!(
        "identities repaired by index {}: {} removed, {} created by splits, {} removed",
        answer.settled_index,
        quantity(answer.people_gone, "person", "people"),
        thousands(answer.people_parted),
        quantity(answer.identifiers, "identifier", "identifiers"),
    ));
    if answer.people_kept > 0 {
        lines.push(format!(
            "{} unchanged: too many rows to be split",
            quantity(answer.people_kept, "person remains", "people remain")
        ));
    }
    if answer.refusals_kept > 0 {
        lines.push(format!(
            "{} of marketing from this load: if that is a mistake, run `tagma consent lift --load \
             {id} --reason TEXT`",
            quantity(
                answer.refusals_kept,
                "account keeps its refusal",
                "accounts keep their refusals"
            )
        ));
    }
    lines
}
