//! The console: from a click in the audience builder to the painted count, in headless Chromium.
//!
//! `console/bench/count.mjs` checks and unchecks cities. No audience repeats, so no count comes
//! from a cache. Without a GPU, most of the time is rendering and painting.

use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use serde::Deserialize;

use super::report::{Figure, Report, Target};
use super::subject::Subject;
use super::{Scale, segment};
use crate::cargo::Workspace;
use crate::demo::server::free_address;
use crate::npm;

const P95_MS: f64 = 100.0;

/// The output of `console/bench/count.mjs`.
#[derive(Deserialize)]
struct ClickTimes {
    people: u64,
    clicks: u32,
    p50_ms: f64,
    p95_ms: f64,
    max_ms: f64,
}

/// Loads the people, computes their tags, and times clicks in each run.
pub(crate) fn measure(
    workspace: &Workspace,
    subject: &Subject,
    scale: &Scale,
    report: &mut Report,
) -> Result<()> {
    println!("\n==> console: {} people", scale.people);
    ensure!(npm::is_installed(), "this needs {}", npm::REQUIREMENT);
    npm::install(workspace)?;
    let http = free_address()?.to_string();
    let cluster = subject.cluster_with(&["--http", &http])?;
    segment::prepare(subject, &cluster, scale)?;
    for run in 1..=scale.runs {
        // Another age in each run keeps its counts out of the server's cache.
        let with = format!("vip AND age > {}", 29 + run);
        let output = Command::new("node")
            .args(["bench/count.mjs", &format!("http://{http}")])
            .args(["--tag", "city", "--with", &with, "--clicks", "100"])
            .current_dir(workspace.root().join("console"))
            .stderr(Stdio::inherit())
            .output()
            .context("cannot run node")?;
        ensure!(output.status.success(), "console/bench/count.mjs failed");
        let times: ClickTimes = serde_json::from_slice(&output.stdout)?;
        ensure!(
            times.people == scale.people,
            "found {} people",
            times.people
        );
        let what = format!("click to painted count, run {run}");
        report.add(
            Figure::new(&what, times.p95_ms, format!("ms, p95 of {}", times.clicks))
                .target(Target::AtMost(P95_MS))
                .beside("p50 ms", times.p50_ms)
                .beside("max ms", times.max_ms),
        );
    }
    cluster.stop()
}
