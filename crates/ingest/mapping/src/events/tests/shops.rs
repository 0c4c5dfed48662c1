//! Proposals for made-up rows with the column names of well-known sample databases.

use tagma_core::{
    business_event::{EventSource, Refunds},
    schema::{Name, ROW_KEY_COLUMN, TableKind},
};

use super::{Shop, class, name, orders::lines, scalar};

fn source(shop: &Shop) -> EventSource {
    shop.proposal(&[], &[]).0.sources.remove(0)
}

/// A table whose rows have this key.
fn keyed(table: &str, key: &str, csv: &str) -> Shop {
    let mut shop = Shop::default().with(table, csv);
    shop.tables[0].kind = TableKind::Keyed;
    shop.tables[0].key = vec![Name::new(key).unwrap()];
    shop
}

#[test]
fn northwind_has_discounted_lines_and_freight_is_no_total() {
    let details = "line,order_id,productID,unitPrice,quantity,discount\n\
                   1,1,11,14.00,12,0.00\n2,1,42,9.80,10,0.15";
    let shop = Shop::default()
        .with_parent("customer,orderDate,order_id,freight_amount\na,2026-01-01,1,32.38")
        .with_child("order_details", details);
    let (event, open) = shop.proposal(&[], &[]);
    assert_eq!(open, "");
    assert_eq!(event.sources[0].total, None);
    let amount = "unitprice * quantity * (1 - coalesce(discount, 0))";
    assert_eq!(lines(&event.sources[0]).amount, scalar(amount));
}

#[test]
fn classicmodels_has_names_without_separators() {
    let orders = "customer,orderDate,order_id,status\na,2026-01-01,1,In Process";
    let details = "line,order_id,productCode,quantityOrdered,priceEach\n1,1,S18,30,136.00";
    let shop = Shop::default()
        .with_parent(orders)
        .with_child("orderdetails", details);
    let (event, open) = shop.proposal(&[], &[]);
    assert_eq!(open, "");
    assert_eq!(class(&event, "In Process"), Some("counted"));
    let amount = scalar("priceeach * quantityordered");
    assert_eq!(lines(&event.sources[0]).amount, amount);
}

#[test]
fn adventure_works_has_totals_of_orders_and_of_lines() {
    let orders = "customer,OrderDate,order_id,SubTotal,TaxAmt,Freight,TotalDue\n\
                  a,2026-01-01,1,90.00,7.00,3.00,100.00";
    let details = "line,order_id,OrderQty,ProductID,UnitPrice,UnitPriceDiscount,LineTotal\n\
                   1,1,2,836,50.00,0.10,90.00";
    let found = source(
        &Shop::default()
            .with_parent(orders)
            .with_child("details", details),
    );
    assert_eq!(found.total, scalar("totaldue"));
    assert_eq!(lines(&found).amount, scalar("linetotal"));
}

#[test]
fn mall_has_paid_totals_and_amounts_per_unit() {
    let orders = "member,create_time,order_id,total_amount,pay_amount,freight_amount\n\
                  a,2026-01-01,1,200.00,180.00,0.00";
    let items = "id,order_id,product_category_id,product_id,product_price,product_quantity,\
                 promotion_amount,real_amount\n1,1,2,1,100.00,2,10.00,90.00";
    let shop = Shop::default()
        .with_parent(orders)
        .with_child("oms_order_item", items)
        .with_kind("pms_product", "id,name\n1,Phone\n2,Shirt", true)
        .with_kind("pms_product_category", "id,name\n1,Wear\n2,Tech", true);
    let found = source(&shop);
    assert_eq!(found.total, scalar("pay_amount"));
    let amount = scalar("real_amount * product_quantity");
    assert_eq!(lines(&found).amount, amount);
    let lookups = lines(&found).lookups.iter();
    let links = lookups.map(|one| format!("{} {}", one.on[0].0, one.table));
    assert_eq!(
        Vec::from_iter(links),
        [
            "product_id pms_product",
            "product_category_id pms_product_category"
        ]
    );
}

#[test]
fn olist_has_one_unit_on_each_line() {
    let orders = "customer,order_purchase_timestamp,order_id,order_status\n\
                  a,2026-01-01,o1,invoiced\nb,2026-01-02,o2,unavailable";
    let shop = Shop::default()
        .with_parent(orders)
        .with_child("payments", "n,order_id,payment_value\n1,o1,72.19")
        .with_child(
            "items",
            "n,order_id,product_id,price,freight_value\n1,o1,p,58.90,13.29",
        );
    let (event, _) = shop.proposal(&[], &[]);
    assert_eq!(lines(&event.sources[0]).amount, scalar("price"));
    assert_eq!(class(&event, "invoiced"), Some("counted"));
    assert_eq!(class(&event, "unavailable"), Some("cancelled"));
}

#[test]
fn online_retail_has_negative_returns() {
    let csv = "CustomerID,InvoiceDate,InvoiceNo,StockCode,Quantity,UnitPrice\n\
               a,2026-01-01,A1,S1,6,2.55\na,2026-01-01,A1,S2,2,3.39\na,2026-01-02,C2,S1,-1,2.55";
    let found = source(&Shop::default().with("retail", csv));
    assert_eq!(found.occurrence, [name("invoiceno")]);
    assert_eq!(found.amount, scalar("unitprice * quantity"));
    assert_eq!(found.refunds, scalar("quantity < 0").map(Refunds::Where));
}

#[test]
fn woocommerce_orders_are_identified_by_their_key() {
    let csv = "customer,date_created_gmt,id,parent_order_id,transaction_id,total_amount\n\
               a,2026-01-01,1,0,t1,10.00\na,2026-01-02,2,0,t2,20.00\na,2026-01-03,3,0,,30.00";
    let found = source(&keyed("wc_orders", "id", csv));
    assert_eq!(found.occurrence, [name("id")]);
    assert_eq!(found.amount, scalar("total_amount"));
}

#[test]
fn a_computed_key_is_no_order_number() {
    let csv = "card,at,product,amount\na,2026-01-01,mug,10.00\na,2026-01-01,plate,20.00";
    let found = source(&keyed("till", ROW_KEY_COLUMN, csv));
    assert_eq!(found.occurrence, [name("at")]);
}

#[test]
fn identical_lines_without_an_order_number_are_summed() {
    let csv = "card,at,product,amount\na,2026-01-01,mug,10.00\na,2026-01-01,mug,10.00";
    let found = source(&keyed("till", ROW_KEY_COLUMN, csv));
    assert_eq!(found.amount, scalar("amount"));
    assert_eq!(found.total, None);
}

#[test]
fn returns_without_an_amount_are_omitted_with_a_warning() {
    let shop = Shop::default()
        .with_parent("customer,at,order_id,sales\na,2026-01-01,1,10.00")
        .with_child("returns", "n,order_id,returned\n1,1,Yes");
    let proposal = shop.attempt(&["orders", "returns"], &[]).unwrap().unwrap();
    assert_eq!(proposal.event.sources.len(), 1);
    assert_eq!(proposal.warnings[0].diagnostic.id, "proposal_table_omitted");
}

#[test]
fn a_list_price_is_the_price_of_lines_that_have_no_other() {
    let items = "n,order_id,product_id,quantity,list_price,discount\n1,1,20,2,599.99,0.20";
    let shop = Shop::default()
        .with_parent("customer,at,order_id\na,2026-01-01,1")
        .with_child("order_items", items);
    let amount = scalar("list_price * quantity * (1 - coalesce(discount, 0))");
    assert_eq!(lines(&source(&shop)).amount, amount);
}

#[test]
fn lines_without_a_price_assume_that_of_the_catalogue() {
    let products = "product_id,unit_cost,unit_price\np1,6.62,12.99";
    let amount = scalar("products.unit_price * quantity");
    let sales = "customer,at,order_id,product_id,quantity\na,2026-01-01,1,p1,2";
    let flat = Shop::default()
        .with("sales", sales)
        .with("products", products);
    let (event, open) = flat.proposal(&["sales"], &[]);
    assert_eq!(event.sources[0].amount, amount);
    assert_eq!(open, "sales.price");
    let (event, _) = flat.proposal(&["sales"], &[("sales.price", "")]);
    assert!(!event.has_amount());

    let nested = Shop::default()
        .with_parent("customer,at,order_id\na,2026-01-01,1")
        .with_child("items", "n,order_id,product_id,quantity\n1,1,p1,2")
        .with("products", products);
    let (event, open) = nested.proposal(&["orders"], &[]);
    assert_eq!(lines(&event.sources[0]).amount, amount);
    assert_eq!(open, "orders.price");
}

#[test]
fn a_top_up_does_not_count_again_when_it_is_spent() {
    let spent = "客户,时间,收费单号,项目名称,实收金额,支付方式,单据状态\n\
                 a,2026-01-02,S2,清洁,199,储值卡,已结清\nb,2026-01-03,S3,清洁,199,微信,待收费";
    let both = format!("{spent}\na,2026-01-01,S1,储值卡充值,2000,微信,已结清");
    let (event, open) = Shop::default().with("till", &both).proposal(&[], &[]);
    let filter = scalar("(支付方式 IS NULL OR 支付方式 NOT IN ('储值卡'))");
    assert_eq!(event.sources[0].filter, filter);
    assert_eq!(open, "");
    assert_eq!(class(&event, "已结清"), Some("counted"));
    assert_eq!(class(&event, "待收费"), Some("pending"));
    // Without the top-ups, these payments are the only record of the money.
    assert_eq!(source(&Shop::default().with("till", spent)).filter, None);
}

#[test]
fn a_till_without_order_numbers_offers_only_columns_that_could_be_one() {
    let till = Shop::default().with(
        "till",
        "id,at,product,amount,store,region,slip\na,2026-01-01,tea,9,S1,east,x1\n\
         a,2026-01-01,cup,20,S1,east,x1\nb,2026-01-02,pot,30,S2,east,x2\n\
         c,2026-01-03,mug,15,S3,east,x3",
    );
    let questions = till.attempt(&[], &[]).unwrap().unwrap().questions;
    let order = questions.iter().find(|one| one.key == "till.order");
    let values = order.unwrap().options.iter().map(|(value, _)| value);
    assert_eq!(Vec::from_iter(values), ["at", "", "slip"]);
    let (event, _) = till.proposal(&[], &[("till.order", "region")]);
    assert_eq!(event.sources[0].occurrence, [name("region")]);
}
