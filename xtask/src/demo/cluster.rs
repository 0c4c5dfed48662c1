//! A cluster on this machine: three coordinators and three workers, a process each, that share a
//! folder as object store.

use std::fs::{File, OpenOptions};
use std::io::{Read, Write};
use std::net::SocketAddr;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use anyhow::{Context, Result};

use super::next_steps;
use super::server::{Program, Server, free_address};
use crate::scratch;

/// Of each role.
const PROCESSES: usize = 3;

/// Bytes of the secret that coordinators share.
const KEY_BYTES: u64 = 32;

/// Starts it over an empty `folder`; `flags` are those of every coordinator.
pub(crate) fn start(program: &Path, folder: &Path, flags: &[&str]) -> Result<Server> {
    scratch::make(folder)?;
    write_key(&folder.join("identity.key"))?;
    let addresses = || {
        (0..PROCESSES)
            .map(|_| free_address())
            .collect::<Result<Vec<_>>>()
    };
    let (coordinators, workers) = (addresses()?, addresses()?);
    let endpoint = urls(&coordinators).join(",");
    let peers = (1..).zip(urls(&coordinators));
    let peers: Vec<String> = peers.map(|(id, url)| format!("{id}={url}")).collect();
    let key = folder.join("identity.key").to_string_lossy().into_owned();
    let role = |role, name: &str, address| Program {
        binary: program.to_owned(),
        name: format!("{role} {name}"),
        arguments: common(role, name, address, folder),
        log: folder.join(format!("{name}.log")),
        address: format!("http://{address}"),
    };
    let mut programs = Vec::new();
    for (id, address) in (1..).zip(&coordinators) {
        let mut started = role("coordinator", &format!("c{id}"), *address);
        let id = id.to_string();
        let own = ["--id", &id, "--peers", &peers.join(","), "--key", &key];
        let own = own.iter().chain(flags).map(|word| (*word).to_owned());
        started.arguments.extend(own);
        programs.push(started);
    }
    for (id, address) in (1..).zip(&workers) {
        let name = format!("w{id}");
        let mut started = role("worker", &name, *address);
        let own = ["--name", &name, "--coordinators", &endpoint];
        started.arguments.extend(own.map(str::to_owned));
        programs.push(started);
    }
    Server::start_all(programs, endpoint)
}

/// Says which processes there are, and what to do with them.
pub(crate) fn tell(server: &Server, program: &Path) {
    println!("\n  PID      process         address                 log");
    for (started, id) in server.processes() {
        let (name, address) = (&started.name, &started.address);
        println!(
            "  {id:<7}  {name:<14}  {address:<22}  {}",
            started.log.display()
        );
    }
    let commands = [
        "tagma cluster status",
        "tagma load purchases.csv --table purchases --id customer_id --time date --create",
        "kill -9 PID    # any one process: the others keep serving, and it is restarted",
    ];
    let lines = next_steps::serving(program, server.endpoint(), &commands);
    println!("\n{}", lines.join("\n"));
}

/// Arguments of both roles.
fn common(role: &str, name: &str, address: SocketAddr, folder: &Path) -> Vec<String> {
    let path = |name: &str| folder.join(name).to_string_lossy().into_owned();
    let arguments = [
        role,
        "--listen",
        &address.to_string(),
        "--advertise",
        &format!("http://{address}"),
        "--data",
        &path(name),
        "--store",
        &path("shared"),
    ];
    arguments.map(str::to_owned).to_vec()
}

fn urls(addresses: &[SocketAddr]) -> Vec<String> {
    let urls = addresses.iter().map(|address| format!("http://{address}"));
    urls.collect()
}

/// A fresh secret that only its owner may read.
fn write_key(path: &Path) -> Result<()> {
    let mut secret = Vec::new();
    let random =
        File::open("/dev/urandom").context("cannot open /dev/urandom to generate a key")?;
    random.take(KEY_BYTES).read_to_end(&mut secret)?;
    let mut file = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(path)
        .with_context(|| format!("cannot write {}", path.display()))?;
    Ok(file.write_all(&secret)?)
}
