//! An import that fails leaves nothing behind.

use anyhow::Result;
use tagma_tests::harness::Server;

use super::{
    check_purchase, export, import,
    shops::{COFFEE_SHOP, COFFEE_TOTALS},
    table_count,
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
    let rejected =
        client.refused(&["import", &directory, "--yes", "--answer=orders.colour=red"])?;
    for part in ["orders.colour", "nothing was imported"] {
        assert!(rejected.message.contains(part), "{rejected:?}");
    }
    assert_eq!(table_count(&server)?, 0);
    assert_eq!(client.count("TRUE")?, 0);
    check_purchase(&import(&server, &directory)?, &COFFEE_TOTALS)
}
