//! The comparisons with ClickHouse, DuckDB and LightGBM. Owns their options and the kept data.
//!
//! The scripts in `xtask/peers` take the measurements, because Python can embed both peers and
//! call Tagma over gRPC. They receive a [`Plan`] and print each [`Figure`] as a line of JSON.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use serde::Serialize;

use super::Scale;
use super::report::{Figure, Report};
use crate::cargo::Workspace;
use crate::scratch;
use crate::stage::Stage;

/// The script of `bench peers`.
pub(crate) const SCRIPT: &str = "xtask/peers/compare.py";
/// The script of `bench predict`.
pub(crate) const PREDICT_SCRIPT: &str = "xtask/peers/predict.py";
/// The script of `bench production`.
pub(crate) const PRODUCTION_SCRIPT: &str = "xtask/peers/production.py";
/// The script of `bench shop`.
pub(crate) const SHOP_SCRIPT: &str = "xtask/peers/orders.py";
/// The script of `bench questions`.
pub(crate) const QUESTIONS_SCRIPT: &str = "xtask/peers/random_questions.py";

/// The heading in `--help` of the flags that other benchmarks share.
const SHARED_HEADING: &str = "Options of comparisons";

/// People with 11 tags, at full size.
const PEOPLE: f64 = 20_000_000.0;
/// People with 800 tags, at full size.
const TAG_PEOPLE: f64 = 1_000_000.0;
/// Members of the shop, at full size.
pub(crate) const SHOP_PEOPLE: f64 = 2_000_000.0;
/// The largest `--scale` of the shop. That of all other benchmarks is 1.
const SHOP_SCALE_MAX: f64 = 10.0;

/// Values of `--only`. `table` selects the queries that follow it, and `800` every `800-…`.
const PARTS: [&str; 31] = [
    "table",
    "count",
    "city-age",
    "range",
    "tgi",
    "tgi-8",
    "sum",
    "group-by",
    "top",
    "profile",
    "members",
    "did-event",
    "funnel",
    "sequence",
    "growth",
    "rfm",
    "tag-job",
    "clients",
    "p99",
    "load",
    "loading",
    "disk",
    "800",
    "800-run",
    "800-tgi",
    "800-profile",
    "800-count",
    "lookalike",
    "event-chart",
    "metrics",
    "large",
];

/// Values of `--only` for `production`, which also has `load`.
const PRODUCTION_PARTS: [&str; 6] = [
    "answers",
    "warm",
    "isolation",
    "failover",
    "directory",
    "scaling",
];

/// Values of `--only` for `shop`: its queries, and then the forms of its tables.
const SHOP_PARTS: [&str; 15] = [
    "category",
    "win-back",
    "overview",
    "weekly-sales",
    "repurchase",
    "retention",
    "top-products",
    "customer",
    "rfm-tag",
    "ten-tags",
    "export",
    "one-source",
    "two-sources",
    "related",
    "related-memory",
];

/// Values of `--only` for `questions`, which also has `export` and the numbers of its questions.
const QUESTION_PARTS: [&str; 5] = ["audiences", "charts", "form-tags", "sql-tags", "ad-hoc"];

/// Parses a value of `--only`: the name of a part, or the number of a question.
#[derive(Clone)]
struct PartParser(PossibleValuesParser);

impl TypedValueParser for PartParser {
    type Value = String;

    fn parse_ref(
        &self,
        command: &clap::Command,
        argument: Option<&clap::Arg>,
        value: &OsStr,
    ) -> Result<String, clap::Error> {
        match value.to_str() {
            Some(number) if is_question_number(number) => Ok(number.to_owned()),
            _ => self.0.parse_ref(command, argument, value),
        }
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        self.0.possible_values()
    }
}

fn is_question_number(part: &str) -> bool {
    part.parse::<u32>().is_ok_and(|number| number > 0)
}

/// The flags of this benchmark. Others that compare two binaries share `--scale` and `--baseline`.
#[derive(clap::Args, Default, PartialEq)]
#[command(next_help_heading = "Options of `peers`")]
pub(crate) struct Options {
    /// Fraction of the full size, such as 0.1 for a quick round; `shop` and `questions` accept up
    /// to 10 [default: 1]
    #[arg(long, value_name = "FRACTION", value_parser = positive, help_heading = SHARED_HEADING)]
    scale: Option<f64>,
    /// Parts to measure; `table` is all 16 queries, `800` all parts with 800 tags, `large` Tagma
    /// alone with five times the people, and `loading` repeated loads into empty systems. `load`
    /// and those from `answers` to `scaling` are the parts of `production`, and those from
    /// `category` to `related-memory` the parts of `shop`. `questions` has the rest, `export`, and
    /// the numbers of its questions [default: everything except `large` and `loading`]
    #[arg(long, value_name = "PART,…", value_delimiter = ',',
        value_parser = PartParser(PossibleValuesParser::new(
            PARTS.into_iter().chain(PRODUCTION_PARTS).chain(SHOP_PARTS).chain(QUESTION_PARTS))))]
    only: Vec<String>,
    /// Number of people with 800 tags [default: 1000000]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=100_000_000))]
    tag_people: Option<u64>,
    /// Memory budget of each server, such as 12GiB; also for `predict`, `shop` and `questions`
    /// [default: that of `tagma up`, predict: 12GiB]
    #[arg(long, value_name = "SIZE")]
    memory: Option<String>,
    /// Measure only Tagma; also for `predict` and `shop`. `questions` then uses the results and
    /// times that the peers had in an earlier run
    #[arg(long)]
    no_peers: bool,
    /// Earlier `tagma` binary to measure in the same run, with its own copy of the data
    #[arg(long, value_name = "FILE", help_heading = SHARED_HEADING)]
    baseline: Option<PathBuf>,
    /// Discard the data that Tagma loaded in an earlier run, and load it again; also for `predict`,
    /// `production`, `shop` and `questions`
    #[arg(long)]
    reload: bool,
    /// For `questions`: the number of questions [default: 100]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=10_000))]
    questions: Option<u32>,
    /// For `questions`: print their texts, and measure nothing
    #[arg(long = "print")]
    print_only: bool,
}

/// The script's argument; `Session` in `xtask/peers/session.py` has the same fields.
#[derive(Serialize)]
pub(crate) struct Plan<'a> {
    data: &'a Path,
    program: PathBuf,
    baseline: Option<PathBuf>,
    people: u64,
    events: u64,
    tag_people: u64,
    seed: u64,
    runs: u32,
    calls: u32,
    memory: Option<&'a str>,
    no_peers: bool,
    reload: bool,
    only: &'a [String],
    questions: Option<u32>,
    print_only: bool,
}

impl Options {
    /// The number of people with 11 tags, unless `--people` gives it.
    pub(crate) fn default_people(&self) -> u64 {
        self.scaled(PEOPLE)
    }

    /// The earlier binary to measure in the same run.
    pub(crate) fn baseline(&self) -> Option<&Path> {
        self.baseline.as_deref()
    }

    /// These options without the flags that only `peers` has.
    pub(crate) fn shared(&self) -> Self {
        Self {
            scale: self.scale,
            baseline: self.baseline.clone(),
            ..Self::default()
        }
    }

    /// Whether `predict` accepts all these options.
    pub(crate) fn fits_predict(&self) -> bool {
        self.only.is_empty() && self.tag_people.is_none()
    }

    /// Whether `peers` has all selected parts.
    pub(crate) fn fits_peers(&self) -> bool {
        self.only.iter().all(|part| PARTS.contains(&part.as_str()))
    }

    /// Rejects the options and parts that `production` does not have.
    pub(crate) fn check_production(&self) -> Result<()> {
        let is_part = |part: &String| part == "load" || PRODUCTION_PARTS.contains(&part.as_str());
        ensure!(
            self.only.iter().all(is_part),
            "the parts of `production` are load, {}",
            PRODUCTION_PARTS.join(", ")
        );
        let accepted = Self {
            scale: self.scale,
            only: self.only.clone(),
            reload: self.reload,
            ..Self::default()
        };
        ensure!(
            *self == accepted,
            "`production` does not accept --baseline, --memory, --no-peers or --tag-people"
        );
        Ok(())
    }

    /// Rejects the options and parts that `shop` does not have.
    pub(crate) fn check_shop(&self) -> Result<()> {
        let is_part = |part: &String| SHOP_PARTS.contains(&part.as_str());
        ensure!(
            self.only.iter().all(is_part),
            "the parts of `shop` are {}",
            SHOP_PARTS.join(", ")
        );
        ensure!(
            self.tag_people.is_none(),
            "`shop` does not accept --tag-people"
        );
        self.check_scale(SHOP_SCALE_MAX)
    }

    /// Rejects the options and parts that `questions` does not have.
    pub(crate) fn check_questions(&self) -> Result<()> {
        let is_part = |part: &String| {
            part == "export" || QUESTION_PARTS.contains(&part.as_str()) || is_question_number(part)
        };
        ensure!(
            self.only.iter().all(is_part),
            "the parts of `questions` are {}, export and the numbers of its questions",
            QUESTION_PARTS.join(", ")
        );
        ensure!(
            self.tag_people.is_none(),
            "`questions` does not accept --tag-people"
        );
        self.check_scale(SHOP_SCALE_MAX)
    }

    /// Whether a flag is given that only `questions` has.
    pub(crate) fn needs_questions(&self) -> bool {
        self.questions.is_some() || self.print_only
    }

    /// Rejects a `--scale` above the benchmark's maximum.
    pub(crate) fn check_scale(&self, max: f64) -> Result<()> {
        ensure!(
            self.scale.is_none_or(|scale| scale <= max),
            "--scale must be at most {max} for this benchmark"
        );
        Ok(())
    }

    /// A number of people or rows, multiplied by `--scale`.
    pub(crate) fn scaled(&self, people: f64) -> u64 {
        (people * self.scale.unwrap_or(1.0)).round().max(1.0) as u64
    }
}

fn positive(text: &str) -> Result<f64, &'static str> {
    let number = text.parse::<f64>().ok();
    let number = number.filter(|number| *number > 0.0);
    number.ok_or("must be a number greater than 0")
}

impl<'a> Plan<'a> {
    /// For `program`, with the data in `folder`, which is generated and loaded if it is missing.
    pub(crate) fn new(
        program: &Path,
        folder: &'a Path,
        scale: &Scale,
        options: &'a Options,
    ) -> Result<Self> {
        let existing = |file: &Path| {
            file.canonicalize()
                .with_context(|| format!("cannot find {}", file.display()))
        };
        let plan = Self {
            data: folder,
            program: existing(program)?,
            baseline: options.baseline.as_deref().map(existing).transpose()?,
            people: scale.people,
            events: scale.rows,
            tag_people: options.tag_people.unwrap_or(options.scaled(TAG_PEOPLE)),
            seed: scale.seed,
            runs: scale.runs,
            calls: scale.calls,
            memory: options.memory.as_deref(),
            no_peers: options.no_peers,
            reload: options.reload,
            only: &options.only,
            questions: options.questions,
            print_only: options.print_only,
        };
        ensure!(
            plan.baseline.as_ref() != Some(&plan.program),
            "--baseline must be another file than the measured binary"
        );
        Ok(plan)
    }

    /// Runs a script, and adds its figures to `report`.
    pub(crate) fn measure(
        &self,
        workspace: &Workspace,
        script: &str,
        report: &mut Report,
    ) -> Result<()> {
        scratch::keep(self.data)?;
        let plan = serde_json::to_string(self)?;
        let mut command = Command::new("python3");
        command.arg(workspace.root().join(script)).arg(&plan);
        let shown = format!("python3 {script} '{plan}'");
        Stage::new("peers".to_owned(), command, shown)
            .run_watched(|line| match serde_json::from_str::<Figure>(line) {
                Ok(figure) => report.add(figure),
                Err(_) => println!("{line}"),
            })
            .context("the comparison failed; it needs Linux, and python3 with venv and pip")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::report::Target;

    fn at_scale(text: &str) -> Options {
        Options {
            scale: positive(text).ok(),
            ..Options::default()
        }
    }

    #[test]
    fn the_scale_is_a_fraction_of_the_full_size() {
        for text in ["0", "-1", "NaN", "half"] {
            assert!(positive(text).is_err(), "{text}");
        }
        let people = |text| at_scale(text).default_people();
        assert_eq!(["1", "0.1", "1e-9"].map(people), [20_000_000, 2_000_000, 1]);
    }

    #[test]
    fn only_the_shop_can_exceed_its_full_size() {
        let accepted = |text| {
            let options = at_scale(text);
            (
                options.check_scale(1.0).is_ok(),
                options.check_shop().is_ok(),
            )
        };
        let expected = [(true, true), (false, true), (false, true), (false, false)];
        assert_eq!(["1", "1.5", "10", "inf"].map(accepted), expected);
        assert_eq!(at_scale("10").scaled(SHOP_PEOPLE), 20_000_000);
    }

    #[test]
    fn each_benchmark_accepts_only_its_own_parts() {
        let accepted = |part: &str| {
            let options = Options {
                only: vec![part.to_owned()],
                ..Options::default()
            };
            [
                options.fits_peers(),
                options.check_production().is_ok(),
                options.check_shop().is_ok(),
                options.check_questions().is_ok(),
            ]
        };
        assert_eq!(accepted("funnel"), [true, false, false, false]);
        assert_eq!(accepted("load"), [true, true, false, false]);
        assert_eq!(accepted("scaling"), [false, true, false, false]);
        assert_eq!(accepted("win-back"), [false, false, true, false]);
        assert_eq!(accepted("export"), [false, false, true, true]);
        assert_eq!(accepted("17"), [false, false, false, true]);
    }

    #[test]
    fn figures_of_the_script_keep_their_targets() {
        let line = r#"{"what": "a", "value": 2, "unit": "ms", "target": {"at_most": 1.5}}"#;
        let expected = Figure::new("a", 2.0, "ms").target(Target::AtMost(1.5));
        assert_eq!(serde_json::from_str::<Figure>(line).ok(), Some(expected));
    }
}
