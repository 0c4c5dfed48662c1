//! Storing a change: its rows, its rejections, and the wait for the tag's run.

use tagma_core::{
    AsOf, Diagnostic, ErrorKind, LogIndex, TagVersion,
    access::{Label, Permission},
    catalog::{FailureReason, JobId, ObjectRef, ProducerId, Published, TagFailure},
    schema::Sensitivity,
    time::print_timestamp,
};

use super::fake_host::{FakeHost, NOW, name, person};
use crate::{Error, ManualTarget, ManualUpdate, set_value};

const HOUR: i64 = 3_600_000_000;

fn update(tag: &str, values: &[&str]) -> ManualUpdate {
    ManualUpdate {
        tag: tag.to_owned(),
        target: ManualTarget::Person("phone:1".to_owned()),
        values: values.iter().map(|&value| value.to_owned()).collect(),
        remove: false,
        expires: String::new(),
        note: String::new(),
    }
}

fn of_audience(update: ManualUpdate) -> ManualUpdate {
    let target = ManualTarget::Audience("vip".to_owned());
    ManualUpdate { target, ..update }
}

fn removal(update: ManualUpdate) -> ManualUpdate {
    ManualUpdate {
        remove: true,
        ..update
    }
}

fn expiring(expires: &str) -> ManualUpdate {
    ManualUpdate {
        expires: expires.to_owned(),
        ..update("skin", &["dry"])
    }
}

fn row(time: i64, event: &str, value: Option<&str>, expires: Option<i64>) -> Vec<Option<String>> {
    vec![
        Some(print_timestamp(time)),
        Some(event.to_owned()),
        value.map(str::to_owned),
        expires.map(print_timestamp),
        Some("ann".to_owned()),
        None,
    ]
}

async fn rejection(host: &FakeHost, update: ManualUpdate, kind: ErrorKind, text: &str) -> Error {
    let error = set_value(host, update).await.unwrap_err();
    assert_eq!(error.kind(), kind, "{error}");
    assert!(error.to_string().contains(text), "{error}");
    assert!(host.state().written.is_empty());
    error
}

#[tokio::test(start_paused = true)]
async fn changes_get_increasing_times_and_their_expiry() {
    let host = FakeHost::new();
    for update in [
        update("SKIN", &[" oily "]),
        expiring("2030-01-02"),
        expiring("never"),
    ] {
        set_value(&host, update).await.unwrap();
    }
    host.node().catalog.stamp = NOW + 50;
    set_value(&host, removal(update("skin", &[])))
        .await
        .unwrap();
    let written = &host.state().written;
    let rows = Vec::from_iter(written.iter().flat_map(|batch| batch.rows.clone()));
    let expected = [
        row(NOW, "set", Some("oily"), Some(NOW + 48 * HOUR)),
        // Midnight in Shanghai.
        row(NOW + 1, "set", Some("dry"), Some(NOW + 16 * HOUR)),
        row(NOW + 2, "set", Some("dry"), None),
        row(NOW + 51, "remove", None, None),
    ];
    assert_eq!(rows, expected);
    assert_eq!(written[0].table.name, name("manual_skin"));
    assert_eq!(written[0].people, [person(7)]);
}

#[tokio::test(start_paused = true)]
async fn an_audience_gets_one_row_per_distinct_element() {
    let host = FakeHost::new();
    let change = || of_audience(update("fairs", &["b", "a", "b"]));
    let empty = set_value(&host, change()).await.unwrap();
    assert_eq!((empty.people, empty.unpublished), (0, None));
    host.state().audience.1 = 3;
    assert_eq!(set_value(&host, change()).await.unwrap().people, 3);
    let [batch] = &host.state().written[..] else {
        panic!("expected one write");
    };
    assert_eq!(batch.people, [0, 1, 2].map(person));
    let expected = ["a", "b"].map(|value| row(NOW, "set", Some(value), None));
    assert_eq!(batch.rows, expected);
}

#[tokio::test(start_paused = true)]
async fn an_element_that_is_no_longer_allowed_can_only_be_removed() {
    let host = FakeHost::new();
    host.node()
        .define("tag: fairs\nkind: set\nmanual: {values: [autumn]}");
    let spring = || update("fairs", &["spring"]);
    rejection(&host, spring(), ErrorKind::Invalid, "one of autumn").await;
    set_value(&host, removal(spring())).await.unwrap();
    let expected = [row(NOW, "remove", Some("spring"), None)];
    assert_eq!(host.state().written[0].rows, expected);
}

#[tokio::test]
async fn bad_input_is_rejected() {
    let host = FakeHost::new();
    let long_note = ManualUpdate {
        note: "字".repeat(501),
        ..update("skin", &["dry"])
    };
    for (update, text) in [
        (update("visits", &["1"]), "tag `visits` is computed"),
        (update("skin", &["dry", "oily"]), "exactly one value"),
        (removal(update("skin", &["dry"])), "must name no value"),
        (update("fairs", &[]), "1 to 100 elements"),
        (update("fairs", &["a"; 101]), "1 to 100 elements"),
        (update("skin", &["wet"]), "`wet` is not a value of tag"),
        (expiring("2030-01-01"), "in the future"),
        (expiring("soon"), "the expiry `soon`"),
        (long_note, "at most 500 characters"),
    ] {
        rejection(&host, update, ErrorKind::Invalid, text).await;
    }
    let text = "tag `skim` does not exist; did you mean `skin`?";
    let error = rejection(&host, update("skim", &[]), ErrorKind::NotFound, text).await;
    let expected = Diagnostic::unknown("tag", "skim", Some("skin"));
    assert_eq!(error.diagnostic(), Some(&expected));
}

#[tokio::test]
async fn no_person_is_read_without_permission_or_into_a_less_sensitive_tag() {
    let (host, dry) = (FakeHost::new(), || update("skin", &["dry"]));
    for (denied, update) in [
        (Permission::Lookup, dry()),
        (Permission::Count, of_audience(dry())),
    ] {
        host.node().denied = Some(denied);
        rejection(&host, update, ErrorKind::PermissionDenied, "denied").await;
    }
    host.node().denied = None;
    for (label, text) in [
        (Label::HIGHEST, "raw identifiers"),
        (Label::of(Sensitivity::Restricted), "use a restricted tag"),
    ] {
        host.state().audience = (Some(label), 3);
        rejection(&host, of_audience(dry()), ErrorKind::Invalid, text).await;
    }
    let calls = &host.state().calls;
    assert!(!calls.contains(&"person") && !calls.contains(&"members"));
}

#[tokio::test(start_paused = true)]
async fn an_audience_must_fit_into_one_write() {
    // A row has 80 bytes, 3 of the author and 3 of the value: 48 MiB hold 585,251 of them.
    let (host, dry) = (FakeHost::new(), || of_audience(update("skin", &["dry"])));
    host.state().audience.1 = 585_252;
    rejection(&host, dry(), ErrorKind::Invalid, "more than 585251 people").await;
    host.state().audience.1 = 585_251;
    assert_eq!(set_value(&host, dry()).await.unwrap().people, 585_251);
}

#[tokio::test]
async fn a_failed_step_or_a_running_undo_stops_the_change() {
    let steps = [
        "snapshot",
        "authorize_write",
        "person",
        "wait_for_capacity",
        "open_producer",
        "write",
    ];
    let dry = || update("skin", &["dry"]);
    for (position, step) in steps.into_iter().enumerate() {
        let host = FakeHost::new();
        host.state().failing = step;
        rejection(&host, dry(), ErrorKind::Unavailable, step).await;
        assert_eq!(host.state().calls, steps[..=position]);
    }
    let host = FakeHost::new();
    let undo = (ProducerId(3), LogIndex(1));
    host.node().catalog.pending_undos.extend([undo]);
    rejection(&host, dry(), ErrorKind::Unavailable, "a load undo").await;
}

/// Ends a run of `skin` that read index `source`, at index 9.
fn end_run(host: &FakeHost, source: u64, is_published: bool) {
    let (index, as_of) = (LogIndex(9), AsOf(NOW));
    let mut node = host.node();
    let tag = &mut node.catalog.tags[&name("skin")];
    if is_published {
        tag.versions.push_back(Published {
            version: TagVersion(1),
            index,
            source_index: LogIndex(source),
            as_of,
            manifest: ObjectRef {
                key: "manifest".to_owned(),
                bytes: 1,
            },
            definition: tag.definitions.current().unwrap().clone(),
            rows: 1,
            rolled_back_to: None,
            reused: None,
            live: None,
            model_inputs: Vec::new(),
            past_day: None,
        });
    } else {
        tag.failures.push_back(TagFailure {
            is_backfill: false,
            index,
            job: JobId(source),
            as_of,
            reason: FailureReason::Error(String::new()),
        });
    }
    host.served.send_replace(index);
}

#[tokio::test(start_paused = true)]
async fn only_a_run_that_read_the_change_ends_the_wait() {
    let unfinished = Some("its run has not finished yet");
    let failed = Some("its run failed: see `tagma tag show skin`");
    // The change is written at index 2.
    for (source, is_published, expected) in [
        (2, true, (9, None)),
        (1, true, (2, unfinished)),
        (2, false, (2, failed)),
        (1, false, (2, unfinished)),
    ] {
        let host = FakeHost::new();
        let change = set_value(&host, update("skin", &["dry"]));
        let run = async { end_run(&host, source, is_published) };
        let stored = futures::future::join(change, run).await.0.unwrap();
        assert_eq!((stored.index.0, stored.unpublished.as_deref()), expected);
    }
}
