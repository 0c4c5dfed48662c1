//! The tasks of the suites that run other tools than Rust's test harness. Those that have tests
//! report their totals in that harness's format.

use std::process::Command;

use anyhow::Result;

use super::task::{Inputs, Task};
use super::{Suite, Totals};
use crate::cargo::{TEST_BUILD, Workspace};
use crate::npm;

/// The tasks of a suite. What cannot run on this machine is added to `totals` as skipped.
///
/// # Errors
/// The console's packages cannot be installed.
pub(super) fn tasks(workspace: &Workspace, suite: Suite, totals: &mut Totals) -> Result<Vec<Task>> {
    let mut skip = |needs: &str| {
        let line = format!("skipped: the {} suite needs {needs}", suite.name());
        totals.skipped_lines.push(line);
    };
    let mut tasks = Vec::new();
    match suite {
        Suite::Chart | Suite::Packages | Suite::Kubernetes if !has_python() => {
            skip("Python 3.11 or later");
        }
        Suite::Chart | Suite::Packages | Suite::Kubernetes => {
            tasks.push(deployment(workspace, suite));
        }
        Suite::Console | Suite::Browser if !npm::is_installed() => skip(npm::REQUIREMENT),
        Suite::Console | Suite::Browser => {
            npm::install(workspace)?;
            let mut in_browser = "test:browser";
            if suite == Suite::Console {
                let checks = ["lint", "types", "test"];
                tasks.extend(checks.map(|script| console(workspace, suite, script)));
                in_browser = "test:smoke";
            }
            if has_chromium() {
                tasks.push(console(workspace, suite, in_browser).with_binary(workspace));
            } else {
                skip("`chromium`, or TAGMA_CHROMIUM");
            }
        }
        Suite::Lints => tasks.push(lints(workspace)),
        Suite::Docs => tasks.extend(documentation(workspace)),
        _ => {}
    }
    Ok(tasks)
}

/// A task that reads any file of the repository, and runs none of its programs.
fn script(suite: Suite, name: &str, command: Command) -> Task {
    Task {
        suite,
        name: name.to_owned(),
        command,
        rerun: format!("cargo xtask test {}", suite.name()),
        programs: Vec::new(),
        inputs: Inputs::Sources,
        seed: None,
    }
}

fn has_python() -> bool {
    let version_check = "import sys; sys.exit(sys.version_info < (3, 11))";
    npm::succeeds("python3", &["-c", version_check])
}

fn has_chromium() -> bool {
    let program = std::env::var("TAGMA_CHROMIUM").unwrap_or_else(|_| "chromium".to_owned());
    npm::succeeds(&program, &["--version"])
}

fn deployment(workspace: &Workspace, suite: Suite) -> Task {
    let name = suite.name();
    let mut command = Command::new("python3");
    command.args(["deploy/test/run.py", &name, "--target"]);
    command.arg(workspace.target());
    command.current_dir(workspace.root());
    let task = script(suite, &name, command);
    if suite == Suite::Chart {
        return task;
    }
    Task {
        inputs: Inputs::Docs,
        ..task.with_binary(workspace)
    }
}

fn console(workspace: &Workspace, suite: Suite, name: &str) -> Task {
    let mut command = npm::command(workspace, &["run", name]);
    command.env("NO_COLOR", "1");
    Task {
        rerun: format!("npm --prefix console run {name}"),
        // The checks compare message IDs with the Rust code.
        inputs: if name == "test" {
            Inputs::Sources
        } else {
            Inputs::Docs
        },
        ..script(suite, &format!("console {name}"), command)
    }
}

/// CI lints with failpoints and without librdkafka; this is the opposite.
fn lints(workspace: &Workspace) -> Task {
    let mut command = workspace.command(&["clippy", "--workspace", "--locked"]);
    command.args(["--features", "tagma-e2e/kafka"]);
    command.args(["--lib", "--bins", "--test", "e2e", "--", "-D", "warnings"]);
    script(Suite::Lints, "lints", command)
}

fn documentation(workspace: &Workspace) -> [Task; 2] {
    let mut examples = workspace.command(&["test", "--doc"]);
    examples.args(TEST_BUILD).args(["--", "--show-output"]);
    let mut rustdoc = workspace.command(&["doc", "--no-deps"]);
    rustdoc.args(TEST_BUILD).env("RUSTDOCFLAGS", "-D warnings");
    [
        script(Suite::Docs, "doc tests", examples),
        script(Suite::Docs, "rustdoc", rustdoc),
    ]
}
