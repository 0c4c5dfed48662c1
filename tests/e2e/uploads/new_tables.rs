//! What a load without optional flags decides about a new table, and what the next files do to it.

use std::ops::Range;

use anyhow::Result;
use serde_json::json;
use tagma_tests::harness::Server;

use super::command::Shell;

const HEADER: &str = "order_no,member,paid_at,amount\n";
const OTHER_RECORD: &str = "1 of its rows would replace an earlier row of another customer";

#[test]
fn a_detected_key_counts_an_order_once_and_hides_no_other_row() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let shell = Shell::anonymous(&server);
    let write = |name: &str, rows: &str| shell.write(name, &format!("{HEADER}{rows}"));
    write("first.csv", "1,a,2026-03-01,10\n2,b,2026-03-02,20\n")?;
    let create = "--id member --time paid_at --create";
    let first = format!("load first.csv --table orders {create}");
    shell.says(&first, 0, "the key is `order_no`")?;
    write("second.csv", "2,c,2026-03-02,20\n3,a,2026-03-03,30\n")?;
    shell.notes("load second.csv --table orders", 0)?;
    shell.notes(&first, 0)?;
    assert_eq!(shell.totals("orders")?, "3,60");

    write("lines.csv", "4,a,2026-03-04,1\n4,a,2026-03-04,2\n")?;
    let lines = "load lines.csv --table orders";
    shell.says(lines, 1, "a different row of the same file")?;
    write("north.csv", "1,x,2026-03-08,100\n2,y,2026-03-09,200\n")?;
    shell.says("load north.csv --table orders", 1, "with another time")?;
    assert_eq!(shell.totals("orders")?, "3,60");
    shell.notes(&format!("{lines} --append"), 0)?;
    assert_eq!(shell.totals("orders")?, "4,62");
    shell.notes(
        "table convert orders --kind keyed --key order_no --key paid_at",
        0,
    )?;
    shell.notes("load north.csv --table orders", 0)?;
    assert_eq!(shell.totals("orders")?, "6,362");

    shell.notes(
        &format!("load first.csv north.csv --table stores {create}"),
        0,
    )?;
    assert_eq!(shell.totals("stores")?, "4,330");

    // One corrected date among many new orders is no reason to hold a file.
    let new = String::from_iter((10..30).map(|order| format!("{order},a,2026-03-10,1\n")));
    write("moved.csv", &format!("{new}1,a,2026-03-05,10\n"))?;
    shell.notes(&format!("load first.csv --table bookings {create}"), 0)?;
    shell.notes("load moved.csv --table bookings", 0)?;
    assert_eq!(shell.totals("bookings")?, "22,50");

    // One order of another customer is, even on the same day.
    for clash in ["2,x,2026-03-09,20", "2,x,2026-03-02,70"] {
        write("clash.csv", &format!("{new}{clash}\n"))?;
        shell.says("load clash.csv --table bookings", 1, OTHER_RECORD)?;
    }
    Ok(())
}

#[test]
fn a_long_export_is_compared_with_the_orders_inside_and_outside_its_period() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let shell = Shell::anonymous(&server);
    let write = |name: &str, numbers: Range<u32>, last: &str| {
        let order = |n: u32| format!("N{n},m{},2026-03-{:02},10\n", n % 50, 1 + n / 100);
        let rows = String::from_iter(numbers.rev().map(order));
        shell.write(name, &format!("{HEADER}{rows}{last}"))
    };
    write("first.csv", 0..1_500, "")?;
    let create = "load first.csv --table orders --id member --time paid_at --create";
    shell.says(create, 0, "the key is `order_no`")?;
    // The stored order N850 is from 9 March, and N5 from 1 March.
    for clash in ["N850,x,2026-03-09,70", "N5,x,2026-03-12,10"] {
        write("clash.csv", 860..1_600, clash)?;
        shell.says("load clash.csv --table orders", 1, OTHER_RECORD)?;
    }
    write("next.csv", 860..1_600, "")?;
    shell.notes("load next.csv --table orders", 0)?;
    assert_eq!(shell.totals("orders")?, "1600,16000");
    Ok(())
}

#[test]
fn a_detected_key_hides_no_order_of_another_store() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let shell = Shell::anonymous(&server);
    for (store, first) in [("north", 1), ("south", 30)] {
        let rows = (first..first + 30).map(|order| format!("{order},a,2026-03-01,1,{store}\n"));
        let rows = String::from_iter(rows).replace("30,a,", "30,,");
        let text = format!("order_no,member,paid_at,amount,store\n{rows}");
        shell.write(&format!("{store}.csv"), &text)?;
    }
    let create = "--id member --time paid_at --guests-by order_no --create";
    shell.notes(&format!("load north.csv --table orders {create}"), 0)?;
    shell.says("load south.csv --table orders", 1, OTHER_RECORD)?;
    let both = format!("load north.csv south.csv --table both_stores {create}");
    assert!(!shell.notes(&both, 0)?.contains("the key is"));
    Ok(())
}

#[test]
fn a_till_is_no_member_number_and_a_shared_address_is_reported() -> Result<()> {
    let server = Server::start_with(&["--shards", "2"])?;
    let shell = Shell::anonymous(&server);
    let rows = (0..6).map(|row| format!("T{},{row}@example.com,1\n", row % 2));
    let rows = String::from_iter(rows);
    shell.write("sales.csv", &format!("till,email,amount\n{rows}"))?;
    let sales = "load sales.csv --table sales --id till --id email --create";
    shell.says(sales, 0, "`till` is no member number")?;
    assert_eq!(server.client().count("TRUE")?, 6);

    let members = "member,email,amount\nK1,ann@example.com,1\nK2,ann@example.com,2\n";
    shell.write("members.csv", members)?;
    let flags = "--id member --id email --kind attributes --create";
    let loaded = shell.json(&format!("load members.csv --table members {flags}"))?;
    let warning = "several members share a value of `email` (values: 1)";
    assert!(loaded["warnings"].to_string().contains(warning), "{loaded}");

    let tag = "{tag: paid, kind: int, sensitivity: restricted, source: members.amount}";
    shell.write("tag.yaml", tag)?;
    shell.json("apply -f tag.yaml")?;
    let shown = shell.json("table show members")?;
    assert!(
        shown["columns"].to_string().contains("restricted"),
        "{shown}"
    );
    Ok(())
}

#[test]
fn new_identifier_types_and_columns_get_the_rules_of_an_import() -> Result<()> {
    let server = Server::start_with(&["--shards", "2", "--timezone", "UTC"])?;
    let shell = Shell::anonymous(&server);
    let visits = "device,phone,email,member,contact,amount\n\
                  till,19900007788,ann@example.com,K1,x@example.com,1\n\
                  till,19900007788,bea@example.com,K2,x@example.com,2\n\
                  ,+86 199 0000 7788,,,x@example.com,3\n\
                  ,,ANN@example.com,,x@example.com,4\n";
    shell.write("visits.csv", visits)?;
    let ids = "--id device --id phone --id email --id member";
    shell.notes(
        &format!("load visits.csv --table visits {ids} --create --add-columns"),
        0,
    )?;
    assert_eq!(server.client().count("TRUE")?, 2);
    shell.write("more.csv", "member,f7,city\nK1,19900001201,Leeds\n")?;
    shell.notes("load more.csv --table visits", 0)?;

    // Short documents keep what the loads decided.
    let documents = "identifier: phone\n---\nidentifier: email\n---\ntable: visits\nkind: events\n\
                     identifiers: {member: member, phone: phone, email: email, device: device}\n\
                     add_columns: true\ncolumns: {contact: text}\n";
    shell.write("short.yaml", documents)?;
    let applied = shell.json("apply -f short.yaml")?;
    for position in 0..3 {
        assert_eq!(
            applied["changes"][position]["change"], "unchanged",
            "{applied}"
        );
    }
    let shown = shell.json("table show visits")?;
    let columns = shown["columns"].as_array().into_iter().flatten();
    let hidden = columns.filter(|column| column["sensitivity"] == "sensitive");
    let names = Vec::from_iter(hidden.map(|column| &column["name"]));
    assert_eq!(names, [&json!("contact"), &json!("f7")], "{shown}");

    shell.write("calls.csv", "mobile,amount\n020 7946 0958,1\n")?;
    let calls = "load calls.csv --table calls --id mobile --create";
    shell.says(calls, 1, "needs the country of its phone numbers")?;
    shell.notes(&format!("{calls} --normalize mobile=phone:GB"), 0)?;
    Ok(())
}
