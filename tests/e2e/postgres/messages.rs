//! Exchanges message by message: sessions, portals, limits and malformed input.

use std::net::SocketAddr;

use anyhow::{Result, ensure};

use super::client::{RawClient, message, query, startup};

const SYNC: &[u8] = b"S\0\0\0\x04";

/// Simple queries of one session, each followed by the summary of its response.
const SESSION: &str = "
 ; -- nothing => I Z(I)
SELECT 1 AS a; SELECT ';' AS b, NULL AS c => T D(1) C(SELECT 1) T D(;|NULL) C(SELECT 1) Z(I)
SELECT 1; DELETE FROM orders; SELECT 2 => T D(1) C(SELECT 1) E(25006) Z(I)
SELEC 1 => E(42601) Z(I)
SELECT * FROM nothing => E(42P01) Z(I)
SELECT nothing FROM orders => E(42703) Z(I)
SELECT nothing(1) => E(42883) Z(I)
SHOW timezone => T D(Asia/Shanghai) C(SHOW) Z(I)
SELECT min(at) FROM orders => T D(2026-01-01 08:00:00.5+08) C(SELECT 1) Z(I)
SET TIME ZONE 'America/New_York' => C(SET) S(TimeZone=America/New_York) Z(I)
SELECT min(at), CAST(min(at) AS date) FROM orders => T D(2025-12-31 19:00:00.5-05|2025-12-31) \
 C(SELECT 1) Z(I)
SET TIME ZONE 'UTC'; SET TIME ZONE 'Mars' => C(SET) E(22023) Z(I)
RESET ALL => C(RESET) S(TimeZone=Asia/Shanghai) Z(I)
SET work_mem = '1GB'; SHOW no_such => N(01000) C(SET) E(42704) Z(I)
SET ROLE admin => E(55P02) Z(I)
SELECT 7 / 2; SET dialect = tagma; SELECT 7 / 2 => T D(3) C(SELECT 1) C(SET) T D(3.500000000) \
 C(SELECT 1) Z(I)
DISCARD ALL; SHOW dialect => C(DISCARD ALL) T D(postgres) C(SHOW) Z(I)
SAVEPOINT a => E(25P01) Z(I)
COMMIT => N(25P01) C(COMMIT) Z(I)
BEGIN; SET my.x = 1; SAVEPOINT a; SET my.x = 2 => C(BEGIN) C(SET) C(SAVEPOINT) C(SET) Z(T)
CREATE TABLE t (a int) => E(25006) Z(E)
SELECT 1 => E(25P02) Z(E)
ROLLBACK TO a; SHOW my.x => C(ROLLBACK) T D(1) C(SHOW) Z(T)
SET LOCAL my.x = 3; RELEASE a; COMMIT => C(SET) C(RELEASE) C(COMMIT) Z(I)
BEGIN; SET my.x = 4; RELEASE a => C(BEGIN) C(SET) E(3B001) Z(E)
COMMIT; SHOW my.x => C(ROLLBACK) T D(1) C(SHOW) Z(I)
BEGIN; DECLARE c CURSOR FOR SELECT n FROM orders ORDER BY n => C(BEGIN) C(DECLARE CURSOR) Z(T)
FETCH 2 FROM c; MOVE 2997 IN c => T D(0) D(1) C(FETCH 2) C(MOVE 2997) Z(T)
FETCH ALL FROM c; FETCH c => T D(2999) C(FETCH 1) T C(FETCH 0) Z(T)
SAVEPOINT a; DECLARE h CURSOR FOR SELECT 4 => C(SAVEPOINT) C(DECLARE CURSOR) Z(T)
ROLLBACK TO a; MOVE c => C(ROLLBACK) C(MOVE 0) Z(T)
DECLARE h CURSOR WITH HOLD FOR SELECT 5; END => C(DECLARE CURSOR) C(COMMIT) Z(I)
DECLARE i CURSOR WITH HOLD FOR SELECT 6; FETCH c => C(DECLARE CURSOR) E(34000) Z(I)
FETCH h; FETCH i => T D(5) C(FETCH 1) E(34000) Z(I)
SELECT pg_advisory_unlock_all(); CLOSE ALL; UNLISTEN * => T D() C(SELECT 1) C(CLOSE CURSOR ALL) \
 C(UNLISTEN) Z(I)";

fn parse(name: &str, sql: &str) -> Vec<u8> {
    message(b'P', &[name.as_bytes(), b"\0", sql.as_bytes(), b"\0\0\0"])
}

/// With parameters and results as text.
fn bind(portal: &str, statement: &str, values: &[&str]) -> Vec<u8> {
    let mut body = format!("{portal}\0{statement}\0\0\0\0").into_bytes();
    body.push(values.len() as u8);
    for value in values {
        body.extend((value.len() as u32).to_be_bytes());
        body.extend(value.bytes());
    }
    message(b'B', &[&body, b"\0\0"])
}

fn execute(portal: &str, rows: u32) -> Vec<u8> {
    message(b'E', &[portal.as_bytes(), b"\0", &rows.to_be_bytes()])
}

pub(super) fn check_session(address: SocketAddr) -> Result<()> {
    let mut client = RawClient::start(address)?;
    for (sql, expected) in SESSION.lines().filter_map(|line| line.split_once(" => ")) {
        assert_eq!(client.exchange(&query(sql))?, expected, "{sql}");
    }
    // A newer client is offered protocol 3.0.
    let parameters = "user\0ann\0options\0-c TimeZone=UTC\0";
    let greeting = RawClient::connect(address)?.exchange(&startup(2, parameters))?;
    ensure!(
        greeting.starts_with("v R K") && greeting.contains("S(TimeZone=UTC)"),
        "{greeting}"
    );
    Ok(())
}

pub(super) fn check_portals(address: SocketAddr) -> Result<()> {
    let mut client = RawClient::start(address)?;
    let mut check = |messages: &[Vec<u8>], expected: &str| -> Result<()> {
        let response = client.exchange(&[&messages.concat(), SYNC].concat())?;
        ensure!(response == expected, "expected {expected}, got {response}");
        Ok(())
    };
    let run = |sql| [parse("", sql), bind("", "", &[]), execute("", 0)].concat();
    let describe = |target: &str| message(b'D', &[target.as_bytes(), b"\0"]);
    let select = parse("s", "SELECT n FROM orders WHERE n < $1 ORDER BY n");
    let open = bind("p", "s", &["3"]);
    check(
        &[select.clone(), open.clone(), execute("p", 2)],
        "1 2 D(0) D(1) s Z(I)",
    )?;
    // The implicit transaction has ended, and the portal with it.
    check(&[execute("p", 2), run("SELECT 1")], "E(34000) Z(I)")?;
    let first = [run("BEGIN"), open.clone(), describe("Pp"), execute("p", 1)];
    check(&first, "1 2 C(BEGIN) 2 T D(0) s Z(T)")?;
    check(
        &[execute("p", 0), execute("p", 0)],
        "D(1) D(2) C(SELECT 2) C(SELECT 0) Z(T)",
    )?;
    check(&[open], "E(42P03) Z(E)")?;
    check(
        &[run("ROLLBACK"), describe("Ss")],
        "1 2 C(ROLLBACK) t T Z(I)",
    )?;
    check(&[select], "E(42P05) Z(I)")?;
    check(&[bind("", "s", &[])], "E(08P01) Z(I)")?;
    check(&[bind("", "s", &["x"]), execute("", 0)], "2 E(42000) Z(I)")?;
    check(&[parse("", "SELECT 1; SELECT 2")], "E(42601) Z(I)")?;
    check(
        &[run("DEALLOCATE s"), describe("Ss")],
        "1 2 C(DEALLOCATE) E(26000) Z(I)",
    )?;
    let statements = Vec::from_iter((0..1001).map(|n| parse(&n.to_string(), "SELECT 1")));
    check(&statements, &format!("{}E(54000) Z(I)", "1 ".repeat(1000)))?;
    let portals = Vec::from_iter((0..33).map(|n| bind(&n.to_string(), "0", &[])));
    check(&portals, &format!("{}E(54000) Z(I)", "2 ".repeat(32)))?;
    check(&[message(b'C', &[b"S0\0"]), parse("s", "")], "3 1 Z(I)")
}

/// The oversized messages have no body, so a server that waited for one would not respond.
pub(super) fn check_malformed_input(address: SocketAddr) -> Result<()> {
    let first_packets: [(&[u8], &str); 7] = [
        (b"\x7f\xff\xff\xff", "08P01"),
        (b"\0\0\0\0", "08P01"),
        (b"GET / HTTP/1.1\r\n\r\n", "08P01"),
        (b"\0\0\0\x09\0\x02\0\0\0", "08P01"),
        (b"\0\0\0\x08\x04\xd2\x16\x2e", "08P01"),
        (&startup(0, ""), "28000"),
        (&startup(0, "user\0ann\0client_encoding\0GBK\0"), "22023"),
    ];
    for (packet, code) in first_packets {
        let response = RawClient::connect(address)?.exchange(packet)?;
        assert_eq!(response, format!("E({code}) closed"), "{packet:?}");
    }
    let messages: [(&[u8], &str); 9] = [
        (b"Q\0\x10\0\x01", "08P01"),
        (b"B\xff\xff\xff\xff", "08P01"),
        (b"S\0\0\xff\xff", "08P01"),
        (b"Q\0\0\0\x03", "08P01"),
        (b"?\0\0\0\x04", "08P01"),
        (&message(b'Q', &[b"SELECT 1"]), "08P01"),
        (&message(b'Q', &[b"SELECT '\xff'\0"]), "22021"),
        (&message(b'P', &[b"\0SELECT 1\0\xff\xff"]), "08P01"),
        (
            &message(b'B', &[b"\0\0\0\0\0\x01\x7f\xff\xff\xff"]),
            "08P01",
        ),
    ];
    for (message, code) in messages {
        let response = RawClient::start(address)?.exchange(message)?;
        assert_eq!(response, format!("E({code}) closed"), "{message:?}");
    }
    // A client that sends the whole of a large message still receives the error.
    let response = RawClient::start(address)?.exchange(&query(&" ".repeat(2 << 20)))?;
    assert_eq!(response, "E(08P01) closed");
    Ok(())
}
