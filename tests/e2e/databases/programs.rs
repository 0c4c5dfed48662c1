//! A database server's programs, temporary directory and process, which end when it is dropped.

use std::fs::{self, File};
use std::os::unix::fs::{MetadataExt, chown};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};
use tagma_tests::harness::wait_until;
use tempfile::TempDir;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/e2e/databases/programs.sh");
/// The script's exit code if the programs are unavailable.
const UNAVAILABLE: i32 = 3;

/// The servers do not run as root, and the user `nobody` cannot read root's directories.
const NOBODY: u32 = 65_534;
const CACHE_OF_ROOT: &str = "/var/cache/tagma-tests";

/// Shell functions. `authority FILE NAME` creates a self-signed certificate, and
/// `issue FILE NAME [OPTIONS]` one that `root.crt` signs. Both have only a common name.
const OPENSSL: &str = r#"
new_key="-nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256"
authority() { openssl req -new -x509 -text $new_key -keyout $1.key -out $1.crt -subj /CN=$2; }
issue() {
    openssl req -new $new_key -keyout $1.key -subj /CN=$2 |
        openssl x509 -req -CA root.crt -CAkey root.key -CAcreateserial -out $1.crt $3
}"#;

#[derive(Debug)]
pub(super) struct Installation {
    path: String,
    libraries: String,
    directory: TempDir,
    process: Option<Child>,
}

impl Installation {
    /// Finds or fetches the programs of `server`; `None` if that is impossible.
    pub(super) fn find(server: &str) -> Result<Option<Self>> {
        let cache = if is_root() {
            CACHE_OF_ROOT
        } else {
            env!("CARGO_TARGET_TMPDIR")
        };
        let copy = Path::new(cache).join(server);
        fs::create_dir_all(&copy)?;
        // Tests get here concurrently.
        let lock = File::create(copy.with_extension("lock"))?;
        lock.lock()?;
        let found = Command::new("sh")
            .args([SCRIPT, server])
            .arg(copy)
            .output()?;
        if found.status.code() == Some(UNAVAILABLE) {
            return Ok(None);
        }
        ensure!(found.status.success(), "{found:?}");
        let found = String::from_utf8(found.stdout)?;
        let (path, libraries) = found.split_once('\n').context("no PATH")?;
        let directory = tempfile::tempdir()?;
        if is_root() {
            chown(directory.path(), Some(NOBODY), Some(NOBODY))?;
        }
        Ok(Some(Self {
            path: path.to_owned(),
            libraries: libraries.trim().to_owned(),
            directory,
            process: None,
        }))
    }

    pub(super) fn directory(&self) -> &Path {
        self.directory.path()
    }

    /// Runs a shell script in the directory, and returns its output.
    pub(super) fn run(&self, script: &str, arguments: &[&str]) -> Result<String> {
        let output = self.shell(script).args(arguments).output()?;
        ensure!(output.status.success(), "{script}: {output:?}");
        Ok(String::from_utf8(output.stdout)?)
    }

    /// Starts the server with a shell command.
    pub(super) fn start(&mut self, command: &str) -> Result<()> {
        self.process = Some(self.shell(&format!("exec {command} >log 2>&1")).spawn()?);
        Ok(())
    }

    /// Waits until `probe` succeeds.
    pub(super) fn wait(&self, probe: &dyn Fn() -> Result<String>) -> Result<()> {
        let log = || fs::read_to_string(self.directory().join("log")).unwrap_or_default();
        wait_until("the database responds", || {
            Ok(probe().map(drop).map_err(|e| format!("{e}\n{}", log())))
        })
    }

    fn shell(&self, script: &str) -> Command {
        let mut command = Command::new("/bin/sh");
        command
            .args(["-ec", &format!("{OPENSSL}\n{script}"), "sh"])
            .env_clear()
            .env("PATH", &self.path)
            .env("LD_LIBRARY_PATH", &self.libraries)
            .current_dir(self.directory())
            .stdin(Stdio::null());
        if is_root() {
            command.uid(NOBODY).gid(NOBODY);
        }
        command
    }
}

impl Drop for Installation {
    fn drop(&mut self) {
        if let Some(process) = &mut self.process {
            let _killed = process.kill();
            let _ended = process.wait();
        }
    }
}

fn is_root() -> bool {
    fs::metadata("/proc/self").is_ok_and(|own| own.uid() == 0)
}
