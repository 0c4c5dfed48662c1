//! A server with a table of orders, and the few questions that tests of tags ask it.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Client, Server};

const ORDERS: &str = "
identifier: phone
normalize: none
---
table: orders
kind: events
time: at
identifiers: {phone: phone}
columns: {at: date, item: text, amount: int}
";

pub(super) struct Shop {
    pub(super) server: Server,
    files: u32,
}

impl Shop {
    pub(super) fn start(tags: &str) -> Result<Self> {
        Self::over(Server::start_with(&["--shards", "3"])?, tags)
    }

    pub(super) fn over(server: Server, tags: &str) -> Result<Self> {
        let mut shop = Self { server, files: 0 };
        shop.apply(ORDERS)?;
        if !tags.is_empty() {
            shop.apply(tags)?;
        }
        Ok(shop)
    }

    pub(super) fn client(&self) -> &Client {
        self.server.client()
    }

    pub(super) fn apply(&mut self, documents: &str) -> Result<Value> {
        let path = self.file("yaml", documents)?;
        self.client().ask(&["apply", "-f", &path])
    }

    /// Rows `phone,at,item,amount`.
    pub(super) fn sell(&mut self, rows: &[String]) -> Result<()> {
        let text = format!("phone,at,item,amount\n{}\n", rows.join("\n"));
        let path = self.file("csv", &text)?;
        self.client().ask(&["load", &path, "--table", "orders"])?;
        Ok(())
    }

    fn file(&mut self, extension: &str, text: &str) -> Result<String> {
        self.files += 1;
        let name = format!("{}.{extension}", self.files);
        self.server.file(&name, text)
    }

    pub(super) fn oneid(&self, phone: &str) -> Result<i64> {
        let name = format!("phone:{phone}");
        let resolved = self.client().ask(&["identity", "resolve", &name])?;
        resolved["oneid"].as_i64().context("no OneID")
    }

    pub(super) fn show(&self, tag: &str) -> Result<Value> {
        self.client().ask(&["tag", "show", tag])
    }

    /// Files of all runs of tags.
    pub(super) fn stored(&self) -> Result<usize> {
        files(&self.server.data().join("objects/tag"))
    }

    /// Runs tags of which some are not taken, and checks that the command says so.
    pub(super) fn run_not_taken(&self, tags: &[&str], failed: &str) -> Result<()> {
        let arguments = [&["tag", "run"], tags].concat();
        let Err(error) = self.client().ask(&arguments) else {
            anyhow::bail!("{tags:?} were all taken");
        };
        let told = format!("the new values of {failed} were not published");
        ensure!(error.to_string().contains(&told), "{error}");
        Ok(())
    }
}

/// Files below a folder, which may vanish meanwhile.
pub(crate) fn files(folder: &Path) -> Result<usize> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(0),
        entries => entries?,
    };
    let mut count = 0;
    for entry in entries {
        let entry = entry?;
        count += match entry.file_type()?.is_dir() {
            true => files(&entry.path())?,
            false => 1,
        };
    }
    Ok(count)
}
