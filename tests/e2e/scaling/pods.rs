//! Two StatefulSets made of local processes: a pod keeps its name, address and volume.

use std::collections::BTreeMap;
use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::PermissionsExt;

use anyhow::{Context, Result, anyhow};
use tagma_tests::harness::{Process, Program, free_address};
use tempfile::TempDir;

/// The pods `c-0` to `c-4` and `w-0` to `w-4`; all are killed on drop.
pub(super) struct Pods {
    running: BTreeMap<String, Process>,
    /// The gRPC and HTTP addresses of each pod.
    addresses: BTreeMap<String, (SocketAddr, SocketAddr)>,
    /// The number of coordinators in the `--peers` of the pods that start next.
    pub(super) peers: usize,
    directory: TempDir,
}

impl Pods {
    pub(super) fn new() -> Result<Self> {
        let directory = tempfile::tempdir()?;
        let key = directory.path().join("identity.key");
        fs::write(&key, [7; 32])?;
        fs::set_permissions(&key, fs::Permissions::from_mode(0o600))?;
        let mut addresses = BTreeMap::new();
        for name in (0..5).flat_map(|n| [format!("c-{n}"), format!("w-{n}")]) {
            addresses.insert(name, (free_address()?, free_address()?));
        }
        Ok(Self {
            running: BTreeMap::new(),
            addresses,
            peers: 1,
            directory,
        })
    }

    pub(super) fn url(&self, name: &str) -> String {
        format!("http://{}", self.addresses[name].0)
    }

    pub(super) fn path(&self, name: &str) -> String {
        self.directory.path().join(name).display().to_string()
    }

    /// Starts pods. Workers know only one coordinator, as they would know only a Service.
    pub(super) fn start(&mut self, names: &[&str]) -> Result<()> {
        for &name in names {
            let (grpc, http) = self.addresses[name];
            let mut flags = vec![
                ("listen", grpc.to_string()),
                ("metrics", http.to_string()),
                ("advertise", self.url(name)),
                ("data", self.path(name)),
                ("store", self.path("store")),
            ];
            let role = if name.starts_with('c') {
                let peer = |n| format!("{}={}", n + 1, self.url(&format!("c-{n}")));
                let peers: Vec<String> = (0..self.peers).map(peer).collect();
                flags.push(("id", name.to_owned()));
                flags.push(("peers", peers.join(",")));
                flags.push(("key", self.path("identity.key")));
                flags.push(("shards", "8".to_owned()));
                "coordinator"
            } else {
                flags.push(("name", name.to_owned()));
                flags.push(("coordinators", self.url("c-0")));
                "worker"
            };
            let mut arguments = vec![role.to_owned(), "--auto-join".to_owned()];
            arguments.extend(
                flags
                    .iter()
                    .map(|(flag, value)| format!("--{flag}={value}")),
            );
            let program = Program::new(name, arguments, self.path(&format!("{name}.log")).into());
            let process = Process::start(&program, None)?;
            self.running.insert(name.to_owned(), process);
        }
        Ok(())
    }

    pub(super) fn process(&mut self, name: &str) -> Result<&mut Process> {
        self.running.get_mut(name).context("no such pod")
    }

    /// Stops pods gracefully and keeps their volumes.
    pub(super) fn delete(&mut self, names: &[&str]) -> Result<()> {
        names.iter().try_for_each(|name| self.process(name)?.stop())
    }

    pub(super) fn is_ready(&self, name: &str) -> Result<bool> {
        let mut stream = TcpStream::connect(self.addresses[name].1)?;
        stream.write_all(b"GET /readyz HTTP/1.1\r\nHost: pod\r\nConnection: close\r\n\r\n")?;
        let mut response = String::new();
        stream.read_to_string(&mut response)?;
        Ok(response.starts_with("HTTP/1.1 200"))
    }

    /// Adds the end of every pod's log to an error.
    pub(super) fn failure(&self, error: &anyhow::Error) -> anyhow::Error {
        let logs = self.running.values();
        let logs: String = logs
            .map(|pod| format!("\n{}", pod.failure("log")))
            .collect();
        anyhow!("{error:#}{logs}")
    }
}
