//! The verbs of the noun `campaign`.

use clap::Subcommand;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::delivery::v1::{
    ControlCampaignRequest, GetCampaignRequest, ListCampaignsRequest, Review,
};

use super::{response, steps, why};
use crate::commands::delivery::review::{ApproveArgs, NoteArgs};
use crate::{
    commands::delivery::{goal::ReportGoalArgs, report, trial},
    commands::launch::{LaunchArgs, Subject},
    console::Console,
};

/// Run campaigns of messages, waits and staff tasks; define them with `tagma apply`
#[derive(Debug, Subcommand)]
pub(crate) enum CampaignVerb {
    /// List the campaigns
    List,
    /// Show a campaign's state, and the people at each step and on each edge
    Show(ShowArgs),
    Test(trial::TestArgs),
    /// Start a draft campaign; it runs with your permissions and row scope
    Start {
        #[command(flatten)]
        campaign: NameArgs,
        #[command(flatten)]
        launch: LaunchArgs,
        /// Print who would get each message and task, and who would own the tasks, without starting
        #[arg(long)]
        dry_run: bool,
    },
    Why(why::WhyArgs),
    /// Pause a campaign and its deliveries
    Pause(NameArgs),
    /// Resume a paused campaign
    Resume(NameArgs),
    /// End a campaign permanently
    End(NameArgs),
    /// Move the people in earlier versions to the current steps; each stays at their step
    Move(NameArgs),
    /// Let the held entries of an unusual wave enter, if they still qualify
    Admit(HeldArgs),
    /// Drop the held entries of an unusual wave
    Discard(HeldArgs),
    /// Approve the entries or the edit of another user's campaign that the delivery policy holds
    Approve {
        #[command(flatten)]
        campaign: NameArgs,
        /// ID of the content that you have reviewed, as printed by `tagma campaign show`
        #[arg(long, value_name = "ID")]
        content_id: String,
        #[command(flatten)]
        args: ApproveArgs,
    },
    /// Reject the entries or the edit that await approval; they stay on hold
    Reject {
        #[command(flatten)]
        campaign: NameArgs,
        #[command(flatten)]
        args: NoteArgs,
    },
    /// Show conversions, revenue and the uplift against the hold-out group
    Report {
        #[command(flatten)]
        campaign: NameArgs,
        #[command(flatten)]
        goal: ReportGoalArgs,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct NameArgs {
    /// Campaign name
    name: String,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ShowArgs {
    /// Campaign name
    name: String,
    /// Version whose steps and entries to show [default: the current steps, with all entries]
    #[arg(long, value_name = "N")]
    of_version: Option<u32>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct HeldArgs {
    /// Campaign name
    name: String,
    /// Number of held people that you have checked; fails if more are held [default: any number]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    people: Option<u64>,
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
    let (action, name, held_people) = match verb {
        CampaignVerb::List => {
            let listed = connection.list_campaigns(ListCampaignsRequest {}).await?;
            return response::print_all(listed.campaigns, console);
        }
        CampaignVerb::Show(ShowArgs { name, of_version }) => {
            let request = GetCampaignRequest { name: name.clone() };
            let mut campaign = connection.get_campaign(request).await?.campaign;
            if let (Some(campaign), Some(number)) = (&mut campaign, *of_version) {
                steps::select_version(campaign, number)?;
            }
            return response::print(campaign, console);
        }
        CampaignVerb::Test(args) => return trial::run(args, connection, console).await,
        CampaignVerb::Report { campaign, goal } => {
            return report::of_campaign(&campaign.name, goal, connection, console).await;
        }
        CampaignVerb::Why(args) => return why::run(args, connection, console).await,
        CampaignVerb::Start {
            campaign,
            launch,
            dry_run,
        } => {
            let subject = Subject::Campaign(campaign.name.clone());
            if *dry_run {
                let summary = launch.dry_run(subject, connection, console).await?;
                return if console.json(&summary)? {
                    Ok(())
                } else {
                    summary.print(console)
                };
            }
            if launch.can_stop(console) {
                launch.confirm(subject, connection, console).await?;
            }
            ("start", &campaign.name, None)
        }
        CampaignVerb::Pause(args) => ("pause", &args.name, None),
        CampaignVerb::Resume(args) => ("resume", &args.name, None),
        CampaignVerb::End(args) => ("end", &args.name, None),
        CampaignVerb::Move(args) => ("move", &args.name, None),
        CampaignVerb::Admit(args) => ("admit", &args.name, args.people),
        CampaignVerb::Discard(args) => ("discard", &args.name, args.people),
        CampaignVerb::Approve { campaign, .. } => ("approve", &campaign.name, None),
        CampaignVerb::Reject { campaign, .. } => ("reject", &campaign.name, None),
    };
    let review = match verb {
        CampaignVerb::Approve {
            content_id, args, ..
        } => Some(Review {
            content_id: content_id.clone(),
            ..args.review()
        }),
        CampaignVerb::Reject { args, .. } => Some(args.review()),
        _ => None,
    };
    let request = ControlCampaignRequest {
        name: name.clone(),
        action: action.to_owned(),
        held_people: held_people.unwrap_or(0),
        review,
    };
    let changed = connection.control_campaign(request).await?;
    console.warn(changed.warnings);
    if action == "move" && changed.campaign.as_ref().is_some_and(|one| !one.is_moving) {
        console.note("no one is left to move");
    }
    response::print(changed.campaign, console)
}
