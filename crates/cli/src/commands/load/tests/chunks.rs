//! From files to requests: boundaries, resuming, order, types.

use std::{fmt::Write, sync::Arc, sync::atomic::Ordering};

use arrow::{
    array::{
        ArrayRef, AsArray, Decimal128Array, Float64Array, Int32Array, RecordBatch, StringArray,
        TimestampMillisecondArray, UInt64Array,
    },
    datatypes::{Int64Type, TimestampMicrosecondType},
};
use parquet::{arrow::ArrowWriter, file::properties::WriterProperties};
use tagma_load::ROWS_PER_CHUNK;
use tagma_proto::pb::ingest::v1::{FileProfile, WriteRequest};

use super::bench::{Bench, batch, gzip};
use crate::runner_tests::RunTagma;

/// A CSV file of `rows` rows whose column `n` is the row number.
fn numbered(rows: usize) -> String {
    let mut text = "id,n\n".to_owned();
    for row in 1..=rows {
        writeln!(text, "p{row},{row}").expect("a string");
    }
    text
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_end_at_fixed_rows_and_hold_every_row_once() {
    for rows in [
        1,
        ROWS_PER_CHUNK,
        ROWS_PER_CHUNK + 1,
        5 * ROWS_PER_CHUNK + 7,
    ] {
        let bench = Bench::new().await;
        let path = bench.file("a.csv", numbered(rows));
        bench.loaded(&[&path]).await;
        let taken = &bench.loads()[0].taken;
        assert_eq!(taken.len(), rows.div_ceil(ROWS_PER_CHUNK));
        let mut next = 1;
        for (position, request) in taken.iter().enumerate() {
            assert_eq!(request.sequence, position as u64 + 1);
            assert_eq!(request.first_row, (position * ROWS_PER_CHUNK) as u64 + 1);
            assert!(request.source_rows.is_empty());
            let batch = batch(request);
            let numbers = batch.column_by_name("n").expect("a column");
            for number in numbers.as_primitive::<Int64Type>().values() {
                assert_eq!(*number, next);
                next += 1;
            }
        }
        assert_eq!(next, rows as i64 + 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_ends_early_where_rows_are_long() {
    let bench = Bench::new().await;
    let row = format!("x,{}\n", "y".repeat((1 << 20) - 3));
    let path = bench.file("a.csv", format!("id,a\n{}", row.repeat(9)));
    bench.loaded(&[&path]).await;
    let rows: Vec<usize> = bench.loads()[0]
        .taken
        .iter()
        .map(|r| batch(r).num_rows())
        .collect();
    assert_eq!(rows, [8, 1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_same_file_again_changes_nothing_and_tells_the_index() {
    let bench = Bench::new().await;
    let path = bench.file("a.csv", numbered(20_000));
    let rest = bench.loaded(&[&path]).await;
    assert!(
        rest.contains("20,000 rows, 0 rejected, 20,000 people created, index 12"),
        "{rest}"
    );
    let writes = bench.server.fake.called("write");
    let rest = bench.loaded(&[&path]).await;
    assert!(
        rest.contains("already loaded at index 12: nothing changed"),
        "{rest}"
    );
    // Without the flags, the declared table gives the same mapping.
    let plain = ["load", &path, "--table", "t", "--output", "json"];
    let (code, data, _) = bench.server.tagma(&plain).await;
    assert_eq!(code, 0);
    let seconds = data.find("\"seconds\"").expect("seconds");
    let expected = format!(
        concat!(
            r#"{{"loads":[{{"file":"{path}","table":"t","rows":20000,"rejected":0,"#,
            r#""created":20000,"index":12,"already_loaded":true,"#
        ),
        path = path
    );
    assert_eq!(data[..seconds], expected);
    assert_eq!(bench.server.fake.called("write"), writes);
    assert_eq!(bench.server.fake.called("close_load"), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broken_load_goes_on_where_it_stopped() {
    let bench = Bench::new().await;
    let rows = 4 * ROWS_PER_CHUNK + 5;
    let csv = bench.file("a.csv", numbered(rows));
    let ids: Vec<String> = (1..=rows).map(|row| format!("p{row}")).collect();
    let numbers: Vec<i32> = (1..=rows as i32).collect();
    let columns: [(&str, ArrayRef); 2] = [
        ("id", Arc::new(StringArray::from(ids))),
        ("n", Arc::new(Int32Array::from(numbers))),
    ];
    let batch_of_all = RecordBatch::try_from_iter(columns).expect("fits");
    // Row groups that end nowhere near a chunk.
    let groups = WriterProperties::builder()
        .set_max_row_group_row_count(Some(10_000))
        .build();
    let mut bytes = Vec::new();
    let mut writer =
        ArrowWriter::try_new(&mut bytes, batch_of_all.schema(), Some(groups)).expect("started");
    writer.write(&batch_of_all).expect("written");
    writer.close().expect("closed");
    let parquet = bench.file("a.parquet", bytes);
    let text = numbered(rows + 1);
    let csv_gz = bench.file("b.csv.gz", gzip(text.as_bytes()));
    let lines = (1..=rows).map(|row| format!("{{\"id\":\"p{row}\",\"n\":{row}}}\n"));
    let json = bench.file("a.ndjson", lines.collect::<String>());
    for path in [csv, csv_gz, json, parquet] {
        bench.loaded(&[&path]).await;
        let whole = bench.taken(&path);
        assert_eq!(whole.len(), 5);
        let profile = profile_of(&bench, &path);
        let numbers = &profile.columns[1];
        let held = (profile.rows, numbers.nulls, numbers.min.as_deref());
        assert!(
            held.0 >= rows as u64 && held.1 == 0 && held.2 == Some("1"),
            "{profile:?}"
        );
        {
            let mut loads = bench.server.fake.loads.lock().expect("not poisoned");
            let known = loads
                .values_mut()
                .find(|known| known.load.file == path)
                .expect("loaded");
            known.break_after(2);
        }
        bench.loaded(&[&path]).await;
        let again = bench.taken(&path);
        let rows = |taken: &[WriteRequest]| -> Vec<(u64, RecordBatch)> {
            taken
                .iter()
                .map(|request| (request.first_row, batch(request)))
                .collect()
        };
        assert_eq!(rows(&again), rows(&whole), "{path}");
        assert_eq!(profile_of(&bench, &path), profile, "of all rows: {path}");
    }
}

/// Where requests end depends on the table, too, and that may have changed since.
#[tokio::test(flavor = "multi_thread")]
async fn a_broken_load_goes_on_behind_a_row_wherever_requests_end_now() {
    let bench = Bench::new().await;
    let path = bench.file("a.csv", "id,n\na,1\nb\nc,3\nd,4\ne\nf,6\n");
    bench.loaded(&[&path]).await;
    {
        let mut loads = bench.server.fake.loads.lock().expect("not poisoned");
        let known = loads.values_mut().next().expect("loaded");
        // The first request had ended behind the third row.
        (known.load.rows, known.load.rejected) = (2, 1);
        known.load.finished = false;
    }
    bench.loaded(&[&path]).await;
    let taken = bench.taken(&path);
    assert_eq!(taken.len(), 2);
    assert_eq!(taken[1].first_row, 4);
    assert_eq!(taken[1].source_rows, [4, 6]);
    let letters = taken[1].rejected.iter().map(|letter| letter.source_row);
    assert_eq!(letters.collect::<Vec<_>>(), [5]);
    let rows = batch(&taken[1]);
    let numbers = rows.column_by_name("n").expect("a column");
    let numbers = numbers.as_primitive::<Int64Type>().values();
    assert_eq!(numbers.to_vec(), [4, 6]);
}

fn profile_of(bench: &Bench, file: &str) -> FileProfile {
    let mut found = bench.loads().into_iter();
    let found = found.find(|known| known.load.file == file);
    found.and_then(|known| known.profile).expect("a profile")
}

#[tokio::test(flavor = "multi_thread")]
async fn refusals_on_the_way_lose_nothing() {
    let bench = Bench::new().await;
    let path = bench.file("a.csv", numbered(10 * ROWS_PER_CHUNK));
    // The first requests are refused, so that later ones come too early.
    bench
        .server
        .fake
        .tables
        .lock()
        .expect("not poisoned")
        .clear();
    bench.loaded(&[&path]).await;
    let path = bench.file("a.csv", numbered(10 * ROWS_PER_CHUNK + 1));
    bench.server.fake.refusals.store(7, Ordering::SeqCst);
    let rest = bench.loaded(&[&path]).await;
    assert!(rest.contains("163,841 rows, 0 rejected"), "{rest}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_of_blanks_is_read_like_the_example() {
    let bench = Bench::new().await;
    let text = " customer_id  date number_of_cds  dollar_value\r\n 00001 19970101  1   11.77\r\n \
        00002 19970112  1   12.00\r\n 00002 19970112  5   77\r\n";
    let path = bench.file("CDNOW_master.txt", text);
    let flags = [
        "load",
        &path,
        "--table=purchases",
        "--kind=events",
        "--id=customer_id",
        "--time=date",
        "--delimiter=whitespace",
        "--create",
    ];
    let (code, _, rest) = bench.server.tagma(&flags).await;
    assert_eq!(code, 0, "{rest}");
    let document = bench.server.fake.applied.lock().expect("not poisoned")[0].clone();
    let (rules, document) = document.split_once("priority: ").expect("a priority");
    let unique = "identifier: \"customer_id\"\nnormalize: trim\nunique: true\nblocked: [";
    assert!(rules.starts_with(unique), "{rules}");
    let expected = "1\n---\n\
        table: purchases\nkind: events\ntime: date\nidentifiers: {customer_id: customer_id}\n\
        columns:\n  date: date\n  number_of_cds: int\n  dollar_value: decimal(18,2)\n";
    assert_eq!(document, expected);
    let rows = batch(&bench.loads()[0].taken[0]);
    let text = |name: &str| -> Vec<String> {
        let column = rows.column_by_name(name).expect("a column");
        let value = |row| arrow::util::display::array_value_to_string(column, row);
        (0..3).map(|row| value(row).expect("a value")).collect()
    };
    assert_eq!(text("customer_id"), ["00001", "00002", "00002"]);
    assert_eq!(text("date"), ["1997-01-01", "1997-01-12", "1997-01-12"]);
    assert_eq!(text("number_of_cds"), ["1", "1", "5"]);
    assert_eq!(text("dollar_value"), ["11.77", "12.00", "77.00"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn parquet_values_become_the_tables_and_wrong_ones_are_dead_letters() {
    let bench = Bench::new().await;
    let money = Decimal128Array::from(vec![150, 250, 350]);
    let money = money.with_precision_and_scale(10, 2).expect("fits");
    let columns: [(&str, ArrayRef); 5] = [
        (
            "id",
            Arc::new(Int32Array::from(vec![Some(7), None, Some(9)])),
        ),
        ("big", Arc::new(UInt64Array::from(vec![1, u64::MAX, 3]))),
        (
            "x",
            Arc::new(Float64Array::from(vec![0.5, 1.5, f64::INFINITY])),
        ),
        ("money", Arc::new(money)),
        (
            "at",
            Arc::new(TimestampMillisecondArray::from(vec![0, 1, 2])),
        ),
    ];
    let path = bench.parquet("a.parquet", columns);
    bench.loaded(&[&path, "--time", "at"]).await;
    let document = bench.server.fake.applied.lock().expect("not poisoned")[0].clone();
    let expected = "columns: {big: int, x: float, money: \"decimal(10,2)\", at: timestamp}\n";
    assert!(document.ends_with(expected), "{document}");
    let request = bench.loads()[0].taken[0].clone();
    assert_eq!(request.source_rows, [1]);
    let reasons: Vec<&str> = request
        .rejected
        .iter()
        .map(|letter| letter.reason.as_str())
        .collect();
    let expected = [
        "column `big`: the value is out of range",
        "column `x`: `inf` is not finite",
    ];
    assert_eq!(reasons, expected);
    let original = concat!(
        r#"{"at":"1970-01-01T00:00:00.001","big":"18446744073709551615","id":null,"#,
        r#""money":"2.50","x":"1.5"}"#
    );
    assert_eq!(request.rejected[0].original, original);
    let row = batch(&request);
    let id = row
        .column_by_name("id")
        .expect("a column")
        .as_string::<i32>()
        .value(0);
    assert_eq!(id, "7");
    // Local to the cluster's zone, eight hours ahead of UTC.
    let at = row.column_by_name("at").expect("a column");
    assert_eq!(
        at.as_primitive::<TimestampMicrosecondType>().value(0),
        -28_800_000_000
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn known_identifier_types_are_not_declared_again() {
    let bench = Bench::new().await;
    bench
        .server
        .fake
        .identifiers
        .lock()
        .expect("not poisoned")
        .insert("phone".to_owned());
    let path = bench.file("a.csv", "mobile,crm,n\n1,2,3\n");
    let flags = ["load", &path, "--table", "t", "--kind", "attributes"];
    let ids = ["--id", "phone=mobile", "--id", "crm", "--create"];
    let (code, _, rest) = bench.server.tagma(&[&flags[..], &ids[..]].concat()).await;
    assert_eq!(code, 0, "{rest}");
    let document = bench.server.fake.applied.lock().expect("not poisoned")[0].clone();
    let (types, _) = document.split_once("---\ntable").expect("a table");
    assert!(types.starts_with("identifier: \"crm\"\n"), "{types}");
    assert_eq!(types.matches("identifier: ").count(), 1, "{types}");
}
