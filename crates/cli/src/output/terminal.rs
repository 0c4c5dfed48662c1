//! What differs on a terminal: control characters are escaped, and tables have local times.

use std::io::{self, Write};

use tagma_client::{Connection, Failure};
use tagma_core::time::{self, TimestampText, Zone};
use tagma_proto::pb::cluster::v1::StatusRequest;

/// The cluster's time zone.
///
/// # Errors
/// As for every call.
pub(crate) async fn cluster_zone(connection: &Connection) -> Result<Zone, Failure> {
    let name = connection.status(StatusRequest {}).await?.timezone;
    time::zone(&name).map_err(|error| Failure::invalid(error.to_string()))
}

/// The instant of a word that [`time::print_timestamp`] may have written.
pub(super) fn instant(word: &str) -> Option<i64> {
    match word.ends_with('Z').then(|| time::parse_timestamp(word))? {
        Ok(TimestampText::Instant(micros)) => Some(micros),
        _ => None,
    }
}

/// `text` with its timestamps in `zone`.
pub(super) fn with_local_times(text: &str, zone: Zone) -> String {
    let words = text.split(' ').map(|word| {
        let local = instant(word).and_then(|micros| time::utc_to_local(micros, zone).ok());
        local.map_or_else(|| word.to_owned(), time::print_local_timestamp)
    });
    Vec::from_iter(words).join(" ")
}

/// Escapes what could move the cursor, command the terminal or reverse text. JSON stays valid.
pub(super) fn printable(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for letter in text.replace("\r\n", "\n").chars() {
        let reorders = matches!(letter, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
        if reorders || (letter.is_control() && !matches!(letter, '\n' | '\t')) {
            shown += &format!("\\u{:04x}", u32::from(letter));
        } else {
            shown.push(letter);
        }
    }
    shown
}

/// Passes only [`printable`] text to a terminal.
pub(crate) struct TerminalWriter<W: Write> {
    terminal: W,
    /// The unfinished line. A write can end within a character.
    pending: Vec<u8>,
}

impl<W: Write> TerminalWriter<W> {
    pub(crate) fn new(terminal: W) -> Self {
        Self {
            terminal,
            pending: Vec::new(),
        }
    }
}

impl<W: Write> Write for TerminalWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        for line in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.pending.extend_from_slice(line);
            if line.ends_with(b"\n") {
                self.flush()?;
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        let text = printable(&String::from_utf8_lossy(&self.pending));
        self.pending.clear();
        self.terminal.write_all(text.as_bytes())?;
        self.terminal.flush()
    }
}

impl<W: Write> Drop for TerminalWriter<W> {
    fn drop(&mut self) {
        let _best_effort = self.flush();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_escaped_however_the_writes_are_split() {
        let mut shown = Vec::new();
        let mut writer = TerminalWriter::new(&mut shown);
        for byte in "李\u{1b}[2J\t\u{9b}\r\na\rb\u{202e}".bytes() {
            writer.write_all(&[byte]).expect("written");
        }
        drop(writer);
        assert_eq!(shown, "李\\u001b[2J\t\\u009b\na\\u000db\\u202e".as_bytes());
    }

    #[test]
    fn only_instants_move_to_the_zone() {
        let zone = time::zone("Asia/Shanghai").expect("a zone");
        let shown = with_local_times("XYZ 2026-03-01 at 2026-03-01T23:30:00Z", zone);
        assert_eq!(shown, "XYZ 2026-03-01 at 2026-03-02 07:30:00");
    }
}
