//! An anonymous network namespace, which exists as long as a process or thread is in it.

use std::io::{Read, Write};
use std::process::{Child, Command, Stdio};
use std::thread;

use anyhow::{Context, Result, ensure};

/// An empty network stack; gone when this is dropped and no process is in it any more.
#[derive(Debug)]
pub(super) struct Namespace {
    /// A `cat` that keeps the namespace alive. Its input closes even if the test is killed.
    keeper: Child,
}

impl Namespace {
    /// # Errors
    /// The user or the system cannot create network namespaces.
    pub(super) fn new() -> Result<Self> {
        let keeper = Command::new("unshare")
            .args(["--net", "cat"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn();
        let keeper = keeper.context("cannot run `unshare`")?;
        let mut namespace = Self { keeper };
        // Once `cat` echoes a byte, it is running inside the namespace.
        let keeper = &mut namespace.keeper;
        keeper.stdin.as_mut().context("no input")?.write_all(b"?")?;
        let echo = keeper.stdout.as_mut().context("no output")?;
        echo.read_exact(&mut [0]).context("no network namespace")?;
        Ok(namespace)
    }

    /// The process ID by which `ip` refers to the namespace.
    pub(super) fn id(&self) -> u32 {
        self.keeper.id()
    }

    /// Runs `work` in the namespace. The threads and processes that it starts inherit it.
    ///
    /// # Errors
    /// The namespace cannot be entered, or `work` fails.
    pub(super) fn within<T: Send>(&self, work: impl FnOnce() -> Result<T> + Send) -> Result<T> {
        let done = thread::scope(|scope| {
            let inside = scope.spawn(|| self.enter().and_then(|()| work()));
            inside.join()
        });
        done.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }

    /// Runs `ip` in the namespace, with the space-separated arguments in `command`.
    ///
    /// # Errors
    /// The command fails. The error includes its output.
    pub(super) fn ip(&self, command: &str) -> Result<()> {
        let done = self.within(|| {
            let done = Command::new("ip").args(command.split(' ')).output();
            done.context("cannot run `ip`")
        })?;
        let said = String::from_utf8_lossy(&done.stderr);
        ensure!(done.status.success(), "`ip {command}`: {said}");
        Ok(())
    }

    /// Moves the current thread into the namespace permanently.
    #[cfg(target_os = "linux")]
    fn enter(&self) -> Result<()> {
        use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
        use std::os::fd::AsFd;

        let link = std::fs::File::open(format!("/proc/{}/ns/net", self.id()))?;
        let entered = move_into_link_name_space(link.as_fd(), Some(LinkNameSpaceType::Network));
        entered.context("cannot enter a network namespace")
    }

    #[cfg(not(target_os = "linux"))]
    fn enter(&self) -> Result<()> {
        anyhow::bail!("only Linux has network namespaces")
    }
}

impl Drop for Namespace {
    fn drop(&mut self) {
        let _ended_already = self.keeper.kill();
        let _reaped = self.keeper.wait();
    }
}
