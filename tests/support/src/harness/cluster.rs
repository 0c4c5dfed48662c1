//! Coordinators and workers, a process each, that share a directory as object store.

use std::fs::{self, OpenOptions};
use std::io::Write;
use std::net::SocketAddr;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use anyhow::{Context, Result};
use tempfile::TempDir;

use super::client::Client;
use super::ground::Ground;
use super::network::Network;
use super::ports::free_address;
use super::process::{Process, Program};
use super::volume::Volume;
use super::wait::wait_until;

/// A cluster and its directory. Dropping it kills the processes and deletes the directory.
#[derive(Debug)]
pub struct Cluster {
    coordinators: Vec<Member>,
    workers: Vec<Member>,
    client: Client,
    folder: TempDir,
    /// Dropped last, so that the processes end before their network and disk do.
    ground: Ground,
}

/// Flags beyond those that every process of a cluster needs; restarts keep them.
#[derive(Debug, Clone, Copy, Default)]
pub struct Flags<'a> {
    /// Extra flags for each `tagma coordinator`.
    pub coordinator: &'a [&'a str],
    /// Extra flags for each `tagma worker`.
    pub worker: &'a [&'a str],
}

impl<'a> Flags<'a> {
    /// Extra flags for the coordinators only.
    pub fn of_coordinators(coordinator: &'a [&'a str]) -> Self {
        Self {
            coordinator,
            worker: &[],
        }
    }
}

#[derive(Debug)]
struct Member {
    program: Program,
    process: Process,
    address: SocketAddr,
}

impl Cluster {
    /// Starts a cluster and waits until all shards are served.
    ///
    /// # Errors
    /// A process cannot be started, or the shards are not served in time.
    pub fn start(coordinators: usize, workers: usize) -> Result<Self> {
        Self::start_with(coordinators, workers, Flags::default())
    }

    /// As [`Cluster::start`], with more flags.
    ///
    /// # Errors
    /// As [`Cluster::start`].
    pub fn start_with(coordinators: usize, workers: usize, flags: Flags) -> Result<Self> {
        Self::start_on((coordinators, workers), flags, |_| Ok(()))
    }

    /// As [`Cluster::start_with`], after calling `prepare` on the cluster's directory. In it,
    /// `shared` is the object store and `identity.key` is the identifier secret.
    ///
    /// # Errors
    /// `prepare` fails, or as [`Cluster::start`].
    pub fn start_on(
        processes: (usize, usize),
        flags: Flags,
        prepare: impl FnOnce(&Path) -> Result<()>,
    ) -> Result<Self> {
        let folder = new_folder()?;
        prepare(folder.path())?;
        Self::start_in(folder, Ground::default(), processes, flags, &|_| {})
    }

    /// As [`Cluster::start_with`], on a network and disk into which faults can be injected.
    ///
    /// # Errors
    /// As [`Cluster::start`].
    pub fn start_on_ground(
        ground: Ground,
        processes: (usize, usize),
        flags: Flags,
    ) -> Result<Self> {
        Self::start_in(new_folder()?, ground, processes, flags, &|_| {})
    }

    /// As [`Cluster::start_with`], after `adjust` has changed each process's [`Program`].
    ///
    /// # Errors
    /// As [`Cluster::start`].
    pub fn start_adjusted(
        processes: (usize, usize),
        flags: Flags,
        adjust: &dyn Fn(&mut Program),
    ) -> Result<Self> {
        Self::start_in(new_folder()?, Ground::default(), processes, flags, adjust)
    }

    /// The process names of a cluster of this size; see [`Cluster::names`].
    pub fn names_of((coordinators, workers): (usize, usize)) -> Vec<String> {
        let names = |letter, count| (1..=count).map(move |id| format!("{letter}{id}"));
        names('c', coordinators)
            .chain(names('w', workers))
            .collect()
    }

    fn start_in(
        folder: TempDir,
        ground: Ground,
        (coordinators, workers): (usize, usize),
        flags: Flags,
        adjust: &dyn Fn(&mut Program),
    ) -> Result<Self> {
        let addresses = |names: &[String]| -> Result<(Vec<_>, Vec<_>)> {
            names.iter().map(|name| ground.addresses(name)).collect()
        };
        let names = Self::names_of((coordinators, workers));
        let (seats, known_seats) = addresses(&names[..coordinators])?;
        let (desks, known_desks) = addresses(&names[coordinators..])?;
        let start = |mut program: Program, flags: &[&str], address| {
            let flags = flags.iter().map(|flag| (*flag).to_owned());
            program.arguments.extend(flags);
            adjust(&mut program);
            Member::start(program, address, &ground)
        };
        let voters = (1..).zip(&seats).map(|(id, at)| {
            let program = coordinator(id, &known_seats, folder.path());
            start(program, flags.coordinator, *at)
        });
        let owners = (1..).zip(&desks).map(|(id, at)| {
            let program = worker(id, known_desks[id - 1], &known_seats, folder.path());
            start(program, flags.worker, *at)
        });
        let cluster = Self {
            coordinators: voters.collect::<Result<_>>()?,
            workers: owners.collect::<Result<_>>()?,
            client: Client::new(&urls(&seats)),
            folder,
            ground,
        };
        cluster.wait_ready()?;
        Ok(cluster)
    }

    /// Waits until all shards are served.
    ///
    /// # Errors
    /// The wait times out. The error includes the logs of all processes.
    pub fn wait_ready(&self) -> Result<()> {
        let client = self.client.with_timeout("2s");
        let waited = wait_until("the cluster answers", || {
            let asked = client.ask(&["count", "TRUE", "--linearizable"]);
            Ok(asked.map_err(|error| error.to_string()))
        });
        waited.map(|_| ()).map_err(|error| self.failure(&error))
    }

    /// Appends the end of every process's log to an error.
    pub fn failure(&self, error: &anyhow::Error) -> anyhow::Error {
        let mut text = format!("{error:#}");
        for member in self.coordinators.iter().chain(&self.workers) {
            text = format!("{text}\n{}", member.process.failure("its state"));
        }
        anyhow::anyhow!(text)
    }

    /// A client of all coordinators.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// A client of only coordinator `id`, counting from 1.
    ///
    /// # Errors
    /// There is no such coordinator.
    pub fn client_of(&self, id: u64) -> Result<Client> {
        let index = usize::try_from(id)?.wrapping_sub(1);
        let member = self
            .coordinators
            .get(index)
            .context("no such coordinator")?;
        Ok(Client::new(&format!("http://{}", member.address)))
    }

    /// The URL of coordinator `id`, counting from 1 in the order in which they were started.
    ///
    /// # Errors
    /// There is no such coordinator.
    pub fn url_of(&self, id: u64) -> Result<String> {
        Ok(self.client_of(id)?.endpoint().to_owned())
    }

    /// Starts another coordinator, which waits to be added to the cluster, and returns its URL.
    ///
    /// # Errors
    /// It cannot be started.
    pub fn start_another_coordinator(&mut self) -> Result<String> {
        let address = free_address()?;
        let name = format!("c{}", self.coordinators.len() + 1);
        let folder = self.folder.path();
        let mut program = role("coordinator", &name, address, folder);
        let others = self.coordinators.iter().map(|member| member.address);
        let others = urls(&others.collect::<Vec<_>>());
        let key = folder.join("identity.key").to_string_lossy().into_owned();
        let flags = ["--join", &others, "--key", &key];
        program.arguments.extend(flags.map(str::to_owned));
        let member = Member::start(program, address, &self.ground)?;
        self.coordinators.push(member);
        Ok(format!("http://{address}"))
    }

    /// Sends SIGTERM to coordinator `id`, and waits for a clean exit.
    ///
    /// # Errors
    /// It does not exit cleanly.
    pub fn stop_coordinator(&mut self, id: u64) -> Result<()> {
        member(&mut self.coordinators, id)?.process.stop()
    }

    /// Deletes the data directory of a killed coordinator.
    ///
    /// # Errors
    /// The directory cannot be deleted.
    pub fn empty_coordinator(&mut self, id: u64) -> Result<()> {
        let folder = self.folder.path().join(format!("c{id}"));
        Ok(fs::remove_dir_all(folder)?)
    }

    /// `kill -9` for coordinator `id`.
    ///
    /// # Errors
    /// There is no such process.
    pub fn kill_coordinator(&mut self, id: u64) -> Result<()> {
        member(&mut self.coordinators, id)?.process.kill()
    }

    /// `kill -9` for worker `id`; numbered from 1.
    ///
    /// # Errors
    /// There is no such process.
    pub fn kill_worker(&mut self, id: u64) -> Result<()> {
        member(&mut self.workers, id)?.process.kill()
    }

    /// Sends SIGTERM to worker `id`, and waits for a clean exit.
    ///
    /// # Errors
    /// It does not exit cleanly.
    pub fn stop_worker(&mut self, id: u64) -> Result<()> {
        member(&mut self.workers, id)?.process.stop()
    }

    /// Starts another worker with these extra flags, and returns its number.
    ///
    /// # Errors
    /// It cannot be started.
    pub fn add_worker(&mut self, flags: &[&str]) -> Result<u64> {
        let seats: Vec<SocketAddr> = self.coordinators.iter().map(|one| one.address).collect();
        let (id, address) = (self.workers.len() + 1, free_address()?);
        let mut program = worker(id, address, &seats, self.folder.path());
        let flags = flags.iter().map(|flag| (*flag).to_owned());
        program.arguments.extend(flags);
        let member = Member::start(program, address, &self.ground)?;
        self.workers.push(member);
        Ok(u64::try_from(id)?)
    }

    /// Pauses coordinator `id` until it is resumed.
    ///
    /// # Errors
    /// There is no such process.
    pub fn pause_coordinator(&mut self, id: u64) -> Result<()> {
        member(&mut self.coordinators, id)?.process.pause()
    }

    /// Resumes a paused coordinator.
    ///
    /// # Errors
    /// There is no such process.
    pub fn resume_coordinator(&mut self, id: u64) -> Result<()> {
        member(&mut self.coordinators, id)?.process.resume()
    }

    /// Starts a killed coordinator again, on its data and port.
    ///
    /// # Errors
    /// It cannot be started.
    pub fn restart_coordinator(&mut self, id: u64) -> Result<()> {
        member(&mut self.coordinators, id)?.restart(&self.ground)
    }

    /// Starts a killed worker again, on its data and port.
    ///
    /// # Errors
    /// It cannot be started.
    pub fn restart_worker(&mut self, id: u64) -> Result<()> {
        member(&mut self.workers, id)?.restart(&self.ground)
    }

    /// Names of all processes, `c1`, `w1` and so on, coordinators first.
    pub fn names(&self) -> Vec<String> {
        let members = self.coordinators.iter().chain(&self.workers);
        members
            .map(|member| member.program.short_name().to_owned())
            .collect()
    }

    /// A process by its name.
    ///
    /// # Errors
    /// There is no such process.
    pub fn process(&mut self, name: &str) -> Result<&mut Process> {
        Ok(&mut self.named(name)?.0.process)
    }

    /// How a process is started. Changes apply from its next restart.
    ///
    /// # Errors
    /// If there is no such process.
    pub fn program(&mut self, name: &str) -> Result<&mut Program> {
        Ok(&mut self.named(name)?.0.program)
    }

    /// Starts a killed process again, on its data and port.
    ///
    /// # Errors
    /// It cannot be started.
    pub fn restart(&mut self, name: &str) -> Result<()> {
        let (member, ground) = self.named(name)?;
        member.restart(ground)
    }

    /// The simulated network between the processes.
    ///
    /// # Errors
    /// The cluster was started without one.
    pub fn network(&self) -> Result<&Network> {
        let network = self.ground.network.as_ref();
        network.context("the cluster has no network of its own")
    }

    /// The disk of all processes and of the object store.
    ///
    /// # Errors
    /// The cluster was started without a volume.
    pub fn volume(&self) -> Result<&Volume> {
        let volume = self.ground.volume.as_ref();
        volume.context("the cluster has no disk of its own")
    }

    /// Simulates a power cut of all processes, and remounts the disk. It restarts no process.
    ///
    /// # Errors
    /// The cluster has no volume, or the volume is corrupt afterwards.
    pub fn cut_power(&mut self) -> Result<()> {
        // Pause the processes first, so that none of them sees the disk fail.
        for member in self.coordinators.iter().chain(&self.workers) {
            member.process.pause()?;
        }
        self.volume()?.cut()?;
        self.remount()
    }

    /// Kills all processes, and remounts a disk that was cut off. It restarts no process.
    ///
    /// # Errors
    /// As [`Cluster::cut_power`].
    pub fn remount(&mut self) -> Result<()> {
        for member in self.coordinators.iter_mut().chain(&mut self.workers) {
            member.process.kill()?;
        }
        self.volume()?.restore()
    }

    fn named(&mut self, name: &str) -> Result<(&mut Member, &Ground)> {
        let mut members = self.coordinators.iter_mut().chain(&mut self.workers);
        let member = members.find(|member| member.program.short_name() == name);
        Ok((member.context("no such process")?, &self.ground))
    }

    /// A directory for the test's own files.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }
}

impl Member {
    /// Starts a program that listens at `address`.
    fn start(mut program: Program, address: SocketAddr, ground: &Ground) -> Result<Self> {
        ground.settle(&mut program, address);
        let process = ground.start(&program)?;
        Ok(Self {
            program,
            process,
            address,
        })
    }

    fn restart(&mut self, ground: &Ground) -> Result<()> {
        // A process that still runs holds the lock of the data directory.
        self.process.kill()?;
        self.process = ground.start(&self.program)?;
        Ok(())
    }
}

fn member(members: &mut [Member], id: u64) -> Result<&mut Member> {
    let index = usize::try_from(id)?.wrapping_sub(1);
    members.get_mut(index).context("no such process")
}

/// A temporary directory that contains only the identifier secret.
fn new_folder() -> Result<TempDir> {
    let folder = tempfile::tempdir()?;
    write_key(&folder.path().join("identity.key"))?;
    Ok(folder)
}

/// Writes the test cluster's identifier secret to `path`, readable only by its owner.
fn write_key(path: &Path) -> Result<()> {
    let mut options = OpenOptions::new();
    let mut file = options
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(path)?;
    Ok(file.write_all(b"a secret of thirty-two bytes: 32")?)
}

fn urls(addresses: &[SocketAddr]) -> String {
    let urls = addresses.iter().map(|address| format!("http://{address}"));
    urls.collect::<Vec<_>>().join(",")
}

fn coordinator(id: usize, all: &[SocketAddr], folder: &Path) -> Program {
    let peers = (1..).zip(all).map(|(id, at)| format!("{id}=http://{at}"));
    let peers = peers.collect::<Vec<String>>().join(",");
    let own = all[id - 1];
    let key = folder.join("identity.key");
    let mut program = role("coordinator", &format!("c{id}"), own, folder);
    let flags = [
        "--id",
        &id.to_string(),
        "--peers",
        &peers,
        "--key",
        &key.to_string_lossy(),
    ];
    program.arguments.extend(flags.map(str::to_owned));
    program
}

fn worker(id: usize, own: SocketAddr, coordinators: &[SocketAddr], folder: &Path) -> Program {
    let name = format!("w{id}");
    let mut program = role("worker", &name, own, folder);
    let flags = ["--name", &name, "--coordinators", &urls(coordinators)];
    program.arguments.extend(flags.map(str::to_owned));
    program
}

/// A program with the arguments that coordinators and workers share.
fn role(role: &str, name: &str, own: SocketAddr, folder: &Path) -> Program {
    let path = |name: &str| folder.join(name).to_string_lossy().into_owned();
    let mut arguments = vec![role.to_owned()];
    let flags = [
        ("--listen", own.to_string()),
        ("--advertise", format!("http://{own}")),
        ("--data", path(name)),
        ("--store", path("shared")),
    ];
    arguments.extend(
        flags
            .into_iter()
            .flat_map(|(flag, value)| [flag.to_owned(), value]),
    );
    let log = folder.join(format!("{name}.log"));
    let name = format!("{role} {name}");
    Program {
        name,
        arguments,
        variables: Vec::new(),
        log,
    }
}
