//! Python environments with pinned packages, made once and kept.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail, ensure};

/// What a machine lacks, for the `skipped:` line.
pub(crate) const NEEDS: &str = "python3 with venv and pip";

/// The folder of the examples, which is the package `tagma`, too.
const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../clients/python");

/// What the tests in Python run with.
const PINS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/python/requirements.txt");

/// Marks an environment that is complete; holds the pins that it was made from.
const STAMP: &str = "pins.txt";

/// An interpreter with the packages that the examples need.
#[derive(Debug)]
pub(crate) struct Python {
    interpreter: PathBuf,
    /// Where the package `tagma` lies.
    packages: Option<PathBuf>,
}

impl Python {
    /// The one of all tests, without the package `tagma`; `None` where the machine cannot make one.
    pub(crate) fn prepare() -> Result<Option<Self>> {
        Self::with_pins(Path::new(PINS), "python")
    }

    /// The environment `name` with the packages that the file `pins` lists.
    pub(crate) fn with_pins(pins: &Path, name: &str) -> Result<Option<Self>> {
        let interpreter = installed(pins, name)?;
        Ok(interpreter.map(|interpreter| Self {
            interpreter,
            packages: None,
        }))
    }

    /// The same with the package `tagma` as it is now, installed into a folder of its own below
    /// `folder`, stubs included. Needs no network.
    pub(crate) fn with_tagma(self, folder: &Path) -> Result<Self> {
        let packages = folder.join("packages");
        let target = packages.to_string_lossy().into_owned();
        let alone = ["--no-index", "--no-deps", "--no-build-isolation"];
        let quiet = ["--quiet", "--disable-pip-version-check"];
        let install = ["-m", "pip", "install", "--target", &target, EXAMPLES];
        self.run(&[&install[..], &alone, &quiet].concat())?;
        Ok(Self {
            packages: Some(packages),
            ..self
        })
    }

    /// Runs a script of the examples: what it printed, as JSON.
    pub(crate) fn example(&self, name: &str, arguments: &[&str]) -> Result<serde_json::Value> {
        let script = Path::new(EXAMPLES).join(name);
        let script = script.to_string_lossy();
        let text = self.run(&[&[&*script], arguments].concat())?;
        serde_json::from_str(&text).with_context(|| format!("{name} printed no JSON: {text}"))
    }

    /// Runs the interpreter, which has to end well: what it printed.
    pub(crate) fn run(&self, arguments: &[&str]) -> Result<String> {
        let mut command = Command::new(&self.interpreter);
        command.args(arguments);
        run(command, self.packages.as_deref())
    }

    /// A program that came with a package, to be run by [`run`].
    pub(crate) fn program(&self, name: &str) -> Command {
        Command::new(self.interpreter.with_file_name(name))
    }
}

/// The interpreter of an environment `name` with the packages that `pins` names; `None` where the
/// machine cannot make one.
fn installed(pins: &Path, name: &str) -> Result<Option<PathBuf>> {
    let wanted = fs::read_to_string(pins).context("the pinned packages")?;
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR"));
    fs::create_dir_all(folder)?;
    // Several test programs may come here at once; the lock ends with the file.
    let lock = File::create(folder.join(format!("{name}.lock")))?;
    lock.lock()?;
    let environment = folder.join(name);
    let interpreter = environment.join("bin").join("python");
    let made_from = fs::read_to_string(environment.join(STAMP)).ok();
    if made_from.as_deref() == Some(&wanted) && starts(&interpreter, &["--version"]) {
        return Ok(Some(interpreter));
    }
    if !starts(Path::new("python3"), &["-c", "import ensurepip, venv"]) {
        return Ok(None);
    }
    if environment.exists() {
        fs::remove_dir_all(&environment)?;
    }
    let mut make = Command::new("python3");
    make.args(["-m", "venv"]).arg(&environment);
    run(make, None)?;
    let mut install = Command::new(&interpreter);
    install.args(["-m", "pip", "install", "--quiet", "--requirement"]);
    install.arg(pins);
    run(install, None)?;
    fs::write(environment.join(STAMP), wanted)?;
    Ok(Some(interpreter))
}

/// Whether a command can be started and ends well.
pub(super) fn starts(program: &Path, arguments: &[&str]) -> bool {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null());
    command.stdout(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

/// The standard output of a command that has to end well; it finds more packages in `packages`.
pub(super) fn run(mut command: Command, packages: Option<&Path>) -> Result<String> {
    command.stdin(Stdio::null());
    // Nothing of the caller's own Python may get in, and nothing is written beside the scripts.
    command.env_remove("PYTHONPATH").env_remove("PYTHONHOME");
    command.env("PYTHONDONTWRITEBYTECODE", "1");
    if let Some(packages) = packages {
        command.env("PYTHONPATH", packages);
    }
    let Ok(output) = command.output() else {
        bail!("{command:?} cannot be started");
    };
    let said = String::from_utf8_lossy(&output.stderr);
    let status = output.status;
    ensure!(status.success(), "{command:?}: {status}: {said}");
    Ok(String::from_utf8(output.stdout)?)
}
