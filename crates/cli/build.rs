//! Finds the commit that `tagma --version` reports: `TAGMA_COMMIT`, else git's `HEAD`.
//!
//! When a build script runs again, Cargo recompiles the whole package. Development builds avoid
//! that: the binary includes git's reflog at compile time, so a commit recompiles only `main.rs`.
//!
//! It also links development builds at a fixed address.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

/// Hexadecimal digits of a commit that are reported; the same in `src/commit.rs`.
const DIGITS: usize = 12;

fn main() {
    println!("cargo::rustc-check-cfg=cfg(commit_from_reflog)");
    // Without a `rerun-if` line, any change in the package would run this script again.
    println!("cargo::rerun-if-env-changed=TAGMA_COMMIT");
    let given = env::var("TAGMA_COMMIT").unwrap_or_default();
    let given = given.split_whitespace().next().map(str::to_owned);
    let commit = given.or_else(commit_from_git);
    let commit = commit.as_deref().unwrap_or("unknown commit");
    println!("cargo::rustc-env=TAGMA_BUILD_COMMIT={commit}");
    link_at_fixed_address();
}

/// The tests start the binary thousands of times. At each start of a position-independent one, the
/// loader rewrites every pointer in its static data. Optimized builds keep their random address.
fn link_at_fixed_address() {
    if is_dev() && env::var("TARGET").is_ok_and(|target| target.ends_with("-linux-gnu")) {
        println!("cargo::rustc-link-arg-bins=-no-pie");
    }
}

fn is_dev() -> bool {
    env::var("PROFILE").is_ok_and(|profile| profile == "debug")
}

/// Returns `HEAD`, and arranges for the binary to be rebuilt when it changes.
fn commit_from_git() -> Option<String> {
    // An unpacked source archive may be inside an unrelated repository.
    git(&["ls-files", "--error-unmatch", "Cargo.toml"])?;
    let head = git(&["rev-parse", "HEAD"])?;
    let reflog = git_path("logs/HEAD")?;
    if is_dev() && newest_in_reflog(&reflog).as_ref() == Some(&head) {
        println!("cargo::rustc-cfg=commit_from_reflog");
        let from_src = Path::new("..").join(reflog);
        println!("cargo::rustc-env=TAGMA_BUILD_REFLOG={}", from_src.display());
        // Commits do not touch this file, but removing the repository does.
        rerun_if_changed("config");
    } else {
        rerun_if_changed("HEAD");
        rerun_if_changed("logs/HEAD");
        rerun_if_changed("packed-refs");
        rerun_if_changed("refs/heads");
    }
    head.get(..DIGITS).map(str::to_owned)
}

fn newest_in_reflog(path: &Path) -> Option<String> {
    let text = fs::read_to_string(path).ok()?;
    text.lines().last()?.split(' ').nth(1).map(str::to_owned)
}

/// Watches a file of the repository if it exists. Cargo treats a missing file as always changed.
fn rerun_if_changed(name: &str) {
    if let Some(path) = git_path(name).filter(|path| path.exists()) {
        println!("cargo::rerun-if-changed={}", path.display());
    }
}

fn git_path(name: &str) -> Option<PathBuf> {
    git(&["rev-parse", "--git-path", name]).map(PathBuf::from)
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim().to_owned())
}
