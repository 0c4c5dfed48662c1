//! Runs the scripts of a fixture: one `tagma` command or one `@` directive per line.
//!
//! Released fixtures depend on this syntax, so it is only ever extended.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Server, binary, wait_until};

use super::fixture::Response;
use super::stream;

/// A server, and the directory that relative paths in a script refer to.
pub(super) struct ScriptRunner<'a> {
    pub(super) server: &'a mut Server,
    pub(super) work: &'a Path,
}

impl ScriptRunner<'_> {
    /// Runs every line of a script in the working directory, except blank lines and comments.
    pub(super) fn run_script(&mut self, name: &str) -> Result<Vec<Response>> {
        let text = fs::read_to_string(self.work.join(name))?;
        let steps = text.lines().filter(|line| !line.is_empty());
        let mut responses = Vec::new();
        for step in steps.filter(|line| !line.starts_with('#')) {
            let (output, step) = (self.run_step(step)?, step.to_owned());
            responses.push(Response { step, output });
        }
        Ok(responses)
    }

    /// Runs one line and returns its output.
    pub(super) fn run_step(&mut self, step: &str) -> Result<Value> {
        let words = split_words(step);
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        self.dispatch(&words).with_context(|| format!("`{step}`"))
    }

    fn dispatch(&mut self, words: &[&str]) -> Result<Value> {
        match words {
            ["tagma", arguments @ ..] => match self.tagma(arguments)? {
                Ok(output) => Ok(output),
                Err(failure) => bail!("failed: {failure}"),
            },
            ["@fails", "tagma", arguments @ ..] => match self.tagma(arguments)? {
                Ok(output) => bail!("succeeded: {output}"),
                Err(failure) => Ok(failure),
            },
            ["@until", "tagma", arguments @ ..] => wait_until("the command succeeds", || {
                let result = self.tagma(arguments)?;
                Ok(result.map(|_| Value::Null).map_err(|why| why.to_string()))
            }),
            ["@file", name] => {
                let text = fs::read_to_string(self.work.join(name))?;
                Ok(text.lines().collect())
            }
            ["@stream", arguments @ ..] => stream::write(self.server.client(), arguments),
            ["@restart", flags @ ..] => {
                self.server.set_flags(flags);
                self.server.restart().map(|()| Value::Null)
            }
            ["@idle"] => self.wait_for_status("the server is idle", is_idle),
            ["@flushed"] => self.wait_for_flush(),
            _ => bail!("neither a command nor a directive"),
        }
    }

    /// The JSON output of a command, or its exit code and JSON error.
    fn tagma(&self, arguments: &[&str]) -> Result<Result<Value, Value>> {
        let output = Command::new(std::path::absolute(binary()?)?)
            .args(arguments)
            .args(["--endpoint", self.server.client().endpoint()])
            .args(["--output", "json", "--request-timeout", "60s"])
            .env_remove("TAGMA_FAILPOINTS")
            .current_dir(self.work)
            .stdin(Stdio::null())
            .output()?;
        let parse = |bytes: &[u8]| {
            let text = String::from_utf8_lossy(bytes);
            serde_json::from_str::<Value>(&text).with_context(|| format!("not JSON: {text}"))
        };
        if output.status.success() {
            return Ok(Ok(parse(&output.stdout)?));
        }
        let mut failure = json!({"exit": output.status.code(), "stderr": parse(&output.stderr)?});
        if !output.stdout.is_empty() {
            failure["stdout"] = parse(&output.stdout)?;
        }
        Ok(Err(failure))
    }

    /// Waits until the last load is flushed. That load must have rows in every shard.
    fn wait_for_flush(&self) -> Result<Value> {
        let loads = self.server.client().ask(&["load", "list"])?;
        let indexes = items(&loads["loads"]).filter_map(|load| load["last_index"].as_u64());
        let last = indexes.max();
        ensure!(last.is_some(), "no load in {loads}");
        self.wait_for_status("all shards are flushed", |status| {
            items(&status["shards"]).all(|shard| shard["flushed_index"].as_u64() >= last)
        })
    }

    fn wait_for_status(&self, what: &str, holds: impl Fn(&Value) -> bool) -> Result<Value> {
        wait_until(what, || {
            let status = self.server.client().status()?;
            let found = holds(&status).then_some(Value::Null);
            Ok(found.ok_or_else(|| status.to_string()))
        })
    }
}

/// The elements of a JSON array.
pub(super) fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

fn is_idle(status: &Value) -> bool {
    status["served_index"] == status["applied_index"]
        && status["pending_merges"] == 0
        && status["pending_unmerges"] == 0
}

/// Splits at spaces; double quotes enclose a whole word that has some.
fn split_words(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    for (number, part) in line.split('"').enumerate() {
        if number % 2 == 1 {
            words.push(part.to_owned());
        } else {
            words.extend(part.split_whitespace().map(str::to_owned));
        }
    }
    words
}
