//! `tagma delivery list`.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::delivery::v1::ListDeliveriesRequest;

use super::response::DeliveryAnswer;
use crate::{console::Console, output::Grid};

/// List deliveries, newest first
#[derive(Debug, clap::Args)]
pub(crate) struct ListArgs {
    /// List the steps of this campaign [default: the deliveries that belong to no campaign]
    #[arg(long, value_name = "NAME")]
    campaign: Option<String>,
    /// Maximum number of deliveries; 0 lists all
    #[arg(long, value_name = "N", default_value_t = 100)]
    limit: u32,
}

#[derive(Debug, Serialize)]
struct Answer {
    deliveries: Vec<DeliveryAnswer>,
}

pub(super) async fn run(
    args: &ListArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = ListDeliveriesRequest {
        campaign: args.campaign.clone().unwrap_or_default(),
        limit: args.limit,
    };
    let listed = connection.list_deliveries(request).await?.deliveries;
    let answer = Answer {
        deliveries: listed.into_iter().map(DeliveryAnswer::from).collect(),
    };
    if console.json(&answer)? {
        return Ok(());
    }
    let mut grid = Grid::new(&[
        "delivery", "title", "channel", "mode", "state", "audience", "pending", "created",
    ]);
    for delivery in answer.deliveries {
        let pending = delivery.counts.get("pending").copied().unwrap_or(0);
        grid.row([
            delivery.id,
            delivery.title.unwrap_or_default(),
            delivery.channel,
            delivery.mode,
            delivery.state,
            delivery.audience.to_string(),
            pending.to_string(),
            delivery.created.0,
        ]);
    }
    console.grid(&grid)
}
