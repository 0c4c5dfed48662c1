//! ClickHouse as a child process that answers SQL; `xtask/peers/clickhouse.py` speaks for it.

use std::io::{BufRead, BufReader, Lines, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};

use crate::cargo::Workspace;

const SCRIPT: &str = "xtask/peers/clickhouse.py";

/// A running ClickHouse; killed when dropped.
pub(super) struct ClickHouse {
    child: Child,
    questions: ChildStdin,
    answers: Lines<BufReader<ChildStdout>>,
    version: String,
}

impl ClickHouse {
    /// Starts it over a new `folder`; the first time on a machine installs it.
    pub(super) fn start(workspace: &Workspace, folder: &Path) -> Result<Self> {
        let mut child = Command::new("python3")
            .arg(workspace.root().join(SCRIPT))
            .arg(folder)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .context("cannot start python3, which is needed to run ClickHouse")?;
        let questions = child
            .stdin
            .take()
            .context("the ClickHouse process has no stdin")?;
        let answers = child
            .stdout
            .take()
            .context("the ClickHouse process has no stdout")?;
        let mut peer = Self {
            child,
            questions,
            answers: BufReader::new(answers).lines(),
            version: String::new(),
        };
        let greeting = peer.answer().with_context(|| {
            format!("cannot start ClickHouse; {SCRIPT} needs python3 with venv and pip")
        })?;
        let version = greeting["version"].as_str().unwrap_or("(unknown version)");
        version.clone_into(&mut peer.version);
        Ok(peer)
    }

    /// What it says of itself.
    pub(super) fn version(&self) -> &str {
        &self.version
    }

    /// Milliseconds that a statement took, and its answer: lines of fields between tabs.
    pub(super) fn ask(&mut self, sql: &str) -> Result<(f64, String)> {
        writeln!(self.questions, "{}", json!({ "sql": sql }))?;
        let answer = self.answer()?;
        match (answer["ms"].as_f64(), answer["text"].as_str()) {
            (Some(milliseconds), Some(text)) => Ok((milliseconds, text.to_owned())),
            _ => bail!("{}: {sql}", answer["error"]),
        }
    }

    fn answer(&mut self) -> Result<Value> {
        let line = self
            .answers
            .next()
            .context("ClickHouse exited unexpectedly")??;
        serde_json::from_str(&line)
            .with_context(|| format!("invalid JSON from ClickHouse: `{line}`"))
    }
}

impl Drop for ClickHouse {
    fn drop(&mut self) {
        let _ended_already = self.child.kill();
        let _reaped = self.child.wait();
    }
}
