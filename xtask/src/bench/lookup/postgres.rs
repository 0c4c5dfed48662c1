//! A temporary PostgreSQL server with the same people, and a client of its wire protocol.

use std::fs::{self, File};
use std::io::{BufReader, Read as _, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail, ensure};

use super::driver::{Connection, READ_TIMEOUT, Read, secret};
use super::people::{self, CONDITION, TABLE};
use crate::cargo::Workspace;
use crate::demo::server::free_address;

/// Finds or fetches PostgreSQL's programs, as for the tests of the connectors.
const PROGRAMS_SCRIPT: &str = "tests/e2e/databases/programs.sh";

/// PostgreSQL does not run as root, and the user `nobody` cannot read root's directories.
const NOBODY: u32 = 65_534;
const CACHE_OF_ROOT: &str = "/var/cache/tagma-tests/postgres";

/// The default table and its index fit into these buffers.
const SETTINGS: &str = "-c shared_buffers=1GB -c fsync=off -c autovacuum=off -c max_wal_size=256MB";

const READ_BUFFER_BYTES: usize = 64 * 1024;

/// How a query is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Statements {
    /// As SQL with the key in it, like the expression or the tag names of a request to Tagma.
    Text,
    /// As the parameter of a statement that the connection has prepared.
    Prepared,
}

/// A running server, which is stopped and removed when this is dropped.
pub(super) struct Postgres {
    path: String,
    libraries: String,
    directory: PathBuf,
    address: SocketAddr,
    password: String,
}

pub(super) struct PostgresConnection {
    stream: BufReader<TcpStream>,
    /// The messages of a query, in which each call replaces the key.
    request: Vec<u8>,
    key_offset: usize,
    message: Vec<u8>,
    /// The last `DataRow` message.
    row: Vec<u8>,
}

impl Postgres {
    /// Starts a server and loads the CSV `file`.
    pub(super) fn start(workspace: &Workspace, file: &Path) -> Result<Self> {
        let own_cache = workspace.target().join("tmp/postgres");
        let cache = if is_root() {
            Path::new(CACHE_OF_ROOT)
        } else {
            &own_cache
        };
        let mut find = Command::new("sh");
        find.arg(workspace.root().join(PROGRAMS_SCRIPT));
        let found = output(find.arg("postgres").arg(cache));
        let found = found.context("this benchmark needs PostgreSQL, apt-get or micromamba")?;
        let (path, libraries) = found.split_once('\n').context("no PATH was printed")?;
        let directory = std::env::temp_dir().join(format!("tagma-bench-{}", &secret()[..16]));
        let address = free_address()?;
        fs::DirBuilder::new().mode(0o700).create(&directory)?;
        let server = Self {
            path: path.to_owned(),
            libraries: libraries.trim().to_owned(),
            directory,
            address,
            password: secret(),
        };
        if is_root() {
            chown(&server.directory, Some(NOBODY), Some(NOBODY))?;
        }
        let port = address.port();
        output(&mut server.shell(&format!(
            "echo \"$PGPASSWORD\" >password
            initdb -D data -U bench --pwfile password --auth=password --no-locale -E UTF8 --no-sync
            pg_ctl start -w -D data -l log -o \"-h 127.0.0.1 -p {port} -k $PWD {SETTINGS}\""
        )))?;
        let mut load = server.shell(&format!(
            "psql -Xq -h 127.0.0.1 -p {port} -U bench -v ON_ERROR_STOP=1 postgres -c '{}' \
             -c 'COPY {TABLE} FROM STDIN (FORMAT csv, HEADER)' \
             -c 'ALTER TABLE {TABLE} ADD PRIMARY KEY (crm_id)' -c 'VACUUM ANALYZE' -c CHECKPOINT",
            people::create_table()
        ));
        output(load.stdin(File::open(file)?))?;
        Ok(server)
    }

    pub(super) fn open(&self) -> Result<PostgresConnection> {
        PostgresConnection::open(self.address, &self.password)
    }

    pub(super) fn connect(&self, read: Read, form: Statements) -> Result<Box<dyn Connection>> {
        let mut connection = self.open()?;
        let columns = match read {
            Read::Membership => CONDITION.to_owned(),
            Read::Tags => people::tags().join(", "),
            Read::Offer => bail!("PostgreSQL has no slots"),
        };
        let key = people::key(0);
        let select = format!("SELECT {columns} FROM {TABLE} WHERE crm_id =");
        let request = match form {
            Statements::Text => message(b'Q', format!("{select} '{key}'\0").as_bytes()),
            Statements::Prepared => {
                let parse = message(b'P', format!("s\0{select} $1\0\0\0").as_bytes());
                connection.exchange(&[parse, message(b'S', b"")].concat())?;
                // No portal name, the statement, no formats, and one parameter.
                let length = u32::try_from(key.len())?.to_be_bytes();
                let bind = [b"\0s\0\0\0\0\x01", &length[..], key.as_bytes(), b"\0\0"].concat();
                let execute = message(b'E', &[0; 5]);
                [message(b'B', &bind), execute, message(b'S', b"")].concat()
            }
        };
        let mut windows = request.windows(key.len());
        let offset = windows.position(|window| window == key.as_bytes());
        connection.key_offset = offset.context("the query has no key")?;
        connection.request = request;
        Ok(Box::new(connection))
    }

    fn shell(&self, script: &str) -> Command {
        let mut command = Command::new("/bin/sh");
        command
            .args(["-ec", script])
            .env_clear()
            .env("PATH", &self.path)
            .env("LD_LIBRARY_PATH", &self.libraries)
            .env("PGPASSWORD", &self.password)
            .current_dir(&self.directory)
            .stdin(Stdio::null());
        if is_root() {
            command.uid(NOBODY).gid(NOBODY);
        }
        command
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        let _stopped = self.shell("pg_ctl stop -D data -m immediate").output();
        let _removed = fs::remove_dir_all(&self.directory);
    }
}

/// The length of the header before the first row of a binary `COPY`.
const COPY_HEADER_BYTES: usize = 19;

impl PostgresConnection {
    /// An empty `password` is for a server that requests none.
    pub(super) fn open(address: SocketAddr, password: &str) -> Result<Self> {
        let mut stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(READ_TIMEOUT))?;
        // The first message has no type. It starts with the protocol's version, 3.0.
        let startup = message(0, b"\0\x03\0\0user\0bench\0database\0postgres\0\0");
        stream.write_all(&startup[1..])?;
        let mut connection = Self {
            stream: BufReader::with_capacity(READ_BUFFER_BYTES, stream),
            request: Vec::new(),
            key_offset: 0,
            message: Vec::new(),
            row: Vec::new(),
        };
        ensure!(connection.receive()? == b'R', "no authentication message");
        if password.is_empty() {
            connection.wait_until_ready()?;
        } else {
            connection.exchange(&message(b'p', format!("{password}\0").as_bytes()))?;
        }
        Ok(connection)
    }

    /// Runs an extended query, and passes each row of `DataRow` or `CopyData` to `visit`.
    pub(super) fn for_each_row(
        &mut self,
        sql: &str,
        is_binary: bool,
        mut visit: impl FnMut(&[u8]),
    ) -> Result<()> {
        let request = [
            message(b'P', format!("\0{sql}\0\0\0").as_bytes()),
            // No names and no parameters, and one format for all columns.
            message(b'B', &[0, 0, 0, 0, 0, 0, 0, 1, 0, is_binary.into()]),
            message(b'D', b"P\0"),
            message(b'E', &[0; 5]),
            message(b'S', b""),
        ];
        self.stream.get_mut().write_all(&request.concat())?;
        loop {
            match self.receive()? {
                // The trailer of a binary `COPY` is not a row.
                b'd' if self.message == [255, 255] => {}
                b'D' => visit(&self.message),
                b'd' if self.message.starts_with(b"PGCOPY") => {
                    visit(&self.message[COPY_HEADER_BYTES..])
                }
                b'd' => visit(&self.message),
                b'Z' => return Ok(()),
                _ => {}
            }
        }
    }

    fn exchange(&mut self, messages: &[u8]) -> Result<()> {
        self.stream.get_mut().write_all(messages)?;
        self.wait_until_ready()
    }

    fn wait_until_ready(&mut self) -> Result<()> {
        loop {
            match self.receive()? {
                b'D' => std::mem::swap(&mut self.row, &mut self.message),
                b'Z' => return Ok(()),
                _ => {}
            }
        }
    }

    /// Reads one message, and returns its type.
    fn receive(&mut self) -> Result<u8> {
        let mut header = [0; 5];
        self.stream.read_exact(&mut header)?;
        let [kind, length @ ..] = header;
        let length = (u32::from_be_bytes(length) as usize).saturating_sub(4);
        self.message.resize(length, 0);
        self.stream.read_exact(&mut self.message)?;
        if kind == b'E' {
            let fields = String::from_utf8_lossy(&self.message);
            bail!("PostgreSQL: {}", fields.replace('\0', " "));
        }
        Ok(kind)
    }
}

impl Connection for PostgresConnection {
    fn call(&mut self, key: &str) -> Result<()> {
        self.request[self.key_offset..][..key.len()].copy_from_slice(key.as_bytes());
        self.row.clear();
        self.stream.get_mut().write_all(&self.request)?;
        self.wait_until_ready()?;
        ensure!(!self.row.is_empty(), "PostgreSQL has no row for {key}");
        Ok(())
    }

    fn values(&self) -> Result<Vec<String>> {
        // The number of columns is followed by the length and the text of each.
        let (mut rest, mut values) = (self.row.get(2..).unwrap_or_default(), Vec::new());
        while let Some((length, tail)) = rest.split_first_chunk() {
            let split = tail.split_at_checked(u32::from_be_bytes(*length) as usize);
            let (value, tail) = split.context("a value is NULL")?;
            values.push(match value {
                b"t" => "true".to_owned(),
                b"f" => "false".to_owned(),
                text => String::from_utf8_lossy(text).into_owned(),
            });
            rest = tail;
        }
        Ok(values)
    }
}

/// A message of the protocol: its type, its length and its content.
fn message(kind: u8, content: &[u8]) -> Vec<u8> {
    let length = (content.len() as u32 + 4).to_be_bytes();
    [&[kind], &length[..], content].concat()
}

/// Runs a command that must succeed, and returns what it prints.
fn output(command: &mut Command) -> Result<String> {
    let output = command.output().context("cannot run `sh`")?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{}: {errors}", output.status);
    Ok(String::from_utf8(output.stdout)?)
}

fn is_root() -> bool {
    fs::metadata("/proc/self").is_ok_and(|own| own.uid() == 0)
}
