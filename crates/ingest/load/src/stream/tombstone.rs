//! A tombstone of a topic without envelopes, as the deletion of the row that its key names.

use tagma_core::schema::{DELETED_COLUMN, Name, TableKind, TableSchema};

use super::{Message, entry::Entry};

/// Whether a message has a key and no value.
pub(super) fn is_tombstone(message: &Message) -> bool {
    message.key.is_some() && message.value.is_none()
}

/// Why no tombstone can delete from `table`.
pub(crate) fn tombstone_obstacle(table: &TableSchema) -> Option<&'static str> {
    if table.kind == TableKind::Events {
        return Some("tombstones cannot delete rows of an events table: convert it to kind keyed");
    }
    let rule = "tombstones cannot delete rows of a table that has a column named `_deleted`";
    table.column(DELETED_COLUMN).map(|_| rule)
}

/// The entry of a message, which is a deletion if it is a tombstone.
pub(super) fn deleting_entry(table: &TableSchema, message: Message) -> Entry {
    let (Some(key), None) = (&message.key, &message.value) else {
        return Entry::plain(message);
    };
    let mut entry = Entry {
        offset: message.offset,
        ..Entry::default()
    };
    match deletion(key_column(table), key) {
        Ok(row) => entry.rows.push(row.into_bytes()),
        Err(reason) => entry.undecodable = Some((reason.to_owned(), key.clone())),
    }
    entry
}

/// The one column that a deletion needs, if there is only one.
fn key_column(table: &TableSchema) -> Option<&Name> {
    match (table.key.as_slice(), table.identifiers.as_slice()) {
        ([column], _) | ([], [(_, column)]) => Some(column),
        _ => None,
    }
}

/// The JSON row that deletes `key`. Its values keep their text, so that numbers lose no digits.
fn deletion(column: Option<&Name>, key: &[u8]) -> Result<String, &'static str> {
    let not_text = "the tombstone's key must be text or JSON";
    let key = std::str::from_utf8(key).map_err(|_| not_text)?;
    let start = format!("{{\"{DELETED_COLUMN}\":true,");
    if let Some(fields) = key.trim_start().strip_prefix('{') {
        return Ok(start + fields);
    }
    if key.is_empty() || key.contains(char::is_control) {
        return Err(not_text);
    }
    let column = column.ok_or(
        "the tombstone's key must be a JSON object, because the table has several key or \
         identifier columns",
    )?;
    let value = serde_json::from_str::<String>(key).unwrap_or_else(|_| key.to_owned());
    let value = serde_json::Value::String(value);
    Ok(format!("{start}\"{column}\":{value}}}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_an_object_a_json_string_or_text() {
        let id = Name::new("id").expect("a name");
        for (key, expected) in [
            (r#" {"a":1.10,"b":2}"#, r#""a":1.10,"b":2}"#),
            (r#""A 1""#, r#""id":"A 1"}"#),
            (r#"A"1"#, r#""id":"A\"1"}"#),
            ("007", r#""id":"007"}"#),
        ] {
            let expected = format!(r#"{{"_deleted":true,{expected}"#);
            assert_eq!(deletion(Some(&id), key.as_bytes()), Ok(expected));
        }
        for key in [&b""[..], &7_i64.to_be_bytes()[..], &[0xff][..]] {
            assert!(deletion(Some(&id), key).is_err(), "{key:?}");
        }
        assert!(deletion(None, b"7").is_err());
    }
}
