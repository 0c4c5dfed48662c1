//! A real MySQL server with its default settings and the certificate that it generates.

use std::fs::File;
use std::process::{Child, Command};

use anyhow::{Context, Result, ensure};
use tagma_tests::harness::{Server, free_address, wait_until};
use tempfile::TempDir;

use super::loader::Loader;
use crate::conda::find_or_install;

/// None of them concerns sorting or TLS. MySQL ignores `--user` unless root starts it.
const OPTIONS: &str = "--no-defaults --user=root --innodb-buffer-pool-size=32M --skip-log-bin \
    --innodb-flush-method=nosync --innodb-doublewrite=OFF --performance-schema=OFF";

/// One value is larger than the sort buffer. `moved` has the same rows in the opposite order.
const TABLES: &str = "CREATE DATABASE shop;
USE shop;
CREATE TABLE carts (phone varchar(9), n int, items json);
INSERT INTO carts WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 200)
  SELECT concat('p', n), n, JSON_ARRAY(REPEAT('x', IF(n = 77, 300000, 5))) FROM s;
CREATE TABLE moved LIKE carts;
ALTER TABLE moved ADD UNIQUE (n DESC), MODIFY n int NOT NULL;
INSERT INTO moved SELECT * FROM carts;
SET GLOBAL sql_select_limit = 1;";

struct MySql {
    process: Child,
    directory: TempDir,
    url: String,
}

impl MySql {
    /// Starts a server with [`TABLES`]; `None` if the machine cannot have one.
    fn start() -> Result<Option<Self>> {
        let Some(program) = find_or_install("mysqld", "mysql-server")? else {
            return Ok(None);
        };
        let version = Command::new(&program).arg("--version").output()?;
        if String::from_utf8_lossy(&version.stdout).contains("MariaDB") {
            return Ok(None);
        }
        let directory = tempfile::tempdir()?;
        let path = |name: &str| directory.path().join(name).display().to_string();
        let command = || {
            let mut command = Command::new(&program);
            command.args(OPTIONS.split(' '));
            command.arg(format!("--datadir={}", path("data")));
            command
        };
        let initialized = command().arg("--initialize-insecure").output()?;
        ensure!(initialized.status.success(), "{initialized:?}");
        std::fs::write(path("init.sql"), TABLES)?;
        let address = free_address()?;
        let process = command()
            .args(["--bind-address=127.0.0.1", "--mysqlx=OFF"])
            .arg(format!("--port={}", address.port()))
            .arg(format!("--socket={}", path("socket")))
            .arg(format!("--init-file={}", path("init.sql")))
            .stderr(File::create(path("log"))?)
            .spawn()?;
        let server = Self {
            process,
            directory,
            url: format!("mysql://root@{address}/shop"),
        };
        let log = server.directory.path().join("log");
        wait_until("MySQL is ready", || {
            let log = std::fs::read_to_string(&log)?;
            let is_ready = log.contains("ready for connections");
            Ok(is_ready.then_some(()).ok_or(log))
        })?;
        Ok(Some(server))
    }
}

impl Drop for MySql {
    fn drop(&mut self) {
        let _killed = self.process.kill();
        let _ended = self.process.wait();
    }
}

#[test]
fn a_stock_server_is_read_with_the_advice_of_its_errors() -> Result<()> {
    let database = or_skip!(
        MySql::start()?,
        "MySQL's server, or micromamba to install it"
    );
    let server = Server::start()?;
    let loader = Loader::new(server.client(), database.directory.path());
    for (sign, settings) in [(1, "session-setup=on"), (-1, "session-setup=off")] {
        let url = format!("{}?ssl-mode=REQUIRED&{settings}", database.url);
        let first = loader.load(&url, "carts", &[])?;
        ensure!(first["rows"] == 200, "{settings}: {first}");
        let again = loader.load(&url, "moved", &[])?;
        ensure!(again["already_loaded"] == true, "{settings}: {again}");
        let ordered = format!("SELECT 'q' AS phone, {sign} * n AS n FROM carts ORDER BY n DESC");
        let all = loader.load(&url, &ordered, &[])?;
        ensure!(all["rows"] == 200, "{settings}: {all}");
        let last = if sign > 0 { 1 } else { -200 };
        loader.check_rows(&[&format!("items IS NULL AND n = {last}")])?;
    }
    loader.check_rows(&["length(items) > 300000"])?;

    let refused = loader.load(&database.url, "carts", &[]).err();
    let advice = refused.context("the certificate was trusted")?.to_string();
    let verified = "ssl-mode=VERIFY_CA&ssl-ca=FILE";
    ensure!(
        advice.contains(verified) && advice.contains("ssl-mode=REQUIRED"),
        "{advice}"
    );
    let followed = verified.replace("FILE", "data/ca.pem");
    let cases = [(followed.as_str(), ""), ("ssl-ca=data/ca.pem", verified)];
    loader.check_settings(&database.url, &cases)
}
