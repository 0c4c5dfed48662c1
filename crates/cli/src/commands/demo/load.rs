//! `tagma demo load`: the clinic example, ending yesterday, in an empty cluster.

use std::time::{SystemTime, UNIX_EPOCH};

use serde::Serialize;
use tagma_client::{Connection, Failure, thousands};
use tagma_core::time::{local_date, print_date, zone};
use tagma_demo::{Settings, ZONE, install, require_empty};

use crate::console::Console;

/// The number of people in a served demo, unless a flag gives another.
pub(crate) const PEOPLE_DEFAULT: u32 = 20_000;

/// Load the clinic example into an empty cluster, with data that ends yesterday
///
///     tagma demo load
///     tagma demo load --people 200000
///
/// Applies the example's definitions, loads its generated sources and computes its tags.
/// `tagma up --demo` starts a server and does the same.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct DemoLoadArgs {
    /// Number of people
    #[arg(long, value_name = "N", default_value_t = PEOPLE_DEFAULT,
        value_parser = clap::value_parser!(u32).range(1_000..=20_000_000))]
    people: u32,
}

#[derive(Debug, Serialize)]
struct Answer {
    people: u32,
    /// The first day that is not in the data.
    today: String,
}

/// The settings of a demo whose data ends yesterday, by the calendar of its clinics.
pub(crate) fn until_yesterday(people: u32) -> Result<Settings, Failure> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let now = i64::try_from(now.unwrap_or_default().as_micros()).unwrap_or(i64::MAX);
    let today = zone(ZONE).and_then(|zone| local_date(now, zone));
    Ok(Settings {
        people,
        seed: 1,
        today: today.map_err(|error| Failure::internal("cannot determine the date", error))?,
    })
}

pub(crate) async fn run(
    args: &DemoLoadArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    require_empty(connection).await?;
    let settings = until_yesterday(args.people)?;
    install(connection, settings, &mut |step: &str| console.note(step)).await?;
    let answer = Answer {
        people: args.people,
        today: print_date(settings.today),
    };
    if !console.json(&answer)? {
        console.note(&format!(
            "loaded the demo: {} people, with data until {}",
            thousands(args.people.into()),
            print_date(settings.today - 1)
        ));
    }
    Ok(())
}
