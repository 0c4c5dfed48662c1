//! A temporary MariaDB server. Sessions are in UTC, and the zone `SYSTEM` is Central Europe's.

use std::net::SocketAddr;

use anyhow::Result;
use tagma_tests::harness::free_address;

use super::programs::Installation;

const OPTIONS: &str = r#"--no-defaults --basedir="$(dirname "$(command -v mariadb)")/.." \
    --datadir="$PWD/data" --tmpdir="$PWD" --innodb-log-file-size=8M --skip-name-resolve \
    --innodb-flush-log-at-trx-commit=0 --innodb-use-native-aio=0"#;

const ACCOUNT: &str = "CREATE DATABASE shop CHARACTER SET utf8mb4;
CREATE USER shop IDENTIFIED BY 'secret';
GRANT ALL ON *.* TO shop WITH GRANT OPTION;";

#[derive(Debug)]
pub(crate) struct MariaDb {
    pub(super) installation: Installation,
    address: SocketAddr,
}

impl MariaDb {
    /// For the `skipped:` line.
    pub(crate) const NEEDS: &str = "MariaDB's server, or apt-get to fetch a copy";

    /// Starts a server with the empty database `shop`; `None` if the machine cannot have one.
    pub(crate) fn start() -> Result<Option<Self>> {
        Self::start_with("", "--skip-ssl")
    }

    /// Also runs the script `setup` first, and passes `flags` to the server.
    pub(super) fn start_with(setup: &str, flags: &str) -> Result<Option<Self>> {
        let Some(mut installation) = Installation::find("mariadb")? else {
            return Ok(None);
        };
        let install = format!("mariadb-install-db {OPTIONS} --skip-test-db; echo \"$1\" >init.sql");
        installation.run(&format!("{setup}\n{install}"), &[ACCOUNT])?;
        let address = free_address()?;
        installation.start(&format!(
            "env TZ=CET-1CEST,M3.5.0,M10.5.0/3 mariadbd {OPTIONS} --default-time-zone=+00:00 \
             --bind-address=127.0.0.1 --port={} --socket=\"$PWD/socket\" \
             --init-file=\"$PWD/init.sql\" {flags}",
            address.port()
        ))?;
        let server = Self {
            installation,
            address,
        };
        server.installation.wait(&|| server.run("SELECT 1"))?;
        Ok(Some(server))
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }

    /// The URL, with the password.
    pub(crate) fn url(&self) -> String {
        format!("mysql://shop:secret@{}/shop", self.address())
    }

    /// Runs statements, and returns their rows with tabs between the values.
    pub(crate) fn run(&self, statements: &str) -> Result<String> {
        let client = "mariadb --no-defaults --socket=socket --skip-ssl -ushop -psecret -BN \
                      --default-character-set=utf8mb4 shop -e \"$1\"";
        self.installation.run(client, &[statements])
    }
}
