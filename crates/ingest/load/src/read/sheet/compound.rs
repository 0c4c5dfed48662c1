//! The compound file ([MS-CFB]) that holds a binary workbook: named streams in chains of sectors.
//!
//! Every length and link is checked, so a corrupt file cannot loop or exhaust memory.

const HEADER_BYTES: usize = 512;
/// The header lists the first sectors of the allocation table from here on.
const HEADER_LIST: usize = 76;
const ENTRY_BYTES: usize = 128;
/// A shorter stream is stored in small sectors, inside the stream of the root entry.
const SMALL_STREAM_BYTES: usize = 4096;
const SMALL_SECTOR_BYTES: usize = 64;
/// Numbers from here on are markers, such as the end of a chain.
const FIRST_MARKER: u32 = 0xffff_fffa;

pub(super) fn u16_at(bytes: &[u8], offset: usize) -> Option<u16> {
    Some(u16::from_le_bytes(*bytes.get(offset..)?.first_chunk()?))
}

pub(super) fn u32_at(bytes: &[u8], offset: usize) -> Option<u32> {
    Some(u32::from_le_bytes(*bytes.get(offset..)?.first_chunk()?))
}

fn numbers(bytes: &[u8]) -> Vec<u32> {
    let (words, _) = bytes.as_chunks::<4>();
    words.iter().copied().map(u32::from_le_bytes).collect()
}

/// Sectors of one size, and for each the number of the next in its chain.
struct Sectors<'a> {
    bytes: &'a [u8],
    size: usize,
    next: Vec<u32>,
}

impl<'a> Sectors<'a> {
    /// The ordinary sectors of a file.
    fn of_file(file: &'a [u8]) -> Option<Self> {
        let size = match u16_at(file, 30)? {
            9 => 512,
            12 => 4096,
            _ => return None,
        };
        let mut sectors = Self {
            bytes: file.get(size..)?,
            size,
            next: Vec::new(),
        };
        let count = u32_at(file, 44)? as usize;
        if count > file.len() / size {
            return None;
        }
        let mut table = numbers(file.get(HEADER_LIST..HEADER_BYTES)?);
        let mut more = u32_at(file, 68)?;
        while table.len() < count {
            table.extend(numbers(sectors.get(more)?.get(..size)?));
            more = table.pop()?;
        }
        for sector in &table[..count] {
            let links = numbers(sectors.get(*sector)?);
            sectors.next.extend(links);
        }
        Some(sectors)
    }

    /// The last sector of a file may be incomplete.
    fn get(&self, sector: u32) -> Option<&'a [u8]> {
        self.bytes.chunks(self.size).nth(sector as usize)
    }

    fn chain(&self, mut sector: u32) -> Option<Vec<u8>> {
        let mut chain = Vec::new();
        while sector < FIRST_MARKER {
            chain.extend_from_slice(self.get(sector)?);
            if chain.len() > self.bytes.len() {
                return None;
            }
            sector = *self.next.get(sector as usize)?;
        }
        Some(chain)
    }
}

/// The stream `name` in the root directory of `file`; `None` if it is missing or corrupt.
pub(super) fn stream(file: &[u8], name: &str) -> Option<Vec<u8>> {
    let sectors = Sectors::of_file(file)?;
    let directory = sectors.chain(u32_at(file, 48)?)?;
    let entry = find_entry(&directory, name)?;
    let start = u32_at(entry, 116)?;
    let length = u32_at(entry, 120)? as usize;
    let mut stream = if length < SMALL_STREAM_BYTES {
        let root = sectors.chain(u32_at(&directory, 116)?)?;
        let small = Sectors {
            bytes: &root,
            size: SMALL_SECTOR_BYTES,
            next: numbers(&sectors.chain(u32_at(file, 60)?)?),
        };
        small.chain(start)?
    } else {
        sectors.chain(start)?
    };
    stream.truncate(length);
    (stream.len() == length).then_some(stream)
}

/// Searches only the root's children: an embedded workbook has a stream of the same name.
fn find_entry<'d>(directory: &'d [u8], name: &str) -> Option<&'d [u8]> {
    let mut pending = vec![u32_at(directory, 76)?];
    for _ in 0..directory.len() / ENTRY_BYTES {
        let (entries, _) = directory.as_chunks::<ENTRY_BYTES>();
        let entry = entries.get(pending.pop()? as usize)?;
        let units = (0..32).map_while(|unit| u16_at(entry, unit * 2));
        let units: Vec<u16> = units.take_while(|unit| *unit != 0).collect();
        if String::from_utf16_lossy(&units).eq_ignore_ascii_case(name) {
            return Some(entry);
        }
        let siblings = [u32_at(entry, 68)?, u32_at(entry, 72)?];
        pending.extend(siblings.into_iter().filter(|id| *id < FIRST_MARKER));
    }
    None
}
