//! How a file is read, and how it is compressed.

use std::path::Path;

/// How a file is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// Lines of fields.
    Text,
    /// A JSON object a line.
    Json,
    /// Parquet.
    Parquet,
    /// An Excel workbook: read as the text that its sheet is.
    Workbook,
}

/// How a file is compressed, told by its first bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Compression {
    None,
    Gzip,
    Zstd,
}

const PARQUET: &[u8] = b"PAR1";
const BZIP2: &[u8] = b"BZh";
const ORC: &[u8] = b"ORC";
/// First bytes of what cannot be loaded, and what to do about it.
const FOREIGN: [(&[u8], &str); 6] = [
    (
        b"PK\x03\x04",
        "is a ZIP archive or an Excel workbook: extract the archive, or omit --format for a \
         workbook",
    ),
    (b"\xd0\xcf\x11\xe0", "is an Excel workbook: omit --format"),
    (
        BZIP2,
        "is compressed with bzip2: only gzip and zstd are supported",
    ),
    (
        b"\xfd7zXZ",
        "is compressed with xz: only gzip and zstd are supported",
    ),
    (
        ORC,
        "is an ORC file: convert it to delimited text, NDJSON or Parquet",
    ),
    (
        b"Obj\x01",
        "is an Avro file: convert it to delimited text, NDJSON or Parquet",
    ),
];

impl Format {
    /// By the file's name, `.gz` and `.zst` left out; `None` where that says nothing.
    pub(crate) fn by_name(path: &Path) -> Option<Self> {
        let name = path.file_name()?.to_str()?.to_lowercase();
        let plain = [".gz", ".gzip", ".zst", ".zstd"]
            .iter()
            .find_map(|ending| name.strip_suffix(ending))
            .unwrap_or(&name);
        Some(match plain.rsplit_once('.')?.1 {
            "csv" | "tsv" | "tab" | "psv" | "txt" => Self::Text,
            "ndjson" | "jsonl" | "json" => Self::Json,
            "parquet" | "parq" | "pq" => Self::Parquet,
            "xlsx" | "xlsm" => Self::Workbook,
            _ => return None,
        })
    }

    /// By the file's name, else by the first bytes of its content; Parquet always by these.
    pub(crate) fn of(path: &Path, start: &[u8]) -> Self {
        let mut tokens = start.iter().filter(|byte| !byte.is_ascii_whitespace());
        let first = tokens.find(|byte| **byte != b'[');
        match Self::by_name(path) {
            _ if begins(start, PARQUET) => Self::Parquet,
            None if first == Some(&b'{') => Self::Json,
            named => named.unwrap_or(Self::Text),
        }
    }
}

impl Compression {
    /// By the file's first bytes.
    pub(crate) fn of(start: &[u8]) -> Self {
        match start {
            [0x1f, 0x8b, ..] => Self::Gzip,
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Self::Zstd,
            _ => Self::None,
        }
    }
}

/// Whether content with these first bytes may be a workbook.
pub(crate) fn is_workbook(start: &[u8]) -> bool {
    let [(archive, _), (compound, _), ..] = FOREIGN;
    start.starts_with(archive) || start.starts_with(compound) || is_html(start)
}

/// Whether content with these first bytes is HTML, in any encoding.
pub(crate) fn is_html(start: &[u8]) -> bool {
    const TAGS: &str = "!doctype ?xml html head meta style link script body div form table";
    // Without the zero bytes of UTF-16.
    let bytes: Vec<u8> = start.iter().copied().filter(|byte| *byte != 0).collect();
    let text = String::from_utf8_lossy(&bytes).to_ascii_lowercase();
    let is_mark = |c: char| matches!(c, '\u{feff}' | char::REPLACEMENT_CHARACTER);
    let text = text.trim_start_matches(is_mark).trim_start();
    let Some(tag) = text.strip_prefix('<') else {
        return false;
    };
    let name = tag.split(|c: char| c == '>' || c.is_whitespace()).next();
    let is_known = tag.starts_with("!--") || TAGS.split(' ').any(|known| name == Some(known));
    // `<style>,<color>` is a header row.
    let after = tag.split_once('>').map_or("", |(_, after)| after);
    is_known && !after.starts_with([',', ';', '|'])
}

/// Why content with these first bytes cannot be loaded, as the end of a sentence.
pub(crate) fn foreign(start: &[u8]) -> Option<&'static str> {
    let found = FOREIGN.iter().find(|(magic, _)| begins(start, magic));
    found.map(|(_, reason)| *reason)
}

/// Why content with these first bytes is not what the file's name promises, as the end of a
/// sentence. Text is read whatever the name: programs unpack files and let them keep their names.
pub(crate) fn misnamed(path: &Path, start: &[u8]) -> Option<&'static str> {
    let name = path.file_name()?.to_str()?.to_lowercase();
    let reason = match name.rsplit_once('.')?.1 {
        "gz" | "gzip" => "is not a gzip file, despite its extension: fetch it again",
        "zst" | "zstd" => "is not a zstd file, despite its extension: fetch it again",
        "xlsx" | "xlsm" => "is not an Excel workbook, despite its extension: fetch it again",
        "xls" => "is corrupt, or older than Excel 97: export it again, or save it as .xlsx",
        _ => return None,
    };
    (!is_text(start)).then_some(reason)
}

/// Whether these may be the first bytes of a text in some encoding: one of two bytes a letter says
/// so by its mark, others have no control characters but blanks, line ends and what may stand
/// between fields.
fn is_text(start: &[u8]) -> bool {
    let is_wide = start.starts_with(b"\xff\xfe") || start.starts_with(b"\xfe\xff");
    is_wide || !start.iter().any(|byte| matches!(byte, 0 | 4..=8 | 14..=25))
}

/// Whether content with these first bytes is what `magic` stands for. Where that is letters, the
/// first heading of a text may begin so, too: `ORCID`.
fn begins(start: &[u8], magic: &[u8]) -> bool {
    let is_meant = match magic {
        // Behind a digit, the start of a block, or of the end.
        BZIP2 => matches!(
            start.get(4..10),
            Some(b"1AY&SY" | b"\x17\x72\x45\x38\x50\x90")
        ),
        // Both have numbers there, and small ones among them.
        ORC | PARQUET => start.contains(&0),
        _ => true,
    };
    is_meant && start.starts_with(magic)
}

/// Whether the name says that fields stand between tabs.
pub(crate) fn is_tabbed(path: &Path) -> bool {
    let name = path
        .file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .to_lowercase();
    let mut parts = name.rsplit('.');
    parts
        .by_ref()
        .take(2)
        .any(|part| matches!(part, "tsv" | "tab"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_first_bytes_tell_the_format() {
        let of = |name: &str, start: &[u8]| Format::of(Path::new(name), start);
        for (name, format) in [
            ("a.csv", Format::Text),
            ("A.TSV.gz", Format::Text),
            ("a.jsonl.zst", Format::Json),
            ("a.b.ndjson", Format::Json),
            ("a.pq", Format::Parquet),
            ("part-0000", Format::Text),
        ] {
            assert_eq!(of(name, b"id,"), format, "{name}");
        }
        assert_eq!(of("part-0000", b" {\"a\":1}"), Format::Json);
        assert_eq!(of("a.csv", b"{\"a\":1}"), Format::Text);
        assert_eq!(of("a.csv", b"PAR1\x15\x00\x15"), Format::Parquet);
        assert_eq!(Format::by_name(Path::new("README.md")), None);
        assert!(is_tabbed(Path::new("x/a.tsv.gz")) && is_tabbed(Path::new("a.TAB")));
        assert!(!is_tabbed(Path::new("tsv/a.csv")));
    }

    #[test]
    fn html_starts_with_one_of_its_tags() {
        for page in [
            "<!DOCTYPE html>",
            "\u{feff}\r\n<TABLE border=1>",
            "<meta charset=gbk>",
        ] {
            assert!(is_html(page.as_bytes()), "{page}");
        }
        for text in ["<TICKER>\t<DATE>", "<style>,<color>", "id,<table>", ""] {
            assert!(!is_html(text.as_bytes()), "{text}");
        }
    }

    #[test]
    fn a_heading_may_begin_like_the_first_bytes_of_another_format() {
        for heading in ["ORCID,name\n", "BZh,n\n", "BZh9_total\n", "PAR1,PAR2\n"] {
            assert_eq!(foreign(heading.as_bytes()), None, "{heading}");
            let format = Format::of(Path::new("a.csv"), heading.as_bytes());
            assert_eq!(format, Format::Text, "{heading}");
        }
        let orc = foreign(b"ORC\x0b\x00\x00\x0a\x04").expect("no text");
        assert!(orc.starts_with("is an ORC file"), "{orc}");
        let bzip2 = foreign(b"BZh91AY&SY\x8d\x3c").expect("no text");
        assert!(bzip2.starts_with("is compressed with bzip2"), "{bzip2}");
    }

    #[test]
    fn a_name_that_promises_too_much_is_told_unless_it_is_text() {
        const TEXTS: [&[u8]; 4] = [
            b"id,a\r\n",
            b"id\x01a\n",
            b"\xff\xfei\0d\0",
            b"\xc9\xcf,\xba\n",
        ];
        let of = |name: &str, start: &[u8]| misnamed(Path::new(name), start).is_some();
        for name in ["a.XLSX", "a.xls", "a.csv.gz", "a.ndjson.zst"] {
            assert!(of(name, b"\x13\xd2id"), "{name}");
            for text in TEXTS {
                assert!(!of(name, text), "{name}: {text:?}");
            }
        }
        assert!(!of("a.csv", b"\x13\xd2id"));
    }
}
