//! `tagma demo score`: an assignment of records or identifiers to OneIDs against the truth.

use std::path::PathBuf;

use tagma_client::{Failure, thousands};
use tagma_demo::{Pairs, Score, score};

use crate::{console::Console, output::Grid};

/// Score OneIDs against the ground truth of a generated data set
///
///     tagma members TRUE --out people.csv --identifiers crm_id,phone,openid,unionid
///     tagma demo score --truth clinic/truth --assignment people.csv
///
/// Reports pairwise precision and recall. Precision is the share of pairs with the same OneID that
/// belong to the same person; recall is the share of pairs of the same person that have the same
/// OneID. The assignment is a CSV file with a header row, in one of three layouts: `oneid` plus a
/// column per identifier type (multiple values joined by `;`), `type,value,oneid`, or
/// `source,key,oneid` for records.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct ScoreArgs {
    /// The `truth` directory of a generated data set
    #[arg(long, value_name = "DIR")]
    truth: PathBuf,
    /// CSV file that maps identifiers or records to OneIDs
    #[arg(long, value_name = "FILE")]
    assignment: PathBuf,
}

pub(crate) fn run(args: &ScoreArgs, console: &mut Console) -> Result<(), Failure> {
    let score = score(&args.truth, &args.assignment)?;
    if console.json(&score)? {
        return Ok(());
    }
    tell(console, &score)
}

fn tell(console: &mut Console, score: &Score) -> Result<(), Failure> {
    let mut grid = Grid::new(&["people", "precision", "recall", "pairs", "found", "right"]);
    let share = |share: Option<f64>| share.map_or_else(String::new, |share| format!("{share:.6}"));
    let mut row = |people: &str, pairs: &Pairs| {
        grid.row([
            people.to_owned(),
            share(pairs.precision),
            share(pairs.recall),
            thousands(pairs.actual),
            thousands(pairs.predicted),
            thousands(pairs.both),
        ]);
    };
    row("all", &score.all);
    row("decidable", &score.decidable);
    console.grid(&grid)?;
    console.note(&format!(
        "scored {} identifiers or records that belong to one person each, {} of them without a \
         OneID; skipped {} others",
        thousands(score.elements),
        thousands(score.missing),
        thousands(score.passed_over),
    ));
    Ok(())
}
