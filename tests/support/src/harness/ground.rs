//! The environment of a test cluster: an optional network and disk into which tests can inject
//! faults, and the environment variables of its processes.

use std::net::SocketAddr;
use std::path::Path;

use anyhow::Result;

use super::network::Network;
use super::ports::free_address;
use super::process::{Process, Program};
use super::volume::Volume;

/// A cluster's network, disk and variables. The default allows no network or disk faults.
#[derive(Debug, Default)]
pub struct Ground {
    /// A simulated network with a host per process. Without it, they share the loopback interface.
    pub network: Option<Network>,
    /// The disk of all processes and the object store. Without it, they use a plain directory.
    pub volume: Option<Volume>,
    /// Environment variables for every process, in addition to the test's own.
    pub variables: Vec<(String, String)>,
}

impl Ground {
    /// The address on which a process listens, and the one at which the others reach it.
    pub(super) fn addresses(&self, name: &str) -> Result<(SocketAddr, SocketAddr)> {
        match &self.network {
            Some(network) => Ok((network.address(name)?, network.open(name)?)),
            None => free_address().map(|address| (address, address)),
        }
    }

    /// Adapts a program to this environment: its variables, listen address and directories.
    pub(super) fn settle(&self, program: &mut Program, listen: SocketAddr) {
        program.variables.extend_from_slice(&self.variables);
        set(program, "--listen", |_| listen.to_string());
        if self.network.is_some() {
            // Set as an environment variable, because workers of earlier releases reject the flag.
            let insecure = ("TAGMA_INSECURE".to_owned(), "true".to_owned());
            program.variables.push(insecure);
        }
        if let Some(volume) = &self.volume {
            let moved = |path: &str| {
                let name = Path::new(path).file_name().unwrap_or_default();
                volume.path().join(name).to_string_lossy().into_owned()
            };
            set(program, "--data", moved);
            set(program, "--store", moved);
        }
    }

    /// Starts a program on its host.
    pub(super) fn start(&self, program: &Program) -> Result<Process> {
        let start = || Process::start(program, None);
        match &self.network {
            Some(network) => network.on_host(program.short_name(), start),
            None => start(),
        }
    }
}

/// Replaces the value of a flag.
fn set(program: &mut Program, flag: &str, value: impl Fn(&str) -> String) {
    let mut arguments = program.arguments.iter_mut();
    if arguments.any(|argument| argument.as_str() == flag)
        && let Some(known) = arguments.next()
    {
        *known = value(known);
    }
}
