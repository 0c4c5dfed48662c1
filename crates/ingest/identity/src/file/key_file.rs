//! The key file: 32 random bytes that only its owner and its group may access.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::Path;

use rand::TryRng;
use rand::rngs::SysRng;
use tagma_core::ErrorKind;

use super::error::io_kind;
use crate::key::{HashKey, InvalidKey};

/// Why a key file could not be read or created.
#[derive(Debug, thiserror::Error)]
pub enum KeyFileError {
    /// The file cannot be read or written.
    #[error("{action} the key file {path} failed")]
    Io {
        /// Path of the key file.
        path: String,
        /// The operation that failed.
        action: &'static str,
        /// The operating system's error.
        source: io::Error,
    },
    /// Users outside its owner and group have access to it.
    #[error(
        "the key file {path} has mode {mode:03o}, but only its owner and its group may have \
         access: set the mode to 600 or 440"
    )]
    Permissions {
        /// Path of the key file.
        path: String,
        /// Its permission bits.
        mode: u32,
    },
    /// The content is not a valid key.
    #[error("the key file {path} does not contain a valid key")]
    Invalid {
        /// Path of the key file.
        path: String,
        /// What is wrong with the content.
        source: InvalidKey,
    },
    /// The operating system's random number generator failed.
    #[error("cannot get random bytes to generate a key")]
    Random(#[source] rand::rngs::SysError),
}

impl KeyFileError {
    /// The kind of error: NotFound for a missing file, AlreadyExists if a file to be created
    /// exists, and Invalid for wrong permissions or content.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::Io { source, .. } => match source.kind() {
                io::ErrorKind::NotFound => ErrorKind::NotFound,
                io::ErrorKind::AlreadyExists => ErrorKind::AlreadyExists,
                _ => io_kind(source),
            },
            Self::Permissions { .. } | Self::Invalid { .. } => ErrorKind::Invalid,
            Self::Random(_) => ErrorKind::Unavailable,
        }
    }
}

fn io_error(path: &Path, action: &'static str) -> impl FnOnce(io::Error) -> KeyFileError {
    move |source| KeyFileError::Io {
        path: path.display().to_string(),
        action,
        source,
    }
}

/// Reads the key, following symbolic links. The file must not be accessible to all users. Group
/// access is allowed, because Kubernetes grants it to a Secret when a pod has an `fsGroup`.
///
/// # Errors
/// [`KeyFileError`].
pub fn load_key_file(path: &Path) -> Result<HashKey, KeyFileError> {
    check_permissions(path)?;
    let bytes = fs::read(path).map_err(io_error(path, "reading"))?;
    HashKey::from_bytes(&bytes).map_err(|source| KeyFileError::Invalid {
        path: path.display().to_string(),
        source,
    })
}

/// Generates a key and writes it durably with mode 600. Never overwrites a file.
///
/// # Errors
/// [`KeyFileError`]; kind AlreadyExists where there is a file.
pub fn create_key_file(path: &Path) -> Result<HashKey, KeyFileError> {
    let mut bytes = [0; 32];
    SysRng
        .try_fill_bytes(&mut bytes)
        .map_err(KeyFileError::Random)?;
    let key = HashKey::from_bytes(&bytes).map_err(|source| KeyFileError::Invalid {
        path: path.display().to_string(),
        source,
    })?;
    write_key_file(path, &key)?;
    Ok(key)
}

/// Writes a key durably with mode 600. Never overwrites a file.
///
/// # Errors
/// As [`create_key_file`].
pub fn write_key_file(path: &Path, key: &HashKey) -> Result<(), KeyFileError> {
    let mut options = OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let mut file = options.open(path).map_err(io_error(path, "creating"))?;
    file.write_all(key.bytes())
        .and_then(|()| file.sync_all())
        .map_err(io_error(path, "writing"))?;
    let parent = path
        .parent()
        .filter(|parent| !parent.as_os_str().is_empty());
    fs::File::open(parent.unwrap_or(Path::new(".")))
        .and_then(|directory| directory.sync_all())
        .map_err(io_error(path, "syncing the directory of"))
}

#[cfg(unix)]
fn check_permissions(path: &Path) -> Result<(), KeyFileError> {
    use std::os::unix::fs::PermissionsExt;

    let metadata = fs::metadata(path).map_err(io_error(path, "reading"))?;
    let mode = metadata.permissions().mode() & 0o777;
    if mode & 0o007 != 0 {
        return Err(KeyFileError::Permissions {
            path: path.display().to_string(),
            mode,
        });
    }
    Ok(())
}

#[cfg(not(unix))]
fn check_permissions(_path: &Path) -> Result<(), KeyFileError> {
    Ok(())
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_created_key_loads_again_and_is_never_overwritten() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("hash.key");
        assert_eq!(
            load_key_file(&path).expect_err("missing").kind(),
            ErrorKind::NotFound
        );
        let key = create_key_file(&path).expect("created");
        assert_eq!(load_key_file(&path).expect("loads"), key);
        let again = create_key_file(&path).expect_err("exists");
        assert_eq!(again.kind(), ErrorKind::AlreadyExists);
        assert_eq!(load_key_file(&path).expect("still loads"), key);
        let copy = dir.path().join("copy.key");
        write_key_file(&copy, &key).expect("copied");
        assert_eq!(load_key_file(&copy).expect("loads"), key);
        let other = create_key_file(&dir.path().join("other.key")).expect("created");
        assert_ne!(other.fingerprint(), key.fingerprint());
    }

    #[test]
    fn a_kubernetes_secret_with_group_access_loads_through_its_symlinks() {
        let dir = tempfile::tempdir().expect("a directory");
        let version = dir.path().join("..2026_01_01");
        fs::create_dir(&version).expect("created");
        let file = version.join("identity.key");
        let key = create_key_file(&file).expect("created");
        let link = dir.path().join("identity.key");
        std::os::unix::fs::symlink(&version, dir.path().join("..data")).expect("linked");
        std::os::unix::fs::symlink("..data/identity.key", &link).expect("linked");
        for mode in [0o400, 0o440, 0o640, 0o660] {
            fs::set_permissions(&file, fs::Permissions::from_mode(mode)).expect("chmod");
            assert_eq!(load_key_file(&link).expect("loads"), key, "{mode:o}");
        }
        fs::set_permissions(&file, fs::Permissions::from_mode(0o644)).expect("chmod");
        let error = load_key_file(&link).expect_err("world-readable");
        assert!(error.to_string().contains("has mode 644"), "{error}");
    }

    #[test]
    fn open_permissions_and_wrong_lengths_are_refused() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("hash.key");
        create_key_file(&path).expect("created");
        for mode in [0o604, 0o644, 0o444, 0o662, 0o601] {
            fs::set_permissions(&path, fs::Permissions::from_mode(mode)).expect("chmod");
            let error = load_key_file(&path).expect_err("open to others");
            std::assert_matches!(error, KeyFileError::Permissions { mode: m, .. } if m == mode);
        }
        fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).expect("chmod");
        fs::write(&path, [1; 33]).expect("written");
        let error = load_key_file(&path).expect_err("too long");
        std::assert_matches!(error, KeyFileError::Invalid { .. });
        assert_eq!(error.kind(), ErrorKind::Invalid);
    }
}
