//! The documents of a small shop, read back as `tagma apply` reads them.

use tagma_core::document::{Document, parse_documents};

use super::*;
use crate::import::{ColumnLink, TableLink};

pub(in crate::import) fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

/// Each column is `HEADER:TYPE:VALUE`. The first one is the key.
fn sample(source: &str, columns: &str) -> TableSample {
    let columns = Vec::from_iter(columns.split_whitespace().map(|column| {
        let parts = Vec::from_iter(column.split(':'));
        ColumnSample {
            name: name(&parts[0].replace('-', "_")),
            header: parts[0].to_owned(),
            column_type: ColumnType::named(parts[1]),
            values: vec![parts[2].to_owned()],
            value_count: 1,
            distinct_count: 1,
            comment: String::new(),
            foreign_table: String::new(),
            foreign_column: String::new(),
        }
    }));
    TableSample {
        source: source.to_owned(),
        directory: String::new(),
        sheet: String::new(),
        row_count: 1,
        is_complete: true,
        key: vec![columns[0].name.clone()],
        columns,
    }
}

fn table(table: &str, sample: usize) -> PlannedTable {
    PlannedTable {
        key: vec![name("id")],
        ..PlannedTable::new(name(table), vec![sample], TableKind::Keyed)
    }
}

fn identifier(type_name: &str, column: &str, normalize: &str) -> PlannedIdentifier {
    PlannedIdentifier {
        type_name: name(type_name),
        column: name(column),
        normalize: normalize.to_owned(),
        is_unique: type_name == "member",
    }
}

/// Members, their orders and the lines of those.
pub(in crate::import) fn mall() -> (ImportModel, Vec<TableSample>) {
    let members = "id:int:1 phone:text:1 password:text: icon:: Birth-Day:date:1990-01-01";
    let orders = "id:int:7 member_id:int:1 create_time:timestamp:2026-01-01 \
                  modify_time:timestamp:2026-01-02 pay_amount:decimal(10,2):18.00 status:int:1";
    let items = "id:int:1 order_id:text:7 product_price:decimal(10,2):9.00 product_quantity:int:2";
    let samples = vec![
        sample("ums_member", members),
        sample("oms_order", orders),
        sample("oms_order_item", items),
    ];
    let members = PlannedTable {
        kind: TableKind::Attributes,
        key: Vec::new(),
        identifiers: vec![
            identifier("member", "id", ""),
            identifier("phone", "phone", "phone:CN"),
        ],
        excluded: vec![name("password")],
        sensitive: vec![name("birth_day")],
        ..table("ums_member", 0)
    };
    let orders = PlannedTable {
        identifiers: vec![identifier("member", "member_id", "")],
        time: Some(name("create_time")),
        updated: Some(name("modify_time")),
        guests_by: vec![name("id")],
        ..table("oms_order", 1)
    };
    let link = ColumnLink {
        column: name("order_id"),
        key: name("id"),
    };
    let items = PlannedTable {
        parent: Some(TableLink {
            table: name("oms_order"),
            on: vec![link],
        }),
        ..table("oms_order_item", 2)
    };
    let model = ImportModel {
        tables: vec![members, orders, items],
        purchase_tables: vec![name("oms_order"), name("oms_order_item")],
        ..ImportModel::default()
    };
    (model, samples)
}

#[test]
fn the_documents_declare_what_is_new_and_no_password() {
    let (mut model, samples) = mall();
    let next_files = BTreeMap::from([(name("ums_member"), NextFile::Complete)]);
    let yaml = table_documents(&model, &samples, &[], &next_files);
    let documents = parse_documents(&yaml, "tables.yaml").unwrap();
    let [
        Document::Identifier(member),
        Document::Identifier(phone),
        Document::Table(members),
        Document::Table(orders),
        Document::Table(items),
    ] = documents.as_slice()
    else {
        panic!("{yaml}");
    };
    assert_eq!((member.unique, phone.unique), (Some(true), None));
    for guest in ["散客", "游客", "walk-in"] {
        assert!(member.blocked.iter().any(|one| one == guest), "{guest}");
    }
    assert!(phone.blocked.is_empty());
    assert!(member.priority < phone.priority);
    assert_eq!(phone.region.as_deref(), Some("CN"));
    assert_eq!(members.columns.len(), 1);
    assert_eq!(members.display_names[&name("birth_day")], "Birth-Day");
    assert_eq!(members.sensitivity.len(), 1);
    assert_eq!(members.next_file, Some(NextFile::Complete));
    assert!(orders.has_table_keys() && orders.guests.is_some());
    assert!(orders.widen.contains(&name("pay_amount")));
    let link = items.column("order_id").unwrap();
    assert_eq!(link.column_type, ColumnType::Int);

    for table in &mut model.tables {
        table.exists = true;
    }
    assert_eq!(table_documents(&model, &samples, &[], &next_files), "");
}

#[test]
fn a_connector_selects_only_the_loaded_columns() {
    let (model, mut samples) = mall();
    for (url, source, query) in [
        (
            "mysql://u@db/mall",
            "order",
            "SELECT `id`, `phone`, `Birth-Day` FROM `order`",
        ),
        (
            "postgres://u@db/mall",
            r#"shop."a.B""#,
            r#"SELECT "id", "phone", "Birth-Day" FROM "shop"."a.B""#,
        ),
    ] {
        samples[0].source = source.to_owned();
        let database = json!({"url": url, "password": "stored"});
        let document = connector_document(&model.tables[0], &samples[0], &database).unwrap();
        let expected = json!({"url": url, "password": "stored", "query": query, "cursor": "id"});
        assert_eq!(document["database"], expected);
    }
}

#[test]
fn a_time_of_change_is_the_cursor_unless_most_rows_lack_it() {
    let (model, mut samples) = mall();
    let orders = &model.tables[1];
    assert_eq!(cursor(orders, &samples[1]).unwrap().header, "modify_time");
    samples[1].columns[3].values[0].clear();
    assert_eq!(cursor(orders, &samples[1]).unwrap().header, "id");
}

#[test]
fn a_table_without_a_cursor_is_skipped() {
    let (mut model, mut samples) = mall();
    samples[2].columns[0].column_type = Some(ColumnType::Float);
    let connectors = model.plan_connectors(&samples, &json!({}), &[name("oms_order")]);
    assert_eq!(Vec::from_iter(connectors.into_keys()), [name("ums_member")]);
    assert_eq!(model.tables.len(), 2);
    assert_eq!(model.skipped[0].sample, 2);
    assert_eq!(model.purchase_tables, [name("oms_order")]);
    assert!(model.warnings[0].ends_with(": ums_member"));
}
