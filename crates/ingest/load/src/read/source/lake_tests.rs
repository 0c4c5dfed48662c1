//! The same layout of tables and plain files, on disk and in a store.

use super::*;
use crate::read::source::expand;

const FILES: [&str; 11] = [
    "lake/delta/_delta_log/00000000000000000000.json",
    "lake/delta/dt=1/part-0.parquet",
    "lake/delta/notes.csv",
    "lake/delta_export/part-0.parquet",
    "lake/hudi/.hoodie/hoodie.properties",
    "lake/hudi/a_0-1-2_20260301.parquet",
    "lake/iceberg/data/00000-0.parquet",
    "lake/iceberg/metadata/00001-a.metadata.json",
    "lake/orc/metadata/v1.metadata.json",
    "plain/metadata/columns.json",
    "plain/part-0.parquet",
];

/// A directory or a file, with the table and the format that its rejection names.
const CASES: [(&str, Option<(&str, &str)>); 11] = [
    ("lake", Some(("lake/delta", "a Delta Lake"))),
    ("lake/delta", Some(("lake/delta", "a Delta Lake"))),
    ("lake/delta/dt=1", Some(("lake/delta", "a Delta Lake"))),
    ("lake/hudi", Some(("lake/hudi", "an Apache Hudi"))),
    ("lake/iceberg", Some(("lake/iceberg", "an Apache Iceberg"))),
    (
        "lake/iceberg/data",
        Some(("lake/iceberg", "an Apache Iceberg")),
    ),
    (
        "lake/iceberg/data/00000-0.parquet",
        Some(("lake/iceberg", "an Apache Iceberg")),
    ),
    ("lake/orc", Some(("lake/orc", "an Apache Iceberg"))),
    ("lake/delta/notes.csv", None),
    ("lake/delta_export", None),
    ("plain", None),
];

fn check(source: &str, outcome: Result<(), LoadError>, expected: Option<(&str, &str)>) {
    let Some((table, format)) = expected else {
        return outcome.expect(source);
    };
    let message = outcome.expect_err(source).to_string().replace("/`", "`");
    let expected = format!("/{table}` is {format} table");
    assert!(message.contains(&expected), "{source}: {message}");
}

#[test]
fn local_files_of_a_table_are_rejected_by_its_format() {
    let directory = tempfile::tempdir().expect("a directory");
    for name in FILES {
        let file = directory.path().join(name);
        fs::create_dir_all(file.parent().expect("a parent")).expect("created");
        fs::write(file, "x").expect("written");
    }
    let others = [
        ("**/a_0*.parquet", Some(("lake/hudi", "an Apache Hudi"))),
        ("lake/delta/../delta_export", None),
    ];
    for (source, expected) in CASES.into_iter().chain(others) {
        let expanded = expand(&directory.path().join(source), false).expect(source);
        check(source, reject_lake_files(&expanded.files), expected);
    }
}

#[tokio::test]
async fn objects_of_a_table_are_rejected_by_its_format() {
    let directory = tempfile::tempdir().expect("a directory");
    let store = Store::open_local(directory.path()).expect("opened");
    for key in FILES {
        store.write_file(key, "x".into()).await.expect("written");
    }
    for (source, expected) in CASES {
        let mut prefixes = LakePrefixes::new(source);
        let mut objects = Vec::new();
        for key in FILES {
            if key == source || key.starts_with(&format!("{source}/")) {
                prefixes.observe(key);
                objects.push((key.to_owned(), 1));
            }
        }
        let outcome = prefixes.reject(&store, "s3://bucket", &objects).await;
        check(source, outcome, expected);
    }
}
