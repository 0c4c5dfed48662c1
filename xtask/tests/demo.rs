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

fn demo(folder: &Path, flags: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_xtask"));
    command
        .args(["demo", "--people", "2000", "--exit", "--program"])
        .arg(tagma())
        .arg("--data")
        .arg(folder.join("demo"))
        .args(flags)
        .stdin(Stdio::null());
    command
}

#[test]
fn every_figure_of_a_small_chain_is_judged() {
    let folder = tempfile::tempdir().expect("a folder");
    let output = demo(folder.path(), &["--seed", "7"]).output();
    let output = output.expect("xtask runs");
    let (told, errors) = (
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr),
    );
    assert!(output.status.success(), "{told}\n{errors}");
    for line in [
        "precision 1.0000, recall 1.0000 of people whom any rules can put together",
        "70 tags of every person",
        "70 tags and 14 segments of ",
        "45 examples answered; 45 of them are equal, one by one",
        "Everything is equal to the second computation",
    ] {
        assert!(told.contains(line), "`{line}` is missing:\n{told}");
    }
    let left = fs::read_dir(folder.path()).expect("the folder").count();
    assert_eq!(left, 0, "something is left behind");
}

#[test]
fn rfm_of_cdnow_equals_a_second_computation() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut command = Command::new(env!("CARGO_BIN_EXE_xtask"));
    command
        .args(["demo", "--cdnow", "--exit", "--program"])
        .arg(tagma())
        .arg("--data")
        .arg(folder.path().join("demo"))
        .stdin(Stdio::null());
    let output = command.output().expect("xtask runs");
    let (told, errors) = (
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr),
    );
    assert!(output.status.success(), "{told}\n{errors}");
    for line in [
        "69659 rows, 23570 people, 0 dead letters",
        "their scores by fifths of all customers, and the RFM class of",
        "Everything is equal to the independent computation",
    ] {
        assert!(told.contains(line), "`{line}` is missing:\n{told}");
    }
    assert!(
        told.contains("tagma load data/CDNOW_master.txt"),
        "not the real file:\n{told}"
    );
}

#[test]
fn a_cluster_tells_the_same_figures() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut command = Command::new(env!("CARGO_BIN_EXE_xtask"));
    command
        .args(["cluster", "--demo", "--people", "2000", "--exit"])
        .arg("--program")
        .arg(tagma())
        .arg("--data")
        .arg(folder.path().join("cluster"))
        .stdin(Stdio::null());
    let output = command.output().expect("xtask runs");
    let (told, errors) = (
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr),
    );
    assert!(output.status.success(), "{told}\n{errors}");
    let equal = "Everything is equal to the second computation";
    assert!(told.contains(equal), "{told}");
    let left = fs::read_dir(folder.path()).expect("the folder").count();
    assert_eq!(left, 0, "something is left behind");
}

#[test]
fn five_sources_loaded_twice_change_nothing_and_an_undone_one_leaves_no_trace() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut command = Command::new(env!("CARGO_BIN_EXE_xtask"));
    command
        .args(["bench", "world", "--people", "5000", "--program"])
        .arg(tagma())
        .arg("--data")
        .arg(folder.path().join("bench"))
        .stdin(Stdio::null());
    // How it ends says how fast it was, which is no matter of a test.
    let output = command.output().expect("xtask runs");
    let (told, errors) = (
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr),
    );
    for line in ["nothing has changed", "as if it had never been loaded"] {
        assert!(
            told.contains(line),
            "`{line}` is missing:\n{told}\n{errors}"
        );
    }
}

#[test]
fn a_demo_that_is_interrupted_leaves_nothing_behind() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut command = demo(folder.path(), &[]);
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
