//! The table for a file that is imported alone, as in an upload.

use serde_json::json;
use tagma_core::{
    document::{Document, parse_json_document},
    schema::Name,
};

use super::{joined, model, propose_with, sample, summary};

const MEMBERS: &str = "会员卡号,姓名,手机号,生日,注册日期; \
    A1,甲,13700000001,2026-01-01,2026-02-01; A2,乙,13700000002,2026-01-02,2026-02-02";

/// The summary of a file whose name says nothing.
fn table_for(csv: &str) -> String {
    summary(&model(&[sample("a.csv", csv)])).join("; ")
}

#[test]
fn lists_of_customers_are_attributes_despite_dates_and_duplicates() {
    let expected = "a attributes() member=会员卡号 phone=手机号";
    assert_eq!(table_for(MEMBERS), expected);
    let created = "id,email,first_name,created_at,last_order; \
        1,a@x.fi,Ann,2026-01-01,2026-02-01; 2,b@x.fi,Bo,2026-01-02,2026-02-02";
    assert_eq!(table_for(created), "a attributes() member=id email=email");
    let repeated = "手机号,姓名; 13700000001,甲; 13700000001,甲; 13700000002,乙";
    assert_eq!(table_for(repeated), "a attributes() phone=手机号");
}

#[test]
fn orders_are_keyed_even_if_each_customer_has_one() {
    let repeated = "订单号,下单时间,手机号,金额; \
        801,2026-01-01,13700000001,5; 802,2026-01-02,13700000001,6";
    let expected = "a keyed(订单号) phone=手机号 @下单时间";
    assert_eq!(table_for(repeated), expected);
    let once = "order_id,email,name,shipped_at,order_date; \
        o1,a@x.fi,Ann,2026-01-03,2026-01-01; o2,b@x.fi,Bo,2026-01-04,2026-01-02";
    assert_eq!(table_for(once), "a keyed(order_id) email=email @order_date");
}

#[test]
fn order_lines_are_keyed_only_by_a_line_number_and_ignore_the_signup_date() {
    for (second, expected) in [
        (
            "line_no",
            "a keyed(order_no,line_no) member=customer_id @day",
        ),
        ("sku", "a events() member=customer_id @day"),
    ] {
        let csv = format!(
            "order_no,{second},customer_id,signup_date,day; A,1,7,2026-01-01,2026-02-01; \
             A,2,7,2026-01-01,2026-02-01; B,1,8,2026-01-02,2026-02-02"
        );
        let mut lines = sample("a.csv", &csv);
        lines.key = Vec::from(["order_no", second].map(|name| Name::new(name).unwrap()));
        assert_eq!(summary(&model(&[lines])), [expected]);
    }
}

#[test]
fn a_date_after_a_word_that_ends_in_up_is_no_update_time() {
    for (column, is_update) in [
        ("signup_date", false),
        ("pickup_datetime", false),
        ("updated_at", true),
        ("UpdateTime", true),
        ("last_update", true),
    ] {
        let csv = format!("phone,{column}; 13700000001,2026-01-01; 13700000002,2026-01-02");
        let model = model(&[sample("a.csv", &csv)]);
        assert_eq!(model.tables[0].updated.is_some(), is_update, "{column}");
    }
    let top_ups = "phone,topup_date; 13700000001,2026-01-01; 13700000001,2026-01-02";
    assert_eq!(table_for(top_ups), "a events() phone=phone @topup_date");
}

#[test]
fn visits_are_events_even_if_each_customer_has_one() {
    let repeated = "手机号,日期; \
        13700000001,2026-01-01; 13700000001,2026-01-02; 13700000002,2026-01-02";
    assert_eq!(table_for(repeated), "a events() phone=手机号 @日期");
    let once = "手机号,姓名,性别,会员等级,到店时间; \
        13700000001,甲,女,金卡,2026-01-01; 13700000002,乙,女,金卡,2026-01-02";
    assert_eq!(table_for(once), "a events() phone=手机号 @到店时间");
}

#[test]
fn a_number_that_each_export_counts_from_one_is_no_key() {
    let csv = "序号,下单时间,手机号,金额; 1,2026-01-01,13700000001,5; 2,2026-01-02,13700000001,6";
    assert_eq!(table_for(csv), "a events() phone=手机号 @下单时间");
}

#[test]
fn a_till_without_order_numbers_keeps_its_guests() {
    let csv = "下单时间,手机号,金额; 2026-01-01,13700000001,5; 2026-01-02,13700000001,6; \
        2026-01-02,13700000002,6; 2026-01-02,,7";
    let expected = "a events() phone=手机号 @下单时间 guests:下单时间";
    assert_eq!(table_for(csv), expected);
}

#[test]
fn a_catalogue_is_a_reference_table() {
    let csv = "商品编码,商品名称; S1,甲; S2,乙";
    assert_eq!(table_for(csv), "a reference(商品编码)");
}

#[test]
fn a_list_of_balances_is_keyed_by_its_card_number() {
    let csv = "疗程卡号,客户编号,购买日期,剩余次数,有效期至; \
        LC1,K1,2026-01-01,1,2026-12-01; LC2,K1,2026-01-02,2,2026-12-02";
    let expected = "a keyed(疗程卡号) member=客户编号 @购买日期";
    assert_eq!(table_for(csv), expected);
}

#[test]
fn the_next_export_goes_to_the_table_of_the_first_and_similar_files_do_not() {
    let document = json!({"table": "订单明细", "kind": "events", "time": "下单时间",
        "identifiers": {"phone": "手机号"},
        "columns": {"订单号": "text", "下单时间": "date", "金额": "int", "地址": "text"}});
    let Document::Table(table) = parse_json_document(document, &[]).unwrap() else {
        panic!("not a table");
    };
    let exists = |source: &str, csv: &str| {
        let found = propose_with(&[sample(source, csv)], &[], std::slice::from_ref(&table));
        found.unwrap().tables[0].exists
    };
    let wider = "订单号,下单时间,手机号,金额,地址,导购; 801,2026-01-01,13700000001,5,甲路,乙";
    let other = "订单号,下单时间,手机号,金额,原因,经办人; 801,2026-01-01,13700000001,5,破损,乙";
    assert!(exists("export.csv", wider));
    assert!(exists("订单明细_20270104.csv", other));
    assert!(!exists("退款_20270104.csv", other));
    assert!(!exists("订单明细.csv", MEMBERS));
}

#[test]
fn credit_card_numbers_are_not_loaded() {
    let csv = "customer_id,creditcardtype,creditcard; 1,1,1979279217775911; 2,1,3144519586581737";
    let expected = "a attributes() member=customer_id -creditcard";
    assert_eq!(table_for(csv), expected);
}

#[test]
fn contact_details_are_sensitive_however_their_names_are_spelled() {
    let csv = "orderid,customerid,orderdate,shipaddress,ShipName,fax,homephone,addressline1,\
        shipcity,membershipname,store_fax; 1,7,2026-01-01,a,b,c,d,e,f,g,h";
    let found = model(&[sample("orders.csv", csv)]);
    let expected = "shipaddress,shipname,fax,homephone,addressline1";
    assert_eq!(joined(&found.tables[0].sensitive), expected);
}
