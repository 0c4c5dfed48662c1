//! `tagma identity repair`.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::identity::v1::RepairSeparationsRequest;

use crate::{console::Console, output::Grid};

/// Give unmerged people the identifiers and rows that stayed with the other person
///
/// `tagma identity unmerge` does this itself. Use this command for unmerges that were interrupted,
/// or made by version 0.3.0 or earlier. Run the tags again afterwards.
#[derive(Debug, clap::Args)]
pub(crate) struct RepairArgs {
    /// Only list the people who need a repair
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Default, Serialize)]
struct RepairReport {
    pairs: Vec<Pair>,
    index: u64,
}

#[derive(Debug, Serialize)]
struct Pair {
    oneid: i64,
    other: i64,
    state: &'static str,
}

pub(crate) async fn run(
    args: &RepairArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let dry_run = args.dry_run;
    let state = if dry_run { "needs_repair" } else { "repaired" };
    let mut report = RepairReport::default();
    let mut offset = 0;
    loop {
        let request = RepairSeparationsRequest { dry_run, offset };
        let response = connection.repair_separations(request).await?;
        report.pairs.extend(response.pairs.iter().map(|pair| Pair {
            oneid: pair.oneid,
            other: pair.other_oneid,
            state: if pair.too_large { "too_large" } else { state },
        }));
        report.index = response.log_index;
        offset = response.next_offset;
        if offset == 0 {
            break;
        }
    }
    connection.wait_served(report.index).await?;
    if console.json(&report)? {
        return Ok(());
    }
    if report.pairs.is_empty() {
        console.note("no separated people need a repair");
        return Ok(());
    }
    let mut grid = Grid::new(&["oneid", "separated from", "state"]);
    for Pair {
        oneid,
        other,
        state,
    } in report.pairs
    {
        grid.row([oneid.to_string(), other.to_string(), state.to_owned()]);
    }
    console.grid(&grid)
}
