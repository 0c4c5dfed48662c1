//! `tagma trend`.

use serde_json::{Value, json};
use tagma_client::{Connection, Failure};
use tagma_proto::pb::insight::v1::{
    RecordTrendsRequest, TrendPoint, TrendRequest, trend_request::Subject,
};

use super::response::GroupAnswer;
use crate::{
    args::{InstantArg, ReadAtArgs, micros},
    console::Console,
    output::{Grid, Instant},
};

/// Show the daily sizes of saved segments and distributions of tags
#[derive(Debug, clap::Subcommand)]
pub(crate) enum TrendVerb {
    /// Show the daily size of a saved segment
    ///
    ///     tagma trend segment loyal --days 90
    #[command(verbatim_doc_comment)]
    Segment(NamedArgs),
    /// Show the daily distribution of a tag
    ///
    ///     tagma trend tag lifecycle
    #[command(verbatim_doc_comment)]
    Tag(NamedArgs),
    /// Show the daily number of people
    ///
    ///     tagma trend people --days 365
    #[command(verbatim_doc_comment)]
    People(PeriodArgs),
    /// Record today's figures now; the server also does this every day
    ///
    ///     tagma trend record
    #[command(verbatim_doc_comment)]
    Record {
        /// Value of now(): record this earlier day, from its tag values and the rows up to then
        #[arg(long, value_name = "T")]
        as_of: Option<InstantArg>,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct NamedArgs {
    /// Name of the segment or tag
    name: String,
    #[command(flatten)]
    period: PeriodArgs,
}

#[derive(Debug, clap::Args)]
pub(crate) struct PeriodArgs {
    /// Number of days up to today, 1 to 400
    #[arg(long, value_name = "N", default_value_t = 30)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=400))]
    days: u32,
    #[command(flatten)]
    at: ReadAtArgs,
}

pub(crate) async fn run(
    verb: &TrendVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let (subject, period) = match verb {
        TrendVerb::Segment(args) => (Some(Subject::Segment(args.name.clone())), &args.period),
        TrendVerb::Tag(args) => (Some(Subject::Tag(args.name.clone())), &args.period),
        TrendVerb::People(period) => (None, period),
        TrendVerb::Record { as_of } => return record(*as_of, connection, console).await,
    };
    let request = TrendRequest {
        subject,
        days: period.days,
        at: Some(period.at.resolve(connection).await?),
    };
    let trend = connection.trend(request).await?;
    let answer = json!({
        "points": Vec::from_iter(trend.points.iter().map(point_json)),
        "history_withheld": trend.history_withheld,
        "index": trend.log_index,
        "as_of": Instant::new(trend.as_of_unix_us),
    });
    if console.json(&answer)? {
        return Ok(());
    }
    console.grid(&match verb {
        TrendVerb::Tag(_) => distributions(&trend.points),
        _ => sizes(&trend.points),
    })?;
    for point in trend.points.iter().filter(|point| point.redefined) {
        console.note(&format!("the definition had changed by {}", point.day));
    }
    let backfilled = trend.points.iter().filter(|point| point.backfilled);
    let days = Vec::from_iter(backfilled.map(|point| point.day.as_str()));
    if !days.is_empty() {
        console.note(&format!("backfilled on a later day: {}", days.join(", ")));
    }
    if trend.points.iter().any(|point| point.truncated) {
        console.note("only the 50 most common values of each day are recorded");
    }
    if trend.history_withheld {
        console.note("earlier days are not shown, because they cover people outside your scope");
    }
    Ok(())
}

async fn record(
    as_of: Option<InstantArg>,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let as_of_unix_us = match as_of {
        Some(instant) => Some(micros(instant, None, connection).await?),
        None => None,
    };
    let recorded = connection
        .record_trends(RecordTrendsRequest { as_of_unix_us })
        .await?;
    let (day, index) = (recorded.day, recorded.log_index);
    console.json(&json!({"day": day, "index": index}))?;
    console.note(&format!("recorded {day} at index {index}"));
    Ok(())
}

fn point_json(point: &TrendPoint) -> Value {
    let groups = point.groups.iter().map(|group| {
        let mut answer = json!(GroupAnswer::new(group.group.as_ref()));
        answer["count"] = group.count.into();
        answer
    });
    json!({
        "day": point.day,
        "count": point.count,
        "population": point.population,
        "groups": Vec::from_iter(groups),
        "truncated": point.truncated,
        "version": (point.version > 0).then_some(point.version),
        "redefined": point.redefined,
        "backfilled": point.backfilled,
    })
}

fn sizes(points: &[TrendPoint]) -> Grid {
    let (mut grid, mut previous) = (Grid::new(&["day", "people", "change"]), None);
    for point in points {
        let count = point.count.cast_signed();
        let change = previous
            .replace(count)
            .map(|before| format!("{:+}", count - before));
        grid.row([
            point.day.clone(),
            count.to_string(),
            change.unwrap_or_default(),
        ]);
    }
    grid
}

fn distributions(points: &[TrendPoint]) -> Grid {
    let mut grid = Grid::new(&["day", "value", "people"]);
    for point in points {
        for group in &point.groups {
            let value = GroupAnswer::new(group.group.as_ref()).value;
            grid.row([point.day.clone(), value, group.count.to_string()]);
        }
        let without = point.population.saturating_sub(point.count);
        grid.row([
            point.day.clone(),
            "(no value)".to_owned(),
            without.to_string(),
        ]);
    }
    grid
}
