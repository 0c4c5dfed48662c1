//! `tagma campaign why`.

use serde_json::json;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::delivery::v1::ExplainCampaignRequest;

use crate::{
    args::{parse_person, resolve_person},
    console::Console,
    output::{Grid, Instant},
};

/// Explain why a person got a campaign's messages, or why not
#[derive(Debug, clap::Args)]
pub(crate) struct WhyArgs {
    /// Campaign name
    name: String,
    /// The person: TYPE:VALUE or oneid:N
    #[arg(value_parser = parse_person)]
    person: String,
}

pub(super) async fn run(
    args: &WhyArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let oneid = resolve_person(&args.person, connection).await?;
    let request = ExplainCampaignRequest {
        name: args.name.clone(),
        oneid,
    };
    let mut grid = Grid::new(&["when", "what"]);
    let mut facts = Vec::new();
    for fact in connection.explain_campaign(request).await?.facts {
        let time = fact.time_unix_us.map(|time| Instant::new(time).0);
        facts.push(json!({"time": time, "text": fact.text}));
        grid.row([time.unwrap_or_else(|| "now".to_owned()), fact.text]);
    }
    if console.json(&json!({"oneid": oneid, "facts": facts}))? {
        return Ok(());
    }
    console.grid(&grid)
}
