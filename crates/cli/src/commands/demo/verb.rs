//! `tagma demo` and its subcommands.

use clap::Subcommand;
use tagma_client::{Connection, Failure};

use super::{generate, load, score};
use crate::console::Console;

/// Generate or load demo data, and score identity resolution against its ground truth
///
/// `tagma demo --tags 800` is short for `tagma demo load --tags 800`.
#[derive(Debug, clap::Args)]
#[command(arg_required_else_help = true)]
pub(crate) struct DemoArgs {
    #[command(subcommand)]
    verb: Option<DemoVerb>,
    /// Grow the clinic example to this number of tags, up to 1000; loads it into an empty cluster
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000))]
    tags: Option<u32>,
}

#[derive(Debug, Subcommand)]
enum DemoVerb {
    Generate(generate::GenerateArgs),
    Load(load::DemoLoadArgs),
    Score(score::ScoreArgs),
}

impl DemoArgs {
    /// Whether the command calls no coordinator.
    pub(crate) fn is_local(&self) -> bool {
        matches!(self.verb, Some(DemoVerb::Generate(_) | DemoVerb::Score(_)))
    }
}

pub(crate) async fn run(
    args: &DemoArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match (&args.verb, args.tags) {
        (Some(DemoVerb::Generate(args)), None) => generate::run(args, console).await,
        (Some(DemoVerb::Load(args)), None) => load::run(args, connection, console).await,
        (Some(DemoVerb::Score(args)), None) => score::run(args, console),
        (None, tags @ Some(_)) => {
            let args = load::DemoLoadArgs {
                people: load::PEOPLE_DEFAULT,
                history_weeks: load::HISTORY_WEEKS_DEFAULT,
                tags,
            };
            load::run(&args, connection, console).await
        }
        _ => {
            let problem = "`tagma demo` takes either --tags or a subcommand: see --help";
            Err(Failure::Usage(problem.to_owned()))
        }
    }
}
