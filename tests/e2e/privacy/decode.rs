//! Searches every file below a directory for marker strings, after decoding it.
//!
//! A file is searched as it is, which covers MessagePack, Arrow streams, tag sections, and the used
//! and free pages of redb. So is the content of every Zstandard frame in it, at any offset, and
//! every value of the Parquet files in it, whose strings may share prefixes.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::{ErrorKind, Read},
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, ensure};
use arrow::{array::AsArray, compute::cast, datatypes::DataType};
use bytes::Bytes;
use parquet::arrow::arrow_reader::ParquetRecordBatchReaderBuilder;

/// The start of every marker.
const PREFIX: &str = "q7zk";
/// The end of every marker.
const SUFFIX: &str = "9x";

const ZSTANDARD_MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];
const PARQUET_MAGIC: &[u8] = b"PAR1";

/// The files that contain each marker, by its label.
pub(super) type Findings = BTreeMap<String, BTreeSet<PathBuf>>;

/// A string that no other data contains. `label` must be lower-case letters.
pub(super) fn marker(label: &str) -> String {
    format!("{PREFIX}{label}{SUFFIX}")
}

/// Searches all files below `root`. A file that is deleted meanwhile is skipped.
pub(super) fn find_markers(root: &Path) -> Result<Findings> {
    let (mut findings, mut paths) = (Findings::new(), vec![root.to_owned()]);
    while let Some(path) = paths.pop() {
        if let Ok(entries) = fs::read_dir(&path) {
            paths.extend(entries.flatten().map(|entry| entry.path()));
            continue;
        }
        let bytes = match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            read => Bytes::from(read.with_context(|| path.display().to_string())?),
        };
        let mut contents = decompressed(&bytes);
        let values = parquet_values(&bytes);
        // A run that is still being written has no footer yet.
        let is_run = path.to_string_lossy().contains("/run-") && path.extension().is_none();
        let is_read = !values.is_empty() || !bytes.starts_with(PARQUET_MAGIC);
        ensure!(is_read || !is_run, "cannot decode {}", path.display());
        contents.extend(values);
        contents.push(bytes.into());
        for label in contents.iter().flat_map(|content| labels(content)) {
            let relative = path.strip_prefix(root)?.to_owned();
            findings.entry(label).or_default().insert(relative);
        }
    }
    Ok(findings)
}

/// Where an ASCII pattern or a magic number starts. The standard library's search for one byte is
/// fast in unoptimized builds too.
fn positions(bytes: &[u8], pattern: &[u8]) -> Vec<usize> {
    let (mut found, mut rest) = (Vec::new(), bytes);
    while std::io::BufRead::skip_until(&mut rest, pattern[0]).is_ok_and(|read| read > 0) {
        let start = bytes.len() - rest.len() - 1;
        if bytes[start..].starts_with(pattern) {
            found.push(start);
        }
    }
    found
}

fn labels(content: &[u8]) -> Vec<String> {
    let label = |start: usize| {
        let rest = content[start + PREFIX.len()..].iter();
        let letters = rest.take_while(|byte| byte.is_ascii_lowercase());
        letters.map(|byte| char::from(*byte)).collect()
    };
    Vec::from_iter(positions(content, PREFIX.as_bytes()).into_iter().map(label))
}

/// As much of each Zstandard frame as can be decoded.
fn decompressed(bytes: &[u8]) -> Vec<Vec<u8>> {
    let content = |start: usize| {
        let decoder = zstd::stream::read::Decoder::with_buffer(&bytes[start..]).ok()?;
        let mut content = Vec::new();
        let _truncated = decoder.single_frame().read_to_end(&mut content);
        Some(content)
    };
    let starts = positions(bytes, &ZSTANDARD_MAGIC).into_iter();
    starts.filter_map(content).collect()
}

/// The values of each Parquet file in `bytes`, as lines of text.
fn parquet_values(bytes: &Bytes) -> Vec<Vec<u8>> {
    let magics = positions(bytes, PARQUET_MAGIC);
    let files = magics.windows(2).map(|pair| {
        let file = bytes.slice(pair[0]..pair[1] + PARQUET_MAGIC.len());
        let mut lines = Vec::new();
        for batch in ParquetRecordBatchReaderBuilder::try_new(file)?.build()? {
            for column in batch?.columns() {
                let texts = cast(column, &DataType::Utf8)?;
                for text in texts.as_string::<i32>().iter().flatten() {
                    lines.extend_from_slice(text.as_bytes());
                    lines.push(b'\n');
                }
            }
        }
        anyhow::Ok(lines)
    });
    files.flatten().collect()
}

#[test]
fn markers_are_found_in_plain_compressed_and_prefix_coded_bytes() -> Result<()> {
    use arrow::array::{ArrayRef, RecordBatch, StringArray};
    use parquet::{arrow::ArrowWriter, basic::Encoding, file::properties as settings};

    let folder = tempfile::tempdir()?;
    fs::write(folder.path().join("plain"), marker("plain"))?;
    // With the earlier `q7z`, the marker is not stored as one literal.
    let text = format!("{}{}", "q7z".repeat(500), marker("packed"));
    let frame = zstd::bulk::compress(text.as_bytes(), 3)?;
    fs::write(folder.path().join("frame"), [b"head", &frame[..]].concat())?;
    let values = StringArray::from(vec!["q7za".to_owned(), marker("column")]);
    let rows = RecordBatch::try_from_iter([("c", std::sync::Arc::new(values) as ArrayRef)])?;
    let properties = settings::WriterProperties::builder()
        .set_dictionary_enabled(false)
        .set_statistics_enabled(settings::EnabledStatistics::None)
        .set_encoding(Encoding::DELTA_BYTE_ARRAY);
    let mut writer = ArrowWriter::try_new(Vec::new(), rows.schema(), Some(properties.build()))?;
    writer.write(&rows)?;
    let file = writer.into_inner()?;
    assert_eq!(labels(&file), [""; 0], "a plain search would miss it");
    fs::write(folder.path().join("run"), [&file[..], b"tail"].concat())?;
    let found = find_markers(folder.path())?;
    assert_eq!(Vec::from_iter(found.keys()), ["column", "packed", "plain"]);
    Ok(())
}
