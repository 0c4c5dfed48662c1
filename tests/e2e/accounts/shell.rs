//! Runs client commands as one user of a machine, with their own saved login.

use std::{
    fs,
    io::Write,
    path::PathBuf,
    process::{Command, Output, Stdio},
};

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Server, binary, wait_until};
use tempfile::TempDir;

pub(crate) const PASSWORD: &str = "correct horse battery";

pub(crate) struct Shell {
    endpoint: String,
    token: Option<String>,
    config: TempDir,
}

impl Shell {
    /// A user who has not logged in.
    pub(crate) fn new(endpoint: &str) -> Result<Self> {
        Ok(Self {
            endpoint: endpoint.to_owned(),
            token: None,
            config: TempDir::new()?,
        })
    }

    /// Another user of the same endpoint, with `TAGMA_TOKEN` set.
    pub(crate) fn with_token(&self, token: &str) -> Result<Self> {
        let token = Some(token.to_owned());
        Ok(Self {
            token,
            ..Self::new(&self.endpoint)?
        })
    }

    /// Another user of the same endpoint, who logs in as soon as the server is up.
    pub(crate) fn logged_in(&self, user: &str, password: &str) -> Result<Self> {
        let shell = Self::new(&self.endpoint)?;
        shell.ok_with(&format!("login {user} --password-stdin"), password)?;
        Ok(shell)
    }

    pub(super) fn endpoint(&self) -> &str {
        &self.endpoint
    }

    pub(super) fn credentials(&self) -> PathBuf {
        self.config.path().join("tagma/credentials.json")
    }

    pub(super) fn saved_token(&self) -> Result<String> {
        let saved: Value = serde_json::from_slice(&fs::read(self.credentials())?)?;
        text(&saved[&self.endpoint])
    }

    /// Runs a command line, which is split at spaces.
    pub(super) fn run(&self, line: &str, input: &str) -> Result<Output> {
        let mut child = Command::new(binary()?)
            .args(line.split(' '))
            .args(["--endpoint", &self.endpoint, "--output", "json"])
            .args(["--request-timeout", "200s"])
            .env("XDG_CONFIG_HOME", self.config.path())
            .env("TAGMA_TOKEN", self.token.as_deref().unwrap_or_default())
            .env_remove("TAGMA_TOKEN_FILE")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()?;
        // A command that needs no input may have ended already.
        let _written = writeln!(child.stdin.take().context("no stdin")?, "{input}");
        Ok(child.wait_with_output()?)
    }

    pub(crate) fn ok(&self, line: &str) -> Result<Value> {
        self.ok_with(line, PASSWORD)
    }

    pub(super) fn ok_with(&self, line: &str, input: &str) -> Result<Value> {
        let output = self.run(line, input)?;
        let error = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "tagma {line}: {error}");
        Ok(serde_json::from_slice(&output.stdout)?)
    }

    /// Expects a failure whose kind or message contains `expected`.
    pub(crate) fn fails(&self, line: &str, expected: &str) -> Result<()> {
        self.fails_with(line, PASSWORD, expected)
    }

    pub(super) fn fails_with(&self, line: &str, input: &str, expected: &str) -> Result<()> {
        let output = self.run(line, input)?;
        let error = String::from_utf8_lossy(&output.stderr);
        let is_expected = !output.status.success() && error.contains(expected);
        ensure!(
            is_expected,
            "tagma {line}: expected `{expected}`, got `{error}`"
        );
        Ok(())
    }

    /// Runs `tagma token create`; returns the ID and the secret.
    pub(crate) fn create_token(&self, arguments: &str) -> Result<(String, String)> {
        let created = self.ok(&format!("token create {arguments}"))?;
        Ok((text(&created["token"]["id"])?, text(&created["secret"])?))
    }
}

pub(super) fn text(value: &Value) -> Result<String> {
    let text = value
        .as_str()
        .with_context(|| format!("not a string: {value}"))?;
    Ok(text.to_owned())
}

/// One field of each element of a JSON array.
pub(super) fn column(rows: &Value, field: &str) -> Result<Vec<String>> {
    let rows = rows.as_array().context("not an array")?;
    rows.iter().map(|row| text(&row[field])).collect()
}

/// Starts `tagma up --auth`; returns it with the generated password of `admin`.
pub(crate) fn start(flags: &[&str]) -> Result<(Server, String)> {
    let flags = [&["--auth", "--shards", "1"], flags].concat();
    let mut server = Server::launch_with(&flags, None)?;
    let password = wait_until("the admin's password is printed", || {
        server.process().check_running()?;
        let log = server.process().log();
        let rest = log.split_once("`admin` is: ").map(|(_, rest)| rest);
        let password = rest.and_then(|rest| rest.split_once('\n'));
        Ok(password
            .map(|(password, _)| password.to_owned())
            .ok_or(log.clone()))
    })?;
    Ok((server, password))
}
