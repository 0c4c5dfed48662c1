//! The verbs of the noun `campaign`.

use clap::Subcommand;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::delivery::v1::{
    ControlCampaignRequest, DeleteCampaignRequest, GetCampaignRequest, ListCampaignsRequest,
};

use super::response;
use crate::{commands::delivery::report, console::Console};

/// Run campaigns of messages, waits and staff tasks; define them with `tagma apply`
#[derive(Debug, Subcommand)]
pub(crate) enum CampaignVerb {
    /// List the campaigns
    List,
    /// Show a campaign's state, and the people at each step
    Show(NameArgs),
    /// Start a draft campaign; it runs with your permissions and row scope
    Start(NameArgs),
    /// Pause a campaign and its deliveries
    Pause(NameArgs),
    /// Resume a paused campaign
    Resume(NameArgs),
    /// End a campaign permanently
    End(NameArgs),
    /// Show conversions, revenue and the uplift against the hold-out group
    Report(NameArgs),
    /// Delete a campaign that is a draft or has ended
    Delete(NameArgs),
}

#[derive(Debug, clap::Args)]
pub(crate) struct NameArgs {
    /// Campaign name
    name: String,
}

/// Reads or controls campaigns.
///
/// # Errors
/// The coordinator's error.
pub(crate) async fn run(
    verb: &CampaignVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let (action, args) = match verb {
        CampaignVerb::List => {
            let listed = connection.list_campaigns(ListCampaignsRequest {}).await?;
            return response::print_all(listed.campaigns, console);
        }
        CampaignVerb::Show(NameArgs { name }) => {
            let request = GetCampaignRequest { name: name.clone() };
            return response::print(connection.get_campaign(request).await?.campaign, console);
        }
        CampaignVerb::Report(args) => {
            return report::of_campaign(&args.name, connection, console).await;
        }
        CampaignVerb::Delete(NameArgs { name }) => {
            let request = DeleteCampaignRequest { name: name.clone() };
            connection.delete_campaign(request).await?;
            console.note(&format!("deleted campaign {name}"));
            let answer = serde_json::json!({"campaign": name});
            return console.json(&answer).map(drop);
        }
        CampaignVerb::Start(args) => ("start", args),
        CampaignVerb::Pause(args) => ("pause", args),
        CampaignVerb::Resume(args) => ("resume", args),
        CampaignVerb::End(args) => ("end", args),
    };
    let request = ControlCampaignRequest {
        name: args.name.clone(),
        action: action.to_owned(),
    };
    let changed = connection.control_campaign(request).await?;
    response::print(changed.campaign, console)
}
