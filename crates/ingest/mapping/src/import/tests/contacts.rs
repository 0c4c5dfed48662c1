//! Which contact details in a table of orders are the buyer's.

use super::{model, sample};

/// The identifier columns of three orders of members and one of a guest.
fn identifiers(header: &str, values: [&str; 4]) -> String {
    let customers = "customer_id,first_name,email,phone; 11,Ann,a@x.fi,13700000001; \
        12,Bo,b@x.fi,13700000002; 13,Cy,c@x.fi,13700000003";
    let [first, second, third, guest] = values;
    let orders = format!(
        "order_id,customer_id,order_date,{header}; 801,11,2026-01-01,{first}; \
         802,12,2026-01-02,{second}; 803,13,2026-01-03,{third}; 804,0,2026-01-04,{guest}"
    );
    let found = model(&[
        sample("customers.csv", customers),
        sample("orders.csv", &orders),
    ]);
    let identifiers = found.tables[1].identifiers.iter();
    Vec::from_iter(identifiers.map(|one| one.type_name.as_str())).join(",")
}

#[test]
fn a_contact_that_agrees_with_the_list_is_the_buyers_unless_it_is_a_recipients() {
    let own = ["A@X.fi", "b@x.fi", "c@x.fi", "a@x.fi"];
    let others = ["b@x.fi", "d@x.fi", "e@x.fi", "a@x.fi"];
    let phones = ["+8613700000001", "13700000002", "13700000003", ""];
    assert_eq!(identifiers("billing_email", own), "member,email");
    assert_eq!(identifiers("billing_phone", phones), "member,phone");
    assert_eq!(identifiers("billing_email", others), "member");
    assert_eq!(identifiers("shipping_email", own), "member");
}

#[test]
fn only_the_accounts_of_buyers_are_assumed_to_be_customers() {
    for (header, is_customer) in [("买家账号", true), ("Username", true), ("达人账号", false)]
    {
        let rows = (0..40).map(|row| format!("E{row},2026-01-01,fan_{},9.5", row % 20));
        let rows = Vec::from_iter(rows).join(";");
        let found = model(&[sample(
            "orders.csv",
            &format!("订单号,下单时间,{header},实付金额;{rows}"),
        )]);
        assert_eq!(found.tables.len(), usize::from(is_customer), "{header}");
        assert_eq!(
            found.questions.iter().any(|one| one.is_required),
            !is_customer
        );
    }
}

#[test]
fn small_numbers_are_no_members_beside_a_contact() {
    let rows = |row: fn(usize) -> String| Vec::from_iter((1..=20).map(row)).join(";");
    let users = rows(|id| format!("{id},u{id}@example.com,U{id}"));
    let orders = rows(|id| format!("E{id},2026-01-01,u{}@example.com,{id},9.5", 21 - id));
    let found = model(&[
        sample(
            "orders.csv",
            &format!("order_id,date,email,shelf,total;{orders}"),
        ),
        sample("users.csv", &format!("member_id,email,name;{users}")),
    ]);
    let columns = found.tables[1]
        .identifiers
        .iter()
        .map(|one| one.column.as_str());
    assert_eq!(Vec::from_iter(columns), ["email"]);
}
