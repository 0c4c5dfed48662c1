//! Splits MessagePack into tokens. Nothing here is generic.

use std::fmt::{self, Display};

/// Maximum nesting of arrays and maps.
const DEPTH_MAX: u16 = 1024;

/// Bytes that are not MessagePack of the expected type.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
#[expect(clippy::box_collection, reason = "keeps every decoder's result small")]
pub struct DecodeError(Box<String>);

impl DecodeError {
    #[cold]
    #[inline(never)]
    fn new(message: fmt::Arguments<'_>) -> Self {
        Self(Box::new(message.to_string()))
    }
}

impl serde::de::Error for DecodeError {
    fn custom<T: Display>(message: T) -> Self {
        Self::new(format_args!("{message}"))
    }
}

pub(super) type Result<T> = std::result::Result<T, DecodeError>;

/// A scalar, or the start of an array or map with its number of entries.
#[derive(Clone, Copy)]
pub(super) enum Token<'de> {
    Nil,
    Bool(bool),
    Unsigned(u64),
    Negative(i64),
    Float(f64),
    Str(&'de str),
    Bytes(&'de [u8]),
    Array(usize),
    Map(usize),
}

impl Token<'_> {
    /// The error for finding this token where `expected` belongs. It names only the token's kind,
    /// because the value may be personal data.
    fn instead_of(self, expected: &str) -> DecodeError {
        let found = match self {
            Self::Nil => "nil",
            Self::Bool(_) => "a boolean",
            Self::Unsigned(_) => "an integer",
            Self::Negative(_) => "a negative integer",
            Self::Float(_) => "a float",
            Self::Str(_) => "a string",
            Self::Bytes(_) => "bytes",
            Self::Array(_) => "an array",
            Self::Map(_) => "a map",
        };
        DecodeError::new(format_args!("expected {expected}, found {found}"))
    }
}

/// The bytes that remain to be decoded.
pub(super) struct Reader<'de> {
    rest: &'de [u8],
    depth: u16,
}

impl<'de> Reader<'de> {
    pub(super) fn new(bytes: &'de [u8]) -> Self {
        Self {
            rest: bytes,
            depth: 0,
        }
    }

    pub(super) fn token(&mut self) -> Result<Token<'de>> {
        let marker = self.take(1)?[0];
        Ok(match marker {
            0x00..=0x7f => Token::Unsigned(marker.into()),
            0x80..=0x8f => Token::Map((marker & 0x0f).into()),
            0x90..=0x9f => Token::Array((marker & 0x0f).into()),
            0xa0..=0xbf => self.text((marker & 0x1f).into())?,
            0xc0 => Token::Nil,
            0xc2 | 0xc3 => Token::Bool(marker == 0xc3),
            0xc4..=0xc6 => {
                let length = self.length(1 << (marker - 0xc4))?;
                Token::Bytes(self.take(length)?)
            }
            0xca => Token::Float(f32::from_bits(self.big_endian(4)? as u32).into()),
            0xcb => Token::Float(f64::from_bits(self.big_endian(8)?)),
            0xcc..=0xcf => Token::Unsigned(self.big_endian(1 << (marker - 0xcc))?),
            0xd0..=0xd3 => {
                let width = 1 << (marker - 0xd0);
                let unused_bits = 64 - 8 * width;
                let value = (self.big_endian(width)? << unused_bits).cast_signed() >> unused_bits;
                u64::try_from(value).map_or(Token::Negative(value), Token::Unsigned)
            }
            0xd9..=0xdb => {
                let length = self.length(1 << (marker - 0xd9))?;
                self.text(length)?
            }
            0xdc | 0xdd => Token::Array(self.length(2 << (marker - 0xdc))?),
            0xde | 0xdf => Token::Map(self.length(2 << (marker - 0xde))?),
            0xe0..=0xff => Token::Negative(marker.cast_signed().into()),
            _ => return Err(DecodeError::new(format_args!("unknown marker {marker:#x}"))),
        })
    }

    /// Consumes the next token if it is nil.
    pub(super) fn skip_nil(&mut self) -> bool {
        let after = self.rest.strip_prefix(&[0xc0]);
        self.rest = after.unwrap_or(self.rest);
        after.is_some()
    }

    /// Whether the next enum variant has content, in which case its map header is consumed. The
    /// variant's name comes next in either case.
    pub(super) fn variant_has_content(&mut self) -> Result<bool> {
        let before = self.rest;
        match self.token()? {
            Token::Map(1) => Ok(true),
            Token::Str(_) => {
                self.rest = before;
                Ok(false)
            }
            other => Err(other.instead_of("an enum variant")),
        }
    }

    pub(super) fn unit(&mut self) -> Result<()> {
        match self.token()? {
            Token::Nil | Token::Array(0) => Ok(()),
            other => Err(other.instead_of("nil")),
        }
    }

    pub(super) fn bool(&mut self) -> Result<bool> {
        match self.token()? {
            Token::Bool(value) => Ok(value),
            other => Err(other.instead_of("a boolean")),
        }
    }

    pub(super) fn u64(&mut self) -> Result<u64> {
        match self.token()? {
            Token::Unsigned(value) => Ok(value),
            other => Err(other.instead_of("an unsigned integer")),
        }
    }

    pub(super) fn i64(&mut self) -> Result<i64> {
        match self.token()? {
            Token::Negative(value) => Ok(value),
            Token::Unsigned(value) if value.cast_signed() >= 0 => Ok(value.cast_signed()),
            other => Err(other.instead_of("a 64-bit signed integer")),
        }
    }

    pub(super) fn i128(&mut self) -> Result<i128> {
        let token = self.token()?;
        let value = match token {
            Token::Unsigned(value) => Some(value.into()),
            Token::Negative(value) => Some(value.into()),
            Token::Bytes(bytes) => bytes.try_into().ok().map(i128::from_be_bytes),
            _ => None,
        };
        value.ok_or_else(|| token.instead_of("a 128-bit integer"))
    }

    pub(super) fn u128(&mut self) -> Result<u128> {
        self.i128().map(i128::cast_unsigned)
    }

    pub(super) fn f64(&mut self) -> Result<f64> {
        match self.token()? {
            Token::Float(value) => Ok(value),
            Token::Unsigned(value) => Ok(value as f64),
            Token::Negative(value) => Ok(value as f64),
            other => Err(other.instead_of("a number")),
        }
    }

    pub(super) fn str(&mut self) -> Result<&'de str> {
        match self.token()? {
            Token::Str(text) => Ok(text),
            other => Err(other.instead_of("a string")),
        }
    }

    pub(super) fn array(&mut self) -> Result<Entries<'_, 'de>> {
        match self.token()? {
            Token::Array(count) => self.entries(count),
            other => Err(other.instead_of("an array")),
        }
    }

    pub(super) fn map(&mut self) -> Result<Entries<'_, 'de>> {
        match self.token()? {
            Token::Map(count) => self.entries(count),
            other => Err(other.instead_of("a map")),
        }
    }

    /// Enters the array or map whose token has just been read.
    pub(super) fn entries(&mut self, left: usize) -> Result<Entries<'_, 'de>> {
        self.depth += 1;
        if self.depth >= DEPTH_MAX {
            return Err(DecodeError::new(format_args!("depth limit exceeded")));
        }
        Ok(Entries { reader: self, left })
    }

    fn take(&mut self, length: usize) -> Result<&'de [u8]> {
        let too_short = || DecodeError::new(format_args!("unexpected end of data"));
        let (taken, rest) = self.rest.split_at_checked(length).ok_or_else(too_short)?;
        self.rest = rest;
        Ok(taken)
    }

    fn big_endian(&mut self, width: usize) -> Result<u64> {
        let mut bytes = [0; 8];
        bytes[8 - width..].copy_from_slice(self.take(width)?);
        Ok(u64::from_be_bytes(bytes))
    }

    fn length(&mut self, width: usize) -> Result<usize> {
        Ok(self.big_endian(width)? as usize)
    }

    fn text(&mut self, length: usize) -> Result<Token<'de>> {
        let text = str::from_utf8(self.take(length)?).map(Token::Str);
        text.map_err(|error| DecodeError::new(format_args!("{error}")))
    }
}

/// The entries of an array or map that have not been read yet.
pub(super) struct Entries<'a, 'de> {
    pub(super) reader: &'a mut Reader<'de>,
    pub(super) left: usize,
}

impl Entries<'_, '_> {
    /// Counts an entry as read; `false` if there is none.
    pub(super) fn advance(&mut self) -> bool {
        let has_next = self.left > 0;
        self.left -= usize::from(has_next);
        has_next
    }

    /// Leaves the array or map, all of which must have been read.
    pub(super) fn finish(self) -> Result<()> {
        self.reader.depth -= 1;
        match self.left {
            0 => Ok(()),
            left => Err(DecodeError::new(format_args!("{left} entries too many"))),
        }
    }
}
