//! What the dead letter of an undecodable message keeps: where the change comes from, and the
//! values of the table's columns. Other columns may be confidential, and nothing labels them.

use tagma_cells::{elements, key_column};
use tagma_core::schema::TableSchema;

use super::{
    decoder::object,
    event::{Object, quoted},
};

/// The keys of both envelopes that hold rows.
const ROWS: [&str; 4] = ["before", "after", "old", "data"];

/// The keys of an envelope and of its `source` that locate a change. Others, such as `query` and
/// `sql`, can quote any value.
const LOCATION: &str = "op type ts_ms es ts id name db database schema table collection file pos \
                        row lsn";

/// The parts of a message that may be stored, as JSON. There are none unless it is a JSON object.
pub(crate) fn stored_parts(table: &TableSchema, message: &[u8]) -> String {
    let message = object(message).unwrap_or_default();
    let payload = message.object("payload").filter(|_| message.has("schema"));
    let message = payload.unwrap_or(message);
    let has = |keys: [&str; 2]| keys.iter().all(|key| message.has(key));
    if !has(["op", "source"]) && !has(["type", "isDdl"]) && !has(["type", "data"]) {
        return columns(table, &message);
    }
    kept(&message, &|key, json| match key {
        "source" => Some(kept(&Object::parse(json)?, &location)),
        key if !ROWS.contains(&key) => location(key, json),
        _ if json.starts_with('[') => {
            let rows = elements(json).filter_map(Object::parse);
            let rows = Vec::from_iter(rows.map(|row| columns(table, &row)));
            Some(format!("[{}]", rows.join(",")))
        }
        _ => Some(columns(table, &Object::parse(json)?)),
    })
}

fn location(key: &str, json: &str) -> Option<String> {
    let is_location = LOCATION.split(' ').any(|known| known == key);
    (is_location && !json.starts_with(['{', '['])).then(|| json.to_owned())
}

fn columns(table: &TableSchema, row: &Object<'_>) -> String {
    kept(row, &|key, json| {
        let is_column = key_column(key).is_some_and(|name| table.accepts(&name));
        is_column.then(|| json.to_owned())
    })
}

/// The members of an object for which `value` returns some JSON.
fn kept(object: &Object<'_>, value: &dyn Fn(&str, &str) -> Option<String>) -> String {
    let members = object.0.iter();
    let members =
        members.filter_map(|(key, json)| Some(format!("{}:{}", quoted(key), value(key, json)?)));
    format!("{{{}}}", Vec::from_iter(members).join(","))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use tagma_core::document::{Document, parse_documents};

    use super::*;

    #[test]
    fn only_the_location_and_the_columns_of_the_table_are_kept() {
        let text = "table: t\nkind: events\nidentifiers: {card: who}\ncolumns: {n: int}";
        let Document::Table(table) = parse_documents(text, "t").expect("valid").remove(0) else {
            panic!("not a table");
        };
        let (row, own) = (
            json!({"who": "a", "N": "1", "id": "x"}),
            json!({"who": "a", "N": "1"}),
        );
        let debezium = json!({
            "op": "u", "before": row, "after": "{\"id\": \"x\"}",
            "source": {"table": "t", "lsn": 7, "query": "UPDATE t SET id = 'x'"},
        });
        let kept = json!({"op": "u", "before": own, "source": {"table": "t", "lsn": 7}});
        let canal = json!({"type": "?", "isDdl": false, "data": [row], "old": [row], "sql": "x"});
        for (message, expected) in [
            (
                json!({"schema": {"default": "x"}, "payload": debezium}),
                &kept,
            ),
            (debezium, &kept),
            (canal, &json!({"type": "?", "data": [own], "old": [own]})),
            (row, &own),
            (json!(["x"]), &json!({})),
        ] {
            let stored = stored_parts(&table, message.to_string().as_bytes());
            assert_eq!(
                serde_json::from_str::<Value>(&stored).expect("JSON"),
                *expected
            );
        }
    }
}
