//! What is withheld: the secret of `_row_key` and the trash's row counts from restricted callers,
//! and the reason of a lift from the audit log.

use anyhow::Result;
use serde_json::{Value, json};
use tagma_proto::{
    channel::connect,
    pb::{
        catalog::v1::{ListTablesRequest, catalog_service_client::CatalogServiceClient},
        ingest::v1::{OpenLoadRequest, ingest_service_client::IngestServiceClient},
    },
};

use super::store::{Session, Store};

const TILL: &str = "
identifier: card
---
table: till
kind: keyed
key: [_row_key]
key_scope: table
time: day
next_file: range
identifiers: {card: card}
columns: {day: date, amount: int}
";

const MONDAY: &str = "card,day,amount\na,2026-03-02,5\na,2026-03-02,5\n";

fn store_with_till() -> Result<Store> {
    let store = Store::empty(&[])?;
    store.apply(TILL)?;
    store.load("till", "mon.csv", MONDAY)?;
    Ok(store)
}

/// Opens a load as a client does that cannot have its keys computed.
fn open_plain_load(session: &Session) -> Result<()> {
    let open = OpenLoadRequest {
        table: "till".to_owned(),
        ..OpenLoadRequest::default()
    };
    let request = session.request(open)?;
    tokio::runtime::Runtime::new()?.block_on(async {
        let mut client = IngestServiceClient::new(connect(&session.endpoint)?);
        client.open_load(request).await?;
        Ok(())
    })
}

fn row_key_secret(session: &Session) -> Result<String> {
    let request = session.request(ListTablesRequest { for_writing: true })?;
    tokio::runtime::Runtime::new()?.block_on(async {
        let mut client = CatalogServiceClient::new(connect(&session.endpoint)?);
        let response = client.list_tables(request).await?;
        Ok(response.into_inner().row_key_secret)
    })
}

#[test]
fn a_restricted_loader_gets_the_same_row_keys_without_their_secret() -> Result<()> {
    let store = store_with_till()?;
    let lead = store.session(&["--role", "marketer", "--permit", "load"])?;
    assert_eq!(row_key_secret(&store.admin)?.len(), 64);
    assert_eq!(row_key_secret(&lead)?, "");
    let rejected = format!("{:?}", open_plain_load(&lead));
    assert!(rejected.contains("upgrade it"), "{rejected}");

    let rows = |sql: &str| -> Result<Value> {
        Ok(store.admin.ask(&["sql", sql, "--linearizable"])?["rows"].take())
    };
    let mondays = "SELECT _row_key FROM till WHERE amount = 5 ORDER BY 1";
    let keys = rows(mondays)?;
    let both = store.file("tue.csv", &format!("{MONDAY}b,2026-03-03,7\n"))?;
    lead.ask(&["load", &both, "--table", "till"])?;
    assert_eq!(rows(mondays)?, keys);
    assert_eq!(rows("SELECT count(*) AS n FROM till")?, json!([{"n": 3}]));
    let audited = store.admin.run(&["audit", "list"])?.stdout;
    assert!(audited.contains("ComputeRowKeys"), "{audited}");
    Ok(())
}

#[test]
fn a_scoped_caller_sees_no_row_counts_in_the_trash() -> Result<()> {
    let store = store_with_till()?;
    store.admin.ask(&["table", "delete", "till"])?;
    let scoped = store.session(&["--role", "marketer", "--scope", "FALSE"])?;
    for (session, rows) in [(&store.admin, json!(2)), (&scoped, Value::Null)] {
        let item = session.ask(&["trash", "list"])?["items"][0].take();
        assert_eq!((&item["table"], &item["rows"]), (&json!("till"), &rows));
    }
    Ok(())
}

#[test]
fn the_audit_log_has_a_lift_without_its_reason() -> Result<()> {
    let store = store_with_till()?;
    let reason = "Ann Smith called";
    let lift = ["consent", "lift", "--person", "card:a", "--reason", reason];
    store.admin.ask(&lift)?;
    let audited = store.admin.run(&["audit", "list"])?.stdout;
    assert!(audited.contains("lift_refusal"), "{audited}");
    assert!(!audited.contains(reason), "{audited}");
    Ok(())
}
