//! A reference implementation in its own process: ClickHouse, DuckDB, or Python's model libraries.

use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};

/// The directory of the Python scripts that run the peers. `clickhouse.py` describes the protocol.
const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../xtask/peers");

/// A running reference implementation. Dropping it kills the process.
#[derive(Debug)]
pub struct Peer {
    child: Child,
    questions: ChildStdin,
    answers: Lines<BufReader<ChildStdout>>,
}

impl Peer {
    /// What a machine needs to run a peer, for the message of a test that is skipped.
    pub const NEEDS: &str = "python3 with venv and pip";

    /// Starts ClickHouse, installing it on first use. `None` if the machine has no usable Python.
    ///
    /// # Errors
    /// It cannot be installed, or does not start.
    pub fn clickhouse() -> Result<Option<Self>> {
        Self::start("clickhouse.py")
    }

    /// Starts DuckDB, like [`Self::clickhouse`].
    ///
    /// # Errors
    /// It cannot be installed, or does not start.
    pub fn duckdb() -> Result<Option<Self>> {
        Self::start("duckdb_peer.py")
    }

    /// Starts a peer that generates SQL queries with DuckDB's results for them. Query it with
    /// [`Self::call`].
    ///
    /// # Errors
    /// DuckDB cannot be installed, or does not start.
    pub fn generated_sql() -> Result<Option<Self>> {
        Self::start("sql_peer.py")
    }

    /// Starts the Python reference implementations of the prediction models, like
    /// [`Self::clickhouse`]. Query them with [`Self::call`].
    ///
    /// # Errors
    /// They cannot be installed, or do not start.
    pub fn predictions() -> Result<Option<Self>> {
        Self::start("prediction_peer.py")
    }

    fn start(script: &str) -> Result<Option<Self>> {
        let mut command = Command::new("python3");
        command
            .arg(format!("{SCRIPTS}/{script}"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        let Ok(mut child) = command.spawn() else {
            return Ok(None);
        };
        let questions = child.stdin.take().context("no way in")?;
        let answers = child.stdout.take().context("no way out")?;
        let mut answers = BufReader::new(answers).lines();
        if answers.next().is_none() {
            return match child.wait()?.code() {
                // The script exits with 3 if Python cannot create virtual environments.
                Some(3) => Ok(None),
                code => bail!("{script} ended with {code:?}"),
            };
        }
        Ok(Some(Self {
            child,
            questions,
            answers,
        }))
    }

    /// Runs a statement, and returns its result as tab-separated lines.
    ///
    /// # Errors
    /// The peer rejects it, or has ended.
    pub fn ask(&mut self, sql: &str) -> Result<String> {
        let answer = self.call(&json!({ "sql": sql }))?;
        match answer["text"].as_str() {
            Some(text) => Ok(text.to_owned()),
            None => bail!("{}: {sql}", answer["error"]),
        }
    }

    /// Sends one line of JSON, and returns the parsed response line.
    ///
    /// # Errors
    /// The peer has ended.
    pub fn call(&mut self, request: &Value) -> Result<Value> {
        self.questions
            .write_all(format!("{request}\n").as_bytes())?;
        let line = self.answers.next().context("the peer has ended")??;
        Ok(serde_json::from_str(&line)?)
    }
}

impl Drop for Peer {
    fn drop(&mut self) {
        let _ended_already = self.child.kill();
        let _reaped = self.child.wait();
    }
}
