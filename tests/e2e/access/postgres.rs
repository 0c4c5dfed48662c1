//! The PostgreSQL port shows a caller the same people and columns as gRPC does.

use std::net::SocketAddr;

use anyhow::{Result, ensure};
use tagma_tests::harness::free_address;

use super::store::{Customer, Session, Store};
use crate::postgres::client::{check_same_rows, connect, rows, sqlstate};

const COLUMNS: &str = "SELECT attname FROM pg_attribute JOIN pg_class c ON attrelid = c.oid \
                       WHERE relname IN ('members', 'people', 'orders')";

/// Compares the rows with those of `tagma sql`, and returns all that the session was shown. A
/// session without the permission `sql` must be rejected.
pub(super) async fn seen_by(
    session: &Session,
    address: SocketAddr,
    may_run_sql: bool,
) -> Result<String> {
    let connected = connect(address, "anyone", &session.token).await;
    if !may_run_sql {
        assert_eq!(sqlstate(connected)?, "42501");
        return Ok(String::new());
    }
    let (client, mut seen) = (connected?, String::new());
    for sql in [
        "SELECT * FROM people ORDER BY oneid LIMIT 500",
        "SELECT * FROM members ORDER BY oneid LIMIT 500",
    ] {
        let expected = session.ask(&["sql", sql])?;
        check_same_rows(&rows(&client, sql).await?, &expected)?;
        seen.push_str(&expected.to_string());
    }
    for row in rows(&client, COLUMNS).await? {
        seen.push_str(row.get(0).unwrap_or_default());
    }
    // Describing a statement reveals no more than running it.
    let described = client.prepare("SELECT illness_column FROM members").await;
    ensure!(
        described.is_ok() == seen.contains("illness_column"),
        "{described:?}"
    );
    Ok(seen)
}

pub(super) async fn check_row_scope(store: &Store, address: SocketAddr) -> Result<()> {
    let session = store.session(&["--role", "engineer", "--scope", "segment('north')"])?;
    let seen = seen_by(&session, address, true).await?;
    ensure!(seen.contains("north") && !seen.contains("south"), "{seen}");
    let client = connect(address, "anyone", &session.token).await?;
    let sql = "SELECT count(*) FROM orders WHERE amount >= $1";
    let counted: i64 = client.query_one(sql, &[&600_i64]).await?.get(0);
    let expected = Customer::all().filter(|one| one.store() == "north" && one.spent() >= 600);
    assert_eq!(usize::try_from(counted)?, expected.count());
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cursor_ends_with_a_narrower_scope_and_with_an_erasure() -> Result<()> {
    let address = free_address()?;
    let store = Store::open(&[&format!("--postgres={address}")])?;
    let session = store.session(&["--role", "engineer", "--scope", "segment('north')"])?;
    let narrower = store.file(
        "north.yaml",
        "{segment: north, expr: store = 'north' AND spent > 9}",
    )?;
    let person = format!("phone:{}", Customer(3).phone());
    for change in [
        &["apply", "-f", &narrower][..],
        &["privacy", "erase", &person, "--yes"],
    ] {
        let client = connect(address, "anyone", &session.token).await?;
        rows(
            &client,
            "DECLARE c CURSOR WITH HOLD FOR SELECT oneid FROM people",
        )
        .await?;
        assert_eq!(rows(&client, "FETCH 2 FROM c").await?.len(), 2);
        store.admin.ask(change)?;
        assert_eq!(sqlstate(rows(&client, "FETCH 2 FROM c").await)?, "40001");
    }
    Ok(())
}
