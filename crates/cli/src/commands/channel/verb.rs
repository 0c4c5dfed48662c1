//! The verbs of the noun `channel`, and those that need only a channel's name.

use clap::Subcommand;
use serde_json::json;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::delivery::v1::TestChannelRequest;

use super::{inbox, list};
use crate::{commands::stored_secret, console::Console};

/// Manage the outside services that deliveries reach; define them with `tagma apply`
#[derive(Debug, Subcommand)]
pub(crate) enum ChannelVerb {
    /// List the defined channels
    List,
    Kinds(list::KindsArgs),
    /// Check a channel's credentials with its service, without sending a message
    Test(NameArgs),
    SetSecret(stored_secret::SetSecretArgs),
    Inbox(inbox::InboxArgs),
    Click(inbox::ClickArgs),
}

#[derive(Debug, clap::Args)]
pub(crate) struct NameArgs {
    /// Channel name
    name: String,
}

/// Reads or tests channels.
///
/// # Errors
/// The coordinator's error, or the problem that a test has found.
pub(crate) async fn run(
    verb: &ChannelVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        ChannelVerb::List => list::channels(connection, console).await,
        ChannelVerb::Kinds(args) => list::kinds(args, connection, console).await,
        ChannelVerb::Test(args) => test(&args.name, connection, console).await,
        ChannelVerb::SetSecret(args) => {
            stored_secret::set_for_channel(args, connection, console).await
        }
        ChannelVerb::Inbox(args) => inbox::run(args, connection, console).await,
        ChannelVerb::Click(args) => inbox::click(args, connection, console).await,
    }
}

async fn test(name: &str, connection: &Connection, console: &mut Console) -> Result<(), Failure> {
    let request = TestChannelRequest {
        name: name.to_owned(),
    };
    let problem = connection.test_channel(request).await?.problem;
    if !problem.is_empty() {
        let message = format!("channel `{name}` failed its test: {problem}");
        return Err(Failure::invalid(message));
    }
    console.note(&format!("channel {name} passed its test"));
    console.json(&json!({"channel": name})).map(drop)
}
