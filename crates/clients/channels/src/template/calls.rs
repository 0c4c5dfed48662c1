//! Checks the filters, tests and functions of a template without rendering it.

use minijinja::{Environment, Value};

use super::{
    formats, labels,
    scan::{Call, CallKind},
};

const URL_BYTES_MAX: usize = 2_000;

fn link_problem(url: &str) -> Option<String> {
    let has_scheme = url.starts_with("https://") || url.starts_with("http://");
    let is_forbidden =
        |one: char| one.is_whitespace() || one.is_control() || "<>\"{}".contains(one);
    let is_valid = has_scheme
        && url.len() <= URL_BYTES_MAX
        && !url.contains(is_forbidden)
        && url::Url::parse(url).is_ok();
    (!is_valid).then(|| {
        format!(
            "`link` needs an https:// or http:// URL of at most {URL_BYTES_MAX} bytes, without \
             spaces or variables"
        )
    })
}

/// What is wrong with a call in the template `source`.
pub(super) fn problem(engine: &Environment<'_>, source: &str, call: &Call<'_>) -> Option<String> {
    let name = call.name;
    let kind = match call.kind {
        CallKind::Filter if name == labels::LABEL => return labels::problem(source, call),
        CallKind::Filter => "filter",
        CallKind::Test => "test",
        CallKind::Link => return link_problem(name),
        CallKind::Function if matches!(name, "coupon" | "link") => {
            return Some(format!(
                "`{name}` needs one fixed string, as in `coupon('spring')` or \
                 `link('https://example.com/')`; a link can also have parameters with ASCII \
                 names, as in `link('https://example.com/', id=member_id)`"
            ));
        }
        CallKind::Function => {
            return Some(format!(
                "unknown function `{name}`: templates have `coupon`, `link`, and filters, as in \
                 `name | upper`"
            ));
        }
    };
    // `is filter` and `is test` are MiniJinja's own tests.
    let is_known = engine
        .empty_state()
        .perform_test(kind, &[Value::from(name)]);
    if name.starts_with('_') || !is_known.unwrap_or(false) {
        let is_format = |word: &&str| call.kind == CallKind::Filter && name.contains(word);
        let words = ["date", "time", "currency", "money", "number"];
        let hint = if words.iter().any(is_format) {
            ": use `date`, `time`, `datetime` or `money`"
        } else {
            ""
        };
        return Some(format!("unknown {kind} `{name}`{hint}"));
    }
    let arguments = call.literal_arguments.clone();
    let arguments = &source[arguments.filter(|_| formats::FILTERS.contains(&name))?];
    let trial = format!("{{{{ {} | {name}{arguments} }}}}", formats::sample(name));
    let error = engine.render_str(&trial, ()).err()?;
    let detail = error.detail().map(str::to_owned);
    let detail = detail.unwrap_or_else(|| error.kind().to_string());
    Some(format!("invalid arguments of `{name}`: {detail}"))
}
