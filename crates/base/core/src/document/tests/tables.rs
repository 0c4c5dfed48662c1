//! Documents of tables.

use super::*;

#[test]
fn tables_are_checked() {
    let ids = "identifiers: {a: x}\n";
    refused(
        &format!("table: t\nkind: keyed\n{ids}"),
        1,
        &["a keyed table needs a `key`", "[order_id, line]"],
    );
    refused(
        &format!("table: t\nkind: event\n{ids}"),
        2,
        &["invalid value `event` for `kind`", "did you mean `events`?"],
    );
    refused("table: t\nkind: events\n", 1, &["needs `identifiers`"]);
    refused(
        &format!("table: t\nkind: events\n{ids}key: [a]\n"),
        4,
        &["a table of kind events cannot have `key`", "kind: keyed"],
    );
    let with = |columns: &str| format!("table: t\nkind: events\n{ids}columns: {{{columns}}}\n");
    refused(
        &with("c: number"),
        4,
        &["unknown column type", "expected one of"],
    );
    refused(&with("c: texte"), 4, &["did you mean `text`?"]);
    refused(&with("_seq: int"), 4, &["is reserved"]);
    refused(&with("C: int, c: int"), 4, &["duplicate column `c`"]);
    refused(
        &with("x: text"),
        3,
        &["`x` is also in `columns`", "keep_ids"],
    );
    refused(
        &(with("paid_at: date") + "time: piad_at\n"),
        5,
        &["unknown column `piad_at`", "did you mean `paid_at`?"],
    );
    refused(
        &(with("c: int") + "time: c\n"),
        5,
        &["the wrong type", "timestamp or a date"],
    );
    refused(
        &(with("c: int") + "event: c\n"),
        5,
        &["the wrong type", "the `event` column must be text"],
    );
    refused(
        &(with("at: date, ts: int") + "time: at\n"),
        4,
        &["built-in alias of `at`"],
    );
    refused(
        &(with("c: int") + "keep_ids: maybe\n"),
        5,
        &["expected true or false"],
    );
    refused(
        "table: t\nkind: events\nidentifiers: {a: x, A: y}\n",
        3,
        &["duplicate identifier type `a`"],
    );
    let kept = with("x: text") + "keep_ids: true\n";
    assert!(parse_documents(&kept, "f").is_ok());
    let number = with("x: int") + "keep_ids: true\n";
    refused(&number, 4, &["the identifier column `x` must be text"]);
}

#[test]
fn patterns_are_for_columns_of_text() {
    let with = |patterns: &str| {
        format!(
            "table: t\nkind: events\nidentifiers: {{a: x}}\ncolumns: {{c: text, n: int}}\n\
             patterns: {patterns}\n"
        )
    };
    let documents = parse_documents(&with("{C: '[0-9]{6}'}"), "f").expect("good");
    let [Document::Table(table)] = documents.as_slice() else {
        panic!("{documents:?}");
    };
    assert_eq!(table.pattern("c"), Some("[0-9]{6}"));
    assert_eq!(table.pattern("n"), None);
    refused(&with("[c]"), 5, &["`patterns` must be a map", "postcode"]);
    refused(&with("{d: x}"), 5, &["unknown column `d`"]);
    refused(
        &with("{n: x}"),
        5,
        &["is of type int", "only to text columns"],
    );
    refused(
        &with("{c: '['}"),
        5,
        &["`[` is not a valid regular expression"],
    );
    refused(&with("{c: x, C: y}"), 5, &["`c` has two patterns"]);
}

#[test]
fn keys_and_versions_are_read_and_checked() {
    let columns = "columns: {id: text, line: int, f: float, ok: bool, at: date}\n";
    let with = |kind: &str, rest: &str| format!("table: t\nkind: {kind}\n{columns}{rest}");
    let ids = "identifiers: {a: x}\n";
    let read = |text: &str| {
        let documents = parse_documents(text, "f").expect(text);
        let [Document::Table(table)] = documents.as_slice() else {
            panic!("{documents:?}");
        };
        table.clone()
    };
    let keyed = read(&with(
        "keyed",
        &format!("{ids}key: [ID, line]\nversion: at\n"),
    ));
    let names = |names: &[&str]| -> Vec<Name> {
        names
            .iter()
            .map(|n| Name::new(n).expect("a name"))
            .collect()
    };
    assert_eq!(
        (keyed.kind, keyed.key),
        (TableKind::Keyed, names(&["id", "line"]))
    );
    assert_eq!(keyed.version, names(&["at"]).pop());
    let reference = read(&with("reference", "key: [id]\n"));
    assert_eq!(reference.kind, TableKind::Reference);
    assert!(reference.identifiers.is_empty() && reference.version.is_none());

    let keyed = |rest: &str| with("keyed", &format!("{ids}{rest}"));
    refused(
        &keyed("key: [id, lines]\n"),
        5,
        &["unknown column `lines`", "did you mean `line`?", "keep_ids"],
    );
    refused(
        &keyed("key: [id, f]\n"),
        5,
        &["`f` is of type float", "decimal or text"],
    );
    refused(
        &keyed("key: [id, Id]\n"),
        5,
        &["`id` appears twice in the key"],
    );
    refused(&keyed("key: id, at\n"), 5, &["`key` must be a list"]);
    refused(&keyed("version: at\n"), 1, &["needs a `key`"]);
    refused(
        &keyed("key: [id]\nversion: ok\n"),
        6,
        &["`ok` is of type bool"],
    );
    refused(
        &keyed("key: [id]\nversion: x\n"),
        6,
        &["unknown column `x`"],
    );
    let of_people = with("reference", &format!("{ids}key: [id]\n"));
    refused(&of_people, 4, &["do not belong to people", "kind: keyed"]);
}

#[test]
fn clearing_and_versions_fit_the_kind_of_table() {
    let columns = "columns: {id: text, line: int, f: float, ok: bool, at: date}\n";
    let clearing = |kind: &str, column_type: &str| {
        format!(
            "table: t\nkind: {kind}\nidentifiers: {{a: b}}\ncolumns: {{_clear: {column_type}}}\n"
        )
    };
    let names = &["`_clear` is reserved for the list of columns that a row clears"];
    refused(&clearing("events", "text"), 4, names);
    refused(&clearing("attributes", "int"), 4, names);
    let versioned =
        format!("table: t\nkind: attributes\n{columns}identifiers: {{a: x}}\nversion: at\n");
    refused(
        &versioned,
        5,
        &["a table of kind attributes cannot have `version`"],
    );
}

#[test]
fn columns_with_a_role_need_not_be_listed() {
    let text = "table: t\nkind: keyed\nidentifiers: {a: x}\nkey: [order_id, line]\n\
                version: updated_at\ntime: created_at\nevent: what\n\
                columns: {amount: int, line: int}\n";
    let documents = parse_documents(text, "f").expect(text);
    let [Document::Table(table)] = documents.as_slice() else {
        panic!("{documents:?}");
    };
    let type_of = |name: &str| table.column(name).map(|column| column.column_type);
    for (name, column_type) in [
        ("line", ColumnType::Int),
        ("order_id", ColumnType::Text),
        ("what", ColumnType::Text),
        ("created_at", ColumnType::Timestamp),
        ("updated_at", ColumnType::Timestamp),
    ] {
        assert_eq!(type_of(name), Some(column_type), "{name}");
    }
    assert_eq!(table.columns.len(), 6);
}
