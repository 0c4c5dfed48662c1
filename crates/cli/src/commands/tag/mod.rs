//! Tags.

mod backfill;
pub(crate) mod cancel;
pub(crate) mod delete;
pub(crate) mod health;
pub(crate) mod history;
pub(crate) mod list;
pub(crate) mod manual;
pub(crate) mod model;
mod progress;
pub(crate) mod rollback;
pub(crate) mod run;
pub(crate) mod runs;
pub(crate) mod show;
pub(crate) mod versions;

use clap::Subcommand;

/// Run, inspect, roll back and delete tags
#[derive(Debug, Subcommand)]
pub(crate) enum TagVerb {
    List(list::ListArgs),
    Show(show::ShowArgs),
    Health(health::HealthArgs),
    Run(run::RunArgs),
    Runs(runs::RunsArgs),
    Cancel(cancel::CancelArgs),
    History(history::HistoryArgs),
    Rollback(rollback::RollbackArgs),
    Delete(delete::DeleteArgs),
    #[command(flatten)]
    Manual(manual::ManualVerb),
    #[command(flatten)]
    Model(model::ModelVerb),
}
