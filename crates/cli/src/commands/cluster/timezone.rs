//! `tagma cluster timezone`.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::cluster::v1::{SetTimezoneRequest, StatusRequest};

use crate::{args::parse_zone, console::Console};

/// Show the cluster's time zone, or set it while no table exists
///
///     tagma cluster timezone Asia/Shanghai
///
/// Calendar days, schedules, quiet hours and timestamps without an offset are in this zone.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct TimezoneArgs {
    /// IANA name of the new time zone
    #[arg(value_name = "ZONE", value_parser = parse_zone)]
    zone: Option<String>,
}

#[derive(Debug, Serialize)]
struct Answer {
    timezone: String,
    changeable: bool,
}

pub(crate) async fn run(
    args: &TimezoneArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    if let Some(timezone) = args.zone.clone() {
        let set = connection.set_timezone(SetTimezoneRequest { timezone });
        connection.wait_served(set.await?.log_index).await?;
    }
    let status = connection.status(StatusRequest {}).await?;
    let answer = Answer {
        timezone: status.timezone,
        changeable: status.timezone_changeable,
    };
    if !console.json(&answer)? {
        console.line(&answer.timezone)?;
    }
    Ok(())
}
