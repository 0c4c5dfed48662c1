//! Shapes of JSON answers that several commands share. Field names are a promise to scripts.

use std::collections::BTreeMap;

use serde::Serialize;
use tagma_core::time::print_timestamp;
use tagma_proto::pb::tag::v1::{Failure, Rule, Tag, Version};

/// RFC 3339 in UTC.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(transparent)]
pub(crate) struct Instant(pub(crate) String);

impl Instant {
    pub(crate) fn new(unix_us: i64) -> Self {
        Self(print_timestamp(unix_us))
    }
}

/// A published version of a tag.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(crate) struct VersionAnswer {
    tag: String,
    version: u64,
    index: u64,
    source_index: u64,
    as_of: Instant,
    rows: u64,
    population: u64,
    min: Option<String>,
    max: Option<String>,
    top: Vec<ValueAnswer>,
    duration_ms: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    unfit_values: Option<u64>,
    rolled_back_to: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reused_from: Option<u64>,
    rules: Option<RulesAnswer>,
    deciles: Vec<String>,
    sql: Option<String>,
    inputs: InputsAnswer,
}

/// What the values of a version were computed from; a tag without a version is of the same run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct InputsAnswer {
    tables: Vec<String>,
    tags: BTreeMap<String, Option<u64>>,
}

/// A run whose values of a tag were not taken.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct FailureAnswer {
    tag: String,
    index: u64,
    run: u64,
    as_of: Instant,
    tests: Vec<FailedTestAnswer>,
    held_by: Option<String>,
    error: Option<String>,
    /// The version that was published while the run went on.
    overtaken_by: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct FailedTestAnswer {
    test: String,
    found: String,
    examples: Vec<i64>,
}

impl From<&Failure> for FailureAnswer {
    fn from(failure: &Failure) -> Self {
        let tests = failure.tests.iter().map(|failed| FailedTestAnswer {
            test: failed.test.clone(),
            found: failed.found.clone(),
            examples: failed.examples.clone(),
        });
        Self {
            tag: failure.tag.clone(),
            index: failure.log_index,
            run: failure.run,
            as_of: Instant::new(failure.as_of_unix_us),
            tests: tests.collect(),
            held_by: text(&failure.held_by),
            error: text(&failure.error),
            overtaken_by: Some(failure.overtaken_by).filter(|version| *version > 0),
        }
    }
}

/// How the rules of a tag fell.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
struct RulesAnswer {
    unmatched: u64,
    overlapping: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct ValueAnswer {
    value: String,
    count: u64,
}

impl From<&Version> for VersionAnswer {
    fn from(version: &Version) -> Self {
        let top = version.top.iter().map(|value| ValueAnswer {
            value: value.value.clone(),
            count: value.count,
        });
        let input_tags = version.input_tags.iter().map(|input| {
            let number = Some(input.version).filter(|number| *number > 0);
            (input.tag.clone(), number)
        });
        Self {
            tag: version.tag.clone(),
            version: version.version,
            index: version.log_index,
            source_index: version.source_log_index,
            as_of: Instant::new(version.as_of_unix_us),
            rows: version.rows,
            population: version.population,
            min: text(&version.min),
            max: text(&version.max),
            top: top.collect(),
            duration_ms: version.duration_ms,
            unfit_values: Some(version.unfit_values).filter(|people| *people > 0),
            rolled_back_to: Some(version.rolled_back_to).filter(|number| *number > 0),
            reused_from: Some(version.reused_from).filter(|number| *number > 0),
            rules: version.rules.map(|rules| RulesAnswer {
                unmatched: rules.unmatched,
                overlapping: rules.overlapping,
            }),
            deciles: version.deciles.clone(),
            sql: text(&version.sql),
            inputs: InputsAnswer {
                tables: version.input_tables.clone(),
                tags: input_tags.collect(),
            },
        }
    }
}

/// A tag with its newest version.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(crate) struct TagAnswer {
    name: String,
    kind: String,
    level: String,
    category: Option<String>,
    owner: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    creator: Option<String>,
    display: BTreeMap<String, String>,
    description: Option<String>,
    sensitivity: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    inherited_sensitivity: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    identifying: bool,
    sql: Option<String>,
    source: Option<String>,
    rules: Vec<RuleAnswer>,
    tests: Vec<String>,
    on_missing: Option<String>,
    history: u32,
    schedule: Option<String>,
    timezone: Option<String>,
    last_run: Option<Instant>,
    next_run: Option<Instant>,
    missed: u32,
    live: bool,
    live_index: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    live_now: Option<Instant>,
    newest: Option<VersionAnswer>,
    failing: Option<FailureAnswer>,
    #[serde(skip_serializing_if = "Option::is_none")]
    refresh: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    concept: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    values: Vec<LabelAnswer>,
    #[serde(skip_serializing_if = "Option::is_none")]
    stale: Option<StaleAnswer>,
}

/// A value of a tag, with its labels by language.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct LabelAnswer {
    value: String,
    display: BTreeMap<String, String>,
}

/// Why a tag's values are not current.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct StaleAnswer {
    cause: String,
    refreshing: bool,
}

/// A condition and its value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct RuleAnswer {
    when: String,
    value: String,
}

impl From<&Tag> for TagAnswer {
    fn from(tag: &Tag) -> Self {
        let display = tag.display.iter().map(|(k, v)| (k.clone(), v.clone()));
        let values = tag.values.iter().map(|one| LabelAnswer {
            value: one.value.clone(),
            display: one.display.clone().into_iter().collect(),
        });
        Self {
            name: tag.name.clone(),
            kind: tag.kind.clone(),
            level: tag.level.clone(),
            category: text(&tag.category),
            owner: text(&tag.owner),
            creator: text(&tag.creator),
            display: display.collect(),
            description: text(&tag.description),
            sensitivity: text(&tag.sensitivity),
            inherited_sensitivity: text(&tag.inherited_sensitivity),
            identifying: tag.identifying,
            sql: text(&tag.sql),
            source: text(&tag.source),
            rules: tag.rules.iter().map(rule).collect(),
            tests: tag.tests.clone(),
            on_missing: text(&tag.on_missing),
            history: tag.history,
            schedule: text(&tag.schedule),
            timezone: text(&tag.timezone),
            last_run: last_run(tag).map(Instant::new),
            next_run: tag.next_due_unix_us.map(Instant::new),
            missed: tag.missed,
            live: tag.live,
            live_index: tag.live_log_index,
            live_now: tag.live_now_unix_us.map(Instant::new),
            newest: tag.newest.as_ref().map(VersionAnswer::from),
            failing: tag.failing.as_ref().map(FailureAnswer::from),
            refresh: text(&tag.refresh),
            text: text(&tag.text),
            concept: text(&tag.concept),
            values: values.collect(),
            stale: tag.stale.as_ref().map(|stale| StaleAnswer {
                cause: stale.cause.clone(),
                refreshing: stale.refreshing,
            }),
        }
    }
}

/// What `now()` meant in the last run that said something, taken or not.
pub(crate) fn last_run(tag: &Tag) -> Option<i64> {
    let failing = tag.failing.as_ref().map(|failure| failure.as_of_unix_us);
    let newest = tag.newest.as_ref().map(|version| version.as_of_unix_us);
    failing.or(newest)
}

fn rule(rule: &Rule) -> RuleAnswer {
    RuleAnswer {
        when: rule.condition.clone(),
        value: rule.value.clone(),
    }
}

/// The wire says "none" by an empty text.
pub(crate) fn text(text: &str) -> Option<String> {
    Some(text.to_owned()).filter(|text| !text.is_empty())
}
