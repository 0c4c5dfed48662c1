//! The time to undo the demo's last source, whose load merged people who already had most of their
//! rows. An earlier binary can be measured beside it, on its own cluster with the same files.
//! It must accept the present definitions of the demo, which version 0.2.0 does not.

use std::path::Path;

use anyhow::Result;
use serde_json::Value;

use super::again::undo_last;
use super::{defined_cluster, load_sources, with_files};
use crate::bench::Scale;
use crate::bench::report::{Figure, Report, Target};
use crate::bench::subject::Subject;
use crate::cargo::Workspace;

/// People at full size. The last source then has about 885,000 rows.
pub(crate) const PEOPLE: f64 = 2_000_000.0;

/// How many times as fast as the baseline the undo must be at full size.
const RATIO_MIN: f64 = 5.0;

/// Loads the sources and undoes the last one, with `subject` and then with `baseline`.
pub(crate) fn measure(
    workspace: &Workspace,
    subject: &Subject,
    baseline: Option<&Path>,
    scale: &Scale,
    report: &mut Report,
) -> Result<()> {
    println!(
        "\n==> undo: the last of five sources, {} people",
        scale.people
    );
    with_files(subject, scale, |made| {
        let seconds = undo_seconds(workspace, subject, made)?;
        report.add(Figure::new(
            "undo a load that merged people",
            seconds,
            "s, one run",
        ));
        if let Some(baseline) = baseline {
            println!("  baseline: {}", baseline.display());
            let earlier = undo_seconds(workspace, &subject.with_program(baseline)?, made)?;
            let mut ratio = Figure::new("undo beside the baseline", earlier / seconds, "x as fast");
            ratio.target = (scale.people as f64 == PEOPLE).then_some(Target::AtLeast(RATIO_MIN));
            report.add(ratio.beside("baseline's seconds", earlier));
        }
        Ok(())
    })
}

/// Loads all sources into a new cluster, and times the verified undo of the last one.
fn undo_seconds(workspace: &Workspace, subject: &Subject, made: &Value) -> Result<f64> {
    let cluster = defined_cluster(workspace, subject)?;
    let (_, before_last) = load_sources(subject, &cluster, made)?;
    let seconds = undo_last(subject, &cluster.client, before_last)?;
    cluster.stop()?;
    Ok(seconds)
}
