//! An import that fails leaves nothing behind, and one that is killed can be completed.

use anyhow::Result;
use tagma_tests::harness::Server;

use super::{
    check_purchase, check_totals, export, import,
    shops::{COFFEE_SHOP, COFFEE_TOTALS},
    table, table_count,
};

#[test]
fn every_unreadable_file_is_named_before_anything_is_loaded() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    let directory = export(&server, "shop", &COFFEE_SHOP)?;
    let truncated = [
        ("members.xlsx", "PK\u{3}\u{4}cut"),
        ("visits.parquet", "PAR1cut"),
    ];
    export(&server, "shop", &truncated)?;
    let rejected = client.refused(&["import", &directory, "--yes"])?;
    for (name, _) in truncated {
        assert!(rejected.message.contains(name), "{rejected:?}");
    }
    assert_eq!(table_count(&server)?, 0);

    let mistyped = client.refused(&["import", &directory, "--yes", "--skip=member"])?;
    assert_eq!(mistyped.code, 2, "{mistyped:?}");
    let report = client.ask(&[
        "import",
        &directory,
        "--yes",
        "--skip=members",
        "--skip=visits",
    ])?;
    check_purchase(&report, &COFFEE_TOTALS)
}

#[test]
fn a_failure_after_the_last_load_leaves_no_table_and_no_person() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    let directory = export(&server, "shop", &COFFEE_SHOP)?;
    // Even a dry run knows that there is no such question.
    let mistyped = client.refused(&["import", &directory, "--dry-run", "--answer=orders.tim=a"])?;
    assert!(mistyped.message.contains("orders.tim"), "{mistyped:?}");
    let estimate = client.ask(&["import", &directory, "--dry-run"])?;
    assert_eq!(table(&estimate, "orders")?["effect"][0]["after"], "4");
    assert_eq!(table(&estimate, "order_items")?["effect"][0]["after"], "6");
    assert_eq!(table_count(&server)?, 0);

    let rejected = client.refused(&["import", &directory, "--yes", "--answer=orders.time=a"])?;
    for part in ["orders.time", "nothing was imported"] {
        assert!(rejected.message.contains(part), "{rejected:?}");
    }
    assert_eq!(table_count(&server)?, 0);
    assert_eq!(client.count("TRUE")?, 0);
    check_purchase(&import(&server, &directory)?, &COFFEE_TOTALS)
}

#[test]
fn the_same_command_completes_an_import_that_was_killed() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    let directory = export(&server, "shop", &COFFEE_SHOP)?;
    let customers = "customer,name,newsletter\nann,Ann,yes\nbo,Bo,no\ncy,Cy,yes\n";
    export(&server, "shop", &[("customers.csv", customers)])?;
    // The products and the customers are the first two of four tables.
    for tables in [1, 2] {
        let is_reached = || Ok(table_count(&server)? >= tables);
        client.try_ask(&["import", &directory, "--yes"], is_reached)?;
    }
    import(&server, &directory)?;
    check_totals(&client.ask(&["event", "show", "purchase"])?, &COFFEE_TOTALS)?;
    assert_eq!(table_count(&server)?, 4);
    let consent = client.ask(&["consent", "columns"])?;
    assert_eq!(consent["columns"][0]["state"], "bound", "{consent}");

    // As if a later import was killed after it had created a table.
    let refunds = "order_id,customer,refunded_at,refund_amount\n1,ann,2026-05-09 10:00:00,30.00\n";
    export(&server, "shop", &[("refunds.csv", refunds)])?;
    let file = format!("{directory}/refunds.csv");
    let create = ["load", &file, "--table=refunds", "--create"];
    client.ask(&[&create[..], &["--id=member=customer", "--time=refunded_at"]].concat())?;
    let warnings = import(&server, &directory)?["warnings"].to_string();
    assert!(warnings.contains("omit table `refunds`"), "{warnings}");
    Ok(())
}
