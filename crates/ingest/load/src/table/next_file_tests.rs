//! Proposals for a clinic's files, and the tables that later files match.

use super::*;

fn names(texts: &str) -> Vec<Name> {
    let name = |text| Name::new(text).expect("a name");
    texts.split_whitespace().map(name).collect()
}

fn columns(texts: &str, numbers: &str) -> Vec<ColumnShape> {
    let shapes = |texts: &str, column_type| {
        Vec::from_iter(names(texts).into_iter().map(|name| ColumnShape {
            name,
            column_type,
            distinct: 3,
            nulls: 0,
        }))
    };
    let mut all = shapes(texts, ColumnType::Text);
    all.extend(shapes(numbers, ColumnType::Int));
    all
}

fn events<'a>(key: &'a [Name], columns: &'a [ColumnShape]) -> FileShape<'a> {
    FileShape {
        kind: TableKind::Events,
        is_child: false,
        key,
        has_version: false,
        has_time: true,
        columns,
    }
}

fn proposed(shape: FileShape<'_>) -> String {
    let proposal = propose_next_file(&shape);
    format!("{} {}", proposal.next_file.name(), proposal.kind.name())
}

#[test]
fn each_file_of_a_clinic_gets_its_mode() {
    let key = names("单号");
    let balance = columns("单号", "余额");
    let members = FileShape {
        kind: TableKind::Attributes,
        ..events(&[], &balance)
    };
    assert_eq!(proposed(members), "complete attributes");
    let cards = columns("单号 项目", "剩余次数");
    assert_eq!(proposed(events(&key, &cards)), "complete keyed");
    let appointments = columns("单号 门店", "stock_id");
    assert_eq!(proposed(events(&key, &appointments)), "changes keyed");
    assert_eq!(proposed(events(&[], &balance)), "range keyed");
    let undated = FileShape {
        has_time: false,
        ..events(&[], &appointments)
    };
    assert_eq!(proposed(undated), "complete keyed");
    let versioned = FileShape {
        has_version: true,
        ..events(&key, &cards)
    };
    assert_eq!(proposed(versioned), "changes keyed");
}

#[test]
fn the_scope_is_a_store_that_every_row_has() {
    let scope = |columns: &[ColumnShape]| propose_next_file(&events(&[], columns)).next_file;
    let range = |texts| NextFile::Range {
        scope: names(texts),
    };
    assert_eq!(scope(&columns("项目 消费门店", "")), range("消费门店"));
    assert_eq!(scope(&columns("shopper storeid", "")), range("storeid"));
    let mut sparse = columns("store", "");
    sparse[0].nulls = 1;
    assert_eq!(scope(&sparse), range(""));
}

fn table(name: &str, stored: &str) -> Table {
    let mut table = Table {
        name: name.to_owned(),
        kind: "keyed".to_owned(),
        time: "at".to_owned(),
        key: vec![ROW_KEY_COLUMN.to_owned()],
        identifiers: vec![Default::default()],
        ..Table::default()
    };
    table.identifiers[0].r#type = "member".to_owned();
    table.identifiers[0].column = "member".to_owned();
    let stored = names(stored);
    table.columns.resize_with(stored.len(), Default::default);
    for (column, name) in table.columns.iter_mut().zip(stored) {
        column.name = name.to_string();
        column.r#type = "text".to_owned();
    }
    table
}

#[test]
fn a_file_matches_the_tables_with_its_columns_best_first() {
    let tables = [
        table("refunds", "at store item amount reason _row_key"),
        table("till", "at store item amount _row_key"),
        table("visits", "at store doctor _row_key"),
    ];
    let found = |texts| matching_tables(&names(texts), &tables);
    assert_eq!(found("member at store item amount"), ["till", "refunds"]);
    assert_eq!(found("member at store item"), ["till"]);
    assert!(found("member store item amount").is_empty(), "no time");
    assert!(found("at store item amount").is_empty(), "no identifier");
}

#[test]
fn a_range_without_a_key_gets_a_computed_one() {
    let mut options = LoadOptions::new(Name::new("till").expect("a name"));
    assert_eq!(completed(&options), options);
    options.next_file = Some(NextFile::Range { scope: Vec::new() });
    let options = completed(&options);
    assert_eq!(options.kind, Some(TableKind::Keyed));
    assert_eq!(options.key, [row_key_name()]);
    assert_eq!(implied_key_scope(&options), Some(KeyScope::Table));
}
