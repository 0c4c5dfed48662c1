//! A file that appears whole or not at all: written under another name, made durable, renamed.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, Write},
    os::unix::fs::{MetadataExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

use tagma_client::Failure;
use tagma_core::ErrorKind;

/// What becomes of a file that has the name already.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Existing {
    /// Whether it is replaced; otherwise it is an error.
    pub overwrite: bool,
}

impl Existing {
    /// Another file may take its place.
    pub const REPLACED: Self = Self { overwrite: true };

    /// Refuses a name that is taken, unless it may be.
    ///
    /// # Errors
    /// `AlreadyExists`.
    pub fn check(self, path: &Path) -> Result<(), Failure> {
        if self.overwrite || fs::symlink_metadata(path).is_err() {
            return Ok(());
        }
        let message = format!(
            "`{}` already exists: choose another file name, or use --overwrite to replace it",
            path.display()
        );
        Err(Failure::local(ErrorKind::AlreadyExists, message))
    }
}

/// A file in the making. Dropped before [`Self::publish`], it leaves nothing.
#[derive(Debug)]
pub struct NewFile {
    file: io::BufWriter<File>,
    partial: PathBuf,
    path: PathBuf,
    existing: Existing,
    published: bool,
}

impl NewFile {
    /// Starts the file that will be at `path`, in the same directory.
    ///
    /// # Errors
    /// Where the directory cannot be written, or a file is there that may not be replaced.
    pub fn create(path: &Path, existing: Existing) -> Result<Self, Failure> {
        Self::with_mode(path, existing, 0o666)
    }

    /// As [`Self::create`], for a file that only its owner may read.
    ///
    /// # Errors
    /// As [`Self::create`].
    pub fn create_private(path: &Path, existing: Existing) -> Result<Self, Failure> {
        Self::with_mode(path, existing, 0o600)
    }

    /// The file gets no permission that the file which it replaces lacks.
    fn with_mode(path: &Path, existing: Existing, mode: u32) -> Result<Self, Failure> {
        let Some(name) = path.file_name().filter(|_| !path.is_dir()) else {
            let message = format!("`{}` is a directory: specify a file name", path.display());
            return Err(Failure::invalid(message));
        };
        existing.check(path)?;
        let process = std::process::id();
        let name = format!(".{}.{process}.partial", name.to_string_lossy());
        let partial = path.with_file_name(name);
        // A leftover of a process with the same ID would keep its own mode.
        let _removed = fs::remove_file(&partial);
        let mut options = OpenOptions::new();
        let file = options
            .write(true)
            .create_new(true)
            .mode(fs::metadata(path).map_or(mode, |replaced| mode & replaced.mode()))
            .open(&partial);
        let file = file.map_err(|error| Failure::file("cannot write", path, &error))?;
        Ok(Self {
            file: io::BufWriter::with_capacity(1 << 20, file),
            partial,
            path: path.to_owned(),
            existing,
            published: false,
        })
    }

    /// The directory in which the file will appear.
    pub(super) fn directory(&self) -> &Path {
        let parent = self.path.parent().filter(|p| !p.as_os_str().is_empty());
        parent.unwrap_or(Path::new("."))
    }

    /// Makes the file durable and gives it its name.
    ///
    /// # Errors
    /// Where the volume refuses, e.g. because it is full; where another file has the name by now
    /// that may not be replaced.
    pub fn publish(mut self) -> Result<(), Failure> {
        self.existing.check(&self.path)?;
        let renamed = self.file.flush().and_then(|()| self.rename());
        renamed.map_err(|error| Failure::file("cannot write", &self.path, &error))
    }

    fn rename(&mut self) -> io::Result<()> {
        self.file.get_ref().sync_all()?;
        fs::rename(&self.partial, &self.path)?;
        self.published = true;
        File::open(self.directory())?.sync_all()
    }
}

impl Write for NewFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl Drop for NewFile {
    fn drop(&mut self) {
        if !self.published {
            // What cannot be removed is a hidden file that says `partial`.
            let _removed = fs::remove_file(&self.partial);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_appears_when_it_is_published_and_never_before() {
        let folder = tempfile::tempdir().expect("folder");
        let path = folder.path().join("a.csv");
        fs::write(&path, "old").expect("written");
        let mut dropped = NewFile::create(&path, Existing::REPLACED).expect("created");
        dropped.write_all(b"half").expect("written");
        drop(dropped);
        assert_eq!(fs::read(&path).expect("read"), b"old");
        let mut kept = NewFile::create(&path, Existing::REPLACED).expect("created");
        kept.write_all(b"new").expect("written");
        kept.publish().expect("published");
        assert_eq!(fs::read(&path).expect("read"), b"new");
        assert_eq!(fs::read_dir(folder.path()).expect("listed").count(), 1);
    }

    #[test]
    fn a_file_that_is_there_stays_unless_it_may_be_replaced() {
        let folder = tempfile::tempdir().expect("folder");
        let path = folder.path().join("a.csv");
        let mut late = NewFile::create(&path, Existing::default()).expect("created");
        late.write_all(b"late").expect("written");
        fs::write(&path, "old").expect("written");
        for refused in [
            late.publish(),
            NewFile::create(&path, Existing::default()).map(drop),
        ] {
            let failure = refused.expect_err("it is there");
            assert_eq!(failure.kind(), ErrorKind::AlreadyExists);
            assert!(failure.to_string().contains("--overwrite"), "{failure}");
        }
        assert_eq!(fs::read(&path).expect("read"), b"old");
        assert_eq!(fs::read_dir(folder.path()).expect("listed").count(), 1);
    }

    #[test]
    fn a_private_file_stays_private_when_it_is_replaced() {
        let folder = tempfile::tempdir().expect("folder");
        let path = folder.path().join("a.csv");
        fs::write(&path, "old").expect("written");
        for create in [NewFile::create_private, NewFile::create] {
            let file = create(&path, Existing::REPLACED).expect("created");
            file.publish().expect("published");
            assert_eq!(fs::metadata(&path).expect("found").mode() & 0o777, 0o600);
        }
    }

    #[test]
    fn a_directory_is_no_file() {
        let folder = tempfile::tempdir().expect("folder");
        let failure = NewFile::create(folder.path(), Existing::REPLACED).expect_err("a directory");
        assert!(failure.to_string().contains("is a directory"), "{failure}");
    }
}
