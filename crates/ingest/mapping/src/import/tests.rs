//! Models for made-up rows in the layouts of well-known sample shops.

mod columns;
mod contacts;
mod keys;
mod single_files;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use tagma_core::{
    document::{Document, parse_json_document},
    error::ServiceResult,
    schema::{ColumnType, Name, TableSchema},
};

use super::{ColumnSample, ImportModel, ImportRequest, TableSample, names, propose};

/// Rows are separated by `;`.
fn sample(source: &str, csv: &str) -> TableSample {
    let mut rows = Vec::from_iter(
        csv.split(';')
            .map(|row| Vec::from_iter(row.trim().split(','))),
    );
    let headers = rows.remove(0);
    let columns = headers.iter().enumerate().map(|(position, header)| {
        let values = Vec::from_iter(rows.iter().map(|row| row[position].to_owned()));
        let filled = Vec::from_iter(values.iter().filter(|value| !value.is_empty()));
        let column_type = match filled.first() {
            Some(value) if value.parse::<i64>().is_ok() => ColumnType::Int,
            Some(value) if value.parse::<f64>().is_ok() => ColumnType::Float,
            Some(value) if value.starts_with("2026-") => ColumnType::Date,
            _ => ColumnType::Text,
        };
        ColumnSample {
            name: Name::new(&header.replace(' ', "_")).unwrap(),
            header: (*header).to_owned(),
            column_type: Some(column_type),
            value_count: filled.len() as u64,
            distinct_count: BTreeSet::from_iter(filled).len() as u64,
            values,
            comment: String::new(),
            foreign_table: String::new(),
            foreign_column: String::new(),
        }
    });
    TableSample {
        source: source.to_owned(),
        directory: String::new(),
        sheet: String::new(),
        row_count: rows.len() as u64,
        is_complete: true,
        columns: columns.collect(),
        key: Vec::new(),
    }
}

fn propose_with(
    samples: &[TableSample],
    answers: &[(&str, &str)],
    tables: &[TableSchema],
) -> ServiceResult<ImportModel> {
    let answers = answers
        .iter()
        .map(|(key, value)| (key.to_string(), value.to_string()));
    propose(&ImportRequest {
        samples,
        answers: &BTreeMap::from_iter(answers),
        tables,
        identifier_types: &[],
        phone_region: "",
        is_database: !samples[0].source.contains('.'),
    })
}

fn model(samples: &[TableSample]) -> ImportModel {
    propose_with(samples, &[], &[]).unwrap()
}

fn joined(names: &[Name]) -> String {
    Vec::from_iter(names.iter().map(Name::as_str)).join(",")
}

/// One line per table, in load order.
fn summary(model: &ImportModel) -> Vec<String> {
    let mut lines = Vec::new();
    for table in &model.tables {
        let mut parts = vec![format!(
            "{} {}({})",
            table.name,
            table.kind.name(),
            joined(&table.key)
        )];
        let identifiers = table.identifiers.iter();
        parts.extend(identifiers.map(|one| format!("{}={}", one.type_name, one.column)));
        parts.extend(table.time.iter().map(|time| format!("@{time}")));
        parts.extend(table.parent.iter().map(|link| format!("<{}", link.table)));
        parts.extend(table.lookups.iter().map(|link| format!(">{}", link.table)));
        parts.extend(table.guests_by.iter().map(|by| format!("guests:{by}")));
        parts.extend(table.excluded.iter().map(|column| format!("-{column}")));
        lines.push(parts.join(" "));
    }
    lines
}

fn open_questions(model: &ImportModel) -> Vec<&str> {
    let open = model.questions.iter().filter(|question| question.is_open);
    open.map(|question| question.key.as_str()).collect()
}

fn northwind() -> Vec<TableSample> {
    let categories = format!(
        "categoryID,categoryName,picture; 1,Tea,0x{}",
        "1F".repeat(30)
    );
    vec![
        sample("categories.csv", &categories),
        sample(
            "customers.csv",
            "customerID,companyName,phone; ALFKI,A,030-0074321; BONAP,B,91.24.45.40",
        ),
        sample(
            "employees.csv",
            "employeeID,lastName,hireDate; 1,Davolio,2026-01-01",
        ),
        sample(
            "order_details.csv",
            "orderID,productID,unitPrice,quantity; \
             10248,11,14.0,12; 10248,42,9.8,10; 10249,11,14.0,5",
        ),
        sample(
            "orders.csv",
            "orderID,customerID,employeeID,shippedDate,orderDate; \
             10248,ALFKI,1,2026-01-05,2026-01-02; 10249,BONAP,1,2026-01-06,2026-01-03",
        ),
        sample(
            "products.csv",
            "productID,categoryID,unitPrice; 11,1,21.0; 42,1,14.0",
        ),
    ]
}

fn jaffle() -> Vec<TableSample> {
    vec![
        sample(
            "raw_customers.csv",
            "id,first_name,last_name; 1,Ann,P; 2,Bo,M; 3,Cy,C",
        ),
        sample(
            "raw_orders.csv",
            "id,user_id,order_date; 1,1,2026-01-01; 2,3,2026-01-02; 3,1,2026-01-04",
        ),
        sample(
            "raw_payments.csv",
            "id,order_id,amount; 1,1,1000; 2,2,2000; 3,2,100",
        ),
    ]
}

#[test]
fn northwind_has_members_lines_and_two_lookups_in_any_order() {
    let expected = [
        "categories reference(categoryid) -picture",
        "products reference(productid) >categories",
        "customers attributes() member=customerid",
        "orders keyed(orderid) member=customerid @orderdate",
        "order_details keyed() <orders >products",
    ];
    let mut samples = northwind();
    let found = model(&samples);
    assert_eq!(summary(&found), expected);
    assert_eq!(
        joined(&found.purchase_tables),
        "orders,order_details,products,categories"
    );
    assert_eq!(joined(&found.tables[2].sensitive), "phone");
    assert!(found.tables[2].identifiers[0].is_unique);
    assert!(open_questions(&found).is_empty());
    samples.reverse();
    assert_eq!(summary(&model(&samples)), expected);
}

#[test]
fn jaffle_users_are_customers_and_payments_are_lines() {
    let expected = [
        "raw_customers attributes() member=id",
        "raw_orders keyed(id) member=user_id @order_date",
        "raw_payments keyed(id) <raw_orders",
    ];
    let found = model(&jaffle());
    assert_eq!(summary(&found), expected);
    assert_eq!(joined(&found.purchase_tables), "raw_orders,raw_payments");
}

#[test]
fn a_database_loads_no_staff_passwords_or_carts() {
    let found = model(&[
        sample("oms_cart_item", "id,member_id,price; 1,1,5.0"),
        sample(
            "oms_order",
            "id,member_id,create_time,pay_amount,receiver_phone; \
             1,1,2026-01-01,5.0,13900000001; 2,,2026-01-02,6.0,13900000002",
        ),
        sample(
            "oms_order_item",
            "id,order_id,product_price; 1,1,5.0; 2,2,6.0",
        ),
        sample("ums_admin", "id,email; 1,root@example.com"),
        sample(
            "ums_member",
            "id,password,phone; 1,x,13800000001; 2,y,13800000002",
        ),
    ]);
    let expected = [
        "ums_member attributes() member=id phone=phone -password",
        "oms_order keyed(id) member=member_id @create_time guests:id",
        "oms_order_item keyed(id) <oms_order",
    ];
    assert_eq!(summary(&found), expected);
    assert_eq!(
        Vec::from_iter(found.skipped.iter().map(|one| one.sample)),
        [0, 3]
    );
}

#[test]
fn orders_need_no_list_of_customers() {
    let found = model(&[
        sample(
            "orders.csv",
            "order_id,customer,ordered_at,order_total; \
             1,ann,2026-05-02,160.0; 2,bo,2026-05-03,130.0",
        ),
        sample(
            "order_items.csv",
            "item_id,order_id,sku,price; 1,1,C1,80.0; 2,1,T1,30.0; 3,2,T1,30.0",
        ),
        sample("products.csv", "sku,name; C1,Dark roast; T1,Oolong"),
    ]);
    let expected = [
        "products reference(sku)",
        "orders keyed(order_id) customer=customer @ordered_at",
        "order_items keyed(item_id) <orders >products",
    ];
    assert_eq!(summary(&found), expected);
}

#[test]
fn a_later_list_of_customers_gets_the_type_of_the_orders() {
    let found = propose(&ImportRequest {
        samples: &[sample("customers.csv", "id,name; ann,Ann; bo,Bo")],
        answers: &BTreeMap::new(),
        tables: &[],
        identifier_types: &[Name::new("customer").unwrap()],
        phone_region: "",
        is_database: false,
    });
    let expected = ["customers attributes() customer=id"];
    assert_eq!(summary(&found.unwrap()), expected);
}

#[test]
fn a_later_source_finds_the_loaded_members_beside_a_list_of_contacts() {
    let members = json!({"table": "客户档案", "kind": "attributes",
        "identifiers": {"member": "客户编号"}, "columns": {"姓名": "text"}});
    let Ok(Document::Table(members)) = parse_json_document(members, &[]) else {
        panic!("not a table");
    };
    let services = "划扣单号,划扣时间,客户编号; H1,2026-01-01,K1; H2,2026-01-02,K1";
    let samples = [
        sample("划扣记录.xlsx", services),
        sample("企微客户.xlsx", "客户名称,external_userid; 甲,w1; 乙,w2"),
    ];
    let tables = summary(&propose_with(&samples, &[], &[members]).unwrap());
    let is_linked =
        |line: &String| line.starts_with("划扣记录") && line.contains("member=客户编号");
    assert!(tables.iter().any(is_linked), "{tables:?}");
}

#[test]
fn a_later_source_is_identified_by_the_column_that_identifies_the_loaded_members() {
    let members = json!({"table": "club", "kind": "attributes",
        "identifiers": {"member": "card_no"}, "columns": {"tier": "text"}});
    let Ok(Document::Table(members)) = parse_json_document(members, &[]) else {
        panic!("not a table");
    };
    let clicks = "card_no,seen_at,action; F1,2026-01-01,viewed; F1,2026-01-02,basket";
    let found = propose_with(&[sample("clicks.csv", clicks)], &[], &[members]).unwrap();
    let tables = summary(&found);
    assert!(tables[0].contains(" member=card_no"), "{tables:?}");
}

#[test]
fn a_clinic_has_one_table_per_report_and_only_the_till_sells() {
    let till = "收费单号,收费时间,客户编号,实收金额; S1,2026-01-01,K1,5.0; S1,2026-01-01,K1,6.0";
    let found = model(&[
        sample("收银明细_20270101.xlsx", till),
        sample("收银明细_20261225.xlsx", till),
        sample(
            "划扣记录.xlsx",
            "划扣单号,划扣时间,客户编号,划扣金额; H1,2026-01-01,K1,5.0; H2,2026-01-02,K1,5.0",
        ),
        sample(
            "客户档案.xlsx",
            "客户编号,推荐人手机,手机号码; K1,19900000009,19900000001; K2,,19900000002",
        ),
        sample(
            "企微客户.xlsx",
            "客户名称,external_userid,手机; 琳,wm1,19900000001; 岚,wm2,",
        ),
    ]);
    let expected = [
        "客户档案 attributes() member=客户编号 phone=手机号码",
        "企微客户 attributes() external_userid=external_userid phone=手机",
        "划扣记录 keyed(划扣单号) member=客户编号 @划扣时间",
        "收银明细 events() member=客户编号 @收费时间",
    ];
    assert_eq!(summary(&found), expected);
    assert_eq!(found.tables[3].samples, [1, 0]);
    assert_eq!(joined(&found.purchase_tables), "收银明细");
}

#[test]
fn values_link_tables_whose_names_say_nothing() {
    let found = model(&[
        sample(
            "asiakkaat.csv",
            "tunnus,posti; A,a@x.fi; B,b@x.fi; C,c@x.fi; D,d@x.fi; E,e@x.fi",
        ),
        sample(
            "tilaukset.csv",
            "tilaus,ostaja,pvm; T1,A,2026-01-01; T2,B,2026-01-01; T3,C,2026-01-01; \
             T4,D,2026-01-01; T5,E,2026-01-01",
        ),
    ]);
    let expected = [
        "asiakkaat attributes() member=tunnus email=posti",
        "tilaukset keyed(tilaus) member=ostaja @pvm",
    ];
    assert_eq!(summary(&found), expected);
}

#[test]
fn small_integers_are_only_a_question() {
    let found = model(&[
        sample("customers.csv", "id; 1; 2; 3; 4; 5"),
        sample(
            "orders.csv",
            "order_no,customer_id,quantity,kerros; A,1,1,5; B,1,2,4; C,2,3,3; D,2,4,2; E,3,5,1",
        ),
    ]);
    assert_eq!(
        summary(&found)[1],
        "orders keyed(order_no) member=customer_id"
    );
    assert_eq!(open_questions(&found), ["orders.link.kerros"]);
    assert_eq!(found.questions[0].answer, "");
}

#[test]
fn partial_samples_link_by_shape_and_the_lasting_id_is_the_member() {
    let mut samples = [
        sample(
            "olist_customers_dataset.csv",
            "customer_id,customer_unique_id; f1,u1; a2,u1",
        ),
        sample(
            "olist_orders_dataset.csv",
            "order_id,customer_id,order_purchase_timestamp; o1,c7,2026-01-01; o2,d8,2026-01-02",
        ),
    ];
    samples[0].is_complete = false;
    let expected = [
        "olist_customers_dataset attributes() member=customer_unique_id customer_id=customer_id",
        "olist_orders_dataset keyed(order_id) customer_id=customer_id @order_purchase_timestamp",
    ];
    assert_eq!(summary(&model(&samples)), expected);
}

#[test]
fn a_flat_export_keeps_guests_and_has_no_key_of_row_numbers() {
    let csv = "Row ID,InvoiceNo,InvoiceDate,UnitPrice,CustomerID; \
        1,A1,2026-01-01,2.5,17850; 2,A1,2026-01-01,3.5,17850; 3,A2,2026-01-02,2.5,";
    let found = model(&[sample("Online Retail.xlsx", csv)]);
    let expected = "online_retail events() member=customerid @invoicedate guests:invoiceno";
    assert_eq!(summary(&found), [expected]);
    assert_eq!(joined(&found.purchase_tables), "online_retail");
}

#[test]
fn the_orders_of_a_placeholder_customer_are_those_of_guests() {
    for placeholder in [
        "0",
        "-1",
        "Guest",
        "散客",
        "游客",
        "匿名",
        "walk-in",
        "anonymous",
    ] {
        let orders = format!(
            "order_id,customer_id,order_date,total; \
             A,1,2026-01-01,5.0; B,{placeholder},2026-01-01,6.0; C,{placeholder},2026-01-02,7.0"
        );
        let found = model(&[
            sample("customers.csv", "id; 1; 2"),
            sample("orders.csv", &orders),
        ]);
        let expected = "orders keyed(order_id) member=customer_id @order_date guests:order_id";
        assert_eq!(summary(&found)[1], expected, "{placeholder}");
        assert!(open_questions(&found).is_empty(), "{placeholder}");
    }
}

#[test]
fn declared_foreign_keys_need_neither_names_nor_values() {
    let mut samples = [
        sample("customers", "id; 1; 2; 3"),
        sample(
            "orders",
            "id,kuka,created_at,amount; 1,8,2026-01-01,5.0; 2,8,2026-01-02,6.0",
        ),
        sample("rivit", "id,minka,price; 1,2,5.0; 2,2,1.0"),
    ];
    assert_eq!(summary(&model(&samples)).len(), 1);
    for (position, target) in [(1, "customers"), (2, "orders")] {
        let column = &mut samples[position].columns[1];
        column.foreign_table = target.to_owned();
        column.foreign_column = "id".to_owned();
    }
    let found = model(&samples);
    let expected = [
        "customers attributes() member=id",
        "orders keyed(id) member=kuka @created_at",
        "rivit keyed(id) <orders",
    ];
    assert_eq!(summary(&found), expected);
    assert!(open_questions(&found).is_empty());
}

#[test]
fn answers_override_roles_unless_the_columns_rule_them_out() {
    let answer = |key: &str, value: &str| propose_with(&jaffle(), &[(key, value)], &[]);
    let found = answer("raw_payments.role", "skip").unwrap();
    assert_eq!(joined(&found.purchase_tables), "raw_orders");
    assert!(answer("raw_customers.role", "lines").is_err());
    assert!(answer("raw_orders.role", "other").is_err());
    assert!(answer("missing.role", "skip").is_err());
    assert!(answer("raw_orders.cents", "yes").is_ok());
    assert!(answer("raw_orders.cent", "yes").is_err());
    assert!(answer("raw_order.cents", "yes").is_err());
}

#[test]
fn a_second_run_creates_nothing() {
    let documents = [
        json!({"table": "raw_customers", "kind": "attributes", "identifiers": {"account": "id"},
            "columns": {"first_name": "text", "last_name": "text"}}),
        json!({"table": "raw_orders", "kind": "keyed", "key": ["id"],
            "identifiers": {"account": "user_id"}, "columns": {"id": "int", "order_date": "date"}}),
    ];
    let tables = documents.map(
        |document| match parse_json_document(document, &[]).unwrap() {
            Document::Table(table) => table,
            _ => panic!("not a table"),
        },
    );
    let found = propose_with(&jaffle()[..2], &[], &tables).unwrap();
    assert!(found.tables.iter().all(|table| table.exists));
    let expected = [
        "raw_customers attributes() account=id",
        "raw_orders keyed(id) account=user_id",
    ];
    assert_eq!(summary(&found), expected);
}

#[test]
fn exports_of_one_report_have_one_name() {
    for (source, expected) in [
        ("Orders 2026-01-31 (2).csv.gz", "orders"),
        ("订单2026年1月.xlsx", "订单"),
        ("订单明细_20261228.csv", "订单明细"),
        ("orders-2026-12-28 (1).csv", "orders"),
        ("2026.csv", "_2026"),
        ("--.csv", "upload"),
        ("20260131.csv", "_20260131"),
        ("top2000.csv", "top2000"),
        ("SalesLT.Customer", "customer"),
    ] {
        assert_eq!(
            names::base_name(&names::label(&sample(source, "a; 1"))),
            expected
        );
    }
}
