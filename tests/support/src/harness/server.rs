//! `tagma up`: everything in one process, over one data directory.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tempfile::TempDir;

use super::binary::clock_at;
use super::client::Client;
use super::files::write_file;
use super::ports::free_address;
use super::process::{Process, Program};
use super::wait::wait_until;

/// The number of arguments that the harness passes to `tagma`, before a test's own flags.
const OWN_ARGUMENTS: usize = 7;

/// A server and its directory. Dropping it kills the process and deletes the directory.
#[derive(Debug)]
pub struct Server {
    program: Program,
    process: Process,
    client: Client,
    folder: TempDir,
}

impl Server {
    /// Starts a server on an empty directory, and waits until it is ready.
    ///
    /// # Errors
    /// It does not become ready.
    pub fn start() -> Result<Self> {
        Self::start_with(&[])
    }

    /// As [`Server::start`], with more flags of `tagma up`, which restarts keep.
    ///
    /// # Errors
    /// It does not become ready.
    pub fn start_with(flags: &[&str]) -> Result<Self> {
        let mut server = Self::launch_with(flags, None)?;
        server.wait_ready()?;
        Ok(server)
    }

    /// As [`Server::start_with`], with [its clock at](clock_at) `time`.
    ///
    /// # Errors
    /// It does not become ready.
    pub fn start_at(time: &str, flags: &[&str]) -> Result<Self> {
        Self::start_configured(flags, vec![clock_at(time)?], None, |_| Ok(()))
    }

    /// Starts a server with these crash points, without waiting for it.
    ///
    /// # Errors
    /// It cannot be started.
    pub fn launch(crash_points: Option<&str>) -> Result<Self> {
        Self::launch_with(&[], crash_points)
    }

    /// As [`Server::launch`], with more flags of `tagma up`, which restarts keep.
    ///
    /// # Errors
    /// It cannot be started.
    pub fn launch_with(flags: &[&str], crash_points: Option<&str>) -> Result<Self> {
        Self::launch_in(flags, Vec::new(), crash_points)
    }

    /// As [`Server::launch_with`], with extra environment variables.
    ///
    /// # Errors
    /// It cannot be started.
    pub fn launch_in(
        flags: &[&str],
        variables: Vec<(String, String)>,
        crash_points: Option<&str>,
    ) -> Result<Self> {
        Self::launch_on((flags, variables), crash_points, |_| Ok(()))
    }

    /// Calls `prepare` with the path of the data directory, which does not exist yet. Then starts a
    /// server on it, and waits until it is ready.
    ///
    /// # Errors
    /// `prepare` fails, or the server does not become ready.
    pub fn start_on(prepare: impl FnOnce(&Path) -> Result<()>) -> Result<Self> {
        Self::start_configured(&[], Vec::new(), None, prepare)
    }

    /// As [`Server::start_on`], with flags, environment variables, and a token for its client.
    ///
    /// # Errors
    /// `prepare` fails, or the server does not become ready.
    pub fn start_configured(
        flags: &[&str],
        variables: Vec<(String, String)>,
        token: Option<&str>,
        prepare: impl FnOnce(&Path) -> Result<()>,
    ) -> Result<Self> {
        let mut server = Self::launch_on((flags, variables), None, prepare)?;
        server.client = server.client.with_token(token);
        server.wait_ready()?;
        Ok(server)
    }

    fn launch_on(
        (flags, variables): (&[&str], Vec<(String, String)>),
        crash_points: Option<&str>,
        prepare: impl FnOnce(&Path) -> Result<()>,
    ) -> Result<Self> {
        let folder = tempfile::tempdir()?;
        prepare(&folder.path().join("data"))?;
        let (listen, metrics) = (free_address()?, free_address()?);
        let data = folder.path().join("data");
        let arguments = ["up", "--data", &data.to_string_lossy()].map(str::to_owned);
        let mut arguments = arguments.to_vec();
        arguments.extend(["--listen".to_owned(), listen.to_string()]);
        arguments.extend(["--metrics".to_owned(), metrics.to_string()]);
        arguments.extend(flags.iter().map(|flag| (*flag).to_owned()));
        let program = Program {
            name: "tagma up".to_owned(),
            arguments,
            variables,
            log: folder.path().join("server.log"),
        };
        Ok(Self {
            process: Process::start(&program, crash_points)?,
            client: Client::new(&format!("http://{listen}")),
            program,
            folder,
        })
    }

    /// Replaces the test's flags, from the next start on.
    pub fn set_flags(&mut self, flags: &[&str]) {
        self.program.arguments.truncate(OWN_ARGUMENTS);
        let flags = flags.iter().map(|flag| (*flag).to_owned());
        self.program.arguments.extend(flags);
    }

    /// The value of a metric in `/metrics`, summed over its labels; 0 if it is absent.
    ///
    /// # Errors
    /// The request fails.
    pub fn metric(&self, name: &str) -> Result<f64> {
        let address = self.program.arguments.get(OWN_ARGUMENTS - 1);
        let address = address.context("no address of metrics")?;
        metric_at(address, name)
    }

    /// Kills it if it is running, and restarts it on the same data and ports, without waiting.
    ///
    /// # Errors
    /// It cannot be started.
    pub fn relaunch(&mut self, crash_points: Option<&str>) -> Result<()> {
        self.process.kill()?;
        self.process = Process::start(&self.program, crash_points)?;
        Ok(())
    }

    /// Restarts it and waits until it is ready.
    ///
    /// # Errors
    /// It does not become ready.
    pub fn restart(&mut self) -> Result<()> {
        self.relaunch(None)?;
        self.wait_ready()
    }

    /// Stops it cleanly, starts it with a crash point, and runs a command that must reach that
    /// point. Then restarts it without crash points.
    ///
    /// # Errors
    /// It does not crash, or does not become ready.
    pub fn crash_during(&mut self, point: &str, arguments: &[&str]) -> Result<()> {
        self.process.stop()?;
        self.relaunch(Some(&format!("{point}=1*return")))?;
        self.wait_ready()?;
        let has_ended = || Ok(self.process.ended()?.is_some());
        self.client.try_ask(arguments, has_ended)?;
        self.process.wait_for_crash(point)?;
        self.restart()
    }

    /// Waits until a count query succeeds. The query is not linearizable, so that tests can catch a
    /// stale first result.
    ///
    /// # Errors
    /// The process exits, or is not ready in time.
    pub fn wait_ready(&mut self) -> Result<()> {
        let (client, process) = (self.client.with_timeout("1s"), &mut self.process);
        let waited = wait_until("the server answers", || {
            process.check_running()?;
            Ok(client
                .ask(&["count", "TRUE"])
                .map_err(|error| error.to_string()))
        });
        match waited {
            Ok(_) => Ok(()),
            Err(error) => Err(self.process.failure(&error.to_string())),
        }
    }

    /// Waits until it is ready or has exited, and returns whether it is ready.
    ///
    /// # Errors
    /// Neither happens in time.
    pub fn ready_or_ended(&mut self) -> Result<bool> {
        match self.wait_ready() {
            Ok(()) => Ok(true),
            Err(_) if self.process.ended()?.is_some() => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// The process.
    pub fn process(&mut self) -> &mut Process {
        &mut self.process
    }

    /// A client of this server.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// A directory for the test's own files.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Writes a file into [`Server::folder`], and returns its path.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn file(&self, name: &str, text: &str) -> Result<String> {
        write_file(self.folder(), name, text)
    }

    /// Writes YAML documents to `documents.yaml`, applies them, and returns the command's output.
    ///
    /// # Errors
    /// The file cannot be written, or the command fails.
    pub fn apply(&self, documents: &str) -> Result<Value> {
        let path = self.file("documents.yaml", documents)?;
        self.client.ask(&["apply", "-f", &path])
    }

    /// Writes the file `name`, loads it into a table, and returns the command's output.
    ///
    /// # Errors
    /// The file cannot be written, or the command fails.
    pub fn load(&self, table: &str, name: &str, text: &str) -> Result<Value> {
        let path = self.file(name, text)?;
        self.client.ask(&["load", &path, "--table", table])
    }

    /// Its data directory.
    pub fn data(&self) -> PathBuf {
        self.folder.path().join("data")
    }
}

/// As [`Server::metric`], for the process that serves its metrics at `address`.
///
/// # Errors
/// If the request fails.
pub fn metric_at(address: &str, name: &str) -> Result<f64> {
    let mut stream = TcpStream::connect(address)?;
    write!(stream, "GET /metrics HTTP/1.1\r\nHost: {address}\r\n")?;
    write!(stream, "Connection: close\r\n\r\n")?;
    let mut text = String::new();
    stream.read_to_string(&mut text)?;
    ensure!(text.starts_with("HTTP/1.1 200"), "metrics: {text}");
    let figures = text.lines().filter_map(|line| {
        let rest = line.strip_prefix(name)?;
        let own = rest.starts_with(' ') || rest.starts_with('{');
        let figure = rest.rsplit_once(' ').filter(|_| own)?.1;
        figure.parse::<f64>().ok()
    });
    Ok(figures.sum())
}
