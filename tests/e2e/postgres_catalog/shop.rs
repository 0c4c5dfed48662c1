//! A server with the PostgreSQL port, and a few orders that have a column of every type.

use anyhow::Result;
use tagma_tests::harness::{Server, free_address};

const DEFINITIONS: &str = "
identifier: email
normalize: lower
priority: 1
---
table: orders
kind: events
time: paid_at
identifiers: {email: email}
columns:
  paid_at: timestamp
  amount: decimal(12,2)
  city: text
  quantity: int
  weight: float
  due: date
---
tag: cities
kind: set
level: derived
sql: SELECT DISTINCT oneid, city AS value FROM orders
---
tag: frequency
kind: int
level: derived
sql: SELECT oneid, count(*) AS value FROM orders GROUP BY oneid
---
tag: regular
kind: bool
level: derived
sql: SELECT oneid, count(*) > 1 AS value FROM orders GROUP BY oneid
";

const ORDERS: &str = "\
email,paid_at,amount,city,quantity,weight,due
a@example.com,2026-01-05T10:00:30.5Z,19.99,shanghai,1,0.5,2026-02-01
a@example.com,2026-01-20T23:30:00Z,250.00,xi'an,3,2.5,2026-02-15
a@example.com,2026-02-02T08:00:00Z,75.50,shanghai,2,1.25,2026-03-01
b@example.com,2026-02-10T12:00:00Z,120.00,suzhou,7,3.5,2026-03-10
b@example.com,2026-03-01T00:00:00Z,60.25,shanghai,3,0.1,2026-04-01
c@example.com,2026-03-15T18:45:00Z,300.00,hangzhou,2,4.0,2026-04-15
";

/// The server, and the address of its PostgreSQL port.
pub(crate) fn start() -> Result<(Server, String)> {
    let address = free_address()?.to_string();
    let server = Server::start_with(&["--shards", "2", "--postgres", &address])?;
    server.apply(DEFINITIONS)?;
    server.load("orders", "orders.csv", ORDERS)?;
    server.client().ask(&["tag", "run"])?;
    Ok((server, address))
}
