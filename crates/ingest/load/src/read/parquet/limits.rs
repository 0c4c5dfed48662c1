//! Checks what a Parquet file declares, before the `parquet` crate acts on it.

use std::{
    fs::File,
    io::{self, BufReader, Read, Seek, SeekFrom},
    sync::Arc,
};

use parquet::{
    basic::{Compression, Encoding, Type},
    column::page::{Page, PageReader},
    file::{
        metadata::{ColumnChunkMetaData, ParquetMetaData},
        serialized_reader::SerializedPageReader,
    },
};

use super::{open::corrupt, thrift::read_struct};
use crate::{LoadError, read::source::Source};

/// Levels of the schema. A list or a map takes two.
const SCHEMA_DEPTH_MAX: usize = 64;
/// For uploads: the metadata, and one decompressed page.
const FOOTER_BYTES_MAX: u32 = 16 << 20;
const PAGE_BYTES_MAX: u64 = 128 << 20;
/// For uploads: the strings of one batch of rows, if each were as long as the longest.
const BATCH_BYTES_MAX: u64 = 64 << 20;
/// What a value takes in memory at least, even if it is null.
const VALUE_BYTES: u64 = 4;

/// The IDs of `FileMetaData.schema` and `SchemaElement.num_children`.
const SCHEMA: i64 = 2;
const CHILDREN: i64 = 5;

/// Checks the footer of a file. One that is missing is left to the `parquet` crate to report.
pub(super) fn check_footer(source: &Source, mut file: &File) -> Result<(), LoadError> {
    let mut length = [0; 4];
    let read = file
        .seek(SeekFrom::End(-8))
        .and_then(|_| file.read_exact(&mut length));
    let (length, mut magic) = (u32::from_le_bytes(length), [0; 4]);
    let found = read
        .and_then(|()| file.read_exact(&mut magic))
        .and_then(|()| file.seek(SeekFrom::End(-8 - i64::from(length))));
    if found.is_err() || magic != *b"PAR1" {
        return Ok(());
    }
    if source.limits.expanded_bytes.is_some() && length > FOOTER_BYTES_MAX {
        return Err(too_large(source, "metadata", FOOTER_BYTES_MAX.into()));
    }
    check_schema(&mut BufReader::new(file)).map_err(|error| corrupt(source, error))
}

/// The schema is a tree in depth-first order, in which each group has its number of children.
fn check_schema(footer: &mut dyn Read) -> io::Result<()> {
    // For each open group, the children that have not started yet.
    let (mut open, mut children) = (Vec::<i64>::new(), 0);
    read_struct(footer, &mut |path, number| {
        match (path, number) {
            ([SCHEMA, CHILDREN], Some(number)) => children = number,
            ([SCHEMA], None) => {
                open.last_mut().into_iter().for_each(|left| *left -= 1);
                open.push(std::mem::take(&mut children));
                while open.pop_if(|left| *left == 0).is_some() {}
            }
            _ => {}
        }
        if open.len() > SCHEMA_DEPTH_MAX {
            return Err(io::Error::other(format!(
                "its schema is nested deeper than {SCHEMA_DEPTH_MAX} levels"
            )));
        }
        Ok(())
    })?;
    if !open.is_empty() {
        return Err(io::Error::other("its schema is incomplete"));
    }
    Ok(())
}

/// Checks the pages of an upload, and returns how many rows can be decoded together.
pub(super) fn check_pages(source: &Source, metadata: &ParquetMetaData) -> Result<usize, LoadError> {
    if source.limits.expanded_bytes.is_none() {
        return Ok(usize::MAX);
    }
    let file = Arc::new(source.open()?);
    let (mut bytes, mut values, mut row_bytes_max) = (0, 0, 1);
    for group in metadata.row_groups() {
        let mut row_bytes = 0;
        for chunk in group.columns() {
            let pages = PageSizes::read(source, chunk).map_err(|error| corrupt(source, error))?;
            if pages.largest > PAGE_BYTES_MAX {
                return Err(too_large(source, "a page", PAGE_BYTES_MAX));
            }
            (bytes, values) = (bytes + pages.bytes, values + pages.values);
            source.check_size(bytes.max(values * VALUE_BYTES))?;
            let longest = longest_repeatable(&file, chunk, &pages);
            let longest = longest.map_err(|error| corrupt(source, error))?;
            if chunk.column_descr().max_rep_level() > 0 {
                // One row can have all values of a list column.
                source.check_size(longest.saturating_mul(pages.values) / 4)?;
            }
            row_bytes += longest;
        }
        row_bytes_max = row_bytes_max.max(row_bytes);
    }
    Ok((BATCH_BYTES_MAX / row_bytes_max).max(1) as usize)
}

fn too_large(source: &Source, what: &str, limit: u64) -> LoadError {
    source.unfit(&format!(
        "has {what} of more than {} MiB, the limit for an upload: use `tagma load`",
        limit >> 20
    ))
}

/// The pages of one column chunk, decompressed.
#[derive(Default)]
struct PageSizes {
    bytes: u64,
    largest: u64,
    values: u64,
}

impl PageSizes {
    fn read(source: &Source, chunk: &ColumnChunkMetaData) -> io::Result<Self> {
        let size = |number: i64| u64::try_from(number).map_err(io::Error::other);
        let start = chunk.dictionary_page_offset();
        let start = size(start.unwrap_or(chunk.data_page_offset()))?;
        let end = start + size(chunk.compressed_size())?;
        let file = source.open().map_err(io::Error::other)?;
        let mut input = BufReader::with_capacity(512, source.limits.stoppable(file));
        let (mut sizes, mut position) = (Self::default(), input.seek(SeekFrom::Start(start))?);
        while position < end {
            let (mut bytes, mut stored) = (0, 0);
            let mut levels = [0; 2];
            read_struct(&mut input, &mut |path, number| {
                match (path, number) {
                    ([2], Some(number)) => bytes = size(number)?,
                    ([3], Some(number)) => stored = size(number)?,
                    // A data page of version 2 starts with its uncompressed levels.
                    ([8, field @ (5 | 6)], Some(number)) => {
                        levels[*field as usize - 5] = size(number)?
                    }
                    // The number of values of a data page of either version.
                    ([5 | 8, 1], Some(number)) => sizes.values += size(number)?,
                    _ => {}
                }
                Ok(())
            })?;
            sizes.bytes += bytes;
            sizes.largest = sizes.largest.max(bytes);
            // The caller reports a declared size above the limits, which is not worth expanding.
            if bytes > PAGE_BYTES_MAX || source.check_size(sizes.bytes).is_err() {
                break;
            }
            let levels = stored.min(levels[0] + levels[1]);
            position = input.seek(SeekFrom::Current(levels.cast_signed()))? + stored - levels;
            let mut page = input.by_ref().take(stored - levels);
            if expands_beyond(chunk.compression(), &mut page, bytes) {
                return Err(io::Error::other(
                    "a page is larger than its header declares",
                ));
            }
            input.seek(SeekFrom::Start(position))?;
        }
        Ok(sizes)
    }
}

/// Whether a page decompresses to more than `limit` bytes. The `parquet` crate reads the streaming
/// codecs to their end, and stops the others at the declared size. It also reports corrupt data.
fn expands_beyond(compression: Compression, page: &mut dyn Read, limit: u64) -> bool {
    let decoder: Box<dyn Read + '_> = match compression {
        Compression::GZIP(_) => Box::new(flate2::read::MultiGzDecoder::new(page)),
        Compression::BROTLI(_) => Box::new(brotli::Decompressor::new(page, 4_096)),
        Compression::LZ4 => Box::new(lz4_flex::frame::FrameDecoder::new(page)),
        _ => return false,
    };
    io::copy(&mut decoder.take(limit + 1), &mut io::sink()).is_ok_and(|bytes| bytes > limit)
}

/// The length of the longest value that a chunk can repeat without storing it again.
fn longest_repeatable(
    file: &Arc<File>,
    chunk: &ColumnChunkMetaData,
    pages: &PageSizes,
) -> parquet::errors::Result<u64> {
    match chunk.column_type() {
        Type::BYTE_ARRAY => {}
        Type::FIXED_LEN_BYTE_ARRAY => {
            return Ok(chunk.column_descr().type_length().unsigned_abs().into());
        }
        _ => return Ok(0),
    }
    let is_flat = chunk.column_descr().max_rep_level() == 0;
    if is_flat
        && chunk
            .encodings()
            .any(|one| one == Encoding::DELTA_BYTE_ARRAY)
    {
        return Ok(pages.largest);
    }
    let mut reader = SerializedPageReader::new(Arc::clone(file), chunk, 0, None)?;
    let Some(Page::DictionaryPage { buf, .. }) = reader.get_next_page()? else {
        return Ok(0);
    };
    let (mut rest, mut longest) = (&buf[..], 0);
    while let Some((length, after)) = rest.split_first_chunk() {
        let length = (u32::from_le_bytes(*length) as usize).min(after.len());
        (rest, longest) = (&after[length..], longest.max(length));
    }
    Ok(longest as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The footer of a file with one column inside `groups` groups, the root among them.
    fn footer(groups: u8) -> Vec<u8> {
        let (group, leaf) = (b"\x48\x01g\x15\x02\0", b"\x15\x02\x38\x01x\0");
        let list = [0x29, 0xfc, groups + 1];
        [&list[..], &group.repeat(groups.into()), leaf, b"\0"].concat()
    }

    fn problem(footer: &[u8]) -> Option<String> {
        let checked = check_schema(&mut &footer[..]);
        checked.err().map(|error| error.to_string())
    }

    #[test]
    fn a_page_is_measured_by_expanding_it() {
        let zeros = || io::repeat(0).take(100_000);
        let mut gzip = Vec::new();
        flate2::read::GzEncoder::new(zeros(), flate2::Compression::fast())
            .read_to_end(&mut gzip)
            .unwrap();
        let mut lz4 = lz4_flex::frame::FrameEncoder::new(Vec::new());
        io::copy(&mut zeros(), &mut lz4).unwrap();
        for (codec, page) in [
            (Compression::GZIP(Default::default()), gzip),
            (Compression::LZ4, lz4.finish().unwrap()),
        ] {
            assert!(expands_beyond(codec, &mut &page[..], 99_999));
            assert!(!expands_beyond(codec, &mut &page[..], 100_000));
            // A page of version 2 can be stored without compression.
            assert!(!expands_beyond(codec, &mut &b"plain values"[..], 12));
        }
    }

    #[test]
    fn a_schema_is_measured_without_recursion() {
        assert_eq!(problem(&footer(64)), None);
        let deep = problem(&footer(65));
        assert_eq!(deep.unwrap(), "its schema is nested deeper than 64 levels");
        // A list of two billion elements, and a group of that many.
        let long = problem(b"\x29\xfc\xff\xff\xff\xff\x07\0");
        assert_eq!(long.unwrap(), "its metadata is corrupt");
        let wide = problem(b"\x29\x1c\x55\xfe\xff\xff\xff\x0f\0\0");
        assert_eq!(wide.unwrap(), "its schema is incomplete");
    }
}
