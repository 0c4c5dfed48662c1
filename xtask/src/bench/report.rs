//! Figures: collected, printed as a table, written as JSON, compared with their targets.

use std::collections::BTreeMap;

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};

use super::machine::{Machine, load_average};

/// Printed labels of secondary figures whose JSON keys are not self-explanatory. The keys are part
/// of the file format and do not change.
const LABELS: &[(&str, &str)] = &[
    ("answers, all of them right", "correct responses"),
    ("client's processor seconds", "client CPU seconds"),
    ("deaths", "workers killed"),
    ("processor microseconds a row", "CPU microseconds per row"),
    ("questions that failed", "failed queries"),
    (
        "rows acknowledged, each there once",
        "acknowledged rows (each stored exactly once)",
    ),
    ("rows loaded meanwhile", "rows loaded concurrently"),
    (
        "seconds of all files again",
        "seconds to load all files again",
    ),
    (
        "seconds of undoing the last file",
        "seconds to undo the last file",
    ),
    ("server's processor seconds", "server CPU seconds"),
    (
        "told late, s",
        "seconds from the time limit to the client's error",
    ),
];

/// A bound that a figure must keep.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Target {
    /// Greater is better.
    AtLeast(f64),
    /// Less is better.
    AtMost(f64),
}

/// One measured number.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Figure {
    /// What was done.
    pub(crate) what: String,
    /// What the number is: `rows/s, median of 3`.
    pub(crate) unit: String,
    /// The number.
    pub(crate) value: f64,
    /// What it must be.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) target: Option<Target>,
    /// Figures beside it, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) beside: BTreeMap<String, f64>,
}

/// All figures of a run.
#[derive(Debug, Serialize)]
pub(crate) struct Report {
    machine: Machine,
    figures: Vec<Figure>,
}

impl Target {
    fn is_kept(self, value: f64) -> bool {
        match self {
            Self::AtLeast(bound) => value >= bound,
            Self::AtMost(bound) => value <= bound,
        }
    }

    /// How many times better than the bound; below 1: worse.
    fn ratio(self, value: f64) -> f64 {
        match self {
            Self::AtLeast(bound) => value / bound,
            Self::AtMost(bound) => bound / value,
        }
    }
}

impl Figure {
    /// A number without a target.
    pub(crate) fn new(what: impl Into<String>, value: f64, unit: impl Into<String>) -> Self {
        Self {
            what: what.into(),
            unit: unit.into(),
            value,
            target: None,
            beside: BTreeMap::new(),
        }
    }

    /// Sets the target, if there is one.
    pub(crate) fn target(mut self, target: impl Into<Option<Target>>) -> Self {
        self.target = target.into();
        self
    }

    /// Adds a secondary figure. `name` is its JSON key, and its label unless `LABELS` has one.
    pub(crate) fn beside(mut self, name: &str, value: f64) -> Self {
        self.beside.insert(name.to_owned(), value);
        self
    }

    /// Adds the machine's load average as a secondary figure, where the system reports it.
    pub(crate) fn with_load_average(self) -> Self {
        match load_average() {
            Some(load) => self.beside("load average", load),
            None => self,
        }
    }

    fn is_missed(&self) -> bool {
        self.target
            .is_some_and(|target| !target.is_kept(self.value))
    }

    fn cells(&self) -> [String; 4] {
        let target = self.target.map(|target| match target {
            Target::AtLeast(bound) => format!(">= {}", number(bound)),
            Target::AtMost(bound) => format!("<= {}", number(bound)),
        });
        let ratio = self.target.map(|target| target.ratio(self.value));
        // Nothing is a multiple of 0.
        let ratio = ratio.filter(|ratio| ratio.is_finite());
        [
            self.what.clone(),
            format!("{} {}", number(self.value), self.unit),
            target.unwrap_or_default(),
            ratio
                .map(|ratio| format!("{ratio:.1} x"))
                .unwrap_or_default(),
        ]
    }
}

impl Report {
    pub(crate) fn new() -> Self {
        Self {
            machine: Machine::look(),
            figures: Vec::new(),
        }
    }

    /// Shows the figure at once and keeps it.
    pub(crate) fn add(&mut self, figure: Figure) {
        let [what, value, ..] = figure.cells();
        println!("  {what}: {value}");
        self.figures.push(figure);
    }

    /// All figures as a table.
    pub(crate) fn print(&self) {
        println!("\n{}", self.machine.describe());
        let heading = ["benchmark", "result", "target", "ratio"].map(str::to_owned);
        let rows: Vec<[String; 4]> = std::iter::once(heading)
            .chain(self.figures.iter().map(Figure::cells))
            .collect();
        let widths: [usize; 4] = std::array::from_fn(|column| {
            let widths = rows.iter().map(|row| row[column].chars().count());
            widths.max().unwrap_or(0)
        });
        println!();
        for row in &rows {
            let cells = row.iter().zip(widths);
            let line: Vec<String> = cells
                .map(|(cell, width)| format!("{cell:<width$}"))
                .collect();
            println!("{}", line.join("   ").trim_end());
        }
        for figure in self
            .figures
            .iter()
            .filter(|figure| !figure.beside.is_empty())
        {
            let beside = figure.beside.iter();
            let beside: Vec<String> = beside
                .map(|(key, value)| format!("{} {}", label(key), number(*value)))
                .collect();
            println!("  {}: {}", figure.what, beside.join(", "));
        }
    }

    /// Everything as one JSON document.
    pub(crate) fn json(&self) -> Result<String> {
        Ok(serde_json::to_string_pretty(self)? + "\n")
    }

    /// Fails where a target is missed.
    pub(crate) fn judge(&self) -> Result<()> {
        let missed = self.figures.iter().filter(|figure| figure.is_missed());
        let missed: Vec<&str> = missed.map(|figure| figure.what.as_str()).collect();
        if missed.is_empty() {
            return Ok(());
        }
        bail!("missed targets: {}", missed.join("; "))
    }
}

/// The printed label of a secondary figure.
fn label(key: &str) -> &str {
    match LABELS.iter().find(|entry| entry.0 == key) {
        Some(entry) => entry.1,
        None => key,
    }
}

/// The middle one of some values.
pub(crate) fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(f64::NAN)
}

/// The smallest one that 99 of 100 values keep: of up to a hundred, the largest.
pub(crate) fn p99(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    let rank = (values.len() * 99).div_ceil(100);
    values.get(rank.max(1) - 1).copied().unwrap_or(f64::NAN)
}

/// Three significant digits, thousands apart.
fn number(value: f64) -> String {
    if value.abs() < 100.0 {
        let digits = if value.abs() < 10.0 { 2 } else { 1 };
        return format!("{value:.digits$}");
    }
    let digits = format!("{:.0}", value);
    let mut text = String::new();
    for (position, digit) in digits.chars().enumerate() {
        if position > 0 && (digits.len() - position).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_short() {
        let shown = [0.0, 0.322, 31.24, 150_000.4, 1_234_567.0].map(number);
        assert_eq!(shown, ["0.00", "0.32", "31.2", "150,000", "1,234,567"]);
    }

    #[test]
    fn a_missed_target_fails_the_run_and_names_it() {
        let mut report = Report::new();
        let rate = |value| Figure::new("load", value, "rows/s").target(Target::AtLeast(10.0));
        report.add(rate(10.0));
        report.add(Figure::new("count", 1.0, "ms").target(Target::AtMost(2.0)));
        assert!(report.judge().is_ok());
        report.add(rate(9.9));
        let error = report.judge().expect_err("one is missed").to_string();
        assert_eq!(error, "missed targets: load");
    }

    #[test]
    fn a_median_is_one_of_the_values() {
        assert_eq!(median(vec![3.0, 1.0, 2.0]), 2.0);
        assert_eq!(median(vec![5.0]), 5.0);
    }

    #[test]
    fn ninety_nine_of_a_hundred_keep_the_p99() {
        assert_eq!(p99(vec![3.0, 1.0, 2.0]), 3.0);
        assert_eq!(p99((1..=200).map(f64::from).collect()), 198.0);
    }

    #[test]
    fn nothing_is_the_best_where_nothing_is_allowed() {
        let failed = |value| Figure::new("failed", value, "in all").target(Target::AtMost(0.0));
        assert!(!failed(0.0).is_missed() && failed(1.0).is_missed());
        assert_eq!(failed(0.0).cells()[3], "");
    }
}
