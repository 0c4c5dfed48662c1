//! The files of one release in `tests/fixtures/compatibility`, and data directories made from them.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tagma_tests::harness::Client;
use tempfile::TempDir;

/// Holds the directories `data`, `backup` and `bucket`, and the variables of the scripts.
pub(super) const ARCHIVE: &str = "state.tar.gz";
/// Responses to `queries.txt` from the server that wrote the archive.
pub(super) const QUERY_RESPONSES: &str = "queries.jsonl";
/// Responses to `writes.txt` from the same release, started on the archive.
pub(super) const WRITE_RESPONSES: &str = "writes.jsonl";
/// The commands and arguments of the release.
pub(super) const COMMAND_LINE: &str = "command-line.tsv";

/// The environment variable that names the only fixture directory to check.
const SELECTION: &str = "TAGMA_FIXTURE";

/// One line of a script, and what it returned.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Response {
    pub(super) step: String,
    pub(super) output: Value,
}

/// The directory of one release, such as `v1`.
pub(super) struct Fixture {
    pub(super) directory: PathBuf,
}

impl Fixture {
    /// The fixtures of all releases, oldest first, or the one that `TAGMA_FIXTURE` names.
    pub(super) fn all() -> Result<Vec<Self>> {
        if let Some(directory) = std::env::var_os(SELECTION) {
            let directory = std::path::absolute(directory)?;
            return Ok(vec![Self { directory }]);
        }
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/compatibility");
        let mut paths = Vec::new();
        for entry in fs::read_dir(&root)? {
            paths.push(entry?.path());
        }
        paths.retain(|path| path.is_dir());
        // `v10` follows `v9`.
        paths.sort_by_key(|path| (path.as_os_str().len(), path.clone()));
        ensure!(!paths.is_empty(), "no fixture in {}", root.display());
        let fixtures = paths.into_iter().map(|directory| Self { directory });
        Ok(fixtures.collect())
    }

    /// The fixture of one release. `None` if `TAGMA_FIXTURE` selects another.
    pub(super) fn named(name: &str) -> Result<Option<Self>> {
        let mut fixtures = Self::all()?.into_iter();
        Ok(fixtures.find(|fixture| fixture.directory.ends_with(name)))
    }

    /// The text of one of its files.
    pub(super) fn read(&self, name: &str) -> Result<String> {
        let path = self.directory.join(name);
        fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))
    }

    /// The responses recorded in the file `name`.
    pub(super) fn responses(&self, name: &str) -> Result<Vec<Response>> {
        let text = self.read(name)?;
        let responses = text.lines().map(serde_json::from_str);
        Ok(responses.collect::<Result<_, _>>()?)
    }

    /// A temporary working directory with a copy of the input files.
    pub(super) fn copy_input(&self) -> Result<TempDir> {
        let work = tempfile::tempdir()?;
        for entry in fs::read_dir(self.directory.join("input"))? {
            let entry = entry?;
            fs::copy(entry.path(), work.path().join(entry.file_name()))?;
        }
        Ok(work)
    }

    /// A temporary working directory with the input files and the unpacked archive.
    pub(super) fn unpack(&self) -> Result<TempDir> {
        let work = self.copy_input()?;
        let mut tar = Command::new("tar");
        // `-m`: the files get the current time, not the one in the archive.
        tar.arg("-xmzf").arg(self.directory.join(ARCHIVE));
        let status = tar.current_dir(work.path()).status();
        ensure!(status.context("cannot run tar")?.success(), "tar failed");
        Ok(work)
    }
}

/// What a server starts from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// Nothing: it creates a cluster.
    Empty,
    /// The data directory of a fixture.
    DataDirectory,
    /// The backup of a fixture.
    Backup,
    /// The object store of a fixture, from whose archived log the coordinator is recovered.
    Store,
}

impl Origin {
    /// Creates the data directory `data` from the archive that was unpacked into `work`.
    pub(super) fn prepare(self, work: &Path, data: &Path) -> Result<()> {
        let key = work.join("data/identity.key");
        match self {
            Self::Empty => {}
            Self::DataDirectory => {
                fs::rename(work.join("data"), data)?;
                // The scripts name the key for `backup restore`.
                fs::create_dir(work.join("data"))?;
                fs::copy(data.join("identity.key"), key)?;
            }
            Self::Store => {
                Self::DataDirectory.prepare(work, data)?;
                fs::remove_dir_all(data.join("coordinator"))?;
                let store = data.join("objects");
                let [store, key] = [&store, &key].map(|path| path.to_string_lossy());
                let recover = ["cluster", "recover", "--store", &store, "--key", &key];
                offline_client().ask(&[&recover[..], &["--yes"]].concat())?;
            }
            Self::Backup => {
                let backup = work.join("backup");
                let [backup, key, data] = [&backup, &key, data].map(Path::to_string_lossy);
                let restore = ["backup", "restore", &backup, "--key", &key, "--data", &data];
                // The scripts resume the sends and campaigns of the backup.
                offline_client().ask(&[&restore[..], &["--accept-risk"]].concat())?;
            }
        }
        Ok(())
    }
}

/// What `backup list` reports about the backup that was unpacked into `work`.
pub(super) fn describe_backup(work: &Path) -> Result<Value> {
    let backup = work.join("backup");
    let listed = offline_client().ask(&["backup", "list", &backup.to_string_lossy()])?;
    Ok(listed["backups"][0].clone())
}

/// For commands that contact no server.
fn offline_client() -> Client {
    Client::new("http://127.0.0.1:0")
}

/// All files below a directory; none if it does not exist.
pub(super) fn files(directory: &Path) -> BTreeSet<PathBuf> {
    let mut found = BTreeSet::new();
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() {
            found.extend(files(&path));
        } else {
            found.insert(path);
        }
    }
    found
}
