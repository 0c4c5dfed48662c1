//! JSON functions of Spark and MySQL. Invalid JSON gives NULL.

use serde_json::Value as Json;

use super::form::{Form, form};
use super::json_path::{children, find, unquoted, valid};
use super::row::{Failure, Outcome, Row, Value, text};
use super::series::list;

pub(super) const FORMS: &[Form] = &[
    form(
        "get_json_object(json text, path text) -> text",
        "The value at a path such as '$.items[0].sku', without quotes. A path with `*` gives an \
         array.",
        |row| {
            let found = find(row.text(0), row.text(1))?;
            Ok(text(found.as_deref().and_then(unquoted).as_deref()))
        },
    ),
    form(
        "json_query(json text, path text) -> text",
        "The value at a path, as JSON.",
        |row| Ok(text(find(row.text(0), row.text(1))?.as_deref())),
    ),
    form(
        "json_unquote(json text) -> text",
        "A JSON string without its quotes and escapes. Other text is unchanged.",
        |row| match valid(row.text(0)) {
            Some(json) => Ok(text(unquoted(json).as_deref())),
            None => Ok(text(Some(row.text(0)))),
        },
    ),
    form(
        "json_valid(s text) -> bool",
        "Whether the string is valid JSON.",
        |row| Ok(Value::Bool(valid(row.text(0)).is_some())),
    ),
    form(
        "json_array_elements(json text) -> text[]",
        "The elements of a JSON array, with strings unquoted.",
        |row| {
            let Some(array) = valid(row.text(0)).filter(|json| json.starts_with('[')) else {
                return Ok(Value::Null);
            };
            let elements = children(array).into_iter();
            list(&mut elements.map(|element| Ok(text(unquoted(element).as_deref()))))
        },
    ),
    form(
        "json_string(json text) -> text",
        "A JSON value as text, without quotes. A number is an error.",
        |row| no_number(row.text(0)),
    ),
    form(
        "json_strings(json text) -> text[]",
        "`json_string` of each element of a JSON array. An object is an error.",
        |row| match valid(row.text(0)) {
            Some(json) if json.starts_with('{') => Err(Failure(UNTYPED.into())),
            Some(json) if json.starts_with('[') => {
                list(&mut children(json).into_iter().map(no_number))
            }
            _ => Ok(Value::Null),
        },
    ),
    form(
        "json_contains(json text, candidate text) -> bool",
        "Whether `json` contains the JSON value `candidate`, as in MySQL.",
        json_contains,
    ),
];

const UNTYPED: &str = "this JSON has no type, so its numbers would be compared as text: state the \
    column's type in the table's document, as in map<string,bigint>, load a Parquet file into the \
    table, or write CAST(m['key'] AS BIGINT) or CAST(a AS ARRAY<BIGINT>)";

fn no_number(json: &str) -> Outcome {
    if json.starts_with(|first: char| first == '-' || first.is_ascii_digit()) {
        return Err(Failure(UNTYPED.into()));
    }
    Ok(text(unquoted(json).as_deref()))
}

fn json_contains(row: &Row) -> Outcome {
    let candidate = serde_json::from_str(row.text(1)).map_err(|_| {
        let reason = "the second argument must be JSON, as in json_contains(tags, '\"a\"'); \
                      json_has(json, 'a') tests for a key";
        Failure(reason.into())
    })?;
    let target = serde_json::from_str(row.text(0));
    Ok(target.map_or(Value::Null, |target| {
        Value::Bool(contains(&target, &candidate))
    }))
}

fn contains(target: &Json, candidate: &Json) -> bool {
    match (target, candidate) {
        (Json::Array(_), Json::Array(wanted)) => wanted.iter().all(|one| contains(target, one)),
        (Json::Array(items), _) => items.iter().any(|item| contains(item, candidate)),
        (Json::Object(members), Json::Object(wanted)) => wanted
            .iter()
            .all(|(key, value)| members.get(key).is_some_and(|own| contains(own, value))),
        (Json::Number(a), Json::Number(b)) if a.is_f64() || b.is_f64() => a.as_f64() == b.as_f64(),
        _ => target == candidate,
    }
}
