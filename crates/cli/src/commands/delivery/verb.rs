//! The commands that reach people, and the verbs of the noun `delivery`.

use clap::Subcommand;
use tagma_client::{Connection, Failure};

use super::{
    control::{self, IdArgs, WaitArgs},
    deliver,
    goal::ReportGoalArgs,
    list, program, report,
    review::{ApproveArgs, NoteArgs},
};
use crate::{
    commands::{campaign, channel},
    console::Console,
};

/// The top-level commands for deliveries, channels and campaigns.
#[derive(Debug, Subcommand)]
pub(crate) enum DeliveryCommand {
    Deliver(Box<deliver::DeliverArgs>),
    #[command(subcommand)]
    Delivery(DeliveryVerb),
    #[command(subcommand)]
    Channel(channel::ChannelVerb),
    #[command(subcommand)]
    Consent(channel::ConsentVerb),
    #[command(subcommand)]
    Campaign(campaign::CampaignVerb),
    #[command(subcommand)]
    Coupon(super::coupon::CouponVerb),
    #[command(subcommand)]
    Message(super::message::MessageVerb),
    #[command(subcommand)]
    Slot(super::slot::SlotVerb),
    #[command(subcommand)]
    Task(campaign::TaskVerb),
}

/// Inspect and control the deliveries that `tagma deliver` and campaigns have started
#[derive(Debug, Subcommand)]
pub(crate) enum DeliveryVerb {
    List(list::ListArgs),
    /// Show a delivery's state, and its people by outcome and reason
    Show(WaitArgs),
    /// Pause a delivery; batches in flight are completed
    Pause(IdArgs),
    /// Resume a paused delivery
    Resume(WaitArgs),
    /// Cancel a delivery; messages that have not left are never sent
    Cancel(IdArgs),
    /// Retry the messages that failed; those with an unknown outcome are not sent again
    Retry(WaitArgs),
    /// Run a sync now
    Sync(WaitArgs),
    /// Let a held sync remove the unusually large share of its set that has left the audience
    ConfirmRemovals(WaitArgs),
    /// Approve another user's send that is larger than the delivery policy allows
    Approve {
        #[command(flatten)]
        delivery: IdArgs,
        #[command(flatten)]
        args: ApproveArgs,
    },
    /// Reject a send that awaits approval, which cancels it
    Reject {
        #[command(flatten)]
        delivery: IdArgs,
        #[command(flatten)]
        args: NoteArgs,
    },
    /// Show clicks, conversions, revenue and cost, against the hold-out group and between variants
    Report {
        #[command(flatten)]
        delivery: IdArgs,
        #[command(flatten)]
        goal: ReportGoalArgs,
    },
    Totals(program::TotalsArgs),
    ControlGroup(program::ControlGroupArgs),
    Policy(Box<super::policy::PolicyArgs>),
}

/// Runs one of the commands.
///
/// # Errors
/// The coordinator's error, or a file that cannot be read.
pub(crate) async fn run(
    command: &DeliveryCommand,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match command {
        DeliveryCommand::Deliver(args) => deliver::run(args, connection, console).await,
        DeliveryCommand::Delivery(verb) => run_verb(verb, connection, console).await,
        DeliveryCommand::Channel(verb) => channel::run(verb, connection, console).await,
        DeliveryCommand::Consent(verb) => channel::run_consent(verb, connection, console).await,
        DeliveryCommand::Campaign(verb) => campaign::run(verb, connection, console).await,
        DeliveryCommand::Message(verb) => super::message::run(verb, connection, console).await,
        DeliveryCommand::Coupon(verb) => super::coupon::run(verb, connection, console).await,
        DeliveryCommand::Slot(verb) => super::slot::run(verb, connection, console).await,
        DeliveryCommand::Task(verb) => campaign::run_task(verb, connection, console).await,
    }
}

async fn run_verb(
    verb: &DeliveryVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let (action, id, waits) = match verb {
        DeliveryVerb::List(args) => return list::run(args, connection, console).await,
        DeliveryVerb::Show(args) => return control::show(args, connection, console).await,
        DeliveryVerb::Policy(args) => return super::policy::run(args, connection, console).await,
        DeliveryVerb::Totals(args) => return program::totals(args, connection, console).await,
        DeliveryVerb::ControlGroup(args) => {
            return program::set_control_group(args, connection, console).await;
        }
        DeliveryVerb::Report { delivery, goal } => {
            return report::of_delivery(&delivery.id, goal, connection, console).await;
        }
        DeliveryVerb::Approve { delivery, args } => {
            let review = args.review();
            return control::review("approve", &delivery.id, review, connection, console).await;
        }
        DeliveryVerb::Reject { delivery, args } => {
            let review = args.review();
            return control::review("reject", &delivery.id, review, connection, console).await;
        }
        DeliveryVerb::Pause(args) => ("pause", &args.id, false),
        DeliveryVerb::Cancel(args) => ("cancel", &args.id, false),
        DeliveryVerb::Resume(args) => ("resume", &args.id, args.wait),
        DeliveryVerb::Retry(args) => ("retry_failed", &args.id, args.wait),
        DeliveryVerb::Sync(args) => ("run_sync", &args.id, args.wait),
        DeliveryVerb::ConfirmRemovals(args) => ("confirm_removals", &args.id, args.wait),
    };
    control::run(action, id, waits, connection, console).await
}
