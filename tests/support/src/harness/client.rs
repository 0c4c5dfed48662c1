//! Runs the client commands of `tagma` and parses their JSON output.

use std::io::Read;
use std::process::{Child, Command, Output, Stdio};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use serde_json::Value;

use super::binary::binary;
use super::wait::{wait_for_value, wait_until};

/// The interval at which a running command is polled.
const PAUSE: Duration = Duration::from_millis(10);

/// Runs `tagma` client commands against an endpoint.
#[derive(Debug, Clone)]
pub struct Client {
    endpoint: String,
    timeout: String,
    token: Option<String>,
}

/// The error that a failed command reported.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refused {
    /// Exit code.
    pub code: i32,
    /// Kind of the error.
    pub kind: String,
    /// The error message.
    pub message: String,
}

impl Client {
    /// A client of the comma-separated coordinators in `endpoint`, with a request timeout of 200 s.
    pub fn new(endpoint: &str) -> Self {
        Self {
            endpoint: endpoint.to_owned(),
            timeout: "200s".to_owned(),
            token: None,
        }
    }

    /// The comma-separated URLs of its coordinators.
    pub fn endpoint(&self) -> &str {
        &self.endpoint
    }

    /// A copy with another request timeout, such as `2s`.
    #[must_use]
    pub fn with_timeout(&self, timeout: &str) -> Self {
        Self {
            timeout: timeout.to_owned(),
            ..self.clone()
        }
    }

    /// The same client with a token for a server that has `--auth`, or without one.
    #[must_use]
    pub fn with_token(&self, token: Option<&str>) -> Self {
        Self {
            token: token.map(str::to_owned),
            ..self.clone()
        }
    }

    /// The token that it sends.
    pub fn token(&self) -> Option<&str> {
        self.token.as_deref()
    }

    /// Runs a command that must succeed, and returns its output.
    ///
    /// # Errors
    /// The command fails, or its output is not JSON.
    pub fn ask(&self, arguments: &[&str]) -> Result<Value> {
        let output = self.spawn(arguments)?.wait_with_output()?;
        answer(arguments, &output)
    }

    /// As [`Client::ask`], for a command whose arguments are separated by single spaces.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub fn run(&self, command: &str) -> Result<Value> {
        self.ask(&words(command))
    }

    /// As [`Client::ask`], for a load in which every row of a file may be rejected.
    ///
    /// # Errors
    /// The command prints no report, or its exit code is wrong: 1 is expected if all rows of a file
    /// were rejected, and 0 otherwise.
    pub fn load_even_if_rejected(&self, arguments: &[&str]) -> Result<Value> {
        let output = self.spawn(arguments)?.wait_with_output()?;
        let report: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let mut loads = report["loads"].as_array().into_iter().flatten();
        if !loads.any(|load| load["rows"] == 0 && load["rejected"] != 0) {
            return answer(arguments, &output);
        }
        let status = output.status;
        ensure!(status.code() == Some(1), "tagma {arguments:?}: {status}");
        Ok(report)
    }

    /// Runs a command that must fail, and returns its error.
    ///
    /// # Errors
    /// The command succeeds, or its error is not JSON.
    pub fn refused(&self, arguments: &[&str]) -> Result<Refused> {
        match self.attempt(arguments)? {
            Ok(answer) => Err(anyhow!("{arguments:?} was done: {answer}")),
            Err(refused) => Ok(refused),
        }
    }

    /// Runs a command that must fail with a message that contains `expected`.
    ///
    /// # Errors
    /// The command succeeds, or fails with another message.
    pub fn fails_with(&self, arguments: &[&str], expected: &str) -> Result<()> {
        let error = self.refused(arguments)?;
        ensure!(
            error.message.contains(expected),
            "{arguments:?}: expected `{expected}` in {error:?}"
        );
        Ok(())
    }

    /// Runs a command that must fail with an error of this kind, such as `not_found`.
    ///
    /// # Errors
    /// The command succeeds, or fails with another kind of error.
    pub fn fails_as(&self, arguments: &[&str], kind: &str) -> Result<()> {
        let error = self.refused(arguments)?;
        ensure!(
            error.kind == kind,
            "{arguments:?}: expected the kind `{kind}` in {error:?}"
        );
        Ok(())
    }

    /// Runs a command that must print a plan as JSON and then fail, and returns its error.
    ///
    /// # Errors
    /// It succeeds, or its plan or its error is not JSON.
    pub fn refused_after_output(&self, arguments: &[&str]) -> Result<Refused> {
        let mut output = self.spawn(arguments)?.wait_with_output()?;
        ensure!(!output.status.success(), "{arguments:?} succeeded");
        let plan = serde_json::from_slice::<Value>(&std::mem::take(&mut output.stdout));
        plan.with_context(|| format!("{arguments:?} printed no plan"))?;
        refusal(arguments, &output)
    }

    /// Runs a command, and returns its output or the error that it reported.
    ///
    /// # Errors
    /// The command cannot be run, or prints something other than JSON.
    pub fn attempt(&self, arguments: &[&str]) -> Result<std::result::Result<Value, Refused>> {
        let output = self.spawn(arguments)?.wait_with_output()?;
        match output.status.success() {
            true => Ok(Ok(answer(arguments, &output)?)),
            false => Ok(Err(refusal(arguments, &output)?)),
        }
    }

    /// Retries a command until it succeeds, as long as its errors are transient.
    ///
    /// # Errors
    /// The command fails with another error, or the wait times out.
    pub fn until_done(&self, arguments: &[&str]) -> Result<Value> {
        wait_until(&format!("{arguments:?} is done"), || {
            match self.attempt(arguments)? {
                Ok(answer) => Ok(Ok(answer)),
                Err(refused) if refused.passes() => Ok(Err(refused.message)),
                Err(refused) => Err(anyhow!("tagma {arguments:?}: {refused:?}")),
            }
        })
    }

    /// As [`Client::ask`], but returns `None` if the command fails, or as soon as `lost` is true.
    ///
    /// # Errors
    /// `lost` fails, the command cannot be run, or its output is not JSON.
    pub fn try_ask(
        &self,
        arguments: &[&str],
        mut lost: impl FnMut() -> Result<bool>,
    ) -> Result<Option<Value>> {
        let mut child = self.spawn(arguments)?;
        while child.try_wait()?.is_none() {
            if lost()? {
                child.kill()?;
                child.wait()?;
                return Ok(None);
            }
            thread::park_timeout(PAUSE);
        }
        let mut text = String::new();
        let stdout = child.stdout.take().context("no standard output")?;
        { stdout }.read_to_string(&mut text)?;
        match child.wait()?.success() {
            true => Ok(Some(serde_json::from_str(&text)?)),
            false => Ok(None),
        }
    }

    /// The number of people who match a segment expression.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub fn count(&self, expr: &str) -> Result<u64> {
        count_of(&self.ask(&["count", expr])?)
    }

    /// The number of people who match a segment expression at a log index.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub fn count_at(&self, expr: &str, index: u64) -> Result<u64> {
        count_of(&self.ask(&["count", expr, "--at", &index.to_string()])?)
    }

    /// Waits until exactly `expected` people match a segment expression.
    ///
    /// # Errors
    /// A count fails, or the wait times out.
    pub fn wait_for_count(&self, expr: &str, expected: u64) -> Result<()> {
        let what = format!("{expected} people match `{expr}`");
        wait_for_value(&what, expected, || self.count(expr))
    }

    /// The rows of a SQL query, as an array of objects.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub fn rows(&self, sql: &str) -> Result<Value> {
        Ok(self.ask(&["sql", sql])?["rows"].take())
    }

    /// The output of `cluster status`.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub fn status(&self) -> Result<Value> {
        self.ask(&["cluster", "status"])
    }

    fn spawn(&self, arguments: &[&str]) -> Result<Child> {
        let mut command = Command::new(binary()?);
        command
            .args(arguments)
            .args(["--endpoint", &self.endpoint, "--output", "json"])
            .args(["--request-timeout", &self.timeout])
            .envs(self.token().map(|token| ("TAGMA_TOKEN", token)))
            .env_remove("TAGMA_FAILPOINTS")
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        command.spawn().context("cannot run the client")
    }
}

impl Refused {
    /// Whether the error is transient, so that a retry may succeed.
    pub fn passes(&self) -> bool {
        ["unavailable", "timeout", "not_leader"].contains(&self.kind.as_str())
    }
}

/// Splits a command into its arguments at every space. There is no quoting.
pub fn words(command: &str) -> Vec<&str> {
    command.split(' ').collect()
}

fn refusal(arguments: &[&str], output: &Output) -> Result<Refused> {
    let said = String::from_utf8_lossy(&output.stderr).into_owned();
    ensure!(output.stdout.is_empty(), "{arguments:?} wrote data, too");
    let json: Value = serde_json::from_str(&said)
        .with_context(|| format!("{arguments:?} failed without JSON: {said}"))?;
    let field = |name: &str| json["error"][name].as_str().map(str::to_owned);
    Ok(Refused {
        code: output.status.code().context("killed")?,
        kind: field("kind").context("no kind")?,
        message: field("message").context("no message")?,
    })
}

fn answer(arguments: &[&str], output: &Output) -> Result<Value> {
    let said = String::from_utf8_lossy(&output.stderr);
    if !output.status.success() {
        return Err(anyhow!("tagma {arguments:?}: {}: {said}", output.status));
    }
    let text = String::from_utf8_lossy(&output.stdout);
    serde_json::from_str(&text).with_context(|| format!("tagma {arguments:?}: no JSON: {text}"))
}

fn count_of(answer: &Value) -> Result<u64> {
    let count = answer["count"].as_u64();
    count.with_context(|| format!("no count in {answer}"))
}
