//! `cargo xtask bench`: what Tagma reaches on this machine, measured in the release profile.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use clap::ValueEnum;

use crate::bench::{
    Report, Scale, Subject, changes, cluster, console, delivery, erasure, identity, journey, live,
    load, lookup, peers, security, segment, sql_limits, world,
};
use crate::cargo::Workspace;
use crate::stage::Stage;

/// Flags of the measurements.
#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Benchmark to run
    #[arg(value_enum, default_value_t)]
    what: What,
    /// Rows per loaded file [default: 3000000, changes: 20000000, live: 50000000, peers and shop:
    /// 2.5 per person, questions: 3 per person, postgres: 1000000]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=1_000_000_000))]
    rows: Option<u64>,
    /// Number of people [default: 2000000, changes: 200000, delivery: 5000000, console, erasure,
    /// live, peers, predict and production: 20000000]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=100_000_000))]
    people: Option<u64>,
    /// Loads per file, each into an empty cluster; for other benchmarks, the number of rounds
    #[arg(long, visible_alias = "repeats", value_name = "N", default_value_t = 3,
        value_parser = clap::value_parser!(u32).range(1..=100))]
    runs: u32,
    /// Timed calls per query; for `peers`, `shop` and `questions`, the maximum per round; for
    /// `delivery` and `journey`, triggering events, of which at most 100 are sent; for `lookup`,
    /// per connection and round
    #[arg(long, value_name = "N", default_value_t = 2_000,
        value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    calls: u32,
    /// Processes killed per failover scenario (leader, worker with and without replicas)
    #[arg(long, value_name = "N", default_value_t = 20,
        value_parser = clap::value_parser!(u32).range(1..=10_000))]
    deaths: u32,
    /// Number of full dumps that `changes` loads
    #[arg(long, value_name = "N", default_value_t = 365,
        value_parser = clap::value_parser!(u32).range(2..=10_000))]
    dumps: u32,
    /// For `delivery`: enforce a consent column, in which everybody agrees, and measure the memory
    /// of 2 million refusals
    #[arg(long)]
    consent: bool,
    /// Seed for the generated data; for `questions`, only for the questions
    #[arg(long, value_name = "N", default_value_t = 7)]
    seed: u64,
    /// File to which the results are also written, as JSON
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Directory for generated and server data; must be empty or new, and is removed at the end,
    /// except by `peers`, `predict`, `production`, `shop` and `questions` [default: target/bench,
    /// for these five: target/bench-NAME]
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Existing `tagma` binary to measure instead of building one
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// Build incrementally and with symbols, for rounds of profiling. Do not publish its figures
    #[arg(long, conflicts_with = "program")]
    profiling: bool,
    #[command(flatten)]
    peers: peers::Options,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
enum What {
    /// Throughput of `tagma load` for one file, until its rows can be queried
    Load,
    /// Throughput of loading the demo's five sources, until all merges are applied
    World,
    /// Time to undo the last of the demo's five sources; compares with `--baseline`
    Undo,
    /// Latency of segment queries over gRPC
    Segment,
    /// Delay of 100 live tags under 1,000 events per second, and what that costs counts
    Live,
    /// Delay from a streamed row to a live tag, during a load
    LiveLoad,
    /// Rate and memory of events over HTTP, compared with an NDJSON load
    Events,
    /// How quickly runaway SQL is stopped
    SqlLimits,
    /// Query overhead and failover times of a six-process cluster
    Cluster,
    /// What the continuous archive costs a load
    Archive,
    /// What TLS and a token add to a count; needs `openssl`
    Security,
    /// Rate and memory of a send to a local webhook, and the delay of a triggered campaign
    Delivery,
    /// Memory of people who wait in a journey, and the delay from an event to its webhook
    Journey,
    /// Throughput of identity resolution alone
    Identity,
    /// Queries and tag runs compared with ClickHouse and DuckDB; needs Python, and installs them
    Peers,
    /// The console's queries over keyed order lines, compared with ClickHouse and DuckDB
    Shop,
    /// Random audiences, charts, tags and SQL over an imported shop, compared with the same peers
    Questions,
    /// Training and scoring a predicted tag, compared with DuckDB and LightGBM, which it installs
    Predict,
    /// The Helm chart's cluster on an S3 server, with 800 tags; needs Python, and MinIO or
    /// micromamba
    Production,
    /// Time from a click in the audience builder to the painted count; needs Node.js and Chromium
    Console,
    /// Queries after many full dumps, and loads with table-wide keys compared with keys per person
    Changes,
    /// Time to hide and to purge one person in 2000, and the latency of counts meanwhile
    Erasure,
    /// Rate and latency of point reads over HTTP, compared with PostgreSQL, which it installs
    Lookup,
    /// Time to read a million rows over the PostgreSQL protocol, compared with PostgreSQL
    Postgres,
    /// All benchmarks except `peers`, `predict`, `console`, `changes`, `erasure`, `undo`, `lookup`,
    /// `postgres`, `production`, `shop`, `questions` and `live`
    #[default]
    All,
}

impl What {
    fn has(self, what: Self) -> bool {
        let is_separate = matches!(
            what,
            Self::Console | Self::Changes | Self::Erasure | Self::Undo | Self::Lookup
        );
        let is_separate =
            is_separate || what.is_script() || matches!(what, Self::Live | Self::Postgres);
        self == what || self == Self::All && !is_separate
    }

    /// Whether a script in `xtask/peers` takes the measurements.
    fn is_script(self) -> bool {
        matches!(
            self,
            Self::Peers | Self::Predict | Self::Production | Self::Shop | Self::Questions
        )
    }

    /// Whether the benchmark accepts `--baseline` and `--scale`.
    fn has_baseline(self) -> bool {
        matches!(
            self,
            Self::Peers | Self::Predict | Self::Shop | Self::Questions | Self::Undo
        )
    }
}

impl Arguments {
    /// The binary to measure, which is built unless `--program` names one.
    fn program(&self, workspace: &Workspace) -> Result<PathBuf> {
        match &self.program {
            Some(program) => Ok(std::path::absolute(program)?),
            None => build(workspace, if self.profiling { "bench" } else { "release" }),
        }
    }

    /// Rejects flags that the benchmark would ignore, and a baseline that does not exist.
    fn check(&self) -> Result<()> {
        if let Some(baseline) = self.peers.baseline() {
            ensure!(baseline.is_file(), "cannot find {}", baseline.display());
        }
        if self.what == What::Questions {
            return self.peers.check_questions();
        }
        ensure!(
            !self.peers.needs_questions(),
            "--questions and --print require `cargo xtask bench questions`"
        );
        if self.what == What::Shop {
            return self.peers.check_shop();
        }
        self.peers.check_scale(1.0)?;
        if self.what == What::Production {
            return self.peers.check_production();
        }
        ensure!(
            self.peers.fits_peers(),
            "--only names a part that requires `cargo xtask bench production`, `shop` or \
             `questions`"
        );
        ensure!(
            self.what == What::Peers
                || (self.what == What::Predict && self.peers.fits_predict())
                || self.peers == self.peers.shared(),
            "the options under \"Options of `peers`\" in --help require `cargo xtask bench peers`"
        );
        ensure!(
            self.what.has_baseline()
                || (self.what == What::Live && self.peers.baseline().is_none())
                || self.peers == peers::Options::default(),
            "--baseline and --scale require a benchmark that compares binaries, such as `peers` \
             or `undo`; `live` accepts only --scale"
        );
        Ok(())
    }

    fn folder(&self, workspace: &Workspace, default: &str) -> PathBuf {
        let folder = self.data.as_deref().unwrap_or(Path::new(default));
        workspace.root().join(folder)
    }

    fn scale(&self, rows: u64, people: u64) -> Scale {
        Scale {
            rows: self.rows.unwrap_or(rows),
            people: self.people.unwrap_or(people),
            runs: self.runs,
            calls: self.calls,
            deaths: self.deaths,
            seed: self.seed,
        }
    }
}

/// Builds Tagma, measures, prints the figures.
pub(crate) fn run(arguments: &Arguments) -> Result<()> {
    let workspace = Workspace::locate()?;
    let mut report = Report::new();
    let has = |what| arguments.what.has(what);
    arguments.check()?;
    if arguments.what.is_script() {
        compare(&workspace, arguments, &mut report)?;
    }
    if !arguments.what.is_script() && arguments.what != What::Identity {
        let folder = arguments.folder(&workspace, "target/bench");
        let subject = Subject::new(arguments.program(&workspace)?, &folder)?;
        let measured = if has(What::Postgres) {
            let scale = arguments.scale(lookup::transfer::ROWS, 0);
            lookup::transfer::measure(&workspace, &subject, &scale, &mut report)
        } else {
            measure(&workspace, arguments, &subject, &mut report)
        };
        if subject.is_interrupted() {
            subject.remove()?;
            bail!("interrupted; nothing is left behind");
        }
        measured.with_context(|| {
            let folder = subject.folder().display();
            format!("the benchmark failed (data and logs: {folder})")
        })?;
        subject.remove()?;
    }
    if has(What::Identity) {
        identity::measure(&workspace, &mut report)?;
    }
    report.print();
    if let Some(file) = &arguments.json {
        std::fs::write(file, report.json()?)
            .with_context(|| format!("cannot write {}", file.display()))?;
        println!("\nResults written to {}", file.display());
    }
    report.judge()
}

/// The comparison with the peers, which keeps its data between runs.
fn compare(workspace: &Workspace, arguments: &Arguments, report: &mut Report) -> Result<()> {
    let options = &arguments.peers;
    let people = arguments.people.unwrap_or(match arguments.what {
        What::Shop | What::Questions => options.scaled(peers::SHOP_PEOPLE),
        _ => options.default_people(),
    });
    let rows = match arguments.what {
        What::Questions => people * 3,
        _ => people * 5 / 2,
    };
    let scale = arguments.scale(rows, people);
    let program = arguments.program(workspace)?;
    let (script, folder) = match arguments.what {
        What::Predict => (peers::PREDICT_SCRIPT, "target/bench-predict"),
        What::Production => (peers::PRODUCTION_SCRIPT, "target/bench-production"),
        What::Shop => (peers::SHOP_SCRIPT, "target/bench-shop"),
        What::Questions => (peers::QUESTIONS_SCRIPT, "target/bench-questions"),
        _ => (peers::SCRIPT, "target/bench-peers"),
    };
    let folder = arguments.folder(workspace, folder);
    let plan = peers::Plan::new(&program, &folder, &scale, options)?;
    plan.measure(workspace, script, report)
}

/// What needs a cluster.
fn measure(
    workspace: &Workspace,
    arguments: &Arguments,
    subject: &Subject,
    report: &mut Report,
) -> Result<()> {
    let scale = match arguments.what {
        What::Console => arguments.scale(0, 20_000_000),
        What::Changes => arguments.scale(changes::KEYS, changes::MEMBERS),
        What::Erasure => arguments.scale(0, erasure::PEOPLE),
        What::Undo => arguments.scale(0, arguments.peers.scaled(world::undo::PEOPLE)),
        What::Live => {
            let scaled = |full| arguments.peers.scaled(full);
            arguments.scale(scaled(live::HISTORY), scaled(live::PEOPLE))
        }
        _ => arguments.scale(3_000_000, 2_000_000),
    };
    if arguments.what.has(What::Load) {
        load::measure(subject, &scale, report)?;
    }
    if arguments.what.has(What::World) {
        world::measure(workspace, subject, &scale, report)?;
    }
    if arguments.what.has(What::Undo) {
        let baseline = arguments.peers.baseline();
        world::undo::measure(workspace, subject, baseline, &scale, report)?;
    }
    if arguments.what.has(What::Segment) {
        segment::measure(subject, &scale, report)?;
    }
    if arguments.what.has(What::Live) {
        live::measure(subject, &scale, report)?;
    }
    if arguments.what.has(What::LiveLoad) {
        live::during_load::measure(subject, &scale, report)?;
    }
    if arguments.what.has(What::Events) {
        crate::bench::events::measure(subject, &scale, report)?;
    }
    if arguments.what.has(What::SqlLimits) {
        sql_limits::measure(subject, &scale, report)?;
    }
    if arguments.what.has(What::Cluster) {
        cluster::measure(subject, &scale, report)?;
    }
    if arguments.what.has(What::Lookup) {
        lookup::measure(workspace, subject, &scale, report)?;
    }
    if arguments.what.has(What::Archive) {
        load::measure_archive(subject, &scale, report)?;
    }
    if arguments.what.has(What::Security) {
        security::measure(subject, &scale, report)?;
    }
    if arguments.what.has(What::Delivery) {
        let people = arguments.people.unwrap_or(delivery::PEOPLE);
        delivery::measure(
            subject,
            &Scale { people, ..scale },
            arguments.consent,
            report,
        )?;
        if arguments.consent {
            delivery::measure_refusals(subject, report)?;
        }
    }
    if arguments.what.has(What::Journey) {
        journey::measure(subject, &scale, report)?;
    }
    if arguments.what.has(What::Console) {
        console::measure(workspace, subject, &scale, report)?;
    }
    if arguments.what.has(What::Erasure) {
        erasure::measure(subject, &scale, report)?;
    }
    if arguments.what.has(What::Changes) {
        changes::measure(subject, &scale, arguments.dumps, report)?;
    }
    Ok(())
}

/// Builds the binary without crash points, and returns its path. Both profiles have one directory.
fn build(workspace: &Workspace, profile: &str) -> Result<PathBuf> {
    let arguments = [
        "build",
        "--profile",
        profile,
        "--locked",
        "--package",
        "tagma-cli",
        "--bin",
        "tagma",
    ];
    Stage::cargo(workspace, "build", &arguments).run()?;
    Ok(workspace.target().join("release/tagma"))
}
