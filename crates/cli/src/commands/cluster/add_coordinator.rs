//! `tagma cluster add-coordinator`.

use tagma_client::{Connection, Failure};
use tagma_proto::pb::cluster::v1::AddCoordinatorRequest;

use super::settled::{Awaited, settled};
use crate::console::Console;

/// Let one more coordinator take part
///
///     tagma coordinator --join http://10.0.0.1:7700 --advertise http://10.0.0.4:7700 …
///     tagma cluster add-coordinator http://10.0.0.4:7700
///
/// It gets a copy of the log first, and a vote once it has caught up; writes go on meanwhile. Start
/// it before or after this command, which returns when it votes. 3 coordinators go on without any
/// one of them, 5 without any two; 2 and 4 bear no more than 1 and 3.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct AddArgs {
    /// Where others reach it, as in its own --advertise
    #[arg(value_name = "URL")]
    address: String,
    /// Without a vote for good: it answers questions and takes in rows, and no majority needs it
    #[arg(long)]
    learner: bool,
}

pub(crate) async fn run(
    args: &AddArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = AddCoordinatorRequest {
        address: args.address.clone(),
        learner: args.learner,
        replaces: 0,
    };
    let node = connection.add_coordinator(request).await?.node;
    let awaited = Awaited {
        present: Some(node),
        gone: None,
        learner: args.learner,
    };
    let added = settled(awaited, connection, console).await?;
    if console.json(&added)? {
        return Ok(());
    }
    console.note(&format!("coordinator {node} takes part"));
    Ok(())
}
