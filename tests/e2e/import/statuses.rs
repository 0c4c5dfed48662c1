//! An import keeps no order whose status has no class.

use std::fmt::Write;

use anyhow::Result;
use tagma_tests::harness::Server;

use super::{Totals, check_later_purchase, check_purchase, export, import, table_count};

/// One order for each status, numbered from `first`. Each has two lines of 4.00, and postage.
fn orders(server: &Server, name: &str, first: usize, statuses: &[&str]) -> Result<String> {
    let mut orders = String::from("order_id,customer,ordered_at,status,order_total\n");
    let mut lines = String::from("order_id,sku,quantity,price\n");
    for (number, status) in (first..).zip(statuses) {
        writeln!(orders, "{number},ann,2026-05-02 10:00:00,{status},10.00")?;
        writeln!(lines, "{number},tea,1,4.00\n{number},cup,1,4.00")?;
    }
    let files = [("orders.csv", &*orders), ("order_lines.csv", &*lines)];
    export(server, name, &files)
}

fn totals(orders: u64) -> Totals {
    Totals {
        orders,
        buyers: 1,
        sales_cents: orders * 1_000,
    }
}

#[test]
fn unknown_statuses_stop_a_first_import_until_one_command_classifies_them() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    let statuses = ["paid", "Collected", "Collected", "Lapsed", ""];
    let first = orders(&server, "first", 1, &statuses)?;
    let stopped = client.refused(&["import", &first, "--yes"])?.message;
    for part in [
        "'Collected': 2 orders of `orders`",
        "--counted='' --counted='Collected' --counted='Lapsed'",
    ] {
        assert!(stopped.contains(part), "{stopped}");
    }
    assert_eq!(table_count(&server)?, 0);

    // With an answer about the purchase, only the loaded rows show the statuses.
    let answer = "--answer=orders.status=status";
    let stopped = client
        .refused(&["import", &first, "--yes", answer])?
        .message;
    assert!(stopped.contains("'Collected': 4 lines"), "{stopped}");
    assert_eq!(table_count(&server)?, 0);

    let flags = ["--counted=Collected", "--cancelled=Lapsed", "--pending="];
    let report = client.ask(&[&["import", &first, "--yes"], &flags[..]].concat())?;
    check_purchase(&report, &totals(3))?;
    let second = orders(&server, "second", 6, &["Collected", "Lapsed"])?;
    check_later_purchase(&server, &import(&server, &second)?, &totals(4))?;

    let third = orders(&server, "third", 8, &["Posted", "paid"])?;
    client.refused(&["import", &third, "--yes"])?;
    let report = client.ask(&["import", &third, "--yes", "--counted=Posted"])?;
    check_later_purchase(&server, &report, &totals(6))?;

    // A warning counts the lines as a preview does, without the one for the postage.
    let fourth = orders(&server, "fourth", 10, &["Mislaid"])?;
    for table in ["orders", "order_lines"] {
        let file = format!("{fourth}/{table}.csv");
        client.ask(&["load", &file, "--table", table, "--no-duplicate-check"])?;
    }
    let counted = client.ask(&["count", "EXISTS (SELECT 1 FROM purchase)"])?;
    let warning = "excludes 2 rows of `orders` (amount 10.00)";
    assert!(counted.to_string().contains(warning), "{counted}");
    Ok(())
}

#[test]
fn the_only_status_of_many_orders_counts() -> Result<()> {
    let server = Server::start()?;
    let files = orders(&server, "first", 1, &["Collected"; 20])?;
    check_purchase(&import(&server, &files)?, &totals(20))
}
