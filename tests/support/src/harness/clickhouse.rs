//! ClickHouse for a second opinion: a process of its own that answers SQL out of memory.

use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};

/// Speaks for it; says in its head how.
const SCRIPT: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../xtask/peers/clickhouse.py"
);

/// A running ClickHouse; ends when dropped.
#[derive(Debug)]
pub struct ClickHouse {
    child: Child,
    questions: ChildStdin,
    answers: Lines<BufReader<ChildStdout>>,
}

impl ClickHouse {
    /// What a machine lacks on which it cannot be started, for the `skipped:` line.
    pub const NEEDS: &str = "python3 with venv and pip";

    /// Starts it; the first time on a machine installs it. `None` where that has no Python.
    ///
    /// # Errors
    /// It cannot be installed, or does not start.
    pub fn start() -> Result<Option<Self>> {
        let mut command = Command::new("python3");
        command
            .arg(SCRIPT)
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
                // The script's word for a machine without environments.
                Some(3) => Ok(None),
                code => bail!("{SCRIPT} ended with {code:?}"),
            };
        }
        Ok(Some(Self {
            child,
            questions,
            answers,
        }))
    }

    /// The answer to a statement: lines of fields between tabs.
    ///
    /// # Errors
    /// ClickHouse refuses it, or has ended.
    pub fn ask(&mut self, sql: &str) -> Result<String> {
        writeln!(self.questions, "{}", json!({ "sql": sql }))?;
        let line = self.answers.next().context("ClickHouse has ended")??;
        let answer: Value = serde_json::from_str(&line)?;
        match answer["text"].as_str() {
            Some(text) => Ok(text.to_owned()),
            None => bail!("{}: {sql}", answer["error"]),
        }
    }
}

impl Drop for ClickHouse {
    fn drop(&mut self) {
        let _ended_already = self.child.kill();
        let _reaped = self.child.wait();
    }
}
