//! Errors of writing and reading tag sections.

use tagma_core::{ErrorKind, ValueType, schema::TagKind};

/// An error of writing or reading a tag section.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// Two values for one person of a single-valued tag.
    #[error("ordinal {ordinal} has two values")]
    DuplicateValue {
        /// The person's ordinal.
        ordinal: u32,
    },
    /// Values do not come in ascending order of ordinals.
    #[error("ordinal {ordinal} is out of order: it follows ordinal {after}")]
    OutOfOrder {
        /// The ordinal pushed.
        ordinal: u32,
        /// The ordinal pushed before it.
        after: u32,
    },
    /// The ordinal is not one of the section's population.
    #[error("ordinal {ordinal} is outside the population of {population}")]
    OutsidePopulation {
        /// The ordinal.
        ordinal: u32,
        /// Ordinals of the section are below this.
        population: u32,
    },
    /// The value is of another type than the tag.
    #[error("ordinal {ordinal} has a value of type {found}, but the tag is of kind {kind}")]
    WrongType {
        /// The person's ordinal.
        ordinal: u32,
        /// The tag's kind.
        kind: TagKind,
        /// The value's type.
        found: ValueType,
    },
    /// The value does not fit the tag's kind: it is out of range, or has too many decimal places.
    #[error("the value of ordinal {ordinal} does not fit {kind}")]
    DoesNotFit {
        /// The person's ordinal.
        ordinal: u32,
        /// The tag's kind.
        kind: TagKind,
    },
    /// The person has more strings than a set can hold.
    #[error("ordinal {ordinal} has {found} strings in a set, the limit is {limit}")]
    TooManyTexts {
        /// The person's ordinal.
        ordinal: u32,
        /// The number of strings given.
        found: usize,
        /// The maximum number of strings in a set.
        limit: usize,
    },
    /// The strings exceed the size that a section can hold.
    #[error("the strings of the tag exceed the limit of {limit_bytes} bytes")]
    DictionaryFull {
        /// The limit.
        limit_bytes: u64,
    },
    /// The bytes are corrupt.
    #[error("{object}: {part} is corrupt: {what}")]
    Corrupt {
        /// The name that the caller gave the bytes.
        object: String,
        /// Which part: `header`, `directory`, `dictionary` or `chunk N`.
        part: Part,
        /// What is wrong.
        what: &'static str,
    },
    /// The bytes are of another version of the format.
    #[error(
        "{object}: the tag section has format version {found}, but this build supports 1 to \
         {supported}"
    )]
    Incompatible {
        /// The name that the caller gave the bytes.
        object: String,
        /// Version found.
        found: u16,
        /// Newest version that this build reads.
        supported: u16,
    },
}

/// A part of a section, for messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    /// The first 80 bytes.
    Header,
    /// Entries of the chunks and checksums of the pages.
    Directory,
    /// The strings of a category, set or text tag.
    Dictionary,
    /// Data of a chunk.
    Chunk(u32),
}

impl std::fmt::Display for Part {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Header => f.write_str("header"),
            Self::Directory => f.write_str("directory"),
            Self::Dictionary => f.write_str("dictionary"),
            Self::Chunk(chunk) => write!(f, "chunk {chunk}"),
        }
    }
}

impl Error {
    /// The error's category, which tells the caller how to react.
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::DuplicateValue { .. }
            | Self::OutsidePopulation { .. }
            | Self::WrongType { .. }
            | Self::TooManyTexts { .. }
            | Self::DoesNotFit { .. } => ErrorKind::Invalid,
            Self::OutOfOrder { .. } => ErrorKind::Internal,
            Self::DictionaryFull { .. } => ErrorKind::Exhausted,
            Self::Corrupt { .. } => ErrorKind::Corrupt,
            Self::Incompatible { .. } => ErrorKind::Incompatible,
        }
    }
}
