//! `view:` documents.

use std::collections::BTreeMap;

use super::fields::Fields;
use crate::{
    insight::PERIODS_MAX,
    schema::{ViewDefinition, ViewQuery, WrittenExpr},
    segment::{DateUnit, Expr, Scalar, parse},
};

const QUERY_KEYS: [&str; 3] = ["funnel", "retention", "sql"];

/// The periods of a retention analysis, as they are spelled.
pub(super) const PERIODS: [(&str, DateUnit); 3] = [
    ("day", DateUnit::Day),
    ("week", DateUnit::Week),
    ("month", DateUnit::Month),
];

/// Bytes of all keys and values of `options`.
const OPTIONS_BYTES_MAX: usize = 64 * 1024;

const RETENTION_HINT: &str =
    "for example {first: 'EXISTS (SELECT 1 FROM orders)', period: week, periods: 8}";

/// Reads the document; `None` where something is wrong, which is noted.
pub(super) fn view(fields: &mut Fields<'_>) -> Option<ViewDefinition> {
    let name = fields.required_name("view");
    let display = fields.display();
    let owner = fields.words("owner");
    let description = fields.words("description");
    if fields.has("sql") && (fields.has("audience") || fields.has("breakdown")) {
        let problem = "`audience` and `breakdown` do not apply to a view with `sql`";
        fields.fault(fields.first_line(), problem, "remove them");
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
        let problem = "a view requires exactly one of `funnel`, `retention` and `sql`";
        fields.fault(fields.first_line(), problem, "");
    }
    let is_funnel = |expr: &Expr| matches!(expr, Expr::Leaf(Scalar::FunnelStep(_)));
    let funnel = expression(fields, "funnel", ("funnel_step(…)", is_funnel));
    let retention = fields.record("retention", RETENTION_HINT, retention);
    let sql = fields.words("sql").map(ViewQuery::Sql);
    funnel.map(ViewQuery::Funnel).or(retention).or(sql)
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
    Some(ViewQuery::Retention {
        first: first?,
        again: again.map(Box::new),
        period: period?,
        periods: periods?,
    })
}

/// An expression that `fits` the `form` which errors name.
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
