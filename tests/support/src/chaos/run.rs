//! One chaos run: starts a cluster and its clients, injects faults, and checks the responses.

use std::fs;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tagma_proto::pb::ingest::v1::{
    OpenProducerRequest, WriteRequest, ingest_service_client::IngestServiceClient,
};
use tokio::runtime::Runtime;
use tokio::time::timeout;

use super::cast::Cast;
use super::check::Violation;
use super::clients::{Crew, Lines, Outcome, Shared, call};
use super::figures::{Broken, Failover, Faults, Figures, Silences};
use super::history::{Answer, History};
use super::nemesis::{Nemesis, gate_setting};
use super::plan::{Fault, Goals, Plan, draw};
use super::verdict::{judge, look_back, reigns};
use super::visits::DEFINITIONS;
use crate::harness::{
    Cluster, Flags, Gates, Ground, Network, Volume, has_crash_points, wait_until,
};

/// The numbers of coordinators and workers.
const PROCESSES: (usize, usize) = (3, 3);

/// Limits so small that checkpoints, snapshots, flushes and compactions happen constantly.
const SMALL: Flags<'static> = Flags {
    coordinator: &[
        "--checkpoint-identifiers",
        "200",
        "--checkpoint-entries",
        "500",
        "--checkpoint-interval",
        "500ms",
        "--snapshot-entries",
        "300",
    ],
    worker: &[
        "--flush-rows",
        "2000",
        "--flush-interval",
        "1s",
        "--compact-runs",
        "2",
    ],
};

/// Runtime threads per process: enough to keep it running while shards block at crash points.
const THREADS: &str = "16";

/// How long to wait for clients to stop, in addition to `Settings::patience`.
const GRACE: Duration = Duration::from_secs(15);

/// To reach its goals on a slow machine, a run adds at most this multiple of its planned faults.
const MORE_FAULTS: usize = 4;

/// The configuration of a run.
#[derive(Debug, Clone, Copy)]
pub struct Settings<'a> {
    /// The seed for faults, requests and queries.
    pub seed: u64,
    /// Faults, work and goals.
    pub plan: Plan<'a>,
    /// How long the cluster may take to recover from a fault.
    pub patience: Duration,
    /// A deliberate bug to enable, to test the checkers: one of
    /// `tagma_core::known_bug::CLUSTER_BUGS`.
    pub bug: Option<&'a str>,
}

/// The result of a run.
#[derive(Debug)]
pub struct Report {
    /// Its statistics.
    pub figures: Figures,
    /// The violations found; empty if all guarantees held.
    pub violations: Vec<Violation>,
}

/// The maximum number of violations that an error lists.
const SHOWN: usize = 10;

impl Report {
    /// Checks that the run found no violation.
    ///
    /// # Errors
    /// There are violations. The message lists the first ones.
    pub fn judge(&self) -> Result<()> {
        let (all, first) = (self.violations.len(), self.violations.iter().take(SHOWN));
        let told: Vec<String> = first.map(|violation| format!("  {violation}")).collect();
        ensure!(
            told.is_empty(),
            "{all} promises broken:\n{}",
            told.join("\n")
        );
        Ok(())
    }
}

/// Starts a cluster, injects all faults, and checks the history.
///
/// # Errors
/// The harness itself failed. The error includes the logs of a cluster that had started.
pub fn run(settings: &Settings) -> Result<Report> {
    let has = |wanted| settings.plan.mix.iter().any(|(fault, _)| *fault == wanted);
    let gates = match has(Fault::PauseWorker) && has_crash_points()? {
        true => Some(Gates::new()?),
        false => None,
    };
    let volume = Volume::new()?;
    let needs_volume = settings
        .plan
        .mix
        .iter()
        .any(|(fault, _)| fault.needs_volume());
    ensure!(volume.is_some() || !needs_volume, "needs {}", Volume::NEEDS);
    Network::with(&Cluster::names_of(PROCESSES), |network| {
        let ground = Ground {
            network: Some(network),
            volume,
            variables: variables(settings.bug, gates.as_ref()),
        };
        run_on(ground, settings, gates.as_ref())
    })
}

fn run_on(ground: Ground, settings: &Settings, gates: Option<&Gates>) -> Result<Report> {
    let shards = settings.plan.work.shards.to_string();
    let coordinator = &[SMALL.coordinator, &["--shards", &shards]].concat();
    let flags = Flags {
        coordinator,
        ..SMALL
    };
    let mut cluster = Cluster::start_on_ground(ground, PROCESSES, flags)?;
    let outcome = live_through(&mut cluster, settings, gates);
    if outcome
        .as_ref()
        .is_ok_and(|report| !report.violations.is_empty())
    {
        print(&cluster.failure(&anyhow!("a promise was broken")));
    }
    outcome.map_err(|error| cluster.failure(&error))
}

/// The environment variables of every process.
fn variables(bug: Option<&str>, gates: Option<&Gates>) -> Vec<(String, String)> {
    let bug = bug.map(|bug| format!("{bug}=return"));
    let settings: Vec<String> = bug.into_iter().chain(gates.map(gate_setting)).collect();
    if settings.is_empty() {
        return Vec::new();
    }
    let variables = [
        ("TAGMA_FAILPOINTS", settings.join(";")),
        ("TOKIO_WORKER_THREADS", THREADS.to_owned()),
    ];
    let variables = variables.map(|(name, value)| (name.to_owned(), value));
    variables.into()
}

#[allow(clippy::print_stdout, reason = "shown where the test fails")]
fn print(logs: &anyhow::Error) {
    println!("{logs}");
}

fn live_through(
    cluster: &mut Cluster,
    settings: &Settings,
    gates: Option<&Gates>,
) -> Result<Report> {
    let runtime = Runtime::new()?;
    let mut random = StdRng::seed_from_u64(settings.seed);
    let faults = draw(settings.plan.mix, &mut random);
    let lines = runtime.block_on(async { Lines::open(cluster.client().endpoint()) })?;
    let cast = Arc::new(Cast::draw(random.random()));
    begin(cluster, &cast, (&runtime, &lines))?;

    let shared = Arc::new(Shared::new(lines, settings.patience));
    let started = Instant::now();
    let crew = Crew::start(&runtime, &shared, &cast, settings.plan.work, &mut random);
    let mut nemesis = Nemesis {
        cluster: &mut *cluster,
        runtime: &runtime,
        shared: Arc::clone(&shared),
        patience: settings.patience,
        random: StdRng::seed_from_u64(random.random()),
        gates,
        faults: Faults::default(),
        silences: Silences::default(),
        answers: Vec::new(),
        violations: Vec::new(),
    };
    let healed = strike_all(&mut nemesis, &faults, &settings.plan.goals);
    let Nemesis {
        faults: done,
        silences,
        answers,
        mut violations,
        ..
    } = nemesis;
    let told = match broken(&shared, healed) {
        Some(broken) => Err(broken),
        None => runtime.block_on(finish(&shared, crew, answers, settings.patience)),
    };
    let history = match told {
        Ok((mut history, contradictions)) => {
            history.reigns = reigns(cluster)?;
            violations.extend(contradictions);
            violations.extend(judge(cluster.client(), &shared, &history));
            history
        }
        Err(broken) => {
            violations.push(broken);
            History::default()
        }
    };
    runtime.shutdown_background();
    let figures = Figures {
        seed: settings.seed,
        seconds: started.elapsed().as_secs(),
        faults: done,
        expressions: shared.expressions(),
        longest_silence_ms: shared.longest_silence() / 1_000_000,
        failover: Failover::of(&silences),
        broken: Broken::of(&violations),
        ..Figures::of(&history)
    };
    Ok(Report {
        figures,
        violations,
    })
}

/// The violation that aborts the run, if a client has failed or the cluster did not recover.
fn broken(shared: &Shared, healed: Result<()>) -> Option<Violation> {
    if let Err(error) = shared.check() {
        return Some(Violation::Refused(format!("{error:#}")));
    }
    let error = healed.err()?;
    Some(Violation::NotHealed(with_waits(shared, &error)))
}

/// Declares the tables and tags, loads the rows of the [`Cast`] and runs its tags. Then waits until
/// every coordinator serves them.
fn begin(cluster: &Cluster, cast: &Cast, (runtime, lines): (&Runtime, &Lines)) -> Result<()> {
    let client = cluster.client();
    let definitions = cluster.folder().join("definitions.yaml");
    fs::write(
        &definitions,
        format!("{DEFINITIONS}---\n{}", cast.definitions()),
    )?;
    client.ask(&["apply", "-f", &definitions.to_string_lossy()])?;
    let opened = until_answered(|| {
        let name = "cast".to_owned();
        let mut client = IngestServiceClient::new(lines.to(1));
        runtime.block_on(call(client.open_producer(OpenProducerRequest { name })))
    })?;
    let write = WriteRequest {
        producer: opened.producer,
        epoch: opened.epoch,
        sequence: opened.last_sequence + 1,
        ..cast.rows()
    };
    let taken = until_answered(|| {
        let mut client = IngestServiceClient::new(lines.to(1));
        runtime.block_on(call(client.write(write.clone())))
    })?;
    ensure!(taken.rejected == 0, "rows of the cast are set aside");
    let tags = cast.tag_names();
    let run = ["tag", "run"].into_iter();
    let run: Vec<&str> = run.chain(tags.iter().map(String::as_str)).collect();
    client.ask(&run)?;
    for coordinator in (1..).take(PROCESSES.0) {
        let client = cluster.client_of(coordinator)?;
        client.until_done(&["count", "TRUE", "--linearizable"])?;
    }
    Ok(())
}

fn until_answered<T>(mut ask: impl FnMut() -> Outcome<T>) -> Result<T> {
    wait_until("the cast is taken", || {
        Ok(match ask() {
            Outcome::Answer(answer) => Ok(answer),
            other => Err(other.said()),
        })
    })
}

/// Formats an error together with the clients' open requests.
fn with_waits(shared: &Shared, error: &anyhow::Error) -> String {
    let waits = shared.waits.tell().join("\n    ");
    format!("{error:#}; open requests:\n    {waits}")
}

/// Stops the clients and repeats earlier queries. Returns the history, and the violations that the
/// clients found themselves.
async fn finish(
    shared: &Shared,
    crew: Crew,
    answers: Vec<Answer>,
    patience: Duration,
) -> std::result::Result<(History, Vec<Violation>), Violation> {
    shared.end();
    let refused = |error: anyhow::Error| Violation::Refused(format!("{error:#}"));
    let joined = timeout(patience + GRACE, crew.join()).await;
    let joined = joined.map_err(|_| {
        let lacking = anyhow!("clients have not ended after {:?}", patience + GRACE);
        Violation::NotHealed(with_waits(shared, &lacking))
    })?;
    let (mut history, mut violations) = joined.map_err(refused)?;
    let given_up = shared.given_up().into_iter();
    violations.extend(given_up.map(Violation::NotHealed));
    history.answers.extend(answers);
    look_back(shared, &mut history).await.map_err(refused)?;
    Ok((history, violations))
}

/// Injects all faults, then waits until the goals are reached and all shards respond.
fn strike_all(nemesis: &mut Nemesis, faults: &[Fault], goals: &Goals) -> Result<()> {
    for (done, fault) in (1..).zip(faults) {
        // Pace the faults: some rows are written before the first, and half the row goal before the
        // last.
        nemesis.wait_for_rows(done * goals.rows / (2 * faults.len() as u64))?;
        nemesis.strike(*fault)?;
    }
    for _ in 0..MORE_FAULTS * faults.len() {
        let Some(fault) = nemesis.lacks(goals) else {
            break;
        };
        nemesis.strike(fault)?;
    }
    nemesis.wait_for_answers()?;
    while nemesis.shared.rows() < goals.rows {
        nemesis.wait_for_rows(nemesis.shared.rows())?;
    }
    Ok(())
}
