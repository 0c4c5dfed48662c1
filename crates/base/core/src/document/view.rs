//! `view:` documents.

use std::collections::BTreeMap;

use super::{dashboard, event_query, fields::Fields};
use crate::{
    insight::PERIODS_MAX,
    schema::{ViewDefinition, ViewQuery, WrittenExpr},
    segment::{DateUnit, Expr, Scalar, parse},
    time::WeekStart,
};

const QUERY_KEYS: [&str; 6] = ["events", "funnel", "retention", "paths", "sql", "tiles"];

/// Keys of a view, each with the kinds of views that it does not apply to.
const UNUSED_KEYS: [(&str, &[&str]); 2] = [
    ("audience", &["sql", "tiles"]),
    ("breakdown", &["events", "paths", "sql", "tiles"]),
];

/// The maximum of `PathsRequest.branches`.
const BRANCHES_MAX: u32 = 20;

/// The periods of a retention or event analysis, as they are spelled.
pub(super) const PERIODS: [(&str, DateUnit); 3] = [
    ("day", DateUnit::Day),
    ("week", DateUnit::Week),
    ("month", DateUnit::Month),
];

/// The maximum total size in bytes of the keys and values of `options`.
const OPTIONS_BYTES_MAX: usize = 64 * 1024;

const RETENTION_HINT: &str =
    "for example {first: 'EXISTS (SELECT 1 FROM orders)', period: week, periods: 8}";

const PATHS_HINT: &str = "for example {path: \"path_step(3, events, event = 'view')\"}";

/// Reads the document. Errors are recorded in `fields`, and may make the result `None`.
pub(super) fn view(fields: &mut Fields<'_>) -> Option<ViewDefinition> {
    let name = fields.required_name("view");
    let display = fields.display();
    let owner = fields.words("owner");
    let description = fields.words("description");
    for (key, kinds) in UNUSED_KEYS {
        let kind = kinds.iter().find(|kind| fields.has(kind));
        if let Some(kind) = kind.filter(|_| fields.has(key)) {
            let problem = format!("`{key}` does not apply to a view with `{kind}`");
            fields.fault(fields.line_of(key), problem, "remove it");
        }
    }
    let query = query(fields);
    let audience = expression(fields, "audience", ("", |_| true));
    let breakdown = fields.lines("breakdown").into_iter();
    let breakdown = breakdown.filter_map(|(text, line)| fields.name(&text, line));
    let breakdown = breakdown.collect();
    let options = options(fields);
    Some(ViewDefinition {
        name: name?,
        display,
        owner,
        description,
        query: query?,
        audience,
        breakdown,
        options,
    })
}

fn query(fields: &mut Fields<'_>) -> Option<ViewQuery> {
    if QUERY_KEYS.iter().filter(|key| fields.has(key)).count() != 1 {
        let problem = format!("a view requires exactly one of {}", QUERY_KEYS.join(", "));
        fields.fault(fields.first_line(), problem, "");
    }
    let is_funnel = |expr: &Expr| matches!(expr, Expr::Leaf(Scalar::FunnelStep(_)));
    let funnel = expression(fields, "funnel", ("funnel_step(…)", is_funnel));
    let retention = fields.record("retention", RETENTION_HINT, retention);
    let sql = fields.words("sql").map(ViewQuery::Sql);
    let events = fields.record("events", event_query::HINT, event_query::read);
    let events = events.map(|query| ViewQuery::Events(Box::new(query)));
    let paths = fields.record("paths", PATHS_HINT, paths);
    let tiles = dashboard::read(fields).map(ViewQuery::Dashboard);
    let funnel = funnel.map(ViewQuery::Funnel);
    funnel.or(retention).or(sql).or(events).or(paths).or(tiles)
}

fn paths(fields: &mut Fields<'_>) -> Option<ViewQuery> {
    fields.require("path");
    let is_path = |expr: &Expr| matches!(expr, Expr::Leaf(Scalar::PathStep(_)));
    let path = expression(fields, "path", ("path_step(…)", is_path));
    let branches = fields.count("branches", 1, BRANCHES_MAX);
    path.map(|path| ViewQuery::Paths { path, branches })
}

fn retention(fields: &mut Fields<'_>) -> Option<ViewQuery> {
    for key in ["first", "period", "periods"] {
        fields.require(key);
    }
    let is_exists = |expr: &Expr| matches!(expr, Expr::Leaf(Scalar::Exists(_)));
    let first = expression(fields, "first", ("EXISTS (…)", is_exists));
    let again = expression(fields, "again", ("EXISTS (…)", is_exists));
    let period = fields.choice("period", &PERIODS);
    let periods = fields.count("periods", 2, PERIODS_MAX as u32);
    let week_start = week_start(fields);
    Some(ViewQuery::Retention {
        first: first?,
        again: again.map(Box::new),
        period: period?,
        periods: periods?,
        week_start,
    })
}

/// Reads `week_start`, or returns its default.
pub(super) fn week_start(fields: &mut Fields<'_>) -> WeekStart {
    let choices = WeekStart::ALL.map(|one| (one.name(), one));
    fields.choice("week_start", &choices).unwrap_or_default()
}

/// Reads an expression that `fits` must accept. `form` describes the expected shape in errors.
fn expression(
    fields: &mut Fields<'_>,
    key: &'static str,
    (form, fits): (&str, fn(&Expr) -> bool),
) -> Option<WrittenExpr> {
    let (text, line) = fields.text(key)?;
    let problem = match parse(&text) {
        Ok(expr) if fits(&expr) => return Some(WrittenExpr { text, expr }),
        Ok(_) => format!("`{key}` must be a single {form}"),
        Err(error) => format!("`{key}`: {error}"),
    };
    fields.fault(line, problem, "");
    None
}

fn options(fields: &mut Fields<'_>) -> BTreeMap<String, String> {
    let line = fields.line_of("options");
    let given = fields.map("options").unwrap_or_default();
    let bytes = given.iter().map(|(key, text, _)| key.len() + text.len());
    if bytes.sum::<usize>() > OPTIONS_BYTES_MAX {
        let problem = format!("`options` is larger than {OPTIONS_BYTES_MAX} bytes");
        fields.fault(line, problem, "");
    }
    given
        .into_iter()
        .map(|(key, text, _)| (key, text))
        .collect()
}
