//! The budget for the machine code of the `dev` binary, a repeatable stand-in for its build time.

use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;

use crate::cargo::Workspace;
use crate::tidy::EXCEPTIONS_PATH;

#[derive(Deserialize)]
struct Settings {
    machine_code: Budget,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Budget {
    /// The parts whose sum is the budget.
    allowances: Vec<Allowance>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Allowance {
    megabytes: f64,
    reason: String,
}

/// Compares the binary that the tests have built with the budget in `xtask/tidy.toml`.
///
/// # Errors
/// It exceeds the budget, or cannot be measured.
pub(crate) fn check(workspace: &Workspace) -> Result<()> {
    if !cfg!(all(target_os = "linux", target_arch = "x86_64")) {
        println!("not measured: the budget is defined for x86-64 Linux");
        return Ok(());
    }
    let binary = workspace.target().join("debug/tagma");
    let output = Command::new("size").arg("-A").arg(binary).output();
    let output = output.context("cannot run `size`, which is part of binutils")?;
    let bytes = text_bytes(&String::from_utf8_lossy(&output.stdout))?;
    let settings = std::fs::read_to_string(workspace.root().join(EXCEPTIONS_PATH))?;
    println!("{}", compare(bytes, &settings)?);
    Ok(())
}

/// The size of the `.text` section in the output of `size -A`.
fn text_bytes(sections: &str) -> Result<u64> {
    let line = sections.lines().find(|line| line.starts_with(".text "));
    let bytes = line.and_then(|line| line.split_whitespace().nth(1)?.parse().ok());
    bytes.context("`size` reported no .text section")
}

fn compare(bytes: u64, settings: &str) -> Result<String> {
    let settings: Settings = toml::from_str(settings).context(EXCEPTIONS_PATH)?;
    let allowances = settings.machine_code.allowances;
    let has_reasons = allowances.iter().all(|one| !one.reason.trim().is_empty());
    ensure!(
        has_reasons,
        "an allowance in {EXCEPTIONS_PATH} has no reason"
    );
    let budget: f64 = allowances.iter().map(|one| one.megabytes).sum();
    let used = bytes as f64 / 1e6;
    let summary = format!("the binary has {used:.1} MB of machine code; the budget is {budget:.1}");
    ensure!(
        used <= budget,
        "{summary}. Reduce it (see \"Build time\" in CONTRIBUTING.md), \
         or add an allowance with its reason to {EXCEPTIONS_PATH}"
    );
    Ok(summary)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SETTINGS: &str = "[machine_code]\nallowances = [\n\
        { megabytes = 2, reason = \"base\" }, { megabytes = 0.5, reason = \"a feature\" }]";

    #[test]
    fn the_budget_is_the_sum_of_the_allowances() {
        assert!(compare(2_500_000, SETTINGS).is_ok());
        let error = compare(2_600_000, SETTINGS).expect_err("over the budget");
        assert!(error.to_string().contains("2.6 MB"), "{error}");
    }

    #[test]
    fn an_allowance_needs_a_reason() {
        assert!(compare(1, &SETTINGS.replace("a feature", " ")).is_err());
    }

    #[test]
    fn only_the_text_section_counts() {
        let sections = "section size addr\n.rodata 70 0\n.text 1234 4096\nTotal 1304\n";
        assert_eq!(text_bytes(sections).expect("found"), 1234);
        assert!(text_bytes("").is_err());
    }
}
