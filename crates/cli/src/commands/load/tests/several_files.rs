//! Several files: what of them overlaps, and what never does.

use std::{collections::BTreeSet, fmt::Write, path::PathBuf, sync::atomic::Ordering};

use tagma_client::{Connection, Failure};
use tagma_load::{LoadOptions, ROWS_PER_CHUNK, Session, load_files};
use tokio_util::sync::CancellationToken;

use crate::commands::load::tests::bench::Bench;

/// Rows of a file of three requests.
const ROWS: usize = 2 * ROWS_PER_CHUNK + 1;

/// Files that differ.
fn files<const N: usize>(bench: &Bench) -> [String; N] {
    std::array::from_fn(|number| bench.file(&format!("{number}.csv"), text(number)))
}

fn text(number: usize) -> String {
    let mut text = "id,n\n".to_owned();
    for row in 1..=ROWS {
        writeln!(text, "p{number}x{row},{row}").expect("a string");
    }
    text
}

/// Files whose loads are complete.
fn complete(bench: &Bench) -> BTreeSet<String> {
    let loads = bench.loads().into_iter();
    let loads = loads.filter(|known| known.load.finished);
    loads.map(|known| known.load.file).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_are_sent_while_the_last_file_is_closed_and_not_before_it_is_taken() {
    let bench = Bench::new().await;
    bench.server.fake.closes_behind.store(2, Ordering::SeqCst);
    let files: [String; 3] = files(&bench);
    bench.loaded(&files.each_ref().map(String::as_str)).await;
    let senders = bench.server.fake.senders.borrow().clone();
    assert!(senders.is_sorted(), "{senders:?}");
    assert_eq!(complete(&bench), BTreeSet::from(files));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_same_content_in_two_files_is_one_load_that_nobody_takes_over() {
    let bench = Bench::new().await;
    let first = bench.file("a.csv", text(1));
    let twin = bench.file("b.csv", text(1));
    let other = bench.file("c.csv", text(2));
    let rest = bench.loaded(&[&first, &twin, &other]).await;
    let expected = format!("{twin}: already loaded at index 13");
    assert!(rest.contains(&expected), "{rest}");
    assert_eq!(complete(&bench), BTreeSet::from([first, other]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_that_fails_at_its_end_keeps_others_out_only_where_that_is_asked_for() {
    let bench = Bench::new().await;
    bench.server.fake.never_closes.store(1, Ordering::SeqCst);
    let [first, second, third]: [String; 3] = files(&bench);
    let (code, rest) = bench.load(&[&first, &second, &third]).await;
    assert_eq!(code, 1, "{rest}");
    assert!(rest.contains("1 of 3 files were not loaded"), "{rest}");
    assert_eq!(complete(&bench), BTreeSet::from([second, third]));

    let bench = Bench::new().await;
    bench.server.fake.never_closes.store(1, Ordering::SeqCst);
    let [first, second]: [String; 2] = files(&bench);
    let (code, rest) = bench.load(&[&first, &second, "--stop-on-error"]).await;
    assert_eq!(code, 1, "{rest}");
    assert_eq!(bench.loads().len(), 1, "the second was begun");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interruption_at_the_end_of_a_file_sends_nothing_of_the_next_one() {
    let bench = Bench::new().await;
    let files: [String; 2] = files(&bench);
    let stop = CancellationToken::new();
    *bench.server.fake.stop.lock().expect("not poisoned") = Some((3, stop.clone()));
    let connection = Connection::new(&bench.server.endpoint, None).expect("an address");
    let session = Session {
        connection: &connection,
        progress: &tagma_load::NoProgress,
        stop,
    };
    let table = tagma_core::schema::Name::new("t").expect("a name");
    let options = LoadOptions {
        ids: vec!["id".parse().expect("an id")],
        create: true,
        ..LoadOptions::new(table)
    };
    let paths = files.each_ref().map(PathBuf::from);
    let stopped = load_files(&session, &paths, &options, &mut |_| ()).await;
    assert!(
        matches!(stopped, Err(Failure::Interrupted(_))),
        "{stopped:?}"
    );
    let senders = bench.server.fake.senders.borrow().clone();
    assert!(senders.iter().all(|sender| *sender == 1), "{senders:?}");
    bench.loaded(&files.each_ref().map(String::as_str)).await;
    for file in &files {
        assert_eq!(bench.rows(file).len(), ROWS);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_of_a_delta_table_stops_the_load_before_other_files_are_sent() {
    let bench = Bench::new().await;
    let plain = bench.file("a.csv", "id,n\np1,1\n");
    bench.file("delta/_delta_log/00000000000000000000.json", "{}");
    let part = bench.file("delta/part-0.parquet", "PAR1");
    let expected = "delta` is a Delta Lake table";
    bench.refused(&[&plain, &part], expected).await;
    assert!(bench.loads().is_empty());
}
