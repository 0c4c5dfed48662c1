//! `tagma cluster replace-coordinator`.

use tagma_client::{Connection, Failure};
use tagma_core::ErrorKind;
use tagma_proto::pb::cluster::v1::{AddCoordinatorRequest, StatusRequest};

use super::settled::{Awaited, settled};
use crate::console::Console;

/// Put a new coordinator in the place of one that is lost
///
///     tagma cluster replace-coordinator 2
///     tagma cluster replace-coordinator 2 http://10.0.0.9:7700
///
/// For a machine that is gone, or a folder: a coordinator never goes on with an empty one under its
/// old number, since it has forgotten what it has promised. The new one gets a number of its own
/// and a copy of the log; the old one leaves in the same moment that the new one gets its vote.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct ReplaceArgs {
    /// Number of the lost one in `tagma cluster status`
    #[arg(value_name = "ID")]
    id: u64,
    /// Where the new one is reached [default: where the lost one was]
    #[arg(value_name = "URL")]
    address: Option<String>,
}

pub(crate) async fn run(
    args: &ReplaceArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let nodes = connection.status(StatusRequest {}).await?.nodes.into_iter();
    let mut old = nodes.filter(|node| node.role == "coordinator" && node.id == args.id);
    let old = old.next().ok_or_else(|| {
        let id = args.id;
        let words = format!("there is no coordinator {id}: see `tagma cluster status`");
        Failure::local(ErrorKind::NotFound, words)
    })?;
    let learner = old.membership == "learner";
    let request = AddCoordinatorRequest {
        address: args.address.clone().unwrap_or(old.address),
        learner,
        replaces: args.id,
    };
    let node = connection.add_coordinator(request).await?.node;
    let awaited = Awaited {
        present: Some(node),
        gone: Some(args.id),
        learner,
    };
    let added = settled(awaited, connection, console).await?;
    if console.json(&added)? {
        return Ok(());
    }
    console.note(&format!(
        "coordinator {node} takes part in the place of {}",
        args.id
    ));
    Ok(())
}
