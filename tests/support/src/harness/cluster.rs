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

/// A cluster with its folder; all gone when dropped.
#[derive(Debug)]
pub struct Cluster {
    coordinators: Vec<Member>,
    workers: Vec<Member>,
    client: Client,
    folder: TempDir,
    /// Dropped last: processes end before it does.
    ground: Ground,
}

/// Flags beyond those that every process of a cluster needs; restarts keep them.
#[derive(Debug, Clone, Copy, Default)]
pub struct Flags<'a> {
    /// Of each `tagma coordinator`.
    pub coordinator: &'a [&'a str],
    /// Of each `tagma worker`.
    pub worker: &'a [&'a str],
}

#[derive(Debug)]
struct Member {
    program: Program,
    process: Process,
    address: SocketAddr,
}

impl Cluster {
    /// Starts it and waits until all shards answer.
    ///
    /// # Errors
    /// Where they do not.
    pub fn start(coordinators: usize, workers: usize) -> Result<Self> {
        Self::start_with(coordinators, workers, Flags::default())
    }

    /// As [`Cluster::start`], with more flags.
    ///
    /// # Errors
    /// Where the shards do not answer.
    pub fn start_with(coordinators: usize, workers: usize, flags: Flags) -> Result<Self> {
        Self::start_on((coordinators, workers), flags, |_| Ok(()))
    }

    /// As [`Cluster::start_with`], on what `prepare` does to the folder first: the object store
    /// will be `shared` in it, the secret of the identifiers is `identity.key`.
    ///
    /// # Errors
    /// Those of `prepare`; where the shards do not answer.
    pub fn start_on(
        processes: (usize, usize),
        flags: Flags,
        prepare: impl FnOnce(&Path) -> Result<()>,
    ) -> Result<Self> {
        let folder = new_folder()?;
        prepare(folder.path())?;
        Self::start_in(folder, Ground::default(), processes, flags, &|_| {})
    }

    /// As [`Cluster::start_with`], on ground that can be taken away.
    ///
    /// # Errors
    /// Where the shards do not answer.
    pub fn start_on_ground(
        ground: Ground,
        processes: (usize, usize),
        flags: Flags,
    ) -> Result<Self> {
        Self::start_in(new_folder()?, ground, processes, flags, &|_| {})
    }

    /// As [`Cluster::start_with`], after `adjust` has changed each program.
    ///
    /// # Errors
    /// If the shards are not served.
    pub fn start_adjusted(
        processes: (usize, usize),
        flags: Flags,
        adjust: &dyn Fn(&mut Program),
    ) -> Result<Self> {
        Self::start_in(new_folder()?, Ground::default(), processes, flags, adjust)
    }

    /// What so many coordinators and workers will be called: see [`Cluster::names`].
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

    /// Waits until all shards answer.
    ///
    /// # Errors
    /// Where they do not; with the logs of all processes.
    pub fn wait_ready(&self) -> Result<()> {
        let client = self.client.with_timeout("2s");
        let waited = wait_until("the cluster answers", || {
            let asked = client.ask(&["count", "TRUE", "--linearizable"]);
            Ok(asked.map_err(|error| error.to_string()))
        });
        waited.map(|_| ()).map_err(|error| self.failure(&error))
    }

    /// An error with the end of all logs.
    pub fn failure(&self, error: &anyhow::Error) -> anyhow::Error {
        let mut text = format!("{error:#}");
        for member in self.coordinators.iter().chain(&self.workers) {
            text = format!("{text}\n{}", member.process.failure("its state"));
        }
        anyhow::anyhow!(text)
    }

    /// Asks any coordinator.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// Asks coordinator `id` alone; numbered from 1.
    ///
    /// # Errors
    /// Where there is no such coordinator.
    pub fn client_of(&self, id: u64) -> Result<Client> {
        let index = usize::try_from(id)?.wrapping_sub(1);
        let member = self
            .coordinators
            .get(index)
            .context("no such coordinator")?;
        Ok(Client::new(&format!("http://{}", member.address)))
    }

    /// Where coordinator `id` is reached; numbered from 1, in the order of their starts.
    ///
    /// # Errors
    /// Where there is no such coordinator.
    pub fn url_of(&self, id: u64) -> Result<String> {
        Ok(self.client_of(id)?.endpoint().to_owned())
    }

    /// Starts one more coordinator, which waits to be let in; where it is reached.
    ///
    /// # Errors
    /// Where it cannot be started.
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

    /// SIGTERM for coordinator `id`; it has to stop in order.
    ///
    /// # Errors
    /// Where it does not.
    pub fn stop_coordinator(&mut self, id: u64) -> Result<()> {
        member(&mut self.coordinators, id)?.process.stop()
    }

    /// Everything is lost that a killed coordinator had.
    ///
    /// # Errors
    /// Where its folder cannot be deleted.
    pub fn empty_coordinator(&mut self, id: u64) -> Result<()> {
        let folder = self.folder.path().join(format!("c{id}"));
        Ok(fs::remove_dir_all(folder)?)
    }

    /// `kill -9` for coordinator `id`.
    ///
    /// # Errors
    /// Where there is no such process.
    pub fn kill_coordinator(&mut self, id: u64) -> Result<()> {
        member(&mut self.coordinators, id)?.process.kill()
    }

    /// `kill -9` for worker `id`; numbered from 1.
    ///
    /// # Errors
    /// Where there is no such process.
    pub fn kill_worker(&mut self, id: u64) -> Result<()> {
        member(&mut self.workers, id)?.process.kill()
    }

    /// SIGTERM for worker `id`, and waits until it has ended in order.
    ///
    /// # Errors
    /// Where it ends otherwise, or goes on.
    pub fn stop_worker(&mut self, id: u64) -> Result<()> {
        member(&mut self.workers, id)?.process.stop()
    }

    /// Starts one more worker, with these flags beside the usual ones; its number.
    ///
    /// # Errors
    /// Where it cannot be started.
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

    /// Coordinator `id` lives and does nothing until it is resumed.
    ///
    /// # Errors
    /// Where there is no such process.
    pub fn pause_coordinator(&mut self, id: u64) -> Result<()> {
        member(&mut self.coordinators, id)?.process.pause()
    }

    /// A paused coordinator goes on.
    ///
    /// # Errors
    /// Where there is no such process.
    pub fn resume_coordinator(&mut self, id: u64) -> Result<()> {
        member(&mut self.coordinators, id)?.process.resume()
    }

    /// Starts a killed coordinator again, on its data and port.
    ///
    /// # Errors
    /// Where it cannot be started.
    pub fn restart_coordinator(&mut self, id: u64) -> Result<()> {
        member(&mut self.coordinators, id)?.restart(&self.ground)
    }

    /// Starts a killed worker again, on its data and port.
    ///
    /// # Errors
    /// Where it cannot be started.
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
    /// Where there is none.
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
    /// Where it cannot be started.
    pub fn restart(&mut self, name: &str) -> Result<()> {
        let (member, ground) = self.named(name)?;
        member.restart(ground)
    }

    /// The lines between the processes.
    ///
    /// # Errors
    /// Where it was started without.
    pub fn network(&self) -> Result<&Network> {
        let network = self.ground.network.as_ref();
        network.context("the cluster has no network of its own")
    }

    /// The disk of all processes and of the object store.
    ///
    /// # Errors
    /// Where it was started without.
    pub fn volume(&self) -> Result<&Volume> {
        let volume = self.ground.volume.as_ref();
        volume.context("the cluster has no disk of its own")
    }

    /// Cuts the power of all processes at once and gives it back; nobody is started again.
    ///
    /// # Errors
    /// Where it was started without a disk of its own; where that is damaged afterwards.
    pub fn cut_power(&mut self) -> Result<()> {
        // Processes lose power with the disk: none may see that it is gone.
        for member in self.coordinators.iter().chain(&self.workers) {
            member.process.pause()?;
        }
        self.volume()?.cut()?;
        self.remount()
    }

    /// Kills what runs, and mounts a disk again that was cut; nobody is started again.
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

    /// A folder for the test's own files.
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

/// A folder with nothing but the secret.
fn new_folder() -> Result<TempDir> {
    let folder = tempfile::tempdir()?;
    write_key(&folder.path().join("identity.key"))?;
    Ok(folder)
}

/// A secret for the identifiers of one test.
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

/// What both roles take.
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
