//! Runs `tagma load` for a database, and checks what arrived.

use std::{path::Path, process::Command};

use anyhow::{Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Client, binary};

/// A client with a home directory of its own, which is also its working directory.
pub(super) struct Loader<'a> {
    pub(super) client: &'a Client,
    pub(super) home: &'a Path,
}

impl<'a> Loader<'a> {
    pub(super) fn new(client: &'a Client, home: &'a Path) -> Self {
        Self { client, home }
    }

    /// Loads a query into the attribute table `members` with no variables but `variables`.
    pub(super) fn load(&self, url: &str, query: &str, variables: &[(&str, &str)]) -> Result<Value> {
        let output = Command::new(binary()?)
            .args(["load", url, "--query", query, "--table", "members"])
            .args(["--kind", "attributes", "--id", "phone", "--create"])
            .args(["--endpoint", self.client.endpoint(), "--output", "json"])
            .env_clear()
            .env("HOME", self.home)
            .envs(variables.iter().copied())
            .current_dir(self.home)
            .output()?;
        ensure!(output.status.success(), "{output:?}");
        Ok(serde_json::from_slice::<Value>(&output.stdout)?["loads"][0].take())
    }

    /// Loads one row with each set of URL parameters, and expects the error, or success for "".
    pub(super) fn check_settings(&self, url: &str, cases: &[(&str, &str)]) -> Result<()> {
        for (parameters, expected) in cases {
            let outcome = self.load(&format!("{url}?{parameters}"), ONE_ROW, &[]);
            let error = outcome.err().map(|e| e.to_string()).unwrap_or_default();
            let matches = error.contains(expected) && error.is_empty() == expected.is_empty();
            ensure!(
                matches,
                "{url}?{parameters}: expected `{expected}`, got `{error}`"
            );
        }
        Ok(())
    }

    /// Checks that each condition matches exactly one row of `members`.
    pub(super) fn check_rows(&self, conditions: &[&str]) -> Result<()> {
        for condition in conditions {
            let sql = format!("SELECT count(*) AS n FROM members WHERE {condition}");
            let count = self.client.ask(&["sql", &sql])?;
            let all = || self.client.ask(&["sql", "SELECT * FROM members"]);
            ensure!(count["rows"][0]["n"] == 1, "{condition}: {}", all()?);
        }
        Ok(())
    }

    /// Checks that `members` has a column of each type.
    pub(super) fn check_types(&self, types: &[&str]) -> Result<()> {
        let table = self.client.ask(&["table", "show", "members"])?.to_string();
        ensure!(types.iter().all(|own| table.contains(own)), "{table}");
        Ok(())
    }
}

/// A query for either database.
pub(super) const ONE_ROW: &str = "SELECT 'p' AS phone, 1 AS n";
