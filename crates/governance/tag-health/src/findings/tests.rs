//! Each reason of the score formula, as one change to a healthy tag.

use tagma_core::{
    AsOf, LogIndex, TagVersion,
    catalog::{FailedTest, JobId, ObjectRef, ProducerId, TagFailure},
    quality::{ColumnProfile, FileProfile, LoadCounts},
    schema::{ManualForm, TagForm, TagKind},
};

use super::*;

/// Midnight in UTC.
const NOW: i64 = 20_000 * MICROS_PER_DAY;

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

/// A tag that reads the column `orders.value` and the tag `input`.
struct Scenario {
    catalog: Catalog,
    tag: TagDefinition,
    values: ValueFacts,
}

impl Scenario {
    /// Documented and tested, but not yet computed.
    fn new() -> Self {
        let mut tag = TagDefinition::new(name("spend"), TagKind::Int, "SELECT 1");
        tag.description = Some("A tag".to_owned());
        tag.owner = Some("growth".to_owned());
        tag.display.insert("en".to_owned(), "Spend".to_owned());
        tag.tests.push(TagTest::Accepted(Vec::new()));
        Self {
            catalog: Catalog::default(),
            tag,
            values: ValueFacts::default(),
        }
    }

    fn with(mut self, change: impl FnOnce(&mut TagDefinition)) -> Self {
        change(&mut self.tag);
        self
    }

    fn manual(self) -> Self {
        let form = TagForm::Manual(ManualForm {
            table: name("manual_spend"),
            values: Vec::new(),
            days: None,
        });
        self.with(|tag| tag.form = Some(Box::new(form)))
    }

    fn publish(mut self, tag: &str, people: u64, days_ago: i64) -> Self {
        self.catalog.applied.0 += 1;
        let index = self.catalog.applied;
        let state = self.catalog.tags.entry(name(tag)).or_default();
        state.versions.push_back(Published {
            version: TagVersion(index.0),
            index,
            source_index: index,
            as_of: AsOf(NOW - days_ago * MICROS_PER_DAY),
            manifest: ObjectRef {
                key: index.to_string(),
                bytes: 0,
            },
            definition: self.tag.clone(),
            rows: people,
            rolled_back_to: None,
            reused: None,
            live: None,
            model_inputs: Vec::new(),
            past_day: None,
        });
        self
    }

    fn run(mut self, people: u64, days_ago: i64) -> Self {
        self.values.people = people;
        self.publish("spend", people, days_ago)
    }

    fn fail(mut self, reason: FailureReason, days_ago: i64) -> Self {
        self.catalog.applied.0 += 1;
        let index = self.catalog.applied;
        let state = self.catalog.tags.entry(name("spend")).or_default();
        state.failures.push_back(TagFailure {
            is_backfill: false,
            index,
            job: JobId(index.0),
            as_of: AsOf(NOW - days_ago * MICROS_PER_DAY),
            reason,
        });
        self
    }

    fn load(mut self, rows: u64, rejected: u64, column: ColumnProfile) -> Self {
        let loads = self.catalog.load_quality.entry(name("orders")).or_default();
        loads.push_back(LoadQuality {
            load: ProducerId(1),
            file: String::new(),
            index: LogIndex::ZERO,
            at: 0,
            rows,
            rejected,
            created: 0,
            profile: FileProfile {
                rows,
                columns: vec![column],
                ..FileProfile::default()
            },
            counts: LoadCounts::default(),
        });
        self
    }

    /// The reasons with their points.
    fn findings(&self) -> String {
        let inputs = BTreeSet::from([
            DataObject::Column(name("orders"), name("value")),
            DataObject::Tag(name("input")),
        ]);
        let values = self.catalog.tags.get("spend").map(|_| self.values);
        let found = Inspection::new(&self.catalog, &self.tag, NOW).findings(&inputs, values);
        let found = found.iter().map(|finding| {
            let text = format!("{} {}", finding.message(), finding.advice());
            assert!(!text.contains('{'), "an argument is missing: {text}");
            format!("{} {}", finding.rule.reason, finding.points)
        });
        Vec::from_iter(found).join(", ")
    }
}

fn healthy() -> Scenario {
    Scenario::new().run(100, 0)
}

fn at_least(min: u32) -> impl FnOnce(&mut TagDefinition) {
    move |tag| tag.tests = vec![TagTest::Rows { min, max: None }]
}

fn column(column_type: ColumnType, min: &str, max: &str) -> ColumnProfile {
    ColumnProfile {
        min: Some(min.to_owned()),
        max: Some(max.to_owned()),
        ..ColumnProfile::empty(name("value"), column_type)
    }
}

fn texts(nulls: u64, distinct: u64) -> ColumnProfile {
    ColumnProfile {
        nulls,
        distinct,
        ..column(ColumnType::Text, "a", "z")
    }
}

/// The findings after loads of 1,000 rows each.
fn after_loads(columns: impl IntoIterator<Item = ColumnProfile>) -> String {
    let load = |scenario: Scenario, column| scenario.load(1_000, 0, column);
    columns.into_iter().fold(healthy(), load).findings()
}

#[test]
fn coverage_is_compared_with_tests_or_else_earlier_versions() {
    assert_eq!(healthy().findings(), "");
    assert_eq!(Scenario::new().findings(), "never_run 60");
    assert_eq!(Scenario::new().run(0, 0).findings(), "empty 30");
    assert_eq!(healthy().run(0, 0).findings(), "emptied 60");
    assert_eq!(healthy().run(0, 0).with(at_least(0)).findings(), "");
    assert_eq!(healthy().run(50, 0).findings(), "");
    assert_eq!(healthy().run(49, 0).findings(), "low_coverage 30");
    assert_eq!(healthy().with(at_least(101)).findings(), "low_coverage 30");
    let redefined = healthy().with(|tag| tag.sql = "SELECT 2".to_owned());
    assert_eq!(redefined.run(49, 0).findings(), "");
}

#[test]
fn a_manual_tag_needs_only_the_coverage_that_it_declares() {
    let manual = || Scenario::new().manual();
    assert_eq!(manual().findings(), "");
    assert_eq!(manual().run(0, 0).findings(), "");
    assert_eq!(manual().run(100, 1).run(0, 0).findings(), "");
    assert_eq!(manual().run(100, 1).run(1, 0).findings(), "");
    let declared = manual().with(at_least(2)).run(1, 0);
    assert_eq!(declared.findings(), "low_coverage 30");
}

#[test]
fn failed_runs_count_for_a_week() {
    let error = || FailureReason::Error("division by zero".to_owned());
    let tests = FailureReason::Tests(vec![FailedTest {
        test: "range".to_owned(),
        found: String::new(),
        examples: Vec::new(),
    }]);
    for (reason, expected) in [
        (error(), "run_failed 45"),
        (tests, "tests_failed 45"),
        (FailureReason::Input(name("input")), "blocked 45"),
        (FailureReason::Overtaken(TagVersion(1)), ""),
    ] {
        assert_eq!(healthy().fail(reason, 0).findings(), expected);
    }
    let recovered = |days_ago: &[i64]| {
        let fail = |scenario: Scenario, days: &i64| scenario.fail(error(), *days);
        days_ago.iter().fold(healthy(), fail).run(100, 0).findings()
    };
    assert_eq!(recovered(&[7]), "");
    assert_eq!(recovered(&[7, 6]), "recent_failures 5");
    assert_eq!(recovered(&[4, 3, 2, 1]), "recent_failures 15");
}

#[test]
fn old_values_are_stale_with_a_schedule_and_outdated_without() {
    let aged = |days| Scenario::new().run(100, days);
    let daily = |days, cron: &str| aged(days).with(|tag| tag.schedule = Some(cron.to_owned()));
    assert_eq!(daily(1, "0 22 * * *").findings(), "stale 45");
    assert_eq!(daily(1, "0 23 * * *").findings(), "");
    assert_eq!(aged(7).findings(), "");
    assert_eq!(aged(6).publish("input", 1, 0).findings(), "");
    assert_eq!(aged(7).publish("input", 1, 0).findings(), "outdated 15");
}

#[test]
fn a_drift_test_replaces_the_default_threshold() {
    let mut shifted = healthy();
    shifted.values.drift = Some((0.3, 1));
    assert_eq!(shifted.findings(), "drifted 20");
    let psi_max = Millionths(400_000);
    let tolerant = shifted.with(|tag| tag.tests = vec![TagTest::Drift { psi_max }]);
    assert_eq!(tolerant.findings(), "");
}

#[test]
fn missing_tests_and_documentation_cost_points() {
    let untested = healthy().with(|tag| tag.tests.clear());
    assert_eq!(untested.findings(), "untested 5");
    let unowned = healthy().with(|tag| tag.owner = Some(" ".to_owned()));
    assert_eq!(unowned.findings(), "undocumented 5");
    let unnamed = unowned.with(|tag| tag.display.clear());
    assert_eq!(unnamed.findings(), "undocumented 10");
}

#[test]
fn only_the_last_load_counts_for_rejected_rows() {
    let rejected = healthy().load(94, 6, texts(0, 1));
    assert_eq!(rejected.findings(), "source_rejected 15");
    assert_eq!(rejected.load(95, 5, texts(0, 1)).findings(), "");
}

#[test]
fn a_broken_source_column_is_flagged() {
    let amounts = |max| column(ColumnType::Int, "1", max);
    let renamed = ColumnProfile::empty(name("other"), ColumnType::Text);
    for (usual, broken) in [
        (amounts("200"), amounts("20000")),
        (texts(0, 50), texts(300, 50)),
        (texts(0, 50), texts(0, 1)),
        (texts(0, 50), renamed),
    ] {
        let loads = [usual.clone(), usual.clone(), broken.clone()];
        assert_eq!(after_loads(loads), "source_drifted 10");
        let repaired = [usual.clone(), broken, usual];
        assert_eq!(after_loads(repaired), "");
    }
    // A load that is too small to compare does not make a difference usual.
    let small = healthy().load(99, 0, texts(0, 50));
    let broken = small.load(1_000, 0, texts(0, 50));
    let broken = broken.load(1_000, 0, texts(300, 50));
    assert_eq!(broken.findings(), "source_drifted 10");
}

/// The demo loads monthly files, of which the last is incomplete, and then corrections.
#[test]
fn corrections_seasons_and_short_files_are_not_source_drift() {
    let month = column(ColumnType::Date, "2026-12-01", "2026-12-27");
    let corrections = column(ColumnType::Date, "2024-01-01", "2026-12-27");
    assert_eq!(after_loads([month, corrections]), "");
    let (quiet, campaign) = (texts(900, 1), texts(600, 1));
    assert_eq!(after_loads([quiet.clone(), campaign.clone()]), "");
    assert_eq!(after_loads([quiet.clone(), campaign, quiet]), "");
    let month = healthy().load(10_000, 0, texts(0, 500));
    assert_eq!(month.load(300, 0, texts(0, 220)).findings(), "");
}
