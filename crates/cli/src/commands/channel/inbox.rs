//! `tagma channel inbox` and `tagma channel click`.

use std::collections::BTreeMap;

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::delivery::v1::{ListInboxRequest, RecordClickRequest};

use crate::{
    commands::delivery::content_text,
    console::Console,
    output::{Grid, Instant, text},
};

/// Show the newest messages of a sandbox channel, rendered with each person's current tags
#[derive(Debug, clap::Args)]
pub(crate) struct InboxArgs {
    /// Channel name
    name: String,
    /// Maximum number of messages
    #[arg(long, value_name = "N", default_value_t = 20,
        value_parser = clap::value_parser!(u32).range(1..=1_000))]
    limit: u32,
}

/// Simulate a click on a tracked link from the inbox of a sandbox channel
#[derive(Debug, clap::Args)]
pub(crate) struct ClickArgs {
    /// The link, or its last path segment
    link: String,
}

#[derive(Debug, Serialize)]
struct Answer {
    messages: Vec<MessageAnswer>,
}

#[derive(Debug, Serialize)]
struct MessageAnswer {
    delivery: String,
    oneid: i64,
    variant: Option<String>,
    content: BTreeMap<String, String>,
    sent: Instant,
    link_token: Option<String>,
    clicked: bool,
}

pub(super) async fn run(
    args: &InboxArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = ListInboxRequest {
        channel: args.name.clone(),
        limit: args.limit,
    };
    let listed = connection.list_inbox(request).await?.messages;
    let messages = listed.into_iter().map(|message| MessageAnswer {
        oneid: message.oneid,
        variant: text(&message.variant),
        sent: Instant::new(message.sent_unix_us),
        content: message.content.into_iter().collect(),
        delivery: message.delivery,
        link_token: text(&message.link_token),
        clicked: message.clicked,
    });
    let answer = Answer {
        messages: messages.collect(),
    };
    if console.json(&answer)? {
        return Ok(());
    }
    let mut grid = Grid::new(&["sent", "delivery", "oneid", "variant", "message"]);
    for message in answer.messages {
        grid.row([
            message.sent.0,
            message.delivery,
            message.oneid.to_string(),
            message.variant.unwrap_or_default(),
            content_text(&message.content),
        ]);
    }
    console.grid(&grid)
}

pub(super) async fn click(
    args: &ClickArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let token = args.link.rsplit('/').next().unwrap_or_default().to_owned();
    let request = RecordClickRequest {
        token: token.clone(),
    };
    connection.record_click(request).await?;
    console.note("clicked the link; only the first click of a message counts");
    console.json(&serde_json::json!({"token": token})).map(drop)
}
