//! Spark's string functions that `datafusion-spark` lacks, and the search for identifiers.

use regex::Regex;

use super::form::{Form, form};
use super::row::{Failure, Outcome, Row, Value, int, text};
use super::series::list;

pub(super) const FORMS: &[Form] = &[
    form(
        "contains_identifier(s text, identifiers text) -> bool",
        "Whether `s` has one of the space-separated identifiers as a whole word. Case and the kind \
         of punctuation are ignored. Of a phone number with `+`, the last nine digits are \
         compared.",
        |row| Ok(Value::Bool(row.identifiers(1).is_in(row.text(0)))),
    ),
    form(
        "regexp_extract(s text, regex text[, group int]) -> text",
        "A group of the first match, or ''. The default is group 1, or the whole match if there \
         are no groups.",
        |row| {
            let regex = row.regex(1)?;
            let group = group(row, &regex)?;
            let found = regex
                .captures(row.text(0))
                .and_then(|found| found.get(group));
            Ok(text(Some(found.map_or("", |found| found.as_str()))))
        },
    ),
    form(
        "regexp_extract_all(s text, regex text[, group int]) -> text[]",
        "That group of every match.",
        |row| {
            let regex = row.regex(1)?;
            let group = group(row, &regex)?;
            let groups = regex
                .captures_iter(row.text(0))
                .map(|found| found.get(group));
            list(&mut groups.map(|found| Ok(text(Some(found.map_or("", |found| found.as_str()))))))
        },
    ),
    form(
        "regexp_substr(s text, regex text) -> text",
        "The first match, or NULL.",
        |row| {
            Ok(text(
                row.regex(1)?.find(row.text(0)).map(|found| found.as_str()),
            ))
        },
    ),
    form(
        "split(s text, regex text[, limit int]) -> text[]",
        "Splits at a regular expression, into at most `limit` parts.",
        split,
    ),
    form(
        "locate(part text, s text[, start int]) -> int",
        "The position of `part` in `s`, from 1, or 0.",
        locate,
    ),
];

fn group(row: &Row, regex: &Regex) -> Result<usize, Failure> {
    let groups = regex.captures_len() - 1;
    let wanted = row.int_or(2, i64::from(groups > 0));
    let found = usize::try_from(wanted)
        .ok()
        .filter(|group| *group <= groups);
    found.ok_or_else(|| Failure(format!("the regular expression has no group {wanted}")))
}

fn split(row: &Row) -> Outcome {
    let whole = row.text(0);
    if row.text(1).is_empty() {
        return list(&mut whole.chars().map(|letter| Ok(Value::Text(letter.into()))));
    }
    let limit = usize::try_from(row.int_or(2, 0))
        .ok()
        .filter(|limit| *limit > 0);
    let regex = row.regex(1)?;
    let parts = regex.splitn(whole, limit.unwrap_or(usize::MAX));
    list(&mut parts.map(|part| Ok(text(Some(part)))))
}

fn locate(row: &Row) -> Outcome {
    let whole = row.text(1);
    let skipped = usize::try_from(row.int_or(2, 1).saturating_sub(1)).ok();
    let mut starts = whole.char_indices().map(|(at, _)| at).chain([whole.len()]);
    let start = skipped.and_then(|skipped| starts.nth(skipped));
    let found = start.and_then(|start| Some(start + whole[start..].find(row.text(0))?));
    int(found.map_or(0, |at| whole[..at].chars().count() as i64 + 1))
}
