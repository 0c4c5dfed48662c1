//! The test suites and their two tiers. Every test belongs to exactly one suite.

use clap::ValueEnum;

use super::task::Inputs;

/// A named group of tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(crate) enum Suite {
    /// Unit and property tests of every crate
    Unit,
    /// End-to-end tests against real server processes
    E2e,
    /// Data and backups of the newest release, and the commands of all releases
    Compatibility,
    /// The clinic demo, at a small size
    Demo,
    /// About a minute of fault injection into a real cluster (needs root on Linux)
    ChaosSmoke,
    /// Static checks of the Helm chart, the alert rules and the release workflow
    Chart,
    /// The web console: lints, types, unit tests, current assets, and a short run in Chromium
    Console,
    /// With --all: data and backups of the releases before the newest
    OlderReleases,
    /// With --all: the longest end-to-end tests
    LongE2e,
    /// With --all: the longest unit and property tests
    LongUnit,
    /// With --all: more random expressions compared with the oracle
    MoreSegments,
    /// With --all: every journey and screen of the web console in Chromium
    Browser,
    /// With --all: the CDNOW demo, the demo on a cluster, an interrupted demo, `bench world`
    MoreDemos,
    /// With --all: streaming from librdkafka's mock cluster
    Kafka,
    /// With --all: sends and syncs while the leader is killed and the channel times out
    DeliveryFaults,
    /// With --all: the uplift's interval in 100 campaigns with shared addresses and merges
    Uplift,
    /// With --all: MariaDB and Kafka connectors while the leader is killed
    ConnectorFaults,
    /// With --all: sick nodes, lost disks, damaged objects and upgrades of a cluster on MinIO
    Recovery,
    /// With --all: loading from PostgreSQL, PgBouncer and MariaDB servers
    #[value(name = "databases", alias = "postgres")]
    Postgres,
    /// With --all: sequences and funnels compared with ClickHouse
    Clickhouse,
    /// With --all: random event analyses and exported snapshots compared with DuckDB
    Duckdb,
    /// With --all: change capture from PostgreSQL and MySQL through Debezium
    Debezium,
    /// With --all: predictive models compared with LightGBM, lifetimes and scikit-learn
    Predictions,
    /// With --all: the official Python SDK as a client of the MCP server
    Mcp,
    /// With --all: Java and Go stubs generated from the protos
    Stubs,
    /// With --all: every kind of fault, many times (needs root on Linux)
    Chaos,
    /// With --all: known bugs are put back, and the chaos checkers must find them
    KnownBugs,
    /// With --all: the image and the chart on a real one-node Kubernetes (needs root on Linux)
    Kubernetes,
    /// With --all: the wheel and the archive, installed without Rust
    Packages,
    /// With --all: rustdoc and its examples
    Docs,
    /// With --all: clippy on the build without failpoints, and on the Kafka suite
    Lints,
}

/// Test program, start of the test's name, and its suite. The first match counts.
const MEMBERS: &[(&str, &str, Suite)] = &[
    (
        "e2e",
        "compatibility::upgrade::older_",
        Suite::OlderReleases,
    ),
    ("e2e", "compatibility::", Suite::Compatibility),
    ("e2e", "streams::kafka", Suite::Kafka),
    ("e2e", "deliveries::faults::", Suite::DeliveryFaults),
    ("e2e", "deliveries::simulated_shop::", Suite::DeliveryFaults),
    ("e2e", "connectors::faults::", Suite::ConnectorFaults),
    ("e2e", "streams::peers::debezium_", Suite::Debezium),
    ("e2e", "recovery::", Suite::Recovery),
    ("e2e", "databases::", Suite::Postgres),
    ("e2e", "import::database::", Suite::Postgres),
    ("e2e", "event_analysis::duckdb::", Suite::Duckdb),
    ("e2e", "event_analysis::purchases::", Suite::Duckdb),
    (
        "e2e",
        "row_changes::purchases::related::duckdb::",
        Suite::Duckdb,
    ),
    ("e2e", "scheduled_exports::duckdb::", Suite::Duckdb),
    ("e2e", "sql_generated::", Suite::Duckdb),
    ("e2e", "predictions::", Suite::Predictions),
    ("e2e", "access::mcp::sdk::", Suite::Mcp),
    ("e2e", "python::stubs::", Suite::Stubs),
    ("e2e", "connectors::many_contacts::", Suite::ConnectorFaults),
    ("e2e", "web::webhooks::long_", Suite::ConnectorFaults),
    ("e2e", "web::wechat_sources::long_", Suite::ConnectorFaults),
    (
        "segments",
        "random::random_expressions_second",
        Suite::MoreSegments,
    ),
    (
        "segments",
        "random::random_expressions_third",
        Suite::MoreSegments,
    ),
    ("delivery", "holdout::the_interval_covers_", Suite::Uplift),
    (
        "tagma_slots",
        "tests::reports::the_interval_covers_",
        Suite::Uplift,
    ),
    ("segments", "order::clickhouse::", Suite::Clickhouse),
    ("demo", "every_figure_of_a_small_chain", Suite::Demo),
    ("demo", "", Suite::MoreDemos),
    ("chaos", "smoke::", Suite::ChaosSmoke),
    ("chaos", "bugs::", Suite::KnownBugs),
    ("chaos", "", Suite::Chaos),
];

/// The file of [`slow_tests`].
pub(super) const SLOW_TESTS_PATH: &str = "xtask/src/testing/slow_tests.txt";

/// The test program and the start of the name of each test that is too slow for the default tier.
pub(super) fn slow_tests() -> impl Iterator<Item = (&'static str, &'static str)> {
    let lines = include_str!("slow_tests.txt").lines();
    let rules = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
    rules.map(|line| line.split_once(' ').unwrap_or((line, "")))
}

/// What may run beside a test. The queue runs these groups one after the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Company {
    /// Any other test of this group.
    Shared,
    /// Tests that kill or pause the nodes of their cluster.
    Faults,
    /// Nothing: a starved cluster finds fewer bugs, and Kubernetes and cargo starve other tests.
    Alone,
}

impl Company {
    /// How many tests run at the same time, beside `busy` threads of other programs.
    pub(super) fn slots(self, cores: usize, busy: usize) -> usize {
        match self {
            // End-to-end tests wait for their servers about half of the time. A busy thread takes
            // the place of a test, so that the servers' timeouts hold as on an idle machine.
            Self::Shared => (2 * cores).saturating_sub(busy).max(1),
            Self::Faults => cores,
            Self::Alone => 1,
        }
    }
}

impl Suite {
    /// What `cargo xtask test` runs without arguments.
    pub(crate) const DEFAULT: &[Self] = &[
        Self::Unit,
        Self::E2e,
        Self::Compatibility,
        Self::Demo,
        Self::ChaosSmoke,
        Self::Chart,
        Self::Console,
    ];

    /// The suite of a test of a program.
    pub(super) fn of(program: &str, test: &str) -> Self {
        let matches = |owner: &str, start: &str| owner == program && test.starts_with(start);
        let named = MEMBERS
            .iter()
            .find(|(owner, start, _)| matches(owner, start));
        if let Some((.., suite)) = named {
            return *suite;
        }
        let is_slow = slow_tests().any(|(owner, start)| matches(owner, start));
        match (program, is_slow) {
            ("e2e", false) => Self::E2e,
            ("e2e", true) => Self::LongE2e,
            (_, false) => Self::Unit,
            (_, true) => Self::LongUnit,
        }
    }

    /// The integration test program that holds the whole suite, if one does.
    pub(super) fn program(self) -> Option<&'static str> {
        if matches!(self, Self::E2e | Self::LongE2e) {
            return Some("e2e");
        }
        let found = MEMBERS.iter().find(|(.., suite)| *suite == self);
        found.map(|(program, ..)| *program)
    }

    /// Whether any test program can hold tests of the suite.
    pub(super) fn spans_programs(self) -> bool {
        matches!(self, Self::Unit | Self::LongUnit)
    }

    /// Whether the suite consists of Rust tests, as opposed to running other tools.
    pub(super) fn has_rust_tests(self) -> bool {
        self.spans_programs() || self.program().is_some()
    }

    pub(super) fn company(self) -> Company {
        match self {
            Self::ChaosSmoke | Self::Chaos | Self::KnownBugs | Self::Kubernetes => Company::Alone,
            Self::Docs | Self::Lints => Company::Alone,
            Self::DeliveryFaults | Self::ConnectorFaults | Self::Recovery => Company::Faults,
            _ => Company::Shared,
        }
    }

    /// The files that its Rust tests read. Only suites that are known to read no page of the
    /// manual keep their passes when one changes.
    pub(super) fn inputs(self) -> Inputs {
        match self {
            Self::ChaosSmoke | Self::Chaos | Self::KnownBugs => Inputs::Data,
            Self::DeliveryFaults | Self::ConnectorFaults | Self::Uplift => Inputs::Data,
            Self::MoreSegments | Self::Clickhouse | Self::Duckdb => Inputs::Data,
            Self::Kafka | Self::Debezium | Self::Predictions => Inputs::Data,
            _ => Inputs::Docs,
        }
    }

    /// The name on the command line.
    pub(super) fn name(self) -> String {
        let value = self.to_possible_value();
        value.map_or_else(String::new, |value| value.get_name().to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_that_no_rule_names_is_in_the_default_tier() {
        for (program, test) in [("e2e", "new::test"), ("segments", "new"), ("new", "test")] {
            assert!(Suite::DEFAULT.contains(&Suite::of(program, test)));
        }
    }

    #[test]
    fn each_busy_thread_takes_the_place_of_a_test() {
        let slots = [0, 1, 2, 9].map(|busy| Company::Shared.slots(2, busy));
        assert_eq!(slots, [4, 3, 2, 1]);
    }

    #[test]
    fn no_rule_is_hidden_by_an_earlier_one() {
        for (program, start, suite) in MEMBERS {
            assert_eq!(Suite::of(program, start), *suite);
        }
        for (program, start) in slow_tests() {
            let suite = Suite::of(program, start);
            assert!(matches!(suite, Suite::LongE2e | Suite::LongUnit), "{start}");
        }
    }
}
