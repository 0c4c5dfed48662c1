//! Files that cannot be loaded, each with its own message; and rows that go to the dead letters.

use std::{fmt::Write, sync::Arc};

use arrow::array::{BinaryArray, Int64Array};
use tagma_proto::pb::ingest::v1::DeadLetter;

use super::bench::{Bench, gzip, write_parquet, zstd};
use crate::runner_tests::RunTagma;

/// What no format begins with.
const NOISE: &[u8] = b"\x9b\x07\xe1\x00\x42\x1a\xf3\n\x88\x05\xd0,\x11\x7c\xee\n\x02\xb4";

/// Name, bytes, and what the message says.
const UNFIT: [(&str, &[u8], &str); 20] = [
    ("empty.csv", b"", "is empty: it has no header row"),
    ("blank.csv", b"\n\r\n", "is empty: it has no header row"),
    (
        "heading.csv",
        b"id,a\n",
        "has a header row but no data rows",
    ),
    (
        "other.csv",
        b"id a\nx 1\n",
        "no column `id`, which is required by --id id; its columns are id_a",
    ),
    (
        "binary.csv",
        b"id,\xff\nx,1\n",
        "the header row is not valid UTF-8: byte 4 is 0xff; check --encoding",
    ),
    (
        "hidden.csv",
        b"id,oneid\nx,1\n",
        "the column name `oneid` is reserved",
    ),
    (
        "noid.csv",
        b"a,b\n1,2\n",
        "no column `id`, which is required by --id id; its columns are a, b",
    ),
    (
        "broken.parquet",
        b"PAR1 and no more",
        "cannot be read as Parquet: the footer is missing, so the file may be truncated",
    ),
    (
        "no.parquet",
        b"id,a\nx,1\n",
        "cannot be read as Parquet: it does not start with the Parquet magic bytes",
    ),
    ("a.xlsx", b"PK\x03\x04....", "is a corrupt ZIP archive"),
    ("noise.xlsx", NOISE, "noise.xlsx` is not an Excel workbook"),
    ("noise.csv.gz", NOISE, "noise.csv.gz` is not a gzip file"),
    ("noise.csv.zst", NOISE, "noise.csv.zst` is not a zstd file"),
    (
        "noise.parquet",
        NOISE,
        "cannot be read as Parquet: it does not start with the Parquet magic bytes",
    ),
    (
        "a.csv.xz",
        b"\xfd7zXZ\0",
        "is compressed with xz: only gzip and zstd are supported",
    ),
    (
        "semicolons.csv",
        b"id,a\nx;1\ny;2\n",
        "no row can be read: the row has 1 fields, expected 2 (row 1)",
    ),
    ("empty.json", b"[]", "is an empty JSON array"),
    (
        "cut.json",
        b"[{\"id\":1},{\"id\"",
        "is not closed, so the file may be truncated",
    ),
    (
        "arrays.json",
        b"[[1,2],[3,4]]",
        "no row can be read: the row is not a JSON object",
    ),
    (
        "clash.ndjson",
        b"{\"id\":1,\"a_b\":1,\"a\":{\"b\":2}}\n",
        "key `a.b` in row 1 maps to column `a_b`, as does key `a_b`",
    ),
];

/// Likewise, for files that only detection makes readable.
const UNDETECTED: [(&str, &[u8], &str); 3] = [
    (
        "chinese.csv",
        b"id,\xca\xd6\xbb\xfa\nx,1\n",
        "byte 4 is 0xca; decoded as gb18030 it reads `id,\u{624b}\u{673a}`; check --encoding",
    ),
    (
        "wide.csv",
        b"i\0d\0\n\0",
        "the header row contains NUL bytes, which suggests UTF-16",
    ),
    (
        "gbk.csv",
        b"id,a\nx,\xc9\xcf\ny,\xba\xa3\nz,1\n",
        "2 of 3 rows cannot be decoded, first at row 1: the row is not valid UTF-8: byte 3 is \
         0xc9; if all or part of the file uses another encoding, set --encoding, e.g. gb18030",
    ),
];

#[tokio::test(flavor = "multi_thread")]
async fn each_unfit_file_has_its_own_message() {
    let bench = Bench::new().await;
    for (name, bytes, expected) in UNFIT {
        let file = bench.file(name, bytes);
        bench.refused(&[&file], expected).await;
    }
    for (name, bytes, expected) in UNDETECTED {
        let file = bench.file(name, bytes);
        bench.refused(&[&file, "--no-detect"], expected).await;
    }
    let pattern = bench.folder.path().join("*.nothing");
    let pattern = pattern.to_str().expect("UTF-8");
    bench
        .refused(&[pattern], "*.nothing` matches no file")
        .await;
    let expected = "cannot read `/nowhere/a.csv`";
    bench.refused(&["/nowhere/a.csv"], expected).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn records_without_end_are_told_from_long_files() {
    let bench = Bench::new().await;
    let long = bench.file("long.csv", format!("id,{}\nx,1\n", "y".repeat(1 << 20)));
    bench.refused(&[&long], "row 0 is longer than 1 MiB").await;
    let text = format!("id,a\nx,1\nx,\"{}\n", "y\n".repeat(1 << 20));
    let unclosed = bench.file("unclosed.csv", text);
    let expected = "row 2 is longer than 1 MiB: check for an unclosed quote";
    bench.refused(&[&unclosed], expected).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn columns_that_flags_name_are_there_and_files_agree_on_types() {
    let bench = Bench::new().await;
    let file = bench.file("a.csv", "id,a\nx,1\n");
    let expected = "has no column `ts`, which is required by --time";
    bench.refused(&[&file, "--time", "ts"], expected).await;
    let expected = "has no column `e`, which is required by --event";
    bench.refused(&[&file, "--event", "e"], expected).await;
    let other = bench.file("b.csv", "id,a\nx,00012\n");
    let expected = "column `a` is int in `";
    bench.refused(&[&file, &other], expected).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_table_and_create_it_says_so() {
    let bench = Bench::new().await;
    let file = bench.file("a.csv", "id,a\nx,1\n");
    let (code, _, rest) = bench.server.tagma(&["load", &file, "--table", "t"]).await;
    assert_eq!(code, 1);
    assert!(
        rest.starts_with("error: table `t` does not exist: add --create"),
        "{rest}"
    );
    let (code, _, rest) = bench
        .server
        .tagma(&["load", &file, "--table", "t", "--create"])
        .await;
    assert_eq!(code, 1);
    assert!(
        rest.contains("--create requires --id TYPE[=COLUMN]"),
        "{rest}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_column_that_the_table_does_not_have_is_named() {
    let bench = Bench::new().await;
    let file = bench.file("a.csv", "id,a\nx,1\n");
    let (code, rest) = bench.load(&[&file]).await;
    assert_eq!(code, 0, "{rest}");
    let other = bench.file("b.csv", "id,a,b\nx,1,2\n");
    let (code, rest) = bench.load(&[&other]).await;
    assert_eq!(code, 1);
    assert!(
        rest.contains("has a column `b` that is not in table `t` (columns: a, id)"),
        "{rest}"
    );
    let (code, rest) = bench.load(&[&file, "--time", "a"]).await;
    assert_eq!(code, 1);
    assert!(
        rest.contains("table `t` already exists and its --time is none"),
        "{rest}"
    );
}

/// Row, reason and original of the wrong rows of the next test.
const LETTERS: [&str; 7] = [
    "2: the row has 3 fields, expected 4: b,1,2026-01-31",
    "3: column `n`: `x` is not a 64-bit integer: \
     {\"day\":\"2026-01-31\",\"id\":\"c\",\"money\":\"1.50\",\"n\":\"x\"}",
    "4: column `day`: `31.01.2026` is not a date: expected YYYY-MM-DD: \
     {\"day\":\"31.01.2026\",\"id\":\"d\",\"money\":\"1.50\",\"n\":\"1\"}",
    "5: column `money`: `1.505` is too precise or too large for decimal(18,2): \
     {\"day\":\"2026-01-31\",\"id\":\"e\",\"money\":\"1.505\",\"n\":\"1\"}",
    "6: column `money`: `123456789012345678.00` is too precise or too large for \
     decimal(18,2): \
     {\"day\":\"2026-01-31\",\"id\":\"f\",\"money\":\"123456789012345678.00\",\
     \"n\":\"1\"}",
    "7: the row is not valid UTF-8: byte 3 is 0xff: g,\u{fffd},2026-01-31,1.50",
    "9: the row has an unclosed quote: i,1,2026-01-31,\"1.50",
];

#[tokio::test(flavor = "multi_thread")]
async fn wrong_rows_are_rejected_with_number_reason_and_original() {
    let bench = Bench::new().await;
    let good = bench.file("good.csv", "id,n,day,money\nx,1,2026-01-31,1.50\n");
    let (code, rest) = bench.load(&[&good]).await;
    assert_eq!(code, 0, "{rest}");
    let rows: &[&[u8]] = &[
        b"id,n,day,money",
        b"a,1,2026-01-31,1.50",
        b"b,1,2026-01-31",
        b"c,x,2026-01-31,1.50",
        b"d,1,31.01.2026,1.50",
        b"e,1,2026-01-31,1.505",
        b"f,1,2026-01-31,123456789012345678.00",
        b"g,\xff,2026-01-31,1.50",
        b"h,,,",
        b"i,1,2026-01-31,\"1.50",
    ];
    let bad = bench.file("bad.csv", rows.join(&b'\n'));
    let (code, rest) = bench.load(&[&bad, "--no-detect"]).await;
    assert_eq!(code, 0);
    assert!(rest.contains("2 rows, 7 rejected"), "{rest}");
    let loads = bench
        .server
        .fake
        .loads
        .lock()
        .expect("not poisoned")
        .clone();
    let load = loads
        .values()
        .find(|load| load.load.file == bad)
        .expect("loaded");
    let request = &load.taken[0];
    assert_eq!(request.source_rows, [1, 8]);
    let letter = |letter: &DeadLetter| {
        let (reason, original) = (letter.reason.clone(), letter.original.clone());
        format!("{}: {reason}: {original}", letter.source_row)
    };
    let letters: Vec<String> = request.rejected.iter().map(letter).collect();
    // Rows 1 and 8 are good; in the latter every column but the identifier is null.
    assert_eq!(letters, LETTERS);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_parquet_column_that_cannot_be_stored_is_rejected_by_name() {
    let bench = Bench::new().await;
    let path = bench.folder.path().join("a.parquet");
    let file = path.to_str().expect("UTF-8");
    let blobs = BinaryArray::from(vec![&b"\xff"[..]]);
    write_parquet(&path, "blob", Arc::new(blobs));
    let expected = "is not UTF-8 text: omit it with --exclude blob";
    bench.refused(&[file], expected).await;
    bench.loaded(&[file, "--exclude", "blob"]).await;
    assert_eq!(bench.rows(file), ["1"]);
}

/// A line beyond the limit is set aside; the rows around it are kept.
#[tokio::test(flavor = "multi_thread")]
async fn a_line_that_is_too_long_is_one_wrong_row() {
    let bench = Bench::new().await;
    let long = "y".repeat(3 << 20);
    let text = format!("id,a\nx,1\nlong,{long}\nz,3\nhuge,{long}{long}{long}\n");
    let file = bench.file("long.csv", text);
    let rest = bench.loaded(&[&file]).await;
    for told in [
        "2 rows, 2 rejected",
        "row 2: the row is 3145734 bytes long, more than 1 MiB",
        "row 4: the row is 9437190 bytes long, more than 8 MiB: only its start is kept",
    ] {
        assert!(rest.contains(told), "{rest}");
    }
    assert_eq!(bench.rows(&file), ["x|1", "z|3"]);
    let letters = bench.letters(&file);
    assert_eq!(letters.len(), 2);
    assert!(letters[0].contains(&format!(r#""a":"{long}""#)));
    let start = format!(": huge,{}", &long[..1_019]);
    assert!(letters[1].ends_with(&start), "{}", letters[1]);
}

/// The types of a declared table hold for the last row of a large file, too.
#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_type_in_row_one_million_is_told_with_its_row() {
    const ROWS: usize = 1_000_000;
    let bench = Bench::new().await;
    let mut text = "id,n\n".to_owned();
    for row in 1..ROWS {
        writeln!(text, "p{row},{row}").expect("a string");
    }
    text.push_str("p,a lot\n");
    let file = bench.file("a.csv", &text);
    let rest = bench.loaded(&[&file, "--type", "n=int"]).await;
    assert!(rest.contains("999,999 rows, 1 rejected"), "{rest}");
    let reason = "row 1000000: column `n`: `a lot` is not a 64-bit integer";
    assert!(rest.contains(reason), "{rest}");
    assert_eq!(
        bench.letters(&file),
        ["1000000: column `n`: `a lot` is not a 64-bit integer: \
             {\"id\":\"p\",\"n\":\"a lot\"}"]
    );
    let other = Bench::new().await;
    let file = other.file("a.csv", &text);
    let rest = other.loaded(&[&file]).await;
    let note = "column `n` is inferred as int, although it contains `a lot` in row 1000000: such \
                rows are stored as dead letters; use --type n=text";
    assert!(rest.contains(note) && rest.contains(reason), "{rest}");
    assert_eq!(other.columns(), ["n int"]);
}

/// Nothing of it is loaded, and the whole file is loaded once when it comes.
#[tokio::test(flavor = "multi_thread")]
async fn a_compressed_file_that_is_cut_short_or_damaged_changes_nothing() {
    let bench = Bench::new().await;
    let mut text = "id,n\n".to_owned();
    for row in 1_u64..=50_000 {
        let noise = row.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        writeln!(text, "p{row},{}", noise >> 2).expect("a string");
    }
    for (name, whole) in [
        ("a.csv.gz", gzip(text.as_bytes())),
        ("a.csv.zst", zstd(text.as_bytes())),
    ] {
        for length in [20, whole.len() / 2, whole.len() - 1] {
            let file = bench.file(name, &whole[..length]);
            bench.refused(&[&file], "is truncated after row ").await;
        }
        let half = bench.file(name, &whole[..whole.len() / 2]);
        let (_, rest) = bench.load(&[&half]).await;
        let row = rest
            .split("truncated after row ")
            .nth(1)
            .and_then(|rest| rest.split('.').next());
        let row: u64 = row.and_then(|row| row.parse().ok()).expect("a row");
        assert!((15_000..35_000).contains(&row), "{rest}");
    }
    let mut flipped = gzip(text.as_bytes());
    let at = flipped.len() - 6;
    flipped[at] ^= 1;
    let file = bench.file("a.csv.gz", &flipped);
    bench
        .refused(&[&file], "is corrupt after row 50000: ")
        .await;
    assert_eq!(bench.server.fake.called("open_load"), 0);
    let file = bench.file("a.csv.gz", gzip(text.as_bytes()));
    let rest = bench.loaded(&[&file]).await;
    assert!(rest.contains("50,000 rows, 0 rejected"), "{rest}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_page_of_parquet_is_found_before_anything_is_sent() {
    let bench = Bench::new().await;
    let noise = (0..100_000_i64).map(|n| n.wrapping_mul(0x9e37_79b9_7f4a_7c15_u64 as i64));
    let path = bench.folder.path().join("a.parquet");
    write_parquet(&path, "n", Arc::new(Int64Array::from_iter_values(noise)));
    let whole = std::fs::read(&path).expect("readable");
    let file = bench.file("a.parquet", &whole[..whole.len() / 2]);
    bench
        .refused(
            &[&file],
            "the footer is missing, so the file may be truncated",
        )
        .await;
    let mut damaged = whole;
    damaged[4..64].fill(0xff);
    let file = bench.file("a.parquet", &damaged);
    bench
        .refused(&[&file], "cannot be read as Parquet: after row 0: ")
        .await;
    assert_eq!(bench.server.fake.called("open_load"), 0);
}

/// Rows in another encoding are set aside, each readable, so that they can be loaded again.
#[tokio::test(flavor = "multi_thread")]
async fn two_encodings_in_one_file_keep_the_good_rows() {
    let bench = Bench::new().await;
    let mut bytes = "id,city\n1,上海\n2,北京\n3,杭州\n".as_bytes().to_vec();
    bytes.extend_from_slice(b"4,\xc9\xcf\xba\xa3\n5,a\n");
    let file = bench.file("a.csv", &bytes);
    let rest = bench.loaded(&[&file]).await;
    assert!(rest.contains("4 rows, 1 rejected"), "{rest}");
    let note = "1 of 5 rows cannot be decoded, first at row 4: the row is not valid UTF-8: byte 3 \
                is 0xc9; if all or part of the file uses another encoding, set --encoding, e.g. \
                gb18030";
    assert!(rest.contains(note), "{rest}");
    let letter = "4: the row is not valid UTF-8: byte 3 is 0xc9: {\"city\":\"上海\",\"id\":\"4\"}";
    assert_eq!(bench.letters(&file), [letter]);
}

/// No line end and a last row that is no row: said, while the good rows are kept.
#[tokio::test(flavor = "multi_thread")]
async fn a_text_file_that_was_cut_short_says_so() {
    let bench = Bench::new().await;
    let file = bench.file("a.csv", "id,a,b\nx,1,2\ny,1");
    let rest = bench.loaded(&[&file]).await;
    let note = "the last row (2) is invalid and has no line ending, so the file may be truncated: \
                the row has 2 fields, expected 3";
    assert!(rest.contains(note), "{rest}");
    assert!(rest.contains("1 row, 1 rejected"), "{rest}");
}
