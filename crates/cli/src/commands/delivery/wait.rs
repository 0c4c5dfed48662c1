//! `--wait`: polls a delivery until it has done its work.

use std::time::Duration;

use tagma_client::{Connection, Failure};
use tagma_core::ErrorKind;
use tagma_proto::pb::delivery::v1::{Delivery, GetDeliveryRequest};

use super::response::required;
use crate::{console::Console, output::Bars};

const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub(super) async fn get(id: &str, connection: &Connection) -> Result<Delivery, Failure> {
    let request = GetDeliveryRequest { id: id.to_owned() };
    required(connection.get_delivery(request).await?.delivery)
}

/// The end of a sync's last run.
pub(super) fn synced_unix_us(delivery: &Delivery) -> Option<i64> {
    delivery.sync.as_ref().and_then(|sync| sync.synced_unix_us)
}

/// Whether it is a sync with an interval, which is never completed.
fn repeats(delivery: &Delivery) -> bool {
    let spec = serde_json::from_str::<serde_json::Value>(&delivery.json);
    spec.is_ok_and(|spec| !spec["every"].is_null())
}

/// Returns when the delivery is completed, or a repeating sync has ended a run after `last_sync`.
///
/// # Errors
/// `Conflict` if the delivery stops before that.
pub(super) async fn until_done(
    mut delivery: Delivery,
    last_sync: Option<i64>,
    connection: &Connection,
    console: &mut Console,
) -> Result<Delivery, Failure> {
    let bars = Bars::new(console.shows_progress());
    let (mut bar, mut last_problem) = (None, String::new());
    loop {
        if matches!(delivery.state.as_str(), "paused" | "held" | "cancelled") {
            return Err(stopped(&delivery));
        }
        let is_done = if repeats(&delivery) {
            synced_unix_us(&delivery) > last_sync
        } else {
            delivery.state == "completed"
        };
        if is_done {
            return Ok(delivery);
        }
        if delivery.problem != last_problem && !delivery.problem.is_empty() {
            console.note(&format!("waiting: {}", delivery.problem));
        }
        last_problem.clone_from(&delivery.problem);
        if delivery.mode == "send" && delivery.state == "running" {
            let decided = delivery.outcomes.iter().filter(|o| o.outcome != "pending");
            bar.get_or_insert_with(|| bars.people(delivery.audience, "delivering"))
                .reach(decided.map(|count| count.people).sum());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        delivery = get(&delivery.id, connection).await?;
    }
}

fn stopped(delivery: &Delivery) -> Failure {
    let mut message = format!("delivery {} is {}", delivery.id, delivery.state);
    if !delivery.problem.is_empty() {
        message = format!("{message}: {}", delivery.problem);
    }
    Failure::local(ErrorKind::Conflict, message)
}
