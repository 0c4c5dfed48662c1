//! The key `events` of a `view:` document, which holds an event analysis.

use super::{
    fields::Fields,
    node::Node,
    view::{PERIODS, week_start},
};
use crate::{
    Message,
    insight::{EVENT_GROUPS_MAX, EVENT_PERIODS_MAX, EventMeasure, EventQuery},
    schema::WrittenExpr,
    segment::{ColumnRef, DateUnit, parse},
    time::print_date,
};

/// The hint for an `events` value that is not a map.
pub(super) const HINT: &str =
    "for example {rows: 'EXISTS (SELECT 1 FROM orders)', measure: sum, column: amount}";

const MEASURES: [(&str, EventMeasure); 4] = [
    ("count", EventMeasure::Count),
    ("people", EventMeasure::People),
    ("sum", EventMeasure::Sum),
    ("average", EventMeasure::Average),
];

/// Reads the map under `events`. Errors are recorded in `fields`, and may make the result `None`.
pub(super) fn read(fields: &mut Fields<'_>) -> Option<EventQuery> {
    let names = fields.one_or_more("metrics");
    if names.is_empty() {
        fields.require("rows");
    }
    let mut metrics = Vec::new();
    for (text, line) in names {
        match EventQuery::parse_metric(&text) {
            Ok(metric) => metrics.push(metric),
            Err(problem) => fields.fault(line, problem, ""),
        }
    }
    let rows = parsed(fields, "rows", |text| match parse(text) {
        Ok(expr) => Ok(WrittenExpr {
            text: text.to_owned(),
            expr,
        }),
        Err(error) => Err(Message::new(&error, error.diagnostic())),
    });
    let has_measure = fields.has("measure");
    let measure = fields.choice("measure", &MEASURES);
    let column = parsed(fields, "column", EventQuery::parse_column);
    let time = parsed(fields, "time", EventQuery::parse_column);
    let period = fields.choice("period", &PERIODS);
    let periods = fields.count("periods", 1, EVENT_PERIODS_MAX);
    let days = fields.count("days", 1, 31 * EVENT_PERIODS_MAX);
    let from = parsed(fields, "from", EventQuery::parse_day);
    let to = parsed(fields, "to", EventQuery::parse_day);
    let split_column = parsed(fields, "split_column", EventQuery::parse_column);
    let split_tag = fields.optional_name("split_tag");
    let groups = fields.count("groups", 1, EVENT_GROUPS_MAX);
    let compare = fields.flag("compare");
    let week_start = week_start(fields);
    let split_buyers = fields.flag("split_buyers");
    if rows.is_none() && metrics.is_empty() {
        return None;
    }
    let query = EventQuery {
        rows,
        measure: measure.or((!has_measure).then_some(EventMeasure::Count))?,
        column,
        time,
        period: period.unwrap_or(DateUnit::Day),
        periods,
        days,
        from,
        to,
        split_column,
        split_tag: split_tag.map(|(name, _)| name),
        groups,
        compare: compare.is_some_and(|(compare, _)| compare),
        metrics,
        week_start,
        split_buyers: split_buyers.is_some_and(|(split, _)| split),
    };
    if let Err(problem) = query.check() {
        fields.fault(fields.first_line(), problem.text, "");
        fields.diagnose(*problem.diagnostic);
        return None;
    }
    Some(query)
}

fn parsed<T>(
    fields: &mut Fields<'_>,
    key: &'static str,
    read: fn(&str) -> Result<T, Message>,
) -> Option<T> {
    let (text, line) = fields.text(key)?;
    let noted = read(&text).map_err(|problem| {
        fields.fault(line, format!("`{key}`: {problem}"), "");
        fields.diagnose(*problem.diagnostic);
    });
    noted.ok()
}

/// The map under `events`, without optional keys that are not set.
pub(super) fn write(query: &EventQuery) -> Node {
    let EventQuery {
        rows,
        measure,
        column,
        time,
        period,
        periods,
        days,
        from,
        to,
        split_column,
        split_tag,
        groups,
        compare,
        metrics,
        week_start,
        split_buyers,
    } = query;
    let text = |text: &str| Node::Text(text.to_owned());
    let named = |ColumnRef { table, name }: &ColumnRef| match table {
        Some(table) => Node::Text(format!("{table}.{name}")),
        None => text(name.as_str()),
    };
    let measure = MEASURES.iter().find(|(_, known)| known == measure);
    let measure = measure.filter(|_| metrics.is_empty());
    let metrics = Vec::from_iter(metrics.iter().map(|metric| Node::Text(metric.to_string())));
    let period = PERIODS.iter().find(|(_, known)| known == period);
    let keys = [
        (
            "metrics",
            (!metrics.is_empty()).then_some(Node::List(metrics)),
        ),
        ("rows", rows.as_ref().map(|rows| text(&rows.text))),
        ("measure", measure.map(|(name, _)| text(name))),
        ("column", column.as_ref().map(named)),
        ("time", time.as_ref().map(named)),
        ("period", period.map(|(name, _)| text(name))),
        (
            "week_start",
            (!week_start.is_default()).then(|| text(week_start.name())),
        ),
        ("periods", periods.map(Node::Number)),
        ("days", days.map(Node::Number)),
        ("from", from.map(print_date).map(Node::Text)),
        ("to", to.map(print_date).map(Node::Text)),
        ("split_column", split_column.as_ref().map(named)),
        (
            "split_tag",
            split_tag.as_ref().map(|tag| text(tag.as_str())),
        ),
        ("split_buyers", split_buyers.then_some(Node::Flag(true))),
        ("groups", groups.map(Node::Number)),
        ("compare", compare.then_some(Node::Flag(true))),
    ];
    let present = keys.into_iter();
    let present = present.filter_map(|(key, node)| Some((key.to_owned(), node?)));
    Node::Map(present.collect())
}
