//! Commands of `tagma` against a server, answered as JSON.

use std::fs;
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
    /// Added to every command.
    flags: &'static [&'static str],
    interrupt: Interrupt,
}

impl Client {
    /// Commands run in `folder`, so that file names are as a user would write them.
    pub(crate) fn new(program: &Path, endpoint: &str, folder: &Path) -> Self {
        Self {
            program: program.to_owned(),
            endpoint: endpoint.to_owned(),
            folder: folder.to_owned(),
            flags: &[],
            interrupt: Interrupt::default(),
        }
    }

    /// Adds `flags`, such as credentials, to every command.
    pub(crate) fn with_flags(mut self, flags: &'static [&'static str]) -> Self {
        self.flags = flags;
        self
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
        let status = self
            .command(arguments)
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
        let output = self
            .command(arguments)
            .args(["--output", "json"])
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

    /// Whether the server responds to a count.
    pub(crate) fn is_ready(&self) -> bool {
        let count = ["count", "TRUE", "--request-timeout", "2s"];
        self.ask_quietly(&count).is_ok()
    }

    /// Applies YAML documents, by way of a file in the client's directory.
    pub(crate) fn apply(&self, documents: &str) -> Result<()> {
        fs::write(self.folder.join("documents.yaml"), documents)?;
        self.ask_quietly(&["apply", "-f", "documents.yaml"])
            .map(drop)
    }

    /// Loads a file or a directory, and returns the response.
    pub(crate) fn load(&self, path: &Path, flags: &[&str]) -> Result<Value> {
        self.ask_quietly(&[&["load", utf8(path)?], flags].concat())
    }

    /// The number of people who match `expr`.
    pub(crate) fn count(&self, expr: &str) -> Result<u64> {
        number(&self.ask_quietly(&["count", expr])?, &["count"])
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command
            .args(arguments)
            .args(self.flags)
            .args(["--endpoint", &self.endpoint])
            .current_dir(&self.folder)
            .stdin(Stdio::null());
        command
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

/// A number that may have a fraction.
pub(crate) fn decimal(response: &Value, field: &str) -> Result<f64> {
    let value = response[field].as_f64();
    value.with_context(|| format!("no `{field}` in the response {response}"))
}

/// The entries of a list.
pub(crate) fn list<'a>(response: &'a Value, field: &str) -> Result<&'a Vec<Value>> {
    let entries = response[field].as_array();
    entries.with_context(|| format!("the response has no `{field}`"))
}

/// A path as an argument of a command.
pub(crate) fn utf8(path: &Path) -> Result<&str> {
    path.to_str().context("the path is not valid UTF-8")
}
