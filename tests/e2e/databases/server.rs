//! A temporary PostgreSQL server.

use std::net::SocketAddr;

use anyhow::Result;
use tagma_tests::harness::free_address;

use super::programs::Installation;

const INSTALL: &str = "echo secret >password
    initdb -D data --pwfile password -U shop --auth=scram-sha-256 --no-locale -E UTF8 --no-sync";

#[derive(Debug)]
pub(crate) struct Postgres {
    pub(super) installation: Installation,
    address: SocketAddr,
}

impl Postgres {
    /// For the `skipped:` line.
    pub(crate) const NEEDS: &str = "PostgreSQL's server, or apt-get or micromamba to fetch a copy";

    /// Starts a server with an empty database; `None` if the machine cannot have one.
    pub(crate) fn start() -> Result<Option<Self>> {
        Self::start_with("", "")
    }

    /// Also runs the script `setup` after `initdb`, and passes `flags` to the server.
    pub(super) fn start_with(setup: &str, flags: &str) -> Result<Option<Self>> {
        let Some(mut installation) = Installation::find("postgres")? else {
            return Ok(None);
        };
        installation.run(&format!("{INSTALL}\n{setup}"), &[])?;
        let address = free_address()?;
        let port = address.port();
        installation.start(&format!(
            "postgres -D data -h 127.0.0.1 -p {port} -k \"$PWD\" -F {flags}"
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
        format!("postgres://shop:secret@{}/postgres", self.address)
    }

    /// Runs statements, and returns their rows.
    pub(crate) fn run(&self, statements: &str) -> Result<String> {
        self.run_at(&self.url(), statements)
    }

    pub(super) fn run_at(&self, url: &str, statements: &str) -> Result<String> {
        let psql = "psql \"$1\" -XAtq -F '\t' -v ON_ERROR_STOP=1 -c \"$2\"";
        self.installation.run(psql, &[url, statements])
    }
}
