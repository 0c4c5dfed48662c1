//! Folders whose totals `--yes` alone gets right.

use std::fmt::Write;

use anyhow::Result;
use serde_json::json;
use tagma_tests::harness::Server;

use super::{
    Totals, check_later_purchase, check_purchase, export, import, is_skipped, rows, table,
    table_count,
};

const ORDERS: &str = "order_id,customer,ordered_at,status,order_total
1,ann,2026-05-02 10:00:00,paid,160.00
2,bo,2026-05-03 10:00:00,paid,130.00
3,cy,2026-05-04 10:00:00,paid,90.00
4,cy,2026-05-05 10:00:00,cancelled,50.00
";
const ITEMS: &str = "item_id,order_id,sku,quantity,price
1,1,C1,1,80.00
2,1,C2,1,30.00
3,1,T1,1,40.00
4,2,T1,3,40.00
5,3,C1,1,80.00
6,4,T1,1,40.00
";
/// An `.xls` file as back offices write it.
const PRODUCTS: &str = "<html><body><table>
<tr><th>sku</th><th>name</th><th>category</th></tr>
<tr><td>C1</td><td>Dark roast</td><td>coffee</td></tr>
<tr><td>C2</td><td>Filter pack</td><td>coffee</td></tr>
<tr><td>T1</td><td>Oolong</td><td>tea</td></tr>
</table></body></html>
";

pub(super) const COFFEE_SHOP: [(&str, &str); 3] = [
    ("orders.csv", ORDERS),
    ("order_items.csv", ITEMS),
    ("products.xls", PRODUCTS),
];
pub(super) const COFFEE_TOTALS: Totals = Totals {
    orders: 3,
    buyers: 3,
    sales_cents: 38_000,
};

const EMPLOYEES: &str = "employeeID,lastName,firstName,hireDate,homePhone,reportsTo
1,Adler,Ada,2020-05-01,(206) 555-0101,2
2,Brandt,Ben,2020-08-14,(206) 555-0102,
3,Clarke,Cleo,2021-04-01,(206) 555-0103,2
";
const CATEGORIES: &str = "categoryID,categoryName\n1,Beverages\n2,Condiments\n3,Seafood\n";

/// Five capital letters, as in `ALFKI`.
fn customer_code(number: u8) -> String {
    let first = char::from(b'A' + number / 26);
    let second = char::from(b'A' + number % 26);
    format!("{first}{second}FKI")
}

/// 91 customers, of whom 89 have the 830 orders. Freight is not part of the sales.
fn northwind(server: &Server) -> Result<(String, Totals)> {
    let mut customers = String::from("customerID,companyName,contactName,city,country\n");
    for number in 0..91 {
        let code = customer_code(number);
        writeln!(
            customers,
            "{code},Company {number},Contact {number},Berlin,Germany"
        )?;
    }
    let mut products = String::from("productID,productName,categoryID,unitPrice\n");
    for product in 1..=20 {
        writeln!(
            products,
            "{product},Product {product},{},{}.00",
            product % 3 + 1,
            product + 9
        )?;
    }
    let mut orders = String::from("orderID,customerID,employeeID,orderDate,freight,shipCity\n");
    let mut details = String::from("orderID,productID,unitPrice,quantity,discount\n");
    let mut sales_cents = 0;
    for number in 0..830_u64 {
        let order = 10_248 + number;
        let customer = customer_code(u8::try_from(number % 89)?);
        let date = format!("2025-{:02}-{:02}", number % 3 + 1, number % 28 + 1);
        writeln!(
            orders,
            "{order},{customer},{},{date},32.38,Reims",
            number % 3 + 1
        )?;
        for line in 0..=number % 3 {
            let product = (number + 7 * line) % 20 + 1;
            let price = product + 9;
            let quantity = (number + line) % 12 + 1;
            let percent = number % 4 * 5;
            writeln!(
                details,
                "{order},{product},{price}.00,{quantity},0.{percent:02}"
            )?;
            sales_cents += price * quantity * (100 - percent);
        }
    }
    let files = [
        ("categories.csv", CATEGORIES),
        ("customers.csv", customers.as_str()),
        ("employees.csv", EMPLOYEES),
        ("order_details.csv", details.as_str()),
        ("orders.csv", orders.as_str()),
        ("products.csv", products.as_str()),
    ];
    let totals = Totals {
        orders: 830,
        buyers: 89,
        sales_cents,
    };
    Ok((export(server, "northwind", &files)?, totals))
}

#[test]
fn northwind_has_discounted_lines_and_no_staff() -> Result<()> {
    let server = Server::start()?;
    let (directory, totals) = northwind(&server)?;
    let report = import(&server, &directory)?;
    check_purchase(&report, &totals)?;
    assert_eq!(report["people"], 91, "{report}");
    assert_eq!(table(&report, "order_details")?["parent"], "orders");
    assert!(is_skipped(&report, "employees.csv"), "{report}");
    Ok(())
}

#[test]
fn without_yes_nothing_is_loaded_and_out_writes_a_valid_project() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    let (directory, _) = northwind(&server)?;
    let unconfirmed = client.refused_after_output(&["import", &directory])?;
    assert_eq!(unconfirmed.code, 2, "{unconfirmed:?}");
    assert!(unconfirmed.message.contains("--yes"), "{unconfirmed:?}");

    let project = server.folder().join("project").display().to_string();
    let command = ["import", directory.as_str(), "--out", project.as_str()];
    let files = ["tables", "purchase"].map(|name| format!("{project}/{name}.yaml"));
    assert_eq!(client.ask(&command)?["files"], json!(files));
    client.ask(&["plan", "-f", &project])?;
    assert_eq!(client.refused(&command)?.kind, "conflict");
    assert_eq!(table_count(&server)?, 0);
    Ok(())
}

/// Only the payments have amounts. No name or value proves that they are cents, so that is a
/// question, and the sales are in the stored unit.
#[test]
fn the_jaffle_shop_has_payments_as_lines() -> Result<()> {
    let server = Server::start()?;
    let mut customers = String::from("id,first_name,last_name\n");
    for id in 1..=100 {
        writeln!(customers, "{id},Name{},P.", id % 40)?;
    }
    let mut orders = String::from("id,user_id,order_date,status\n");
    let mut payments = String::from("id,order_id,payment_method,amount\n");
    let mut payment = 0;
    let mut paid = 0;
    for id in 1..=99_u64 {
        let status = if id % 5 == 0 { "shipped" } else { "completed" };
        writeln!(
            orders,
            "{id},{},2026-01-{:02},{status}",
            id % 62 + 1,
            id % 28 + 1
        )?;
        for method in ["credit_card", "coupon"]
            .into_iter()
            .take(if id % 7 == 0 { 2 } else { 1 })
        {
            payment += 1;
            let amount = (payment % 29 + 1) * 100;
            writeln!(payments, "{payment},{id},{method},{amount}")?;
            paid += amount;
        }
    }
    let files = [
        ("raw_customers.csv", customers.as_str()),
        ("raw_orders.csv", orders.as_str()),
        ("raw_payments.csv", payments.as_str()),
    ];
    let files = export(&server, "jaffle", &files)?;
    let report = super::import_answering(&server, &files, &["raw_orders.cents=yes"])?;
    let totals = Totals {
        orders: 99,
        buyers: 62,
        sales_cents: paid,
    };
    check_purchase(&report, &totals)?;
    assert_eq!(report["people"], 100, "{report}");
    Ok(())
}

#[test]
fn an_order_counts_once_and_a_second_run_changes_nothing() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    let directory = export(&server, "shop", &COFFEE_SHOP)?;
    check_purchase(&import(&server, &directory)?, &COFFEE_TOTALS)?;
    let tea = "SELECT count(DISTINCT oneid) AS n FROM purchase WHERE category = 'tea'";
    assert_eq!(rows(&server, tea)?, json!([{"n": 2}]));

    let loads = client.ask(&["load", "list"])?;
    let events = client.ask(&["event", "list"])?;
    let again = import(&server, &directory)?;
    check_later_purchase(&server, &again, &COFFEE_TOTALS)?;
    assert_eq!(table(&again, "orders")?["new"], false);
    assert_eq!(client.ask(&["load", "list"])?["loads"], loads["loads"]);
    assert_eq!(client.ask(&["event", "list"])?, events);
    Ok(())
}

#[test]
fn the_figures_of_an_import_include_guests() -> Result<()> {
    let server = Server::start()?;
    let orders = format!("{ORDERS}5,,2026-05-06 10:00:00,paid,45.00\n");
    let items = format!("{ITEMS}7,5,T1,1,40.00\n");
    let files = [
        ("orders.csv", orders.as_str()),
        ("order_items.csv", items.as_str()),
    ];
    let report = import(&server, &export(&server, "shop", &files)?)?;
    let totals = Totals {
        orders: 4,
        buyers: 3,
        sales_cents: 42_500,
    };
    check_purchase(&report, &totals)
}

#[test]
fn a_clear_consent_column_is_bound_and_passwords_are_not_loaded() -> Result<()> {
    let server = Server::start()?;
    let members = "member_id,email,password,newsletter,sms_opt_in
M1,ann@example.com,first,yes,yes
M2,bo@example.com,second,no,no
M3,cy@example.com,third,yes,weekly
";
    let report = import(
        &server,
        &export(&server, "shop", &[("members.csv", members)])?,
    )?;
    assert_eq!(
        report["consent_columns"],
        json!(["members.newsletter"]),
        "{report}"
    );
    assert!(
        report["warnings"]
            .to_string()
            .contains("members.sms_opt_in"),
        "{report}"
    );
    assert_eq!(table(&report, "members")?["excluded"], json!(["password"]));
    server
        .client()
        .refused(&["sql", "SELECT password FROM members"])?;
    Ok(())
}
