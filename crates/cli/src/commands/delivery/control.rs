//! `tagma delivery show`, and the verbs that change a delivery's state.

use tagma_client::{Connection, Failure};
use tagma_proto::pb::delivery::v1::{ControlDeliveryRequest, Review};

use super::{response, wait};
use crate::console::Console;

#[derive(Debug, clap::Args)]
pub(crate) struct IdArgs {
    /// Delivery ID, as printed by `tagma deliver` and `tagma delivery list`
    pub(super) id: String,
}

#[derive(Debug, clap::Args)]
pub(crate) struct WaitArgs {
    /// Delivery ID, as printed by `tagma deliver` and `tagma delivery list`
    pub(super) id: String,
    /// Wait until a send is completed or a sync has run; fail if it is paused, held or cancelled
    #[arg(long)]
    pub(super) wait: bool,
}

pub(super) async fn show(
    args: &WaitArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let mut delivery = wait::get(&args.id, connection).await?;
    if args.wait {
        delivery = wait::until_done(delivery, None, connection, console).await?;
    }
    response::print(delivery, console)
}

pub(super) async fn run(
    action: &str,
    id: &str,
    waits: bool,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = ControlDeliveryRequest {
        id: id.to_owned(),
        action: action.to_owned(),
        review: None,
    };
    // Read before the action, because a short sync can end before the response arrives.
    let mut last_sync = None;
    if waits && action != "resume" {
        last_sync = wait::synced_unix_us(&wait::get(id, connection).await?);
    }
    let mut delivery = response::required(connection.control_delivery(request).await?.delivery)?;
    if waits {
        delivery = wait::until_done(delivery, last_sync, connection, console).await?;
    }
    response::print(delivery, console)
}

pub(super) async fn review(
    action: &str,
    id: &str,
    review: Review,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = ControlDeliveryRequest {
        id: id.to_owned(),
        action: action.to_owned(),
        review: Some(review),
    };
    let delivery = connection.control_delivery(request).await?.delivery;
    response::print(response::required(delivery)?, console)
}
