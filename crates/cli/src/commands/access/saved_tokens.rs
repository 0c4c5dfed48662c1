//! The tokens that `tagma login` saves: a JSON object from endpoint URL to token, in a file that
//! only its owner can read.

use std::{
    collections::BTreeMap,
    env,
    fs::{self, DirBuilder, OpenOptions},
    io::{self, Write},
    os::unix::fs::{DirBuilderExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

use tagma_client::{Failure, request_id};

type Tokens = BTreeMap<String, String>;

/// The token that was saved for an endpoint. An unreadable file counts as empty.
pub(crate) fn saved_token(endpoint: &str) -> Option<String> {
    read(&path().ok()?).ok()?.remove(endpoint)
}

/// Saves a token for the endpoints of one cluster, and returns the file's path.
pub(super) fn save(endpoints: &[String], token: &str) -> Result<PathBuf, Failure> {
    update(|tokens| tokens.extend(endpoints.iter().map(|url| (url.clone(), token.to_owned()))))
}

/// Deletes a token, for every endpoint that it was saved for.
pub(super) fn remove(token: &str) -> Result<PathBuf, Failure> {
    update(|tokens| tokens.retain(|_, saved| saved != token))
}

fn update(change: impl FnOnce(&mut Tokens)) -> Result<PathBuf, Failure> {
    let path = path()?;
    let mut tokens = read(&path).map_err(|error| Failure::file("cannot read", &path, &error))?;
    change(&mut tokens);
    write(&path, &tokens).map_err(|error| Failure::file("cannot write", &path, &error))?;
    Ok(path)
}

fn path() -> Result<PathBuf, Failure> {
    let directory = |name| {
        env::var_os(name)
            .map(PathBuf::from)
            .filter(|path| path.is_absolute())
    };
    let config = directory("XDG_CONFIG_HOME").or_else(|| Some(directory("HOME")?.join(".config")));
    let config = config.ok_or_else(|| {
        Failure::invalid("cannot save the token: set HOME or XDG_CONFIG_HOME to an absolute path")
    })?;
    Ok(config.join("tagma/credentials.json"))
}

fn read(path: &Path) -> io::Result<Tokens> {
    match fs::read(path) {
        // The parser's message could quote a token.
        Ok(bytes) => serde_json::from_slice(&bytes)
            .map_err(|_| io::Error::other("the file is corrupt: delete it and log in again")),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Tokens::new()),
        Err(error) => Err(error),
    }
}

/// Replaces the file atomically with a new one, which is private from its creation.
fn write(path: &Path, tokens: &Tokens) -> io::Result<()> {
    if let Some(directory) = path.parent() {
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(directory)?;
    }
    let temporary = path.with_extension(request_id());
    let mut options = OpenOptions::new();
    let mut file = options
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&temporary)?;
    let written = file
        .write_all(&serde_json::to_vec_pretty(tokens)?)
        .and_then(|()| file.sync_all())
        .and_then(|()| fs::rename(&temporary, path));
    if written.is_err() {
        // The error to report is the first one.
        let _removed = fs::remove_file(&temporary);
    }
    written
}
