//! The test suites and their two tiers. Every test belongs to exactly one suite.

use clap::ValueEnum;

/// A named group of tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(crate) enum Suite {
    /// Unit and property tests of every crate
    Unit,
    /// End-to-end tests against real server processes
    E2e,
    /// Data, backups and commands of released versions
    Compatibility,
    /// The clinic demo, at a small size
    Demo,
    /// About a minute of fault injection into a real cluster (needs root on Linux)
    ChaosSmoke,
    /// Static checks of the Helm chart, the alert rules and the release workflow
    Chart,
    /// The web console: lints, types, unit tests, current assets, and a short run in Chromium
    Console,
    /// With --all: the longest end-to-end tests
    LongE2e,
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

/// Test program, start of the test's name, and its suite. The first match counts; all other tests
/// are in [`Suite::Unit`].
const MEMBERS: &[(&str, &str, Suite)] = &[
    ("e2e", "compatibility::", Suite::Compatibility),
    ("e2e", "streams::kafka", Suite::Kafka),
    ("e2e", "deliveries::faults::", Suite::DeliveryFaults),
    ("e2e", "deliveries::simulated_shop::", Suite::DeliveryFaults),
    ("e2e", "connectors::faults::", Suite::ConnectorFaults),
    ("e2e", "streams::peers::debezium_", Suite::Debezium),
    ("e2e", "recovery::", Suite::Recovery),
    ("e2e", "databases::", Suite::Postgres),
    ("e2e", "event_analysis::duckdb::", Suite::Duckdb),
    ("e2e", "event_analysis::purchases::", Suite::Duckdb),
    ("e2e", "scheduled_exports::duckdb::", Suite::Duckdb),
    ("e2e", "sql_generated::", Suite::Duckdb),
    ("e2e", "predictions::", Suite::Predictions),
    ("e2e", "access::mcp::sdk::", Suite::Mcp),
    ("e2e", "python::stubs::", Suite::Stubs),
    ("e2e", "python::reference::the_commands_", Suite::LongE2e),
    ("e2e", "models::faults::", Suite::LongE2e),
    ("e2e", "people::random::", Suite::LongE2e),
    ("e2e", "privacy::faults::", Suite::LongE2e),
    ("e2e", "privacy::markers::no_marker_", Suite::LongE2e),
    ("e2e", "project_templates::clinic_", Suite::LongE2e),
    ("e2e", "deliveries::event_goals::long_", Suite::LongE2e),
    ("e2e", "connectors::many_contacts::", Suite::ConnectorFaults),
    ("e2e", "web::wechat_sources::long_", Suite::ConnectorFaults),
    ("e2e", "template_mapping::long_", Suite::LongE2e),
    ("e2e", "rules::random::", Suite::LongE2e),
    ("e2e", "scaling::shards::a_cluster_", Suite::LongE2e),
    ("e2e", "scheduled_exports::leader_change::", Suite::LongE2e),
    ("e2e", "served_demo::the_demo_ends_", Suite::LongE2e),
    ("e2e", "single::crash_points::", Suite::LongE2e),
    ("e2e", "system::moving::", Suite::LongE2e),
    ("e2e", "", Suite::E2e),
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
    ("segments", "order::clickhouse::", Suite::Clickhouse),
    ("demo", "every_figure_of_a_small_chain", Suite::Demo),
    ("demo", "", Suite::MoreDemos),
    ("chaos", "smoke::", Suite::ChaosSmoke),
    ("chaos", "bugs::", Suite::KnownBugs),
    ("chaos", "", Suite::Chaos),
];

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
        let found = MEMBERS
            .iter()
            .find(|(owner, start, _)| *owner == program && test.starts_with(start));
        found.map_or(Self::Unit, |(.., suite)| *suite)
    }

    /// The integration test program that holds the whole suite, if one does.
    pub(super) fn program(self) -> Option<&'static str> {
        let found = MEMBERS.iter().find(|(.., suite)| *suite == self);
        found.map(|(program, ..)| *program)
    }

    /// Whether the suite consists of Rust tests, as opposed to running other tools.
    pub(super) fn has_rust_tests(self) -> bool {
        self == Self::Unit || self.program().is_some()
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
    fn no_rule_is_hidden_by_an_earlier_one() {
        for (program, start, suite) in MEMBERS {
            assert_eq!(Suite::of(program, start), *suite);
        }
    }
}
