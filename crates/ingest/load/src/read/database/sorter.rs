//! An external merge sort of lines, for results that the database returns in no fixed order.
//!
//! Sorted runs are kept in one temporary file without a name. A line in it is:
//!
//! | Bytes | Field |
//! | --- | --- |
//! | 8, then that many | The length of the key, little-endian, and the key |
//! | 8, then that many | The same for the text |

use std::{
    cmp::Reverse,
    collections::BinaryHeap,
    fs::File,
    io::{self, BufRead, BufReader, BufWriter, Read, Seek, SeekFrom, Write},
    ops::Range,
};

/// The memory for lines, beyond which they are written as a run.
const MEMORY_BYTES: usize = 32 << 20;

/// Lines are ordered by their keys, and then by their text.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct KeyedLine {
    pub(super) key: Vec<u8>,
    pub(super) text: Vec<u8>,
}

impl KeyedLine {
    fn write(&self, file: &mut impl Write) -> io::Result<()> {
        for field in [&self.key, &self.text] {
            file.write_all(&(field.len() as u64).to_le_bytes())?;
            file.write_all(field)?;
        }
        Ok(())
    }

    /// `None` at the end of the run.
    fn read(run: &mut impl BufRead) -> io::Result<Option<Self>> {
        if run.fill_buf()?.is_empty() {
            return Ok(None);
        }
        let key = read_field(run)?;
        let text = read_field(run)?;
        Ok(Some(Self { key, text }))
    }
}

fn read_field(run: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut length = [0; 8];
    run.read_exact(&mut length)?;
    let mut field = vec![0; u64::from_le_bytes(length) as usize];
    run.read_exact(&mut field)?;
    Ok(field)
}

/// Collects lines in any order.
pub(super) struct LineSorter {
    memory_bytes: usize,
    lines: Vec<KeyedLine>,
    used_bytes: usize,
    file: Option<File>,
    runs: Vec<Range<u64>>,
}

impl LineSorter {
    pub(super) fn new() -> Self {
        Self {
            memory_bytes: MEMORY_BYTES,
            lines: Vec::new(),
            used_bytes: 0,
            file: None,
            runs: Vec::new(),
        }
    }

    pub(super) fn push(&mut self, line: KeyedLine) -> io::Result<()> {
        self.used_bytes += size_of::<KeyedLine>() + line.key.capacity() + line.text.capacity();
        self.lines.push(line);
        if self.used_bytes >= self.memory_bytes {
            self.write_run()?;
        }
        Ok(())
    }

    fn write_run(&mut self) -> io::Result<()> {
        let file = self.file.take().map_or_else(tempfile::tempfile, Ok)?;
        let mut writer = BufWriter::new(self.file.insert(file));
        let start = writer.stream_position()?;
        self.lines.sort_unstable();
        for line in self.lines.drain(..) {
            line.write(&mut writer)?;
        }
        // This also flushes the writer.
        self.runs.push(start..writer.stream_position()?);
        self.used_bytes = 0;
        Ok(())
    }

    /// Merges the runs and the lines that are still in memory.
    pub(super) fn finish(&mut self) -> io::Result<SortedLines<'_>> {
        let mut sorted = SortedLines {
            heads: self
                .lines
                .drain(..)
                .map(|one| Reverse((one, None)))
                .collect(),
            runs: Vec::new(),
        };
        let Some(file) = &self.file else {
            return Ok(sorted);
        };
        for (number, unread) in self.runs.drain(..).enumerate() {
            sorted.runs.push(BufReader::new(RunReader { file, unread }));
            sorted.advance(number)?;
        }
        Ok(sorted)
    }
}

/// Returns lines in ascending order.
pub(super) struct SortedLines<'a> {
    /// The next line of each run, with the run's number, and the lines that are in no run.
    heads: BinaryHeap<Reverse<(KeyedLine, Option<usize>)>>,
    runs: Vec<BufReader<RunReader<'a>>>,
}

impl SortedLines<'_> {
    pub(super) fn next_text(&mut self) -> io::Result<Option<Vec<u8>>> {
        let Some(Reverse((line, run))) = self.heads.pop() else {
            return Ok(None);
        };
        if let Some(run) = run {
            self.advance(run)?;
        }
        Ok(Some(line.text))
    }

    fn advance(&mut self, run: usize) -> io::Result<()> {
        if let Some(line) = KeyedLine::read(&mut self.runs[run])? {
            self.heads.push(Reverse((line, Some(run))));
        }
        Ok(())
    }
}

/// Reads a range of a file that other readers share.
struct RunReader<'a> {
    file: &'a File,
    unread: Range<u64>,
}

impl Read for RunReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.file.seek(SeekFrom::Start(self.unread.start))?;
        let mut rest = self.file.take(self.unread.end - self.unread.start);
        let length = rest.read(buffer)?;
        self.unread.start += length as u64;
        Ok(length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_does_not_depend_on_the_memory() -> io::Result<()> {
        // Repeated keys, repeated lines, an empty line, and one longer than a read buffer.
        let text = |n: usize| vec![b'a' + (n % 3) as u8; if n == 7 { 20_000 } else { n % 10 }];
        let lines = Vec::from_iter((0..300).map(|n| (vec![(n * 37 % 11) as u8], text(n))));
        let mut expected = lines.clone();
        expected.sort();
        for memory_bytes in [1, 1_000, MEMORY_BYTES] {
            let mut sorter = LineSorter {
                memory_bytes,
                ..LineSorter::new()
            };
            for (key, text) in lines.iter().cloned() {
                sorter.push(KeyedLine { key, text })?;
            }
            assert_eq!(sorter.runs.is_empty(), memory_bytes == MEMORY_BYTES);
            let mut sorted = sorter.finish()?;
            for (_, text) in &expected {
                assert_eq!(sorted.next_text()?.as_ref(), Some(text));
            }
            assert_eq!(sorted.next_text()?, None);
        }
        Ok(())
    }
}
