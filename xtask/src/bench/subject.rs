//! What is measured: a binary, and a folder in which it serves empty clusters.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::machine::resident_bytes;
use crate::demo::client::Client;
use crate::demo::cluster;
use crate::demo::interrupt::Interrupt;
use crate::demo::server::Server;
use crate::scratch;

/// A binary and a folder. After a failure the folder stays, with the server's log.
pub(crate) struct Subject {
    program: PathBuf,
    folder: PathBuf,
    interrupt: Interrupt,
}

/// A running cluster without data.
pub(crate) struct Cluster {
    /// Its processes.
    pub(crate) server: Server,
    folder: PathBuf,
    /// Asks it.
    pub(crate) client: Client,
}

impl Subject {
    /// `program`, working in `folder`, which has to be empty, new, or left by an earlier run.
    pub(crate) fn new(program: PathBuf, folder: &Path) -> Result<Self> {
        scratch::make(folder)?;
        Ok(Self {
            program,
            folder: folder.to_owned(),
            interrupt: Interrupt::watch()?,
        })
    }

    /// Another binary in the same directory. Only one of the two may run a cluster at a time.
    pub(crate) fn with_program(&self, program: &Path) -> Result<Self> {
        let found = program.canonicalize();
        Ok(Self {
            program: found.with_context(|| format!("cannot find {}", program.display()))?,
            folder: self.folder.clone(),
            interrupt: self.interrupt.clone(),
        })
    }

    /// Whether somebody has asked to end: what failed then failed for that reason.
    pub(crate) fn is_interrupted(&self) -> bool {
        self.interrupt.is_set()
    }

    /// Removes the folder.
    pub(crate) fn remove(self) -> Result<()> {
        scratch::remove(&self.folder)
    }

    /// The binary.
    pub(crate) fn program(&self) -> &Path {
        &self.program
    }

    /// Where its data and logs lie.
    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    /// A file of generated data.
    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    /// Starts `tagma up` over nothing and waits until it answers.
    pub(crate) fn cluster(&self) -> Result<Cluster> {
        self.cluster_with(&[])
    }

    /// [`Subject::cluster`] with more flags.
    pub(crate) fn cluster_with(&self, flags: &[&str]) -> Result<Cluster> {
        let folder = self.folder.join("cluster");
        let server = Server::start_with(&self.program, &folder, flags)?;
        self.once_it_answers(server, folder)
    }

    /// Stops `tagma up`, starts it again on its data, and waits until it answers.
    pub(crate) fn restart(&self, mut cluster: Cluster) -> Result<Cluster> {
        cluster.server.stop()?;
        cluster.server.restart("the server")?;
        self.once_it_answers(cluster.server, cluster.folder)
    }

    /// Starts three coordinators and three workers over nothing and waits until they answer.
    pub(crate) fn cluster_of_six(&self) -> Result<Cluster> {
        let folder = self.folder.join("cluster");
        let server = cluster::start(&self.program, &folder, &[])?;
        self.once_it_answers(server, folder)
    }

    fn once_it_answers(&self, mut server: Server, folder: PathBuf) -> Result<Cluster> {
        let client = Client::new(&self.program, server.endpoint(), &self.folder);
        server.wait_until(|_| client.is_ready())?;
        let client = client.until(&self.interrupt);
        Ok(Cluster {
            server,
            folder,
            client,
        })
    }
}

impl Cluster {
    /// Number of the server's process.
    pub(crate) fn server_process(&self) -> u32 {
        self.server.process()
    }

    /// The bytes that the server's process has resident.
    pub(crate) fn resident_bytes(&self) -> Result<u64> {
        resident_bytes(self.server_process()).context("cannot read the server's memory use")
    }

    /// Where its metrics are answered.
    pub(crate) fn metrics(&self) -> &str {
        self.server.metrics()
    }

    /// Ends the server and removes its data.
    pub(crate) fn stop(mut self) -> Result<()> {
        self.server.stop()?;
        scratch::remove(&self.folder)
    }
}
