//! The score formula of docs/reference/tag-health.md: what is wrong with a tag, and how many points
//! it costs.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    Message,
    catalog::{Catalog, DataObject, FailureReason, Published},
    quality::{DriftRule, LoadQuality, Share, drift},
    schedule::Schedule,
    schema::{ColumnType, Millionths, Name, TagDefinition, TagTest},
    time::{MICROS_PER_DAY, MICROS_PER_SECOND, print_timestamp, zone},
};

/// Time that a scheduled run has to publish.
const GRACE_MICROS: i64 = 3_600 * MICROS_PER_SECOND;
const WEEK_MICROS: i64 = 7 * MICROS_PER_DAY;
/// The usual threshold for a significant shift of the population stability index.
const PSI_MAX: f64 = 0.25;
/// Earlier versions whose median size is expected of a tag without a coverage test.
const EXPECTED_FROM_VERSIONS: usize = 7;
/// Source quality compares no column statistics of a load with fewer rows.
const COMPARED_ROWS_MIN: u64 = 100;

/// A row of the formula. Its texts name arguments as `{name}`.
#[derive(Debug)]
struct Rule {
    reason: &'static str,
    points: u32,
    message: &'static str,
    advice: &'static str,
}

macro_rules! rules {
    ($($name:ident = $reason:literal, $points:literal, $message:literal, $advice:literal;)+) => {$(
        const $name: &Rule =
            &Rule { reason: $reason, points: $points, message: $message, advice: $advice };
    )+};
}

rules! {
    NEVER_RUN = "never_run", 60, "it has never been computed", "run the tag";
    EMPTIED = "emptied", 60, "no person has a value, but {before} had one in version {version}",
        "check its sources and filters, or roll it back";
    EMPTY = "empty", 30, "no person has a value", "check its sources and filters";
    LOW_COVERAGE = "low_coverage", 30, "{people} people have a value, and {expected} were expected",
        "check whether a source is incomplete";
    STALE = "stale", 45, "the values that were due at {due} have not been published",
        "check its runs, then run the tag";
    OUTDATED = "outdated", 15, "its values are {days} days old, and its inputs have changed",
        "run the tag, or give it a schedule";
    RUN_FAILED = "run_failed", 45, "its last run failed: {error}",
        "fix the definition or the data, then run the tag";
    TESTS_FAILED = "tests_failed", 45, "its new values failed these tests: {tests}",
        "fix the data or change the tests, then run the tag";
    BLOCKED = "blocked", 45, "it was not published, because tag `{tag}` failed",
        "fix `{tag}` first";
    RECENT_FAILURES = "recent_failures", 5, "runs that failed in the last 7 days: {runs}",
        "look for a common cause in its history";
    DRIFTED = "drifted", 20, "its distribution has shifted since version {version}: PSI {psi}",
        "check whether a source has changed its units or codes";
    UNTESTED = "untested", 5, "it has no tests", "add a coverage, range or accepted test";
    SOURCE_REJECTED = "source_rejected", 15,
        "the last load of `{table}` rejected {share} of its rows",
        "fix and replay the dead letters";
    SOURCE_DRIFTED = "source_drifted", 10, "column `{column}` differs from the previous load",
        "check the quality report of its table";
    UNDOCUMENTED = "undocumented", 5, "it lacks these fields: {fields}", "add them to the tag";
    DUPLICATE = "duplicate", 0, "it agrees with tag `{tag}` for {share} of the compared people",
        "use `{tag}`, and deprecate this tag";
}

/// One reason for a score.
#[derive(Debug, Clone)]
pub struct Finding {
    rule: &'static Rule,
    /// What it deducts from the score.
    pub points: u32,
    /// The values in its message and advice, by name.
    pub arguments: BTreeMap<&'static str, String>,
}

impl Finding {
    fn new(rule: &'static Rule) -> Self {
        Self {
            rule,
            points: rule.points,
            arguments: BTreeMap::new(),
        }
    }

    /// It costs no points, because it depends on which other tags the caller may see.
    pub(crate) fn duplicate(of: &Name, overlap: Share) -> Self {
        Self::new(DUPLICATE).with("tag", of).with("share", overlap)
    }

    fn with(mut self, name: &'static str, value: impl ToString) -> Self {
        self.arguments.insert(name, value.to_string());
        self
    }

    /// Charges the points once for each occurrence, up to three times.
    fn times(mut self, count: usize) -> Option<Self> {
        self.points *= count.min(3) as u32;
        (count > 0).then_some(self)
    }

    /// The stable reason code, such as `stale`.
    pub fn reason(&self) -> &'static str {
        self.rule.reason
    }

    /// What is wrong, in English.
    pub fn message(&self) -> String {
        self.filled(self.rule.message)
    }

    /// What to do, in English.
    pub fn advice(&self) -> String {
        self.filled(self.rule.advice)
    }

    fn filled(&self, template: &str) -> String {
        self.arguments
            .iter()
            .fold(template.to_owned(), |text, (name, value)| {
                text.replace(&format!("{{{name}}}"), value)
            })
    }
}

/// What only the shards know about a tag.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ValueFacts {
    /// People who have a value.
    pub(crate) people: u64,
    pub(crate) population: u64,
    /// The population stability index, and the version that it compares with.
    pub(crate) drift: Option<(f64, u64)>,
}

/// Whether two definitions compute the same values.
pub fn same_computation(one: &TagDefinition, other: &TagDefinition) -> bool {
    let mut rules = one.rules.iter().zip(&other.rules);
    one.kind == other.kind
        && one.sql.split_whitespace().eq(other.sql.split_whitespace())
        && (&one.form, &one.timezone, one.on_missing)
            == (&other.form, &other.timezone, other.on_missing)
        && one.rules.len() == other.rules.len()
        && rules.all(|(one, other)| one.expr == other.expr && one.value == other.value)
}

/// One tag at one moment.
pub(crate) struct Inspection<'a> {
    catalog: &'a Catalog,
    tag: &'a TagDefinition,
    /// Newest first.
    versions: Vec<&'a Published>,
    now: i64,
}

impl<'a> Inspection<'a> {
    pub(crate) fn new(catalog: &'a Catalog, tag: &'a TagDefinition, now: i64) -> Self {
        let state = catalog.tags.get(&tag.name).into_iter();
        let versions = state.flat_map(|state| state.versions_at(catalog.applied).rev());
        Self {
            catalog,
            tag,
            versions: versions.collect(),
            now,
        }
    }

    /// The finding that the owner is alerted to. It needs only the catalog.
    pub(crate) fn alert(&self) -> Option<Finding> {
        self.failure()
            .or_else(|| self.emptied())
            .or_else(|| self.stale())
    }

    /// All findings except duplicates, most points first. `inputs`: what the tag reads directly.
    pub(crate) fn findings(
        &self,
        inputs: &BTreeSet<DataObject>,
        values: Option<ValueFacts>,
    ) -> Vec<Finding> {
        let findings = [
            // A manual tag has no version until its first value is set.
            (self.versions.is_empty() && self.tag.method() != "manual")
                .then(|| Finding::new(NEVER_RUN)),
            self.emptied().or_else(|| self.coverage(values?)),
            self.failure().or_else(|| self.recent_failures()),
            self.stale().or_else(|| self.outdated(inputs)),
            values.and_then(|values| self.drifted(values)),
            inputs.iter().find_map(|input| self.source_rejected(input)),
            inputs.iter().find_map(|input| self.source_drifted(input)),
            self.undocumented(),
            (self.tag.tests.is_empty()).then(|| Finding::new(UNTESTED)),
        ];
        let mut findings: Vec<Finding> = findings.into_iter().flatten().collect();
        findings.sort_by_key(|finding| std::cmp::Reverse(finding.points));
        findings
    }

    /// The earlier versions since the computation last changed or was rolled back, newest first.
    fn comparable(&self) -> Vec<&'a Published> {
        let pairs = self.versions.windows(2).take_while(|pair| {
            pair[0].rolled_back_to.is_none()
                && same_computation(&pair[0].definition, &pair[1].definition)
        });
        pairs.map(|pair| pair[1]).collect()
    }

    /// The version that drift is measured against. It is a day older if possible, so that the next
    /// run does not hide a shift.
    pub(crate) fn drift_baseline(&self) -> Option<&'a Published> {
        let (newest, earlier) = (self.versions.first()?, self.comparable());
        let day_old = earlier
            .iter()
            .find(|old| old.as_of.0 <= newest.as_of.0 - MICROS_PER_DAY);
        day_old
            .or(earlier.last())
            .copied()
            .filter(|old| old.manifest != newest.manifest)
    }

    /// The minimum number of people that the tag's tests declare.
    fn declared_minimum(&self, population: u64) -> Option<u64> {
        let minimums = self.tag.tests.iter().filter_map(|test| match test {
            TagTest::Coverage { min, .. } => {
                Some(population * u64::from(min.0) / u64::from(Millionths::ALL.0))
            }
            TagTest::Rows { min, .. } => Some(u64::from(*min)),
            _ => None,
        });
        minimums.max()
    }

    fn emptied(&self) -> Option<Finding> {
        let may_be_empty = self.declared_minimum(Millionths::ALL.0.into()) == Some(0);
        // A live tag gains values between its versions, and manual values expire.
        if self.versions.first()?.rows > 0
            || self.tag.live
            || may_be_empty
            || self.tag.method() == "manual"
        {
            return None;
        }
        let before = self.versions.iter().find(|version| version.rows > 0)?;
        Some(
            Finding::new(EMPTIED)
                .with("before", before.rows)
                .with("version", before.version),
        )
    }

    fn coverage(&self, values: ValueFacts) -> Option<Finding> {
        let low = |expected: u64| {
            Finding::new(LOW_COVERAGE)
                .with("people", values.people)
                .with("expected", expected)
        };
        if let Some(minimum) = self.declared_minimum(values.population) {
            return (values.people < minimum).then(|| low(minimum));
        }
        // Users decide how many people have a manual value, and the values expire.
        if self.tag.manual().is_some() {
            return None;
        }
        if values.people == 0 {
            return Some(Finding::new(EMPTY));
        }
        let earlier = self.comparable().into_iter().take(EXPECTED_FROM_VERSIONS);
        let mut sizes: Vec<u64> = earlier.map(|version| version.rows).collect();
        sizes.sort_unstable();
        let median = *sizes.get(sizes.len() / 2)?;
        (values.people * 2 < median).then(|| low(median))
    }

    fn failure(&self) -> Option<Finding> {
        let failure = self
            .catalog
            .failing_at(self.tag.name.as_str(), self.catalog.applied)?;
        match &failure.reason {
            FailureReason::Tests(failed) => {
                let tests: Vec<&str> = failed.iter().map(|one| one.test.as_str()).collect();
                Some(Finding::new(TESTS_FAILED).with("tests", tests.join("; ")))
            }
            FailureReason::Input(tag) => Some(Finding::new(BLOCKED).with("tag", tag)),
            FailureReason::Error(error) => {
                Some(Finding::new(RUN_FAILED).with("error", Message::from_stored(error)))
            }
            FailureReason::Overtaken(_) => None,
        }
    }

    fn recent_failures(&self) -> Option<Finding> {
        let failures = self
            .catalog
            .tags
            .get(&self.tag.name)?
            .failures_at(self.catalog.applied);
        let runs = failures
            .filter(|failure| !matches!(failure.reason, FailureReason::Overtaken(_)))
            .filter(|failure| failure.as_of.0 > self.now - WEEK_MICROS)
            .count();
        Finding::new(RECENT_FAILURES).with("runs", runs).times(runs)
    }

    fn stale(&self) -> Option<Finding> {
        let cron = self.tag.schedule.as_ref()?;
        let cluster = self
            .catalog
            .cluster
            .as_ref()
            .map_or("UTC", |cluster| &cluster.zone);
        let zone = zone(self.tag.timezone.as_deref().unwrap_or(cluster)).ok()?;
        let due = Schedule::new(cron, zone)
            .ok()?
            .next_after(self.versions.first()?.as_of.0)?;
        (self.now > due + GRACE_MICROS)
            .then(|| Finding::new(STALE).with("due", print_timestamp(due)))
    }

    fn outdated(&self, inputs: &BTreeSet<DataObject>) -> Option<Finding> {
        let (catalog, newest) = (self.catalog, self.versions.first()?);
        let age = self.now - newest.as_of.0;
        if self.tag.schedule.is_some()
            || self.tag.live
            || self.tag.method() == "manual"
            || age < WEEK_MICROS
        {
            return None;
        }
        let is_newer = |input: &DataObject| match input {
            DataObject::Tag(name) => catalog
                .version_at(name.as_str(), catalog.applied)
                .is_some_and(|version| version.computed_by().0 > newest.source_index.0),
            other => catalog
                .input_changes
                .any_after(newest.source_index, table_of(other)),
        };
        inputs
            .iter()
            .any(is_newer)
            .then(|| Finding::new(OUTDATED).with("days", age / MICROS_PER_DAY))
    }

    fn drifted(&self, values: ValueFacts) -> Option<Finding> {
        let (psi, version) = values.drift?;
        let declared = self.tag.tests.iter().find_map(|test| match test {
            TagTest::Drift { psi_max } => Some(f64::from(psi_max.0) / f64::from(Millionths::ALL.0)),
            _ => None,
        });
        let finding = Finding::new(DRIFTED).with("version", version);
        (psi > declared.unwrap_or(PSI_MAX)).then(|| finding.with("psi", format!("{psi:.2}")))
    }

    fn source_rejected(&self, input: &DataObject) -> Option<Finding> {
        let table = table_of(input)?;
        let load = self.catalog.load_quality.get(table)?.last()?;
        (load.rejected * 20 > load.all_rows()).then(|| {
            Finding::new(SOURCE_REJECTED)
                .with("table", table)
                .with("share", load.rejected_share())
        })
    }

    fn source_drifted(&self, input: &DataObject) -> Option<Finding> {
        let DataObject::Column(table, column) = input else {
            return None;
        };
        let loads = Vec::from_iter(self.catalog.load_quality.get(table)?);
        let [older @ .., previous, last] = loads.as_slice() else {
            return None;
        };
        let mut rules = column_defects(previous, last, column);
        // A much shorter file has fewer distinct values, and more of them per row.
        if !rules.is_empty() && sizes_differ(previous, last) {
            rules.retain(|rule| *rule != DriftRule::Distinct);
        }
        // A return to an earlier state is a season or a repair.
        for old in older {
            if !rules.is_empty() && old.profile.rows >= COMPARED_ROWS_MIN {
                let defects = column_defects(old, last, column);
                rules.retain(|rule| defects.contains(rule));
            }
        }
        let differs = !rules.is_empty();
        differs.then(|| Finding::new(SOURCE_DRIFTED).with("column", format!("{table}.{column}")))
    }

    fn undocumented(&self) -> Option<Finding> {
        let is_blank =
            |text: &Option<String>| text.as_ref().is_none_or(|text| text.trim().is_empty());
        let missing = [
            is_blank(&self.tag.description).then_some("description"),
            is_blank(&self.tag.owner).then_some("owner"),
            self.tag.display.is_empty().then_some("display"),
        ];
        let missing: Vec<&str> = missing.into_iter().flatten().collect();
        Finding::new(UNDOCUMENTED)
            .with("fields", missing.join(", "))
            .times(missing.len())
    }
}

/// The rules that flag a column between two loads, without those that healthy sources trigger.
fn column_defects(before: &LoadQuality, last: &LoadQuality, column: &Name) -> Vec<DriftRule> {
    let old = before.profile.column(column.as_str());
    let both = old.zip(last.profile.column(column.as_str()));
    let is_defect = |rule: &DriftRule| match (rule, both) {
        (DriftRule::Vanished | DriftRule::Distinct, _) => true,
        (DriftRule::Nulls, Some((old, new))) => {
            let nulls = last.profile.nulls(new);
            nulls.points_above(before.profile.nulls(old)) > 0
        }
        // Corrections and backfills cover another period than the load before them.
        (DriftRule::Range, Some((_, new))) => {
            !matches!(new.column_type, ColumnType::Date | ColumnType::Timestamp)
        }
        _ => false,
    };
    drift(before, last)
        .into_iter()
        .filter(|one| one.subject.as_ref() == Some(column))
        .map(|one| one.rule)
        .filter(is_defect)
        .collect()
}

fn sizes_differ(before: &LoadQuality, last: &LoadQuality) -> bool {
    let found = drift(before, last);
    found.iter().any(|one| one.rule == DriftRule::Rows)
}

fn table_of(input: &DataObject) -> Option<&Name> {
    match input {
        DataObject::Rows(table) | DataObject::Table(table) | DataObject::Column(table, _) => {
            Some(table)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests;
