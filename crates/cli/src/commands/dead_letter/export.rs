//! `tagma dead-letter export`.

use std::{io::Write, path::PathBuf};

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_load::{
    ONLY_ITS_START,
    export::{Existing, NewFile},
};

use super::{chosen::Chosen, pages::Pages};
use crate::console::Console;

/// Write rows that went to no table to a file: mend them there, then load it
///
/// One JSON object a row, as `tagma load` reads them. Rows that have no columns, since they could
/// not be read at all, are written by --raw instead.
///
///     tagma dead-letter export --table orders --out orders.ndjson
///     tagma load orders.ndjson --table orders
///
///     tagma dead-letter export --source orders.csv --raw --out rest.csv
///     tagma load rest.csv --table orders --no-header --columns phone,amount
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct ExportArgs {
    #[command(flatten)]
    chosen: Chosen,
    /// Read at this log index instead of the newest one
    #[arg(long, value_name = "INDEX")]
    at: Option<u64>,
    /// Write the rows that could not be read, each as it came, instead of those that could
    #[arg(long)]
    raw: bool,
    /// The file: NDJSON, or with --raw lines as the source had them; always in UTF-8
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    #[command(flatten)]
    overwrite: OverwriteArgs,
}

#[derive(Debug, Default, Serialize)]
struct Answer {
    rows: u64,
    /// All letters that are not in the file.
    left_out: u64,
    /// Of these, those of which only the start is kept.
    too_long: u64,
    index: u64,
}

pub(crate) async fn run(
    args: &ExportArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let mut pages = Pages::new(connection, &args.chosen, args.at);
    let mut file = NewFile::create(&args.out, args.overwrite.existing())?;
    let mut answer = Answer::default();
    while let Some(page) = pages.next(u32::MAX).await? {
        for letter in page {
            // The start of a row may well pass for a row.
            let is_too_long = letter.reason.ends_with(ONLY_ITS_START);
            if is_too_long || is_object(&letter.original) == args.raw {
                answer.left_out += 1;
                answer.too_long += u64::from(is_too_long);
                continue;
            }
            let written = writeln!(file, "{}", letter.original);
            written.map_err(|error| Failure::file("cannot write", &args.out, &error))?;
            answer.rows += 1;
        }
    }
    file.publish()?;
    answer.index = pages.index();
    if console.json(&answer)? {
        return Ok(());
    }
    let (rows, out, index) = (answer.rows, args.out.display(), answer.index);
    console.note(&format!("{rows} rows in {out}, at index {index}"));
    match (answer.left_out - answer.too_long, args.raw) {
        (0, _) => {}
        (others, false) => console.note(&format!(
            "{others} left out that could not be read at all: --raw writes these"
        )),
        (others, true) => console.note(&format!(
            "{others} left out that could be read: without --raw these are written"
        )),
    }
    if answer.too_long > 0 {
        console.note(&format!(
            "{} left out that were too long to keep: `tagma dead-letter list --reason \
             '{ONLY_ITS_START}'` tells where their sources have them",
            answer.too_long
        ));
    }
    Ok(())
}

fn is_object(original: &str) -> bool {
    let parsed: Result<serde_json::Value, _> = serde_json::from_str(original);
    parsed.is_ok_and(|value| value.is_object())
}
