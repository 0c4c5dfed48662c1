//! `cargo xtask demo` as a stranger runs it, on a small chain; and the same on a cluster.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The binary that `TAGMA_BIN` names, else the one that was built beside xtask.
fn tagma() -> PathBuf {
    let beside = || Path::new(env!("CARGO_BIN_EXE_xtask")).with_file_name("tagma");
    std::env::var_os("TAGMA_BIN").map_or_else(beside, PathBuf::from)
}

/// Runs xtask on that binary, with its data below `folder`.
fn xtask(folder: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_xtask"));
    command
        .args(arguments)
        .arg("--program")
        .arg(tagma())
        .arg("--data")
        .arg(folder.join("data"))
        .stdin(Stdio::null());
    command
}

/// The standard output of a run that must succeed.
fn successful_output(folder: &Path, arguments: &[&str]) -> String {
    let output = xtask(folder, arguments).output().expect("xtask runs");
    let told = String::from_utf8_lossy(&output.stdout).into_owned();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{told}\n{errors}");
    told
}

/// What the summary says when every check has passed.
const ALL_EQUAL: &str = "All compared results equal the reference implementation.";

/// Checks that `output` ends with a summary that fits on one screen and points to `page`, and
/// returns the summary.
fn final_summary<'a>(output: &'a str, page: &str) -> &'a str {
    let start = output.rfind("==> ").expect("the demo prints headings");
    let summary = &output[start..];
    assert!(summary.starts_with("==> summary\n"), "{output}");
    assert!(summary.contains(ALL_EQUAL), "{summary}");
    assert!(summary.lines().count() <= 24, "too long:\n{summary}");
    for line in summary.lines() {
        assert!(line.chars().count() <= 100, "too wide: {line}");
    }
    let last = summary.lines().last().expect("the summary is not empty");
    assert!(last.starts_with(&format!("Read next: {page}")), "{summary}");
    summary
}

#[test]
fn every_figure_of_a_small_chain_is_judged() {
    let folder = tempfile::tempdir().expect("a folder");
    let arguments = ["demo", "--people", "2000", "--exit", "--seed", "7"];
    let told = successful_output(folder.path(), &arguments);
    for line in [
        "precision 1.0000, recall 1.0000 for decidable people",
        "70 tags computed for all people",
        "70 tags and 14 segments match for each of ",
        "45 examples run; 45 compared with the reference implementation and equal",
    ] {
        assert!(told.contains(line), "`{line}` is missing:\n{told}");
    }
    let summary = final_summary(&told, "docs/examples/clinic/README.md");
    for text in [
        "people      2,000 generated, resolved into ",
        " rows/s); ",
        "OneID       precision ",
        "precision 1.0000, recall 1.0000 for decidable people",
        "tags        70 computed in ",
        "audiences   14 segments counted in ",
        "compared    70 tags, 14 segments and 45 example queries",
        "total time  ",
        "\n  cargo xtask demo\n",
    ] {
        assert!(summary.contains(text), "`{text}` is missing:\n{summary}");
    }
    let left = fs::read_dir(folder.path()).expect("the folder").count();
    assert_eq!(left, 0, "something is left behind");
}

#[test]
fn rfm_of_cdnow_equals_a_second_computation() {
    let folder = tempfile::tempdir().expect("a folder");
    let told = successful_output(folder.path(), &["demo", "--cdnow", "--exit"]);
    for line in [
        "69659 rows, 23570 people, 0 dead letters",
        "quintile scores and RFM class match for 23570 people",
    ] {
        assert!(told.contains(line), "`{line}` is missing:\n{told}");
    }
    assert!(
        told.contains("tagma load data/CDNOW_master.txt"),
        "not the real file:\n{told}"
    );
    let summary = final_summary(&told, "docs/examples/cdnow/README.md");
    for text in ["real CDNOW purchases", "69,659 rows of 23,570 people"] {
        assert!(summary.contains(text), "`{text}` is missing:\n{summary}");
    }
}

#[test]
fn a_cluster_tells_the_same_figures() {
    let folder = tempfile::tempdir().expect("a folder");
    let arguments = ["cluster", "--demo", "--people", "2000", "--exit"];
    let told = successful_output(folder.path(), &arguments);
    assert!(told.contains(ALL_EQUAL), "{told}");
    let left = fs::read_dir(folder.path()).expect("the folder").count();
    assert_eq!(left, 0, "something is left behind");
}

#[test]
fn five_sources_loaded_twice_change_nothing_and_an_undone_one_leaves_no_trace() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut command = xtask(folder.path(), &["bench", "world", "--people", "5000"]);
    // How it ends says how fast it was, which is no matter of a test.
    let output = command.output().expect("xtask runs");
    let (told, errors) = (
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr),
    );
    for line in ["nothing changed", "previous state restored"] {
        assert!(
            told.contains(line),
            "`{line}` is missing:\n{told}\n{errors}"
        );
    }
}

#[test]
fn a_demo_that_is_interrupted_leaves_nothing_behind() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut command = xtask(folder.path(), &["demo", "--people", "2000", "--exit"]);
    let mut child = command.stdout(Stdio::piped()).spawn().expect("xtask runs");
    let mut lines = BufReader::new(child.stdout.take().expect("piped")).lines();
    let is_loading = |line: &str| line.contains("$ tagma load");
    let loading = lines.find(|line| line.as_deref().is_ok_and(is_loading));
    assert!(loading.is_some(), "it never loads");
    let interrupt = ["-INT", &child.id().to_string()];
    let sent = Command::new("kill").args(interrupt).status();
    assert!(sent.expect("there is `kill`").success());
    let rest: Vec<String> = lines.map_while(Result::ok).collect();
    assert!(child.wait().expect("it ends").success(), "{rest:?}");
    let last = rest.last().map(String::as_str);
    assert_eq!(last, Some("Stopped; nothing is left behind."));
    let left = fs::read_dir(folder.path()).expect("the folder").count();
    assert_eq!(left, 0, "something is left behind");
}
