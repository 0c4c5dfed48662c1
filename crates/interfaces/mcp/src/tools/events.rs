//! `analyze_events`.

use serde_json::{Value, json};
use tagma_core::{insight, schema::Name, segment::parse};
use tagma_proto::pb::{
    insight::v1::{
        AnalyzeEventsRequest, AnalyzeEventsResponse, EventMeasure, EventQuery, EventRange,
        EventSeries, EventSeriesKind, EventValues,
    },
    segment::v1::{CountManyRequest, DateUnit, ReadAt, SegmentInput, segment_input},
};

use super::{insights::AUDIENCE, list_events};
use crate::{
    call::{Result, ToolCall, invalid, present},
    disclosure::Disclosure,
    parameters::{Kind, ToolSpec, parameter},
    unknown_values,
};

pub(super) const ANALYZE_EVENTS: ToolSpec = ToolSpec {
    name: "analyze_events",
    description: "Computes a metric, or measures the rows of a table or business event, over \
        time, such as sales by week and store. Prefer a metric for sales, orders and buyers. The \
        default range is the last 30 days, 12 weeks or 12 months. Numbers are exact decimals in \
        strings. With a split, each period's `groups` follow the order of the result's `groups`.",
    parameters: &[
        parameter(
            "metric",
            Kind::Text,
            "A metric from describe_tables, such as purchase.sales. `rows` is then optional.",
        ),
        parameter(
            "rows",
            Kind::Text,
            "The rows as one EXISTS, such as: EXISTS (SELECT 1 FROM events WHERE event = 'pay')",
        ),
        parameter(
            "measure",
            Kind::Choice(&["count", "people", "sum", "average"]),
            "Default: count, the number of rows.",
        ),
        parameter("column", Kind::Text, "The column of a sum or an average."),
        parameter(
            "time_column",
            Kind::Text,
            "The column that dates a row. Default: the table's time column.",
        ),
        parameter(
            "period",
            Kind::Choice(&["day", "week", "month"]),
            "Default: day.",
        ),
        parameter(
            "week_start",
            Kind::Choice(&["monday", "sunday"]),
            "Default: monday.",
        ),
        parameter("from", Kind::Text, "First day, as YYYY-MM-DD."),
        parameter("to", Kind::Text, "Last day, as YYYY-MM-DD. Default: today."),
        parameter("split_column", Kind::Text, "A column to split by."),
        parameter("split_tag", Kind::Text, "A tag to split by instead."),
        parameter(
            "split_buyers",
            Kind::Flag,
            "Splits into new and returning buyers instead.",
        ),
        parameter(
            "groups",
            Kind::Number {
                default: insight::EVENT_GROUPS_MAX,
                max: insight::EVENT_GROUPS_MAX,
            },
            "Number of values of the split to show, largest first. The rest is one group.",
        ),
        parameter(
            "compare",
            Kind::Flag,
            "Also returns the totals of the previous range of the same length.",
        ),
        AUDIENCE,
    ],
    is_read_only: true,
    run: |call| Box::pin(analyze_events(call)),
};

async fn analyze_events(call: &ToolCall<'_>) -> Result<Value> {
    if ["metric", "rows"]
        .iter()
        .all(|name| call.arguments.text(name).trim().is_empty())
    {
        return Err(invalid("`metric` or `rows` is required".to_owned()));
    }
    check_measured_column(call).await?;
    let request = AnalyzeEventsRequest {
        query: Some(query(call)),
        audience: call.audience("audience"),
        at: None,
    };
    let response = call.rpc(request).await?;
    call.warn(response.warnings.iter().cloned());
    let expressions = ["rows", "audience"].map(|name| call.arguments.text(name));
    unknown_values::flag(call, &expressions).await;
    let groups = shown_groups(call, &response).await?;
    let all = response.all.clone().unwrap_or_default();
    let mut periods = Vec::new();
    let range = response.range.iter().flat_map(|range| &range.periods);
    for (position, period) in range.enumerate() {
        let split = groups.iter().map(|series| point(series, position));
        periods.push(json!({
            "from": period.from,
            "to": (period.to != period.from).then_some(&period.to),
            "partial": period.partial.then_some(true),
            "value": point(&all, position),
            "groups": (!groups.is_empty()).then(|| split.collect::<Vec<_>>()),
        }));
    }
    let groups: Vec<Value> = groups.into_iter().map(described).collect();
    Ok(json!({
        "definition": response.metrics.first().map(|metric| &metric.sentence),
        "timezone": response.timezone,
        "range": days(response.range.as_ref()),
        "total": total(all.current.as_ref()),
        "total_of_guests": response.guests.as_ref().and_then(|own| total(own.current.as_ref())),
        "previous_range": days(response.previous_range.as_ref()),
        "previous_total": total(all.previous.as_ref()),
        "data_ends": response.coverage.as_ref().map(|data| &data.to),
        "comparable": response.coverage.as_ref().map(|data| data.comparable),
        "groups": (!groups.is_empty()).then_some(groups),
        "periods": periods,
    }))
}

/// The column that an argument names, paired with each table or event to which it may belong.
async fn possible_columns(call: &ToolCall<'_>, argument: &str) -> Result<Vec<(String, Name)>> {
    let text = call.arguments.text(argument).trim();
    if text.is_empty() {
        return Ok(Vec::new());
    }
    let column = insight::EventQuery::parse_column(text);
    let column = column.map_err(|problem| invalid(problem.to_string()))?;
    if !call.arguments.text("metric").is_empty() {
        let events = list_events(call).await?.events.into_iter();
        return Ok(events
            .map(|event| (event.name, column.name.clone()))
            .collect());
    }
    let rows = parse(call.arguments.text("rows"));
    let rows = rows.map_err(|error| invalid(format!("`rows`: {error}")))?;
    let tables = rows.tables().into_iter().map(Name::to_string);
    Ok(tables.map(|table| (table, column.name.clone())).collect())
}

/// Rejects a column of codes, because its sum over one row is that row's code.
async fn check_measured_column(call: &ToolCall<'_>) -> Result<()> {
    let mut columns = possible_columns(call, "column").await?;
    if columns.is_empty() {
        return Ok(());
    }
    let personal = Disclosure::load(call).await?.personal;
    columns.retain(|(table, column)| personal.has_column(table.as_str(), column.as_str()));
    if let Some((_, column)) = columns.first() {
        return Err(invalid(format!(
            "`{column}` holds names or codes, which cannot be measured: choose another column"
        )));
    }
    Ok(())
}

fn query(call: &ToolCall<'_>) -> EventQuery {
    let text = |name: &str| call.arguments.text(name).to_owned();
    let measure = match call.arguments.text("measure") {
        "people" => EventMeasure::People,
        "sum" => EventMeasure::Sum,
        "average" => EventMeasure::Average,
        "count" => EventMeasure::Count,
        _ => EventMeasure::Unspecified,
    };
    let period = match call.arguments.text("period") {
        "week" => DateUnit::Week,
        "month" => DateUnit::Month,
        _ => DateUnit::Day,
    };
    EventQuery {
        rows: call.audience("rows"),
        metrics: Vec::from_iter(present(call.arguments.text("metric")).map(str::to_owned)),
        measure: measure.into(),
        column: text("column"),
        time: text("time_column"),
        period: period.into(),
        from: text("from"),
        to: text("to"),
        split_column: text("split_column"),
        split_tag: text("split_tag"),
        split_buyers: call.arguments.flag("split_buyers"),
        week_start: text("week_start"),
        groups: call.arguments.number("groups"),
        compare: call.arguments.flag("compare"),
        ..EventQuery::default()
    }
}

/// The series of the split whose values may be shown, which depends on their numbers of people.
async fn shown_groups<'a>(
    call: &ToolCall<'_>,
    response: &'a AnalyzeEventsResponse,
) -> Result<Vec<&'a EventSeries>> {
    let is_value = |series: &&EventSeries| series.kind() == EventSeriesKind::Value;
    let (values, rest): (Vec<_>, Vec<_>) = response.groups.iter().partition(is_value);
    let whole = response.range.as_ref().and_then(|all| all.whole.as_ref());
    let Some(whole) = whole.filter(|_| !values.is_empty()) else {
        return Ok(rest);
    };
    let disclosure = Disclosure::load(call).await?;
    let mut columns = possible_columns(call, "split_column").await?.into_iter();
    // No expression counts the new or returning buyers of a value.
    if values.iter().any(|series| series.segment_start.is_empty())
        || columns.any(|(table, name)| disclosure.is_personal_column(table.as_str(), name.as_str()))
    {
        call.note_withheld();
        return Ok(rest);
    }
    let segments = values.iter().map(|series| {
        let text = format!("{}{}", series.segment_start, whole.segment_end);
        let expression = Some(segment_input::Expression::Expr(text));
        SegmentInput { expression }
    });
    let request = CountManyRequest {
        segments: segments.collect(),
        at: Some(ReadAt {
            log_index: Some(response.log_index),
            as_of_unix_us: Some(response.as_of_unix_us),
            ..ReadAt::default()
        }),
    };
    let counts = call.rpc(request).await?.results;
    let tag = call.arguments.text("split_tag");
    let mut shown = Vec::new();
    for (series, people) in values.into_iter().zip(counts) {
        if disclosure.shows(tag, &series.value, people.count.unwrap_or(0)) {
            shown.push(series);
        }
    }
    shown.extend(rest);
    Ok(shown)
}

fn described(series: &EventSeries) -> Value {
    let mut group = match series.kind() {
        EventSeriesKind::Value => json!({"value": series.value}),
        EventSeriesKind::NoValue => json!({"rows": "without a value"}),
        EventSeriesKind::NoMatch => json!({"rows": "without a match in the reference table"}),
        EventSeriesKind::Adjustment => json!({"rows": "shipping and adjustments"}),
        EventSeriesKind::Guests => json!({"rows": "of guests"}),
        EventSeriesKind::NewBuyers => json!({"rows": "of new buyers"}),
        EventSeriesKind::ReturningBuyers => json!({"rows": "of returning buyers"}),
        _ => json!({"rows": "with other values"}),
    };
    group["total"] = json!(total(series.current.as_ref()));
    group["previous_total"] = json!(total(series.previous.as_ref()));
    group
}

fn days(range: Option<&EventRange>) -> Option<Value> {
    let whole = range?.whole.as_ref()?;
    Some(json!({"from": whole.from, "to": whole.to}))
}

fn total(values: Option<&EventValues>) -> Option<&str> {
    present(&values?.total.as_ref()?.value)
}

fn point(series: &EventSeries, position: usize) -> Option<&str> {
    present(&series.current.as_ref()?.points.get(position)?.value)
}
