//! Files whose nulls take values away: `--null-clears`.

use super::bench::{Bench, batch};
use crate::runner_tests::RunTagma;

/// Loads into a table of attributes, making it.
async fn load(bench: &Bench, arguments: &[&str]) -> (u8, String) {
    let flags = ["load", "--table", "t", "--id", "id"];
    let made = ["--kind", "attributes", "--create", "--null-clears"];
    // Requests of wide rows are large enough to take seconds on a busy machine.
    let timeout = ["--request-timeout", "60s"];
    let all = [&flags[..], &made, &timeout, arguments].concat();
    let (code, _, rest) = bench.server.tagma(&all).await;
    (code, rest)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_says_in_one_way_what_its_rows_take_away() {
    let bench = Bench::new().await;
    let text = bench.file("a.csv", "id,a,_clear\nx,,a\n");
    let json = "{\"id\":\"x\",\"a\":{\"$clear\":true}}\n";
    let json = bench.file("a.ndjson", json);
    for file in [&text, &json] {
        let (code, rest) = load(&bench, &[file]).await;
        assert_eq!(code, 1, "{rest}");
        assert!(rest.contains("omit --null-clears"), "{rest}");
    }
    let tables = bench.server.fake.tables.lock().expect("not poisoned");
    assert!(tables.is_empty(), "half done");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_row_still_says_what_it_takes_away() {
    let bench = Bench::new().await;
    let file = bench.file("a.csv", "id,a,n\nx,,many\ny,1\nz,1,2\n");
    let (code, rest) = load(&bench, &[&file, "--type", "n=int"]).await;
    assert_eq!(code, 0, "{rest}");
    let expected = [
        "1: column `n`: `many` is not a 64-bit integer: \
         {\"a\":null,\"id\":\"x\",\"n\":\"many\",\"_clear\":\"a,n\"}",
        "2: the row has 2 fields, expected 3: y,1",
    ];
    assert_eq!(bench.letters(&file), expected);
    let lines = "{\"id\":\"x\",\"a\":1.50,\"n\":[7]}\n{\"id\":\"y\",\"a\":2,\"n\":1}\n";
    let file = bench.file("a.ndjson", lines);
    let (code, rest) = load(&bench, &[&file]).await;
    assert_eq!(code, 0, "{rest}");
    let expected = "{\"id\":\"x\",\"a\":1.50,\"n\":[7],\"_clear\":\"a,n\"}";
    assert!(bench.letters(&file)[0].ends_with(expected));
}

/// What is small in the file is large in the request: every row names what it takes away.
#[tokio::test(flavor = "multi_thread")]
async fn wide_rows_of_nulls_take_as_many_requests_as_they_need() {
    const COLUMNS: usize = 700;
    const ROWS: usize = 850;
    let bench = Bench::new().await;
    let names = (0..COLUMNS).map(|number| format!(",{number:x>120}"));
    let heading: String = names.collect();
    let row = format!("p{}\n", ",".repeat(COLUMNS));
    let file = bench.file("a.csv", format!("id{heading}\n{}", row.repeat(ROWS)));
    let (code, rest) = load(&bench, &[&file]).await;
    assert_eq!(code, 0, "{rest}");
    let taken = || {
        let taken = bench.taken(&file).into_iter();
        let taken = taken.map(|request| (request.first_row, batch(&request).num_rows()));
        taken.collect::<Vec<_>>()
    };
    assert_eq!(taken(), [(1, 425), (426, 425)]);
    {
        let mut loads = bench.server.fake.loads.lock().expect("not poisoned");
        let known = loads.values_mut().next().expect("loaded");
        known.break_after(1);
    }
    let (code, rest) = load(&bench, &[&file]).await;
    assert_eq!(code, 0, "{rest}");
    assert_eq!(taken(), [(1, 425), (426, 425)], "none is there twice");
}
