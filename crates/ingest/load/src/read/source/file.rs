//! A file to load: what it is, and whether it stays what it was.

use std::{
    fs::File,
    io::{self, Read},
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

use tagma_client::Progress;
use tagma_core::{Message, schema::ColumnType};

use super::{
    bytes::{Counted, decompressed, open_bytes},
    format::{Compression, Format, foreign, is_tabbed, is_workbook, misnamed},
};
use crate::{LoadError, ReadLimits, read::sheet::SheetCells};

/// Of the content, looked at to tell what it is.
pub(crate) const START_BYTES: u64 = 256;

/// A file as it was first seen.
#[derive(Debug, Clone)]
pub(crate) struct Source {
    /// As it is named: a path, or the URL of an object.
    pub(crate) path: PathBuf,
    /// Where its bytes are: the same, or a copy.
    content: PathBuf,
    pub(crate) format: Format,
    pub(crate) compression: Compression,
    /// Of the file, as it is compressed.
    pub(crate) bytes: u64,
    /// The size that is reported. For a workbook, `bytes` is that of its sheet as text.
    pub(crate) file_bytes: u64,
    modified: Option<SystemTime>,
    /// The modification time of the user's file, in UTC microseconds. `None`: it is unknown.
    pub(crate) exported_us: Option<i64>,
    /// The types of its columns, where it is the answer of a query.
    pub(crate) answer: Option<Arc<[Option<ColumnType>]>>,
    /// What was detected while it was converted to text, as sentences.
    pub(crate) decisions: Vec<Message>,
    /// The digests that earlier versions computed for it, if they differ from the current one.
    pub(crate) released_content: Vec<String>,
    /// For a workbook, what its text does not show.
    pub(crate) cells: SheetCells,
    pub(crate) limits: ReadLimits,
}

impl Source {
    /// As [`Source::look_at_copy`], for a file that is named by its path.
    #[cfg(test)]
    pub(crate) fn look_at(path: &Path, format: Option<Format>) -> Result<Self, LoadError> {
        Self::look_at_copy(path, path, format)
    }

    /// Looks at the file named `path`, whose bytes are in `content`; `format` wins over its name.
    ///
    /// # Errors
    /// What is no readable regular file, has no bytes, or holds something foreign.
    pub(crate) fn look_at_copy(
        path: &Path,
        content: &Path,
        format: Option<Format>,
    ) -> Result<Self, LoadError> {
        let read = |reason| LoadError::Read {
            file: path.to_owned(),
            reason,
        };
        let metadata = content.metadata().map_err(read)?;
        if !metadata.is_file() {
            return Err(read(io::Error::other(
                "the input must be a regular file, because it is read twice",
            )));
        }
        let empty = || LoadError::Empty {
            file: path.to_owned(),
        };
        if metadata.len() == 0 {
            return Err(empty());
        }
        let start = start_of(File::open(content).map_err(read)?).map_err(read)?;
        let mut source = Self {
            path: path.to_owned(),
            content: content.to_owned(),
            format: Format::Text,
            compression: Compression::of(&start),
            bytes: metadata.len(),
            file_bytes: metadata.len(),
            modified: metadata.modified().ok(),
            exported_us: None,
            answer: None,
            decisions: Vec::new(),
            released_content: Vec::new(),
            cells: SheetCells::default(),
            limits: ReadLimits::default(),
        };
        let content = match source.compression {
            Compression::None => start,
            _ => source.decompressed_start()?,
        };
        if content.is_empty() {
            return Err(empty());
        }
        if let Some(reason) = foreign(&content) {
            return Err(source.unfit(reason));
        }
        source.format = format.unwrap_or_else(|| Format::of(path, &content));
        let is_told_by_name = format.is_none() && source.format != Format::Parquet;
        if is_told_by_name
            && source.compression == Compression::None
            && let Some(reason) = misnamed(path, &content)
        {
            return Err(source.unfit(reason));
        }
        if source.format == Format::Parquet && source.compression != Compression::None {
            return Err(source.unfit("is a compressed Parquet file: decompress it first"));
        }
        Ok(source)
    }

    /// Looks at the answer of a query, whose columns have these types.
    ///
    /// # Errors
    /// Where it cannot be read, or is nothing.
    pub(crate) fn of_query(
        path: &Path,
        content: &Path,
        types: Vec<Option<ColumnType>>,
    ) -> Result<Self, LoadError> {
        let source = Self::look_at_copy(path, content, Some(Format::Text))?;
        Ok(Self {
            answer: Some(types.into()),
            ..source
        })
    }

    /// The same file, read within `limits`.
    pub(crate) fn limited(self, limits: &ReadLimits) -> Self {
        let limits = limits.clone();
        Self { limits, ..self }
    }

    /// Rejects the file if it may not expand to `bytes`.
    pub(crate) fn check_size(&self, bytes: u64) -> Result<(), LoadError> {
        let checked = self.limits.check_size(bytes);
        checked.map_err(|reason| self.unfit(&reason))
    }

    /// Rejects a compressed file that expands too much. This is much faster than parsing it.
    pub(crate) fn check_expansion(&self) -> Result<(), LoadError> {
        if self.compression == Compression::None {
            return Ok(());
        }
        let content = open_bytes(self, &Progress::hidden())?;
        let checked = self.limits.check_input(content);
        checked.map_err(|reason| self.unfit(&reason))
    }

    /// Whether a file has to be made text of first; `format` wins over its content. What cannot be
    /// read is told when it is looked at.
    pub(crate) fn is_workbook(content: &Path, format: Option<Format>) -> bool {
        match format {
            Some(format) => format == Format::Workbook,
            None => {
                let start = File::open(content).and_then(start_of);
                start.is_ok_and(|start| is_workbook(&start))
            }
        }
    }

    /// Opens the file as it lies there.
    ///
    /// # Errors
    /// Where that fails.
    pub(crate) fn open(&self) -> Result<File, LoadError> {
        File::open(&self.content).map_err(|error| self.unreadable(error, 0))
    }

    /// The error of a failed read after `rows` rows.
    pub(crate) fn unreadable(&self, reason: io::Error, rows: u64) -> LoadError {
        let file = self.path.clone();
        match (self.compression, reason.kind()) {
            (Compression::None, _) => LoadError::Read { file, reason },
            (_, io::ErrorKind::UnexpectedEof) => LoadError::CutShort { file, rows },
            _ => LoadError::Damaged { file, rows, reason },
        }
    }

    /// # Errors
    /// [`LoadError::Changed`] where size or time of change are no longer those of the first look.
    pub(crate) fn check_unchanged(&self) -> Result<(), LoadError> {
        let metadata = self.content.metadata();
        let metadata = metadata.map_err(|error| self.unreadable(error, 0))?;
        if metadata.len() == self.bytes && metadata.modified().ok() == self.modified {
            return Ok(());
        }
        Err(LoadError::Changed {
            file: self.path.clone(),
        })
    }

    /// The file's name without its folders.
    pub(crate) fn short_name(&self) -> String {
        let name = self.path.file_name().unwrap_or_default();
        name.to_string_lossy().into_owned()
    }

    /// Whether the file as it lies there starts so.
    ///
    /// # Errors
    /// Where it cannot be read.
    pub(crate) fn starts_with(&self, start: &[u8]) -> Result<bool, LoadError> {
        let found = start_of(self.open()?).map_err(|error| self.unreadable(error, 0))?;
        Ok(found.starts_with(start))
    }

    /// Whether the name says that fields stand between tabs.
    pub(crate) fn is_tabbed(&self) -> bool {
        is_tabbed(&self.path)
    }

    fn decompressed_start(&self) -> Result<Vec<u8>, LoadError> {
        let counted = Counted::silent(self.open()?);
        let start = decompressed(counted, self.compression).and_then(start_of);
        match start {
            // Said with its row when it is read as a whole.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(vec![b'\n']),
            start => start.map_err(|error| self.unreadable(error, 0)),
        }
    }

    /// The error for a file that cannot be loaded; `reason` is the end of a sentence.
    pub(crate) fn unfit(&self, reason: &str) -> LoadError {
        LoadError::Foreign {
            file: self.path.clone(),
            reason: reason.into(),
        }
    }
}

fn start_of(input: impl Read) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    input.take(START_BYTES).read_to_end(&mut start)?;
    Ok(start)
}
