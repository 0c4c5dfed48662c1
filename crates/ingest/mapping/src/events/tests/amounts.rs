//! Which amount is proposed, with what evidence, and when only the user can say.

use super::{Shop, scalar};
use crate::events::Proposal;

/// Two orders of one customer. `columns` and each of `rows` follow the order's number.
fn proposal(columns: &str, rows: &[&str]) -> Proposal {
    let mut csv = format!("id,at,order_id,{columns}");
    for row in rows {
        csv += &format!("\na,2026-01-01,{row}");
    }
    let shop = Shop::default().with("orders", &csv);
    shop.attempt(&["orders"], &[]).unwrap().unwrap()
}

fn required(proposal: &Proposal) -> String {
    let questions = proposal.questions.iter().filter(|one| one.is_required);
    Vec::from_iter(questions.map(|one| one.key.as_str())).join(" ")
}

fn evidence(proposal: &Proposal) -> Vec<&str> {
    Vec::from_iter(proposal.evidence.iter().map(|one| one.text.as_str()))
}

#[test]
fn the_last_amount_of_an_identity_was_paid() {
    let rows = ["o1,90.50,10.00,5.00,85.50", "o2,20.00,0.00,0.00,20.00"];
    let found = proposal("货品金额,店铺优惠,配送费,结算金额", &rows);
    assert_eq!(found.event.sources[0].amount, scalar("结算金额"));
    assert_eq!(required(&found), "");
    let identity = "`结算金额` equals `货品金额 - 店铺优惠 + 配送费` in 2 of 2 sampled orders";
    assert_eq!(evidence(&found), [identity]);
}

#[test]
fn a_repeated_amount_that_results_from_the_lines_is_the_total() {
    let rows = [
        "o1,mug,10.00,4.50,34.50",
        "o1,plate,20.00,4.50,34.50",
        "o2,mug,10.00,0.00,10.00",
    ];
    let found = proposal("sku,amount,vat,billed_amount", &rows);
    assert_eq!(found.event.sources[0].total, scalar("billed_amount"));
    assert_eq!(required(&found), "");
}

#[test]
fn a_rival_that_no_identity_explains_is_a_question() {
    let rows = ["o1,6.10,10.00", "o2,12.40,20.00"];
    let found = proposal("total_cost_of_goods,sales_amount", &rows);
    assert_eq!(required(&found), "orders.amount");
    let found = proposal("total_cost_of_goods,order_amount", &rows);
    assert_eq!(found.event.sources[0].amount, scalar("order_amount"));
    assert_eq!(required(&found), "");
    let unused = "`total_cost_of_goods` is not used. In the sample, it is 61.7% of the sales";
    assert_eq!(evidence(&found), [unused]);
}

#[test]
fn every_kind_of_discount_is_deducted_from_a_gross_amount() {
    for (columns, discounts, expected) in [
        (
            "gross_sales,coupon_amount",
            ["2.50", "0.00"],
            "gross_sales - coalesce(coupon_amount, 0)",
        ),
        (
            "优惠前金额,折扣率",
            ["0.85", "1.00"],
            "优惠前金额 * coalesce(折扣率, 1)",
        ),
        (
            "amount_before_discount,promo",
            ["0.10", "0.00"],
            "amount_before_discount * (1 - coalesce(promo, 0))",
        ),
    ] {
        let rows = [1, 2].map(|order| format!("o{order},20.00,{}", discounts[order - 1]));
        let found = proposal(columns, &[&rows[0], &rows[1]]);
        assert_eq!(found.event.sources[0].amount, scalar(expected));
        assert_eq!(required(&found), "", "{columns}");
    }
}

#[test]
fn what_may_change_sales_is_never_assumed() {
    for (columns, rows, expected) in [
        // No name says what the price is, or the quantity.
        ("qty,preis", ["o1,2,3.50", "o2,1,4.00"], "orders.amount"),
        ("menge,price", ["o1,2,3.50", "o2,1,4.00"], "orders.amount"),
        // A share is no price, and the rest of 8.5折 is paid.
        (
            "qty,price,price_factor",
            ["o1,2,3.50,0.90", "o2,1,4.00,1.00"],
            "orders.amount",
        ),
        (
            "数量,单价,折扣",
            ["o1,2,30.00,8.5", "o2,1,40.00,10.0"],
            "orders.amount",
        ),
        (
            "qty,price,coupon,promo",
            ["o1,2,30.00,1.50,0.00", "o2,1,40.00,0.00,2.50"],
            "orders.amount",
        ),
        (
            "数量,单价,折扣",
            ["o1,2,30.00,85", "o2,1,40.00,100"],
            "orders.amount",
        ),
        (
            "数量,单价,折扣",
            ["o1,2,30.00,8.5", "o2,1,40.00,"],
            "orders.amount",
        ),
        (
            "qty,price,coupon",
            ["o1,2,30.00,10234", "o2,1,40.00,"],
            "orders.amount",
        ),
        // The identity holds in both directions, or ends before the last amount.
        (
            "amount,savings,total_price",
            ["o1,9.50,1.00,10.50", "o2,5.00,0.00,5.00"],
            "orders.amount",
        ),
        (
            "商品金额,运费,合计金额,积分抵扣,结算金额",
            [
                "o1,10.50,1.00,11.50,3.00,8.50",
                "o2,5.00,0.00,5.00,0.00,5.00",
            ],
            "orders.amount",
        ),
        (
            "qty,price,percent_off",
            ["o1,1,9.50,30", "o2,1,40.00,0"],
            "orders.amount",
        ),
        ("total,state", ["o1,3.50,1", "o2,4.00,4"], "orders.status"),
        (
            "total,status,cancel_requested",
            ["o1,3.50,paid,Y", "o2,4.00,paid,N"],
            "orders.flag_cancel_requested",
        ),
    ] {
        let questions = required(&proposal(columns, &rows));
        assert!(questions.contains(expected), "{columns}: {questions}");
    }
}

#[test]
fn a_part_of_a_payment_or_a_payout_is_not_the_sales() {
    for (columns, rows, expected) in [
        (
            "amount,tax,cash_amount,card_amount",
            ["o1,10.00,0.80,10.80,0.00", "o2,5.00,0.40,0.00,5.40"],
            "amount",
        ),
        (
            "total,fee,net_amount",
            ["o1,10.00,-0.30,9.70", "o2,5.00,-0.15,4.85"],
            "total",
        ),
        (
            "吊牌总金额,销售额",
            ["o1,10.00,8.50", "o2,5.00,4.00"],
            "销售额",
        ),
        (
            "net_amount,total_incl_19_vat",
            ["o1,10.00,11.90", "o2,5.00,5.95"],
            "total_incl_19_vat",
        ),
    ] {
        let found = proposal(columns, &rows);
        assert_eq!(found.event.sources[0].amount, scalar(expected), "{columns}");
    }
}

#[test]
fn a_price_that_grows_with_the_quantity_is_not_multiplied_again() {
    for (price, expected) in [("7.00", "extended_price"), ("3.50", "extended_price * qty")] {
        let second = format!("o2,mug,2,{price}");
        let found = proposal("sku,qty,extended_price", &["o1,mug,1,3.50", &second]);
        assert_eq!(found.event.sources[0].amount, scalar(expected));
    }
}

#[test]
fn refunds_find_their_orders_by_values_or_are_a_question() {
    for (order, is_linked) in [("o1", true), ("x9", false)] {
        let refunds = format!("id,at,note,sale,refund_amount\na,2026-01-02,r1,{order},4.00");
        let shop = Shop::default().with("orders", "id,at,order_id,amount\na,2026-01-01,o1,10.00");
        let shop = shop.with("refunds", &refunds);
        let found = shop.attempt(&["orders", "refunds"], &[]).unwrap().unwrap();
        assert_eq!(found.event.sources[0].refund_table().is_some(), is_linked);
        assert_eq!(required(&found), if is_linked { "" } else { "refunds.of" });
    }
}
