//! The wall and CPU time of a child process.

use std::fmt;
use std::process::{Child, ExitStatus};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use wait4::Wait4;

/// How long a process took.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Usage {
    /// From its start to its exit.
    pub(crate) wall: Duration,
    /// User and system time, including that of the descendants that were waited for.
    pub(crate) cpu: Duration,
}

/// Waits for a child that was spawned at `started`.
pub(crate) fn wait(child: Child, started: Instant) -> Result<(ExitStatus, Usage)> {
    let exit = child.wait4().context("cannot wait for a child process")?;
    let usage = Usage {
        wall: started.elapsed(),
        cpu: exit.rusage.utime + exit.rusage.stime,
    };
    Ok((exit.status, usage))
}

impl fmt::Display for Usage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let wall = self.wall.as_secs_f64();
        let cpu = self.cpu.as_secs_f64();
        write!(f, "{wall:6.1} s {cpu:6.1} s CPU")
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn the_cpu_time_includes_a_grandchild() {
        // The inner shell spins until its user and system time add up to 100 ticks of 10 ms.
        // `ulimit -t` would not do: it samples the time, and can end a process early.
        let script = "sh -c 'while read -r stat </proc/$$/stat; set -- $stat; \
            [ $((${14} + ${15})) -lt 100 ]; do :; done'; exit 3";
        let child = Command::new("sh").args(["-c", script]).spawn();
        let (status, usage) = wait(child.expect("sh runs"), Instant::now()).expect("it exits");
        assert_eq!(status.code(), Some(3));
        assert!(usage.cpu >= Duration::from_secs(1), "{usage}");
    }
}
