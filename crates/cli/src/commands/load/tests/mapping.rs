//! Which columns of a file are loaded, and when a file counts as already loaded.

use tagma_core::catalog::LoadInfo;
use tagma_proto::pb::ingest::v1::Load;

use super::bench::Bench;
use crate::runner_tests::RunTagma;

#[tokio::test(flavor = "multi_thread")]
async fn columns_can_be_excluded_and_renamed() {
    let bench = Bench::new().await;
    let file = bench.file("a.csv", "Member No,ID Card,oneid\nx,110101,5\n");
    let unknown = [&file, "--exclude", "oneid", "--exclude", "card"];
    bench.refused(&unknown, "`card`").await;
    let renames = ["--rename", "Member No=id", "--rename", "oneid=old"];
    let flags = [&[&file, "--exclude", "ID Card"][..], &renames].concat();
    bench.loaded(&flags).await;
    assert_eq!(bench.columns(), ["old int"]);
    assert_eq!(bench.rows(&file), ["x|5"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn equal_partitions_are_different_loads() {
    let bench = Bench::new().await;
    let first = bench.file("t/dt=2026-03-01/part-0.csv", "id,n\nx,1\n");
    let second = bench.file("t/dt=2026-03-02/part-0.csv", "id,n\nx,1\n");
    bench.file("t/dt=2026-03-02/part-1.csv", "");
    let directory = bench.folder.path().join("t");
    let directory = directory.to_str().expect("UTF-8");
    bench.loaded(&[directory, "--time", "dt"]).await;
    assert_eq!(bench.rows(&first), ["x|1|2026-03-01"]);
    assert_eq!(bench.rows(&second), ["x|1|2026-03-02"]);
    bench.loaded(&[directory]).await;
    assert_eq!(bench.loads().len(), 2);
}

/// `--no-detect` has the mapping of the versions without detection.
#[tokio::test(flavor = "multi_thread")]
async fn a_file_that_was_loaded_without_detection_is_not_loaded_again() {
    let bench = Bench::new().await;
    let file = bench.file("a.csv", "Export\nid,n\nx,1\ny,2\n");
    let flags = [&file, "--no-detect", "--skip-rows", "1"];
    bench.loaded(&flags).await;
    let rest = bench.loaded(&[&file]).await;
    assert!(rest.contains("run `tagma load undo "), "{rest}");
    assert_eq!(bench.loads().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_load_whose_rows_are_all_rejected_fails() {
    let bench = Bench::new().await;
    let file = bench.file("a.csv", "id,n\nx,many\n");
    let (code, rest) = bench.load(&[&file, "--type", "n=int"]).await;
    assert_eq!(code, 1, "{rest}");
    assert!(rest.contains("0 rows, 1 rejected"), "{rest}");
    assert_eq!(bench.letters(&file).len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flag_that_confirms_detection_loads_nothing_again() {
    let bench = Bench::new().await;
    let file = bench.file("dt=1/a.csv", "id,day,n\nx,31/01/2026,N/A\ny,01/02/2026,1\n");
    let moved = bench.file("a.csv", std::fs::read(&file).expect("readable"));
    bench.loaded(&[&file]).await;
    for arguments in [
        &[&file, "--date-order", "dmy"][..],
        &[&file, "--null-value", "N/A"],
        &[&file, "--no-detect"],
        &[&moved],
    ] {
        let rest = bench.loaded(arguments).await;
        assert!(rest.contains("run `tagma load undo "), "{rest}");
    }
    assert_eq!(bench.loads().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_folded_file_is_reported_without_the_counts_of_the_summary() {
    let bench = Bench::new().await;
    let file = bench.file("a.csv", "id,n\nx,1\n");
    bench.loaded(&[&file]).await;
    let fake = &bench.server.fake;
    for known in fake.loads.lock().expect("not poisoned").values_mut() {
        known.load.file = LoadInfo::SUMMARY_FILE.to_owned();
        known.load.rows = 300;
        known.load.rejected = 7;
    }
    let writes = fake.called("write");
    for arguments in [&[file.as_str()][..], &[&file, "--null-value", "N/A"]] {
        let rest = bench.loaded(arguments).await;
        assert!(rest.contains("already loaded: nothing changed\n"), "{rest}");
        assert!(rest.contains("can no longer be undone"), "{rest}");
        assert!(!rest.contains("tagma load undo"), "{rest}");
    }
    let again = ["load", &file, "--table", "t", "--output", "json"];
    let (code, data, rest) = bench.server.tagma(&again).await;
    assert_eq!(code, 0, "{rest}");
    for fields in [
        r#""rows":0,"rejected":0,"created":0,"#,
        r#""already_loaded":true,"folded":true,"#,
    ] {
        assert!(data.contains(fields), "{data}");
    }
    assert_eq!(fake.called("write"), writes);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_folded_file_gets_a_warning_if_other_folded_files_may_be_newer() {
    let bench = Bench::new().await;
    let first = bench.file("a.csv", "id,n\nx,1\n");
    let second = bench.file("b.csv", "id,n\nx,2\n");
    let command = [
        "load",
        "--table=t",
        "--kind=attributes",
        "--id=id",
        "--create",
    ];
    let both = [&command[..], &[&first, &second]].concat();
    assert_eq!(bench.server.tagma(&both).await.0, 0);
    let loads = bench.loads();
    let mut summary = loads[0].load.clone();
    summary.file = LoadInfo::SUMMARY_FILE.to_owned();
    summary.file_bytes += loads[1].load.file_bytes;
    summary.first_log_index = 1;
    summary.last_log_index = 2;
    let fake = &bench.server.fake;
    for known in fake.loads.lock().expect("not poisoned").values_mut() {
        known.load = Load {
            content: known.load.content.clone(),
            ..summary.clone()
        };
    }
    let (_, data, rest) = bench.server.tagma(&both).await;
    assert!(!rest.contains("warning"), "{rest}");
    let printed = format!("{data}{rest}");
    let unknown = printed.split_whitespace().filter(|cell| *cell == "-");
    assert_eq!(unknown.count(), 8, "{printed}");
    let copy = bench.file("copy.csv", "id,n\nx,1\n");
    for files in [&[first.as_str()][..], &[&first, &copy]] {
        let (_, _, rest) = bench.server.tagma(&[&command[..], files].concat()).await;
        assert!(rest.contains("was not loaded again"), "{rest}");
    }
}
