//! `tagma events`.

use clap::builder::RangedI64ValueParser;
use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_core::{
    schema::Name,
    segment::{Expr, Join, Scalar, print},
};
use tagma_proto::pb::insight::v1::{
    AnalyzeEventsRequest, AnalyzeEventsResponse, Audience, EventMeasure, EventPeriod, EventPoint,
    EventQuery, EventRange, EventSeries, EventSeriesKind, EventValues,
};

use super::{
    request::{Period, audience},
    rows::{parse_table, rows_where},
    sheet::moment,
};
use crate::{
    args::{ReadAtArgs, read_of},
    console::{Console, Format},
    output::{Grid, Instant},
};

/// Show metrics, or totals of rows, by day, week or month; `event` defines a business event
///
///     tagma events --metric purchase.sales --metric purchase.orders --by week --split category
///     tagma events --table orders --sum amount --by week --split store --compare
///     tagma events --table events --where "event = 'pay'" --people --split-tag city
///     tagma events --table members --time joined --by month --from 2026-01-01
///
/// By default, the rows of a table or the occurrences of a business event are counted. The range
/// consists of whole days and ends today; by default it has 30 days, 12 weeks or 12 months.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct EventsArgs {
    /// Metric to compute, such as purchase.net_sales; repeat it for up to 10
    #[arg(long, value_name = "METRIC", group = "measure", conflicts_with_all = ["join", "time"])]
    metric: Vec<String>,
    /// Business event or table of the rows [default: the event of --metric]
    #[arg(long, visible_alias = "event", value_parser = parse_table)]
    #[arg(required_unless_present = "metric")]
    table: Option<Name>,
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
    /// Numeric column to average over the rows that have a value, or over occurrences
    #[arg(long, value_name = "COLUMN", group = "measure")]
    average: Option<String>,
    /// Date or timestamp column that places a row in a period [default: the table's time column]
    #[arg(long, value_name = "COLUMN")]
    time: Option<String>,
    /// Length of a period
    #[arg(long, visible_alias = "period", value_enum, default_value_t = Period::Day)]
    by: Period,
    /// First day of a week
    #[arg(long, value_name = "DAY", default_value = "monday")]
    #[arg(value_parser = ["monday", "sunday"])]
    week_start: String,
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
    /// Split a business event into new and returning buyers, as of each period
    #[arg(long, conflicts_with_all = ["split", "split_tag"])]
    split_buyers: bool,
    /// Number of values that are shown separately, from 1 to 100; the rest is `(other)`
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = positive())]
    groups: u32,
    /// Also show the previous range of the same length, cut where the data ends
    #[arg(long)]
    compare: bool,
    /// Read only the rows of people who match this expression [default: all people]
    #[arg(long = "in", value_name = "EXPR")]
    audience: Option<String>,
    #[command(flatten)]
    at: ReadAtArgs,
}

#[derive(Debug, Serialize)]
struct Answer<'a> {
    all: SeriesAnswer<'a>,
    groups: Vec<SeriesAnswer<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    guests: Option<SeriesAnswer<'a>>,
    metrics: Vec<MetricAnswer<'a>>,
    coverage: Option<CoverageAnswer<'a>>,
    timezone: &'a str,
    index: u64,
    as_of: Instant,
    elapsed_ms: f64,
    warnings: &'a [String],
}

#[derive(Debug, Serialize)]
struct MetricAnswer<'a> {
    name: &'a str,
    format: &'a str,
    sentence: &'a str,
    all: SeriesAnswer<'a>,
    groups: Vec<SeriesAnswer<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    guests: Option<SeriesAnswer<'a>>,
}

#[derive(Debug, Serialize)]
struct CoverageAnswer<'a> {
    from: &'a str,
    to: &'a str,
    last: Option<Instant>,
    shortened: bool,
    comparable: bool,
}

#[derive(Debug, Serialize)]
struct SeriesAnswer<'a> {
    /// `all`, `value`, `other`, `no_value`, `no_match`, `adjustment`, `guests`, `new_buyers` or
    /// `returning_buyers`.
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
    /// The people who have these rows, if a subquery can select them.
    segment: Option<String>,
}

pub(crate) async fn run(
    args: &EventsArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let read = read_of(&args.audience, args.split_tag.as_slice());
    let request = AnalyzeEventsRequest {
        query: Some(query(args)?),
        audience: args.audience.as_deref().map(audience),
        at: Some(args.at.after_refresh(read, connection, console).await?),
    };
    let found = connection.analyze_events(request).await?;
    let answer = answer(&found);
    if console.json(&answer)? {
        return Ok(());
    }
    console.note_warnings(&found.warnings);
    console.grid(&grid(&answer))?;
    if args.split_buyers && console.format() == Format::Table {
        console.note(
            "a total is not the sum of its periods: buyers who first bought in the range count \
             as new for all of it",
        );
    }
    for metric in &answer.metrics {
        console.note(&format!("{}: {}", metric.name, metric.sentence));
    }
    if let Some(note) = guests_note(&answer) {
        console.note(&note);
    }
    if let Some(CoverageAnswer {
        from,
        to,
        shortened,
        comparable,
        ..
    }) = answer.coverage
    {
        if !comparable {
            console.note(&format!(
                "warning: the totals are not comparable: the data covers only {from} to {to}"
            ));
        } else if shortened {
            console.note(&format!(
                "the data ends on {to}, so the previous range is shortened to the same span"
            ));
        }
    }
    let moment = moment(found.log_index, found.as_of_unix_us, found.elapsed_us);
    console.note(&format!("days in {}; {moment}", found.timezone));
    Ok(())
}

/// The guests' part of each total.
fn guests_note(answer: &Answer<'_>) -> Option<String> {
    let mut parts = Vec::new();
    for metric in &answer.metrics {
        let own = total(metric.guests.as_ref()?).unwrap_or("none");
        parts.push(format!("{} {own}", metric.name));
    }
    if parts.is_empty() {
        let own = total(answer.guests.as_ref()?).unwrap_or("none");
        parts.push(own.to_owned());
    }
    Some(format!(
        "the totals include guests, who alone have: {}",
        parts.join(", ")
    ))
}

fn total<'a>(series: &SeriesAnswer<'a>) -> Option<&'a str> {
    series.current.as_ref()?.total.value
}

fn positive() -> RangedI64ValueParser<u32> {
    clap::value_parser!(u32).range(1..)
}

fn parse_pair(text: &str) -> Result<(Name, Name), String> {
    let (own, key) = text.split_once('=').unwrap_or((text, text));
    Ok((parse_table(own.trim())?, parse_table(key.trim())?))
}

/// The expression of the rows; `None` for all lines of the metrics' events.
fn rows(args: &EventsArgs) -> Result<Option<Audience>, Failure> {
    let event = |metric: &String| parse_table(metric.split_once('.')?.0).ok();
    let table = match (&args.table, &args.filter) {
        (Some(table), _) => table.clone(),
        (None, None) => return Ok(None),
        (None, Some(_)) => args.metric.iter().find_map(event).ok_or_else(|| {
            Failure::Usage("--where requires --event, whose lines it selects".to_owned())
        })?,
    };
    let mut rows = rows_where(
        "--where",
        &table,
        args.filter.as_deref().unwrap_or_default(),
    )?;
    rows.join = args.join.clone().map(|table| Join {
        table,
        on: args.on.clone(),
        through: None,
    });
    let exists = Expr::Leaf(Scalar::Exists(Box::new(rows)));
    Ok(Some(audience(&print(&exists))))
}

fn query(args: &EventsArgs) -> Result<EventQuery, Failure> {
    let text = |value: &Option<String>| value.clone().unwrap_or_default();
    let (measure, column) = match (&args.sum, &args.average) {
        (Some(column), _) => (EventMeasure::Sum, column.clone()),
        (_, Some(column)) => (EventMeasure::Average, column.clone()),
        _ if args.people => (EventMeasure::People, String::new()),
        _ => (EventMeasure::Count, String::new()),
    };
    Ok(EventQuery {
        rows: rows(args)?,
        metrics: args.metric.clone(),
        measure: measure.into(),
        column,
        time: text(&args.time),
        period: args.by.unit().into(),
        periods: args.periods.unwrap_or(0),
        days: args.days.unwrap_or(0),
        from: text(&args.from),
        to: text(&args.to),
        split_column: text(&args.split),
        split_tag: text(&args.split_tag),
        groups: args.groups,
        compare: args.compare,
        week_start: args.week_start.clone(),
        split_buyers: args.split_buyers,
    })
}

fn answer(found: &AnalyzeEventsResponse) -> Answer<'_> {
    let metrics = found.metrics.iter().map(|metric| MetricAnswer {
        name: &metric.name,
        format: &metric.format,
        sentence: &metric.sentence,
        all: series_answer(found, metric.all.as_ref()),
        groups: group_answers(found, &metric.groups),
        guests: metric
            .guests
            .as_ref()
            .map(|own| series_answer(found, Some(own))),
    });
    Answer {
        all: series_answer(found, found.all.as_ref()),
        groups: group_answers(found, &found.groups),
        guests: found
            .guests
            .as_ref()
            .map(|own| series_answer(found, Some(own))),
        metrics: metrics.collect(),
        coverage: found.coverage.as_ref().map(|own| CoverageAnswer {
            from: &own.from,
            to: &own.to,
            last: own.last_unix_us.map(Instant::new),
            shortened: own.shortened,
            comparable: own.comparable,
        }),
        timezone: &found.timezone,
        index: found.log_index,
        as_of: Instant::new(found.as_of_unix_us),
        elapsed_ms: found.elapsed_us as f64 / 1_000.0,
        warnings: &found.warnings,
    }
}

fn group_answers<'a>(
    found: &'a AnalyzeEventsResponse,
    groups: &'a [EventSeries],
) -> Vec<SeriesAnswer<'a>> {
    groups
        .iter()
        .map(|one| series_answer(found, Some(one)))
        .collect()
}

fn series_answer<'a>(
    found: &'a AnalyzeEventsResponse,
    series: Option<&'a EventSeries>,
) -> SeriesAnswer<'a> {
    let kind = match series.map(EventSeries::kind) {
        Some(EventSeriesKind::Value) => "value",
        Some(EventSeriesKind::Other) => "other",
        Some(EventSeriesKind::NoValue) => "no_value",
        Some(EventSeriesKind::NoMatch) => "no_match",
        Some(EventSeriesKind::Adjustment) => "adjustment",
        Some(EventSeriesKind::Guests) => "guests",
        Some(EventSeriesKind::NewBuyers) => "new_buyers",
        Some(EventSeriesKind::ReturningBuyers) => "returning_buyers",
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
        segment: (!series.segment_start.is_empty())
            .then(|| format!("{}{}", series.segment_start, period.segment_end)),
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
    let mut series: Vec<&SeriesAnswer<'_>> = Vec::new();
    let mut names = vec!["period".to_owned()];
    for metric in &answer.metrics {
        series.extend([&metric.all].into_iter().chain(&metric.groups));
        names.push(metric.name.to_owned());
        for group in metric.groups.iter().map(heading) {
            if answer.metrics.len() > 1 {
                names.push(format!("{}: {group}", metric.name));
            } else {
                names.push(group);
            }
        }
    }
    if series.is_empty() {
        series.extend([&answer.all].into_iter().chain(&answer.groups));
        names.extend(series.iter().copied().map(heading));
    }
    let names = distinct_names(&names);
    let mut grid = Grid::new(&Vec::from_iter(names.iter().map(String::as_str)));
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

/// Numbers the names that repeat an earlier one, such as that of a group whose value is `all`.
fn distinct_names(names: &[String]) -> Vec<String> {
    let mut distinct: Vec<String> = Vec::new();
    for name in names {
        let mut candidate = name.clone();
        let mut number = 1;
        while distinct.contains(&candidate) {
            number += 1;
            candidate = format!("{name} ({number})");
        }
        distinct.push(candidate);
    }
    distinct
}

fn heading(series: &SeriesAnswer<'_>) -> String {
    match (series.value, series.kind) {
        (Some(value), _) => value.to_owned(),
        (None, "all") => "all".to_owned(),
        (None, "adjustment") => "(shipping and adjustments)".to_owned(),
        (None, kind) => format!("({})", kind.replace('_', " ")),
    }
}

fn label(point: &PointAnswer<'_>) -> String {
    let partial = if point.partial { " (partial)" } else { "" };
    if point.from == point.to {
        return format!("{}{partial}", point.from);
    }
    format!("{} to {}{partial}", point.from, point.to)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The CSV header of `metrics`, each split into the values `food` and `all`.
    fn header(metrics: &[&'static str]) -> String {
        let series = |kind: &'static str, value: Option<&'static str>| SeriesAnswer {
            kind,
            value,
            current: None,
            previous: None,
        };
        let groups = || Vec::from(["food", "all"].map(|value| series("value", Some(value))));
        let metrics = metrics.iter().map(|&name| MetricAnswer {
            name,
            format: "",
            sentence: "",
            all: series("all", None),
            groups: groups(),
            guests: None,
        });
        let answer = Answer {
            all: series("all", None),
            groups: groups(),
            guests: None,
            metrics: metrics.collect(),
            coverage: None,
            timezone: "UTC",
            index: 1,
            as_of: Instant::new(0),
            elapsed_ms: 0.0,
            warnings: &[],
        };
        grid(&answer).csv()
    }

    #[test]
    fn every_column_has_its_own_name() {
        assert_eq!(header(&["sales"]), "period,sales,food,all");
        assert_eq!(
            header(&["sales", "orders"]),
            "period,sales,sales: food,sales: all,orders,orders: food,orders: all"
        );
        assert_eq!(header(&[]), "period,all,food,all (2)");
    }
}
