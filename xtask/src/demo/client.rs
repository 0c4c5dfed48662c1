//! Commands of `tagma` against a server, answered as JSON.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;

use super::interrupt::Interrupt;

/// The program and the server that it asks.
pub(crate) struct Client {
    program: PathBuf,
    endpoint: String,
    folder: PathBuf,
    interrupt: Interrupt,
}

impl Client {
    /// Commands run in `folder`, so that file names are as a user would write them.
    pub(crate) fn new(program: &Path, endpoint: &str, folder: &Path) -> Self {
        Self {
            program: program.to_owned(),
            endpoint: endpoint.to_owned(),
            folder: folder.to_owned(),
            interrupt: Interrupt::default(),
        }
    }

    /// Commands are refused once somebody has asked to end.
    pub(crate) fn until(mut self, interrupt: &Interrupt) -> Self {
        self.interrupt = interrupt.clone();
        self
    }

    /// Shows the command, runs it, parses its JSON.
    pub(crate) fn ask(&self, arguments: &[&str]) -> Result<Value> {
        announce(arguments);
        self.ask_quietly(arguments)
    }

    /// Shows the command and its answer as a user sees them.
    pub(crate) fn show(&self, arguments: &[&str]) -> Result<()> {
        self.interrupt.check()?;
        announce(arguments);
        let status = Command::new(&self.program)
            .args(arguments)
            .args(["--endpoint", &self.endpoint])
            .current_dir(&self.folder)
            .stdin(Stdio::null())
            .status()
            .with_context(|| format!("cannot run {}", self.program.display()))?;
        ensure!(
            status.success(),
            "`tagma {}` failed ({status})",
            arguments.join(" ")
        );
        Ok(())
    }

    /// Runs the command, parses its JSON.
    pub(crate) fn ask_quietly(&self, arguments: &[&str]) -> Result<Value> {
        self.interrupt.check()?;
        let output = Command::new(&self.program)
            .args(arguments)
            .args(["--output", "json", "--endpoint", &self.endpoint])
            .current_dir(&self.folder)
            .stdin(Stdio::null())
            .output()
            .with_context(|| format!("cannot run {}", self.program.display()))?;
        if !output.status.success() {
            let told = String::from_utf8_lossy(&output.stderr);
            bail!(
                "`tagma {}` failed ({}): {}",
                arguments.join(" "),
                output.status,
                told.trim()
            );
        }
        serde_json::from_slice(&output.stdout).context("the output of `tagma` is not valid JSON")
    }
}

fn announce(arguments: &[&str]) {
    let shown: Vec<String> = arguments.iter().map(|word| quoted(word)).collect();
    println!("  $ tagma {}", shown.join(" "));
}

fn quoted(word: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./:,".contains(c);
    if word.chars().all(plain) {
        word.to_owned()
    } else {
        format!("\"{word}\"")
    }
}

/// A number at a path of keys; 0-based positions are digits.
pub(crate) fn number(answer: &Value, path: &[&str]) -> Result<u64> {
    let found = path
        .iter()
        .try_fold(answer, |value, key| match key.parse::<usize>() {
            Ok(position) => value.get(position),
            Err(_) => value.get(key),
        });
    let number = found.and_then(Value::as_u64);
    number.with_context(|| {
        format!(
            "expected a number at `{}` in the response {answer}",
            path.join(".")
        )
    })
}
