//! Replaces the date variables of schedulers, and the variables that a script sets, in the text.
//!
//! Like a scheduler, this writes the value into the SQL before it is parsed. A variable therefore
//! is a literal, and works wherever one does: after `DATE`, or compared with a column of any type.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::{Match, Regex};
use sqlparser::ast::{Ident, NamedWindowDefinition, NamedWindowExpr, Query, WindowSpec};
use sqlparser::tokenizer::Token;
use tagma_core::AsOf;
use tagma_core::sql_text::SqlDialect;
use tagma_core::time::{Zone, local_date, print_date, shift_date};

use super::error::{Error, Place, refused};
use super::syntax::call;
use super::tokens::{check_length, located_tokens, offsets};
use super::walk::{Node, Step, walk_query};

/// What a scheduler would replace. The group `${1}` and the JSON path `$[0]` do not match.
pub(super) static PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r#"(?x) \$\{ \x20* [\pL_] [^{}'"\n]* \}
        | \$\[ (\w+\()? (?i:yy|mm|dd|hh) [^\[\]'"\n]* \]
        | \$ (dt | bizdate | \w+_(dt|date)) \b
        | \{\{ \x20* [\pL_] [^{}\n]* \}\}
        | \B \[baseTime\]"#;
    Regex::new(pattern).expect("a valid pattern")
});

/// A date format and its offset, as in `yyyymmdd-7*2` and `add_months(yyyyMM,-1)`.
static DATE: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"(?x) ^ (?<months> add_months\( )?
        (?<format> (yyyy|yy|mm|MM|dd) ([-/._]? (yyyy|yy|mm|MM|dd))* )
        (?<count> (,\x20*[+-]? | \x20*[+-]) \x20* (0|[1-9][0-9]{0,3}) )?
        (\* (?<times> [0-9]{1,4}))? \)? $";
    Regex::new(pattern).expect("a valid pattern")
});

/// The definition of a named group, to which a regular expression's replacement can refer.
static GROUP: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\(\?P?<(\w+)>").expect("a valid pattern"));

const KNOWN: &str = "use ${dt}, ${bizdate}, ${yyyymmdd-1}, $[yyyy-MM-dd-1], ${system.biz.date}, \
    {{ ds }}, {{ ds_nodash }}, {{ macros.ds_add(ds, -7) }} or [baseTime]. In the dialect spark, \
    `SET name=value;` defines others. For plain text, write N'…'";

/// Parts of the names of settings that change results, with the value that Tagma has, if any.
const RESULT_SETTINGS: &str = "timezone time.zone .ansi.=false .legacy. .parser.=false \
    .function.=false casesensitive=false substitute=true position.alias=true byordinal=true \
    groupbyaliases=true allowprecisionloss=true timestamptype mapkeydedup nulls.last=false";

/// The local date of a query's `now()`, in days since 1970.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Today(i32);

impl Today {
    /// For a query that is only analyzed. Its tables and columns are the same on every day.
    pub(super) const ANY: Self = Self(20_454);
    /// Differs from [`Self::ANY`] in its year, month and day.
    pub(super) const OTHER: Self = Self(20_854);

    /// The day of `as_of`. No session can be built for an instant that has none.
    pub(crate) fn at(as_of: AsOf, zone: Zone) -> Self {
        local_date(as_of.0, zone).map_or(Self::ANY, Self)
    }
}

/// What happens to the placeholders in string literals.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum InStrings {
    /// All are text. The strings in Tagma's own SQL are data.
    Text,
    /// Unknown ones are text, so that a stored tag keeps its result.
    KnownBound,
    /// Unknown ones are errors.
    AllBound,
}

/// `sql` with the values of its variables, and whether it has a date variable.
pub(super) fn bind(
    sql: &str,
    dialect: Option<SqlDialect>,
    today: Today,
    in_strings: InStrings,
) -> Result<(String, bool), Error> {
    check_length(sql)?;
    let sql: &str = match dialect {
        Some(SqlDialect::Spark) if sql.contains(';') => &apply_settings(sql)?,
        _ => sql,
    };
    let mut has_dates = false;
    let bound = replace(sql, dialect, &mut |found, position| {
        let name = name_of(found.as_str());
        let is_in_string = position == Position::InString;
        if is_in_string
            && (in_strings == InStrings::Text || follows_group(&sql[..found.start()], &name))
        {
            return Ok(None);
        }
        let Some(date) = date(&name, today) else {
            if is_in_string && in_strings == InStrings::KnownBound {
                return Ok(None);
            }
            let start = offsets(sql).find(|(_, offset)| *offset == found.start());
            let place = start.map_or_else(Place::default, |(location, _)| location.into());
            let what = format!("the placeholder `{:.60}`", found.as_str());
            return Err(refused(what, place, KNOWN));
        };
        has_dates = true;
        Ok(Some(match position {
            // Access checks and lineage need the same tables on every day. With `$`, this can only
            // name a view of the script.
            Position::InName => format!("${}", name.replace(|c: char| !c.is_alphanumeric(), "_")),
            Position::Bare if date.parse::<u64>().is_err() => format!("'{date}'"),
            _ => date,
        }))
    })?;
    Ok((bound, has_dates))
}

/// Whether the string at the end of `sql` directly follows a pattern that has the group `name`.
fn follows_group(sql: &str, name: &str) -> bool {
    let mut parts = sql.rsplitn(3, ['\'', '"']).skip(1);
    let (Some(separator), Some(before)) = (parts.next(), parts.next()) else {
        return false;
    };
    let start = before.rfind(&sql[before.len()..=before.len()]).unwrap_or(0);
    let mut groups = GROUP.captures_iter(&before[start..]);
    separator.trim_start().starts_with(',') && groups.any(|group| &group[1] == name)
}

/// Adds an unused window over `today()`. Planning ignores it, but every analysis of the tree finds
/// that the query reads the clock.
pub(super) fn mark_clock(query: &mut Query) -> Result<(), Error> {
    let window = NamedWindowExpr::WindowSpec(WindowSpec {
        window_name: None,
        partition_by: vec![call("today", Vec::new())],
        order_by: Vec::new(),
        window_frame: None,
    });
    let mut unused = Some(NamedWindowDefinition(Ident::new("$clock"), window));
    walk_query(query, &mut |step| {
        if let Step::Enter(Node::Select(select)) = step {
            select.named_window.extend(unused.take());
        }
        Ok(())
    })
}

/// The text of the date variable with this name. A name in brackets counts from today, and any
/// other from yesterday.
fn date(name: &str, Today(today): Today) -> Option<String> {
    let form: &str = match name {
        "dt" | "{{ds}}" => "yyyy-mm-dd",
        "bizdate" | "bdp.system.bizdate" | "system.biz.date" | "{{ds_nodash}}" => "yyyymmdd",
        "system.biz.curdate" => "[yyyymmdd]",
        "[baseTime]" => "[yyyy-mm-dd]",
        // Minutes in DolphinScheduler, and the month in DataWorks.
        "[mm]" => return None,
        _ => match name.strip_prefix("{{macros.ds_add(ds") {
            Some(days) => &format!("yyyy-mm-dd{}", days.strip_suffix(")}}")?),
            None => name,
        },
    };
    let is_from_today = form.starts_with('[');
    let parts = DATE.captures(form.trim_matches(['[', ']']))?;
    let number = |part: Match<'_>| part.as_str().replace([',', ' '], "").parse::<i32>().ok();
    let count = parts.name("count").map_or(Some(0), number)?;
    let count = count * parts.name("times").map_or(Some(1), number)?;
    let format = parts["format"].to_lowercase();
    let (months, days) = match parts.name("months") {
        None if is_from_today || format.contains("dd") => (0, count),
        None if !format.contains("mm") => (12 * count, 0),
        _ => (count, 0),
    };
    let day = shift_date(today - i32::from(!is_from_today), months, days).ok()?;
    let day = print_date(day);
    let text = format.replace("yyyy", &day[..4]).replace("yy", &day[2..4]);
    Some(text.replace("mm", &day[5..7]).replace("dd", &day[8..]))
}

/// `dt` for `${hivevar:dt}`, `[yyyy]` for `$[yyyy]`, and `{{ds}}` for `{{ ds }}`.
fn name_of(placeholder: &str) -> String {
    match placeholder.strip_prefix('$') {
        Some(name) => without_namespace(name.trim_matches(['{', '}', ' '])).to_owned(),
        None => placeholder.replace(' ', ""),
    }
}

fn without_namespace(name: &str) -> &str {
    match name.split_once(':') {
        Some(("hivevar" | "hiveconf" | "spark" | "sparkconf", name)) => name,
        _ => name,
    }
}

/// A script with the values of its own variables. Spaces replace its `SET name=value` statements
/// and its comments, so that errors keep their lines.
fn apply_settings(sql: &str) -> Result<String, Error> {
    let blank = |text: &str| text.replace(|letter| letter != '\n', " ");
    let tokens = located_tokens(sql, Some(SqlDialect::Spark))?;
    let mut values: BTreeMap<String, String> = BTreeMap::new();
    let mut script = String::new();
    for statement in tokens.split_inclusive(|(_, own)| own.token == Token::SemiColon) {
        let mut code = String::new();
        let mut start: Option<Place> = None;
        for (bytes, own) in statement {
            if let Token::Whitespace(_) = own.token {
                code += &blank(&sql[bytes.clone()]);
            } else {
                code += &sql[bytes.clone()];
                start.get_or_insert(own.span.into());
            }
        }
        let code = replace(&code, Some(SqlDialect::Spark), &mut |found, _| {
            Ok(values.get(&name_of(found.as_str())).cloned())
        })?;
        if let Some((head, value)) = code.split_once('=')
            && let [set, name] = Vec::from_iter(head.split_whitespace())[..]
            && set.eq_ignore_ascii_case("set")
        {
            let value = value.trim_end_matches(';').trim();
            check_setting(name, value, start.unwrap_or_default())?;
            values.insert(without_namespace(name).to_owned(), value.to_owned());
            script += &blank(&code);
        } else {
            script += &code;
        }
        check_length(&script)?;
    }
    Ok(script)
}

fn check_setting(name: &str, value: &str, place: Place) -> Result<(), Error> {
    let lowercase = name.to_lowercase();
    let changes_result = RESULT_SETTINGS.split(' ').any(|setting| {
        let (part, own) = setting.split_once('=').unwrap_or((setting, ""));
        lowercase.contains(part) && !value.eq_ignore_ascii_case(own)
    });
    if (changes_result && name.contains('.')) || lowercase == "dialect" {
        let instead = "it can change the result, so remove it. The tag or the request has the \
                       time zone and the dialect";
        return Err(refused(format!("the setting `{name}`"), place, instead));
    }
    Ok(())
}

/// Where a placeholder is in the SQL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Position {
    Bare,
    InString,
    InName,
}

/// The text for a placeholder; `None` keeps it.
type Replacement<'a> = dyn FnMut(Match<'_>, Position) -> Result<Option<String>, Error> + 'a;

/// Replaces the placeholders of `sql`, except in comments, in quoted names and in `N'…'`.
fn replace(
    sql: &str,
    dialect: Option<SqlDialect>,
    replacement: &mut Replacement<'_>,
) -> Result<String, Error> {
    if !PLACEHOLDER.is_match(sql) {
        return Ok(sql.to_owned());
    }
    let tokens = located_tokens(sql, dialect)?;
    let mut text = String::new();
    let mut copied = 0;
    for found in PLACEHOLDER.find_iter(sql) {
        let index = tokens.partition_point(|(bytes, _)| bytes.end <= found.start());
        let previous = tokens[..index].last().map(|(_, own)| &own.token);
        let position = match tokens.get(index).map(|(bytes, own)| (bytes, &own.token)) {
            None | Some((_, Token::Whitespace(_) | Token::NationalStringLiteral(_))) => continue,
            Some((_, Token::Word(word))) if word.quote_style.is_some() => continue,
            Some((_, Token::Word(_))) => Position::InName,
            Some((bytes, _)) if bytes.start < found.start() => Position::InString,
            Some(_) if matches!(previous, Some(Token::Word(_))) => Position::InName,
            Some(_) => Position::Bare,
        };
        if let Some(value) = replacement(found, position)? {
            text.extend([&sql[copied..found.start()], &value]);
            copied = found.end();
            check_length(&text)?;
        }
    }
    Ok(text + &sql[copied..])
}
