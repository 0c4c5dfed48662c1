//! Rows of a real MariaDB server: their types, their order, and TLS.

use anyhow::{Result, ensure};
use tagma_tests::harness::Server;

use super::{
    MariaDb,
    loader::{Loader, ONE_ROW},
};

/// The two timestamps are the same local time in Central Europe.
const MEMBERS: &str = r#"
SET sql_mode = '';
CREATE TABLE members (phone varchar(20), seen timestamp(3) NULL, joined datetime, born date,
  amount decimal(12,2), wide decimal(65,30), big bigint unsigned, state tinyint(1), vip bit(1),
  mask bit(12), weight float, city varchar(9) CHARACTER SET gbk, note text, token varbinary(4),
  took time(1), tier enum('b', 'a'), extra json, since year);
INSERT INTO members VALUES
  ('0071', '2025-10-26 00:30:00.25', '2025-01-02 03:04:05', '1990-02-03', 10.5, 12345678900.5,
   18446744073709551615, 7, 1, 2049, 1234567, '上海', 'a\n"b", 😀', X'00ff', '-100:00:01.5', 'a',
   '{"k": 1}', 2020),
  ('0072', '2025-10-26 01:30:00.25', 0, 0, 100, 0, 0, 0, 0, 0, 0.1, 'N/A', '', '', 0, 'b', '1', 0);
INSERT INTO members (phone, seen, note) VALUES ('0073', 0, NULL), ('x', 0, 'x'), ('X', 0, 'X');
"#;

#[test]
fn a_query_is_loaded_once_with_its_types() -> Result<()> {
    let database = or_skip!(MariaDb::start()?, MariaDb::NEEDS);
    database.run(MEMBERS)?;
    let server = Server::start()?;
    let loader = Loader::new(server.client(), database.installation.directory());
    let url = database.url();
    let first = loader.load(&url, "members", &[])?;
    ensure!(
        first["rows"] == 5 && !first.to_string().contains("secret"),
        "{first}"
    );
    loader.check_types(&["decimal(12,2)", "decimal(38,18)", "decimal(20,0)", "bool"])?;
    loader.check_rows(&[
        "seen = TIMESTAMP '2025-10-26T00:30:00.25Z' AND joined = TIMESTAMP '2025-01-02 03:04:05'",
        "born = DATE '1990-02-03' AND amount = 10.5 AND wide = 12345678900.5",
        "CAST(big AS TEXT) = '18446744073709551615' AND state = 7 AND vip AND mask = 2049",
        "weight = 1234567 AND city = '上海' AND note = 'a\n\"b\", 😀' AND token LIKE '_x00ff'",
        "took = '-100:00:01.500000' AND tier = 'a' AND extra = '{\"k\": 1}' AND since = 2020",
        "joined IS NULL AND born IS NULL AND amount = 100 AND wide = 0 AND NOT vip",
        "city = 'N/A' AND note = ''",
        "seen IS NULL AND note IS NULL",
    ])?;
    // The same rows, stored in another order and read with other settings.
    database.run(
        "CREATE TABLE moved AS SELECT * FROM members ORDER BY BINARY phone; \
         SET GLOBAL time_zone = 'SYSTEM', GLOBAL sql_select_limit = 1, GLOBAL sql_mode = 'ANSI'",
    )?;
    let password = [("MYSQL_PWD", "secret")];
    let again = loader.load(&url.replace(":secret", ""), "moved", &password)?;
    ensure!(again["already_loaded"] == true, "{again}");
    database.run("RENAME TABLE moved TO `order`")?;
    let keyword = loader.load(&url, "order", &[])?;
    ensure!(keyword["already_loaded"] == true, "{keyword}");
    // The last row wins, whether or not a column is converted.
    for (columns, order, last) in [
        ("", "DESC", 101),
        (", vip", "", 109),
        (", seen", "DESC", 101),
    ] {
        let query = format!(
            "SELECT phone, seq AS state{columns} FROM members, seq_101_to_109 \
             WHERE phone = '0072' ORDER BY seq {order} -- a comment"
        );
        loader.load(&url, &query, &[])?;
        let row = format!("state = {last} AND seen = TIMESTAMP '2025-10-26T01:30:00.25Z'");
        loader.check_rows(&[&row])?;
    }
    ensure!(loader.load(&url, "SELECT * FROM members WHERE FALSE", &[])?["rows"] == 0);
    check_errors(&database, &loader)
}

fn check_errors(database: &MariaDb, loader: &Loader<'_>) -> Result<()> {
    let url = database.url();
    database.run("CREATE SEQUENCE ids")?;
    for (query, expected) in [
        ("nowhere", "shop.nowhere"),
        ("SELECT ? AS phone", "without parameters"),
        ("SELECT 1; DROP TABLE members", "SQL syntax"),
        ("SELECT NEXTVAL(ids) AS phone", "READ ONLY"),
    ] {
        let error = loader.load(&url, query, &[]).expect_err(query).to_string();
        ensure!(error.contains(expected), "{query}: {error}");
    }
    let delete = "DELETE FROM members ORDER BY phone RETURNING phone";
    ensure!(loader.load(&url, delete, &[]).is_err());
    let unguarded = format!("{url}?session-setup=off");
    ensure!(loader.load(&unguarded, delete, &[]).is_err());
    ensure!(database.run("SELECT count(*) FROM members")? == "5\n");
    let cases = [
        ("password=guess", "Access denied"),
        ("ssl-mode=REQUIRED", "does not support TLS"),
    ];
    loader.check_settings(&url, &cases)
}

#[test]
fn the_certificate_is_verified_as_ssl_mode_says() -> Result<()> {
    let setup = "authority root ca; authority other ca; echo subjectAltName=DNS:localhost >names
        issue server db '-extfile names'; issue client holder '-extfile names'";
    let flags = "--ssl-ca=../root.crt --ssl-cert=../server.crt --ssl-key=../server.key";
    let database = or_skip!(MariaDb::start_with(setup, flags)?, MariaDb::NEEDS);
    database.run(
        "GRANT SELECT ON shop.* TO reader IDENTIFIED BY 'secret' REQUIRE SSL; \
         GRANT SELECT ON shop.* TO holder IDENTIFIED BY 'secret' REQUIRE X509",
    )?;
    let server = Server::start()?;
    let loader = Loader::new(server.client(), database.installation.directory());
    loader.load(&format!("{}?socket=socket", database.url()), ONE_ROW, &[])?;
    let cases = [
        ("", "ssl-ca=FILE"),
        ("ssl-mode=DISABLED", "Access denied"),
        ("ssl-mode=PREFERRED", ""),
        ("ssl-mode=required", ""),
        ("ssl-mode=VERIFY_CA&ssl-ca=root.crt", ""),
        ("ssl-mode=VERIFY_CA&ssl-ca=other.crt", "invalid peer"),
        ("ssl-mode=VERIFY_IDENTITY&ssl-ca=root.crt", "only valid for"),
        ("ssl-ca=root.crt&host=localhost", ""),
        ("ssl-mode=REQUIRED&user=holder", "Access denied"),
        (
            "ssl-mode=REQUIRED&user=holder&ssl-cert=client.crt&ssl-key=client.key",
            "",
        ),
    ];
    loader.check_settings(&database.url().replace("shop:", "reader:"), &cases)
}
