//! `tagma events`.

use clap::{ValueEnum, builder::RangedI64ValueParser};
use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_core::{
    schema::Name,
    segment::{Expr, Join, Scalar, print},
};
use tagma_proto::pb::{
    insight::v1::{
        AnalyzeEventsRequest, AnalyzeEventsResponse, Audience, EventMeasure, EventPeriod,
        EventPoint, EventQuery, EventRange, EventSeries, EventSeriesKind, EventValues,
    },
    segment::v1::DateUnit,
};

use super::{
    rows::{parse_table, rows_where},
    sheet::moment,
};
use crate::{
    args::ReadAtArgs,
    console::Console,
    output::{Grid, Instant},
};

/// Show the count, people, sum or average of a table's rows by day, week or month
///
///     tagma events --table orders --sum amount --by week --split store --compare
///     tagma events --table events --where "event = 'pay'" --people --split-tag city
///     tagma events --table members --time joined --by month --from 2026-01-01
///
/// Without --people, --sum or --average, rows are counted. The range consists of whole days and
/// ends today; by default it has 30 days, 12 weeks or 12 months.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct EventsArgs {
    /// Table of the rows
    #[arg(long, value_parser = parse_table)]
    table: Name,
    /// Condition on the rows [default: all rows]
    #[arg(long = "where", value_name = "CONDITION")]
    filter: Option<String>,
    /// Reference table whose columns can be used too, such as products
    #[arg(long, value_name = "TABLE", value_parser = parse_table, requires = "on")]
    join: Option<Name>,
    /// Column of --table that equals a key column of --join; repeat it for each key column
    #[arg(long, value_name = "COLUMN[=KEY]", value_parser = parse_pair, requires = "join")]
    on: Vec<(Name, Name)>,
    /// Count distinct people instead of rows
    #[arg(long, group = "measure")]
    people: bool,
    /// Numeric column to add up
    #[arg(long, value_name = "COLUMN", group = "measure")]
    sum: Option<String>,
    /// Numeric column to average over the rows that have a value
    #[arg(long, value_name = "COLUMN", group = "measure")]
    average: Option<String>,
    /// Date or timestamp column that places a row in a period [default: the table's time column]
    #[arg(long, value_name = "COLUMN")]
    time: Option<String>,
    /// Length of a period
    #[arg(long, value_enum, default_value_t = Period::Day)]
    by: Period,
    /// Length of the range in periods, at most 400
    #[arg(long, value_name = "N", group = "start", value_parser = positive())]
    periods: Option<u32>,
    /// Length of the range in days
    #[arg(long, value_name = "N", group = "start", value_parser = positive())]
    days: Option<u32>,
    /// First day of the range, as YYYY-MM-DD
    #[arg(long, value_name = "DATE", group = "start")]
    from: Option<String>,
    /// Last day of the range, as YYYY-MM-DD [default: today]
    #[arg(long, value_name = "DATE")]
    to: Option<String>,
    /// Column whose values split the result
    #[arg(long, value_name = "COLUMN")]
    split: Option<String>,
    /// Tag whose current values split the result
    #[arg(long, value_name = "TAG", conflicts_with = "split")]
    split_tag: Option<String>,
    /// Number of values that are shown separately, from 1 to 50; the rest is `(other)`
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = positive())]
    groups: u32,
    /// Also show the previous range of the same length
    #[arg(long)]
    compare: bool,
    /// Read only the rows of people who match this expression [default: all people]
    #[arg(long = "in", value_name = "EXPR")]
    audience: Option<String>,
    #[command(flatten)]
    at: ReadAtArgs,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Period {
    Day,
    /// Weeks start on Monday
    Week,
    Month,
}

#[derive(Debug, Serialize)]
struct Answer<'a> {
    all: SeriesAnswer<'a>,
    groups: Vec<SeriesAnswer<'a>>,
    timezone: &'a str,
    index: u64,
    as_of: Instant,
    elapsed_ms: f64,
    warnings: &'a [String],
}

#[derive(Debug, Serialize)]
struct SeriesAnswer<'a> {
    /// `all`, `value`, `other` or `no_value`.
    kind: &'static str,
    value: Option<&'a str>,
    current: Option<RangeAnswer<'a>>,
    previous: Option<RangeAnswer<'a>>,
}

#[derive(Debug, Serialize)]
struct RangeAnswer<'a> {
    total: PointAnswer<'a>,
    points: Vec<PointAnswer<'a>>,
}

#[derive(Debug, Serialize)]
struct PointAnswer<'a> {
    from: &'a str,
    to: &'a str,
    partial: bool,
    /// An exact decimal number; `None` for an average of no values.
    value: Option<&'a str>,
    rows: u64,
    /// The people who have these rows.
    segment: String,
}

pub(crate) async fn run(
    args: &EventsArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = AnalyzeEventsRequest {
        query: Some(query(args)?),
        audience: args.audience.clone().map(audience),
        at: Some(args.at.resolve(connection).await?),
    };
    let found = connection.analyze_events(request).await?;
    let answer = answer(&found);
    if console.json(&answer)? {
        return Ok(());
    }
    for warning in &found.warnings {
        console.note(&format!("warning: {warning}"));
    }
    console.grid(&grid(&answer))?;
    let moment = moment(found.log_index, found.as_of_unix_us, found.elapsed_us);
    console.note(&format!("days in {}; {moment}", found.timezone));
    Ok(())
}

fn positive() -> RangedI64ValueParser<u32> {
    clap::value_parser!(u32).range(1..)
}

fn parse_pair(text: &str) -> Result<(Name, Name), String> {
    let (own, key) = text.split_once('=').unwrap_or((text, text));
    Ok((parse_table(own.trim())?, parse_table(key.trim())?))
}

fn audience(expr: String) -> Audience {
    Audience {
        expression: Some(expr.into()),
    }
}

fn query(args: &EventsArgs) -> Result<EventQuery, Failure> {
    let text = |value: &Option<String>| value.clone().unwrap_or_default();
    let mut rows = rows_where("--where", &args.table, &text(&args.filter))?;
    rows.join = args.join.clone().map(|table| Join {
        table,
        on: args.on.clone(),
    });
    let (measure, column) = match (&args.sum, &args.average) {
        (Some(column), _) => (EventMeasure::Sum, column.clone()),
        (_, Some(column)) => (EventMeasure::Average, column.clone()),
        _ if args.people => (EventMeasure::People, String::new()),
        _ => (EventMeasure::Count, String::new()),
    };
    let period = match args.by {
        Period::Day => DateUnit::Day,
        Period::Week => DateUnit::Week,
        Period::Month => DateUnit::Month,
    };
    Ok(EventQuery {
        rows: Some(audience(print(&Expr::Leaf(Scalar::Exists(Box::new(rows)))))),
        measure: measure.into(),
        column,
        time: text(&args.time),
        period: period.into(),
        periods: args.periods.unwrap_or(0),
        days: args.days.unwrap_or(0),
        from: text(&args.from),
        to: text(&args.to),
        split_column: text(&args.split),
        split_tag: text(&args.split_tag),
        groups: args.groups,
        compare: args.compare,
    })
}

fn answer(found: &AnalyzeEventsResponse) -> Answer<'_> {
    let groups = found.groups.iter();
    Answer {
        all: series_answer(found, found.all.as_ref()),
        groups: groups.map(|one| series_answer(found, Some(one))).collect(),
        timezone: &found.timezone,
        index: found.log_index,
        as_of: Instant::new(found.as_of_unix_us),
        elapsed_ms: found.elapsed_us as f64 / 1_000.0,
        warnings: &found.warnings,
    }
}

fn series_answer<'a>(
    found: &'a AnalyzeEventsResponse,
    series: Option<&'a EventSeries>,
) -> SeriesAnswer<'a> {
    let kind = match series.map(EventSeries::kind) {
        Some(EventSeriesKind::Value) => "value",
        Some(EventSeriesKind::Other) => "other",
        Some(EventSeriesKind::NoValue) => "no_value",
        _ => "all",
    };
    let (range, previous) = (found.range.as_ref(), found.previous_range.as_ref());
    SeriesAnswer {
        kind,
        value: series.filter(|_| kind == "value").map(|one| &*one.value),
        current: series.and_then(|one| range_answer(one, range?, one.current.as_ref()?)),
        previous: series.and_then(|one| range_answer(one, previous?, one.previous.as_ref()?)),
    }
}

fn range_answer<'a>(
    series: &EventSeries,
    range: &'a EventRange,
    values: &'a EventValues,
) -> Option<RangeAnswer<'a>> {
    let point = |(period, point): (&'a EventPeriod, &'a EventPoint)| PointAnswer {
        from: &period.from,
        to: &period.to,
        partial: period.partial,
        value: Some(&*point.value).filter(|value| !value.is_empty()),
        rows: point.rows,
        segment: format!("{}{}", series.segment_start, period.segment_end),
    };
    Some(RangeAnswer {
        total: point((range.whole.as_ref()?, values.total.as_ref()?)),
        points: range
            .periods
            .iter()
            .zip(&values.points)
            .map(point)
            .collect(),
    })
}

/// A column for each series, and a line for each period and total; the previous range comes first.
fn grid(answer: &Answer<'_>) -> Grid {
    let series = Vec::from_iter([&answer.all].into_iter().chain(&answer.groups));
    let names = series.iter().map(|one| match (one.value, one.kind) {
        (Some(value), _) => value,
        (None, "other") => "(other)",
        (None, "no_value") => "(no value)",
        (None, _) => "all",
    });
    let mut grid = Grid::new(&Vec::from_iter(["period"].into_iter().chain(names)));
    let previous = series.iter().filter_map(|one| one.previous.as_ref());
    let current = series.iter().filter_map(|one| one.current.as_ref());
    let ranges = [
        ("previous total", Vec::from_iter(previous)),
        ("total", Vec::from_iter(current)),
    ];
    for (total, ranges) in ranges {
        let Some(first) = ranges.first() else {
            continue;
        };
        for at in 0..=first.points.len() {
            let label = first.points.get(at).map_or(total.to_owned(), label);
            let values = ranges.iter().map(|range| {
                let point = range.points.get(at).unwrap_or(&range.total);
                point.value.unwrap_or_default().to_owned()
            });
            grid.row_of([label].into_iter().chain(values).collect());
        }
    }
    grid
}

fn label(point: &PointAnswer<'_>) -> String {
    let partial = if point.partial { " (partial)" } else { "" };
    if point.from == point.to {
        return format!("{}{partial}", point.from);
    }
    format!("{} to {}{partial}", point.from, point.to)
}
