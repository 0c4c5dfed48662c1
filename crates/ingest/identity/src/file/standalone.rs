//! Map files whose body belongs to another crate, such as those of table-wide keys. They have the
//! pages and the footer of the identity map's files, and are named by a random ID.

use std::fs::{self, File};
use std::io::ErrorKind::NotFound;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError, Weak};

use tagma_core::LogIndex;

use super::Error;
use super::checksum::masked_crc32c;
use super::footer::{Footer, Kind, PAGE_BYTES, Sealed};
use super::linked::{open_content, replace_with_link};
use super::pages::Pages;
use super::writer::TEMPORARY;
use crate::key::KeyFingerprint;

/// A function that wraps a file's contents in the store's object frame, given the file's ID.
pub type Framing = fn(u128, &[u8]) -> Vec<u8>;

/// A directory that contains only [`MapFile`]s.
#[derive(Debug, Default)]
pub struct MapDirectory {
    path: PathBuf,
    framing: Option<Framing>,
    /// The IDs of the files that are open or being written.
    in_use: Mutex<Vec<Weak<u128>>>,
}

/// A memory-mapped file that was verified when it was opened.
#[derive(Debug)]
pub struct MapFile {
    id: Arc<u128>,
    pages: Pages,
}

impl MapDirectory {
    /// A map directory at `path`, which is created on disk with its first file.
    pub fn new(path: PathBuf) -> Self {
        Self {
            path,
            ..Self::default()
        }
    }

    /// Makes new files carry the store's object frame, so that a store can hard-link to them. A
    /// file is mapped as soon as it is written, so replacing it with a link later would free no
    /// space.
    pub fn with_framing(mut self, framing: Framing) -> Self {
        self.framing = Some(framing);
        self
    }

    /// Whether its files are meant to be linked with their stored objects.
    pub fn has_framing(&self) -> bool {
        self.framing.is_some()
    }

    /// The path of a file.
    pub fn path_of(&self, id: u128) -> PathBuf {
        self.path.join(file_name(id))
    }

    /// Protects a file from removal until the returned ID is dropped. Also returns the file's name.
    fn reserve(&self, id: u128) -> Result<(Arc<u128>, String), Error> {
        let name = file_name(id);
        fs::create_dir_all(&self.path).map_err(Error::io(&name, "creating the directory of"))?;
        let id = Arc::new(id);
        let mut in_use = self.in_use.lock().unwrap_or_else(PoisonError::into_inner);
        in_use.push(Arc::downgrade(&id));
        Ok((id, name))
    }

    /// Writes a new file.
    ///
    /// # Errors
    /// [`Error::Io`].
    pub fn write(&self, body: &[u8], records: u64) -> Result<Arc<MapFile>, Error> {
        let (id, name) = self.reserve(rand::random())?;
        let footer = Footer {
            kind: Kind::Standalone,
            partition: 0,
            partition_bits: 0,
            bucket_bits: 0,
            index: LogIndex::ZERO,
            fingerprint: KeyFingerprint(id.to_be_bytes()),
            records,
            first: 0,
            last: 0,
        };
        let mut contents = with_footer(body, footer);
        if let Some(framing) = self.framing {
            contents = framing(*id, &contents);
        }
        let file = self.receive(*id, &contents)?;
        let synced = File::open(self.path_of(*id)).and_then(|written| written.sync_all());
        synced.map_err(Error::io(&name, "syncing"))?;
        Ok(file)
    }

    /// Stores the [`MapFile::contents`] of another node's file.
    ///
    /// # Errors
    /// As [`MapDirectory::open`].
    pub fn receive(&self, id: u128, contents: &[u8]) -> Result<Arc<MapFile>, Error> {
        let (_reserved, name) = self.reserve(id)?;
        let temporary = self.path.join(temporary_name(&name));
        let stored = fs::write(&temporary, contents);
        let stored = stored.and_then(|()| fs::rename(&temporary, self.path.join(&name)));
        stored.map_err(Error::io(&name, "writing"))?;
        self.open(id)
    }

    /// Replaces a file, or creates it, with a hard link to its stored `object`, and opens it.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if the object is damaged; [`Error::Io`], as for one on another file
    /// system.
    pub fn link(&self, id: u128, object: &Path) -> Result<Arc<MapFile>, Error> {
        let (reserved, name) = self.reserve(id)?;
        let temporary = temporary_name(&name);
        let verify = || self.open_as(Arc::clone(&reserved), &temporary).map(drop);
        replace_with_link(&self.path, &name, object, &temporary, verify)?;
        self.open_as(reserved, &name)
    }

    /// Opens a file.
    ///
    /// # Errors
    /// [`Error::Corrupt`], [`Error::Io`].
    pub fn open(&self, id: u128) -> Result<Arc<MapFile>, Error> {
        let (id, name) = self.reserve(id)?;
        self.open_as(id, &name)
    }

    fn open_as(&self, id: Arc<u128>, name: &str) -> Result<Arc<MapFile>, Error> {
        let content = open_content(&self.path.join(name)).map_err(Error::io(name, "opening"))?;
        let pages = Pages::open(&self.path, name, content.limit())?;
        if pages.footer().fingerprint.0 != id.to_be_bytes() {
            return Err(pages.corrupt("it has the content of another file"));
        }
        let file = MapFile { id, pages };
        file.contents()?;
        Ok(Arc::new(file))
    }

    /// Deletes the files that are neither in use nor in `kept`.
    ///
    /// # Errors
    /// [`Error::Io`].
    pub fn remove_unused(&self, kept: &[u128]) -> Result<(), Error> {
        let mut in_use = self.in_use.lock().unwrap_or_else(PoisonError::into_inner);
        in_use.retain(|id| id.strong_count() > 0);
        let open = Vec::from_iter(in_use.iter().filter_map(|id| Some(*id.upgrade()?)));
        let entries = match fs::read_dir(&self.path) {
            Err(error) if error.kind() == NotFound => return Ok(()),
            other => other.map_err(Error::io("map files", "listing"))?,
        };
        for entry in entries.flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            let Some(Ok(id)) = name.get(..32).map(|id| u128::from_str_radix(id, 16)) else {
                continue;
            };
            let is_kept = kept.contains(&id) && !name.ends_with(TEMPORARY);
            if !is_kept && !open.contains(&id) {
                fs::remove_file(entry.path()).map_err(Error::io(&name, "removing"))?;
            }
        }
        Ok(())
    }
}

fn file_name(id: u128) -> String {
    format!("{id:032x}")
}

fn temporary_name(name: &str) -> String {
    let attempt: u64 = rand::random();
    format!("{name}.{attempt}{TEMPORARY}")
}

/// `body`, the checksums of its pages, and the footer.
fn with_footer(body: &[u8], footer: Footer) -> Vec<u8> {
    let checksums = body.chunks(PAGE_BYTES).map(masked_crc32c);
    let table = Vec::from_iter(checksums.flat_map(u32::to_le_bytes));
    let sealed = Sealed {
        footer,
        body_bytes: body.len() as u64,
        table_checksum: masked_crc32c(&table),
    };
    [body, &table[..], &sealed.to_bytes()[..]].concat()
}

impl MapFile {
    /// Its ID, which is the same on every node.
    pub fn id(&self) -> u128 {
        *self.id
    }

    /// The number of records in the body.
    #[inline]
    pub fn records(&self) -> u64 {
        self.pages.footer().records
    }

    /// The file's body, without its page table and footer.
    #[inline]
    pub fn body(&self) -> &[u8] {
        &self.pages.contents()[..self.pages.body_bytes()]
    }

    /// The whole file. It is verified again, so that damage never spreads to a copy.
    ///
    /// # Errors
    /// [`Error::Corrupt`].
    pub fn contents(&self) -> Result<&[u8], Error> {
        self.pages.doubt();
        self.pages.read(0, self.pages.body_bytes())?;
        Ok(self.pages.contents())
    }
}
