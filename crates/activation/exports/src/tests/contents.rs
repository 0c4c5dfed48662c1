//! What the files of a snapshot contain.

use serde_json::json;

use super::fake_host::{EVERYTHING, FakeHost, PEOPLE, oneid};

/// Checks every dataset against the people who are to be exported.
fn assert_rows(host: &FakeHost, people: &[i64]) {
    let rows = |of: &dyn Fn(i64, i64) -> Vec<String>| {
        Vec::from_iter(people.iter().flat_map(|n| of(*n, oneid(*n).get())))
    };
    assert_eq!(
        host.rows("people"),
        rows(&|n, id| vec![format!("{id} {n}")])
    );
    let even = |n: i64, id: i64| Vec::from_iter((n % 2 == 0).then(|| format!("even {id}")));
    assert_eq!(host.rows("segments"), rows(&even));
    let phones =
        |n: i64, id: i64| Vec::from_iter((0..n % 3).map(|k| format!("{id} phone {n}-{k}")));
    assert_eq!(host.rows("identifiers"), rows(&phones));
    let aliases = |n: i64, id: i64| {
        let offsets = [10_000, 20_000].into_iter().filter(|_| n % 1_000 == 0);
        Vec::from_iter(offsets.map(|offset| format!("{} {id}", id + offset)))
    };
    assert_eq!(host.rows("aliases"), rows(&aliases));
}

#[tokio::test]
async fn a_snapshot_has_every_row_once_and_its_manifest_is_written_last() {
    let host = FakeHost::new(EVERYTHING);
    host.run(&mut host.job()).await;
    host.assert_snapshots(1);
    assert_rows(&host, &Vec::from_iter(0..PEOPLE));
    let (directory, manifest) = host.manifests().remove(0);
    assert!(
        directory.starts_with("/out/lake/20241004T000001Z-000000000003-"),
        "{directory}"
    );
    assert_eq!(manifest["log_index"], 3);
    assert_eq!(manifest["as_of"], "2024-10-04T00:00:01Z");
    assert_eq!(
        manifest["segments"],
        json!({"even": PEOPLE / 2, "nobody": 0})
    );
    let files = manifest["datasets"]["people"]["files"].as_array().unwrap();
    assert!(files.len() > 2, "the size of a file is bounded");
    let world = host.0.lock();
    assert_eq!(
        world.changes.last(),
        Some(&format!("write {directory}/manifest.json"))
    );
    assert_eq!(world.audited, [Ok(PEOPLE as u64)]);
}

#[tokio::test]
async fn a_third_party_gets_nothing_about_people_who_refuse_sharing() {
    let host = FakeHost::new(&format!("{EVERYTHING}\nthird_party: true"));
    host.run(&mut host.job()).await;
    assert_rows(
        &host,
        &Vec::from_iter((0..PEOPLE).filter(|n| n % 2_000 != 0)),
    );
    assert_eq!(host.export().state.snapshots[0].people, PEOPLE as u64 - 2);
}

#[tokio::test]
async fn a_snapshot_counts_the_people_whom_it_omits() {
    for (key, omitted) in [("", 0), ("purpose: marketing", 2)] {
        let host = FakeHost::new(&format!("{EVERYTHING}\n{key}"));
        host.run(&mut host.job()).await;
        let snapshot = host.export().state.snapshots.remove(0);
        assert_eq!(snapshot.omitted_people, omitted);
        assert_eq!(snapshot.people, PEOPLE as u64 - omitted);
    }
}

#[tokio::test]
async fn an_empty_dataset_has_a_file_and_an_unselected_one_has_none() {
    let host = FakeHost::new("segments: [nobody]");
    host.run(&mut host.job()).await;
    assert!(host.rows("segments").is_empty());
    let datasets = host.manifests().remove(0).1["datasets"].take();
    assert_eq!(datasets["segments"]["files"][0]["rows"], 0);
    let names = Vec::from_iter(datasets.as_object().unwrap().keys());
    assert_eq!(names, ["people", "segments"]);
}

#[tokio::test]
async fn a_broken_segment_fails_the_run_only_if_the_document_lists_it() {
    let host = FakeHost::new("segments: [even, broken]");
    let mut job = host.job();
    host.run(&mut job).await;
    host.assert_snapshots(0);
    let failure = host.export().state.failure.unwrap();
    assert_eq!(failure.message(), "segment `broken`: division by zero");

    host.0.lock().define("segments: all");
    job.poll().await.unwrap();
    host.assert_snapshots(1);
    let manifest = host.manifests().remove(0).1;
    assert_eq!(manifest["segments"], json!({"even": PEOPLE / 2}));
    assert_eq!(
        manifest["skipped_segments"],
        json!({"broken": "division by zero"})
    );
    assert_eq!(host.export().state_name(), "waiting");
}
