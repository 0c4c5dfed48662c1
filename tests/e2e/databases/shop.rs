//! A source database and a server whose connectors read it.

use std::fs;

use anyhow::{Context, Result};
use serde_json::Value;
use tagma_tests::harness::{Client, Server, write_file};
use tempfile::TempDir;

use super::{MariaDb, Postgres};

/// Runs statements, and returns their rows with tabs between the values.
type Statements<'a> = dyn Fn(&str) -> Result<String> + 'a;

pub(super) struct Shop<'a> {
    pub(super) database: &'a Statements<'a>,
    pub(super) is_postgres: bool,
    pub(super) server: Server,
    pub(super) client: Client,
    url: String,
    directory: TempDir,
}

impl<'a> Shop<'a> {
    /// Runs a test with MariaDB, and then with PostgreSQL.
    pub(super) fn with_each_database(test: &dyn Fn(&mut Shop<'_>) -> Result<()>) -> Result<()> {
        let postgres = or_skip!(Postgres::start()?, Postgres::NEEDS);
        let mariadb = or_skip!(MariaDb::start()?, MariaDb::NEEDS);
        test(&mut Shop::start(&mariadb.url(), &|sql| mariadb.run(sql))?).context("MariaDB")?;
        test(&mut Shop::start(&postgres.url(), &|sql| postgres.run(sql))?).context("PostgreSQL")
    }

    fn start(url: &str, database: &'a Statements<'a>) -> Result<Self> {
        let directory = tempfile::tempdir()?;
        fs::write(directory.path().join("password"), "secret")?;
        let secrets = format!("--channel-secret-dirs={}", directory.path().display());
        let server = Server::start_with(&["--channel-hosts=127.0.0.1", &secrets])?;
        Ok(Self {
            database,
            is_postgres: url.starts_with("postgres"),
            client: server.client().clone(),
            server,
            url: url.replace(":secret", ""),
            directory,
        })
    }

    /// Runs statements in the source, in which `DATETIME` is a timestamp without a time zone.
    pub(super) fn execute(&self, statements: &str) -> Result<String> {
        if self.is_postgres {
            return (self.database)(&statements.replace("DATETIME", "TIMESTAMP"));
        }
        (self.database)(statements)
    }

    pub(super) fn url_with_password(&self) -> String {
        self.url.replace('@', ":secret@")
    }

    /// Writes a file and returns its path.
    pub(super) fn file(&self, name: &str, text: &str) -> Result<String> {
        write_file(self.directory.path(), name, text)
    }

    /// The document of a connector that has the name of its table.
    pub(super) fn connector(&self, table: &str, settings: &str) -> String {
        format!(
            "---\nconnector: {table}\ntable: {table}\nschedule: '@yearly'\n\
             database: {{url: '{}', password: 'file:{}/password', {settings}}}\n",
            self.url,
            self.directory.path().display()
        )
    }

    pub(super) fn apply(&self, documents: &str) -> Result<Value> {
        let file = self.file("documents.yaml", documents)?;
        self.client.until_done(&["apply", "-f", &file])
    }

    /// `tagma connector run`.
    pub(super) fn run(&self, arguments: &[&str]) -> Result<Value> {
        let arguments = [&["connector", "run"], arguments].concat();
        self.client.until_done(&arguments)
    }

    /// The current result of a query that has the text column `line`, sorted.
    pub(super) fn lines(&self, sql: &str) -> Result<Vec<String>> {
        let count = self
            .client
            .until_done(&["count", "TRUE", "--linearizable"])?;
        let index = count["index"].to_string();
        let result = self.client.until_done(&["sql", sql, "--at", &index])?;
        let rows = result["rows"].as_array().context("no rows")?.iter();
        let lines = rows.map(|row| row["line"].as_str().map(str::to_owned));
        let mut lines: Vec<String> = lines.collect::<Option<_>>().context("no line")?;
        lines.sort();
        Ok(lines)
    }
}
