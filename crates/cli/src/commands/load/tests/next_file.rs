//! The flags about a table's next file.

use super::bench::Bench;
use crate::runner_tests::RunTagma;

#[tokio::test(flavor = "multi_thread")]
async fn contradictory_flags_and_an_unknown_table_are_usage_errors() {
    let bench = Bench::new().await;
    let file = bench.file("a.csv", "id,amount\nx,1\n");
    for (flags, expected) in [
        ("--table t --append --replace", "--append"),
        ("--table t --delete --allow-deletions", "--allow-deletions"),
        ("--table t --range-scope store", "--next-file"),
        (
            "--table t --next-file changes --range-scope store",
            "requires --next-file range",
        ),
        ("--create --id id", "--table"),
        ("--dry-run", "no table has the columns"),
    ] {
        let mut arguments = vec!["load", file.as_str()];
        arguments.extend(flags.split(' '));
        let (code, _, notes) = bench.server.tagma(&arguments).await;
        assert_eq!(code, 2, "{flags}: {notes}");
        assert!(notes.contains(expected), "{flags}: {notes}");
    }
}
