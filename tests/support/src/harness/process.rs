//! One server process, which a test can start, signal, kill and restart with the same arguments.

use std::fs::{self, OpenOptions};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use anyhow::{Context, Result, anyhow, ensure};

use super::binary::{VARIABLE, binary};
use super::wait::wait_until;

/// The number of log lines that an error shows.
const TAIL_LINES: usize = 25;

/// The signal with which a crash point ends its process.
const SIGKILL: i32 = 9;

/// The configuration with which a process is started and restarted.
#[derive(Debug, Clone)]
pub struct Program {
    /// Its name in error messages.
    pub name: String,
    /// Arguments of `tagma`.
    pub arguments: Vec<String>,
    /// Environment variables in addition to the test's own.
    pub variables: Vec<(String, String)>,
    /// Where its standard error goes; restarts append.
    pub log: PathBuf,
}

impl Program {
    /// A program without environment variables of its own.
    pub fn new(name: &str, arguments: Vec<String>, log: PathBuf) -> Self {
        Self {
            name: name.to_owned(),
            arguments,
            variables: Vec::new(),
            log,
        }
    }

    /// The last word of its name: `w1` of `worker w1`.
    pub fn short_name(&self) -> &str {
        self.name.rsplit(' ').next().unwrap_or(&self.name)
    }

    /// Adds a flag with a value, or replaces its value.
    pub fn set_flag(&mut self, flag: &str, value: &str) {
        let position = self.arguments.iter().position(|known| known == flag);
        match position.and_then(|at| self.arguments.get_mut(at + 1)) {
            Some(known) => *known = value.to_owned(),
            None => self.arguments.extend([flag, value].map(str::to_owned)),
        }
    }

    /// Selects the binary for later starts, through the program's own `TAGMA_BIN`.
    pub fn set_binary(&mut self, path: &Path) {
        self.variables.retain(|(name, _)| name != VARIABLE);
        self.variables
            .push((VARIABLE.to_owned(), path.display().to_string()));
    }

    fn binary(&self) -> Result<PathBuf> {
        let own = self.variables.iter().find(|(name, _)| name == VARIABLE);
        own.map_or_else(binary, |(_, path)| Ok(path.into()))
    }
}

/// A running process; killed when dropped.
#[derive(Debug)]
pub struct Process {
    program: Program,
    child: Child,
}

impl Process {
    /// Starts the program. `crash_points` is a value for `TAGMA_FAILPOINTS`.
    ///
    /// # Errors
    /// Its log cannot be opened, or it cannot be started.
    pub fn start(program: &Program, crash_points: Option<&str>) -> Result<Self> {
        let log = OpenOptions::new()
            .create(true)
            .append(true)
            .open(&program.log)
            .with_context(|| format!("cannot write {}", program.log.display()))?;
        let mut command = Command::new(program.binary()?);
        command
            .args(&program.arguments)
            .env_remove("TAGMA_FAILPOINTS")
            .env_remove("RUST_LOG")
            .env("TZ", "UTC")
            .envs(program.variables.iter().cloned())
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log);
        if let Some(setting) = crash_points {
            command.env("TAGMA_FAILPOINTS", setting);
        }
        let child = command.spawn();
        let child = child.with_context(|| format!("cannot start {}", program.name))?;
        let program = program.clone();
        Ok(Self { program, child })
    }

    /// Its process ID.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Its exit status, or `None` while it runs.
    ///
    /// # Errors
    /// The status cannot be read.
    pub fn ended(&mut self) -> Result<Option<ExitStatus>> {
        Ok(self.child.try_wait()?)
    }

    /// Checks that it is still running.
    ///
    /// # Errors
    /// It has exited. The error includes the end of its log.
    pub fn check_running(&mut self) -> Result<()> {
        match self.ended()? {
            None => Ok(()),
            Some(status) => Err(self.failure(&format!("ended by itself ({status})"))),
        }
    }

    /// Kills it with SIGKILL, and waits until it has exited.
    ///
    /// # Errors
    /// It cannot be killed.
    pub fn kill(&mut self) -> Result<()> {
        self.child.kill()?;
        self.child.wait()?;
        Ok(())
    }

    /// Pauses it with SIGSTOP until [`Process::resume`].
    ///
    /// # Errors
    /// The signal cannot be sent.
    pub fn pause(&self) -> Result<()> {
        self.signal("-STOP")
    }

    /// SIGCONT after [`Process::pause`].
    ///
    /// # Errors
    /// The signal cannot be sent.
    pub fn resume(&self) -> Result<()> {
        self.signal("-CONT")
    }

    fn signal(&self, signal: &str) -> Result<()> {
        let id = self.child.id().to_string();
        let sent = Command::new("kill").args([signal, &id]).status()?;
        ensure!(sent.success(), "cannot signal {}", self.program.name);
        Ok(())
    }

    /// Sends SIGTERM if it is still running, waits, and returns its exit status.
    ///
    /// # Errors
    /// It does not exit in time.
    pub fn end(&mut self) -> Result<ExitStatus> {
        if self.ended()?.is_none() {
            self.signal("-TERM")?;
        }
        self.wait()
    }

    /// As [`Process::end`], but requires a clean exit.
    ///
    /// # Errors
    /// It does not exit with code 0.
    pub fn stop(&mut self) -> Result<()> {
        let status = self.end()?;
        match status.success() {
            true => Ok(()),
            false => Err(self.failure(&format!("did not stop in order ({status})"))),
        }
    }

    /// Waits until it has ended.
    ///
    /// # Errors
    /// It does not exit in time.
    pub fn wait(&mut self) -> Result<ExitStatus> {
        let what = format!("{} ends", self.program.name);
        let child = &mut self.child;
        wait_until(&what, || Ok(child.try_wait()?.ok_or("running".to_owned())))
            .map_err(|error| self.failure(&error.to_string()))
    }

    /// Waits until the crash point `point` has killed it.
    ///
    /// # Errors
    /// It does not exit in time, or not by SIGKILL.
    pub fn wait_for_crash(&mut self, point: &str) -> Result<()> {
        let status = self.wait()?;
        ensure!(status.signal() == Some(SIGKILL), "{point}: {status}");
        Ok(())
    }

    /// Its whole log, including the output from before restarts.
    pub fn log(&self) -> String {
        let log = fs::read(&self.program.log).unwrap_or_default();
        String::from_utf8_lossy(&log).into_owned()
    }

    /// An error that says `what` happened to the process, followed by the end of its log.
    pub fn failure(&self, what: &str) -> anyhow::Error {
        let log = self.log();
        let lines: Vec<&str> = log.lines().collect();
        let tail = lines[lines.len().saturating_sub(TAIL_LINES)..].join("\n");
        anyhow!("{}: {what}; its log ends with:\n{tail}", self.program.name)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ended_already = self.child.kill();
        let _reaped = self.child.wait();
    }
}
