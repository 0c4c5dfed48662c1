//! Proposals for made-up rows in the layouts of common exports, with tables in memory.

use std::{collections::BTreeMap, fs};

use async_trait::async_trait;
use futures::FutureExt;
use serde_json::json;
use tagma_core::{
    Value,
    business_event::{BusinessEvent, Definitions, Refunds, StatusClass},
    document::{Document, parse_json_document},
    error::ServiceResult as Result,
    schema::{Name, TableSchema},
    segment::{Scalar, parse},
};

use super::{conversion::Converter, source::expression, *};

mod amounts;
mod concepts;
mod orders;
mod shops;

#[derive(Default)]
struct Shop {
    tables: Vec<TableSchema>,
    events: Vec<BusinessEvent>,
    cells: BTreeMap<(Name, Name), Vec<Option<String>>>,
}

fn name(text: &str) -> Name {
    let words = text.split(|letter: char| !letter.is_alphanumeric());
    Name::new(&Vec::from_iter(words.filter(|word| !word.is_empty())).join("_")).unwrap()
}

fn scalar(text: &str) -> Option<Scalar> {
    Some(expression(text).unwrap())
}

impl Shop {
    fn with_export(self, table: &str) -> Self {
        let root = env!("CARGO_MANIFEST_DIR");
        let path = format!("{root}/../../../tests/fixtures/shop-exports/{table}.csv");
        self.with(table, &fs::read_to_string(path).unwrap())
    }

    /// The first column is the customer and the second the time, except in `products`.
    fn with(self, table: &str, csv: &str) -> Self {
        self.with_kind(table, csv, table == "products")
    }

    /// The first column of a reference table is its key.
    fn with_kind(mut self, table: &str, csv: &str, is_reference: bool) -> Self {
        let mut rows = Vec::from_iter(csv.lines().map(|line| Vec::from_iter(line.split(','))));
        let names = Vec::from_iter(rows.remove(0).into_iter().map(name));
        let mut types = BTreeMap::new();
        for (position, column) in names.iter().enumerate() {
            let cells = rows.iter().map(|row| row[position]);
            let found = match cells.clone().find(|cell| !cell.is_empty()).unwrap() {
                cell if cell.parse::<i64>().is_ok() => "int",
                cell if cell.parse::<f64>().is_ok() => "decimal(18,2)",
                cell if cell.starts_with("2026-") => "timestamp",
                _ => "text",
            };
            types.insert(column.as_str(), found);
            let cells = cells.map(|cell| (!cell.is_empty()).then(|| cell.to_owned()));
            self.cells
                .insert((name(table), column.clone()), cells.collect());
        }
        let document = if is_reference {
            json!({"table": table, "kind": "reference", "key": [names[0]], "columns": types})
        } else {
            types.remove(names[0].as_str());
            json!({
                "table": table, "kind": "events", "identifiers": {"id": names[0]},
                "time": names[1], "columns": types,
            })
        };
        let Document::Table(schema) = parse_json_document(document, &[]).unwrap() else {
            panic!("not a table");
        };
        self.tables.push(schema);
        self
    }

    fn column(&self, table: &Name, column: &Name) -> &[Option<String>] {
        &self.cells[&(table.clone(), column.clone())]
    }

    fn saved(&self) -> Definitions<'_> {
        Definitions {
            tables: &self.tables,
            events: &self.events,
            metrics: &[],
        }
    }

    fn attempt(&self, tables: &[&str], answers: &[(&str, &str)]) -> Result<Option<Proposal>> {
        let request = ProposalRequest {
            tables: tables.iter().copied().map(name).collect(),
            name: None,
            answers: answers
                .iter()
                .map(|&(key, value)| (key.into(), value.into()))
                .collect(),
        };
        propose(self, &self.saved(), &request)
            .now_or_never()
            .unwrap()
    }

    /// The proposed event, and the keys of its open questions.
    fn proposal(&self, tables: &[&str], answers: &[(&str, &str)]) -> (BusinessEvent, String) {
        let Proposal {
            event, questions, ..
        } = self.attempt(tables, answers).unwrap().unwrap();
        let open = questions.into_iter().filter(|one| one.is_open);
        (event, Vec::from_iter(open.map(|one| one.key)).join(" "))
    }
}

#[async_trait]
impl Host for Shop {
    async fn sample(&self, table: &Name, columns: &[&Name]) -> Result<Vec<Vec<Value>>> {
        let schema = self.tables.iter().find(|one| one.name == *table).unwrap();
        let person = match schema.parent_key() {
            Some(key) => &key[0],
            None => &schema.identifiers[0].1,
        };
        let mut all = vec![self.column(table, person)];
        all.extend(columns.iter().map(|column| self.column(table, column)));
        let row = |row: usize| {
            Vec::from_iter(
                all.iter()
                    .map(|cells| cells[row].clone().map_or(Value::Null, Value::Text)),
            )
        };
        Ok((0..all[0].len()).map(row).collect())
    }

    async fn values(&self, table: &Name, column: &Name) -> Result<ValueCounts> {
        let mut counts = BTreeMap::new();
        for cell in self.column(table, column) {
            *counts.entry(cell.clone()).or_insert(0) += 1;
        }
        Ok(counts.into_iter().collect())
    }

    async fn count_contained(&self, table: &Name, column: &Name, values: &[&str]) -> Result<usize> {
        let cells = self.column(table, column);
        Ok(values
            .iter()
            .filter(|one| cells.contains(&Some((**one).to_owned())))
            .count())
    }

    async fn has_negative(&self, table: &Name, column: &Name) -> Result<bool> {
        Ok(self
            .column(table, column)
            .iter()
            .flatten()
            .any(|cell| cell.starts_with('-')))
    }
}

fn export(table: &str) -> Shop {
    Shop::default().with_export(table)
}

fn class(event: &BusinessEvent, value: &str) -> Option<&'static str> {
    let classes = &event.sources[0].status.as_ref()?.classes;
    classes
        .get(&Some(value.to_owned()))
        .map(|class| class.name())
}

fn property(event: &BusinessEvent, wanted: &str) -> Option<Scalar> {
    let mut properties = event.sources[0].properties.iter().cloned();
    properties.find_map(|(name, value)| (name.as_str() == wanted).then_some(value))
}

#[test]
fn order_lines_need_no_question() {
    for (table, order, amount, paid, closed) in [
        ("pet_shop", "订单号", "实付金额", "部分退款", "已关闭"),
        (
            "taobao",
            "主订单编号",
            "买家实际支付金额",
            "卖家已发货，等待买家确认",
            "交易关闭",
        ),
    ] {
        let (event, open) = export(table).proposal(&[], &[]);
        let source = &event.sources[0];
        assert_eq!(open, "");
        assert!(!event.confirmed);
        assert_eq!(source.occurrence, [name(order)]);
        assert_eq!(source.amount, scalar(amount));
        assert_eq!(source.refunds, scalar("退款金额").map(Refunds::Column));
        assert_eq!(class(&event, paid), Some("counted"));
        assert_eq!(class(&event, closed), Some("cancelled"));
        assert_eq!(property(&event, "收货地址"), None);
    }
}

#[test]
fn an_answer_can_choose_the_amounts_of_the_lines() {
    let answers = [("woocommerce.amount", "item_cost * quantity_refund")];
    let (event, open) = export("woocommerce").proposal(&[], &answers);
    assert_eq!(open, "woocommerce.refunds");
    assert_eq!(property(&event, "item_name"), scalar("item_name"));
    assert_eq!(class(&event, "Ready for pickup"), None);
}

#[test]
fn omitted_products_and_an_unlinked_catalogue_are_reported() {
    for (further_status, expected) in [
        ("", "proposal_status_on_one_line proposal_not_linked"),
        ("paid", "proposal_total_omits_products proposal_not_linked"),
    ] {
        let total = if further_status.is_empty() {
            ""
        } else {
            "30.00"
        };
        let csv = format!(
            "id,at,order_id,status,total,product\na,2026-01-01,o1,paid,30.00,Mug\n\
             a,2026-01-01,o1,{further_status},{total},Plate"
        );
        let shop = Shop::default().with("orders", &csv);
        let shop = shop.with("products", "product,category\nMug,cups\nPlate,dishes");
        let proposal = shop.attempt(&["orders", "products"], &[]).unwrap().unwrap();
        let ids = proposal
            .warnings
            .iter()
            .map(|one| one.diagnostic.id.as_str());
        assert_eq!(Vec::from_iter(ids).join(" "), expected);
    }
}

#[test]
fn a_total_in_merged_cells_is_not_credited_to_the_first_product() {
    let lines = "a,2026-01-01,o1,paid,30.00,mug\na,2026-01-01,o1,paid,,plate\n";
    for copies in [1, 2] {
        let csv = format!("id,at,order_id,status,paid,sku\n{}", lines.repeat(copies));
        let (event, open) = Shop::default().with("orders", &csv).proposal(&[], &[]);
        assert_eq!(open, "orders.amount");
        assert_eq!(property(&event, "sku"), None);
    }
}

#[test]
fn a_till_reuses_its_numbers_and_has_negative_returns() {
    let (event, open) = export("till").proposal(&[], &[]);
    let source = &event.sources[0];
    assert_eq!(open, "till.order till.amount");
    assert_eq!(source.occurrence, ["receipt_no", "sold_at"].map(name));
    assert_eq!(source.amount, scalar("unit_price * qty"));
    assert_eq!(source.refunds, scalar("qty < 0").map(Refunds::Where));
}

#[test]
fn a_log_with_order_and_pay_asks_which_one_counts() {
    let shop = export("log");
    let (event, open) = shop.proposal(&[], &[]);
    assert_eq!(open, "log.event");
    assert_eq!(
        event.sources[0].filter,
        scalar("event IN ('pay', 'refund')")
    );
    let (event, open) = shop.proposal(&[], &[("log.event", "order")]);
    assert_eq!(open, "");
    assert_eq!(
        event.sources[0].filter,
        scalar("event IN ('order', 'refund')")
    );
    assert!(shop.attempt(&[], &[("log.event", "buy")]).is_err());
    assert!(shop.attempt(&[], &[("log.evnet", "pay")]).is_err());
}

#[test]
fn measurements_are_not_purchases() {
    let shop = Shop::default().with("checkups", "id,at,glucose,value\na,2026-01-01,5.4,1.2");
    assert!(shop.attempt(&[], &[]).unwrap().is_none());
    assert_eq!(table_role(&shop.saved(), &shop.tables[0]), None);
}

#[test]
fn a_catalogue_extends_a_confirmed_event_and_keeps_its_choices() {
    let mut shop = export("pet_shop");
    let (mut event, _) = shop.proposal(&[], &[("pet_shop.amount", "商品金额")]);
    let choice = StatusChoice {
        source: None,
        value: Some("已发货".to_owned()),
        class: StatusClass::Pending,
    };
    classify(&mut event, &[choice]).unwrap();
    event.confirmed = true;
    shop.events.push(event);
    let shop = shop.with_export("products");
    assert_eq!(
        table_role(&shop.saved(), &shop.tables[1]),
        Some(TableRole::Products)
    );
    let (event, _) = shop.proposal(&["pet_shop", "products"], &[]);
    assert_eq!(property(&event, "品类"), scalar("products.品类"));
    assert_eq!(event.sources[0].amount, scalar("商品金额"));
    assert_eq!(class(&event, "已发货"), Some("pending"));

    let key = |names: [&'static str; 2]| {
        catalogue_key(&names.map(|name| FileColumn {
            name,
            is_unique: true,
        }))
    };
    assert_eq!(key(["商品名称", "商品编码"]), Some("商品编码"));
    assert_eq!(key(["会员卡号", "商品编码"]), None);
}

#[test]
fn other_tables_with_the_same_orders_are_not_counted_again() {
    let shop = Shop::default()
        .with(
            "orders",
            "id,at,order_id,amount,sku,qty\na,2026-01-01,o1,10.00,k,2",
        )
        .with("payments", "id,at,order_id,amount\na,2026-01-02,o1,10.00")
        .with(
            "refunds",
            "id,at,order_id,refund_amount,sku,qty\na,2026-01-03,o1,4.00,k,1",
        );
    let (event, open) = shop.proposal(&["orders", "payments"], &[]);
    assert_eq!((event.sources.len(), open.as_str()), (1, "payments.add"));
    let Some(Refunds::Table(refunds)) = &event.sources[0].refunds else {
        panic!("no table of refunds");
    };
    assert_eq!(refunds.amount, scalar("refund_amount"));
    assert_eq!(refunds.properties, [(name("sku"), scalar("sku").unwrap())]);
}

#[test]
fn only_definitions_about_purchases_are_converted() {
    for (table, condition, expected) in [
        (
            "pet_shop",
            "订单状态 <> '已关闭' AND 实付金额 > 5",
            Some("WHERE amount > 5"),
        ),
        (
            "pet_shop",
            "订单状态 = '已发货'",
            Some("WHERE status = '已发货'"),
        ),
        ("pet_shop", "订单状态 = '已退款'", None),
        ("log", "event = 'pay'", Some("")),
        ("log", "event = 'view'", None),
        ("log", "event = 'refund'", None),
        ("log", "amount > 5", None),
    ] {
        let shop = export(table);
        let (event, _) = shop.proposal(&[], &[]);
        let converter = Converter {
            event: &event,
            source: &event.sources[0],
            table: &shop.tables[0],
        };
        let mut expr = parse(&format!(
            "(SELECT count(*) FROM {table} WHERE {condition}) > 1"
        ))
        .unwrap();
        let text = |rest| format!("(SELECT metric(purchase.count) FROM purchase {rest}) > 1");
        let expected = expected.map(|rest| parse(&text(rest)).unwrap());
        assert_eq!(
            converter.expr(&mut expr).map(|()| expr),
            expected,
            "{condition}"
        );
    }
}

#[test]
fn the_purchases_of_a_funnel_are_converted() {
    let shop = export("log");
    let (event, _) = shop.proposal(&[], &[]);
    let converter = Converter {
        event: &event,
        source: &event.sources[0],
        table: &shop.tables[0],
    };
    let funnel = |rest: &str| parse(&format!("funnel_step(INTERVAL '7 days', {rest})")).unwrap();
    for (old, new) in [
        ("log, event = 'pay', event = 'pay'", "purchase, TRUE, TRUE"),
        (
            "log, event = 'view', event = 'pay'",
            "log, event = 'view', EXISTS (SELECT 1 FROM purchase)",
        ),
    ] {
        let mut expr = funnel(old);
        assert_eq!(converter.expr(&mut expr).map(|()| expr), Some(funnel(new)));
    }
}
