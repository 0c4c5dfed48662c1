//! Building one framed object in memory.
//!
//! Owns the placing of sections. Must not write anywhere: the bytes go to `Store::create`.

use std::collections::BTreeSet;

use bytes::{BufMut, Bytes, BytesMut};

use super::footer::{FOOTER_LENGTH, Footer};
use super::header::{HEADER_LENGTH, Header};
use super::kind::ObjectKind;
use super::layout::{ENTRY_LENGTH, PAGE, WORD, encode_entry};
use super::nonce::Nonce;
use super::section::SectionRef;

/// Collects sections into one framed object.
#[derive(Debug)]
pub struct ObjectBuilder {
    header: Header,
    body: BytesMut,
    directory: Vec<(u64, SectionRef)>,
    ids: BTreeSet<u64>,
}

impl ObjectBuilder {
    /// An object without sections yet; they will be aligned to 8 bytes.
    pub fn new(kind: ObjectKind, nonce: Nonce) -> Self {
        Self::with_header(Header::new(kind, WORD, nonce))
    }

    /// Aligns the sections to 4 KiB instead, for objects that are mapped or read in place.
    ///
    /// # Panics
    /// If a section has been added already.
    #[must_use]
    pub fn aligned(self) -> Self {
        assert!(
            self.directory.is_empty(),
            "alignment is chosen before the first section"
        );
        Self::with_header(Header {
            alignment: PAGE,
            ..self.header
        })
    }

    fn with_header(header: Header) -> Self {
        let mut body = BytesMut::new();
        body.put_slice(&header.encode());
        Self {
            header,
            body,
            directory: Vec::new(),
            ids: BTreeSet::new(),
        }
    }

    /// Reserves memory for `sections` sections of `bytes` bytes in total, so that the buffer is not
    /// copied as it grows.
    pub fn reserve(&mut self, sections: usize, bytes: usize) {
        let each = self.header.alignment as usize + ENTRY_LENGTH;
        let frame = sections * each + WORD as usize + FOOTER_LENGTH;
        self.body.reserve(bytes + frame);
    }

    /// Appends a section and returns its location, for references stored elsewhere.
    ///
    /// # Panics
    /// If the object already has a section with this id. Ids come from code, never from input.
    pub fn section(&mut self, id: u64, bytes: impl AsRef<[u8]>) -> SectionRef {
        self.section_of(id, &[bytes])
    }

    /// As [`ObjectBuilder::section`], for the concatenation of `pieces`.
    ///
    /// # Panics
    /// As [`ObjectBuilder::section`].
    pub fn section_of(&mut self, id: u64, pieces: &[impl AsRef<[u8]>]) -> SectionRef {
        assert!(
            self.ids.insert(id),
            "section id {id} is used twice in one object"
        );
        let length: usize = pieces.iter().map(|piece| piece.as_ref().len()).sum();
        // Also reserve the directory and footer, or adding them copies a large last section again.
        let frame = self.ids.len() * ENTRY_LENGTH + WORD as usize + FOOTER_LENGTH;
        self.pad(self.header.alignment);
        self.body.reserve(length + frame);
        let start = self.body.len();
        for piece in pieces {
            self.body.put_slice(piece.as_ref());
        }
        let section = SectionRef {
            offset: start as u64,
            length: length as u64,
            crc: crc32c::crc32c(&self.body[start..]),
        };
        self.directory.push((id, section));
        section
    }

    /// The id and location of each section so far, in order.
    pub fn directory(&self) -> &[(u64, SectionRef)] {
        &self.directory
    }

    /// The nonce that the object carries.
    pub fn nonce(&self) -> Nonce {
        self.header.nonce
    }

    /// Appends the directory and the footer, and returns the whole object.
    pub fn finish(mut self) -> Bytes {
        self.pad(WORD);
        let directory_offset = self.body.len();
        self.body
            .reserve(self.directory.len() * ENTRY_LENGTH + FOOTER_LENGTH);
        for (id, section) in &self.directory {
            self.body.put_slice(&encode_entry(*id, section));
        }
        let directory_length = self.body.len() - directory_offset;
        let footer = Footer {
            directory_offset: directory_offset as u64,
            directory_length: directory_length as u64,
            object_length: (self.body.len() + FOOTER_LENGTH) as u64,
            directory_crc: crc32c::crc32c(&self.body[directory_offset..]),
            header_crc: crc32c::crc32c(&self.body[..HEADER_LENGTH]),
        };
        self.body.put_slice(&footer.encode());
        self.body.freeze()
    }

    fn pad(&mut self, alignment: u32) {
        let aligned = self.body.len().next_multiple_of(alignment as usize);
        self.body.resize(aligned, 0);
    }
}
