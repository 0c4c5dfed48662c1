//! Processes of `tagma` that serve together: started, waited for, stopped by their ids.
//!
//! Usually one, `tagma up`; `cluster` starts several.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};

use super::interrupt::Interrupt;
use crate::scratch;

/// Time for a server to be ready, and to end.
const PATIENCE: Duration = Duration::from_secs(300);

/// How long a process of several stays away after it has died: long enough to see that the others
/// do without it.
const ABSENCE: Duration = Duration::from_secs(10);

/// First of the ports that are tried: below those that systems give to outgoing connections, so
/// that one stays free until its server listens, and above those of the test harness.
const PORT_FIRST: u32 = 28_000;
/// How many.
const PORTS: u32 = 4_000;

/// How many ports this process has tried.
static PORTS_TRIED: AtomicU32 = AtomicU32::new(0);

/// A running server; killed when dropped.
pub(crate) struct Server {
    processes: Vec<Process>,
    endpoint: String,
    /// Of one process alone; empty of several.
    metrics: String,
}

/// How one of its processes is started.
#[derive(Clone)]
pub(super) struct Program {
    /// What people call it.
    pub(super) name: String,
    /// Where it is reached.
    pub(super) address: String,
    /// The binary.
    pub(super) binary: PathBuf,
    /// Its arguments.
    pub(super) arguments: Vec<String>,
    /// Where its standard error goes.
    pub(super) log: PathBuf,
}

struct Process {
    program: Program,
    child: Child,
    /// Since when it is known to be dead.
    ended: Option<Instant>,
}

impl Server {
    /// Starts `program up` over an empty `folder`, on a free port of the loopback.
    pub(crate) fn start(program: &Path, folder: &Path) -> Result<Self> {
        Self::start_with(program, folder, &[])
    }

    /// [`Server::start`] with more flags.
    pub(crate) fn start_with(program: &Path, folder: &Path, flags: &[&str]) -> Result<Self> {
        scratch::make(folder)?;
        let (listen, metrics) = (free_address()?, free_address()?);
        let data = folder.join("data").to_string_lossy().into_owned();
        let own = [
            "up",
            "--listen",
            &listen.to_string(),
            "--metrics",
            &metrics.to_string(),
            "--data",
            &data,
        ];
        let arguments = own.iter().chain(flags).map(|word| (*word).to_owned());
        let endpoint = format!("http://{listen}");
        let program = Program {
            name: "the server".to_owned(),
            address: endpoint.clone(),
            binary: program.to_owned(),
            arguments: arguments.collect(),
            log: folder.join("server.log"),
        };
        let mut server = Self::start_all(vec![program], endpoint)?;
        server.metrics = metrics.to_string();
        Ok(server)
    }

    /// Starts processes that serve at `endpoint` together.
    pub(super) fn start_all(programs: Vec<Program>, endpoint: String) -> Result<Self> {
        let mut server = Self {
            processes: Vec::new(),
            endpoint,
            metrics: String::new(),
        };
        // Those that have started end with `server` where another one cannot.
        for program in programs {
            server.processes.push(Process::start(program)?);
        }
        Ok(server)
    }

    /// Where it is reached; several addresses are comma-separated.
    pub(crate) fn endpoint(&self) -> &str {
        &self.endpoint
    }

    /// Host and port of its metrics.
    pub(crate) fn metrics(&self) -> &str {
        &self.metrics
    }

    /// Number of its first process.
    pub(crate) fn process(&self) -> u32 {
        self.processes[0].child.id()
    }

    /// Name, address, process number and log of each process.
    pub(super) fn processes(&self) -> impl Iterator<Item = (&Program, u32)> {
        let processes = self.processes.iter();
        processes.map(|process| (&process.program, process.child.id()))
    }

    /// Kills a process as a power cut does; `name` is what people call it.
    pub(crate) fn kill(&mut self, name: &str) -> Result<()> {
        let process = self.named(name)?;
        process.child.kill()?;
        process.child.wait()?;
        Ok(())
    }

    /// Starts a process again that was killed.
    pub(crate) fn restart(&mut self, name: &str) -> Result<()> {
        let process = self.named(name)?;
        *process = Process::start(process.program.clone())?;
        Ok(())
    }

    fn named(&mut self, name: &str) -> Result<&mut Process> {
        let mut processes = self.processes.iter_mut();
        let process = processes.find(|process| process.program.name == name);
        process.with_context(|| format!("no process is named `{name}`"))
    }

    /// Polls `ready` until it holds.
    pub(crate) fn wait_until(&mut self, ready: impl Fn(&str) -> bool) -> Result<()> {
        let deadline = Instant::now() + PATIENCE;
        while Instant::now() < deadline {
            for process in &mut self.processes {
                process.check_running()?;
            }
            if ready(&self.endpoint) {
                return Ok(());
            }
            std::thread::park_timeout(Duration::from_millis(50));
        }
        bail!(
            "the server was not ready within {PATIENCE:?}; see {}",
            self.processes[0].program.log.display()
        )
    }

    /// Serves until somebody asks to end (Ctrl-C reaches the server, too), and stops. Of several
    /// processes one may die: after a while it is started again.
    pub(crate) fn serve(&mut self, interrupt: &Interrupt) -> Result<()> {
        let may_die = self.processes.len() > 1;
        let mut has_printed_console = false;
        while !interrupt.is_set() {
            if !has_printed_console && let Some(url) = self.console() {
                println!("Open the web console at {url}");
                has_printed_console = true;
            }
            for process in &mut self.processes {
                match may_die {
                    true => process.bring_back(interrupt)?,
                    false => process.check_running()?,
                }
            }
            std::thread::park_timeout(Duration::from_millis(100));
        }
        self.stop()
    }

    /// The address of the first process's web console, once the process has printed it.
    fn console(&self) -> Option<String> {
        let log = fs::read_to_string(&self.processes[0].program.log).ok()?;
        let (_, rest) = log.rsplit_once("\nconsole: ")?;
        rest.split_once('\n').map(|(url, _)| url.to_owned())
    }

    /// Asks all processes to end and waits for them.
    pub(crate) fn stop(&mut self) -> Result<()> {
        for process in &mut self.processes {
            if process.ended.is_none() && process.child.try_wait()?.is_none() {
                let id = process.child.id().to_string();
                Command::new("kill")
                    .args(["-TERM", &id])
                    .status()
                    .context("cannot run `kill`")?;
            }
        }
        let deadline = Instant::now() + PATIENCE;
        for process in self.processes.iter_mut().filter(|p| p.ended.is_none()) {
            process.wait_stopped(deadline)?;
        }
        Ok(())
    }
}

impl Process {
    fn start(program: Program) -> Result<Self> {
        let log = fs::OpenOptions::new()
            .create(true)
            .append(true)
            .open(&program.log)
            .with_context(|| format!("cannot write {}", program.log.display()))?;
        let child = Command::new(&program.binary)
            .args(&program.arguments)
            .env("TZ", "UTC")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .with_context(|| format!("cannot start {}", program.binary.display()))?;
        Ok(Self {
            program,
            child,
            ended: None,
        })
    }

    fn check_running(&mut self) -> Result<()> {
        match self.child.try_wait()? {
            None => Ok(()),
            Some(status) => bail!(
                "{} exited unexpectedly ({status}); see {}",
                self.program.name,
                self.program.log.display()
            ),
        }
    }

    /// Starts it again where it has been dead for a while.
    fn bring_back(&mut self, interrupt: &Interrupt) -> Result<()> {
        if let Some(ended) = self.ended {
            if ended.elapsed() >= ABSENCE {
                *self = Self::start(self.program.clone())?;
                let (name, id) = (&self.program.name, self.child.id());
                println!("{name} restarted with PID {id}");
            }
            return Ok(());
        }
        if let Some(status) = self.child.try_wait()?
            && !interrupt.is_set()
        {
            let (name, seconds) = (&self.program.name, ABSENCE.as_secs());
            println!("{name} exited ({status}); restarting it in {seconds} s");
            self.ended = Some(Instant::now());
        }
        Ok(())
    }

    fn wait_stopped(&mut self, deadline: Instant) -> Result<()> {
        let name = &self.program.name;
        while Instant::now() < deadline {
            match self.child.try_wait()? {
                Some(status) if status.success() => return Ok(()),
                Some(status) => {
                    let log = self.program.log.display();
                    bail!("{name} failed during shutdown ({status}); see {log}")
                }
                None => std::thread::park_timeout(Duration::from_millis(20)),
            }
        }
        bail!("{name} did not shut down within {PATIENCE:?}")
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ended_already = self.child.kill();
        let _reaped = self.child.wait();
    }
}

/// An address of the loopback that nobody listens on, given once.
pub(crate) fn free_address() -> Result<SocketAddr> {
    // Processes at the same time start far from each other.
    let start = std::process::id().wrapping_mul(211);
    for _ in 0..PORTS {
        let step = PORTS_TRIED.fetch_add(1, Ordering::Relaxed);
        let port = PORT_FIRST + start.wrapping_add(step) % PORTS;
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, u16::try_from(port)?));
        if TcpListener::bind(address).is_ok() {
            return Ok(address);
        }
    }
    bail!("no free port among the {PORTS} ports starting at {PORT_FIRST}")
}
