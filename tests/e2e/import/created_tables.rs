//! `tagma load --create` takes what its flags leave open from the proposal of an import.

use anyhow::Result;
use serde_json::json;
use tagma_tests::harness::Server;

use super::{export, rows};

const FIRST: &str = "Ticket No,Email,Date,Seats\nB500,a@x.fi,2026-10-02,1\n\
    B501,b@x.fi,2026-10-06,2\nB502,a@x.fi,2026-10-09,1\n";
const SECOND: &str = "Ticket No,Email,Date,Seats\nB502,a@x.fi,2026-10-09,1\n\
    B503,b@x.fi,2026-10-12,2\n";
const VIEWS: &str = "timestamp,email,event\n2026-12-01T15:12:16Z,a@x.fi,view\n\
    2026-12-01T15:49:01Z,b@x.fi,view\n2026-12-01T16:12:16Z,a@x.fi,cart\n";

#[test]
fn a_load_without_flags_gets_the_identifier_the_key_and_the_time() -> Result<()> {
    let server = Server::start()?;
    let client = server.client();
    let files = [("a.csv", FIRST), ("b.csv", SECOND), ("web.csv", VIEWS)];
    let directory = export(&server, "side", &files)?;
    for file in ["a.csv", "b.csv"] {
        let file = format!("{directory}/{file}");
        client.ask(&["load", &file, "--table", "workshops", "--create"])?;
    }
    let query = "SELECT count(ts) AS n FROM workshops";
    assert_eq!(rows(&server, query)?, json!([{"n": 4}]));

    let file = format!("{directory}/web.csv");
    client.ask(&["load", &file, "--table", "web", "--create", "--id", "email"])?;
    assert_eq!(
        rows(&server, "SELECT count(ts) AS n FROM web")?,
        json!([{"n": 3}])
    );
    Ok(())
}
