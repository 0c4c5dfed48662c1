//! Runs `tagma` in a server's directory, for tests that load the same files in both ways.

use std::process::Command;

use anyhow::{Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Server, binary};

pub(super) struct Shell<'a> {
    pub(super) server: &'a Server,
    pub(super) token: Option<&'a str>,
}

impl<'a> Shell<'a> {
    pub(super) fn anonymous(server: &'a Server) -> Self {
        let token = None;
        Self { server, token }
    }

    pub(super) fn write(&self, name: &str, text: &str) -> Result<()> {
        self.server.file(name, text).map(drop)
    }

    /// The exit code, standard output and standard error.
    fn run(&self, arguments: &[&str]) -> Result<(Option<i32>, String, String)> {
        let output = Command::new(binary()?)
            .current_dir(self.server.folder())
            .args(arguments)
            .args(["--endpoint", self.server.client().endpoint()])
            .envs(self.token.map(|token| ("TAGMA_TOKEN", token)))
            .output()?;
        let (data, notes) = (
            String::from_utf8(output.stdout)?,
            String::from_utf8(output.stderr)?,
        );
        Ok((output.status.code(), data, notes))
    }

    /// The notes of a command line that must exit with `code`.
    pub(super) fn notes(&self, line: &str, code: i32) -> Result<String> {
        let (exited, _, notes) = self.run(&line.split(' ').collect::<Vec<_>>())?;
        ensure!(exited == Some(code), "{line}: {exited:?}: {notes}");
        Ok(notes)
    }

    /// Checks the exit code of a command line, and a part of its notes.
    pub(super) fn says(&self, line: &str, code: i32, expected: &str) -> Result<()> {
        let notes = self.notes(line, code)?;
        ensure!(notes.contains(expected), "{line}: {notes}");
        Ok(())
    }

    pub(super) fn json(&self, line: &str) -> Result<Value> {
        let arguments: Vec<&str> = line.split(' ').chain(["--output", "json"]).collect();
        let (exited, data, notes) = self.run(&arguments)?;
        ensure!(exited == Some(0), "{line}: {exited:?}: {notes}");
        Ok(serde_json::from_str(&data)?)
    }

    /// The number of rows in a table and the sum of `amount`, separated by a comma.
    pub(super) fn totals(&self, table: &str) -> Result<String> {
        let sql = format!("SELECT count(*), sum(amount) FROM {table}");
        let (exited, data, notes) = self.run(&["sql", &sql, "--output", "csv"])?;
        ensure!(exited == Some(0), "{sql}: {notes}");
        Ok(data.lines().last().unwrap_or_default().to_owned())
    }
}

/// A CSV file of orders, each of `amount`, from 50 customers, one every minute of a day.
pub(super) fn orders(numbers: std::ops::Range<u32>, amount: u32) -> String {
    let rows = numbers.map(|n| {
        let (customer, hour, minute) = (n % 50, n / 60, n % 60);
        format!("{n},c{customer},2026-03-01 {hour:02}:{minute:02}:00,{amount}\n")
    });
    "order_id,customer,paid_at,amount\n".to_owned() + &rows.collect::<String>()
}
