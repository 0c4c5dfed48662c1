//! The example from the first file to the last figure.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Result;

use super::reference::World;
use super::summary::Summary;
use super::{audiences, compare, language, load, people};
use crate::cargo::Workspace;
use crate::demo::client::{Client, list, number, utf8};
use crate::demo::cluster;
use crate::demo::interrupt::Interrupt;
use crate::demo::server::Server;
use crate::demo::text::{thousands, took};

/// What `now()` means: the first day that is not in the data.
pub(super) const AS_OF: &str = "2026-07-01";
/// Where the chain's calendar is.
const ZONE: &str = "Asia/Shanghai";
/// People in the copy that is served, which should be ready within seconds.
const SERVED_PEOPLE_MAX: u32 = 20_000;

/// What is run, and where.
pub(crate) struct Settings<'a> {
    /// The binary.
    pub(crate) program: PathBuf,
    /// A folder of the demo's own.
    pub(crate) folder: &'a Path,
    /// How many people there are.
    pub(crate) people: u32,
    /// Another seed makes other people.
    pub(crate) seed: u64,
    /// Whether it is served afterwards.
    pub(crate) serves: bool,
    /// What answers.
    pub(crate) processes: Processes,
    /// Whether somebody has asked to end.
    pub(crate) interrupt: &'a Interrupt,
}

/// What a demo runs on. Its figures are the same on all.
#[derive(Clone, Copy)]
pub(crate) enum Processes {
    /// `tagma up`.
    One,
    /// Coordinators and workers.
    Cluster,
}

/// A running cluster, and what the demo's stages need.
pub(super) struct Stand<'a> {
    pub(super) client: Client,
    /// The generated world.
    pub(super) world: PathBuf,
    pub(super) folder: &'a Path,
}

/// What the generator wrote.
struct Generated {
    people: u64,
    /// Number of rows, by table name.
    tables: serde_json::Value,
}

/// The result of computing all tags.
struct TagRun {
    names: Vec<String>,
    elapsed: Duration,
}

/// Runs the example in an empty folder; serves it afterwards if wanted.
pub(crate) fn run(workspace: &Workspace, settings: &Settings) -> Result<()> {
    let started = Instant::now();
    let example = workspace.root().join("docs/examples/clinic");
    let mut server = start(settings)?;
    let client = Client::new(&settings.program, server.endpoint(), settings.folder);
    let stand = Stand {
        client: client.until(settings.interrupt),
        world: settings.folder.join("clinic"),
        folder: settings.folder,
    };
    let generated = generate(&stand, settings)?;
    wait_ready(&mut server, &stand.client)?;
    define(&stand, &example)?;
    let loaded = load::sources(&stand, &generated.tables)?;
    let resolution = people::judge(&stand)?;
    let tags = compute_tags(&stand)?;
    let count_latencies_ms = audiences::count(&stand)?;
    println!("\n==> compare with the reference implementation, which reads the files directly");
    let world = World::read(&stand.world)?;
    loaded.compare(&world)?;
    let known = compare::people(&stand, &world, &tags.names)?;
    people::show_one(&stand, &known)?;
    let compared_examples = language::ask(&stand, workspace.root(), &world)?;
    let summary = Summary {
        generated_people: generated.people,
        loaded,
        resolution,
        tags: tags.names.len(),
        tag_time: tags.elapsed,
        count_latencies_ms,
        compared_people: world.people.len() as u64,
        compared_examples,
        total_time: started.elapsed(),
    };
    server.stop()?;
    if settings.serves {
        return serve(settings, &summary);
    }
    println!("\n{}", summary.stopped(settings.processes));
    Ok(())
}

/// Starts an empty cluster, and empties the demo's directory for it.
fn start(settings: &Settings) -> Result<Server> {
    let (program, zone) = (&settings.program, ["--timezone", ZONE]);
    match settings.processes {
        Processes::One => Server::start_with(program, settings.folder, &zone),
        Processes::Cluster => cluster::start(program, settings.folder, &zone),
    }
}

fn wait_ready(server: &mut Server, client: &Client) -> Result<()> {
    let status = ["cluster", "status", "--request-timeout", "2s"];
    server.wait_until(|_| client.ask_quietly(&status).is_ok())
}

/// Serves a second copy of the example. The checked one has fixed dates, so that queries about the
/// last days would find nothing.
fn serve(settings: &Settings, summary: &Summary) -> Result<()> {
    let people = settings.people.min(SERVED_PEOPLE_MAX);
    println!("\n==> start again for your own queries, with data that ends yesterday");
    let count = people.to_string();
    let mut server = match settings.processes {
        Processes::One => {
            let flags = ["--demo", "--demo-people", count.as_str()];
            let mut server = Server::start_with(&settings.program, settings.folder, &flags)?;
            // The server answers queries while it is still loading, so only this line will do.
            let log = settings.folder.join("server.log");
            let is_ready = |text: String| text.lines().any(|line| line.starts_with("ready: "));
            server.wait_until(|_| fs::read_to_string(&log).is_ok_and(is_ready))?;
            println!("  campaigns, history and models follow: the web console shows the progress");
            server
        }
        Processes::Cluster => {
            let mut server = start(settings)?;
            let client = Client::new(&settings.program, server.endpoint(), settings.folder);
            let client = client.until(settings.interrupt);
            wait_ready(&mut server, &client)?;
            client.ask(&["demo", "load", "--people", &count])?;
            server
        }
    };
    let text = summary.serving(&settings.program, server.endpoint(), people);
    println!("\n{text}");
    server.serve(settings.interrupt)
}

/// Writes the files of all sources.
fn generate(stand: &Stand, settings: &Settings) -> Result<Generated> {
    println!("\n==> generate customer data for a chain of clinics with five sources");
    let (people, seed) = (settings.people.to_string(), settings.seed.to_string());
    let mut arguments = vec!["demo", "generate", "--out", "clinic", "--people", &people];
    if settings.seed != 1 {
        arguments.extend(["--seed", &seed]);
    }
    let made = stand.client.ask(&arguments)?;
    let generated = Generated {
        people: number(&made, &["people", "all"])?,
        tables: made["tables"].clone(),
    };
    println!(
        "  {} people, {} rows in {} files",
        thousands(generated.people),
        thousands(number(&made, &["rows"])?),
        number(&made, &["files"])?
    );
    Ok(generated)
}

fn define(stand: &Stand, example: &Path) -> Result<()> {
    println!("\n==> apply the definitions (YAML and SQL files)");
    let applied = stand.client.ask(&["apply", "-f", utf8(example)?])?;
    let changes = list(&applied, "changes")?;
    let of = |kind: &str| changes.iter().filter(|c| c["document"] == kind).count();
    println!(
        "  {} identifier types, {} tables, {} tags, {} segments",
        of("identifier"),
        of("table"),
        of("tag"),
        of("segment")
    );
    Ok(())
}

/// Computes all tags.
fn compute_tags(stand: &Stand) -> Result<TagRun> {
    println!("\n==> compute the tags");
    let started = Instant::now();
    let answer = stand.client.ask(&["tag", "run", "--as-of", AS_OF])?;
    let elapsed = started.elapsed();
    let versions = list(&answer, "versions")?;
    let names = versions
        .iter()
        .filter_map(|version| version["tag"].as_str());
    let names: Vec<String> = names.map(str::to_owned).collect();
    println!(
        "  {} tags computed for all people and published atomically in {}",
        names.len(),
        took(elapsed)
    );
    Ok(TagRun { names, elapsed })
}

/// Writes a file for `members` and answers its text.
pub(super) fn members(stand: &Stand, expression: &str, flags: &[&str]) -> Result<String> {
    let out = stand.folder.join("members.csv");
    let path = utf8(&out)?;
    let members = ["members", expression, "--purpose=operations", "--out", path];
    let arguments = [&members, flags].concat();
    stand.client.ask_quietly(&arguments)?;
    let text = fs::read_to_string(&out)?;
    fs::remove_file(&out)?;
    Ok(text)
}
