//! `tagma message`: the library of saved messages.

use clap::Subcommand;
use serde_json::{Map, Value, json};
use tagma_client::{Connection, Failure};
use tagma_core::{ErrorKind, Message};
use tagma_proto::pb::delivery::v1::{
    ListChannelsRequest, ListSavedMessagesRequest, PreviewMessageRequest, SavedMessage, Sms,
};

use super::deliver;
use crate::{
    args::{parse_person, resolve_person},
    console::Console,
    output::{Grid, json_output},
};

/// Use the library of saved messages; define them with `tagma apply`, or in the console
#[derive(Debug, Subcommand)]
pub(crate) enum MessageVerb {
    /// List the saved messages
    List,
    /// Print a saved message for one person, with its length and parts if it is an SMS
    Preview(PreviewArgs),
}

#[derive(Debug, clap::Args)]
pub(crate) struct PreviewArgs {
    /// Message name
    name: String,
    /// Channel whose settings apply [default: the first one of the message's kind]
    #[arg(long, value_name = "NAME")]
    channel: Option<String>,
    /// Person whose tags fill the message: TYPE:VALUE or oneid:N [default: any]
    #[arg(long, value_name = "P", value_parser = parse_person)]
    person: Option<String>,
}

json_output! {
    struct MessageAnswer from saved: SavedMessage {
        name: String,
        title: Option<String>,
        kind: String,
        origin: String,
        content: Map<String, Value> = saved_content(saved),
    }
}

fn saved_content(saved: &SavedMessage) -> Map<String, Value> {
    let document: Value = serde_json::from_str(&saved.json).unwrap_or_default();
    document["content"].as_object().cloned().unwrap_or_default()
}

json_output! {
    /// An SMS in the output of a preview.
    pub(super) struct SmsAnswer from sms: Sms {
        text: String,
        encoding: String,
        length: u32,
        parts: u32,
        capacity: u32,
    }
}

impl SmsAnswer {
    pub(super) fn summary(&self) -> String {
        let noun = if self.parts == 1 { "part" } else { "parts" };
        format!(
            "SMS of {} {noun}, with {} of {} characters ({}): {}",
            self.parts, self.length, self.capacity, self.encoding, self.text
        )
    }
}

/// Lists or previews saved messages.
pub(super) async fn run(
    verb: &MessageVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        MessageVerb::List => print_all(list(connection).await?, console),
        MessageVerb::Preview(args) => preview(args, connection, console).await,
    }
}

async fn list(connection: &Connection) -> Result<Vec<MessageAnswer>, Failure> {
    let listed = connection.list_saved_messages(ListSavedMessagesRequest {});
    Ok(listed.await?.messages.into_iter().map(Into::into).collect())
}

async fn find(name: &str, connection: &Connection) -> Result<MessageAnswer, Failure> {
    let mut all = list(connection).await?.into_iter();
    let found = all.find(|one| one.name == name.to_lowercase());
    found.ok_or_else(|| Failure::local(ErrorKind::NotFound, Message::unknown("message", &name)))
}

/// The content fields of a saved message.
pub(super) async fn content(
    name: &str,
    connection: &Connection,
) -> Result<Map<String, Value>, Failure> {
    Ok(find(name, connection).await?.content)
}

fn print_all(messages: Vec<MessageAnswer>, console: &mut Console) -> Result<(), Failure> {
    if console.json(&json!({"messages": messages}))? {
        return Ok(());
    }
    let mut grid = Grid::new(&["message", "title", "kind", "origin"]);
    for one in messages {
        let title = one.title.unwrap_or_default();
        grid.row([one.name, title, one.kind, one.origin]);
    }
    console.grid(&grid)
}

async fn preview(
    args: &PreviewArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let MessageAnswer { kind, content, .. } = find(&args.name, connection).await?;
    let mut channel = args.channel.clone();
    if channel.is_none() {
        let listed = connection.list_channels(ListChannelsRequest {}).await?;
        let mut channels = listed.channels.into_iter();
        channel = channels.find(|one| one.kind == kind).map(|one| one.name);
    }
    let channel = channel.ok_or_else(|| {
        Failure::invalid(format!(
            "no channel has the kind `{kind}`: define one, or choose another with --channel"
        ))
    })?;
    let oneid = match &args.person {
        Some(person) => resolve_person(person, connection).await?,
        None => 0,
    };
    let request = PreviewMessageRequest {
        json: json!({"channel": channel, "content": content}).to_string(),
        oneid,
        ..PreviewMessageRequest::default()
    };
    deliver::preview(request, connection, console).await
}
