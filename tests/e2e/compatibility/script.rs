//! Runs the scripts of a fixture: one `tagma` command or one `@` directive per line.
//!
//! Released fixtures depend on this syntax, so it is only ever extended.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, anyhow, bail, ensure};
use serde_json::{Value, json};
use tagma_tests::harness::{Server, binary, free_address, wait_until};

use super::fixture::{Origin, Response};
use super::services::Services;
use super::variables::Variables;
use super::{http, stored_names, stream};

/// Optional: flags for every start of the server.
const SERVER_FLAGS: &str = "server.txt";
/// Optional: the token that steps use unless they name another.
const ADMIN_TOKEN: &str = "admin-token.txt";

/// A server, and the directory that relative paths in a script refer to.
pub(super) struct ScriptRunner<'a> {
    pub(super) server: Server,
    pub(super) variables: Variables,
    /// Dropped after the server, which must not call a fixed port that another replay holds.
    pub(super) services: Services,
    work: &'a Path,
    origin: Origin,
    flags: Vec<String>,
    /// The delivery objects that existed before the server started.
    old_objects: BTreeSet<PathBuf>,
}

impl<'a> ScriptRunner<'a> {
    /// Starts a server, and the doubles of the services that it may call.
    pub(super) fn start(work: &'a Path, origin: Origin, first_flags: &[&str]) -> Result<Self> {
        let mut variables = Variables::load(work)?;
        let services = Services::start(work, &mut variables)?;
        variables.set("WORK", work.to_string_lossy().into_owned());
        variables.set("HTTP", free_address()?.to_string());
        let optional = |name| fs::read_to_string(work.join(name)).ok();
        let flags = variables.expand_words(&optional(SERVER_FLAGS).unwrap_or_default())?;
        let token = optional(ADMIN_TOKEN);
        let mut old_objects = BTreeSet::new();
        let server = Server::start_configured(
            &concat(&flags, first_flags),
            Services::secrets(),
            token.as_deref().map(str::trim),
            |data| {
                origin.prepare(work, data)?;
                old_objects = stored_names::delivery_objects(data);
                Ok(())
            },
        )?;
        Ok(Self {
            server,
            variables,
            services,
            work,
            origin,
            flags,
            old_objects,
        })
    }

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
        let words = self.variables.expand_words(step)?;
        let output = self.modify(&concat(&words, &[]));
        output.with_context(|| format!("`{step}`"))
    }

    /// Handles the directives that precede another step.
    fn modify(&mut self, words: &[&str]) -> Result<Value> {
        match words {
            ["@opened", step @ ..] => self.modify(step),
            ["@restored", step @ ..] => {
                if self.origin == Origin::Backup {
                    self.modify(step)?;
                }
                Ok(Value::Null)
            }
            ["@only", pointer, step @ ..] => {
                let output = self.modify(step)?;
                let part = output.pointer(pointer).cloned();
                part.with_context(|| format!("no {pointer} in {output}"))
            }
            ["@varies", keys, step @ ..] => {
                let mut output = self.modify(step)?;
                keys.split(',').for_each(|key| mask(&mut output, key));
                Ok(output)
            }
            ["@without", keys, step @ ..] => {
                let mut output = self.modify(step)?;
                keys.split(',').for_each(|key| remove(&mut output, key));
                Ok(output)
            }
            ["@set", name, step @ ..] => {
                let value = text(&self.modify(step)?);
                self.variables.set(name, value);
                Ok(Value::Null)
            }
            ["@await", pointer, expected, step @ ..] => wait_until("the value appears", || {
                let output = self.modify(step)?;
                let is_there = output.pointer(pointer).map(text).as_deref() == Some(*expected);
                let why_not = output.to_string();
                Ok(is_there.then_some(output).ok_or(why_not))
            }),
            _ => self.dispatch(words),
        }
    }

    fn dispatch(&mut self, words: &[&str]) -> Result<Value> {
        let succeeded =
            |result: Result<Value, Value>| result.map_err(|failure| anyhow!("failed: {failure}"));
        match words {
            // On a busy machine, a query can return before the checks of its event have ended.
            ["tagma", arguments @ ..] => wait_until("the event is checked", || {
                let output = succeeded(self.tagma(arguments, Stdio::null())?)?;
                let warnings = output["warnings"].to_string();
                let is_checked = !warnings.contains("repeat the request later");
                Ok(is_checked.then_some(output).ok_or(warnings))
            }),
            ["@input", name, "tagma", arguments @ ..] => {
                succeeded(self.tagma(arguments, File::open(self.work.join(name))?.into())?)
            }
            ["@fails", "tagma", arguments @ ..] => match self.tagma(arguments, Stdio::null())? {
                Ok(output) => bail!("succeeded: {output}"),
                Err(failure) => Ok(failure),
            },
            ["@until", "tagma", arguments @ ..] => wait_until("the command succeeds", || {
                let result = self.tagma(arguments, Stdio::null())?;
                Ok(result.map(|_| Value::Null).map_err(|why| why.to_string()))
            }),
            ["@file", name] => {
                let text = fs::read_to_string(self.work.join(name))?;
                Ok(text.lines().collect())
            }
            ["@stream", arguments @ ..] => stream::write(self.server.client(), arguments),
            ["@text", word] => Ok(json!(word)),
            ["@expand", template, name] => {
                let text = fs::read_to_string(self.work.join(template))?;
                fs::write(self.work.join(name), self.variables.expand(&text)?)?;
                Ok(Value::Null)
            }
            ["@post", path, body] => {
                let address = self.variables.expand("${HTTP}")?;
                http::post(&address, self.server.client().token(), path, body)
            }
            ["@webhook", connector, body] => {
                http::webhook(&self.variables.expand("${HTTP}")?, connector, body)
            }
            ["@click", link] => http::click(&self.variables.expand("${HTTP}")?, link),
            ["@objects", url] => self.services.list_objects(url),
            ["@object", url] => self.services.read_object(url),
            ["@upload", names @ ..] => self.services.upload(self.work, names),
            ["@reject", addresses @ ..] => Ok(self.services.reject(addresses)),
            ["@received"] => Ok(self.services.take_received()),
            ["@names", backup] => {
                let objects = stored_names::delivery_objects(&self.server.data());
                stored_names::written(self.work, backup, &(&objects - &self.old_objects))
            }
            ["@restart", flags @ ..] => {
                self.server.set_flags(&concat(&self.flags, flags));
                self.server.restart().map(|()| Value::Null)
            }
            ["@idle"] => self.wait_for_status("the server is idle", is_idle),
            ["@flushed"] => self.wait_for_flush(),
            _ => bail!("neither a command nor a directive"),
        }
    }

    /// The JSON output of a command, or its exit code and JSON error.
    fn tagma(&self, arguments: &[&str], input: Stdio) -> Result<Result<Value, Value>> {
        let token = self.server.client().token();
        // Two steps of v1 are the first to read its live tags for a past day, which needs a run.
        if let ["members", _, _, "people.csv", .., read, "--as-of", day]
        | ["sql", read, "--as-of", day] = *arguments
            && read.contains("event_count")
            && read.contains("last_item")
        {
            let run = ["tag", "run", "event_count", "last_item", "--as-of", day];
            self.server.client().ask(&run)?;
        }
        // The recorded values are those of the last tag run. A refresh would use the real date.
        let may_refresh =
            arguments.contains(&"--as-of") && !matches!(arguments, ["tag" | "segment", ..]);
        let output = Command::new(std::path::absolute(binary()?)?)
            .args(upgraded(arguments))
            .args(may_refresh.then_some("--no-wait"))
            .args(["--endpoint", self.server.client().endpoint()])
            .args(["--output", "json", "--request-timeout", "200s"])
            .env_remove("TAGMA_FAILPOINTS")
            .envs(token.map(|token| ("TAGMA_TOKEN", token)))
            .env("XDG_CONFIG_HOME", self.work)
            .current_dir(self.work)
            .stdin(input)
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

/// A released command after its upgrade step, so that a fixture still checks its stored data.
fn upgraded<'a>(arguments: &[&'a str]) -> Vec<&'a str> {
    match *arguments {
        [
            kind @ ("segment" | "template" | "campaign" | "channel" | "connector"),
            "delete",
            name,
        ] => vec!["delete", kind, name],
        [kind @ ("template" | "dashboard"), "list"] => vec!["get", kind],
        _ => arguments.to_vec(),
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

fn concat<'a>(first: &'a [String], rest: &[&'a str]) -> Vec<&'a str> {
    let first = first.iter().map(String::as_str);
    first.chain(rest.iter().copied()).collect()
}

/// A string without its quotes, or any other value as JSON.
fn text(value: &Value) -> String {
    let string = value.as_str();
    string.map_or_else(|| value.to_string(), str::to_owned)
}

/// Removes `key` at any depth.
fn remove(value: &mut Value, key: &str) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| remove(item, key)),
        Value::Object(object) => {
            object.retain(|name, _| name.as_str() != key);
            object.values_mut().for_each(|inner| remove(inner, key));
        }
        _ => {}
    }
}

/// Replaces the values of `key`, at any depth, with a placeholder.
fn mask(value: &mut Value, key: &str) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| mask(item, key)),
        Value::Object(object) => {
            if let Some(found) = object.get_mut(key) {
                *found = json!("*");
            }
            object.values_mut().for_each(|inner| mask(inner, key));
        }
        _ => {}
    }
}
